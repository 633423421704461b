//! Joins the group: JoinGroup, the assignment if this member leads the group, and SyncGroup.

use bytes::Bytes;
use core::time::Duration;
use shore_base::Collect;
use shore_wire::error::ErrorCode;
use shore_wire::messages::join_group_request::JoinGroupRequestProtocol;
use shore_wire::messages::join_group_response::JoinGroupResponseMember;
use shore_wire::messages::sync_group_request::SyncGroupRequestAssignment;
use shore_wire::messages::{JoinGroupRequest, JoinGroupResponse, StrBytes, SyncGroupRequest, SyncGroupResponse};

use super::assignor::{Assignor, Member, Topics};
use super::group::Membership;
use super::owner_assignor::OwnerProtocols;
use super::protocol::{self, Subscription};
use super::{Consumer, ConsumerEvent, Purpose};
use crate::cluster::TopicPartition;
use crate::error::ClientError;
use crate::network::decode;

impl Consumer {
    /// Commits offsets, revokes partitions, then joins. Waits until the owner has processed its records. A cooperative
    /// member revokes only partitions of topics that it no longer subscribes to.
    pub(super) fn prepare_to_join(&mut self) {
        self.request_protocols();
        if !self.in_poll && !self.partitions.is_empty() {
            return;
        }
        if !self.partitions.is_empty() {
            let revokes_all = self.generation < 0 || !self.is_cooperative();
            let revoked = self.partitions.keys().filter(|tp| revokes_all || !self.topics.contains(&tp.topic));
            let revoked: Vec<TopicPartition> = revoked.cloned().collect();
            if self.generation >= 0 && !(self.may_revoke(&revoked) && self.finish_commits()) {
                return;
            }
            if revokes_all {
                self.revoke_all();
            } else {
                self.revoke(revoked);
            }
        }
        let has_metadata = |topic: &String| self.network.cluster.topics.contains_key(topic);
        if !self.topics.iter().all(has_metadata) {
            self.network.refresh_metadata();
            self.network.fetch_metadata_if_needed(self.now);
            return;
        }
        self.send_join();
    }

    fn send_join(&mut self) {
        let Some(protocols) = self.protocols() else { return };
        let Some(target) = self.coordinator_ready() else { return };
        let Some(version) = self.network.version::<JoinGroupRequest>(target, 9) else { return };
        let mut request = JoinGroupRequest::default();
        request.group_id = self.group_id();
        request.session_timeout_ms = self.config.session_timeout.as_millis() as i32;
        if version >= 1 {
            request.rebalance_timeout_ms = self.config.rebalance_timeout().as_millis() as i32;
        }
        request.member_id = StrBytes::from(self.member_id.as_str());
        if version >= 5 {
            request.group_instance_id = self.instance_id();
        }
        request.protocol_type = StrBytes::from(self.config.protocol_type);
        for (name, metadata) in protocols {
            let mut protocol = JoinGroupRequestProtocol::default();
            protocol.name = StrBytes::from(name);
            protocol.metadata = metadata;
            request.protocols.push(protocol);
        }
        let attempts = match self.membership {
            Membership::Unjoined { attempts, .. } => attempts,
            _ => 0,
        };
        let timeout = self.rebalance_request_timeout();
        if self.network.send_with_timeout(self.now, target, version, &request, Purpose::Join, timeout).is_ok() {
            self.membership = Membership::Joining { attempts };
        }
    }

    /// The name and the encoded subscription of each assignor. `None` while the owner has to provide them.
    fn protocols(&mut self) -> Option<Vec<(String, Bytes)>> {
        if self.has_owner_assignors() {
            let OwnerProtocols::Known(protocols) = &self.owner_protocols else { return None };
            return Some(protocols.clone());
        }
        let protocol = |&assignor: &Assignor| (assignor.name().to_owned(), self.subscription(assignor).encode());
        Some(self.config.assignors.iter().map(protocol).collect())
    }

