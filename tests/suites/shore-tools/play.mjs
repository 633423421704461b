// Runs the commands of a session with our tools, and prints the session with their output.
//
//   node play.mjs JAVA_OPTION... Shell SESSION BROKER LOGS LAG [CONTROL]
//
// The arguments are those of ../kafka-tools/Shell.java, which runs the commands whose tool we do not have.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHORE } from '../../oracle/brokers.mjs';
import { commands, isOurTool } from '../kafka-tools/session.mjs';

const LIMIT_MS = 60_000;
/** These tools have subcommands, and the address comes before them. */
const ADDRESS_FIRST = ['features', 'metadata-quorum', 'transactions'];

const java = process.argv.slice(2, process.argv.indexOf('Shell') + 1);
const [session, broker, logs, lag, control] = process.argv.slice(2 + java.length);
const controller = java.find((option) => option.startsWith('-Dcontroller=')).split('=')[1];
const dir = mkdtempSync(join(tmpdir(), 'shore-tools-'));

for (const { command, input } of commands(readFileSync(session, 'utf8'))) {
  console.log(`$ ${command}`);
  if (/^(kill|start) \d$/.test(command)) await request(command);
  else for (const line of (isOurTool(command) ? runOurs : runWithJava)(command, input)) console.log(line);
  await sleep(Number(lag));
  if (control) await request('settle');
}
rmSync(dir, { recursive: true });

function runOurs(command, input) {
  const inputFile = join(dir, 'input-1.txt');
  const outputFile = join(dir, 'output.txt');
  writeFileSync(inputFile, input.map((line) => `${line}\n`).join(''));
  const expanded = command
    .replaceAll('@input', inputFile)
    .replaceAll('@logs', logs)
    .replaceAll('@broker', broker)
    .replaceAll('@controller', controller);
  const [name, ...words] = expanded.match(/(?:'[^']*'|[^\s'])+/g).map((word) => word.replaceAll("'", ''));
  const tool = name.replace('kafka-', '');
  const address = /@broker|@controller/.test(command) || tool === 'dump-log' ? [] : ['--bootstrap-server', broker];
  const args = ADDRESS_FIRST.includes(tool) ? [...address, ...words] : [...words, ...address];
  // One file for both streams keeps their order.
  const stdin = openSync(inputFile);
  const stdout = openSync(outputFile, 'w');
  const { status } = spawnSync(SHORE, [tool, ...args], {
    stdio: [stdin, stdout, stdout],
    timeout: LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  closeSync(stdin);
  closeSync(stdout);
  const text = readFileSync(outputFile, 'utf8');
  const lines =
    text === ''
      ? []
      : text
          .replace(/\n$/, '')
          .split('\n')
          .map((line) => `| ${line}`.trimEnd());
  return status === 0 ? lines : [...lines, `? ${status ?? 'no exit'}`];
}

function runWithJava(command, input) {
  const file = join(dir, 'session.txt');
  writeFileSync(file, [`$ ${command}`, ...input.map((line) => `< ${line}`)].join('\n'));
  const { stdout } = spawnSync('java', [...java, file, broker, logs, '0'], { encoding: 'utf8' });
  return commands(stdout)[0].output;
}

/** Sends a request to the cluster's control socket, and waits for the response. */
async function request(text) {
  const socket = connect(control);
  socket.write(text);
  await once(socket, 'data');
  socket.destroy();
}
