//! A Kafka Streams application whose instances crash, stop and lose their links. At the end, its output is compared
//! with that of a run without a cluster.

use std::collections::BTreeMap;

use bytes::Bytes;
use shore_base::{Duration, Random};
use shore_client::Record;
use shore_sim::{Action, StreamsSpec, World};
use shore_streams::instance::Status;
use shore_streams::{Config, TestDriver};

use super::blueprint::{SOURCE, one_of};
use super::swarm::{FaultStep, Plan, TIME_WITH_FAULTS};
use crate::ReadRecords;

/// The application id, and the prefix of its clients and topics.
pub(super) const APPLICATION: &str = "pipeline";
pub(super) const OUTPUT: &str = "pipeline-output";
pub(super) const INVARIANT: &str = "53: Kafka Streams loses no input, and with exactly-once counts each one once";

/// The set of results does not depend on the order of the inputs, which look like `north-17`.
const TOPOLOGY: &str = r#"
    Function<Object, Long> number = name -> Long.parseLong(name.toString().split("-")[1]);
    Duration hour = Duration.ofHours(1);
    TimestampExtractor time = (record, previous) -> 1_767_225_600_000L + number.apply(record.value());
    KStream<String, String> all = builder.stream("source", Consumed.<String, String>with(time))
        .selectKey((key, name) -> "k" + number.apply(name) % 5)
        .repartition();
    all.mapValues(name -> "copy " + name).to("pipeline-output");
    all.groupByKey().count().toStream().mapValues((key, n) -> "count " + key + " " + n).to("pipeline-output");
    all.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMillis(50), hour)).count()
        .toStream().map((key, n) -> KeyValue.pair("w", "count " + key + " " + n)).to("pipeline-output");
    all.join(all, (a, b) -> "pair " + a + " " + b, JoinWindows.ofTimeDifferenceAndGrace(Duration.ZERO, hour))
        .to("pipeline-output");
"#;

pub(super) fn instances(seed: u64) -> Vec<StreamsSpec> {
    let random = &mut Random::stream(seed, "streams");
    let configs = [
        ("processing.guarantee", one_of(random, &["exactly_once_v2", "exactly_once_v2", "at_least_once"])),
        ("num.standby.replicas", one_of(random, &["0", "1"])),
        ("commit.interval.ms", one_of(random, &["100", "1000", "3000"])),
        ("transaction.timeout.ms", one_of(random, &["5000", "20000"])),
        ("linger.ms", one_of(random, &["100", "2000"])),
        ("isolation.level", "read_committed"),
        ("session.timeout.ms", "6000"),
        ("heartbeat.interval.ms", "500"),
        ("repartition.purge.interval.ms", "2000"),
    ];
    let count = 1 + random.below(3);
    let instance = |number| StreamsSpec {
        name: format!("{APPLICATION}-{number}"),
        application_id: APPLICATION.to_owned(),
        source: TOPOLOGY.into(),
        configs: configs.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect(),
        pace: one_of(random, &[0, 0, 100]),
        restore_pace: one_of(random, &[0, 200]),
    };
    (1..=count).map(instance).collect()
}

pub(super) fn plan_faults(seed: u64) -> Plan {
    let random = &mut Random::stream(seed, "streams faults");
    let mut plan = Vec::new();
    for _ in 0..1 + random.below(5) {
        let spec = one_of(random, &instances(seed));
        let line = |start: &str| format!("{start}={}", spec.name).parse::<Action>().expect("an action");
        let steps = match random.below(6) {
            0 | 1 => vec![line("vanish actor"), Action::add(spec)],
            2 | 3 => vec![line("isolate of"), line("reconnect of")],
            4 => vec![line("stop actor"), Action::add(spec)],
            _ => vec![Action::Restart(spec.into())],
        };
        let start = 1_000 + random.below(20_000);
        let times = [start, start + random.below(11_000)].map(Duration::from_millis);
        plan.extend(times.into_iter().zip(steps.into_iter().map(FaultStep::Act)));
    }
    plan.retain(|(at, _)| *at < TIME_WITH_FAULTS);
    plan
}

/// The actions that start the instances that are gone, or that could not create their topics while brokers were down.
pub(super) fn revive(world: &World, seed: u64) -> Vec<Action> {
    let revive = |spec: StreamsSpec| {
        let Some(instance) = world.streams_instances().find(|instance| instance.settings.name == spec.name) else {
            return Some(Action::add(spec));
        };
        let failure = instance.failure.as_ref()?;
        assert!(failure.lacks_topic, "{} has failed: {failure}", spec.name);
        Some(Action::Restart(spec.into()))
    };
    instances(seed).into_iter().filter_map(revive).collect()
}

pub(super) fn is_done(world: &World) -> bool {
    world.streams_instances().all(|instance| instance.status() == Status::Running && instance.is_flushed())
}

/// Returns the first difference. Both arguments have committed records.
pub(super) fn compare(seed: u64, inputs: &ReadRecords, outputs: &ReadRecords) -> Option<String> {
    let config = Config::new(APPLICATION, &instances(seed)[0].configs).expect("the configs are valid");
    let is_exactly_once = config.is_exactly_once;
    let mut driver = TestDriver::new(TOPOLOGY, config).expect("the topology is valid");
    let [source, output] = [SOURCE, OUTPUT].map(|name| driver.topology.find_topic(name).expect("the topology has it"));
    for value in inputs.iter().filter(|((topic, _), _)| topic == SOURCE).flat_map(|(_, log)| log.values()) {
        driver.pipe(source, Record { value: Some(value.clone()), ..Record::default() }).expect("the input is valid");
    }
    let mut tally: BTreeMap<&Bytes, (u32, u32)> = BTreeMap::new();
    for value in driver.outputs[output].iter().flat_map(|record| &record.value) {
        tally.entry(value).or_default().0 += 1;
    }
    for value in outputs.values().flat_map(BTreeMap::values) {
        tally.entry(value).or_default().1 += 1;
    }
    // Without exactly-once, repeated inputs and removed instances that still write make counts wrong, as in Kafka.
    let (value, (expected, actual)) = tally.into_iter().find(|(value, (expected, actual))| {
        if is_exactly_once { actual != expected } else { actual < expected && !value.starts_with(b"count") }
    })?;
    Some(format!("the output has {value:?} {actual} times instead of {expected}"))
}
