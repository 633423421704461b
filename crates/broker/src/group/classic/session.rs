//! Heartbeat and session timeouts.

use std::sync::Arc;

use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{HeartbeatRequest, HeartbeatResponse};

use super::ClassicGroup;
use super::state::StateName;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::response::GroupResponse;
use crate::group::shard::{FollowUp, Proposal, Shard};
use crate::group::state_machine::GroupCoordinator;
use crate::group::timer::{GroupTimer, TimerId, millis};

impl GroupCoordinator {
    pub fn heartbeat(&mut self, caller: &Caller<'_>, request: &HeartbeatRequest, metadata: &dyn ClusterMetadata) {
        if request.group_id.is_empty() {
            return self.fx.respond(caller.request, heartbeat_response(Err(ErrorCode::InvalidGroupId)));
        }
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.heartbeat(fx, caller, request, metadata),
            // Sessions start after the load, so there is no timer to reset.
            Err(ErrorCode::CoordinatorLoadInProgress) => self.fx.respond(caller.request, heartbeat_response(Ok(()))),
            Err(error) => self.fx.respond(caller.request, heartbeat_response(Err(error))),
        }
    }
}

impl Shard {
    fn heartbeat(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &HeartbeatRequest,
        metadata: &dyn ClusterMetadata,
    ) {
        let result = match self.state.classic_group_mut(request.group_id.as_str()) {
            Some(group) => group.heartbeat(fx, request),
            None => match self.state.consumer_draft(&request.group_id) {
                Some(group) => self.heartbeat_modern(fx, &group, request, metadata),
                None => Err(ErrorCode::UnknownMemberId),
            },
        };
        match result {
            // The state of the group may depend on writes in flight that can still fail.
            Ok(()) | Err(ErrorCode::RebalanceInProgress) => {
                let response = heartbeat_response(result);
                let on_failure = |_, error| heartbeat_response(Err(error));
                self.after_writes(fx, FollowUp::Respond { request: caller.request, response, on_failure });
            }
            Err(_) => fx.respond(caller.request, heartbeat_response(result)),
        }
    }
}

impl ClassicGroup {
    fn heartbeat(&mut self, fx: &mut Effects, request: &HeartbeatRequest) -> Result<(), ErrorCode> {
        self.validate_member(&request.member_id, request.group_instance_id.as_deref())?;
        if request.generation_id != self.generation {
            return Err(ErrorCode::IllegalGeneration);
        }
        self.reset_session(fx, &request.member_id);
        // In CompletingRebalance the member has already joined, and only has to send SyncGroup.
        if self.is(StateName::PreparingRebalance) { Err(ErrorCode::RebalanceInProgress) } else { Ok(()) }
    }

    /// Starts the sessions of all members after a load.
    pub fn resume(&mut self, fx: &mut Effects) {
        for id in self.member_ids() {
            self.reset_session(fx, &id);
        }
        if self.members.len() > fx.config.max_size {
            // The last members to rejoin are rejected. No member has joined yet, so there is nothing to write.
            self.prepare_rebalance(fx, || "the group is larger than group.max.size".to_owned());
        }
        if std::mem::take(&mut self.has_partial_assignment) {
            self.rebalance(fx, || "the last member with the consumer protocol has gone".to_owned());
        }
    }

    /// Restarts the session timer of a member.
    pub fn reset_session(&mut self, fx: &mut Effects, id: &str) {
        let Some(member) = self.members.get(id) else { return };
        let id = member.id.clone();
        let timeout = millis(member.session_timeout_ms);
        self.reset_session_to(fx, id, timeout);
    }

    pub fn reset_session_to(&mut self, fx: &mut Effects, id: Arc<str>, timeout: Duration) {
        let timer = self.timer(GroupTimer::Session { member: id.clone() });
        if let Some(member) = self.members.get_mut(&id) {
            fx.timers.reset(&mut member.session, fx.now + timeout, timer);
        }
    }

    /// Removes a member, or an unused member id, whose session has timed out.
    pub fn handle_session_timeout(&mut self, fx: &mut Effects, timer: &TimerId, id: &str) -> Option<Proposal> {
        if self.pending_joins.remove(id).is_none() {
            let member = self.members.get_mut(id).filter(|member| member.session.as_ref() == Some(timer))?;
            member.session = None;
            if member.has_satisfied_heartbeat() {
                return None;
            }
            self.remove_member(fx, id, RemovalReason::SessionTimeout);
            if matches!(self.state.name(), StateName::Stable | StateName::CompletingRebalance) {
                return self.rebalance(fx, || format!("member {id} sent no heartbeat in time"));
            }
        }
        if self.is(StateName::PreparingRebalance) && self.all_joined() { self.complete_joins(fx) } else { None }
    }
}

fn heartbeat_response(result: Result<(), ErrorCode>) -> GroupResponse {
    let mut response = HeartbeatResponse::default();
    response.error_code = result.err().map_or(0, ErrorCode::code);
    GroupResponse::Heartbeat(response)
}
