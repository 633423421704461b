//! Processes: the applications and programs that another application has started, as the shell does.

use shore_app::{ApplicationSpec, ProcessEvent};

use super::Engine;
use crate::action::ActionError;
use crate::actor::Process;
use crate::event::EventKind;

impl Engine {
    pub(super) fn start_process(&mut self, process: Process, spec: ApplicationSpec) {
        let launch = self.catalogue.launch_action(spec, process);
        if let Err(ActionError(reason)) = launch.carry_out(self) {
            self.notify_parent(process, ProcessEvent::Failed(&reason));
        }
    }

    pub(super) fn stop_process(&mut self, process: Process) {
        let found = self.actors.iter().find(|(_, actor)| actor.process() == Some(process));
        match found {
            Some((id, _)) => self.stop_actor(id),
            None => self.report_program(process, None),
        }
    }

    /// Asks the host to run a file, or without one to stop it.
    pub(super) fn report_program(&mut self, process: Process, file: Option<String>) {
        self.recorder.add(self.now, || EventKind::TerminalProgram { process: process.id, file });
    }

    pub(super) fn notify_parent(&mut self, process: Process, event: ProcessEvent<'_>) {
        if let Some(parent) = self.actors.running_mut(process.parent) {
            parent.app.handle_process_event(process.id, event);
        }
        self.drive_actor(process.parent);
    }
}
