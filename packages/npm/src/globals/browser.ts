// The build replaces each use of these globals by this module's exports, so that fake timers do not reach the cluster.

export const setTimeout = globalThis.setTimeout.bind(globalThis);
export const clearTimeout = globalThis.clearTimeout.bind(globalThis);
export const queueMicrotask = globalThis.queueMicrotask.bind(globalThis);
export const performance = { now: globalThis.performance.now.bind(globalThis.performance) };
export const { Date } = globalThis;
