//! ListOffsets (key 2): finds the offset for a timestamp, or the log start or end offset.
//!
//! Special timestamps: -1 latest (the last stable offset for read_committed), -2 earliest, -3 the record with the
//! largest timestamp (from version 7 on), -4 earliest on the broker's disk (8), -5 latest in the remote tier (9), -6
//! earliest that is not in the remote tier (11). This broker has no remote tier.
//!
//! Version 0 returns the start offsets of segments before a timestamp, newest first, up to a given number.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Collect, SmallMap, Uuid, WallTime};
use shore_log::storage::ReadRange;
use shore_log::{Log, Lookup, SegmentInfo, TimestampOffset};
use shore_wire::codec::{DecodeError, Reader, Writer};
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::message;
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use shore_wire::messages::{ListOffsetsRequest, ListOffsetsResponse};

use crate::env::{Env, LoadFor};
use crate::replica::{Partition, PartitionId};
use crate::replica_manager::{ReplicaManager, Replicas};
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

const NOT_FOUND: TimestampOffset = TimestampOffset { timestamp: -1, offset: -1, leader_epoch: -1 };

/// The replica id of consumers.
const CONSUMER: i32 = -1;
/// The replica id of debugging tools, which may also query followers.
const DEBUGGING_REPLICA: i32 = -2;

/// The maximum response size in version 0. A request can repeat a partition with many segments any number of times.
const MAX_V0_RESPONSE_BYTES: usize = 16 << 20;

/// The ListOffsets requests that wait for a load.
#[derive(Clone, Debug, Default)]
pub(crate) struct OffsetLookups {
    parked: SmallMap<RequestId, ParkedListOffsets>,
}

#[derive(Clone, Debug)]
struct ParkedListOffsets {
    ctx: RequestContext,
    request: ListOffsetsRequest,
}

pub(crate) fn handle(
    env: &mut Env,
    manager: &mut ReplicaManager,
    offset_lookups: &mut OffsetLookups,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    if ctx.api_version == 0 {
        return list_segments(env, &manager.replicas, access, &ctx, &body);
    }
    let request: ListOffsetsRequest = ctx.decode(body)?;
    if ctx.api_version >= 2 && !matches!(request.isolation_level, 0 | 1) {
        return Ok(Served::Response(ctx.encode_response(&refuse_all(
            ctx.api_version,
            &request,
            ErrorCode::UnknownServerError,
        ))));
    }
    let parked = ParkedListOffsets { ctx, request };
    match list_offsets(env, &manager.replicas, access, &parked) {
        Ok(response) => Ok(Served::Response(parked.ctx.encode_response(&response))),
        Err(ranges) => {
            offset_lookups.park(env, manager, parked, ranges);
            Ok(Served::Parked)
        }
    }
}

/// The response if the whole request fails.
fn refuse_all(version: i16, request: &ListOffsetsRequest, error: ErrorCode) -> ListOffsetsResponse {
    message!(ListOffsetsResponse {
        topics: request.topics.iter().map(|topic| refuse_topic(version, topic, error)).collect()
    })
}

fn refuse_topic(version: i16, topic: &ListOffsetsTopic, error: ErrorCode) -> ListOffsetsTopicResponse {
    let refuse = |requested: &ListOffsetsPartition| {
        let mut partition = ListOffsetsPartitionResponse::default();
        partition.partition_index = requested.partition_index;
        partition.error_code = error.code();
        partition.timestamp = NOT_FOUND.timestamp;
        partition.offset = NOT_FOUND.offset;
        if version >= 4 {
            partition.leader_epoch = NOT_FOUND.leader_epoch;
        }
        partition
    };
    message!(ListOffsetsTopicResponse {
        name: topic.name.clone(),
        partitions: topic.partitions.iter().map(refuse).collect()
    })
}

/// The ranges that must be loaded, each with its partition.
type Loads = Vec<(PartitionId, ReadRange)>;

/// The result for a partition.
enum Found {
    Offset(TimestampOffset),
    Refused(ErrorCode),
    Load(Vec<ReadRange>),
}

impl OffsetLookups {
    fn park(&mut self, env: &mut Env, manager: &mut ReplicaManager, parked: ParkedListOffsets, ranges: Loads) {
        let request = parked.ctx.id;
        let reads = ranges.iter().map(|(_, range)| range.clone()).collect();
        self.parked.insert(request, parked);
        manager.load(env, LoadFor::Request { request, ranges }, reads);
    }

    pub fn resume(&mut self, env: &mut Env, manager: &mut ReplicaManager, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        match list_offsets(env, &manager.replicas, &mut env.access(&parked.ctx), &parked) {
            Ok(response) => env.respond(request, parked.ctx.encode_response(&response)),
            Err(ranges) => self.park(env, manager, parked, ranges),
        }
    }

