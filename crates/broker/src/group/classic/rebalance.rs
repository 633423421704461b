//! Rebalances: all members join again, and a new generation begins.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Duration};
use shore_wire::error::ErrorCode;

use super::ClassicGroup;
use super::member::Member;
use super::state::{GroupState, InitialDelay, PendingSyncs, StateName};
use super::sync::sync_error;
use crate::group::effects::Effects;
use crate::group::event::{GroupEvent, RemovalReason};
use crate::group::shard::{FollowUp, Proposal};
use crate::group::state_machine::GroupCoordinator;
use crate::group::timer::{GroupTimer, millis};

/// A timer that restarts itself without a delay would never let time pass.
const MIN_REPEATED_TIMEOUT: Duration = Duration::from_millis(100);

impl GroupCoordinator {
    /// Starts a rebalance of a stable group. No request of Kafka's protocol can do that without changing the members.
    pub fn force_rebalance(&mut self, group: &str) {
        let Ok((shard, fx)) = self.shard_mut(group) else { return };
        if let Some(draft) = shard.state.any_draft(group) {
            return shard.force_epoch(fx, draft);
        }
        let stable = shard.state.classic_group_mut(group).filter(|group| group.is(StateName::Stable));
        if let Some(proposal) = stable.and_then(|group| group.rebalance(fx, || "an action has requested it".to_owned()))
        {
            shard.propose(fx, proposal);
        }
    }
}

impl ClassicGroup {
    /// Starts a rebalance, or completes the current one if all members have joined.
    pub fn rebalance(&mut self, fx: &mut Effects, reason: impl FnOnce() -> String) -> Option<Proposal> {
        if self.state.name().can_transition_to(StateName::PreparingRebalance) {
            self.prepare_rebalance(fx, reason)
        } else {
            self.complete_joins_if_ready(fx)
        }
    }

    /// Starts a rebalance. Members that wait for their assignment get an error now, the others with their next
    /// heartbeat.
    pub fn prepare_rebalance(&mut self, fx: &mut Effects, reason: impl FnOnce() -> String) -> Option<Proposal> {
        if self.is(StateName::CompletingRebalance) {
            self.reset_assignments(fx, ErrorCode::RebalanceInProgress);
        }
        let timer = self.timer(GroupTimer::Join);
        if self.is(StateName::Empty) {
            let delay = fx.config.initial_rebalance_delay;
            let remaining = self.rebalance_timeout().saturating_sub(delay);
            let timer = Some(fx.timers.set(fx.now + delay, timer));
            let initial = Some(InitialDelay { current: delay, remaining, member_added: false });
            self.transition_to(fx, GroupState::PreparingRebalance { initial, timer }, reason);
            return None;
        }
        if self.all_joined() {
            self.transition_to(fx, GroupState::PreparingRebalance { initial: None, timer: None }, reason);
            return self.complete_joins(fx);
        }
        let timer = Some(fx.timers.set(fx.now + self.rebalance_timeout(), timer));
        self.transition_to(fx, GroupState::PreparingRebalance { initial: None, timer }, reason);
        None
    }

    /// Completes the rebalance if all members have joined. The first rebalance of a group waits for its delay instead.
    pub fn complete_joins_if_ready(&mut self, fx: &mut Effects) -> Option<Proposal> {
        match &self.state {
            GroupState::PreparingRebalance { initial: None, .. } if self.all_joined() => self.complete_joins(fx),
            _ => None,
        }
    }

    /// Runs after the initial delay or the rebalance timeout.
    pub fn handle_join_timeout(&mut self, fx: &mut Effects) -> Option<Proposal> {
        let join = self.timer(GroupTimer::Join);
        let GroupState::PreparingRebalance { initial, timer } = &mut self.state else { return None };
        *timer = None;
        if let Some(delay) = initial
            && delay.member_added
            && !delay.remaining.is_zero()
        {
            delay.member_added = false;
            let next = fx.config.initial_rebalance_delay.min(delay.remaining);
            delay.remaining = delay.remaining.saturating_sub(delay.current);
            delay.current = next;
            *timer = Some(fx.timers.set(fx.now + next, join));
            return None;
        }
        self.complete_joins(fx)
    }

