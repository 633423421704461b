//! Invariants about records, from what producers and consumers observe.

use bytes::Bytes;
use shore_base::SmallMap;
use shore_client::ClientError;
use shore_client::{Isolation, OffsetReset};
use shore_sim::SendFailure;
use shore_sim::{ActorEvent, ActorId, ClientSpec};
use shore_wire::error::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};

use super::BrokenInvariant;
use super::topics::{TopicAndPartition, Topics};
use super::transactions::TransactionChecker;
use super::wire::WireChecker;
use crate::idle::GroupTopics;

/// The values of the records that were read, by topic, partition and offset.
pub type ReadRecords = BTreeMap<(String, i32), BTreeMap<i64, Bytes>>;

#[derive(Default)]
pub(crate) struct RecordChecker {
    names: SmallMap<ActorId, String>,
    /// The group of each consumer and processor, by client name.
    groups: BTreeMap<String, String>,
    /// Groups that read committed records only.
    committed_only: BTreeSet<String>,
    /// Groups that begin with the newest records.
    reading_from_latest: BTreeSet<String>,
    /// Topics that processors write to.
    processed_topics: BTreeSet<String>,
    idempotent_producers: BTreeSet<String>,
    /// Records that are neither acknowledged nor failed, by their producer and number.
    unfinished: BTreeMap<(ActorId, u64), Bytes>,
    /// The keys of all produced records, by value.
    keys: BTreeMap<Bytes, Bytes>,
    /// Every record that was acknowledged or read. Deleted topics are left out.
    logs: BTreeMap<TopicAndPartition, BTreeMap<i64, Bytes>>,
    /// Records that were acknowledged without an offset, and their topics. The first response to their batch was lost.
    without_offset: BTreeMap<Bytes, String>,
    partition_of_key: BTreeMap<(String, Bytes), i32>,
    /// Partitions that rejected a producer's sequence number after a log was reopened or their topic was recreated.
    lost_sequences: BTreeSet<TopicAndPartition>,
    /// Partitions that rejected the first batch of a producer, because they had later ones already.
    overtaken_first_batches: BTreeSet<TopicAndPartition>,
    members: SmallMap<ActorId, Member>,
    /// The owner of each partition, by group and generation.
    owners: BTreeMap<(String, i32), BTreeMap<TopicAndPartition, ActorId>>,
    /// The offsets that each group consumed.
    consumed: BTreeMap<(String, TopicAndPartition), BTreeSet<i64>>,
}

#[derive(Clone, Debug, Default)]
struct Member {
    next_offsets: BTreeMap<TopicAndPartition, i64>,
    assigned: BTreeSet<TopicAndPartition>,
}

impl RecordChecker {
    pub fn add_spec(&mut self, spec: &ClientSpec) {
        match spec {
            ClientSpec::Producer(spec) => {
                if spec.idempotence {
                    self.idempotent_producers.insert(spec.name.clone());
                }
            }
            ClientSpec::Consumer(spec) => {
                self.groups.insert(spec.name.clone(), spec.group.clone());
                if spec.isolation == Isolation::ReadCommitted {
                    self.committed_only.insert(spec.group.clone());
                }
                if spec.reset == OffsetReset::Latest {
                    self.reading_from_latest.insert(spec.group.clone());
                }
            }
            ClientSpec::Processor(spec) => {
                self.groups.insert(spec.name.clone(), spec.group.clone());
                self.committed_only.insert(spec.group.clone());
                self.processed_topics.insert(spec.to.clone());
            }
            // These are judged only by their results.
            ClientSpec::Streams(_) | ClientSpec::Worker(_) => {}
        }
    }

