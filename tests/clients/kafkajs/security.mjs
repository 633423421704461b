// The security test (see tests/clients/README.md) with kafkajs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

// run.mjs installed the packages here.
const require = createRequire(`${process.env.CLIENT_HOME}/`);
const { Kafka, logLevel } = require('kafkajs');

const keystore = readFileSync(`${process.env.TLS}/client-alice.pem`);
const ssl = { ca: readFileSync(`${process.env.TLS}/ca.pem`), cert: keystore, key: keystore };

async function produce(sasl) {
  const kafka = new Kafka({ brokers: [process.env.BOOTSTRAP], ssl, sasl, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ retry: { retries: 0 } });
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
  await assert.rejects(produce({ mechanism, username: 'alice', password: 'wrong' }), /authentication failed/i);
}
const encode = (json) => Buffer.from(JSON.stringify(json)).toString('base64url');
const value = `${encode({ alg: 'none' })}.${encode({ sub: 'alice', exp: Math.floor(Date.now() / 1000) + 600 })}.`;
assert.equal(await produce({ mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) }), records++);
console.log(`${records} mechanisms`);
