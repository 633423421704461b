//! The shell of the page's terminals. It has what tutorials need around Kafka's tools, and no more.
//!
//! - `syntax` parses a command line, and `terminal` expands and runs it as `pipeline`s
//! - `commands` has the built-in commands, `tutorials` the replies to commands that install or start Kafka
//! - `files` is the file system, `screen` the text of a terminal, and `completion` what the Tab key offers

mod arithmetic;
mod commands;
mod completion;
mod curl;
mod files;
mod filters;
mod pipeline;
mod screen;
mod syntax;
mod terminal;
mod tutorials;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_base::Instant;
use shore_client::Input;

pub use self::completion::{Candidate, Completion, Names};
use self::files::FileSystem;
pub use self::files::LogDirectories;
use self::pipeline::Stage;
pub use self::screen::{Line, LineKind, TerminalView};
use self::terminal::Terminal;
use crate::clients::{ClientId, ClientOutput, Clients};
use crate::process::{Environment, Process};
use crate::rest::{HttpRequest, HttpResponse};

/// All terminals of a page, with the files that they share. To drive it, pass it inputs, call `run` until that returns
/// nothing, and wait until `next_wake`.
#[derive(Clone, Default)]
pub struct Shell {
    terminals: BTreeMap<u32, Terminal>,
    files: FileSystem,
    last_process: u32,
    outputs: VecDeque<ShellOutput>,
}

/// Identifies a command of a pipeline. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProcessId(pub u32);

#[derive(Clone, Debug)]
pub enum TerminalInput {
    /// Text with the Enter key after it. It can have several lines.
    Line(String),
    /// Ctrl-C
    Interrupt,
    /// Ctrl-D
    EndOfInput,
    Close,
}

/// An output of the shell, which the host must handle.
#[derive(Clone, Debug)]
pub enum ShellOutput {
    Client(ProcessId, ClientOutput),
    /// A request for the REST proxy. The host replies with [`Shell::handle_response`].
    Http(ProcessId, HttpRequest),
    CancelHttp(ProcessId),
    /// Runs a file of the Code tab. The host replies with [`Shell::handle_program_output`].
    StartProgram(ProcessId, String),
    StopProgram(ProcessId),
}

/// The environment and the brokers' log directories, which the host provides.
pub struct Host<'a> {
    pub environment: Environment,
    pub logs: &'a dyn LogDirectories,
}

/// The state that all terminals share while they run.
struct Context<'a> {
    host: &'a Host<'a>,
    files: &'a mut FileSystem,
    last_process: &'a mut u32,
    outputs: &'a mut VecDeque<ShellOutput>,
}

pub const MAX_TERMINALS: usize = 12;

impl Shell {
    /// The first input for a number opens that terminal.
    pub fn handle_input(&mut self, now: Instant, number: u32, input: TerminalInput) -> Result<(), String> {
        if self.terminals.len() >= MAX_TERMINALS && !self.terminals.contains_key(&number) {
            return Err(format!("there are {MAX_TERMINALS} terminals already; close one"));
        }
        self.terminals.entry(number).or_default().handle_input(now, input, &mut self.outputs)
    }

    pub fn handle(&mut self, now: Instant, process: ProcessId, client: ClientId, input: Input) {
        if let Some(process) = self.process_mut(process) {
            process.handle(now, client, input.clone());
        }
    }

    pub fn wake(&mut self, now: Instant) {
        let processes = self.terminals.values_mut().flat_map(Terminal::stages_mut).filter_map(Stage::process_mut);
        for process in processes.filter(|process| process.next_wake().is_some_and(|at| at <= now)) {
            process.wake(now);
        }
    }

    pub fn handle_response(&mut self, process: ProcessId, response: &HttpResponse) {
        if let Some(stage) = self.stage_mut(process) {
            stage.handle_response(response);
        }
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

    pub fn process_mut(&mut self, process: ProcessId) -> Option<&mut Process> {
        self.stage_mut(process)?.process_mut()
    }

    pub fn clients(&self, process: ProcessId) -> Option<&Clients> {
        let mut stages = self.terminals.values().flat_map(Terminal::stages);
        Some(stages.find(|stage| stage.id == process)?.process()?.clients())
    }

    /// Runs all terminals until they wait, and returns what the host has to do.
    pub fn run(&mut self, host: &Host) -> Vec<ShellOutput> {
        let Self { terminals, files, last_process, outputs } = self;
        terminals.retain(|_, terminal| terminal.run(&mut Context { host, files, last_process, outputs }));
        outputs.drain(..).collect()
    }

    pub fn next_wake(&self) -> Option<Instant> {
        self.terminals.values().flat_map(Terminal::stages).filter_map(|stage| stage.process()?.next_wake()).min()
    }

    pub fn views(&self) -> Vec<TerminalView> {
        let open = self.terminals.iter().filter(|(_, terminal)| !terminal.is_closed);
        open.map(|(number, terminal)| terminal.view(*number)).collect()
    }

    /// The files that commands have written, by absolute path.
    pub fn files(&self) -> &BTreeMap<String, Bytes> {
        &self.files.files
    }

    /// Replaces the files with those that [`Self::files`] has returned.
    pub fn restore_files(&mut self, files: BTreeMap<String, Bytes>) {
        self.files.files = files;
    }

    /// The lines of all terminals.
    pub fn lines(&self) -> impl Iterator<Item = &Line> {
        self.terminals.values().flat_map(|terminal| &terminal.screen.lines)
    }

    /// The ways to continue the last word of `line`.
    pub fn complete(&self, terminal: u32, line: &str, names: &Names, logs: &dyn LogDirectories) -> Completion {
        let directory = self.terminals.get(&terminal).map_or(files::HOME, |terminal| &terminal.directory);
        completion::complete(line, names, &files::View { files: &self.files, logs, directory })
    }

    fn stage_mut(&mut self, process: ProcessId) -> Option<&mut Stage> {
        self.terminals.values_mut().flat_map(Terminal::stages_mut).find(|stage| stage.id == process)
    }
}
