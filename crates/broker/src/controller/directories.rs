//! AssignReplicasToDirs: a broker reports in which log directory its replicas are, or that they are lost.

use shore_base::Uuid;
use shore_wire::error::ErrorCode;
use shore_wire::messages::assign_replicas_to_dirs_response::{DirectoryData, PartitionData, TopicData};
use shore_wire::messages::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};

use super::{Controller, STORAGE_ERROR};
use crate::protocol::from_wire;
use crate::reply::ReplyTo;

impl Controller {
    pub(super) fn assign_replicas_to_dirs(&mut self, to: ReplyTo, request: AssignReplicasToDirsRequest) {
        let mut response = AssignReplicasToDirsResponse::default();
        if self.image.brokers.get(&request.broker_id).is_none_or(|broker| broker.epoch != request.broker_epoch) {
            response.error_code = ErrorCode::StaleBrokerEpoch.code();
            return self.respond(to, &response);
        }
        for directory in request.directories {
            let directory_result = response.directories.push_mut(DirectoryData::default());
            directory_result.id = directory.id;
            for topic in directory.topics {
                let topic_result = directory_result.topics.push_mut(TopicData::default());
                topic_result.topic_id = topic.topic_id;
                for partition in topic.partitions {
                    let topic_id = from_wire(topic.topic_id);
                    let index = partition.partition_index;
                    let assigned = self.assign_replica(request.broker_id, topic_id, index, from_wire(directory.id));
                    let result = topic_result.partitions.push_mut(PartitionData::default());
                    result.partition_index = index;
                    result.error_code = assigned.err().unwrap_or(ErrorCode::None).code();
                }
            }
        }
        let mut failed = AssignReplicasToDirsResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        self.respond_when_committed(to, &response, &failed);
    }

    fn assign_replica(&mut self, broker: i32, topic_id: Uuid, index: i32, directory: Uuid) -> Result<(), ErrorCode> {
        let topic = self.image.topics.get(&topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        let old = self.image.partition(topic_id, index).ok_or(ErrorCode::UnknownTopicOrPartition)?;
        if !old.replicas.contains(&broker) {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let mut change = self.partition_change(topic, old);
        change.new_directory = Some((broker, directory));
        if !self.image.has_directory(broker, directory) {
            change.isr.retain(|&replica| replica != broker);
            change.unclean_replica = Some(broker);
        }
        if let Some(record) = self.change_record(change, &|id| self.image.is_active(id)) {
            self.propose(&[record]);
        }
        Ok(())
    }
}
