// The scenarios, and how each computes its figure from the events of the clients.
import { setTimeout as sleep } from 'node:timers/promises';

const RECOVERY_TIMEOUT_MS = 90_000;
/** Kafka measures the rate of a replication quota over 11 samples of 1 s. */
const QUOTA_WINDOW_MS = 11_000;
const ASSIGNORS = {
  range: 'org.apache.kafka.clients.consumer.RangeAssignor',
  'cooperative-sticky': 'org.apache.kafka.clients.consumer.CooperativeStickyAssignor',
};
const DEPLOYMENT_VARIANTS = [
  'partition.assignment.strategy=range',
  'partition.assignment.strategy=cooperative-sticky',
  'group.protocol=consumer',
];

/** A variant is `SETTING=VALUE`. `measure` gets a new cluster and `{ setting, value }`, and returns the figure. */
export const SCENARIOS = [
  {
    name: 'burst',
    figure: 'highest lag (records)',
    variants: ['partitions=3', 'partitions=6', 'partitions=12'],
    measure: measureBurst,
  },
  {
    name: 'killed-leader',
    figure: 'longest time without writes (ms)',
    isBrokerConfig: true,
    variants: ['broker.session.timeout.ms=9000', 'broker.session.timeout.ms=18000', 'broker.session.timeout.ms=30000'],
    noisyVariants: ['broker.session.timeout.ms=9000'],
    measure: measureKilledLeader,
  },
  {
    name: 'killed-member',
    figure: 'highest end-to-end latency (ms)',
    variants: ['session.timeout.ms=10000', 'session.timeout.ms=20000', 'session.timeout.ms=45000'],
    noisyVariants: ['session.timeout.ms=10000'],
    measure: measureKilledMember,
  },
  {
    name: 'deployment',
    figure: 'time that a partition was not read (ms)',
    variants: DEPLOYMENT_VARIANTS,
    noisyVariants: DEPLOYMENT_VARIANTS,
    measure: measureDeployment,
  },
  {
    name: 'replacement',
    figure: 'time until all replicas are in sync again (ms)',
    variants: [
      'replication.throttled.rate=2000000',
      'replication.throttled.rate=4000000',
      'replication.throttled.rate=8000000',
    ],
    measure: measureReplacement,
  },
];

async function measureBurst(cluster, { value: partitions }) {
  const clients = await cluster.startClients();
  await clients.call('create-topic', partitions);
  await clients.call('start-consumers', 12, 20, 'max.poll.records=10');
  await clients.call('wait-for-group', 12);

  const startMs = await clients.call('start-producer', 100);
  await sleepUntil(startMs + 10_000);
  await clients.call('set-rate', 700);
  await sleepUntil(startMs + 30_000);
  await clients.call('set-rate', 100);
  await sleepUntil(startMs + 35_000);

  // The offsets start at 0, so the counts are the sums of the end offsets and of the consumers' positions.
  const polls = findFirstPolls(cluster.polls);
  const lags = [];
  for (let sampleMs = startMs; sampleMs <= startMs + 35_000; sampleMs += 1000) {
    lags.push(countUntil(cluster.acks, sampleMs) - countUntil(polls, sampleMs));
  }
  return Math.max(...lags);
}

async function measureKilledLeader(cluster) {
  const partitions = 3;
  const clients = await cluster.startClients();
  await clients.call('create-topic', partitions);

  const startMs = await clients.call('start-producer', 100);
  await sleepUntil(startMs + 10_000);
  await cluster.killBroker(await clients.call('find-leader', 0));
  await waitForRecovery(cluster.acks, partitions);

  const previousAckMs = new Array(partitions).fill(0);
  let longestMs = 0;
  for (const { partition, sentMs, atMs } of cluster.acks) {
    longestMs = Math.max(longestMs, atMs - Math.max(sentMs, previousAckMs[partition]));
    previousAckMs[partition] = atMs;
  }
  return longestMs;
}

async function measureKilledMember(cluster, { value: sessionTimeoutMs }) {
  const partitions = 6;
  const config = `session.timeout.ms=${sessionTimeoutMs}`;
  const [clients, victim] = await Promise.all([cluster.startClients(), cluster.startClients()]);
  await clients.call('create-topic', partitions);
  await clients.call('start-consumers', 2, 0, config);
  await victim.call('start-consumers', 1, 0, config);
  await clients.call('wait-for-group', 3);

  const startMs = await clients.call('start-producer', 100);
  await sleepUntil(startMs + 10_000);
  await victim.kill();
  await waitForRecovery(cluster.polls, partitions);

  return Math.max(...findFirstPolls(cluster.polls).map(({ sentMs, atMs }) => atMs - sentMs));
}

