// Builds the package into dist/: the core as WebAssembly, the JavaScript around it for both module systems, and types.
//
//   node build.mjs [--dev]
//
// Needs `wasm-bindgen` on PATH; `cargo xtask package` installs it and runs this script. With --dev, a change to the
// core is built within seconds, but the WebAssembly is larger and slower.

import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

import { build as bundle } from 'esbuild';

const packageRoot = fileURLToPath(new URL('..', import.meta.url));
const root = join(packageRoot, '..', '..');
const dist = join(packageRoot, 'dist');
const core = join(dist, 'kafka-shore.wasm');
const glue = join(packageRoot, 'src', 'wasm');
const target = process.env.CARGO_TARGET_DIR ?? join(root, 'target');

/** The release of the page, which `cargo xtask package` builds first. */
const page = join(root, 'dist');

async function build({ isDev }) {
  rmSync(dist, { recursive: true, force: true });
  mkdirSync(dist, { recursive: true });
  buildCore(isDev);
  if (isDev) cpSync(join(glue, 'worker_bg.wasm'), core);
  else copyPage();
  await buildHost();
  buildTypes();
  cpSync(join(root, 'LICENSE'), join(packageRoot, 'LICENSE'));
  copyDocuments();
}

/** Moves the page's core to the place of the package's. */
function copyPage() {
  const isNeeded = (path) => !['docs', 'service_worker.js', 'sitemap.xml'].some((name) => path === join(page, name));
  cpSync(page, join(dist, 'page'), { recursive: true, filter: isNeeded });
  const assets = join(dist, 'page', 'assets');
  const pageCore = readdirSync(assets).find((name) => name.startsWith('worker_bg-'));
  renameSync(join(assets, pageCore), core);
}

