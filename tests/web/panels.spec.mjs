// Open panels and dialogs stay open and up to date while the cluster changes.
import assert from 'node:assert/strict';
import { takePicture, test } from './fixtures.mjs';
import {
  addConsumer,
  addProducer,
  addTopic,
  assigned,
  chooseInAdd,
  deleteTopic,
  dialog,
  fact,
  fill,
  panel,
  partitions,
  pause,
  removeClient,
  resume,
  rows,
  SANDBOX,
  setSpeed,
  showPartition,
  showTab,
  showTopic,
  unfoldPanels,
  untilEqual,
  waitForDialogClose,
  waitForFrames,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

test.beforeEach(({ page }) => unfoldPanels(page));

test('a consumer stays selected while it joins its group', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await pause(page);
  await addConsumer(page, { Group: 'billing', 'Instance id': 'desk-3' });
  const member = page.getByRole('button', { name: 'Consumer billing-3' });
  await member.click();
  await fact(page, 'Member id').getByText('none until it joins').waitFor();
  await resume(page);
  await fact(page, 'Member id')
    .getByText(/^desk-3-/)
    .waitFor();
  await panel(page)
    .getByRole('cell', { name: /^orders-\d$/ })
    .waitFor();
  assert.equal(await page.locator('article.selected').filter({ has: member }).count(), 1);
  assert.equal(await member.count(), 1);
});

test('the panel of a request shows its response as soon as it arrives', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  // A consumer that has caught up always has a waiting fetch.
  await waitUntilCaughtUp(page);
  await pause(page);
  await showTab(page, 'Requests');
  await page.getByRole('button', { name: 'Empty fetches and heartbeats' }).click();
  await rows(page).filter({ hasText: 'Fetch' }).filter({ hasText: 'in flight' }).first().click();
  await fact(page, 'Latency').getByText('in flight').waitFor();
  await panel(page)
    .getByRole('heading', { name: /^Request/ })
    .waitFor();
  await resume(page);
  await panel(page)
    .getByRole('heading', { name: /^Response/ })
    .waitFor();
  assert.match(await fact(page, 'Latency').innerText(), /ms$/);
});

test('a request can be made to fail', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await pause(page);
  await showTab(page, 'Requests');
  await page.getByPlaceholder('Filter').fill('Produce');
  await rows(page).filter({ hasText: 'Produce' }).first().click();
  await panel(page)
    .getByLabel(/^Fault for the next Produce of/)
    .selectOption('NOT_ENOUGH_REPLICAS');
  await panel(page).getByRole('button', { name: 'Make this fail' }).click();
  await takePicture(page, 'make-fail');
  await resume(page);
  await page.getByPlaceholder('Filter').fill('');
  await showTab(page, 'Events');
  await page
    .getByRole('tabpanel')
    .getByText(/Produce to broker \d fails with NOT_ENOUGH_REPLICAS/)
    .waitFor();
});

test('a click hits the row under the pointer while the list moves', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await showTab(page, 'Requests');
  await setSpeed(page, 100);
  await rows(page).nth(8).waitFor();
  for (let click = 0; click < 5; click += 1) {
    const box = await page.getByRole('tabpanel').boundingBox();
    const x = box.x + 200;
    const y = box.y + 70;
    await page.mouse.move(x, y);
    // The page waits only for a short press, and a busy machine must not make this one long.
    await page.evaluate(() => {
      const frozen = performance.now();
      performance.now = () => frozen;
    });
    await page.mouse.down();
    const time = await page.evaluate(
      ([x, y]) => document.elementFromPoint(x, y).closest('tr').firstChild.textContent,
      [x, y],
    );
    await waitForFrames(page, 6);
    await page.mouse.up();
    await page.evaluate(() => delete performance.now);
    await fact(page, 'Sent at').getByText(time).waitFor();
    await page.keyboard.press('Escape');
  }
});

