import { failure, offsetsOf, until } from './sides.mjs';

const BANK = { transactionalId: 'bank', idempotent: true, maxInFlightRequests: 1 };
const oneMessage = { topic: 't', messages: [{ value: 'a' }] };
const offsets = (offset) => ({
  consumerGroupId: 'g',
  topics: [{ topic: 't', partitions: [{ partition: 0, offset }] }],
});

/**
 * A case with the topic and a transactional producer. `write` sends two messages in a transaction, and ends it in a
 * given way.
 */
const withBank = (run) => async (side) => {
  await side.create();
  const bank = await side.newProducer(BANK);
  const write = async (end) => {
    const transaction = await bank.transaction();
    await side.fill(2, { sender: transaction });
    await transaction[end]?.();
    return transaction;
  };
  const waitForEnd = (end) => until(async () => (await side.admin.fetchTopicOffsets('t'))[0].high === end);
  return run({ ...side, bank, write, waitForEnd });
};

export const CASES = {
  'consumers skip aborted messages and markers': withBank(async ({ write, read }) => {
    for (const end of ['commit', 'abort', 'commit']) await write(end);
    return (await read(4)).map(({ offset, batchContext }) => [offset, batchContext.inTransaction]);
  }),
  'readUncommitted gets aborted and open messages': withBank(async ({ write, read }) => {
    for (const end of ['abort', undefined]) await write(end);
    return offsetsOf(await read(4, { readUncommitted: true }));
  }),
  'an open transaction holds back later messages': withBank(async ({ write, fill, readBatches, admin }) => {
    await fill(1);
    await write();
    await fill(1);
    return [
      await readBatches(1, ({ batch }) => [offsetsOf(batch.messages), batch.highWatermark, batch.offsetLag()]),
      await admin.fetchTopicOffsets('t'),
    ];
  }),
  'a transaction spans topics': withBank(async ({ bank, create, read }) => {
    await create(1, { topic: 'u' });
    const transaction = await bank.transaction();
    await transaction.sendBatch({ topicMessages: [oneMessage, { ...oneMessage, topic: 'u' }] });
    await transaction.commit();
    return (await read(2, { topics: ['t', 'u'] })).map(({ topic }) => topic).sort();
  }),
  'a transaction can compress': withBank(async ({ bank }) =>
    (await bank.transaction()).send({ topic: 't', messages: [{ value: 'a'.repeat(3e6) }], compression: 1 }),
  ),
  'a transaction needs acks -1': withBank(async ({ bank }) =>
    failure((await bank.transaction()).send({ ...oneMessage, acks: 1 })),
  ),
  'a transaction needs a transactional id': ({ producer }) => failure(producer.transaction()),
  'a producer has one transaction at a time': withBank(async ({ bank, write }) => [
    (await write()).isActive(),
    await failure(bank.transaction()),
  ]),
  'a transaction that has ended refuses all calls': withBank(async ({ write }) => {
    const ended = await write('commit');
    await write();
    return Promise.all([
      ended.isActive(),
      ...[ended.send(oneMessage), ended.sendOffsets(offsets('1')), ended.commit(), ended.abort()].map(failure),
    ]);
  }),
  'an empty transaction writes nothing': withBank(async ({ bank, fill }) => {
    for (const end of ['commit', 'abort']) await (await bank.transaction())[end]();
    return fill(1);
  }),
  'a transactional producer also sends outside of transactions': withBank(async ({ bank, write, read }) => {
    const transaction = await write();
    await bank.send(oneMessage);
    await transaction.abort();
    return offsetsOf(await read(1));
  }),
  'offsets count only if their transaction commits': withBank(async ({ write, committed }) => {
    for (const [offset, end] of [
      ['1', 'commit'],
      ['2', 'abort'],
    ]) {
      const transaction = await write();
      await transaction.sendOffsets(offsets(offset));
      await transaction[end]();
    }
    return committed();
  }),
  'a consumer sees the offsets that a transaction has sent': withBank(async ({ bank, fill, readBatches }) => {
    await fill(3);
    const copy = async ({ resolveOffset, uncommittedOffsets }) => {
      resolveOffset('2');
      const transaction = await bank.transaction();
      const before = uncommittedOffsets();
      await transaction.sendOffsets({ consumerGroupId: 'g', ...before });
      await transaction.commit();
      return [before.topics.length, uncommittedOffsets()];
    };
    return readBatches(1, copy, {}, { autoCommit: false });
  }),
  'eachBatch commits the offset after a marker': withBank(async ({ write, waitForEnd, readBatches, committed }) => {
    await write('commit');
    await waitForEnd('3');
    await readBatches(1, ({ resolveOffset }) => resolveOffset('1'), {}, { eachBatchAutoResolve: false });
    return committed();
  }),
  'eachMessage commits the offset before a marker': withBank(async ({ write, read, committed }) => {
    await write('commit');
    await read(2);
    return committed();
  }),
  'a newer producer fences the commit of an older one': withBank(async ({ write, newProducer }) => {
    const old = await write();
    await (await newProducer(BANK)).transaction();
    return failure(old.commit());
  }),
  'a newer producer fences the sends of an older one': withBank(async ({ write, newProducer }) => {
    const old = await write();
    await (await newProducer(BANK)).transaction();
    return failure(old.send(oneMessage));
  }),
  'a transaction can be aborted after a refused message': withBank(async ({ write }) => {
    const transaction = await write();
    const rejection = await failure(transaction.send({ topic: 't', messages: [{ value: Buffer.alloc(2e6) }] }));
    await transaction.abort();
    return [rejection, (await write('commit')).isActive()];
  }),
  'the broker limits transactionTimeout': async ({ newProducer }) =>
    failure((await newProducer({ transactionalId: 'bank', transactionTimeout: 1e9 })).transaction()),
};
