// Starts the editor's runtime without the page, on the core of the npm package.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';

import { build } from 'esbuild';

import { EXECUTABLE, FLAGS } from '../../tests/web/chromium.mjs';
import { buildPython } from '../build.mjs';

const root = new URL('../../', import.meta.url);
const folder = new URL('target/editor-tests/', root);
const CORE = new URL('packages/npm/dist/kafka-shore.wasm', root);

/** Has the functions of `in-browser.ts`. */
export async function startInChromium() {
  const entryPoints = [fileURLToPath(new URL('in-browser.ts', import.meta.url))];
  await build({ entryPoints, bundle: true, format: 'esm', keepNames: true, outdir: fileURLToPath(folder) });
  await buildPython(fileURLToPath(folder));
  const { chromium } = createRequire(new URL('tests/web/', root))('playwright-core');
  const browser = await chromium.launch({ executablePath: EXECUTABLE, args: FLAGS });
  const page = await browser.newPage();
  await page.route('**', (route) => {
    const path = new URL(route.request().url()).pathname.slice(1);
    if (!path) return route.fulfill({ contentType: 'text/html', body: '' });
    return route.fulfill({ path: fileURLToPath(path === 'core.wasm' ? CORE : new URL(path, folder)) });
  });
  await page.goto('http://localhost/');
  const call = (name, ...values) =>
    page.evaluate(async ([name, values]) => (await import('/in-browser.js'))[name](...values), [name, values]);
  await call('start');
  return {
    findFailedRuns: (...values) => call('findFailedRuns', ...values),
    observeAdapter: (...values) => call('observeAdapter', ...values),
    close: () => browser.close(),
  };
}

/** Runs only JavaScript. It uses the browser's platform, so that the runs are those of the page. */
export async function startInNode() {
  const contents = `
    export { inJavaScript } from './editor/src/challenge/program.ts';
    export { searchRuns } from './editor/test/search-runs.ts';
    export { browser } from './packages/npm/src/browser.ts';
    export { providePlatform, provideWasm } from './packages/npm/src/platform.ts';`;
  const bundle = new URL('in-node.mjs', folder);
  const stdin = { contents, resolveDir: fileURLToPath(root) };
  await build({ stdin, bundle: true, format: 'esm', outfile: fileURLToPath(bundle) });
  const runtime = await import(bundle);
  const claims = new Set();
  process.on('unhandledRejection', (reason) => {
    if (![...claims].some((claim) => claim(reason))) throw reason;
  });
  const catchRejections = (claim) => {
    claims.add(claim);
    return () => claims.delete(claim);
  };
  runtime.providePlatform({ ...runtime.browser, soon: setImmediate, catchRejections });
  runtime.provideWasm(async () => readFileSync(CORE));
  return {
    findFailedRuns: (challenge, file, search) => runtime.searchRuns(challenge, runtime.inJavaScript(file), search),
    close: () => undefined,
  };
}
