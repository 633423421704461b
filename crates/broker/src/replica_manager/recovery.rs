//! Opens logs: new ones, those that existed at the start, and those that are truncated.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use shore_log::storage::{FileEntry, FileName, StoreOp};
use shore_log::{Expected, Log, LogConfig, METADATA_FILE, Recovery, SetAside};

use super::ReplicaManager;
use super::repair::{
    is_last_leader, is_of_unknown_topic, is_relied_on, log_and_store_damage, missing_offsets, untrusted_batches,
};
use super::strays::move_to_stray_directory;
use crate::env::{BrokerOutput, Env, LoadFor, Notice, Timer};
use crate::event::Event;
use crate::replica::{Partition, PartitionId, directory_name};

/// How many logs are recovered at a time. An intact log loads about a megabyte at once.
const MAX_RECOVERIES: usize = 64;

/// No more logs are added to a load of this size.
const MAX_RECOVERY_BYTES: u64 = 64 << 20;

/// A log that is closed, and will be opened again without the records outside `offsets`.
#[derive(Clone, Debug)]
pub(super) struct Reopening {
    offsets: Range<i64>,
    /// The segments of a damaged log that must become kept files first.
    set_aside: Option<SetAside>,
    /// The leader lacks committed records, so this replica may have their last copy.
    removes_committed_records: bool,
    /// The base offset of the first segment. If that segment is missing later, another program has deleted it.
    first_segment: Option<i64>,
}

impl ReplicaManager {
    /// Creates a partition, or starts to recover it from its files. Returns whether the partition is open.
    pub(super) fn open(&mut self, env: &mut Env, id: PartitionId, topic: &Arc<str>, config: LogConfig) -> bool {
        let name = directory_name(topic, id.partition);
        let dir = env.directory_of(topic, id.partition);
        let was_closed = env.registration.clean_epoch >= 0 && !env.is_running();
        let high_watermark = self.replicas.recorded_high_watermark(&name);
        let files = self.directories.unopened.remove(&name);
        // A directory that existed at the shutdown and is gone is as damaged as one without its segments.
        let has_followers = env.metadata.partition(id.topic, id.partition).is_some_and(|it| it.replicas.len() > 1);
        let has_existed = high_watermark > 0 || (has_followers && is_relied_on(env, id));
        let has_vanished = was_closed && has_existed && files.is_none();
        let cleaned_to = self.cleaner.cleaned_to(&name);
        let expected = Expected { was_closed, has_vanished, high_watermark, cleaned_to, first_segment: None };
        match files.or(has_vanished.then(Vec::new)) {
            None => {
                self.cleaner.reset_partition(env, &self.replicas, id, &dir);
                let mut partition = Partition::create(topic.clone(), id, dir, config, env.wall);
                let is_old_topic = high_watermark > 0 || self.directories.topic_ids.get(topic) == Some(&id.topic);
                partition.lost_high_watermark = (is_old_topic && !env.is_running()).then_some(high_watermark);
                self.replicas.insert(partition);
                true
            }
            Some(files) => {
                let start_offset = self.replicas.recorded_start_offset(&name);
                self.opening
                    .insert(id, Recovery::start(dir, config, start_offset, &files, env.wall).expecting(expected));
                false
            }
        }
    }

    /// Loads what the recoveries need next, and finishes those that are done.
    pub fn recover(&mut self, env: &mut Env) {
        while !self.is_recovering && !self.opening.is_empty() {
            // The number of reads of each partition, in the order of `reads`.
            let mut counts = Vec::new();
            let mut reads = Vec::new();
            let mut bytes = 0;
            for id in self.opening.keys().copied().take(MAX_RECOVERIES).collect::<Vec<_>>() {
                if bytes >= MAX_RECOVERY_BYTES {
                    break;
                }
                bytes += self.opening[&id].next_batch_bytes();
                let mut next_reads = self.opening[&id].next_reads();
                if next_reads.is_empty() {
                    self.finish_recovery(env, id);
                } else {
                    counts.push((id, next_reads.len()));
                    reads.append(&mut next_reads);
                }
            }
            if !reads.is_empty() {
                self.is_recovering = true;
                self.load(env, LoadFor::Recovery(counts), reads);
            }
        }
    }

    pub fn handle_recovery_load(&mut self, env: &mut Env, counts: Vec<(PartitionId, usize)>, bytes: Vec<Bytes>) {
        self.is_recovering = false;
        let mut bytes = bytes.into_iter();
        for (id, count) in counts {
            let loaded = bytes.by_ref().take(count).collect();
            if let Some(recovery) = self.opening.get_mut(&id) {
                recovery.add_loaded(loaded);
            }
        }
        self.recover(env);
        if self.opening.is_empty() {
            env.notify(Notice::RecoveryFinished);
        }
    }

