//! Tracks the records that each consumer group has handled, and its lag.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;

use shore_base::{Instant, MapValues, SmallSort};
use shore_engine::{ActorId, Engine};

use crate::order::KeyOrder;
use crate::shares::share_partitions;
use crate::{Ledger, OffsetSet, PartitionName, RateOwner, RecordEvent};

#[derive(Clone, Default)]
pub(crate) struct GroupLedger {
    pub counts: GroupCounts,
    order: KeyOrder,
    partitions: BTreeMap<(Rc<str>, i32), Progress>,
}

/// How many records a group has handled, in all its partitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GroupCounts {
    /// The records that the group has handled, each counted once.
    pub handled: u64,
    /// How often it has handled a record again.
    pub repeated: u64,
    /// The records that it has handled more than once, each counted once.
    pub handled_twice: u64,
    /// The records that it has first received after a newer one with the same producer, topic and key.
    pub out_of_order: u64,
    /// The records that retention or a deletion has removed before the group had handled them.
    pub deleted_unread: u64,
    /// How often the lock of a record has expired, in a share group.
    pub expired: u64,
    /// The records that a share group has given up on.
    pub archived: u64,
}

#[derive(Clone, Default)]
struct Progress {
    handled: OffsetSet,
    handled_twice: OffsetSet,
    /// The records whose consumer crashed during its work, and that nobody has handled since.
    interrupted: OffsetSet,
}

/// The progress of one consumer in a group.
#[derive(Clone)]
pub(crate) struct Consumption {
    pub group: Rc<str>,
    /// The records that the consumer has received last, oldest first.
    last: VecDeque<HandledRecord>,
    /// The new records of a slow application, each with the time at which it is done.
    in_progress: VecDeque<(Instant, HandledRecord)>,
    busy_until: Instant,
}

/// The position of a record that a consumer has handled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandledRecord {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
}

/// How far a group is behind in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lag {
    pub group: Rc<str>,
    pub topic: Rc<str>,
    pub partition: i32,
    /// The next offset that the group will read: the position of the partition's consumer, or else the committed
    /// offset. In a share group, the start offset.
    pub position: i64,
    /// The number of offsets from `position`, or from a later log start offset, to the high watermark. Records that a
    /// share group has finished do not count.
    pub lag: i64,
}

const MAX_LAST_RECORDS: usize = 3;

impl Ledger {
    /// All counts are 0 for an unknown group.
    pub fn group_counts(&self, group: &str) -> GroupCounts {
        self.groups.get(group).map(|group| group.counts).unwrap_or_default()
    }

    /// The counts of each group that has handled a record.
    pub fn all_group_counts(&self) -> impl Iterator<Item = GroupCounts> {
        self.groups.values().map(|group| group.counts)
    }

    /// The offsets whose consumer crashed before it had handled them, and that the group has not handled since.
    pub fn interrupted(&self, group: &str, topic: &str, partition: i32) -> Option<&OffsetSet> {
        Some(&self.groups.get(group)?.partitions.get(&(topic.into(), partition))?.interrupted)
    }

    /// The offsets that a group has handled.
    pub fn handled(&self, group: &str, topic: &str, partition: i32) -> Option<&OffsetSet> {
        Some(&self.groups.get(group)?.partitions.get(&(topic.into(), partition))?.handled)
    }

    /// The records that a consumer has received last, oldest first.
    pub fn last_handled(&self, consumer: &str) -> impl Iterator<Item = &HandledRecord> {
        let client = self.clients.values().find(|client| *client.name == *consumer);
        client.and_then(|client| client.consumption.as_ref()).into_iter().flat_map(|consumption| &consumption.last)
    }

    /// The lag of a group that continues at `position`.
    pub fn group_lag(&self, group: &str, (topic, partition): (&str, i32), position: i64) -> Option<i64> {
        let log = self.partition(topic, partition)?;
        let skips_aborted = self.live().and_then(|live| live.group(group)).is_some_and(|it| it.is_read_committed);
        Some(if skips_aborted { log.committed_lag(position) } else { log.lag(position) })
    }

    /// The lag of all groups, sorted by group, topic and partition.
    pub fn lags(&self, engine: &Engine) -> Vec<Lag> {
        let mut positions = engine.group_offsets();
        let mut of_consumers = Vec::new();
        // Brokers know only the committed offsets.
        for (_, actor) in engine.actors().filter(|_| self.live.is_none()) {
            let state = actor.state();
            let Some(member) = state.membership() else { continue };
            of_consumers.extend(member.partitions.iter().filter_map(|assigned| {
                Some(((member.group.into(), assigned.topic.as_str().into(), assigned.partition), assigned.position?))
            }));
        }
        // A removed member can still read the partition of another one. The later position counts.
        of_consumers.small_sort_by_key(|(_, position)| *position);
        positions.extend(of_consumers);
        let lag = |((group, topic, partition), position): ((Rc<str>, Rc<str>, i32), i64)| {
            let lag = self.group_lag(&group, (&topic, partition), position)?;
            Some(Lag { group, topic, partition, position, lag })
        };
        let mut lags: Vec<Lag> = positions.into_iter().filter_map(lag).collect();
        lags.extend(share_partitions(engine).iter().map(|view| Lag {
            group: (*view.group).into(),
            topic: (*view.topic).into(),
            partition: view.partition,
            position: view.start_offset,
            lag: self.share_lag(view),
        }));
        lags.small_sort_by(|one, other| one.group.cmp(&other.group));
        lags
    }

