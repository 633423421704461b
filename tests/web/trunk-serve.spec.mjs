// Tests `trunk serve`: the page runs under its Content-Security-Policy, and a change causes one build and one reload.
// Needs `trunk` and `wasm-bindgen` on PATH. It compiles, so it does not run beside the other browser tests.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from '@playwright/test';
import { freePort } from '../oracle/brokers.mjs';
import { WORKER_LOADER } from './fixtures.mjs';
import { showEditor, until, waitForNewRecords } from './page.mjs';

const BUILD_TIMEOUT = 900_000;
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NEW_FILE = join(ROOT, 'www/written-by-a-test.txt');

test('trunk serve shows the page, and builds it once after a change', async ({ page }) => {
  test.setTimeout(2 * BUILD_TIMEOUT);
  rmSync(NEW_FILE, { force: true });
  const port = await freePort();
  const options = ['--skip-version-check', '--log', 'trunk=info', '--port', port, '--dist', 'target/trunk-serve'];
  const trunk = spawn('trunk', ['serve', ...options], { cwd: ROOT });
  let log = '';
  for (const stream of [trunk.stdout, trunk.stderr]) stream.on('data', (chunk) => (log += chunk));
  const count = (text) => log.split(text).length - 1;
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));

  try {
    await until(() => count('server listening') > 0 || trunk.exitCode !== null, BUILD_TIMEOUT);
    await page.goto(`http://127.0.0.1:${port}/`);
    await waitForNewRecords(page);

    const reloaded = page.waitForEvent('load', { timeout: BUILD_TIMEOUT });
    const assetsUrl = () => page.evaluate(() => new URL('.', document.scripts[0].src).href);
    const oldAssets = await assetsUrl();
    writeFileSync(NEW_FILE, 'a change');
    await reloaded;
    const newAssets = await assetsUrl();
    assert.notEqual(newAssets, oldAssets, 'each build has its own URLs');
    assert.equal(await (await fetch(`${newAssets}written-by-a-test.txt`)).text(), 'a change');
    assert.equal((await fetch(oldAssets + WORKER_LOADER)).status, 404);
    await waitForNewRecords(page);
    await showEditor(page);
    await page.locator('.cm-editor').waitFor();
    assert.equal(count('starting build'), 2, 'one build at the start, and one for the change');
    assert.deepEqual(errors, []);
  } catch (error) {
    console.log(log);
    throw error;
  } finally {
    trunk.kill();
    rmSync(NEW_FILE, { force: true });
  }
});
