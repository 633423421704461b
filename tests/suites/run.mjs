#!/usr/bin/env node
// Runs the test suites of other projects against Apache Kafka and `shore serve`, and compares the results.
//
//   node run.mjs [SUITE[:TEST]]...           both brokers; writes the results to docs/project/suites.md
//   node run.mjs --ours [SUITE[:TEST]]...    only `shore serve`, compared with the results in docs/project/suites.md
//
// TEST is a part of a test's name. A suite fails if it cannot run here. README.md describes suites.
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  COMMON,
  kafkaMissing,
  startCluster,
  startKafka,
  startKafkaCluster,
  startSecureKafka,
  startSecureShore,
  startShore,
  TARGET,
} from '../oracle/brokers.mjs';
import { atOnce, installOnce, killGroup, missingPrograms } from '../programs.mjs';
import { startSecured } from './secured.mjs';
import { readTable, writeTable } from './table.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const REFERENCE = '4.3.1';

/** The two sides of the comparison. `folder` has the logs of the tests. */
const KAFKA = {
  name: `Apache Kafka ${REFERENCE}`,
  folder: 'kafka',
  start: (configs) => startKafka(REFERENCE, configs),
  startThree: (configs) => startKafkaCluster(REFERENCE, configs),
  startSecured: (configs) => startSecured((node) => startSecureKafka(REFERENCE, node), configs),
};
const OURS = {
  name: 'ours',
  folder: 'ours',
  start: (configs) => startShore({ ...COMMON, ...configs }),
  startThree: (configs) => startCluster({ ...COMMON, ...configs }),
  startSecured: (configs) => startSecured(startSecureShore, configs),
};

const DEFAULTS = { atOnce: 1, limit: 120, settings: { default: {} }, explained: {}, notes: {}, flaky: {}, locks: [] };

async function loadSuites() {
  const names = readdirSync(HERE)
    .filter((name) => existsSync(join(HERE, name, 'suite.mjs')))
    .sort();
  const suites = names.map(async (name) => [name, { name, ...DEFAULTS, ...(await import(`./${name}/suite.mjs`)) }]);
  return new Map(await Promise.all(suites));
}

/** The running tests. They end with this process. */
const running = new Set();
process.on('exit', () => {
  for (const child of running) killGroup(child);
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));

/** Runs one test in its own process group, and kills the group after the time limit. */
function runTest(suite, test, broker, installDir, logFile) {
  const { command, args, env = {}, cwd = installDir } = suite.command(test, broker.address, installDir, broker);
  return new Promise((resolve) => {
    const child = spawn(command, args, {
      cwd,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    running.add(child);
    let out = '';
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (chunk) => (out = (out + chunk).slice(-MAX_OUTPUT)));
    }
    const seconds = test.limit ?? suite.limit;
    let late = false;
    const limit = setTimeout(() => {
      late = true;
      killGroup(child);
    }, seconds * 1000);
    child.on('error', (error) => (out += error.message));
    child.on('close', (code, signal) => {
      clearTimeout(limit);
      killGroup(child);
      running.delete(child);
      writeFileSync(logFile, out);
      if (late) resolve({ verdict: 'fails', why: `still running after ${seconds} s` });
      else resolve(suite.verdict?.(test, { code, signal, out, installDir, broker }) ?? verdictOf(code, signal));
    });
  });
}

/** How many characters of a test's output are kept. */
const MAX_OUTPUT = 8_000_000;

const verdictOf = (code, signal) =>
  code === 0 ? { verdict: 'passes' } : { verdict: 'fails', why: `exited with ${signal ?? code}` };

/** Runs tests against one side. A test that fails while others run is retried alone. If it passes then, it is flaky. */
async function runTests(suite, tests, side, installDir) {
  const logs = join(TARGET, 'suites', suite.name, 'logs', side.folder);
  mkdirSync(logs, { recursive: true });
  const results = new Map();
  const groups = Object.entries(suite.settings).flatMap(([setting, configs]) =>
    [side.start, side.startThree, side.startSecured].map((start) => ({ setting, configs, start })),
  );
  const startOf = (test) => {
    if (test.secured) return side.startSecured;
    return test.onThree ? side.startThree : side.start;
  };
  for (const { setting, configs, start } of groups) {
    const chosen = tests.filter((test) => (test.setting ?? 'default') === setting && startOf(test) === start);
    if (chosen.length === 0) continue;
    const broker = await start(configs);
    const runOne = async (test, isRetry) => {
      const start = Date.now();
      const log = join(logs, `${test.name.replace(/[^\w.-]+/g, '_')}${isRetry ? '.retry' : ''}.log`);
      const result = await runTest(suite, test, broker, installDir, log);
      const flake = isRetry && result.verdict !== 'fails' ? results.get(test.name).why : undefined;
      results.set(test.name, { ...result, flake });
      const seconds = ((Date.now() - start) / 1000).toFixed(1);
      const lines = [
        suite.name,
        side.name,
        test.name,
        isRetry && 'RETRIED alone:',
        result.verdict,
        `in ${seconds} s`,
        result.why && `(${result.why})`,
      ];
      console.log(lines.filter(Boolean).join(' ') + (result.verdict === 'fails' ? `\n    ${log}` : ''));
    };
    await atOnce(
      suite.atOnce,
      chosen.filter((test) => !test.alone),
      (test) => runOne(test),
    );
    for (const test of chosen.filter((test) => test.alone)) await runOne(test);
    const failed = chosen.filter(
      (test) => !test.alone && suite.atOnce > 1 && results.get(test.name).verdict === 'fails',
    );
    for (const test of failed) await runOne(test, true);
    await broker.stop();
  }
  return results;
}

