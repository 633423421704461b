//! The types of groups, and the operations that all of them support.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::list_groups_response::ListedGroup;
use shore_wire::messages::{OffsetCommitRequest, TxnOffsetCommitRequest};

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::effects::Effects;
use super::expire::RetentionClock;

#[derive(Clone, Debug)]
pub enum Group {
    /// Its members use JoinGroup and SyncGroup, or it only commits offsets.
    Classic(ClassicGroup),
}

impl Group {
    pub fn id(&self) -> &Arc<str> {
        match self {
            Self::Classic(group) => &group.id,
        }
    }

    /// Whether the group has no members, so that it can be deleted.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Classic(group) => group.is(StateName::Empty),
        }
    }

    pub fn is_subscribed_to(&self, topic: &str) -> bool {
        match self {
            Self::Classic(group) => group.is_subscribed_to(topic),
        }
    }

    /// Checks that a client may commit offsets.
    pub fn check_commit(&mut self, fx: &mut Effects, request: &OffsetCommitRequest) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_commit(fx, request),
        }
    }

    /// Checks that a client may commit offsets in a transaction.
    pub fn check_txn_commit(&self, request: &TxnOffsetCommitRequest) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_txn_commit(request),
        }
    }

    /// Checks that offsets may be deleted.
    pub fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_offset_delete(),
        }
    }

    /// Returns `None` if the offsets of this group do not expire.
    pub fn retention_clock(&self) -> Option<RetentionClock> {
        match self {
            Self::Classic(group) => RetentionClock::of(group),
        }
    }

    /// The group's entry in a ListGroups response.
    pub fn list(&self) -> ListedGroup {
        match self {
            Self::Classic(group) => group.list(),
        }
    }

    /// Starts the timers after a load.
    pub fn resume(&mut self, fx: &mut Effects) {
        match self {
            Self::Classic(group) => group.resume(fx),
        }
    }

    /// Cancels the timers of an empty group. The group is restored if its tombstone is rolled back.
    pub fn prepare_deletion(&mut self, fx: &mut Effects) {
        match self {
            Self::Classic(group) => group.cancel_pending_joins(fx),
        }
    }

    /// Cancels the timers of a group that this broker drops, and responds to its waiting requests with `error`.
    pub fn close(&mut self, fx: &mut Effects, error: ErrorCode, reason: &str) {
        match self {
            Self::Classic(group) => group.close(fx, error, reason),
        }
    }
}
