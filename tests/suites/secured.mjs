// A broker with a listener for each security protocol, and the certificates that its clients need.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort, jaasConfigs, OPEN_AUTHORIZER, SHORE } from '../oracle/brokers.mjs';
import { run } from '../programs.mjs';

/** The user of PLAIN and SCRAM. */
export const USER = { name: 'alice', password: 'alice-secret' };
/** The password of `client.p12`. */
export const KEYSTORE_PASSWORD = 'keystore-secret';

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];

/** All brokers share them. */
let certificates;

/**
 * Starts the broker with `start`. It has two more fields than other brokers: `ports`, by protocol, and `certificates`,
 * a directory.
 */
export async function startSecured(start, moreConfigs) {
  certificates ??= createCertificates();
  const ports = Object.fromEntries(await Promise.all(PROTOCOLS.map(async (name) => [name, await freePort()])));
  const controller = await freePort();
  const advertised = PROTOCOLS.map((name) => `${name}://127.0.0.1:${ports[name]}`).join();
  const configs = {
    listeners: `${advertised},CONTROLLER://127.0.0.1:${controller}`,
    'advertised.listeners': advertised,
    'listener.security.protocol.map': [...PROTOCOLS.map((name) => `${name}:${name}`), 'CONTROLLER:PLAINTEXT'].join(),
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': join(certificates, 'broker-keystore.pem'),
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': join(certificates, 'ca.pem'),
    ...jaasConfigs(['sasl_plaintext', 'sasl_ssl']),
    ...OPEN_AUTHORIZER,
    ...moreConfigs,
  };
  const broker = await start({ configs, controller, port: ports.PLAINTEXT });
  addScramUser(broker.address);
  return { ...broker, ports, certificates };
}

function addScramUser(address) {
  for (const mechanism of ['SCRAM-SHA-256', 'SCRAM-SHA-512']) {
    const change = `--alter --user ${USER.name} --add-config ${mechanism}=[password=${USER.password}]`;
    run('.', SHORE, ['kafka-configs', '--bootstrap-server', address, ...change.split(' ')]);
  }
}

/** Creates a CA and certificates for the broker and a client, in a directory that lasts as long as this process. */
function createCertificates() {
  const dir = mkdtempSync(join(tmpdir(), 'shore-certificates-'));
  process.once('exit', () => rmSync(dir, { recursive: true, force: true }));
  const openssl = (line) => run(dir, 'openssl', line.split(' '));
  const create = (name, options = '') =>
    openssl(`req -x509 -newkey rsa:2048 -nodes -subj /CN=${name} -keyout ${name}.key -out ${name}.pem${options}`);
  create('ca');
  const signed = ' -CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE';
  create('broker', `${signed} -addext subjectAltName=DNS:localhost,IP:127.0.0.1`);
  create('client', signed);

  const read = (file) => readFileSync(join(dir, file), 'utf8');
  writeFileSync(join(dir, 'broker-keystore.pem'), read('broker.key') + read('broker.pem'));
  // kafka-python expects this name.
  writeFileSync(join(dir, 'ca-cert'), read('ca.pem'));
  // librdkafka's tests load each format.
  for (const name of ['ca', 'client']) openssl(`x509 -in ${name}.pem -outform DER -out ${name}.der`);
  openssl('rsa -in client.key -outform DER -out client-key.der');
  openssl(
    `pkcs12 -export -in client.pem -inkey client.key -certfile ca.pem -out client.p12 -passout pass:${KEYSTORE_PASSWORD}`,
  );
  return dir;
}
