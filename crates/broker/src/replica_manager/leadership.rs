//! Makes the broker lead, follow and delete its partitions as the metadata says.

use std::sync::Arc;

use shore_base::Uuid;
use shore_log::storage::StoreOp;
use shore_wire::error::ErrorCode;

use super::ReplicaManager;
use super::high_watermark::fail_append;
use super::repair::log_waiting_election;
use super::strays::rescue_files;
use crate::env::{CoordinatorNotice, Env, Notice, Timer};
use crate::event::Event;
use crate::replica::{PartitionId, Waiter, directory_name};

impl ReplicaManager {
    /// Opens, configures and leads the broker's partitions of a topic according to the metadata image.
    pub fn reconcile(&mut self, env: &mut Env, topic_id: Uuid) {
        let image = env.metadata.image();
        let Some(topic) = image.topics.get(&topic_id).filter(|_| env.registration.has_caught_up) else { return };
        let config = env.log_config(&topic.name);
        let is_new = self.replicas.of_topic(topic_id).next().is_none();
        let min_isr = env.min_insync_replicas(&topic.name);
        for record in &topic.partitions {
            let id = PartitionId { topic: topic_id, partition: record.partition };
            if !record.replicas.contains(&env.id()) {
                self.delete_partition(env, id, &topic.name);
                continue;
            }
            if self.opening.contains_key(&id) || self.reopening.contains_key(&id) {
                continue;
            }
            if self.replicas.get(id).is_none() && !self.open(env, id, &topic.name, config.clone()) {
                continue;
            }
            if self.replicas.get(id).is_some_and(|partition| *partition.log.config() != config) {
                self.replicas.get_mut(id).expect("the partition is open").log.set_config(config.clone());
            }
            self.lead_or_follow(env, id, min_isr);
        }
        self.recover(env);
        if config.cleanup_policy.compact {
            self.cleaner.schedule(env);
        }
        if is_new && env.is_running() {
            let name = topic.name.clone();
            let partitions = topic.partitions.len() as i32;
            env.emit(|| Event::TopicCreated { topic: name, id: topic_id, partitions });
        }
    }

    /// Leads or follows a partition according to the metadata image. `min_isr` is the topic's `min.insync.replicas`.
    pub(super) fn lead_or_follow(&mut self, env: &mut Env, id: PartitionId, min_isr: usize) {
        let image = env.metadata.image();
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
        if record.leader == env.id() {
            partition.lead(record, env.now);
            if is_new_epoch {
                let start_offset = partition.log.start_offset();
                let high_watermark = partition.log.high_watermark();
                let topic = partition.topic.clone();
                let partition = id.partition;
                let leader_epoch = record.leader_epoch;
                env.emit(|| Event::BecameLeader { topic, partition, leader_epoch, start_offset, high_watermark });
                self.stop_following(id);
                env.notify(Notice::Coordinators(CoordinatorNotice::BecameLeader { id, was_leader, high_watermark }));
            }
            if is_replicated {
                self.schedule_isr_check(env);
                if is_new_epoch {
                    self.complete_follower_fetches(env, &record.replicas);
                }
            }
            self.advance_high_watermark(env, id, 0);
        } else if is_new_epoch || was_leader {
            let waiters = partition.follow(record);
            if was_leader {
                self.stop_leading(env, id);
            }
            self.fail_waiting_requests(env, id, waiters);
            self.start_following(env, id);
            log_waiting_election(env, &self.replicas, id);
            if record.leader < 0 && is_replicated && env.is_running() {
                // The election may be waiting for this log's end, which the heartbeat reports.
                env.set_timer(env.now, Timer::Heartbeat);
            }
        }
        if is_replicated {
            self.schedule_high_watermarks(env);
        }
        self.repairs.check_replica(env, &self.replicas, id);
    }

    fn stop_leading(&self, env: &mut Env, id: PartitionId) {
        if let Some(partition) = self.replicas.get(id) {
            env.emit(|| Event::StoppedLeading { topic: partition.topic.clone(), partition: id.partition });
        }
        env.notify(Notice::Coordinators(CoordinatorNotice::StoppedLeading(id)));
    }

    /// Completes the waiting fetches of followers, so that their next ones include a new partition.
    fn complete_follower_fetches(&mut self, env: &mut Env, followers: &[i32]) {
        let waiting = self
            .parked_fetches
            .iter()
            .filter(|(_, fetch)| followers.contains(&fetch.follower()))
            .map(|(&request, _)| request);
        for request in waiting.collect::<Vec<_>>() {
            self.finish_fetch(env, request);
        }
    }

    /// Deletes the replicas of a deleted topic.
    pub fn remove_topic(&mut self, env: &mut Env, id: Uuid, name: &Arc<str>, partitions: i32) {
        if !env.registration.has_caught_up
            && (0..partitions).any(|number| self.directories.unopened.contains_key(&directory_name(name, number)))
        {
            self.directories.deleted_topics.insert(id);
        }
        for partition in 0..partitions {
            self.delete_partition(env, PartitionId { topic: id, partition }, name);
        }
    }

    /// Deletes this broker's replica, if it has one.
    fn delete_partition(&mut self, env: &mut Env, id: PartitionId, topic: &str) {
        let is_closed = self.opening.remove(&id).is_some() | self.reopening.remove(&id).is_some();
        if !is_closed && self.replicas.get(id).is_none() {
            return;
        }
        self.stop_following(id);
        if self.replicas.get(id).is_some_and(|partition| partition.leadership().is_some()) {
            self.stop_leading(env, id);
        }
        let directory = env.directory_of(topic, id.partition);
        let partition = self.replicas.remove(id);
        self.replicas.forget_checkpoints(directory.base_name());
        self.cleaner.reset_partition(env, &self.replicas, id, &directory);
        self.salvages.remove(&id);
        let is_reassigned = env.metadata.topics.contains_key(&id.topic);
        if let Some(partition) = partition.as_ref().filter(|_| is_reassigned) {
            rescue_files(env, &directory, id.topic, partition.log.irreplaceable_files());
        }
        env.store([StoreOp::DeleteDirectory { directory }]);
        if let Some(mut partition) = partition.map(Arc::unwrap_or_clone) {
            for request in partition.fetches.iter().copied().chain(self.follower_fetches_of(id)) {
                self.finish_fetch(env, request);
            }
            for waiter in partition.take_waiters() {
                fail_append(env, waiter, ErrorCode::NotLeaderOrFollower);
            }
        }
    }

    /// Fails the waiters of a partition and completes its waiting fetches, because another broker or no broker now
    /// leads it.
    fn fail_waiting_requests(&mut self, env: &mut Env, id: PartitionId, waiters: Vec<Waiter>) {
        let Some(partition) = self.replicas.get(id) else { return };
        let fetches: Vec<_> = partition.fetches.iter().copied().chain(self.follower_fetches_of(id)).collect();
        for request in fetches {
            self.finish_fetch(env, request);
        }
        for waiter in waiters {
            fail_append(env, waiter, ErrorCode::NotLeaderOrFollower);
        }
    }
}
