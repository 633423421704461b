// `shore.external`: wraps the fake of a database or another system, so that a service can crash or pause at its calls.

import { TEST, currentCaller, runAs, type Caller } from './caller.js';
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

/** The fake behind each wrapper. A pool must recognize the connection that it gets back. */
const fakes = new WeakMap<object, object>();

/** `self` is the object that has `fake` as a method. */
export function wrapExternal<T extends object>(host: ClusterHost, name: string, fake: T, self?: object): T {
  const wrapper = new Proxy(fake, {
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
  fakes.set(wrapper, fake);
  return wrapper;
}

function callExternal(host: ClusterHost, name: string, method: Method, self: unknown, args: unknown[]): unknown {
  const caller = currentCaller();
  const originalArgs = args.map((arg) => fakes.get(arg as object) ?? arg);
  // A result with calls of its own is a connection, a transaction or a collection.
  const wrap = (value: unknown) => (hasAsyncMethod(value) ? wrapExternal(host, `${name}()`, value as object) : value);
  if (caller === TEST || caller.isInExternalCall) {
    const result = method.apply(self, originalArgs);
    return isPromise(result) ? result.then(wrap) : wrap(result);
  }
  const call = () => runAs({ ...caller, isInExternalCall: true }, () => method.apply(self, originalArgs));
  const reach = (side: ExternalPoint['side']) => reachPoint(host, { caller, side, method: name, args });
  // Whether another function is asynchronous is only known from its result.
  const result = isAsync(method) ? reach('before').then(call) : call();
  if (isPromise(result)) return result.finally(() => reach('after')).then(wrap);
  if (!hasAsyncMethod(result)) host.activity?.observer?.calledSynchronously(name);
  return wrap(result);
}

/** Never settles if the caller has crashed. */
async function reachPoint(host: ClusterHost, point: ExternalPoint): Promise<void> {
  const observer = host.activity?.observer;
  // The service can crash as soon as the call is tracked, and the report must then have this call.
  if (point.side === 'after') observer?.finishedExternalCall(point);
  await host.track(async () => observer?.reached(point), 'work', point.caller.process);
}

function hasAsyncMethod(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || ArrayBuffer.isView(value)) return false;
  if (fakes.has(value)) return false;
  const owners = [value, Object.getPrototypeOf(value) ?? {}];
  const properties = owners.flatMap((owner) => Object.values(Object.getOwnPropertyDescriptors(owner)));
  // The mock functions of Jest and Vitest hide whether they are asynchronous.
  return properties.some(({ value: method }) => isAsync(method) || method?._isMockFunction === true);
}

// `instanceof` would fail in Jest, whose tests have their own globals.
function isAsync(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object AsyncFunction]';
}

function isPromise(value: unknown): value is Promise<unknown> {
  return Object.prototype.toString.call(value) === '[object Promise]';
}
