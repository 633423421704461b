use shore_app::{ActorEvent, ActorState};
use shore_base::{Duration, Instant, NodeId, Uuid};
use shore_broker::{Durability, NodeConfig};

use super::consumer::ConsumerSpec;
use super::producer::ProducerSpec;
use crate::disk::{Disk, DiskModel};
use crate::event::EventKind;
use crate::{Action, AdminAction, ClientAction, World};

fn orders() -> World {
    let mut world = World::new(7);
    let config = NodeConfig {
        node_id: NodeId(1),
        cluster_id: Uuid([1; 16]),
        directory: "n1/d0".into(),
        advertised_host: "localhost".into(),
        advertised_port: 9092,
        static_configs: [("offsets.topic.replication.factor".to_owned(), "1".to_owned())].into(),
        durability: Durability::Written,
        cache_bytes: u64::MAX,
        memory_ceiling_bytes: None,
        seed: 7,
        secret: Default::default(),
    };
    world.boot(config, Disk::Model(DiskModel::default()));
    let configs = Default::default();
    world.act(Action::Admin(AdminAction::create_topic("orders", 2, 1, configs))).unwrap();
    world.act(Action::add(ProducerSpec::new("shop", "orders"))).unwrap();
    world
}

/// A consumer's number of consumed records, and its number of assigned partitions.
fn progress(world: &World, name: &str) -> (u64, usize) {
    let actors = world.snapshot().actors;
    let actor = actors.iter().find(|actor| actor.name == name).expect("a client of this name");
    match &actor.state {
        ActorState::Consumer { consumed, partitions, .. } => (*consumed, partitions.len()),
        other => panic!("{name} does not consume: {other:?}"),
    }
}

/// By then the consumer has its partitions, and they contain records.
const WARMED_UP: Instant = Instant::from_millis(30_000);

#[test]
fn a_pause_also_applies_to_partitions_assigned_later() {
    let mut world = orders();
    world.act(Action::add(ConsumerSpec::new("away", "billing", "orders"))).unwrap();
    world.act(Action::Client("away".into(), ClientAction::Pause)).unwrap();
    world.advance(WARMED_UP);
    assert_eq!(progress(&world, "away"), (0, 2), "paused before its first assignment");
    world.act(Action::add(ConsumerSpec::new("there", "billing", "orders"))).unwrap();
    world.advance(WARMED_UP + Duration::from_secs(30));
    assert_eq!(progress(&world, "away"), (0, 1), "a rebalance does not end the pause");
    assert!(progress(&world, "there").0 > 0);
    world.act(Action::Client("away".into(), ClientAction::Resume)).unwrap();
    world.advance(WARMED_UP + Duration::from_secs(60));
    assert!(progress(&world, "away").0 > 0);
}

/// Acts on each line and returns the outcomes.
fn outcomes(world: &mut World, lines: &[&str]) -> Vec<String> {
    world.subscribe();
    let mut outcomes = Vec::new();
    for line in lines {
        let expected = world.act(line.parse().unwrap()).unwrap();
        let outcome = (0..100).find_map(|_| {
            world.advance(world.now() + Duration::from_secs(5));
            world.events().into_iter().find_map(|event| match event.kind {
                EventKind::Actor { event: ActorEvent::Done { action, result }, .. } => Some((action, result)),
                _ => None,
            })
        });
        let (action, result) = outcome.expect("an outcome");
        assert_eq!(Some(action), expected);
        outcomes.push(result.unwrap_or_else(|error| error));
    }
    outcomes
}

