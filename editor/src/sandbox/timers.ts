// A program's timers follow the cluster's clock, so that the program pauses and speeds up with it.

interface Timer {
  due: number;
  readonly interval: number | undefined;
  readonly call: () => void;
  keepsProgramAlive: boolean;
}

const timers = new Map<number, Timer>();
let lastId = 0;
/** Milliseconds since the cluster started. */
let now = 0;

export function replaceTimers(): void {
  const clear = (handle: unknown) => void timers.delete(Number(handle));
  const setImmediate = (callback: () => void, ...values: unknown[]) => timerFactory(false)(callback, 0, ...values);
  Object.assign(globalThis, {
    setTimeout: timerFactory(false),
    setInterval: timerFactory(true),
    clearTimeout: clear,
    clearInterval: clear,
    setImmediate,
    clearImmediate: clear,
  });
}

function timerFactory(repeats: boolean) {
  return (callback: (...values: unknown[]) => void, millis?: number, ...values: unknown[]): object => {
    const delay = Math.max(1, Number(millis) || 0);
    lastId += 1;
    const timer = {
      due: now + delay,
      interval: repeats ? delay : undefined,
      call: () => callback(...values),
      keepsProgramAlive: true,
    };
    timers.set(lastId, timer);
    return timerHandle(lastId, timer);
  };
}

/** What `setTimeout` returns in Node. It converts to its id. */
export function timerHandle(id: number, timer = { keepsProgramAlive: true }): object {
  const setReferenced = (isReferenced: boolean) => {
    timer.keepsProgramAlive = isReferenced;
    return handle;
  };
  const handle: object = {
    ref: () => setReferenced(true),
    unref: () => setReferenced(false),
    [Symbol.toPrimitive]: () => id,
  };
  return handle;
}

export const sleep = (millis: number, value?: unknown) =>
  new Promise((resolve) => timerFactory(false)(resolve, millis, value));

export const clusterMillis = (): number => now;

export const hasTimers = (): boolean => [...timers.values()].some((timer) => timer.keepsProgramAlive);

/** Fires each due timer once, in order. It yields after each one, so that its promises settle first. */
export async function runTimers(millis: number, yieldToEventLoop: () => Promise<void>): Promise<void> {
  now = millis;
  const due = [...timers].filter(([, timer]) => timer.due <= now);
  due.sort(([, one], [, other]) => one.due - other.due);
  for (const [id, timer] of due) {
    if (!timers.has(id)) continue;
    if (timer.interval === undefined) timers.delete(id);
    else timer.due = Math.max(timer.due + timer.interval, now);
    timer.call();
    await yieldToEventLoop();
  }
}
