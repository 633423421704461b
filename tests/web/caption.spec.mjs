// The caption above the stage, the first screen at each size, and Present.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { takePicture, test } from './fixtures.mjs';
import { assertInSight, assertLayout } from './layout.mjs';
import {
  broker,
  dialog,
  download,
  EMPTY_CLUSTER,
  lesson,
  pause,
  rows,
  SANDBOX,
  setSpeed,
  sharedRoute,
  showTab,
  until,
  waitForClock,
  waitForNewRecords,
  waitForProject,
} from './page.mjs';

const SIZES = [
  { width: 390, height: 844 },
  { width: 768, height: 1024 },
  { width: 640, height: 360 },
  { width: 1366, height: 768 },
  { width: 1920, height: 1080 },
];

const caption = (page) => page.locator('#app .caption-bar');
const button = (page, name) => page.getByRole('button', { name, exact: true });

test('the caption tells a failover, follows a rewind, and is the subtitle of Present', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await caption(page).getByText('A working Kafka cluster in this tab').waitFor();
  await pause(page);
  await button(page, 'Kill broker 2').click();
  await caption(page)
    .getByText(/^Broker 2 was killed\. Writes to orders-\d, and those with acks=all to .* wait .*: \d s left\.$/)
    .waitFor();
  await setSpeed(page, 5);
  await button(page, 'Play').click();
  await caption(page)
    .getByText(/now leads orders-\d\. No acknowledged record was lost\./)
    .waitFor();
  await pause(page);
  await button(page, 'Why?').click();
  await rows(page).filter({ hasText: 'Leader moved from broker 2' }).waitFor();

  await button(page, 'Present').click();
  await page.getByRole('tablist').waitFor({ state: 'hidden' });
  await until(async () => (await page.locator('.stage-region').evaluate((stage) => stage.currentCSSZoom)) > 1.2);
  await until(async () => {
    await page.keyboard.press('PageUp');
    return (await caption(page).innerText()).includes('was killed');
  });
  const picture = readFileSync(await download(page, button(page, 'Save a picture')));
  assert.ok(picture.length > 50_000, 'an empty picture would be smaller');
  await page.keyboard.press('Escape');
  await page.getByRole('tablist').waitFor();
});

test('the task of an example stays until it is done or dismissed', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await button(page, 'Examples').click();
  await dialog(page).getByText('Leader failover').click();
  await waitForProject(page, 'Leader failover');
  await page.reload();
  await caption(page).getByText('Kill the broker with the leader').waitFor();
  await page.locator('.broker:has(.leader) .power').click();
  await setSpeed(page, 5);
  await caption(page).getByText('Done: Kill the leader').waitFor();
  await button(page, 'Dismiss the task').click();
  await caption(page).getByText('Kill the leader').waitFor({ state: 'detached' });
});

test('a lesson has no countdown and no explanation, and a clicker plays it', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/records-and-offsets');
  await button(page, 'Present').click();
  await lesson(page).getByText('Send a record with the value').waitFor();
  await page.keyboard.press('PageDown');
  await lesson(page).locator('.next.primary').waitFor();
  await page.keyboard.press('PageDown');
  await lesson(page).locator('.back:enabled').waitFor();
  await page.keyboard.press('Escape');

  await page.goto('#/learn/replication-and-failover');
  await button(page, 'Show all controls').click();
  await button(page, 'Kill broker 1').click();
  await caption(page)
    .getByText(/^Broker 1 was killed\.\s*$/)
    .first()
    .waitFor();
  assert.doesNotMatch(await caption(page).innerText(), /wait|left/);
});

test('Present records a video with the means of the browser', { tag: '@long' }, async ({ page }) => {
  // A headless browser cannot ask for the permission, so a canvas stands for the tab.
  await page.addInitScript(() => {
    navigator.mediaDevices.getDisplayMedia = async () => {
      const canvas = document.createElement('canvas');
      globalThis.drawnFrames = 0;
      setInterval(() => canvas.getContext('2d').fillRect(globalThis.drawnFrames++, 0, 9, 9), 30);
      return canvas.captureStream();
    };
  });
  await page.goto(SANDBOX);
  await button(page, 'Present').click();
  await button(page, 'Record a video').click();
  await page.waitForFunction(() => globalThis.drawnFrames > 40);
  assert.ok(readFileSync(await download(page, button(page, 'Stop recording'))).length > 500);
  await button(page, 'Record a video').waitFor();
});

for (const size of SIZES) {
  const name = `${size.width}x${size.height}`;
  test(`at ${name}, the first screen has a broker to kill and the offsets`, { tag: '@long' }, async ({ page }) => {
    await page.setViewportSize(size);
    await page.goto(SANDBOX);
    await waitForNewRecords(page);
    await assertInSight(button(page, 'Kill broker 1'), name);
    await broker(page, 1).getByText('Leader', { exact: true }).waitFor();
    assert.equal(await page.locator('.replica .end').filter({ visible: true }).count(), 9);
    assert.equal(await page.locator('.watermarks b').filter({ visible: true }).count(), 3);
    await takePicture(page, `first-visit-${name}`);
    await button(page, 'Kill broker 1').click();
    await button(page, 'Present').click();
    await assertInSight(caption(page), `Present at ${name}`);
    await takePicture(page, `present-${name}`);
    await button(page, 'Leave').click();
    await page.goto('#/learn/records-and-offsets');
    // The lesson first scrolls to the target of its task.
    await page.locator('[data-highlight]').waitFor();
    await waitForClock(page, 1);
    await lesson(page).getByRole('button', { name: 'Next' }).scrollIntoViewIfNeeded();
    await assertInSight(lesson(page).getByRole('button', { name: 'Next' }), `a lesson at ${name}`);
    await takePicture(page, `lesson-${name}`);
  });
}

