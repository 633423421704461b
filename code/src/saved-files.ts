/** An embedded page must not touch the visitor's storage. */
const IS_EMBEDDED = document.documentElement.classList.contains('embedded');

/** Sources by file name. */
type Sources = Map<string, string>;

/** The files of the Sandbox or of a lesson, in `localStorage`. */
export class SavedFiles {
  readonly #key: string;
  /** The files as this browser tab has last seen them. */
  #known: Sources = new Map();

  /** The Sandbox has an empty `lesson`. */
  constructor(lesson: string) {
    this.#key = `kafka-shore programs ${lesson}`.trim();
  }

  load(): Sources {
    if (IS_EMBEDDED) return new Map();
    try {
      const stored = JSON.parse(localStorage.getItem(this.#key) ?? '{}');
      return new Map(Object.entries(stored).map(([name, source]) => [name, String(source)]));
    } catch {
      return new Map();
    }
  }

  /** Sets the files that the next save compares with. */
  markUnchanged(sources: Sources): void {
    this.#known = sources;
  }

  /** Writes only the changes, because another browser tab may have saved other files. Returns false on failure. */
  save(sources: Sources): boolean {
    if (IS_EMBEDDED) return true;
    const stored = this.load();
    for (const name of this.#known.keys()) {
      if (!sources.has(name)) stored.delete(name);
    }
    for (const [name, source] of sources) {
      if (source !== this.#known.get(name) || !stored.has(name)) stored.set(name, source);
    }
    try {
      localStorage.setItem(this.#key, JSON.stringify(Object.fromEntries(stored)));
    } catch {
      return false;
    }
    this.markUnchanged(sources);
    return true;
  }
}
