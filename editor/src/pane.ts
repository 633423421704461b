// The contents of the editor. www/code_loader.js calls the exported functions.
import { ChallengeFiles } from './challenge/files.js';
import type { SourceFile } from './challenge/types.js';
import { askForText, askToConfirm, offer } from './dialog.js';
import { element, icon } from './dom.js';
import type { Editor } from './editor.js';
import { detectLanguage, type Language } from './language.js';
import { chooseLanguage, chosenLibrary, prefersPython } from './library.js';
import { tellPage } from './page-events.js';
import { Program } from './program.js';
import { isPython } from './python/types.js';
import type { Run } from './run.js';
import { currentProject, isProject, SavedFiles, toText } from './saved-files.js';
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
  'program.py': 'Empty Python program',
  'producer.py': 'Python: producer (confluent-kafka)',
  'consumer.py': 'Python: consumer (confluent-kafka)',
  'send.py': 'Python: producer (kafka-python)',
  'read.py': 'Python: consumer (kafka-python)',
  'topology.java': 'Empty Java file (Streams)',
  'sales.java': 'Streams: sum by item',
  'wordcount.java': 'Streams: word count',
  'windows.java': 'Streams: windows',
  'join.java': 'Streams: join',
};
/** A program's name and source. Without a source, it is the sample of this name. */
type InitialProgram = [name: string, source?: string];

type CodeFile = Program | Topology;

/** The programs of a new project, by the chosen library. */
const FIRST_PROGRAMS: Record<string, InitialProgram[]> = {
  kafkajs: [['producer.ts'], ['consumer.ts']],
  'confluent-kafka': [['producer.py'], ['consumer.py']],
  'kafka-python': [['send.py'], ['read.py']],
};

const TEMPORARY = undefined;

const panes = new Map<string | undefined, Pane>();

/**
 * Each project and each lesson has its own programs, under `key` in the storage. Those of a lesson are initially
 * `programs`. A temporary cluster, such as that of a link, has no `key`. Only a challenge has `systems`.
 */
export function paneOf(key: string | undefined, programs: InitialProgram[], systems?: SourceFile[]): Pane {
  const isLesson = programs.length > 0;
  const saved = key === TEMPORARY ? undefined : new SavedFiles(key);
  const initial = isLesson ? programs : (FIRST_PROGRAMS[chosenLibrary() ?? ''] ?? FIRST_PROGRAMS.kafkajs!);
  // Another browser tab may have edited the project while it ran there.
  if (key !== TEMPORARY && isProject(key) && panes.get(key)?.isOutdated) panes.delete(key);
  const pane = panes.get(key) ?? new Pane(saved, initial, isLesson, systems);
  panes.set(key, pane);
  pane.activate();
  return pane;
}

export function discardTemporary(): void {
  panes.delete(TEMPORARY);
}

