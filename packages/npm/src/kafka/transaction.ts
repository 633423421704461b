import type { Caller } from '../caller.js';
import type { TransactionStep } from '../wasm/kafka_shore.js';
import { readName } from './arguments.js';
import type { CoreClient } from './core-client.js';
import { KafkaJSNonRetriableError } from './errors.js';
import { callsOf } from './failures.js';
import { fromOffsets } from './offsets.js';
import type { Session } from './session.js';
import type { Offsets } from './types/common.js';

/** One transaction of a producer, from the call of `transaction()` until its commit or abort. */
export class ProducerTransaction {
  readonly owner: Caller;
  /** Set once the producer's transactional client is open. */
  client: CoreClient | undefined;
  hasEnded = false;
  readonly #session: Session;
  readonly #queuedSends: () => Promise<unknown> | undefined;
  /** The core runs one step at a time, but programs send the offsets of several partitions at once. */
  #sendingOffsets: Promise<unknown> = Promise.resolve();

  /** Each step waits for `queuedSends`, so that it cannot overtake an earlier send. */
  constructor(session: Session, queuedSends: () => Promise<unknown> | undefined) {
    this.owner = session.caller;
    this.#session = session;
    this.#queuedSends = queuedSends;
  }

  get isActive(): boolean {
    return !this.hasEnded && !this.client?.failure;
  }

  activeClient(): CoreClient {
    if (this.hasEnded) throw new KafkaJSNonRetriableError('Cannot continue to use transaction once ended');
    return this.client!;
  }

  async runStep(step: TransactionStep): Promise<void> {
    await this.#queuedSends();
    const started = this.activeClient().use((cluster, id) => cluster.transact(id, step));
    for (const call of callsOf(started)) await this.activeClient().expectWithin(this.#session.maxRequestTime, call);
  }

  async sendOffsets({ consumerGroupId, topics }: Offsets & { consumerGroupId: string }): Promise<void> {
    const groupId = readName('consumerGroupId', consumerGroupId);
    const offsets = fromOffsets({ topics });
    const sent = this.#sendingOffsets.then(() => this.runStep({ type: 'sendOffsets', groupId, offsets }));
    this.#sendingOffsets = sent.catch(() => undefined);
    await sent;
    for (const listener of this.#session.context.offsetListeners) listener(groupId, offsets);
  }

  async end(type: 'commit' | 'abort'): Promise<void> {
    // Otherwise the records could be committed without their offsets.
    if (type === 'commit') await this.#sendingOffsets;
    await this.runStep({ type });
    this.hasEnded = true;
  }
}
