//! Spreads the replicas of existing partitions evenly over the brokers, for example after a broker was added.

use std::collections::BTreeMap;

use shore_client::TopicPartition;

/// Partitions with their replicas, of which the first is the preferred leader.
pub(crate) type Placement = Vec<(TopicPartition, Vec<i32>)>;

/// Returns the partitions that change. Each topic is spread on its own, and few replicas move.
pub(crate) fn spread(partitions: &Placement, brokers: &[i32]) -> Placement {
    let mut target = partitions.clone();
    // The number of replicas on each broker, over the topics that are already placed.
    let mut totals: BTreeMap<i32, usize> = brokers.iter().map(|&broker| (broker, 0)).collect();
    for topic in target.chunk_by_mut(|(one, _), (other, _)| one.topic == other.topic) {
        let mut replicas: Vec<&mut Vec<i32>> = topic.iter_mut().map(|(_, replicas)| replicas).collect();
        spread_replicas(&mut replicas, &totals);
        spread_leaders(&mut replicas);
        for replica in replicas.iter().flat_map(|replicas| replicas.iter()) {
            totals.entry(*replica).and_modify(|total| *total += 1);
        }
    }
    target
        .into_iter()
        .zip(partitions)
        .filter(|(target, current)| target != *current)
        .map(|(target, _)| target)
        .collect()
}

/// Moves replicas from the broker with the most to the one with the fewest, until they differ by at most one.
fn spread_replicas(partitions: &mut [&mut Vec<i32>], totals: &BTreeMap<i32, usize>) {
    loop {
        let count = |broker: i32| partitions.iter().filter(|replicas| replicas.contains(&broker)).count();
        let load = |broker: &i32| (count(*broker), totals[broker]);
        let brokers = totals.keys().copied();
        let (Some(fullest), Some(emptiest)) = (brokers.clone().max_by_key(load), brokers.min_by_key(load)) else {
            return;
        };
        if count(fullest) <= count(emptiest) + 1 {
            return;
        }
        let replicas =
            partitions.iter_mut().find(|replicas| replicas.contains(&fullest) && !replicas.contains(&emptiest));
        for replica in
            replicas.into_iter().flat_map(|replicas| replicas.iter_mut()).filter(|replica| **replica == fullest)
        {
            *replica = emptiest;
        }
    }
}

/// Changes preferred leaders for as long as that improves the leader balance.
fn spread_leaders(partitions: &mut [&mut Vec<i32>]) {
    loop {
        let leader_count = |broker: i32| partitions.iter().filter(|replicas| replicas.first() == Some(&broker)).count();
        let improvement = partitions.iter().enumerate().find_map(|(partition, replicas)| {
            let index = (1..replicas.len()).min_by_key(|&index| leader_count(replicas[index]))?;
            (leader_count(replicas[0]) > leader_count(replicas[index]) + 1).then_some((partition, index))
        });
        let Some((partition, index)) = improvement else { return };
        partitions[partition].swap(0, index);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Describes a placement: `t0=1,2 t1=2,1`.
    fn describe(placement: &Placement) -> String {
        let replicas = |replicas: &[i32]| replicas.iter().map(i32::to_string).collect::<Vec<_>>().join(",");
        let parts = placement.iter().map(|(at, ids)| format!("{}{}={}", at.topic, at.partition, replicas(ids)));
        parts.collect::<Vec<_>>().join(" ")
    }

    fn parse(text: &str) -> Placement {
        let partition = |part: &str| {
            let (at, ids) = part.split_once('=').expect("a partition and its replicas");
            let (topic, partition) = at.split_at(1);
            let ids = ids.split(',').map(|id| id.parse().expect("a broker")).collect();
            (TopicPartition::new(topic, partition.parse().expect("a partition")), ids)
        };
        text.split(' ').map(partition).collect()
    }

    #[test]
    fn a_new_broker_gets_its_share() {
        for (before, brokers, moved) in [
            ("t0=1 t1=1", &[1, 2][..], "t0=2"),
            ("t0=1 t1=2", &[1, 2], ""),
            ("t0=1,2,3 t1=2,3,1 t2=3,1,2", &[1, 2, 3, 4], "t0=1,2,4 t1=4,3,1"),
            // The second topic goes to the brokers that the first one has left out.
            ("a0=1 b0=1", &[1, 2], ""),
            ("a0=1 a1=1 b0=1 b1=1", &[1, 2, 3], "a0=2 b0=3"),
            // Only the leaders are uneven.
            ("t0=1,2 t1=1,2", &[1, 2], "t0=2,1"),
            // Replicas of a broker that is gone stay where they are.
            ("t0=9 t1=1 t2=1", &[1, 2], "t1=2"),
        ] {
            assert_eq!(describe(&spread(&parse(before), brokers)), moved, "{before} on {brokers:?}");
        }
    }

    #[test]
    fn large_topics_become_even() {
        let partitions: Placement =
            (0..50).map(|index| (TopicPartition::new("t", index), vec![1 + index % 3, 1 + (index + 1) % 3])).collect();
        let mut placement: BTreeMap<TopicPartition, Vec<i32>> = partitions.iter().cloned().collect();
        let moved = spread(&partitions, &[1, 2, 3, 4]);
        placement.extend(moved);
        for broker in 1..=4 {
            let replicas = placement.values().filter(|replicas| replicas.contains(&broker)).count();
            let leaders = placement.values().filter(|replicas| replicas[0] == broker).count();
            assert!((24..=26).contains(&replicas) && (12..=13).contains(&leaders), "{broker}: {replicas}, {leaders}");
            assert!(placement.values().all(|replicas| replicas[0] != replicas[1]));
        }
    }
}
