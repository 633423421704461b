//! The sticky assignors: they balance the partitions, and then move as few as possible.
//!
//! If all members subscribe to the same topics ([`Constrained`]), each member keeps its partitions up to its share, and
//! the rest is distributed round-robin. If not ([`General`]), free partitions go to the members with the fewest, and
//! partitions move between members as long as that improves the balance.
//!
//! With racks (KIP-881), a member keeps no partition without a replica in its rack, and free partitions first go to
//! members in their racks. The balance has priority.
//!
//! The result equals that of Java's assignor. Otherwise, partitions would move each time that the leadership of a group
//! changes between this client and a Java client.

mod constrained;
mod general;

use std::collections::{BTreeMap, BTreeSet};

use shore_base::Collect;
use shore_base::java::{hash_map_bucket, string_hash};

use super::{Assignment, Member, Racks, Topics, assign_to, do_racks_matter};
use crate::cluster::TopicPartition;
use crate::consumer::protocol;
use constrained::Constrained;
use general::General;

/// A group whose members and partitions are identified by index: members ordered by id, partitions by topic and number.
struct Group<'a> {
    members: Vec<&'a Member>,
    partitions: Vec<TopicPartition>,
    /// The number of partitions of each topic.
    counts: &'a BTreeMap<String, i32>,
    /// The racks of each partition. Empty unless racks matter.
    racks: Vec<&'a Racks>,
    /// The previous partitions that each member reports, and their generation.
    previous: Vec<(i32, Vec<TopicPartition>)>,
    /// The previous partitions of each member, without those that a member of a newer generation claims.
    owned: Vec<Vec<usize>>,
    /// Partitions that several members of the same generation claim, so that none may keep them. Only for cooperative
    /// members.
    disputed: BTreeSet<usize>,
}

/// The new partitions of each member, and those that another member has to revoke first.
struct Plan {
    shares: Vec<Vec<usize>>,
    moving: BTreeSet<usize>,
}

pub fn assign(topics: &Topics, members: &[&Member], assignment: &mut Assignment, cooperative: bool) {
    if members.is_empty() {
        return;
    }
    let used: BTreeMap<String, i32> = topics
        .iter()
        .filter(|(topic, racks)| !racks.is_empty() && members.iter().any(|member| member.subscribes_to(topic)))
        .map(|(topic, racks)| (topic.clone(), racks.len() as i32))
        .collect_map();
    let mut group = Group::new(&used, members, cooperative);
    let racks = used.keys().flat_map(|topic| &topics[topic]);
    if do_racks_matter(members, racks.clone()) {
        group.racks = racks.collect();
    }
    let Plan { shares, moving } = if group.has_equal_subscriptions() {
        Constrained::new(&group).balance()
    } else {
        let shares = General::new(&group).balance();
        Plan { moving: group.moving(&shares), shares }
    };
    for (member, share) in group.members.iter().zip(shares) {
        let share: BTreeSet<usize> = share.into_iter().collect_set();
        for partition in share.into_iter().filter(|partition| !cooperative || !moving.contains(partition)) {
            assign_to(assignment, member, group.partitions[partition].clone());
        }
    }
}

