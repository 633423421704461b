// Tests of what kafkajs does not have: the package's own clients belong to a cluster in the same process, and use its
// clock.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { Kafka, KafkaShore, logLevel } from 'kafka-shore';

import { kafka as kafkajsOf } from './kafka.mjs';
import { until } from './until.mjs';

const noLogging = { logLevel: logLevel.NOTHING };

/** A cluster that closes at the end of the test. */
async function open(t, options) {
  const shore = await KafkaShore.create('memory://', options);
  t.after(() => shore.close());
  return shore;
}

/** A consumer of the topic `orders`, and the values that it has read. */
async function startConsumer(kafka, options = {}) {
  const consumer = kafka.consumer({ groupId: 'readers', retry: { initialRetryTime: 20 }, ...options });
  const values = [];
  await consumer.connect();
  await consumer.subscribe({ topics: ['orders'], fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(message.value.toString()) });
  return { consumer, values };
}

/** A cluster with a producer and a consumer that has read one message. */
async function shop(t, options) {
  const shore = await open(t, options);
  const kafka = shore.kafka({ ...noLogging, clientId: 'shop' });
  const producer = kafka.producer();
  await producer.connect();
  await send(producer, 'before');
  const { consumer, values } = await startConsumer(kafka);
  await until(() => values.length === 1);
  const close = () => Promise.all([consumer.disconnect(), producer.disconnect()]);
  return { shore, kafka, producer, consumer, values, close };
}

async function send(producer, value) {
  await producer.send({ topic: 'orders', messages: [{ value }] });
}

const valuesOf = async (shore, options) => (await shore.records('orders', options)).map(({ value }) => String(value));

/** Runs a program in a process of its own, which must end by itself. Returns what it has printed. */
function runInSubprocess(program) {
  const code = `import { Kafka, KafkaShore } from 'kafka-shore';\n${program}`;
  const options = { encoding: 'utf8', timeout: 120_000, cwd: new URL('.', import.meta.url) };
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    ['--expose-gc', '--input-type=module', '--eval', code],
    options,
  );
  assert.deepEqual([stderr, status], ['', 0]);
  return stdout.trim();
}

test('clients find the cluster of their process, whatever the address', async (t) => {
  const first = await open(t);
  const second = await open(t);
  const admins = [new Kafka({ brokers: ['broker.example:9092'] }), first.kafka(), second.kafka()].map((kafka) =>
    kafka.admin(),
  );
  await Promise.all(admins.map((admin) => admin.connect()));
  const ids = await Promise.all(admins.map(async (admin) => (await admin.describeCluster()).clusterId));
  assert.deepEqual(ids, [second.clusterId, first.clusterId, second.clusterId]);
  await Promise.all(admins.map((admin) => admin.disconnect()));
});

test('without a cluster, clients that connect together get one new cluster, and the program can end', () => {
  const printed = runInSubprocess(`
    const kafka = new Kafka({ clientId: 'app', brokers: ['localhost:9092'] });
    const producer = kafka.producer();
    const admin = kafka.admin();
    await Promise.all([producer.connect(), admin.connect()]);
    await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
    console.log(...(await admin.listTopics()));
    await Promise.all([producer.disconnect(), admin.disconnect()]);
  `);
  assert.equal(printed, 'orders');
});

test('a member keeps its partitions during a fast-forward', async (t) => {
  const { shore, producer, consumer, values, close } = await shop(t);
  let joins = 0;
  consumer.on(consumer.events.GROUP_JOIN, () => (joins += 1));
  await shore.fastForward(3_600_000);
  await send(producer, 'after');
  await until(() => values.length === 2);
  assert.deepEqual([values, joins], [['before', 'after'], 0]);
  await close();
});

test('clients continue after the cluster has restarted', async (t) => {
  const { shore, producer, values, close } = await shop(t);
  const listener = await shore.listen();
  await send(producer, 'after');
  await until(() => values.includes('after'));
  await close();
  await listener.close();
});

