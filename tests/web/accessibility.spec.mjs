// The page by keyboard, for screen readers, and without motion.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { test } from './fixtures.mjs';
import {
  addConsumer,
  addProducer,
  addTopic,
  assertFocusVisible,
  assigned,
  batches,
  chooseInAdd,
  clock,
  dialog,
  fill,
  focusedName,
  panel,
  partitions,
  recordedTexts,
  recordTexts,
  rows,
  SANDBOX,
  showGroup,
  showPartition,
  showTab,
  showTopic,
  tabTo,
  topic,
  unfoldPanels,
  until,
  waitForDialogClose,
  waitForFocus,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

test.beforeEach(({ page }) => unfoldPanels(page));

test('everything works by keyboard', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  const { keyboard } = page;
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);

  // A dialog takes the focus, keeps it, and returns it.
  await tabTo(page, 'Add');
  await keyboard.press('Enter');
  await waitForFocus(page, 'Topic');
  await keyboard.press('Enter');
  await dialog(page).waitFor();
  for (let stop = 0; stop < 12; stop += 1) {
    await keyboard.press('Tab');
    assert.ok(
      await page.evaluate(
        () => document.activeElement === document.body || document.activeElement.closest('dialog') !== null,
      ),
      'Tab stays in the dialog',
    );
  }
  await keyboard.press('Escape');
  await waitForDialogClose(page);
  await waitForFocus(page, 'Add');
  await page.locator('dialog').waitFor({ state: 'detached' });
  await keyboard.press('n');
  await waitForFocus(page, 'Topic');
  await keyboard.press('Enter');
  await dialog(page).waitFor();
  await keyboard.type('letters');
  await keyboard.press('Tab');
  await keyboard.press('Control+A');
  await keyboard.type('1');
  await keyboard.press('Enter');
  await waitForDialogClose(page);
  await waitForFocus(page, 'Add');
  await partitions(page, 'letters').waitFor();

  await tabTo(page, 'letters', topic(page, 'letters'));
  await keyboard.press('Enter');
  await tabTo(page, 'Send a record', panel(page));
  await keyboard.press('Enter');
  await tabTo(page, 'Value', dialog(page));
  await keyboard.type('dear reader');
  await tabTo(page, 'Send', dialog(page));
  await keyboard.press('Enter');
  await waitForDialogClose(page);
  await waitForFocus(page, 'Send a record');
  await keyboard.press('Escape');
  await batches(page, 'letters-0').waitFor();

  // Space pauses, a full stop steps.
  await batches(page, 'orders-0').nth(2).waitFor();
  await page.locator('main').focus();
  await keyboard.press('Space');
  await page.getByRole('status').getByText('Paused').waitFor();
  const paused = await clock(page);
  await keyboard.press('.');
  await until(async () => (await clock(page)) >= paused);

  // The arrow keys move between batches. Enter opens one, Escape returns to it.
  await tabTo(page, /^Offsets? \d/, page.getByRole('toolbar', { name: 'Batches of orders-0' }));
  const newest = await focusedName(page);
  await keyboard.press('ArrowLeft');
  const older = await focusedName(page);
  assert.notEqual(older, newest);
  await keyboard.press('End');
  await waitForFocus(page, newest);
  await keyboard.press('ArrowLeft');
  await assertFocusVisible(page);
  await keyboard.press('Enter');
  await page.getByRole('heading', { name: /^Batch at/ }).waitFor();
  await page.waitForFunction(
    () => document.activeElement.closest('aside') !== null && document.activeElement.tagName === 'H2',
  );
  await panel(page).getByText('partitionLeaderEpoch').waitFor();
  await tabTo(page, 'Close', panel(page));
  await keyboard.press('Escape');
  await page.getByRole('heading', { name: /^Batch at/ }).waitFor({ state: 'detached' });
  await waitForFocus(page, older);

  // Escape closes only the topmost of dialog, menu and panel.
  await tabTo(page, 'orders', topic(page, 'orders'));
  await keyboard.press('Enter');
  await tabTo(page, 'Edit configs', panel(page));
  await keyboard.press('Enter');
  await dialog(page).waitFor();
  await keyboard.press('Escape');
  await waitForDialogClose(page);
  await waitForFocus(page, 'Edit configs');
  await panel(page).getByRole('heading', { name: 'orders' }).waitFor();
  await keyboard.press('Escape');
  await tabTo(page, 'Cluster');
  await keyboard.press('Enter');
  await waitForFocus(page, 'New run with this set-up');
  await keyboard.press('ArrowDown');
  await waitForFocus(page, 'Reset to the start');
  await keyboard.press('Escape');
  await page.getByRole('menuitem', { name: 'Reset to the start' }).waitFor({ state: 'detached' });
  await waitForFocus(page, 'Cluster');

  // The arrow keys switch between tabs.
  await tabTo(page, 'Records');
  await keyboard.press('ArrowRight');
  await page.getByRole('tab', { name: 'Events', selected: true }).waitFor();
  await waitForFocus(page, 'Events');
  await keyboard.press('ArrowRight');
  await keyboard.press('ArrowRight');
  await tabTo(page, /^Produce v/);
  await keyboard.press('Enter');
  await panel(page).getByText('TimeoutMs').waitFor();
  await keyboard.press('Escape');
  await waitForFocus(page, /^Produce v/);

  await page.locator('main').focus();
  await keyboard.press('Space');
  await tabTo(page, 'Consumer billing-1');
  await keyboard.press('Enter');
  await tabTo(page, 'Pause fetching', panel(page));
  await keyboard.press('Enter');
  await assigned(page, 'billing')
    .getByText(/^lag [1-9]/)
    .first()
    .waitFor();
});

