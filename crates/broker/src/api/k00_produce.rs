//! Produce (key 0): appends batches to partitions.
//!
//! With acks=0 there is no response, and an error closes the connection. With acks=1 the response waits until the
//! batches are durable, with acks=-1 until all in-sync replicas have them. With a single replica, acks=1 and acks=-1
//! are equivalent.
//!
//! A request has one batch per partition. Before version 3 it has a message set of format 0 or 1 instead, which may be
//! empty; the log converts it to a batch. zstd needs version 7. From version 13 on, topics are identified by id.
//!
//! The first batch of a transaction in a partition waits until the transaction coordinator has confirmed that the
//! partition is in the transaction (up to version 11, unless verification is disabled), or has added the partition
//! (from version 12 on, KIP-890).

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_base::{Duration, Instant, Uuid};
use shore_log::{AppendError, RecordError};
use shore_wire::batch::{BatchError, BatchView, batches};
use shore_wire::codec::DecodeError;
use shore_wire::compress::Codec;
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;
use shore_wire::message_set;
use shore_wire::messages::produce_request::PartitionProduceData;
use shore_wire::messages::produce_response::{
    BatchIndexAndErrorMessage, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use shore_wire::messages::{ProduceRequest, ProduceResponse, StrBytes};

use super::produce_verification::{UnverifiedProduce, UnverifiedProduces, Verified, transactional_batches};
use super::verification::Verifier;
use crate::env::{Env, Timer};
use crate::event::Event;
use crate::image::MetadataImage;
use crate::protocol::{from_wire, text};
use crate::replica::{Awaits, PartitionId, Waiter};
use crate::replica_manager::{ReplicaManager, Replicas};
use crate::request::{RequestContext, RequestId, Served};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::topic_name;

/// Only this client may write to internal topics. Kafka uses it to repair them.
const ADMIN_CLIENT: &str = "__admin_client";

/// The size of a message of format 0 without key and value.
const MIN_RECORD_BYTES: i32 = 14;
/// The position of the magic byte, the same in legacy messages and record batches.
const MAGIC_POSITION: usize = 16;
/// The first version whose response names the current leader after NOT_LEADER_OR_FOLLOWER.
const CURRENT_LEADER_VERSION: i16 = 10;
/// The first version for record batches. Clients may send a batch in an older version too.
const RECORD_BATCH_VERSION: i16 = 3;

/// The Produce requests that wait for their batches.
#[derive(Clone, Debug, Default)]
pub(crate) struct Produces {
    parked: BTreeMap<RequestId, ParkedProduce>,
}

/// A Produce request that waits until its appended batches are durable.
#[derive(Clone, Debug)]
struct ParkedProduce {
    ctx: RequestContext,
    topics: Vec<TopicProduceResponse>,
    /// The partitions that the request waits for.
    slots: Vec<Slot>,
    /// The number of incomplete slots.
    waiting: usize,
    deadline: Instant,
}

/// A partition that the request waits for, with its topic index and partition index in the response.
#[derive(Clone, Copy, Debug)]
struct Slot {
    topic: usize,
    partition: usize,
    id: PartitionId,
    is_complete: bool,
}

#[expect(clippy::too_many_arguments, reason = "the table passes each part of the broker")]
pub(crate) fn handle(
    env: &mut Env,
    manager: &mut ReplicaManager,
    verifier: &mut Verifier,
    produces: &mut Produces,
    unverified_produces: &mut UnverifiedProduces,
    access: &mut Access,
    ctx: RequestContext,
    body: Bytes,
) -> Result<Served, DecodeError> {
    let request: ProduceRequest = ctx.decode(body)?;
    if let Some((error, message)) = request_error(access, &request) {
        return Ok(refuse_all(&ctx, &request, error, message.as_deref()));
    }
    if let Some(message) = manager.retention.memory_refusal(env, &mut manager.replicas) {
        // Like a full disk. The error is retriable, because compaction or replication can make room.
        return Ok(refuse_all(&ctx, &request, ErrorCode::KafkaStorageError, Some(&message)));
    }
    Ok(match transactional_batches(env, access, &ctx, &request) {
        Ok(batches) if batches.is_empty() => {
            produce(env, &mut manager.replicas, produces, access, ctx, &request, &Verified::new())
        }
        Ok(_) => unverified_produces.verify(
            env,
            &mut manager.replicas,
            verifier,
            produces,
            UnverifiedProduce { started: env.now, ctx, request, verified: Verified::new() },
        ),
        Err((error, message)) => refuse_all(&ctx, &request, error, Some(message)),
    })
}

/// Appends the valid batches. Parks the request until they are as durable as its `acks` requires.
pub(super) fn produce(
    env: &mut Env,
    replicas: &mut Replicas,
    produces: &mut Produces,
    access: &mut Access,
    ctx: RequestContext,
    request: &ProduceRequest,
    verified: &Verified,
) -> Served {
    let mut parked = ParkedProduce {
        topics: Vec::with_capacity(request.topic_data.len()),
        slots: Vec::new(),
        waiting: 0,
        deadline: ctx.received_at + Duration::from_millis(request.timeout_ms.max(0) as u64),
        ctx,
    };
    let mut first_error = None;
    for data in &request.topic_data {
        let topic = find_topic(env, access, &parked.ctx, &data.name, from_wire(data.topic_id));
        let mut topic_response = TopicProduceResponse::default();
        if parked.ctx.has_topic_ids() {
            topic_response.topic_id = data.topic_id;
        } else {
            // Copy the name. A slice of the frame would keep the whole frame in memory while the response waits.
            topic_response.name = StrBytes::from(data.name.as_str());
        }
        topic_response.partition_responses.reserve_exact(data.partition_data.len());
        for partition in &data.partition_data {
            let result = match &topic {
                Err(error) => Err(Refusal::of(*error)),
                Ok(topic) => append(env, replicas, &parked.ctx, request.acks, *topic, partition, verified),
            };
            let indexes = (parked.topics.len(), topic_response.partition_responses.len());
            let (response, waits_for) = partition_response(partition.index, parked.ctx.api_version, result);
            if let Some(error) = ErrorCode::from_code(response.error_code).filter(|error| *error != ErrorCode::None) {
                first_error.get_or_insert((partition.index, error));
            }
            topic_response.partition_responses.push(response);
            if let (Some((id, end)), true) = (waits_for, request.acks != 0) {
                let awaits = if request.acks == 1 { Awaits::Store } else { Awaits::Commit };
                parked.wait(replicas, indexes, id, end, awaits);
            }
        }
        // The response leaves out topics without partitions.
        if !topic_response.partition_responses.is_empty() {
            parked.topics.push(topic_response);
        }
    }
    if request.acks == 0 {
        return match first_error {
            None => Served::NoResponse,
            Some((partition, error)) => {
                Served::Close(format!("{} for partition {partition} of a request with acks=0", error.name()))
            }
        };
    }
    if parked.waiting == 0 {
        return Served::Response(parked.into_response(env));
    }
    let id = parked.ctx.id;
    env.set_timer(parked.deadline, Timer::Request(id));
    produces.parked.insert(id, parked);
    Served::Parked
}

/// The result of an append.
struct AppendResult {
    id: PartitionId,
    base_offset: i64,
    /// The offset after the batch.
    end: i64,
    log_append_time: i64,
    log_start_offset: i64,
}

fn append(
    env: &mut Env,
    replicas: &mut Replicas,
    ctx: &RequestContext,
    acks: i16,
    topic: Uuid,
    data: &PartitionProduceData,
    verified: &Verified,
) -> Result<AppendResult, Refusal> {
    let id = PartitionId { topic, partition: data.index };
    let records = data.records.as_deref().ok_or(Refusal::of(ErrorCode::InvalidRecord))?;
    let partition = replicas.leader_partition_mut(env, id).map_err(Refusal::of)?;
    check_batch(ctx, records)?;
    let guard = match verified.get(&id) {
        Some(Ok(guard)) => *guard,
        Some(Err((code, message))) => return Err(Refusal { message: message.clone(), ..Refusal::of(*code) }),
        None => None,
    };
    if !matches!(acks, -1..=1) {
        return Err(Refusal::of(ErrorCode::InvalidRequiredAcks));
    }
    if acks == -1 && !partition.has_min_isr() {
        let log_start_offset = partition.log.start_offset();
        return Err(Refusal { log_start_offset, ..Refusal::of(ErrorCode::NotEnoughReplicas) });
    }
    if topic_name::is_internal(&partition.topic) && ctx.client_id() != ADMIN_CLIENT {
        return Err(Refusal::of(ErrorCode::InvalidTopicException));
    }
    if ctx.api_version < RECORD_BATCH_VERSION && message_set::is_torn(records) {
        let log_start_offset = partition.log.start_offset();
        return Ok(AppendResult { id, base_offset: -1, end: 0, log_append_time: -1, log_start_offset });
    }
    let appended = partition.append_produced(records, guard, env.wall);
    let log_start_offset = partition.log.start_offset();
    let topic = partition.topic.clone();
    let partition = id.partition;
    match appended {
        Ok(appended) => {
            env.emit(|| Event::Appended {
                topic,
                partition,
                base_offset: appended.base_offset,
                last_offset: appended.last_offset,
                bytes: appended.bytes,
                request: Some((ctx.conn, ctx.correlation_id)),
                sent: data.records.clone().unwrap_or_default(),
            });
            Ok(AppendResult {
                id,
                base_offset: appended.base_offset,
                end: appended.last_offset + 1,
                log_append_time: appended.log_append_time,
                log_start_offset: appended.log_start_offset,
            })
        }
        Err(error) => {
            let code = error.code;
            let message = &error.message;
            env.emit(|| Event::AppendRefused {
                topic,
                partition,
                base_sequence: BatchView::parse(records).ok().map(|batch| batch.base_sequence()),
                error: code,
                message: message.clone(),
            });
            Err(Refusal::from_log(error, log_start_offset))
        }
    }
}

/// Returns the error that fails the whole request, if any. As in Kafka, the check ends at the first partition with a
/// transactional batch.
fn request_error(access: &mut Access, request: &ProduceRequest) -> Option<(ErrorCode, Option<String>)> {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    for records in partitions.filter_map(|partition| partition.records.as_deref()) {
        let Some(length) = records.get(8..12).map(|bytes| i32::from_be_bytes(bytes.try_into().expect("four"))) else {
            continue;
        };
        if length < MIN_RECORD_BYTES {
            let message = format!("Record size {length} is less than the minimum record overhead ({MIN_RECORD_BYTES})");
            return Some((ErrorCode::CorruptMessage, Some(message)));
        }
        let magic = records.get(MAGIC_POSITION).map(|&byte| byte as i8);
        if let Some(magic) = magic.filter(|magic| !(0..=2).contains(magic)) {
            return Some((ErrorCode::CorruptMessage, Some(format!("Invalid magic found in record: {magic}"))));
        }
        if BatchView::parse(records).is_ok_and(|batch| batch.is_transactional()) {
            let id = request.transactional_id.as_deref().ok_or(ErrorCode::TransactionalIdAuthorizationFailed);
            let allowed = id.and_then(|id| access.check(Operation::Write, Resource::transactional_id(id)));
            return allowed.err().map(|error| (error, None));
        }
    }
    None
}

/// Checks what depends on the request version: from version 3 on, a partition must have one complete batch of record
/// format 2, in a codec of that version. The log checks everything else.
pub(super) fn check_batch(ctx: &RequestContext, records: &[u8]) -> Result<(), Refusal> {
    let mut batches = batches(records);
    match batches.next() {
        _ if ctx.api_version < RECORD_BATCH_VERSION => {}
        None | Some(Err(BatchError::Torn { .. } | BatchError::Magic { .. })) => {
            return Err(Refusal::of(ErrorCode::InvalidRecord));
        }
        Some(Ok(batch)) if ctx.api_version < 7 && batch.codec() == Some(Codec::Zstd) => {
            return Err(Refusal::of(ErrorCode::UnsupportedCompressionType));
        }
        Some(Ok(_)) if matches!(batches.next(), Some(Ok(_))) => return Err(Refusal::of(ErrorCode::InvalidRecord)),
        // The log rejects a malformed batch.
        Some(_) => {}
    }
    Ok(())
}

/// Why a batch was not appended.
pub(super) struct Refusal {
    code: ErrorCode,
    message: Option<String>,
    records: Vec<RecordError>,
    /// -1 if the batch was rejected before the log checked its records.
    log_start_offset: i64,
}

impl Refusal {
    fn of(code: ErrorCode) -> Self {
        Self { code, message: None, records: Vec::new(), log_start_offset: -1 }
    }

    fn from_log(error: AppendError, log_start_offset: i64) -> Self {
        let is_rejected_early = matches!(
            error.code,
            ErrorCode::CorruptMessage
                | ErrorCode::MessageTooLarge
                | ErrorCode::RecordListTooLarge
                | ErrorCode::KafkaStorageError
        );
        Self {
            code: error.code,
            message: (!error.records.is_empty()).then_some(error.message),
            records: error.records,
            log_start_offset: if is_rejected_early { -1 } else { log_start_offset },
        }
    }
}

/// Returns the response for a partition, and the partition and offset that it waits for.
fn partition_response(
    index: i32,
    version: i16,
    result: Result<AppendResult, Refusal>,
) -> (PartitionProduceResponse, Option<(PartitionId, i64)>) {
    let mut response = PartitionProduceResponse::default();
    response.index = index;
    match result {
        Ok(appended) => {
            response.base_offset = appended.base_offset;
            response.log_append_time_ms = appended.log_append_time;
            if version >= 5 {
                response.log_start_offset = appended.log_start_offset;
            }
            (response, Some((appended.id, appended.end)))
        }
        Err(error) => {
            set_error(&mut response, error.code);
            if version >= 5 {
                response.log_start_offset = error.log_start_offset;
            }
            if version >= 8 {
                response.error_message = error.message.as_deref().map(text);
                response.record_errors = error
                    .records
                    .iter()
                    .map(|record| {
                        let mut record_error = BatchIndexAndErrorMessage::default();
                        record_error.batch_index = record.index;
                        record_error.batch_index_error_message = Some(text(&record.message));
                        record_error
                    })
                    .collect();
            }
            (response, None)
        }
    }
}

/// Adds the current leaders of the partitions that this broker does not lead.
fn add_current_leaders(image: &MetadataImage, ctx: &RequestContext, response: &mut ProduceResponse) {
    let mut leaders = BTreeSet::new();
    for topic in &mut response.responses {
        let id = if ctx.has_topic_ids() { Some(from_wire(topic.topic_id)) } else { image.topic_id(&topic.name) };
        for partition in &mut topic.partition_responses {
            if partition.error_code == ErrorCode::NotLeaderOrFollower.code()
                && let Some(record) = id.and_then(|id| image.partition(id, partition.index))
            {
                partition.current_leader.leader_id = record.leader;
                partition.current_leader.leader_epoch = record.leader_epoch;
                leaders.insert(record.leader);
            }
        }
    }
    for (id, end_point) in leaders.into_iter().filter_map(|id| Some((id, image.end_point(id, &ctx.session.listener)?)))
    {
        let mut node = NodeEndpoint::default();
        node.node_id = id;
        node.host = text(&end_point.host);
        node.port = end_point.port.into();
        node.rack = image.brokers[&id].rack.as_deref().map(text);
        response.node_endpoints.push(node);
    }
}

fn set_error(response: &mut PartitionProduceResponse, error: ErrorCode) {
    response.error_code = error.code();
    response.base_offset = -1;
    response.log_append_time_ms = -1;
    response.log_start_offset = -1;
}

/// The first batch of each partition. Skips unreadable ones.
pub(super) fn batches_of(request: &ProduceRequest) -> impl Iterator<Item = BatchView<'_>> {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.filter_map(|data| BatchView::parse(data.records.as_deref()?).ok())
}

