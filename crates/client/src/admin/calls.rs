//! Builds common calls. An owner can change their fields, or build any other [`Call`] itself.

use bytes::Bytes;
use shore_wire::message;
use shore_wire::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use shore_wire::messages::create_acls_request::AclCreation;
use shore_wire::messages::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use shore_wire::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::delete_acls_request::DeleteAclsFilter;
use shore_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::describe_producers_request::TopicRequest;
use shore_wire::messages::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use shore_wire::messages::elect_leaders_request::TopicPartitions;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::metadata_request::MetadataRequestTopic;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use shore_wire::messages::offset_fetch_request::OffsetFetchRequestTopic;
use shore_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use shore_wire::messages::*;
use shore_wire::security::acl::{self, Acl, Operation, PatternType, Permission, ResourceType};
use shore_wire::security::scram::ScramMechanism;
use shore_wire::security::{Entropy, Password};

use super::{Call, Route};
use crate::cluster::TopicPartition;
use crate::consumer::Isolation;

/// The timestamp with which ListOffsets finds the log start offset.
pub const EARLIEST: i64 = -2;
/// The timestamp with which ListOffsets finds the end of a log.
pub const LATEST: i64 = -1;

/// How long the cluster may take for a change.
pub const TIMEOUT_MS: i32 = 30_000;

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    pub name: String,
    /// -1 for the broker's default.
    pub partitions: i32,
    /// -1 for the broker's default.
    pub replication: i16,
    /// The brokers of each partition. If empty, the controller chooses them.
    pub replicas: Vec<(i32, Vec<i32>)>,
    /// Overrides, as pairs of name and value.
    pub configs: Vec<(String, String)>,
}

/// Something that has configs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigResource {
    /// The number of the resource type in Kafka's protocol.
    pub kind: i8,
    /// For a broker, its id. An empty name means the defaults of all brokers.
    pub name: String,
}

/// Selects ACLs. The numbers are codes of the protocol, or [`acl::ANY`]. `None` matches every value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclFilter {
    pub resource_type: i8,
    pub resource_name: Option<String>,
    /// Can also be [`acl::MATCH`].
    pub pattern_type: i8,
    pub principal: Option<String>,
    pub host: Option<String>,
    pub operation: i8,
    pub permission: i8,
}

impl AclFilter {
    /// Matches all ACLs.
    pub const ANY: Self = Self {
        resource_type: acl::ANY,
        resource_name: None,
        pattern_type: acl::ANY,
        principal: None,
        host: None,
        operation: acl::ANY,
        permission: acl::ANY,
    };
}

impl From<&Acl> for AclFilter {
    /// Matches only this ACL.
    fn from(acl: &Acl) -> Self {
        Self {
            resource_type: acl.resource_type.code(),
            resource_name: Some(acl.resource_name.clone()),
            pattern_type: acl.pattern_type.code(),
            principal: Some(acl.principal.clone()),
            host: Some(acl.host.clone()),
            operation: acl.operation.code(),
            permission: acl.permission.code(),
        }
    }
}

impl NewTopic {
    /// Uses the broker's defaults for everything else.
    pub fn new(name: impl Into<String>, partitions: i32) -> Self {
        Self { name: name.into(), partitions, replication: -1, replicas: Vec::new(), configs: Vec::new() }
    }
}

impl ConfigResource {
    /// The resource name is a topic.
    pub const TOPIC: i8 = 2;
    /// The resource name is a broker id, or empty for the defaults of all brokers.
    pub const BROKER: i8 = 4;
    /// The log levels of the broker whose id is the resource name.
    pub const BROKER_LOGGER: i8 = 8;
    /// The resource name is a subscription to client metrics (KIP-714).
    pub const CLIENT_METRICS: i8 = 16;
    /// The resource name is a group id.
    pub const GROUP: i8 = 32;

    /// `kind` is one of the constants of this type.
    pub fn new(kind: i8, name: impl Into<String>) -> Self {
        Self { kind, name: name.into() }
    }

    /// Where to send config requests for this resource. Only a broker itself knows its configs.
    pub fn route(&self) -> Route {
        match self.name.parse() {
            Ok(broker) if matches!(self.kind, Self::BROKER | Self::BROKER_LOGGER) => Route::Broker(broker),
            _ => Route::AnyBroker,
        }
    }
}

