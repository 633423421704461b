import type { Stats } from 'node:fs';
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import * as fs from 'node:fs/promises';
import * as path from 'node:path';

import { StoreFailedError, codeOf, messageOf } from '../errors.js';
import type { Files } from '../imports.js';
import { DirectoryLock } from './lock.js';

/** The number of files that stay open between commits. Beyond that, the least recently used one is closed. */
const MAX_OPEN_FILES = 128;
/** The maximum number of buffers in one `writev`. Operating systems allow about a thousand. */
const MAX_BUFFERS = 64;
const TEMPORARY_SUFFIX = '.unfinished';
/** The name of a directory while it is being deleted. Our brokers and Apache Kafka's delete it when they start. */
const DELETED_DIRECTORY = 'deleted-0.00000000000000000000000000000000-delete';
const CLUSTER_ID = 'cluster.id';

interface OpenFile {
  readonly handle: fs.FileHandle;
  length: number;
}

/** Consecutive appends to one file. */
interface Append {
  readonly file: string;
  readonly buffers: Uint8Array[];
  readonly start: number;
  end: number;
}

type Operation = () => Promise<unknown>;

/** A store that keeps the core's files in a directory. */
export class FileStore implements Files {
  readonly #root: string;
  readonly #lock: DirectoryLock;
  #queue: (Append | Operation)[] = [];
  readonly #openFiles = new Map<string, OpenFile>();
  /** Directories that exist. */
  readonly #directories = new Set<string>();
  /** Files and directories that the next sync has to flush. */
  readonly #dirtyFiles = new Set<string>();
  readonly #dirtyDirectories = new Set<string>();

  private constructor(root: string, lock: DirectoryLock) {
    this.#root = root;
    this.#lock = lock;
  }

  /** Creates the directory if it is missing, and locks it. */
  static async open(uri: string, directory: string, isPrivate = false): Promise<FileStore> {
    const root = path.resolve(directory);
    try {
      await fs.mkdir(root, { recursive: true, mode: isPrivate ? 0o700 : 0o777 });
      await fs.access(root, fs.constants.R_OK | fs.constants.W_OK);
    } catch (error) {
      throw new StoreFailedError(`cannot write to the directory ${root}: ${reasonOf(error)}`, error);
    }
    return new FileStore(root, await DirectoryLock.acquire(uri, root));
  }

  append(file: string, position: number, bytes: Uint8Array): void {
    const last = this.#queue.at(-1);
    const continuesLast = typeof last === 'object' && last.file === file && last.end === position;
    if (continuesLast && last.buffers.length < MAX_BUFFERS) {
      last.buffers.push(bytes);
      last.end += bytes.length;
    } else {
      this.#queue.push({ file, buffers: [bytes], start: position, end: position + bytes.length });
    }
  }

  truncate(file: string, length: number): void {
    this.#queue.push(() => this.#truncate(file, length));
  }

  replace(file: string, bytes: Uint8Array): void {
    this.#queue.push(() => this.#replace(file, bytes));
  }

  rename(from: string, to: string): void {
    this.#queue.push(() => this.#rename(from, to));
  }

  delete(file: string): void {
    this.#queue.push(() => this.#delete(file));
  }

  deleteDirectory(directory: string): void {
    this.#queue.push(() => this.#deleteDirectory(directory));
  }

  sync(directory: string): void {
    this.#queue.push(() => this.#sync(directory));
  }

  async commit(): Promise<void> {
    const queue = this.#queue;
    this.#queue = [];
    for (const operation of queue) {
      if (typeof operation === 'function') await operation();
      else await this.#append(operation);
    }
  }

