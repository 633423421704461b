//! The groups and offsets of one partition of `__consumer_offsets`, and the writes to it that are in flight.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_wire::error::ErrorCode;
use shore_wire::records::group::{GroupRecord, OffsetCommitValue};

use super::classic::{Creation, Group};
use super::copy_string;
use super::effects::Effects;
use super::event::GroupEvent;
use super::input::Producer;
use super::offset_store::{OffsetKey, OffsetStore, StoredOffset};
use super::output::{GroupMarker, GroupOutput, GroupResponse, Records, WriteId};
use super::pending_offsets::{PendingOffsets, PendingUndo};
use super::static_member::Replacement;
use crate::api::RequestId;

/// One partition of `__consumer_offsets`.
#[derive(Clone, Debug)]
pub(super) struct Shard {
    pub partition: i32,
    pub loading: bool,
    pub groups: BTreeMap<Arc<str>, Group>,
    pub offsets: OffsetStore,
    /// Offsets of open transactions.
    pub pending: PendingOffsets,
    /// How many offset records were applied. Gives each stored offset its order.
    applied: u64,
    /// Writes in flight, oldest first.
    writes: VecDeque<Write>,
}

/// A write in flight, with what it changed, so that a failure can be rolled back.
#[derive(Clone, Debug)]
struct Write {
    id: WriteId,
    offsets: Vec<OffsetKey>,
    pending: Vec<PendingUndo>,
    created_groups: Vec<Arc<str>>,
    deleted_groups: Vec<Group>,
    follow_ups: Vec<FollowUp>,
}

/// Records to append, and what happens when the write succeeds or fails.
#[derive(Clone, Debug)]
pub(super) struct Proposal {
    pub records: Vec<GroupRecord>,
    pub follow_up: FollowUp,
}

/// What happens when a write succeeds or fails.
#[derive(Clone, Debug)]
pub(super) enum FollowUp {
    Nothing,
    /// Send `response`. If the write fails, `on_failure` turns it into an error response.
    Respond {
        request: RequestId,
        response: GroupResponse,
        on_failure: fn(GroupResponse, ErrorCode) -> GroupResponse,
    },
    /// Respond to a restarted static member.
    StaticMemberReplaced(Replacement),
    /// Send the leader's assignment to the members.
    Assign {
        group: Arc<str>,
        generation: i32,
        leader: Arc<str>,
        assignment: BTreeMap<Arc<str>, Bytes>,
    },
    /// Report the result to a response that waits for several shards. `groups` are the positions of this shard's groups
    /// in the response.
    Gather {
        request: RequestId,
        groups: Vec<usize>,
    },
    /// Report the result for the marker at position `slot` of a WriteTxnMarkers request.
    MarkerWritten {
        request: RequestId,
        slot: usize,
    },
}

impl Shard {
    /// A shard that has to be loaded.
    pub fn new(partition: i32) -> Self {
        Self {
            partition,
            loading: true,
            groups: BTreeMap::new(),
            offsets: OffsetStore::default(),
            pending: PendingOffsets::default(),
            applied: 0,
            writes: VecDeque::new(),
        }
    }

    /// Applies records and appends them to the log. The follow-up runs when the write succeeds or fails. Without
    /// records, it runs after the writes in flight.
    pub fn propose(&mut self, fx: &mut Effects, proposal: Proposal) {
        self.propose_for(fx, proposal, None);
    }

    /// Like [`Self::propose`]. With a `producer`, the records are part of its transaction.
    pub fn propose_for(&mut self, fx: &mut Effects, proposal: Proposal, producer: Option<Producer>) {
        if proposal.records.is_empty() {
            return self.after_writes(fx, proposal.follow_up);
        }
        let Some(records) = encode(&proposal.records) else {
            return self.run_follow_up(fx, proposal.follow_up, Err(ErrorCode::UnknownServerError));
        };
        let id = self.begin_write(fx, proposal.follow_up);
        for record in proposal.records {
            self.apply(fx, record, producer.map(|producer| producer.id), Some(id));
        }
        fx.outputs.push_back(GroupOutput::Append { records, write: id, producer });
    }

    /// Ends a transaction and appends its marker to the log.
    pub fn propose_marker(&mut self, fx: &mut Effects, marker: GroupMarker, follow_up: FollowUp) {
        let id = self.begin_write(fx, follow_up);
        self.apply_marker(marker.producer_id, marker.commit, Some(id));
        fx.outputs.push_back(GroupOutput::AppendMarker { marker, write: id });
    }

