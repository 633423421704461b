//! How a group is stored in the log.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::messages::StrBytes;
use shore_wire::records::group::{GroupMetadataValue, GroupRecord, MemberMetadata};

use super::ClassicGroup;
use super::member::{Member, Protocol};
use super::state::GroupState;
use crate::group::copy_string;

impl ClassicGroup {
    /// Restores a group from its record.
    pub fn load(id: Arc<str>, partition: i32, value: &GroupMetadataValue) -> Self {
        let mut group = Self::new(id, partition, WallTime::default());
        group.since =
            (value.current_state_timestamp != -1).then(|| WallTime::from_millis(value.current_state_timestamp));
        group.generation = value.generation;
        group.protocol_type = Some(copy_string(&value.protocol_type)).filter(|name| !name.is_empty());
        group.protocol = value.protocol.as_ref().map(copy_string);
        if !value.members.is_empty() {
            group.state = GroupState::Stable(Default::default());
        }
        for member in &value.members {
            group.insert_member(group.loaded_member(member));
        }
        group.leader = value.leader.as_ref().map(copy_string).filter(|leader| group.members.contains_key(leader));
        group.has_partial_assignment = value.leader.is_none() && !group.members.is_empty();
        group.elect_leader_if_missing();
        group.subscribed = group.subscribed_topics();
        group
    }

    fn loaded_member(&self, member: &MemberMetadata) -> Member {
        let rebalance_timeout_ms =
            if member.rebalance_timeout == -1 { member.session_timeout } else { member.rebalance_timeout };
        Member {
            id: copy_string(&member.member_id),
            instance: member.group_instance_id.as_ref().map(copy_string),
            client_id: copy_string(&member.client_id),
            client_host: copy_string(&member.client_host),
            rebalance_timeout_ms,
            session_timeout_ms: member.session_timeout,
            protocols: vec![Protocol {
                name: self.protocol.clone().unwrap_or_default(),
                metadata: Bytes::copy_from_slice(&member.subscription),
            }],
            assignment: Bytes::copy_from_slice(&member.assignment),
            is_new: false,
            join: None,
            sync: None,
            session: None,
        }
    }

    /// The group's record. `assignment` returns the assignment of each member.
    pub fn record(&self, assignment: impl Fn(&Member) -> Bytes) -> GroupRecord {
        GroupRecord::GroupMetadata { group: (&*self.id).into(), value: Some(self.stored_value(assignment)) }
    }

    pub fn tombstone(&self) -> GroupRecord {
        GroupRecord::GroupMetadata { group: (&*self.id).into(), value: None }
    }

    pub fn stored_value(&self, assignment: impl Fn(&Member) -> Bytes) -> GroupMetadataValue {
        let member = |member: &Member| MemberMetadata {
            member_id: (&*member.id).into(),
            group_instance_id: member.instance.as_deref().map(StrBytes::from),
            client_id: (&*member.client_id).into(),
            client_host: (&*member.client_host).into(),
            rebalance_timeout: member.rebalance_timeout_ms,
            session_timeout: member.session_timeout_ms,
            subscription: member.metadata(self.protocol.as_deref()),
            assignment: assignment(member),
        };
        GroupMetadataValue {
            protocol_type: self.protocol_type.as_deref().unwrap_or_default().into(),
            generation: self.generation,
            protocol: self.protocol.as_deref().map(StrBytes::from),
            leader: self.leader.as_deref().filter(|_| !self.has_partial_assignment).map(StrBytes::from),
            current_state_timestamp: self.since.map_or(-1, WallTime::as_millis),
            members: self.members.values().map(member).collect(),
        }
    }
}
