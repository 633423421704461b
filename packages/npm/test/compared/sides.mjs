// Gives a case a fresh cluster with the clients of one package. Unless a case says otherwise, its topic is `t` and its
// group `g`.

import assert from 'node:assert/strict';
import { createConnection } from 'node:net';

import * as own from 'kafka-shore';
import kafkajs from 'kafkajs';

import { serve } from '../serve.mjs';
import { until } from '../until.mjs';

export { until };

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';

export async function runOnBothSides(run) {
  const ours = runOn(own, await own.KafkaShore.create('memory://', run.cluster), run);
  const theirs = serve(run.cluster).then((cluster) => runOn(kafkajs, cluster, run));
  await Promise.allSettled([ours, theirs]);
  return { ours: await ours, theirs: await theirs };
}

/** Marks a case that needs more brokers, or other configs. */
export const on = (cluster, run) => Object.assign(run, { cluster });

/** The error of a call, without its message. */
export async function failure(call) {
  let result;
  try {
    result = await (typeof call === 'function' ? call() : call);
  } catch (error) {
    return describeError(error);
  }
  assert.fail(`${call} has returned ${JSON.stringify(result)}`);
}

/** The errors of a method for each of these arguments. */
export const errorsOf = (method, ...all) => Promise.all(all.map((argument) => failure(() => method(argument))));

export function describeError({
  name,
  type,
  code,
  retriable,
  retryCount,
  topic,
  partition,
  cause,
  errors,
  groups,
  partitions,
}) {
  const parts =
    (groups ?? partitions)?.map(({ error, ...rest }) => ({ ...rest, error: describeError(error) })) ??
    errors?.map(describeError);
  // Only a socket has a code such as ECONNREFUSED.
  return {
    name,
    type,
    code: type && code,
    retriable,
    retryCount,
    topic,
    partition,
    cause: cause && describeError(cause),
    parts,
  };
}

/** Collects the payloads of an event. */
export function collect(client, event) {
  const payloads = [];
  client.on(client.events[event], ({ payload }) => payloads.push(payload));
  return payloads;
}

/** The type of each field, for values that are different in each run. */
export const shapeOf = (object) =>
  Object.fromEntries(Object.entries(object).map(([name, value]) => [name, typeof value]));
export const byPartition = (list) =>
  list.toSorted((a, b) => (a.partition ?? a.partitionId) - (b.partition ?? b.partitionId));
export const offsetsOf = (messages) => messages.map(({ offset }) => offset);

async function runOn(api, cluster, run) {
  const side = new Side(api, cluster);
  try {
    [side.admin, side.producer] = await Promise.all([side.connect(side.kafka.admin()), side.newProducer()]);
    return await run(side);
  } catch (error) {
    error.message = `${side.isOurs ? 'ours' : 'kafkajs'}: ${error.message}`;
    throw error;
  } finally {
    await Promise.allSettled(side.clients.map((client) => client.disconnect()));
    await cluster.close();
  }
}

class Side {
  clients = [];
  #sockets = [];

  constructor(api, cluster) {
    Object.assign(this, { api, cluster, isOurs: api === own });
    this.kafka = this.newKafka();
  }

  newKafka = (options) => {
    const retry = { initialRetryTime: 20, maxRetryTime: 500, retries: 10 };
    const config = {
      clientId: 'test',
      brokers: this.cluster.brokers,
      connectionTimeout: 30_000,
      logLevel: own.logLevel.NOTHING,
      retry,
      ...options,
    };
    if (this.isOurs) return this.cluster.kafka(config);
    return new kafkajs.Kafka({ socketFactory: this.#openSocket, ...config });
  };

  #openSocket = ({ host, port, onConnect }) => {
    const socket = createConnection({ host, port }, onConnect);
    this.#sockets.push(socket);
    return socket;
  };

  /**
   * Call this before a client connects again. kafkajs's `disconnect` does not wait for its sockets. If one of them closes
   * later, kafkajs drops the new connection and sends its requests twice.
   */
  untilSocketsHaveClosed = () => {
    const isClosing = (socket) => socket.writableEnded && !socket.closed;
    return until(() => !this.#sockets.some(isClosing));
  };

  connect = async (client) => {
    this.clients.push(client);
    await client.connect();
    return client;
  };

  newProducer = (options) => this.connect(this.kafka.producer(options));

  /** A consumer that has subscribed. */
  newConsumer = async ({ topics = ['t'], fromBeginning = true, kafka = this.kafka, ...options } = {}) => {
    const consumer = await this.connect(
      kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50, heartbeatInterval: 50, ...options }),
    );
    await consumer.subscribe({ topics, fromBeginning });
    return consumer;
  };

  /** Metadata reaches the other brokers slightly later, which kafkajs's `waitForLeaders` does not expect. */
  create = async (numPartitions = 1, { topic = 't', configs = {}, ...options } = {}) => {
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
    await this.admin.createTopics({
      topics: [{ topic, numPartitions, configEntries, ...options }],
      waitForLeaders: false,
    });
    await until(() => this.admin.fetchTopicOffsets(topic).catch(() => false));
  };

  /** Sends a batch with the values 0, 1 and so on. */
  fill = (count, { topic = 't', partition = 0, sender = this.producer } = {}) =>
    sender.send({ topic, messages: Array.from({ length: count }, (_, index) => ({ partition, value: `${index}` })) });

  /** Runs a consumer, and returns the list that its messages are added to. */
  start = async (consumer, { eachMessage, ...config } = {}) => {
    const messages = [];
    const record = async (payload) => {
      messages.push({ ...payload.message, topic: payload.topic, partition: payload.partition });
      await eachMessage?.(payload, messages.length);
    };
    await consumer.run({ ...config, eachMessage: record });
    return messages;
  };

  /** The first messages that a new member gets. It commits exactly these. */
  read = async (count, options, config) => {
    const consumer = await this.newConsumer(options);
    const messages = await this.start(consumer, {
      ...config,
      eachMessage: (_, number) => void (number === count && consumer.stop()),
    });
    await until(() => messages.length >= count);
    await consumer.disconnect();
    return messages;
  };

  /** The results of a handler for the first batches. */
  readBatches = async (count, handle, options, config) => {
    const consumer = await this.newConsumer(options);
    const results = [];
    const eachBatch = async (payload) =>
      void (results.push(await handle(payload, consumer)) === count && consumer.stop());
    await consumer.run({ ...config, eachBatch });
    await until(() => results.length >= count);
    await consumer.disconnect();
    return results;
  };

  committed = async (groupId = 'g') =>
    byPartition((await this.admin.fetchOffsets({ groupId, topics: ['t'] }))[0].partitions);
}
