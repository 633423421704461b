use core::time::Duration;
use shore_base::Random;
use shore_client::{Acks, Assignor, Isolation, OffsetReset};
use shore_wire::compress::Codec;

use crate::apps::generator::Generator;
use crate::{CommitTime, ConsumerSpec, LinkEnd, OnError, ProcessorSpec, ProducerSpec, Rate, Speed, TransactionSpec};

use super::*;

#[test]
fn every_action_round_trips_through_its_text_form() {
    let lines = &examples();
    for line in lines {
        let action: Action = line.parse().unwrap_or_else(|error| panic!("{line}: {error}"));
        assert_eq!(action.to_string(), *line);
    }
    let mut verbs: Vec<_> = lines.iter().map(|line| line.split(' ').next().unwrap()).collect();
    verbs.dedup();
    assert_eq!(verbs, Vec::from_iter(Action::verbs().map(|(verb, _)| verb)), "every verb has an example");
}

#[test]
fn any_string_round_trips_through_quoting() {
    let strings =
        ["", " ", "a=b", "\"", "\\", "\\n", "a\\", "\n", "\r\n", "\t", "\u{a0}", "é, 漢", "x=\"y\" z", "#", "@1s"];
    for text in strings.map(str::to_owned) {
        let record = RecordSpec {
            topic: text.clone(),
            partition: None,
            by: Some(text.clone()),
            key: Some(text.clone()),
            value: Some(text.clone()),
            headers: [(text.clone(), text)].into(),
        };
        let line = Action::Send(record.clone()).to_string();
        assert_eq!(line.lines().count(), 1, "{line}");
        assert_eq!(line.parse(), Ok(Action::Send(record)), "{line}");
    }
}

/// Generates random actions to find values whose text form is lossy.
#[test]
fn random_actions_round_trip_through_their_text_form() {
    let mut random = Random::stream(1, "actions");
    for _ in 0..2_000 {
        let random = &mut random;
        for action in [random_producer(random), random_consumer(random), random_processor(random), random_link(random)]
        {
            let line = action.to_string();
            assert_eq!(line.parse(), Ok(action), "{line}");
        }
    }
}

fn one_of<T: Clone>(random: &mut Random, values: &[T]) -> T {
    values[random.below(values.len() as u64) as usize].clone()
}

/// A duration of any magnitude, from microseconds to years.
fn random_duration(random: &mut Random) -> Duration {
    let magnitude = 10_u64.pow(random.below(18) as u32);
    Duration::from_micros(random.below(10) * magnitude + random.below(1_000))
}

fn random_transactions(random: &mut Random) -> TransactionSpec {
    TransactionSpec {
        id: one_of(random, &["bank-1", "a b", "="]).into(),
        records: random.next_u32(),
        abort_percent: random.below(101) as u32,
        timeout: random_duration(random),
    }
}

fn random_producer(random: &mut Random) -> Action {
    let generators = [Generator::Orders, Generator::Goods, Generator::Clicks, Generator::Numbered, Generator::Noise(9)];
    Action::add(ProducerSpec {
        rate: Rate::per_1000_seconds(random.below(10_000_000_000)),
        generator: one_of(random, &generators),
        keys: random.next_u32(),
        limit: random.percent(50).then(|| random.next_u64()),
        acks: one_of(random, &[Acks::All, Acks::Leader, Acks::None]),
        idempotence: random.percent(50),
        linger: random_duration(random),
        batch_bytes: random.next_u32(),
        compression: one_of(random, &Codec::ALL),
        request_timeout: random_duration(random),
        delivery_timeout: random_duration(random),
        retries: random.next_u32(),
        max_in_flight: random.next_u32(),
        buffer_bytes: random.next_u64(),
        max_block: random_duration(random),
        transactions: random.percent(50).then(|| random_transactions(random)),
        ..ProducerSpec::new("shop", "orders")
    })
}

