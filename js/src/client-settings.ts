// The settings with which kafkajs, librdkafka and Java connect to a listener.
import { brokersOf, type Addresses } from './addresses.js';
import { NAME, check, checkName, checkOptions } from './arguments.js';
import { encoder } from './bytes.js';
import { InvalidOptionError } from './errors.js';
import type { SASLOptions } from './kafka/types/config.js';
import type { Identity } from './platform.js';
import type { ClusterSecurity } from './security.js';
import type { ClientSettings, ClientSettingsOptions } from './types.js';

/** SCRAM comes first, because it does not reveal the password on a listener without TLS. */
const MECHANISMS = ['scram-sha-512', 'scram-sha-256', 'plain', 'oauthbearer'] as const;
/** 2100-01-01, in seconds since 1970. */
const TOKEN_EXPIRY = 4_102_444_800;

export function createClientSettings(
  security: ClusterSecurity,
  addresses: Addresses,
  user: string | undefined,
  options: ClientSettingsOptions,
): ClientSettings {
  if (user !== undefined) check('a user', user, NAME);
  checkOptions(options, { mechanism: NAME, listener: NAME });
  const names = security.listeners.map(({ name }) => name);
  const name = options.listener?.toUpperCase() ?? names[0]!;
  checkName('listener', name, names);
  const index = names.indexOf(name);
  const { protocol, hasTls, clientAuth, mechanisms } = security.listeners[index]!;
  const brokers = brokersOf(addresses, index);
  const common = { 'bootstrap.servers': brokers.join(','), 'security.protocol': protocol };
  const settings: ClientSettings = { kafkajs: { brokers }, librdkafka: { ...common }, java: { ...common } };
  if (hasTls) {
    const clients = security.certificates?.clients ?? new Map<string, Identity>();
    if (clientAuth === 'required') checkName('client certificate', needUser(user, name), [...clients.keys()]);
    addTls(settings, security.certificates?.ca, clientAuth === 'none' ? undefined : clients.get(user ?? ''));
  }
  const enabled = MECHANISMS.filter((mechanism) => mechanisms.includes(mechanism.toUpperCase()));
  if (options.mechanism !== undefined) checkName('enabled mechanism', options.mechanism, enabled);
  if (enabled.length === 0) return settings;
  const username = needUser(user, name);
  const password = security.passwords.get(username);
  const canOnlyUseToken = password === undefined && enabled.includes('oauthbearer');
  const mechanism = options.mechanism ?? (canOnlyUseToken ? 'oauthbearer' : enabled[0]!);
  if (mechanism === 'oauthbearer') {
    addToken(settings, username);
  } else {
    checkName('user', username, [...security.passwords.keys()]);
    addPassword(settings, { mechanism, username, password: password! });
  }
  return settings;
}

function needUser(user: string | undefined, listener: string): string {
  if (user !== undefined) return user;
  throw new InvalidOptionError(`the listener ${listener} needs a user, as in clientSettings('alice')`);
}

function addTls({ kafkajs, librdkafka, java }: ClientSettings, ca: string | undefined, identity?: Identity): void {
  kafkajs.ssl = ca || identity ? { ...(ca && { ca }), ...identity } : true;
  if (ca) {
    librdkafka['ssl.ca.pem'] = ca;
    java['ssl.truststore.type'] = 'PEM';
    java['ssl.truststore.certificates'] = ca;
  }
  if (identity) {
    librdkafka['ssl.certificate.pem'] = identity.cert;
    librdkafka['ssl.key.pem'] = identity.key;
    java['ssl.keystore.type'] = 'PEM';
    java['ssl.keystore.certificate.chain'] = identity.cert;
    java['ssl.keystore.key'] = identity.key;
  }
}

function addPassword(
  { kafkajs, librdkafka, java }: ClientSettings,
  sasl: Extract<SASLOptions, { password: string }>,
): void {
  const module = sasl.mechanism === 'plain' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule';
  kafkajs.sasl = sasl;
  librdkafka['sasl.mechanism'] = sasl.mechanism.toUpperCase();
  librdkafka['sasl.username'] = sasl.username;
  librdkafka['sasl.password'] = sasl.password;
  java['sasl.mechanism'] = sasl.mechanism.toUpperCase();
  java['sasl.jaas.config'] = jaasConfig(module, `username=${quote(sasl.username)} password=${quote(sasl.password)}`);
}

function addToken({ kafkajs, librdkafka, java }: ClientSettings, user: string): void {
  const value = `${base64Url({ alg: 'none' })}.${base64Url({ sub: user, exp: TOKEN_EXPIRY })}.`;
  kafkajs.sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) };
  librdkafka['sasl.mechanism'] = 'OAUTHBEARER';
  librdkafka['enable.sasl.oauthbearer.unsecure.jwt'] = 'true';
  librdkafka['sasl.oauthbearer.config'] = `principal=${user}`;
  java['sasl.mechanism'] = 'OAUTHBEARER';
  java['sasl.jaas.config'] = jaasConfig(
    'oauthbearer.OAuthBearerLoginModule',
    `unsecuredLoginStringClaim_sub=${quote(user)}`,
  );
}

function jaasConfig(module: string, options: string): string {
  return `org.apache.kafka.common.security.${module} required ${options};`;
}

function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}

function base64Url(json: object): string {
  const base64 = btoa(String.fromCharCode(...encoder.encode(JSON.stringify(json))));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
