// Turns the `ssl.*` configs of a tool into the options of `node:tls`.
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import type { ConnectionOptions } from 'node:tls';

type Configs = Readonly<Record<string, string>>;

// Java's names come first, and then librdkafka's. Those that end with `location` name a file.
const CHAIN = [
  'ssl.keystore.certificate.chain',
  'ssl.keystore.location',
  'ssl.certificate.pem',
  'ssl.certificate.location',
];
const KEY = ['ssl.keystore.key', 'ssl.keystore.location', 'ssl.key.pem', 'ssl.key.location'];
const TRUSTSTORE = ['ssl.truststore.certificates', 'ssl.truststore.location', 'ssl.ca.pem', 'ssl.ca.location'];
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;

/** Throws if a config is invalid or not supported. */
export function readTlsOptions(configs: Configs, host: string): ConnectionOptions {
  if (configs['ssl.cipher.suites']) throw new Error('npx kafka-shore does not support ssl.cipher.suites; remove it');
  const enabled = configs['ssl.enabled.protocols'];
  const versions = VERSIONS.filter((version) => !enabled || enabled.includes(version));
  if (versions.length === 0) throw new Error('ssl.enabled.protocols needs TLSv1.2 or TLSv1.3');
  const skipsName = ['', 'none'].includes(configs['ssl.endpoint.identification.algorithm']?.trim() ?? 'https');
  return {
    ca: readPem(configs, TRUSTSTORE, 'ssl.truststore.type'),
    cert: readPem(configs, CHAIN, 'ssl.keystore.type'),
    key: readPem(configs, KEY, 'ssl.keystore.type'),
    passphrase: configs['ssl.key.password'],
    minVersion: versions[0],
    maxVersion: versions.at(-1),
    rejectUnauthorized: configs['enable.ssl.certificate.verification']?.trim() !== 'false',
    servername: isIP(host) ? undefined : host,
    ...(skipsName && { checkServerIdentity: () => undefined }),
  };
}

function readPem(configs: Configs, names: string[], typeConfig: string): string | undefined {
  const name = names.find((name) => configs[name]?.trim());
  if (name === undefined) return undefined;
  const value = configs[name]!.trim();
  const text = name.endsWith('location') ? readFileSync(value, 'utf8') : value;
  const blocks = [...text.matchAll(/(-----BEGIN [^-]+-----)([^-]+)(-----END [^-]+-----)/g)];
  if (blocks.length === 0) throw new Error(`${name} is not in the PEM format; convert JKS and PKCS12 with openssl`);
  const type = configs[typeConfig]?.trim() ?? 'PEM';
  if (type.toUpperCase() !== 'PEM') throw new Error(`${typeConfig} is ${type}; set it to PEM`);
  // In a properties file, PEM text often has spaces in place of its line breaks.
  return blocks.map(([, begin, body, end]) => `${begin}\n${body!.trim().replace(/\s+/g, '\n')}\n${end}\n`).join('');
}
