// Runs end-to-end tests of the built page in a real Chromium: node run.mjs [--dist DIR] [--shots DIR] [name...]
// Needs builds of the page (`cargo xtask build`), of `shore` (`cargo build --profile sim -p shore`) and of the npm package
// (`npm run build` in js/), and Chromium: $CHROMIUM or /usr/bin/chromium.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { atOnce } from '../programs.mjs';
import { accessibility } from './accessibility.mjs';
import { basics } from './basics.mjs';
import { brokers } from './brokers.mjs';
import { EXECUTABLE, FLAGS } from './chromium.mjs';
import { code } from './code.mjs';
import { browserFailures } from './failures.mjs';
import { features } from './features.mjs';
import { lessons } from './lessons.mjs';
import { npmPackage } from './package.mjs';
import { panels } from './panels.mjs';
import { serve } from './server.mjs';
import { share } from './share.mjs';
import { time } from './time.mjs';
import { topics } from './topics.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    dist: { type: 'string', default: join(here, '../../dist') },
    shots: { type: 'string', default: join(here, '../../target/web-shots') },
  },
});

mkdirSync(values.shots, { recursive: true });
const server = await serve(resolve(values.dist));
const failures = [];

/** Runs a test in a browser of its own, and prints how it went. */
async function run(name, test) {
  const profile = mkdtempSync(join(tmpdir(), 'shore-test-'));
  const browser = await chromium.launchPersistentContext(profile, {
    executablePath: EXECUTABLE,
    args: FLAGS,
    acceptDownloads: true,
    viewport: { width: 1280, height: 800 },
  });
  const started = performance.now();
  const problems = [];
  // Errors of a watched page fail its test.
  const watch = (page) => {
    page.on('pageerror', (error) => problems.push(`page error: ${error.message}`));
    page.on('console', (message) => message.type() === 'error' && problems.push(`console: ${message.text()}`));
    return page;
  };
  try {
    await test({ browser, url: server.url, watch, shots: values.shots });
    if (problems.length > 0) throw new Error(problems.join('\n'));
    console.log(`ok   ${name} (${((performance.now() - started) / 1000).toFixed(1)} s)`);
  } catch (error) {
    console.log(`FAIL ${name}`);
    failures.push(`FAIL ${name}\n${String(error.stack ?? error).replace(/^/gm, '     ')}`);
    const page = browser.pages().at(-1);
    await page?.screenshot({ path: join(values.shots, `failed-${name.replaceAll(' ', '-')}.png`) }).catch(() => {});
  } finally {
    await browser.close().catch(() => {});
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  }
}

const all = Object.entries({
  ...basics, ...brokers, ...features, ...panels, ...accessibility, ...lessons, ...share, ...time, ...topics,
  ...browserFailures, ...npmPackage, ...code,
});
const chosen = all.filter(([name]) => positionals.length === 0 || positionals.includes(name));
// Tests wait most of the time.
await atOnce(2, chosen, ([name, test]) => run(name, test));
await server.close();
if (failures.length > 0) console.log(`\n${failures.join('\n')}`);
process.exitCode = failures.length === 0 ? 0 : 1;
