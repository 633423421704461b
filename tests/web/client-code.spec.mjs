// Simulated clients as programs: below the stage of a lesson, in the dialog of a card, and in the recap.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { pane, press, waitForOutput } from './editor.mjs';
import { takePicture, test } from './fixtures.mjs';
import { dialog, lesson, panel, sharedRoute, until, untilEqual, waitForProject } from './page.mjs';

const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 844 };

const code = (page) => page.getByRole('region', { name: 'Client code' });
const button = (within, name) => within.getByRole('button', { name, exact: true });
const markedLine = (within, text) => within.locator('.marked').filter({ hasText: text });

async function showAsCode(page, client) {
  // The centre of a card can have a button of its own.
  await page.getByRole('button', { name: new RegExp(`^(Producer|Consumer) ${client}$`) }).press('Enter');
  await button(panel(page), 'Show as code').click();
}

test('a lesson shows its consumer as code, and follows what the learner changes', async ({ page }) => {
  await page.setViewportSize(LAPTOP);
  await page.goto('#/learn/at-least-once');
  await markedLine(code(page), 'consumer.store_offsets(msg)').waitFor();
  await code(page).getByText('pip install confluent-kafka').waitFor();
  await takePicture(page, 'code-lesson');
  await button(code(page), 'Python (kafka-python)').click();
  await code(page).getByText('auto_commit_interval_ms=10000').waitFor();
  await button(lesson(page), 'Show me').click();
  await button(lesson(page), 'Next').click();

  await code(page).getByText('Opens after your prediction').waitFor();
  assert.equal(await code(page).getByRole('listitem').count(), 0);
  await lesson(page).getByRole('radio').first().check();
  await button(lesson(page), 'Show me').click();
  await markedLine(code(page), /consumer\.commit\(\).*The commit comes after the work/).waitFor();

  await button(lesson(page), 'Next').click();
  const advice = lesson(page).locator('.production > header + p');
  await advice.getByText('kafka-python:').waitFor();
  await lesson(page).getByLabel('Client library').selectOption('confluent-kafka');
  await advice.getByText('enable.auto.offset.store').waitFor();
  await markedLine(code(page), 'consumer.commit(msg, asynchronous=False)').waitFor();
  await takePicture(page, 'code-ending');
});

test('"Run here" replaces the client of a lesson', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize(LAPTOP);
  await page.goto('#/learn/at-least-once');
  await button(code(page), 'Java').click();
  await code(page).getByText('public class ConsumerApp').waitFor();
  assert.equal(await button(code(page), 'Run here').count(), 0);
  await assertAccessible(page, 'the code of a lesson');
  await button(code(page), 'JavaScript (kafkajs)').click();
  assert.ok(await button(code(page), 'Run here after the tasks').isDisabled());
  await button(lesson(page), 'Show me').click();
  await button(lesson(page), 'Next').click();
  await lesson(page).getByRole('radio').first().check();
  await button(lesson(page), 'Show me').click();
  await button(lesson(page), 'Next').click();
  await button(code(page), 'Run here').click();
  await page.getByText('The program replaces billing-2.').first().waitFor();
  await waitForOutput(page, /^Handled \w+ at offset/);
  await takePicture(page, 'code-run-here');
  await button(page, 'Code').click();
  await button(page, 'Code').waitFor();
});

const CLIENTS = {
  shop: ['add-producer name=shop topic=orders rate=2 acks=1', /^Sent event-1/],
  bank: ['add-producer name=bank topic=orders rate=5 transactional-id=bank transaction-records=2', /^Sent event-3/],
  billing: ['add-consumer name=billing group=b topics=orders commit=after', /^Handled/],
  audit: ['add-consumer name=audit group=a topics=orders commit-every=1s commit-on-revoke=true', /^Handled/],
  copy: ['add-processor name=copy group=c from=orders to=copies transaction-records=2', /^Processed offset/],
};
for (const library of ['JavaScript (kafkajs)', 'Python (confluent-kafka)', 'Python (kafka-python)']) {
  for (const [name, [action, output]] of Object.entries(CLIENTS)) {
    test(`the card of ${name} has a program that runs here: ${library}`, { tag: '@long' }, async ({ page }) => {
      const topics = ['create-topic name=orders partitions=1', 'create-topic name=copies partitions=1'];
      await page.goto(sharedRoute(1, [...topics, 'add-producer name=web topic=orders rate=2', action]));
      await showAsCode(page, name);
      await button(dialog(page), library).click();
      await takePicture(page, 'code-dialog');
      await button(dialog(page), 'Run here').click();
      await waitForOutput(page, output);
    });
  }
}

