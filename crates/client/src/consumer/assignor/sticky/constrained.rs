//! The assignment if all members have the same subscription.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Collect, SmallSort};

use super::{Group, Plan};

/// Assigns partitions if all members have the same subscription. Each member gets `min_share` partitions, and
/// `larger_shares` members get one extra. The counterpart of Java's `ConstrainedAssignmentBuilder`.
pub(super) struct Constrained<'a> {
    group: &'a Group<'a>,
    min_share: usize,
    larger_shares: usize,
    /// How many members have the extra partition so far.
    larger: usize,
    shares: Vec<Vec<usize>>,
    /// Partitions that their owner does not keep, with that owner.
    revoked: BTreeMap<usize, usize>,
    /// Members with fewer than `min_share` partitions, and members with exactly that many that may get one more.
    unfilled: Vec<usize>,
    at_min_share: Vec<usize>,
}

impl<'a> Constrained<'a> {
    pub fn new(group: &'a Group<'a>) -> Self {
        let partitions = group.partitions.len();
        let members = group.members.len();
        Self {
            group,
            min_share: partitions / members,
            larger_shares: partitions % members,
            larger: 0,
            shares: vec![Vec::new(); members],
            revoked: BTreeMap::new(),
            unfilled: Vec::new(),
            at_min_share: Vec::new(),
        }
    }

    pub fn balance(mut self) -> Plan {
        self.keep_owned();
        let kept: BTreeSet<usize> = self.shares.iter().flatten().copied().collect_set();
        let unassigned = (0..self.group.partitions.len()).filter(|partition| !kept.contains(partition));
        self.unfilled.sort();
        self.at_min_share.sort();
        let unassigned: Vec<usize> = unassigned.collect();
        let remaining = self.distribute_within_racks(unassigned.clone());
        self.distribute(&remaining);
        let owner = |partition: &usize| self.shares.iter().position(|share| share.contains(partition));
        let changes_owner = |partition: &usize| {
            let old_owner = self.revoked.get(partition);
            old_owner.is_some_and(|old_owner| owner(partition) != Some(*old_owner))
                || self.group.disputed.contains(partition)
        };
        let moving = unassigned.iter().copied().filter(changes_owner).collect_set();
        Plan { shares: self.shares, moving }
    }

    fn keep_owned(&mut self) {
        for member in self.group.in_hash_map_order() {
            let mut owned = self.group.owned[member].clone();
            let far = owned.extract_if(.., |partition| !self.group.is_near(member, *partition));
            self.revoked.extend(far.map(|partition| (partition, member)));
            owned.retain(|partition| !self.group.disputed.contains(partition));
            // Sort by partition number, then by topic, so that a member keeps partitions of several topics.
            let key = |partition: &usize| {
                let tp = &self.group.partitions[*partition];
                (tp.partition, &tp.topic)
            };
            owned.sort_by(|left, right| key(left).cmp(&key(right)));
            let max_share = self.min_share + usize::from(self.larger_shares > 0);
            let mut revoked = Vec::new();
            if owned.len() < self.min_share {
                self.unfilled.push(member);
            } else if owned.len() >= max_share && self.larger < self.larger_shares {
                revoked = owned.split_off(max_share);
                self.count_larger_share();
            } else {
                revoked = owned.split_off(self.min_share);
                if self.larger < self.larger_shares {
                    self.at_min_share.push(member);
                }
            }
            self.shares[member] = owned;
            self.revoked.extend(revoked.into_iter().map(|partition| (partition, member)));
        }
    }

    fn count_larger_share(&mut self) {
        self.larger += 1;
        if self.larger == self.larger_shares {
            self.at_min_share.clear();
        }
    }

    /// Returns the partitions that no member in their racks can take.
    fn distribute_within_racks(&mut self, mut unassigned: Vec<usize>) -> Vec<usize> {
        let group = self.group;
        if group.racks.is_empty() {
            return unassigned;
        }
        // Partitions with few candidates come first.
        let candidates = |partition| (0..group.members.len()).filter(|it| group.shares_rack(*it, partition)).count();
        unassigned.small_sort_by_key(|partition| candidates(*partition));
        let mut cursor = 0;
        unassigned.retain(|&partition| {
            let member = self.take_turn_within_rack(partition, &mut cursor);
            member.map(|member| self.shares[member].push(partition)).is_none()
        });
        unassigned
    }

    /// Chooses a member in the racks of a partition. `cursor` is the index of the unfilled member whose turn it is.
    fn take_turn_within_rack(&mut self, partition: usize, cursor: &mut usize) -> Option<usize> {
        let is_candidate = |member: usize| self.group.shares_rack(member, partition);
        let count = self.unfilled.len();
        let mut in_turn = (0..count).map(|step| (*cursor + step) % count);
        let Some(index) = in_turn.find(|index| is_candidate(self.unfilled[*index])) else {
            let index = self.at_min_share.iter().position(|member| is_candidate(*member))?;
            let member = self.at_min_share.remove(index);
            self.count_larger_share();
            return Some(member);
        };
        let member = self.unfilled[index];
        *cursor = index + 1;
        if self.shares[member].len() + 1 == self.min_share {
            self.unfilled.remove(index);
            *cursor = index;
            if self.larger < self.larger_shares {
                self.at_min_share.push(member);
            }
        }
        *cursor %= self.unfilled.len().max(1);
        Some(member)
    }

    fn distribute(&mut self, unassigned: &[usize]) {
        let mut cursor = 0;
        for &partition in unassigned {
            if cursor >= self.unfilled.len() && !self.unfilled.is_empty() {
                cursor = 0;
            }
            if self.unfilled.is_empty() {
                self.shares[self.at_min_share.remove(0)].push(partition);
                continue;
            }
            let member = self.unfilled[cursor];
            self.shares[member].push(partition);
            if self.shares[member].len() == self.min_share {
                self.unfilled.remove(cursor);
                self.at_min_share.push(member);
            } else {
                cursor += 1;
            }
        }
    }
}
