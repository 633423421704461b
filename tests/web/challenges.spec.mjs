// Challenges: changing the set-up, testing it, and replaying a failed run.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertLayoutOnLaptops } from './layout.mjs';
import {
  clock,
  dialog,
  fill,
  panel,
  practiceAfter,
  setSpeed,
  showTab,
  tabTo,
  topic,
  until,
  waitForDialogClose,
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

async function configureAddresses(page, configs) {
  await showTab(page, 'Terminal');
  const command = `kafka-configs --bootstrap-server localhost:9092 --alter --topic addresses --add-config ${configs}`;
  await page.getByRole('tabpanel').getByRole('textbox').fill(command);
  await page.keyboard.press('Enter');
}

async function assertSolved(page) {
  await button(page, 'Test my solution').click();
  await column(page).getByText('All 20 runs kept all guarantees').waitFor(TEST_TIMEOUT);
}

const editor = (page) => page.getByRole('textbox', { name: /^Code of / });

/** Replaces the first line of the program that contains `text`. */
async function replaceLine(page, text, line) {
  await editor(page).locator('.cm-line', { hasText: text }).first().click();
  await page.keyboard.press('End');
  await page.keyboard.press('Shift+Home');
  await page.keyboard.insertText(line);
}

test('a challenge in code runs its program, and finds its bug', async ({ page }) => {
  await page.goto('#/learn/charge-exactly-once');
  await topic(page, 'orders')
    .getByText(/^2 partitions/)
    .waitFor();
  await button(page, 'Test my solution').click();
  await button(page, 'Run 2, failed').waitFor(TEST_TIMEOUT);
});

test('a challenge is solved in code, after a crash was replayed', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/charge-exactly-once');
  const bank = page.getByRole('region', { name: 'Outside system' });
  await button(page, 'Run').click();
  await bank.getByText('charged 35 for order-3').waitFor(TEST_TIMEOUT);

  await button(page, 'Test my solution').click();
  await button(page, 'Run 2, failed').click(TEST_TIMEOUT);
  await button(column(page), 'Stop').click();
  await button(page, 'Open this run').click();
  await bank
    .getByText(/charged \d+ for order-\d+ again/)
    .first()
    .waitFor();
  await page.getByText('The program has crashed, and starts again').waitFor();
  await assertAccessible(page, 'the replay of a program');
  await takePicture(page, 'challenge-code');

  await replaceLine(page, 'requestId', 'requestId:');
  await replay(page).waitFor({ state: 'detached' });
  // The end of the replay must not take the focus from the editor.
  await page.keyboard.type(' ,');
  await editor(page).getByText('requestId: ,').waitFor();
  await button(page, 'Test my solution').click();
  await column(page)
    .getByText(/could not finish: in line 21, SyntaxError/)
    .waitFor(TEST_TIMEOUT);
  await replaceLine(page, 'requestId', 'requestId: order.id,');
  await page.reload();
  await editor(page).waitFor();
  await assertSolved(page);
});

test('an edit of a topology ends the replay of a run', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/count-what-is-sold');
  await editor(page).waitFor();
  await button(page, 'Test my solution').click();
  await button(page, 'Run 1, failed').click(TEST_TIMEOUT);
  await button(page, 'Open this run').click();
  await replay(page).waitFor();
  await assertLayoutOnLaptops(page, 'a replay', replay(page));
  await button(page, 'Configs').click();
  await page.getByText('This is a replay.').first().waitFor();
  await editor(page).press('Enter');
  await replay(page).waitFor({ state: 'detached' });
  await button(page, 'Apply your code first').waitFor(TEST_TIMEOUT);
});

test('the Requests tab draws a sequence diagram of any client', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/book-every-payment');
  await changes(page).waitFor();
  await showTab(page, 'Requests');
  const diagram = page.getByRole('group', { name: /^Sequence diagram/ });
  await page.getByLabel('List or sequence diagram').selectOption('shop');
  await diagram
    .getByText(/^Produce: shop-\d+, acks=1$/)
    .first()
    .waitFor();
  await page.getByLabel('List or sequence diagram').selectOption('ledger-1');
  await diagram.getByText('OffsetCommit: ledger').first().waitFor();
  await button(page, 'Freeze').click();
  await assertAccessible(page, 'a sequence diagram');
  await takePicture(page, 'sequence');
});

