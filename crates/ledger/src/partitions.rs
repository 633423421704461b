//! Tracks which records are in the log of a partition's leader, through elections, retention and compaction.
//!
//! An offset and a leader epoch identify an append: logs that have the same epoch at an offset have the same record
//! there.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::rc::Rc;

use shore_base::{Duration, Instant, NodeId, SmallMap, Uuid};
use shore_broker::is_internal_topic;
use shore_log::Log;
use shore_wire::batch::{BatchView, ControlKind};
use shore_wire::compress::MAX_DECOMPRESSED;

use crate::shared_map::SharedMap;
use crate::{Ledger, OffsetSet, Outcome, PartitionName, Preview, RecordEntry, RecordEvent, RecordId};
use shore_engine::Engine;

/// Which record is at which offset in the log of a partition's leader.
#[derive(Clone)]
pub struct PartitionLedger {
    pub(crate) topic_id: Uuid,
    /// The broker that has led the newest leader epoch. It may be down by now.
    leader: NodeId,
    leader_epoch: i32,
    /// The newest epoch that each broker has led. A deposed leader still appends in its epoch.
    led_epochs: SmallMap<NodeId, i32>,
    /// Where the log of the leader ended when it became the leader.
    epoch_start: i64,
    /// The leader's log start offset.
    pub start_offset: i64,
    /// The highest start offset that any leader has had. Each replica applies retention by itself, so a later leader
    /// may still have records before it. The ledger keeps them as deleted.
    pub deleted_to: i64,
    /// As the leader last reported it.
    pub high_watermark: i64,
    /// The offsets without a record: transaction markers, and what compaction has removed.
    pub gaps: OffsetSet,
    /// The records of aborted transactions. Only a live ledger knows them.
    pub(crate) aborted: OffsetSet,
    /// The offsets that a live ledger has yet to read, to find `gaps` and `aborted`. `None` in other ledgers.
    pub(crate) uncounted: Option<Range<i64>>,
    /// The records in the leader's log, by offset.
    appends: SharedMap<Append>,
    /// The appends that the leader lacks, with their offsets. A later leader may have them.
    orphans: Rc<Vec<(i64, Append)>>,
    /// The newest appends that a leader has removed after a failed write. A crash can leave them in its files, and
    /// those of earlier leaders can be on other replicas.
    rolled_back: Rc<Vec<(i64, Append)>>,
    /// The offsets of the open transaction of each producer id.
    pub(crate) transactions: BTreeMap<i64, OffsetSet>,
}

#[derive(Clone, Copy)]
struct Append {
    record: RecordId,
    broker: NodeId,
    leader_epoch: i32,
}

/// Records of one producer and partition that were lost for the same reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// Later losses have greater ids.
    pub id: u64,
    last_at: Instant,
    /// When the oldest and the newest of the records were sent.
    pub sent: (Instant, Instant),
    pub producer: Rc<str>,
    pub topic: Rc<str>,
    pub partition: i32,
    pub outcome: Outcome,
    pub count: u64,
    /// One of the records.
    pub example: RecordId,
    /// The lowest and the highest offset that the records had, as far as these are known.
    pub offsets: Option<(i64, i64)>,
}

const MAX_DELETED_TOPICS: usize = 100;
const MAX_ROLLED_BACK: usize = 10_000;
const MAX_LOSSES: usize = 200;
/// After this time without another lost record, the next one begins a new loss.
const MAX_LOSS_PAUSE: Duration = Duration::from_secs(5);

impl PartitionLedger {
    /// The record at an offset of the leader's log. `None` if the ledger tracks no record at that offset.
    pub fn record_at(&self, offset: i64) -> Option<RecordId> {
        self.appends.get(offset).map(|append| append.record)
    }

    /// The offsets from a consumer's position to the high watermark, as Kafka's tools count them. In a live ledger,
    /// only those with a record.
    pub fn lag(&self, position: i64) -> i64 {
        let offsets = position.max(self.start_offset)..self.high_watermark;
        let gaps = if self.uncounted.is_some() { self.gaps.count_within(offsets.clone()) } else { 0 };
        (offsets.end - offsets.start - gaps).max(0)
    }

