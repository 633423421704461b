// Projects: each way in which the Sandbox once lost work, their files, and the import.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { assertAccessible } from './appearance.mjs';
import { editor, openCode, write } from './editor.mjs';
import { takePicture, test } from './fixtures.mjs';
import {
  addTopic,
  chooseInCluster,
  chooseInProject,
  clock,
  clockSeconds,
  dialog,
  downloadBy,
  fill,
  group,
  killRenderers,
  open,
  openProjectFile,
  panel,
  pause,
  projectMenu,
  rows,
  SANDBOX,
  setSpeed,
  showEditor,
  showGroup,
  showTab,
  topic,
  until,
  untilEqual,
  waitForClock,
  waitForDialogClose,
  waitForNewRecords,
  waitForProject,
} from './page.mjs';

const FIRST = 'My first cluster';
const OLD_STORE = JSON.parse(gunzipSync(readFileSync(new URL('store-before-projects.json.gz', import.meta.url))));
const button = (within, name) => within.getByRole('button', { name, exact: true });
const timeBar = (page) => page.getByRole('slider', { name: 'Time' });
const readOutput = (name) =>
  readFileSync(new URL(`../../crates/experiment/tests/it/import/${name}.txt`, import.meta.url), 'utf8');

test('a reload keeps the history, and an example keeps the project', async ({ page, context }) => {
  await startWithOwnTopic(page);
  await button(page, 'Kill broker 2').click();
  await waitForClock(page, 1);
  const seconds = await clockSeconds(page);

  await test.step('after a reload, the clock continues and the past can be shown', async () => {
    await page.reload();
    await topic(page, 'mine').waitFor();
    assert.ok((await clockSeconds(page)) >= seconds);
    await rewindToStart(page);
    await timeBar(page).press('End');
    await topic(page, 'mine').waitFor();
  });

  await test.step('a link replays the run with its reload', async () => {
    await button(page, 'Share').click();
    const other = await open(context, await dialog(page).getByLabel('Link to this run').inputValue());
    await other.getByText(/^Replayed the run/).waitFor();
    await topic(other, 'mine').waitFor();
    await other.close();
    await page.keyboard.press('Escape');
  });

  await test.step('an example and a reload leave the first project as it was', async () => {
    await button(page, 'Examples').click();
    await button(dialog(page), /^Share group queue/).click();
    await topic(page, 'jobs').waitFor();
    await page.reload();
    await topic(page, 'jobs').waitFor();
    await openProject(page, FIRST);
    await topic(page, 'mine').waitFor();
  });
});

test('a killed tab keeps its history', { tag: '@long' }, async ({ page, context, allowErrors }) => {
  allowErrors();
  await startWithOwnTopic(page);
  await setSpeed(page, 20);
  await waitForClock(page, 30);
  await killRenderers(context);
  await page.close().catch(() => {});
  const next = await open(context, SANDBOX);
  await topic(next, 'mine').waitFor();
  assert.ok((await clockSeconds(next)) >= 30);
  await rewindToStart(next);
});

test('a reload says that it has ended a rolling restart', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await chooseInCluster(page, 'Rolling restart');
  await dialog(page).getByRole('textbox').fill('10 min');
  await dialog(page).locator('[type=submit]').click();
  await page.getByText('2 of 3 brokers up').waitFor();
  await pause(page);
  await page.reload();
  await page.getByText('The reload has ended the rolling restart').waitFor();
});

test('earlier runs and branches can be opened after a reload', { tag: '@long' }, async ({ page }) => {
  await startWithOwnTopic(page);
  await rewindToStart(page);
  await button(page, 'Kill broker 2').click();
  await button(page, 'Start broker 2').waitFor();
  await chooseInCluster(page, 'Reset to the start');
  await page.getByText('Run 3 has started').waitFor();
  await waitForNewRecords(page);
  await page.reload();
  await showTab(page, 'Runs');
  await untilEqual(() => rows(page).locator('b').allInnerTexts(), ['Run 3', 'Run 2', 'Run 1']);
  await rows(page).nth(1).getByText('Kill broker 2').waitFor();
  await assertAccessible(page, 'the runs');
  await page.getByText('Rebuilding the history').waitFor({ state: 'detached' });
  await button(page, 'Open: run 1').click();
  await topic(page, 'mine').waitFor();
});

