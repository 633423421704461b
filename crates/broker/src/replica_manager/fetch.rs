//! Reads partitions for Fetch requests, and parks those that have too few records.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Collect, Duration, Instant, Uuid};
use shore_log::Read;
use shore_log::storage::ReadRange;
use shore_wire::error::ErrorCode;
use shore_wire::fetch::{
    AbortedTransaction, CurrentLeader, EpochEnd, FetchResponseBuilder, FetchedPartition, FetchedTopic, NodeEndpoint,
};
use shore_wire::message_set::{DownConvertError, down_convert};
use shore_wire::messages::FetchRequest;

use super::ReplicaManager;
use super::read_replica::{ConsumerLocation, preferred_follower};
use super::repair::record_blocked_fetch;
use crate::env::{Env, LoadFor, Timer};
use crate::event::Event;
use crate::protocol::{text, to_wire};
use crate::quota::{CONSUMER_BYTE_RATE, ClientQuota};
use crate::replica::damaged_read::{LogRead, epoch_to_compare};
use crate::replica::session::{FetchContext, PartitionState, RequestedPartition, ResponseHead};
use crate::replica::{Partition, PartitionId};
use crate::request::{RequestContext, RequestId};
use crate::security::authorizer::{Access, Operation, Resource};

/// The first version in which one batch may exceed all limits.
const OVERSIZED_BATCH_VERSION: i16 = 3;
/// The first version in which followers serve consumers.
const FOLLOWER_FETCH_VERSION: i16 = 11;
/// The replica id of consumers.
const CONSUMER: i32 = -1;
/// The replica id with which Kafka copies a log to another directory. It reads any replica up to its log end.
pub(super) const FUTURE_REPLICA: i32 = -3;
/// The first version whose response names the current leader after NOT_LEADER_OR_FOLLOWER.
const CURRENT_LEADER_VERSION: i16 = 16;
/// The first version for record batches.
const RECORD_BATCH_VERSION: i16 = 4;
/// The first version for messages with timestamps.
const TIMESTAMPS_VERSION: i16 = 2;

/// A fetch that waits for records, or for records that are being loaded.
#[derive(Clone, Debug)]
pub(super) struct ParkedFetch {
    ctx: RequestContext,
    session: FetchContext,
    read_committed: bool,
    /// The id and epoch of the broker that fetches as a follower. The id is -1 for a consumer.
    replica: (i32, i64),
    min_bytes: u64,
    /// With a negative limit, each read that would return records fails.
    max_bytes: i32,
    deadline: Instant,
    /// The bytes of the last read, plus those that have become readable since.
    accumulated_bytes: u64,
    /// Whether the fetch completes even with fewer than `min_bytes`.
    is_due: bool,
    is_loading: bool,
    /// The partitions whose records the fetch waits for.
    waits_for: Vec<PartitionId>,
    /// Whether the leader has recorded the offsets of this fetch, which tell what a follower has stored.
    has_recorded_progress: bool,
    /// `None` for a follower.
    quota: Option<ClientQuota>,
    /// The rack of a consumer, if the broker has a replica selector.
    rack: Option<String>,
}

impl ParkedFetch {
    /// The broker that fetches as a follower. -1 for a consumer.
    pub(super) fn follower(&self) -> i32 {
        self.replica.0
    }

    pub(super) fn is_loading(&self) -> bool {
        self.is_loading
    }
}

/// The result of reading all partitions. An urgent result is sent even with fewer than `min_bytes`.
enum ReadOutcome {
    /// `ids` has the partition id of each result, or `None` if this broker has no such replica.
    Done {
        ids: Vec<Option<PartitionId>>,
        results: Vec<FetchedPartition>,
        bytes: u64,
        is_urgent: bool,
    },
    Load(Vec<(PartitionId, ReadRange)>),
}

