// Lessons, by mouse and by keyboard.
import assert from 'node:assert/strict';
import {
  dialog, download, fill, open, panel, tabTo, tape, until, waitForDialogClose, waitForNewRecords,
} from './page.mjs';

export const lessons = {
  'a lesson leads from the index to its closing sentence': async ({ browser, url, watch }) => {
    const page = watch(await open(browser, url));
    await waitForNewRecords(page);
    await page.getByRole('link', { name: 'Learn', exact: true }).click();
    await page.getByText('0 of ').waitFor();
    await page.getByRole('link', { name: 'Start', exact: true }).click();
    const lesson = panel(page);
    await lesson.getByText('This is a topic called orders.').waitFor();
    const send = async (value = 'tea') => {
      await page.getByRole('button', { name: 'Send a record' }).click();
      await fill(page, { Value: value }, 'Send');
      await waitForDialogClose(page);
    };
    await send();
    await lesson.getByRole('radio', { name: 'two teas' }).check();
    // Reset undoes what was done in this step.
    await send('coffee');
    await tape(page, 'orders-0').getByRole('button').nth(1).waitFor();
    await lesson.getByRole('button', { name: 'Reset', exact: true }).click();
    await until(async () => (await tape(page, 'orders-0').getByRole('button').count()) === 1);
    await lesson.getByRole('button', { name: 'Show a hint' }).click();
    await lesson.getByRole('heading', { name: 'Hint 1 of 3' }).waitFor();
    await send();
    await lesson.getByText('A topic grows at its end, and a record keeps its number.').waitFor();
    await lesson.getByText('two teas, as you guessed.').waitFor();

    // The lesson can be restarted.
    await lesson.getByRole('button', { name: 'Start over' }).click();
    await lesson.getByText('Records in orders: 0, must be at least 1').waitFor();

    // The browser has saved the progress, and the sandbox is unchanged.
    await page.getByRole('link', { name: 'Learn', exact: true }).click();
    await page.getByText(/^1 of \d+ lessons done/).waitFor();
    assert.equal(await page.getByRole('link', { name: 'What becomes of a record you send? , done' }).count(), 1);
    // Progress can move to another browser.
    const file = await download(page, page.getByRole('button', { name: 'Save to a file' }));
    await page.evaluate(() => localStorage.clear());
    await page.reload();
    await page.getByText('0 of ').waitFor();
    await page.getByLabel('Load from a file').setInputFiles(file);
    await page.getByText(/^1 of \d+ lessons done/).waitFor();
    await page.goBack();
    await lesson.getByText('This is a topic called orders.').waitFor();
    await page.getByRole('link', { name: 'Sandbox' }).click();
    await waitForNewRecords(page);
  },

  'a lesson is solved in the settings of a client': async ({ browser, url, watch }) => {
    const page = watch(await browser.newPage());
    await page.goto(`${url}#/learn/half-a-transfer`);
    await panel(page).getByText('Each transfer of bank is a transaction').waitFor();
    await page.getByRole('button', { name: 'Consumer audit-1' }).click();
    await page.getByRole('button', { name: 'Settings', exact: true }).click();
    await dialog(page).getByLabel('Isolation level').selectOption('read_committed');
    await fill(page, {}, 'Restart');
    await waitForDialogClose(page);
    await page.keyboard.press('Escape');
    await panel(page).getByText('A transaction hides nothing from those who do not ask').waitFor();
  },

  'a lesson has topics of its own': async ({ browser, url, watch }) => {
    const page = watch(await browser.newPage());
    await page.goto(`${url}#/learn/reading-takes-nothing`);
    await panel(page).getByText('Five orders are waiting.').waitFor();
    await page.getByRole('link', { name: 'Topics', exact: true }).click();
    await page.getByRole('link', { name: 'orders', exact: true }).click();
    await page.getByRole('button', { name: 'Record 4 of partition 0' }).waitFor();
    assert.match(page.url(), /#\/learn\/reading-takes-nothing\/topics\/orders$/);
    await panel(page).getByText('Five orders are waiting.').waitFor();
    await page.getByRole('link', { name: 'Cluster', exact: true }).click();
    await tape(page, 'orders-0').getByRole('button').first().waitFor();
  },

  'a lesson can be done by keyboard alone': async ({ browser, url, watch }) => {
    const page = watch(await browser.newPage());
    await page.goto(`${url}#/learn/reading-takes-nothing`);
    const { keyboard } = page;
    await panel(page).getByText('Five orders are waiting.').waitFor();
    for (const group of ['billing', 'email']) {
      await tabTo(page, 'Add consumer');
      await keyboard.press('Enter');
      await tabTo(page, 'Group', dialog(page));
      await keyboard.press('Control+A');
      await keyboard.type(group);
      await tabTo(page, 'Add', dialog(page));
      await keyboard.press('Enter');
      await waitForDialogClose(page);
      await panel(page).getByText(group === 'billing' ? 'The mailer wants' : "Reading moves a group's mark").waitFor();
    }
  },
};
