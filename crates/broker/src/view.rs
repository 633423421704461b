//! Views: the state of a node at one point in time, as plain data for screens and tests.

use std::collections::BTreeMap;
use std::sync::Arc;

use shore_base::{NodeId, Uuid};
use shore_log::{AbortedTransaction, BatchHeader, SegmentInfo};
use shore_wire::security::scram::ScramMechanism;

pub use crate::connection::ConnectionView;
use crate::group::GroupView;
pub use crate::replica::leader::FollowerView;
pub use crate::replica_manager::CleaningView;
use crate::txn::TransactionView;

/// The state of a node, and the cluster as far as this node knows it.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeView {
    pub node_id: NodeId,
    pub cluster_id: Uuid,
    /// Whether the node serves clients.
    pub is_ready: bool,
    pub controller: ControllerView,
    /// The end of the metadata that the broker has applied.
    pub metadata_end: i64,
    pub brokers: Vec<BrokerView>,
    /// The finalized level of each feature.
    pub features: BTreeMap<String, i16>,
    /// The configs that differ from the broker's, by group.
    pub group_configs: BTreeMap<String, BTreeMap<String, String>>,
    /// The dynamic configs, by the id of their broker. The defaults of all brokers have an empty id.
    pub broker_configs: BTreeMap<String, BTreeMap<String, String>>,
    /// Sorted by name.
    pub topics: Vec<TopicView>,
    /// The groups that this node coordinates.
    pub groups: Vec<GroupView>,
    /// The transactional ids that this node coordinates.
    pub transactions: Vec<TransactionView>,
    pub connections: Vec<ConnectionView>,
    pub store: StoreView,
}

/// The controller's epoch and the offsets of its metadata log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ControllerView {
    /// The leader of the quorum, if this node knows one.
    pub leader: Option<i32>,
    pub epoch: i32,
    pub high_watermark: i64,
    pub end_offset: i64,
}

/// A broker's registration with the controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerView {
    pub id: i32,
    pub epoch: i64,
    pub host: String,
    pub port: u16,
    pub is_fenced: bool,
}

/// A topic in a node's metadata.
#[derive(Clone, Debug, PartialEq)]
pub struct TopicView {
    pub name: Arc<str>,
    pub id: Uuid,
    pub is_internal: bool,
    /// `min.insync.replicas`.
    pub min_isr: usize,
    /// The topic's config overrides.
    pub configs: BTreeMap<String, String>,
    pub partitions: Vec<PartitionView>,
}

/// A partition in a node's metadata. The leader and the replicas are broker ids.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionView {
    pub partition: i32,
    /// -1 if there is no leader.
    pub leader: i32,
    pub leader_epoch: i32,
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// The other replicas. Empty unless this node is the leader.
    pub followers: Vec<FollowerView>,
    /// This node's replica, if it has one.
    pub log: Option<LogView>,
}

/// The log of one replica.
#[derive(Clone, Debug, PartialEq)]
pub struct LogView {
    pub start_offset: i64,
    pub high_watermark: i64,
    pub last_stable_offset: i64,
    /// Records before this offset are durable, in the sense of the configured [`Durability`](crate::Durability).
    pub durable_end: i64,
    pub end_offset: i64,
    /// Whether the log is known to have a batch that cannot be read.
    pub is_damaged: bool,
    /// Leader epochs and their start offsets, oldest first.
    pub epochs: Vec<(i32, i64)>,
    pub size_bytes: u64,
    /// How much of the log is in memory.
    pub cached_bytes: u64,
    pub segments: Vec<SegmentInfo>,
    /// The newest batches, oldest first.
    pub batches: Vec<BatchHeader>,
    pub producers: Vec<ProducerView>,
    /// The offsets of the producer snapshots.
    pub snapshots: Vec<i64>,
    /// Aborted transactions with records in `batches`.
    pub aborted: Vec<AbortedTransaction>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<CleaningView>,
    /// The number of consumer fetches that wait for records of this partition.
    pub waiting_fetches: usize,
}

/// What a log remembers about an idempotent or transactional producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerView {
    pub producer_id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub last_offset: i64,
    pub last_timestamp: i64,
    /// The first offset of the open transaction.
    pub transaction_start: Option<i64>,
}

/// A config of a topic, overridden or not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicConfigView {
    pub name: &'static str,
    pub value: String,
    /// Whether the value is an override of the topic.
    pub is_override: bool,
    /// All valid values, if there is a fixed list of them.
    pub choices: &'static [&'static str],
    pub documentation: &'static str,
}

/// A user with SCRAM credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UserView {
    pub name: String,
    pub mechanisms: Vec<ScramMechanism>,
}

/// The state of a node's writes to its store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreView {
    pub is_writing: bool,
    /// The reason why the last write failed.
    pub failing: Option<String>,
}

/// A client quota.
#[derive(Clone, Debug, PartialEq)]
pub struct QuotaView {
    /// Pairs of a kind (`client-id`, `user` or `ip`) and a name, sorted by kind. `None` is the default entity.
    pub entity: Vec<(String, Option<String>)>,
    /// Such as `producer_byte_rate`.
    pub name: String,
    pub value: f64,
}
