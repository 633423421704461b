//! The admin client. Each call sends one request to the responsible broker, and retries temporary errors.

mod acls;
mod messages;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use core::time::Duration;
use shore_base::Instant;
use shore_wire::messages::{
    AlterConfigsResponse, AlterPartitionReassignmentsResponse, CreateAclsResponse, CreatePartitionsResponse,
    CreateTopicsResponse, DeleteAclsResponse, DeleteGroupsRequest, DeleteGroupsResponse, DeleteRecordsResponse,
    DeleteTopicsResponse, DescribeAclsResponse, DescribeClusterRequest, DescribeClusterResponse,
    DescribeConfigsResponse, DescribeGroupsRequest, DescribeGroupsResponse, ElectLeadersResponse,
    FindCoordinatorRequest, IncrementalAlterConfigsResponse, KafkaMessage, KafkaRequest, LeaveGroupResponse,
    ListGroupsRequest, ListGroupsResponse, ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    MetadataResponse, OffsetCommitResponse, OffsetFetchResponse, StrBytes,
};

pub use self::acls::Acl;
use self::acls::{create_acls, delete_acls, describe_acls};
use self::messages::{
    LAST_COMMIT_VERSION_BY_NAME, LAST_SINGLE_GROUP_VERSION, TOPIC, alter_configs, alter_offsets, create_partitions,
    create_topics, decode_result, delete_records, delete_topics, describe_configs, describe_topics, elect_leader,
    fetch_offsets, list_offsets, reassign, remove_members, replace_configs, retriable_code,
};
use crate::cluster::{Cluster, TopicPartition};
use crate::config::ClientConfig;
use crate::consumer::Isolation;
use crate::coordinator::{CoordinatorType, decode_coordinator, find_coordinator};
use crate::error::{ClientError, is_retriable, is_stale_metadata};
use crate::io::{Input, Output};
use crate::network::{Network, NetworkEvent, Reports, Target};

/// Identifies a call and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId(pub u64);

/// A topic to create. -1 as `partitions` or `replication` means the broker's default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    pub name: String,
    pub partitions: i32,
    pub replication: i16,
    /// The brokers of each partition. If empty, the controller chooses them.
    pub replicas: Vec<(i32, Vec<i32>)>,
    pub configs: BTreeMap<String, String>,
}

/// A call of the admin client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminCall {
    CreateTopics {
        topics: Vec<NewTopic>,
        validate_only: bool,
    },
    DeleteTopics {
        names: Vec<String>,
    },
    /// Adds partitions, up to `total`.
    CreatePartitions {
        topic: String,
        total: i32,
        /// The brokers of each new partition. If empty, the controller chooses them.
        replicas: Vec<Vec<i32>>,
        validate_only: bool,
    },
    /// Deletes all records before `offset`. -1 means the high watermark.
    DeleteRecords {
        partition: TopicPartition,
        offset: i64,
    },
    /// Moves partitions to other brokers. The first one becomes the preferred leader.
    Reassign {
        partitions: Vec<(TopicPartition, Vec<i32>)>,
    },
    /// Elects the preferred replica. With `unclean`, elects any running replica of a partition without a leader.
    ElectLeader {
        partition: TopicPartition,
        unclean: bool,
    },
    /// Sets configs. `None` removes an override.
    AlterTopicConfigs {
        topic: String,
        configs: BTreeMap<String, Option<String>>,
    },
    /// Sets these configs, and removes all other overrides.
    ReplaceConfigs {
        resource: ConfigResource,
        configs: BTreeMap<String, String>,
        validate_only: bool,
    },
    DescribeConfigs {
        resource: ConfigResource,
    },
    CreateAcls(Vec<Acl>),
    DescribeAcls(Acl),
    DeleteAcls(Vec<Acl>),
    ListReassignments,
    DescribeCluster,
    /// Describes these topics, or all of them. With `creates`, missing topics are auto-created, as for a producer.
    DescribeTopics {
        names: Option<Vec<String>>,
        creates: bool,
    },
    DescribeGroup {
        group: String,
    },
    /// Lists the groups that a broker coordinates.
    ListGroups {
        broker: i32,
    },
    DeleteGroup {
        group: String,
    },
    /// Removes members from a group, without waiting until their sessions expire.
    RemoveMembers {
        group: String,
        members: Vec<String>,
    },
    /// Returns the committed offsets of these partitions, or of all.
    FetchGroupOffsets {
        group: String,
        partitions: Option<Vec<TopicPartition>>,
    },
    /// Commits offsets for a group without members.
    AlterGroupOffsets {
        group: String,
        offsets: BTreeMap<TopicPartition, i64>,
    },
    /// Finds offsets by `timestamp`: -2 for the first offset, -1 for the end, otherwise the first record at or after
    /// this time in milliseconds.
    ListOffsets {
        partitions: Vec<TopicPartition>,
        timestamp: i64,
        isolation: Isolation,
    },
}

