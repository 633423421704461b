// Apache Kafka's controller responds before its broker has the new metadata, even on one node. To compare stable
// states, wait after each change until the broker has applied it.
import { CLOSED, Connection, NOTHING } from './connection.mjs';
import { line } from './notation.mjs';
import { decodeResponse, encodeRequest, loadApis } from './schema.mjs';
import { REFERENCE } from './transcript.mjs';

const TIMEOUT_MS = 60_000;
const PAUSE_MS = 10;
/** Errors of a coordinator that is still loading. Every client retries them. */
const LOADING = [14, 16];

const MEMBER_ID_REQUIRED = 79;

const CONFIG_CHANGES = [
  'AlterConfigs',
  'IncrementalAlterConfigs',
  'UpdateFeatures',
  'AlterClientQuotas',
  'CreateAcls',
  'DeleteAcls',
  'AlterUserScramCredentials',
];
const CHANGES = [
  ...CONFIG_CHANGES,
  'CreateTopics',
  'DeleteTopics',
  'CreatePartitions',
  'AlterPartitionReassignments',
  'ElectLeaders',
];

/** ApiVersions fails without a name and a version of the client. */
const SOFTWARE = { clientSoftwareName: 'oracle', clientSoftwareVersion: '1' };

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Returns whether to retry the request because of this response. */
export function shouldRetry(step, response) {
  const again = [...LOADING, ...step.again];
  return typeof response === 'object' && errorCodes(response).some((code) => again.includes(code));
}

/**
 * Cluster transcripts expect NOT_COORDINATOR from many requests, and each of these uses up all its retries. Our brokers
 * load a coordinator as soon as they have the metadata, so they need fewer.
 */
export function maxRetries(broker, step) {
  return broker.nodes && broker.lag === 0 && step.again.length === 0 ? 50 : 250;
}

export function errorCodes(value) {
  if (value === null || typeof value !== 'object' || Buffer.isBuffer(value)) return [];
  return Object.entries(value).flatMap(([key, item]) =>
    /^(partitionE|e)rrorCode$/.test(key) ? [item] : errorCodes(item),
  );
}

/** The running nodes of a cluster, or the only one. */
const nodesOf = (broker) => broker.nodes?.filter((node) => !node.isDown) ?? [broker];

/** Sends a request outside of the transcript, in the newest version that both sides support. */
async function call(broker, apis, name, body) {
  if (broker.nodes) return call(nodesOf(broker)[0], apis, name, body);
  broker.side = broker.side?.closed === false ? broker.side : new Connection(broker.address);
  const side = broker.side;
  const result = (broker.sideQueue ?? Promise.resolve()).then(async () => {
    const version =
      name === 'ApiVersions' ? 3 : Math.min(apis[name].max, broker.versions?.[apis[name].key][1] ?? Infinity);
    side.correlation += 1;
    side.send(encodeRequest(apis[name], version, side.correlation, 'oracle-side', body, true));
    const frame = await side.next();
    if (frame === CLOSED || frame === NOTHING) throw new Error(`${broker.name} did not respond to ${name}`);
    return decodeResponse(apis[name], version, side.correlation, frame);
  });
  broker.sideQueue = result.catch(() => {});
  return result;
}

async function until(what, done) {
  for (const start = Date.now(); Date.now() - start < TIMEOUT_MS;) {
    if (await done()) return;
    await pause(PAUSE_MS);
  }
  throw new Error(`timed out waiting until ${what}`);
}

/** Waits until all nodes have all records of the controller. */
async function waitForMetadata(broker, apis) {
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const nodes = nodesOf(broker);
  let written;
  await until('there is a controller', async () => {
    const quorum = await call(nodes[0], apis, 'DescribeQuorum', { topics });
    written = Number(quorum.topics[0]?.partitions[0].highWatermark);
    return written > 0;
  });
  for (const node of nodes) {
    await until(
      'the metadata has propagated',
      async () => Number((await call(node, apis, 'ApiVersions', SOFTWARE)).finalizedFeaturesEpoch) >= written - 1,
    );
  }
}

