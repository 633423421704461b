//! The consumer. It reads partitions that its group assigns or that its owner chooses, and fetches ahead.
//!
//! The consumer is *in poll* from the owner's request for records until it receives some. Only during that time does
//! the consumer take part in rebalances and commit automatically, because asking for more records means that the owner
//! has processed the previous ones. While the owner works, heartbeats continue only with
//! [`ConsumerConfig::has_background_heartbeats`].
//!
//! - `coordinator`, `group`, `join`, `revocation`, `leave`: membership in the group; `assignor`, `owner_assignor`,
//!   `protocol`: how its leader assigns partitions
//! - `start_offsets`, `position`, `commits`: where the consumer reads, and the offsets that it commits
//! - `fetcher`, `fetch_session`, `records`: fetching records
//! - `denials`: failed logins and missing ACLs
//! - `modern`: membership with the consumer protocol, and in share groups; `share`: the records of a share group

mod assignor;
mod commits;
mod config;
mod coordinator;
mod denials;
mod fetch_session;
mod fetcher;
mod group;
mod join;
mod leave;
mod modern;
mod owner_assignor;
mod position;
pub mod protocol;
mod records;
mod revocation;
mod share;
mod start_offsets;

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use core::time::Duration;
use shore_base::{Instant, SmallSort, earlier};
use shore_wire::error::ErrorCode;
use shore_wire::frame::MAX_STRING_BYTES;
use shore_wire::security::sasl::Credentials;

use self::modern::ModernAssignment;
use self::share::Share;
use crate::cluster::{Cluster, TopicPartition};
use crate::error::ClientError;
use crate::io::{Input, Output};
use crate::network::{Network, NetworkEvent, Reports, Target};
use commits::Commits;
use coordinator::Coordinator;
use fetch_session::Sessions;
use group::Membership;
use owner_assignor::OwnerProtocols;
use position::{PartitionState, Position};
use revocation::Revocation;

pub use assignor::Assignor;
pub use commits::Commit;
pub use config::{ConsumerConfig, GroupProtocol, Isolation, OffsetReset};
pub use records::read_partition;
pub use share::Acknowledgement;

/// A record that the consumer read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumedRecord {
    pub offset: i64,
    /// In Unix milliseconds.
    pub timestamp: i64,
    pub key: Option<Bytes>,
    /// `None` for a tombstone.
    pub value: Option<Bytes>,
    pub headers: Vec<(String, Option<Bytes>)>,
    /// The header of the record's batch, in Kafka's format.
    pub batch_header: Bytes,
}

/// Records of one partition, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Records {
    pub tp: TopicPartition,
    pub records: Vec<ConsumedRecord>,
}

/// Identifies a member of a group. A producer needs it to commit the member's offsets in a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMetadata {
    pub group_id: String,
    pub generation: i32,
    pub member_id: String,
    pub instance_id: Option<String>,
}

/// Reports changes of the membership and positions, and the results of commits.
#[derive(Clone, Debug, PartialEq)]
pub enum ConsumerEvent {
    /// The member now has exactly these partitions.
    Assigned {
        generation: i32,
        member_id: String,
        leader_id: String,
        /// The name of the assignor.
        protocol: String,
        partitions: Vec<TopicPartition>,
    },
    /// A member without assignors has to join, once the owner is in poll. The owner replies with
    /// [`Consumer::offer_protocols`].
    NeedsProtocols,
    /// A member without assignors leads the group. The owner replies with [`Consumer::assign_members`].
    NeedsAssignment {
        generation: i32,
        protocol: String,
        /// The id and the encoded subscription of each member.
        members: Vec<(String, Bytes)>,
    },
    /// With [`ConsumerConfig::announces_revocations`]: the member is about to give up these partitions. The owner may
    /// still commit their offsets, and replies with [`Consumer::confirm_revocation`].
    Revoking {
        partitions: Vec<TopicPartition>,
    },
    /// These partitions were revoked, because of a rebalance or because the member is leaving.
    Revoked {
        partitions: Vec<TopicPartition>,
    },
    /// The member lost these partitions, and another member may already read them.
    Lost {
        partitions: Vec<TopicPartition>,
    },
    /// The consumer starts to read a partition at the committed offset, or at the offset for `auto.offset.reset`.
    /// In a topic that was deleted and created again, it starts at 0.
    Positioned {
        tp: TopicPartition,
        offset: i64,
        committed: bool,
    },
    Committed {
        offsets: Vec<(TopicPartition, i64)>,
    },
    CommitFailed {
        error: ClientError,
    },
    /// There is no committed offset, or it no longer exists, and `auto.offset.reset` is `none`.
    NoOffset {
        tp: TopicPartition,
    },
    /// An operation failed. The consumer retries after an error in a partition's fetch, a failed login and a denial.
    /// Most other errors are fatal.
    Failed {
        what: &'static str,
        error: ClientError,
    },
}

