//! The assignment if subscriptions differ.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::Collect;
use shore_base::java::{hash_map_bucket, string_hash};

use super::Group;

/// Assigns partitions if subscriptions differ. The counterpart of Java's `GeneralAssignmentBuilder`.
pub(super) struct General<'a> {
    group: &'a Group<'a>,
    /// The partitions of each member.
    shares: Vec<Vec<usize>>,
    owner: Vec<Option<usize>>,
    /// The partition count and index of each *active* member: one that can still gain or lose partitions.
    by_size: BTreeSet<(usize, usize)>,
    /// The owner of a partition in a generation before the last one.
    previous_owner: BTreeMap<usize, usize>,
    /// Whether a member had partitions of a topic that it no longer subscribes to, or outside its rack.
    has_revoked: bool,
    /// The source and destination of moved partitions.
    moves: BTreeMap<usize, (usize, usize)>,
}

impl<'a> General<'a> {
    pub fn new(group: &'a Group<'a>) -> Self {
        let mut shares = group.owned.clone();
        let mut has_revoked = false;
        for (member, share) in shares.iter_mut().enumerate() {
            share.retain(|partition| {
                let keeps = group.subscribes_to(member, *partition) && group.is_near(member, *partition);
                has_revoked |= !keeps;
                keeps
            });
        }
        let mut owner = vec![None; group.partitions.len()];
        for (member, share) in shares.iter().enumerate() {
            for partition in share {
                owner[*partition] = Some(member);
            }
        }
        let by_size = shares.iter().enumerate().map(|(member, share)| (share.len(), member)).collect_set();
        let latest_generation = group.previous.iter().map(|(generation, _)| *generation).max().unwrap_or(-1);
        let mut previous_owner: BTreeMap<usize, usize> = BTreeMap::new();
        for member in group.in_hash_map_order() {
            let (generation, owned) = &group.previous[member];
            for partition in
                owned.iter().filter(|_| *generation < latest_generation).filter_map(|tp| group.index_of(tp))
            {
                let candidate = previous_owner.entry(partition).or_insert(member);
                if *generation > group.previous[*candidate].0 {
                    *candidate = member;
                }
            }
        }
        Self { group, shares, owner, by_size, previous_owner, has_revoked, moves: BTreeMap::new() }
    }

    pub fn balance(mut self) -> Vec<Vec<usize>> {
        let initializing = self.by_size.last().is_none_or(|(most, _)| *most == 0);
        let subscribers = |partition: usize| {
            (0..self.group.members.len()).filter(|member| self.group.subscribes_to(*member, partition)).count()
        };
        // Partitions with few subscribers come first.
        let mut all: Vec<usize> = (0..self.group.partitions.len()).collect();
        all.sort_by(|left, right| (subscribers(*left), left).cmp(&(subscribers(*right), right)));
        all.retain(|partition| subscribers(*partition) > 0);
        let movable: BTreeSet<usize> =
            all.iter().copied().filter(|partition| subscribers(*partition) > 1).collect_set();
        let mut unassigned: Vec<usize> =
            all.iter().copied().filter(|partition| self.owner[*partition].is_none()).collect();
        for &partition in &unassigned {
            self.assign_to_smallest(partition, Group::is_near);
        }
        for &partition in &unassigned {
            if self.owner[partition].is_none() {
                self.assign_to_smallest(partition, |_, _, _| true);
            }
        }
        all.retain(|partition| movable.contains(partition));
        unassigned.retain(|partition| movable.contains(partition));
        for member in 0..self.group.members.len() {
            let has_all = self.shares[member].len() >= self.max_share_size(member);
            if has_all && !self.shares[member].iter().any(|partition| movable.contains(partition)) {
                self.by_size.remove(&(self.shares[member].len(), member));
            }
        }
        let before_reassignment = self.shares.clone();
        if !self.has_revoked {
            self.reassign(&unassigned);
        }
        let moved = self.reassign(&all);
        if !initializing && moved && self.balance_score(&self.shares) >= self.balance_score(&before_reassignment) {
            return before_reassignment;
        }
        self.shares
    }

