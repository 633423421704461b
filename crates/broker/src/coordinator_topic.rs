//! The internal topics in which coordinators keep their state, and which partition holds a key.

use shore_base::java::string_hash;

use crate::config::Settings;
use crate::image::MetadataImage;
use crate::replica::PartitionId;
use crate::topic_name::{OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC};

#[derive(Debug)]
pub struct CoordinatorTopic {
    pub name: &'static str,
    /// The type of the coordinator in FindCoordinator requests.
    pub key_type: i8,
    /// The broker config with the number of partitions.
    pub partitions_config: &'static str,
    /// The broker config with the replication factor.
    pub replication_factor_config: &'static str,
    /// The topic configs with which the topic is created.
    pub configs: &'static [(&'static str, InitialValue)],
}

#[derive(Debug)]
pub enum InitialValue {
    Fixed(&'static str),
    /// The value of the broker config with this name.
    BrokerConfig(&'static str),
}

impl CoordinatorTopic {
    pub const ALL: &[&Self] = &[Self::GROUPS, Self::TRANSACTIONS, Self::SHARE_STATE];

    pub const GROUPS: &Self = &Self {
        name: OFFSETS_TOPIC,
        key_type: 0,
        partitions_config: "offsets.topic.num.partitions",
        replication_factor_config: "offsets.topic.replication.factor",
        configs: &[
            ("cleanup.policy", InitialValue::Fixed("compact")),
            ("compression.type", InitialValue::Fixed("producer")),
            ("segment.bytes", InitialValue::BrokerConfig("offsets.topic.segment.bytes")),
        ],
    };

    pub const TRANSACTIONS: &Self = &Self {
        name: TRANSACTIONS_TOPIC,
        key_type: 1,
        partitions_config: "transaction.state.log.num.partitions",
        replication_factor_config: "transaction.state.log.replication.factor",
        configs: &[
            ("cleanup.policy", InitialValue::Fixed("compact")),
            ("compression.type", InitialValue::Fixed("uncompressed")),
            ("min.insync.replicas", InitialValue::BrokerConfig("transaction.state.log.min.isr")),
            ("segment.bytes", InitialValue::BrokerConfig("transaction.state.log.segment.bytes")),
            ("unclean.leader.election.enable", InitialValue::Fixed("false")),
        ],
    };

    pub const SHARE_STATE: &Self = &Self {
        name: SHARE_STATE_TOPIC,
        key_type: 2,
        partitions_config: "share.coordinator.state.topic.num.partitions",
        replication_factor_config: "share.coordinator.state.topic.replication.factor",
        configs: &[
            ("cleanup.policy", InitialValue::Fixed("delete")),
            ("compression.type", InitialValue::Fixed("producer")),
            ("min.insync.replicas", InitialValue::BrokerConfig("share.coordinator.state.topic.min.isr")),
            ("retention.ms", InitialValue::Fixed("-1")),
            ("segment.bytes", InitialValue::BrokerConfig("share.coordinator.state.topic.segment.bytes")),
        ],
    };

    /// A partition of the topic, if the topic exists.
    pub fn partition_id(&self, image: &MetadataImage, partition: i32) -> Option<PartitionId> {
        Some(PartitionId { topic: image.topic_id(self.name)?, partition })
    }

    pub fn contains(&self, image: &MetadataImage, id: PartitionId) -> bool {
        image.topic_id(self.name) == Some(id.topic)
    }

    /// Falls back to the broker config until the topic exists.
    pub fn partition_count(&self, image: &MetadataImage, settings: &Settings) -> i32 {
        match image.topic(self.name) {
            Some((_, topic)) => topic.partitions.len() as i32,
            None => settings.int(self.partitions_config),
        }
    }

    /// The broker that coordinates a key.
    pub fn coordinator_of(&self, image: &MetadataImage, key: &str) -> Option<i32> {
        let (id, topic) = image.topic(self.name)?;
        let leader = image.partition(id, partition_for(key, topic.partitions.len() as i32))?.leader;
        image.brokers.contains_key(&leader).then_some(leader)
    }
}

/// The partition for `key`, the id of a group or a transactional id.
pub fn partition_for(key: &str, partitions: i32) -> i32 {
    // Kafka's `Utils.abs` maps the smallest integer, which has no absolute value, to 0.
    string_hash(key).checked_abs().unwrap_or(0) % partitions.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::{Effect, broker_config};

    /// Otherwise docs/limits/configs.md would list them as without effect.
    #[test]
    fn the_configs_of_the_topics_are_marked_as_used() {
        for topic in CoordinatorTopic::ALL {
            let initial = topic.configs.iter().filter_map(|(_, value)| match value {
                InitialValue::Fixed(_) => None,
                InitialValue::BrokerConfig(name) => Some(*name),
            });
            for name in initial.chain([topic.partitions_config, topic.replication_factor_config]) {
                assert_eq!(broker_config(name).map(|config| config.effect), Some(Effect::Used), "{name}");
            }
        }
    }

    #[test]
    fn partitions_match_kafka() {
        // Results of `Utils.abs("...".hashCode()) % 50` in Java 17.
        let cases =
            [("", 0), ("my-app3", 19), ("group_1", 49), ("polygenelubricants", 0), ("größe", 7), ("\u{1f980}", 2)];
        for (group, partition) in cases {
            assert_eq!(partition_for(group, 50), partition, "{group}");
        }
    }
}
