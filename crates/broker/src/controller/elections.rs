//! Partition leader elections: ElectLeaders requests, and the controller's periodic elections.

use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use shore_wire::messages::{ElectLeadersRequest, ElectLeadersResponse};
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use super::partition_change::{Election, NO_LEADER};
use super::{ApiError, Controller, MAX_RECORDS_PER_BATCH, STORAGE_ERROR, error_message};
use crate::limits::quoted_topic;
use crate::protocol::text;
use crate::reply::ReplyTo;

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

impl Controller {
    pub(super) fn elect_leaders(&mut self, to: ReplyTo, request: ElectLeadersRequest) {
        // Version 0 has no field for the type: it always elects preferred leaders.
        let election = if to.version == 0 { PREFERRED } else { request.election_type };
        let is_valid_type = matches!(election, PREFERRED | UNCLEAN);
        let is_empty = request.topic_partitions.as_ref().is_some_and(Vec::is_empty);
        let mut response = ElectLeadersResponse::default();
        let mut response_if_write_fails = ElectLeadersResponse::default();
        if request.timeout_ms <= 0 && !is_empty {
            // The request timed out before the controller could handle it.
            return self.respond(to, &refusal(to.version, &request, &(ErrorCode::RequestTimedOut, String::new())));
        }
        if !is_valid_type && !is_empty && to.version >= 1 {
            response.error_code = ErrorCode::InvalidRequest.code();
        }
        let requested: Vec<(String, Vec<i32>)> = match &request.topic_partitions {
            Some(topics) => topics.iter().map(|topic| (topic.topic.to_string(), topic.partitions.clone())).collect(),
            None => {
                let all = self.image.named_topics().filter(|_| is_valid_type);
                all.map(|(name, _, topic)| (name.to_string(), (0..topic.partitions.len() as i32).collect())).collect()
            }
        };
        let mut records = Vec::new();
        for (topic, partitions) in requested {
            let mut results = Vec::with_capacity(partitions.len());
            for partition in partitions {
                let elected = if is_valid_type {
                    self.elect(&topic, partition, election).map(|record| records.push(record))
                } else {
                    Err((ErrorCode::InvalidRequest, format!("Unknown election type {election}")))
                };
                // A request for all partitions gets no results for partitions that need no election.
                let is_needed = !matches!(elected, Err((ErrorCode::ElectionNotNeeded, _)));
                if request.topic_partitions.is_some() || is_needed {
                    results.push((partition, elected));
                }
            }
            let storage_error = results.iter().map(|(partition, elected)| {
                let failed = elected.clone().and(Err(default_error(STORAGE_ERROR)));
                partition_result(*partition, failed)
            });
            response_if_write_fails.replica_election_results.push(election_result(&topic, storage_error.collect()));
            let results = results.into_iter().map(|(partition, elected)| partition_result(partition, elected));
            response.replica_election_results.push(election_result(&topic, results.collect()));
        }
        if let Err(error) = self.propose_atomically(&records, false) {
            return self.respond(to, &refusal(to.version, &request, &error));
        }
        self.respond_when_committed(to, &response, &response_if_write_fails);
    }

    /// Returns the record that makes the preferred replica the leader. An unclean election takes any live replica.
    fn elect(&self, topic: &str, partition: i32, election: i8) -> Result<MetadataRecord, ApiError> {
        let unknown = |message: String| (ErrorCode::UnknownTopicOrPartition, message);
        let (_, topic_image) =
            self.image.topic(topic).ok_or_else(|| unknown(format!("No such topic as {}", quoted_topic(topic))))?;
        let index = usize::try_from(partition).ok();
        let old = index
            .and_then(|index| topic_image.partitions.get(index))
            .ok_or_else(|| unknown(format!("No such partition as {topic}-{partition}")))?;
        let (is_needed, election, error_code) = if election == UNCLEAN {
            (old.leader < 0, Election::Unclean, ErrorCode::EligibleLeadersNotAvailable)
        } else {
            (!has_preferred_leader(old), Election::Preferred, ErrorCode::PreferredLeaderNotAvailable)
        };
        if !is_needed {
            return Err(default_error(ErrorCode::ElectionNotNeeded));
        }
        let mut change = self.partition_change(topic_image, old);
        change.election = election;
        self.change_record(change, &|id| self.image.is_active(id)).ok_or_else(|| default_error(error_code))
    }

    pub(super) fn next_periodic_election(&self) -> Instant {
        self.last_periodic_election + self.election_interval
    }

    /// Runs the periodic elections: preferred leader elections, and unclean elections for leaderless partitions that
    /// allow them.
    pub(super) fn run_periodic_elections(&mut self) {
        self.last_periodic_election = self.now;
        let auto_rebalance = self.settings.flag("auto.leader.rebalance.enable");
        let mut records = Vec::new();
        for topic in self.image.topics.values() {
            for old in topic.partitions.iter().filter(|old| !has_preferred_leader(old)) {
                let mut change = self.partition_change(topic, old);
                change.election = match old.leader {
                    NO_LEADER if self.allows_unclean_elections(&topic.name) => Election::Unclean,
                    _ if auto_rebalance => Election::Preferred,
                    _ => continue,
                };
                records.extend(self.change_record(change, &|id| self.image.is_active(id)));
            }
        }
        // The remaining elections run in the next round.
        records.truncate(MAX_RECORDS_PER_BATCH);
        self.propose(&records);
    }
}

fn has_preferred_leader(partition: &PartitionRecord) -> bool {
    partition.replicas.first() == Some(&partition.leader)
}

/// The response to a request that fails as a whole.
pub(crate) fn refusal(
    version: i16,
    request: &ElectLeadersRequest,
    (error, message): &ApiError,
) -> ElectLeadersResponse {
    let mut response = ElectLeadersResponse::default();
    if version >= 1 {
        response.error_code = error.code();
    }
    for topic in request.topic_partitions.iter().flatten() {
        let results = topic.partitions.iter().map(|&partition| {
            let mut result = partition_result(partition, Ok(()));
            result.error_code = error.code();
            result.error_message = error_message(message);
            result
        });
        response.replica_election_results.push(election_result(&topic.topic, results.collect()));
    }
    response
}

fn election_result(topic: &str, partitions: Vec<PartitionResult>) -> ReplicaElectionResult {
    let mut result = ReplicaElectionResult::default();
    result.topic = text(topic);
    result.partition_result = partitions;
    result
}

fn partition_result(partition: i32, elected: Result<(), ApiError>) -> PartitionResult {
    let mut result = PartitionResult::default();
    result.partition_id = partition;
    result.error_message = None;
    if let Err((error, message)) = elected {
        result.error_code = error.code();
        result.error_message = Some(text(&message));
    }
    result
}

fn default_error(error: ErrorCode) -> ApiError {
    (error, error.message().to_owned())
}