    pub fn observe(&mut self, topics: &Topics, actor: ActorId, event: &ActorEvent) -> Vec<BrokenInvariant> {
        match event {
            ActorEvent::Produced { first, values, keys, .. } => self.on_produced(actor, *first, keys, values),
            ActorEvent::Acknowledged { topic, partition, base_offset, numbers } => {
                return self.check_acknowledged(topics, actor, &(topic.clone(), *partition), *base_offset, numbers);
            }
            ActorEvent::Failed { topic, partition, error, numbers } => {
                let SendFailure::Client(error) = error else { unreachable!("the workloads have no programs") };
                self.on_failed(actor, numbers);
                // A transactional producer cannot send the batch again with a new epoch. It aborts, and its unsent
                // batches for other partitions fail with the same error.
                let at = (topic.clone(), *partition);
                let has_lost_sequence = self.lost_sequences.iter().any(|(lost, _)| lost == topic);
                let is_lost = has_lost_sequence && error.code() == Some(ErrorCode::OutOfOrderSequenceNumber);
                if is_lost || (self.overtaken_first_batches.contains(&at) && *error == ClientError::DELIVERY_TIMEOUT) {
                    return Vec::new();
                }
                return self.check_failure(topics, actor, topic, error).into_iter().collect();
            }
            ActorEvent::Consumed { topic, partition, records } => {
                return self.check_consumed(topics, actor, &(topic.clone(), *partition), records);
            }
            ActorEvent::Assigned { generation, partitions } => {
                return self.check_assigned(actor, *generation, partitions);
            }
            ActorEvent::Revoked { partitions } | ActorEvent::Lost { partitions } => {
                self.on_revoked(actor, partitions);
            }
            ActorEvent::Gone => self.remove_client(actor),
            ActorEvent::Positioned { topic, partition, offset, .. } => {
                self.set_position(actor, (topic.clone(), *partition), *offset);
            }
            ActorEvent::Committed { .. }
            | ActorEvent::Sending(_)
            | ActorEvent::Derived(_)
            | ActorEvent::Copied(_)
            | ActorEvent::CommitFailed { .. }
            | ActorEvent::Transaction(_)
            | ActorEvent::Done { .. }
            | ActorEvent::ConsumerFailed { .. }
            | ActorEvent::Problem(_) => {}
        }
        Vec::new()
    }

    pub fn add_client(&mut self, actor: ActorId, name: &str) {
        self.names.insert(actor, name.to_owned());
    }

    fn name(&self, actor: ActorId) -> &str {
        self.names.get(&actor).map_or("", String::as_str)
    }

    /// The group of a consumer or processor.
    fn group(&self, actor: ActorId) -> &str {
        self.groups.get(self.name(actor)).map_or("", String::as_str)
    }

    fn on_produced(&mut self, actor: ActorId, first: u64, keys: &[Option<Bytes>], values: &[Bytes]) {
        for (number, (key, value)) in (first..).zip(keys.iter().zip(values)) {
            self.unfinished.insert((actor, number), value.clone());
            if let Some(key) = key {
                self.keys.insert(value.clone(), key.clone());
            }
        }
    }

    fn on_failed(&mut self, actor: ActorId, numbers: &[u64]) {
        for number in numbers {
            self.unfinished.remove(&(actor, *number));
        }
    }

    /// Reports a failed send, unless the producer could not have succeeded by retrying.
    fn check_failure(
        &self,
        topics: &Topics,
        actor: ActorId,
        topic: &str,
        error: &ClientError,
    ) -> Option<BrokenInvariant> {
        const NON_RETRIABLE: [ClientError; 8] = [
            ClientError::Broker(ErrorCode::UnsupportedCompressionType),
            ClientError::Broker(ErrorCode::MessageTooLarge),
            ClientError::Broker(ErrorCode::InvalidProducerEpoch),
            ClientError::Broker(ErrorCode::ProducerFenced),
            ClientError::Aborted,
            ClientError::Broker(ErrorCode::UnknownMemberId),
            ClientError::Broker(ErrorCode::IllegalGeneration),
            ClientError::Broker(ErrorCode::InvalidTxnState),
        ];
        // An old client's request version can lack a required field.
        let lacks_field = matches!(error, ClientError::LacksField(_));
        let changes = topics.changes(topic);
        let is_non_retriable =
            changes.deleted || changes.has_size_limit || lacks_field || NON_RETRIABLE.contains(error);
        // Like Java's producer, ours retries a rejected sequence number until its timeout if a later batch was
        // acknowledged.
        let is_stuck =
            *error == ClientError::DELIVERY_TIMEOUT && self.lost_sequences.iter().any(|(lost, _)| lost == topic);
        (!is_non_retriable && !is_stuck).then(|| {
            let details = format!("{} gave up on records for {topic}: {error}", self.name(actor));
            ("producers give up only if they must", details)
        })
    }

