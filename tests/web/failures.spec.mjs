// What can go wrong in a browser. The page names each problem and offers a way out.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serveExport } from './serve-export.mjs';
import { holdRequest, takePicture, test, WORKER_LOADER, WORKER_WASM } from './fixtures.mjs';
import {
  chooseInAdd,
  chooseInCluster,
  EMPTY_CLUSTER,
  topic,
  download,
  downloadBy,
  fill,
  highWatermarks,
  leaveForNewProject,
  open,
  rows,
  SANDBOX,
  sendRecord,
  sharedRoute,
  showTab,
  until,
  waitForDialogClose,
  waitForDialogError,
  waitForFreeStore,
  waitForNewRecords,
  waitUntilCaughtUp,
} from './page.mjs';

const tryAgain = (page) => page.getByRole('button', { name: 'Try again' });
const saveFile = (page) => page.getByRole('button', { name: 'Save as a file' });
const exportCluster = (page) => downloadBy(page, () => chooseInCluster(page, 'Export for shore serve'));

test('a second tab takes over the cluster, also from a tab that has closed', async ({ context }) => {
  const first = await open(context, SANDBOX);
  await waitForNewRecords(first);
  const second = await open(context, SANDBOX);
  await second.getByRole('heading', { name: 'This project is open in another tab' }).waitFor();
  await second.getByText(/since \d{4}-/).waitFor();
  const takeOver = (page) => page.getByRole('button', { name: 'Take over' }).click();
  await waitForNewRecords(first);
  const seen = await highWatermarks(first);
  await takeOver(second);
  await waitForNewRecords(second, seen);
  await first.getByRole('heading', { name: 'This project has moved to another tab' }).waitFor();
  await second.close();
  await waitForFreeStore(first);
  await takeOver(first);
  await waitForNewRecords(first, seen);
});

test('a full disk stops producers until there is space again', { tag: '@long' }, async ({
  page,
  context,
  baseURL,
  allowErrors,
}) => {
  allowErrors();
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const session = await context.newCDPSession(page);
  const setQuota = (quotaSize) =>
    session.send('Storage.overrideQuotaForOrigin', { origin: new URL(baseURL).origin, quotaSize });
  const banner = page.getByRole('alert').getByText('Storage is full');
  await setQuota(1);
  // Chromium caches the free space for up to half a minute.
  await banner.waitFor();
  await showTab(page, 'Requests');
  await rows(page).getByText('KAFKA_STORAGE_ERROR').first().waitFor();
  const seen = await highWatermarks(page);

  // After a reload the cluster starts in spite of the full disk, and can be saved.
  await page.reload();
  await banner.waitFor();
  assert.ok(await download(page, saveFile(page)));
  await setQuota(1e9);
  await banner.waitFor({ state: 'detached' });
  await waitForNewRecords(page, seen);
  await waitUntilCaughtUp(page);
});

test('a load test ends at the limit of a tab, and deleting its topic frees the space', { tag: '@long' }, async ({
  page,
}) => {
  const server = '--bootstrap-server localhost:9092';
  const terminal = page.getByRole('tabpanel');
  const run = async (command) => {
    await terminal.getByRole('textbox').fill(command);
    await page.keyboard.press('Enter');
  };
  await page.goto(sharedRoute(6, ['create-topic name=load partitions=6 replication=3']));
  await showTab(page, 'Terminal');
  await run(`kafka-producer-perf-test ${server} --topic load --num-records 100000 --record-size 10000 --throughput -1`);
  const banner = page.getByRole('alert').getByText('a tab holds 448 MiB');
  await banner.waitFor();
  await takePicture(page, 'tab-full');
  // The first one waits for the buffered records, and the second one kills the tool.
  await terminal.getByRole('button', { name: 'Stop' }).click({ clickCount: 2 });
  await banner.waitFor({ state: 'detached' });
  await run(`kafka-topics ${server} --delete --topic load`);
  await topic(page, 'load').waitFor({ state: 'detached' });
});

