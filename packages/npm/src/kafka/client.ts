import type { EventNames } from './events.js';
import type { Logger } from './logger.js';
import { Session, type Context, type Listener } from './session.js';

type Method = (...args: unknown[]) => Promise<void>;

const SYNCHRONOUS_METHODS = ['on', 'logger', 'isIdempotent', 'pause', 'resume', 'paused', 'seek'];
/** A service may call these methods only on its own clients. Any other client would survive the service's crash. */
const OWNER_METHODS = ['connect', 'run'];
const CLOSING_METHODS = ['disconnect', 'stop'];

/** The base of producers, consumers and admin clients. */
export abstract class Client<Names extends EventNames> {
  readonly events: Names;
  protected readonly session: Session;

  constructor(context: Context, events: Names) {
    this.events = events;
    this.session = new Session(context, events);
  }

  connect(): Promise<void> {
    return this.session.connect();
  }

  disconnect(): Promise<void> {
    return this.session.disconnect();
  }

  on(event: string, listener: Listener): () => void {
    return this.session.on(event, listener);
  }

  logger(): Logger {
    return this.session.context.logger;
  }

  /** The clients of kafkajs are plain objects, whose methods programs pass around, copy and replace. */
  static toPlainObject<T extends Client<EventNames>>(client: T): T {
    const names = [Client.prototype, Object.getPrototypeOf(client)]
      .flatMap(Object.getOwnPropertyNames)
      .filter((name) => name !== 'constructor');
    const methodOf = (name: string) => {
      const method = (client[name as keyof T] as Method).bind(client);
      if (SYNCHRONOUS_METHODS.includes(name)) return method;
      if (CLOSING_METHODS.includes(name)) return () => client.session.trackClosing(method);
      const needsOwner = OWNER_METHODS.includes(name);
      return (...args: unknown[]) => client.session.track(() => method(...args), needsOwner);
    };
    const methods = Object.fromEntries(names.map((name) => [name, methodOf(name)]));
    return { events: client.events, ...methods } as T;
  }
}
