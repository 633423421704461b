//! The members, commits and rebalances of consumer groups.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;

use shore_base::{ConnId, Duration, Instant};
use shore_broker::group::{GroupEvent, RemovalReason, StateName};
use shore_wire::api::ApiKey;
use shore_wire::messages::{
    ConsumerGroupHeartbeatRequest, FindCoordinatorRequest, HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest,
    OffsetCommitRequest, StrBytes, TxnOffsetCommitRequest,
};

use super::clients::shorten;
use super::{LiveLedger, Request, StepKind, push_bounded};
use crate::Ledger;

const MAX_GROUPS: usize = 2_000;
const MAX_GROUPS_OF_CLIENT: usize = 100;
const MAX_LOADED_MEMBERS: usize = 100;
const MAX_REBALANCES: usize = 30;
const MAX_DEPARTURES: usize = 20;

/// Five minutes of heartbeats, at one per second.
const MAX_HEARTBEATS: usize = 300;
const MAX_HEARTBEAT_LANES: usize = 12;

const MAX_COMMITS_IN_TRANSACTION: usize = 10_000;

/// What the coordinator has seen of a group.
#[derive(Clone, Debug, Default)]
pub struct LiveGroup {
    /// By member id.
    pub members: BTreeMap<Arc<str>, LiveMember>,
    /// Oldest first.
    pub rebalances: VecDeque<LiveRebalance>,
    /// The members that have gone, oldest first.
    pub departures: VecDeque<Departure>,
    /// The times of the heartbeats, by the name of the client.
    pub heartbeats: BTreeMap<Rc<str>, VecDeque<Instant>>,
    /// Whether its last fetch has skipped aborted records.
    pub is_read_committed: bool,
    /// The last commit since the ledger began, by topic and partition.
    pub(super) committed: BTreeMap<(Arc<str>, i32), i64>,
    /// Why the members have changed, until a rebalance has used it.
    last_change: Option<String>,
}

/// A member of a group.
#[derive(Clone, Debug)]
pub struct LiveMember {
    /// The name of its client.
    pub client: Rc<str>,
    pub joined_at: Instant,
    /// `None` in the consumer protocol, where the broker decides it.
    pub session_timeout: Option<Duration>,
    /// The rebalance timeout, which clients take from `max.poll.interval.ms`.
    pub poll_interval: Option<Duration>,
    is_static: bool,
    /// The connection and the time of its last request.
    last_request: (ConnId, Instant),
}

/// The time from a change of a group until all members have their new assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LiveRebalance {
    pub start: Instant,
    /// `None` while it is in progress.
    pub end: Option<Instant>,
    pub reason: Rc<str>,
    /// The generation or the group epoch that it has reached.
    pub generation: i32,
}

/// A member that has left its group, or was removed.
#[derive(Clone, Debug)]
pub struct Departure {
    pub at: Instant,
    pub kind: DepartureKind,
    pub member: LiveMember,
    /// The time of its last request.
    pub silent_since: Instant,
    /// When the next member has joined in its place.
    pub replaced_at: Option<Instant>,
    /// The cause can be a fault of the cluster, and not the member.
    pub follows_fault: bool,
}

/// Why a member has gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DepartureKind {
    /// It has left the group in an orderly way.
    Left,
    /// It has sent no heartbeat within its session timeout, although it was connected.
    Stalled,
    /// Its connection has ended, and then its session.
    Vanished,
    /// Its application did not poll within `max.poll.interval.ms`.
    PollTimeout,
}

#[derive(Clone)]
pub(super) struct Commit {
    group: Arc<str>,
    topic: Arc<str>,
    partition: i32,
    offset: i64,
}

impl LiveLedger {
    /// The groups that have been active since the ledger began.
    pub fn groups(&self) -> impl Iterator<Item = (&Arc<str>, &LiveGroup)> {
        self.groups.iter()
    }

