// Creates the errors that these clients throw.
import type { Failure } from '../wasm/kafka_shore.js';
import { KafkaJSError, KafkaJSNotImplemented, KafkaJSProtocolError } from './errors.js';

/** kafkajs has older names for some errors. It also sends older requests, for which brokers choose older codes. */
const AS_IN_KAFKAJS: Readonly<Record<string, { type: string; code?: number }>> = {
  UNKNOWN_SERVER_ERROR: { type: 'UNKNOWN' },
  NOT_LEADER_OR_FOLLOWER: { type: 'NOT_LEADER_FOR_PARTITION' },
  COORDINATOR_LOAD_IN_PROGRESS: { type: 'GROUP_LOAD_IN_PROGRESS' },
  COORDINATOR_NOT_AVAILABLE: { type: 'GROUP_COORDINATOR_NOT_AVAILABLE' },
  NOT_COORDINATOR: { type: 'NOT_COORDINATOR_FOR_GROUP' },
  PRODUCER_FENCED: { type: 'INVALID_PRODUCER_EPOCH', code: 47 },
  TRANSACTION_ABORTABLE: { type: 'INVALID_TXN_STATE', code: 48 },
  UNKNOWN_TOPIC_ID: { type: 'UNKNOWN_TOPIC_OR_PARTITION', code: 3 },
};

/** @internal */
export function errorOf({ code, type, message, isRetriable: retriable }: Failure): KafkaJSError {
  if (type === null) return new KafkaJSError(message, { retriable });
  return new KafkaJSProtocolError(Object.assign(new Error(message), { code, type, retriable }, AS_IN_KAFKAJS[type]));
}

/** @internal */
export function throwFirst(outcomes: readonly { readonly error: Failure | null }[]): void {
  for (const { error } of outcomes) if (error) throw errorOf(error);
}

/** For kafkajs features that do not apply to in-process clients. */
export function notImplemented(what: string): KafkaJSNotImplemented {
  return new KafkaJSNotImplemented(
    `${what} is not available in these clients: use unmodified kafkajs with shore.socketFactory().`,
  );
}
