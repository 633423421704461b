// The faults of `explore`. Each begins at something that the program does, because the duration of a test is unknown.
import { InvalidOptionError } from '../errors.js';
import { drawFaults } from '../wasm/kafka_shore.js';
import type { Injection } from './injection.js';

export type FaultKind =
  | 'leaderChanges'
  | 'lostResponses'
  | 'sendErrors'
  | 'rebalances'
  | 'partitionMoves'
  | 'cutOffs'
  | 'crashes'
  | 'pauses'
  | 'slowLinks';

/** @internal */
export interface PlannedFault {
  readonly name: string;
  readonly trigger: Trigger;
  /** Which occurrence of the trigger begins the fault. The first one is 1. */
  readonly number: number;
  readonly delay: number;
}

/**
 * - `send`: any send
 * - `handler`: the start of any handler
 * - `handler-send`: a send by a handler outside any service
 * - `service-send`: a send by a service
 * - `service-step`: a call of a service, or the start of one of its handlers
 * - `shared-handler`: the start of a handler whose group has another consumer
 * - `external`: the point before or after a call of `shore.external`, in a handler or a service
 * - `service-external`: such a point in a service
 *
 * @internal
 */
export type Trigger =
  | 'send'
  | 'handler'
  | 'handler-send'
  | 'service-send'
  | 'service-step'
  | 'shared-handler'
  | 'external'
  | 'service-external';
/** @internal */
export type Counts = ReadonlyMap<Trigger, number>;

/** @internal */
export interface FaultType {
  readonly kind: FaultKind;
  readonly triggers: readonly Trigger[];
  /** The choices for the time between the trigger and the fault, in milliseconds. */
  readonly delays?: readonly number[];
  begin(injection: Injection): void;
}

/**
 * For each kind, the percentage of runs that have it, and the maximum number of its faults in one run.
 *
 * @internal
 */
export const KINDS: Readonly<Record<FaultKind, { percent: number; maxFaults: number }>> = {
  leaderChanges: { percent: 45, maxFaults: 2 },
  lostResponses: { percent: 45, maxFaults: 2 },
  sendErrors: { percent: 25, maxFaults: 1 },
  rebalances: { percent: 25, maxFaults: 2 },
  partitionMoves: { percent: 35, maxFaults: 2 },
  cutOffs: { percent: 20, maxFaults: 1 },
  crashes: { percent: 50, maxFaults: 2 },
  pauses: { percent: 50, maxFaults: 3 },
  slowLinks: { percent: 35, maxFaults: 2 },
};

/**
 * A failover takes 3 seconds instead of 9, because kafkajs by default gives up on a send after about 9.
 *
 * @internal
 */
export const FAILOVER_CONFIG = { 'broker.session.timeout.ms': 3_000, 'broker.heartbeat.interval.ms': 500 };
const ANY = ['send', 'handler'] as const;
/** The test's own sends get no errors, because nothing would repeat them. */
const REPEATABLE_SENDS = ['service-send', 'handler-send'] as const;

/** @internal */
export const FAULTS: Readonly<Record<string, FaultType>> = {
  'stop-leader': {
    kind: 'leaderChanges',
    triggers: ANY,
    begin: (injection) =>
      injection.beginLeaderOutage(
        'began to shut down',
        (broker) => `stop-node node=${broker}`,
        (broker) => `start-node node=${broker}`,
      ),
  },
  'kill-leader': {
    kind: 'leaderChanges',
    triggers: ANY,
    delays: [0, 1, 2, 3],
    begin: (injection) =>
      injection.beginLeaderOutage(
        'was killed',
        (broker) => `kill-node node=${broker}`,
        (broker) => `start-node node=${broker}`,
      ),
  },
  'isolate-leader': {
    kind: 'leaderChanges',
    triggers: ANY,
    begin: (injection) =>
      injection.beginLeaderOutage(
        'was cut off from the other nodes',
        (broker) => `isolate of=${broker}`,
        (broker) => `reconnect of=${broker}`,
      ),
  },
  'lose-response': {
    kind: 'lostResponses',
    triggers: ['send'],
    begin: (injection) => injection.closeConnection('Produce'),
  },
  'time-out': { kind: 'lostResponses', triggers: ['send'], begin: (injection) => injection.dropResponse() },
  'lose-commit-response': {
    kind: 'lostResponses',
    triggers: ['handler'],
    begin: (injection) => injection.closeConnection('OffsetCommit'),
  },
  'refuse-sends': {
    kind: 'sendErrors',
    triggers: REPEATABLE_SENDS,
    begin: (injection) => injection.failSends({ isApplied: false }),
  },
  'fail-stored-sends': {
    kind: 'sendErrors',
    triggers: REPEATABLE_SENDS,
    begin: (injection) => injection.failSends({ isApplied: true }),
  },
  rebalance: { kind: 'rebalances', triggers: ['handler'], begin: (injection) => injection.rebalance() },
  'move-partitions': {
    kind: 'partitionMoves',
    triggers: ['shared-handler'],
    begin: (injection) => injection.movePartitions(),
  },
  'cut-off': { kind: 'cutOffs', triggers: ['handler'], begin: (injection) => injection.cutOff() },
  crash: {
    kind: 'crashes',
    triggers: ['service-step'],
    delays: [0, 1, 2, 3, 5, 8, 13, 21, 34, 55],
    begin: (injection) => injection.crash(),
  },
  // A random delay seldom hits the short time between two calls, such as a transaction and the commit of its offsets.
  'crash-before': { kind: 'crashes', triggers: ['service-step'], begin: (injection) => injection.crash() },
  'crash-sending': { kind: 'crashes', triggers: ['service-send'], begin: (injection) => injection.crashWhileSending() },
  'crash-after': { kind: 'crashes', triggers: ['handler'], begin: (injection) => injection.crashAfterHandler() },
  'crash-at': { kind: 'crashes', triggers: ['service-external'], begin: (injection) => injection.crash() },
  pause: { kind: 'pauses', triggers: ['external'], begin: (injection) => injection.pause({ losesSession: false }) },
  'long-pause': {
    kind: 'pauses',
    triggers: ['external'],
    begin: (injection) => injection.pause({ losesSession: true }),
  },
  'slow-leader': { kind: 'slowLinks', triggers: ANY, begin: (injection) => injection.slowDownLeader() },
};

