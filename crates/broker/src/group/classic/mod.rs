//! A classic group, whose members use JoinGroup and SyncGroup.
//!
//! As in Kafka, the members and their rebalance are only in memory. The group's record is a snapshot of each
//! generation. A restarted coordinator has the members of the last stored generation, and starts their sessions again.
//!
//! - `member`, `state`, `record`: the parts of a group, and how it is stored
//! - `join`, `rebalance`, `sync`, `session`, `leave`, `static_member`: how the members change
//! - `protocols`: which assignor a group uses, and which topics it subscribes to

pub mod join;
pub mod leave;
pub mod member;
mod protocols;
mod rebalance;
mod record;
mod session;
pub mod state;
pub mod static_member;
pub mod sync;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::WallTime;
use shore_wire::error::ErrorCode;

use crate::group::effects::Effects;
use crate::group::event::{GroupEvent, RemovalReason};
use crate::group::timer::{GroupTimer, Timer, TimerId};
use join::join_error;
use member::{Member, MemberUpdate};
use state::{GroupState, PendingSyncs, StateName};
use sync::sync_error;

#[derive(Clone, Debug)]
pub struct ClassicGroup {
    pub id: Arc<str>,
    /// The partition of `__consumer_offsets` that holds the group.
    pub partition: i32,
    pub state: GroupState,
    /// When the group entered its state. Unknown if an old broker wrote the record.
    pub since: Option<WallTime>,
    /// Increases by one with each rebalance.
    pub generation: i32,
    /// Set by the first member. `None` if the group only commits offsets.
    pub protocol_type: Option<Arc<str>>,
    /// The assignor of this generation.
    pub protocol: Option<Arc<str>>,
    /// Invariant: the id of a member, or `None` if there are no members.
    pub leader: Option<Arc<str>>,
    /// The stored assignment may leave partitions without an owner. Its record says so by having no leader.
    pub has_partial_assignment: bool,
    pub members: BTreeMap<Arc<str>, Member>,
    /// Member ids by `group.instance.id`. Invariant: holds exactly the members with an instance id.
    pub static_members: BTreeMap<Arc<str>, Arc<str>>,
    /// Member ids that clients have received but not joined with yet, with their session timers.
    pub pending_joins: BTreeMap<Arc<str>, Option<TimerId>>,
    /// Invariant: the number of members with a waiting JoinGroup request.
    pub awaiting_join: usize,
    /// Invariant: how many members support each protocol.
    pub supported: BTreeMap<Arc<str>, usize>,
    /// Topics that the members of this generation subscribe to. `None` if the group does not use the consumer protocol,
    /// or if a subscription is malformed.
    pub subscribed: Option<BTreeSet<Arc<str>>>,
}

impl ClassicGroup {
    pub fn new(id: Arc<str>, partition: i32, now: WallTime) -> Self {
        Self {
            id,
            partition,
            state: GroupState::Empty,
            since: Some(now),
            generation: 0,
            protocol_type: None,
            protocol: None,
            leader: None,
            has_partial_assignment: false,
            members: BTreeMap::new(),
            static_members: BTreeMap::new(),
            pending_joins: BTreeMap::new(),
            awaiting_join: 0,
            supported: BTreeMap::new(),
            subscribed: None,
        }
    }

    pub fn is(&self, state: StateName) -> bool {
        self.state.name() == state
    }

    pub fn is_leader(&self, member: &str) -> bool {
        self.leader.as_deref() == Some(member)
    }

    /// Changes the state, cancels the timers of the old state, and emits an event.
    pub fn transition_to(&mut self, fx: &mut Effects, to: GroupState, reason: impl FnOnce() -> String) {
        let from = self.state.name();
        let entered = to.name();
        self.enter(fx, to);
        fx.emit(|| GroupEvent::StateChanged { group: self.id.clone(), from, to: entered, reason: reason() });
    }

    /// Like [`Self::transition_to`], without an event.
    pub fn enter(&mut self, fx: &mut Effects, to: GroupState) {
        match self.state.transition(to) {
            GroupState::PreparingRebalance { mut timer, .. } => fx.timers.cancel(&mut timer),
            GroupState::CompletingRebalance(mut pending_syncs) | GroupState::Stable(mut pending_syncs) => {
                fx.timers.cancel(&mut pending_syncs.timer);
            }
            GroupState::Empty | GroupState::Dead => {}
        }
        self.since = Some(fx.wall);
    }

    pub fn timer(&self, kind: GroupTimer) -> Timer {
        Timer::Group { partition: self.partition, group: self.id.clone(), kind }
    }

    /// The members of this generation that still have to send SyncGroup.
    pub const fn pending_syncs(&mut self) -> Option<&mut PendingSyncs> {
        match &mut self.state {
            GroupState::CompletingRebalance(pending_syncs) | GroupState::Stable(pending_syncs) => Some(pending_syncs),
            GroupState::Empty | GroupState::PreparingRebalance { .. } | GroupState::Dead => None,
        }
    }

    pub fn member_ids(&self) -> Vec<Arc<str>> {
        self.members.keys().cloned().collect()
    }

    /// Checks that a request comes from a current member. UNKNOWN_MEMBER_ID: the group has no such member.
    /// FENCED_INSTANCE_ID: a newer member has the same instance id.
    pub fn validate_member(&self, id: &str, instance: Option<&str>) -> Result<(), ErrorCode> {
        if let Some(instance) = instance {
            match self.static_members.get(instance) {
                None => return Err(ErrorCode::UnknownMemberId),
                Some(holder) if **holder != *id => return Err(ErrorCode::FencedInstanceId),
                Some(_) => {}
            }
        }
        if self.members.contains_key(id) { Ok(()) } else { Err(ErrorCode::UnknownMemberId) }
    }

