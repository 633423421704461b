//! Instances of Kafka Streams applications in a cluster. `streams.txt` has the transcripts, and `UPDATE=1` rewrites it.
//!
//! In a transcript, `|` lines are the source for the following instances. `$` is an action, after which two seconds
//! pass. `?` shows the instances, their log, or the committed records of a topic.

use std::time::Duration;

use shore_broker::{CONTROLLERS, Durability};
use shore_sim::testing::cluster_config;
use shore_sim::{ActorEvent, Disk, DiskModel, EventKind, World};
use shore_streams::Instance;
use shore_streams::instance::Status;

#[test]
#[expect(clippy::disallowed_methods, reason = "the transcripts are a file")]
fn transcripts() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/streams.txt");
    let expected = std::fs::read_to_string(path).unwrap();
    let actual: Vec<String> = expected.trim_end().split("\n\n").map(play).collect();
    if std::env::var_os("UPDATE").is_some() {
        return std::fs::write(path, actual.join("\n\n") + "\n").unwrap();
    }
    for (actual, expected) in actual.iter().zip(expected.trim_end().split("\n\n")) {
        assert!(actual == expected, "{actual}");
    }
}

#[test]
fn an_application_continues_while_a_broker_stays_isolated() {
    let source = r#"builder.stream("in").groupBy((key, value) -> "all").count()
        .toStream().mapValues(count -> "" + count).to("out");"#;
    let mut stalled = Vec::new();
    let mut has_reached_deadline = false;
    for guarantee in ["at_least_once", "exactly_once_v2"] {
        for broker in 1..=3 {
            let mut world = World::new(7);
            for config in cluster_config(7, Durability::Written, 3, &CONTROLLERS[..1]) {
                world.boot(config, Disk::Model(DiskModel::default()));
            }
            let settings = format!("application-id=app source={source:?} config.processing.guarantee={guarantee}");
            for action in [
                "create-topic name=in partitions=3 replication=3",
                "create-topic name=out partitions=1 replication=3",
                "add-producer name=shop topic=in rate=2 limit=40 keys=6",
                &format!("add-streams-app name=a {settings}"),
                &format!("add-streams-app name=b {settings}"),
                &format!("isolate of={broker}"),
            ] {
                wait(&mut world, 4);
                world.act(action.parse().unwrap()).unwrap();
            }
            // A consumer may need two periods of `metadata.max.age.ms`.
            wait(&mut world, 900);
            let is_done = |instance: &Instance| instance.status() == Status::Running && instance.is_flushed();
            let processed: u64 = world.streams_instances().map(|instance| instance.counts.processed).sum();
            let mut logs = world.streams_instances().flat_map(|instance| &instance.log);
            has_reached_deadline |= logs.any(|line| line.text.contains("max.block.ms"));
            // The producer of the input may have given up on some records.
            let mut healed = world.clone();
            healed.act(format!("reconnect of={broker}").parse().unwrap()).unwrap();
            wait(&mut healed, 15);
            let inputs = read(healed.clone(), "in").len() as u64;
            let counts: Vec<u64> = read(healed, "out").iter().map(|count| count.parse().unwrap()).collect();
            if guarantee == "exactly_once_v2" {
                assert_eq!(counts, Vec::from_iter(1..=inputs), "broker {broker}");
            } else {
                assert!(counts.iter().any(|count| *count >= inputs), "broker {broker}: {inputs} inputs, {counts:?}");
            }
            // Each record is processed before and after the repartition topic.
            if inputs < 30 || processed < 2 * inputs || !world.streams_instances().all(is_done) {
                let logs: Vec<_> =
                    world.streams_instances().map(|instance| (describe(instance), &instance.log)).collect();
                stalled.push(format!("{guarantee}, broker {broker}: {inputs} inputs, {processed} processed, {logs:?}"));
            }
        }
    }
    assert!(stalled.is_empty(), "{stalled:#?}");
    assert!(has_reached_deadline, "no instance has waited for an isolated coordinator");
}

fn play(transcript: &str) -> String {
    let mut world = World::new(7);
    for config in cluster_config(7, Durability::Written, 1, &CONTROLLERS[..1]) {
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    wait(&mut world, 3);
    let mut source = String::new();
    let mut lines: Vec<String> = Vec::new();
    for line in transcript.lines().filter(|line| !line.starts_with(' ')) {
        let continues_source = lines.last().is_some_and(|last| last.starts_with('|'));
        lines.push(line.to_owned());
        match line.split_once(' ').unwrap() {
            ("|", code) if continues_source => source += &format!("\n{code}"),
            ("|", code) => source = code.to_owned(),
            ("$", action) => {
                let action =
                    action.replace("-streams-app", &format!("-streams-app application-id=app source={source:?}"));
                lines.extend(world.act(action.parse().unwrap()).err().map(|error| format!("  {error}")));
                wait(&mut world, 2);
            }
            ("wait", seconds) => wait(&mut world, seconds.parse().unwrap()),
            ("?", "instances") => lines.extend(world.streams_instances().map(describe)),
            ("?", "log") => {
                let printed = world.streams_instances().flat_map(|instance| &instance.log);
                lines.extend(printed.map(|line| format!("  {}", line.text)));
            }
            ("?", topic) => lines.push(format!("  [{}]", read(world.clone(), topic).join(", "))),
            _ => {}
        }
    }
    lines.join("\n")
}

fn describe(instance: &Instance) -> String {
    let tasks: Vec<String> = instance.tasks.iter().map(|(id, task)| format!("{id} {:?}", task.role)).collect();
    let name = &instance.settings.name;
    match &instance.failure {
        Some(failure) => format!("  {name}: {failure}"),
        None => {
            format!("  {name}: {:?}, {} restored [{}]", instance.status(), instance.counts.restored, tasks.join(", "))
        }
    }
}

fn read(mut world: World, topic: &str) -> Vec<String> {
    world.subscribe();
    world
        .act(format!("add-consumer name=reader group=reader topics={topic} isolation=read_committed").parse().unwrap())
        .unwrap();
    wait(&mut world, 2);
    let batches = world.events().into_iter().filter_map(|event| match event.kind {
        EventKind::Actor { event: ActorEvent::Consumed { topic: read, records, .. }, .. } if read == topic => {
            Some(records)
        }
        _ => None,
    });
    batches.flatten().map(|(_, value)| value.unwrap_or_default().escape_ascii().to_string()).collect()
}

fn wait(world: &mut World, seconds: u64) {
    world.advance(world.now() + Duration::from_secs(seconds));
}
