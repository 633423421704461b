//! The writes that a clean stop of an application would still make.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use shore_client::{Producer, Record, TopicPartition, Undelivered};

/// A browser stores the pending work many times in a second, so it must stay small.
const MAX_BYTES: u64 = 2 << 20;

/// The undelivered output of an application, and the offsets of the input that it has processed.
///
/// A page gets no time for a clean stop when it is reloaded. So it stores the pending work together with the logs, and
/// the next page finishes that work before it starts the application.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct PendingWork {
    /// Batches that may be in the log already. They precede `records`.
    pub batches: Vec<PendingBatch>,
    pub records: Vec<PendingRecord>,
    /// These must not be committed before all output is delivered.
    pub offsets: Vec<PendingOffset>,
    /// Like `offsets`, for an application that commits by writing to a topic of its own.
    pub commit_records: Vec<PendingRecord>,
    /// The path and the new content of the file with the offsets of an application that has no such topic.
    pub commit_file: Option<(String, Vec<u8>)>,
    /// Some output is left out, so the work cannot be finished.
    pub is_too_large: bool,
    bytes: u64,
}

/// An encoded batch with a sequence number.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct PendingBatch {
    pub topic: String,
    pub partition: i32,
    pub bytes: Vec<u8>,
}

/// A record that has never been sent.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct PendingRecord {
    pub topic: String,
    pub key_hash: Option<i32>,
    partition: Option<i32>,
    timestamp: i64,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<(String, Option<Vec<u8>>)>,
}

/// An offset to commit.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub struct PendingOffset {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    pub offset: i64,
}

impl PendingWork {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds the undelivered records of an idempotent producer without transactions.
    pub fn add_producer(&mut self, producer: &Producer) {
        if !self.reserve(producer.undelivered_bytes()) {
            return;
        }
        for (topic, undelivered) in producer.undelivered() {
            match undelivered {
                Undelivered::Batch { partition, bytes } => {
                    self.batches.push(PendingBatch { topic: topic.to_owned(), partition, bytes: bytes.into() });
                }
                Undelivered::Record { record, key_hash } => {
                    self.records.push(PendingRecord::new(topic, &record, key_hash));
                }
            }
        }
    }

    /// Adds a record that no producer has yet.
    pub fn add_record(&mut self, topic: &str, record: &Record, key_hash: Option<i32>) {
        let bytes: usize = record.key.iter().chain(&record.value).map(Bytes::len).sum();
        if self.reserve(bytes as u64) {
            self.records.push(PendingRecord::new(topic, record, key_hash));
        }
    }

    pub fn add_offset(&mut self, group: &str, TopicPartition { topic, partition }: TopicPartition, offset: i64) {
        self.offsets.push(PendingOffset { group: group.to_owned(), topic, partition, offset });
    }

    pub fn add_commit_record(&mut self, topic: &str, record: &Record) {
        self.commit_records.push(PendingRecord::new(topic, record, None));
    }

    fn reserve(&mut self, bytes: u64) -> bool {
        self.bytes += bytes;
        self.is_too_large = self.bytes > MAX_BYTES;
        !self.is_too_large
    }
}

impl PendingRecord {
    fn new(topic: &str, record: &Record, key_hash: Option<i32>) -> Self {
        let copy = |bytes: &Option<Bytes>| bytes.as_deref().map(<[u8]>::to_vec);
        Self {
            topic: topic.to_owned(),
            key_hash,
            partition: record.partition,
            timestamp: record.timestamp,
            key: copy(&record.key),
            value: copy(&record.value),
            headers: record.headers.iter().map(|(name, value)| (name.clone(), copy(value))).collect(),
        }
    }

    pub fn to_record(&self) -> Record {
        let copy = |bytes: &Option<Vec<u8>>| bytes.clone().map(Bytes::from);
        Record {
            partition: self.partition,
            timestamp: self.timestamp,
            key: copy(&self.key),
            value: copy(&self.value),
            headers: self.headers.iter().map(|(name, value)| (name.clone(), copy(value))).collect(),
        }
    }
}
