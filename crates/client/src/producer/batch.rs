//! Batches that are not delivered yet.

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::batch::{BatchBuilder, BatchOptions, Header};
use shore_wire::compress::Codec;

use super::{Record, SendId, SendOptions};

/// The size of a batch header in bytes.
pub(super) const OVERHEAD: u64 = 61;

/// The largest size in bytes of a record without key, value and headers.
const RECORD_OVERHEAD: u64 = 21;

/// A record in a batch. `size` is an upper bound for its encoded size in bytes.
#[derive(Clone, Debug)]
pub(super) struct QueuedRecord {
    pub id: SendId,
    pub record: Record,
    pub size: u64,
    /// Replaces the hash of the key.
    pub key_hash: Option<i32>,
}

impl QueuedRecord {
    pub fn new(id: SendId, record: Record) -> Self {
        let len = |bytes: &Option<Bytes>| bytes.as_ref().map_or(0, Bytes::len) as u64;
        let headers: u64 = record.headers.iter().map(|(name, value)| 10 + name.len() as u64 + len(value)).sum();
        let size = RECORD_OVERHEAD + len(&record.key) + len(&record.value) + headers;
        Self { id, record, size, key_hash: None }
    }
}

/// Identifies a batch of this producer. Never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct BatchId(pub u64);

#[derive(Clone, Debug)]
pub(super) struct Batch {
    pub id: BatchId,
    pub records: Vec<QueuedRecord>,
    pub size: u64,
    pub created: Instant,
    /// Set if the owner built the batch. Such a batch is never split.
    pub options: Option<SendOptions>,
    /// No more records can be added.
    pub full: bool,
    /// The batch was split off a batch that the broker found too large.
    pub is_split: bool,
    pub in_flight: bool,
    /// How many batches were sent to the partition before this one. `None` until it is sent.
    pub number: Option<u64>,
    /// How many times the batch was sent.
    pub attempts: u32,
    /// Backoff: do not send the batch again before this time.
    pub not_before: Instant,
    /// Set when an idempotent producer first sends the batch.
    pub producer_state: Option<ProducerState>,
    /// The batch got a new sequence number while it was in flight.
    pub was_sequence_reset: bool,
    /// The encoded batch, so that retries send the same bytes.
    encoded: Option<Bytes>,
}

/// The producer id, epoch and sequence number of a batch, which brokers use to detect duplicates and gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProducerState {
    pub producer_id: i64,
    pub epoch: i16,
    /// The sequence number of the first record. Unlike Kafka's, it never wraps.
    pub base_sequence: u64,
}

impl ProducerState {
    /// Kafka's sequence number, which wraps after 2^31 - 1.
    pub fn wrapped_sequence(self) -> i32 {
        (self.base_sequence & 0x7fff_ffff) as i32
    }
}

impl Batch {
    pub fn new(id: BatchId, now: Instant, first: QueuedRecord) -> Self {
        Self {
            id,
            size: OVERHEAD + first.size,
            records: vec![first],
            created: now,
            options: None,
            full: false,
            is_split: false,
            in_flight: false,
            number: None,
            attempts: 0,
            not_before: Instant::ZERO,
            producer_state: None,
            was_sequence_reset: false,
            encoded: None,
        }
    }

    pub fn has_room_for(&self, queued: &QueuedRecord, batch_size: u64) -> bool {
        !self.full && self.producer_state.is_none() && self.attempts == 0 && self.size + queued.size <= batch_size
    }

    pub fn may_split(&self) -> bool {
        self.records.len() > 1 && self.options.is_none()
    }

    pub fn push(&mut self, queued: QueuedRecord) {
        self.size += queued.size;
        self.records.push(queued);
    }

    pub fn set_producer_state(&mut self, state: Option<ProducerState>) {
        self.producer_state = state;
        self.was_sequence_reset = self.in_flight;
        self.encoded = None;
    }

    /// The `base_sequence` of the next batch.
    pub fn end(&self) -> Option<u64> {
        self.producer_state.map(|state| state.base_sequence + self.records.len() as u64)
    }

    /// Encodes the batch in Kafka's format.
    pub fn encode(&mut self, codec: Codec, transactional: bool) -> Bytes {
        if let Some(bytes) = &self.encoded {
            return bytes.clone();
        }
        let mut options = BatchOptions { codec, transactional, ..BatchOptions::default() };
        if let Some(state) = self.producer_state {
            options.producer_id = state.producer_id;
            options.producer_epoch = state.epoch;
            options.base_sequence = state.wrapped_sequence();
        }
        let mut builder = BatchBuilder::new(options);
        for QueuedRecord { record, .. } in &self.records {
            let headers =
                record.headers.iter().map(|(key, value)| Header { key: key.as_bytes(), value: value.as_deref() });
            builder.append(record.timestamp, record.key.as_deref(), record.value.as_deref(), headers);
        }
        let bytes = builder.finish();
        self.encoded = Some(bytes.clone());
        bytes
    }

    /// Splits a batch that the broker found too large into parts of `batch.size`. A part that is still too large is
    /// split in half. Each part has at least one record and counts as never sent.
    pub fn split(self, batch_size: u64, mut next_id: impl FnMut() -> BatchId) -> Vec<Self> {
        let limit = match self.is_split {
            true => self.records.iter().map(|record| OVERHEAD + record.size).max().unwrap_or(0).max(self.size / 2),
            false => batch_size,
        };
        let mut parts: Vec<Self> = Vec::new();
        let mut base_sequence = self.producer_state.map(|state| state.base_sequence);
        for queued in self.records {
            match parts.last_mut() {
                Some(part) if part.size + queued.size <= limit => part.push(queued),
                _ => {
                    let state = self
                        .producer_state
                        .zip(base_sequence)
                        .map(|(state, base_sequence)| ProducerState { base_sequence, ..state });
                    let part = Self::new(next_id(), self.created, queued);
                    parts.push(Self { full: true, is_split: true, producer_state: state, ..part });
                }
            }
            base_sequence = base_sequence.map(|sequence| sequence + 1);
        }
        parts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(records: u64, state: Option<ProducerState>) -> Batch {
        let queued = |id| {
            QueuedRecord::new(SendId(id), Record { value: Some(Bytes::from_static(&[7; 79])), ..Record::default() })
        };
        let mut batch = Batch::new(BatchId(0), Instant::ZERO, queued(0));
        for id in 1..records {
            batch.push(queued(id));
        }
        batch.producer_state = state;
        batch
    }

    fn shape(parts: &[Batch]) -> Vec<(usize, Option<i32>)> {
        parts
            .iter()
            .map(|part| (part.records.len(), part.producer_state.map(ProducerState::wrapped_sequence)))
            .collect()
    }

    #[test]
    fn batches_split_by_batch_size_first_and_then_in_half() {
        let state = ProducerState { producer_id: 9, epoch: 2, base_sequence: 40 };
        let mut ids = (1..).map(BatchId);
        let mut next_id = || ids.next().expect("there are more");
        // A record takes up to 100 bytes, and the batch header 61.
        let parts = batch(8, Some(state)).split(400, &mut next_id);
        assert_eq!(shape(&parts), [(3, Some(40)), (3, Some(43)), (2, Some(46))]);
        let halves = parts.into_iter().next().expect("three parts").split(400, &mut next_id);
        assert_eq!(shape(&halves), [(1, Some(40)), (1, Some(41)), (1, Some(42))]);
        let whole = batch(3, None).split(400, &mut next_id);
        assert_eq!(shape(&whole), [(3, None)], "a small batch stays whole, but is marked as split");
        assert!(whole[0].is_split);
    }
}
