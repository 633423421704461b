// The Compare view, and what it gives to a design document.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertLayout } from './layout.mjs';
import {
  dialog,
  download,
  fill,
  open,
  SANDBOX,
  sharedRoute,
  showTab,
  untilEqual,
  waitForClock,
  waitForFrames,
  waitForNewRecords,
} from './page.mjs';

const button = (within, name) => within.getByRole('button', { name, exact: true });
const results = (page) => page.getByRole('region', { name: 'Results' });
const table = (page) => results(page).getByRole('table').innerText();
const variant = (page, letter) => page.getByLabel(`Variant ${letter}`, { exact: true });
const waitForResults = (page) => button(page, 'Run again').waitFor();

const SET_UP = [
  'create-topic name=orders partitions=1 config.min.insync.replicas=2',
  'add-producer name=shop topic=orders rate=10',
  'add-consumer group=billing topics=orders',
];
const VARIANTS = ['# Variant: acks=1', '# Variant: acks=all'];

async function choose(page, current, item) {
  await button(page, current).click();
  await page.getByRole('menuitem', { name: item }).click();
}

test('a run becomes a comparison, which a reload keeps and a link reproduces', async ({ page, context }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await button(page, 'Kill broker 2').click();
  await waitForClock(page, 0);
  await showTab(page, 'Runs');
  await button(page, 'Compare: run 1').click();
  await page.getByRole('region', { name: 'Scenario' }).getByText('Kill broker 2').waitFor();
  await variant(page, 'A').fill('acks=2');
  await page.getByText('acks=2 is not possible').waitFor();
  await variant(page, 'A').fill('acks=1');
  await button(page, 'Edit the end').click();
  await fill(page, { Time: '0:35' }, 'Change');
  await page.getByLabel('Runs of each variant').selectOption('1');
  await button(page, 'Run').click();
  await waitForResults(page);
  const figures = await table(page);
  await results(page).getByText('More', { exact: true }).click();
  await results(page).getByText('session.timeout.ms=6000').waitFor();

  await button(page, 'Share the comparison').click();
  const other = await open(context, await dialog(page).getByLabel('Link to this comparison').inputValue());
  await waitForResults(other);
  assert.equal(await table(other), figures);
  await other.close();

  await page.keyboard.press('Escape');
  await choose(page, 'Comparison 1', 'Rename');
  await fill(page, { Name: 'Lost broker' }, 'Save');
  await choose(page, 'Lost broker', 'New comparison');
  await button(page, 'Run').waitFor();
  await waitForFrames(page, 30);
  await page.reload();
  await choose(page, 'Comparison 2', 'Lost broker');
  await untilEqual(() => table(page), figures);
});