impl ReplicaManager {
    /// Responds to a Fetch request, now or when it has enough records.
    pub fn fetch(&mut self, env: &mut Env, access: &mut Access, ctx: RequestContext, request: &FetchRequest) {
        let replica = match ctx.api_version {
            15.. => (request.replica_state.replica_id, request.replica_state.replica_epoch),
            _ => (request.replica_id, -1),
        };
        if replica.0 >= 0 {
            self.apply_partition_changes();
        }
        let quota = if replica.0 >= 0 { None } else { env.client_quota(CONSUMER_BYTE_RATE, &ctx) };
        let max_bytes = env.limit_fetch_bytes(quota.as_ref(), self.max_fetch_bytes);
        let name_of = |id| env.metadata.topics.get(&id).map(|topic| topic.name.clone());
        let mut session = match self.sessions.is_foreign(request.session_id, &ctx.session.principal) {
            true => FetchContext::Refused(ErrorCode::FetchSessionIdNotFound),
            false => self.sessions.begin(env.now, request, ctx.api_version, &name_of),
        };
        if !access.allows(Operation::ClusterAction, Resource::CLUSTER) {
            session.revoke_follower();
        }
        let may_redirect = self.has_replica_selector && replica.0 < 0 && !request.rack_id.is_empty();
        let parked = ParkedFetch {
            rack: may_redirect.then(|| request.rack_id.as_str().to_owned()),
            session,
            read_committed: request.isolation_level == 1,
            replica,
            min_bytes: request.min_bytes.clamp(0, max_bytes) as u64,
            max_bytes: request.max_bytes.min(max_bytes),
            deadline: ctx.received_at + Duration::from_millis(request.max_wait_ms.max(0) as u64),
            accumulated_bytes: 0,
            is_due: request.max_wait_ms <= 0,
            is_loading: false,
            waits_for: Vec::new(),
            has_recorded_progress: false,
            quota,
            ctx,
        };
        self.try_fetch(env, access, Box::new(parked));
    }

    /// Drops a fetch whose connection is closed.
    pub fn drop_fetch(&mut self, env: &mut Env, request: RequestId) {
        if let Some(parked) = self.parked_fetches.remove(&request) {
            env.cancel_timer(parked.deadline, Timer::Request(request));
            self.unregister_fetch(&parked);
        }
    }

    /// Responds to a fetch if it has enough records. Otherwise parks it.
    fn try_fetch(&mut self, env: &mut Env, access: &mut Access, mut parked: Box<ParkedFetch>) {
        let request = parked.ctx.id;
        let is_throttled = parked.replica.0 >= 0 && self.leader_throttle.is_exceeded(env);
        match self.read_fetch(env, access, &parked, is_throttled) {
            ReadOutcome::Load(ranges) => {
                parked.is_loading = true;
                let reads = ranges.iter().map(|(_, range)| range.clone()).collect();
                env.set_timer(parked.deadline, Timer::Request(request));
                self.parked_fetches.insert(request, parked);
                self.load(env, LoadFor::Request { request, ranges }, reads);
            }
            ReadOutcome::Done { ids, mut results, bytes, is_urgent } => {
                self.report_corrupt_reads(env, &parked, &ids, &mut results);
                if parked.replica.0 >= 0 && !std::mem::replace(&mut parked.has_recorded_progress, true) {
                    self.record_follower_progress(env, &parked, &ids, &results);
                }
                let is_done = parked.is_due
                    || is_urgent
                    || bytes >= parked.min_bytes
                    || (!parked.session.has_idle() && results.iter().all(|result| failed_topic_rank(result) > 0));
                if is_done {
                    self.record_replicated_bytes(env, &parked, &ids, &results);
                    env.cancel_timer(parked.deadline, Timer::Request(request));
                    self.send_fetch_response(env, &parked, results);
                } else {
                    parked.accumulated_bytes = bytes;
                    parked.waits_for = ids.into_iter().flatten().collect();
                    if parked.replica.0 >= 0 {
                        self.follower_fetches.insert(request);
                    } else {
                        for &id in &parked.waits_for {
                            if let Some(partition) = self.replicas.get_mut_in_memory(id) {
                                partition.fetches.insert(request);
                            }
                        }
                    }
                    env.set_timer(parked.deadline, Timer::Request(request));
                    self.parked_fetches.insert(request, parked);
                }
            }
        }
    }

    fn record_replicated_bytes(
        &mut self,
        env: &Env,
        parked: &ParkedFetch,
        ids: &[Option<PartitionId>],
        results: &[FetchedPartition],
    ) {
        if parked.replica.0 < 0 {
            return;
        }
        for (id, result) in ids.iter().zip(results) {
            if let Some(id) = *id {
                self.leader_throttle.record(env, id, record_bytes(result));
            }
        }
    }