    fn begin_write(&mut self, fx: &mut Effects, follow_up: FollowUp) -> WriteId {
        let id = fx.new_write_id(self.partition);
        self.writes.push_back(Write {
            id,
            offsets: Vec::new(),
            pending: Vec::new(),
            created_groups: Vec::new(),
            deleted_groups: Vec::new(),
            follow_ups: vec![follow_up],
        });
        id
    }

    /// Runs `follow_up` when all writes in flight are finished, or at once if there are none.
    pub fn after_writes(&mut self, fx: &mut Effects, follow_up: FollowUp) {
        match self.writes.back_mut() {
            Some(write) => write.follow_ups.push(follow_up),
            None => self.run_follow_up(fx, follow_up, Ok(())),
        }
    }

    /// Applies a record. Hard state changes only here and in [`Self::apply_marker`]. `producer_id` is set if the record
    /// is part of a transaction. `write` is the write in flight that contains the record, or `None` during a load.
    pub fn apply(&mut self, fx: &mut Effects, record: GroupRecord, producer_id: Option<i64>, write: Option<WriteId>) {
        match record {
            GroupRecord::OffsetCommit { group, topic, partition, value } => {
                let group = copy_string(&group);
                let topic = copy_string(&topic);
                if value.is_some() {
                    self.ensure_group(fx, &group, write);
                }
                self.apply_offset(OffsetKey { group, topic, partition }, value, producer_id, write);
            }
            GroupRecord::GroupMetadata { group, value: None } => {
                let Some(mut deleted) = self.groups.remove(group.as_str()) else { return };
                // An empty group has no timers except those of unused member ids.
                for timer in deleted.pending_joins.values_mut() {
                    fx.timers.cancel(timer);
                }
                deleted.pending_joins.clear();
                fx.emit(|| GroupEvent::GroupDeleted { group: deleted.id.clone() });
                self.track_change(write, |write| write.deleted_groups.push(deleted));
            }
            GroupRecord::GroupMetadata { group, value: Some(value) } => match write {
                // A live group is already in the state that its record describes.
                Some(_) => self.ensure_group(fx, &copy_string(&group), write),
                None => {
                    let group = Group::load(copy_string(&group), self.partition, &value);
                    self.groups.insert(group.id.clone(), group);
                }
            },
            GroupRecord::Other { .. } => {}
        }
    }

    fn apply_offset(
        &mut self,
        key: OffsetKey,
        value: Option<OffsetCommitValue>,
        producer_id: Option<i64>,
        write: Option<WriteId>,
    ) {
        self.applied += 1;
        let value = value.map(|value| StoredOffset { order: self.applied, ..value.into() });
        match (producer_id, value) {
            (Some(producer_id), Some(value)) => {
                let undo = self.pending.put(producer_id, key, value);
                self.track_change(write, |write| write.pending.push(undo));
            }
            (_, value) => {
                if value.is_none() {
                    let undos = self.pending.remove(&key);
                    self.track_change(write, |write| write.pending.extend(undos));
                }
                self.offsets.put(&key, value, write);
                self.track_change(write, |write| write.offsets.push(key));
            }
        }
    }

    /// Ends a transaction: its offsets take effect or are dropped. An offset that was committed later outside of the
    /// transaction stays.
    pub fn apply_marker(&mut self, producer_id: i64, commit: bool, write: Option<WriteId>) {
        for (key, value) in self.pending.take(producer_id) {
            let undo = PendingUndo { producer_id, key: key.clone(), before: Some(value.clone()) };
            self.track_change(write, |write| write.pending.push(undo));
            let latest = self.offsets.latest(&key.group, &key.topic, key.partition);
            if commit && latest.is_none_or(|latest| latest.order < value.order) {
                self.offsets.put(&key, Some(value), write);
                self.track_change(write, |write| write.offsets.push(key));
            }
        }
    }

    /// Records a change in the write in flight, for a rollback. During a load there is none.
    fn track_change(&mut self, write: Option<WriteId>, record: impl FnOnce(&mut Write)) {
        if let Some(in_flight) = self.writes.back_mut().filter(|_| write.is_some()) {
            record(in_flight);
        }
    }

    /// Creates the group if it does not exist. Groups that only commit offsets have no record of their own.
    fn ensure_group(&mut self, fx: &mut Effects, id: &Arc<str>, write: Option<WriteId>) {
        let group = self.groups.entry(id.clone()).or_insert_with(|| Group::new(id.clone(), self.partition, fx.wall));
        if group.creation == Creation::Unwritten {
            group.creation = write.map_or(Creation::Written, Creation::Writing);
            self.track_change(write, |write| write.created_groups.push(id.clone()));
        }
    }