    /// Like [`Self::lag`], without the aborted records, which a consumer with `read_committed` skips.
    pub fn committed_lag(&self, position: i64) -> i64 {
        (self.lag(position) - self.aborted.count_within(position..self.high_watermark)).max(0)
    }

    /// The offset of the first record that a consumer gets from `position` on.
    pub fn next_record(&self, position: i64, skips_aborted: bool) -> i64 {
        let is_skipped =
            |offset: &i64| self.gaps.contains(*offset) || (skips_aborted && self.aborted.contains(*offset));
        (position.max(self.start_offset)..self.high_watermark).find(|offset| !is_skipped(offset)).unwrap_or(position)
    }

    /// The records that a former leader has appended and the current one lacks, with their offsets.
    pub fn orphans(&self) -> impl Iterator<Item = (i64, RecordId)> {
        self.orphans.iter().map(|(offset, append)| (*offset, append.record))
    }

    /// The leader and its log, if it runs.
    pub fn leader_log<'a>(&self, engine: &'a Engine, partition: i32) -> Option<(NodeId, &'a Log)> {
        Some((self.leader, engine.node(self.leader)?.log(self.topic_id, partition)?))
    }
}

impl Ledger {
    pub(crate) fn partition_mut(&mut self, (topic, partition): PartitionName) -> Option<&mut PartitionLedger> {
        self.topics.get_mut(topic)?.partitions.get_mut(&partition)
    }

    pub(crate) fn is_leader(&self, node: NodeId, (topic, partition): PartitionName) -> bool {
        self.partition(topic, partition).is_some_and(|partition| partition.leader == node)
    }

    pub(crate) fn record_leader(
        &mut self,
        engine: &Engine,
        now: Instant,
        node: NodeId,
        name: PartitionName,
        epoch: i32,
        is_live: bool,
    ) {
        let Some((topic_id, log)) = replica(engine, node, name).filter(|_| !is_internal_topic(name.0)) else { return };
        if self.deleted_topics.contains(&topic_id) {
            return;
        }
        let known_id = self.topics.get(name.0).and_then(|topic| Some(topic.partitions.values().next()?.topic_id));
        if let Some(old) = known_id.filter(|old| *old != topic_id) {
            self.record_deleted_topic(now, name.0, old);
        }
        let partitions = &mut self.topics.entry(name.0.into()).or_default().partitions;
        let is_new = !partitions.contains_key(&name.1);
        let partition = partitions.entry(name.1).or_insert_with(|| PartitionLedger::new(topic_id, node));
        if is_live {
            partition.uncounted.get_or_insert(0..0);
        }
        partition.led_epochs.insert(node, epoch);
        if epoch < partition.leader_epoch {
            return;
        }
        partition.leader = node;
        partition.leader_epoch = epoch;
        partition.epoch_start = log.end_offset();
        // If all replicas have lost their records, the new leader uses the offsets again.
        partition.deleted_to = partition.deleted_to.min(log.end_offset());
        // A new leader learns the high watermark again from its followers.
        partition.high_watermark = partition.high_watermark.min(log.end_offset()).max(log.high_watermark());
        let may_have_gaps = is_new || partition.gaps.count() > 0 || log.config().cleanup_policy.compact;
        self.remove_missing_records(now, name, log);
        self.restore_orphans(now, name, log);
        self.restore_rolled_back(engine, now, name, log);
        self.record_log_start(now, name, log.start_offset());
        if may_have_gaps {
            self.find_gaps(engine, now, name);
        }
    }

