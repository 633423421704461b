// The sandbox iframe. The program controls its worker, but not this frame. So this script validates each
// message, and terminates a worker that breaks the rules before it can flood the page or the cluster.
import {
  ENDS,
  ENTRIES_PER_SECOND,
  ENTRIES_PER_TICK,
  MAX_PAYLOAD_LENGTH,
  MAX_TEXT_LENGTH,
  OUTPUTS,
  RateLimiter,
  isEnd,
  type Entry,
  type Start,
} from './messages.js';

// Without the attribute `sandbox`, a program would have the origin of the page, and with it the stored cluster.
if (self.origin === 'null') {
  self.onmessage = ({ source, data, ports: [page, cluster] }) => {
    if (source !== parent || !page) return;
    self.onmessage = null;
    run(data, page, cluster);
  };
  parent.postMessage('ready', '*');
}

function run(start: Start, page: MessagePort, cluster: MessagePort | undefined): void {
  const worker = new Worker(URL.createObjectURL(new Blob([start.runtime], { type: 'text/javascript' })));
  // Higher than the runtime's own limit, because delayed messages can arrive in a burst.
  const entries = new RateLimiter(3 * ENTRIES_PER_SECOND);
  let entriesThisTick = 0;
  let mayReply = true;
  let payloadLength = 0;
  let last: Entry | undefined;

  // The page removes the frame at the last entry, so that entry waits until the cluster has confirmed the end.
  const end = (entry: Entry) => {
    last ??= entry;
    worker.onmessage = null;
    worker.terminate();
    if (cluster) cluster.postMessage(null);
    else page.postMessage(last);
  };
  const stop = (reason: string) => end({ kind: 'stopped', text: `Stopped: ${reason}` });

  const forward = (entry: Entry) => {
    const isWithinLimits = entries.take() && entriesThisTick <= ENTRIES_PER_TICK;
    entriesThisTick += 1;
    if (isWithinLimits) page.postMessage(entry);
    else stop('the program sent too many messages');
  };

  worker.onmessage = ({ data }) => {
    if (data instanceof Uint8Array && mayReply) {
      mayReply = false;
      entriesThisTick = 0;
      cluster?.postMessage(data.slice());
      return;
    }
    const entry = readEntry(data);
    payloadLength += entry?.payload?.length ?? 0;
    if (!entry) stop('the program sent a malformed message');
    else if (payloadLength > MAX_PAYLOAD_LENGTH) stop('the program sent too much data');
    else if (isEnd(entry)) end(entry);
    else forward(entry);
  };
  worker.onerror = (event) => {
    event.preventDefault();
    stop('the sandbox has failed');
  };
  const onTick = ({ data }: MessageEvent) => {
    // A string is the reason why the cluster has ended the run.
    if (typeof data === 'string') {
      stop(data);
      page.postMessage(last);
    } else {
      mayReply = true;
      worker.postMessage(data, [data.buffer]);
    }
  };
  if (cluster) cluster.onmessage = onTick;
  page.onmessage = () => end({ kind: 'stopped', text: 'Stopped' });
  worker.postMessage(start, [start.wasm]);
}

function readEntry(data: unknown): Entry | undefined {
  const { kind, text, line, payload } = Object(data);
  if (![...OUTPUTS, ...ENDS].includes(kind) || typeof text !== 'string') return undefined;
  const hasLine = Number.isInteger(line) && line > 0;
  return {
    kind,
    text: text.slice(0, MAX_TEXT_LENGTH),
    line: hasLine ? line : undefined,
    payload: typeof payload === 'string' ? payload : undefined,
  };
}
