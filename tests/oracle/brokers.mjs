// Starts the two brokers of a comparison: `shore serve`, and Apache Kafka from Maven Central.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync, openSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { missingPrograms } from '../programs.mjs';
import { waitForAllBrokers } from './settle.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
export const TARGET = process.env.CARGO_TARGET_DIR ?? join(HERE, '../../target');
/** The binary of `shore serve`. */
export const SHORE = process.env.SHORE ?? join(TARGET, 'debug/shore');
const START_MS = 180_000;

/** Configs of both brokers: keep records of any age, and quickly abort transactions that time out. */
export const COMMON = {
  'log.retention.ms': -1,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
};
/** The configs of Apache Kafka, including the defaults of `shore serve`. */
export const CONFIGS = {
  ...COMMON,
  'offsets.topic.replication.factor': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'share.coordinator.state.topic.replication.factor': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.initial.rebalance.delay.ms': 0,
  'metadata.log.max.record.bytes.between.snapshots': 1048576,
  'metadata.max.retention.bytes': 2097152,
  'max.connections': 10000,
  'queued.max.request.bytes': 268435456,
};
/** The session lifetime on the listener REAUTH. */
export const REAUTH_MS = 2000;
/** The JAAS config of each SASL mechanism. */
const LOGIN_MODULES = {
  PLAIN: 'plain.PlainLoginModule required user_alice="alice-secret" user_bob="bob-secret"',
  'SCRAM-SHA-256': 'scram.ScramLoginModule required',
  'SCRAM-SHA-512': 'scram.ScramLoginModule required',
  OAUTHBEARER: 'oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker"',
};
const CLUSTER_ID = 'kafkashoreAAAAAAAAAAAw';
/** The ids of the brokers and controllers of a cluster, as `shore serve` chooses them. */
const NODES = [1, 2, 3];
const CONTROLLERS = [101, 102, 103];
/** Brokers notice within three seconds that one of them is down. */
const SESSIONS = { 'broker.session.timeout.ms': 3000, 'broker.heartbeat.interval.ms': 500 };
/** The configs of three Apache Kafka nodes, where they differ from those of one node. */
const CLUSTER_CONFIGS = {
  ...SESSIONS,
  'default.replication.factor': 3,
  'offsets.topic.replication.factor': 3,
  'transaction.state.log.replication.factor': 3,
  'transaction.state.log.min.isr': 2,
  'share.coordinator.state.topic.replication.factor': 3,
  'share.coordinator.state.topic.min.isr': 2,
  'leader.imbalance.check.interval.seconds': 10,
};

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

/**
 * @typedef {{name: string, address: string, port: number, cluster?: string, controller?: number, data: string, logs:
 * string, saslPorts?: Record<string, number>, lag: number, stop: () => Promise<number | null>, log: () =>
 * string}} Broker
 */

/**
 * Three brokers and three controllers. `killNode` and `startNode` return when the other brokers know about it, `settle`
 * when all of them know what has changed.
 *
 * @typedef {Broker & {nodes: {id: number, address: string, isDown: boolean}[], killNode: (id: number) => Promise<void>,
 * startNode: (id: number) => Promise<void>, settle: () => Promise<void>}} Cluster
 */

/** @returns {Promise<Broker>} */
export async function startShore(configs = COMMON, more = [], data = mkdtempSync(join(tmpdir(), 'shore-oracle-'))) {
  const port = await freePort();
  // The recorded responses of Apache Kafka have this host.
  const options = ['--port', port, '--advertise', `127.0.0.1:${port}`, ...more];
  return serve(1, data, [...options, ...configOptions(configs)]);
}

/** An authorizer that denies only what an ACL covers, so that clients need no logins. */
export const OPEN_AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': true,
};

const configOptions = (configs) => Object.entries(configs).flatMap(([key, value]) => ['--config', `${key}=${value}`]);

/** Starts a node with its own listeners, by default those of `secure` transcripts. @returns {Promise<Broker>} */
export async function startSecureShore(node) {
  const { configs, ...ports } = node ?? (await secureNode());
  const started = await serve(
    1,
    mkdtempSync(join(tmpdir(), 'shore-oracle-')),
    configOptions({ ...COMMON, ...configs }),
  );
  return { ...started, ...ports, address: `127.0.0.1:${ports.port}` };
}

