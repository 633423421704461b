// Downloads the rest of the UI, if this build has split it (scripts/split-wasm.mjs).
import { assetUrl, compile, fetchAsset, hasAsset } from './assets.js';

const REST = 'app_rest.wasm';

let download;
let module;

export function loadUiRest() {
  if (!hasAsset(REST)) return Promise.resolve();
  download ??= fetchAsset(REST)
    .then(compile)
    .then((compiled) => {
      module = compiled;
    });
  return download;
}

/** The UI is in the middle of a call, which cannot wait for a promise. So a click that comes too early blocks. */
export function getUiRest() {
  try {
    return module ?? new WebAssembly.Module(downloadBlocking());
  } catch (error) {
    // The call cannot be completed. The project is stored, and the loading screen explains a lasting failure.
    location.reload();
    throw error;
  }
}

function downloadBlocking() {
  const request = new XMLHttpRequest();
  // With the same URL, the browser's cache would wait for the other download, which this thread has to finish.
  request.open('GET', `${assetUrl(REST)}?blocking`, false);
  // A blocking request of a page returns only text. This encoding has one character for each byte.
  request.overrideMimeType('text/plain; charset=x-user-defined');
  request.send();
  return Uint8Array.from(request.responseText, (character) => character.charCodeAt(0));
}
