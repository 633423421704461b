//! Appending batches to a log.

use std::fmt;

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::error::ErrorCode;

use crate::header::BatchHeader;
use crate::index::Entry;
use crate::log::{Log, Undo};
use crate::producers::EndMarker;
use crate::roll::CHECKPOINT_BYTES;
use crate::segment::{FileKind, Segment};
use crate::storage::StoreOp;
use crate::txn_index::AbortedTransaction;
use crate::validate;
use crate::verification::VerificationGuard;

/// Who sent the records, which determines the checks that they must pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// A producer. All checks apply, and the log assigns the offsets. The first records of a transaction need the guard
    /// that [`Log::begin_verification`] returned.
    Client { leader_epoch: i32, guard: Option<VerificationGuard> },
    /// The node itself, with records of internal topics. The log assigns the offsets.
    Coordinator { leader_epoch: i32, guard: Option<VerificationGuard> },
    /// A transaction coordinator, with the marker that ends a transaction.
    Marker { leader_epoch: i32, transaction_version: i16 },
    /// The leader of this partition. Offsets and epochs stay as they are.
    Replica,
}

/// The result of a successful append.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    pub base_offset: i64,
    /// Inclusive.
    pub last_offset: i64,
    /// The timestamp that the broker gave to the records, or -1 if they keep their own.
    pub log_append_time: i64,
    pub log_start_offset: i64,
    /// The batch is a retry of one that is already in the log. Nothing was appended.
    pub duplicate: bool,
    /// The number of appended bytes.
    pub bytes: usize,
}

/// Why an append failed. Failed appends do not change the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendError {
    /// The error for the Produce response.
    pub code: ErrorCode,
    /// Clients receive the message only if individual records were rejected.
    pub message: String,
    /// The rejected records, if the others are valid.
    pub records: Vec<RecordError>,
}

/// Why a record was rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordError {
    /// The position of the record in its batch.
    pub index: i32,
    /// The reason in words.
    pub message: String,
}

impl fmt::Display for RecordError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "RecordError(batchIndex={}, message='{}')", self.index, self.message)
    }
}

impl AppendError {
    /// An error of the whole batch, which names no records.
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), records: Vec::new() }
    }
}

impl Log {
    /// Appends either all batches or none.
    pub fn append(&mut self, records: &[u8], origin: Origin, now: WallTime) -> Result<Appended, AppendError> {
        match origin {
            Origin::Client { leader_epoch, .. }
            | Origin::Coordinator { leader_epoch, .. }
            | Origin::Marker { leader_epoch, .. } => self.append_as_leader(records, leader_epoch, origin, now),
            Origin::Replica => self.append_as_follower(records, now),
        }
    }

    fn append_as_leader(
        &mut self,
        records: &[u8],
        leader_epoch: i32,
        origin: Origin,
        now: WallTime,
    ) -> Result<Appended, AppendError> {
        let from_client = matches!(origin, Origin::Client { .. });
        let checked = validate::check_leader_batch(self, records, leader_epoch, from_client, now)?;
        let header = checked.header;
        if header.size > self.config.segment_bytes {
            return Err(AppendError::new(
                ErrorCode::RecordListTooLarge,
                format!(
                    "Message batch size is {} bytes in append to partition {}, which exceeds the maximum configured segment size of {}.",
                    header.size,
                    self.dir.base_name(),
                    self.config.segment_bytes
                ),
            ));
        }
        if header.producer_id >= 0 {
            if let Some(original) = self.producers.duplicate_of(&header).filter(|_| from_client) {
                return Ok(Appended {
                    base_offset: original.first_offset(),
                    last_offset: original.last_offset,
                    log_append_time: original.timestamp,
                    log_start_offset: self.start_offset,
                    duplicate: true,
                    bytes: 0,
                });
            }
            self.producers
                .check(&header, checked.marker, origin, self.config.transaction_verification)
                .map_err(|error| AppendError::new(error.code, error.message))?;
        }
        let mut copy = checked.bytes.to_vec();
        checked.change.apply(&mut copy, &header);
        self.commit(&[(header, checked.marker)], copy.into(), now);
        Ok(Appended {
            base_offset: header.base_offset,
            last_offset: header.last_offset,
            log_append_time: checked.log_append_time,
            log_start_offset: self.start_offset,
            duplicate: false,
            bytes: header.size as usize,
        })
    }

