//! Commits offsets.

use std::collections::VecDeque;

use bytes::Bytes;
use core::time::Duration;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use shore_wire::messages::{OffsetCommitRequest, OffsetCommitResponse, StrBytes};

use super::position::PartitionState;
use super::{Consumer, ConsumerEvent, Purpose};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_retriable, is_stale_metadata, is_wrong_coordinator};
use crate::network::decode;

/// The offset of the next record to read in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Commit {
    pub tp: TopicPartition,
    pub offset: i64,
    /// A string that the coordinator stores with the offset.
    pub metadata: String,
}

/// The state of offset commits.
#[derive(Clone, Debug, Default)]
pub(super) struct Commits {
    /// A commit has to be sent, or sent again.
    pub needed: bool,
    /// The owner's unfinished commits, oldest first. If there are none, the consumer commits its current positions.
    pub explicit: VecDeque<Vec<Commit>>,
    pub in_flight: bool,
    /// When the next automatic commit is due.
    next_auto: Option<Instant>,
    not_before: Instant,
    attempts: u32,
}

impl Commits {
    pub fn begin(&mut self, now: Instant, interval: Option<Duration>) {
        self.next_auto = interval.map(|interval| now + interval);
        self.attempts = 0;
        self.not_before = now;
    }
}

/// From this version on, OffsetCommit and OffsetFetch identify topics by id.
pub(super) const TOPIC_ID_VERSION: i16 = 10;
/// How many times the consumer tries the final commit before a rebalance or a close.
const MAX_FINAL_ATTEMPTS: u32 = 5;

impl Consumer {
    pub(super) fn pump_commits(&mut self) {
        if self.config.group_id.is_none() {
            return;
        }
        if self.in_poll && self.commits.next_auto.is_some_and(|due| due <= self.now) {
            self.commits.next_auto = self.config.auto_commit.map(|interval| self.now + interval);
            self.commits.needed |= !self.uncommitted().is_empty();
        }
        if self.commits.needed && self.may_commit() && !self.commits.in_flight && self.commits.not_before <= self.now {
            self.send_commit();
        }
    }

    /// Commits before the consumer revokes partitions. Returns true when nothing is left to commit, or after too many
    /// attempts.
    pub(super) fn finish_commits(&mut self) -> bool {
        if self.commits.in_flight {
            return false;
        }
        let commits_positions = self.config.auto_commit.is_some() || self.config.commits_on_revoke;
        let automatic = commits_positions && !self.uncommitted().is_empty();
        if self.config.group_id.is_none()
            || !(automatic || self.commits.needed)
            || self.commits.attempts >= MAX_FINAL_ATTEMPTS
        {
            return true;
        }
        self.commits.needed = true;
        if self.commits.not_before <= self.now {
            self.send_commit();
        }
        // `send_commit` may have found nothing to commit.
        !self.commits.in_flight && !self.commits.needed
    }

    /// The oldest explicit commit, or else the positions that differ from the committed offsets.
    pub fn uncommitted(&self) -> Vec<Commit> {
        if let Some(explicit) = self.commits.explicit.front() {
            return explicit.clone();
        }
        let moved = |(tp, partition_state): (&TopicPartition, &PartitionState)| {
            let position =
                partition_state.position().filter(|position| partition_state.committed != Some(*position))?;
            Some(Commit { tp: tp.clone(), offset: position, metadata: String::new() })
        };
        self.partitions.iter().filter_map(moved).collect()
    }

    fn send_commit(&mut self) {
        let offsets = self.uncommitted();
        if offsets.is_empty() {
            self.commits.needed = false;
            return;
        }
        // Without a generation, the coordinator would accept a removed member's commit as if a tool had sent it.
        if !self.topics.is_empty() && self.generation < 0 && !self.commits.explicit.is_empty() {
            return self.fail_commit(ClientError::Broker(ErrorCode::UnknownMemberId));
        }
        let Some(target) = self.coordinator_ready() else { return };
        let max_version = self.newest_version_for(offsets.iter().map(|commit| &*commit.tp.topic));
        let Some(version) = self.network.version::<OffsetCommitRequest>(target, max_version) else { return };
        let mut request = OffsetCommitRequest::default();
        request.group_id = self.group_id();
        let subscribed = !self.topics.is_empty();
        request.generation_id_or_member_epoch = if subscribed { self.generation } else { -1 };
        request.member_id = StrBytes::from(if subscribed { self.member_id.as_str() } else { "" });
        if version >= 7 && subscribed {
            request.group_instance_id = self.instance_id();
        }
        for topic_partitions in offsets.chunk_by(|left, right| left.tp.topic == right.tp.topic) {
            let name = &topic_partitions[0].tp.topic;
            let mut topic = OffsetCommitRequestTopic::default();
            match version >= TOPIC_ID_VERSION {
                true => topic.topic_id = self.network.cluster.topic_id(name),
                false => topic.name = StrBytes::from(name.as_str()),
            }
            for Commit { tp, offset, metadata } in topic_partitions {
                let mut partition = OffsetCommitRequestPartition::default();
                partition.partition_index = tp.partition;
                partition.committed_offset = *offset;
                partition.committed_metadata = Some(StrBytes::from(metadata.as_str()));
                topic.partitions.push(partition);
            }
            request.topics.push(topic);
        }
        let offsets = offsets.into_iter().map(|commit| (commit.tp, commit.offset)).collect();
        let purpose = Purpose::Commit { generation: self.generation, offsets };
        match self.network.send(self.now, target, version, &request, purpose) {
            Ok(()) => {
                self.commits.in_flight = true;
                self.commits.needed = false;
            }
            Err(error) => self.fail_commit(error),
        }
    }

