// The contents of the editor. www/code_loader.js calls the exported functions.
import type { SourceFile } from './challenge/types.js';
import { askForText, askToConfirm, offer } from './dialog.js';
import { element, icon } from './dom.js';
import { Editor } from './editor.js';
import { detectLanguage } from './language.js';
import { tellPage } from './page-events.js';
import { Program } from './program.js';
import type { Run } from './run.js';
import { SavedFiles } from './saved-files.js';
import { findFile, runInTerminal, type OnOutput } from './terminal.js';
import { type ApplicationState, Topology } from './topology.js';

export { startTest } from './challenge/start.js';
export { setCluster } from './run.js';

/** The files of samples/, by name. The build fills it in. */
declare const SAMPLE_SOURCES: Record<string, string>;

const MENU = {
  'program.ts': 'Empty program',
  'producer.ts': 'Producer',
  'consumer.ts': 'Consumer',
  'keys.ts': 'Producer with keys',
  'partitioner.ts': 'Custom partitioner',
  'avro.ts': 'Avro producer',
  'kafka-node.ts': 'kafka-node',
  'writer.ts': 'Upstash writer',
  'reader.ts': 'Upstash reader',
  'retry.test.ts': 'Test with a fault rule',
  'explore.test.ts': 'Test with explore',
  'topology.java': 'Empty Java file (Streams)',
  'sales.java': 'Streams: sum by item',
  'wordcount.java': 'Streams: word count',
  'windows.java': 'Streams: windows',
  'join.java': 'Streams: join',
};
/** A program's name and source. Without a source, it is the sample of this name. */
type InitialProgram = [name: string, source?: string];

type CodeFile = Program | Topology;

const FIRST_PROGRAMS: InitialProgram[] = [['producer.ts'], ['consumer.ts']];

const TEMPORARY = undefined;

/** www/projects.js */
declare const projects: { current(): string };

const panes = new Map<string | undefined, Pane>();

/**
 * Each project and each lesson has its own programs, under `key` in the storage. Those of a lesson are initially
 * `programs`. A temporary cluster, such as that of a link, has no `key`. Only a challenge has an outside `system`.
 */
export function paneOf(key: string | undefined, programs: InitialProgram[], system?: SourceFile): Pane {
  const isLesson = programs.length > 0;
  const saved = key === TEMPORARY ? undefined : new SavedFiles(key);
  const pane = panes.get(key) ?? new Pane(saved, isLesson ? programs : FIRST_PROGRAMS, isLesson, system);
  panes.set(key, pane);
  pane.activate();
  return pane;
}

function filesOfProject(store: string): SavedFiles {
  return new SavedFiles(`${store} programs`);
}

export function discardTemporary(): void {
  panes.delete(TEMPORARY);
}

/** Stores the files of a link or of a lesson as those of a new project. */
export function keepTemporary(key: string | undefined, store: string): void {
  const pane = panes.get(key);
  if (pane) filesOfProject(store).save(pane.sources());
}

class Pane {
  readonly elements: HTMLElement[];
  readonly #title = element('h2', {});
  readonly #source = element('div', { className: 'source' });
  readonly #output = element('div', { className: 'outputs' });
  readonly #saved: SavedFiles | undefined;
  readonly #initial: InitialProgram[];
  /** The programs, and the buttons that show them. */
  readonly #programs = new Map<CodeFile, HTMLButtonElement>();
  #shown!: CodeFile;
  #applications: ApplicationState[] = [];
  readonly #isLesson: boolean;
  readonly #system: SourceFile | undefined;
  readonly #systemButton = element('button', { className: 'system' });