    /// `None` if the group has not been active since the ledger began.
    pub fn group(&self, id: &str) -> Option<&LiveGroup> {
        self.groups.get(id)
    }

    /// Like [`Self::group`], with an id that lives as long as the ledger.
    pub fn group_with_id(&self, id: &str) -> Option<(&str, &LiveGroup)> {
        self.groups.get_key_value(id).map(|(id, group)| (&**id, group))
    }

    /// Whether the connection of a member's last request is still open.
    pub fn is_connected(&self, member: &LiveMember) -> bool {
        self.connections.contains_key(&member.last_request.0)
    }

    pub(super) fn record_group_request(&mut self, now: Instant, request: &Request) -> Option<()> {
        let conn = request.conn;
        match request.api {
            ApiKey::FindCoordinator => {
                let is_for_group = request.decode::<FindCoordinatorRequest>()?.key_type == 0;
                self.client_of_mut(conn)?.has_asked_for_coordinator |= is_for_group;
            }
            ApiKey::JoinGroup => {
                let join: JoinGroupRequest = request.decode()?;
                let member = self.hear_from(now, conn, &join.group_id, &join.member_id)?;
                member.session_timeout = millis(join.session_timeout_ms);
                member.poll_interval = millis(join.rebalance_timeout_ms);
            }
            ApiKey::Heartbeat => {
                let heartbeat: HeartbeatRequest = request.decode()?;
                self.hear_from(now, conn, &heartbeat.group_id, &heartbeat.member_id);
            }
            ApiKey::ConsumerGroupHeartbeat => {
                let heartbeat: ConsumerGroupHeartbeatRequest = request.decode()?;
                self.hear_from(now, conn, &heartbeat.group_id, &heartbeat.member_id);
            }
            _ => {}
        }
        Some(())
    }

    /// Notes a request that keeps a session alive. `None` unless the group has this member.
    fn hear_from(&mut self, now: Instant, conn: ConnId, id: &StrBytes, member: &StrBytes) -> Option<&mut LiveMember> {
        let client = self.client_of(conn)?.name.clone();
        let id = self.add_to_group(conn, id.as_str())?;
        let group = self.groups.get_mut(&id)?;
        if group.heartbeats.len() >= MAX_HEARTBEAT_LANES && !group.heartbeats.contains_key(&client) {
            let oldest = group.heartbeats.iter().min_by_key(|(_, times)| times.back())?.0.clone();
            group.heartbeats.remove(&oldest);
        }
        push_bounded(group.heartbeats.entry(client.clone()).or_default(), now, MAX_HEARTBEATS);
        // After a restart, the coordinator loads its members without an event.
        let is_loaded = group.rebalances.is_empty() && !member.is_empty() && group.members.len() < MAX_LOADED_MEMBERS;
        if is_loaded && !group.members.contains_key(member.as_str()) {
            group.members.insert(member.as_str().into(), LiveMember::new(client, conn, now));
        }
        let member = group.members.get_mut(member.as_str())?;
        member.last_request = (conn, now);
        Some(member)
    }

    /// Notes that the client of a connection belongs to a group. Returns the group's id.
    fn add_to_group(&mut self, conn: ConnId, id: &str) -> Option<Arc<str>> {
        let id = self.groups.get_key_value(id).map_or_else(|| id.into(), |(id, _)| id.clone());
        self.group_mut(&id)?;
        let client = self.client_of_mut(conn)?;
        if client.groups.len() < MAX_GROUPS_OF_CLIENT {
            client.groups.insert(id.clone());
        }
        Some(id)
    }

    /// `None` if there are too many groups with members.
    fn group_mut(&mut self, id: &Arc<str>) -> Option<&mut LiveGroup> {
        if self.groups.len() >= MAX_GROUPS && !self.groups.contains_key(id) {
            let empty = self.groups.iter().find(|(_, group)| group.members.is_empty())?.0.clone();
            self.groups.remove(&empty);
        }
        Some(self.groups.entry(id.clone()).or_default())
    }

