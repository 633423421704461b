// The client library that the visitor has chosen for the whole site. The page's UI reads and sets it too.

import { IS_EMBEDDED } from './saved-files.js';

const KEY = 'kafka-shore library';
const PYTHON_LIBRARIES = ['confluent-kafka', 'kafka-python'];

export function chosenLibrary(): string | undefined {
  try {
    return JSON.parse(localStorage.getItem(KEY) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

export const prefersPython = (): boolean => PYTHON_LIBRARIES.includes(chosenLibrary() ?? '');

/** Keeps the library if it has this language already. */
export function chooseLanguage(isPython: boolean): void {
  const isChosen = chosenLibrary() !== undefined && isPython === prefersPython();
  if (IS_EMBEDDED || isChosen) return;
  try {
    localStorage.setItem(KEY, JSON.stringify(isPython ? 'confluent-kafka' : 'kafkajs'));
    dispatchEvent(new Event('library-change'));
  } catch {
    // Without storage, the choice holds only for this challenge.
  }
}
