// End-to-end tests of broker features: configs, groups, compaction and transactions.
import assert from 'node:assert/strict';
import { takePicture, test } from './fixtures.mjs';
import {
  addConsumer,
  addProducer,
  addTopic,
  assigned,
  batches,
  chooseInAdd,
  clock,
  dialog,
  fact,
  fill,
  group,
  highWatermarks,
  panel,
  partitions,
  pause,
  removeClient,
  resume,
  SANDBOX,
  setSpeed,
  sharedRoute,
  showGroup,
  showPartition,
  showTopic,
  topic,
  unfoldPanels,
  unfold,
  until,
  waitForDialogClose,
  waitForDialogError,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

/** The transaction states in the labels of batches. */
const TRANSACTION_STATES = ['in an open transaction', 'aborted', 'committed', 'commit marker', 'abort marker'];

test.beforeEach(({ page }) => unfoldPanels(page));

test('topics can be created, configured, extended and truncated', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);

  // A dialog shows the broker's error and keeps what was filled in.
  await chooseInAdd(page, 'Topic');
  await dialog(page).getByRole('button', { name: 'Add a config' }).click();
  await dialog(page).getByLabel('Config', { exact: true }).selectOption('retention.ms');
  assert.equal(
    await dialog(page).getByLabel('retention.ms', { exact: true }).inputValue(),
    '604800000',
    'Kafka\u2019s default',
  );
  await fill(page, { Name: 'my topic' }, 'Create');
  await waitForDialogError(page, /INVALID_TOPIC_EXCEPTION.*ASCII alphanumerics/);
  await dialog(page).locator('.failing').getByText('A name has up to 249 ASCII letters').waitFor();
  await fill(page, { Name: '..', Partitions: '2', 'retention.ms': 'soon' }, 'Create');
  await waitForDialogError(page, /INVALID_TOPIC_EXCEPTION(?!.*my topic)/);
  await fill(page, { Name: 'payments' }, 'Create');
  await waitForDialogError(
    page,
    'INVALID_CONFIG: Invalid value soon for configuration retention.ms: Not a number of type LONG',
  );
  assert.equal(await dialog(page).getByLabel('Partitions').inputValue(), '2');
  await fill(page, { 'retention.ms': '60000' }, 'Create');
  await waitForDialogClose(page);
  await partitions(page, 'payments').nth(1).waitFor();

  // Configs can be changed and reset to their defaults later.
  await showTopic(page, 'payments');
  await fact(page, 'retention.ms').getByText('60000').waitFor();
  await panel(page).getByRole('button', { name: 'Edit configs' }).click();
  await dialog(page).getByRole('button', { name: 'Remove retention.ms' }).click();
  await dialog(page).getByRole('button', { name: 'Add a config' }).click();
  await dialog(page).getByLabel('Config', { exact: true }).selectOption('cleanup.policy');
  await fill(page, { 'cleanup.policy': 'keep' }, 'Change');
  await waitForDialogError(page, /INVALID_CONFIG: .* String must be one of: compact, delete/);
  await fill(page, { 'cleanup.policy': 'compact' }, 'Change');
  await waitForDialogClose(page);
  await fact(page, 'cleanup.policy').getByText('compact').waitFor();
  await fact(page, 'retention.ms').waitFor({ state: 'detached' });
  await topic(page, 'payments').getByText('compact', { exact: true }).waitFor();

  await panel(page).getByRole('button', { name: 'Add partitions' }).click();
  await fill(page, { 'Total partitions': '1' }, 'Add');
  await waitForDialogError(page, /INVALID_PARTITIONS/);
  await fill(page, { 'Total partitions': '4' }, 'Add');
  await waitForDialogClose(page);
  await partitions(page, 'payments').nth(3).waitFor();

  // Records can be deleted up to an offset, from the panel of a partition or of a batch.
  await until(async () => (await highWatermarks(page))[1] > 3);
  await showPartition(page, 'orders', 1);
  await panel(page).getByRole('button', { name: 'Delete records' }).click();
  await fill(page, { 'Delete before offset': '999999' }, 'Delete');
  await waitForDialogError(page, 'OFFSET_OUT_OF_RANGE');
  await dialog(page).getByRole('spinbutton').fill('-1');
  await dialog(page).locator('input[name=offset]:invalid').waitFor();
  await dialog(page).getByRole('spinbutton').fill('2');
  await dialog(page).getByRole('button', { name: 'Delete', exact: true }).click();
  await waitForDialogClose(page);
  await fact(page, 'Log start offset').getByText('2', { exact: true }).waitFor();
  await panel(page).getByText('Deleted offsets 0 to 1').waitFor();
  // A batch leaves this narrow tape within two seconds, which a busy machine can need for a click.
  await pause(page);
  await batches(page, 'orders-1').last().click();
  const offset = (await page.getByRole('heading', { name: /^Batch at offset/ }).innerText()).replace(
    'Batch at offset ',
    '',
  );
  await resume(page);
  await panel(page).getByRole('button', { name: 'Delete all records before it' }).click();
  await dialog(page).getByRole('button', { name: 'Delete', exact: true }).click();
  await waitForDialogClose(page);
  await showPartition(page, 'orders', 1);
  await fact(page, 'Log start offset').getByText(offset, { exact: true }).waitFor();

  await showTopic(page, 'payments');
  await panel(page).getByRole('button', { name: 'Delete topic' }).click();
  await fill(page, {}, 'Delete');
  await topic(page, 'payments').waitFor({ state: 'detached' });
});

