// The layout of the stage, its racks and its colours.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertLayout } from './layout.mjs';
import {
  batches,
  broker,
  chooseInCluster,
  dialog,
  fill,
  group,
  panel,
  pause,
  rows,
  setSpeed,
  sharedRoute,
  showTab,
  showTopic,
  topic,
  untilEqual,
  waitForClock,
  waitForDialogError,
  waitForFocus,
} from './page.mjs';

const rack = (page, name) => page.getByRole('region', { name: `Zone ${name}`, exact: true });

test('the width goes to the selected topic, or else to the active ones', { tag: '@long' }, async ({ page }) => {
  const script = [
    'create-topic name=audit partitions=1',
    'create-topic name=clicks partitions=6',
    'create-topic name=orders partitions=3',
    'add-producer topic=clicks rate=5 keys=12',
    'add-producer topic=orders rate=2 keys=6',
    'add-consumer group=billing topics=orders',
  ];
  await page.goto(sharedRoute(3, script));
  const widest = async () => {
    const names = ['audit', 'clicks', 'orders'];
    const widths = await Promise.all(names.map(async (name) => (await topic(page, name).boundingBox()).width));
    return names[widths.indexOf(Math.max(...widths))];
  };
  await batches(page, 'orders-0').first().waitFor();
  await untilEqual(widest, 'clicks');
  assert.ok((await topic(page, 'audit').boundingBox()).width < 100);
  await takePicture(page, 'three-topics');
  await showTopic(page, 'audit');
  await untilEqual(widest, 'audit');
});

// Each cluster is checked while a broker is down, at several widths and with a selected topic.
for (let seed = 2; seed <= 16; seed += 1) {
  const tag = seed > 2 ? '@long' : [];
  test(`a generated cluster has no clipped or overlapping text: seed ${seed}`, { tag }, async ({ page }) => {
    const { brokers, names, script } = generateCluster(seed);
    await page.goto(sharedRoute(brokers, script));
    await page.getByRole('button', { name: 'Kill broker 2' }).click();
    await setSpeed(page, 20);
    await waitForClock(page, 12);
    await pause(page);
    const check = async (width, name) => {
      await page.setViewportSize({ width, height: 900 });
      await assertLayout(page, `at ${name} px`);
      await takePicture(page, `layout-${seed}-${name}`);
    };
    for (const width of [390, 1100, 1600]) await check(width, width);
    if (names.length >= 4) await page.getByRole('button', { name: `Show ${names.at(-1)}`, exact: true }).click();
    await showTopic(page, names.at(-1));
    await check(1440, 'selected-1440');
  });
}

test('racks are assigned in one step, killed and started', { tag: '@long' }, async ({ page }) => {
  const script = ['create-topic name=orders partitions=3', 'add-producer topic=orders rate=2 keys=6'];
  await page.goto(sharedRoute(6, script));
  await page.getByText('6 of 6 brokers up').waitFor();
  await chooseInCluster(page, 'Cluster settings');
  await dialog(page).getByLabel('Zones').first().fill('north, north');
  await waitForDialogError(page, 'the rack north is listed twice');
  await fill(page, { Zones: 'north, east, south' }, 'Change');
  await chooseInCluster(page, 'Spread replicas');
  await page.getByText('spread the replicas when it has ended').waitFor();
  await setSpeed(page, 20);
  await broker(rack(page, 'south'), 6).waitFor();
  await page.getByText('Rolling restart:').waitFor({ state: 'detached' });
  await setSpeed(page, 1);
  await broker(rack(page, 'north'), 2).getByRole('button', { name: 'Broker 2', exact: true }).press('ArrowDown');
  await waitForFocus(page, 'Broker 3');

  await page.getByRole('button', { name: 'Kill zone south' }).click();
  await rack(page, 'south')
    .locator('header')
    .getByText(/^down for/)
    .waitFor();
  await page.getByText('4 of 6 brokers up').waitFor();
  await takePicture(page, 'racks');
  await assertAccessible(page, 'racks');

  // A rolling restart stops no broker while others are down.
  await chooseInCluster(page, 'Rolling restart');
  await fill(page, {}, 'Restart');
  await page.getByText('0 of 6, waiting for zone south to be repaired').waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText('Rolling restart:').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Start zone south' }).click();
  await page.getByText('6 of 6 brokers up').waitFor();
});

