#!/usr/bin/env node
// Snapshots of the metadata log, with Apache Kafka as the referee in both directions: a broker joins a controller that
// has trimmed its log, and a node starts from the other's directory. `kafka-dump-log` reads our snapshot. This takes
// more than a minute, because Apache Kafka trims its log only that often.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import {
  COMMON,
  freePort,
  joinWithKafka,
  joinWithShore,
  kafkaJars,
  kafkaMissing,
  runKafka,
  startKafka,
  startShore,
} from './brokers.mjs';
import { batch } from './batch.mjs';
import { Connection } from './connection.mjs';
import { decodeResponse, encodeRequest, loadApis } from './schema.mjs';
import { REFERENCE } from './transcript.mjs';

const APIS = loadApis(REFERENCE);
const JOINED = 4;
const SMALL = { 'metadata.log.max.record.bytes.between.snapshots': 2000, 'metadata.max.retention.bytes': 1 };

const missing = kafkaMissing();
if (missing) throw new Error(missing);

const kafka = await startKafka(REFERENCE, { ...SMALL, 'internal.metadata.log.segment.bytes': 4000 });
await fill(kafka);

const shore = await startShore({ ...COMMON, ...SMALL }, ['--controller-port', 0]);
await fill(shore);
await checkJoin(shore, (earlier) => joinWithKafka(REFERENCE, JOINED, shore, earlier));
dumpSnapshot(shore);
await checkStart(shore, async () => {
  const controller = await freePort();
  const properties = {
    'node.id': 1,
    'process.roles': 'broker,controller',
    'controller.quorum.voters': `1@127.0.0.1:${controller}`,
    'log.dirs': shore.logs,
  };
  return runKafka(REFERENCE, properties, { controller, data: shore.data });
});

await checkJoin(kafka, (earlier) => joinWithShore(JOINED, kafka.controller, earlier));
await checkStart(kafka, () => startShore(COMMON, [], kafka.logs));

/** Writes metadata of every kind, then enough records for several snapshots. */
async function fill(node) {
  const configs = [{ name: 'retention.ms', value: '123456789' }];
  await create(node, { name: 'kept', numPartitions: 3, replicationFactor: 1, configs });
  await produce(node, 'kept');
  const ops = [{ key: 'producer_byte_rate', value: 1000 }];
  await call(node, 'AlterClientQuotas', 1, { entries: [{ entity: [{ entityType: 'user', entityName: 'ann' }], ops }] });
  await until('a producer id', async () => (await producerId(node)) >= 0);
  for (let round = 0; round < 30; round++) {
    await create(node, { name: 'deleted', numPartitions: 1, replicationFactor: 1 });
    await call(node, 'DeleteTopics', 5, { topicNames: ['deleted'], timeoutMs: 10_000 });
  }
}

/** Lets a broker join, and start again from the snapshot that it has fetched. */
async function checkJoin(controller, start) {
  const segments = () => metadataFiles(controller, '.log');
  await until(`${controller.name} trims its log`, () => Number.parseInt(segments()[0], 10) > 0);
  let joined = await start();
  await until('the joined broker has the same metadata', () => isSame(joined, controller));
  const [fetched] = metadataFiles(joined, '.checkpoint');
  assert.ok(Number.parseInt(fetched, 10) > 0, 'the joined broker has a snapshot');
  await joined.end();
  joined = await start(joined);
  const assignments = [{ partitionIndex: 0, brokerIds: [JOINED, 1] }];
  await until(
    'both brokers run',
    async () => (await call(controller, 'Metadata', 12, { topics: [] })).brokers.length === 2,
  );
  await create(controller, { name: 'shared', numPartitions: -1, replicationFactor: -1, assignments });
  await produce(joined, 'shared');
  await until('the joined broker has the same metadata', () => isSame(joined, controller));
  await call(controller, 'DeleteTopics', 5, { topicNames: ['shared'], timeoutMs: 10_000 });
  await joined.stop();
  console.log(`${joined.name} has joined ${controller.name}, whose log starts at ${segments()[0]}, with ${fetched}`);
}

