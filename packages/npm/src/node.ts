import { AsyncLocalStorage } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import { runInThisContext } from 'node:vm';

import { createCertificates } from './certificates.js';
import { StoreFailedError, UnsupportedError, messageOf } from './errors.js';
import { listenForHttp } from './http.js';
import { listen } from './listener.js';
import { openPage } from './page-server.js';
import type { AsyncContext, Platform, Sleep } from './platform.js';
import { FileStore } from './store/file.js';
import { decodePath } from './uri.js';
import { initSync, Store } from './wasm/kafka_shore.js';

/** Jest gives each test file a copy of `process`, whose `nextTick` its fake timers replace. */
const realProcess = runInThisContext('process') as NodeJS.Process;
const { nextTick } = realProcess;
const context = new AsyncLocalStorage<unknown>();
const sleeps = new Set<NodeJS.Timeout>();

export const node: Platform = {
  // The asynchronous variant touches `Response`, which makes Node load its whole HTTP client.
  instantiate: (module) => initSync({ module }),
  async openStore(uri, isPrivate) {
    if (uri.kind !== 'file') {
      throw new UnsupportedError(
        `${uri.text} needs a browser's IndexedDB. In Node use 'file://directory' or 'memory://'.`,
      );
    }
    // A directory can really have `%20` in its name.
    const path = existsSync(uri.path) ? uri.path : decodePath(uri.path);
    const files = await FileStore.open(uri.text, path, isPrivate);
    return Store.files(files).catch(async (error: unknown) => {
      await files.close();
      throw new StoreFailedError(`${uri.text} cannot be opened: ${messageOf(error)}`, error);
    });
  },
  listen,
  randomBytes,
  createCertificates,
  listenForHttp,
  openPage,
  globals: runInThisContext('globalThis'),
  soon: (callback) => void setImmediate(callback),
  // When called from a microtask, `process.nextTick` runs its callback after the microtask queue is empty.
  afterMicrotasks: (callback) => void Promise.resolve(callback).then(nextTick),
  sleep(callback, millis): Sleep {
    const timer = setTimeout(() => {
      sleeps.delete(timer);
      callback();
    }, millis);
    sleeps.add(timer);
    return {
      cancel() {
        sleeps.delete(timer);
        clearTimeout(timer);
      },
      hold(isHeld) {
        if (isHeld) timer.ref();
        else timer.unref();
      },
    };
  },
  asyncContext: <T>() => context as AsyncContext<T>,
  catchRejections(claim) {
    // Node calls all listeners, and a test runner's listener would fail the test.
    const others = realProcess.listeners('unhandledRejection');
    const listener = (reason: unknown, promise: Promise<unknown>): void => {
      if (claim(reason)) return;
      const isOnlyListener = others.length === 0 && realProcess.listenerCount('unhandledRejection') === 1;
      if (isOnlyListener) throw reason;
      for (const other of others) other(reason, promise);
    };
    realProcess.removeAllListeners('unhandledRejection').on('unhandledRejection', listener);
    return () => {
      realProcess.off('unhandledRejection', listener);
      for (const other of others) realProcess.on('unhandledRejection', other);
    };
  },
  warnIfOtherwiseIdle(line) {
    // Pipes and terminals are the standard streams. The timer whose callback runs now is still listed.
    const resources = process.getActiveResourcesInfo().filter((name) => name !== 'PipeWrap' && name !== 'TTYWrap');
    const heldSleeps = [...sleeps].filter((timer) => timer.hasRef());
    if (resources.length > heldSleeps.length + 1) return false;
    // A test runner may have torn down its console by now.
    writeSync(2, `${line}\n`);
    return true;
  },
  saveFile(directory = resolve(tmpdir(), 'kafka-shore'), name, bytes) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(resolve(directory, name), bytes);
    return resolve(directory, name);
  },
};
