import type { LearnerProgram } from '../src/challenge/program.js';
import { testProgram } from '../src/challenge/test.js';
import type { ProgramChallenge, RunReport } from '../src/challenge/types.js';

export interface Search {
  /** The most runs to take. */
  readonly count: number;
  /** The search ends with this many failed runs. */
  readonly limit: number;
  /** Only this guarantee counts, if it is set. */
  readonly guarantee?: number;
}

/** Returns the failed runs. */
export async function searchRuns(challenge: ProgramChallenge, program: LearnerProgram, search: Search) {
  const { count, limit, guarantee } = search;
  const failed: RunReport[] = [];
  const enough = new Error('enough runs');
  const collect = (run: RunReport) => {
    const violations = guarantee === undefined ? run.values : [run.values[guarantee]];
    if (violations.some(Boolean)) failed.push({ ...run, recording: [] });
    if (failed.length === limit) throw enough;
  };
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  await testProgram(challenge, program, numbers, collect).catch((error) => {
    if (error !== enough) throw error;
  });
  return failed;
}
