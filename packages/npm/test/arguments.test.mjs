// Wrong arguments get an error, and never reach the wasm core.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { Kafka, KafkaShore, KafkaShoreError, explore } from '../dist/node.js';

const VALUES = [
  undefined,
  null,
  true,
  5,
  -1,
  0.5,
  NaN,
  1e30,
  7n,
  '',
  'x',
  '\ud800',
  Symbol('s'),
  () => {},
  [],
  [5],
  [null],
  {},
  Object.create(null),
  new Uint8Array(1),
];

/** Yields copies of a value in which one part is replaced by a wrong one. */
function* mutations(value) {
  yield* VALUES;
  if (typeof value !== 'object' || value === null) return;
  for (const key of Object.keys(value)) {
    for (const part of mutations(value[key])) {
      yield Object.assign(Array.isArray(value) ? [...value] : { ...value }, { [key]: part });
    }
  }
}

/** Calls each method with all mutations of its arguments. */
async function fuzz(target, calls, isAcceptable) {
  for (const [method, ...args] of calls) {
    for (const mutated of [...mutations(args)].filter((mutated) => Array.isArray(mutated))) {
      const error = await (async () => void (await target[method](...mutated)))().catch((error) => error);
      if (error && !isAcceptable(error)) {
        throw new Error(
          `${method}(${JSON.stringify(mutated, (_, value) => (typeof value === 'bigint' ? 'bigint' : value))})`,
          { cause: error },
        );
      }
    }
  }
}

async function start(context) {
  const shore = await KafkaShore.create({ clock: 'auto' });
  shore.on('error', (error) => assert.fail(error));
  context.after(() => shore.close());
  await shore.createTopic('t');
  return shore;
}

const isOurs = (error) => error instanceof KafkaShoreError && error.code !== 'CORE_FAILED';

test('our own API', async (context) => {
  const shore = await start(context);
  const rule = { api: 'DeleteGroups', group: 'g', clientId: 'c', broker: 1, times: 1, probability: 1, skip: 0 };
  await fuzz(
    shore,
    [
      ['act', 'heal-disk node=1'],
      ['broker', 1],
      ['group', 'g'],
      ['client', 'c'],
      ['on', 'log', () => {}],
      ['off', 'log', () => {}],
      ['service', 's', 'no start'],
      ['createTopic', 'u', { partitions: 1, replication: 1, configs: { 'retention.ms': 1 } }],
      ['records', 't', { partition: 0, readUncommitted: true }],
      ['describeProducers', 't', 0],
      ['leaderOf', 't', 0],
      ['lag', 'g'],
      ['sleep', 1],
      ['fastForward', 1],
      ['restore', { ...(await shore.snapshot()), files: { a: new Uint8Array() }, brokers: 2 }],
      ['fail', { ...rule, error: 'NOT_COORDINATOR', applied: true }],
      ['delay', { ...rule, delay: 1 }],
    ],
    isOurs,
  );
  await shore.actions.removeRule();
  await fuzz(
    shore.actions,
    [
      ['alterConfigs', { topic: 't', config: { 'retention.ms': 1 }, reset: ['a'] }],
      ['setLatency', { of: 1, latency: 0 }],
    ],
    isOurs,
  );
  await fuzz(
    KafkaShore,
    [
      [
        'create',
        'none',
        { brokers: 1, clock: 'auto', config: { a: 1 }, durability: 'memory', memoryBytes: 1, seed: 1 },
      ],
    ],
    isOurs,
  );
  await fuzz(
    { explore },
    [['explore', { runs: 1, brokers: 1, faults: ['crashes'], seed: 1, replay: 'x', timeout: 1 }, 'no test']],
    isOurs,
  );
  assert.deepEqual(await shore.records('t'), []);
});