/// The time limits of a call.
#[derive(Clone, Copy, Debug)]
pub struct CallOptions {
    /// How long the cluster may take to create, change or delete something.
    pub timeout: Duration,
    /// After this time, the call stops retrying and returns the last response.
    pub retry_for: Duration,
}

/// A topic or a broker, whose configs a call reads or changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigResource {
    /// The number in Kafka's protocol, such as 2 for a topic and 4 for a broker.
    pub kind: i8,
    /// The name of the topic, or the id of the broker.
    pub name: String,
}

/// The result of a call: the broker's response, which may contain errors for individual topics or groups.
#[derive(Clone, Debug, PartialEq)]
pub enum AdminResult {
    CreateTopics(CreateTopicsResponse),
    DeleteTopics(DeleteTopicsResponse),
    CreatePartitions(CreatePartitionsResponse),
    DeleteRecords(DeleteRecordsResponse),
    Reassign(AlterPartitionReassignmentsResponse),
    ElectLeader(ElectLeadersResponse),
    AlterConfigs(IncrementalAlterConfigsResponse),
    ReplaceConfigs(AlterConfigsResponse),
    DescribeAcls(DescribeAclsResponse),
    CreateAcls(CreateAclsResponse),
    DeleteAcls(DeleteAclsResponse),
    RemoveMembers(LeaveGroupResponse),
    ListReassignments(ListPartitionReassignmentsResponse),
    DescribeConfigs(DescribeConfigsResponse),
    DescribeCluster(DescribeClusterResponse),
    DescribeTopics(MetadataResponse),
    DescribeGroup(DescribeGroupsResponse),
    ListGroups(ListGroupsResponse),
    DeleteGroup(DeleteGroupsResponse),
    FetchGroupOffsets(OffsetFetchResponse),
    AlterGroupOffsets(OffsetCommitResponse),
    /// Offset and timestamp, or an error code.
    ListOffsets(BTreeMap<TopicPartition, Result<(i64, i64), i16>>),
}

#[derive(Clone, Debug, PartialEq)]
pub struct AdminEvent {
    pub call: CallId,
    pub result: Result<AdminResult, ClientError>,
}

/// An admin client. See the [crate documentation](crate) on how to drive it.
#[derive(Clone)]
pub struct Admin {
    network: Network<Purpose>,
    calls: BTreeMap<CallId, PendingCall>,
    events: VecDeque<AdminEvent>,
    next_call: u64,
    now: Instant,
    needs_pump: bool,
}

/// `default.api.timeout.ms`.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// A call that has not finished.
#[derive(Clone, Debug)]
struct PendingCall {
    call: AdminCall,
    timeout_ms: i32,
    retry_until: Instant,
    deadline: Instant,
    attempts: u32,
    not_before: Instant,
    /// How many requests of this call are in flight.
    in_flight: u32,
    /// The coordinator of the group that the call is about.
    coordinator: Option<i32>,
    offsets: BTreeMap<TopicPartition, Result<(i64, i64), i16>>,
}

#[derive(Clone, Debug)]
enum Purpose {
    Coordinator(CallId),
    Call(CallId),
}

impl Admin {
    pub fn new(config: ClientConfig) -> Self {
        Self {
            network: Network::new(config, "admin network"),
            calls: BTreeMap::new(),
            events: VecDeque::new(),
            next_call: 0,
            now: Instant::ZERO,
            needs_pump: false,
        }
    }

    pub fn call(&mut self, now: Instant, call: AdminCall) -> CallId {
        self.call_with(now, call, CallOptions { timeout: Duration::from_secs(30), retry_for: CALL_TIMEOUT })
    }

    pub fn call_with(&mut self, now: Instant, call: AdminCall, options: CallOptions) -> CallId {
        self.now = now;
        self.needs_pump = true;
        let id = CallId(self.next_call);
        self.next_call += 1;
        for tp in partitions_of(&call) {
            self.network.track_topic(&tp.topic);
        }
        let pending = PendingCall {
            call,
            timeout_ms: options.timeout.as_millis() as i32,
            retry_until: now + options.retry_for,
            deadline: now + CALL_TIMEOUT.max(options.timeout).max(options.retry_for),
            attempts: 0,
            not_before: now,
            in_flight: 0,
            coordinator: None,
            offsets: BTreeMap::new(),
        };
        self.calls.insert(id, pending);
        id
    }

