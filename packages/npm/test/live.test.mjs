// The port of `--ui`, and the paths for tests on that of `--http`. tests/web/live.spec.mjs tests the page itself.

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';

import { freePort } from '../../../tests/oracle/brokers.mjs';
import { KafkaShore } from '../dist/node.js';
import { HOSTS, startHost } from './serve.mjs';

const home = mkdtempSync(join(tmpdir(), 'kafka-shore-live-'));
after(() => rmSync(home, { recursive: true, force: true }));
// A development build has no page.
process.env.SHORE_PAGE = join(home, 'page');
mkdirSync(process.env.SHORE_PAGE);
writeFileSync(join(process.env.SHORE_PAGE, 'index.html'), '<html><title>kafka-shore</title>');
writeFileSync(join(home, 'secret.txt'), 'secret');

/** Unlike `fetch`, this sends any path and any header. */
async function send(url, line, headers, body) {
  const [method, path] = line.split(' ');
  const [response] = await once(http.request(url, { method, path, headers, agent: false }).end(body), 'response');
  return { status: response.statusCode, body: await text(response) };
}

for (const host of Object.keys(HOSTS)) {
  test(`${host}: the page's port needs its token, its host and its origin`, async (context) => {
    const { fields, stop } = await startHost(host, ['--port', '0', '--ui']);
    context.after(stop);
    const { origin, searchParams, hostname } = new URL(fields.ui);
    assert.equal(hostname, '127.0.0.1');
    const token = searchParams.get('token');
    const bearer = { Authorization: `Bearer ${token}` };
    const cases = [
      [`GET /?token=${token}`, {}, 200],
      ['GET /', {}, 403],
      [`GET /?token=${token.slice(1)}`, {}, 403],
      [`GET /?token=${token}`, { Host: 'evil.example' }, 403],
      ['GET /simulator/', {}, 200],
      ['GET /simulator/../secret.txt', {}, 404],
      ['GET /api/advice', bearer, 200],
      ['GET /api/advice', {}, 403],
      [`GET /api/advice?token=${token}`, {}, 403],
      ['GET /api/advice', { ...bearer, Origin: 'http://evil.example' }, 403],
      ['GET /api/advice', { ...bearer, Host: 'evil.example' }, 403],
      ['POST /api/messages', {}, 403],
      ['POST /api/messages', bearer, 400],
      ['POST /actions', bearer, 405],
    ];
    for (const [line, headers, status] of cases) {
      assert.equal((await send(origin, line, headers)).status, status, `${line} ${JSON.stringify(headers)}`);
    }
  });

  test(`${host}: the token of a fixed port is private, and survives a restart`, async () => {
    const port = await freePort();
    const urls = [];
    for (let start = 0; start < 2; start += 1) {
      const { fields, stop } = await startHost(host, ['--port', '0', '--ui', port], { HOME: home });
      urls.push(fields.ui);
      assert.equal(await stop(), 0);
    }
    assert.equal(urls[0], urls[1]);
    assert.equal(statSync(join(home, `.kafka-shore/ui-token-${port}`)).mode & 0o077, 0);
  });

  test(`${host}: a test reads records and lags over HTTP, and resets the cluster`, async (context) => {
    const { fields, stop } = await startHost(host, '--port 0 --http 0 --http-auth a:b --topic kept:2'.split(' '));
    context.after(stop);
    const transcript = [
      ['POST /actions', 'create-topic name=orders', 200],
      ['POST /actions', 'send topic=orders key=a header.trace=7', 200],
      ['POST /actions', 'send topic=orders value=b', 200],
      ['POST /actions', 'reset-offsets group=billing topic=orders offset=1', 200],
      ['GET /records/orders/0', '', 200, '"key":"YQ==","value":null,"headers":[["trace","Nw=="]]'],
      ['GET /records/orders/0?from=2', '', 200, '{"records":[],"next":2,"end":2,"partitions":1}'],
      ['GET /records/orders/1', '', 400, 'orders has no partition 1'],
      ['GET /records/orders/0?form=2', '', 400, 'Use GET /records'],
      [
        'GET /lag/billing',
        '',
        200,
        '{"members":0,"partitions":[{"topic":"orders","partition":0,"lag":1,"committed":1}]}',
      ],
      ['GET /advice', '', 200, '[]'],
      ['GET /reset', '', 405],
      ['POST /reset', '', 200],
      ['GET /records/orders/0', '', 404, 'There is no topic orders'],
      ['GET /lag/billing', '', 404, 'There is no group billing'],
      ['GET /records/kept/1', '', 200, '"partitions":2'],
    ];
    for (const [line, body, status, part = ''] of transcript) {
      const response = await send(fields.http, line, { Authorization: `Basic ${btoa('a:b')}` }, body || undefined);
      assert.ok(response.status === status && response.body.includes(part), `${line}: ${response.body}`);
    }
    assert.equal((await send(fields.http, 'POST /reset', {})).status, 401);
  });

  test(`${host}: a request for a lag waits for the commits that are in progress`, async (context) => {
    const { fields, stop } = await startHost(
      host,
      '--port 0 --http 0 --http-auth a:b --brokers 2 --topic a:2'.split(' '),
    );
    context.after(stop);
    const call = (line, body) => send(fields.http, line, { Authorization: `Basic ${btoa('a:b')}` }, body);
    await call('POST /actions', 'reset-offsets group=billing topic=a offset=0');
    for (const node of [1, 2]) await call('POST /actions', `slow-disk node=${node} latency=20ms`);
    await call('POST /actions', 'add-producer name=shop topic=a rate=100 transactional-id=shop transaction-records=1');
    let lag = 0;
    while (lag < 5) {
      const { status, body } = await call('GET /lag/billing');
      assert.equal(status, 200, body);
      lag = JSON.parse(body).partitions.reduce((sum, partition) => sum + partition.lag, 0);
    }
  });

  test(`${host}: those paths neither bypass ACLs nor delete files`, async (context) => {
    const cases = [
      ['--user alice:secret --acls', ['POST /reset', 'GET /records/a/0', 'GET /lag/a', 'GET /advice'], 403],
      [`--data ${join(home, host)}`, ['POST /reset'], 409],
    ];
    for (const [options, lines, status] of cases) {
      const { fields, stop } = await startHost(host, `--port 0 --http 0 ${options}`.split(' '));
      context.after(stop);
      const headers = { Authorization: `Basic ${btoa(fields['http-auth'])}` };
      for (const line of lines) assert.equal((await send(fields.http, line, headers)).status, status, line);
    }
  });
}

