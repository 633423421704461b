import type { Handler, Observer, RunningConsumer } from '../activity.js';
import { TEST, type Caller } from '../caller.js';
import type { ExternalPoint } from '../external.js';
import type { ClusterHost } from '../host.js';
import type { CoreClient } from '../kafka/core-client.js';
import type { Session } from '../kafka/session.js';
import type { TopicPartition } from '../kafka/types/common.js';
import type { ServiceProcess } from '../service.js';
import { formatSeconds } from '../text.js';
import { FAULTS, type FaultKind, type Trigger, type PlannedFault } from './faults.js';
import { RunLog, describeConsumer } from './run-log.js';
import { Injection, type Target } from './injection.js';

/**
 * After this many crashes without a fault, waits are no longer extended. A crash loop would otherwise never time out.
 */
const MAX_OWN_CRASHES = 10;

/** Follows the program of one run, and begins each fault when the program reaches its trigger. */
export class Injector implements Observer {
  readonly host: ClusterHost;
  readonly log: RunLog;
  readonly isReplicated: boolean;
  readonly counts = new Map<Trigger, number>();
  /** The faults that have begun. */
  readonly #injections = new Map<PlannedFault, Injection>();
  readonly #faults: readonly PlannedFault[];
  /** The cluster's time at which the last outage ends. */
  outageEnd = 0;
  /** The longest session timeout of all consumers so far. */
  sessionTimeout = 0;
  hasCrashedService = false;
  /** The crashes that services have caused themselves. */
  #ownCrashes = 0;
  /** The consumers that get no partitions now. */
  readonly drained = new Set<RunningConsumer>();
  /** The consumers and services that are cut off now. */
  readonly cutOff = new Set<RunningConsumer | ServiceProcess>();
  /** Where the test's own code has sent records, as the number of its producer and the topic. */
  readonly #testSends = new Set<string>();
  /** The topics to which the test and the program send with the same producer. */
  readonly #sharedTopics = new Set<string>();
  /** The groups that have consumers outside of services. */
  readonly #groupsWithoutService = new Set<string>();
  /** Whether the handlers of each group have called an external system. */
  readonly #usesExternal = new Map<string, boolean>();
  readonly #synchronousMethods = new Set<string>();
  /** The errors with which calls have failed, and who has made those calls. */
  readonly #rejections = new Map<unknown, Caller>();

  constructor(host: ClusterHost, faults: readonly PlannedFault[]) {
    this.host = host;
    this.#faults = faults;
    this.log = new RunLog(host);
    this.isReplicated = host.readyBrokers().length > 1;
    host.activity!.progressAt = host.wall;
  }

  /** The faults that have had an effect. */
  get fired(): PlannedFault[] {
    return this.#faults.filter((fault) => this.#injections.get(fault)?.hasFired());
  }

  /** Grows whenever the program sends or handles records. */
  get progress(): number {
    return (this.counts.get('send') ?? 0) + (this.counts.get('handler') ?? 0);
  }

