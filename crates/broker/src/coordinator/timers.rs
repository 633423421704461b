//! The timers of a coordinator, ordered by due time.

use std::collections::BTreeSet;

use shore_base::Instant;

#[derive(Clone, Debug)]
pub struct Timers<T> {
    queue: BTreeSet<Scheduled<T>>,
    last_number: u64,
}

/// A timer that is set. Its owner keeps a copy in order to cancel it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scheduled<T> {
    pub due: Instant,
    number: u64,
    pub timer: T,
}

impl<T: Clone + Ord> Timers<T> {
    pub(super) fn new() -> Self {
        Self { queue: BTreeSet::new(), last_number: 0 }
    }

    /// Timers with equal due times fire in the order in which they were set.
    pub fn set(&mut self, due: Instant, timer: T) -> Scheduled<T> {
        self.last_number += 1;
        let scheduled = Scheduled { due, number: self.last_number, timer };
        self.queue.insert(scheduled.clone());
        scheduled
    }

    /// Sets a timer that fires once at `due`, however often it is set for that time.
    pub fn set_once(&mut self, due: Instant, timer: T) {
        self.queue.insert(Scheduled { due, number: 0, timer });
    }

    /// Sets a timer, and cancels the previous one if `slot` holds one.
    pub fn reset(&mut self, slot: &mut Option<Scheduled<T>>, due: Instant, timer: T) {
        self.cancel(slot);
        *slot = Some(self.set(due, timer));
    }

    pub fn cancel(&mut self, slot: &mut Option<Scheduled<T>>) {
        if let Some(scheduled) = slot.take() {
            self.queue.remove(&scheduled);
        }
    }

    pub fn cancel_if(&mut self, is_obsolete: impl Fn(&T) -> bool) {
        self.queue.retain(|scheduled| !is_obsolete(&scheduled.timer));
    }

    pub fn pop_due(&mut self, now: Instant) -> Option<Scheduled<T>> {
        if self.first()?.due <= now { self.queue.pop_first() } else { None }
    }

    pub(super) fn first(&self) -> Option<&Scheduled<T>> {
        self.queue.first()
    }
}
