import type { Retry } from '../wasm/kafka_shore.js';
import { MAX_INT, check, readNumber } from './arguments.js';
import { KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded, KafkaJSProtocolError } from './errors.js';
import type { RetryOptions } from './types/config.js';

export function readRetry({
  retries = 5,
  initialRetryTime = 300,
  maxRetryTime = 30_000,
  multiplier = 2,
  factor = 0.2,
}: RetryOptions): Retry {
  check(multiplier >= 1, 'retry.multiplier', multiplier, 'a number of at least 1');
  check(factor >= 0, 'retry.factor', factor, 'a number of at least 0');
  return {
    retries: readNumber('retry.retries', retries),
    initialRetryTime: readNumber('retry.initialRetryTime', initialRetryTime),
    maxRetryTime: readNumber('retry.maxRetryTime', maxRetryTime),
    multiplier: Number(multiplier),
    factor: Number(factor),
  };
}

/** The sum of all retry backoffs, in milliseconds. */
export function totalRetryTime(retry: Retry): number {
  // Some programs ask for billions of retries. Assume that the backoff stops growing after the first 64.
  const counted = Math.min(retry.retries, 64);
  let total = (retry.retries - counted) * retryTime(retry, counted);
  for (let count = 0; count < counted; count += 1) total += retryTime(retry, count);
  return Math.min(total, MAX_INT);
}

/** How long a request can take if each of its attempts times out. */
export function maxRequestTime(retry: Retry, requestTimeout: number): number {
  return Math.min(totalRetryTime(retry) * 2 + (retry.retries + 2) * requestTimeout, MAX_INT);
}

/** Wraps the error of a broker, for the calls in which kafkajs does so. */
export function afterRetries(error: Error, retry: Retry): Error {
  if (!(error instanceof KafkaJSProtocolError)) return error;
  return error.retriable ? retriesExceeded(error, retry) : new KafkaJSNonRetriableError(error, { cause: error });
}

export function retriesExceeded(last: Error, retry: Retry): KafkaJSNumberOfRetriesExceeded {
  return new KafkaJSNumberOfRetriesExceeded(last, {
    retryCount: retry.retries,
    retryTime: retryTime(retry, retry.retries),
  });
}

function retryTime({ initialRetryTime, multiplier, maxRetryTime }: Retry, count: number): number {
  const backoff = Math.max(initialRetryTime, 1) * multiplier ** count;
  return Math.round(Math.min(backoff, maxRetryTime));
}
