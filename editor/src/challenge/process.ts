// Gives one start of the learner's program what a process of Node has. All of it ends when the program crashes.

import { Buffer } from 'buffer';

import * as api from '#npm/entry/api.js';
import { formatValues } from '../sandbox/format.js';
import { timerHandle } from '../sandbox/timers.js';

export interface Environment {
  readonly imports: Record<string, object>;
  readonly globals: object;
}

interface Host {
  now(): number;
  print(text: string): void;
  printError(error: unknown): void;
}

export function createEnvironment(service: api.ServiceContext, { now, print, printError }: Host): Environment {
  const log = (...values: unknown[]) => print(formatValues(values));
  const printClientError = ({ namespace, level, log: entry }: api.LogEntry) => {
    if (level === api.logLevel.ERROR) log(`[${namespace}] ${entry.message}`, entry.error ?? '');
  };
  // The program calls this with `new`, so it cannot be an arrow function.
  function Kafka(config: api.KafkaConfig) {
    const kafka = service.kafka({ logCreator: () => printClientError, ...config });
    const createConsumer = kafka.consumer.bind(kafka);
    kafka.consumer = (options) => reportHandlerErrors(createConsumer(options), printError);
    return kafka;
  }
  const { KafkaShore, explore, ...kafkajs } = { ...api, Kafka };
  const sleep = (millis?: number, value?: unknown) => service.sleep(Math.max(1, Number(millis) || 0)).then(() => value);
  const on = (): object => process;
  // A program that has finished its work must not start again.
  const exit = (code = 0) => {
    if (code !== 0) service.crash(`it called process.exit(${code})`);
  };
  const process = { env: {}, argv: [], exit, on, once: on };
  return {
    imports: { kafkajs, 'kafka-shore': kafkajs, buffer: { Buffer }, 'timers/promises': { setTimeout: sleep } },
    globals: {
      ...createTimers(sleep),
      Buffer,
      process,
      Date: createDate(now),
      console: new Proxy({}, { get: () => log }),
    },
  };
}

/** The consumer catches these errors and retries, so the learner would not see them otherwise. */
function reportHandlerErrors(consumer: api.Consumer, report: (error: unknown) => void): api.Consumer {
  function watch<T>(handler: (payload: T) => Promise<void>) {
    return async (payload: T) => {
      try {
        await handler(payload);
      } catch (error) {
        report(error);
        throw error;
      }
    };
  }
  const run = consumer.run.bind(consumer);
  consumer.run = (config = {}) => {
    const watched = { ...config };
    if (config.eachMessage) watched.eachMessage = watch(config.eachMessage);
    if (config.eachBatch) watched.eachBatch = watch(config.eachBatch);
    return run(watched);
  };
  return consumer;
}

function createTimers(sleep: (millis?: number) => Promise<unknown>): object {
  const active = new Set<number>();
  let lastId = 0;
  const run = async (id: number, repeats: boolean, millis: number | undefined, call: () => void) => {
    do {
      await sleep(millis);
      if (!active.has(id)) return;
      call();
    } while (repeats);
  };
  const timerFactory =
    (repeats: boolean) =>
    (callback: (...values: unknown[]) => void, millis?: number, ...values: unknown[]) => {
      lastId += 1;
      active.add(lastId);
      void run(lastId, repeats, millis, () => callback(...values));
      return timerHandle(lastId);
    };
  const clear = (handle: unknown) => void active.delete(Number(handle));
  const setTimeout = timerFactory(false);
  return {
    setTimeout,
    setImmediate: setTimeout,
    setInterval: timerFactory(true),
    clearTimeout: clear,
    clearInterval: clear,
  };
}

/** A `Date` that follows the cluster's clock. */
function createDate(now: () => number): DateConstructor {
  return new Proxy(Date, {
    construct: (target, values) => Reflect.construct(target, values.length > 0 ? values : [now()]),
    get: (target, key) => (key === 'now' ? now : Reflect.get(target, key)),
  });
}