/** Like `startSecureShore`. @returns {Promise<Broker>} */
export async function startSecureKafka(version, node) {
  const { configs, ...ports } = node ?? (await secureNode());
  return { ...(await runKafka(version, { ...combinedNode(ports.controller), ...configs }, ports)), ...ports };
}

/** Returns the ports and configs of a node with an authorizer, on which only the SASL listeners have ordinary users. */
async function secureNode() {
  const [port, controller, sasl, reauth] = await Promise.all(Array.from({ length: 4 }, freePort));
  const advertised = `PLAINTEXT://127.0.0.1:${port},SASL://127.0.0.1:${sasl},REAUTH://127.0.0.1:${reauth}`;
  const configs = {
    listeners: `${advertised},CONTROLLER://127.0.0.1:${controller}`,
    'advertised.listeners': advertised,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT,REAUTH:SASL_PLAINTEXT',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    ...jaasConfigs(['sasl', 'reauth']),
    'listener.name.reauth.connections.max.reauth.ms': REAUTH_MS,
  };
  return { configs, port, controller, saslPorts: { sasl, reauth } };
}

/** Returns the configs that enable all SASL mechanisms on these listeners. */
export function jaasConfigs(listeners) {
  const configs = { 'sasl.enabled.mechanisms': Object.keys(LOGIN_MODULES).join() };
  for (const listener of listeners) {
    for (const [mechanism, module] of Object.entries(LOGIN_MODULES)) {
      const name = `listener.name.${listener}.${mechanism.toLowerCase()}.sasl.jaas.config`;
      configs[name] = `org.apache.kafka.common.security.${module};`;
    }
  }
  return configs;
}

/** Starts a broker that joins the cluster of a controller, or restarts an earlier one. */
export async function joinWithShore(id, controller, { port, data } = {}) {
  const options = ['--broker', `${id}:${port ?? (await freePort())}`, '--join', `127.0.0.1:${controller}`];
  return serve(id, data ?? mkdtempSync(join(tmpdir(), 'shore-oracle-')), options);
}

/** Starts three brokers and three controllers in one process. @returns {Promise<Cluster>} */
export async function startCluster(configs = {}, racks = []) {
  const ports = await Promise.all(NODES.map(freePort));
  const brokers = ports.flatMap((port, at) => ['--broker', `${at + 1}:${port}`]);
  const started = await serve(1, mkdtempSync(join(tmpdir(), 'shore-oracle-')), [
    '--listen',
    '127.0.0.1',
    ...brokers,
    '--controller-port',
    0,
    ...configOptions({ ...SESSIONS, ...configs }),
    '--actions',
    '-',
  ]);
  for (const [at, rack] of racks.entries()) {
    await started.act(`kill-node node=${NODES[at]}`);
    await started.act(`set-rack node=${NODES[at]} rack=${rack}`);
    await started.act(`start-node node=${NODES[at]}`);
  }
  const nodes = ports.map((port, at) => ({ id: at + 1, address: `127.0.0.1:${port}` }));
  return cluster(
    started,
    nodes,
    ({ id }) => started.act(`kill-node node=${id}`),
    ({ id }) => started.act(`start-node node=${id}`),
  );
}

/** `id` is the id of the first broker. @returns {Promise<Broker>} */
async function serve(id, data, options) {
  const child = spawn(SHORE, ['serve', '--data', data, ...options], { stdio: ['pipe', 'pipe', 'pipe'] });
  let log = '';
  child.stderr.on('data', (chunk) => (log += chunk));
  const ready = await new Promise((resolve, reject) => {
    child.stdout.on('data', (chunk) => {
      const line = String(chunk).match(/^shore ready: (\S+) cluster=(\S+) .*?(controllers=(\S+))?$/m);
      const controllers = line?.[4]?.split(',').map((address) => Number(address.split(':').at(-1)));
      if (line) resolve({ address: line[1], cluster: line[2], controller: controllers?.[0], controllers });
    });
    child.on('error', (error) => reject(new Error(`${SHORE} does not start (${error.message}); run cargo build`)));
    child.on('exit', (code) => reject(new Error(`shore exited with ${code} before it was ready: ${log}`)));
  });
  /** Applies an action such as `kill-node node=2`. Needs the option `--actions -`. */
  const act = async (action) => {
    const outcome = new Promise((resolve) => child.stdout.once('data', (chunk) => resolve(String(chunk).trim())));
    child.stdin.write(`${action}\n`);
    if ((await outcome) !== 'ok') throw new Error(`${action}: ${await outcome}`);
  };
  return {
    ...broker('shore', ready.address, 0, child, data, () => log, { ...ready, logs: join(data, `n${id}/d0`) }),
    controllers: ready.controllers,
    act,
  };
}

