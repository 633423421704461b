// The TCP ports of the page, the REST proxy, the schema registry and Kafka Connect.

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { clearTimeout, setTimeout } from 'node:timers';

import { ListenError, messageOf } from './errors.js';
import type { ClusterHost, HttpResponse } from './host.js';
import type { HttpListener, HttpService } from './platform.js';
import { checkHttpSender, httpError, httpLimits, type HttpLimits } from './wasm/kafka_shore.js';

/** jsdom hides the response, and reports only a network error. */
const JSDOM_WARNING =
  'kafka-shore: a request from jsdom was refused, like one from a web site. See kafka-shore/guides/schema-registry.md.';

/** The port does not keep the process alive. Without a host, it serves only the files of the page. */
export async function listenForHttp(host: ClusterHost | undefined, service: HttpService): Promise<HttpListener> {
  const limits = httpLimits();
  const serverOptions = {
    maxHeaderSize: limits.headBytes,
    requestTimeout: limits.timeoutMillis,
    headersTimeout: limits.timeoutMillis,
    connectionsCheckingInterval: 1_000,
  };
  const address = service.host ?? '127.0.0.1';
  const urlHost = hostForUrl(address);
  const allowedHosts = [urlHost, ...(service.allowedHosts ?? [])];
  const anonymous = new Set<Socket>();
  const largeRequests = new Set<IncomingMessage>();
  let unsentBytes = 0;
  const server = createServer(serverOptions, async (request, response) => {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    const refusal = checkSender(request, service, allowedHosts);
    if (refusal && request.headers['user-agent']?.includes('jsdom')) console.warn(JSDOM_WARNING);
    const isForFile = service.page !== undefined && !request.url!.startsWith('/api/');
    if (!refusal && isForFile) {
      // A file needs no token, so the connection stays anonymous.
      const file = await service.page.respond(request.url!);
      const missing = failure(404, 'The page has no such file.').body;
      return void response.writeHead(file ? 200 : 404, file?.headers).end(file?.body ?? missing);
    }
    if (!refusal) anonymous.delete(request.socket);
    const unavailable = (error: unknown) => failure(503, messageOf(error));
    const serve = async (): Promise<HttpResponse> => {
      const body = await readBody(request, largeRequests, limits);
      if (!Buffer.isBuffer(body)) return body;
      if (unsentBytes > limits.unsentBytes.max) return toResponse(limits.unsentBytes.refusal);
      if (service.reset && request.url === '/reset') return service.reset(request.method!);
      return host ? respond(host, service, request, body, closed.signal) : failure(404, 'No cluster runs here.');
    };
    const { status, body } = refusal ?? (await serve().catch(unavailable));
    // Discard the rest of a refused body, or the client could not finish sending it.
    request.resume();
    const challenge = status === 401 ? { 'WWW-Authenticate': 'Basic realm="kafka-shore"' } : {};
    largeRequests.delete(request);
    if (closed.signal.aborted) return;
    // A client that does not read its response must not keep it in memory.
    const deadline = setTimeout(() => response.destroy(), limits.timeoutMillis).unref();
    unsentBytes += body.length;
    response.once('close', () => {
      clearTimeout(deadline);
      unsentBytes -= body.length;
    });
    response.writeHead(status, { 'Content-Type': 'application/json', ...challenge }).end(body);
  });
  limitConnections(server, anonymous, limits.connections);
  server.listen(service.port ?? 0, address);
  await once(server, 'listening').catch((error: unknown) => {
    throw new ListenError(`cannot listen on port ${service.port ?? 0} of ${service.title}: ${messageOf(error)}`, error);
  });
  server.on('connection', (socket) => socket.unref()).unref();
  const { port } = server.address() as AddressInfo;
  return {
    port,
    url: `http://${urlHost}:${port}`,
    hold: () => void server.ref(),
    close: () => server.close().closeAllConnections(),
  };
}

function hostForUrl(address: string): string {
  if (address === '0.0.0.0' || address === '::') return '127.0.0.1';
  return address.includes(':') ? `[${address}]` : address;
}

/** At the limit, closes the oldest unauthenticated connection, so that such connections cannot block the port. */
function limitConnections(server: Server, anonymous: Set<Socket>, max: number): void {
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
    if (open.size > max) close(oldest);
  });
}

function checkSender(
  request: IncomingMessage,
  { credentials, page }: HttpService,
  allowedHosts: string[],
): HttpResponse | undefined {
  const { method, url, rawHeaders } = request;
  const { user, password } = credentials ?? {};
  const body = checkHttpSender(
    method!,
    url!,
    rawHeaders,
    user,
    password,
    allowedHosts,
    page ? [page.token, page.startId] : [],
  );
  return body === undefined ? undefined : toResponse(body);
}

/** Returns the body, or the refusal. The size of a chunked body is only known at its end. */
async function readBody(
  request: IncomingMessage,
  largeRequests: Set<IncomingMessage>,
  limits: HttpLimits,
): Promise<Buffer | HttpResponse> {
  const earlyRefusal = admit(request, Number(request.headers['content-length'] ?? 0), largeRequests, limits);
  if (earlyRefusal) return earlyRefusal;
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    length += chunk.length;
    const refusal = admit(request, length, largeRequests, limits);
    if (refusal) return refusal;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Refuses a body that is too large, or that arrives while too many large ones are buffered. */
function admit(
  request: IncomingMessage,
  length: number,
  largeRequests: Set<IncomingMessage>,
  limits: HttpLimits,
): HttpResponse | undefined {
  if (length > limits.bodyBytes.max) return toResponse(limits.bodyBytes.refusal);
  if (length <= limits.largeRequestBytes || largeRequests.has(request)) return undefined;
  if (largeRequests.size >= limits.largeRequests.max) return toResponse(limits.largeRequests.refusal);
  largeRequests.add(request);
  return undefined;
}

async function respond(
  host: ClusterHost,
  service: HttpService,
  request: IncomingMessage,
  body: Buffer,
  closed: AbortSignal,
): Promise<HttpResponse> {
  // The first Host header selects the service, which the client must not choose.
  const headers = ['Host', service.name, ...request.rawHeaders];
  return host.requestHttp({
    method: request.method!,
    path: request.url!,
    headers,
    body,
    signal: closed,
    isFromSocket: true,
  });
}

function failure(status: number, message: string): HttpResponse {
  return toResponse(httpError(status, message));
}

/** The JSON of an error has its status. */
function toResponse(body: string): HttpResponse {
  return { status: JSON.parse(body).status, body };
}
