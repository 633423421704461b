// The lesson column, and each lesson.
import assert from 'node:assert/strict';
import { assertAccessible } from './appearance.mjs';
import { findUnexplained, LESSONS, PATH, readLesson } from './course.mjs';
import { takePicture, test } from './fixtures.mjs';
import { assertInSight, assertLayoutOnLaptops } from './layout.mjs';
import {
  broker,
  card,
  chooseInAdd,
  clock,
  dialog,
  download,
  fill,
  lesson,
  panel,
  SANDBOX,
  tabTo,
  tape,
  until,
  untilEqual,
  waitForDialogClose,
  waitForNewRecords,
} from './page.mjs';

const button = (page, name) => lesson(page).getByRole('button', { name, exact: true });
const records = (page) => tape(page, 'orders-0').getByRole('button');

async function sendValue(page, value) {
  await page.getByRole('textbox', { name: 'Value' }).fill(value);
  await page.getByRole('button', { name: 'Send', exact: true }).click();
}

/** The letters of the callouts that can be seen on the page. */
const visibleCallouts = (page) =>
  page.evaluate(() =>
    [...document.querySelectorAll('[data-callout]')]
      .filter((element) => {
        const { top, left, bottom, right } = element.getBoundingClientRect();
        return bottom > 0 && right > 0 && top < innerHeight && left < innerWidth;
      })
      .flatMap((element) => element.dataset.callout.split(' ')),
  );

/** Runs in the page. Keeps each text and tooltip that the stage and its bars ever have, even on a wider screen. */
function recordStageTexts() {
  globalThis.stageTexts = new Set();
  const record = () => {
    for (const element of document.querySelectorAll('#app :is(.stage-region, .toolbar, .caption-bar, .time) *')) {
      if (element.closest('[hidden], .no-producers > .producers, .no-consumers > .consumers')) continue;
      // A real program needs the names of its library.
      if (element.closest('.listing code')) continue;
      const texts = [...element.childNodes].filter((node) => node.nodeType === Node.TEXT_NODE);
      globalThis.stageTexts.add(texts.map((node) => node.data).join(''));
      globalThis.stageTexts.add(element.getAttribute('title') ?? '');
    }
  };
  new MutationObserver(record).observe(document, { subtree: true, childList: true, characterData: true });
}

async function assertStageIsExplained(page, name) {
  const texts = await page.evaluate(() => [...globalThis.stageTexts]);
  assert.ok(texts.includes('Broker 1'), 'the stage was recorded');
  assert.deepEqual(findUnexplained(name, texts), [], 'the path has not explained these terms yet');
}

/** The control that a task highlights must be in sight, and work by keyboard. */
async function assertHighlightTakesFocus(page) {
  const highlight = page.locator('[data-highlight]');
  const control = ':is(button, input, select, a, [tabindex="0"]):not(:disabled)';
  await highlight.and(page.locator(`${control}, :has(${control})`)).waitFor();
  await assertInSight(highlight.or(page.locator('.tasks .current')), 'a task');
}

/**
 * Plays a lesson with "Show me". Each callout in its texts must point at something. `onPage` is called for each page.
 */
