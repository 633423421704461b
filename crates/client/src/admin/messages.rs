//! Builds the admin client's requests and decodes the responses.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_configs_request::{
    AlterConfigsResource as ReplacedResource, AlterableConfig as ReplacedConfig,
};
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic};
use shore_wire::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use shore_wire::messages::delete_topics_request::DeleteTopicState;
use shore_wire::messages::describe_configs_request::DescribeConfigsResource;
use shore_wire::messages::elect_leaders_request::TopicPartitions;
use shore_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::metadata_request::MetadataRequestTopic;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::offset_fetch_request::OffsetFetchRequestTopic;
use shore_wire::messages::{
    AlterConfigsRequest, AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteRecordsRequest, DeleteTopicsRequest, DescribeConfigsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, LeaveGroupRequest, ListOffsetsRequest, ListOffsetsResponse, MetadataRequest,
    OffsetCommitRequest, OffsetFetchRequest, StrBytes,
};

use super::{AdminCall, AdminResult, CALL_TIMEOUT, ConfigResource, NewTopic};
use crate::cluster::TopicPartition;
use crate::consumer::Isolation;
use crate::error::{ClientError, is_retriable};
use crate::network::decode;

/// The resource type of topics.
pub(super) const TOPIC: i8 = 2;

pub(super) fn create_topics(topics: &[NewTopic], validate_only: bool, timeout_ms: i32) -> CreateTopicsRequest {
    let mut request = CreateTopicsRequest::default();
    request.timeout_ms = timeout_ms;
    request.validate_only = validate_only;
    for new in topics {
        let mut topic = CreatableTopic::default();
        topic.name = StrBytes::from(new.name.as_str());
        topic.num_partitions = new.partitions;
        topic.replication_factor = new.replication;
        for (partition, brokers) in &new.replicas {
            let mut assignment = CreatableReplicaAssignment::default();
            assignment.partition_index = *partition;
            assignment.broker_ids = brokers.clone();
            topic.assignments.push(assignment);
        }
        for (name, value) in &new.configs {
            let mut config = CreatableTopicConfig::default();
            config.name = StrBytes::from(name.as_str());
            config.value = Some(StrBytes::from(value.as_str()));
            topic.configs.push(config);
        }
        request.topics.push(topic);
    }
    request
}

pub(super) fn delete_topics(names: &[String], version: i16, timeout_ms: i32) -> DeleteTopicsRequest {
    let mut request = DeleteTopicsRequest::default();
    request.timeout_ms = timeout_ms;
    for name in names {
        if version >= 6 {
            let mut topic = DeleteTopicState::default();
            topic.name = Some(StrBytes::from(name.as_str()));
            request.topics.push(topic);
        } else {
            request.topic_names.push(StrBytes::from(name.as_str()));
        }
    }
    request
}

pub(super) fn create_partitions(
    name: &str,
    total: i32,
    replicas: &[Vec<i32>],
    validate_only: bool,
    timeout_ms: i32,
) -> CreatePartitionsRequest {
    let mut topic = CreatePartitionsTopic::default();
    topic.name = StrBytes::from(name);
    topic.count = total;
    let assignment = |brokers: &Vec<i32>| {
        let mut assignment = CreatePartitionsAssignment::default();
        assignment.broker_ids.clone_from(brokers);
        assignment
    };
    topic.assignments = (!replicas.is_empty()).then(|| replicas.iter().map(assignment).collect());
    let mut request = CreatePartitionsRequest::default();
    request.validate_only = validate_only;
    request.timeout_ms = timeout_ms;
    request.topics = vec![topic];
    request
}

pub(super) fn delete_records(tp: &TopicPartition, offset: i64, timeout_ms: i32) -> DeleteRecordsRequest {
    let mut partition = DeleteRecordsPartition::default();
    partition.partition_index = tp.partition;
    partition.offset = offset;
    let mut topic = DeleteRecordsTopic::default();
    topic.name = StrBytes::from(tp.topic.as_str());
    topic.partitions = vec![partition];
    let mut request = DeleteRecordsRequest::default();
    request.timeout_ms = timeout_ms;
    request.topics = vec![topic];
    request
}

