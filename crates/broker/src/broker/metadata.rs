//! Applies the committed records of the metadata log: opens, configures, leads and deletes the partitions of this
//! broker.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::Uuid;
use shore_log::storage::{FileName, StoreOp};
use shore_log::{Expected, Log, LogConfig, METADATA_FILE, Recovery};
use shore_wire::error::ErrorCode;
use shore_wire::records::metadata::MetadataRecord;
use std::collections::BTreeSet;

use super::repair::{missing_offsets, untrusted_batches};
use super::{Broker, BrokerOutput, LoadFor, Parked, Timer};
use crate::config::alter::{BROKER, TOPIC};
use crate::config::{log_config, topic_config, topic_value};
use crate::event::Event;
use crate::image::MetadataImage;
use crate::quorum::{MetadataReplay, apply_batches};
use crate::replica::{Partition, PartitionId, Waiter, directory_name};

/// How many logs are recovered at a time. An intact log loads about a megabyte at once.
const MAX_RECOVERIES: usize = 64;

/// No more logs are added to a load of this size.
const MAX_RECOVERY_BYTES: u64 = 64 << 20;

impl Broker {
    /// Applies the next batches of the metadata log to the image, then updates the broker's partitions and configs.
    pub fn apply_metadata(&mut self, bytes: &[u8]) -> Result<(), String> {
        let mut changes = Changes::default();
        let end = apply_batches(Arc::make_mut(&mut self.image), bytes, |image, record| {
            for record in self.metadata_transaction.add(record) {
                changes.add(image, &record);
                image.apply(&record);
            }
        })?;
        self.image_end = end.unwrap_or(self.image_end);
        self.apply_changes(changes);
        Ok(())
    }

    /// Replaces the image by that of a snapshot, because the records up to it are gone.
    pub fn load_snapshot(&mut self, snapshot: &MetadataReplay) {
        let old = std::mem::replace(&mut self.image, Arc::new(snapshot.image.clone()));
        self.image_end = snapshot.next_offset;
        self.metadata_transaction = MetadataTransaction::default();
        // Topics are compared by id, because a name can belong to a new topic by now.
        let removed = old.topics.iter().filter(|(id, _)| !self.image.topics.contains_key(id));
        let created = self.image.topics.iter().filter(|(id, _)| !old.topics.contains_key(id));
        self.apply_changes(Changes {
            created: created.map(|(_, topic)| topic.name.to_string()).collect(),
            topics: BTreeSet::new(),
            removed: removed.map(|(&id, topic)| (id, topic.name.clone(), topic.partitions.len() as i32)).collect(),
            all_configs: true,
        });
    }

    fn apply_changes(&mut self, changes: Changes) {
        for (topic, name, partitions) in changes.removed {
            self.remove_topic(topic, &name, partitions);
        }
        if changes.all_configs {
            self.apply_image();
        } else {
            for topic in changes.topics {
                self.reconcile(topic);
            }
        }
        if !changes.created.is_empty() {
            self.creating.retain(|name| !changes.created.contains(name));
            self.resume_after_creation();
        }
        self.finish_deletions();
        self.continue_catching_up();
    }

    /// Applies the broker's dynamic configs, and opens and configures all partitions.
    pub(super) fn apply_image(&mut self) {
        self.settings = Arc::new(self.settings.with_dynamic(self.image.dynamic_configs(self.id())));
        let topics: Vec<Uuid> = self.image.topics.keys().copied().collect();
        for topic in topics {
            self.reconcile(topic);
        }
    }

    /// Opens, configures and leads the broker's partitions of a topic according to the metadata image.
    fn reconcile(&mut self, topic_id: Uuid) {
        let image = self.image.clone();
        let Some(topic) = image.topics.get(&topic_id).filter(|_| self.has_caught_up) else { return };
        let config = self.log_config(&topic.name);
        let is_new = self.replicas.of_topic(topic_id).next().is_none();
        let broker_id = self.id();
        let min_isr = self.min_insync_replicas(&topic.name);
        for record in &topic.partitions {
            let id = PartitionId { topic: topic_id, partition: record.partition };
            if !record.replicas.contains(&broker_id) {
                self.delete_partition(id, &topic.name);
                continue;
            }
            if self.opening.contains_key(&id) || self.reopening.contains_key(&id) {
                continue;
            }
            if self.replicas.get(id).is_none() && !self.open(id, &topic.name, config.clone()) {
                continue;
            }
            if self.replicas.get(id).is_some_and(|partition| *partition.log.config() != config) {
                self.replicas.get_mut(id).expect("the partition is open").log.set_config(config.clone());
            }
            self.lead_or_follow(id, min_isr);
        }
        self.recover();
        if config.cleanup_policy.compact {
            self.wake_cleaner();
        }
        if is_new && self.is_running() {
            let name = topic.name.clone();
            let partitions = topic.partitions.len() as i32;
            self.emit(|| Event::TopicCreated { topic: name, id: topic_id, partitions });
        }
    }

