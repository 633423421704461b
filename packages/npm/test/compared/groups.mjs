import { byPartition, collect, describeError, failure, offsetsOf, on, shapeOf, until } from './sides.mjs';

/**
 * A case whose topic has three partitions. `join` adds a member; its client id determines its order among the members.
 */
const withGroup = (run) => async (side) => {
  await side.create(3);
  const join = async (clientId, options, config) => {
    const consumer = await side.newConsumer({ kafka: side.newKafka({ clientId }), ...options });
    const [joins, rebalances, crashes] = ['GROUP_JOIN', 'REBALANCING', 'CRASH'].map((name) => collect(consumer, name));
    const unsubscribed = collect(consumer, 'RECEIVED_UNSUBSCRIBED_TOPICS');
    return { consumer, joins, rebalances, crashes, unsubscribed, messages: await side.start(consumer, config) };
  };
  return run({ ...side, join });
};

const assignments = ({ joins }) =>
  joins.map(({ memberAssignment, isLeader, groupProtocol }) => [memberAssignment, isLeader, groupProtocol]);
const crashes = (member) => member.crashes.map(({ error, restart }) => [describeError(error), restart]);

/** An assigner that gives each member the partitions that it requests in its user data. */
const userDataAssigner =
  ({ AssignerProtocol: { MemberMetadata, MemberAssignment } }, requested) =>
  () => ({
    name: 'Wishes',
    version: 1,
    protocol: ({ topics }) => ({
      name: 'Wishes',
      metadata: MemberMetadata.encode({ version: 0, topics, userData: Buffer.from(requested()) }),
    }),
    assign: async ({ members }) =>
      members.map(({ memberId, memberMetadata }) => {
        const assignment = { t: [...MemberMetadata.decode(memberMetadata).userData] };
        return { memberId, memberAssignment: MemberAssignment.encode({ version: 0, assignment }) };
      }),
  });

/** The default assigner, which first calls `before`. */
const observed = (api, before) => (context) => {
  const roundRobin = api.PartitionAssigners.roundRobin(context);
  return { ...roundRobin, assign: (group) => before(context, group).then(() => roundRobin.assign(group)) };
};

/** The first handler outlives the session, and then calls `after`. */
const outlivingSession = (after) => {
  const run = withGroup(async ({ join, fill, admin }) => {
    await fill(3);
    let result;
    const isEvicted = async () => (await admin.describeGroups(['g'])).groups[0].members.length === 0;
    const outlive = (payload) => until(isEvicted).then(async () => (result = await after(payload)));
    const eachMessage = (payload, number) => number === 1 && outlive(payload);
    const a = await join('a', { sessionTimeout: 1_000 }, { eachMessage, autoCommit: false });
    await until(() => a.joins.length > 1 && a.messages.at(-1)?.offset === '2');
    return [offsetsOf(a.messages), result];
  });
  return on({ config: { 'group.min.session.timeout.ms': 1_000 } }, run);
};