/// A consumer. See the [crate documentation](crate) on how to drive it.
#[derive(Clone)]
pub struct Consumer {
    config: ConsumerConfig,
    network: Network<Purpose>,
    /// The subscribed topics. Empty if the owner assigned partitions.
    topics: Vec<String>,
    denied_topics: Vec<String>,
    partitions: BTreeMap<TopicPartition, PartitionState>,
    coordinator: Coordinator,
    membership: Membership,
    member_id: String,
    generation: i32,
    /// The leader and the assignor of the generation.
    leader_id: String,
    protocol: String,
    owner_protocols: OwnerProtocols,
    assignment_user_data: Option<Bytes>,
    revocation: Option<Revocation>,
    modern: ModernAssignment,
    share: Share,
    /// The last assignment, for the sticky assignor.
    last_assignment: Vec<TopicPartition>,
    /// If this member leads the group: the partition counts for which it made the assignment.
    assigned_topics: Option<assignor::Topics>,
    next_heartbeat: Instant,
    heartbeat_in_flight: bool,
    commits: Commits,
    offset_fetch_in_flight: bool,
    offsets_not_before: Instant,
    sessions: Sessions,
    events: VecDeque<ConsumerEvent>,
    now: Instant,
    /// The last partition whose fetched records were all handed out.
    last_drained: Option<TopicPartition>,
    /// The owner is waiting for records.
    in_poll: bool,
    last_poll: Instant,
    /// The deadline for a graceful close. Set once closing has begun.
    close_by: Option<Instant>,
    closed: bool,
    needs_pump: bool,
}

/// How long the final commit and LeaveGroup may take.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Identifies the request that a response belongs to.
#[derive(Clone, Debug)]
enum Purpose {
    FindCoordinator,
    Join,
    Sync { generation: i32 },
    Heartbeat { generation: i32 },
    Leave,
    Commit { generation: i32, offsets: Vec<(TopicPartition, i64)> },
    FetchOffsets,
    ListOffsets { partitions: Vec<TopicPartition> },
    Fetch { node: i32, requested: BTreeMap<TopicPartition, i64> },
    ShareFetch { node: i32 },
    ShareAcknowledge { node: i32 },
}

impl Consumer {
    /// The consumer reads nothing until it has a subscription or an assignment.
    pub fn new(config: ConsumerConfig) -> Self {
        Self {
            network: Network::new(config.client.clone(), "consumer network"),
            config,
            topics: Vec::new(),
            denied_topics: Vec::new(),
            partitions: BTreeMap::new(),
            coordinator: Coordinator::Unknown,
            membership: Membership::Out,
            member_id: String::new(),
            generation: -1,
            leader_id: String::new(),
            protocol: String::new(),
            owner_protocols: OwnerProtocols::Unknown,
            assignment_user_data: None,
            revocation: None,
            modern: ModernAssignment::default(),
            share: Share::default(),
            last_assignment: Vec::new(),
            assigned_topics: None,
            next_heartbeat: Instant::ZERO,
            heartbeat_in_flight: false,
            commits: Commits::default(),
            offset_fetch_in_flight: false,
            offsets_not_before: Instant::ZERO,
            sessions: Sessions::default(),
            events: VecDeque::new(),
            now: Instant::ZERO,
            last_drained: None,
            in_poll: false,
            last_poll: Instant::ZERO,
            close_by: None,
            closed: false,
            needs_pump: false,
        }
    }

    /// Subscribes to topics as a member of the configured group.
    pub fn subscribe(&mut self, now: Instant, topics: &[String]) {
        assert!(self.config.group_id.is_some(), "a subscription needs a group.id");
        self.now = now;
        self.topics = topics.to_vec();
        self.topics.small_sort();
        self.topics.dedup();
        if self.topics.extract_if(.., |topic| topic.len() > MAX_STRING_BYTES).count() > 0 {
            let error = ClientError::BadRequest(format!("a topic name has more than {MAX_STRING_BYTES} bytes"));
            self.events.push_back(ConsumerEvent::Failed { what: "subscribing", error });
        }
        for topic in &self.topics {
            self.network.track_topic(topic);
        }
        self.last_poll = now;
        self.rejoin();
        self.needs_pump = true;
    }

