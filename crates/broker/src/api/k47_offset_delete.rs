//! OffsetDelete (key 47, version 0): deletes committed offsets of a group, except for topics to which the group
//! subscribes.

use shore_base::{Instant, WallTime};
use shore_wire::messages::OffsetDeleteRequest;

use super::GroupRequest;
use crate::group::{Caller, GroupCoordinator, Topics};

impl GroupRequest for OffsetDeleteRequest {
    fn handle(
        self,
        groups: &mut GroupCoordinator,
        now: Instant,
        wall: WallTime,
        caller: &Caller<'_>,
        topics: &dyn Topics,
    ) {
        groups.delete_offsets(now, wall, caller, &self, topics);
    }
}
