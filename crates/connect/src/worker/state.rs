//! The content of the three internal topics, and the keys and values of their records.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::{Collect, SmallSort};

use crate::data::{Value, object};
use crate::task::TaskId;
use crate::{Config, Connector};

#[derive(Clone, Default)]
pub(crate) struct State {
    /// The last value of each key, in the order of [`Topic`].
    topics: [Rc<BTreeMap<String, Value>>; 3],
    pub connectors: BTreeMap<String, Rc<StoredConnector>>,
    /// Requests that the worker has yet to carry out: the connector, and whether only its failed tasks restart.
    pub restarts: Vec<(String, bool)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Topic {
    Configs,
    Offsets,
    Status,
}

pub(crate) struct StoredConnector {
    pub config: Config,
    /// The REST API stores only valid configs, but anyone can write to the topic.
    pub parsed: Result<Rc<Connector>, String>,
}

/// What the leader assigns to a worker: a task, or the connector itself.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Job {
    Connector(String),
    Task(TaskId),
}

/// The state that a user has asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Running,
    Paused,
    Stopped,
}

/// More tasks than a connector can have.
const MAX_TASK_COUNT: i64 = 100;

impl State {
    /// A null value is a tombstone.
    pub fn apply(&mut self, topic: Topic, key: String, value: Value) {
        if topic == Topic::Configs {
            self.apply_config(&key, &value);
        }
        let entries = Rc::make_mut(&mut self.topics[topic as usize]);
        match value {
            Value::Null => entries.remove(&key),
            value => entries.insert(key, value),
        };
    }

    fn apply_config(&mut self, key: &str, value: &Value) {
        if let Some(name) = key.strip_prefix("restart-connector-").filter(|_| value.get("include-tasks").is_true()) {
            self.restarts.push((name.to_owned(), value.get("only-failed").is_true()));
        }
        let Some(name) = key.strip_prefix("connector-").filter(|name| name.len() < 1_000) else { return };
        let config = read_config(value.get("properties"));
        if *value == Value::Null {
            self.connectors.remove(name);
        } else if self.connectors.get(name).is_none_or(|stored| stored.config != config) {
            let parsed = Connector::parse(&config).map(Rc::new);
            self.connectors.insert(name.to_owned(), Rc::new(StoredConnector { config, parsed }));
        }
    }

    pub fn get(&self, topic: Topic, key: &str) -> &Value {
        self.entries(topic).get(key).unwrap_or(&Value::Null)
    }

    pub fn entries(&self, topic: Topic) -> &BTreeMap<String, Value> {
        &self.topics[topic as usize]
    }

    pub fn connector(&self, name: &str) -> Option<&Rc<Connector>> {
        self.connectors.get(name)?.parsed.as_ref().ok()
    }

    pub fn target(&self, name: &str) -> Target {
        let state = self.get(Topic::Configs, &Target::key(name)).get("state.v2");
        state.as_str().and_then(Target::parse).unwrap_or(Target::Running)
    }

    /// The tasks whose configs the leader has committed.
    pub fn tasks(&self, name: &str) -> Vec<TaskId> {
        let count = self.get(Topic::Configs, &format!("commit-{name}")).get("tasks").as_int().unwrap_or(0);
        (0..count.clamp(0, MAX_TASK_COUNT) as u32).map(|number| TaskId { connector: name.to_owned(), number }).collect()
    }

    pub fn task_config(&self, task: &TaskId) -> Config {
        read_config(self.get(Topic::Configs, &format!("task-{task}")).get("properties"))
    }

    /// All connectors, and then all tasks.
    pub fn jobs(&self) -> Vec<Job> {
        let tasks = self.connectors.keys().flat_map(|name| self.tasks(name)).map(Job::Task);
        self.connectors.keys().cloned().map(Job::Connector).chain(tasks).collect()
    }

    pub fn status(&self, job: &Job) -> &Value {
        self.get(Topic::Status, &job.status_key())
    }

    /// The topics that a connector has used, each with the key of its status.
    pub fn active_topics<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, &'a String)> {
        let own = self
            .entries(Topic::Status)
            .iter()
            .filter(move |(_, status)| status.get("topic").get("connector").as_str() == Some(name));
        own.filter_map(|(key, status)| Some((status.get("topic").get("name").as_str()?, key)))
    }

    /// The partitions of a source connector, each with its offset.
    pub fn source_offsets(&self, name: &str) -> Vec<(Value, Value)> {
        let own = |(key, offset): (&String, &Value)| match Value::parse(key.as_bytes()).ok()?.items() {
            [connector, partition] if connector.as_str() == Some(name) => Some((partition.clone(), offset.clone())),
            _ => None,
        };
        self.entries(Topic::Offsets).iter().filter_map(own).collect()
    }
}

impl Job {
    pub fn connector(&self) -> &str {
        match self {
            Self::Connector(name) | Self::Task(TaskId { connector: name, .. }) => name,
        }
    }

    pub fn status_key(&self) -> String {
        match self {
            Self::Connector(name) => format!("status-connector-{name}"),
            Self::Task(task) => format!("status-task-{task}"),
        }
    }
}

impl Target {
    pub fn name(self) -> &'static str {
        match self {
            Self::Running => "RUNNING",
            Self::Paused => "PAUSED",
            Self::Stopped => "STOPPED",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        [Self::Running, Self::Paused, Self::Stopped].into_iter().find(|target| target.name().eq_ignore_ascii_case(name))
    }

    pub fn key(connector: &str) -> String {
        format!("target-state-{connector}")
    }

    /// Older workers read `state`, and know no stopped connectors.
    pub fn to_value(self) -> Value {
        match self {
            Self::Running => object! { "state": "STARTED", "state.v2": "STARTED" },
            Self::Paused | Self::Stopped => object! { "state": "PAUSED", "state.v2": self.name() },
        }
    }
}

pub(crate) fn offset_key(connector: &str, partition: &Value) -> String {
    let mut fields = partition.entries().to_vec();
    fields.small_sort_by(|(one, _), (other, _)| one.cmp(other));
    Value::Array(vec![connector.into(), Value::Map(fields)]).to_json()
}

fn read_config(json: &Value) -> Config {
    json.entries().iter().filter_map(|(key, value)| Some((key.to_string(), value.as_str()?.to_owned()))).collect_map()
}
