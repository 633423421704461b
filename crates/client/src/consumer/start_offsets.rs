//! Finds the offsets at which to start reading: the committed ones, or those of `auto.offset.reset`.

use std::collections::BTreeMap;
use std::iter::once;

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use shore_wire::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetFetchRequest, OffsetFetchResponse, StrBytes,
};

use super::commits::TOPIC_ID_VERSION;
use super::position::{PartitionState, Position};
use super::{Consumer, ConsumerConfig, ConsumerEvent, OffsetReset, Purpose};
use crate::cluster::{Cluster, TopicPartition};
use crate::error::{ClientError, is_retriable, is_wrong_coordinator};
use crate::network::{Target, decode};

impl Consumer {
    /// Fetches the offsets that partitions need before they can be read.
    pub(super) fn pump_positions(&mut self) {
        if self.partitions.values().any(|partition_state| matches!(partition_state.state, Position::NeedsCommitted)) {
            self.fetch_committed_offsets();
        }
        if self.partitions.values().any(|partition_state| matches!(partition_state.state, Position::NeedsReset { .. }))
        {
            self.fetch_reset_offsets();
        }
    }

    pub(super) fn positions_wake(&self) -> Option<(Instant, &'static str)> {
        let soonest = |partition_state: &PartitionState| match partition_state.state {
            Position::NeedsReset { in_flight: false, not_before } => Some((not_before, "list offsets")),
            Position::NeedsCommitted if !self.offset_fetch_in_flight => {
                Some((self.offsets_not_before, "fetch committed offsets"))
            }
            _ => None,
        };
        self.partitions.values().filter_map(soonest).min_by_key(|(due, _)| *due)
    }

    fn fetch_committed_offsets(&mut self) {
        if self.offset_fetch_in_flight || self.offsets_not_before > self.now {
            return;
        }
        let Some(target) = self.coordinator_ready() else { return };
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for (tp, partition_state) in &self.partitions {
            if matches!(partition_state.state, Position::NeedsCommitted) {
                topics.entry(&tp.topic).or_default().push(tp.partition);
            }
        }
        let max_version = self.newest_version_for(topics.keys().copied());
        let Some(version) = self.network.version::<OffsetFetchRequest>(target, max_version) else { return };
        let request = offset_fetch_request(self.group_id(), topics, &self.network.cluster, version);
        self.offset_fetch_in_flight =
            self.network.send(self.now, target, version, &request, Purpose::FetchOffsets).is_ok();
    }

    pub(super) fn handle_committed_offsets(&mut self, version: i16, frame: Bytes) {
        self.offset_fetch_in_flight = false;
        let Ok(response) = decode::<OffsetFetchResponse>(version, frame) else {
            self.offsets_not_before = self.now + self.network.backoff(1);
            return;
        };
        let (group_code, found) = committed_offsets(response, &self.network.cluster, version);
        let codes = found.iter().map(|(_, _, code)| *code);
        let code = once(group_code).chain(codes).find(|code| *code != 0).unwrap_or(0);
        if code != 0 {
            self.offsets_not_before = self.now + self.network.backoff(1);
            let error = ClientError::from_code(code);
            if error.is_denial() {
                self.offsets_not_before = self.now + self.config.client.retry_backoff.max;
                self.events.push_back(ConsumerEvent::Failed { what: "fetching committed offsets", error });
            } else if is_wrong_coordinator(code) {
                self.mark_coordinator_unknown();
            } else if code == ErrorCode::UnknownTopicId.code() {
                self.network.refresh_metadata();
            } else if !is_retriable(code) && code != ErrorCode::UnstableOffsetCommit.code() {
                self.fail("fetching committed offsets", error);
            }
            return;
        }
        for (tp, offset, _) in found {
            let Some(partition_state) = self.partitions.get_mut(&tp) else { continue };
            if !matches!(partition_state.state, Position::NeedsCommitted) {
                continue;
            }
            if offset >= 0 {
                partition_state.seek_to(offset);
                partition_state.committed = Some(offset);
                self.events.push_back(ConsumerEvent::Positioned { tp, offset, committed: true });
            } else {
                self.reset(&tp);
            }
        }
    }

