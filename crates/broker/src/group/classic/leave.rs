//! LeaveGroup.

use std::sync::Arc;

use shore_wire::error::ErrorCode;
use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::leave_group_response::MemberResponse;
use shore_wire::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::ClassicGroup;
use super::state::GroupState;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::response::GroupResponse;
use crate::group::shard::{FollowUp, Proposal, Shard};
use crate::group::state_machine::GroupCoordinator;

/// The first version with several members in a request.
pub const BATCH_VERSION: i16 = 3;

impl GroupCoordinator {
    /// Handles LeaveGroup. `request.members` is set in all versions, although clients before version 3 send a single
    /// member in another field.
    pub fn leave_group(&mut self, caller: &Caller<'_>, request: &LeaveGroupRequest, metadata: &dyn ClusterMetadata) {
        let reject = |error| GroupResponse::LeaveGroup(adapt_leave_response(leave_error(error), caller.version));
        if request.group_id.is_empty() {
            return self.fx.respond(caller.request, reject(ErrorCode::InvalidGroupId));
        }
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.leave(fx, caller, request, metadata),
            Err(error) => self.fx.respond(caller.request, reject(error)),
        }
    }
}

impl Shard {
    fn leave(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &LeaveGroupRequest,
        metadata: &dyn ClusterMetadata,
    ) {
        let mut response = LeaveGroupResponse::default();
        let mut proposal = None;
        match self.state.classic_group_mut(request.group_id.as_str()) {
            Some(group) => {
                for member in &request.members {
                    let result = group.leave(fx, member);
                    response.members.push(member_response(member, result));
                }
                if response.members.iter().any(|member| member.error_code == ErrorCode::None.code()) {
                    proposal = group.rebalance_after_leave(fx);
                }
            }
            None => {
                let results = match self.state.consumer_draft(&request.group_id) {
                    Some(draft) => self.leave_modern(fx, draft, request, metadata),
                    None => vec![Err(ErrorCode::UnknownMemberId); request.members.len()],
                };
                let members = request.members.iter().zip(results);
                response.members = members.map(|(member, result)| member_response(member, result)).collect();
            }
        }
        if let Some(proposal) = proposal {
            self.propose(fx, proposal);
        }
        let response = GroupResponse::LeaveGroup(adapt_leave_response(response, caller.version));
        let on_failure = |_, error| GroupResponse::LeaveGroup(leave_error(error));
        self.after_writes(fx, FollowUp::Respond { request: caller.request, response, on_failure });
    }
}

impl ClassicGroup {
    /// Removes a member. Admin clients may name a static member by its instance id alone.
    fn leave(&mut self, fx: &mut Effects, member: &MemberIdentity) -> Result<(), ErrorCode> {
        let instance = member.group_instance_id.as_deref();
        let id: Arc<str> = if member.member_id.is_empty() {
            let holder = instance.and_then(|instance| self.static_members.get(instance));
            holder.ok_or(ErrorCode::UnknownMemberId)?.clone()
        } else {
            let id = member.member_id.as_str();
            if !self.pending_joins.contains_key(id) {
                self.validate_member(id, instance)?;
            }
            Arc::from(id)
        };
        self.remove_member(fx, &id, RemovalReason::Left);
        Ok(())
    }

    fn rebalance_after_leave(&mut self, fx: &mut Effects) -> Option<Proposal> {
        match self.state {
            GroupState::Stable(_) | GroupState::CompletingRebalance(_) => {
                self.rebalance(fx, || "members left".to_owned())
            }
            GroupState::PreparingRebalance { .. } => self.complete_joins_if_ready(fx),
            GroupState::Empty | GroupState::Dead => None,
        }
    }
}

fn leave_error(error: ErrorCode) -> LeaveGroupResponse {
    let mut response = LeaveGroupResponse::default();
    response.error_code = error.code();
    response
}

fn member_response(member: &MemberIdentity, result: Result<(), ErrorCode>) -> MemberResponse {
    let mut response = MemberResponse::default();
    response.member_id = member.member_id.clone();
    response.group_instance_id = member.group_instance_id.clone();
    response.error_code = result.err().map_or(0, ErrorCode::code);
    response
}

/// Before v3, the member's error is the error of the response.
fn adapt_leave_response(mut response: LeaveGroupResponse, version: i16) -> LeaveGroupResponse {
    if version < BATCH_VERSION {
        let members = std::mem::take(&mut response.members);
        if response.error_code == ErrorCode::None.code()
            && let Some(member) = members.first()
        {
            response.error_code = member.error_code;
        }
    }
    response
}
