// `shore.external`: wraps the fake of a database or another system, so that a service can crash or pause at its calls.

import { TEST, currentCaller, type Caller } from './caller.js';
import type { ClusterHost } from './host.js';

/** The point just before a call of an external system, or just after it. */
export interface ExternalPoint {
  readonly caller: Caller;
  readonly side: 'before' | 'after';
  /** Such as `db.orders.insert`. */
  readonly method: string;
  readonly args: readonly unknown[];
}

type Method = (...args: unknown[]) => unknown;

/** `self` is the object that has `fake` as a method. */
export function wrapExternal<T extends object>(host: ClusterHost, name: string, fake: T, self?: object): T {
  return new Proxy(fake, {
    // A method gets the fake itself as `this`, so its own calls are not interrupted.
    apply: (method, _, args) => callExternal(host, name, method as Method, self, args),
    get(target, key) {
      const value: unknown = Reflect.get(target, key);
      const isMethod = typeof value === 'function' && key !== 'constructor';
      // `bind`, `call` and `apply` must get the proxy.
      const isWrapped = typeof target !== 'function' && (isMethod || hasAsyncMethod(value));
      return isWrapped ? wrapExternal(host, `${name}.${String(key)}`, value as object, target) : value;
    },
    set: (target, key, value) => Reflect.set(target, key, value),
  });
}

function callExternal(host: ClusterHost, name: string, method: Method, self: unknown, args: unknown[]): unknown {
  const caller = currentCaller();
  const call = () => method.apply(self, args);
  if (caller === TEST) return call();
  // The promise never settles if the caller has crashed.
  const reach = (side: ExternalPoint['side']) =>
    host.track(
      async () => host.activity?.observer?.reached({ caller, side, method: name, args }),
      'work',
      caller.process,
    );
  // Whether another function is asynchronous is only known from its result.
  const result = isAsync(method) ? reach('before').then(call) : call();
  return isPromise(result) ? result.finally(() => reach('after')) : result;
}

function hasAsyncMethod(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const owners = [value, Object.getPrototypeOf(value) ?? {}];
  const properties = owners.flatMap((owner) => Object.values(Object.getOwnPropertyDescriptors(owner)));
  return properties.some((property) => isAsync(property.value));
}

// `instanceof` would fail in Jest, whose tests have their own globals.
function isAsync(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object AsyncFunction]';
}

function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === '[object Promise]';
}