  /** Describes the faults of these kinds that the program cannot trigger, each with the reason. */
  describeSkipped(kinds: readonly FaultKind[]): string[] {
    const skipped = [];
    const has = (trigger: Trigger): boolean => this.counts.has(trigger);
    if (kinds.includes('crashes') && this.#groupsWithoutService.size > 0) {
      const groups = [...this.#groupsWithoutService].map((group) => `'${group}'`).join(', ');
      const what = 'crashes that interrupt a handler or lose memory';
      skipped.push(`${what}, because consumers of ${groups} are in no shore.service()`);
    } else if (kinds.includes('crashes') && !has('service-step')) {
      skipped.push('crashes, because the test has no shore.service()');
    }
    const hasOnlyTestSends = !has('service-send') && !has('handler-send') && !has('handler');
    if (kinds.includes('sendErrors') && hasOnlyTestSends) {
      skipped.push('sends that fail after all retries, because no shore.service() sends records');
    }
    if (kinds.includes('sendErrors') && this.#sharedTopics.size > 0) {
      const topics = [...this.#sharedTopics].join(', ');
      skipped.push(`sends to ${topics} that fail after all retries, because the test uses the same producer for them`);
    }
    if (kinds.includes('partitionMoves') && has('handler') && !has('shared-handler')) {
      skipped.push('partitions that move away and back, because no group has two consumers');
    }
    const unmarked = [...this.#usesExternal].filter(([, uses]) => !uses).map(([group]) => `'${group}'`);
    if (kinds.includes('pauses') && unmarked.length > 0) {
      const what = 'crashes and pauses between two calls to a database';
      skipped.push(`${what}, because the handlers of ${unmarked.join(', ')} call no async method of shore.external()`);
    }
    if (kinds.includes('pauses') && this.#synchronousMethods.size > 0) {
      const methods = [...this.#synchronousMethods].join(', ');
      skipped.push(`crashes and pauses at these methods of a fake, because they are not async: ${methods}`);
    }
    return skipped;
  }

  /** Who has made the call that has failed with this error, or with its cause. */
  findCaller(error: unknown): Caller | undefined {
    const cause = (error as Error | undefined)?.cause;
    return this.#rejections.get(error) ?? (cause ? this.#rejections.get(cause) : undefined);
  }

  calling({ process, handler }: Caller): void {
    if (handler?.isRunning) this.log.checkLostSession(handler);
    if (process) this.#countTrigger('service-step', { process });
  }

  rejecting(caller: Caller, error: unknown): void {
    this.#rejections.set(error, caller);
    if (caller.handler?.isRunning) this.log.checkLostSession(caller.handler);
    for (const injection of this.#injections.values()) injection.hooks.rejecting?.(caller, error);
  }

  sending(caller: Caller, client: CoreClient, partition: TopicPartition): boolean {
    const route = `${client.id} ${partition.topic}`;
    const isShared = this.#testSends.has(route);
    const target = { client, partition, isShared, process: caller.process, consumer: caller.handler?.consumer };
    this.#countTrigger('send', target);
    if (caller === TEST) {
      this.#testSends.add(route);
      return false;
    }
    if (isShared) this.#sharedTopics.add(partition.topic);
    this.#countTrigger(caller.process ? 'service-send' : 'handler-send', target);
    return [...this.#injections.values()].some((injection) => injection.failedSend === target);
  }

  substituted(original: CoreClient, substitute: CoreClient, closed: Promise<unknown>): void {
    const name = this.nameOf(original);
    const alias = this.nameOf(substitute);
    if (name !== undefined && alias !== undefined) this.log.addAlias(alias, name, closed);
    for (const injection of this.#injections.values()) injection.hooks.substituted?.(original, substitute, closed);
  }

  /** The name of a client in the cluster and in the log. Unlike its `clientId`, it is unique. */
  nameOf(client: CoreClient | undefined): string | undefined {
    return client && this.host.use((cluster) => cluster.nameOfClient(client.id));
  }

  handling({ consumer, delivery }: Handler): void {
    const { groupId, process } = consumer;
    const target = { client: consumer.member()?.client, partition: delivery, process, consumer };
    this.sessionTimeout = Math.max(this.sessionTimeout, consumer.sessionTimeout);
    if (process) this.#countTrigger('service-step', target);
    else this.#groupsWithoutService.add(groupId);
    if (!this.#usesExternal.has(groupId)) this.#usesExternal.set(groupId, false);
    if (process?.hasEnded) return;
    const { topic, partition, offsets } = delivery;
    this.host.use((cluster) => {
      for (const offset of offsets) cluster.reportConsumed(groupId, topic, partition, BigInt(offset));
    });
    this.log.addDelivery(consumer, delivery);
    this.#countTrigger('handler', target);
    const isGroupShared = this.host.consumersOf(groupId).some((other) => other !== consumer);
    if (isGroupShared) this.#countTrigger('shared-handler', target);
  }

  handled(handler: Handler): void {
    this.log.checkLostSession(handler);
    this.log.checkOvertaken(handler);
    for (const injection of this.#injections.values()) injection.hooks.handled?.(handler);
  }

  finishedExternalCall(point: ExternalPoint): void {
    this.log.calls.addCall(point);
  }

  calledSynchronously(method: string): void {
    this.#synchronousMethods.add(method);
  }

  reached(point: ExternalPoint): Promise<unknown> {
    const { process, handler } = point.caller;
    if (handler) this.#usesExternal.set(handler.consumer.groupId, true);
    if (process) this.#countTrigger('service-external', { process });
    const injections = process?.hasEnded ? [] : this.#countTrigger('external', { point });
    return Promise.all(injections.map(({ paused }) => paused));
  }

  stoppedForGood(consumer: RunningConsumer, error: Error): void {
    const event = `its consumer emitted CRASH with restart: false, after this error: ${error.message}`;
    this.log.add(`${describeConsumer(consumer)} stopped consuming for good: ${event}`);
  }

  opened(session: Session): void {
    for (const injection of this.#injections.values()) injection.hooks.opened?.(session);
  }

  isDrained(memberId: string): boolean {
    return [...this.drained].some((consumer) => consumer.member()?.id === memberId);
  }

  assigned(consumer: RunningConsumer, partitions: readonly TopicPartition[]): void {
    this.sessionTimeout = Math.max(this.sessionTimeout, consumer.sessionTimeout);
    this.log.addAssignment(consumer, partitions);
    for (const injection of this.#injections.values()) injection.hooks.assigned?.(consumer, partitions);
  }

  positioned(consumer: RunningConsumer, partition: TopicPartition, offset: number): void {
    this.log.addStart(consumer, partition, offset);
  }

  crashed(process: ServiceProcess, interrupted: readonly Handler[], cause: string | undefined): void {
    this.hasCrashedService = true;
    if (cause !== undefined) this.#ownCrashes += 1;
    if (cause === undefined || this.#ownCrashes <= MAX_OWN_CRASHES) this.allowRecovery();
    this.log.addCrash(process, interrupted, cause);
    for (const injection of this.#injections.values()) injection.hooks.crashed?.(process, interrupted, cause);
  }

  transactionOverdue(producer: CoreClient, openMillis: number): void {
    const age = formatSeconds(openMillis);
    const name = this.nameOf(producer) ?? 'a producer';
    this.log.add(`the transaction of ${name} had been open for ${age}, longer than its transactionTimeout`);
  }

  restarted({ name }: ServiceProcess): void {
    this.log.add(`the service ${name} started again`);
  }

  /** Extends waits by a fault's duration plus a session timeout, because the fault may leave a dead group member. */
  allowRecovery(millis = 0): void {
    const activity = this.host.activity!;
    activity.faultsEndAt = Math.max(activity.faultsEndAt, this.host.wall + millis + this.sessionTimeout);
  }

  /** Calls `run` after this time on the cluster's clock, unless the test run is over by then. */
  after(millis: number, run: () => unknown): void {
    void this.host.startTimer(millis).done.then(() => {
      if (this.host.activity!.observer === this) run();
    });
  }

  /** Returns the faults that begin at this trigger. */
  #countTrigger(trigger: Trigger, target: Target): Injection[] {
    const number = (this.counts.get(trigger) ?? 0) + 1;
    this.counts.set(trigger, number);
    const isProgress = (trigger === 'send' || trigger === 'handler') && this.#ownCrashes <= MAX_OWN_CRASHES;
    if (isProgress) this.host.activity!.progressAt = this.host.wall;
    const triggered = this.#faults.filter((fault) => fault.trigger === trigger && fault.number === number);
    for (const fault of triggered) {
      const type = FAULTS[fault.name]!;
      const injection = new Injection(this, target, `explore-${this.#injections.size + 1}`);
      this.#injections.set(fault, injection);
      if (type.delays) this.after(fault.delay, () => type.begin(injection));
      else type.begin(injection);
    }
    return triggered.map((fault) => this.#injections.get(fault)!);
  }
}
