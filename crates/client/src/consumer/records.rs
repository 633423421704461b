//! Extracts the owner's records from fetched batches.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use bytes::Bytes;
use shore_wire::batch::{BATCH_HEADER, BatchError, BatchView, Header, batches};
use shore_wire::compress::MAX_DECOMPRESSED;
use shore_wire::error::ErrorCode;
use shore_wire::messages::fetch_response::{AbortedTransaction, PartitionData};

use super::{ConsumedRecord, Isolation};
use crate::error::ClientError;

/// Returns the records from offset `from` on, and the offset after the last batch. Skips markers and aborted records.
/// Stops early once the records take `max_bytes` of memory, and then returns the offset after the last record.
pub fn read_partition(
    data: PartitionData,
    from: i64,
    isolation: Isolation,
    max_bytes: usize,
) -> Result<(Vec<ConsumedRecord>, i64), ClientError> {
    let aborted = AbortedTracker::new(match isolation {
        Isolation::ReadUncommitted => Vec::new(),
        Isolation::ReadCommitted => data.aborted_transactions.unwrap_or_default(),
    });
    read_records(&data.records.unwrap_or_default(), from, aborted, max_bytes)
}

/// Returns all records of these batches, except for markers.
pub(super) fn read_all_records(bytes: &[u8]) -> Result<Vec<ConsumedRecord>, ClientError> {
    read_records(bytes, 0, AbortedTracker::default(), usize::MAX).map(|(records, _)| records)
}

impl ConsumedRecord {
    pub(super) fn memory_bytes(&self) -> usize {
        // Constants, because `size_of` differs between targets.
        const RECORD_OVERHEAD: usize = 128;
        const HEADER_OVERHEAD: usize = 64;
        let size = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len);
        let headers = self.headers.iter().map(|(key, value)| HEADER_OVERHEAD + key.len() + size(value));
        RECORD_OVERHEAD + size(&self.key) + size(&self.value) + headers.sum::<usize>()
    }
}

/// Tracks which of the fetched batches belong to aborted transactions.
#[derive(Default)]
struct AbortedTracker {
    /// Aborted transactions that begin after the current batch, in reverse order.
    upcoming: Vec<AbortedTransaction>,
    /// Producers whose current transaction is aborted.
    producers: BTreeSet<i64>,
}

impl AbortedTracker {
    /// With `read_uncommitted`, `transactions` is empty.
    fn new(mut transactions: Vec<AbortedTransaction>) -> Self {
        transactions.sort_by_key(|transaction| Reverse(transaction.first_offset));
        Self { upcoming: transactions, producers: BTreeSet::new() }
    }

    /// Whether a batch belongs to an aborted transaction. Call this for all batches, in order.
    fn is_aborted(&mut self, batch: &BatchView<'_>) -> bool {
        let producer = batch.producer_id();
        if producer < 0 {
            return false;
        }
        while let Some(begun) = self.upcoming.pop_if(|next| next.first_offset <= batch.last_offset()) {
            self.producers.insert(begun.producer_id);
        }
        if is_abort_marker(batch) {
            self.producers.remove(&producer);
        }
        batch.is_transactional() && self.producers.contains(&producer)
    }
}

/// The key of a marker consists of a version and a type: 0 is an abort, 1 a commit.
fn is_abort_marker(batch: &BatchView<'_>) -> bool {
    let aborts = |records: shore_wire::batch::Records<'_>| {
        let first = records.into_iter().next()?.ok()?;
        Some(first.key?.get(2..4)? == [0, 0])
    };
    batch.is_control() && batch.records(MAX_DECOMPRESSED).ok().is_some_and(|records| aborts(records) == Some(true))
}

