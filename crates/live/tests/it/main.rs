//! The advice about a service whose listener handles errors as Spring does, on a cluster with faults.

use std::collections::BTreeMap;

use shore_base::{Duration, Instant, Uuid};
use shore_client::{
    AnyClient, Commit, Consumer, ConsumerConfig, OffsetReset, Producer, ProducerConfig, Record, Records, TopicPartition,
};
use shore_live::Live;
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::{ActorId, Disk, DiskModel, World};

/// Also the back-off after an error.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// After this many attempts, the listener skips a record with the value `bad`. It never skips `poison`.
const MAX_ATTEMPTS: u32 = 5;

#[test]
fn a_record_that_waits_for_the_retries_of_another_partition_is_not_stuck() {
    let mut service = Service::start();
    service.send(0, &["bad"; 40]);
    service.send(1, &["good"]);
    service.listen(300);
    assert_eq!(service.warnings(), [""; 0]);
}

#[test]
fn the_finding_names_the_record_that_fails_and_not_one_that_waits_for_it() {
    for (first, second, expected) in [
        (&["poison"][..], &[][..], "at offset 0 of orders-0"),
        (&["poison"], &["good"], "near offset 0 of orders-0"),
        (&["bad", "bad", "bad", "poison"], &["good"], "near offset 3 of orders-0"),
        (&["bad"], &["good", "poison"], "at offset 1 of orders-1"),
    ] {
        let mut service = Service::start();
        service.send(0, first);
        service.send(1, second);
        service.listen(120);
        assert_eq!(service.warnings(), [format!("billing is stuck {expected}")]);
    }
}

#[test]
fn a_record_is_stuck_although_another_partition_sometimes_retries() {
    let mut service = Service::start();
    service.send(1, &["poison"]);
    for _ in 0..6 {
        service.send(0, &["bad"]);
        service.listen(20);
    }
    assert_eq!(service.warnings(), ["billing is stuck at offset 0 of orders-1"]);
}

#[test]
fn a_fault_causes_no_advice_against_a_correct_consumer() {
    let mut warnings = Vec::new();
    for (fault, repair) in [
        ("fail-request api=OffsetCommit error=COORDINATOR_LOAD_IN_PROGRESS times=forever", "remove-rule"),
        ("fail-request api=Heartbeat error=UNKNOWN_MEMBER_ID times=forever", "remove-rule"),
        ("drop-request api=Heartbeat times=forever", "remove-rule"),
        ("isolate of=biller", "reconnect of=biller"),
        ("lock-disk node=1", "heal-disk node=1"),
    ] {
        let mut service = Service::start();
        service.send(0, &["good"]);
        service.listen(5);
        // The listener receives this record, and cannot commit it.
        service.send(0, &["good"]);
        service.act(fault);
        service.listen(150);
        service.act(repair);
        service.listen(60);
        warnings.extend(service.warnings().iter().map(|title| format!("{fault}: {title}")));
    }
    assert_eq!(warnings, [""; 0]);
}

#[test]
fn a_listener_whose_own_send_fails_is_not_stuck_at_its_record() {
    for fault in ["fail-request api=Produce error=NOT_ENOUGH_REPLICAS times=forever", "fill-disk node=1"] {
        let mut service = Service::start();
        service.send(0, &["poison"]);
        service.act(fault);
        service.send(1, &["the send of the listener"]);
        service.listen(100);
        assert_eq!(service.warnings(), [""; 0], "{fault}");
    }
}

#[test]
fn a_fault_causes_no_advice_against_a_correct_transaction() {
    let mut service = Service::start();
    let transactional_id = Some("shop".to_owned());
    service.producer =
        open_producer(&mut service.world, ProducerConfig { transactional_id, ..ProducerConfig::default() });
    service.use_producer(|producer, now| producer.init_transactions(now).unwrap());
    service.use_producer(|producer, now| producer.begin_transaction(now).unwrap());
    service.send(0, &["good"]);
    service.act("fail-request api=EndTxn error=COORDINATOR_LOAD_IN_PROGRESS times=forever");
    service.use_producer(|producer, now| producer.commit_transaction(now).unwrap());
    service.listen(80);
    assert_eq!(service.warnings(), [""; 0]);
}

#[test]
fn a_record_is_found_stuck_after_a_fault_has_ended() {
    let mut service = Service::start();
    service.send(0, &["poison"]);
    service.act("isolate of=biller");
    service.listen(10);
    service.act("reconnect of=biller");
    service.listen(60);
    assert_eq!(service.warnings(), ["billing is stuck at offset 0 of orders-0"]);
}