/// Each topic succeeds or fails on its own.
pub fn create_topics(topics: Vec<NewTopic>) -> Call<CreateTopicsRequest> {
    let assignment =
        |(partition_index, broker_ids)| message!(CreatableReplicaAssignment { partition_index, broker_ids });
    let config = |(name, value): (String, String)| {
        message!(CreatableTopicConfig { name: name.into(), value: Some(value.into()) })
    };
    let topic = |topic: NewTopic| {
        message!(CreatableTopic {
            name: topic.name.into(),
            num_partitions: topic.partitions,
            replication_factor: topic.replication,
            assignments: topic.replicas.into_iter().map(assignment).collect(),
            configs: topic.configs.into_iter().map(config).collect(),
        })
    };
    let topics = topics.into_iter().map(topic).collect();
    Call::new(Route::Controller, message!(CreateTopicsRequest { topics, timeout_ms: TIMEOUT_MS }))
}

/// Each topic succeeds or fails on its own.
pub fn delete_topics(names: &[String]) -> Call<DeleteTopicsRequest> {
    let topic_names = names.iter().map(|name| name.as_str().into()).collect();
    Call::new(Route::Controller, message!(DeleteTopicsRequest { topic_names, timeout_ms: TIMEOUT_MS }))
}

/// Adds partitions, up to `count`. `replicas` has the brokers of each new partition, or is empty.
pub fn create_partitions(topic: &str, count: i32, replicas: Vec<Vec<i32>>) -> Call<CreatePartitionsRequest> {
    let assignment = |broker_ids| message!(CreatePartitionsAssignment { broker_ids });
    let assignments = (!replicas.is_empty()).then(|| replicas.into_iter().map(assignment).collect());
    let topics = vec![message!(CreatePartitionsTopic { name: topic.into(), count, assignments })];
    Call::new(Route::Controller, message!(CreatePartitionsRequest { topics, timeout_ms: TIMEOUT_MS }))
}

/// Describes these topics, or all of them. Does not create missing ones.
pub fn metadata(names: Option<&[String]>) -> Call<MetadataRequest> {
    let topic = |name: &String| message!(MetadataRequestTopic { name: Some(name.as_str().into()) });
    let topics = names.map(|names| names.iter().map(topic).collect());
    Call::new(Route::AnyBroker, message!(MetadataRequest { topics, allow_auto_topic_creation: false }))
}

/// Deletes all records before `offset`. -1 means the high watermark.
pub fn delete_records(tp: TopicPartition, offset: i64) -> Call<DeleteRecordsRequest> {
    let partitions = vec![message!(DeleteRecordsPartition { partition_index: tp.partition, offset })];
    let topics = vec![message!(DeleteRecordsTopic { name: tp.topic.as_str().into(), partitions })];
    Call::new(Route::Leader(tp), message!(DeleteRecordsRequest { topics, timeout_ms: TIMEOUT_MS }))
}

/// Appends an encoded batch as it is, with its producer id and sequence number.
pub fn produce(tp: TopicPartition, batch: Bytes) -> Call<ProduceRequest> {
    let partition_data = vec![message!(PartitionProduceData { index: tp.partition, records: Some(batch) })];
    let topic_data = vec![message!(TopicProduceData { name: tp.topic.as_str().into(), partition_data })];
    Call::new(Route::Leader(tp), message!(ProduceRequest { acks: -1, topic_data, timeout_ms: TIMEOUT_MS }))
}

/// Elects the preferred replicas of these partitions, or of all. An unclean election gives a partition without a leader
/// any running replica.
pub fn elect_leaders(partitions: Option<&[TopicPartition]>, is_unclean: bool) -> Call<ElectLeadersRequest> {
    let topic = |(topic, partitions)| message!(TopicPartitions { topic, partitions });
    let topic_partitions = partitions.map(|all| numbers_by_topic(all).map(topic).collect());
    let election_type = is_unclean.into();
    Call::new(
        Route::Controller,
        message!(ElectLeadersRequest { election_type, topic_partitions, timeout_ms: TIMEOUT_MS }),
    )
}

