//! Decides which records compaction keeps, and rewrites the batches.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::{self, BatchBuilder, BatchError, BatchOptions, BatchView, Record};
use shore_wire::compress::MAX_DECOMPRESSED;

use super::offset_map::OffsetMap;
use super::transactions::{CleanedTransactions, ControlBatch};
use crate::producers::{ProducerEntry, ProducerStates};
use crate::txn_index::AbortedTransaction;
use crate::validate;

/// The rules of a round of compaction.
#[derive(Clone, Debug)]
pub(crate) struct Filter {
    pub map: OffsetMap,
    pub transactions: CleanedTransactions,
    /// The time at which the round began.
    pub now: WallTime,
    pub delete_retention_ms: i64,
    /// The batch that ends here is kept even without records, to preserve the end offset of the last segment.
    pub first_uncleanable: i64,
    /// Scratch buffer, reused across batches: whether to keep each record of the current batch.
    keep_flags: Vec<bool>,
}

/// A batch after filtering.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FilteredBatch {
    Deleted,
    Unchanged,
    Rewritten(Bytes),
}

/// The result of filtering a batch.
#[derive(Clone, Debug)]
pub(crate) struct Filtered {
    pub batch: FilteredBatch,
    pub records_kept: u64,
    /// The aborted transaction that must stay in the transaction index.
    pub aborted: Option<AbortedTransaction>,
}

/// What happens to the header of a batch.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Retention {
    Delete,
    DeleteIfEmpty,
    KeepEvenIfEmpty,
}

impl Filter {
    pub fn new(
        map: OffsetMap,
        transactions: CleanedTransactions,
        now: WallTime,
        delete_retention_ms: i64,
        first_uncleanable: i64,
    ) -> Self {
        Self { map, transactions, now, delete_retention_ms, first_uncleanable, keep_flags: Vec::new() }
    }

    pub fn filter(&mut self, batch: &BatchView<'_>, producers: &ProducerStates) -> Result<Filtered, BatchError> {
        let last_offset = batch.last_offset();
        let producer_id = batch.producer_id();
        let (is_obsolete, aborted) = if batch.is_control() {
            self.transactions.add_control_batch(last_offset, producer_id, parse_control_batch(batch))
        } else {
            (self.transactions.add_data_batch(last_offset, producer_id, batch.is_transactional()), None)
        };
        let is_past_horizon = batch.delete_horizon().is_some_and(|horizon| horizon <= self.now.as_millis());
        // Like tombstones, markers stay for `delete.retention.ms`, because a consumer may still be reading the
        // transaction.
        let delete_all = is_obsolete && (!batch.is_control() || is_past_horizon);
        let retention = self.retention(batch, producers, delete_all);
        let filtered = |batch, records_kept| Ok(Filtered { batch, records_kept, aborted });
        if retention == Retention::Delete {
            return filtered(FilteredBatch::Deleted, 0);
        }
        let records = batch.records(MAX_DECOMPRESSED)?;
        self.keep_flags.clear();
        let mut kept = 0;
        let mut has_tombstone = false;
        for record in ordered_records(batch, &records) {
            let record = record?;
            let keep = !delete_all && (batch.is_control() || self.should_keep(&record, is_past_horizon));
            kept += u64::from(keep);
            has_tombstone |= keep && record.value.is_none();
            self.keep_flags.push(keep);
        }
        if kept == 0 {
            return match retention {
                Retention::KeepEvenIfEmpty => {
                    let header = Bytes::copy_from_slice(&batch::without_records(batch));
                    let is_unchanged = batch.bytes() == header;
                    filtered(if is_unchanged { FilteredBatch::Unchanged } else { FilteredBatch::Rewritten(header) }, 0)
                }
                _ => filtered(FilteredBatch::Deleted, 0),
            };
        }
        let needs_horizon = (has_tombstone || (is_obsolete && batch.is_control())) && batch.delete_horizon().is_none();
        if kept == self.keep_flags.len() as u64 && !needs_horizon {
            return filtered(FilteredBatch::Unchanged, kept);
        }
        let horizon = if needs_horizon {
            Some(self.now.as_millis().saturating_add(self.delete_retention_ms))
        } else {
            batch.delete_horizon()
        };
        filtered(FilteredBatch::Rewritten(self.rewrite(batch, &records, horizon)?), kept)
    }

