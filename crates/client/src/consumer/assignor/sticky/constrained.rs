//! The assignment if all members have the same subscription.

use std::collections::{BTreeMap, BTreeSet};

use super::{Group, Plan};

/// Assigns partitions if all members have the same subscription. Members get `min_share` partitions, and
/// `larger_shares` of them one more. The counterpart of Java's `ConstrainedAssignmentBuilder`.
pub(super) struct Constrained<'a> {
    group: &'a Group<'a>,
    min_share: usize,
    larger_shares: usize,
    shares: Vec<Vec<usize>>,
    /// Partitions that their owner does not keep, with that owner.
    revoked: BTreeMap<usize, usize>,
    /// Members with fewer than `min_share` partitions, and members with exactly that many that may get one more.
    below: Vec<usize>,
    at_least: Vec<usize>,
}

impl<'a> Constrained<'a> {
    pub fn new(group: &'a Group<'a>) -> Self {
        let (partitions, members) = (group.partitions.len(), group.members.len());
        Self {
            group,
            min_share: partitions / members,
            larger_shares: partitions % members,
            shares: vec![Vec::new(); members],
            revoked: BTreeMap::new(),
            below: Vec::new(),
            at_least: Vec::new(),
        }
    }

    pub fn balance(mut self) -> Plan {
        self.keep_owned();
        let kept: BTreeSet<usize> = self.shares.iter().flatten().copied().collect();
        let free = (0..self.group.partitions.len()).filter(|partition| !kept.contains(partition));
        self.below.sort();
        self.at_least.sort();
        let free: Vec<usize> = free.collect();
        self.distribute(&free);
        let owner = |partition: &usize| self.shares.iter().position(|share| share.contains(partition));
        let from_another = |partition: &usize| {
            let before = self.revoked.get(partition);
            before.is_some_and(|before| owner(partition) != Some(*before)) || self.group.disputed.contains(partition)
        };
        let moving = free.iter().copied().filter(from_another).collect();
        Plan { shares: self.shares, moving }
    }

    fn keep_owned(&mut self) {
        let mut larger = 0;
        for member in self.group.in_hash_map_order() {
            let mut owned = self.group.owned[member].clone();
            owned.retain(|partition| !self.group.disputed.contains(partition));
            // Sort by partition number, then by topic, so that a member keeps partitions of several topics.
            let key = |partition: &usize| {
                let at = &self.group.partitions[*partition];
                (at.partition, &at.topic)
            };
            owned.sort_by(|left, right| key(left).cmp(&key(right)));
            let most = self.min_share + usize::from(self.larger_shares > 0);
            let mut revoked = Vec::new();
            if owned.len() < self.min_share {
                self.below.push(member);
            } else if owned.len() >= most && larger < self.larger_shares {
                larger += 1;
                revoked = owned.split_off(most);
                if larger == self.larger_shares {
                    self.at_least.clear();
                }
            } else {
                revoked = owned.split_off(self.min_share);
                if larger < self.larger_shares {
                    self.at_least.push(member);
                }
            }
            self.shares[member] = owned;
            self.revoked.extend(revoked.into_iter().map(|partition| (partition, member)));
        }
    }

    fn distribute(&mut self, free: &[usize]) {
        let mut cursor = 0;
        for &partition in free {
            if cursor >= self.below.len() && !self.below.is_empty() {
                cursor = 0;
            }
            if self.below.is_empty() {
                self.shares[self.at_least.remove(0)].push(partition);
                continue;
            }
            let member = self.below[cursor];
            self.shares[member].push(partition);
            if self.shares[member].len() == self.min_share {
                self.below.remove(cursor);
                self.at_least.push(member);
            } else {
                cursor += 1;
            }
        }
    }
}