test('forms keep their content', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await chooseInAdd(page, 'Topic');
  const configs = dialog(page).getByLabel('Config', { exact: true });
  const names = ['retention.ms', 'segment.ms', 'cleanup.policy'];
  for (const [index, name] of names.entries()) {
    await dialog(page).getByRole('button', { name: 'Add a config' }).click();
    await configs.nth(index).selectOption(name);
  }
  const chosen = () => configs.evaluateAll((all) => all.map((select) => select.value));
  assert.deepEqual(await chosen(), names);
  const first = await configs.first().elementHandle();
  await dialog(page).getByRole('button', { name: 'Remove cleanup.policy' }).click();
  assert.deepEqual(await chosen(), names.slice(0, 2));
  assert.ok(await first.evaluate((select) => select.isConnected), 'the other rows are not drawn again');
  await page.keyboard.press('Escape');
  await waitForDialogClose(page);

  // The highest partition depends on the chosen topic.
  await addTopic(page, 'wide', 9);
  await chooseInAdd(page, 'Record');
  await dialog(page)
    .getByLabel(/^Topic/)
    .selectOption('wide');
  await fill(page, { Partition: '8', Value: 'far out' }, 'Send');
  await waitForDialogClose(page);
  await showPartition(page, 'wide', 8);
  await fact(page, 'Log end offset').getByText('1', { exact: true }).waitFor();
});

test('a new panel has the keyboard focus and starts at its top', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await showTopic(page, 'orders');
  await panel(page).getByRole('button', { name: 'orders-1' }).focus();
  await page.keyboard.press('Enter');
  await panel(page).getByRole('heading', { name: 'orders-1' }).waitFor();
  await page.waitForFunction(() => document.activeElement.textContent === 'orders-1');
  await showPartition(page, 'orders', 0);
  await panel(page).getByRole('heading', { name: 'Segments and files' }).waitFor();
  await panel(page).evaluate((panel) => panel.scrollTo(0, panel.scrollHeight));
  await showPartition(page, 'orders', 2);
  await panel(page).getByRole('heading', { name: 'orders-2' }).waitFor();
  assert.equal(await panel(page).evaluate((panel) => panel.scrollTop), 0);
});

test('long names do not widen the page', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const name = 'com.example.warehouse.inventory-adjustments.of-all-countries.v2';
  await addTopic(page, name, 1);
  await addProducer(page, name, { 'Transactional id': `${name}-writer` });
  await addConsumer(page, { Group: `${name}-readers` }, { Topic: name });
  await assigned(page, `${name}-readers`).filter({ hasText: name }).waitFor();
  const tooWide = () =>
    page.evaluate(() =>
      ['html', '.stage-region', '.panel-region', '.group-card', '.client'].filter((selector) =>
        [...document.querySelectorAll(selector)].some((element) => element.scrollWidth > element.clientWidth + 1),
      ),
    );
  for (const width of [1280, 360]) {
    await page.setViewportSize({ width, height: 800 });
    for (const card of [`Consumer ${name}-readers-1`, `Transactional id ${name}-writer`]) {
      // On a phone the panel may cover the card.
      await page.getByRole('button', { name: card }).evaluate((button) => button.click());
      await panel(page).getByRole('heading', { name }).first().waitFor();
      await untilEqual(tooWide, [], `${card} at ${width} px`);
    }
  }
  // A dialog that is higher than the screen starts at its top.
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Help' }).click();
  assert.equal(await dialog(page).evaluate((dialog) => dialog.scrollTop), 0);
});

test('an empty cluster says what to do next', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  for (const client of ['Producer shop', 'Consumer billing-1', 'Consumer billing-2']) {
    await removeClient(page, client);
  }
  await deleteTopic(page, 'orders');
  await page.getByText('No topics yet. Add one').waitFor();
  await chooseInAdd(page, 'Producer');
  await dialog(page).getByRole('heading', { name: 'No topics yet' }).waitFor();
  await fill(page, {}, 'New topic');
  await fill(page, { Name: 'letters' }, 'Create');
  await waitForDialogClose(page);
  await partitions(page, 'letters').nth(2).waitFor();
});
