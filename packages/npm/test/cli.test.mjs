// The command line: its output and exit codes.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { connected, consume, kafka, producer } from './kafka.mjs';

const cli = fileURLToPath(new URL('../dist/cli.js', import.meta.url));
const base = mkdtempSync(join(tmpdir(), 'kafka-shore-cli-'));
after(() => rmSync(base, { recursive: true, force: true }));

/** Starts a broker and waits until it is ready. */
async function start(...args) {
  const child = spawn(process.execPath, [cli, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let stderr = '';
  child.stderr.on('data', (text) => (stderr += text));
  const line = await Promise.race([
    once(child.stdout, 'data').then(([text]) => String(text)),
    once(child, 'close').then(([code]) => Promise.reject(new Error(`ended with ${code}: ${stderr}`))),
  ]);
  const [, broker, cluster, data] = /^shore ready: (\S+) cluster=(\S+) data=(.*)\n$/.exec(line);
  return {
    child,
    address: broker,
    cluster,
    data,
    client: kafka({ brokers: [broker], socketFactory: () => undefined }, { socketFactory: undefined }),
    async stop() {
      child.kill('SIGINT');
      const [code] = await once(child, 'close');
      return [code, stderr];
    },
  };
}

function run(...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [cli, ...args], {
    encoding: 'utf8',
    timeout: 120_000,
  });
  return { status, stdout, stderr };
}

test('the broker serves clients over TCP, stores a directory and stops cleanly on Ctrl-C', async () => {
  const data = join(base, 'data');
  const args = ['--port=0', '--data', data, '--topic', 'orders:3', '--config', 'num.partitions=2'];
  const first = await start(...args);
  assert.equal(first.data, data);
  await connected(first.client.admin(), async (admin) => {
    await admin.createTopics({ topics: [{ topic: 'by.default' }] });
    const { topics } = await admin.fetchTopicMetadata();
    const counts = Object.fromEntries(topics.map(({ name, partitions }) => [name, partitions.length]));
    assert.deepEqual(counts, { orders: 3, 'by.default': 2 });
  });
  await connected(producer(first.client), (sender) => sender.send({ topic: 'orders', messages: [{ value: 'kept' }] }));
  assert.deepEqual(await first.stop(), [0, '']);
  const second = await start(...args);
  assert.equal(second.cluster, first.cluster);
  const [record] = await consume(second.client, 'group', 'orders', 1);
  assert.equal(String(record.value), 'kept');
  assert.deepEqual(await second.stop(), [0, '']);
});

test('a secured broker prints the settings for clients, and the tools connect with them', async (context) => {
  const args = '--port 0 --tls --user alice:hunter2 --topic t:1 --schema-registry 0';
  const acls = '--acls';
  const broker = await start(...`${args} ${acls}`.split(' '));
  context.after(() => broker.child.kill());
  const words = Object.fromEntries(broker.data.split(' ').map((word) => word.split('=')));
  const listTopics = (file) =>
    run('kafka-topics', '--bootstrap-server', broker.address, '--command-config', file, '--list');
  assert.match(listTopics(words['command-config']).stdout, /^t$/m);
  const withoutCa = join(base, 'without-ca.properties');
  writeFileSync(withoutCa, readFileSync(words['command-config'], 'utf8').replace(/^ssl.*/gm, ''));
  const refused = listTopics(withoutCa);
  assert.match(refused.stdout + refused.stderr, /SSL handshake failed/);

  const subjects = `${words['schema-registry']}/subjects`;
  assert.equal((await fetch(subjects)).status, 401);
  assert.equal(
    (await fetch(subjects, { headers: { Authorization: `Basic ${btoa(words['http-auth'])}` } })).status,
    200,
  );

  const [code, log] = await broker.stop();
  assert.equal(code, 0);
  assert.match(log, /Java:.*librdkafka:.*kafkajs:.*User:alice and User:schema-registry may do everything/s);
  assert.doesNotMatch(log, /hunter2/);
  assert.ok(!existsSync(words.ca) && !existsSync(words['command-config']));
});

// crates/cli has the tests of the parser itself.
test('an invalid command line has the exit code 2, and its error points to the help', () => {
  const cases = [
    [['--prot', '1'], /a similar argument exists: '--port'/],
    [['--port', 'http'], /expected a port from 0 to 65535/],
    [['--durability', 'synced'], /need --data/],
    [['--controller-port', '0'], /does not support --controller-port; use `shore serve`/],
  ];
  for (const [args, message] of cases) {
    const { status, stdout, stderr } = run(...args);
    assert.equal(status, 2, `${args}: ${stderr}`);
    assert.match(stderr, message);
    assert.match(stderr, /try '--help'/);
    assert.equal(stdout, '');
  }
});

test('each failure to start prints one line and has its own exit code', async (context) => {
  const busy = net.createServer();
  context.after(() => busy.close());
  await new Promise((resolve) => busy.listen(0, '127.0.0.1', resolve));
  const file = join(base, 'file');
  writeFileSync(file, '');
  const port = String(busy.address().port);
  const cases = [
    [['--config', 'num.partitions=many'], 2, /num.partitions/],
    [['--port', port], 3, new RegExp(`port ${port} on 127.0.0.1 is in use`)],
    [['--port', '0', '--listen', '203.0.113.1'], 3, /not an address of this machine/],
    [['--port', '0', '--data', file], 4, /cannot write to the directory/],
  ];
  for (const [args, code, message] of cases) {
    const { status, stdout, stderr } = run(...args);
    assert.equal(status, code, `${args}: ${stderr}`);
    assert.match(stderr, message);
    assert.equal(stderr.trim().split('\n').length, 1, stderr);
    assert.equal(stdout, '');
  }
});

test('a directory in use is refused, and the error names its holder', async () => {
  const data = join(base, 'used');
  const holder = await start('--port', '0', '--data', data);
  const { status, stderr } = run('--port', '0', '--data', data);
  assert.equal(status, 5);
  assert.match(stderr, /in use by process \d+/);
  assert.deepEqual(await holder.stop(), [0, '']);
});

test('help and version go to standard output', () => {
  assert.match(run('--help').stdout, /--topic <NAME:PARTITIONS>/);
  assert.match(run('--version').stdout, /^\d+\.\d+\.\d+\n$/);
});
