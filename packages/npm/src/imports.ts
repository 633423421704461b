// The JavaScript objects that the wasm core calls. Keep them in sync with the `extern` blocks in
// crates/npm-bindings/src/cluster.rs and crates/wasm-storage/src/store/files.rs.
import type { ClientEvent } from './wasm/kafka_shore.js';

/** Receives the outputs of a cluster. The methods must not throw. */
export interface ClusterCallbacks {
  /** The store has replied, so `runIteration` must be called soon. */
  wake(): void;
  /** A whole response frame for a client. */
  respond(connection: number, frame: Uint8Array): void;
  /** The cluster has closed the connection. */
  close(connection: number, reason: string): void;
  /** Stop or resume reading from a client that sends faster than the cluster responds. */
  mute(connection: number, isMuted: boolean): void;
  /** One of the package's own clients has emitted an event. */
  clientEvent(client: number, event: ClientEvent): void;
  timerExpired(timer: number): void;
  httpResponse(request: number, status: number, body: string): void;
  /** An action of `actAndTrack` is done, or has failed. */
  actionDone(ticket: number, error: string | undefined): void;
  log(line: string): void;
  /** An application, or one of its tasks, does no more work until it is restarted. */
  applicationFailed(application: string, reason: string): void;
  /** Startup has finished. `failure` says why a node cannot start, and is undefined if all nodes are ready. */
  booted(failure: string | undefined): void;
  stopped(): void;
  fastForwarded(): void;
}

/**
 * A file store that JavaScript implements. Names are relative paths with `/` between their parts.
 * Methods without a result only queue an operation; `commit` executes the queue in order.
 * The core never calls a method while an earlier promise is pending.
 */
export interface Files {
  /** Writes at `position`, which is the file's end. Creates the file if `position` is 0. */
  append(file: string, position: number, bytes: Uint8Array): void;
  /** Has no effect if the file is absent or not longer than `length`. */
  truncate(file: string, length: number): void;
  /** Replaces the contents atomically: after a crash the file has either the old or the new bytes. */
  replace(file: string, bytes: Uint8Array): void;
  /** Moves a file and overwrites the target. No effect if the file is absent. */
  rename(from: string, to: string): void;
  delete(file: string): void;
  deleteDirectory(directory: string): void;
  /** Queues an fsync. Once `commit` resolves, the earlier changes below `directory` survive a power loss. */
  sync(directory: string): void;
  /**
   * Executes the queue. If it fails, the first operations may have run. The error codes `ENOSPC`, `EDQUOT` and `EFBIG`
   * mean a full disk.
   */
  commit(): Promise<void>;
  /** Returns fewer bytes if the file ends earlier. Fails with the code `ENOENT` if the file is absent. */
  read(file: string, position: number, length: number): Promise<Uint8Array>;
  /** Like `read`, for the page. The core calls it at any time. */
  readSync(file: string, position: number, length: number): Uint8Array;
  /** Name and length of each file below the directory, sorted by name. */
  list(directory: string): Promise<[file: string, length: number][]>;
  /** Returns the stored cluster id. A new store saves and returns `idIfNew`. */
  clusterId(idIfNew: string): Promise<string>;
  close(): Promise<void>;
}
