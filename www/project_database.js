// Reads and writes the page's own entries in the database of a project. The worker has the files of the cluster in the
// same database (crates/wasm-storage), so a project is created, evicted and deleted as a whole.

/** The object stores of a database, as in crates/wasm-storage/src/store/connection.rs. */
const OBJECT_STORES = ['names', 'chunks', 'meta'];
const META = 'meta';
/** The keys of the worker's entries in `meta` do not begin with this. */
const PREFIX = 'page ';

/** The connections stay open, so that a write just before a reload begins at once. */
const connections = new Map();

export async function listDatabases() {
  return (await indexedDB.databases()).map(({ name }) => name);
}

/** Returns a map of the entries. Fails if the database does not exist. */
export async function readEntries(name) {
  const transaction = (await connect(name, false)).transaction(META);
  const range = IDBKeyRange.bound(PREFIX, `${PREFIX}\uffff`);
  const meta = transaction.objectStore(META);
  const [keys, values] = await Promise.all([meta.getAllKeys(range), meta.getAll(range)].map(resultOf));
  return new Map(keys.map((key, index) => [key.slice(PREFIX.length), values[index]]));
}

/** Writes all entries or none. Without `creates`, it fails if the database does not exist. */
export async function writeEntries(name, entries, creates) {
  const transaction = (await connect(name, creates)).transaction(META, 'readwrite');
  const committed = new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  });
  for (const [key, value] of entries) transaction.objectStore(META).put(value, PREFIX + key);
  transaction.commit();
  await committed;
}

export function deleteDatabase(name) {
  return resultOf(indexedDB.deleteDatabase(name));
}

async function connect(name, creates) {
  if (connections.has(name)) return connections.get(name);
  const request = indexedDB.open(name);
  request.onupgradeneeded = () => {
    if (creates) for (const store of OBJECT_STORES) request.result.createObjectStore(store);
    else request.transaction.abort();
  };
  const database = await resultOf(request);
  // An open connection would block the deletion of the database.
  database.onversionchange = database.onclose = () => {
    database.close();
    connections.delete(name);
  };
  connections.set(name, database);
  return database;
}

function resultOf(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = (event) => {
      // Firefox would report the error as uncaught.
      event.preventDefault();
      reject(request.error);
    };
  });
}