test('the narrowest columns with batches show "Leader" in full', { tag: '@long' }, async ({ page }) => {
  const actions = [
    'create-topic name=orders partitions=3',
    'create-topic name=payments partitions=3',
    '@1s add-producer name=shop topic=orders rate=2',
    'add-producer name=till topic=payments rate=2',
    'add-consumer name=billing-1 group=billing topics=orders',
  ];
  await page.setViewportSize({ width: 806, height: 900 });
  await page.goto(sharedRoute(3, actions));
  const statuses = page.locator('.leader.batches .caption > span');
  await until(async () => (await statuses.count()) === 6);
  assert.ok(await statuses.evaluateAll((all) => all.every((it) => it.scrollWidth <= it.clientWidth)));
  await assertLayout(page, 'two topics at 806 px');
});

test('in Present, the stage shrinks with the window, and grows again', { tag: '@long' }, async ({ page }) => {
  const zoom = () => page.locator('.stage-region').evaluate((stage) => stage.currentCSSZoom);
  // The window of a page in full screen cannot be resized.
  await page.addInitScript(() => delete Element.prototype.requestFullscreen);
  await page.setViewportSize({ width: 1920, height: 1080 });
  await page.goto(SANDBOX);
  await button(page, 'Present').click();
  await until(async () => (await zoom()) > 1.5);
  await page.setViewportSize({ width: 1920, height: 600 });
  await until(async () => (await zoom()) < 1.2);
  await page.setViewportSize({ width: 1920, height: 1080 });
  await until(async () => (await zoom()) > 1.5);
});

test('a clicker plays a lesson to its findings, and opens the next one in Present', { tag: '@long' }, async ({
  page,
}) => {
  await page.setViewportSize({ width: 1280, height: 720 });
  await page.goto('#/learn/replication-and-failover');
  await button(page, 'Present').click();
  // A press during a wait must not begin the step again.
  await until(async () => {
    if (await lesson(page).locator('.findings').isVisible()) return true;
    await page.keyboard.press('PageDown');
    await page.waitForTimeout(500);
  });
  await assertInSight(lesson(page).locator('.result, .findings li'), 'the end of the lesson');
  await takePicture(page, 'present-findings');
  await page.keyboard.press('PageDown');
  await lesson(page).locator('.back:disabled').waitFor();
  await button(page, 'Leave').waitFor();
});

test('a reload does not repeat a failure, and the caption tells of the restart', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await button(page, 'Kill broker 1').click();
  await setSpeed(page, 5);
  await caption(page).getByText('now leads').waitFor();
  await pause(page);
  await page.reload();
  await broker(page, 1).getByText('down', { exact: true }).waitFor();
  await caption(page).getByText('Broker 1 is down.').waitFor();
  await caption(page).getByText('The reload has restarted the cluster').waitFor();
  await page.locator('.event[title^="Broker 1 killed"]').waitFor();
  assert.equal(await page.locator('.event[title^="Broker 1 fenced"]').count(), 1);
  await showTab(page, 'Events');
  await rows(page).getByText('Reloaded.').waitFor();
  assert.equal(await rows(page).getByText('Shutdown requested').count(), 0);
});

test('a time without writes continues across a reload', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await button(page, 'Kill broker 2').click();
  await button(page, 'Kill broker 3').click();
  await waitForClock(page, 12);
  await page.reload();
  await waitForClock(page, 12);
  await showTab(page, 'Runs');
  const outcome = await page.getByText('s without writes').innerText();
  assert.ok(Number.parseFloat(outcome) >= 20, outcome);
});

test('a dialog cannot be edited while its request waits for the clock', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await pause(page);
  await button(page, 'Add').click();
  await page.getByRole('menuitem', { name: 'Topic' }).click();
  await dialog(page).getByLabel('Name', { exact: true }).fill('payments');
  await page.keyboard.press('Enter');
  await dialog(page).getByText('The request is sent').waitFor();
  assert.ok(await dialog(page).getByLabel('Name', { exact: true }).isDisabled());
});

test('the headline offers to kill a broker only above the brokers', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await caption(page).getByText('kill a broker below').waitFor();
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await caption(page).getByText('3 minutes.', { exact: true }).waitFor();
});

test('Examples warns that it replaces a shared cluster', { tag: '@long' }, async ({ page }) => {
  await page.goto(EMPTY_CLUSTER);
  await button(page, 'Examples').click();
  await dialog(page).getByText('An example replaces this cluster').waitFor();
});

test('Tab leaves a log that gets new batches', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  const tape = page.getByRole('toolbar', { name: 'Batches of orders-0' });
  await tape.locator('[tabindex="0"]').focus();
  await tape.locator(':focus[tabindex="-1"]').waitFor();
  await page.keyboard.press('Tab');
  assert.equal(await tape.locator(':focus').count(), 0);
});