/// Moves partitions to other brokers, of which the first becomes the preferred leader. `None` cancels a move.
pub fn reassign(
    moves: impl IntoIterator<Item = (TopicPartition, Option<Vec<i32>>)>,
) -> Call<AlterPartitionReassignmentsRequest> {
    let partition = |partition_index, replicas| message!(ReassignablePartition { partition_index, replicas });
    let topics = by_topic(moves, partition).map(|(name, partitions)| message!(ReassignableTopic { name, partitions }));
    let request = message!(AlterPartitionReassignmentsRequest { topics: topics.collect(), timeout_ms: TIMEOUT_MS });
    Call::new(Route::Controller, request)
}

/// Lists the reassignments in progress, of all topics.
pub fn list_reassignments() -> Call<ListPartitionReassignmentsRequest> {
    Call::new(Route::Controller, message!(ListPartitionReassignmentsRequest { timeout_ms: TIMEOUT_MS }))
}

/// Asks for all configs of the resource, with their synonyms.
pub fn describe_configs(resource: &ConfigResource) -> Call<DescribeConfigsRequest> {
    let resources = vec![message!(DescribeConfigsResource {
        resource_type: resource.kind,
        resource_name: resource.name.as_str().into(),
        configuration_keys: None,
    })];
    Call::new(resource.route(), message!(DescribeConfigsRequest { resources, include_synonyms: true }))
}

/// Sets configs. `None` removes an override.
pub fn alter_configs(
    resource: &ConfigResource,
    changes: impl IntoIterator<Item = (String, Option<String>)>,
) -> Call<IncrementalAlterConfigsRequest> {
    const SET: i8 = 0;
    const DELETE: i8 = 1;
    let config = |(name, value): (String, Option<String>)| {
        let config_operation = if value.is_some() { SET } else { DELETE };
        message!(AlterableConfig { name: name.into(), config_operation, value: value.map(Into::into) })
    };
    let resources = vec![message!(AlterConfigsResource {
        resource_type: resource.kind,
        resource_name: resource.name.as_str().into(),
        configs: changes.into_iter().map(config).collect(),
    })];
    Call::new(resource.route(), message!(IncrementalAlterConfigsRequest { resources }))
}

/// Asks the coordinator for the group's state, members and assignments.
pub fn describe_group(group: &str) -> Call<DescribeGroupsRequest> {
    to_coordinator(group, message!(DescribeGroupsRequest { groups: vec![group.into()] }))
}

/// Also deletes the committed offsets. Fails while the group has members.
pub fn delete_group(group: &str) -> Call<DeleteGroupsRequest> {
    to_coordinator(group, message!(DeleteGroupsRequest { groups_names: vec![group.into()] }))
}

/// Returns the committed offsets of these partitions, or of all.
pub fn fetch_offsets(group: &str, partitions: Option<&[TopicPartition]>) -> Call<OffsetFetchRequest> {
    let topic = |(name, partition_indexes)| message!(OffsetFetchRequestTopic { name, partition_indexes });
    let topics = partitions.map(|all| numbers_by_topic(all).map(topic).collect());
    to_coordinator(group, message!(OffsetFetchRequest { group_id: group.into(), topics }))
}

/// Commits offsets for a group without members.
pub fn commit_offsets(
    group: &str,
    offsets: impl IntoIterator<Item = (TopicPartition, i64)>,
) -> Call<OffsetCommitRequest> {
    let partition = |partition_index, committed_offset| {
        message!(OffsetCommitRequestPartition {
            partition_index,
            committed_offset,
            committed_metadata: Some("".into())
        })
    };
    let topic = |(name, partitions)| message!(OffsetCommitRequestTopic { name, partitions });
    let topics = by_topic(offsets, partition).map(topic).collect();
    to_coordinator(
        group,
        message!(OffsetCommitRequest { group_id: group.into(), generation_id_or_member_epoch: -1, topics }),
    )
}

/// Deletes committed offsets.
pub fn delete_offsets(group: &str, partitions: impl IntoIterator<Item = TopicPartition>) -> Call<OffsetDeleteRequest> {
    let partition = |partition_index, ()| message!(OffsetDeleteRequestPartition { partition_index });
    let topics = by_topic(partitions.into_iter().map(|tp| (tp, ())), partition);
    let topics = topics.map(|(name, partitions)| message!(OffsetDeleteRequestTopic { name, partitions })).collect();
    to_coordinator(group, message!(OffsetDeleteRequest { group_id: group.into(), topics }))
}

