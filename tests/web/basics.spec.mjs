// End-to-end tests of the page's basic functions.
import assert from 'node:assert/strict';
import { takePicture, test } from './fixtures.mjs';
import {
  addProducer,
  addTopic,
  assigned,
  batches,
  card,
  chooseInAdd,
  chooseInCluster,
  clock,
  deleteTopic,
  dialog,
  fill,
  group,
  highWatermarks,
  killRenderers,
  maxCommittedOffset,
  open,
  openGroup,
  panel,
  partitions,
  pause,
  resume,
  rows,
  SANDBOX,
  sendRecord,
  sendTo,
  setSpeed,
  showTab,
  showTopic,
  speedUpShop,
  topic,
  until,
  untilEqual,
  waitForClock,
  waitForFrames,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

test('the Sandbox runs, fits all screens, takes a new topic, and is reset', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);

  await test.step('the page fits all screens', async () => {
    await waitUntilCaughtUp(page);
    for (const colorScheme of ['light', 'dark']) {
      for (const [width, height] of [
        [360, 800],
        [1280, 800],
        [1920, 1080],
      ]) {
        await page.setViewportSize({ width, height });
        await page.emulateMedia({ colorScheme });
        const overflow = () => page.evaluate(() => Math.max(document.documentElement.scrollWidth - innerWidth, 0));
        await untilEqual(overflow, 0, `at ${width} px the page is too wide`);
        const truncated = () =>
          page
            .locator('.log td:first-child, .log .number, .log .name')
            .evaluateAll((cells) =>
              cells
                .filter((cell) => cell.clientWidth > 0 && cell.scrollWidth > cell.clientWidth)
                .map((cell) => cell.textContent),
            );
        await untilEqual(truncated, [], `truncated cells in the list at ${width} px`);
        await takePicture(page, `${width}-${colorScheme}`, { fullPage: width === 360 });
      }
    }
    await page.setViewportSize({ width: 1280, height: 800 });
  });

  await test.step('a new cluster starts running immediately', async () => {
    assert.equal(await partitions(page, 'orders').count(), 3);
    assert.equal(
      await group(page, 'billing')
        .getByRole('button', { name: /^Consumer / })
        .count(),
      2,
    );
    await waitUntilCaughtUp(page);
    // A click on a batch shows its bytes and records.
    await batches(page, 'orders-0').last().click();
    await panel(page).getByText('partitionLeaderEpoch').waitFor();
    await panel(page)
      .getByText(/CRC-32C.*matches/)
      .waitFor();
    await panel(page).getByRole('listitem').first().getByText('Value').waitFor();
    // A click on a request shows its fields.
    await showTab(page, 'Requests');
    await rows(page).filter({ hasText: 'Produce' }).first().click();
    await panel(page).getByText('TimeoutMs').waitFor();
    await page.keyboard.press('Escape');
    // While the cluster is paused, only steps advance its clock.
    await pause(page);
    const paused = await clock(page);
    await page.getByRole('button', { name: 'Step', exact: true }).click();
    await until(async () => (await clock(page)) >= paused);
    await resume(page);
    await until(async () => (await clock(page)) > paused);
  });

  await test.step('a topic is created, used and deleted', async () => {
    await addTopic(page, 'payments', 2);
    await sendTo(page, 'payments', { Partition: '1', Key: '<b>bold</b>', Value: 'paid\u202e!' }, { trace: '42' });
    await batches(page, 'payments-1').click();
    const record = panel(page).getByRole('listitem').first();
    await record.waitFor();
    const text = await record.innerText();
    assert.match(text, /<b>bold<\/b>/, 'markup is shown as text');
    assert.match(text, /paid\\u\{202e\}!/, 'invisible characters are shown as escapes');
    assert.match(text, /trace: 42/);

    // A consumer in a new group reads the record.
    await chooseInAdd(page, 'Consumer');
    await dialog(page)
      .getByLabel(/^Topic/)
      .selectOption('payments');
    await fill(page, { Group: 'audit' }, 'Add');
    const read = assigned(page, 'audit').filter({ hasText: 'payments-1' });
    await read.getByText(/lag 0$/).waitFor();
    assert.match(await read.innerText(), /\b1\b/);

    // Remove the consumer first: as with Apache Kafka, its requests would create the topic again.
    await group(page, 'audit')
      .getByRole('button', { name: /^Consumer / })
      .click();
    await panel(page).getByRole('button', { name: 'Remove' }).click();
    await group(page, 'audit').getByText('No consumers').waitFor();
    await deleteTopic(page, 'payments');
  });

  await test.step('a reset starts a new cluster', async () => {
    await addTopic(page, 'payments', 1);
    await topic(page, 'payments').waitFor();
    await chooseInCluster(page, 'Reset to the start');
    await page.getByText('Run 2 has started').waitFor();
    // The message can arrive before the first picture of the new cluster.
    await topic(page, 'payments').waitFor({ state: 'detached' });
    await waitForNewRecords(page);
  });
});

test('a reload keeps records, groups and clients', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await sendRecord(page, 0, 'remember me');
  await waitUntilCaughtUp(page);
  await maxCommittedOffset(page);
  await pause(page);
  const before = await highWatermarks(page);

  await page.reload();
  await waitForNewRecords(page, before);
  await batches(page, 'orders-0').first().waitFor();
  await waitUntilCaughtUp(page);
  await page.getByRole('button', { name: 'Producer shop' }).waitFor();
  assert.ok((await maxCommittedOffset(page)) > 0);
});

