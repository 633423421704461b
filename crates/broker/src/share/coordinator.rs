//! The share coordinator, which stores the state of share groups in `__share_group_state`.
//!
//! That topic is not compacted, because an update needs the records before it. Instead, the coordinator *prunes* a
//! partition: it writes a snapshot of each key, and then deletes all earlier records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, SmallMap, Uuid};
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{EncodeError, Frame};
use shore_wire::records::group::TooLong;
use shore_wire::records::share::{ShareKey, ShareRecord, ShareState, StateBatch};

use super::event::SharePartitionView;
use super::window::Window;
use crate::config::Settings;
use crate::coordinator::timeline::{Timeline, TimelineMap, Versioned};
use crate::coordinator::timers::Scheduled;
use crate::coordinator::{Origin, Runtime, StateMachine, record_batches, record_batches_within};
use crate::coordinator_topic::CoordinatorTopic;
use crate::env::Env;
use crate::event::Event;
use crate::group::response_error;
use crate::image::MetadataImage;
use crate::protocol::ResponseError;
use crate::replica::{Partition, PartitionId, WriteId};
use crate::replica_manager::Replicas;
use crate::request::{RequestContext, RequestId};
use crate::share_state::{Operation, StateRequest, StateResults, share_key};

const DEFAULT_PRUNE_INTERVAL: Duration = Duration::from_mins(5);
/// A partition with this many obsolete records is pruned at once, which keeps its next load short.
const MAX_OBSOLETE_RECORDS: usize = 20_000;
/// With a memory ceiling, a partition is also pruned when it has grown by this fraction of it.
const CEILING_DIVISOR: u64 = 256;

/// A snapshot with more would not fit into one record, which would stop the pruning of its whole partition.
const MAX_STATE_BATCHES: usize = 45_000;

pub type ShareCoordinator = Runtime<ShareStates>;
type Shard = crate::coordinator::Shard<ShareStates>;
type Effects = crate::coordinator::Effects<ShareStates>;

/// The state of one partition of `__share_group_state`.
#[derive(Clone, Default)]
pub struct ShareStates {
    states: TimelineMap<ShareKey, Versioned<StoredState>>,
    /// The number of records since the partition was last pruned.
    records: usize,
    /// Their estimated size.
    bytes: u64,
    prune_timer: Option<Scheduled<i32>>,
}

#[derive(Clone)]
struct StoredState {
    state: ShareState,
    updates_since_snapshot: i32,
}

#[derive(Clone)]
pub struct StateConfig {
    updates_per_snapshot: i32,
    prune_interval: Duration,
    max_unpruned_bytes: u64,
}

impl StateConfig {
    pub fn new(settings: &Settings, memory_ceiling: Option<u64>) -> Self {
        // As in Kafka, this config is internal: DescribeConfigs does not list it.
        let millis = settings.static_value("share.coordinator.state.topic.prune.interval.ms");
        let millis = millis.and_then(|text| text.parse::<u32>().ok()).filter(|millis| *millis > 0);
        Self {
            updates_per_snapshot: settings.int("share.coordinator.snapshot.update.records.per.snapshot"),
            max_unpruned_bytes: memory_ceiling.map_or(u64::MAX, |ceiling| ceiling / CEILING_DIVISOR),
            prune_interval: millis.map_or(DEFAULT_PRUNE_INTERVAL, |millis| Duration::from_millis(millis.into())),
        }
    }
}

/// A response that waits for the writes of several shards.
#[derive(Clone)]
pub struct PendingResponse {
    operation: Operation,
    results: StateResults,
    missing: usize,
}

#[derive(Clone)]
pub enum FollowUp {
    Nothing,
    Report {
        request: RequestId,
        id: PartitionId,
        state: ShareState,
    },
    /// The snapshots from this offset on are written.
    Prune(i64),
}

#[derive(Clone)]
pub enum Command {
    WriteSnapshots { partition: i32 },
    DeleteRecords { partition: i32, before: i64 },
}

impl ShareCoordinator {
    pub fn serve_state(&mut self, ctx: &RequestContext, request: StateRequest, image: &MetadataImage) {
        let StateRequest { operation, group, partitions } = request;
        if partitions.is_empty() {
            return self.fx.respond(ctx.id, (operation, StateResults::new()));
        }
        self.fx
            .shared
            .insert(ctx.id, PendingResponse { operation, results: BTreeMap::new(), missing: partitions.len() });
        for (id, argument) in partitions {
            let key = share_key(&group, id);
            let result = self.shard_mut(&key.to_string()).map_err(ResponseError::from).and_then(|(shard, fx)| {
                let stored = shard.state.states.latest(&key);
                check(operation, id, stored.map(|stored| &stored.state), &argument, image)?;
                let missing = ShareState { start_offset: -1, delivery_complete_count: -1, ..ShareState::default() };
                let mut state = stored.filter(|_| operation != Operation::Write).map_or(missing, |it| it.state.clone());
                if ctx.api_version == 0 {
                    state.delivery_complete_count = -1;
                }
                let record = record_for(fx, operation, key, stored, argument);
                shard.write(fx, record.into_iter().collect(), None, FollowUp::Report { request: ctx.id, id, state });
                Ok(())
            });
            if let Err(error) = result {
                report(&mut self.fx, ctx.id, id, Err(error));
            }
        }
    }

