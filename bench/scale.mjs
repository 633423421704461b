// Creates topics of five partitions with three replicas, writes one record to each partition with acks=all, and prints
// the seconds that this took: node scale.mjs BOOTSTRAP PREFIX PARTITIONS

import { createRequire } from 'node:module';

const { Kafka, logLevel } = createRequire(new URL('../tests/clients/kafkajs/package.json', import.meta.url))('kafkajs');

const PARTITIONS_PER_TOPIC = 5;
/** Apache Kafka refuses a request that needs more than 10,000 metadata records. */
const TOPICS_PER_REQUEST = 400;
const TIMEOUT_MS = 600_000;

const [bootstrap, prefix, partitions] = process.argv.slice(2);
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const retry = { initialRetryTime: 50, maxRetryTime: 1000, retries: 600 };
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  logLevel: logLevel.NOTHING,
  requestTimeout: TIMEOUT_MS,
  connectionTimeout: 30_000,
  retry,
});
const admin = kafka.admin();
const producer = kafka.producer({ allowAutoTopicCreation: false });
await Promise.all([admin.connect(), producer.connect()]);
const names = Array.from({ length: partitions / PARTITIONS_PER_TOPIC }, (_, index) => `${prefix}-${index}`);
const messages = Array.from({ length: PARTITIONS_PER_TOPIC }, (_, partition) => ({
  partition,
  value: Buffer.alloc(100, 'x'),
}));

const start = performance.now();
for (let first = 0; first < names.length; first += TOPICS_PER_REQUEST) {
  const topics = names
    .slice(first, first + TOPICS_PER_REQUEST)
    .map((topic) => ({ topic, numPartitions: PARTITIONS_PER_TOPIC, replicationFactor: 3 }));
  if (!(await admin.createTopics({ topics, timeout: TIMEOUT_MS, waitForLeaders: false }))) {
    throw new Error('a topic exists already');
  }
}
await producer.sendBatch({ acks: -1, timeout: TIMEOUT_MS, topicMessages: names.map((topic) => ({ topic, messages })) });
console.log((performance.now() - start) / 1000);
await Promise.all([admin.disconnect(), producer.disconnect()]);
