//! DeleteGroups (key 42, versions 0 to 2): deletes groups without members, and their offsets.

use shore_base::{Instant, WallTime};
use shore_wire::messages::DeleteGroupsRequest;

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

impl GroupRequest for DeleteGroupsRequest {
    fn handle(self, groups: &mut GroupCoordinator, now: Instant, wall: WallTime, caller: &Caller<'_>, _: &dyn Topics) {
        groups.delete_groups(now, wall, caller, &self);
    }
}