/** Copies the documents that the guides refer to. A link to a file that the package lacks becomes plain text. */
function copyDocuments() {
  const names = [
    'FIDELITY',
    'features/advice',
    'features/connect',
    'features/live',
    'features/schemas',
    'features/streams',
    'guides/javascript',
    'reference/actions',
    'reference/options',
    'reference/streams-api',
    'start/any-client',
  ];
  const paths = names.map((name) => `docs/${name}.md`);
  for (const path of paths) {
    const adaptLink = (link, text, target) => {
      if (target.includes('../packages/npm/')) return link.replace('../packages/npm/', '../');
      return paths.includes(posix.join(dirname(path), target)) ? link : text;
    };
    const markdown = readFileSync(join(root, path), 'utf8').replace(/\[([^\]]+)\]\(([\w./-]+)(#[\w-]+)?\)/g, adaptLink);
    mkdirSync(dirname(join(packageRoot, path)), { recursive: true });
    writeFileSync(join(packageRoot, path), markdown);
  }
}

/**
 * Writes the WebAssembly, the JavaScript that loads it and its types into src/wasm, where the TypeScript imports them.
 */
function buildCore(isDev) {
  // The page's core includes the package's exports, so the package can serve the page with one core for both.
  const selection = ['--package', 'shore-worker', '--target', 'wasm32-unknown-unknown'];
  run('cargo', ['build', '--locked', ...selection, '--profile', isDev ? 'dev' : 'wasm'], root);
  const built = join(target, 'wasm32-unknown-unknown', isDev ? 'debug' : 'wasm', 'worker.wasm');
  // Bundlers would try to resolve the default module path.
  const options = ['--target=web', '--omit-default-module-path', '--remove-name-section'];
  // The name is a part of the module's imports, so it must be the one that Trunk uses.
  run('wasm-bindgen', [...options, `--out-dir=${glue}`, '--out-name=worker', built], root);
  for (const extension of ['js', 'd.ts']) {
    renameSync(join(glue, `worker.${extension}`), join(glue, `kafka_shore.${extension}`));
  }
}

async function buildHost() {
  const entry = (name) => join(packageRoot, 'src', 'entry', `${name}.ts`);
  const common = {
    bundle: true,
    target: ['es2024', 'node26'],
    outdir: dist,
    logLevel: 'warning',
    legalComments: 'none',
  };
  const forNode = { ...common, platform: 'node', inject: [join(packageRoot, 'src', 'globals', 'node.ts')] };
  const { metafile } = await bundle({
    ...forNode,
    format: 'esm',
    splitting: true,
    metafile: true,
    chunkNames: 'node-[hash]',
    entryPoints: { core: entry('node-core'), cli: join(packageRoot, 'src', 'cli.ts') },
  });
  await bundle({
    ...forNode,
    format: 'cjs',
    outExtension: { '.js': '.cjs' },
    entryPoints: { core: entry('node-core') },
  });
  writeNodeEntries(
    Object.values(metafile.outputs).find(({ entryPoint }) => entryPoint?.endsWith('node-core.ts')).exports,
  );
  // A program that imports both the full and the slim entry gets one copy of their common code.
  await bundle({
    ...common,
    format: 'esm',
    platform: 'browser',
    inject: [join(packageRoot, 'src', 'globals', 'browser.ts')],
    splitting: true,
    chunkNames: 'browser-[hash]',
    entryPoints: { browser: entry('browser'), 'slim-browser': entry('slim-browser') },
  });
  cpSync(join(packageRoot, 'src', 'register', 'register.cjs'), join(dist, 'register.cjs'));
  writeFileSync(join(dist, 'register.js'), "import './register.cjs';\n");
}

/**
 * A test may import the package while a dependency requires it, and both must see the same clusters and classes. So all
 * entry points export the copy of the code that was loaded first.
 */
function writeNodeEntries(exports) {
  const names = exports.filter((name) => name !== 'provideWasmFile').join(', ');
  const { version } = JSON.parse(readFileSync(join(packageRoot, 'package.json'), 'utf8'));
  const shared = `const api = (globalThis[Symbol.for('kafka-shore ${version}')] ??= core);\n`;
  // Bundlers recognize the first expression and include the file. Under jsdom, Vitest turns it into an HTTP address.
  const bundledUrl = "new URL('./kafka-shore.wasm', import.meta.url)";
  const siblingUrl = "new URL(import.meta.url.replace(/[^/]*$/, 'kafka-shore.wasm'))";
  const esmUrl = `[${bundledUrl}, ${siblingUrl}].find((url, index) => url.protocol === 'file:' || index === 1)`;
  const cjsUrl = "require('node:url').pathToFileURL(__dirname + '/kafka-shore.wasm')";
  for (const name of ['node', 'slim-node']) {
    const wasm = (url) => (name === 'node' ? `api.provideWasmFile(${url}.href);\n` : '');
    const esm = `import * as core from './core.js';\n${shared}${wasm(esmUrl)}`;
    writeFileSync(join(dist, `${name}.js`), `${esm}export const { ${names} } = api;\nexport default { ${names} };\n`);
    const cjs = `const core = require('./core.cjs');\n${shared}${wasm(cjsUrl)}`;
    writeFileSync(join(dist, `${name}.cjs`), `${cjs}const { ${names} } = api;\nmodule.exports = { ${names} };\n`);
  }
}

function buildTypes() {
  const tsc = join(packageRoot, 'node_modules', 'typescript', 'bin', 'tsc');
  run(process.execPath, [tsc, '--project', 'tsconfig.json'], packageRoot);
  run(process.execPath, [tsc, '--project', 'tsconfig.types.json'], packageRoot);
  writeFileSync(join(dist, 'types', 'register.d.ts'), 'export {};\n');
  // The same declarations for CommonJS.
  cpSync(join(dist, 'types'), join(dist, 'types-cjs'), { recursive: true });
  writeFileSync(join(dist, 'types-cjs', 'package.json'), '{ "type": "commonjs" }\n');
}

function run(command, args, cwd) {
  execFileSync(command, args, { cwd, stdio: 'inherit' });
}

await build({ isDev: process.argv.includes('--dev') });