#[test]
fn outcomes_contain_the_error_messages_of_the_broker() {
    let mut world = orders();
    world.advance(WARMED_UP);
    let mut outcomes = outcomes(
        &mut world,
        &[
            "create-topic name=kept partitions=1 config.cleanup.policy=never",
            "create-partitions topic=orders total=3",
            "create-partitions topic=orders total=2",
            "create-partitions topic=nothing total=2",
            "alter-configs topic=orders config.retention.ms=60000 config.segment.bytes=1048576",
            "alter-configs topic=orders config.retention.ms=1000 reset=segment.bytes",
            "alter-configs topic=orders config.retention.ms=soon",
            "delete-records topic=orders partition=0 offset=3",
            "delete-records topic=orders partition=0 offset=999999",
            "delete-records topic=orders partition=1",
            "send topic=orders partition=2 value=one",
            "send topic=orders partition=7 value=one",
        ],
    );
    let expected = [
        "INVALID_CONFIG: Invalid value never for configuration cleanup.policy: \
         String must be one of: compact, delete",
        "Topic orders now has 3 partitions",
        "INVALID_PARTITIONS: The topic orders currently has 3 partition(s); 2 would not be an increase.",
        "UNKNOWN_TOPIC_OR_PARTITION",
        "Changed the configs of orders",
        "Changed the configs of orders",
        "INVALID_CONFIG: Invalid value soon for configuration retention.ms: Not a number of type LONG",
        "Deleted the records of orders-0 before offset 3",
        "OFFSET_OUT_OF_RANGE",
        "Deleted all records of orders-1",
        "Sent to orders-2",
    ];
    assert!(outcomes.pop().is_some_and(|outcome| outcome.contains("timed out")), "there is no partition 7");
    assert_eq!(outcomes, expected);
    let view = world.node(NodeId(1)).unwrap().view();
    let topic = view.topics.iter().find(|topic| &*topic.name == "orders").unwrap();
    let starts: Vec<i64> =
        topic.partitions.iter().map(|partition| partition.log.as_ref().unwrap().start_offset).collect();
    assert_eq!((starts[0], starts[1] > 3, starts[2]), (3, true, 0));
    let configs: Vec<_> = topic.configs.iter().map(|(name, value)| (&**name, &**value)).collect();
    assert_eq!(configs, [("retention.ms", "1000")]);
}

#[test]
fn offsets_of_a_group_without_members_can_be_reset() {
    let mut world = orders();
    world.act(Action::add(ConsumerSpec::new("billing-1", "billing", "orders"))).unwrap();
    world.advance(WARMED_UP);
    let reset = "reset-offsets group=billing topic=orders offset=-2";
    assert_eq!(outcomes(&mut world, &[reset]), ["the group has members; remove them first"]);
    world.act(Action::Client("billing-1".into(), ClientAction::Stop)).unwrap();
    world.advance(world.now() + Duration::from_secs(5));
    assert_eq!(
        outcomes(&mut world, &[reset, "reset-offsets group=billing topic=nothing offset=0"]),
        ["Reset the offsets of billing for orders", "the topic has no partition with a leader"]
    );
    let groups = world.node(NodeId(1)).unwrap().view().groups;
    let offsets: Vec<i64> = groups.iter().flat_map(|group| &group.offsets).map(|committed| committed.offset).collect();
    assert_eq!(offsets, [0, 0]);
}

#[test]
fn an_application_retries_skips_or_dead_letters_a_record_that_it_cannot_handle() {
    for (on_error, read, dead) in [("retry", 1, 0), ("skip", 3, 0), ("dead-letter", 3, 1)] {
        let mut world = orders();
        world.advance(WARMED_UP);
        world.act(Action::Client("shop".into(), ClientAction::Vanish)).unwrap();
        outcomes(&mut world, &["create-topic name=jobs partitions=1", "create-topic name=jobs-dead partitions=1"]);
        for value in ["one", "broken", "three"] {
            outcomes(&mut world, &[&format!("send topic=jobs value={value}")]);
        }
        let line = format!("add-consumer name=worker group=work topics=jobs fails-on=broken on-error={on_error}");
        world.act(line.parse().unwrap()).unwrap();
        world.advance(world.now() + Duration::from_secs(20));
        assert_eq!(progress(&world, "worker").0, read, "{on_error}");
        let topics = world.node(NodeId(1)).unwrap().view().topics;
        let dead_letter_topic = topics.iter().find(|topic| &*topic.name == "jobs-dead").unwrap();
        assert_eq!(dead_letter_topic.partitions[0].log.as_ref().unwrap().end_offset, dead, "{on_error}");
    }
}

#[test]
fn a_restarted_producer_never_repeats_a_record() {
    let mut world = orders();
    world.subscribe();
    world.advance(WARMED_UP);
    world.act("restart-producer name=shop topic=orders generator=numbered batch=1".parse().unwrap()).unwrap();
    assert_eq!(world.client_actions().len(), 1, "the client is saved while it restarts");
    world.advance(world.now() + Duration::from_secs(30));
    let values: Vec<String> = (world.events().into_iter())
        .filter_map(|event| match event.kind {
            EventKind::Actor { event: ActorEvent::Produced { values, .. }, .. } => Some(values),
            _ => None,
        })
        .flatten()
        .map(|value| String::from_utf8_lossy(&value).into_owned())
        .collect();
    let (old, new): (Vec<_>, Vec<_>) = values.iter().partition(|value| value.starts_with('{'));
    assert!(old.len() > 20 && new.len() > 20, "{values:?}");
    // The first record was sent before the subscription.
    assert_eq!(*new[0], format!("shop-{}", old.len() + 1));
}

