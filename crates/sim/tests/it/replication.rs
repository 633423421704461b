//! Clusters with several brokers: replication, failover and truncation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use shore_base::NodeId;
use shore_broker::view::PartitionView;
use shore_broker::{CONTROLLERS, Durability, ListenerId, Peer};
use shore_ledger::WithLedger;
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreOp};
use shore_sim::testing::cluster_config;
use shore_sim::{ActorEvent, Disk, DiskModel, Event, EventKind, TransactionStep, World, WorldOutput};
use shore_wire::batch::{BatchBuilder, BatchOptions};
use shore_wire::compress::Codec;
use shore_wire::frame::encode_request;
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::{AlterPartitionReassignmentsRequest, ElectLeadersRequest, KafkaRequest, ProduceRequest};

/// Three brokers, 1 to 3, and controllers with the ids 101 and up.
pub struct Cluster {
    pub world: World,
    pub events: Vec<Event>,
    pub log: Vec<String>,
}

const CONTROLLER: i32 = 101;

impl Cluster {
    fn start() -> Self {
        Self::with_controllers(1)
    }

    fn with_controllers(count: usize) -> Self {
        Self::with_configs(count, &[])
    }

    pub fn with_configs(controllers: usize, configs: &[(&str, &str)]) -> Self {
        let mut world = World::new(7);
        world.subscribe();
        for mut config in cluster_config(7, Durability::Written, 3, &CONTROLLERS[..controllers]) {
            config.static_configs.extend(configs.iter().map(|&(name, value)| (name.into(), value.into())));
            world.boot(config, Disk::Model(DiskModel::default()));
        }
        let mut cluster = Self { world, events: Vec::new(), log: Vec::new() };
        cluster.advance(3);
        cluster
    }

    pub fn act(&mut self, action: &str) {
        let parsed = action.parse().unwrap_or_else(|error| panic!("{action}: {error}"));
        self.world.act(parsed).unwrap_or_else(|error| panic!("{action}: {error}"));
    }

    pub fn advance(&mut self, seconds: u64) {
        self.world.advance(self.world.now() + Duration::from_secs(seconds));
        self.events.extend(self.world.events());
        while let Some(output) = self.world.poll() {
            match output {
                WorldOutput::Log { node, line } => self.log.push(format!("{} {node}: {line}", self.world.now())),
                WorldOutput::BootFailed { node, reason } => panic!("node {node}: {reason}"),
                _ => {}
            }
        }
    }

    /// The partitions of a topic, as a broker knows them.
    pub fn partitions(&self, node: i32, topic: &str) -> Vec<PartitionView> {
        let view = self.world.node(NodeId(node)).expect("the node runs").view();
        let found = view.topics.into_iter().find(|found| &*found.name == topic);
        found.unwrap_or_else(|| panic!("node {node} has no topic {topic}")).partitions
    }

    /// Leader and in-sync replicas of each partition: `1:1,2,3 2:1,2,3`.
    pub fn state(&self, node: i32, topic: &str) -> String {
        let describe = |partition: PartitionView| {
            let mut isr = partition.isr;
            isr.sort();
            format!("{}:{}", partition.leader, isr.iter().map(i32::to_string).collect::<Vec<_>>().join(","))
        };
        self.partitions(node, topic).into_iter().map(describe).collect::<Vec<_>>().join(" ")
    }

    /// The number of requests that all nodes have received.
    pub fn requests(&self) -> usize {
        self.events.iter().filter(|event| matches!(event.kind, EventKind::Request { .. })).count()
    }

    /// How often each value was consumed.
    pub fn consumed(&self) -> BTreeMap<String, usize> {
        let mut counts = BTreeMap::new();
        for event in &self.events {
            let EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } = &event.kind else { continue };
            for (_, value) in records {
                let value = String::from_utf8_lossy(value.as_deref().unwrap_or_default()).into_owned();
                *counts.entry(value).or_insert(0) += 1;
            }
        }
        counts
    }

    /// Checks that all replicas of a topic are in sync and have the same batches.
    pub fn check_replicas(&self, topic: &str) {
        for first in self.partitions(1, topic) {
            let id = first.partition;
            let expected = first.log.expect("a replica");
            assert_eq!(first.isr.len(), 3, "{topic}-{id}: {}", self.log.join("\n"));
            for node in 1..=3 {
                let log = self.partitions(node, topic)[id as usize].log.clone().expect("a replica");
                assert_eq!((log.end_offset, log.high_watermark), (expected.end_offset, expected.end_offset));
                // The view lists only cached batches.
                for batch in &log.batches {
                    let matching = expected.batches.iter().find(|other| other.base_offset == batch.base_offset);
                    assert!(
                        matching.is_none_or(|matching| matching == batch),
                        "{topic}-{id} of node {node}: {batch:?} != {matching:?}"
                    );
                }
            }
        }
    }
}

