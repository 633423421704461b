// The Sandbox's projects. A project is one IndexedDB database, which is called its store, and the list of projects is
// the list of these databases. This module keeps a copy of their entries, so that the UI can read them synchronously.
import { deleteDatabase, listDatabases, readEntries, writeEntries } from './project_database.js';

/** The store from before there were projects. */
const FIRST = 'kafka-shore';
const STORE = /^kafka-shore(-[0-9a-f]{16})?$/;
/** In sessionStorage, the project of this tab. */
const OPEN_KEY = 'kafka-shore open project';
const UNDO_MILLIS = 24 * 3_600_000;

/** The stored entries of each project, by its store: the fields of the list, and the entries of the editor. */
const stored = new Map();
/** The entries of the editor that are not stored yet, by their store. Each later write tries them again. */
const unsaved = new Map();
/** Tells other tabs which store has changed. */
let channel;
let openStore;
/** The store that a tab opens if no project exists. It is not used if another tab creates a project first. */
let nextStore = FIRST;

/** Reads all projects. Without IndexedDB there are none, and the worker reports that. */
export async function load() {
  if (globalThis.BroadcastChannel) {
    channel = new BroadcastChannel('kafka-shore projects');
    channel.onmessage = ({ data }) => refresh(data);
  }
  const names = await listDatabases().catch(() => []);
  await Promise.all(names.filter(isStore).map(refresh));
  await migrateFromLocalStorage();
}

export const isStore = (name) => STORE.test(name);

/** The projects, including the deleted ones, with the most recently opened first. */
export function list() {
  // The project of a first visit has no database yet.
  const stores = new Set(stored.keys());
  if (openStore) stores.add(openStore);
  return [...stores].map(describe).sort((one, other) => other.opened - one.opened);
}

function describe(store) {
  const defaultName = store === FIRST ? 'My first cluster' : 'My cluster';
  const { name = defaultName, opened = 0, bytes = 0, deleted = 0 } = Object.fromEntries(stored.get(store) ?? []);
  return { store, name, opened, bytes, deleted };
}

/** The store of this tab's project, which is never a deleted one. A new tab opens the most recent project. */
export function current() {
  if (openStore && !describe(openStore).deleted) return openStore;
  openStore = undefined;
  const usable = list().filter(({ deleted }) => !deleted);
  const ofTab = attempt(() => sessionStorage.getItem(OPEN_KEY));
  openStore = (usable.find(({ store }) => store === ofTab) ?? usable[0])?.store;
  if (stored.has(nextStore)) nextStore = unusedStore();
  return openStore ?? nextStore;
}

/** Without a store, the tab gets the most recent project that is left. */
export function choose(store) {
  openStore = store;
  attempt(() => sessionStorage.setItem(OPEN_KEY, current()));
}

/** Writes entries of a project, all or none. Returns false if the storage is full or blocked. */
export async function save(store, entries) {
  const pending = new Map(unsaved.get(store));
  const all = new Map([...pending, ...entries]);
  try {
    // A late write must not bring back a database that was deleted or evicted.
    await writeEntries(store, all, !stored.has(store) && store === openStore);
  } catch {
    return false;
  }
  for (const [key, value] of pending) {
    if (unsaved.get(store)?.get(key) === value) unsaved.get(store).delete(key);
  }
  stored.set(store, new Map([...(stored.get(store) ?? []), ...all]));
  announce(store);
  return true;
}

/** The files of the editor and the configs of their applications, by their keys. It includes unsaved changes. */
export function editorEntries(store) {
  const all = new Map([...(stored.get(store) ?? []), ...(unsaved.get(store) ?? [])]);
  return [...all].filter(([key]) => isEditorKey(key));
}

/** Like `save`, but this tab keeps the value even if it cannot be stored. */
export function saveEditorEntry(store, key, value) {
  unsaved.set(store, new Map(unsaved.get(store)).set(key, value));
  return save(store, []);
}

