//! OffsetCommit (key 8, versions 0 to 10): commits offsets of a group.
//!
//! v0 used ZooKeeper, which does not exist here. v1 has a timestamp per offset, v2 to v4 a retention time. v6 adds
//! leader epochs, v7 group.instance.id, v9 GROUP_ID_NOT_FOUND for unknown groups, v10 topic ids.

use bytes::Bytes;
use shore_base::Uuid;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_commit_request::OffsetCommitRequestTopic;
use shore_wire::messages::offset_commit_response::OffsetCommitResponseTopic;
use shore_wire::messages::{self, OffsetCommitRequest, OffsetCommitResponse};

use super::group_request::{GroupRequest, call_group_coordinator};
use crate::coordinator::Coordinator;
use crate::env::Env;
use crate::group::commit::{TOPIC_ID_VERSION, adapt_commit_response};
use crate::group::{Caller, ClusterMetadata, GroupCoordinator, Groups, add_commit_result};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    groups: &mut Coordinator<Groups>,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    if ctx.api_version == 0 {
        let response = without_zookeeper(&ctx.decode(body)?, access, env);
        return Ok(Served::Response(ctx.encode_response(&response)));
    }
    call_group_coordinator::<OffsetCommitRequest>(env, replicas, groups, access, ctx, body)
}

/// Rejects unknown or denied topics and partitions, and passes the others to the coordinator.
impl GroupRequest for OffsetCommitRequest {
    fn handle(
        mut self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        topics: &dyn ClusterMetadata,
    ) {
        let mut response = OffsetCommitResponse::default();
        for topic in &mut self.topics {
            let topic_error = if caller.version >= TOPIC_ID_VERSION {
                match topics.topic_name(Uuid(topic.topic_id.to_bytes())) {
                    Some(name) => {
                        topic.name = name.into();
                        None
                    }
                    None => Some(ErrorCode::UnknownTopicId),
                }
            } else {
                match topics.topic_id(&topic.name) {
                    Some(id) => {
                        topic.topic_id = messages::Uuid::from_bytes(id.0);
                        None
                    }
                    None => Some(ErrorCode::UnknownTopicOrPartition),
                }
            };
            let topic_error = match topic_error {
                Some(ErrorCode::UnknownTopicId) => topic_error,
                _ => access.check(Operation::Read, Resource::topic(&topic.name)).err().or(topic_error),
            };
            let name = topic.name.clone();
            let id = topic.topic_id;
            if topic_error.is_some() && topic.partitions.is_empty() {
                // The response has the topic even without partitions.
                let mut result = OffsetCommitResponseTopic::default();
                result.name = name.clone();
                result.topic_id = id;
                response.topics.push(result);
            }
            topic.partitions.retain(|partition| {
                let exists = topic_error.is_none() && topics.has_partition(&name, partition.partition_index);
                if !exists {
                    let error = topic_error.unwrap_or(ErrorCode::UnknownTopicOrPartition);
                    add_commit_result(&mut response, &name, id, partition.partition_index, error);
                }
                exists
            });
        }
        self.topics.retain(|topic| !topic.partitions.is_empty());
        groups.commit_offsets(caller, &self, response);
    }
}

/// Handles version 0, which cannot commit anything without ZooKeeper.
fn without_zookeeper(
    request: &OffsetCommitRequest,
    access: &mut Access,
    topics: &dyn ClusterMetadata,
) -> OffsetCommitResponse {
    let has_partition = |topic: &OffsetCommitRequestTopic| {
        access.allows(Operation::Read, Resource::topic(&topic.name))
            && topic.partitions.iter().any(|partition| topics.has_partition(&topic.name, partition.partition_index))
    };
    // Apache Kafka only notices that ZooKeeper is missing if one of the partitions exists.
    let has_known_partition = request.topics.iter().any(has_partition);
    let error = if has_known_partition { ErrorCode::UnsupportedVersion } else { ErrorCode::UnknownTopicOrPartition };
    let mut response = OffsetCommitResponse::default();
    for topic in &request.topics {
        let denial = access.check(Operation::Read, Resource::topic(&topic.name)).err();
        let error = denial.unwrap_or(error);
        // A topic without partitions is only in the response if it is unknown, or if another partition exists.
        if topic.partitions.is_empty()
            && (denial.is_some() || has_known_partition || !topics.has_partition(&topic.name, 0))
        {
            let mut topic_response = OffsetCommitResponseTopic::default();
            topic_response.name = topic.name.clone();
            response.topics.push(topic_response);
        }
        for partition in &topic.partitions {
            add_commit_result(&mut response, &topic.name, messages::Uuid::ZERO, partition.partition_index, error);
        }
    }
    adapt_commit_response(response, 0)
}
