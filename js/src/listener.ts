import type { Server, Socket } from 'node:net';

import { InvalidOptionError, ListenError, messageOf } from './errors.js';
import type { ClusterHost, Peer } from './host.js';
import type { Listener, ListenOptions } from './types.js';

/** The listener stops reading from a client while more than this many response bytes are buffered for it. */
const MAX_UNREAD_BYTES = 1 << 20;

/** Listens on a port for the clients of one broker. */
export async function listen(
  net: typeof import('node:net'),
  host: ClusterHost,
  broker: number,
  options: ListenOptions,
): Promise<Listener> {
  const { port = 0, host: address = '127.0.0.1', maxConnections = 1000, idleMillis = 600_000 } = options;
  if (!Number.isInteger(port) || port < 0 || port > 65_535) {
    throw new InvalidOptionError(`a port is a number from 0 to 65535, not '${String(port)}'`);
  }
  const sockets = new Set<Socket>();
  const server = net.createServer({ noDelay: true, keepAlive: true }, (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    attach(host, broker, socket, idleMillis);
  });
  server.maxConnections = maxConnections;
  await bind(server, port, address);
  const bound = server.address() as { address: string; port: number };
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

function attach(host: ClusterHost, broker: number, socket: Socket, idleMillis: number): void {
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
  const connection = host.connect(peer, broker, socket.remoteAddress ?? 'unknown', isHeld);
  socket.on('data', (bytes) => host.write(connection, bytes));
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
