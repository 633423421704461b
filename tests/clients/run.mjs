#!/usr/bin/env node
// Runs real Kafka clients against `shore serve`:
//
//   node run.mjs [--bootstrap HOST:PORT] [CLIENT]...
//
// With --bootstrap the clients use that broker instead, for example Apache Kafka. A client fails if its
// toolchain is missing. Clients are installed below target/clients.
import { join } from 'node:path';
import { freePort, SHORE, startCluster, startShore, TARGET } from '../oracle/brokers.mjs';
import { atOnce, missingPrograms } from '../programs.mjs';
import { checkFailover, killBrokers } from './failover.mjs';
import { startWithFaults } from './faults.mjs';
import { startWithHttp } from './http.mjs';
import { GO, install, JAVA, NODE, NODE_ADDON, PYTHON, startClient } from './toolchains.mjs';

const TIMEOUT_S = 300;
const SECURITY_OPTIONS =
  '--client-certificate alice --user alice:secret --oauth-without-signature-check --acls --topic secured';

/** The toolchain of each client, its program, and a function that returns the program's arguments. */
const CLIENTS = {
  kafkajs: [NODE, 'kafkajs/lifecycle.mjs'],
  'kafkajs-transactions': [NODE, 'kafkajs/transactions.mjs'],
  'kafkajs-security': [NODE, 'kafkajs/security.mjs'],
  'confluent-javascript-security': [NODE_ADDON, 'confluent-javascript/security.mjs'],
  'confluent-kafka': [PYTHON, 'confluent-kafka/lifecycle.py'],
  'confluent-kafka-transactions': [PYTHON, 'confluent-kafka/transactions.py'],
  'confluent-kafka-faults': [PYTHON, 'confluent-kafka/faults.py'],
  'confluent-kafka-advice': [PYTHON, 'confluent-kafka/advice.py'],
  'confluent-kafka-security': [PYTHON, 'confluent-kafka/security.py'],
  'confluent-kafka-old': [PYTHON, 'confluent-kafka/old_versions.py'],
  'kafka-node': [NODE, 'kafka-node/lifecycle.mjs'],
  'kafka-node-program': [NODE, 'kafka-node/program.mjs'],
  'kafka-python': [PYTHON, 'kafka-python/lifecycle.py'],
  'registry-node': [NODE, 'registry-node/schemas.mjs'],
  'registry-python': [PYTHON, 'registry-python/schemas.py'],
  java: [JAVA, 'java/Lifecycle.java'],
  'java-transactions': [JAVA, 'java/Transactions.java'],
  'java-security': [JAVA, 'java/Security.java'],
  'java-tools': [JAVA, 'java/Tools.java'],
  'java-log': [JAVA, 'java/LogFiles.java', () => [join(TARGET, 'debug/examples/compaction')]],
  'java-directory': [JAVA, 'java/Directory.java', () => [SHORE]],
  'java-groups': [JAVA, 'java/Groups.java'],
  'java-share-groups': [JAVA, 'java/ShareGroups.java'],
  'java-streams': [JAVA, 'java/Streams.java'],
  'java-connect': [JAVA, 'java/Connect.java'],
  'franz-go': [GO, 'franz-go/lifecycle/main.go'],
  'franz-go-faults': [GO, 'franz-go/faults/main.go'],
  'franz-go-transactions': [GO, 'franz-go/transactions/main.go'],
};

/** Clients that use a cluster whose brokers die. */
const FAILOVER = {
  'kafkajs-failover': [NODE, 'kafkajs/failover.mjs'],
  'confluent-kafka-failover': [PYTHON, 'confluent-kafka/failover.py'],
  'franz-go-failover': [GO, 'franz-go/failover/main.go'],
  'java-failover': [JAVA, 'java/Failover.java'],
  'java-failover-transactions': [JAVA, 'java/Failover.java', () => ['transactions']],
};

