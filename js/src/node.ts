import * as net from 'node:net';

import { StoreFailedError, UnsupportedError, messageOf } from './errors.js';
import { listen } from './listener.js';
import type { Platform, Sleep } from './platform.js';
import { FileStore } from './store/file.js';
import { initSync, Store } from './wasm/kafka_shore.js';

export const node: Platform = {
  // The asynchronous variant touches `Response`, which makes Node load its whole HTTP client.
  instantiate: (module) => initSync({ module }),
  async openStore(uri) {
    if (uri.kind !== 'file') {
      throw new UnsupportedError(`${uri.text} needs a browser's IndexedDB. In Node use 'file://directory' or 'memory://'.`);
    }
    const files = await FileStore.open(uri.text, uri.path);
    return Store.files(files).catch(async (error: unknown) => {
      await files.close();
      throw new StoreFailedError(`${uri.text} cannot be opened: ${messageOf(error)}`, error);
    });
  },
  listen: (host, broker, options) => listen(net, host, broker, options),
  soon: (callback) => void setImmediate(callback),
  // When called from a microtask, `process.nextTick` runs its callback after the microtask queue is empty.
  afterMicrotasks: (callback) => void Promise.resolve(callback).then(process.nextTick),
  sleep(callback, millis): Sleep {
    const timer = setTimeout(callback, millis);
    return {
      cancel: () => clearTimeout(timer),
      hold: (isHeld) => void (isHeld ? timer.ref() : timer.unref()),
    };
  },
};
