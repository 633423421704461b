import { element } from './dom.js';
import { Editor } from './editor.js';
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
  /** The newest entry of the output, for when another program is shown. */
  readonly lastEntry = element('span', {});
  readonly #entries = element('div', {}, element('p', { className: 'note' }, 'Press Run, or Ctrl+Enter in the editor'));
  readonly #onState: () => void;
  #run: Run | undefined;

  constructor(name: string, source: string, on: { edit(): void; state(): void }) {
    this.name = name;
    this.editor = new Editor(name, source, { change: on.edit, run: () => this.run() });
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
    this.lastEntry.textContent = 'no output yet';
    this.editor.clearError();
    this.hasFailed = false;
    const run: Run = new Run(this.editor.source, (entry) => {
      if (this.#run === run) this.#add(entry);
    });
    this.#run = run;
    this.#onState();
  }

  stop(): void {
    this.#run?.stop();
  }

  #add(entry: Entry): void {
    const { kind, text, line } = entry;
    const row = element('p', { className: kind }, text);
    if (line) row.append(' ', element('button', { onclick: () => this.editor.goTo(line) }, `line ${line}`));
    this.#entries.append(row);
    if (this.#entries.childElementCount > MAX_ENTRIES) this.#entries.firstElementChild?.remove();
    const isProgramOutput = !isEnd(entry) && kind !== 'note';
    if (isProgramOutput || kind === 'failed') this.lastEntry.textContent = text;
    if (!isEnd(entry)) return;
    if (line) this.editor.markError(line);
    this.#run = undefined;
    this.hasFailed = kind === 'failed';
    this.#onState();
  }
}
