//! ConsumerGroupHeartbeat and ShareGroupHeartbeat, with which members join, stay in a group, and leave.

use std::sync::Arc;

use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ShareGroupHeartbeatResponse, StrBytes,
    consumer_group_heartbeat_response,
};
use shore_wire::records::modern_group::{
    CurrentAssignment, GroupKind, PartitionEpochs, Partitions, Subscription, by_topic,
};

use super::timeouts::MemberTimer;
use super::{Draft, JOIN_EPOCH, ModernMember, STATIC_LEAVE_EPOCH};
use crate::group::config::GroupConfig;
use crate::group::copy_string;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::{Caller, ClusterMetadata};
use crate::group::response::GroupResponse;
use crate::group::shard::{FollowUp, Shard};
use crate::group::state_machine::GroupCoordinator;
use crate::group::types::Group;
use crate::pattern::Pattern;
use crate::protocol::{ResponseError, from_wire, text, to_wire};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::share_state::is_share_member_id;

/// A share group's heartbeat has a subset of these fields. A null field has not changed since the last heartbeat.
type Request = ConsumerGroupHeartbeatRequest;

impl GroupCoordinator {
    pub fn modern_heartbeat(
        &mut self,
        caller: &Caller<'_>,
        access: &mut Access,
        kind: GroupKind,
        request: &Request,
        metadata: &dyn ClusterMetadata,
    ) {
        let mut allowed = Ok(());
        for name in request.subscribed_topic_names.iter().flatten() {
            allowed = allowed.and(access.check(Operation::Describe, Resource::topic(name)));
        }
        let result = allowed.map_err(ResponseError::from).and_then(|()| {
            validate(kind, request, caller.version, &self.fx.config, metadata)?;
            let (shard, fx) = self.shard_mut(&request.group_id)?;
            if request.member_epoch < JOIN_EPOCH {
                shard.leave_by_heartbeat(fx, caller, kind, request, metadata)
            } else {
                shard.join_or_stay(fx, caller, access, kind, request, metadata)
            }
        });
        if let Err(error) = result {
            self.fx.respond(caller.request, error_response(kind, &error));
        }
    }
}