/// A response with the same error for all partitions.
fn refuse_all(ctx: &RequestContext, request: &ProduceRequest, error: ErrorCode, message: Option<&str>) -> Served {
    if request.acks == 0 {
        return Served::Close(format!("{} for a request with acks=0", error.name()));
    }
    let mut response = ProduceResponse::default();
    response.throttle_time_ms = ctx.throttle_ms;
    for data in request.topic_data.iter().filter(|data| !data.partition_data.is_empty()) {
        let mut topic = TopicProduceResponse::default();
        topic.name = data.name.clone();
        topic.topic_id = data.topic_id;
        for partition in &data.partition_data {
            let refusal = Refusal { message: message.map(str::to_owned), ..Refusal::of(error) };
            topic.partition_responses.push(partition_response(partition.index, ctx.api_version, Err(refusal)).0);
        }
        response.responses.push(topic);
    }
    Served::Response(ctx.encode_response(&response))
}

/// Finds a topic to which the client may write, by name or by id, whichever the request version has.
pub(super) fn find_topic(
    env: &Env,
    access: &mut Access,
    ctx: &RequestContext,
    name: &StrBytes,
    id: Uuid,
) -> Result<Uuid, ErrorCode> {
    if ctx.has_topic_ids() {
        let topic = env.metadata.topics.get(&id).ok_or(ErrorCode::UnknownTopicId)?;
        return access.check(Operation::Write, Resource::topic(&topic.name)).map(|()| id);
    }
    access.check(Operation::Write, Resource::topic(name))?;
    env.metadata.topic_id(name.as_str()).ok_or(ErrorCode::UnknownTopicOrPartition)
}

