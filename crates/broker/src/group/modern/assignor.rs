//! The coordinator's assignors.
//!
//! - `range` gives each member a range of each topic, so that equal partition numbers of equal topics stay together.
//! - `uniform` balances the number of partitions, and moves as few as possible.
//! - `simple`, for share groups, does the same with enough holders of each partition to keep all members busy.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{Collect, SmallSort, Uuid};
use shore_wire::records::modern_group::{Partitions, by_topic};

#[derive(Clone, Debug, Default)]
pub struct Subscriber {
    pub instance: Option<Arc<str>>,
    pub topics: BTreeSet<Uuid>,
    /// The previous target assignment, and afterwards the new one.
    pub partitions: Partitions,
}

/// `members` are in the order of their ids.
pub fn assign(assignor: &str, members: &mut [Subscriber], partitions: &Partitions) {
    let have_same_topics = members.windows(2).all(|pair| pair[0].topics == pair[1].topics);
    match assignor {
        "range" => assign_ranges(members, partitions),
        "simple" if have_same_topics => {
            let subscribed = partitions.iter().filter(|(topic, _)| members.iter().any(|it| it.topics.contains(topic)));
            let holders = members.len().div_ceil(subscribed.count().max(1));
            balance(members, partitions, holders);
        }
        "simple" => share_each_topic(members, partitions),
        _ => balance(members, partitions, 1),
    }
}

fn assign_ranges(members: &mut [Subscriber], partitions: &Partitions) {
    // Static members keep their positions when they get new member ids.
    let mut members: Vec<_> = members.iter_mut().collect();
    members.small_sort_by_key(|member| (member.instance.is_none(), member.instance.clone()));
    for member in &mut members {
        member.partitions.clear();
    }
    for (topic, numbers) in by_topic(partitions.iter().copied()) {
        let subscribers: Vec<_> = members.iter_mut().filter(|member| member.topics.contains(&topic)).collect();
        let count = subscribers.len();
        let mut remaining = numbers.into_iter().map(|number| (topic, number));
        for (index, member) in subscribers.into_iter().enumerate() {
            let quota = remaining.len().div_ceil(count - index);
            member.partitions.extend(remaining.by_ref().take(quota));
        }
    }
}

fn share_each_topic(members: &mut [Subscriber], partitions: &Partitions) {
    for member in members.iter_mut() {
        member.partitions.retain(|partition| member.topics.contains(&partition.0) && partitions.contains(partition));
    }
    for (topic, numbers) in by_topic(partitions.iter().copied()) {
        let mut subscribers: Vec<_> = members.iter_mut().filter(|member| member.topics.contains(&topic)).collect();
        let of_topic = subscribers.iter_mut().map(|member| Subscriber {
            instance: None,
            topics: BTreeSet::from([topic]),
            partitions: member.partitions.extract_if((topic, 0)..=(topic, i32::MAX), |_| true).collect_set(),
        });
        let mut of_topic: Vec<_> = of_topic.collect();
        assign("simple", &mut of_topic, &numbers.into_iter().map(|number| (topic, number)).collect_set());
        for (member, assigned) in subscribers.into_iter().zip(of_topic) {
            member.partitions.extend(assigned.partitions);
        }
    }
}

/// Gives each partition `holders` members, so that no single move can improve the balance.
fn balance(members: &mut [Subscriber], partitions: &Partitions, holders: usize) {
    let mut vacancies: BTreeMap<_, _> = partitions.iter().map(|partition| (*partition, holders)).collect_map();
    for member in members.iter_mut() {
        member.partitions.retain(|partition| match vacancies.get_mut(partition) {
            Some(count @ 1..) if member.topics.contains(&partition.0) => {
                *count -= 1;
                true
            }
            _ => false,
        });
    }
    let by_load = members.iter().enumerate().map(|(index, member)| (member.partitions.len(), index)).collect_set();
    let mut balancer = Balancer { members, by_load };
    for (partition, count) in vacancies {
        for _ in 0..count {
            balancer.give_to_least_loaded(partition);
        }
    }
    while balancer.move_surplus() {}
}

struct Balancer<'a> {
    members: &'a mut [Subscriber],
    /// The number of partitions and the index of each member.
    by_load: BTreeSet<(usize, usize)>,
}

