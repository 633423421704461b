/** The base of this package's errors, except the `KafkaJS` errors of clients. `code` identifies the kind of error. */
export class KafkaShoreError extends Error {
  readonly code: string;

  constructor(code: string, message: string, options?: { cause?: unknown }) {
    super(message);
    if (options && 'cause' in options) (this as { cause?: unknown }).cause = options.cause;
    this.code = code;
    this.name = new.target.name;
  }
}

/** The first argument of `create` is not the URI of a store. */
export class InvalidUriError extends KafkaShoreError {
  constructor(message: string) {
    super('INVALID_URI', message);
  }
}

/** An option of a call or of the command line is invalid. */
export class InvalidOptionError extends KafkaShoreError {
  constructor(message: string) {
    super('INVALID_OPTION', message);
  }
}

/** This runtime lacks something that the call needs, such as a file system in a browser. */
export class UnsupportedError extends KafkaShoreError {
  constructor(message: string) {
    super('UNSUPPORTED', message);
  }
}

/** The process or page that holds a store's lock. */
export interface StoreHolder {
  /** For messages: `process 4242 on build-7`, or `the page https://...`. */
  readonly description: string;
  readonly pid?: number;
  readonly host?: string;
  /** When the holder opened the store, in milliseconds since 1970. */
  readonly since?: number;
}

/** Another cluster has the store open. Two writers would corrupt the store. */
export class StoreLockedError extends KafkaShoreError {
  readonly uri: string;
  readonly holder: StoreHolder;

  constructor(uri: string, holder: StoreHolder) {
    const since = holder.since === undefined ? '' : ` since ${new Date(holder.since).toISOString()}`;
    super('STORE_LOCKED', `${uri} is in use by ${holder.description}${since}. Close it there, or open another store.`);
    this.uri = uri;
    this.holder = holder;
  }
}

/** A newer release of kafka-shore wrote the store. */
export class StoreVersionError extends KafkaShoreError {
  constructor(message: string) {
    super('STORE_VERSION', message);
  }
}

/** The store cannot be opened or written, or its files are incompatible with the broker. */
export class StoreFailedError extends KafkaShoreError {
  constructor(message: string, cause?: unknown) {
    super('STORE_FAILED', message, { cause });
  }
}

/** The cluster is closed or being reset. */
export class ClosedError extends KafkaShoreError {
  constructor(message = 'This cluster is closed. Create another one with KafkaShore.create().') {
    super('CLOSED', message);
  }
}

/** The cluster cannot listen on the port. */
export class ListenError extends KafkaShoreError {
  constructor(message: string, cause?: unknown) {
    super('LISTEN_FAILED', message, { cause });
  }
}

/** The broker crashed, which is a bug in kafka-shore. `reset()` or another `create()` starts a new one. */
export class CoreFailedError extends KafkaShoreError {
  constructor(message: string, cause?: unknown) {
    super('CORE_FAILED', message, { cause });
  }
}

/** The broker responded with an error. */
export class BrokerError extends KafkaShoreError {
  /** Kafka's error code, such as 36 for TOPIC_ALREADY_EXISTS. */
  readonly errorCode: number;

  constructor(errorCode: number, message: string) {
    super('BROKER_ERROR', message);
    this.errorCode = errorCode;
  }
}

/** The condition of a wait did not become true. The message has the last state. */
export class WaitTimeoutError extends KafkaShoreError {
  constructor(message: string) {
    super('WAIT_TIMEOUT', message);
  }
}

/** A service has crashed during a `call`. It is also the `reason` of the service's signal. */
export class ServiceCrashedError extends KafkaShoreError {
  constructor(service: string) {
    super('SERVICE_CRASHED', `The service '${service}' has crashed. It may or may not have finished its work.`);
  }
}

/** The message of anything that was thrown. */
export function messageOf(thrown: unknown): string {
  // In Jest, the errors of Node's own modules are not instances of `Error`.
  const message = (thrown as Error | null | undefined)?.message;
  return typeof message === 'string' ? message : String(thrown);
}

/** The code of a system error, such as `ENOENT`. */
export function codeOf(thrown: unknown): unknown {
  return (thrown as { code?: unknown } | undefined)?.code;
}
