//! Starts a new world: waits for its nodes, and runs a script.

use core::time::Duration;
use shore_app::{ActionId, ActorEvent};

use crate::{ActionError, Event, EventKind, ScriptLine, World, WorldOutput};

/// The virtual time between two checks of the world's state.
const STEP: Duration = Duration::from_millis(10);
/// The timeout for the nodes to get ready, and for each action. The start continues after a timeout.
const TIMEOUT: Duration = Duration::from_secs(30);

shore_base::message_error! {
    /// Why a node could not boot, or which action of the start script has failed.
    pub struct StartError;
}

impl From<ActionError> for StartError {
    fn from(error: ActionError) -> Self {
        Self(error.0)
    }
}

impl World {
    /// Advances until the nodes are ready, and then runs a script. Each action completes before the next one begins.
    /// `on_events` gets all events.
    pub fn start(
        &mut self,
        script: &[ScriptLine],
        mut on_events: impl FnMut(&Self, &[Event]),
    ) -> Result<(), StartError> {
        let end = self.now() + TIMEOUT;
        while !self.is_ready() && self.now() < end {
            self.run_for(STEP, &mut on_events)?;
        }
        let start_time = self.now();
        for ScriptLine { at, addressed } in script {
            self.run_for((start_time + *at).since(self.now()), &mut on_events)?;
            let fail = |reason: ActionError| format!("{}: {reason}", addressed.without_password());
            let Some(id) = self.act_addressed(addressed.clone()).map_err(fail)? else { continue };
            let end = self.now() + TIMEOUT;
            while self.now() < end && !self.is_paused() {
                if let Some(result) = outcome(&self.run_for(STEP, &mut on_events)?, id) {
                    result.map_err(fail)?;
                    break;
                }
            }
        }
        self.run_for(Duration::ZERO, &mut on_events).map(drop)
    }

    fn run_for(
        &mut self,
        time: Duration,
        on_events: &mut impl FnMut(&Self, &[Event]),
    ) -> Result<Vec<Event>, StartError> {
        let end = self.now() + time;
        let mut all_events = Vec::new();
        loop {
            self.advance(end.min(self.now() + STEP));
            while let Some(output) = self.poll() {
                if let WorldOutput::BootFailed { reason, .. } = output {
                    return Err(reason.into());
                }
            }
            let events = self.events();
            on_events(self, &events);
            all_events.extend(events);
            if self.now() >= end || self.is_paused() {
                return Ok(all_events);
            }
        }
    }
}

/// The result of an action, if these events report it.
fn outcome(events: &[Event], action: ActionId) -> Option<Result<String, ActionError>> {
    events.iter().find_map(|event| match &event.kind {
        EventKind::Actor { event: ActorEvent::Done { action: done, result }, .. } if *done == action => {
            Some(result.clone().map_err(ActionError))
        }
        _ => None,
    })
}
