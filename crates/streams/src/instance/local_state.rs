//! Keeps the stores over a clean restart, so that the next instance reads only the rest of their changelogs.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use shore_app::LocalFiles;
use shore_client::ConsumedRecord;

use super::group::encode;
use super::restoration::Changelog;
use super::{Instance, TaskId};
use crate::task::Origin;
use crate::topology::StoreId;

const FILE: &str = "state";

#[derive(Serialize, Deserialize)]
struct SavedStore<'a> {
    identity: String,
    partition: i32,
    /// The id of the changelog topic, and the position in it.
    checkpoint: Option<([u8; 16], i64)>,
    /// The key, the value and the timestamp, as in the changelog.
    #[serde(borrow)]
    entries: Vec<(Vec<u8>, &'a [u8], i64)>,
}

impl Instance {
    /// All changes must be committed.
    pub(super) fn save_local_state(&self, files: &mut LocalFiles) {
        let mut saved = Vec::new();
        for (TaskId { partition, .. }, assigned) in &self.tasks {
            for (id, store) in &assigned.task.stores {
                let spec = &self.topology.stores[*id];
                let changelog = spec.changelog.and_then(|topic| self.changelogs.get(&(topic, *partition)));
                let entries = store.with_prefix(Bytes::new());
                saved.push(SavedStore {
                    identity: self.identity(*id),
                    partition: *partition,
                    checkpoint: changelog.map(|changelog| (changelog.topic_id, changelog.position)),
                    entries: entries
                        .map(|(key, entry)| (key.to_changelog(spec.kind).into(), &entry.value[..], entry.timestamp))
                        .collect(),
                });
            }
        }
        files.write(FILE, encode(&saved));
    }

    pub(super) fn load_local_state(&mut self, files: &LocalFiles) {
        let saved: Vec<SavedStore<'_>> =
            files.read(FILE).and_then(|bytes| postcard::from_bytes(bytes).ok()).unwrap_or_default();
        for store in saved {
            self.load_store(store);
        }
    }

    /// Returns `None` if the topology no longer has the store.
    fn load_store(&mut self, saved: SavedStore<'_>) -> Option<()> {
        let id = (0..self.topology.stores.len()).find(|store| self.identity(*store) == saved.identity)?;
        let subtopology = self.topology.subtopologies.iter().position(|part| part.stores.contains(&id))?;
        let task = TaskId { subtopology, partition: saved.partition };
        let new_task = self.new_task(task)?;
        let store = self.tasks.entry(task).or_insert(new_task).task.stores.get_mut(&id)?;
        let unknown = Origin { topic: 0, partition: saved.partition, offset: -1 };
        for (key, value, timestamp) in saved.entries {
            let value = Some(Bytes::copy_from_slice(value));
            let record = ConsumedRecord {
                offset: -1,
                timestamp,
                key: Some(key.into()),
                value,
                headers: Vec::new(),
                batch_header: Bytes::new(),
            };
            store.restore(&record, unknown).ok()?;
        }
        store.last_change = None;
        if let (Some(topic), Some((topic_id, position))) = (self.topology.stores[id].changelog, saved.checkpoint) {
            self.changelogs.insert((topic, saved.partition), Changelog::new(Some(task), id, topic_id, position));
        }
        Some(())
    }

    /// A saved store is used only if all of this is unchanged.
    fn identity(&self, store: StoreId) -> String {
        let spec = &self.topology.stores[store];
        format!("{} {} {:?} {}", self.config.application_id, spec.name, spec.kind, spec.changelog.is_some())
    }
}

/// A running instance has its stores only in memory, so a crash loses them.
pub(super) fn invalidate(files: &mut LocalFiles) {
    files.remove(FILE);
    files.sync();
}
