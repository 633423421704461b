// The transaction test (see tests/clients/README.md) with kafkajs.
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';

// run.mjs installed the packages here.
const require = createRequire(`${process.env.CLIENT_HOME}/`);
const { Kafka, Partitioners, logLevel } = require('kafkajs');

const run = `${Date.now().toString(36)}-${process.pid}`;
const [input, output, groupId, transactionalId] = ['in', 'out', 'group', 'id'].map((what) => `kafkajs-${what}-${run}`);
const PARTITIONS = 2;
const INPUTS = 40;
const kafka = new Kafka({
  clientId: 'transactions',
  brokers: [process.env.BOOTSTRAP],
  logLevel: logLevel.NOTHING,
  retry: { initialRetryTime: 20, retries: 20 },
});

const admin = kafka.admin();
await admin.connect();
await admin.createTopics({
  topics: [
    { topic: input, numPartitions: 1 },
    { topic: output, numPartitions: PARTITIONS },
  ],
});

/** The values that a consumer with read_committed must get. */
const committed = [];

async function producer(transactionalId) {
  const made = kafka.producer({
    createPartitioner: Partitioners.DefaultPartitioner,
    ...(transactionalId && { transactionalId, maxInFlightRequests: 1, idempotent: true }),
  });
  await made.connect();
  return made;
}

const ten = (what) => Array.from({ length: 10 }, (_, at) => ({ value: `${what}-${at}`, partition: at % PARTITIONS }));
const send = (to, what) => to.send({ topic: output, messages: ten(what) });
const commit = (what) => committed.push(...ten(what).map(({ value }) => value));

/** Reads until `count` records have arrived, and 300 ms more. */
async function read(readUncommitted, count) {
  const consumer = kafka.consumer({ groupId: `${groupId}-${Math.random()}`, readUncommitted, maxWaitTimeInMs: 50 });
  const found = [];
  await consumer.connect();
  await consumer.subscribe({ topics: [output], fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => {
      found.push(message.value.toString());
    },
  });
  const deadline = Date.now() + 30_000;
  while (found.length < count && Date.now() < deadline) await new Promise((resolve) => setTimeout(resolve, 20));
  // Other records would arrive now.
  await new Promise((resolve) => setTimeout(resolve, 300));
  await consumer.disconnect();
  return found.sort();
}

async function checkCommitted(when) {
  assert.deepEqual(await read(false, committed.length), [...committed].sort(), when);
}

const first = await producer(transactionalId);
const plain = await producer();

// Consumers get the records of a committed transaction.
let transaction = await first.transaction();
await send(transaction, 'first');
await transaction.commit();
commit('first');
await checkCommitted('after a commit');

// They get neither the records of an open transaction nor later ones.
transaction = await first.transaction();
await send(transaction, 'aborted');
await plain.send({
  topic: output,
  messages: [
    { value: 'plain', partition: 0 },
    { value: 'plain', partition: 1 },
  ],
});
await checkCommitted('with an open transaction');

// Only consumers with read_uncommitted get aborted records.
await transaction.abort();
committed.push('plain', 'plain');
await checkCommitted('after an abort');
const everything = await read(true, 22);
assert.equal(everything.filter((value) => value.startsWith('aborted')).length, 10);

// A new producer with the same transactional id fences the old one and aborts its transaction.
transaction = await first.transaction();
await send(transaction, 'zombie');
const second = await producer(transactionalId);
const zombie = transaction;
transaction = await second.transaction();
await assert.rejects(
  async () => {
    await send(zombie, 'zombie');
    await zombie.commit();
  },
  (error) => ['INVALID_PRODUCER_EPOCH', 'PRODUCER_FENCED'].includes(error.type),
  'a fenced producer committed',
);
await send(transaction, 'second');
await transaction.commit();
commit('second');
await checkCommitted('after fencing');

// Copies a topic exactly once. Every third transaction is aborted and repeated.
await plain.send({ topic: input, messages: Array.from({ length: INPUTS }, (_, at) => ({ value: `in-${at}` })) });
const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 50, maxBytesPerPartition: 4096 });
await consumer.connect();
await consumer.subscribe({ topics: [input], fromBeginning: true });
let batches = 0;
let done = 0;
await consumer.run({
  autoCommit: false,
  eachBatchAutoResolve: false,
  eachBatch: async ({ batch, resolveOffset }) => {
    for (let at = 0; at < batch.messages.length;) {
      const messages = batch.messages.slice(at, at + 4);
      const transaction = await second.transaction();
      await transaction.send({
        topic: output,
        messages: messages.map(({ value, offset }) => ({
          value: `out of ${value}`,
          partition: Number(offset) % PARTITIONS,
        })),
      });
      const after = Number(messages.at(-1).offset) + 1;
      await transaction.sendOffsets({
        consumerGroupId: groupId,
        topics: [{ topic: input, partitions: [{ partition: 0, offset: String(after) }] }],
      });
      if (++batches % 3 === 0) {
        await transaction.abort();
      } else {
        await transaction.commit();
        resolveOffset(messages.at(-1).offset);
        at += messages.length;
        done += messages.length;
      }
    }
  },
});
const deadline = Date.now() + 60_000;
while (done < INPUTS) {
  assert.ok(Date.now() < deadline, `timed out after ${done} inputs`);
  await new Promise((resolve) => setTimeout(resolve, 20));
}
await consumer.disconnect();
for (let at = 0; at < INPUTS; at++) committed.push(`out of in-${at}`);
await checkCommitted('after copying');
const [
  {
    partitions: [{ offset }],
  },
] = await admin.fetchOffsets({ groupId, topics: [input] });
assert.equal(Number(offset), INPUTS);

await admin.deleteTopics({ topics: [input, output] });
await Promise.all([second.disconnect(), plain.disconnect(), admin.disconnect()]);
await first.disconnect().catch(() => {});
console.log(`${committed.length} records committed`);
