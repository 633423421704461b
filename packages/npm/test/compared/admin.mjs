import { byPartition, failure, offsetsOf, on, errorsOf, shapeOf, until } from './sides.mjs';

const THREE_BROKERS = { brokers: 3 };
const TOPIC = { type: 2, name: 't' };
const ACL = {
  resourceType: 2,
  resourceName: 't',
  resourcePatternType: 3,
  principal: 'User:ann',
  host: '*',
  operation: 3,
  permissionType: 3,
};

const partitionsOf = async (admin) =>
  byPartition((await admin.fetchTopicMetadata({ topics: ['t'] })).topics[0].partitions);
const replicasOf = async (admin) => (await partitionsOf(admin)).map(({ replicas }) => replicas);
const grow = (count, assignments) => ({ topicPartitions: [{ topic: 't', count, assignments }] });
const move = (partition, replicas) => ({ topics: [{ topic: 't', partitionAssignment: [{ partition, replicas }] }] });
const retention = (value, validateOnly) => ({
  resources: [{ ...TOPIC, configEntries: [{ name: 'retention.ms', value }] }],
  validateOnly,
});
const topicOffset = (offset, partition = 0) => ({ topic: 't', partitions: [{ partition, offset }] });
const configsOf = async (admin, resource, configNames, includeSynonyms) =>
  (await admin.describeConfigs({ resources: [{ ...resource, configNames }], includeSynonyms })).resources;

/** A case with five messages in a topic with two overrides. */
const withTopic = (run) => async (side) => {
  await side.create(1, { configs: { 'retention.ms': '600000', 'segment.ms': '500000' } });
  await side.fill(5);
  return run(side);
};

