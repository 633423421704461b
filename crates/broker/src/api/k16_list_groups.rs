//! ListGroups (key 16, versions 0 to 5): lists the groups that this broker coordinates.
//!
//! v4 adds group states and a filter for them, v5 group types and a filter for them.

use shore_base::{Instant, WallTime};
use shore_wire::messages::{ListGroupsRequest, ListGroupsResponse};

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

impl GroupRequest for ListGroupsRequest {
    fn handle(self, groups: &mut GroupCoordinator, now: Instant, wall: WallTime, caller: &Caller<'_>, _: &dyn Topics) {
        groups.list_groups(now, wall, caller, &self);
    }
}

/// Removes fields that the version does not have.
pub(crate) fn adapt_to_version(mut response: ListGroupsResponse, version: i16) -> ListGroupsResponse {
    for group in &mut response.groups {
        if version < 4 {
            group.group_state = Default::default();
        }
        if version < 5 {
            group.group_type = Default::default();
        }
    }
    response
}