    pub fn cluster(&self) -> &Cluster {
        &self.network.cluster
    }

    pub fn reports(&mut self) -> &mut Reports {
        &mut self.network.reports
    }

    /// How many calls have no result yet.
    pub fn pending_calls(&self) -> usize {
        self.calls.len()
    }

    pub fn close(&mut self, now: Instant) {
        self.now = now;
        self.calls.clear();
        self.network.close();
    }

    pub fn handle(&mut self, now: Instant, input: Input) {
        self.now = now;
        self.network.handle(now, input);
        while let Some(event) = self.network.next_event() {
            match event {
                NetworkEvent::Disconnected(target) => self.mark_coordinator_unknown(target),
                NetworkEvent::ClusterChanged => {}
                NetworkEvent::Response { purpose: Purpose::Coordinator(id), version, frame } => {
                    self.handle_coordinator(id, version, frame);
                }
                NetworkEvent::Response { purpose: Purpose::Call(id), version, frame } => {
                    self.handle_response(id, version, frame);
                }
                NetworkEvent::Failed { purpose: Purpose::Coordinator(id) | Purpose::Call(id) } => {
                    if let Some(pending) = self.calls.get_mut(&id) {
                        pending.in_flight = pending.in_flight.saturating_sub(1);
                    }
                    self.retry_later(id);
                }
            }
        }
        self.needs_pump = true;
    }

    pub fn poll(&mut self) -> Option<Output<AdminEvent>> {
        if core::mem::take(&mut self.needs_pump) {
            self.pump();
        }
        self.network.poll(&mut self.events)
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let deadlines = self.calls.values().map(|pending| (pending.deadline, "default.api.timeout.ms"));
        let retries = self.calls.values().filter(|pending| pending.in_flight == 0 && pending.not_before > self.now);
        let retries = retries.map(|pending| (pending.not_before, "retry a call"));
        deadlines.chain(retries).chain(self.network.next_wake()).min_by_key(|(due, _)| *due)
    }

    fn pump(&mut self) {
        self.network.fetch_metadata_if_needed(self.now);
        let ids: Vec<CallId> = self.calls.keys().copied().collect();
        for id in ids {
            let pending = &self.calls[&id];
            if pending.deadline <= self.now {
                self.finish(id, Err(ClientError::Timeout("default.api.timeout.ms")));
            } else if pending.in_flight == 0 && pending.not_before <= self.now {
                self.send_request(id);
            }
        }
    }

