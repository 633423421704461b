// Runs one Python program against a cluster, and describes what it has done. The real libraries and the adapters both
// go through this file.

export const CLUSTER_CONFIG = { 'num.partitions': 1, 'group.initial.rebalance.delay.ms': 0 };

/** The topics that exist before the program starts, with their numbers of partitions. */
const TOPICS = { orders: 3, foobar: 3, single: 1, out: 1 };
/** A consumer that starts at the latest offset must have its position before the input arrives. */
const INPUT_DELAY_MILLIS = 8_000;
/** Longer than the interval of automatic commits. */
const ENDLESS_MILLIS = 8_000;

/**
 * `input` has a topic and messages of kafkajs, and its program is stopped if it does not end. `startProgram(print)`
 * returns `{ ended, kill }`.
 */
export async function observe(shore, { input }, startProgram) {
  const topics = { ...(input && { [input.topic]: 1 }), ...TOPICS };
  for (const [topic, partitions] of Object.entries(topics)) {
    await shore.createTopic(topic, { partitions, configs: { 'retention.ms': -1 } });
  }
  const output = [];
  const errors = [];
  const program = startProgram((text, isError) => (isError ? errors : output).push(...text.split('\n')));
  const kafka = shore.kafka({ logLevel: 0 });
  const status = input ? await feed(shore, kafka, input, program) : await waitForEnd(shore, program);
  const admin = kafka.admin();
  await admin.connect();
  const records = await describeRecords(shore, admin);
  const commits = await describeCommits(admin);
  await admin.disconnect();
  return { compared: { status, output, records, commits }, errors };
}

async function feed(shore, kafka, input, program) {
  await shore.sleep(INPUT_DELAY_MILLIS);
  const producer = kafka.producer();
  await producer.connect();
  // A program may print the timestamps.
  const messages = input.messages.map((message) => ({ ...message, timestamp: '1700000000000' }));
  await producer.send({ topic: input.topic, messages });
  await producer.disconnect();
  const status = await Promise.race([program.ended, shore.sleep(ENDLESS_MILLIS).then(() => 'running')]);
  program.kill();
  return status;
}

async function waitForEnd(shore, program) {
  for (let seconds = 0; seconds < 120; seconds += 1) {
    const status = await Promise.race([program.ended, shore.sleep(1_000)]);
    if (status !== undefined) return status;
  }
  program.kill();
  return 'timed out';
}

async function describeRecords(shore, admin) {
  const lines = [];
  const topics = (await admin.listTopics()).filter((topic) => !topic.startsWith('__')).sort();
  for (const topic of topics) {
    lines.push(topic);
    for (const { partition, offset, key, value, headers } of await shore.records(topic)) {
      const pairs = Object.entries(headers).map(([name, header]) => `${name}=${textOf(header)}`);
      lines.push([`${topic}-${partition}@${offset}`, textOf(key), textOf(value), ...pairs].join(' '));
    }
  }
  return lines;
}

async function describeCommits(admin) {
  const lines = [];
  for (const { groupId } of (await admin.listGroups()).groups) {
    for (const { topic, partitions } of await admin.fetchOffsets({ groupId })) {
      for (const { partition, offset } of partitions) lines.push(`${groupId} ${topic}-${partition}@${offset}`);
    }
  }
  return lines.sort();
}

function textOf(bytes) {
  if (Array.isArray(bytes)) return bytes.map(textOf).join();
  return bytes === null ? 'null' : JSON.stringify(new TextDecoder('latin1').decode(bytes));
}
