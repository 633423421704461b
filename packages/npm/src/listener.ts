import { createServer, type Server, type Socket } from 'node:net';
import * as tls from 'node:tls';

import { subjectOf } from './certificates.js';
import { InvalidOptionError, ListenError, messageOf } from './errors.js';
import type { ClusterHost, Peer } from './host.js';
import type { ListenTarget } from './platform.js';
import type { Listener, ListenOptions } from './types.js';

/** The listener stops reading from a client while more than this many response bytes are buffered for it. */
const MAX_UNREAD_BYTES = 1 << 20;
const HANDSHAKE_TIMEOUT_MILLIS = 30_000;
const SOCKET_OPTIONS = { noDelay: true, keepAlive: true };

/** Listens on a port for one listener of a broker. */
export async function listen(host: ClusterHost, target: ListenTarget, options: ListenOptions): Promise<Listener> {
  const { port = 0, host: address = '127.0.0.1', maxConnections = 1000, idleMillis = 600_000 } = options;
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new InvalidOptionError(`a port is a number from 0 to 65535, not '${String(port)}'`);
  }
  const sockets = new Set<Socket>();
  const accept = (socket: Socket, subject?: string) => attach(host, target, socket, subject, idleMillis);
  const server = target.listener.hasTls ? createTlsServer(host, target, accept) : createServer(SOCKET_OPTIONS, accept);
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  server.maxConnections = maxConnections;
  await bind(server, port, address);
  const bound = server.address() as { address: string; port: number };
  if (server instanceof tls.Server) {
    // Only now is the address known that the certificate has to name.
    const identity = target.certificates!.identityFor([target.listener.advertisedHost || bound.address]);
    server.setSecureContext({ ...identity, ca: target.certificates!.trusted });
  }
  let closing: Promise<void> | undefined;
  return {
    host: bound.address,
    port: bound.port,
    close() {
      closing ??= new Promise((resolve) => {
        server.close(() => resolve());
        for (const socket of sockets) socket.destroy();
      });
      return closing;
    },
  };
}

/** Calls `accept` after each successful handshake, with the subject of the client's certificate. */
function createTlsServer(
  host: ClusterHost,
  { listener }: ListenTarget,
  accept: (socket: Socket, subject?: string) => void,
): tls.Server {
  let lastReason: string | undefined;
  const refuse = (socket: Socket, reason: string): void => {
    // A client retries many times.
    if (reason !== lastReason) host.log(`a TLS handshake on the listener ${listener.name} has failed: ${reason}`);
    lastReason = reason;
    socket.destroy();
  };
  const requestCert = listener.clientAuth !== 'none';
  const options = { requestCert, rejectUnauthorized: false, handshakeTimeout: HANDSHAKE_TIMEOUT_MILLIS };
  const server = tls.createServer({ ...SOCKET_OPTIONS, ...options }, (socket) => {
    const certificate = socket.getPeerX509Certificate();
    if (!certificate && listener.clientAuth === 'required') refuse(socket, 'the client has no certificate');
    else if (certificate && !socket.authorized)
      refuse(socket, `the client's certificate: ${socket.authorizationError}`);
    else accept(socket, certificate && subjectOf(certificate));
  });
  return server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    // A health check closes its connection without a handshake.
    if (error.code === 'ECONNRESET') socket.destroy();
    else refuse(socket, error.code ?? error.message);
  });
}

function attach(
  host: ClusterHost,
  { broker, index }: ListenTarget,
  socket: Socket,
  subject: string | undefined,
  idleMillis: number,
): void {
  let isMuted = false;
  const updateFlow = (): void => {
    if (isMuted || socket.writableLength > MAX_UNREAD_BYTES) socket.pause();
    else socket.resume();
  };
  const peer: Peer = {
    data(bytes) {
      if (!socket.write(bytes)) updateFlow();
    },
    ended: () => socket.destroySoon(),
    mute(muted) {
      isMuted = muted;
      updateFlow();
    },
  };
  // The TCP socket already keeps the process alive.
  const isHeld = false;
  // ACLs name an IPv4 client by its own address, also on a socket for IPv6.
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? 'unknown';
  const connection = host.connect(peer, { broker, listener: index, address, subject }, isHeld);
  socket.on('data', (bytes: Buffer) => host.write(connection, bytes));
  socket.on('drain', updateFlow);
  socket.on('end', () => host.disconnect(connection));
  socket.on('close', () => host.disconnect(connection));
  // Node emits 'close' after each error.
  socket.on('error', () => undefined);
  socket.setTimeout(idleMillis, () => socket.destroy());
}

function bind(server: Server, port: number, address: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', (error: NodeJS.ErrnoException) =>
      reject(new ListenError(describeBindFailure(error, port, address), error)),
    );
    server.listen(port, address, () => resolve());
  });
}

function describeBindFailure(error: NodeJS.ErrnoException, port: number, address: string): string {
  switch (error.code) {
    case 'EADDRINUSE':
      return `port ${port} on ${address} is in use by another program; choose another port, or 0 for a free one`;
    case 'EACCES':
      return `port ${port} on ${address} needs more privileges than this process has; choose one above 1023`;
    case 'EADDRNOTAVAIL':
    case 'ENOTFOUND':
      return `${address} is not an address of this machine`;
    default:
      return `cannot listen on ${address}:${port}: ${messageOf(error)}`;
  }
}
