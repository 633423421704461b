//! Fetch: other nodes read the metadata log, and tell the leader how far they have stored it.

use std::cmp::Ordering;

use shore_base::{Duration, Instant};
use shore_log::Read;
use shore_wire::error::ErrorCode;
use shore_wire::fetch::{CurrentLeader, EpochEnd, FetchResponseBuilder, FetchedPartition, FetchedTopic, NodeEndpoint};
use shore_wire::messages::FetchRequest;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};

use super::snapshot_file::SnapshotId;
use super::{METADATA_TOPIC_ID, Quorum, QuorumOutput, single};
use crate::node_config::NodeAddress;
use crate::protocol::{from_wire, to_wire};
use crate::reply::ReplyTo;
use crate::topic_name::METADATA_TOPIC;

/// A fetch that waits for records after its offset, or for a later high watermark than the one that the node knows.
#[derive(Clone)]
pub(super) struct ParkedFetch {
    pub reply_to: ReplyTo,
    pub deadline: Instant,
    from: i64,
    known_high_watermark: i64,
    max_bytes: usize,
}

impl Quorum {
    pub(super) fn fetch(&mut self, reply_to: ReplyTo, request: FetchRequest) {
        // Versions without topic ids fail, as in Apache Kafka.
        let is_metadata_topic = |topic: &&FetchTopic| from_wire(topic.topic_id) == METADATA_TOPIC_ID;
        let partition = single(&request.topics).filter(is_metadata_topic).and_then(|topic| single(&topic.partitions));
        let partition = partition.filter(|partition| partition.partition == 0).ok_or(ErrorCode::InvalidRequest);
        let partition = match self.check_cluster(request.cluster_id.as_ref()).and(partition) {
            Ok(partition) => partition,
            Err(error) => {
                let refusal = FetchResponseBuilder { error, ..FetchResponseBuilder::default() };
                return self.respond_to_fetch(reply_to, refusal);
            }
        };
        if let Some(refused) = self.fetch_error(request.max_wait_ms, partition) {
            return self.respond_with_partition(reply_to, refused);
        }
        let replica = if reply_to.version >= 15 { request.replica_state.replica_id } else { request.replica_id };
        if replica >= 0 && replica != self.id() {
            self.record_fetch(replica, from_wire(partition.replica_directory_id), partition.fetch_offset);
        }
        let parked = ParkedFetch {
            reply_to,
            deadline: self.now + Duration::from_millis(request.max_wait_ms as u64),
            from: partition.fetch_offset,
            known_high_watermark: partition.high_watermark,
            max_bytes: request.max_bytes.max(0) as usize,
        };
        if request.max_wait_ms > 0 && !self.has_updates(&parked) {
            self.fetches.push(parked);
        } else {
            self.complete_fetch(&parked);
        }
    }

    /// Whether there are records for a fetch, or a later high watermark. Only durable records count: after a store
    /// failure, the leader would roll back the records that are not durable and reuse their offsets.
    fn has_updates(&self, fetch: &ParkedFetch) -> bool {
        fetch.from < self.log.durable_end() || fetch.known_high_watermark < self.known_high_watermark()
    }

    pub(super) fn wake_fetches(&mut self) {
        self.complete_fetches(Self::has_updates);
    }

    pub(super) fn expire_fetches(&mut self) {
        self.complete_fetches(|quorum, fetch| fetch.deadline <= quorum.now);
    }

    fn complete_fetches(&mut self, is_due: impl Fn(&Self, &ParkedFetch) -> bool) {
        let mut fetches = std::mem::take(&mut self.fetches);
        fetches.retain(|fetch| {
            let is_due = is_due(self, fetch);
            if is_due {
                self.complete_fetch(fetch);
            }
            !is_due
        });
        self.fetches = fetches;
    }

    /// Fails all waiting fetches, because this node no longer leads.
    pub(super) fn refuse_parked_fetches(&mut self) {
        for fetch in std::mem::take(&mut self.fetches) {
            let refused = FetchedPartition { error: ErrorCode::NotLeaderOrFollower, ..self.empty_partition() };
            self.respond_with_partition(fetch.reply_to, refused);
        }
    }

