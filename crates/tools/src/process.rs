//! One run of a tool.

use std::collections::VecDeque;

use bytes::{Buf, Bytes, BytesMut};
use shore_app::external::External;
use shore_app::{ClientId, ClientOutput, Clients, Environment, HttpRequest, HttpResponse, OtherCluster};
use shore_base::{Duration, Instant};
use shore_client::{AnyClient, AnyEvent, Input, ReportKind, ReportLevel};
use shore_registry::RegistryClient;

use crate::failure::Stop;
use crate::java;
use crate::options::{Args, Run, Tool};
use crate::script::ScriptJob;

/// A running tool. To drive it, pass it inputs, call `poll` until that returns `None`, and wait until `next_wake`.
#[derive(Clone)]
pub struct Process {
    /// `None` if there was nothing to run, as with an invalid command line or `--help`.
    job: Option<Box<dyn Job>>,
    io: Io,
    /// The exit status, once the job has ended. The process then waits for its clients to close.
    status: Option<u8>,
    has_exited: bool,
    next_warning: Instant,
    has_protocol_hint: bool,
}

/// An output of a process, which the host must handle.
#[derive(Clone, Debug)]
pub enum ProcessOutput {
    Client(ClientOutput),
    Stdout(Bytes),
    Stderr(Bytes),
    /// Advice for the standard error, which Kafka's tool does not print.
    Hint(Bytes),
    /// A message with the label `Error`. Many tools print it on the standard output, and some then exit with 0.
    Error {
        bytes: Bytes,
        is_stderr: bool,
    },
    /// The last output.
    Exit(u8),
}

/// The files that a command line can name.
pub trait Files {
    fn read(&self, path: &str) -> Result<Bytes, FileError>;
}

shore_base::message_error! {
    /// Why a file cannot be read, without its path.
    pub struct FileError;
}

/// The logic of a tool or of a shell command.
pub(crate) trait Job: dyn_clone::DynClone {
    /// Does some work, and returns the exit status when it is done. Called whenever all outputs have been taken.
    fn run(&mut self, io: &mut Io) -> Option<u8>;

    fn handle_event(&mut self, _io: &mut Io, _event: AnyEvent) {}

    /// In a terminal, this is called before [`Self::run`].
    fn use_external(&mut self, _io: &mut Io, _external: &mut External) {}

    /// Takes the next HTTP request. Only a terminal calls this.
    fn next_request(&mut self, io: &mut Io) -> Option<HttpRequest> {
        io.registry.next_request()
    }

    fn handle_response(&mut self, io: &mut Io, response: &HttpResponse) {
        io.registry.handle_response(response);
    }

    /// Called once if the process ends early, before its clients close.
    fn interrupt(&mut self, _io: &mut Io) {}

    fn reads_input(&self) -> bool {
        false
    }

    fn next_wake(&self) -> Option<Instant> {
        None
    }
}

dyn_clone::clone_trait_object!(Job);

/// The clock, the clients and the streams of a job.
#[derive(Clone)]
pub(crate) struct Io {
    pub now: Instant,
    pub environment: Environment,
    pub clients: Clients,
    pub registry: RegistryClient,
    outputs: VecDeque<ProcessOutput>,
    stdin: BytesMut,
    /// This many bytes at the start of `stdin` are known to have no delimiter.
    scanned: usize,
    is_stdin_closed: bool,
}

/// The exit statuses of a Unix process that SIGINT or SIGPIPE has ended.
pub const INTERRUPTED: u8 = 130;
const BROKEN_PIPE: u8 = 141;

/// The host stops reading the standard input while this much of it is unprocessed, unless the job still waits for a
/// delimiter.
const MAX_STDIN_BYTES: usize = 4 << 20;
pub(crate) const HINT_LABEL: &str = "Hint: ";
const WARNING_INTERVAL: Duration = Duration::from_secs(5);

impl Process {
    /// Starts a tool. With invalid arguments, the process prints the error and exits.
    pub fn start(tool: &'static Tool, arguments: &[String], environment: Environment, files: &dyn Files) -> Self {
        Self::launch(environment, |io| {
            let job = Args::parse(tool, arguments, files, io).and_then(|args| match tool.run {
                Run::Script(script) => ScriptJob::start(args, script, io),
                Run::Job(start) => start(&args, io),
            });
            job.map_err(|stop| stop.report(tool, arguments, io))
        })
    }

    /// `start` returns the job, or the exit status if there is nothing to run.
    pub(crate) fn launch(environment: Environment, start: impl FnOnce(&mut Io) -> Result<Box<dyn Job>, u8>) -> Self {
        let mut process = Self::without_job(environment);
        match start(&mut process.io) {
            Ok(job) => process.job = Some(job),
            Err(status) => process.status = Some(status),
        }
        process
    }

