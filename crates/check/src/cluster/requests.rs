//! Admin requests that no action sends. Each goes to a chosen broker on a connection of its own.

use std::fmt;

use bytes::Bytes;
use shore_base::Random;
use shore_broker::view::{PartitionView, TopicView};
use shore_wire::frame::encode_request;
use shore_wire::messages::alter_client_quotas_request::{EntityData, EntryData, OpData};
use shore_wire::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use shore_wire::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use shore_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use shore_wire::messages::{
    AlterClientQuotasRequest, AlterPartitionReassignmentsRequest, CreateTopicsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, KafkaRequest, StrBytes,
};

use super::blueprint::{SOURCE, shuffle};

#[derive(Clone, Copy, Debug)]
pub(crate) enum Request {
    /// Gives the replicas of each partition an order that depends on `seed`, and elects the preferred leaders.
    MoveLeaders {
        seed: u64,
    },
    AlterClientQuotas {
        entries: usize,
    },
    IncrementalAlterConfigs {
        entries: usize,
    },
    CreateTopics {
        entries: usize,
    },
    /// Throttles all replicas of the source topic, on the `leader` or `follower` side of all brokers.
    ThrottleReplication {
        side: &'static str,
        bytes_per_second: u32,
    },
}

/// The size of each entry. A string of the protocol has at most 32,767 bytes.
const ENTRY_BYTES: usize = 32_000;
const TIMEOUT_MS: i32 = 30_000;
/// The resource types of configs.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const GROUP: i8 = 32;

impl Request {
    /// Encodes the Kafka requests to send. `topics` are the topics that the receiving broker knows.
    pub fn frames(self, topics: &[TopicView]) -> Vec<Bytes> {
        match self {
            Self::MoveLeaders { seed } => {
                let mut reassignment = AlterPartitionReassignmentsRequest::default();
                reassignment.topics = topics.iter().map(|topic| shuffle_replicas(seed, topic)).collect();
                reassignment.timeout_ms = TIMEOUT_MS;
                let mut election = ElectLeadersRequest::default();
                election.topic_partitions = None;
                election.timeout_ms = TIMEOUT_MS;
                vec![encode(0, &reassignment), encode(2, &election)]
            }
            Self::AlterClientQuotas { entries } => {
                let mut request = AlterClientQuotasRequest::default();
                request.entries = (0..entries).map(client_quota).collect();
                vec![encode(1, &request)]
            }
            Self::IncrementalAlterConfigs { entries } => {
                let mut request = IncrementalAlterConfigsRequest::default();
                request.resources = (0..entries).map(group_config).collect();
                vec![encode(1, &request)]
            }
            Self::CreateTopics { entries } => {
                let mut request = CreateTopicsRequest::default();
                request.topics = (0..entries).map(topic).collect();
                request.timeout_ms = TIMEOUT_MS;
                vec![encode(7, &request)]
            }
            Self::ThrottleReplication { side, bytes_per_second } => {
                let mut request = IncrementalAlterConfigsRequest::default();
                request.resources = vec![
                    set_config(
                        BROKER,
                        "",
                        &format!("{side}.replication.throttled.rate"),
                        &bytes_per_second.to_string(),
                    ),
                    set_config(TOPIC, SOURCE, &format!("{side}.replication.throttled.replicas"), "*"),
                ];
                vec![encode(1, &request)]
            }
        }
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (api, entries) = match self {
            Self::MoveLeaders { seed } => return write!(f, "new replica orders (seed {seed}) and ElectLeaders"),
            Self::ThrottleReplication { side, bytes_per_second } => {
                return write!(f, "a {side} throttle of {bytes_per_second} B/s");
            }
            Self::AlterClientQuotas { entries } => ("AlterClientQuotas", entries),
            Self::IncrementalAlterConfigs { entries } => ("IncrementalAlterConfigs", entries),
            Self::CreateTopics { entries } => ("CreateTopics", entries),
        };
        write!(f, "{api} with {entries} entries of {ENTRY_BYTES} bytes")
    }
}

fn encode<M: KafkaRequest>(version: i16, request: &M) -> Bytes {
    encode_request(1, None, version, request).expect("the version has all fields").body()
}

fn shuffle_replicas(seed: u64, topic: &TopicView) -> ReassignableTopic {
    let mut random = Random::stream(seed, &topic.name);
    let reassign = |view: &PartitionView| {
        let mut replicas = view.replicas.clone();
        shuffle(&mut random, &mut replicas);
        let mut partition = ReassignablePartition::default();
        partition.partition_index = view.partition;
        partition.replicas = Some(replicas);
        partition
    };
    let mut reassigned = ReassignableTopic::default();
    reassigned.name = StrBytes::from(&*topic.name);
    reassigned.partitions = topic.partitions.iter().map(reassign).collect();
    reassigned
}

fn long_name(number: usize) -> StrBytes {
    StrBytes::from(format!("{number:0>ENTRY_BYTES$}").as_str())
}

fn client_quota(number: usize) -> EntryData {
    let mut entity = EntityData::default();
    entity.entity_type = "client-id".into();
    entity.entity_name = Some(long_name(number));
    let mut op = OpData::default();
    op.key = "producer_byte_rate".into();
    op.value = 1e9;
    let mut entry = EntryData::default();
    entry.entity = vec![entity];
    entry.ops = vec![op];
    entry
}

fn group_config(number: usize) -> AlterConfigsResource {
    set_config(GROUP, &long_name(number), "consumer.session.timeout.ms", "50000")
}

fn set_config(resource_type: i8, resource_name: &str, name: &str, value: &str) -> AlterConfigsResource {
    let mut config = AlterableConfig::default();
    config.name = name.into();
    config.value = Some(value.into());
    let mut resource = AlterConfigsResource::default();
    resource.resource_type = resource_type;
    resource.resource_name = resource_name.into();
    resource.configs = vec![config];
    resource
}

fn topic(number: usize) -> CreatableTopic {
    let mut config = CreatableTopicConfig::default();
    config.name = "leader.replication.throttled.replicas".into();
    config.value = Some(StrBytes::from(vec!["1000000:10000000"; ENTRY_BYTES / 17].join(",").as_str()));
    let mut topic = CreatableTopic::default();
    topic.name = StrBytes::from(format!("large-{number}").as_str());
    topic.num_partitions = 1;
    topic.replication_factor = 1;
    topic.configs = vec![config];
    topic
}
