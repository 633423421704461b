//! A task: one sub-topology for one partition, with its input queues and state stores.
//!
//! A task knows no clients. Its owner adds fetched records, calls `process_next`, and sends the output.

mod aggregations;
mod execution;
mod failure;
mod inputs;
mod joins;
mod store;
mod suppression;
mod tables;
mod trace;

use std::rc::Rc;

use shore_base::{Collect, SmallMap};
use shore_client::ConsumedRecord;
use shore_java_interpreter::{Machine, Value};

use self::execution::Execution;
use self::inputs::Inputs;
use crate::topology::{NodeId, StoreId, Subtopology, TopicId};
use crate::{Config, Topology};

pub use self::failure::Failure;
pub(crate) use self::failure::streams_exception;
pub use self::store::{Change, Entry, Row, Store, StoreKey};
pub use self::trace::{Arrival, Effect, NodeState, Sample};

/// Later times are invalid. The limit is millions of years away, and keeps sums from overflowing.
const MAX_TIMESTAMP: i64 = 1 << 62;

#[derive(Clone)]
pub struct Task {
    pub partition: i32,
    pub(crate) inputs: Inputs,
    pub stores: Stores,
    /// The nodes that have received a record.
    pub nodes: SmallMap<NodeId, Rc<NodeState>>,
}

pub type Stores = SmallMap<StoreId, Store>;

/// The state that all tasks of an instance read.
#[derive(Clone, Copy)]
pub(crate) struct Shared<'a> {
    pub topology: &'a Topology,
    pub config: &'a Config,
    pub globals: &'a Stores,
    /// Orders the samples of all tasks and instances, for observers.
    pub now: shore_base::Instant,
}

/// The results of processing.
#[derive(Default)]
pub(crate) struct Output {
    pub records: Vec<Outgoing>,
    pub printed: Vec<String>,
    /// The failures that an exception handler has skipped.
    pub skipped: Vec<Failure>,
    /// Set when an operator drops its first record, or its first one for another reason.
    pub drop_reason: Option<&'static str>,
    /// The work, in the units of [`Machine::spent`].
    pub spent: u64,
}

#[derive(Clone)]
pub(crate) struct Outgoing {
    pub topic: TopicId,
    pub record: shore_client::Record,
    /// Replaces the hash of the key, so that all windows of a key go to one partition.
    pub key_hash: Option<i32>,
    pub origins: Origins,
}

/// A record of a topic from which a result or a row comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Origin {
    pub topic: TopicId,
    pub partition: i32,
    pub offset: i64,
}

/// The record that caused a result, and the last one that it was joined with.
#[derive(Clone, Copy)]
pub(crate) struct Origins {
    pub cause: Origin,
    pub joined: Option<Origin>,
}

/// What one node passes to the next.
#[derive(Clone)]
struct Record {
    key: Value,
    value: Value,
    /// The previous value of a table's row, if the parent sends it.
    old: Value,
    timestamp: i64,
    origins: Origins,
}

impl Task {
    pub(crate) fn new(topology: &Topology, subtopology: &Subtopology, partition: i32) -> Self {
        let stores =
            subtopology.stores.iter().map(|id| (*id, Store::new(topology.stores[*id].kind))).collect_small_map();
        Self { partition, inputs: Inputs::new(&subtopology.inputs, partition), stores, nodes: SmallMap::new() }
    }

    /// Processes the queued record with the lowest timestamp, and returns it. After a failure, the stores can have a
    /// part of its changes.
    pub(crate) fn process_next(
        &mut self,
        shared: Shared<'_>,
        output: &mut Output,
    ) -> Result<Option<(TopicId, ConsumedRecord)>, Box<Failure>> {
        let Some(next) = self.inputs.take_next(shared.topology) else { return Ok(None) };
        let mut execution = Execution {
            shared,
            task: self,
            output,
            machine: next.machine,
            input: &next.raw,
            origin: next.origin,
            headers: next.raw.headers.clone(),
        };
        let result = execution.start(next.source, next.decoded);
        let Machine { spent, printed, .. } = execution.machine;
        output.spent += spent;
        output.printed.extend(printed);
        result.map(|()| Some((next.origin.topic, next.raw)))
    }
}

pub(crate) fn global_stores(topology: &Topology) -> Stores {
    topology.global_stores().map(|id| (id, Store::new(topology.stores[id].kind))).collect_small_map()
}