/** Waits until the broker has applied the changes of a request. */
export async function settle(broker, apis, step, body, response) {
  if (['EndTxn', 'InitProducerId'].includes(step.api) && body.transactionalId) {
    return waitForMarkers(broker, apis, body.transactionalId);
  }
  if (step.api === 'JoinGroup' && response.errorCode === MEMBER_ID_REQUIRED) {
    return waitForGroup(broker, apis, body.groupId);
  }
  if (!CHANGES.includes(step.api) || body.validateOnly) return;
  const names = (response.topics ?? response.responses ?? response.results ?? [])
    .filter((topic) => topic.name && topic.errorCode === 0)
    .map((topic) => topic.name);
  if (step.api === 'CreateTopics' || step.api === 'CreatePartitions') await waitForLeaders(broker, apis, names);
  else if (step.api === 'DeleteTopics') await waitForDeletion(broker, apis, names);
  if (CONFIG_CHANGES.includes(step.api)) await waitForMetadata(broker, apis);
  if (broker.nodes) await waitForReplication(broker, apis);
  await pause(broker.lag);
}

/** Creates ACLs outside of the transcript, and waits until they apply. */
export async function createAcls(broker, apis, creations) {
  const response = await call(broker, apis, 'CreateAcls', { creations });
  const failed = response.results.find(({ errorCode }) => errorCode !== 0);
  if (failed) throw new Error(`CreateAcls has failed: ${line(failed)}`);
  await settle(broker, apis, { api: 'CreateAcls' }, {}, response);
}

async function metadata(broker, apis, names) {
  const topics = names?.map((name) => ({ name })) ?? null;
  return call(broker, apis, 'Metadata', { topics, allowAutoTopicCreation: false });
}

/** Waits until every partition of these topics has a leader that serves requests. */
async function waitForLeaders(broker, apis, names) {
  if (names.length === 0) return;
  for (const node of nodesOf(broker)) {
    await until(`${names} can be used`, async () => {
      const { topics } = await metadata(node, apis, names);
      if (topics.some((topic) => topic.errorCode !== 0)) return false;
      const isLed = ({ leaderId }) => !node.id || leaderId === node.id;
      const requested = topics.map((topic) => ({
        name: topic.name,
        partitions: topic.partitions
          .filter(isLed)
          .map(({ partitionIndex }) => ({ partitionIndex, timestamp: -2, currentLeaderEpoch: -1 })),
      }));
      const offsets = await call(node, apis, 'ListOffsets', { replicaId: -1, topics: requested });
      return errorCodes(offsets).every((code) => code === 0);
    });
  }
}

/** Waits until every running broker of a cluster is registered and knows all others. */
export async function waitForAllBrokers(broker) {
  const apis = loadApis(REFERENCE);
  const nodes = nodesOf(broker);
  for (const node of nodes) {
    await until(`broker ${node.id} knows the others`, async () => {
      // The broker may still be starting.
      const response = await call(node, apis, 'Metadata', { topics: [] }).catch(() => undefined);
      return line(response?.brokers.map(({ nodeId }) => nodeId).sort()) === line(nodes.map(({ id }) => id));
    });
  }
  await waitForReplication(broker, apis);
}

/** Waits until all running replicas are in sync, all possible reassignments are complete, and all nodes know it. */
async function waitForReplication(broker, apis) {
  const nodes = nodesOf(broker);
  const isUp = (id) => nodes.some((node) => node.id === id);
  await until('all replicas are in sync', async () => {
    const { topics } = await metadata(nodes[0], apis, null);
    const reassignments = await call(nodes[0], apis, 'ListPartitionReassignments', { topics: null, timeoutMs: 10_000 });
    const isLed = (name, index) =>
      topics
        .find((topic) => topic.name === name)
        ?.partitions.some(({ partitionIndex, leaderId }) => partitionIndex === index && leaderId > 0);
    const canComplete = ({ name, partitions }) =>
      partitions.some(
        ({ partitionIndex, addingReplicas }) => addingReplicas.every(isUp) && isLed(name, partitionIndex),
      );
    if (reassignments.errorCode !== 0 || reassignments.topics.some(canComplete)) return false;
    const inSync = ({ leaderId, replicaNodes, isrNodes }) =>
      leaderId < 0 || replicaNodes.every((id) => !isUp(id) || isrNodes.includes(id));
    return topics.every((topic) => topic.partitions.every(inSync));
  });
  await waitForMetadata(broker, apis);
}

