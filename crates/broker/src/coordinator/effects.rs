//! What a state machine can use besides its own state.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_base::{Instant, WallTime};
use shore_log::{AppendError, Appended, VerificationGuard};
use shore_wire::batch::{ControlKind, end_transaction_marker};

use super::state_machine::StateMachine;
use super::timers::Timers;
use crate::replica::{Partition, WriteId};
use crate::request::RequestId;

/// What all shards of a coordinator share: the config, the time, timers and outputs. Variables are named `fx`.
#[derive(Clone)]
pub struct Effects<M: StateMachine> {
    pub config: M::Config,
    pub shared: M::Shared,
    pub now: Instant,
    pub wall: WallTime,
    pub timers: Timers<M::Timer>,
    /// Whether to emit events.
    pub observed: bool,
    pub(super) outputs: VecDeque<Output<M>>,
    next_write: u64,
}

impl<M: StateMachine> Effects<M> {
    pub(super) fn new(config: M::Config, shared: M::Shared) -> Self {
        Self {
            config,
            shared,
            now: Instant::ZERO,
            wall: WallTime::default(),
            timers: Timers::new(),
            observed: false,
            outputs: VecDeque::new(),
            next_write: 0,
        }
    }

    pub fn respond(&mut self, request: RequestId, response: M::Response) {
        self.outputs.push_back(Output::Respond { request, response });
    }

    /// Emits an event. `event` is not called while nobody observes the coordinator.
    pub fn emit(&mut self, event: impl FnOnce() -> M::Event) {
        if self.observed {
            self.outputs.push_back(Output::Event(event()));
        }
    }

    /// Queues a command for [`StateMachine::execute`].
    pub fn submit(&mut self, command: M::Command) {
        self.outputs.push_back(Output::Command(command));
    }

    pub(super) fn new_write_id(&mut self, partition: i32) -> WriteId {
        let number = self.next_write;
        self.next_write += 1;
        WriteId { partition, number }
    }
}

/// An output of a runtime.
#[derive(Clone)]
pub enum Output<M: StateMachine> {
    /// Append `records` as one batch, and call [`finish_write`](super::Runtime::finish_write) once the batch is
    /// committed or has failed. With a `producer`, the records are part of its transaction.
    Append {
        records: Records,
        write: WriteId,
        producer: Option<Producer>,
    },
    /// Like `Append`, for a marker.
    AppendMarker {
        marker: Marker,
        write: WriteId,
    },
    /// Send a response, unless the connection has closed.
    Respond {
        request: RequestId,
        response: M::Response,
    },
    Event(M::Event),
    Command(M::Command),
}

/// Keys and values. `None` as value is a tombstone.
pub type Records = Vec<(Bytes, Option<Bytes>)>;

/// The commit or abort marker of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Marker {
    pub producer_id: i64,
    pub producer_epoch: i16,
    pub coordinator_epoch: i32,
    pub commit: bool,
    pub transaction_version: i16,
}

impl Marker {
    pub fn append_to(&self, partition: &mut Partition, wall: WallTime) -> Result<Appended, AppendError> {
        let kind = if self.commit { ControlKind::Commit } else { ControlKind::Abort };
        let batch = end_transaction_marker(
            kind,
            self.producer_id,
            self.producer_epoch,
            self.coordinator_epoch,
            wall.as_millis(),
        );
        partition.append_marker(&batch, self.transaction_version, wall)
    }
}

/// A producer that writes to a coordinator's topic in a transaction.
#[derive(Clone, Copy, Debug)]
pub struct Producer {
    pub id: i64,
    pub epoch: i16,
    /// Proves that the transaction was verified. Needed for the transaction's first append to a partition.
    pub guard: Option<VerificationGuard>,
}