    /// Handles the result of a write. A success also applies to all earlier writes, a failure to all later ones.
    pub fn finish_write(&mut self, fx: &mut Effects, write: WriteId, result: Result<(), ErrorCode>) {
        match result {
            Ok(()) => {
                while self.writes.front().is_some_and(|front| front.id <= write) {
                    let Some(done) = self.writes.pop_front() else { break };
                    self.confirm_write(&done);
                    for follow_up in done.follow_ups {
                        self.run_follow_up(fx, follow_up, Ok(()));
                    }
                }
            }
            Err(error) => {
                let first = self.writes.partition_point(|earlier| earlier.id < write);
                let failed = self.writes.split_off(first);
                let mut follow_ups = Vec::new();
                for failed_write in failed.into_iter().rev() {
                    follow_ups.push(self.roll_back(fx, failed_write, error));
                }
                for follow_up in follow_ups.into_iter().rev().flatten() {
                    self.run_follow_up(fx, follow_up, Err(error));
                }
            }
        }
    }

    /// Fails all writes in flight, because this broker no longer leads the partition.
    pub fn fail_writes(&mut self, fx: &mut Effects, error: ErrorCode) {
        for follow_up in std::mem::take(&mut self.writes).into_iter().flat_map(|write| write.follow_ups) {
            self.run_follow_up(fx, follow_up, Err(error));
        }
    }

    fn confirm_write(&mut self, write: &Write) {
        for key in &write.offsets {
            self.offsets.confirm_write(key, write.id);
        }
        for id in &write.created_groups {
            if let Some(group) = self.groups.get_mut(id).filter(|group| group.creation == Creation::Writing(write.id)) {
                group.creation = Creation::Written;
            }
        }
    }

    fn roll_back(&mut self, fx: &mut Effects, write: Write, error: ErrorCode) -> Vec<FollowUp> {
        for key in &write.offsets {
            self.offsets.roll_back(key, write.id);
        }
        for undo in write.pending.into_iter().rev() {
            self.pending.undo(undo);
        }
        for id in write.created_groups {
            if self.groups.get(&id).is_some_and(|group| group.creation == Creation::Writing(write.id))
                && let Some(group) = self.groups.remove(&id)
            {
                group.close(fx, response_error(error), "the write that creates the group failed");
            }
        }
        for group in write.deleted_groups {
            self.groups.insert(group.id.clone(), group);
        }
        write.follow_ups
    }

    fn run_follow_up(&mut self, fx: &mut Effects, follow_up: FollowUp, result: Result<(), ErrorCode>) {
        match follow_up {
            FollowUp::Nothing => {}
            FollowUp::Respond { request, response, on_failure } => {
                let response = match result {
                    Ok(()) => response,
                    Err(error) => on_failure(response, response_error(error)),
                };
                fx.respond(request, response);
            }
            FollowUp::StaticMemberReplaced(replacement) => self.finish_replacement(fx, replacement, result),
            FollowUp::Assign { group, generation, leader, assignment } => {
                self.finish_assignment(fx, &group, generation, &leader, assignment, result);
            }
            FollowUp::Gather { request, groups } => fx.finish_gathered_shard(request, &groups, result),
            FollowUp::MarkerWritten { request, slot } => {
                fx.outputs.push_back(GroupOutput::MarkerWritten { request, slot, result });
            }
        }
    }
}

/// Encodes the records of a batch, unless a string is too long or they exceed any sensible `max.message.bytes`. Each
/// key repeats the group id, so the records can be a thousand times as large as their request.
fn encode(records: &[GroupRecord]) -> Option<Records> {
    const MAX_KEY_BYTES: usize = 16 << 20;
    let mut key_bytes = 0;
    let encode = |record: &GroupRecord| {
        let (key, value) = record.encode().ok()?;
        key_bytes += key.len();
        (key_bytes <= MAX_KEY_BYTES).then_some((key, value))
    };
    records.iter().map(encode).collect()
}

/// The error that clients get for a failed append.
pub(crate) fn response_error(append: ErrorCode) -> ErrorCode {
    match append {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::NotEnoughReplicas | ErrorCode::RequestTimedOut => {
            ErrorCode::CoordinatorNotAvailable
        }
        ErrorCode::NotLeaderOrFollower | ErrorCode::KafkaStorageError => ErrorCode::NotCoordinator,
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge | ErrorCode::InvalidFetchSize => {
            ErrorCode::UnknownServerError
        }
        other => other,
    }
}
