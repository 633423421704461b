// The module behind '@upstash/kafka'. The real one calls a REST service, which has producers and consumers. Here they
// run in the program, and end with it.
import { logLevel, type Consumer, type Kafka, type Producer } from '../../../js/src/entry/api.js';
import { trackCallSites } from './kafka.js';
import { sleep } from './timers.js';

interface Header {
  key: string;
  value: string;
}

interface ProduceOptions {
  partition?: number;
  timestamp?: number;
  key?: string;
  headers?: Header[];
}

interface ConsumeRequest {
  consumerGroupId: string;
  instanceId: string;
  topics: string[];
  timeout?: number;
  autoOffsetReset?: string;
}

interface Message extends Required<ProduceOptions> {
  topic: string;
  offset: number;
  value: string;
}

interface Instance {
  readonly consumer: Consumer;
  /** Records that the next call returns. */
  readonly fetched: Message[];
}

const POLL_MILLIS = 50;

let producer: Promise<Producer> | undefined;
const instances = new Map<string, Promise<Instance>>();
const connected: (Producer | Consumer)[] = [];
let callsInFlight = 0;

export function upstashModule(Clients: typeof Kafka): object {
  const clients = (clientId: string) => new Clients({ clientId, brokers: ['localhost:9092'], logLevel: logLevel.ERROR });

  async function produce(topic: string, message: unknown, { key, partition, headers = [], timestamp = Date.now() }: ProduceOptions = {}) {
    producer ??= connect(clients('upstash').producer({ allowAutoTopicCreation: false }));
    const value = typeof message === 'string' ? message : JSON.stringify(message);
    const byName: Record<string, string[]> = Object.create(null);
    for (const header of headers) (byName[header.key] ??= []).push(header.value);
    const messages = [{ key, value, partition, headers: byName, timestamp: `${timestamp}` }];
    const [sent] = await (await producer).send({ topic, messages }).catch(nameMissing([topic]));
    return { topic, partition: sent!.partition, offset: Number(sent!.baseOffset), timestamp };
  }

  async function produceMany(requests: (ProduceOptions & { topic: string; value: unknown })[]) {
    const results = [];
    for (const { topic, value, ...options } of requests) results.push(await produce(topic, value, options));
    return results;
  }

  async function consume({ consumerGroupId, instanceId, topics, timeout = 1_000, autoOffsetReset = 'latest', ...others }: ConsumeRequest) {
    for (const option of Object.keys(others)) unsupported(`The option ${option}`)();
    if (autoOffsetReset === 'none') unsupported("autoOffsetReset: 'none'")();
    const name = JSON.stringify([consumerGroupId, instanceId, topics]);
    const instance = instances.get(name);
    if (instance) return takeRecords(await instance, timeout);
    // The first call only creates the consumer, which has yet to join its group.
    const consumer = clients(instanceId).consumer({ groupId: consumerGroupId, allowAutoTopicCreation: false });
    instances.set(name, trackInFlight(join)(consumer, topics, autoOffsetReset === 'earliest'));
    return [];
  }

  return {
    // Any address and password lead to the cluster on the stage.
    Kafka: class {
      producer = () => trackCallSites({ produce: trackInFlight(produce), produceMany: trackInFlight(produceMany) });
      consumer = () =>
        trackCallSites({ consume: trackInFlight(consume), fetch: unsupported('fetch()'), commit: unsupported('commit()'), committed: unsupported('committed()') });
      admin = unsupported('admin()');
    },
  };
}

/** A client of a REST service has nothing to disconnect, so disconnect for it to let the program end. */
export function closeIfIdle(): void {
  if (callsInFlight > 0) return;
  producer = undefined;
  instances.clear();
  for (const client of connected.splice(0)) void client.disconnect();
}

/** Kafka's error does not say which topic is missing. */
const nameMissing = (topics: string[]) => (error: Error): never => {
  if (!/does not host this topic/.test(error.message)) throw error;
  throw new Error(`There is no topic ${topics.join(' or ')}. The service creates no topics, so create it with "New topic".`);
};

async function connect<T extends Producer | Consumer>(client: T): Promise<T> {
  connected.push(client);
  await client.connect();
  return client;
}

async function join(consumer: Consumer, topics: string[], fromBeginning: boolean): Promise<Instance> {
  const fetched: Message[] = [];
  await connect(consumer);
  await consumer.subscribe({ topics, fromBeginning }).catch(nameMissing(topics));
  await consumer.run({
    autoCommit: false,
    async eachMessage({ topic, partition, message }) {
      const headers = Object.entries(message.headers ?? {}).flatMap(([key, all]) => [all].flat().map((value) => ({ key, value: `${value}` })));
      const key = `${message.key ?? ''}`;
      const value = `${message.value ?? ''}`;
      fetched.push({ topic, partition, offset: Number(message.offset), timestamp: Number(message.timestamp), key, value, headers });
    },
  });
  return { consumer, fetched };
}

/** Waits for records, and commits those that it returns. */
async function takeRecords({ consumer, fetched }: Instance, timeout: number): Promise<Message[]> {
  for (let waited = 0; fetched.length === 0 && waited < timeout; waited += POLL_MILLIS) await sleep(POLL_MILLIS);
  const messages = fetched.splice(0);
  const next = new Map(messages.map(({ topic, partition, offset }) => [`${topic}-${partition}`, { topic, partition, offset: `${offset + 1}` }]));
  if (next.size > 0) await consumer.commitOffsets([...next.values()]);
  return messages;
}

function trackInFlight<A extends unknown[], R>(call: (...values: A) => Promise<R>): (...values: A) => Promise<R> {
  return (...values) => {
    callsInFlight += 1;
    return call(...values).finally(() => (callsInFlight -= 1));
  };
}

function unsupported(what: string): () => never {
  return () => {
    throw new Error(`${what} of @upstash/kafka is not available here. Use the clients of 'kafkajs' for that.`);
  };
}
