#!/usr/bin/env node
// Fills a cluster, exports it, and starts Apache Kafka on the result. That must have the same records, offsets, users
// and ACLs. The test needs no Docker: it runs the commands of the Compose file, with a loopback address for each service.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, openSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../programs.mjs';
import { freePort, javaOptions, SHORE, startShore } from './brokers.mjs';
import { REFERENCE } from './transcript.mjs';

const CLIENT = fileURLToPath(new URL('Exported.java', import.meta.url));
const SECURITY = '--user alice:alice-secret --user bob:bob-secret --acls'.split(' ');
const CASES = [
  { title: 'three brokers, stopped, with server.properties', brokers: 3 },
  // The page saves a cluster while it runs.
  {
    title: 'three brokers, killed, from an archive, with compose.yaml',
    brokers: 3,
    isArchive: true,
    usesCompose: true,
  },
  { title: 'one broker, with compose.yaml', brokers: 1, usesCompose: true },
];

async function check({ brokers, isArchive, usesCompose }, directory) {
  const callClient = (command, address) =>
    run(directory, 'java', [...javaOptions(REFERENCE), CLIENT, command, address]);
  const shore = await startShore({}, ['--brokers', brokers, ...SECURITY], join(directory, 'data'));
  callClient('fill', shore.address);
  const expected = callClient('describe', shore.address);
  for (const kind of ['record', 'offset', 'user', 'acl']) assert.match(expected, new RegExp(`^${kind} `, 'm'));
  await (isArchive ? shore.kill() : shore.end());
  if (isArchive) run(directory, 'tar', ['-cf', 'saved.tar', '-C', 'data', '.']);

  const port = await freePort();
  run(directory, SHORE, ['export', isArchive ? 'saved.tar' : 'data', 'kafka', '--port', port, '--super-user', 'alice']);
  const nodes = startNodes(join(directory, 'kafka'), usesCompose);
  try {
    assert.equal(callClient('describe', `localhost:${port}`), expected);
    callClient('continue', `localhost:${port}`);
    assert.deepEqual(nodes.map((node) => node.exitCode).filter(Boolean), []);
  } finally {
    await Promise.all(nodes.filter((node) => node.kill('SIGKILL')).map((node) => once(node, 'exit')));
  }
}

function startNodes(output, usesCompose) {
  const names = readdirSync(output).filter((name) => name.startsWith('node-'));
  const hosts = join(output, 'hosts');
  writeFileSync(hosts, ['localhost', ...names].map((name, index) => `127.0.0.${index + 1} ${name}\n`).join(''));
  const services = readFileSync(join(output, 'compose.yaml'), 'utf8').split(/^ {2}(?=node-)/m);
  return names.map((name) => {
    const service = services.find((text) => text.startsWith(`${name}:`));
    const words = service.match(/(?<=^ +- ).*/gm).map((word) => word.replace('/mnt/node', join(output, name)));
    const args = usesCompose ? words.slice(1) : [join(output, name, 'server.properties')];
    const log = openSync(join(output, `${name}.log`), 'a');
    const java = [`-Djdk.net.hosts.file=${hosts}`, ...javaOptions(REFERENCE), 'kafka.Kafka', ...args];
    return spawn('java', java, { stdio: ['ignore', log, log] });
  });
}

for (const testCase of CASES) {
  const directory = mkdtempSync(join(tmpdir(), 'shore-export-'));
  console.log(`${testCase.title} (logs in ${directory} after a failure)`);
  await check(testCase, directory);
  rmSync(directory, { recursive: true });
}
