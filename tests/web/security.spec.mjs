// End-to-end tests of the Security screen.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { editor, run, waitForOutput } from './editor.mjs';
import { test } from './fixtures.mjs';
import { dialog, fill, SANDBOX, showEditor, waitForDialogClose } from './page.mjs';

test('a denied consumer gets its ACL on the Security screen', async ({ page }) => {
  const showSecurity = () => page.getByRole('link', { name: 'Security', exact: true }).click();
  const region = (name) => page.getByRole('region', { name, exact: true });
  const needed = page.getByRole('complementary', { name: 'Needed ACLs' });

  await page.goto(SANDBOX);
  await showSecurity();
  await page.getByRole('button', { name: 'Open a secured cluster' }).click();
  await needed.getByText(/^Denied \d+ times?$/).waitFor();
  await assertAccessible(page, 'the Security screen');

  await test.step('the commands add the missing ACLs, or all', async () => {
    const commands = needed.getByRole('listitem');
    assert.equal(await commands.count(), 1);
    assert.match(await commands.textContent(), /--allow-principal User:billing .*--group billing/);
    await needed.getByRole('button', { name: /^All/ }).click();
    await commands.filter({ hasText: /User:shop .*--topic orders/ }).waitFor();
  });

  for (const operation of ['Describe', 'Read']) {
    await needed.getByRole('row', { name: new RegExp(`${operation} on group billing Denied`) }).waitFor();
    await needed.getByRole('button', { name: 'Add the first missing ACL' }).click();
  }
  await needed.getByRole('row', { name: /billing Read on topic orders Allowed/ }).waitFor();
  await page.getByRole('link', { name: 'Sandbox', exact: true }).click();
  await page.getByText('as User:shop').waitFor();
  await showSecurity();

  await test.step('a new ACL starts with the narrowest choices', async () => {
    await page.getByRole('button', { name: 'Add ACL' }).click();
    const values = await dialog(page)
      .getByRole('combobox')
      .evaluateAll((selects) => selects.map(({ value }) => value));
    assert.deepEqual(values, ['allow', 'READ', 'TOPIC', 'literal']);
    await page.keyboard.press('Escape');
    await waitForDialogClose(page);
  });

  await test.step('a link warns of a password', async () => {
    await page.getByRole('button', { name: 'Add user' }).click();
    await fill(page, { Name: 'alice', Password: 'hunter2' }, 'Add');
    await waitForDialogClose(page);
    await region('Users')
      .getByRole('row', { name: /alice SCRAM/ })
      .waitFor();
    await page.getByRole('button', { name: 'Share' }).click();
    await dialog(page).getByText('This run seems to contain a password').waitFor();
    await page.keyboard.press('Escape');
    await waitForDialogClose(page);
  });

  await test.step('a program logs in', async () => {
    const program = (password) => `
      import { Kafka } from 'kafkajs';
      const sasl = { mechanism: 'scram-sha-256', username: 'alice', password: '${password}' };
      const producer = new Kafka({ brokers: [], ssl: true, sasl }).producer();
      await producer.connect();
      await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });`;
    await page.getByRole('link', { name: 'Sandbox', exact: true }).click();
    await showEditor(page);
    await editor(page).waitFor();
    await run(page, program('wrong'));
    await waitForOutput(page, 'KafkaJSSASLAuthenticationError');
    await run(page, program('hunter2'));
    await waitForOutput(page, /Topic authorization failed/);
  });
});