    fn without_job(environment: Environment) -> Self {
        let io = Io {
            now: environment.now,
            environment,
            clients: Clients::default(),
            registry: RegistryClient::new(shore_registry::URL),
            outputs: VecDeque::new(),
            stdin: BytesMut::new(),
            scanned: 0,
            is_stdin_closed: false,
        };
        Self { job: None, io, status: None, has_exited: false, next_warning: Instant::ZERO, has_protocol_hint: false }
    }

    /// The clients that the tool has open.
    pub fn clients(&self) -> &Clients {
        &self.io.clients
    }

    pub(crate) fn next_request(&mut self) -> Option<HttpRequest> {
        self.job.as_mut().filter(|_| self.status.is_none())?.next_request(&mut self.io)
    }

    pub(crate) fn handle_response(&mut self, response: &HttpResponse) {
        if let Some(job) = &mut self.job {
            job.handle_response(&mut self.io, response);
        }
    }

    /// Passes a network event to one of the clients.
    pub fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        self.io.now = now;
        self.io.clients.handle(now, client, input);
    }

    /// Time has passed, and `next_wake` may be due.
    pub fn wake(&mut self, now: Instant) {
        self.io.now = now;
        self.io.clients.wake(now);
    }

    /// Whether the process reads its standard input, and that input is still open.
    pub fn reads_input(&self) -> bool {
        self.status.is_none() && !self.io.is_stdin_closed && self.job.as_ref().is_some_and(|job| job.reads_input())
    }

    /// Whether the host should pass more input now.
    pub fn wants_input(&self) -> bool {
        self.reads_input() && (self.io.stdin.len() < MAX_STDIN_BYTES || self.io.scanned == self.io.stdin.len())
    }

    /// Appends to the standard input. The bytes are dropped unless the tool reads it.
    pub fn write_input(&mut self, now: Instant, bytes: &[u8]) {
        self.io.now = now;
        if self.reads_input() {
            self.io.stdin.extend_from_slice(bytes);
        }
    }

    /// Ends the standard input, like Ctrl-D.
    pub fn close_input(&mut self, now: Instant) {
        self.io.now = now;
        self.io.is_stdin_closed = true;
    }

    /// Ctrl-C. The first one closes the clients cleanly, the second one ends the process at once.
    pub fn interrupt(&mut self, now: Instant) {
        match self.status {
            None => self.end_early(now, INTERRUPTED),
            Some(_) => self.kill(INTERRUPTED),
        }
    }

    /// A write to the standard output has failed. Consumers commit nothing more, because their records went nowhere.
    pub fn close_output(&mut self, now: Instant) {
        match self.status {
            None => {
                for client in self.io.clients.all() {
                    if let AnyClient::Consumer(consumer) = client {
                        consumer.rewind(now);
                    }
                }
                self.end_early(now, BROKEN_PIPE);
            }
            Some(0) => self.status = Some(BROKEN_PIPE),
            Some(_) => {}
        }
    }

    /// Ends the process at once. Its clients send no more requests.
    pub fn kill(&mut self, status: u8) {
        self.status = Some(status);
        self.io.clients.abort_all();
    }

    fn end_early(&mut self, now: Instant, status: u8) {
        self.io.now = now;
        if let Some(job) = &mut self.job {
            job.interrupt(&mut self.io);
        }
        self.end(status);
    }

    fn end(&mut self, status: u8) {
        self.status = Some(status);
        self.io.clients.close_all(self.io.now);
    }

    /// Runs the tool until it has an output. `None` if it waits or has exited.
    pub fn poll(&mut self) -> Option<ProcessOutput> {
        if let Some(output) = self.next_output() {
            return Some(output);
        }
        self.handle_events();
        loop {
            if let Some(status) =
                self.job.as_mut().filter(|_| self.status.is_none()).and_then(|job| job.run(&mut self.io))
            {
                self.end(status);
            }
            if !self.handle_events() {
                break;
            }
        }
        self.warn_about_connections();
        self.next_output().or_else(|| {
            let status = self.status.filter(|_| self.io.clients.is_empty())?;
            (!core::mem::replace(&mut self.has_exited, true)).then_some(ProcessOutput::Exit(status))
        })
    }

    pub(crate) fn use_external(&mut self, external: &mut External) {
        if let Some(job) = self.job.as_mut().filter(|_| self.status.is_none()) {
            job.use_external(&mut self.io, external);
        }
    }

    /// The earliest timer of the tool and of its clients.
    pub fn next_wake(&self) -> Option<Instant> {
        let job = self.job.as_ref().filter(|_| self.status.is_none()).and_then(|job| job.next_wake());
        job.into_iter().chain(self.io.clients.next_wake()).min()
    }

    fn next_output(&mut self) -> Option<ProcessOutput> {
        self.io.clients.next_output().map(ProcessOutput::Client).or_else(|| self.io.outputs.pop_front())
    }

    /// Returns whether the clients had any events.
    fn handle_events(&mut self) -> bool {
        self.io.clients.collect();
        let mut has_events = false;
        while let Some((_, event)) = self.io.clients.next_event() {
            if let Some(job) = &mut self.job {
                job.handle_event(&mut self.io, event.clone());
            }
            has_events = true;
        }
        has_events
    }

    /// The clients try again until their timeout, which is a long time to wait without an explanation.
    fn warn_about_connections(&mut self) {
        let hint = self.io.clients.all().find_map(|client| client.reports().hint);
        if let Some(hint) = hint.filter(|_| !self.has_protocol_hint) {
            self.has_protocol_hint = true;
            self.io.print_hint(hint);
        }
        let reports = self.io.clients.all().flat_map(|client| {
            client.reports().level = ReportLevel::Failures;
            client.reports().take()
        });
        let unreachable = reports.filter(|report| matches!(report.kind, ReportKind::Unreachable)).last();
        if let Some(report) = unreachable.filter(|_| self.io.now >= self.next_warning) {
            let is_first = core::mem::replace(&mut self.next_warning, self.io.now + WARNING_INTERVAL) == Instant::ZERO;
            let node = report.node.unwrap_or(-1);
            let address = report.address;
            self.io.log(
                "WARN",
                &format!("Connection to node {node} ({address}) could not be established. Node may not be available."),
            );
            let brokers = &self.io.environment.client.bootstrap;
            if is_first && hint.is_none() && report.node.is_none_or(|node| node < 0) && !brokers.is_empty() {
                let all = java::join(brokers.iter().map(|(host, port)| format!("{host}:{port}")), ",");
                let is_at_address = |other: &&OtherCluster| {
                    other.client.bootstrap.iter().any(|(host, port)| format!("{host}:{port}") == address)
                };
                let advice = match self.io.environment.other_cluster.as_ref().filter(is_at_address) {
                    Some(_) => format!("The broker at {address} is down, or the link between the clusters is cut."),
                    None => {
                        format!("No broker is running at {address}. Press Ctrl+C, and use --bootstrap-server {all}")
                    }
                };
                self.io.print_hint(&advice);
            }
        }
    }
}

