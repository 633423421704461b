//! Snapshots of groups for the UI and tests.

use std::sync::Arc;

use shore_base::{Collect, Uuid, WallTime};
use shore_wire::records::modern_group::GroupKind;

use super::classic::ClassicGroup;
use super::classic::member::Member;
use super::classic::state::StateName;
use super::config::GroupConfig;
use super::consumer_protocol;
use super::input::ClusterMetadata;
use super::modern::ModernGroup;
use super::shard::Shard;
use super::state_machine::GroupCoordinator;
use super::types::Group;

/// A group as its coordinator sees it, including the writes in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupView {
    pub group: Arc<str>,
    /// The partition of `__consumer_offsets` that holds the group.
    pub partition: i32,
    /// `None` for a classic group.
    pub kind: Option<GroupKind>,
    pub state: StateName,
    /// When the group entered its state.
    pub since: Option<WallTime>,
    /// The generation of a classic group, or the group epoch.
    pub generation: i32,
    /// The group epoch of the target assignment. In a classic group, the generation.
    pub assignment_epoch: i32,
    /// `consumer` for consumers. `None` if the group only commits offsets.
    pub protocol_type: Option<Arc<str>>,
    /// The assignor of this generation.
    pub protocol: Option<Arc<str>>,
    /// The id of the member that computes the assignment. `None` without members.
    pub leader: Option<Arc<str>>,
    /// Ordered by member id.
    pub members: Vec<MemberView>,
    /// How many member ids clients have received but not joined with yet.
    pub pending: u32,
    /// Ordered by topic and partition.
    pub offsets: Vec<OffsetView>,
}

/// A member in a [`GroupView`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberView {
    pub member: Arc<str>,
    pub client_id: Arc<str>,
    pub client_host: Arc<str>,
    /// The `group.instance.id` of a static member.
    pub instance: Option<Arc<str>>,
    pub session_timeout_ms: i32,
    pub rebalance_timeout_ms: i32,
    /// The assignors that the member supports, in order of preference.
    pub protocols: Vec<Arc<str>>,
    /// Topics. Empty unless the group uses the consumer protocol.
    pub subscribed: Vec<Arc<str>>,
    /// Topic and partition. Empty unless the group uses the consumer protocol.
    pub assignment: Vec<(Arc<str>, i32)>,
    /// The target assignment. In a classic group, the same as `assignment`.
    pub target: Vec<(Arc<str>, i32)>,
    /// The member epoch. In a classic group, the generation.
    pub epoch: i32,
    /// Whether the member's JoinGroup request waits for its response.
    pub awaits_join: bool,
    /// Whether the member's SyncGroup request waits for its response.
    pub awaits_sync: bool,
}

/// A committed offset of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetView {
    pub topic: Arc<str>,
    pub partition: i32,
    pub offset: i64,
    /// -1 if the client did not send one.
    pub leader_epoch: i32,
    pub metadata: Arc<str>,
    pub committed_at: WallTime,
}

impl GroupCoordinator {
    /// All groups, by partition and id.
    pub fn view(&self, metadata: &dyn ClusterMetadata) -> Vec<GroupView> {
        let groups =
            self.shards.values().flat_map(|shard| shard.state.groups.latest_values().map(move |it| (shard, it)));
        let views = groups.map(|(shard, group)| match group {
            Group::Classic(group) => shard.view_classic(group, metadata),
            Group::Modern(group) => shard.view_modern(group, &self.fx.config, metadata),
        });
        views.collect()
    }
}

impl Shard {
    /// As in OffsetFetch, a commit counts only once it is replicated, and only while its topic exists.
    fn view_offsets(&self, group: &str, metadata: &dyn ClusterMetadata) -> Vec<OffsetView> {
        let mut offsets = Vec::new();
        for (topic, partitions) in self.state.offsets.of_group(group).into_iter().flatten() {
            let topic_id = metadata.topic_id(topic);
            let current = partitions.iter_committed().filter(|(_, stored)| stored.belongs_to(topic_id));
            offsets.extend(current.map(|(&partition, stored)| OffsetView {
                topic: topic.clone(),
                partition,
                offset: stored.offset,
                leader_epoch: stored.leader_epoch,
                metadata: stored.metadata.clone(),
                committed_at: stored.committed_at,
            }));
        }
        offsets
    }