    /// Records that a partition rejected a sequence number after a log was reopened. As in Apache Kafka, a snapshot has
    /// only the last batch of each producer, so the retry of an earlier batch is rejected. Like Java's producer, ours
    /// then sends the batch again with a new epoch, and the partition may get it twice.
    pub fn record_lost_sequence(&mut self, topic_partition: TopicAndPartition) {
        self.lost_sequences.insert(topic_partition);
    }

    /// As in Apache Kafka, a new leader accepts any sequence number from a producer that it does not know. If the first
    /// batch was still in flight to the old leader, it can never be written, and times out. Other overtaken batches are
    /// then sent again with a new epoch, and so they follow later records.
    pub fn record_overtaken_first_batch(&mut self, topic_partition: TopicAndPartition) {
        self.overtaken_first_batches.insert(topic_partition);
    }

    pub fn unfinished(&self) -> usize {
        self.unfinished.len()
    }

    fn check_acknowledged(
        &mut self,
        topics: &Topics,
        actor: ActorId,
        topic_partition: &TopicAndPartition,
        base_offset: i64,
        numbers: &[u64],
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for (index, number) in numbers.iter().enumerate() {
            let Some(value) = self.unfinished.remove(&(actor, *number)) else {
                let details = format!("record {number} of {} was acknowledged again", self.name(actor));
                broken.push(("records are acknowledged once", details));
                continue;
            };
            broken.extend(self.check_key(topics, topic_partition, &value));
            match base_offset {
                -1 => {
                    self.without_offset.insert(value, topic_partition.0.clone());
                }
                _ => broken.extend(self.check_value(topics, topic_partition, base_offset + index as i64, &value)),
            }
        }
        broken
    }

    /// Invariant 26: records with the same key are in the same partition, unless the topic has grown or was deleted.
    fn check_key(
        &mut self,
        topics: &Topics,
        topic_partition: &TopicAndPartition,
        value: &Bytes,
    ) -> Option<BrokenInvariant> {
        let changes = topics.changes(&topic_partition.0);
        let key = self.keys.get(value).filter(|_| !changes.grown && !changes.deleted)?;
        let previous = self.partition_of_key.insert((topic_partition.0.clone(), key.clone()), topic_partition.1);
        let previous = previous.filter(|previous| *previous != topic_partition.1)?;
        let details =
            format!("key {key:?} of {} went to partitions {previous} and {}", topic_partition.0, topic_partition.1);
        Some(("26: records with the same key are in the same partition", details))
    }

    fn check_value(
        &mut self,
        topics: &Topics,
        topic_partition: &TopicAndPartition,
        offset: i64,
        value: &Bytes,
    ) -> Option<BrokenInvariant> {
        // Clients do not report topic ids, so records of a deleted topic and its successor cannot be told apart here.
        // The invariants about responses compare them.
        if topics.changes(&topic_partition.0).deleted {
            return None;
        }
        let log = self.logs.entry(topic_partition.clone()).or_default();
        let previous = log.entry(offset).or_insert_with(|| value.clone());
        (previous != value).then(|| {
            let details = format!(
                "offset {offset} of {}-{} changed from {previous:?} to {value:?}",
                topic_partition.0, topic_partition.1
            );
            ("8: records that were read never change", details)
        })
    }

    fn check_consumed(
        &mut self,
        topics: &Topics,
        actor: ActorId,
        topic_partition: &TopicAndPartition,
        records: &[(i64, Option<Bytes>)],
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let name = self.name(actor).to_owned();
        let member = self.members.entry(actor).or_default();
        if !member.assigned.contains(topic_partition) {
            let details = format!(
                "{name} got records of {}-{}, which is not assigned to it",
                topic_partition.0, topic_partition.1
            );
            broken.push(("30: a partition has one owner", details));
        }
        let changes = topics.changes(&topic_partition.0);
        let may_skip = changes.deleted || changes.trimmed || changes.compacted || changes.has_markers;
        for (offset, _) in records {
            let expected = member.next_offsets.insert(topic_partition.clone(), offset + 1);
            if expected.is_none_or(|expected| *offset < expected || (!may_skip && *offset > expected)) {
                let details = format!(
                    "{name} got offset {offset} of {}-{} instead of {expected:?}",
                    topic_partition.0, topic_partition.1
                );
                broken.push(("38: consumers get records in order, without gaps", details));
            }
        }
        for (offset, value) in records {
            broken.extend(self.check_value(topics, topic_partition, *offset, &value.clone().unwrap_or_default()));
        }
        let consumed = self.consumed.entry((self.group(actor).to_owned(), topic_partition.clone())).or_default();
        consumed.extend(records.iter().map(|(offset, _)| *offset));
        broken
    }

