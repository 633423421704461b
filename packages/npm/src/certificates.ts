// The certificates of a cluster in Node. `node:crypto` can sign but not issue certificates, so this file encodes them
// (RFC 5280). They do not expire in practice, because they are for tests.
import { X509Certificate, createHash, generateKeyPairSync, randomBytes, sign, type KeyObject } from 'node:crypto';
import { isIP } from 'node:net';
import { createSecureContext } from 'node:tls';

import { InvalidOptionError, messageOf } from './errors.js';
import type { Certificates, Identity } from './platform.js';
import type { TlsOptions } from './types.js';

const AUTHORITY_NAME = 'kafka-shore CA';
const BROKER_NAME = 'shore-broker';
const LOCAL_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** What the user's own certificates lack comes from a new CA, whose key never leaves the memory. */
export function createCertificates(own: TlsOptions | undefined, clientNames: readonly string[]): Certificates {
  const authority = new Authority();
  const identity = own && readIdentity(own);
  const ownCa = own?.ca === undefined ? undefined : textOf(own.ca);
  const trusted = ownCa === undefined ? [] : readOption('ca', () => parseCertificates(ownCa));
  if (trusted.length === 0 || clientNames.length > 0) trusted.push(authority.certificate);
  return {
    ca: identity ? ownCa : authority.certificate.toString(),
    clients: new Map(clientNames.map((name) => [name, authority.issue(name, CLIENT_AUTH, [])])),
    trusted: trusted.map(String),
    identityFor: (hosts) => identity ?? authority.issue(BROKER_NAME, SERVER_AUTH, [...hosts, ...LOCAL_HOSTS]),
    verifyClient(pem) {
      const chain = parseCertificates(pem);
      for (const [index, certificate] of chain.entries()) {
        if (trusted.some((ca) => isIssuedBy(certificate, ca))) return subjectOf(chain[0]!);
        const next = chain[index + 1];
        if (!next?.ca || !isIssuedBy(certificate, next)) break;
      }
      throw new Error('the cluster does not trust the client certificate; pass its CA as security.tls.ca');
    },
  };
}

/** The subject as Java writes it, which is the form of RFC 2253: the most specific name comes first. */
export function subjectOf(certificate: X509Certificate): string {
  // Node has escaped the values already. An empty subject is undefined.
  const names = (certificate.subject ?? '').split('\n').reverse();
  return names.map((name) => name.split(' + ').map(asInJava).join('+')).join(',');
}

function asInJava(attribute: string): string {
  const email = /^emailAddress=(.*)/.exec(attribute)?.[1];
  // RFC 2253 has no keyword for it, so Java writes the OID and the encoded value.
  if (email !== undefined) return `1.2.840.113549.1.9.1=#${der(IA5_STRING, Buffer.from(email)).toString('hex')}`;
  return attribute.replace(/^street=/, 'STREET=');
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

function readIdentity({ cert, key }: TlsOptions): Identity {
  const identity = { cert: textOf(cert), key: textOf(key) };
  readOption('cert', () => parseCertificates(identity.cert));
  readOption('key', () => createSecureContext(identity));
  return identity;
}

function readOption<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw new InvalidOptionError(`tls.${name} cannot be used: ${messageOf(error)}`);
  }
}

function parseCertificates(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (!blocks) throw new Error('it has no certificate; pass the contents of a PEM file, not its path');
  return blocks.map((block) => new X509Certificate(block));
}

function textOf(pem: string | Uint8Array): string {
  return typeof pem === 'string' ? pem : Buffer.from(pem).toString();
}

// The tags of DER.
const BOOLEAN = 0x01;
const INTEGER = 0x02;
const BIT_STRING = 0x03;
const OCTET_STRING = 0x04;
const OID = 0x06;
const UTF8_STRING = 0x0c;
const IA5_STRING = 0x16;
const UTC_TIME = 0x17;
const GENERALIZED_TIME = 0x18;
const SEQUENCE = 0x30;
const SET = 0x31;
// The tags of fields in a certificate.
const KEY_IDENTIFIER = 0x80;
const DNS_NAME = 0x82;
const IP_ADDRESS = 0x87;
const VERSION = 0xa0;
const EXTENSIONS = 0xa3;

// Encoded object identifiers.
const ECDSA_WITH_SHA256 = '2a8648ce3d040302';
const COMMON_NAME = '550403';
const SUBJECT_KEY_IDENTIFIER = '551d0e';
const KEY_USAGE = '551d0f';
const SUBJECT_ALT_NAME = '551d11';
const BASIC_CONSTRAINTS = '551d13';
const AUTHORITY_KEY_IDENTIFIER = '551d23';
const EXTENDED_KEY_USAGE = '551d25';
const SERVER_AUTH = '2b06010505070301';
const CLIENT_AUTH = '2b06010505070302';