/// Runs a producer and a consumer group while `faults` happen, one every few seconds. Then all 2,000 records must have
/// arrived, and all replicas must be equal.
fn run_with_faults(topic: &str, faults: &[&str]) -> Cluster {
    let mut cluster = Cluster::start();
    cluster.act(&format!("create-topic name=t {topic}"));
    cluster.advance(1);
    cluster.act("add-producer name=shop topic=t generator=numbered rate=100 limit=2000");
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.act("add-consumer name=mail group=readers topics=t");
    cluster.advance(4);
    for fault in faults {
        match fault.strip_prefix("wait ") {
            Some(seconds) => cluster.advance(seconds.parse().expect("seconds")),
            None => cluster.act(fault),
        }
    }
    cluster.advance(60);
    let consumed = cluster.consumed();
    assert_eq!(consumed.len(), 2000, "{}\n{}", cluster.state(1, "t"), cluster.log.join("\n"));
    cluster.check_replicas("t");
    cluster
}

#[test]
fn a_cluster_of_three_brokers_replicates() {
    let cluster = run_with_faults("partitions=3", &[]);
    assert!(cluster.consumed().values().all(|&count| count == 1), "no record is consumed twice");
    let mut leaders: Vec<i32> = cluster.partitions(1, "t").iter().map(|partition| partition.leader).collect();
    leaders.sort();
    assert_eq!(leaders, [1, 2, 3]);
}

#[test]
fn killed_brokers_are_replaced_and_return() {
    for broker in 1..=3 {
        let kill = format!("kill-node node={broker}");
        let start = format!("start-node node={broker}");
        run_with_faults("partitions=3", &[&kill, "wait 15", &start]);
    }
}

#[test]
fn stopped_brokers_hand_over_their_partitions() {
    for broker in 1..=3 {
        let stop = format!("stop-node node={broker}");
        let start = format!("start-node node={broker}");
        let cluster = run_with_faults("partitions=3", &[&stop, "wait 5", &start]);
        assert!(cluster.log.iter().all(|line| !line.contains("truncating")), "{}", cluster.log.join("\n"));
    }
}

#[test]
fn a_follower_whose_disk_is_always_busy_stops() {
    let mut cluster = Cluster::with_configs(1, &[]);
    cluster.act("create-topic name=t partitions=3");
    cluster.advance(1);
    cluster.act("add-producer name=shop topic=t rate=20");
    cluster.act("slow-disk node=2 latency=400ms");
    cluster.advance(5);
    cluster.act("stop-node node=2");
    cluster.advance(20);
    // This is refused unless the node is down.
    cluster.act("start-node node=2");
}

#[test]
fn without_controlled_shutdown_a_stopped_broker_leads_until_its_session_expires() {
    for (is_enabled, still_leads) in [("true", false), ("false", true)] {
        let mut cluster = Cluster::with_configs(1, &[("controlled.shutdown.enable", is_enabled)]);
        cluster.act("create-topic name=t partitions=3");
        cluster.advance(1);
        cluster.act("add-producer name=shop topic=t generator=numbered rate=200 limit=4000");
        cluster.act("slow-disk node=2 latency=20ms");
        cluster.advance(1);
        cluster.act("stop-node node=2");
        cluster.advance(1);
        assert_eq!(cluster.state(1, "t").contains("2:"), still_leads);
        cluster.advance(15);
        assert!(!cluster.state(1, "t").contains('2'));
        cluster.act("start-node node=2");
        cluster.advance(30);
        cluster.check_replicas("t");
    }
}

