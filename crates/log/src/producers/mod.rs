//! The state of the producers that write to a partition: their latest batches, which are needed to detect retries and
//! gaps, and their open transactions.

mod checks;
mod snapshot;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::header::BatchHeader;
use crate::txn_index::AbortedTransaction;
use crate::verification::Verifications;

pub use checks::ProducerError;

/// The number of batches to remember per producer. Idempotent producers have at most this many requests in flight.
const RETAINED_BATCHES: usize = 5;

/// An appended batch of a producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchMetadata {
    pub last_sequence: i32,
    pub last_offset: i64,
    /// The difference between last and first offset.
    pub offset_delta: i32,
    pub timestamp: i64,
}

impl BatchMetadata {
    /// The base offset with which a retry of this batch is acknowledged.
    pub fn first_offset(&self) -> i64 {
        self.last_offset - i64::from(self.offset_delta)
    }

    fn first_sequence(&self) -> i32 {
        if self.last_sequence < self.offset_delta {
            i32::MAX - (self.offset_delta - self.last_sequence) + 1
        } else {
            self.last_sequence - self.offset_delta
        }
    }
}

/// The state of a producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProducerEntry {
    /// Batches with an older producer epoch are rejected.
    pub epoch: i16,
    /// The epoch of the coordinator that wrote the last marker, or -1 if there was none.
    pub coordinator_epoch: i32,
    /// In Unix milliseconds. The entry's expiration counts from here.
    pub last_timestamp: i64,
    /// The first offset of the open transaction.
    pub transaction_start: Option<i64>,
    /// The latest batches of the current epoch, oldest first.
    batches: [Option<BatchMetadata>; RETAINED_BATCHES],
}

impl ProducerEntry {
    fn new(epoch: i16) -> Self {
        Self {
            epoch,
            coordinator_epoch: -1,
            last_timestamp: -1,
            transaction_start: None,
            batches: [None; RETAINED_BATCHES],
        }
    }

    /// The latest batches of the current epoch, oldest first. Only their retries are recognized.
    pub fn batches(&self) -> impl Iterator<Item = &BatchMetadata> {
        self.batches.iter().flatten()
    }

    /// The batch whose sequence numbers the next one must continue.
    pub fn last_batch(&self) -> Option<&BatchMetadata> {
        self.batches().last()
    }

    fn last_sequence(&self) -> i32 {
        self.last_batch().map_or(-1, |batch| batch.last_sequence)
    }

    fn set_epoch(&mut self, epoch: i16) {
        if self.epoch != epoch {
            self.epoch = epoch;
            self.batches = [None; RETAINED_BATCHES];
        }
    }

    fn add(&mut self, batch: BatchMetadata) {
        match self.batches.iter_mut().find(|slot| slot.is_none()) {
            Some(free) => *free = Some(batch),
            None => {
                self.batches.rotate_left(1);
                self.batches[RETAINED_BATCHES - 1] = Some(batch);
            }
        }
    }
}

/// The marker that ends a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EndMarker {
    /// False for an abort.
    pub commit: bool,
    /// Fences the markers of earlier coordinators.
    pub coordinator_epoch: i32,
}

/// The state of all producers of a partition.
#[derive(Clone, Debug, Default)]
pub struct ProducerStates {
    /// By producer id.
    entries: Arc<BTreeMap<i64, ProducerEntry>>,
    /// The open transactions: producer ids by first offset.
    open: BTreeMap<i64, i64>,
    /// The ended transactions whose marker is not below the high watermark yet: marker offsets by first offset.
    ended: BTreeMap<i64, i64>,
    /// The first batch of each producer whose batches were all undone because they could not be stored. The producer
    /// sends it again. Until then, its later batches must be rejected.
    rolled_back: BTreeMap<i64, RolledBack>,
    pub(crate) verifications: Verifications,
}

#[derive(Clone, Copy, Debug)]
struct RolledBack {
    epoch: i16,
    sequence: i32,
    timestamp: i64,
}

/// The state of a producer before an append, for [`ProducerStates::undo`].
#[derive(Clone, Debug)]
pub(crate) struct ProducerUndo {
    producer_id: i64,
    before: Option<ProducerEntry>,
    batch: RolledBack,
    /// The first offset of the transaction that the append began.
    opened: Option<i64>,
    /// The first offset of the transaction that the append ended.
    ended: Option<i64>,
}

impl ProducerStates {
    /// `None` if the producer has not written to this log, or has expired.
    pub fn get(&self, producer_id: i64) -> Option<&ProducerEntry> {
        self.entries.get(&producer_id)
    }

    /// All entries, sorted by producer id.
    pub fn iter(&self) -> impl Iterator<Item = (i64, &ProducerEntry)> {
        self.entries.iter().map(|(&id, entry)| (id, entry))
    }

