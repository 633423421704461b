//! The messages between the page and its worker: plain data, which depends on neither of the two sides.
//!
//! The page sends [`ToWorker`] and receives [`FromWorker`]. There are three conversations:
//!
//! - The page requests a frame, and gets a [`Delta`] that updates its [`Screen`].
//! - The page sends a [`Command`] that changes the cluster, and gets its result.
//! - The page sends a [`Query`] for data that the screen lacks, and gets [`Details`].
//!
//! A point in time that ends in `_micros` is virtual time since the start of the cluster. One that ends in `_millis` is
//! Unix time. Both sides come from the same build, so the [encoding](encode) has no version.

mod application;
mod challenge;
mod connect;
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

use std::rc::Rc;

pub use self::connect::*;
use serde::{Deserialize, Serialize};
pub use shore_ledger::{Counts, Handling, Outcome, RecordId};
use shore_lesson::incident::{IncidentReport, IncidentText};
use shore_lesson::{LessonError, LessonText, ProgressReport};
use shore_sim::Action;
use shore_streams::Exception;

pub use self::application::{Application, Duty, Health, Operator, StreamsCommand, StreamsInstance, StreamsTask};
pub use self::challenge::{ChallengeUpdate, Solution, TestUpdate};
pub use self::delta::{Delta, ListDelta, PartitionChange, TopicChange};
pub use self::event::{Cause, EventEntry, EventType, Subject};
pub use self::exchange::{Exchange, NoResponse, Response};
pub use self::figure::{Append, AppendedBatch, Arrow, SegmentFile, SegmentFiles, Sequence};
pub use self::flow::{
    ClientNode, Edge, EdgeKind, Flow, FlowFocus, FlowNode, FlowQuery, LaneRecord, Layers, MarkKind, NodeContent,
    OperatorNode, StoreRow, StoreRows, TimeFigure, TimeMark, TimeRow, TopicNode, TracedRecord,
};
pub use self::group::{
    AssignedPartition, CommittedOffset, Group, GroupType, Member, NO_COORDINATOR, Ownership, ProcessorState, Silence,
};
pub use self::history::{Branch, EventMark, History};
pub use self::key_hues::{KeyHues, MAX_HUES};
pub use self::live::{
    Address, Evidence, Finding, GroupTimeline, HeartbeatLane, LiveClient, LiveGroup, LiveRequest, LiveResponse,
    LiveStatus, RebalanceRow,
};
pub use self::metrics::{Chart, ChartUnit, Charts, MetricsQuery, Series};
pub use self::node::{DiskState, Faults, MachineMetrics, Node, NodeState};
pub use self::producer::{Producer, Transaction, TransactionStats};
pub use self::query::{
    BatchDetails, Config, Details, ExchangeDetails, Field, FrameDetails, PartitionDetails, ProducerState, Query,
    RecordDetails, RecordRef, SegmentDetails, Share,
};
pub use self::rebalance::{CONSUMER_PROTOCOL, Lane, Rebalance, Span};
pub use self::record_tape::{RecordTape, TapeCell, TapeQuery, TapeRecord};
pub use self::records::{
    Content, Direction, Offsets, Record, RecordFilter, RecordPage, RecordPart, RecordQuery, SeekTarget,
};
pub use self::schemas::{
    ByteLayout, DiffLine, FieldBytes, RegistryCard, RejectedChange, Samples, SchemaDraft, SchemaFormat, SchemaPage,
    SchemaQuery, SubjectDetails, Verdict, VersionSummary,
};
pub use self::screen::{BackgroundTasks, Clock, Outage, Screen, Storage};
pub use self::security::{AclRow, AclStatus, ClientAccess, ListenerRow, NeededAcl, QuotaRow, SecurityPage, UserRow};
pub use self::sent::{OutcomeFilter, RecordHistory, RecordText, SentPage, SentQuery, SentRecord};
pub use self::share_group::{HeldRecord, Lock, ShareCell, SharePartition, ShareRow, ShareState};
pub use self::topic::{Batch, BatchState, Cleaning, Partition, Replica, Topic};

