// `shore.service`. explore.test.mjs and examples.test.mjs have the crashes that `explore` causes.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Kafka, KafkaShore } from '../dist/node.js';

const QUIET = { logLevel: 0 };
const ORDER = { topic: 'orders', messages: [{ value: 'tea' }] };

async function start(context, options = { clock: 'auto' }) {
  const shore = await KafkaShore.create(options);
  context.after(() => shore.close());
  await shore.createTopic('orders', { partitions: 1 });
  return shore;
}

async function connect(producer) {
  await producer.connect();
  return producer;
}

for (const clock of ['auto', 'real']) {
  test(`a crash loses pending sends, aborts the signal and starts again, with the clock ${clock}`, async (context) => {
    const shore = await start(context, { clock });
    const events = [];
    const shop = await shore.service('shop', async ({ signal }) => {
      events.push('started');
      signal.addEventListener('abort', () => events.push(signal.reason.code));
      await shore.sleep(1);
      const producer = await connect(new Kafka(QUIET).producer());
      return () => producer.send(ORDER).finally(() => events.push('settled'));
    });
    const rule = shore.dropRequest({ api: 'Produce' });
    const lost = shop.call((send) => send());
    while (rule.hits === 0) await shore.sleep(1);
    shop.crash();
    await assert.rejects(lost, { code: 'SERVICE_CRASHED' });
    await shop.call((send) => send());
    assert.deepEqual(events, ['started', 'SERVICE_CRASHED', 'started', 'settled']);
    assert.equal(shop.starts, 2);
    assert.equal((await shore.records('orders')).length, 1);
  });
}

test('a crashed handler does not continue, and its consumer is silent', async (context) => {
  const shore = await start(context);
  await (await connect(shore.kafka(QUIET).producer())).send(ORDER);
  const events = [];
  const consumers = [];
  await shore.service('billing', async ({ kafka, sleep, crash }) => {
    const consumer = kafka(QUIET).consumer({ groupId: 'billing' });
    const number = consumers.push(consumer);
    for (const event of ['STOP', 'CRASH', 'DISCONNECT']) consumer.on(consumer.events[event], () => events.push(event));
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    const eachMessage = async () => {
      if (number === 1) crash();
      await sleep(10).finally(() => events.push(`handled by ${number}`));
    };
    await consumer.run({ eachMessage });
  });
  await shore.waitUntilConsumed('billing', { timeout: 60_000 });
  // As a forgotten timer would.
  consumers[0].resume([{ topic: 'orders' }]);
  await consumers[0].disconnect();
  assert.deepEqual(events, ['handled by 2']);
});

test('a wait times out although a service keeps the clock skipping', async (context) => {
  const shore = await start(context);
  await shore.service('poller', ({ sleep }) => {
    const poll = async () => {
      for (;;) await sleep(5_000);
    };
    void poll();
  });
  await assert.rejects(shore.waitForRecords('orders', { timeout: 100 }), { code: 'WAIT_TIMEOUT' });
});

test('a start that throws is repeated, but not for ever', async (context) => {
  const shore = await start(context);
  const warn = context.mock.method(console, 'warn', () => undefined);
  let starts = 0;
  const flaky = await shore.service('flaky', () => assert.ok(++starts === 3, 'too early'));
  assert.equal(flaky.starts, 3);
  assert.match(warn.mock.calls[0].arguments[0], /the service 'flaky' restarts, because it threw: too early/);
  await assert.rejects(
    shore.service('broken', () => assert.fail('no database')),
    /no database/,
  );
});

test('a client that would survive a crash is refused', async (context) => {
  const shore = await start(context);
  context.mock.method(console, 'warn', () => undefined);
  const message = /the producer 'kafkajs' was not created by this start of the service '\w+'.*inside start/;
  const outside = shore.kafka(QUIET).producer();
  await assert.rejects(
    shore.service('early', () => outside.connect()),
    { code: 'INVALID_OPTION', message },
  );

  let cached;
  const lazy = await shore.service('lazy', async () => (cached ??= await connect(new Kafka(QUIET).producer())));
  lazy.crash();
  await assert.rejects(
    lazy.call((producer) => producer.send(ORDER)),
    { code: 'INVALID_OPTION', message },
  );
});

test('stop, reset and close end a service for good, and free its name', async (context) => {
  const shore = await start(context);
  for (const end of [(service) => service.stop(), () => shore.reset(), () => shore.close()]) {
    const signals = [];
    const service = await shore.service('shop', ({ signal }) => signals.push(signal));
    await assert.rejects(
      shore.service('shop', () => undefined),
      /there is a service 'shop' already/,
    );
    await end(service);
    service.crash();
    await assert.rejects(
      service.call(() => undefined),
      { code: 'CLOSED' },
    );
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      [true],
    );
  }
});
