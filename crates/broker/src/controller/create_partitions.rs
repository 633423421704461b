//! CreatePartitions: adds partitions to topics.

use std::collections::BTreeSet;

use shore_wire::error::ErrorCode;
use shore_wire::messages::create_partitions_request::CreatePartitionsTopic;
use shore_wire::messages::create_partitions_response::CreatePartitionsTopicResult;
use shore_wire::messages::{CreatePartitionsRequest, CreatePartitionsResponse};
use shore_wire::records::metadata::MetadataRecord;

use super::create_topics::duplicate_names;
use super::mutation_quota::MutationQuota;
use super::placement::partition_record;
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, error_message};
use crate::protocol::text;
use crate::reply::ReplyTo;
use crate::security::authorizer::{Access, Operation, Resource};

impl Controller {
    pub(super) fn create_partitions(
        &mut self,
        to: ReplyTo,
        access: &mut Access,
        mut quota: MutationQuota,
        request: CreatePartitionsRequest,
    ) {
        let duplicates: BTreeSet<&str> = duplicate_names(request.topics.iter().map(|topic| topic.name.as_str()));
        let mut response = CreatePartitionsResponse::default();
        let mut failed = CreatePartitionsResponse::default();
        if request.timeout_ms <= 0 {
            // A timeout of 0 or less has already expired.
            let timed_out = Err((ErrorCode::RequestTimedOut, String::new()));
            response.results = request.topics.iter().map(|topic| result(&topic.name, &timed_out)).collect();
            return self.respond(to, &response);
        }
        for name in &duplicates {
            let duplicate = Err((ErrorCode::InvalidRequest, "Duplicate topic name.".to_owned()));
            response.results.push(result(name, &duplicate));
            failed.results.push(result(name, &duplicate));
        }
        let mut records = Vec::new();
        for topic in request.topics.iter().filter(|topic| !duplicates.contains(topic.name.as_str())) {
            let allowed =
                access.check(Operation::Alter, Resource::topic(&topic.name)).map_err(|error| (error, String::new()));
            let added = allowed.and_then(|()| self.added_partitions(topic, MAX_RECORDS_PER_BATCH - records.len()));
            let added = added.and_then(|mut added| {
                quota.admit(&mut self.mutations, self.now, added.len())?;
                records.append(&mut added);
                Ok(())
            });
            response.results.push(result(&topic.name, &added));
            let storage_error = added.and(Err((STORAGE_ERROR, STORAGE_ERROR.message().to_owned())));
            failed.results.push(result(&topic.name, &storage_error));
        }
        response.throttle_time_ms = quota.throttle_ms;
        if let Err(error) = self.propose_atomically(&records, request.validate_only) {
            response.results = request.topics.iter().map(|topic| result(&topic.name, &Err(error.clone()))).collect();
            return self.respond(to, &response);
        }
        self.respond_when_committed(to, &response, &failed);
    }

    /// Returns the records of the new partitions. `room` is the number of records that the batch can still take.
    fn added_partitions(&self, topic: &CreatePartitionsTopic, room: usize) -> Result<Vec<MetadataRecord>, ApiError> {
        let name = topic.name.as_str();
        let Some((topic_id, existing)) = self.image.topic(name) else {
            return Err((ErrorCode::UnknownTopicOrPartition, String::new()));
        };
        let current = existing.partitions.len();
        let target = usize::try_from(topic.count).unwrap_or(0);
        if target == current {
            return Err((ErrorCode::InvalidPartitions, format!("Topic already has {current} partition(s).")));
        }
        if target < current {
            let message = format!(
                "The topic {name} currently has {current} partition(s); {} would not be an increase.",
                topic.count
            );
            return Err((ErrorCode::InvalidPartitions, message));
        }
        let added = target - current;
        let factor = existing.partitions[0].replicas.len();
        let placement = match &topic.assignments {
            Some(assignments) if assignments.len() != added => {
                let message = format!(
                    "Attempted to add {added} additional partition(s), but only {} assignment(s) were specified.",
                    assignments.len()
                );
                return Err((ErrorCode::InvalidReplicaAssignment, message));
            }
            // Check this before `place`, which would return a different error.
            _ if added > room => return Err(too_many_partitions()),
            None => self.place(added, factor)?,
            Some(assignments) => {
                for (index, assignment) in assignments.iter().enumerate() {
                    self.check_assignment((current + index) as i32, &assignment.broker_ids, Some(factor))?;
                }
                assignments.iter().map(|assignment| assignment.broker_ids.clone()).collect()
            }
        };
        let partitions = (current..).zip(&placement);
        Ok(partitions
            .map(|(partition, replicas)| partition_record(topic_id, partition as i32, replicas, &self.image))
            .collect())
    }
}

/// The error if the new partitions do not fit into one batch. Apache Kafka returns the same error, but adds the first
/// 10,000 partitions.
fn too_many_partitions() -> ApiError {
    (ErrorCode::UnknownServerError, String::new())
}

fn result(name: &str, outcome: &Result<(), ApiError>) -> CreatePartitionsTopicResult {
    let mut result = CreatePartitionsTopicResult::default();
    result.name = text(name);
    result.error_message = None;
    if let Err((error, message)) = outcome {
        result.error_code = error.code();
        result.error_message = error_message(message);
    }
    result
}
