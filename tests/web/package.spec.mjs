// The page and the npm package keep clusters in the same store.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { takePicture, test } from './fixtures.mjs';
import {
  batches,
  openProjectFile,
  highWatermarks,
  panel,
  SANDBOX,
  sendRecord,
  until,
  waitForNewRecords,
} from './page.mjs';

const inRepository = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

test('a failed run of explore opens on the page', { tag: '@long' }, async ({ page }) => {
  const { explore } = await import('../../packages/npm/dist/node.js');
  const { default: example } = await import('../../packages/npm/examples/retry-duplicates.mjs');
  const error = await explore({ timeout: 60_000 }, (shore) => example(shore, { isFixed: false })).catch(
    (error) => error,
  );
  assert.equal(error.code, 'RUN_FAILED', error.stack);

  await openRun(page, error.file);
  await takePicture(page, 'explore');
  // 100 orders and one duplicate.
  await until(async () => (await highWatermarks(page)).reduce((sum, end) => sum + end, 0) === 101);
  await page.getByRole('article').getByText('1 duplicated').waitFor();
});

test('a failed run of explore with a login opens on the page', { tag: '@long' }, async ({ page }) => {
  const { explore } = await import('../../packages/npm/dist/node.js');
  const security = { users: { alice: 'hunter2' }, acls: true, superUsers: ['alice'] };
  const error = await explore({ security }, async (shore) => {
    await shore.createTopic('orders');
    const producer = shore.kafka(shore.clientSettings('alice').kafkajs).producer();
    await producer.connect();
    await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
    throw new Error('wrong');
  }).catch((error) => error);
  assert.match(error.message, /Then the test threw: wrong/);

  await openRun(page, error.file);
  await until(async () => (await highWatermarks(page)).includes(1));
  await page.getByRole('button', { name: 'Share' }).click();
  await page.getByText('This run seems to contain a password').waitFor();
});

async function openRun(page, file) {
  await page.goto(SANDBOX);
  await openProjectFile(page, file);
  await page.getByText(/^Replayed the run/).waitFor();
  rmSync(file);
}

test('the npm package and the page open the same cluster', async ({ page, context, baseURL }) => {
  // Only this test needs the packages of packages/npm/.
  const { bundleForPage } = await import('../../packages/npm/packaging/bundle.mjs');
  const directory = mkdtempSync(join(tmpdir(), 'shore-package-'));
  const program = join(directory, 'program.js');
  await bundleForPage(inRepository('tests/web/package-program.js'), program, {
    'kafka-shore': inRepository('packages/npm/dist/browser.js'),
  });
  await context.route('**/npm/*', (route) => {
    const html = '<!doctype html><link rel="icon" href="data:," /><script type="module" src="program.js"></script>';
    const files = { 'program.js': program, 'kafka-shore.wasm': inRepository('packages/npm/dist/kafka-shore.wasm') };
    const path = files[basename(route.request().url())];
    return route.fulfill(path ? { path } : { contentType: 'text/html', body: html });
  });

  await page.goto(SANDBOX);
  await waitForNewRecords(page);
  await sendRecord(page, 0, 'from the page');
  const ends = await highWatermarks(page);

  await page.goto(new URL('npm/index.html', baseURL).href);
  const records = await page.evaluate(() => globalThis.readTopic('orders'));
  for (const [index, end] of ends.entries()) {
    const offsets = records.filter(({ partition }) => partition === index).map(({ offset }) => offset);
    assert.ok(offsets.length >= end, `${offsets.length} of ${end} records of orders-${index}`);
    assert.deepEqual(offsets, [...offsets.keys()]);
  }
  assert.ok(records.some(({ value }) => value === 'from the page'));
  await page.evaluate(() => globalThis.writeTopic('parcels', 'from the package'));

  await page.evaluate(() => globalThis.sendAndJoin('a'));
  await page.reload();
  assert.deepEqual(await page.evaluate(() => globalThis.sendAndJoin('b')), { oldMembers: 0, joined: ['a', 'ab'] });

  await page.goto(SANDBOX);
  await waitForNewRecords(page, ends);
  await batches(page, 'parcels-0').click();
  await panel(page).getByText('from the package').waitFor();
  rmSync(directory, { recursive: true });
});
