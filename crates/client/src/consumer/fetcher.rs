//! Fetches records, with one request at a time to each broker, and keeps them until the owner takes them.

use core::cmp::Reverse;
use core::ops::Bound::{Excluded, Included, Unbounded};
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use shore_base::{Collect, Duration, Instant};
use shore_wire::error::ErrorCode;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic};
use shore_wire::messages::fetch_response::PartitionData;
use shore_wire::messages::{FetchRequest, FetchResponse, StrBytes};

use super::fetch_session::{FetchPosition, TopicKeys};
use super::group::Membership;
use super::position::{Position, ReadReplica};
use super::records::read_partition;
use super::{Consumer, ConsumerEvent, GroupProtocol, Isolation, Purpose, Records};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_stale_metadata};
use crate::network::{Target, decode};

/// The memory that the records of one response may take, because the fetch limits count only compressed bytes. The
/// other records are fetched again.
const MAX_RESPONSE_MEMORY: usize = 128 << 20;

impl Consumer {
    pub(super) fn pump_fetches(&mut self) {
        let mut by_node: BTreeMap<i32, Vec<(TopicPartition, FetchPosition)>> = BTreeMap::new();
        let mut busy: BTreeSet<i32> = BTreeSet::new();
        for (tp, partition_state) in &mut self.partitions {
            let Position::Fetching { fetch, not_before, .. } = partition_state.state else { continue };
            let Some(partition) = self.network.cluster.leader(&tp.topic, tp.partition) else {
                self.network.refresh_metadata();
                continue;
            };
            partition_state.read_replica.take_if(|replica| {
                let is_online = self.network.cluster.brokers.contains_key(&replica.node);
                !is_online || replica.leader_epoch != partition.leader_epoch || replica.expires_at <= self.now
            });
            let node = partition_state.read_replica.map_or(partition.leader, |replica| replica.node);
            if self.sessions.by_node.get(&node).is_some_and(|session| session.in_flight) {
                continue;
            }
            if partition_state.has_records() {
                // Like Java's consumer since 4.0: fetch from a broker only when all its records are used, so that its
                // session stays stable.
                busy.insert(node);
            } else if !partition_state.paused && not_before <= self.now && partition_state.buffer.is_empty() {
                let position = FetchPosition { offset: fetch, leader_epoch: partition.leader_epoch };
                by_node.entry(node).or_default().push((tp.clone(), position));
            }
        }
        for (node, partitions) in by_node {
            if !busy.contains(&node) {
                self.fetch_from(node, partitions);
            }
        }
    }

    fn fetch_from(&mut self, node: i32, partitions: Vec<(TopicPartition, FetchPosition)>) {
        let session = self.sessions.by_node.entry(node).or_default();
        if session.not_before > self.now {
            return;
        }
        let target = Target::Broker(node);
        if !self.network.ensure_ready(self.now, target) {
            return;
        }
        let ids_known = partitions.iter().all(|(tp, _)| !self.network.cluster.topic_id(&tp.topic).is_zero());
        // Newer versions need the ids of all topics.
        let max_version = if ids_known { 17 } else { 12 };
        let Some(version) = self.network.version::<FetchRequest>(target, max_version) else { return };
        if session.outdated {
            session.restart();
        }
        let mut request = FetchRequest::default();
        if version < 15 {
            request.replica_id = -1;
        }
        request.max_wait_ms = self.config.fetch_max_wait.as_millis() as i32;
        request.min_bytes = self.config.fetch_min_bytes;
        request.max_bytes = self.config.fetch_max_bytes;
        request.isolation_level = self.config.isolation.code();
        if version >= 11 {
            request.rack_id = StrBytes::from(self.config.rack.as_str());
        }
        let requested: BTreeMap<TopicPartition, i64> =
            partitions.iter().map(|(tp, position)| (tp.clone(), position.offset)).collect_map();
        let keys = TopicKeys { cluster: &self.network.cluster, by_id: version >= 13 };
        if version >= 7 {
            request.session_id = session.id;
            request.session_epoch = session.epoch;
            request.forgotten_topics_data = session.take_forgotten_topics(&requested, &keys);
        }
        for topic_partitions in session.update(partitions).chunk_by(|(left, _), (right, _)| left.topic == right.topic) {
            let name = &topic_partitions[0].0.topic;
            let mut topic = FetchTopic::default();
            topic.topic = keys.name(name);
            topic.topic_id = keys.id(name);
            for (tp, position) in topic_partitions {
                let mut partition = FetchPartition::default();
                partition.partition = tp.partition;
                partition.fetch_offset = position.offset;
                if version >= 5 {
                    partition.log_start_offset = -1;
                }
                if version >= 9 {
                    partition.current_leader_epoch = position.leader_epoch;
                }
                partition.partition_max_bytes = self.config.max_partition_fetch_bytes;
                topic.partitions.push(partition);
            }
            request.topics.push(topic);
        }
        let purpose = Purpose::Fetch { node, requested };
        let timeout = self.config.client.request_timeout.max(self.config.fetch_max_wait + Duration::from_secs(1));
        match self.network.send_with_timeout(self.now, target, version, &request, purpose, timeout) {
            Ok(()) => session.in_flight = true,
            Err(error) => self.fail("fetching", error),
        }
    }

