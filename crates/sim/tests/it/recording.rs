//! Recordings replay their runs.

use shore_base::{Duration, Instant, Uuid, WallTime};
use shore_history::recording::{InitialState, Recording, VERSION};
use shore_history::timeline::{Input, Timeline};
use shore_sim::layout::{Layout, base_config, on_localhost};
use shore_sim::parse_script;

const SCRIPT: &str = "shore-script 1
create-topic name=orders partitions=3 replication=3 config.min.insync.replicas=2
create-topic name=latest partitions=1 replication=3 config.cleanup.policy=compact config.segment.ms=2000
add-producer name=shop topic=orders rate=5
add-consumer name=books group=billing topics=orders
add-processor name=copy group=copies from=orders to=latest transactional-id=copy
";
const ACTIONS: [&str; 6] = [
    "kill-node node=2",
    "add-producer name=web topic=orders rate=3 acks=1",
    "start-node node=2",
    "isolate of=1",
    "kill-node node=101",
    "reconnect of=1",
];

#[test]
fn a_recording_replays_the_same_run_and_opens_at_the_same_time() {
    let mut original = run();
    original.go_to(Instant::from_millis(31_234));
    let bytes = Recording::new(initial_state(), &original).encode().unwrap();
    assert!(bytes.len() < 1_000, "{} bytes", bytes.len());
    let replayed = replay(&bytes);
    let state = |timeline: &Timeline<()>| {
        (timeline.position(), timeline.world().trace_hash(), timeline.last_world().trace_hash())
    };
    assert_eq!(state(&replayed), state(&original));
}

#[test]
fn the_version_changes_with_the_behaviour() {
    let hash = format!("{:016x}", run().world().trace_hash());
    let advice = "old links no longer replay exactly: increase recording::VERSION, and update both values here";
    assert_eq!((VERSION, hash.as_str()), (9, "3839cd7a88a5bf83"), "{advice}");
}

#[test]
fn a_recording_of_another_version_plays_its_actions() {
    let original = run();
    let mut recording = Recording::new(initial_state(), &original);
    recording.version += 1;
    let replayed = replay(&recording.encode().unwrap());
    let states =
        |timeline: &Timeline<()>| timeline.world().snapshot().nodes.iter().map(|node| node.state).collect::<Vec<_>>();
    assert_eq!((replayed.world().now(), states(&replayed)), (original.world().now(), states(&original)));
}

#[test]
fn a_truncated_recording_is_refused() {
    let bytes = Recording::new(initial_state(), &start(&initial_state())).encode().unwrap();
    assert!((0..bytes.len() - 8).all(|len| Recording::decode(&bytes[..len]).is_err()));
}

fn initial_state() -> InitialState {
    let nodes = Layout::new(3).node_configs(&base_config(Uuid([1; 16]), 3, 5), on_localhost);
    InitialState {
        seed: 5,
        wall: WallTime::from_millis(1_800_000_000_000),
        nodes,
        disk_capacity: None,
        script: parse_script(SCRIPT).unwrap(),
    }
}

fn start(initial_state: &InitialState) -> Timeline<()> {
    let mut world = initial_state.start(|_, _| {}).unwrap();
    world.start_trace();
    Timeline::new(world, (), u64::MAX, || 0)
}

fn run() -> Timeline<()> {
    let mut timeline = start(&initial_state());
    for action in ACTIONS {
        // The step puts the input between two steps at the same time.
        timeline.step();
        timeline.input(Input::Act(action.parse().unwrap())).unwrap();
        timeline.advance(timeline.world().now() + Duration::from_secs(11));
    }
    timeline
}

fn replay(bytes: &[u8]) -> Timeline<()> {
    let mut recording = Recording::decode(bytes).unwrap();
    let mut timeline = start(&recording.initial_state);
    while recording.replay(&mut timeline, Duration::from_millis(700)) {}
    timeline
}
