//! Writes snapshots of the committed metadata, and trims the log up to them.
//!
//! A snapshot is written atomically and synced. Only then can it replace the records before it. Every node decides on
//! its own when to do so.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_base::{Duration, Instant, WallTime};
use shore_log::storage::StoreOp;

use super::Quorum;
use super::snapshot_file::{SnapshotId, encode_snapshot};
use crate::config::Settings;

#[derive(Clone, Debug)]
pub(super) struct Snapshots {
    /// Oldest first. Invariants: the log continues each of them, and the latest one is in memory.
    stored: VecDeque<Snapshot>,
    /// A snapshot that the store has not confirmed yet.
    pending: Option<PendingSnapshot>,
    /// Deletions and syncs that precede the next ops of the log. They are repeated until they succeed.
    ops: Vec<StoreOp>,
    /// How many of `ops` are in flight.
    ops_in_flight: usize,
    /// No snapshot is written before this time, because a write has failed.
    retry_at: Instant,
    limits: Limits,
}

#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub id: SnapshotId,
    pub size: u64,
    /// The contents, unless the snapshot is older than the one that the log was opened with. The log is in memory from
    /// the oldest snapshot with contents on.
    pub bytes: Option<Bytes>,
    pub created_at: WallTime,
    pub stored_at: Instant,
    /// [`MetadataReplay::applied_bytes`](super::MetadataReplay) at this snapshot.
    pub applied_bytes: u64,
}

#[derive(Clone, Debug)]
struct PendingSnapshot {
    snapshot: Snapshot,
    /// Whether the snapshot comes from the leader. Such a snapshot replaces the log.
    is_fetched: bool,
    is_in_flight: bool,
}

/// The configs, cached because every iteration of the event loop needs them. `None` means no limit.
#[derive(Clone, Copy, Debug)]
struct Limits {
    bytes_between_snapshots: u64,
    snapshot_interval: Option<Duration>,
    retention_bytes: Option<u64>,
    retention_ms: Option<i64>,
}

/// How long the records before a new snapshot stay, so that a node that is one fetch behind does not need the snapshot.
const TRIM_DELAY: Duration = Duration::from_secs(1);
/// The backoff after a failed write. It is long, because a snapshot that does not fit on the disk makes the other ops
/// of its store call fail too.
const RETRY_BACKOFF: Duration = Duration::from_secs(10);

impl Quorum {
    /// Writes a snapshot and trims the log if that is due.
    pub(super) fn maintain_snapshots(&mut self) {
        if self.next_snapshot().is_some_and(|at| at <= self.now) {
            self.write_snapshot();
        }
        while self.next_trim().is_some_and(|at| at <= self.now) {
            self.delete_oldest_snapshot();
        }
    }

    pub(super) fn next_snapshot(&self) -> Option<Instant> {
        let latest = self.snapshots.latest();
        let limits = self.snapshots.limits;
        let end = self.committed.next_offset;
        let is_possible = end > latest.id.end_offset
            && end <= self.high_watermark().min(self.log.durable_end())
            && !self.committed.image.is_in_transaction()
            && self.snapshots.pending.is_none()
            && !self.fetcher.is_downloading()
            && self.truncation.is_none();
        if !is_possible {
            return None;
        }
        let is_large =
            self.committed.applied_bytes.saturating_sub(latest.applied_bytes) >= limits.bytes_between_snapshots;
        let at = if is_large { self.now } else { latest.stored_at + limits.snapshot_interval? };
        Some(at.max(self.snapshots.retry_at))
    }

    fn write_snapshot(&mut self) {
        let replay = &self.committed;
        let image = &self.committed.image;
        let id = SnapshotId { end_offset: replay.next_offset, epoch: replay.last_epoch };
        let last_record = (replay.last_epoch, replay.last_timestamp);
        let bytes = encode_snapshot(last_record, &image.control_records(), image.records(), self.wall);
        self.store_snapshot(id, bytes, false);
        // Only whole segments can be deleted.
        self.log.roll_before_next_append();
    }

    pub(super) fn store_snapshot(&mut self, id: SnapshotId, bytes: Bytes, is_fetched: bool) {
        let snapshot = Snapshot {
            id,
            size: bytes.len() as u64,
            bytes: Some(bytes),
            created_at: self.wall,
            stored_at: self.now,
            applied_bytes: self.committed.applied_bytes,
        };
        self.snapshots.pending = Some(PendingSnapshot { snapshot, is_fetched, is_in_flight: false });
    }