    fn view_modern(&self, group: &ModernGroup, config: &GroupConfig, metadata: &dyn ClusterMetadata) -> GroupView {
        let named = |partitions: &mut dyn Iterator<Item = &(Uuid, i32)>| {
            let named = partitions.filter_map(|(topic, number)| Some((metadata.topic_name(*topic)?.into(), *number)));
            named.collect_set().into_iter().collect()
        };
        let members = group.members.iter().map(|(id, member)| {
            let subscription = &member.subscription;
            let protocols = subscription.classic.iter().flat_map(|classic| &classic.protocols);
            MemberView {
                member: id.clone(),
                client_id: subscription.client_id.clone(),
                client_host: subscription.client_host.clone(),
                instance: subscription.instance_id.clone(),
                session_timeout_ms: group.session_timeout_ms(member, metadata),
                rebalance_timeout_ms: subscription.rebalance_timeout_ms,
                protocols: protocols.map(|(name, _)| name.clone()).collect(),
                subscribed: group.topics_of(member).cloned().collect_set().into_iter().collect(),
                assignment: named(&mut member.current.owned()),
                target: named(&mut member.target.iter().flatten()),
                epoch: member.current.member_epoch,
                awaits_join: false,
                awaits_sync: false,
            }
        });
        GroupView {
            group: group.id.clone(),
            partition: self.partition,
            kind: Some(group.kind),
            state: group.state(),
            since: None,
            generation: group.epoch.epoch,
            assignment_epoch: group.target_epoch.assignment_epoch,
            protocol_type: Some(group.kind.name().into()),
            protocol: Some(group.assignor(config).into()),
            leader: None,
            members: members.collect(),
            pending: 0,
            offsets: self.view_offsets(&group.id, metadata),
        }
    }

    fn view_classic(&self, group: &ClassicGroup, metadata: &dyn ClusterMetadata) -> GroupView {
        GroupView {
            group: group.id.clone(),
            kind: None,
            partition: self.partition,
            state: group.state.name(),
            since: group.since,
            generation: group.generation,
            assignment_epoch: group.generation,
            protocol_type: group.protocol_type.clone(),
            protocol: group.protocol.clone(),
            leader: group.leader.clone(),
            members: group.members.values().map(|member| member.view(group)).collect(),
            pending: group.pending_joins.len() as u32,
            offsets: self.view_offsets(&group.id, metadata),
        }
    }
}

impl Member {
    fn view(&self, group: &ClassicGroup) -> MemberView {
        let mut subscribed = Vec::new();
        let mut assignment = Vec::new();
        if group.uses_consumer_protocol() {
            // Before the first generation, show the metadata for the member's preferred assignor.
            let offered = self.protocols.first().map(|protocol| &*protocol.name);
            let metadata = self.metadata(group.protocol.as_deref().or(offered));
            let topics = consumer_protocol::subscribed_topics(&metadata).unwrap_or_default();
            subscribed = topics.into_iter().map(Arc::from).collect();
            assignment = consumer_protocol::assigned_partitions(&self.assignment).unwrap_or_default();
        }
        MemberView {
            member: self.id.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            instance: self.instance.clone(),
            session_timeout_ms: self.session_timeout_ms,
            rebalance_timeout_ms: self.rebalance_timeout_ms,
            protocols: self.protocols.iter().map(|protocol| protocol.name.clone()).collect(),
            subscribed,
            target: assignment.clone(),
            assignment,
            epoch: group.generation,
            awaits_join: self.join.is_some(),
            awaits_sync: self.sync.is_some(),
        }
    }
}
