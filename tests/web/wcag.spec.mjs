// WCAG 2.2 AA, as far as a program can check it. docs/limits/accessibility.md says what that covers.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { assertAccessible } from './appearance.mjs';
import { test } from './fixtures.mjs';
import {
  dialog,
  focusedName,
  lesson,
  pause,
  SANDBOX,
  tabTo,
  toolbar,
  unfold,
  unfoldPanels,
  until,
  untilEqual,
  waitForDialogClose,
  waitForFocus,
  waitForNewRecords,
} from './page.mjs';

const EXAMPLES = new URL('../../crates/view/src/examples/', import.meta.url);
const example = (name) => `#/shared/3/${readFileSync(new URL(`${name}.txt`, EXAMPLES)).toString('base64url')}`;

/** The name of a route, its URL, and an element that shows that it is ready. */
const GATE_ROUTES = [
  ['the Sandbox', SANDBOX, '.last-handled'],
  ['the first lesson', 'learn/records-and-offsets/', '#app .tasks'],
  ['the course', 'learn/', '.course-path'],
];
const OTHER_ROUTES = [
  ['the topics', '#/topics', '.all-topics a'],
  ['a topic', '#/topics/orders', '.rows .record-key'],
  ['the schemas', `${example('avro-orders')}/schemas`, '.schema-diff'],
  ['security', `${example('secured-cluster')}/security`, '.needed-acls .tag'],
  ['Flow', example('data-pipeline'), '.lane-record'],
  ['two clusters', example('regions'), '.site .lane-record'],
  ['Compare', example('lost-writes'), '.result-chart'],
  ['a share group', example('job-queue'), '.share-cell'],
  ['a challenge', '#/learn/book-every-payment', '.guarantees'],
  ['an incident', '#/learn/locked-out', '.alerts'],
  ['the glossary', 'glossary/', '#app .glossary'],
  ['a review', '#/review/1', '.review .answer'],
  ['practice', '#/practice', '#app .learn h2'],
  ['the recap', '#/recap', '.listing li'],
  ['the lesson editor', '#/write', '.numbered'],
  ['the packages', 'use-in-tests/', '.chapters'],
];

/** What zoom of 400 % leaves of a laptop. */
const ZOOMED = { width: 320, height: 256 };

for (const [routes, details] of [
  [GATE_ROUTES, {}],
  [OTHER_ROUTES, { tag: '@long' }],
]) {
  for (const [name, url, ready] of routes) {
    test(`${name} passes axe in both themes, and reflows`, details, async ({ page }) => {
      await page.goto(url);
      await page.locator(ready).first().waitFor();
      if (await page.getByRole('button', { name: 'Pause', exact: true }).and(page.locator('.play')).isVisible()) {
        await page.locator('.play').click();
        await page.locator('.page.paused').waitFor();
      }
      await assertAccessible(page, name);
      await page.setViewportSize(ZOOMED);
      await untilEqual(() => page.evaluate(() => document.documentElement.scrollWidth), ZOOMED.width, name);
    });
  }
}

test('each dialog of the toolbar passes axe, and returns the focus', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await pause(page);
  const dialogs = [
    ...['Topic', 'Record', 'Producer', 'Consumer', 'Processor', 'Connector', 'Second cluster'].map((it) => ['Add', it]),
    ...['Cluster settings', 'Rolling restart'].map((item) => ['Cluster', item]),
    ...['All projects', 'Rename', 'Import from your cluster'].map((item) => ['My first cluster', item]),
    ...['Examples', 'Share', 'Help', 'Run until'].map((opener) => [opener]),
  ];
  for (const [opener, item] of dialogs) {
    await page.getByRole('button', { name: opener, exact: true }).press('Enter');
    if (item) await page.getByRole('menuitem', { name: item, exact: true }).press('Enter');
    await unfold(page);
    await assertAccessible(page, item ?? opener);
    await page.keyboard.press('Escape');
    await waitForDialogClose(page);
    await waitForFocus(page, opener);
  }
});

/** A route, and for each of its dialogs the buttons that open it. */
const OTHER_DIALOGS = [
  ['a topic', '#/topics/orders', [['Import'], ['Export'], ['Delete topic'], ['Add partitions'], ['Edit configs']]],
  [
    'the panels',
    SANDBOX,
    [
      ['Producer shop', 'Settings'],
      ['Producer shop', 'Show as code'],
      ['Consumer billing-1', 'Settings'],
      ['billing', 'Members and settings'],
      ['billing', 'Reset offsets'],
      ['Partition 0', 'Reassign'],
      ['Partition 0', 'Delete records'],
    ],
  ],
  ['security', `${example('secured-cluster')}/security`, [['Add ACL'], ['Add user'], ['Add quota']]],
  ['the schemas', `${example('avro-orders')}/schemas`, [['New version']]],
  ['Compare', example('lost-writes'), [['Add a step'], ['Edit the end']]],
  ['zones', example('zones'), [['Brokers', 'Cluster', 'Latency between zones']]],
  [
    'two clusters',
    example('regions'),
    [
      ['Cluster', 'MirrorMaker 2'],
      ['Cluster', 'Link between the clusters'],
    ],
  ],
  ['Connect', example('data-pipeline'), [['Run SQL'], ['Insert']]],
];