    fn retention(&self, batch: &BatchView<'_>, producers: &ProducerStates, delete_all: bool) -> Retention {
        let is_last = |producer: &ProducerEntry| match producer.last_batch() {
            Some(last) => batch.last_offset() == last.last_offset,
            // If the producer has no data batches left, only the marker preserves its epoch.
            None => batch.is_control() && batch.producer_epoch() == producer.epoch,
        };
        let is_last_of_producer = batch.has_producer_id() && producers.get(batch.producer_id()).is_some_and(is_last);
        if is_last_of_producer || batch.next_offset() == self.first_uncleanable {
            Retention::KeepEvenIfEmpty
        } else if delete_all {
            Retention::Delete
        } else {
            Retention::DeleteIfEmpty
        }
    }

    fn should_keep(&self, record: &Record<'_>, is_past_horizon: bool) -> bool {
        if record.offset > self.map.latest_offset() {
            return true;
        }
        let Some(key) = record.key else { return false };
        let is_latest = self.map.get(key).is_none_or(|latest| record.offset >= latest);
        is_latest && (record.value.is_some() || !is_past_horizon)
    }

    /// Rebuilds the batch from the retained records, which keep their offsets.
    fn rewrite(
        &self,
        batch: &BatchView<'_>,
        records: &batch::Records<'_>,
        delete_horizon: Option<i64>,
    ) -> Result<Bytes, BatchError> {
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset: batch.base_offset(),
            leader_epoch: batch.leader_epoch(),
            codec: batch.codec().expect("the codec is known, because the records were read"),
            level: None,
            timestamp_type: batch.timestamp_type(),
            producer_id: batch.producer_id(),
            producer_epoch: batch.producer_epoch(),
            base_sequence: batch.base_sequence(),
            transactional: batch.is_transactional(),
            control: batch.is_control(),
            delete_horizon,
        });
        for (record, _) in records.iter().zip(&self.keep_flags).filter(|(_, keep)| **keep) {
            let record = record?;
            builder.append_at(record.offset_delta, record.timestamp, record.key, record.value, record.headers);
        }
        Ok(builder.finish_with_last_offset(batch.last_offset_delta()))
    }
}

/// Adds the keys of a batch to the map. Returns false if the map became full before the end of the batch.
pub(crate) fn map_keys(
    map: &mut OffsetMap,
    transactions: &mut CleanedTransactions,
    batch: &BatchView<'_>,
    from: i64,
) -> Result<bool, BatchError> {
    let last_offset = batch.last_offset();
    let producer_id = batch.producer_id();
    if batch.is_control() {
        transactions.add_control_batch(last_offset, producer_id, parse_control_batch(batch));
    } else if !transactions.add_data_batch(last_offset, producer_id, batch.is_transactional()) {
        let records = batch.records(MAX_DECOMPRESSED)?;
        for record in ordered_records(batch, &records) {
            let record = record?;
            let Some(key) = record.key.filter(|_| record.offset >= from) else { continue };
            if map.is_full() {
                return Ok(false);
            }
            map.insert(key, record.offset);
        }
    }
    if last_offset >= from {
        map.set_latest_offset(last_offset);
    }
    Ok(true)
}

/// Iterates over the records, and fails at a record whose offset is out of order. As in Apache Kafka, an append
/// corrects the offsets only in compressed batches.
fn ordered_records<'a>(
    batch: &BatchView<'_>,
    records: &'a batch::Records<'_>,
) -> impl Iterator<Item = Result<Record<'a>, BatchError>> {
    let last_delta = batch.last_offset_delta();
    let mut previous_delta = -1;
    records.iter().zip(0..).map(move |(record, index)| {
        let record = record?;
        if record.offset_delta <= previous_delta || record.offset_delta > last_delta {
            return Err(BatchError::BadRecord { index, problem: "the offset is out of order" });
        }
        previous_delta = record.offset_delta;
        Ok(record)
    })
}

fn parse_control_batch(batch: &BatchView<'_>) -> ControlBatch {
    match validate::read_marker(batch) {
        Some(marker) => ControlBatch::Marker(marker),
        None if batch.count() == 0 => ControlBatch::Empty,
        None => ControlBatch::Other,
    }
}
