//! The results of admin calls, in the shapes that kafkajs returns.

use serde::Serialize;
use serde_bytes::ByteBuf;
use shore_client::consumer::read_partition;
use shore_client::{ClientError, Isolation, Outcome, Records, Response, TopicPartition};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use shore_wire::messages::describe_groups_response::DescribedGroupMember;
use shore_wire::messages::list_groups_response::ListedGroup as ListedGroupMessage;
use shore_wire::messages::metadata_response::MetadataResponseTopic;
use shore_wire::messages::*;
use tsify::Tsify;

use super::events::Failure;
use super::records;

pub fn convert_response(response: Response) -> Result<AdminCallResult, ClientError> {
    let fails_as_a_whole = |code: i16| match response.api {
        ApiKey::Fetch | ApiKey::DescribeProducers | ApiKey::ListTransactions | ApiKey::DescribeShareGroupOffsets => {
            true
        }
        ApiKey::DescribeAcls => true,
        ApiKey::ConsumerGroupDescribe | ApiKey::ShareGroupDescribe => code != ErrorCode::GroupIdNotFound.code(),
        _ => false,
    };
    if let Some(error) = response.first_error().filter(|error| fails_as_a_whole(error.code)) {
        return Err(ClientError::from_code(error.code));
    }
    Ok(match response.api {
        ApiKey::Metadata => AdminCallResult::Topics(convert_topics(response.into_message())),
        ApiKey::DescribeCluster => AdminCallResult::Cluster(convert_cluster(response.into_message())),
        ApiKey::DescribeConfigs => AdminCallResult::Configs(convert_configs(response.into_message())),
        ApiKey::ListPartitionReassignments => {
            AdminCallResult::Reassignments(convert_reassignments(response.into_message()))
        }
        ApiKey::ListGroups => AdminCallResult::Groups(convert_groups(response.into_message())),
        ApiKey::DescribeGroups => AdminCallResult::Group(convert_group(response.into_message())),
        ApiKey::ConsumerGroupDescribe => AdminCallResult::Memberships(convert_consumer_groups(response.into_message())),
        ApiKey::ShareGroupDescribe => AdminCallResult::Memberships(convert_share_groups(response.into_message())),
        ApiKey::DescribeShareGroupOffsets => {
            AdminCallResult::ShareOffsets(convert_share_offsets(response.into_message())?)
        }
        ApiKey::OffsetFetch => AdminCallResult::GroupOffsets(convert_group_offsets(response.into_message())),
        ApiKey::ListOffsets => AdminCallResult::Offsets(convert_offsets(response.into_message())),
        ApiKey::Fetch => AdminCallResult::Records(convert_records(response.into_message())?),
        ApiKey::DescribeProducers => AdminCallResult::Producers(convert_producers(response.into_message())),
        ApiKey::ListTransactions => {
            AdminCallResult::TransactionalIds(convert_transactional_ids(response.into_message()))
        }
        ApiKey::DescribeTransactions => AdminCallResult::Transactions(convert_transactions(response.into_message())),
        ApiKey::DescribeAcls => AdminCallResult::Acls(convert_acls(response.into_message())),
        ApiKey::DeleteAcls => AdminCallResult::DeletedAcls(convert_deleted_acls(response.into_message())),
        _ => AdminCallResult::Outcomes(response.outcomes.into_iter().map(convert_outcome).collect()),
    })
}

