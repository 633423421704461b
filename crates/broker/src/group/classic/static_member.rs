//! Static members: a member with a `group.instance.id` that restarts gets a new member id and keeps its assignment.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::JoinGroupRequest;

use super::ClassicGroup;
use super::join::reason;
use super::member::{MemberUpdate, Waiting};
use super::state::{GroupState, StateName};
use crate::group::effects::Effects;
use crate::group::event::GroupEvent;
use crate::group::input::Caller;
use crate::group::shard::{FollowUp, Proposal, Shard, response_error};

/// From this version on, the response has `skip_assignment`, which makes a restarted leader keep the assignment.
const SKIP_ASSIGNMENT_VERSION: i16 = 9;

/// A static member that got a new member id, while the record of the change is being written.
#[derive(Clone, Debug)]
pub struct Replacement {
    group: Arc<str>,
    instance: Arc<str>,
    waiting: Waiting,
    old_id: Arc<str>,
    new_id: Arc<str>,
    leader_before: Option<Arc<str>>,
    before: MemberUpdate,
}

impl Shard {
    /// Continues after the record of a replaced static member is written, or has failed.
    pub fn finish_replacement(&mut self, fx: &mut Effects, replacement: Replacement, result: Result<(), ErrorCode>) {
        let Some(group) = self.state.classic_group_mut(&replacement.group) else { return };
        match result {
            Ok(()) => group.confirm_replacement(fx, &replacement),
            Err(error) => group.revert_replacement(fx, replacement, response_error(error)),
        }
    }
}

impl ClassicGroup {
    /// Handles the first JoinGroup request of a restarted static member. `id` is its new member id. If the group is
    /// stable and keeps its protocol, the member gets its assignment back without a rebalance.
    pub fn rejoin_static(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        instance: &str,
        id: &Arc<str>,
    ) -> Option<Proposal> {
        let leader_before = self.leader.clone();
        let old_id = self.replace_static(fx, instance, id)?;
        let before = self.members.get(id).map(|member| MemberUpdate {
            protocols: member.protocols.clone(),
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            session_timeout_ms: member.session_timeout_ms,
            join: None,
        })?;
        self.update_member(id, MemberUpdate::new(request, Waiting::of(caller)));
        match self.state {
            GroupState::Stable(_) if self.protocol == self.select_protocol() => {
                let record = self.record(|member| member.assignment.clone());
                let follow_up = FollowUp::StaticMemberReplaced(Replacement {
                    group: self.id.clone(),
                    instance: Arc::from(instance),
                    waiting: Waiting::of(caller),
                    old_id,
                    new_id: id.clone(),
                    leader_before,
                    before,
                });
                Some(Proposal { records: vec![record], follow_up })
            }
            GroupState::Stable(_) => self.rebalance(fx, || format!("static member {id} changed the group's protocol")),
            // The leader may already have assigned partitions to the old member id.
            GroupState::CompletingRebalance(_) => {
                self.prepare_rebalance(fx, || format!("static member {id} joined again: {}", reason(request)))
            }
            GroupState::PreparingRebalance { .. } => self.complete_joins_if_ready(fx),
            GroupState::Empty | GroupState::Dead => unreachable!("a group without members has no static member"),
        }
    }

    fn confirm_replacement(&mut self, fx: &mut Effects, replacement: &Replacement) {
        // If a rebalance has begun meanwhile, the request waits for its end.
        if !self.is(StateName::Stable) {
            return;
        }
        let id = &replacement.new_id;
        let mut response = self.join_response(id);
        if replacement.waiting.version >= SKIP_ASSIGNMENT_VERSION {
            response.skip_assignment = self.is_leader(id);
        } else {
            // Old clients cannot skip the assignment. Returning the old member id as the leader makes this client act
            // as a follower.
            response.members = Vec::new();
            response.leader = replacement.leader_before.as_deref().unwrap_or_default().into();
        }
        self.complete_join(fx, id, response);
    }

    fn revert_replacement(&mut self, fx: &mut Effects, replacement: Replacement, error: ErrorCode) {
        if !self.members.contains_key(&replacement.new_id) {
            return;
        }
        let mut response = self.join_response(&replacement.new_id);
        response.error_code = error.code();
        response.member_id = Default::default();
        response.members = Vec::new();
        response.leader = replacement.leader_before.as_deref().unwrap_or_default().into();
        self.complete_join(fx, &replacement.new_id, response);
        self.update_member(&replacement.new_id, replacement.before);
        self.replace_static(fx, &replacement.instance, &replacement.old_id);
    }

    /// Gives a restarted static member its new member id. Waiting requests of the old id get FENCED_INSTANCE_ID.
    fn replace_static(&mut self, fx: &mut Effects, instance: &str, new_id: &Arc<str>) -> Option<Arc<str>> {
        let old_id = self.static_members.get(instance)?.clone();
        let mut member = self.members.remove(&old_id)?;
        self.reject_waiting(fx, &mut member, &old_id, ErrorCode::FencedInstanceId);
        fx.timers.cancel(&mut member.session);
        member.id = new_id.clone();
        member.is_new = false;
        if self.is_leader(&old_id) {
            self.leader = Some(new_id.clone());
        }
        let instance: Arc<str> = Arc::from(instance);
        fx.emit(|| GroupEvent::MemberReplaced {
            group: self.id.clone(),
            instance: instance.clone(),
            old: old_id.clone(),
            new: new_id.clone(),
        });
        self.static_members.insert(instance, new_id.clone());
        self.members.insert(new_id.clone(), member);
        self.reset_session(fx, new_id);
        Some(old_id)
    }
}