    pub fn view_states(&self, env: &Env) -> impl Iterator<Item = SharePartitionView> {
        let states = self.shards.values().flat_map(|shard| shard.state.states.iter_committed());
        states.filter(|(_, stored)| stored.state.start_offset >= 0).filter_map(|(key, StoredState { state, .. })| {
            Window::load(state.start_offset, &state.state_batches).view(env, key, state.leader_epoch, true)
        })
    }

    fn delete_states(&mut self, partition: i32, is_deleted: impl Fn(Uuid) -> bool) {
        let Some(shard) = self.shards.get_mut(&partition).filter(|shard| !shard.is_loading) else { return };
        let keys = shard.state.states.iter_latest().map(|(key, _)| key).filter(|key| is_deleted(key.topic_id));
        let tombstones: Vec<_> =
            keys.map(|key| ShareRecord { key: key.clone(), is_snapshot: true, value: None }).collect();
        for records in record_batches(&tombstones, estimated_bytes) {
            Arc::make_mut(shard).write(&mut self.fx, records.to_vec(), None, FollowUp::Nothing);
        }
    }
}

fn check(
    operation: Operation,
    id: PartitionId,
    stored: Option<&ShareState>,
    argument: &ShareState,
    image: &MetadataImage,
) -> Result<(), ResponseError> {
    let is_from_leader = matches!(operation, Operation::Read | Operation::Write);
    let has_state_epoch = matches!(operation, Operation::Initialize | Operation::Write);
    let is_fenced = |epoch: i32, current: i32| epoch != -1 && epoch < current;
    let batches = stored.iter().flat_map(|stored| &stored.state_batches).chain(&argument.state_batches);
    let batch_count = batches.filter(|batch| batch.last_offset >= argument.start_offset).count();
    Err(match stored {
        _ if operation == Operation::Write && batch_count > MAX_STATE_BATCHES => ResponseError::new(
            ErrorCode::InvalidRequest,
            format!("A share partition can have at most {MAX_STATE_BATCHES} state batches."),
        ),
        _ if id.partition < 0 => {
            ResponseError::new(ErrorCode::InvalidRequest, "The partition id cannot be a negative number.")
        }
        None if is_from_leader => {
            let message = format!("{operation:?} operation on uninitialized share partition not allowed.");
            ResponseError::new(ErrorCode::InvalidRequest, message)
        }
        Some(stored) if is_from_leader && is_fenced(argument.leader_epoch, stored.leader_epoch) => {
            ErrorCode::FencedLeaderEpoch.into()
        }
        Some(stored) if has_state_epoch && is_fenced(argument.state_epoch, stored.state_epoch) => {
            ErrorCode::FencedStateEpoch.into()
        }
        // The writer has loaded the state of a deleted group with the same name.
        Some(stored) if operation == Operation::Write && argument.state_epoch > stored.state_epoch => {
            ErrorCode::FencedStateEpoch.into()
        }
        _ if image.partition(id.topic, id.partition).is_none() => ErrorCode::UnknownTopicOrPartition.into(),
        _ => return Ok(()),
    })
}

/// The record that an operation writes, if any.
fn record_for(
    fx: &Effects,
    operation: Operation,
    key: ShareKey,
    stored: Option<&StoredState>,
    argument: ShareState,
) -> Option<ShareRecord> {
    let old = stored.map(|stored| &stored.state);
    let update = match (operation, old) {
        // A retry can arrive after the group has begun to use the partition.
        (Operation::Initialize, Some(old))
            if argument.start_offset == -1 && argument.state_epoch == old.state_epoch =>
        {
            return None;
        }
        (Operation::Initialize, _) => {
            let delivery_complete_count = if argument.start_offset == -1 { -1 } else { 0 };
            let snapshot_epoch = old.map_or(-1, |old| old.snapshot_epoch);
            return Some(snapshot(fx, key, ShareState { snapshot_epoch, delivery_complete_count, ..argument }));
        }
        (Operation::Delete, Some(_)) => return Some(ShareRecord { key, is_snapshot: true, value: None }),
        (Operation::Read, Some(old)) if argument.leader_epoch > old.leader_epoch => {
            ShareState { leader_epoch: argument.leader_epoch, state_batches: Vec::new(), ..*old }
        }
        // A write that has timed out can arrive after a later one, and must not bring finished records back.
        (Operation::Write, Some(old)) if (0..old.start_offset).contains(&argument.start_offset) => {
            ShareState { state_batches: combine(&argument.state_batches, old.start_offset), ..*old }
        }
        (Operation::Write, Some(old)) => ShareState {
            start_offset: argument.start_offset,
            delivery_complete_count: argument.delivery_complete_count,
            state_batches: combine(&argument.state_batches, argument.start_offset),
            ..*old
        },
        _ => return None,
    };
    Some(match stored {
        Some(stored) if stored.updates_since_snapshot >= fx.config.updates_per_snapshot => {
            snapshot(fx, key, merge(&stored.state, update))
        }
        _ => ShareRecord { key, is_snapshot: false, value: Some(update) },
    })
}

