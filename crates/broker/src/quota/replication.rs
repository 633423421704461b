//! Replication throttles (KIP-73), which `kafka-reassign-partitions.sh --throttle` sets.
//!
//! A broker has one rate for all throttled replicas that it leads, and one for all that it follows. Above the rate, it
//! holds back the replicas that are not in sync. In-sync replicas are never held back, but their bytes count.

use std::collections::BTreeSet;

use crate::env::Env;
use crate::rate::{Rate, Windows};
use crate::replica::PartitionId;

/// The throttle of a broker as a leader, or as a follower.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplicationThrottle {
    bytes_per_second: u64,
    /// Empty unless the broker has a rate.
    pub partitions: BTreeSet<PartitionId>,
    rate: Rate,
}

impl ReplicationThrottle {
    /// Reads the broker config with the rate, and the topic config with the replicas.
    pub fn configure(&mut self, env: &Env, rate_config: &str, replicas_config: &str) {
        self.partitions.clear();
        let rate = env.metadata.dynamic_configs(env.id()).get(rate_config);
        let Some(rate) = rate.and_then(|(rate, _)| rate.trim().parse().ok()) else { return };
        self.bytes_per_second = rate;
        for (name, topic, metadata) in env.metadata.named_topics() {
            let configs = env.metadata.topic_configs(name);
            let Some(replicas) = configs.and_then(|configs| configs.get(replicas_config)) else { continue };
            if replicas.trim() == "*" {
                for record in &metadata.partitions {
                    self.partitions.insert(PartitionId { topic, partition: record.partition });
                }
            }
            for (partition, broker) in replicas.split(',').filter_map(|pair| pair.split_once(':')) {
                if let Ok(partition) = partition.trim().parse()
                    && broker.trim().parse() == Ok(env.id())
                {
                    self.partitions.insert(PartitionId { topic, partition });
                }
            }
        }
    }

    pub fn is_exceeded(&mut self, env: &Env) -> bool {
        !self.partitions.is_empty() && self.rate.is_above(env.now, windows(env), self.bytes_per_second)
    }

    /// Counts replicated bytes, if the partition is throttled.
    pub fn record(&mut self, env: &Env, id: PartitionId, bytes: usize) {
        if bytes > 0 && self.partitions.contains(&id) {
            self.rate.record(env.now, windows(env), bytes as u64);
        }
    }
}

fn windows(env: &Env) -> Windows {
    Windows::new(&env.settings, "replication.quota.window.num", "replication.quota.window.size.seconds")
}
