//! Rules, seen by simulated clients.

use shore_base::Duration;
use shore_broker::Durability;
use shore_sim::testing::node_config;
use shore_sim::{ActorEvent, Disk, DiskModel, EventKind, World};

fn act(world: &mut World, action: &str) -> Result<(), String> {
    world.act(action.parse().map_err(|error| format!("{error}"))?)?;
    Ok(())
}

fn run_for(world: &mut World, seconds: u64) {
    world.advance(world.now() + Duration::from_secs(seconds));
}

/// A broker with two partitions, and a consumer whose fetch session is established.
fn cluster() -> World {
    let mut world = World::new(1);
    world.boot(node_config(1, Durability::Written), Disk::Model(DiskModel::default()));
    for action in [
        "create-topic name=t partitions=2",
        "add-producer name=shop topic=t rate=0 idempotence=false",
        "add-consumer name=books group=g topics=t reset=earliest",
    ] {
        run_for(&mut world, 1);
        act(&mut world, action).unwrap();
    }
    run_for(&mut world, 3);
    world.subscribe();
    world
}

#[test]
fn a_rule_decides_what_happens_to_one_record_in_each_partition() {
    // The rule, the records that are consumed from each partition, the failed sends, and the hits.
    let cases = [
        ("fail-request api=Produce error=MESSAGE_TOO_LARGE topic=other", [1, 1], 0, 0),
        ("fail-request api=Produce error=INVALID_RECORD topic=t", [0, 0], 2, 1),
        ("fail-request api=Produce error=INVALID_RECORD topic=t partition=1", [1, 0], 1, 1),
        ("fail-request api=Produce error=INVALID_RECORD partition=1 applied=true", [1, 1], 1, 1),
        ("fail-request api=Produce error=NOT_ENOUGH_REPLICAS times=3", [1, 1], 0, 3),
        ("fail-request api=Produce error=NOT_ENOUGH_REPLICAS_AFTER_APPEND partition=0 applied=true", [2, 1], 0, 1),
        ("fail-request api=Produce error=INVALID_RECORD client=another", [1, 1], 0, 0),
        ("fail-request api=Produce error=INVALID_RECORD client=client:shop", [0, 0], 2, 1),
        ("fail-request api=Produce error=INVALID_RECORD skip=1", [1, 1], 0, 0),
        ("fail-request api=Produce error=INVALID_RECORD chance=0%", [1, 1], 0, 0),
        ("fail-request api=Fetch error=NOT_LEADER_OR_FOLLOWER topic=t partition=0 times=3", [1, 1], 0, 3),
        ("fail-request api=Heartbeat error=UNKNOWN_MEMBER_ID group=another", [1, 1], 0, 0),
        ("delay-request api=Produce delay=5s", [1, 1], 0, 1),
        ("delay-request api=Produce delay=100s", [1, 1], 0, 1),
        ("drop-request api=Produce", [1, 1], 0, 1),
        ("drop-response api=Produce", [2, 2], 0, 1),
        ("close-connection api=Produce", [1, 1], 0, 1),
        ("close-connection api=Produce client=shop applied=true times=2", [3, 3], 0, 2),
    ];
    let prepared = cluster();
    for (rule, consumed, failed, hits) in cases {
        let mut world = prepared.clone();
        act(&mut world, rule).unwrap();
        assert_eq!((send_and_count(&mut world), world.rules()[0].hits), ((consumed, failed), hits), "{rule}");
    }
}

#[test]
fn a_partition_that_always_fails_does_not_stop_the_others() {
    let mut world = cluster();
    act(&mut world, "fail-request api=Fetch error=KAFKA_STORAGE_ERROR topic=t partition=0 times=forever").unwrap();
    run_for(&mut world, 1);
    assert_eq!(send_and_count(&mut world), ([0, 1], 0));
    act(&mut world, "remove-rule name=rule-1").unwrap();
    assert_eq!(send_and_count(&mut world), ([2, 1], 0));
}

