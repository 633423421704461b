//! Files in IndexedDB. rexie opens and reads the database, a second connection writes it.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use futures_util::future::{join_all, try_join_all};
use js_sys::{Array, Uint8Array};
use rexie::{KeyRange, ObjectStore, Rexie, Store, TransactionMode};
use shore_base::Uuid;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use wasm_bindgen::{JsCast, JsValue};
use web_sys::DomException;

use super::Notes;
use super::connection::{CHUNKS, Connection, EPOCH, META, NAMES, js_key, last_key, store_error, to_store_error};
use super::lock::StoreLock;
use crate::file_table::{Change, ChunkKey, FileTable, WriteSet};

/// The version of the layout that `file_table.rs` describes. Stores with a higher version are refused.
const FORMAT: u32 = 1;
const FORMAT_KEY: &str = "format";
/// IndexedDB's own version of the object stores.
const SCHEMA: u32 = 1;
/// The note with the id of the cluster.
pub const CLUSTER_ID: &str = "cluster id";
const HOLDER: &str = "opened";

/// The files of one cluster. Locked, so that a second tab cannot open them.
pub struct IndexedStore {
    name: String,
    cluster_id: Uuid,
    /// Each open increments the epoch. A write to the files fails if the store has another epoch by then.
    epoch: u32,
    /// `None` once the store is closed.
    connections: RefCell<Option<Rc<Connections>>>,
    table: RefCell<FileTable>,
    lock: Cell<Option<StoreLock>>,
}

struct Connections {
    reader: Rexie,
    writer: Connection,
}

/// Why a store in IndexedDB could not be opened.
#[derive(Clone, Debug, PartialEq)]
pub enum OpenError {
    /// Another tab has the store open.
    Held(Holder),
    /// A newer release wrote this store.
    Newer {
        /// The format version of the store.
        found: u32,
    },
    /// The browser has no IndexedDB, or denies it to this page.
    Missing(String),
    /// Any other error, with its message.
    Failed(String),
}

/// The page that holds a store's lock.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Holder {
    /// The URL of the page.
    pub page: Option<String>,
    /// When the page opened the store, in milliseconds since 1970.
    pub since_millis: Option<i64>,
}

impl std::fmt::Display for OpenError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Held(_) => f.write_str("another tab has this store open"),
            Self::Newer { found } => {
                write!(f, "this store was written by a newer version (format {found}, this version knows {FORMAT})")
            }
            Self::Missing(reason) => write!(f, "this browser keeps no data for this page: {reason}"),
            Self::Failed(reason) => write!(f, "the store cannot be opened: {reason}"),
        }
    }
}

impl IndexedStore {
    /// Opens the store or creates it. A new store gets `new_cluster_id`. `page` is the URL that other
    /// tabs see while this one holds the store.
    pub async fn open(name: &str, new_cluster_id: Uuid, page: &str) -> Result<Self, OpenError> {
        let lock = StoreLock::take(name).await.map_err(|error| OpenError::Failed(format!("Web Lock: {error:?}")))?;
        let Some(lock) = lock else { return Err(OpenError::Held(read_holder(name).await)) };
        let reader = open_database(name).await?;
        let format = get_number(&reader, FORMAT_KEY).await?;
        if format > FORMAT {
            reader.close();
            return Err(OpenError::Newer { found: format });
        }
        let to_open_error = |error: StoreError| OpenError::Failed(error.to_string());
        let stored_id = get_note(&reader, CLUSTER_ID).await.map_err(to_open_error)?;
        let cluster_id = stored_id.and_then(|id| Uuid::parse(str::from_utf8(&id).ok()?)).unwrap_or(new_cluster_id);
        let old_epoch = get_number(&reader, EPOCH).await?;
        let writer = Connection::open(name).await.map_err(to_open_error)?;
        let note = |text: String| JsValue::from(Uint8Array::from(text.as_bytes()));
        let entries = [
            (FORMAT_KEY, FORMAT.into()),
            (EPOCH, (old_epoch + 1).into()),
            (&*note_key(CLUSTER_ID), note(cluster_id.to_string())),
            (&*note_key(HOLDER), note(format!("{} {page}", js_sys::Date::now()))),
        ];
        let epoch = match writer.put_meta(&entries).await {
            Ok(()) => old_epoch + 1,
            // A full store can still be read and saved. The lock alone keeps a second tab out.
            Err(StoreError::Full(_)) => old_epoch,
            Err(error) => return Err(to_open_error(error)),
        };
        let table = read_table(&reader).await?;
        Ok(Self {
            name: name.into(),
            cluster_id,
            epoch,
            connections: RefCell::new(Some(Rc::new(Connections { reader, writer }))),
            table: RefCell::new(table),
            lock: Cell::new(Some(lock)),
        })
    }

