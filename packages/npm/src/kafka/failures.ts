// Creates the errors that these clients throw.
import { ErrorCode } from '../error-codes.js';
import type { Failure, StartResult } from '../wasm/kafka_shore.js';
import { KafkaJSError, KafkaJSNotImplemented, KafkaJSProtocolError, KafkaJSSASLAuthenticationError } from './errors.js';

/** kafkajs has older names for some errors. It also sends older requests, for which brokers choose older codes. */
const AS_IN_KAFKAJS: Readonly<Record<string, { type: string; code?: number }>> = {
  UNKNOWN_SERVER_ERROR: { type: 'UNKNOWN' },
  NOT_LEADER_OR_FOLLOWER: { type: 'NOT_LEADER_FOR_PARTITION' },
  COORDINATOR_LOAD_IN_PROGRESS: { type: 'GROUP_LOAD_IN_PROGRESS' },
  COORDINATOR_NOT_AVAILABLE: { type: 'GROUP_COORDINATOR_NOT_AVAILABLE' },
  NOT_COORDINATOR: { type: 'NOT_COORDINATOR_FOR_GROUP' },
  PRODUCER_FENCED: { type: 'INVALID_PRODUCER_EPOCH', code: ErrorCode.INVALID_PRODUCER_EPOCH },
  TRANSACTION_ABORTABLE: { type: 'INVALID_TXN_STATE', code: ErrorCode.INVALID_TXN_STATE },
  UNKNOWN_TOPIC_ID: { type: 'UNKNOWN_TOPIC_OR_PARTITION', code: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
};

/** @internal */
export function errorOf({ code, type, message, isRetriable: retriable }: Failure): KafkaJSError {
  if (type === null) return new KafkaJSError(message, { retriable });
  if (type === 'SASL_AUTHENTICATION_FAILED')
    return new KafkaJSSASLAuthenticationError(`SASL authentication failed: ${message}`);
  const reason = Object.assign(new Error(message), { code, type, retriable }, AS_IN_KAFKAJS[type]);
  return new KafkaJSProtocolError(reason);
}

/** @internal */
export function throwFirst(outcomes: readonly { readonly error: Failure | null }[]): void {
  for (const { error } of outcomes) {
    if (error) throw errorOf(error);
  }
}

/**
 * Returns the ids of the calls that the core has started, or throws the reason why it has not.
 *
 * @internal
 */
export function callsOf(started: StartResult): number[] {
  if (!Array.isArray(started)) throw errorOf(started);
  return started;
}

/** For kafkajs features that do not apply to in-process clients. */
export function notImplemented(what: string): KafkaJSNotImplemented {
  return new KafkaJSNotImplemented(
    `${what} is not available in these clients: use unmodified kafkajs with shore.socketFactory().`,
  );
}