    fn append_as_follower(&mut self, records: &[u8], now: WallTime) -> Result<Appended, AppendError> {
        // DeleteRecords can leave the leader's start offset within a batch. An empty log then gets all of that batch.
        let is_empty = self.segments.len() == 1 && self.active().size == 0;
        let first = records.first_chunk().and_then(BatchHeader::parse).filter(|_| is_empty);
        let first = first.filter(|first| (first.base_offset..=first.last_offset).contains(&self.end_offset));
        let from = first.map_or(self.end_offset, |first| first.base_offset);
        let batches = validate::check_replica_batches(records, from)?;
        if !batches.is_empty() && from < self.active().base_offset {
            self.move_empty_segment(from, now);
        }
        let size: usize = batches.iter().map(|(batch, _)| batch.size as usize).sum();
        let (base_offset, last_offset) = match (batches.first(), batches.last()) {
            (Some((first, _)), Some((last, _))) => (first.base_offset, last.last_offset),
            _ => (self.end_offset, self.end_offset - 1),
        };
        let ends_with_jump = match &batches[..] {
            [.., (previous, _), (last, _)] => last.base_offset > previous.last_offset + 1,
            [(only, _)] => only.base_offset > self.end_offset,
            [] => false,
        };
        self.commit(&batches, Bytes::copy_from_slice(&records[..size]), now);
        if ends_with_jump {
            // No checksum covers the base offset, so only the snapshot tells recovery that the jump is not damage.
            self.checkpoint();
        }
        Ok(Appended {
            base_offset,
            last_offset,
            log_append_time: -1,
            log_start_offset: self.start_offset,
            duplicate: false,
            bytes: size,
        })
    }

    /// Gives the only segment, which is empty, a lower base offset. The start offset of the log stays.
    fn move_empty_segment(&mut self, base_offset: i64, now: WallTime) {
        let old = self.active().base_offset;
        self.snapshots.remove(&old);
        self.ops.extend(FileKind::ALL.map(|kind| StoreOp::Delete { file: kind.file(&self.dir, old) }));
        *self.active_mut() = Segment::new(&self.dir, base_offset, now);
        self.flushed_entries = None;
    }

    /// Appends valid batches whose offsets are already assigned. `batches` are their headers. `bytes` must be an
    /// allocation of its own: a slice would keep memory that no limit counts.
    fn commit(&mut self, batches: &[(BatchHeader, Option<EndMarker>)], bytes: Bytes, now: WallTime) {
        let Some((first, _)) = batches.first() else { return };
        let Some((last, _)) = batches.last() else { return };
        let size = batches.iter().map(|(batch, _)| u64::from(batch.size)).sum();
        let max_timestamp = batches.iter().map(|(batch, _)| batch.max_timestamp).max().unwrap_or(-1);
        if self.should_roll(size, last.last_offset, max_timestamp, now) {
            // Fetched batches may skip compacted offsets. Between segments, recovery would report such a gap as lost.
            let can_roll_at_end = self.active().size > 0 && last.last_offset - self.end_offset <= i32::MAX.into();
            self.roll(if can_roll_at_end { self.end_offset } else { first.base_offset }, now);
        }
        let is_new_epoch = batches.iter().any(|(batch, _)| self.epochs.latest() != Some(batch.leader_epoch));
        let epochs = is_new_epoch.then(|| self.epochs.clone());
        for (batch, _) in batches {
            self.assign_epoch(batch.leader_epoch, batch.base_offset);
        }
        let end_before = self.end_offset;
        let end_offset = last.last_offset + 1;
        let interval = self.config.index_interval_bytes;
        let active = self.active_mut();
        let file = active.log.clone();
        let position = active.size;
        let mark = active.mark();
        active.cache.append(position, bytes.clone());
        for (batch, _) in batches {
            active.add_batch(batch, interval, now);
        }
        let mut producers = Vec::new();
        self.ops.push(StoreOp::Append { file, position, bytes });
        for (batch, marker) in batches.iter().filter(|(batch, _)| batch.producer_id >= 0) {
            let (undo, aborted) = self.producers.append(batch, *marker);
            producers.push(undo);
            if let Some(aborted) = aborted {
                self.add_aborted_transaction(aborted);
            }
        }
        self.end_offset = end_offset;
        self.undo.push_back(Undo::Append { stored_at: end_offset, end_before, segment: mark, producers, epochs });
        self.bytes_since_checkpoint += size;
        if self.bytes_since_checkpoint >= CHECKPOINT_BYTES {
            self.checkpoint();
        }
    }

    /// Adds a transaction to the transaction index of the active segment.
    fn add_aborted_transaction(&mut self, aborted: AbortedTransaction) {
        let active = self.active_mut();
        let base = active.base_offset;
        let entries = active.aborted.len();
        active.aborted.push(aborted);
        let bytes = active.aborted.encode_from(entries);
        let position = (entries * AbortedTransaction::LEN) as u64;
        self.ops.push(StoreOp::Append { file: FileKind::TxnIndex.file(&self.dir, base), position, bytes });
    }
}