test('the lesson testing-kafka-code runs a fault rule and explore', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/testing-kafka-code');
  await button(page, 'Run').click();
  await page.getByRole('log').getByText("but got [ 'tea', 'tea' ]").waitFor(TEST_TIMEOUT);
  await replaceLine(page, 'idempotent', 'const producer = kafka.producer({ idempotent: true })');
  await button(page, 'Run').click();
  await button(page, 'Next').click(TEST_TIMEOUT);
  await page.getByRole('radio').first().check();
  await button(page, 'explore.test.ts').click();
  await button(page, 'Run').click();
  const link = await page.getByRole('link', { name: /^Open this run/ }).getAttribute('href', TEST_TIMEOUT);
  await replaceLine(page, 'await explore', 'explore({ runs: 10, faults }, async (shore) => {');
  await button(page, 'Run').click();
  await page.getByRole('log').getByText('Add the missing await').waitFor(TEST_TIMEOUT);
  await replaceLine(page, 'explore({', 'await explore({ runs: 10, faults }, async (shore) => {');
  await replaceLine(page, 'database.push', 'if (!database.includes(order)) database.push(order)');
  await button(page, 'Run').click();
  await button(page, 'Next').click(TEST_TIMEOUT);
  await page.goto(link);
  await page.getByRole('region', { name: 'Group archive' }).waitFor();
});

test('an incident hides its fault until it is named, and ends with a post-mortem', async ({ page }) => {
  // This seed makes the disk of broker 2 slow.
  await page.goto('#/learn/troubleshooting.7');
  const incident = page.getByRole('region', { name: 'Incident', exact: true });
  const nameCause = async (name) => {
    await incident.getByRole('radio', { name }).press('Space');
    await button(incident, 'Name the cause').press('Enter');
  };
  await incident.getByText('Orders take over 100 ms').waitFor(TEST_TIMEOUT);
  await nameCause('A broker is down');
  await incident.getByText('All 3 brokers were running').waitFor();
  await assertAccessible(page, 'an incident');
  await showTab(page, 'Events');
  await button(page, 'Broker 2').click();
  await panel(page).getByText('400 ms').waitFor();
  await assertLayoutOnLaptops(page, 'an incident', button(incident, 'Name the cause'));
  assert.equal(await page.getByText(/slow/i).count(), await incident.getByText(/slow/i).count());

  await page.keyboard.press('Escape');
  await nameCause('A broker has a slow disk');
  await page.reload();
  await incident.getByText('The disk of broker 2 becomes slow').waitFor(TEST_TIMEOUT);
  await page.getByRole('article', { name: 'Broker 2' }).getByText('slow disk').first().waitFor();
  await button(page, 'Broker 2').click();
  await setSpeed(page, 10);
  for (const name of ['Stop cleanly', 'Install an empty disk', 'Start']) await button(panel(page), name).click();
  await incident.getByText('The cluster is healthy again').waitFor(TEST_TIMEOUT);
  await assertAccessible(page, 'a post-mortem');
  await button(incident, 'Another incident').click();
  await page.waitForURL(/troubleshooting\.8$/);
});

