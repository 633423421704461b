// Unmodified kafkajs in a page. Each run sends a record to a new topic and reads it in a new group.

import { Kafka, logLevel } from 'kafkajs';
import { KafkaShore } from 'kafka-shore';

try {
  const shore = await KafkaShore.create('memory://');
  const kafka = new Kafka({ brokers: shore.brokers, socketFactory: shore.socketFactory(), logLevel: logLevel.NOTHING });
  const times = [];
  for (let run = 0; run <= 5; run++) times.push(await sendAndRead(kafka, `run-${run}`));
  await shore.close();
  const [first, ...later] = times.map(Math.round);
  console.log(`first test in a tab ${first} ms, later ones p50 ${later.sort((a, b) => a - b)[2]} ms`);
  document.title = 'ok';
} catch (error) {
  document.title = String(error?.stack ?? error);
}

/** Returns how long it took, in milliseconds. */
async function sendAndRead(kafka, name) {
  const begun = performance.now();
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: name, messages: [{ key: 'k', value: 'first light', headers: { h: 'x' } }] });
  const consumer = kafka.consumer({ groupId: name });
  await consumer.connect();
  await consumer.subscribe({ topics: [name], fromBeginning: true });
  const { value, headers } = await new Promise((resolve) =>
    consumer.run({ eachMessage: async ({ message }) => resolve(message) }),
  );
  const millis = performance.now() - begun;
  if (`${value} ${headers.h}` !== 'first light x') throw new Error(`read ${value} ${headers.h}`);
  await producer.disconnect();
  await consumer.disconnect();
  return millis;
}
