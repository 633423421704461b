//! ShareGroupHeartbeat (key 76, version 1): joins a share group, stays in it, or leaves it.

use shore_wire::message;
use shore_wire::messages::{ConsumerGroupHeartbeatRequest, ShareGroupHeartbeatRequest};
use shore_wire::records::modern_group::GroupKind;

use super::group_request::GroupRequest;
use crate::group::{Caller, ClusterMetadata, GroupCoordinator};
use crate::security::authorizer::Access;

impl GroupRequest for ShareGroupHeartbeatRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        caller: &Caller<'_>,
        access: &mut Access,
        metadata: &dyn ClusterMetadata,
    ) {
        let Self { group_id, member_id, member_epoch, rack_id, subscribed_topic_names, .. } = self;
        let request = message!(ConsumerGroupHeartbeatRequest {
            group_id,
            member_id,
            member_epoch,
            rack_id,
            subscribed_topic_names
        });
        groups.modern_heartbeat(caller, access, GroupKind::Share, &request, metadata);
    }
}
