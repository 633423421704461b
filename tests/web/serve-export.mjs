// Starts `shore serve` on a saved copy of a cluster and reads its offsets.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { SHORE } from '../oracle/brokers.mjs';

/** Another broker leads the partition, or its followers have not fetched since the start. */
const RETRIABLE_ERRORS = [6, 78];

/** Returns the cluster id, and the log end offset of each partition of `topic`. */
export async function serveExport(directory, topic, partitions) {
  const shore = spawn(SHORE, ['serve', '--port', '0', '--data', directory], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(shore, 'exit');
  try {
    const [, servers, clusterId] = await firstLine(shore.stdout, /^shore ready: (\S+) cluster=(\S+)/);
    const ends = {};
    while (Object.keys(ends).length < partitions) {
      for (const server of servers.split(',')) {
        const [, host, port] = /^(.*):(\d+)$/.exec(server);
        Object.assign(ends, await listEndOffsets(host, Number(port), topic, partitions));
      }
    }
    return { clusterId, ends };
  } finally {
    shore.kill('SIGTERM');
    await exited;
  }
}

async function firstLine(stream, pattern) {
  for await (const line of createInterface({ input: stream })) {
    const match = pattern.exec(line);
    if (match) return match;
  }
  throw new Error('shore serve exited before it was ready');
}

/** Sends ListOffsets v1 with timestamp -1, which asks for the log end offsets. Returns those that the broker knows. */
async function listEndOffsets(host, port, topic, partitions) {
  const int = (size, value) => {
    const bytes = Buffer.alloc(size);
    bytes.writeIntBE(value, 0, size);
    return bytes;
  };
  const partitionEntries = Array.from({ length: partitions }, (_, index) => [
    int(4, index),
    Buffer.alloc(8, 0xff),
  ]).flat();
  const name = [int(2, topic.length), Buffer.from(topic)];
  // API key, version, correlation id, no client id
  const head = [int(2, 2), int(2, 1), int(4, 7), int(2, -1)];
  // Replica id, one topic with its partitions
  const request = Buffer.concat([...head, int(4, -1), int(4, 1), ...name, int(4, partitions), ...partitionEntries]);
  const socket = connect(port, host);
  socket.write(Buffer.concat([int(4, request.length), request]));
  let response = Buffer.alloc(0);
  for await (const bytes of socket) {
    response = Buffer.concat([response, bytes]);
    if (response.length >= 4 && response.length >= 4 + response.readInt32BE(0)) break;
  }
  // Skip length, correlation id, topic count, topic name and partition count.
  // Each partition has an index, an error code, a timestamp and an offset.
  const entries = response.subarray(4 + 4 + 4 + 2 + topic.length + 4);
  const ends = {};
  for (let index = 0; index < partitions; index += 1) {
    const entry = entries.subarray(index * 22, (index + 1) * 22);
    const error = entry.readInt16BE(4);
    if (error === 0) ends[index] = Number(entry.readBigInt64BE(14));
    else if (!RETRIABLE_ERRORS.includes(error)) throw new Error(`partition ${index}: error ${error}`);
  }
  return ends;
}
