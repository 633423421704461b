//! SyncGroup: delivers the leader's assignment to the members.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{StrBytes, SyncGroupRequest, SyncGroupResponse};

use super::ClassicGroup;
use super::member::Waiting;
use super::state::{GroupState, StateName};
use crate::group::effects::Effects;
use crate::group::event::{GroupEvent, RemovalReason};
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::response::GroupResponse;
use crate::group::shard::{FollowUp, Proposal, Shard, response_error};
use crate::group::state_machine::GroupCoordinator;

/// The first version with the protocol type and name.
pub const PROTOCOL_VERSION: i16 = 5;

impl GroupCoordinator {
    pub fn sync_group(&mut self, caller: &Caller<'_>, request: &SyncGroupRequest, metadata: &dyn ClusterMetadata) {
        let waiting = Waiting::of(caller);
        if request.group_id.is_empty() {
            return self.fx.respond_sync(waiting, sync_error(ErrorCode::InvalidGroupId));
        }
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.sync(fx, waiting, request, metadata),
            Err(error) => self.fx.respond_sync(waiting, sync_error(error)),
        }
    }

    /// Responds with an error to an invalid request.
    pub(crate) fn reject_sync(&mut self, caller: &Caller<'_>, error: ErrorCode) {
        self.fx.respond_sync(Waiting::of(caller), sync_error(error));
    }
}

impl Shard {
    fn sync(&mut self, fx: &mut Effects, waiting: Waiting, request: &SyncGroupRequest, metadata: &dyn ClusterMetadata) {
        if let Some(group) = self.state.consumer_draft(&request.group_id) {
            let response = self.sync_modern(fx, &group, request, metadata).unwrap_or_else(sync_error);
            let response = GroupResponse::SyncGroup(adapt_sync_response(response, waiting.version));
            let on_failure = |_, error| GroupResponse::SyncGroup(sync_error(error));
            return self.after_writes(fx, FollowUp::Respond { request: waiting.request, response, on_failure });
        }
        let proposal = match self.state.classic_group_mut(request.group_id.as_str()) {
            Some(group) => group.sync(fx, waiting, request),
            None => {
                fx.respond_sync(waiting, sync_error(ErrorCode::UnknownMemberId));
                None
            }
        };
        if let Some(proposal) = proposal {
            self.propose(fx, proposal);
        }
    }

    /// Continues after the leader's assignment is written, or has failed. Does nothing if another rebalance has begun.
    pub fn finish_assignment(
        &mut self,
        fx: &mut Effects,
        group: &str,
        generation: i32,
        leader: &str,
        assignment: BTreeMap<Arc<str>, Bytes>,
        result: Result<(), ErrorCode>,
    ) {
        let Some(group) = self.state.classic_group_mut(group) else { return };
        if !group.is(StateName::CompletingRebalance) || group.generation != generation {
            return;
        }
        match result {
            Ok(()) => group.assign(fx, assignment),
            Err(error) => {
                let error = response_error(error);
                group.reset_assignments(fx, error);
                let reason = || format!("the assignment of {leader} could not be stored: {}", error.name());
                if let Some(proposal) = group.rebalance(fx, reason) {
                    self.propose(fx, proposal);
                }
            }
        }
    }
}

impl ClassicGroup {
    fn sync(&mut self, fx: &mut Effects, waiting: Waiting, request: &SyncGroupRequest) -> Option<Proposal> {
        if let Err(error) = self.validate_sync(request) {
            fx.respond_sync(waiting, sync_error(error));
            return None;
        }
        let id = request.member_id.as_str();
        match self.state {
            GroupState::PreparingRebalance { .. } => {
                fx.respond_sync(waiting, sync_error(ErrorCode::RebalanceInProgress));
                None
            }
            GroupState::CompletingRebalance(_) => {
                self.mark_synced(fx, id);
                if let Some(member) = self.members.get_mut(id) {
                    member.sync = Some(waiting);
                }
                self.is_leader(id).then(|| self.propose_assignment(id, request))
            }
            GroupState::Stable(_) => {
                self.mark_synced(fx, id);
                let response = self.sync_response(id);
                fx.respond_sync(waiting, response);
                None
            }
            GroupState::Empty | GroupState::Dead => unreachable!("a group without members has no valid member"),
        }
    }

