//! Spreads the replicas of existing partitions evenly over the racks and the brokers, for example after a broker was
//! added.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use shore_base::Collect;
use shore_client::TopicPartition;

/// Partitions with their replicas, of which the first is the preferred leader.
pub(crate) type Placement = Vec<(TopicPartition, Vec<i32>)>;

/// The running brokers, with their racks.
pub(crate) type Racks = BTreeMap<i32, Option<String>>;

/// Returns the partitions that change. Each topic is spread on its own, and few replicas move.
pub(crate) fn spread(partitions: &Placement, racks: &Racks) -> Placement {
    let mut target = partitions.clone();
    // The number of replicas on each broker, over the topics that are already placed.
    let mut totals: BTreeMap<i32, usize> = racks.keys().map(|&broker| (broker, 0)).collect_map();
    for topic in target.chunk_by_mut(|(one, _), (other, _)| one.topic == other.topic) {
        let mut replicas: Vec<&mut Vec<i32>> = topic.iter_mut().map(|(_, replicas)| replicas).collect();
        while let Some(Move { partition, from, to }) = next_move(&replicas, &totals, racks) {
            for replica in replicas[partition].iter_mut().filter(|replica| **replica == from) {
                *replica = to;
            }
        }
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

/// Moves the replica of a partition, given by its index, from one broker to another.
struct Move {
    partition: usize,
    from: i32,
    to: i32,
}

/// Finds a move that spreads a partition over more racks. Otherwise finds a move to a broker with at least two fewer
/// replicas of the topic, which keeps the spread over the racks.
fn next_move(partitions: &[&mut Vec<i32>], totals: &BTreeMap<i32, usize>, racks: &Racks) -> Option<Move> {
    let count = |broker: i32| partitions.iter().filter(|replicas| replicas.contains(&broker)).count();
    let mut loads: Vec<(usize, usize, i32)> = totals.iter().map(|(&id, &total)| (count(id), total, id)).collect();
    loads.sort_unstable();
    let mut balancing = None;
    for &(from_count, _, from) in loads.iter().rev() {
        for &(to_count, _, to) in &loads {
            for (partition, replicas) in partitions.iter().enumerate() {
                if !replicas.contains(&from) || replicas.contains(&to) {
                    continue;
                }
                let others_in_rack_of = |broker: i32| {
                    let others = replicas.iter().filter(|replica| **replica != from);
                    others.filter(|other| racks.get(other) == racks.get(&broker)).count()
                };
                let found = Move { partition, from, to };
                match others_in_rack_of(to).cmp(&others_in_rack_of(from)) {
                    Ordering::Less => return Some(found),
                    Ordering::Equal if from_count > to_count + 1 => balancing = balancing.or(Some(found)),
                    _ => {}
                }
            }
        }
    }
    balancing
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
    use std::collections::BTreeSet;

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
            assert_eq!(describe(&spread(&parse(before), &without_racks(brokers))), moved, "{before} on {brokers:?}");
        }
    }

    #[test]
    fn the_replicas_of_a_partition_go_to_different_racks() {
        let racks: Racks = (1..).zip("aabbcc".chars().map(|rack| Some(rack.to_string()))).collect();
        for before in ["t0=1,2,3 t1=2,3,1 t2=3,1,2", "t0=1,2 t1=3,4 t2=5,6", "t0=1,3,5 t1=1,3,5"] {
            let mut placement: BTreeMap<TopicPartition, Vec<i32>> = parse(before).into_iter().collect();
            placement.extend(spread(&parse(before), &racks));
            for replicas in placement.values() {
                let used: BTreeSet<_> = replicas.iter().map(|broker| &racks[broker]).collect();
                assert_eq!(used.len(), replicas.len(), "{before}: {placement:?}");
            }
            let used: BTreeSet<&i32> = placement.values().flatten().collect();
            assert_eq!(used.len(), 6, "{before}: {placement:?}");
        }
    }

    fn without_racks(brokers: &[i32]) -> Racks {
        brokers.iter().map(|&broker| (broker, None)).collect()
    }

    #[test]
    fn large_topics_become_even() {
        let partitions: Placement =
            (0..50).map(|index| (TopicPartition::new("t", index), vec![1 + index % 3, 1 + (index + 1) % 3])).collect();
        let mut placement: BTreeMap<TopicPartition, Vec<i32>> = partitions.iter().cloned().collect();
        let moved = spread(&partitions, &without_racks(&[1, 2, 3, 4]));
        placement.extend(moved);
        for broker in 1..=4 {
            let replicas = placement.values().filter(|replicas| replicas.contains(&broker)).count();
            let leaders = placement.values().filter(|replicas| replicas[0] == broker).count();
            assert!((24..=26).contains(&replicas) && (12..=13).contains(&leaders), "{broker}: {replicas}, {leaders}");
            assert!(placement.values().all(|replicas| replicas[0] != replicas[1]));
        }
    }
}