    fn assign_to_smallest(&mut self, partition: usize, accepts: fn(&Group<'a>, usize, usize) -> bool) {
        let can_take = |member| self.group.subscribes_to(member, partition) && accepts(self.group, member, partition);
        let receiver = self.by_size.iter().copied().find(|(_, member)| can_take(*member));
        if let Some((size, member)) = receiver {
            self.by_size.remove(&(size, member));
            self.shares[member].push(partition);
            self.owner[partition] = Some(member);
            self.by_size.insert((size + 1, member));
        }
    }

    /// The number of partitions in all topics that a member subscribes to.
    fn max_share_size(&self, member: usize) -> usize {
        let topics: BTreeSet<&String> = self.group.members[member].topics.iter().collect_set();
        topics.iter().filter_map(|topic| self.group.counts.get(*topic)).map(|count| *count as usize).sum()
    }

    /// Whether no move can improve the balance: no active member has two partitions more than another one that could
    /// take one of them.
    fn is_balanced(&self) -> bool {
        let Some((least, _)) = self.by_size.first() else { return true };
        let Some((most, _)) = self.by_size.last() else { return true };
        if least + 1 >= *most {
            return true;
        }
        !self.by_size.iter().any(|&(size, member)| {
            size != self.max_share_size(member)
                && (0..self.group.partitions.len()).any(|partition| {
                    let owner = self.owner[partition].filter(|owner| *owner != member && self.is_active(*owner));
                    self.group.subscribes_to(member, partition)
                        && owner.is_some_and(|owner| size + 1 < self.shares[owner].len())
                })
        })
    }

    fn is_active(&self, member: usize) -> bool {
        self.by_size.contains(&(self.shares[member].len(), member))
    }

    fn reassign(&mut self, partitions: &[usize]) -> bool {
        let mut any_moved = false;
        loop {
            let mut moved = false;
            for &partition in partitions {
                if self.is_balanced() {
                    break;
                }
                let Some(owner) = self.owner[partition] else { continue };
                let has_two_more = |than: usize| self.shares[owner].len() > self.shares[than].len() + 1;
                let receiver = match self.previous_owner.get(&partition) {
                    // Like Java's assignor, this does not check that the previous owner still subscribes.
                    Some(&previous_owner) if has_two_more(previous_owner) => Some(previous_owner),
                    _ => {
                        let subscribes = |member: usize| self.group.subscribes_to(member, partition);
                        let can_improve =
                            (0..self.shares.len()).any(|member| subscribes(member) && has_two_more(member));
                        let least = self.by_size.iter().map(|(_, member)| *member).find(|member| subscribes(*member));
                        least.filter(|_| can_improve)
                    }
                };
                if let Some(receiver) = receiver {
                    self.move_to(self.partition_to_move(partition, owner, receiver), receiver);
                    moved = true;
                    any_moved = true;
                }
            }
            if !moved {
                return any_moved;
            }
        }
    }

    /// The partition to move instead of `partition`. If another partition of the topic has moved in the opposite
    /// direction, moving that one back avoids an exchange.
    fn partition_to_move(&self, partition: usize, owner: usize, receiver: usize) -> usize {
        let source = self.moves.get(&partition).map_or(owner, |(from, _)| *from);
        let topic = self.group.topic(partition);
        let reverse_move = |(moved, direction): (&usize, &(usize, usize))| {
            (*direction == (receiver, source) && self.group.topic(*moved) == topic).then_some(*moved)
        };
        let candidates: Vec<usize> = self.moves.iter().filter_map(reverse_move).collect();
        // Java takes the first element of a `HashSet`, so this reproduces `TopicPartition.hashCode`.
        let hash = |moved: &usize| {
            let tp = &self.group.partitions[*moved];
            let number = 31_i32.wrapping_add(tp.partition).wrapping_mul(31);
            hash_map_bucket(number.wrapping_add(string_hash(&tp.topic)), candidates.len())
        };
        candidates.iter().min_by_key(|moved| hash(moved)).copied().unwrap_or(partition)
    }

    fn move_to(&mut self, partition: usize, receiver: usize) {
        let Some(owner) = self.owner[partition] else { return };
        for member in [owner, receiver] {
            self.by_size.remove(&(self.shares[member].len(), member));
        }
        match self.moves.remove(&partition) {
            Some((from, _)) if from == receiver => {}
            Some((from, _)) => {
                self.moves.insert(partition, (from, receiver));
            }
            None => {
                self.moves.insert(partition, (owner, receiver));
            }
        }
        self.shares[owner].retain(|owned| *owned != partition);
        self.shares[receiver].push(partition);
        self.owner[partition] = Some(receiver);
        for member in [owner, receiver] {
            self.by_size.insert((self.shares[member].len(), member));
        }
    }

    /// The sum of the differences between all pairs of active members. Lower is better.
    fn balance_score(&self, shares: &[Vec<usize>]) -> usize {
        let members: Vec<usize> = self.by_size.iter().map(|(_, member)| *member).collect();
        let pairs = members.iter().enumerate().flat_map(|(index, left)| {
            members[index + 1..].iter().map(|right| shares[*left].len().abs_diff(shares[*right].len()))
        });
        pairs.sum()
    }
}
