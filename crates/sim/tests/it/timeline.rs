//! A cluster's history: every point in time can be restored, and a replay from there gives the same events.

use shore_base::{Duration, Instant, Random};
use shore_broker::{CONTROLLERS, Durability};
use shore_history::timeline::{Input, Timeline};
use shore_sim::testing::cluster_config;
use shore_sim::{Disk, DiskModel, World};

/// The actions to apply at random times.
const ACTIONS: [&str; 16] = [
    "kill-node node=1",
    "lose-power node=2",
    "stop-node node=3",
    "kill-node node=101",
    "start-node node=1",
    "start-node node=2",
    "start-node node=3",
    "start-node node=101",
    "fail-disk node=3",
    "fill-disk node=2",
    "heal-disk node=2",
    "heal-disk node=3",
    "cut-link from=1 to=2",
    "heal-link from=1 to=2",
    "send topic=orders value=tea",
    "drop-connections from=shop to=1 responses=2",
];

fn cluster(seed: u64, budget: u64, memory_in_use: fn() -> u64) -> Timeline<()> {
    let mut world = World::new(seed);
    world.subscribe();
    world.start_trace();
    for config in cluster_config(seed, Durability::Written, 3, &CONTROLLERS) {
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    let mut timeline = Timeline::new(world, (), budget, memory_in_use);
    advance_millis(&mut timeline, 2_000);
    act(&mut timeline, "create-topic name=orders partitions=3");
    advance_millis(&mut timeline, 500);
    act(&mut timeline, "add-producer name=shop topic=orders rate=40");
    act(&mut timeline, "add-consumer name=one group=billing topics=orders");
    act(&mut timeline, "add-consumer name=two group=billing topics=orders");
    timeline
}

/// Applies an action and ignores errors, for example that the node is already down.
fn act(timeline: &mut Timeline<()>, action: &str) {
    let _ = timeline.input(Input::Act(action.parse().unwrap_or_else(|error| panic!("{action}: {error}"))));
}

fn advance_millis(timeline: &mut Timeline<()>, millis: u64) {
    timeline.advance(timeline.world().now() + Duration::from_millis(millis));
}

/// Lets a cluster run with faults. Returns some points in time, each with the trace hash at that point.
fn run_with_faults(timeline: &mut Timeline<()>, random: &mut Random) -> Vec<(Instant, u64)> {
    let mut points = Vec::new();
    for _ in 0..20 {
        advance_millis(timeline, random.below(900));
        act(timeline, ACTIONS[random.below(ACTIONS.len() as u64) as usize]);
        advance_millis(timeline, 0);
        points.push((timeline.world().now(), timeline.world().trace_hash()));
    }
    points
}

#[test]
fn every_point_in_time_can_be_restored_and_replayed() {
    restore_and_replay(0..30);
}

#[test]
#[ignore = "the long run has it"]
fn every_point_in_time_can_be_restored_and_replayed_in_many_runs() {
    restore_and_replay(30..200);
}

fn restore_and_replay(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let mut random = Random::stream(seed, "timeline");
        let mut timeline = cluster(seed, u64::MAX, || 0);
        let points = run_with_faults(&mut timeline, &mut random);
        let (_, last) = *points.last().expect("there are points");
        for _ in 0..2 {
            let (at, hash) = points[random.below(points.len() as u64) as usize];
            timeline.go_to(at);
            assert_eq!((timeline.world().now(), timeline.world().trace_hash()), (at, hash), "seed {seed}");
        }
        while !timeline.is_at_end() {
            advance_millis(&mut timeline, 1 + random.below(3_000));
        }
        assert_eq!(timeline.world().trace_hash(), last, "seed {seed}");
    }
}

#[test]
fn an_input_after_a_rewind_forks_a_new_branch() {
    let mut timeline = cluster(1, u64::MAX, || 0);
    advance_millis(&mut timeline, 5_000);
    let end = timeline.end();
    let hash = timeline.world().trace_hash();
    let middle = Instant::from_millis(4_000);
    timeline.go_to(middle);
    assert_eq!((timeline.branch_number(), timeline.is_at_end()), (1, false));
    act(&mut timeline, "kill-node node=1");
    advance_millis(&mut timeline, 1_000);
    assert!(timeline.is_at_end() && timeline.world().trace_hash() != hash);
    let branches: Vec<_> =
        timeline.branches().into_iter().map(|branch| (branch.number, branch.forked_from, branch.end)).collect();
    assert_eq!(branches, [(1, None, end.at), (2, Some((1, middle)), Instant::from_millis(5_000))]);

    timeline.switch_branch(1);
    assert_eq!((timeline.branch_number(), timeline.world().now()), (1, Instant::from_millis(5_000)));
    timeline.go_to(end.at);
    assert_eq!((timeline.is_at_end(), timeline.world().trace_hash()), (true, hash));
}

#[test]
fn stepping_back_reverses_each_step() {
    let mut timeline = cluster(1, u64::MAX, || 0);
    advance_millis(&mut timeline, 3_000);
    let mut hashes = Vec::new();
    while hashes.len() < 30 {
        if timeline.step().is_some_and(|events| !events.is_empty()) {
            hashes.push((timeline.position(), timeline.world().trace_hash()));
        }
    }
    for expected in hashes.iter().rev().skip(1) {
        timeline.step_back();
        assert_eq!((timeline.position(), timeline.world().trace_hash()), *expected);
    }
}

#[test]
fn a_rollback_discards_the_later_history() {
    let mut timeline = cluster(1, u64::MAX, || 0);
    advance_millis(&mut timeline, 1_000);
    let committed = timeline.position();
    let hash = timeline.world().trace_hash();
    advance_millis(&mut timeline, 1_000);
    act(&mut timeline, "kill-node node=1");
    timeline.roll_back(committed);
    assert_eq!((timeline.is_at_end(), timeline.branches().len(), timeline.world().trace_hash()), (true, 1, hash));
    assert!(timeline.input(Input::Act("start-node node=1".parse().expect("an action"))).is_err(), "it still runs");
}

#[test]
fn rewinding_works_above_the_memory_budget() {
    let mut timeline = cluster(1, 0, || u64::MAX);
    advance_millis(&mut timeline, 60_000);
    let middle = Instant::from_millis(30_000);
    timeline.go_to(middle);
    let hash = timeline.world().trace_hash();
    timeline.go_to(timeline.end().at);
    advance_millis(&mut timeline, 600_000);
    timeline.go_to(middle);
    assert_eq!(timeline.world().trace_hash(), hash);
}