test('npx: the broker stops when the shell of npx is killed', async () => {
  const shell = spawn('sh', ['-c', `${HOSTS.npx.program.join(' ')} --port 0; true`], {
    env: { ...process.env, npm_command: 'exec' },
  });
  await once(shell.stdout, 'data');
  shell.kill();
  await once(shell.stdout, 'end');
});

test('npx: the command line of the native program works too', () => {
  const [node, cli] = HOSTS.npx.program;
  const { stdout } = spawnSync(node, [cli, 'serve', '--port', '0', '--stop-at-eof'], { encoding: 'utf8' });
  assert.match(stdout, /^shore ready/);
});

test('a binary without the page says how to get it', async () => {
  await assert.rejects(startHost('native', ['--port', '0', '--ui'], { SHORE_PAGE: '' }), /2,.*cargo xtask binary/);
});

test("advice finds the mistakes of the package's clients, until a reset", async (context) => {
  const shore = await KafkaShore.create({ clock: 'auto' });
  context.after(() => shore.close());
  const url = await shore.ui();
  for (const idempotent of [false, true]) {
    await shore.createTopic('orders');
    shore.fail({ api: 'Produce', error: 'REQUEST_TIMED_OUT', applied: true });
    const producer = shore.kafka({ clientId: 'shop' }).producer({ idempotent });
    await producer.connect();
    await producer.send({ topic: 'orders', messages: [{ value: 'two apples' }] });
    await producer.disconnect();
    const found = (await shore.advice()).map(({ check, client, setting }) => [check, client, setting]);
    assert.deepEqual(
      found,
      idempotent ? [] : [['duplicates-from-retries', 'shop', 'kafka.producer({ idempotent: true })']],
    );
    await shore.reset();
    assert.equal((await fetch(url)).status, 200);
  }
});

test('a missed session timeout is resolved only after the consumer has recovered', async (context) => {
  const shore = await KafkaShore.create({ clock: 'auto' });
  context.after(() => shore.close());
  await shore.createTopic('orders');
  const kafka = shore.kafka({ clientId: 'billing', logLevel: 0 });
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ value: 'two apples' }] });
  const consumer = kafka.consumer({ groupId: 'billing' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  const handlerMillis = [300_000];
  await consumer.run({ eachMessage: () => shore.sleep(handlerMillis.pop() ?? 0) });
  const states = [];
  for (const millis of [60_000, 180_000, 120_000, 120_000]) {
    await shore.sleep(millis);
    states.push((await shore.advice()).map(({ check, resolved }) => `${check} ${resolved}`).join());
  }
  const open = 'session-timeout false';
  assert.deepEqual(states, [open, open, open, 'session-timeout true']);
});

