//! Events: everything that happens in a world and why, for the page and the checker.

use std::sync::Arc;

use bytes::Bytes;
use shore_app::{ActorEvent, ProcessId};
use shore_base::{ConnId, Instant, NodeId};
use shore_log::storage::Token;
use shore_wire::api::ApiKey;
use shore_wire::frame::Frame;

use crate::action::RuleEffect;
use crate::actor::ActorId;
use crate::catalogue::AnyAction;
use crate::remote::{Arrival, ProgramId};

/// Identifies an event within its world. Later events have greater ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventId(pub u64);

/// Something that happened in a world.
#[derive(Clone, Debug)]
pub struct Event {
    pub id: EventId,
    pub at: Instant,
    /// The event that caused this one.
    pub cause: Option<EventId>,
    pub kind: EventKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    ToNode,
    ToClient,
}

/// What an [`Event`] reports.
#[derive(Clone, Debug)]
pub enum EventKind {
    /// An action was performed.
    Acted(Arc<dyn AnyAction>),
    /// A scheduled action failed.
    ActionFailed { reason: String },
    /// The node began to boot.
    NodeStarted { node: NodeId },
    /// The node is registered and serves clients.
    NodeReady { node: NodeId },
    /// The node finished a clean shutdown.
    NodeStopped { node: NodeId },
    /// The node's config is invalid, or the node must not use its files.
    NodeBootFailed { node: NodeId, reason: String },
    /// The node was killed or lost its power.
    NodeKilled { node: NodeId, is_power_loss: bool },
    /// A node accepted a connection.
    Connected {
        conn: ConnId,
        node: NodeId,
        /// The node that opened the connection. `None` if a client did.
        from: Option<NodeId>,
        /// The client's IP address.
        host: String,
        /// The user's own code has opened it: from outside the world, or with a client of the npm package.
        is_of_user: bool,
    },
    /// The node closed a connection, or noticed that it has ended.
    Closed { conn: ConnId, reason: String, is_by_client: bool },
    /// The connection broke. Messages in flight are lost.
    Dropped { conn: ConnId },
    /// A rule has hit a request of this client.
    RuleHit { client: String, node: NodeId, api: ApiKey, effect: RuleEffect },
    /// A client sent a request.
    RequestSent { conn: ConnId, frame: Bytes },
    /// A request reached its node. The frame has no length prefix.
    Request { conn: ConnId, frame: Bytes },
    /// A node sent a response.
    Response { conn: ConnId, frame: Frame },
    /// A response reached its client.
    ResponseArrived { conn: ConnId, frame: Bytes },
    /// A node made a store call. `bytes` counts only written bytes.
    Store { node: NodeId, token: Token, ops: u32, bytes: u64 },
    /// The reply to the store call with this token reached its node.
    StoreDone { node: NodeId, token: Token, error: Option<String> },
    /// An event inside a node.
    Node { node: NodeId, event: shore_broker::event::Event },
    /// A node wrote a log line for the operator.
    Log { node: NodeId, line: String },
    /// An actor was added. Its later events have only the id.
    ActorAdded { actor: ActorId, name: String },
    /// An event inside an actor.
    Actor { actor: ActorId, event: ActorEvent },
    /// The actor that was just added is a consumer of a program, or a consumer that an application has opened.
    ProgramConsumerAdded { name: String, group: String },
    /// A network event has reached a proxy. The host forwards it to the program.
    /// For an HTTP response, `client` is the number of the request.
    Arrived { program: ProgramId, client: u32, arrival: Arrival },
    /// An action has killed a client of a program, and the program with it.
    ProgramCrashed { program: ProgramId },
    /// A terminal wants the page to run a file of the editor. Without a file, it wants that run to stop.
    TerminalProgram { process: ProcessId, file: Option<String> },
}

/// Collects events while there is a subscriber.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventRecorder {
    events: Option<Vec<Event>>,
    next: u64,
    /// The number of `events` that the observer has seen.
    observed: usize,
    /// The event that is being handled.
    pub cause: Option<EventId>,
}

impl EventRecorder {
    pub fn subscribe(&mut self) {
        self.events.get_or_insert_default();
    }

    pub fn is_enabled(&self) -> bool {
        self.events.is_some()
    }

    /// Adds an event. Without a subscriber it is not even built.
    pub fn add(&mut self, at: Instant, kind: impl FnOnce() -> EventKind) -> Option<EventId> {
        let events = self.events.as_mut()?;
        let id = EventId(self.next);
        self.next += 1;
        events.push(Event { id, at, cause: self.cause, kind: kind() });
        Some(id)
    }

    /// Marks all events as observed. Returns the index of the first one that was not.
    pub fn mark_observed(&mut self) -> usize {
        core::mem::replace(&mut self.observed, self.events.as_ref().map_or(0, Vec::len))
    }

    pub fn since(&self, index: usize) -> &[Event] {
        self.events.as_ref().map_or(&[], |events| &events[index..])
    }

    pub fn take(&mut self) -> Vec<Event> {
        self.observed = 0;
        self.events.as_mut().map(core::mem::take).unwrap_or_default()
    }
}