    /// Checks the epochs in a fetch. Returns the response if the fetching node has to find another leader, to
    /// fetch a snapshot or to truncate its log.
    fn fetch_error(&self, max_wait_ms: i32, requested: &FetchPartition) -> Option<FetchedPartition> {
        let leader_epoch = requested.current_leader_epoch;
        let last_epoch = requested.last_fetched_epoch;
        let refuse = |error| Some(FetchedPartition { error, high_watermark: -1, ..self.empty_partition() });
        if max_wait_ms < 0 || requested.fetch_offset < 0 || last_epoch < 0 || last_epoch > leader_epoch {
            return refuse(ErrorCode::InvalidRequest);
        }
        if let Err(error) = self.check_leadership(leader_epoch) {
            return refuse(error);
        }
        if let Some(SnapshotId { end_offset, epoch }) = self.snapshot_to_fetch(requested.fetch_offset, last_epoch) {
            return Some(FetchedPartition {
                snapshot_id: Some(EpochEnd { epoch, end_offset }),
                ..self.empty_partition()
            });
        }
        if requested.fetch_offset == 0 && last_epoch == 0 {
            return None;
        }
        let (epoch, end_offset) = self.log.end_offset_for_epoch(last_epoch);
        let diverges = epoch != last_epoch || end_offset < requested.fetch_offset;
        diverges.then(|| FetchedPartition {
            diverging_epoch: Some(EpochEnd { epoch, end_offset }),
            ..self.empty_partition()
        })
    }

    /// Checks that this node leads the epoch that a request names.
    pub(super) fn check_leadership(&self, epoch: i32) -> Result<(), ErrorCode> {
        match epoch.cmp(&self.epoch()) {
            Ordering::Less => Err(ErrorCode::FencedLeaderEpoch),
            Ordering::Greater => Err(ErrorCode::UnknownLeaderEpoch),
            Ordering::Equal if self.is_leader() => Ok(()),
            Ordering::Equal => Err(ErrorCode::NotLeaderOrFollower),
        }
    }

    fn empty_partition(&self) -> FetchedPartition {
        FetchedPartition {
            high_watermark: self.known_high_watermark(),
            log_start_offset: self.log.start_offset(),
            current_leader: Some(CurrentLeader { leader_id: self.leader().unwrap_or(-1), leader_epoch: self.epoch() }),
            aborted_transactions: Some(Vec::new()),
            ..FetchedPartition::default()
        }
    }

    fn complete_fetch(&mut self, fetch: &ParkedFetch) {
        let mut partition = self.empty_partition();
        match self.log.read(fetch.from, self.log.durable_end(), fetch.max_bytes, true) {
            Ok(Read::Ready { slices, .. }) => partition.records = slices,
            // A node that needs records that are not in memory gets a snapshot.
            Ok(Read::Load(_)) => partition.error = ErrorCode::KafkaStorageError,
            Err(error) => partition.error = error.code(),
        }
        self.respond_with_partition(fetch.reply_to, partition);
    }

    fn respond_with_partition(&mut self, reply_to: ReplyTo, partition: FetchedPartition) {
        let end_point = |leader| {
            let NodeAddress { id, host, port } = self.address(leader)?.clone();
            Some(NodeEndpoint { node_id: id.0, host, port: port.into(), rack: None })
        };
        let response = FetchResponseBuilder {
            topics: vec![FetchedTopic {
                name: METADATA_TOPIC.into(),
                id: to_wire(METADATA_TOPIC_ID),
                partitions: vec![partition],
            }],
            node_endpoints: self.leader().and_then(end_point).into_iter().filter(|_| reply_to.version >= 17).collect(),
            ..FetchResponseBuilder::default()
        };
        self.respond_to_fetch(reply_to, response);
    }

    fn respond_to_fetch(&mut self, reply_to: ReplyTo, response: FetchResponseBuilder) {
        let frame = response.finish(reply_to.correlation_id, reply_to.version);
        self.outputs.push_back(QuorumOutput::Respond { request: reply_to.request, frame });
    }
}