    /// The offsets of a deleted topic would skip the first records of a new topic with its name.
    pub(super) fn restart_recreated_topics(&mut self) {
        for (tp, partition_state) in &mut self.partitions {
            let new_id = self.network.cluster.topic_id(&tp.topic);
            let old_id = core::mem::replace(&mut partition_state.topic_id, new_id);
            let is_recreated = old_id != new_id && !old_id.is_zero() && !new_id.is_zero();
            if !is_recreated || partition_state.position().is_none() {
                continue;
            }
            // All records of the new topic are newer than the position, so `auto.offset.reset` does not apply.
            partition_state.seek_to(0);
            partition_state.committed = None;
            partition_state.end = None;
            for commit in self.commits.explicit.iter_mut().flatten().filter(|commit| commit.tp == *tp) {
                commit.offset = 0;
            }
            self.events.push_back(ConsumerEvent::Positioned { tp: tp.clone(), offset: 0, committed: false });
        }
    }

    /// Applies `auto.offset.reset` to a partition without a valid offset.
    pub(super) fn reset(&mut self, tp: &TopicPartition) {
        let Some(partition_state) = self.partitions.get_mut(tp) else { return };
        partition_state.buffer.clear();
        if self.config.offset_reset_for(&tp.topic) == OffsetReset::None {
            partition_state.state = Position::Undefined;
            self.events.push_back(ConsumerEvent::NoOffset { tp: tp.clone() });
        } else {
            partition_state.state = Position::NeedsReset { in_flight: false, not_before: Instant::ZERO };
        }
    }

    /// Looks up the offsets for `auto.offset.reset` again, after a backoff.
    pub(super) fn reset_later(&mut self, partitions: &[TopicPartition]) {
        let not_before = self.now + self.network.backoff(1);
        for tp in partitions {
            if let Some(partition_state) = self.partitions.get_mut(tp)
                && matches!(partition_state.state, Position::NeedsReset { .. })
            {
                partition_state.state = Position::NeedsReset { in_flight: false, not_before };
            }
        }
    }

    fn fetch_reset_offsets(&mut self) {
        let mut by_leader: BTreeMap<(i32, OffsetReset), Vec<TopicPartition>> = BTreeMap::new();
        for (tp, partition_state) in &self.partitions {
            let Position::NeedsReset { in_flight: false, not_before } = partition_state.state else { continue };
            if not_before > self.now {
                continue;
            }
            match self.network.cluster.leader(&tp.topic, tp.partition) {
                Some(partition) => {
                    let key = (partition.leader, self.config.offset_reset_for(&tp.topic));
                    by_leader.entry(key).or_default().push(tp.clone());
                }
                None => self.network.refresh_metadata(),
            }
        }
        for ((leader, reset), partitions) in by_leader {
            let timestamp = if reset == OffsetReset::Earliest { -2 } else { -1 };
            let target = Target::Broker(leader);
            if !self.network.ensure_ready(self.now, target) {
                continue;
            }
            let Some(version) = self.network.version::<ListOffsetsRequest>(target, 10) else { continue };
            let request = list_offsets_request(&partitions, timestamp, &self.config, version);
            let purpose = Purpose::ListOffsets { partitions: partitions.clone() };
            if self.network.send(self.now, target, version, &request, purpose).is_ok() {
                for tp in &partitions {
                    if let Some(partition_state) = self.partitions.get_mut(tp) {
                        partition_state.state = Position::NeedsReset { in_flight: true, not_before: self.now };
                    }
                }
            }
        }
    }

