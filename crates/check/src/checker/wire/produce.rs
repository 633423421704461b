//! Produced records: each offset is used once (invariant 2), acks=all waits until the records are committed (invariant
//! 10), and an error tells whether the records are in the log (invariant 11).

use bytes::Bytes;
use shore_base::{NodeId, Uuid};
use shore_wire::batch::{BatchView, Record};
use shore_wire::error::ErrorCode;
use shore_wire::messages::{ProduceRequest, ProduceResponse};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use super::broker::BrokerState;
use super::{BrokenInvariant, TopicAndPartition, WireChecker};

/// The largest decompressed batch that the invariants inspect.
const MAX_BATCH_BYTES: usize = 64 << 20;

pub(super) struct ProducedBatches {
    records: BTreeMap<TopicAndPartition, Vec<RecordContent>>,
    acks: i16,
    /// A transactional request may wait until its partitions are in the transaction, so its appends may be unknown.
    is_transactional: bool,
}

impl WireChecker {
    pub(super) fn read_produce(&mut self, request: ProduceRequest) -> ProducedBatches {
        let mut produced = ProducedBatches { records: BTreeMap::new(), acks: request.acks, is_transactional: false };
        for topic in request.topic_data {
            let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
            for data in topic.partition_data {
                let Ok(batch) = BatchView::parse(data.records.as_deref().unwrap_or_default()) else { continue };
                if batch.is_transactional() {
                    self.topics.mark_transactional(&name);
                    produced.is_transactional = true;
                }
                produced.records.insert((name.clone(), data.index), records(&batch));
            }
        }
        produced
    }

    pub(super) fn check_produce(
        &mut self,
        node: NodeId,
        request: &ProducedBatches,
        appended: &BTreeMap<TopicAndPartition, i64>,
        response: &ProduceResponse,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for topic in &response.responses {
            let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
            // A broker that is still starting can know a topic that no broker has reported yet.
            if name.is_empty() {
                continue;
            }
            // Records of a deleted topic are not compared.
            let id = self.topic_id(topic.name.as_str(), topic.topic_id.to_bytes());
            let id = id.filter(|id| self.topics.name(*id).is_some_and(|name| self.topics.id(name) == Some(*id)));
            for partition in &topic.partition_responses {
                let topic_partition = (name.clone(), partition.index);
                self.storage_errors += u64::from(partition.error_code == ErrorCode::KafkaStorageError.code());
                if !request.is_transactional {
                    broken.extend(self.broker(node).check_produce_error(
                        &topic_partition,
                        partition.error_code,
                        appended.get(&topic_partition).copied(),
                    ));
                }
                // A duplicate that the log no longer remembers is acknowledged without an offset.
                if request.acks == 0 || partition.error_code != 0 || partition.base_offset < 0 {
                    continue;
                }
                let records = request.records.get(&topic_partition).map_or(&[][..], Vec::as_slice);
                let end = partition.base_offset + records.len() as i64;
                let committed = self.broker(node).high_watermark(&topic_partition);
                if request.acks == -1 && committed < end {
                    let details = format!(
                        "{name}-{} acknowledged records up to {end} and committed {committed}",
                        topic_partition.1
                    );
                    broken.push(("10: acks=all waits until the records are committed", details));
                }
                if let Some(id) = id {
                    if request.acks == -1 {
                        self.last_acknowledged.push((node, (id, partition.index), end));
                    }
                    broken.extend(self.record_acknowledged(id, &topic_partition, partition.base_offset, records));
                }
            }
        }
        broken
    }

    fn record_acknowledged(
        &mut self,
        id: Uuid,
        topic_partition: &TopicAndPartition,
        base_offset: i64,
        records: &[RecordContent],
    ) -> Option<BrokenInvariant> {
        for (offset, RecordContent { value, hash, .. }) in (base_offset..).zip(records) {
            let acknowledged = self.acknowledged.entry((id, topic_partition.1)).or_default();
            let before = acknowledged.entry(offset).or_insert_with(|| value.clone());
            if before != value {
                let details = format!(
                    "offset {offset} of {}-{} belongs to {before:?} and {value:?}",
                    topic_partition.0, topic_partition.1
                );
                return Some(("2: each offset is used once", details));
            }
            if let Some(broken) = self.check_content((id, topic_partition.1), offset, *hash) {
                return Some(broken);
            }
        }
        None
    }

    /// Compares a record with its earlier hash: its key, value and headers never change.
    pub(super) fn check_content(&mut self, at: (Uuid, i32), offset: i64, hash: u64) -> Option<BrokenInvariant> {
        let before = *self.contents.entry(at).or_default().entry(offset).or_insert(hash);
        (before != hash).then(|| {
            let topic = self.topics.name(at.0).unwrap_or_default();
            let details =
                format!("the key, the value or the headers of the record at {offset} of {topic}-{} changed", at.1);
            ("8: records that were read never change", details)
        })
    }
}

impl BrokerState {
    fn check_produce_error(
        &self,
        topic_partition: &TopicAndPartition,
        code: i16,
        appended: Option<i64>,
    ) -> Option<BrokenInvariant> {
        let (name, partition) = topic_partition;
        let error = ErrorCode::from_code(code)?;
        match (error, appended) {
            (ErrorCode::RequestTimedOut | ErrorCode::NotEnoughReplicasAfterAppend, end) => {
                let is_in_log =
                    end.is_some_and(|end| self.log_ends.get(topic_partition).is_some_and(|log_end| *log_end >= end));
                let details =
                    format!("{name}-{partition} responded with {}, but its log has no such records", error.name());
                (!is_in_log).then_some(("11: after a timeout the records are in the log", details))
            }
            // The records may have been appended and then removed: with the topic, or because the store failed.
            (ErrorCode::None | ErrorCode::KafkaStorageError | ErrorCode::NotLeaderOrFollower, _) | (_, None) => None,
            (error, Some(end)) => {
                let details =
                    format!("{name}-{partition} responded with {}, but its log has records up to {end}", error.name());
                Some(("11: rejected records are not in the log", details))
            }
        }
    }
}

/// The content of a record, without its timestamp.
pub(super) struct RecordContent {
    pub offset: i64,
    pub value: Bytes,
    /// The hash of the key, the value and the headers.
    pub hash: u64,
}

/// The records of a batch. Empty if the batch cannot be read.
pub(super) fn records(batch: &BatchView<'_>) -> Vec<RecordContent> {
    let Ok(records) = batch.records(MAX_BATCH_BYTES) else { return Vec::new() };
    let read = |record: Record<'_>| {
        let mut hasher = DefaultHasher::new();
        (record.key, record.value).hash(&mut hasher);
        for header in record.headers {
            (header.key, header.value).hash(&mut hasher);
        }
        let value = Bytes::copy_from_slice(record.value.unwrap_or_default());
        RecordContent { offset: record.offset, value, hash: hasher.finish() }
    };
    records.iter().map_while(Result::ok).map(read).collect()
}
