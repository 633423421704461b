//! Groups with a cooperative assignor: members keep reading their partitions during a rebalance.

use shore_base::NodeId;
use shore_sim::{ActorEvent, Event, EventKind};

use crate::cluster::Cluster;

impl Cluster {
    fn with_producer() -> Self {
        let mut cluster = Self::boot();
        cluster.act("create-topic name=t partitions=6");
        cluster.act("add-producer name=north topic=t generator=numbered rate=5");
        cluster.advance(2);
        cluster
    }

    fn join(&mut self, name: &str, assignors: &str) {
        self.act(&format!("add-consumer name={name} group=readers topics=t assignors={assignors}"));
        self.advance(15);
    }

    /// How a member's assignment changed, in order.
    fn assignments(&self, name: &str) -> Vec<String> {
        let id = self.events.iter().find_map(|event| match &event.kind {
            EventKind::ActorAdded { actor, name: added } if added == name => Some(*actor),
            _ => None,
        });
        let line = |change_kind: &str, partitions: &[(String, i32)]| {
            let indexes: Vec<String> = partitions.iter().map(|(_, index)| index.to_string()).collect();
            format!("{change_kind} {}", indexes.join(" "))
        };
        let change = |event: &Event| match &event.kind {
            EventKind::Actor { actor, event } if Some(*actor) == id => match event {
                ActorEvent::Assigned { partitions, .. } => Some(line("has", partitions)),
                ActorEvent::Revoked { partitions } => Some(line("gave up", partitions)),
                ActorEvent::Lost { partitions } => Some(line("lost", partitions)),
                _ => None,
            },
            _ => None,
        };
        self.events.iter().filter_map(change).collect()
    }
}

const COOPERATIVE: &str = "cooperative-sticky";

#[test]
fn a_new_member_gets_partitions_after_their_owner_gave_them_up() {
    let mut cluster = Cluster::with_producer();
    cluster.join("one", COOPERATIVE);
    cluster.join("two", COOPERATIVE);
    // The new member gets nothing in the first rebalance, and the partitions that were given up in the second.
    assert_eq!(cluster.assignments("one"), ["has 0 1 2 3 4 5", "gave up 3 4 5", "has 0 1 2", "has 0 1 2"]);
    assert_eq!(cluster.assignments("two"), ["has ", "has 3 4 5"]);
    cluster.act("stop actor=one");
    cluster.advance(15);
    assert_eq!(
        cluster.assignments("two")[2..],
        ["has 0 1 2 3 4 5"],
        "the member keeps its partitions and gets the others"
    );
}

#[test]
fn members_keep_reading_while_others_join() {
    let mut cluster = Cluster::with_producer();
    cluster.join("one", COOPERATIVE);
    let joined = cluster.events.len();
    cluster.join("two", COOPERATIVE);
    let is_kept_partition = |event: &&Event| match &event.kind {
        EventKind::Actor { event: ActorEvent::Positioned { partition, .. }, .. } => *partition < 3,
        _ => false,
    };
    assert_eq!(
        cluster.events[joined..].iter().filter(is_kept_partition).count(),
        0,
        "no kept partition was positioned again"
    );
}

#[test]
fn members_give_up_all_partitions_if_the_group_chooses_an_eager_assignor() {
    let mut cluster = Cluster::with_producer();
    cluster.join("one", "range,cooperative-sticky");
    cluster.join("two", "range,cooperative-sticky");
    assert_eq!(cluster.assignments("one"), ["has 0 1 2 3 4 5", "gave up 0 1 2 3 4 5", "has 0 1 2"]);
}

#[test]
fn a_removed_member_loses_its_partitions() {
    let mut cluster = Cluster::with_producer();
    cluster.join("one", COOPERATIVE);
    cluster.join("two", COOPERATIVE);
    cluster.act("cut-link from=one to=1");
    cluster.advance(60);
    cluster.act("heal-link from=one to=1");
    cluster.advance(60);
    let assignments = cluster.assignments("one");
    assert_eq!(assignments[4..5], ["lost 0 1 2"], "{assignments:?}");
    assert!(
        assignments.last().is_some_and(|last| last.split(' ').count() == 4),
        "the member has three partitions again: {assignments:?}"
    );
}

/// Apache Kafka 4.3.1 and its consumers behave the same: the coordinator gives the new client the old assignment
/// without a rebalance, and a client that has nothing to give up does not ask for one.
#[test]
fn partitions_stay_without_an_owner_if_a_new_client_replaces_the_static_member_that_gave_them_up() {
    let mut cluster = Cluster::with_producer();
    let static_member =
        |name: &str| format!("add-consumer name={name} group=readers topics=t assignors={COOPERATIVE} instance={name}");
    cluster.act(&static_member("one"));
    cluster.advance(15);
    cluster.act(&static_member("two"));
    let is_revoked = |event: &Event| matches!(event.kind, EventKind::Actor { event: ActorEvent::Revoked { .. }, .. });
    while !cluster.events.iter().any(is_revoked) {
        cluster.step();
    }
    // The member disappears before its request to join again arrives.
    cluster.act("drop-connections from=one to=1");
    cluster.act("vanish actor=one");
    cluster.advance(1);
    cluster.act(&static_member("one"));
    cluster.advance(100);
    let partition_counts = |cluster: &Cluster| -> Vec<usize> {
        let groups = cluster.world.node(NodeId(1)).expect("the node exists").view().groups;
        groups[0].members.iter().map(|member| member.assignment.len()).collect()
    };
    assert_eq!(partition_counts(&cluster).into_iter().sum::<usize>(), 3, "{:?}", partition_counts(&cluster));
    cluster.join("three", COOPERATIVE);
    assert_eq!(partition_counts(&cluster), [2, 2, 2]);
}
