import assert from 'node:assert/strict';
import { test } from 'node:test';

import { InvalidOptionError, KafkaShore } from '../dist/node.js';

import { connected, consume, kafka, producer } from './kafka.mjs';
import { until } from './until.mjs';

const TOPIC = 'orders';
/** The controller replaces a broker after this time without a heartbeat. Kafka's default is 9 seconds. */
const config = { 'broker.session.timeout.ms': 600, 'broker.heartbeat.interval.ms': 100 };

/** The broker that leads partition 0. */
async function leader(client) {
  const metadata = await connected(client.admin(), (admin) => admin.fetchTopicMetadata({ topics: [TOPIC] }));
  return metadata.topics[0].partitions[0].leader;
}

test('unmodified kafkajs keeps working when brokers die', async (t) => {
  const shore = await KafkaShore.create('memory://', { brokers: 3, config });
  t.after(() => shore.close());
  assert.equal(shore.brokers.length, 3);
  await shore.createTopic(TOPIC, { partitions: 1 });
  const client = kafka(shore, { retry: { retries: 50, maxRetryTime: 1_000 } });
  await connected(producer(client), async (orders) => {
    for (let round = 0; round < 3; round++) {
      await orders.send({ topic: TOPIC, messages: [{ value: `order ${round}` }] });
      const broker = shore.broker(await leader(client));
      broker.kill();
      await orders.send({ topic: TOPIC, messages: [{ value: `order ${round} again` }] });
      broker.start();
    }
  });
  const records = await consume(client, 'readers', TOPIC, 6);
  assert.deepEqual(
    records.map(({ value }) => value.toString()),
    [0, 1, 2].flatMap((round) => [`order ${round}`, `order ${round} again`]),
  );
});

test('link faults affect unmodified kafkajs', async (t) => {
  const shore = await KafkaShore.create('memory://');
  t.after(() => shore.close());
  const stored = async () => (await shore.records(TOPIC)).map(({ value }) => value).join(' ');
  await connected(producer(kafka(shore)), async (orders) => {
    let acknowledged;
    const send = (value) => orders.send({ topic: TOPIC, messages: [{ value }] }).then(() => (acknowledged = value));
    await send('first');

    shore.act('cut-link from=1 to=outside oneway=true');
    const held = send('held');
    await until(async () => (await stored()) === 'first held');
    assert.equal(acknowledged, 'first');
    shore.act('heal-link from=1 to=outside');
    await held;

    shore.act('drop-connections from=outside responses=1');
    await send('twice');
    assert.equal(await stored(), 'first held twice twice');

    shore.act('set-latency of=outside latency=100ms');
    const before = shore.now();
    await send('slow');
    assert.ok(shore.now() - before >= 199);
  });
});

test('each broker has a port', async (t) => {
  const shore = await KafkaShore.create('memory://', { brokers: 2 });
  t.after(() => shore.close());
  await shore.listen();
  assert.equal(new Set(shore.brokers).size, 2);
  const client = kafka(shore, { socketFactory: undefined });
  const cluster = await connected(client.admin(), (admin) => admin.describeCluster());
  assert.deepEqual(
    cluster.brokers.map(({ nodeId, host, port }) => [nodeId, `${host}:${port}`]),
    shore.brokers.map((address, index) => [index + 1, address]),
  );
});

test('impossible actions are rejected', async (t) => {
  const shore = await KafkaShore.create('memory://', { brokers: 2 });
  t.after(() => shore.close());
  assert.throws(
    () => shore.broker(3),
    (error) => error instanceof InvalidOptionError && /the brokers are 1 to 2/.test(error.message),
  );
  assert.throws(
    () => shore.act('kill-node node=7'),
    (error) => error instanceof InvalidOptionError && /there is no node 7/.test(error.message),
  );
  assert.throws(() => shore.broker(1).start(), /node 1 is running already/);
});
