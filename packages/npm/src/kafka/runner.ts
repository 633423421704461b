import { Incarnation, type ConsumerPhase, type Handler, type RunningConsumer } from '../activity.js';
import { never, runAs } from '../caller.js';
import { ErrorCode } from '../error-codes.js';
import { messageOf } from '../errors.js';
import type { OffsetEntry } from '../wasm/kafka_shore.js';
import { readNumber, readOffset } from './arguments.js';
import { KafkaJSError, KafkaJSNonRetriableError, type KafkaJSProtocolError } from './errors.js';
import { errorOf } from './failures.js';
import type { Member, Progress } from './member.js';
import { fromOffsets, toOffsets } from './offsets.js';
import type { FetchedRecords } from './records.js';
import { retriesExceeded } from './retry.js';
import type { Session } from './session.js';
import type { Batch, ConsumerRunConfig, EachBatchPayload, KafkaMessage } from './types/consumer.js';

/** These handler errors are bugs, which a retry cannot fix. */
const PROGRAMMING_ERRORS = ['RangeError', 'ReferenceError', 'SyntaxError', 'TypeError'];
/** After these errors, the member joins again. Then it or another member reads the uncommitted messages again. */
const REBALANCE_ERRORS = ['REBALANCE_IN_PROGRESS', 'ILLEGAL_GENERATION', 'UNKNOWN_MEMBER_ID'];
const REBALANCE = {
  code: ErrorCode.REBALANCE_IN_PROGRESS,
  type: 'REBALANCE_IN_PROGRESS',
  message: 'The group is rebalancing, so a rejoin is needed.',
  isRetriable: false,
};

/** Calls the handlers of a consumer, from `run` until `stop` or a crash. */
export class Runner {
  readonly member: Member;
  readonly incarnation = new Incarnation();
  readonly #consumer: RunningConsumer;
  readonly #session: Session;
  readonly #config: ConsumerRunConfig;
  readonly #concurrency: number;
  readonly #joined = Promise.withResolvers<void>();
  readonly #killed = Promise.withResolvers<void>();
  #isRunning = true;
  #openBatchCount = 0;
  #runningHandlerCount = 0;
  #running: Promise<void> | undefined;
  /** As in kafkajs, failures accumulate until the next generation, even if handlers succeed between them. */
  #failures = { generation: -1, count: 0 };

  constructor(session: Session, member: Member, consumer: RunningConsumer, config: ConsumerRunConfig) {
    this.#consumer = consumer;
    this.#session = session;
    this.member = member;
    this.#config = config;
    this.#concurrency = readNumber('partitionsConsumedConcurrently', config.partitionsConsumedConcurrently ?? 1, 1);
  }

