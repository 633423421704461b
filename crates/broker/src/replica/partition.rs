//! A partition of this broker: its log, and the requests that wait for it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use shore_base::{Instant, Uuid, WallTime};
use shore_log::storage::FileName;
use shore_log::{AppendError, Appended, BatchHeader, Log, LogConfig, Origin, VerificationGuard};
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::PartitionRecord;

use super::leader::Leadership;
use crate::request::RequestId;

/// A partition, identified by the id of its topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionId {
    pub topic: Uuid,
    pub partition: i32,
}

impl From<(Uuid, i32)> for PartitionId {
    fn from((topic, partition): (Uuid, i32)) -> Self {
        Self { topic, partition }
    }
}

/// A request or a coordinator's write that waits until the records before an offset are stored or committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Waiter {
    /// A Produce request. `slot` is the index of the partition among the partitions that the request waits for.
    Produce { request: RequestId, slot: usize },
    /// A write of the coordinator with this topic. With `checks_isr`, it needs `min.insync.replicas` at its commit too.
    Coordinator { topic: &'static str, write: WriteId, checks_isr: bool },
    /// A WriteTxnMarkers request. `slot` is the index of the marker in the request.
    Marker { request: RequestId, slot: usize },
}

/// Identifies a write to a partition of a coordinator's topic. Numbers increase and are never used twice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WriteId {
    pub partition: i32,
    pub number: u64,
}

/// The condition that a waiter waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Awaits {
    /// The leader has stored the records.
    Store,
    /// All in-sync replicas have stored them.
    Commit,
}

#[derive(Clone, Debug)]
pub(crate) struct Partition {
    pub topic: Arc<str>,
    pub id: PartitionId,
    pub log: Log,
    /// The checkpointed high watermark, if the log ends before that offset or has lost its directory. The offset stays
    /// in the checkpoint until the partition has a leader, so that a restart does not hide the loss from the election.
    pub lost_high_watermark: Option<i64>,
    pub leader_id: i32,
    pub leader_epoch: i32,
    /// The last epoch whose leader has responded to a fetch of this follower. The metadata may name a dead leader.
    pub confirmed_leader_epoch: i32,
    /// `min.insync.replicas`, but at most the number of replicas.
    pub min_isr: usize,
    /// Whether the partition has several replicas.
    pub is_replicated: bool,
    /// Exists while this broker leads the partition.
    leadership: Option<Leadership>,
    awaiting_store: Waiters,
    awaiting_commit: Waiters,
    /// Fetches of consumers that wait for the high watermark to advance.
    pub fetches: BTreeSet<RequestId>,
    /// Whether a share group has read the partition, so that its fetches may be waiting too.
    pub has_share_groups: bool,
    /// The number of bytes appended since the start.
    appended_bytes: u64,
    /// How many of `appended_bytes` are durable. Each increase counts towards `min_bytes` of the waiting fetches.
    durable_bytes: u64,
}

/// Waiters, sorted by the offset that they wait for.
#[derive(Clone, Debug, Default)]
struct Waiters(VecDeque<(i64, Waiter)>);

impl Waiters {
    fn add(&mut self, end: i64, waiter: Waiter) {
        // A retried batch that is not durable yet can wait for an earlier offset than the newest waiter.
        let at = self.0.partition_point(|&(other, _)| other <= end);
        self.0.insert(at, (end, waiter));
    }

    /// Removes the waiters for the records before `end`.
    fn take_until(&mut self, end: i64) -> Vec<Waiter> {
        let done = self.0.partition_point(|&(other, _)| other <= end);
        self.0.drain(..done).map(|(_, waiter)| waiter).collect()
    }

    fn drop_request(&mut self, request: RequestId) {
        self.0.retain(|(_, waiter)| match waiter {
            Waiter::Produce { request: owner, .. } | Waiter::Marker { request: owner, .. } => *owner != request,
            Waiter::Coordinator { .. } => true,
        });
    }
}

/// A partition's end offset and appended bytes when a store call began. The call stores everything before that.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Extent {
    pub id: PartitionId,
    end: i64,
    bytes: u64,
}

impl Partition {
    pub fn create(topic: Arc<str>, id: PartitionId, dir: FileName, config: LogConfig, wall: WallTime) -> Self {
        let mut log = Log::create(dir, config, wall);
        log.set_topic_id(id.topic);
        Self::new(topic, id, log)
    }

    /// Creates a partition from a recovered log. `high_watermark` is the last known one.
    pub fn recovered(topic: Arc<str>, id: PartitionId, mut log: Log, high_watermark: i64) -> Self {
        log.set_high_watermark(high_watermark);
        let lost_high_watermark = (log.end_offset() < high_watermark).then_some(high_watermark);
        Self { lost_high_watermark, ..Self::new(topic, id, log) }
    }