    /// Makes orphans of the records that a new leader lacks.
    fn remove_missing_records(&mut self, now: Instant, name: PartitionName, log: &Log) {
        let Some(partition) = self.partition_mut(name) else { return };
        let is_missing =
            |(offset, append): &(i64, &Append)| *offset >= log.start_offset() && !has(log, *offset, append);
        let first_missing = partition.appends.iter().rev().take_while(is_missing).last().map(|(offset, _)| offset);
        let from = first_missing.unwrap_or(log.end_offset());
        let leader = partition.leader;
        let missing = partition.appends.remove_range(from..i64::MAX);
        Rc::make_mut(&mut partition.orphans).extend(&missing);
        self.forget_handled(name, from..i64::MAX);
        for (offset, append) in missing {
            let down_at = self.last_down_at.get(&append.broker).copied();
            self.update_and_track_loss(now, append.record, |entry| {
                entry.remove_copy();
                if let Some(at) = down_at.filter(|at| *at >= entry.sent_at) {
                    entry.add_event(at, RecordEvent::BrokerDown { broker: append.broker });
                }
                entry.add_event(now, RecordEvent::Missing { leader, offset, leader_end: log.end_offset() });
            });
        }
    }

    fn restore_orphans(&mut self, now: Instant, name: PartitionName, log: &Log) {
        let Some(partition) = self.partition_mut(name) else { return };
        let is_restored = |(offset, append): &mut (i64, Append)| has(log, *offset, append);
        let restored: Vec<_> = Rc::make_mut(&mut partition.orphans).extract_if(.., is_restored).collect();
        for (offset, append) in restored {
            self.replace_append(now, name, offset, append, log.end_offset());
        }
    }

    /// Restores the rolled back records that a new leader has. Their offsets may have been reused in the same epoch, so
    /// this compares the contents.
    fn restore_rolled_back(&mut self, engine: &Engine, now: Instant, name: PartitionName, log: &Log) {
        let Some(partition) = self.partition(name.0, name.1) else { return };
        let candidates = partition.rolled_back.iter().filter(|(offset, append)| has(log, *offset, append));
        let mut by_offset: BTreeMap<i64, Vec<Append>> = BTreeMap::new();
        for (offset, append) in candidates {
            by_offset.entry(*offset).or_default().push(*append);
        }
        let (Some(&first), Some(&last)) = (by_offset.keys().next(), by_offset.keys().next_back()) else { return };
        let mut restored = Vec::new();
        engine.read_batches(partition.leader, log, first..last + 1, |batch| {
            let records = batch.records(MAX_DECOMPRESSED).ok().filter(|_| !batch.is_control());
            for record in records.iter().flat_map(|records| records.iter().flatten()) {
                let Some(candidates) = by_offset.get(&record.offset) else { continue };
                let content = Some((record.key.map(Preview::new), record.value.map(Preview::new)));
                let may_be_it = |append: &Append| {
                    let details = self.records.get(append.record).and_then(|entry| entry.details.as_ref());
                    details.is_none_or(|details| details.content == content)
                };
                if !partition.appends.get(record.offset).is_some_and(may_be_it) {
                    restored.extend(candidates.iter().copied().rfind(may_be_it).map(|append| (record.offset, append)));
                }
            }
            ControlFlow::Continue(())
        });
        for (offset, append) in restored {
            self.replace_append(now, name, offset, append, log.end_offset());
        }
    }

    fn replace_append(&mut self, now: Instant, name: PartitionName, offset: i64, append: Append, leader_end: i64) {
        let Some(partition) = self.partition_mut(name) else { return };
        let leader = partition.leader;
        let replaced = partition.appends.remove(offset);
        partition.appends.insert(offset, append);
        // If a later leader lacks the record, it must come back from one list only.
        let is_restored =
            |(other_offset, other): &(i64, Append)| *other_offset == offset && other.record == append.record;
        if partition.rolled_back.iter().any(is_restored) {
            Rc::make_mut(&mut partition.rolled_back).retain(|entry| !is_restored(entry));
        }
        self.records.update(append.record, |entry| {
            entry.add_copy();
            entry.add_event(now, RecordEvent::Restored { leader, offset });
        });
        if let Some(replaced) = replaced {
            self.update_and_track_loss(now, replaced.record, |entry| {
                entry.remove_copy();
                entry.add_event(now, RecordEvent::Missing { leader, offset, leader_end });
            });
        }
    }

