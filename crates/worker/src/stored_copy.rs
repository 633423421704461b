//! Copies the disks of the cluster to the store, so that the cluster outlives the tab.

use std::rc::Rc;

use shore_base::{NodeId, Uuid, WallTime};
use shore_broker::node_directory;
use shore_experiment::project::{DIRECTORY, Journal};
use shore_history::reload::Kept;
use shore_log::memory::MemoryStore;
use shore_log::storage::{FileEntry, FileName, ReadRange, StoreCall, StoreError, StoreOp, StoreReply, Token};
use shore_sim::World;
use shore_sim::saved::{FILES, SHARED_FILES_FILE, STORES_FILE};
use shore_view::message::decode;
use shore_wasm_storage::store::{CLUSTER_ID, Notes, Store, application_changes};

use super::start::wall_time_now;

/// The file of the journal with the actions that set the racks and the faults.
const ACTIONS_FILE: &str = "actions";
/// Has the files of a second cluster, under the names that those of the first have at the top, and its actions.
pub const SECOND_DIRECTORY: &str = "second-cluster";
/// Earlier versions of the page kept these as notes: the actions, the wall clock, and two files.
const FORMER_ACTIONS: &str = "clients";
const FORMER_WALL_CLOCK: &str = "wall clock";
const FORMER_NOTES: [(&str, &str); 2] = [("shell files", SHARED_FILES_FILE), ("external stores", STORES_FILE)];

/// The tab has all disks in its memory, and needs several times their size to save a file or to start again.
const MAX_RECORD_BYTES: u64 = 448 << 20;

#[derive(Clone)]
pub struct StoredCopy {
    store: Rc<Store>,
    stored: Content,
    /// The cluster's wall clock when the store was read. A high speed moves it ahead of the real one.
    resumed_wall: WallTime,
}

/// What the store has.
#[derive(Clone, Default)]
struct Content {
    kept: Kept,
    journal: Journal,
    cluster_id: Option<Uuid>,
}

/// The changes that have not been written to the store yet.
pub struct Changes {
    ops: Vec<StoreOp>,
    notes: Notes,
    content: Content,
    exceeds_limit: bool,
}

impl StoredCopy {
    /// Reads the journal, and everything that these nodes have in the store.
    pub async fn read(store: Rc<Store>, nodes: impl Iterator<Item = NodeId>) -> Result<Self, StoreError> {
        let nodes: Vec<NodeId> = nodes.collect();
        let directories = nodes.iter().map(|node| node_directory(*node)).chain([DIRECTORY.into()]);
        let mut disks = read_directories(&store, directories).await?;
        let journal = Journal::new(disks.pop().unwrap_or_default());
        let mut kept = Kept::default();
        kept.disks.extend(nodes.into_iter().zip(disks).filter(|(_, disk)| disk.files().next().is_some()));
        let mut resumed_wall = journal.end().1;
        let mut actions = journal.read(ACTIONS_FILE).unwrap_or_default();
        if journal.current().is_none() {
            actions = store.get_note(FORMER_ACTIONS).await?.unwrap_or_default().into();
            let wall_clock = store.get_note(FORMER_WALL_CLOCK).await?.unwrap_or_default();
            resumed_wall = WallTime::from_millis(decode(&wall_clock).unwrap_or_default());
            for (note, file) in FORMER_NOTES {
                if let Some(bytes) = store.get_note(note).await?.filter(|bytes| !bytes.is_empty()) {
                    let ops = vec![StoreOp::Replace { file: file.into(), bytes: bytes.into() }];
                    store.write_with_notes(ops, vec![(note, Vec::new())]).await?;
                }
            }
        }
        kept.actions = String::from_utf8_lossy(&actions).into_owned();
        kept.applications = store.read_applications().await?;
        kept.second = read_second_cluster(&store).await?.map(Box::new);
        let stored = Content { kept, journal, cluster_id: Some(store.cluster_id()) };
        Ok(Self { store, stored, resumed_wall })
    }

    /// The time at which the stored cluster continues. If it went back, windows would drop all new records as late.
    pub fn resumed_wall_time(&self) -> WallTime {
        wall_time_now().max(self.resumed_wall)
    }

    pub fn store(&self) -> &Rc<Store> {
        &self.store
    }

    pub fn kept(&self) -> &Kept {
        &self.stored.kept
    }

    pub fn journal(&self) -> &Journal {
        &self.stored.journal
    }

    /// The changes that must be written before anyone may see this world. `None` if there are none.
    pub fn changes(&self, world: &World, journal: &mut Journal, urgency: Urgency) -> Option<Changes> {
        let stored = &self.stored.kept;
        // Only a copy of a cluster in memory is ever reloaded.
        let is_reloadable = urgency == Urgency::Copy || !self.store.is_in_memory();
        let kept = if is_reloadable { Kept::of(world) } else { Kept::without_pending_work(world) };
        let mut ops = cluster_changes(&kept, stored);
        ops.extend(second_cluster_changes(kept.second.as_deref(), stored.second.as_deref()));
        if journal.read(ACTIONS_FILE).as_deref() != Some(kept.actions.as_bytes()) {
            journal.write(ACTIONS_FILE, kept.actions.clone());
        }
        let must_write_journal = match urgency {
            Urgency::Usual => journal.revision() != self.stored.journal.revision(),
            Urgency::StoreIsFull => false,
            Urgency::Copy => true,
        };
        if ops.is_empty() && !must_write_journal {
            return None;
        }
        ops.extend(journal.files().changes_since(self.stored.journal.files()));
        let cluster_id = world.cluster_id();
        let new_id = cluster_id.filter(|_| cluster_id != self.stored.cluster_id);
        let notes = new_id.map(|id| (CLUSTER_ID, id.to_string().into())).into_iter().collect();
        let content = Content { kept, journal: journal.clone(), cluster_id };
        Some(Changes { ops, notes, exceeds_limit: content.grows_beyond_limit(&self.stored), content })
    }

