// A correct service with the library's defaults, for advice.mjs. It sends and reads RATE records per second.
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const { Kafka } = createRequire(`${process.env.CLIENT_HOME}/`)('kafkajs');
const kafka = new Kafka({ brokers: [process.env.BOOTSTRAP] });

const producer = kafka.producer();
const consumer = kafka.consumer({ groupId: 'billing' });
await producer.connect();
await consumer.subscribe({ topic: 'orders' });
await consumer.run({ eachMessage: async () => {} });
console.log('ready');
const start = Date.now();
for (let number = 0; ; number += 1) {
  await producer.send({ topic: 'orders', messages: [{ key: `customer-${number % 40}`, value: 'two apples' }] });
  const pause = start + (number * 1000) / Number(process.env.RATE) - Date.now();
  if (pause > 0) await sleep(pause);
}
