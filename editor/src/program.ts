import type { SourceFile } from './challenge/types.js';
import { element } from './dom.js';
import { Editor, type EditorEvents } from './editor.js';
import { tellPage } from './page-events.js';
import { markAdaptersExplained, pythonStatus } from './python/download.js';
import { isPython } from './python/types.js';
import { Run } from './run.js';
import { isEnd, type Entry } from './sandbox/messages.js';

/** Older entries of the output are removed. */
const MAX_ENTRIES = 300;

interface ProgramEvents extends EditorEvents {
  state(): void;
  /** The way out if this page cannot run Python. */
  openJavaScript(): void;
}

/** A user's program: its editor, its output, and its current execution. */
export class Program {
  readonly name: string;
  readonly editor: Editor;
  readonly output: HTMLElement;
  hasFailed = false;
  readonly #entries = element('div', {}, element('p', { className: 'note' }, 'Press Run, or Ctrl+Enter in the editor'));
  readonly #starting = element('p', { className: 'note' }, 'Starting Python');
  readonly #on: ProgramEvents;
  readonly #systems: readonly SourceFile[] | undefined;
  #run: Run | undefined;
  #hasRun = false;

  constructor(name: string, source: string, on: ProgramEvents, systems?: readonly SourceFile[]) {
    this.name = name;
    this.#systems = systems;
    this.editor = new Editor(name, source, on);
    this.output = element(
      'div',
      { className: 'output newest-last', role: 'log', ariaLabel: `Output of ${name}`, tabIndex: 0 },
      this.#entries,
    );
    this.#on = on;
  }

  get isRunning(): boolean {
    return this.#run !== undefined;
  }

  /** Called when the file is shown, because that starts the download of Python. */
  prepare(): void {
    if (isPython(this.name) && !this.#hasRun) this.#entries.replaceChildren(pythonStatus(this.#on.openJavaScript));
  }

  /** Replaces the last run and its output. */
  run(): void {
    this.stop();
    this.#entries.replaceChildren();
    if (isPython(this.name)) {
      this.#entries.append(pythonStatus(this.#on.openJavaScript));
      if (whyNoPython()) return;
      markAdaptersExplained();
      this.#entries.append(this.#starting);
    }
    this.#hasRun = true;
    this.editor.clearError();
    this.hasFailed = false;
    const run: Run = this.startRun([], (entry) => {
      if (this.#run === run) this.#add(entry);
    });
    this.#run = run;
    this.#on.state();
  }

  /** Runs the program as it is now, independently of the Run button. */
  startRun(values: string[], onEntry: (entry: Entry) => void): Run {
    const isTest = /\.test(-\d+)?\.[jt]s$/.test(this.name);
    tellPage('Started');
    const file = [this.name, this.editor.source] as const;
    return new Run({ file, arguments: values, isTest, systems: this.#systems }, (entry) => {
      const { kind, text } = entry;
      const hasResult = isTest && (kind === 'finished' || kind === 'failed');
      if (hasResult) tellPage({ TestEnded: { file: this.name, passed: kind === 'finished' } });
      if (kind === 'row' || kind === 'problem') tellPage({ Row: { kind, text } });
      else onEntry(entry);
    });
  }

  addNote(text: string): void {
    this.#entries.append(element('p', { className: 'note' }, text));
  }

  stop(): void {
    this.#run?.stop();
  }

  #add(entry: Entry): void {
    const { kind, text, line, payload } = entry;
    this.#starting.remove();
    if (kind === 'ready') return;
    const row = element('p', { className: kind }, text);
    if (line)
      row.append(
        ' ',
        element('button', { className: 'inline-link', onclick: () => this.editor.goTo(line) }, `line ${line}`),
      );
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
    this.#on.state();
  }
}
