// The fixtures of all tests. Each test gets a new tab and empty storage, in a browser that other tests have used.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test as base } from '@playwright/test';
import { TARGET } from '../oracle/brokers.mjs';
import { waitForFreeStore } from './page.mjs';
import { serve } from './server.mjs';

export const PAGE_FOLDER = resolve(process.env.SHORE_PAGE ?? join(TARGET, 'page'));

/** Matches the URL of the wasm that runs the cluster. */
export const WORKER_WASM = '**/worker_bg-*.wasm';
/** Matches the URL of the script that starts the cluster's worker. */
export const WORKER_LOADER = '**/worker_loader-*.js';

export const test = base.extend({
  /** The server and the browser of a Playwright worker. `clear` removes what a test has left behind. */
  site: [
    async ({ playwright }, use, { project }) => {
      const { url, close } = await serve(PAGE_FOLDER, { 'cache-control': 'max-age=3600' });
      const { viewport, reducedMotion, actionTimeout } = project.use;
      // Only a persistent context has IndexedDB and the HTTP cache on disk, as a visitor's browser does.
      const context = await playwright.chromium.launchPersistentContext('', {
        baseURL: url,
        viewport,
        reducedMotion,
        // A service worker would hide requests from the tests.
        serviceWorkers: 'block',
      });
      context.setDefaultTimeout(actionTimeout);
      let cacheTab = await openCacheTab(context, url);
      const clear = async () => {
        await context.unrouteAll({ behavior: 'ignoreErrors' });
        // A test can kill the tab's process.
        if (!(await cacheTab.evaluate(() => true).catch(() => false))) cacheTab = await openCacheTab(context, url);
        for (const page of context.pages()) if (page !== cacheTab) await page.close();
        await waitForFreeStore(cacheTab);
        const session = await context.newCDPSession(cacheTab);
        await session.send('Storage.clearDataForOrigin', { origin: new URL(url).origin, storageTypes: 'all' });
        await session.detach();
      };
      await use({ url, context, clear });
      await context.close();
      await close();
    },
    { scope: 'worker' },
  ],

  context: async ({ site }, use) => {
    await use(site.context);
    await site.clear();
  },

  baseURL: ({ site }, use) => use(site.url),

  /** An uncaught exception or a console error in any tab fails the test, unless the test calls this function. */
  allowErrors: [
    async ({ context }, use) => {
      const errors = [];
      let areAllowed = false;
      const onException = (event) => errors.push(`page error: ${event.error().message}`);
      const onMessage = (message) => message.type() === 'error' && errors.push(`console: ${message.text()}`);
      context.on('weberror', onException).on('console', onMessage);
      await use(() => {
        areAllowed = true;
      });
      context.off('weberror', onException).off('console', onMessage);
      if (!areAllowed) assert.deepEqual(errors, []);
    },
    { auto: true },
  ],
});

/** Holds back the next request for `url`. `requested` is a promise of its route, which the test must continue. */
export async function holdRequest(context, url) {
  let onRequest;
  const requested = new Promise((resolve) => {
    onRequest = resolve;
  });
  await context.route(url, onRequest, { times: 1 });
  return { requested };
}

/** Saves a screenshot for a person to look at, if SHORE_PICTURES is set. No test compares it. */
export async function takePicture(page, name, options) {
  if (process.env.SHORE_PICTURES) await page.screenshot({ path: join(TARGET, `web-shots/${name}.png`), ...options });
}

/**
 * Opens a tab that holds the page's wasm modules and starts no cluster. While a module is alive, V8 reuses its compiled
 * code for the same bytes, so each function is compiled once for all tests.
 */
async function openCacheTab(context, url) {
  const files = readdirSync(join(PAGE_FOLDER, 'assets')).filter((name) => name.endsWith('.wasm'));
  const tab = await context.newPage();
  await tab.goto(`${url}?embed`);
  await tab.evaluate(
    async (paths) => {
      globalThis.modules = await Promise.all(paths.map((path) => WebAssembly.compileStreaming(fetch(path))));
    },
    files.map((name) => `assets/${name}`),
  );
  return tab;
}
