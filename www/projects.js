// The list of the Sandbox's projects. Each has a database for its cluster and its runs, which is called its store.
// The list is in localStorage, so that the first worker learns its store without waiting for a database.

/** The store from before there were projects. */
const FIRST = 'kafka-shore';
const STORE = /^kafka-shore(-[0-9a-f]{16})?$/;
/** Each project has a key of its own, so two tabs cannot overwrite each other's changes. */
const PREFIX = 'kafka-shore project ';
/** In sessionStorage, the project of this tab. */
const OPEN_KEY = 'kafka-shore open project';
const UNDO_MILLIS = 24 * 3_600_000;

let openStore;

/** The projects, including the deleted ones, with the most recently opened first. */
export function list() {
  const projects = [];
  for (const [store, text] of entries(PREFIX)) {
    try {
      projects.push({ ...newProject(store), ...JSON.parse(text) });
    } catch {
      projects.push(newProject(store));
    }
  }
  return projects.sort((one, other) => other.opened - one.opened);
}

/** The store of this tab's project. A new tab opens the most recent one. */
export function current() {
  if (openStore) return openStore;
  const all = list();
  const usable = all.filter(({ deleted }) => !deleted).map(({ store }) => store);
  const ofTab = attempt(() => sessionStorage.getItem(OPEN_KEY));
  openStore = usable.includes(ofTab) ? ofTab : (usable[0] ?? (all.length > 0 ? unusedStore() : FIRST));
  return openStore;
}

/** Without a store, the tab gets the most recent project that is left. */
export function choose(store) {
  openStore = store;
  attempt(() => sessionStorage.setItem(OPEN_KEY, current()));
}

/** Changes fields of a project, or adds it. Returns false if the storage is full or blocked. */
export function save(store, fields) {
  const project = { ...(list().find((known) => known.store === store) ?? newProject(store)), ...fields };
  const isSaved = attempt(() => localStorage.setItem(PREFIX + store, JSON.stringify(project)) ?? true);
  dispatchEvent(new Event('projects'));
  return Boolean(isSaved);
}

/** The files of the editor and the configs of their applications, by their keys within the project. */
export function editorEntries(store) {
  return entries(`${store} `).filter(([key]) => isEditorKey(key));
}

/** Returns false if the storage is full or blocked. */
export function setEditorEntries(store, all) {
  const write = ([key, value]) => attempt(() => localStorage.setItem(`${store} ${key}`, value) ?? true);
  return all.filter(([key]) => isEditorKey(key)).every(write);
}

/** Whether a worker of any tab has this store open. */
export async function isLocked(store) {
  const locks = await navigator.locks?.query().catch(() => undefined);
  return locks?.held.some(({ name }) => name === `kafka-shore store ${store}`) ?? false;
}

/** Frees all that a project stores. */
export function destroy(store) {
  attempt(() => {
    indexedDB.deleteDatabase(store).onsuccess = () => {
      for (const [key] of editorEntries(store)) localStorage.removeItem(`${store} ${key}`);
      localStorage.removeItem(PREFIX + store);
      dispatchEvent(new Event('projects'));
    };
  });
}

/** Destroys the projects that can no longer be restored, and lists the stores that the list lacks. */
export async function tidy() {
  const databases = (await attempt(() => indexedDB.databases().catch(() => []))) ?? [];
  const known = list();
  for (const { store, deleted } of known) {
    if (deleted && Date.now() - deleted > UNDO_MILLIS) destroy(store);
  }
  for (const { name } of databases) {
    if (STORE.test(name) && !known.some(({ store }) => store === name)) save(name, {});
  }
}

/** The programs of a lesson have its name after `programs`. */
const isEditorKey = (key) => key === 'programs' || key.startsWith('configs ');

function newProject(store) {
  return { store, name: store === FIRST ? 'My first cluster' : 'My cluster', opened: 0, bytes: 0, deleted: 0 };
}

function unusedStore() {
  const digits = [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, '0'));
  return `${FIRST}-${digits.join('')}`;
}

/** The entries of localStorage whose keys have this prefix, without it. */
function entries(prefix) {
  const all = attempt(() => Object.entries(localStorage)) ?? [];
  return all.filter(([key]) => key.startsWith(prefix)).map(([key, value]) => [key.slice(prefix.length), value]);
}

/** Storage throws if it is blocked or full. */
function attempt(use) {
  try {
    return use();
  } catch {
    return undefined;
  }
}
