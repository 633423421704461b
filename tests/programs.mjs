// Installs and runs the programs that tests need.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Returns the names of the programs that are not on the PATH, as text, or '' if none is missing. */
export function missingPrograms(names) {
  return names.filter((name) => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0).join(' and ');
}

/** Runs a program and returns its output. Throws if the program fails. */
export function run(cwd, command, args, env = {}) {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    encoding: 'utf8',
    env: { ...process.env, ...env },
    maxBuffer: 1 << 28,
  });
  if (status !== 0) {
    throw new Error(`${command} ${args.join(' ')} failed: ${error?.message ?? (stdout + stderr).slice(-4000)}`);
  }
  return stdout;
}

/** Calls `install` with an empty `directory`, unless it was already installed with the same contents of `files`. */
export function installOnce(directory, files, install) {
  const hash = createHash('sha256');
  for (const file of files) hash.update(readFileSync(file));
  const version = hash.digest('hex');
  const installed = join(directory, 'installed');
  if (existsSync(installed) && readFileSync(installed, 'utf8') === version) return;
  console.log(`installing ${directory} (once)`);
  const attempt = () => {
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    install(directory);
  };
  try {
    attempt();
  } catch (error) {
    // Downloads fail now and then.
    console.log(`${error.message}\ninstalling ${directory} again`);
    attempt();
  }
  writeFileSync(installed, version);
}

/** Calls `run` with each item, with at most `count` of them at the same time. */
export async function atOnce(count, items, run) {
  // All workers take the next item from the same iterator.
  const remaining = items.values();
  const work = async () => {
    for (const item of remaining) await run(item);
  };
  await Promise.all(Array.from({ length: count }, work));
}

/** Kills a child that leads a process group, and the rest of the group. */
export function killGroup(child) {
  try {
    process.kill(-child.pid, 'SIGKILL');
  } catch {
    // The group has ended already.
  }
}
