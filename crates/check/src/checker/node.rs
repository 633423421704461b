//! Invariants about a node's own state, from its events and its view: log offsets, leader epochs and registrations.

use shore_base::{NodeId, SmallMap};
use shore_broker::NodeView;
use shore_broker::view::{LogView, PartitionView};
use std::collections::BTreeMap;

use super::BrokenInvariant;
use super::topics::TopicAndPartition;

#[derive(Default)]
pub(crate) struct NodeChecker {
    high_watermarks: BTreeMap<TopicAndPartition, i64>,
    /// How often a node was started.
    starts: u64,
    /// The last registration of each broker: the value of `starts` and the broker epoch.
    registrations: SmallMap<NodeId, (u64, i64)>,
}

impl NodeChecker {
    pub fn on_start(&mut self) {
        self.starts += 1;
    }

    /// Forgets the high watermarks, because they can be lower after a restart.
    pub fn clear_node_state(&mut self) {
        self.high_watermarks.clear();
    }

    /// Called when the node stops leading a partition, or deletes it. A follower moves its high watermark without
    /// events.
    pub fn remove_partition(&mut self, topic: &str, partition: i32) {
        self.high_watermarks.remove(&(topic.to_owned(), partition));
    }

    pub fn remove_topic(&mut self, topic: &str) {
        self.high_watermarks.retain(|(name, _), _| name != topic);
    }

    pub fn check_high_watermark(&mut self, topic: &str, partition: i32, from: i64, to: i64) -> Option<BrokenInvariant> {
        let previous = self.high_watermarks.insert((topic.to_owned(), partition), to).unwrap_or(0);
        (to < from || to < previous).then(|| {
            let details = format!("the high watermark of {topic}-{partition} fell from {previous} to {to}");
            ("1: log start <= high watermark <= log end", details)
        })
    }

    pub fn check_log_start(&self, topic: &str, partition: i32, from: i64, to: i64) -> Option<BrokenInvariant> {
        let high_watermark = self.high_watermarks.get(&(topic.to_owned(), partition)).copied().unwrap_or(0);
        (to < from || (high_watermark > 0 && to > high_watermark)).then(|| {
            let details = format!(
                "the start of {topic}-{partition} moved from {from} to {to}; its high watermark is {high_watermark}"
            );
            ("47: retention deletes only committed records, oldest first", details)
        })
    }

    pub fn check_view(&mut self, node: &NodeView) -> Vec<BrokenInvariant> {
        let mut broken: Vec<BrokenInvariant> = self.check_registration(node).into_iter().collect();
        for topic in &node.topics {
            for (partition, log) in topic.partitions.iter().filter_map(|p| Some((p, p.log.as_ref()?))) {
                let is_leader = partition.leader == node.node_id.0;
                broken.extend(check_offsets(&topic.name, partition.partition, log, is_leader));
                broken.extend(check_leader_epochs(&topic.name, partition, log));
                broken.extend(check_last_stable_offset(&topic.name, partition.partition, log));
            }
        }
        broken
    }

    /// Invariant 24: a broker gets a higher epoch each time it starts.
    fn check_registration(&mut self, node: &NodeView) -> Option<BrokenInvariant> {
        let broker = node.brokers.iter().find(|broker| node.is_ready && broker.id == node.node_id.0)?;
        let (start, epoch) = self.registrations.insert(node.node_id, (self.starts, broker.epoch))?;
        let is_increasing = if start == self.starts { broker.epoch >= epoch } else { broker.epoch > epoch };
        (!is_increasing).then(|| {
            let details = format!("the epoch of broker {} went from {epoch} to {}", broker.id, broker.epoch);
            ("24: broker epochs rise", details)
        })
    }
}

fn check_offsets(topic: &str, partition: i32, log: &LogView, is_leader: bool) -> Option<BrokenInvariant> {
    // A follower learns the high watermark of its leader before it has stored the records.
    let durable_end = if is_leader { log.durable_end } else { log.end_offset };
    let offsets = [log.start_offset, log.last_stable_offset, log.high_watermark, durable_end, log.end_offset];
    (!offsets.is_sorted()).then(|| {
        let details = format!(
            "{topic}-{partition} has these start, last stable, committed, durable and end offsets: {offsets:?}"
        );
        ("1: log start <= last stable offset <= high watermark <= log end", details)
    })
}

