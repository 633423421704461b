//! State that is derived from a world's events, and is cloned and rewound with the world.

use std::any::Any;

use dyn_clone::DynClone;

use crate::event::Event;
use crate::world::Engine;

/// Sees each event before the world changes again, so it can compare the event with the logs of the nodes.
pub trait Observer: DynClone + Any {
    /// Called with the events of each step and of each input.
    fn observe(&mut self, engine: &Engine, events: &[Event]);

    /// Called after each step. Periodic work belongs here, because a replay has its steps at the same times.
    fn finish_step(&mut self, engine: &Engine);

    /// Whether the clients of the world must report the progress of each record.
    fn tracks_records(&self) -> bool {
        true
    }
}

dyn_clone::clone_trait_object!(Observer);

impl Engine {
    /// Sets the observer and subscribes to events.
    pub fn set_observer(&mut self, observer: impl Observer) {
        self.subscribe();
        self.observer = Some(Box::new(observer));
    }

    /// The observer, if it has this type.
    pub fn observer<O: Observer>(&self) -> Option<&O> {
        let observer: &dyn Any = self.observer.as_deref()?;
        observer.downcast_ref()
    }

    /// Calls the observer if it has this type, for work that the host paces.
    pub fn with_observer<O: Observer>(&mut self, call: impl FnOnce(&mut O, &Self)) {
        self.update_observer();
        let Some(mut observer) = self.observer.take() else { return };
        if let Some(typed) = (&mut *observer as &mut dyn Any).downcast_mut() {
            call(typed, self);
        }
        self.observer = Some(observer);
    }

    pub(crate) fn update_observer(&mut self) {
        let Some(mut observer) = self.observer.take() else { return };
        let first = self.recorder.mark_observed();
        observer.observe(self, self.recorder.since(first));
        self.observer = Some(observer);
    }

    pub(crate) fn finish_observed_step(&mut self) {
        self.update_observer();
        let Some(mut observer) = self.observer.take() else { return };
        observer.finish_step(self);
        self.observer = Some(observer);
    }
}
