#!/usr/bin/env node
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

import {
  KafkaShore,
  ListenError,
  StoreFailedError,
  StoreLockedError,
  provideWasmFile,
  type CreateOptions,
} from './entry/node-core.js';
import { InvalidOptionError, KafkaShoreError, messageOf } from './errors.js';
import { listenForHttp, type Credentials } from './http.js';
import { newestCluster } from './kafka/kafka.js';
import { loadCore } from './platform.js';
import { runTool } from './tool.js';
import { toolList } from './wasm/kafka_shore.js';

const HELP = `\
Serves a Kafka cluster over TCP.

Usage: kafka-shore [OPTION]...
       kafka-shore TOOL [OPTION]...

  --port PORT             The port to listen on; 0 picks a free one [default: 9092]
  --listen ADDRESS        The address to listen on [default: 127.0.0.1]
  --advertise HOST:PORT   The address that clients are told to connect to
                          [default: the address of --listen, and the port]
  --data DIR              Store the cluster in this directory instead of in memory
  --durability LEVEL      What acknowledged records survive: memory (nothing), written (a killed
                          process) or synced (a power loss)
                          [default: written with --data, memory without]
  --memory-ceiling BYTES  Without --data, the size of all logs; above it, the oldest segments are
                          deleted. Those of internal and compacted topics stay; if they alone exceed
                          it, Produce fails. With --data, the size of the cache. K, M and G are units
                          [default: 1G; with --data 256M]
  --brokers COUNT         Start this many brokers, with the ids 1 to COUNT, on consecutive ports
                          [default: 1, or as many as --data has]
  --actions -             Read actions from standard input, one per line, such as \`kill-node node=2\`, and
                          print \`ok\` or \`error: REASON\` for each when it is done, or after 60 s
  --topic NAME:PARTITIONS Create this topic if it does not exist; can be repeated
  --config KEY=VALUE      Set a broker config, as in server.properties; can be repeated
  --http PORT             Serve a REST proxy with the API of @upstash/kafka on this port of 127.0.0.1,
                          and POST /actions and GET /rules for faults
  --http-auth USER:PASSWORD
                          The credentials for --http [default: random ones, which the ready line shows]
  --help                  Print this
  --version               Print the version

Once clients can connect, it prints \`shore ready: HOST:PORT cluster=ID data=memory\` (or the directory).
With several brokers, the line has their addresses, separated by commas.
Ctrl-C and SIGTERM stop the broker cleanly; a second one ends it at once.

Exit codes: 0 stopped cleanly, 1 the broker has crashed, 2 wrong command line, 3 cannot listen, 4 cannot
use the directory, 5 another process uses the directory, 130 ended by a second Ctrl-C.

Kafka's tools work with any cluster, as in \`kafka-shore topics --bootstrap-server localhost:9092 --list\`:
`;

const TOPIC_ALREADY_EXISTS = 36;

const OPTIONS = {
  port: { type: 'string' },
  listen: { type: 'string', multiple: true },
  brokers: { type: 'string' },
  actions: { type: 'string' },
  advertise: { type: 'string' },
  data: { type: 'string' },
  durability: { type: 'string' },
  'memory-ceiling': { type: 'string' },
  http: { type: 'string' },
  'http-auth': { type: 'string' },
  topic: { type: 'string', multiple: true },
  config: { type: 'string', multiple: true },
} as const;

type OptionValues = ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'];

interface ServeOptions {
  readonly port: number;
  readonly listen: string;
  readonly brokers: number | undefined;
  readonly readsActions: boolean;
  readonly advertise: { readonly host: string; readonly port: number } | undefined;
  readonly data: string | undefined;
  readonly durability: CreateOptions['durability'];
  readonly memoryBytes: number | undefined;
  readonly topics: { readonly name: string; readonly partitions: number }[];
  readonly config: Record<string, string>;
  readonly httpPort: number | undefined;
  readonly httpCredentials: Credentials | undefined;
}