/// Finds the first offset at or after `timestamp` in partitions that have the same leader.
pub fn list_offsets(partitions: &[TopicPartition], timestamp: i64, isolation: Isolation) -> Call<ListOffsetsRequest> {
    let partition = |partition_index, ()| message!(ListOffsetsPartition { partition_index, timestamp });
    let topics = by_topic(partitions.iter().map(|tp| (tp.clone(), ())), partition);
    let request = message!(ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation.code(),
        topics: topics.map(|(name, partitions)| message!(ListOffsetsTopic { name, partitions })).collect(),
        timeout_ms: TIMEOUT_MS,
    });
    Call::new(partitions.first().cloned().map_or(Route::AnyBroker, Route::Leader), request)
}

/// A fetch that does not wait for records. [`read_partition`](crate::consumer::read_partition) reads its response.
pub fn fetch(tp: TopicPartition, fetch_offset: i64, isolation: Isolation) -> Call<FetchRequest> {
    let partition = message!(FetchPartition { partition: tp.partition, fetch_offset, partition_max_bytes: 1 << 20 });
    let topics = vec![message!(FetchTopic { topic: tp.topic.as_str().into(), partitions: vec![partition] })];
    Call::new(Route::Leader(tp), message!(FetchRequest { isolation_level: isolation.code(), topics }))
}

/// Asks the leader for the state of the partition's idempotent and transactional producers.
pub fn describe_producers(tp: TopicPartition) -> Call<DescribeProducersRequest> {
    let topics = vec![message!(TopicRequest { name: tp.topic.as_str().into(), partition_indexes: vec![tp.partition] })];
    Call::new(Route::Leader(tp), message!(DescribeProducersRequest { topics }))
}

/// `id` is a transactional id.
pub fn describe_transaction(id: &str) -> Call<DescribeTransactionsRequest> {
    let request = message!(DescribeTransactionsRequest { transactional_ids: vec![id.into()] });
    Call::new(Route::TransactionCoordinator(id.to_owned()), request)
}

/// Routes any request to the coordinator of a group.
pub fn to_coordinator<R>(group: &str, request: R) -> Call<R> {
    Call::new(Route::GroupCoordinator(group.to_owned()), request)
}

/// For a group of the consumer protocol, which DescribeGroups does not know.
pub fn describe_consumer_group(group: &str) -> Call<ConsumerGroupDescribeRequest> {
    to_coordinator(group, message!(ConsumerGroupDescribeRequest { group_ids: vec![group.into()] }))
}

/// The state and the members of a share group.
pub fn describe_share_group(group: &str) -> Call<ShareGroupDescribeRequest> {
    to_coordinator(group, message!(ShareGroupDescribeRequest { group_ids: vec![group.into()] }))
}

/// The start offsets and the lag of a share group, for all its partitions.
pub fn describe_share_offsets(group: &str) -> Call<DescribeShareGroupOffsetsRequest> {
    let groups = vec![message!(DescribeShareGroupOffsetsRequestGroup { group_id: group.into(), topics: None })];
    to_coordinator(group, message!(DescribeShareGroupOffsetsRequest { groups }))
}

/// Each ACL succeeds or fails on its own. An ACL that exists is no error.
pub fn create_acls(acls: &[Acl]) -> Call<CreateAclsRequest> {
    let creation = |acl: &Acl| {
        message!(AclCreation {
            resource_type: acl.resource_type.code(),
            resource_name: acl.resource_name.as_str().into(),
            resource_pattern_type: acl.pattern_type.code(),
            principal: acl.principal.as_str().into(),
            host: acl.host.as_str().into(),
            operation: acl.operation.code(),
            permission_type: acl.permission.code(),
        })
    };
    Call::new(Route::Controller, message!(CreateAclsRequest { creations: acls.iter().map(creation).collect() }))
}

/// Deletes the ACLs that match any of the filters. A filter that matches nothing is no error.
pub fn delete_acls(filters: Vec<AclFilter>) -> Call<DeleteAclsRequest> {
    let filter = |filter: AclFilter| {
        message!(DeleteAclsFilter {
            resource_type_filter: filter.resource_type,
            resource_name_filter: filter.resource_name.map(Into::into),
            pattern_type_filter: filter.pattern_type,
            principal_filter: filter.principal.map(Into::into),
            host_filter: filter.host.map(Into::into),
            operation: filter.operation,
            permission_type: filter.permission,
        })
    };
    Call::new(Route::Controller, message!(DeleteAclsRequest { filters: filters.into_iter().map(filter).collect() }))
}

