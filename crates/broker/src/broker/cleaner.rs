//! The log cleaner. It cleans one log at a time, the dirtiest first, with a limited number of bytes per tick.

use bytes::Bytes;
use shore_base::Duration;
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_log::{CLEANER_OFFSET_CHECKPOINT, CleanStep, CleanableRange, Cleaned, Cleaning, MapLimits, OffsetCheckpoint};
use std::collections::BTreeSet;

use super::{Broker, BrokerOutput, LOAD_BACKOFF, LoadFor, Timer};
use crate::config::billionths;
use crate::event::Event;
use crate::replica::{Partition, PartitionId};
use crate::view::CleaningView;

#[derive(Clone, Debug, Default)]
pub(crate) struct Cleaner {
    /// The offset up to which each log is clean.
    checkpoint: OffsetCheckpoint,
    round: Option<Round>,
    /// Whether the timer is set or a round is running.
    is_scheduled: bool,
    /// Logs that cannot be cleaned.
    uncleanable: BTreeSet<PartitionId>,
    /// Loads that wait until the cleaned segments have replaced the old ones. Meanwhile the files may be old or new.
    deferred_loads: Vec<LoadFor>,
    /// The number of the last store call. Replies to earlier calls belong to abandoned rounds.
    last_call: u64,
}

#[derive(Clone, Debug)]
struct Round {
    id: PartitionId,
    cleaning: Cleaning,
    waits_for: WaitsFor,
    /// The number of bytes that the cleaner may still read in this tick.
    budget: u64,
}

#[derive(Clone, Debug)]
enum WaitsFor {
    Tick,
    Load(ReadRange),
    Store,
}

/// How many bytes the cleaner reads in one tick.
const BYTES_PER_TICK: u64 = 1 << 20;
/// The shortest time between two ticks.
const MIN_TICK_INTERVAL: Duration = Duration::from_millis(1);

impl Cleaner {
    pub fn new(checkpoint: OffsetCheckpoint) -> Self {
        Self { checkpoint, ..Self::default() }
    }

    /// The directory of the log whose segments are being replaced.
    fn swapping_directory<'a>(&self, broker: &'a Broker) -> Option<&'a FileName> {
        let round = self.round.as_ref().filter(|round| round.cleaning.is_swapping())?;
        Some(broker.replicas.get(round.id)?.log.directory())
    }
}

impl Broker {
    /// Schedules the cleaner unless it is scheduled already. Called when a compacted log exists.
    pub(super) fn wake_cleaner(&mut self) {
        if !self.cleaner.is_scheduled && self.settings.flag("log.cleaner.enable") {
            self.cleaner.is_scheduled = true;
            let backoff = self.settings.millis("log.cleaner.backoff.ms").max(MIN_TICK_INTERVAL);
            self.set_timer(self.now + backoff, Timer::Cleaner);
        }
    }

    /// Runs one tick: continues the round, or starts one if a log is dirty enough.
    pub(super) fn clean(&mut self) {
        if let Some(round) = &mut self.cleaner.round {
            if matches!(round.waits_for, WaitsFor::Tick) {
                round.budget = BYTES_PER_TICK;
                self.continue_cleaning();
            }
            return;
        }
        self.cleaner.is_scheduled = false;
        let Some((id, range)) = self.dirtiest_log() else {
            if self.maintain_compacted() {
                self.wake_cleaner();
            }
            return;
        };
        self.cleaner.is_scheduled = true;
        let limits = MapLimits {
            bytes: self.settings.long("log.cleaner.dedupe.buffer.size").max(0) as u64,
            load_factor: billionths(self.settings.double("log.cleaner.io.buffer.load.factor")),
        };
        let wall = self.wall;
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        let cleaning = partition.log.begin_cleaning(range, limits, wall);
        let topic = partition.topic.clone();
        self.cleaner.round = Some(Round { id, cleaning, waits_for: WaitsFor::Tick, budget: BYTES_PER_TICK });
        self.emit(|| Event::CleaningBegan { topic, partition: id.partition, range });
        self.continue_cleaning();
    }

