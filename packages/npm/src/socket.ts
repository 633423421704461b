import { check, type Check } from './arguments.js';

/** The cluster that a socket is connected to. */
export interface Transport {
  /** Passes a copy of the bytes to the cluster. */
  write(connection: number, bytes: Uint8Array): void;
  disconnect(connection: number): void;
  /** Sets whether the open connection keeps the process alive, as a TCP socket does. */
  hold(connection: number, isHeld: boolean): void;
}

type Listener = (...args: never[]) => void;

const DATA: Check = {
  expected: 'a string or bytes',
  isValid: (value) => typeof value === 'string' || ArrayBuffer.isView(value),
};

const ENCODING: Check = {
  expected: 'utf8, latin1 or binary',
  isValid: (value) => ['utf8', 'utf-8', 'latin1', 'binary'].includes(value as string),
};

/**
 * A connection to the cluster in this process, with the parts of `net.Socket` that Kafka clients use. Writes may
 * contain parts of frames or several frames. Each 'data' event has one response frame.
 */
export class ShoreSocket {
  readonly #transport: Transport;
  readonly #connection: number;
  readonly #listeners = new Map<string, Map<Listener, { isOnce: boolean }>>();
  #open = true;

  constructor(transport: Transport, connection: number) {
    this.#transport = transport;
    this.#connection = connection;
  }

  get destroyed(): boolean {
    return !this.#open;
  }

  get writable(): boolean {
    return this.#open;
  }

  on(event: string, listener: Listener): this {
    return this.#add(event, listener, { isOnce: false });
  }

  addListener(event: string, listener: Listener): this {
    return this.on(event, listener);
  }

  once(event: string, listener: Listener): this {
    return this.#add(event, listener, { isOnce: true });
  }

  #add(event: string, listener: Listener, options: { isOnce: boolean }): this {
    const listeners = this.#listeners.get(event) ?? new Map();
    listeners.set(listener, options);
    this.#listeners.set(event, listeners);
    return this;
  }

  off(event: string, listener: Listener): this {
    this.#listeners.get(event)?.delete(listener);
    return this;
  }

  removeListener(event: string, listener: Listener): this {
    return this.off(event, listener);
  }

  removeAllListeners(event?: string): this {
    if (event === undefined) this.#listeners.clear();
    else this.#listeners.delete(event);
    return this;
  }

  emit(event: string, ...args: unknown[]): boolean {
    const listeners = this.#listeners.get(event);
    if (!listeners || listeners.size === 0) return false;
    for (const [listener, { isOnce }] of [...listeners]) {
      if (isOnce) listeners.delete(listener);
      (listener as (...args: unknown[]) => void)(...args);
    }
    return true;
  }

  /** Never asks the writer to wait for 'drain': the cluster copies the bytes at once. */
  write(data: Uint8Array | string, encoding?: unknown, callback?: unknown): boolean {
    const done = typeof encoding === 'function' ? encoding : callback;
    check('the data', data, DATA);
    const bytes = typeof data === 'string' ? fromText(data, encoding) : data;
    if (this.#open) this.#transport.write(this.#connection, bytes);
    if (typeof done === 'function') {
      const error = this.#open ? undefined : new Error('This socket has been ended');
      queueMicrotask(() => (done as (error?: Error) => void)(error));
    }
    return this.#open;
  }

  end(data?: Uint8Array | string | (() => void), encoding?: unknown, callback?: unknown): this {
    const done = [data, encoding, callback].find((argument) => typeof argument === 'function');
    if (data !== undefined && typeof data !== 'function') this.write(data, encoding === done ? undefined : encoding);
    if (done) queueMicrotask(done as () => void);
    return this.destroy();
  }

  destroy(error?: Error): this {
    if (!this.#open) return this;
    this.#transport.disconnect(this.#connection);
    this.ended(error);
    return this;
  }

  /** Called when either side has closed the connection. */
  ended(error?: Error): void {
    if (!this.#open) return;
    this.#open = false;
    queueMicrotask(() => {
      if (error) this.emit('error', error);
      this.emit('end');
      this.emit('close', error !== undefined);
    });
  }

  ref(): this {
    if (this.#open) this.#transport.hold(this.#connection, true);
    return this;
  }

  unref(): this {
    if (this.#open) this.#transport.hold(this.#connection, false);
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setTimeout(): this {
    return this;
  }
}

function fromText(text: string, encoding: unknown): Uint8Array {
  if (typeof encoding === 'string') check('the encoding', encoding, ENCODING);
  if (encoding !== 'binary' && encoding !== 'latin1') return new TextEncoder().encode(text);
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