    /// Deletes a store, even one that this release cannot open.
    pub async fn delete(name: &str) -> Result<(), OpenError> {
        Rexie::delete(name).await.map_err(|error| open_error(&error))
    }

    /// Returns the cluster id and all files of a store, even if this release cannot open it.
    pub async fn export(name: &str) -> Result<(Option<Uuid>, BTreeMap<String, Vec<u8>>), StoreError> {
        let reader = Rexie::builder(name).build().await.map_err(|error| StoreError::Failed(describe(&error)))?;
        let read = || async {
            let transaction = reader.transaction(&[NAMES, CHUNKS], TransactionMode::ReadOnly)?;
            let names = transaction.store(NAMES)?;
            let chunks = transaction.store(CHUNKS)?;
            let mut files = BTreeMap::new();
            for name in names.get_all_keys(None, None).await? {
                let Some(id) = names.get(name.clone()).await?.and_then(|id| id.as_f64()) else { continue };
                let file = id as u64;
                let range = KeyRange::bound(&js_key(ChunkKey { file, position: 0 }), &last_key(file), None, None)?;
                let parts = chunks.get_all(Some(range), None).await?;
                let parts = parts.into_iter().filter_map(|part| part.dyn_into::<Uint8Array>().ok());
                files.insert(name.as_string().unwrap_or_default(), parts.flat_map(|part| part.to_vec()).collect());
            }
            Ok::<_, rexie::Error>(files)
        };
        let files = read().await.map_err(|error| StoreError::Failed(describe(&error)));
        let id = get_note(&reader, CLUSTER_ID).await.ok().flatten();
        reader.close();
        Ok((id.and_then(|id| Uuid::parse(str::from_utf8(&id).ok()?)), files?))
    }

    /// Chosen when the store was created.
    pub fn cluster_id(&self) -> Uuid {
        self.cluster_id
    }

    /// Closes the store and lets other tabs open it.
    pub fn close(&self) {
        if let Some(connections) = self.connections.take() {
            connections.writer.close();
            if let Some(connections) = Rc::into_inner(connections) {
                connections.reader.close();
            }
        }
        self.lock.take();
    }

    fn connections(&self) -> Result<Rc<Connections>, StoreError> {
        self.connections.borrow().clone().ok_or_else(|| StoreError::Failed("the store is closed".into()))
    }

    /// The size of all files.
    pub fn bytes(&self) -> u64 {
        self.table.borrow().bytes()
    }

    /// Executes calls in order. Consecutive `Store` calls share one transaction. Consecutive `Load` calls run
    /// concurrently, because every node reads many files at startup.
    pub async fn execute(&self, calls: Vec<StoreCall>) -> Vec<StoreReply> {
        let mut replies = Vec::with_capacity(calls.len());
        let mut stores: Vec<(Token, Vec<StoreOp>)> = Vec::new();
        let mut loads: Vec<(Token, Vec<ReadRange>)> = Vec::new();
        for call in calls {
            match call {
                StoreCall::Store { token, ops } => {
                    self.load_all(&mut loads, &mut replies).await;
                    stores.push((token, ops));
                }
                StoreCall::Load { token, reads } => {
                    self.store_all(&mut stores, &mut replies).await;
                    loads.push((token, reads));
                }
                StoreCall::List { token, directory } => {
                    self.load_all(&mut loads, &mut replies).await;
                    self.store_all(&mut stores, &mut replies).await;
                    replies.push(StoreReply::Listed { token, result: Ok(self.list(&directory)) });
                }
            }
        }
        self.load_all(&mut loads, &mut replies).await;
        self.store_all(&mut stores, &mut replies).await;
        replies
    }

