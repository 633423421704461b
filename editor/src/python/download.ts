// Shows the download of Python in place of a program's output.
import { element } from '../dom.js';
import type { PythonFiles } from './types.js';

// Defined in www/python.js.
declare global {
  function loadPython(onProgress?: (fraction: number) => void): Promise<PythonFiles>;
  function whyNoPython(): string | undefined;
}

const ADAPTER_NOTE =
  'This is real Python. confluent_kafka and kafka are adapters with the interfaces and the defaults of those ' +
  'libraries, over the clients of this page.';

let hasExplainedAdapters = false;

/** Leaves the note about the adapters out from now on. */
export function markAdaptersExplained(): void {
  hasExplainedAdapters = true;
}

/** Starts the download. If this page has no Python, the element says why, and offers `openJavaScript`. */
export function pythonStatus(openJavaScript: () => void): HTMLElement {
  const status = element('div', { className: 'python-status stack' });
  const reason = whyNoPython();
  if (reason) {
    const button = element('button', { className: 'button slim', onclick: openJavaScript }, 'Open it in JavaScript');
    status.append(element('p', { role: 'alert' }, reason), button);
  } else {
    void download(status);
  }
  return status;
}

async function download(status: HTMLElement): Promise<void> {
  const bar = element('progress', { value: 0 });
  const percent = element('span', { className: 'muted' });
  const heading = element('label', {}, element('b', {}, 'Downloading Python'), percent, bar);
  const remark = element('p', { className: 'muted' }, 'Only once: your browser keeps it. You can start typing.');
  const showProgress = (fraction: number) => {
    if (!status.contains(bar)) status.replaceChildren(heading, remark);
    bar.value = fraction;
    percent.textContent = `${Math.floor(100 * fraction)}\u00a0%`;
  };
  const note = hasExplainedAdapters ? [] : [element('p', { className: 'muted' }, ADAPTER_NOTE)];
  status.replaceChildren();
  try {
    await loadPython(showProgress);
    status.replaceChildren(...note);
  } catch (error) {
    const retry = element('button', { className: 'button slim', onclick: () => download(status) }, 'Try again');
    status.replaceChildren(element('p', { className: 'error', role: 'alert' }, (error as Error).message), retry);
  }
}
