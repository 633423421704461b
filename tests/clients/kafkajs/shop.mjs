// The service of tests/web/live.spec.mjs, with the defaults of kafkajs.
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const { Kafka, logLevel } = createRequire(`${process.env.CLIENT_HOME}/`)('kafkajs');
const connect = (clientId) => new Kafka({ clientId, brokers: [process.env.BOOTSTRAP], logLevel: logLevel.NOTHING });

const producer = connect('shop').producer();
const consumer = connect('biller').consumer({ groupId: 'billing' });
await producer.connect();
await consumer.subscribe({ topic: 'orders', fromBeginning: true });
await consumer.run({ eachMessage: async () => {} });
let sent = 0;
for await (const line of createInterface(process.stdin)) {
  const numbers = Array.from({ length: Number(line) }, (_, index) => sent + index);
  const messages = numbers.map((number) => ({ key: `key-${number}`, value: `<b>order ${number}</b>` }));
  await producer.send({ topic: 'orders', messages });
  sent += messages.length;
  console.log(sent);
}
await Promise.all([producer.disconnect(), consumer.disconnect()]);
