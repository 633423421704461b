// Challenges: changing the set-up, testing it, and replaying a failed run.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { assertAccessible } from './accessibility.mjs';
import {
  clock,
  dialog,
  fill,
  open,
  panel,
  showTab,
  tabTo,
  until,
  waitForDialogClose,
  waitForDialogError,
  waitForFocus,
} from './page.mjs';

const TEST_TIMEOUT = { timeout: 180_000 };
const column = (page) => page.getByRole('region', { name: 'Challenge', exact: true });
const changes = (page) => page.getByRole('region', { name: 'Your changes' });
const replay = (page) => page.getByRole('region', { name: 'Replay' });
const button = (within, name) => within.getByRole('button', { name, exact: true });

async function openSettings(page, client) {
  await button(page, client).click();
  await button(panel(page), 'Settings').click();
}

async function assertSolved(page) {
  await button(page, 'Test my solution').click();
  await column(page).getByText('All 20 runs kept all guarantees').waitFor(TEST_TIMEOUT);
}

export const challenges = {
  'a challenge is solved with dialogs, after a failed run was replayed': async ({ browser, url, watch, shots }) => {
    const page = watch(await open(browser, `${url}#/learn`));
    await page.getByRole('link', { name: /^Challenge: Book every payment/ }).click();
    await openSettings(page, 'Producer shop');
    await fill(page, { 'Records per second': '0' }, 'Restart');
    await waitForDialogError(page, 'load is a part of the challenge');
    await dialog(page).getByLabel('Acknowledged by').selectOption('all');
    await dialog(page).getByLabel('Idempotence').selectOption('on');
    await fill(page, { 'Records per second': '5' }, 'Restart');
    await changes(page).getByText('acks from 1 to all').waitFor();

    await button(page, 'Test my solution').click();
    await column(page)
      .getByText(/^\d+ passed, [1-9]\d* failed$/)
      .waitFor(TEST_TIMEOUT);
    await column(page)
      .getByText(/ledger has not booked \d+ payment/)
      .waitFor();
    await button(page, 'Open this run').click();
    await button(page, 'Play').waitFor();
    const firstStep = column(page).getByTitle('Go to this time').first();
    const time = await firstStep.innerText();
    await firstStep.click();
    await until(async () => (await clock(page)).startsWith(time));
    await assertAccessible(page, 'a replay');
    await page.screenshot({ path: join(shots, 'challenge-replay.png') });
    await button(replay(page), 'Back to my set-up').click();
    await button(page, 'Pause').waitFor();

    await openSettings(page, 'Consumer ledger-1');
    await dialog(page).getByLabel('Commits offsets').selectOption('after');
    await fill(page, {}, 'Restart');
    await waitForDialogClose(page);
    await column(page).getByText('before your last change').waitFor();
    await page.reload();
    await button(page, 'Consumer ledger-1').click();
    await button(panel(page), 'Crash').click();
    await button(changes(page), 'Start ledger-1 again').waitFor();
    await changes(page).getByText('commit from before to after').waitFor();
    await assertSolved(page);
    await column(page)
      .getByRole('row', { name: /^Longest wait (\d+ s) \1$/ })
      .waitFor(TEST_TIMEOUT);
    await assertAccessible(page, 'a solved challenge');
    await page.screenshot({ path: join(shots, 'challenge-solved.png') });
    await page.getByRole('link', { name: 'Learn', exact: true }).click();
    await page.getByRole('link', { name: /^Challenge: Book every payment.*done$/ }).waitFor();
  },

  'a challenge is solved in the terminal, and a change can be undone': async ({ browser, url, watch }) => {
    const page = watch(await open(browser, `${url}#/learn/addresses-within-a-budget`));
    await changes(page).waitFor();
    await showTab(page, 'Terminal');
    const configs = 'cleanup.policy=compact,segment.ms=10000,min.compaction.lag.ms=900000';
    await page
      .getByRole('tabpanel')
      .getByRole('textbox')
      .fill(`kafka-configs --bootstrap-server localhost:9092 --alter --topic addresses --add-config ${configs}`);
    await page.keyboard.press('Enter');
    const undo = button(page, 'Undo: min.compaction.lag.ms of addresses');
    await undo.click();
    await undo.waitFor({ state: 'detached' });
    assert.equal(await changes(page).getByRole('listitem').count(), 2);
    await assertSolved(page);
  },

  "a teacher's challenge is tested by keyboard on a phone": async ({ browser, url, watch, shots }) => {
    const page = watch(await open(browser, `${url}#/write`));
    await page.setViewportSize({ width: 390, height: 844 });
    await button(page, 'Example challenge').click();
    const file = page.getByLabel('Lesson file');
    await until(async () => (await file.inputValue()).includes('## Guarantees'));
    const example = await file.inputValue();
    await file.fill(example.replace('idempotence=true', 'acks=1'));
    await button(page, 'Check').click();
    await page
      .getByRole('alert')
      .getByText(/the solution fails run \d+\. A retry/)
      .waitFor();
    await file.fill(example);
    await button(page, 'Check').click();
    await page.getByRole('link', { name: 'Open the lesson' }).click(TEST_TIMEOUT);

    await column(page).waitFor();
    await tabTo(page, 'Test my solution');
    await page.keyboard.press('Enter');
    await column(page)
      .getByText(/^\d+ passed, [1-9]\d* failed$/)
      .waitFor(TEST_TIMEOUT);
    await tabTo(page, /^Run \d, failed$/);
    await page.keyboard.press('ArrowDown');
    await waitForFocus(page, /^Run 1\d, /);
    await assertAccessible(page, 'the runs on a phone');
    await page.screenshot({ path: join(shots, 'challenge-phone.png') });
    await page.keyboard.press('Enter');
    await replay(page)
      .getByText(/Replay of run 1\d/)
      .waitFor();
    await page.keyboard.press('Escape');
    await changes(page).waitFor();
  },
};
