import { EventEmitter } from 'events';

import type { ClusterHost } from '#npm/host.js';
import { newestCluster, sessionOf } from '#npm/kafka/kafka.js';
import type { Session } from '#npm/kafka/session.js';

export type Callback<T = unknown> = (error: Error | null, result?: T) => void;

export class KafkaClient extends EventEmitter {
  ready = false;
  readonly clientId: string;
  /** The number of partitions of each topic, when the client last asked. */
  readonly partitionCounts = new Map<string, number>();
  /** The functions that close the connections and timers of producers and consumers. */
  readonly closers: (() => Promise<void>)[] = [];
  connecting: Promise<void> | undefined;
  host!: ClusterHost;
  session!: Session;

  constructor({ clientId = 'kafka-node-client', autoConnect = true } = {}) {
    super();
    this.clientId = clientId;
    if (autoConnect) this.connect();
  }

  connect(): void {
    const connect = async () => {
      this.host = await newestCluster();
      this.session = sessionOf(this.host, this.clientId);
      await this.loadMetadata();
      this.ready = true;
    };
    this.connecting = connect();
    withCallback(this.connecting, (error) => {
      if (error) {
        this.emit('error', error);
      } else {
        this.emit('connect');
        this.emit('ready');
      }
    });
  }

  async loadMetadata(): Promise<void> {
    for (const { name, partitions } of await this.session.describeTopics(null)) {
      this.partitionCounts.set(name, partitions.length);
    }
  }

  refreshMetadata(_topics: string[], callback?: Callback): void {
    withCallback(this.loadMetadata(), callback);
  }

  /** Emits the client's events on a producer or consumer, and calls `onReady` once. */
  attach(user: EventEmitter, onReady: () => void): void {
    this.on('error', (error) => user.emit('error', error));
    if (this.ready) onReady();
    else this.once('ready', onReady);
  }

  close(callback?: Callback): void {
    this.ready = false;
    const closing = this.closers.splice(0).map((close) => close());
    const closed = Promise.all([...closing, this.session?.disconnect()]).then(() => undefined);
    withCallback(closed, callback);
  }
}

/** Passes a promise's outcome to a Node-style callback. An exception in the callback ends the program, as in Node. */
export function withCallback<T>(promise: Promise<T>, callback: Callback<T> | undefined): void {
  void promise.then(
    (result) => callback?.(null, result),
    (error: Error) => callback?.(error),
  );
}

export const namedError = (name: string, message: string) => Object.assign(new Error(message), { name });
