// Prints the median time that kafkajs waits for a send, in microseconds: node send.mjs BOOTSTRAP TOPIC WARMUP COUNT
// Sends one record of 100 bytes at a time, with acks=all.

import { createRequire } from 'node:module';

const { Kafka, logLevel } = createRequire(new URL('../tests/clients/kafkajs/package.json', import.meta.url))('kafkajs');

const [bootstrap, topic, warmup, count] = process.argv.slice(2);
process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';
const producer = new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.ERROR }).producer();
await producer.connect();
const messages = [{ value: Buffer.alloc(100, 'x') }];
const times = [];
for (let sent = -warmup; sent < count; sent += 1) {
  const start = process.hrtime.bigint();
  await producer.send({ topic, acks: -1, messages });
  if (sent >= 0) times.push(Number(process.hrtime.bigint() - start) / 1e3);
}
await producer.disconnect();
console.log(times.sort((a, b) => a - b)[times.length >> 1]);
