//! Invariants about a group that mixes both consumer protocols, and about a share group. Their epochs and their order of
//! records would break the invariants of classic groups, so the other checkers do not see them.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Instant, NodeId, SmallMap};
use shore_broker::group::GroupView;
use shore_broker::share::{Change, RecordState, ShareEvent};
use shore_sim::{ActorEvent, ActorId};
use shore_wire::records::modern_group::GroupKind;

use super::BrokenInvariant;
use super::records::ReadRecords;

/// The names of both groups. The names of their members begin with them.
pub(crate) const MIXED_GROUP: &str = "mixed";
pub(crate) const SHARE_GROUP: &str = "workers";
pub(crate) const DELIVERY_LIMIT: i16 = 3;

const NEVER_RETURNS: &str = "a record does not return after its share group has finished it";

pub(crate) fn is_modern(group_or_client: &str) -> bool {
    group_or_client.starts_with(MIXED_GROUP) || group_or_client.starts_with(SHARE_GROUP)
}

/// Both groups read one topic, so records are identified by partition and offset.
#[derive(Default)]
pub(crate) struct ModernGroupChecker {
    /// The members, each with whether it is in the share group.
    members: SmallMap<ActorId, bool>,
    records: BTreeMap<(i32, i64), Record>,
}

#[derive(Default)]
struct Record {
    is_read_by_mixed_group: bool,
    is_accepted: bool,
    has_reached_limit: bool,
    /// The leaders that have a lock on the record, with their epochs and the ends of the locks.
    locks: SmallMap<NodeId, (i32, Instant)>,
    /// The highest leader epoch with a delivery.
    delivered_in: Option<i32>,
    /// The leader epoch in which a final state was stored.
    finished_in: Option<i32>,
}

impl ModernGroupChecker {
    pub fn add_member(&mut self, actor: ActorId, name: &str) {
        self.members.insert(actor, name.starts_with(SHARE_GROUP));
    }

    pub fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    pub fn has_member(&self, actor: ActorId) -> bool {
        self.members.contains_key(&actor)
    }

    pub fn observe_member(&mut self, actor: ActorId, event: &ActorEvent) {
        let ActorEvent::Consumed { partition, records, .. } = event else { return };
        for (offset, _) in records {
            let record = self.records.entry((*partition, *offset)).or_default();
            record.is_accepted |= self.members[&actor];
            record.is_read_by_mixed_group |= !self.members[&actor];
        }
    }

    /// `now` is the time on the leader's clock.
    pub fn observe_leader(&mut self, node: NodeId, now: Instant, event: &ShareEvent) -> Option<BrokenInvariant> {
        let ShareEvent { topic, partition, leader_epoch: epoch, change, span, .. } = event;
        span.offsets.clone().find_map(|offset| {
            let invariant = self.records.entry((*partition, offset)).or_default().apply(node, now, event).err()?;
            let details =
                format!("offset {offset} of {topic}-{partition} is {change:?} in leader epoch {epoch}: {span:?}");
            Some((invariant, details))
        })
    }

    pub fn clear_node_state(&mut self, node: NodeId) {
        for record in self.records.values_mut() {
            record.locks.remove(&node);
        }
    }

    /// `all` and `committed` are the records that consumers with each isolation level get.
    pub fn finish(&self, topic: &str, all: &ReadRecords, committed: &ReadRecords) -> Option<BrokenInvariant> {
        let offsets = |read: &ReadRecords| -> BTreeSet<(i32, i64)> {
            let logs = read.iter().filter(|((name, _), _)| name == topic);
            logs.flat_map(|((_, partition), records)| records.keys().map(|offset| (*partition, *offset))).collect()
        };
        let committed = offsets(committed);
        let unseen = Record::default();
        offsets(all).iter().find_map(|id| {
            let record = self.records.get(id).unwrap_or(&unseen);
            let invariant = match committed.contains(id) {
                true if !record.is_read_by_mixed_group => "a group skips no record while it changes its protocol",
                true if !record.is_accepted && !record.has_reached_limit => "each record ends acknowledged or archived",
                false if record.is_accepted => "a share group with read_committed gets no aborted record",
                _ => return None,
            };
            Some((invariant, format!("offset {} of partition {}", id.1, id.0)))
        })
    }
}

impl Record {
    /// A deposed leader can still deliver records that its successor has finished, so all checks compare epochs.
    fn apply(&mut self, node: NodeId, now: Instant, event: &ShareEvent) -> Result<(), &'static str> {
        let ShareEvent { leader_epoch: epoch, change, span, .. } = event;
        let lock = self.locks.remove(&node).filter(|(locked_in, _)| locked_in == epoch);
        self.locks.extend(span.lock_end().map(|end| (node, (*epoch, end))));
        self.has_reached_limit |= span.state == RecordState::Archived && span.delivery_count == DELIVERY_LIMIT;
        match change {
            Change::Acquired if lock.is_some() => return Err("a leader lets only one member hold a record"),
            Change::Acquired if span.delivery_count > DELIVERY_LIMIT => {
                return Err("no delivery count exceeds the limit");
            }
            Change::Acquired if self.finished_in.is_some_and(|finished| finished <= *epoch) => {
                return Err(NEVER_RETURNS);
            }
            Change::Acquired => self.delivered_in = self.delivered_in.max(Some(*epoch)),
            Change::Stored if span.is_finished() && self.delivered_in > Some(*epoch) => return Err(NEVER_RETURNS),
            Change::Stored if span.is_finished() => self.finished_in = Some(*epoch),
            Change::Expired if lock.is_some_and(|(_, end)| now < end) => return Err("a lock does not expire early"),
            _ => {}
        }
        Ok(())
    }
}

/// Unlike a classic group, a consumer group keeps invariant 32 during its rebalances too.
pub(super) fn check_owners(group: &GroupView) -> Option<BrokenInvariant> {
    let mut owned = BTreeSet::new();
    let members = group.members.iter().filter(|_| group.kind == Some(GroupKind::Consumer));
    let (topic, partition) =
        members.flat_map(|member| &member.assignment).find(|partition| !owned.insert(*partition))?;
    Some(("32: each partition has one owner", format!("{topic}-{partition} has two owners in {group:?}")))
}
