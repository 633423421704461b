// Plays the transcript of the terminal's kcat with the real kcat, against `shore serve`, and compares the output.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HOSTS, serve } from '../../packages/npm/test/serve.mjs';

/** Output that differs between any two runs or clusters, and what replaces it. */
const PLACEHOLDERS = [
  [/^Hint: .*\n/gm, ''],
  [/\b(localhost|n\d):\d+/g, 'ADDRESS'],
  [/memberid [\w-]+/g, 'memberid ID'],
  [/"ts":\d+/g, '"ts":TIME'],
  // Brokers name a random one of them as the controller.
  [/ \(controller\)$/gm, ''],
  [/"controllerid":\d+/g, '"controllerid":ID'],
  // The terminal ends an incomplete line.
  [/\s+$/, ''],
  [/ +$/gm, ''],
];

const transcript = readFileSync(new URL('../../crates/sim/tests/it/terminal/kcat.txt', import.meta.url), 'utf8');
const [, , ...entries] = transcript.split(/^\$ /m);
const cluster = await serve({ brokers: 3, config: { 'group.initial.rebalance.delay.ms': 0 } });
const directory = mkdtempSync(join(tmpdir(), 'shore-kcat-'));
try {
  for (const entry of entries) {
    const [command, ...lines] = entry.split('\n');
    const expected = normalize(lines.join('\n'));
    const actual = run(command);
    if (actual === expected) continue;
    console.error(`$ ${command}\n--- the terminal\n${expected}\n--- the real kcat\n${actual}\n`);
    process.exitCode = 1;
  }
  console.log(`kcat: compared ${entries.length} commands`);
} finally {
  await cluster.close();
  rmSync(directory, { recursive: true });
}

function run(command) {
  const [broker] = cluster.brokers;
  // Unbuffered output keeps the order of the two streams.
  const script = `exec 2>&1
    B="-b ${broker}"
    kcat() { command kcat -u "$@"; }
    kafka-topics() { "${HOSTS.native.program[0]}" topics "$@"; }
    ${command.replace('localhost:9092', broker)}`;
  const options = { cwd: directory, encoding: 'utf8', timeout: 60_000, env: { ...process.env, LC_ALL: 'C' } };
  return normalize(spawnSync('bash', ['-c', script], options).stdout);
}

function normalize(output) {
  return PLACEHOLDERS.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), output);
}