    /// Sends the next request of a call, if the responsible broker is ready.
    fn send_request(&mut self, id: CallId) {
        let timeout_ms = self.calls[&id].timeout_ms;
        let sent = match self.calls[&id].call.clone() {
            AdminCall::CreateTopics { topics, validate_only } => {
                self.send_to_any(id, |_| create_topics(&topics, validate_only, timeout_ms))
            }
            AdminCall::DeleteTopics { names } => {
                self.send_to_any(id, |version| delete_topics(&names, version, timeout_ms))
            }
            AdminCall::CreatePartitions { topic, total, replicas, validate_only } => {
                self.send_to_any(id, |_| create_partitions(&topic, total, &replicas, validate_only, timeout_ms))
            }
            AdminCall::DeleteRecords { partition, offset } => self.delete_records(id, &partition, offset, timeout_ms),
            AdminCall::Reassign { partitions } => self.send_to_any(id, |_| reassign(&partitions, timeout_ms)),
            AdminCall::ElectLeader { partition, unclean } => {
                self.send_to_any(id, |_| elect_leader(&partition, unclean, timeout_ms))
            }
            AdminCall::AlterTopicConfigs { topic, configs } => {
                self.send_to_any(id, |_| alter_configs(TOPIC, &topic, &configs))
            }
            AdminCall::ReplaceConfigs { resource, configs, validate_only } => {
                self.send_config_request(id, &resource, |_| replace_configs(&resource, &configs, validate_only))
            }
            AdminCall::DescribeConfigs { resource } => {
                self.send_config_request(id, &resource, |_| describe_configs(&resource))
            }
            AdminCall::CreateAcls(acls) => self.send_to_any(id, |_| create_acls(&acls)),
            AdminCall::DescribeAcls(filter) => self.send_to_any(id, |_| describe_acls(&filter)),
            AdminCall::DeleteAcls(filters) => self.send_to_any(id, |_| delete_acls(&filters)),
            AdminCall::RemoveMembers { group, members } => {
                self.send_to_coordinator(id, &group, i16::MAX, |_| remove_members(&group, &members))
            }
            AdminCall::ListReassignments => self.send_to_any(id, |_| {
                let mut request = ListPartitionReassignmentsRequest::default();
                request.timeout_ms = timeout_ms;
                request
            }),
            AdminCall::DescribeCluster => self.send_to_any(id, |_| DescribeClusterRequest::default()),
            AdminCall::DescribeTopics { names, creates } => {
                self.send_to_any(id, |_| describe_topics(names.as_deref(), creates))
            }
            AdminCall::ListGroups { broker } => {
                self.send_to(id, Target::Broker(broker), |_| ListGroupsRequest::default())
            }
            AdminCall::DeleteGroup { group } => self.send_to_coordinator(id, &group, i16::MAX, |_| {
                let mut request = DeleteGroupsRequest::default();
                request.groups_names = vec![StrBytes::from(group.as_str())];
                request
            }),
            AdminCall::FetchGroupOffsets { group, partitions } => {
                let request = |_| fetch_offsets(&group, partitions.as_deref());
                self.send_to_coordinator(id, &group, LAST_SINGLE_GROUP_VERSION, request)
            }
            AdminCall::DescribeGroup { group } => self.send_to_coordinator(id, &group, i16::MAX, |_| {
                let mut request = DescribeGroupsRequest::default();
                request.groups = vec![StrBytes::from(group.as_str())];
                request
            }),
            AdminCall::AlterGroupOffsets { group, offsets } => {
                self.send_to_coordinator(id, &group, LAST_COMMIT_VERSION_BY_NAME, |_| alter_offsets(&group, &offsets))
            }
            AdminCall::ListOffsets { partitions, timestamp, isolation } => {
                self.list_offsets(id, &partitions, timestamp, isolation)
            }
        };
        if let Err(error) = sent {
            self.finish(id, Err(error));
        }
    }

    fn send_to_any<M: KafkaRequest>(&mut self, id: CallId, request: impl Fn(i16) -> M) -> Result<(), ClientError> {
        match self.network.any_ready_target(self.now) {
            Some(target) => self.send_to(id, target, request),
            None => Ok(()),
        }
    }

    fn send_to<M: KafkaRequest>(
        &mut self,
        id: CallId,
        target: Target,
        request: impl Fn(i16) -> M,
    ) -> Result<(), ClientError> {
        self.send_with_max_version(id, target, i16::MAX, request)
    }

    /// Sends a request in a version up to `max_version` to the coordinator of a group, or looks up the coordinator
    /// first.
    fn send_to_coordinator<M: KafkaRequest>(
        &mut self,
        id: CallId,
        group: &str,
        max_version: i16,
        request: impl Fn(i16) -> M,
    ) -> Result<(), ClientError> {
        match self.calls[&id].coordinator {
            None => self.find_coordinator(id, group),
            Some(node) => self.send_with_max_version(id, Target::Broker(node), max_version, request),
        }
    }

    /// Sends a config request. A request for a broker's configs must go to that broker.
    fn send_config_request<M: KafkaRequest>(
        &mut self,
        id: CallId,
        resource: &ConfigResource,
        request: impl Fn(i16) -> M,
    ) -> Result<(), ClientError> {
        match resource.name.parse() {
            Ok(broker) if resource.kind != TOPIC => self.send_to(id, Target::Broker(broker), request),
            _ => self.send_to_any(id, request),
        }
    }

    /// Sends a request in a version up to `max_version`.
    fn send_with_max_version<M: KafkaRequest>(
        &mut self,
        id: CallId,
        target: Target,
        max_version: i16,
        request: impl Fn(i16) -> M,
    ) -> Result<(), ClientError> {
        if !self.network.ensure_ready(self.now, target) {
            return Ok(());
        }
        let version = self.network.version::<M>(target, max_version).ok_or(ClientError::Unsupported(M::NAME))?;
        self.network.send(self.now, target, version, &request(version), Purpose::Call(id))?;
        if let Some(pending) = self.calls.get_mut(&id) {
            pending.in_flight += 1;
        }
        Ok(())
    }

    fn find_coordinator(&mut self, id: CallId, group: &str) -> Result<(), ClientError> {
        let Some(target) = self.network.any_ready_target(self.now) else { return Ok(()) };
        let version = self.network.version::<FindCoordinatorRequest>(target, 6);
        let version = version.ok_or(ClientError::Unsupported(FindCoordinatorRequest::NAME))?;
        let request = find_coordinator(CoordinatorType::Group, StrBytes::from(group), version);
        self.network.send(self.now, target, version, &request, Purpose::Coordinator(id))?;
        if let Some(pending) = self.calls.get_mut(&id) {
            pending.in_flight += 1;
        }
        Ok(())
    }