    /// Schedules another attempt after the files could not be read.
    pub fn handle_recovery_failure(&mut self, env: &mut Env, error: &str) {
        self.is_recovering = false;
        env.log_line(format!("cannot open partitions, retrying: {error}"));
        env.set_timer(env.now + env.settings.interval("broker.heartbeat.interval.ms"), Timer::Recovery);
    }

    fn finish_recovery(&mut self, env: &mut Env, id: PartitionId) {
        let Some(recovery) = self.opening.remove(&id) else { return };
        let Some(topic) = env.metadata.topics.get(&id.topic) else { return };
        let name = topic.name.clone();
        let is_truncation = recovery.is_truncation();
        let is_new_directory = recovery.has_vanished();
        let (mut log, report) = recovery.finish();
        if report.kept_damaged_bytes || (report.truncated_bytes > 0 && !is_truncation) {
            let directory = log.directory();
            let bytes = report.truncated_bytes;
            let kept = report.kept_damaged_bytes.then_some("; the files that end with .damaged have these bytes");
            env.log_line(format!(
                "{directory}: removed {bytes} bytes of an incomplete or damaged write{}",
                kept.unwrap_or_default()
            ));
        }
        if let Some(offset) = report.ignored_start_offset {
            let directory = log.directory();
            env.log_line(format!(
                "{directory}: ignoring the checkpointed start offset {offset}: leader-epoch-checkpoint contradicts it"
            ));
        }
        if let Some(offset) = report.corrected_epoch {
            let directory = log.directory();
            env.log_line(format!(
                "{directory}: the batch at offset {offset} has a wrong leader epoch, which reads will correct"
            ));
        }
        if report.has_rebuilt_epochs {
            env.log_line(format!(
                "{}: rebuilt leader-epoch-checkpoint, because the batches contradict it",
                log.directory()
            ));
        }
        if !is_new_directory && self.is_foreign_log(env, id, &name, &log) {
            self.remove_foreign_log(env, id, &log);
            if !self.open(env, id, &name, log.config().clone()) {
                return;
            }
        } else {
            let high_watermark = self.replicas.recorded_high_watermark(log.directory().base_name());
            let gaps = log.gaps().iter().map(missing_offsets);
            let batch = report
                .damaged_batch
                .map(|offset| format!("the batch at offset {offset} is incomplete or has a wrong checksum or header"));
            let mut problems: Vec<String> =
                gaps.chain(batch).chain(report.untrusted_from.map(untrusted_batches)).collect();
            if is_of_unknown_topic(env, id, &log) {
                log.mark_untrusted(log.start_offset());
                problems.push(format!("{METADATA_FILE} is missing, so the records may belong to a deleted topic"));
            } else if log.topic_id().is_none() {
                log.set_topic_id(id.topic);
            }
            self.replicas.insert(Partition::recovered(name.clone(), id, log, high_watermark));
            if !problems.is_empty() {
                log_and_store_damage(env, &self.replicas, id, &problems);
            }
            self.repairs.check_epochs(env, &mut self.replicas, id);
        }
        if self.replicas.get(id).is_some_and(|partition| partition.log.config().cleanup_policy.compact) {
            self.cleaner.schedule(env);
        }
        self.lead_or_follow(env, id, env.min_insync_replicas(&name));
    }

    /// Whether a recovered log belongs to another topic with the same name.
    fn is_foreign_log(&self, env: &Env, id: PartitionId, topic: &str, log: &Log) -> bool {
        match log.topic_id() {
            Some(found) => found != id.topic,
            // A repair will replace the log.
            None if is_of_unknown_topic(env, id, log) => false,
            // A power loss can take `partition.metadata`, but not the topic's record in the metadata log.
            None => self.directories.topic_ids.get(topic).is_some_and(|known| *known != id.topic),
        }
    }

    /// Removes the directory of a log that seems to belong to another topic. Unless the log has the id of a deleted
    /// topic, `partition.metadata` may just be damaged, so the segments first move to a stray directory.
    fn remove_foreign_log(&mut self, env: &mut Env, id: PartitionId, log: &Log) {
        let directory = log.directory().clone();
        let is_deleted = log.topic_id().is_some_and(|found| self.directories.deleted_topics.contains(&found));
        let may_be_current = log.topic_id().is_some() && !is_deleted;
        self.forget_foreign_offsets(env, id, &directory, may_be_current);
        if !is_deleted && (log.size_bytes() > 0 || log.has_kept_files()) {
            let segments = log.segments().map(|segment| directory.join(&format!("{:020}.log", segment.base_offset)));
            let files = segments.chain(log.kept_files().cloned()).collect();
            let stray = move_to_stray_directory(env, &directory, id.topic, files);
            let problem = match log.topic_id() {
                Some(found) => format!("has the unknown topic id {found}"),
                None => "is missing, and the directory is older than its topic".to_owned(),
            };
            env.log_line(format!(
                "{directory}/partition.metadata {problem}, so the segments are now in {stray}; \
                 delete them, or read their records with `dump-log --print-data-log`"
            ));
        }
        env.store([StoreOp::DeleteDirectory { directory }]);
    }

