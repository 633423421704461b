// End-to-end tests of the Topics page: the list, and the records of a topic.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { test } from './fixtures.mjs';
import {
  addTopic,
  broker,
  clock,
  dialog,
  fill,
  highWatermarks,
  panel,
  pause,
  SANDBOX,
  setSpeed,
  sharedRoute,
  tabTo,
  until,
  waitForDialogClose,
  waitForDialogError,
  waitForFocus,
  waitForFrames,
  waitForNewRecords,
} from './page.mjs';

const navLink = (page, name) => page.locator('.site-nav, .view-switch').getByRole('link', { name, exact: true });
const records = (page) => page.getByRole('region', { name: 'Records', exact: true });
const record = (page, offset) => records(page).getByRole('button', { name: new RegExp(`^Record ${offset} of`) });
const row = (page, text) => records(page).getByRole('row').filter({ hasText: text });
const goTo = async (page, target) => {
  await page.getByLabel('Go to offset or time').fill(target);
  await page.keyboard.press('Enter');
};

async function openTopic(page, name) {
  await navLink(page, 'Topics').click();
  await page.getByRole('link', { name, exact: true }).click();
  await records(page).waitFor();
}

async function send(page, fields, isTombstone = false) {
  await page.getByRole('button', { name: 'Send a record' }).click();
  if ('Header 1: name' in fields) await dialog(page).getByRole('button', { name: 'Add a header' }).click();
  if (isTombstone) await dialog(page).getByLabel('No value (tombstone)').check();
  await fill(page, fields, 'Send');
  await waitForDialogClose(page);
}

test('the Schemas screen shows the bytes of a record, and a rejected change', async ({ page }) => {
  const route = sharedRoute(1, ['add-producer name=shop topic=orders generator=numbered limit=1 format=avro']);
  await page.goto(`${route}/schemas`);
  await page.getByText('length 6, then shop-0').waitFor();
  await page.getByRole('button', { name: 'New version' }).click();
  await dialog(page).getByRole('textbox', { name: 'Schema' }).fill('"int"');
  await fill(page, {}, 'Register');
  await waitForDialogError(page, 'TYPE_MISMATCH');
  await page.keyboard.press('Escape');
  await page.getByRole('region', { name: 'Rejected change' }).getByText('"int"').waitFor();
  await assertAccessible(page, 'the Schemas screen');
  await page.getByLabel('Compatibility').selectOption('NONE');
  await page.getByText('The registry accepts any change').waitFor();
  assert.equal(await page.getByLabel('Compatibility').inputValue(), 'NONE');
  await page.getByRole('button', { name: 'Edit and try again' }).click();
  await fill(page, {}, 'Register');
  await page.getByText('not backward compatible').waitFor();
  await openTopic(page, 'orders');
  await row(page, '{"id":"shop-0"}').waitFor();
});

test('topics have URLs, and the cluster continues to run', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const before = await clock(page);
  await navLink(page, 'Topics').click();
  await page.getByRole('row', { name: /^orders 3 \d+ .* 7 days or 4\.2 MB billing$/ }).waitFor();
  assert.equal(await page.getByRole('link', { name: '__consumer_offsets' }).count(), 0);
  await page.getByLabel('Internal topics').check();
  await page.getByRole('link', { name: '__consumer_offsets' }).click();
  await row(page, 'billing').first().waitFor();
  await page.goBack();
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await record(page, 0).first().waitFor();
  assert.ok((await clock(page)) > before, 'the cluster was not restarted');
  await page.reload();
  await record(page, 0).first().waitFor();
  assert.match(page.url(), /#\/topics\/orders$/);

  // The URL also contains the selection and the shown partition.
  await page.getByLabel('Partition', { exact: true }).selectOption('1');
  // The rows of the other partitions stay until the worker has responded.
  const selected = records(page).getByRole('button', { name: 'Record 1 of partition 1' });
  await selected.click();
  await panel(page).getByRole('heading', { name: 'Value' }).waitFor();
  await page.reload();
  await panel(page).getByRole('heading', { name: 'Value' }).waitFor();
  assert.equal(await page.getByLabel('Partition', { exact: true }).inputValue(), '1');
  await page.goBack();
  await panel(page).getByRole('heading', { name: 'Value' }).waitFor({ state: 'detached' });
  await selected.waitFor();
  await navLink(page, 'Sandbox').click();
  await waitForNewRecords(page);
  await page.goto('#/topics/nothing');
  await page.getByText('This topic does not exist').waitFor();
});

