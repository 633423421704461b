import { BrokerError, ClosedError, InvalidOptionError } from './errors.js';
import { decodeRecords } from './kafka/records.js';
import type { ProducerState, StoredRecord, TopicOptions, TransactionState } from './types.js';
import * as core from './wasm/kafka_shore.js';

/** A connection that delivers whole response frames. */
export interface FrameSocket {
  removeAllListeners(): unknown;
  on(event: 'data' | 'end', listener: (frame: Uint8Array) => void): unknown;
  write(frame: Uint8Array): unknown;
}

export async function createTopic(socket: FrameSocket, name: string, options: TopicOptions): Promise<void> {
  const { partitions = -1, configs = {} } = options;
  if (!isInt32(partitions)) throw new InvalidOptionError(`partitions is a whole number, not '${String(partitions)}'`);
  const encode = (): Uint8Array => core.createTopicRequest(name, partitions, configs);
  await request(socket, `create the topic '${name}'`, encode, core.createTopicOutcome);
}

export async function describeProducers(socket: FrameSocket, topic: string, partition: number): Promise<ProducerState[]> {
  if (!isInt32(partition)) throw new InvalidOptionError(`a partition is a whole number, not '${String(partition)}'`);
  const encode = (): Uint8Array => core.describeProducersRequest(topic, partition);
  return request(socket, `describe the producers of ${topic}-${partition}`, encode, core.describeProducersOutcome);
}

export async function describeTransactions(socket: FrameSocket): Promise<TransactionState[]> {
  const ids = await request(socket, 'list transactions', core.listTransactionsRequest, core.listTransactionsOutcome);
  const encode = (): Uint8Array => core.describeTransactionsRequest(ids);
  return request(socket, 'describe transactions', encode, core.describeTransactionsOutcome);
}

/** The leader of each partition, or -1. */
export async function findLeaders(socket: FrameSocket, topic: string): Promise<number[]> {
  if (typeof topic !== 'string') throw new InvalidOptionError(`a topic is a string, not '${String(topic)}'`);
  return request(socket, `describe the topic '${topic}'`, () => core.leadersRequest(topic), core.leadersOutcome);
}

/** Reads a partition from its leader, up to its current end. */
export async function readRecords(socket: FrameSocket, topic: string, partition: number, readUncommitted: boolean): Promise<StoredRecord[]> {
  const operation = `read ${topic}-${partition}`;
  const records: StoredRecord[] = [];
  let from = await request(socket, operation, () => core.firstOffsetRequest(topic, partition), core.firstOffsetOutcome);
  for (let end = Infinity; from < end; ) {
    const encode = (): Uint8Array => core.fetchRequest(topic, partition, from, readUncommitted);
    const { messages, position, highWatermark } = decodeRecords(await request(socket, operation, encode, (frame) => core.fetchOutcome(frame, from)))[0]!;
    for (const { offset, timestamp, key, value, headers } of messages) records.push({ partition, offset, timestamp, key, value, headers });
    // An open transaction stops the read before the high watermark.
    end = position === from ? from : Math.min(end, highWatermark);
    from = position;
  }
  return records;
}

async function request<T>(
  socket: FrameSocket,
  operation: string,
  encode: () => Uint8Array,
  decode: (frame: Uint8Array) => core.Outcome<T>,
): Promise<T> {
  const response = new Promise<Uint8Array>((resolve, reject) => {
    socket.removeAllListeners();
    socket.on('data', resolve);
    socket.on('end', () => reject(new ClosedError('The broker closed the connection.')));
  });
  try {
    socket.write(encode());
  } catch (error) {
    // The core throws strings, for example if a name is too long.
    throw new InvalidOptionError(String(error));
  }
  const { errorCode, errorMessage, result } = decode(await response);
  if (errorCode !== 0) throw new BrokerError(errorCode, `The broker cannot ${operation}: ${errorMessage ?? `error code ${errorCode}`}`);
  return result;
}

function isInt32(value: number): boolean {
  return Number.isInteger(value) && value === (value | 0);
}
