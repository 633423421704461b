// End-to-end tests of the time bar: rewinding, replaying and forking.
import assert from 'node:assert/strict';
import { test } from './fixtures.mjs';
import {
  broker,
  chooseInAdd,
  clock,
  fill,
  highWatermarks,
  pause,
  resume,
  rows,
  SANDBOX,
  setSpeed,
  topic,
  until,
  waitForDialogClose,
  waitForDialogError,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

const bar = (page) => page.getByRole('region', { name: 'Time', exact: true });
const knob = (page) => bar(page).getByRole('slider', { name: 'Time' });
const toEnd = (page) => bar(page).getByTitle('Go to the end (End)');
const total = (numbers) => numbers.reduce((sum, number) => sum + number, 0);

test('the history can be rewound and replayed', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await setSpeed(page, 5);
  await waitUntilCaughtUp(page);
  await until(async () => total(await highWatermarks(page)) > 12);
  await setSpeed(page, 1);
  const atKill = await clock(page);
  await broker(page, 2).getByRole('button', { name: 'Kill' }).click();
  await bar(page).getByRole('button', { name: 'Broker 2 killed' }).waitFor();
  await broker(page, 2).getByRole('button', { name: 'Start' }).waitFor();
  await waitForNewRecords(page, await highWatermarks(page));
  const last = total(await highWatermarks(page));

  // Clicking an event on the bar rewinds to it. At the kill, the event list has no later entries.
  await bar(page).getByRole('button', { name: 'Broker 2 killed' }).click();
  await page.getByRole('status').getByText('Paused').waitFor();
  await toEnd(page).waitFor();
  assert.ok((await clock(page)) >= atKill && total(await highWatermarks(page)) < last);
  const watermarksAtKill = await highWatermarks(page);
  await page.getByRole('tab', { name: 'Events' }).click();
  assert.match(await rows(page).first().innerText(), /Killed/);
  await knob(page).press('ArrowLeft');
  await broker(page, 2).getByRole('button', { name: 'Kill' }).waitFor();
  await page.keyboard.press(']');
  await broker(page, 2).getByRole('button', { name: 'Start' }).waitFor();
  assert.deepEqual(await highWatermarks(page), watermarksAtKill);

  // Playing replays the history, and then continues live.
  await resume(page);
  await toEnd(page).waitFor({ state: 'detached' });
  await until(async () => total(await highWatermarks(page)) > last);
  assert.equal(await bar(page).getByLabel('Run', { exact: true }).count(), 0);
});

test('the cluster runs until a condition holds', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.getByRole('button', { name: 'Run until' }).click();
  await fill(page, { Condition: 'edn(orders-0) >= 300' }, 'Run');
  await waitForDialogError(page, /edn/);
  await fill(page, { Condition: 'end(odrers-0) >= 300' }, 'Run');
  await waitForDialogError(page, 'there is no topic "odrers-0"; the cluster has orders');
  await fill(page, { Condition: 'end(orders-0) >= 300' }, 'Run');
  await waitForDialogClose(page);
  await page.getByText('Paused, because end(orders-0) >= 300').waitFor();
  // The toast can appear before the page shows the paused cluster.
  await page.getByRole('status').getByText('Paused', { exact: true }).waitFor();
  const [end] = await highWatermarks(page);
  assert.ok(end >= 300 && end < 310, `orders-0 ends at ${end}`);
});

test('a change in the history begins a new branch, which a reload keeps', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitUntilCaughtUp(page);
  const early = await highWatermarks(page);
  await broker(page, 1).getByRole('button', { name: 'Kill' }).click();
  await bar(page).getByRole('button', { name: 'Broker 1 killed' }).waitFor();
  await chooseInAdd(page, 'Broker');
  await page.getByText('3 of 4 brokers up').waitFor();
  await until(async () => total(await highWatermarks(page)) > total(early) + 12);
  const late = total(await highWatermarks(page));

  await bar(page).getByRole('button', { name: 'Broker 1 killed' }).click();
  await toEnd(page).waitFor();
  await knob(page).press('ArrowLeft');
  await broker(page, 1).getByRole('button', { name: 'Kill' }).waitFor();
  await chooseInAdd(page, 'Topic');
  await page.getByRole('dialog').getByLabel('Name').first().fill('second-thoughts');
  await page.getByRole('dialog').getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByText(/Run 2 started at 00:/).waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Play' }).click();
  await topic(page, 'second-thoughts').waitFor();
  await broker(page, 1).getByRole('button', { name: 'Kill' }).waitFor();

  // The parent branch still exists.
  await bar(page).getByLabel('Run', { exact: true }).selectOption('Run 1');
  await toEnd(page).click();
  await topic(page, 'second-thoughts').waitFor({ state: 'detached' });
  await until(async () => total(await highWatermarks(page)) >= late);
  await bar(page).getByLabel('Run', { exact: true }).selectOption('Run 2');
  await topic(page, 'second-thoughts').waitFor();
  await resume(page);
  await waitForNewRecords(page, await highWatermarks(page));
  await pause(page);
  const seen = await highWatermarks(page);

  await page.reload();
  await topic(page, 'second-thoughts').waitFor();
  await waitForNewRecords(page, seen);
  assert.equal(await broker(page, 4).count(), 0, 'the broker of the other branch is gone');
});

test('the time bar shows the real speed of a cluster that is too slow', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  // The cluster follows the clock of its worker.
  await page.workers()[0].evaluate(() => {
    const now = performance.now.bind(performance);
    const start = now();
    performance.now = () => start + (now() - start) / 10;
  });
  await page.getByText(/^runs at 0\.\d\d\u00d7$/).waitFor();
});
