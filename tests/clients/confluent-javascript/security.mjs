// The security test (see tests/clients/README.md) with @confluentinc/kafka-javascript.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

// run.mjs installed the packages here.
const require = createRequire(`${process.env.CLIENT_HOME}/`);
const { Kafka, logLevel } = require('@confluentinc/kafka-javascript').KafkaJS;

async function produce(sasl) {
  const kafka = new Kafka({
    kafkaJS: { brokers: [process.env.BOOTSTRAP], ssl: true, sasl, logLevel: logLevel.NOTHING },
    'ssl.ca.location': `${process.env.TLS}/ca.pem`,
    'ssl.certificate.location': `${process.env.TLS}/client-alice.pem`,
    'ssl.key.location': `${process.env.TLS}/client-alice.pem`,
  });
  const producer = kafka.producer();
  try {
    await producer.connect();
    const [{ baseOffset }] = await producer.send({ topic: 'secured', messages: [{ value: 'x'.repeat(600_000) }] });
    return Number(baseOffset);
  } finally {
    await producer.disconnect();
  }
}

let records = 0;
for (const mechanism of ['plain', 'scram-sha-256', 'scram-sha-512']) {
  assert.equal(await produce({ mechanism, username: 'alice', password: 'secret' }), records++);
}
const encode = (json) => Buffer.from(JSON.stringify(json)).toString('base64url');
const lifetime = Date.now() + 600_000;
const value = `${encode({ alg: 'none' })}.${encode({ sub: 'alice', exp: Math.floor(lifetime / 1000) })}.`;
const oauthBearerProvider = async () => ({ value, principal: 'alice', lifetime });
assert.equal(await produce({ mechanism: 'oauthbearer', oauthBearerProvider }), records++);
// This client reports a wrong password as a transport failure, also with Apache Kafka.
const wrong = { mechanism: 'scram-sha-512', username: 'alice', password: 'wrong' };
await assert.rejects(produce(wrong), { name: 'KafkaJSConnectionError' });
console.log(`${records} mechanisms`);
