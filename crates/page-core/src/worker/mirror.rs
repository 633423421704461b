//! Copies the disks of the cluster to the store, so that the cluster outlives the tab.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{NodeId, WallTime};
use shore_broker::node_directory;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_sim::saved::{SHARED_FILES_FILE, STORES_FILE, SavedApplications};
use shore_sim::{Action, World};
use shore_view::capture::restore;
use shore_view::message::{decode, encode};
use shore_web::store::{Notes, Store, application_changes};

use super::start::wall_time_now;

/// The note with the actions that set the racks and the faults, one per line.
const ACTIONS: &str = "clients";
const WALL_CLOCK: &str = "wall clock";
/// Earlier versions of the page kept these files as notes.
const FORMER_NOTES: [(&str, &str); 2] = [("shell files", SHARED_FILES_FILE), ("external stores", STORES_FILE)];

/// The tab has all disks in its memory, and needs several times their size to save a copy or to start again.
const MAX_RECORD_BYTES: u64 = 448 << 20;

pub struct Mirror {
    store: Rc<Store>,
    stored: Content,
    /// [`Content::ahead_until_millis`] when the store was read.
    resumed_at_millis: i64,
}

/// The files of all nodes, the faults, and the applications.
#[derive(Clone, Default)]
struct Content {
    disks: BTreeMap<NodeId, MemoryStore>,
    actions: String,
    applications: SavedApplications,
    /// The next full second of the cluster's wall clock, if a high speed has moved it ahead of the real one. Else 0.
    ahead_until_millis: i64,
}

/// The changes that have not been written to the store yet.
pub struct Changes {
    ops: Vec<StoreOp>,
    content: Content,
    pub notes: Notes,
    exceeds_limit: bool,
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
        let actions = store.get_note(ACTIONS).await?.unwrap_or_default();
        stored.actions = String::from_utf8_lossy(&actions).into_owned();
        for (note, file) in FORMER_NOTES {
            if let Some(bytes) = store.get_note(note).await?.filter(|bytes| !bytes.is_empty()) {
                let ops = vec![StoreOp::Replace { file: file.into(), bytes: bytes.into() }];
                store.write_with_notes(ops, vec![(note, Vec::new())]).await?;
            }
        }
        stored.applications = store.read_applications().await?;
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

    pub fn applications(&self) -> SavedApplications {
        self.stored.applications.clone()
    }

    /// The actions that restore the racks and the faults. Skips actions that this release cannot parse.
    pub fn actions(&self) -> Vec<Action> {
        self.stored.actions.lines().filter_map(|line| line.parse().ok()).collect()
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
        // Nothing reloads a cluster in memory.
        let applications = match self.store.is_in_memory() {
            true => world.save_applications(),
            false => world.save_applications_with_pending_work(),
        };
        ops.extend(application_changes(&applications, &self.stored.applications));
        let actions: String = restore::actions(world).iter().map(|action| format!("{action}\n")).collect();
        let mut notes = Notes::new();
        if actions != self.stored.actions {
            notes.push((ACTIONS, actions.clone().into()));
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
        let content = Content { disks, actions, applications, ahead_until_millis };
        Some(Changes { ops, notes, exceeds_limit: content.grows_beyond_limit(&self.stored), content })
    }

    pub fn mark_written(&mut self, changes: Changes) {
        self.stored = changes.content;
    }
}

impl Content {
    /// Only the records of users' topics count. Otherwise the controllers could not store the deletion of a topic.
    fn grows_beyond_limit(&self, before: &Self) -> bool {
        let is_large = self.disks.values().map(MemoryStore::size_bytes).sum::<u64>() > MAX_RECORD_BYTES;
        is_large && self.record_bytes() > MAX_RECORD_BYTES.max(before.record_bytes())
    }

    fn record_bytes(&self) -> u64 {
        let has_records = |path: &str| path.ends_with(".log") && !path.contains("/__");
        let files = self.disks.values().flat_map(MemoryStore::files);
        files.filter(|entry| has_records(entry.file.as_str())).map(|entry| entry.len).sum()
    }
}

impl Changes {
    /// This is one transaction. Otherwise a killed tab could keep a connector's offsets, but not the data before them.
    pub async fn write(&mut self, store: &Store) -> Result<(), StoreError> {
        if self.exceeds_limit {
            let mebibytes = MAX_RECORD_BYTES >> 20;
            let reason = format!("a tab holds {mebibytes} MiB of replicas; stop the producers, and delete a topic");
            return Err(StoreError::Full(reason));
        }
        store.write_with_notes(std::mem::take(&mut self.ops), std::mem::take(&mut self.notes)).await
    }
}