    /// The log with the highest dirty ratio, if the ratio exceeds the log's limit.
    fn dirtiest_log(&self) -> Option<(PartitionId, CleanableRange)> {
        let mut dirtiest_log: Option<(PartitionId, CleanableRange)> = None;
        for partition in self.replicas.iter() {
            // Merged segments would hide a gap, and without a transaction marker the wrong records would be removed.
            let awaits_repair = partition.is_replicated && partition.log.damaged_from().is_some();
            if awaits_repair || self.cleaner.uncleanable.contains(&partition.id) {
                continue;
            }
            let cleaned_to = self.cleaner.checkpoint.get(partition.log.directory().base_name());
            let Some(range) = partition.log.cleanable_range(cleaned_to, self.wall) else { continue };
            let is_dirtier = dirtiest_log.is_none_or(|(_, other)| range.is_dirtier_than(&other));
            if is_dirtier && range.needs_cleaning(partition.log.config().min_cleanable_dirty_ratio) {
                dirtiest_log = Some((partition.id, range));
            }
        }
        dirtiest_log
    }

    /// The dirty ratio of a compacted log. During a round, the ratio at the start of the round.
    pub fn cleaning_view(&self, partition: &Partition) -> Option<CleaningView> {
        if let Some(round) = self.cleaner.round.as_ref().filter(|round| round.id == partition.id) {
            return Some(CleaningView { range: *round.cleaning.range(), is_in_progress: true });
        }
        let cleaned_to = self.cleaner.checkpoint.get(partition.log.directory().base_name());
        let range = partition.log.cleanable_range(cleaned_to, self.wall)?;
        Some(CleaningView { range, is_in_progress: false })
    }

    fn continue_cleaning(&mut self) {
        let Some(mut round) = self.cleaner.round.take() else { return };
        let Some(partition) = self.replicas.get_mut_in_memory(round.id) else { return self.schedule_cleaner_tick(0) };
        match round.cleaning.step(&mut partition.log, &mut round.budget) {
            Ok(CleanStep::Load(range)) => {
                round.waits_for = WaitsFor::Load(range.clone());
                self.cleaner.round = Some(round);
                self.cleaner.last_call += 1;
                self.load(LoadFor::Cleaner { call: self.cleaner.last_call }, vec![range]);
            }
            Ok(CleanStep::Store(ops)) => {
                round.waits_for = WaitsFor::Store;
                self.cleaner.round = Some(round);
                self.cleaner.last_call += 1;
                self.outputs.push_back(BrokerOutput::Clean { ops, call: self.cleaner.last_call });
            }
            Ok(CleanStep::Pause) => {
                self.cleaner.round = Some(round);
                self.schedule_cleaner_tick(BYTES_PER_TICK);
            }
            Ok(CleanStep::Done(cleaned)) => self.finish_cleaning(round.id, cleaned),
            Err(error) => {
                self.cleaner.uncleanable.insert(round.id);
                if error.is_file_damaged {
                    self.handle_unreadable_batch(round.id, error.segment);
                }
                let reason = format!("{} at byte {} of segment {}", error.problem, error.position, error.segment);
                self.abandon_cleaning(round, &reason);
                self.schedule_cleaner_tick(0);
            }
        }
    }

    fn finish_cleaning(&mut self, id: PartitionId, cleaned: Cleaned) {
        let Some(partition) = self.replicas.get(id) else { return self.schedule_cleaner_tick(0) };
        let topic = partition.topic.clone();
        let name = partition.log.directory().base_name().to_owned();
        if self.cleaner.checkpoint.set(&name, Some(cleaned.to)) {
            self.write_cleaner_checkpoint();
        }
        self.schedule_deletion(id);
        self.emit(|| Event::LogCleaned { topic, partition: id.partition, cleaned });
        self.schedule_cleaner_tick(BYTES_PER_TICK);
    }

    fn abandon_cleaning(&mut self, round: Round, error: &str) {
        if let Some(partition) = self.replicas.get_mut_in_memory(round.id) {
            let ops = round.cleaning.abandon(&mut partition.log);
            let directory = partition.log.directory().clone();
            self.outputs.extend(ops.into_iter().map(BrokerOutput::Store));
            self.log_line(format!("{directory} cannot be cleaned: {error}"));
        }
    }

    /// Schedules the next tick after `bytes` were read, so that the cleaner obeys
    /// `log.cleaner.io.max.bytes.per.second`.
    fn schedule_cleaner_tick(&mut self, bytes: u64) {
        let rate = (self.settings.double("log.cleaner.io.max.bytes.per.second") as u64).max(1);
        let pause = Duration::from_millis(bytes.saturating_mul(1000) / rate);
        self.set_timer(self.now + pause.max(MIN_TICK_INTERVAL), Timer::Cleaner);
    }

