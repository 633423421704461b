// The packaging tests: pack the package, install the tarball in several small consumer projects, and run them.
//
//   node run.mjs [--all]

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { bundleForPage } from './bundle.mjs';
import { inChromium } from './chromium.mjs';
import { checkContents } from './contents.mjs';

const here = fileURLToPath(new URL('.', import.meta.url));
const packageRoot = join(here, '..');
const tools = join(packageRoot, 'node_modules');
const workDirectory = join(packageRoot, '..', '..', 'target', 'npm');

/** Runs all packaging tests, or only those that need neither a compiler nor a browser. */
async function testPackaging({ all }) {
  rmSync(workDirectory, { recursive: true, force: true });
  mkdirSync(workDirectory, { recursive: true });
  const tarball = pack();

  await step('publint', () => quietly(join(tools, '.bin', 'publint'), ['run', '--strict', tarball], packageRoot));
  // The wasm is an asset, so it has no types.
  await step('attw', () =>
    quietly(join(tools, '.bin', 'attw'), [tarball, '--exclude-entrypoints', 'kafka-shore.wasm'], packageRoot),
  );
  await step('node, ESM', () => node(project('esm', tarball, ['kafkajs']), 'esm.mjs'));
  await step('NestJS, with register in Node and in Vitest', () =>
    nest(project('nest', tarball, ['kafkajs', '@nestjs', 'reflect-metadata', 'vitest'])),
  );
  await step('the alias for kafkajs, with a peer range and OpenTelemetry', () => alias(tarball));
  if (!all) return;
  await step('node, CommonJS', () => node(project('cjs', tarball, ['kafkajs']), 'cjs.cjs'));
  await step('TypeScript, node16 and bundler', () => typescript(project('types', tarball, ['kafkajs', '@types'])));
  await step('Jest, with open handle detection', () => jest(project('jest', tarball, ['kafkajs'])));
  await step('a plain module script, in Chromium', () => inChromium(page('plain', tarball)));
  await step('a worker, in Chromium', () => inChromium(page('worker', tarball)));
  await step('Vite, in Chromium', () => inChromium(vite(page('vite', tarball))));
  await step('webpack, in Chromium', async () => inChromium(await webpack(page('webpack', tarball))));
  await step('unmodified kafkajs in a page, in Chromium', async () =>
    inChromium(await kafkajs(project('kafkajs', tarball))),
  );
}

async function step(name, use) {
  const begun = performance.now();
  await use();
  console.log(`ok - packaging: ${name} (${Math.round(performance.now() - begun)} ms)`);
}

function pack() {
  const [{ filename, files, size, unpackedSize }] = JSON.parse(
    quietly('npm', ['pack', '--json', '--pack-destination', workDirectory], packageRoot),
  );
  checkContents(
    files.map(({ path }) => path),
    JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8')),
  );
  console.log(
    `tarball ${(size / 1024).toFixed(0)} KiB, unpacked ${(unpackedSize / 1024).toFixed(0)} KiB, ${files.length} files`,
  );
  return join(workDirectory, filename);
}

/** Copies a consumer project and installs the tarball in it. `links` names packages to link from packages/npm/node_modules. */
function project(name, tarball, links = [], more = []) {
  const directory = join(workDirectory, name);
  cpSync(join(here, 'projects', name), directory, { recursive: true });
  cpSync(join(here, 'order.mjs'), join(directory, 'order.mjs'));
  if (!existsSync(join(directory, 'package.json'))) {
    writeFileSync(join(directory, 'package.json'), '{ "private": true }\n');
  }
  quietly(
    'npm',
    ['install', '--offline', '--no-audit', '--no-fund', '--no-save', '--package-lock=false', tarball, ...more],
    directory,
  );
  for (const link of links) symlinkSync(join(tools, link), join(directory, 'node_modules', link), 'dir');
  return directory;
}

function nest(directory) {
  node(directory, '--import', 'kafka-shore/register', 'main.mjs');
  quietly(process.execPath, [join(tools, 'vitest', 'vitest.mjs'), 'run'], directory);
}

function alias(tarball) {
  const packed = (folder) =>
    join(workDirectory, quietly('npm', ['pack', '--silent', '--pack-destination', workDirectory], folder).trim());
  // npm refuses to install a peer that is out of range.
  const more = [`kafkajs@file:${packed(join(packageRoot, 'alias'))}`, packed(join(here, 'projects', 'alias', 'peer'))];
  node(project('alias', tarball, ['@opentelemetry'], more), 'main.cjs');
}

function node(directory, ...args) {
  const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1', KAFKAJS_LOG_LEVEL: 'NOTHING' };
  assert.equal(
    execFileSync(process.execPath, args, { cwd: directory, env, encoding: 'utf8', timeout: 60_000 }),
    'first light\n',
  );
}

function typescript(directory) {
  const tsc = join(tools, 'typescript', 'bin', 'tsc');
  for (const config of ['tsconfig.node16.json', 'tsconfig.bundler.json']) {
    quietly(process.execPath, [tsc, '--project', config], directory);
  }
}

function jest(directory) {
  const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1', KAFKAJS_LOG_LEVEL: 'NOTHING' };
  const output = quietly(
    process.execPath,
    [join(tools, 'jest', 'bin', 'jest.js'), '--detectOpenHandles', '--ci'],
    directory,
    env,
  );
  assert.doesNotMatch(output, /open handle|did not exit/);
}

/** A project with the test page. */
function page(name, tarball) {
  const directory = project(name, tarball);
  cpSync(join(here, 'page.js'), join(directory, 'page.js'));
  return directory;
}

function vite(directory) {
  quietly(process.execPath, [join(tools, 'vite', 'bin', 'vite.js'), 'build', '--logLevel', 'warn'], directory);
  return join(directory, 'dist');
}

async function webpack(directory) {
  const { default: bundle } = await import('webpack');
  const stats = await new Promise((resolve, reject) =>
    bundle(
      {
        mode: 'production',
        context: directory,
        entry: './main.js',
        output: { path: join(directory, 'dist'), publicPath: 'auto' },
        performance: { hints: false },
      },
      (error, result) => (error ? reject(error) : resolve(result)),
    ),
  );
  assert.ok(!stats.hasErrors() && !stats.hasWarnings(), stats.toString());
  cpSync(join(directory, 'index.html'), join(directory, 'dist', 'index.html'));
  return join(directory, 'dist');
}

async function kafkajs(directory) {
  await bundleForPage(join(directory, 'main.js'), join(directory, 'dist', 'main.js'));
  for (const file of ['index.html', 'node_modules/kafka-shore/dist/kafka-shore.wasm']) {
    cpSync(join(directory, file), join(directory, 'dist', file.split('/').at(-1)));
  }
  return join(directory, 'dist');
}

/** Runs a command and returns its output. Prints the output only if the command fails. */
function quietly(command, args, cwd, env = process.env) {
  try {
    return execFileSync(command, args, {
      cwd,
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: 300_000,
    });
  } catch (error) {
    console.error(`${error.stdout ?? ''}${error.stderr ?? ''}`);
    throw new Error(`${command} ${args.join(' ')} failed in ${cwd}`);
  }
}

await testPackaging({ all: process.argv.includes('--all') });
