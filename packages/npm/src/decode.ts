// The option `decode` of `records` and `waitForRecords`.
import { ErrorCode } from './error-codes.js';
import { BrokerError, messageOf } from './errors.js';
import type { Inspector } from './inspector.js';
import type { Decoded, StoredRecord } from './types.js';
import { SchemaDecoder } from './wasm/kafka_shore.js';

/** Reads the registry's topic, and not its API, so that it also works while the cluster is paused. */
export async function decodeRecords(inspector: Inspector, records: StoredRecord[]): Promise<StoredRecord[]> {
  const schemas = await inspector.records('_schemas', { partition: 0 }).catch((error: unknown) => {
    const hasNoSchemas = error instanceof BrokerError && error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (!hasNoSchemas) throw error;
    return [];
  });
  const decoder = new SchemaDecoder();
  try {
    for (const { key, value } of schemas) {
      if (key) decoder.apply(key, value);
    }
    return records.map((record) => ({
      ...record,
      decodedKey: decode(decoder, record.key),
      decodedValue: decode(decoder, record.value),
    }));
  } finally {
    decoder.free();
  }
}

function decode(decoder: SchemaDecoder, bytes: Uint8Array | null): Decoded | null {
  if (bytes === null) return null;
  try {
    return JSON.parse(decoder.decode(bytes));
  } catch (error) {
    return { error: messageOf(error) };
  }
}
