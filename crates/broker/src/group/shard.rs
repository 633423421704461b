//! The groups and offsets of one partition of `__consumer_offsets`, and how records change them.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_wire::error::ErrorCode;
use shore_wire::messages::JoinGroupResponse;
use shore_wire::records::group::{GroupRecord, OffsetCommitValue};

use super::classic::ClassicGroup;
use super::classic::member::Waiting;
use super::classic::static_member::Replacement;
use super::effects::Effects;
use super::modern::share_state::PendingChange;
use super::modern::timeouts::MemberTimerKey;
use super::offset_store::{OffsetKey, OffsetStore, StoredOffset};
use super::pending_offsets::PendingOffsets;
use super::response::GroupResponse;
use super::timer::TimerId;
use super::types::Group;
use super::{copy_string, modern};
use crate::coordinator::timeline::{Timeline, TimelineMap, Versioned};
use crate::coordinator::{self, Origin};
use crate::replica::WriteId;
use crate::request::RequestId;

pub type Shard = coordinator::Shard<Groups>;

/// The state of one partition of `__consumer_offsets`.
#[derive(Clone, Debug, Default)]
pub struct Groups {
    pub groups: TimelineMap<Arc<str>, Versioned<Group>>,
    pub offsets: OffsetStore,
    /// Offsets of open transactions.
    pub pending: PendingOffsets,
    /// The timers of modern groups. They are not rolled back, so a timer can outlive its member.
    pub member_timers: BTreeMap<MemberTimerKey, TimerId>,
    /// By share group. Only in memory.
    pub state_changes: BTreeMap<Arc<str>, PendingChange>,
    /// How many offset records were applied. Gives each stored offset its order.
    applied: u64,
}

/// Records to append, and what happens when the write succeeds or fails.
#[derive(Clone, Debug)]
pub struct Proposal {
    pub records: Vec<GroupRecord>,
    pub follow_up: FollowUp,
}

/// What happens when a write succeeds or fails.
#[derive(Clone, Debug)]
pub enum FollowUp {
    Nothing,
    /// Send `response`. If the write fails, `on_failure` turns it into an error response.
    Respond {
        request: RequestId,
        response: GroupResponse,
        on_failure: fn(GroupResponse, ErrorCode) -> GroupResponse,
    },
    /// Respond to a classic member of a consumer group.
    Join(Waiting, JoinGroupResponse),
    /// If the write fails, start the timers of the members that the rollback has restored.
    ResumeOnFailure {
        group: Arc<str>,
        then: Box<FollowUp>,
    },
    /// Pass the state change of this share group to the share coordinators.
    ChangeShareState(Arc<str>),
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
    pub fn propose(&mut self, fx: &mut Effects, proposal: Proposal) {
        self.write(fx, proposal.records, None, proposal.follow_up);
    }

    pub(super) fn apply(&mut self, fx: &mut Effects, record: GroupRecord, origin: Origin) {
        match record {
            GroupRecord::OffsetCommit { group, topic, partition, value } => {
                let key = OffsetKey { group: copy_string(&group), topic: copy_string(&topic), partition };
                // Groups that only commit offsets have no record of their own.
                if value.is_some() {
                    self.create_group_if_missing(fx, &key.group, origin);
                }
                self.state.apply_offset(&key, value, origin);
            }
            GroupRecord::GroupMetadata { group, value: None } => {
                let Some(deleted) = self.state.classic_group_mut(&group) else { return };
                // The group is restored if its tombstone is rolled back.
                deleted.cancel_pending_joins(fx);
                let id = deleted.id.clone();
                self.state.groups.set(&id, None, origin.write);
            }
            // The record is a snapshot of a running classic group, which is already in that state.
            GroupRecord::GroupMetadata { group, .. } if origin.write.is_some() => {
                self.create_group_if_missing(fx, &copy_string(&group), origin);
            }
            GroupRecord::GroupMetadata { group, value: Some(value) } => {
                let id = copy_string(&group);
                let group = ClassicGroup::load(id.clone(), self.partition, &value);
                self.state.groups.set(&id, Some(Group::Classic(group)), origin.write);
            }
            GroupRecord::Modern { kind, group, record } => {
                self.state.groups.edit(&group, origin.write, |slot| modern::records::apply(slot, &group, kind, record));
            }
            GroupRecord::Other { .. } => {}
        }
    }

    fn create_group_if_missing(&mut self, fx: &Effects, id: &Arc<str>, origin: Origin) {
        if self.state.groups.latest(id).is_none() {
            let group = ClassicGroup::new(id.clone(), self.partition, fx.wall);
            self.state.groups.set(id, Some(Group::Classic(group)), origin.write);
        }
    }
}

impl Groups {
    pub fn classic_group_mut(&mut self, id: &str) -> Option<&mut ClassicGroup> {
        match self.groups.latest_mut(id)? {
            Group::Classic(group) => Some(group),
            Group::Modern(_) => None,
        }
    }

    fn apply_offset(&mut self, key: &OffsetKey, value: Option<OffsetCommitValue>, origin: Origin) {
        self.applied += 1;
        let value = value.map(|value| StoredOffset { order: self.applied, ..value.into() });
        match (value, origin.producer_id) {
            (Some(value), Some(producer_id)) => self.pending.set(producer_id, key, Some(value), origin.write),
            (Some(value), None) => self.offsets.set(key, Some(value), origin.write),
            (None, _) => {
                self.pending.remove(key, origin.write);
                self.offsets.set(key, None, origin.write);
            }
        }
    }
}

impl Timeline for Groups {
    fn commit(&mut self, write: WriteId) {
        self.groups.commit(write);
        self.offsets.commit(write);
        self.pending.commit(write);
    }

    fn roll_back(&mut self, write: WriteId) {
        self.groups.roll_back(write);
        self.offsets.roll_back(write);
        self.pending.roll_back(write);
    }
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
