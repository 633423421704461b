import { Editor, type EditorEvents } from './editor.js';
import { withoutMainClass } from './main-class.js';
import { tellPage } from './page-events.js';

/** What the page reports about an application. src/ui/editor/topology.rs has the same fields. */
export interface ApplicationState {
  id: string;
  source: string;
  health: 'Down' | 'Idle' | 'Running' | 'Busy' | 'Failed';
}

declare const editorPane: { topologyPane(): HTMLElement };

/** A Java file. It runs in the cluster's worker as a Kafka Streams application, and the page draws its output. */
export class Topology {
  readonly name: string;
  readonly id: string;
  readonly editor: Editor;
  readonly output = editorPane.topologyPane();
  #application: ApplicationState | undefined;

  constructor(name: string, source: string, on: EditorEvents) {
    this.name = name;
    this.id = name.replace(/\.java$/, '');
    this.editor = new Editor(name, source, {
      ...on,
      caret: (line) => tellPage({ CaretMoved: line }),
    });
  }

  get isRunning(): boolean {
    return this.#application !== undefined && this.#application.health !== 'Down';
  }

  get hasFailed(): boolean {
    return this.#application?.health === 'Failed';
  }

  run(): void {
    this.editor.replace(withoutMainClass(this.editor.source));
    tellPage({ RunTopology: [this.id, this.editor.source] });
  }

  stop(): void {
    tellPage({ StopTopology: this.id });
  }

  /** If the editor `follows`, it takes over changes of the running code, such as a lesson's solution. */
  update(applications: ApplicationState[], follows: boolean): void {
    const previous = this.#application;
    this.#application = applications.find(({ id }) => id === this.id);
    if (follows && previous && previous.source !== this.#application?.source) this.loadRunningCode();
  }

  loadRunningCode(): void {
    if (this.#application) this.editor.replace(this.#application.source);
  }
}
