// Registers the service worker, and offers a new version of the site once that has downloaded all of it.
import { isEmbedded, ofFile } from './urls.js';

const SCRIPT = ofFile('service_worker.js');

export const isServedOffline = () => navigator.serviceWorker?.controller?.scriptURL === SCRIPT;

export async function keepOffline() {
  if (isEmbedded) return;
  try {
    if (document.documentElement.hasAttribute('data-offline')) {
      watchForUpdates(await navigator.serviceWorker.register(SCRIPT));
    } else if (isServedOffline()) {
      // A release was served at the address of this development build, and its service worker would hide each change.
      await (await navigator.serviceWorker.ready).unregister();
    }
  } catch {
    // Without HTTPS or storage, there are no service workers. The page then needs the network.
  }
}

function watchForUpdates(registration) {
  const check = () => {
    if (registration.waiting && registration.active) offerUpdate(registration);
    registration.installing?.addEventListener('statechange', check);
  };
  registration.addEventListener('updatefound', check);
  check();
  // By itself, the browser looks for updates only some time after a page has loaded. A tab can stay open for weeks.
  const lookForUpdate = () => {
    if (!document.hidden) registration.update().catch(() => {});
  };
  document.addEventListener('visibilitychange', lookForUpdate);
  lookForUpdate();
}

function offerUpdate(registration) {
  const notice = document.getElementById('update');
  const [reload, later] = notice.querySelectorAll('button');
  notice.hidden = false;
  later.onclick = () => {
    notice.hidden = true;
  };
  reload.onclick = () => {
    const { waiting } = registration;
    // Another tab may have activated the new version already.
    if (!waiting) return location.reload();
    waiting.onstatechange = () => {
      if (waiting.state === 'activated') location.reload();
    };
    waiting.postMessage('activate');
  };
}
