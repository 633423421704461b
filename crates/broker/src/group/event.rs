//! Events about groups, for observers.

use std::sync::Arc;

use super::classic::state::StateName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    StateChanged {
        group: Arc<str>,
        from: StateName,
        to: StateName,
        reason: String,
    },
    MemberJoined {
        group: Arc<str>,
        member: Arc<str>,
        client_id: Arc<str>,
        instance: Option<Arc<str>>,
    },
    /// A static member restarted and got a new member id.
    MemberReplaced {
        group: Arc<str>,
        instance: Arc<str>,
        old: Arc<str>,
        new: Arc<str>,
    },
    MemberRemoved {
        group: Arc<str>,
        member: Arc<str>,
        reason: RemovalReason,
    },
    GenerationStarted {
        group: Arc<str>,
        generation: i32,
        protocol: Option<Arc<str>>,
        leader: Option<Arc<str>>,
        members: u32,
    },
    /// The leader's assignment is stored.
    Assigned {
        group: Arc<str>,
        generation: i32,
    },
    OffsetsCommitted {
        group: Arc<str>,
        member: Arc<str>,
        partitions: u32,
    },
    /// Offsets were committed in a transaction. They take effect when the transaction is committed.
    OffsetsPending {
        group: Arc<str>,
        producer_id: i64,
        partitions: u32,
    },
    /// An admin client deleted offsets.
    OffsetsDeleted {
        group: Arc<str>,
        partitions: u32,
    },
    OffsetsExpired {
        group: Arc<str>,
        partitions: u32,
    },
    GroupDeleted {
        group: Arc<str>,
    },
}

/// Why a member left the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemovalReason {
    /// The member sent LeaveGroup.
    Left,
    SessionTimeout,
    /// The member did not rejoin in time.
    RebalanceTimeout,
    /// The member joined but did not send SyncGroup in time.
    SyncTimeout,
    GroupTooLarge,
}
