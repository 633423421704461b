//! Fetched records: they never change (invariant 8), a client with a stale leader epoch gets no records (invariant 18),
//! and no fetched batch ends before the log start offset (invariant 49).

use shore_base::{NodeId, SmallMap, Uuid};
use shore_wire::batch::{BatchView, batches};
use shore_wire::error::ErrorCode;
use shore_wire::messages::fetch_response::PartitionData;
use shore_wire::messages::{FetchRequest, FetchResponse};
use std::collections::BTreeMap;

use super::produce::records;
use super::{BrokenInvariant, WireChecker};

const STALE_EPOCH: &str = "18: clients with a stale leader epoch get no records";
const LOG_START: &str = "49: no fetch returns records from before the log's start";

/// The checker's state when the request arrived. Topics whose id has changed since then are not checked.
#[derive(Default)]
pub(super) struct FetchRequestState {
    topic_ids: SmallMap<String, Option<Uuid>>,
    /// Log starts other than 0.
    log_starts: BTreeMap<(Uuid, i32), i64>,
    /// Requested offsets that are below the log's start.
    too_low_offsets: BTreeMap<(Uuid, i32), i64>,
    /// The request's leader epoch and the newest one, where the request's is older.
    stale_epochs: BTreeMap<(Uuid, i32), (i32, i32)>,
}

impl WireChecker {
    pub(super) fn read_fetch(&self, node: NodeId, request: FetchRequest) -> FetchRequestState {
        let mut state = FetchRequestState::default();
        let Some(broker) = self.brokers.get(&node) else { return state };
        for topic in request.topics {
            let name = topic.topic.as_str();
            let id = self.topic_id(name, topic.topic_id.to_bytes());
            if !name.is_empty() {
                state.topic_ids.insert(name.to_owned(), id);
            }
            let Some((id, name)) = id.and_then(|id| Some((id, self.topics.name(id)?))) else { continue };
            for partition in topic.partitions {
                let index = partition.partition;
                let requested = partition.current_leader_epoch;
                if partition.fetch_offset < broker.log_start(name, index) {
                    state.too_low_offsets.insert((id, index), partition.fetch_offset);
                }
                let newest = broker.leader_epochs.get(&(id, index)).copied().unwrap_or(-1);
                if (0..newest).contains(&requested) {
                    state.stale_epochs.insert((id, index), (requested, newest));
                }
            }
        }
        for ((name, partition), start) in broker.log_starts.iter().filter(|(_, start)| **start > 0) {
            if let Some(id) = self.topics.id(name) {
                state.log_starts.insert((id, *partition), *start);
            }
        }
        state
    }

    pub(super) fn check_fetch(
        &mut self,
        node: NodeId,
        request: &FetchRequestState,
        response: FetchResponse,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for topic in response.responses {
            let name = topic.topic.as_str();
            let id = self.topic_id(name, topic.topic_id.to_bytes());
            let has_new_id = !name.is_empty() && request.topic_ids.get(name).is_some_and(|previous| *previous != id);
            for partition in &topic.partitions {
                self.out_of_range += u64::from(partition.error_code == ErrorCode::OffsetOutOfRange.code());
                let records = partition.records.as_deref().unwrap_or_default();
                if partition.diverging_epoch.epoch >= 0 && !records.is_empty() {
                    let details = format!("{name} returned records and a diverging epoch: {partition:?}");
                    broken.push((STALE_EPOCH, details));
                }
                if let Some(id) = id.filter(|_| !has_new_id) {
                    broken.extend(self.check_fetched_partition(
                        node,
                        request,
                        (id, partition.partition_index),
                        partition,
                    ));
                }
            }
        }
        broken
    }

    fn check_fetched_partition(
        &mut self,
        node: NodeId,
        request: &FetchRequestState,
        key: (Uuid, i32),
        response: &PartitionData,
    ) -> Vec<BrokenInvariant> {
        let records = response.records.as_deref().unwrap_or_default();
        let mut broken = Vec::new();
        let name = self.topics.name(key.0).unwrap_or_default();
        let partition_name = format!("{name}-{}", key.1);
        // As in Apache Kafka, a leader names a follower that still has the offset, without looking at its own log.
        let has_read = response.error_code == 0 && response.preferred_read_replica < 0;
        if let Some(offset) = request.too_low_offsets.get(&key).filter(|_| has_read) {
            broken.push((LOG_START, format!("a fetch of {partition_name} from {offset} did not fail")));
        }
        if let Some((requested, newest)) = request.stale_epochs.get(&key).filter(|_| !records.is_empty()) {
            let details = format!("{partition_name} is in epoch {newest} and returned records for epoch {requested}");
            broken.push((STALE_EPOCH, details));
        }
        let Ok(first) = BatchView::parse(records) else { return broken };
        let deleted = self.deleted_before(node, key);
        let start = request.log_starts.get(&key).copied().unwrap_or(0).max(deleted);
        if first.last_offset() < start {
            broken
                .push((LOG_START, format!("{partition_name} starts at {start} and returned {}", first.last_offset())));
        }
        // Compaction rewrites batches, but not their records.
        let is_compacted = self.topics.changes(name).compacted;
        let mut last = None;
        for batch in batches(records).map_while(Result::ok) {
            let checksums = self.fetched_batches.entry(key).or_default();
            let previous = checksums.insert(batch.base_offset(), batch.crc());
            if previous != Some(batch.crc()) {
                if previous.is_some() && !is_compacted {
                    let details = format!(
                        "the batch at {} of {partition_name} has another checksum than before",
                        batch.base_offset()
                    );
                    broken.push(("8: records that were read never change", details));
                }
                for record in self::records(&batch).iter().filter(|_| !batch.is_control()) {
                    broken.extend(self.check_content(key, record.offset, record.hash));
                }
            }
            if !is_compacted {
                self.transaction_logs.record_fetched_batch(key, &batch);
                last = Some(batch.last_offset());
            }
        }
        if let Some(last) = last {
            self.transaction_logs.record_aborted_transactions(key, first.base_offset(), last, response);
        }
        broken
    }
}
