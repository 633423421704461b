// The layout of the stage, its racks and its colours.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  batches,
  broker,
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

const rack = (page, name) => page.getByRole('region', { name: `Rack ${name}`, exact: true });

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
      await untilEqual(() => page.evaluate(findLayoutDefects), [], `at ${name} px`);
      await takePicture(page, `layout-${seed}-${name}`);
    };
    for (const width of [390, 1100, 1600]) await check(width, width);
    await showTopic(page, names.at(-1));
    await check(1440, 'selected-1440');
  });
}

test('racks are assigned in one step, killed and started', { tag: '@long' }, async ({ page }) => {
  const script = ['create-topic name=orders partitions=3', 'add-producer topic=orders rate=2 keys=6'];
  await page.goto(sharedRoute(6, script));
  await page.getByText('6 of 6 running').waitFor();
  await page.getByRole('button', { name: 'Assign racks' }).click();
  await fill(page, { 'Rack names': 'north, north' }, 'Assign');
  await waitForDialogError(page, 'the rack north is listed twice');
  await fill(page, { 'Rack names': 'north, east, south' }, 'Assign');
  await setSpeed(page, 20);
  await broker(rack(page, 'south'), 6).waitFor();
  await page.getByText('Rolling restart:').waitFor({ state: 'detached' });
  await setSpeed(page, 1);
  await broker(rack(page, 'north'), 2).getByRole('button', { name: 'Broker 2', exact: true }).press('ArrowDown');
  await waitForFocus(page, 'Broker 3');

  await page.getByRole('button', { name: 'Kill rack south' }).click();
  await rack(page, 'south')
    .locator('header')
    .getByText(/^down for/)
    .waitFor();
  await page.getByText('4 of 6 running').waitFor();
  await takePicture(page, 'racks');
  await assertAccessible(page, 'racks');

  // A rolling restart stops no broker while others are down.
  await page.getByRole('button', { name: 'Rolling restart' }).click();
  await fill(page, {}, 'Restart');
  await page.getByText('0 of 6, waiting for broker 5, which is down').waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.getByText('Rolling restart:').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Start rack south' }).click();
  await page.getByText('6 of 6 running').waitFor();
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

/** Runs in the page. A text of the stage must be whole, hidden, or readable up to an ellipsis, and cover no other. */
function findLayoutDefects() {
  const MIN_READABLE_WIDTH = 50;
  const stage = document.querySelector('.stage');
  const defects = [];
  const shown = [];
  const walker = document.createTreeWalker(stage, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const { parentElement, textContent } = walker.currentNode;
    // Old batches slide out of their tape on purpose, and a consumer shows only the beginning of a value.
    const isExempt = parentElement.closest('.sr-only, .track, .last-handled');
    if (!textContent.trim() || !parentElement.checkVisibility() || isExempt) continue;
    const range = document.createRange();
    range.selectNodeContents(walker.currentNode);
    for (const line of range.getClientRects()) {
      const { box, hasEllipsis, scrolls } = clip(line, parentElement);
      const width = box.right - box.left;
      // A font's box is higher than its letters.
      if (width < 1 || box.bottom - box.top < line.height / 3) continue;
      const isCut = width < line.width - 1 && !(hasEllipsis && width >= MIN_READABLE_WIDTH);
      if (isCut && !scrolls) defects.push(`clipped to ${Math.round(width)} px: ${textContent}`);
      shown.push({ ...box, textContent, parentElement });
    }
  }
  for (const [index, one] of shown.entries()) {
    for (const other of shown.slice(0, index)) {
      const width = Math.min(one.right, other.right) - Math.max(one.left, other.left);
      const height = Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top);
      const isSameText = one.parentElement === other.parentElement;
      if (width > 1 && height > 4 && !isSameText) defects.push(`${one.textContent} overlaps ${other.textContent}`);
    }
  }
  const region = stage.parentElement;
  if (region.scrollWidth > region.clientWidth) defects.push('the stage is too wide');
  return [...new Set(defects)];

  function clip({ left, right, top, bottom }, element) {
    const result = { box: { left, right, top, bottom }, hasEllipsis: false, scrolls: false };
    for (let parent = element; parent !== stage; parent = parent.parentElement) {
      const style = getComputedStyle(parent);
      if (style.overflowX === 'visible' || ['contents', 'inline'].includes(style.display)) continue;
      const bounds = parent.getBoundingClientRect();
      const { box } = result;
      result.hasEllipsis ||= style.textOverflow === 'ellipsis';
      result.scrolls ||= style.overflowX === 'auto' && (box.right > bounds.right || box.left < bounds.left);
      box.left = Math.max(box.left, bounds.left);
      box.right = Math.min(box.right, bounds.right);
      box.top = Math.max(box.top, bounds.top);
      box.bottom = Math.min(box.bottom, bounds.bottom);
    }
    return result;
  }
}
