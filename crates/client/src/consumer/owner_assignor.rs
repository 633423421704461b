//! Assignors that the owner implements. The consumer emits an event, and waits for the owner to reply.

use bytes::Bytes;
use shore_base::Instant;
use shore_wire::messages::join_group_response::JoinGroupResponseMember;

use super::group::Membership;
use super::{Consumer, ConsumerEvent};

/// The names and subscriptions of the owner's assignors. The owner is asked again for each generation.
#[derive(Clone, Debug)]
pub(super) enum OwnerProtocols {
    Unknown,
    Requested,
    Known(Vec<(String, Bytes)>),
}

impl Consumer {
    /// Replies to [`ConsumerEvent::NeedsProtocols`] with the name and the encoded subscription of each assignor.
    pub fn offer_protocols(&mut self, now: Instant, protocols: Vec<(String, Bytes)>) {
        self.now = now;
        self.needs_pump = true;
        self.owner_protocols = OwnerProtocols::Known(protocols);
    }

    /// Replies to [`ConsumerEvent::NeedsAssignment`] with the id and the encoded assignment of members. A reply for an
    /// earlier generation is ignored.
    pub fn assign_members(&mut self, now: Instant, generation: i32, assignments: Vec<(String, Bytes)>) {
        self.now = now;
        self.needs_pump = true;
        if generation == self.generation && matches!(self.membership, Membership::OwnerAssigning) {
            self.assigned_topics = Some(self.topics_to_assign(&mut self.topics.iter()));
            self.send_sync(assignments);
        }
    }

    /// What the leader's assignor has added to the last assignment.
    pub fn assignment_user_data(&self) -> Option<&[u8]> {
        self.assignment_user_data.as_deref()
    }

    pub(super) fn has_owner_assignors(&self) -> bool {
        self.config.assignors.is_empty()
    }

    pub(super) fn request_protocols(&mut self) {
        if self.has_owner_assignors() && matches!(self.owner_protocols, OwnerProtocols::Unknown) {
            self.owner_protocols = OwnerProtocols::Requested;
            self.events.push_back(ConsumerEvent::NeedsProtocols);
        }
    }

    pub(super) fn request_assignment(&mut self, members: Vec<JoinGroupResponseMember>) {
        self.membership = Membership::OwnerAssigning;
        self.events.push_back(ConsumerEvent::NeedsAssignment {
            generation: self.generation,
            protocol: self.protocol.clone(),
            members: members.into_iter().map(|member| (member.member_id.into_string(), member.metadata)).collect(),
        });
    }
}
