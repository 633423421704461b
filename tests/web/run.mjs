// Runs end-to-end tests of the built page in a real Chromium: node run.mjs [--all] [--dist DIR] [--shots DIR] [NAME]...
// `cargo xtask test web` first builds what they need: the page, `shore` and the npm package. Chromium is $CHROMIUM, or
// `chromium` on PATH.
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { chromium } from 'playwright-core';
import { atOnce } from '../programs.mjs';
import { accessibility } from './accessibility.mjs';
import { basics } from './basics.mjs';
import { brokers } from './brokers.mjs';
import { challenges } from './challenges.mjs';
import { EXECUTABLE, FLAGS } from './chromium.mjs';
import { code } from './code.mjs';
import { connect } from './connect.mjs';
import { course } from './course.mjs';
import { evidence } from './evidence.mjs';
import { browserFailures } from './failures.mjs';
import { features } from './features.mjs';
import { lessons } from './lessons.mjs';
import { npmPackage } from './package.mjs';
import { flow } from './flow.mjs';
import { groups } from './groups.mjs';
import { panels } from './panels.mjs';
import { serve } from './server.mjs';
import { share } from './share.mjs';
import { stage } from './stage.mjs';
import { terminal } from './terminal.mjs';
import { time } from './time.mjs';
import { topics } from './topics.mjs';

/** Slow tests of features that other tests cover too. They run with --all, as in the long run, or by name. */
const SLOW = [
  'a broker that rejects the stored files',
  'a challenge is solved in the terminal',
  'a cluster of a newer version',
  'a cooperative rebalance can be compared',
  'a crashed cluster restarts',
  'a failed task shows no figures',
  'a full disk stops producers',
  'a hostile program does not harm the page',
  'a lesson says that a reload has stopped',
  'a link starts a cluster with the same',
  'a million records scroll',
  'a paused consumer stays paused',
  'a processor reads and writes',
  'a producer and two consumers',
  'a program keeps up with a fast cluster',
  'a reload keeps records, groups',
  'a reload keeps the configs',
  'a reload of a lesson keeps',
  'a standby takes over',
  "a teacher's challenge",
  'all nodes and all records come back',
  'an isolated leader loses',
  'an unclean election loses records',
  'compaction and retention can be watched',
  'no edge passes behind',
  'Open in the sandbox keeps the code',
  'Start over resets the code',
  'disks and links fail',
  'every lesson can be played',
  'everything works by keyboard',
  'many generated clusters',
  'requests in flight follow',
  'the cluster runs until a condition',
  'the lesson kafkajs-clients',
  'the lesson testing-kafka-code',
  'the npm package and the page open',
  'the Upstash samples run',
  'topics have URLs',
  'windows accept new records',
];

const here = fileURLToPath(new URL('.', import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    all: { type: 'boolean' },
    dist: { type: 'string', default: join(here, '../../target/page') },
    shots: { type: 'string', default: join(here, '../../target/web-shots') },
  },
});

mkdirSync(values.shots, { recursive: true });
const server = await serve(resolve(values.dist));
const assets = `${server.url}${readdirSync(values.dist).find((name) => name.startsWith('assets-'))}/`;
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
    await test({ browser, url: server.url, assets, watch, shots: values.shots });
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
  ...basics,
  ...brokers,
  ...evidence,
  ...features,
  ...panels,
  ...groups,
  ...flow,
  ...connect,
  ...accessibility,
  ...lessons,
  ...challenges,
  ...course,
  ...share,
  ...time,
  ...topics,
  ...browserFailures,
  ...npmPackage,
  ...code,
  ...terminal,
  ...stage,
});
const isChosen = (name) =>
  positionals.length > 0
    ? positionals.some((part) => name.includes(part))
    : values.all || !SLOW.some((slow) => name.startsWith(slow));
const chosen = all.filter(([name]) => isChosen(name));
if (chosen.length === 0) throw new Error(`no test has "${positionals.join('" or "')}" in its name`);
// Tests wait most of the time.
await atOnce(2, chosen, ([name, test]) => run(name, test));
await server.close();
if (failures.length > 0) console.log(`\n${failures.join('\n')}\nScreenshots are in ${values.shots}`);
process.exitCode = failures.length === 0 ? 0 : 1;
