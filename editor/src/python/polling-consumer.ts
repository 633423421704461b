// Tells the stage and `explore` what a consumer with a poll loop does. The time from a poll that returns records to the
// next poll counts as a handler, so it gets the same faults and the same report as a handler of kafkajs.
import { Incarnation, type Delivery, type Handler, type RunningConsumer } from '#npm/activity.js';
import type { CoreClient } from '#npm/kafka/core-client.js';
import type { Session } from '#npm/kafka/session.js';
import type { ServiceProcess } from '#npm/service.js';
import type { ClientEvent, PollingOptions } from '#npm/wasm/kafka_shore.js';

export class PollingConsumer implements RunningConsumer {
  readonly clientId: string;
  readonly groupId: string;
  readonly process: ServiceProcess | undefined;
  readonly session: Session;
  readonly sessionTimeout: number;
  readonly topics = new Map<string, boolean>();
  readonly startOffsets = new Map<string, number>();
  readonly #member: { id: string; lastHeartbeat: number; readonly client: CoreClient };
  readonly #startsAtEarliest: boolean;
  readonly #incarnation = new Incarnation();
  #nextPoll = Promise.withResolvers<void>();
  #handlers: Promise<void>[] = [];

  constructor(client: CoreClient, session: Session, options: PollingOptions) {
    this.clientId = options.client.clientId;
    this.groupId = options.groupId ?? '';
    this.process = session.context.process;
    this.session = session;
    this.sessionTimeout = options.sessionTimeout;
    this.#member = { id: '', lastHeartbeat: client.host.wall, client };
    this.#startsAtEarliest = options.offsetReset === 'earliest';
    client.host.consumers.add(this);
    this.process?.consumers.add(this);
  }

  /** Only `explore` has handlers. */
  get handler(): Handler | undefined {
    return [...this.#incarnation.handlers].find(({ isRunning }) => isRunning);
  }

  member() {
    return this.#member;
  }

  phase() {
    return this.handler ? 'in-handler' : 'idle';
  }

  kill(): Handler[] {
    const { client } = this.#member;
    this.#incarnation.hasCrashed = true;
    const interrupted = [...this.#incarnation.handlers];
    for (const handler of interrupted) handler.isStopped = true;
    client.host.activity?.forgetStopped();
    client.abort();
    return interrupted;
  }

  beginHandlers(deliveries: Delivery[]): void {
    const { host } = this.#member.client;
    for (const delivery of deliveries) {
      if (host.activity) {
        const start = { consumer: this, incarnation: this.#incarnation, delivery };
        this.#handlers.push(host.activity.handle(start, () => this.#nextPoll.promise));
        continue;
      }
      const { topic, partition, offsets } = delivery;
      host.use((cluster) => {
        for (const offset of offsets) cluster.reportConsumed(this.groupId, topic, partition, BigInt(offset));
      });
    }
  }

  /** The program must wait for the result, because a fault can crash it at the end of a handler. */
  finishHandlers(): Promise<unknown> | undefined {
    if (this.#handlers.length === 0) return undefined;
    this.#nextPoll.resolve();
    this.#nextPoll = Promise.withResolvers<void>();
    return Promise.all(this.#handlers.splice(0));
  }

  handle(event: ClientEvent): void {
    const { host } = this.#member.client;
    const observer = host.activity?.observer;
    if (event.type === 'assigned') {
      this.#member.id = event.memberId;
      this.#member.lastHeartbeat = host.wall;
      for (const { topic } of event.partitions) this.topics.set(topic, this.#startsAtEarliest);
      observer?.assigned(this, event.partitions);
    } else if (event.type === 'startsAt' && !event.isCommitted) {
      observer?.positioned(this, event.partition, event.offset);
    } else if (event.type === 'requestCompleted' && event.request.apiName.endsWith('Heartbeat')) {
      this.#member.lastHeartbeat = host.wall;
    } else if (event.type === 'closed') {
      host.consumers.delete(this);
      this.process?.consumers.delete(this);
    }
  }
}