test('a crashed cluster restarts with its data', { tag: '@long' }, async ({ page, allowErrors }) => {
  allowErrors();
  await page.goto(SANDBOX);
  const banner = page.getByRole('alert').filter({ hasText: 'The cluster crashed.' });
  for (let crash = 1; crash <= 3; crash += 1) {
    await waitForNewRecords(page);
    const seen = await highWatermarks(page);
    await crashWorker(page);
    await banner.waitFor();
    await waitForNewRecords(page, seen);
    await banner.getByText('Error details').click();
    assert.match(await banner.innerText(), /panicked at /);
    assert.ok(await download(page, saveFile(banner)));
    await banner.getByRole('button', { name: 'Dismiss' }).click();
  }

  // After the fourth crash it stays stopped. It can be saved, started again or left.
  await waitForNewRecords(page);
  const seen = await highWatermarks(page);
  const stopped = page.getByRole('heading', { name: 'The cluster keeps crashing' });
  await crashWorker(page);
  await stopped.waitFor();
  assert.ok(await download(page, saveFile(page.getByRole('main'))));
  await tryAgain(page).click();
  await waitForNewRecords(page, seen);
  await crashWorker(page);
  await stopped.waitFor();
  // The worker that saves the file can crash too.
  const nextWorker = page.waitForEvent('worker');
  await page
    .workers()
    .at(-1)
    .evaluate(() => setTimeout(() => reportError(new Error('out of memory')), 100));
  await nextWorker;
  await leaveForNewProject(page);
});

test('a tab that outlives its build asks for a reload instead of mixing two builds', async ({
  page,
  context,
  baseURL,
  allowErrors,
}) => {
  allowErrors();
  const requested = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  // A cache can mix builds only if they share a URL.
  assert.deepEqual(
    requested.filter((file) => !/-[0-9a-f]{12}\.\w+$|manifest\.json$/.test(file)),
    [baseURL],
  );

  // A deployment removes the files of the old build.
  await context.route('**/assets/**', (route) => route.fulfill({ status: 404 }));
  const seen = await highWatermarks(page);
  await crashWorker(page);
  await page.getByRole('heading', { name: 'The cluster program could not be loaded' }).waitFor();
  await context.unrouteAll();
  await page.getByRole('button', { name: 'Reload' }).click();
  await waitForNewRecords(page, seen);
});

test('commands wait until the cluster has started, and fail if it cannot start', { tag: '@long' }, async ({
  context,
}) => {
  const openWithHeldDownload = async () => {
    // The first cluster of a tab starts behind the loading screen.
    const page = await open(context, EMPTY_CLUSTER);
    await topic(page, 'orders').waitFor();
    const { requested } = await holdRequest(context, WORKER_LOADER);
    await chooseInCluster(page, 'Discard, and go to my sandbox');
    const route = await requested;
    await showTab(page, 'Terminal');
    await page.getByRole('textbox', { name: 'Command in terminal 1' }).fill('echo early');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Flow', exact: true }).click();
    await chooseInAdd(page, 'Connector');
    await fill(page, {}, 'Add');
    await route.continue();
    return page;
  };
  const owner = await openWithHeldDownload();
  await waitForDialogClose(owner);
  await owner.getByRole('log').getByText('early', { exact: true }).waitFor();
  await owner
    .locator('.flow')
    .getByText(/r: 1 alice/)
    .waitFor({ state: 'attached' });

  const secondTab = await openWithHeldDownload();
  await waitForDialogError(secondTab, 'No cluster is running.');
});

test('a failed download of the cluster program can be retried', { tag: '@long' }, async ({
  page,
  context,
  allowErrors,
}) => {
  allowErrors();
  await context.route(WORKER_WASM, (route) => route.fulfill({ status: 404 }));
  await page.goto(SANDBOX);
  await page.getByRole('alert').getByText('The cluster could not be loaded').waitFor();
  await context.unrouteAll();
  await page.getByRole('button', { name: 'Try again' }).click();
  await waitForNewRecords(page);
});

for (const newer of [{ meta: { format: 99 } }, { schema: 2 }]) {
  const title = `a project of a newer version can be saved and left: ${JSON.stringify(newer)}`;
  test(title, { tag: '@long' }, async ({ context, baseURL, allowErrors }) => {
    allowErrors();
    const page = await open(context, SANDBOX);
    await waitForNewRecords(page);
    await changeDatabase(page, baseURL, newer);
    await page.getByRole('heading', { name: 'This cluster needs a newer version of the page' }).waitFor();
    await page.getByText(/newer version.*format \d+/).waitFor();
    assert.ok(readFileSync(await download(page, saveFile(page))).includes('n1/d0/orders-0'));
    await leaveForNewProject(page);
  });
}

