//! Topics with their partitions, replicas and newest batches.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::KeyHues;

/// A topic, according to the broker with the newest metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topic {
    pub name: Rc<str>,
    pub id: Rc<str>,
    pub internal: bool,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// The topic's overrides, by name.
    pub configs: Vec<(Rc<str>, Rc<str>)>,
    /// Empty for an internal topic, unless the page has asked for these partitions.
    pub partitions: Vec<Rc<Partition>>,
}

/// A partition. Its offsets and batches are those of the leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partition {
    pub index: i32,
    /// -1 if there is no leader. The offsets are then those of the longest log.
    pub leader: i32,
    /// The preferred leader first.
    pub replicas: Vec<Replica>,
    pub log_start: i64,
    /// The last stable offset: all earlier transactions have ended.
    pub last_stable: i64,
    pub high_watermark: i64,
    /// The store has confirmed the records before this offset.
    pub durable_end: i64,
    pub log_end: i64,
    pub bytes: u64,
    /// The number of records below the high watermark. Compacted offsets and transaction markers do not count.
    pub records: i64,
    pub leader_epoch: i32,
    /// The newest batches, oldest first.
    pub batches: Vec<Batch>,
    /// Batches past the end of the leader's log, from a diverged replica that has to truncate them.
    pub diverged: Vec<Batch>,
    /// The offsets below the old high watermark that an unclean election has lost, as a half-open range. Known only
    /// while the disk of an earlier leader has them.
    pub lost: Option<(i64, i64)>,
    /// The producer and the first offset of each open transaction.
    pub open_transactions: Vec<(i64, i64)>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<Cleaning>,
}

impl Partition {
    /// The tooltip of the partition.
    pub fn offsets_text(&self) -> String {
        format!(
            "Log start offset {}, last stable offset {}, high watermark {}, log end offset {}",
            self.log_start, self.last_stable, self.high_watermark, self.log_end
        )
    }
}

/// The state of one replica of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replica {
    pub broker: i32,
    /// `None` while the broker reads its logs after a start.
    pub log_end: Option<i64>,
    /// The first offset at which the replica's log differs from the leader's. The follower will truncate to it.
    pub diverges_at: Option<i64>,
    pub is_in_sync: bool,
    /// The replica has not caught up with the leader recently.
    pub is_lagging: bool,
}

/// The progress of the log cleaner in a compacted log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cleaning {
    /// Earlier offsets are clean.
    pub first_dirty: i64,
    /// This offset and later ones must not be cleaned yet.
    pub first_uncleanable: i64,
    pub clean_bytes: u64,
    pub dirty_bytes: u64,
    pub is_running: bool,
}

impl Cleaning {
    /// The dirty share of the log in percent. The cleaner compares it with `min.cleanable.dirty.ratio`.
    pub fn dirty_percent(&self) -> u64 {
        (self.dirty_bytes * 100).checked_div(self.clean_bytes + self.dirty_bytes).unwrap_or(0)
    }
}

/// The header of a record batch. It covers the offsets `base_offset..=last_offset`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub base_offset: i64,
    pub last_offset: i64,
    /// After compaction, there can be fewer records than offsets.
    pub records: u32,
    pub bytes: u32,
    /// -1 if the producer is not idempotent.
    pub producer_id: i64,
    pub state: BatchState,
    pub hues: KeyHues,
}

/// The state of a batch's transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BatchState {
    /// Not transactional.
    #[default]
    Plain,
    /// Consumers with `read_committed` wait for the end of the transaction.
    Open,
    Committed,
    /// Consumers with `read_committed` skip the batch.
    Aborted,
    /// The batch is the marker that committed a transaction.
    CommitMarker,
    AbortMarker,
}
