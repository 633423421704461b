//! The log cleaner. It cleans one log at a time, the dirtiest first, with a limited number of bytes per tick.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::Duration;
use shore_log::storage::{FileName, ReadRange, StoreOp};
use shore_log::{CLEANER_OFFSET_CHECKPOINT, CleanStep, CleanableRange, Cleaned, Cleaning, MapLimits, OffsetCheckpoint};

use super::repair::Repairs;
use super::replicas::Replicas;
use super::retention::{maintain_partition, schedule_deletion};
use crate::config::billionths;
use crate::env::{BrokerOutput, Env, LOAD_BACKOFF, LoadFor, Notice, Timer};
use crate::event::Event;
use crate::replica::{Partition, PartitionId};

/// How many bytes the cleaner reads in one tick.
const BYTES_PER_TICK: u64 = 1 << 20;
/// The shortest time between two ticks.
const MIN_TICK_INTERVAL: Duration = Duration::from_millis(1);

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

/// What the log cleaner would clean in a compacted log, or is cleaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CleaningView {
    pub range: CleanableRange,
    pub is_in_progress: bool,
}

impl Cleaner {
    pub fn new(checkpoint: OffsetCheckpoint) -> Self {
        Self { checkpoint, ..Self::default() }
    }

    /// Schedules the cleaner unless it is scheduled already. Called when a compacted log exists.
    pub(super) fn schedule(&mut self, env: &mut Env) {
        if !self.is_scheduled && env.settings.flag("log.cleaner.enable") {
            self.is_scheduled = true;
            let backoff = env.settings.millis("log.cleaner.backoff.ms").max(MIN_TICK_INTERVAL);
            env.set_timer(env.now + backoff, Timer::Cleaner);
        }
    }

    /// Runs one tick: continues the round, or starts one if a log is dirty enough.
    pub fn clean(&mut self, env: &mut Env, replicas: &mut Replicas, repairs: &mut Repairs) {
        if let Some(round) = &mut self.round {
            if matches!(round.waits_for, WaitsFor::Tick) {
                round.budget = BYTES_PER_TICK;
                self.continue_round(env, replicas, repairs);
            }
            return;
        }
        self.is_scheduled = false;
        let Some((id, range)) = self.dirtiest_log(env, replicas) else {
            if maintain_compacted(env, replicas) {
                self.schedule(env);
            }
            return;
        };
        self.is_scheduled = true;
        let limits = MapLimits {
            bytes: env.settings.long("log.cleaner.dedupe.buffer.size").max(0) as u64,
            load_factor: billionths(env.settings.double("log.cleaner.io.buffer.load.factor")),
        };
        let Some(partition) = replicas.get_mut_in_memory(id) else { return };
        let cleaning = partition.log.begin_cleaning(range, limits, env.wall);
        let topic = partition.topic.clone();
        self.round = Some(Round { id, cleaning, waits_for: WaitsFor::Tick, budget: BYTES_PER_TICK });
        env.emit(|| Event::CleaningBegan { topic, partition: id.partition, range });
        self.continue_round(env, replicas, repairs);
    }

    /// The log with the highest dirty ratio among the logs that need cleaning.
    fn dirtiest_log(&self, env: &Env, replicas: &Replicas) -> Option<(PartitionId, CleanableRange)> {
        let mut dirtiest_log: Option<(PartitionId, CleanableRange)> = None;
        for partition in replicas.iter() {
            // Merged segments would hide a gap, and without a transaction marker the wrong records would be removed.
            let awaits_repair = partition.is_replicated && partition.log.damaged_from().is_some();
            if awaits_repair || self.uncleanable.contains(&partition.id) {
                continue;
            }
            let cleaned_to = self.checkpoint.get(partition.log.directory().base_name());
            let Some(range) = partition.log.cleanable_range(cleaned_to, env.wall) else { continue };
            let is_dirtier = dirtiest_log.is_none_or(|(_, other)| range.is_dirtier_than(&other));
            if is_dirtier && range.needs_cleaning(partition.log.config().min_cleanable_dirty_ratio) {
                dirtiest_log = Some((partition.id, range));
            }
        }
        dirtiest_log
    }