async function play(page, name, onPage) {
  await page.goto(`#/learn/${name}`);
  const file = readLesson(name);
  const pages = file.split(/^## /m).filter((section) => /^(Step|What happened)/.test(section));
  await lesson(page)
    .getByRole('heading', { name: file.match(/^# (.*)/)[1], exact: true })
    .waitFor();
  for (const [index, text] of pages.entries()) {
    const isEnd = index === pages.length - 1;
    await lesson(page)
      .getByText(isEnd ? 'Lesson complete' : `Step ${index + 1} of`)
      .waitFor();
    const count = text.match(/^callout:/gm)?.length ?? 0;
    const hasCallouts = async () => new Set(await visibleCallouts(page)).size === count;
    const isComplete = await until(hasCallouts).catch(() => false);
    await onPage(isEnd ? 'end' : `${index + 1}`);
    assert.ok(isComplete, `page ${index + 1} shows the callouts [${await visibleCallouts(page)}] of ${count}`);
    if (isEnd) return;
    if (/^predict:/m.test(text)) await lesson(page).getByRole('radio').first().check();
    if (/^task:.*(\n .*)*\n +highlight:/.test(text.slice(text.indexOf('\ntask:') + 1))) {
      await assertHighlightTakesFocus(page);
    }
    if (/^ +do:/m.test(text)) await button(page, 'Show me').click();
    await button(page, 'Next').click({ timeout: 180_000 });
  }
}

for (const name of LESSONS) {
  test(`every lesson can be played: ${name}`, { tag: '@long' }, async ({ page }) => {
    await page.setViewportSize({ width: 1280, height: 720 });
    if (PATH.includes(name)) await page.addInitScript(recordStageTexts);
    await play(page, name, async (step) => {
      await takePicture(page, `lesson-${name}-${step}`);
      await assertLayoutOnLaptops(page, `page ${step}`, page.locator('[data-callout], .lesson > footer'));
      if (step === '1' || step === 'end') await assertAccessible(page, `${name}, ${step}`);
    });
    if (PATH.includes(name)) await assertStageIsExplained(page, name);
  });
}

test('the stage of the first lesson has no later terms until all controls are shown', async ({ page }) => {
  await page.addInitScript(recordStageTexts);
  await page.goto('#/learn/records-and-offsets');
  await sendValue(page, 'tea');
  await records(page).waitFor();
  await assertStageIsExplained(page, 'records-and-offsets');
  await page.getByRole('button', { name: 'Show all controls' }).click();
  await page.getByRole('button', { name: 'high watermark' }).waitFor();
});

test('the stage of the challenge on the path has only explained terms', { tag: '@long' }, async ({ page }) => {
  await page.addInitScript(recordStageTexts);
  await page.goto(`#/learn/${PATH.at(-1)}`);
  await page.getByRole('group', { name: 'Last records' }).waitFor();
  await assertStageIsExplained(page, PATH.at(-1));
});

test('the lesson on partitions has a partition on each of three brokers', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/partitions');
  await page.getByRole('button', { name: 'New topic' }).click();
  await fill(page, {}, 'Create');
  await button(page, 'Next').click();
  for (const id of [1, 2, 3]) await broker(page, id).getByText('1 of 3 partitions').waitFor();
});

test('the lessons on security show their clients beside their tables', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/authentication');
  await card(page, 'Producer shop').getByText('Authentication failed').waitFor();
  await page.getByRole('region', { name: 'Users' }).waitFor();
  await page.goto('#/learn/quotas');
  await card(page, 'Producer import').getByText('acknowledged').waitFor();
  await page.getByRole('region', { name: 'Quotas' }).waitFor();
});

test('on a phone, a partition and the clients of a lesson are above its sheet', { tag: '@long' }, async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 844 });
  for (const [name, selectors] of [
    ['records-and-offsets', ['.record-tape', '.send-form']],
    ['keys-and-partitioning', ['.record-tape', '.send-form']],
    ['consumer-groups', ['.record-tape', '.group-card .client', '[data-highlight]']],
    ['at-most-once', ['.record-tape', '.group-card .client']],
    ['at-least-once', ['.record-tape', '.group-card .client']],
  ]) {
    await page.goto('#/learn');
    await page.goto(`#/learn/${name}`);
    await page.locator('[data-highlight]').waitFor();
    const findCovered = () => page.evaluate(findWithoutUncoveredElement, selectors);
    await untilEqual(findCovered, [], name);
  }
});

/** Runs in the page. The selectors of which no element can be seen from its top to its bottom. */
function findWithoutUncoveredElement(selectors) {
  const isUncovered = (element) => {
    const { left, width, top, bottom } = element.getBoundingClientRect();
    return [top + 2, bottom - 2].every((y) => element.contains(document.elementFromPoint(left + width / 2, y)));
  };
  return selectors.filter((selector) => ![...document.querySelectorAll(selector)].some(isUncovered));
}

