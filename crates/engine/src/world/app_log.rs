//! Passes the log lines, the problems and the failures of applications to the host.

use shore_app::{ActorEvent, ActorState, ProcessEvent, TransactionStep};

use super::{Engine, WorldOutput};
use crate::actor::ActorId;

const MAX_FAILURES: usize = 100;

/// An application, or one of its tasks, does no more work until it is restarted.
#[derive(Clone, Debug)]
pub struct ApplicationFailure {
    /// Counts the failures of a world, from 1.
    pub number: u64,
    pub application: String,
    pub reason: String,
}

impl Engine {
    /// The newest failures, oldest first.
    pub fn application_failures(&self) -> impl Iterator<Item = &ApplicationFailure> {
        self.failures.iter()
    }

    /// Adds a line to the host's log.
    pub fn log_for_application(&mut self, name: &str, line: &str) {
        self.outputs.push_back(WorldOutput::ApplicationLog(format!("{name}: {line}")));
    }

    /// Prints a line in the terminal that has started the actor, or else in the host's log.
    pub(super) fn log_for_actor(&mut self, id: ActorId, line: &str) {
        let Some(actor) = self.actors.get(id) else { return };
        match actor.process() {
            Some(process) => self.notify_parent(process, ProcessEvent::Log(line)),
            None => self.log_for_application(&actor.name.clone(), line),
        }
    }

    /// Logs an event of an application's client if it is a problem, and reports a failure if the problem is fatal.
    pub(super) fn log_client_event(&mut self, owner: ActorId, event: &ActorEvent) {
        let problem = match event {
            ActorEvent::Failed { topic, error, .. } => Some(format!("cannot send to {topic}: {error}")),
            ActorEvent::Transaction(TransactionStep::Fatal { error }) => Some(error.clone()),
            _ => event.problem(),
        };
        let Some(problem) = problem else { return };
        let Some(running) = self.actors.running_mut(owner) else { return };
        let is_fatal = match running.app.state() {
            // Programs, commands and the REST proxy report their own problems.
            ActorState::Program => return,
            ActorState::Consumer { state: "fatal", .. } | ActorState::Processor { state: "fatal", .. } => true,
            _ => matches!(event, ActorEvent::Transaction(TransactionStep::Fatal { .. })),
        };
        // Clients retry for ever.
        if running.last_problem != problem {
            running.last_problem.clone_from(&problem);
            self.log_for_actor(owner, &problem);
            if is_fatal {
                self.report_failure(owner, problem);
            }
        }
    }

    pub(super) fn report_failure(&mut self, id: ActorId, reason: String) {
        let Some(application) = self.actors.get(id).map(|actor| actor.name.clone()) else { return };
        self.track_application_failure(&application, &reason);
        let number = self.failures.back().map_or(1, |last| last.number + 1);
        if self.failures.len() == MAX_FAILURES {
            self.failures.pop_front();
        }
        self.failures.push_back(ApplicationFailure { number, application, reason });
    }
}
