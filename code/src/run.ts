// One run of a program, in a sandbox of its own.
import { element } from './dom.js';
import { isEnd, type Entry, type Start } from './sandbox/messages.js';

const urlOf = (file: string) => new URL(file, import.meta.url).href;

let cluster: Worker | undefined;
let files: Promise<[ArrayBuffer, ArrayBuffer]> | undefined;
const runs = new Set<Run>();

/** Sets the worker whose cluster the programs use. */
export function setCluster(worker: Worker | undefined): void {
  if (worker === cluster) return;
  cluster = worker;
  for (const run of runs) run.end({ kind: 'stopped', text: 'Stopped: the cluster was closed' });
}

export class Run {
  readonly #frame = element('iframe', { hidden: true, src: urlOf('sandbox.html') });
  readonly #ended = new AbortController();
  readonly #onEntry: (entry: Entry) => void;
  #port: MessagePort | undefined;

  constructor(source: string, onEntry: (entry: Entry) => void) {
    this.#onEntry = onEntry;
    runs.add(this);
    this.#start(source).catch((error: Error) =>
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

  async #start(source: string): Promise<void> {
    const [[runtime, wasm], frame] = await Promise.all([loadFiles(), this.#openFrame()]);
    if (!runs.has(this)) return;
    if (!cluster) throw new Error('the cluster is not running yet');
    const toPage = new MessageChannel();
    const toCluster = new MessageChannel();
    this.#port = toPage.port1;
    this.#port.onmessage = ({ data }) => {
      if (isEnd(data)) this.end(data);
      else this.#onEntry(data);
    };
    cluster.postMessage(toCluster.port1, [toCluster.port1]);
    // The frame has an opaque origin, so the target origin must be '*'.
    frame.postMessage({ runtime, wasm, source } satisfies Start, '*', [toPage.port2, toCluster.port2]);
  }

  #openFrame(): Promise<Window> {
    this.#frame.sandbox.add('allow-scripts');
    // The frame is outside of the tab, so that the program keeps running when the user switches tabs.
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

function loadFiles(): Promise<[ArrayBuffer, ArrayBuffer]> {
  const load = async (file: string) => {
    const response = await fetch(urlOf(file));
    if (!response.ok) throw new Error(`${file} cannot be loaded (${response.status})`);
    return response.arrayBuffer();
  };
  files ??= Promise.all([load('runtime.js'), load('kafka-shore.wasm')]);
  files.catch(() => {
    files = undefined;
  });
  return files;
}
