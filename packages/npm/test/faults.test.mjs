// Rules, crashes, waits and the automatic clock.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';

import kafkajs from 'kafkajs';

import { KafkaShore } from '../dist/node.js';
import { until } from './until.mjs';

const LONG_TIMEOUT = { timeout: 60_000 };

/** A cluster with the topic `t`, and helpers for its clients. */
async function start(context, options = { clock: 'auto' }, kafkaConfig = {}) {
  const shore = await KafkaShore.create(options);
  context.after(() => shore.close());
  await shore.createTopic('t', { partitions: 2 });
  const kafkaOf = (clientId) => shore.kafka({ clientId, logLevel: 0, ...kafkaConfig });
  const producer = kafkaOf('shop').producer();
  await producer.connect();
  const send = (value = 'a', partition = 0) => producer.send({ topic: 't', messages: [{ value, partition }] });
  async function consume(eachMessage = () => {}, { clientId = 'billing', fromBeginning = true } = {}) {
    const consumer = kafkaOf(clientId).consumer({ groupId: 'g' });
    const values = [];
    await consumer.subscribe({ topic: 't', fromBeginning });
    await consumer.run({
      eachMessage: async (payload) => eachMessage(payload, values.push(String(payload.message.value))),
    });
    return { consumer, values };
  }
  return { shore, kafkaOf, producer, send, consume };
}

const valuesOf = (records) => records.map(({ value }) => String(value));

test('each effect of a rule, as a producer sees it', async (context) => {
  const { shore, send } = await start(context);
  // The method, its options, the records that one send leaves, and its error.
  const cases = [
    ['fail', { error: 'NOT_ENOUGH_REPLICAS', times: 2 }, 1],
    ['fail', { error: 'NOT_ENOUGH_REPLICAS', times: Infinity }, 0, 'NOT_ENOUGH_REPLICAS'],
    ['fail', { error: 'INVALID_RECORD', topic: 't', partition: 0, broker: 1 }, 0, 'INVALID_RECORD'],
    ['fail', { error: 'REQUEST_TIMED_OUT', applied: true }, 2],
    ['delay', { delay: 1_000 }, 1],
    ['dropRequest', {}, 1],
    ['dropRequest', { probability: 1 }, 0, 'KafkaJSRequestTimeoutError'],
    ['dropResponse', { clientId: 'shop' }, 2],
    ['closeConnection', {}, 1],
    ['closeConnection', { applied: true, times: 2 }, 3],
  ];
  for (const [index, [method, options, count, expected]] of cases.entries()) {
    const fault = shore[method]({ api: 'Produce', ...options });
    const error = await send(`${index}`).then(
      () => undefined,
      ({ cause, type }) => type ?? cause.type ?? cause.name,
    );
    fault.remove();
    const stored = valuesOf(await shore.records('t')).filter((value) => value === `${index}`).length;
    assert.deepEqual([stored, error, fault.hits > 0], [count, expected, true], `${method} ${JSON.stringify(options)}`);
  }
});

test('all sends that a timeout has failed have it as their cause', async (context) => {
  const { shore, send } = await start(context, undefined, { retry: { retries: 1 } });
  await send();
  shore.dropResponse({ api: 'Produce', times: Infinity });
  const results = await Promise.allSettled([send(), send('b', 1), shore.sleep(10_000).then(() => send())]);
  assert.deepEqual(
    results.map(({ reason }) => reason.cause.name),
    Array(3).fill('KafkaJSRequestTimeoutError'),
  );
});

test('a rule also hits unmodified kafkajs, and spares the partitions that do not match', async (context) => {
  const { shore } = await start(context, {});
  const producer = new kafkajs.Kafka({
    brokers: shore.brokers,
    socketFactory: shore.socketFactory(),
    logLevel: 0,
  }).producer();
  await producer.connect();
  const fault = shore.fail({ api: 'Produce', topic: 't', partition: 1, error: 'INVALID_RECORD' });
  await assert.rejects(
    producer.send({ topic: 't', messages: [0, 1].map((partition) => ({ partition, value: `${partition}` })) }),
    { type: 'INVALID_RECORD' },
  );
  await producer.disconnect();
  assert.deepEqual(valuesOf(await shore.records('t')), ['0']);
  await shore.reset();
  assert.equal(fault.hits, 1, 'the count outlives the cluster');
});

