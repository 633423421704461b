//! Plays `tests/applications.txt` in the page's cluster.

use shore_base::{Duration, NodeId};
use shore_history::reload::Kept;
use shore_sim::saved::SavedApplications;
use shore_sim::{ActionError, ActorEvent, Disk, DiskModel, EventKind, Ticket, World, WorldOutput};

use super::boot_nodes;

const TABLE: &str = include_str!("../../../../tests/applications.txt");

/// The delays find records in each place: fetched, lingering, in flight, and delivered but not committed.
#[test]
fn a_reload_changes_no_results() {
    let mut world = start(3);
    let delays = [0, 2, 4, 6, 8, 12, 50, 100, 102, 104, 106, 1_000];
    for (number, millis) in (1..).zip(delays) {
        act_on_all(&mut world, "input", number);
        wait(&mut world, millis);
        assert_eq!(reload(&mut world, 3), [""; 0]);
        wait(&mut world, 5_000);
    }
    check_outputs(world, delays.len());
}

#[test]
fn a_clean_stop_changes_no_results() {
    let mut world = start(1);
    act_on_all(&mut world, "input", 1);
    wait(&mut world, 1_000);
    world.shut_down();
    wait(&mut world, 2_000);
    assert!(std::iter::from_fn(|| world.poll()).any(|output| matches!(output, WorldOutput::ShutDown)));
    let mut world = boot_again(&world, 1);
    world.start(&[], |_, _| {}).unwrap();
    let ticket = world.resume_applications(Vec::new()).unwrap();
    wait_for(&mut world, ticket).unwrap();
    act_on_all(&mut world, "input", 2);
    wait(&mut world, 9_000);
    check_outputs(world, 2);
}

#[test]
fn a_saved_copy_changes_no_results() {
    let mut world = start(3);
    act(&mut world, "add-consumer group=jobs topics=streams-in protocol=share");
    act_on_all(&mut world, "input", 1);
    wait(&mut world, 1_000);
    let mut world = boot_again(&world, 3);
    world.start(&[], |_, _| {}).unwrap();
    let ticket = world.resume_applications(Vec::new()).unwrap();
    wait_for(&mut world, ticket).unwrap();
    let groups = (1..=3).flat_map(|node| world.node(NodeId(node)).unwrap().groups());
    assert_eq!(groups.flat_map(|group| group.members).count(), 0, "old members would block the new ones");
    act_on_all(&mut world, "input", 2);
    wait(&mut world, 9_000);
    check_outputs(world, 2);
}

#[test]
fn a_reload_stores_the_offsets_of_a_standalone_worker() {
    let mut world = boot_nodes(1, &[], |_| Disk::Model(DiskModel::default()));
    world.start(&[], |_, _| {}).unwrap();
    act(&mut world, "append-line file=test.txt line=foo");
    let files = ["standalone", "file-source", "file-sink"].map(|name| format!("config/connect-{name}.properties"));
    for _ in 0..2 {
        world.act(format!("type line=\"connect-standalone.sh {}\"", files.join(" ")).parse().unwrap()).unwrap();
        wait(&mut world, 8_000);
        assert_eq!(world.external_files()["test.sink.txt"], "foo\n");
        assert_eq!(reload(&mut world, 1), [""; 0]);
    }
}

#[test]
fn a_shutdown_does_not_wait_for_an_application_that_is_cut_off() {
    let mut world = start(1);
    act(&mut world, "isolate of=streams");
    world.shut_down();
    wait(&mut world, 7_000);
    assert_eq!(world.running_nodes().count(), 0);
    assert!(log(&mut world).iter().any(|line| line.starts_with("streams: could not stop cleanly")));
}

#[test]
fn each_failure_is_reported_and_restarts_no_other_task() {
    let mut world = start(1);
    act_on_all(&mut world, "input", 1);
    log(&mut world);
    act_on_all(&mut world, "fail", 0);
    wait(&mut world, 10_000);
    let failures: Vec<String> = world.application_failures().map(|failure| format!("{failure:?}")).collect();
    let log = log(&mut world);
    for (id, failure) in entries("failure") {
        let is_report = |line: &String| line.contains(&format!("{id}-bad")) && line.contains(&failure);
        assert!(failures.iter().any(is_report) && log.iter().any(is_report), "{id}: {failures:#?} {log:#?}");
    }
    let mut started = log.iter().filter(|line| line.contains("Starting task"));
    assert!(started.all(|line| line.contains("-bad")), "{log:#?}");
}

#[test]
fn the_first_dropped_record_is_logged() {
    let mut world = start(1);
    for _ in 0..2 {
        act(&mut world, "send topic=streams-in value=v");
        wait(&mut world, 1_000);
    }
    let log = log(&mut world).join("\n");
    assert_eq!(log.matches("streams: WARN Dropped a record, because its key is null").count(), 1, "{log}");
}

