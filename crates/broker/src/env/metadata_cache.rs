//! The committed metadata, as far as this broker has applied it.

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;

use shore_base::{Collect, Uuid};
use shore_wire::records::metadata::MetadataRecord;

use crate::config::alter::{BROKER, TOPIC};
use crate::image::MetadataImage;
use crate::quorum::{MetadataReplay, apply_batches};

/// Dereferences to the current image.
#[derive(Clone)]
pub(crate) struct MetadataCache {
    image: Arc<MetadataImage>,
    end_offset: i64,
    transaction: MetadataTransaction,
}

impl MetadataCache {
    pub fn new(base: MetadataReplay) -> Self {
        Self { image: Arc::new(base.image), end_offset: base.next_offset, transaction: MetadataTransaction::default() }
    }

    /// The offset after the last applied record of the metadata log.
    pub fn end_offset(&self) -> i64 {
        self.end_offset
    }

    /// The current image, without a borrow of the cache. While the `Arc` is held, a change has to copy the image.
    pub fn image(&self) -> Arc<MetadataImage> {
        self.image.clone()
    }

    /// Applies the next batches of the metadata log to the image.
    pub(crate) fn apply(&mut self, bytes: &[u8]) -> Result<Changes, String> {
        let mut changes = Changes::default();
        let end = apply_batches(Arc::make_mut(&mut self.image), bytes, |image, record| {
            for record in self.transaction.add(record) {
                changes.add(image, &record);
                image.apply(&record);
            }
        })?;
        self.end_offset = end.unwrap_or(self.end_offset);
        Ok(changes)
    }

    /// Replaces the image with a snapshot's image, because the log lacks the records before the snapshot.
    pub fn load_snapshot(&mut self, snapshot: &MetadataReplay) -> Changes {
        let old = std::mem::replace(&mut self.image, Arc::new(snapshot.image.clone()));
        self.end_offset = snapshot.next_offset;
        self.transaction = MetadataTransaction::default();
        // Topics are compared by id, because a name can belong to a new topic by now.
        let removed = old.topics.iter().filter(|(id, _)| !self.image.topics.contains_key(id));
        let created = self.image.topics.iter().filter(|(id, _)| !old.topics.contains_key(id));
        Changes {
            created: created.map(|(_, topic)| topic.name.to_string()).collect_set(),
            topics: BTreeSet::new(),
            removed: removed.map(|(&id, topic)| (id, topic.name.clone(), topic.partitions.len() as i32)).collect(),
            all_configs: true,
        }
    }
}

impl Deref for MetadataCache {
    type Target = MetadataImage;

    fn deref(&self) -> &MetadataImage {
        &self.image
    }
}

/// What metadata records change for a broker.
#[derive(Default)]
pub(crate) struct Changes {
    /// The names of new topics.
    pub created: BTreeSet<String>,
    /// Topics with new partitions, leaders or configs.
    pub topics: BTreeSet<Uuid>,
    /// Deleted topics with their names and numbers of partitions.
    pub removed: Vec<(Uuid, Arc<str>, i32)>,
    /// Whether any topic may have changed, because a broker config changed or a snapshot was loaded.
    pub all_configs: bool,
}

impl Changes {
    /// Adds the changes of a record. `image` is the image before the record.
    fn add(&mut self, image: &MetadataImage, record: &MetadataRecord) {
        match record {
            MetadataRecord::Topic { name, .. } => {
                self.created.insert(name.clone());
            }
            MetadataRecord::Partition(partition) => {
                self.topics.insert(partition.topic_id);
            }
            MetadataRecord::PartitionChange(change) => {
                self.topics.insert(change.topic_id);
            }
            MetadataRecord::RemoveTopic { topic_id } => {
                if let Some(topic) = image.topics.get(topic_id) {
                    self.removed.push((*topic_id, topic.name.clone(), topic.partitions.len() as i32));
                }
                self.topics.remove(topic_id);
            }
            MetadataRecord::Config(config) if config.resource_type == TOPIC => {
                self.topics.extend(image.topic_id(&config.resource_name));
            }
            MetadataRecord::Config(config) if config.resource_type == BROKER => self.all_configs = true,
            _ => {}
        }
    }
}

/// The records of an open transaction of the metadata log. A broker must not act on them before the transaction ends:
/// an abort could not bring back a deleted partition.
#[derive(Clone, Default)]
struct MetadataTransaction(Option<Vec<MetadataRecord>>);

impl MetadataTransaction {
    /// Adds the next record of the log. Returns the records that take effect now.
    fn add(&mut self, record: MetadataRecord) -> Vec<MetadataRecord> {
        match (record, &mut self.0) {
            (MetadataRecord::BeginTransaction { .. }, open) => *open = Some(Vec::new()),
            (MetadataRecord::AbortTransaction { .. }, open) => *open = None,
            (MetadataRecord::EndTransaction, open) => return open.take().unwrap_or_default(),
            (record, Some(records)) => records.push(record),
            (record, None) => return vec![record],
        }
        Vec::new()
    }
}