/** @returns {Promise<Broker>} */
export async function startKafka(version, configs = {}) {
  const controller = await freePort();
  return runKafka(version, { ...combinedNode(controller), ...configs }, { controller });
}

const combinedNode = (controller) => ({
  'node.id': 1,
  'process.roles': 'broker,controller',
  'controller.quorum.voters': `1@127.0.0.1:${controller}`,
});

/** Starts three Apache Kafka brokers, and three controllers in one process. @returns {Promise<Cluster>} */
export async function startKafkaCluster(version, configs = {}, racks = []) {
  const ports = await Promise.all(CONTROLLERS.map(freePort));
  const voters = ports.map((port, at) => `${CONTROLLERS[at]}@127.0.0.1:${port}`).join(',');
  const shared = { ...CLUSTER_CONFIGS, 'controller.quorum.voters': voters, ...configs };
  const controllers = await Promise.all(
    ports.map((controller, at) =>
      prepareKafka({ 'node.id': CONTROLLERS[at], 'process.roles': 'controller', ...shared }, { controller }),
    ),
  );
  const brokers = await Promise.all(
    NODES.map(async (id, at) => {
      const rack = racks[at] && { 'broker.rack': racks[at] };
      return prepareKafka({ 'node.id': id, 'process.roles': 'broker', ...rack, ...shared }, { port: await freePort() });
    }),
  );
  const all = [...controllers, ...brokers];
  const program = [join(HERE, 'Controllers.java'), CLUSTER_ID, ...all.map((node) => node.file)];
  const voting = launchKafka(version, controllers[0], program);
  while (!voting.log().includes('formatted')) await new Promise((resolve) => setTimeout(resolve, 100));

  const start = async (node) => {
    const started = launchKafka(version, node);
    await listening(node.port);
    return started;
  };
  const running = await Promise.all(brokers.map(start));
  const nodes = running.map(({ address }, at) => ({ id: NODES[at], address }));
  const kill = ({ id }) => running[id - 1].kill();
  const restart = async ({ id }) => (running[id - 1] = await start(brokers[id - 1]));
  const stop = async () => {
    await Promise.all([...running, voting].map((node) => node.kill()));
    for (const { data } of all) rmSync(data, { recursive: true, force: true });
    return null;
  };
  const address = nodes.map((node) => node.address).join();
  const log = () => [...running, voting].map((node) => node.log()).join('');
  return cluster({ ...running[0], address, stop, log, controllers: ports }, nodes, kill, restart);
}

async function cluster(broker, nodes, kill, start) {
  const all = { ...broker, nodes };
  await waitForAllBrokers(all);
  const change = (action, isDown) => async (id) => {
    const node = nodes[id - 1];
    node.isDown = isDown;
    await action(node);
    await waitForAllBrokers(all);
  };
  const settle = () => waitForAllBrokers(all);
  return Object.assign(all, { settle, killNode: change(kill, true), startNode: change(start, false) });
}

/**
 * Starts an Apache Kafka broker that joins the cluster of a controller of `shore serve`, or restarts an earlier one.
 */
export async function joinWithKafka(version, id, { cluster, controller }, earlier) {
  const properties = {
    'node.id': id,
    'process.roles': 'broker',
    'controller.quorum.voters': `1@127.0.0.1:${controller}`,
  };
  return runKafka(version, properties, { cluster, ...earlier });
}

export async function runKafka(version, properties, { cluster = CLUSTER_ID, controller, port, data }) {
  const node = prepareKafka(properties, { controller, port: port ?? (await freePort()), data });
  if (!data) {
    const out = openSync(join(node.data, 'out'), 'a');
    execFileSync(
      'java',
      [...javaOptions(version), 'kafka.tools.StorageTool', 'format', '-t', cluster, '-c', node.file],
      { stdio: ['ignore', out, out] },
    );
  }
  const started = launchKafka(version, node);
  await listening(node.port);
  return started;
}

/**
 * Writes the `server.properties` of an Apache Kafka node. Without `data`, the node gets a new directory. A property
 * that is `undefined` keeps Kafka's default.
 */
