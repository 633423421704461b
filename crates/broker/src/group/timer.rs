//! The timers of the group coordinator.

use std::sync::Arc;

use shore_base::Duration;

use super::modern::timeouts::{MemberTimer, MemberTimerKey};
use crate::coordinator::timers::Scheduled;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Timer {
    Group {
        /// The partition of `__consumer_offsets` that holds the group.
        partition: i32,
        group: Arc<str>,
        kind: GroupTimer,
    },
    /// A timeout of a member of a modern group.
    Member(MemberTimerKey),
    /// Delete offsets that have expired.
    Retention,
}

/// A timeout of one group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum GroupTimer {
    /// The session of a member, or of a client that got a member id and has not joined yet.
    Session { member: Arc<str> },
    /// The time for members to rejoin, or the initial rebalance delay.
    Join,
    /// The time for members to send SyncGroup.
    Sync,
}

impl Timer {
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Group { kind: GroupTimer::Session { .. }, .. } => "session timeout",
            Self::Group { kind: GroupTimer::Join, .. } => "rebalance delay or timeout",
            Self::Group { kind: GroupTimer::Sync, .. } => "sync timeout",
            Self::Member((.., MemberTimer::Session)) => "session timeout",
            Self::Member(_) => "rebalance timeout",
            Self::Retention => "offset retention check",
        }
    }
}

/// A timer that is set.
pub type TimerId = Scheduled<Timer>;

/// A timeout from a request. Negative values count as 0.
pub(super) fn millis(millis: i32) -> Duration {
    Duration::from_millis(u64::try_from(millis).unwrap_or(0))
}
