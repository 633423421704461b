//! Actions on the terminals of the page.

use shore_tools::shell::{ProcessId, TerminalInput};

use super::verbs::actions;
use crate::world::World;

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
    }
}

impl World {
    pub(super) fn act_on_terminal(&mut self, action: TerminalAction) -> Result<(), String> {
        let now = self.now;
        let shell = &mut self.tools.shell;
        match action {
            TerminalAction::Type { terminal, line } => shell.handle_input(now, terminal, TerminalInput::Line(line))?,
            TerminalAction::Interrupt { terminal } => shell.handle_input(now, terminal, TerminalInput::Interrupt)?,
            TerminalAction::EndInput { terminal } => shell.handle_input(now, terminal, TerminalInput::EndOfInput)?,
            TerminalAction::Close { terminal } => shell.handle_input(now, terminal, TerminalInput::Close)?,
            TerminalAction::ProgramOutput { process, line, error, status } => {
                shell.handle_program_output(
                    ProcessId(process),
                    line.as_deref(),
                    error,
                    status.map(|status| status as u8),
                );
            }
        }
        self.run_tools();
        Ok(())
    }
}
