//! Decides when a group gets a new epoch and a new target assignment.

use std::collections::BTreeSet;
use std::sync::Arc;

use shore_base::{Collect, WallTime};
use shore_wire::records::modern_group::{GroupEpoch, GroupKind, Partitions, ResolvedRegex, Subscription, TargetEpoch};
use twox_hash::XxHash3_64;

use super::assignor::{Subscriber, assign};
use super::{Draft, ModernGroup};
use crate::group::config::GroupConfig;
use crate::group::effects::Effects;
use crate::group::event::RemovalReason;
use crate::group::input::ClusterMetadata;
use crate::group::shard::{FollowUp, Groups, Shard};
use crate::group::types::Group;
use crate::pattern::Pattern;
use crate::security::authorizer::{Access, Operation, Resource};

impl Draft {
    /// Stores a member's subscription, updates the target assignment if necessary, and moves the member towards it.
    /// `owned` has the partitions that the member says it has.
    pub(super) fn advance_member(
        &mut self,
        fx: &Effects,
        id: &str,
        subscription: Subscription,
        owned: Option<&Partitions>,
        metadata: &dyn ClusterMetadata,
    ) {
        let old = &self.members[id].subscription;
        let has_new_topics = old.topics != subscription.topics;
        let has_new_regex = old.pattern() != subscription.pattern();
        let is_resolved = subscription.pattern().is_none_or(|regex| self.regexes.contains_key(regex));
        // The first expression of a member changes nothing until it is resolved.
        let has_new_matches = has_new_regex && (is_resolved || old.pattern().is_some());
        if *old != subscription {
            self.edit_member(id).subscription = subscription;
            self.edit().checked_metadata = None;
            self.drop_unused_regexes();
        }
        if has_new_topics || has_new_matches || self.has_outdated_partitions(metadata) {
            self.bump_epoch(metadata);
        }
        if self.needs_target() && self.is_target_due(fx.wall, metadata) {
            self.compute_target(fx, metadata);
        }
        self.reconcile(id, owned, has_new_topics || has_new_regex, metadata);
    }

    pub(super) fn bump_epoch(&mut self, metadata: &dyn ClusterMetadata) {
        let epoch = self.epoch.epoch.saturating_add(1);
        self.edit().epoch = GroupEpoch { epoch, metadata_hash: self.metadata_hash(metadata) };
    }

    /// Matches the members' regular expressions against the topics. As in Kafka, a topic matches only if the sender
    /// of the heartbeat may describe it.
    pub(super) fn resolve_regexes(&mut self, now: WallTime, access: &Access, metadata: &dyn ClusterMetadata) {
        let mut has_changed = false;
        for regex in self.used_regexes() {
            // An expression that Apache Kafka has stored, and that we do not support, keeps its topics.
            let Ok(pattern) = Pattern::compile(&regex) else { continue };
            let old = self.regexes.get(&regex);
            // Otherwise members with different permissions would replace each other's topics without end.
            if old.is_some_and(|old| old.version == metadata.version()) {
                continue;
            }
            let is_match =
                |name: &Arc<str>| pattern.matches(name) && access.allows(Operation::Describe, Resource::topic(name));
            let topics: BTreeSet<_> = metadata.topic_names().into_iter().filter(is_match).collect_set();
            if old.is_none_or(|old| old.topics != topics) {
                has_changed |= old.is_some() || !topics.is_empty();
                let resolved = ResolvedRegex { topics, version: metadata.version(), timestamp: now.as_millis() };
                self.edit().regexes.insert(regex, resolved);
            }
        }
        if has_changed {
            self.bump_epoch(metadata);
        }
    }

    pub(super) fn drop_unused_regexes(&mut self) {
        let used = self.used_regexes();
        self.edit().regexes.retain(|regex, _| used.contains(regex));
    }

    fn compute_target(&mut self, fx: &Effects, metadata: &dyn ClusterMetadata) {
        let subscribers = self.members.values().map(|member| Subscriber {
            instance: member.subscription.instance_id.clone(),
            topics: self.topic_ids_of(member, metadata),
            partitions: member.target.clone().unwrap_or_default(),
        });
        let mut subscribers: Vec<_> = subscribers.collect();
        assign(self.assignor(&fx.config), &mut subscribers, &self.assignable_partitions(metadata));
        let group = self.edit();
        for (member, subscriber) in group.members.values_mut().zip(subscribers) {
            if member.target.as_ref() != Some(&subscriber.partitions) {
                Arc::make_mut(member).target = Some(subscriber.partitions);
            }
        }
        group.target_epoch =
            TargetEpoch { assignment_epoch: group.epoch.epoch, assignment_timestamp: fx.wall.as_millis() };
    }
}