    pub(crate) fn record_append(
        &mut self,
        engine: &Engine,
        now: Instant,
        broker: NodeId,
        name: PartitionName,
        base_offset: i64,
        ids: &[RecordId],
    ) {
        self.roll_back(now, broker, name, base_offset);
        let Some(topic) = self.topics.get_mut(name.0) else { return };
        let Some(partition) = topic.partitions.get_mut(&name.1) else { return };
        // A leader that crashed in the same step may have stored the batch. The next leader's log decides.
        let replica = replica(engine, broker, name);
        // A broker that is cut off still appends to a topic that has been deleted and created again.
        if replica.is_some_and(|(topic_id, _)| topic_id != partition.topic_id) {
            return;
        }
        let log = replica.map(|(_, log)| log);
        let known_epoch = partition.led_epochs.get(&broker).copied();
        let Some(leader_epoch) = log.map_or(known_epoch, |log| log.epoch_at(base_offset)) else { return };
        self.metrics.traffic_at(now, name.0).written += ids.len() as u64;
        // A deposed leader appends until it learns of its successor.
        let is_orphan = leader_epoch < partition.leader_epoch;
        let leader = partition.leader;
        let leader_end = partition.epoch_start;
        let header = log.and_then(|log| log.batches(base_offset, base_offset + 1, 1).pop());
        if let Some(header) = header.filter(|header| header.is_transactional() && !is_orphan) {
            partition.transactions.entry(header.producer_id).or_default().insert(base_offset..header.last_offset + 1);
        }
        for (offset, &record) in (base_offset..).zip(ids) {
            let append = Append { record, broker, leader_epoch };
            if is_orphan {
                Rc::make_mut(&mut partition.orphans).push((offset, append));
            } else {
                partition.appends.insert(offset, append);
            }
            self.records.update(record, |entry| {
                entry.was_appended = true;
                entry.add_event(now, RecordEvent::Appended { broker, offset, leader_epoch });
                if is_orphan {
                    entry.add_event(now, RecordEvent::Missing { leader, offset, leader_end });
                } else {
                    entry.add_copy();
                }
                let key = entry.details.as_ref().and_then(|details| details.content.as_ref()?.0.as_ref());
                if let Some(key) = key.filter(|key| self.keys.is_new(name.0, key)) {
                    Rc::make_mut(&mut self.keys).add(name.0, key.clone(), name.1);
                }
            });
        }
    }

    pub(crate) fn record_marker(
        &mut self,
        engine: &Engine,
        now: Instant,
        node: NodeId,
        name: PartitionName,
        offset: i64,
    ) {
        self.roll_back(now, node, name, offset);
        let Some(partition) = self.partition_mut(name).filter(|partition| partition.leader == node) else { return };
        let bytes = engine.node(node).and_then(|node| node.batch_at(partition.topic_id, name.1, offset));
        let Some(batch) = bytes.as_deref().and_then(|bytes| BatchView::parse(bytes).ok()) else { return };
        partition.gaps.insert(offset..offset + 1);
        let is_committed = batch.records(MAX_DECOMPRESSED).is_ok_and(|records| {
            records.iter().flatten().any(|record| ControlKind::of(&record) == Some(ControlKind::Commit))
        });
        let offsets = partition.transactions.remove(&batch.producer_id()).unwrap_or_default();
        let ids: Vec<RecordId> = offsets.within(0..offset).flatten().filter_map(|at| partition.record_at(at)).collect();
        for id in ids {
            self.records.update(id, |entry| {
                entry.is_aborted = !is_committed;
                entry.add_event(now, RecordEvent::TransactionEnded { is_committed });
            });
        }
    }

    pub(crate) fn record_high_watermark(&mut self, now: Instant, node: NodeId, name: PartitionName, to: i64) {
        let Some(partition) = self.partition_mut(name).filter(|partition| partition.leader == node) else { return };
        let from = partition.high_watermark;
        partition.high_watermark = from.max(to);
        let ids: Vec<RecordId> = partition.appends.range(from..to).map(|(_, append)| append.record).collect();
        self.records.add_event(&ids, now, &RecordEvent::Replicated);
    }

