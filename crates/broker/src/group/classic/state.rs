//! The states of a classic group.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::Duration;

use crate::group::timer::TimerId;

/// Allowed transitions:
///
/// | from | to |
/// |---|---|
/// | Stable, CompletingRebalance, Empty | PreparingRebalance |
/// | PreparingRebalance | CompletingRebalance, Empty |
/// | CompletingRebalance | Stable |
/// | any | Dead |
#[derive(Clone, Debug)]
pub enum GroupState {
    /// No members. The group exists as long as it has offsets. Groups that only commit offsets stay in this state.
    Empty,
    /// All members have to rejoin. Their JoinGroup requests wait.
    PreparingRebalance {
        /// Set during the first rebalance of an empty group.
        initial: Option<InitialDelay>,
        timer: Option<TimerId>,
    },
    /// A new generation has begun, and its leader has to send the assignment.
    CompletingRebalance(PendingSyncs),
    /// The assignment is stored, and members can fetch it with SyncGroup.
    Stable(PendingSyncs),
    /// The group was unloaded, or could not be created.
    Dead,
}

/// The first rebalance is delayed as long as new members keep joining, up to the rebalance timeout.
#[derive(Clone, Debug)]
pub struct InitialDelay {
    /// The delay that is running.
    pub current: Duration,
    /// How much longer the rebalance may be delayed after that.
    pub remaining: Duration,
    /// Whether a member joined during the current delay.
    pub member_added: bool,
}

/// Members of this generation that still have to send SyncGroup, and the timer that limits the wait. If a static member
/// is replaced before it sent SyncGroup, its old id stays here, as in Kafka, and the group rebalances when the timer
/// fires.
#[derive(Clone, Debug, Default)]
pub struct PendingSyncs {
    pub pending: BTreeSet<Arc<str>>,
    pub timer: Option<TimerId>,
}

/// The state of a group, without its timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum StateName {
    /// No members. Groups that only commit offsets stay in this state.
    Empty,
    /// All members have to rejoin.
    PreparingRebalance,
    /// A new generation has begun, and its leader has to send the assignment.
    CompletingRebalance,
    /// A consumer group needs a new target assignment.
    Assigning,
    /// Members of a consumer group are moving to their target assignment.
    Reconciling,
    /// The assignment is stored.
    Stable,
    /// The group was unloaded, or does not exist.
    Dead,
}

impl GroupState {
    pub const fn name(&self) -> StateName {
        match self {
            Self::Empty => StateName::Empty,
            Self::PreparingRebalance { .. } => StateName::PreparingRebalance,
            Self::CompletingRebalance(_) => StateName::CompletingRebalance,
            Self::Stable(_) => StateName::Stable,
            Self::Dead => StateName::Dead,
        }
    }

    /// Changes the state and returns the old one.
    pub fn transition(&mut self, to: Self) -> Self {
        assert!(
            self.name().can_transition_to(to.name()),
            "a group cannot go from {:?} to {:?}",
            self.name(),
            to.name()
        );
        std::mem::replace(self, to)
    }
}

impl StateName {
    /// Whether the classic protocol allows this change of state.
    pub const fn can_transition_to(self, to: Self) -> bool {
        match to {
            Self::PreparingRebalance => matches!(self, Self::Stable | Self::CompletingRebalance | Self::Empty),
            Self::CompletingRebalance | Self::Empty => matches!(self, Self::PreparingRebalance),
            Self::Stable => matches!(self, Self::CompletingRebalance),
            Self::Dead => true,
            Self::Assigning | Self::Reconciling => false,
        }
    }

    /// The name in Kafka's responses.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::PreparingRebalance => "PreparingRebalance",
            Self::CompletingRebalance => "CompletingRebalance",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
            Self::Dead => "Dead",
        }
    }
}