    /// Reads these partitions, without group membership. Discards all positions and pauses, even those of partitions
    /// that stay assigned.
    pub fn assign(&mut self, now: Instant, partitions: &[TopicPartition]) {
        self.now = now;
        self.topics.clear();
        self.membership = Membership::Out;
        self.modern = ModernAssignment::default();
        for tp in partitions {
            self.network.track_topic(&tp.topic);
        }
        self.set_partitions(partitions);
        self.needs_pump = true;
    }

    /// Reports that the previous records are processed, and returns the next ones. If there are none yet, returns
    /// `None`; call again when [`Consumer::has_records`].
    pub fn poll_records(&mut self, now: Instant) -> Option<Vec<Records>> {
        self.poll_at_most(now, self.config.max_poll_records)
    }

    /// Like [`Self::poll_records`], with another limit than `max.poll.records`.
    pub fn poll_at_most(&mut self, now: Instant, max_records: u32) -> Option<Vec<Records>> {
        self.now = now;
        self.in_poll = true;
        self.last_poll = now;
        self.needs_pump = true;
        // Commit the processed records before handing out new ones.
        self.pump();
        if self.withholds_records() {
            return None;
        }
        let taken = match self.share.buffered.pop_front() {
            Some((_, records)) => vec![records],
            None => self.take_records(max_records as usize),
        };
        if taken.is_empty() {
            return None;
        }
        self.in_poll = false;
        Some(taken)
    }

    /// Reports that the owner has stopped waiting for records without getting any, as after the timeout of a poll.
    pub fn end_poll(&mut self, now: Instant) {
        self.now = now;
        self.in_poll = false;
        self.last_poll = now;
        self.needs_pump = true;
    }

    /// Whether fetched records are ready for the owner.
    pub fn has_records(&self) -> bool {
        let has_fetched = !self.share.buffered.is_empty() || self.partitions.values().any(PartitionState::has_records);
        has_fetched && !self.withholds_records()
    }

    /// Records that are handed out after the owner's last commit for a partition would be read twice.
    fn withholds_records(&self) -> bool {
        self.revocation.is_some() || self.is_committing_to_join()
    }

    /// Whether a join waits for a commit. Records that are handed out now would need another commit, so on a slow
    /// network the member would never join.
    fn is_committing_to_join(&self) -> bool {
        let awaits_commit = match self.membership {
            Membership::Unjoined { .. } => true,
            Membership::Assigned(_) if self.config.commits_on_revoke => true,
            _ => self.modern.is_revoking(),
        };
        self.commits.in_flight && awaits_commit
    }

    fn is_classic(&self) -> bool {
        self.config.protocol == GroupProtocol::Classic
    }

    fn is_sharing(&self) -> bool {
        self.config.protocol == GroupProtocol::Share
    }

    /// Whether the owner is processing records.
    pub fn is_processing(&self) -> bool {
        !self.in_poll
    }

    /// Stops returning records of these partitions. They stay assigned, so there is no rebalance.
    pub fn pause(&mut self, now: Instant, partitions: &[TopicPartition]) {
        self.set_paused(now, partitions, true);
    }

    /// Undoes [`Self::pause`].
    pub fn resume(&mut self, now: Instant, partitions: &[TopicPartition]) {
        self.set_paused(now, partitions, false);
    }

    fn set_paused(&mut self, now: Instant, partitions: &[TopicPartition], paused: bool) {
        self.now = now;
        self.needs_pump = true;
        for tp in partitions {
            if let Some(partition_state) = self.partitions.get_mut(tp) {
                partition_state.paused = paused;
            }
        }
    }

    /// Sets the position of a partition to `offset`. Returns false if the consumer does not have the partition.
    pub fn seek(&mut self, now: Instant, tp: &TopicPartition, offset: i64) -> bool {
        self.now = now;
        self.needs_pump = true;
        let Some(partition_state) = self.partitions.get_mut(tp) else { return false };
        partition_state.seek_to(offset);
        true
    }

    /// Resets the position of a partition according to `auto.offset.reset`.
    pub fn seek_to_reset(&mut self, now: Instant, tp: &TopicPartition) {
        self.now = now;
        self.needs_pump = true;
        self.reset(tp);
    }

