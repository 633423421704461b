/** An embedded page must not touch the visitor's storage. */
export const IS_EMBEDDED = document.documentElement.classList.contains('embedded');

/** www/projects.js */
declare const projects: {
  current(): string;
  isStore(name: string): boolean;
  editorEntries(store: string): [key: string, value: string][];
  saveEditorEntry(store: string, key: string, value: string): Promise<boolean>;
};

export const isProject = (key: string): boolean => projects.isStore(key);
export const currentProject = (): string => projects.current();

/** Sources by file name. */
type Sources = Map<string, string>;

/** Where the files are kept, as one JSON text. */
interface Storage {
  read(): string | null | undefined;
  /** Returns whether the text is stored. */
  write(text: string): Promise<boolean>;
}

/** The files of a project or of a lesson. */
export class SavedFiles {
  readonly #storage: Storage;
  /** The files as this browser tab has last seen them. */
  #known: Sources = new Map();
  /** The text that this browser tab has last read or written. */
  #text: string | null | undefined;
  /** Changes that are not stored yet. A deleted file has no source. */
  #unsaved = new Map<string, string | undefined>();

  /** `key` is the store of a project, or a key of `localStorage`. */
  constructor(key: string) {
    this.#storage = isProject(key) ? storageOfProject(key) : storageOfLesson(key);
  }

  /** Whether another browser tab has saved other files. */
  get isOutdated(): boolean {
    return this.#unsaved.size === 0 && this.#storage.read() !== this.#text;
  }

  load(): Sources {
    this.#text = this.#storage.read();
    try {
      return new Map(Object.entries(JSON.parse(this.#text ?? '{}')).map(([name, source]) => [name, String(source)]));
    } catch {
      return new Map();
    }
  }

  /** Sets the files that the next save compares with. */
  markUnchanged(sources: Sources): void {
    this.#known = sources;
  }

  /**
   * Writes only the changes, because another browser tab may have saved other files. Returns false if the storage is
   * full or blocked. The next save then tries again.
   */
  async save(sources: Sources): Promise<boolean> {
    if (IS_EMBEDDED) return true;
    const files = this.load();
    const changes = new Map(this.#unsaved);
    for (const name of this.#known.keys()) {
      if (!sources.has(name)) changes.set(name, undefined);
    }
    for (const [name, source] of sources) {
      if (source !== this.#known.get(name) || !files.has(name)) changes.set(name, source);
    }
    for (const [name, source] of changes) {
      if (source === undefined) files.delete(name);
      else files.set(name, source);
    }
    this.markUnchanged(sources);
    this.#unsaved = changes;
    this.#text = toText(files);
    const isSaved = await this.#storage.write(this.#text);
    if (isSaved && this.#unsaved === changes) this.#unsaved = new Map();
    return isSaved;
  }
}

export function toText(sources: Sources): string {
  return JSON.stringify(Object.fromEntries(sources));
}

function storageOfProject(store: string): Storage {
  return {
    read: () => new Map(projects.editorEntries(store)).get('programs'),
    write: (text) => projects.saveEditorEntry(store, 'programs', text),
  };
}

/** `localStorage` throws if it is full or blocked. */
function storageOfLesson(key: string): Storage {
  return {
    read() {
      try {
        return IS_EMBEDDED ? undefined : localStorage.getItem(key);
      } catch {
        return undefined;
      }
    },
    async write(text) {
      try {
        localStorage.setItem(key, text);
        return true;
      } catch {
        return false;
      }
    },
  };
}
