import { isSameBytes } from './bytes.js';
import { InvalidOptionError, messageOf } from './errors.js';
import type { ClusterHost, HttpResponse } from './host.js';
import type { HttpPortOptions, Listener, ListenOptions, TlsOptions, WasmSource } from './types.js';
import type { StoreUri } from './uri.js';
import type { ListenerConfig, Store } from './wasm/kafka_shore.js';

/** The differences between Node and a browser. */
export interface Platform {
  /** Instantiates the wasm core. */
  instantiate(module: WebAssembly.Module): unknown;
  /** With `isPrivate`, only the user can enter a new directory. */
  openStore(uri: StoreUri, isPrivate: boolean): Promise<Store>;
  /** Listens on a port for one listener of a broker. */
  listen(host: ClusterHost, target: ListenTarget, options: ListenOptions): Promise<Listener>;
  /** Random bytes from the operating system. */
  randomBytes(count: number): Uint8Array;
  /** Throws if the user's own certificates are invalid. */
  createCertificates?(own: TlsOptions | undefined, clientNames: readonly string[]): Certificates;
  listenForHttp?(host: ClusterHost, service: HttpService): Promise<HttpListener>;
  /** Finds the page, and the token for this port. Throws if the package has no page. */
  openPage?(port: number): Page;
  /** The global object outside of a test runner's sandbox. */
  readonly globals?: typeof globalThis;
  /** Calls back once the event loop has handled the events that are pending now. */
  soon(callback: () => void): void;
  /** Calls back once the microtask queue is empty, before the next task. Browsers cannot do that. */
  afterMicrotasks?(callback: () => void): void;
  sleep(callback: () => void, millis: number): Sleep;
  /** Returns the process-wide context. */
  asyncContext?<T>(): AsyncContext<T>;
  /** Until the returned function is called, unhandled rejections that `claim` accepts do not reach the runtime. */
  catchRejections(claim: (reason: unknown) => boolean): () => void;
  /** Prints a line if nothing but our own sleeps keeps the process alive. Returns whether it has printed. */
  warnIfOtherwiseIdle?(line: string): boolean;
  /** Writes a file, by default in the directory for temporary files. Returns its path. */
  saveFile?(directory: string | undefined, name: string, bytes: Uint8Array): string;
}

/** Where a TCP port leads. */
export interface ListenTarget {
  readonly broker: number;
  /** The position of the listener among those of its broker. */
  readonly index: number;
  readonly listener: ListenerConfig;
  readonly certificates: Certificates | undefined;
}

/** The certificates of a cluster, as PEM text. */
export interface Certificates {
  /** What clients need to trust the brokers. Unknown if the user has passed a certificate without its CA. */
  readonly ca: string | undefined;
  readonly clients: ReadonlyMap<string, Identity>;
  /** The CAs of client certificates. */
  readonly trusted: string[];
  /** What a broker with these host names presents. */
  identityFor(hosts: string[]): Identity;
  /** Returns the subject of a certificate chain. Throws unless a trusted CA has issued it. */
  verifyClient(chain: string): string;
}

export interface Identity {
  readonly cert: string;
  readonly key: string;
}

/** An HTTP port, and the application to which it leads. */
export interface HttpService extends HttpPortOptions {
  /** The application's host name within the cluster. */
  readonly name: string;
  /** Names the port in errors. */
  readonly title: string;
  /** Set for the port of the page. */
  readonly page?: Page;
  /** Responds to `/reset`, which the core cannot do by itself. */
  reset?(method: string): Promise<HttpResponse>;
}

export interface Page {
  readonly token: string;
  /** Random and public. The page derives its key from this and the token. */
  readonly startId: string;
  /** `undefined` if the page has no file at this path. */
  respond(path: string): Promise<PageResponse | undefined>;
}

export interface PageResponse {
  readonly headers: Record<string, string>;
  readonly body: Uint8Array | string;
}

export interface HttpListener {
  readonly port: number;
  readonly url: string;
  /** Lets the port keep the process alive. */
  hold(): void;
  close(): void;
}