    fn delete_records(
        &mut self,
        id: CallId,
        tp: &TopicPartition,
        offset: i64,
        timeout_ms: i32,
    ) -> Result<(), ClientError> {
        match self.network.cluster.leader(&tp.topic, tp.partition).map(|partition| partition.leader) {
            Some(leader) => self.send_to(id, Target::Broker(leader), |_| delete_records(tp, offset, timeout_ms)),
            None => {
                self.network.refresh_metadata();
                self.network.fetch_metadata_if_needed(self.now);
                Ok(())
            }
        }
    }

    fn list_offsets(
        &mut self,
        id: CallId,
        partitions: &[TopicPartition],
        timestamp: i64,
        isolation: Isolation,
    ) -> Result<(), ClientError> {
        let resolved = &self.calls[&id].offsets;
        let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        for tp in partitions.iter().filter(|tp| !resolved.contains_key(tp)) {
            match self.network.cluster.leader(&tp.topic, tp.partition) {
                Some(partition) => by_leader.entry(partition.leader).or_default().push(tp.clone()),
                None => self.network.refresh_metadata(),
            }
        }
        self.network.fetch_metadata_if_needed(self.now);
        for (leader, partitions) in by_leader {
            self.send_to(id, Target::Broker(leader), |version| {
                list_offsets(&partitions, timestamp, isolation, version)
            })?;
        }
        Ok(())
    }

    fn handle_coordinator(&mut self, id: CallId, version: i16, frame: Bytes) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        pending.in_flight = 0;
        match decode_coordinator(version, frame) {
            Ok((0, node)) => pending.coordinator = Some(node),
            Ok((code, _)) if is_retriable(code) => self.retry_later(id),
            Ok((code, _)) => self.finish(id, Err(ClientError::from_code(code))),
            Err(error) => self.finish(id, Err(error)),
        }
    }

    fn handle_response(&mut self, id: CallId, version: i16, frame: Bytes) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        pending.in_flight -= 1;
        match decode_result(&pending.call, version, frame) {
            Err(error) => self.finish(id, Err(error)),
            Ok(AdminResult::ListOffsets(found)) => self.handle_offsets(id, found),
            Ok(result) => match retriable_code(&pending.call, &result).filter(|_| self.now < pending.retry_until) {
                Some(code) => {
                    pending.coordinator = None;
                    if is_stale_metadata(code) {
                        self.network.refresh_metadata();
                    }
                    self.retry_later(id);
                }
                None => self.finish(id, Ok(result)),
            },
        }
    }

    fn handle_offsets(&mut self, id: CallId, found: BTreeMap<TopicPartition, Result<(i64, i64), i16>>) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        let AdminCall::ListOffsets { partitions, .. } = &pending.call else { return };
        pending
            .offsets
            .extend(found.into_iter().filter(|(_, offset)| !matches!(offset, Err(code) if is_retriable(*code))));
        if partitions.iter().all(|tp| pending.offsets.contains_key(tp)) {
            let offsets = core::mem::take(&mut pending.offsets);
            self.finish(id, Ok(AdminResult::ListOffsets(offsets)));
        } else if pending.in_flight == 0 {
            self.network.refresh_metadata();
            self.retry_later(id);
        }
    }

    /// After a disconnect, the coordinator may have moved to another broker.
    fn mark_coordinator_unknown(&mut self, target: Target) {
        for pending in self.calls.values_mut() {
            pending.coordinator.take_if(|node| target == Target::Broker(*node));
        }
    }

    fn retry_later(&mut self, id: CallId) {
        let Some(pending) = self.calls.get_mut(&id) else { return };
        pending.attempts += 1;
        pending.not_before = self.now + self.network.backoff(pending.attempts);
    }

    fn finish(&mut self, call: CallId, result: Result<AdminResult, ClientError>) {
        self.calls.remove(&call);
        self.events.push_back(AdminEvent { call, result });
    }
}

/// The partitions whose leaders handle the call.
fn partitions_of(call: &AdminCall) -> &[TopicPartition] {
    match call {
        AdminCall::ListOffsets { partitions, .. } => partitions,
        AdminCall::DeleteRecords { partition, .. } => core::slice::from_ref(partition),
        _ => &[],
    }
}