test('a consumer survives the temporary errors of each of its APIs', async (context) => {
  const { shore, send, consume } = await start(context);
  const errors = {
    FindCoordinator: 'COORDINATOR_NOT_AVAILABLE',
    JoinGroup: 'NOT_COORDINATOR',
    SyncGroup: 'REBALANCE_IN_PROGRESS',
    Heartbeat: 'UNKNOWN_MEMBER_ID',
    OffsetFetch: 'COORDINATOR_LOAD_IN_PROGRESS',
    OffsetCommit: 'NOT_COORDINATOR',
    ListOffsets: 'NOT_LEADER_OR_FOLLOWER',
    Fetch: 'NOT_LEADER_OR_FOLLOWER',
    Metadata: 'LEADER_NOT_AVAILABLE',
  };
  const faults = Object.entries(errors).map(([api, error]) => shore.fail({ api, error, clientId: 'billing' }));
  await send();
  const { values } = await consume();
  await shore.sleep(10_000);
  await shore.waitUntilConsumed('g', LONG_TIMEOUT);
  assert.deepEqual([new Set(values), faults.map(({ hits }) => hits)], [new Set('a'), faults.map(() => 1)]);
});

test('a commit or a transaction that always gets a temporary error fails in the end', async (context) => {
  const { shore, kafkaOf, consume } = await start(context);
  const { consumer } = await consume();
  const producer = kafkaOf('bank').producer({ transactionalId: 'bank' });
  await producer.connect();
  for (const api of ['OffsetCommit', 'InitProducerId']) {
    shore.fail({ api, error: 'COORDINATOR_LOAD_IN_PROGRESS', times: Infinity });
  }
  await assert.rejects(consumer.commitOffsets([{ topic: 't', partition: 0, offset: '0' }]), {
    name: 'KafkaJSNumberOfRetriesExceeded',
  });
  await assert.rejects(producer.transaction(), { name: 'KafkaJSNumberOfRetriesExceeded' });
});

test('a crash stops the handler at its next call, and the record is delivered again', async (context) => {
  const { shore, send, consume } = await start(context);
  const finished = [];
  await send();
  const { values } = await consume(async (_, number) => {
    if (number === 1) shore.client('billing').crash();
    await shore.sleep(10);
    finished.push(number);
  });
  await shore.waitUntilConsumed('g', LONG_TIMEOUT);
  assert.deepEqual([values, finished], [['a', 'a'], [2]]);
  assert.throws(
    () => shore.client('biling').crash(),
    /no connected client has the clientId 'biling'; there are: shop, billing/,
  );
});

test('a lazy connect() of a crashed handler serves the next handler', async (context) => {
  const { shore, send, consume, kafkaOf } = await start(context);
  const producer = kafkaOf('bank').producer();
  let connected;
  await send();
  await consume(async (_, number) => {
    if (number === 1) shore.client('billing').crash();
    connected ??= producer.connect();
    await connected;
    await producer.send({ topic: 'invoices', messages: [{ value: `${number}` }] });
  });
  const invoices = await shore.waitForRecords('invoices', LONG_TIMEOUT);
  assert.deepEqual(
    invoices.map(({ value }) => String(value)),
    ['2'],
  );
});

test('a crash ends the transaction of its handler', async (context) => {
  const { shore, send, consume, kafkaOf } = await start(context);
  const producer = kafkaOf('bank').producer({ transactionalId: 'bank' });
  await producer.connect();
  await send();
  await consume(async (_, number) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'invoices', messages: [{ value: `${number}` }] });
    if (number === 1) shore.client('billing').crash();
    await transaction.commit();
  });
  const invoices = await shore.waitForRecords('invoices', LONG_TIMEOUT);
  assert.deepEqual(
    invoices.map(({ value }) => String(value)),
    ['2'],
  );
});

test('a rebalance on request makes the members join again', async (context) => {
  const { shore, consume } = await start(context);
  const { consumer } = await consume();
  let joins = 0;
  consumer.on(consumer.events.GROUP_JOIN, () => (joins += 1));
  shore.group('g').rebalance();
  await shore.sleep(5_000);
  assert.equal(joins, 1);
});