    pub(super) fn handle_cleaner_load(&mut self, call: u64, result: Result<Vec<Bytes>, String>) {
        let Some(mut round) = self.cleaner.round.take_if(|_| call == self.cleaner.last_call) else { return };
        let WaitsFor::Load(range) = std::mem::replace(&mut round.waits_for, WaitsFor::Tick) else { return };
        match result.map(|bytes| bytes.into_iter().next()) {
            Ok(bytes) => {
                round.cleaning.add_loaded(&range, bytes.unwrap_or_default());
                self.cleaner.round = Some(round);
                self.continue_cleaning();
            }
            Err(error) => {
                self.abandon_cleaning(round, &error);
                self.set_timer(self.now + LOAD_BACKOFF, Timer::Cleaner);
            }
        }
    }

    /// Handles a completed write.
    pub fn handle_cleaner_write(&mut self, call: u64) {
        let wall = self.wall;
        let is_current = call == self.cleaner.last_call;
        let Some(round) = self.cleaner.round.as_mut().filter(|_| is_current) else { return };
        round.waits_for = WaitsFor::Tick;
        if let Some(partition) = self.replicas.get_mut_in_memory(round.id) {
            round.cleaning.handle_stored(&mut partition.log, wall);
        }
        self.release_deferred_loads();
        self.continue_cleaning();
    }

    /// Whether a load has to wait because the segments of its log are being replaced.
    pub(super) fn must_defer_load(&self, purpose: &LoadFor, reads: &[ReadRange]) -> bool {
        let swapping_directory = self.cleaner.swapping_directory(self);
        !matches!(purpose, LoadFor::Cleaner { .. })
            && swapping_directory.is_some_and(|directory| reads.iter().any(|range| range.file.is_below(directory)))
    }

    pub(super) fn defer_load(&mut self, purpose: LoadFor) {
        self.cleaner.deferred_loads.push(purpose);
    }

    /// Completes the deferred loads with no data. Their requests then load from the new files.
    fn release_deferred_loads(&mut self) {
        if self.cleaner.swapping_directory(self).is_none() {
            for purpose in std::mem::take(&mut self.cleaner.deferred_loads) {
                self.handle_load(purpose, Ok(Vec::new()));
            }
        }
    }

    /// Removes the cleaner's state of a partition that is new or deleted.
    pub(super) fn reset_cleaning(&mut self, id: PartitionId, directory: &FileName) {
        self.truncate_cleaning(id, directory, 0);
    }

    /// Abandons the round of a partition whose segments from `offset` on are about to change.
    pub(super) fn truncate_cleaning(&mut self, id: PartitionId, directory: &FileName, offset: i64) {
        self.cleaner.uncleanable.remove(&id);
        if self.cleaner.round.take_if(|round| round.id == id).is_some() {
            self.schedule_cleaner_tick(0);
        }
        let cleaned_to = self.cleaned_to(directory.base_name()).min(offset);
        if self.cleaner.checkpoint.set(directory.base_name(), (cleaned_to > 0).then_some(cleaned_to)) {
            self.write_cleaner_checkpoint();
        }
        self.release_deferred_loads();
    }

    /// The offset up to which the log in this directory has been compacted.
    pub(super) fn cleaned_to(&self, name: &str) -> i64 {
        self.cleaner.checkpoint.get(name).unwrap_or(0)
    }

    fn write_cleaner_checkpoint(&mut self) {
        let file = self.node.directory.join(CLEANER_OFFSET_CHECKPOINT);
        let op = StoreOp::Replace { file, bytes: self.cleaner.checkpoint.encode() };
        self.outputs.push_back(BrokerOutput::Store(op));
    }

    /// Runs retention for compacted logs. As in Kafka this happens more often than for other logs. Returns whether
    /// there are any.
    fn maintain_compacted(&mut self) -> bool {
        let is_compacted = |partition: &&Partition| partition.log.config().cleanup_policy.compact;
        let ids: Vec<PartitionId> = self.replicas.iter().filter(is_compacted).map(|partition| partition.id).collect();
        for &id in &ids {
            self.maintain_partition(id);
        }
        !ids.is_empty()
    }
}
