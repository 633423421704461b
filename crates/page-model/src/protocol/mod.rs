//! The messages between the page and its worker. The page sends [`ToWorker`] and receives [`FromWorker`].
//!
//! They add the simulator's features, such as lessons and the history, to the [messages](shore_view::message) that any
//! cluster understands. For the page of a running broker, they are translated to and from those.

mod challenge;
mod project;
mod runs;

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_lesson::incident::{IncidentReport, IncidentText};
use shore_lesson::{LessonText, ProgressReport};
use shore_sim::{Action, Side};
use shore_view::message::{Delta, Details, ErrorText, FromCluster, Query, StreamsCommand, ToBroker};

pub use self::challenge::{ChallengeUpdate, Solution};
pub use self::project::{
    ComparisonSelection, EditorEntries, NewProject, Origin, ProjectCommand, ProjectDetails, ProjectUpdate, RunChoice,
    RunScenario, SavedComparison, SavedResults,
};
pub use self::runs::{Job, RunUpdate};

/// The name of the first project's database. Those of the other projects begin with it.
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
    /// Chooses one of two clusters for the screen, the queries and the actions. At first it is the first.
    ShowCluster(Side),
    /// The learner has named the cause of an incident, so the screen may show the faults.
    RevealFaults,
    /// The visitor has left the cluster for a lesson. Its clock stops.
    Suspend,
    /// The visitor is back. The worker replies as it does to [`ToWorker::Start`].
    Resume,
    /// Replays a run of a test or of a comparison in place of the cluster, which waits. The worker replies as it does
    /// to [`ToWorker::Start`].
    OpenRun { recording: Rc<[u8]>, shown_micros: Option<u64> },
    /// Ends the replay, and resumes the cluster.
    CloseRun,
    /// The response is [`FromWorker::CommandResult`].
    Command { id: u32, command: Command },
    /// [`Command::Act`], with the text form of its action.
    Act { id: u32, action: Rc<str> },
    /// The response is [`FromWorker::Details`], or `Exported` for a metrics file.
    Query { id: u32, query: Query },
    /// The browser's storage limits for this site, as in [`Storage`](shore_view::message::Storage).
    StorageEstimate { used: u64, quota: u64, persisted: bool },
}

impl ToWorker {
    /// The message for a running broker. `None` if only the simulator knows it.
    pub fn for_broker(self) -> Option<ToBroker> {
        Some(match self {
            Self::RequestFrame => ToBroker::RequestFrame,
            Self::ShowInternal(shown) => ToBroker::ShowInternal(shown),
            Self::ShowNodeRequests(shown) => ToBroker::ShowNodeRequests(shown),
            Self::Query { id, query } => ToBroker::Query { id, query },
            Self::Act { id, action } => ToBroker::Act { id, action },
            Self::Command { id, command: Command::Dismiss(finding) } => ToBroker::Dismiss { id, finding },
            _ => return None,
        })
    }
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
    /// Plays these runs. The first one is 1. The replies are [`FromWorker::Runs`].
    Runs { job: Job, runs: Vec<u32> },
    /// Shows the cluster of the broker that serves the page. No worker runs.
    Live,
    /// Runs no cluster. The worker can only copy the store, and create others.
    WithoutCluster,
}

/// The messages from the worker to the page.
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
    /// An incident begins.
    Incident(Rc<IncidentText>),
    IncidentReport(Rc<IncidentReport>),
    Project(ProjectUpdate),
    ProjectDetails {
        id: u32,
        details: ProjectDetails,
    },
    Runs(RunUpdate),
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
    /// The worker panicked and has stopped.
    Crashed {
        trace: Rc<str>,
    },
}

impl From<FromCluster> for FromWorker {
    fn from(message: FromCluster) -> Self {
        match message {
            FromCluster::Opened => Self::Opened,
            FromCluster::Delta(delta) => Self::Delta(delta),
            FromCluster::CommandResult { id, result } => Self::CommandResult { id, result },
            FromCluster::Details { id, details } => Self::Details { id, details },
            FromCluster::Exported { name, bytes } => Self::Exported { name, bytes },
        }
    }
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

/// A command from a button or a dialog.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// Acts on the Kafka Streams application with this id.
    Streams(Rc<str>, StreamsCommand),
    /// While the clock is paused: runs to the next visible event.
    Step,
    /// Runs as fast as possible until a condition holds. The condition has the syntax of lesson goals.
    RunUntil(Rc<str>),
    /// Rewinds to just before the last event.
    StepBack,
    /// Seeks to a point in the history, and pauses there.
    GoTo {
        micros: u64,
    },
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
    /// Exports the cluster as an archive for `shore serve --data`.
    Export,
    Project(ProjectCommand),
    /// Hides the finding with this id until the broker restarts.
    Dismiss(u32),
    /// Executes an action in the cluster that is shown. It is sent as [`ToWorker::Act`]. A skipped variant must be the
    /// last one, or the indexes of the others would differ between the two sides.
    #[serde(skip)]
    Act(Rc<Action>),
}

impl Command {
    /// The message that sends this command.
    pub fn into_message(self, id: u32) -> ToWorker {
        match self {
            Self::Act(action) => ToWorker::Act { id, action: action.to_string().into() },
            command => ToWorker::Command { id, command },
        }
    }

    pub fn action(&self) -> Option<&Action> {
        if let Self::Act(action) = self { Some(action) } else { None }
    }
}

impl From<Action> for Command {
    fn from(action: Action) -> Self {
        Self::Act(Rc::new(action))
    }
}

impl From<ProjectCommand> for Command {
    fn from(command: ProjectCommand) -> Self {
        Self::Project(command)
    }
}

#[cfg(test)]
mod tests {
    use shore_view::message::{decode, encode};

    use super::*;

    #[test]
    fn messages_round_trip() {
        let message = Command::from(Action::Clock(shore_sim::ClockAction::Pause)).into_message(7);
        assert_eq!(decode(&encode(&message)), Some(message));
        assert_eq!(decode::<FromWorker>(&[0xff, 1, 2]), None);
    }
}
