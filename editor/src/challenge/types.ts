// The data of a challenge whose solution is a program. crates/lesson/src/challenge has the same types.

export type SourceFile = readonly [name: string, source: string];

export interface ProgramChallenge {
  /** The code with which the learner begins, in each language. The first file is in TypeScript. */
  readonly programs: readonly SourceFile[];
  /** The outside system in TypeScript, such as a bank, and the module through which a Python program calls it. */
  readonly systems: readonly SourceFile[];
  readonly test: string;
  readonly brokers: number;
  /** The kinds of faults, as `explore` names them. */
  readonly faults: readonly string[];
  /** For each guarantee, the name of the list of violations that the test returns. */
  readonly checks: readonly string[];
}

export interface RunReport {
  readonly number: number;
  /** The number of violations of each guarantee. */
  readonly values: number[];
  readonly costs: [];
  readonly steps: RunStep[];
  readonly lines: ProgramLine[];
  readonly exception: ProgramException | undefined;
  readonly recording: number[];
}

/** An exception that the learner's program has not handled. */
export interface ProgramException {
  readonly text: string;
  readonly line: number;
}

export interface RunStep {
  readonly atMicros: number;
  readonly kind: 'Fault' | 'Note' | 'BrokenGuarantee';
  readonly text: string;
}

export interface ProgramLine {
  readonly atMicros: number;
  readonly kind: 'output' | 'row' | 'problem';
  readonly text: string;
}