for (const [rounds, name, tag] of [
  [1, 'a killed browser process loses no acknowledged record', []],
  [3, 'repeated kills of the browser process lose no acknowledged record', '@long'],
]) {
  test(name, { tag }, async ({ page, context, allowErrors }) => {
    allowErrors();
    await page.goto(SANDBOX);
    await waitForNewRecords(page);
    await speedUpShop(page, 5);
    for (let round = 0; round < rounds; round += 1) {
      const current = context.pages().at(-1);
      await waitForNewRecords(current);
      const acknowledged = card(current, 'Producer shop').getByText(/acknowledged/);
      await until(async () => Number((await acknowledged.innerText()).replace(/\D/g, '')) > 150);
      const seen = await highWatermarks(current);
      await killRenderers(context);
      await current.close().catch(() => {});
      const next = await open(context, SANDBOX);
      await waitForNewRecords(next, seen);
    }
  });
}

test('a paused consumer stays paused after a reload', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const member = () => page.getByRole('button', { name: 'Consumer billing-1' });
  await waitUntilCaughtUp(page);
  await member().click();
  await page.getByRole('button', { name: 'Pause fetching' }).click();
  await page.getByRole('button', { name: 'Resume fetching' }).waitFor();
  await assigned(page, 'billing')
    .getByText(/^lag [1-9]/)
    .first()
    .waitFor();

  await page.reload();
  await waitForNewRecords(page);
  await assigned(page, 'billing')
    .getByText(/^lag [1-9]/)
    .first()
    .waitFor();
  await member().click();
  await page.getByRole('button', { name: 'Resume fetching' }).click();
  await waitUntilCaughtUp(page);
});

test('requests in flight follow the layout of the page', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await speedUpShop(page, 4);
  for (const width of [1120, 1440, 1280, 1600]) {
    await page.setViewportSize({ width, height: 800 });
    // After a change of the layout, the flights are between the producer and the consumers again.
    await until(async () => {
      const { columns, left, right } = await page.evaluate(drawnFlights);
      return columns.length > 0 && columns.every((x) => x >= left - 12 && x <= right + 12);
    });
  }
});

test('requests in flight follow the clock of the cluster', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await speedUpShop(page, 4);
  const drawn = async () => {
    const { columns, hash } = await page.evaluate(drawnFlights);
    return columns.length > 0 && hash;
  };
  // A pause freezes them.
  const frozen = await until(async () => {
    await pause(page);
    const picture = await drawn();
    if (!picture) await resume(page);
    return picture;
  });
  await waitForFrames(page, 30);
  assert.equal(await drawn(), frozen, 'nothing moves while the cluster is paused');
  await resume(page);
  await until(async () => (await drawn()) !== frozen);
  // At high speeds there are none.
  await setSpeed(page, 20);
  await waitForClock(page, 20);
  for (let sample = 0; sample < 20; sample += 1) {
    assert.ok(!(await drawn()), 'no requests are animated above 5\u00d7');
  }
  await setSpeed(page, 1);
  await until(drawn);
});

test('only visible elements are rendered', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'wide', 50);
  await addProducer(page, 'wide', { 'Records per second': '50' });
  await setSpeed(page, 1000);
  // A wide topic is collapsed until it is opened.
  await topic(page, 'wide').getByText('50 partitions').waitFor();
  assert.equal(await partitions(page, 'wide').count(), 0);
  await showTopic(page, 'wide');
  await openGroup(page, 'Partitions');
  await panel(page).getByRole('button', { name: 'wide-49' }).waitFor();
  await page.keyboard.press('Escape');
  await page.setViewportSize({ width: 360, height: 800 });
  const exceedWindow = () =>
    page.evaluate(() => ['.stage', '.motion'].filter((it) => document.querySelector(it).clientHeight > innerHeight));
  await untilEqual(exceedWindow, ['.stage']);
  await rows(page).nth(5).waitFor();
  const drawn = await rows(page).count();
  assert.ok(drawn < 60, `${drawn} rows are drawn`);
  await page.getByRole('tabpanel').evaluate((list) => list.scrollTo(0, list.scrollHeight));
  await rows(page)
    .nth(drawn + 8)
    .waitFor();
});

/** Runs in the page. Returns what the canvas shows two frames later, and where flights may be. */
async function drawnFlights() {
  for (let frame = 0; frame < 2; frame += 1) await new Promise((resolve) => requestAnimationFrame(resolve));
  const canvas = document.querySelector('canvas.motion');
  const { left, width } = canvas.getBoundingClientRect();
  const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
  const columns = new Set();
  let hash = 0;
  for (let at = 3; at < data.length; at += 4) {
    if (data[at] <= 20) continue;
    columns.add((at >> 2) % canvas.width);
    hash = (hash * 31 + at) | 0;
  }
  const edges = (name) => document.querySelector(`[data-anchor="${name}"]`).getBoundingClientRect();
  return {
    hash,
    columns: [...columns].map((column) => Math.round((column * width) / canvas.width + left)),
    left: edges('client:shop').right,
    right: edges('client:billing-1').left,
  };
}