#[derive(Serialize, Tsify)]
#[serde(untagged)]
pub enum AdminCallResult {
    Outcomes(Vec<CallOutcome>),
    Topics(Vec<TopicDescription>),
    Cluster(ClusterDescription),
    Configs(Vec<ResourceConfigs>),
    Reassignments(Vec<Reassignment>),
    Groups(Vec<ListedGroup>),
    Group(GroupDescription),
    /// Empty if there is no group of the requested type.
    Memberships(Vec<Membership>),
    ShareOffsets(Vec<ShareOffset>),
    GroupOffsets(Vec<GroupOffset>),
    Offsets(Vec<ListedOffset>),
    /// In the format that `packages/npm/src/kafka/records.ts` decodes.
    Records(ByteBuf),
    Producers(Vec<ProducerState>),
    TransactionalIds(Vec<String>),
    Transactions(Vec<TransactionState>),
    /// Those of one resource are adjacent.
    Acls(Vec<FoundAcl>),
    /// One entry for each filter.
    DeletedAcls(Vec<DeletedAcls>),
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct FoundAcl {
    resource_type: i8,
    resource_name: String,
    resource_pattern_type: i8,
    principal: String,
    host: String,
    operation: i8,
    permission_type: i8,
}

#[derive(Serialize, Tsify)]
#[tsify(missing_as_null)]
pub struct DeletedAcls {
    acls: Vec<FoundAcl>,
    error: Option<Failure>,
}

/// `packages/npm/src/types.ts` has the public, documented form of this type and the next one.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ProducerState {
    producer_id: String,
    producer_epoch: i32,
    last_sequence: i32,
    last_timestamp: String,
    coordinator_epoch: i32,
    current_transaction_start_offset: Option<String>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct TransactionState {
    transactional_id: String,
    state: String,
    timeout_ms: i32,
    start_timestamp: Option<String>,
    producer_id: String,
    producer_epoch: i16,
    topics: Vec<TransactionTopic>,
}

#[derive(Serialize, Tsify)]
pub struct TransactionTopic {
    topic: String,
    partitions: Vec<i32>,
}

/// The result for one topic, partition or group.
#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct CallOutcome {
    name: String,
    partition: Option<i32>,
    error: Option<Failure>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct TopicDescription {
    name: String,
    error: Option<Failure>,
    partitions: Vec<PartitionDescription>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct PartitionDescription {
    partition_error_code: i16,
    partition_id: i32,
    leader: i32,
    replicas: Vec<i32>,
    isr: Vec<i32>,
    offline_replicas: Vec<i32>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ClusterDescription {
    brokers: Vec<Broker>,
    controller: Option<i32>,
    cluster_id: String,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Broker {
    node_id: i32,
    host: String,
    port: i32,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ResourceConfigs {
    error: Option<Failure>,
    resource_type: i8,
    resource_name: String,
    config_entries: Vec<ConfigEntry>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ConfigEntry {
    config_name: String,
    config_value: Option<String>,
    read_only: bool,
    is_default: bool,
    config_source: i8,
    is_sensitive: bool,
    config_synonyms: Vec<ConfigSynonym>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ConfigSynonym {
    config_name: String,
    config_value: Option<String>,
    config_source: i8,
}

/// The source of a config that nobody has set.
const DEFAULT_CONFIG: i8 = 5;

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct Reassignment {
    topic: String,
    partition: i32,
    replicas: Vec<i32>,
    adding_replicas: Vec<i32>,
    removing_replicas: Vec<i32>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct ListedGroup {
    group_id: String,
    protocol_type: String,
}

#[derive(Serialize, Tsify)]
pub struct Membership {
    state: String,
    members: usize,
    /// The topics that the members read, with duplicates.
    topics: Vec<String>,
}

/// `offset` and `lag` are -1 until the group has fetched from the partition.
#[derive(Serialize, Tsify)]
pub struct ShareOffset {
    topic: String,
    partition: i32,
    offset: f64,
    lag: f64,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct GroupDescription {
    error_code: i16,
    group_id: String,
    state: String,
    protocol_type: String,
    protocol: String,
    members: Vec<MemberDescription>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
pub struct MemberDescription {
    member_id: String,
    client_id: String,
    client_host: String,
    member_metadata: ByteBuf,
    member_assignment: ByteBuf,
}

#[derive(Serialize, Tsify)]
#[tsify(missing_as_null)]
pub struct GroupOffset {
    topic: String,
    partition: i32,
    offset: String,
    metadata: Option<String>,
    error: Option<Failure>,
}

#[derive(Serialize, Tsify)]
#[serde(rename_all = "camelCase")]
#[tsify(missing_as_null)]
pub struct ListedOffset {
    partition: i32,
    offset: String,
    timestamp: f64,
    error: Option<Failure>,
}

fn convert_topics(response: MetadataResponse) -> Vec<TopicDescription> {
    let topic = |topic: MetadataResponseTopic| TopicDescription {
        name: topic.name.map(|name| name.into_string()).unwrap_or_default(),
        error: Failure::from_code(topic.error_code, None),
        partitions: (topic.partitions.into_iter())
            .map(|partition| PartitionDescription {
                partition_error_code: partition.error_code,
                partition_id: partition.partition_index,
                leader: partition.leader_id,
                replicas: partition.replica_nodes,
                isr: partition.isr_nodes,
                offline_replicas: partition.offline_replicas,
            })
            .collect(),
    };
    response.topics.into_iter().map(topic).collect()
}

fn convert_cluster(response: DescribeClusterResponse) -> ClusterDescription {
    ClusterDescription {
        brokers: (response.brokers.into_iter())
            .map(|broker| Broker { node_id: broker.broker_id, host: broker.host.into_string(), port: broker.port })
            .collect(),
        controller: Some(response.controller_id).filter(|id| *id >= 0),
        cluster_id: response.cluster_id.into_string(),
    }
}

fn convert_configs(response: DescribeConfigsResponse) -> Vec<ResourceConfigs> {
    let synonym = |synonym: DescribeConfigsSynonym| ConfigSynonym {
        config_name: synonym.name.into_string(),
        config_value: synonym.value.map(|value| value.into_string()),
        config_source: synonym.source,
    };
    let entry = |config: DescribeConfigsResourceResult| ConfigEntry {
        config_name: config.name.into_string(),
        config_value: config.value.map(|value| value.into_string()),
        read_only: config.read_only,
        is_default: config.config_source == DEFAULT_CONFIG,
        config_source: config.config_source,
        is_sensitive: config.is_sensitive,
        config_synonyms: config.synonyms.into_iter().map(synonym).collect(),
    };
    let resource = |resource: DescribeConfigsResult| ResourceConfigs {
        error: Failure::from_code(resource.error_code, resource.error_message.as_ref()),
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.into_string(),
        config_entries: resource.configs.into_iter().map(entry).collect(),
    };
    response.results.into_iter().map(resource).collect()
}

fn convert_reassignments(response: ListPartitionReassignmentsResponse) -> Vec<Reassignment> {
    let partitions = response.topics.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| Reassignment {
            topic: topic.name.to_string(),
            partition: partition.partition_index,
            replicas: partition.replicas,
            adding_replicas: partition.adding_replicas,
            removing_replicas: partition.removing_replicas,
        })
    });
    partitions.collect()
}

fn convert_groups(response: ListGroupsResponse) -> Vec<ListedGroup> {
    let group = |group: ListedGroupMessage| ListedGroup {
        group_id: group.group_id.into_string(),
        protocol_type: group.protocol_type.into_string(),
    };
    response.groups.into_iter().map(group).collect()
}

fn convert_group(mut response: DescribeGroupsResponse) -> GroupDescription {
    let group = response.groups.pop().unwrap_or_default();
    let member = |member: DescribedGroupMember| MemberDescription {
        member_id: member.member_id.into_string(),
        client_id: member.client_id.into_string(),
        client_host: member.client_host.into_string(),
        member_metadata: ByteBuf::from(member.member_metadata),
        member_assignment: ByteBuf::from(member.member_assignment),
    };
    GroupDescription {
        // kafkajs uses an API version in which a missing group is not an error.
        error_code: if group.error_code == ErrorCode::GroupIdNotFound.code() { 0 } else { group.error_code },
        group_id: group.group_id.into_string(),
        state: group.group_state.into_string(),
        protocol_type: group.protocol_type.into_string(),
        protocol: group.protocol_data.into_string(),
        members: group.members.into_iter().map(member).collect(),
    }
}

fn convert_consumer_groups(response: ConsumerGroupDescribeResponse) -> Vec<Membership> {
    let groups = response.groups.iter().filter(|group| group.error_code == 0).map(|group| {
        let subscribed = group.members.iter().flat_map(|member| &member.subscribed_topic_names);
        // Only the assignment shows which topics a pattern has matched.
        let assigned = group.members.iter().flat_map(|member| &member.target_assignment.topic_partitions);
        let topics = subscribed.chain(assigned.map(|topic| &topic.topic_name)).map(ToString::to_string).collect();
        Membership { state: group.group_state.to_string(), members: group.members.len(), topics }
    });
    groups.collect()
}

fn convert_share_groups(response: ShareGroupDescribeResponse) -> Vec<Membership> {
    let groups = response.groups.iter().filter(|group| group.error_code == 0).map(|group| {
        let subscribed = group.members.iter().flat_map(|member| &member.subscribed_topic_names);
        let topics = subscribed.map(ToString::to_string).collect();
        Membership { state: group.group_state.to_string(), members: group.members.len(), topics }
    });
    groups.collect()
}

fn convert_share_offsets(response: DescribeShareGroupOffsetsResponse) -> Result<Vec<ShareOffset>, ClientError> {
    let mut offsets = Vec::new();
    for topic in response.groups.iter().flat_map(|group| &group.topics) {
        for state in &topic.partitions {
            if state.error_code != 0 {
                return Err(ClientError::from_code(state.error_code));
            }
            offsets.push(ShareOffset {
                topic: topic.topic_name.to_string(),
                partition: state.partition_index,
                offset: state.start_offset as f64,
                lag: state.lag as f64,
            });
        }
    }
    Ok(offsets)
}

fn convert_group_offsets(response: OffsetFetchResponse) -> Vec<GroupOffset> {
    let offsets = response.topics.into_iter().flat_map(|topic| {
        topic.partitions.into_iter().map(move |partition| GroupOffset {
            topic: topic.name.to_string(),
            partition: partition.partition_index,
            offset: partition.committed_offset.to_string(),
            metadata: partition.metadata.map(|metadata| metadata.into_string()),
            error: Failure::from_code(partition.error_code, None),
        })
    });
    offsets.collect()
}

fn convert_offsets(response: ListOffsetsResponse) -> Vec<ListedOffset> {
    let partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
    let offsets = partitions.map(|found| ListedOffset {
        partition: found.partition_index,
        offset: found.offset.to_string(),
        timestamp: found.timestamp as f64,
        error: Failure::from_code(found.error_code, None),
    });
    offsets.collect()
}

fn convert_records(mut response: FetchResponse) -> Result<ByteBuf, ClientError> {
    let mut topic = response.responses.pop().unwrap_or_default();
    let data = topic.partitions.pop().unwrap_or_default();
    let tp = TopicPartition::new(topic.topic.as_str(), data.partition_index);
    let high_watermark = data.high_watermark;
    // The response lists aborted transactions only if the request has asked to skip them.
    let (records, end) = read_partition(data, 0, Isolation::ReadCommitted, usize::MAX)?;
    let mut buffer = Vec::new();
    records::encode(&mut buffer, &Records { tp, records }, end, high_watermark);
    Ok(buffer.into())
}

fn convert_producers(response: DescribeProducersResponse) -> Vec<ProducerState> {
    let partitions = response.topics.into_iter().flat_map(|topic| topic.partitions);
    let producers = partitions.flat_map(|partition| partition.active_producers).map(|producer| ProducerState {
        producer_id: producer.producer_id.to_string(),
        producer_epoch: producer.producer_epoch,
        last_sequence: producer.last_sequence,
        last_timestamp: producer.last_timestamp.to_string(),
        coordinator_epoch: producer.coordinator_epoch,
        current_transaction_start_offset: non_negative(producer.current_txn_start_offset),
    });
    producers.collect()
}

fn convert_transactional_ids(response: ListTransactionsResponse) -> Vec<String> {
    let listed = response.transaction_states;
    listed.into_iter().map(|state| state.transactional_id.into_string()).collect()
}

fn convert_transactions(response: DescribeTransactionsResponse) -> Vec<TransactionState> {
    let states = response.transaction_states;
    // After it was listed, an id can expire or move to another coordinator. It is then left out.
    let transactions = states.into_iter().filter(|state| state.error_code == 0).map(|state| TransactionState {
        transactional_id: state.transactional_id.into_string(),
        state: state.transaction_state.into_string(),
        timeout_ms: state.transaction_timeout_ms,
        start_timestamp: non_negative(state.transaction_start_time_ms),
        producer_id: state.producer_id.to_string(),
        producer_epoch: state.producer_epoch,
        topics: (state.topics.into_iter())
            .map(|topic| TransactionTopic { topic: topic.topic.into_string(), partitions: topic.partitions })
            .collect(),
    });
    transactions.collect()
}

fn convert_acls(response: DescribeAclsResponse) -> Vec<FoundAcl> {
    let mut acls = Vec::new();
    for resource in &response.resources {
        acls.extend(resource.acls.iter().map(|acl| FoundAcl {
            resource_type: resource.resource_type,
            resource_name: resource.resource_name.to_string(),
            resource_pattern_type: resource.pattern_type,
            principal: acl.principal.to_string(),
            host: acl.host.to_string(),
            operation: acl.operation,
            permission_type: acl.permission_type,
        }));
    }
    acls
}

fn convert_deleted_acls(response: DeleteAclsResponse) -> Vec<DeletedAcls> {
    let mut results = Vec::new();
    for result in &response.filter_results {
        let mut error = Failure::from_code(result.error_code, result.error_message.as_ref());
        let mut acls = Vec::new();
        for acl in &result.matching_acls {
            error = error.or_else(|| Failure::from_code(acl.error_code, acl.error_message.as_ref()));
            acls.push(FoundAcl {
                resource_type: acl.resource_type,
                resource_name: acl.resource_name.to_string(),
                resource_pattern_type: acl.pattern_type,
                principal: acl.principal.to_string(),
                host: acl.host.to_string(),
                operation: acl.operation,
                permission_type: acl.permission_type,
            });
        }
        results.push(DeletedAcls { acls, error });
    }
    results
}

fn convert_outcome(Outcome { name, partition, code, message }: Outcome) -> CallOutcome {
    CallOutcome { name, partition, error: Failure::from_code(code, message.map(StrBytes::from).as_ref()) }
}

/// Kafka writes "none" as -1.
fn non_negative(value: i64) -> Option<String> {
    (value >= 0).then(|| value.to_string())
}