test('"Run here" for a second client keeps the program of the first running', { tag: '@long' }, async ({ page }) => {
  await page.goto(sharedRoute(1, ['create-topic name=orders partitions=1', CLIENTS.billing[0], CLIENTS.audit[0]]));
  for (const name of ['billing', 'audit']) {
    await showAsCode(page, name);
    await button(dialog(page), 'JavaScript (kafkajs)').click();
    await button(dialog(page), 'Run here').click();
    await waitForOutput(page, `The program replaces ${name}.`);
  }
  await untilEqual(
    () =>
      page
        .getByRole('group', { name: 'Programs' })
        .getByTitle(/^Running/)
        .count(),
    2,
  );
});

test('a program has the login of its client, but not the password', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/authentication');
  await showAsCode(page, 'shop');
  await markedLine(dialog(page), '"sasl.username": "shop"').waitFor();
  const text = await dialog(page).innerText();
  assert.match(text, /"security.protocol": "SASL_SSL"/);
  assert.doesNotMatch(text, /tea-time|Run here/);
  await assertAccessible(page, 'the dialog');
});

test('a challenge shows its clients as code, but does not replace them', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/book-every-payment');
  await showAsCode(page, 'shop');
  await dialog(page).getByText('"acks": "1"').waitFor();
  assert.equal(await button(dialog(page), 'Run here').count(), 0);
});

test('on a phone, the code of a lesson opens as a sheet', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize(PHONE);
  await page.goto('#/learn/at-most-once');
  await button(lesson(page), 'Show the cluster').click();
  await takePicture(page, 'code-phone-folded');
  await button(code(page), 'The consumer email-1 in code').click();
  await dialog(page).getByLabel('Client library').selectOption('franz-go');
  await dialog(page)
    .getByText(/^Line \d+: The commit comes before the work/)
    .waitFor();
  await takePicture(page, 'code-phone');
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
});

test('the recap has a checklist, and programs to download and to run', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize(LAPTOP);
  await page.goto('#/learn');
  await page.getByRole('link', { name: /^Recap/ }).click();
  await page.getByRole('checkbox', { name: /^Commit after the work/ }).check();
  await takePicture(page, 'recap');
  await page.getByLabel('Client library').selectOption('kafkajs');
  await page.reload();
  await page.getByRole('checkbox', { name: /^Commit after the work/, checked: true }).waitFor();
  await assertAccessible(page, 'the recap');

  const downloads = [];
  page.on('download', (file) => downloads.push(file));
  await button(page, 'Download both files').click();
  await until(() => downloads.length === 2);
  const files = new Map(downloads.map((file) => [file.suggestedFilename(), file]));
  assert.match(readFileSync(await files.get('producer.js').path(), 'utf8'), /idempotent: true/);
  assert.match(readFileSync(await files.get('consumer.js').path(), 'utf8'), /autoCommit: false/);

  await button(page, 'Open in the sandbox').click();
  await waitForProject(page, 'A safe producer and consumer');
  for (const [file, output] of [
    ['producer.js', /^Sent event-0/],
    ['consumer.js', /^Handled event-0/],
  ]) {
    await pane(page).getByRole('button', { name: file }).click();
    await press(page, 'Run');
    await waitForOutput(page, output);
  }
});

test('for a library that cannot run here, the recap opens simulated clients', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize(PHONE);
  await page.goto('#/recap');
  await page.getByLabel('Client library').selectOption('spring');
  await takePicture(page, 'recap-phone', { fullPage: true });
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await button(page, 'Open in the sandbox').click();
  await page.getByText('3 of 3 brokers up').waitFor();
  await button(page, 'Flow').click();
  await page.getByText(/^1 consumer, lag/).waitFor();
});