test('the panel of a group shows each step of a rebalance', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  await showGroup(page, 'billing');
  await panel(page)
    .getByRole('img', { name: 'State Stable, last change from CompletingRebalance to Stable' })
    .waitFor();
  const generation = Number(await fact(page, 'Generation').innerText());

  await addConsumer(page, { Group: 'billing', 'Instance id': 'desk-3' });
  for (const step of [
    'Stable \u2192 PreparingRebalance',
    'PreparingRebalance \u2192 CompletingRebalance',
    'CompletingRebalance \u2192 Stable',
  ]) {
    await panel(page).getByText(step, { exact: true }).first().waitFor();
  }
  await panel(page)
    .getByText(/billing-3 joined.*desk-3/)
    .waitFor();
  await panel(page)
    .getByText(new RegExp(`Generation ${generation + 1}.*3 members`))
    .waitFor();
  await panel(page)
    .getByRole('row', { name: /billing-3.*static: desk-3.*orders-\d/ })
    .waitFor();

  // A dynamic member leaves the group at once when it is removed.
  await page.getByRole('button', { name: 'Consumer billing-2' }).click();
  await panel(page).getByRole('button', { name: 'Remove' }).click();
  await showGroup(page, 'billing');
  await panel(page)
    .getByText(new RegExp(`Generation ${generation + 2}.*2 members`))
    .waitFor();
  await panel(page)
    .getByText(/billing-2.* left/)
    .waitFor();
  await panel(page)
    .getByRole('img', { name: /^State Stable/ })
    .waitFor();
  await page.getByRole('tab', { name: 'Events' }).click();
  await page.getByRole('tabpanel').getByRole('button', { name: 'billing', exact: true }).first().waitFor();
});

test('a cooperative rebalance can be compared with an eager one', { tag: '@long' }, async ({ page }) => {
  const eagerMember = 'add-consumer group=billing topics=orders assignors=range';
  const cooperativeMember = 'add-consumer group=audit topics=orders assignors=cooperative-sticky';
  const script = [
    'create-topic name=orders partitions=3',
    'add-producer topic=orders rate=2',
    ...[eagerMember, eagerMember, cooperativeMember, cooperativeMember],
    // Both rebalances wait for a late JoinGroup at the pause, the cooperative one in its second round.
    '@8s delay-request delay=10s api=JoinGroup client=billing-2 times=1',
    'delay-request delay=10s api=JoinGroup client=audit-3 skip=2 times=1',
    ...[eagerMember, cooperativeMember],
    '@16s pause',
  ];
  await page.goto(sharedRoute(3, script));
  const revoked = (name) => group(page, name).locator('.revoked');

  // Eager: all members revoke their partitions.
  await showGroup(page, 'billing');
  await panel(page).getByRole('heading', { name: 'Rebalance in progress' }).waitFor();
  await group(page, 'billing')
    .getByRole('figure', { name: /^Eager rebalance of billing: 3 of 3/ })
    .waitFor();
  assert.equal(await revoked('billing').count(), 3);
  await takePicture(page, 'rebalance-eager');

  // Cooperative: only the partition that moves stops.
  await showGroup(page, 'audit');
  await panel(page).getByRole('heading', { name: 'For comparison: billing' }).waitFor();
  assert.equal(await revoked('audit').count(), 1);
  assert.equal(await group(page, 'audit').locator('.total-lag').count(), 2, 'the others are still read');
  await takePicture(page, 'rebalance-cooperative');

  await resume(page);
  await panel(page).getByRole('heading', { name: 'Last rebalance' }).waitFor();
  const eager = panel(page).getByRole('figure', { name: /^Eager rebalance of billing: 3 of 3 partitions stopped/ });
  const last = panel(page).getByRole('figure', {
    name: /^Cooperative rebalance of audit: 1 of 3 partitions stopped/,
  });
  await last.waitFor();
  assert.equal(await last.locator('.lane:has(.gap)').count(), 1);
  await last.getByText('2 generations').waitFor();
  await eager.waitFor();
  assert.equal(await eager.locator('.lane:has(.gap)').count(), 3);
  await takePicture(page, 'rebalances');
});

