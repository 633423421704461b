/** An embedded page must not touch the visitor's storage. */
export const IS_EMBEDDED = document.documentElement.classList.contains('embedded');

/** Sources by file name. */
type Sources = Map<string, string>;

/** The files of a project or of a lesson, in `localStorage`. */
export class SavedFiles {
  readonly #key: string;
  /** The files as this browser tab has last seen them. */
  #known: Sources = new Map();
  /** Changes that the storage has rejected. A deleted file has no source. */
  readonly #unsaved = new Map<string, string | undefined>();

  constructor(key: string) {
    this.#key = key;
  }

  get isSaved(): boolean {
    return this.#unsaved.size === 0;
  }

  load(): Sources {
    return this.#applyUnsaved(this.#read());
  }

  #applyUnsaved(files: Sources): Sources {
    for (const [name, source] of this.#unsaved) {
      if (source === undefined) files.delete(name);
      else files.set(name, source);
    }
    return files;
  }

  #read(): Sources {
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

  /** Writes only the changes, because another browser tab may have saved other files. */
  save(sources: Sources): void {
    if (IS_EMBEDDED) return;
    const stored = this.#read();
    for (const name of this.#known.keys()) {
      if (!sources.has(name)) this.#unsaved.set(name, undefined);
    }
    for (const [name, source] of sources) {
      if (source !== this.#known.get(name) || !stored.has(name)) this.#unsaved.set(name, source);
    }
    this.markUnchanged(sources);
    try {
      localStorage.setItem(this.#key, JSON.stringify(Object.fromEntries(this.#applyUnsaved(stored))));
      this.#unsaved.clear();
    } catch {
      // The storage is full or disabled. The next save tries again.
    }
  }
}
