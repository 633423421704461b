//! AlterPartition: the leader of a partition changes its in-sync replicas.

use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_partition_request::{BrokerState, PartitionData as RequestedPartition};
use shore_wire::messages::alter_partition_response::{PartitionData, TopicData};
use shore_wire::messages::{AlterPartitionRequest, AlterPartitionResponse};
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use super::partition_change::Election;
use super::{Controller, STORAGE_ERROR};
use crate::image::{LOST_DIRECTORY, assigned_directory};
use crate::protocol::from_wire;
use crate::reply::ReplyTo;

const RECOVERED: i8 = 0;
const RECOVERING: i8 = 1;
/// From this version on, the ISR has broker epochs.
const BROKER_EPOCHS_VERSION: i16 = 3;

impl Controller {
    pub(super) fn alter_partition(&mut self, to: ReplyTo, request: AlterPartitionRequest) {
        let mut response = AlterPartitionResponse::default();
        let broker = self.image.brokers.get(&request.broker_id);
        if broker.is_none_or(|broker| broker.epoch != request.broker_epoch) {
            response.error_code = ErrorCode::StaleBrokerEpoch.code();
            return self.respond(to, &response);
        }
        for mut topic in request.topics {
            let mut topic_response = TopicData::default();
            topic_response.topic_id = topic.topic_id;
            for requested in &mut topic.partitions {
                if to.version < BROKER_EPOCHS_VERSION {
                    requested.new_isr_with_epochs = requested.new_isr.iter().map(|&id| without_epoch(id)).collect();
                }
                let mut partition = PartitionData::default();
                partition.partition_index = requested.partition_index;
                match self.alter_isr(request.broker_id, from_wire(topic.topic_id), requested) {
                    Err(error) => partition.error_code = error.code(),
                    Ok(altered) => {
                        partition.leader_id = altered.leader;
                        partition.leader_epoch = altered.leader_epoch;
                        partition.isr = altered.isr;
                        partition.leader_recovery_state = altered.leader_recovery_state;
                        partition.partition_epoch = altered.partition_epoch;
                    }
                }
                topic_response.partitions.push(partition);
            }
            response.topics.push(topic_response);
        }
        let mut failed = AlterPartitionResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        self.respond_when_committed(to, &response, &failed);
    }

    /// Changes the in-sync replicas of a partition. Returns the partition after the change.
    fn alter_isr(
        &mut self,
        leader: i32,
        topic_id: shore_base::Uuid,
        requested: &RequestedPartition,
    ) -> Result<PartitionRecord, ErrorCode> {
        let topic = self.image.topics.get(&topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        let index = requested.partition_index;
        let old = self.image.partition(topic_id, index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        self.check_new_isr(leader, old, requested)?;
        let mut change = self.partition_change(topic, old);
        change.isr = requested.new_isr_with_epochs.iter().map(|state| state.broker_id).collect();
        change.recovery_state = requested.leader_recovery_state;
        if self.allows_unclean_elections(&topic.name) {
            change.election = Election::Unclean;
        }
        if let Some(record) = self.change_record(change, &|id| self.image.is_active(id)) {
            let new_leader = match &record {
                MetadataRecord::PartitionChange(change) => change.leader,
                _ => None,
            };
            self.propose(&[record]);
            // The change has completed a reassignment that removes the leader.
            if new_leader.is_some_and(|new_leader| new_leader != leader) {
                return Err(ErrorCode::NewLeaderElected);
            }
        }
        Ok(self.image.partition(topic_id, index).expect("the partition exists").clone())
    }

    fn check_new_isr(
        &self,
        leader: i32,
        old: &PartitionRecord,
        requested: &RequestedPartition,
    ) -> Result<(), ErrorCode> {
        let isr = &requested.new_isr_with_epochs;
        let is_valid = !isr.is_empty()
            && isr.iter().all(|state| old.replicas.contains(&state.broker_id))
            && (1..isr.len()).all(|at| isr[..at].iter().all(|other| other.broker_id != isr[at].broker_id));
        let is_recovering = requested.leader_recovery_state == RECOVERING;
        match requested {
            // The leader has seen newer metadata, so this controller is out of date.
            _ if requested.leader_epoch > old.leader_epoch || requested.partition_epoch > old.partition_epoch => {
                Err(ErrorCode::NotController)
            }
            _ if requested.leader_epoch < old.leader_epoch => Err(ErrorCode::FencedLeaderEpoch),
            _ if leader != old.leader => Err(ErrorCode::InvalidRequest),
            _ if requested.partition_epoch < old.partition_epoch => Err(ErrorCode::InvalidUpdateVersion),
            _ if !is_valid || isr.iter().all(|state| state.broker_id != leader) => Err(ErrorCode::InvalidRequest),
            _ if is_recovering && (isr.len() > 1 || old.leader_recovery_state == RECOVERED) => {
                Err(ErrorCode::InvalidRequest)
            }
            _ if !isr.iter().all(|state| self.is_eligible(old, state)) => Err(ErrorCode::IneligibleReplica),
            _ => Ok(()),
        }
    }

    /// Whether a broker can be an in-sync replica. An epoch of -1 is not checked.
    fn is_eligible(&self, partition: &PartitionRecord, state: &BrokerState) -> bool {
        if assigned_directory(partition, state.broker_id) == Some(LOST_DIRECTORY) {
            return false;
        }
        let broker = self.image.brokers.get(&state.broker_id).filter(|_| self.image.is_active(state.broker_id));
        broker.is_some_and(|broker| state.broker_epoch == -1 || state.broker_epoch == broker.epoch)
    }
}

fn without_epoch(broker_id: i32) -> BrokerState {
    let mut state = BrokerState::default();
    state.broker_id = broker_id;
    state.broker_epoch = -1;
    state
}
