//! Actions on the terminals of the page.

use shore_app::ApplicationSpec;
use shore_tools::shell::{Completion, Names, ProcessId, Shell, TerminalInput};

use super::verbs::actions;
use crate::actor::{Actor, ActorId};
use crate::world::World;
use crate::{ClientSpec, StreamsSpec};

actions! {
    /// The keyboard of a terminal. The first action with a number opens that terminal.
    pub enum TerminalAction {
        /// Types a line, and presses Enter.
        "type" => Type { terminal: u32 = 1, line: String },
        /// Presses Ctrl-C.
        "interrupt" => Interrupt { terminal: u32 = 1 },
        /// Presses Ctrl-D.
        "end-input" => EndInput { terminal: u32 = 1 },
        /// Closes a terminal, and ends its command.
        "close-terminal" => Close { terminal: u32 = 1 },
        /// The page reports a line or the exit of a program that a terminal has started with `node`.
        "program-output" => ProgramOutput { process: u32, line: Option<String> = None, error: bool = false, status: Option<u32> = None },
        /// The page reports the result of a test of the Code tab. Only the tasks of lessons read it.
        "test-result" => TestResult { file: String, passed: bool },
    }
}

impl World {
    /// The terminals of the page.
    pub fn shell(&self) -> &Shell {
        self.actors.get(ActorId::SHELL).and_then(Actor::app).expect("the shell is built in")
    }

    fn shell_mut(&mut self) -> &mut Shell {
        self.actors.app_mut(ActorId::SHELL).expect("the shell is built in")
    }

    pub(crate) fn start_in_terminal(&mut self, process: ProcessId, spec: ApplicationSpec) {
        let mut client: ClientSpec = match spec {
            ApplicationSpec::Streams { application_id, source, configs } => {
                StreamsSpec { application_id, source: source.into(), configs, ..StreamsSpec::default() }.into()
            }
            ApplicationSpec::Connect { configs, standalone } => {
                shore_connect::Settings { name: String::new(), configs, standalone }.into()
            }
        };
        self.name_client(&mut client);
        if let Err(reason) = self.start_client(client, Some(process)) {
            self.report_to_terminal(process, Some(&reason), Some(1));
        }
    }

    /// Prints a line in the terminal that has started an application.
    pub(crate) fn log_in_terminal(&mut self, actor: ActorId, line: &str) {
        if let Some(process) = self.actors.running_mut(actor).and_then(|running| running.process) {
            self.report_to_terminal(process, Some(line), None);
        }
    }

    /// Prints an error of a process, or ends it with a status.
    pub(crate) fn report_to_terminal(&mut self, process: ProcessId, error: Option<&str>, status: Option<u8>) {
        self.with_app(ActorId::SHELL, |shell: &mut Shell| shell.handle_program_output(process, error, true, status));
    }

    /// Returns the completions for the last word of `line`.
    pub fn complete(&self, terminal: u32, line: &str) -> Completion {
        let topics = self.newest_view().into_iter().flat_map(|view| view.topics).map(|topic| topic.name.to_string());
        let groups = self.running_nodes().flat_map(|node| node.groups());
        let names = Names { topics: topics.collect(), groups: groups.map(|group| group.group.to_string()).collect() };
        self.shell().complete(terminal, line, &names, &self.external.files, &self.app_host())
    }

    pub(super) fn act_on_terminal(&mut self, action: TerminalAction) -> Result<(), String> {
        let now = self.now;
        let shell = self.shell_mut();
        match action {
            TerminalAction::Type { terminal, line } => shell.handle_input(now, terminal, TerminalInput::Line(line))?,
            TerminalAction::Interrupt { terminal } => shell.handle_input(now, terminal, TerminalInput::Interrupt)?,
            TerminalAction::EndInput { terminal } => shell.handle_input(now, terminal, TerminalInput::EndOfInput)?,
            TerminalAction::Close { terminal } => shell.handle_input(now, terminal, TerminalInput::Close)?,
            TerminalAction::TestResult { .. } => {}
            TerminalAction::ProgramOutput { process, line, error, status } => {
                shell.handle_program_output(
                    ProcessId(process),
                    line.as_deref(),
                    error,
                    status.map(|status| status as u8),
                );
            }
        }
        self.drive_actor(ActorId::SHELL);
        Ok(())
    }
}
