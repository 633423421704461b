// The build replaces each use of these globals by this module's exports. Test runners replace the globals with fake
// timers, and jsdom lacks some of them.
import { performance as realPerformance } from 'node:perf_hooks';
import timers from 'node:timers';
import { runInNewContext } from 'node:vm';

export { URL } from 'node:url';
export { TextDecoder, TextEncoder } from 'node:util';

// node:test also replaces the exports of node:timers, so they are copied when this module loads.
export const { setTimeout, clearTimeout, setImmediate } = timers;
export const performance = { now: realPerformance.now.bind(realPerformance) };
export const Date: DateConstructor = runInNewContext('Date');

export function queueMicrotask(callback: () => void): void {
  void Promise.resolve().then(callback);
}
