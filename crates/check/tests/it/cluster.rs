//! A simulated cluster with one node that a test acts on. It records all events and checks the invariants.

use std::time::Duration;

use shore_broker::Durability;
use shore_check::Checker;
use shore_sim::testing::node_config;
use shore_sim::{Disk, DiskModel, Event, World};

pub struct Cluster {
    pub world: World,
    pub checker: Checker,
    pub events: Vec<Event>,
}

impl Cluster {
    pub fn boot() -> Self {
        let mut world = World::new(5);
        world.subscribe();
        world.boot(node_config(5, Durability::Written), Disk::Model(DiskModel::default()));
        Self { world, checker: Checker::default(), events: Vec::new() }
    }

    /// Carries out an action in its text form, such as `kill-node node=1`.
    pub fn act(&mut self, action: &str) {
        let parsed = action.parse().unwrap_or_else(|error| panic!("{action}: {error}"));
        self.world.act(parsed).unwrap_or_else(|error| panic!("{action}: {error}"));
    }

    /// Runs the cluster for this much virtual time. No invariant may be broken.
    pub fn advance(&mut self, seconds: u64) {
        let end = self.world.now() + Duration::from_secs(seconds);
        while self.world.next_due().is_some_and(|(due, _)| due <= end) {
            self.step();
        }
        assert_eq!(self.checker.violations(), []);
    }

    /// Runs until the next event.
    pub fn step(&mut self) {
        self.world.step();
        for event in self.world.events() {
            self.checker.observe(&event);
            self.events.push(event);
        }
        while self.world.poll().is_some() {}
    }
}