export const CASES = {
  'createTopics returns whether the topics are new': async ({ admin }) => {
    const create = (...names) => admin.createTopics({ topics: names.map((topic) => ({ topic })), timeout: 10_000 });
    return [await create('t'), await create('t'), await create('t', 'u'), (await admin.listTopics()).sort()];
  },
  'createTopics can validate only': async ({ admin }) => [
    await admin.createTopics({ topics: [{ topic: 't' }], validateOnly: true, waitForLeaders: false }),
    await admin.listTopics(),
  ],
  'createTopics has an error for each topic': ({ admin }) => {
    const topics = [
      { topic: 'a b' },
      { topic: 'b', replicationFactor: 2 },
      { topic: 'c', numPartitions: 0 },
      { topic: 'd', configEntries: [{ name: 'x', value: '1' }] },
    ];
    return failure(admin.createTopics({ topics }));
  },
  'createTopics accepts a replica assignment': on(THREE_BROKERS, async ({ admin, create }) => {
    await create(-1, {
      replicaAssignment: [
        { partition: 0, replicas: [3, 1] },
        { partition: 1, replicas: [2, 3] },
      ],
    });
    return partitionsOf(admin);
  }),
  'invalid arguments of createTopics are rejected': ({ admin }) =>
    errorsOf(
      (topics) => admin.createTopics({ topics }),
      undefined,
      [{ topic: 7 }],
      [{ topic: 't' }, { topic: 't' }],
      ...[{}, [null], [{ name: 'retention.ms', value: 7 }]].map((configEntries) => [{ topic: 't', configEntries }]),
    ),
  'deleteTopics deletes': withTopic(async ({ admin }) => [
    await admin.deleteTopics({ topics: ['t'] }),
    await admin.listTopics(),
  ]),
  'deleteTopics fails for a missing topic': ({ admin }) => failure(admin.deleteTopics({ topics: ['t'] })),
  'invalid arguments of deleteTopics are rejected': ({ admin }) => errorsOf(admin.deleteTopics, {}, { topics: [7] }),
  'createPartitions extends a topic': withTopic(({ admin }) =>
    admin.createPartitions(grow(3)).then(() => partitionsOf(admin)),
  ),
  'createPartitions can validate only': withTopic(({ admin }) =>
    admin.createPartitions({ ...grow(3), validateOnly: true }).then(() => partitionsOf(admin)),
  ),
  'createPartitions accepts a replica assignment': on(THREE_BROKERS, async ({ admin, create }) => {
    await create(1, { replicationFactor: 2 });
    await admin.createPartitions(grow(2, [[3, 2]]));
    return until(async () => (await replicasOf(admin))[1]);
  }),
  'createPartitions needs more partitions': withTopic(({ admin }) =>
    errorsOf(admin.createPartitions, grow(1), {}, { topicPartitions: [] }),
  ),
  'createPartitions fails for a missing topic': ({ admin }) => failure(admin.createPartitions(grow(2))),
  'fetchTopicMetadata describes all topics by default': withTopic(async ({ admin }) => [
    await admin.fetchTopicMetadata(),
    await admin.fetchTopicMetadata({ topics: [] }),
  ]),
  'fetchTopicMetadata creates no topic': async ({ admin }) => [
    await errorsOf(admin.fetchTopicMetadata, { topics: ['t'] }, { topics: [null] }),
    await admin.listTopics(),
  ],
  'describeCluster lists the brokers': on(THREE_BROKERS, async ({ admin }) => {
    const cluster = await until(() => admin.describeCluster().then((found) => found.brokers.length === 3 && found));
    return [shapeOf(cluster), cluster.brokers.map(({ nodeId }) => nodeId).sort(), shapeOf(cluster.brokers[0])];
  }),
  'fetchTopicOffsets fails for a missing topic': ({ admin }) => errorsOf(admin.fetchTopicOffsets, 't', undefined),
  'offsets are found by time': async ({ admin, producer }) => {
    await producer.send({
      topic: 't',
      messages: ['1700000000000', '1700000001000'].map((timestamp) => ({ value: 'a', timestamp })),
    });
    const found = [];
    for (const time of [undefined, 1, 1_700_000_000_500, 1_800_000_000_000]) {
      found.push(await admin.fetchTopicOffsetsByTimestamp('t', time));
    }
    return found;
  },
  'deleteTopicRecords deletes up to an offset': withTopic(async ({ admin, fill }) => [
    await admin.deleteTopicRecords(topicOffset('3')),
    await fill(1),
  ]),
  'deleteTopicRecords deletes all with -1': withTopic(({ admin }) =>
    admin.deleteTopicRecords(topicOffset('-1')).then(() => admin.fetchTopicOffsets('t')),
  ),
  'deleteTopicRecords fails beyond the end': withTopic(({ admin }) =>
    failure(admin.deleteTopicRecords(topicOffset('9'))),
  ),
  'deleteTopicRecords fails for a missing partition': withTopic(({ admin }) =>
    errorsOf(admin.deleteTopicRecords, topicOffset('1', 7), { topic: 't' }, {}),
  ),
  'a group without commits has the offset -1': withTopic(async ({ admin, committed }) => [
    await committed(),
    await admin.fetchOffsets({ groupId: 'g' }),
  ]),
  'setOffsets moves a group': withTopic(async ({ admin, read }) => {
    await admin.setOffsets({ groupId: 'g', ...topicOffset('3') });
    return [await admin.fetchOffsets({ groupId: 'g' }), offsetsOf(await read(1))];
  }),
  'resetOffsets stores a sentinel offset, which fetchOffsets resolves': withTopic(async ({ admin, committed }) => {
    await admin.resetOffsets({ groupId: 'g', topic: 't', earliest: true });
    return [await committed(), await admin.fetchOffsets({ groupId: 'g', resolveOffsets: true }), await committed()];
  }),
  'invalid arguments about offsets are rejected': withTopic(({ admin }) =>
    Promise.all([
      errorsOf(admin.fetchOffsets, {}, { groupId: 'g', topics: 't' }),
      errorsOf(admin.setOffsets, topicOffset('1'), { groupId: 'g' }, { groupId: 'g', topic: 't', partitions: [] }),
      errorsOf(admin.resetOffsets, { topic: 't' }, { groupId: 'g' }),
    ]),
  ),
  'listGroups queries all brokers': on(
    THREE_BROKERS,
    withTopic(async ({ admin, read }) => {
      for (const groupId of 'abcd') await read(1, { groupId });
      return (await admin.listGroups()).groups.sort((a, b) => a.groupId.localeCompare(b.groupId));
    }),
  ),
  'describeGroups reports empty and missing groups': withTopic(({ admin, read }) =>
    read(1).then(() => admin.describeGroups(['g', 'nobody'])),
  ),
  'deleteGroups deletes the offsets': withTopic(async ({ admin, read, committed }) => {
    await read(1);
    return [await admin.deleteGroups([]), await admin.deleteGroups(['g']), await committed()];
  }),
  'deleteGroups fails for a missing group': withTopic(({ admin, read }) =>
    read(1).then(() => errorsOf(admin.deleteGroups, ['nobody'], 'g', [7])),
  ),
  'describeConfigs has all configs of a topic': withTopic(({ admin }) => configsOf(admin, TOPIC)),
  'describeConfigs can add synonyms': withTopic(({ admin }) =>
    configsOf(admin, TOPIC, ['retention.ms', 'cleanup.policy'], true),
  ),
  'describeConfigs queries the broker itself': on(
    THREE_BROKERS,
    withTopic(({ admin }) => configsOf(admin, { type: 4, name: '2' }, ['node.id'])),
  ),
  'describeConfigs fails for missing resources': ({ admin }) =>
    errorsOf((resource) => configsOf(admin, resource), TOPIC, { type: 4, name: '9' }),
  'invalid resources are rejected': ({ admin }) =>
    errorsOf(
      (resources) => admin.describeConfigs({ resources }),
      undefined,
      [],
      [{ type: 3, name: 't' }],
      [{ type: 2 }],
      [{ ...TOPIC, configNames: 'x' }],
    ),
  'alterConfigs replaces all overrides': withTopic(async ({ admin }) => [
    await admin.alterConfigs(retention('700000')),
    await configsOf(admin, TOPIC),
  ]),
  'alterConfigs can validate only': withTopic(({ admin }) =>
    admin.alterConfigs(retention('700000', true)).then(() => configsOf(admin, TOPIC)),
  ),
  'alterConfigs refuses invalid values': withTopic(({ admin }) =>
    errorsOf(admin.alterConfigs, retention('long'), retention(7), { resources: [TOPIC] }),
  ),
  'a partition moves to other brokers': on(THREE_BROKERS, async ({ admin, create }) => {
    await create(-1, { replicaAssignment: [{ partition: 0, replicas: [1] }] });
    await admin.alterPartitionReassignments(move(0, [3, 2]));
    await until(async () => String(await replicasOf(admin)) === '3,2');
    return admin.listPartitionReassignments({});
  }),
  'a reassignment that cannot finish is listed': on(THREE_BROKERS, async ({ admin, create, cluster }) => {
    await create(-1, { replicaAssignment: [{ partition: 0, replicas: [1] }] });
    await cluster.act('cut-link from=1 to=3');
    await admin.alterPartitionReassignments(move(0, [3]));
    const [{ name, partitions }] = (
      await admin.listPartitionReassignments({ topics: [{ topic: 't', partitions: [0] }] })
    ).topics;
    return [name, partitions.map(({ partitionIndex: _, ...partition }) => partition)];
  }),
  'impossible reassignments are rejected': withTopic(({ admin }) =>
    errorsOf(admin.alterPartitionReassignments, move(0, [9]), move(7, [1]), move(-1, [1]), move(0), {}),
  ),
  'createAcls fails without an authorizer': ({ admin }) =>
    errorsOf(admin.createAcls, { acl: [ACL] }, { acl: [] }, { acl: [{ ...ACL, host: undefined }] }),
  'describeAcls fails without an authorizer': ({ admin }) =>
    errorsOf(admin.describeAcls, ACL, { ...ACL, host: undefined }, { ...ACL, operation: 99 }),
  'deleteAcls fails without an authorizer': ({ admin }) =>
    errorsOf(admin.deleteAcls, { filters: [ACL] }, {}, { filters: [{ ...ACL, principal: 7 }] }),
};
