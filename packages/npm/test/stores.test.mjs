// The file store conforms to the suite that all stores pass.

import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { open as openFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';

import { build } from 'esbuild';

import { runSuite } from './suite.mjs';

const packageRoot = fileURLToPath(new URL('..', import.meta.url));
const cases = readFileSync(join(packageRoot, '..', '..', 'crates', 'log', 'src', 'suite', 'cases.txt'), 'utf8');
const base = mkdtempSync(join(tmpdir(), 'kafka-shore-stores-'));
after(() => rmSync(base, { recursive: true, force: true }));

const bundle = join(base, 'file-store.mjs');
await build({
  entryPoints: [join(packageRoot, 'src', 'store', 'file.ts')],
  bundle: true,
  platform: 'node',
  format: 'esm',
  outfile: bundle,
});
const { FileStore } = await import(bundle);
const open = (name) => FileStore.open(`file://${name}`, join(base, name));

test('the file store passes the suite', async () => {
  assert.ok((await runSuite(cases, open)) > 20);
});

test('a sync covers a file that was renamed after its last write', async (t) => {
  const handle = await openFile(bundle);
  const datasync = t.mock.method(Object.getPrototypeOf(handle), 'datasync');
  await handle.close();
  const store = await open('renamed');
  store.append('d/a', 0, Uint8Array.of(1));
  store.rename('d/a', 'd/b');
  store.sync('d');
  await store.commit();
  assert.equal(datasync.mock.callCount(), 1);
  await store.close();
});

test('a listing refuses a symbolic link', async () => {
  const store = await open('links');
  store.append('moved/a', 0, Uint8Array.of(1, 2));
  store.append('d/b', 0, Uint8Array.of(3));
  await store.commit();
  symlinkSync(join(base, 'links/moved'), join(base, 'links/d/t-0'));
  await assert.rejects(store.list('d'), /t-0 is a symbolic link/);
  await store.close();
});

test('a store can use more files than may be open at once', async () => {
  const store = await open('many');
  const names = Array.from({ length: 300 }, (_, i) => `t/${String(i).padStart(3, '0')}`);
  for (const round of [0, 1]) {
    for (const file of names) store.append(file, round, Uint8Array.of(round));
    await store.commit();
  }
  assert.deepEqual(
    await store.list('t'),
    names.map((file) => [file, 2]),
  );
  for (const file of names) assert.deepEqual(await store.read(file, 0, 9), Uint8Array.of(0, 1));
  store.sync('t');
  await store.commit();
  await store.close();
});

test('replacing a file leaves no temporary file, and listings ignore a temporary file that a crash has left', async () => {
  const store = await open('torn');
  store.replace('t/a', Uint8Array.of(1));
  await store.commit();
  assert.deepEqual(readdirSync(join(base, 'torn', 't')), ['a']);
  writeFileSync(join(base, 'torn', 't', 'b.unfinished'), '');
  assert.deepEqual(await store.list('t'), [['t/a', 1]]);
  await store.close();
});