    /// Adds a `Truncated` event to the orphans that a replica has removed. `epochs` are from before the truncation.
    pub(crate) fn record_truncation(
        &mut self,
        now: Instant,
        broker: NodeId,
        name: PartitionName,
        offsets: Range<i64>,
        epochs: &[(i32, i64)],
    ) {
        let Some(partition) = self.partition(name.0, name.1) else { return };
        let epoch_at = |offset: i64| epochs.iter().rfind(|(_, start)| *start <= offset).map(|(epoch, _)| *epoch);
        let was_in_log = |(offset, append): &&(i64, Append)| {
            offsets.contains(offset) && epoch_at(*offset) == Some(append.leader_epoch)
        };
        let ids: Vec<RecordId> = partition.orphans.iter().filter(was_in_log).map(|(_, append)| append.record).collect();
        self.records.add_event(&ids, now, &RecordEvent::Truncated { broker });
    }

    /// Rolls back the records that a leader has removed from its logs after a failed write.
    pub(crate) fn record_failed_write(&mut self, engine: &Engine, now: Instant, broker: NodeId) {
        let mut ends = Vec::new();
        for (topic, ledger) in &self.topics {
            for (&index, partition) in ledger.partitions.iter().filter(|(_, partition)| partition.leader == broker) {
                // The last leader may have lost its disk since, while the partition has no leader.
                let record = engine.node(broker).and_then(|node| node.partition(topic, index));
                if record.is_some_and(|record| record.leader_epoch == partition.leader_epoch)
                    && let Some((_, log)) = partition.leader_log(engine, index)
                {
                    ends.push((topic.clone(), index, log.end_offset()));
                }
            }
        }
        for (topic, index, end) in ends {
            self.roll_back(now, broker, (&topic, index), end);
        }
    }

    /// Removes the records of a leader from an offset on. Appends call this too, because they can follow a failed write
    /// in the same step, and the log's end then includes them.
    fn roll_back(&mut self, now: Instant, broker: NodeId, name: PartitionName, from: i64) {
        let Some(partition) = self.partition_mut(name) else { return };
        if partition.leader != broker {
            let is_kept = |(offset, append): &(i64, Append)| append.broker != broker || *offset < from;
            // The orphans are shared with the clones of the world, so they are copied only if they change.
            if !partition.orphans.iter().all(is_kept) {
                let removed: Vec<_> = Rc::make_mut(&mut partition.orphans).extract_if(.., |at| !is_kept(at)).collect();
                partition.add_rolled_back(&removed);
            }
            return;
        }
        let removed = partition.appends.remove_range(from..i64::MAX);
        partition.add_rolled_back(&removed);
        partition.gaps.remove(from..i64::MAX);
        for open in partition.transactions.values_mut() {
            open.remove(from..i64::MAX);
        }
        for (_, append) in removed {
            self.update_and_track_loss(now, append.record, |entry| {
                entry.remove_copy();
                entry.add_event(now, RecordEvent::RolledBack { broker });
            });
        }
    }

    pub(crate) fn record_log_start(&mut self, now: Instant, name: PartitionName, start: i64) {
        let Some(partition) = self.partition_mut(name) else { return };
        partition.start_offset = start;
        partition.deleted_to = partition.deleted_to.max(start);
        partition.gaps.remove(0..start);
        partition.aborted.remove(0..start);
        let deleted = partition.appends.remove_range(0..start);
        self.count_unread(name, &Vec::from_iter(deleted.iter().map(|(offset, _)| *offset)));
        self.forget_handled(name, 0..start);
        self.record_removal(now, deleted, &RecordEvent::Deleted);
    }