/// A producer and a listener on the topic `orders`, which has two partitions.
struct Service {
    world: World,
    live: Live,
    producer: ActorId,
    consumer: ActorId,
    attempts: BTreeMap<(TopicPartition, i64), u32>,
}

impl Service {
    fn start() -> Self {
        let mut world = World::new(1);
        let live = Live::start(&mut world);
        for config in Layout::new(1).node_configs(&base_config(Uuid([1; 16]), 1, 1), on_localhost) {
            world.boot(config, Disk::Model(DiskModel::default()));
        }
        world.advance(world.now() + Duration::from_secs(3));
        world.act("create-topic name=orders partitions=2".parse().unwrap()).unwrap();
        world.advance(world.now() + Duration::from_secs(1));
        let now = world.now();
        let consumer = world.open_client("biller", |client| {
            let mut consumer = Consumer::new(ConsumerConfig {
                client,
                group_id: Some("billing".to_owned()),
                auto_commit: None,
                auto_offset_reset: OffsetReset::Earliest,
                ..ConsumerConfig::default()
            });
            consumer.subscribe(now, &["orders".to_owned()]);
            AnyClient::Consumer(Box::new(consumer))
        });
        let producer = open_producer(&mut world, ProducerConfig::default());
        let mut service = Self { world, live, producer, consumer, attempts: BTreeMap::new() };
        service.listen(10);
        service
    }

    fn act(&mut self, action: &str) {
        self.world.act(action.parse().unwrap()).unwrap();
    }

    fn send(&mut self, partition: i32, values: &[&'static str]) {
        let timestamp = self.world.wall().as_millis();
        self.use_producer(|producer, now| {
            for &value in values {
                let record =
                    Record { partition: Some(partition), timestamp, value: Some(value.into()), ..Record::default() };
                producer.send(now, "orders", record).unwrap();
            }
        });
    }

    fn use_producer(&mut self, call: impl FnOnce(&mut Producer, Instant)) {
        self.world.use_client(self.producer, |client, clock| {
            let AnyClient::Producer(producer) = client else { unreachable!() };
            call(producer, clock.now);
        });
        self.wait();
    }

    fn listen(&mut self, polls: u32) {
        for _ in 0..polls {
            self.world.use_client(self.consumer, |client, clock| {
                let AnyClient::Consumer(consumer) = client else { unreachable!() };
                poll(consumer, clock.now, &mut self.attempts);
            });
            self.wait();
        }
    }

    fn wait(&mut self) {
        self.world.advance(self.world.now() + POLL_INTERVAL);
        while self.world.poll().is_some() {}
        self.live.observe(&mut self.world);
    }

    /// The titles, also of those that are resolved.
    fn warnings(&mut self) -> Vec<String> {
        let advice = self.live.advice(&mut self.world);
        advice.iter().filter(|it| it.severity == "warning").map(|it| it.title.to_string()).collect()
    }
}

fn open_producer(world: &mut World, config: ProducerConfig) -> ActorId {
    world
        .open_client("shop", |client| AnyClient::Producer(Box::new(Producer::new(ProducerConfig { client, ..config }))))
}

/// Handles the partitions in order, and commits synchronously. After an error, it seeks back in all partitions whose
/// records it has not handled.
fn poll(consumer: &mut Consumer, now: Instant, attempts: &mut BTreeMap<(TopicPartition, i64), u32>) {
    if consumer.is_committing() {
        return;
    }
    let mut polled = consumer.poll_records(now).unwrap_or_default();
    polled.sort_by_key(|records| records.tp.partition);
    let mut has_failed = false;
    for Records { tp, records } in polled {
        let mut next = None;
        for record in records {
            if !has_failed {
                let attempt = attempts.entry((tp.clone(), record.offset)).or_default();
                *attempt += 1;
                let value = record.value.unwrap();
                has_failed = value == "poison" || (value == "bad" && *attempt < MAX_ATTEMPTS);
            }
            if has_failed {
                consumer.seek(now, &tp, record.offset);
                break;
            }
            next = Some(record.offset + 1);
        }
        if let Some(offset) = next {
            consumer.commit_offsets(now, vec![Commit { tp, offset, metadata: String::new() }]);
        }
    }
    consumer.end_poll(now);
}
