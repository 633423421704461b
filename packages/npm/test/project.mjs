import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { fileURLToPath } from 'node:url';

const packageRoot = fileURLToPath(new URL('..', import.meta.url));

/** A temporary folder in which this package, kafkajs and the usual tools are installed. */
export class Project {
  #directory = mkdtempSync(join(tmpdir(), 'kafka-shore-project-'));

  constructor() {
    after(() => rmSync(this.#directory, { recursive: true, force: true }));
    const modules = join(this.#directory, 'node_modules');
    mkdirSync(modules);
    symlinkSync(packageRoot, join(modules, 'kafka-shore'), 'dir');
    for (const name of [
      'kafkajs',
      '@kafkajs',
      'mappersmith',
      'typescript',
      '@types',
      'jest',
      'jest-environment-jsdom',
      'jsdom',
      'vitest',
    ]) {
      symlinkSync(join(packageRoot, 'node_modules', name), join(modules, name), 'dir');
    }
    this.write('package.json', '{ "private": true }');
    // A development build has no page.
    this.write('index.html', '<html>');
  }

  write(name, text) {
    writeFileSync(join(this.#directory, name), text);
    return name;
  }

  /** Runs Node, which must succeed and end by itself. Returns its output. */
  run(...args) {
    const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1', KAFKAJS_LOG_LEVEL: 'ERROR' };
    env.SHORE_PAGE = this.#directory;
    // With this variable, another test runner would report to this one.
    delete env.NODE_TEST_CONTEXT;
    const { status, stdout, stderr } = spawnSync(process.execPath, args, {
      cwd: this.#directory,
      env,
      encoding: 'utf8',
      timeout: 120_000,
    });
    assert.equal(status, 0, stdout + stderr);
    return stdout + stderr;
  }
}
