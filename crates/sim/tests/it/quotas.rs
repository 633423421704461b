//! Client quotas and replication throttles, set with the tools.

use shore_broker::event::Event as NodeEvent;
use shore_sim::{Action, ActorEvent, EventKind, TerminalAction};

use crate::replication::Cluster;

/// Types a command whose `$B` is the bootstrap option, and waits for a second.
fn run(cluster: &mut Cluster, line: &str) {
    let line = line.replace("$B", "--bootstrap-server localhost:9092");
    cluster.world.act(Action::Terminal(TerminalAction::Type { terminal: 1, line })).unwrap();
    cluster.advance(1);
}

fn screen(cluster: &Cluster) -> String {
    cluster.world.shell().lines().map(|line| format!("{}\n", line.text)).collect()
}

fn log_bytes(cluster: &Cluster, node: i32, topic: &str) -> u64 {
    cluster.partitions(node, topic)[0].log.as_ref().map_or(0, |log| log.size_bytes)
}

/// The clients that were throttled, each with the quota.
fn throttled(cluster: &Cluster) -> Vec<String> {
    let mut found = Vec::new();
    for event in &cluster.events {
        if let EventKind::Node { event: NodeEvent::Throttled { client_id, quota, .. }, .. } = &event.kind {
            found.push(format!("{client_id} {quota}"));
        }
    }
    found.sort();
    found.dedup();
    found
}

fn cluster_with_topics(topics: &[&str]) -> Cluster {
    let mut cluster = Cluster::with_configs(
        1,
        &[
            ("offsets.topic.num.partitions", "1"),
            ("share.coordinator.state.topic.num.partitions", "1"),
            // As in Kafka, fetches that are nearly as large as the window stay well below the quota.
            ("fetch.max.bytes", "10000"),
        ],
    );
    for topic in topics {
        run(&mut cluster, &format!("kafka-topics.sh $B --create --topic {topic} --replica-assignment 1"));
    }
    cluster
}

#[test]
fn producers_settle_at_their_quota_and_others_are_unaffected() {
    let mut cluster = cluster_with_topics(&["noisy", "reckless", "quiet"]);
    run(&mut cluster, "kafka-configs.sh $B --alter --client-defaults --add-config producer_byte_rate=5000");
    run(&mut cluster, "kafka-configs.sh $B --alter --client quiet --add-config producer_byte_rate=50000");
    // The throttles are longer than the request timeout, which must not count them.
    cluster.act("add-producer name=noisy topic=noisy rate=4 generator=noise:5000 request-timeout=500ms");
    cluster.act("add-producer name=reckless topic=reckless rate=4 generator=noise:5000 acks=0");
    cluster.act("add-producer name=quiet topic=quiet rate=4 generator=noise:5000");
    cluster.advance(12);
    let topics = ["noisy", "reckless", "quiet"];
    let before = topics.map(|topic| log_bytes(&cluster, 1, topic));
    cluster.advance(60);
    for ((topic, before), expected) in topics.into_iter().zip(before).zip([4000..6000, 4000..6000, 20_000..21_000]) {
        let rate = (log_bytes(&cluster, 1, topic) - before) / 60;
        assert!(expected.contains(&rate), "{topic}: {rate} B/s");
    }
    assert_eq!(throttled(&cluster), ["noisy producer_byte_rate", "reckless producer_byte_rate"]);
    let is_retry =
        |kind: &EventKind| matches!(kind, EventKind::Node { event: NodeEvent::Appended { bytes: 0, .. }, .. });
    assert!(!cluster.events.iter().any(|event| is_retry(&event.kind)));
}