  async clusterId(fresh: string): Promise<string> {
    const file = path.join(this.#root, CLUSTER_ID);
    const stored = (await orIfMissing(fs.readFile(file, 'utf8'), '')).trim();
    if (stored) return stored;
    const temporary = `${file}${TEMPORARY_SUFFIX}`;
    await writeAndSync(temporary, `${fresh}\n`);
    await fs.rename(temporary, file);
    return fresh;
  }

  async read(file: string, position: number, length: number): Promise<Uint8Array> {
    const open = await this.#open(file);
    // `length` may be far beyond the end of the file.
    const bytes = new Uint8Array(Math.max(0, Math.min(length, open.length - position)));
    let read = 0;
    while (read < bytes.length) {
      const { bytesRead } = await open.handle.read(bytes, read, bytes.length - read, position + read);
      if (bytesRead === 0) break;
      read += bytesRead;
    }
    return bytes.subarray(0, read);
  }

  readSync(file: string, position: number, length: number): Uint8Array {
    // An open handle may belong to a queued change, so this opens its own.
    const descriptor = openSync(this.#path(file), 'r');
    try {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, fstatSync(descriptor).size - position)));
      return bytes.subarray(0, readSync(descriptor, bytes, 0, bytes.length, position));
    } finally {
      closeSync(descriptor);
    }
  }

  async list(directory: string): Promise<[file: string, length: number][]> {
    // The files may have been replaced while their node was down.
    await this.#closeBelow(directory);
    const entries: [string, number][] = [];
    const visit = async (name: string): Promise<void> => {
      const stats = await this.#statUnlessLink(name);
      if (stats?.isDirectory()) {
        const children = await orIfMissing(fs.readdir(this.#path(name)), []);
        for (const child of children) await visit(`${name}/${child}`);
      } else if (stats?.isFile() && name !== directory && !name.endsWith(TEMPORARY_SUFFIX)) {
        entries.push([name, stats.size]);
      }
    };
    if (directory.includes('/')) await this.#statUnlessLink(path.posix.dirname(directory));
    await visit(directory);
    return entries.sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Throws for a symbolic link: the store's lock does not cover its target, and renames cannot cross file systems. */
  async #statUnlessLink(name: string): Promise<Stats | undefined> {
    const stats = await orIfMissing(fs.lstat(this.#path(name)), undefined);
    if (!stats?.isSymbolicLink()) return stats;
    const remedy = 'replace it by its target, because only the data directory itself can be a link';
    throw new Error(`${this.#path(name)} is a symbolic link; ${remedy}`);
  }

  async close(): Promise<void> {
    await this.#closeFiles(() => true);
    await this.#lock.release();
  }

  async #append({ file, buffers, start, end }: Append): Promise<void> {
    const open = await this.#open(file, { create: true });
    if (start !== open.length) throw new Error(`append at ${start} to ${file}, which ends at ${open.length}`);
    this.#dirtyFiles.add(file);
    let rest = buffers;
    while (open.length < end) {
      const { bytesWritten } = await open.handle.writev(rest, open.length);
      open.length += bytesWritten;
      rest = skipBytes(rest, bytesWritten);
    }
  }

  async #truncate(file: string, length: number): Promise<void> {
    const open = await orIfMissing(this.#open(file), undefined);
    if (!open || open.length <= length) return;
    await open.handle.truncate(length);
    open.length = length;
    this.#dirtyFiles.add(file);
  }

  /** Writes and flushes a temporary file first, so that a crash leaves either the old or the new bytes. */
  async #replace(file: string, bytes: Uint8Array): Promise<void> {
    await this.#release(file);
    const target = this.#path(file);
    await this.#makeDirectory(path.dirname(target));
    const temporary = target + TEMPORARY_SUFFIX;
    await writeAndSync(temporary, bytes);
    await fs.rename(temporary, target);
    this.#dirtyDirectories.add(path.dirname(target));
  }

  async #rename(from: string, to: string): Promise<void> {
    const isDirty = this.#dirtyFiles.has(from);
    await this.#release(from);
    await this.#release(to);
    const source = this.#path(from);
    const target = this.#path(to);
    await this.#makeDirectory(path.dirname(target));
    await orIfMissing(fs.rename(source, target), undefined);
    if (isDirty) this.#dirtyFiles.add(to);
    this.#dirtyDirectories.add(path.dirname(source)).add(path.dirname(target));
  }

  async #delete(file: string): Promise<void> {
    await this.#release(file);
    await orIfMissing(fs.unlink(this.#path(file)), undefined);
    this.#dirtyDirectories.add(path.dirname(this.#path(file)));
  }

  async #deleteDirectory(directory: string): Promise<void> {
    await this.#closeBelow(directory);
    for (const file of this.#dirtyFiles) {
      if (file.startsWith(`${directory}/`)) this.#dirtyFiles.delete(file);
    }
    // After the rename, a kill cannot leave a part of the files under their old names.
    const original = this.#path(directory);
    const deleted = path.join(path.dirname(original), DELETED_DIRECTORY);
    if (original !== deleted) {
      await fs.rm(deleted, { recursive: true, force: true });
      await orIfMissing(fs.rename(original, deleted), undefined);
    }
    await fs.rm(deleted, { recursive: true, force: true });
    this.#dirtyDirectories.add(path.dirname(this.#path(directory)));
  }

  async #sync(directory: string): Promise<void> {
    for (const file of this.#dirtyFiles) {
      if (!file.startsWith(`${directory}/`)) continue;
      const open = await orIfMissing(this.#open(file), undefined);
      await open?.handle.datasync();
      this.#dirtyFiles.delete(file);
    }
    // Parent directories are synced too, because losing the entry in a parent loses the whole directory.
    const target = this.#path(directory) + path.sep;
    for (const dirty of this.#dirtyDirectories) {
      const isTargetOrAbove = target.startsWith(dirty + path.sep);
      const isBelow = dirty.startsWith(target);
      if (!isTargetOrAbove && !isBelow) continue;
      if (process.platform !== 'win32') await syncDirectory(dirty);
      this.#dirtyDirectories.delete(dirty);
    }
  }

  async #open(file: string, { create = false } = {}): Promise<OpenFile> {
    let open = this.#openFiles.get(file);
    if (open) {
      // The map is ordered by last use.
      this.#openFiles.delete(file);
      this.#openFiles.set(file, open);
      return open;
    }
    const target = this.#path(file);
    let handle: fs.FileHandle;
    try {
      handle = await fs.open(target, 'r+');
    } catch (error) {
      if (!create || !isMissing(error)) throw error;
      await this.#makeDirectory(path.dirname(target));
      handle = await fs.open(target, 'w+');
      this.#dirtyDirectories.add(path.dirname(target));
    }
    open = { handle, length: (await handle.stat()).size };
    this.#openFiles.set(file, open);
    for (const [oldest, unused] of this.#openFiles) {
      if (this.#openFiles.size <= MAX_OPEN_FILES) break;
      this.#openFiles.delete(oldest);
      await unused.handle.close();
    }
    return open;
  }

  async #makeDirectory(directory: string): Promise<void> {
    if (this.#directories.has(directory)) return;
    const first = await fs.mkdir(directory, { recursive: true });
    if (first) this.#dirtyDirectories.add(path.dirname(first));
    this.#directories.add(directory);
  }

  async #release(file: string): Promise<void> {
    this.#dirtyFiles.delete(file);
    const open = this.#openFiles.get(file);
    this.#openFiles.delete(file);
    await open?.handle.close();
  }

  async #closeBelow(directory: string): Promise<void> {
    await this.#closeFiles((file) => file.startsWith(`${directory}/`));
    // Directories below this one may no longer exist.
    this.#directories.clear();
  }

  async #closeFiles(predicate: (file: string) => boolean): Promise<void> {
    for (const [file, { handle }] of this.#openFiles) {
      if (!predicate(file)) continue;
      this.#openFiles.delete(file);
      await handle.close();
    }
  }

  /** Throws if the name could lead out of the directory, which would be a bug in the core. */
  #path(name: string): string {
    const parts = name.split('/');
    if (parts.some((part) => ['', '.', '..'].includes(part) || /[\0\\]/.test(part))) {
      throw new Error(`'${name}' is not a valid file name`);
    }
    return path.join(this.#root, ...parts);
  }
}

