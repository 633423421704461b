//! JoinGroup.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::messages::join_group_response::JoinGroupResponseMember;
use shore_wire::messages::{JoinGroupRequest, JoinGroupResponse, StrBytes};
use shore_wire::records::modern_group::GroupKind;

use super::ClassicGroup;
use super::member::{Member, MemberUpdate, Protocol, Waiting};
use super::state::GroupState;
use crate::group::copy_string;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::modern::Draft;
use crate::group::shard::{FollowUp, Proposal, Shard};
use crate::group::state_machine::GroupCoordinator;
use crate::group::timer::{GroupTimer, millis};

/// The session timeout while the first JoinGroup request of a member waits. The client has no member id yet and cannot
/// send heartbeats, so the usual timeout would remove it.
const NEW_MEMBER_JOIN_TIMEOUT: Duration = Duration::from_secs(300);

/// From this version on, a dynamic member without a member id gets an id and has to join again with it.
pub const KNOWN_MEMBER_ID_VERSION: i16 = 4;

impl GroupCoordinator {
    pub fn join_group(&mut self, caller: &Caller<'_>, request: &JoinGroupRequest, metadata: &dyn ClusterMetadata) {
        let waiting = Waiting::of(caller);
        let config = &self.fx.config;
        let timeouts = config.min_session_timeout_ms..=config.max_session_timeout_ms;
        if request.group_id.is_empty() {
            return self.fx.respond_join(waiting, join_error(&request.member_id, ErrorCode::InvalidGroupId));
        }
        if !timeouts.contains(&request.session_timeout_ms) {
            return self.fx.respond_join(waiting, join_error(&request.member_id, ErrorCode::InvalidSessionTimeout));
        }
        match self.shard_mut(&request.group_id) {
            Ok((shard, fx)) => shard.join(fx, caller, request, metadata),
            Err(error) => self.fx.respond_join(waiting, join_error("", error)),
        }
    }
}

impl Shard {
    fn join(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        metadata: &dyn ClusterMetadata,
    ) {
        // An empty consumer group becomes a classic one.
        let keeps_type = |draft: &Draft| draft.kind == GroupKind::Share || !draft.members.is_empty();
        if let Some(draft) = self.state.any_draft(&request.group_id).filter(keeps_type) {
            if let Err(error) = self.join_modern(fx, caller, draft, request, metadata) {
                fx.respond_join(Waiting::of(caller), join_error("", error.code));
            }
        } else if let Some(group) = self.state.classic_group_mut(&request.group_id) {
            if let Some(proposal) = group.join(fx, caller, request) {
                self.propose(fx, proposal);
            }
        } else if request.member_id.is_empty() {
            self.create_and_join(fx, caller, request);
        } else {
            fx.respond_join(Waiting::of(caller), join_error(&request.member_id, ErrorCode::UnknownMemberId));
        }
    }

    /// Creates a group and joins it. The record has an empty group: the first rebalance is only in memory until it
    /// completes.
    fn create_and_join(&mut self, fx: &mut Effects, caller: &Caller<'_>, request: &JoinGroupRequest) {
        let mut group = ClassicGroup::new(copy_string(&request.group_id), self.partition, fx.wall);
        let creation = Proposal { records: vec![group.record(|_| Bytes::new())], follow_up: FollowUp::Nothing };
        let mut proposal = group.join(fx, caller, request).unwrap_or(creation);
        if let Some(replaced) = self.state.groups.latest(&group.id) {
            proposal.records.splice(..0, replaced.tombstones());
        }
        self.propose(fx, proposal);
        match self.state.classic_group_mut(&request.group_id) {
            Some(created) => *created = group,
            None => group.close(fx, ErrorCode::UnknownServerError, "the group id is too long for a record"),
        }
    }
}

impl ClassicGroup {
    fn join(&mut self, fx: &mut Effects, caller: &Caller<'_>, request: &JoinGroupRequest) -> Option<Proposal> {
        let member_id = request.member_id.as_str();
        let waiting = Waiting::of(caller);
        if !self.has_room_for(member_id, fx.config.max_size) {
            self.remove_member(fx, member_id, RemovalReason::GroupTooLarge);
            fx.respond_join(waiting, join_error("", ErrorCode::GroupMaxSizeReached));
            return None;
        }
        if !self.supports(&request.protocol_type, request.protocols.iter().map(|protocol| protocol.name.as_str())) {
            fx.respond_join(waiting, join_error(member_id, ErrorCode::InconsistentGroupProtocol));
            return None;
        }
        if member_id.is_empty() {
            self.join_new(fx, caller, request)
        } else if self.pending_joins.contains_key(member_id) {
            if request.group_instance_id.is_some() {
                // A static member does not get an id before it joins.
                fx.respond_join(waiting, join_error("", ErrorCode::UnknownServerError));
                return None;
            }
            self.add_and_rebalance(fx, caller, request, Arc::from(member_id))
        } else {
            self.join_existing(fx, caller, request)
        }
    }

    /// Applies `group.max.size`. During a rebalance only members that have already rejoined count, so the last ones to
    /// rejoin are rejected. At other times all members count.
    fn has_room_for(&self, member: &str, max_size: usize) -> bool {
        match self.state {
            GroupState::Empty | GroupState::Dead => true,
            GroupState::PreparingRebalance { .. } => {
                self.members.get(member).is_some_and(|member| member.join.is_some()) || self.awaiting_join < max_size
            }
            GroupState::CompletingRebalance(_) | GroupState::Stable(_) => {
                self.members.contains_key(member) || self.members.len() < max_size
            }
        }
    }

