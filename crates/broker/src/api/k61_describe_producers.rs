//! DescribeProducers (key 61): describes the producers of a partition and their open transactions.

use bytes::Bytes;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use shore_wire::messages::{DescribeProducersRequest, DescribeProducersResponse};

use crate::env::Env;
use crate::limits::check_repeats;
use crate::protocol::text;
use crate::replica::{Partition, PartitionId};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;

pub(crate) fn handle(
    env: &Env,
    replicas: &Replicas,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DescribeProducersRequest = ctx.decode(body)?;
    let topics = request.topics.iter();
    check_repeats(topics.flat_map(|topic| topic.partition_indexes.iter().map(|index| (index, topic.name.as_str()))))?;
    let mut response = DescribeProducersResponse::default();
    for requested in &request.topics {
        let mut topic = TopicResponse::default();
        topic.name = requested.name.clone();
        let id = match topic_name::check(&requested.name) {
            Err(message) => Err((ErrorCode::InvalidTopicException, message)),
            Ok(()) => access
                .check(Operation::Read, Resource::topic(&requested.name))
                .and(env.metadata.topic_id(&requested.name).ok_or(ErrorCode::UnknownTopicOrPartition))
                .map_err(|error| (error, error.message().to_owned())),
        };
        for &index in &requested.partition_indexes {
            let mut partition = PartitionResponse::default();
            partition.partition_index = index;
            match &id {
                Err((error, message)) => {
                    partition.error_code = error.code();
                    partition.error_message = Some(text(message));
                }
                Ok(topic) => match replicas.replica(env, PartitionId { topic: *topic, partition: index }, -1) {
                    Ok(replica) => partition.active_producers = producers(replica),
                    Err(error) => partition.error_code = error.code(),
                },
            }
            topic.partitions.push(partition);
        }
        response.topics.push(topic);
    }
    Ok(Served::Response(ctx.encode_response(&response)))
}

fn producers(partition: &Partition) -> Vec<ProducerState> {
    let states = partition.log.producers().iter().map(|(producer_id, producer)| {
        let mut state = ProducerState::default();
        state.producer_id = producer_id;
        state.producer_epoch = producer.epoch.into();
        state.last_sequence = producer.last_batch().map_or(-1, |batch| batch.last_sequence);
        state.last_timestamp = producer.last_timestamp;
        state.coordinator_epoch = producer.coordinator_epoch;
        state.current_txn_start_offset = producer.transaction_start.unwrap_or(-1);
        state
    });
    states.collect()
}