#[test]
fn a_cut_link_takes_only_so_many_requests_from_outside() {
    let mut cluster = Cluster::start();
    let [cut, open] =
        [1, 2].map(|node| cluster.world.connect_client((NodeId(node), ListenerId::FIRST), Peer::outside("127.0.0.1")));
    cluster.act("cut-link from=outside to=1");
    let mut request = ProduceRequest::default();
    request.topic_data.push_mut(Default::default()).partition_data.push_mut(Default::default()).records =
        Some(vec![0; 1 << 20].into());
    let frame = encode_request(1, None, 9, &request).unwrap().body();
    for _ in 0..32 {
        assert!(!cluster.world.has_backlog(cut));
        cluster.world.receive(cut, frame.clone());
    }
    assert!(cluster.world.has_backlog(cut) && !cluster.world.has_backlog(open));
    cluster.act("heal-link from=outside to=1");
    cluster.advance(1);
    let next = cluster.world.connect_client((NodeId(1), ListenerId::FIRST), Peer::outside("127.0.0.1"));
    assert!(!cluster.world.has_backlog(next));
}

#[test]
fn a_consumer_decompresses_only_a_part_of_a_huge_response() {
    let mut cluster = Cluster::start();
    cluster.act("create-topic name=t partitions=1");
    cluster.advance(1);
    let mut batch = BatchBuilder::new(BatchOptions { codec: Codec::Zstd, ..BatchOptions::default() });
    batch.append(0, None, Some(&vec![0; 15 << 20]), []);
    let mut request = ProduceRequest::default();
    request.acks = 1;
    let topic = request.topic_data.push_mut(Default::default());
    topic.name = "t".into();
    topic.partition_data.push_mut(Default::default()).records = Some(batch.finish());
    let leader = NodeId(cluster.world.leaders("t")[0]);
    let conn = cluster.world.connect_client((leader, ListenerId::FIRST), Peer::outside("127.0.0.1"));
    for _ in 0..12 {
        cluster.world.receive(conn, encode_request(1, None, 9, &request).unwrap().body());
    }
    cluster.act("add-consumer name=books group=readers topics=t");
    cluster.advance(10);
    let polls = cluster.events.iter().filter_map(|event| match &event.kind {
        EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } => Some(records.len()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(polls), [9, 3]);
}

#[test]
fn brokers_work_without_the_controller() {
    run_with_faults("partitions=3", &["kill-node node=101", "wait 10", "start-node node=101"]);
}

#[test]
fn an_isolated_leader_truncates_its_log() {
    let others = [2, 3, CONTROLLER];
    let mut faults = others.map(|other| format!("cut-link from=1 to={other}")).to_vec();
    faults.push("wait 20".to_owned());
    faults.extend(others.map(|other| format!("heal-link from=1 to={other}")));
    let cluster = run_with_faults("partitions=3", &faults.iter().map(String::as_str).collect::<Vec<_>>());
    let truncated = cluster.log.iter().filter(|line| line.contains("1: n1/d0/t-")).count();
    assert!(truncated > 0, "{}", cluster.log.join("\n"));
}

impl Cluster {
    /// Runs steps one after the other, with 200 ms after each. `order TOPIC 2,1,3` reassigns a topic's first
    /// partition, and `elect` elects the preferred leaders. `cut A B` and `heal A B` act on a link.
    fn run(&mut self, steps: &[&str]) {
        for step in steps {
            match step.split(' ').collect::<Vec<_>>()[..] {
                ["elect"] => {
                    let mut request = ElectLeadersRequest::default();
                    request.topic_partitions = None;
                    self.send(&request);
                }
                ["order", name, replicas] => {
                    let mut partition = ReassignablePartition::default();
                    partition.replicas = Some(replicas.split(',').map(|id| id.parse().expect("a broker")).collect());
                    let mut topic = ReassignableTopic::default();
                    topic.name = name.into();
                    topic.partitions = vec![partition];
                    let mut request = AlterPartitionReassignmentsRequest::default();
                    request.topics = vec![topic];
                    self.send(&request);
                }
                [verb @ ("cut" | "heal"), from, to] => self.act(&format!("{verb}-link from={from} to={to}")),
                ["wait", seconds] => self.advance(seconds.parse().expect("seconds")),
                _ => self.act(step),
            }
            self.world.advance(self.world.now() + Duration::from_millis(200));
        }
        self.advance(0);
    }

    /// Sends a request to broker 2. The admin client might choose a broker that is cut off.
    fn send<M: KafkaRequest>(&mut self, request: &M) {
        let conn = self.world.connect(NodeId(2));
        self.world.receive(conn, encode_request(1, None, 0, request).expect("it encodes").body());
    }

    /// A cluster with the topic `t`, whose only partition has the replicas 1, 2 and 3, the leader 1 and one record.
    fn with_partition(configs: &[(&str, &str)]) -> Self {
        let mut cluster = Self::with_configs(1, configs);
        cluster.run(&[
            "create-topic name=t partitions=1",
            "order t 1,2,3",
            "elect",
            "send topic=t value=first",
            "wait 1",
        ]);
        assert_eq!((cluster.state(1, "t"), cluster.ends(1)), ("1:1,2,3".to_owned(), (1, 1)));
        cluster
    }

    /// The high watermark and the end of a broker's replica of `t-0`.
    fn ends(&self, node: i32) -> (i64, i64) {
        let log = self.partitions(node, "t").remove(0).log.expect("a replica");
        (log.high_watermark, log.end_offset)
    }
}

#[test]
fn a_leader_that_missed_an_epoch_forgets_the_offsets_of_its_followers() {
    let mut cluster = Cluster::with_partition(&[]);
    cluster.run(&["cut 1 2", "wait 1", "send topic=t value=second", "cut 1 3", "cut 1 101"]);
    assert_eq!([1, 2, 3].map(|node| cluster.ends(node)), [(1, 2), (1, 1), (1, 2)]);
    cluster.run(&["order t 2,1,3", "elect", "wait 1"]);
    assert_eq!((cluster.state(2, "t"), cluster.ends(3)), ("2:1,2,3".to_owned(), (1, 1)), "broker 3 has truncated");
    cluster.run(&["order t 1,2,3", "elect", "heal 1 101", "heal 1 2", "wait 1"]);
    assert_eq!(cluster.state(1, "t"), "1:1,2,3");
    assert_eq!([1, 2, 3].map(|node| cluster.ends(node)), [(1, 2), (1, 2), (1, 1)], "broker 3 lacks the record");
    cluster.run(&["heal 1 3", "wait 2"]);
    cluster.check_replicas("t");
}

#[test]
fn a_replica_that_a_reassignment_has_removed_is_not_eligible() {
    let mut cluster = Cluster::with_partition(&[]);
    // The second reassignment ends with broker 2 as the only in-sync replica. Broker 1 deletes its log.
    cluster.run(&["order t 1,3", "stop-node node=3", "order t 2,3", "wait 2"]);
    assert_eq!(cluster.state(2, "t"), "2:2");
    cluster.run(&["cut 1 2", "order t 1,2,3", "stop-node node=2", "wait 12"]);
    assert_eq!(cluster.state(1, "t"), "-1:", "the empty replica must not lead");
    cluster.run(&["heal 1 2", "start-node node=2", "start-node node=3", "wait 15"]);
    assert_eq!(cluster.ends(1), (1, 1));
}

#[test]
fn a_new_transaction_coordinator_admits_no_records_before_its_state_is_committed() {
    let mut cluster = Cluster::with_partition(&[("transaction.state.log.num.partitions", "1")]);
    cluster.run(&[
        "order t 1,2",
        "add-producer name=bank topic=t rate=0.5 limit=5 transactional-id=bank transaction-records=1",
        "wait 2",
        "order __transaction_state 1,2,3",
        "elect",
        "wait 2",
    ]);
    // Broker 3 does not get the record that adds `t-0` to the next transaction, and broker 2 loads it.
    let before = cluster.ends(1);
    cluster.run(&["cut 1 3", "cut 2 3", "wait 2", "order __transaction_state 2,1,3", "elect", "wait 2"]);
    assert_eq!(cluster.state(2, "__transaction_state"), "2:1,2,3");
    assert_eq!(cluster.ends(1), before, "no marker would end this record's transaction");
    cluster.run(&["order __transaction_state 3,1,2", "elect", "heal 1 3", "heal 2 3", "wait 15"]);
    assert_eq!(cluster.ends(1), (11, 11), "each of the five records has a marker");
}

#[test]
fn the_static_min_insync_replicas_of_the_first_controller_is_the_default_of_the_cluster() {
    let mut cluster = Cluster::with_partition(&[("min.insync.replicas", "3")]);
    cluster.run(&["stop-node node=3", "send topic=t value=second", "wait 1"]);
    assert_eq!(cluster.ends(1), (1, 1), "the leader refuses the record");
}

#[test]
fn a_group_coordinator_finishes_a_load_during_which_its_next_leader_epoch_begins() {
    let mut cluster = Cluster::with_partition(&[("offsets.topic.num.partitions", "1")]);
    cluster.run(&["add-producer name=shop topic=t rate=5", "add-consumer name=reader group=g topics=t", "wait 10"]);
    // After its restart, broker 1 has the committed offsets only on its disk.
    cluster.run(&["order __consumer_offsets 1,2,3", "stop-node node=1", "wait 3"]);
    cluster.run(&["start-node node=1", "wait 2", "slow-disk node=1 latency=500ms", "elect"]);
    cluster.run(&["order __consumer_offsets 1,2", "wait 5", "heal-disk node=1"]);
    assert_eq!(cluster.state(1, "__consumer_offsets"), "1:1,2");
    cluster.events.clear();
    cluster.advance(20);
    let is_commit = |event: &Event| matches!(event.kind, EventKind::Actor { event: ActorEvent::Committed { .. }, .. });
    assert!(cluster.events.iter().any(is_commit));
}

#[test]
fn a_follower_with_a_slow_disk_reports_only_stored_records_to_a_new_leader() {
    let mut cluster = Cluster::start();
    cluster.act("create-topic name=t partitions=1");
    cluster.advance(1);
    let leader = cluster.partitions(1, "t")[0].leader;
    let next = leader % 3 + 1;
    let slow = (leader + 1) % 3 + 1;
    cluster.act("add-producer name=shop topic=t generator=numbered rate=100 limit=2000");
    cluster.advance(2);
    cluster.act(&format!("slow-disk node={slow} latency=3s"));
    cluster.advance(1);
    cluster.act(&format!("stop-node node={leader}"));
    for _ in 0..8 {
        cluster.advance(1);
        let [leader_side, follower_side] = [next, slow].map(|node| cluster.partitions(node, "t").remove(0));
        assert_ne!(leader_side.leader, leader);
        let leader_side = leader_side.log.expect("a replica");
        let follower_side = follower_side.log.expect("a replica");
        assert!(
            leader_side.high_watermark <= follower_side.durable_end,
            "{} > {}",
            leader_side.high_watermark,
            follower_side.durable_end
        );
    }
}

#[test]
fn the_lag_of_a_follower_counts_from_its_last_fetch_of_an_idle_partition() {
    // What happens to broker 3 before the partition is idle for a minute, and after that. The ISR 18 seconds later.
    for (before, after, expected) in [
        ("heal-disk node=3", "slow-disk node=3 latency=25s", "1:1,2,3"),
        ("cut-link from=1 to=3", "heal-disk node=3", "1:1,2"),
    ] {
        let mut cluster = Cluster::with_configs(1, &[("leader.imbalance.check.interval.seconds", "1")]);
        cluster.act("create-topic name=t partitions=1");
        cluster.advance(1);
        cluster.act("reassign topic=t partition=0 replicas=1,2,3");
        cluster.advance(5);
        cluster.act(before);
        cluster.advance(60);
        cluster.act(after);
        cluster.act("send topic=t value=first");
        cluster.advance(18);
        assert_eq!(cluster.state(1, "t"), expected, "{before}, {after}");
    }
}

#[test]
fn changes_of_the_metadata_sync_only_the_metadata_logs() {
    let mut world = World::new(7);
    let mut store = MemoryStore::new();
    for config in cluster_config(7, Durability::Written, 3, &CONTROLLERS[..1]) {
        world.boot(config, Disk::External);
    }
    // Applies an action, and returns the directories that were synced in the next two seconds.
    let mut synced_by = |action: &str| {
        world.act(action.parse().unwrap()).unwrap();
        let mut synced = BTreeSet::new();
        for _ in 0..200 {
            world.advance(world.now() + Duration::from_millis(10));
            while let Some(output) = world.poll() {
                let WorldOutput::Store { node, call } = output else { continue };
                if let StoreCall::Store { ops, .. } = &call {
                    synced.extend(ops.iter().filter_map(|op| match op {
                        StoreOp::Sync { directory } => Some(directory.base_name().to_owned()),
                        _ => None,
                    }));
                }
                world.store_reply(node, store.execute(call));
            }
        }
        Vec::from_iter(synced)
    };
    synced_by("heal-disk node=1");
    assert_eq!(synced_by("create-topic name=t partitions=20"), ["__cluster_metadata-0"]);
    synced_by("add-producer name=shop topic=t rate=100");
    assert_eq!(synced_by("alter-configs topic=t config.retention.ms=1000000"), ["__cluster_metadata-0"]);
}

#[test]
fn transactions_survive_the_loss_of_their_coordinator() {
    for broker in 1..=3 {
        let mut cluster = Cluster::start();
        cluster.act("create-topic name=from partitions=3");
        cluster.act("create-topic name=to partitions=3");
        cluster.advance(1);
        cluster.act("add-producer name=shop topic=from generator=numbered rate=100 limit=2000");
        cluster.act("add-processor name=copy group=copies from=from to=to transactional-id=copy");
        cluster.act("add-consumer name=books group=readers topics=to isolation=read_committed");
        cluster.advance(5);
        cluster.act(&format!("kill-node node={broker}"));
        cluster.advance(15);
        cluster.act(&format!("start-node node={broker}"));
        cluster.advance(90);
        let consumed = cluster.consumed();
        assert_eq!(consumed.len(), 2000, "broker {broker}: {}", cluster.log.join("\n"));
        cluster.check_replicas("from");
        cluster.check_replicas("to");
    }
}

#[test]
fn a_power_loss_of_all_brokers_loses_nothing_that_was_synced() {
    let mut faults: Vec<String> = (1..=3).map(|broker| format!("kill-node node={broker}")).collect();
    faults.push("wait 3".to_owned());
    faults.extend((1..=3).map(|broker| format!("start-node node={broker}")));
    run_with_faults("partitions=3", &faults.iter().map(String::as_str).collect::<Vec<_>>());
}

impl Cluster {
    /// The active controller and its epoch, as a node knows them.
    fn controller(&self, node: i32) -> (Option<i32>, i32) {
        let controller = self.world.node(NodeId(node)).expect("the node runs").view().controller;
        (controller.leader, controller.epoch)
    }

    fn has_topic(&self, node: i32, topic: &str) -> bool {
        let view = self.world.node(NodeId(node)).expect("the node runs").view();
        view.topics.iter().any(|found| &*found.name == topic)
    }
}

#[test]
fn another_controller_takes_over() {
    let mut cluster = Cluster::with_controllers(3);
    assert_eq!(cluster.controller(1), (Some(101), 1), "the first one wins at once");
    cluster.act("kill-node node=101");
    cluster.advance(5);
    let (leader, epoch) = cluster.controller(1);
    assert!(matches!(leader, Some(102 | 103)) && epoch > 1, "{leader:?} {epoch}");
    cluster.act("create-topic name=later partitions=3");
    cluster.advance(2);
    assert!(cluster.has_topic(2, "later"));
    cluster.act("start-node node=101");
    cluster.advance(5);
    assert_eq!(cluster.controller(101), (leader, epoch), "a controller that returns does not end the epoch");
}

#[test]
fn a_controller_that_stops_hands_over() {
    let mut cluster = Cluster::with_controllers(3);
    cluster.act("stop-node node=101");
    cluster.advance(1);
    assert!(matches!(cluster.controller(1).0, Some(102 | 103)), "{:?}", cluster.controller(1));
}

#[test]
fn a_minority_of_controllers_cannot_commit_metadata() {
    let mut cluster = Cluster::with_controllers(3);
    cluster.act("kill-node node=101");
    cluster.act("kill-node node=102");
    cluster.act("create-topic name=late partitions=1");
    cluster.advance(20);
    assert!(!cluster.has_topic(1, "late"));
    cluster.act("start-node node=102");
    cluster.act("create-topic name=later partitions=1");
    cluster.advance(10);
    assert!(cluster.has_topic(1, "later"));
}

#[test]
fn uncommitted_metadata_is_truncated() {
    let mut cluster = Cluster::with_controllers(3);
    cluster.act("cut-link from=101 to=102");
    cluster.act("cut-link from=101 to=103");
    cluster.act("create-topic name=lost partitions=1");
    cluster.advance(10);
    let (leader, _) = cluster.controller(102);
    assert!(matches!(leader, Some(102 | 103)), "{leader:?}");
    cluster.act("heal-link from=101 to=102");
    cluster.act("heal-link from=101 to=103");
    cluster.advance(10);
    assert_eq!(cluster.controller(101), cluster.controller(102));
    let truncated = cluster.log.iter().any(|line| line.contains("101: n101/d0/__cluster_metadata-0: truncating"));
    assert!(truncated, "{:#?}", cluster.log);
    let end = |node: i32| cluster.world.node(NodeId(node)).expect("the node runs").view().controller.end_offset;
    assert_eq!((end(101), end(102)), (end(103), end(103)));
}

#[test]
fn consumers_find_the_successor_of_a_coordinator_that_stays_down() {
    for node in 1..=3 {
        let mut cluster = Cluster::start();
        cluster.act("create-topic name=t partitions=3");
        cluster.act("add-producer name=shop topic=t rate=5");
        cluster.act("add-consumer name=reader group=g topics=t");
        cluster.advance(10);
        cluster.act(&format!("kill-node node={node}"));
        cluster.events.clear();
        cluster.advance(30);
        let is_commit =
            |event: &Event| matches!(event.kind, EventKind::Actor { event: ActorEvent::Committed { .. }, .. });
        assert!(cluster.events.iter().any(is_commit), "no commit without broker {node}");
    }
}

/// A broker may be fenced between the response that names it as the coordinator and the next attempt to connect.
#[test]
fn consumers_leave_a_coordinator_that_the_metadata_no_longer_lists() {
    let mut cluster = Cluster::start();
    cluster.act("create-topic name=t partitions=1");
    cluster.act("add-producer name=shop topic=t rate=1");
    const GROUPS: usize = 60;
    for group in 0..GROUPS {
        cluster.act(&format!("add-consumer name=c{group} group=g{group} topics=t"));
    }
    cluster.act("set-latency latency=20ms jitter=20ms");
    cluster.advance(5);
    cluster.act("kill-node node=2");
    cluster.advance(20);
    cluster.events.clear();
    cluster.advance(10);
    let committing = cluster.events.iter().filter_map(|event| match event.kind {
        EventKind::Actor { actor, event: ActorEvent::Committed { .. } } => Some(actor),
        _ => None,
    });
    assert_eq!(committing.collect::<BTreeSet<_>>().len(), GROUPS);
}

#[test]
fn transactional_producers_leave_a_coordinator_that_the_metadata_no_longer_lists() {
    let mut cluster = Cluster::start();
    cluster.act("create-topic name=t partitions=1");
    const PRODUCERS: usize = 12;
    for id in 0..PRODUCERS {
        cluster.act(&format!("add-producer name=p{id} topic=t rate=0 transactional-id=p{id} transaction-records=1"));
    }
    cluster.advance(5);
    cluster.act("stop-node node=2");
    cluster.advance(20);
    cluster.events.clear();
    for id in 0..PRODUCERS {
        cluster.act(&format!("set-rate actor=p{id} rate=1"));
    }
    cluster.advance(10);
    let committing = cluster.events.iter().filter_map(|event| match event.kind {
        EventKind::Actor { actor, event: ActorEvent::Transaction(TransactionStep::Committed) } => Some(actor),
        _ => None,
    });
    assert_eq!(committing.collect::<BTreeSet<_>>().len(), PRODUCERS);
}

#[test]
fn the_session_of_a_broker_with_a_slow_clock_expires() {
    let mut cluster = Cluster::start();
    cluster.act("create-topic name=t partitions=1");
    cluster.advance(1);
    cluster.act("drift-clock node=3 speed=1%");
    cluster.advance(12);
    assert!(cluster.state(1, "t").ends_with(":1,2"), "{}", cluster.state(1, "t"));
}

#[test]
fn a_controlled_shutdown_delays_no_record_for_long() {
    let mut cluster = Cluster::with_controllers(3);
    cluster.world.keep_ledger();
    cluster.act("create-topic name=t partitions=3 replication=3");
    cluster.advance(1);
    cluster.act("add-producer name=shop topic=t rate=100 keys=100");
    // The shutdown lasts until the next heartbeats of the other brokers, a second later.
    cluster.advance(3);
    cluster.act("stop-node node=2");
    cluster.advance(5);
    assert!(cluster.world.node(NodeId(2)).is_none());
    let latency = cluster.world.ledger().unwrap().metrics().traffic(7..12, None).produce_latency;
    // A producer that gets NOT_LEADER_OR_FOLLOWER waits for `retry.backoff.ms`.
    assert!(latency.percentile(100).unwrap() < Duration::from_millis(300), "{:?}", latency.percentile(100));
}
