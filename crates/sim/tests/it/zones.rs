//! Zones: their faults, their latencies, fetching from followers, and the traffic between them.

use std::time::Duration;

use shore_base::{Instant, NodeId};
use shore_broker::{RACK_AWARE_SELECTOR, SELECTOR_CONFIG};
use shore_ledger::{Purpose, WithLedger};
use shore_sim::ActorEvent;
use shore_sim::EventKind;

use crate::replication::Cluster;

/// Brokers 1 to 3 and controllers 101 to 103 in the zones a to c. Broker 1 leads the only partition of `t`.
fn start(actions: &[&str]) -> Cluster {
    let mut cluster = Cluster::with_configs(3, &[(SELECTOR_CONFIG, RACK_AWARE_SELECTOR), ("min.insync.replicas", "2")]);
    cluster.world.keep_ledger();
    cluster.act("assign-racks racks=a,b,c");
    cluster.advance(15);
    cluster.act("create-topic name=t partitions=-1 replication=-1 assignment=1:2:3");
    cluster.advance(1);
    for action in actions {
        cluster.act(action);
    }
    cluster.advance(6);
    cluster
}

const PRODUCER: &str = "add-producer name=shop topic=t rate=20 generator=numbered";
const CONSUMER_IN_C: &str = "add-consumer name=g-3 group=g topics=t rack-aware=true";

fn read_replica(cluster: &Cluster, consumer: &str) -> Option<i32> {
    let actor = cluster.world.actor_snapshots().find(|actor| actor.name == consumer).expect("the consumer runs");
    actor.state.membership().expect("a member").partitions[0].read_replica
}

