import { collect, describeError, failure, offsetsOf, errorsOf, shapeOf, until } from './sides.mjs';

const offsetEntry = (offset, partition = 0) => ({ topic: 't', partition, offset });
const committedOffsets = (commits) => commits.map(({ topics }) => String(topics[0].partitions[0].offset));

/**
 * A case with five messages and a consumer that has subscribed. `take` runs it until it has handled that many messages.
 */
const withConsumer = (run, options) => async (side) => {
  await side.fill(5);
  const consumer = await side.newConsumer(options);
  const take = async (count, config) => {
    const messages = await side.start(consumer, config);
    await until(() => messages.length >= count);
    await consumer.stop();
    return offsetsOf(messages);
  };
  return run({ ...side, consumer, take });
};

/** A case whose handler always throws. Returns the crash, and how often the handler was called before. */
const crashOf = (error, retry) =>
  withConsumer(
    async ({ consumer, api }) => {
      let calls = 0;
      let crash;
      consumer.on(
        consumer.events.CRASH,
        ({ payload }) => (crash ??= { ...payload, error: describeError(payload.error), calls }),
      );
      const eachMessage = async () => {
        calls += 1;
        throw error(api, calls);
      };
      await consumer.run({ eachMessage });
      await until(() => crash);
      return crash;
    },
    { retry: { retries: 2, initialRetryTime: 100, ...retry } },
  );

