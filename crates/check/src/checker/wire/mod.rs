//! Invariants about requests and responses: every response must agree with the earlier ones.

mod broker;
mod commits;
mod fetch;
mod list_offsets;
mod produce;

use bytes::Bytes;
use core::time::Duration;
use shore_base::{ConnId, Instant, NodeId, SmallMap, Uuid, WallTime};
use shore_broker::NodeView;
use shore_broker::view::TopicView;
use shore_client::Assignor;
use shore_client::consumer::protocol::{Subscription, decode_assignment};
use shore_sim::EventId;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{decode_request, decode_request_head, decode_response, response_correlation_id};
use shore_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use shore_wire::messages::{
    DeleteRecordsResponse, EndTxnRequest, EndTxnResponse, HeartbeatRequest, HeartbeatResponse, InitProducerIdResponse,
    JoinGroupRequest, JoinGroupResponse, KafkaResponse, LeaveGroupRequest, SyncGroupRequest, SyncGroupResponse,
};
use std::collections::{BTreeMap, BTreeSet};

use super::groups::{Claim, OffsetsRetention};
use super::topics::{OffsetKey, TopicAndPartition, Topics};
use super::transaction_logs::TransactionLogChecker;
use super::{BrokenInvariant, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use broker::BrokerState;
use commits::{CommitRequest, Commits};
use fetch::FetchRequestState;
use list_offsets::RequestedOffset;
use produce::ProducedBatches;

#[derive(Default)]
pub(crate) struct WireChecker {
    brokers: SmallMap<NodeId, BrokerState>,
    /// What the group checker of each broker starts with.
    pub offsets_retention: OffsetsRetention,
    /// Requests without a response so far, by connection and correlation id.
    pending: BTreeMap<RequestKey, PendingRequest>,
    /// All producer ids that InitProducerId returned.
    producer_ids: BTreeSet<i64>,
    commits: BTreeMap<OffsetKey, Commits>,
    pub topics: Topics,
    /// The newest leader epoch that any broker has begun in each partition of the internal topics.
    coordinator_epochs: BTreeMap<TopicAndPartition, i32>,
    /// Acknowledged records, by topic id, partition and offset. The response may not have reached its client.
    acknowledged: BTreeMap<PartitionId, BTreeMap<i64, Bytes>>,
    /// The partitions that the last response acknowledged with acks=all, each with its leader and the end of the
    /// records.
    pub last_acknowledged: Vec<(NodeId, PartitionId, i64)>,
    /// A hash of each acknowledged or fetched record, by topic id, partition and offset.
    contents: BTreeMap<PartitionId, BTreeMap<i64, u64>>,
    /// The log starts that DeleteRecords returned, by topic id and partition.
    deletions: BTreeMap<PartitionId, Deletion>,
    /// The brokers that a controller has fenced or has allowed to shut down, at any time of the run.
    once_inactive: BTreeSet<NodeId>,
    /// The checksums of all fetched batches, by topic id, partition and base offset.
    fetched_batches: BTreeMap<PartitionId, BTreeMap<i64, u32>>,
    /// The request that a node is serving, and the event that delivered it.
    current_request: Option<(ConnId, i32, Option<EventId>)>,
    /// The log ends after the appends of each request. If a request waits and continues under another event, its later
    /// appends are missing here.
    appended: BTreeMap<RequestKey, BTreeMap<TopicAndPartition, i64>>,
    pub transaction_logs: TransactionLogChecker,
    /// How many partitions in Produce responses had the error KAFKA_STORAGE_ERROR.
    pub storage_errors: u64,
    /// How many partitions in Fetch responses had the error OFFSET_OUT_OF_RANGE.
    pub out_of_range: u64,
}

struct PendingRequest {
    api: ApiKey,
    version: i16,
    details: RequestDetails,
}

/// What the invariants need to know about a request when its response arrives.
enum RequestDetails {
    DeleteRecords,
    EndTxn {
        /// The request's producer epoch and the newest one, if the request's is older.
        fenced: Option<(i16, i16)>,
    },
    Fetch(FetchRequestState),
    Heartbeat {
        arrived: Instant,
        group: String,
        member: String,
    },
    InitProducerId,
    JoinGroup {
        group: String,
        session_timeout: Duration,
        rebalance_timeout: Duration,
        claim: Claim,
    },
    ListOffsets(Vec<RequestedOffset>),
    Metadata,
    OffsetCommit(CommitRequest),
    OffsetFetch {
        group: String,
    },
    Produce(ProducedBatches),
    SyncGroup {
        /// The invariant that the leader's assignment breaks if the coordinator accepts it.
        broken: Option<BrokenInvariant>,
    },
}

/// A topic id and a partition number.
type PartitionId = (Uuid, i32);
/// A connection and a correlation id.
type RequestKey = (ConnId, i32);

impl WireChecker {
    pub fn on_request(&mut self, node: NodeId, at: Instant, conn: ConnId, frame: &Bytes) {
        let Ok((head, body)) = decode_request_head(frame) else { return };
        let Some(api) = ApiKey::from_key(head.api_key) else { return };
        let version = head.api_version;
        if let Some(details) = self.read_request(node, at, api, body, version) {
            self.pending.insert((conn, head.correlation_id), PendingRequest { api, version, details });
        }
    }

    /// Returns `None` if no invariant checks the response.
    fn read_request(
        &mut self,
        node: NodeId,
        at: Instant,
        api: ApiKey,
        body: Bytes,
        version: i16,
    ) -> Option<RequestDetails> {
        Some(match api {
            ApiKey::DeleteRecords => RequestDetails::DeleteRecords,
            ApiKey::EndTxn => {
                let request = decode_request::<EndTxnRequest>(body, version).ok()?;
                self.transaction_logs.record_end_request(&request, version);
                let fenced = self.transaction_logs.fenced_epoch(&request, version);
                RequestDetails::EndTxn { fenced: fenced.filter(|_| !self.is_deposed(node, TRANSACTIONS_TOPIC)) }
            }
            ApiKey::Fetch => RequestDetails::Fetch(self.read_fetch(node, decode_request(body, version).ok()?)),
            ApiKey::Heartbeat => {
                let request = decode_request::<HeartbeatRequest>(body, version).ok()?;
                self.broker(node).groups.on_request(at, &request.group_id, &request.member_id);
                let group = request.group_id.into_string();
                let member = request.member_id.into_string();
                RequestDetails::Heartbeat { arrived: at, group, member }
            }
            ApiKey::InitProducerId => RequestDetails::InitProducerId,
            ApiKey::JoinGroup => {
                let request = decode_request::<JoinGroupRequest>(body, version).ok()?;
                self.broker(node).groups.on_request(at, &request.group_id, &request.member_id);
                let millis = |millis: i32| Duration::from_millis(millis.max(0) as u64);
                let session_timeout = millis(request.session_timeout_ms);
                // Version 0 uses the session timeout as the rebalance timeout.
                let rebalance_timeout =
                    if version == 0 { session_timeout } else { millis(request.rebalance_timeout_ms) };
                let claim = claim(&request);
                let group = request.group_id.into_string();
                RequestDetails::JoinGroup { group, session_timeout, rebalance_timeout, claim }
            }
            ApiKey::LeaveGroup => {
                let request = decode_request::<LeaveGroupRequest>(body, version).ok()?;
                self.broker(node).groups.on_leave_request(&request.group_id, &request.member_id);
                for member in &request.members {
                    self.broker(node).groups.on_leave_request(&request.group_id, &member.member_id);
                }
                return None;
            }
            // Version 0 has a different response format.
            ApiKey::ListOffsets if version > 0 => {
                RequestDetails::ListOffsets(self.read_list_offsets(node, &decode_request(body, version).ok()?))
            }
            ApiKey::Metadata => RequestDetails::Metadata,
            ApiKey::OffsetCommit => {
                RequestDetails::OffsetCommit(self.read_commit(node, at, decode_request(body, version).ok()?))
            }
            ApiKey::OffsetFetch if self.is_deposed(node, OFFSETS_TOPIC) => return None,
            ApiKey::OffsetFetch => RequestDetails::OffsetFetch { group: commits::fetched_group(body, version)? },
            ApiKey::Produce => RequestDetails::Produce(self.read_produce(decode_request(body, version).ok()?)),
            ApiKey::SyncGroup => {
                let request = decode_request::<SyncGroupRequest>(body, version).ok()?;
                self.broker(node).groups.on_request(at, &request.group_id, &request.member_id);
                let decode = |assignment: &SyncGroupRequestAssignment| {
                    let partitions = decode_assignment(&assignment.assignment).unwrap_or_default();
                    (assignment.member_id.as_str().to_owned(), partitions)
                };
                let assignments: Vec<_> = request.assignments.iter().map(decode).collect();
                let broken =
                    self.broker(node).groups.check_new_owners(&request.group_id, request.generation_id, &assignments);
                RequestDetails::SyncGroup { broken }
            }
            ApiKey::TxnOffsetCommit => {
                self.on_transactional_commit(&decode_request(body, version).ok()?);
                return None;
            }
            _ => return None,
        })
    }

    pub fn check_response(&mut self, node: NodeId, at: Instant, conn: ConnId, frame: &Bytes) -> Vec<BrokenInvariant> {
        self.last_acknowledged.clear();
        let Some(id) = response_correlation_id(frame) else { return Vec::new() };
        let appended = self.appended.remove(&(conn, id)).unwrap_or_default();
        let Some(request) = self.pending.remove(&(conn, id)) else { return Vec::new() };
        self.compare_with_request(node, at, request, frame, &appended).unwrap_or_else(|decode_error| vec![decode_error])
    }

    /// Fails if the response cannot be decoded.
    fn compare_with_request(
        &mut self,
        node: NodeId,
        at: Instant,
        request: PendingRequest,
        frame: &Bytes,
        appended: &BTreeMap<TopicAndPartition, i64>,
    ) -> Result<Vec<BrokenInvariant>, BrokenInvariant> {
        let PendingRequest { api, version, details } = request;
        let encoded = EncodedResponse { api, version, frame };
        Ok(match details {
            RequestDetails::DeleteRecords => {
                self.on_records_deleted(node, &encoded.decode()?);
                Vec::new()
            }
            RequestDetails::EndTxn { fenced } => {
                let response: EndTxnResponse = encoded.decode()?;
                self.transaction_logs.check_transaction_end(fenced, response.error_code).into_iter().collect()
            }
            RequestDetails::Fetch(request) => self.check_fetch(node, &request, encoded.decode()?),
            RequestDetails::Heartbeat { arrived, group, member } => {
                let response: HeartbeatResponse = encoded.decode()?;
                // The coordinator extends the session during a rebalance too.
                if [0, ErrorCode::RebalanceInProgress.code()].contains(&response.error_code) {
                    self.broker(node).groups.on_heartbeat(arrived, &group, &member);
                }
                Vec::new()
            }
            RequestDetails::InitProducerId => {
                let response = encoded.decode()?;
                self.transaction_logs.record_producer_epoch(&response);
                self.check_producer_id(&response).into_iter().collect()
            }
            RequestDetails::JoinGroup { group, session_timeout, rebalance_timeout, claim } => {
                let response: JoinGroupResponse = encoded.decode()?;
                if response.error_code != 0 {
                    return Ok(Vec::new());
                }
                self.broker(node).groups.record_claim(&group, response.generation_id, &response.member_id, claim);
                self.broker(node).groups.on_join(at, &group, &response.member_id, session_timeout, rebalance_timeout);
                self.broker(node).check_join(group, &response)
            }
            RequestDetails::ListOffsets(requested) => self.check_list_offsets(node, &requested, &encoded.decode()?),
            RequestDetails::Metadata => self.broker(node).check_metadata(encoded.decode()?),
            RequestDetails::OffsetCommit(request) => self.check_commit(&request, &encoded.decode()?),
            RequestDetails::OffsetFetch { group } => self.check_committed_offsets(&group, &encoded.decode()?),
            RequestDetails::Produce(request) => self.check_produce(node, &request, appended, &encoded.decode()?),
            RequestDetails::SyncGroup { broken } => {
                let response: SyncGroupResponse = encoded.decode()?;
                broken.filter(|_| response.error_code == 0).into_iter().collect()
            }
        })
    }

    /// Called when the node starts to handle a request. Appends with the same `cause` belong to this request.
    pub fn on_request_started(&mut self, node: NodeId, at: Instant, request: RequestKey, cause: Option<EventId>) {
        self.current_request = Some((request.0, request.1, cause));
        // A heartbeat may have waited behind an earlier request of its connection. It extends the session only now.
        if let Some(RequestDetails::Heartbeat { group, member, .. }) = self.pending.get(&request).map(|it| &it.details)
            && let Some(broker) = self.brokers.get_mut(&node)
        {
            broker.groups.on_request(at, group, member);
        }
    }

    pub fn on_append(&mut self, node: NodeId, topic_partition: TopicAndPartition, end: i64, cause: Option<EventId>) {
        let log_end = self.broker(node).log_ends.entry(topic_partition.clone()).or_default();
        *log_end = end.max(*log_end);
        if let Some((conn, id, _)) = self.current_request.filter(|(.., event)| *event == cause) {
            self.appended.entry((conn, id)).or_default().insert(topic_partition, end);
        }
    }

    pub fn broker(&mut self, node: NodeId) -> &mut BrokerState {
        self.brokers.entry(node).or_insert_with(|| BrokerState::new(self.offsets_retention))
    }

    /// See [`crate::Checker::stuck_groups`].
    pub fn stuck_groups(&self) -> BTreeSet<String> {
        self.brokers.values().flat_map(|broker| broker.groups.stuck_groups()).cloned().collect()
    }

    /// Called when a broker begins a leader epoch in a partition of an internal topic.
    pub fn on_coordinator_elected(&mut self, node: NodeId, topic_partition: TopicAndPartition, epoch: i32) {
        self.broker(node).coordinator_epochs.insert(topic_partition.clone(), epoch);
        let newest = self.coordinator_epochs.entry(topic_partition).or_default();
        *newest = epoch.max(*newest);
    }

    /// Whether the node still leads any partition of a coordinator's topic that has a newer leader. As in Apache Kafka,
    /// it then responds from its old state. This excuses all its responses, not only those of that partition.
    fn is_deposed(&self, node: NodeId, topic: &str) -> bool {
        let mut epochs = self.brokers.get(&node).into_iter().flat_map(|broker| &broker.coordinator_epochs);
        epochs.any(|(partition, epoch)| partition.0 == topic && self.coordinator_epochs[partition] > *epoch)
    }

    /// The greatest start that a replica of this partition is known to have.
    pub fn log_start(&self, topic: &str, partition: i32) -> i64 {
        self.brokers.values().map(|broker| broker.log_start(topic, partition)).max().unwrap_or(0)
    }

    /// The acknowledged records of all existing topics.
    pub fn acknowledged(&self) -> impl Iterator<Item = (TopicAndPartition, &BTreeMap<i64, Bytes>)> {
        self.acknowledged.iter().filter_map(|((id, partition), records)| {
            let name = self.topics.name(*id).filter(|name| self.topics.id(name) == Some(*id))?;
            Some(((name.to_owned(), *partition), records))
        })
    }

    /// Checks the topics of a running node.
    pub fn check_topics(&mut self, node: NodeId, topics: &[TopicView]) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let current: BTreeSet<Uuid> = topics.iter().map(|topic| topic.id).collect();
        let missing: Vec<Uuid> = self.broker(node).topics.difference(&current).copied().collect();
        for id in missing {
            let name = self.topics.name(id).unwrap_or_default().to_owned();
            self.remove_topic(node, &name, id);
            if !self.topics.changes(&name).deleted {
                let details = format!("nobody deleted the topic {name}, but it is missing");
                broken.push(("6: acknowledged records are kept", details));
            }
        }
        for topic in topics {
            self.add_topic(node, &topic.name, topic.id);
            for partition in &topic.partitions {
                let index = partition.partition;
                let epoch = partition.leader_epoch;
                let broker = self.broker(node);
                broken.extend(broker.check_leader_epoch(&topic.name, (topic.id, index), epoch));
                let Some(log) = partition.log.as_ref().filter(|_| partition.leader == node.0) else { continue };
                broker.has_followers |= partition.replicas.len() > 1;
                broker.record_high_watermark(&topic.name, index, log.high_watermark);
                broker.record_log_start(&topic.name, index, log.start_offset);
                let deleted = self.deleted_before(node, (topic.id, index));
                if log.start_offset < deleted {
                    let details = format!(
                        "{}-{index} starts at {}, but its records before {deleted} were deleted",
                        topic.name, log.start_offset
                    );
                    broken.push(("49: deleted records stay deleted", details));
                }
            }
        }
        broken
    }

    /// Called when a broker reports a topic. The topic may replace an earlier one with the same name.
    pub fn add_topic(&mut self, node: NodeId, topic: &str, id: Uuid) {
        if self.broker(node).topics.insert(id) {
            self.broker(node).clear_topic(topic);
        }
        if self.topics.add(topic, id) {
            self.allow_lost_offsets(|(_, name, _)| name == topic);
        }
    }

    /// Called when a broker has deleted a topic. Groups may lose their offsets.
    pub fn remove_topic(&mut self, node: NodeId, topic: &str, id: Uuid) {
        self.broker(node).topics.remove(&id);
        self.broker(node).clear_topic(topic);
        if self.topics.remove(topic, id) {
            self.allow_lost_offsets(|(_, name, _)| name == topic);
        }
    }

    /// Checks the groups of a running node. `now` and `wall` are readings of the node's clock.
    pub fn check_groups(&mut self, now: Instant, wall: WallTime, view: &NodeView) -> Vec<BrokenInvariant> {
        let broker = self.brokers.entry(view.node_id).or_insert_with(|| BrokerState::new(self.offsets_retention));
        broker.groups.check_groups(now, wall, view, &self.topics)
    }

    /// Called when offsets of a group expire or are deleted.
    pub fn on_offsets_deleted(&mut self, group: &str) {
        self.allow_lost_offsets(|(name, ..)| name == group);
    }

    pub fn remove_connection(&mut self, conn: ConnId) {
        self.pending.retain(|(other, _), _| *other != conn);
        self.appended.retain(|(other, _), _| *other != conn);
    }

    /// A crash may bring deleted records back. The response to DeleteRecords does not wait for the store: like Apache
    /// Kafka, the node writes the log starts once a minute.
    pub fn on_crash(&mut self) {
        self.deletions.clear();
    }

    pub fn on_broker_inactive(&mut self, node: NodeId) {
        self.once_inactive.insert(node);
    }

    /// As in Apache Kafka, DeleteRecords does not wait for an inactive replica. If that replica is elected before it
    /// has fetched again, the records come back.
    pub fn on_leader_elected(&mut self, node: NodeId, topic: &str, partition: i32, log_start: i64) {
        let Some(key) = self.topics.id(topic).map(|id| (id, partition)) else { return };
        if let Some(&deletion) = self.deletions.get(&key).filter(|deletion| self.may_have_missed(node, deletion)) {
            self.deletions.insert(key, Deletion { before: deletion.before.min(log_start), leader: node });
        }
    }

    /// The offset before which a leader must have no records. A deposed leader may not have heard of the deletion.
    fn deleted_before(&self, node: NodeId, partition: PartitionId) -> i64 {
        let deletion = self.deletions.get(&partition).filter(|deletion| !self.may_have_missed(node, deletion));
        deletion.map_or(0, |deletion| deletion.before)
    }

    fn may_have_missed(&self, node: NodeId, deletion: &Deletion) -> bool {
        node != deletion.leader && self.once_inactive.contains(&node)
    }

    /// Called when a node stops or crashes. Its connections are closed next.
    pub fn clear_node_state(&mut self, node: NodeId) {
        self.current_request = None;
        self.broker(node).clear_memory();
    }

    /// The name of a topic in a request. Newer request versions contain only the topic's id.
    fn topic_name(&self, name: &str, id: [u8; 16]) -> String {
        match name {
            "" => self.topics.name(Uuid(id)).unwrap_or_default().to_owned(),
            name => name.to_owned(),
        }
    }

    /// Older request versions contain only the topic's name.
    fn topic_id(&self, name: &str, id: [u8; 16]) -> Option<Uuid> {
        match name {
            "" => Some(Uuid(id)),
            name => self.topics.id(name),
        }
    }

    fn check_producer_id(&mut self, response: &InitProducerIdResponse) -> Option<BrokenInvariant> {
        let is_new = response.error_code == 0 && response.producer_epoch == 0;
        (is_new && !self.producer_ids.insert(response.producer_id))
            .then(|| ("29: producer ids are unique", format!("{} was returned twice", response.producer_id)))
    }

    fn on_records_deleted(&mut self, leader: NodeId, response: &DeleteRecordsResponse) {
        for topic in &response.topics {
            let Some(id) = self.topics.id(topic.name.as_str()) else { continue };
            // A broker that is behind still has an earlier topic with this name.
            if !self.broker(leader).topics.contains(&id) {
                continue;
            }
            for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                let key = (id, partition.partition_index);
                let before = partition.low_watermark.max(self.deleted_before(leader, key));
                self.deletions.insert(key, Deletion { before, leader });
            }
        }
    }
}

/// A successful DeleteRecords request.
#[derive(Clone, Copy)]
struct Deletion {
    before: i64,
    /// A broker that is known to have deleted the records.
    leader: NodeId,
}

struct EncodedResponse<'a> {
    api: ApiKey,
    version: i16,
    frame: &'a Bytes,
}

impl EncodedResponse<'_> {
    fn decode<S: KafkaResponse>(&self) -> Result<S, BrokenInvariant> {
        match decode_response(self.frame.clone(), self.version) {
            Ok((_, response)) => Ok(response),
            Err(_) => {
                let details = format!("a {} response of version {} cannot be decoded", self.api.name(), self.version);
                Err(("all responses can be decoded", details))
            }
        }
    }
}

/// The owned partitions in a cooperative member's subscription.
fn claim(request: &JoinGroupRequest) -> Claim {
    let mut protocols = request.protocols.iter();
    let cooperative = protocols.find(|protocol| &*protocol.name == Assignor::CooperativeSticky.name());
    let subscription =
        cooperative.and_then(|protocol| Subscription::decode(&protocol.metadata).ok()).unwrap_or_default();
    Claim { generation: subscription.generation, owned: subscription.owned }
}