/** Runs a client and returns the last line of its output. With `failover`, brokers die meanwhile. */
async function runClient(client, bootstrap, failover) {
  const broker = bootstrap ? undefined : await startBrokerFor(client[1], failover);
  const child = startClient(client, {
    BOOTSTRAP: bootstrap ?? broker.address,
    REGISTRY: broker?.registry ?? process.env.REGISTRY,
    TLS: broker?.data ? join(broker.data, 'tls') : process.env.TLS,
  });
  child.stdin.end();
  const kills = failover && broker && killBrokers(broker, child);
  try {
    const output = await outputOf(child);
    if (kills && (await kills) === 0) throw new Error('no broker was killed; the client must print `ready`');
    await broker?.check?.();
    return failover ? checkFailover(output) : output;
  } catch (error) {
    throw new Error(`${error.message}\n${broker?.log() ?? ''}`);
  } finally {
    await kills;
    if (broker) await stopCleanly(broker);
  }
}

function startBrokerFor(program, failover) {
  if (failover) return startCluster();
  if (program.startsWith('registry-')) return startWithRegistry();
  if (/\/security\./i.test(program)) return startShore({}, SECURITY_OPTIONS.split(' '));
  if (/\/(lifecycle|transactions)/i.test(program)) return startWithAdvice();
  return program.includes('/faults') ? startWithFaults() : startShore({});
}

/** For clients that behave well. */
async function startWithAdvice() {
  const broker = await startWithHttp();
  async function check() {
    const advice = await broker.call('/advice');
    if (advice.length > 0) throw new Error(`the client got advice: ${JSON.stringify(advice, null, 2)}`);
  }
  return { ...broker, check };
}

async function startWithRegistry() {
  const port = await freePort();
  const broker = await startShore({}, ['--schema-registry', port]);
  return { ...broker, registry: `http://127.0.0.1:${port}` };
}

/** A crash of the broker replaces the program's error, because it is the likely cause. */
async function stopCleanly(broker) {
  const code = await broker.stop();
  if (code) throw new Error(`shore exited with ${code}: ${broker.log()}`);
}

function outputOf(child) {
  return new Promise((resolve, reject) => {
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
    const timer = setTimeout(() => child.kill('SIGKILL'), TIMEOUT_S * 1000);
    child.on('error', reject);
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) resolve(output.trim().split('\n').at(-1));
      else reject(new Error(signal === 'SIGKILL' ? `still running after ${TIMEOUT_S} s\n${output}` : output));
    });
  });
}

const args = process.argv.slice(2);
const at = args.indexOf('--bootstrap');
const bootstrap = at >= 0 ? args.splice(at, 2)[1] : process.env.KAFKA_BOOTSTRAP;
const names = args;
const all = { ...CLIENTS, ...FAILOVER };
const unknown = names.find((name) => !(name in all));
if (unknown) {
  console.error(`unknown client ${unknown}; the clients are ${Object.keys(all).join(', ')}`);
  process.exit(2);
}

const chosen = Object.entries(all).filter(([name]) => names.length === 0 || names.includes(name));
const failures = [];
const fail = (name, reason) => failures.push(`${name.padEnd(28)} FAILED: ${reason}`);

// Before any client runs: an installation keeps this program from doing anything else.
const installed = chosen.filter(([name, client]) => {
  const missing = missingPrograms(client[0].needs);
  if (missing) {
    fail(name, `${missing} not found`);
    return false;
  }
  install(client);
  return true;
});
// The clients wait most of the time.
await atOnce(2, installed, async ([name, client]) => {
  const start = Date.now();
  try {
    const result = await runClient(client, bootstrap, name in FAILOVER);
    console.log(`${name.padEnd(28)} passed in ${((Date.now() - start) / 1000).toFixed(1)} s: ${result}`);
  } catch (error) {
    console.log(`${name.padEnd(28)} FAILED\n${error.message}`);
    fail(name, error.message.slice(-800));
  }
});
if (failures.length > 0) console.log(`\n${failures.join('\n')}`);
process.exit(failures.length > 0 ? 1 : 0);