#[test]
fn delayed_records_with_acks_0_arrive_after_their_producer_has_closed() {
    let prepared = cluster();
    for times in ["1", "forever"] {
        let mut world = prepared.clone();
        act(&mut world, &format!("delay-request api=Produce delay=5s times={times}")).unwrap();
        act(&mut world, "add-producer name=web topic=t rate=10 limit=4 acks=0 idempotence=false").unwrap();
        run_for(&mut world, 2);
        act(&mut world, "stop actor=web").unwrap();
        run_for(&mut world, 1);
        assert_eq!(count_outcomes(&mut world), ([0, 0], 0), "times={times}");
        run_for(&mut world, 30);
        assert_eq!(count_outcomes(&mut world).0.iter().sum::<usize>(), 4, "times={times}");
    }
}

#[test]
fn a_delay_ends_early_instead_of_holding_requests_without_a_limit() {
    let mut world = cluster();
    act(&mut world, "delay-request api=Produce delay=1000s times=forever").unwrap();
    let producer = "add-producer topic=t rate=20 limit=80 acks=0 idempotence=false generator=noise:500000";
    act(&mut world, producer).unwrap();
    run_for(&mut world, 10);
    let early: usize = count_outcomes(&mut world).0.iter().sum();
    assert!((13..80).contains(&early), "32 MiB are 67 records, but {early} of 80 have arrived");
    act(&mut world, "remove-rule").unwrap();
    run_for(&mut world, 1_010);
    assert_eq!(early + count_outcomes(&mut world).0.iter().sum::<usize>(), 80);
}

#[test]
fn a_rebalance_begins_a_new_generation() {
    let mut world = cluster();
    act(&mut world, "rebalance group=g").unwrap();
    run_for(&mut world, 5);
    let is_second =
        |kind: &_| matches!(kind, EventKind::Actor { event: ActorEvent::Assigned { generation: 2, .. }, .. });
    assert!(world.events().iter().any(|event| is_second(&event.kind)));
}

#[test]
fn a_rule_that_could_never_hit_is_refused() {
    let mut world = cluster();
    for (action, error) in [
        ("fail-request error=INVALID_RECORD", "an error needs one of these APIs: Produce, Fetch,"),
        ("fail-request api=DescribeAcls error=INVALID_RECORD", "an error needs one of these APIs"),
        ("fail-request api=Produce error=NONE", "error=NONE: \"NONE\" is not an error such as"),
        ("drop-request api=Fetch group=g", "a rule cannot select Fetch requests by group"),
        ("drop-request node=7", "there is no broker 7"),
        ("drop-request times=0", "times=0: \"0\" is neither a number of at least 1"),
        ("remove-rule name=x", "there is no rule called x"),
        ("rebalance group=x", "the group x has no members"),
    ] {
        let refusal = act(&mut world, action).expect_err(action);
        assert!(refusal.starts_with(error), "{action}: {refusal}");
    }
}

/// Sends one request with a record for each partition.
fn send_and_count(world: &mut World) -> ([usize; 2], usize) {
    for partition in 0..2 {
        act(world, &format!("send topic=t partition={partition} value=x by=shop")).unwrap();
    }
    run_for(world, 60);
    count_outcomes(world)
}

/// The records that were consumed from each partition since the last call, and the failed sends.
fn count_outcomes(world: &mut World) -> ([usize; 2], usize) {
    let mut consumed = [0; 2];
    let mut failed = 0;
    for event in world.events() {
        match event.kind {
            EventKind::Actor { event: ActorEvent::Consumed { partition, records, .. }, .. } => {
                consumed[partition as usize] += records.len();
            }
            EventKind::Actor { event: ActorEvent::Failed { numbers, .. }, .. } => failed += numbers.len(),
            _ => {}
        }
    }
    (consumed, failed)
}
