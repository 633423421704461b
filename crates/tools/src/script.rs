//! Scripts: sequences of admin calls that are written as plain functions.
//!
//! A world must be cloned for rewinding, and the future of an `async fn` cannot be. So a script stops with
//! [`Stop::Waiting`] at the first call without a response, and runs again from its beginning when the response has
//! arrived. Its earlier calls then return their recorded responses, and its earlier output is not repeated. A script
//! must therefore depend only on its arguments and on its [`Script`].

use shore_base::{Instant, SmallMap};
use shore_client::{
    Admin, AdminEvent, AdminRequest, AnyCall, AnyEvent, Call, CallId, CallOptions, ClientError, Outcome, Response,
};

use crate::failure::{Failure, Stop};
use crate::options::Args;
use crate::process::{Io, Job, Started};
use crate::properties::Properties;
use shore_app::ClientId;

pub(crate) type ToolScript = fn(&Args, &mut Script) -> Result<(), Stop>;

/// One execution of a script.
pub(crate) struct Script<'a> {
    /// The responses that this execution has not used yet.
    recorded: &'a [Recorded],
    /// The user's confirmations that this execution has not used yet.
    confirmations: &'a [bool],
    new_calls: Vec<AnyCall>,
    /// The wall clock when the last used response arrived.
    pub wall_millis: i64,
    output: Vec<(Channel, String)>,
}

/// The kind of a piece of output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Channel {
    Stdout,
    Stderr,
    /// See [`crate::ProcessOutput::Error`].
    Error {
        is_stderr: bool,
    },
}

/// The state of a script between its executions.
#[derive(Clone)]
pub(crate) struct Journal {
    options: CallOptions,
    started_millis: i64,
    recorded: Vec<Recorded>,
    confirmations: Vec<bool>,
    /// The index in `recorded` for each call that has no response yet.
    pending: SmallMap<CallId, usize>,
    written_pieces: usize,
}

type Recorded = (Result<Response, ClientError>, i64);

/// A response with its error codes.
pub(crate) struct Reply<M> {
    pub message: M,
    pub outcomes: Vec<Outcome>,
}

impl Script<'_> {
    /// Returns the response, or fails with its first error.
    pub fn call<R: AdminRequest>(&mut self, call: Call<R>) -> Result<R::Response, Stop> {
        Ok(self.try_call(call)?.checked()?)
    }

    /// Returns the response even if it has errors.
    pub fn try_call<R: AdminRequest>(&mut self, call: Call<R>) -> Result<Reply<R::Response>, Stop> {
        Ok(self.try_call_all([call])?.remove(0))
    }

    pub fn call_all<R: AdminRequest>(
        &mut self,
        calls: impl IntoIterator<Item = Call<R>>,
    ) -> Result<Vec<R::Response>, Stop> {
        self.try_call_all(calls)?.into_iter().map(|reply| Ok(reply.checked()?)).collect()
    }

    /// Sends the calls at the same time. A loop of single calls would execute the script once for each.
    pub fn try_call_all<R: AdminRequest>(
        &mut self,
        calls: impl IntoIterator<Item = Call<R>>,
    ) -> Result<Vec<Reply<R::Response>>, Stop> {
        let calls: Vec<Call<R>> = calls.into_iter().collect();
        let Some(recorded) = self.recorded.split_off(..calls.len()) else {
            self.new_calls.extend(calls.into_iter().map(AnyCall::from));
            return Err(Stop::Waiting);
        };
        let reply = |(result, millis): &Recorded| {
            self.wall_millis = self.wall_millis.max(*millis);
            let mut response = result.clone().map_err(|error| Failure::from(error).wrapped())?;
            Ok(Reply { outcomes: core::mem::take(&mut response.outcomes), message: response.into_message() })
        };
        recorded.iter().map(reply).collect()
    }

    /// Asks the user, and returns whether the reply is `y`. Only for a tool that [asks](crate::Tool::asks).
    pub fn confirm(&mut self, question: &str) -> Result<bool, Stop> {
        self.print(question);
        self.confirmations.split_off_first().copied().ok_or(Stop::Waiting)
    }

    pub fn print(&mut self, line: impl AsRef<str>) {
        self.write(&[line.as_ref(), "\n"].concat());
    }

    pub fn write(&mut self, text: &str) {
        self.output.push((Channel::Stdout, text.to_owned()));
    }

    pub fn print_error(&mut self, line: impl AsRef<str>) {
        self.output.push((Channel::Stderr, [line.as_ref(), "\n"].concat()));
    }

    /// Prints an empty line and an error on the standard output, as the tools for groups do before they continue.
    pub fn print_group_error(&mut self, message: &str) {
        self.output.push((Channel::Error { is_stderr: false }, format!("\nError: {message}\n")));
    }

    /// Prints a line that begins with the label `Error` on the standard error.
    pub fn print_labelled_error(&mut self, line: &str) {
        self.output.push((Channel::Error { is_stderr: true }, [line, "\n"].concat()));
    }
}

