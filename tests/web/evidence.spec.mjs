// The page shows what happens to each record. These tests compare its figures with the logs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import axe from 'axe-core';
import { axeViolations, lowContrastText } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  addProducer,
  addTopic,
  broker,
  card,
  changeRate,
  chooseInAdd,
  clock,
  clockSeconds,
  dialog,
  download,
  EMPTY_CLUSTER,
  fact,
  fill,
  lesson,
  panel,
  pause,
  rows,
  SANDBOX,
  setSpeed,
  sharedRoute,
  showPartition,
  showTab,
  tape,
  topic,
  unfoldPanels,
  until,
  untilEqual,
  waitForClock,
  waitForDialogClose,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

test.beforeEach(({ page }) => unfoldPanels(page));

test('an isolated leader loses the records that it has acknowledged with acks=1', { tag: '@long' }, async ({
  page,
}) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'risky', 1);
  await addProducer(page, 'risky', { 'Records per second': '5' }, { 'Acknowledged by': '1' });
  const producer = card(page, 'Producer risky-producer-1');
  await producer.getByText('acks=1').waitFor();
  await until(async () => (await figure(producer, 'acknowledged')) > 3);
  const leader = await leaderOf(page, 'risky-0');
  await page.getByRole('button', { name: `Isolate broker ${leader}` }).click();
  await setSpeed(page, 5);
  await producer.getByRole('button', { name: /acknowledged, then lost/ }).waitFor();
  await page.getByRole('button', { name: `Reconnect broker ${leader}` }).click();
  await showTab(page, 'Events');
  // The list draws only its newest rows, and a slow run has more events after the loss.
  await page.getByPlaceholder('Filter').fill('risky');
  const truncation = rows(page).filter({ hasText: /risky-0.*truncated/ });
  await truncation.waitFor();
  await stopProducer(page, producer);

  const acknowledged = await figure(producer, 'acknowledged\n');
  const lost = await figure(producer, 'acknowledged, then lost');
  assert.equal(acknowledged - lost, await highWatermark(page, 'risky'));
  assert.ok((await figure(truncation, 'records')) >= lost);
  const loss = rows(page).filter({ hasText: `${lost} acknowledged records of risky-producer-1 were lost` });
  await loss.getByRole('button', { name: 'the new leader' }).click();
  await page.locator('tr.selected').getByText(`Leader moved from broker ${leader}`).waitFor();
  await checkAppearance(page, 'loss-events');

  await loss.getByRole('button', { name: 'Show the records' }).click();
  await page.getByRole('button', { name: `Lost ${lost}`, pressed: true }).waitFor();
  await rows(page).filter({ hasText: 'Acknowledged, then lost' }).first().click();
  for (const step of [
    `Broker ${leader} appended it`,
    'received the acknowledgement',
    'does not have it',
    `Broker ${leader} truncated it`,
  ]) {
    await panel(page).getByText(step).waitFor();
  }
  await fact(page, 'Stored on').getByText('No broker').waitFor();
  await checkAppearance(page, 'loss-record');
});

test('a lost response duplicates a record without idempotence', { tag: '@long' }, async ({ page }) => {
  await page.goto(EMPTY_CLUSTER);
  await topic(page, 'orders').waitFor();
  await addProducer(page, 'orders', { 'Records per second': '0.5', 'Different keys': '3' }, { Idempotence: 'off' });
  const producer = card(page, 'Producer orders-producer-1');
  await until(async () => (await figure(producer, 'acknowledged')) > 0);
  await producer.getByRole('button', { name: /^Producer/ }).click();
  await panel(page).getByRole('button', { name: 'Lose the next response' }).click();
  await producer.getByRole('button', { name: '1 duplicated' }).waitFor();
  await stopProducer(page, producer);
  assert.equal(await highWatermark(page, 'orders'), (await figure(producer, 'sent')) + 1);
  await showTab(page, 'Requests');
  await page.getByLabel('Filter requests').fill('response lost');
  await rows(page)
    .filter({ hasText: /Produce.*response lost/ })
    .waitFor();
  await tape(page, 'orders-0')
    .getByRole('button', { name: /duplicate of \d+$/ })
    .click();
  await panel(page)
    .getByText(/retried, with a request/)
    .waitFor();
  assert.equal(
    await panel(page)
      .getByText(/appended it at offset/)
      .count(),
    2,
  );
  await checkAppearance(page, 'duplicate');
});

