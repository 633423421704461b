//! What a cluster and its page tell each other: plain data, which depends on neither of the two sides.
//!
//! There are three conversations:
//!
//! - The page requests a frame, and gets a [`Delta`] that updates its [`Screen`].
//! - The page sends an action that changes the cluster, and gets its result.
//! - The page sends a [`Query`] for data that the screen lacks, and gets [`Details`].
//!
//! A point in time that ends in `_micros` is virtual time since the start of the cluster. One that ends in `_millis` is
//! Unix time. Both sides come from the same build, so the [encoding](encode) has no version.

mod application;
mod clusters;
mod connect;
pub mod dead_letter;
mod delta;
mod event;
mod exchange;
mod figure;
mod flow;
pub mod format;
mod group;
mod history;
mod key_hues;
mod live;
mod metrics;
mod node;
mod producer;
mod query;
mod rebalance;
mod record_tape;
mod records;
mod schemas;
mod screen;
mod security;
mod sent;
mod share_group;
mod topic;
mod zone;

use std::rc::Rc;

pub use self::clusters::*;
pub use self::connect::*;
use serde::{Deserialize, Serialize};
pub use shore_ledger::{Counts, Handling, Outcome, RecordId};
use shore_streams::Exception;

pub use self::application::{Application, Duty, Health, Operator, StreamsCommand, StreamsInstance, StreamsTask};
pub use self::delta::{Delta, ListDelta, PartitionChange, TopicChange};
pub use self::event::{Cause, EventEntry, EventType, Subject};
pub use self::exchange::{Exchange, NoResponse, Response};
pub use self::figure::{Append, AppendedBatch, Arrow, SegmentFile, SegmentFiles, Sequence, SequenceFilter};
pub use self::flow::{
    ClientNode, Edge, EdgeKind, Flow, FlowFocus, FlowNode, FlowQuery, LaneRecord, Layers, MarkKind, NodeContent,
    OperatorNode, StoreRow, StoreRows, TimeFigure, TimeMark, TimeRow, TopicNode, TracedRecord,
};
pub use self::group::{
    AssignedPartition, CommittedOffset, Group, GroupLag, GroupType, LagOrigin, Member, NO_COORDINATOR, Ownership,
    ProcessorState, Silence,
};
pub use self::history::{Branch, EventMark, History};
pub use self::key_hues::{KeyHues, MAX_HUES};
pub use self::live::{
    Address, Evidence, Finding, GroupTimeline, HeartbeatLane, LiveClient, LiveGroup, LiveRequest, LiveResponse,
    LiveStatus, RebalanceRow, RecordAddress, ToBroker,
};
pub use self::metrics::{Chart, ChartUnit, Charts, MetricsQuery, Series};
pub use self::node::{DiskState, Faults, MachineMetrics, Node, NodeState};
pub use self::producer::{Producer, Transaction, TransactionStats};
pub use self::query::{
    BatchDetails, Config, Details, ExchangeDetails, Field, FrameDetails, LEFT_OUT, PartitionDetails, ProducerState,
    Query, RecordDetails, RecordRef, SegmentDetails, Share,
};
pub use self::rebalance::{CONSUMER_PROTOCOL, Lane, Rebalance, Span};
pub use self::record_tape::{RecordTape, TapeCell, TapeQuery, TapeRecord};
pub use self::records::{
    Content, Direction, Offsets, Record, RecordFilter, RecordPage, RecordPart, RecordQuery, SeekTarget,
};
pub use self::schemas::{
    ByteLayout, Conversion, DiffLine, FieldBytes, RegistryCard, RejectedChange, Samples, SchemaChoice, SchemaDraft,
    SchemaFormat, SchemaPage, SchemaQuery, SchemaType, SubjectDetails, Verdict, VersionSummary,
};
pub use self::screen::{BackgroundTasks, Clock, Outage, Screen, Storage, Timing};
pub use self::security::{
    AclRow, AclStatus, ClientAccess, ClientListener, ListenerRow, NeededAcl, QuotaRow, SecurityPage, UserRow,
};
pub use self::sent::{OutcomeFilter, RecordHistory, RecordText, SentPage, SentQuery, SentRecord};
pub use self::share_group::{HeldRecord, Lock, ShareCell, SharePartition, ShareRow, ShareState};
pub use self::topic::{Batch, BatchState, Cleaning, Partition, Replica, Topic};
pub use self::zone::{Pricing, Purpose, RouteRates, Zone, ZoneRates};

/// The messages that both the worker and a running broker send to the page.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FromCluster {
    /// The cluster runs. The next delta applies to an empty screen.
    Opened,
    Delta(Box<Delta>),
    /// The result of a command, as text for the visitor.
    CommandResult {
        id: u32,
        result: Result<Rc<str>, ErrorText>,
    },
    Details {
        id: u32,
        details: Box<Details>,
    },
    /// A file to download.
    Exported {
        name: Rc<str>,
        bytes: Vec<u8>,
    },
}

/// An error for the visitor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorText {
    pub text: Rc<str>,
    /// The line that an editor should mark, if the error is in a lesson file or in the code of a topology.
    pub line: Option<u32>,
}

impl From<String> for ErrorText {
    fn from(text: String) -> Self {
        Self { text: text.into(), line: None }
    }
}

impl From<&str> for ErrorText {
    fn from(text: &str) -> Self {
        Self { text: text.into(), line: None }
    }
}

impl From<Box<Exception>> for ErrorText {
    fn from(exception: Box<Exception>) -> Self {
        Self { text: exception.to_string().into(), line: exception.position.map(|position| position.line) }
    }
}

/// Encodes a message with postcard. Each message is sent as one transferred buffer.
pub fn encode<T: Serialize>(message: &T) -> Vec<u8> {
    postcard::to_vec(message).expect("plain data can always be encoded")
}

/// Decodes a message. `None` if the bytes are malformed.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}

/// The page keeps this many requests and this many events.
pub const LOG_LENGTH: usize = 500;

/// The number of requests that the page of a running broker keeps.
pub const LIVE_LOG_LENGTH: usize = 2_000;