    /// Returns the original if `batch` is a retry of one of the latest batches of its producer.
    pub fn duplicate_of(&self, batch: &BatchHeader) -> Option<BatchMetadata> {
        let entry = self.get(batch.producer_id).filter(|entry| entry.epoch == batch.producer_epoch)?;
        let first = batch.base_sequence;
        let last = batch.last_sequence();
        entry.batches().find(|known| known.first_sequence() == first && known.last_sequence == last).copied()
    }

    /// Updates the state after a batch was appended. Returns how to undo that, and the transaction that the batch
    /// aborted.
    pub(crate) fn append(
        &mut self,
        batch: &BatchHeader,
        marker: Option<EndMarker>,
    ) -> (ProducerUndo, Option<AbortedTransaction>) {
        let id = batch.producer_id;
        let undone =
            RolledBack { epoch: batch.producer_epoch, sequence: batch.base_sequence, timestamp: batch.max_timestamp };
        let before = self.get(id).cloned();
        let mut undo = ProducerUndo { producer_id: id, before, batch: undone, opened: None, ended: None };
        if batch.is_control() && marker.is_none() {
            // Compaction removed the marker and left an empty control batch.
            return (undo, None);
        }
        self.rolled_back.remove(&id);
        if batch.is_transactional() {
            self.verifications.remove_after_append(batch);
        }
        let entries = Arc::make_mut(&mut self.entries);
        let entry = entries.entry(id).or_insert_with(|| ProducerEntry::new(batch.producer_epoch));
        entry.set_epoch(batch.producer_epoch);
        entry.last_timestamp = batch.max_timestamp;
        let Some(marker) = marker else {
            entry.add(BatchMetadata {
                last_sequence: batch.last_sequence(),
                last_offset: batch.last_offset,
                offset_delta: (batch.last_offset - batch.base_offset) as i32,
                timestamp: batch.max_timestamp,
            });
            if batch.is_transactional() && entry.transaction_start.is_none() {
                entry.transaction_start = Some(batch.base_offset);
                self.open.insert(batch.base_offset, id);
                undo.opened = Some(batch.base_offset);
            }
            return (undo, None);
        };
        entry.coordinator_epoch = marker.coordinator_epoch;
        let Some(start) = entry.transaction_start.take() else { return (undo, None) };
        self.open.remove(&start);
        self.ended.insert(start, batch.last_offset);
        undo.ended = Some(start);
        let aborted = AbortedTransaction {
            producer_id: id,
            first_offset: start,
            last_offset: batch.last_offset,
            last_stable_offset: self.open.keys().next().map_or(batch.last_offset + 1, |&open| open),
        };
        (undo, (!marker.commit).then_some(aborted))
    }

    /// Undoes the latest [`ProducerStates::append`] that was not undone yet.
    pub(crate) fn undo(&mut self, undo: ProducerUndo) {
        if let Some(start) = undo.opened {
            self.open.remove(&start);
        }
        if let Some(start) = undo.ended {
            self.ended.remove(&start);
            self.open.insert(start, undo.producer_id);
        }
        let entries = Arc::make_mut(&mut self.entries);
        match undo.before {
            Some(entry) => entries.insert(undo.producer_id, entry),
            None => entries.remove(&undo.producer_id),
        };
        if !entries.contains_key(&undo.producer_id) && undo.batch.sequence >= 0 {
            self.rolled_back.insert(undo.producer_id, undo.batch);
        }
    }

    /// The first offset of the records whose transaction is open or has a marker at or above the high watermark.
    pub fn first_unstable_offset(&self, high_watermark: i64) -> Option<i64> {
        let open = self.open.keys().next().copied();
        let unreplicated = self.ended.iter().find(|&(_, &marker)| marker >= high_watermark).map(|(&start, _)| start);
        open.into_iter().chain(unreplicated).min()
    }

    /// Removes ended transactions whose marker is below the high watermark.
    pub(crate) fn remove_stable_transactions(&mut self, high_watermark: i64) {
        if !self.ended.is_empty() {
            self.ended.retain(|_, &mut marker| marker >= high_watermark);
        }
    }

    /// Removes producers that have not written for `expiration_ms`, except those with an open transaction.
    pub(crate) fn expire(&mut self, now_ms: i64, expiration_ms: i64) {
        let expired = |entry: &ProducerEntry| {
            entry.transaction_start.is_none() && now_ms.saturating_sub(entry.last_timestamp) >= expiration_ms
        };
        if self.entries.values().any(expired) {
            Arc::make_mut(&mut self.entries).retain(|_, entry| !expired(entry));
        }
        self.rolled_back.retain(|_, batch| now_ms.saturating_sub(batch.timestamp) < expiration_ms);
        self.verifications.expire(now_ms, expiration_ms);
    }
}