impl ModernGroup {
    /// The assignor that most members ask for. The order of `group.consumer.assignors` breaks a tie.
    pub fn assignor(&self, config: &GroupConfig) -> &'static str {
        if self.kind == GroupKind::Share {
            return "simple";
        }
        let choices = || self.members.values().filter_map(|member| member.subscription.server_assignor.as_deref());
        let votes = |name: &&str| choices().filter(|choice| choice == name).count();
        config.assignors.iter().copied().rev().max_by_key(votes).unwrap_or("uniform")
    }

    /// A numeric group config. `name` lacks the prefix for the type of the group.
    pub fn config(&self, metadata: &dyn ClusterMetadata, name: &str) -> i32 {
        metadata.group_number(&self.id, &format!("{}.{name}", self.kind.name()))
    }

    pub(super) fn subscribed_partitions(&self, metadata: &dyn ClusterMetadata) -> Partitions {
        let topics = self.subscribed_topics().into_iter().filter_map(|name| metadata.topic_id(name));
        topics.flat_map(|topic| (0..metadata.partition_count(topic)).map(move |number| (topic, number))).collect_set()
    }

    fn assignable_partitions(&self, metadata: &dyn ClusterMetadata) -> Partitions {
        let mut partitions = self.subscribed_partitions(metadata);
        if self.kind == GroupKind::Share {
            partitions.retain(|partition| self.share_topics.initialized.contains(partition));
        }
        partitions
    }

    /// Whether the partitions to assign have changed since the group got its epoch.
    fn has_outdated_partitions(&self, metadata: &dyn ClusterMetadata) -> bool {
        if self.checked_metadata == Some(metadata.version()) {
            return false;
        }
        let has_unassigned = || {
            let targets = self.members.values().filter_map(|member| member.target.as_ref());
            !self.assignable_partitions(metadata).is_subset(&targets.flatten().copied().collect_set())
        };
        // Partitions lack a member after they were initialized, or if a classic group was upgraded during a rebalance.
        self.metadata_hash(metadata) != self.epoch.metadata_hash || (!self.needs_target() && has_unassigned())
    }

    fn is_target_due(&self, now: WallTime, metadata: &dyn ClusterMetadata) -> bool {
        let last = self.target_epoch.assignment_timestamp;
        let interval = i64::from(self.config(metadata, "assignment.interval.ms"));
        // The clock of the previous coordinator may have been ahead.
        last == 0 || !(0..interval).contains(&now.as_millis().saturating_sub(last))
    }

    fn used_regexes(&self) -> BTreeSet<Arc<str>> {
        self.members.values().filter_map(|member| member.subscription.pattern()).cloned().collect_set()
    }

    /// The same hash as Apache Kafka's, so that neither rebalances a group that the other has stored.
    pub(super) fn metadata_hash(&self, metadata: &dyn ClusterMetadata) -> i64 {
        let hashes = self.subscribed_topics().into_iter().filter_map(|name| topic_hash(name, metadata));
        let bytes: Vec<u8> = hashes.flat_map(u64::to_le_bytes).collect();
        if bytes.is_empty() { 0 } else { XxHash3_64::oneshot(&bytes) as i64 }
    }
}

impl Groups {
    pub(super) fn set_checked_metadata(&mut self, id: &str, version: Option<i64>) {
        if let Some(Group::Modern(group)) = self.groups.latest_mut(id) {
            Arc::make_mut(group).checked_metadata = version;
        }
    }
}

impl Shard {
    /// Starts a new epoch although nothing has changed.
    pub fn force_epoch(&mut self, fx: &mut Effects, mut draft: Draft) {
        draft.edit().epoch.epoch = draft.epoch.epoch.saturating_add(1);
        self.write_draft(fx, &draft, RemovalReason::Left, FollowUp::Nothing);
    }
}

fn topic_hash(name: &str, metadata: &dyn ClusterMetadata) -> Option<u64> {
    const FORMAT_VERSION: u8 = 0;
    let length = |text: &str| (text.encode_utf16().count() as u32).to_le_bytes();
    let add_string = |bytes: &mut Vec<u8>, text: &str| {
        bytes.extend(text.encode_utf16().flat_map(u16::to_le_bytes));
        bytes.extend(length(text));
    };
    let id = metadata.topic_id(name)?;
    let count = metadata.partition_count(id);
    let mut bytes = vec![FORMAT_VERSION];
    bytes.extend(id.0.chunks(8).flat_map(|half| half.iter().rev()));
    add_string(&mut bytes, name);
    bytes.extend(count.to_le_bytes());
    for partition in 0..count {
        bytes.extend(partition.to_le_bytes());
        for rack in metadata.racks(id, partition) {
            bytes.extend(length(rack));
            add_string(&mut bytes, rack);
        }
    }
    Some(XxHash3_64::oneshot(&bytes))
}
