// The addresses of the listeners. The configs describe the first broker, and the ports of the others count up from there.
import { InvalidOptionError, ListenError } from './errors.js';
import type { ClusterHost } from './host.js';
import { currentPlatform } from './platform.js';
import { DEFAULT_PORT, type ClusterSecurity } from './security.js';
import type { Listener, ListenOptions } from './types.js';
import type { Address, ListenerConfig } from './wasm/kafka_shore.js';

export const MAX_BROKERS = 100;
const MAX_PORT = 65_535;

/** For each broker, the address of each listener. */
export type Addresses = Address[][];

/** The addresses of a cluster without TCP ports. */
export function inProcessAddresses({ listeners }: ClusterSecurity, brokers: number, defaultHost: string): Addresses {
  const firstPorts = listeners.map(({ port }, index) => port || DEFAULT_PORT + index * MAX_BROKERS);
  const problem = findPortProblem(firstPorts, brokers);
  if (problem) throw new InvalidOptionError(problem);
  return Array.from({ length: brokers }, (_, offset) =>
    listeners.map((listener, index) => addressOf(listener, offset, defaultHost, firstPorts[index]! + offset)),
  );
}

/** Opens a TCP port for each listener of each broker. The options about addresses apply to the first listener. */
export async function openPorts(
  host: ClusterHost,
  security: ClusterSecurity,
  brokers: number,
  options: ListenOptions,
): Promise<{ ports: Listener[]; addresses: Addresses }> {
  const usesFreePorts = options.port === 0 || (options.port === undefined && !security.hasOwnPorts);
  const firstPorts = security.listeners.map(({ port }) => (usesFreePorts ? 0 : port));
  if (options.port) firstPorts[0] = options.port;
  const problem = findPortProblem(firstPorts, brokers);
  if (problem) throw new ListenError(problem);
  const ports: Listener[] = [];
  const open = async (offset: number, index: number): Promise<Address> => {
    const listener = { ...security.listeners[index]! };
    if (index === 0) listener.advertisedHost = options.advertisedHost ?? listener.advertisedHost;
    const port = firstPorts[index] ? firstPorts[index] + offset : 0;
    const target = { broker: offset + 1, index, listener, certificates: security.certificates };
    const opened = await currentPlatform().listen(host, target, {
      ...options,
      port,
      host: listener.host || options.host,
    });
    ports.push(opened);
    const address = addressOf(listener, offset, reachableHost(opened.host), opened.port);
    return index === 0 && options.advertisedPort ? { ...address, port: options.advertisedPort + offset } : address;
  };
  try {
    const addresses: Addresses = [];
    for (let offset = 0; offset < brokers; offset += 1) {
      const ofBroker = [];
      for (const index of security.listeners.keys()) ofBroker.push(await open(offset, index));
      addresses.push(ofBroker);
    }
    return { ports, addresses };
  } catch (error) {
    await closeAll(ports);
    throw error;
  }
}

/** Clients of a single broker may use any address, so an unknown one leads to the first listener of broker 1. */
export function findListener(addresses: Addresses, host: string, port: number): { broker: number; index: number } {
  for (const [offset, ofBroker] of addresses.entries()) {
    const index = ofBroker.findIndex((address) => address.host === host && address.port === port);
    if (index >= 0) return { broker: offset + 1, index };
  }
  return { broker: 1, index: 0 };
}

/** `HOST:PORT` of each broker, for the listener with this index. */
export function brokersOf(addresses: Addresses, index: number): string[] {
  return addresses.map((ofBroker) => `${ofBroker[index]!.host}:${ofBroker[index]!.port}`);
}

export async function closeAll(listeners: readonly Listener[]): Promise<void> {
  await Promise.all(listeners.map((listener) => listener.close()));
}

function addressOf(listener: ListenerConfig, offset: number, defaultHost: string, listenPort: number): Address {
  const hasOwnAdvertisedPort = listener.advertisedPort !== 0 && listener.advertisedPort !== listener.port;
  const port = hasOwnAdvertisedPort ? listener.advertisedPort + offset : listenPort;
  return { host: listener.advertisedHost || defaultHost, port, listenPort };
}

function findPortProblem(firstPorts: number[], brokers: number): string | undefined {
  const fixed = firstPorts.filter((port) => port !== 0).sort((one, other) => one - other);
  for (const [index, port] of fixed.entries()) {
    const next = fixed[index + 1];
    if (port + brokers - 1 > MAX_PORT)
      return `${brokers} brokers need consecutive ports, so choose a port below ${port}.`;
    if (next !== undefined && next < port + brokers) {
      return `Each listener needs a port for each broker, so ${port} and ${next} must be at least ${brokers} apart.`;
    }
  }
  return undefined;
}

/** A host that clients can connect to, even if the listener accepts connections on all addresses. */
function reachableHost(host: string): string {
  return host === '0.0.0.0' || host === '::' ? 'localhost' : host;
}