test('a compacted log has the same number of records everywhere', { tag: '@long' }, async ({ page }) => {
  await page.goto(EMPTY_CLUSTER);
  await topic(page, 'orders').waitFor();
  await chooseInAdd(page, 'Topic');
  await dialog(page).getByLabel('Preset').selectOption('Fast compaction');
  await fill(page, { Name: 'latest', Partitions: '1' }, 'Create');
  await waitForDialogClose(page);
  await addProducer(page, 'latest', { 'Records per second': '0.5', 'Different keys': '3' });
  const producer = card(page, 'Producer latest-producer-1');
  const overview = page.getByRole('group', { name: 'Overview of latest-0' });
  await setSpeed(page, 20);
  await overview.getByText(/^compacted: [1-9].* removed/).waitFor({ state: 'attached' });
  await stopProducer(page, producer);
  const count = await figure(topic(page, 'latest').locator('header').first(), 'records');
  assert.ok(count < (await highWatermark(page, 'latest')));
  await overview.getByRole('slider').press('Home');
  await tape(page, 'latest-0').getByText('compacted').first().waitFor();
  await checkAppearance(page, 'compacted');
  await producer.getByRole('button', { name: /^Producer/ }).click();
  assert.equal(await fact(page, "In the leader's log").innerText(), `${count}`);
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await page.getByRole('link', { name: 'latest', exact: true }).click();
  await page.getByText(`${count} records`, { exact: true }).first().waitFor();
  await until(async () => (await page.getByRole('button', { name: /^Record \d+ of partition 0$/ }).count()) === count);
});

test('a record is sent from the stage', { tag: '@long' }, async ({ page }) => {
  await page.goto(EMPTY_CLUSTER);
  const form = page.getByRole('form', { name: 'Your record' });
  await form.getByLabel('Key').fill('alice');
  for (const value of ['created', 'paid']) {
    await form.getByLabel('Value').fill(value);
    await page.keyboard.press('Enter');
    await tape(page, 'orders-0')
      .getByRole('button', { name: `key alice, value ${value}` })
      .waitFor();
  }
  await form.getByText('hash % 1 = 0').waitFor();
});

test('metrics show an outage, also in the past and as CSV', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitUntilCaughtUp(page);
  await page.getByRole('button', { name: 'Kill broker 1' }).click();
  await showTab(page, 'Metrics');
  await setSpeed(page, 5);
  const underReplicated = page.getByRole('region', { name: 'Under-replicated partitions' }).getByRole('listitem');
  await underReplicated.getByText('3', { exact: true }).waitFor();
  await page
    .getByRole('region', { name: 'End-to-end latency' })
    .getByText(/\d m?s$/)
    .nth(3)
    .waitFor();
  await pause(page);
  await checkAppearance(page, 'metrics');
  const [header, ...lines] = readFileSync(
    await download(page, page.getByRole('button', { name: 'Save as CSV' })),
    'utf8',
  )
    .trim()
    .split('\n');
  assert.match(header, /^second,records_in_per_second,.*,lag_billing,under_replicated_partitions,bytes_written/);
  const underReplicatedIn = (line) => line.split(',')[header.split(',').indexOf('under_replicated_partitions')];
  assert.deepEqual([lines[1], lines.at(-1)].map(underReplicatedIn), ['0', '3']);

  const scrubber = await page.locator('.scrubber').boundingBox();
  const plot = await page.locator('.plot').first().boundingBox();
  assert.ok(
    Math.abs(scrubber.x - plot.x) < 2 && Math.abs(scrubber.width - plot.width) < 2,
    'the charts have the axis of the time bar',
  );
  const end = await clock(page);
  await page.mouse.click(plot.x + 2, plot.y + 10);
  await until(async () => (await clock(page)) < end);
  await underReplicated.getByText('0', { exact: true }).waitFor();
});

test('metrics have a time range, and the latency of each group', { tag: '@long' }, async ({ page }) => {
  const script = ['create-topic name=orders partitions=1', 'add-producer topic=orders rate=2'];
  script.push('add-consumer group=billing topics=orders', 'add-consumer group=audit topics=orders pace=1');
  await page.goto(sharedRoute(1, script));
  await showTab(page, 'Metrics');
  await setSpeed(page, 100);
  await until(async () => (await clockSeconds(page)) > 90);
  await pause(page);
  await page.getByRole('region', { name: 'End-to-end latency of audit' }).getByText(/\d s$/).first().waitFor();
  await page
    .getByRole('region', { name: 'End-to-end latency of billing' })
    .getByText(/\d ms$/)
    .first()
    .waitFor();
  await page.getByLabel('Shown period').selectOption('1 minute');
  const tickSeconds = async () => (await page.locator('.chart-axis span').allInnerTexts()).map(toSeconds);
  await untilEqual(async () => await tickSeconds().then((ticks) => ticks.at(-1) - ticks[0]), 60);
  await takePicture(page, 'metrics-range');
  const csv = readFileSync(await download(page, page.getByRole('button', { name: 'Save as CSV' })), 'utf8');
  assert.equal(csv.trim().split('\n').length, 61);
});

test('a partition is reassigned, and gets its preferred leader', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const leader = await leaderOf(page, 'orders-0');
  const preferred = (leader % 3) + 1;
  const removed = ((leader + 1) % 3) + 1;
  await showPartition(page, 'orders', 0);
  await tape(page, 'orders-0').waitFor();
  await panel(page).getByRole('button', { name: 'Reassign' }).click();
  await dialog(page)
    .getByRole('checkbox', { name: `Broker ${removed}` })
    .uncheck();
  await dialog(page).getByLabel('Preferred leader').selectOption(`${preferred}`);
  assert.match(await dialog(page).locator('.command').innerText(), /move\.json\nkafka-reassign/);
  await fill(page, {}, 'Reassign');
  await page.getByRole('group', { name: `orders-0 on broker ${removed}` }).waitFor({ state: 'detached' });
  await panel(page).getByRole('button', { name: 'Elect the preferred leader' }).click();
  await until(async () => (await leaderOf(page, 'orders-0')) === preferred);
});