test('a handler that is slower than the session timeout loses its partitions, unless it sends heartbeats', async (context) => {
  for (const [sendsHeartbeats, deliveries] of [
    [false, 2],
    [true, 1],
  ]) {
    const { shore, send, consume } = await start(context);
    await send();
    const { values } = await consume(async ({ heartbeat }, number) => {
      for (let second = 0; second < 40 && number === 1; second += 1) {
        await shore.sleep(1_000).then(sendsHeartbeats ? heartbeat : undefined);
      }
    });
    await shore.waitUntilConsumed('g', LONG_TIMEOUT);
    assert.equal(values.length, deliveries);
  }
});

test('waits and lag understand transactions', async (context) => {
  const { shore, kafkaOf, consume } = await start(context, { clock: 'auto', brokers: 3 });
  const producer = kafkaOf('bank').producer({ transactionalId: 'bank' });
  await producer.connect();
  const transact = async (value, end) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 't', messages: [{ value, partition: 0 }] });
    await transaction[end]?.();
  };
  const { consumer, values } = await consume();
  await transact('a', 'commit');
  await transact('b', 'abort');
  await shore.waitUntilConsumed('g', LONG_TIMEOUT);
  assert.deepEqual([values, await shore.lag('g')], [['a'], 0]);
  await consumer.disconnect();
  await transact('c', 'commit');
  await transact('d', 'nothing');
  assert.deepEqual(valuesOf(await shore.waitForRecords('t', { count: 2, ...LONG_TIMEOUT })), ['a', 'c']);
  assert.equal(await shore.lag('g'), 1);
});

test('records before the start of a consumer are no lag', async (context) => {
  const { shore, send, consume } = await start(context);
  await send('old', 1);
  const { values } = await consume(undefined, { fromBeginning: false });
  await shore.sleep(100);
  await send('new');
  await shore.waitUntilConsumed('g', LONG_TIMEOUT);
  assert.deepEqual(values, ['new']);
});

test('a wait that times out describes the state', async (context) => {
  const { shore, send, consume } = await start(context, {});
  await send();
  await consume(() => new Promise(() => {}));
  const timeout = 300;
  const cases = [
    [
      () => shore.waitForRecords('t', { count: 3, timeout }),
      /for 3 records in t, .* It has 1 \(1 in partition 0, 0 in partition 1\)\.\n/,
    ],
    [() => shore.waitForRecords('u', { timeout }), /The topic 'u' does not exist.*\nA handler of the group 'g' is/],
    [
      () => shore.waitUntilConsumed('g', { timeout }),
      /It is Stable with 1 member, and has not committed 1 record of t-0 from offset 0 on/,
    ],
    [() => shore.waitUntilConsumed('h', { timeout }), /It has no members and no committed offsets/],
  ];
  for (const [wait, message] of cases) await assert.rejects(wait, { code: 'WAIT_TIMEOUT', message });
  shore.pause();
  await assert.rejects(cases[0][0], { code: 'WAIT_TIMEOUT' });
});

test('the automatic clock skips a failover and a join', async (context) => {
  const { shore, send, consume } = await start(context, { clock: 'auto', brokers: 3 }, { retry: { retries: 10 } });
  const ahead = () => shore.now() - Date.now();
  await consume();
  await consume(undefined, { clientId: 'second' });
  const before = ahead();
  shore.broker(await shore.leaderOf('t', 0)).kill();
  await send();
  assert.ok(before > 0 && ahead() > before, 'the clock is ahead of real time');
});

test('the automatic clock waits for idle consumers, other work of handlers, and outside clients', async (context) => {
  const { shore, send, consume } = await start(context, { clock: 'auto', seed: 1 });
  // A seeded clock never runs ahead of real time unless it skips.
  const isSkipping = async () => {
    const simulated = shore.now();
    const real = performance.now();
    // A clock that skips does so in each iteration of the event loop, however fast the machine is.
    for (let count = 0; count < 5_000; count += 1) await nextIteration();
    return shore.now() - simulated > performance.now() - real + 10_000;
  };
  let release;
  await consume(() => new Promise((resolve) => (release = resolve)));
  assert.equal(await isSkipping(), false, 'an idle consumer');
  await send();
  await until(() => release);
  const minute = shore.sleep(60_000);
  assert.equal(await isSkipping(), false, 'a handler that awaits something else');
  const socket = shore.socketFactory()({ host: 'any', port: 1, onConnect() {} });
  release();
  assert.equal(await isSkipping(), false, 'an outside client');
  socket.end();
  assert.equal(await isSkipping(), true);
  await minute;
});