  get phase(): ConsumerPhase {
    if (this.#runningHandlerCount > 0) return 'in-handler';
    return this.#openBatchCount > 0 ? 'between-handlers' : 'idle';
  }

  get joined(): Promise<void> {
    return this.#joined.promise;
  }

  /** Rejects if a handler has failed permanently, or if the member cannot join the group. */
  run(): Promise<void> {
    this.#running = this.#joinAndRead();
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.member.stopWaiting();
    this.member.onChange();
    await Promise.race([this.#running?.catch(() => undefined), this.#killed.promise]);
    await this.member.leave();
  }

  /** Ends at once, and ignores the results of the handlers. Returns the interrupted handlers. */
  kill(): Handler[] {
    this.#isRunning = false;
    this.incarnation.hasCrashed = true;
    const interrupted = [...this.incarnation.handlers];
    for (const handler of interrupted) handler.isStopped = true;
    if (interrupted.length > 0) this.member.host.activity?.forgetStopped();
    this.member.abort();
    this.#killed.resolve();
    return interrupted;
  }

  async #joinAndRead(): Promise<void> {
    const { member } = this;
    await member.join();
    this.#joined.resolve();
    // Programs pause or seek right after `await run()`, and expect that nothing was read before.
    await this.#sleep(0);
    while (this.#isRunning) {
      if (member.failure) throw member.failure;
      await this.#readOnce().catch((error: unknown) => this.#prepareRetry(error));
    }
  }

  async #readOnce(): Promise<void> {
    const seeks = this.member.applySeeks();
    if (seeks.length > 0) return this.#autoCommit(seeks);
    const fetched = this.member.poll();
    if (fetched.length > 0) {
      await this.#process(fetched);
      return;
    }
    await new Promise<void>((resolve) => {
      this.member.onChange = resolve;
    });
  }

  /** Waits before the next attempt, or throws if the error is not retriable or no retries are left. */
  async #prepareRetry(thrown: unknown): Promise<void> {
    const isObject = typeof thrown === 'object' && thrown !== null;
    const error = (isObject ? thrown : new Error(String(thrown))) as KafkaJSProtocolError;
    const cause = (error.cause ?? error) as KafkaJSProtocolError;
    const { member } = this;
    const willRejoin = member.isRebalancing && REBALANCE_ERRORS.includes(cause.type);
    if (willRejoin || member.failure || this.incarnation.hasCrashed) return;
    if (PROGRAMMING_ERRORS.includes(error.name) || error.retriable === false) {
      throw new KafkaJSNonRetriableError(error, { cause });
    }
    if (this.#failures.generation !== member.generation) this.#failures = { generation: member.generation, count: 0 };
    const { retry } = this.#session.context;
    this.#failures.count += 1;
    if (this.#failures.count > retry.retries) throw retriesExceeded(error, retry);
    const host = await this.#session.host();
    const backoff = host.use((cluster) => cluster.backoff(retry, this.#failures.count));
    await this.#sleep(backoff);
  }

  /** Ends early if the consumer stops or has to join again. */
  async #sleep(millis: number): Promise<void> {
    const host = await this.#session.host();
    const timer = host.startTimer(millis);
    this.member.onChange = () => {
      if (!this.#mayContinue()) timer.finish();
    };
    this.member.onChange();
    await timer.done;
  }

  #mayContinue(): boolean {
    return this.#isRunning && !this.member.isRebalancing && !this.member.failure;
  }

  /** Processes the records of some partitions. Records that the handlers do not finish are read again. */
  async #process(fetched: FetchedRecords[]): Promise<void> {
    const errors: unknown[] = [];
    const queue = fetched.values();
    const drainQueue = async (): Promise<void> => {
      for (const records of queue) {
        const progress = this.member.progressOf(records);
        let next = Number(records.messages[0]!.offset);
        if (progress && errors.length === 0 && this.#mayHandle(progress)) {
          const hasNothingToCommit = progress.committed < 0 || progress.committed === progress.next;
          if (hasNothingToCommit) progress.committed = next;
          progress.next = next;
          await this.#processBatch(progress, records).catch((error: unknown) => errors.push(error));
          next = progress.next;
        }
        if (next !== records.position) this.member.moveTo(records, next);
      }
    };
    const workers = Array.from({ length: Math.min(fetched.length, this.#concurrency) }, drainQueue);
    await Promise.all(workers);
    if (errors.length > 0) throw errors[0];
  }

  #mayHandle(progress: Progress): boolean {
    return this.#mayContinue() && !this.member.hasSeek(progress) && !this.member.isPaused(progress);
  }

  async #processBatch(progress: Progress, records: FetchedRecords): Promise<void> {
    const batch = batchOf(records);
    const summary = summarizeBatch(batch);
    const startedAt = this.#session.now();
    this.#session.emit('START_BATCH_PROCESS', summary);
    this.#openBatchCount += 1;
    try {
      if (this.#config.eachMessage) await this.#callEachMessage(progress, batch);
      else await this.#callEachBatch(progress, batch, records.position);
      this.#session.emit('END_BATCH_PROCESS', { ...summary, duration: this.#session.now() - startedAt });
    } catch (error) {
      if (this.incarnation.hasCrashed) return;
      this.#reportHandlerError(progress, error);
      throw error;
    } finally {
      this.#openBatchCount -= 1;
      await this.#autoCommit();
    }
    if (this.member.isHeartbeatDue) await this.member.heartbeat();
  }

  #reportHandlerError({ topic, partition, next }: Progress, error: unknown): void {
    this.member.host.programErrors.set(`The handler of the group '${this.#consumer.groupId}'`, messageOf(error));
    if (error instanceof KafkaJSError) return;
    const handler = this.#config.eachMessage ? 'eachMessage' : 'eachBatch';
    const details = { topic, partition, offset: String(next), error, stack: (error as Error | undefined)?.stack };
    this.#session.context.logger.error(`Error when calling ${handler}`, details);
  }

  async #callEachMessage(progress: Progress, { topic, partition, messages }: Batch): Promise<void> {
    const { eachMessage } = this.#config;
    const heartbeat = this.#heartbeat;
    const pause = this.#pauseOf(progress);
    for (const message of messages) {
      if (!this.#mayHandle(progress)) return;
      const next = Number(message.offset) + 1;
      const payload = { topic, partition, message, heartbeat, pause };
      await this.#callHandler(progress, [message], () => eachMessage!(payload));
      progress.next = next;
      if (this.member.isHeartbeatDue) await this.member.heartbeat();
      if (this.#isCommitDue()) await this.#autoCommit();
    }
  }

  async #callEachBatch(progress: Progress, batch: Batch, position: number): Promise<void> {
    const { member } = this;
    const { eachBatch, eachBatchAutoResolve = true } = this.#config;
    // Without a handler, the same messages would be fetched again and again.
    if (!eachBatch) {
      member.setPaused(progress.topic, [progress.partition], true);
      return;
    }
    const last = Number(batch.messages.at(-1)!.offset);
    const payload: EachBatchPayload = {
      batch,
      // Markers and aborted messages may follow the last message.
      resolveOffset: (offset) => {
        progress.next = readOffset(offset) === last ? position : Number(offset) + 1;
      },
      commitOffsetsIfNecessary: async (offsets) => {
        if (!offsets && !this.#isCommitDue()) return;
        await this.#session.track(() => {
          const entries = offsets?.topics ? fromOffsets(offsets) : member.uncommitted();
          return member.commit(entries);
        });
      },
      uncommittedOffsets: () => toOffsets(member.uncommitted()),
      isRunning: () => this.#isRunning && !member.failure,
      isStale: () => member.hasSeek(progress),
      heartbeat: this.#heartbeat,
      pause: this.#pauseOf(progress),
    };
    await this.#callHandler(progress, batch.messages, () => eachBatch(payload));
    if (eachBatchAutoResolve) progress.next = position;
  }

  async #callHandler(progress: Progress, messages: KafkaMessage[], handler: () => Promise<void>): Promise<void> {
    const { activity } = this.member.host;
    const { process } = this.#consumer;
    this.#runningHandlerCount += 1;
    try {
      if (!activity) return await (process ? runAs({ process }, handler) : handler());
      const { topic, partition } = progress;
      const delivery = { topic, partition, offsets: messages.map(({ offset }) => offset) };
      await activity.handle({ consumer: this.#consumer, incarnation: this.incarnation, delivery }, handler);
    } finally {
      this.#runningHandlerCount -= 1;
    }
  }

  readonly #heartbeat = async (): Promise<void> => {
    if (this.#session.hasEnded) return never();
    if (this.member.isHeartbeatDue) await this.#session.track(() => this.member.heartbeat());
    if (this.member.failure) throw this.member.failure;
    if (this.member.isRebalancing) throw errorOf(REBALANCE);
  };

  #pauseOf({ topic, partition }: Progress): () => () => void {
    return () => {
      this.member.setPaused(topic, [partition], true);
      return () => this.member.setPaused(topic, [partition], false);
    };
  }

  #isCommitDue(): boolean {
    const { autoCommitInterval: interval, autoCommitThreshold: threshold } = this.#config;
    if (interval != null && this.#session.now() - this.member.lastCommit >= interval) return true;
    return threshold != null && this.member.uncommittedCount() >= threshold;
  }

  async #autoCommit(offsets?: OffsetEntry[]): Promise<void> {
    if (this.#config.autoCommit ?? true) await this.member.commit(offsets ?? this.member.uncommitted());
  }
}

function batchOf({ topic, partition, position, highWatermark, messages }: FetchedRecords): Batch {
  const first = messages[0]!.offset;
  return {
    topic,
    partition,
    highWatermark: String(highWatermark),
    messages,
    isEmpty: () => messages.length === 0,
    firstOffset: () => first,
    lastOffset: () => String(position - 1),
    offsetLag: () => String(highWatermark - position),
    offsetLagLow: () => String(highWatermark - 1 - Number(first)),
  };
}

function summarizeBatch(batch: Batch) {
  return {
    topic: batch.topic,
    partition: batch.partition,
    highWatermark: batch.highWatermark,
    batchSize: batch.messages.length,
    firstOffset: batch.firstOffset()!,
    lastOffset: batch.lastOffset(),
    offsetLag: batch.offsetLag(),
    offsetLagLow: batch.offsetLagLow(),
  };
}
