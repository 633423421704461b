// Starts the native broker.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';

const target = process.env.CARGO_TARGET_DIR ?? fileURLToPath(new URL('../../../target', import.meta.url));

/** The two command-line programs, and the arguments with which they start a cluster. */
export const HOSTS = {
  native: { program: [join(target, 'debug/shore')], serve: ['serve'] },
  npx: { program: [process.execPath, fileURLToPath(new URL('../dist/cli.js', import.meta.url))], serve: [] },
};

/** Returns the addresses of the brokers, and functions that act on the cluster and close it. */
export async function serve({ brokers = 1, config = {}, profile = 'debug' } = {}) {
  const path = join(target, profile, 'shore');
  if (!existsSync(path)) {
    throw new Error(
      `${path} is missing; build it with: cargo build${profile === 'release' ? ' --release' : ''} -p shore-server`,
    );
  }
  const configs = Object.entries(config).flatMap(([name, value]) => ['--config', `${name}=${value}`]);
  const shore = spawn(path, ['serve', '--port', '0', '--brokers', brokers, '--actions', '-', ...configs], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  const exited = once(shore, 'exit');
  const lines = createInterface(shore.stdout)[Symbol.asyncIterator]();
  const nextLine = async () => (await lines.next()).value;
  return {
    brokers: /^shore ready: (\S+)/.exec(await nextLine())[1].split(','),
    async act(action) {
      shore.stdin.write(`${action}\n`);
      const reply = await nextLine();
      if (!reply.startsWith('ok')) throw new Error(`${action}: ${reply}`);
    },
    async close() {
      shore.kill('SIGKILL');
      await exited;
    },
  };
}

/** Starts a host with any options. `fields` has the words `NAME=VALUE` of its ready line. */
export async function startHost(host, options, env = {}) {
  const [command, ...args] = [...HOSTS[host].program, ...HOSTS[host].serve, '--stop-at-eof', ...options];
  const child = spawn(command, args, { env: { ...process.env, ...env } });
  const exited = once(child, 'exit');
  const log = [];
  child.stderr.on('data', (chunk) => log.push(chunk));
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (!line) throw new Error(`${host} has not started: ${await exited} ${log.join('')}`);
  return {
    bootstrap: line.split(' ')[2],
    fields: Object.fromEntries([...line.matchAll(/ ([\w-]+)=(\S+)/g)].map(([, name, value]) => [name, value])),
    /** Returns the exit code. */
    async stop() {
      child.stdin.end();
      return (await exited)[0];
    },
  };
}