pub(super) fn elect_leader(partition: &TopicPartition, is_unclean: bool, timeout_ms: i32) -> ElectLeadersRequest {
    let mut topic = TopicPartitions::default();
    topic.topic = StrBytes::from(partition.topic.as_str());
    topic.partitions = vec![partition.partition];
    let mut request = ElectLeadersRequest::default();
    request.election_type = is_unclean.into();
    request.topic_partitions = Some(vec![topic]);
    request.timeout_ms = timeout_ms;
    request
}

pub(super) fn reassign(
    partitions: &[(TopicPartition, Vec<i32>)],
    timeout_ms: i32,
) -> AlterPartitionReassignmentsRequest {
    let mut request = AlterPartitionReassignmentsRequest::default();
    request.timeout_ms = timeout_ms;
    for (tp, replicas) in partitions {
        let mut partition = ReassignablePartition::default();
        partition.partition_index = tp.partition;
        partition.replicas = Some(replicas.clone());
        match request.topics.last_mut().filter(|topic| *topic.name == *tp.topic) {
            Some(topic) => topic.partitions.push(partition),
            None => {
                let mut topic = ReassignableTopic::default();
                topic.name = StrBytes::from(tp.topic.as_str());
                topic.partitions = vec![partition];
                request.topics.push(topic);
            }
        }
    }
    request
}

/// The operations of IncrementalAlterConfigs.
const SET: i8 = 0;
const DELETE: i8 = 1;

pub(super) fn alter_configs(
    resource_type: i8,
    name: &str,
    configs: &BTreeMap<String, Option<String>>,
) -> IncrementalAlterConfigsRequest {
    let mut resource = AlterConfigsResource::default();
    resource.resource_type = resource_type;
    resource.resource_name = StrBytes::from(name);
    for (name, value) in configs {
        let mut config = AlterableConfig::default();
        config.name = StrBytes::from(name.as_str());
        config.config_operation = if value.is_some() { SET } else { DELETE };
        config.value = value.as_deref().map(StrBytes::from);
        resource.configs.push(config);
    }
    let mut request = IncrementalAlterConfigsRequest::default();
    request.resources = vec![resource];
    request
}

pub(super) fn replace_configs(
    ConfigResource { kind, name }: &ConfigResource,
    configs: &BTreeMap<String, String>,
    validate_only: bool,
) -> AlterConfigsRequest {
    let mut resource = ReplacedResource::default();
    resource.resource_type = *kind;
    resource.resource_name = StrBytes::from(name.as_str());
    for (name, value) in configs {
        let mut config = ReplacedConfig::default();
        config.name = StrBytes::from(name.as_str());
        config.value = Some(StrBytes::from(value.as_str()));
        resource.configs.push(config);
    }
    let mut request = AlterConfigsRequest::default();
    request.resources = vec![resource];
    request.validate_only = validate_only;
    request
}

pub(super) fn describe_configs(ConfigResource { kind, name }: &ConfigResource) -> DescribeConfigsRequest {
    let mut resource = DescribeConfigsResource::default();
    resource.resource_type = *kind;
    resource.resource_name = StrBytes::from(name.as_str());
    resource.configuration_keys = None;
    let mut request = DescribeConfigsRequest::default();
    request.resources = vec![resource];
    request.include_synonyms = true;
    request
}

pub(super) fn remove_members(group: &str, members: &[String]) -> LeaveGroupRequest {
    let mut request = LeaveGroupRequest::default();
    request.group_id = StrBytes::from(group);
    for id in members {
        let mut member = MemberIdentity::default();
        member.member_id = StrBytes::from(id.as_str());
        request.members.push(member);
    }
    request
}

pub(super) fn describe_topics(names: Option<&[String]>, creates: bool) -> MetadataRequest {
    let topic = |name: &String| {
        let mut topic = MetadataRequestTopic::default();
        topic.name = Some(StrBytes::from(name.as_str()));
        topic
    };
    let mut request = MetadataRequest::default();
    request.topics = names.map(|names| names.iter().map(topic).collect());
    request.allow_auto_topic_creation = creates;
    request
}