test('a callout stays on the stage after the task of its step', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/records-and-offsets');
  await button(page, 'Show me').click();
  await lesson(page).getByText('1 of 1 done').waitFor();
  await until(async () => (await visibleCallouts(page)).includes('A'), 10_000);
});

test('Start over resets the code of a lesson after a reload', { tag: '@long' }, async ({ page }) => {
  await play(page, 'repartitioning', () => {});
  await page.reload();
  await button(page, 'Start over').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Start over' }).click();
  await page.getByLabel('Code of sales.java').getByText('by-customer').waitFor();
});

test('a lesson leads from the index to its advice', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.getByText(/^0 of \d+ lessons done/).waitFor();
  await page.getByRole('link', { name: 'Start', exact: true }).click();
  await sendValue(page, 'tea');
  // The step does not advance by itself.
  await lesson(page).getByText('1 of 1 done').waitFor();
  await lesson(page).getByText('Step 1 of 2').waitFor();
  await button(page, 'Next').click();
  assert.equal(await lesson(page).getByRole('group', { name: 'Tasks' }).count(), 0, 'the prediction comes first');
  await lesson(page).getByRole('radio', { name: 'Two records' }).check();
  // Reset undoes what was done in this step.
  await sendValue(page, 'coffee');
  await records(page).nth(1).waitFor();
  await button(page, 'Reset').click();
  await until(async () => (await records(page).count()) === 1);
  await sendValue(page, 'tea');
  await button(page, 'Next').click();
  await lesson(page).getByText('As you predicted: Two records').waitFor();
  await lesson(page)
    .getByRole('row', { name: /message\.max\.bytes/ })
    .waitFor();
  await until(async () => (await visibleCallouts(page)).join() === 'A,B');
  await button(page, 'Back').click();
  await lesson(page).getByText('Step 2 of 2').waitFor();
  await button(page, 'Next').click();
  await button(page, 'Start over').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Start over' }).click();
  await lesson(page).getByText('Step 1 of 2').waitFor();
  await until(async () => (await records(page).count()) === 0);

  // Progress can move to another browser, and the sandbox is unchanged.
  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.getByText(/^1 of \d+ lessons done/).waitFor();
  const file = await download(page, page.getByRole('button', { name: 'Save as a file' }));
  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await page.getByText(/^0 of \d+ lessons done/).waitFor();
  await page.getByLabel('Open a file').setInputFiles(file);
  await page.getByText(/^1 of \d+ lessons done/).waitFor();
  await page.getByRole('link', { name: 'Sandbox' }).click();
  await waitForNewRecords(page);
});

test('a lesson keeps its step, prediction and hints through a panel and a reload', async ({ page }) => {
  await page.goto('#/learn/records-and-offsets');
  await sendValue(page, 'tea');
  await button(page, 'Next').click();
  await lesson(page).getByRole('radio', { name: 'Two records' }).check();
  await button(page, 'Hint').click();
  const assertUnchanged = async () => {
    await lesson(page).getByText('Now a second customer').waitFor();
    await lesson(page).locator('.hint').waitFor();
    await lesson(page).getByText('Send tea again.').waitFor();
    assert.ok(await lesson(page).getByRole('radio', { name: 'Two records', includeHidden: true }).isChecked());
    await until(async () => (await records(page).count()) === 1);
  };
  await records(page).first().click();
  await panel(page).getByText('tea').first().waitFor();
  await assertUnchanged();
  await page.reload();
  await assertUnchanged();
  await sendValue(page, 'tea');
  await button(page, 'Next').click();
  await lesson(page).getByRole('heading', { name: 'What happened' }).waitFor();
});

