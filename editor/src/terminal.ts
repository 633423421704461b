// Runs a file of the editor for a terminal: `node consumer.ts`, `python consumer.py` or `npm run consume`.
import type { Program } from './program.js';
import { isPython } from './python/types.js';
import type { Run } from './run.js';
import { isEnd } from './sandbox/messages.js';

/** Receives a program's output. Only the last call has `status`, the exit status. */
export type OnOutput = (line: string | undefined, isError: boolean, status?: number) => void;

/**
 * Finds a program by file name or npm script name. There is no package.json, so scripts follow the convention of
 * tutorials: `produce:user` is `producer-user.ts`.
 */
export function findFile(programs: Program[], wanted: string): Program | undefined {
  const exact = programs.find(({ name }) => name === wanted);
  if (exact) return exact;
  const stem = (name: string) => name.replace(/\.[cm]?[jt]s$/, '');
  const script = wanted.replace(/^(produce|consume)\b/, '$1r').replaceAll(':', '-');
  const candidates = [stem(wanted), script];
  if (wanted === 'start' || wanted === 'dev') candidates.push('index', 'main', 'program');
  const [best] = candidates.flatMap((candidate) => programs.filter(({ name }) => stem(name) === candidate));
  return best;
}

export function runInTerminal(program: Program, values: string[], onOutput: OnOutput): Run {
  return program.startRun(values, (entry) => {
    if (entry.kind === 'ready') return;
    // A traceback of Python has its lines already.
    const lacksLine = entry.line && !isPython(program.name);
    const text = lacksLine ? `${entry.text}\n    at ${program.name}:${entry.line}` : entry.text;
    if (!isEnd(entry)) onOutput(text, entry.kind !== 'info');
    else if (entry.kind === 'finished') onOutput(undefined, false, 0);
    else onOutput(text, true, 1);
  });
}