    /// Whether the log may have lost committed records that its followers would then truncate.
    pub fn is_incomplete(&self) -> bool {
        self.lost_high_watermark.is_some()
            || self.log.has_lost_end()
            || self.log.may_lack_epochs()
            || self.log.trusted_end() < self.log.durable_end()
    }

    fn new(topic: Arc<str>, id: PartitionId, log: Log) -> Self {
        Self {
            topic,
            id,
            log,
            lost_high_watermark: None,
            leader_id: -1,
            leader_epoch: -1,
            confirmed_leader_epoch: -1,
            min_isr: 1,
            is_replicated: false,
            leadership: None,
            awaiting_store: Waiters::default(),
            awaiting_commit: Waiters::default(),
            fetches: BTreeSet::new(),
            has_share_groups: false,
            appended_bytes: 0,
            durable_bytes: 0,
        }
    }

    /// Begins a leader epoch of this broker, or applies newer metadata of the current one.
    pub fn lead(&mut self, record: &PartitionRecord, now: Instant) {
        if let Some(leadership) = self.leadership.as_mut().filter(|_| record.leader_epoch <= self.leader_epoch) {
            return leadership.update(record);
        }
        // An epoch that this broker has not seen may have had another leader, to whose log the followers have
        // truncated.
        let is_next_epoch = record.leader_epoch == self.leader_epoch + 1;
        let before = self.leadership.take().filter(|_| is_next_epoch);
        self.leader_id = record.leader;
        self.leader_epoch = record.leader_epoch;
        self.log.begin_epoch(record.leader_epoch);
        self.leadership = Some(Leadership::new(record, self.log.end_offset(), now, before));
    }

    /// Becomes a follower, even if the partition has no leader. Returns the waiters, which this broker can no longer
    /// serve.
    pub fn follow(&mut self, record: &PartitionRecord) -> Vec<Waiter> {
        self.leader_id = record.leader;
        self.leader_epoch = record.leader_epoch;
        self.leadership = None;
        self.take_waiters()
    }

    pub fn leadership(&self) -> Option<&Leadership> {
        self.leadership.as_ref()
    }

    pub fn leadership_mut(&mut self) -> Option<&mut Leadership> {
        self.leadership.as_mut()
    }

    /// Whether there are enough in-sync replicas for a write that all of them must store.
    pub fn has_min_isr(&self) -> bool {
        self.leadership.as_ref().is_none_or(|leadership| leadership.isr().len() >= self.min_isr)
    }

    /// Moves the high watermark to the end of the records that all in-sync replicas have stored. Returns the waiters
    /// for these records.
    pub fn commit(&mut self, end: i64) -> Vec<Waiter> {
        if end > self.log.high_watermark() {
            self.log.set_high_watermark(end);
        }
        self.awaiting_commit.take_until(self.log.high_watermark())
    }

    /// Checks the leader epoch in a client's request. A negative epoch skips the check.
    pub fn check_epoch(&self, epoch: i32) -> Result<(), ErrorCode> {
        match epoch {
            ..0 => Ok(()),
            _ if epoch < self.leader_epoch => Err(ErrorCode::FencedLeaderEpoch),
            _ if epoch > self.leader_epoch => Err(ErrorCode::UnknownLeaderEpoch),
            _ => Ok(()),
        }
    }

    /// Appends a batch of a Produce request. The first batch of a transaction needs a guard.
    pub fn append_produced(
        &mut self,
        records: &[u8],
        guard: Option<VerificationGuard>,
        wall: WallTime,
    ) -> Result<Appended, AppendError> {
        self.append(records, Origin::Client { leader_epoch: self.leader_epoch, guard }, wall)
    }

    /// Appends a batch of a coordinator. The first batch of a transaction needs a guard.
    pub fn append_internal(
        &mut self,
        records: &[u8],
        guard: Option<VerificationGuard>,
        wall: WallTime,
    ) -> Result<Appended, AppendError> {
        self.append(records, Origin::Coordinator { leader_epoch: self.leader_epoch, guard }, wall)
    }

    /// Appends a marker that ends a producer's transaction in this partition.
    pub fn append_marker(
        &mut self,
        marker: &[u8],
        transaction_version: i16,
        wall: WallTime,
    ) -> Result<Appended, AppendError> {
        self.append(marker, Origin::Marker { leader_epoch: self.leader_epoch, transaction_version }, wall)
    }