async function waitForDeletion(broker, apis, names) {
  if (names.length === 0) return;
  for (const node of nodesOf(broker)) {
    await until(`${names} are deleted`, async () =>
      (await metadata(node, apis, names)).topics.every((topic) => topic.errorCode === 3),
    );
  }
}

/** JoinGroup returns a new member id before the group is stored and can be described. Waits for that. */
async function waitForGroup(broker, apis, groupId) {
  await until(`${groupId} exists`, async () => {
    const lists = await Promise.all(nodesOf(broker).map((node) => call(node, apis, 'ListGroups', {})));
    return lists.some(({ groups }) => groups.some((group) => group.groupId === groupId));
  });
}

/** Waits until the markers of an ended transaction are written. */
async function waitForMarkers(broker, apis, transactionalId) {
  await until(`${transactionalId} has ended`, async () => {
    const { transactionStates } = await call(broker, apis, 'DescribeTransactions', {
      transactionalIds: [transactionalId],
    });
    return !transactionStates[0].transactionState.startsWith('Prepare');
  });
}

/** Creates the internal topics with fixed assignments. Otherwise each coordinator would be on a random broker. */
async function placeCoordinators(broker, apis) {
  const ids = broker.nodes.map(({ id }) => id);
  const assignments = Array.from({ length: 50 }, (_, partitionIndex) => {
    const first = partitionIndex % ids.length;
    return { partitionIndex, brokerIds: [...ids.slice(first), ...ids.slice(0, first)] };
  });
  const names = ['__consumer_offsets', '__transaction_state'];
  const topics = names.map((name) => ({
    name,
    numPartitions: -1,
    replicationFactor: -1,
    assignments,
    configs: [{ name: 'cleanup.policy', value: 'compact' }],
  }));
  // The keys of share groups contain random topic ids, so one broker coordinates them all.
  names.push('__share_group_state');
  const onBroker2 = assignments.map(({ partitionIndex }) => ({ ...assignments[1], partitionIndex }));
  topics.push({ ...topics[0], name: names.at(-1), assignments: onBroker2, configs: [] });
  const created = await call(broker, apis, 'CreateTopics', { topics, timeoutMs: 30_000 });
  if (errorCodes(created).some((code) => code !== 0)) {
    throw new Error(`${broker.name} does not create ${names}: ${line(created)}`);
  }
  await waitForLeaders(broker, apis, names);
}

/** Reads the supported versions of the broker, and waits until its coordinators are loaded. */
export async function warmUp(broker, apis) {
  const response = await call(broker, apis, 'ApiVersions', SOFTWARE);
  broker.versions = Object.fromEntries(
    response.apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]),
  );
  if (broker.nodes) await placeCoordinators(broker, apis);
  for (const keyType of [0, 1]) {
    if (keyType === 1 && !broker.versions[apis.EndTxn.key]) continue;
    await until('a coordinator exists', async () => {
      const found = await call(broker, apis, 'FindCoordinator', { keyType, coordinatorKeys: ['oracle'] });
      return found.coordinators[0].errorCode === 0;
    });
  }
  await until(
    'producer ids are available',
    async () =>
      (await call(broker, apis, 'InitProducerId', { transactionalId: null, transactionTimeoutMs: 60_000 }))
        .errorCode === 0,
  );
  await until('groups are loaded', async () => (await call(broker, apis, 'ListGroups', {})).errorCode === 0);
  if (!broker.versions[apis.ListTransactions.key]) return;
  await until(
    'transactions are loaded',
    async () => (await call(broker, apis, 'ListTransactions', {})).errorCode === 0,
  );
}
