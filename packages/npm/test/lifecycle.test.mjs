// The lifecycle of a cluster: sockets, reset, close, listen, crashes, and the end of the process.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import net from 'node:net';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { failNextClockReading } from './failing-clock.mjs';
import {
  ClosedError,
  CoreFailedError,
  InvalidOptionError,
  InvalidUriError,
  KafkaShore,
  ListenError,
  UnsupportedError,
} from '../dist/node.js';
import { apiVersionsRequest, dial, readApiVersions } from './frames.mjs';
import { connected, consume, kafka, producer } from './kafka.mjs';

async function withShore(use, uri = 'memory://', options) {
  const shore = await KafkaShore.create(uri, options);
  try {
    return await use(shore);
  } finally {
    await shore.close();
  }
}

test('frames may arrive in parts or several at once', () =>
  withShore(async (shore) => {
    const frame = apiVersionsRequest(7);
    for (let split = 0; split <= frame.length; split++) {
      const { socket, next } = dial(shore);
      socket.write(frame.subarray(0, split));
      if (split % 2) await new Promise(setImmediate);
      socket.write(frame.subarray(split));
      const { data } = await next();
      assert.ok(Buffer.isBuffer(data));
      const { correlationId, errorCode, versions } = readApiVersions(data);
      assert.deepEqual([correlationId, errorCode, versions.has(18)], [7, 0, true]);
      socket.end();
    }
    const { socket, next } = dial(shore);
    socket.write(Buffer.concat([apiVersionsRequest(1), apiVersionsRequest(2), apiVersionsRequest(3).subarray(0, 5)]));
    socket.write(apiVersionsRequest(3).subarray(5).toString('latin1'), 'binary');
    for (const expected of [1, 2, 3]) assert.equal(readApiVersions((await next()).data).correlationId, expected);
    socket.end();
  }));

test('a buffer can be reused as soon as write has returned', () =>
  withShore(async (shore) => {
    const { socket, next } = dial(shore);
    const frame = apiVersionsRequest(5);
    socket.write(frame);
    frame.fill(0xff);
    assert.equal(readApiVersions((await next()).data).correlationId, 5);
    socket.end();
  }));

test('a connection that does not speak Kafka is closed, and the log has the reason', () =>
  withShore(async (shore) => {
    const lines = [];
    shore.on('log', (line) => lines.push(line));
    const { socket, next } = dial(shore);
    socket.write(Buffer.from('GET / HTTP/1.1\r\n\r\n'));
    assert.deepEqual(await next(), { end: true });
    assert.ok(socket.destroyed);
    assert.match(lines.join('\n'), /HTTP/);
  }));

test('an error in a listener is uncaught and does not disturb the cluster', () => {
  const { status, stdout, stderr } = runScript(`
    import { apiVersionsRequest, dial, readApiVersions } from ${JSON.stringify(new URL('./frames.mjs', import.meta.url).href)};
    process.on('uncaughtException', ({ message }) => console.log(message));
    const shore = await KafkaShore.create('memory://');
    const first = dial(shore);
    first.socket.on('data', () => {
      throw new Error('from the listener');
    });
    first.socket.write(apiVersionsRequest(1));
    await first.next();
    const { socket, next } = dial(shore);
    socket.write(apiVersionsRequest(2));
    console.log(readApiVersions((await next()).data).correlationId);
    socket.end();
    first.socket.end();
  `);
  assert.deepEqual([status, stdout, stderr], [0, 'from the listener\n2\n', '']);
});

test('reset ends connections and starts an empty cluster', () =>
  withShore(async (shore) => {
    const client = kafka(shore);
    await shore.createTopic('before');
    const { socket, next } = dial(shore);
    await shore.reset();
    assert.deepEqual(await next(), { end: true });
    assert.ok(socket.destroyed);
    await connected(client.admin(), async (admin) => {
      assert.deepEqual(await admin.listTopics(), []);
      await admin.createTopics({ topics: [{ topic: 'before' }] });
    });
    assert.deepEqual(await consume(client, 'group', 'before', 0), []);
  }));

