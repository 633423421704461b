// Trunk's post_build hook. Completes the page in Trunk's staging folder, which then becomes dist/.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

import { buildEditor } from '../code/build.mjs';
import { shrinkWasm } from './shrink-wasm.mjs';

// On Windows, Trunk passes a verbatim path, whose prefix many tools do not understand.
const staging = process.env.TRUNK_STAGING_DIR.replace(/^\\\\\?\\(?=[A-Z]:)/i, '');
const assets = join(staging, 'assets');
const index = join(staging, 'index.html');

if (process.env.TRUNK_PROFILE === 'release') {
  const modules = readdirSync(assets).filter((name) => name.endsWith('.wasm'));
  for (const name of modules) shrinkWasm(join(assets, name));
}
await buildEditor(assets);
writeFileSync(join(assets, 'lessons.txt'), bundleLessons(fileURLToPath(new URL('../lessons', import.meta.url))));
const html = extractReloadScript(removeBuildInstructions(readFileSync(index, 'utf8')));
// Each build has its own URLs, so a cache cannot mix the files of two builds.
const folder = `assets-${hashFolder(assets, createHash('sha256')).digest('hex').slice(0, 16)}`;
renameSync(assets, join(staging, folder));
writeFileSync(index, html.replaceAll('"./assets/', `"./${folder}/`));

/** Joins all lessons into one download. src/ui/learn/course.rs splits it again. */
function bundleLessons(folder) {
  const paths = readdirSync(folder, { recursive: true })
    .filter((path) => path.endsWith('.md'))
    .sort();
  return paths.map((path) => `\f${path.replaceAll('\\', '/')}\n${readFileSync(join(folder, path), 'utf8')}`).join('');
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

function hashFolder(folder, hash) {
  const entries = readdirSync(folder, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const entry of entries) {
    const path = join(folder, entry.name);
    hash.update(entry.name);
    if (entry.isDirectory()) hashFolder(path, hash);
    else hash.update(readFileSync(path));
  }
  return hash;
}
