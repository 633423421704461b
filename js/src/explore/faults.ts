// The faults of `explore`. Each begins at something that the program does, because the duration of a test is unknown.
import { InvalidOptionError } from '../errors.js';
import { drawFaults } from '../wasm/kafka_shore.js';
import type { Strike } from './strike.js';

export type FaultKind =
  | 'leaderChanges'
  | 'lostResponses'
  | 'sendErrors'
  | 'rebalances'
  | 'partitionMoves'
  | 'cutOffs'
  | 'crashes'
  | 'slowLinks';

/** @internal */
export interface PlannedFault {
  readonly name: string;
  readonly moment: Moment;
  /** The fault begins with this moment of its kind. The first one is 1. */
  readonly number: number;
  readonly delay: number;
}

/**
 * - `send`: any send
 * - `handler`: the start of any handler
 * - `handler-send`: a send of a handler that is in no service
 * - `service-send`: a send of a service
 * - `service-step`: a call of a service, or the start of one of its handlers
 * - `shared-handler`: the start of a handler whose group has another consumer
 *
 * @internal
 */
export type Moment = 'send' | 'handler' | 'handler-send' | 'service-send' | 'service-step' | 'shared-handler';
/** @internal */
export type Counts = ReadonlyMap<Moment, number>;

/** @internal */
export interface FaultType {
  readonly kind: FaultKind;
  readonly moments: readonly Moment[];
  /** The choices for the time between the moment and the fault, in milliseconds. */
  readonly delays?: readonly number[];
  begin(strike: Strike): void;
}

/**
 * For each kind, the percentage of runs that have it, and its most faults in one run.
 *
 * @internal
 */
export const KINDS: Readonly<Record<FaultKind, readonly [percent: number, maxFaults: number]>> = {
  leaderChanges: [45, 2],
  lostResponses: [45, 2],
  sendErrors: [25, 1],
  rebalances: [25, 2],
  partitionMoves: [35, 2],
  cutOffs: [20, 1],
  crashes: [50, 2],
  slowLinks: [35, 2],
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
    moments: ANY,
    begin: (strike) => strike.takeOutLeader('began to shut down', 'stop-node node=', 'start-node node='),
  },
  'kill-leader': {
    kind: 'leaderChanges',
    moments: ANY,
    delays: [0, 1, 2, 3],
    begin: (strike) => strike.takeOutLeader('was killed', 'kill-node node=', 'start-node node='),
  },
  'isolate-leader': {
    kind: 'leaderChanges',
    moments: ANY,
    begin: (strike) => strike.takeOutLeader('was cut off from the other nodes', 'isolate of=', 'reconnect of='),
  },
  'lose-response': { kind: 'lostResponses', moments: ['send'], begin: (strike) => strike.closeConnection('Produce') },
  'time-out': { kind: 'lostResponses', moments: ['send'], begin: (strike) => strike.dropResponse() },
  'lose-commit-response': {
    kind: 'lostResponses',
    moments: ['handler'],
    begin: (strike) => strike.closeConnection('OffsetCommit'),
  },
  'refuse-sends': {
    kind: 'sendErrors',
    moments: REPEATABLE_SENDS,
    begin: (strike) => strike.failSends('NOT_ENOUGH_REPLICAS', { isApplied: false }),
  },
  'fail-stored-sends': {
    kind: 'sendErrors',
    moments: REPEATABLE_SENDS,
    begin: (strike) => strike.failSends('NOT_ENOUGH_REPLICAS_AFTER_APPEND', { isApplied: true }),
  },
  rebalance: { kind: 'rebalances', moments: ['handler'], begin: (strike) => strike.rebalance() },
  'move-partitions': {
    kind: 'partitionMoves',
    moments: ['shared-handler'],
    begin: (strike) => strike.movePartitions(),
  },
  'cut-off': { kind: 'cutOffs', moments: ['handler'], begin: (strike) => strike.cutOff() },
  crash: {
    kind: 'crashes',
    moments: ['service-step'],
    delays: [0, 1, 2, 3, 5, 8, 13, 21, 34, 55],
    begin: (strike) => strike.crash(),
  },
  // A random delay seldom hits the short time between two calls, such as a transaction and the commit of its offsets.
  'crash-before': { kind: 'crashes', moments: ['service-step'], begin: (strike) => strike.crash() },
  'crash-sending': { kind: 'crashes', moments: ['service-send'], begin: (strike) => strike.crashWhileSending() },
  'crash-after': { kind: 'crashes', moments: ['handler'], begin: (strike) => strike.crashAfterHandler() },
  'slow-leader': { kind: 'slowLinks', moments: ANY, begin: (strike) => strike.slowDownLeader() },
};

/**
 * `counts` come from a run without faults.
 *
 * @internal
 */
export function planFaults(seed: number, kinds: readonly FaultKind[], counts: Counts): PlannedFault[] {
  const choicesOf = (kind: FaultKind) =>
    Object.entries(FAULTS)
      .flatMap(([name, type]) => type.moments.map((moment) => ({ name, type, moment })))
      .filter(({ type, moment }) => type.kind === kind && counts.has(moment));
  const possible = kinds.filter((kind) => choicesOf(kind).length > 0);
  return possible.flatMap((kind) => {
    const choices = choicesOf(kind);
    const [usualPercent, maxFaults] = KINDS[kind];
    // With few kinds, most runs would otherwise have no fault.
    const percent = Math.min(Math.round(usualPercent * Math.max(5 / possible.length, 1)), 100);
    return [...drawFaults(seed, kind, percent, maxFaults)].map((random) => {
      const below = (bound: number): number => {
        const drawn = random % bound;
        random = Math.floor(random / bound);
        return drawn;
      };
      const { name, type, moment } = choices[below(choices.length)]!;
      const number = 1 + below(counts.get(moment)!);
      return { name, moment, number, delay: type.delays?.[below(type.delays.length)] ?? 0 };
    });
  });
}

/** @internal */
export function formatRun(seed: number, faults: readonly PlannedFault[]): string {
  return [`seed=${seed}`, ...faults.map(formatFault)].join(' ');
}

/** @internal */
export function formatFault({ name, moment, number, delay }: PlannedFault): string {
  return `${name}@${moment}:${number}${delay > 0 ? `+${delay}ms` : ''}`;
}

/** @internal */
export function parseRun(text: string): { seed: number; faults: PlannedFault[] } {
  const invalid = (word: string) =>
    new InvalidOptionError(`'${word}' is no part of a run; copy the option replay from the error of explore()`);
  const [first = '', ...words] = text.trim().split(/\s+/);
  const [, seed] = /^seed=(\d{1,15})$/.exec(first) ?? [];
  if (!seed) throw invalid(first);
  const faults = words.map((word) => {
    const [, name = '', moment, number, delay] = /^([a-z-]+)@([a-z-]+):(\d+)(?:\+(\d{1,6})ms)?$/.exec(word) ?? [];
    const type = FAULTS[name];
    if (!type?.moments?.includes(moment as Moment) || (delay && !type.delays)) throw invalid(word);
    return { name, moment: moment as Moment, number: Number(number), delay: Number(delay ?? 0) };
  });
  return { seed: Number(seed), faults };
}