test('a second commit does not disturb the first', { timeout: 10_000 }, async (t) => {
  const shore = await open(t);
  const producer = shore.kafka(noLogging).producer({ transactionalId: 'bank' });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: 'orders', messages: [{ value: 'tea' }] });
  const [first, second] = await Promise.allSettled([transaction.commit(), transaction.commit()]);
  assert.deepEqual([first.status, second.status], ['fulfilled', 'rejected']);
  await producer.disconnect();
});

test('unsupported options are rejected with an alternative, and unknown ones are logged', () => {
  assert.throws(() => new Kafka({ socketFactory() {} }), {
    name: 'KafkaJSNotImplemented',
    message: /shore.socketFactory/,
  });
  const messages = [];
  new Kafka({
    logCreator:
      () =>
      ({ log }) =>
        messages.push(log.message),
  }).consumer({ groupId: 'readers', fromBeginning: true });
  assert.match(messages.join(), /^Consumer has no option 'fromBeginning'/);
});

test('invalid arguments are refused, and the cluster survives them', async (t) => {
  const { shore, kafka, producer, consumer, values } = await shop(t);
  shore.on('error', assert.fail);
  const admin = kafka.admin();
  const long = 'x'.repeat(40_000);
  const sending = (message, options) => () =>
    producer.send({ topic: 'orders', messages: [{ value: 'a', ...message }], ...options });
  for (const call of [
    ...[-1, 0.5, NaN, 'length', 2 ** 32].map((partition) => sending({ partition })),
    ...[{ topic: long }, { acks: 2 }, { compression: 9 }, { timeout: -1 }, { messages: [null] }].map((options) =>
      sending({}, options),
    ),
    sending({ timestamp: 'noon' }),
    sending({ headers: { a: 7 } }),
    () => producer.send(),
    () => shore.kafka({ clientId: long }).admin(),
    () => kafka.consumer({ groupId: 'readers', sessionTimeout: NaN }),
    () => consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1', metadata: long }]),
    () => consumer.commitOffsets([{ topic: 'nothing', partition: 0, offset: '1' }]),
    () => admin.createTopics({ topics: [{ topic: 'wide', replicationFactor: 1e6 }] }),
  ]) {
    await assert.rejects(async () => call(), { name: /^KafkaJS/ }, String(call));
  }
  const configEntries = [{ name: 'cleanup.policy', value: long }];
  await assert.rejects(
    admin.createTopics({ topics: [{ topic: 'long', configEntries }] }),
    /exceeds a limit of Kafka's protocol/,
  );
  await send(producer, 'after');
  await until(() => values.length === 2);
  assert.deepEqual(values, ['before', 'after']);
});

test('sends keep their order whatever their options, and disconnect waits for them', async (t) => {
  const shore = await open(t);
  const producer = shore.kafka(noLogging).producer();
  await producer.connect();
  const numbers = Array.from({ length: 500 }, (_, index) => index);
  for (const n of numbers) {
    void producer.send({ topic: 'orders', acks: (n % 3) - 1, compression: n % 5, messages: [{ value: `${n}` }] });
  }
  await producer.disconnect();
  assert.deepEqual(await valuesOf(shore), numbers.map(String));
});

test('a member of ours and one of kafkajs share a group, whichever leads', async (t) => {
  const shore = await open(t);
  await shore.createTopic('orders', { partitions: 2 });
  const producer = shore.kafka(noLogging).producer();
  await producer.connect();
  const both = [shore.kafka(noLogging), kafkajsOf(shore)];
  for (const [first, second] of [both, [...both].reverse()]) {
    const options = { heartbeatInterval: 50, maxWaitTimeInMs: 50 };
    const members = [await startConsumer(first, options), await startConsumer(second, options)];
    await producer.send({ topic: 'orders', messages: [0, 1].map((partition) => ({ partition, value: 'tea' })) });
    await until(() => members.every(({ values }) => values.length === 1));
    for (const { consumer } of members) await consumer.disconnect();
  }
});

