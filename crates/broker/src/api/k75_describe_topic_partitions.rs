//! DescribeTopicPartitions (key 75): describes topics and their partitions by name. A response has a limited number of
//! partitions, and a cursor for the next request.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Collect, Uuid};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use shore_wire::messages::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};
use shore_wire::records::metadata::PartitionRecord;

use crate::env::Env;
use crate::image::MetadataImage;
use crate::protocol::{text, to_wire};
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;

pub(crate) fn handle(env: &Env, access: &mut Access, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DescribeTopicPartitionsRequest = ctx.decode(body)?;
    Ok(Served::Response(ctx.encode_response(&describe(env, access, &request))))
}

fn describe(
    env: &Env,
    access: &mut Access,
    request: &DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let mut response = DescribeTopicPartitionsResponse::default();
    let is_all_topics = request.topics.is_empty();
    let (first_topic, first_partition) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.as_str(), cursor.partition_index),
        None => ("", 0),
    };
    let existing = env.metadata.named_topics().map(|(name, ..)| &**name);
    let requested = request.topics.iter().map(|topic| topic.name.as_str());
    let mut names: BTreeSet<&str> = if is_all_topics { existing.collect_set() } else { requested.collect_set() };
    let is_cursor_invalid = request.cursor.is_some() && !is_all_topics && !names.contains(first_topic);
    if is_cursor_invalid || first_partition < 0 {
        response.topics = request
            .topics
            .iter()
            .map(|topic| empty_topic(&topic.name, Uuid::ZERO, ErrorCode::InvalidRequest))
            .collect();
        return response;
    }
    // As in Kafka, a topic without a name fails the request.
    if request.cursor.is_none() && !is_all_topics && names.contains("") {
        let error = ErrorCode::UnknownServerError;
        response.topics = request.topics.iter().map(|topic| empty_topic(&topic.name, Uuid::ZERO, error)).collect();
        return response;
    }
    let mut denied = Vec::new();
    names.retain(|&name| {
        if is_all_topics || name < first_topic {
            return access.allows(Operation::Describe, Resource::topic(name));
        }
        let Err(error) = access.check(Operation::Describe, Resource::topic(name)) else { return true };
        let mut topic = empty_topic(name, Uuid::ZERO, error);
        topic.is_internal = false;
        denied.push(topic);
        false
    });
    let limit = request.response_partition_limit.min(env.settings.int("max.request.partition.size.limit"));
    let mut remaining = usize::try_from(limit).unwrap_or(0).max(1);
    for &name in names.range(first_topic..) {
        if remaining == 0 {
            response.next_cursor = Some(cursor(name, 0));
            break;
        }
        let Some((id, topic)) = env.metadata.topic(name) else {
            if !is_all_topics {
                let is_valid = topic_name::check(name).is_ok();
                let unknown = ErrorCode::UnknownTopicOrPartition;
                let error = if is_valid { unknown } else { ErrorCode::InvalidTopicException };
                response.topics.push(empty_topic(name, Uuid::ZERO, error));
            }
            continue;
        };
        let first_partition = if name == first_topic { first_partition as usize } else { 0 };
        let partitions = topic.partitions.get(first_partition..).unwrap_or_default();
        let page = &partitions[..remaining.min(partitions.len())];
        let mut described = empty_topic(name, id, ErrorCode::None);
        described.partitions = page.iter().map(|record| partition(&env.metadata, record)).collect();
        response.topics.push(described);
        if page.len() < partitions.len() {
            response.next_cursor = Some(cursor(name, (first_partition + page.len()) as i32));
            break;
        }
        remaining -= page.len();
    }
    for topic in &mut response.topics {
        topic.topic_authorized_operations =
            access.operations(Resource::topic(topic.name.as_deref().unwrap_or_default()));
    }
    response.topics.append(&mut denied);
    response
}

fn cursor(topic: &str, partition: i32) -> Cursor {
    let mut cursor = Cursor::default();
    cursor.topic_name = text(topic);
    cursor.partition_index = partition;
    cursor
}

fn empty_topic(name: &str, id: Uuid, error: ErrorCode) -> DescribeTopicPartitionsResponseTopic {
    let mut topic = DescribeTopicPartitionsResponseTopic::default();
    topic.error_code = error.code();
    topic.name = Some(text(name));
    topic.topic_id = to_wire(id);
    topic.is_internal = topic_name::is_internal(name);
    topic
}

fn partition(image: &MetadataImage, record: &PartitionRecord) -> DescribeTopicPartitionsResponsePartition {
    let mut partition = DescribeTopicPartitionsResponsePartition::default();
    partition.partition_index = record.partition;
    partition.leader_id = record.leader;
    partition.leader_epoch = record.leader_epoch;
    partition.replica_nodes = record.replicas.clone();
    partition.isr_nodes = record.isr.clone();
    partition.offline_replicas = image.offline_replicas(record);
    partition.eligible_leader_replicas = Some(record.eligible_leader_replicas.clone().unwrap_or_default());
    partition.last_known_elr = Some(record.last_known_elr.clone().unwrap_or_default());
    partition
}
