//! Offset syncs: which pairs of offsets are written, which are kept, and how they translate a committed offset.

use std::collections::{BTreeMap, VecDeque};

use shore_client::TopicPartition;

use super::records::OffsetPair;

const SLOTS: usize = 64;
const MAX_IN_FLIGHT: usize = 10;

/// The syncs of one partition, newest first. They get sparser with their age: two different syncs in the slots `i < j`
/// are at most `2^j - 2^i` and at least `2^(i - 2)` upstream offsets apart.
#[derive(Clone)]
pub struct OffsetSyncStore {
    slots: [Sync; SLOTS],
}

/// Two syncs with the same offsets are still different ones, as in Kafka.
#[derive(Clone, Copy, PartialEq)]
struct Sync {
    offsets: OffsetPair,
    number: u64,
}

impl OffsetSyncStore {
    /// A store with its first sync.
    pub fn new(upstream: i64, downstream: i64) -> Self {
        Self { slots: [Sync { offsets: OffsetPair { upstream, downstream }, number: 0 }; SLOTS] }
    }

    /// The offset at which a group continues in the copy. `None` if the committed offset is before all syncs.
    ///
    /// The offsets after a sync may have no copies, as transaction markers do not. So the only safe step from a sync is
    /// one record, and the group repeats the rest.
    pub fn translate(&self, committed: i64) -> Option<i64> {
        let sync = self.slots.iter().map(|sync| sync.offsets).find(|sync| sync.upstream <= committed)?;
        Some(sync.downstream.saturating_add(i64::from(committed > sync.upstream)))
    }

    /// Adds the newest sync. If it goes back in the source, it replaces all others.
    pub fn add(&mut self, upstream: i64, downstream: i64) {
        let old = self.slots;
        if upstream < old[0].offsets.upstream {
            *self = Self::new(upstream, downstream);
            return;
        }
        let mut filler = Sync { offsets: OffsetPair { upstream, downstream }, number: old[0].number + 1 };
        self.slots[0] = filler;
        // The index of the next old sync that may move to a later slot.
        let mut next_old = 0;
        for slot in 1..SLOTS {
            let newer = self.slots[slot - 1];
            loop {
                let candidate = old[next_old];
                let has_distance = is_far_enough(newer, candidate, slot - 1);
                let leaves_distance = old.get(slot + 1).is_none_or(|older| is_far_enough(candidate, *older, slot));
                let fits = has_distance && leaves_distance && is_near_enough(newer, candidate, slot);
                let is_useless = !has_distance || old.get(next_old + 1) == Some(&candidate);
                if fits {
                    filler = candidate;
                }
                next_old += usize::from(fits || is_useless);
                if !is_useless || next_old >= slot {
                    break;
                }
            }
            if is_near_enough(newer, old[slot], slot) {
                return;
            }
            self.slots[slot] = filler;
        }
    }
}

/// Whether `older` can be in this slot, with `newer` in the one before.
fn is_near_enough(newer: Sync, older: Sync, slot: usize) -> bool {
    let limit = older.offsets.upstream.checked_add(1 << (slot - 1));
    newer == older || limit.is_none_or(|limit| newer.offsets.upstream <= limit)
}

/// Whether `newer` can be in this slot, with `older` in a later one.
fn is_far_enough(newer: Sync, older: Sync, slot: usize) -> bool {
    let limit = older.offsets.upstream.checked_add(1 << slot.saturating_sub(2));
    newer == older || limit.is_some_and(|limit| newer.offsets.upstream >= limit)
}

/// Chooses the copied records whose offsets become syncs.
#[derive(Clone, Default)]
pub(super) struct SyncWriter {
    /// `offset.lag.max`
    max_lag: i64,
    partitions: BTreeMap<TopicPartition, Progress>,
    /// The partitions with an unsent sync, longest waiting first.
    queue: VecDeque<(TopicPartition, OffsetPair)>,
    in_flight: usize,
}

#[derive(Clone)]
struct Progress {
    last_copied: OffsetPair,
    /// The downstream offset of the last sync that a copy has caused.
    last_synced: i64,
    /// `last_copied` has no sync yet, and gets one at the next flush.
    awaits_flush: bool,
}

impl SyncWriter {
    pub fn new(max_lag: i64) -> Self {
        Self { max_lag, ..Self::default() }
    }

    pub fn add_copy(&mut self, partition: &TopicPartition, offsets: OffsetPair) {
        if let Some(progress) = self.partitions.get_mut(partition) {
            let last = std::mem::replace(&mut progress.last_copied, offsets);
            let is_contiguous = offsets.upstream == last.upstream + 1 && offsets.downstream >= last.downstream;
            progress.awaits_flush = is_contiguous && offsets.downstream - progress.last_synced <= self.max_lag;
            if progress.awaits_flush {
                return;
            }
        }
        let progress = Progress { last_copied: offsets, last_synced: offsets.downstream, awaits_flush: false };
        self.partitions.insert(partition.clone(), progress);
        enqueue(&mut self.queue, partition, offsets);
    }

    /// Makes the last copy of each partition a sync.
    pub fn flush(&mut self) {
        for (partition, progress) in &mut self.partitions {
            if std::mem::take(&mut progress.awaits_flush) {
                enqueue(&mut self.queue, partition, progress.last_copied);
            }
        }
    }

    /// The next sync to send. It is in flight until [`Self::finish`].
    pub fn take_next(&mut self) -> Option<(TopicPartition, OffsetPair)> {
        let next = self.queue.pop_front_if(|_| self.in_flight < MAX_IN_FLIGHT)?;
        self.in_flight += 1;
        Some(next)
    }

    pub fn finish(&mut self, syncs: usize) {
        self.in_flight -= syncs;
    }
}

/// A newer sync replaces an unsent one.
fn enqueue(queue: &mut VecDeque<(TopicPartition, OffsetPair)>, partition: &TopicPartition, offsets: OffsetPair) {
    match queue.iter_mut().find(|(queued, _)| queued == partition) {
        Some((_, unsent)) => *unsent = offsets,
        None => queue.push_back((partition.clone(), offsets)),
    }
}