    /// Leads or follows a partition according to the metadata image. `min_isr` is the topic's `min.insync.replicas`.
    fn lead_or_follow(&mut self, id: PartitionId, min_isr: usize) {
        let image = self.image.clone();
        let now = self.now;
        let broker_id = self.id();
        let Some(record) = image.partition(id.topic, id.partition) else { return };
        let Some(partition) = self.replicas.get(id) else { return };
        let was_leader = partition.leadership().is_some();
        let is_new_epoch = record.leader_epoch > partition.leader_epoch;
        let is_replicated = record.replicas.len() > 1;
        // A new epoch changes the log's files.
        let partition = if is_new_epoch { self.replicas.get_mut(id) } else { self.replicas.get_mut_in_memory(id) };
        let partition = partition.expect("the partition is open");
        partition.min_isr = min_isr.min(record.replicas.len());
        partition.is_replicated = is_replicated;
        if record.leader >= 0 {
            partition.lost_high_watermark = None;
        }
        if record.leader == broker_id {
            partition.lead(record, now);
            if is_new_epoch {
                let start_offset = partition.log.start_offset();
                let high_watermark = partition.log.high_watermark();
                let topic = partition.topic.clone();
                let partition = id.partition;
                let leader_epoch = record.leader_epoch;
                self.emit(|| Event::BecameLeader { topic, partition, leader_epoch, start_offset, high_watermark });
                self.stop_following(id);
                self.start_leading(id, was_leader);
            }
            if is_replicated {
                self.schedule_isr_check();
                if is_new_epoch {
                    self.complete_follower_fetches(&record.replicas);
                }
            }
            self.advance_high_watermark(id, 0);
        } else if is_new_epoch || was_leader {
            let waiters = partition.follow(record);
            if was_leader {
                self.stop_leading(id);
            }
            self.fail_waiting_requests(id, waiters);
            self.start_following(id);
            self.log_waiting_election(id);
            if record.leader < 0 && is_replicated && self.is_running() {
                // The election may be waiting for this log's end, which the heartbeat reports.
                self.set_timer(now, Timer::Heartbeat);
            }
        }
        if is_replicated {
            self.schedule_high_watermarks();
        }
        self.check_replica(id);
    }

    /// Completes the waiting fetches of followers, so that their next ones include a new partition.
    fn complete_follower_fetches(&mut self, followers: &[i32]) {
        let is_follower_fetch =
            |parked: &Parked| matches!(parked, Parked::Fetch(fetch) if followers.contains(&fetch.follower()));
        let waiting = self.parked.iter().filter(|(_, parked)| is_follower_fetch(parked)).map(|(&request, _)| request);
        for request in waiting.collect::<Vec<_>>() {
            self.finish_fetch(request);
        }
    }

    /// Creates a partition, or starts to recover it from its files. Returns whether the partition is open.
    fn open(&mut self, id: PartitionId, topic: &Arc<str>, config: LogConfig) -> bool {
        let name = directory_name(topic, id.partition);
        let dir = self.directory_of(topic, id.partition);
        let was_closed = self.clean_epoch >= 0 && !self.is_running();
        let high_watermark = self.replicas.recorded_high_watermark(&name);
        let files = self.unopened.remove(&name);
        // A directory that existed at the shutdown and is gone is as damaged as one without its segments.
        let has_followers = self.image.partition(id.topic, id.partition).is_some_and(|it| it.replicas.len() > 1);
        let has_existed = high_watermark > 0 || (has_followers && self.is_relied_on(id));
        let has_vanished = was_closed && has_existed && files.is_none();
        let cleaned_to = self.cleaned_to(&name);
        let expected = Expected { was_closed, has_vanished, high_watermark, cleaned_to, first_segment: None };
        match files.or(has_vanished.then(Vec::new)) {
            None => {
                self.reset_cleaning(id, &dir);
                let mut partition = Partition::create(topic.clone(), id, dir, config, self.wall);
                let is_old_topic = high_watermark > 0 || self.topic_ids_at_start.get(topic) == Some(&id.topic);
                partition.lost_high_watermark = (is_old_topic && !self.is_running()).then_some(high_watermark);
                self.replicas.insert(partition);
                true
            }
            Some(files) => {
                let start_offset = self.replicas.recorded_start_offset(&name);
                self.opening
                    .insert(id, Recovery::start(dir, config, start_offset, &files, self.wall).expecting(expected));
                false
            }
        }
    }