/** The files of a link or of a lesson, as a project stores them. */
export function temporaryPrograms(key: string | undefined): string | undefined {
  const pane = panes.get(key);
  return pane && toText(pane.sources());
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
  readonly #challenge: ChallengeFiles | undefined;
  /** The files of `runProgram`, as it has written them. */
  readonly #generated = new Map<string, string>();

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
    systems: SourceFile[] | undefined,
  ) {
    this.#challenge =
      systems &&
      new ChallengeFiles(systems, {
        showProgram: (inPython) => this.#showLanguage(inPython),
        showSystem: (editor) => this.#showSystem(editor),
      });
    this.#saved = saved;
    this.#initial = initial;
    this.#isLesson = isLesson;
    const remove = plainButton('Delete', () => this.#deleteShown());
    const rename = plainButton('Rename', () => this.#renameShown());
    const restore = plainButton('Restore', () => this.#restore());
    const files = isLesson ? [restore] : [this.#menu(), rename, remove];
    const languages = this.#challenge?.languageSwitch ?? '';
    const actions = element('div', { className: 'program-actions row' }, ...files, this.#stop, this.#run);
    const tools = element('div', { className: 'code-tools row' }, this.#title, languages, this.#unsaved, actions);
    this.elements = [this.#fileList, tools, this.#source, outputSplitter(), this.#output];
    for (const [name, source] of saved?.load() ?? sandboxPrograms()) this.#add(name, source);
    // The challenge may have gained a language since its files were saved.
    for (const [name, source] of systems ? initial : []) {
      if (!this.#find(name)) this.#add(name, source);
    }
    this.#showFirst();
    saved?.markUnchanged(this.sources());
    if (!saved) this.#unsaved.replaceWith(element('span', { className: 'small muted' }, 'Not saved'));
    if (this.#challenge) this.#fileList.append(this.#challenge.systemButton);
  }

  get isOutdated(): boolean {
    return this.#saved?.isOutdated ?? false;
  }

  /** All Java files share one output element, so the pane of another lesson may have taken it. */
  activate(): void {
    if (this.#challenge?.hasNewPreference()) this.#showFirst();
    else if (this.#output.contains(this.#shown.output)) this.#reportSource();
    else this.#show(this.#shown);
  }

  /** Tells the page which solution of a challenge it would test, or which topology is shown. */
  #reportSource(): void {
    const shown = this.#shown;
    if (this.#challenge) tellPage({ Edited: [shown.name, shown.editor.source] });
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

  showError(line: number, movesCaret: boolean): void {
    if (movesCaret) this.#show(this.#shown);
    this.#shown.editor.markError(line);
    if (movesCaret) this.#shown.editor.goTo(line);
  }

  /**
   * Runs generated code in the file that was last generated with this name. If the user has edited that file, or it is
   * running other code, a new file is added.
   */
  runProgram(name: string, source: string, note: string): void {
    const isUnedited = ({ name: used, editor }: CodeFile) =>
      [source, this.#generated.get(used), SAMPLE_SOURCES[used]].includes(editor.source);
    const isOfName = (file: CodeFile) => baseNameOf(file.name) === name;
    const runsOtherCode = (file: CodeFile) => file.isRunning && file.editor.source !== source;
    const isReplaceable = (file: CodeFile) => isOfName(file) && isUnedited(file) && !runsOtherCode(file);
    const file = [...this.#programs.keys()].find(isReplaceable) ?? this.#add(name, source);
    file.editor.replace(source);
    this.#generated.set(file.name, source);
    this.#show(file);
    this.#save();
    file.run();
    if (note && file instanceof Program) file.addNote(note);
  }

  /** Replaces all programs with the initial ones. */
  reset(): void {
    for (const program of this.#programs.keys()) this.#remove(program);
    this.#showFirst();
    this.#save();
  }

  /** Runs a file as it is now, independently of the Run button. `command` has a line for each argument too. */
  runInTerminal(command: string, onOutput: OnOutput): Run | undefined {
    const [file = '', ...values] = command.split('\n');
    const programs = [...this.#programs.keys()].filter((other) => other instanceof Program);
    const program = findFile(programs, file);
    if (program) return runInTerminal(program, values, onOutput);
    const names = programs.map(({ name }) => name).join(', ');
    onOutput(`The editor has no file for "${file}". It has ${names}. Add a file there with New and Rename.`, true, 1);
    return undefined;
  }

  #fileOf(applicationId: string): CodeFile {
    const name = `${applicationId}.java`;
    const running = this.#applications.find(({ id }) => id === applicationId);
    return this.#find(name) ?? this.#add(name, running?.source);
  }

  #find(name: string): CodeFile | undefined {
    return [...this.#programs.keys()].find((file) => file.name === name);
  }

  #showSystem(editor: Editor): void {
    this.#source.replaceChildren(editor.element);
    this.#update();
  }

  #showLanguage(inPython: boolean): void {
    const file = [...this.#programs.keys()].find(({ name }) => isPython(name) === inPython);
    if (!file) return;
    // Two programs would share the group and the outside system.
    if (file !== this.#shown) this.#shown.stop();
    chooseLanguage(inPython);
    this.#show(file);
  }

  #openInJavaScript(): void {
    if (this.#challenge) this.#showLanguage(false);
    else this.#open(`${roleOf(this.#shown.editor.source)}.ts`);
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

  #add(baseName: string, source = SAMPLE_SOURCES[baseNameOf(baseName)] ?? ''): CodeFile {
    const name = unusedName(baseName, [...this.sources().keys()]);
    const on = {
      change: () => this.#save(),
      run: () => this.#runShown(),
      pasteFile: (text: string) => this.#divertForeignCode(text),
      state: () => this.#update(),
      openJavaScript: () => this.#openInJavaScript(),
    };
    const program = name.endsWith('.java')
      ? new Topology(name, source, on)
      : new Program(name, source, on, this.#challenge?.systems);
    if (program instanceof Topology) program.update(this.#applications, false);
    const button = element(
      'button',
      { className: 'option', onclick: () => this.#show(program) },
      element('i', {}),
      name,
    );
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
    // A lesson has a fixed set of files.
    if (!language || language === languageOf(this.#shown) || this.#isLesson) return false;
    if (language === 'JavaScript') this.#open('program.ts', source);
    else if (language === 'Python') this.#open('program.py', source);
    else if (language === 'Kafka Streams') this.#open('topology.java', source);
    else void this.#offerKafkaJs(language, source);
    return true;
  }

  async #offerKafkaJs(language: string, source: string): Promise<void> {
    const role = roleOf(source);
    const text =
      'This tab runs JavaScript, TypeScript, Python, and topologies of Kafka Streams. To run your program ' +
      'unchanged, start a cluster on your machine with "npx kafka-shore" or "shore serve", and connect to localhost:9092.';
    if (await offer(`This ${language} program cannot run here`, text, `Open a ${role} in kafkajs`))
      this.#open(`${role}.ts`);
  }

  async #restore(): Promise<void> {
    if (this.#challenge) return this.#restoreShown();
    if (await askToConfirm('Restore the original programs?', 'This replaces your changes.', 'Restore')) this.reset();
  }

  /** The solution in the other language stays. */
  async #restoreShown(): Promise<void> {
    const program = this.#shown;
    if (!(await askToConfirm(`Restore ${program.name}?`, 'This replaces your changes.', 'Restore'))) return;
    program.stop();
    program.editor.replace(this.#initial.find(([name]) => name === program.name)?.[1] ?? '');
    this.#show(program);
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
    const files = [...this.#programs.keys()];
    const preferred = this.#challenge && prefersPython() ? files.find(({ name }) => isPython(name)) : undefined;
    this.#show(preferred ?? files[0]!);
  }

  #show(program: CodeFile): void {
    this.#shown = program;
    this.#challenge?.setLanguage(isPython(program.name));
    if (program instanceof Program) program.prepare();
    this.#source.replaceChildren(program.editor.element);
    this.#output.replaceChildren(element('h3', {}, `Output of ${program.name}`), program.output);
    this.#programs.get(program)?.scrollIntoView({ block: 'nearest' });
    this.#update();
    this.#reportSource();
  }

  #update(): void {
    const showsProgram = this.#source.contains(this.#shown.editor.element);
    const systemButton = this.#challenge?.systemButton;
    this.#title.textContent = showsProgram ? this.#shown.name : systemButton!.textContent;
    systemButton?.setAttribute('aria-pressed', String(!showsProgram));
    for (const [program, button] of this.#programs) {
      const { dot, title } = statusOf(program);
      button.firstElementChild!.className = `dot ${dot}`;
      button.title = title;
      button.hidden = this.#challenge !== undefined && program !== this.#shown;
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
    void this.#saved?.save(this.sources()).then((isSaved) => {
      this.#unsaved.hidden = isSaved;
    });
  }
}

/** A temporary cluster gets copies. Java files are left out, because they could hide its own applications. */
function sandboxPrograms(): InitialProgram[] {
  return [...new SavedFiles(currentProject()).load()].filter(([name]) => !name.endsWith('.java'));
}

/** The name without the number that `unusedName` has added. */
function baseNameOf(name: string): string {
  return name.replace(/-\d+\./, '.');
}

function languageOf(file: CodeFile): Language {
  if (file instanceof Topology) return 'Kafka Streams';
  return isPython(file.name) ? 'Python' : 'JavaScript';
}

function roleOf(source: string): string {
  return /Consumer|KafkaListener/.test(source) ? 'consumer' : 'producer';
}

function unusedName(baseName: string, usedNames: string[]): string {
  let name = baseName;
  for (let number = 2; usedNames.includes(name); number += 1)
    name = baseName.replace(/(\.test\.ts|\.[jt]s|\.java|\.py)?$/, (suffix) => `-${number}${suffix || '.ts'}`);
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