    /// The cleanable range of a compacted log. During a round, the range at the start of the round.
    pub fn view(&self, env: &Env, partition: &Partition) -> Option<CleaningView> {
        if let Some(round) = self.round.as_ref().filter(|round| round.id == partition.id) {
            return Some(CleaningView { range: *round.cleaning.range(), is_in_progress: true });
        }
        let cleaned_to = self.checkpoint.get(partition.log.directory().base_name());
        let range = partition.log.cleanable_range(cleaned_to, env.wall)?;
        Some(CleaningView { range, is_in_progress: false })
    }

    pub fn continue_round(&mut self, env: &mut Env, replicas: &mut Replicas, repairs: &mut Repairs) {
        let Some(mut round) = self.round.take() else { return };
        let Some(partition) = replicas.get_mut_in_memory(round.id) else { return schedule_tick(env, 0) };
        match round.cleaning.step(&mut partition.log, &mut round.budget) {
            Ok(CleanStep::Load(range)) => {
                round.waits_for = WaitsFor::Load(range.clone());
                self.round = Some(round);
                self.last_call += 1;
                env.output(BrokerOutput::Load {
                    purpose: LoadFor::Cleaner { call: self.last_call },
                    reads: vec![range],
                });
            }
            Ok(CleanStep::Store(ops)) => {
                round.waits_for = WaitsFor::Store;
                self.round = Some(round);
                self.last_call += 1;
                env.output(BrokerOutput::Clean { ops, call: self.last_call });
            }
            Ok(CleanStep::Pause) => {
                self.round = Some(round);
                schedule_tick(env, BYTES_PER_TICK);
            }
            Ok(CleanStep::Done(cleaned)) => self.finish_round(env, replicas, round.id, cleaned),
            Err(error) => {
                self.uncleanable.insert(round.id);
                if error.is_file_damaged {
                    repairs.handle_unreadable_batch(env, replicas, round.id, error.segment);
                }
                let reason = format!("{} at byte {} of segment {}", error.problem, error.position, error.segment);
                abandon_round(env, replicas, round, &reason);
                schedule_tick(env, 0);
            }
        }
    }

    fn finish_round(&mut self, env: &mut Env, replicas: &mut Replicas, id: PartitionId, cleaned: Cleaned) {
        let Some(partition) = replicas.get(id) else { return schedule_tick(env, 0) };
        let topic = partition.topic.clone();
        let name = partition.log.directory().base_name().to_owned();
        if self.checkpoint.set(&name, Some(cleaned.to)) {
            self.write_checkpoint(env);
        }
        schedule_deletion(env, replicas, id);
        env.emit(|| Event::LogCleaned { topic, partition: id.partition, cleaned });
        schedule_tick(env, BYTES_PER_TICK);
    }

    pub(crate) fn handle_load(
        &mut self,
        env: &mut Env,
        replicas: &mut Replicas,
        repairs: &mut Repairs,
        call: u64,
        result: Result<Vec<Bytes>, String>,
    ) {
        let Some(mut round) = self.round.take_if(|_| call == self.last_call) else { return };
        let WaitsFor::Load(range) = std::mem::replace(&mut round.waits_for, WaitsFor::Tick) else { return };
        match result.map(|bytes| bytes.into_iter().next()) {
            Ok(bytes) => {
                round.cleaning.add_loaded(&range, bytes.unwrap_or_default());
                self.round = Some(round);
                self.continue_round(env, replicas, repairs);
            }
            Err(error) => {
                abandon_round(env, replicas, round, &error);
                env.set_timer(env.now + LOAD_BACKOFF, Timer::Cleaner);
            }
        }
    }

    /// Handles a completed write. Returns whether [`Self::continue_round`] must follow.
    pub fn handle_write(&mut self, env: &mut Env, replicas: &mut Replicas, call: u64) -> bool {
        let is_current = call == self.last_call;
        let Some(round) = self.round.as_mut().filter(|_| is_current) else { return false };
        round.waits_for = WaitsFor::Tick;
        if let Some(partition) = replicas.get_mut_in_memory(round.id) {
            round.cleaning.handle_stored(&mut partition.log, env.wall);
        }
        self.release_deferred_loads(env, replicas);
        true
    }

