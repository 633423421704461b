//! DeleteRecords (key 21): advances the log start offset of partitions. Offset -1 is the high watermark.
//!
//! The response waits until all live replicas have advanced their log start offset, which followers do with their next
//! fetches. The next round of retention deletes the segments before that offset.

use bytes::Bytes;
use shore_base::{Duration, Instant, SmallMap};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use shore_wire::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use crate::env::{Env, Timer};
use crate::event::Event;
use crate::replica::PartitionId;
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;

/// The DeleteRecords requests that wait for followers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deletions {
    parked: SmallMap<RequestId, ParkedDeletion>,
}

#[derive(Clone, Debug)]
struct ParkedDeletion {
    ctx: RequestContext,
    /// The response to send on a timeout.
    response: DeleteRecordsResponse,
    waiting: Vec<Waiting>,
    deadline: Instant,
}

/// A partition whose followers still have the deleted records.
#[derive(Clone, Debug)]
struct Waiting {
    /// The topic index and the partition index in the response.
    indexes: (usize, usize),
    id: PartitionId,
    start: i64,
}

pub(crate) fn handle(
    env: &mut Env,
    replicas: &mut Replicas,
    deletions: &mut Deletions,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: DeleteRecordsRequest = ctx.decode_detached(&body)?;
    let deadline = env.now + Duration::from_millis(request.timeout_ms.max(0) as u64);
    let mut response = DeleteRecordsResponse::default();
    let mut waiting = Vec::new();
    // As in Kafka, the response leaves out topics without partitions.
    for topic in request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
        let allowed = access.check(Operation::Delete, Resource::topic(&topic.name));
        let mut result = DeleteRecordsTopicResult::default();
        for requested in &topic.partitions {
            let mut partition = DeleteRecordsPartitionResult::default();
            partition.partition_index = requested.partition_index;
            partition.low_watermark = -1;
            match allowed.and_then(|()| delete(env, replicas, &topic.name, requested.partition_index, requested.offset))
            {
                Ok((id, start)) => {
                    partition.low_watermark = low_watermark(env, replicas, id).unwrap_or(start);
                    if partition.low_watermark < start {
                        partition.error_code = ErrorCode::RequestTimedOut.code();
                        waiting.push(Waiting { indexes: (response.topics.len(), result.partitions.len()), id, start });
                    }
                }
                Err(error) => partition.error_code = error.code(),
            }
            result.partitions.push(partition);
        }
        result.name = topic.name;
        response.topics.push(result);
    }
    if waiting.is_empty() {
        return Ok(Served::Response(ctx.encode_response(&response)));
    }
    let request = ctx.id;
    env.set_timer(deadline, Timer::Request(request));
    deletions.parked.insert(request, ParkedDeletion { ctx, response, waiting, deadline });
    Ok(Served::Parked)
}

fn delete(
    env: &mut Env,
    replicas: &mut Replicas,
    topic: &str,
    partition: i32,
    before: i64,
) -> Result<(PartitionId, i64), ErrorCode> {
    let id = PartitionId { topic: env.metadata.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?, partition };
    replicas.leader_partition(env, id)?;
    if topic_name::is_internal(topic) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let log = &mut replicas.leader_partition_mut(env, id)?.log;
    let policy = log.config().cleanup_policy;
    if policy.compact && !policy.delete {
        return Err(ErrorCode::PolicyViolation);
    }
    let from = log.start_offset();
    let to = log.delete_records(before)?;
    if to > from {
        env.emit(|| Event::LogStartMoved { topic: topic.into(), partition, from, to });
    }
    Ok((id, to))
}

impl Deletions {
    /// Completes the requests whose records all live replicas have deleted.
    pub fn finish_completed(&mut self, env: &mut Env, replicas: &Replicas) {
        for request in self.parked.keys().copied().collect::<Vec<_>>() {
            let Some(mut parked) = self.parked.remove(&request) else { continue };
            let ParkedDeletion { response, waiting, .. } = &mut parked;
            waiting.retain(|Waiting { indexes, id, start }| {
                let partition = &mut response.topics[indexes.0].partitions[indexes.1];
                match low_watermark(env, replicas, *id) {
                    Ok(low_watermark) if low_watermark < *start => return true,
                    Ok(low_watermark) => {
                        partition.error_code = ErrorCode::None.code();
                        partition.low_watermark = low_watermark;
                    }
                    Err(error) => partition.error_code = error.code(),
                }
                false
            });
            let is_done = parked.waiting.is_empty();
            self.parked.insert(request, parked);
            if is_done {
                self.respond(env, request);
            }
        }
    }

    /// Responds to a request once the followers have deleted the records, or on a timeout.
    pub fn respond(&mut self, env: &mut Env, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        env.cancel_timer(parked.deadline, Timer::Request(request));
        let frame = parked.ctx.encode_response(&parked.response);
        env.respond(request, frame);
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, env: &mut Env, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        env.cancel_timer(parked.deadline, Timer::Request(request));
    }
}

/// The smallest log start offset of the leader and its live followers.
fn low_watermark(env: &Env, replicas: &Replicas, id: PartitionId) -> Result<i64, ErrorCode> {
    let partition = replicas.leader_partition(env, id)?;
    let leadership = partition.leadership().ok_or(ErrorCode::NotLeaderOrFollower)?;
    let live = leadership.log_starts().filter(|(follower, _)| env.metadata.is_active(*follower));
    Ok(live.map(|(_, start)| start).fold(partition.log.start_offset(), i64::min))
}
