// What `npx kafka-shore` reads, writes and prints for a secured cluster.
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { InvalidOptionError, messageOf } from './errors.js';
import type { ClusterSecurity } from './security.js';
import type { SecurityOptions } from './types.js';
import { accessLog, describeClientSettings, type ServeOptions } from './wasm/kafka_shore.js';

type Log = (line: string) => void;

/** The other security options are a part of the configs already. */
export function readSecurityOptions({
  users,
  clientCertificates,
  tlsCert,
  tlsKey,
  tlsCa,
}: ServeOptions): SecurityOptions {
  const ca = tlsCa === null ? undefined : readFile(tlsCa);
  return {
    ...(users.length > 0 && { users: Object.fromEntries(users) }),
    ...(clientCertificates.length > 0 && { clientCertificates }),
    ...(tlsCert !== null && tlsKey !== null && { tls: { cert: readFile(tlsCert), key: readFile(tlsKey), ca } }),
  };
}

/**
 * Logs the settings for the clients of each secured listener, and writes their files. `brokers` has the addresses of
 * each listener. Returns the text to append to the `shore ready` line.
 */
export function publishSettings(
  options: ServeOptions,
  security: ClusterSecurity,
  brokers: string[][],
  log: Log,
): string {
  const write = createFileWriter();
  const { certificates } = security;
  const ownCa = options.tlsCa === null ? undefined : resolve(options.tlsCa);
  const ca = ownCa ?? (certificates?.ca && write('ca.pem', certificates.ca));
  const keystores = [...(certificates?.clients ?? [])].map(([name, { cert, key }]) =>
    write(`client-${name}.pem`, key + cert),
  );
  const [user, password] = options.users[0] ?? [];
  let words = '';
  for (const [index, { name, protocol, hasTls, clientAuth, mechanisms }] of security.listeners.entries()) {
    if (protocol === 'PLAINTEXT') continue;
    const placeholder = clientAuth === 'required' ? 'KEY_AND_CERTIFICATE.pem' : undefined;
    const files = hasTls ? { caFile: ca, keystoreFile: keystores[0] ?? placeholder } : {};
    const settings = describeClientSettings({
      brokers: brokers[index]!,
      protocol,
      mechanism: mechanisms[0],
      user,
      password,
      ...files,
    });
    const file = write(`${name.toLowerCase().replace(/[/\\]/g, '_')}.properties`, settings.properties);
    log(
      `settings for the clients of listener ${name}:${settings.text}\n  Kafka's tools:\n    --command-config ${file}`,
    );
    if (index === 0) words = `${files.caFile ? ` ca=${files.caFile}` : ''} command-config=${file}`;
  }
  return words;
}

/** Logs who can get in, and warns of ways around the logins. `args` is the command line with these options. */
export function logAccess(args: string[], { data }: ServeOptions, log: Log): void {
  const hasTlsFiles = data !== null && existsSync(join(data, 'tls'));
  const mode = data === null || process.platform === 'win32' ? 0 : statSync(data).mode;
  for (const line of accessLog(args, hasTlsFiles, mode)) log(line);
}

/** The files have passwords and keys, so only their owner can read them, and they end with the process. */
function createFileWriter(): (name: string, text: string) => string {
  let directory: string | undefined;
  process.once('exit', () => directory && rmSync(directory, { recursive: true, force: true }));
  return (name, text) => {
    directory ??= mkdtempSync(join(tmpdir(), 'kafka-shore-'));
    writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
}

function readFile(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    throw new InvalidOptionError(`cannot read ${path}: ${messageOf(error)}`);
  }
}
