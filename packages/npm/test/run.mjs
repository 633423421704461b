// Runs the tests of the built package. `cargo xtask test npm` builds it first.
//
//   npm test [-- NAME...]      NAME: part of the name of a test file

import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const here = fileURLToPath(new URL('.', import.meta.url));
const names = process.argv.slice(2);
const isWanted = (name) => names.length === 0 || names.some((part) => name.includes(part));

const files = readdirSync(here).filter((file) => file.endsWith('.test.mjs') && isWanted(file));
if (files.length === 0) throw new Error(`no test file has ${names.join(' or ')} in its name`);
const paths = files.map((file) => join(here, file));
const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1' };
// The limit also applies to a file as a whole, and the long run has one that takes longer.
const minutes = process.env.SHORE_FIXED_RUNS ? 45 : 10;
const flags = ['--test', '--test-reporter=spec', '--test-concurrency=2', `--test-timeout=${minutes * 60_000}`];
const { status } = spawnSync(process.execPath, [...flags, ...paths], { stdio: 'inherit', env });
process.exitCode = status ?? 1;