async function main(args: string[]): Promise<void> {
  provideWasmFile(new URL('./kafka-shore.wasm', import.meta.url).href);
  await loadCore(undefined);
  if (runTool(args[0] ?? '', args.slice(1))) return;
  if (args.includes('--help') || args.includes('-h')) return void process.stdout.write(HELP + toolList());
  if (args.includes('--version')) return void process.stdout.write(`${version()}\n`);
  await serve(parse(args));
}

async function serve(options: ServeOptions): Promise<void> {
  const { data, durability, memoryBytes, config, brokers, listen, port, advertise } = options;
  const shore = await KafkaShore.create(data === undefined ? 'memory://' : `file://${data}`, {
    brokers,
    config,
    memoryBytes,
    durability,
  });
  shore.on('log', (line) => printError(line));
  shore.on('error', (error) => fail(error));
  try {
    const listener = await shore.listen({
      port,
      host: listen,
      advertisedHost: advertise?.host,
      advertisedPort: advertise?.port,
    });
    for (const { name, partitions } of options.topics) {
      await shore.createTopic(name, { partitions }).catch((error: unknown) => {
        if ((error as { errorCode?: number }).errorCode !== TOPIC_ALREADY_EXISTS) throw error;
      });
    }
    const http = await serveHttp(options);
    closeOnSignals(shore);
    if (!listener.host.startsWith('127.') && listener.host !== '::1') {
      printError(
        `listening on ${listener.host} without authentication or encryption: anyone who can reach it can read and write`,
      );
    }
    process.stdout.write(
      `shore ready: ${shore.brokers.join(',')} cluster=${shore.clusterId} data=${data ?? 'memory'}${http}\n`,
    );
    if (options.readsActions) void runActions();
  } catch (error) {
    await shore.close();
    throw error;
  }
}

async function runActions(): Promise<void> {
  const host = await newestCluster();
  // The process ends with the cluster. A file has no `unref`, and ends by itself.
  process.stdin.unref?.();
  for await (const line of createInterface({ input: process.stdin })) {
    if (line.trim() === '') continue;
    const result = await host.actAndWait(line).then(
      () => 'ok',
      (error: unknown) => `error: ${messageOf(error).replace(/[\r\n]/g, ' ')}`,
    );
    process.stdout.write(`${result}\n`);
  }
}

/** Returns its part of the ready line. */
async function serveHttp({ httpPort, httpCredentials }: ServeOptions): Promise<string> {
  if (httpPort === undefined) return '';
  const credentials = httpCredentials ?? { user: 'shore', password: randomBytes(16).toString('hex') };
  const server = await listenForHttp(httpPort, credentials);
  // The process ends with the cluster.
  server.on('connection', (socket) => socket.unref()).unref();
  const auth = httpCredentials ? '' : ` http-auth=${credentials.user}:${credentials.password}`;
  return ` http=http://127.0.0.1:${(server.address() as AddressInfo).port}${auth}`;
}