#[test]
fn consumers_settle_at_their_quota_and_others_are_unaffected() {
    let mut cluster = cluster_with_topics(&["orders"]);
    let names = ["slow", "sharing", "free"];
    for name in &names[..2] {
        run(&mut cluster, &format!("kafka-configs.sh $B --alter --client {name} --add-config consumer_byte_rate=5000"));
    }
    cluster.act("add-consumer name=slow group=a topics=orders pace=0");
    cluster.act("add-consumer name=sharing group=b topics=orders pace=0 protocol=share");
    cluster.act("add-consumer name=free group=c topics=orders pace=0");
    cluster.act("add-producer topic=orders rate=4 generator=noise:5000");
    cluster.advance(20);
    cluster.events.clear();
    cluster.advance(60);
    for (name, expected) in names.into_iter().zip([3500..6000, 3500..6000, 19_000..21_000]) {
        let mut records = 0;
        for event in &cluster.events {
            if let EventKind::Actor { actor, event: ActorEvent::Consumed { records: read, .. } } = &event.kind
                && cluster.world.actor(*actor).is_some_and(|actor| actor.name == name)
            {
                records += read.len();
            }
        }
        let rate = records * 5000 / 60;
        assert!(expected.contains(&rate), "{name}: {rate} B/s");
    }
    assert_eq!(throttled(&cluster), ["sharing consumer_byte_rate", "slow consumer_byte_rate"]);
}

/// Fills a partition on broker 1 with 200 kB.
fn cluster_with_records() -> Cluster {
    let mut cluster = cluster_with_topics(&["orders"]);
    cluster.act("add-producer topic=orders rate=20 limit=40 generator=noise:5000");
    cluster.advance(3);
    cluster
}

fn seconds_until_in_sync(cluster: &mut Cluster) -> u64 {
    let is_in_sync = |_: &u64| {
        cluster.advance(1);
        cluster.state(1, "orders") == "1:1,2"
    };
    (1..60).find(is_in_sync).expect("broker 2 gets in sync")
}

#[test]
fn a_throttled_reassignment_takes_its_bytes_divided_by_the_rate() {
    let mut cluster = cluster_with_records();
    run(&mut cluster, r#"echo '{"partitions":[{"topic":"orders","partition":0,"replicas":[1,2]}]}' > plan.json"#);
    let reassign = "kafka-reassign-partitions.sh $B --reassignment-json-file plan.json";
    run(&mut cluster, &format!("{reassign} --execute --throttle 10000"));
    let seconds = seconds_until_in_sync(&mut cluster);
    assert!((16..=22).contains(&seconds), "{seconds} s\n{}", screen(&cluster));

    run(&mut cluster, &format!("{reassign} --verify"));
    cluster.act("reassign topic=orders partition=0 replicas=1");
    cluster.advance(1);
    cluster.act("reassign topic=orders partition=0 replicas=1,2");
    assert_eq!(seconds_until_in_sync(&mut cluster), 1, "{}", screen(&cluster));
}

#[test]
fn each_side_throttles_on_its_own_but_never_holds_back_an_in_sync_replica() {
    for side in ["leader", "follower"] {
        let mut cluster = cluster_with_records();
        let config = format!("{side}.replication.throttled");
        run(&mut cluster, &format!("kafka-configs.sh $B --alter --broker-defaults --add-config {config}.rate=10000"));
        cluster.act(&format!("alter-configs topic=orders config.{config}.replicas=*"));
        cluster.act("reassign topic=orders partition=0 replicas=1,2");
        let seconds = seconds_until_in_sync(&mut cluster);
        assert!((16..=23).contains(&seconds), "{side}: {seconds} s");

        cluster.act("add-producer name=burst topic=orders rate=40 limit=40 generator=noise:5000");
        cluster.advance(2);
        assert!(log_bytes(&cluster, 2, "orders") > 400_000, "{side}");
    }
}

#[test]
fn an_admin_client_retries_only_the_topics_that_the_mutation_quota_has_refused() {
    let mut cluster = cluster_with_topics(&["a", "b", "c"]);
    // The bucket holds 0.55 partitions, so the second deletion is allowed after 9 s, and the third after 29 s.
    run(&mut cluster, "kafka-configs.sh $B --alter --user-defaults --add-config controller_mutation_rate=0.05");
    run(&mut cluster, "kafka-topics.sh $B --delete --topic 'a|b|c'");
    for (seconds, remaining) in [(7, 2), (2, 1), (18, 1), (2, 0)] {
        cluster.advance(seconds);
        let topics = cluster.world.node(shore_base::NodeId(1)).unwrap().view().topics;
        assert_eq!(topics.len(), remaining, "{}", screen(&cluster));
    }
    assert!(!screen(&cluster).contains("Error"), "{}", screen(&cluster));
}
