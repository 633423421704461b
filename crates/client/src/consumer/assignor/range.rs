//! The range assignor: it splits each topic into ranges of consecutive partitions. If they differ in size, the first
//! members get the larger ones.
//!
//! With racks (KIP-881), members first take partitions that have a replica in their rack, up to the same shares.

use super::{Assignment, Member, Racks, Topics, assign_to, do_racks_matter};
use crate::cluster::TopicPartition;

pub(super) fn assign(topics: &Topics, members: &[&Member], assignment: &mut Assignment) {
    let mut divisions: Vec<Division<'_>> =
        topics.iter().filter_map(|(topic, racks)| Division::new(topic, racks, members)).collect();
    if divisions.iter().any(Division::do_racks_matter) {
        assign_within_racks(&mut divisions);
    }
    for mut division in divisions {
        division.assign_ranges(|_, _| true);
        for (partition, owner) in (0..).zip(division.owners.iter().flatten()) {
            assign_to(assignment, division.subscribers[*owner], TopicPartition::new(division.topic, partition));
        }
    }
}

fn assign_within_racks(divisions: &mut [Division<'_>]) {
    let mut groups: Vec<Vec<&mut Division<'_>>> = Vec::new();
    for division in divisions {
        match groups.iter_mut().find(|group| group[0].is_copartitioned_with(division)) {
            Some(group) => group.push(division),
            None => groups.push(vec![division]),
        }
    }
    for mut group in groups {
        match &mut group[..] {
            [single] if single.do_racks_matter() => single.assign_ranges(Member::is_near),
            [_] => {}
            several => assign_together(several),
        }
    }
}

/// Applications that join topics rely on one member getting the same partition of each.
fn assign_together(divisions: &mut [&mut Division<'_>]) {
    for partition in 0..divisions[0].racks.len() {
        let can_take = |member: &usize| {
            divisions.iter().all(|it| it.subscribers[*member].is_near(&it.racks[partition]) && it.room(*member) > 0)
        };
        let Some(member) = (0..divisions[0].subscribers.len()).find(can_take) else { continue };
        for division in divisions.iter_mut() {
            division.assign(partition, member);
        }
    }
}

/// The assignment of one topic. A member is an index into `subscribers`.
struct Division<'a> {
    topic: &'a str,
    /// By partition.
    racks: &'a [Racks],
    subscribers: Vec<&'a Member>,
    /// By partition.
    owners: Vec<Option<usize>>,
    /// How many partitions each member has.
    sizes: Vec<usize>,
    min_share: usize,
    /// How many more members get one partition above `min_share`.
    larger_shares: usize,
}

impl<'a> Division<'a> {
    /// `None` without subscribers.
    fn new(topic: &'a str, racks: &'a [Racks], members: &[&'a Member]) -> Option<Self> {
        let subscribers: Vec<&Member> = members.iter().copied().filter(|member| member.subscribes_to(topic)).collect();
        Some(Self {
            topic,
            racks,
            min_share: racks.len().checked_div(subscribers.len())?,
            larger_shares: racks.len() % subscribers.len(),
            owners: vec![None; racks.len()],
            sizes: vec![0; subscribers.len()],
            subscribers,
        })
    }

    fn do_racks_matter(&self) -> bool {
        do_racks_matter(&self.subscribers, self.racks.iter())
    }

    fn is_copartitioned_with(&self, other: &Self) -> bool {
        let has_racks = self.subscribers.iter().any(|member| member.rack.is_some());
        has_racks && self.racks.len() == other.racks.len() && self.subscribers == other.subscribers
    }

    /// Each member in turn takes the first free partitions that it accepts.
    fn assign_ranges(&mut self, accepts: fn(&Member, &Racks) -> bool) {
        for member in 0..self.subscribers.len() {
            let is_candidate = |partition: &usize| {
                self.owners[*partition].is_none() && accepts(self.subscribers[member], &self.racks[*partition])
            };
            let taken: Vec<usize> = (0..self.racks.len()).filter(is_candidate).take(self.room(member)).collect();
            for partition in taken {
                self.assign(partition, member);
            }
        }
    }

    /// How many more partitions a member may get.
    fn room(&self, member: usize) -> usize {
        (self.min_share + usize::from(self.larger_shares > 0)).saturating_sub(self.sizes[member])
    }

    fn assign(&mut self, partition: usize, member: usize) {
        self.owners[partition] = Some(member);
        self.sizes[member] += 1;
        if self.sizes[member] > self.min_share {
            self.larger_shares -= 1;
        }
    }
}