    /// Fails a request whose load has failed.
    pub fn fail(&mut self, env: &mut Env, request: RequestId, error: ErrorCode) {
        let Some(parked) = self.parked.remove(&request) else { return };
        let response = refuse_all(parked.ctx.api_version, &parked.request, error);
        env.respond(request, parked.ctx.encode_response(&response));
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        self.parked.remove(&request);
    }

    pub fn is_loading(&self, request: RequestId) -> bool {
        self.parked.contains_key(&request)
    }
}

fn list_offsets(
    env: &Env,
    replicas: &Replicas,
    access: &mut Access,
    parked: &ParkedListOffsets,
) -> Result<ListOffsetsResponse, Loads> {
    let mut response = ListOffsetsResponse::default();
    let mut loads = Vec::new();
    let mut denied = Vec::new();
    // The isolation level applies only to consumers.
    let is_read_committed = parked.request.isolation_level == 1 && parked.request.replica_id == CONSUMER;
    for topic in &parked.request.topics {
        if let Err(error) = access.check(Operation::Describe, Resource::topic(&topic.name)) {
            denied.push(refuse_topic(parked.ctx.api_version, topic, error));
            continue;
        }
        let id = env.metadata.topic_id(topic.name.as_str());
        let mut topic_response = ListOffsetsTopicResponse::default();
        topic_response.name = topic.name.clone();
        let duplicates = duplicates(&topic.partitions);
        let mut reported = BTreeSet::new();
        for requested in &topic.partitions {
            let is_duplicate = duplicates.contains(&requested.partition_index);
            if is_duplicate && !reported.insert(requested.partition_index) {
                continue;
            }
            let rejection = if is_duplicate {
                Some(ErrorCode::InvalidRequest)
            } else {
                unsupported_timestamp(parked.ctx.api_version, requested.timestamp)
            };
            let found = match (rejection, id) {
                (Some(error), _) => Found::Refused(error),
                (None, None) => Found::Refused(ErrorCode::UnknownTopicOrPartition),
                (None, Some(topic)) => {
                    list_offset(env, replicas, parked.request.replica_id, is_read_committed, topic, requested)
                }
            };
            let mut partition = ListOffsetsPartitionResponse::default();
            partition.partition_index = requested.partition_index;
            let found = match found {
                Found::Offset(found) => found,
                Found::Refused(error) => {
                    partition.error_code = error.code();
                    NOT_FOUND
                }
                Found::Load(ranges) => {
                    let topic = id.unwrap_or(Uuid::ZERO);
                    let id = PartitionId { topic, partition: requested.partition_index };
                    loads.extend(ranges.into_iter().map(|range| (id, range)));
                    NOT_FOUND
                }
            };
            partition.timestamp = found.timestamp;
            partition.offset = found.offset;
            if parked.ctx.api_version >= 4 {
                partition.leader_epoch = found.leader_epoch;
            }
            topic_response.partitions.push(partition);
        }
        // The response leaves out topics without partitions.
        if !topic_response.partitions.is_empty() {
            response.topics.push(topic_response);
        }
    }
    response.topics.append(&mut denied);
    if loads.is_empty() { Ok(response) } else { Err(loads) }
}

fn list_offset(
    env: &Env,
    replicas: &Replicas,
    replica: i32,
    is_read_committed: bool,
    topic: Uuid,
    requested: &ListOffsetsPartition,
) -> Found {
    let id = PartitionId { topic, partition: requested.partition_index };
    let partition = replicas.replica(env, id, requested.current_leader_epoch);
    match partition.and_then(|partition| {
        if replica == DEBUGGING_REPLICA { Ok(partition) } else { replicas.leader_partition(env, id) }
    }) {
        Ok(partition) => find_offset(partition, replica, is_read_committed, requested.timestamp),
        Err(error) => Found::Refused(error),
    }
}

/// Finds an offset. `replica` is a follower, [`CONSUMER`] or [`DEBUGGING_REPLICA`].
fn find_offset(partition: &Partition, replica: i32, is_read_committed: bool, timestamp: i64) -> Found {
    let log = &partition.log;
    let readable_end = match is_read_committed {
        _ if replica != CONSUMER => log.durable_end(),
        true => log.last_stable_offset(),
        false => log.high_watermark(),
    };
    // After an election, the high watermark may be behind the one that consumers know. It catches up with the first
    // fetches of the followers.
    let is_behind = partition.leadership().is_some_and(|leadership| log.high_watermark() < leadership.epoch_start());
    if replica == CONSUMER && is_behind && (timestamp == LATEST || timestamp >= 0) {
        return Found::Refused(ErrorCode::OffsetNotAvailable);
    }
    let epoch_at = |offset| log.epoch_at(offset).unwrap_or(-1);
    let at = |offset, leader_epoch| Found::Offset(TimestampOffset { timestamp: -1, offset, leader_epoch });
    let found = match timestamp {
        LATEST => return at(readable_end, partition.leader_epoch),
        EARLIEST | EARLIEST_LOCAL => return at(log.start_offset(), epoch_at(log.start_offset())),
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => return Found::Offset(NOT_FOUND),
        MAX_TIMESTAMP => log.max_timestamp(),
        timestamp => log.offset_for_timestamp(timestamp),
    };
    match found {
        Ok(Lookup::Ready(found)) => {
            // Records from `readable_end` on are not readable yet.
            Found::Offset(found.filter(|found| found.offset < readable_end).unwrap_or(NOT_FOUND))
        }
        Ok(Lookup::Load(ranges)) => Found::Load(ranges),
        Err(error) => Found::Refused(error.code()),
    }
}

