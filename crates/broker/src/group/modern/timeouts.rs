//! Removes the members of modern groups that miss a deadline.

use std::sync::Arc;

use super::{ModernGroup, ModernMember};
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::ClusterMetadata;
use crate::group::shard::{FollowUp, Shard};
use crate::group::timer::{Timer, millis};

/// The deadlines of a member. Each variant names the step that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberTimer {
    /// Send a heartbeat.
    Session,
    /// Give up its revoked partitions, or join again if it is a classic member.
    Rebalance,
    /// Send SyncGroup, as a classic member.
    Sync,
}

/// A group, one of its members, and one of that member's timers.
pub type MemberTimerKey = (Arc<str>, Arc<str>, MemberTimer);

/// Without a minimum, a removal whose write keeps failing would be repeated without a pause.
const MIN_TIMEOUT_MS: i32 = 100;

impl Shard {
    pub fn handle_member_timeout(&mut self, fx: &mut Effects, key: MemberTimerKey, metadata: &dyn ClusterMetadata) {
        // An earlier timeout at the same time may have cancelled or restarted the timer.
        if self.state.member_timers.get(&key).is_none_or(|timer| timer.due > fx.now) {
            return;
        }
        self.state.member_timers.remove(&key);
        let (group, id, timer) = key;
        let Some(draft) = self.state.any_draft(&group).filter(|draft| draft.members.contains_key(&id)) else { return };
        let reason = match timer {
            MemberTimer::Session => RemovalReason::SessionTimeout,
            MemberTimer::Rebalance => RemovalReason::RebalanceTimeout,
            MemberTimer::Sync => RemovalReason::SyncTimeout,
        };
        self.remove_members(fx, draft, &[id], reason, FollowUp::Nothing, metadata);
    }

    /// Starts the timers that the members of a group lack after a load, a rollback or an upgrade.
    pub fn start_missing_timers(&mut self, fx: &mut Effects, group: &ModernGroup, metadata: &dyn ClusterMetadata) {
        for (id, member) in &group.members {
            self.ensure_timer(fx, group, id, MemberTimer::Session, metadata);
            if !member.current.revoking.is_empty() && !member.is_classic() {
                self.ensure_timer(fx, group, id, MemberTimer::Rebalance, metadata);
            }
        }
    }

    pub(super) fn restart_timer(
        &mut self,
        fx: &mut Effects,
        group: &ModernGroup,
        id: &Arc<str>,
        timer: MemberTimer,
        metadata: &dyn ClusterMetadata,
    ) {
        self.cancel_timer(fx, group, id, timer);
        self.ensure_timer(fx, group, id, timer, metadata);
    }

    /// Starts a timer unless it is running.
    pub(super) fn ensure_timer(
        &mut self,
        fx: &mut Effects,
        group: &ModernGroup,
        id: &Arc<str>,
        timer: MemberTimer,
        metadata: &dyn ClusterMetadata,
    ) {
        self.state.member_timers.entry((group.id.clone(), id.clone(), timer)).or_insert_with_key(|key| {
            let member = &group.members[id];
            let timeout = match timer {
                MemberTimer::Session => group.session_timeout_ms(member, metadata),
                MemberTimer::Rebalance | MemberTimer::Sync => member.subscription.rebalance_timeout_ms,
            };
            fx.timers.set(fx.now + millis(timeout.max(MIN_TIMEOUT_MS)), Timer::Member(key.clone()))
        });
    }

    pub(super) fn cancel_timer(&mut self, fx: &mut Effects, group: &ModernGroup, id: &Arc<str>, timer: MemberTimer) {
        fx.timers.cancel(&mut self.state.member_timers.remove(&(group.id.clone(), id.clone(), timer)));
    }

    pub(super) fn cancel_timers(&mut self, fx: &mut Effects, group: &ModernGroup, id: &Arc<str>) {
        for timer in [MemberTimer::Session, MemberTimer::Rebalance, MemberTimer::Sync] {
            self.cancel_timer(fx, group, id, timer);
        }
    }
}

impl ModernGroup {
    pub fn session_timeout_ms(&self, member: &ModernMember, metadata: &dyn ClusterMetadata) -> i32 {
        match &member.subscription.classic {
            Some(classic) => classic.session_timeout_ms,
            None => self.config(metadata, "session.timeout.ms"),
        }
    }
}
