// The HTML files of lessons, the loading screen, and offline use.
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sitemap, staticPages } from '../../scripts/static-pages.mjs';
import { add, openCode, press, run, waitForOutput } from './editor.mjs';
import { holdRequest, PAGE_FOLDER, takePicture, test, WORKER_WASM } from './fixtures.mjs';
import { broker, lesson, SANDBOX, until, waitForNewRecords } from './page.mjs';
import { serve } from './server.mjs';

const readSource = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

test('the HTML file of a lesson has its tags and its first step, but no prediction', () => {
  const paths = ['course/chapters.md', 'course/glossary.md', 'replication/acks.md'];
  const files = new Map(paths.map((path) => [path, readSource(`lessons/${path}`)]));
  const site = 'https://example.org/shore/';
  const pages = staticPages(readSource('index.html'), files, site);
  const html = pages.get('learn/acks/');
  const expected = [
    '<title>Producer acknowledgements (acks) · kafka-shore</title>',
    '"og:title" content="Producer acknowledgements (acks)',
    '"description" content="A broker crashes.',
    '"canonical" href="https://example.org/shore/learn/acks/"',
    'src="../../assets/page.js"',
    'when the leader has stored the record',
  ];
  assert.deepEqual(
    expected.filter((text) => !html.includes(text)),
    [],
  );
  assert.doesNotMatch(html, /Those with|Kill broker|callout:|In production/);
  assert.match(pages.get('glossary/'), /<dt>Record<\/dt><dd>The unit of data/);
  assert.match(pages.get('learn/'), /href="..\/learn\/acks\/"/);
  assert.match(sitemap([...pages.keys()], site), /<loc>https:\/\/example.org\/shore\/glossary\/<\/loc>/);
});

test('a lesson can be read during the download, and then starts in the same place', { tag: '@long' }, async ({
  page,
  context,
  baseURL,
}) => {
  const { requested } = await holdRequest(context, WORKER_WASM);
  await page.goto('learn/records-and-offsets/');
  const text = page.getByText('An online shop');
  const before = await text.boundingBox();
  await until(() => page.getByRole('progressbar').evaluate(({ value }) => value > 0 && value < 1));
  await takePicture(page, 'loading');
  await (await requested).continue();
  await broker(page, 1).waitFor();
  assert.deepEqual(await text.boundingBox(), before);

  await page.getByRole('link', { name: 'Learn', exact: true }).click();
  await page.getByRole('searchbox').waitFor();
  assert.equal(page.url(), `${baseURL}learn/`);
  await page.goBack();
  await lesson(page).getByText('Step 1 of 2').waitFor();
  assert.equal(await page.title(), 'Records and offsets · kafka-shore');
});

test('the cluster starts without waiting for the UI', { tag: '@long' }, async ({ page, context }) => {
  const { requested } = await holdRequest(context, '**/app_bg-*.wasm');
  await page.goto(SANDBOX);
  await until(() => page.evaluate(async () => (await indexedDB.databases()).length > 0));
  await (await requested).continue();
  await waitForNewRecords(page);
});

/** Serves a copy of the site that registers its service worker, as a release does, and opens it in a new browser. */
async function withOfflineSite(playwright, info, use) {
  const folder = info.outputPath('site');
  cpSync(PAGE_FOLDER, folder, { recursive: true });
  const edit = (name, from, to) => {
    const file = join(folder, name);
    writeFileSync(file, readFileSync(file, 'utf8').replace(from, to));
  };
  for (const name of ['index.html', 'learn/consumers/index.html']) edit(name, '<html', '<html data-offline');
  const { url, close } = await serve(folder, { 'cache-control': 'no-store', connection: 'close' });
  const context = await playwright.chromium.launchPersistentContext('', { baseURL: url, reducedMotion: 'reduce' });
  try {
    const page = await context.newPage();
    await page.goto(SANDBOX);
    await until(() => page.evaluate(() => isServedOffline()));
    await use({ page, context, edit, close });
  } finally {
    await context.close();
    await close();
  }
}

test('after the first visit, a lesson opens offline, and a program runs in its sandbox', ({ playwright }, info) =>
  withOfflineSite(playwright, info, async ({ page, close }) => {
    await close();
    await page.goto('learn/consumers/');
    await broker(page, 1).waitFor();
    await openCode(page);
    await run(page, "console.log('The origin is', self.origin)");
    await waitForOutput(page, 'The origin is null');
  }));

test('Python is not in the precache, and works offline after its first use', { tag: '@long' }, ({ playwright }, info) =>
  withOfflineSite(playwright, info, async ({ page, close }) => {
    assert.equal(await page.evaluate(async () => Boolean(await caches.match(assetUrl('python/pyodide.wasm')))), false);
    await openCode(page);
    await add(page, 'Empty Python program');
    await waitForOutput(page, 'are adapters');
    await close();
    await openCode(page);
    await press(page, 'program.py');
    await run(page, 'print(6 * 7)');
    await waitForOutput(page, '42');
  }),
);

test('the site offers a new version, which works offline', { tag: '@long' }, ({ playwright }, info) =>
  withOfflineSite(playwright, info, async ({ page, context, edit, close }) => {
    const version = () => page.locator('html').getAttribute('data-version');
    const session = await context.newCDPSession(page);
    assert.deepEqual(await session.send('Page.getInstallabilityErrors'), { installabilityErrors: [] });
    const offer = page.getByRole('status').filter({ hasText: 'A new version is ready' });
    assert.equal(await offer.count(), 0);

    edit('index.html', '<html', '<html data-version="2"');
    edit('service_worker.js', '"index.html",revision:"', '$&2');
    await page.reload();
    // A Chromium that has just started can take more than a minute to look for the update.
    await offer.waitFor({ timeout: 240_000 });
    assert.equal(await version(), null);
    await Promise.all([page.waitForEvent('load'), offer.getByRole('button', { name: 'Reload' }).click()]);
    assert.equal(await version(), '2');

    await close();
    await page.goto('learn/consumers/');
    await lesson(page).getByText('Step 1 of').waitFor();
  }),
);
