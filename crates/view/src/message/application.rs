//! Kafka Streams applications: their instances, tasks and operators.
use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{ErrorText, RecordText};

/// All instances with one application id. The code and the configs are those of the newest one that is not idle.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    pub id: Rc<str>,
    pub source: Rc<str>,
    pub configs: BTreeMap<String, String>,
    pub input_topics: Vec<Rc<str>>,
    pub instances: Vec<StreamsInstance>,
    pub tasks: Vec<StreamsTask>,
    pub operators: Vec<Operator>,
    /// The last printed lines and warnings, oldest first, without [`Self::failure`].
    pub log: Vec<Rc<str>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamsInstance {
    pub name: Rc<str>,
    pub health: Health,
    pub status: String,
    pub failure: Option<ErrorText>,
    /// One for each task of the application.
    pub duties: Vec<Option<Duty>>,
}

/// From the least to the most noteworthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Health {
    Down,
    /// The other instances run different code.
    Idle,
    Running,
    Busy,
    Failed,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamsTask {
    pub id: String,
    pub stores: Vec<String>,
    /// Unknown if the task has neither an instance nor committed offsets.
    pub lag: Option<i64>,
}

/// The state of a task on one instance. `done` and `total` count changelog records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Duty {
    Active {
        was_standby: bool,
    },
    Restoring {
        done: i64,
        total: i64,
    },
    Standby,
    /// A standby that is not up to date yet.
    CatchingUp {
        done: i64,
        total: i64,
    },
    Suspended,
    WasActive,
}

/// A call in the source. The counts are those of the current tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operator {
    pub method: String,
    pub code: String,
    pub line: u32,
    pub received: u64,
    pub forwarded: u64,
    /// The size of a global table, which no task processes.
    pub global_rows: Option<usize>,
    pub dropped: u64,
    pub drop_reason: String,
    pub last_input: Option<RecordText>,
    pub last_output: Option<RecordText>,
    /// The first rows of its store.
    pub store_rows: Vec<RecordText>,
    pub store_size: usize,
    /// The number of its figure, for [`FlowFocus::Time`](super::FlowFocus::Time).
    pub time_figure: Option<usize>,
}

/// A command for an application. `Run`, `Describe` and `Export` take its Java source.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StreamsCommand {
    /// Restarts all instances, or starts the first one.
    /// The configs apply only if the cluster does not know the application.
    Run(Rc<str>, BTreeMap<String, String>),
    /// Like `Run`, with other configs instead of other code.
    Configure(BTreeMap<String, String>),
    /// Starts the instance with this name. An empty name adds one.
    Start(Rc<str>),
    Stop,
    Describe(Rc<str>),
    Export(Rc<str>),
}

impl Application {
    pub fn health(&self) -> Health {
        self.instances.iter().map(|instance| instance.health).max().unwrap_or(Health::Down)
    }

    pub fn failure(&self) -> Option<&ErrorText> {
        self.instances.iter().find_map(|instance| instance.failure.as_ref())
    }

    /// `2 instances`, or what keeps the application from processing.
    pub fn summary(&self) -> String {
        let worst: Vec<_> = self.instances.iter().filter(|instance| instance.health == self.health()).collect();
        match worst.first() {
            // Another instance may have run since this one crashed.
            Some(instance) if instance.health == Health::Down => "not running".to_owned(),
            Some(instance) if instance.health != Health::Running => instance.status.clone(),
            _ => crate::text::count(worst.len(), "instance"),
        }
    }
}
