// Starts Apache Kafka and the JVMs of Clients.java for one measurement.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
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
 * all clients, as `{ partition, offset, sentMs, atMs }`.
 */
export async function withCluster(configs, measure) {
  const [controller, ...brokers] = await startNodes({ ...NODE_CONFIGS, ...configs });
  const bootstrap = brokers.map((broker) => broker.address).join();
  const jvms = [];
  const cluster = {
    acks: [],
    polls: [],
    killBroker: (id) => brokers[id - 1].kill(),
    async startClients() {
      const jvm = startJvm(bootstrap, { ack: cluster.acks, poll: cluster.polls });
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

async function startNodes(configs) {
  const port = await freePort();
  const shared = { ...configs, 'controller.quorum.voters': `${CONTROLLER_ID}@127.0.0.1:${port}` };
  const listeners = `CONTROLLER://127.0.0.1:${port}`;
  const controller = {
    'node.id': CONTROLLER_ID,
    'process.roles': 'controller',
    listeners,
    'advertised.listeners': listeners,
  };
  return Promise.all([
    runKafka(REFERENCE, { ...shared, ...controller }, { port }),
    ...BROKER_IDS.map((id) => runKafka(REFERENCE, { ...shared, 'node.id': id, 'process.roles': 'broker' }, {})),
  ]);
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
    const [partition, offset, sentMs, atMs] = words.map(Number);
    if (kind === 'done') finishCall(Number(words[0]));
    else events[kind]?.push({ partition, offset, sentMs, atMs });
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
