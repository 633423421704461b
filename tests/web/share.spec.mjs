// End-to-end tests of shared links to a cluster.
import assert from 'node:assert/strict';
import { test } from './fixtures.mjs';
import {
  addTopic,
  broker,
  chooseInAdd,
  clock,
  dialog,
  highWatermarks,
  open,
  pause,
  recordedTexts,
  recordTexts,
  rows,
  SANDBOX,
  setSpeed,
  sharedRoute,
  topic,
  until,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

test('a link replays a run with the same leaders and records', { tag: '@long' }, async ({ page, context }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.getByRole('button', { name: 'Kill broker 2' }).click();
  await chooseInAdd(page, 'Broker');
  await setSpeed(page, 20);
  // The run must be long, because a replay shows its progress only if it takes more than 100 ms.
  await until(async () => (await clock(page)) > '04:00');
  await pause(page);
  await page.getByRole('slider', { name: 'Time' }).press('PageDown');
  await page.getByTitle('Go to the end (End)').waitFor();
  await page.getByRole('button', { name: 'Share' }).click();
  const link = await dialog(page).getByLabel('Link to this run').inputValue();
  assert.ok(link.length < 2_000, `the link has ${link.length} characters`);

  const other = await context.newPage();
  await other.addInitScript(recordTexts, '.replay p');
  await other.goto(link);
  await other.getByText(/^Replayed the run/).waitFor();
  assert.match((await recordedTexts(other))[0], /^Replaying the run: \d\d:\d\d of \d\d:\d\d$/);
  await other.getByRole('progressbar').waitFor({ state: 'detached' });
  const picture = async (tab) =>
    [await clock(tab), await tab.locator('.matrix').innerText(), await rows(tab).first().innerText()].join('\n');
  await until(async () => (await picture(other)) === (await picture(page)));
});

test('a link starts a cluster with the same topics, clients and faults', { tag: '@long' }, async ({
  page,
  context,
}) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'payments', 2);
  await broker(page, 3).getByRole('button', { name: 'Kill' }).click();
  await broker(page, 3).getByRole('button', { name: 'Start' }).waitFor();
  await page.getByRole('button', { name: 'Share' }).click();
  const link = await dialog(page).getByLabel('Link to a new cluster').inputValue();
  // As on a host without HTTPS.
  await page.evaluate(() => Object.defineProperty(navigator, 'clipboard', { value: undefined }));
  await dialog(page).getByRole('button', { name: 'Copy link' }).last().click();
  await dialog(page).getByText('Select the text and copy it.').waitFor();
  await page.keyboard.press('Escape');

  // It opens beside the visitor's own cluster.
  const other = await open(context, link);
  await other.getByRole('status').filter({ hasText: 'This cluster was created from the setup in its URL.' }).waitFor();
  await topic(other, 'payments').waitFor();
  await broker(other, 3).getByRole('button', { name: 'Start' }).waitFor();
  await waitUntilCaughtUp(other);
  await waitForNewRecords(page);

  // A truncated link shows an error.
  const [, route] = link.split('#');
  const truncated = await open(context, link.replace(route, route.slice(0, 40)));
  await truncated.getByText(/The link (or file )?is invalid/).waitFor();
  assert.equal(
    await truncated.getByRole('button', { name: /Reset|Try again/ }).count(),
    0,
    'it cannot touch the stored cluster',
  );
  assert.ok(link.length < 2_000, `the link has ${link.length} characters`);

  // The cluster of the link and its records become a project, while another tab runs the first one.
  const openInSandbox = other.getByRole('button', { name: 'Open in the sandbox' });
  const before = await highWatermarks(other);
  await openInSandbox.click();
  await openInSandbox.waitFor({ state: 'detached' });
  await waitForNewRecords(other, before);
  await topic(other, 'payments').waitFor();
  assert.equal(new URL(other.url()).hash, '#/');
});

test('a cluster whose nodes are all down can become a project', { tag: '@long' }, async ({ page }) => {
  const route = sharedRoute(1, ['create-topic name=payments partitions=1', '@2s kill-node node=1']);
  await page.goto(route);
  const openInSandbox = page.getByRole('button', { name: 'Open in the sandbox' });
  await openInSandbox.click();
  await openInSandbox.waitFor({ state: 'detached' });
  await page.getByRole('banner').getByText('Down', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Start' }).click();
  await page.getByRole('banner').getByText('Running', { exact: true }).waitFor();
  await topic(page, 'payments').waitFor();
});