test('a file has the whole project, and a bad file changes nothing', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  await write(page, '// my program');
  await addTopic(page, 'mine', 1);
  await chooseInProject(page, 'Rename');
  await fill(page, { Name: 'Checkout' }, 'Rename');
  await waitForProject(page, 'Checkout');
  const saved = readFileSync(await downloadBy(page, () => chooseInProject(page, 'Save as a file')));
  const exported = readFileSync(await downloadBy(page, () => chooseInCluster(page, 'Export for shore serve')));
  const newer = Buffer.from(saved);
  newer['kafka-shore project\n'.length] += 1;
  const choose = (buffer) => openProjectFile(page, { name: 'a.shore', mimeType: 'application/octet-stream', buffer });
  for (const [buffer, error] of [
    [Buffer.from('hello'), 'This is not a project'],
    [saved.subarray(0, -1), 'This project is damaged'],
    [newer, 'A newer version of kafka-shore'],
    [exported, 'This is an export for shore serve'],
  ]) {
    await choose(buffer);
    await page.getByText(error).waitFor();
  }
  assert.deepEqual(await projectNames(page), ['Checkout']);

  await choose(saved);
  await waitForProject(page, 'Checkout 2');
  await topic(page, 'mine').waitFor();
  await showEditor(page);
  await editor(page).getByText('// my program').waitFor();
  await rewindToStart(page);
});

test('two tabs run two projects, and a deletion can be undone', { tag: '@long' }, async ({ page, context }) => {
  await startWithOwnTopic(page);
  await chooseInProject(page, 'New');
  await page.getByText('No topics yet').waitFor();
  const second = await open(context, SANDBOX);
  await button(second, 'Open another project').click();
  await button(second, `Open: ${FIRST}`).click();
  await topic(second, 'mine').waitFor();
  await waitForClock(page, 1);

  await chooseInProject(page, 'All projects');
  await assertAccessible(page, 'all projects');
  await dialog(page)
    .getByRole('row', { name: FIRST })
    .getByText(/\d kB$/)
    .waitFor();
  await button(page, `Delete: ${FIRST}`).click();
  await page.getByText(`${FIRST} is open in another tab`).waitFor();

  await page.close();
  await chooseInProject(second, 'Delete');
  await waitForProject(second, 'New project');
  await button(second, 'Undo').click();
  await openProject(second, FIRST);
  await topic(second, 'mine').waitFor();
});

test('a tab does not work in a project that another tab has deleted', async ({ page, context }) => {
  await startWithOwnTopic(page);
  const second = await open(context, './learn/');
  const toSandbox = second.getByRole('link', { name: 'Sandbox', exact: true });
  await second.locator('#loading').waitFor({ state: 'detached' });
  await chooseInProject(page, 'Delete');
  await waitForProject(page, 'My cluster');
  await toSandbox.click();
  await second.getByText('This project is open in another tab').waitFor();
});

test('a project needs no localStorage, and no failed write is ignored', { tag: '@long' }, async ({ page }) => {
  await openCode(page);
  // This stands for a full storage. The worker has its own prototypes, so the cluster continues.
  await page.evaluate(() => {
    const refuse = () => {
      throw new DOMException('full', 'QuotaExceededError');
    };
    globalThis.put = IDBObjectStore.prototype.put;
    IDBObjectStore.prototype.put = refuse;
    Storage.prototype.setItem = refuse;
  });
  await write(page, '// my program');
  await page.getByText('This browser does not save your programs').waitFor();
  const saved = readFileSync(await downloadBy(page, () => chooseInProject(page, 'Save as a file')));
  assert.ok(saved.includes('// my program'));
  await chooseInProject(page, 'Delete');
  await dialog(page).getByText('you cannot undo this').waitFor();
  await button(dialog(page), 'Cancel').click();

  await page.evaluate(() => {
    IDBObjectStore.prototype.put = globalThis.put;
  });
  await chooseInProject(page, 'Rename');
  await fill(page, { Name: 'Checkout' }, 'Rename');
  await waitForProject(page, 'Checkout');
  await page.reload();
  await waitForProject(page, 'Checkout');
  await showEditor(page);
  await editor(page).getByText('// my program').waitFor();
});

