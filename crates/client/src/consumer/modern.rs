//! Membership with the consumer protocol of KIP-848, and in share groups. The member only sends heartbeats, whose
//! responses have its partitions. `generation` holds the member epoch.

use std::collections::BTreeMap;

use bytes::Bytes;
use core::time::Duration;
use shore_base::{Collect, Random, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::message;
use shore_wire::messages::consumer_group_heartbeat_request::TopicPartitions;
use shore_wire::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, KafkaRequest, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse, StrBytes,
};
use shore_wire::records::modern_group::{Partitions, by_topic};
use shore_wire::uuid::{from_wire, to_wire};

use super::group::Membership;
use super::{Consumer, ConsumerEvent, Purpose};
use crate::cluster::TopicPartition;
use crate::error::{ClientError, is_retriable, is_wrong_coordinator};
use crate::network::{Target, decode};

const LEAVE_EPOCH: i32 = -1;
const STATIC_LEAVE_EPOCH: i32 = -2;

#[derive(Clone, Debug, Default)]
pub(super) struct ModernAssignment {
    /// The partitions that the member reads.
    pub owned: BTreeMap<(Uuid, i32), TopicPartition>,
    /// The partitions from the coordinator, until the member has switched to them.
    pending: Option<Partitions>,
}

impl ModernAssignment {
    pub fn is_revoking(&self) -> bool {
        self.revoked().next().is_some()
    }

    /// The partitions that the member reads, and that the coordinator has taken away.
    fn revoked(&self) -> impl Iterator<Item = &TopicPartition> {
        let pending = self.pending.iter();
        pending.flat_map(|pending| self.owned.iter().filter(|(id, _)| !pending.contains(id)).map(|(_, tp)| tp))
    }
}

impl Consumer {
    pub(super) fn pump_modern_group(&mut self) {
        let is_closing = self.close_by.is_some();
        match self.membership {
            Membership::Dormant if self.in_poll && !is_closing => self.join_again(),
            Membership::Stable if !self.in_poll && self.last_poll + self.config.max_poll_interval <= self.now => {
                self.leave_after_max_poll_interval();
            }
            Membership::Stable if !is_closing => self.reconcile(),
            _ => {}
        }
        let is_due = match self.membership {
            Membership::Unjoined { not_before, .. } => not_before <= self.now && !is_closing,
            Membership::Stable => self.next_heartbeat <= self.now,
            _ => false,
        };
        if is_due && !self.heartbeat_in_flight {
            let generation = self.generation;
            self.heartbeat_in_flight = self.send_modern_heartbeat(generation.max(0), Purpose::Heartbeat { generation });
        }
    }

    /// Returns true if a response will come.
    pub(super) fn send_modern_leave(&mut self) -> bool {
        let epoch = if self.config.group_instance_id.is_some() { STATIC_LEAVE_EPOCH } else { LEAVE_EPOCH };
        !self.member_id.is_empty() && self.send_modern_heartbeat(epoch, Purpose::Leave)
    }

    /// Each heartbeat has all fields, so a lost one needs no special care.
    fn send_modern_heartbeat(&mut self, member_epoch: i32, purpose: Purpose) -> bool {
        let Some(target) = self.coordinator_connected() else { return false };
        if self.member_id.is_empty() {
            let stream = format!("member id of {} at {}", self.config.client.client_id, self.now.as_micros());
            self.member_id = Uuid::random(&mut Random::stream(self.config.client.seed, &stream)).to_string();
        }
        let group_id = self.group_id();
        let member_id = StrBytes::from(self.member_id.as_str());
        let rack_id = (!self.config.rack.is_empty()).then(|| self.config.rack.as_str().into());
        let subscribed_topic_names = Some(self.topics.iter().map(|topic| topic.as_str().into()).collect());
        if self.is_sharing() {
            let request = message!(ShareGroupHeartbeatRequest {
                group_id,
                member_id,
                member_epoch,
                rack_id,
                subscribed_topic_names
            });
            return self.send_or_fail(target, "ShareGroupHeartbeat", 1, &request, purpose);
        }
        // The member may switch to the pending partitions before the response arrives, so they count as owned.
        let owned: Partitions =
            self.modern.owned.keys().chain(self.modern.pending.iter().flatten()).copied().collect_set();
        let topic = |(id, partitions)| message!(TopicPartitions { topic_id: to_wire(id), partitions });
        let request = message!(ConsumerGroupHeartbeatRequest {
            group_id,
            member_id,
            member_epoch,
            instance_id: self.instance_id(),
            rack_id,
            rebalance_timeout_ms: self.config.rebalance_timeout().as_millis() as i32,
            subscribed_topic_names,
            server_assignor: self.config.remote_assignor.as_deref().map(StrBytes::from),
            topic_partitions: Some(by_topic(owned).into_iter().map(topic).collect()),
        });
        self.send_or_fail(target, "ConsumerGroupHeartbeat", 1, &request, purpose)
    }

