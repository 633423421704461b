// The lifecycle test (see tests/clients/README.md) with kafkajs.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

// run.mjs installed the packages here.
const require = createRequire(`${process.env.CLIENT_HOME}/`);
const { Kafka, CompressionTypes, CompressionCodecs, Partitioners, logLevel } = require('kafkajs');
CompressionCodecs[CompressionTypes.Snappy] = require('kafkajs-snappy');

const { partitions, of: partitionOf } = JSON.parse(readFileSync(new URL('../keys.json', import.meta.url)));
const KEYS = Object.keys(partitionOf);
const CODECS = { none: CompressionTypes.None, gzip: CompressionTypes.GZIP, snappy: CompressionTypes.Snappy };
const PER_CODEC = 50;

const run = `${Date.now().toString(36)}-${process.pid}`;
const topic = `kafkajs-${run}`;
const groupId = `kafkajs-group-${run}`;
const kafka = new Kafka({ clientId: 'lifecycle', brokers: [process.env.BOOTSTRAP], logLevel: logLevel.ERROR });

const admin = kafka.admin();
await admin.connect();
assert.equal(await admin.createTopics({ topics: [{ topic, numPartitions: partitions }] }), true);
const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner, idempotent: true });
await producer.connect();

/** The acknowledged records by partition and offset. */
const acked = new Map();
/** The end offset of each partition. */
const ends = Array(partitions).fill(0);

async function produce(phase) {
  for (const [codec, compression] of Object.entries(CODECS)) {
    const messages = Array.from({ length: PER_CODEC }, (_, index) => ({
      key: KEYS[index % KEYS.length],
      value: index % 10 === 9 ? null : `${phase}/${codec}/${index}:${'kafka '.repeat(40)}`,
      headers: { id: `${phase}/${codec}/${index}`, bytes: Buffer.from([0, 255, index]), none: '' },
    }));
    const results = await producer.send({ topic, messages, compression, acks: -1 });
    for (const { partition, errorCode, baseOffset } of results) {
      assert.equal(errorCode, 0);
      const inPartition = messages.filter((message) => partitionOf[message.key] === partition);
      assert.ok(inPartition.length > 0, `no record belongs to partition ${partition}`);
      assert.equal(Number(baseOffset), ends[partition]);
      for (const [at, message] of inPartition.entries()) acked.set(`${partition}@${ends[partition] + at}`, message);
      ends[partition] += inPartition.length;
    }
  }
  assert.equal(
    ends.reduce((sum, end) => sum + end),
    acked.size,
  );
}

/** The member that read each record, by partition and offset. */
const seen = new Map();

function checkRecord(member, partition, message) {
  const position = `${partition}@${message.offset}`;
  const sent = acked.get(position) ?? assert.fail(`${position} was not acknowledged`);
  assert.ok(!seen.has(position), `${position} was read by ${seen.get(position)} and ${member}`);
  assert.equal(message.key.toString(), sent.key);
  assert.equal(message.value?.toString() ?? null, sent.value);
  assert.equal(message.headers.id.toString(), sent.headers.id);
  assert.deepEqual(message.headers.bytes, sent.headers.bytes);
  assert.equal(message.headers.none.toString(), '');
  seen.set(position, member);
}

async function until(what, condition) {
  const deadline = Date.now() + 30_000;
  while (!condition()) {
    assert.ok(Date.now() < deadline, `timed out: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
}

async function join(name) {
  const consumer = kafka.consumer({ groupId, sessionTimeout: 10_000, heartbeatInterval: 300, maxWaitTimeInMs: 100 });
  const member = { name, consumer, assigned: [] };
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    member.assigned = payload.memberAssignment[topic] ?? [];
  });
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ partition, message }) => checkRecord(name, partition, message),
  });
  return member;
}

const hasReadAll = () => seen.size === acked.size;
const commitAll = (member) =>
  member.consumer.commitOffsets(
    member.assigned.map((partition) => ({
      topic,
      partition,
      offset: String(ends[partition]),
      metadata: `by ${member.name}`,
    })),
  );

// One member reads everything.
await produce('alone');
const first = await join('first');
await until('the first member reads everything', hasReadAll);
await commitAll(first);

// A second member joins. Each gets half of the partitions.
const second = await join('second');
const half = () => first.assigned.length === partitions / 2 && second.assigned.length === partitions / 2;
await until('two members share the partitions', half);
assert.deepEqual([...first.assigned, ...second.assigned].sort(), [...Array(partitions).keys()]);
await produce('together');
await until('two members read everything', hasReadAll);
for (const [position, message] of acked) {
  if (!message.headers.id.startsWith('together')) continue;
  const owner = first.assigned.includes(Number(position.split('@')[0])) ? 'first' : 'second';
  assert.equal(seen.get(position), owner, `${position} was read by its owner`);
}
await commitAll(first);
await commitAll(second);

// The second member leaves. The first one gets all partitions.
await second.consumer.disconnect();
await until('one member has every partition', () => first.assigned.length === partitions);
await produce('alone again');
await until('the first member reads everything again', hasReadAll);
await commitAll(first);
await first.consumer.disconnect();

// A new member continues at the committed offsets.
const [{ partitions: committed }] = await admin.fetchOffsets({ groupId, topics: [topic] });
for (const { partition, offset, metadata } of committed) {
  assert.equal(Number(offset), ends[partition]);
  assert.equal(metadata, 'by first');
}
await produce('back');
const back = await join('back');
await until('the new member reads the new records', hasReadAll);
await back.consumer.disconnect();

const topicOffsets = await admin.fetchTopicOffsets(topic);
for (const { partition, high, low } of topicOffsets) {
  assert.deepEqual([Number(low), Number(high)], [0, ends[partition]]);
}
const {
  groups: [described],
} = await admin.describeGroups([groupId]);
assert.equal(described.state, 'Empty');
await admin.deleteTopics({ topics: [topic] });
await producer.disconnect();
await admin.disconnect();
console.log(`${acked.size} records, ${Object.keys(CODECS).join(' ')}`);