test('a project can be deleted while the storage is full', { tag: '@long' }, async ({ page }) => {
  await startWithOwnTopic(page);
  await page.evaluate(() => {
    IDBObjectStore.prototype.put = () => {
      throw new DOMException('full', 'QuotaExceededError');
    };
  });
  await chooseInProject(page, 'Delete');
  await button(dialog(page), 'Delete permanently').click();
  await waitForProject(page, 'My cluster');
  const exists = async () => (await indexedDB.databases()).some(({ name }) => name === 'kafka-shore');
  await untilEqual(() => page.evaluate(exists), false);
});

test('the demo does not take the name of an evicted project', { tag: '@long' }, async ({ page, baseURL }) => {
  await page.goto(SANDBOX);
  await chooseInProject(page, 'Rename');
  await fill(page, { Name: 'Checkout' }, 'Rename');
  await waitForProject(page, 'Checkout');
  await page.goto('?embed');
  await page.evaluate(
    () => new Promise((resolve) => indexedDB.deleteDatabase('kafka-shore').addEventListener('success', resolve)),
  );
  await page.goto(baseURL);
  await topic(page, 'orders').waitFor();
  assert.deepEqual(await projectNames(page), [FIRST]);
});

test('the projects that an earlier version has listed in localStorage move', { tag: '@long' }, async ({ page }) => {
  const [evicted, empty] = ['1', '2'].map((digit) => `kafka-shore-${digit.repeat(16)}`);
  const entries = {
    'kafka-shore project kafka-shore': JSON.stringify({ name: 'Checkout', opened: 3, bytes: 0, deleted: 0 }),
    'kafka-shore programs': '{"old.ts":"// my program"}',
    [`kafka-shore project ${evicted}`]: JSON.stringify({ name: 'Billing', opened: 2 }),
    [`${evicted} programs`]: '{"other.ts":"// my other program"}',
    [`kafka-shore project ${empty}`]: JSON.stringify({ name: 'Shipping', opened: 1 }),
  };
  await page.goto('?embed');
  await page.evaluate(writeStore, OLD_STORE);
  await page.evaluate((entries) => Object.assign(localStorage, entries), entries);
  await openCode(page);
  await editor(page).getByText('// my program').waitFor();
  assert.deepEqual(await projectNames(page), ['Checkout', 'Programs of Billing']);
  assert.deepEqual(await page.evaluate((keys) => keys.filter((key) => key in localStorage), Object.keys(entries)), []);
});

test('the cluster from before there were projects becomes the first one', async ({ page, baseURL }) => {
  // Any page of the origin can use its storage. This one does not start a cluster.
  await page.goto('?embed');
  await page.evaluate(writeStore, OLD_STORE);
  await page.evaluate(() => localStorage.setItem('kafka-shore programs', '{"old.ts":"// my program"}'));
  await page.goto(baseURL);
  await waitForProject(page, FIRST);
  await topic(page, 'mine').waitFor();
  await waitForNewRecords(page, [3, 4, 1]);
  await showEditor(page);
  await editor(page).getByText('// my program').waitFor();
  await showTab(page, 'Runs');
  await rows(page).getByText('is from another version of this page').waitFor();
  await button(page, 'Run again: run 1').click();
  await waitForProject(page, `${FIRST} 2`);
  await topic(page, 'mine').waitFor();
});