test('clients survive the loss of any one broker', async (t) => {
  for (const id of [1, 2, 3]) {
    const { shore, kafka, producer, values } = await shop(t, { brokers: 3, seed: 1 });
    const admin = kafka.admin();
    await admin.connect();
    shore.broker(id).kill();
    await Promise.all([send(producer, 'after'), admin.describeGroups(['readers']), shore.fastForward(60_000)]);
    const [{ partitions }] = await admin.fetchOffsets({ groupId: 'readers' });
    assert.deepEqual(
      [values, partitions[0].offset, await valuesOf(shore)],
      [['before', 'after'], '2', ['before', 'after']],
    );
  }
});

test('under random faults, each acknowledged record is stored once and handled', async (t) => {
  for (let seed = 1; seed <= 10; seed += 1) {
    let state = seed;
    const randomBelow = (limit) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % limit;
    };
    const shore = await open(t, {
      seed,
      brokers: 3,
      durability: 'written',
      config: { 'num.partitions': 3, 'offsets.topic.num.partitions': 3 },
    });
    const kafka = shore.kafka({ ...noLogging, clientId: 'shop' });
    const producer = kafka.producer({ idempotent: true });
    const acknowledged = [];
    const sends = [];
    await producer.connect();
    const members = await Promise.all([1, 2].map(() => startConsumer(kafka, { heartbeatInterval: 200 })));
    shore.act('set-latency latency=2ms jitter=5ms');
    for (let round = 0; round < 12; round += 1) {
      const node = 1 + randomBelow(3);
      const [fault, repair] = [
        [`kill-node node=${node}`, `start-node node=${node}`],
        [`cut-link from=shop to=${node}`, `heal-link from=shop to=${node}`],
        [`drop-connections from=shop responses=${1 + randomBelow(9)}`],
      ][randomBelow(3)];
      for (const value of [...'abc'].map((ch) => ch + round)) {
        sends.push(
          send(producer, value).then(
            () => acknowledged.push(value),
            () => undefined,
          ),
        );
      }
      await shore.fastForward(randomBelow(20));
      shore.act(fault);
      await shore.fastForward(randomBelow(40_000));
      if (repair) shore.act(repair);
    }
    await Promise.all([...sends, shore.fastForward(180_000)]);
    const stored = await valuesOf(shore);
    const handled = members.flatMap(({ values }) => values);
    const wrong = acknowledged.filter(
      (value) => stored.filter((other) => other === value).length !== 1 || !handled.includes(value),
    );
    assert.deepEqual([seed, wrong, acknowledged.length > 0], [seed, [], true]);
    await shore.close();
  }
});

test('a link fault affects all clients with that id, also later ones', async (t) => {
  const { shore, kafka, producer } = await shop(t, { seed: 1 });
  const durations = [];
  producer.on(producer.events.REQUEST, ({ payload }) => durations.push(payload.duration));
  shore.act('set-latency of=shop latency=40ms');
  await send(producer, 'slow');
  assert.deepEqual(durations, [80]);
  shore.act('cut-link from=shop to=1');
  await Promise.all([
    assert.rejects(kafka.admin().connect(), { name: 'KafkaJSNumberOfRetriesExceeded' }),
    shore.fastForward(20_000),
  ]);
  shore.act('heal-link from=shop to=1');
  await send(producer, 'healed');
});

test('clients disconnect from a broker that is down', async (t) => {
  const { shore, kafka, close } = await shop(t);
  const bank = kafka.producer({ transactionalId: 'bank', retry: { retries: 1e9 } });
  await bank.connect();
  await send(await bank.transaction(), 'open');
  shore.broker(1).kill();
  await Promise.all([close(), bank.disconnect()]);
});

