//! Measures how fast simulated clusters run. They have three controllers, and Kafka's default number of replicas and
//! partitions for offsets.

use std::time::Duration;

use shore_base::Uuid;
use shore_broker::CONTROLLERS;
use shore_ledger::WithLedger;
use shore_sim::layout::{Layout, base_config, on_own_host};
use shore_sim::snapshot::{ActorSnapshot, ActorState};
use shore_sim::{Action, ConsumerSpec, Disk, DiskModel, ProducerSpec, Rate, World};

use crate::wire::TOPIC;

/// The rate of a cluster with clients, in records per second.
pub const RATE: u64 = 100;
/// The time that a cluster has to start, and its clients to join.
const START: Duration = Duration::from_secs(20);

/// What a simulated cluster costs, in milliseconds of CPU time.
pub struct Cost {
    /// One second of virtual time.
    pub second: f64,
    /// One message, wake-up or completed store call.
    pub event: f64,
}

/// Measures events of clusters with this many brokers, for [`crate::growth`].
pub fn events(brokers: usize, _: &dyn Fn() -> f64) -> Vec<(&'static str, f64)> {
    vec![
        ("an event in an idle simulated cluster", run(brokers, 0).event),
        ("an event in a simulated cluster with 100 records per second", run(brokers, RATE).event),
    ]
}

/// Runs a cluster whose topic has a partition for each broker. With a rate, a producer writes this many records per
/// second, and a consumer reads them.
pub fn run(brokers: usize, rate: u64) -> Cost {
    measure(start(brokers), brokers, rate)
}

/// Like [`run`], in a world that tracks each record, as those of the page do.
pub fn run_with_ledger(brokers: usize, rate: u64) -> Cost {
    let mut world = start(brokers);
    world.keep_ledger();
    measure(world, brokers, rate)
}

fn measure(mut world: World, brokers: usize, rate: u64) -> Cost {
    let create = format!("create-topic name={TOPIC} partitions={brokers}");
    world.act(create.parse().expect("an action")).expect("the topic is new");
    if rate > 0 {
        let producer = ProducerSpec { rate: Rate::per_second(rate), ..ProducerSpec::new("producer", TOPIC) };
        world.act(Action::add(producer)).expect("the name is free");
        world.act(Action::add(ConsumerSpec::new("consumer", "group", TOPIC))).expect("the name is free");
    }
    world.advance(world.now() + START);
    let seconds = if rate > 0 { 60 } else { 600 };
    let before = acknowledged(&world);
    let end = world.now() + Duration::from_secs(seconds);
    let mut events = 0;
    let start = cpu_millis();
    while world.next_due().is_some_and(|(due, _)| due <= end) {
        world.step();
        events += 1;
    }
    let millis = cpu_millis() - start;
    let written = acknowledged(&world) - before;
    assert!(written.abs_diff(rate * seconds) <= rate, "the cluster wrote {written} records in {seconds} s");
    Cost { second: millis / seconds as f64, event: millis / f64::from(events) }
}

fn start(brokers: usize) -> World {
    let mut world = World::new(1);
    let layout = Layout { brokers: brokers as i32, controllers: CONTROLLERS.to_vec() };
    for config in layout.node_configs(&base_config(Uuid([1; 16]), brokers, 1), on_own_host) {
        world.boot(config, Disk::Model(DiskModel::default()));
    }
    world.advance(world.now() + START);
    assert!(world.is_ready(), "all nodes start");
    world
}

/// Returns the number of records that the cluster has acknowledged.
fn acknowledged(world: &World) -> u64 {
    let of_actor = |actor: &ActorSnapshot| match actor.state {
        ActorState::Producer { acknowledged, .. } => acknowledged,
        _ => 0,
    };
    world.snapshot().actors.iter().map(of_actor).sum()
}

/// The CPU time of this thread. These figures have no reference that runs under the same load, so the time of other
/// processes must not count.
fn cpu_millis() -> f64 {
    let times = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux counts the CPU time of threads");
    let nanos: f64 = times.split(' ').next().and_then(|nanos| nanos.parse().ok()).expect("a number");
    nanos / 1e6
}
