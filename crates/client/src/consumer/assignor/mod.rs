//! Kafka's partition assignors: range, round-robin, sticky and cooperative sticky.

mod range;
mod sticky;

use std::collections::BTreeMap;

use bytes::Bytes;
use core::fmt;
use shore_base::{Collect, SmallSort};

use crate::cluster::{Racks, TopicPartition};

/// For each topic, the racks of each of its partitions.
pub type Topics = BTreeMap<String, Vec<Racks>>;

/// The strategy with which a group's leader assigns partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Divides each topic into consecutive ranges of partitions.
    Range,
    /// Deals out the partitions of all topics one by one.
    RoundRobin,
    /// Balances the members, and moves as few partitions as possible.
    Sticky,
    /// Like `Sticky`, for members that keep their partitions during a rebalance. A partition that moves stays
    /// unassigned until its old member has revoked it.
    CooperativeSticky,
}

impl Assignor {
    /// The assignors that Kafka's Java consumer includes.
    pub const ALL: [Self; 4] = [Self::Range, Self::RoundRobin, Self::Sticky, Self::CooperativeSticky];

    /// The name in JoinGroup.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
            Self::Sticky => "sticky",
            Self::CooperativeSticky => "cooperative-sticky",
        }
    }

    /// The inverse of [`Self::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// Whether members may keep their partitions during a rebalance. All assignors of a member have to allow it.
    pub const fn is_cooperative(self) -> bool {
        matches!(self, Self::CooperativeSticky)
    }

    /// Assigns partitions to members. `topics` has those that exist.
    pub fn assign(self, topics: &Topics, members: &[Member]) -> BTreeMap<String, Vec<TopicPartition>> {
        let mut members: Vec<&Member> = members.iter().collect();
        members.small_sort_by(|a, b| a.sort_key().cmp(&b.sort_key()));
        let mut assignment: BTreeMap<String, Vec<TopicPartition>> =
            members.iter().map(|member| (member.id.clone(), Vec::new())).collect_map();
        match self {
            Self::Range => range::assign(topics, &members, &mut assignment),
            Self::RoundRobin => round_robin(topics, &members, &mut assignment),
            Self::Sticky => sticky::assign(topics, &members, &mut assignment, false),
            Self::CooperativeSticky => sticky::assign(topics, &members, &mut assignment, true),
        }
        assignment
    }
}

impl fmt::Display for Assignor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A member, as the leader of the group sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    pub id: String,
    pub instance_id: Option<String>,
    pub topics: Vec<String>,
    pub user_data: Option<Bytes>,
    /// The partitions that the member has kept, and the generation in which it got them, or -1.
    pub owned: Vec<TopicPartition>,
    pub generation: i32,
    pub rack: Option<String>,
}

impl Default for Member {
    fn default() -> Self {
        let id = String::new();
        Self {
            id,
            instance_id: None,
            topics: Vec::new(),
            user_data: None,
            owned: Vec::new(),
            generation: -1,
            rack: None,
        }
    }
}

impl Member {
    /// The sort key: members with an instance id come first, ordered by it, then the others by member id.
    fn sort_key(&self) -> (bool, &str) {
        match &self.instance_id {
            Some(id) => (false, id),
            None => (true, &self.id),
        }
    }

    /// Whether one of these racks is the member's. A member without a rack has no preference.
    fn is_near(&self, racks: &Racks) -> bool {
        self.rack.as_deref().is_none_or(|rack| racks.contains(rack))
    }

    fn subscribes_to(&self, topic: &str) -> bool {
        self.topics.iter().any(|subscribed| subscribed == topic)
    }
}

type Assignment = BTreeMap<String, Vec<TopicPartition>>;

/// Adds a partition to the assignment of a member.
fn assign_to(assignment: &mut Assignment, member: &Member, tp: TopicPartition) {
    assignment.get_mut(&member.id).expect("every member has an entry").push(tp);
}

/// Whether the racks of the members can improve an assignment: some member is in the rack of a replica, and some
/// partition lacks a replica in a rack.
fn do_racks_matter<'a>(members: &[&Member], mut partitions: impl Iterator<Item = &'a Racks> + Clone) -> bool {
    let all_racks = partitions.clone().flatten().map(|rack| &**rack).collect_set();
    let is_any_near = members.iter().filter_map(|member| member.rack.as_deref()).any(|rack| all_racks.contains(rack));
    is_any_near && partitions.any(|racks| racks.len() < all_racks.len())
}