    /// Sends a request without which the member cannot work. Returns whether it was sent.
    pub(super) fn send_or_fail<M: KafkaRequest>(
        &mut self,
        target: Target,
        api: &'static str,
        max_version: i16,
        request: &M,
        purpose: Purpose,
    ) -> bool {
        let version = self.network.version::<M>(target, max_version).ok_or(ClientError::Unsupported(api));
        let sent = version.and_then(|version| self.network.send(self.now, target, version, request, purpose));
        sent.map_err(|error| self.fail(api, error)).is_ok()
    }

    pub(super) fn handle_modern_heartbeat(&mut self, generation: i32, version: i16, frame: Bytes) {
        macro_rules! read {
            ($Response:ty) => {
                decode::<$Response>(version, frame).map(|response| {
                    let partitions = response.assignment.map(|assignment| {
                        let topics = assignment.topic_partitions.iter();
                        topics
                            .flat_map(|it| it.partitions.iter().map(|number| (from_wire(it.topic_id), *number)))
                            .collect_set()
                    });
                    (response.error_code, response.member_epoch, response.heartbeat_interval_ms, partitions)
                })
            };
        }
        self.heartbeat_in_flight = false;
        if generation != self.generation || !matches!(self.membership, Membership::Unjoined { .. } | Membership::Stable)
        {
            return;
        }
        let response: Result<(i16, i32, i32, Option<Partitions>), _> =
            if self.is_sharing() { read!(ShareGroupHeartbeatResponse) } else { read!(ConsumerGroupHeartbeatResponse) };
        match response {
            Ok((0, epoch, interval_ms, partitions)) => {
                if let Some(partitions) = partitions {
                    let is_new = generation < 0 || !partitions.iter().eq(self.modern.owned.keys());
                    self.modern.pending = is_new.then_some(partitions);
                }
                self.generation = epoch;
                self.membership = Membership::Stable;
                self.next_heartbeat = self.now + Duration::from_millis(interval_ms.max(1) as u64);
            }
            Ok((code, ..)) => self.handle_modern_error("a heartbeat", code),
            Err(error) => self.fail("a heartbeat", error),
        }
    }

    pub(super) fn handle_modern_error(&mut self, what: &'static str, code: i16) {
        match ErrorCode::from_code(code) {
            Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId | ErrorCode::IllegalGeneration) => {
                self.join_again()
            }
            // The group has changed its type since it removed this member.
            Some(ErrorCode::GroupIdNotFound) if self.generation >= 0 => self.join_again(),
            _ if is_wrong_coordinator(code) => self.mark_coordinator_unknown(),
            _ if is_retriable(code) => self.rejoin_later(),
            _ => self.fail(what, ClientError::from_code(code)),
        }
    }

    /// Gives up all partitions without a commit, and joins with the same member id.
    pub(super) fn join_again(&mut self) {
        self.generation = -1;
        self.modern = ModernAssignment::default();
        if !self.partitions.is_empty() {
            self.revoke_all();
        }
        self.rejoin_later();
    }

    /// Switches to the pending partitions. The member keeps reading those that stay.
    fn reconcile(&mut self) {
        let revoked: Vec<TopicPartition> = self.modern.revoked().cloned().collect();
        let must_commit = !revoked.is_empty() && !self.is_sharing();
        if must_commit && !(self.in_poll && self.may_revoke(&revoked) && self.finish_commits()) {
            return;
        }
        let Some(pending) = &self.modern.pending else { return };
        let cluster = &self.network.cluster;
        let resolve = |&(topic, number): &(Uuid, i32)| {
            let name =
                cluster.topic_name(to_wire(topic)).filter(|name| cluster.partition_count(name) > Some(number))?;
            Some(((topic, number), TopicPartition::new(name, number)))
        };
        let Some(next) = pending.iter().map(resolve).collect::<Option<BTreeMap<_, _>>>() else {
            self.network.refresh_metadata();
            return self.network.fetch_metadata_if_needed(self.now);
        };
        self.revoke(revoked);
        self.add_partitions(&next.values().cloned().collect::<Vec<_>>());
        self.modern = ModernAssignment { owned: next, pending: None };
        self.commits.begin(self.now, self.config.auto_commit);
        self.events.push_back(ConsumerEvent::Assigned {
            generation: self.generation,
            member_id: self.member_id.clone(),
            leader_id: String::new(),
            protocol: self.config.remote_assignor.clone().unwrap_or_default(),
            partitions: self.partitions.keys().cloned().collect(),
        });
        if must_commit {
            // Another member waits for these partitions.
            self.next_heartbeat = self.now;
        }
    }
}