for (const [name, url, dialogs] of OTHER_DIALOGS) {
  test(`the dialogs of ${name} pass axe`, { tag: '@long' }, async ({ page }) => {
    await unfoldPanels(page);
    await page.goto(url);
    for (const openers of dialogs) {
      for (const opener of openers) {
        const named = (role) => page.getByRole(role, { name: opener, exact: true });
        await named('button').or(named('menuitem')).last().press('Enter');
      }
      await unfold(page);
      await assertAccessible(page, openers.join(', '));
      await page.keyboard.press('Escape');
      await waitForDialogClose(page);
    }
  });
}

test('the focus survives each control, and no sticky part hides it', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.keyboard.press('Tab');
  await waitForFocus(page, 'Skip to the stage');
  await page.keyboard.press('Enter');
  await tabTo(page, 'Kill broker 1');
  await page.keyboard.press('Enter');
  await waitForFocus(page, 'Start broker 1');

  // These controls vanish when they are pressed.
  await page.getByRole('button', { name: 'Step back' }).press('Enter');
  for (const control of [page.getByTitle('Go to the end'), page.getByRole('button', { name: 'Present' })]) {
    await control.press('Enter');
    await until(() =>
      page.evaluate(() => document.activeElement.checkVisibility() && document.activeElement !== document.body),
    );
  }
  await page.keyboard.press('Escape');

  for (const size of [ZOOMED, { width: 640, height: 360 }, { width: 390, height: 844 }]) {
    await page.setViewportSize(size);
    await page.getByRole('button', { name: 'Skip to the stage' }).focus();
    for (let stop = 0; stop < 60; stop += 1) {
      await page.keyboard.press('Tab');
      assert.ok(await page.evaluate(isFocusInSight), `${await focusedName(page)} is hidden at ${size.width} px`);
    }
  }
});

test('shortcuts of a single key can be switched off', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await page.keyboard.press('?');
  await dialog(page).getByLabel('Use shortcuts of a single key').uncheck();
  await page.reload();
  await waitForNewRecords(page);
  await page.keyboard.press('c');
  await toolbar(page).getByRole('button', { name: 'Add' }).click();
  await page.getByRole('menu').waitFor();
  assert.equal(await toolbar(page).getByRole('button', { name: 'Code' }).getAttribute('aria-pressed'), 'false');
});

test('with forced colours, the current tab, the high watermark and the time track show', { tag: '@long' }, async ({
  page,
}) => {
  await page.emulateMedia({ forcedColors: 'active' });
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const style = (selector, pseudo, property) =>
    page
      .locator(selector)
      .first()
      .evaluate((it, [pseudo, name]) => getComputedStyle(it, pseudo)[name], [pseudo, property]);
  const canvas = await style('html', null, 'backgroundColor');
  assert.equal(await style('[role=tab][aria-selected=true]', null, 'outlineStyle'), 'solid');
  assert.notEqual(await style('.replica.full', '::after', 'backgroundColor'), canvas);
  assert.notEqual(await style('.rail.elapsed', null, 'backgroundColor'), canvas);

  // The system sets the background, so the page's theme must not change the colour of a label.
  const labelColour = await style('.throughput-label', null, 'color');
  await page.getByRole('button', { name: 'Use dark theme' }).click();
  assert.equal(await style('.throughput-label', null, 'color'), labelColour);
});

test('the name of the theme button follows the theme of the system', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await page.getByRole('button', { name: 'Use dark theme' }).waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.getByRole('button', { name: 'Use light theme' }).waitFor();
});

test('the lessons of the first hour can be played by keyboard at 200 %', { tag: '@long' }, async ({ page }) => {
  const chapters = readFileSync(new URL('../../lessons/course/chapters.md', import.meta.url), 'utf8');
  await page.setViewportSize({ width: 640, height: 360 });
  const press = async (name) => {
    await page.getByRole('button', { name: 'Skip to the lesson' }).press('Enter');
    await tabTo(page, name, lesson(page));
    assert.ok(await page.evaluate(isFocusInSight), name);
    await page.keyboard.press('Enter');
  };
  for (const [, name] of chapters.matchAll(/^path: (.+)$/gm)) {
    await page.goto(`#/learn/${name}`);
    await page.reload();
    await page.locator('#loading').waitFor({ state: 'detached' });
    if (await page.locator('.challenge').isVisible()) continue;
    const position = () =>
      lesson(page)
        .getByText(/^(Step \d+ of|Lesson complete)/)
        .innerText();
    for (let step = await position(); step !== 'Lesson complete'; step = await position()) {
      if (await lesson(page).getByRole('button', { name: 'Predict first' }).isVisible()) {
        await press('Predict first');
        await page.keyboard.press('Space');
      }
      const showMe = lesson(page).getByRole('button', { name: 'Show me' });
      await showMe.or(lesson(page).locator('.next.primary')).first().waitFor();
      if (await showMe.isVisible()) await press('Show me');
      await lesson(page).locator('.next.primary').waitFor({ timeout: 120_000 });
      await press('Next');
      await until(async () => (await position()) !== step);
    }
  }
});

/** Runs in the page. Whether a part of the focused element is on the screen, with nothing above it. */
function isFocusInSight() {
  const focused = document.activeElement;
  const { left, right, top, bottom } = focused.getBoundingClientRect();
  const x = (Math.max(left, 0) + Math.min(right, innerWidth)) / 2;
  const heights = [Math.max(top, 0) + 2, (top + bottom) / 2, Math.min(bottom, innerHeight) - 2];
  const layerOf = (element) => element.closest('.time, .side, .toolbar, .toast, body');
  const isUncovered = (y) => {
    const found = document.elementFromPoint(x, y);
    return found !== null && layerOf(found) === layerOf(focused);
  };
  return focused === document.body || heights.some(isUncovered);
}
