// Runs one program in the worker of a sandbox, and replies to the ticks of its cluster.
import { Buffer } from 'buffer';

import { createFetch } from '#npm/fetch.js';
import { browser } from '#npm/browser.js';
import { ClusterHost } from '#npm/host.js';
import { onlyCluster, provideCluster } from '#npm/kafka/kafka.js';
import { ClusterSecurity } from '#npm/security.js';
import { Cluster, Store, initSync } from '#npm/wasm/kafka_shore.js';
import { startSystem } from '../challenge/system.js';
import { Python } from '../python/python.js';
import type { PythonFiles } from '../python/types.js';
import { FILE, compile } from './compile.js';
import { upstashModule } from './upstash.js';
import { kafkaNode } from './kafka-node/index.js';
import { kafkaModule } from './kafka.js';
import type { Start, Task } from './messages.js';
import {
  deferEnd,
  end,
  fail,
  failOnUncaughtErrors,
  finishTickOutput,
  post,
  printer,
  replaceConsole,
} from './output.js';
import { Replies } from './replies.js';
import { provideRest } from './rest.js';
import { loadRegistryClient } from './registry/index.js';
import { hasTimers, replaceTimers, runTimers, sleep } from './timers.js';

/**
 * How many times to yield to the event loop before replying to a tick, so that the host and the program can both react.
 */
const YIELDS_PER_TICK = 4;

const yieldToEventLoop = () => new Promise<void>((resolve) => browser.soon(resolve));

addEventListener('message', ({ data }) => start(data), { once: true });
failOnUncaughtErrors();

function start({ wasm, rest, python, ...task }: Start): void {
  provideRest(rest);
  initSync({ module: wasm });
  const host = new ClusterHost(browser, Store.inMemory(), { log: () => undefined, failed: fail });
  // A syntax error of JavaScript has its line only if it is thrown from here.
  if (python) preparePython(host, task, python).then((main) => followCluster(host, main), fail);
  else followCluster(host, prepareJavaScript(host, task));
}

/** Returns the function that runs the program. */
function prepareJavaScript(host: ClusterHost, { file: [, source], systems }: Task): () => Promise<void> {
  provideCluster(onlyCluster(host));
  const program = compile(source);
  provideGlobals(host);
  return async () => {
    const outside = await startOutsideSystem(systems);
    // A spread would call the getters of the modules.
    await program(Object.assign(modulesOf(host), outside?.programImports(sleep)));
  };
}

/** Returns the function that runs the program. */
async function preparePython(host: ClusterHost, task: Task, files: PythonFiles): Promise<() => Promise<void>> {
  const python = await Python.start(files);
  post({ kind: 'ready', text: '' });
  return async () => {
    const outside = await startOutsideSystem(task.systems);
    const print = (text: string, isError: boolean) => printer(isError ? 'warn' : 'info')('%s', text);
    const start = { file: task.file, arguments: task.arguments ?? [], modules: task.systems?.slice(1) ?? [] };
    const { status, exception } = await python.run(start, { host, system: outside?.calls, print });
    if (exception) end({ kind: 'failed', text: exception.traceback, line: exception.line ?? undefined });
    else exit(status);
  };
}

function startOutsideSystem(systems: Task['systems']) {
  return systems && startSystem(systems[0]!, (kind, text) => printer(kind)('%s', text));
}

function followCluster(host: ClusterHost, main: () => Promise<void>): void {
  let state: 'new' | 'running' | 'returned' = 'new';
  const replies = new Replies(host);
  deferEnd((last) => replies.end(last));
  addEventListener('message', async ({ data }) => {
    replies.expect();
    if (replies.hasEnded) return replies.send();
    const clusterMillis = host.use((cluster) => cluster.follow(data));
    await runTimers(clusterMillis, yieldToEventLoop);
    if (state === 'new') {
      state = 'running';
      host.security = securityOf(data);
      main().then(() => {
        state = 'returned';
      }, fail);
    }
    for (let count = 0; count < YIELDS_PER_TICK; count += 1) await yieldToEventLoop();
    // As in Node, a program ends when it has neither timers nor connections.
    const isIdle = state === 'returned' && !hasTimers() && !host.hasHttpRequests;
    const hasFinished = isIdle && !host.use((cluster) => cluster.hasMoreToReport());
    if (hasFinished) {
      end({ kind: 'finished', text: 'Finished' });
      return;
    }
    finishTickOutput();
    replies.send();
  });
  replies.send();
}

/** Describes the cluster's listener, so that clients use their options `ssl` and `sasl` if it needs them. */
function securityOf(tick: Uint8Array): ClusterSecurity {
  const configs = Cluster.listenerConfigsOf(tick).map((line) => line.split('='));
  return new ClusterSecurity({}, Object.fromEntries(configs));
}

function modulesOf(host: ClusterHost): Record<string, object> {
  const kafka = kafkaModule(host);
  return {
    kafkajs: kafka,
    'kafka-shore': kafka,
    'kafka-node': kafkaNode,
    '@upstash/kafka': upstashModule,
    get '@kafkajs/confluent-schema-registry'() {
      return loadRegistryClient();
    },
    buffer: { Buffer },
    'timers/promises': { setTimeout: sleep },
  };
}

/** Defines the globals that Node programs expect. */
function provideGlobals(host: ClusterHost): void {
  // Many samples wait for SIGTERM to disconnect. No signal arrives here.
  const on = (): object => process;
  const process = { env: {}, argv: ['node', FILE], exit, on, once: on };
  Object.assign(globalThis, { Buffer, process, fetch: createFetch(host) });
  replaceConsole();
  replaceTimers();
}

function exit(code = 0): void {
  if (code === 0) end({ kind: 'finished', text: 'Finished' });
  else end({ kind: 'failed', text: `Exit code ${code}` });
}