    fn append(&mut self, records: &[u8], origin: Origin, wall: WallTime) -> Result<Appended, AppendError> {
        if self.log.unstored_bytes() >= MAX_UNSTORED_BYTES {
            let message = format!("The store of partition {} fails.", self.log.directory().base_name());
            return Err(AppendError::new(ErrorCode::KafkaStorageError, message));
        }
        let appended = self.log.append(records, origin, wall)?;
        self.appended_bytes += appended.bytes as u64;
        Ok(appended)
    }

    /// Returns the newest batches that are in memory, oldest first.
    pub fn newest_batches(&self, max_batches: usize) -> Vec<BatchHeader> {
        let end = self.log.end_offset();
        // A batch can have many records: look back further until there are enough batches.
        let mut lookback = max_batches as i64;
        loop {
            let from = (end - lookback).max(self.log.start_offset());
            let mut found = self.log.batches(from, end, MAX_LOOKBACK);
            if found.len() >= max_batches || from <= self.log.start_offset() || lookback >= MAX_LOOKBACK as i64 {
                return found.split_off(found.len().saturating_sub(max_batches));
            }
            lookback *= 8;
        }
    }

    /// Adds a waiter for all records before `end`, unless they are stored or committed already. Returns whether it has
    /// to wait.
    pub fn wait(&mut self, end: i64, awaits: Awaits, waiter: Waiter) -> bool {
        let (reached, waiters) = match awaits {
            Awaits::Store => (self.log.durable_end(), &mut self.awaiting_store),
            Awaits::Commit => (self.log.high_watermark(), &mut self.awaiting_commit),
        };
        let must_wait = reached < end;
        if must_wait {
            waiters.add(end, waiter);
        }
        must_wait
    }

    pub fn drop_request(&mut self, request: RequestId) {
        self.awaiting_store.drop_request(request);
        self.awaiting_commit.drop_request(request);
        self.fetches.remove(&request);
    }

    pub fn extent(&self) -> Extent {
        Extent { id: self.id, end: self.log.end_offset(), bytes: self.appended_bytes }
    }

    /// Marks the log as durable up to `extent`. Returns the waiters that awaited the store for these records, and the
    /// number of bytes that became durable.
    pub fn mark_durable(&mut self, extent: Extent) -> (Vec<Waiter>, u64) {
        self.log.mark_durable(extent.end);
        let new_bytes = extent.bytes.saturating_sub(self.durable_bytes);
        self.durable_bytes += new_bytes;
        (self.awaiting_store.take_until(self.log.durable_end()), new_bytes)
    }

    /// Marks the log as stored up to `extent`.
    pub fn mark_stored(&mut self, extent: Extent) {
        self.log.mark_stored(extent.end);
    }

    /// Handles a failed store call, after which the log normally ends at its durable end. Returns the waiters that fail.
    pub fn roll_back(&mut self) -> Vec<Waiter> {
        self.log.store_failed();
        if self.log.durable_end() < self.log.end_offset() {
            // The log has kept its records and retries their write, so the requests continue to wait.
            return Vec::new();
        }
        if let Some(leadership) = &mut self.leadership {
            leadership.roll_back(self.log.end_offset());
        }
        self.appended_bytes = self.durable_bytes;
        let mut failed = self.awaiting_store.take_until(i64::MAX);
        for (end, waiter) in std::mem::take(&mut self.awaiting_commit.0) {
            // A coordinator undoes a failed write in memory, so a write that stays in the log must not fail.
            let stays_in_log = end <= self.log.end_offset();
            if stays_in_log && matches!(waiter, Waiter::Coordinator { .. }) {
                self.awaiting_commit.add(end, waiter);
            } else {
                failed.push(waiter);
            }
        }
        failed
    }

    pub fn take_waiters(&mut self) -> Vec<Waiter> {
        let mut waiters = self.awaiting_store.take_until(i64::MAX);
        waiters.extend(self.awaiting_commit.take_until(i64::MAX));
        waiters
    }

    /// Appends records of the leader.
    pub fn append_fetched(&mut self, records: &[u8], wall: WallTime) -> Result<Appended, AppendError> {
        self.append(records, Origin::Replica, wall)
    }
}

/// With memory durability, a log accepts records while the store fails, until this many bytes are not stored.
const MAX_UNSTORED_BYTES: u64 = 16 << 20;

/// The maximum number of records and batches to scan for the newest batches.
const MAX_LOOKBACK: usize = 1 << 15;

/// Returns the directory name of a partition, such as `orders-0`.
pub(crate) fn directory_name(topic: &str, partition: i32) -> String {
    format!("{topic}-{partition}")
}
