//! Copies the disks of the cluster to the store, so that the cluster outlives the tab.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::NodeId;
use shore_broker::node_directory;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_sim::{Action, World};
use shore_web::store::Store;

/// The actions that set the racks and add the clients, one per line. Kept beside the cluster's files.
const CLIENTS: &str = "clients";

pub struct Mirror {
    store: Rc<Store>,
    stored: Content,
}

/// The files of all nodes, and the clients.
#[derive(Clone, Default)]
struct Content {
    disks: BTreeMap<NodeId, MemoryStore>,
    clients: String,
}

/// The changes that have not been written to the store yet.
pub struct Changes {
    ops: Vec<StoreOp>,
    content: Content,
    has_new_clients: bool,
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
        Ok(Self { store, stored })
    }

    pub fn store(&self) -> &Rc<Store> {
        &self.store
    }

    /// The stored files of a node.
    pub fn disk(&self, node: NodeId) -> MemoryStore {
        self.stored.disks.get(&node).cloned().unwrap_or_default()
    }

    /// The actions that set the stored racks and add the stored clients. Skips actions that this release cannot parse.
    pub fn actions(&self) -> Vec<Action> {
        self.stored.clients.lines().filter_map(|line| line.parse().ok()).collect()
    }

    /// The changes that must be written before anyone may see this world. `None` if there are none.
    pub fn changes(&self, world: &World) -> Option<Changes> {
        let mut ops = Vec::new();
        let mut disks = BTreeMap::new();
        for (node, files) in world.files() {
            ops.extend(files.changes_since(&self.disk(node)));
            disks.insert(node, files.clone());
        }
        let clients: String =
            world.rack_actions().iter().chain(&world.client_actions()).map(|action| format!("{action}\n")).collect();
        let has_new_clients = clients != self.stored.clients;
        let changes = Changes { ops, content: Content { disks, clients }, has_new_clients };
        (has_new_clients || !changes.ops.is_empty()).then_some(changes)
    }

    pub fn mark_written(&mut self, changes: Changes) {
        self.stored = changes.content;
    }
}

impl Changes {
    pub async fn write(&mut self, store: &Store) -> Result<(), StoreError> {
        if self.has_new_clients {
            store.put_note(CLIENTS, self.content.clients.as_bytes()).await?;
        }
        if self.ops.is_empty() {
            return Ok(());
        }
        let call = StoreCall::Store { token: Token(0), ops: std::mem::take(&mut self.ops) };
        match store.execute(vec![call]).await.pop() {
            Some(StoreReply::Stored { result, .. }) => result,
            _ => Ok(()),
        }
    }
}
