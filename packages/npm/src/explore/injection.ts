import { quote } from '../actions.js';
import type { Observer, RunningConsumer } from '../activity.js';
import { InvalidOptionError } from '../errors.js';
import type { ExternalPoint } from '../external.js';
import type { ClusterHost } from '../host.js';
import type { CoreClient } from '../kafka/core-client.js';
import type { TopicPartition } from '../kafka/types/common.js';
import type { ServiceProcess } from '../service.js';
import type { Injector } from './injector.js';
import { describeConsumer, describeDelivery, nameOf } from './run-log.js';

/** What the program is doing when a fault begins. The trigger determines which fields are set. */
export interface Target {
  readonly client?: CoreClient;
  /** Whether the test has used the same producer for the same topic. */
  readonly isShared?: boolean;
  readonly partition?: TopicPartition;
  readonly process?: ServiceProcess;
  readonly consumer?: RunningConsumer;
  readonly point?: ExternalPoint;
}

/** Builds the text of an action on a broker. */
type BrokerAction = (broker: number) => string;

/** Longer than a failover. */
const OUTAGE_MILLIS = 5_000;
/** Errors end after this time even if the producer has retries left. */
const MAX_ERROR_MILLIS = 120_000;
/** How much longer than its session timeout a consumer is cut off. */
const CUT_OFF_MARGIN_MILLIS = 5_000;
/** How long a consumer has no partitions before the next rebalance begins. */
const MOVE_MILLIS = 1_000;
/** How long a service lives on with a send that does not reach the broker. */
const STUCK_SEND_MILLIS = 50;
const SLOW_MILLIS = 2_000;
const PAUSE_MILLIS = 2_000;
const REPLICATION_ERRORS = { refused: 'NOT_ENOUGH_REPLICAS', applied: 'NOT_ENOUGH_REPLICAS_AFTER_APPEND' };
const SINGLE_BROKER_ERRORS = { refused: 'KAFKA_STORAGE_ERROR', applied: 'REQUEST_TIMED_OUT' };

/** One fault in one run. It counts as fired, and appears in the log, only if it has had an effect. */
export class Injection {
  hasFired = (): boolean => false;
  /** What a fault in progress does when the program continues. */
  hooks: Partial<Observer> = {};
  /** The send whose attempts this fault makes fail. */
  failedSend: Target | undefined;
  /** The program waits for this at the trigger. */
  paused: Promise<void> | undefined;
  readonly #injector: Injector;
  readonly #host: ClusterHost;
  readonly #target: Target;
  readonly #ruleName: string;
  /** `undefined` if the target has no client, or its client has closed. */
  readonly #clientName: string | undefined;

  constructor(injector: Injector, target: Target, ruleName: string) {
    this.#injector = injector;
    this.#host = injector.host;
    this.#target = target;
    this.#ruleName = ruleName;
    this.#clientName = injector.nameOf(target.client);
  }

