// The options `ssl` and `sasl`. Each has an effect only if the cluster's first listener needs it, so that a production
// config runs unchanged on a cluster with less security.
import { ErrorCode } from '../error-codes.js';
import { messageOf } from '../errors.js';
import type { ClusterSecurity } from '../security.js';
import type { Login, Retry } from '../wasm/kafka_shore.js';
import { KafkaJSConnectionError, KafkaJSSASLAuthenticationError } from './errors.js';
import { errorOf } from './failures.js';
import { retriesExceeded } from './retry.js';
import type { KafkaConfig } from './types/config.js';

export type Credentials = Pick<KafkaConfig, 'ssl' | 'sasl'>;

/** The fields of all mechanisms. */
interface Sasl {
  readonly mechanism?: unknown;
  readonly username?: unknown;
  readonly password?: unknown;
  oauthBearerProvider?(): Promise<{ value?: unknown; extensions?: Record<string, unknown> } | undefined>;
}

/** Throws at once what kafkajs would throw after its retries, if the listener would refuse the client. */
export function readLogin(
  security: ClusterSecurity | undefined,
  { ssl, sasl }: Credentials,
  retry: Retry,
): Login | undefined {
  const listener = security?.listeners[0];
  if (!listener || listener.protocol === 'PLAINTEXT') return undefined;
  const refusal = (reason: string) => retriesExceeded(new KafkaJSConnectionError(`Connection error: ${reason}`), retry);
  const login: Login = { hasTls: listener.hasTls, username: '', password: '' };
  try {
    login.subject = security.handshake(listener, ssl);
  } catch (error) {
    throw refusal(messageOf(error));
  }
  if (listener.mechanisms.length === 0) return login;
  if (!sasl) throw refusal(`the listener ${listener.name} needs a login; set the option sasl`);
  return { ...login, ...readSasl(sasl, listener.mechanisms) };
}

/** Calls the program's `oauthBearerProvider`. Returns the token with its extensions, as in RFC 7628. */
export async function fetchToken({ sasl }: Credentials): Promise<string> {
  const token = await (sasl as Sasl).oauthBearerProvider!();
  if (token?.value == null)
    throw new KafkaJSSASLAuthenticationError('oauthBearerProvider must return { value: token }');
  const extensions = Object.entries(token.extensions ?? {}).map(([name, value]) => `${name}=${value}`);
  return [token.value, ...extensions].join('\x01');
}

function readSasl(sasl: Sasl, enabled: string[]): Partial<Login> {
  const mechanism = String(sasl.mechanism).toUpperCase();
  if (!enabled.includes(mechanism)) {
    throw errorOf({
      code: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
      type: 'UNSUPPORTED_SASL_MECHANISM',
      message: `The broker does not support the SASL mechanism ${mechanism}. Use ${enabled.join(' or ')}.`,
      isRetriable: false,
    });
  }
  if (mechanism === 'OAUTHBEARER') {
    if (typeof sasl.oauthBearerProvider === 'function') return { mechanism };
    throw new KafkaJSSASLAuthenticationError('SASL OAUTHBEARER needs the function sasl.oauthBearerProvider');
  }
  if (sasl.username == null || sasl.password == null) {
    throw new KafkaJSSASLAuthenticationError(`SASL ${mechanism} needs sasl.username and sasl.password`);
  }
  return { mechanism, username: String(sasl.username), password: String(sasl.password) };
}