    /// Seeks to the committed offsets of all partitions. Without a `group.id`, they have no position until a seek.
    pub fn rewind(&mut self, now: Instant) {
        self.now = now;
        self.needs_pump = true;
        for partition_state in self.partitions.values_mut() {
            partition_state.rewind();
        }
    }

    /// Commits the offsets of all records that the owner has received.
    pub fn commit(&mut self, now: Instant) {
        self.now = now;
        self.commits.needed = true;
        self.needs_pump = true;
    }

    /// Whether a commit has not finished yet.
    pub fn is_committing(&self) -> bool {
        self.commits.needed || self.commits.in_flight
    }

    /// Commits these offsets, which must not be empty. Each call results in one event, in call order. An owner that
    /// uses this method must not commit in any other way.
    pub fn commit_offsets(&mut self, now: Instant, commits: Vec<Commit>) {
        self.commits.explicit.push_back(commits);
        self.commit(now);
    }

    /// Closes the consumer: commits if auto-commit is on, leaves the group, and closes all connections.
    pub fn close(&mut self, now: Instant) {
        self.now = now;
        self.close_by.get_or_insert(now + CLOSE_TIMEOUT);
        self.in_poll = true;
        self.needs_pump = true;
    }

    /// Whether closing has finished, so the owner can drop the consumer.
    pub fn is_closed(&self) -> bool {
        self.closed
    }

    /// The consumer's partitions in sorted order, including paused ones.
    pub fn assignment(&self) -> impl Iterator<Item = &TopicPartition> {
        self.partitions.keys()
    }

    /// The offset of the next record for the owner.
    pub fn position(&self, tp: &TopicPartition) -> Option<i64> {
        self.partitions.get(tp)?.position()
    }

    /// How many records the owner has not received yet, as of the last fetch.
    pub fn lag(&self, tp: &TopicPartition) -> Option<i64> {
        let partition_state = self.partitions.get(tp)?;
        Some((partition_state.end? - partition_state.position()?).max(0))
    }

    /// The high watermark as of the last fetch.
    pub fn high_watermark(&self, tp: &TopicPartition) -> Option<i64> {
        self.partitions.get(tp)?.high_watermark
    }

    /// False for a partition that is not assigned.
    pub fn is_paused(&self, tp: &TopicPartition) -> bool {
        self.partitions.get(tp).is_some_and(|partition_state| partition_state.paused)
    }

    /// Empty until the coordinator has assigned an id.
    pub fn member_id(&self) -> &str {
        &self.member_id
    }

    /// Returns `None` without a `group.id`.
    pub fn group_metadata(&self) -> Option<GroupMetadata> {
        Some(GroupMetadata {
            group_id: self.config.group_id.clone()?,
            generation: self.generation,
            member_id: self.member_id.clone(),
            instance_id: self.config.group_instance_id.clone(),
        })
    }

    /// Whether the member has left its group because of `max.poll.interval.ms`, and has not polled since.
    pub fn has_missed_poll(&self) -> bool {
        matches!(self.membership, Membership::Dormant)
    }