test('every control has a name, and all text has enough contrast', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'transfers', 1);
  await addProducer(page, 'transfers', {
    'Records per second': '5',
    'Transactional id': 'bank',
    'Aborted transactions': '50',
  });
  await chooseInAdd(page, 'Processor');
  await dialog(page).getByLabel('Read from').selectOption('orders');
  await dialog(page).getByLabel('Write to').selectOption('transfers');
  await fill(page, {}, 'Add');
  await waitForDialogClose(page);
  await batches(page, 'transfers-0')
    .and(page.getByRole('button', { name: /, aborted$/ }))
    .first()
    .waitFor();
  const views = [
    () => showTopic(page, 'orders'),
    () => showGroup(page, 'billing'),
    () => page.getByRole('button', { name: 'Transactional id bank' }).click(),
    () => showPartition(page, 'transfers', 0),
    () => rows(page).first().click(),
    () => showTab(page, 'Requests'),
    () => rows(page).filter({ hasText: 'Produce' }).first().click(),
    () => showTab(page, 'Events'),
    () => showTab(page, 'Metrics'),
    () => page.getByRole('button', { name: 'Help' }).click(),
    () => page.keyboard.press('Escape'),
    () => chooseInAdd(page, 'Topic'),
    async () => {
      await page.keyboard.press('Escape');
      await page.goto('#/topics');
    },
    async () => {
      await page.goto('#/topics/transfers');
      await page
        .getByRole('cell', { name: /^aborted/ })
        .first()
        .waitFor();
    },
    async () => {
      await page.getByRole('row').filter({ hasText: 'customer-' }).first().getByRole('button').click();
      await page.getByRole('heading', { name: 'Value' }).waitFor();
    },
  ];
  for (const view of views) {
    await view();
    await assertAccessible(page, `${view}`);
  }
});

test('important events are announced to screen readers', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.evaluate(recordTexts, '[role=log][aria-label=Announcements]');
  const waitForAnnouncement = (text) => until(async () => (await recordedTexts(page)).some((it) => text.test(it)));
  await addConsumer(page, { Group: 'billing' });
  await waitForAnnouncement(/^billing has rebalanced\. 3 members share the partitions/);
  await page.getByRole('button', { name: 'Kill broker 2' }).click();
  await waitForAnnouncement(/^Broker \d now leads orders-\d/);
  const announced = await recordedTexts(page);
  const repetitions = announced.filter((text) => text.includes('was killed')).slice(1);
  assert.deepEqual(repetitions, [], 'the countdown is not announced');
});

test('nothing moves for visitors who prefer reduced motion', { tag: '@long' }, async ({ page }) => {
  await page.emulateMedia({ reducedMotion: 'reduce' });
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  for (let sample = 0; sample < 20; sample += 1) {
    const motion = await page.evaluate(() => {
      const canvas = document.querySelector('canvas.motion');
      const pixels =
        canvas.width && canvas.height
          ? canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height).data
          : [];
      return { animations: document.getAnimations().length, drawn: pixels.some((value) => value > 0) };
    });
    assert.deepEqual(motion, { animations: 0, drawn: false });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(resolve)));
  }
});
