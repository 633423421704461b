//! What an application implements.

use std::any::Any;
use std::collections::BTreeMap;

use dyn_clone::DynClone;
use shore_base::Instant;
use shore_client::{AnyClient, Input};

use crate::clients::{ClientId, ClientOutput};
use crate::event::ActorEvent;
use crate::host::Context;
use crate::http::{HttpRequest, HttpResponse, RequestId};
use crate::pending_work::PendingWork;
use crate::state::ActorState;

/// A program that uses Kafka. After each input, the host calls [`run`](Self::run) once, then [`poll`](Self::poll) until
/// it returns `None`, and waits until [`next_wake`](Self::next_wake).
pub trait Application: DynClone + Any {
    /// Passes a network event to one of the clients.
    fn handle(&mut self, now: Instant, client: ClientId, input: Input);

    /// Tells the application and its clients that the time of [`Self::next_wake`] has come.
    fn wake(&mut self, now: Instant);

    /// Does the work that is due.
    fn run(&mut self, _context: &mut Context<'_>) {}

    /// Returns the next output of the application or of its clients.
    fn poll(&mut self) -> Option<Output>;

    /// The earliest timer of the application and of its clients, and its reason.
    fn next_wake(&self) -> Option<(Instant, &'static str)>;

    /// Begins a clean shutdown. In a crash, the host just drops the application.
    fn stop(&mut self, _now: Instant) {}

    /// Adds the writes that a clean shutdown would make now. An application with transactions needs none.
    fn collect_pending_work(&self, _work: &mut PendingWork) {}

    /// The groups that the application has joined, apart from the one that its settings name.
    fn additional_groups(&self) -> Vec<&str> {
        Vec::new()
    }

    /// Whether the application still checks its environment. The action that has started it waits for the result.
    fn is_starting(&self) -> bool {
        false
    }

    /// Whether the application has ended and has nothing more to send.
    fn is_done(&self) -> bool {
        false
    }

    /// What the application's card shows.
    fn state(&self) -> ActorState {
        ActorState::Program
    }

    /// Whether an offset commit is in progress.
    fn is_committing(&self) -> bool {
        false
    }

    /// A client that [`ClientOutput::Opened`] has announced, for its own card.
    fn client(&self, _id: ClientId) -> Option<&AnyClient> {
        None
    }

    /// Ends the part of the application that owns an announced client. Returns false if that is not possible.
    fn signal_client(&mut self, _now: Instant, _id: ClientId, _signal: Signal) -> bool {
        false
    }

    /// Completes the error "CLIENT belongs to ..." for an action that an announced client does not support.
    fn describe_client_owner(&self) -> &'static str {
        "an application; stop that instead"
    }

    /// The port of the HTTP endpoint, if there is one. Its host name is the name of the application.
    fn http_port(&self) -> Option<u16> {
        None
    }

    /// Begins to serve a request of the HTTP endpoint. Each one gets exactly one [`Output::HttpResponse`].
    fn serve_http(&mut self, _context: &mut Context<'_>, _id: RequestId, _request: &HttpRequest) {}

    /// Tells the endpoint that the sender of a request has gone.
    fn cancel_http(&mut self, _id: RequestId) {}

    /// Handles the response to the [`Output::HttpRequest`] with this number.
    fn handle_http_response(&mut self, _number: u32, _response: &HttpResponse) {}

    /// Handles an event of the application that an [`Output::StartApplication`] has started.
    fn handle_process_event(&mut self, _process: ProcessId, _event: ProcessEvent<'_>) {}
}

dyn_clone::clone_trait_object!(Application);

/// What the host has to do for an application.
#[derive(Clone, Debug)]
pub enum Output {
    /// Open, use or close a client's connections.
    Client(ClientOutput),
    /// Tell the observers.
    Event(ActorEvent),
    /// Send a request to the endpoint in its `Host` header. The application chooses the number.
    HttpRequest(u32, HttpRequest),
    /// The application no longer waits for the response with this number.
    CancelHttp(u32),
    /// Respond to a request of the application's endpoint.
    HttpResponse(RequestId, HttpResponse),
    /// Run a file of the user's code as the process with this number.
    StartProgram(u32, String),
    /// Run an application as the process with this number.
    StartApplication(u32, Box<ApplicationSpec>),
    /// End the process of an [`Output::StartProgram`] or an [`Output::StartApplication`].
    StopProgram(u32),
    /// Print a line in the terminal that has started the application, or else in the host's log.
    Log(String),
    /// Report that the application, or one of its tasks, does no more work until it is restarted. This logs nothing.
    Failure(String),
}

/// Identifies a process within the application that has started it. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProcessId(pub u32);

/// An event of a child process, which is reported to the application that started it.
#[derive(Clone, Copy, Debug)]
pub enum ProcessEvent<'a> {
    /// An [`Output::Log`], or a problem of a client.
    Log(&'a str),
    /// The process could not start, for this reason.
    Failed(&'a str),
    /// The process has ended after a request to stop.
    Stopped,
    /// The process has ended without such a request.
    Killed,
}

/// An application that a command starts.
#[derive(Clone, Debug)]
pub enum ApplicationSpec {
    Streams {
        application_id: String,
        source: &'static str,
        configs: BTreeMap<String, String>,
    },
    /// A worker of Kafka Connect. A standalone worker starts with the configs of its connectors.
    Connect {
        configs: BTreeMap<String, String>,
        standalone: Option<Vec<BTreeMap<String, String>>>,
    },
}

impl Output {
    /// Wraps an output of one of the application's clients.
    pub fn of_client(client: ClientId, output: shore_client::Output<ActorEvent>) -> Self {
        Self::Client(ClientOutput::Network { client, output })
    }
}

/// How a part of an application ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// It closes its clients cleanly.
    Stop,
    /// It sends nothing more.
    Kill,
}
