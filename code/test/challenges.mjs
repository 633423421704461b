// Tests the challenges whose solution is a program: node challenges.mjs [--seeds COUNT] [--print] [NAME]...
//
// The first program must fail, the reference must pass, and each wrong solution must break its guarantee in at least 2
// of the page's 20 runs. Without --seeds, only the first program and a few runs of the reference are tested.
// Needs a build of the npm package.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { build } from 'esbuild';

const RUNS = 20;
const QUICK_SEEDS = 2;
const root = new URL('../../', import.meta.url);
const options = { seeds: { type: 'string' }, print: { type: 'boolean' } };
const { values: flags, positionals: names } = parseArgs({ options, allowPositionals: true });
const testProgram = await loadRuntime();

let tested = 0;
for (const path of readdirSync(new URL('lessons', root), { recursive: true }).sort()) {
  const name = basename(path, '.md');
  if (!path.endsWith('.md') || (names.length > 0 && !names.includes(name))) continue;
  const file = readFileSync(new URL(`lessons/${path}`, root), 'utf8');
  if (!file.includes('\n## System ')) continue;
  await check(parse(file));
  console.log(`ok ${name}`);
  tested += 1;
}
assert.ok(tested > 0, 'no challenge has such a name');
// The browser's platform keeps a MessageChannel open.
process.exit();

async function check(challenge) {
  const breaksAny = (run) => run.values.some(Boolean);
  const ofStart = await findRuns(challenge, challenge.program[1], RUNS, breaksAny, 1);
  assert.equal(ofStart.length, 1, 'the first program passes');
  const [failed] = await findRuns(challenge, challenge.reference, Number(flags.seeds ?? QUICK_SEEDS), breaksAny, 1);
  assert.ok(!failed, `the reference fails ${failed && describe(failed)}`);
  for (const { source, guarantee, description } of flags.seeds ? challenge.wrongSolutions : []) {
    const broken = await findRuns(challenge, source, RUNS, (run) => run.values[guarantee] > 0, 2);
    assert.equal(broken.length, 2, description);
  }
}

/** The first `limit` runs that match. */
async function findRuns(challenge, source, count, isMatch, limit) {
  const found = [];
  const enough = new Error('enough runs');
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const collect = (run) => {
    if (isMatch(run)) found.push(run);
    if (found.length === limit) throw enough;
  };
  await testProgram(challenge, source, numbers, collect).catch((error) => assert.equal(error, enough));
  if (flags.print && found.length > 0) console.log(describe(found.at(-1)));
  return found;
}

function describe({ number, steps }) {
  return [`run ${number}:`, ...steps.map(({ atMicros, text }) => `  ${Math.floor(atMicros / 1e6)} s  ${text}`)].join(
    '\n',
  );
}

/** Reads a file that the tests of crates/lesson have found valid. */
function parse(file) {
  const sections = (name) => file.split(/^## /m).filter((section) => section.startsWith(name));
  const directives = (text, name) =>
    [...text.matchAll(new RegExp(`^ *${name}: (.*)$`, 'gm'))].map(([, value]) => value);
  const code = (name) => /^```ts\n(.*?)^```/ms.exec(sections(name)[0])[1];
  const sourceFile = (name) => [sections(name)[0].split(/\s/)[1], code(name)];
  const reference = code('Solution');
  const readWrongSolution = (section) => {
    let source = reference;
    for (const [index, old] of directives(section, 'replace').entries()) {
      assert.ok(source.includes(old), `the reference has no ${old}`);
      source = source.replace(old, () => directives(section, 'with')[index]);
    }
    const guarantee = directives(file, 'guarantee').indexOf(directives(section, 'breaks')[0]);
    return { source, guarantee, description: section };
  };
  return {
    program: sourceFile('Program'),
    system: sourceFile('System'),
    test: code('Test'),
    brokers: Number(directives(file, 'brokers')[0] ?? 1),
    faults: directives(file, 'faults')[0].split(' '),
    checks: directives(file, 'check'),
    reference,
    wrongSolutions: sections('Wrong solution').map(readWrongSolution),
  };
}

/** Uses the browser's platform, so that the runs are those of the page. */
async function loadRuntime() {
  const contents = `
    export { testProgram } from './code/src/challenge/test.ts';
    export { browser } from './js/src/browser.ts';
    export { providePlatform, provideWasm } from './js/src/platform.ts';`;
  const bundle = new URL('target/code-challenges.mjs', root);
  await build({
    stdin: { contents, resolveDir: fileURLToPath(root) },
    bundle: true,
    format: 'esm',
    outfile: fileURLToPath(bundle),
  });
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
  runtime.provideWasm(async () => readFileSync(new URL('js/dist/kafka-shore.wasm', root)));
  return runtime.testProgram;
}