/** Gives a store that the worker has written its name, and the entries of the editor. */
export function add(store, name, entries) {
  return save(store, [['name', name], ...entries.filter(([key]) => isEditorKey(key))]);
}

/** Whether a worker of any tab has this store open. */
export async function isLocked(store) {
  const locks = await navigator.locks?.query().catch(() => undefined);
  return locks?.held.some(({ name }) => name === `kafka-shore store ${store}`) ?? false;
}

/** Frees all that a project stores. Returns false if the browser refuses that. */
export async function destroy(store) {
  // The deletion waits for the worker of the project. This mark, which needs no space, makes the tab leave it.
  stored.get(store)?.set('deleted', Date.now());
  dispatchEvent(new Event('projects'));
  try {
    await deleteDatabase(store);
  } catch {
    await refresh(store);
    return false;
  }
  forget(store);
  announce(store);
  return true;
}

/** Destroys the projects that can no longer be restored. */
export async function purge() {
  for (const { store, deleted } of list()) {
    const isExpired = deleted && Date.now() - deleted > UNDO_MILLIS;
    if (isExpired && !(await isLocked(store))) await destroy(store);
  }
}

async function refresh(store) {
  try {
    stored.set(store, await readEntries(store));
  } catch {
    // A damaged database stays in the list, so that it can be saved as a file or deleted.
    const exists = (await listDatabases().catch(() => [])).includes(store);
    if (!exists) forget(store);
    else if (!stored.has(store)) stored.set(store, new Map());
  }
  dispatchEvent(new Event('projects'));
}

function forget(store) {
  stored.delete(store);
  unsaved.delete(store);
  if (openStore === store) openStore = undefined;
}

function announce(store) {
  channel?.postMessage(store);
  dispatchEvent(new Event('projects'));
}

const isEditorKey = (key) => key === 'programs' || key.startsWith('configs ');

function unusedStore() {
  const digits = [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => byte.toString(16).padStart(2, '0'));
  return `${FIRST}-${digits.join('')}`;
}

/** Earlier versions had the list and the entries of the editor in localStorage. */
async function migrateFromLocalStorage() {
  for (const [store, { keys, entries }] of readLocalStorage()) {
    const isEvicted = !stored.has(store);
    const hasPrograms = entries.has('programs');
    // The cluster is gone, and the demo must not appear under its name.
    if (isEvicted && entries.has('name')) entries.set('name', `Programs of ${entries.get('name')}`);
    try {
      if (hasPrograms || !isEvicted) await writeEntries(store, entries, true);
      for (const key of keys) localStorage.removeItem(key);
    } catch {
      // The entries stay in localStorage. Until they have moved, the next write takes them along.
      unsaved.set(store, new Map([...entries].filter(([key]) => isEditorKey(key))));
    }
    if (hasPrograms || !isEvicted) stored.set(store, new Map([...(stored.get(store) ?? []), ...entries]));
  }
}

/** The keys of each project in localStorage, and the entries that they stand for. */
function readLocalStorage() {
  const projects = new Map();
  for (const [key, value] of attempt(() => Object.entries(localStorage)) ?? []) {
    const [, listed] = /^kafka-shore project (.+)/.exec(key) ?? [];
    const [, owner, editorKey] = /^(\S+) (.+)/.exec(key) ?? [];
    const store = listed ?? (editorKey && isEditorKey(editorKey) ? owner : '');
    if (!isStore(store)) continue;
    const project = projects.get(store) ?? { keys: [], entries: new Map() };
    const entries = listed ? Object.entries(attempt(() => JSON.parse(value)) ?? {}) : [[editorKey, value]];
    projects.set(store, { keys: [...project.keys, key], entries: new Map([...project.entries, ...entries]) });
  }
  return projects;
}

/** Storage throws if it is blocked. */
function attempt(use) {
  try {
    return use();
  } catch {
    return undefined;
  }
}
