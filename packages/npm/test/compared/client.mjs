import kafkajs from 'kafkajs';

import { collect, failure, shapeOf, until } from './sides.mjs';

const ERRORS = Object.keys(kafkajs).filter((name) => name.startsWith('KafkaJS'));
const clientsOf = (kafka) => [kafka.producer(), kafka.consumer({ groupId: 'g' }), kafka.admin()];

/** A `Kafka`, and the entries that it logs. */
function logging(newKafka, logLevel) {
  const entries = [];
  const logCreator =
    () =>
    ({ log, ...entry }) =>
      entries.push({ ...entry, ...log, timestamp: typeof log.timestamp });
  return [newKafka({ logLevel, logCreator }), entries];
}

export const CASES = {
  'every export exists': ({ api }) => Object.keys(kafkajs).map((name) => [name, typeof api[name]]),
  'the constants have the same values': ({ api }) =>
    Object.keys(kafkajs)
      .filter((name) => /Types$|ConfigSource|logLevel/.test(name))
      .map((name) => Object.keys(kafkajs[name]).map((key) => [name, key, api[name][key]])),
  'the error classes have the same bases': ({ api }) =>
    ERRORS.map((name) => [name, ERRORS.filter((base) => api[name].prototype instanceof api[base])]),
  'errors have the same names, and the same retriable flags': ({ api }) =>
    ERRORS.map((name) => new api[name](Object.assign(new Error('why'), { partitions: [] }), {})).map(
      ({ name, retriable }) => [name, retriable],
    ),
  'a program can construct errors': ({ api }) => {
    const cause = Object.assign(new Error('why'), { type: 'OFFSET_OUT_OF_RANGE', code: 1, retriable: false });
    const made = [
      new api.KafkaJSError('text', { retriable: false, cause }),
      new api.KafkaJSOffsetOutOfRange(cause, { topic: 't', partition: 2 }),
      new api.KafkaJSNumberOfRetriesExceeded(cause, { retryCount: 3, retryTime: 10 }),
    ];
    return Promise.all(made.map(async (error) => [error.message, await failure(Promise.reject(error))]));
  },
  'clients have the same members': ({ kafka }) => clientsOf(kafka).map(shapeOf),
  'clients have the same events': ({ kafka }) => clientsOf(kafka).map(({ events }) => events),
  'methods work unbound': ({ producer: { send } }) => send({ topic: 't', messages: [{ value: 'a' }] }),
  'an unknown event is rejected': ({ kafka }) =>
    Promise.all(clientsOf(kafka).map((client) => failure(() => client.on('nothing', () => {})))),
  'connect and disconnect are events': async ({ kafka }) => {
    const events = [];
    for (const client of clientsOf(kafka)) {
      for (const name of ['CONNECT', 'DISCONNECT']) {
        client.on(client.events[name], (event) => events.push([event.type, typeof event.timestamp]));
      }
      await client.connect();
      await client.disconnect();
    }
    return events;
  },
  'a client that has never connected can disconnect': ({ kafka }) =>
    Promise.all(clientsOf(kafka).map((client) => client.disconnect())),
  'a listener can be removed': async ({ producer }) => {
    let calls = 0;
    const listener = () => (calls += 1);
    const [remove] = [1, 2].map(() => producer.on(producer.events.DISCONNECT, listener));
    remove();
    await producer.disconnect();
    return calls;
  },
  'a listener that fails is logged': async ({ newKafka, connect, api }) => {
    const [kafka, entries] = logging(newKafka, api.logLevel.ERROR);
    const admin = kafka.admin();
    admin.on(admin.events.CONNECT, () => Promise.reject(new Error('no')));
    await connect(admin);
    const { namespace, label, eventName } = await until(() => entries[0]);
    return [namespace, label, eventName];
  },
  'a request is an event': async ({ producer, fill, cluster }) => {
    const requests = collect(producer, 'REQUEST');
    await fill(1);
    const request = requests.find(({ apiName }) => apiName === 'Produce');
    return [
      shapeOf(request),
      request.apiKey,
      request.clientId,
      request.size > 0,
      request.broker.endsWith(cluster.brokers[0].split(':')[1]),
    ];
  },
  'requests have the same names': async ({ admin }) => {
    const requests = collect(admin, 'REQUEST');
    await admin.describeGroups(['g']);
    return [10, 15].map((key) => requests.find(({ apiKey }) => apiKey === key).apiName);
  },
  'the default client id is kafkajs': async ({ newKafka, connect }) => {
    const admin = newKafka({ clientId: undefined }).admin();
    const requests = collect(admin, 'REQUEST');
    await connect(admin);
    return [requests[0].apiName, requests[0].clientId];
  },
  'brokers can be a function': async ({ newKafka, connect, cluster }) =>
    (await connect(newKafka({ brokers: async () => cluster.brokers }).admin())).listTopics(),
  'ssl can be false': async ({ newKafka, connect }) =>
    (await connect(newKafka({ ssl: false, sasl: undefined }).admin())).listTopics(),
  'the logger drops entries below its level': ({ newKafka, api }) => {
    const [kafka, entries] = logging(newKafka, api.logLevel.WARN);
    for (const level of ['error', 'warn', 'info', 'debug']) kafka.logger()[level](level, { order: 7 });
    return entries;
  },
  'each client logs in its namespace': ({ newKafka }) => {
    const [kafka, entries] = logging(newKafka);
    for (const client of clientsOf(kafka)) client.logger().info('hello');
    return entries;
  },
  'a new log level reaches the namespaces without one of their own': ({ newKafka, api }) => {
    const [kafka, entries] = logging(newKafka, api.logLevel.ERROR);
    const loggers = [kafka.logger().namespace('follows'), kafka.logger().namespace('own', api.logLevel.WARN)];
    kafka.logger().setLogLevel(api.logLevel.DEBUG);
    for (const logger of loggers) logger.debug('hello');
    return entries;
  },
};
