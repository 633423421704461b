//! The topics of a run, and which changes to them allow records to disappear or move.

use shore_base::{SmallMap, Uuid};
use shore_sim::{Action, AdminAction};
use std::collections::BTreeMap;

/// A topic's name and a partition.
pub(crate) type TopicAndPartition = (String, i32);

/// A group, a topic's name and a partition: what a committed offset belongs to.
pub(crate) type OffsetKey = (String, String, i32);

/// A deleted topic's name can be used again. Its id cannot, so the invariants compare records by topic id.
#[derive(Default)]
pub(crate) struct Topics {
    /// The ids of all existing topics.
    ids: SmallMap<String, Uuid>,
    /// The names of all topics, deleted ones included.
    names: SmallMap<Uuid, String>,
    changes: SmallMap<String, Changes>,
}

/// The changes so far to all topics that have had a given name.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Changes {
    pub deleted: bool,
    /// The topic got more partitions, so keys may move to another one.
    pub grown: bool,
    /// Retention or DeleteRecords may delete the oldest records.
    pub trimmed: bool,
    pub compacted: bool,
    /// `max.message.bytes` was set, so the topic may have refused a batch and then accepted a later one. As with Apache
    /// Kafka, the refused batch can then no longer be written.
    pub has_size_limit: bool,
    /// Transactions wrote markers, so some offsets have no record.
    pub has_markers: bool,
}

impl Topics {
    pub fn on_action(&mut self, action: &Action) {
        let Action::Admin(action) = action else { return };
        match action {
            AdminAction::CreateTopic { name, config, .. } => self.record_configs(name, config),
            AdminAction::AlterConfigs { topic, config, .. } => self.record_configs(topic, config),
            AdminAction::DeleteTopic { name } => self.changes_mut(name).deleted = true,
            AdminAction::CreatePartitions { topic, .. } => self.changes_mut(topic).grown = true,
            AdminAction::DeleteRecords { topic, .. } => self.changes_mut(topic).trimmed = true,
            AdminAction::Reassign { .. }
            | AdminAction::ElectLeader { .. }
            | AdminAction::SpreadPartitions
            | AdminAction::ConfigureGroup { .. }
            | AdminAction::ConfigureBrokers { .. }
            | AdminAction::SetOffsets { .. }
            | AdminAction::ResetOffsets { .. } => {}
        }
    }

    fn record_configs(&mut self, topic: &str, configs: &BTreeMap<String, String>) {
        let changes = self.changes_mut(topic);
        changes.compacted |= configs.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"));
        changes.has_size_limit |= configs.contains_key("max.message.bytes");
        changes.trimmed |= configs.keys().any(|name| name.starts_with("retention."));
    }

    pub fn mark_transactional(&mut self, topic: &str) {
        self.changes_mut(topic).has_markers = true;
    }

    /// Records that a broker deleted the oldest records of a topic to stay within its memory ceiling.
    pub fn mark_trimmed(&mut self, topic: &str) {
        self.changes_mut(topic).trimmed = true;
    }

    pub fn changes(&self, topic: &str) -> Changes {
        self.changes.get(topic).copied().unwrap_or_default()
    }

    fn changes_mut(&mut self, topic: &str) -> &mut Changes {
        self.changes.entry(topic.to_owned()).or_default()
    }

    /// Returns false if this topic id was added before. Each broker reports the topic, perhaps even after its deletion.
    pub fn add(&mut self, topic: &str, id: Uuid) -> bool {
        let is_new = self.names.insert(id, topic.to_owned()).is_none();
        if is_new {
            self.ids.insert(topic.to_owned(), id);
        }
        is_new
    }

    /// Returns false if the topic was removed already.
    pub fn remove(&mut self, topic: &str, id: Uuid) -> bool {
        self.id(topic) == Some(id) && self.ids.remove(topic).is_some()
    }

    /// The id of an existing topic.
    pub fn id(&self, topic: &str) -> Option<Uuid> {
        self.ids.get(topic).copied()
    }

    /// The name of a topic that exists or was deleted.
    pub fn name(&self, id: Uuid) -> Option<&str> {
        self.names.get(&id).map(String::as_str)
    }
}
