// Starts the real Connect worker and PostgreSQL for record.mjs.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { run } from '../programs.mjs';

const END_OF_OUTPUT = 'end-of-output';

function startInteractive(cwd, command, args) {
  const child = spawn(command, args, { cwd, stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    write: (line) => child.stdin.write(`${line}\n`),
    async read() {
      const { done, value } = await lines.next();
      if (done) throw new Error(`${command} exited early; see its output above`);
      return value;
    },
    async stop() {
      child.stdin.end();
      await exited;
    },
  };
}

export function startWorker(directory, javaArguments) {
  const java = startInteractive(directory, 'java', javaArguments);
  return {
    async execute(command) {
      java.write(command);
      return JSON.parse(await java.read());
    },
    stop: java.stop,
  };
}

/** PostgreSQL refuses to run as root. */
function runUnprivileged(command, args) {
  if (process.getuid() === 0) run(tmpdir(), 'runuser', ['-u', 'nobody', '--', command, ...args]);
  else run(tmpdir(), command, args);
}

export function startPostgres() {
  const data = join(tmpdir(), `connect-postgres-${process.pid}`);
  const options = `-k ${data} -c wal_level=logical -c timezone=UTC -c fsync=off`;
  runUnprivileged('initdb', ['-D', data, '-U', 'postgres', '-A', 'trust', '-E', 'UTF8', '--no-locale', '--no-sync']);
  runUnprivileged('pg_ctl', ['start', '-D', data, '-l', join(data, 'server.log'), '-o', options]);
  const psql = startInteractive(tmpdir(), 'sh', ['-c', `psql -X -h ${data} -U postgres 2>&1`]);
  return {
    async execute(statements) {
      psql.write(`${statements};\n\\echo ${END_OF_OUTPUT}`);
      const lines = [];
      for (let line = await psql.read(); line !== END_OF_OUTPUT; line = await psql.read()) lines.push(line);
      return lines.filter((line) => !/^(LINE \d+:|HINT:|NOTICE:|WARNING:| *\^?$)/.test(line));
    },
    async stop() {
      await psql.stop();
      runUnprivileged('pg_ctl', ['stop', '-D', data, '-m', 'immediate']);
      rmSync(data, { recursive: true });
    },
  };
}
