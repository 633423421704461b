// The scenarios, and how each computes its figure from the acknowledged and the polled records.
import { setTimeout as sleep } from 'node:timers/promises';

const RECOVERY_TIMEOUT_MS = 90_000;

export const SCENARIOS = [
  {
    name: 'burst',
    figure: 'highest lag (records)',
    setting: 'partitions',
    values: [3, 6, 12],
    measure: measureBurst,
  },
  {
    name: 'killed-leader',
    figure: 'longest time without writes (ms)',
    setting: 'broker.session.timeout.ms',
    isBrokerConfig: true,
    values: [9000, 18000, 30000],
    noisyValues: [9000],
    measure: measureKilledLeader,
  },
  {
    name: 'killed-member',
    figure: 'highest end-to-end latency (ms)',
    setting: 'session.timeout.ms',
    values: [10000, 20000, 45000],
    noisyValues: [10000],
    measure: measureKilledMember,
  },
];

async function measureBurst(cluster, partitions) {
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

async function measureKilledMember(cluster, sessionTimeoutMs) {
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
