//! Invariants about consumer groups: when members are removed, who owns which partition, and how long offsets are kept.

use std::collections::{BTreeMap, BTreeSet};

use core::time::Duration;
use shore_base::{Instant, SmallMap, WallTime};
use shore_broker::NodeView;
use shore_broker::group::{GroupEvent, GroupView, MemberView, RemovalReason, StateName};
use shore_client::TopicPartition;

use super::BrokenInvariant;
use super::modern_groups::is_modern;
use super::topics::{OffsetKey, Topics};
use crate::cluster::is_application_client;

/// A group and a member id.
type Member = (String, String);

/// Watches the group coordinator of one broker. All times are readings of that broker's clock.
#[derive(Default)]
pub(crate) struct GroupChecker {
    retention: OffsetsRetention,
    members: SmallMap<Member, Session>,
    /// Members that asked to leave. The member id is empty if the request named only an instance id.
    leaving: BTreeSet<Member>,
    /// When each group entered its current state.
    state_since: SmallMap<String, Instant>,
    /// The largest known number of partitions, by group and topic, and then by generation.
    partition_counts: SmallMap<(String, String), BTreeMap<i32, i32>>,
    offsets: BTreeMap<OffsetKey, Offset>,
    /// Cooperative groups with an incomplete assignment: the generation, and since when.
    incomplete: SmallMap<String, (i32, Instant)>,
    /// Groups in which a new client replaced a static member during the current generation.
    replaced: BTreeSet<String>,
    /// The subset of `replaced` whose assignment stays incomplete.
    stuck: BTreeSet<String>,
    /// The owned partitions that each member reported when it joined the group's newest generation.
    claims: SmallMap<String, (i32, BTreeMap<String, Claim>)>,
}

/// The partitions that a cooperative member owns, and the generation in which it got them.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub generation: i32,
    pub owned: Vec<TopicPartition>,
}

#[derive(Clone, Copy, Debug)]
struct Session {
    /// When the member was last active. The session timeout starts at this time at the latest.
    last_request: Instant,
    /// When the last successful heartbeat arrived. The session timeout starts at this time at the earliest.
    last_heartbeat: Option<Instant>,
    session_timeout: Duration,
    rebalance_timeout: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Offset {
    /// The group is stable and subscribes to the topic, so the offset must not expire.
    is_in_use: bool,
    /// The earliest time at which the retention can have started.
    retention_start: WallTime,
}

/// Allows for the time between two checks, and for the store's latency.
const TOLERANCE: Duration = Duration::from_secs(2);
/// Within this time a cooperative member that revoked partitions has rejoined, or was removed.
const COOPERATIVE_REBALANCE_TIME: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug)]
pub(crate) struct OffsetsRetention {
    /// `offsets.retention.minutes`.
    pub time: Duration,
    /// `offsets.retention.check.interval.ms`.
    pub check_interval: Duration,
}

impl Default for OffsetsRetention {
    fn default() -> Self {
        Self { time: Duration::from_secs(7 * 86_400), check_interval: Duration::from_secs(600) }
    }
}

impl GroupChecker {
    pub fn new(retention: OffsetsRetention) -> Self {
        Self { retention, ..Self::default() }
    }

    pub fn on_request(&mut self, at: Instant, group: &str, member: &str) {
        if let Some(session) = self.members.get_mut(&(group.to_owned(), member.to_owned())) {
            session.last_request = at;
        }
    }

    /// Records the arrival time of a successful heartbeat.
    pub fn on_heartbeat(&mut self, arrived: Instant, group: &str, member: &str) {
        if let Some(session) = self.members.get_mut(&(group.to_owned(), member.to_owned())) {
            session.last_heartbeat = Some(arrived);
        }
    }

    pub fn on_join(
        &mut self,
        at: Instant,
        group: &str,
        member: &str,
        session_timeout: Duration,
        rebalance_timeout: Duration,
    ) {
        let session = Session { last_request: at, last_heartbeat: None, session_timeout, rebalance_timeout };
        self.members.insert((group.to_owned(), member.to_owned()), session);
    }