/** The first signal stops the broker cleanly, the second ends the process. */
function closeOnSignals(shore: KafkaShore): void {
  let isClosing = false;
  const stop = (): void => {
    if (isClosing) process.exit(130);
    isClosing = true;
    shore.close().catch(fail);
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
}

function parse(args: string[]): ServeOptions {
  // The errors of strict mode take several lines and do not mention --help, so the tokens are checked here.
  const { values, tokens } = parseArgs({ args, options: OPTIONS, strict: false, tokens: true });
  for (const token of tokens) {
    if (token.kind !== 'option' || !Object.hasOwn(OPTIONS, token.name)) {
      const arg = args[token.index];
      throw new InvalidOptionError(`there is no option \`${arg}\`; \`kafka-shore --help\` lists the options`);
    }
    if (token.value === undefined) throw new InvalidOptionError(`${token.rawName} needs a value`);
  }
  const options = values as OptionValues;
  const {
    port = '9092',
    listen = ['127.0.0.1'],
    brokers,
    actions,
    advertise,
    data,
    durability,
    topic = [],
    config = [],
  } = options;
  const memoryCeiling = options['memory-ceiling'];
  if (data === undefined && durability !== undefined && durability !== 'memory') {
    throw new InvalidOptionError('--durability written and synced need --data');
  }
  if (listen.length > 1) throw new InvalidOptionError('--listen takes one address here; use 0.0.0.0 or :: for all');
  if (actions !== undefined && actions !== '-') {
    throw new InvalidOptionError(`--actions takes -, for the standard input, not \`${actions}\``);
  }
  if (brokers !== undefined && !/^\d+$/.test(brokers)) {
    throw new InvalidOptionError(`--brokers takes a number, not \`${brokers}\``);
  }
  return {
    port: parsePort(port),
    listen: stripBrackets(listen[0]!),
    brokers: brokers === undefined ? undefined : Number(brokers),
    readsActions: actions !== undefined,
    advertise: advertise === undefined ? undefined : parseHostPort(advertise),
    data,
    durability: durability as CreateOptions['durability'],
    memoryBytes: memoryCeiling === undefined ? undefined : parseBytes(memoryCeiling),
    topics: topic.map(parseTopic),
    config: Object.fromEntries(config.map(parseConfig)),
    httpPort: options.http === undefined ? undefined : parsePort(options.http),
    httpCredentials:
      options['http-auth'] === undefined ? undefined : parseCredentials(options['http-auth'], options.http),
  };
}

function parseCredentials(text: string, port: string | undefined): Credentials {
  const [, user, password] = /^([^:]*):(.+)$/s.exec(text) ?? [];
  if (user === undefined || !password || port === undefined) {
    throw new InvalidOptionError('--http-auth takes USER:PASSWORD, and needs --http');
  }
  return { user, password };
}

/** An IPv6 address may be written as `[::1]`. */
function stripBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, '$1');
}

function parsePort(text: string): number {
  const port = /^\d+$/.test(text) ? Number(text) : NaN;
  if (!(port <= 65_535)) throw new InvalidOptionError(`a port is a number from 0 to 65535, not \`${text}\``);
  return port;
}

function parseBytes(text: string): number {
  const [, digits, unit] = /^(\d+)([kmg]?)$/i.exec(text) ?? [];
  const bytes = Number(digits) * 1024 ** ' kmg'.indexOf((unit || ' ').toLowerCase());
  if (!Number.isSafeInteger(bytes) || bytes === 0) {
    throw new InvalidOptionError(`a size is a number with an optional K, M or G, not \`${text}\``);
  }
  return bytes;
}

function parseHostPort(text: string): { host: string; port: number } {
  const [, host, port] = /^(.+):(\d+)$/s.exec(text) ?? [];
  if (!host || !port || Number(port) === 0 || Number(port) > 65_535) {
    throw new InvalidOptionError(`--advertise takes host:port, not \`${text}\``);
  }
  return { host: stripBrackets(host), port: Number(port) };
}

function parseTopic(text: string): { name: string; partitions: number } {
  const [, name, partitions = '1'] = /^([^:]+)(?::(\d+))?$/.exec(text) ?? [];
  if (!name || !(Number(partitions) >= 1)) {
    throw new InvalidOptionError(`--topic takes name:partitions, not \`${text}\``);
  }
  return { name, partitions: Number(partitions) };
}

function parseConfig(text: string): [key: string, value: string] {
  const separator = text.indexOf('=');
  if (separator < 1) throw new InvalidOptionError(`--config takes key=value, not \`${text}\``);
  return [text.slice(0, separator), text.slice(separator + 1)];
}

function version(): string {
  const text = readFileSync(new URL('../package.json', import.meta.url), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}

function printError(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Prints one line and sets the exit code for this kind of error. */
function fail(error: unknown): void {
  printError(`kafka-shore: ${messageOf(error)}`);
  if (!(error instanceof KafkaShoreError)) process.exitCode = 1;
  else if (error instanceof InvalidOptionError) process.exitCode = 2;
  else if (error instanceof ListenError) process.exitCode = 3;
  else if (error instanceof StoreFailedError) process.exitCode = 4;
  else if (error instanceof StoreLockedError) process.exitCode = 5;
  else process.exitCode = 1;
}

main(process.argv.slice(2)).catch(fail);
