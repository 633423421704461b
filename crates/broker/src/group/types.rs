//! The types of groups, and the operations that all of them support.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::list_groups_response::ListedGroup;
use shore_wire::messages::{OffsetCommitRequest, TxnOffsetCommitRequest};
use shore_wire::records::group::GroupRecord;
use shore_wire::records::modern_group::GroupKind;

use super::classic::ClassicGroup;
use super::classic::state::StateName;
use super::effects::Effects;
use super::expire::RetentionClock;
use super::input::ClusterMetadata;
use super::modern::ModernGroup;
use super::state_machine::Command;
use crate::protocol::text;

#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "a box would cost classic groups an allocation for each copy")]
pub enum Group {
    /// Its members use JoinGroup and SyncGroup, or it only commits offsets.
    Classic(ClassicGroup),
    Modern(Arc<ModernGroup>),
}

impl Group {
    pub fn id(&self) -> &Arc<str> {
        match self {
            Self::Classic(group) => &group.id,
            Self::Modern(group) => &group.id,
        }
    }

    pub const fn as_modern(&self) -> Option<&Arc<ModernGroup>> {
        if let Self::Modern(group) = self { Some(group) } else { None }
    }

    pub fn is_share_group(&self) -> bool {
        self.as_modern().is_some_and(|group| group.kind == GroupKind::Share)
    }

    /// Whether the group has no members, so that it can be deleted.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Classic(group) => group.is(StateName::Empty),
            Self::Modern(group) => group.members.is_empty(),
        }
    }

    pub fn is_subscribed_to(&self, topic: &str) -> bool {
        match self {
            Self::Classic(group) => group.is_subscribed_to(topic),
            Self::Modern(group) => group.is_subscribed_to(topic),
        }
    }

    /// Checks that a client may commit offsets.
    pub fn check_commit(
        &mut self,
        fx: &mut Effects,
        request: &OffsetCommitRequest,
        version: i16,
    ) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_commit(fx, request),
            Self::Modern(group) => group.check_commit(request, version),
        }
    }

    /// Checks that a client may commit offsets in a transaction.
    pub fn check_txn_commit(
        &self,
        request: &TxnOffsetCommitRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_txn_commit(request),
            Self::Modern(group) => group.check_txn_commit(request, metadata),
        }
    }

    /// Checks that offsets may be deleted.
    pub fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        match self {
            Self::Classic(group) => group.check_offset_delete(),
            Self::Modern(group) => group.check_has_offsets(),
        }
    }

    /// Returns `None` if the offsets of this group do not expire.
    pub fn retention_clock(&self) -> Option<RetentionClock> {
        match self {
            Self::Classic(group) => RetentionClock::of(group),
            Self::Modern(_) => Some(RetentionClock::SinceCommit),
        }
    }

    /// The group's entry in a ListGroups response.
    pub fn list(&self) -> ListedGroup {
        match self {
            Self::Classic(group) => group.list(),
            Self::Modern(group) => message!(ListedGroup {
                group_id: text(&group.id),
                protocol_type: group.kind.name().into(),
                group_state: group.state().as_str().into(),
                group_type: group.kind.name().into()
            }),
        }
    }

    /// Starts the timers after a load.
    pub fn resume(&mut self, fx: &mut Effects) {
        match self {
            Self::Classic(group) => group.resume(fx),
            Self::Modern(group) => fx.submit(Command::StartTimers(group.id.clone())),
        }
    }

    /// The records that delete the group.
    pub fn tombstones(&self) -> Vec<GroupRecord> {
        match self {
            Self::Classic(group) => vec![group.tombstone()],
            Self::Modern(group) => group.tombstones(),
        }
    }

    /// Cancels the timers of a group that this broker drops, and responds to its waiting requests with `error`.
    pub fn close(&mut self, fx: &mut Effects, error: ErrorCode, reason: &str) {
        match self {
            Self::Classic(group) => group.close(fx, error, reason),
            // The shard has its timers, and its requests wait only for writes.
            Self::Modern(_) => {}
        }
    }
}