async function measureDeployment(cluster, { setting, value }) {
  const partitions = 12;
  const members = 4;
  const loadingMs = 1000;
  const config = `${setting}=${ASSIGNORS[value] ?? value}`;
  const clients = await cluster.startClients();
  await clients.call('create-topic', partitions);
  for (let member = 0; member < members; member += 1) await clients.call('start-member', member, loadingMs, config);
  await clients.call('wait-for-group', members);

  const startMs = await clients.call('start-producer', 100);
  for (let member = 0; member < members; member += 1) {
    await sleepUntil(startMs + 10_000 + 15_000 * member);
    await clients.call('close-member', member);
    await sleep(5000);
    await clients.call('start-member', members + member, loadingMs, config);
  }
  const endMs = startMs + 80_000;
  await sleepUntil(endMs);

  return Math.round(endMs - startMs - sumReadTime(cluster.memberEvents, startMs, endMs) / partitions);
}

/** Sums, over all partitions, the time in which a member owned the partition and was not blocked in its listener. */
function sumReadTime(memberEvents, startMs, endMs) {
  const owners = new Map();
  const blockedMembers = new Set();
  let readMs = 0;
  let previousMs = startMs;
  const advanceTo = (timeMs) => {
    const nextMs = Math.min(Math.max(timeMs, previousMs), endMs);
    const readPartitions = [...owners.values()].filter((owner) => !blockedMembers.has(owner)).length;
    readMs += readPartitions * (nextMs - previousMs);
    previousMs = nextMs;
  };
  for (const { member, event, atMs, partitions } of memberEvents) {
    advanceTo(atMs);
    if (event === 'assigning') blockedMembers.add(member);
    if (event === 'assigned') blockedMembers.delete(member);
    for (const partition of partitions) {
      if (event === 'assigned') owners.set(partition, member);
      else if (owners.get(partition) === member) owners.delete(partition);
    }
  }
  advanceTo(endMs);
  return readMs;
}

async function measureReplacement(cluster, { value: bytesPerSecond }) {
  const brokerId = 3;
  const records = 2000;
  const recordBytes = 100_000;
  const clients = await cluster.startClients();
  await clients.call('create-throttled-topic', 'orders', 3);
  await clients.call('create-throttled-topic', 'stored-data', 6);
  await clients.call('fill-topic', 'stored-data', records, recordBytes);
  await clients.call('set-throttle', bytesPerSecond);
  // The bytes of the filling count against the quota until they have left its window.
  await sleep(QUOTA_WINDOW_MS + 1000);

  const startMs = await clients.call('start-producer', 100);
  await sleepUntil(startMs + 10_000);
  const killMs = Date.now();
  await cluster.killBroker(brokerId);
  await cluster.formatBroker(brokerId);
  await sleepUntil(killMs + 10_000);
  const spawnMs = Date.now();
  await cluster.startBroker(brokerId);
  const servingMs = Date.now();
  await clients.call('wait-for-isr', 'orders', 'stored-data');
  const catchUpMs = Date.now() - servingMs;

  // Without the new broker's own throttle, each of the two leaders would send at the full rate, and halve this time.
  const throttledMs = ((records * recordBytes) / bytesPerSecond) * 1000;
  if (catchUpMs < throttledMs * 0.7) {
    throw new Error(`broker ${brokerId} caught up in ${catchUpMs} ms, so it was not throttled; see the logs above`);
  }
  return spawnMs - killMs + catchUpMs;
}

/** Waits until each partition has an event for a record that was sent after this call. */
async function waitForRecovery(events, partitions) {
  const failureMs = Date.now();
  while (Date.now() < failureMs + RECOVERY_TIMEOUT_MS) {
    const recovered = new Set(events.filter(({ sentMs }) => sentMs > failureMs).map(({ partition }) => partition));
    if (recovered.size === partitions) return;
    await sleep(200);
  }
  throw new Error(`a partition has not recovered after ${RECOVERY_TIMEOUT_MS / 1000} s; see the logs above`);
}

/** After a rebalance, a consumer polls the records since the committed offset again. Those polls do not count. */
function findFirstPolls(polls) {
  const firstPolls = new Map();
  for (const poll of polls) {
    const record = `${poll.partition}@${poll.offset}`;
    if (!firstPolls.has(record)) firstPolls.set(record, poll);
  }
  return [...firstPolls.values()];
}

const countUntil = (events, timeMs) => events.filter(({ atMs }) => atMs <= timeMs).length;
const sleepUntil = (timeMs) => sleep(Math.max(0, timeMs - Date.now()));
