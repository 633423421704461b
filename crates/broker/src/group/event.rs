//! Events about groups, for observers.

use std::sync::Arc;

use super::classic::state::StateName;

/// Something that happened to a group. `instance` is a `group.instance.id`, and `partitions` is a count.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    /// The group entered another state. `reason` is a text for people.
    StateChanged { group: Arc<str>, from: StateName, to: StateName, reason: String },
    /// A new member was added. Members that rejoin have no event.
    MemberJoined { group: Arc<str>, member: Arc<str>, client_id: Arc<str>, instance: Option<Arc<str>> },
    /// A static member restarted and got a new member id.
    MemberReplaced { group: Arc<str>, instance: Arc<str>, old: Arc<str>, new: Arc<str> },
    /// A member left, or the coordinator removed it.
    MemberRemoved { group: Arc<str>, member: Arc<str>, reason: RemovalReason },
    /// The join phase of a rebalance ended. A generation without members has no protocol and no leader.
    GenerationStarted {
        group: Arc<str>,
        generation: i32,
        protocol: Option<Arc<str>>,
        leader: Option<Arc<str>>,
        members: u32,
    },
    /// The leader's assignment is stored.
    Assigned { group: Arc<str>, generation: i32 },
    /// The coordinator computed the target assignment of a consumer group or share group.
    TargetAssigned { group: Arc<str>, epoch: i32, members: u32 },
    /// The coordinator accepted a commit. Its write can still fail.
    OffsetsCommitted { group: Arc<str>, member: Arc<str>, partitions: u32 },
    /// Offsets were committed in a transaction. They take effect when the transaction is committed.
    OffsetsPending { group: Arc<str>, producer_id: i64, partitions: u32 },
    /// An admin client deleted offsets.
    OffsetsDeleted { group: Arc<str>, partitions: u32 },
    /// Offsets reached the end of their retention.
    OffsetsExpired { group: Arc<str>, partitions: u32 },
    /// The coordinator deletes the group.
    GroupDeleted { group: Arc<str> },
}

impl GroupEvent {
    /// The id of the group.
    pub fn group(&self) -> &str {
        match self {
            Self::StateChanged { group, .. }
            | Self::MemberJoined { group, .. }
            | Self::MemberReplaced { group, .. }
            | Self::MemberRemoved { group, .. }
            | Self::GenerationStarted { group, .. }
            | Self::Assigned { group, .. }
            | Self::TargetAssigned { group, .. }
            | Self::OffsetsCommitted { group, .. }
            | Self::OffsetsPending { group, .. }
            | Self::OffsetsDeleted { group, .. }
            | Self::OffsetsExpired { group, .. }
            | Self::GroupDeleted { group } => group,
        }
    }
}

/// Why a member left the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemovalReason {
    /// The member sent LeaveGroup.
    Left,
    /// The member sent no heartbeat in time.
    SessionTimeout,
    /// The member did not rejoin in time.
    RebalanceTimeout,
    /// The member joined but did not send SyncGroup in time.
    SyncTimeout,
    /// The group has reached `group.max.size`.
    GroupTooLarge,
}
