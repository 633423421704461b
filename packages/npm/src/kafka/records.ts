// Encodes and decodes the records that cross into the wasm core. crates/npm-bindings/src/clients/records.rs describes the format.
import { decoder, encoder, slicerOf, toBuffer, viewOf } from '../bytes.js';
import type { Buffer } from '../types.js';
import { check } from './arguments.js';
import type { IHeaders, TopicPartition } from './types/common.js';
import type { RecordBatchEntry } from './types/consumer.js';
import type { Message } from './types/producer.js';

/** Writes messages for the core, each with its partition. The bytes are valid until the next call. */
export function encodeMessages(messages: readonly Message[], partitions: readonly number[]): Uint8Array {
  const writer = new Writer();
  for (let index = 0; index < messages.length; index += 1) {
    const { timestamp, key, value, headers } = messages[index]!;
    check(timestamp == null || Number.isFinite(Number(timestamp)), 'timestamp', timestamp, 'milliseconds since 1970');
    writer.int(partitions[index]!);
    writer.float(timestamp == null ? NaN : Number(timestamp));
    writer.bytes('key', key);
    writer.bytes('value', value);
    if (headers) writeHeaders(writer, headers);
    else writer.int(0);
  }
  return writer.finish();
}

/** A header with several values becomes several headers. */
function writeHeaders(writer: Writer, headers: IHeaders): void {
  const pairs = Object.entries(headers).flatMap(([name, values = []]) =>
    [values].flat().map((value) => [name, value] as const),
  );
  writer.int(pairs.length);
  for (const [name, value] of pairs) {
    writer.bytes('header', name);
    writer.bytes(`header ${name}:`, value);
  }
}

interface Memory {
  readonly bytes: Buffer;
  readonly view: DataView;
}

const SCRATCH_BYTES = 1 << 20;
/** Scratch buffer, reused across sends so that only very large ones allocate. */
let scratch: Memory | undefined;

function allocate(size: number): Memory {
  const bytes = toBuffer(new Uint8Array(size));
  return { bytes, view: viewOf(bytes) };
}

class Writer {
  #memory: Memory;
  #cursor = 0;

  constructor() {
    scratch ??= allocate(SCRATCH_BYTES);
    this.#memory = scratch;
  }

  int(value: number): void {
    this.#reserve(4).view.setInt32(this.#cursor, value, true);
    this.#cursor += 4;
  }

  float(value: number): void {
    this.#reserve(8).view.setFloat64(this.#cursor, value, true);
    this.#cursor += 8;
  }

  bytes(what: string, value: unknown): void {
    if (value == null) {
      this.int(-1);
      return;
    }
    const start = this.#cursor + 4;
    let length: number;
    if (typeof value === 'string') {
      const { bytes } = this.#reserve(4 + 3 * value.length);
      // Node's own method is several times as fast for short strings.
      length = bytes.write?.(value, start) ?? encoder.encodeInto(value, bytes.subarray(start)).written;
    } else {
      const isBytes = ArrayBuffer.isView(value) && value.byteLength === (value as Uint8Array).length;
      check(isBytes, what, value, 'a string, a Buffer or null');
      length = value.byteLength;
      this.#reserve(4 + length).bytes.set(value as Uint8Array, start);
    }
    this.int(length);
    this.#cursor += length;
  }

  finish(): Uint8Array {
    return new Uint8Array(this.#memory.bytes.buffer, 0, this.#cursor);
  }

  #reserve(size: number): Memory {
    const { bytes } = this.#memory;
    if (this.#cursor + size > bytes.length) {
      this.#memory = allocate(2 * this.#cursor + size);
      this.#memory.bytes.set(bytes.subarray(0, this.#cursor));
    }
    return this.#memory;
  }
}

/** The records of a partition that were read together. */
export interface FetchedRecords extends TopicPartition {
  /** The offset after the last record. */
  readonly position: number;
  readonly highWatermark: number;
  readonly messages: RecordBatchEntry[];
}

const BATCH_HEADER_BYTES = 61;

/** Decodes records from the core. Keys and values are views of `buffer`. */
export function decodeRecords(buffer: Uint8Array): FetchedRecords[] {
  const view = viewOf(buffer);
  const slice = slicerOf(buffer);
  let cursor = 0;
  const skip = (length: number): number => {
    const start = cursor;
    cursor += length;
    return start;
  };
  const int = (): number => view.getInt32(skip(4), true);
  const float = (): number => view.getFloat64(skip(8), true);
  const bytes = (): Buffer | null => {
    const length = int();
    return length < 0 ? null : slice(skip(length), length);
  };
  const text = (): string => decoder.decode(bytes()!);
  const headers = (): IHeaders => {
    const count = int();
    if (count === 0) return {};
    // A map, because a header may have the name of a property of `Object.prototype`.
    const byName = new Map<string, Buffer | Buffer[]>();
    for (let index = 0; index < count; index += 1) {
      const name = text();
      const value = bytes()!;
      byName.set(name, byName.has(name) ? [byName.get(name)!, value].flat() : value);
    }
    return Object.fromEntries(byName);
  };
  const fetched: FetchedRecords[] = [];
  while (cursor < buffer.length) {
    const topic = text();
    const partition = int();
    const position = float();
    const highWatermark = float();
    const count = int();
    const messages = [];
    while (messages.length < count) {
      const batchContext = readBatchHeader(view, skip(BATCH_HEADER_BYTES));
      for (let remaining = int(); remaining > 0; remaining -= 1) {
        messages.push({
          offset: String(float()),
          timestamp: String(float()),
          key: bytes(),
          value: bytes(),
          headers: headers(),
          attributes: 0,
          magicByte: batchContext.magicByte,
          isControlRecord: false,
          batchContext,
        });
      }
    }
    fetched.push({ topic, partition, position, highWatermark, messages });
  }
  return fetched;
}

/** The header is in Kafka's own format, which is big-endian. */
function readBatchHeader(view: DataView, start: number) {
  const long = (offset: number): string => String(view.getBigInt64(start + offset));
  const attribute = (bit: number): number => (view.getInt16(start + 21) >> bit) & 1;
  return {
    firstOffset: long(0),
    partitionLeaderEpoch: view.getInt32(start + 12),
    magicByte: view.getInt8(start + 16),
    timestampType: attribute(3),
    inTransaction: attribute(4) === 1,
    isControlBatch: attribute(5) === 1,
    lastOffsetDelta: view.getInt32(start + 23),
    firstTimestamp: long(27),
    maxTimestamp: long(35),
    producerId: long(43),
    producerEpoch: view.getInt16(start + 51),
    firstSequence: view.getInt32(start + 53),
  };
}