fn snapshot(fx: &Effects, key: ShareKey, state: ShareState) -> ShareRecord {
    let now = fx.wall.as_millis();
    let snapshot_epoch = state.snapshot_epoch.wrapping_add(1);
    let value = Some(ShareState { snapshot_epoch, create_timestamp: now, write_timestamp: now, ..state });
    ShareRecord { key, is_snapshot: true, value }
}

fn merge(old: &ShareState, mut update: ShareState) -> ShareState {
    let start_offset = if update.start_offset == -1 { old.start_offset } else { update.start_offset };
    update.state_batches.extend(&old.state_batches);
    ShareState {
        leader_epoch: update.leader_epoch.max(old.leader_epoch),
        start_offset,
        delivery_complete_count: update.delivery_complete_count,
        state_batches: combine(&update.state_batches, start_offset),
        ..*old
    }
}

/// Sorts and joins batches, without the offsets before `start`. Where they overlap, the higher delivery count wins, and
/// then the later state. So the order of writes does not matter.
fn combine(batches: &[StateBatch], start: i64) -> Vec<StateBatch> {
    let mut edges = Vec::new();
    for (index, batch) in batches.iter().enumerate() {
        let offsets = batch.first_offset.max(start)..batch.last_offset.saturating_add(1);
        if !offsets.is_empty() {
            let rank = (batch.delivery_count, batch.delivery_state, index);
            edges.extend([(offsets.start, rank), (offsets.end, rank)]);
        }
    }
    edges.sort_unstable();
    let mut open = BTreeSet::new();
    let mut combined: Vec<StateBatch> = Vec::new();
    for (&(first_offset, rank), &(end, _)) in edges.iter().zip(edges.iter().skip(1)) {
        if !open.remove(&rank) {
            open.insert(rank);
        }
        let Some(&(delivery_count, delivery_state, _)) = open.last().filter(|_| first_offset < end) else { continue };
        let continues = |last: &&mut StateBatch| {
            (last.last_offset + 1, last.delivery_count, last.delivery_state)
                == (first_offset, delivery_count, delivery_state)
        };
        match combined.last_mut().filter(continues) {
            Some(last) => last.last_offset = end - 1,
            None => combined.push(StateBatch { first_offset, last_offset: end - 1, delivery_state, delivery_count }),
        }
    }
    combined
}

fn report(fx: &mut Effects, request: RequestId, id: PartitionId, result: Result<ShareState, ResponseError>) {
    let Some(mut pending) = fx.shared.remove(&request) else { return };
    pending.results.insert(id, result);
    pending.missing -= 1;
    if pending.missing == 0 {
        fx.respond(request, (pending.operation, pending.results));
    } else {
        fx.shared.insert(request, pending);
    }
}

fn estimated_bytes(record: &ShareRecord) -> usize {
    100 + record.key.group_id.len() + 20 * record.value.as_ref().map_or(0, |state| state.state_batches.len())
}

/// An idle partition needs no timer.
fn schedule_pruning(shard: &mut Shard, fx: &mut Effects) {
    let states = &mut shard.state;
    let keys = states.states.entries().len();
    let obsolete = states.records.saturating_sub(keys);
    let is_large = obsolete >= MAX_OBSOLETE_RECORDS || states.bytes > fx.config.max_unpruned_bytes;
    if is_large && obsolete > keys {
        fx.timers.reset(&mut states.prune_timer, fx.now, shard.partition);
    } else if obsolete > 0 && states.prune_timer.is_none() {
        fx.timers.reset(&mut states.prune_timer, fx.now + fx.config.prune_interval, shard.partition);
    }
}

impl StateMachine for ShareStates {
    const TOPIC: &'static CoordinatorTopic = CoordinatorTopic::SHARE_STATE;
    const LOADS_COMMITTED_STATE: bool = true;
    const CHECKS_ISR_AFTER_APPEND: bool = false;
    const BASE_SEQUENCE: i32 = 0;

    type Config = StateConfig;
    type Shared = SmallMap<RequestId, PendingResponse>;
    type Record = ShareRecord;
    type FollowUp = FollowUp;
    /// The partition to prune.
    type Timer = i32;
    type Response = (Operation, StateResults);
    type Event = Event;
    type Command = Command;