test("the retries of a handler wait on the cluster's clock", async (t) => {
  const { shore, kafka } = await shop(t, { seed: 1 });
  // As in kafkajs, a consumer sends no heartbeats while it waits for a retry.
  const timeouts = { sessionTimeout: 1_800_000, rebalanceTimeout: 1_800_000 };
  const consumer = kafka.consumer({
    groupId: 'failing',
    ...timeouts,
    retry: { initialRetryTime: 60_000, maxRetryTime: 1e7, multiplier: 3, factor: 0 },
  });
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  const times = [];
  await consumer.run({ eachMessage: () => Promise.reject(times.push(shore.now())) });
  await shore.fastForward(20 * 60_000);
  assert.deepEqual(
    times.map((time) => Math.round((time - times[0]) / 60_000)),
    [0, 1, 4, 13],
  );
});

test('a paused cluster pauses its clients, and can be single-stepped', async (t) => {
  const { shore, producer, values } = await shop(t, { seed: 1 });
  await assert.rejects(shore.step(), /call pause\(\) first/);
  shore.pause();
  // The consumer may still have a commit or a fetch under way, which would be the next event.
  await shore.fastForward(1);
  const paused = shore.now();
  const steps = [];
  let isSent = false;
  void send(producer, 'after').then(() => (isSent = true));
  assert.deepEqual([await valuesOf(shore), isSent, shore.now()], [['before'], false, paused]);
  steps.push(await shore.step());
  assert.deepEqual([await valuesOf(shore), isSent, values], [['before', 'after'], false, ['before']]);
  while (!isSent) steps.push(await shore.step());
  assert.deepEqual([steps[0], steps.at(-1)], ['a request arrives', 'a response arrives']);
  await shore.fastForward(1_000);
  assert.deepEqual([shore.now() - paused, values], [1_000, ['before', 'after']]);
  shore.resume();
  await send(producer, 'resumed');
});

test('a seed reproduces every event, however busy the process is', async (t) => {
  const play = async (seed, stall = () => undefined) => {
    const shore = await open(t, { seed, brokers: 3, config: { 'num.partitions': 3 } });
    shore.act('set-latency latency=1ms jitter=3ms');
    const kafka = shore.kafka(noLogging);
    const events = [];
    const [producer, ...consumers] = [
      kafka.producer(),
      ...[1, 2].map(() => kafka.consumer({ groupId: 'readers', heartbeatInterval: 100 })),
    ];
    for (const client of [producer, ...consumers]) {
      for (const name of Object.values(client.events)) client.on(name, (event) => stall(events.push(event)));
    }
    let calls = 0;
    await producer.connect();
    for (const consumer of consumers) {
      await consumer.subscribe({ topic: 'orders', fromBeginning: true });
      await consumer.run({ eachMessage: async () => assert.notEqual(++calls % 7, 0) });
    }
    for (let order = 0; order < 20; order += 1) await send(producer, `${order}`);
    shore.broker(2).kill();
    await shore.fastForward(20_000);
    assert.ok(calls > 20);
    return [shore.clusterId, await shore.records('orders'), [...events]];
  };
  const stall = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Math.random() * 2);
  const [first, again, other] = await Promise.all([play(7), play(7, stall), play(8)]);
  assert.deepEqual(again, first);
  assert.notDeepEqual(other[2], first[2]);
  await assert.rejects(KafkaShore.create('file://./nowhere', { seed: 1 }), /a seed needs memory/);
});