    /// When the oldest snapshot is deleted, together with the records before the next one.
    pub(super) fn next_trim(&self) -> Option<Instant> {
        let Snapshots { stored, limits, .. } = &self.snapshots;
        let oldest = stored.front()?;
        let next = stored.get(1).filter(|_| self.truncation.is_none())?;
        let size = || self.log.size_bytes() + stored.iter().map(|snapshot| snapshot.size).sum::<u64>();
        let at = if limits.retention_bytes.is_some_and(|limit| size() > limit) {
            self.now
        } else {
            let expires_at = oldest.created_at.as_millis().saturating_add(limits.retention_ms?);
            self.now + Duration::from_millis(expires_at.saturating_sub(self.wall.as_millis()).max(0) as u64)
        };
        Some(at.max(next.stored_at + TRIM_DELAY))
    }

    fn delete_oldest_snapshot(&mut self) {
        let Some(oldest) = self.snapshots.stored.pop_front() else { return };
        self.snapshots.ops.push(StoreOp::Delete { file: oldest.id.file(self.log.directory()) });
        let start = self.snapshots.stored[0].id.end_offset;
        self.log.delete_records(start).expect("a snapshot contains only committed and stored records");
        self.log.maintain(self.wall);
        self.log.delete_pending_files();
    }

    /// Returns the ops that bring the log and its snapshots up to date.
    pub fn take_ops(&mut self) -> Vec<StoreOp> {
        let mut ops = self.snapshots.ops.clone();
        self.snapshots.ops_in_flight = ops.len();
        ops.append(&mut self.log.take_ops());
        if let Some(pending) = &mut self.snapshots.pending {
            pending.is_in_flight = true;
            let directory = self.log.directory().clone();
            let file = pending.snapshot.id.file(&directory);
            let bytes = pending.snapshot.bytes.clone();
            // A power loss can leave a new file incomplete, so the file gets its name only when it is synced.
            let unsynced = directory.join("snapshot.unsynced");
            let sync = StoreOp::Sync { directory };
            let write = StoreOp::Replace { file: unsynced.clone(), bytes: bytes.unwrap_or_default() };
            ops.extend([write, sync.clone(), StoreOp::Rename { from: unsynced, to: file }, sync]);
        }
        ops
    }

    /// The ops of the last [`Quorum::take_ops`] have succeeded.
    pub(super) fn mark_snapshots_stored(&mut self) {
        let snapshots = &mut self.snapshots;
        snapshots.ops.drain(..std::mem::take(&mut snapshots.ops_in_flight));
        match snapshots.pending.take_if(|pending| pending.is_in_flight) {
            // The recovery starts a new log at the snapshot, as it would after a crash at this point.
            Some(PendingSnapshot { is_fetched: true, .. }) => self.truncation = Some(i64::MAX),
            Some(pending) => snapshots.stored.push_back(Snapshot { stored_at: self.now, ..pending.snapshot }),
            None => {}
        }
    }

    /// The ops of the last [`Quorum::take_ops`] have failed.
    pub(super) fn roll_back_snapshots(&mut self) {
        self.snapshots.ops_in_flight = 0;
        let Some(pending) = self.snapshots.pending.take() else { return };
        let deletion = StoreOp::Delete { file: pending.snapshot.id.file(self.log.directory()) };
        if pending.is_in_flight && !self.snapshots.ops.contains(&deletion) {
            self.snapshots.ops.push(deletion);
        }
        self.snapshots.retry_at = self.now + RETRY_BACKOFF;
    }
}

impl Snapshots {
    /// `ops` complete the recovery that has found the snapshots.
    pub fn new(stored: Vec<Snapshot>, ops: Vec<StoreOp>, settings: &Settings, now: Instant) -> Self {
        let limits = Limits {
            bytes_between_snapshots: settings.long("metadata.log.max.record.bytes.between.snapshots") as u64,
            snapshot_interval: Some(settings.millis("metadata.log.max.snapshot.interval.ms"))
                .filter(|ms| !ms.is_zero()),
            retention_bytes: u64::try_from(settings.long("metadata.max.retention.bytes")).ok(),
            retention_ms: Some(settings.long("metadata.max.retention.ms")).filter(|&ms| ms >= 0),
        };
        let stored = stored.into_iter().map(|snapshot| Snapshot { stored_at: now, ..snapshot }).collect();
        Self { stored, pending: None, ops, ops_in_flight: 0, retry_at: now, limits }
    }

    pub fn latest(&self) -> &Snapshot {
        self.stored.back().expect("there is at least the initial snapshot")
    }

    /// The snapshot from which on the log is in memory.
    pub fn oldest_in_memory(&self) -> SnapshotId {
        self.stored.iter().find(|snapshot| snapshot.bytes.is_some()).unwrap_or(self.latest()).id
    }

    pub fn contents(&self, id: SnapshotId) -> Option<&Bytes> {
        self.stored.iter().find(|snapshot| snapshot.id == id)?.bytes.as_ref()
    }

    /// Whether a snapshot of the leader is about to replace the log.
    pub fn is_storing_fetched(&self) -> bool {
        self.pending.as_ref().is_some_and(|pending| pending.is_fetched)
    }

    pub fn is_storing(&self) -> bool {
        self.pending.is_some()
    }
}