test('results open their runs, and leave as a picture and as Markdown', { tag: '@long' }, async ({ page, context }) => {
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  const steps = ['# Step: 12s isolate of=leader:orders-0', '# Step: 30s reconnect of=leader:orders-0', '# End: 40s'];
  await page.goto(sharedRoute(3, ['# Version: 1', '# Runs: 3', ...VARIANTS, ...steps, ...SET_UP]));
  await waitForResults(page);
  await results(page).getByText('so the results can differ').waitFor();
  await assertAccessible(page, 'the results');
  await takePicture(page, 'compare');
  const lost = results(page).getByRole('row', { name: 'Acknowledged, then lost' }).locator('.median');
  const [withOne, withAll] = await lost.allInnerTexts();
  assert.ok(Number(withOne) > 0 && withAll === '0');

  await button(page, 'Copy as Markdown').click();
  await page.getByText('Copied as Markdown').waitFor();
  const markdown = await page.evaluate(() => navigator.clipboard.readText());
  assert.match(markdown, /Isolate the leader of orders-0.*\| Acknowledged, then lost \|.*not the CPU.*#\/shared/s);
  const picture = readFileSync(await download(page, button(page, 'Save a picture')));
  assert.equal(picture.toString('latin1', 1, 4), 'PNG');

  await lost.first().click();
  await page.getByText(`${withOne} acknowledged, then lost`).first().waitFor();
  await showTab(page, 'Metrics');
  assert.ok(await download(page, button(page, 'Save a picture')));
  await button(page, 'Back to the results').click();
  await page.setViewportSize({ width: 390, height: 844 });
  await waitForResults(page);
  await assertLayout(page, 'a phone');
  await context.clearPermissions();
});

test('Stop ends the runs, and a scenario that is too large is refused', { tag: '@long' }, async ({ page }) => {
  await page.goto(sharedRoute(3, [...VARIANTS, '# Runs: 10', '# End: 1800s', ...SET_UP]));
  await page.getByText(/^About .* left/).waitFor();
  await button(page, 'Stop').click();
  await page.getByRole('progressbar', { name: 'Runs' }).waitFor({ state: 'detached' });
  await variant(page, 'A').fill('records.per.second=5000');
  await page.getByText('a tab can count 1,000,000').waitFor();
  assert.ok(await button(page, /^Run( again)?$/).isDisabled());
});

test('a run, a copy and a file each add a comparison, and only Delete removes one', { tag: '@long' }, async ({
  page,
}) => {
  const scenario = page.getByRole('region', { name: 'Scenario' });
  await page.goto(sharedRoute(3, ['# Runs: 1', '# Step: 12s stop-node node=3', '# End: 15s', ...VARIANTS, ...SET_UP]));
  await waitForResults(page);
  const figures = await table(page);
  await button(page, 'Comparison 1').click();
  const file = await download(page, page.getByRole('menuitem', { name: 'Save as a file' }));

  await button(page, 'Brokers').click();
  await showTab(page, 'Runs');
  await button(page, 'Compare: run 1').click();
  await button(page, 'Comparison 2').waitFor();
  assert.equal(await scenario.getByText('Stop broker 3').count(), 0);
  await button(page, 'Add a step').click();
  await dialog(page).getByRole('textbox', { name: 'Time' }).fill('1:00');
  await dialog(page)
    .getByLabel(/^Action/)
    .fill('scale-load factor=5 duration=120s');
  await dialog(page).getByText('The end moves from 1:30 to 3:30').waitFor();
  await button(dialog(page), 'Add').click();
  await scenario.getByText('5 times the load for 2 min').waitFor();
  await choose(page, 'Comparison 2', 'Delete');
  await button(dialog(page), 'Delete').click();
  await untilEqual(() => table(page), figures);

  await page.getByLabel('The file of a comparison').setInputFiles(file);
  await button(page, 'Run').click();
  await waitForResults(page);
  assert.equal(await table(page), figures);
  await choose(page, 'Comparison 3', 'Duplicate');
  await button(page, 'Comparison 3, copy').click();
  assert.equal(await page.getByRole('menuitem', { name: /^Comparison/ }).count(), 3);
});

test('a search names the smallest value, and new goals need no new runs', { tag: '@long' }, async ({ page }) => {
  const search = ['# Search: partitions, members from 1 to 4', '# Goal: latency.p99 <= 2 s', '# Runs: 1', '# End: 25s'];
  const clients = ['add-producer topic=orders rate=10 keys=999', 'add-consumer group=billing topics=orders pace=7'];
  await page.goto(sharedRoute(3, [...search, 'create-topic name=orders', ...clients]));
  await results(page).getByText('that meets the goals in every run is 2.').waitFor();
  await assertAccessible(page, 'a search');
  await page.getByLabel('Goal 1: at most').fill('1 ms');
  await results(page).getByText('none meets the goals').waitFor();
});

test('four variants fit a laptop with their charts', { tag: '@long' }, async ({ page }) => {
  const variants = [
    'acks=1 # Fast',
    'partition.assignment.strategy=cooperative-sticky',
    'group.protocol=consumer, request.timeout.ms=5000',
    'billing:session.timeout.ms=10000, orders:min.insync.replicas=1',
  ].map((text) => `# Variant: ${text}`);
  const racks = ['a', 'b', 'c'].map((rack, index) => `set-rack node=${index + 1} rack=${rack}`);
  await page.setViewportSize({ width: 1366, height: 768 });
  await page.goto(
    sharedRoute(3, [...variants, '# Runs: 3', '# Step: 15s kill-zone zone=a', '# End: 25s', ...racks, ...SET_UP]),
  );
  await waitForResults(page);
  await assertLayout(page, 'four variants');
  const overflows = (element) => element.scrollWidth > element.clientWidth;
  assert.equal(await page.locator('.result-table').evaluate(overflows), false);
  const chart = await page.locator('.result-chart').first().boundingBox();
  assert.ok(chart.y + chart.height < 768);
});
