//! Membership in a consumer group: its states, heartbeats, and the errors that end it.

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::error::ErrorCode;
use shore_wire::messages::{HeartbeatRequest, HeartbeatResponse, StrBytes};

use super::assignor::{Assignor, Member};
use super::coordinator::Coordinator;
use super::modern::ModernAssignment;
use super::{Consumer, ConsumerEvent, Purpose};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_retriable, is_wrong_coordinator};
use crate::network::decode;

/// Out -> Unjoined -> Joining -> (Assigning ->) Syncing -> (Assigned ->) Stable -> Unjoined ...
#[derive(Clone, Debug)]
pub(super) enum Membership {
    /// The consumer has no subscription, or is closed.
    Out,
    /// The member has to join, after it has committed its offsets and revoked its partitions.
    Unjoined {
        not_before: Instant,
        attempts: u32,
    },
    Joining {
        attempts: u32,
    },
    /// The leader waits for metadata before it assigns partitions.
    Assigning {
        members: Vec<Member>,
        assignor: Assignor,
    },
    /// The leader waits until its owner has assigned the partitions.
    OwnerAssigning,
    Syncing,
    /// The member has received its new partitions, and switches to them when the owner is back in poll.
    Assigned(Vec<TopicPartition>),
    Stable,
    /// The member left because the owner exceeded `max.poll.interval.ms`. It joins again with the next poll.
    Dormant,
    Leaving,
    /// The coordinator rejected the member with a fatal error.
    Fatal,
}

impl Membership {
    pub fn name(&self) -> &'static str {
        match self {
            Self::Out => "out",
            Self::Unjoined { .. } => "unjoined",
            Self::Joining { .. } => "joining",
            Self::Assigning { .. } | Self::OwnerAssigning => "assigning",
            Self::Syncing => "syncing",
            Self::Assigned(_) => "assigned",
            Self::Stable => "stable",
            Self::Dormant => "dormant",
            Self::Leaving => "leaving",
            Self::Fatal => "fatal",
        }
    }
}

impl Consumer {
    pub(super) fn pump_group(&mut self) {
        if self.config.group_id.is_none() || (self.close_by.is_some() && matches!(self.membership, Membership::Out)) {
            return;
        }
        self.find_coordinator();
        if !self.is_classic() {
            return self.pump_modern_group();
        }
        match &self.membership {
            Membership::Unjoined { not_before, .. } if *not_before <= self.now && self.close_by.is_none() => {
                self.prepare_to_join()
            }
            Membership::Assigning { .. } => self.assign_partitions(),
            Membership::Dormant if self.in_poll && self.close_by.is_none() => {
                self.membership = Membership::Unjoined { not_before: self.now, attempts: 0 };
                self.prepare_to_join();
            }
            Membership::Stable | Membership::Assigned(_)
                if !self.in_poll && self.last_poll + self.config.max_poll_interval <= self.now =>
            {
                self.leave_after_max_poll_interval();
            }
            Membership::Assigned(_) => self.apply_assignment(),
            _ => {}
        }
        if self.in_poll || self.config.has_background_heartbeats {
            self.send_heartbeat();
        }
    }

    /// Sends a heartbeat if one is due.
    pub fn heartbeat(&mut self, now: Instant) {
        self.now = now;
        self.send_heartbeat();
    }

    /// Joins the group again as soon as possible, because of a rebalance.
    pub(super) fn rejoin(&mut self) {
        self.membership = Membership::Unjoined { not_before: self.now, attempts: 0 };
    }

    /// Joins the group again after a backoff.
    pub(super) fn rejoin_later(&mut self) {
        let attempts = match self.membership {
            Membership::Unjoined { attempts, .. } | Membership::Joining { attempts } => attempts + 1,
            _ => 1,
        };
        let not_before = self.now + self.network.backoff(attempts);
        self.membership = Membership::Unjoined { not_before, attempts };
    }

    /// Revokes all partitions.
    pub(super) fn revoke_all(&mut self) {
        self.revocation = None;
        let partitions: Vec<_> = core::mem::take(&mut self.partitions).into_keys().collect();
        self.last_assignment.clone_from(&partitions);
        let event = if self.generation >= 0 {
            ConsumerEvent::Revoked { partitions }
        } else {
            ConsumerEvent::Lost { partitions }
        };
        self.events.push_back(event);
    }

    /// Revokes some partitions.
    pub(super) fn revoke(&mut self, partitions: Vec<TopicPartition>) {
        self.revocation = None;
        for tp in &partitions {
            self.partitions.remove(tp);
        }
        if !partitions.is_empty() {
            self.sessions.renew();
            self.events.push_back(ConsumerEvent::Revoked { partitions });
        }
    }

    pub(super) fn group_id(&self) -> StrBytes {
        StrBytes::from(self.config.group_id.as_deref().unwrap_or_default())
    }

    pub(super) fn instance_id(&self) -> Option<StrBytes> {
        self.config.group_instance_id.as_deref().map(StrBytes::from)
    }