impl<M> Reply<M> {
    pub fn errors(&self) -> impl Iterator<Item = &Outcome> {
        self.outcomes.iter().filter(|outcome| outcome.code != 0)
    }

    pub fn failure(&self) -> Option<Failure> {
        self.errors().next().map(Failure::from)
    }

    pub fn checked(self) -> Result<M, Failure> {
        self.failure().map_or(Ok(self.message), |failure| Err(failure.wrapped()))
    }
}

impl Journal {
    pub fn new(wall_millis: i64, options: CallOptions) -> Self {
        Self {
            options,
            started_millis: wall_millis,
            recorded: Vec::new(),
            confirmations: Vec::new(),
            pending: SmallMap::new(),
            written_pieces: 0,
        }
    }

    /// Records a response if it belongs to this script.
    pub fn record(&mut self, event: &AdminEvent, wall_millis: i64) {
        if let Some(index) = self.pending.remove(&event.call) {
            self.recorded[index] = (event.result.clone(), wall_millis);
        }
    }

    /// Executes the script unless it waits for responses. Passes its new output to `write`.
    pub fn execute<T>(
        &mut self,
        script: impl FnOnce(&mut Script) -> Result<T, Stop>,
        mut write: impl FnMut(Channel, String),
    ) -> Result<Result<T, Stop>, Vec<AnyCall>> {
        if !self.pending.is_empty() {
            return Err(Vec::new());
        }
        let mut execution = Script {
            recorded: &self.recorded,
            confirmations: &self.confirmations,
            new_calls: Vec::new(),
            wall_millis: self.started_millis,
            output: Vec::new(),
        };
        let result = script(&mut execution);
        let written = core::mem::replace(&mut self.written_pieces, execution.output.len());
        for pieces in execution.output[written..].chunk_by(|one, next| one.0 == next.0) {
            write(pieces[0].0, pieces.iter().map(|(_, text)| text.as_str()).collect());
        }
        match result {
            Err(Stop::Waiting) => Err(execution.new_calls),
            result => Ok(result),
        }
    }

    /// Sends the calls that [`Journal::execute`] has returned.
    pub fn send(&mut self, admin: &mut Admin, now: Instant, calls: Vec<AnyCall>) {
        for call in calls {
            self.pending.insert(admin.call(now, call, self.options), self.recorded.len());
            self.recorded.push((Err(ClientError::Aborted), 0));
        }
    }
}

/// Runs the script of a tool.
#[derive(Clone)]
pub(crate) struct ScriptJob {
    args: Args,
    script: ToolScript,
    /// Opened for the first call, so that a wrong command line needs no cluster.
    admin: Option<ClientId>,
    journal: Journal,
}

impl ScriptJob {
    pub fn start(args: Args, script: ToolScript, io: &mut Io) -> Started {
        let journal = Journal::new(io.wall_millis(), CallOptions::default());
        Ok(Box::new(Self { args, script, admin: None, journal }))
    }

    fn open_admin(&mut self, io: &mut Io) -> Result<ClientId, Stop> {
        let mut properties = Properties::of_command(&self.args)?;
        let option = self.args.number("timeout")?.map(core::time::Duration::from_millis);
        if let Some(timeout) = option.or(properties.millis("default.api.timeout.ms")?) {
            self.journal.options = CallOptions { retry_for: timeout, timeout };
        }
        let config = properties.client_config(&format!("kafka-{}", self.args.tool.name), io)?;
        // For `add-controller`, the file is a controller's whole configuration, so unused properties are expected.
        if !self.args.has("add-controller") {
            properties.warn_about_unused(io);
        }
        Ok(*self.admin.insert(io.clients.open_admin(config)))
    }
}

impl Job for ScriptJob {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        let write = |channel, text: String| match channel {
            Channel::Stdout => io.write(text),
            Channel::Stderr => io.write_error(text),
            Channel::Error { is_stderr } => io.write_labelled_error(text, is_stderr),
        };
        let result = match self.journal.execute(|script| (self.script)(&self.args, script), write) {
            Ok(result) => result,
            Err(calls) if calls.is_empty() && self.journal.pending.is_empty() => match io.read_line() {
                Some(reply) => {
                    self.journal.confirmations.push(reply.eq_ignore_ascii_case(b"y"));
                    return self.run(io);
                }
                None if io.is_at_end_of_input() => {
                    Err(Failure::terse("The input has ended without a reply. Use --force in a script.").into())
                }
                None => return None,
            },
            Err(calls) => match self.admin.map_or_else(|| self.open_admin(io), Ok) {
                Ok(admin) => {
                    self.journal.send(io.clients.admin(admin), io.now, calls);
                    return None;
                }
                Err(stop) => Err(stop),
            },
        };
        Some(result.map_or_else(|stop| stop.report(self.args.tool, &self.args.words, io), |()| 0))
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        if let AnyEvent::Admin(event) = event {
            self.journal.record(&event, io.wall_millis());
        }
    }

    fn reads_input(&self) -> bool {
        (self.args.tool.asks)(&self.args)
    }
}