/** What remains of `buffers` after their first `count` bytes. */
function skipBytes(buffers: readonly Uint8Array[], count: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  for (const buffer of buffers) {
    if (count < buffer.length) rest.push(buffer.subarray(count));
    count = Math.max(0, count - buffer.length);
  }
  return rest;
}

async function writeAndSync(file: string, content: Uint8Array | string): Promise<void> {
  const handle = await fs.open(file, 'w');
  try {
    await handle.writeFile(content);
    await handle.datasync();
  } finally {
    await handle.close();
  }
}

async function syncDirectory(directory: string): Promise<void> {
  const handle = await orIfMissing(fs.open(directory, 'r'), undefined);
  try {
    await handle?.sync();
  } finally {
    await handle?.close();
  }
}

async function orIfMissing<T, Fallback>(result: Promise<T>, fallback: Fallback): Promise<T | Fallback> {
  try {
    return await result;
  } catch (error) {
    if (isMissing(error)) return fallback;
    throw error;
  }
}

function isMissing(error: unknown): boolean {
  return codeOf(error) === 'ENOENT';
}

const REASONS: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EPERM: 'permission denied',
  EROFS: 'the file system is read-only',
  ENOTDIR: 'a part of the path is not a directory',
  EEXIST: 'a file of that name is in the way',
};

function reasonOf(error: unknown): string {
  return REASONS[String(codeOf(error))] ?? messageOf(error);
}