    async fn load_all(&self, loads: &mut Vec<(Token, Vec<ReadRange>)>, replies: &mut Vec<StoreReply>) {
        let load = async |(token, reads): (Token, Vec<ReadRange>)| StoreReply::Loaded {
            token,
            result: self.load(&reads).await,
        };
        replies.extend(join_all(std::mem::take(loads).into_iter().map(load)).await);
    }

    /// Reads a note: a key-value entry that the host stores next to the cluster's files.
    pub async fn get_note(&self, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        get_note(&self.connections()?.reader, key).await
    }

    /// Changes files and writes notes in one transaction.
    pub async fn write_with_notes(&self, ops: Vec<StoreOp>, notes: Notes) -> Result<(), StoreError> {
        self.store_in_one_transaction(&[(Token(0), ops)], notes).await.remove(0)
    }

    /// The files below a directory.
    pub fn list(&self, directory: &FileName) -> Vec<FileEntry> {
        self.table.borrow().list(directory)
    }

    async fn store_all(&self, stores: &mut Vec<(Token, Vec<StoreOp>)>, replies: &mut Vec<StoreReply>) {
        if stores.is_empty() {
            return;
        }
        let stores = std::mem::take(stores);
        let mut results = self.store_in_one_transaction(&stores, Notes::new()).await;
        // In a full store, calls that free space must not fail because they share a transaction with a write.
        if stores.len() > 1 && results.iter().any(|result| matches!(result, Err(StoreError::Full(_)))) {
            results.clear();
            for store in &stores {
                results.extend(self.store_in_one_transaction(std::slice::from_ref(store), Notes::new()).await);
            }
        }
        let completed = stores.iter().zip(results);
        replies.extend(completed.map(|((token, _), result)| StoreReply::Stored { token: *token, result }));
    }

    /// Executes calls in one transaction. If the transaction fails, nothing is written and all calls fail.
    async fn store_in_one_transaction(
        &self,
        stores: &[(Token, Vec<StoreOp>)],
        notes: Notes,
    ) -> Vec<Result<(), StoreError>> {
        let mut set = WriteSet::default();
        let planned: Vec<_> = {
            let mut table = self.table.borrow_mut();
            stores
                .iter()
                .map(|(_, ops)| {
                    for op in ops {
                        table.plan(op.clone(), &mut set)?;
                    }
                    Ok(())
                })
                .collect()
        };
        set.changes
            .extend(notes.into_iter().map(|(key, bytes)| Change::PutMeta { key: note_key(key), bytes: bytes.into() }));
        if set.changes.is_empty() && !set.sync {
            return planned;
        }
        match self.write(&set).await {
            Ok(()) => planned,
            Err(error) => {
                // The file table already contains the failed changes, so reload it.
                if let Ok(connections) = self.connections()
                    && let Ok(table) = read_table(&connections.reader).await
                {
                    *self.table.borrow_mut() = table;
                }
                stores.iter().map(|_| Err(error.clone())).collect()
            }
        }
    }

    async fn write(&self, set: &WriteSet) -> Result<(), StoreError> {
        self.open_connections().await?.writer.write(set, self.epoch).await
    }

    /// Opens the connections again if the browser has closed them, as some do in background tabs (WebKit 197050).
    async fn open_connections(&self) -> Result<Rc<Connections>, StoreError> {
        let connections = self.connections()?;
        if !connections.writer.is_closed() {
            return Ok(connections);
        }
        let writer = Connection::open(&self.name).await?;
        let reader = open_database(&self.name).await.map_err(|error| StoreError::Failed(error.to_string()))?;
        let connections = Rc::new(Connections { reader, writer });
        self.connections.replace(Some(connections.clone()));
        Ok(connections)
    }

