//! OffsetForLeaderEpoch (key 23): returns the end offset of a leader epoch. Consumers and followers use it to detect
//! that the log was truncated.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use shore_wire::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use shore_wire::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use crate::env::Env;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};

pub(crate) fn handle(
    env: &Env,
    replicas: &Replicas,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: OffsetForLeaderEpochRequest = ctx.decode(body)?;
    let mut response = OffsetForLeaderEpochResponse::default();
    let is_node = access.allows(Operation::ClusterAction, Resource::CLUSTER);
    let mut denied = Vec::new();
    for topic in request.topics {
        let allowed = access.check_unless(is_node, Operation::Describe, Resource::topic(&topic.topic));
        let mut result = OffsetForLeaderTopicResult::default();
        for requested in &topic.partitions {
            let mut partition = EpochEndOffset::default();
            partition.partition = requested.partition;
            match allowed.and_then(|()| end_of_epoch(env, replicas, &topic.topic, requested)) {
                Ok((epoch, end)) => {
                    partition.leader_epoch = epoch;
                    partition.end_offset = end;
                }
                Err(error) => partition.error_code = error.code(),
            }
            result.partitions.push(partition);
        }
        result.topic = topic.topic;
        if allowed.is_ok() { response.topics.push(result) } else { denied.push(result) }
    }
    response.topics.append(&mut denied);
    Ok(Served::Response(ctx.encode_response(&response)))
}

fn end_of_epoch(
    env: &Env,
    replicas: &Replicas,
    topic: &str,
    requested: &OffsetForLeaderPartition,
) -> Result<(i32, i64), ErrorCode> {
    let topic = env.metadata.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let id = PartitionId { topic, partition: requested.partition };
    replicas.replica(env, id, requested.current_leader_epoch)?;
    Ok(replicas.leader_partition(env, id)?.log.end_offset_for_epoch(requested.leader_epoch))
}