    /// Removes the checkpointed offsets of a foreign log. Checkpoints have names instead of topic ids, so these offsets
    /// may belong to the other topic.
    fn forget_foreign_offsets(&mut self, env: &mut Env, id: PartitionId, directory: &FileName, may_be_current: bool) {
        let high_watermark = self.replicas.recorded_high_watermark(directory.base_name());
        self.replicas.forget_checkpoints(directory.base_name());
        self.cleaner.reset_partition(env, &self.replicas, id, directory);
        if may_be_current && (is_relied_on(env, id) || is_last_leader(env, id)) {
            // If only `partition.metadata` was damaged, this offset shows that the replica has lost records.
            self.replicas.record_high_watermark(directory.base_name(), Some(high_watermark));
        }
    }

    /// Closes a log, and opens it again without the records outside `offsets`.
    pub(super) fn reopen(&mut self, env: &mut Env, id: PartitionId, offsets: Range<i64>, set_aside: Option<SetAside>) {
        let Some(partition) = self.replicas.remove(id) else { return };
        let directory = partition.log.directory().clone();
        let log = &partition.log;
        let is_repair = log.damaged_from().is_some();
        let removes_committed_records = !is_repair && offsets.end.max(log.start_offset()) < log.high_watermark();
        env.log_line(match offsets.end {
            i64::MAX => format!("{directory}: starting again at offset {}, like the leader's log", offsets.start),
            end if set_aside.is_some() => format!(
                "{directory}: truncating {} to {end}; the segments stay in files that end with .repair until their \
                 records are fetched again",
                partition.log.end_offset()
            ),
            end if removes_committed_records => format!(
                "{directory}: truncating {} to {end}, although the offsets before {} were committed; the removed records \
                 stay in files that end with .truncated until you delete them",
                log.end_offset(),
                log.high_watermark()
            ),
            end => format!("{directory}: truncating {} to {}", partition.log.end_offset(), end.max(offsets.start)),
        });
        self.replicas
            .record_high_watermark(directory.base_name(), Some(partition.log.high_watermark().min(offsets.end)));
        env.emit(|| Event::Truncated {
            topic: partition.topic.clone(),
            partition: id.partition,
            to: offsets.end.max(offsets.start),
            end: partition.log.end_offset(),
            epochs: partition.log.epochs().to_vec(),
        });
        let last_segment = log.segments().take_while(|segment| segment.base_offset <= offsets.end).last();
        self.cleaner.handle_truncation(
            env,
            &self.replicas,
            id,
            &directory,
            last_segment.map_or(0, |segment| segment.base_offset),
        );
        let first_segment = log.segments().next().map(|segment| segment.base_offset);
        self.reopening.insert(id, Reopening { offsets, set_aside, removes_committed_records, first_segment });
        env.output(BrokerOutput::List { id, directory });
    }

    /// The store has listed the files of a log that is being truncated.
    pub(crate) fn handle_listing(&mut self, env: &mut Env, id: PartitionId, files: Result<Vec<FileEntry>, String>) {
        let Some(topic) = env.metadata.topics.get(&id.topic) else { return };
        let name = topic.name.clone();
        let directory = env.directory_of(&name, id.partition);
        let Some(reopening) = self.reopening.get_mut(&id) else { return };
        let files = match files {
            Ok(files) => files,
            Err(error) => return self.handle_recovery_failure(env, &error),
        };
        if let Some(set_aside) = reopening.set_aside.take() {
            env.store(set_aside.ops(&directory, &files));
            env.output(BrokerOutput::List { id, directory });
            return;
        }
        let Reopening { offsets, removes_committed_records, first_segment, .. } = reopening.clone();
        let truncate = if removes_committed_records { Recovery::truncate_and_keep } else { Recovery::truncate };
        self.reopening.remove(&id);
        // If the scan finds damage before the high watermark, the replica must not pass as complete.
        let high_watermark = self.replicas.recorded_high_watermark(directory.base_name());
        let cleaned_to = self.cleaner.cleaned_to(directory.base_name());
        let expected = Expected { high_watermark, cleaned_to, first_segment, ..Expected::default() };
        let recovery = truncate(directory, env.log_config(&name), offsets, &files, env.wall);
        self.opening.insert(id, recovery.expecting(expected));
        self.recover(env);
    }

    /// Lists the files of truncated logs again, after the store has failed.
    pub fn retry_reopening(&self, env: &mut Env) {
        for &id in self.reopening.keys() {
            if let Some(topic) = env.metadata.topics.get(&id.topic) {
                let directory = env.directory_of(&topic.name, id.partition);
                env.output(BrokerOutput::List { id, directory });
            }
        }
    }
}
