// Compares the outputs in the recordings with those of the real programs, or rewrites them. See README.md.
import { appendFileSync, copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { startKafka } from '../oracle/brokers.mjs';
import { REFERENCE } from '../oracle/transcript.mjs';
import { installOnce, run } from '../programs.mjs';
import { startPostgres, startWorker } from './servers.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const TARGET = join(HERE, '../../target/connect');
const JAVA = ['-XX:TieredStopAtLevel=1', '-Duser.timezone=UTC', '-cp', join(TARGET, 'jars/lib/*')];
const RECORDINGS = ['transforms', 'sql', 'rest', 'errors', 'debezium'];
// Longer than a poll of the file source plus an offset flush.
const QUIET_MS = 2_200;
const DEBEZIUM_START_MS = 4_000;
const WILDCARDS = [
  [/("(?:commit|kafka_cluster_id|documentation|sequence)":")(?:[^"\\]|\\.)*/g, '$1*'],
  [/("(?:generation|discoverTimestamp|ts_[mun]s|ts_usec|lsn|lsn_proc|lsn_commit|txId)":)\d+/g, '$1*'],
  [/("trace":"(?:[^"\\]|\\[^n])*)(?:[^"\\]|\\.)*/g, '$1*'],
  [/(runId=)[\w-]+/g, '$1*'],
  [/(available connectors are: )[^"]*/g, '$1*'],
];

function normalize(line) {
  return WILDCARDS.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), line).trimEnd();
}

/** Waits until no topic has grown for QUIET_MS. */
async function settle(worker) {
  let count;
  let deadline = Infinity;
  while (Date.now() < deadline) {
    const previous = count;
    count = await worker.execute('count');
    if (count !== previous) deadline = Date.now() + QUIET_MS;
    await sleep(200);
  }
}

async function request(method, path, body) {
  const headers = { 'Content-Type': 'application/json' };
  const response = await fetch(`http://localhost:8083${path}`, { method, headers, body: body || undefined });
  if (response.ok && body.includes('PostgresConnector')) await sleep(DEBEZIUM_START_MS);
  return `${response.status} ${await response.text()}`;
}

function formatRecord({ key, value, headers }) {
  return `${key} | ${value} | ${headers}`;
}

/** Runs a step and returns its output lines. */
async function execute(step, { directory, worker, postgres, consumed }) {
  const [command, name, ...words] = step.split(' ');
  switch (command) {
    case 'sql':
      return postgres.execute(step.slice('sql '.length));
    case 'append':
      appendFileSync(join(directory, name), `${words.join(' ')}\n`);
      return [];
    case 'cat':
      return readFileSync(join(directory, name), 'utf8').split('\n').filter(Boolean);
    case 'produce':
      await worker.execute(step);
      return [];
    case 'consume': {
      const records = (await worker.execute(`read ${name}`)).filter(({ id }) => !consumed.has(id));
      for (const { id } of records) consumed.add(id);
      return records.map(formatRecord);
    }
    case 'latest': {
      const records = new Map((await worker.execute(`read ${name}`)).map((record) => [record.key, record]));
      return [...records.keys()].sort().map((key) => formatRecord(records.get(key)));
    }
    default:
      return [await request(command, name, words.join(' '))];
  }
}

async function recordTranscript(name, file) {
  const text = readFileSync(file, 'utf8');
  const directory = join(TARGET, name);
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  const postgres = text.includes('$ sql ') ? startPostgres() : null;
  const broker = name === 'sql' ? null : await startKafka(REFERENCE, { 'offsets.topic.num.partitions': 1 });
  const worker = broker && startWorker(directory, [...JAVA, join(HERE, 'Worker.java'), broker.address]);
  const context = { directory, worker, postgres, consumed: new Set() };
  const lines = [];
  try {
    if (worker) await settle(worker);
    for (const line of text.split('\n')) {
      if (/^(\$ |#|$)/.test(line)) lines.push(line);
      if (!line.startsWith('$ ')) continue;
      const output = await execute(line.slice(2), context);
      appendFileSync(join(directory, 'raw.log'), [line, ...output, ''].join('\n'));
      lines.push(...output.map(normalize));
      const isRead = /^\$ (GET|cat|consume|latest) /.test(line);
      const isRejected = /^[45]\d\d /.test(output[0]);
      if (worker && !isRead && !isRejected) await settle(worker);
    }
    writeFileSync(file, lines.join('\n'));
  } finally {
    await worker?.stop();
    await broker?.stop();
    await postgres?.stop();
  }
}

const { values, positionals: names } = parseArgs({ options: { update: { type: 'boolean' } }, allowPositionals: true });
installOnce(join(TARGET, 'jars'), [join(HERE, 'pom.xml')], (directory) => {
  copyFileSync(join(HERE, 'pom.xml'), join(directory, 'pom.xml'));
  run(directory, 'mvn', ['-q', '-B', 'dependency:copy-dependencies', '-DoutputDirectory=lib']);
});
for (const name of names.length > 0 ? names : RECORDINGS) {
  const committed = join(HERE, `${name}.txt`);
  const fresh = join(TARGET, `${name}.txt`);
  copyFileSync(committed, fresh);
  if (name === 'transforms') run(HERE, 'java', [...JAVA, 'Transforms.java', fresh]);
  else await recordTranscript(name, fresh);
  if (values.update) copyFileSync(fresh, committed);
  const isEqual = readFileSync(fresh).equals(readFileSync(committed));
  console.log(isEqual ? `${name}.txt is current` : `${committed} differs from ${fresh}; --update replaces it`);
  if (!isEqual) process.exitCode = 1;
}
