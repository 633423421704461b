//! Where a worker keeps its [`State`]. A standalone worker has it in memory, and copies the offsets to a file.

use shore_app::external::{HOME, SharedFiles};
use shore_app::{Clients, Clock};
use shore_base::SmallMap;

use super::state::{State, Target, Topic};
use super::topics::Topics;
use crate::Config;
use crate::data::{Value, object};
use crate::task::TaskId;

#[derive(Clone)]
pub(crate) struct Storage {
    /// In a distributed worker, a write appears here only when it has been read back.
    pub state: State,
    /// The worker has to compare its tasks with the state.
    pub has_changed: bool,
    pub backend: Backend,
    /// When the status of each active topic was written, by its key.
    tracked_topics: SmallMap<String, SyncTicket>,
}

#[derive(Clone)]
pub(crate) enum Backend {
    File { path: String, is_loaded: bool, is_saved: bool },
    Topics(Box<Topics>),
}

/// The result of [`Storage::sync`].
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SyncTicket(pub u64);

impl Storage {
    pub fn new(backend: Backend) -> Self {
        Self { state: State::default(), has_changed: true, backend, tracked_topics: SmallMap::new() }
    }

    /// A null value is a tombstone.
    pub fn write(&mut self, topic: Topic, key: String, value: Value) {
        self.has_changed = true;
        match &mut self.backend {
            Backend::Topics(topics) => topics.write(topic, key, &value),
            Backend::File { is_saved, .. } => {
                *is_saved &= topic != Topic::Offsets;
                self.state.apply(topic, key, value);
            }
        }
    }

    /// Asks for a state that has all writes so far, of this worker and of the others.
    pub fn sync(&mut self) -> SyncTicket {
        self.has_changed = true;
        match &mut self.backend {
            Backend::Topics(topics) => topics.sync(),
            Backend::File { .. } => SyncTicket::default(),
        }
    }

    pub fn is_synced(&self, ticket: SyncTicket) -> bool {
        self.topics().is_none_or(|topics| ticket <= topics.synced)
    }

    pub fn is_loaded(&self) -> bool {
        self.is_synced(SyncTicket(1))
    }

    pub fn topics(&self) -> Option<&Topics> {
        if let Backend::Topics(topics) = &self.backend { Some(topics) } else { None }
    }

    pub(crate) fn run(&mut self, clients: &mut Clients, files: &mut SharedFiles, clock: Clock) -> Result<(), String> {
        match &mut self.backend {
            Backend::Topics(topics) => self.has_changed |= topics.run(&mut self.state, clients, clock)?,
            Backend::File { path, is_loaded: is_loaded @ false, .. } => {
                *is_loaded = true;
                let Some(content) = files.by_path.get(&SharedFiles::resolve(HOME, path)) else { return Ok(()) };
                let offsets =
                    Value::parse(content).map_err(|reason| format!("{path} is damaged ({reason}); remove it"))?;
                for (key, offset) in offsets.entries() {
                    self.state.apply(Topic::Offsets, key.to_string(), offset.clone());
                }
            }
            Backend::File { path, is_saved: is_saved @ false, .. } => {
                *is_saved = true;
                let path = path.clone();
                let (path, json) = self.offsets_file_with(&path, Vec::new());
                files.write(&path, &json, false)?;
            }
            Backend::File { .. } => {}
        }
        Ok(())
    }

    /// The absolute path and the content of a standalone worker's file, after `newer` offsets have been stored.
    pub fn offsets_file_with(&self, path: &str, newer: Vec<(String, Value)>) -> (String, Vec<u8>) {
        let mut offsets = self.state.entries(Topic::Offsets).clone();
        offsets.extend(newer);
        (SharedFiles::resolve(HOME, path), serde_json::to_vec(&offsets).expect("all keys are strings"))
    }

    pub fn put_connector(&mut self, name: &str, config: Option<&Config>) {
        let value = config.map(|config| object! { "properties": config });
        self.write(Topic::Configs, format!("connector-{name}"), value.into());
    }

    pub fn put_target(&mut self, name: &str, target: Option<Target>) {
        self.write(Topic::Configs, Target::key(name), target.map(Target::to_value).into());
    }

    pub fn put_tasks(&mut self, name: &str, configs: &[Config]) {
        for (number, config) in configs.iter().enumerate() {
            self.write(Topic::Configs, format!("task-{name}-{number}"), object! { "properties": config });
        }
        self.write(Topic::Configs, format!("commit-{name}"), object! { "tasks": configs.len() as i64 });
    }

    /// Notes that a task uses a topic.
    pub fn track_topic(&mut self, task: &TaskId, topic: &str, clock: Clock) {
        let key = format!("status-topic-{topic:.249}:connector-{}", task.connector);
        let is_on_its_way = self.tracked_topics.get(&key).is_some_and(|ticket| !self.is_synced(*ticket));
        if is_on_its_way || self.state.entries(Topic::Status).contains_key(&key) {
            return;
        }
        let status = object! { "name": topic, "connector": &task.connector, "task": task.number, "discoverTimestamp": clock.wall.as_millis() };
        self.write(Topic::Status, key.clone(), object! { "topic": status });
        let ticket = self.sync();
        self.tracked_topics.insert(key, ticket);
    }
}
