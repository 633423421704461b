//! The writing side of an IndexedDB store. rexie cannot ask for strict durability, report why a transaction was
//! aborted, or detect that the browser closed the connection, so this module talks to the browser itself.

use std::cell::Cell;
use std::rc::Rc;

use bytes::Bytes;
use idb::{Database, Factory};
use js_sys::{Array, Function, Object, Promise, Reflect, Uint8Array};
use shore_log::storage::StoreError;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{DomException, IdbDatabase, IdbKeyRange, IdbObjectStore, IdbRequest, IdbTransaction};

use crate::file_table::{Change, ChunkKey, WriteSet};

pub const NAMES: &str = "names";
pub const CHUNKS: &str = "chunks";
pub const META: &str = "meta";
pub const EPOCH: &str = "epoch";

/// A connection for writing. rexie has opened the database before and created its object stores.
pub struct Connection {
    raw: IdbDatabase,
    closed: Rc<Cell<bool>>,
    /// Keeps the event handler alive.
    _handlers: Database,
}

impl Connection {
    pub async fn open(name: &str) -> Result<Self, StoreError> {
        let factory = Factory::new().map_err(to_store_error)?;
        let raw: IdbDatabase = factory.open(name, None).map_err(to_store_error)?.await.map_err(to_store_error)?.into();
        let closed = Rc::new(Cell::new(false));
        let mut handlers: Database = raw.clone().into();
        let is_closed = closed.clone();
        handlers.on_close(move |_| is_closed.set(true));
        Ok(Self { raw, closed, _handlers: handlers })
    }

    /// Whether this side or the browser has closed the connection.
    pub fn is_closed(&self) -> bool {
        self.closed.get()
    }

    pub fn close(&self) {
        self.closed.set(true);
        self.raw.close();
    }

    /// Writes a set of changes in one transaction and waits for its commit. Writes nothing if another owner has
    /// opened the store since, which increments its epoch.
    pub async fn write(&self, set: &WriteSet, epoch: u32) -> Result<(), StoreError> {
        let fenced = Rc::new(Cell::new(false));
        let written = self
            .transact(set.sync, |transaction| {
                check_epoch(transaction, epoch, &fenced)?;
                issue(transaction, &set.changes)
            })
            .await;
        if fenced.get() { Err(StoreError::Failed("another tab has opened this store".into())) } else { written }
    }

    /// Writes entries of `meta`, all or none.
    pub async fn put_meta(&self, entries: &[(&str, JsValue)]) -> Result<(), StoreError> {
        self.transact(false, |transaction| {
            let meta = transaction.object_store(META)?;
            for (key, value) in entries {
                meta.put_with_key(value, &(*key).into()).map(drop)?;
            }
            Ok(())
        })
        .await
    }

    /// Runs one transaction. `issue` must make all requests at once, because an idle transaction auto-commits.
    async fn transact(
        &self,
        sync: bool,
        issue: impl FnOnce(&IdbTransaction) -> Result<(), JsValue>,
    ) -> Result<(), StoreError> {
        let transaction = self.begin(sync)?;
        let done = completion(&transaction);
        let issued = issue(&transaction);
        if issued.is_err() {
            let _ = transaction.abort();
        }
        let done = JsFuture::from(done).await.map(drop);
        issued.and(done).map_err(|error| store_error(&error))
    }

    fn begin(&self, sync: bool) -> Result<IdbTransaction, StoreError> {
        let stores = Array::of3(&NAMES.into(), &CHUNKS.into(), &META.into());
        let options = Object::new();
        let durability = if sync { "strict" } else { "relaxed" };
        let _ = Reflect::set(&options, &"durability".into(), &durability.into());
        let transaction = Reflect::get(&self.raw, &"transaction".into())
            .and_then(JsCast::dyn_into::<Function>)
            .and_then(|begin| begin.call3(&self.raw, &stores, &"readwrite".into(), &options))
            .map_err(|error| store_error(&error))?;
        Ok(transaction.unchecked_into())
    }
}