    pub fn mark_written(&mut self, changes: Changes) {
        self.stored = changes.content;
    }
}

/// Whether a change of the journal alone is worth a write.
#[derive(Clone, Copy, PartialEq)]
pub enum Urgency {
    Usual,
    /// The write would only fail again.
    StoreIsFull,
    /// The store is about to be copied, so it needs everything.
    Copy,
}

/// The changes of one cluster's disks and applications.
fn cluster_changes(kept: &Kept, stored: &Kept) -> Vec<StoreOp> {
    // The visitor may have rewound to before a broker was added, or have begun another run.
    let absent = stored.disks.keys().filter(|node| !kept.disks.contains_key(node));
    let mut ops: Vec<_> = absent.map(|node| StoreOp::DeleteDirectory { directory: node_directory(*node) }).collect();
    for (node, files) in &kept.disks {
        ops.extend(files.changes_since(&stored.disks.get(node).cloned().unwrap_or_default()));
    }
    ops.extend(application_changes(&kept.applications, &stored.applications));
    ops
}

fn second_cluster_changes(kept: Option<&Kept>, stored: Option<&Kept>) -> Vec<StoreOp> {
    let directory = FileName::from(SECOND_DIRECTORY);
    let Some(kept) = kept else { return Vec::from_iter(stored.map(|_| StoreOp::DeleteDirectory { directory })) };
    let mut ops = cluster_changes(kept, stored.unwrap_or(&Kept::default()));
    if stored.is_none_or(|stored| stored.actions != kept.actions) {
        ops.push(StoreOp::Replace { file: ACTIONS_FILE.into(), bytes: kept.actions.clone().into() });
    }
    ops.into_iter().map(|op| op.within(&directory)).collect()
}

async fn read_second_cluster(store: &Store) -> Result<Option<Kept>, StoreError> {
    let files = read_directories(store, [SECOND_DIRECTORY.into()].into_iter()).await?.remove(0);
    let mut kept = None::<Kept>;
    for FileEntry { file, len } in files.files() {
        let kept = kept.get_or_insert_default();
        let name = &file.as_str()[SECOND_DIRECTORY.len() + 1..];
        let bytes = files.read(&ReadRange { file: file.clone(), position: 0, len })?;
        let node = name.split_once('/').and_then(|(node, _)| node.strip_prefix('n')?.parse().ok());
        match node {
            Some(id) => {
                kept.disks.entry(NodeId(id)).or_default().apply(StoreOp::Replace { file: name.into(), bytes })?
            }
            None if name == ACTIONS_FILE => kept.actions = String::from_utf8_lossy(&bytes).into_owned(),
            None if FILES.contains(&name) => {
                kept.applications.read_file(name, &bytes).map_err(|error| StoreError::Failed(error.into()))?;
            }
            None => {}
        }
    }
    Ok(kept)
}

async fn read_directories(
    store: &Store,
    directories: impl Iterator<Item = FileName>,
) -> Result<Vec<MemoryStore>, StoreError> {
    let lists: Vec<Vec<FileEntry>> = directories.map(|directory| store.list(&directory)).collect();
    let whole_file = |entry: &FileEntry| ReadRange { file: entry.file.clone(), position: 0, len: entry.len };
    let load =
        |files: &Vec<FileEntry>| StoreCall::Load { token: Token(0), reads: files.iter().map(whole_file).collect() };
    let replies = store.execute(lists.iter().map(load).collect()).await;
    let mut disks = Vec::new();
    for (files, reply) in lists.into_iter().zip(replies) {
        let StoreReply::Loaded { result, .. } = reply else { unreachable!("each call has its kind of reply") };
        let mut disk = MemoryStore::new();
        for (entry, bytes) in files.into_iter().zip(result?) {
            disk.apply(StoreOp::Replace { file: entry.file, bytes })?;
        }
        disks.push(disk);
    }
    Ok(disks)
}

impl Content {
    /// Only the records of users' topics count. Otherwise the controllers could not store the deletion of a topic.
    fn grows_beyond_limit(&self, before: &Self) -> bool {
        let is_large = self.disks().map(MemoryStore::size_bytes).sum::<u64>() > MAX_RECORD_BYTES;
        is_large && self.record_bytes() > MAX_RECORD_BYTES.max(before.record_bytes())
    }

    fn disks(&self) -> impl Iterator<Item = &MemoryStore> {
        self.kept.disks.values().chain(self.kept.second.iter().flat_map(|second| second.disks.values()))
    }

    fn record_bytes(&self) -> u64 {
        let has_records = |path: &str| path.ends_with(".log") && !path.split('/').any(is_internal_partition);
        let files = self.disks().flat_map(MemoryStore::files);
        files.filter(|entry| has_records(entry.file.as_str())).map(|entry| entry.len).sum()
    }
}

fn is_internal_partition(directory: &str) -> bool {
    let topic = directory.rsplit_once('-').map_or(directory, |(topic, _)| topic);
    topic == "__cluster_metadata" || shore_broker::is_internal_topic(topic)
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
