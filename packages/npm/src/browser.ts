import { StoreFailedError, StoreLockedError, StoreVersionError, UnsupportedError } from './errors.js';
import type { Platform, Sleep } from './platform.js';
import init, { Store, type OpenFailure } from './wasm/kafka_shore.js';

/** A `MessageChannel` message arrives sooner than a timer fires, and hidden tabs do not throttle it. */
const { port1, port2 } = new MessageChannel();
const callbacks: (() => void)[] = [];
port1.onmessage = () => callbacks.shift()?.();

export const browser: Platform = {
  // On the main thread, Chromium refuses to instantiate more than 8 MB synchronously.
  instantiate: (module) => init({ module_or_path: module }),
  async openStore(uri) {
    if (uri.kind !== 'idb') {
      throw new UnsupportedError(`${uri.text} needs Node's file system. In a browser use 'idb://name' or 'memory://'.`);
    }
    return Store.indexed(uri.name, location.href).catch((failure: OpenFailure) => {
      throw openError(uri.text, failure);
    });
  },
  async listen() {
    throw new UnsupportedError('A browser cannot listen on a port. Use socketFactory(), or run the cluster in Node.');
  },
  randomBytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
  soon(callback) {
    callbacks.push(callback);
    port2.postMessage(undefined);
  },
  catchRejections(claim) {
    const listener = (event: PromiseRejectionEvent): void => {
      if (!claim(event.reason)) return;
      event.preventDefault();
      event.stopImmediatePropagation();
    };
    addEventListener('unhandledrejection', listener, { capture: true });
    return () => removeEventListener('unhandledrejection', listener, { capture: true });
  },
  sleep(callback, millis): Sleep {
    const timer = setTimeout(callback, millis);
    return { cancel: () => clearTimeout(timer), hold: () => undefined };
  },
};

function openError(uri: string, { kind, message, page, since }: OpenFailure): Error {
  switch (kind) {
    case 'held':
      return new StoreLockedError(uri, {
        description: page ? `the page ${page}` : 'another tab',
        ...(since && { since }),
      });
    case 'newer':
      return new StoreVersionError(`${uri} cannot be opened: ${message}`);
    case 'failed':
      return new StoreFailedError(`${uri} cannot be opened: ${message}`);
  }
}