/**
 * `counts` come from a run without faults.
 *
 * @internal
 */
export function planFaults(seed: number, kinds: readonly FaultKind[], counts: Counts): PlannedFault[] {
  const possible = kinds.filter((kind) => candidatesOf(kind, counts).length > 0);
  // With few kinds, most runs would otherwise have no fault.
  const boost = Math.max(5 / possible.length, 1);
  return possible.flatMap((kind) => {
    const { percent, maxFaults } = KINDS[kind];
    const boostedPercent = Math.min(Math.round(percent * boost), 100);
    const randomNumbers = drawFaults(seed, kind, boostedPercent, maxFaults);
    return Array.from(randomNumbers, (random) => chooseFault(kind, counts, random));
  });
}

/** Derives all choices from one random number. */
function chooseFault(kind: FaultKind, counts: Counts, random: number): PlannedFault {
  const drawBelow = (bound: number): number => {
    const drawn = random % bound;
    random = Math.floor(random / bound);
    return drawn;
  };
  const pick = <T>(choices: readonly T[]): T => choices[drawBelow(choices.length)]!;
  const { name, type, trigger } = pick(candidatesOf(kind, counts));
  const number = 1 + drawBelow(counts.get(trigger)!);
  const delay = type.delays ? pick(type.delays) : 0;
  return { name, trigger, number, delay };
}

/** The faults of a kind, once for each of their triggers that the program reaches. */
function candidatesOf(kind: FaultKind, counts: Counts) {
  return Object.entries(FAULTS)
    .flatMap(([name, type]) => type.triggers.map((trigger) => ({ name, type, trigger })))
    .filter(({ type, trigger }) => type.kind === kind && counts.has(trigger));
}

/** @internal */
export function formatRun(seed: number, faults: readonly PlannedFault[]): string {
  return [`seed=${seed}`, ...faults.map(formatFault)].join(' ');
}

/** @internal */
export function formatFault({ name, trigger, number, delay }: PlannedFault): string {
  const text = `${name}@${trigger}:${number}`;
  return delay > 0 ? `${text}+${delay}ms` : text;
}

/** @internal */
export function parseRun(text: string): { seed: number; faults: PlannedFault[] } {
  const invalid = (word: string) =>
    new InvalidOptionError(`'${word}' is not valid in a replay; copy the option replay from the error of explore()`);
  const [first = '', ...words] = text.trim().split(/\s+/);
  const [, seed] = /^seed=(\d{1,15})$/.exec(first) ?? [];
  if (!seed) throw invalid(first);
  const faults = words.map((word) => {
    // For example `crash@service-step:3+5ms`.
    const [, name = '', trigger, number, delay] = /^([a-z-]+)@([a-z-]+):(\d+)(?:\+(\d{1,6})ms)?$/.exec(word) ?? [];
    const type = FAULTS[name];
    if (!type?.triggers?.includes(trigger as Trigger)) throw invalid(word);
    if (delay && !type.delays) throw invalid(word);
    return { name, trigger: trigger as Trigger, number: Number(number), delay: Number(delay ?? 0) };
  });
  return { seed: Number(seed), faults };
}