    pub(super) fn handle_commit(
        &mut self,
        generation: i32,
        offsets: Vec<(TopicPartition, i64)>,
        version: i16,
        frame: Bytes,
    ) {
        self.commits.in_flight = false;
        let response: OffsetCommitResponse = match decode(version, frame) {
            Ok(response) => response,
            Err(error) => return self.fail_commit(error),
        };
        let codes = response.topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.error_code);
        let Some(code) = codes.into_iter().find(|code| *code != 0) else {
            self.commits.attempts = 0;
            for (tp, offset) in &offsets {
                if let Some(partition_state) = self.partitions.get_mut(tp) {
                    partition_state.committed = Some(*offset);
                }
            }
            self.commits.explicit.pop_front();
            self.commits.needed |= !self.commits.explicit.is_empty();
            self.events.push_back(ConsumerEvent::Committed { offsets });
            return;
        };
        if is_wrong_coordinator(code) {
            self.mark_coordinator_unknown();
            return self.retry_commit();
        }
        // The next heartbeat brings the current epoch.
        if code == ErrorCode::StaleMemberEpoch.code() {
            self.next_heartbeat = self.now;
            return self.retry_commit();
        }
        if code == ErrorCode::UnknownTopicId.code() {
            self.network.refresh_metadata();
        }
        let fenced = [ErrorCode::UnknownMemberId, ErrorCode::IllegalGeneration, ErrorCode::RebalanceInProgress];
        if fenced.iter().any(|error| error.code() == code) {
            // Other members may already have the partitions. They read the uncommitted records again.
            self.commits.attempts = MAX_FINAL_ATTEMPTS;
            self.fail_commit(ClientError::from_code(code));
            if generation == self.generation {
                self.handle_group_error("committing", code);
            }
            return;
        }
        // The owner may have named a partition that never exists.
        let is_out_of_retries =
            !self.commits.explicit.is_empty() && is_stale_metadata(code) && self.commits.attempts >= MAX_FINAL_ATTEMPTS;
        match is_retriable(code) && !is_out_of_retries {
            true => self.retry_commit(),
            false => self.fail_commit(ClientError::from_code(code)),
        }
    }

    /// Fails a commit that waits for a coordinator which the consumer may not use.
    pub(super) fn give_up_commit(&mut self, error: &ClientError) {
        if self.commits.needed && !self.commits.in_flight {
            self.commits.attempts = MAX_FINAL_ATTEMPTS;
            self.fail_commit(error.clone());
        }
    }

    fn fail_commit(&mut self, error: ClientError) {
        if error.is_denial() {
            // Otherwise the final commit before a rebalance or a close would be repeated without end.
            self.commits.attempts = MAX_FINAL_ATTEMPTS;
        }
        self.commits.explicit.pop_front();
        self.commits.needed = !self.commits.explicit.is_empty();
        self.events.push_back(ConsumerEvent::CommitFailed { error });
    }

    pub(super) fn retry_commit(&mut self) {
        self.commits.needed = true;
        self.commits.attempts += 1;
        self.commits.not_before = self.now + self.network.backoff(self.commits.attempts);
    }

    pub(super) fn commit_wake(&self) -> Option<(Instant, &'static str)> {
        if self.commits.needed && !self.commits.in_flight {
            return Some((self.commits.not_before, "retry a commit"));
        }
        let due = self.commits.next_auto.filter(|_| self.in_poll && !self.partitions.is_empty())?;
        Some((due, "auto.commit.interval.ms"))
    }

    /// The newest version that can identify these topics. If a topic id is unknown, the version must use names.
    pub(super) fn newest_version_for<'a>(&self, mut topics: impl Iterator<Item = &'a str>) -> i16 {
        match topics.all(|topic| !self.network.cluster.topic_id(topic).is_zero()) {
            true => TOPIC_ID_VERSION,
            false => TOPIC_ID_VERSION - 1,
        }
    }
}
