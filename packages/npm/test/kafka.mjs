// Helpers for tests with unmodified kafkajs.

import { createRequire } from 'node:module';

import kafkajs from 'kafkajs';

const require = createRequire(import.meta.url);
const { CompressionCodecs, CompressionTypes, Kafka, Partitioners, logLevel } = kafkajs;

export { CompressionTypes, Partitioners };

export function kafka(shore, options = {}) {
  return new Kafka({
    clientId: 'test',
    brokers: shore.brokers,
    socketFactory: shore.socketFactory(),
    logLevel: logLevel.NOTHING,
    ...options,
  });
}

export function producer(client, options = {}) {
  return client.producer({ createPartitioner: Partitioners.DefaultPartitioner, ...options });
}

/** Connects a producer, consumer or admin, runs `use` and disconnects. */
export async function connected(client, use) {
  await client.connect();
  try {
    return await use(client);
  } finally {
    await client.disconnect();
  }
}

/** The first `count` records that a new member of `groupId` receives. */
export async function consume(client, groupId, topic, count, options = {}) {
  const consumer = client.consumer({ groupId, maxWaitTimeInMs: 100, ...options });
  return connected(consumer, async () => {
    const records = [];
    await consumer.subscribe({ topics: [topic], fromBeginning: true });
    await new Promise((resolve, reject) => {
      if (count === 0) resolve();
      consumer.on('consumer.crash', ({ payload }) => reject(payload.error));
      consumer
        .run({
          eachMessage: async ({ partition, message }) => {
            records.push({ partition, ...message });
            if (records.length === count) resolve();
          },
        })
        .catch(reject);
    });
    return records;
  });
}

/** kafkajs includes gzip. Users register the other codecs. */
export async function registerCodecs() {
  const snappy = require('snappyjs');
  CompressionCodecs[CompressionTypes.Snappy] = () => ({
    compress: async (encoder) => Buffer.from(snappy.compress(encoder.buffer)),
    decompress: async (buffer) => Buffer.from(snappy.uncompress(stripXerialFraming(buffer))),
  });
  const lz4 = require('lz4js');
  CompressionCodecs[CompressionTypes.LZ4] = () => ({
    compress: async (encoder) => withIndependentBlocks(Buffer.from(lz4.compress(encoder.buffer))),
    decompress: async (buffer) => Buffer.from(lz4.decompress(buffer)),
  });
  const zstd = await new Promise((resolve) =>
    require('zstd-codec').ZstdCodec.run((codec) => resolve(new codec.Simple())),
  );
  CompressionCodecs[CompressionTypes.ZSTD] = () => ({
    compress: async (encoder) => Buffer.from(zstd.compress(encoder.buffer)),
    decompress: async (buffer) => Buffer.from(zstd.decompress(buffer)),
  });
}

/** Marks the blocks of an LZ4 frame as independent, which Kafka requires. True for the single block of these frames. */
function withIndependentBlocks(frame) {
  frame[4] |= 0x20;
  frame[6] = (require('lz4js/xxh32.js').hash(0, frame, 4, 2) >> 8) & 0xff;
  return frame;
}

/** Unpacks the snappy format of Java clients: a header of 16 bytes, then length-prefixed blocks. */
function stripXerialFraming(buffer) {
  if (buffer.subarray(0, 8).toString('latin1') !== '\x82SNAPPY\0') return buffer;
  const length = buffer.readInt32BE(16);
  if (20 + length !== buffer.length) throw new Error('more than one block');
  return buffer.subarray(20, 20 + length);
}
