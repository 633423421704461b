//! DeleteRecords (key 21): advances the log start offset of partitions. Offset -1 is the high watermark.
//!
//! The response waits until all live replicas have advanced their log start offset, which followers do with their next
//! fetches. The next round of retention deletes the segments before that offset.

use bytes::Bytes;
use shore_base::{Duration, Instant};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use shore_wire::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use super::{RequestContext, RequestId, Served};
use crate::broker::{Broker, Parked, Timer};
use crate::event::Event;
use crate::replica::PartitionId;
use crate::topic_name;

/// A request that waits for followers.
#[derive(Clone, Debug)]
pub(crate) struct ParkedDeletion {
    ctx: RequestContext,
    /// The response to send on a timeout.
    response: DeleteRecordsResponse,
    waiting: Vec<Waiting>,
    pub(crate) deadline: Instant,
}

/// A partition whose followers still have the deleted records.
#[derive(Clone, Debug)]
struct Waiting {
    /// The topic index and the partition index in the response.
    indexes: (usize, usize),
    id: PartitionId,
    start: i64,
}

pub(super) fn handle(broker: &mut Broker, ctx: RequestContext, body: Bytes) -> Result<Served, DecodeError> {
    let request: DeleteRecordsRequest = ctx.decode_detached(&body)?;
    let deadline = broker.now + Duration::from_millis(request.timeout_ms.max(0) as u64);
    let mut response = DeleteRecordsResponse::default();
    let mut waiting = Vec::new();
    // As in Kafka, the response leaves out topics without partitions.
    for topic in request.topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
        let mut result = DeleteRecordsTopicResult::default();
        for requested in &topic.partitions {
            let mut partition = DeleteRecordsPartitionResult::default();
            partition.partition_index = requested.partition_index;
            partition.low_watermark = -1;
            match delete(broker, &topic.name, requested.partition_index, requested.offset) {
                Ok((id, start)) => {
                    partition.low_watermark = broker.low_watermark(id).unwrap_or(start);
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
    broker.set_timer(deadline, Timer::Request(request));
    broker.parked.insert(request, Parked::Deletion(ParkedDeletion { ctx, response, waiting, deadline }));
    Ok(Served::Parked)
}

fn delete(broker: &mut Broker, topic: &str, partition: i32, before: i64) -> Result<(PartitionId, i64), ErrorCode> {
    let id = PartitionId { topic: broker.image.topic_id(topic).ok_or(ErrorCode::UnknownTopicOrPartition)?, partition };
    broker.leader_partition(id)?;
    if topic_name::is_internal(topic) {
        return Err(ErrorCode::InvalidTopicException);
    }
    let log = &mut broker.leader_partition_mut(id)?.log;
    let policy = log.config().cleanup_policy;
    if policy.compact && !policy.delete {
        return Err(ErrorCode::PolicyViolation);
    }
    let from = log.start_offset();
    let to = log.delete_records(before)?;
    if to > from {
        broker.emit(|| Event::LogStartMoved { topic: topic.into(), partition, from, to });
    }
    Ok((id, to))
}

impl Broker {
    /// The smallest log start offset of the leader and its live followers.
    fn low_watermark(&self, id: PartitionId) -> Result<i64, ErrorCode> {
        let partition = self.leader_partition(id)?;
        let leadership = partition.leadership().ok_or(ErrorCode::NotLeaderOrFollower)?;
        let live = leadership.log_starts().filter(|(follower, _)| self.image.is_active(*follower));
        Ok(live.map(|(_, start)| start).fold(partition.log.start_offset(), i64::min))
    }

    /// Completes the requests whose records all live replicas have deleted.
    pub(crate) fn finish_deletions(&mut self) {
        let parked = self.parked.iter();
        let deletions = parked.filter(|(_, parked)| matches!(parked, Parked::Deletion(_))).map(|(&request, _)| request);
        for request in deletions.collect::<Vec<_>>() {
            let Some(Parked::Deletion(mut parked)) = self.parked.remove(&request) else { continue };
            let ParkedDeletion { response, waiting, .. } = &mut parked;
            waiting.retain(|Waiting { indexes, id, start }| {
                let partition = &mut response.topics[indexes.0].partitions[indexes.1];
                match self.low_watermark(*id) {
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
            self.parked.insert(request, Parked::Deletion(parked));
            if is_done {
                self.send_deletion_response(request);
            }
        }
    }

    /// Responds to a request once the followers have deleted the records, or on a timeout.
    pub(crate) fn send_deletion_response(&mut self, request: RequestId) {
        let Some(Parked::Deletion(parked)) = self.parked.remove(&request) else { return };
        self.cancel_timer(parked.deadline, Timer::Request(request));
        let frame = parked.ctx.encode_response(&parked.response);
        self.respond(request, frame);
    }
}