pub(super) fn list_offsets(
    partitions: &[TopicPartition],
    timestamp: i64,
    isolation: Isolation,
    version: i16,
) -> ListOffsetsRequest {
    let mut request = ListOffsetsRequest::default();
    request.replica_id = -1;
    if version >= 2 {
        request.isolation_level = isolation.code();
    }
    if version >= 10 {
        request.timeout_ms = CALL_TIMEOUT.as_millis() as i32;
    }
    for tp in partitions {
        let mut partition = ListOffsetsPartition::default();
        partition.partition_index = tp.partition;
        partition.timestamp = timestamp;
        let mut topic = ListOffsetsTopic::default();
        topic.name = StrBytes::from(tp.topic.as_str());
        topic.partitions = vec![partition];
        request.topics.push(topic);
    }
    request
}

/// The last version of OffsetCommit that identifies topics by name.
pub(super) const LAST_COMMIT_VERSION_BY_NAME: i16 = 9;

/// The last version of OffsetFetch that covers a single group.
pub(super) const LAST_SINGLE_GROUP_VERSION: i16 = 7;

pub(super) fn fetch_offsets(group: &str, partitions: Option<&[TopicPartition]>) -> OffsetFetchRequest {
    let mut request = OffsetFetchRequest::default();
    request.group_id = StrBytes::from(group);
    let topic = |partitions: &[TopicPartition]| {
        let mut topic = OffsetFetchRequestTopic::default();
        topic.name = StrBytes::from(partitions[0].topic.as_str());
        topic.partition_indexes = partitions.iter().map(|tp| tp.partition).collect();
        topic
    };
    let by_topic = |partitions: &[TopicPartition]| {
        partitions.chunk_by(|left, right| left.topic == right.topic).map(topic).collect()
    };
    request.topics = partitions.map(by_topic);
    request
}

/// A commit without a member. The coordinator only accepts it if the group is empty.
pub(super) fn alter_offsets(group: &str, offsets: &BTreeMap<TopicPartition, i64>) -> OffsetCommitRequest {
    let mut request = OffsetCommitRequest::default();
    request.group_id = StrBytes::from(group);
    request.generation_id_or_member_epoch = -1;
    for (tp, offset) in offsets {
        let mut partition = OffsetCommitRequestPartition::default();
        partition.partition_index = tp.partition;
        partition.committed_offset = *offset;
        partition.committed_metadata = Some(StrBytes::from(""));
        match request.topics.last_mut().filter(|topic| *topic.name == *tp.topic) {
            Some(topic) => topic.partitions.push(partition),
            None => {
                let mut topic = OffsetCommitRequestTopic::default();
                topic.name = StrBytes::from(tp.topic.as_str());
                topic.partitions = vec![partition];
                request.topics.push(topic);
            }
        }
    }
    request
}