    pub(super) fn handle_fetch(
        &mut self,
        node: i32,
        requested: BTreeMap<TopicPartition, i64>,
        version: i16,
        frame: Bytes,
    ) {
        let response = decode::<FetchResponse>(version, frame);
        let session = self.sessions.by_node.entry(node).or_default();
        session.in_flight = false;
        let Ok(response) = response else {
            session.restart();
            session.not_before = self.now + self.network.backoff(1);
            return;
        };
        if response.error_code != 0 {
            return self.handle_fetch_error(node, response.error_code);
        }
        session.advance(response.session_id);
        let mut is_outdated = false;
        let mut partitions = Vec::new();
        for topic in response.responses {
            let name = match version {
                13.. => self.network.cluster.topic_name(topic.topic_id).map(str::to_owned),
                _ => Some(topic.topic.into_string()),
            };
            let Some(name) = name else {
                is_outdated = true;
                continue;
            };
            for data in topic.partitions {
                let tp = TopicPartition::new(name.clone(), data.partition_index);
                if let Some(fetch) = requested.get(&tp) {
                    partitions.push((tp, *fetch, data));
                }
            }
        }
        // Otherwise the same partitions could use up the memory of every response.
        partitions.sort_by_key(|(tp, ..)| Reverse(self.partitions.get(tp).map(|state| state.skipped_responses)));
        let mut room = self.buffer_room().min(MAX_RESPONSE_MEMORY);
        for (tp, fetch, data) in partitions {
            self.handle_partition(node, &tp, fetch, data, &mut room);
        }
        if is_outdated {
            // The session contains a topic whose id is no longer in the metadata. Without a backoff, the consumer would
            // retry in a busy loop.
            let session = self.sessions.by_node.entry(node).or_default();
            session.restart();
            session.not_before = self.now + self.network.backoff(1);
        }
    }

    /// The next fetches go to the leaders, which may name another follower.
    pub(super) fn handle_lost_fetch(&mut self, node: i32) {
        self.sessions.restart(node);
        for partition_state in self.partitions.values_mut() {
            partition_state.read_replica.take_if(|replica| replica.node == node);
        }
    }

    /// Changes `client.rack`, as a new deployment would. The group and the leaders then choose again.
    pub fn set_rack(&mut self, rack: &str) {
        if self.config.rack == rack {
            return;
        }
        rack.clone_into(&mut self.config.rack);
        for partition_state in self.partitions.values_mut() {
            partition_state.read_replica = None;
        }
        if self.config.protocol == GroupProtocol::Classic && matches!(self.membership, Membership::Stable) {
            self.rejoin();
        }
    }

    /// The broker from which the consumer reads a partition, if that is not the leader.
    pub fn read_replica(&self, tp: &TopicPartition) -> Option<i32> {
        Some(self.partitions.get(tp)?.read_replica?.node)
    }

    fn handle_fetch_error(&mut self, node: i32, code: i16) {
        let session = self.sessions.by_node.entry(node).or_default();
        session.restart();
        if code == ErrorCode::FetchSessionIdNotFound.code() {
            session.id = 0;
        } else {
            session.not_before = self.now + self.network.backoff(1);
        }
        if is_stale_metadata(code) || code == ErrorCode::FetchSessionTopicIdError.code() {
            self.network.refresh_metadata();
        }
    }