/// Assigns the partitions of all topics round-robin.
fn round_robin(topics: &Topics, members: &[&Member], assignment: &mut Assignment) {
    let mut cursor = 0;
    for (topic, partitions) in topics {
        if !members.iter().any(|member| member.subscribes_to(topic)) {
            continue;
        }
        for partition in 0..partitions.len() as i32 {
            while !members[cursor % members.len()].subscribes_to(topic) {
                cursor += 1;
            }
            assign_to(assignment, members[cursor % members.len()], TopicPartition::new(topic.clone(), partition));
            cursor += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::protocol;
    use super::*;

    fn member(id: &str, topics: &[&str]) -> Member {
        Member { id: id.into(), topics: topics.iter().map(|topic| (*topic).to_owned()).collect(), ..Member::default() }
    }

    fn counts(topics: &[(&str, i32)]) -> Topics {
        topics.iter().map(|(topic, count)| ((*topic).to_owned(), vec![Racks::new(); *count as usize])).collect()
    }

    fn format_assignment(assignment: &BTreeMap<String, Vec<TopicPartition>>) -> String {
        let member = |(id, partitions): (&String, &Vec<TopicPartition>)| {
            let partitions: Vec<String> = partitions.iter().map(ToString::to_string).collect();
            format!("{id}: {}", partitions.join(" "))
        };
        assignment.iter().map(member).collect::<Vec<_>>().join("; ")
    }

    #[test]
    fn range_and_round_robin_match_kafkas_documentation() {
        let two = [member("C0", &["t0", "t1"]), member("C1", &["t0", "t1"])];
        let topics = counts(&[("t0", 3), ("t1", 3)]);
        assert_eq!(format_assignment(&Assignor::Range.assign(&topics, &two)), "C0: t0-0 t0-1 t1-0 t1-1; C1: t0-2 t1-2");
        assert_eq!(
            format_assignment(&Assignor::RoundRobin.assign(&topics, &two)),
            "C0: t0-0 t0-2 t1-1; C1: t0-1 t1-0 t1-2"
        );
        let unequal = [member("C0", &["t0"]), member("C1", &["t0", "t1"]), member("C2", &["t0", "t1", "t2"])];
        let topics = counts(&[("t0", 1), ("t1", 2), ("t2", 3)]);
        assert_eq!(
            format_assignment(&Assignor::RoundRobin.assign(&topics, &unequal)),
            "C0: t0-0; C1: t1-0; C2: t1-1 t2-0 t2-1 t2-2"
        );
    }

    #[test]
    fn members_with_an_instance_id_come_first() {
        let mut static_member = member("z", &["t"]);
        static_member.instance_id = Some("instance".into());
        let members = [member("a", &["t"]), static_member];
        assert_eq!(format_assignment(&Assignor::Range.assign(&counts(&[("t", 3)]), &members)), "a: t-2; z: t-0 t-1");
    }

    #[test]
    fn members_only_get_topics_that_they_subscribe_to() {
        let members = [member("a", &["x"]), member("b", &["y"]), member("c", &[])];
        for assignor in Assignor::ALL {
            let shares = assignor.assign(&counts(&[("x", 2), ("y", 2), ("z", 2)]), &members);
            assert_eq!(format_assignment(&shares), "a: x-0 x-1; b: y-0 y-1; c: ", "{assignor}");
        }
    }

    #[test]
    fn sticky_moves_as_few_partitions_as_possible() {
        let topics = counts(&[("t", 6)]);
        let with = |id: &str, owned: &[i32], generation| {
            let owned: Vec<TopicPartition> = owned.iter().map(|p| TopicPartition::new("t", *p)).collect();
            Member { user_data: Some(protocol::encode_sticky(&owned, generation)), ..member(id, &["t"]) }
        };
        let joined = [with("a", &[0, 2, 4], 1), with("b", &[1, 3, 5], 1), member("c", &["t"])];
        assert_eq!(format_assignment(&Assignor::Sticky.assign(&topics, &joined)), "a: t-0 t-2; b: t-1 t-3; c: t-4 t-5");
        let left = [with("a", &[0, 2], 2), with("c", &[4, 5], 2)];
        assert_eq!(format_assignment(&Assignor::Sticky.assign(&topics, &left)), "a: t-0 t-1 t-2; c: t-3 t-4 t-5");
        let both = [with("a", &[0, 1], 3), with("b", &[0, 1], 4)];
        assert_eq!(format_assignment(&Assignor::Sticky.assign(&counts(&[("t", 2)]), &both)), "a: t-1; b: t-0");
    }

    #[test]
    fn each_partition_is_assigned_once_and_the_assignment_is_balanced() {
        for partitions in 0..12 {
            for count in 1..6 {
                let members: Vec<Member> = (0..count).map(|index| member(&format!("m{index}"), &["t"])).collect();
                for assignor in Assignor::ALL {
                    let shares = assignor.assign(&counts(&[("t", partitions)]), &members);
                    let mut assigned: Vec<i32> = shares.values().flatten().map(|tp| tp.partition).collect();
                    assigned.sort_unstable();
                    assert_eq!(assigned, (0..partitions).collect::<Vec<_>>());
                    let sizes = shares.values().map(Vec::len);
                    assert!(sizes.clone().max().unwrap_or(0) - sizes.min().unwrap_or(0) <= 1);
                }
            }
        }
    }

    /// Assignments of Java's assignors (kafka-clients 4.3.1) for random groups. A line has the assignor, the number of
    /// partitions of each topic, the members as `id/instance/topics/generation:owned`, and the partitions that each
    /// member got. For the sticky assignors, consecutive lines are rounds in which members, topics and previous
    /// assignments change. With racks, a topic lists those of each partition, and a member ends with `/rack`.
    const JAVA_ASSIGNMENTS: &[(&str, &str)] = &[
        ("equal subscriptions", include_str!("equal.txt")),
        ("different subscriptions", include_str!("different.txt")),
        ("cooperative, equal and different subscriptions", include_str!("cooperative.txt")),
        ("racks", include_str!("racks.txt")),
    ];

    #[test]
    fn assignments_match_java() {
        for (name, vectors) in JAVA_ASSIGNMENTS {
            for line in vectors.lines() {
                let (group, expected) = line.split_once(" =").expect("an assignment");
                let mut words = group.split(' ');
                let assignor = words.next().and_then(Assignor::from_name).expect("an assignor");
                let topics = words.next().expect("topics").split(',').map(parse_topic).collect();
                let members: Vec<Member> = words.map(|word| parse_member(word, assignor)).collect();
                let shares = assignor.assign(&topics, &members);
                let format_share = |id: &str| {
                    let share: Vec<String> =
                        shares[id].iter().map(|tp| format!("{}{}", tp.topic, tp.partition)).collect();
                    if share.is_empty() { " -".to_owned() } else { format!(" {}", share.join(",")) }
                };
                let actual: String = members.iter().map(|member| format_share(&member.id)).collect();
                assert_eq!(actual, expected, "{name}: {line}");
            }
        }
    }

    /// Parses `a3`, or `a:xy.yz.x`.
    fn parse_topic(word: &str) -> (String, Vec<Racks>) {
        let (topic, rest) = word.split_at(1);
        let racks = |letters: &str| letters.chars().map(|rack| rack.to_string().into()).collect();
        let partitions = match rest.strip_prefix(':') {
            Some(list) => list.split('.').map(racks).collect(),
            None => vec![Racks::new(); rest.parse().expect("a count")],
        };
        (topic.to_owned(), partitions)
    }

    fn parse_member(word: &str, assignor: Assignor) -> Member {
        let mut parts = word.split('/');
        let mut next = || parts.next().expect("four parts");
        let id = next();
        let instance = next();
        let topics = next();
        let previous = next();
        let mut member = Member {
            id: id.to_owned(),
            instance_id: (instance != "-").then(|| instance.to_owned()),
            topics: topics.chars().map(String::from).collect(),
            rack: parts.next().map(str::to_owned),
            ..Member::default()
        };
        if let Some((generation, owned)) = previous.split_once(':') {
            let owned = owned.split(',').filter(|tp| *tp != "-").map(|tp| tp.split_at(1));
            let owned: Vec<TopicPartition> =
                owned.map(|(topic, index)| TopicPartition::new(topic, index.parse().expect("a partition"))).collect();
            let generation = generation.parse().expect("a generation");
            match assignor.is_cooperative() {
                true => {
                    member.owned = owned;
                    member.generation = generation;
                }
                false => member.user_data = Some(protocol::encode_sticky(&owned, generation)),
            }
        }
        member
    }
}
