// The failover test (see tests/clients/README.md) with kafkajs.
import { createRequire } from 'node:module';

// run.mjs installed the packages here.
const require = createRequire(`${process.env.CLIENT_HOME}/`);
const { Kafka, Partitioners, logLevel } = require('kafkajs');

const topic = 'failover';
const SECONDS = 25;
const pause = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
const kafka = new Kafka({
  clientId: topic,
  brokers: process.env.BOOTSTRAP.split(','),
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 100, maxRetryTime: 2000, retries: 50 },
});

const admin = kafka.admin();
await admin.connect();
await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });

const found = {};
const consumer = kafka.consumer({ groupId: topic, sessionTimeout: 10_000 });
await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
await consumer.run({
  eachMessage: async ({ partition, message }) => {
    found[`${partition}-${message.offset}`] = message.value.toString();
  },
});

const producer = kafka.producer({
  idempotent: true,
  maxInFlightRequests: 1,
  createPartitioner: Partitioners.DefaultPartitioner,
});
await producer.connect();
console.log('ready');
const acknowledged = [];
const end = Date.now() + SECONDS * 1000;
for (let next = 0; Date.now() < end; next += 10) {
  const values = Array.from({ length: 10 }, (_, at) => `${next + at}`);
  // Only one partition at a time: if a leader moves while kafkajs sends to several brokers, it skips records in the
  // second attempt and reports success.
  await producer.send({ topic, messages: values.map((value) => ({ partition: (next / 10) % 3, value })) });
  acknowledged.push(...values);
  await pause(50);
}
const isComplete = () => new Set(Object.values(found)).size >= acknowledged.length;
for (const deadline = Date.now() + 60_000; !isComplete() && Date.now() < deadline;) await pause(100);
console.log(JSON.stringify({ acknowledged, found }));
process.exit(0);
