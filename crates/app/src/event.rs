//! What an application reports to observers.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use shore_client::{ClientError, ConsumerEvent, ProducerEvent, SendId, SendProgress, TopicPartition, TransactionCall};

/// Something that happened to a simulated client.
#[derive(Clone, Debug, PartialEq)]
pub enum ActorEvent {
    /// Records were passed to the producer. `first` is the number of the first one.
    Produced { topic: String, first: u64, values: Vec<Bytes>, keys: Vec<Option<Bytes>> },
    /// A producer queued or transmitted records. Only from clients with
    /// [`tracks_records`](shore_client::ClientConfig::tracks_records).
    Sending(SendProgress),
    /// The queued records with these numbers were computed from records that the application has read. Only from
    /// clients that track records.
    Derived(Vec<(u64, Source)>),
    /// MirrorMaker has copied records from the other cluster. Only in a world that tracks records.
    Copied(Vec<CopiedRange>),
    /// The records with these numbers were acknowledged. `base_offset` is the offset of the first one, or -1 if the
    /// broker did not return it: with `acks=0`, and for a duplicate that it no longer remembers.
    Acknowledged { topic: String, partition: i32, base_offset: i64, numbers: Vec<u64> },
    /// The producer gave up on records.
    Failed { topic: String, partition: i32, error: SendFailure, numbers: Vec<u64> },
    /// The application received records, in this order.
    Consumed {
        topic: String,
        partition: i32,
        /// The offset and the value of each record.
        records: Vec<(i64, Option<Bytes>)>,
    },
    /// The member got partitions in a rebalance.
    Assigned { generation: i32, partitions: Vec<(String, i32)> },
    /// The member gave up partitions in an orderly way.
    Revoked { partitions: Vec<(String, i32)> },
    /// The member was removed from its group, or left it because the application was too slow.
    Lost { partitions: Vec<(String, i32)> },
    /// The consumer starts to read an assigned partition: at its committed offset, or else at the one that
    /// `auto.offset.reset` selects.
    Positioned { topic: String, partition: i32, offset: i64, committed: bool },
    /// The coordinator stored these offsets, each with its topic and partition.
    Committed { offsets: Vec<(String, i32, i64)> },
    /// An offset commit failed.
    CommitFailed { error: String },
    /// A step of a transaction. All records produced between its first and its last step belong to the transaction.
    Transaction(TransactionStep),
    /// The outcome of an action: what was done, or why it failed.
    Done { action: ActionId, result: Result<String, String> },
    /// A request of a consumer failed. See [`ConsumerEvent::Failed`].
    ConsumerFailed { what: &'static str, error: ClientError },
    /// Another problem that the client reports to its application.
    Problem(String),
    /// The client was removed, after it stopped or was killed.
    Gone,
}

impl ActorEvent {
    /// The message, if this event reports a problem to the application.
    pub fn problem(&self) -> Option<String> {
        match self {
            Self::ConsumerFailed { what, error } => Some(format!("{what}: {error}")),
            Self::Problem(problem) => Some(problem.clone()),
            _ => None,
        }
    }
}

/// A record from which another was computed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    pub topic: std::sync::Arc<str>,
    pub partition: i32,
    pub offset: i64,
}

/// Consecutive records of the other cluster, whose copies are consecutive too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CopiedRange {
    pub source: TopicPartition,
    /// An empty range only tells how far the source has been read.
    pub originals: Range<i64>,
    /// The copies are in the partition with the same number.
    pub topic: String,
    pub first_offset: i64,
}

impl CopiedRange {
    /// Whether the copy of a record extends this range.
    pub fn is_followed_by(&self, source: &TopicPartition, original: i64, copy: i64) -> bool {
        let is_next = original == self.originals.end && copy - self.first_offset == original - self.originals.start;
        is_next && self.source == *source
    }
}