/// Serves version 0. Its messages are decoded and encoded here, because they differ from all later versions.
fn list_segments(
    env: &Env,
    replicas: &Replicas,
    access: &mut Access,
    ctx: &RequestContext,
    body: &Bytes,
) -> Result<Served, DecodeError> {
    let mut reader = Reader::new(body);
    let mut writer = Writer::new();
    // The replica id of consumers is -1. They may only read up to the high watermark.
    let is_consumer = reader.i32()? == -1;
    let topics = reader.array_len()?;
    writer.array_len(topics);
    for _ in 0..topics {
        let name = reader.string()?;
        let allowed = access.check(Operation::Describe, Resource::topic(name));
        let topic = allowed.and(env.metadata.topic_id(name).ok_or(ErrorCode::UnknownTopicOrPartition));
        writer.string(name);
        let partitions = reader.array_len()?;
        writer.array_len(partitions);
        for _ in 0..partitions {
            let partition = reader.i32()?;
            let timestamp = reader.i64()?;
            let max_offsets = reader.i32()?;
            let topic_id = if timestamp < EARLIEST { Err(ErrorCode::UnsupportedVersion) } else { topic };
            let found = topic_id.and_then(|topic| {
                let log = &replicas.leader_partition(env, PartitionId { topic, partition })?.log;
                Ok(segments_before(log, timestamp, max_offsets, is_consumer, env.wall))
            });
            writer.i32(partition);
            writer.i16(found.as_ref().err().unwrap_or(&ErrorCode::None).code());
            writer.array(&found.unwrap_or_default(), |writer, offset| writer.i64(*offset));
            if writer.len() > MAX_V0_RESPONSE_BYTES {
                return Err(DecodeError::Invalid { what: "count of partitions", value: partitions as i64 });
            }
        }
    }
    reader.finish()?;
    let frame = frame::response_with_body(ctx.api, ctx.correlation_id, 0, writer.as_slice());
    Ok(Served::Response(frame.expect("the size was checked")))
}

/// The start offsets of segments last written at or before `timestamp`, newest first. The log's end counts as written
/// now.
fn segments_before(log: &Log, timestamp: i64, max_offsets: i32, is_consumer: bool, now: WallTime) -> Vec<i64> {
    // Kafka uses the file's modification time, which is unknown here. Use the segment's largest timestamp instead. A
    // segment without records counts as written now.
    let modified_at =
        |segment: &SegmentInfo| if segment.max_timestamp < 0 { now.as_millis() } else { segment.max_timestamp };
    let segment_start = |segment: SegmentInfo| (segment.base_offset.max(log.start_offset()), modified_at(&segment));
    let mut segment_starts: Vec<(i64, i64)> = log.segments().map(segment_start).collect();
    if log.segments().last().is_some_and(|segment| segment.size > 0) {
        segment_starts.push((log.end_offset(), now.as_millis()));
    }
    let count = match timestamp {
        LATEST => segment_starts.len(),
        EARLIEST => 1,
        _ => segment_starts.iter().rposition(|(_, modified_at)| *modified_at <= timestamp).map_or(0, |last| last + 1),
    };
    let max_offsets = usize::try_from(max_offsets).unwrap_or(0);
    let mut offsets: Vec<i64> = segment_starts[..count.min(segment_starts.len())]
        .iter()
        .rev()
        .take(max_offsets)
        .map(|segment_start| segment_start.0)
        .collect();
    let readable_end = log.high_watermark();
    if is_consumer && offsets.iter().any(|&offset| offset > readable_end) {
        offsets.retain(|&offset| offset <= readable_end);
        offsets.insert(0, readable_end);
    }
    offsets
}

/// Returns an error if the version does not support a special timestamp.
fn unsupported_timestamp(version: i16, timestamp: i64) -> Option<ErrorCode> {
    let min_version = match timestamp {
        0.. | LATEST | EARLIEST => 0,
        MAX_TIMESTAMP => 7,
        EARLIEST_LOCAL => 8,
        LATEST_TIERED => 9,
        EARLIEST_PENDING_UPLOAD => 11,
        _ => i16::MAX,
    };
    (version < min_version).then_some(ErrorCode::UnsupportedVersion)
}

fn duplicates(partitions: &[ListOffsetsPartition]) -> BTreeSet<i32> {
    let mut seen = BTreeSet::new();
    partitions.iter().map(|requested| requested.partition_index).filter(|&index| !seen.insert(index)).collect_set()
}