    /// Whether a follower gets no records of a partition while the leader's throttle is exceeded.
    fn is_held_back(&self, partition: &Partition, follower: i32) -> bool {
        let is_in_sync = partition.leadership().is_some_and(|leadership| leadership.isr().contains(&follower));
        !is_in_sync && self.leader_throttle.partitions.contains(&partition.id)
    }

    fn report_corrupt_reads(
        &mut self,
        env: &mut Env,
        parked: &ParkedFetch,
        ids: &[Option<PartitionId>],
        results: &mut [FetchedPartition],
    ) {
        for ((requested, id), result) in parked.session.requested().iter().zip(ids).zip(results) {
            let Some(id) = id.filter(|_| result.error == ErrorCode::CorruptMessage) else { continue };
            result.error = self.handle_corrupt_read(env, id, requested.fetch_offset);
            record_blocked_fetch(env, &mut self.replicas, id, parked.replica.0, requested);
        }
    }

    /// Starts the repair of a log, and returns the error for its reader.
    pub fn handle_corrupt_read(&mut self, env: &mut Env, id: PartitionId, offset: i64) -> ErrorCode {
        self.repairs.handle_unreadable_batch(env, &mut self.replicas, id, offset);
        // Consumers retry after a storage error, and another replica may lead by then.
        let is_replicated = self.replicas.get(id).is_some_and(|partition| partition.is_replicated);
        if is_replicated { ErrorCode::KafkaStorageError } else { ErrorCode::CorruptMessage }
    }

    /// Records a follower's progress in the partitions that it could read.
    fn record_follower_progress(
        &mut self,
        env: &mut Env,
        parked: &ParkedFetch,
        ids: &[Option<PartitionId>],
        results: &[FetchedPartition],
    ) {
        for ((requested, id), result) in parked.session.requested().iter().zip(ids).zip(results) {
            if let Some(id) = *id
                && result.error == ErrorCode::None
                && result.diverging_epoch.is_none()
            {
                self.record_follower_fetch(env, id, parked.replica, requested.fetch_offset, requested.log_start_offset);
            }
        }
    }

    /// Rereads the partitions of a parked fetch, for example because one has new records or the fetch is due.
    pub(super) fn retry_fetch(&mut self, env: &mut Env, request: RequestId) {
        if let Some(parked) = self.parked_fetches.get(&request)
            && !parked.is_loading
            && let Some(mut parked) = self.parked_fetches.remove(&request)
        {
            self.unregister_fetch(&parked);
            if parked.session.has_idle() {
                self.apply_partition_changes();
                let name_of = |id| env.metadata.topics.get(&id).map(|topic| topic.name.clone());
                self.sessions.refresh(&mut parked.session, &name_of);
            }
            self.try_fetch(env, &mut env.access(&parked.ctx), parked);
        }
    }

    /// Counts new readable bytes of a partition for a fetch that waits. A `read_committed` fetch does not count them,
    /// because they may be in open transactions. It reads again when the last stable offset has advanced.
    pub(super) fn advance_fetch(&mut self, env: &mut Env, request: RequestId, bytes: u64, has_lso_advanced: bool) {
        let Some(parked) = self.parked_fetches.get_mut(&request) else { return };
        if parked.read_committed {
            if has_lso_advanced {
                self.retry_fetch(env, request);
            }
            return;
        }
        parked.accumulated_bytes = parked.accumulated_bytes.saturating_add(bytes);
        if parked.accumulated_bytes >= parked.min_bytes {
            self.finish_fetch(env, request);
        }
    }

    /// Completes a fetch with the records that it has.
    pub fn finish_fetch(&mut self, env: &mut Env, request: RequestId) {
        let Some(parked) = self.parked_fetches.get_mut(&request) else { return };
        parked.is_due = true;
        self.retry_fetch(env, request);
    }

    /// Continues a fetch after its load.
    pub fn resume_fetch(&mut self, env: &mut Env, request: RequestId) {
        let Some(mut parked) = self.parked_fetches.remove(&request) else { return };
        parked.is_loading = false;
        self.try_fetch(env, &mut env.access(&parked.ctx), parked);
    }

