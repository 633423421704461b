//! Where a cluster keeps its files: in memory, in IndexedDB, or in a directory that JavaScript manages.

mod connection;
mod files;
mod indexed;
mod lock;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use js_sys::Promise;
use shore_base::{Collect, NodeId, Random, Uuid};
use shore_broker::node_directory;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_sim::saved::{self, SavedApplications};
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::{JsFuture, future_to_promise};

pub use self::files::Files;
pub use self::indexed::{CLUSTER_ID, Holder, IndexedStore, OpenError};
use crate::browser;

/// The files of one cluster. Executes store calls in the background.
pub struct Store {
    cluster_id: Uuid,
    backend: Backend,
    /// Pending while calls are executing.
    work: RefCell<Option<Promise>>,
}

/// Keys and values for [`Store::get_note`].
pub type Notes = Vec<(&'static str, Vec<u8>)>;

enum Backend {
    Memory(RefCell<MemoryStore>),
    Indexed(IndexedStore),
    Files(Files),
}

impl Store {
    /// An empty store that is lost when the process ends.
    pub fn in_memory() -> Self {
        Self::in_memory_with(random_cluster_id(), BTreeMap::new())
    }

    /// An in-memory store that starts with these files, by their paths.
    pub fn in_memory_with(cluster_id: Uuid, files: BTreeMap<String, Bytes>) -> Self {
        let mut memory = MemoryStore::new();
        for (name, bytes) in files {
            memory.apply(StoreOp::Replace { file: name.as_str().into(), bytes }).expect("any file can be replaced");
        }
        Self::new(cluster_id, Backend::Memory(RefCell::new(memory)))
    }

    /// A store in IndexedDB. `page` is the URL that other tabs see while this one holds the store.
    pub async fn open_indexed(name: &str, page: &str) -> Result<Self, OpenError> {
        let store = IndexedStore::open(name, random_cluster_id(), page).await?;
        Ok(Self::new(store.cluster_id(), Backend::Indexed(store)))
    }

    /// A store in a directory that JavaScript manages. A new directory gets a random cluster id.
    pub async fn open_files(files: Files) -> Result<Self, JsValue> {
        let id = files.cluster_id(&random_cluster_id().to_string()).await?.as_string().unwrap_or_default();
        let cluster_id = Uuid::parse(&id).ok_or_else(|| js_sys::Error::new(&format!("`{id}` is not a cluster id")))?;
        Ok(Self::new(cluster_id, Backend::Files(files)))
    }

    fn new(cluster_id: Uuid, backend: Backend) -> Self {
        Self { cluster_id, backend, work: RefCell::default() }
    }

    /// Chosen when the store was created.
    pub fn cluster_id(&self) -> Uuid {
        self.cluster_id
    }

    /// Executes a call synchronously if the files are in memory. Otherwise returns the call.
    pub fn try_execute_now(&self, call: StoreCall) -> Result<StoreReply, StoreCall> {
        match &self.backend {
            Backend::Memory(memory) => Ok(memory.borrow_mut().execute(call)),
            Backend::Indexed(_) | Backend::Files(_) => Err(call),
        }
    }

    /// Reads a file for the page, and blocks until it has the bytes. IndexedDB cannot do that.
    pub fn read_now(&self, range: &ReadRange) -> Result<Bytes, StoreError> {
        let unreadable = || StoreError::Failed(format!("{} cannot be read", range.file));
        match &self.backend {
            Backend::Memory(memory) => memory.borrow().read(range),
            Backend::Files(files) => {
                let bytes = files.read_sync(range.file.as_str(), range.position as f64, range.len as f64);
                bytes.map(Bytes::from).map_err(|_| unreadable())
            }
            Backend::Indexed(_) => Err(unreadable()),
        }
    }

    /// Executes calls in the background and passes their replies to `callback`, in the same order. Must not be called
    /// again before `callback` has run.
    pub fn start(self: &Rc<Self>, calls: Vec<StoreCall>, callback: impl FnOnce(Vec<StoreReply>) + 'static) {
        let store = self.clone();
        let work = future_to_promise(async move {
            let replies = store.execute(calls).await;
            store.work.take();
            callback(replies);
            Ok(JsValue::UNDEFINED)
        });
        self.work.replace(Some(work));
    }

    /// Whether the files are lost when the process ends.
    pub fn is_in_memory(&self) -> bool {
        matches!(self.backend, Backend::Memory(_))
    }

    /// Whether the store is in IndexedDB, where a reload ends the cluster without a clean stop.
    pub fn is_in_browser(&self) -> bool {
        matches!(self.backend, Backend::Indexed(_))
    }

    /// The size of all files. 0 for a directory that JavaScript manages.
    pub fn bytes(&self) -> u64 {
        match &self.backend {
            Backend::Memory(memory) => memory.borrow().size_bytes(),
            Backend::Indexed(store) => store.bytes(),
            Backend::Files(_) => 0,
        }
    }

    /// The files below a directory. Empty for a directory that JavaScript manages, which needs a `List` call.
    pub fn list(&self, directory: &FileName) -> Vec<FileEntry> {
        match &self.backend {
            Backend::Memory(memory) => memory.borrow().list(directory),
            Backend::Indexed(store) => store.list(directory),
            Backend::Files(_) => Vec::new(),
        }
    }

    /// Names and bytes of all files if they are in memory.
    pub fn memory_files(&self) -> Option<BTreeMap<String, Vec<u8>>> {
        let Backend::Memory(memory) = &self.backend else { return None };
        let memory = memory.borrow();
        let read = |entry: FileEntry| {
            let range = ReadRange { file: entry.file.clone(), position: 0, len: entry.len };
            Some((entry.file.as_str().to_owned(), memory.read(&range).ok()?.to_vec()))
        };
        Some(memory.files().filter_map(read).collect_map())
    }

    /// Reads a note: a key-value entry that the host stores next to the files. Only IndexedDB persists notes.
    pub async fn get_note(&self, key: &str) -> Result<Option<Vec<u8>>, StoreError> {
        match &self.backend {
            Backend::Indexed(store) => store.get_note(key).await,
            Backend::Memory(_) | Backend::Files(_) => Ok(None),
        }
    }

    /// Changes files. In IndexedDB, the same transaction also writes the notes.
    pub async fn write_with_notes(&self, ops: Vec<StoreOp>, notes: Notes) -> Result<(), StoreError> {
        if let Backend::Indexed(store) = &self.backend {
            return store.write_with_notes(ops, notes).await;
        }
        match self.execute(vec![StoreCall::Store { token: Token(0), ops }]).await.pop() {
            Some(StoreReply::Stored { result, .. }) => result,
            _ => Ok(()),
        }
    }

    /// Whether there are files of a node.
    pub async fn has_node(&self, node: NodeId) -> Result<bool, StoreError> {
        Ok(!self.files_of(node).await?.is_empty())
    }

    /// Lists the directory of a node. Unlike [`Store::list`], this works for every kind of store.
    pub async fn files_of(&self, node: NodeId) -> Result<Vec<FileEntry>, StoreError> {
        let call = StoreCall::List { token: Token(0), directory: node_directory(node) };
        match self.execute(vec![call]).await.pop() {
            Some(StoreReply::Listed { result, .. }) => result,
            _ => Ok(Vec::new()),
        }
    }

    /// The contents of a small text file. Empty if the file cannot be read.
    pub async fn read_text(&self, file: FileName) -> String {
        String::from_utf8_lossy(&self.read_range(ReadRange { file, position: 0, len: 64 << 10 }).await).into()
    }

    /// Empty if the file cannot be read.
    pub async fn read_range(&self, range: ReadRange) -> Vec<u8> {
        self.load(range).await.unwrap_or_default()
    }

    async fn load(&self, range: ReadRange) -> Result<Vec<u8>, StoreError> {
        match self.execute(vec![StoreCall::Load { token: Token(0), reads: vec![range] }]).await.pop() {
            Some(StoreReply::Loaded { result, .. }) => Ok(result?.concat()),
            _ => Ok(Vec::new()),
        }
    }

    /// Reads the applications and the external systems.
    pub async fn read_applications(&self) -> Result<SavedApplications, StoreError> {
        let mut applications = SavedApplications::default();
        for name in saved::FILES {
            match self.load(ReadRange { file: name.into(), position: 0, len: i32::MAX as u64 }).await {
                Ok(bytes) => applications.read_file(name, &bytes).map_err(|error| StoreError::Failed(error.into()))?,
                Err(StoreError::NotFound(_)) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(applications)
    }

    /// Deletes the applications and the external systems.
    pub async fn delete_applications(&self) -> Result<(), StoreError> {
        let ops = saved::FILES.map(|name| StoreOp::Delete { file: name.into() });
        self.write_with_notes(ops.into(), Notes::new()).await
    }

    /// Deletes the files of a node.
    pub async fn delete_node(&self, node: NodeId) -> Result<(), StoreError> {
        self.delete_directory(node_directory(node)).await
    }

    /// Waits until no calls are pending.
    pub async fn wait_until_idle(&self) {
        loop {
            let Some(work) = self.work.borrow().clone() else { return };
            let _ = JsFuture::from(work).await;
        }
    }

    /// Deletes every file below a directory.
    pub async fn delete_directory(&self, directory: FileName) -> Result<(), StoreError> {
        self.write_with_notes(vec![StoreOp::DeleteDirectory { directory }], Notes::new()).await
    }

    /// Returns one reply for each call, in the same order.
    pub async fn execute(&self, calls: Vec<StoreCall>) -> Vec<StoreReply> {
        match &self.backend {
            Backend::Memory(memory) => calls.into_iter().map(|call| memory.borrow_mut().execute(call)).collect(),
            Backend::Indexed(store) => store.execute(calls).await,
            Backend::Files(files) => files.execute(calls).await,
        }
    }

    /// Waits for pending writes, closes the files and releases their lock.
    pub async fn close(&self) -> Result<(), JsValue> {
        self.wait_until_idle().await;
        match &self.backend {
            Backend::Memory(_) => Ok(()),
            Backend::Indexed(store) => {
                store.close();
                Ok(())
            }
            Backend::Files(files) => files.close().await.map(drop),
        }
    }
}

/// The ops that replace the `stored` applications by the `current` ones.
pub fn application_changes(current: &SavedApplications, stored: &SavedApplications) -> Vec<StoreOp> {
    let changed = current.changed_files(stored).into_iter();
    changed.map(|(name, bytes)| StoreOp::Replace { file: name.into(), bytes }).collect()
}

fn random_cluster_id() -> Uuid {
    cluster_id_of(browser::entropy())
}

/// The same seed always gives the same id.
pub fn cluster_id_of(seed: u64) -> Uuid {
    Uuid::random(&mut Random::stream(seed, "cluster id"))
}