fn issue(transaction: &IdbTransaction, changes: &[Change]) -> Result<(), JsValue> {
    let names = transaction.object_store(NAMES)?;
    let chunks = transaction.object_store(CHUNKS)?;
    for change in changes {
        match change {
            Change::PutName { name, id } => {
                names.put_with_key(&(*id as f64).into(), &name.as_str().into())?;
            }
            Change::DeleteName { name } => {
                names.delete(&name.as_str().into())?;
            }
            Change::PutChunk { key, parts } => {
                chunks.put_with_key(&concat_to_js(parts), &js_key(*key))?;
            }
            Change::DeleteChunksFrom { key } => {
                chunks.delete(&rest_of_file(*key)?)?;
            }
            Change::TruncateChunk { key, len } => truncate_chunk(&chunks, *key, *len)?,
            Change::PutMeta { key, bytes } => {
                transaction.object_store(META)?.put_with_key(&Uint8Array::from(&bytes[..]), &key.into())?;
            }
        }
    }
    Ok(())
}

/// Aborts the transaction and sets `fenced` if the store no longer has this epoch. Must be the first request.
fn check_epoch(transaction: &IdbTransaction, epoch: u32, fenced: &Rc<Cell<bool>>) -> Result<(), JsValue> {
    let read = transaction.object_store(META)?.get(&EPOCH.into())?;
    let request = read.clone();
    let transaction = transaction.clone();
    let fenced = fenced.clone();
    on_success(&read, move || {
        // A store that was created on a full disk has no epoch yet.
        if request.result().ok().and_then(|value| value.as_f64()).unwrap_or(0.0) != f64::from(epoch) {
            fenced.set(true);
            let _ = transaction.abort();
        }
    });
    Ok(())
}

/// Shortens a chunk that an earlier transaction wrote.
fn truncate_chunk(chunks: &IdbObjectStore, key: ChunkKey, len: u32) -> Result<(), JsValue> {
    let read = chunks.get(&js_key(key))?;
    let request = read.clone();
    let chunks = chunks.clone();
    on_success(&read, move || {
        if let Ok(value) = request.result()
            && let Some(bytes) = value.dyn_ref::<Uint8Array>()
        {
            let _ = chunks.put_with_key(&bytes.slice(0, len), &js_key(key));
        }
    });
    Ok(())
}

fn on_success(request: &IdbRequest, callback: impl FnOnce() + 'static) {
    request.set_onsuccess(Some(Closure::once_into_js(callback).unchecked_ref()));
}

/// Resolves when the transaction has committed. Rejects with the reason if it was aborted.
fn completion(transaction: &IdbTransaction) -> Promise {
    Promise::new(&mut |resolve, reject| {
        transaction.set_oncomplete(Some(&resolve));
        let aborted = transaction.clone();
        let on_abort = Closure::once_into_js(move || {
            // There is no error if `abort` was called.
            let reason =
                aborted.error().map_or_else(|| js_sys::Error::new("the write was cancelled").into(), JsValue::from);
            let _ = reject.call1(&JsValue::NULL, &reason);
        });
        transaction.set_onabort(Some(on_abort.unchecked_ref()));
    })
}

pub fn js_key(key: ChunkKey) -> JsValue {
    Array::of2(&(key.file as f64).into(), &(key.position as f64).into()).into()
}

/// The key range from this chunk to the end of its file.
fn rest_of_file(key: ChunkKey) -> Result<JsValue, JsValue> {
    Ok(IdbKeyRange::bound(&js_key(key), &last_key(key.file))?.into())
}

/// The largest key that a chunk of the file can have.
pub fn last_key(file: u64) -> JsValue {
    js_key(ChunkKey { file, position: (1 << 53) - 1 })
}

fn concat_to_js(parts: &[Bytes]) -> JsValue {
    let len: usize = parts.iter().map(Bytes::len).sum();
    let array = Uint8Array::new_with_length(len as u32);
    let mut at = 0;
    for part in parts {
        array.subarray(at, at + part.len() as u32).copy_from(part);
        at += part.len() as u32;
    }
    array.into()
}

/// Distinguishes a full store, where deletes still help, from every other failure.
pub fn store_error(error: &JsValue) -> StoreError {
    match error.dyn_ref::<DomException>() {
        Some(exception) if exception.name() == "QuotaExceededError" => {
            StoreError::Full("the browser gives this site no more space".into())
        }
        Some(exception) => StoreError::Failed(format!("{}: {}", exception.name(), exception.message())),
        None => StoreError::Failed(js_sys::Error::from(error.clone()).message().into()),
    }
}

pub fn to_store_error(error: impl std::fmt::Display) -> StoreError {
    StoreError::Failed(error.to_string())
}
