// The HTTP requests of the page that a broker serves. src/ui/live/link.rs sends them.
import { liveToken, ofFile } from './urls.js';

/** A broker that stands still at a breakpoint or in a test counts as gone after this time. */
const TIMEOUT_MILLIS = 15_000;

/** With a redirect, another program on the port could replace the page's scripts in the browser's cache. */
const DIRECT = { redirect: 'error', cache: 'no-store' };

const ownScript = new URL(document.currentScript.src).pathname;
/** Identifies the broker's process. `undefined` after a failed request. */
let startId = document.documentElement.dataset.start;

/**
 * Returns the response in base64, `null` if the broker has another token or another version, or the status 413 if the
 * body is too large.
 */
export async function postToBroker(body) {
  const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
  try {
    startId ??= await findStartId(signal);
    if (!startId) return null;
    const headers = { Authorization: `Bearer ${await deriveKey()}` };
    const response = await fetch(ofFile('api/messages'), { ...DIRECT, method: 'POST', headers, body, signal });
    if (response.ok) return await response.json();
    if (response.status === 413) return response.status;
    // The broker may have restarted between two requests.
    if (response.status === 403 && startId === (await findStartId(signal))) return null;
    throw new Error(`The broker responded with status ${response.status}`);
  } catch (error) {
    startId = undefined;
    throw error;
  }
}

/** The messages have no version, so another build of the broker needs its own page. */
async function findStartId(signal) {
  const html = await (await fetch(ofFile('simulator/'), { ...DIRECT, signal })).text();
  return html.includes(ownScript) ? /data-start="(\w+)"/.exec(html)?.[1] : undefined;
}

/** Another program can take the port while the broker is down, and must not get the token. */
async function deriveKey() {
  // Browsers have this only for localhost and HTTPS. On other addresses, the network sees the token anyway.
  if (!crypto.subtle) return liveToken;
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(`${startId} ${liveToken}`));
  return Array.from(new Uint8Array(digest), (byte) => byte.toString(16).padStart(2, '0')).join('');
}