    /// Fails a fetch whose load has failed.
    pub fn fail_fetch(&mut self, env: &mut Env, request: RequestId, error: ErrorCode) {
        let Some(parked) = self.parked_fetches.remove(&request) else { return };
        env.cancel_timer(parked.deadline, Timer::Request(request));
        let refuse = |requested: &RequestedPartition| FetchedPartition {
            partition: requested.partition,
            error,
            ..FetchedPartition::default()
        };
        let results = parked.session.requested().iter().map(refuse).collect();
        self.send_fetch_response(env, &parked, results);
    }

    /// Unregisters a fetch, so that new records no longer wake it.
    fn unregister_fetch(&mut self, parked: &ParkedFetch) {
        if parked.replica.0 >= 0 {
            self.follower_fetches.remove(&parked.ctx.id);
            return;
        }
        for &id in &parked.waits_for {
            if let Some(partition) = self.replicas.get_mut_in_memory(id) {
                partition.fetches.remove(&parked.ctx.id);
            }
        }
    }

    /// Returns the followers' fetches that wait for a partition.
    pub(super) fn follower_fetches_of(&self, id: PartitionId) -> Vec<RequestId> {
        let waits = |fetch: &ParkedFetch| self.sessions.contains(&fetch.session, id) || fetch.waits_for.contains(&id);
        let requests = self.follower_fetches.iter().copied();
        requests.filter(|request| self.parked_fetches.get(request).is_some_and(|fetch| waits(fetch))).collect()
    }

    fn resolve_partition(&self, env: &Env, requested: &RequestedPartition) -> Result<&Partition, ErrorCode> {
        // `read_partition` checks the epoch.
        let partition = self.replicas.replica(env, resolve_partition_id(env, requested)?, -1)?;
        // The name may belong to another topic now.
        let is_requested = [Uuid::ZERO, partition.id.topic].contains(&requested.topic.id);
        if is_requested { Ok(partition) } else { Err(ErrorCode::InconsistentTopicId) }
    }

    /// `is_throttled` tells whether a follower fetches while the leader's throttle is exceeded.
    fn read_fetch(&self, env: &Env, access: &mut Access, parked: &ParkedFetch, is_throttled: bool) -> ReadOutcome {
        let requested = parked.session.requested();
        let mut ids = Vec::with_capacity(requested.len());
        let mut results = Vec::with_capacity(requested.len());
        let mut loads = Vec::new();
        let mut bytes = 0;
        let mut is_urgent = false;
        let mut remaining_bytes = parked.max_bytes;
        for requested in requested {
            let partition = authorize(access, parked, requested).and_then(|()| self.resolve_partition(env, requested));
            // The read still checks the fetch offset, which the leader records as the follower's progress.
            let is_held_back = is_throttled && partition.is_ok_and(|it| self.is_held_back(it, parked.replica.0));
            let limit = if is_held_back { 0 } else { remaining_bytes };
            let is_first = bytes == 0 && parked.ctx.api_version >= OVERSIZED_BATCH_VERSION && !is_held_back;
            ids.push(partition.ok().map(|partition| partition.id));
            let result = match partition {
                Ok(partition) => match read_partition(env, partition, requested, parked, limit, is_first) {
                    Ok((result, counted_bytes)) => {
                        remaining_bytes = if counted_bytes > 0 {
                            remaining_bytes.saturating_sub_unsigned(counted_bytes).max(0)
                        } else {
                            remaining_bytes
                        };
                        let end = if parked.read_committed { result.last_stable_offset } else { result.high_watermark };
                        // A read stops at the end of its segment, so waiting would bring no more records.
                        // Without records, the same fetch would come again at once.
                        let has_records = !result.records.is_empty();
                        is_urgent |= has_records && partition.log.rolls_between(requested.fetch_offset, end);
                        result
                    }
                    // Loads count toward the limit, or a request could load more than fits into its response.
                    Err(ranges) => {
                        let load_bytes: u64 = ranges.iter().map(|range| range.len).sum();
                        bytes += load_bytes as usize;
                        remaining_bytes = remaining_bytes
                            .saturating_sub_unsigned(u32::try_from(load_bytes).unwrap_or(u32::MAX))
                            .max(0);
                        loads.extend(ranges.into_iter().map(|range| (partition.id, range)));
                        continue;
                    }
                },
                // Kafka returns an empty list of aborted transactions for unknown topics, and null for other errors.
                Err(error) => {
                    let result = error_result(requested.partition, error);
                    FetchedPartition { aborted_transactions: (failed_topic_rank(&result) > 0).then(Vec::new), ..result }
                }
            };
            bytes += record_bytes(&result);
            is_urgent |= (result.error != ErrorCode::None && failed_topic_rank(&result) == 0)
                || result.diverging_epoch.is_some()
                || result.preferred_read_replica >= 0;
            results.push(result);
        }
        if loads.is_empty() {
            ReadOutcome::Done { ids, results, bytes: bytes as u64, is_urgent }
        } else {
            ReadOutcome::Load(loads)
        }
    }

