//! A client's metadata of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use shore_base::{Collect, SmallMap};
use shore_wire::error::ErrorCode;
use shore_wire::messages::metadata_response::{MetadataResponseBroker, MetadataResponseTopic};
use shore_wire::messages::{DescribeClusterResponse, MetadataResponse, Uuid};

use crate::error::{ClientError, is_retriable};

/// The `endpoint_type` with which DescribeCluster lists the controllers.
pub const CONTROLLER_ENDPOINT: i8 = 2;

/// Identifies a partition. Values are sorted by topic first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    pub topic: String,
    pub partition: i32,
}

impl TopicPartition {
    /// Does not check that the name is valid or that the partition exists.
    pub fn new(topic: impl Into<String>, partition: i32) -> Self {
        Self { topic: topic.into(), partition }
    }
}

impl core::fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

/// The brokers, and the topics that the client uses.
#[derive(Clone, Debug, Default)]
pub struct Cluster {
    /// `None` before the first metadata response.
    pub cluster_id: Option<String>,
    /// The id of the node that the metadata names as the controller.
    pub controller: i32,
    /// The host and port of each broker by id, or of each controller if the client connects to controllers.
    pub brokers: SmallMap<i32, (String, u16)>,
    /// Why the controllers are unknown, such as an address that belongs to a broker.
    pub(crate) controllers_error: Option<ClientError>,
    /// By name.
    pub topics: BTreeMap<String, Topic>,
}

/// A topic as the metadata describes it.
#[derive(Clone, Debug, Default)]
pub struct Topic {
    /// Zero if the version of the response has no topic ids.
    pub id: Uuid,
    /// The error code of the last metadata response. Without an error it is 0.
    pub error: i16,
    /// Ordered by partition number.
    pub partitions: Vec<Partition>,
    /// For each partition, the racks of its replicas that are online.
    pub racks: Vec<Racks>,
}

/// The names of racks.
pub type Racks = BTreeSet<Arc<str>>;

/// The leadership of a partition, as far as the client knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Partition {
    /// -1 if the partition has no leader.
    pub leader: i32,
    /// Rises with each election, which reveals stale metadata.
    pub leader_epoch: i32,
}

impl Cluster {
    /// `None` if the topic is unknown or its metadata has an error.
    pub fn partition_count(&self, topic: &str) -> Option<i32> {
        Some(self.replica_racks(topic)?.len() as i32)
    }

    /// The racks of each partition. `None` if the topic is unknown or its metadata has an error.
    pub fn replica_racks(&self, topic: &str) -> Option<&[Racks]> {
        self.topics.get(topic).filter(|topic| topic.error == 0).map(|topic| &*topic.racks)
    }

    /// The error of a topic that no amount of waiting makes usable.
    pub(crate) fn permanent_error(&self, topic: &str) -> Option<ClientError> {
        let code = ErrorCode::from_code(self.topics.get(topic)?.error)?;
        matches!(code, ErrorCode::InvalidTopicException | ErrorCode::TopicAuthorizationFailed)
            .then_some(ClientError::Broker(code))
    }

    /// The partition, if it has a leader.
    pub fn leader(&self, topic: &str, partition: i32) -> Option<Partition> {
        let topic = self.topics.get(topic)?;
        topic.partitions.get(usize::try_from(partition).ok()?).copied().filter(|partition| partition.leader >= 0)
    }

    /// Zero if the topic is unknown.
    pub fn topic_id(&self, topic: &str) -> Uuid {
        self.topics.get(topic).map_or(Uuid::ZERO, |topic| topic.id)
    }

    /// Resolves the topic ids in newer responses. `None` if the id is unknown.
    pub fn topic_name(&self, id: Uuid) -> Option<&str> {
        self.topics.iter().find(|(_, topic)| topic.id == id).map(|(name, _)| name.as_str())
    }

    /// Merges a metadata response. Topics that are not in the response stay unchanged. Returns whether all topics in
    /// the response are free of errors and all their partitions have a leader.
    pub(crate) fn update(&mut self, response: MetadataResponse) -> bool {
        self.cluster_id = response.cluster_id.map(|id| id.into_string());
        self.controller = response.controller_id;
        let rack = |broker: &MetadataResponseBroker| Some((broker.node_id, broker.rack.as_ref()?.as_str().into()));
        let racks = response.brokers.iter().filter_map(rack).collect_small_map();
        let broker = |broker: MetadataResponseBroker| (broker.node_id, (broker.host.into_string(), broker.port as u16));
        self.brokers = response.brokers.into_iter().map(broker).collect_small_map();
        let mut is_complete = true;
        for topic in response.topics {
            if let Some(name) = topic.name.clone() {
                is_complete &= self.topics.entry(name.into_string()).or_default().update(topic, &racks);
            }
        }
        is_complete
    }

    /// Replaces the nodes by the controllers. Returns whether one of them is active.
    pub(crate) fn update_controllers(&mut self, response: DescribeClusterResponse) -> bool {
        self.controllers_error = (response.error_code != 0).then(|| ClientError::from_code(response.error_code));
        self.controller = response.controller_id;
        let nodes = response.brokers.into_iter();
        self.brokers =
            nodes.map(|node| (node.broker_id, (node.host.into_string(), node.port as u16))).collect_small_map();
        self.brokers.contains_key(&self.controller)
    }
}

impl Topic {
    /// Merges a metadata response. Returns whether the topic has no error and all its partitions have a leader.
    fn update(&mut self, response: MetadataResponseTopic, broker_racks: &SmallMap<i32, Arc<str>>) -> bool {
        self.error = response.error_code;
        if self.error != 0 {
            // After a temporary error, keep the last known leader.
            if !is_retriable(self.error) {
                self.partitions.clear();
            }
            return false;
        }
        let is_recreated = !response.topic_id.is_zero() && response.topic_id != self.id;
        self.id = response.topic_id;
        let no_leader = Partition { leader: -1, leader_epoch: -1 };
        let old = core::mem::replace(&mut self.partitions, vec![no_leader; response.partitions.len()]);
        self.racks = vec![Racks::new(); response.partitions.len()];
        for partition in response.partitions {
            let index = partition.partition_index as usize;
            let Some(slot) = self.partitions.get_mut(index) else { continue };
            self.racks[index].extend(partition.replica_nodes.iter().filter_map(|id| broker_racks.get(id)).cloned());
            let leader = partition.leader_id;
            let leader_epoch = partition.leader_epoch;
            // A broker with old metadata must not overwrite a newer leader.
            let newer =
                old.get(index).filter(|old| !is_recreated && leader_epoch >= 0 && old.leader_epoch > leader_epoch);
            *slot = newer.copied().unwrap_or(Partition { leader, leader_epoch });
        }
        self.partitions.iter().all(|partition| partition.leader >= 0)
    }
}
