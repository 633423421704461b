import type { Delivery, Handler, RunningConsumer } from '../activity.js';
import type { ClusterHost } from '../host.js';
import type { TopicPartition } from '../kafka/types/common.js';
import type { ServiceProcess } from '../service.js';
import { SEEDED_START } from '../shore.js';
import { plural } from '../waiting.js';

/** Of many lines that differ only in their numbers, this many are shown. */
const MAX_SIMILAR_LINES = 2;

interface Line {
  /** The cluster's uptime in milliseconds. */
  readonly at: number;
  readonly text: string;
  /** Asked at the end of the run. */
  readonly isTrue?: () => boolean;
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

/** What went wrong in a run: its faults, and what they did to records. Each line states something that was observed. */
export class Story {
  readonly #host: ClusterHost;
  readonly #lines: Line[] = [];
  readonly #delivered = new Set<string>();
  /** By the key of their last record, until that is delivered again. */
  readonly #interruptions = new Map<string, Interruption>();

  constructor(host: ClusterHost) {
    this.#host = host;
  }

  add(text: string, isTrue?: () => boolean): void {
    this.#lines.push({ at: this.#uptime(), text, isTrue });
  }

  addDelivery(group: string, delivery: Delivery): void {
    for (const offset of delivery.offsets) {
      const key = keyOf(group, delivery, offset);
      this.#interruptions.delete(key);
      if (this.#delivered.has(key)) this.add(`the group ${group} got offset ${offset} of ${nameOf(delivery)} again`);
      this.#delivered.add(key);
    }
  }

  addStart({ groupId: group, topics }: RunningConsumer, partition: TopicPartition, offset: number): void {
    const skipsRecords = offset > 0 && topics.get(partition.topic) === false;
    if (!skipsRecords || this.#committedOffset(group, partition) !== -1) return;
    const start = `so it started at the latest offset, ${offset}`;
    this.add(`the group ${group} had no committed offset for ${nameOf(partition)}, ${start}`);
  }

  addCrash({ name, pendingSends }: ServiceProcess, handlers: readonly Handler[], cause: string | undefined): void {
    const running = handlers.find(({ isRunning }) => isRunning);
    const parts = [
      `the service ${name} crashed`,
      running && ` while it handled ${describeDelivery(running.delivery)}`,
      pendingSends > 0 && `, with ${plural(pendingSends, 'send')} pending`,
      cause && `, because ${cause}`,
    ];
    this.add(parts.filter(Boolean).join(''));
    for (const { consumer, delivery, isRunning: wasRunning } of handlers) {
      const group = consumer.groupId;
      const interruption = { at: this.#uptime(), group, delivery, wasRunning };
      const wasCommitted = this.#isCommitted(group, delivery);
      this.#interruptions.set(keyOf(group, delivery, delivery.offsets.at(-1)!), { ...interruption, wasCommitted });
    }
  }

  tell(): string[] {
    const observed = this.#lines.filter(({ isTrue }) => isTrue?.() ?? true);
    const interruptions = [...this.#interruptions.values()].map((interruption) => this.#describe(interruption));
    const incidents = this.#host.use((cluster) => cluster.incidents()).map(([at, text]) => ({ at, text }));
    const lines = [...observed, ...interruptions, ...incidents].sort((one, other) => one.at - other.at);
    const kindOf = ({ text }: Line): string => text.replace(/\d+/g, '');
    const seen = new Map<string, number>();
    return lines.flatMap((line) => {
      const kind = kindOf(line);
      const count = (seen.get(kind) ?? 0) + 1;
      seen.set(kind, count);
      if (count > MAX_SIMILAR_LINES) return [];
      const more = count === MAX_SIMILAR_LINES ? lines.filter((other) => kindOf(other) === kind).length - count : 0;
      const time = (line.at / 1_000).toFixed(3).padStart(8);
      return `${time} s  ${line.text}${more > 0 ? ` (and ${more} more like this)` : ''}`;
    });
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

export function describeDelivery(delivery: Delivery): string {
  const { offsets } = delivery;
  if (offsets.length === 1) return `offset ${offsets[0]} of ${nameOf(delivery)}`;
  return `the batch from offset ${offsets[0]} to ${offsets.at(-1)} of ${nameOf(delivery)}`;
}

export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

function keyOf(group: string, partition: TopicPartition, offset: string): string {
  return `${group} ${nameOf(partition)} ${offset}`;
}
