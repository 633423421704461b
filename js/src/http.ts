// The TCP port of the REST proxy, for `npx kafka-shore --http`.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Socket } from 'node:net';

import { ListenError, messageOf } from './errors.js';
import type { HttpResponse } from './host.js';
import { newestCluster } from './kafka/kafka.js';
import { checkHttpSender } from './wasm/kafka_shore.js';

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

// The same limits as in `shore serve`.
const MAX_BODY_BYTES = 4 << 20;
const MAX_CONNECTIONS = 256;
const TIMEOUT_MILLIS = 30_000;

/** Listens only on the loopback address, because the password is not encrypted. */
export async function listenForHttp(port: number, credentials: Credentials): Promise<Server> {
  const limits = { requestTimeout: TIMEOUT_MILLIS, headersTimeout: TIMEOUT_MILLIS, connectionsCheckingInterval: 1_000 };
  const anonymous = new Set<Socket>();
  const server = createServer(limits, async (request, response) => {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const refusal = checkSender(request, credentials);
    if (!refusal) anonymous.delete(request.socket);
    const unavailable = (error: unknown) => failure(503, messageOf(error));
    const { status, body } = refusal ?? (await respond(request, closed.signal).catch(unavailable));
    const challenge = status === 401 ? { 'WWW-Authenticate': 'Basic realm="kafka-shore"' } : {};
    response.writeHead(status, { 'Content-Type': 'application/json', ...challenge }).end(body);
  });
  limitConnections(server, anonymous);
  server.listen(port, '127.0.0.1');
  await once(server, 'listening').catch((error: unknown) => {
    throw new ListenError(`cannot listen on port ${port} of --http: ${messageOf(error)}`, error);
  });
  return server;
}

/** At the limit, closes the oldest unauthenticated connection, so that such connections cannot block the port. */
function limitConnections(server: Server, anonymous: Set<Socket>): void {
  const open = new Set<Socket>();
  const close = (socket: Socket) => {
    open.delete(socket);
    anonymous.delete(socket);
    socket.destroy();
  };
  server.on('connection', (socket: Socket) => {
    open.add(socket);
    anonymous.add(socket);
    socket.once('close', () => close(socket));
    const [oldest = socket] = anonymous;
    if (open.size > MAX_CONNECTIONS) close(oldest);
  });
}

function checkSender(request: IncomingMessage, { user, password }: Credentials): HttpResponse | undefined {
  const body = checkHttpSender(user, password, request.rawHeaders);
  return body === undefined ? undefined : { status: JSON.parse(body).status, body };
}

async function respond(request: IncomingMessage, closed: AbortSignal): Promise<HttpResponse> {
  if (request.headers['transfer-encoding']) return failure(411, 'Send the body with a Content-Length.');
  if (Number(request.headers['content-length']) > MAX_BODY_BYTES) {
    return failure(413, `The body has more than ${MAX_BODY_BYTES} bytes.`);
  }
  const body = Buffer.concat(await request.toArray());
  const host = await newestCluster();
  return host.requestHttp(request.method!, request.url!, request.rawHeaders, body, closed);
}

function failure(status: number, error: string): HttpResponse {
  return { status, body: JSON.stringify({ error, status }) };
}
