// Checks that the real kafka-node prints what the adapter of the editor must print.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SHORE } from '../../oracle/brokers.mjs';

const { BOOTSTRAP, CLIENT_HOME } = process.env;
const file = (name) => fileURLToPath(new URL(name, import.meta.url));

for (const [topic, partitions] of [
  ['one', '1'],
  ['three', '3'],
]) {
  execFileSync(SHORE, [
    'topics',
    '--bootstrap-server',
    BOOTSTRAP,
    '--create',
    '--topic',
    topic,
    '--partitions',
    partitions,
  ]);
}
const env = { ...process.env, NODE_PATH: join(CLIENT_HOME, 'node_modules') };
const output = execFileSync(process.execPath, [file('program.cjs')], { env, encoding: 'utf8', timeout: 60_000 });
assert.equal(output, readFileSync(file('program.txt'), 'utf8'));
console.log(`${output.trim().split('\n').length} lines are as expected`);