test('brokers keep their racks after a reload, and a rack can be killed', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const show = (id) =>
    broker(page, id)
      .getByRole('button', { name: `Broker ${id}`, exact: true })
      .click();
  for (const id of [1, 2]) {
    await show(id);
    await panel(page).getByRole('combobox').selectOption('a');
    await panel(page).getByText('Started', { exact: true }).waitFor();
    await broker(page.getByRole('region', { name: 'Zone a' }), id).waitFor();
  }
  await page.reload();
  await page.getByText('3 of 3 brokers up').waitFor();
  await show(1);
  await panel(page).getByRole('button', { name: 'Kill zone a' }).click();
  await page.getByText('1 of 3 brokers up').waitFor();
});

test('big clusters fit without scrolling', { tag: '@long' }, async ({ page }) => {
  const topics = Object.entries({ clicks: 24, orders: 3, payments: 1 });
  const script = [
    ...topics.map(([name, partitions]) => `create-topic name=${name} partitions=${partitions} replication=3`),
    ...['clicks', 'clicks', 'orders', 'payments'].map((name) => `add-producer topic=${name} rate=1`),
    ...topics.flatMap(([name]) => Array(3).fill(`add-consumer group=${name}-readers topics=${name}`)),
  ];
  await page.goto(SANDBOX);
  const overflow = () =>
    page
      .locator('.stage-region')
      .evaluate((stage) => [stage.scrollWidth - stage.clientWidth, stage.scrollHeight - stage.clientHeight]);
  await page.setViewportSize({ width: 1280, height: 720 });
  await waitUntilCaughtUp(page);
  await untilEqual(overflow, [0, 0]);
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.goto(sharedRoute(6, script));
  await page.getByText('6 of 6 brokers up').waitFor();
  await page.getByText('stable', { exact: true }).nth(2).waitFor();
  await page.getByRole('figure').first().waitFor({ state: 'detached' });
  await untilEqual(overflow, [0, 0]);
  await takePicture(page, 'big');
});

test('the sandbox waits while a lesson is open', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.getByRole('button', { name: 'Kill broker 2' }).click();
  await setSpeed(page, 20);
  await until(async () => (await clock(page)) > '00:30');
  await setSpeed(page, 0.5);
  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.locator('.course-path .primary').click();
  await lesson(page).getByText('Kafka in one hour: 1 of').waitFor();
  await lesson(page).getByText('Step 1 of').waitFor();
  await page.getByRole('link', { name: 'Sandbox' }).click();
  await page.getByRole('button', { name: 'Start broker 2' }).waitFor();
  const returned = await clock(page);
  assert.ok(returned > '00:30', returned);
  await until(async () => (await clock(page)) > returned);
  await rows(page).first().waitFor();
  assert.equal(await page.getByRole('region', { name: 'Welcome' }).count(), 0, 'the welcome banner does not return');
});

/** The number in front of a label, within an element. */
async function figure(element, label) {
  const [, number] = `${await element.innerText()}\n`.match(new RegExp(`([\\d,]+) ${label}`)) ?? [];
  return Number(number?.replaceAll(',', ''));
}

async function highWatermark(page, name) {
  const title = await topic(page, name)
    .getByTitle(/high watermark/)
    .getAttribute('title');
  return Number(title.match(/high watermark (\d+)/)[1]);
}

async function leaderOf(page, partition) {
  const label = await page
    .getByRole('group', { name: new RegExp(`^${partition} on broker \\d: Leader`) })
    .getAttribute('aria-label');
  return Number(label.match(/broker (\d)/)[1]);
}

/** Sets a producer's rate to 0, waits for its last records, and pauses. */
async function stopProducer(page, producer) {
  while ((await producer.getByRole('status').innerText()) !== '0/s') await changeRate(producer, 'Slower');
  await waitForClock(page, 1);
  await pause(page);
}

/** Checks names and contrast, and takes screenshots. */
async function checkAppearance(page, name) {
  const viewport = page.viewportSize();
  await page.evaluate(axe.source);
  assert.deepEqual(await page.evaluate(axeViolations), []);
  for (const [width, height, colorScheme] of [
    [390, 844, 'dark'],
    [1440, 900, 'light'],
  ]) {
    await page.setViewportSize({ width, height });
    await page.emulateMedia({ colorScheme });
    await until(() => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
    assert.deepEqual(await page.evaluate(lowContrastText), []);
    await takePicture(page, `${name}-${width}`, { fullPage: true });
  }
  await page.setViewportSize(viewport);
}

const toSeconds = (time) => time.split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
