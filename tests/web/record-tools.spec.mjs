// Sending records again, export and import, sending with a schema, and resetting offsets.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { test, takePicture } from './fixtures.mjs';
import {
  dialog,
  fill,
  panel,
  pause,
  sharedRoute,
  showGroup,
  untilEqual,
  waitForDialogClose,
  waitForDialogError,
} from './page.mjs';

const LONG = { tag: '@long' };
const TOPICS = ['create-topic name=orders partitions=3', 'create-topic name=orders-dlt partitions=1'];
const bytes = (...values) => ({ base64: Buffer.from(values).toString('base64') });

const OWN_HEADERS = [
  ['trace', bytes(0, 255)],
  ['trace', null],
];
const deadLetter = (key, value) => ({
  key,
  value,
  headers: [
    ...OWN_HEADERS,
    ['kafka_dlt-original-topic', 'orders'],
    ['kafka_dlt-original-partition', bytes(0, 0, 0, 2)],
    ['kafka_dlt-exception-fqcn', 'shop.Refusal'],
    ['kafka_dlt-exception-message', 'no stock'],
    ['kafka_dlt-exception-stacktrace', 'shop.Refusal: no stock\n\tat shop.Billing.bill'],
  ],
});

const button = (within, name) => within.getByRole('button', { name, exact: true });
const toast = (page, text) => page.getByText(text, { exact: true }).first().waitFor();

async function openTopic(page, name) {
  await page.getByRole('link', { name: 'Topics', exact: true }).first().click();
  await page.getByRole('link', { name, exact: true }).click();
}

/** A line is a text, or a record. */
async function chooseFile(page, lines) {
  const text = lines.map((line) => (typeof line === 'string' ? line : JSON.stringify(line))).join('\n');
  await dialog(page)
    .getByLabel('File')
    .setInputFiles({ name: 'a.jsonl', mimeType: '', buffer: Buffer.from(text) });
}

async function importLines(page, lines) {
  await button(page, 'Import').click();
  await chooseFile(page, lines);
  await button(dialog(page), /^Import \d/).click();
  await waitForDialogClose(page);
}

async function exportLines(page) {
  const [file] = await Promise.all([page.waitForEvent('download'), button(page, 'Export').click()]);
  const lines = readFileSync(await file.path(), 'utf8')
    .trimEnd()
    .split('\n');
  return lines.map((line) => JSON.parse(line)).map(({ offset, timestamp, ...rest }) => rest);
}

test('dead letters are imported, sent again, repaired and exported without a changed byte', async ({ page }) => {
  await page.goto(`${sharedRoute(1, TOPICS)}/topics/orders-dlt`);
  await importLines(page, [deadLetter('a', bytes(255, 0)), deadLetter('b', 'tae'), deadLetter(null, 'line\r\n')]);
  await page.getByRole('cell', { name: 'no stock (Refusal)' }).nth(2).waitFor();
  await page.getByLabel('Select all').check();
  await page.getByLabel('Select offset 1 of').uncheck();
  await button(page, 'Send again to orders').click();
  await button(dialog(page), 'Send again').click();
  await toast(page, 'Sent 2 records to orders');
  await untilEqual(() => page.getByText('sent again', { exact: true }).count(), 2);

  await button(page, 'Record 1 of partition 0').click();
  await button(panel(page), 'Show the stack trace').first().click();
  await dialog(page).getByText('at shop.Billing.bill').waitFor();
  await page.keyboard.press('Escape');
  await button(panel(page), 'Edit and send').click();
  await dialog(page).getByRole('textbox', { name: 'Value', exact: true }).fill('tea');
  await button(dialog(page), 'Send').click();
  await untilEqual(() => page.getByText('sent again', { exact: true }).count(), 3);

  await page.getByLabel('Select all').check();
  await button(page, 'Send again to orders').click();
  await dialog(page).getByText('Include 3 records that you have already sent again').waitFor();
  assert.ok(await button(dialog(page), 'Send again').isDisabled());
  await button(dialog(page), 'Cancel').click();

  await openTopic(page, 'orders');
  assert.deepEqual(await exportLines(page), [
    { partition: 2, key: 'a', value: bytes(255, 0), headers: OWN_HEADERS },
    { partition: 2, key: null, value: 'line\r\n', headers: OWN_HEADERS },
    { partition: 2, key: 'b', value: 'tea', headers: OWN_HEADERS },
  ]);
});