function prepareKafka(properties, { controller, port, data = mkdtempSync(join(tmpdir(), 'kafka-oracle-')) }) {
  const address = port && `PLAINTEXT://127.0.0.1:${port}`;
  const all = {
    'controller.listener.names': 'CONTROLLER',
    listeners: [address, controller && `CONTROLLER://127.0.0.1:${controller}`].filter(Boolean).join(),
    ...(port && { 'advertised.listeners': address }),
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'log.dirs': join(data, 'logs'),
    ...CONFIGS,
    ...properties,
  };
  const file = join(data, 'server.properties');
  writeFileSync(
    file,
    Object.entries(all)
      .filter(([, value]) => value !== undefined)
      .map(([key, value]) => `${key}=${value}\n`)
      .join(''),
  );
  return { file, port, controller, data };
}

function launchKafka(version, { file, port, controller, data }, program = ['kafka.Kafka', file]) {
  const out = openSync(join(data, 'out'), 'a');
  const child = spawn('java', [...javaOptions(version), ...program], { stdio: ['ignore', out, out] });
  return broker(
    `Apache Kafka ${version}`,
    `127.0.0.1:${port}`,
    50,
    child,
    data,
    () => readFileSync(join(data, 'out'), 'utf8'),
    { controller, logs: join(data, 'logs') },
  );
}

/** Kafka runs only briefly, so the optimizing JIT compiler is not worth its cost. */
export const javaOptions = (version) => [
  '-Xmx1g',
  '-XX:TieredStopAtLevel=1',
  '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
  '-cp',
  `${kafkaJars(version)}/*`,
];

/** Returns why Apache Kafka cannot be started on this machine, or '' if it can. */
export function kafkaMissing() {
  const missing = missingPrograms(['java', 'mvn']);
  return missing && `${missing} not found (Java 25 and Maven)`;
}

/** Returns the directory with the jars of Apache Kafka and its tools. Downloads them once. */
export function kafkaJars(version) {
  const lib = join(TARGET, 'oracle', `lib-${version}`);
  if (existsSync(join(lib, `kafka-tools-${version}.jar`))) return lib;
  console.log(`downloading Apache Kafka ${version} from Maven Central (once)`);
  execFileSync('mvn', [
    '-q',
    '-B',
    '-f',
    join(HERE, 'pom.xml'),
    'dependency:copy-dependencies',
    `-Dkafka.version=${version}`,
    `-DoutputDirectory=${lib}`,
  ]);
  return lib;
}

/** Runs a Java source file with the classes of Apache Kafka. */
export function runWithKafka(version, file, args) {
  const java = ['-Dorg.slf4j.simpleLogger.defaultLogLevel=off', '-cp', `${kafkaJars(version)}/*`];
  execFileSync('java', [...java, file, ...args], { stdio: 'inherit' });
}

function broker(name, address, lag, child, data, log, { cluster, controller, logs }) {
  let hasExited = false;
  const kill = () => child.kill('SIGKILL');
  // Other exit listeners may delete the files of the process, so kill it first.
  process.prependOnceListener('exit', kill);
  const ended = new Promise((resolve) =>
    child.once('exit', (code) => {
      hasExited = true;
      process.off('exit', kill);
      resolve(code);
    }),
  );
  return {
    name,
    address,
    lag,
    log,
    data,
    logs,
    cluster,
    controller,
    port: Number(address.split(':').at(-1)),
    /** Kills the process. Its files stay. */
    kill() {
      kill();
      return ended;
    },
    /** Stops the broker and returns its exit code. Its files stay. */
    end() {
      if (hasExited) throw new Error(`${name} exited too early: ${log()}`);
      child.kill('SIGTERM');
      return ended;
    },
    /** Stops the broker, deletes its files and returns its exit code. */
    async stop() {
      const code = await this.end();
      rmSync(data, { recursive: true, force: true });
      return code;
    },
  };
}

/** Returns a free port below the ephemeral range, so that no outgoing connection takes it while its broker is down. */
export function freePort() {
  return new Promise((resolve) => {
    const port = 20_000 + Math.floor(Math.random() * 12_000);
    const server = createServer();
    server.on('error', () => resolve(freePort()));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(port)));
  });
}

async function listening(port) {
  const open = () =>
    new Promise((resolve) => {
      const socket = connect(port, '127.0.0.1');
      socket.on('connect', () => resolve(true));
      socket.on('error', () => resolve(false));
      socket.on('close', () => resolve(false));
      socket.on('connect', () => socket.destroy());
    });
  for (const start = Date.now(); Date.now() - start < START_MS;) {
    if (await open()) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(`nothing listens on ${port} after ${START_MS / 1000} s`);
}