    fn set_position(&mut self, actor: ActorId, topic_partition: TopicAndPartition, offset: i64) {
        self.members.entry(actor).or_default().next_offsets.insert(topic_partition, offset);
    }

    fn check_assigned(
        &mut self,
        actor: ActorId,
        generation: i32,
        partitions: &[TopicAndPartition],
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let group = self.group(actor).to_owned();
        let member = self.members.entry(actor).or_default();
        member.assigned = partitions.iter().cloned().collect();
        // A cooperative member continues to read the partitions that it keeps.
        member.next_offsets.retain(|topic_partition, _| partitions.contains(topic_partition));
        for topic_partition in partitions {
            let owners = self.owners.entry((group.clone(), generation)).or_default();
            if let Some(other) = owners.insert(topic_partition.clone(), actor).filter(|other| *other != actor) {
                let name = self.name(actor);
                let other = self.name(other);
                let details = format!(
                    "{}-{} belongs to {other} and {name} in generation {generation} of {group}",
                    topic_partition.0, topic_partition.1
                );
                broken.push(("30: a partition has one owner", details));
            }
        }
        broken
    }

    fn on_revoked(&mut self, actor: ActorId, partitions: &[TopicAndPartition]) {
        let member = self.members.entry(actor).or_default();
        for topic_partition in partitions {
            member.assigned.remove(topic_partition);
            member.next_offsets.remove(topic_partition);
        }
    }

    fn remove_client(&mut self, actor: ActorId) {
        self.members.remove(&actor);
        self.unfinished.retain(|(other, _), _| *other != actor);
        // A static member may come back and get its partitions in the same generation.
        for owners in self.owners.values_mut() {
            owners.retain(|_, owner| *owner != actor);
        }
    }

    /// See [`crate::Checker::finish`].
    pub fn finish(
        &self,
        wire: &WireChecker,
        all: &ReadRecords,
        committed: &ReadRecords,
        finished: &[GroupTopics],
        transactions: &TransactionChecker,
    ) -> Vec<BrokenInvariant> {
        let mut broken = self.find_lost_records(wire, all, committed, transactions);
        broken.extend(self.find_order_violations(wire, all));
        broken.extend(self.find_unconsumed_records(wire, committed, finished));
        broken
    }

    /// Invariants 6 and 48: all acknowledged records are in the logs, except those that the topic's settings delete.
    /// Compaction also removes the records of aborted transactions.
    fn find_lost_records(
        &self,
        wire: &WireChecker,
        all: &ReadRecords,
        committed: &ReadRecords,
        transactions: &TransactionChecker,
    ) -> Vec<BrokenInvariant> {
        const RECORDS_KEPT: &str = "6: acknowledged records are kept";
        let mut broken = Vec::new();
        let empty = BTreeMap::new();
        for (topic_partition, acknowledged) in wire.acknowledged() {
            let found = all.get(&topic_partition).unwrap_or(&empty);
            let is_compacted = wire.topics.changes(&topic_partition.0).compacted;
            // The offset of each key's last committed record.
            let mut last: BTreeMap<&Bytes, i64> = BTreeMap::new();
            for (offset, value) in committed.get(&topic_partition).into_iter().flatten().filter(|_| is_compacted) {
                last.extend(self.keys.get(value).map(|key| (key, *offset)));
            }
            let start = wire.log_start(&topic_partition.0, topic_partition.1);
            for (offset, value) in acknowledged.range(start..) {
                let is_kept = match found.get(offset) {
                    Some(other) => other == value,
                    None if is_compacted && !transactions.is_committed(&topic_partition.0, value) => true,
                    None => self.keys.get(value).and_then(|key| last.get(key)).is_some_and(|last| last > offset),
                };
                if !is_kept {
                    let invariant =
                        if is_compacted { "48: compaction keeps the last record of each key" } else { RECORDS_KEPT };
                    let details = format!(
                        "{value:?} was acknowledged at {offset} of {}-{}, but is missing",
                        topic_partition.0, topic_partition.1
                    );
                    broken.push((invariant, details));
                }
            }
        }
        let values: BTreeSet<&Bytes> = all.values().flat_map(|log| log.values()).collect();
        for (value, topic) in self.without_offset.iter().filter(|(value, _)| !values.contains(value)) {
            let changes = wire.topics.changes(topic);
            if !changes.deleted && !changes.trimmed && !changes.compacted {
                broken.push((RECORDS_KEPT, format!("{value:?} was acknowledged in {topic}, but is missing")));
            }
        }
        broken
    }

