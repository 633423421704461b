//! Committed offsets: only current members may commit (invariant 35), and each group gets back what it committed
//! (invariant 36).

use bytes::Bytes;
use shore_base::{Instant, NodeId};
use shore_wire::error::ErrorCode;
use shore_wire::frame::decode_request;
use shore_wire::messages::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, TxnOffsetCommitRequest,
};

use super::{BrokenInvariant, OffsetKey, WireChecker};

/// What a group committed for one partition.
#[derive(Clone, Debug, Default)]
pub(super) struct Commits {
    accepted: Option<i64>,
    /// Offsets of later commits without a response, or with an error after which they may or may not be stored.
    uncertain: Vec<i64>,
    /// The group's offsets or the topic may have been deleted.
    may_be_deleted: bool,
}

pub(super) struct CommitRequest {
    group: String,
    /// Topic, partition and offset.
    offsets: Vec<(String, i32, i64)>,
    /// The request's generation, if the group had a newer generation when the request arrived.
    stale_generation: Option<i32>,
}

/// After these errors a restarted node may still find the commit on its disk.
const UNCERTAIN_ERRORS: [ErrorCode; 4] = [
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
    ErrorCode::KafkaStorageError,
    ErrorCode::UnknownServerError,
];

/// The group whose offsets a request asks for. The simulated clients ask for one group at a time.
pub(super) fn fetched_group(body: Bytes, version: i16) -> Option<String> {
    let request = decode_request::<OffsetFetchRequest>(body, version).ok()?;
    let group = request.groups.first().map_or(&request.group_id, |group| &group.group_id);
    Some(group.as_str().to_owned())
}

impl WireChecker {
    pub(super) fn read_commit(&mut self, node: NodeId, at: Instant, request: OffsetCommitRequest) -> CommitRequest {
        let broker = self.broker(node);
        broker.groups.on_request(at, &request.group_id, &request.member_id);
        let newest = broker.joined_generations.get(request.group_id.as_str()).copied().unwrap_or(-1);
        let generation = request.generation_id_or_member_epoch;
        let stale_generation = (0..newest).contains(&generation).then_some(generation);
        let group = request.group_id.into_string();
        let mut offsets = Vec::new();
        for topic in request.topics {
            let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
            for partition in topic.partitions {
                offsets.push((name.clone(), partition.partition_index, partition.committed_offset));
            }
        }
        for (topic, partition, offset) in &offsets {
            let key = (group.clone(), topic.clone(), *partition);
            self.commits.entry(key).or_default().uncertain.push(*offset);
        }
        CommitRequest { group, offsets, stale_generation }
    }

    /// Records the offsets as uncertain, because they count only if their transaction commits.
    pub(super) fn on_transactional_commit(&mut self, request: &TxnOffsetCommitRequest) {
        for topic in &request.topics {
            let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
            for partition in &topic.partitions {
                let key = (request.group_id.as_str().to_owned(), name.clone(), partition.partition_index);
                self.commits.entry(key).or_default().uncertain.push(partition.committed_offset);
            }
        }
    }

    pub(super) fn allow_lost_offsets(&mut self, is_lost: impl Fn(&OffsetKey) -> bool) {
        for (_, commits) in self.commits.iter_mut().filter(|(key, _)| is_lost(key)) {
            commits.may_be_deleted = true;
        }
    }

    pub(super) fn check_commit(
        &mut self,
        request: &CommitRequest,
        response: &OffsetCommitResponse,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let group = &request.group;
        for topic in &response.topics {
            let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
            // A coordinator can learn of a deletion later than the other brokers.
            let may_be_of_deleted_topic = self.brokers.len() > 1 && self.topics.changes(&name).deleted;
            for partition in &topic.partitions {
                let key = (group.clone(), name.clone(), partition.partition_index);
                let requested = request.offsets.iter().find(|(name, index, _)| *name == key.1 && *index == key.2);
                let (Some((_, _, offset)), Some(commits)) = (requested, self.commits.get_mut(&key)) else { continue };
                let Some(index) = commits.uncertain.iter().position(|uncertain| uncertain == offset) else { continue };
                if partition.error_code == 0 {
                    if let Some(generation) = request.stale_generation {
                        let details = format!("{group} accepted offset {offset} from its old generation {generation}");
                        broken.push(("35: only current members commit offsets", details));
                    }
                    // The node serves the requests of one connection in order, so this commit replaces the earlier
                    // ones.
                    commits.uncertain.drain(..=index);
                    commits.accepted = Some(*offset);
                    commits.may_be_deleted = may_be_of_deleted_topic;
                } else if !UNCERTAIN_ERRORS.iter().any(|error| error.code() == partition.error_code) {
                    commits.uncertain.remove(index);
                }
            }
        }
        broken
    }

    pub(super) fn check_committed_offsets(
        &mut self,
        group: &str,
        response: &OffsetFetchResponse,
    ) -> Vec<BrokenInvariant> {
        let mut found = Vec::new();
        // Since version 8 the response has one entry per group.
        for group in response.groups.iter().filter(|group| group.error_code == 0) {
            for topic in &group.topics {
                let name = self.topic_name(topic.name.as_str(), topic.topic_id.to_bytes());
                for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                    found.push((name.clone(), partition.partition_index, partition.committed_offset));
                }
            }
        }
        for topic in response.topics.iter().filter(|_| response.error_code == 0) {
            for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                found.push((topic.name.as_str().to_owned(), partition.partition_index, partition.committed_offset));
            }
        }
        let mut broken = Vec::new();
        for (topic, partition, offset) in found {
            let commits = self.commits.entry((group.to_owned(), topic.clone(), partition)).or_default();
            let is_possible = commits.uncertain.contains(&offset)
                || commits.accepted.unwrap_or(-1) == offset
                || (offset == -1 && commits.may_be_deleted);
            if !is_possible {
                let details =
                    format!("{group} got offset {offset} for {topic}-{partition}, but its commits were {commits:?}");
                broken.push(("36: a group gets back the offsets that it committed", details));
            }
        }
        broken
    }
}
