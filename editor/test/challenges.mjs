// Tests the challenges whose solution is a program: node challenges.mjs [--seeds COUNT] [--print] [NAME]...
//
// The first program must fail, the reference must pass, and each wrong solution must break its guarantee in at least 2
// of the page's 20 runs.
//
// With --seeds, the programs in JavaScript and in Python run in Chromium. Without it, Node tests only JavaScript: the
// first program, and a few runs of the reference. The test needs a build of the npm package.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { parseArgs } from 'node:util';

import { startInChromium, startInNode } from './runtime.mjs';

const RUNS = 20;
const QUICK_SEEDS = 2;
const root = new URL('../../', import.meta.url);
const options = { seeds: { type: 'string' }, print: { type: 'boolean' } };
const { values: flags, positionals: names } = parseArgs({ options, allowPositionals: true });
const runtime = flags.seeds ? await startInChromium() : await startInNode();

let tested = 0;
for (const path of readdirSync(new URL('lessons', root), { recursive: true }).sort()) {
  const name = basename(path, '.md');
  if (!path.endsWith('.md') || (names.length > 0 && !names.includes(name))) continue;
  const file = readFileSync(new URL(`lessons/${path}`, root), 'utf8');
  if (!file.includes('\n## System ')) continue;
  const { challenge, versions } = parse(file);
  assert.equal(versions.length, 2, `${name} needs a version in each language`);
  for (const version of flags.seeds ? versions : versions.slice(0, 1)) {
    const millis = await check(challenge, version);
    console.log(`ok ${name}, ${version.name}: ${millis.toFixed(0)} ms for each run of the reference`);
  }
  tested += 1;
}
assert.ok(tested > 0, 'no challenge has such a name');
await runtime.close();
// The browser's platform keeps a MessageChannel open.
process.exit();

/** Returns the mean time of the reference's runs. */
async function check(challenge, { name, first, reference, wrongSolutions }) {
  const findFailedRuns = async (source, search) => {
    const failed = await runtime.findFailedRuns(challenge, [name, source], search);
    if (flags.print && failed.length > 0) console.log(describe(failed.at(-1)));
    return failed;
  };
  const ofStart = await findFailedRuns(first, { count: RUNS, limit: 1 });
  assert.equal(ofStart.length, 1, `the first program in ${name} passes`);
  const count = Number(flags.seeds ?? QUICK_SEEDS);
  const startedAt = performance.now();
  const [failed] = await findFailedRuns(reference, { count, limit: 1 });
  const millis = (performance.now() - startedAt) / count;
  assert.ok(!failed, `the reference in ${name} fails ${failed && describe(failed)}`);
  for (const { source, guarantee, description } of flags.seeds ? wrongSolutions : []) {
    const broken = await findFailedRuns(source, { count: RUNS, limit: 2, guarantee });
    assert.equal(broken.length, 2, description);
  }
  return millis;
}

function describe({ number, steps }) {
  return [`run ${number}:`, ...steps.map(({ atMicros, text }) => `  ${Math.floor(atMicros / 1e6)} s  ${text}`)].join(
    '\n',
  );
}

/** Reads a file that the tests of crates/lesson have found valid. */
function parse(file) {
  const sections = (heading) => file.split(/^## /m).filter((section) => section.startsWith(heading));
  const directives = (text, name) =>
    [...text.matchAll(new RegExp(`^ *${name}: (.*)$`, 'gm'))].map(([, value]) => value);
  const codeOf = (section) => /^```\w+\n(.*?)^```/ms.exec(section)[1];
  const sourceFile = (section) => [section.split(/\s/)[1], codeOf(section)];
  const readVersion = ([name, first]) => {
    const suffix = name.endsWith('.py') ? ` ${name}\n` : '\n';
    const reference = codeOf(sections(`Solution${suffix}`)[0]);
    const readWrongSolution = (section) => {
      let source = reference;
      for (const [index, old] of directives(section, 'replace').entries()) {
        assert.ok(source.includes(old), `the reference has no ${old}`);
        source = source.replace(old, () => directives(section, 'with')[index]);
      }
      const guarantee = directives(file, 'guarantee').indexOf(directives(section, 'breaks')[0]);
      return { source, guarantee, description: section };
    };
    return { name, first, reference, wrongSolutions: sections(`Wrong solution${suffix}`).map(readWrongSolution) };
  };
  const challenge = {
    programs: sections('Program').map(sourceFile),
    systems: sections('System').map(sourceFile),
    test: codeOf(sections('Test')[0]),
    brokers: Number(directives(file, 'brokers')[0] ?? 1),
    faults: directives(file, 'faults')[0].split(' '),
    checks: directives(file, 'check'),
  };
  return { challenge, versions: challenge.programs.map(readVersion) };
}