impl Io {
    pub fn wall_millis(&self) -> i64 {
        self.environment.wall.as_millis() + self.now.since(self.environment.now).as_millis() as i64
    }

    pub fn write(&mut self, bytes: impl Into<Bytes>) {
        self.outputs.extend(Some(bytes.into()).filter(|bytes| !bytes.is_empty()).map(ProcessOutput::Stdout));
    }

    pub fn write_error(&mut self, bytes: impl Into<Bytes>) {
        self.outputs.extend(Some(bytes.into()).filter(|bytes| !bytes.is_empty()).map(ProcessOutput::Stderr));
    }

    pub fn print(&mut self, line: &str) {
        self.write(format!("{line}\n"));
    }

    pub fn print_error(&mut self, line: &str) {
        self.write_error(format!("{line}\n"));
    }

    pub fn print_hint(&mut self, hint: &str) {
        self.outputs.push_back(ProcessOutput::Hint(format!("{HINT_LABEL}{hint}\n").into()));
    }

    /// Writes a [`ProcessOutput::Error`].
    pub fn write_labelled_error(&mut self, text: String, is_stderr: bool) {
        self.outputs.push_back(ProcessOutput::Error { bytes: text.into(), is_stderr });
    }

    /// Writes a line in the format of the Java tools' log.
    pub fn log(&mut self, level: &str, message: &str) {
        self.print_error(&format!("[{}] {level} {message}", java::format_time(self.wall_millis(), ',')));
    }

    /// Whether the host has yet to take some output. A job that can write without end must pause then.
    pub fn has_output(&self) -> bool {
        !self.outputs.is_empty()
    }

    /// Takes the next line of the input, without its line ending.
    pub fn read_line(&mut self) -> Option<Bytes> {
        let mut line = self.read_until(b"\n")?;
        line.truncate(line.strip_suffix(b"\r").map_or(line.len(), <[u8]>::len));
        Some(line)
    }

    /// Takes the input up to the next delimiter, which must not be empty, or else the rest of a closed input.
    pub fn read_until(&mut self, delimiter: &[u8]) -> Option<Bytes> {
        let from = self.scanned.saturating_sub(delimiter.len() - 1);
        let found = self.stdin[from..].windows(delimiter.len()).position(|window| window == delimiter);
        self.scanned = self.stdin.len();
        let rest = Some(self.stdin.len()).filter(|len| *len > 0 && self.is_stdin_closed);
        let text = self.stdin.split_to(found.map(|at| from + at).or(rest)?);
        self.scanned = 0;
        self.stdin.advance(self.stdin.len().min(delimiter.len()));
        Some(text.freeze())
    }

    /// Takes the input that has arrived so far.
    pub fn read_available(&mut self) -> Bytes {
        self.scanned = 0;
        self.stdin.split().freeze()
    }

    pub fn is_at_end_of_input(&self) -> bool {
        self.is_stdin_closed && self.stdin.is_empty()
    }
}

/// The result of starting a job.
pub(crate) type Started = Result<Box<dyn Job>, Stop>;
