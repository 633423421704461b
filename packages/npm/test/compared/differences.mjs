// The names of these cases are rows of guides/limits.md, which has the reasons.

import { areRetriesReordered } from './faults.mjs';
import { collect, failure, until } from './sides.mjs';

const nameOfError = (promise) => promise.catch(({ name }) => name);

export const DIFFERENCES = {
  'Snappy, LZ4 and ZSTD': {
    run: ({ producer, read }) =>
      nameOfError(
        Promise.all(
          [2, 3, 4].map((compression) => producer.send({ topic: 't', messages: [{ value: 'a' }], compression })),
        ).then(async () => (await read(3)).map(({ value }) => value).join()),
      ),
    ours: 'a,a,a',
    theirs: 'KafkaJSNotImplemented',
  },
  'a message for a partition that does not exist': {
    run: ({ fill }) => nameOfError(fill(1, { partition: 7 })),
    ours: 'KafkaJSNonRetriableError',
    theirs: [],
  },
  'a key or value that is a number or an object': {
    run: ({ producer }) => nameOfError(producer.send({ topic: 't', messages: [{ value: { id: 7 } }] })),
    ours: 'KafkaJSNonRetriableError',
    theirs: 'TypeError',
  },
  'a header that is null or undefined': {
    run: ({ producer, read }) =>
      nameOfError(
        producer
          .send({ topic: 't', messages: [{ value: 'a', headers: { a: null, b: undefined } }] })
          .then(async () => (await read(1))[0].headers),
      ),
    ours: { a: null },
    theirs: 'TypeError',
  },
  'values that kafkajs returns against its own types': {
    async run({ fill, admin, readBatches }) {
      await fill(1);
      const [partition] = await readBatches(
        1,
        ({ resolveOffset, uncommittedOffsets }) =>
          resolveOffset('0') ?? uncommittedOffsets().topics[0].partitions[0].partition,
      );
      const grown = await admin.createPartitions({ topicPartitions: [{ topic: 't', count: 2 }] });
      const [{ id, payload }] = await Promise.all([
        new Promise((resolve) => admin.on(admin.events.DISCONNECT, resolve)),
        admin.disconnect(),
      ]);
      return [partition, grown, typeof id, payload];
    },
    ours: [0, true, 'string', null],
    theirs: ['0', undefined, 'number', undefined],
  },
  '`commitOffsets` before the consumer has joined': {
    async run({ fill, newConsumer, start, committed }) {
      await fill(2);
      const consumer = await newConsumer();
      await Promise.all([
        start(consumer, { autoCommit: false }),
        consumer.commitOffsets([{ topic: 't', partition: 0, offset: '1' }]),
      ]);
      return (await committed())[0].offset;
    },
    ours: '1',
    theirs: '-1',
  },
  '`deleteTopicRecords` as the first call about a topic': {
    run: ({ fill, admin }) =>
      nameOfError(
        fill(2).then(() => admin.deleteTopicRecords({ topic: 'u', partitions: [{ partition: 0, offset: '1' }] })),
      ),
    ours: 'KafkaJSProtocolError',
    theirs: 'KafkaJSTopicMetadataNotLoaded',
  },
  'versions of requests': {
    async run({ producer, fill }) {
      const requests = collect(producer, 'REQUEST');
      await fill(1);
      return requests.find(({ apiName }) => apiName === 'Produce').apiVersion;
    },
    ours: 13,
    theirs: 7,
  },
  '`batch.firstOffset()` after aborted messages': {
    async run({ create, newProducer, fill, readBatches, admin }) {
      await create();
      const sender = await (await newProducer({ transactionalId: 'bank' })).transaction();
      await fill(1, { sender });
      await fill(1);
      await sender.abort();
      await until(async () => (await admin.fetchTopicOffsets('t'))[0].high === '3');
      return readBatches(1, ({ batch }) => batch.firstOffset());
    },
    ours: ['1'],
    theirs: ['0'],
  },
  'concurrent sends of an idempotent producer that retry': {
    run: (side) => areRetriesReordered(side, { idempotent: true }),
    ours: false,
    theirs: true,
  },
  'a commit after a send of the transaction has failed': {
    async run({ create, newProducer, fill }) {
      await create();
      const sender = await (await newProducer({ transactionalId: 'bank' })).transaction();
      await fill(1, { sender });
      await failure(sender.send({ topic: 't', messages: [{ value: Buffer.alloc(2e6) }] }));
      return sender.commit().then(
        () => 'committed',
        ({ type }) => type,
      );
    },
    ours: 'MESSAGE_TOO_LARGE',
    theirs: 'committed',
  },
};