// Key usages, each after its number of unused bits.
const DIGITAL_SIGNATURE = '0780';
const CERTIFICATE_SIGNING = '0204';

class Authority {
  readonly certificate: X509Certificate;
  readonly #keys = generateKeys();

  constructor() {
    this.certificate = this.#sign(AUTHORITY_NAME, this.#keys.publicKey, [
      criticalExtension(BASIC_CONSTRAINTS, der(SEQUENCE, der(BOOLEAN, hex('ff')), der(INTEGER, hex('00')))),
      criticalExtension(KEY_USAGE, der(BIT_STRING, hex(CERTIFICATE_SIGNING))),
    ]);
  }

  issue(name: string, usage: string, hosts: string[]): Identity {
    const { publicKey, privateKey } = generateKeys();
    const extensions = [
      criticalExtension(BASIC_CONSTRAINTS, der(SEQUENCE)),
      criticalExtension(KEY_USAGE, der(BIT_STRING, hex(DIGITAL_SIGNATURE))),
      extension(EXTENDED_KEY_USAGE, der(SEQUENCE, oid(usage))),
      extension(AUTHORITY_KEY_IDENTIFIER, der(SEQUENCE, der(KEY_IDENTIFIER, keyIdentifier(this.#keys.publicKey)))),
    ];
    const altNames = [...new Set(hosts)].map(altName);
    if (altNames.length > 0) extensions.push(extension(SUBJECT_ALT_NAME, der(SEQUENCE, ...altNames)));
    const cert = this.#sign(name, publicKey, extensions).toString();
    return { cert, key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) };
  }

  #sign(name: string, publicKey: KeyObject, extensions: Buffer[]): X509Certificate {
    const algorithm = der(SEQUENCE, oid(ECDSA_WITH_SHA256));
    const subjectKey = extension(SUBJECT_KEY_IDENTIFIER, der(OCTET_STRING, keyIdentifier(publicKey)));
    const contents = der(
      SEQUENCE,
      der(VERSION, der(INTEGER, hex('02'))),
      // The first byte keeps the serial number positive and its encoding minimal.
      der(INTEGER, hex('01'), randomBytes(15)),
      algorithm,
      distinguishedName(AUTHORITY_NAME),
      der(SEQUENCE, der(UTC_TIME, Buffer.from('750101000000Z')), der(GENERALIZED_TIME, Buffer.from('40960101000000Z'))),
      distinguishedName(name),
      publicKey.export({ type: 'spki', format: 'der' }),
      der(EXTENSIONS, der(SEQUENCE, subjectKey, ...extensions)),
    );
    const signature = der(BIT_STRING, hex('00'), sign('sha256', contents, this.#keys.privateKey));
    return new X509Certificate(der(SEQUENCE, contents, algorithm, signature));
  }
}

function generateKeys(): { publicKey: KeyObject; privateKey: KeyObject } {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' });
}

function keyIdentifier(publicKey: KeyObject): Buffer {
  const encoded = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(encoded).digest().subarray(0, 20);
}

function distinguishedName(commonName: string): Buffer {
  return der(SEQUENCE, der(SET, der(SEQUENCE, oid(COMMON_NAME), der(UTF8_STRING, Buffer.from(commonName)))));
}

function altName(host: string): Buffer {
  switch (isIP(host)) {
    case 4:
      return der(IP_ADDRESS, Buffer.from(host.split('.').map(Number)));
    case 6:
      return der(IP_ADDRESS, ipv6Bytes(host));
    default:
      return der(DNS_NAME, Buffer.from(host));
  }
}

function ipv6Bytes(address: string): Buffer {
  // A URL has no zone, and writes an embedded IPv4 address as two groups.
  const canonical = new URL(`http://[${address.replace(/%.*/, '')}]`).hostname.slice(1, -1);
  const digitsOf = (groups: string) => groups.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0'));
  const [head = '', tail = ''] = canonical.split('::').map(digitsOf);
  return hex(head + tail.padStart(32 - head.length, '0'));
}

function extension(id: string, value: Buffer): Buffer {
  return der(SEQUENCE, oid(id), der(OCTET_STRING, value));
}

function criticalExtension(id: string, value: Buffer): Buffer {
  return der(SEQUENCE, oid(id), der(BOOLEAN, hex('ff')), der(OCTET_STRING, value));
}

function oid(encoded: string): Buffer {
  return der(OID, hex(encoded));
}

function hex(digits: string): Buffer {
  return Buffer.from(digits, 'hex');
}

/** Encodes a value of less than 64 KiB. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const contents = Buffer.concat(parts);
  const { length } = contents;
  let prefix = [length];
  if (length > 0xff) prefix = [0x82, length >> 8, length & 0xff];
  else if (length > 0x7f) prefix = [0x81, length];
  return Buffer.concat([Buffer.from([tag, ...prefix]), contents]);
}