test('records() reads what a consumer would', async (t) => {
  const shore = await open(t, { brokers: 3 });
  await shore.createTopic('orders', { partitions: 2 });
  assert.deepEqual(await shore.records('orders'), []);
  const producer = shore.kafka(noLogging).producer({
    transactionalId: 'bank',
    createPartitioner:
      () =>
      ({ message }) =>
        message.partition ?? 0,
  });
  await producer.connect();
  await producer.send({
    topic: 'orders',
    messages: [{ partition: 1, key: 'k', value: null, headers: { a: 'b' }, timestamp: '7' }],
  });
  for (const end of ['commit', 'abort', 'isActive']) {
    const transaction = await producer.transaction();
    await send(transaction, end);
    await transaction[end]();
  }
  assert.deepEqual(await valuesOf(shore), ['commit', 'null']);
  assert.deepEqual(await valuesOf(shore, { partition: 0, readUncommitted: true }), ['commit', 'abort', 'isActive']);
  const tombstone = {
    partition: 1,
    offset: '0',
    timestamp: '7',
    key: Buffer.from('k'),
    value: null,
    headers: { a: Buffer.from('b') },
  };
  assert.deepEqual(await shore.records('orders', { partition: 1 }), [tombstone]);
  for (let count = 0; count < 12; count += 1) {
    await producer.send({ topic: 'large', messages: [{ value: Buffer.alloc(900_000) }] });
  }
  await shore
    .kafka()
    .admin()
    .deleteTopicRecords({ topic: 'large', partitions: [{ partition: 0, offset: '2' }] });
  assert.equal((await shore.records('large')).length, 10);
  await assert.rejects(shore.records('nothing'), { errorCode: 3, message: /'nothing'/ });
  await assert.rejects(shore.records('orders', { partition: 2 }), /its partitions are 0 to 1/);
});

for (const brokers of [1, 3]) {
  test(`a snapshot of ${brokers} brokers restores records and offsets, here and in another cluster`, async (t) => {
    const { shore, producer, consumer, close } = await shop(t, { brokers });
    consumer.pause([{ topic: 'orders' }]);
    await send(producer, 'unread');
    const snapshot = structuredClone(await shore.snapshot());
    await send(producer, 'lost');
    await close();
    for (const target of [shore, shore, await open(t, { brokers })]) {
      await target.restore(snapshot);
      assert.deepEqual([await valuesOf(target), target.clusterId], [['before', 'unread'], snapshot.clusterId]);
      const kafka = target.kafka(noLogging);
      assert.equal((await kafka.admin().describeGroups(['readers'])).groups[0].state, 'Empty');
      const newProducer = kafka.producer({ idempotent: true });
      await newProducer.connect();
      await send(newProducer, 'new');
      const { values, consumer } = await startConsumer(kafka);
      await until(() => values.includes('new'));
      assert.deepEqual(values, ['unread', 'new']);
      await consumer.disconnect();
    }
    for (const wrong of [
      undefined,
      { ...snapshot, brokers: 2 },
      { ...snapshot, files: 7 },
      { ...snapshot, clusterId: '?' },
    ]) {
      await assert.rejects(shore.restore(wrong), /the snapshot cannot be restored/);
    }
    assert.deepEqual(await valuesOf(shore), ['before', 'unread', 'new']);
    await assert.rejects(shore.restore({ ...snapshot, clusterId: 'A'.repeat(22) }), { code: 'STORE_FAILED' });
    await assert.rejects(shore.kafka().admin().connect(), { code: 'STORE_FAILED' });
    await shore.restore(snapshot);
  });
}

test('100,000 records pass a handler that throws now and then, and memory stays flat', () => {
  const printed = runInSubprocess(`
    const shore = await KafkaShore.create('memory://', { config: { 'num.partitions': 4 } });
    const kafka = shore.kafka({ logLevel: 0, retry: { initialRetryTime: 1 } });
    const producer = kafka.producer();
    const consumer = kafka.consumer({ groupId: 'readers', maxBytesPerPartition: 50_000, maxWaitTimeInMs: 50 });
    await producer.connect();
    const handled = new Uint8Array(100_000);
    for (let first = 0; first < handled.length; first += 1_000) {
      await producer.send({ topic: 'orders', messages: Array.from({ length: 1_000 }, (_, index) => ({ value: String(first + index).padEnd(100) })) });
    }
    let calls = 0;
    let count = 0;
    let restarts = 0;
    const memory = [];
    consumer.on(consumer.events.CRASH, () => (restarts += 1));
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await new Promise((resolve) => consumer.run({
      async eachMessage({ message }) {
        if (++calls % 997 === 0) throw new Error('not now');
        if (handled[Number(message.value)]++ === 0) count += 1;
        if (count % 20_000 !== 0) return;
        gc(), gc();
        // The memory of WebAssembly counts as external.
        memory.push(process.memoryUsage().heapUsed + process.memoryUsage().external);
        if (count === handled.length) resolve();
      },
    }));
    await shore.close();
    console.log(JSON.stringify({ lost: handled.filter((times) => times === 0).length, restarts, growth: memory.at(-1) - memory[0] }));
  `);
  const { lost, restarts, growth } = JSON.parse(printed);
  // The records that pass between the two measurements have 8 MB.
  assert.ok(lost === 0 && restarts > 10 && growth < 2e6, printed);
});