    /// Loads what the recoveries need next, and finishes those that are done.
    pub(super) fn recover(&mut self) {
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
                    self.finish_recovery(id);
                } else {
                    counts.push((id, next_reads.len()));
                    reads.append(&mut next_reads);
                }
            }
            if !reads.is_empty() {
                self.is_recovering = true;
                self.load(LoadFor::Recovery(counts), reads);
            }
        }
    }

    pub fn handle_recovery_load(&mut self, counts: Vec<(PartitionId, usize)>, bytes: Vec<Bytes>) {
        self.is_recovering = false;
        let mut bytes = bytes.into_iter();
        for (id, count) in counts {
            let loaded = bytes.by_ref().take(count).collect();
            if let Some(recovery) = self.opening.get_mut(&id) {
                recovery.add_loaded(loaded);
            }
        }
        self.recover();
        if self.opening.is_empty() {
            self.continue_catching_up();
        }
    }

    /// Schedules another attempt after the files could not be read.
    pub fn handle_recovery_failure(&mut self, error: &str) {
        self.is_recovering = false;
        self.log_line(format!("cannot open partitions, retrying: {error}"));
        self.set_timer(self.now + self.settings.interval("broker.heartbeat.interval.ms"), Timer::Recovery);
    }

    fn finish_recovery(&mut self, id: PartitionId) {
        let Some(recovery) = self.opening.remove(&id) else { return };
        let Some(topic) = self.image.topics.get(&id.topic) else { return };
        let name = topic.name.clone();
        let is_truncation = recovery.is_truncation();
        let is_new_directory = recovery.has_vanished();
        let (mut log, report) = recovery.finish();
        if report.kept_damaged_bytes || (report.truncated_bytes > 0 && !is_truncation) {
            let directory = log.directory();
            let bytes = report.truncated_bytes;
            let kept = report.kept_damaged_bytes.then_some("; the files that end with .damaged have these bytes");
            self.log_line(format!(
                "{directory}: removed {bytes} bytes of an incomplete or damaged write{}",
                kept.unwrap_or_default()
            ));
        }
        if let Some(offset) = report.ignored_start_offset {
            let directory = log.directory();
            self.log_line(format!(
                "{directory}: ignoring the checkpointed start offset {offset}: leader-epoch-checkpoint contradicts it"
            ));
        }
        if let Some(offset) = report.corrected_epoch {
            let directory = log.directory();
            self.log_line(format!(
                "{directory}: the batch at offset {offset} has a wrong leader epoch, which reads will correct"
            ));
        }
        if report.has_rebuilt_epochs {
            self.log_line(format!(
                "{}: rebuilt leader-epoch-checkpoint, because the batches contradict it",
                log.directory()
            ));
        }
        if !is_new_directory && self.is_foreign_log(id, &name, &log) {
            self.remove_foreign_log(id, &log);
            if !self.open(id, &name, log.config().clone()) {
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
            if self.is_of_unknown_topic(id, &log) {
                log.mark_untrusted(log.start_offset());
                problems.push(format!("{METADATA_FILE} is missing, so the records may belong to a deleted topic"));
            } else if log.topic_id().is_none() {
                log.set_topic_id(id.topic);
            }
            self.replicas.insert(Partition::recovered(name.clone(), id, log, high_watermark));
            if !problems.is_empty() {
                self.log_and_store_damage(id, &problems);
            }
            self.check_epochs(id);
        }
        if self.replicas.get(id).is_some_and(|partition| partition.log.config().cleanup_policy.compact) {
            self.wake_cleaner();
        }
        self.lead_or_follow(id, self.min_insync_replicas(&name));
    }

    /// Whether a recovered log belongs to another topic with the same name.
    fn is_foreign_log(&self, id: PartitionId, topic: &str, log: &Log) -> bool {
        match log.topic_id() {
            Some(found) => found != id.topic,
            // A repair will replace it.
            None if self.is_of_unknown_topic(id, log) => false,
            // A power loss can take `partition.metadata`, but not the topic's record in the metadata log.
            None => self.topic_ids_at_start.get(topic).is_some_and(|known| *known != id.topic),
        }
    }

    /// Unless the log has the id of a deleted topic, `partition.metadata` may just be damaged, so the segments move to
    /// a directory that Apache Kafka would call stray.
    fn remove_foreign_log(&mut self, id: PartitionId, log: &Log) {
        let directory = log.directory().clone();
        let is_deleted = log.topic_id().is_some_and(|found| self.deleted_topics.contains(&found));
        let may_be_current = log.topic_id().is_some() && !is_deleted;
        self.forget_foreign_offsets(id, &directory, may_be_current);
        if !is_deleted && (log.size_bytes() > 0 || log.has_kept_files()) {
            let segments = log.segments().map(|segment| directory.join(&format!("{:020}.log", segment.base_offset)));
            let files = segments.chain(log.kept_files().cloned()).collect();
            let stray = self.move_to_stray_directory(&directory, id.topic, files);
            let problem = match log.topic_id() {
                Some(found) => format!("has the unknown topic id {found}"),
                None => "is missing, and the directory is older than its topic".to_owned(),
            };
            self.log_line(format!(
                "{directory}/partition.metadata {problem}, so the segments are now in {stray}; \
                 delete them, or read their records with `dump-log --print-data-log`"
            ));
        }
        self.outputs.push_back(BrokerOutput::Store(StoreOp::DeleteDirectory { directory }));
    }

    /// The checkpoints have names instead of topic ids, so their offsets may be those of the other topic.
    fn forget_foreign_offsets(&mut self, id: PartitionId, directory: &FileName, may_be_current: bool) {
        let high_watermark = self.replicas.recorded_high_watermark(directory.base_name());
        self.replicas.forget_checkpoints(directory.base_name());
        self.reset_cleaning(id, directory);
        if may_be_current && (self.is_relied_on(id) || self.is_last_leader(id)) {
            // If only `partition.metadata` was damaged, this offset shows that the replica has lost records.
            self.replicas.record_high_watermark(directory.base_name(), Some(high_watermark));
        }
    }

    fn remove_topic(&mut self, id: Uuid, name: &Arc<str>, partitions: i32) {
        if !self.has_caught_up
            && (0..partitions).any(|number| self.unopened.contains_key(&directory_name(name, number)))
        {
            self.deleted_topics.insert(id);
        }
        for partition in 0..partitions {
            self.delete_partition(PartitionId { topic: id, partition }, name);
        }
        self.remove_topic_from_coordinators(name, id);
        if self.is_running() {
            self.recent_deletions.add(name.clone(), self.now);
        }
        let topic = name.clone();
        self.emit(|| Event::TopicDeleted { topic, id });
    }

    /// Deletes this broker's replica, if it has one.
    fn delete_partition(&mut self, id: PartitionId, topic: &str) {
        let is_closed = self.opening.remove(&id).is_some() | self.reopening.remove(&id).is_some();
        if !is_closed && self.replicas.get(id).is_none() {
            return;
        }
        self.stop_following(id);
        if self.replicas.get(id).is_some_and(|partition| partition.leadership().is_some()) {
            self.stop_leading(id);
        }
        let directory = self.directory_of(topic, id.partition);
        let partition = self.replicas.remove(id);
        self.replicas.forget_checkpoints(directory.base_name());
        self.reset_cleaning(id, &directory);
        self.salvages.remove(&id);
        let is_reassigned = self.image.topics.contains_key(&id.topic);
        if let Some(partition) = partition.as_ref().filter(|_| is_reassigned) {
            self.rescue_files(&directory, id.topic, partition.log.irreplaceable_files());
        }
        self.outputs.push_back(BrokerOutput::Store(StoreOp::DeleteDirectory { directory }));
        if let Some(mut partition) = partition.map(Arc::unwrap_or_clone) {
            for request in partition.fetches.iter().copied().chain(self.follower_fetches_of(id)) {
                self.finish_fetch(request);
            }
            for waiter in partition.take_waiters() {
                self.fail_append(waiter, ErrorCode::NotLeaderOrFollower);
            }
        }
    }

    /// Fails the requests that wait for a partition, because another broker now leads it.
    fn fail_waiting_requests(&mut self, id: PartitionId, waiters: Vec<Waiter>) {
        let Some(partition) = self.replicas.get(id) else { return };
        let fetches: Vec<_> = partition.fetches.iter().copied().chain(self.follower_fetches_of(id)).collect();
        for request in fetches {
            self.finish_fetch(request);
        }
        for waiter in waiters {
            self.fail_append(waiter, ErrorCode::NotLeaderOrFollower);
        }
    }

    pub(super) fn directory_of(&self, topic: &str, partition: i32) -> FileName {
        self.node.directory.join(&directory_name(topic, partition))
    }

    /// Schedules the next high watermark checkpoint, unless one is scheduled.
    fn schedule_high_watermarks(&mut self) {
        if !std::mem::replace(&mut self.is_checkpoint_scheduled, true) {
            let interval = self.settings.interval("replica.high.watermark.checkpoint.interval.ms");
            self.set_timer(self.now + interval, Timer::HighWatermarks);
        }
    }

    pub(super) fn save_high_watermarks(&mut self) {
        self.outputs.extend(self.replicas.save_high_watermarks().map(BrokerOutput::Store));
        self.is_checkpoint_scheduled = false;
        if self.replicas.iter().any(|partition| partition.is_replicated) {
            self.schedule_high_watermarks();
        }
    }

    pub fn min_insync_replicas(&self, topic: &str) -> usize {
        let config = topic_config("min.insync.replicas").expect("a topic config");
        let dynamic = self.image.dynamic_configs(self.id());
        let (value, _) = topic_value(config, self.image.topic_configs(topic), dynamic, &self.settings);
        value.trim().parse().unwrap_or(1)
    }

    pub fn log_config(&self, topic: &str) -> LogConfig {
        log_config(self.image.topic_configs(topic), self.image.dynamic_configs(self.id()), &self.settings)
    }
}