test('typed actions wait until they are done', async (context) => {
  const { shore } = await start(context, { clock: 'auto', brokers: 3 });
  await shore.actions.createTopic({ name: 'u', partitions: 1, replication: 1, config: { 'retention.ms': 1000 } });
  await shore.actions.reassign({ topic: 'u', partition: 0, replicas: [2] });
  await shore.actions.send({ topic: 'u', value: 'a "b"\n', header: { trace: 7 } });
  await shore.actions.stopNode({ node: 3 });
  await shore.actions.setLatency({ of: 'shop', latency: 0.5 });
  assert.deepEqual([await shore.leaderOf('u'), valuesOf(await shore.records('u'))], [2, ['a "b"\n']]);
  await assert.rejects(shore.actions.killNode({ node: 3 }), /node 3 is down/);
  await assert.rejects(shore.actions.deleteTopic({ name: 'v' }), /UNKNOWN_TOPIC/);
});

test('disk faults work in memory', async (context) => {
  for (const fault of ['fillDisk', 'failDisk']) {
    const { shore, send } = await start(context, undefined, { retry: { retries: 1 } });
    await send('before');
    await shore.actions[fault]({ node: 1 });
    await assert.rejects(send('during'), { name: 'KafkaJSNumberOfRetriesExceeded' });
    await shore.actions.healDisk({ node: 1 });
    await shore.sleep(5_000);
    await send('after');
    assert.deepEqual(valuesOf(await shore.records('t')), ['before', 'after']);
  }
});

test('reset and restore stop the consumers that a test has forgotten, and name them', async (context) => {
  const warn = context.mock.method(console, 'warn', () => {});
  for (const method of ['reset', 'restore']) {
    const { shore, send, consume } = await start(context);
    const snapshot = await shore.snapshot();
    const { consumer, values } = await consume();
    await shore[method](snapshot);
    await send();
    await shore.sleep(60_000);
    assert.deepEqual(values, []);
    assert.match(warn.mock.calls.at(-1).arguments[0], new RegExp(`${method}.*'billing' in the group 'g'`));
    await consumer.disconnect();
  }
});

test("a record's timestamp is not earlier than the send", async (context) => {
  const { shore, send } = await start(context, { brokers: 3 });
  const before = Date.now();
  await send();
  assert.ok(Number((await shore.records('t'))[0].timestamp) >= before);
});

test('close names the rules that have hit nothing', async (context) => {
  const warn = context.mock.method(console, 'warn', () => {});
  const { shore, send } = await start(context);
  shore.delay({ api: 'Produce', delay: 1 });
  shore.dropRequest({ api: 'EndTxn' }).remove();
  shore.dropRequest({ api: 'AddOffsetsToTxn' });
  await send();
  await shore.close();
  assert.match(warn.mock.calls[0].arguments[0], /have hit no request: dropRequest {"api":"AddOffsetsToTxn"}\./);
});

test('waitUntilConsumed waits for a handler that has committed before its work', async (context) => {
  const { shore, kafkaOf, send } = await start(context);
  await send();
  const consumer = kafkaOf('billing').consumer({ groupId: 'g' });
  const done = [];
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  const eachMessage = ({ topic, partition }) =>
    consumer
      .commitOffsets([{ topic, partition, offset: '1' }])
      .then(() => shore.sleep(2_000))
      .then(() => done.push(1));
  await consumer.run({ eachMessage });
  await shore.waitUntilConsumed('g', LONG_TIMEOUT);
  assert.equal(done.length, 1);
});

for (const protocol of ['consumer', 'share']) {
  test(`lag and waitUntilConsumed follow a group with protocol=${protocol}`, async (context) => {
    const { shore, send } = await start(context);
    await shore.act('configure-group group=g config.share.auto.offset.reset=earliest');
    await send();
    await shore.act(`add-consumer name=a group=g topics=t protocol=${protocol}`);
    await shore.waitUntilConsumed('g', LONG_TIMEOUT);
    await shore.act('pause-consumer actor=a');
    await shore.fastForward(1_000);
    await Promise.all([send('b', 0), send('c', 1)]);
    assert.equal(await shore.lag('g'), 2);
    if (protocol === 'share') assert.throws(() => shore.group('g').rebalance(), /share group, which has no rebalances/);
    else shore.group('g').rebalance();
    await shore.act('resume-consumer actor=a');
    await shore.waitUntilConsumed('g', LONG_TIMEOUT);
    assert.equal(await shore.lag('g'), 0);
  });
}
