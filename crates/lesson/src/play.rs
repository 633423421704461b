//! A lesson that is being played: its cluster, and the learner's progress.

use shore_base::{Duration, Instant, Uuid, WallTime};
use shore_broker::NodeConfig;
use shore_sim::layout::{Layout, base_config, fixed_node_configs, on_localhost};
use shore_sim::recording::Setup;
use shore_sim::{Event, World};

use crate::Lesson;
use crate::facts::Facts;
use crate::goal::{ClusterState, Goal, Status, parse_goals};

#[derive(Clone)]
pub struct Play {
    pub world: World,
    pub progress: Progress,
    /// How the world has begun.
    pub setup: Setup,
}

/// The goals that the learner has reached. The host passes it all events of the world.
#[derive(Clone)]
pub struct Progress {
    facts: Facts,
    /// The goals of each step. They remember what has held so far.
    steps: Vec<Vec<Goal>>,
    step: usize,
    goals: Vec<Status>,
    next_check: Instant,
}

/// How often goals are checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

impl Play {
    /// Starts the cluster of a lesson, and runs its start script. `wall` is the time of day
    /// at the start. `on_events` gets all events.
    pub fn start(
        lesson: &Lesson,
        seed: u64,
        wall: WallTime,
        mut on_events: impl FnMut(&World, &[Event]),
    ) -> Result<Self, String> {
        let nodes = node_configs(lesson.brokers, seed);
        let setup = Setup { seed, wall, nodes, disk_capacity: None, script: lesson.start.clone() };
        let mut progress = Progress::new(lesson);
        let world = setup.start(|world, events| {
            events.iter().for_each(|event| progress.observe(event));
            on_events(world, events);
        })?;
        progress.begin(&world);
        Ok(Self { world, progress, setup })
    }

    /// Advances the clock and returns the events. Nothing happens while the clock is paused.
    pub fn advance(&mut self, time: Duration) -> Vec<Event> {
        let end = self.world.now() + time;
        let mut all_events = Vec::new();
        loop {
            self.world.advance(end.min(self.progress.next_check.max(self.world.now())));
            // The disks are modelled, so no output needs handling.
            while self.world.poll().is_some() {}
            let events = self.world.events();
            events.iter().for_each(|event| self.progress.observe(event));
            all_events.extend(events);
            self.progress.check(&self.world);
            if self.world.now() >= end || self.world.is_paused() {
                return all_events;
            }
        }
    }
}

impl Progress {
    /// Creates a single step that waits for goals such as `lag(billing) >= 10`, from now on. The world must keep a ledger.
    pub fn until(goals: &str, world: &World) -> Result<Self, String> {
        let goals =
            parse_goals(goals).map_err(|(_, message)| format!("{message}. For example: lag(billing) >= 100"))?;
        let (facts, next_check) = (Facts::default(), world.now());
        goals.iter().try_for_each(|goal| goal.check_names(&ClusterState::new(world, &facts)))?;
        let mut progress = Self { facts, steps: vec![goals], step: 0, goals: Vec::new(), next_check };
        progress.check(world);
        Ok(progress)
    }

    fn new(lesson: &Lesson) -> Self {
        Self {
            facts: Facts::default(),
            steps: lesson.steps.iter().map(|step| step.goals.clone()).collect(),
            step: 0,
            goals: Vec::new(),
            // The first check follows the start of the lesson.
            next_check: Instant::MAX,
        }
    }

    /// Starts checking goals. Crashes and node starts of the setup script do not count.
    fn begin(&mut self, world: &World) {
        self.facts.starts.clear();
        self.facts.crashes.clear();
        self.next_check = world.now();
        self.check(world);
    }

    pub fn observe(&mut self, event: &Event) {
        self.facts.observe(event);
    }

    /// Checks the goals of the current step if a check is due, and advances to the next step if all are met. Returns
    /// whether anything has changed.
    pub fn check(&mut self, world: &World) -> bool {
        if world.now() < self.next_check {
            return false;
        }
        self.next_check = world.now() + CHECK_INTERVAL;
        let cluster = ClusterState::new(world, &self.facts);
        let before = (self.step, self.goals.clone());
        while let Some(goals) = self.steps.get_mut(self.step) {
            self.goals = goals.iter_mut().map(|goal| goal.check(&cluster)).collect();
            if !self.goals.iter().all(|status| status.is_met) {
                break;
            }
            self.step += 1;
        }
        before != (self.step, self.goals.clone())
    }

    /// The index of the current step. It is the number of steps once all goals have been reached.
    pub fn step(&self) -> usize {
        self.step
    }

    pub fn is_done(&self) -> bool {
        self.step == self.steps.len()
    }

    /// The goals of the current step.
    pub fn goals(&self) -> &[Status] {
        &self.goals
    }
}

fn node_configs(brokers: i32, seed: u64) -> Vec<NodeConfig> {
    let layout = Layout::new(brokers);
    let base = base_config(Uuid(*b"kafka-shore test"), brokers as usize, seed);
    fixed_node_configs(base, &layout.addresses(on_localhost), &layout.controllers)
}
