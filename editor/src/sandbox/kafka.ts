// The module behind 'kafkajs' and 'kafka-shore': the npm package, with clients that also report to the page.
import * as api from '#npm/entry/api.js';
import type { ClusterHost } from '#npm/host.js';
import { callSites, printer } from './output.js';

export function kafkaModule(host: ClusterHost) {
  class Kafka extends api.Kafka {
    constructor(config: api.KafkaConfig) {
      super({ logCreator: () => printCompact, ...config });
    }

    override producer(...config: Parameters<api.Kafka['producer']>) {
      return trackCallSites(super.producer(...config));
    }

    override consumer(config: api.ConsumerConfig) {
      return trackCallSites(watchHandlers(super.consumer(config), config.groupId, host));
    }

    override admin(...config: Parameters<api.Kafka['admin']>) {
      return trackCallSites(super.admin(...config));
    }
  }
  const create = () => {
    throw new api.UnsupportedError(
      'A program in the editor uses the cluster on the stage. Connect to it with new Kafka(). ' +
        'Only a file whose name ends in .test.ts can start clusters of its own.',
    );
  };
  return { ...api, Kafka, KafkaShore: { create }, explore: create };
}

/** The log lines of kafkajs are JSON, which would bury the output of the program in a narrow pane. */
function printCompact({ namespace, level, log }: api.LogEntry): void {
  const print = printer(outputKindOf(level));
  const { timestamp, logger, message, ...fields } = log;
  // Only the loggers of the clients have a namespace. The program's own log entries keep all their fields.
  if (namespace) {
    const details = [fields.error, fields.memberAssignment].filter(Boolean);
    print('%s', `[${namespace}] ${message}`, ...details);
  } else {
    const details = Object.keys(fields).length > 0 ? [fields] : [];
    print('%s', message, ...details);
  }
}

function outputKindOf(level: api.logLevel) {
  if (level === api.logLevel.ERROR) return 'error';
  return level === api.logLevel.WARN ? 'warn' : 'note';
}

/** Reports the records that the handlers receive, for cards and goals. Shows the line of an error that they throw. */
function watchHandlers(consumer: api.Consumer, group: string, host: ClusterHost): api.Consumer {
  type Received = Pick<api.Batch, 'topic' | 'partition' | 'messages'>;
  function watch<T>(handler: (payload: T) => Promise<void>, received: (payload: T) => Received) {
    return async (payload: T) => {
      const { topic, partition, messages } = received(payload);
      host.use((cluster) => {
        for (const { offset } of messages) cluster.reportConsumed(group, topic, partition, BigInt(offset));
      });
      try {
        await handler(payload);
      } catch (error) {
        // The consumer catches the error and retries, so the program does not end with it.
        console.error(error);
        throw error;
      }
    };
  }
  const run = consumer.run.bind(consumer);
  consumer.run = (config = {}) => {
    const { eachMessage, eachBatch } = config;
    const watched = { ...config };
    if (eachMessage) {
      watched.eachMessage = watch(eachMessage, (payload) => ({ ...payload, messages: [payload.message] }));
    }
    if (eachBatch) watched.eachBatch = watch(eachBatch, ({ batch }) => batch);
    return run(watched);
  };
  return consumer;
}

/** Records the call site of each method call, so that an asynchronous error can point to its line. */
function trackCallSites<T extends object>(client: T): T {
  return new Proxy(client, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...values: unknown[]) => {
        const call = new Error();
        const result: unknown = member.apply(target, values);
        if (!(result instanceof Promise)) return result;
        return result.then(
          (value) => (name === 'transaction' ? trackCallSites(value) : value),
          (error: unknown) => {
            if (error instanceof Error) callSites.set(error, call);
            throw error;
          },
        );
      };
    },
  });
}
