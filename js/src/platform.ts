import { InvalidOptionError } from './errors.js';
import type { ClusterHost } from './host.js';
import type { Listener, ListenOptions, WasmSource } from './types.js';
import type { StoreUri } from './uri.js';
import type { Store } from './wasm/kafka_shore.js';

/** The differences between Node and a browser. */
export interface Platform {
  /** Instantiates the wasm core. */
  instantiate(module: WebAssembly.Module): unknown;
  openStore(uri: StoreUri): Promise<Store>;
  /** Listens on a port for the clients of one broker. */
  listen(host: ClusterHost, broker: number, options: ListenOptions): Promise<Listener>;
  /** Calls back once the event loop has handled the events that are pending now. */
  soon(callback: () => void): void;
  /** Calls back once the microtask queue is empty, before the next task. Browsers cannot do that. */
  afterMicrotasks?(callback: () => void): void;
  sleep(callback: () => void, millis: number): Sleep;
}

export interface Sleep {
  cancel(): void;
  /** Whether the sleep keeps the process alive. */
  hold(isHeld: boolean): void;
}

let platform: Platform | undefined;
let packagedWasm: (() => Promise<WasmSource>) | undefined;
/** Loads the core that all clusters of this process share. Resolves to the identity of its code. */
let loading: Promise<unknown> | undefined;

/** Called by the package's entry points. The slim ones have no `wasm`. */
export function provide(provided: Platform, wasm?: () => Promise<WasmSource>): void {
  platform = provided;
  packagedWasm ??= wasm;
}

export function currentPlatform(): Platform {
  return platform!;
}

/** Loads the core at the first call. Later calls may pass the same code again, but no other. */
export async function loadCore(wasmOption: WasmSource | undefined): Promise<void> {
  if (!loading) {
    loading = load(wasmOption).catch((error: unknown) => {
      loading = undefined;
      throw error;
    });
    await loading;
  } else if (wasmOption === undefined) {
    await loading;
  } else if (identityOf(await readCode(wasmOption)) !== (await loading)) {
    throw new InvalidOptionError(
      "the option 'wasm' is not the code that the first call of create() loaded; all clusters of a process share that one",
    );
  }
}

async function load(wasmOption: WasmSource | undefined): Promise<unknown> {
  const source = wasmOption ?? (await packagedWasm?.());
  if (source === undefined) {
    throw new InvalidOptionError("kafka-shore/slim needs the option 'wasm': the bytes of kafka-shore/kafka-shore.wasm");
  }
  const code = await readCode(source);
  const module = code instanceof WebAssembly.Module ? code : WebAssembly.compile(code);
  const identity = identityOf(code);
  await currentPlatform().instantiate(await module);
  return identity;
}

async function readCode(source: WasmSource): Promise<WebAssembly.Module | Uint8Array<ArrayBuffer>> {
  const code = await source;
  if (code instanceof WebAssembly.Module) return code;
  if (ArrayBuffer.isView(code)) return new Uint8Array(code.buffer as ArrayBuffer, code.byteOffset, code.byteLength);
  if (typeof Response === 'undefined' || !(code instanceof Response)) return new Uint8Array(code as ArrayBuffer);
  if (!code.ok) throw new InvalidOptionError(`${code.url} cannot be loaded: ${code.status} ${code.statusText}`);
  return new Uint8Array(await code.arrayBuffer());
}

/** A module is identified by itself, bytes by their length and an FNV-1a hash. */
function identityOf(code: WebAssembly.Module | Uint8Array): unknown {
  if (code instanceof WebAssembly.Module) return code;
  let hash = 0x811c9dc5;
  for (const byte of code) hash = Math.imul(hash ^ byte, 0x01000193);
  return `${code.length} ${hash}`;
}