impl Balancer<'_> {
    fn give_to_least_loaded(&mut self, partition: (Uuid, i32)) {
        let can_take =
            |member: &Subscriber| member.topics.contains(&partition.0) && !member.partitions.contains(&partition);
        if let Some(&(_, index)) = self.by_load.iter().find(|(_, index)| can_take(&self.members[*index])) {
            self.change(index, |partitions| partitions.insert(partition));
        }
    }

    /// Moves partitions from the most loaded members to the least loaded ones. Returns whether any has moved.
    fn move_surplus(&mut self) -> bool {
        let mut donors = self.by_load.clone();
        let mut has_moved = false;
        while let Some((_, donor)) = donors.pop_last() {
            let load = self.members[donor].partitions.len();
            let mut receivers = self.by_load.iter().take_while(|(other_load, _)| other_load + 1 < load);
            let found = receivers.find_map(|&(_, receiver)| Some((receiver, self.find_movable(donor, receiver)?)));
            let Some((receiver, partition)) = found else { continue };
            self.change(donor, |partitions| partitions.remove(&partition));
            self.change(receiver, |partitions| partitions.insert(partition));
            donors.insert((load - 1, donor));
            has_moved = true;
        }
        has_moved
    }

    fn find_movable(&self, donor: usize, receiver: usize) -> Option<(Uuid, i32)> {
        let receiver = &self.members[receiver];
        let of_topic = |topic: &Uuid| self.members[donor].partitions.range((*topic, 0)..=(*topic, i32::MAX));
        receiver.topics.iter().flat_map(of_topic).rfind(|partition| !receiver.partitions.contains(partition)).copied()
    }

    fn change(&mut self, index: usize, change: impl FnOnce(&mut Partitions) -> bool) {
        let partitions = &mut self.members[index].partitions;
        self.by_load.remove(&(partitions.len(), index));
        change(partitions);
        self.by_load.insert((partitions.len(), index));
    }
}

#[cfg(test)]
mod tests {
    use shore_base::Random;

    use super::*;

    #[test]
    fn assignments_are_complete_balanced_and_sticky() {
        for seed in 0..300 {
            let mut random = Random::stream(seed, "assignor");
            let assignor = ["uniform", "simple", "range"][seed as usize % 3];
            let is_mixed = seed % 2 == 0;
            let topics = [1, 2, 3].map(|byte| Uuid([byte; 16]));
            let of_topic = |topic| (0..=random.below(6) as i32).map(move |number| (topic, number));
            let partitions: Partitions = topics.into_iter().flat_map(of_topic).collect();
            let mut members: Vec<Subscriber> = Vec::new();
            for _ in 0..20 {
                if members.len() > 1 && random.below(3) == 0 {
                    members.remove(random.below(members.len() as u64) as usize);
                } else {
                    let topics = topics.into_iter().filter(|_| !is_mixed || random.below(2) == 0).collect();
                    members.push(Subscriber { topics, ..Subscriber::default() });
                }
                let before = members.clone();
                assign(assignor, &mut members, &partitions);

                for partition in &partitions {
                    let subscribers: Vec<_> = members.iter().filter(|it| it.topics.contains(&partition.0)).collect();
                    let holders: Vec<_> = members.iter().filter(|it| it.partitions.contains(partition)).collect();
                    assert_eq!(holders.is_empty(), subscribers.is_empty(), "seed {seed}: complete");
                    assert!(holders.iter().all(|it| it.topics.contains(&partition.0)), "seed {seed}: subscribed");
                    assert!(holders.len() <= 1 || assignor == "simple", "seed {seed}: one owner");
                    let is_fair = |it: &&Subscriber| match assignor {
                        "uniform" => it.partitions.len() + 1 >= holders[0].partitions.len(),
                        "simple" => !it.partitions.is_empty(),
                        _ => true,
                    };
                    assert!(subscribers.iter().all(is_fair), "seed {seed}: balanced");
                }
                for (old, new) in before.iter().zip(&members).filter(|_| assignor == "uniform" && !is_mixed) {
                    let is_sticky =
                        old.partitions.is_subset(&new.partitions) || new.partitions.is_subset(&old.partitions);
                    assert!(is_sticky, "seed {seed}: no member both gains and loses");
                }
            }
        }
    }
}
