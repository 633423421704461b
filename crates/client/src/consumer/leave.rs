//! Leaves the group and closes the consumer.

use shore_wire::messages::leave_group_request::MemberIdentity;
use shore_wire::messages::{LeaveGroupRequest, StrBytes};

use super::group::Membership;
use super::modern::ModernAssignment;
use super::{Consumer, ConsumerEvent, Purpose};

impl Consumer {
    /// Closes step by step: commits, revokes partitions, leaves the group, closes the connections.
    pub(super) fn pump_close(&mut self) {
        if self.close_by.is_some_and(|due| due <= self.now) {
            return self.finish_close();
        }
        if matches!(self.membership, Membership::Leaving) || !self.finish_commits() || !self.close_share_sessions() {
            return;
        }
        if !self.partitions.is_empty() {
            self.revoke_all();
        }
        if !matches!(self.membership, Membership::Out | Membership::Fatal) && self.send_leave() {
            self.membership = Membership::Leaving;
        } else {
            self.finish_close();
        }
    }

    fn finish_close(&mut self) {
        self.membership = Membership::Out;
        self.network.close();
        self.closed = true;
    }

    /// Leaves the group because `max.poll.interval.ms` has expired, so that other members take over.
    pub(super) fn leave_after_max_poll_interval(&mut self) {
        self.send_leave();
        self.membership = Membership::Dormant;
        self.modern = ModernAssignment::default();
        if self.is_classic() {
            self.member_id.clear();
        }
        self.generation = -1;
        let partitions: Vec<_> = core::mem::take(&mut self.partitions).into_keys().collect();
        self.events.push_back(ConsumerEvent::Lost { partitions });
    }

    /// Sends LeaveGroup. Returns true if a response will come.
    fn send_leave(&mut self) -> bool {
        if !self.is_classic() {
            return self.send_modern_leave();
        }
        if self.config.group_instance_id.is_some() || self.member_id.is_empty() {
            return false;
        }
        let Some(target) = self.coordinator_connected() else { return false };
        let Some(version) = self.network.version::<LeaveGroupRequest>(target, 5) else { return false };
        let mut request = LeaveGroupRequest::default();
        request.group_id = self.group_id();
        if version >= 3 {
            let mut member = MemberIdentity::default();
            member.member_id = StrBytes::from(self.member_id.as_str());
            request.members = vec![member];
        } else {
            request.member_id = StrBytes::from(self.member_id.as_str());
        }
        self.network.send(self.now, target, version, &request, Purpose::Leave).is_ok()
    }

    pub(super) fn handle_leave(&mut self) {
        if matches!(self.membership, Membership::Leaving) {
            self.finish_close();
        }
    }
}