impl Produces {
    /// Handles a batch that is now durable, or that could not be stored.
    pub fn complete_slot(&mut self, env: &mut Env, request: RequestId, slot: usize, error: ErrorCode) {
        let Some(parked) = self.parked.get_mut(&request) else { return };
        let Slot { topic, partition, .. } = parked.slots[slot];
        parked.slots[slot].is_complete = true;
        parked.waiting -= 1;
        if error != ErrorCode::None {
            set_error(&mut parked.topics[topic].partition_responses[partition], error);
        }
        if parked.waiting == 0 {
            self.respond(env, request);
        }
    }

    /// Times out a request at its deadline. Its batches stay in the log and may still become durable.
    pub fn time_out(&mut self, env: &mut Env, replicas: &mut Replicas, request: RequestId) {
        let Some(parked) = self.parked.get_mut(&request) else { return };
        let mut incomplete = Vec::new();
        for slot in parked.slots.iter_mut().filter(|slot| !slot.is_complete) {
            slot.is_complete = true;
            incomplete.push(slot.id);
            let response = &mut parked.topics[slot.topic].partition_responses[slot.partition];
            set_error(response, ErrorCode::RequestTimedOut);
        }
        for id in incomplete {
            if let Some(partition) = replicas.get_mut_in_memory(id) {
                partition.drop_request(request);
            }
        }
        self.respond(env, request);
    }

