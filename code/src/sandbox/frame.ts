// The frame around a program. The program can change everything in its worker, but nothing here. So this script checks each
// message, and ends a worker that breaks the rules before it can flood the page or the cluster.
import { Allowance, ENDS, ENTRIES_PER_SECOND, ENTRIES_PER_TICK, MAX_TEXT_LENGTH, OUTPUTS, isEnd, type Entry, type Start } from './messages.js';

// Without the attribute `sandbox`, a program would have the origin of the page, and with it the stored cluster.
if (self.origin === 'null') {
  onmessage = ({ source, data, ports: [page, cluster] }) => {
    if (source !== parent || !page || !cluster) return;
    onmessage = null;
    run(data, page, cluster);
  };
  parent.postMessage('ready', '*');
}

function run(start: Start, page: MessagePort, cluster: MessagePort): void {
  const worker = new Worker(URL.createObjectURL(new Blob([start.runtime], { type: 'text/javascript' })));
  // More than the runtime allows itself, because messages can be delayed and then come all at once.
  const entries = new Allowance(3 * ENTRIES_PER_SECOND);
  let entriesOfTick = 0;
  let mayAnswer = true;
  let last: Entry | undefined;

  // The page removes the frame at the last entry, so that entry waits until the cluster has confirmed the end.
  const end = (entry: Entry) => {
    last ??= entry;
    worker.onmessage = null;
    worker.terminate();
    cluster.postMessage(null);
  };
  const stop = (why: string) => end({ kind: 'stopped', text: `Stopped: ${why}` });

  worker.onmessage = ({ data }) => {
    if (data instanceof Uint8Array && mayAnswer) {
      mayAnswer = false;
      entriesOfTick = 0;
      return cluster.postMessage(data.slice());
    }
    const entry = readEntry(data);
    if (!entry) stop('the program sent a malformed message');
    else if (isEnd(entry)) end(entry);
    else if (entries.take() && entriesOfTick++ <= ENTRIES_PER_TICK) page.postMessage(entry);
    else stop('the program sent too many messages');
  };
  worker.onerror = (event) => {
    event.preventDefault();
    stop('the sandbox has failed');
  };
  cluster.onmessage = ({ data }) => {
    if (typeof data === 'string') {
      stop(data);
      page.postMessage(last);
    } else {
      mayAnswer = true;
      worker.postMessage(data, [data.buffer]);
    }
  };
  page.onmessage = () => end({ kind: 'stopped', text: 'Stopped' });
  worker.postMessage(start, [start.wasm]);
}

function readEntry(data: unknown): Entry | undefined {
  const { kind, text, line } = Object(data);
  if (![...OUTPUTS, ...ENDS].includes(kind) || typeof text !== 'string') return undefined;
  return { kind, text: text.slice(0, MAX_TEXT_LENGTH), line: Number.isInteger(line) && line > 0 ? line : undefined };
}