    pub(crate) fn record_consumed(
        &mut self,
        engine: &Engine,
        now: Instant,
        actor: ActorId,
        (topic, partition): PartitionName,
        offsets: impl ExactSizeIterator<Item = i64>,
    ) {
        let Some(client) = self.clients.get_mut(&actor) else { return };
        let Some(consumption) = &mut client.consumption else { return };
        let consumer = client.name.clone();
        let group_name = consumption.group.clone();
        let count = offsets.len();
        let topic: Rc<str> = topic.into();
        let time_per_record = engine.time_per_record(actor);
        let is_simulated = time_per_record.is_some();
        let time_per_record = time_per_record.unwrap_or_default();
        let group = self.groups.entry(group_name.clone()).or_default();
        let progress = group.partitions.entry((topic.clone(), partition)).or_default();
        let log = self.topics.get(&topic).and_then(|topic| topic.partitions.get(&partition));
        let traffic = self.metrics.traffic_at(now, &topic);
        traffic.handled += count as u64;
        consumption.in_progress.retain(|(done_at, _)| *done_at > now);
        for offset in offsets {
            let is_repeated = progress.handled.contains(offset);
            let is_first_delivery = !is_repeated && !progress.interrupted.contains(offset);
            let record = HandledRecord { topic: topic.clone(), partition, offset };
            consumption.busy_until = consumption.busy_until.max(now) + time_per_record;
            if is_repeated {
                group.counts.repeated += 1;
                group.counts.handled_twice += u64::from(!progress.handled_twice.contains(offset));
                progress.handled_twice.insert(offset..offset.saturating_add(1));
            } else {
                group.counts.handled += 1;
                progress.handled.insert(offset..offset.saturating_add(1));
                progress.interrupted.remove(offset..offset.saturating_add(1));
                if consumption.busy_until > now {
                    consumption.in_progress.push_back((consumption.busy_until, record.clone()));
                }
            }
            if consumption.last.len() == MAX_LAST_RECORDS {
                consumption.last.pop_front();
            }
            consumption.last.push_back(record);
            let Some(id) = log.and_then(|log| log.record_at(offset)) else { continue };
            // Only the other cluster knows when the original of a copy was sent, and whether the group has handled it.
            let is_copy = self.records.get(id).is_some_and(|entry| self.records.stream_of(entry).is_of_mirror_maker());
            self.records.update(id, |entry| {
                if is_repeated {
                    entry.is_handled_twice = true;
                } else if !is_copy {
                    traffic.add_end_to_end_latency(&group_name, consumption.busy_until.since(entry.sent_at));
                }
                if is_first_delivery && group.order.add(id, entry) {
                    group.counts.out_of_order += 1;
                    traffic.add_out_of_order(&group_name, 1);
                }
                entry.add_event(
                    now,
                    RecordEvent::Handled {
                        group: group_name.clone(),
                        consumer: consumer.clone(),
                        is_repeated,
                        is_simulated,
                    },
                );
            });
        }
        self.add_recent_batch(now, RateOwner::Client(consumer), count);
        self.add_recent_batch(now, RateOwner::Group(group_name), count);
    }

    /// Marks the records that a crashed consumer was still working on as interrupted instead of handled.
    pub(crate) fn interrupt_consumer(&mut self, now: Instant, name: &str) {
        let Some(client) = self.clients.values_mut().find(|client| *client.name == *name) else { return };
        let Some(consumption) = &mut client.consumption else { return };
        let Some(group) = self.groups.get_mut(&consumption.group) else { return };
        for (_, record) in consumption.in_progress.drain(..).filter(|(done_at, _)| *done_at > now) {
            let HandledRecord { topic, partition, offset } = record;
            let id = self.topics.get(&topic).and_then(|topic| topic.partitions.get(&partition)?.record_at(offset));
            self.records.add_event(id.as_slice(), now, &RecordEvent::Interrupted { consumer: client.name.clone() });
            let progress = group.partitions.entry((topic, partition)).or_default();
            progress.handled.remove(offset..offset + 1);
            progress.interrupted.insert(offset..offset + 1);
            group.counts.handled -= 1;
        }
    }

    /// Counts the deleted records that the readers of a partition have not handled.
    pub(crate) fn count_unread(&mut self, (topic, partition): PartitionName, deleted: &[i64]) {
        let key = (topic.into(), partition);
        for group in self.groups.values_mut() {
            let Some(progress) = group.partitions.get(&key) else { continue };
            let unread = deleted.iter().filter(|offset| !progress.handled.contains(**offset));
            group.counts.deleted_unread += unread.count() as u64;
        }
    }

    /// Forgets that groups have handled these offsets, whose records are gone. A new leader may reuse the offsets.
    pub(crate) fn forget_handled(&mut self, (topic, partition): PartitionName, offsets: Range<i64>) {
        let key = (topic.into(), partition);
        for progress in self.groups.values_mut().filter_map(|group| group.partitions.get_mut(&key)) {
            progress.handled.remove(offsets.clone());
            progress.handled_twice.remove(offsets.clone());
        }
    }
}

impl Consumption {
    pub fn of(engine: &Engine, actor: ActorId) -> Option<Self> {
        Some(Self {
            group: engine.actor(actor)?.state().membership()?.group.into(),
            last: VecDeque::new(),
            in_progress: VecDeque::new(),
            busy_until: Instant::ZERO,
        })
    }
}
