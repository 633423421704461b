import type { Delivery, Handler, RunningConsumer } from '../activity.js';
import type { ClusterHost } from '../host.js';
import type { TopicPartition } from '../kafka/types/common.js';
import type { ServiceProcess } from '../service.js';
import { SEEDED_START } from '../shore.js';
import { formatSeconds, plural } from '../text.js';
import { CallLog } from './call-log.js';

/** Of many lines that differ only in their numbers, this many are shown. */
const MAX_SIMILAR_LINES = 2;

export interface Line {
  /** The cluster's uptime in milliseconds. */
  readonly at: number;
  readonly text: string;
  /** Called at the end of the run. If it returns false, the line is left out. */
  readonly hasHappened?: () => boolean;
}

/** A handler that a crash has interrupted. */
interface Interruption {
  readonly at: number;
  readonly group: string;
  readonly delivery: Delivery;
  readonly wasRunning: boolean;
  /** Whether the group's committed offset was beyond the handler's records at the crash. */
  readonly wasCommitted: boolean;
}

/** Consecutive deliveries of a partition to one consumer. */
interface Tenure {
  readonly at: number;
  readonly consumer: string;
  readonly predecessor: string | undefined;
  readonly first: Delivery;
  lastOffset: string;
}

/** What went wrong in a run: its faults, and what they did to records. Each line states something that was observed. */
export class RunLog {
  readonly calls = new CallLog(() => this.#uptime());
  readonly #host: ClusterHost;
  readonly #lines: Line[] = [];
  readonly #delivered = new Set<string>();
  /** Who was last assigned a partition, by the key of the partition. */
  readonly #owners = new Map<string, RunningConsumer>();
  /** By the key of the partition, oldest first. */
  readonly #tenures = new Map<string, Tenure[]>();
  /** The handlers that have worked after more than a session timeout without a heartbeat. */
  readonly #overdue = new Set<Handler>();
  /** Keyed by the handler's last record. An entry is removed when that record is delivered again. */
  readonly #interruptions = new Map<string, Interruption>();
  /** The temporary producers that have made one send for a producer of the program, and when they existed. */
  readonly #aliases: { alias: string; name: string; from: number; to: number }[] = [];

  constructor(host: ClusterHost) {
    this.#host = host;
  }

  add(text: string, hasHappened?: () => boolean): void {
    this.#lines.push({ at: this.#uptime(), text, hasHappened });
  }

  /** Shows the temporary producer `alias` as `name` in the log. After `closed`, another client can reuse `alias`. */
  addAlias(alias: string, name: string, closed: Promise<unknown>): void {
    const entry = { alias, name, from: this.#uptime(), to: Infinity };
    this.#aliases.push(entry);
    void closed.then(() => {
      entry.to = this.#uptime() + 1;
    });
  }

  addDelivery(consumer: RunningConsumer, delivery: Delivery): void {
    const group = consumer.groupId;
    for (const offset of delivery.offsets) {
      const key = keyOf(group, delivery, offset);
      this.#interruptions.delete(key);
      if (this.#delivered.has(key)) {
        const record = `offset ${offset} of ${nameOf(delivery)}`;
        this.add(`the group ${group} got ${record} again, in ${describeConsumer(consumer)}`);
      }
      this.#delivered.add(key);
    }
    this.#extendTenure(consumer, delivery);
  }

  /** Called at the end of a handler. Adds a line if another consumer has handled its partition meanwhile. */
  checkOvertaken({ consumer, delivery }: Handler): void {
    const current = this.#tenures.get(keyOf(consumer.groupId, delivery))?.at(-1);
    const name = describeConsumer(consumer);
    if (!current || current.consumer === name) return;
    this.add(
      `${name} finished ${describeDelivery(delivery)} after ${current.consumer} had got offset ${current.lastOffset}`,
    );
  }

  addAssignment(consumer: RunningConsumer, partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) this.#owners.set(keyOf(consumer.groupId, partition), consumer);
  }

  /** Called while a handler runs. Adds a line if its consumer turns out to have lost its session meanwhile. */
  checkLostSession(handler: Handler): void {
    const { consumer, delivery } = handler;
    const member = consumer.member();
    if (!member || this.#overdue.has(handler)) return;
    const silence = this.#host.wall - member.lastHeartbeat;
    if (silence <= consumer.sessionTimeout) return;
    this.#overdue.add(handler);
    // A commit or a new coordinator also extends a session, so the time alone proves nothing.
    const { id } = member;
    const isReplaced = this.#owners.get(keyOf(consumer.groupId, delivery)) !== consumer;
    const work = `${describeConsumer(consumer)} was still handling ${describeDelivery(delivery)}`;
    const text = `${work} after ${formatSeconds(silence)} without a heartbeat, and lost its session`;
    this.add(text, () => isReplaced || member.id !== id);
  }

  addStart({ groupId: group, topics }: RunningConsumer, partition: TopicPartition, offset: number): void {
    const fromBeginning = topics.get(partition.topic) ?? true;
    const skipsRecords = offset > 0 && !fromBeginning;
    if (!skipsRecords || this.#committedOffset(group, partition) !== -1) return;
    const start = `so it started at the latest offset, ${offset}`;
    this.add(`the group ${group} had no committed offset for ${nameOf(partition)}, ${start}`);
  }

  addCrash(process: ServiceProcess, handlers: readonly Handler[], cause: string | undefined): void {
    const { name, pendingSends } = process;
    const running = handlers.find(({ isRunning }) => isRunning);
    let text = `the service ${name} crashed`;
    if (running) text += ` while it handled ${describeDelivery(running.delivery)}`;
    const lastCall = this.calls.lastCallOf({ process, handler: running });
    if (lastCall) text += `, after ${lastCall}`;
    if (pendingSends > 0) text += `, with ${plural(pendingSends, 'send')} pending`;
    if (cause) text += `, because ${cause}`;
    this.add(text);
    for (const { consumer, delivery, isRunning: wasRunning } of handlers) {
      const group = consumer.groupId;
      const key = keyOf(group, delivery, delivery.offsets.at(-1)!);
      const wasCommitted = this.#isCommitted(group, delivery);
      this.#interruptions.set(key, { at: this.#uptime(), group, delivery, wasRunning, wasCommitted });
    }
  }

  /** The lines of the report, oldest first. */
  lines(): Line[] {
    const observed = this.#lines.filter(({ hasHappened }) => hasHappened?.() ?? true);
    const interruptions = [...this.#interruptions.values()].map((interruption) => this.#describe(interruption));
    // The program reacts to a failed send within the same millisecond. Other incidents follow from what was observed.
    const failedSends: Line[] = [];
    const others: Line[] = [];
    for (const [at, text, isFailedSend] of this.#host.use((cluster) => cluster.incidents())) {
      const list = isFailedSend ? failedSends : others;
      list.push(this.#resolveAliases(at, text));
    }
    const takeovers = [...this.#tenures.values()].flatMap((tenures) => tenures.slice(1).map(describeTakeover));
    const lines = [...failedSends, ...takeovers, ...this.calls.lines(), ...observed, ...interruptions, ...others];
    return summarize(lines.sort((one, other) => one.at - other.at));
  }

  #extendTenure(owner: RunningConsumer, delivery: Delivery): void {
    const key = keyOf(owner.groupId, delivery);
    const tenures = this.#tenures.get(key) ?? [];
    this.#tenures.set(key, tenures);
    const consumer = describeConsumer(owner);
    const current = tenures.at(-1);
    const lastOffset = delivery.offsets.at(-1)!;
    if (current?.consumer === consumer) current.lastOffset = lastOffset;
    else tenures.push({ at: this.#uptime(), consumer, predecessor: current?.consumer, first: delivery, lastOffset });
  }

  #resolveAliases(at: number, text: string): Line {
    for (const { alias, name, from, to } of this.#aliases) {
      if (at < from || at > to) continue;
      // The spaces match whole words only. The function keeps a `$` in the name from being a pattern.
      text = ` ${text}`.replace(` ${alias} `, () => ` ${name} `).slice(1);
    }
    return { at, text };
  }

  #describe({ at, group, delivery, wasRunning, wasCommitted }: Interruption): Line {
    const what = describeDelivery(delivery);
    if (wasCommitted) {
      const when = wasRunning
        ? 'before its handler had finished'
        : 'while a call that its handler had not awaited was pending';
      return { at, text: `the group ${group} never got ${what} again: it was committed ${when}` };
    }
    const state = wasRunning ? 'had not finished' : 'had returned without awaiting a call';
    return { at, text: `the handler of ${what} ${state}, and the group ${group} did not get it again in this run` };
  }

  #isCommitted(group: string, delivery: Delivery): boolean {
    return (this.#committedOffset(group, delivery) ?? -1) > Number(delivery.offsets.at(-1));
  }

  #committedOffset(group: string, { topic, partition }: TopicPartition): number | undefined {
    return this.#host.use((cluster) => cluster.committedOffset(group, topic, partition));
  }

  #uptime(): number {
    return this.#host.wall - SEEDED_START;
  }
}

export function formatLine({ at, text }: Line): string {
  const seconds = (at / 1_000).toFixed(3);
  return `${seconds.padStart(8)} s  ${text}`;
}

/** Of lines that differ only in their numbers, keeps the first few and appends how many were left out. */
function summarize(lines: readonly Line[]): Line[] {
  const kindOf = ({ text }: Line): string => text.replace(/\d+/g, '');
  const kinds = new Map<string, { shown: Line[]; hidden: number }>();
  for (const line of lines) {
    const kind = kinds.get(kindOf(line)) ?? { shown: [], hidden: 0 };
    kinds.set(kindOf(line), kind);
    const isRepeated = kind.shown.some(({ at, text }) => at === line.at && text === line.text);
    if (kind.shown.length < MAX_SIMILAR_LINES && !isRepeated) kind.shown.push(line);
    else kind.hidden += 1;
  }
  return lines.flatMap((line) => {
    const { shown, hidden } = kinds.get(kindOf(line))!;
    if (!shown.includes(line)) return [];
    const standsForMore = hidden > 0 && line === shown.at(-1);
    return standsForMore ? { at: line.at, text: `${line.text} (and ${hidden} more like this)` } : line;
  });
}

function describeTakeover({ at, consumer, predecessor, first, lastOffset }: Tenure): Line {
  const [firstOffset] = first.offsets;
  const offsets = firstOffset === lastOffset ? `offset ${lastOffset}` : `offsets ${firstOffset} to ${lastOffset}`;
  return { at, text: `${consumer} took over ${nameOf(first)} from ${predecessor}, and got ${offsets}` };
}

export function describeConsumer({ process, clientId }: RunningConsumer): string {
  return process ? `the service ${process.name}` : `the consumer ${clientId}`;
}

export function describeDelivery(delivery: Delivery): string {
  const { offsets } = delivery;
  if (offsets.length === 1) return `offset ${offsets[0]} of ${nameOf(delivery)}`;
  return `the batch from offset ${offsets[0]} to ${offsets.at(-1)} of ${nameOf(delivery)}`;
}

export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

function keyOf(group: string, partition: TopicPartition, offset = ''): string {
  return `${group} ${nameOf(partition)} ${offset}`;
}