test('a challenge is solved with dialogs, after a failed run was replayed', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn');
  const chapter = page.locator('.chapter', { hasText: 'Delivery guarantees' });
  await chapter.getByText('2 challenges').click();
  await chapter.getByRole('link', { name: /^Challenge: Book every payment/ }).click();
  await openSettings(page, 'Producer shop');
  assert.ok(!(await dialog(page).getByLabel('Records per second').isEditable()));
  assert.equal(await dialog(page).locator('[readonly]:focus').count(), 0);
  await dialog(page).getByLabel('Acknowledged by').selectOption('all');
  await dialog(page).getByLabel('Idempotence').selectOption('on');
  await fill(page, {}, 'Restart');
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
  await takePicture(page, 'challenge-replay');
  await button(replay(page), 'Back to my set-up').click();
  await button(page, 'Pause').waitFor();

  await openSettings(page, 'Consumer ledger-1');
  await dialog(page).getByLabel('Commits offsets').selectOption('after');
  await fill(page, {}, 'Restart');
  await waitForDialogClose(page);
  await column(page).getByText('before your last change').waitFor();
  await page.reload();
  await button(page, 'Consumer ledger-1').click();
  await button(panel(page), 'Kill').click();
  await button(changes(page), 'Start ledger-1 again').waitFor();
  await changes(page).getByText('commit from before to after').waitFor();
  await assertSolved(page);
  await column(page)
    .getByRole('row', { name: /^Longest wait (\d+ s) \1$/ })
    .waitFor(TEST_TIMEOUT);
  await assertAccessible(page, 'a solved challenge');
  await takePicture(page, 'challenge-solved');
  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.getByRole('link', { name: /^Challenge: Book every payment.*done$/ }).waitFor();
});

test('a challenge is solved in the terminal, and a change can be undone', async ({ page }) => {
  await page.goto('#/learn/addresses-within-a-budget');
  await changes(page).waitFor();
  await configureAddresses(page, 'cleanup.policy=compact,segment.ms=10000,min.compaction.lag.ms=900000');
  const undo = button(page, 'Undo: min.compaction.lag.ms of addresses');
  await undo.click();
  await undo.waitFor({ state: 'detached' });
  assert.equal(await changes(page).getByRole('listitem').count(), 2);
  await assertSolved(page);

  await page.reload();
  await button(page, 'Start over').click();
  await button(dialog(page), 'Cancel').click();
  await column(page).getByText('Challenge solved').waitFor();
});

test('a challenge that needed a hint comes back, and starts afresh', { tag: '@long' }, async ({ page }) => {
  const solve = async () => {
    await changes(page).getByText('None yet').waitFor();
    await configureAddresses(page, 'cleanup.policy=compact,segment.ms=10000');
    await changes(page).getByRole('listitem').nth(1).waitFor();
    await assertSolved(page);
  };
  await page.goto('#/learn/addresses-within-a-budget');
  await button(page, 'Show a hint').click();
  await solve();
  assert.match(await practiceAfter(page, 7), /solved with a hint 7 days ago/);
  await page.getByRole('link', { name: 'Solve it again' }).click();
  await solve();
  assert.equal(await practiceAfter(page, 36), '');
  assert.match(await practiceAfter(page, 37), /last solved 30 days ago/);
});

test('a report names a failure once, and a deleted topic is listed', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/build-a-data-pipeline');
  await button(page, 'Test my solution').click();
  await button(page, 'Run 1, failed').click(TEST_TIMEOUT);
  const failures = await column(page).locator('.broken').allInnerTexts();
  assert.deepEqual(failures, [...new Set(failures)]);

  await page.goto('#/learn/addresses-within-a-budget');
  await topic(page, 'addresses').waitFor();
  await showTab(page, 'Terminal');
  await page
    .getByRole('tabpanel')
    .getByRole('textbox')
    .fill('kafka-topics --bootstrap-server localhost:9092 --delete --topic addresses');
  await page.keyboard.press('Enter');
  await changes(page).getByText('addresses was deleted here, and exists again').waitFor();
});

test("a teacher's challenge is tested by keyboard on a phone", { tag: '@long' }, async ({ page }) => {
  await page.goto('#/write');
  await page.setViewportSize({ width: 390, height: 844 });
  await button(page, 'Example challenge').click();
  const file = page.getByLabel('Lesson file');
  await until(async () => (await file.inputValue()).includes('## Guarantees'));
  const example = await file.inputValue();
  await file.fill(example.replace('idempotence=true', 'idempotence=false acks=1'));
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
  await takePicture(page, 'challenge-phone');
  await page.keyboard.press('Enter');
  await replay(page)
    .getByText(/Replay of run 1\d/)
    .waitFor();
  await page.keyboard.press('Escape');
  await changes(page).waitFor();
});