    fn send_fetch_response(&mut self, env: &mut Env, parked: &ParkedFetch, mut results: Vec<FetchedPartition>) {
        let throttle_time_ms = parked
            .quota
            .as_ref()
            .map_or(0, |quota| env.throttle_above_quota(&parked.ctx, quota, results.iter().map(record_bytes).sum()));
        if throttle_time_ms > 0 {
            // The response is empty, so it is not counted, and it opens no session.
            let head = self.sessions.finish_throttled(&parked.session);
            let response = FetchResponseBuilder { throttle_time_ms, ..response_with(head) };
            return env.respond(parked.ctx.id, response.finish(parked.ctx.correlation_id, parked.ctx.api_version));
        }
        let requested = parked.session.requested();
        if parked.ctx.api_version < RECORD_BATCH_VERSION {
            // A conversion can decompress megabytes, so a request must not multiply it by repeating a partition.
            let mut seen = BTreeSet::new();
            for (result, requested) in results.iter_mut().zip(requested) {
                if !seen.insert((&requested.topic.name, requested.partition)) {
                    result.records.clear();
                }
                convert_to_message_set(result, requested, parked.ctx.api_version);
            }
        }
        report_fetched_records(env, parked, &results);
        let names_leaders = parked.ctx.api_version >= CURRENT_LEADER_VERSION
            && results.iter().any(|result| result.error != ErrorCode::None);
        if names_leaders {
            for (result, requested) in results.iter_mut().zip(requested) {
                if result.error == ErrorCode::NotLeaderOrFollower {
                    let id = resolve_partition_id(env, requested).ok();
                    let record = id.and_then(|id| env.metadata.partition(id.topic, id.partition));
                    result.current_leader = record
                        .map(|record| CurrentLeader { leader_id: record.leader, leader_epoch: record.leader_epoch });
                }
            }
        }
        // The indexes of the results that the response includes. `requested` has the same indexes.
        let mut included: Vec<usize> = (0..results.len()).collect();
        let head = self.sessions.finish(env.now, &parked.session, &mut included, |&index| state_of(&results[index]));
        if matches!(parked.session, FetchContext::Full { .. }) {
            self.sessions.set_owner(head.session_id, &parked.ctx.session.principal);
        }
        let mut response = response_with(head);
        if names_leaders {
            let leaders = included.iter().filter_map(|&index| Some(results[index].current_leader.as_ref()?.leader_id));
            response.node_endpoints =
                leaders.collect_set().into_iter().filter_map(|id| node_endpoint(env, &parked.ctx, id)).collect();
        }
        included.sort_by_key(|&index| failed_topic_rank(&results[index]));
        let mut last = None;
        for index in included {
            let topic = &requested[index].topic;
            if last != Some(topic) {
                let name = topic.name.as_ref().filter(|_| topic.id == Uuid::ZERO);
                response.topics.push(FetchedTopic {
                    name: name.map(|name| text(name)).unwrap_or_default(),
                    id: to_wire(topic.id),
                    ..FetchedTopic::default()
                });
                last = Some(topic);
            }
            response.topics.last_mut().expect("one was pushed").partitions.push(std::mem::take(&mut results[index]));
        }
        let frame = response.finish(parked.ctx.correlation_id, parked.ctx.api_version);
        if let Some(quota) = &parked.quota {
            env.record_bytes(quota, frame.len());
        }
        env.respond(parked.ctx.id, frame);
    }
}

fn report_fetched_records(env: &mut Env, parked: &ParkedFetch, results: &[FetchedPartition]) {
    if parked.replica.0 != CONSUMER {
        return;
    }
    for (result, requested) in results.iter().zip(parked.session.requested()) {
        let Some(topic) = requested.topic.name.as_ref().filter(|_| !result.records.is_empty()) else { continue };
        env.emit(|| Event::Fetched {
            conn: parked.ctx.conn,
            topic: topic.clone(),
            partition: requested.partition,
            offsets: requested.fetch_offset..result.next_offset,
            is_read_committed: parked.read_committed,
        });
    }
}

