//! Lists the records without a result, so that another producer can deliver them.

use bytes::Bytes;

use super::batch::QueuedRecord;
use super::{Producer, Record};

/// Records that the brokers have not acknowledged.
pub enum Undelivered {
    /// An encoded batch that may be in the log already. Its sequence number lets the leader detect that.
    Batch { partition: i32, bytes: Bytes },
    /// A record that has never been sent, with the arguments for [`Producer::send_with_hash`].
    Record { record: Record, key_hash: Option<i32> },
}

impl Producer {
    /// The undelivered records with their topics, in the order of each partition. Only for an idempotent producer
    /// without transactions.
    pub fn undelivered(&self) -> Vec<(&str, Undelivered)> {
        let mut all = Vec::new();
        for (topic, queue) in &self.topics {
            let unsent = |queued: &QueuedRecord| {
                (topic.as_str(), Undelivered::Record { record: queued.record.clone(), key_hash: queued.key_hash })
            };
            for (partition, partition_queue) in (0..).zip(&queue.partitions) {
                for batch in &partition_queue.batches {
                    if batch.producer_state.is_some() {
                        let bytes = batch.clone().encode(self.config.compression, false);
                        all.push((topic.as_str(), Undelivered::Batch { partition, bytes }));
                    } else {
                        all.extend(batch.records.iter().map(unsent));
                    }
                }
            }
            all.extend(queue.waiting.iter().map(|(_, queued)| unsent(queued)));
        }
        all
    }

    /// An upper bound for the size of [`Self::undelivered`].
    pub fn undelivered_bytes(&self) -> u64 {
        self.buffered
    }
}
