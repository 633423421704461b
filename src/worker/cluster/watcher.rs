//! The page's timeline watcher.

use shore_history::timeline::{Input, Watcher};
use shore_lesson::Progress;
use shore_sim::{Event, World};
use shore_view::capture::Observer;

/// The state that the timeline saves and restores together with the world.
#[derive(Clone)]
pub struct PageWatcher {
    pub observer: Observer,
    /// Set if this is the cluster of a lesson.
    pub progress: Option<Progress>,
}

impl Watcher for PageWatcher {
    fn prepare(&mut self, world: &World, input: &Input) {
        self.observer.prepare(world, input);
    }

    fn observe(&mut self, world: &World, events: &[Event]) {
        self.observer.observe(world, events);
        if let Some(progress) = &mut self.progress {
            progress.observe(world, events);
        }
    }

    fn check(&mut self, world: &World) {
        self.observer.check(world);
        if let Some(progress) = &mut self.progress {
            progress.check(world);
        }
    }
}
