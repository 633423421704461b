//! Actions on the terminals of the page.

use shore_engine::{Actor, Engine, actions};
use shore_tools::shell::{Completion, Names, ProcessId, Shell, TerminalInput};

use super::admin::newest_view;
use crate::world::{SHELL, World};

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
        /// The page reports the result of a test of the editor. Only the tasks of lessons read it.
        "test-result" => TestResult { file: String, passed: bool },
    }
}

impl World {
    /// The terminals of the page.
    pub fn shell(&self) -> &Shell {
        self.actor(SHELL).and_then(Actor::app).expect("the shell is built in")
    }

    /// Returns the completions for the last word of `line`.
    pub fn complete(&self, terminal: u32, line: &str) -> Completion {
        let topics = newest_view(self).into_iter().flat_map(|view| view.topics).map(|topic| topic.name.to_string());
        let groups = self.running_nodes().flat_map(|node| node.groups());
        let names = Names { topics: topics.collect(), groups: groups.map(|group| group.group.to_string()).collect() };
        self.shell().complete(terminal, line, &names, &self.external().files, &self.host())
    }
}

impl TerminalAction {
    pub(super) fn perform(self, engine: &mut Engine) -> Result<(), String> {
        let now = engine.now();
        let shell: &mut Shell = engine.app_mut(SHELL).expect("the shell is built in");
        match self {
            Self::Type { terminal, line } => shell.handle_input(now, terminal, TerminalInput::Line(line))?,
            Self::Interrupt { terminal } => shell.handle_input(now, terminal, TerminalInput::Interrupt)?,
            Self::EndInput { terminal } => shell.handle_input(now, terminal, TerminalInput::EndOfInput)?,
            Self::Close { terminal } => shell.handle_input(now, terminal, TerminalInput::Close)?,
            Self::TestResult { .. } => {}
            Self::ProgramOutput { process, line, error, status } => {
                shell.handle_program_output(
                    ProcessId(process),
                    line.as_deref(),
                    error,
                    status.map(|status| status as u8),
                );
            }
        }
        engine.drive_actor(SHELL);
        Ok(())
    }
}