  readonly #fileList = element('div', { className: 'programs', role: 'group', ariaLabel: 'Programs' });
  readonly #unsaved = element(
    'span',
    { className: 'small error', role: 'alert', hidden: true },
    'This browser does not save your programs',
  );
  readonly #run = element(
    'button',
    { className: 'button slim primary', onclick: () => this.#runShown() },
    icon('M7 4l13 8-13 8z'),
    'Run',
  );
  readonly #stop = element(
    'button',
    { className: 'button slim', onclick: () => this.#shown.stop() },
    icon('M6 6h12v12H6z'),
    'Stop',
  );

  constructor(
    saved: SavedFiles | undefined,
    initial: InitialProgram[],
    isLesson: boolean,
    system: SourceFile | undefined,
  ) {
    this.#system = system;
    this.#saved = saved;
    this.#initial = initial;
    this.#isLesson = isLesson;
    const remove = plainButton('Delete', () => this.#deleteShown());
    const rename = plainButton('Rename', () => this.#renameShown());
    const restore = plainButton('Restore', () => this.#restore());
    const files = isLesson ? [restore] : [this.#menu(), rename, remove];
    const actions = element('div', { className: 'program-actions' }, ...files, this.#stop, this.#run);
    const tools = element('div', { className: 'code-tools' }, this.#title, this.#unsaved, actions);
    this.elements = [this.#fileList, tools, this.#source, outputSplitter(), this.#output];
    for (const [name, source] of saved?.load() ?? sandboxPrograms()) this.#add(name, source);
    this.#showFirst();
    saved?.markUnchanged(this.sources());
    if (saved) this.#unsaved.hidden = saved.isSaved;
    else this.#unsaved.replaceWith(element('span', { className: 'small muted' }, 'Not saved'));
    if (system) this.#addSystem(system);
  }

  /** All Java files share one output element, so the pane of another lesson may have taken it. */
  activate(): void {
    if (this.#output.contains(this.#shown.output)) this.#reportSource();
    else this.#show(this.#shown);
  }

  /** Tells the page which solution of a challenge it would test, or which topology is shown. */
  #reportSource(): void {
    const shown = this.#shown;
    if (this.#system) tellPage({ Edited: shown.editor.source });
    else tellPage({ TopologyShown: shown instanceof Topology ? [shown.id, shown.editor.source] : null });
  }

  setApplications(applications: ApplicationState[]): void {
    // A link or a terminal can start an application that has no file yet.
    const added = applications.filter(({ id }) => this.#applications.every((known) => known.id !== id));
    this.#applications = applications;
    for (const { id, health } of added) {
      if (health !== 'Down' && !this.#isLesson) this.#fileOf(id);
    }
    for (const file of this.#programs.keys()) {
      if (file instanceof Topology) file.update(applications, this.#isLesson);
    }
    this.#update();
  }

  async showTopology(id: string, replaces: boolean): Promise<void> {
    const file = this.#fileOf(id);
    if (file !== this.#shown) this.#show(file);
    if (!replaces || !(file instanceof Topology)) return;
    const warning = `This replaces your text in ${file.name}.`;
    if (await askToConfirm('Load the running code?', warning, 'Replace')) file.loadRunningCode();
  }

  markLines(selected: number | undefined, error: number | undefined): void {
    if (!(this.#shown instanceof Topology)) return;
    const { editor } = this.#shown;
    editor.markSelected(selected);
    if (error) editor.markError(error);
    else editor.clearError();
  }

  /** Replaces all programs with the initial ones. */
  reset(): void {
    for (const program of this.#programs.keys()) this.#remove(program);
    this.#showFirst();
    this.#save();
  }

  /** Runs a file as it is now, independently of the Run button. */
  runInTerminal(file: string, onOutput: OnOutput): Run | undefined {
    const programs = [...this.#programs.keys()].filter((other) => other instanceof Program);
    const program = findFile(programs, file);
    if (program) return runInTerminal(program, onOutput);
    const names = programs.map(({ name }) => name).join(', ');
    onOutput(`The editor has no file for "${file}". It has ${names}. Add a file there with New and Rename.`, true, 1);
    return undefined;
  }

  #fileOf(applicationId: string): CodeFile {
    const name = `${applicationId}.java`;
    const running = this.#applications.find(({ id }) => id === applicationId);
    return [...this.#programs.keys()].find((file) => file.name === name) ?? this.#add(name, running?.source);
  }

  #addSystem([name, source]: SourceFile): void {
    const editor = new Editor(name, source);
    this.#systemButton.textContent = `${name} (read-only)`;
    this.#systemButton.onclick = () => {
      this.#source.replaceChildren(editor.element);
      this.#update();
    };
    this.#fileList.append(this.#systemButton);
  }

  #menu(): HTMLElement {
    const options = Object.entries(MENU).map(([value, label]) => element('option', { value }, label));
    const placeholder = element('option', { value: '', hidden: true }, 'New');
    const menu = element('select', { ariaLabel: 'New program' }, placeholder, ...options);
    menu.onchange = () => {
      this.#open(menu.value);
      menu.value = '';
    };
    // On a closed <select>, an arrow key would choose the first sample at once.
    menu.onkeydown = (event) => {
      if (!event.key.startsWith('Arrow') || !menu.showPicker) return;
      event.preventDefault();
      menu.showPicker();
    };
    return menu;
  }

  #add(baseName: string, source = SAMPLE_SOURCES[baseName.replace(/-\d+\./, '.')] ?? ''): CodeFile {
    const name = unusedName(baseName, [...this.sources().keys()]);
    const on = {
      change: () => this.#save(),
      run: () => this.#runShown(),
      pasteFile: (text: string) => this.#divertForeignCode(text),
      state: () => this.#update(),
    };
    const program = name.endsWith('.java')
      ? new Topology(name, source, on)
      : new Program(name, source, on, this.#system);
    if (program instanceof Topology) program.update(this.#applications, false);
    const button = element('button', { onclick: () => this.#show(program) }, element('i', {}), name);
    this.#programs.set(program, button);
    this.#fileList.append(button);
    return program;
  }

  #open(name: string, source?: string): void {
    this.#show(this.#add(name, source));
    this.#save();
  }

  #runShown(): void {
    if (!this.#divertForeignCode(this.#shown.editor.source)) this.#shown.run();
  }

  /** Returns true if the code has another language than the shown file. It then gets a new file, or an explanation. */
  #divertForeignCode(source: string): boolean {
    const language = detectLanguage(source);
    const ownLanguage = this.#shown instanceof Topology ? 'Kafka Streams' : 'JavaScript';
    // A lesson has a fixed set of files.
    if (!language || language === ownLanguage || this.#isLesson) return false;
    if (language === 'JavaScript') this.#open('program.ts', source);
    else if (language === 'Kafka Streams') this.#open('topology.java', source);
    else void this.#offerKafkaJs(language, source);
    return true;
  }

  async #offerKafkaJs(language: string, source: string): Promise<void> {
    const role = /Consumer|KafkaListener/.test(source) ? 'consumer' : 'producer';
    const text =
      'This tab runs JavaScript and TypeScript with kafkajs, and topologies of Kafka Streams. To run your program ' +
      'unchanged, start a cluster on your machine with "npx kafka-shore" or "shore serve", and connect to localhost:9092.';
    if (await offer(`This ${language} program cannot run here`, text, `Open a ${role} in kafkajs`))
      this.#open(`${role}.ts`);
  }

  async #restore(): Promise<void> {
    if (await askToConfirm('Restore the original programs?', 'This replaces your changes.', 'Restore')) this.reset();
  }

  async #renameShown(): Promise<void> {
    const program = this.#shown;
    const path = await askForText(`Rename ${program.name}`, 'File name', program.name, 'Rename');
    const name = path?.trim().split('/').at(-1);
    if (!name || name === program.name) return;
    if (program instanceof Topology) {
      const warning =
        `The file name is the application id. This stops ${program.id} if it runs. ` +
        'The new application does not get its configs, offsets or stores.';
      if (!(await askToConfirm(`Rename ${program.name}?`, warning, 'Rename'))) return;
    }
    const source = program.editor.source;
    this.#remove(program);
    this.#open(name, source);
  }

  async #deleteShown(): Promise<void> {
    const program = this.#shown;
    const isEdited = !Object.values(SAMPLE_SOURCES).includes(program.editor.source);
    if (isEdited && !(await askToConfirm(`Delete ${program.name}?`, 'This deletes your changes.', 'Delete'))) return;
    this.#remove(program);
    this.#save();
    this.#showFirst();
  }

  #remove(program: CodeFile): void {
    // A lesson's application belongs to its cluster, and outlives Restore.
    if (program instanceof Program || !this.#isLesson) program.stop();
    program.editor.destroy();
    this.#programs.get(program)?.remove();
    this.#programs.delete(program);
  }

  #showFirst(): void {
    if (this.#programs.size === 0) {
      for (const [name, source] of this.#initial) this.#add(name, source);
    }
    const [first] = this.#programs.keys();
    this.#show(first!);
  }

  #show(program: CodeFile): void {
    this.#shown = program;
    this.#source.replaceChildren(program.editor.element);
    this.#output.replaceChildren(element('h3', {}, `Output of ${program.name}`), program.output);
    this.#programs.get(program)?.scrollIntoView({ block: 'nearest' });
    this.#update();
    this.#reportSource();
  }

  #update(): void {
    const showsProgram = this.#source.contains(this.#shown.editor.element);
    this.#title.textContent = showsProgram ? this.#shown.name : this.#systemButton.textContent;
    this.#systemButton.ariaPressed = String(!showsProgram);
    for (const [program, button] of this.#programs) {
      const { dot, title } = statusOf(program);
      button.firstElementChild!.className = `dot ${dot}`;
      button.title = title;
      button.ariaPressed = String(showsProgram && program === this.#shown);
      program.output.classList.toggle('running', program.isRunning);
    }
    // A disabled button would lose the focus.
    if (!this.#shown.isRunning && document.activeElement === this.#stop) this.#run.focus();
    this.#stop.disabled = !this.#shown.isRunning;
    const restarts = this.#shown instanceof Topology && this.#shown.isRunning;
    this.#run.lastChild!.textContent = restarts ? 'Apply and restart' : 'Run';
  }

  sources(): Map<string, string> {
    return new Map([...this.#programs.keys()].map(({ name, editor }) => [name, editor.source]));
  }

  #save(): void {
    this.#reportSource();
    if (!this.#saved) return;
    this.#saved.save(this.sources());
    this.#unsaved.hidden = this.#saved.isSaved;
  }
}

/** A temporary cluster gets copies. Java files are left out, because they could hide its own applications. */
function sandboxPrograms(): InitialProgram[] {
  return [...filesOfProject(projects.current()).load()].filter(([name]) => !name.endsWith('.java'));
}

function unusedName(baseName: string, usedNames: string[]): string {
  let name = baseName;
  for (let number = 2; usedNames.includes(name); number += 1)
    name = baseName.replace(/(\.test\.ts|\.ts|\.java)?$/, (suffix) => `-${number}${suffix || '.ts'}`);
  return name;
}

/** www/splitter.js defines the element. */
function outputSplitter(): HTMLElement {
  const splitter = document.createElement('pane-splitter');
  splitter.dataset.pane = 'output';
  splitter.ariaOrientation = 'horizontal';
  return splitter;
}

function plainButton(label: string, onclick: () => void): HTMLButtonElement {
  return element('button', { className: 'button slim plain', onclick }, label);
}

function statusOf(program: CodeFile): { dot: string; title: string } {
  if (program.hasFailed) return { dot: 'dot-error', title: 'Failed' };
  if (program.isRunning) return { dot: 'on', title: 'Running' };
  return { dot: 'off', title: 'Not running' };
}