/// The name of the cluster's database. All tabs of a site use the same one.
pub const STORE: &str = "kafka-shore";

/// What the page sends. The page chooses the `id` of a command or a query, and the response repeats it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ToWorker {
    /// Opens a store. The first message, sent after [`FromWorker::Ready`].
    Start { store: Rc<str>, start: Start },
    /// The page is ready to draw, so the worker may send one delta.
    RequestFrame,
    /// The page shows the partitions of internal topics, or hides them. At first they are hidden.
    ShowInternal(bool),
    /// The page lists the requests between nodes, or hides them. At first they are hidden.
    ShowNodeRequests(bool),
    /// The learner has named the cause of an incident, so the screen may show the faults.
    RevealFaults,
    /// The visitor has left the cluster for a lesson. Its clock stops.
    Suspend,
    /// The visitor is back. The worker replies as it does to [`ToWorker::Start`].
    Resume,
    /// Replays a test run in place of a challenge's cluster, which waits. The worker replies as it does to
    /// [`ToWorker::Start`].
    OpenRun(Rc<[u8]>),
    /// Ends the replay, and resumes the challenge's cluster.
    CloseRun,
    /// The response is [`FromWorker::CommandResult`].
    Command { id: u32, command: Command },
    /// The response is [`FromWorker::Details`], or `Exported` for a metrics file.
    Query { id: u32, query: Query },
    /// The browser's storage limits for this site, as in [`Storage`].
    StorageEstimate { used: u64, quota: u64, persisted: bool },
}

/// Which cluster a worker runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Start {
    /// Runs the stored cluster, or an in-memory one if browser storage is unavailable.
    Stored,
    /// Runs a cluster in memory. The store is not modified.
    InMemory,
    /// Runs the cluster of a lesson or a challenge in memory. The store is not modified. `saved` is from
    /// [`FromWorker::LessonRun`].
    Lesson { file: Rc<str>, saved: Option<Rc<[u8]>> },
    /// Like [`Start::Lesson`], for the incident that this seed draws.
    Incident { file: Rc<str>, seed: u32, saved: Option<Rc<[u8]>> },
    /// Runs the cluster of a shared link in memory. The store is not modified.
    Shared { brokers: i32, script: Rc<str> },
    /// Replays a recording in memory. The store is not modified.
    Recorded(Rc<[u8]>),
    /// Takes these runs of the test of a challenge. The replies are [`FromWorker::Test`].
    Test { file: Rc<str>, solution: Solution, runs: Vec<u32> },
    /// Shows the cluster of the broker that serves the page. No worker runs.
    Live,
    /// Runs no cluster. The worker can only export or delete the store.
    WithoutCluster,
}

/// What the worker sends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FromWorker {
    /// The worker accepts messages.
    Ready,
    /// The cluster runs. The next delta applies to an empty screen.
    Opened,
    StartFailed(StartError),
    /// One follows [`Self::Opened`], and one each [`ToWorker::RequestFrame`].
    Delta(Box<Delta>),
    /// A lesson begins.
    Lesson(Rc<LessonText>),
    /// The learner's progress in the lesson.
    Progress(Rc<LessonProgress>),
    /// The state to restore after a reload: a recording of the lesson so far, or the encoded changes of a challenge.
    LessonRun(Vec<u8>),
    Challenge(ChallengeUpdate),
    Test(TestUpdate),
    /// An incident begins.
    Incident(Rc<IncidentText>),
    IncidentReport(Rc<IncidentReport>),
    /// The cluster has been saved as the sandbox. Its files are as they would be after a crash.
    SavedToSandbox,
    /// The result of a command, as text for the visitor. The `id` 0 marks a notice that no command has caused.
    CommandResult {
        id: u32,
        result: Result<Rc<str>, ErrorText>,
    },
    Details {
        id: u32,
        details: Box<Details>,
    },
    /// A terminal starts a file of the editor. Without a file, it stops that process.
    Program {
        process: u32,
        file: Option<String>,
    },
    /// A file to download.
    Exported {
        name: Rc<str>,
        bytes: Vec<u8>,
    },
    /// The store was deleted. The page starts a new worker.
    StoreDeleted,
    /// The response to [`Command::Replace`]. Only an example chooses the view.
    Replaced {
        notice: Rc<str>,
        shows_flow: Option<bool>,
    },
    /// The worker panicked and has stopped.
    Crashed {
        trace: Rc<str>,
    },
}

