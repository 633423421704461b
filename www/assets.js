// Finds and downloads the files of this build. scripts/post-build.mjs defines ASSETS: the path and size of each name.
import { ofFile } from './urls.js';

export const hasAsset = (name) => name in ASSETS;
export const assetUrl = (name) => ofFile(ASSETS[name].path);
export const assetSize = (name) => ASSETS[name].size;

export async function fetchAsset(name) {
  const response = await fetch(assetUrl(name));
  if (!response.ok) throw new Error(`${name} cannot be loaded (${response.status})`);
  return response;
}

export async function compile(response) {
  const canStream = response.headers.get('content-type') === 'application/wasm';
  return canStream ? WebAssembly.compileStreaming(response) : WebAssembly.compile(await response.arrayBuffer());
}

let lessons;

export function fetchLessons() {
  lessons ??= fetchAsset('lessons.txt').then((response) => response.text());
  lessons.catch(() => {
    lessons = undefined;
  });
  return lessons;
}
