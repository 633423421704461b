//! Views: the state of a node at one point in time, as plain data for screens and tests.

use std::sync::Arc;

use shore_base::{ConnId, Instant, NodeId, Uuid};
use shore_log::{AbortedTransaction, BatchHeader, CleanableRange, SegmentInfo};
use std::collections::BTreeMap;

use crate::broker::Broker;
use crate::config::{Check, ConfigMap, Kind, Source, TOPIC_CONFIGS, topic_value};
use crate::group::GroupView;
use crate::image::MetadataImage;
use crate::node::Role;
use crate::quorum::Quorum;
use crate::replica::{Partition, PartitionId};
use crate::topic_name;
use crate::txn::TransactionView;

/// How many of a partition's newest batches a view shows.
const MAX_BATCHES: usize = 64;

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
    pub features: BTreeMap<String, i16>,
    /// Sorted by name.
    pub topics: Vec<TopicView>,
    pub groups: Vec<GroupView>,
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerView {
    pub id: i32,
    pub epoch: i64,
    pub host: String,
    pub port: u16,
    pub is_fenced: bool,
}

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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerView {
    pub id: i32,
    /// When the follower was last caught up with the leader.
    pub caught_up_at: Option<Instant>,
}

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
    pub cached_bytes: u64,
    pub segments: Vec<SegmentInfo>,
    /// The newest batches, oldest first.
    pub batches: Vec<BatchHeader>,
    pub producers: Vec<ProducerView>,
    /// The offsets of the producer snapshots.
    pub snapshots: Vec<i64>,
    /// Aborted transactions with records in these batches.
    pub aborted: Vec<AbortedTransaction>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<CleaningView>,
    /// The number of fetches that wait for records of this partition.
    pub waiting_fetches: usize,
}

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

/// What the log cleaner would clean in a compacted log, or is cleaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleaningView {
    pub range: CleanableRange,
    pub is_in_progress: bool,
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionView {
    pub conn: ConnId,
    pub role: Role,
    pub client_host: Arc<str>,
    /// The number of requests behind the one in service.
    pub waiting: usize,
    pub is_serving: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreView {
    pub is_writing: bool,
    /// The reason why the last write failed.
    pub failing: Option<String>,
}

pub(crate) fn quorum(quorum: &Quorum) -> ControllerView {
    ControllerView {
        leader: quorum.leader(),
        epoch: quorum.epoch(),
        high_watermark: quorum.high_watermark(),
        end_offset: quorum.log.end_offset(),
    }
}

pub(crate) fn brokers(image: &MetadataImage) -> Vec<BrokerView> {
    let view = |(&id, broker): (&i32, &crate::image::BrokerRegistration)| {
        let end_point = broker.end_points.first();
        BrokerView {
            id,
            epoch: broker.epoch,
            host: end_point.map_or_else(String::new, |end_point| end_point.host.clone()),
            port: end_point.map_or(0, |end_point| end_point.port),
            is_fenced: broker.fenced,
        }
    };
    image.brokers.iter().map(view).collect()
}

pub(crate) fn topics(broker: &Broker, internal_partitions: bool) -> Vec<TopicView> {
    let image = &broker.image;
    image
        .named_topics()
        .map(|(name, id, topic)| TopicView {
            name: name.clone(),
            id,
            is_internal: topic_name::is_internal(name),
            min_isr: broker.min_insync_replicas(name),
            configs: image.topic_configs(name).cloned().unwrap_or_default(),
            partitions: topic
                .partitions
                .iter()
                .filter(|_| internal_partitions || !topic_name::is_internal(name))
                .map(|record| {
                    let replica = broker.replicas.get(PartitionId { topic: id, partition: record.partition });
                    PartitionView {
                        partition: record.partition,
                        leader: record.leader,
                        leader_epoch: record.leader_epoch,
                        replicas: record.replicas.clone(),
                        isr: record.isr.clone(),
                        followers: replica.map(|replica| followers(broker, replica)).unwrap_or_default(),
                        log: replica.map(|replica| log(broker, replica)),
                    }
                })
                .collect(),
        })
        .collect()
}

/// All configs of a topic. With `None`, those of a new topic.
pub(crate) fn topic_configs(broker: &Broker, topic: Option<&str>) -> Vec<TopicConfigView> {
    let overrides: Option<&ConfigMap> = topic.and_then(|name| broker.image.topic_configs(name));
    let dynamic = broker.image.dynamic_configs(broker.id());
    let view = |config: &'static crate::config::TopicConfig| {
        let (value, source) = topic_value(config, overrides, dynamic, &broker.settings);
        TopicConfigView {
            name: config.name,
            value,
            is_override: source == Source::DynamicTopic,
            choices: match (&config.check, config.kind) {
                (Check::OneOf(choices), _) => choices,
                (_, Kind::Boolean) => &["true", "false"],
                _ => &[],
            },
            documentation: config.documentation,
        }
    };
    TOPIC_CONFIGS.iter().map(view).collect()
}

fn followers(broker: &Broker, partition: &Partition) -> Vec<FollowerView> {
    let with_idle_fetch = |FollowerView { id, caught_up_at }| FollowerView {
        id,
        caught_up_at: caught_up_at.max(broker.sessions.idle_fetch(partition.id, id)),
    };
    partition.leadership().iter().flat_map(|leadership| leadership.followers()).map(with_idle_fetch).collect()
}

fn log(broker: &Broker, partition: &Partition) -> LogView {
    let log = &partition.log;
    let batches = partition.newest_batches(MAX_BATCHES);
    let aborted = match batches.first() {
        Some(first) if batches.iter().any(BatchHeader::is_transactional) => {
            log.aborted_transactions(first.base_offset, log.end_offset())
        }
        _ => Vec::new(),
    };
    LogView {
        start_offset: log.start_offset(),
        high_watermark: log.high_watermark(),
        last_stable_offset: log.last_stable_offset(),
        durable_end: log.durable_end(),
        end_offset: log.end_offset(),
        is_damaged: log.damaged_from().is_some(),
        epochs: log.epochs().to_vec(),
        size_bytes: log.size_bytes(),
        cached_bytes: log.cached_bytes(),
        segments: log.segments().collect(),
        snapshots: log.snapshot_offsets().collect(),
        batches,
        aborted,
        cleaning: broker.cleaning_view(partition),
        producers: log
            .producers()
            .iter()
            .map(|(producer_id, producer)| ProducerView {
                producer_id,
                epoch: producer.epoch,
                last_sequence: producer.last_batch().map_or(-1, |batch| batch.last_sequence),
                last_offset: producer.last_batch().map_or(-1, |batch| batch.last_offset),
                last_timestamp: producer.last_timestamp,
                transaction_start: producer.transaction_start,
            })
            .collect(),
        waiting_fetches: partition.fetches.len(),
    }
}