    /// Removes the members that have not joined, and begins the next generation. Static members stay in the group until
    /// their session times out.
    pub fn complete_joins(&mut self, fx: &mut Effects) -> Option<Proposal> {
        let absent = |member: &&Member| member.join.is_none() && member.instance.is_none();
        let absent: Vec<Arc<str>> = self.members.values().filter(absent).map(|member| member.id.clone()).collect();
        for id in absent {
            self.remove_member(fx, &id, RemovalReason::RebalanceTimeout);
        }
        if !self.members.is_empty() && !self.elect_joined_leader() {
            // Only static members are left and none has joined: wait until one joins or all sessions time out.
            let timeout = fx.now + self.rebalance_timeout().max(MIN_REPEATED_TIMEOUT);
            let join = self.timer(GroupTimer::Join);
            if let GroupState::PreparingRebalance { timer, .. } = &mut self.state {
                fx.timers.reset(timer, timeout, join);
            }
            return None;
        }
        self.begin_generation(fx)
    }

    /// Begins the next generation, and responds to the JoinGroup requests of its members.
    fn begin_generation(&mut self, fx: &mut Effects) -> Option<Proposal> {
        self.generation += 1;
        self.protocol = self.select_protocol();
        self.subscribed = self.subscribed_topics();
        if self.members.is_empty() {
            self.transition_to(fx, GroupState::Empty, || "no members are left".to_owned());
            self.emit_generation(fx);
            return Some(Proposal { records: vec![self.record(|_| Bytes::new())], follow_up: FollowUp::Nothing });
        }
        let ids = self.member_ids();
        let timer = self.timer(GroupTimer::Sync);
        let pending_syncs = PendingSyncs {
            pending: ids.iter().cloned().collect_set(),
            timer: Some(fx.timers.set(fx.now + self.rebalance_timeout(), timer)),
        };
        self.transition_to(fx, GroupState::CompletingRebalance(pending_syncs), || "all members joined".to_owned());
        self.emit_generation(fx);
        for id in ids {
            let response = self.join_response(&id);
            self.complete_join(fx, &id, response);
            self.reset_session(fx, &id);
            if let Some(member) = self.members.get_mut(&id) {
                member.is_new = false;
            }
        }
        None
    }

    fn emit_generation(&self, fx: &mut Effects) {
        fx.emit(|| GroupEvent::GenerationStarted {
            group: self.id.clone(),
            generation: self.generation,
            protocol: self.protocol.clone(),
            leader: self.leader.clone(),
            members: self.members.len() as u32,
        });
    }

    /// Clears all assignments, and responds to waiting SyncGroup requests with `error`.
    pub fn reset_assignments(&mut self, fx: &mut Effects, error: ErrorCode) {
        for id in self.member_ids() {
            if let Some(member) = self.members.get_mut(&id) {
                member.assignment = Bytes::new();
            }
            self.complete_sync(fx, &id, sync_error(error));
        }
    }

    /// Elects a member that has rejoined, if the leader has not. Returns false if no member has rejoined.
    fn elect_joined_leader(&mut self) -> bool {
        let leader = self.leader.as_ref().and_then(|leader| self.members.get(leader));
        if leader.is_some_and(|leader| leader.join.is_some()) {
            return true;
        }
        let Some(successor) = self.members.values().find(|member| member.join.is_some()) else { return false };
        self.leader = Some(successor.id.clone());
        true
    }

    pub fn all_joined(&self) -> bool {
        self.members.len() == self.awaiting_join && self.pending_joins.is_empty()
    }

    fn rebalance_timeout(&self) -> Duration {
        millis(self.members.values().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0))
    }
}
