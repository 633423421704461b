//! In-sync replicas: the leader of a partition tracks the progress of its followers, and the controller confirms every
//! change.

use std::collections::BTreeMap;

use shore_base::Duration;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_partition_request::{BrokerState, PartitionData, TopicData};
use shore_wire::messages::{AlterPartitionRequest, AlterPartitionResponse};

use super::ReplicaManager;
use crate::channels::{Destination, Lane};
use crate::env::{Env, Notice, Timer};
use crate::outgoing::Purpose;
use crate::protocol::{from_wire, to_wire};
use crate::replica::leader::{IsrContext, Leadership};
use crate::replica::session::Followed;
use crate::replica::{Partition, PartitionId};

const ALTER_PARTITION_VERSION: i16 = 3;

/// The backoff after a failed AlterPartition request.
const BACKOFF: Duration = Duration::from_millis(50);

impl ReplicaManager {
    /// Returns the end of the records that all in-sync replicas have stored. `None` if the high watermark must not
    /// move.
    pub(super) fn next_high_watermark(&self, env: &Env, partition: &Partition) -> Option<i64> {
        let leadership = partition.leadership()?;
        let end = partition.log.durable_end();
        if leadership.has_followers() {
            leadership.next_high_watermark(end, partition.min_isr, &self.isr_context(env))
        } else {
            Some(end)
        }
    }

    /// Records the offset of a follower's fetch, which is the follower's log end offset, and its log start offset.
    pub(super) fn record_follower_fetch(
        &mut self,
        env: &mut Env,
        id: PartitionId,
        replica: (i32, i64),
        offset: i64,
        log_start: i64,
    ) {
        let context = self.isr_context(env);
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        let end = partition.log.durable_end();
        let high_watermark = partition.log.high_watermark();
        let Some(leadership) = partition.leadership_mut() else { return };
        if leadership.record_fetch(replica, offset, end, env.now) {
            let has_log_start_changed = leadership.record_log_start(replica.0, log_start);
            if leadership.maybe_expand_isr(replica.0, high_watermark, &context) {
                self.send_alter_partition(env);
            }
            if high_watermark < end {
                self.advance_high_watermark(env, id, 0);
            }
            if has_log_start_changed {
                env.notify(Notice::FollowerLogStartMoved);
            }
        }
    }

    /// Decides for each follower whether its fetches have to read a partition that may have changed.
    pub(super) fn update_idle_followers(&mut self, id: PartitionId) {
        let replicas = &mut self.replicas;
        self.sessions.update_idle(id, |followed| {
            if replicas.get(id).is_some_and(|partition| is_idle(partition, &followed)) {
                return true;
            }
            if let Some(at) = followed.idle_fetch
                && let Some(leadership) = replicas.get_mut_in_memory(id).and_then(Partition::leadership_mut)
            {
                leadership.record_idle_fetch(followed.follower, followed.requested.fetch_offset, at);
            }
            false
        });
    }

    /// Removes lagging followers from the ISRs. Runs periodically.
    pub fn shrink_isrs(&mut self, env: &mut Env) {
        self.apply_partition_changes();
        let context = self.isr_context(env);
        let has_followers = self.replicas.iter().filter_map(Partition::leadership).any(Leadership::has_followers);
        let is_lagging = |partition: &&Partition| {
            let end = partition.log.durable_end();
            partition.leadership().is_some_and(|leadership| leadership.has_lagging_replica(end, &context))
        };
        let mut has_changed = false;
        for id in self.replicas.iter().filter(is_lagging).map(|partition| partition.id).collect::<Vec<_>>() {
            let Some(partition) = self.replicas.get_mut_in_memory(id) else { continue };
            let end = partition.log.durable_end();
            has_changed |= partition.leadership_mut().is_some_and(|leader| leader.maybe_shrink_isr(end, &context));
        }
        if has_changed {
            self.send_alter_partition(env);
        }
        self.is_isr_check_scheduled = false;
        if has_followers {
            self.schedule_isr_check(env);
        }
    }

    /// Schedules the next ISR check, unless one is scheduled.
    pub(super) fn schedule_isr_check(&mut self, env: &mut Env) {
        if !std::mem::replace(&mut self.is_isr_check_scheduled, true) {
            env.set_timer(env.now + self.config.max_lag / 2, Timer::InSyncReplicas);
        }
    }