pub(super) fn decode_result(call: &AdminCall, version: i16, frame: Bytes) -> Result<AdminResult, ClientError> {
    Ok(match call {
        AdminCall::CreateTopics { .. } => AdminResult::CreateTopics(decode(version, frame)?),
        AdminCall::DeleteTopics { .. } => AdminResult::DeleteTopics(decode(version, frame)?),
        AdminCall::CreatePartitions { .. } => AdminResult::CreatePartitions(decode(version, frame)?),
        AdminCall::DeleteRecords { .. } => AdminResult::DeleteRecords(decode(version, frame)?),
        AdminCall::Reassign { .. } => AdminResult::Reassign(decode(version, frame)?),
        AdminCall::ElectLeader { .. } => AdminResult::ElectLeader(decode(version, frame)?),
        AdminCall::AlterTopicConfigs { .. } => AdminResult::AlterConfigs(decode(version, frame)?),
        AdminCall::ReplaceConfigs { .. } => AdminResult::ReplaceConfigs(decode(version, frame)?),
        AdminCall::DescribeConfigs { .. } => AdminResult::DescribeConfigs(decode(version, frame)?),
        AdminCall::CreateAcls(_) => AdminResult::CreateAcls(decode(version, frame)?),
        AdminCall::DeleteAcls(_) => AdminResult::DeleteAcls(decode(version, frame)?),
        AdminCall::RemoveMembers { .. } => AdminResult::RemoveMembers(decode(version, frame)?),
        AdminCall::DescribeAcls(_) => AdminResult::DescribeAcls(decode(version, frame)?),
        AdminCall::ListReassignments => AdminResult::ListReassignments(decode(version, frame)?),
        AdminCall::DescribeCluster => AdminResult::DescribeCluster(decode(version, frame)?),
        AdminCall::DescribeTopics { .. } => AdminResult::DescribeTopics(decode(version, frame)?),
        AdminCall::DescribeGroup { .. } => AdminResult::DescribeGroup(decode(version, frame)?),
        AdminCall::DeleteGroup { .. } => AdminResult::DeleteGroup(decode(version, frame)?),
        AdminCall::FetchGroupOffsets { .. } => AdminResult::FetchGroupOffsets(decode(version, frame)?),
        AdminCall::ListGroups { .. } => AdminResult::ListGroups(decode(version, frame)?),
        AdminCall::AlterGroupOffsets { .. } => AdminResult::AlterGroupOffsets(decode(version, frame)?),
        AdminCall::ListOffsets { .. } => {
            let response: ListOffsetsResponse = decode(version, frame)?;
            let mut offsets = BTreeMap::new();
            for topic in response.topics {
                for partition in topic.partitions {
                    let tp = TopicPartition::new(topic.name.as_str(), partition.partition_index);
                    let offset = match partition.error_code {
                        0 => Ok((partition.offset, partition.timestamp)),
                        code => Err(code),
                    };
                    offsets.insert(tp, offset);
                }
            }
            AdminResult::ListOffsets(offsets)
        }
    })
}

/// The retriable error code in a result, if there is one.
pub(super) fn retriable_code(call: &AdminCall, result: &AdminResult) -> Option<i16> {
    // CreatePartitions and AlterConfigs only retry this error. Their other errors are about the request itself.
    let is_not_controller = |code: &i16| *code == ErrorCode::NotController.code();
    let codes: Vec<i16> = match result {
        AdminResult::CreateTopics(response) => response.topics.iter().map(|topic| topic.error_code).collect(),
        AdminResult::DescribeGroup(response) => response.groups.iter().map(|group| group.error_code).collect(),
        // Do not retry for a missing topic, unless this call creates it.
        AdminResult::DescribeTopics(response) => {
            let is_created = matches!(call, AdminCall::DescribeTopics { creates: true, .. });
            let codes = response.topics.iter().map(|topic| topic.error_code);
            codes.filter(|code| is_created || *code != ErrorCode::UnknownTopicOrPartition.code()).collect()
        }
        AdminResult::RemoveMembers(response) => vec![response.error_code],
        AdminResult::ListGroups(response) => vec![response.error_code],
        AdminResult::DeleteGroup(response) => response.results.iter().map(|group| group.error_code).collect(),
        AdminResult::FetchGroupOffsets(response) => vec![response.error_code],
        AdminResult::DescribeCluster(response) => vec![response.error_code],
        AdminResult::DeleteRecords(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }
        AdminResult::AlterGroupOffsets(response) => {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            partitions.map(|partition| partition.error_code).collect()
        }
        AdminResult::CreatePartitions(response) => {
            response.results.iter().map(|result| result.error_code).filter(is_not_controller).collect()
        }
        AdminResult::Reassign(response) => vec![response.error_code],
        AdminResult::ElectLeader(response) => vec![response.error_code],
        AdminResult::AlterConfigs(response) => {
            response.responses.iter().map(|response| response.error_code).filter(is_not_controller).collect()
        }
        AdminResult::ListReassignments(response) => vec![response.error_code],
        // Never retry these calls: a retry might only report that the topic has been deleted.
        AdminResult::ReplaceConfigs(_)
        | AdminResult::CreateAcls(_)
        | AdminResult::DeleteAcls(_)
        | AdminResult::DescribeAcls(_)
        | AdminResult::DeleteTopics(_)
        | AdminResult::DescribeConfigs(_)
        | AdminResult::ListOffsets(_) => Vec::new(),
    };
    codes.into_iter().find(|code| is_retriable(*code))
}
