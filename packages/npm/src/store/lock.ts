import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';

import { StoreFailedError, StoreLockedError, codeOf, messageOf, type StoreHolder } from '../errors.js';

/** Node cannot lock `.lock` as `shore serve` does, so it writes this file. `directory.rs` checks both. */
const LOCK_FILE = '.lock.node';

/** The process that created the lock file. */
interface LockOwner {
  readonly pid: number;
  readonly host: string;
  readonly since: number;
}

const HELD_KEY = Symbol.for('kafka-shore.directories');
const globals = globalThis as { [HELD_KEY]?: Set<string> };
globals[HELD_KEY] ??= new Set();
/** The locked directories. Copies of this module share the set only if they have the same `globalThis`. */
const HELD = globals[HELD_KEY];

/**
 * Locks a directory with a file that names the holder. If the holder was a process of this machine and has ended,
 * its lock is stale. Whether a process of another machine has ended is unknown, so its lock stays valid.
 */
export class DirectoryLock {
  readonly #root: string;

  private constructor(root: string) {
    this.#root = root;
  }

  static async acquire(uri: string, directory: string): Promise<DirectoryLock> {
    const root = await fs.realpath(directory);
    const file = path.join(root, LOCK_FILE);
    const owner: LockOwner = { pid: process.pid, host: os.hostname(), since: Date.now() };
    // Written under another name and then linked, so that no process reads a partial lock file.
    const temporary = `${file}.${owner.pid}.${Math.random().toString(36).slice(2)}`;
    if (HELD.has(root)) throw new StoreLockedError(uri, holderOf(owner));
    HELD.add(root);
    try {
      await fs.writeFile(temporary, `${JSON.stringify(owner)}\n`);
      while (!(await linkIfAbsent(temporary, file))) await removeIfStale(uri, file, temporary);
      // The native broker also publishes its lock before it looks for ours. So of two that start together, at least
      // one sees the other.
      const native = await nativeHolder(root);
      if (native !== undefined) {
        await fs.rm(file, { force: true });
        throw new StoreLockedError(uri, {
          description: `process ${native} on ${owner.host}`,
          pid: native,
          host: owner.host,
        });
      }
      return new DirectoryLock(root);
    } catch (error) {
      HELD.delete(root);
      if (error instanceof StoreLockedError) throw error;
      throw new StoreFailedError(`cannot lock the directory ${root}: ${messageOf(error)}`, error);
    } finally {
      await fs.rm(temporary, { force: true });
    }
  }

  async release(): Promise<void> {
    if (!HELD.delete(this.#root)) return;
    await fs.rm(path.join(this.#root, LOCK_FILE), { force: true });
  }
}

/**
 * The process of the `shore` command that has locked the directory. Only Linux reveals who locked the file `.lock`.
 */
async function nativeHolder(root: string): Promise<number | undefined> {
  if (process.platform !== 'linux') return undefined;
  try {
    const { dev, ino } = await fs.stat(path.join(root, '.lock'));
    const hex = (number: number): string => number.toString(16).padStart(2, '0');
    const major = (dev >> 8) & 0xfff;
    const minor = (dev & 0xff) | ((dev >> 12) & 0xfff00);
    const device = `${hex(major)}:${hex(minor)}`;
    const locks = await fs.readFile('/proc/locks', 'utf8');
    const [, pid] = new RegExp(`FLOCK .* (\\d+) ${device}:${ino} `).exec(locks) ?? [];
    return pid === undefined ? undefined : Number(pid);
  } catch {
    return undefined;
  }
}

/** Removes the lock file if its holder has ended. Throws if the holder is running. */
async function removeIfStale(uri: string, file: string, temporary: string): Promise<void> {
  const text = await readLock(file);
  if (text === undefined) return;
  const owner = parseOwner(text);
  if (owner && mayBeAlive(owner)) {
    const holder = holderOf(owner);
    const advice = owner.host === os.hostname() ? '' : ` (if it has ended, delete ${file})`;
    throw new StoreLockedError(uri, { ...holder, description: holder.description + advice });
  }
  // Only one process at a time may remove a stale lock file. A slower one would remove the faster one's new file.
  const guard = `${file}.takeover`;
  const hasGuard = await linkIfAbsent(temporary, guard);
  if (!hasGuard) return removeIfStale(uri, guard, temporary);
  try {
    if ((await readLock(file)) === text) await fs.rm(file, { force: true });
  } finally {
    await fs.rm(guard, { force: true });
  }
}

/** Returns `undefined` if the file is gone. A dangling symbolic link is an error, because it would never go away. */
async function readLock(file: string): Promise<string | undefined> {
  try {
    return await fs.readFile(file, { encoding: 'utf8', flag: fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW });
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}

/** Returns false if `link` exists already. */
async function linkIfAbsent(target: string, link: string): Promise<boolean> {
  try {
    await fs.link(target, link);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EEXIST') return false;
    throw error;
  }
}

function parseOwner(text: string): LockOwner | undefined {
  try {
    const owner = JSON.parse(text) as Partial<LockOwner>;
    if (Number.isInteger(owner.pid) && typeof owner.host === 'string') return { since: 0, ...owner } as LockOwner;
  } catch {
    // A power loss left a partial file.
  }
  return undefined;
}

function mayBeAlive({ pid, host, since }: LockOwner): boolean {
  if (host !== os.hostname()) return true;
  // Containers reuse process ids, so a lock with our id is stale if it is older than this process.
  if (pid === process.pid) return since >= Date.now() - process.uptime() * 1_000;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return codeOf(error) === 'EPERM';
  }
}

function holderOf({ pid, host, since }: LockOwner): StoreHolder {
  const isThisProcess = pid === process.pid && host === os.hostname();
  return { description: isThisProcess ? 'this process' : `process ${pid} on ${host}`, pid, host, since };
}
