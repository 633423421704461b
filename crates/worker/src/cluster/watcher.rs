//! The page's timeline watcher.

use shore_experiment::scenario::RunLog;
use shore_history::timeline::{Input, Watcher};
use shore_lesson::Progress;
use shore_lesson::challenge::Workbench;
use shore_lesson::incident::Monitor;
use shore_sim::{Event, World};
use shore_view::capture::Observer;

/// The state that the timeline saves and restores together with the world.
#[derive(Clone)]
pub struct PageWatcher {
    pub observer: Observer,
    pub log: RunLog,
    /// Set if this is the cluster of a lesson.
    pub progress: Option<Progress>,
    /// Set if this is the cluster of a challenge.
    pub workbench: Option<Workbench>,
    /// Set if this is the cluster of an incident.
    pub monitor: Option<Monitor>,
}

impl PageWatcher {
    pub fn new(observer: Observer) -> Self {
        Self { observer, log: RunLog::default(), progress: None, workbench: None, monitor: None }
    }

    pub fn is_for_learner(&self) -> bool {
        self.progress.is_some() || self.workbench.is_some() || self.monitor.is_some()
    }
}

impl Watcher for PageWatcher {
    fn prepare(&mut self, world: &World, input: &Input) {
        if let Input::Act(action) = input {
            self.log.prepare(world, &self.observer, action);
        }
        self.observer.prepare(world, input);
        self.workbench.prepare(world, input);
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        self.observer.observe(world, events);
        self.progress.observe(world, events);
        self.workbench.observe(world, events);
        self.monitor.observe(world, events);
    }

    fn restart(&mut self, world: &World, continues_ledger: bool) {
        self.observer.restart(world, continues_ledger);
    }

    fn check(&mut self, world: &World) {
        self.observer.check(world);
        self.progress.check(world);
        self.workbench.check(world);
        self.monitor.check(world);
    }
}
