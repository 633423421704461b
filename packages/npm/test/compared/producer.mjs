import { byPartition, failure, on, errorsOf, until } from './sides.mjs';

const oneMessage = { topic: 't', messages: [{ value: 'a' }] };

/** A case that sends messages and returns some fields of what arrives. */
const roundTrip =
  (messages, fields, options) =>
  async ({ producer, read }) => {
    await producer.send({ topic: 't', messages, ...options });
    return (await read(messages.length)).map((message) => fields.map((field) => message[field]));
  };

const partitionsOfKeys =
  (name) =>
  ({ api }) => {
    const partitionMetadata = Array.from({ length: 97 }, (_, partitionId) => ({ partitionId, leader: 1 }));
    const keys = Array.from({ length: 400 }, (_, index) =>
      Buffer.from(Array.from({ length: index % 23 }, (_, at) => (index * 31 + at * 101) & 255)),
    );
    return [...keys, '', 'käse', 42].map((key) =>
      api.Partitioners[name]()({ topic: 't', partitionMetadata, message: { key, value: null } }),
    );
  };

export const CASES = {
  'a send returns the partition and offset of each batch': async ({ create, producer }) => {
    await create(3);
    const send = () => producer.send({ topic: 't', messages: [...'abcdef'].map((key) => ({ key, value: key })) });
    return [byPartition(await send()), byPartition(await send())];
  },
  'sendBatch merges the messages of a topic': async ({ producer, read }) => {
    const sent = await producer.sendBatch({
      topicMessages: [oneMessage, { ...oneMessage, topic: 'u' }, { topic: 't', messages: [{ value: 'b' }] }],
    });
    return [sent.toSorted((a, b) => a.topicName.localeCompare(b.topicName)), (await read(2)).map(({ value }) => value)];
  },
  'a send without messages returns nothing': async ({ producer }) => [
    await producer.send({ topic: 't', messages: [] }),
    await producer.sendBatch({}),
  ],
  'text arrives as UTF-8': roundTrip([{ key: 'käse', value: 'brötchen 🥐' }, { value: '\ud800' }], ['key', 'value']),
  'all bytes arrive': roundTrip([{ value: Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)) }], ['value']),
  'null is not empty': roundTrip(
    [{ key: null, value: null }, { key: '', value: '' }, { value: Buffer.alloc(0) }],
    ['key', 'value'],
  ),
  'a large value arrives': roundTrip([{ value: 'x'.repeat(900_000) }], ['value']),
  'headers can be text, bytes and lists': roundTrip(
    [
      {
        value: 'a',
        headers: {
          text: 'ü',
          bytes: Buffer.from([0, 255]),
          many: ['1', Buffer.from('2'), '3'],
          one: ['1'],
          none: [],
          '': '',
        },
      },
    ],
    ['headers'],
  ),
  'a message without headers has an empty object': roundTrip(
    [{ value: 'a' }, { value: 'b', headers: {} }],
    ['headers'],
  ),
  'a timestamp can be given': roundTrip(
    [
      { value: 'a', timestamp: '1700000000123' },
      { value: 'b', timestamp: 1600000000000 },
    ],
    ['timestamp'],
  ),
  'gzip round-trips': roundTrip([{ value: 'a'.repeat(1_000) }, { key: 'k', value: '' }], ['offset', 'key', 'value'], {
    compression: 1,
  }),
  'compression applies before the size limit': ({ producer }) =>
    producer.send({ topic: 't', messages: [{ value: 'a'.repeat(3e6) }], compression: 1 }),
  'the broker can set the timestamp': async ({ create, producer, read }) => {
    await create(1, { configs: { 'message.timestamp.type': 'LogAppendTime' } });
    const [{ logAppendTime }] = await producer.send({ topic: 't', messages: [{ value: 'a', timestamp: '5' }] });
    const [{ timestamp, batchContext }] = await read(1);
    return [logAppendTime === timestamp, timestamp === '5', batchContext.timestampType];
  },
  'acks 1 returns offsets': ({ producer }) => producer.send({ ...oneMessage, acks: 1 }),
  'acks 0 returns nothing, and the message arrives': async ({ create, producer, read }) => {
    await create();
    return [await producer.send({ ...oneMessage, acks: 0 }), (await read(1))[0].value];
  },
  'each of many sends at once is a batch': async ({ fill }) => {
    await fill(1);
    return (await Promise.all(Array.from({ length: 200 }, () => fill(2))))
      .map(([{ baseOffset }]) => Number(baseOffset))
      .sort((a, b) => a - b);
  },
  'an explicit partition takes precedence over the key': async ({ create, producer }) => {
    await create(5);
    return producer.send({ topic: 't', messages: [...'abc'].map((key) => ({ key, value: key, partition: 0 })) });
  },
  'messages without a key are distributed round-robin': async ({ create, producer, admin }) => {
    await create(4);
    await producer.send({ topic: 't', messages: Array(12).fill({ value: 'a' }) });
    return byPartition(await admin.fetchTopicOffsets('t'));
  },
  'the default partitioner chooses the same partitions': partitionsOfKeys('DefaultPartitioner'),
  'the legacy partitioner chooses the same partitions': partitionsOfKeys('LegacyPartitioner'),
  'messages without a key avoid partitions without a leader': ({ api }) => {
    const choose = api.Partitioners.JavaCompatiblePartitioner();
    const partitionMetadata = [-1, 1, -1].map((leader, partitionId) => ({ partitionId, leader }));
    return [1, 2, 3].map(() => choose({ topic: 't', partitionMetadata, message: { value: 'a' } }));
  },
  'new producers start messages without a key at different partitions': async ({ create, newProducer }) => {
    await create(2);
    const partitions = new Set();
    for (let count = 0; count < 40 && partitions.size < 2; count += 1) {
      const [{ partition }] = await (await newProducer()).send(oneMessage);
      partitions.add(partition);
    }
    return partitions.size;
  },
  'a custom partitioner gets the metadata and chooses': async ({ create, newProducer }) => {
    await create(3);
    const calls = [];
    const producer = await newProducer({
      createPartitioner: () => (call) =>
        calls.push({ ...call, partitionMetadata: byPartition(call.partitionMetadata) }),
    });
    return [await producer.send(oneMessage), calls];
  },
  'the error of a partitioner fails the send': async ({ newProducer }) =>
    failure((await newProducer({ createPartitioner: () => () => null.partition })).send(oneMessage)),
  'new partitions are used when the metadata has expired': async ({ create, newProducer, admin }) => {
    await create(1);
    const producer = await newProducer({
      metadataMaxAge: 50,
      createPartitioner:
        () =>
        ({ partitionMetadata }) =>
          partitionMetadata.length - 1,
    });
    await producer.send(oneMessage);
    await admin.createPartitions({ topicPartitions: [{ topic: 't', count: 3 }] });
    return until(async () => (await producer.send(oneMessage)).find(({ partition }) => partition > 0));
  },
  'a send creates its topic with the defaults of the broker': on(
    { config: { 'num.partitions': 4 } },
    async ({ fill, admin }) => {
      await fill(1);
      return byPartition(await admin.fetchTopicOffsets('t'));
    },
  ),
  'without allowAutoTopicCreation a missing topic is an error': async ({ newProducer }) =>
    failure((await newProducer({ allowAutoTopicCreation: false, retry: { retries: 1 } })).send(oneMessage)),
  'a broker can refuse to create the topic': on(
    { config: { 'auto.create.topics.enable': false } },
    async ({ newProducer }) => failure((await newProducer({ retry: { retries: 1 } })).send(oneMessage)),
  ),
  'an invalid topic name is an error': ({ producer }) => failure(producer.send({ ...oneMessage, topic: 'a b' })),
  'invalid arguments of send are rejected': ({ producer }) =>
    errorsOf(producer.send, { messages: [] }, { topic: 't' }, { topic: 't', messages: [{ key: 'a' }] }),
  'a message that is too large is rejected': ({ producer }) =>
    failure(producer.send({ topic: 't', messages: [{ value: Buffer.alloc(1_100_000) }] })),
  'a batch that is too large is refused as a whole': async ({ producer, fill }) => [
    await failure(producer.send({ topic: 't', messages: Array(3).fill({ value: Buffer.alloc(400_000) }) })),
    await fill(1),
  ],
  'a compacted topic needs keys': async ({ create, producer }) => {
    await create(1, { configs: { 'cleanup.policy': 'compact' } });
    return failure(producer.send(oneMessage));
  },
  'a timestamp in the far future is rejected': ({ producer }) =>
    failure(producer.send({ topic: 't', messages: [{ value: 'a', timestamp: '9000000000000' }] })),
  'a producer must connect first': ({ kafka }) =>
    kafka
      .producer()
      .send(oneMessage)
      .catch(({ name, message, retriable }) => [name, message, retriable]),
  'a producer that is disconnecting takes no messages': ({ producer }) =>
    Promise.all([producer.disconnect(), failure(producer.send(oneMessage))]),
  'a producer can connect again': async ({ producer, untilSocketsHaveClosed }) => {
    await producer.send(oneMessage);
    await producer.disconnect();
    await untilSocketsHaveClosed();
    const rejection = await failure(producer.send(oneMessage));
    await producer.connect();
    return [rejection, await producer.send(oneMessage)];
  },
  'an idempotent producer assigns sequence numbers': async ({ create, newProducer, fill, read }) => {
    await create();
    const sender = await newProducer({ idempotent: true });
    for (const count of [2, 1]) await fill(count, { sender });
    return [
      sender.isIdempotent(),
      (await read(3)).map(({ batchContext: batch }) => [batch.producerId, batch.producerEpoch, batch.firstSequence]),
    ];
  },
  'an idempotent producer needs acks -1': async ({ newProducer }) =>
    failure((await newProducer({ idempotent: true })).send({ ...oneMessage, acks: 1 })),
  'an idempotent producer needs retries': ({ kafka }) =>
    failure(() => kafka.producer({ idempotent: true, retry: { retries: 0 } })),
};
