// Takes some runs of a challenge's test in a sandbox.

import { Run } from '../run.js';
import type { ProgramChallenge } from './types.js';

/** A sandbox that reports no run for this long is probably in an endless loop. */
const MAX_SILENCE_MILLIS = 90_000;

/** `onUpdate` receives each `RunReport`, or a string that says why the test has ended. Returns a function that stops it. */
export function startTest(
  challenge: ProgramChallenge,
  source: string,
  runs: number[],
  onUpdate: (update: unknown) => void,
): () => void {
  const stop = (text: string) => run.end({ kind: 'stopped', text });
  const watch = () =>
    setTimeout(() => stop('the program does not respond; look for a loop that awaits nothing'), MAX_SILENCE_MILLIS);
  let timer = watch();
  const run = new Run({ source, isTest: true, challenge, runs }, ({ kind, text, line, payload }) => {
    clearTimeout(timer);
    if (kind === 'report') {
      timer = watch();
      onUpdate(JSON.parse(payload ?? 'null'));
    } else if (kind !== 'finished') {
      onUpdate(line ? `in line ${line}, ${text}` : text);
    }
  });
  return () => run.end({ kind: 'finished', text: '' });
}