test('a large import is checked first and can be stopped, and a search is exported', LONG, async ({ page }) => {
  await page.goto(`${sharedRoute(1, TOPICS)}/topics/orders`);
  const records = Array.from({ length: 5000 }, (_, index) => ({ partition: 1, key: null, value: `order ${index}.` }));
  await button(page, 'Import').click();
  await chooseFile(page, [...records, '', '{"value":7}']);
  await waitForDialogError(page, /^Line 5002: the value must be a string.*Nothing was sent/);
  await assertAccessible(page, 'the import');
  await page.keyboard.press('Escape');
  await importLines(page, records);
  assert.deepEqual(await exportLines(page), records);
  await page.getByLabel('Filter records').fill('999.');
  assert.equal((await exportLines(page)).length, 5);

  await pause(page);
  await page.getByLabel('Filter records').fill('');
  await page.getByLabel('Select all').check();
  await assertAccessible(page, 'selected records');
  await button(page, 'Send again').click();
  await button(dialog(page), 'Send again').click();
  await dialog(page).getByText('The cluster is paused').waitFor();
  await button(dialog(page), 'Stop').click();
  await button(page, 'Play').click();
  await toast(page, 'Stopped after 1,000 of 5,000 records');
  await toast(page, '6,000 records');
});

test('a record is sent with the schema of its topic, and a format is kept', LONG, async ({ page }) => {
  const schema = { type: 'record', name: 'Order', fields: [{ name: 'quantity', type: 'int' }] };
  const register = `register-schema subject=orders-value schema=${JSON.stringify(JSON.stringify(schema))}`;
  const route = sharedRoute(1, [...TOPICS, register]);
  await page.goto(`${route}/schemas`);
  await page.getByText('quantity').first().waitFor();
  await openTopic(page, 'orders');
  await button(page, 'Send a record').click();
  const value = dialog(page).getByRole('textbox', { name: 'Value', exact: true });
  await untilEqual(() => value.inputValue(), '{\n  "quantity": 1\n}');
  await value.fill('{"quantity": "two"}');
  await waitForDialogError(page, 'Order.quantity must be an int');
  await dialog(page).getByRole('row', { name: 'quantity int' }).waitFor();
  await button(dialog(page), 'Add a header').click();
  await takePicture(page, 'send-with-schema');
  await assertAccessible(page, 'the dialog that sends a record');
  await dialog(page).getByLabel('Value as').selectOption('Text');
  await button(dialog(page), 'Send anyway').waitFor();
  await dialog(page).getByLabel('Value as').selectOption('orders-value, version 1 (Avro)');
  await dialog(page).getByLabel('Key as').selectOption('Integer, 8 bytes');
  await fill(page, { Key: '258', Value: '{"quantity": 2}' }, 'Send');
  await page.getByRole('cell', { name: '{"quantity":2}' }).click();
  await button(panel(page), 'Edit and send').click();
  await untilEqual(() => value.inputValue(), '{\n  "quantity": 2\n}');
  const key = dialog(page).getByRole('textbox', { name: 'Key', exact: true });
  for (const encoding of ['Integer, 8 bytes', 'Text', 'Integer, 4 bytes', 'Hex']) {
    await dialog(page).getByLabel('Key as').selectOption(encoding);
  }
  await untilEqual(() => key.inputValue(), '00 00 00 00 00 00 01 02');
  await page.keyboard.press('Escape');

  await panel(page).getByLabel('Read keys as').selectOption('Integer');
  await page.getByRole('cell', { name: '258', exact: true }).waitFor();
  await page.reload();
  await untilEqual(() => page.getByLabel('Read keys as').first().inputValue(), 'Integer');
});