    fn respond(&mut self, env: &mut Env, request: RequestId) {
        if let Some(parked) = self.parked.remove(&request) {
            env.cancel_timer(parked.deadline, Timer::Request(request));
            let response = parked.into_response(env);
            env.respond(request, response);
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, env: &mut Env, replicas: &mut Replicas, request: RequestId) {
        let Some(parked) = self.parked.remove(&request) else { return };
        env.cancel_timer(parked.deadline, Timer::Request(request));
        for id in parked.partitions() {
            if let Some(partition) = replicas.get_mut_in_memory(id) {
                partition.drop_request(request);
            }
        }
    }
}

impl ParkedProduce {
    /// Makes the request wait until the records before `end` are stored or committed.
    fn wait(&mut self, replicas: &mut Replicas, indexes: (usize, usize), id: PartitionId, end: i64, awaits: Awaits) {
        let waiter = Waiter::Produce { request: self.ctx.id, slot: self.slots.len() };
        let log = replicas.get_mut_in_memory(id);
        if log.is_some_and(|log| log.wait(end, awaits, waiter)) {
            self.slots.push(Slot { topic: indexes.0, partition: indexes.1, id, is_complete: false });
            self.waiting += 1;
        }
    }

    /// The partitions that the request may still wait for.
    fn partitions(&self) -> impl Iterator<Item = PartitionId> {
        self.slots.iter().filter(|slot| !slot.is_complete).map(|slot| slot.id)
    }

    fn into_response(self, env: &Env) -> Frame {
        let mut response = ProduceResponse::default();
        response.responses = self.topics;
        response.throttle_time_ms = self.ctx.throttle_ms;
        if self.ctx.api_version >= CURRENT_LEADER_VERSION {
            add_current_leaders(&env.metadata, &self.ctx, &mut response);
        }
        self.ctx.encode_response(&response)
    }
}
