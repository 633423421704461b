//! The shell of the page's terminals. It has what tutorials need around Kafka's tools, and no more.
//!
//! - `syntax` parses a command line, and `terminal` expands and runs it as `pipeline`s
//! - `commands` has the built-in commands, `tutorials` the replies to commands that install or start Kafka
//! - `psql` and `aws` use the models of a database and an object store; `connect` and `demos` start applications
//! - `files` is the file system, `screen` the text of a terminal, and `completion` what the Tab key offers
//!
//! The shell is a part of the page's world, with the text of its terminals. An entered line is an action,
//! so terminals rewind and are shared like everything else. The page keeps only the line that is being edited
//! (`crates/page-model/src/state/terminals.rs`). For `node consumer.ts`, the page runs that file in the sandbox, and reports
//! its output as actions.

mod arithmetic;
mod aws;
mod commands;
mod completion;
mod connect;
mod curl;
mod demos;
mod files;
mod filters;
mod flags;
mod jq;
mod pipeline;
mod psql;
mod screen;
mod syntax;
mod terminal;
mod tutorials;

use std::collections::{BTreeMap, VecDeque};

use shore_app::external::{External, HOME, SharedFiles};
use shore_app::{
    Application, ClientId, ClientOutput, Environment, HttpResponse, LogDirectories, Output, ProcessEvent, Signal,
};
use shore_base::{Instant, SmallMap};
use shore_client::{AnyClient, Input};

use self::pipeline::Stage;
use self::terminal::Terminal;
use crate::process::Process;

pub use self::completion::{Candidate, Completion, Names};
pub use self::screen::{Line, LineKind, TerminalView};
pub use crate::process::INTERRUPTED;
pub use shore_app::ProcessId;

/// All terminals of a page.
#[derive(Clone, Default)]
pub struct Shell {
    terminals: BTreeMap<u32, Terminal>,

    last_process: u32,
    /// The clients of all processes, each with its process and its id within that process.
    clients: SmallMap<ClientId, (ProcessId, ClientId)>,
    last_client: u32,
    outputs: VecDeque<ShellOutput>,
}

/// What the user does in a terminal.
#[derive(Clone, Debug)]
pub enum TerminalInput {
    /// Text with the Enter key after it. It can have several lines.
    Line(String),
    /// Ctrl-C
    Interrupt,
    /// Ctrl-D
    EndOfInput,
    /// Closes the terminal.
    Close,
}

/// An output of a command.
#[derive(Clone, Debug)]
enum ShellOutput {
    /// The client id in the output is local to the process.
    Client(ProcessId, ClientOutput),
    Host(Output),
}

/// The environment and the brokers' log directories, which the host provides.
struct Host<'a> {
    environment: Environment,
    logs: &'a dyn LogDirectories,
}

/// The state that all terminals share while they run.
struct Context<'a> {
    host: &'a Host<'a>,
    external: &'a mut External,
    last_process: &'a mut u32,
    outputs: &'a mut VecDeque<ShellOutput>,
}

/// How many terminals can be open at a time.
pub const MAX_TERMINALS: usize = 12;
/// The exit status of a process that SIGKILL has ended.
const KILLED: u8 = 137;

/// Why a terminal refuses input.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InputError {
    #[error("there are {MAX_TERMINALS} terminals already; close one")]
    TooManyTerminals,
    #[error("a terminal accepts at most 1 MiB of input at a time")]
    TooLong,
}

shore_base::into_string!(InputError);

impl Shell {
    /// Passes input to the terminal with this number. The first input opens the terminal.
    pub fn handle_input(&mut self, now: Instant, number: u32, input: TerminalInput) -> Result<(), InputError> {
        if self.terminals.len() >= MAX_TERMINALS && !self.terminals.contains_key(&number) {
            return Err(InputError::TooManyTerminals);
        }
        self.terminals.entry(number).or_default().handle_input(now, input, &mut self.outputs)
    }

    /// A line from a program, and its exit status if it has ended.
    pub fn handle_program_output(
        &mut self,
        process: ProcessId,
        line: Option<&str>,
        is_error: bool,
        status: Option<u8>,
    ) {
        if let Some(stage) = self.stage_mut(process) {
            stage.handle_program_output(line, is_error, status);
        }
    }

    fn process_mut(&mut self, process: ProcessId) -> Option<&mut Process> {
        self.stage_mut(process)?.process_mut()
    }