    /// Handles errors that JoinGroup, SyncGroup, Heartbeat and OffsetCommit have in common.
    pub(super) fn handle_group_error(&mut self, what: &'static str, code: i16) {
        if !self.is_classic() {
            return self.handle_modern_error(what, code);
        }
        match ErrorCode::from_code(code) {
            Some(ErrorCode::UnknownMemberId) => {
                self.member_id.clear();
                self.generation = -1;
                self.rejoin();
            }
            Some(ErrorCode::IllegalGeneration) => {
                self.generation = -1;
                self.rejoin();
            }
            Some(ErrorCode::RebalanceInProgress) => self.rejoin(),
            _ if is_wrong_coordinator(code) => {
                self.mark_coordinator_unknown();
                if !matches!(self.membership, Membership::Stable) {
                    self.rejoin_later();
                }
            }
            Some(ErrorCode::CoordinatorLoadInProgress) => {
                if !matches!(self.membership, Membership::Stable) {
                    self.rejoin_later();
                }
            }
            _ if is_retriable(code) => self.rejoin_later(),
            _ => self.fail(what, ClientError::from_code(code)),
        }
    }

    /// Whether the member belongs to the current generation, and is not about to join the next.
    fn is_member(&self) -> bool {
        matches!(self.membership, Membership::Stable | Membership::Assigned(_) | Membership::Syncing)
    }

    /// Whether the member may send a commit. It may not between its JoinGroup request and the SyncGroup response.
    pub(super) fn may_commit(&self) -> bool {
        !matches!(
            self.membership,
            Membership::Joining { .. }
                | Membership::Assigning { .. }
                | Membership::OwnerAssigning
                | Membership::Syncing
        )
    }

    fn send_heartbeat(&mut self) {
        let sends_heartbeats =
            self.is_member() || (matches!(self.membership, Membership::Unjoined { .. }) && self.generation >= 0);
        if !sends_heartbeats || !self.is_classic() || self.heartbeat_in_flight || self.next_heartbeat > self.now {
            return;
        }
        let Some(target) = self.coordinator_ready() else { return };
        let Some(version) = self.network.version::<HeartbeatRequest>(target, 4) else { return };
        let mut request = HeartbeatRequest::default();
        request.group_id = self.group_id();
        request.generation_id = self.generation;
        request.member_id = StrBytes::from(self.member_id.as_str());
        if version >= 3 {
            request.group_instance_id = self.instance_id();
        }
        let purpose = Purpose::Heartbeat { generation: self.generation };
        if self.network.send(self.now, target, version, &request, purpose).is_ok() {
            self.heartbeat_in_flight = true;
            self.next_heartbeat = self.now + self.config.heartbeat_interval;
        }
    }

    pub(super) fn handle_heartbeat(&mut self, generation: i32, version: i16, frame: Bytes) {
        self.heartbeat_in_flight = false;
        let Ok(response) = decode::<HeartbeatResponse>(version, frame) else { return };
        let is_current = generation == self.generation && self.is_member();
        if response.error_code != 0 && is_current {
            self.handle_group_error("a heartbeat", response.error_code);
        }
    }

    /// Reports an error that the consumer cannot recover from, unless it is a denial.
    pub(super) fn fail(&mut self, what: &'static str, error: ClientError) {
        if error.is_denial() {
            return self.handle_denied_member(what, error);
        }
        self.membership = Membership::Fatal;
        self.modern = ModernAssignment::default();
        if !self.partitions.is_empty() {
            let partitions = core::mem::take(&mut self.partitions).into_keys().collect();
            self.events.push_back(ConsumerEvent::Lost { partitions });
        }
        self.events.push_back(ConsumerEvent::Failed { what, error });
    }

    /// Starts a rebalance if this member leads the group and a topic got new partitions. A leader with a rack also
    /// does so if the racks of a partition have changed, as in Java.
    pub(super) fn rejoin_for_new_partitions(&mut self) {
        let Some(assigned) = &self.assigned_topics else { return };
        let has_rack = !self.config.rack.is_empty();
        let changed = |topic: &String| match (self.network.cluster.replica_racks(topic), assigned.get(topic)) {
            (None, _) => false,
            (Some(_), None) => true,
            (Some(now), Some(before)) if has_rack => now != before,
            (Some(now), Some(before)) => now.len() != before.len(),
        };
        if matches!(self.membership, Membership::Stable) && self.topics.iter().any(changed) {
            self.rejoin();
        }
    }

    pub(super) fn group_wake(&self) -> Option<(Instant, &'static str)> {
        let discovery = match self.coordinator {
            Coordinator::Waiting { until, .. } if self.config.group_id.is_some() => {
                Some((until, "find the coordinator"))
            }
            _ => None,
        };
        let membership = match self.membership {
            Membership::Unjoined { not_before, .. } => Some((not_before, "join the group")),
            Membership::Stable | Membership::Assigned(_) if !self.in_poll => {
                Some((self.last_poll + self.config.max_poll_interval, "max.poll.interval.ms"))
            }
            _ => None,
        };
        let sends_heartbeats = self.is_member() || matches!(self.membership, Membership::Unjoined { .. });
        let heartbeat = (sends_heartbeats && !self.heartbeat_in_flight).then_some((self.next_heartbeat, "heartbeat"));
        discovery
            .into_iter()
            .chain(membership)
            .chain(heartbeat)
            .filter(|(due, _)| *due > self.now)
            .min_by_key(|(due, _)| *due)
    }
}