    pub(super) fn record_group_event(&mut self, ledger: &Ledger, now: Instant, event: &GroupEvent) {
        match event {
            GroupEvent::MemberJoined { group, member, instance, .. } => {
                self.add_member(now, group, member, instance.is_some());
            }
            GroupEvent::MemberReplaced { group, old, new, .. } => {
                self.groups.get_mut(group).and_then(|group| group.members.remove(old));
                self.add_member(now, group, new, true);
            }
            GroupEvent::MemberRemoved { group, member, reason } => {
                self.remove_member(now, group, member, *reason);
            }
            // Only this broker's state of the group is dead.
            GroupEvent::StateChanged { to: StateName::Dead, .. } => {}
            GroupEvent::StateChanged { group, to, reason, .. } => {
                if let Some(group) = self.group_mut(group) {
                    group.change_state(now, *to, reason);
                }
            }
            GroupEvent::GenerationStarted { group, generation, .. }
            | GroupEvent::TargetAssigned { group, epoch: generation, .. } => {
                if let Some(rebalance) = self.groups.get_mut(group).and_then(|group| group.rebalances.back_mut()) {
                    rebalance.generation = *generation;
                }
            }
            GroupEvent::OffsetsCommitted { .. } => {
                self.record_commit(ledger, now);
            }
            GroupEvent::OffsetsPending { .. } => {
                self.record_transactional_commit();
            }
            GroupEvent::GroupDeleted { group } => {
                self.groups.remove(group);
            }
            GroupEvent::Assigned { .. } | GroupEvent::OffsetsDeleted { .. } | GroupEvent::OffsetsExpired { .. } => {}
        }
    }

    fn add_member(&mut self, now: Instant, id: &Arc<str>, member_id: &Arc<str>, is_static: bool) -> Option<()> {
        let request = self.serving.clone()?;
        let client = self.client_of(request.conn)?.name.clone();
        self.add_to_group(request.conn, id)?;
        let (session_timeout, poll_interval) = match request.api {
            ApiKey::JoinGroup => {
                let join: JoinGroupRequest = request.decode()?;
                (millis(join.session_timeout_ms), millis(join.rebalance_timeout_ms))
            }
            ApiKey::ConsumerGroupHeartbeat => {
                (None, millis(request.decode::<ConsumerGroupHeartbeatRequest>()?.rebalance_timeout_ms))
            }
            _ => (None, None),
        };
        let group = self.groups.get_mut(id)?;
        group.last_change = Some(format!("{client} joined"));
        group.replace_departure(now, request.conn, &client);
        let member =
            LiveMember { session_timeout, poll_interval, is_static, ..LiveMember::new(client, request.conn, now) };
        group.members.insert(member_id.clone(), member);
        Some(())
    }

    fn remove_member(&mut self, now: Instant, id: &str, member_id: &str, reason: RemovalReason) -> Option<()> {
        let member = self.groups.get_mut(id)?.members.remove(member_id)?;
        let kind = match reason {
            RemovalReason::Left if self.is_leaving_after_poll_timeout() => DepartureKind::PollTimeout,
            RemovalReason::Left | RemovalReason::GroupTooLarge => DepartureKind::Left,
            // A static member does not leave its group when it closes.
            _ if member.is_static && !self.is_connected(&member) => DepartureKind::Left,
            _ if !self.is_connected(&member) => DepartureKind::Vanished,
            RemovalReason::SessionTimeout | RemovalReason::SyncTimeout => DepartureKind::Stalled,
            RemovalReason::RebalanceTimeout => DepartureKind::PollTimeout,
        };
        let follows_fault = self.follows_fault(now);
        let group = self.groups.get_mut(id)?;
        group.last_change = Some(format!("{} {}", member.client, kind.text()));
        let silent_since = member.last_request.1;
        let departure = Departure { at: now, kind, silent_since, member, replaced_at: None, follows_fault };
        push_bounded(&mut group.departures, departure, MAX_DEPARTURES);
        Some(())
    }

