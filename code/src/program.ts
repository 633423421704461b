import type { SourceFile } from './challenge/types.js';
import { element } from './dom.js';
import { Editor, type EditorEvents } from './editor.js';
import { tellPage } from './page-events.js';
import { Run } from './run.js';
import { isEnd, type Entry } from './sandbox/messages.js';

/** Older entries of the output are removed. */
const MAX_ENTRIES = 300;

/** A user's program: its editor, its output, and its current execution. */
export class Program {
  readonly name: string;
  readonly editor: Editor;
  readonly output: HTMLElement;
  hasFailed = false;
  readonly #entries = element('div', {}, element('p', { className: 'note' }, 'Press Run, or Ctrl+Enter in the editor'));
  readonly #onState: () => void;
  readonly #system: SourceFile | undefined;
  #run: Run | undefined;

  constructor(name: string, source: string, on: EditorEvents & { state(): void }, system?: SourceFile) {
    this.name = name;
    this.#system = system;
    this.editor = new Editor(name, source, on);
    this.output = element(
      'div',
      { className: 'output', role: 'log', ariaLabel: `Output of ${name}`, tabIndex: 0 },
      this.#entries,
    );
    this.#onState = on.state;
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  /** Replaces the last run and its output. */
  run(): void {
    this.stop();
    this.#entries.replaceChildren();
    this.editor.clearError();
    this.hasFailed = false;
    const run: Run = this.startRun((entry) => {
      if (this.#run === run) this.#add(entry);
    });
    this.#run = run;
    this.#onState();
  }

  /** Runs the program as it is now, independently of the Run button. */
  startRun(onEntry: (entry: Entry) => void): Run {
    const isTest = /\.test(-\d+)?\.[jt]s$/.test(this.name);
    tellPage('Started');
    return new Run({ source: this.editor.source, isTest, system: this.#system }, (entry) => {
      const { kind, text } = entry;
      const hasResult = isTest && (kind === 'finished' || kind === 'failed');
      if (hasResult) tellPage({ TestEnded: { file: this.name, passed: kind === 'finished' } });
      if (kind === 'row' || kind === 'problem') tellPage({ Row: { kind, text } });
      else onEntry(entry);
    });
  }

  stop(): void {
    this.#run?.stop();
  }

  #add(entry: Entry): void {
    const { kind, text, line, payload } = entry;
    const row = element('p', { className: kind }, text);
    if (line) row.append(' ', element('button', { onclick: () => this.editor.goTo(line) }, `line ${line}`));
    if (payload)
      row.append(
        '\n',
        element('a', { href: `#/run/${encodeURIComponent(payload)}`, target: '_blank' }, 'Open this run in a new tab'),
      );
    this.#entries.append(row);
    if (this.#entries.childElementCount > MAX_ENTRIES) this.#entries.firstElementChild?.remove();
    if (!isEnd(entry)) return;
    if (line) this.editor.markError(line);
    this.#run = undefined;
    this.hasFailed = kind === 'failed';
    this.#onState();
  }
}
