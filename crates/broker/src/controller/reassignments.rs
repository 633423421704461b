//! AlterPartitionReassignments and ListPartitionReassignments: partitions move to other brokers.
//!
//! A reassignment first adds the new replicas to the old ones. It ends when the new replicas are in sync, see
//! [`PartitionChange`](super::partition_change::PartitionChange).

use shore_base::SmallSort;
use shore_wire::error::ErrorCode;
use shore_wire::messages::alter_partition_reassignments_request::ReassignablePartition;
use shore_wire::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use shore_wire::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use shore_wire::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse,
};
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use super::partition_change::{Election, without};
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, error_message, too_many_records};
use crate::image::Topic;
use crate::limits::quoted_topic;
use crate::protocol::text;
use crate::reply::ReplyTo;

impl Controller {
    pub(super) fn alter_reassignments(&mut self, to: ReplyTo, request: AlterPartitionReassignmentsRequest) {
        let mut response = AlterPartitionReassignmentsResponse::default();
        if request.topics.is_empty() {
            return self.respond(to, &response);
        }
        response.error_message = None;
        if to.version >= 1 {
            response.allow_replication_factor_change = request.allow_replication_factor_change;
        }
        // The request timed out before the controller could handle it.
        let has_timed_out = request.timeout_ms <= 0;
        if has_timed_out {
            response.error_code = ErrorCode::RequestTimedOut.code();
        }
        let may_change_factor = request.allow_replication_factor_change || to.version == 0;
        let mut records = Vec::new();
        for topic in &request.topics {
            let mut result = ReassignableTopicResponse::default();
            result.name = topic.name.clone();
            for requested in &topic.partitions {
                let mut partition = ReassignablePartitionResponse::default();
                partition.partition_index = requested.partition_index;
                partition.error_message = None;
                let outcome = if has_timed_out {
                    Err((ErrorCode::RequestTimedOut, String::new()))
                } else if records.len() == MAX_RECORDS_PER_BATCH {
                    Err((ErrorCode::UnknownServerError, too_many_records().1))
                } else {
                    self.reassign(&topic.name, requested, may_change_factor)
                };
                match outcome {
                    Ok(record) => records.extend(record),
                    Err((error, message)) => {
                        partition.error_code = error.code();
                        partition.error_message = error_message(&message);
                    }
                }
                result.partitions.push(partition);
            }
            response.responses.push(result);
        }
        self.propose(&records);
        let mut failed = AlterPartitionReassignmentsResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        failed.error_message = Some(text(STORAGE_ERROR.message()));
        self.respond_when_committed(to, &response, &failed);
    }

    /// Returns the record that moves a partition, or that cancels its reassignment. `None` if nothing changes.
    fn reassign(
        &self,
        name: &str,
        requested: &ReassignablePartition,
        may_change_factor: bool,
    ) -> Result<Option<MetadataRecord>, ApiError> {
        let unknown = |message: String| (ErrorCode::UnknownTopicOrPartition, message);
        let index = requested.partition_index;
        let (_, topic) = self
            .image
            .topic(name)
            .ok_or_else(|| unknown(format!("Unable to find a topic named {}.", quoted_topic(name))))?;
        let old = usize::try_from(index)
            .ok()
            .and_then(|index| topic.partitions.get(index))
            .ok_or_else(|| unknown(format!("Unable to find partition {name}:{index}.")))?;
        let Some(target) = &requested.replicas else { return self.cancel_reassignment(topic, old) };
        self.check_replicas(target, None)?;
        // During a reassignment, the target replication factor counts.
        let before = without(&old.replicas, &old.removing_replicas).len();
        let after = target.len();
        if !may_change_factor && before != after {
            let message = format!("The replication factor is changed from {before} to {after}");
            return Err((ErrorCode::InvalidReplicationFactor, message));
        }
        let mut change = self.partition_change(topic, old);
        let mut adding = without(target, &old.replicas);
        let mut removing = without(&old.replicas, target);
        adding.small_sort();
        removing.small_sort();
        change.replicas = [&target[..], &removing].concat();
        // As in Apache Kafka, an empty `adding` or `removing` list does not replace the list of an earlier
        // reassignment.
        if !adding.is_empty() {
            change.adding = adding;
        }
        if !removing.is_empty() {
            change.removing = removing;
        }
        Ok(self.change_record(change, &|id| self.image.is_active(id)))
    }

    /// Restores the replicas that a partition had before the reassignment.
    fn cancel_reassignment(&self, topic: &Topic, old: &PartitionRecord) -> Result<Option<MetadataRecord>, ApiError> {
        if !is_reassigning(old) {
            return Err((ErrorCode::NoReassignmentInProgress, String::new()));
        }
        let mut change = self.partition_change(topic, old);
        change.replicas = without(&old.replicas, &old.adding_replicas);
        change.isr = without(&old.isr, &old.adding_replicas);
        let allows_unclean = self.allows_unclean_elections(&topic.name);
        if change.isr.is_empty() {
            if !allows_unclean {
                let message = format!(
                    "Unable to revert partition assignment for {}:{} because it would require an unclean leader election.",
                    topic.name, old.partition
                );
                return Err((ErrorCode::InvalidReplicaAssignment, message));
            }
            change.isr.extend(change.replicas.first());
        }
        if allows_unclean {
            change.election = Election::Unclean;
        }
        change.adding = Vec::new();
        change.removing = Vec::new();
        Ok(self.change_record(change, &|id| self.image.is_active(id)))
    }

    pub(super) fn list_reassignments(&mut self, to: ReplyTo, request: ListPartitionReassignmentsRequest) {
        let requested = request.topics.map(|topics| {
            topics.into_iter().map(|topic| (topic.name.to_string(), topic.partition_indexes)).collect::<Vec<_>>()
        });
        let all = || {
            let topics = self.image.named_topics();
            topics.map(|(name, _, topic)| (name.to_string(), (0..topic.partitions.len() as i32).collect())).collect()
        };
        let mut response = ListPartitionReassignmentsResponse::default();
        response.error_message = None;
        for (name, partitions) in requested.unwrap_or_else(all) {
            let Some(topic_id) = self.image.topic_id(&name) else { continue };
            let existing = partitions.iter().filter_map(|&partition| self.image.partition(topic_id, partition));
            let mut topic = OngoingTopicReassignment::default();
            topic.partitions = existing.filter(|partition| is_reassigning(partition)).map(ongoing).collect();
            if !topic.partitions.is_empty() {
                topic.name = text(&name);
                response.topics.push(topic);
            }
        }
        self.respond(to, &response);
    }
}

fn is_reassigning(partition: &PartitionRecord) -> bool {
    !partition.adding_replicas.is_empty() || !partition.removing_replicas.is_empty()
}

fn ongoing(partition: &PartitionRecord) -> OngoingPartitionReassignment {
    let mut ongoing = OngoingPartitionReassignment::default();
    ongoing.partition_index = partition.partition;
    ongoing.replicas = partition.replicas.clone();
    ongoing.adding_replicas = partition.adding_replicas.clone();
    ongoing.removing_replicas = partition.removing_replicas.clone();
    ongoing
}