    /// Only the Java client gives a reason.
    fn is_leaving_after_poll_timeout(&self) -> bool {
        let request = self.serving.as_ref().filter(|request| request.api == ApiKey::LeaveGroup);
        let members = request.and_then(Request::decode::<LeaveGroupRequest>).map(|request| request.members);
        members.iter().flatten().filter_map(|member| member.reason.as_ref()).any(|it| it.contains("poll timeout"))
    }

    fn record_commit(&mut self, ledger: &Ledger, now: Instant) -> Option<()> {
        let serving = self.serving.clone().filter(|request| request.api == ApiKey::OffsetCommit)?;
        let request: OffsetCommitRequest = serving.decode()?;
        // A tool that resets offsets is no consumer.
        let has_fetched = self.client_of(serving.conn).is_some_and(|client| !client.readings.is_empty());
        let joined = has_fetched.then(|| self.add_to_group(serving.conn, request.group_id.as_str())).flatten();
        let group = joined.unwrap_or_else(|| request.group_id.as_str().into());
        let mut advanced = 0;
        let mut has_fetched_more = false;
        for topic in &request.topics {
            let Some(name) = ledger.topic_name(topic.name.as_str(), topic.topic_id.as_bytes()) else { continue };
            for partition in &topic.partitions {
                let commit = Commit {
                    group: group.clone(),
                    topic: name.into(),
                    partition: partition.partition_index,
                    offset: partition.committed_offset,
                };
                let step = self.apply_commit(now, &commit);
                let client = self.client_of(serving.conn)?;
                let reading = client.readings.get(&(commit.topic, commit.partition));
                let waiting = commit.offset..reading.map_or(0, |reading| reading.position);
                let gaps = ledger.partition(name, commit.partition).map(|log| log.gaps.count_within(waiting.clone()));
                let has_more_records = waiting.end.saturating_sub(waiting.start) > gaps.unwrap_or(0);
                // A client that commits after each poll can have fetched the next response by then.
                let is_within_response = reading.is_some_and(|reading| !reading.is_fetch_boundary(commit.offset));
                has_fetched_more |= step > 0 && has_more_records && is_within_response;
                advanced = step.saturating_add(advanced);
            }
        }
        let client = self.client_of_mut(serving.conn)?;
        let is_early = advanced == 1 && has_fetched_more;
        client.early_commit_lead = client.early_commit_lead.saturating_add_signed(if is_early { 1 } else { -1 });
        client.early_commits = client.early_commits.max(client.early_commit_lead);
        let activity = client.activity_mut(now);
        activity.commits += 1;
        activity.single_commits += u64::from(advanced == 1);
        Some(())
    }

    fn record_transactional_commit(&mut self) -> Option<()> {
        let serving = self.serving.as_ref().filter(|request| request.api == ApiKey::TxnOffsetCommit)?;
        let request: TxnOffsetCommitRequest = serving.decode()?;
        let commits = self.transactional_commits.entry(request.transactional_id.to_string()).or_default();
        for topic in &request.topics {
            commits.extend(topic.partitions.iter().map(|partition| Commit {
                group: request.group_id.as_str().into(),
                topic: topic.name.as_str().into(),
                partition: partition.partition_index,
                offset: partition.committed_offset,
            }));
        }
        commits.truncate(MAX_COMMITS_IN_TRANSACTION);
        Some(())
    }

    /// Returns by how many offsets the group has advanced. A first commit passes all earlier records.
    pub(super) fn apply_commit(&mut self, now: Instant, commit: &Commit) -> i64 {
        let Commit { group: id, topic, partition, offset } = commit;
        let Some(group) = self.group_mut(id).filter(|_| *offset >= 0) else { return 0 };
        let previous = group.committed.insert((topic.clone(), *partition), *offset).unwrap_or(0);
        if previous < *offset {
            self.add_step(now, topic, *partition, previous..*offset, StepKind::Committed { group: id.clone() });
        }
        (offset - previous).max(0)
    }
}

