import type { Buffer } from '../../types.js';
import type { Logger, logCreator, logLevel } from '../logger.js';

/** All times are milliseconds on the cluster's clock. */
export interface KafkaConfig {
  /** Ignored: every address connects to the cluster in this process. */
  brokers: string[] | BrokersFunction;
  /** Also the name of these clients in actions, such as `cut-link from=shop to=1`. */
  clientId?: string;
  connectionTimeout?: number;
  requestTimeout?: number;
  enforceRequestTimeout?: boolean;
  retry?: RetryOptions;
  logLevel?: logLevel;
  logCreator?: logCreator;
  /** Needed if the cluster has TLS, and without effect otherwise. Only `cert` and `key` are read. */
  ssl?: any;
  /** Needed if the cluster has logins, and without effect otherwise. */
  sasl?: SASLOptions | Mechanism;
  /** Refused: there is no network within a process. */
  socketFactory?: ISocketFactory;
  /** These two have no effect: a login has the `requestTimeout`, and is renewed after 85 to 95 % of its session. */
  authenticationTimeout?: number;
  reauthenticationThreshold?: number;
}

export type BrokersFunction = () => string[] | Promise<string[]>;

export interface RetryOptions {
  retries?: number;
  initialRetryTime?: number;
  /** The growth factor of the backoff, up to `maxRetryTime`. */
  multiplier?: number;
  maxRetryTime?: number;
  /** The jitter, as a fraction of the backoff. */
  factor?: number;
  /** Decides whether a consumer starts again after its last retry. */
  restartOnFailure?: (error: Error) => Promise<boolean>;
}

// Some of these options are not supported. Programs that set them only in production still compile.

export type ISocketFactory = (args: ISocketFactoryArgs) => any;
export type ISocketFactoryArgs = { host: string; port: number; ssl: any; onConnect: () => void };

type Login<Name> = { mechanism: Name; username: string; password: string };
export type SASLOptions =
  | Login<'plain'>
  | Login<'scram-sha-256'>
  | Login<'scram-sha-512'>
  | {
      mechanism: 'aws';
      authorizationIdentity: string;
      accessKeyId: string;
      secretAccessKey: string;
      sessionToken?: string;
    }
  | { mechanism: 'oauthbearer'; oauthBearerProvider(): Promise<OauthbearerProviderResponse> };
export type SASLMechanism = SASLOptions['mechanism'];
export type OauthbearerProviderResponse = { value: string };
export type Mechanism = { mechanism: string; authenticationProvider(args: AuthenticationProviderArgs): Authenticator };
export type Authenticator = { authenticate(): Promise<void> };

export interface AuthenticationProviderArgs {
  host: string;
  port: number;
  logger: Logger;
  saslAuthenticate<Result>(args: SaslAuthenticateArgs<Result>): Promise<Result | void>;
}

export interface SaslAuthenticateArgs<Result> {
  request: { encode(): Buffer | Promise<Buffer> };
  response?: { decode(bytes: Buffer): Buffer | Promise<Buffer>; parse(bytes: Buffer): Result };
}