test('advice finds a topic name that differs only in case', async (context) => {
  const shore = await KafkaShore.create({ clock: 'auto' });
  context.after(() => shore.close());
  const kafka = shore.kafka({ clientId: 'billing', logLevel: 0 });
  for (const topic of ['orders', 'Orders']) await shore.createTopic(topic);
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ value: 'two apples' }] });
  const consumer = kafka.consumer({ groupId: 'billing' });
  await consumer.connect();
  await consumer.subscribe({ topic: 'Orders' });
  await consumer.run({ eachMessage: async () => {} });
  await shore.sleep(20_000);
  const titles = (await shore.advice()).map(({ title }) => title);
  assert.deepEqual(titles, ['billing subscribes to Orders, but billing writes to orders']);
});

const MINUTES = 60_000;
const failOn = (value) => (message) => assert.notEqual(`${message.value}`, value);

/** `handle` gets each record. By default, `orders` gets two per second, whose values count from 0. */
const SERVICES = [
  { name: 'a correct consumer' },
  { name: 'a handler that fails', handle: failOn('30'), expected: ['billing is stuck at offset 30 of orders-0'] },
  {
    name: 'a handler that fails in a backlog',
    backlog: 300,
    handle: (message) => assert.notEqual(message.offset, '30'),
    expected: ['billing is stuck at offset 30 of orders-0'],
  },
  { name: 'no commits', run: { autoCommit: false }, expected: ['billing reads, but does not commit'] },
  {
    name: 'a slow handler',
    millis: 700,
    run: { autoCommitInterval: 5000 },
    expected: ['The lag of billing keeps growing'],
  },
  { name: 'a consumer that catches up', backlog: 1000, millis: 300 },
  {
    name: 'a consumer that catches up with frequent commits',
    backlog: 1000,
    millis: 300,
    run: { autoCommitInterval: 5000 },
  },
  { name: 'the back-off of a retry topic', topic: 'orders-retry-1', handle: failOn('30') },
  { name: 'a mistyped topic', alsoTo: 'ordres', expected: ['shop writes to ordres, but there is also orders'] },
  { name: 'numbered topics', topic: 'orders-1', alsoTo: 'orders-2' },
];

for (const { name, topic = 'orders', backlog = 0, millis = 0, handle, run, alsoTo, expected = [] } of SERVICES) {
  test(`advice about ${name}`, async (context) => {
    const shore = await KafkaShore.create({ clock: 'auto' });
    context.after(() => shore.close());
    await shore.createTopic(topic);
    const producer = shore.kafka({ clientId: 'shop', logLevel: 0 }).producer();
    await producer.connect();
    if (backlog) await producer.send({ topic, messages: Array(backlog).fill({ value: 'old' }) });
    const consumer = shore.kafka({ clientId: 'biller', logLevel: 0 }).consumer({ groupId: 'billing' });
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    const eachMessage = async ({ message, heartbeat }) => {
      handle?.(message);
      await shore.sleep(millis);
      await heartbeat();
    };
    await consumer.run({ ...run, eachMessage });
    for (let number = 0; number * 500 < 2.5 * MINUTES; number += 1) {
      await producer.send({ topic, messages: [{ value: `${number}` }] });
      if (alsoTo && number % 20 === 0) await producer.send({ topic: alsoTo, messages: [{ value: 'lost' }] });
      await shore.sleep(500);
    }
    // A handler that fails also restarts its consumer.
    const findings = (await shore.advice()).filter(({ check }) => !(handle && check === 'repeated-rebalances'));
    assert.deepEqual(
      findings.map(({ title }) => title),
      expected,
    );
    for (let request = 0; request < 5; request += 1) {
      await shore.sleep(700);
      const resolved = (await shore.advice()).filter(({ check, resolved }) => check === 'growing-lag' && resolved);
      assert.deepEqual(resolved, [], 'a request between two checks resolves nothing');
    }
    const stuck = findings.find(({ record }) => record);
    if (!stuck) return;
    await consumer.disconnect();
    const isResolved = async () => (await shore.advice()).find(({ record }) => record).resolved;
    await shore.sleep(10 * MINUTES);
    assert.equal(await isResolved(), false);
    await shore.actions.setOffsets({ group: 'billing', topic, offset: { 0: stuck.record.offset + 1 } });
    assert.equal(await isResolved(), true);
  });
}
