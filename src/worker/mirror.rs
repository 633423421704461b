//! Copies the disks of the cluster to the store, so that the cluster outlives the tab.

use std::collections::BTreeMap;
use std::rc::Rc;

use bytes::Bytes;
use shore_app::external::{External, SharedFiles, Stores};
use shore_base::{Collect, NodeId, WallTime};
use shore_broker::node_directory;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_sim::{Action, World};
use shore_view::capture::restore;
use shore_view::message::{decode, encode};
use shore_web::store::{Notes, Store};

use super::start::wall_time_now;

/// The actions that set the racks and the faults and add the clients, one per line. Kept beside the cluster's files.
const CLIENTS: &str = "clients";
const SHELL_FILES: &str = "shell files";
const EXTERNAL_STORES: &str = "external stores";
const WALL_CLOCK: &str = "wall clock";

type ShellFiles = BTreeMap<String, Bytes>;

pub struct Mirror {
    store: Rc<Store>,
    stored: Content,
    /// [`Content::ahead_until_millis`] when the store was read.
    resumed_at_millis: i64,
}

/// The files of all nodes, the clients, and the external systems.
#[derive(Clone, Default)]
struct Content {
    disks: BTreeMap<NodeId, MemoryStore>,
    clients: String,
    shell_files: ShellFiles,
    stores: Stores,
    /// The next full second of the cluster's wall clock, if a high speed has moved it ahead of the real one. Else 0.
    ahead_until_millis: i64,
}

/// The changes that have not been written to the store yet.
pub struct Changes {
    ops: Vec<StoreOp>,
    content: Content,
    pub notes: Notes,
}

impl Mirror {
    /// Reads everything that these nodes have in the store.
    pub async fn read(store: Rc<Store>, nodes: impl Iterator<Item = NodeId>) -> Result<Self, StoreError> {
        let mut stored = Content::default();
        let nodes: Vec<_> = nodes.map(|node| (node, store.list(&node_directory(node)))).collect();
        let whole_file = |entry: &FileEntry| ReadRange { file: entry.file.clone(), position: 0, len: entry.len };
        let loads = nodes
            .iter()
            .map(|(_, files)| StoreCall::Load { token: Token(0), reads: files.iter().map(whole_file).collect() });
        let loaded = store.execute(loads.collect()).await;
        for ((node, files), reply) in nodes.into_iter().zip(loaded) {
            let StoreReply::Loaded { result, .. } = reply else { continue };
            let mut disk = MemoryStore::new();
            for (entry, bytes) in files.into_iter().zip(result?) {
                disk.apply(StoreOp::Replace { file: entry.file, bytes })?;
            }
            stored.disks.insert(node, disk);
        }
        let clients = store.get_note(CLIENTS).await?.unwrap_or_default();
        stored.clients = String::from_utf8_lossy(&clients).into_owned();
        let shell_files = store.get_note(SHELL_FILES).await?.unwrap_or_default();
        let shell_files: Vec<(String, &[u8])> = decode(&shell_files).unwrap_or_default();
        stored.shell_files =
            shell_files.into_iter().map(|(path, bytes)| (path, Bytes::copy_from_slice(bytes))).collect_map();
        let stores = store.get_note(EXTERNAL_STORES).await?.unwrap_or_default();
        stored.stores = decode(&stores).unwrap_or_default();
        let wall_clock = store.get_note(WALL_CLOCK).await?.unwrap_or_default();
        stored.ahead_until_millis = decode(&wall_clock).unwrap_or_default();
        Ok(Self { store, resumed_at_millis: stored.ahead_until_millis, stored })
    }

    /// The time at which the stored cluster continues. If it went back, windows would drop all new records as late.
    pub fn resumed_wall_time(&self) -> WallTime {
        wall_time_now().max(WallTime::from_millis(self.resumed_at_millis))
    }

    pub fn store(&self) -> &Rc<Store> {
        &self.store
    }

    /// The stored files of a node.
    pub fn disk(&self, node: NodeId) -> MemoryStore {
        self.stored.disks.get(&node).cloned().unwrap_or_default()
    }

    pub fn external(&self) -> External {
        External { files: SharedFiles { by_path: self.stored.shell_files.clone() }, stores: self.stored.stores.clone() }
    }

    /// The actions that restore the racks, the faults and the clients. Skips actions that this release cannot parse.
    pub fn actions(&self) -> Vec<Action> {
        self.stored.clients.lines().filter_map(|line| line.parse().ok()).collect()
    }

    /// The changes that must be written before anyone may see this world. `None` if there are none.
    pub fn changes(&self, world: &World) -> Option<Changes> {
        // The visitor may have rewound to before a broker was added.
        let absent = self.stored.disks.keys().filter(|node| world.files_of(**node).is_none());
        let mut ops: Vec<_> =
            absent.map(|node| StoreOp::DeleteDirectory { directory: node_directory(*node) }).collect();
        let mut disks = BTreeMap::new();
        for (node, files) in world.files() {
            ops.extend(files.changes_since(&self.disk(node)));
            disks.insert(node, files.clone());
        }
        let clients: String = restore::actions(world).iter().map(|action| format!("{action}\n")).collect();
        let External { files: SharedFiles { by_path: shell_files }, stores } = world.external().clone();
        let mut notes = Notes::new();
        if clients != self.stored.clients {
            notes.push((CLIENTS, clients.clone().into()));
        }
        if !identities(&shell_files).eq(identities(&self.stored.shell_files)) {
            let files: Vec<_> = shell_files.iter().map(|(path, bytes)| (path, &bytes[..])).collect();
            notes.push((SHELL_FILES, encode(&files)));
        }
        if stores != self.stored.stores {
            notes.push((EXTERNAL_STORES, encode(&stores)));
        }
        if ops.is_empty() && notes.is_empty() {
            return None;
        }
        let seconds = world.wall().as_millis() / 1_000;
        let is_ahead = seconds * 1_000 > wall_time_now().as_millis();
        let ahead_until_millis = if is_ahead { (seconds + 1) * 1_000 } else { 0 };
        if ahead_until_millis != self.stored.ahead_until_millis {
            notes.push((WALL_CLOCK, encode(&ahead_until_millis)));
        }
        Some(Changes { ops, notes, content: Content { disks, clients, shell_files, stores, ahead_until_millis } })
    }

    pub fn mark_written(&mut self, changes: Changes) {
        self.stored = changes.content;
    }
}

/// The path, address and length of each file. Shared bytes never change, so these detect changes without a read.
fn identities(files: &ShellFiles) -> impl Iterator<Item = (&String, *const u8, usize)> {
    files.iter().map(|(path, bytes)| (path, bytes.as_ptr(), bytes.len()))
}

impl Changes {
    /// This is one transaction. Otherwise a killed tab could keep a connector's offsets, but not the data before them.
    pub async fn write(&mut self, store: &Store) -> Result<(), StoreError> {
        store.write_with_notes(std::mem::take(&mut self.ops), std::mem::take(&mut self.notes)).await
    }
}