test('a broker that rejects the stored files reports the reason', { tag: '@long' }, async ({
  page,
  baseURL,
  allowErrors,
}) => {
  allowErrors();
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  const otherId = 'CQkJCQkJCQkJCQkJCQkJCQ';
  await changeDatabase(page, baseURL, { meta: { 'note:cluster id': new TextEncoder().encode(otherId) } });
  await page.getByRole('heading', { name: 'The cluster could not start' }).waitFor();
  await page.getByText(new RegExp(`has cluster.id=.*but this node has cluster.id=${otherId}`)).waitFor();
  assert.ok(await download(page, saveFile(page)));
  await page.getByRole('button', { name: 'Start in memory' }).click();
  await waitForNewRecords(page);
  // The stored files are unchanged.
  await page.reload();
  await page.getByRole('heading', { name: 'The cluster could not start' }).waitFor();
  await leaveForNewProject(page);
});

test('shore serve runs on an export', async ({ page }) => {
  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await sendRecord(page, 0, 'take me along');
  await waitForNewRecords(page, await highWatermarks(page));
  const seen = await highWatermarks(page);

  const copy = unpack(await exportCluster(page));
  try {
    const log = readdirSync(join(copy, 'n1/d0/orders-0')).find((name) => name.endsWith('.log'));
    assert.ok(readFileSync(join(copy, 'n1/d0/orders-0', log)).includes('take me along'));
    const found = await serveExport(copy, 'orders', seen.length);
    assert.equal(found.clusterId, readFileSync(join(copy, 'cluster.id'), 'utf8').trim());
    for (const [index, end] of seen.entries()) {
      assert.ok(found.ends[index] >= end, `partition ${index} ends at ${found.ends[index]}, not at ${end}`);
    }
  } finally {
    rmSync(copy, { recursive: true });
  }
});

test('without IndexedDB the cluster runs in memory', { tag: '@long' }, async ({ page, context }) => {
  await context.route(WORKER_LOADER, async (route) => {
    const response = await route.fetch();
    const removeIndexedDb = "Object.defineProperty(self, 'indexedDB', { value: undefined });";
    await route.fulfill({ response, body: `${removeIndexedDb}\n${await response.text()}` });
  });
  await page.goto(SANDBOX);
  const banner = page.getByRole('status').filter({ hasText: 'In memory only.' });
  await banner.waitFor();
  await waitUntilCaughtUp(page);
  const copy = unpack(await exportCluster(page));
  assert.ok(existsSync(join(copy, 'cluster.id')) && existsSync(join(copy, 'n1/d0/orders-0')));
  rmSync(copy, { recursive: true });
  await banner.getByRole('button', { name: 'Dismiss' }).click();
  await banner.waitFor({ state: 'detached' });
  await chooseInCluster(page, 'Reset to the start');
  await page.getByText('Run 2 has started').waitFor();
  await waitForNewRecords(page);
});

/** Makes timers fire synchronously, before the cluster has finished its iteration. That breaks an invariant. */
async function crashWorker(page) {
  // During a restart the stage still shows the records of the previous worker.
  await page.getByRole('banner').getByText('Running', { exact: true }).waitFor();
  const worker = await until(() => page.workers().at(-1));
  await worker.evaluate(() => {
    self.setTimeout = (callback) => callback();
  });
}

/** Changes the stored cluster while it is stopped: entries of the object store `meta`, or the version of the schema. */
async function changeDatabase(page, url, change) {
  // Any page of the origin can use its IndexedDB. This one does not start a cluster.
  await page.route('**/blank.html', (route) =>
    route.fulfill({ contentType: 'text/html', body: '<link rel="icon" href="data:,">' }),
  );
  await page.goto(new URL('blank.html', url).href);
  await page.evaluate(writeDatabase, change);
  await page.goto(url);
}

/** Runs in the page. */
async function writeDatabase({ meta = {}, schema }) {
  const done = (request) =>
    new Promise((resolve, reject) => {
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error);
    });
  const database = await done(indexedDB.open('kafka-shore', schema));
  for (const [key, value] of Object.entries(meta)) {
    await done(database.transaction('meta', 'readwrite').objectStore('meta').put(value, key));
  }
  database.close();
}

function unpack(archive) {
  const directory = mkdtempSync(join(tmpdir(), 'shore-copy-'));
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  return directory;
}