    fn validate_sync(&self, request: &SyncGroupRequest) -> Result<(), ErrorCode> {
        self.validate_member(&request.member_id, request.group_instance_id.as_deref())?;
        let differs = |requested: Option<&StrBytes>, current: Option<&Arc<str>>| match (requested, current) {
            (Some(requested), Some(current)) => **current != *requested.as_str(),
            _ => false,
        };
        if request.generation_id != self.generation {
            Err(ErrorCode::IllegalGeneration)
        } else if differs(request.protocol_type.as_ref(), self.protocol_type.as_ref())
            || differs(request.protocol_name.as_ref(), self.protocol.as_ref())
        {
            Err(ErrorCode::InconsistentGroupProtocol)
        } else {
            Ok(())
        }
    }

    /// Records that a member sent SyncGroup, and cancels the timer after the last one.
    fn mark_synced(&mut self, fx: &mut Effects, id: &str) {
        if let Some(pending_syncs) = self.pending_syncs() {
            pending_syncs.pending.remove(id);
            if pending_syncs.pending.is_empty() {
                fx.timers.cancel(&mut pending_syncs.timer);
            }
        }
    }

    /// Writes the leader's assignment. Members without an entry get an empty assignment. Entries for unknown members
    /// are ignored.
    fn propose_assignment(&self, leader: &str, request: &SyncGroupRequest) -> Proposal {
        let mut assignment: BTreeMap<Arc<str>, Bytes> = BTreeMap::new();
        for entry in &request.assignments {
            if let Some((id, _)) = self.members.get_key_value(entry.member_id.as_str()) {
                assignment.insert(id.clone(), Bytes::copy_from_slice(&entry.assignment));
            }
        }
        let record = self.record(|member| assignment.get(&member.id).cloned().unwrap_or_default());
        let follow_up = FollowUp::Assign {
            group: self.id.clone(),
            generation: self.generation,
            leader: Arc::from(leader),
            assignment,
        };
        Proposal { records: vec![record], follow_up }
    }

    fn assign(&mut self, fx: &mut Effects, mut assignment: BTreeMap<Arc<str>, Bytes>) {
        for id in self.member_ids() {
            if let Some(member) = self.members.get_mut(&id) {
                member.assignment = assignment.remove(&id).unwrap_or_default();
            }
            let response = self.sync_response(&id);
            self.complete_sync(fx, &id, response);
        }
        // The remaining members must still send SyncGroup.
        let pending_syncs = self.pending_syncs().map(std::mem::take).unwrap_or_default();
        self.transition_to(fx, GroupState::Stable(pending_syncs), || "the assignment is stored".to_owned());
        fx.emit(|| GroupEvent::Assigned { group: self.id.clone(), generation: self.generation });
    }

    /// Responds to a member's SyncGroup request, if one is waiting, and restarts the session. Its timer may have fired
    /// while the request waited.
    pub fn complete_sync(&mut self, fx: &mut Effects, id: &str, response: SyncGroupResponse) {
        let Some(member) = self.members.get_mut(id) else { return };
        if let Some(waiting) = member.sync.take() {
            fx.respond_sync(waiting, response);
            self.reset_session(fx, id);
        }
    }

    fn sync_response(&self, id: &str) -> SyncGroupResponse {
        let mut response = SyncGroupResponse::default();
        response.protocol_type = self.protocol_type.as_deref().map(StrBytes::from);
        response.protocol_name = self.protocol.as_deref().map(StrBytes::from);
        response.assignment = self.members.get(id).map(|member| member.assignment.clone()).unwrap_or_default();
        response
    }

    /// Removes members that joined but did not send SyncGroup in time, and starts a rebalance.
    pub fn handle_sync_timeout(&mut self, fx: &mut Effects) -> Option<Proposal> {
        let pending_syncs = self.pending_syncs()?;
        pending_syncs.timer = None;
        let unsynced = std::mem::take(&mut pending_syncs.pending);
        if unsynced.is_empty() {
            return None;
        }
        for id in &unsynced {
            self.remove_member(fx, id, RemovalReason::SyncTimeout);
        }
        self.prepare_rebalance(fx, || "members did not send SyncGroup in time".to_owned())
    }
}

pub fn sync_error(error: ErrorCode) -> SyncGroupResponse {
    let mut response = SyncGroupResponse::default();
    response.error_code = error.code();
    response
}

/// Removes fields that the version does not have.
pub(crate) fn adapt_sync_response(mut response: SyncGroupResponse, version: i16) -> SyncGroupResponse {
    if version < PROTOCOL_VERSION {
        response.protocol_type = None;
        response.protocol_name = None;
    }
    response
}