export const CASES = {
  'the first member leads and gets all partitions': withGroup(async ({ join }) => {
    const a = await join('a');
    return [assignments(a), shapeOf(a.joins[0]), a.joins[0].leaderId === a.joins[0].memberId, a.rebalances];
  }),
  'two members share the partitions': withGroup(async ({ join, fill }) => {
    const a = await join('a');
    const b = await join('b');
    for (const partition of [0, 1, 2]) await fill(1, { partition });
    await until(() => a.messages.length + b.messages.length === 3);
    return [a, b].map((member) => [
      assignments(member),
      member.messages.map(({ partition }) => partition).sort(),
      member.rebalances.map(shapeOf),
    ]);
  }),
  'a fourth member gets nothing': withGroup(async ({ join }) => {
    for (const name of 'abc') await join(name);
    return assignments(await join('d'));
  }),
  'a member takes over where another has left': withGroup(async ({ join, fill }) => {
    const a = await join('a');
    const b = await join('b');
    await fill(2, { partition: 1 });
    await until(() => b.messages.length === 2);
    await b.consumer.disconnect();
    await fill(1, { partition: 1 });
    await until(() => a.messages.length > 0);
    return [offsetsOf(a.messages), assignments(a).at(-1)];
  }),
  'each group gets every message': withGroup(async ({ fill, read }) => {
    await fill(2);
    return [offsetsOf(await read(2)), offsetsOf(await read(2, { groupId: 'other' }))];
  }),
  'a pause survives a rebalance': withGroup(async ({ join }) => {
    const a = await join('a');
    a.consumer.pause([{ topic: 't', partitions: [1, 2] }]);
    await join('b');
    await until(() => a.joins.length === 2);
    return a.consumer.paused();
  }),
  'heartbeat notifies a busy handler of a rebalance, which ends the batch': withGroup(async ({ join, fill }) => {
    await fill(4, { partition: 1 });
    let rejection;
    const a = await join(
      'a',
      {},
      { eachMessage: async ({ heartbeat }) => (rejection = await until(() => heartbeat().catch(describeError))) },
    );
    await until(() => a.messages.length > 0);
    const b = await join('b');
    await until(() => b.messages.at(-1)?.offset === '3');
    return [rejection, offsetsOf(a.messages), offsetsOf(b.messages)];
  }),
  'a member that has lost its session ends its batch': outlivingSession(() => undefined),
  'the first heartbeat of a handler that has lost its session fails': outlivingSession(({ heartbeat }) =>
    heartbeat().catch(() => 'failed'),
  ),
  'new partitions are assigned when the metadata has expired': withGroup(async ({ join, admin }) => {
    const a = await join('a', { metadataMaxAge: 50 });
    await admin.createPartitions({ topicPartitions: [{ topic: 't', count: 5 }] });
    return until(() => assignments(a)[1]);
  }),
  'a member reports topics that it has not subscribed to': withGroup(async ({ join, create }) => {
    await create(1, { topic: 'u' });
    await join('a');
    const b = await join('b', { topics: ['u'] });
    return [b.unsubscribed.map((payload) => ({ ...payload, memberId: typeof payload.memberId })), assignments(b)];
  }),
  'describeGroup has the bytes of the assigner': withGroup(async ({ join }) => {
    const { members, ...group } = await (await join('a')).consumer.describeGroup();
    return [
      group,
      members.map((member) => [shapeOf(member), member.clientId, member.memberMetadata, member.memberAssignment]),
    ];
  }),
  'a custom assigner decides by the user data of each generation': withGroup(async ({ join, api }) => {
    let requested = [2];
    const a = await join('a', { partitionAssigners: [userDataAssigner(api, () => requested)] });
    requested = [1];
    const b = await join('b', { partitionAssigners: [userDataAssigner(api, () => [0, 2])] });
    await until(() => a.joins.length === 2);
    return [assignments(a), assignments(b)];
  }),
  'the group chooses an assigner that all members have': withGroup(async ({ join, api }) => {
    await join('a', { partitionAssigners: [userDataAssigner(api, () => [0]), api.PartitionAssigners.roundRobin] });
    return assignments(await join('b'));
  }),
  'a member without a common assigner crashes': withGroup(async ({ join, api }) => {
    await join('a');
    return crashes(await join('b', { partitionAssigners: [userDataAssigner(api, () => [0])] }));
  }),
  'an assigner can ask the cluster': withGroup(async ({ join, api, fill }) => {
    await fill(2);
    let seen;
    const queryCluster = async ({ cluster, groupId }, { topics }) => {
      const ends = await cluster.fetchTopicsOffset([
        { topic: 't', partitions: [{ partition: 0 }], fromBeginning: false },
      ]);
      const partitions = [
        byPartition(cluster.findTopicPartitionMetadata('t')),
        cluster.findLeaderForPartitions('t', [0, 2]),
      ];
      seen = [
        groupId,
        topics,
        ends,
        partitions,
        cluster.findTopicPartitionMetadata('none'),
        cluster.isConnected(),
        cluster.getNodeIds().map(Number),
      ];
    };
    await join('a', { partitionAssigners: [observed(api, queryCluster)] });
    return seen;
  }),
  'an error of an assigner crashes the consumer': withGroup(async ({ join, api }) =>
    crashes(await join('a', { partitionAssigners: [observed(api, () => Promise.reject(new RangeError('no')))] })),
  ),
  'the broker limits sessionTimeout': withGroup(async ({ join }) => crashes(await join('a', { sessionTimeout: 100 }))),
  'member metadata has the same bytes': ({
    api: {
      AssignerProtocol: { MemberMetadata: codec },
    },
  }) =>
    [undefined, null, Buffer.from('data')]
      .map((userData) => codec.encode({ version: 1, topics: ['t', 'ü'], userData }))
      .map((bytes) => [bytes, codec.decode(bytes)]),
  'an assignment has the same bytes': ({
    api: {
      AssignerProtocol: { MemberAssignment: codec },
    },
  }) =>
    [codec.encode({ version: 1, assignment: { t: [0, 70_000], u: [] } }), Buffer.alloc(0)].map((bytes) => [
      bytes,
      codec.decode(bytes),
    ]),
  'a group with members cannot be deleted or reset': withGroup(async ({ join, admin }) => {
    await join('a');
    return [await failure(admin.deleteGroups(['g'])), await failure(admin.resetOffsets({ groupId: 'g', topic: 't' }))];
  }),
};