impl<'a> Group<'a> {
    fn new(counts: &'a BTreeMap<String, i32>, members: &[&'a Member], cooperative: bool) -> Self {
        let mut members = members.to_vec();
        members.sort_by(|left, right| left.id.cmp(&right.id));
        let topic_partitions = |(topic, count): (&String, &i32)| {
            (0..*count).map(|index| TopicPartition::new(topic.clone(), index)).collect::<Vec<_>>()
        };
        let partitions: Vec<TopicPartition> = counts.iter().flat_map(topic_partitions).collect();
        let previous_partitions = if cooperative { previous_cooperative } else { previous_eager };
        let previous = members.iter().map(|member| previous_partitions(member)).collect();
        let mut group = Self {
            members,
            partitions,
            counts,
            racks: Vec::new(),
            previous,
            owned: Vec::new(),
            disputed: BTreeSet::new(),
        };
        if cooperative {
            (group.owned, group.disputed) = group.cooperative_owners();
        } else {
            group.owned = group.eager_owners();
        }
        group
    }

    /// Returns what each member owns according to the reports of cooperative members, and the disputed partitions. A
    /// newer generation wins. Claims of the same generation cancel each other.
    fn cooperative_owners(&self) -> (Vec<Vec<usize>>, BTreeSet<usize>) {
        let mut owners: BTreeMap<usize, usize> = BTreeMap::new();
        let mut owned = vec![Vec::new(); self.members.len()];
        let mut disputed = BTreeSet::new();
        for member in self.in_hash_map_order() {
            let (generation, claimed) = &self.previous[member];
            for partition in claimed.iter().filter_map(|tp| self.index_of(tp)) {
                let Some(other) = owners.insert(partition, member) else {
                    owned[member].push(partition);
                    continue;
                };
                let other_generation = self.previous[other].0;
                if *generation < other_generation {
                    owners.insert(partition, other);
                    continue;
                }
                owned[other].retain(|kept| *kept != partition);
                if *generation == other_generation {
                    disputed.insert(partition);
                } else {
                    owned[member].push(partition);
                }
            }
        }
        (owned, disputed)
    }

    /// Partitions that move from one member to another.
    fn moving(&self, shares: &[Vec<usize>]) -> BTreeSet<usize> {
        let previous_of = |member: usize| self.previous[member].1.iter().filter_map(|tp| self.index_of(tp));
        let mut revoked: BTreeSet<usize> = BTreeSet::new();
        let mut added: BTreeSet<usize> = BTreeSet::new();
        for (member, share) in shares.iter().enumerate() {
            let previous: BTreeSet<usize> = previous_of(member).collect_set();
            revoked.extend(previous.iter().copied().filter(|partition| !share.contains(partition)));
            added.extend(share.iter().copied().filter(|partition| !previous.contains(partition)));
        }
        added.retain(|partition| revoked.contains(partition));
        added
    }

    /// Returns what each member owned according to the reports of eager members. A newer generation wins.
    fn eager_owners(&self) -> Vec<Vec<usize>> {
        let mut owners: BTreeMap<usize, usize> = BTreeMap::new();
        for member in self.in_hash_map_order() {
            let (generation, owned) = &self.previous[member];
            for partition in owned.iter().filter_map(|tp| self.index_of(tp)) {
                let owner = owners.entry(partition).or_insert(member);
                if *generation > self.previous[*owner].0 {
                    *owner = member;
                }
            }
        }
        let mut owned = vec![Vec::new(); self.members.len()];
        for (partition, owner) in owners {
            owned[owner].push(partition);
        }
        owned
    }

    fn index_of(&self, tp: &TopicPartition) -> Option<usize> {
        self.partitions.binary_search(tp).ok()
    }

    fn topic(&self, partition: usize) -> &str {
        &self.partitions[partition].topic
    }

    fn subscribes_to(&self, member: usize, partition: usize) -> bool {
        self.members[member].subscribes_to(self.topic(partition))
    }

    /// Whether nothing about the racks speaks against this member for a partition.
    fn is_near(&self, member: usize, partition: usize) -> bool {
        self.racks.get(partition).is_none_or(|racks| self.members[member].is_near(racks))
    }

    /// Like [`Self::is_near`], but only for a member that has a rack.
    fn shares_rack(&self, member: usize, partition: usize) -> bool {
        self.members[member].rack.is_some() && self.is_near(member, partition)
    }

    fn has_equal_subscriptions(&self) -> bool {
        let topics = |member: &Member| member.topics.iter().cloned().collect_set();
        let first = topics(self.members[0]);
        self.members.iter().all(|member| topics(member) == first)
    }

    /// Members in the iteration order of a Java `HashMap`.
    fn in_hash_map_order(&self) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.members.len()).collect();
        let size = order.len();
        order.sort_by_key(|member| hash_map_bucket(string_hash(&self.members[*member].id), size));
        order
    }
}

/// The previous partitions of an eager member, from its user data.
fn previous_eager(member: &Member) -> (i32, Vec<TopicPartition>) {
    let data = member.user_data.as_deref().and_then(|data| protocol::decode_sticky(data).ok());
    data.map_or((-1, Vec::new()), |(owned, generation)| (generation, owned))
}

/// The partitions that a cooperative member has kept. Old clients send the generation in their user data.
fn previous_cooperative(member: &Member) -> (i32, Vec<TopicPartition>) {
    let data = || member.user_data.as_deref().and_then(|data| protocol::decode_generation(data).ok());
    let generation = if member.generation >= 0 { member.generation } else { data().unwrap_or(-1) };
    (generation, member.owned.clone())
}
