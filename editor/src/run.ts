// One run of a program, in a sandbox of its own.
import { element } from './dom.js';
import { isPython } from './python/types.js';
import { isEnd, type Entry, type Start, type Task } from './sandbox/messages.js';

/** The cluster's worker runs the same module, so the browser has it in its cache. */
const CORE = 'worker_bg.wasm';
const REST = 'worker_rest.wasm';

// Defined in www/page.js.
declare function assetUrl(name: string): string;
declare function awaitRest(): Promise<WebAssembly.Module | undefined>;
declare function isServedOffline(): boolean;

let cluster: Worker | undefined;
const files = new Map<string, Promise<ArrayBuffer>>();
const runs = new Set<Run>();

/** Sets the worker whose cluster the programs use. */
export function setCluster(worker: Worker | undefined): void {
  if (worker === cluster) return;
  cluster = worker;
  for (const run of runs) run.end({ kind: 'stopped', text: 'Stopped: the cluster was closed' });
}

export class Run {
  readonly #frame = element('iframe', { hidden: true, src: assetUrl('editor/sandbox.html') });
  readonly #ended = new AbortController();
  readonly #onEntry: (entry: Entry) => void;
  #port: MessagePort | undefined;

  constructor(task: Task, onEntry: (entry: Entry) => void) {
    this.#onEntry = onEntry;
    runs.add(this);
    this.#start(task).catch((error: Error) =>
      this.end({ kind: 'failed', text: `The program cannot start: ${error.message}` }),
    );
  }

  stop(): void {
    // Once the program is registered with the cluster, the frame must notify the cluster before the program ends.
    if (this.#port) this.#port.postMessage('stop');
    else this.end({ kind: 'stopped', text: 'Stopped' });
  }

  end(entry: Entry): void {
    if (!runs.delete(this)) return;
    this.#ended.abort();
    this.#port?.close();
    this.#frame.remove();
    this.#onEntry(entry);
  }

  async #start(task: Task): Promise<void> {
    const runtimeFile = task.isTest ? 'editor/test-runtime.js' : 'editor/runtime.js';
    const loadRest = async () => (await awaitRest()) && loadFile(REST);
    const [runtime, wasm, rest, python, frame] = await Promise.all([
      loadFile(runtimeFile),
      loadFile(CORE),
      loadRest(),
      isPython(task.file[0]) ? loadPython() : undefined,
      this.#openFrame(),
    ]);
    if (!runs.has(this)) return;
    const toPage = new MessageChannel();
    const ports = task.isTest ? [toPage.port2] : [toPage.port2, connectToCluster()];
    this.#port = toPage.port1;
    this.#port.onmessage = ({ data }) => {
      if (isEnd(data)) this.end(data);
      else this.#onEntry(data);
    };

    // The frame has an opaque origin, so the target origin must be '*'.
    frame.postMessage({ runtime, wasm, rest, python, ...task } satisfies Start, '*', ports);
  }

  #openFrame(): Promise<Window> {
    // The service worker sandboxes the frame with a header. A frame that is not sandboxed runs no program.
    if (!isServedOffline()) this.#frame.sandbox.add('allow-scripts');
    // The frame is outside of the pane, so that the program keeps running when the editor is closed.
    document.body.append(this.#frame);
    const frame = this.#frame.contentWindow!;
    const { signal } = this.#ended;
    return new Promise((resolve) => {
      const onMessage = ({ source }: MessageEvent) => {
        if (source === frame) resolve(frame);
      };
      addEventListener('message', onMessage, { signal });
    });
  }
}

function connectToCluster(): MessagePort {
  if (!cluster) throw new Error('the cluster is not running yet');
  const { port1, port2 } = new MessageChannel();
  cluster.postMessage(port1, [port1]);
  return port2;
}

function loadFile(file: string): Promise<ArrayBuffer> {
  const download = async () => {
    const response = await fetch(assetUrl(file));
    if (!response.ok) throw new Error(`${file} cannot be loaded (${response.status})`);
    return response.arrayBuffer();
  };
  const loading = files.get(file) ?? download();
  files.set(file, loading);
  loading.catch(() => files.delete(file));
  return loading;
}
