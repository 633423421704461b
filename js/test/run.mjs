// Runs the tests of the built package. `cargo xtask test npm` builds it first.
//
//   npm test [-- [--all-projects] [NAME]...]      NAME: part of the name of a test file, or `packaging`
//
// With --all-projects, the tarball is tested in every consumer project instead of one.

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { packaging } from '../packaging/run.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const { values, positionals: names } = parseArgs({
  allowPositionals: true,
  options: { 'all-projects': { type: 'boolean' } },
});
const isWanted = (name) => names.length === 0 || names.some((part) => name.includes(part));

const files = readdirSync(here).filter((file) => file.endsWith('.test.mjs') && isWanted(file));
if (files.length === 0 && !isWanted('packaging')) throw new Error(`no test file has ${names.join(' or ')} in its name`);
if (files.length > 0) {
  const paths = files.map((file) => join(here, file));
  const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1' };
  // The limit also applies to a file as a whole, and the long run has one that takes longer.
  const minutes = process.env.SHORE_FIXED_RUNS ? 45 : 10;
  const flags = ['--test', '--test-reporter=spec', '--test-concurrency=2', `--test-timeout=${minutes * 60_000}`];
  const { status } = spawnSync(process.execPath, [...flags, ...paths], { stdio: 'inherit', env });
  if (status !== 0) process.exit(1);
}
if (isWanted('packaging')) await packaging({ all: values['all-projects'] });