    pub(super) fn handle_list_offsets(&mut self, mut missing: Vec<TopicPartition>, version: i16, frame: Bytes) {
        let denial = ErrorCode::TopicAuthorizationFailed;
        let mut is_denied = false;
        if let Ok(response) = decode::<ListOffsetsResponse>(version, frame) {
            for topic in response.topics {
                is_denied |= topic.partitions.iter().any(|partition| partition.error_code == denial.code());
                for partition in topic.partitions.iter().filter(|partition| partition.error_code == 0) {
                    let tp = TopicPartition::new(topic.name.as_str(), partition.partition_index);
                    missing.retain(|other| *other != tp);
                    let Some(partition_state) = self.partitions.get_mut(&tp) else { continue };
                    if matches!(partition_state.state, Position::NeedsReset { in_flight: true, .. }) {
                        partition_state.seek_to(partition.offset);
                        let offset = partition.offset;
                        self.events.push_back(ConsumerEvent::Positioned { tp, offset, committed: false });
                    }
                }
            }
        }
        if is_denied {
            self.events
                .push_back(ConsumerEvent::Failed { what: "listing offsets", error: ClientError::Broker(denial) });
        }
        if !missing.is_empty() {
            self.network.refresh_metadata();
            self.reset_later(&missing);
        }
    }
}

/// Builds the request for the committed offsets of a group. `topics` has the partition numbers of each topic.
fn offset_fetch_request(
    group_id: StrBytes,
    topics: BTreeMap<&str, Vec<i32>>,
    cluster: &Cluster,
    version: i16,
) -> OffsetFetchRequest {
    let mut request = OffsetFetchRequest::default();
    if version >= 7 {
        request.require_stable = true;
    }
    if version < 8 {
        request.group_id = group_id;
        let topic = |(name, indexes): (&str, Vec<i32>)| {
            let mut topic = OffsetFetchRequestTopic::default();
            topic.name = StrBytes::from(name);
            topic.partition_indexes = indexes;
            topic
        };
        request.topics = Some(topics.into_iter().map(topic).collect());
        return request;
    }
    let mut group = OffsetFetchRequestGroup::default();
    group.group_id = group_id;
    let topic = |(name, indexes): (&str, Vec<i32>)| {
        let mut topic = OffsetFetchRequestTopics::default();
        match version >= TOPIC_ID_VERSION {
            true => topic.topic_id = cluster.topic_id(name),
            false => topic.name = StrBytes::from(name),
        }
        topic.partition_indexes = indexes;
        topic
    };
    group.topics = Some(topics.into_iter().map(topic).collect());
    if version >= 9 {
        group.member_epoch = -1;
    }
    request.groups = vec![group];
    request
}

/// Returns the error code of the group, and the committed offset and error code of each partition.
fn committed_offsets(
    mut response: OffsetFetchResponse,
    cluster: &Cluster,
    version: i16,
) -> (i16, Vec<(TopicPartition, i64, i16)>) {
    let mut found = Vec::new();
    let Some(group) = response.groups.pop().filter(|_| version >= 8) else {
        for topic in response.topics {
            for partition in topic.partitions {
                let tp = TopicPartition::new(topic.name.as_str(), partition.partition_index);
                found.push((tp, partition.committed_offset, partition.error_code));
            }
        }
        return (response.error_code, found);
    };
    for topic in group.topics {
        let name = match version >= TOPIC_ID_VERSION {
            true => cluster.topic_name(topic.topic_id).unwrap_or_default(),
            false => topic.name.as_str(),
        };
        for partition in topic.partitions {
            let tp = TopicPartition::new(name, partition.partition_index);
            found.push((tp, partition.committed_offset, partition.error_code));
        }
    }
    (group.error_code, found)
}

/// Builds the request for the first or last offsets of partitions, ordered by topic.
fn list_offsets_request(
    partitions: &[TopicPartition],
    timestamp: i64,
    config: &ConsumerConfig,
    version: i16,
) -> ListOffsetsRequest {
    let mut request = ListOffsetsRequest::default();
    request.replica_id = -1;
    if version >= 2 {
        request.isolation_level = config.isolation.code();
    }
    if version >= 10 {
        request.timeout_ms = config.client.request_timeout.as_millis() as i32;
    }
    for topic_partitions in partitions.chunk_by(|left, right| left.topic == right.topic) {
        let mut topic = ListOffsetsTopic::default();
        topic.name = StrBytes::from(topic_partitions[0].topic.as_str());
        for tp in topic_partitions {
            let mut partition = ListOffsetsPartition::default();
            partition.partition_index = tp.partition;
            partition.timestamp = timestamp;
            topic.partitions.push(partition);
        }
        request.topics.push(topic);
    }
    request
}