test('a socket that connects during a reset is served by the new cluster', () =>
  withShore(async (shore) => {
    const reset = shore.reset();
    const { socket, next } = dial(shore);
    socket.write(apiVersionsRequest(9));
    const event = await next();
    // If it connected before the old cluster ended, it ended with the old cluster.
    if (event.end) assert.ok(socket.destroyed);
    else assert.equal(readApiVersions(event.data).correlationId, 9);
    await reset;
    const after = dial(shore);
    after.socket.write(apiVersionsRequest(10));
    assert.equal(readApiVersions((await after.next()).data).correlationId, 10);
  }));

test('two clusters of one process are independent', () =>
  withShore((one) =>
    withShore(async (other) => {
      assert.notEqual(one.clusterId, other.clusterId);
      await Promise.all([one.createTopic('one'), other.createTopic('other')]);
      for (const [shore, topic] of [
        [one, 'one'],
        [other, 'other'],
      ]) {
        await connected(kafka(shore).admin(), async (admin) => assert.deepEqual(await admin.listTopics(), [topic]));
      }
      await one.close();
      await connected(kafka(other).admin(), async (admin) => assert.deepEqual(await admin.listTopics(), ['other']));
    }),
  ));

test('close ends connections, may be called again, and is what await using calls', async () => {
  const shore = await KafkaShore.create('memory://');
  const { socket, next } = dial(shore);
  await Promise.all([shore.close(), shore.close()]);
  await shore[Symbol.asyncDispose]();
  assert.deepEqual(await next(), { end: true });
  assert.ok(socket.destroyed);
  for (const use of [() => shore.reset(), () => shore.listen(), async () => dial(shore)]) {
    await assert.rejects(use, (error) => error instanceof ClosedError && error.code === 'CLOSED');
  }
});

test('createTopic rejects with the error code of Kafka', () =>
  withShore(async (shore) => {
    await shore.createTopic('there');
    await assert.rejects(shore.createTopic('there'), { code: 'BROKER_ERROR', errorCode: 36 });
    await assert.rejects(shore.createTopic('a b'), { code: 'BROKER_ERROR', errorCode: 17 });
  }));