/// Why a producer has given up on records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SendFailure {
    /// The error of a client in this process.
    Client(ClientError),
    /// The error message of a program that runs elsewhere.
    Reported(String),
    /// The producer has ended without a result.
    Abandoned,
}

impl fmt::Display for SendFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(error) => error.fmt(f),
            Self::Reported(message) => f.write_str(message),
            Self::Abandoned => f.write_str("its process ended before it had a result"),
        }
    }
}

/// A step of a transactional producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TransactionStep {
    /// The producer has its id. Older producers with the same `transactional.id` are fenced.
    Ready { producer_id: i64, epoch: i16 },
    /// The application began a transaction.
    Began,
    /// Consumed offsets were added to the transaction.
    OffsetsSent { group: String, offsets: Vec<(String, i32, i64)> },
    /// The application asked for the commit.
    Committing,
    /// The application asked for the abort, on purpose or because of an error.
    Aborting { error: Option<String> },
    /// The coordinator confirmed the commit.
    Committed,
    /// The coordinator confirmed the abort.
    Aborted,
    /// A call of the application failed.
    Failed { call: TransactionCall, error: String },
    /// The producer can no longer be used: it was fenced, or the broker rejected it.
    Fatal { error: String },
}

/// Identifies an action whose outcome is reported later, in [`crate::ActorEvent::Done`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ActionId(pub u64);

/// Converts a producer event to an actor event. `handle_result` handles the result of a transaction call.
pub fn producer_event(
    event: ProducerEvent,
    handle_result: impl FnOnce(TransactionCall, Result<(), ClientError>) -> ActorEvent,
) -> ActorEvent {
    let numbers = |records: Vec<SendId>| records.into_iter().map(|id| id.0).collect();
    match event {
        ProducerEvent::Delivered { topic, partition, base_offset, records, .. } => {
            ActorEvent::Acknowledged { topic, partition, base_offset, numbers: numbers(records) }
        }
        ProducerEvent::Failed { topic, partition, error, records } => {
            ActorEvent::Failed { topic, partition, error: SendFailure::Client(error), numbers: numbers(records) }
        }
        ProducerEvent::Transaction { call, result } => handle_result(call, result),
        ProducerEvent::Progress(progress) => ActorEvent::Sending(progress),
    }
}

/// Converts a consumer event to an actor event.
pub fn consumer_event(event: ConsumerEvent) -> ActorEvent {
    let pairs = |partitions: Vec<TopicPartition>| partitions.into_iter().map(|at| (at.topic, at.partition)).collect();
    match event {
        ConsumerEvent::Assigned { generation, partitions, .. } => {
            ActorEvent::Assigned { generation, partitions: pairs(partitions) }
        }
        ConsumerEvent::Revoked { partitions } => ActorEvent::Revoked { partitions: pairs(partitions) },
        ConsumerEvent::Lost { partitions } => ActorEvent::Lost { partitions: pairs(partitions) },
        ConsumerEvent::Positioned { tp, offset, committed } => {
            ActorEvent::Positioned { topic: tp.topic, partition: tp.partition, offset, committed }
        }
        ConsumerEvent::Committed { offsets } => {
            let offsets = offsets.into_iter().map(|(at, offset)| (at.topic, at.partition, offset)).collect();
            ActorEvent::Committed { offsets }
        }
        ConsumerEvent::CommitFailed { error } => ActorEvent::CommitFailed { error: error.to_string() },
        ConsumerEvent::NeedsProtocols | ConsumerEvent::NeedsAssignment { .. } => {
            ActorEvent::Problem("the consumer has no assignor".to_owned())
        }
        ConsumerEvent::Revoking { .. } => ActorEvent::Problem("the consumer has no rebalance listener".to_owned()),
        ConsumerEvent::NoOffset { tp } => ActorEvent::Problem(format!("there is no offset to start from in {tp}")),
        ConsumerEvent::Failed { what, error } => ActorEvent::ConsumerFailed { what, error },
    }
}
