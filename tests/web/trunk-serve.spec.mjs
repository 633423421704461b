// Tests `trunk serve`: the page runs under its Content-Security-Policy, and a change causes one build and one reload.
// Needs `trunk` and `wasm-bindgen` on PATH. It compiles, so it does not run beside the other browser tests.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from '@playwright/test';
import { freePort } from '../oracle/brokers.mjs';
import { showEditor, until, waitForNewRecords } from './page.mjs';

const BUILD_TIMEOUT = 900_000;
const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NEW_FILE = join(ROOT, 'editor/samples/written-by-a-test.ts');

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
    const urls = () => page.evaluate(() => ({ editor: assetUrl('editor/pane.js'), core: assetUrl('worker_bg.wasm') }));
    const before = await urls();
    writeFileSync(NEW_FILE, '// a new sample');
    await reloaded;
    const after = await urls();
    assert.equal(after.core, before.core, 'an unchanged asset keeps its URL');
    const core = await WebAssembly.compileStreaming(fetch(after.core));
    const [names] = WebAssembly.Module.customSections(core, 'name');
    assert.ok(names.byteLength < 1_000_000, 'only the functions that wasm-bindgen adds to the core have names');
    assert.match(await (await fetch(after.editor)).text(), /a new sample/);
    assert.equal((await fetch(before.editor)).status, 404);
    await waitForNewRecords(page);
    await showEditor(page);
    await page.locator('.cm-editor').waitFor();
    assert.equal(count('starting build'), 2, 'one build at the start, and one for the change');
    assert.deepEqual(errors, []);
    assert.deepEqual(await page.evaluate(() => navigator.serviceWorker.getRegistrations()), []);
  } catch (error) {
    console.log(log);
    throw error;
  } finally {
    trunk.kill();
    rmSync(NEW_FILE, { force: true });
  }
});