test('errors about invalid arguments name valid ones', async () => {
  const cases = [
    ['memory', InvalidUriError, /memory:\/\//],
    ['redis://x', InvalidUriError, /file:\/\/directory/],
    ['memory://x', InvalidUriError, /no name/],
    ['file://', InvalidUriError, /directory/],
    ['idb://', InvalidUriError, /idb:\/\/orders/],
    [5, InvalidUriError, /not number/],
    ['idb://x', UnsupportedError, /file:\/\//],
  ];
  for (const [uri, type, message] of cases) {
    await assert.rejects(
      KafkaShore.create(uri),
      (error) => error instanceof type && message.test(error.message),
      String(uri),
    );
  }
  const options = [
    [{ retention: 1 }, /no option 'retention'.*config/],
    [{ durability: 'always' }, /'memory' or 'written' or 'synced'/],
    [{ memoryBytes: '1G' }, /memoryBytes must be a whole number/],
    [{ config: { 'num.partitions': 0 } }, /num\.partitions/],
    [{ config: { 'log.dirs': '/data' } }, /log\.dirs/],
  ];
  for (const [invalid, message] of options) {
    await assert.rejects(
      KafkaShore.create('memory://', invalid),
      (error) => error instanceof InvalidOptionError && message.test(error.message),
    );
  }
});

test('clients over TCP and in the process use the same cluster', () =>
  withShore(async (shore) => {
    await shore.createTopic('kept', { partitions: 1 });
    const { host, port, close } = await shore.listen();
    assert.deepEqual(shore.brokers, [`${host}:${port}`]);
    const outside = kafka(shore, { socketFactory: undefined });
    await connected(producer(outside), (sender) => sender.send({ topic: 'kept', messages: [{ value: 'over TCP' }] }));
    const [record] = await consume(kafka(shore), 'inside', 'kept', 1);
    assert.equal(record.value.toString(), 'over TCP');
    await assert.rejects(shore.listen(), ListenError);
    await close();
    await assert.rejects(new Promise((resolve, reject) => net.connect(port, host, resolve).on('error', reject)));
  }));

test('listening on a port in use fails and names the port', () =>
  withShore((one) =>
    withShore(async (other) => {
      const { port } = await one.listen();
      await assert.rejects(
        other.listen({ port }),
        (error) => error instanceof ListenError && error.message.includes(`port ${port}`),
      );
      await other.listen();
    }),
  ));

test('too many connections and too large frames are closed', () =>
  withShore(async (shore) => {
    const { host, port } = await shore.listen({ maxConnections: 1 });
    const dialTcp = () =>
      new Promise((resolve) => {
        const socket = net.connect(port, host, () => resolve(socket));
      });
    const closed = (socket) => new Promise((resolve) => socket.resume().on('close', resolve));
    const first = await dialTcp();
    await closed(await dialTcp());
    first.write(Buffer.from([0x7f, 0xff, 0xff, 0xff, 0]));
    await closed(first);
  }));

test('a crash ends one cluster, which restarts on its store', () =>
  withShore((crashing) =>
    withShore(async (other) => {
      await Promise.all([crashing.createTopic('kept'), other.createTopic('kept')]);
      const failed = new Promise((resolve) => crashing.on('error', resolve));
      const { socket, next } = dial(crashing);
      // The core reads the clock in each iteration. If that throws, the core is left as after a panic.
      failNextClockReading();
      socket.write(apiVersionsRequest(1));
      assert.ok((await failed) instanceof CoreFailedError);
      assert.deepEqual(await next(), { end: true });
      for (const shore of [crashing, other]) await assert.rejects(shore.createTopic('kept'), { errorCode: 36 });
    }),
  ));

test('all clusters of a process share the core of the first call', () => {
  const { status, stdout, stderr } = runScript(`
    import { readFileSync } from 'node:fs';
    const wasm = () => readFileSync(${JSON.stringify(fileURLToPath(new URL('../dist/kafka-shore.wasm', import.meta.url)))});
    for (let i = 0; i < 2; i++) await (await KafkaShore.create('memory://', { wasm: wasm() })).close();
    const response = new Response(wasm());
    for (let i = 0; i < 2; i++) await (await KafkaShore.create('memory://', { wasm: response })).close();
    await (await KafkaShore.create('memory://')).close();
    await KafkaShore.create('memory://', { wasm: wasm().subarray(1) }).catch((error) => console.log(error.code));
  `);
  assert.deepEqual([status, stdout, stderr], [0, 'INVALID_OPTION\n', '']);
});

test('the index page of a development server gives a hint for Vite', async () => {
  const wasm = new Response('<!doctype html>', { headers: { 'Content-Type': 'text/html' } });
  await assert.rejects(KafkaShore.create('memory://', { wasm }), /an HTML page instead. With Vite, set optimizeDeps/);
});

test('an open cluster in memory does not keep the process alive', () => {
  const { status, stdout, stderr } = runScript(`
    const shore = await KafkaShore.create('memory://');
    await shore.createTopic('t');
    console.log('done');
  `);
  assert.deepEqual([status, stdout, stderr], [0, 'done\n', '']);
});

function runScript(script) {
  const entry = JSON.stringify(new URL('../dist/node.js', import.meta.url).href);
  const code = `import { KafkaShore } from ${entry};\n${script}`;
  return spawnSync(process.execPath, ['--input-type=module', '--eval', code], { encoding: 'utf8', timeout: 120_000 });
}