#[test]
fn a_reload_that_cannot_be_exact_names_the_repeated_records() {
    let mut world = start(1);
    let source = r#"builder.stream("streams-in").mapValues(value -> value.repeat(500)).to("small");"#;
    act(&mut world, "create-topic name=small config.max.message.bytes=100");
    act(&mut world, &format!("add-streams-app name=large config.linger.ms=20000 source={source:?}"));
    act_on_all(&mut world, "input", 1);
    wait(&mut world, 5_000);
    let expected = "For large, the reload was a crash (MESSAGE_TOO_LARGE). It handles these offsets twice: 0 to 0 of streams-in-0.";
    assert_eq!(reload(&mut world, 1), [expected]);
}

/// The lines of the table with this key, each with the id of its section.
fn entries(key: &str) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    for (id, lines) in TABLE.split("\n[").skip(1).filter_map(|section| section.split_once(']')) {
        let values = lines.lines().filter_map(|line| line.strip_prefix(key)?.strip_prefix(": "));
        found.extend(values.map(|value| (id, value.replace("$id", id))));
    }
    found
}

fn entry_of(id: &str, key: &str) -> Option<String> {
    entries(key).into_iter().find(|(other, _)| *other == id).map(|(_, value)| value)
}

fn start(brokers: i32) -> World {
    let mut world = boot_nodes(brokers, &[], |_| Disk::Model(DiskModel::default()));
    world.start(&[], |_, _| {}).unwrap();
    for (id, _) in entries("input") {
        act(&mut world, &format!("create-topic name={id}-in partitions=1"));
    }
    act_on_all(&mut world, "add", 0);
    wait(&mut world, 8_000);
    world
}

/// Returns the messages about crashes.
fn reload(world: &mut World, brokers: i32) -> Vec<String> {
    let (new, _, problems) = super::reload_world(world, &Kept::of(world), brokers);
    *world = new;
    problems.crashes
}

fn boot_again(old: &World, brokers: i32) -> World {
    let mut saved = SavedApplications::default();
    for (name, bytes) in old.save_applications_with_pending_work().changed_files(&saved) {
        saved.read_file(name, &bytes).unwrap();
    }
    let mut world =
        boot_nodes(brokers, &[], |node| Disk::Files(DiskModel::default(), old.files_of(node).unwrap().clone()));
    world.set_wall(old.wall());
    world.load_applications(saved);
    world
}

fn check_outputs(mut world: World, inputs: usize) {
    for (id, _) in entries("input") {
        let topic = entry_of(id, "output").unwrap_or(format!("{id}-out"));
        world.events();
        act(&mut world, &format!("add-consumer group={id}-reader topics={topic} isolation=read_committed"));
        wait(&mut world, 4_000);
        let batches = world.events().into_iter().filter_map(|event| match event.kind {
            EventKind::Actor { event: ActorEvent::Consumed { records, .. }, .. } => Some(records),
            _ => None,
        });
        let values: Vec<String> =
            batches.flatten().map(|(_, value)| value.unwrap().escape_ascii().to_string()).collect();
        assert_eq!(values.len(), inputs, "{id}: {values:?}");
        for (number, value) in (1..).zip(&values) {
            assert!(value.contains(&entry_of(id, "value").unwrap_or(format!("v{number}"))), "{id}: {values:?}");
        }
    }
}

fn act_on_all(world: &mut World, key: &str, number: usize) {
    let lines = entries(key).into_iter().map(|(_, line)| line.replace("$n", &number.to_string()));
    let tickets: Vec<_> = lines.map(|line| world.act_and_track(line.parse().unwrap())).collect();
    for ticket in tickets {
        let result = wait_for(world, ticket);
        assert!(result.is_ok() || key == "fail", "{result:?}");
    }
}

fn act(world: &mut World, line: &str) {
    let ticket = world.act_and_track(line.parse().unwrap());
    wait_for(world, ticket).unwrap();
}

fn wait_for(world: &mut World, ticket: Ticket) -> Result<(), ActionError> {
    loop {
        match world.take_action_result(ticket) {
            Some(result) => return result,
            None => wait(world, 1),
        }
    }
}

fn log(world: &mut World) -> Vec<String> {
    let outputs = std::iter::from_fn(|| world.poll());
    outputs
        .filter_map(|output| if let WorldOutput::ApplicationLog(line) = output { Some(line) } else { None })
        .collect()
}

fn wait(world: &mut World, millis: u64) {
    world.advance(world.now() + Duration::from_millis(millis));
}
