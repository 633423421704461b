// Runs the word count of the editor on `shore serve`: in our engine, or exported to Apache Kafka Streams.
import { execFileSync, spawn } from 'node:child_process';
import { appendFileSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHORE, startShore, TARGET } from '../oracle/brokers.mjs';
import { killGroup } from '../programs.mjs';

const SOURCE = readFileSync(new URL('../../editor/samples/wordcount.java', import.meta.url), 'utf8');
/** Kafka Streams does not leave its group, so its successor waits for the session timeout. */
const CONFIGS = ['session.timeout.ms=6000', 'heartbeat.interval.ms=1000'];
const TIMEOUT_MS = 300_000;

export const startCluster = () => startShore({}, ['--topic', 'lines:2', '--topic', 'word-counts:1', '--actions', '-']);

/** Resolves to a function that stops the application. */
export async function startOurs(broker, configs = []) {
  const fields = [...CONFIGS, ...configs].map((config) => `config.${config}`).join(' ');
  await broker.act(`add-streams-app name=wordcount source=${JSON.stringify(SOURCE)} ${fields}`);
  return () => broker.act('stop actor=wordcount');
}

/** Uses the command of the export's README. Returns a function that kills the application. */
export function startExported(broker, configs = []) {
  const directory = mkdtempSync(join(broker.data, 'export-'));
  execFileSync(join(TARGET, 'debug/examples/export'), [directory, 'wordcount', SOURCE, ...CONFIGS, ...configs]);
  appendFileSync(join(directory, 'streams.properties'), `bootstrap.servers=${broker.address}\nstate.dir=state\n`);
  const env = { ...process.env, JDK_JAVA_OPTIONS: '-Dorg.slf4j.simpleLogger.defaultLogLevel=error' };
  const child = spawn('mvn', ['-q', 'compile', 'exec:exec'], {
    cwd: directory,
    env,
    detached: true,
    stdio: ['ignore', 2, 2],
  });
  const kill = () => killGroup(child);
  process.once('exit', kill);
  return kill;
}

export function tool(broker, command, input = '') {
  const args = [...command.split(' '), '--bootstrap-server', broker.address];
  return execFileSync(SHORE, args, { input, encoding: 'utf8', stdio: 'pipe', timeout: TIMEOUT_MS });
}

export async function until(check) {
  const deadline = Date.now() + TIMEOUT_MS;
  while (!check()) {
    if (Date.now() > deadline) throw new Error(`timed out: ${check}`);
    await sleep(100);
  }
}