impl Shard {
    fn join_or_stay(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        access: &Access,
        kind: GroupKind,
        request: &Request,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ResponseError> {
        let is_joining = request.member_epoch == JOIN_EPOCH;
        let mut draft = self.draft_for_heartbeat(fx, kind, request, metadata)?;
        let id = if request.member_id.is_empty() { fx.new_uuid() } else { copy_string(&request.member_id) };
        let owned = owned_partitions(request);
        draft.check_room(&fx.config, &id)?;
        if is_joining {
            draft.admit(&id, request.instance_id.as_deref(), false)?;
        } else {
            let member = draft.member(&id, request.instance_id.as_deref())?;
            check_epoch(kind, &member.current, request.member_epoch, owned.as_ref())?;
        }

        let before = draft.members[&id].clone();
        let subscription = updated_subscription(kind, &before.subscription, caller, request)?;
        draft.advance_member(fx, &id, subscription, owned.as_ref(), metadata);
        let member = draft.members[&id].clone();
        let needs_check = draft.checked_metadata != Some(metadata.version());
        let mut initialization = None;
        if needs_check {
            // As in Kafka, the response does not reflect these steps yet.
            draft.resolve_regexes(fx.wall, access, metadata);
            initialization = self.plan_initialization(&mut draft, metadata);
        }

        let has_changed = !before.current.assigned.keys().eq(member.current.assigned.keys());
        // A member with the previous epoch has missed a response.
        let is_behind = request.member_epoch != before.current.member_epoch;
        let sends_assignment = is_joining || has_changed || is_behind || is_full(kind, request);
        let response = message!(ConsumerGroupHeartbeatResponse {
            member_id: Some(text(&id)),
            member_epoch: member.current.member_epoch,
            heartbeat_interval_ms: draft.config(metadata, "heartbeat.interval.ms"),
            assignment: sends_assignment.then(|| wire_assignment(&member.current.assigned)),
        });
        let is_unchanged = self.state.any_draft(&draft.id).is_some_and(|old| Arc::ptr_eq(&old.0, &draft.0));
        self.write_draft(fx, &draft, RemovalReason::Left, respond(caller, kind, response));
        if let Some(change) = initialization {
            self.begin_state_change(fx, &draft.id, change, FollowUp::Nothing);
        }
        self.restart_timer(fx, &draft, &id, MemberTimer::Session, metadata);
        if is_joining {
            // The join may have upgraded a classic group, whose members need timers too.
            self.start_missing_timers(fx, &draft, metadata);
        }
        // Each revocation gets the whole rebalance timeout.
        let is_revoking = member.current.state == CurrentAssignment::UNREVOKED;
        if !is_revoking || member.current != before.current {
            self.cancel_timer(fx, &draft, &id, MemberTimer::Rebalance);
        }
        if is_revoking {
            self.ensure_timer(fx, &draft, &id, MemberTimer::Rebalance, metadata);
        }
        // A pending state change can still fail, and a later heartbeat must then plan it again.
        if needs_check && is_unchanged && !self.state.state_changes.contains_key(&draft.id) {
            self.state.set_checked_metadata(&draft.id, Some(metadata.version()));
        }
        Ok(())
    }

    fn draft_for_heartbeat(
        &self,
        fx: &Effects,
        kind: GroupKind,
        request: &Request,
        metadata: &dyn ClusterMetadata,
    ) -> Result<Draft, ResponseError> {
        let id = request.group_id.as_str();
        let is_joining = request.member_epoch == JOIN_EPOCH;
        match self.state.groups.latest(id) {
            // Clients retry after this error.
            _ if is_joining && self.state.has_admin_change(id) => Err(ErrorCode::CoordinatorLoadInProgress.into()),
            None if is_joining => Ok(Draft::new(id, kind)),
            None => {
                let name = if kind == GroupKind::Share { "Share" } else { "Consumer" };
                Err(ResponseError::new(ErrorCode::GroupIdNotFound, format!("{name} group {id} not found.")))
            }
            Some(Group::Classic(classic)) if is_joining && kind == GroupKind::Consumer => {
                Draft::upgrade(classic, &fx.config, metadata)
            }
            Some(_) => self.state.draft(id, kind),
        }
    }

    fn leave_by_heartbeat(
        &mut self,
        fx: &mut Effects,
        caller: &Caller<'_>,
        kind: GroupKind,
        request: &Request,
        metadata: &dyn ClusterMetadata,
    ) -> Result<(), ResponseError> {
        let mut draft = self.state.draft(&request.group_id, kind)?;
        let id = copy_string(&request.member_id);
        draft.member(&id, request.instance_id.as_deref())?;
        let response =
            message!(ConsumerGroupHeartbeatResponse { member_id: Some(text(&id)), member_epoch: request.member_epoch });
        let follow_up = respond(caller, kind, response);
        if request.member_epoch != STATIC_LEAVE_EPOCH {
            self.remove_members(fx, draft, &[id], RemovalReason::Left, follow_up, metadata);
            return Ok(());
        }
        // The member keeps its assignment until its successor joins, or its session times out.
        let current = &mut draft.edit_member(&id).current;
        current.member_epoch = STATIC_LEAVE_EPOCH;
        current.revoking.clear();
        for epoch in current.assigned.values_mut() {
            *epoch = 0;
        }
        self.cancel_timer(fx, &draft, &id, MemberTimer::Rebalance);
        self.write_draft(fx, &draft, RemovalReason::Left, follow_up);
        Ok(())
    }

    /// Removes members. If only classic members remain, the group becomes a classic group.
    pub(super) fn remove_members(
        &mut self,
        fx: &mut Effects,
        mut draft: Draft,
        ids: &[Arc<str>],
        reason: RemovalReason,
        follow_up: FollowUp,
        metadata: &dyn ClusterMetadata,
    ) {
        for id in ids {
            self.cancel_timers(fx, &draft, id);
            draft.edit().members.remove(id);
        }
        if draft.can_downgrade(&fx.config) {
            return self.downgrade(fx, &draft, Some(reason), follow_up, metadata);
        }
        draft.drop_unused_regexes();
        draft.bump_epoch(metadata);
        self.write_draft(fx, &draft, reason, follow_up);
    }
}

impl Draft {
    pub(super) fn check_room(&self, config: &GroupConfig, id: &str) -> Result<(), ResponseError> {
        let max_size = if self.kind == GroupKind::Share { config.share_max_size } else { config.consumer_max_size };
        if self.members.len() < max_size || self.members.contains_key(id) {
            return Ok(());
        }
        let message = format!("The {} group has reached its maximum capacity of {max_size} members.", self.kind.name());
        Err(ResponseError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    /// Adds a member unless it exists. A static member takes over from its predecessor.
    pub(super) fn admit(
        &mut self,
        id: &Arc<str>,
        instance: Option<&str>,
        is_classic: bool,
    ) -> Result<(), ResponseError> {
        let Some((old_id, predecessor)) = instance.and_then(|instance| self.static_member(instance)) else {
            self.edit_member(id);
            return Ok(());
        };
        // Classic members cannot announce that they leave. The same id means that a response was lost.
        let is_released = predecessor.current.member_epoch == STATIC_LEAVE_EPOCH;
        let may_take_over = is_released || is_classic || predecessor.is_classic();
        if old_id != id && (!may_take_over || self.members.contains_key(id)) {
            let instance = instance.unwrap_or_default();
            let message = format!(
                "Static member {id} with instance id {instance} cannot join the group because the instance id is \
                 owned by {old_id} member."
            );
            return Err(ResponseError::new(ErrorCode::UnreleasedInstanceId, message));
        }
        let old_id = old_id.clone();
        let mut member = ModernMember::clone(predecessor);
        member.current.member_epoch = JOIN_EPOCH;
        member.current.previous_member_epoch = JOIN_EPOCH;
        self.edit().members.remove(&old_id);
        *self.edit_member(id) = member;
        Ok(())
    }
}

fn validate(
    kind: GroupKind,
    request: &Request,
    version: i16,
    config: &GroupConfig,
    metadata: &dyn ClusterMetadata,
) -> Result<(), ResponseError> {
    if !metadata.supports(kind) {
        return Err(ErrorCode::UnsupportedVersion.into());
    }
    let is_blank = |text: &StrBytes| text.trim().is_empty();
    let epoch = request.member_epoch;
    let is_share = kind == GroupKind::Share;
    if is_share && !is_share_member_id(&request.member_id) {
        return Err(ErrorCode::InvalidRequest.into());
    }
    let joins_consumers = epoch == JOIN_EPOCH && !is_share;
    let needs_member_id = version >= 1 || epoch > JOIN_EPOCH || epoch == -1;
    let topics = request.subscribed_topic_names.as_ref();
    let problems = [
        (needs_member_id && is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (request.instance_id.as_ref().is_some_and(is_blank), "InstanceId can't be empty."),
        (request.rack_id.as_ref().is_some_and(is_blank), "RackId can't be empty."),
        (
            joins_consumers && request.rebalance_timeout_ms == -1,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (
            joins_consumers && !request.topic_partitions.as_ref().is_some_and(Vec::is_empty),
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            joins_consumers && topics.is_none() && request.subscribed_topic_regex.is_none(),
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
        (
            is_share && epoch == JOIN_EPOCH && topics.is_none_or(Vec::is_empty),
            "SubscribedTopicNames must be set in first request.",
        ),
        (epoch < STATIC_LEAVE_EPOCH || (is_share && epoch == STATIC_LEAVE_EPOCH), "MemberEpoch is invalid."),
        (epoch == STATIC_LEAVE_EPOCH && request.instance_id.is_none(), "InstanceId can't be null."),
    ];
    if let Some((_, message)) = problems.into_iter().find(|(occurs, _)| *occurs) {
        return Err(ResponseError::new(ErrorCode::InvalidRequest, message));
    }
    if let Some(name) = request.server_assignor.as_deref().filter(|name| !config.assignors.contains(name)) {
        let supported = config.assignors.join(", ");
        let message = format!("ServerAssignor {name} is not supported. Supported assignors: {supported}.");
        return Err(ResponseError::new(ErrorCode::UnsupportedAssignor, message));
    }
    Ok(())
}

/// A member that has missed a response still has its previous epoch, and no partitions that it should have given up.
fn check_epoch(
    kind: GroupKind,
    current: &CurrentAssignment,
    epoch: i32,
    owned: Option<&Partitions>,
) -> Result<(), ResponseError> {
    let CurrentAssignment { member_epoch, previous_member_epoch, assigned, .. } = current;
    let is_behind = epoch < *member_epoch;
    let owns_only_assigned =
        || owned.is_some_and(|owned| owned.iter().all(|partition| assigned.contains_key(partition)));
    let has_previous_epoch = is_behind && epoch == *previous_member_epoch;
    if epoch == *member_epoch || (has_previous_epoch && (kind == GroupKind::Share || owns_only_assigned())) {
        return Ok(());
    }
    let comparison = if is_behind { "smaller" } else { "greater" };
    let mut message = format!(
        "The {} group member has a {comparison} member epoch ({epoch}) than the one known by the group coordinator \
         ({member_epoch})",
        kind.name()
    );
    if is_behind && kind == GroupKind::Share {
        message += &format!(", and it does not match the previous member epoch ({previous_member_epoch})");
    }
    message += ". The member must abandon all its partitions and rejoin.";
    Err(ResponseError::new(ErrorCode::FencedMemberEpoch, message))
}

fn updated_subscription(
    kind: GroupKind,
    old: &Subscription,
    caller: &Caller<'_>,
    request: &Request,
) -> Result<Subscription, ResponseError> {
    let update = |new: &Option<StrBytes>, old: &Option<Arc<str>>| new.as_ref().map(copy_string).or_else(|| old.clone());
    let topics = request.subscribed_topic_names.as_ref().map(|names| names.iter().map(copy_string).collect_set());
    let timeout = Some(request.rebalance_timeout_ms).filter(|timeout| *timeout != -1);
    let regex = update(&request.subscribed_topic_regex, &old.regex);
    let subscription = Subscription {
        instance_id: update(&request.instance_id, &old.instance_id),
        rack_id: update(&request.rack_id, &old.rack_id),
        client_id: caller.client_id.into(),
        client_host: caller.java_host(),
        topics: topics.unwrap_or_else(|| old.topics.clone()),
        regex: (kind == GroupKind::Consumer).then(|| regex.unwrap_or_default()),
        rebalance_timeout_ms: timeout.unwrap_or(old.rebalance_timeout_ms),
        server_assignor: update(&request.server_assignor, &old.server_assignor),
        classic: None,
    };
    let new_regex = subscription.pattern().filter(|regex| Some(*regex) != old.pattern());
    if let Some(regex) = new_regex.filter(|regex| Pattern::compile(regex).is_err()) {
        let message = format!("SubscribedTopicRegex `{regex}` is not a valid regular expression.");
        return Err(ResponseError::new(ErrorCode::InvalidRegularExpression, message));
    }
    Ok(subscription)
}

/// A client sends all fields after an error, when it cannot know what the coordinator has told it.
fn is_full(kind: GroupKind, request: &Request) -> bool {
    let has_subscription = request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let has_other_fields = request.rebalance_timeout_ms != -1 && request.topic_partitions.is_some();
    has_subscription && (kind == GroupKind::Share || has_other_fields)
}

fn owned_partitions(request: &Request) -> Option<Partitions> {
    let topics = request.topic_partitions.as_ref()?.iter();
    Some(
        topics
            .flat_map(|topic| topic.partitions.iter().map(|number| (from_wire(topic.topic_id), *number)))
            .collect_set(),
    )
}

fn wire_assignment(assigned: &PartitionEpochs) -> consumer_group_heartbeat_response::Assignment {
    use shore_wire::messages::consumer_group_heartbeat_response::{Assignment, TopicPartitions};
    let topics = by_topic(assigned.keys().copied()).into_iter();
    let topics = topics.map(|(id, partitions)| message!(TopicPartitions { topic_id: to_wire(id), partitions }));
    message!(Assignment { topic_partitions: topics.collect() })
}

fn respond(caller: &Caller<'_>, kind: GroupKind, response: ConsumerGroupHeartbeatResponse) -> FollowUp {
    let on_failure = |response, error: ErrorCode| match response {
        GroupResponse::ShareHeartbeat(_) => error_response(GroupKind::Share, &error.into()),
        _ => error_response(GroupKind::Consumer, &error.into()),
    };
    FollowUp::Respond { request: caller.request, response: response_of_kind(kind, response), on_failure }
}

fn error_response(kind: GroupKind, error: &ResponseError) -> GroupResponse {
    let error_message = error.message.clone();
    response_of_kind(kind, message!(ConsumerGroupHeartbeatResponse { error_code: error.code.code(), error_message }))
}

fn response_of_kind(kind: GroupKind, response: ConsumerGroupHeartbeatResponse) -> GroupResponse {
    use shore_wire::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
    if kind == GroupKind::Consumer {
        return GroupResponse::ConsumerHeartbeat(response);
    }
    let assignment = response.assignment.map(|assignment| {
        let topics = assignment.topic_partitions.into_iter();
        let topics = topics.map(|it| message!(TopicPartitions { topic_id: it.topic_id, partitions: it.partitions }));
        message!(Assignment { topic_partitions: topics.collect() })
    });
    GroupResponse::ShareHeartbeat(message!(ShareGroupHeartbeatResponse {
        error_code: response.error_code,
        error_message: response.error_message,
        member_id: response.member_id,
        member_epoch: response.member_epoch,
        heartbeat_interval_ms: response.heartbeat_interval_ms,
        assignment,
    }))
}
