//! The actions on nodes, links, requests and the clock, and the text form of all actions.
//!
//! Each file declares the actions on one kind of thing, with their text form, and carries them out. A new fault of a
//! disk, for example, is a variant of [`NodeAction`] and its arm in [`Engine::act_on_node`].

mod clock;
mod link;
mod node;
mod restart;
mod rule;
pub mod syntax;
mod tracking;
pub mod values;
pub mod verbs;

use std::fmt::Display;
use std::sync::Arc;

use shore_base::Instant;

use crate::catalogue::AnyAction;
use crate::event::EventKind;
use crate::queue::Pending;
use crate::trace::EntryKind;
use crate::world::Engine;

pub use clock::{ClockAction, Speed};
pub use link::{LinkAction, LinkEnd, SLOW_LINK};
pub use node::NodeAction;
pub(crate) use restart::RollingRestart;
pub use restart::{RestartAction, divide_among_racks};
pub use rule::{FaultAction, HttpEffect, HttpFilter, Rule, RuleEffect, Times};
pub(crate) use tracking::TrackedActions;
pub use tracking::{Condition, Ticket};

shore_base::message_error! {
    /// Why a world has refused an action or another input, or why an action has failed.
    pub struct ActionError;
}

impl Engine {
    /// Adds an action to the trace and to the events. It is the cause of everything that `perform` does.
    pub fn record_action<A, T>(&mut self, action: A, perform: fn(A, &mut Self) -> T) -> T
    where
        A: AnyAction + Clone + Display,
    {
        if self.trace.is_enabled() {
            self.trace.record(self.now, EntryKind::Action, &[], &[action.to_string().as_bytes()]);
        }
        let cause = self.recorder.add(self.now, || EventKind::Acted(Arc::new(action.clone())));
        let outer_cause = self.recorder.cause;
        self.recorder.cause = cause.or(outer_cause);
        let result = perform(action, self);
        self.recorder.cause = outer_cause;
        self.update_observer();
        result
    }

    /// Carries out an action later. If it fails, [`EventKind::ActionFailed`] has the reason.
    pub fn schedule(&mut self, at: Instant, action: Arc<dyn AnyAction>) {
        self.queue.push(at.max(self.now), Pending::Act(action), self.recorder.cause);
    }

    /// Carries out an action for which no caller waits.
    pub(crate) fn carry_out_or_report(&mut self, action: &dyn AnyAction) {
        if let Err(ActionError(reason)) = action.carry_out(self) {
            self.recorder.add(self.now, || EventKind::ActionFailed { reason });
        }
    }
}