test('links and progress with the former name of a lesson still work', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/first-record');
  const stored = (key) => page.evaluate((name) => localStorage.getItem(`kafka-shore ${name}`), key);
  await sendValue(page, 'tea');
  await button(page, 'Next').click();
  await until(() => stored('notes records-and-offsets'));
  await until(() => stored('run records-and-offsets'));
  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.getByText(/^0 of \d+ lessons done/).waitFor();
  await page.evaluate(() => {
    for (const [key, value] of Object.entries(localStorage)) {
      localStorage.removeItem(key);
      localStorage.setItem(key.replace('records-and-offsets', 'first-record'), value);
    }
    localStorage.setItem('kafka-shore lessons', 'first-program');
    localStorage.setItem('kafka-shore programs first-program', '{"mine.ts":""}');
  });
  await page.reload();
  await page.getByText(/^1 of \d+ lessons done/).waitFor();
  assert.equal(await stored('programs kafkajs-clients'), '{"mine.ts":""}');
  assert.equal(await stored('programs first-program'), null);

  const file = { name: 'lessons.txt', mimeType: 'text/plain', buffer: Buffer.from('calm-rebalance') };
  await page.getByLabel('Open a file').setInputFiles(file);
  await page.getByText(/^2 of \d+ lessons done/).waitFor();

  await page.goto('#/learn/records-and-offsets');
  await lesson(page).getByText('Step 2 of 2').waitFor();
  await until(async () => (await records(page).count()) === 1);
});

test('a lesson pauses at its evidence, and its figures are those of the stage', { tag: '@long' }, async ({ page }) => {
  await play(page, 'acks', () => {});
  await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
  const time = await clock(page);
  const [, lost] = (await lesson(page).innerText()).match(/shop lost (\d+) record/);
  assert.ok(lost > 0);
  assert.match(await page.getByRole('article').filter({ hasText: 'acks=1' }).innerText(), new RegExp(`\\b${lost}\\b`));
  assert.equal(await clock(page), time);
});

test('a lesson offers to rewind when a task can no longer be done', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/transactions');
  await lesson(page).getByRole('radio').first().check();
  assert.equal(await page.getByRole('button', { name: 'Add', exact: true }).count(), 0);
  await page.getByRole('button', { name: 'Show all controls' }).click();

  await chooseInAdd(page, 'Consumer');
  await dialog(page).getByText('Expert settings').click();
  await dialog(page).getByLabel('Isolation level').selectOption('read_committed');
  await fill(page, {}, 'Add');
  await lesson(page).getByText('This task can no longer be done.').waitFor();
  await button(page, 'Rewind to the start of this step').click();
  await lesson(page).getByRole('alert').waitFor({ state: 'detached' });
  // The dialog has the values that the task needs.
  await chooseInAdd(page, 'Consumer');
  await fill(page, {}, 'Add');
  await button(page, 'Next').click();
});

test('a lesson has topics of its own', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/consumers');
  await page.getByRole('button', { name: 'Show all controls' }).click();
  await page.getByRole('link', { name: 'Topics', exact: true }).click();
  await page.getByRole('link', { name: 'orders', exact: true }).click();
  await page.getByRole('button', { name: 'Record 2 of partition 0' }).waitFor();
  assert.match(page.url(), /#\/learn\/consumers\/topics\/orders$/);
  await lesson(page).getByText('Step 1 of').waitFor();
  await page.getByRole('navigation', { name: 'Path' }).getByRole('link', { name: 'Cluster', exact: true }).click();
  await records(page).first().waitFor();
});

test('a lesson can be done by keyboard alone', { tag: '@long' }, async ({ page }) => {
  await page.goto('#/learn/consumers');
  const press = async (name, within, key = 'Enter') => {
    await tabTo(page, name, within);
    await page.keyboard.press(key);
  };
  for (const step of [1, 2]) {
    await lesson(page).getByText(`Step ${step} of 2`).waitFor();
    const [answer] = await lesson(page)
      .getByRole('group', { name: /^Predict/ })
      .locator('label')
      .allInnerTexts();
    if (answer) await press(answer, lesson(page), 'Space');
    await press('Add consumer');
    await press('Add', dialog(page));
    await waitForDialogClose(page);
    await until(() => button(page, 'Next').isEnabled());
    await press('Next', lesson(page));
  }
  await lesson(page).getByRole('heading', { name: 'What happened' }).waitFor();
});