  /** Begins an outage of the partition's leader, except during or soon after another outage, which could lose data. */
  beginLeaderOutage(what: string, begin: BrokerAction, end: BrokerAction): void {
    const leader = this.#leader();
    const isRecovering = this.#host.wall < this.#injector.outageEnd + OUTAGE_MILLIS;
    if (leader === undefined || isRecovering) return;
    if (!this.#act(begin(leader))) return;
    this.#injector.outageEnd = this.#host.wall + OUTAGE_MILLIS;
    this.#logEffect(`broker ${leader}, the leader of ${nameOf(this.#target.partition!)}, ${what}`);
    // A controlled shutdown can outlast the outage, so the repair is retried.
    const repair = (): void => {
      const isRepaired = this.#act(end(leader)) || this.#host.readyBrokers().includes(leader);
      if (!isRepaired) this.#injector.after(OUTAGE_MILLIS, repair);
    };
    this.#injector.after(OUTAGE_MILLIS, repair);
  }

  slowDownLeader(): void {
    const leader = this.#leader();
    if (leader === undefined) return;
    if (!this.#act(`set-latency of=${leader} latency=150ms jitter=100ms`)) return;
    this.#logEffect(`the links of broker ${leader}, the leader of ${nameOf(this.#target.partition!)}, became slow`);
    this.#injector.after(SLOW_MILLIS, () => this.#act(`set-latency of=${leader} latency=1ms`));
  }

  closeConnection(api: string): void {
    const hasHit = this.#addRule(`close-connection applied=true api=${api}`);
    this.#logEffect(`the connection of ${this.#clientName} broke after its next ${api}, which got no response`, hasHit);
  }

  dropResponse(): void {
    const hasHit = this.#addRule('drop-response api=Produce');
    this.#logEffect(`the response to the next Produce of ${this.#clientName} was lost`, hasHit);
  }

  /** Fails the target's sends to its topic until the target sees an error or crashes, or `MAX_ERROR_MILLIS` pass. */
  failSends({ isApplied }: { isApplied: boolean }): void {
    const { client, isShared, partition, process, consumer } = this.#target;
    const { topic } = partition!;
    // The rule could not tell the test's requests from those of the program.
    if (isShared) return;
    const errors = this.#injector.isReplicated ? REPLICATION_ERRORS : SINGLE_BROKER_ERRORS;
    const error = isApplied ? errors.applied : errors.refused;
    const rule = `fail-request api=Produce topic=${quote(topic)} error=${error} applied=${isApplied} times=forever`;
    const hits = [this.#addRule(rule)];
    const hasHit = (): boolean => hits.some((hasRuleHit) => hasRuleHit());
    // A substitute is a temporary producer that makes one send for the target, so it needs the rule too.
    const substituteRule = `${this.#ruleName}-substitute`;
    this.hooks.substituted = (original, substitute) => {
      if (original !== client || hits.length > 1) return;
      hits.push(this.#addRule(rule, substituteRule, this.#injector.nameOf(substitute)));
    };
    this.failedSend = this.#target;
    this.#logEffect(`the Produce requests of ${this.#clientName} for ${topic} began to fail with ${error}`, hasHit);
    const end = (): void => {
      if (!this.hooks.rejecting) return;
      this.hooks = {};
      this.#injector.allowRecovery();
      this.#host.rules.remove(this.#ruleName);
      this.#host.rules.remove(substituteRule);
    };
    this.hooks.rejecting = (caller) => {
      const isTarget = process ? caller.process === process : caller.handler?.consumer === consumer;
      if (isTarget) end();
    };
    this.hooks.crashed = (crashed) => {
      if (crashed === process) end();
    };
    this.#injector.after(MAX_ERROR_MILLIS, end);
  }

  rebalance(): void {
    if (this.#beginRebalance()) this.#logEffect(`the group ${this.#target.consumer!.groupId} began a rebalance`);
  }

  /** The group's leader leaves the consumer out for one generation. */
  movePartitions(): void {
    const { drained, log } = this.#injector;
    const consumer = this.#target.consumer!;
    const isGroupBusy = [...drained].some(({ groupId }) => groupId === consumer.groupId);
    if (isGroupBusy || !this.#beginRebalance()) return;
    drained.add(consumer);
    this.#logEffect(`the group ${consumer.groupId} began a rebalance`);
    const logReturn: Observer['assigned'] = (member, partitions) => {
      if (member !== consumer || partitions.length === 0) return;
      this.hooks = {};
      log.add(`${describeConsumer(consumer)} was assigned ${partitions.map(nameOf).join(', ')}`);
    };
    this.hooks.assigned = (member, partitions) => {
      if (member !== consumer) return;
      drained.delete(consumer);
      this.hooks = {};
      if (partitions.length > 0) return;
      this.hooks.assigned = logReturn;
      log.add(`${describeConsumer(consumer)} lost all its partitions to the rest of its group`);
      this.#injector.after(MOVE_MILLIS, () => this.#beginRebalance());
    };
  }

  /** Cuts off all clients of a service, or a standalone consumer. */
  cutOff(): void {
    const { process, consumer } = this.#target;
    const victim = process ?? consumer!;
    if (this.#injector.cutOff.has(victim)) return;
    this.#injector.cutOff.add(victim);
    const isolated = new Set<CoreClient>();
    const isolate = (): void => {
      const sessions = process ? [...process.sessions] : [consumer!.session];
      for (const client of sessions.flatMap(({ clients }) => [...clients])) {
        if (!isolated.has(client) && this.#actOnClient('isolate', client)) isolated.add(client);
      }
    };
    isolate();
    // A client that gives up is replaced by a new one.
    this.hooks.opened = isolate;
    const millis = consumer!.sessionTimeout + CUT_OFF_MARGIN_MILLIS;
    this.#injector.allowRecovery(millis);
    this.#logEffect(`${describeConsumer(consumer!)} was cut off from the cluster`);
    this.#injector.after(millis, () => {
      this.hooks = {};
      this.#injector.cutOff.delete(victim);
      const reconnected = [...isolated].filter((client) => this.#actOnClient('reconnect', client));
      if (reconnected.length === 0) return;
      this.#injector.log.add(`${describeConsumer(consumer!)} could reach the cluster again`);
    });
  }

  /** Like a slow query, or a pause of the garbage collector. A waiting handler sends no heartbeats. */
  pause({ losesSession }: { losesSession: boolean }): void {
    const millis = losesSession ? this.#injector.sessionTimeout + CUT_OFF_MARGIN_MILLIS : PAUSE_MILLIS;
    this.hasFired = () => true;
    this.#injector.allowRecovery(millis);
    this.#injector.log.calls.addPause(this.#target.point!, millis);
    this.paused = this.#host.startTimer(millis).done;
  }

  crash(): void {
    const process = this.#target.process!;
    if (process.hasEnded) return;
    this.hasFired = () => true;
    process.crash();
  }

  /** The send is still in a buffer of the process, so the crash loses it. */
  crashWhileSending(): void {
    const hasHit = this.#addRule(`drop-request api=Produce topic=${quote(this.#target.partition!.topic)}`);
    this.#logEffect(`the next Produce of ${this.#clientName} did not reach its broker`, hasHit);
    this.#injector.after(STUCK_SEND_MILLIS, () => {
      this.#host.rules.remove(this.#ruleName);
      this.crash();
    });
  }

  /**
   * Crashes between a handler and its commit. The crash of a standalone consumer does not reset the program's own locks,
   * so the crash waits until none of the consumer's handlers could hold a lock.
   */
  crashAfterHandler(): void {
    const consumer = this.#target.consumer!;
    this.hooks.handled = (handler) => {
      const mayHoldLock = !consumer.process && handler.incarnation.handlers.size > 0;
      if (handler.consumer !== consumer || mayHoldLock) return;
      this.hooks = {};
      if (consumer.process) {
        this.crash();
        return;
      }
      if (!this.#host.consumers.has(consumer)) return;
      consumer.kill({ restarts: true });
      const handled = describeDelivery(handler.delivery);
      this.#logEffect(`${describeConsumer(consumer)} crashed after it had handled ${handled}, and restarted`);
    };
  }

  #leader(): number | undefined {
    const { topic, partition } = this.#target.partition!;
    const leader = this.#host.use((cluster) => cluster.leaders(topic))[partition];
    return leader === -1 ? undefined : leader;
  }

  #logEffect(text: string, hasHappened = (): boolean => true): void {
    this.hasFired = hasHappened;
    this.#injector.allowRecovery();
    this.#injector.log.add(text, hasHappened);
  }

  /** The returned function tells whether the rule has hit a request so far. */
  #addRule(rule: string, name = this.#ruleName, client = this.#clientName): () => boolean {
    if (client === undefined) return () => false;
    const target = quote(`client:${client}`);
    const added = this.#host.rules.add(name, `${rule} client=${target} name=${name}`);
    return () => added.hits > 0;
  }

  #beginRebalance(): boolean {
    return this.#act(`rebalance group=${quote(this.#target.consumer!.groupId)}`);
  }

  #actOnClient(verb: string, client: CoreClient): boolean {
    const name = this.#injector.nameOf(client);
    if (name === undefined) return false;
    const target = quote(`client:${name}`);
    return this.#act(`${verb} of=${target}`);
  }

  /** Returns false if the action does not apply, such as killing a broker that the test has stopped. */
  #act(action: string): boolean {
    try {
      this.#host.act(action);
      return true;
    } catch (error) {
      if (error instanceof InvalidOptionError) return false;
      throw error;
    }
  }
}