/// [`described_acls`] reads the response.
pub fn describe_acls(filter: AclFilter) -> Call<DescribeAclsRequest> {
    let request = message!(DescribeAclsRequest {
        resource_type_filter: filter.resource_type,
        resource_name_filter: filter.resource_name.map(Into::into),
        pattern_type_filter: filter.pattern_type,
        principal_filter: filter.principal.map(Into::into),
        host_filter: filter.host.map(Into::into),
        operation: filter.operation,
        permission_type: filter.permission,
    });
    Call::new(Route::AnyBroker, request)
}

/// The ACLs of a response, without those with a code that this version does not define.
pub fn described_acls(response: &DescribeAclsResponse) -> Vec<Acl> {
    let mut acls = Vec::new();
    for resource in &response.resources {
        acls.extend(resource.acls.iter().filter_map(|entry| {
            Some(Acl {
                resource_type: ResourceType::from_code(resource.resource_type)?,
                resource_name: resource.resource_name.to_string(),
                pattern_type: PatternType::from_code(resource.pattern_type)?,
                principal: entry.principal.to_string(),
                host: entry.host.to_string(),
                operation: Operation::from_code(entry.operation)?,
                permission: Permission::from_code(entry.permission_type)?,
            })
        }));
    }
    acls
}

/// Creates or replaces a user's credential. Kafka accepts only one change for each user in a request.
pub fn set_scram_credential(
    user: &str,
    mechanism: ScramMechanism,
    password: &Password,
    iterations: i32,
    entropy: &mut Entropy,
) -> Call<AlterUserScramCredentialsRequest> {
    let salt = entropy.next_nonce().into_bytes();
    let upsertions = vec![message!(ScramCredentialUpsertion {
        name: user.into(),
        mechanism: mechanism.code(),
        iterations,
        salted_password: mechanism.salt_password(password, &salt, iterations).into(),
        salt: salt.into(),
    })];
    Call::new(Route::Controller, message!(AlterUserScramCredentialsRequest { upsertions }))
}

/// Fails with RESOURCE_NOT_FOUND if the user has no such credential.
pub fn delete_scram_credential(user: &str, mechanism: ScramMechanism) -> Call<AlterUserScramCredentialsRequest> {
    let deletions = vec![message!(ScramCredentialDeletion { name: user.into(), mechanism: mechanism.code() })];
    Call::new(Route::Controller, message!(AlterUserScramCredentialsRequest { deletions }))
}

/// Sets quotas, or removes those without a value. `entity` has pairs of a type (`user`, `client-id` or `ip`) and a
/// name, which is `None` for the default.
pub fn alter_quotas(
    entity: &[(&str, Option<&str>)],
    changes: &[(&str, Option<f64>)],
) -> Call<AlterClientQuotasRequest> {
    let part = |&(kind, name): &(&str, Option<&str>)| {
        message!(EntityData { entity_type: kind.into(), entity_name: name.map(Into::into) })
    };
    let change = |&(key, value): &(&str, Option<f64>)| {
        message!(OpData { key: key.into(), value: value.unwrap_or_default(), remove: value.is_none() })
    };
    let entry =
        message!(EntryData { entity: entity.iter().map(part).collect(), ops: changes.iter().map(change).collect() });
    Call::new(Route::Controller, message!(AlterClientQuotasRequest { entries: vec![entry] }))
}

/// Groups the entries of a request by topic, as the protocol requires.
pub fn by_topic<T, P>(
    entries: impl IntoIterator<Item = (TopicPartition, T)>,
    partition: impl Fn(i32, T) -> P,
) -> impl Iterator<Item = (StrBytes, Vec<P>)> {
    let mut topics = std::collections::BTreeMap::<String, Vec<P>>::new();
    for (tp, value) in entries {
        topics.entry(tp.topic).or_default().push(partition(tp.partition, value));
    }
    topics.into_iter().map(|(name, partitions)| (name.into(), partitions))
}

fn numbers_by_topic(partitions: &[TopicPartition]) -> impl Iterator<Item = (StrBytes, Vec<i32>)> {
    by_topic(partitions.iter().map(|tp| (tp.clone(), ())), |number, ()| number)
}
