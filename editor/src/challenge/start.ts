// Takes some runs of a challenge's test in a sandbox.

import { isPython } from '../python/types.js';
import { Run } from '../run.js';
import type { ProgramChallenge, SourceFile } from './types.js';

/** A sandbox that reports no run for this long is probably in an endless loop. */
const MAX_SILENCE_MILLIS = 90_000;

/** `onUpdate` receives each `RunReport`, or a string that says why the test has ended. Returns a function that stops it. */
export function startTest(
  challenge: ProgramChallenge,
  file: SourceFile,
  runs: number[],
  onUpdate: (update: unknown) => void,
): () => void {
  const stop = (text: string) => run.end({ kind: 'stopped', text });
  const watch = () =>
    setTimeout(() => stop('the program does not respond; look for a loop that never waits'), MAX_SILENCE_MILLIS);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let hasEnded = false;
  // The timer starts after Python has loaded, because the download can be slow. The run reports a failed download.
  const loaded = isPython(file[0]) ? loadPython() : Promise.resolve();
  loaded.then(
    () => {
      if (!hasEnded) timer = watch();
    },
    () => undefined,
  );
  const run = new Run({ file, isTest: true, challenge, runs }, ({ kind, text, line, payload }) => {
    clearTimeout(timer);
    hasEnded = kind !== 'report';
    if (kind === 'report') {
      timer = watch();
      onUpdate(JSON.parse(payload ?? 'null'));
    } else if (kind !== 'finished') {
      onUpdate(line ? `in line ${line}, ${text}` : text);
    }
  });
  return () => run.end({ kind: 'finished', text: '' });
}