for (const before of ['', 'shore.pause()', 'shore.broker(1).kill()']) {
  test(`closing a busy cluster leaves no open handle: ${before || 'while it runs'}`, () => {
    const printed = runInSubprocess(`
      const shore = await KafkaShore.create('memory://');
      const kafka = new Kafka({ logLevel: 0, retry: { initialRetryTime: 1e6, maxRetryTime: 1e6 } });
      const producer = kafka.producer();
      await producer.connect();
      const sending = (async () => {
        for (;;) await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
      })().catch(() => 'ended');
      const fail = () => Promise.reject(new Error('no'));
      for (const [groupId, handle, retries] of [['reads', async () => {}], ['hangs', () => new Promise(() => {})], ['waits', fail], ['restarts', fail, 0]]) {
        const consumer = kafka.consumer({ groupId, retry: { retries } });
        await consumer.subscribe({ topic: 'orders', fromBeginning: true });
        await new Promise((resolve) => consumer.run({ eachMessage: () => handle(resolve()) }));
      }
      void kafka.consumer({ groupId: 'hangs' }).run();
      await shore.records('orders');
      ${before};
      await shore.close();
      console.log(await sending);
    `);
    assert.equal(printed, 'ended');
  });
}

test("a client with the id of the cluster's own admin client does not swallow actions", async (t) => {
  const shore = await open(t);
  const admin = shore.kafka({ ...noLogging, clientId: 'admin' }).admin();
  await admin.connect();
  shore.act('create-topic name=orders partitions=1');
  await until(async () => (await admin.listTopics()).includes('orders'));
});

test('a loop of awaited sends does not starve the event loop', async (t) => {
  const { producer } = await shop(t);
  let hasYielded = false;
  setImmediate(() => (hasYielded = true));
  for (let count = 0; count < 100; count += 1) await send(producer, 'again');
  assert.ok(hasYielded);
});

test('the seed determines where messages without a key start', async () => {
  const startsOf = async (seed) => {
    const shore = await KafkaShore.create({ clock: 'auto', seed });
    await shore.createTopic('visits', { partitions: 5 });
    const starts = [];
    for (let count = 0; count < 6; count += 1) {
      const producer = shore.kafka(noLogging).producer();
      await producer.connect();
      const [{ partition }] = await producer.send({ topic: 'visits', messages: [{ value: 'a' }] });
      starts.push(partition);
    }
    await shore.close();
    return starts;
  };
  const first = await startsOf(1);
  assert.ok(new Set(first).size > 1);
  assert.deepEqual(await startsOf(1), first);
  assert.notDeepEqual(await startsOf(2), first);
});

test('an error that is its own cause crashes the consumer', async (t) => {
  const shore = await open(t);
  const kafka = shore.kafka(noLogging);
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'orders', messages: [{ value: 'tea' }] });
  const consumer = kafka.consumer({ groupId: 'readers', retry: { retries: 0, restartOnFailure: async () => false } });
  const crashed = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));
  const error = new Error('circular');
  error.cause = error;
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({ eachMessage: () => Promise.reject(error) });
  assert.match((await crashed).payload.error.message, /circular/);
  await producer.disconnect();
});