    pub fn record_claim(&mut self, group: &str, generation: i32, member: &str, claim: Claim) {
        let (previous, claims) = self.claims.entry(group.to_owned()).or_insert_with(|| (generation, BTreeMap::new()));
        if core::mem::replace(previous, generation) != generation {
            *claims = BTreeMap::new();
        }
        claims.insert(member.to_owned(), claim);
    }

    pub fn on_leave_request(&mut self, group: &str, member: &str) {
        self.leaving.insert((group.to_owned(), member.to_owned()));
    }

    /// Invariant 33: a cooperative member gives up a partition in one generation, and another member gets it in a later
    /// one. Claims from an older generation than the newest claim do not count: their members missed a rebalance.
    pub fn check_new_owners(
        &self,
        group: &str,
        generation: i32,
        assignments: &[(String, Vec<TopicPartition>)],
    ) -> Option<BrokenInvariant> {
        let (_, claims) = self.claims.get(group).filter(|(claimed_in, _)| *claimed_in == generation)?;
        let newest = claims.values().map(|claim| claim.generation).max()?;
        let assigned =
            assignments.iter().flat_map(|(member, all)| all.iter().map(move |partition| (member, partition)));
        for (member, partition) in assigned {
            let owns = |claim: &Claim| claim.generation == newest && claim.owned.contains(partition);
            let mut owners = claims.iter().filter(|(_, claim)| owns(claim)).map(|(owner, _)| owner);
            // If two members claim the same partition, neither claim counts.
            if let (Some(owner), None) = (owners.next(), owners.next())
                && owner != member
            {
                let details = format!(
                    "{member} gets {partition} of {group} in generation {generation}, while {owner} still owns it"
                );
                return Some(("33: a partition is given up before another member gets it", details));
            }
        }
        None
    }

    /// Called when the coordinator drops its state. All sessions restart when it returns.
    pub fn clear_node_state(&mut self) {
        self.members.clear();
        self.leaving.clear();
        self.state_since.clear();
        self.offsets.clear();
    }

    /// Called after a store failure, because the node may roll back commits that it could not store.
    pub fn clear_offsets(&mut self) {
        self.offsets.clear();
    }

    /// Called when a topic is deleted, which also deletes its committed offsets.
    pub fn remove_topic(&mut self, topic: &str) {
        self.partition_counts.retain(|(_, name), _| name != topic);
        self.offsets.retain(|(_, name, _), _| name != topic);
    }

    /// Groups whose partitions stay without an owner until the next rebalance. A cooperative member revoked them, and a
    /// new client with the same instance id replaced it before it joined again. The coordinator gives the new client
    /// the old assignment without a rebalance, and the new client has no reason to ask for one. Apache Kafka 4.3.1
    /// behaves the same.
    pub fn stuck_groups(&self) -> &BTreeSet<String> {
        &self.stuck
    }

    pub fn observe(&mut self, at: Instant, event: &GroupEvent) -> Option<BrokenInvariant> {
        match event {
            GroupEvent::StateChanged { group, .. } => {
                self.state_since.insert(group.to_string(), at);
            }
            GroupEvent::MemberRemoved { group, member, reason } => {
                return self.check_removal(at, group, member, *reason);
            }
            // If the store fails, the coordinator brings the old member back, and its session starts again.
            GroupEvent::MemberReplaced { group, new, .. } => {
                self.on_request(at, group, new);
                self.replaced.insert(group.to_string());
            }
            GroupEvent::GenerationStarted { group, .. } => {
                // The number of a generation that was never stored is used again, with other members.
                self.claims.remove(&**group);
                self.replaced.remove(&**group);
            }
            _ => {}
        }
        None
    }