test('clients restart with new settings', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const settings = async (card) => {
    await page.getByRole('button', { name: card }).click();
    await panel(page).getByRole('button', { name: 'Settings' }).click();
  };
  await settings('Producer shop');
  await fill(page, { 'Requests in flight': '6' }, 'Restart');
  await waitForDialogError(page, 'idempotence allows at most 5 requests in flight');
  await dialog(page).getByLabel('Acknowledged by').selectOption('1');
  const delivery = { 'Request timeout': '2000', 'Delivery timeout': '9000', Retries: '3' };
  await fill(page, { 'Different keys': '1', ...delivery }, 'Restart');
  await waitForDialogClose(page);
  const shown = { 'Request timeout': '2.0', 'Delivery timeout': '9.0', Retries: '3', 'Requests in flight': '6' };
  for (const [name, value] of Object.entries(shown)) await fact(page, name).getByText(value).waitFor();
  await fact(page, 'Different keys').getByText('1', { exact: true }).waitFor();
  await fact(page, 'Idempotence').getByText('off').waitFor();
  // All new records have the same key, so only one partition grows.
  const before = await highWatermarks(page);
  await until(async () => (await highWatermarks(page)).some((offset, index) => offset > before[index] + 5));
  const grown = (await highWatermarks(page)).filter((offset, index) => offset > before[index] + 2);
  assert.equal(grown.length, 1);

  await settings('Consumer billing-1');
  await dialog(page).getByLabel('Commits offsets').selectOption('after');
  await unfold(page);
  await dialog(page).getByLabel('After an error').selectOption('skip the record');
  await fill(page, { 'Fails on records with': 'broken' }, 'Restart');
  await waitForDialogClose(page);
  await fact(page, 'Commits').getByText('after the work').waitFor();
  await fact(page, 'After an error').getByText('skip the record').waitFor();
});

test('the offsets of a group can be reset while it has no members', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitUntilCaughtUp(page);
  const resetOffsets = async () => {
    await showGroup(page, 'billing');
    await panel(page).getByRole('button', { name: 'Reset offsets' }).click();
    await fill(page, {}, 'Reset');
  };
  await resetOffsets();
  await waitForDialogError(page, 'the group has members; remove them first');
  await page.keyboard.press('Escape');
  await waitForDialogClose(page);
  for (const member of ['Consumer billing-1', 'Consumer billing-2']) await removeClient(page, member);
  await group(page, 'billing').getByText('No consumers').waitFor();
  await resetOffsets();
  await waitForDialogClose(page);
  const committed = panel(page).getByRole('row', { name: /^orders-\d 0 / });
  await committed.nth(2).waitFor();
});

test('compaction and retention can be watched at high speed', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  for (const [name, preset] of [
    ['latest', 'Fast compaction'],
    ['recent', 'Short retention'],
  ]) {
    await chooseInAdd(page, 'Topic');
    await dialog(page).getByLabel('Preset').selectOption(preset);
    await fill(page, { Name: name, Partitions: '1' }, 'Create');
    await waitForDialogClose(page);
    await addProducer(page, name);
  }
  const before = await clock(page);
  await setSpeed(page, 1000);

  await showPartition(page, 'latest', 0);
  const segments = (state) =>
    panel(page)
      .getByRole('img', { name: /^Log of/ })
      .locator(`.segment-${state}`);
  await segments('dirty').first().waitFor();
  await panel(page)
    .getByText(/^Cleaner .*dirty/)
    .first()
    .waitFor();
  await panel(page)
    .getByText(/^Cleaned .*12 of [\d,]+ records/)
    .first()
    .waitFor();
  await segments('clean').first().waitFor();

  await showPartition(page, 'recent', 0);
  await panel(page)
    .getByText(/^Deleted offsets/)
    .first()
    .waitFor();
  await until(async () => Number((await fact(page, 'Log start offset').innerText()).replaceAll(',', '')) > 0);
  await page.getByRole('tab', { name: 'Events' }).click();
  await page.getByRole('tabpanel').getByRole('button', { name: 'latest-0' }).first().waitFor();
  await setSpeed(page, 1);
  assert.ok((await clock(page)) > before);

  // The clock waited for the storage: no member missed its heartbeats.
  await showGroup(page, 'billing');
  await panel(page)
    .getByRole('img', { name: /^State Stable/ })
    .waitFor();
  assert.equal(
    await panel(page)
      .getByText(/no heartbeat/)
      .count(),
    0,
  );
  await waitUntilCaughtUp(page);
});