fn random_consumer(random: &mut Random) -> Action {
    Action::add(ConsumerSpec {
        topics: one_of(random, &[vec!["x".to_owned()], vec!["x".to_owned(), "y z".to_owned()]]),
        pace: Rate::per_1000_seconds(random.below(10_000_000_000)),
        assignors: one_of(random, &[vec![Assignor::Range], Assignor::ALL.to_vec()]),
        reset: one_of(random, &[OffsetReset::Earliest, OffsetReset::Latest, OffsetReset::None]),
        isolation: one_of(random, &[Isolation::ReadCommitted, Isolation::ReadUncommitted]),
        auto_commit: random.percent(50).then(|| random_duration(random)),
        session_timeout: random_duration(random),
        instance_id: random.percent(50).then(|| "desk".to_owned()),
        commit: one_of(random, &[None, Some(CommitTime::Before), Some(CommitTime::After)]),
        commit_every: random.percent(50).then(|| random_duration(random)),
        commits_on_revoke: random.percent(50),
        fetch_min_bytes: random.next_u32(),
        fetch_max_wait: random_duration(random),
        max_poll_records: random.percent(50).then(|| random.next_u32()),
        max_poll_interval: random_duration(random),
        fails_on: random.percent(50).then(|| "a b".to_owned()),
        on_error: one_of(random, &[OnError::Retry, OnError::Skip, OnError::DeadLetter]),
        ..ConsumerSpec::new("a", "group", "")
    })
}

fn random_processor(random: &mut Random) -> Action {
    Action::add(ProcessorSpec {
        transactions: random_transactions(random),
        records_per_second: random.next_u64(),
        session_timeout: random_duration(random),
        ..ProcessorSpec::new("copy", "copies", "x", "y")
    })
}

fn random_link(random: &mut Random) -> Action {
    let latency = random_duration(random);
    let jitter = random_duration(random);
    let of = random.percent(50).then(|| LinkEnd::Client(one_of(random, &["a", "7", "client:a"]).to_owned()));
    Action::Link(LinkAction::SetLatency { of, latency, jitter })
}

#[test]
fn an_error_names_the_problem() {
    let cases = [
        ("fly", "no action \"fly\""),
        ("kill-node", "kill-node needs node="),
        ("kill-node node=one", "node=one: \"one\" is not a whole number from -2147483648 to 2147483647"),
        ("kill-node node=1 hard=true", "kill-node has no hard=: it takes node"),
        ("pause node=1", "pause has no node=: it takes no fields"),
        ("kill-node 1", "\"1\" is not name=value"),
        ("kill-node node=1 node=2", "node is given twice"),
        ("delete-topic name=", "write name=\"\" for an empty string"),
        ("set-rate actor=a rate=1.2345", "is not records per second"),
        ("send topic=x value=\"open", "a quote is not closed"),
        ("send topic=x value=\"one\"two", "a space must follow the closing quote"),
        ("add-producer name=a topic=x acks=2", "is not one of all, 1, 0"),
        ("limit-version actor=a api=Fly newest=2", "\"Fly\" is not an API"),
        ("set-latency latency=5", "is not a duration"),
        ("set-speed speed=0%", "is not a speed"),
        ("add-consumer name=a group=g topics=x assignors=range,best", "\"best\" is not one of range, roundrobin,"),
        ("add-producer name=a topic=x transaction-records=5", "has no transaction-records="),
        ("add-processor name=a group=g from=x to=y transaction-aborts=101%", "is not a percentage such as 20%"),
        ("alter-configs topic=x reset=a,,b", "reset=a,,b: an item between commas is empty"),
    ];
    for (line, expected) in cases {
        let error = line.parse::<Action>().expect_err(line).to_string();
        assert!(error.contains(expected), "{line}: {error}");
    }
}

fn act(world: &mut World, line: &str) -> Result<Option<ActionId>, String> {
    world.act(line.parse().expect(line)).map_err(String::from)
}

