// What each test gets beside Playwright's `page` and `context`.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test as base } from '@playwright/test';
import { TARGET } from '../oracle/brokers.mjs';
import { serve } from './server.mjs';

const PAGE_FOLDER = resolve(process.env.SHORE_PAGE ?? join(TARGET, 'page'));

/** Matches the URL of the wasm that runs the cluster. */
export const WORKER_WASM = '**/worker_bg.wasm';
/** The script that starts the cluster's worker, in the folder of the assets. */
export const WORKER_LOADER = 'worker_loader.js';

export const test = base.extend({
  server: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads the dependencies of a fixture from this pattern.
    async ({}, use) => {
      const server = await serve(PAGE_FOLDER);
      await use(server);
      await server.close();
    },
    { scope: 'worker' },
  ],

  baseURL: ({ server }, use) => use(server.url),

  /** The URL of the folder with all files but index.html. */
  assets: ({ baseURL }, use) =>
    use(`${baseURL}${readdirSync(PAGE_FOLDER).find((name) => name.startsWith('assets-'))}/`),

  /** An uncaught exception or a console error in any tab fails the test, unless the test calls this function. */
  allowErrors: [
    async ({ context }, use) => {
      const errors = [];
      let areAllowed = false;
      context.on('weberror', (event) => errors.push(`page error: ${event.error().message}`));
      context.on('console', (message) => message.type() === 'error' && errors.push(`console: ${message.text()}`));
      await use(() => {
        areAllowed = true;
      });
      if (!areAllowed) assert.deepEqual(errors, []);
    },
    { auto: true },
  ],
});

/** Saves a screenshot for a person to look at, if SHORE_PICTURES is set. No test compares it. */
export async function takePicture(page, name, options) {
  if (process.env.SHORE_PICTURES) await page.screenshot({ path: join(TARGET, `web-shots/${name}.png`), ...options });
}