    /// The subscription that this member sends for an assignor.
    fn subscription(&self, assignor: Assignor) -> Subscription {
        let user_data = match assignor {
            Assignor::Sticky if !self.last_assignment.is_empty() => {
                Some(protocol::encode_sticky(&self.last_assignment, self.generation))
            }
            Assignor::CooperativeSticky => Some(protocol::encode_generation(self.generation)),
            _ => None,
        };
        Subscription {
            topics: self.topics.clone(),
            user_data,
            owned: self.partitions.keys().cloned().collect(),
            generation: self.generation,
            rack: Some(self.config.rack.clone()).filter(|rack| !rack.is_empty()),
        }
    }

    /// The timeout for JoinGroup and SyncGroup, whose responses may wait for the requests of other members.
    fn rebalance_request_timeout(&self) -> Duration {
        (self.config.rebalance_timeout() + Duration::from_secs(5)).max(self.config.client.request_timeout)
    }

    pub(super) fn handle_join(&mut self, version: i16, frame: Bytes) {
        if !matches!(self.membership, Membership::Joining { .. }) {
            return;
        }
        let response: JoinGroupResponse = match decode(version, frame) {
            Ok(response) => response,
            Err(error) => return self.fail("joining the group", error),
        };
        match ErrorCode::from_code(response.error_code) {
            Some(ErrorCode::None) => {}
            Some(ErrorCode::MemberIdRequired) => {
                self.member_id = response.member_id.into_string();
                return self.rejoin();
            }
            _ => return self.handle_group_error("joining the group", response.error_code),
        }
        self.member_id = response.member_id.into_string();
        self.generation = response.generation_id;
        self.next_heartbeat = self.now + self.config.heartbeat_interval;
        self.leader_id = response.leader.into_string();
        self.protocol = response.protocol_name.map(|name| name.into_string()).unwrap_or_default();
        self.owner_protocols = OwnerProtocols::Unknown;
        if self.leader_id != self.member_id || (version >= 9 && response.skip_assignment) {
            self.assigned_topics = None;
            return self.send_sync(Vec::new());
        }
        if self.has_owner_assignors() {
            return self.request_assignment(response.members);
        }
        let name = &self.protocol;
        match self.config.assignors.iter().find(|assignor| assignor.name() == name) {
            Some(&assignor) => self.lead_group(assignor, &response.members),
            None => {
                let error = format!("the group uses the assignor {name}, which this member did not offer");
                self.fail("joining the group", ClientError::BadResponse(error));
            }
        }
    }

    /// Begins the assignment for a generation that this member leads.
    fn lead_group(&mut self, assignor: Assignor, members: &[JoinGroupResponseMember]) {
        let member = |member: &JoinGroupResponseMember| {
            // A member with a malformed subscription gets no partitions.
            let subscription = Subscription::decode(&member.metadata).unwrap_or_default();
            Member {
                id: member.member_id.as_str().to_owned(),
                instance_id: member.group_instance_id.as_ref().map(|id| id.as_str().to_owned()),
                topics: subscription.topics,
                user_data: subscription.user_data,
                owned: subscription.owned,
                generation: subscription.generation,
                rack: subscription.rack.filter(|rack| !rack.is_empty()),
            }
        };
        let members: Vec<Member> = members.iter().map(member).collect();
        for topic in members.iter().flat_map(|member| &member.topics) {
            self.network.track_topic(topic);
        }
        self.membership = Membership::Assigning { members, assignor };
        self.assign_partitions();
    }

    /// Assigns partitions to all members, once the leader has the metadata of their topics.
    pub(super) fn assign_partitions(&mut self) {
        let Membership::Assigning { members, assignor } = &self.membership else { return };
        let cluster = &self.network.cluster;
        let mut topics = members.iter().flat_map(|member| &member.topics);
        if !topics.clone().all(|topic| cluster.topics.contains_key(topic)) {
            self.network.fetch_metadata_if_needed(self.now);
            return;
        }
        let topics = self.topics_to_assign(&mut topics);
        let encode = |(member, partitions): (String, Vec<_>)| (member, protocol::encode_assignment(&partitions));
        let assignments = assignor.assign(&topics, members).into_iter().map(encode).collect();
        self.assigned_topics = Some(topics);
        self.send_sync(assignments);
    }