    fn decode_record(key: &[u8], value: Option<&[u8]>) -> Result<Option<ShareRecord>, DecodeError> {
        ShareRecord::decode(key, value)
    }

    fn encode_record(record: &ShareRecord) -> Result<(Bytes, Option<Bytes>), TooLong> {
        record.encode()
    }

    fn encode_response(response: &Self::Response, correlation_id: i32, version: i16) -> Result<Frame, EncodeError> {
        let (operation, results) = response;
        operation.encode_response(results, correlation_id, version)
    }

    fn apply(shard: &mut Shard, _: &mut Effects, record: ShareRecord, origin: Origin) {
        shard.state.bytes += estimated_bytes(&record) as u64;
        let base = shard.state.states.latest(&record.key).filter(|_| !record.is_snapshot);
        let stored = record.value.map(|state| match base {
            Some(base) => StoredState {
                state: merge(&base.state, state),
                updates_since_snapshot: base.updates_since_snapshot + 1,
            },
            None => StoredState { state, updates_since_snapshot: 0 },
        });
        shard.state.states.set(&record.key, stored, origin.write);
        shard.state.records += 1;
    }

    fn follow_up(shard: &mut Shard, fx: &mut Effects, follow_up: FollowUp, result: Result<(), ErrorCode>) {
        match follow_up {
            FollowUp::Report { request, id, state } => {
                report(fx, request, id, result.map(|()| state).map_err(|error| response_error(error).into()));
            }
            FollowUp::Prune(before) if result.is_ok() => {
                fx.submit(Command::DeleteRecords { partition: shard.partition, before });
            }
            FollowUp::Prune(_) | FollowUp::Nothing => {}
        }
        schedule_pruning(shard, fx);
    }

    fn skip_damaged_records(&mut self) -> &'static str {
        "share groups may repeat records, skip them, or fail until kafka-share-groups --reset-offsets is run"
    }

    fn resume(shard: &mut Shard, fx: &mut Effects) {
        schedule_pruning(shard, fx);
    }

    fn unload(mut self, fx: &mut Effects, _: i32) {
        fx.timers.cancel(&mut self.prune_timer);
    }

    fn forget_topic(runtime: &mut ShareCoordinator, _: &str, id: Uuid, _: &Env) {
        for partition in runtime.shards.keys().copied().collect::<Vec<_>>() {
            runtime.delete_states(partition, |topic| topic == id);
        }
    }

    fn forget_missing_topics(runtime: &mut ShareCoordinator, partition: i32, env: &Env) {
        runtime.delete_states(partition, |topic| !env.metadata.topics.contains_key(&topic));
    }

    fn wake(runtime: &mut ShareCoordinator) {
        while let Some(due) = runtime.fx.timers.pop_due(runtime.fx.now) {
            runtime.fx.submit(Command::WriteSnapshots { partition: due.timer });
        }
    }

    fn describe_timer(_: &i32) -> &'static str {
        "pruning of the state of share groups"
    }

    fn execute(runtime: &mut ShareCoordinator, env: &mut Env, replicas: &mut Replicas, command: Command) {
        let (Command::WriteSnapshots { partition } | Command::DeleteRecords { partition, .. }) = command;
        let Some((shard, fx)) = runtime.partition_mut(partition) else { return };
        let Some(id) = Self::TOPIC.partition_id(&env.metadata, partition) else { return };
        let Ok(Partition { log, topic, .. }) = replicas.leader_partition_mut(env, id) else { return };
        match command {
            Command::WriteSnapshots { .. } => {
                shard.state.prune_timer = None;
                shard.state.records = 0;
                shard.state.bytes = 0;
                let states = shard.state.states.iter_latest();
                let snapshots: Vec<_> = states.map(|(key, it)| snapshot(fx, key.clone(), it.state.clone())).collect();
                let max_bytes = log.config().max_message_bytes as usize / 2;
                for records in record_batches_within(max_bytes, &snapshots, estimated_bytes) {
                    shard.write(fx, records.to_vec(), None, FollowUp::Nothing);
                }
                // The snapshots are appended after this call. If one write fails, all later ones fail too.
                shard.after_writes(fx, FollowUp::Prune(log.end_offset()));
            }
            Command::DeleteRecords { before, .. } => {
                let from = log.start_offset();
                if let Ok(to) = log.delete_records(before) {
                    env.emit(|| Event::LogStartMoved { topic: topic.clone(), partition, from, to });
                }
            }
        }
    }
}

impl Timeline for ShareStates {
    fn commit(&mut self, write: WriteId) {
        self.states.commit(write);
    }

    fn roll_back(&mut self, write: WriteId) {
        self.states.roll_back(write);
    }
}
