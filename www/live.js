// The HTTP requests of the page that a broker serves. src/ui/live/link.rs sends them.
import { liveToken, ofFile } from './urls.js';

/** A broker that stands still at a breakpoint or in a test counts as gone after this time. */
const TIMEOUT_MILLIS = 15_000;

const ownScript = new URL(document.currentScript.src).pathname;
let hasLostBroker = false;

/** Returns the response in base64, or `null` if the broker refuses the token. */
export async function postToBroker(body) {
  const signal = AbortSignal.timeout(TIMEOUT_MILLIS);
  try {
    if (hasLostBroker) await reloadAfterUpdate(signal);
    const headers = { Authorization: `Bearer ${liveToken}` };
    const response = await fetch(ofFile('api/messages'), { method: 'POST', headers, body, signal });
    if (response.status === 403) return null;
    if (!response.ok) throw new Error(`The broker responded with status ${response.status}`);
    hasLostBroker = false;
    return await response.json();
  } catch (error) {
    hasLostBroker = true;
    throw error;
  }
}

/** The messages have no version, so another build of the broker needs its own page. */
async function reloadAfterUpdate(signal) {
  const response = await fetch(ofFile(`?token=${liveToken}`), { signal });
  if (response.ok && !(await response.text()).includes(ownScript)) location.reload();
}