    /// Reads all ranges in one transaction. One transaction per range would dominate the startup time.
    async fn load(&self, reads: &[ReadRange]) -> Result<Vec<Bytes>, StoreError> {
        let located: Result<Vec<_>, _> = reads.iter().map(|range| self.table.borrow().locate(range)).collect();
        let located = located?;
        let connections = self.connections()?;
        let transaction = connections.reader.transaction(&[CHUNKS], TransactionMode::ReadOnly).map_err(rexie_error)?;
        let store = transaction.store(CHUNKS).map_err(rexie_error)?;
        let chunks = try_join_all(located.iter().map(|keys| read_chunks(&store, keys))).await?;
        Ok(reads
            .iter()
            .zip(located.iter().zip(chunks))
            .map(|(range, (keys, chunks))| extract_range(range, keys, &chunks))
            .collect())
    }
}

async fn read_chunks(store: &Store, keys: &[ChunkKey]) -> Result<Vec<Uint8Array>, StoreError> {
    let Some(first) = keys.first() else { return Ok(Vec::new()) };
    let Some(last) = keys.last() else { return Ok(Vec::new()) };
    let range = KeyRange::bound(&js_key(*first), &js_key(*last), None, None).map_err(to_store_error)?;
    let values = store.get_all(Some(range), None).await.map_err(rexie_error)?;
    let chunks: Vec<_> = values.into_iter().filter_map(|value| value.dyn_into::<Uint8Array>().ok()).collect();
    if chunks.len() != keys.len() {
        return Err(StoreError::Failed(format!("{} chunks are missing", keys.len() - chunks.len())));
    }
    Ok(chunks)
}

/// The bytes of a range, from the chunks that contain it.
fn extract_range(range: &ReadRange, keys: &[ChunkKey], chunks: &[Uint8Array]) -> Bytes {
    let mut bytes = BytesMut::new();
    for (key, chunk) in keys.iter().zip(chunks) {
        let from = range.position.saturating_sub(key.position) as u32;
        let to = (range.position.saturating_add(range.len) - key.position).min(u64::from(chunk.length())) as u32;
        let at = bytes.len();
        bytes.resize(at + (to - from) as usize, 0);
        chunk.subarray(from, to).copy_to(&mut bytes[at..]);
    }
    bytes.freeze()
}

async fn open_database(name: &str) -> Result<Rexie, OpenError> {
    let opened = Rexie::builder(name)
        .version(SCHEMA)
        .add_object_store(ObjectStore::new(NAMES))
        .add_object_store(ObjectStore::new(CHUNKS))
        .add_object_store(ObjectStore::new(META))
        .build()
        .await;
    opened.map_err(|error| open_error(&error))
}

fn open_error(error: &rexie::Error) -> OpenError {
    let rexie::Error::IdbError(inner) = error else { return OpenError::Failed(describe(error)) };
    let exception = match inner {
        idb::Error::IndexedDbNotFound(_) => return OpenError::Missing("it has no IndexedDB".into()),
        idb::Error::DomException(exception) => Some(exception),
        idb::Error::IndexedDbOpenFailed(reason) | idb::Error::IndexedDbDeleteFailed(reason) => reason.dyn_ref(),
        _ => None,
    };
    match exception.map(DomException::name).as_deref() {
        // The database has a higher schema version than SCHEMA.
        Some("VersionError") => OpenError::Newer { found: FORMAT + 1 },
        // Site data is blocked, the page has an opaque origin, or this is an older browser's private window.
        Some(name @ ("SecurityError" | "InvalidStateError" | "NotAllowedError")) => {
            OpenError::Missing(format!("it denies IndexedDB ({name})"))
        }
        _ => OpenError::Failed(describe(error)),
    }
}

