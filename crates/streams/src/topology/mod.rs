//! The graph that a source describes. It never changes, and all tasks share it.
//!
//! A *node* is one of Kafka's processors, as `describe()` lists them. An *operator* is a call in the source, such as
//! `join`, and consists of one or more nodes.

mod describe;
mod operation;
mod partitions;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_java_interpreter::Position;

pub(crate) use self::operation::{Aggregation, BufferLimit, Lambda, Operation, StreamJoin, Suppression, TableJoin};
pub use self::operation::{JoinKind, JoinWindows, Side, Windows};
use crate::Serdes;
pub use crate::classes::Window;

#[derive(Default)]
pub struct Topology {
    /// A node comes after its parents.
    pub nodes: Vec<Node>,
    pub operators: Vec<Operator>,
    pub topics: Vec<Topic>,
    pub stores: Vec<StoreSpec>,
    pub subtopologies: Vec<Subtopology>,
    /// Sets of topics that need the same number of partitions, because they are joined.
    pub(crate) copartitioned: Vec<BTreeSet<TopicId>>,
    pub dead_letter_topic: Option<TopicId>,
    /// What the source printed while it built the topology.
    pub printed: Vec<String>,
    /// The variable of the source that holds the builder.
    pub(crate) builder_variable: String,
}

// Indexes into the lists of a topology.
pub type NodeId = usize;
pub type OperatorId = usize;
pub type TopicId = usize;
pub type StoreId = usize;

pub struct Node {
    pub name: String,
    pub(crate) operation: Operation,
    pub parents: Vec<NodeId>,
    /// In the order in which they get a record.
    pub children: Vec<NodeId>,
    /// The store that the node writes.
    pub store: Option<StoreId>,
    /// The other stores that `describe()` lists for the node.
    pub other_stores: Vec<StoreId>,
    /// The node forwards the old value of a table's row together with the new one.
    pub(crate) sends_old_values: bool,
    /// `None` for a node that only moves records, such as a source.
    pub operator: Option<OperatorId>,
    pub position: Position,
}

pub struct Operator {
    pub method: String,
    /// The body of the main lambda. Empty if there is none.
    pub code: String,
    pub position: Position,
}

pub struct Topic {
    pub name: Arc<str>,
    /// The name without the application id, which is the prefix of an internal topic.
    pub short_name: String,
    pub kind: TopicKind,
    /// How the topology reads or writes the topic.
    pub serdes: Serdes,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopicKind {
    /// An input or output, which the user creates.
    External,
    /// `has_changes` if each record has the new and the old value of a row.
    Repartition {
        partitions: Option<i32>,
        has_changes: bool,
    },
    Changelog(StoreId),
}

#[derive(Clone)]
pub struct StoreSpec {
    pub name: String,
    pub kind: StoreKind,
    /// The key serde is for the key without its window.
    pub serdes: Serdes,
    /// The topic from which the store is restored. For a global store, that is its input.
    pub changelog: Option<TopicId>,
    pub(crate) changelog_configs: BTreeMap<String, String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreKind {
    KeyValue,
    Global,
    Window {
        size: i64,
        retention: i64,
    },
    Session {
        retention: i64,
    },
    /// The recent records of one side of a stream-stream join.
    JoinBuffer {
        retention: i64,
    },
    /// The records of a left or outer join that have no match yet.
    Unmatched,
    Suppression,
}

/// Nodes that are connected without a topic between them.
#[derive(Default)]
pub struct Subtopology {
    pub nodes: Vec<NodeId>,
    /// Each input topic with its source node.
    pub inputs: Vec<(TopicId, NodeId)>,
    pub stores: Vec<StoreId>,
    /// It fills a global store, and has no tasks.
    pub is_global: bool,
}

impl Topology {
    pub fn find_topic(&self, name: &str) -> Option<TopicId> {
        self.topics.iter().position(|topic| &*topic.name == name)
    }

    /// The topics that the tasks read.
    pub fn task_inputs(&self) -> impl Iterator<Item = TopicId> {
        let with_tasks = self.subtopologies.iter().filter(|subtopology| !subtopology.is_global);
        with_tasks.flat_map(|subtopology| &subtopology.inputs).map(|(topic, _)| *topic)
    }

    /// The input topics that the user has to create, including those of global tables.
    pub fn external_inputs(&self) -> impl Iterator<Item = TopicId> {
        let inputs = self.nodes.iter().flat_map(Node::input_topics).copied();
        inputs.filter(|topic| self.topics[*topic].kind == TopicKind::External)
    }

    pub(crate) fn global_stores(&self) -> impl Iterator<Item = StoreId> {
        (0..self.stores.len()).filter(|store| self.stores[*store].kind == StoreKind::Global)
    }

    /// The configs with which an internal topic is created.
    pub fn topic_configs(&self, topic: TopicId) -> BTreeMap<String, String> {
        const ADDITIONAL_RETENTION: i64 = 86_400_000;
        let mut configs = BTreeMap::new();
        let mut set = |key: &str, value: &str| configs.insert(key.to_owned(), value.to_owned());
        set("message.timestamp.type", "CreateTime");
        let TopicKind::Changelog(store) = self.topics[topic].kind else {
            set("cleanup.policy", "delete");
            set("segment.bytes", "52428800");
            set("retention.ms", "-1");
            return configs;
        };
        let store = &self.stores[store];
        match store.kind {
            StoreKind::JoinBuffer { .. } => set("cleanup.policy", "delete"),
            StoreKind::Window { .. } | StoreKind::Session { .. } => set("cleanup.policy", "compact,delete"),
            _ => set("cleanup.policy", "compact"),
        };
        if let Some(retention) = store.kind.retention() {
            set("retention.ms", &(retention + ADDITIONAL_RETENTION).to_string());
        }
        configs.extend(store.changelog_configs.clone());
        configs
    }
}

/// Whether a topic is named like a changelog or a repartition topic of this application.
pub fn is_internal_topic(topic: &str, application_id: &str) -> bool {
    let name = topic.strip_prefix(application_id).and_then(|rest| rest.strip_prefix('-'));
    name.is_some_and(|name| name.ends_with("-changelog") || name.ends_with("-repartition"))
}

impl Node {
    pub fn input_topics(&self) -> &[TopicId] {
        match &self.operation {
            Operation::Source { topics, .. } => topics,
            _ => &[],
        }
    }

    pub fn output_topic(&self) -> Option<TopicId> {
        match self.operation {
            Operation::Sink { topic, .. } => Some(topic),
            _ => None,
        }
    }

    /// The table in which a join looks up the records of a stream.
    pub fn joined_table(&self) -> Option<NodeId> {
        match self.operation {
            Operation::Lookup { table, .. } => Some(table),
            _ => None,
        }
    }

    pub fn windows(&self) -> Option<Windows> {
        match self.operation {
            Operation::Aggregate(_, windows) => windows,
            _ => None,
        }
    }

    pub fn stream_join(&self) -> Option<(JoinKind, JoinWindows)> {
        match &self.operation {
            Operation::StreamJoin(join) => Some((join.kind, join.windows)),
            _ => None,
        }
    }
}

impl StoreKind {
    pub fn retention(self) -> Option<i64> {
        match self {
            Self::Window { retention, .. } | Self::Session { retention } | Self::JoinBuffer { retention } => {
                Some(retention)
            }
            _ => None,
        }
    }
}
