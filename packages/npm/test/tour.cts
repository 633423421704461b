// A program for kafkajs, with a function for each page of its documentation that has samples for a plain connection.

import assert from 'node:assert/strict';

import {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  AssignerProtocol,
  CompressionTypes,
  ConfigResourceTypes,
} from 'kafkajs';
import { Kafka, KafkaJSProtocolError, PartitionAssigners, Partitioners, ResourcePatternTypes, logLevel } from 'kafkajs';
import type {
  Consumer,
  EachBatchPayload,
  EachMessagePayload,
  ICustomPartitioner,
  KafkaConfig,
  PartitionAssigner,
  ProducerBatch,
  logCreator,
} from 'kafkajs';

const logged: string[] = [];
const toList: logCreator =
  () =>
  ({ label, log }) =>
    logged.push(`${label} ${log.message}`);
const config: KafkaConfig = {
  clientId: 'harbour',
  brokers: async () => ['one.example:9092', 'two.example:9092'],
  connectionTimeout: 4_000,
  requestTimeout: 20_000,
  retry: { initialRetryTime: 50, retries: 7 },
  logLevel: logLevel.WARN,
  logCreator: toList,
  ssl: process.env.TOUR_CERTIFICATE ? { ca: [process.env.TOUR_CERTIFICATE] } : false,
};
const kafka = new Kafka(config);
const topic = 'ships';

async function withConsumer<T>(
  consumer: Consumer,
  use: (consumer: Consumer, finish: (result: T) => void) => Promise<void>,
): Promise<T> {
  await consumer.connect();
  await consumer.subscribe({ topics: [/^ship/], fromBeginning: true });
  return new Promise<T>((resolve, reject) => use(consumer, resolve).catch(reject)).finally(consumer.disconnect);
}

function customLogger(): void {
  kafka.logger().error('fog', { metres: 20 });
  assert.deepEqual(logged, ['ERROR fog']);
}

async function producing(): Promise<void> {
  const first: ICustomPartitioner =
    () =>
    ({ partitionMetadata }) =>
      partitionMetadata[0].partitionId;
  for (const createPartitioner of [first, Partitioners.DefaultPartitioner, Partitioners.LegacyPartitioner]) {
    const producer = kafka.producer({ createPartitioner, allowAutoTopicCreation: true });
    await producer.connect();
    await producer.send({
      topic,
      compression: CompressionTypes.GZIP,
      messages: [{ key: 'pier-1', value: 'ferry', headers: { flag: 'NO' } }],
    });
    const batch: ProducerBatch = {
      acks: 1,
      topicMessages: [{ topic, messages: [{ value: Buffer.from('tanker'), partition: 0 }] }],
    };
    await producer.sendBatch(batch);
    await producer.disconnect();
  }
}

async function consuming(): Promise<void> {
  const text = await withConsumer<string>(kafka.consumer({ groupId: 'pilots' }), async (consumer, finish) => {
    const eachMessage = async ({ partition, message, heartbeat, pause }: EachMessagePayload) => {
      await heartbeat();
      await consumer.commitOffsets([{ topic, partition, offset: message.offset }]);
      pause();
      finish(
        `${message.offset} ${message.value?.toString('utf8')} ${message.headers?.flag} ${consumer.paused()[0].topic}`,
      );
    };
    await consumer.run({ autoCommit: false, partitionsConsumedConcurrently: 2, eachMessage });
    consumer.seek({ topic, partition: 0, offset: '2' });
  });
  assert.equal(text, '2 ferry NO ships');
}

async function transactions(): Promise<void> {
  const producer = kafka.producer({ transactionalId: 'customs', idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  await withConsumer<void>(kafka.consumer({ groupId: 'customs' }), (consumer, finish) => {
    const eachBatch = async ({ batch, resolveOffset, uncommittedOffsets, isRunning, isStale }: EachBatchPayload) => {
      const transaction = await producer.transaction();
      for (const { value, offset } of batch.messages) {
        if (!isRunning() || isStale()) return transaction.abort();
        await transaction.send({ topic: 'cleared', messages: [{ value }] });
        resolveOffset(offset);
      }
      await transaction.sendOffsets({ consumerGroupId: 'customs', ...uncommittedOffsets() });
      finish(await transaction.commit());
    };
    return consumer.run({ autoCommit: false, eachBatchAutoResolve: false, eachBatch });
  });
  await producer.disconnect();
}

async function assignersAndEvents(): Promise<void> {
  const userData = Buffer.alloc(0);
  const allToOne: PartitionAssigner = ({ cluster }) => ({
    name: 'AllToOne',
    version: 0,
    protocol({ topics }) {
      return {
        name: this.name,
        metadata: AssignerProtocol.MemberMetadata.encode({ version: this.version, topics, userData }),
      };
    },
    async assign({ members: [{ memberId }] }) {
      const assignment = { [topic]: cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => partitionId) };
      return [
        {
          memberId,
          memberAssignment: AssignerProtocol.MemberAssignment.encode({ version: this.version, assignment, userData }),
        },
      ];
    },
  });
  const tugs = kafka.consumer({ groupId: 'tugs', partitionAssigners: [allToOne, PartitionAssigners.roundRobin] });
  for (const name of Object.values(tugs.events)) tugs.on(name, ({ payload }) => payload?.groupId)();
  // @ts-expect-error Each event has a payload of its own.
  tugs.on(tugs.events.HEARTBEAT, ({ payload }) => payload.isLeader);
  const protocol = await withConsumer<string>(tugs, (consumer, finish) => {
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => finish(payload.groupProtocol));
    return consumer.run({ eachMessage: async () => undefined });
  });
  assert.equal(protocol, 'AllToOne');
}

async function administration(): Promise<void> {
  const admin = kafka.admin({ retry: { retries: 2 } });
  await admin.connect();
  assert.equal((await admin.fetchOffsets({ groupId: 'customs', topics: [topic] }))[0].partitions[0].offset, '6');
  await admin.resetOffsets({ groupId: 'customs', topic, earliest: true });
  await admin.deleteGroups((await admin.listGroups()).groups.map(({ groupId }) => groupId));
  await admin.createTopics({ waitForLeaders: true, topics: [{ topic: 'berths', numPartitions: 2 }] });
  const berths = { type: ConfigResourceTypes.TOPIC, name: 'berths' };
  await admin.alterConfigs({
    validateOnly: false,
    resources: [{ ...berths, configEntries: [{ name: 'cleanup.policy', value: 'compact' }] }],
  });
  const { resources } = await admin.describeConfigs({
    includeSynonyms: false,
    resources: [{ ...berths, configNames: ['cleanup.policy'] }],
  });
  assert.equal(resources[0].configEntries[0].configValue, 'compact');
  const acls = admin.describeAcls({
    resourceType: AclResourceTypes.ANY,
    resourcePatternType: ResourcePatternTypes.ANY,
    operation: AclOperationTypes.ANY,
    permissionType: AclPermissionTypes.ANY,
  });
  await assert.rejects(acls, (error) => error instanceof KafkaJSProtocolError && error.type === 'SECURITY_DISABLED');
  await admin.deleteTopics({ topics: ['berths'], timeout: 1_000 });
  await admin.disconnect();
}

(async () => {
  for (const page of [customLogger, producing, consuming, transactions, assignersAndEvents, administration]) {
    await page();
  }
  console.log('the tour is over');
})();