test('offsets are reset to a time, or past one record, as the preview says', LONG, async ({ page }) => {
  await page.goto(`${sharedRoute(1, [...TOPICS, 'reset-offsets group=billing topic=orders offset=0'])}/topics/orders`);
  const hours = [1, 2, 3].map((hour) => Date.UTC(2020, 0, 1, hour));
  await button(page, 'Import').click();
  await chooseFile(
    page,
    [0, 1].flatMap((partition) => hours.map((timestamp) => ({ partition, timestamp, value: 'a' }))),
  );
  await dialog(page).getByLabel('Keep the timestamps').check();
  await button(dialog(page), 'Import 6 records').click();
  await waitForDialogClose(page);
  await button(page.getByRole('group', { name: 'View' }), 'Brokers').click();
  await showGroup(page, 'billing');
  const column = (within, index) => within.locator(`tbody td:nth-child(${index})`).allInnerTexts();
  const committed = () => column(panel(page).getByRole('table').first(), 2);

  await button(panel(page), 'Reset offsets').click();
  await dialog(page).getByLabel('Continue with').selectOption('the first record at a time');
  await dialog(page).getByLabel('Time in UTC').fill('2020-01-01 01:30');
  await untilEqual(() => column(dialog(page), 4), ['skips 1 offset', 'skips 1 offset', 'no change']);
  await takePicture(page, 'reset-offsets');
  await button(dialog(page), 'Reset').click();
  await untilEqual(committed, ['1', '1', '0']);

  await button(panel(page), 'Reset offsets').click();
  await dialog(page).getByLabel('Continue with').selectOption('the next new record');
  for (const offset of ['2', '']) await dialog(page).getByLabel('Or with offset').fill(offset);
  await untilEqual(() => column(dialog(page), 3), ['0', '0', '0']);
  assert.equal(await dialog(page).locator('[name=position] :checked').innerText(), 'the first record');
  await dialog(page).getByLabel('Partition').selectOption('1');
  await dialog(page).getByLabel('Continue with').selectOption('the second record (skip one)');
  await untilEqual(() => column(dialog(page), 3), ['2']);
  await button(dialog(page), 'Reset').click();
  await untilEqual(committed, ['1', '2', '0']);
});

test(
  'a Protobuf record has the chosen message type, and the next one starts with that type',
  LONG,
  async ({ page }) => {
    const schema = "syntax = 'proto3'; message Address { string city = 1; } message Shipment { string order_id = 1; }";
    await page.goto(
      `${sharedRoute(1, [...TOPICS, `register-schema subject=orders-value format=protobuf schema="${schema}"`])}/schemas`,
    );
    await page.getByText('order_id').first().waitFor();
    await openTopic(page, 'orders');
    const value = dialog(page).getByRole('textbox', { name: 'Value', exact: true });
    const shipment = '{\n  "order_id": "order_id"\n}';
    await button(page, 'Send a record').click();
    await untilEqual(() => value.inputValue(), '{\n  "city": "city"\n}');
    await dialog(page).getByLabel('Value as').selectOption('Shipment: orders-value, version 1');
    await untilEqual(() => value.inputValue(), shipment);
    await fill(page, { Value: '{"orderId": "a"}' }, 'Send');
    await page.getByRole('cell', { name: '{"order_id":"a"}' }).waitFor();
    await button(page, 'Send a record').click();
    await untilEqual(() => value.inputValue(), shipment);
  },
);

test('the mark "sent again" survives a look into the past', LONG, async ({ page }) => {
  const marks = () => page.getByText('sent again', { exact: true }).count();
  const time = page.getByRole('slider', { name: 'Time' });
  await page.goto(`${sharedRoute(1, TOPICS)}/topics/orders-dlt`);
  await importLines(page, [deadLetter('a', 'tea')]);
  await page.getByRole('cell', { name: 'no stock (Refusal)' }).waitFor();
  await page.getByLabel('Select all').check();
  await button(page, 'Send again to orders').click();
  await button(dialog(page), 'Send again').click();
  await untilEqual(marks, 1);
  await time.press('Home');
  await untilEqual(marks, 0);
  await time.press('End');
  await untilEqual(marks, 1);
});