/// Invariant 43: the last stable offset is the start of the first transaction without a marker below the high
/// watermark. If there is no such transaction, it equals the high watermark.
fn check_last_stable_offset(topic: &str, partition: i32, log: &LogView) -> Option<BrokenInvariant> {
    let (expected, is_exact) = match stable_offset_of_batches(log, log.high_watermark) {
        Some(expected) => (expected, true),
        // Without all batches, the check relies on the log's producer state. A transaction whose marker is not
        // committed yet is missing there.
        None => {
            let starts = log.producers.iter().filter_map(|producer| producer.transaction_start);
            let expected = starts.chain([log.high_watermark]).min().unwrap_or_default().max(log.start_offset);
            (expected, log.high_watermark == log.end_offset)
        }
    };
    let is_valid = if is_exact { log.last_stable_offset == expected } else { log.last_stable_offset <= expected };
    // A producer snapshot does not say that a marker was not committed yet. A log that was opened from it treats the
    // transaction as stable, as in Apache Kafka. Its outcome cannot change any more.
    let mut snapshots = log.snapshots.iter().copied().filter(|at| *at > log.high_watermark);
    let is_valid = is_valid || snapshots.any(|at| stable_offset_of_batches(log, at) == Some(log.last_stable_offset));
    (!is_valid).then(|| {
        let details = format!(
            "the last stable offset of {topic}-{partition} is {} instead of {expected}",
            log.last_stable_offset
        );
        ("43: the last stable offset is the start of the first open transaction", details)
    })
}

/// Calculates the last stable offset from the batches, with the markers before `markers_end`. `None` means that the
/// view does not have all batches of the log.
fn stable_offset_of_batches(log: &LogView, markers_end: i64) -> Option<i64> {
    let first = log.batches.first().map_or(log.end_offset, |batch| batch.base_offset);
    let has_gap = log.batches.windows(2).any(|pair| pair[0].last_offset + 1 < pair[1].base_offset)
        || log.batches.last().is_some_and(|last| last.last_offset + 1 < log.end_offset);
    // A damaged batch is missing from the producer state, and no consumer gets past that batch.
    let is_complete = first == 0 && log.start_offset == 0 && !has_gap && !log.is_damaged;
    if !is_complete || log.cleaning.is_some() {
        return None;
    }
    let mut open: BTreeMap<i64, i64> = BTreeMap::new();
    for batch in log.batches.iter().filter(|batch| batch.is_transactional()) {
        if !batch.is_control() {
            open.entry(batch.producer_id).or_insert(batch.base_offset);
        } else if batch.last_offset < markers_end {
            open.remove(&batch.producer_id);
        }
    }
    open.into_values().chain([log.high_watermark]).min()
}

/// Invariant 17: leader epochs and their start offsets rise, none is newer than the leader's, and each batch has the
/// epoch that covers its offset.
fn check_leader_epochs(topic: &str, partition: &PartitionView, log: &LogView) -> Option<BrokenInvariant> {
    const INVARIANT: &str = "17: each batch has the leader epoch of its offset";
    let epochs = &log.epochs;
    let partition_name = format!("{topic}-{}", partition.partition);
    let are_increasing = epochs.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 < pair[1].1);
    let newest = epochs.last().map_or(-1, |(epoch, _)| *epoch);
    // A log of an unknown topic can have any epochs until its repair.
    let has_future_epoch = newest > partition.leader_epoch && !log.is_damaged;
    if !are_increasing || has_future_epoch {
        let details =
            format!("{partition_name} is in leader epoch {}, and its log has {epochs:?}", partition.leader_epoch);
        return Some((INVARIANT, details));
    }
    // DeleteRecords removes the epochs before the new log start. A crash may move the log start back, but not the
    // epochs.
    let first = epochs.first().map_or(0, |(_, start)| *start);
    let mismatch = log.batches.iter().filter(|batch| batch.last_offset >= first).find(|batch| {
        let after = epochs.partition_point(|(_, start)| *start <= batch.last_offset);
        after.checked_sub(1).map(|index| epochs[index].0) != Some(batch.leader_epoch)
    })?;
    let offset = mismatch.last_offset;
    let epoch = mismatch.leader_epoch;
    Some((
        INVARIANT,
        format!("{partition_name} has a batch of leader epoch {epoch} at {offset}, and its log has {epochs:?}"),
    ))
}
