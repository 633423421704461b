// Helpers with which the end-to-end tests drive and read the page.
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';

/** Opens the page in a new tab. */
export async function open(context, url) {
  const page = await context.newPage();
  await page.goto(url);
  return page;
}

/** The URL of the Sandbox, relative to `baseURL`. */
export const SANDBOX = './';

/** The route of a cluster that starts with these actions. */
export const sharedRoute = (brokers, actions) =>
  `#/shared/${brokers}/${Buffer.from(['shore-script 1', ...actions].join('\n')).toString('base64url')}`;

/** A cluster with one broker, the topic `orders` of one partition, and no clients. */
export const EMPTY_CLUSTER = sharedRoute(1, ['create-topic name=orders partitions=1']);

/** Waits until `check` returns something truthy, and returns that. */
export async function until(check, timeout = 60_000) {
  const deadline = Date.now() + timeout;
  for (;;) {
    const value = await check();
    if (value) return value;
    assert.ok(Date.now() < deadline, `still false after ${timeout} ms: ${check}`);
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

/** Waits until `read` returns the expected value. The page follows a resize or a command some frames later. */
export async function untilEqual(read, expected, message) {
  let actual;
  try {
    await until(async () => {
      actual = await read();
      return isDeepStrictEqual(actual, expected);
    });
  } catch (error) {
    assert.deepEqual(actual, expected, `${message ?? 'the last value'}: ${JSON.stringify(actual)}`);
    throw error;
  }
}

// The parts of the page

export const dialog = (page) => page.getByRole('dialog');
export const panel = (page) => page.getByRole('complementary', { name: 'Details' });
export const lesson = (page) => page.getByRole('region', { name: 'Lesson', exact: true });
export const topic = (page, name) => page.getByRole('region', { name: `Topic ${name}`, exact: true });
export const group = (page, name) => page.getByRole('region', { name: `Group ${name}`, exact: true });
export const partitions = (page, name) => topic(page, name).getByRole('button', { name: /^Partition \d+$/ });
export const batches = (page, partition) =>
  page.getByRole('toolbar', { name: `Batches of ${partition}`, exact: true }).getByRole('button');
/** The records on a tape: with one broker, or for the selected partition. */
export const tape = (page, partition) => page.getByRole('toolbar', { name: `Records of ${partition}`, exact: true });
export const card = (page, name) =>
  page.getByRole('article').filter({ has: page.getByRole('button', { name, exact: true }) });
export const broker = (page, id) => page.getByRole('article', { name: `Broker ${id}`, exact: true });
/** The partitions on the cards of a group's members. */
export const assigned = (page, name) => group(page, name).getByRole('listitem');
/** The rows of the list in the drawer. */
export const rows = (page) => page.getByRole('tabpanel').locator('tbody').getByRole('row');
export const clock = (page) => page.getByTitle('Time since the cluster started').innerText();

/** A value of the panel by its exact name. */
export const fact = (page, name) =>
  panel(page)
    .getByRole('term')
    .filter({ hasText: new RegExp(`^${name}$`) })
    .locator('+ dd');

// Reading the page

export async function clockSeconds(page) {
  return (await clock(page)).split(':').reduce((sum, part) => sum * 60 + Number(part), 0);
}

/** Waits until this much time has passed in the cluster. */
export async function waitForClock(page, seconds) {
  const start = await clockSeconds(page);
  await until(async () => (await clockSeconds(page)) > start + seconds);
}

/** Gives the page this many chances to render, however slow the machine is. */
export async function waitForFrames(page, count) {
  await page.evaluate(async (count) => {
    for (let frame = 0; frame < count; frame += 1) await new Promise(requestAnimationFrame);
  }, count);
}

/** Waits until the browser has released the store of a closed tab. */
export const waitForFreeStore = (page) =>
  untilEqual(() => page.evaluate(async () => (await navigator.locks.query()).held), []);

/** The high watermark of each partition of `orders`. */
export async function highWatermarks(page) {
  const titles = await topic(page, 'orders')
    .getByTitle(/high watermark/)
    .evaluateAll((all) => all.map(({ title }) => title));
  return titles.map((title) => Number(title.match(/high watermark (\d+)/)[1]));
}

/** Waits until records were added to `orders`, and no partition has fewer than in `before`. */
export const waitForNewRecords = (page, before = [0, 0, 0]) =>
  until(async () => {
    const now = await highWatermarks(page);
    return (
      now.length === before.length &&
      now.every((offset, index) => offset >= before[index]) &&
      now.some((offset, index) => offset > before[index])
    );
  });

/** Waits until the group `billing` has read all three partitions of `orders`. */
export const waitUntilCaughtUp = (page) =>
  assigned(page, 'billing')
    .filter({ hasText: /lag 0$/ })
    .nth(2)
    .waitFor({ timeout: 60_000 });

/** Waits until the group `billing` has committed an offset above 0. Returns the greatest. */
export async function maxCommittedOffset(page) {
  await showGroup(page, 'billing');
  const section = await openGroup(page, 'Committed offsets');
  const offsets = section.locator('tbody td:nth-child(2)');
  await offsets.filter({ hasText: /[1-9]/ }).first().waitFor();
  const numbers = (await offsets.allInnerTexts()).map((offset) => Number(offset.replaceAll(',', '')));
  await page.keyboard.press('Escape');
  return Math.max(...numbers);
}

/** Runs in the page. Keeps each text of an element, because a test can miss one that is shown only briefly. */
export function recordTexts(selector) {
  globalThis.recordedTexts = [];
  const record = () => {
    const text = document.querySelector(selector)?.textContent;
    if (text && text !== globalThis.recordedTexts.at(-1)) globalThis.recordedTexts.push(text);
  };
  new MutationObserver(record).observe(document, { subtree: true, childList: true, characterData: true });
}

export const recordedTexts = (page) => page.evaluate(() => globalThis.recordedTexts);

// Acting on the page

export const showTopic = (page, name) => topic(page, name).getByRole('button', { name, exact: true }).click();
export const showPartition = (page, name, index) =>
  topic(page, name)
    .getByRole('button', { name: `Partition ${index}`, exact: true })
    .click();
export const showGroup = (page, name) => group(page, name).getByRole('button', { name, exact: true }).click();
export const showTab = (page, name) => page.getByRole('tab', { name, exact: true }).click();
export const setSpeed = (page, speed) => page.getByLabel('Speed').selectOption(`${speed}\u00d7`);

export const toolbar = (page) => page.getByRole('region', { name: 'Toolbar' });
export const chooseInAdd = (page, item) => choose(page, 'Add', item);
export const chooseInCluster = (page, item) => choose(page, 'Cluster', item);

/** The button of the project's menu, which has the project's name. */
export const projectMenu = (page) => page.locator('.project-menu').getByRole('button').first();

export async function chooseInProject(page, item) {
  await projectMenu(page).click();
  await page.getByRole('menuitem', { name: item, exact: true }).click();
}

export const waitForProject = (page, name) => untilEqual(() => projectMenu(page).innerText(), name);

async function choose(page, menu, item) {
  await toolbar(page).getByRole('button', { name: menu, exact: true }).click();
  await page.getByRole('menuitem', { name: item, exact: true }).click();
}

export async function showEditor(page) {
  const toggle = toolbar(page).getByRole('button', { name: 'Code' });
  if ((await toggle.getAttribute('aria-pressed')) === 'false') await toggle.click();
}

/** For tests that read details: the page starts as if the visitor had opened all groups of the panels. */
export const unfoldPanels = (page) =>
  page.addInitScript(() => {
    const { getItem } = Storage.prototype;
    Storage.prototype.getItem = function (key) {
      return key.startsWith('kafka-shore group ') ? 'open' : getItem.call(this, key);
    };
  });

/** Unfolds a group of the panel, and returns it. It stays open in later panels. */
export async function openGroup(page, name) {
  const group = panel(page).locator('details', { has: page.getByRole('heading', { name, exact: true }) });
  if ((await group.getAttribute('open')) === null) await group.locator('> summary').click();
  return group;
}

export async function pause(page) {
  await page.getByRole('button', { name: 'Pause', exact: true }).click();
  await page.getByRole('button', { name: 'Play', exact: true }).waitFor();
}

export const resume = (page) => page.getByRole('button', { name: 'Play', exact: true }).click();

/** Opens the folded fields of a dialog, if it has any. */
export async function unfold(page) {
  await dialog(page).waitFor();
  const folded = dialog(page).locator('details:not([open]) > summary');
  while ((await folded.count()) > 0) await folded.first().click();
}

/** Fills in fields of the open dialog by their labels, and presses its button. */
export async function fill(page, fields, button) {
  await unfold(page);
  for (const [label, value] of Object.entries(fields)) await dialog(page).getByLabel(label).first().fill(value);
  await dialog(page).getByRole('button', { name: button, exact: true }).click();
}

/** Waits until the dialog has closed: its command has succeeded. */
export const waitForDialogClose = (page) => dialog(page).waitFor({ state: 'detached' });

/** Waits until the dialog shows this error. */
export const waitForDialogError = (page, error) => dialog(page).getByRole('alert').getByText(error).waitFor();

export async function addTopic(page, name, partitions) {
  await chooseInAdd(page, 'Topic');
  await fill(page, { Name: name, Partitions: `${partitions}` }, 'Create');
  await waitForDialogClose(page);
}

export async function addProducer(page, name, fields = {}, choices = {}) {
  await chooseInAdd(page, 'Producer');
  await unfold(page);
  await dialog(page)
    .getByLabel(/^Topic/)
    .selectOption(name);
  for (const [label, choice] of Object.entries(choices)) {
    await dialog(page).getByLabel(label).first().selectOption(choice);
  }
  await fill(page, fields, 'Add');
  await waitForDialogClose(page);
}

/** Adds a consumer. `choices` are values of selects, by label. */
export async function addConsumer(page, fields, choices = {}) {
  await chooseInAdd(page, 'Consumer');
  await unfold(page);
  for (const [label, choice] of Object.entries(choices)) {
    await dialog(page).getByLabel(label).first().selectOption(choice);
  }
  await fill(page, fields, 'Add');
  await waitForDialogClose(page);
}

/** Fills in the dialog that the topic's panel opens to send a record. */
export async function sendTo(page, name, fields, headers = {}) {
  await showTopic(page, name);
  await panel(page).getByRole('button', { name: 'Send a record' }).click();
  for (const [index, [header, value]] of Object.entries(headers).entries()) {
    await dialog(page).getByRole('button', { name: 'Add a header' }).click();
    const field = (part) => dialog(page).getByLabel(`Header ${index + 1}: ${part}`);
    await field('name').fill(header);
    await field('value').fill(value);
  }
  await fill(page, fields, 'Send');
  await waitForDialogClose(page);
}

export async function deleteTopic(page, name) {
  await showTopic(page, name);
  await panel(page).getByRole('button', { name: 'Delete topic' }).click();
  await fill(page, {}, 'Delete');
  await topic(page, name).waitFor({ state: 'detached' });
}

/** Sends a record to a partition of `orders`. */
export async function sendRecord(page, partition, value) {
  await chooseInAdd(page, 'Record');
  await fill(page, { Partition: `${partition}`, Value: value }, 'Send');
  await page.getByText('Sent to orders').waitFor();
}

/** Raises the rate of the producer `shop` by some steps. */
export async function speedUpShop(page, steps) {
  const control = page.getByRole('group', { name: 'Records per second of shop' });
  for (let step = 0; step < steps; step += 1) await changeRate(control, 'Faster');
}

/** Presses Faster or Slower, and waits for the new rate: the next step starts from the rate that is shown. */
export async function changeRate(within, button) {
  const rate = within.getByRole('status');
  const before = await rate.innerText();
  await within.getByRole('button', { name: button }).click();
  await until(async () => (await rate.innerText()) !== before);
}

/** Removes a client by the name of its card, and waits until the card is gone. */
export async function removeClient(page, name) {
  const button = page.getByRole('button', { name, exact: true });
  await button.click();
  await panel(page).getByRole('button', { name: 'Remove' }).click();
  await button.waitFor({ state: 'detached' });
}

/** Presses a button that downloads a file. Returns the path of the file. */
export const download = (page, button) => downloadBy(page, () => button.click());

export async function downloadBy(page, action) {
  const [file] = await Promise.all([page.waitForEvent('download'), action()]);
  return file.path();
}

/** `file` is a path, or a name with a `buffer`. */
export const openProjectFile = (page, file) => page.getByLabel('The file of a project').setInputFiles(file);

/** Leaves a project that cannot run for a new, empty one. */
export async function leaveForNewProject(page) {
  await page.getByRole('button', { name: 'All projects' }).first().click();
  await dialog(page).getByRole('button', { name: 'New project', exact: true }).click();
  await page.getByText('No topics yet').waitFor();
}

/** Presses Tab until the control of this name has the focus. `within` limits the search to a part of the page. */
export async function tabTo(page, name, within) {
  const scope = within && (await within.elementHandle());
  const pattern = name instanceof RegExp ? name : new RegExp(`^${name}$`);
  for (let stop = 0; stop < 400; stop += 1) {
    const isInScope = !scope || (await page.evaluate((scope) => scope.contains(document.activeElement), scope));
    if (isInScope && pattern.test(await focusedName(page))) return assertFocusVisible(page);
    await page.keyboard.press('Tab');
  }
  assert.fail(`Tab does not reach ${name}`);
}

/** The name of the control with the focus. */
export const focusedName = (page) =>
  page.evaluate(() => {
    const element = document.activeElement;
    const label =
      element.getAttribute('aria-label') ??
      element.labels?.[0]?.querySelector('span')?.textContent ??
      element.textContent;
    return label.trim();
  });

/**
 * Waits until the control with this name, a string or a pattern, has the focus. The focus moves only after a render.
 */
export async function waitForFocus(page, name) {
  if (name instanceof RegExp) await until(async () => name.test(await focusedName(page)));
  else await untilEqual(() => focusedName(page), name);
}

/** Checks that the focus can be seen. */
export async function assertFocusVisible(page) {
  const outline = await page.evaluate(() => {
    const { outlineStyle, outlineWidth } = getComputedStyle(document.activeElement);
    return outlineStyle === 'none' ? 0 : Number.parseFloat(outlineWidth);
  });
  assert.ok(outline >= 2, 'the focused control has an outline');
}

/** Opens the index as it is some days from now, and returns the text of its card "Practice". */
export async function practiceAfter(page, days) {
  await page.goto('#/glossary');
  await page.getByRole('heading', { name: 'Glossary' }).waitFor();
  // `page.clock` would also replace the timers, and outlast the test.
  await page.evaluate(
    (time) => {
      globalThis.Date = new Proxy(Date, {
        construct: (Original, args) => new Original(...(args.length > 0 ? args : [time])),
      });
    },
    Date.now() + days * 86_400_000,
  );
  await page.goto('#/learn');
  await page.getByRole('searchbox').waitFor();
  return (await page.getByRole('region', { name: 'Practice' }).allInnerTexts()).join();
}

/** Kills the processes of all tabs, like an out-of-memory killer. */
export async function killRenderers(context) {
  const session = await context.browser().newBrowserCDPSession();
  const { processInfo } = await session.send('SystemInfo.getProcessInfo');
  for (const { type, id } of processInfo) if (type === 'renderer') process.kill(id, 'SIGKILL');
  await session.detach();
}
