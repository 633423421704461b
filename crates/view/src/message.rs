//! The messages between the page and its worker. Each is sent as one transferred buffer.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_lesson::{LessonText, ProgressReport};
use shore_sim::Action;
use shore_sim::shell::Completion;

use crate::fields::Field;
use crate::metrics::Charts;
use crate::model::{Cleaning, Delta};
use crate::record_tape::{RecordTape, TapeQuery};
use crate::records::{Record, RecordPage, RecordQuery};
use crate::sent::{RecordHistory, RecordId, SentPage, SentQuery};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum ToWorker {
    /// Opens a store. The first message, sent after [`FromWorker::Ready`].
    Start {
        store: Rc<str>,
        start: Start,
    },
    /// The page is ready to draw, so the worker may send one delta.
    RequestFrame,
    /// The page shows the partitions of internal topics, or hides them. At first they are hidden.
    ShowInternal(bool),
    /// The page lists the requests between nodes, or hides them. At first they are hidden.
    ShowNodeRequests(bool),
    /// The visitor has left the cluster for a lesson. Its clock stops.
    Suspend,
    /// The visitor is back. The worker replies as it does to [`ToWorker::Start`].
    Resume,
    Command {
        id: u32,
        command: Command,
    },
    Query {
        id: u32,
        query: Query,
    },
    /// The browser's storage limits for this site.
    StorageEstimate {
        used: u64,
        quota: u64,
        persisted: bool,
    },
}

/// Which cluster a worker runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Start {
    /// Runs the stored cluster, or an in-memory one if browser storage is unavailable.
    Stored,
    /// Runs a cluster in memory. The store is not modified.
    InMemory,
    /// Runs the cluster of a lesson in memory. The store is not modified. `saved` is a recording to continue.
    Lesson { file: Rc<str>, saved: Option<Rc<[u8]>> },
    /// Runs the cluster of a shared link in memory. The store is not modified.
    Shared { brokers: i32, script: Rc<str> },
    /// Replays a recording in memory. The store is not modified.
    Recorded(Rc<[u8]>),
    /// Runs no cluster. The worker can only export or delete the store.
    WithoutCluster,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FromWorker {
    /// The worker accepts messages.
    Ready,
    Opened,
    StartFailed(StartError),
    Delta(Box<Delta>),
    /// A lesson begins.
    Lesson(Rc<LessonText>),
    /// The learner's progress in the lesson.
    Progress(Rc<LessonProgress>),
    /// A recording of the lesson so far, from which it can continue after a reload.
    LessonRun(Vec<u8>),
    /// The cluster has been saved as the sandbox. Its files are as they would be after a crash.
    SavedToSandbox,
    /// The outcome of a command.
    CommandResult {
        id: u32,
        result: Result<Rc<str>, Rc<str>>,
    },
    Details {
        id: u32,
        details: Box<Details>,
    },
    /// A terminal starts a file of the Code tab. Without a file, it stops that process.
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
    /// The worker panicked and has stopped.
    Crashed {
        trace: Rc<str>,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LessonProgress {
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
        reason: Rc<str>,
    },
}

/// A command from a button or a dialog.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Executes an action, given in its text form ([`Action`]).
    Act(Rc<str>),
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
}

impl From<Action> for Command {
    fn from(action: Action) -> Self {
        Self::Act(action.to_string().into())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    Batch {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    Exchange {
        id: u64,
    },
    /// A page of a topic's records.
    Records(RecordQuery),
    /// A record with its whole content.
    Record {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    Partition {
        topic: Rc<str>,
        partition: i32,
    },
    /// The configs of a topic, or the default configs for `None`.
    Configs {
        topic: Option<Rc<str>>,
    },
    Share,
    /// The ways to continue the input line of a terminal.
    Complete {
        terminal: u32,
        line: Rc<str>,
    },
    /// The records that producers have sent.
    Sent(SentQuery),
    History(RecordRef),
    Tape(TapeQuery),
    Metrics(MetricsQuery),
    /// The same at the full resolution. The reply is [`FromWorker::Exported`].
    MetricsFile(MetricsQuery),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetricsQuery {
    /// `None` for all topics.
    pub topic: Option<Rc<str>>,
    /// `None` for the whole branch.
    pub range_seconds: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordRef {
    Sent(RecordId),
    /// A record in the leader's log.
    Stored {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Details {
    Batch(BatchDetails),
    Exchange(ExchangeDetails),
    Records(RecordPage),
    Record(Record),
    Partition(PartitionDetails),
    Sent(SentPage),
    /// `None` if the history is unknown.
    History(RecordRef, Option<RecordHistory>),
    Tape(RecordTape),
    Metrics(Charts),
    Configs {
        topic: Option<Rc<str>>,
        configs: Vec<Config>,
    },
    Share(Share),
    Completion {
        terminal: u32,
        line: Rc<str>,
        completion: Completion,
    },
    /// The requested details are no longer available.
    Unavailable {
        reason: Rc<str>,
    },
}

/// The two ways to share a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The recording of the run, or why there is none.
    pub run: Result<Rc<[u8]>, Rc<str>>,
    /// The number of brokers of a cluster like this one, and the script that starts it.
    pub brokers: i32,
    pub script: Rc<str>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchDetails {
    /// A prefix of the bytes. `total_bytes` is the full length.
    pub bytes: Vec<u8>,
    pub total_bytes: u64,
    /// The fields of the header.
    pub fields: Vec<Field>,
    pub records: Vec<RecordDetails>,
    pub total_records: u32,
    /// Why the records cannot be shown.
    pub decode_error: Option<Rc<str>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordDetails {
    pub offset: i64,
    pub timestamp: i64,
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    pub headers: Vec<(Rc<str>, Option<Rc<str>>)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExchangeDetails {
    pub request: FrameDetails,
    pub response: Option<FrameDetails>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FrameDetails {
    /// A prefix of the bytes. `total_bytes` is the full length.
    pub bytes: Vec<u8>,
    pub total_bytes: u64,
    pub fields: Vec<Field>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionDetails {
    pub directory: Rc<str>,
    pub segments: Vec<SegmentDetails>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<Cleaning>,
    pub producers: Vec<ProducerState>,
}

/// The state of an idempotent producer in a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerState {
    pub id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub last_offset: i64,
    /// The first offset of its open transaction.
    pub transaction_start: Option<i64>,
}

/// A config of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    pub name: Rc<str>,
    pub value: Rc<str>,
    /// The topic overrides the default.
    pub is_override: bool,
    /// All allowed values, if there are only a few.
    pub choices: Vec<Rc<str>>,
    pub documentation: Rc<str>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentDetails {
    pub base_offset: i64,
    pub end_offset: i64,
    pub bytes: u64,
    /// The largest timestamp of a record.
    pub newest_millis: Option<i64>,
    pub active: bool,
    pub files: Vec<Rc<str>>,
}

pub fn encode<T: Serialize>(message: &T) -> Vec<u8> {
    postcard::to_allocvec(message).expect("plain data can always be encoded")
}

/// `None` if the bytes are from another build.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}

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
