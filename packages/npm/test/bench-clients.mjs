// The rows of `cargo xtask bench clients`: the package's own clients beside kafkajs over loopback to `shore serve`.

import { KafkaShore } from 'kafka-shore';
import kafkajs from 'kafkajs';

import { serve } from './serve.mjs';

process.env.KAFKAJS_NO_PARTITIONER_WARNING = '1';

const ROUNDS = Number(process.argv[2] ?? 7);
/** V8 needs about one such round of sends to optimize the WebAssembly. */
const SENDS = 20_000;
const BATCHES = 100;
const value = 'x'.repeat(100);
const batch = Array.from({ length: 1_000 }, () => ({ value }));
const RECORDS = BATCHES * batch.length;

const ROWS = [
  ['an awaited send of 100 B, median', 'us', '<= 0.25x', timeSends],
  ['producing batches of 1,000 records', 'records/ms', '>= 4x', produce],
  ['consuming with `eachBatch`', 'records/ms', '>= 2x', consume],
];

const [shore, native] = await Promise.all([KafkaShore.create('memory://'), serve({ profile: 'release' })]);
const config = { brokers: native.brokers, logLevel: kafkajs.logLevel.NOTHING };
const sides = [shore.kafka(config), new kafkajs.Kafka(config)];
for (const [name, unit, goal, measure] of ROWS) {
  const figures = [[], []];
  for (let round = 0; round <= ROUNDS; round += 1) {
    for (const [side, kafka] of sides.entries()) figures[side].push(await measure(kafka, `round-${round}`));
  }
  // The first round warms up.
  const [ours, theirs] = figures.map((all) => median(all.slice(1)));
  console.log(
    `| ${name}: our clients to kafkajs | ${ours.toFixed(0)} ${unit} | ${theirs.toFixed(0)} ${unit} | ${(ours / theirs).toFixed(2)}x | ${goal} |`,
  );
}
await Promise.all([shore.close(), native.close()]);

async function timeSends(kafka) {
  return 1_000 * median(await send(kafka, { topic: 'single', messages: [{ value }] }, SENDS));
}

async function produce(kafka, topic) {
  return RECORDS / (await send(kafka, { topic, messages: batch }, BATCHES)).reduce((sum, millis) => sum + millis);
}

/** Returns the milliseconds of each send. One more send before them creates the topic. */
async function send(kafka, record, count) {
  const producer = kafka.producer();
  const times = [];
  await producer.connect();
  while (times.length <= count) {
    const startedAt = performance.now();
    await producer.send(record);
    times.push(performance.now() - startedAt);
  }
  await producer.disconnect();
  return times.slice(1);
}

/** Reads what `produce` has sent. The time begins when the consumer has joined its group. */
async function consume(kafka, topic) {
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  let startedAt = 0;
  let bytes = 0;
  consumer.on(consumer.events.GROUP_JOIN, () => (startedAt = performance.now()));
  const rate = await new Promise((resolve) => {
    const eachBatch = async ({ batch }) => {
      for (const message of batch.messages) bytes += message.value.length;
      if (bytes >= RECORDS * value.length) resolve(bytes / value.length / (performance.now() - startedAt));
    };
    void consumer.run({ eachBatch });
  });
  await consumer.disconnect();
  return rate;
}

function median(values) {
  return [...values].sort((a, b) => a - b)[values.length >> 1];
}
