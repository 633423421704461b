//! The tracked state of one broker. Brokers learn of changes at different times, so a response is compared with
//! the state of the broker that sent it.

use shore_base::{SmallMap, Uuid};
use shore_wire::messages::{JoinGroupResponse, MetadataResponse};
use std::collections::{BTreeMap, BTreeSet};

use crate::checker::groups::{GroupChecker, OffsetsRetention};
use crate::checker::topics::TopicAndPartition;
use crate::checker::transaction_logs::TransactionStates;
use crate::checker::{BrokenInvariant, OFFSETS_TOPIC, TRANSACTIONS_TOPIC};

#[derive(Default)]
pub(crate) struct BrokerState {
    /// The topics that the broker knows.
    pub topics: BTreeSet<Uuid>,
    /// The newest leader epochs, by topic id and partition.
    pub leader_epochs: BTreeMap<(Uuid, i32), i32>,
    /// The leader epochs of the partitions of internal topics that the broker leads.
    pub coordinator_epochs: BTreeMap<TopicAndPartition, i32>,
    /// Whether the broker has ever led a partition with several replicas.
    pub has_followers: bool,
    high_watermarks: BTreeMap<TopicAndPartition, i64>,
    pub log_starts: BTreeMap<TopicAndPartition, i64>,
    pub log_ends: BTreeMap<TopicAndPartition, i64>,
    /// The generation in the latest JoinGroup response of each group.
    pub joined_generations: SmallMap<String, i32>,
    /// The generation that each group's coordinator started last. Its members may all leave before they get a response.
    started_generations: SmallMap<String, i32>,
    pub groups: GroupChecker,
    pub transactions: TransactionStates,
}

impl BrokerState {
    pub fn new(retention: OffsetsRetention) -> Self {
        Self { groups: GroupChecker::new(retention), ..Self::default() }
    }

    /// Called when the broker stops or crashes.
    pub fn clear_memory(&mut self) {
        self.coordinator_epochs.clear();
        self.log_starts.clear();
        self.log_ends.clear();
        self.clear_coordinator(OFFSETS_TOPIC);
        self.clear_coordinator(TRANSACTIONS_TOPIC);
    }

    /// Called when the coordinator of this topic drops its state. It loads the state again when it returns.
    pub fn clear_coordinator(&mut self, topic: &str) {
        if topic == OFFSETS_TOPIC {
            self.joined_generations.clear();
            self.started_generations.clear();
            self.groups.clear_node_state();
        } else if topic == TRANSACTIONS_TOPIC {
            self.transactions = TransactionStates::default();
        }
    }

    /// Called when a topic is deleted or recreated.
    pub fn clear_topic(&mut self, topic: &str) {
        for offsets in [&mut self.high_watermarks, &mut self.log_starts, &mut self.log_ends] {
            offsets.retain(|(name, _), _| name != topic);
        }
        self.groups.remove_topic(topic);
    }

    /// Sets the log start and the high watermark of a new leader. A follower emits no events when they change.
    pub fn on_leader_epoch(&mut self, topic_partition: TopicAndPartition, start: i64, high_watermark: i64) {
        self.log_starts.insert(topic_partition.clone(), start);
        self.high_watermarks.insert(topic_partition, high_watermark);
    }

    /// After a store failure, the broker truncates its logs to the stored records. Without followers, these end at the
    /// high watermark.
    pub fn on_store_failure(&mut self) {
        if !self.has_followers {
            self.log_ends = self.high_watermarks.clone();
        }
        self.groups.clear_offsets();
    }

    pub fn record_log_start(&mut self, topic: &str, partition: i32, start: i64) {
        self.log_starts.insert((topic.to_owned(), partition), start);
    }

    pub fn record_high_watermark(&mut self, topic: &str, partition: i32, high_watermark: i64) {
        let highest = self.high_watermarks.entry((topic.to_owned(), partition)).or_default();
        *highest = high_watermark.max(*highest);
    }

    pub fn log_start(&self, topic: &str, partition: i32) -> i64 {
        self.log_starts.get(&(topic.to_owned(), partition)).copied().unwrap_or(0)
    }

    pub fn high_watermark(&self, topic_partition: &TopicAndPartition) -> i64 {
        self.high_watermarks.get(topic_partition).copied().unwrap_or(0)
    }

    pub fn check_leader_epoch(&mut self, topic: &str, at: (Uuid, i32), epoch: i32) -> Option<BrokenInvariant> {
        let before = self.leader_epochs.insert(at, epoch).filter(|before| *before > epoch)?;
        let details = format!("the leader epoch of {topic}-{} fell from {before} to {epoch}", at.1);
        Some(("4: leader epochs never fall", details))
    }

    /// Called when a group is deleted. A new group of that name starts again with generation 1.
    pub fn remove_group(&mut self, group: &str) {
        self.joined_generations.remove(group);
        self.started_generations.remove(group);
    }

    pub fn check_new_generation(&mut self, group: &str, generation: i32) -> Option<BrokenInvariant> {
        let before = self.started_generations.insert(group.to_owned(), generation)?;
        (generation != before + 1)
            .then(|| ("31: generations rise by one", format!("{group} went from {before} to {generation}")))
    }

    pub fn check_metadata(&mut self, response: MetadataResponse) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for topic in response.topics {
            let name = topic.name.as_ref().map_or("", |name| name.as_str());
            // Versions before 10 have no topic ids.
            let id = Some(Uuid(topic.topic_id.to_bytes())).filter(|id| *id != Uuid::ZERO);
            for partition in topic.partitions {
                let index = partition.partition_index;
                let epoch = partition.leader_epoch;
                // Versions before 7 have no leader epochs.
                if let Some(id) = id.filter(|_| epoch >= 0) {
                    broken.extend(self.check_leader_epoch(name, (id, index), epoch));
                }
                let leader = partition.leader_id;
                let isr = &partition.isr_nodes;
                let replicas = &partition.replica_nodes;
                if !isr.iter().all(|node| replicas.contains(node)) || leader >= 0 && !isr.contains(&leader) {
                    let details = format!("{name}-{index} has leader {leader}, ISR {isr:?} and replicas {replicas:?}");
                    broken.push(("12: the leader is in the ISR, and the ISR consists of replicas", details));
                }
            }
        }
        broken
    }

    pub fn check_join(&mut self, group: String, response: &JoinGroupResponse) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        if response.leader != response.member_id && !response.members.is_empty() {
            let details = format!("{} of {group} got the list, but does not lead", response.member_id);
            broken.push(("31: only the group's leader gets the list of members", details));
        }
        let generation = response.generation_id;
        let before = self.joined_generations.insert(group.clone(), generation);
        let started = self.started_generations.get(&group);
        if before.is_some_and(|before| before > generation) || started.is_some_and(|started| *started != generation) {
            let details = format!(
                "{} joined generation {generation} of {group} after {before:?}, while {started:?} is the newest",
                response.member_id
            );
            broken.push(("31: members join the newest generation", details));
        }
        broken
    }
}