impl LiveMember {
    fn new(client: Rc<str>, conn: ConnId, now: Instant) -> Self {
        let last_request = (conn, now);
        Self { client, joined_at: now, session_timeout: None, poll_interval: None, is_static: false, last_request }
    }
}

impl LiveGroup {
    /// `None` if the group has committed nothing in this partition since the ledger began.
    pub fn committed(&self, topic: &str, partition: i32) -> Option<i64> {
        self.committed.get(&(topic.into(), partition)).copied()
    }

    /// The time since which the group is stable, if the ledger has seen its last rebalance end.
    pub fn stable_since(&self) -> Option<Instant> {
        self.rebalances.back()?.end
    }

    /// A client that has missed its poll interval leaves, and joins again on the same connection.
    fn replace_departure(&mut self, now: Instant, conn: ConnId, client: &str) {
        let open = self.departures.iter_mut().rev().filter(|departure| departure.replaced_at.is_none());
        let Some(departure) = open.min_by_key(|departure| *departure.member.client != *client) else { return };
        departure.replaced_at = Some(now);
        let member = &departure.member;
        let is_old_enough = member.poll_interval.is_some_and(|limit| departure.at.since(member.joined_at) >= limit);
        if departure.kind == DepartureKind::Left && member.last_request.0 == conn && is_old_enough {
            departure.kind = DepartureKind::PollTimeout;
        }
    }

    fn change_state(&mut self, now: Instant, state: StateName, reason: &str) {
        let change = self.last_change.take();
        if state == StateName::Empty {
            self.members.clear();
        }
        let is_in_progress = self.rebalances.back().is_some_and(|rebalance| rebalance.end.is_none());
        let is_end = matches!(state, StateName::Stable | StateName::Empty);
        // In the consumer protocol, a first member is stable at once.
        let begins = !is_in_progress && (!is_end || (state == StateName::Stable && change.is_some()));
        if begins {
            let reason = shorten(&change.unwrap_or_else(|| self.with_client_names(reason)));
            let generation = self.rebalances.back().map_or(0, |last| last.generation);
            let rebalance = LiveRebalance { start: now, end: None, reason, generation };
            push_bounded(&mut self.rebalances, rebalance, MAX_REBALANCES);
        }
        if let Some(rebalance) = self.rebalances.back_mut().filter(|_| is_end) {
            rebalance.end.get_or_insert(now);
        }
    }

    /// Member ids are long, and say less than the names on the page.
    fn with_client_names(&self, reason: &str) -> String {
        let reason = reason.trim_end_matches(": no reason given");
        match self.members.iter().find(|(id, _)| reason.contains(&***id)) {
            Some((id, member)) => {
                reason.replace(&format!("member {id}"), &member.client).replace(&**id, &member.client)
            }
            None => reason.to_owned(),
        }
    }
}

impl DepartureKind {
    /// What the member has done, without the subject.
    pub const fn text(self) -> &'static str {
        match self {
            Self::Left => "left the group",
            Self::Stalled => "missed its session timeout",
            Self::Vanished => "disconnected without leaving, and its session expired",
            Self::PollTimeout => "did not poll in time",
        }
    }
}

/// `None` for -1, with which a request leaves a timeout out.
fn millis(millis: i32) -> Option<Duration> {
    u64::try_from(millis).ok().map(Duration::from_millis)
}

impl Ledger {
    /// The name of an existing topic. Newer requests have only its id.
    fn topic_name(&self, name: &str, id: &[u8; 16]) -> Option<&str> {
        if !name.is_empty() {
            return Some(self.topics.get_key_value(name)?.0);
        }
        let has_id = |topic: &crate::TopicLedger| topic.partitions.values().take(1).any(|it| it.topic_id.0 == *id);
        Some(self.topics.iter().find(|(_, topic)| has_id(topic))?.0)
    }
}
