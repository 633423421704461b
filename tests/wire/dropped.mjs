#!/usr/bin/env node
// Sends the requests in tests/wire/dropped.txt to a new Apache Kafka 3.9.1 and writes its responses into the same file.
// The requests have versions that Apache Kafka 4 dropped.
//
//     node tests/wire/dropped.mjs HOST:PORT
//
// Each line has a name, the API key, the version, the request body and the response body.
import { readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';

const file = new URL('dropped.txt', import.meta.url);
const [host, port] = process.argv[2].split(':');

/** Sends a request on a new connection and returns the response body. */
function ask(key, version, body) {
  const head = Buffer.from([0, 0, 0, 0, 0, key, 0, version, 0, 0, 0, 7, 0, 1, 0x78]);
  const frame = Buffer.concat([head, Buffer.from(body, 'hex')]);
  frame.writeInt32BE(frame.length - 4);
  return new Promise((resolve, reject) => {
    const socket = connect({ host, port: Number(port) }, () => socket.write(frame));
    let received = Buffer.alloc(0);
    socket.on('data', (bytes) => {
      received = Buffer.concat([received, bytes]);
      if (received.length < 4 || received.length < 4 + received.readInt32BE()) return;
      socket.destroy();
      resolve(received.subarray(8).toString('hex'));
    });
    socket.on('error', reject);
    socket.on('end', () => reject(new Error('the connection was closed')));
  });
}

const lines = [];
for (const line of readFileSync(file, 'utf8').trim().split('\n')) {
  const [name, key, version, body] = line.split(' ');
  lines.push([name, key, version, body, await ask(Number(key), Number(version), body)].join(' '));
}
writeFileSync(file, `${lines.join('\n')}\n`);