test('a partition shows the transactions in it', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'transfers', 1);
  await addProducer(page, 'transfers', {
    'Records per second': '5',
    'Transactional id': 'bank',
    'Records per transaction': '4',
    'Aborted transactions': '50',
  });
  await waitForAllTransactionStates(page, 'transfers-0');
  await page
    .getByRole('toolbar', { name: 'Batches of transfers-0' })
    .getByTitle(/^Last stable offset/)
    .waitFor();

  await page.getByRole('button', { name: 'Transactional id bank' }).click();
  await panel(page)
    .getByRole('img', { name: /^State Ongoing/ })
    .waitFor();
  for (const step of [
    'Ongoing \u2192 PrepareCommit',
    'PrepareCommit \u2192 CompleteCommit',
    'Ongoing \u2192 PrepareAbort',
    'PrepareAbort \u2192 CompleteAbort',
  ]) {
    await panel(page).getByText(step, { exact: true }).first().waitFor();
  }
  await panel(page).getByRole('listitem').getByText('transfers-0').waitFor();
  const producer = await fact(page, 'Producer id').innerText();
  await page.getByRole('button', { name: 'Producer transfers-producer-1' }).click();
  await until(async () => Number(await fact(page, 'Transactions aborted').innerText()) > 0);

  // A read_committed consumer stops before the open transaction.
  await addConsumer(page, { Group: 'ledger' }, { Topic: 'transfers', 'Isolation level': 'read_committed' });
  await assigned(page, 'ledger').filter({ hasText: 'transfers-0' }).waitFor();
  await page.waitForFunction(() => {
    const offset = (mark) =>
      document.querySelector(`[aria-label="Batches of transfers-0"] ${mark}`)?.title.match(/offset (\d+)/)[1];
    return offset('.position') !== undefined && offset('.position') === offset('.stable');
  });

  // The partition knows the producer and the start of its open transaction.
  await showPartition(page, 'transfers', 0);
  await panel(page)
    .getByRole('row', { name: new RegExp(`^${producer} .* \\d+$`) })
    .first()
    .waitFor();
});

test('a processor reads and writes in one transaction', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'invoices', 1);
  await chooseInAdd(page, 'Processor');
  await dialog(page).getByLabel('Read from').selectOption('orders');
  await dialog(page).getByLabel('Write to').selectOption('orders');
  await fill(page, {}, 'Add');
  await waitForDialogError(page, /orders/);
  await dialog(page).getByLabel('Write to').selectOption('invoices');
  await fill(
    page,
    {
      Group: 'invoicing',
      'Transactional id': 'scribe',
      'Records per transaction': '4',
      'Aborted transactions': '40',
    },
    'Add',
  );
  await waitForDialogClose(page);

  // It is a group member and a transactional producer.
  await assigned(page, 'invoicing').nth(2).waitFor();
  await group(page, 'invoicing').getByText('invoices').waitFor();
  await group(page, 'invoicing')
    .getByText(/in an open one/)
    .waitFor();
  await waitForAllTransactionStates(page, 'invoices-0');
  const member = group(page, 'invoicing').getByRole('button', { name: /^Consumer / });
  await member.click();
  await fact(page, 'Reads from').getByText('orders').waitFor();
  await fact(page, 'Writes to').getByText('invoices').waitFor();
  await fact(page, 'Transactional id').getByText('scribe').waitFor();
  for (const name of ['Records processed', 'Transactions committed', 'Transactions aborted']) {
    await until(async () => Number(await fact(page, name).innerText()) > 0);
  }
  await takePicture(page, 'processor');
  // Its transactions contain its offsets.
  await showGroup(page, 'invoicing');
  await panel(page)
    .getByRole('row', { name: /^orders-\d [1-9]/ })
    .first()
    .waitFor();
  await panel(page)
    .getByText(/transaction of producer/)
    .first()
    .waitFor();
  await page.getByRole('button', { name: 'Transactional id scribe' }).click();
  await panel(page).getByText('PrepareCommit \u2192 CompleteCommit', { exact: true }).first().waitFor();

  // It continues after a reload, and can be removed.
  await page.reload();
  await waitForNewRecords(page);
  await until(
    async () =>
      (await member.count()) === 1 &&
      (await assigned(page, 'invoicing')
        .filter({ hasText: /lag \d/ })
        .count()) === 3,
  );
  await member.click();
  await panel(page).getByRole('button', { name: 'Remove' }).click();
  await group(page, 'invoicing').getByText('No consumers').waitFor();
});

/** Waits until a partition has shown batches of open, aborted and committed transactions, and both markers. */
async function waitForAllTransactionStates(page, partition) {
  for (const state of TRANSACTION_STATES) {
    const batch = page
      .getByRole('toolbar', { name: `Batches of ${partition}` })
      .getByRole('button', { name: new RegExp(`, ${state}$`) });
    await batch.first().waitFor();
  }
}