    /// Asks the controller to confirm all changes of in-sync replicas, unless a request is in flight.
    pub fn send_alter_partition(&mut self, env: &mut Env) {
        let Some(epoch) = env.epoch().filter(|_| !self.is_altering_partitions) else { return };
        let mut request = AlterPartitionRequest::default();
        request.broker_id = env.id();
        request.broker_epoch = epoch;
        let mut changed = BTreeMap::new();
        for partition in self.replicas.iter() {
            let Some(leadership) = partition.leadership() else { continue };
            let Some(pending) = leadership.pending() else { continue };
            let mut change = PartitionData::default();
            change.partition_index = partition.id.partition;
            change.leader_epoch = partition.leader_epoch;
            change.partition_epoch = leadership.partition_epoch();
            changed.insert(partition.id, (change.leader_epoch, change.partition_epoch));
            change.new_isr_with_epochs = pending
                .into_iter()
                .map(|(broker_id, broker_epoch)| {
                    let mut state = BrokerState::default();
                    state.broker_id = broker_id;
                    state.broker_epoch = if broker_id == env.id() { epoch } else { broker_epoch };
                    state
                })
                .collect();
            match request.topics.last_mut().filter(|topic| from_wire(topic.topic_id) == partition.id.topic) {
                Some(topic) => topic.partitions.push(change),
                None => {
                    let mut topic = TopicData::default();
                    topic.topic_id = to_wire(partition.id.topic);
                    topic.partitions = vec![change];
                    request.topics.push(topic);
                }
            }
        }
        if !request.topics.is_empty() {
            self.is_altering_partitions = true;
            let to = (Destination::Controller, Lane::InSyncReplicas);
            env.send(to, ALTER_PARTITION_VERSION, &request, Purpose::InSyncReplicas { changed });
        }
    }

    /// Handles an AlterPartition response. `changed` has the leader epoch and the partition epoch of each partition in
    /// the request.
    pub fn handle_alter_partition_response(
        &mut self,
        env: &mut Env,
        changed: &BTreeMap<PartitionId, (i32, i32)>,
        response: Option<AlterPartitionResponse>,
    ) {
        use ErrorCode::{IneligibleReplica, OperationNotAttempted};
        self.is_altering_partitions = false;
        let Some(response) = response.filter(|response| response.error_code == 0) else {
            return env.set_timer(env.now + BACKOFF, Timer::AlterPartition);
        };
        for topic in response.topics {
            for result in topic.partitions {
                let id = PartitionId { topic: from_wire(topic.topic_id), partition: result.partition_index };
                let Some(partition) = self.replicas.get_mut_in_memory(id) else { continue };
                let leader_epoch = partition.leader_epoch;
                let Some(leadership) = partition.leadership_mut() else { continue };
                // Newer metadata has replaced the change already.
                if changed.get(&id) != Some(&(leader_epoch, leadership.partition_epoch())) {
                    continue;
                }
                match ErrorCode::from_code(result.error_code) {
                    Some(ErrorCode::None) => leadership.confirm(result.partition_epoch, result.isr),
                    Some(IneligibleReplica | OperationNotAttempted) => leadership.discard_pending_isr(),
                    _ => leadership.await_metadata(),
                }
                self.advance_high_watermark(env, id, 0);
            }
        }
        self.send_alter_partition(env);
    }

    fn isr_context<'a>(&self, env: &'a Env) -> IsrContext<'a> {
        IsrContext { now: env.now, max_lag: self.config.max_lag, image: &env.metadata }
    }
}

/// Whether a follower's fetch of a partition would tell neither side anything new.
fn is_idle(partition: &Partition, Followed { follower, requested, sent, .. }: &Followed<'_>) -> bool {
    let log = &partition.log;
    let offset = requested.fetch_offset;
    requested.current_leader_epoch == partition.leader_epoch
        && (log.durable_end(), log.high_watermark()) == (offset, offset)
        && *sent == (offset, log.start_offset())
        && partition.leadership().is_some_and(|leader| leader.is_settled(*follower, offset, requested.log_start_offset))
}