    /// Reads the leader's log to find the offsets without a record.
    pub(crate) fn find_gaps(&mut self, engine: &Engine, now: Instant, name: PartitionName) {
        let Some(partition) = self.partition_mut(name) else { return };
        let Some((leader, log)) = partition.leader_log(engine, name.1) else { return };
        if let Some(uncounted) = &mut partition.uncounted {
            // The log can have gigabytes, so `count_records` reads it in steps.
            *uncounted = log.start_offset()..log.end_offset();
            partition.gaps.remove(log.end_offset()..i64::MAX);
            partition.aborted.remove(log.end_offset()..i64::MAX);
            return;
        }
        // Another replica may have the records that a damaged log lacks.
        if log.damaged_from().is_some() {
            return;
        }
        let mut gaps = OffsetSet::default();
        let mut next = log.start_offset();
        let mut add_records = |offsets: Range<i64>| {
            gaps.insert(next..offsets.start);
            next = next.max(offsets.end);
        };
        let is_complete = engine.read_batches(leader, log, log.start_offset()..log.end_offset(), |batch| {
            visit_record_offsets(batch, &mut add_records);
            ControlFlow::Continue(())
        });
        if is_complete {
            add_records(log.end_offset()..log.end_offset());
        }
        let compacted = gaps.within(0..i64::MAX).flat_map(|gap| partition.appends.remove_range(gap)).collect();
        partition.gaps = gaps;
        self.record_removal(now, compacted, &RecordEvent::Compacted);
    }

    /// Forgets a topic if its id matches. Every broker reports a deletion, also of an earlier topic with this name.
    pub(crate) fn record_deleted_topic(&mut self, now: Instant, name: &str, id: Uuid) {
        let is_deleted = |partition: &PartitionLedger| partition.topic_id == id;
        let Some(topic) = self.topics.get(name).filter(|topic| topic.partitions.values().any(is_deleted)) else {
            return;
        };
        for index in topic.partitions.keys().copied().collect::<Vec<_>>() {
            self.record_log_start(now, (name, index), i64::MAX);
        }
        self.topics.remove(name);
        self.deleted_topics.push_front(id);
        self.deleted_topics.truncate(MAX_DELETED_TOPICS);
        Rc::make_mut(&mut self.keys).remove_topic(name);
    }

    fn record_removal(&mut self, now: Instant, removed: Vec<(i64, Append)>, event: &RecordEvent) {
        for (_, append) in removed {
            self.records.update(append.record, |entry| {
                entry.remaining_copies = entry.remaining_copies.saturating_sub(1);
                entry.was_compacted = *event == RecordEvent::Compacted;
                entry.add_event(now, event.clone());
            });
        }
    }

    /// Changes a record, and adds it to a [`Loss`] if it is lost now.
    pub(crate) fn update_and_track_loss(&mut self, now: Instant, id: RecordId, change: impl FnOnce(&mut RecordEntry)) {
        let Some(outcome) = self.records.update(id, change).filter(|outcome| outcome.is_lost()) else { return };
        let Some(entry) = self.records.get(id) else { return };
        let stream = self.records.stream_of(entry);
        let partition = entry.partition.unwrap_or_default();
        let is_same = |loss: &Loss| {
            (&loss.producer, &loss.topic, loss.partition, loss.outcome)
                == (&stream.producer, &stream.topic, partition, outcome)
                && now <= loss.last_at + MAX_LOSS_PAUSE
        };
        let index = self.losses.iter().rposition(is_same).unwrap_or_else(|| {
            let producer = stream.producer.clone();
            let topic = stream.topic.clone();
            let loss_id = self.losses.back().map_or(0, |last| last.id + 1);
            if self.losses.len() == MAX_LOSSES {
                self.losses.pop_front();
            }
            self.losses.push_back(Loss {
                id: loss_id,
                last_at: now,
                sent: (entry.sent_at, entry.sent_at),
                producer,
                topic,
                partition,
                outcome,
                count: 0,
                example: id,
                offsets: None,
            });
            self.losses.len() - 1
        });
        let loss = &mut self.losses[index];
        loss.count += 1;
        loss.last_at = now;
        loss.sent = (loss.sent.0.min(entry.sent_at), loss.sent.1.max(entry.sent_at));
        if let Some((offset, _)) = entry.appends().next_back() {
            loss.offsets =
                Some(loss.offsets.map_or((offset, offset), |(low, high)| (low.min(offset), high.max(offset))));
        }
    }