fn read_records(
    bytes: &[u8],
    from: i64,
    mut aborted: AbortedTracker,
    mut max_bytes: usize,
) -> Result<(Vec<ConsumedRecord>, i64), ClientError> {
    let malformed = |error: &dyn core::fmt::Display| ClientError::BadResponse(error.to_string());
    let mut records = Vec::new();
    let mut end = from;
    for batch in batches(bytes) {
        let batch = match batch {
            Ok(batch) => batch,
            // The broker truncates the last batch if the response is full.
            Err(BatchError::Torn { .. }) => break,
            Err(error) => return Err(malformed(&error)),
        };
        if !batch.crc_matches() {
            return Err(ClientError::Broker(ErrorCode::CorruptMessage));
        }
        end = end.max(batch.last_offset() + 1);
        if aborted.is_aborted(&batch) || batch.is_control() {
            continue;
        }
        let batch_records = batch.records(MAX_DECOMPRESSED).map_err(|error| malformed(&error))?;
        // The records share one copy of their batch, so that none of them needs an allocation or keeps the whole
        // response.
        let copy = Bytes::from([&batch.bytes()[..BATCH_HEADER], batch_records.payload()].concat());
        let shared_slice = |part: &[u8]| {
            let start = BATCH_HEADER + (part.as_ptr().addr() - batch_records.payload().as_ptr().addr());
            copy.slice(start..start + part.len())
        };
        for record in &batch_records {
            let record = record.map_err(|error| malformed(&error))?;
            if record.offset < from {
                continue;
            }
            let header = |header: Header<'_>| (header.key_text().into_owned(), header.value.map(shared_slice));
            let consumed = ConsumedRecord {
                offset: record.offset,
                timestamp: record.timestamp,
                key: record.key.map(shared_slice),
                value: record.value.map(shared_slice),
                headers: record.headers.map(header).collect(),
                batch_header: copy.slice(..BATCH_HEADER),
            };
            max_bytes = max_bytes.saturating_sub(consumed.memory_bytes());
            records.push(consumed);
            if max_bytes == 0 {
                return Ok((records, record.offset + 1));
            }
        }
    }
    Ok((records, end))
}

#[cfg(test)]
mod tests {
    use shore_wire::batch::{BatchBuilder, BatchOptions};

    use super::*;

    enum Entry {
        /// A batch with one record, in a transaction of this producer.
        Data(i64),
        /// A record without a transaction.
        Plain,
        Abort(i64),
        Commit(i64),
    }

    /// Builds a log in which each entry takes one offset.
    fn log(entries: &[Entry]) -> Vec<u8> {
        let batch = |(offset, entry): (i64, &Entry)| {
            let (producer_id, marker) = match *entry {
                Entry::Data(producer) => (producer, None),
                Entry::Plain => (-1, None),
                Entry::Abort(producer) => (producer, Some(0)),
                Entry::Commit(producer) => (producer, Some(1)),
            };
            let mut builder = BatchBuilder::new(BatchOptions {
                base_offset: offset,
                producer_id,
                producer_epoch: if producer_id < 0 { -1 } else { 0 },
                transactional: producer_id >= 0,
                control: marker.is_some(),
                ..BatchOptions::default()
            });
            let (key, value) = match marker {
                Some(kind) => (vec![0, 0, 0, kind], vec![0; 6]),
                None => (vec![], vec![b'v']),
            };
            builder.append(0, Some(&key), Some(&value), []);
            builder.finish()
        };
        (0..).zip(entries).flat_map(batch).collect()
    }

    fn offsets(entries: &[Entry], from: i64, aborted: &[(i64, i64)]) -> (Vec<i64>, i64) {
        let transaction = |&(producer_id, first_offset): &(i64, i64)| {
            let mut transaction = AbortedTransaction::default();
            transaction.producer_id = producer_id;
            transaction.first_offset = first_offset;
            transaction
        };
        let aborted = AbortedTracker::new(aborted.iter().map(transaction).collect());
        let (records, end) = read_records(&log(entries), from, aborted, usize::MAX).expect("a good log");
        (records.iter().map(|record| record.offset).collect(), end)
    }

    #[test]
    fn reading_stops_at_the_memory_limit_and_can_continue_there() {
        let batches = log(&[Entry::Plain, Entry::Plain, Entry::Plain]);
        for (from, max_bytes, count, end) in [(0, 1, 1, 1), (0, 200, 2, 2), (2, 200, 1, 3)] {
            let read = read_records(&batches, from, AbortedTracker::default(), max_bytes).expect("a good log");
            assert_eq!((read.0.len(), read.1), (count, end));
        }
    }

    #[test]
    fn aborted_records_and_markers_are_skipped() {
        use Entry::*;
        let entries = [Data(1), Data(2), Plain, Abort(1), Data(1), Commit(2), Data(2), Commit(1), Abort(2)];
        assert_eq!(offsets(&entries, 0, &[]), (vec![0, 1, 2, 4, 6], 9), "read_uncommitted returns all records");
        assert_eq!(offsets(&entries, 0, &[(1, 0), (2, 6)]), (vec![1, 2, 4], 9));
        assert_eq!(offsets(&entries, 0, &[(2, 6), (1, 0)]), (vec![1, 2, 4], 9), "in any order");
        assert_eq!(offsets(&entries, 4, &[(2, 6)]), (vec![4], 9));
        assert_eq!(offsets(&[Data(3), Abort(3)], 0, &[(3, 0)]), (vec![], 2), "the position moves on without records");
        assert_eq!(
            offsets(&[Data(3), Data(4)], 0, &[(3, -5)]),
            (vec![1], 2),
            "the transaction began before the fetched records"
        );
    }
}