export const CASES = {
  'a message has the same fields': async ({ newProducer, create, read }) => {
    await create();
    await (await newProducer({ idempotent: true })).send({
      topic: 't',
      messages: [{ key: 'k', value: 'v', timestamp: '1700000000000' }],
    });
    const [{ batchContext, ...message }] = await read(1);
    // kafkajs puts the current time into the header, whatever the messages have.
    return [message, { ...batchContext, firstTimestamp: typeof batchContext.firstTimestamp }];
  },
  'eachMessage gets the same arguments': withConsumer(async ({ take }) => {
    let shape;
    await take(5, {
      eachMessage: (payload) => {
        shape = shapeOf(payload);
      },
    });
    return shape;
  }),
  'eachBatch gets the same arguments': withConsumer(({ readBatches }) =>
    readBatches(1, (payload) => [shapeOf(payload), payload.isRunning(), payload.isStale()]),
  ),
  'a batch reports its offsets, and maxBytesPerPartition limits it': withConsumer(async ({ fill, readBatches }) => {
    await fill(3);
    const describe = ({ batch: b }) => [
      b.topic,
      b.partition,
      b.highWatermark,
      b.isEmpty(),
      b.firstOffset(),
      b.lastOffset(),
      b.offsetLag(),
      b.offsetLagLow(),
    ];
    return readBatches(2, describe, { maxBytesPerPartition: 10 });
  }),
  'maxBytes limits a fetch': withConsumer(async ({ fill, readBatches }) => {
    await fill(3);
    return readBatches(2, ({ batch }) => batch.messages.length, { maxBytes: 10 });
  }),
  'fewer than minBytes arrive after the wait': withConsumer(({ take }) => take(5), { minBytes: 1e6 }),
  'a consumer can fetch without a wait': withConsumer(({ take }) => take(5), { minBytes: 0, maxWaitTimeInMs: 0 }),
  'a consumer works with a rack and one request in flight': withConsumer(({ take }) => take(5), {
    rackId: 'north',
    maxInFlightRequests: 1,
  }),
  'without fromBeginning a new group starts at the end': withConsumer(
    async ({ consumer, start, fill }) => {
      const fetches = collect(consumer, 'FETCH');
      const messages = await start(consumer);
      await until(() => fetches.length > 0);
      await fill(1);
      return (await until(() => messages[0])).offset;
    },
    { fromBeginning: false },
  ),
  'each subscription has its own fromBeginning': withConsumer(async ({ consumer, fill, take }) => {
    await fill(2, { topic: 'old' });
    await consumer.subscribe({ topic: 'old' });
    return take(5);
  }),
  'a pattern subscribes to the topics that match': async ({ fill, read }) => {
    for (const topic of ['eu-orders', 'other', 'US-orders']) await fill(1, { topic });
    return (await read(2, { topics: [/^(eu|us)-/i] })).map(({ topic }) => topic).sort();
  },
  'a subscription to a missing topic can be an error': ({ newConsumer }) =>
    failure(newConsumer({ allowAutoTopicCreation: false })),
  'invalid subscriptions are rejected': withConsumer(({ consumer }) =>
    errorsOf(consumer.subscribe, {}, { topics: 't' }, { topics: [7] }),
  ),
  'a running consumer cannot subscribe': withConsumer(async ({ consumer, start }) =>
    start(consumer).then(() => failure(consumer.subscribe({ topic: 'u' }))),
  ),
  'invalid options are rejected': ({ kafka }) =>
    errorsOf(
      (options) => kafka.consumer(options),
      undefined,
      { groupId: '' },
      { groupId: 'g', heartbeatInterval: 30_000 },
    ),
  'a consumer must run before it is changed': withConsumer(
    async ({ consumer: { seek, pause, resume, commitOffsets, paused } }) => [
      await Promise.all(
        [
          () => seek(offsetEntry('1')),
          () => pause([offsetEntry()]),
          () => resume([offsetEntry()]),
          () => commitOffsets([offsetEntry('1')]),
        ].map(failure),
      ),
      paused(),
    ],
  ),
  'invalid offsets and partitions are rejected': withConsumer(async ({ consumer, start }) => {
    await start(consumer);
    return Promise.all([
      errorsOf(
        consumer.seek,
        { partition: 0, offset: '1' },
        offsetEntry('1', 'x'),
        offsetEntry('x'),
        offsetEntry('-3'),
      ),
      errorsOf(consumer.commitOffsets, [offsetEntry('-1')], [offsetEntry('x')], [{ ...offsetEntry('1'), metadata: 7 }]),
      errorsOf(consumer.pause, [{}], [{ topic: 't', partitions: 0 }], [{ topic: 't', partitions: ['x'] }]),
    ]);
  }),
  'a second run changes nothing': withConsumer(async ({ consumer, start }) => {
    const first = await start(consumer);
    const second = await start(consumer);
    await until(() => first.length === 5);
    return second;
  }),
  'a consumer can run again after it has stopped': withConsumer(async ({ take, fill }) => [
    await take(5),
    await fill(1),
    await take(1),
  ]),
  'a group continues where it has stopped': withConsumer(async ({ read }) => [
    offsetsOf(await read(3)),
    offsetsOf(await read(2)),
  ]),
  'without autoCommit a group starts again': withConsumer(async ({ take, committed }) => [
    await take(5, { autoCommit: false }),
    await committed(),
    await take(5),
  ]),
  'autoCommitThreshold commits within a batch': withConsumer(async ({ consumer, take }) => {
    const commits = collect(consumer, 'COMMIT_OFFSETS');
    await take(5, { autoCommitThreshold: 2 });
    return [committedOffsets(commits), shapeOf(commits[0]), commits[0].groupGenerationId];
  }),
  'autoCommitInterval commits within a batch': withConsumer(async ({ consumer, take }) => {
    const commits = collect(consumer, 'COMMIT_OFFSETS');
    await take(5, { autoCommitInterval: 0 });
    return committedOffsets(commits);
  }),
  'commitOffsets stores metadata': withConsumer(async ({ consumer, start, committed }) => {
    await start(consumer, { autoCommit: false });
    await consumer.commitOffsets([]);
    await consumer.commitOffsets([{ ...offsetEntry('3'), metadata: 'note' }]);
    return committed();
  }),
  'each of several commits has its own result': withConsumer(async ({ consumer, start, committed }) => {
    await start(consumer, { autoCommit: false });
    const commit = (offset, metadata) => consumer.commitOffsets([{ ...offsetEntry(offset), metadata }]);
    return [await Promise.all([commit('4'), failure(commit('3', 'x'.repeat(5_000))), commit('1')]), await committed()];
  }),
  'messages that eachBatch has not resolved are redelivered': withConsumer(({ readBatches }) => {
    const resolveFirst = ({ batch, resolveOffset }) => resolveOffset(batch.firstOffset()) ?? offsetsOf(batch.messages);
    return readBatches(3, resolveFirst, {}, { eachBatchAutoResolve: false });
  }),
  'uncommittedOffsets are those that were resolved': withConsumer(({ readBatches, committed }) =>
    readBatches(1, async ({ resolveOffset, uncommittedOffsets, commitOffsetsIfNecessary }) => {
      const before = uncommittedOffsets();
      resolveOffset('1');
      await commitOffsetsIfNecessary(uncommittedOffsets());
      return [before, uncommittedOffsets(), await committed()];
    }),
  ),
  'commitOffsetsIfNecessary waits for the threshold': withConsumer(({ readBatches, committed }) => {
    const handle = async ({ batch, resolveOffset, commitOffsetsIfNecessary }) => {
      const seen = [];
      for (const { offset } of batch.messages) {
        resolveOffset(offset);
        await commitOffsetsIfNecessary();
        seen.push(offsetsOf(await committed()));
      }
      return seen;
    };
    return readBatches(1, handle, {}, { autoCommit: false, autoCommitThreshold: 3 });
  }),
  'a handler sees that its consumer stops': withConsumer(({ readBatches }) =>
    readBatches(1, ({ isRunning }, consumer) => [isRunning(), void consumer.stop(), isRunning()]),
  ),
  'a seek makes the batch stale': withConsumer(({ readBatches }) =>
    readBatches(2, ({ batch, isStale }, consumer) => [
      batch.firstOffset(),
      isStale(),
      consumer.seek(offsetEntry('3')),
      isStale(),
    ]),
  ),
  'a seek in eachMessage skips the rest of the batch': withConsumer(({ consumer, take }) =>
    take(3, { eachMessage: (_, number) => void (number === 2 && consumer.seek(offsetEntry('4'))) }),
  ),
  'a seek before the consumer has joined counts, and the last one wins': withConsumer(({ consumer, take }) => {
    const taken = take(2);
    for (const target of [offsetEntry('1'), offsetEntry('3'), offsetEntry('0', 9)]) consumer.seek(target);
    return taken;
  }),
  'a seek to -2 leads to the beginning': withConsumer(({ consumer, take }) =>
    take(7, { eachMessage: (_, number) => void (number === 2 && consumer.seek(offsetEntry('-2'))) }),
  ),
  'a seek beyond the end starts as the subscription says': withConsumer(
    ({ consumer, take }) => [take(5), consumer.seek(offsetEntry('99'))][0],
  ),
  'a seek is committed': withConsumer(async ({ consumer, start, committed }) => {
    await Promise.all([start(consumer), consumer.pause([{ topic: 't' }]), consumer.seek(offsetEntry('2'))]);
    return until(async () => (await committed()).find(({ offset }) => offset !== '-1'));
  }),
  'a group whose messages are deleted continues with the first one left': withConsumer(async ({ read, admin }) => {
    await read(1);
    await admin.fetchTopicOffsets('t');
    await admin.deleteTopicRecords({ topic: 't', partitions: [offsetEntry('3')] });
    return offsetsOf(await read(2));
  }),
  'a handler pauses its partition': withConsumer(async ({ consumer, start, committed }) => {
    let resume;
    const messages = await start(consumer, {
      eachMessage: ({ pause }, number) => {
        if (number === 2) resume = pause();
      },
    });
    await until(async () => (await committed())[0].offset !== '-1');
    const whilePaused = [offsetsOf(messages), consumer.paused()];
    resume();
    await until(() => messages.length === 5);
    return [whilePaused, offsetsOf(messages), consumer.paused()];
  }),
  'a partition of a paused topic can be resumed': async ({ create, fill, newConsumer, start }) => {
    await create(3);
    for (const partition of [0, 1, 2]) await fill(1, { partition });
    const consumer = await newConsumer();
    const [messages] = await Promise.all([
      start(consumer),
      consumer.pause([{ topic: 't' }]),
      consumer.resume([{ topic: 't', partitions: [1] }]),
    ]);
    await until(() => messages.length > 0);
    return [messages.map(({ partition }) => partition), consumer.paused()];
  },
  'partitionsConsumedConcurrently limits the busy handlers': async ({ create, fill, newConsumer, start, admin }) => {
    await create(4);
    for (const partition of [0, 1, 2, 3]) await fill(2, { partition });
    let busy = 0;
    let maxBusy = 0;
    let done = 0;
    const eachMessage = async () => {
      busy += 1;
      maxBusy = Math.max(maxBusy, busy);
      await admin.listTopics();
      busy -= 1;
      done += 1;
    };
    await start(await newConsumer(), { partitionsConsumedConcurrently: 3, eachMessage });
    await until(() => done === 8);
    return maxBusy;
  },
  'a handler that has failed gets the same message again': withConsumer(({ take }) =>
    take(6, { eachMessage: (_, number) => number === 2 && Promise.reject(new Error('not now')) }),
  ),
  'eachBatch keeps what it has resolved before an error': withConsumer(({ readBatches, committed }) =>
    readBatches(1, async ({ batch, resolveOffset }) => {
      if (batch.firstOffset() !== '0') return [batch.firstOffset(), await committed()];
      resolveOffset('1');
      throw new Error('not now');
    }),
  ),
  'a consumer crashes after its retries': crashOf(() => new Error('no')),
  'a TypeError is not retried': crashOf(() => new TypeError('no')),
  'a KafkaJSNonRetriableError is not retried': crashOf((api) => new api.KafkaJSNonRetriableError('no')),
  'restartOnFailure can refuse': crashOf(() => new Error('no'), { restartOnFailure: async () => false }),
  'a consumer restarts if restartOnFailure fails': crashOf(() => new Error('no'), {
    restartOnFailure: () => Promise.reject(new Error('no')),
  }),
  'a crash and a restart emit events in order': (side) => {
    const restartOnFailure = async () => {
      await side.untilSocketsHaveClosed();
      return true;
    };
    const recordEvents = async ({ consumer, take }) => {
      const sequence = [];
      for (const name of [
        'CONNECT',
        'GROUP_JOIN',
        'START_BATCH_PROCESS',
        'END_BATCH_PROCESS',
        'COMMIT_OFFSETS',
        'CRASH',
        'STOP',
        'DISCONNECT',
      ]) {
        consumer.on(consumer.events[name], () => sequence.push(name));
      }
      return [
        await take(7, { eachMessage: (_, number) => [2, 3].includes(number) && Promise.reject(new Error('no')) }),
        [...sequence],
      ];
    };
    // Only kafkajs must wait for its sockets. Our consumer restarts without a callback, which is the default.
    const retry = side.isOurs ? { retries: 1 } : { retries: 1, restartOnFailure };
    return withConsumer(recordEvents, { retry })(side);
  },
  'a batch has events': withConsumer(async ({ consumer, take }) => {
    const starts = collect(consumer, 'START_BATCH_PROCESS');
    const ends = collect(consumer, 'END_BATCH_PROCESS');
    await take(5);
    return [starts, ends.map((end) => ({ ...end, duration: typeof end.duration }))];
  }),
  'fetches and heartbeats have events': withConsumer(async ({ consumer, start }) => {
    const [starts, fetches, heartbeats] = ['FETCH_START', 'FETCH', 'HEARTBEAT'].map((name) => collect(consumer, name));
    await start(consumer);
    await until(() => heartbeats.length > 0 && fetches.length > 0);
    return [
      Number(starts[0].nodeId),
      Object.keys(fetches[0]).sort(),
      fetches[0].numberOfBatches,
      shapeOf(heartbeats[0]),
      heartbeats[0].groupGenerationId,
    ];
  }),
};