/** A value that follows the code across its `await`s, as in Node's `AsyncLocalStorage`. */
export interface AsyncContext<T> {
  getStore(): T | undefined;
  run<R>(value: T | undefined, run: () => R): R;
}

export interface Sleep {
  cancel(): void;
  /** Whether the sleep keeps the process alive. */
  hold(isHeld: boolean): void;
}

let platform: Platform | undefined;
let packagedWasm: (() => Promise<WasmSource>) | undefined;
/** Loads the core that all clusters of this process share. */
let loading: Promise<void> | undefined;
/** The `wasm` option of the first `loadCore` call. */
let suppliedCode: Code | undefined;

type Code = WebAssembly.Module | Uint8Array<ArrayBuffer>;

/** Called by the package's entry points. */
export function providePlatform(provided: Platform): void {
  platform = provided;
}

/** Registers the packaged WebAssembly code. The slim entry points do not call this. */
export function provideWasm(wasm: () => Promise<WasmSource>): void {
  packagedWasm ??= wasm;
}

export function currentPlatform(): Platform {
  return platform!;
}

/** Loads the core at the first call. Later calls may pass the same code again, but no other. */
export async function loadCore(wasmOption: WasmSource | undefined): Promise<void> {
  const isFirstCall = loading === undefined;
  loading ??= load(wasmOption).catch((error: unknown) => {
    loading = undefined;
    throw error;
  });
  if (isFirstCall || wasmOption === undefined) return loading;
  const [code] = await Promise.all([readCode(wasmOption), loading]);
  const loadedCode = suppliedCode ?? (await readCode(await packagedWasm!()));
  if (!isSameCode(code, loadedCode)) {
    const problem = "the option 'wasm' is not the code that the first call of create() loaded";
    throw new InvalidOptionError(`${problem}; all clusters of a process share that one`);
  }
}

async function load(wasmOption: WasmSource | undefined): Promise<void> {
  const source = wasmOption ?? (await packagedWasm?.());
  if (source === undefined) {
    throw new InvalidOptionError("kafka-shore/slim needs the option 'wasm': the bytes of kafka-shore/kafka-shore.wasm");
  }
  const code = await readCode(source);
  const module = code instanceof WebAssembly.Module ? code : await compile(code);
  await currentPlatform().instantiate(module);
  if (wasmOption !== undefined) suppliedCode = code;
}

function compile(code: Uint8Array<ArrayBuffer>): Promise<WebAssembly.Module> {
  return WebAssembly.compile(code).catch((error: unknown) => {
    throw new InvalidOptionError(`the WebAssembly code cannot be compiled: ${messageOf(error)}`);
  });
}

async function readCode(source: WasmSource): Promise<Code> {
  const code = await source;
  if (code instanceof WebAssembly.Module) return code;
  if (ArrayBuffer.isView(code)) return new Uint8Array(code.buffer as ArrayBuffer, code.byteOffset, code.byteLength);
  if (typeof Response === 'undefined' || !(code instanceof Response)) return new Uint8Array(code as ArrayBuffer);
  // A development server responds to an unknown path with its index page.
  const isPage = code.headers.get('Content-Type')?.startsWith('text/html');
  if (!code.ok || isPage) {
    const problem = code.ok ? 'the server sent an HTML page instead' : `${code.status} ${code.statusText}`;
    const hint = "With Vite, set optimizeDeps: { exclude: ['kafka-shore'] }.";
    throw new InvalidOptionError(`${code.url} cannot be loaded: ${problem}. ${hint}`);
  }
  // The next call may pass the same response, whose body can be read only once.
  return new Uint8Array(await code.clone().arrayBuffer());
}

/** Compares the bytes. A compiled module equals only itself. */
function isSameCode(one: Code, other: Code): boolean {
  if (one instanceof WebAssembly.Module || other instanceof WebAssembly.Module) return one === other;
  return isSameBytes(one, other);
}