test('an import makes a project, whose groups are set up as a whole', { tag: '@long' }, async ({ page }) => {
  await page.goto(SANDBOX);
  await chooseInProject(page, 'Import from your cluster');
  await page.getByLabel('Output of kafka-topics').fill('hello');
  await dialog(page).getByText('This has no topics of your own').waitFor();
  await page.getByLabel('Output of kafka-topics').fill(readOutput('topics-4.3'));
  await page.getByLabel('Output of kafka-consumer-groups').fill(readOutput('groups-4.3'));
  await dialog(page).getByText('3 brokers, with the replicas where they are today').waitFor();
  await assertAccessible(page, 'the import');
  await takePicture(page, 'import');
  await button(page, 'Create the project').click();
  await waitForProject(page, 'Production copy');

  await button(page, 'Show orders').click();
  await showGroup(page, 'billing');
  await button(panel(page), 'Members and settings').click();
  await fill(page, { Members: '20', 'Time per record': '5' }, 'Change');
  await waitForDialogClose(page);
  await group(page, 'billing').getByText('14 without partitions').waitFor();
  await pause(page);
  await takePicture(page, 'large-group');
});

async function startWithOwnTopic(page) {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await addTopic(page, 'mine', 1);
  await topic(page, 'mine').waitFor();
}

/** Goes to the time before the topic `mine` was created, as soon as the history has it. */
async function rewindToStart(page) {
  await until(async () => {
    await timeBar(page).press('Home');
    return (await topic(page, 'mine').count()) === 0 && (await clock(page)) < '00:02';
  });
}

async function openProject(page, name) {
  await projectMenu(page).click();
  await page.getByRole('menuitem', { name }).click();
  await waitForProject(page, name);
}

async function projectNames(page) {
  await chooseInProject(page, 'All projects');
  await dialog(page).waitFor();
  const names = await dialog(page).locator('tbody td:first-child').allInnerTexts();
  await page.keyboard.press('Escape');
  return names;
}

/** Runs in the page. `stores` has the entries of each object store, with bytes as `{ base64 }`. */
async function writeStore(stores) {
  const decode = (value) => (value?.base64 === undefined ? value : Uint8Array.from(atob(value.base64), toByte));
  const toByte = (character) => character.charCodeAt(0);
  const request = indexedDB.open('kafka-shore', 1);
  request.onupgradeneeded = () => {
    for (const [name, entries] of Object.entries(stores)) {
      const store = request.result.createObjectStore(name);
      for (const [key, value] of entries) store.put(decode(value), key);
    }
  };
  await new Promise((resolve) => request.addEventListener('success', resolve));
  request.result.close();
}

test('cluster settings survive a reload, and reach a link and Compare', { tag: '@long' }, async ({ page, context }) => {
  const settings = async (tab) => {
    await chooseInCluster(tab, 'Cluster settings');
    const values = await dialog(tab)
      .locator('input[type=text], select')
      .evaluateAll((all) => all.map((it) => it.value));
    await tab.keyboard.press('Escape');
    await waitForDialogClose(tab);
    return values;
  };
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await chooseInCluster(page, 'Cluster settings');
  await fill(page, { Latency: '4' }, 'Change');
  await waitForDialogClose(page);
  await untilEqual(() => settings(page), ['4', '', '', '']);

  await chooseInCluster(page, 'Cluster settings');
  await dialog(page).getByLabel('Controllers').selectOption('1');
  await dialog(page).getByLabel('Timeouts').selectOption("Kafka's defaults");
  await fill(page, { Zones: 'b, a, b' }, 'Start a new run');
  await page.getByText('Run 2 has started').waitFor();
  const expected = ['4', 'b, a, b', 'on', 'on'];
  await untilEqual(() => settings(page), expected);
  await waitForNewRecords(page);
  await page.reload();
  await page.getByText('1 of 1 up').waitFor();
  await untilEqual(() => settings(page), expected);

  await page.getByRole('button', { name: 'Share', exact: true }).click();
  const linked = await open(context, await dialog(page).getByLabel('Link to a new cluster').inputValue());
  await linked.getByText('1 of 1 up').waitFor();
  await untilEqual(() => settings(linked), expected);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Compare', exact: true }).click();
  await page.getByText('3 brokers in 2 zones, 1 controller, links of 4.0 ms').waitFor();
});