/** Stops a node, and starts the other implementation from its directory. */
async function checkStart(node, start) {
  const expected = await describe(node);
  await node.end();
  const other = await start();
  assert.equal(await produce(other, 'kept'), 1);
  assert.deepEqual(await describe(other), expected);
  await until('a producer id of the next block', async () => (await producerId(other)) >= 1000);
  await other.stop();
  console.log(`${other.name} has started from the snapshot of ${node.name}`);
}

function dumpSnapshot(node) {
  const file = metadataFiles(node, '.checkpoint').at(-1);
  const java = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=off', '-cp', `${kafkaJars(REFERENCE)}/*`];
  const options = ['--cluster-metadata-decoder', '--files', join(node.logs, '__cluster_metadata-0', file)];
  const dump = execFileSync('java', [...java, 'org.apache.kafka.tools.DumpLogSegments', ...options], {
    encoding: 'utf8',
  });
  const types = ['FEATURE_LEVEL', 'REGISTER_BROKER', 'TOPIC', 'PARTITION', 'CONFIG', 'CLIENT_QUOTA', 'PRODUCER_IDS'];
  for (const text of ['SnapshotHeader', ...types.map((type) => `"${type}_RECORD"`), 'SnapshotFooter']) {
    assert.ok(dump.includes(text), `${text} is missing from\n${dump}`);
  }
  assert.doesNotMatch(dump, /isvalid: false|Error/);
  console.log(`kafka-dump-log reads ${file} of ${node.name}`);
}

function metadataFiles(node, suffix) {
  return readdirSync(join(node.logs, '__cluster_metadata-0'))
    .filter((name) => name.endsWith(suffix))
    .sort();
}

async function isSame(one, other) {
  assert.deepEqual(await describe(one), await describe(other));
  return true;
}

/** The metadata that `fill` has written, as a broker reports it. */
async function describe(node) {
  const { topics } = await call(node, 'Metadata', 12, { topics: null });
  const resources = [{ resourceType: 2, resourceName: 'kept', configurationKeys: ['retention.ms'] }];
  const { results } = await call(node, 'DescribeConfigs', 4, { resources });
  const { finalizedFeatures } = await call(node, 'ApiVersions', 4, {
    clientSoftwareName: 'a',
    clientSoftwareVersion: '1',
  });
  return {
    topics: topics
      .filter(({ name }) => name !== 'shared')
      .map(({ name, topicId, partitions }) => `${name} ${topicId} ${partitions.length}`)
      .sort(),
    retention: results[0].configs[0]?.value,
    quotas: (await call(node, 'DescribeClientQuotas', 1, {})).entries,
    features: finalizedFeatures.map(({ name, maxVersionLevel }) => `${name}=${maxVersionLevel}`).sort(),
  };
}

async function create(node, topic) {
  const { topics } = await call(node, 'CreateTopics', 7, { topics: [topic], timeoutMs: 10_000 });
  assert.equal(topics[0].errorCode, 0, `${node.name} creates ${topic.name}`);
}

/** Writes a record with acks=all, and returns its offset. */
async function produce(node, name) {
  const topicData = [{ name, partitionData: [{ index: 0, records: batch({ records: [{ value: 'v' }] }) }] }];
  let partition;
  await until(`${node.name} accepts a record of ${name}`, async () => {
    const { responses } = await call(node, 'Produce', 9, { acks: -1, timeoutMs: 10_000, topicData });
    partition = responses[0].partitionResponses[0];
    return partition.errorCode === 0;
  });
  return Number(partition.baseOffset);
}

async function producerId(node) {
  return (await call(node, 'InitProducerId', 4, { transactionalId: null, transactionTimeoutMs: 1000 })).producerId;
}

async function call(node, name, version, body) {
  const connection = new Connection(node.address);
  connection.send(encodeRequest(APIS[name], version, 1, 'oracle', body));
  const frame = await connection.next();
  connection.end();
  if (typeof frame === 'symbol') throw new Error(`${name} to ${node.name}: ${frame.description}\n${node.log()}`);
  return decodeResponse(APIS[name], version, 1, frame);
}

/** Waits until `check` returns true. It may throw before that. */
async function until(what, check) {
  let cause;
  for (const start = Date.now(); Date.now() - start < 90_000;) {
    try {
      if (await check()) return;
    } catch (error) {
      cause = error;
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  throw new Error(`timed out: ${what}`, { cause });
}
