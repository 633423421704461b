// Measures a first test: it sends a record to a new topic and reads it in a new group.
//   BOOTSTRAP=localhost:9092 [RUNS=10] node tests/clients/kafkajs/first-test.mjs
// Prints the median, and every request of the last run with its start and duration in milliseconds.
import { createRequire } from 'node:module';

const require = createRequire(process.env.CLIENT_HOME ? `${process.env.CLIENT_HOME}/` : import.meta.url);
const { Kafka, Partitioners, logLevel } = require('kafkajs');
const RUNS = Number(process.env.RUNS ?? 10);

async function firstTest(name) {
  const started = performance.now();
  const requests = [];
  const note = (client) => (event) => {
    const { apiName, apiVersion, duration, pendingDuration } = event.payload;
    const end = performance.now() - started;
    requests.push(
      `${(end - duration).toFixed(1).padStart(7)} +${String(duration).padEnd(4)} ${client} ${apiName} v${apiVersion}`,
    );
    if (pendingDuration > 5) requests.push(`          waited ${pendingDuration} ms before it was sent`);
  };
  const kafka = new Kafka({
    clientId: 'first-test',
    brokers: [process.env.BOOTSTRAP ?? 'localhost:9092'],
    logLevel: logLevel.NOTHING,
  });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  const consumer = kafka.consumer({ groupId: `${name}-group` });
  producer.on(producer.events.REQUEST, note('producer'));
  consumer.on(consumer.events.REQUEST, note('consumer'));
  await producer.connect();
  await producer.send({ topic: name, messages: [{ value: 'hello' }] });
  const sent = performance.now() - started;
  await consumer.connect();
  await consumer.subscribe({ topic: name, fromBeginning: true });
  await new Promise((resolve) => consumer.run({ eachMessage: async () => resolve() }));
  const read = performance.now() - started;
  await Promise.all([producer.disconnect(), consumer.disconnect()]);
  return { sent, read, requests };
}

const times = [];
let last;
for (let run = 0; run < RUNS; run++) {
  last = await firstTest(`first-test-${process.pid}-${run}`);
  times.push(last.read);
}
console.log(last.requests.join('\n'));
const first = times[0];
times.sort((a, b) => a - b);
console.log(`sent after ${last.sent.toFixed(1)} ms, read after ${last.read.toFixed(1)} ms`);
console.log(`first run ${first.toFixed(1)} ms, median of ${RUNS} runs ${times[RUNS >> 1].toFixed(1)} ms`);
