// Starts Apache Kafka and the JVMs of Clients.java for one measurement.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { CONFIGS, freePort, javaOptions, runKafka } from '../oracle/brokers.mjs';
import { REFERENCE } from '../oracle/transcript.mjs';

const CLIENTS = fileURLToPath(new URL('Clients.java', import.meta.url));
const CLIENT_OPTIONS = ['-Xmx256m', '-XX:+UseSerialGC', '-Dorg.slf4j.simpleLogger.defaultLogLevel=error'];
const BROKER_IDS = [1, 2, 3];
const CONTROLLER_ID = 101;
/** The oracle's brokers override some configs. These nodes use Kafka's defaults for them. */
const NODE_CONFIGS = {
  ...Object.fromEntries(Object.keys(CONFIGS).map((name) => [name, undefined])),
  'group.initial.rebalance.delay.ms': 0,
  'leader.imbalance.check.interval.seconds': 10,
};

// The nodes keep their data in TMPDIR. Each run has its own, and removes it even if the run is interrupted.
const scratch = mkdtempSync(join(tmpdir(), 'kafka-predictions-'));
process.env.TMPDIR = scratch;
process.once('exit', () => rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));

/**
 * Calls `measure` with a new cluster, and returns its result. The cluster's `acks` and `polls` collect the events of
 * all clients, as `{ partition, offset, sentMs, atMs }`. Its `memberEvents` collects those of the members that
 * `start-member` started, as `{ member, event, atMs, partitions }`.
 */
export async function withCluster(configs, measure) {
  const port = await freePort();
  const shared = { ...NODE_CONFIGS, ...configs, 'controller.quorum.voters': `${CONTROLLER_ID}@127.0.0.1:${port}` };
  const [controller, ...brokers] = await Promise.all([
    runController(shared, port),
    ...BROKER_IDS.map((id) => runBroker(shared, id, {})),
  ]);
  const bootstrap = brokers.map((broker) => broker.address).join();
  const jvms = [];
  const cluster = {
    acks: [],
    polls: [],
    memberEvents: [],
    killBroker: (id) => brokers[id - 1].kill(),
    formatBroker: (id) => formatAgain(brokers[id - 1]),
    /** Starts a killed broker with the same port and directory, and returns when the broker serves. */
    async startBroker(id) {
      const { port, data } = brokers[id - 1];
      brokers[id - 1] = await runBroker(shared, id, { port, data });
    },
    async startClients() {
      const jvm = startJvm(bootstrap, { ack: cluster.acks, poll: cluster.polls, member: cluster.memberEvents });
      jvms.push(jvm);
      await jvm.call('warm-up');
      return jvm;
    },
  };
  try {
    return await measure(cluster);
  } catch (error) {
    for (const node of [controller, ...brokers]) console.error(`log of ${node.address}:\n${node.log().slice(-2000)}`);
    throw error;
  } finally {
    await Promise.all([...jvms, controller, ...brokers].map((child) => child.kill()));
  }
}

function runController(configs, port) {
  const listeners = `CONTROLLER://127.0.0.1:${port}`;
  const controller = {
    'node.id': CONTROLLER_ID,
    'process.roles': 'controller',
    listeners,
    'advertised.listeners': listeners,
  };
  return runKafka(REFERENCE, { ...configs, ...controller }, { port });
}

function runBroker(configs, id, options) {
  return runKafka(REFERENCE, { ...configs, 'node.id': id, 'process.roles': 'broker' }, options);
}

/** Empties and formats the log directory of a killed node. */
async function formatAgain({ data, logs }) {
  const [, clusterId] = readFileSync(join(logs, 'meta.properties'), 'utf8').match(/^cluster\.id=(.*)$/m);
  rmSync(logs, { recursive: true });
  const format = ['kafka.tools.StorageTool', 'format', '-t', clusterId, '-c', join(data, 'server.properties')];
  await promisify(execFile)('java', [...javaOptions(REFERENCE), ...format]);
}

function parseRecordEvent(words) {
  const [partition, offset, sentMs, atMs] = words.map(Number);
  return { partition, offset, sentMs, atMs };
}

function parseMemberEvent([member, event, atMs, ...partitions]) {
  return { member: Number(member), event, atMs: Number(atMs), partitions: partitions.map(Number) };
}

/** Starts Clients.java, and appends each event that it prints to the list of that kind in `events`. */
function startJvm(bootstrap, events) {
  const args = [...javaOptions(REFERENCE), ...CLIENT_OPTIONS, CLIENTS, bootstrap];
  const child = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const kill = () => child.kill('SIGKILL');
  process.prependOnceListener('exit', kill);
  // A JVM that has failed would distort the measurement. Node then exits, and that kills the other processes.
  child.once('exit', (code, signal) => {
    process.off('exit', kill);
    if (!child.killed) throw new Error(`Clients.java exited with ${code ?? signal}; see its output above`);
  });
  let finishCall;
  createInterface(child.stdout).on('line', (line) => {
    const [kind, ...words] = line.split(' ');
    if (kind === 'done') finishCall(Number(words[0]));
    else if (kind === 'member') events.member.push(parseMemberEvent(words));
    else events[kind]?.push(parseRecordEvent(words));
  });
  return {
    /** Runs a command, and returns its result. */
    call(...words) {
      child.stdin.write(`${words.join(' ')}\n`);
      return new Promise((resolve) => {
        finishCall = resolve;
      });
    },
    kill() {
      kill();
      return closed;
    },
  };
}