#[test]
fn a_client_without_a_name_gets_the_first_free_one() {
    let mut world = World::new(1);
    for line in ["add-producer topic=orders", "add-producer topic=orders", "add-consumer group=billing topics=orders"] {
        act(&mut world, line).unwrap();
    }
    act(&mut world, "add-processor group=copies from=orders to=copy").unwrap();
    act(&mut world, "pause-consumer actor=billing-1").unwrap();
    act(&mut world, "vanish actor=orders-producer-1").unwrap();
    act(&mut world, "add-producer topic=orders rate=3").unwrap();
    let lines: Vec<String> = world.client_actions().iter().map(Action::to_string).collect();
    let prefixes = [
        "add-producer name=orders-producer-2 topic=orders rate=1 ",
        "add-consumer name=billing-1 group=billing ",
        "pause-consumer actor=billing-1",
        "add-processor name=orders-processor-1 group=copies from=orders to=copy pace=0 session-timeout=45s \
         transactional-id=orders-processor-1 ",
        "add-producer name=orders-producer-1 topic=orders rate=3 ",
    ];
    assert_eq!(lines.len(), prefixes.len(), "{lines:?}");
    for (line, prefix) in lines.iter().zip(prefixes) {
        assert!(line.starts_with(prefix), "{line}");
    }
}

#[test]
fn clients_that_cannot_be_added_are_rejected() {
    let mut world = World::new(1);
    act(&mut world, "add-producer name=shop topic=orders").unwrap();
    let cases = [
        (
            "add-producer name=shop topic=orders",
            "there is a client called shop already; choose another name, or replace it with restart-producer",
        ),
        ("add-producer name=admin topic=orders", "there is a client called admin already"),
        ("add-processor group=g from=x to=x", "a processor cannot write to x, the topic that it reads"),
    ];
    for (line, expected) in cases {
        assert_eq!(act(&mut world, line), Err(expected.to_owned()));
    }
}

#[test]
fn clock_actions_work_only_if_the_host_allows_speed_changes() {
    use shore_base::Instant;
    let mut world = World::new(1);
    let error = act(&mut world, "set-speed speed=200%").unwrap_err();
    assert!(error.contains("the speed of this cluster's clock is fixed"), "{error}");
    world.allow_speed_changes();
    act(&mut world, "set-speed speed=200%").unwrap();
    assert_eq!(world.speed(), Speed(200));
    world.act_at(Instant::from_millis(5), "pause".parse().unwrap());
    world.advance(Instant::from_millis(9));
    assert_eq!((world.now(), world.is_paused()), (Instant::from_millis(5), true), "time stops at the pause");
    act(&mut world, "resume").unwrap();
    world.advance(Instant::from_millis(9));
    assert_eq!(world.now(), Instant::from_millis(9));
}

#[test]
fn no_field_of_any_action_can_exceed_a_limit_of_the_protocol() {
    let run = |world: &mut World| world.advance(world.now() + Duration::from_millis(500));
    let mut prepared = World::new(1);
    let config = crate::testing::node_config(1, shore_broker::Durability::Written);
    prepared.boot(config, crate::Disk::Model(crate::DiskModel::default()));
    for line in ["create-topic name=orders", "create-topic name=x", "add-consumer name=billing group=billing topics=x"]
    {
        run(&mut prepared);
        act(&mut prepared, line).unwrap();
    }
    let long = "a".repeat(40_000);
    let extremes = [&*long, "2147483647", "-2147483648", "999999999999s"];
    for example in examples().iter().filter(|example| !example.contains('"')) {
        for (field, _) in example.split(' ').filter_map(|word| word.split_once('=')) {
            let prefix = format!("{field}=");
            let others = Vec::from_iter(example.split(' ').filter(|word| !word.starts_with(&prefix))).join(" ");
            for value in extremes {
                let Ok(action) = format!("{others} {prefix}{value}").parse() else { continue };
                let mut world = prepared.clone();
                let error = world.act(action).err().map(String::from).unwrap_or_default();
                if value == long && field != "line" {
                    assert!(error.starts_with(&format!("{field} has 40000 bytes")), "{example}: {field}");
                } else if field.ends_with("-timeout") && example.starts_with("add-") {
                    assert!(error.contains("too long for Kafka's protocol"), "{example}: {field}");
                } else {
                    run(&mut world);
                }
            }
        }
    }
    assert!(act(&mut prepared, &format!("send topic=x key={long} value={long} header.h={long}")).is_ok());
    assert!(act(&mut prepared, &format!("send topic={long} value=x")).is_err());
    assert!(act(&mut prepared, &format!("create-topic name=y config.{long}=1")).is_err());
}

fn examples() -> Vec<&'static str> {
    Action::verbs().flat_map(|(verb, _)| reference::examples_of(verb)).collect()
}
