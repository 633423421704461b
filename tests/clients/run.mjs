#!/usr/bin/env node
// Runs real Kafka clients against `shore serve`:
//
//   node run.mjs [--bootstrap HOST:PORT] [CLIENT]...
//
// With --bootstrap the clients use that broker instead, for example Apache Kafka. A client fails if its
// toolchain is missing. Clients are installed below target/clients.
import { spawn } from 'node:child_process';
import { cpSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort, SHORE, startCluster, startShore, TARGET } from '../oracle/brokers.mjs';
import { atOnce, installOnce, missingPrograms, run } from '../programs.mjs';
import { checkFailover, killBrokers } from './failover.mjs';
import { startWithFaults } from './faults.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const TIMEOUT_S = 300;
const SECURITY_OPTIONS =
  '--client-certificate alice --user alice:secret --oauth-without-signature-check --acls --topic secured';

/**
 * @typedef {object} Toolchain
 * @property {string[]} needs  programs on the PATH
 * @property {string[]} files  copied to the client's installation directory; a change installs the client again
 * @property {(installDir: string) => void} install
 * @property {(installDir: string, program: string) => string[]} command  the command that runs a program of the
 * client's folder
 */

/** @type {Toolchain} */
const NODE = {
  needs: ['node', 'npm'],
  files: ['package.json', 'package-lock.json', '.npmrc'],
  install: (installDir) => run(installDir, 'npm', ['ci', '--no-audit', '--no-fund', '--silent']),
  command: (_installDir, program) => ['node', program],
};

/** For a native addon. If it cannot download its binary, it compiles one with the local OpenSSL and Node headers. */
const NODE_ADDON = {
  ...NODE,
  install(installDir) {
    const env = { CKJS_LINKING: 'dynamic', npm_config_nodedir: dirname(dirname(process.execPath)) };
    run(installDir, 'npm', ['ci', '--no-audit', '--no-fund'], env);
  },
};

/** @type {Toolchain} */
const PYTHON = {
  needs: ['python3'],
  files: ['requirements.txt'],
  install(installDir) {
    run(installDir, 'python3', ['-m', 'venv', 'venv']);
    run(installDir, 'venv/bin/python', [
      '-m',
      'pip',
      'install',
      '--quiet',
      '--disable-pip-version-check',
      '-r',
      'requirements.txt',
    ]);
  },
  command: (installDir, program) => [join(installDir, 'venv/bin/python'), program],
};

/** @type {Toolchain} */
const GO = {
  needs: ['go'],
  files: ['go.mod', 'go.sum', 'failover/main.go', 'faults/main.go', 'lifecycle/main.go', 'transactions/main.go'],
  install: (installDir) => run(installDir, 'go', ['build', '-o', 'bin/', './...']),
  command: (installDir, program) => [join(installDir, 'bin', dirname(program).split('/').at(-1))],
};

/** @type {Toolchain} */
const JAVA = {
  needs: ['java', 'javac', 'mvn'],
  files: ['pom.xml', ...readdirSync(join(HERE, 'java')).filter((file) => file.endsWith('.java'))],
  install(installDir) {
    run(installDir, 'mvn', ['-q', '-B', '-f', 'pom.xml', 'dependency:copy-dependencies', '-DoutputDirectory=lib']);
    // Only for programs in their own process (Application.java): the test prints their log if it fails.
    run(installDir, 'mvn', [
      '-q',
      '-B',
      'dependency:copy',
      '-Dartifact=org.slf4j:slf4j-simple:1.7.36',
      '-DoutputDirectory=log',
    ]);
    run(installDir, 'javac', ['-cp', 'lib/*', '-d', 'classes', ...JAVA.files.slice(1)]);
  },
  command: (installDir, program) => [
    'java',
    '-cp',
    `${join(installDir, 'classes')}:${join(installDir, 'lib')}/*`,
    program.match(/(\w+)\.java$/)[1],
  ],
};

/** The toolchain of each client, its program, and a function that returns the program's arguments. */
const CLIENTS = {
  kafkajs: [NODE, 'kafkajs/lifecycle.mjs'],
  'kafkajs-transactions': [NODE, 'kafkajs/transactions.mjs'],
  'kafkajs-security': [NODE, 'kafkajs/security.mjs'],
  'confluent-javascript-security': [NODE_ADDON, 'confluent-javascript/security.mjs'],
  'confluent-kafka': [PYTHON, 'confluent-kafka/lifecycle.py'],
  'confluent-kafka-transactions': [PYTHON, 'confluent-kafka/transactions.py'],
  'confluent-kafka-faults': [PYTHON, 'confluent-kafka/faults.py'],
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

const installDirOf = (program) => join(TARGET, 'clients', program.split('/')[0]);

/** Installs what all clients in the folder of `program` need. */
function install([toolchain, program]) {
  const installDir = installDirOf(program);
  const folder = join(HERE, program.split('/')[0]);
  installOnce(
    installDir,
    toolchain.files.map((file) => join(folder, file)),
    () => {
      for (const file of toolchain.files) cpSync(join(folder, file), join(installDir, file));
      toolchain.install(installDir);
    },
  );
}

/** Runs a client and returns the last line of its output. With `failover`, brokers die meanwhile. */
async function runClient([toolchain, program, args = () => []], bootstrap, failover) {
  const installDir = installDirOf(program);
  const broker = bootstrap ? undefined : await startBrokerFor(program, failover);
  const env = {
    ...process.env,
    BOOTSTRAP: bootstrap ?? broker.address,
    REGISTRY: broker?.registry ?? process.env.REGISTRY,
    TLS: broker?.data ? join(broker.data, 'tls') : process.env.TLS,
    CLIENT_HOME: installDir,
    KEYS: join(HERE, 'keys.json'),
  };
  const [command, ...options] = toolchain.command(installDir, join(HERE, program));
  const child = spawn(command, [...options, ...args()], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const kills = failover && broker && killBrokers(broker, child);
  try {
    const output = await outputOf(child);
    if (kills && (await kills) === 0) throw new Error('no broker was killed; the client must print `ready`');
    await broker?.checkHits?.();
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
  return program.includes('/faults') ? startWithFaults() : startShore({});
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