    /// Invariant 34: the coordinator removes a member only after its timeout, or if it asked to leave.
    fn check_removal(
        &mut self,
        at: Instant,
        group: &str,
        member: &str,
        reason: RemovalReason,
    ) -> Option<BrokenInvariant> {
        const INVARIANT: &str = "34: members are not removed before their timeout";
        let key = (group.to_owned(), member.to_owned());
        let session = self.members.remove(&key);
        let (elapsed, timeout) = match reason {
            RemovalReason::SessionTimeout => {
                let session = session?;
                (at.since(session.last_heartbeat?), session.session_timeout)
            }
            RemovalReason::RebalanceTimeout | RemovalReason::SyncTimeout => {
                (at.since(*self.state_since.get(group)?), session?.rebalance_timeout)
            }
            RemovalReason::Left => {
                let has_requested = self.leaving.contains(&key) || self.leaving.contains(&(key.0, String::new()));
                return (!has_requested).then(|| (INVARIANT, format!("{member} of {group} left without a request")));
            }
            RemovalReason::GroupTooLarge => return None,
        };
        (elapsed < timeout).then(|| {
            let details =
                format!("{member} of {group} was removed ({reason:?}) after {elapsed:?} instead of {timeout:?}");
            (INVARIANT, details)
        })
    }

    pub fn check_groups(
        &mut self,
        now: Instant,
        wall: WallTime,
        node: &NodeView,
        topics: &Topics,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        // A node that starts or stops does not have its groups in memory.
        if !node.is_ready {
            self.offsets.clear();
            return broken;
        }
        for group in node.groups.iter().filter(|group| !is_modern(&group.group) && !is_application_client(&group.group))
        {
            for member in &group.members {
                broken.extend(self.check_session(now, &group.group, member));
            }
            if group.state == StateName::Stable && !group.members.is_empty() {
                broken.extend(self.check_assignment(now, group, topics));
            }
        }
        let is_deleted = |topic: &str| topics.changes(topic).deleted || topics.id(topic).is_none();
        broken.extend(self.check_retention(wall, &node.groups, is_deleted, node.store.failing.is_none()));
        broken
    }

    /// Invariant 34: the coordinator removes a member that was silent for its session timeout.
    fn check_session(&mut self, now: Instant, group: &str, member: &MemberView) -> Option<BrokenInvariant> {
        let millis = |millis: i32| Duration::from_millis(millis.max(0) as u64);
        let session_timeout = millis(member.session_timeout_ms);
        let rebalance_timeout = millis(member.rebalance_timeout_ms);
        let key = (group.to_owned(), member.member.to_string());
        let new = Session { last_request: now, last_heartbeat: None, session_timeout, rebalance_timeout };
        let session = self.members.entry(key).or_insert(new);
        // A member whose request is waiting for the rebalance is not silent.
        if member.awaits_join || member.awaits_sync {
            session.last_request = now;
        }
        let silence = now.since(session.last_request);
        (silence > session_timeout + TOLERANCE).then(|| {
            let details = format!(
                "{} is still in {group} after {silence:?} of silence; its session timeout is {session_timeout:?}",
                member.member
            );
            ("34: silent members are removed", details)
        })
    }

