// The script of every HTML file. It runs before the first paint, and starts the downloads of the cluster and the UI.
import './theme.js';
import './focus.js';
import './splitter.js';
import { assetUrl, fetchLessons } from './assets.js';
import { editorPane } from './code_loader.js';
import { postToBroker } from './live.js';
import { finishLoading, load } from './loading.js';
import { isServedOffline } from './offline.js';
import { savePicture } from './picture.js';
import * as presentation from './present.js';
import * as projects from './projects.js';
import { loadPython, whyNoPython } from './python.js';
import { awaitRest } from './rest.js';
import * as urls from './urls.js';
import { startWorker } from './workers.js';

// For the UI in src/ui, and for the editor in editor/.
Object.assign(globalThis, {
  assetUrl,
  awaitRest,
  editorPane,
  fetchLessons,
  finishLoading,
  isServedOffline,
  loadPython,
  postToBroker,
  presentation,
  projects,
  savePicture,
  startWorker,
  urls,
  whyNoPython,
});

// The browser would resolve these again whenever a route changes the path.
for (const link of document.querySelectorAll('[rel=icon], [rel=manifest]')) link.setAttribute('href', link.href);

if (document.documentElement.hasAttribute('data-static')) {
  // This page has only text.
} else if (urls.isEmbedded) {
  // An embedded page waits for a click, so that an article can contain several.
  addEventListener('DOMContentLoaded', () => {
    const button = document.querySelector('.start-embedded');
    button.onclick = () => {
      button.remove();
      load();
    };
  });
} else {
  load();
}