fn act_and_wait(world: &mut World, line: &str, seconds: u64) {
    world.act(line.parse().unwrap()).unwrap();
    world.advance(world.now() + Duration::from_secs(seconds));
}

#[test]
fn a_group_is_resized_and_restarted_as_a_whole() {
    let mut world = orders();
    for (line, seconds, expected) in [
        ("set-group members=3 group=g topics=orders", 10, "g-1 g-2 g-3"),
        ("set-group members=2 group=g topics=orders pace=5", 10, "g-1 g-2"),
        ("restart-group group=g downtime=10s pause=10s", 5, "g-2"),
        ("set-rate actor=shop rate=1", 10, "g-1 g-2"),
        ("set-rate actor=shop rate=1", 10, "g-1"),
        ("set-rate actor=shop rate=1", 10, "g-1 g-2"),
        ("set-group members=0 group=g topics=orders", 10, ""),
    ] {
        act_and_wait(&mut world, line, seconds);
        let actors = world.snapshot().actors;
        let members = actors.iter().filter(|actor| matches!(actor.state, ActorState::Consumer { .. }));
        let names: std::collections::BTreeSet<&str> = members.map(|actor| &*actor.name).collect();
        assert_eq!(names.into_iter().collect::<Vec<_>>().join(" "), expected, "{line}");
    }
}

#[test]
fn a_producer_has_a_record_size_a_hot_key_and_a_burst() {
    let mut world = orders();
    act_and_wait(&mut world, "stop actor=shop", 10);
    world.subscribe();
    let load = "rate=1 burst-rate=100 burst-at=20s burst-for=5s size=300 keys=1000 hot-key=whale hot-share=50%";
    act_and_wait(&mut world, &format!("add-producer name=bank topic=orders {load}"), 30);
    let mut sizes = Vec::new();
    let mut hot = 0;
    for event in world.events() {
        if let EventKind::Actor { event: ActorEvent::Produced { values, keys, .. }, .. } = event.kind {
            hot += keys.iter().flatten().filter(|key| *key == "whale").count();
            sizes.extend(values.iter().map(|value| value.len()));
        }
    }
    assert!((520..530).contains(&sizes.len()), "{} records", sizes.len());
    assert!(sizes.iter().all(|size| *size == 300));
    assert!((220..300).contains(&hot), "{hot} records have the hot key");
}

#[test]
fn partitions_take_turns_if_a_response_does_not_fit_in_the_consumers_memory() {
    use shore_client::{AnyClient, Consumer, ConsumerConfig, OffsetReset, TopicPartition};

    let mut world = orders();
    world.act("create-topic name=backlog partitions=3".parse().unwrap()).unwrap();
    for partition in (0..3).cycle().take(90) {
        world.advance(world.now() + Duration::from_millis(200));
        world.act(format!("send topic=backlog partition={partition} value=x").parse().unwrap()).unwrap();
    }
    let now = world.now();
    let id = world.open_client("small", |client| {
        let mut consumer = Consumer::new(ConsumerConfig {
            client,
            auto_offset_reset: OffsetReset::Earliest,
            max_buffered_bytes: Some(1),
            ..ConsumerConfig::default()
        });
        consumer.assign(now, &[0, 1, 2].map(|partition| TopicPartition::new("backlog", partition)));
        AnyClient::Consumer(Box::new(consumer))
    });
    let mut polls = [0; 3];
    for _ in 0..24 {
        world.advance(world.now() + Duration::from_secs(1));
        let polled = world.use_client(id, |client, clock| match client {
            AnyClient::Consumer(consumer) => consumer.poll_records(clock.now),
            _ => None,
        });
        for records in polled.flatten().unwrap_or_default() {
            polls[records.tp.partition as usize] += 1;
        }
    }
    assert!(polls.iter().all(|&count| count >= 3), "{polls:?}");
}