/// Runs before each read, so a revoked permission also stops a fetch that waits, and the partitions of a session.
fn authorize(access: &mut Access, parked: &ParkedFetch, requested: &RequestedPartition) -> Result<(), ErrorCode> {
    if parked.follower() >= 0 {
        return access.check(Operation::ClusterAction, Resource::CLUSTER).or(Err(ErrorCode::TopicAuthorizationFailed));
    }
    access.check(Operation::Read, Resource::topic(requested.topic.name.as_ref().ok_or(ErrorCode::UnknownTopicId)?))
}

fn response_with(head: ResponseHead) -> FetchResponseBuilder {
    FetchResponseBuilder { error: head.error, session_id: head.session_id, ..FetchResponseBuilder::default() }
}

fn record_bytes(result: &FetchedPartition) -> usize {
    result.records.iter().map(Bytes::len).sum()
}

fn resolve_partition_id(env: &Env, requested: &RequestedPartition) -> Result<PartitionId, ErrorCode> {
    let name = requested.topic.name.as_ref().ok_or(ErrorCode::UnknownTopicId)?;
    let topic = env.metadata.topic_id(name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    Ok(PartitionId { topic, partition: requested.partition })
}

pub(crate) fn node_endpoint(env: &Env, ctx: &RequestContext, node_id: i32) -> Option<NodeEndpoint> {
    let end_point = env.metadata.end_point(node_id, &ctx.session.listener)?;
    let host = end_point.host.clone();
    let port = end_point.port.into();
    let rack = env.metadata.brokers[&node_id].rack.clone();
    Some(NodeEndpoint { node_id, host, port, rack })
}

fn state_of(result: &FetchedPartition) -> PartitionState {
    let is_error = result.error != ErrorCode::None;
    PartitionState {
        high_watermark: result.high_watermark,
        log_start_offset: result.log_start_offset,
        has_records: !result.records.is_empty(),
        is_required: is_error || result.preferred_read_replica >= 0 || result.diverging_epoch.is_some(),
        is_error,
    }
}

/// The sort rank of a result: 0 unless its topic is unknown or denied. Such topics come last in the response, and do
/// not complete a fetch early.
fn failed_topic_rank(result: &FetchedPartition) -> u8 {
    match result.error {
        ErrorCode::UnknownTopicId => 1,
        ErrorCode::UnknownTopicOrPartition | ErrorCode::TopicAuthorizationFailed => 2,
        _ => 0,
    }
}

/// Converts the batches of a partition to a message set.
fn convert_to_message_set(result: &mut FetchedPartition, requested: &RequestedPartition, version: i16) {
    let batches = match &mut result.records[..] {
        [] => return,
        [slice] => std::mem::take(slice),
        slices => slices.concat().into(),
    };
    let magic = i8::from(version >= TIMESTAMPS_VERSION);
    match down_convert(&batches, magic, requested.fetch_offset) {
        Ok(messages) => result.records = vec![messages.into()],
        Err(DownConvertError::Zstd) => {
            *result = error_result(requested.partition, ErrorCode::UnsupportedCompressionType)
        }
        Err(DownConvertError::Batch(_)) => *result = error_result(requested.partition, ErrorCode::CorruptMessage),
    }
}

/// Reads one partition within `remaining_bytes` bytes. With `is_first`, one batch may exceed the limit. Also returns
/// how many bytes count for the limit: Kafka cuts within a batch, so a partition with more records uses up its whole
/// limit. `Err` has the ranges that must be loaded first; a Kafka error is an `Ok` with an error code.
fn read_partition(
    env: &Env,
    partition: &Partition,
    requested: &RequestedPartition,
    parked: &ParkedFetch,
    remaining_bytes: i32,
    is_first: bool,
) -> Result<(FetchedPartition, u32), Vec<ReadRange>> {
    let log = &partition.log;
    let refuse = |error| Ok((error_result(requested.partition, error), 0));
    if let Err(error) = partition.check_epoch(requested.current_leader_epoch) {
        let mut result = error_result(requested.partition, error);
        if error == ErrorCode::FencedLeaderEpoch {
            result.current_leader =
                Some(CurrentLeader { leader_id: partition.leader_id, leader_epoch: partition.leader_epoch });
        }
        return Ok((result, 0));
    }
    let is_follower = parked.replica.0 >= 0;
    let needs_leader = is_follower || (parked.replica.0 == CONSUMER && parked.ctx.api_version < FOLLOWER_FETCH_VERSION);
    if needs_leader && partition.leadership().is_none() {
        return refuse(ErrorCode::NotLeaderOrFollower);
    }
    if is_follower && !partition.leadership().is_some_and(|leadership| leadership.has_follower(parked.replica.0)) {
        let has_epoch = requested.current_leader_epoch >= 0;
        return refuse(if has_epoch { ErrorCode::UnknownLeaderEpoch } else { ErrorCode::NotLeaderOrFollower });
    }
    // The list of aborted transactions may be wrong, so the consumer must retry until another replica leads.
    if parked.read_committed && partition.is_replicated && log.may_lack_marker() {
        return refuse(ErrorCode::KafkaStorageError);
    }
    let last_stable_offset = log.last_stable_offset();
    let end = match parked.read_committed {
        // A record that is not stored may still be replaced by another one.
        _ if is_follower => log.durable_end(),
        _ if parked.replica.0 == FUTURE_REPLICA => log.trusted_end(),
        true => last_stable_offset,
        false => log.high_watermark(),
    };
    let mut result = FetchedPartition {
        partition: requested.partition,
        high_watermark: log.high_watermark(),
        last_stable_offset,
        log_start_offset: log.start_offset(),
        aborted_transactions: parked.read_committed.then(Vec::new),
        ..FetchedPartition::default()
    };
    let consumer = parked.rack.as_deref().map(|rack| ConsumerLocation { rack, listener: &parked.ctx.session.listener });
    if let Some(follower) = consumer.and_then(|it| preferred_follower(env, partition, it, requested.fetch_offset)) {
        return Ok((FetchedPartition { preferred_read_replica: follower, aborted_transactions: None, ..result }, 0));
    }
    if requested.last_fetched_epoch >= 0 {
        let (epoch, end_offset) = log.end_offset_for_epoch(epoch_to_compare(log, requested));
        if epoch < 0 {
            return refuse(ErrorCode::OffsetOutOfRange);
        }
        // If this log has lost all batches of an epoch, the follower may have the last copy of them.
        let lacks_epoch = epoch < requested.last_fetched_epoch && !log.has_lost_epoch_before(requested.fetch_offset);
        if lacks_epoch || end_offset < requested.fetch_offset {
            result.diverging_epoch = Some(EpochEnd { epoch, end_offset });
            result.aborted_transactions = None;
            return Ok((result, 0));
        }
    }
    let limit = remaining_bytes.min(requested.max_bytes);
    if limit < 0 && (log.start_offset()..end).contains(&requested.fetch_offset) {
        return refuse(ErrorCode::UnknownServerError);
    }
    let limit = limit.max(0) as u32;
    let &RequestedPartition { fetch_offset: offset, last_fetched_epoch, .. } = requested;
    let read = LogRead { partition, offset, last_fetched_epoch, end, limit: limit as usize, is_first, is_follower };
    match read.read() {
        Ok(Read::Ready { slices, bytes, next_offset }) => {
            if parked.read_committed && !slices.is_empty() {
                let aborted = log.aborted_transactions(requested.fetch_offset, next_offset);
                result.aborted_transactions = Some(aborted.iter().map(to_wire_aborted).collect());
            }
            result.records = slices;
            result.next_offset = next_offset;
            let bytes = bytes as u32;
            Ok((result, if next_offset < end { bytes.max(limit) } else { bytes }))
        }
        Ok(Read::Load(ranges)) => Err(ranges),
        Err(error) => refuse(error),
    }
}

fn to_wire_aborted(aborted: &shore_log::AbortedTransaction) -> AbortedTransaction {
    AbortedTransaction { producer_id: aborted.producer_id, first_offset: aborted.first_offset }
}

pub(crate) fn error_result(partition: i32, error: ErrorCode) -> FetchedPartition {
    FetchedPartition { partition, error, ..FetchedPartition::default() }
}