    fn join_new(&mut self, fx: &mut Effects, caller: &Caller<'_>, request: &JoinGroupRequest) -> Option<Proposal> {
        let instance = request.group_instance_id.as_deref();
        let id = fx.new_member_id(instance.unwrap_or(caller.client_id));
        if let Some(instance) = instance {
            if self.static_members.contains_key(instance) {
                return self.rejoin_static(fx, caller, request, instance, &id);
            }
        } else if caller.version >= KNOWN_MEMBER_ID_VERSION {
            let timer = self.timer(GroupTimer::Session { member: id.clone() });
            let timer = fx.timers.set(fx.now + millis(request.session_timeout_ms), timer);
            fx.respond_join(Waiting::of(caller), join_error(&id, ErrorCode::MemberIdRequired));
            self.pending_joins.insert(id, Some(timer));
            return None;
        }
        self.add_and_rebalance(fx, caller, request, id)
    }

    fn join_existing(&mut self, fx: &mut Effects, caller: &Caller<'_>, request: &JoinGroupRequest) -> Option<Proposal> {
        let id = request.member_id.as_str();
        let waiting = Waiting::of(caller);
        if let Err(error) = self.validate_member(id, request.group_instance_id.as_deref()) {
            fx.respond_join(waiting, join_error(id, error));
            return None;
        }
        let unchanged = self.members.get(id).is_some_and(|member| member.has_protocols(&request.protocols));
        let needs_rebalance = match self.state {
            GroupState::PreparingRebalance { .. } => true,
            // A member with unchanged metadata is retrying because it missed the response.
            GroupState::CompletingRebalance(_) => !unchanged,
            // A leader rejoins when something outside of its metadata changed, such as the number of partitions.
            GroupState::Stable(_) => !unchanged || self.is_leader(id),
            GroupState::Empty | GroupState::Dead => unreachable!("a group without members has no valid member"),
        };
        if needs_rebalance {
            self.update_member(id, MemberUpdate::new(request, waiting));
            return self.rebalance(fx, || format!("member {id} joined again: {}", reason(request)));
        }
        let response = self.join_response(id);
        fx.respond_join(waiting, response);
        None
    }

    fn add_and_rebalance(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        request: &JoinGroupRequest,
        id: Arc<str>,
    ) -> Option<Proposal> {
        if self.members.is_empty() {
            self.protocol_type = Some(Arc::from(request.protocol_type.as_str()));
        }
        if let GroupState::PreparingRebalance { initial: Some(delay), .. } = &mut self.state {
            delay.member_added = true;
        }
        let member = Member {
            id: id.clone(),
            instance: request.group_instance_id.as_deref().map(Arc::from),
            client_id: Arc::from(caller.client_id),
            client_host: caller.java_host(),
            rebalance_timeout_ms: request.rebalance_timeout_ms,
            session_timeout_ms: request.session_timeout_ms,
            protocols: Protocol::copy_all(&request.protocols),
            assignment: Bytes::new(),
            is_new: true,
            join: Some(Waiting::of(caller)),
            sync: None,
            session: None,
        };
        self.add_member(fx, member);
        self.reset_session_to(fx, id.clone(), NEW_MEMBER_JOIN_TIMEOUT);
        self.rebalance(fx, || format!("member {id} joined: {}", reason(request)))
    }

    /// Responds to a member's JoinGroup request, if one is waiting.
    pub fn complete_join(&mut self, fx: &mut Effects, id: &str, response: JoinGroupResponse) {
        let Some(member) = self.members.get_mut(id) else { return };
        if let Some(waiting) = member.join.take() {
            self.awaiting_join -= 1;
            fx.respond_join(waiting, response);
        }
    }

    /// The JoinGroup response for this generation. Only the leader gets the list of members.
    pub fn join_response(&self, member: &str) -> JoinGroupResponse {
        let mut response = JoinGroupResponse::default();
        response.generation_id = self.generation;
        response.protocol_type = self.protocol_type.as_deref().map(StrBytes::from);
        response.protocol_name = self.protocol.as_deref().map(StrBytes::from);
        response.leader = self.leader.as_deref().unwrap_or_default().into();
        response.member_id = member.into();
        if self.is_leader(member) {
            response.members = self.join_members();
        }
        response
    }

    fn join_members(&self) -> Vec<JoinGroupResponseMember> {
        let response_member = |member: &Member| {
            let mut response = JoinGroupResponseMember::default();
            response.member_id = (&*member.id).into();
            response.group_instance_id = member.instance.as_deref().map(StrBytes::from);
            response.metadata = member.metadata(self.protocol.as_deref());
            response
        };
        self.members.values().map(response_member).collect()
    }
}

/// The reason that the client sent, for events.
pub fn reason(request: &JoinGroupRequest) -> &str {
    request.reason.as_deref().filter(|reason| !reason.is_empty()).unwrap_or("no reason given")
}

pub fn join_error(member: &str, error: ErrorCode) -> JoinGroupResponse {
    let mut response = JoinGroupResponse::default();
    response.error_code = error.code();
    response.generation_id = -1;
    response.member_id = member.into();
    response
}

/// Removes fields that the version does not have.
pub(crate) fn adapt_join_response(mut response: JoinGroupResponse, version: i16) -> JoinGroupResponse {
    if version < 9 {
        response.skip_assignment = false;
    }
    if version >= 7 {
        response.protocol_name = response.protocol_name.filter(|name| !name.is_empty());
    } else {
        response.protocol_type = None;
        response.protocol_name.get_or_insert_default();
    }
    if version < 5 {
        for member in &mut response.members {
            member.group_instance_id = None;
        }
    }
    response
}
