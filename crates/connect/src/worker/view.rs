//! The connectors as observers see them.
use std::collections::BTreeSet;

use shore_app::external::External;
use shore_base::{Collect, Instant};

use super::Worker;
use super::config::Mode;
use crate::connectors::Direction;
use crate::task::{Phase, Task, TaskId};
use crate::{Config, System};

/// A connector, with the tasks that really run. The status topic can still name a worker that has crashed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ConnectorView {
    pub name: String,

    pub config: Config,
    pub is_source: bool,
    /// RUNNING, PAUSED or STOPPED.
    pub target: &'static str,
    pub tasks: Vec<TaskView>,
    pub topics: BTreeSet<String>,
    pub systems: BTreeSet<System>,
    pub dead_letter_topic: Option<String>,
    /// The consumer group of a sink.
    pub group: Option<String>,
    pub warning: Option<String>,
}

/// The counts begin at zero when a task starts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TaskView {
    /// `None` while no worker runs the task.
    pub worker: Option<String>,
    pub failure: Option<TaskFailure>,
    pub retry_reason: Option<String>,
    /// When MirrorMaker has last translated offsets.
    pub last_success: Option<Instant>,
    pub copied: u64,
    pub skipped: u64,
    pub buffered: usize,
}

#[derive(Clone, Debug, PartialEq)]
pub struct TaskFailure {
    pub trace: String,
    /// The message of the last exception in the trace.
    pub root_cause: String,
    /// The offset of the record that a sink could not process.
    pub offset: Option<i64>,
}

impl ConnectorView {
    /// "failed", "paused", "stopped", "unassigned" or "running".
    pub fn state(&self) -> &'static str {
        match self.target {
            _ if self.tasks.iter().any(|task| task.failure.is_some()) => "failed",
            "PAUSED" => "paused",
            "STOPPED" => "stopped",
            _ if self.tasks.is_empty() || self.tasks.iter().any(|task| task.worker.is_none()) => "unassigned",
            _ => "running",
        }
    }

    /// The connectors that any of the workers knows, ordered by name.
    pub fn all(workers: &[&Worker], external: &External) -> Vec<Self> {
        let names: BTreeSet<&String> =
            workers.iter().flat_map(|worker| worker.storage.state.connectors.keys()).collect_set();
        let view = |name: &String| workers.iter().find_map(|worker| worker.view(name, workers, external));
        names.into_iter().filter_map(view).collect()
    }
}

impl Worker {
    pub fn has_connector(&self, name: &str) -> bool {
        self.storage.state.connectors.contains_key(name)
    }

    pub fn is_stopping(&self) -> bool {
        self.shutdown_deadline.is_some()
    }

    /// False during a rebalance.
    pub fn is_assigned(&self) -> bool {
        !matches!(self.leader(), super::Leader::Unknown)
    }

    /// The host and the port of the REST API.
    pub fn address(&self) -> &str {
        &self.config.id
    }

    /// Whether the worker keeps configs, offsets or statuses in this topic.
    pub fn is_storage_topic(&self, name: &str) -> bool {
        matches!(&self.config.mode, Mode::Distributed(config) if config.topics.iter().any(|topic| topic.name == name))
    }

    /// Names the configs of the worker that have no effect.
    pub fn warning(&self) -> Option<&str> {
        self.config.warning.as_deref()
    }

    /// Why the worker cannot use its topics.
    pub fn problem(&self) -> Option<&str> {
        self.storage.topics()?.problem.as_deref()
    }

    fn view(&self, name: &str, workers: &[&Self], external: &External) -> Option<ConnectorView> {
        let state = &self.storage.state;
        let connector = state.connector(name)?;
        let mut view = ConnectorView {
            name: name.to_owned(),

            config: state.connectors[name].config.clone(),
            target: state.target(name).name(),
            topics: state.active_topics(name).map(|(topic, _)| topic.to_owned()).collect_set(),
            warning: connector.warning.clone(),
            ..ConnectorView::default()
        };
        for id in state.tasks(name) {
            let found = workers.iter().find_map(|worker| Some((worker, worker.started_task(&id)?)));
            view.tasks.push(found.map(|(worker, task)| worker.task_view(task)).unwrap_or_default());
            view.systems
                .extend(found.and_then(|(_, task)| task.sink()).into_iter().flat_map(|sink| sink.systems.clone()));
        }
        match &connector.direction {
            Direction::Source(source, _) => {
                view.is_source = true;
                view.systems.extend(source.systems(external));
            }
            Direction::Sink(sink, config) => {
                if config.regex.is_none() {
                    view.topics = config.topics.iter().cloned().collect_set();
                }
                if view.systems.is_empty() {
                    view.systems.extend(view.topics.iter().filter_map(|topic| sink.system(topic)));
                }
                view.dead_letter_topic = config.dead_letter_topic.as_ref().map(|topic| topic.name.clone());
                view.group = Some(config.group.clone());
            }
        }
        Some(view)
    }

    fn started_task(&self, id: &TaskId) -> Option<&Task> {
        self.tasks.get(id).filter(|task| !task.is_cancelled && !matches!(task.phase, Phase::Starting(_)))
    }

    fn task_view(&self, task: &Task) -> TaskView {
        let problem = task.source().and_then(|source| source.problem());
        TaskView {
            worker: Some(self.settings.name.clone()),
            failure: task.error.as_ref().map(|error| TaskFailure {
                trace: error.to_string(),
                root_cause: error.root_cause().message.clone(),
                offset: error.offset,
            }),
            retry_reason: task.sink().and_then(|sink| sink.retry_reason()).or(problem).map(str::to_owned),
            last_success: task.source().and_then(|source| source.last_success()),
            copied: task.common.copied,
            skipped: task.common.pipeline.skipped,
            buffered: task.sink().map_or(0, |sink| sink.sink.buffered()),
        }
    }
}