/// Each zone with its running nodes and applications.
fn places(cluster: &Cluster) -> String {
    let world = &cluster.world;
    let content = |zone| {
        let nodes = world.node_snapshots().into_iter().filter(|it| world.node(it.id).is_some());
        let nodes = nodes.filter(|node| node.zone.as_ref() == Some(&zone)).map(|node| node.id.to_string());
        let actors = world.actor_snapshots().filter(|actor| actor.zone.as_ref() == Some(&zone)).map(|it| it.name);
        format!("{zone}: {}", nodes.chain(actors).collect::<Vec<_>>().join(" "))
    };
    world.zone_names().into_iter().map(content).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_zone_fails_and_starts_with_all_that_is_in_it() {
    let mut cluster = start(&[PRODUCER, CONSUMER_IN_C]);
    for (action, expected) in [
        ("set-zone of=103 zone=witness", "a: 1 101 shop, b: 2 102, c: 3 g-3, witness: 103"),
        ("kill-zone zone=a", "a: , b: 2 102, c: 3 g-3, witness: 103"),
        ("add-consumer group=h topics=t", "a: , b: 2 102, c: 3 g-3, witness: 103"),
        ("add-consumer group=h topics=t", "a: , b: 2 102 h-2, c: 3 g-3, witness: 103"),
        ("set-zone of=shop zone=b", "a: , b: 2 102 h-2 shop, c: 3 g-3, witness: 103"),
        ("start-zone zone=a", "a: 1 101 h-1, b: 2 102 h-2 shop, c: 3 g-3, witness: 103"),
        ("set-zone of=103", "a: 1 101 h-1, b: 2 102 h-2 shop, c: 3 103 g-3"),
    ] {
        cluster.act(action);
        cluster.advance(1);
        assert_eq!(places(&cluster), expected, "after {action}");
    }
}

#[test]
fn a_producer_continues_its_records_after_the_failure_of_its_zone() {
    let mut cluster = start(&["set-zone of=shop zone=b", &format!("{PRODUCER} limit=200"), CONSUMER_IN_C]);
    for action in ["kill-zone zone=b", "start-zone zone=b"] {
        cluster.act(action);
        cluster.advance(15);
    }
    // The crash loses the records in the producer's buffer.
    assert!((195..=200).contains(&cluster.consumed().values().sum::<usize>()));
}

#[test]
fn an_impossible_change_of_zones_is_refused() {
    let mut cluster = start(&[PRODUCER, CONSUMER_IN_C, "kill-zone zone=c"]);
    for (action, expected) in [
        ("kill-zone zone=d", "there is no zone d; the zones are a, b, c"),
        ("set-zone of=1 zone=b", "the zone of broker 1 is its broker.rack"),
        ("set-zone-latency latency=2ms between=a,a", "two different zones"),
        ("assign-racks racks=x,y", "zone c is down or isolated"),
        ("start-node node=3", "in zone c, which is down; start the zone"),
        ("stop actor=g-3", "g-3 is in a zone that is down"),
        (CONSUMER_IN_C, "g-3 already, in a zone that is down"),
        ("set-group group=g members=2 topics=t", "start the zone first"),
    ] {
        let error = cluster.world.act(action.parse().unwrap()).expect_err(action).to_string();
        assert!(error.contains(expected), "{action}: {error}");
    }
}

#[test]
fn a_consumer_follows_the_replica_in_its_zone_and_misses_no_record() {
    let mut cluster = start(&[PRODUCER, CONSUMER_IN_C]);
    assert_eq!(read_replica(&cluster, "g-3"), Some(3));
    for (action, expected) in [
        ("kill-node node=3", None),
        // It asks the leader all the time, so it learns when the follower is back in sync.
        ("start-node node=3", Some(3)),
        ("set-zone of=g-3 zone=b", Some(2)),
        ("set-zone of=g-3 zone=a", None),
        ("set-zone of=g-3 zone=c", Some(3)),
        ("reassign topic=t partition=0 replicas=1,2", None),
    ] {
        cluster.act(action);
        cluster.advance(15);
        assert_eq!(read_replica(&cluster, "g-3"), expected, "after {action}");
    }
    cluster.act("stop actor=shop");
    cluster.advance(3);
    let stored = cluster.partitions(1, "t")[0].log.as_ref().expect("a replica").high_watermark;
    assert_eq!(cluster.consumed().len() as i64, stored);
}

#[test]
fn an_isolated_zone_gets_its_records_when_it_is_connected_again() {
    let mut cluster = start(&[PRODUCER, CONSUMER_IN_C, "isolate-zone zone=c"]);
    cluster.advance(15);
    assert_eq!((cluster.state(1, "t"), cluster.consumed().len()), ("1:1,2".to_owned(), 0));
    assert_eq!(cluster.world.node_snapshots()[2].cut_off, [1, 2, 101, 102].map(NodeId));
    cluster.act("reconnect-zone zone=c");
    cluster.advance(15);
    assert_eq!(cluster.state(1, "t"), "1:1,2,3");
    assert!(cluster.consumed().len() > 600);
}

#[test]
fn the_saved_set_up_has_the_racks_that_are_still_being_assigned() {
    let mut cluster = Cluster::with_configs(3, &[]);
    cluster.act("assign-racks racks=a,b,c");
    let actions = cluster.world.broker_config_actions().iter().map(ToString::to_string).collect::<Vec<_>>();
    assert_eq!(actions, ["set-rack node=1 rack=a", "set-rack node=2 rack=b", "set-rack node=3 rack=c"]);
}

#[test]
fn a_write_waits_for_the_most_distant_in_sync_replica() {
    let mut cluster = start(&["set-zone-latency latency=10ms", "set-zone-latency latency=40ms between=c,a"]);
    let sent_at = cluster.world.now();
    cluster.act("add-producer name=shop topic=t rate=1 limit=1 linger=0ms");
    cluster.advance(3);
    let is_ack = |kind: &EventKind| matches!(kind, EventKind::Actor { event: ActorEvent::Acknowledged { .. }, .. });
    assert!(cluster.events.iter().any(|event| event.at > sent_at && is_ack(&event.kind)));
    let traffic = cluster.world.ledger().unwrap().metrics().traffic(0..u64::from(u32::MAX), None);
    assert!(traffic.produce_latency.percentile(100).unwrap() >= Duration::from_millis(80));
    assert_eq!(cluster.world.node_snapshots()[0].latency, Duration::from_millis(1), "distance is no fault");
}

/// Writes the input of `tests/predictions/traffic.mjs`. The clients have a zone of their own, so all their bytes count.
#[test]
#[ignore = "the long run has it"]
#[expect(clippy::disallowed_methods, reason = "the script that runs Apache Kafka reads the file")]
fn traffic_predictions() {
    const SECONDS: u64 = 30;
    let predict = |rate: u32| {
        let mut cluster = start(&[
            "create-topic name=orders partitions=3 replication=3",
            "set-zone of=shop zone=clients",
            "set-zone of=billing-1 zone=clients",
            &format!("add-producer name=shop topic=orders rate={rate} keys=1000 size=200"),
            "add-consumer name=billing-1 group=billing topics=orders",
        ]);
        cluster.advance(SECONDS);
        let end = cluster.world.now().since(Instant::ZERO).as_secs();
        let traffic = cluster.world.ledger().unwrap().metrics().traffic(end - SECONDS..end, None);
        format!("\"{rate}\": {:?}", Purpose::ALL.map(|purpose| traffic.zone_bytes(Some(purpose)) / SECONDS))
    };
    let json = format!("{{{}}}", [100, 1_000].map(predict).join(", "));
    std::fs::write(concat!(env!("CARGO_TARGET_TMPDIR"), "/traffic.json"), json).unwrap();
}

#[test]
fn each_record_crosses_as_many_zones_as_its_path_has() {
    // 20 records of 10,000 bytes in each second. Two followers copy each one.
    for (producer_zone, rack_aware, expected) in [("a", true, [0, 2, 0]), ("b", false, [1, 2, 1])] {
        let mut cluster = start(&[
            &format!("set-zone of=shop zone={producer_zone}"),
            "add-producer name=shop topic=t rate=20 size=10000",
            &format!("add-consumer name=g-3 group=g topics=t rack-aware={rack_aware}"),
        ]);
        cluster.advance(10);
        let end = cluster.world.now().since(Instant::ZERO).as_secs();
        let traffic = cluster.world.ledger().unwrap().metrics().traffic(end - 10..end, None);
        let copies = Purpose::ALL.map(|purpose| traffic.zone_bytes(Some(purpose)) as f64 / 2_000_000.0);
        let is_near = copies.iter().zip(expected).all(|(found, expected)| (found - f64::from(expected)).abs() < 0.1);
        assert!(is_near, "{copies:?} instead of {expected:?}");
    }
}