    pub fn add_member(&mut self, fx: &mut Effects, member: Member) {
        if let Some(mut timer) = self.pending_joins.remove(&member.id) {
            fx.timers.cancel(&mut timer);
        }
        fx.emit(|| GroupEvent::MemberJoined {
            group: self.id.clone(),
            member: member.id.clone(),
            client_id: member.client_id.clone(),
            instance: member.instance.clone(),
        });
        self.insert_member(member);
        self.elect_leader_if_missing();
    }

    pub fn insert_member(&mut self, member: Member) {
        if let Some(instance) = &member.instance {
            self.static_members.insert(instance.clone(), member.id.clone());
        }
        self.count_protocols(&member.protocols, true);
        self.awaiting_join += usize::from(member.join.is_some());
        self.members.insert(member.id.clone(), member);
    }

    pub fn update_member(&mut self, id: &str, update: MemberUpdate) {
        let Some(mut member) = self.members.remove(id) else { return };
        self.count_protocols(&member.protocols, false);
        self.awaiting_join -= usize::from(member.join.is_some());
        member.protocols = update.protocols;
        member.rebalance_timeout_ms = update.rebalance_timeout_ms;
        member.session_timeout_ms = update.session_timeout_ms;
        member.join = update.join;
        self.insert_member(member);
    }

    /// Removes a member, or a member id that no client has joined with. Waiting requests get UNKNOWN_MEMBER_ID, so that
    /// the client joins again.
    pub fn remove_member(&mut self, fx: &mut Effects, id: &str, reason: RemovalReason) {
        if let Some(mut timer) = self.pending_joins.remove(id) {
            fx.timers.cancel(&mut timer);
        }
        let Some(mut member) = self.members.remove(id) else { return };
        fx.timers.cancel(&mut member.session);
        self.count_protocols(&member.protocols, false);
        self.reject_waiting(fx, &mut member, "", ErrorCode::UnknownMemberId);
        if let Some(instance) = &member.instance {
            self.static_members.remove(instance);
        }
        if self.is_leader(id) {
            self.leader = None;
            self.elect_leader_if_missing();
        }
        if let Some(pending_syncs) = self.pending_syncs() {
            pending_syncs.pending.remove(id);
        }
        fx.emit(|| GroupEvent::MemberRemoved { group: self.id.clone(), member: member.id.clone(), reason });
    }

    /// Responds to the waiting requests of a member that was taken out of the group. `id` is the member id for the
    /// JoinGroup response.
    pub fn reject_waiting(&mut self, fx: &mut Effects, member: &mut Member, id: &str, error: ErrorCode) {
        if let Some(waiting) = member.join.take() {
            self.awaiting_join -= 1;
            fx.respond_join(waiting, join_error(id, error));
        }
        if let Some(waiting) = member.sync.take() {
            fx.respond_sync(waiting, sync_error(error));
        }
    }

    pub fn elect_leader_if_missing(&mut self) {
        if self.leader.is_none() {
            self.leader = self.members.keys().next().cloned();
        }
    }

    /// Closes a group that this broker drops: cancels its timers and responds to waiting requests with `error`.
    pub fn close(&mut self, fx: &mut Effects, error: ErrorCode, reason: &str) {
        self.transition_to(fx, GroupState::Dead, || reason.to_owned());
        self.drop_members(fx, error);
    }

    pub fn drop_members(&mut self, fx: &mut Effects, error: ErrorCode) {
        self.cancel_pending_joins(fx);
        for (id, mut member) in std::mem::take(&mut self.members) {
            fx.timers.cancel(&mut member.session);
            self.reject_waiting(fx, &mut member, &id, error);
        }
    }

    /// Forgets the member ids that no client has joined with.
    pub fn cancel_pending_joins(&mut self, fx: &mut Effects) {
        for mut timer in std::mem::take(&mut self.pending_joins).into_values() {
            fx.timers.cancel(&mut timer);
        }
    }

    #[cfg(test)]
    pub fn assert_invariants(&self) {
        let joins = self.members.values().filter(|member| member.join.is_some()).count();
        assert_eq!(self.awaiting_join, joins, "waiting joins are counted");
        match &self.leader {
            Some(leader) => assert!(self.members.contains_key(leader), "the leader is a member"),
            None => assert!(self.members.is_empty(), "a group with members has a leader"),
        }
        let statics: BTreeMap<_, _> =
            self.members.values().filter_map(|member| Some((member.instance.clone()?, member.id.clone()))).collect();
        assert_eq!(self.static_members, statics, "static members are indexed by instance id");
        let mut supported = BTreeMap::new();
        for protocol in self.members.values().flat_map(|member| &member.protocols) {
            *supported.entry(protocol.name.clone()).or_insert(0) += 1;
        }
        assert_eq!(self.supported, supported, "supported protocols are counted");
        match &self.state {
            GroupState::Empty => assert!(self.members.is_empty(), "an empty group has no members"),
            GroupState::PreparingRebalance { timer, .. } => assert!(timer.is_some(), "a rebalance has a time limit"),
            GroupState::CompletingRebalance(pending_syncs) | GroupState::Stable(pending_syncs) => {
                assert!(
                    pending_syncs.pending.is_empty() || pending_syncs.timer.is_some(),
                    "missing syncs have a time limit"
                );
            }
            GroupState::Dead => {}
        }
    }
}