    /// The partitions of those topics that exist.
    pub(super) fn topics_to_assign(&self, names: &mut dyn Iterator<Item = &String>) -> Topics {
        let partitions = |name: &String| Some((name.clone(), self.network.cluster.replica_racks(name)?.to_vec()));
        names.collect_set().into_iter().filter_map(partitions).collect_map()
    }

    /// Sends SyncGroup. The leader adds the encoded assignment of each member.
    pub(super) fn send_sync(&mut self, assignments: Vec<(String, Bytes)>) {
        let Some(target) = self.coordinator_connected() else { return self.rejoin_later() };
        let Some(version) = self.network.version::<SyncGroupRequest>(target, 5) else { return };
        let mut request = SyncGroupRequest::default();
        request.group_id = self.group_id();
        request.generation_id = self.generation;
        request.member_id = StrBytes::from(self.member_id.as_str());
        if version >= 3 {
            request.group_instance_id = self.instance_id();
        }
        if version >= 5 {
            request.protocol_type = Some(StrBytes::from(self.config.protocol_type));
            request.protocol_name = Some(StrBytes::from(self.protocol.as_str()));
        }
        for (member, encoded) in assignments {
            let mut assignment = SyncGroupRequestAssignment::default();
            assignment.member_id = StrBytes::from(member);
            assignment.assignment = encoded;
            request.assignments.push(assignment);
        }
        let timeout = self.rebalance_request_timeout();
        let purpose = Purpose::Sync { generation: self.generation };
        self.membership = match self.network.send_with_timeout(self.now, target, version, &request, purpose, timeout) {
            Ok(()) => Membership::Syncing,
            Err(error) => return self.fail("assigning partitions", error),
        };
    }

    pub(super) fn handle_sync(&mut self, generation: i32, version: i16, frame: Bytes) {
        if generation != self.generation || !matches!(self.membership, Membership::Syncing) {
            return;
        }
        let response: SyncGroupResponse = match decode(version, frame) {
            Ok(response) => response,
            Err(error) => return self.fail("joining the group", error),
        };
        if response.error_code != 0 {
            return self.handle_group_error("joining the group", response.error_code);
        }
        if self.config.protocol_type != "consumer" {
            self.assignment_user_data = Some(response.assignment);
            self.membership = Membership::Assigned(Vec::new());
            return self.apply_assignment();
        }
        let partitions = match protocol::decode_assignment(&response.assignment) {
            Ok(partitions) => partitions,
            Err(error) => return self.fail("reading the assignment", ClientError::BadResponse(error.to_string())),
        };
        self.assignment_user_data = protocol::assignment_user_data(&response.assignment);
        self.membership = Membership::Assigned(partitions);
        self.apply_assignment();
    }

    /// Switches to the assigned partitions. A member that has to revoke partitions joins again afterwards, so that
    /// others can get them.
    pub(super) fn apply_assignment(&mut self) {
        let Membership::Assigned(partitions) = &self.membership else { return };
        if !self.in_poll && !self.partitions.is_empty() {
            return;
        }
        let partitions = partitions.clone();
        let revoked: Vec<TopicPartition> =
            self.partitions.keys().filter(|tp| !partitions.contains(tp)).cloned().collect();
        let has_revoked = !revoked.is_empty();
        if !self.may_revoke(&revoked) {
            return;
        }
        // A cooperative member has kept reading since it joined.
        if has_revoked && self.config.commits_on_revoke && !self.finish_commits() {
            return;
        }
        self.membership = Membership::Stable;
        for tp in &partitions {
            self.network.track_topic(&tp.topic);
        }
        self.revoke(revoked);
        self.add_partitions(&partitions);
        self.last_assignment.clone_from(&partitions);
        self.commits.begin(self.now, self.config.auto_commit);
        self.events.push_back(ConsumerEvent::Assigned {
            generation: self.generation,
            member_id: self.member_id.clone(),
            leader_id: self.leader_id.clone(),
            protocol: self.protocol.clone(),
            partitions,
        });
        if has_revoked {
            self.rejoin();
        }
    }

    /// Whether the member keeps its partitions during a rebalance. As in Java, all its assignors have to be
    /// cooperative.
    fn is_cooperative(&self) -> bool {
        !self.has_owner_assignors() && self.config.assignors.iter().all(|assignor| assignor.is_cooperative())
    }
}
