import { collect, failure, offsetsOf, on, shapeOf, until } from './sides.mjs';

const THREE_BROKERS = { brokers: 3 };
const oneMessage = { topic: 't', messages: [{ value: 'a' }] };
const ON_1_AND_2 = { replicaAssignment: [{ partition: 0, replicas: [1, 2] }] };

/** A case whose partition has a follower that cannot fetch, so that its leader acknowledges nothing. */
const withCutFollower = (run) =>
  on(THREE_BROKERS, async (side) => {
    await side.create(-1, ON_1_AND_2);
    await side.fill(1);
    await side.cluster.act('cut-link from=1 to=2');
    return run(side);
  });

/** Closes the connection under five concurrent sends. The backoffs are random, so one round could keep its order. */
export async function areRetriesReordered({ create, newProducer, cluster, read }, options) {
  await create();
  const producer = await newProducer({ maxInFlightRequests: 5, retry: { initialRetryTime: 200 }, ...options });
  await producer.send(oneMessage);
  const rounds = [0, 1, 2, 3].map((round) => [0, 1, 2, 3, 4].map((index) => `${round}-${index}`));
  for (const values of rounds) {
    await cluster.act('close-connection api=Produce');
    await Promise.all(values.map((value) => producer.send({ topic: 't', messages: [{ value }] })));
  }
  const stored = (await read(21)).slice(1).map(({ value }) => String(value));
  return stored.join() !== rounds.flat().join();
}

export const CASES = {
  'connect fails after its retries if no broker runs': async ({ cluster, newKafka, connect }) => {
    await cluster.act('kill-node node=1');
    const { cause, ...error } = await failure(
      connect(newKafka({ retry: { retries: 2, initialRetryTime: 20 } }).admin()),
    );
    return [error, /^KafkaJSConnection/.test(cause.name)];
  },
  'a send that has failed for lack of brokers is not delivered later': async ({
    cluster,
    newKafka,
    connect,
    create,
    admin,
  }) => {
    await create();
    const producer = await connect(newKafka({ retry: { retries: 2, initialRetryTime: 20 } }).producer());
    await producer.send(oneMessage);
    await cluster.act('kill-node node=1');
    const { retriable } = await failure(producer.send(oneMessage));
    await cluster.act('start-node node=1');
    await until(() =>
      admin
        .connect()
        .then(() => admin.fetchTopicOffsets('t'))
        .catch(() => false),
    );
    await producer.connect();
    return [retriable, await producer.send(oneMessage)];
  },
  'a producer and a consumer follow a new leader': on(
    THREE_BROKERS,
    async ({ create, fill, newConsumer, start, cluster }) => {
      await create(-1, ON_1_AND_2);
      const messages = await start(await newConsumer());
      await fill(1);
      await cluster.act('stop-node node=1');
      await fill(1);
      await until(() => messages.some(({ offset }) => offset === '1'));
      return [...new Set(offsetsOf(messages))].slice(0, 2);
    },
  ),
  'too few in-sync replicas fail a send after its retries': on(
    THREE_BROKERS,
    async ({ create, newProducer, cluster, admin }) => {
      await create(-1, { ...ON_1_AND_2, configs: { 'min.insync.replicas': '2' } });
      const producer = await newProducer({ retry: { retries: 3 } });
      await cluster.act('stop-node node=2');
      await until(() =>
        admin.describeCluster().then(
          ({ brokers }) => brokers.length === 2,
          () => false,
        ),
      );
      await until(() => producer.send({ ...oneMessage, acks: 1 }).catch(() => false));
      const requests = collect(producer, 'REQUEST');
      return [await failure(producer.send(oneMessage)), requests.filter(({ apiName }) => apiName === 'Produce').length];
    },
  ),
  'a handler that takes longer than sessionTimeout loses its partitions': on(
    { config: { 'group.min.session.timeout.ms': 100 } },
    async ({ fill, newConsumer, start, admin }) => {
      await fill(1);
      const state = async () => (await admin.describeGroups(['g'])).groups[0].state;
      const eachMessage = (_, number) => number === 1 && until(async () => (await state()) === 'Empty');
      const messages = await start(await newConsumer({ sessionTimeout: 2_000 }), { eachMessage });
      await until(() => messages.length >= 2);
      return offsetsOf(messages).slice(0, 2);
    },
  ),
  'timeout limits how long a leader waits for its followers': withCutFollower(async ({ newProducer }) =>
    failure((await newProducer({ retry: { retries: 1 } })).send({ ...oneMessage, timeout: 30 })),
  ),
  'maxInFlightRequests queues further requests': withCutFollower(async ({ newProducer, cluster }) => {
    const producer = await newProducer({ maxInFlightRequests: 1 });
    await producer.send({ ...oneMessage, acks: 1 });
    const queues = collect(producer, 'REQUEST_QUEUE_SIZE');
    const sends = [1, 2, 3].map(() => producer.send(oneMessage));
    await until(() => queues.length === 2);
    await cluster.act('heal-link from=1 to=2');
    await Promise.all(sends);
    return [shapeOf(queues[0]), queues.map(({ queueSize }) => queueSize)];
  }),
  'concurrent sends overtake each other when they retry': (side) => areRetriesReordered(side, {}),
  'an idempotent producer can send again after it has run out of retries': async ({ create, newProducer, cluster }) => {
    await create();
    const producer = await newProducer({ idempotent: true, retry: { retries: 2 } });
    await producer.send(oneMessage);
    await cluster.act('fail-request api=Produce error=NOT_ENOUGH_REPLICAS times=3');
    return [await failure(producer.send(oneMessage)), await producer.send(oneMessage)];
  },
  'requestTimeout limits how long a client waits': withCutFollower(async ({ newKafka, connect }) => {
    const producer = await connect(newKafka({ requestTimeout: 3_000 }).producer({ retry: { retries: 0 } }));
    const timeouts = collect(producer, 'REQUEST_TIMEOUT');
    return [await failure(producer.send(oneMessage)), timeouts[0].apiName, shapeOf(timeouts[0])];
  }),
  'without enforceRequestTimeout a client waits for the broker': withCutFollower(async ({ newKafka, connect }) => {
    const producer = await connect(
      newKafka({ requestTimeout: 50, enforceRequestTimeout: false }).producer({ retry: { retries: 0 } }),
    );
    return failure(producer.send({ ...oneMessage, timeout: 400 }));
  }),
};
