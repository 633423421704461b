// Runs one program in the worker of a sandbox, and replies to the ticks of its cluster.
import { Buffer } from 'buffer';
import { transform } from 'sucrase';

import { browser } from '../../../js/src/browser.js';
import { ClusterHost } from '../../../js/src/host.js';
import { onlyCluster, provideCluster } from '../../../js/src/kafka/kafka.js';
import { Store, initSync } from '../../../js/src/wasm/kafka_shore.js';
import { createFetch, upstashModule } from './fetch.js';
import { kafkaNode } from './kafka-node/index.js';
import { kafkaModule } from './kafka.js';
import type { Start } from './messages.js';
import { FILE, end, finishTickOutput, fail, replaceConsole } from './output.js';
import { hasTimers, replaceTimers, runTimers, sleep } from './timers.js';

/**
 * How many times to yield to the event loop before replying to a tick, so that the host and the program can both react.
 */
const YIELDS_PER_TICK = 4;

const yieldToEventLoop = () => new Promise<void>((resolve) => browser.soon(resolve));

addEventListener('message', ({ data }) => start(data), { once: true });
addEventListener('unhandledrejection', (event) => {
  event.preventDefault();
  fail(event.reason);
});
addEventListener('error', (event) => {
  event.preventDefault();
  // The stack of a syntax error has no line of the program.
  fail(event.error, event.error instanceof SyntaxError ? event.lineno : undefined);
});

function start({ wasm, source }: Start): void {
  initSync({ module: wasm });
  const host = new ClusterHost(browser, Store.inMemory(), { log: () => undefined, failed: fail });
  provideCluster(onlyCluster(host));
  const main = compile(source, host);
  if (!main) return;

  let state: 'new' | 'running' | 'returned' = 'new';
  const reply = () => postMessage(host.use((cluster) => cluster.takeReports()));
  addEventListener('message', async ({ data }) => {
    const clusterMillis = host.use((cluster) => cluster.follow(data));
    await runTimers(clusterMillis, yieldToEventLoop);
    if (state === 'new') {
      state = 'running';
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
    reply();
  });
  reply();
}

/** Wraps a program in a function and preserves its line numbers. Reports syntax errors. */
function compile(source: string, host: ClusterHost): (() => Promise<void>) | undefined {
  let code: string;
  try {
    ({ code } = transform(source, { transforms: ['typescript', 'imports'], disableESTransforms: true }));
  } catch (error) {
    fail(error, (error as { loc?: { line: number } }).loc?.line);
    return undefined;
  }
  provideGlobals(host);
  // biome-ignore lint/security/noGlobalEval: the sandbox exists to run this code. An indirect eval hides our variables.
  return globalThis.eval(`(async () => {${code}\n})\n//# sourceURL=${FILE}`);
}

/** Defines the globals that Node programs expect. */
function provideGlobals(host: ClusterHost): void {
  const kafka = kafkaModule(host);
  const modules = new Map<string, object>([
    ['kafkajs', kafka],
    ['kafka-shore', kafka],
    ['kafka-node', kafkaNode],
    ['@upstash/kafka', upstashModule],
    ['buffer', { Buffer }],
    ['timers/promises', { setTimeout: sleep }],
  ]);
  const require = (name: string) => {
    const found = modules.get(name.replace(/^node:/, ''));
    if (!found) {
      throw new Error(`There is no module '${name}' here. A program can import ${[...modules.keys()].join(', ')}.`);
    }
    return found;
  };
  const exit = (code = 0) => {
    if (code === 0) end({ kind: 'finished', text: 'Finished' });
    else end({ kind: 'failed', text: `Exit code ${code}` });
  };
  const exports = {};
  // Many samples wait for SIGTERM to disconnect. No signal arrives here.
  const on = (): object => process;
  const process = { env: {}, argv: ['node', FILE], exit, on, once: on };
  Object.assign(globalThis, { Buffer, require, exports, module: { exports }, process, fetch: createFetch(host) });
  replaceConsole();
  replaceTimers();
}