    /// Invariant 32: each partition has one owner, and the round-robin and sticky assignors spread partitions evenly.
    fn check_assignment(&mut self, now: Instant, group: &GroupView, topics: &Topics) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let name = &*group.group;
        let generation = group.generation;
        let mut owners: BTreeMap<(&str, i32), &str> = BTreeMap::new();
        for member in &group.members {
            for (topic, partition) in &member.assignment {
                if let Some(other) = owners.insert((topic, *partition), &member.member) {
                    let details = format!("{topic}-{partition} of {name} belongs to {other} and {}", member.member);
                    broken.push(("32: each partition has one owner", details));
                }
                let counts = self.partition_counts.entry((name.to_owned(), topic.to_string())).or_default();
                let count = counts.entry(generation).or_default();
                *count = (partition + 1).max(*count);
            }
        }
        let mut unbalanced = Vec::new();
        let subscribed: BTreeSet<&str> = group.members.iter().flat_map(|m| m.subscribed.iter().map(|t| &**t)).collect();
        // A topic that was deleted and created again may have fewer partitions than before.
        for topic in subscribed.into_iter().filter(|topic| !topics.changes(topic).deleted) {
            // A new coordinator can load an earlier generation, from before the topic grew.
            let counts = self.partition_counts.get(&(name.to_owned(), topic.to_owned())).into_iter();
            let count =
                counts.flat_map(|counts| counts.range(..=generation)).map(|(_, count)| *count).max().unwrap_or(0);
            for partition in (0..count).filter(|partition| !owners.contains_key(&(topic, *partition))) {
                let details = format!("{topic}-{partition} has no owner in generation {generation} of {name}");
                unbalanced.push(("32: all subscribed partitions are assigned", details));
            }
        }
        let is_balancing_assignor =
            matches!(group.protocol.as_deref(), Some("roundrobin" | "sticky" | "cooperative-sticky"));
        let have_same_topics = group.members.windows(2).all(|pair| pair[0].subscribed == pair[1].subscribed);
        let counts = group.members.iter().map(|member| member.assignment.len());
        let least = counts.clone().min().unwrap_or(0);
        let most = counts.max().unwrap_or(0);
        if is_balancing_assignor && have_same_topics && most > least + 1 {
            let details = format!("members of {name} have {least} to {most} partitions in generation {generation}");
            unbalanced.push(("32: partitions are spread evenly", details));
        }
        let is_cooperative = group.protocol.as_deref() == Some("cooperative-sticky");
        if !self.is_rebalancing(now, group, is_cooperative && !unbalanced.is_empty()) {
            broken.append(&mut unbalanced);
        }
        // The leader did not know the topic yet, and was replaced before it saw the topic.
        if owners.is_empty() && self.replaced.contains(name) {
            self.stuck.insert(name.to_owned());
        }
        broken
    }

    /// Whether an incomplete assignment is excused. A cooperative rebalance takes two generations, and in the first the
    /// partitions that move have no owner. Stuck groups are excused too, and are recorded in `stuck`.
    fn is_rebalancing(&mut self, now: Instant, group: &GroupView, is_incomplete: bool) -> bool {
        let name = &*group.group;
        let previous = self.incomplete.remove(name).filter(|(generation, _)| *generation == group.generation);
        self.stuck.remove(name);
        if !is_incomplete {
            return false;
        }
        let (generation, since) = previous.unwrap_or((group.generation, now));
        self.incomplete.insert(name.to_owned(), (generation, since));
        if now.since(since) < COOPERATIVE_REBALANCE_TIME {
            return true;
        }
        let is_stuck = self.replaced.contains(name);
        if is_stuck {
            self.stuck.insert(name.to_owned());
        }
        is_stuck
    }

    /// Invariant 37: the offsets of a stable group stay. Those of an empty group expire after their retention.
    fn check_retention(
        &mut self,
        wall: WallTime,
        groups: &[GroupView],
        is_deleted: impl Fn(&str) -> bool,
        is_store_healthy: bool,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let mut offsets = BTreeMap::new();
        let age = |from: WallTime| Duration::from_millis((wall.as_millis() - from.as_millis()).max(0) as u64);
        let max_age = self.retention.time + self.retention.check_interval + TOLERANCE;
        for group in groups {
            let is_empty = group.state == StateName::Empty;
            for offset in &group.offsets {
                let is_subscribed = group.members.iter().any(|member| member.subscribed.contains(&offset.topic));
                let is_in_use = group.state == StateName::Stable && is_subscribed;
                let retention_start = group.since.filter(|_| is_empty).unwrap_or(offset.committed_at);
                let key = (group.group.to_string(), offset.topic.to_string(), offset.partition);
                // Offsets do not expire while the store rejects the records that delete them.
                if is_empty && is_store_healthy && age(retention_start) > max_age {
                    let age = age(retention_start);
                    let details = format!("{} still has its offset for {}-{} after {age:?}", key.0, key.1, key.2);
                    broken.push(("37: the offsets of empty groups expire", details));
                }
                offsets.insert(key, Offset { is_in_use, retention_start });
            }
        }
        for (key, offset) in core::mem::replace(&mut self.offsets, offsets) {
            if self.offsets.contains_key(&key) || is_deleted(&key.1) {
                continue;
            }
            if offset.is_in_use || age(offset.retention_start) < self.retention.time {
                let age = age(offset.retention_start);
                let details = format!("{} lost its offset for {}-{} after {age:?}", key.0, key.1, key.2);
                broken.push(("37: offsets are kept for their retention", details));
            }
        }
        broken
    }
}