/// Reads names and chunk keys. A chunk's length follows from the next key, so only the last chunk of a file is read.
async fn read_table(reader: &Rexie) -> Result<FileTable, OpenError> {
    let read = || async {
        let transaction = reader.transaction(&[NAMES, CHUNKS], TransactionMode::ReadOnly)?;
        let names = transaction.store(NAMES)?;
        let chunks = transaction.store(CHUNKS)?;
        let keys = names.get_all_keys(None, None).await?;
        let ids = names.get_all(None, None).await?;
        let file_ids: Vec<_> = keys
            .iter()
            .zip(&ids)
            .filter_map(|(name, id)| Some((FileName::from(name.as_string()?.as_str()), id.as_f64()? as u64)))
            .collect();
        let mut positions: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        for key in chunks.get_all_keys(None, None).await? {
            let key: Array = key.unchecked_into();
            let number = |index| key.get(index).as_f64().unwrap_or_default() as u64;
            positions.entry(number(0)).or_default().push(number(1));
        }
        let last_chunks = positions.iter().map(|(&file, positions)| {
            let position = *positions.last().expect("each entry has a position");
            chunks.get(js_key(ChunkKey { file, position }))
        });
        let last_chunks = try_join_all(last_chunks).await?;
        let mut chunk_sizes = BTreeMap::new();
        for ((file, positions), last_chunk) in positions.into_iter().zip(last_chunks) {
            let lens = positions.windows(2).map(|pair| (pair[0], (pair[1] - pair[0]) as u32));
            let last_chunk = last_chunk.and_then(|value| value.dyn_into::<Uint8Array>().ok());
            let last_len = last_chunk.map_or(0, |bytes| bytes.length());
            chunk_sizes.insert(file, lens.chain(positions.last().map(|&last| (last, last_len))).collect());
        }
        Ok::<_, rexie::Error>((file_ids, chunk_sizes))
    };
    let (file_ids, chunk_sizes) = read().await.map_err(|error| OpenError::Failed(describe(&error)))?;
    FileTable::new(file_ids, chunk_sizes).map_err(OpenError::Failed)
}

async fn read_holder(name: &str) -> Holder {
    let Ok(reader) = open_database(name).await else { return Holder::default() };
    let note = get_note(&reader, HOLDER).await.ok().flatten().unwrap_or_default();
    reader.close();
    let note = String::from_utf8_lossy(&note);
    let (since, page) = note.split_once(' ').unwrap_or((&note, ""));
    Holder { page: (!page.is_empty()).then(|| page.to_owned()), since_millis: since.parse().ok() }
}

async fn get_number(reader: &Rexie, key: &str) -> Result<u32, OpenError> {
    let value = get_meta(reader, key).await.map_err(|error| OpenError::Failed(error.to_string()))?;
    Ok(value.and_then(|value| value.as_f64()).map_or(0, |number| number as u32))
}

async fn get_note(reader: &Rexie, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
    let value = get_meta(reader, &note_key(key)).await?;
    Ok(value.and_then(|value| value.dyn_into::<Uint8Array>().ok()).map(|bytes| bytes.to_vec()))
}

async fn get_meta(reader: &Rexie, key: &str) -> Result<Option<JsValue>, StoreError> {
    let transaction = reader.transaction(&[META], TransactionMode::ReadOnly).map_err(rexie_error)?;
    transaction.store(META).map_err(rexie_error)?.get(key.into()).await.map_err(rexie_error)
}

fn note_key(key: &str) -> String {
    format!("note:{key}")
}

fn rexie_error(error: rexie::Error) -> StoreError {
    match error {
        rexie::Error::IdbError(idb::Error::DomException(exception)) => store_error(&exception),
        other => StoreError::Failed(describe(&other)),
    }
}

fn describe(error: &rexie::Error) -> String {
    match error {
        rexie::Error::IdbError(error) => error.to_string(),
        other => other.to_string(),
    }
}