    /// The open terminals, ordered by number.
    pub fn views(&self) -> Vec<TerminalView> {
        let open = self.terminals.iter().filter(|(_, terminal)| !terminal.is_closed);
        open.map(|(number, terminal)| terminal.view(*number)).collect()
    }

    /// The lines of all terminals.
    pub fn lines(&self) -> impl Iterator<Item = &Line> {
        self.terminals.values().flat_map(|terminal| &terminal.screen.lines)
    }

    /// The ways to continue the last word of `line`.
    pub fn complete(
        &self,
        terminal: u32,
        line: &str,
        names: &Names,
        files: &SharedFiles,
        logs: &dyn LogDirectories,
    ) -> Completion {
        let directory = self.terminals.get(&terminal).map_or(HOME, |terminal| &terminal.directory);
        completion::complete(line, names, &files::View { files, logs, directory })
    }

    /// Replaces the id that a client has within its process by one that is unique in the shell.
    fn renumber_client(&mut self, process: ProcessId, output: ClientOutput) -> ClientOutput {
        let find = |client| {
            let found = self.clients.iter().find(|(_, owned)| **owned == (process, client));
            *found.expect("the first output of a client opens it").0
        };
        match output {
            ClientOutput::Opened { client, name } => {
                self.last_client += 1;
                self.clients.insert(ClientId(self.last_client), (process, client));
                ClientOutput::Opened { client: ClientId(self.last_client), name }
            }
            ClientOutput::Network { client, output } => ClientOutput::Network { client: find(client), output },
            ClientOutput::Closed { client } => {
                let client = find(client);
                self.clients.remove(&client);
                ClientOutput::Closed { client }
            }
        }
    }

    fn stages(&self) -> impl Iterator<Item = &Stage> {
        self.terminals.values().flat_map(Terminal::stages)
    }

    fn stage_mut(&mut self, process: ProcessId) -> Option<&mut Stage> {
        self.terminals.values_mut().flat_map(Terminal::stages_mut).find(|stage| stage.id == process)
    }
}

impl Application for Shell {
    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        if let Some(&(process, client)) = self.clients.get(&client)
            && let Some(process) = self.process_mut(process)
        {
            process.handle(now, client, input);
        }
    }

    fn wake(&mut self, now: Instant) {
        let processes = self.terminals.values_mut().flat_map(Terminal::stages_mut).filter_map(Stage::process_mut);
        for process in processes.filter(|process| process.next_wake().is_some_and(|at| at <= now)) {
            process.wake(now);
        }
    }

    /// Runs all terminals until they wait.
    fn run(&mut self, context: &mut shore_app::Context<'_>) {
        let host = &Host { environment: context.host.environment("tools"), logs: context.host };
        let Self { terminals, last_process, outputs, .. } = self;
        let external = &mut *context.external;
        terminals.retain(|_, terminal| terminal.run(&mut Context { host, external, last_process, outputs }));
    }

    fn poll(&mut self) -> Option<Output> {
        Some(match self.outputs.pop_front()? {
            ShellOutput::Client(process, output) => Output::Client(self.renumber_client(process, output)),
            ShellOutput::Host(output) => output,
        })
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let due = self.stages().filter_map(|stage| stage.process()?.next_wake()).min()?;
        Some((due, "a timer of a tool"))
    }

    fn client(&self, id: ClientId) -> Option<&AnyClient> {
        let &(process, client) = self.clients.get(&id)?;
        self.stages().find(|stage| stage.id == process)?.process()?.clients().get(client)
    }

    fn signal_client(&mut self, now: Instant, id: ClientId, signal: Signal) -> bool {
        let Some(&(process, _)) = self.clients.get(&id) else { return false };
        let Some(process) = self.process_mut(process) else { return false };
        match signal {
            Signal::Stop => process.interrupt(now),
            Signal::Kill => process.kill(KILLED),
        }
        true
    }

    fn describe_client_owner(&self) -> &'static str {
        "a command; stop it in the Terminal tab"
    }

    fn handle_process_event(&mut self, process: ProcessId, event: ProcessEvent<'_>) {
        let (line, status) = match event {
            ProcessEvent::Log(line) => (Some(line), None),
            ProcessEvent::Failed(reason) => (Some(reason), Some(1)),
            ProcessEvent::Stopped => (None, Some(INTERRUPTED)),
            ProcessEvent::Killed => (None, Some(KILLED)),
        };
        self.handle_program_output(process, line, true, status);
    }

    fn handle_http_response(&mut self, number: u32, response: &HttpResponse) {
        if let Some(process) = self.process_mut(ProcessId(number)) {
            process.handle_response(response);
        }
    }
}