    /// Buffers the fetched records of a partition, or handles its error. Subtracts their memory from `room`.
    fn handle_partition(
        &mut self,
        node: i32,
        tp: &TopicPartition,
        requested: i64,
        data: PartitionData,
        room: &mut usize,
    ) {
        let backoff = self.network.backoff(1);
        let has_batches = data.records.as_ref().is_some_and(|batches| !batches.is_empty());
        let Some(partition_state) = self.partitions.get_mut(tp) else { return };
        let Position::Fetching { fetch, next, not_before } = &mut partition_state.state else { return };
        if *fetch != requested || !partition_state.buffer.is_empty() {
            // The owner has changed the position meanwhile.
            return;
        }
        let leader = self.network.cluster.leader(&tp.topic, tp.partition);
        let is_from_follower = partition_state.read_replica.is_some() || leader.is_some_and(|it| it.leader != node);
        if data.error_code != 0 {
            partition_state.read_replica = None;
        }
        match ErrorCode::from_code(data.error_code) {
            Some(ErrorCode::None) => {}
            // A follower may only be behind. The leader knows whether the offset exists.
            Some(ErrorCode::OffsetOutOfRange) if is_from_follower => return *not_before = self.now + backoff,
            Some(ErrorCode::OffsetOutOfRange) => return self.reset(tp),
            _ => {
                *not_before = self.now + backoff;
                if is_stale_metadata(data.error_code) {
                    self.network.refresh_metadata();
                } else if data.error_code != ErrorCode::UnknownLeaderEpoch.code() {
                    let error = ClientError::from_code(data.error_code);
                    if error.is_denial() {
                        *not_before = self.now + self.config.client.retry_backoff.max;
                    }
                    self.events.push_back(ConsumerEvent::Failed { what: "fetching", error });
                }
                return;
            }
        }
        partition_state.end = Some(match self.config.isolation {
            Isolation::ReadUncommitted => data.high_watermark,
            Isolation::ReadCommitted => data.last_stable_offset,
        });
        partition_state.high_watermark = Some(data.high_watermark);
        if let Some(leader) = leader.filter(|_| data.preferred_read_replica >= 0) {
            let node = data.preferred_read_replica;
            let expires_at = self.now + self.config.client.metadata_max_age;
            partition_state.read_replica = Some(ReadReplica { node, leader_epoch: leader.leader_epoch, expires_at });
            // Otherwise the consumer would ask the leader again at once, and get the same response.
            if !self.network.cluster.brokers.contains_key(&node) {
                *not_before = self.now + backoff;
                self.network.refresh_metadata();
            }
            return;
        }
        if has_batches && *room == 0 {
            *not_before = self.now + backoff;
            partition_state.skipped_responses += 1;
            return;
        }
        partition_state.skipped_responses = 0;
        match read_partition(data, requested, self.config.isolation, *room) {
            Ok((records, end)) => {
                *room = room.saturating_sub(records.iter().map(|record| record.memory_bytes()).sum());
                partition_state.buffer.extend(records);
                *fetch = end;
                if partition_state.buffer.is_empty() {
                    // The response has only markers and aborted records, which the owner does not see.
                    *next = end;
                }
            }
            Err(error) => {
                *not_before = self.now + backoff;
                self.events.push_back(ConsumerEvent::Failed { what: "reading records", error });
            }
        }
    }

    fn buffer_room(&self) -> usize {
        let Some(limit) = self.config.max_buffered_bytes else { return usize::MAX };
        let buffered = self.partitions.values().flat_map(|partition_state| &partition_state.buffer);
        limit.saturating_sub(buffered.map(|record| record.memory_bytes()).sum())
    }

    pub(super) fn take_records(&mut self, max: usize) -> Vec<Records> {
        let mut taken = Vec::new();
        if !self.partitions.values().any(|state| state.has_records()) {
            return taken;
        }
        let mut remaining = max;
        // The partitions take turns. Otherwise the first ones would starve the others while the owner is slow.
        let rounds = match self.last_drained.clone() {
            Some(last) => [Some((Excluded(last.clone()), Unbounded)), Some((Unbounded, Included(last)))],
            None => [Some((Unbounded, Unbounded)), None],
        };
        for range in rounds.into_iter().flatten() {
            for (tp, partition_state) in self.partitions.range_mut(range).filter(|(_, state)| state.has_records()) {
                if remaining == 0 {
                    return taken;
                }
                let records = partition_state.take(remaining);
                remaining -= records.len();
                taken.push(Records { tp: tp.clone(), records });
                if !partition_state.has_records() {
                    self.last_drained = Some(tp.clone());
                }
            }
        }
        taken
    }

    pub(super) fn fetch_wake(&self) -> Option<(Instant, &'static str)> {
        let waits = self.partitions.values().filter_map(|partition_state| match partition_state.state {
            Position::Fetching { not_before, .. } if not_before > self.now => Some(not_before),
            _ => partition_state.read_replica.map(|replica| replica.expires_at).filter(|at| *at > self.now),
        });
        let sessions =
            self.sessions.by_node.values().filter(|session| !session.in_flight).map(|session| session.not_before);
        waits.chain(sessions.filter(|due| *due > self.now)).min().map(|due| (due, "retry a fetch"))
    }
}
