// Runs sessions with Kafka's shell tools and compares their output. README.md describes the notation.
import { readdirSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { OPEN_AUTHORIZER } from '../../oracle/brokers.mjs';
import { run } from '../../programs.mjs';
import { compare, file, isOurTool, SESSIONS } from './session.mjs';

const HERE = fileURLToPath(new URL('.', import.meta.url));
/** Pins the version of the tools and their dependencies. */
const POM = '../../clients/java/pom.xml';

export const about = "Sessions with Kafka's shell tools (4.3.1)";
export const needs = ['java', 'javac', 'mvn'];
export const locks = ['Shell.java', POM];
export const limit = 240;

const isCluster = (name) => name.startsWith('three-');
const names = readdirSync(SESSIONS)
  .map((name) => name.replace('.txt', ''))
  .sort();
/** Each session has its own broker, so that listings contain only its own topics and groups. */
export const settings = Object.fromEntries(
  names.map((name) => [name, isCluster(name) ? { 'auto.leader.rebalance.enable': false } : {}]),
);
settings.acls = OPEN_AUTHORIZER;

export function install(dir) {
  run(dir, 'mvn', [
    '-q',
    '-B',
    '-f',
    join(HERE, POM),
    'dependency:copy-dependencies',
    `-DoutputDirectory=${join(dir, 'lib')}`,
  ]);
  run(dir, 'javac', ['-cp', 'lib/*', '-d', 'classes', join(HERE, 'Shell.java')]);
}

export function tests() {
  return names.map((name) => ({ name, setting: name, onThree: isCluster(name) }));
}

export function command(test, bootstrap, dir, broker) {
  const logs = join(broker.data, broker.lag === 0 ? 'n1/d0' : 'logs');
  // Apache Kafka applies metadata changes after its response.
  const lag = broker.lag * 4;
  const java = [
    '-Xmx256m',
    '-XX:TieredStopAtLevel=1',
    `-Dcontroller=127.0.0.1:${broker.controllers?.[0]}`,
    '-cp',
    `${join(dir, 'classes')}:${join(dir, 'lib')}/*`,
  ];
  return {
    command: 'java',
    args: [...java, 'Shell', file(test.name), bootstrap, logs, `${lag}`, ...(broker.nodes ? [listen(broker)] : [])],
  };
}

/**
 * Listens for requests of a session to its cluster: `kill 2`, `start 2` and `settle`. Returns the path of the socket.
 */
function listen(cluster) {
  const path = join(cluster.data, 'control');
  const server = createServer((socket) =>
    socket.once('data', async (request) => {
      const [action, id] = String(request).split(' ');
      await { kill: cluster.killNode, start: cluster.startNode, settle: cluster.settle }[action](Number(id));
      socket.end('ok');
    }),
  );
  server.listen(path).unref();
  return path;
}

export function verdict(test, { code, signal, out, broker }, { ourTools } = {}) {
  if (code !== 0) return { verdict: 'fails', why: `exited with ${signal ?? code}` };
  const compared = compare(test.name, out, { ourBroker: broker.lag === 0, ourTools });
  if (ourTools) console.log(`${test.name}: ${countEqualLines(compared.filter(({ command }) => isOurTool(command)))}`);
  const differs = compared.filter(
    ({ expected, output, why }) => (expected.join('\n') === output.join('\n')) === Boolean(why),
  );
  for (const { command, expected, output, why } of differs) {
    console.log(
      `$ ${command}\n${why ? `  has the output of Apache Kafka, but the session expects a difference: ${why}\n` : difference('Apache Kafka', expected, output) + difference('shore', output, expected)}`,
    );
  }
  return differs.length === 0
    ? { verdict: 'passes' }
    : { verdict: 'fails', why: `${differs.length} commands have different output` };
}

function countEqualLines(compared) {
  const lines = compared.flatMap(({ expected, output }) => expected.map((line) => output.includes(line)));
  const equal = `${lines.filter(Boolean).length} of ${lines.length} lines of ${compared.length} commands are equal`;
  const explained = compared.filter(({ why }) => why).length;
  return explained === 0 ? equal : `${equal} (commands with an explained difference: ${explained})`;
}

/** Formats the lines that the other side lacks, or all lines if only the order differs. */
function difference(who, output, others) {
  const only = output.filter((line) => !others.includes(line));
  return `  ${who}:\n${(only.length > 0 ? only : output).map((line) => `    ${line}\n`).join('')}`;
}
