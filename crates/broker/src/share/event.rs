//! Events and snapshots of share partitions, for observers.

use std::sync::Arc;

use shore_base::Duration;

use super::window::Span;

/// Something that happened to consecutive records of a partition, at its leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareEvent {
    pub group: Arc<str>,
    pub topic: Arc<str>,
    pub partition: i32,
    pub leader_epoch: i32,
    pub change: Change,
    /// The records after the change.
    pub span: Span,
}

/// Why the state of records has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// A member has fetched them.
    Acquired,
    /// Their holder has processed them.
    Accepted,
    /// Their holder has given them back.
    Released,
    /// Their holder has declared that they cannot be processed.
    Rejected,
    /// Their holder has extended the lock.
    Renewed,
    /// Their lock has timed out.
    Expired,
    /// The share session of their holder has ended.
    Abandoned,
    /// The offsets have nothing to deliver: they are transaction markers, aborted, or removed by compaction.
    Skipped,
    /// The share coordinator has stored their state.
    Stored,
}

/// A partition in a share group, as its leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharePartitionView {
    pub group: Arc<str>,
    pub topic: Arc<str>,
    pub partition: i32,
    pub leader_epoch: i32,
    /// The group is done with all earlier records.
    pub start_offset: i64,
    /// Consecutive, from the start offset on. Later records have not been delivered yet.
    pub spans: Vec<Span>,
    pub lock_duration: Duration,
    pub delivery_limit: i16,
    /// Whether the view is the share coordinator's, which lacks the locks.
    pub is_stored: bool,
}