    /// The name of the membership state.
    pub fn state(&self) -> &'static str {
        self.membership.name()
    }

    /// Uses these credentials for all later logins and re-authentications.
    pub fn set_credentials(&mut self, credentials: Credentials) {
        self.network.set_credentials(credentials);
    }

    /// The client's cached metadata, which may be stale.
    pub fn cluster(&self) -> &Cluster {
        &self.network.cluster
    }

    /// Lets the owner turn on reports about requests and connections, and take them.
    pub fn reports(&mut self) -> &mut Reports {
        &mut self.network.reports
    }

    /// Takes an input from the owner, who must then call [`Self::poll`].
    pub fn handle(&mut self, now: Instant, input: Input) {
        self.now = now;
        self.network.handle(now, input);
        while let Some(event) = self.network.next_event() {
            match event {
                NetworkEvent::Disconnected(target) => self.handle_disconnect(target),
                NetworkEvent::Unlisted(id) => self.handle_disconnect(Target::Coordinator(id)),
                NetworkEvent::ClusterChanged => {
                    self.report_denied_topics();
                    self.restart_recreated_topics();
                    self.rejoin_for_new_partitions();
                }
                NetworkEvent::AuthenticationFailed(error) => self.handle_failed_login(error),
                NetworkEvent::Response { purpose, version, frame } => self.handle_response(purpose, version, frame),
                NetworkEvent::Failed { purpose } => self.handle_lost_request(purpose),
            }
        }
        self.needs_pump = true;
    }

    /// The next thing that the owner has to do. Call this until it returns `None`.
    pub fn poll(&mut self) -> Option<Output<ConsumerEvent>> {
        if self.needs_pump {
            self.pump();
        }
        self.network.poll(&mut self.events)
    }

    /// When the client needs [`Input::Wake`], and the name of that timer.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        if self.closed {
            return None;
        }
        let now = self.now;
        // Work that is due but not done waits for a response, not for time to pass.
        let closing = self.close_by.map(|due| (due, "close timeout"));
        let wakes = [
            self.group_wake(),
            self.commit_wake(),
            self.positions_wake(),
            self.fetch_wake(),
            self.share_wake(),
            closing,
        ];
        let own = wakes.into_iter().map(|wake| wake.filter(|(due, _)| *due > now)).fold(None, earlier);
        earlier(own, self.network.next_wake())
    }

    /// Does all work that is due.
    fn pump(&mut self) {
        self.needs_pump = false;
        if self.closed {
            return;
        }
        self.network.fetch_metadata_if_needed(self.now);
        self.pump_group();
        self.pump_commits();
        if self.close_by.is_some() {
            self.pump_close();
            return;
        }
        if self.is_sharing() {
            return self.pump_share();
        }
        self.pump_positions();
        if self.in_poll || self.config.fetches_ahead {
            self.pump_fetches();
        }
    }

    fn handle_response(&mut self, purpose: Purpose, version: i16, frame: Bytes) {
        match purpose {
            Purpose::FindCoordinator => self.handle_coordinator(version, frame),
            Purpose::Join => self.handle_join(version, frame),
            Purpose::Sync { generation } => self.handle_sync(generation, version, frame),
            Purpose::Heartbeat { generation } if self.is_classic() => self.handle_heartbeat(generation, version, frame),
            Purpose::Heartbeat { generation } => self.handle_modern_heartbeat(generation, version, frame),
            Purpose::Leave => self.handle_leave(),
            Purpose::Commit { generation, offsets } => self.handle_commit(generation, offsets, version, frame),
            Purpose::FetchOffsets => self.handle_committed_offsets(version, frame),
            Purpose::ListOffsets { partitions } => self.handle_list_offsets(partitions, version, frame),
            Purpose::Fetch { node, requested } => self.handle_fetch(node, requested, version, frame),
            Purpose::ShareFetch { node } => self.handle_share_fetch(node, version, frame),
            Purpose::ShareAcknowledge { node } => self.handle_share_acknowledge(node, version, frame),
        }
    }

    fn handle_lost_request(&mut self, purpose: Purpose) {
        match purpose {
            Purpose::FindCoordinator => self.mark_coordinator_unknown(),
            Purpose::Join | Purpose::Sync { .. } => {
                self.mark_coordinator_unknown();
                self.rejoin_later();
            }
            Purpose::Heartbeat { .. } => {
                self.heartbeat_in_flight = false;
                self.mark_coordinator_unknown();
            }
            Purpose::Leave => self.handle_leave(),
            Purpose::Commit { .. } => {
                self.commits.in_flight = false;
                self.mark_coordinator_unknown();
                self.retry_commit();
            }
            Purpose::FetchOffsets => {
                self.offset_fetch_in_flight = false;
                self.mark_coordinator_unknown();
            }
            Purpose::ListOffsets { partitions } => self.reset_later(&partitions),
            Purpose::Fetch { node, .. } => self.handle_lost_fetch(node),
            Purpose::ShareFetch { node } | Purpose::ShareAcknowledge { node } => {
                self.end_share_session(node, ErrorCode::NetworkException.code())
            }
        }
    }

    fn set_partitions(&mut self, partitions: &[TopicPartition]) {
        self.partitions.clear();
        self.add_partitions(partitions);
    }

    /// Adds partitions. Those that the consumer already has keep their position.
    fn add_partitions(&mut self, partitions: &[TopicPartition]) {
        self.revocation = None;
        self.sessions.renew();
        let position = match self.config.group_id {
            Some(_) => Position::NeedsCommitted,
            None => Position::NeedsReset { in_flight: false, not_before: Instant::ZERO },
        };
        for tp in partitions {
            let topic_id = self.network.cluster.topic_id(&tp.topic);
            self.partitions.entry(tp.clone()).or_insert_with(|| PartitionState::new(position.clone(), topic_id));
        }
    }
}