/** A test that also runs on one broker. */
const onThree = (test) => ({ ...test, name: `${test.name} on three brokers`, onThree: true });

/** Runs a suite and returns the unexplained differences. */
async function runSuite(suite, wanted, { ours }) {
  const installDir = join(TARGET, 'suites', suite.installation ?? suite.name);
  installOnce(
    installDir,
    suite.locks.map((file) => join(HERE, suite.name, file)),
    suite.install,
  );
  const all = (await suite.tests(installDir)).flatMap((test) =>
    suite.three?.test(test.name) && !test.secured ? [test, onThree(test)] : [test],
  );
  const tests = all.filter((test) => wanted.length === 0 || wanted.some((part) => test.name.includes(part)));
  if (tests.length === 0) {
    throw new Error(`no test has this name; the tests are ${all.map((test) => test.name).join(', ')}`);
  }
  const kafkaResults = ours ? readTable(suite.name) : await runTests(suite, tests, KAFKA, installDir);
  const ourResults = await runTests(suite, tests, OURS, installDir);
  const rows = tests.map(({ name }) => {
    const kafka = kafkaResults.get(name) ?? { verdict: 'unknown' };
    const ours = ourResults.get(name);
    const differs = kafka.verdict === 'passes' && ours.verdict !== 'passes';
    return { name, kafka, ours, differs, explained: suite.explained[name], note: suite.notes[name] };
  });
  if (!ours) writeTable(suite, all, rows);
  const count = (verdict) => rows.filter((row) => row.ours.verdict === verdict).length;
  console.log(
    `${suite.name}: ours passes ${count('passes')} of ${rows.length}, fails ${count('fails')}, skips ${count('skipped')}; ` +
      `Apache Kafka passes ${rows.filter((row) => row.kafka.verdict === 'passes').length}${ours ? ' (recorded)' : ''}`,
  );
  return [
    ...rows
      .filter((row) => row.differs && !row.explained)
      .map((row) => `${row.name}: Apache Kafka passes, ours ${row.ours.verdict}: ${row.ours.why ?? ''}`),
    ...rows
      .filter((row) => row.ours.flake && !suite.flaky[row.name])
      .map((row) => `${row.name}: ours passes only on a retry, after: ${row.ours.flake}`),
    ...rows
      .filter((row) => row.kafka.flake && !suite.flaky[row.name])
      .map((row) => `${row.name}: Apache Kafka passes only on a retry; add it to \`flaky\``),
    ...rows
      .filter((row) => row.kafka.verdict === 'unknown')
      .map((row) => `${row.name}: not in docs/project/suites.md; run the suite without --ours`),
    ...rows
      .filter((row) => !row.differs && row.explained && row.kafka.verdict === 'passes')
      .map((row) => `${row.name}: passes; remove it from \`explained\``),
  ];
}

function help(suites) {
  console.log('cargo xtask suites [--ours] [SUITE[:TEST]]...\n');
  for (const suite of suites.values()) console.log(`  ${suite.name.padEnd(16)} ${suite.about}`);
  console.log('\n  --ours           run only `shore serve`, and compare with the results in docs/project/suites.md');
}

const suites = await loadSuites();
const args = process.argv.slice(2);
const options = { ours: args.includes('--ours') };
const names = args.filter((arg) => !arg.startsWith('--'));
const unknown =
  names.find((name) => !suites.has(name.split(':')[0])) ?? args.find((arg) => arg.startsWith('--') && arg !== '--ours');
if (unknown) {
  if (unknown !== 'help' && unknown !== '--help') console.error(`unknown suite or option ${unknown}\n`);
  help(suites);
  process.exit(unknown.endsWith('help') ? 0 : 2);
}

const failures = [];
for (const suite of suites.values()) {
  const wanted = names.filter((name) => name.split(':')[0] === suite.name).map((name) => name.split(':')[1] ?? '');
  if (names.length > 0 && wanted.length === 0) continue;
  const programs = missingPrograms(suite.needs);
  const missing = programs ? `${programs} not found` : !options.ours && kafkaMissing();
  if (missing) {
    failures.push(`${suite.name} FAILED: ${missing}`);
    continue;
  }
  try {
    const differences = await runSuite(suite, wanted, options);
    failures.push(...differences.map((line) => `${suite.name} FAILED: ${line}`));
  } catch (error) {
    failures.push(`${suite.name} FAILED: ${error.stack}`);
  }
}
if (failures.length > 0) console.log(`\n${failures.join('\n')}`);
process.exit(failures.length > 0 ? 1 : 0);