    /// Whether a load has to wait because the segments of its log are being replaced.
    pub(super) fn must_defer_load(&self, replicas: &Replicas, reads: &[ReadRange]) -> bool {
        self.swapping_directory(replicas)
            .is_some_and(|directory| reads.iter().any(|range| range.file.is_below(&directory)))
    }

    /// The directory of the log whose segments are being replaced.
    fn swapping_directory(&self, replicas: &Replicas) -> Option<FileName> {
        let round = self.round.as_ref().filter(|round| round.cleaning.is_swapping())?;
        Some(replicas.get(round.id)?.log.directory().clone())
    }

    pub(super) fn defer_load(&mut self, purpose: LoadFor) {
        self.deferred_loads.push(purpose);
    }

    /// Completes the deferred loads with no data. Their requests then load from the new files.
    fn release_deferred_loads(&mut self, env: &mut Env, replicas: &Replicas) {
        if self.swapping_directory(replicas).is_none() {
            for purpose in std::mem::take(&mut self.deferred_loads) {
                env.notify(Notice::LoadOutdated(purpose));
            }
        }
    }

    /// Removes the cleaner's state of a partition that is new or deleted.
    pub(super) fn reset_partition(
        &mut self,
        env: &mut Env,
        replicas: &Replicas,
        id: PartitionId,
        directory: &FileName,
    ) {
        self.handle_truncation(env, replicas, id, directory, 0);
    }

    /// Abandons the round of a partition whose segments from `offset` on are about to change.
    pub(super) fn handle_truncation(
        &mut self,
        env: &mut Env,
        replicas: &Replicas,
        id: PartitionId,
        directory: &FileName,
        offset: i64,
    ) {
        self.uncleanable.remove(&id);
        if self.round.take_if(|round| round.id == id).is_some() {
            schedule_tick(env, 0);
        }
        let cleaned_to = self.cleaned_to(directory.base_name()).min(offset);
        if self.checkpoint.set(directory.base_name(), (cleaned_to > 0).then_some(cleaned_to)) {
            self.write_checkpoint(env);
        }
        self.release_deferred_loads(env, replicas);
    }

    /// The offset up to which the log in this directory has been compacted.
    pub(super) fn cleaned_to(&self, name: &str) -> i64 {
        self.checkpoint.get(name).unwrap_or(0)
    }

    fn write_checkpoint(&self, env: &mut Env) {
        let file = env.node.directory.join(CLEANER_OFFSET_CHECKPOINT);
        let op = StoreOp::Replace { file, bytes: self.checkpoint.encode() };
        env.store([op]);
    }
}

fn abandon_round(env: &mut Env, replicas: &mut Replicas, round: Round, error: &str) {
    if let Some(partition) = replicas.get_mut_in_memory(round.id) {
        let ops = round.cleaning.abandon(&mut partition.log);
        let directory = partition.log.directory();
        env.store(ops);
        env.log_line(format!("{directory} cannot be cleaned: {error}"));
    }
}

/// Schedules the next tick after `bytes` were read, so that the cleaner obeys
/// `log.cleaner.io.max.bytes.per.second`.
fn schedule_tick(env: &mut Env, bytes: u64) {
    let rate = (env.settings.double("log.cleaner.io.max.bytes.per.second") as u64).max(1);
    let pause = Duration::from_millis(bytes.saturating_mul(1000) / rate);
    env.set_timer(env.now + pause.max(MIN_TICK_INTERVAL), Timer::Cleaner);
}

/// Runs retention for compacted logs. As in Kafka, this happens more often than for other logs by default. Returns
/// whether the broker has any compacted logs.
fn maintain_compacted(env: &mut Env, replicas: &mut Replicas) -> bool {
    let is_compacted = |partition: &&Partition| partition.log.config().cleanup_policy.compact;
    let ids: Vec<PartitionId> = replicas.iter().filter(is_compacted).map(|partition| partition.id).collect();
    for &id in &ids {
        maintain_partition(env, replicas, id);
    }
    !ids.is_empty()
}
