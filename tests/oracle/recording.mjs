// Records the requests and responses between nodes, for the tests of crates/broker that replay it
// (tests/it/recording.rs).
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { loadApis } from './schema.mjs';
import { REFERENCE } from './transcript.mjs';

const API_NAMES = new Map(Object.values(loadApis(REFERENCE)).map(({ key, name }) => [key, name]));

export class Recording {
  exchanges = [];
  start = Date.now();

  /**
   * `senderOf(clientId, api)` returns the id of the node that has sent a request. Without one, the request is not
   * recorded.
   */
  constructor(senderOf) {
    this.senderOf = senderOf;
  }

  /** Starts a recording proxy in front of the listener of the node `to`, and returns the proxy's port. */
  proxy(to, port) {
    const server = createServer((client) => {
      const node = connect(port, '127.0.0.1');
      const waiting = new Map();
      client.pipe(node).pipe(client);
      for (const [one, other] of [
        [client, node],
        [node, client],
      ]) {
        one.on('error', () => other.destroy());
        one.on('close', () => other.destroy());
      }
      client.on(
        'data',
        frames((request) => {
          const api = API_NAMES.get(request.readInt16BE());
          const from = this.senderOf(request.toString('latin1', 10, 10 + request.readInt16BE(8)), api);
          if (!from) return;
          const exchange = {
            requestedAt: Date.now() - this.start,
            from,
            to,
            api,
            version: request.readInt16BE(2),
            request: request.toString('hex'),
          };
          waiting.set(request.readInt32BE(4), exchange);
          this.exchanges.push(exchange);
        }),
      );
      node.on(
        'data',
        frames((response) => {
          const exchange = waiting.get(response.readInt32BE());
          if (exchange) {
            Object.assign(exchange, { respondedAt: Date.now() - this.start, response: response.toString('hex') });
          }
        }),
      );
    });
    return new Promise((resolve) => server.listen(0, '127.0.0.1', () => resolve(server.address().port)));
  }

  /** Writes the requests that got a response to the data file of a test. */
  write(name, voters, directories) {
    const exchanges = this.exchanges
      .filter(({ response }) => response)
      .sort((one, other) => one.respondedAt - other.respondedAt);
    const lines = exchanges.map(
      ({ requestedAt, respondedAt, from, to, api, version, request, response }) =>
        `${requestedAt} ${respondedAt} ${from} to ${to}: ${api} ${version}\n  ${request}\n  ${response}\n`,
    );
    const head = `# Recorded by tests/oracle/${name}.mjs. First the controllers, and the ids of the directories of the requesting nodes.
# Then the exchanges: the time of the request, the time of the response, and both messages.
${voters}
${directories.join()}
`;
    writeFileSync(new URL(`../../crates/broker/tests/it/${name}.txt`, import.meta.url), head + lines.join(''));
    console.log(`${lines.length} exchanges`);
  }
}

/** The id of a node's log directory. */
export const directoryOf = (node) =>
  readFileSync(join(node.logs, 'meta.properties'), 'utf8').match(/directory.id=(\S+)/)[1];

/** Calls `handle` with each frame of a stream, without its length. */
function frames(handle) {
  let rest = Buffer.alloc(0);
  return (chunk) => {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 4 && rest.length >= 4 + rest.readInt32BE()) {
      const end = 4 + rest.readInt32BE();
      handle(rest.subarray(4, end));
      rest = rest.subarray(end);
    }
  };
}