    /// Invariants 2, 27 and 28: logs have no gaps, no record twice, and each producer's records in order.
    fn find_order_violations(&self, wire: &WireChecker, all: &ReadRecords) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let mut seen: BTreeMap<&Bytes, (&TopicAndPartition, i64)> = BTreeMap::new();
        for (topic_partition, log) in all {
            let (topic, partition) = topic_partition;
            let changes = wire.topics.changes(topic);
            // The log's start may have moved since the records were read.
            let first = log.first_key_value().filter(|_| changes.trimmed).map(|(offset, _)| *offset);
            let mut next_offset = first.unwrap_or_else(|| wire.log_start(topic, *partition));
            let may_have_gaps = changes.compacted || changes.has_markers;
            let mut last_numbers: BTreeMap<&str, u64> = BTreeMap::new();
            for (offset, value) in log {
                if !may_have_gaps && *offset != next_offset {
                    let details = format!("{topic}-{partition} has offset {offset} where {next_offset} is expected");
                    broken.push(("2: offsets have no gaps", details));
                    break;
                }
                next_offset = offset + 1;
                let Some((producer, number)) = producer_and_number(value) else { continue };
                // After an abort a processor writes the same records again. TransactionChecker checks its topics.
                if self.processed_topics.contains(topic)
                    || !self.idempotent_producers.contains(producer)
                    || self.lost_sequences.contains(topic_partition)
                {
                    continue;
                }
                if let Some((other, at)) = seen.insert(value, (topic_partition, *offset)) {
                    let details = format!(
                        "{value:?} is at {at} of {}-{} and at {offset} of {topic}-{partition}",
                        other.0, other.1
                    );
                    broken.push(("27: records of idempotent producers are written once", details));
                }
                // A new topic knows no sequence numbers, so it may take the batches in flight in any order.
                let may_be_reordered = changes.deleted || self.overtaken_first_batches.contains(topic_partition);
                let previous = last_numbers.insert(producer, number);
                if previous.is_some_and(|previous| previous > number) && !may_be_reordered {
                    let details = format!("{value:?} at {offset} of {topic}-{partition} follows a later record");
                    broken.push(("28: records of a producer are in order", details));
                }
            }
        }
        broken
    }

    /// Invariant 39: a group without lag has consumed all records that it may read.
    fn find_unconsumed_records(
        &self,
        wire: &WireChecker,
        committed: &ReadRecords,
        finished: &[GroupTopics],
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for (group, topics) in finished.iter().filter(|(group, _)| !self.reading_from_latest.contains(group)) {
            let logs: Vec<(TopicAndPartition, &BTreeMap<i64, Bytes>)> = match self.committed_only.contains(group) {
                true => committed.iter().map(|(topic_partition, log)| (topic_partition.clone(), log)).collect(),
                false => wire.acknowledged().collect(),
            };
            for (topic_partition, log) in
                logs.into_iter().filter(|(topic_partition, _)| topics.contains(&topic_partition.0))
            {
                let changes = wire.topics.changes(&topic_partition.0);
                if changes.deleted || changes.trimmed || changes.compacted {
                    continue;
                }
                let consumed = self.consumed.get(&(group.clone(), topic_partition.clone()));
                let is_consumed = |offset: &i64| consumed.is_some_and(|consumed| consumed.contains(offset));
                for (offset, value) in log.iter().filter(|(offset, _)| !is_consumed(offset)) {
                    let details = format!(
                        "{group} did not get {value:?} at {offset} of {}-{}",
                        topic_partition.0, topic_partition.1
                    );
                    broken.push(("39: consumers get every acknowledged record", details));
                }
            }
        }
        broken
    }
}

/// Generated values look like `north-17`: the producer's name and the record's number.
fn producer_and_number(value: &Bytes) -> Option<(&str, u64)> {
    let (producer, number) = core::str::from_utf8(value).ok()?.rsplit_once('-')?;
    Some((producer, number.parse().unwrap_or(0)))
}
