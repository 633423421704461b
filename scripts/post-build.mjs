// Trunk's post_build hook. Completes the page in Trunk's staging folder, which then becomes dist/.
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { buildEditor, buildPython, importTool } from '../editor/build.mjs';
import { shrinkWasm } from './shrink-wasm.mjs';
import { canSplit, extendBindings, splitCore, splitUi } from './split-wasm.mjs';
import { sitemap, staticPages } from './static-pages.mjs';

// On Windows, Trunk passes a verbatim path, whose prefix many tools do not understand.
const staging = process.env.TRUNK_STAGING_DIR.replace(/^\\\\\?\\(?=[A-Z]:)/i, '');
const assets = join(staging, 'assets');
const source = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const isRelease = process.env.TRUNK_PROFILE === 'release';
/** Python would double the size of the npm package and of the binary. */
const hasPython = !(isRelease && process.env.SHORE_ONE_MODULE);
/** Where the site will be published. Only the sitemap and the canonical links need it. */
const siteUrl = process.env.SHORE_SITE_URL?.replace(/\/*$/, '/');
const { GITHUB_SERVER_URL, GITHUB_REPOSITORY } = process.env;
const repositoryUrl = GITHUB_REPOSITORY && `${GITHUB_SERVER_URL}/${GITHUB_REPOSITORY}`;
const { build } = await importTool('esbuild');

/** The path in the site and the size of each asset, by its name without the hash. */
const hashedAssets = {};

const lessons = readLessons();
const template = extractReloadScript(removeBuildInstructions(readFileSync(join(staging, 'index.html'), 'utf8')));
await writeAssets();
writePages();
await writeServiceWorker();

async function writeAssets() {
  const bindings = join(assets, 'worker.js');
  extendBindings(bindings);
  await Promise.all([isRelease && prepareModules(), buildEditor(assets), hasPython && buildPython(assets)]);
  await bundle('worker_loader.js', { format: 'esm', alias: { worker: bindings } });
  rmSync(bindings);
  await build({ entryPoints: [join(assets, 'app.js')], outdir: assets, allowOverwrite: true, minify: isRelease });
  await bundle('styles/index.css');
  copyFileSync(source('www/icons/shore.svg'), join(assets, 'shore.svg'));
  // src/ui/learn/course.rs splits this file again.
  writeFileSync(join(assets, 'lessons.txt'), [...lessons].map(([path, text]) => `\f${path}\n${text}`).join(''));
  for (const name of filesBelow(assets)) addHash(name);

  // This is the only asset that knows the hashes of others.
  await bundle('page.js', { define: { ASSETS: JSON.stringify(hashedAssets) } });
  addHash('page.js');
}

async function prepareModules() {
  const shrink = (name) => shrinkWasm(join(assets, name));
  const [coreNames, uiNames] = await Promise.all(['worker_bg.wasm', 'app_bg.wasm'].map(shrink));
  // A package and a program have their files at hand, and the package needs the whole core for its own clusters.
  if (process.env.SHORE_ONE_MODULE) return;
  if (!canSplit()) return console.log("For a faster first visit, put Binaryen's wasm-split on PATH.");
  const [, first] = lessons.get('course/chapters.md').match(/^path: (.+)$/m);
  const lesson = [...lessons.keys()].find((path) => path.endsWith(`/${first}.md`));
  splitCore(assets, coreNames, source(`lessons/${lesson}`));
  splitUi(assets, uiNames);
}

function writePages() {
  const isServedByTrunk = 'reload.js' in hashedAssets;
  const worksOffline = isRelease && !isServedByTrunk;
  let html = withHashes(template);
  if (worksOffline) html = html.replace('<html', '<html data-offline');
  const addLink = (label, url) => html.replace('</nav>', `<a href="${url}">${label}</a></nav>`);
  if (process.env.SHORE_WITH_DOCS) html = addLink('Docs', './docs/').replace('<html', '<html data-docs');
  if (repositoryUrl)
    html = addLink('Source', repositoryUrl).replace('<html', `<html data-repository="${repositoryUrl}"`);
  const pages = staticPages(html, lessons, siteUrl);
  for (const [folder, page] of pages) {
    mkdirSync(join(staging, folder), { recursive: true });
    writeFileSync(join(staging, folder, 'index.html'), page);
  }
  writeFileSync(join(staging, 'manifest.json'), withHashes(readFileSync(source('www/manifest.json'), 'utf8')));
  if (siteUrl) writeFileSync(join(staging, 'sitemap.xml'), sitemap([...pages.keys()], siteUrl));
  else if (isRelease) console.log('For a sitemap, set SHORE_SITE_URL to the address at which you publish the site.');
}

async function writeServiceWorker() {
  const entry = (url) => ({ url, revision: url.startsWith('assets/') ? null : hashOf(join(staging, url)) });
  // Only its users download Python, and www/python.js keeps it.
  const precached = filesBelow(staging).filter((url) => !url.startsWith('assets/python/'));
  const FILES = JSON.stringify(precached.map(entry));
  await bundle('service_worker.js', { outdir: staging, minify: true, define: { FILES } });
}

function bundle(entry, options) {
  return build({
    entryPoints: [source(`www/${entry}`)],
    outdir: assets,
    nodePaths: [source('editor/node_modules')],
    bundle: true,
    minify: isRelease,
    logLevel: 'warning',
    ...options,
  });
}

/** No URL is ever used for other content, so a cache cannot mix two builds, and keeps what has not changed. */
function addHash(name) {
  const file = join(assets, name);
  const path = `assets/${name.replace(/\.\w+$/, `-${hashOf(file)}$&`)}`;
  hashedAssets[name] = { path, size: statSync(file).size };
  renameSync(file, join(staging, path));
}

function withHashes(text) {
  return text.replace(/"\.\/assets\/([^"]+)"/g, (_, name) => `"./${hashedAssets[name].path}"`);
}

function readLessons() {
  const paths = filesBelow(source('lessons')).filter((path) => path.endsWith('.md'));
  return new Map(paths.map((path) => [path, readFileSync(source(`lessons/${path}`), 'utf8')]));
}

/** Removes comments, and the link that Trunk leaves behind when it injects no scripts. */
function removeBuildInstructions(html) {
  return html.replace(/\s*(<!--.*?-->|<link data-trunk[^>]*>)/gs, '').replace(/\n\s*\n/g, '\n');
}

/**
 * `trunk serve` reloads the page with an inline script, which the Content-Security-Policy forbids. Moves it to a file.
 */
function extractReloadScript(html) {
  return html.replace(/<script>(.*?)<\/script>/s, (_, script) => {
    // Trunk's server fills in these placeholders only in HTML.
    const resolved = script.replace("'{{__TRUNK_ADDRESS__}}'", 'location.host').replace('{{__TRUNK_WS_BASE__}}', '/');
    writeFileSync(join(assets, 'reload.js'), resolved);
    return '<script src="./assets/reload.js"></script>';
  });
}

function hashOf(file) {
  return createHash('sha256').update(readFileSync(file)).digest('hex').slice(0, 12);
}

function filesBelow(folder) {
  const paths = readdirSync(folder, { recursive: true }).filter((path) => statSync(join(folder, path)).isFile());
  return paths.map((path) => path.replaceAll('\\', '/')).sort();
}
