//! Moves a member towards its target assignment.
//!
//! In a consumer group, a partition never has two owners. A member first gives up what is not in its target. Once it
//! has confirmed that, it gets the new epoch, and then each new partition as soon as the last owner has given it up.

use std::collections::BTreeSet;

use shore_base::{Collect, Uuid};
use shore_wire::records::modern_group::{CurrentAssignment, GroupKind, PartitionEpochs, Partitions};

use super::{Draft, ModernGroup};
use crate::group::input::ClusterMetadata;

impl Draft {
    /// `owned` has the partitions that the member says it has, if its request lists them.
    pub(super) fn reconcile(
        &mut self,
        id: &str,
        owned: Option<&Partitions>,
        has_new_subscription: bool,
        metadata: &dyn ClusterMetadata,
    ) {
        let member = &self.members[id];
        if self.is_reconciled(member) && !has_new_subscription {
            return;
        }
        // The target can be older than the subscription.
        let topics = self.topic_ids_of(member, metadata);
        let target = member.target.iter().flatten().copied().filter(|(topic, _)| topics.contains(topic)).collect_set();
        let mut next = match self.kind {
            GroupKind::Consumer => self.next_assignment(id, &target, &topics, owned),
            GroupKind::Share => CurrentAssignment {
                member_epoch: self.target_epoch.assignment_epoch,
                assigned: target.into_iter().map(|partition| (partition, 0)).collect_map(),
                ..member.current.clone()
            },
        };
        if next != member.current {
            next.previous_member_epoch = member.current.member_epoch;
            self.edit_member(id).current = next;
        }
    }
}

impl ModernGroup {
    fn next_assignment(
        &self,
        id: &str,
        target: &Partitions,
        topics: &BTreeSet<Uuid>,
        owned: Option<&Partitions>,
    ) -> CurrentAssignment {
        let may_own_any = |partitions: &PartitionEpochs| {
            partitions.keys().any(|partition| owned.is_none_or(|owned| owned.contains(partition)))
        };
        let mut next = self.members[id].current.clone();
        if may_own_any(&next.revoking) {
            next.revoking.extend(next.assigned.extract_if(.., |(topic, _), _| !topics.contains(topic)));
            return next;
        }
        next.revoking = next.assigned.extract_if(.., |partition, _| !target.contains(partition)).collect_map();
        if may_own_any(&next.revoking) {
            next.state = CurrentAssignment::UNREVOKED;
            return next;
        }
        next.revoking.clear();
        next.member_epoch = self.target_epoch.assignment_epoch;
        let missing: Partitions = target.iter().copied().filter(|it| !next.assigned.contains_key(it)).collect_set();
        let unreleased = self.owned_by_others(id, &missing);
        next.assigned.extend(missing.difference(&unreleased).map(|partition| (*partition, next.member_epoch)));
        next.state = if unreleased.is_empty() { CurrentAssignment::STABLE } else { CurrentAssignment::UNRELEASED };
        next
    }

    pub(super) fn owned_by_others(&self, id: &str, partitions: &Partitions) -> Partitions {
        if partitions.is_empty() {
            return Partitions::new();
        }
        let others = self.members.iter().filter(|(other, _)| ***other != *id);
        others
            .flat_map(|(_, member)| member.current.owned())
            .copied()
            .filter(|it| partitions.contains(it))
            .collect_set()
    }
}