    pub(crate) fn forget_untracked_records(&mut self) {
        let is_untracked = |append: &Append| !self.records.is_tracked(append.record);
        for partition in self.topics.values_mut().flat_map(|topic| topic.partitions.values_mut()) {
            let last = partition.appends.iter().take_while(|(_, append)| is_untracked(append)).last();
            if let Some((last, _)) = last {
                partition.appends.remove_range(0..last + 1);
            }
            if partition.orphans.first().is_some_and(|(_, append)| is_untracked(append)) {
                Rc::make_mut(&mut partition.orphans).retain(|(_, append)| !is_untracked(append));
            }
        }
    }

    /// The number of partitions of each topic whose ISR is not complete.
    pub(crate) fn under_replicated(&self, engine: &Engine) -> Vec<(Rc<str>, u32)> {
        // A broker that is cut off from the controllers has old metadata.
        let nodes: Vec<_> = engine.running_nodes().collect();
        let is_under_replicated = |topic: &str, index: i32| {
            let records = nodes.iter().filter_map(|node| node.partition(topic, index));
            let newest = records.max_by_key(|record| record.partition_epoch);
            newest.is_none_or(|record| record.isr.len() < record.replicas.len())
        };
        let count = |(name, topic): (&Rc<str>, &super::TopicLedger)| {
            (name.clone(), topic.partitions.keys().filter(|&&index| is_under_replicated(name, index)).count() as u32)
        };
        self.topics.iter().map(count).collect()
    }
}

impl PartitionLedger {
    fn new(topic_id: Uuid, leader: NodeId) -> Self {
        Self {
            topic_id,
            leader,
            leader_epoch: -1,
            led_epochs: SmallMap::new(),
            epoch_start: 0,
            start_offset: 0,
            deleted_to: 0,
            high_watermark: 0,
            gaps: OffsetSet::default(),
            aborted: OffsetSet::default(),
            uncounted: None,
            appends: SharedMap::default(),
            orphans: Rc::default(),
            rolled_back: Rc::default(),
            transactions: BTreeMap::new(),
        }
    }

    fn add_rolled_back(&mut self, appends: &[(i64, Append)]) {
        if !appends.is_empty() {
            let rolled_back = Rc::make_mut(&mut self.rolled_back);
            rolled_back.extend(appends);
            rolled_back.drain(..rolled_back.len().saturating_sub(MAX_ROLLED_BACK));
        }
    }
}

impl RecordEntry {
    fn add_copy(&mut self) {
        self.copies = self.copies.saturating_add(1);
        self.remaining_copies = self.remaining_copies.saturating_add(1);
    }

    fn remove_copy(&mut self) {
        self.copies = self.copies.saturating_sub(1);
        self.remaining_copies = self.remaining_copies.saturating_sub(1);
    }
}

/// Visits the offsets of a batch that have records, in order.
pub(crate) fn visit_record_offsets(batch: &BatchView<'_>, visit: &mut dyn FnMut(Range<i64>)) {
    if batch.is_control() {
        return;
    }
    if batch.count() > batch.last_offset_delta() {
        visit(batch.base_offset()..batch.next_offset());
    } else if let Ok(records) = batch.records(MAX_DECOMPRESSED) {
        for record in records.iter().flatten() {
            visit(record.offset..record.offset + 1);
        }
    }
}

fn replica<'a>(engine: &'a Engine, node: NodeId, (topic, partition): PartitionName) -> Option<(Uuid, &'a Log)> {
    let node = engine.node(node)?;
    let topic_id = node.partition(topic, partition)?.topic_id;
    Some((topic_id, node.log(topic_id, partition)?))
}

fn has(log: &Log, offset: i64, append: &Append) -> bool {
    (log.start_offset()..log.end_offset()).contains(&offset) && log.epoch_at(offset) == Some(append.leader_epoch)
}