test('records can be found, opened and followed', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'letters', 1);
  await openTopic(page, 'letters');
  await records(page).getByText('No records').waitFor();
  const header = { 'Header 1: name': 'trace-id', 'Header 1: value': '42' };
  await send(page, { Key: 'anna', Value: '{"to": "reader", "pages": [1, 2]}', ...header });
  await row(page, '{"to":"reader","pages":[1,2]}').waitFor();
  await send(page, { Key: 'anna' }, true);
  await row(page, 'null (tombstone)').waitFor();
  await send(page, { Value: 'two\nlines\u202e' });
  await row(page, 'two\\nlines\\u{202e}').waitFor();
  await send(page, { Value: 'x'.repeat(300_000) });

  await record(page, 0).click();
  assert.match(await panel(page).locator('pre').nth(1).innerText(), /^\{\n {2}"to": "reader",\n/);
  await panel(page).getByLabel('Read values as').selectOption('Hex');
  await panel(page).getByText('7b 22 74 6f').waitFor();
  await panel(page).getByLabel('Read values as').selectOption('Text');
  await record(page, 3).click();
  await panel(page).getByText('The first 200 kB of 300 kB').waitFor();
  await page.keyboard.press('Escape');

  await page.getByLabel('Search in').selectOption('Header');
  await page.getByLabel('Filter records').fill('TRACE');
  await until(
    async () =>
      (await records(page)
        .getByRole('button', { name: /^Record/ })
        .count()) === 1,
  );
  await page.getByLabel('Search in').selectOption('Key');
  await records(page).getByText('No record matches the filter').waitFor();
  await page.getByLabel('Filter records').fill('');

  await goTo(page, '9');
  await records(page).getByRole('alert').getByText('There is no offset 9: the partitions have 0 to 3').waitFor();
  await goTo(page, 'soon');
  await records(page).getByRole('alert').getByText('`soon` is neither an offset nor a time').waitFor();
  await goTo(page, '2');
  await records(page).getByRole('alert').waitFor({ state: 'detached' });

  await page.getByRole('button', { name: 'Edit configs' }).click();
  await dialog(page).waitFor();
  await page.keyboard.press('Escape');
  await waitForDialogClose(page);

  await openTopic(page, 'orders');
  await page.getByRole('button', { name: 'Follow' }).click();
  const last = () => records(page).getByRole('row').last().innerText();
  const before = await last();
  await until(async () => (await last()) !== before);
});

test('a million records scroll', { tag: '@long' }, async ({ page }) => {
  const script = `shore-script 1
create-topic name=numbers partitions=1
add-producer name=counter topic=numbers rate=100000 generator=numbered limit=1000000 batch=500000
`;
  await page.goto(`#/shared/1/${Buffer.from(script).toString('base64url')}/topics/numbers`);
  const position = page.getByRole('slider', { name: 'Position in the log' });
  await position.waitFor();
  await setSpeed(page, 100);
  await until(async () => Number(await position.getAttribute('max')) > 999_900);
  await pause(page);
  await position.fill('3000');
  await record(page, '3,000').waitFor();
  assert.ok((await records(page).getByRole('row').count()) < 100, 'only the rows around the visible ones exist');
  await position.fill('999000');
  await record(page, '999,000').waitFor();
  await position.fill('500000');
  await record(page, '500,000').waitFor();
  // By wheel and by keyboard.
  await record(page, '500,000').hover();
  for (let step = 0; step < 20; step += 1) {
    await page.mouse.wheel(0, 500);
    await waitForFrames(page, 2);
  }
  await until(async () => Number(await position.inputValue()) > 500_200);
  await tabTo(page, /^Record/, records(page));
  await page.keyboard.press('Home');
  await waitForFocus(page, 'Record 0 of partition 0');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await panel(page).getByRole('heading', { name: 'Record at offset 1' }).waitFor();
  await page.keyboard.press('Escape');
  await waitForFocus(page, 'Record 1 of partition 0');
});

test('records of killed brokers and of the history can be read', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await waitForNewRecords(page, await highWatermarks(page));
  for (const id of [1, 2, 3]) await broker(page, id).getByRole('button', { name: 'Kill' }).click();
  await openTopic(page, 'orders');
  await record(page, 0).first().waitFor();
  const count = () =>
    records(page)
      .getByRole('button', { name: /^Record/ })
      .count();
  const before = await count();
  await until(async () => {
    // Goes to the previous event.
    await page.keyboard.press('[');
    return (await count()) < before;
  });
});

test('the Back button closes a dialog of the page that it leaves', { tag: '@long' }, async ({ page }) => {
  await page.goto(`${sharedRoute(1, ['create-topic name=orders partitions=1'])}/topics`);
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await page.getByRole('button', { name: 'Delete topic' }).click();
  await dialog(page).getByText('Delete topic orders?').waitFor();
  await page.goBack();
  await waitForDialogClose(page);
});