/// The records of an open transaction of the metadata log. A broker must not act on them before the transaction ends:
/// an abort could not bring back a deleted partition.
#[derive(Clone, Default)]
pub(super) struct MetadataTransaction(Option<Vec<MetadataRecord>>);

impl MetadataTransaction {
    /// Adds the next record of the log. Returns the records that take effect now.
    fn add(&mut self, record: MetadataRecord) -> Vec<MetadataRecord> {
        match (record, &mut self.0) {
            (MetadataRecord::BeginTransaction { .. }, open) => *open = Some(Vec::new()),
            (MetadataRecord::AbortTransaction { .. }, open) => *open = None,
            (MetadataRecord::EndTransaction, open) => return open.take().unwrap_or_default(),
            (record, Some(records)) => records.push(record),
            (record, None) => return vec![record],
        }
        Vec::new()
    }
}

/// What metadata records change for a broker.
#[derive(Default)]
struct Changes {
    /// The names of new topics.
    created: BTreeSet<String>,
    /// Topics with new partitions, leaders or configs.
    topics: BTreeSet<Uuid>,
    /// Deleted topics with their names and numbers of partitions.
    removed: Vec<(Uuid, Arc<str>, i32)>,
    /// Whether a broker config changed. Any topic can depend on it.
    all_configs: bool,
}

impl Changes {
    /// Adds the changes of a record. `image` is the image before the record.
    fn add(&mut self, image: &MetadataImage, record: &MetadataRecord) {
        match record {
            MetadataRecord::Topic { name, .. } => {
                self.created.insert(name.clone());
            }
            MetadataRecord::Partition(partition) => {
                self.topics.insert(partition.topic_id);
            }
            MetadataRecord::PartitionChange(change) => {
                self.topics.insert(change.topic_id);
            }
            MetadataRecord::RemoveTopic { topic_id } => {
                if let Some(topic) = image.topics.get(topic_id) {
                    self.removed.push((*topic_id, topic.name.clone(), topic.partitions.len() as i32));
                }
                self.topics.remove(topic_id);
            }
            MetadataRecord::Config(config) if config.resource_type == TOPIC => {
                self.topics.extend(image.topic_id(&config.resource_name));
            }
            MetadataRecord::Config(config) if config.resource_type == BROKER => self.all_configs = true,
            _ => {}
        }
    }
}
