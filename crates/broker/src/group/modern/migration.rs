//! Changes the type of a running group. The first member with the consumer protocol *upgrades* a classic group, and the
//! group is *downgraded* when the last one has gone. The generation and the group epoch continue each other.

use std::sync::Arc;

use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::records::modern_group::{ClassicMember, CurrentAssignment, GroupEpoch, GroupKind, Subscription};

use super::records::emit_changes;
use super::{Draft, ModernMember};
use crate::group::classic::ClassicGroup;
use crate::group::classic::member::{Member, MemberUpdate, Protocol};
use crate::group::classic::state::{GroupState, StateName};
use crate::group::config::GroupConfig;
use crate::group::consumer_protocol::{self, EmbeddedSubscription};
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::ClusterMetadata;
use crate::group::shard::{FollowUp, Proposal, Shard};
use crate::protocol::ResponseError;

impl Draft {
    pub(super) fn upgrade(
        classic: &ClassicGroup,
        config: &GroupConfig,
        metadata: &dyn ClusterMetadata,
    ) -> Result<Self, ResponseError> {
        let mut draft = Self::new(&classic.id, GroupKind::Consumer);
        if classic.members.is_empty() {
            return Ok(draft);
        }
        let refusal = |reason: &str| {
            let message = format!("Cannot upgrade classic group {} to consumer group because {reason}.", classic.id);
            ResponseError::new(ErrorCode::GroupIdNotFound, message)
        };
        if !config.allows_upgrade {
            return Err(refusal("online upgrade is disabled"));
        }
        if !classic.uses_consumer_protocol() {
            return Err(refusal("the group does not use the consumer embedded protocol"));
        }
        if classic.members.len() > config.consumer_max_size {
            return Err(refusal("the group size exceeds the consumer group maximum size"));
        }
        // A client that waits for its first JoinGroup response has no partitions, and may not know its member id.
        for member in classic.members.values().filter(|member| !member.is_new) {
            *draft.edit_member(&member.id) = upgrade_member(classic, member, metadata).map_err(refusal)?;
        }
        // The epoch 0 is reserved for joins.
        let epoch = classic.generation.max(1);
        draft.edit().epoch = GroupEpoch { epoch, metadata_hash: draft.metadata_hash(metadata) };
        draft.edit().target_epoch.assignment_epoch = epoch;
        Ok(draft)
    }

    pub(super) fn can_downgrade(&self, config: &GroupConfig) -> bool {
        config.allows_downgrade
            && (1..=config.max_size).contains(&self.members.len())
            && self.members.values().all(|member| member.is_classic())
    }
}

impl Shard {
    /// Replaces a consumer group by a classic group with the members of `draft`. `removal` says why members have gone,
    /// unless a static member was only replaced.
    pub(super) fn downgrade(
        &mut self,
        fx: &mut Effects,
        draft: &Draft,
        removal: Option<RemovalReason>,
        follow_up: FollowUp,
        metadata: &dyn ClusterMetadata,
    ) {
        let Some(old) = self.state.any_draft(&draft.id) else { return };
        emit_changes(fx, Some(&old), draft, removal.unwrap_or(RemovalReason::Left));
        for id in old.members.keys() {
            self.cancel_timers(fx, &old, id);
        }
        let mut classic = ClassicGroup::new(draft.id.clone(), self.partition, fx.wall);
        classic.state = GroupState::Stable(Default::default());
        classic.generation = draft.epoch.epoch;
        classic.protocol_type = Some(consumer_protocol::TYPE.into());
        for (id, member) in &draft.members {
            classic.insert_member(downgrade_member(id, member, metadata));
        }
        classic.elect_leader_if_missing();
        classic.protocol = classic.select_protocol();
        classic.subscribed = classic.subscribed_topics();
        // The next coordinator must rebalance too, if this one fails first.
        classic.has_partial_assignment = removal.is_some() || draft.state() != StateName::Stable;

        let mut records = old.tombstones();
        records.push(classic.record(|member| member.assignment.clone()));
        self.write_group(fx, &draft.id, Proposal { records, follow_up });
        let Some(created) = self.state.classic_group_mut(&draft.id) else { return };
        *created = classic;
        created.resume(fx);
    }
}

impl ClassicGroup {
    /// Stops the timers and the rebalance of a group that is being upgraded. It remains in case of a rollback.
    pub(super) fn suspend(&mut self, fx: &mut Effects) {
        let mut stored = self.stored_value(|member| member.assignment.clone());
        stored.members.retain(|member| !self.members[member.member_id.as_str()].is_new);
        let members = self.members.clone();
        self.enter(fx, GroupState::Dead);
        self.drop_members(fx, ErrorCode::RebalanceInProgress);
        *self = Self::load(self.id.clone(), self.partition, &stored);
        // The record has only the group's protocol, which is not chosen before the first generation.
        for (id, Member { protocols, rebalance_timeout_ms, session_timeout_ms, .. }) in members {
            self.update_member(&id, MemberUpdate { protocols, rebalance_timeout_ms, session_timeout_ms, join: None });
        }
    }

    /// Continues after the upgrade was rolled back.
    pub fn resume_after_upgrade(&mut self, fx: &mut Effects) {
        if self.is(StateName::Stable) {
            self.resume(fx);
            self.rebalance(fx, || "the upgrade to the consumer protocol could not be stored".to_owned());
        }
    }
}

fn upgrade_member(
    group: &ClassicGroup,
    member: &Member,
    metadata: &dyn ClusterMetadata,
) -> Result<ModernMember, &'static str> {
    const MALFORMED: &str = "the embedded consumer protocol is malformed";
    let protocols = member.protocols.iter().map(|protocol| (protocol.name.clone(), protocol.metadata.clone()));
    let classic = ClassicMember { session_timeout_ms: member.session_timeout_ms, protocols: protocols.collect() };
    let embedded = EmbeddedSubscription::of(&classic, metadata).map_err(|_| MALFORMED)?;
    let (partitions, has_user_data) =
        consumer_protocol::decode_assignment(&member.assignment, metadata).map_err(|_| MALFORMED)?;
    if has_user_data {
        return Err("an unsupported custom assignor is in use. Please refer to the documentation or switch to a \
                    default assignor before re-attempting the upgrade");
    }
    let subscription = Subscription {
        instance_id: member.instance.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        ..embedded.subscription
    };
    let current = CurrentAssignment {
        member_epoch: group.generation,
        previous_member_epoch: group.generation,
        assigned: partitions.iter().map(|partition| (*partition, group.generation)).collect_map(),
        ..CurrentAssignment::default()
    };
    Ok(ModernMember { subscription, target: Some(partitions), current })
}

fn downgrade_member(id: &Arc<str>, member: &ModernMember, metadata: &dyn ClusterMetadata) -> Member {
    let subscription = &member.subscription;
    let classic = subscription.classic.as_ref().expect("only groups of classic members are downgraded");
    Member {
        id: id.clone(),
        instance: subscription.instance_id.clone(),
        client_id: subscription.client_id.clone(),
        client_host: subscription.client_host.clone(),
        rebalance_timeout_ms: subscription.rebalance_timeout_ms,
        session_timeout_ms: classic.session_timeout_ms,
        protocols: classic.protocols.iter().cloned().map(|(name, metadata)| Protocol { name, metadata }).collect(),
        assignment: consumer_protocol::encode_assignment(classic, member.current.owned(), metadata),
        is_new: false,
        join: None,
        sync: None,
        session: None,
    }
}
