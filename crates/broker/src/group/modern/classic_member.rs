//! Serves classic clients in a consumer group. JoinGroup acts as a heartbeat that reports the owned partitions,
//! SyncGroup returns the current assignment, and the generation is the member epoch. No member is the leader.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest, SyncGroupResponse,
};
use shore_wire::records::modern_group::{ClassicMember, CurrentAssignment, GroupKind, Subscription};

use super::timeouts::MemberTimer;
use super::{Draft, ModernGroup, ModernMember};
use crate::group::classic::join::{KNOWN_MEMBER_ID_VERSION, join_error};
use crate::group::classic::member::{Protocol, Waiting};
use crate::group::consumer_protocol::{self, EmbeddedSubscription};
use crate::group::copy_string;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::shard::{FollowUp, Shard};
use crate::protocol::{ResponseError, text};

impl Shard {
    pub fn join_modern(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        mut draft: Draft,
        request: &JoinGroupRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ResponseError> {
        if draft.kind == GroupKind::Share || !(fx.config.allows_upgrade || fx.config.allows_downgrade) {
            return Err(ErrorCode::InconsistentGroupProtocol.into());
        }
        let is_new = request.member_id.is_empty();
        let id = if is_new { fx.new_uuid() } else { copy_string(&request.member_id) };
        let instance = request.group_instance_id.as_deref();
        draft.check_room(&fx.config, &id)?;
        if !draft.supports_protocols_of(request) {
            return Err(ErrorCode::InconsistentGroupProtocol.into());
        }
        if is_new && instance.is_none() && caller.version >= KNOWN_MEMBER_ID_VERSION {
            fx.respond_join(Waiting::of(caller), join_error(&id, ErrorCode::MemberIdRequired));
            return Ok(());
        }
        if is_new || instance.is_none() {
            draft.admit(&id, instance, true)?;
        } else {
            draft.member(&id, instance)?;
        }

        let protocols = Protocol::copy_all(&request.protocols).into_iter().map(|it| (it.name, it.metadata)).collect();
        let classic = ClassicMember { session_timeout_ms: request.session_timeout_ms, protocols };
        let embedded = EmbeddedSubscription::of(&classic, metadata).map_err(|_| ErrorCode::UnknownServerError)?;
        let subscription = Subscription {
            instance_id: instance.map(Arc::from),
            client_id: caller.client_id.into(),
            client_host: caller.java_host(),
            rebalance_timeout_ms: request.rebalance_timeout_ms,
            ..embedded.subscription
        };
        draft.advance_member(fx, &id, subscription, Some(&embedded.owned), metadata);

        let response = message!(JoinGroupResponse {
            member_id: text(&id),
            generation_id: draft.members[&id].current.member_epoch,
            protocol_type: Some(consumer_protocol::TYPE.into()),
            protocol_name: request.protocols.first().map(|protocol| protocol.name.clone()),
        });
        let follow_up = FollowUp::Join(Waiting::of(caller), response);
        if draft.can_downgrade(&fx.config) {
            self.downgrade(fx, &draft, None, follow_up, metadata);
        } else {
            self.cancel_timer(fx, &draft, &id, MemberTimer::Rebalance);
            self.restart_timer(fx, &draft, &id, MemberTimer::Session, metadata);
            self.restart_timer(fx, &draft, &id, MemberTimer::Sync, metadata);
            self.write_draft(fx, &draft, RemovalReason::Left, follow_up);
        }
        Ok(())
    }

    pub fn sync_modern(
        &mut self,
        fx: &mut Effects,
        group: &ModernGroup,
        request: &SyncGroupRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Result<SyncGroupResponse, ErrorCode> {
        let id = copy_string(&request.member_id);
        let (member, classic) =
            group.classic_member(&id, request.group_instance_id.as_deref(), request.generation_id)?;
        let protocol = classic.protocols.first().map(|(name, _)| &**name);
        let has_other_type = request.protocol_type.as_deref().is_some_and(|name| name != consumer_protocol::TYPE);
        if has_other_type || request.protocol_name.as_deref().is_some_and(|name| Some(name) != protocol) {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let is_behind = member.current.member_epoch < group.target_epoch.assignment_epoch;
        if is_behind && member.current.state != CurrentAssignment::UNREVOKED {
            self.ensure_timer(fx, group, &id, MemberTimer::Rebalance, metadata);
            return Err(ErrorCode::RebalanceInProgress);
        }
        self.cancel_timer(fx, group, &id, MemberTimer::Sync);
        self.restart_timer(fx, group, &id, MemberTimer::Session, metadata);
        Ok(message!(SyncGroupResponse {
            protocol_type: request.protocol_type.clone(),
            protocol_name: request.protocol_name.clone(),
            assignment: consumer_protocol::encode_assignment(classic, member.current.assigned.keys(), metadata),
        }))
    }

    pub fn heartbeat_modern(
        &mut self,
        fx: &mut Effects,
        group: &ModernGroup,
        request: &HeartbeatRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ErrorCode> {
        let id = copy_string(&request.member_id);
        let (member, _) = group.classic_member(&id, request.group_instance_id.as_deref(), request.generation_id)?;
        self.restart_timer(fx, group, &id, MemberTimer::Session, metadata);
        let can_progress = match member.current.state {
            _ if member.current.member_epoch < group.target_epoch.assignment_epoch => true,
            CurrentAssignment::UNRELEASED => member.target.iter().all(|it| group.owned_by_others(&id, it).is_empty()),
            state => state == CurrentAssignment::UNREVOKED,
        };
        // If the migration policy forbids a downgrade, nothing but a join computes the next target assignment.
        let must_assign = group.needs_target() && group.members.values().all(|member| member.is_classic());
        if !can_progress && !must_assign {
            return Ok(());
        }
        self.ensure_timer(fx, group, &id, MemberTimer::Rebalance, metadata);
        Err(ErrorCode::RebalanceInProgress)
    }

    /// Removes members of either protocol, and returns a result for each. Admin clients send only the instance id.
    pub fn leave_modern(
        &mut self,
        fx: &mut Effects,
        draft: Draft,
        request: &LeaveGroupRequest,
        metadata: &dyn ClusterMetadata,
    ) -> Vec<Result<(), ErrorCode>> {
        let found = request.members.iter().map(|member| match member.group_instance_id.as_deref() {
            Some(instance) if member.member_id.is_empty() => {
                draft.static_member(instance).map(|(id, _)| id.clone()).ok_or(ErrorCode::UnknownMemberId)
            }
            instance => match draft.member(&member.member_id, instance) {
                Ok(_) => Ok(copy_string(&member.member_id)),
                Err(error) => Err(error.code),
            },
        });
        let found: Vec<_> = found.collect();
        let ids: Vec<_> = found.iter().flatten().cloned().collect();
        if !ids.is_empty() {
            self.remove_members(fx, draft, &ids, RemovalReason::Left, FollowUp::Nothing, metadata);
        }
        found.into_iter().map(|result| result.map(|_| ())).collect()
    }
}

impl ModernGroup {
    fn classic_member(
        &self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
    ) -> Result<(&ModernMember, &ClassicMember), ErrorCode> {
        let member = self.member(id, instance).map_err(|error| error.code)?;
        let classic = member.subscription.classic.as_ref().ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.member_epoch == generation {
            Ok((member, classic))
        } else {
            Err(ErrorCode::IllegalGeneration)
        }
    }

    /// The classic members need a common assignor in case of a downgrade.
    fn supports_protocols_of(&self, request: &JoinGroupRequest) -> bool {
        let mut common: BTreeSet<&str> = request.protocols.iter().map(|protocol| protocol.name.as_str()).collect_set();
        for classic in self.members.values().filter_map(|member| member.subscription.classic.as_ref()) {
            common =
                classic.protocols.iter().map(|(name, _)| &**name).filter(|name| common.contains(name)).collect_set();
        }
        request.protocol_type.as_str() == consumer_protocol::TYPE && !common.is_empty()
    }
}
