// The settings with which kafkajs, librdkafka and Java connect to a listener.
import { brokersOf, type Addresses } from './addresses.js';
import { NAME, check, checkName, checkOptions } from './arguments.js';
import { encoder } from './bytes.js';
import { InvalidOptionError } from './errors.js';
import type { SASLOptions } from './kafka/types/config.js';
import type { ClusterSecurity } from './security.js';
import type { ClientSettings, ClientSettingsOptions } from './types.js';
import { describeClientSettings, type ListenerConfig } from './wasm/kafka_shore.js';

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
  const listener = security.listeners[index]!;
  const brokers = brokersOf(addresses, index);
  const pem = listener.hasTls ? findPem(security, listener, user) : undefined;
  const sasl = findLogin(security, listener, user, options.mechanism);
  const { java, librdkafka } = describeClientSettings({
    brokers,
    protocol: listener.protocol,
    mechanism: sasl?.mechanism,
    user,
    password: security.passwords.get(user ?? ''),
    ...pem,
  });
  const ssl = pem && (Object.keys(pem).length === 0 || pem);
  return { kafkajs: { brokers, ...(ssl && { ssl }), ...(sasl && { sasl }) }, librdkafka, java };
}

/** The CA, and the user's certificate if the listener asks for one. */
function findPem(
  { certificates }: ClusterSecurity,
  { name, clientAuth }: ListenerConfig,
  user: string | undefined,
): { ca?: string; cert?: string; key?: string } {
  const owners = [...(certificates?.clients.keys() ?? [])];
  if (clientAuth === 'required') checkName('client certificate', needUser(user, name), owners);
  const identity = clientAuth === 'none' ? undefined : certificates?.clients.get(user ?? '');
  return { ...(certificates?.ca && { ca: certificates.ca }), ...identity };
}

function findLogin(
  { passwords }: ClusterSecurity,
  listener: ListenerConfig,
  user: string | undefined,
  wanted: string | undefined,
): SASLOptions | undefined {
  const enabled = listener.mechanisms.map((name) => name.toLowerCase());
  if (wanted !== undefined) checkName('enabled mechanism', wanted, enabled);
  if (enabled.length === 0) return undefined;
  const username = needUser(user, listener.name);
  const canOnlyUseToken = !passwords.has(username) && enabled.includes('oauthbearer');
  const mechanism = wanted ?? (canOnlyUseToken ? 'oauthbearer' : enabled[0]!);
  if (mechanism === 'oauthbearer') {
    const value = `${base64Url({ alg: 'none' })}.${base64Url({ sub: username, exp: TOKEN_EXPIRY })}.`;
    return { mechanism, oauthBearerProvider: async () => ({ value }) };
  }
  checkName('user', username, [...passwords.keys()]);
  return { mechanism, username, password: passwords.get(username) } as SASLOptions;
}

function needUser(user: string | undefined, listener: string): string {
  if (user !== undefined) return user;
  throw new InvalidOptionError(`the listener ${listener} needs a user, as in clientSettings('alice')`);
}

function base64Url(json: object): string {
  const base64 = btoa(String.fromCharCode(...encoder.encode(JSON.stringify(json))));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