test('the API of kafkajs', async (context) => {
  const shore = await start(context);
  const kafka = new Kafka({ logLevel: 0, retry: { retries: 1 } });
  const producer = kafka.producer({ transactionalId: 'bank' });
  const admin = kafka.admin();
  const consumer = kafka.consumer({ groupId: 'g' });
  await producer.connect();
  await consumer.subscribe({ topic: 't' });
  await consumer.run({ eachMessage: async () => {} });
  // Like kafkajs, these clients throw a TypeError for some arguments.
  const leavesCoreAlone = (error) =>
    ![error, error.cause].some((error) => error?.code === 'CORE_FAILED' || error instanceof WebAssembly.RuntimeError);
  const at = { topic: 't', partition: 0, offset: '0' };
  const partitions = [{ partition: 0, offset: '0' }];
  const acl = {
    resourceType: 2,
    resourceName: 't',
    resourcePatternType: 3,
    principal: 'User:a',
    host: '*',
    operation: 2,
    permissionType: 3,
  };
  await fuzz(
    producer,
    [
      [
        'send',
        {
          topic: 't',
          acks: 1,
          timeout: 1,
          compression: 0,
          messages: [{ key: 'k', value: 'v', partition: 0, timestamp: '1', headers: { a: ['b'] } }],
        },
      ],
    ],
    leavesCoreAlone,
  );
  await fuzz(
    await producer.transaction(),
    [['sendOffsets', { consumerGroupId: 'h', topics: [{ topic: 't', partitions }] }]],
    leavesCoreAlone,
  );
  await fuzz(
    consumer,
    [
      ['seek', at],
      ['commitOffsets', [{ ...at, metadata: 'm' }]],
      ['pause', [{ topic: 't', partitions: [0] }]],
      ['resume', [{ topic: 't' }]],
    ],
    leavesCoreAlone,
  );
  await fuzz(
    admin,
    [
      [
        'createTopics',
        {
          validateOnly: true,
          timeout: 1,
          topics: [
            {
              topic: 'u',
              numPartitions: 1,
              replicaAssignment: [{ partition: 0, replicas: [1] }],
              configEntries: [{ name: 'a', value: 'b' }],
            },
          ],
        },
      ],
      ['createPartitions', { validateOnly: true, topicPartitions: [{ topic: 'u', count: 2, assignments: [[1]] }] }],
      ['deleteTopics', { topics: ['u'] }],
      ['fetchTopicMetadata', { topics: ['t'] }],
      ['fetchTopicOffsetsByTimestamp', 't', 1],
      ['fetchOffsets', { groupId: 'h', topics: ['t'] }],
      ['setOffsets', { groupId: 'h', topic: 't', partitions }],
      ['describeConfigs', { resources: [{ type: 2, name: 't', configNames: ['a'] }] }],
      [
        'alterConfigs',
        { validateOnly: true, resources: [{ type: 2, name: 't', configEntries: [{ name: 'a', value: 'b' }] }] },
      ],
      ['describeGroups', ['h']],
      ['deleteGroups', ['h']],
      ['deleteTopicRecords', { topic: 't', partitions }],
      ['createAcls', { acl: [acl] }],
      [
        'alterPartitionReassignments',
        { topics: [{ topic: 't', partitionAssignment: [{ partition: 0, replicas: [1] }] }] },
      ],
    ],
    leavesCoreAlone,
  );
  assert.ok(await shore.leaderOf('t'));
});

test('an error suggests the name that was meant', async (context) => {
  const shore = await start(context);
  const cases = [
    [() => shore.createTopic('u', { numPartitions: 3 }), "Did you mean 'partitions'?"],
    [() => shore.createTopic({ topic: 'u' }), 'a topic must be a string of 1 to 10,000 characters, not an object'],
    [() => shore.act(5), 'an action must be a string, not 5'],
    [
      () => KafkaShore.create({ config: { 'num.partition': 3 } }),
      "there is no broker config 'num.partition'. Did you mean 'num.partitions'?",
    ],
    [() => KafkaShore.create({ broker: 3 }), "Did you mean 'brokers'?"],
    [() => shore.fail({ api: 'produce', error: 'INVALID_RECORD' }), "Did you mean 'Produce'?"],
    [() => shore.fail({ api: 'Produce', error: 'NOT_LEADER' }), "Did you mean 'NOT_LEADER_OR_FOLLOWER'?"],
    [() => shore.dropRequest({ groupId: 'g' }), "Did you mean 'group'?"],
    [() => shore.waitForRecords('t', { count: '3' }), "count must be a whole number from 0 to 2147483647, not '3'"],
    [() => shore.waitUntilConsumed('g', 1000), 'the argument with the options must be an object, not 1000'],
    [() => shore.listen({ port: '9092' }), "port must be a whole number from 0 to 65535, not '9092'"],
  ];
  for (const [call, text] of cases) {
    await assert.rejects(
      async () => call(),
      ({ code, message }) => {
        assert.ok(message.endsWith(text), message);
        return code === 'INVALID_OPTION';
      },
    );
  }
});