/// The state of a running lesson at the point in time that is shown.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LessonProgress {
    /// The current step and task, and the pages that have been reached.
    pub report: ProgressReport,
    /// The lesson has paused the clock. The learner's next action resumes it.
    pub is_pausing: bool,
    /// "Show me" is taking the actions of the solution.
    pub is_solving: bool,
}

/// Why no cluster runs in this tab.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StartError {
    /// Another tab holds the store's lock. `since_millis` is the Unix time at which it took the lock.
    Locked {
        since_millis: Option<i64>,
    },
    /// A newer version of the page wrote the store.
    NewerVersion {
        reason: Rc<str>,
    },
    Failed {
        reason: ErrorText,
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

impl From<LessonError> for ErrorText {
    fn from(error: LessonError) -> Self {
        Self { text: error.to_string().into(), line: Some(error.line as u32) }
    }
}

impl From<Box<Exception>> for ErrorText {
    fn from(exception: Box<Exception>) -> Self {
        Self { text: exception.to_string().into(), line: exception.position.map(|position| position.line) }
    }
}

/// A command from a button or a dialog.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Executes an action, given in its text form ([`Action`]).
    Act(Rc<str>),
    /// Acts on the Kafka Streams application with this id.
    Streams(Rc<str>, StreamsCommand),
    /// While the clock is paused: runs to the next visible event.
    Step,
    /// Runs as fast as possible until a condition holds. The condition has the syntax of lesson goals.
    RunUntil(Rc<str>),
    /// Rewinds to just before the last event.
    StepBack,
    /// Seeks to a point in the history, and pauses there.
    GoTo { micros: u64 },
    /// Returns to the live end.
    GoToEnd,
    /// Starts a new branch at the point in time that is shown.
    Fork,
    /// Rewinds to the start of the lesson step, and starts a new branch there.
    ResetStep,
    /// Resets the lesson step, and plays its solution.
    ShowSolution,
    /// Switches to another branch, at the same point in time.
    ShowBranch(u32),
    /// Adds a broker to the cluster.
    AddBroker,
    /// Replaces the stored sandbox with this in-memory cluster.
    SaveToSandbox,
    /// Exports the store as an archive.
    Export,
    /// Deletes the store and starts a new cluster.
    Reset,
    /// Replaces the stored cluster with one that starts with this script, or else as the current one has started.
    Replace(Option<Rc<str>>),
    /// Hides the finding with this id until the broker restarts.
    Dismiss(u32),
    /// Brings back the cluster from before the last [`Command::Replace`].
    UndoReplacement,
}

impl From<Action> for Command {
    fn from(action: Action) -> Self {
        Self::Act(action.to_string().into())
    }
}

/// Encodes a message with postcard. Each message is sent as one transferred buffer.
pub fn encode<T: Serialize>(message: &T) -> Vec<u8> {
    postcard::to_allocvec(message).expect("plain data can always be encoded")
}

/// Decodes a message. `None` if the bytes are malformed.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}

/// The page keeps this many requests and this many events.
pub const LOG_LENGTH: usize = 500;

/// The number of requests that the page of a running broker keeps.
pub const LIVE_LOG_LENGTH: usize = 2_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_round_trip() {
        let message = ToWorker::Command { id: 7, command: Command::Act("pause".into()) };
        assert_eq!(decode(&encode(&message)), Some(message));
        assert_eq!(decode::<FromWorker>(&[0xff, 1, 2]), None);
    }
}