test('a record has the colour of its key in flight, on each replica and at its consumer', async ({ page }) => {
  const script = [
    'create-topic name=orders partitions=1',
    'send topic=orders key=first value=x',
    'add-producer topic=orders rate=4 keys=1',
    'add-consumer group=billing topics=orders',
  ];
  await page.emulateMedia({ reducedMotion: 'no-preference' });
  await page.goto(sharedRoute(3, script));
  await group(page, 'billing').locator('.record-key.hue-1:visible').waitFor();
  for (const id of [1, 2, 3]) await broker(page, id).locator('.keyed[style*="--hue-1"]').first().waitFor();
  await page.waitForFunction(() => {
    const canvas = document.querySelector('canvas.motion');
    const { data } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const opaqueOrange = 0xff009fe6;
    return new Uint32Array(data.buffer).filter((pixel) => pixel === opaqueOrange).length > 200;
  });
});

test('a group counts the records that it has handled twice', async ({ page }) => {
  const script = [
    'create-topic name=orders partitions=1',
    'add-producer topic=orders rate=10 limit=3',
    'add-consumer group=billing topics=orders',
  ];
  await page.goto(sharedRoute(3, script));
  await group(page, 'billing')
    .getByRole('listitem')
    .filter({ hasText: /3\s*lag 0$/ })
    .waitFor();
  await page.getByRole('button', { name: 'Consumer billing-1' }).click();
  await panel(page).getByRole('button', { name: 'Read from offset 0' }).click();
  await showTab(page, 'Events');
  await rows(page).getByText('Handled 3 records twice').waitFor();
  await group(page, 'billing').getByRole('button', { name: '3 handled twice' }).click();
  await page.getByRole('button', { name: 'Handled twice 3', pressed: true }).waitFor();
  await untilEqual(() => rows(page).getByText('Handled twice by billing').count(), 3);
  await takePicture(page, 'handled-twice');
  await assertAccessible(page, 'repeated records');
});

test('a rebalance that took milliseconds is folded', { tag: '@long' }, async ({ page }) => {
  const consumer = 'add-consumer group=billing topics=orders assignors=range';
  const script = ['create-topic name=orders partitions=3', consumer, `@8s ${consumer}`, '@14s pause'];
  await page.goto(sharedRoute(3, script));
  const summary = group(page, 'billing').getByText(/^Rebalanced, .* ms pause$/);
  await summary.waitFor();
  assert.equal(await group(page, 'billing').getByRole('figure').count(), 0);
  await takePicture(page, 'folded-rebalance');
  await summary.click();
  await group(page, 'billing').getByRole('figure').waitFor();
});

function generateCluster(seed) {
  let state = seed * 7919;
  const choose = (choices) => {
    state = (state * 48271) % 2147483647;
    return choices[state % choices.length];
  };
  const brokers = [3, 6, 4][seed % 3];
  const allNames = ['orders', 'audit', 'com.example.inventory-adjustments', 'page-views', 'x', 'payments', 'a', 'b'];
  const names = allNames.slice(0, choose([2, 3, 3, 5, 8]));
  const script = [];
  if (seed % 2 === 1) {
    for (let id = 1; id <= brokers; id += 1) script.push(`@${id * 3}s set-rack node=${id} rack=zone-${id % 3}`);
    script.push(`@${brokers * 3 + 5}s resume`);
  }
  for (const name of names) {
    script.push(`create-topic name=${name} partitions=${choose([1, 1, 2, 3, 6, 12, 30])} replication=3`);
    if (choose([true, true, false])) script.push(`add-producer topic=${name} rate=${choose([1, 20])} keys=12`);
    if (choose([true, false, false])) script.push(`add-consumer group=${name}-readers topics=${name}`);
  }
  return { brokers, names, script };
}
