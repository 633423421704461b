//! The quorum and its metadata log.
//!
//! The voters elect one of them as the leader of an epoch. The leader appends the records that its controller proposes,
//! and all other nodes fetch them. Records are committed once a majority of the voters has stored them. Only then are
//! they applied by brokers, and only then does the controller respond to the requests that proposed them.
//!
//! Snapshots of the committed state replace the oldest records. A node that is too far behind fetches the leader's
//! snapshot.
//!
//! A node starts from its latest snapshot. It stores a fetched snapshot, and reopens its log as it would after a crash
//! (`recovery`).

mod election;
mod fetch;
mod fetch_snapshot;
mod follow;
mod leader;
mod recovery;
mod snapshot_file;
mod snapshots;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Duration, Instant, Random, SmallMap, Uuid, WallTime};
use shore_log::{Log, LogConfig, Origin, Read};
use shore_wire::api::ApiKey;
use shore_wire::batch::{BatchBuilder, BatchOptions, ControlKind};
use shore_wire::codec::{DecodeError, Writer};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::{KafkaRequest, KafkaResponse, StrBytes};

use crate::channels::{Completion, Destination, Lane, Outgoing};
use crate::config::Settings;
use crate::image::MetadataImage;
use crate::node_config::{NodeAddress, NodeConfig};
use crate::outgoing::{Purpose, RequestTag};
use crate::protocol::{text, to_wire};
use crate::reply::{Received, ReplyTo};
use crate::request::RequestId;
use crate::topic_name::METADATA_TOPIC;

pub(crate) use election::Election;
use election::{EpochLimit, State};
use fetch::ParkedFetch;
use follow::Fetcher;
pub(crate) use leader::Replica;
pub(crate) use recovery::{MetadataRecovery, MetadataReplay, RecoveredMetadata, RecoveryStep, apply_batches};
pub(crate) use snapshot_file::encode_snapshot;
use snapshots::Snapshots;

/// Kafka's topic id for the metadata log.
pub(crate) const METADATA_TOPIC_ID: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

/// Kafka's limit for a batch of the metadata log.
pub(crate) const MAX_BATCH_BYTES: u32 = 8 << 20;

const READ_BYTES: usize = 1 << 20;

#[derive(Clone)]
pub(crate) struct Quorum {
    node: Arc<NodeConfig>,
    settings: Arc<Settings>,
    fetch_timeout: Duration,
    request_timeout: Duration,
    retry_backoff: Duration,
    max_fetch_bytes: i32,
    /// The cluster id in the form that requests have.
    cluster_id: StrBytes,
    directory_id: shore_wire::messages::Uuid,
    pub now: Instant,
    pub wall: WallTime,
    pub log: Log,
    /// The state at the highest high watermark so far. It is ahead of the log after a failed write, and until the log
    /// continues a fetched snapshot.
    committed: MetadataReplay,
    /// The first high watermark of a leader that this node has learned since its start.
    catch_up_offset: Option<i64>,
    snapshots: Snapshots,
    /// The ids of the voters.
    voters: Vec<i32>,
    /// The listeners of the voters. Empty if there are no other nodes.
    addresses: Vec<NodeAddress>,
    election: Election,
    /// The stored contents of `quorum-state`.
    stored_election: Option<Election>,
    state: State,
    epoch_limit: EpochLimit,
    /// The voters that have not yet responded to the current state's Vote, BeginQuorumEpoch or EndQuorumEpoch request.
    voter_requests: SmallMap<i32, RequestState>,
    next_request: u32,
    fetcher: Fetcher,
    /// While the log has to be reopened: the offset at which it diverges from the leader's, or `i64::MAX` if a fetched
    /// snapshot replaces it.
    truncation: Option<i64>,
    fetches: Vec<ParkedFetch>,
    /// The other nodes that have fetched the log from this leader.
    replicas: SmallMap<i32, Replica>,
    random: Random,
    outputs: VecDeque<QuorumOutput>,
}

#[derive(Clone, Debug)]
pub(crate) enum QuorumOutput {
    Respond { request: RequestId, frame: Frame },
    Send(Outgoing<Purpose>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequestState {
    Waiting { until: Instant },
    InFlight { number: u32 },
}

/// The voters of a cluster often start together. Each one waits this much longer than the previous one before it starts
/// an election, so that the first one wins at once.
const STARTUP_STAGGER: Duration = Duration::from_millis(150);

impl Quorum {
    /// Joins the quorum. A node that is the only voter leads the next epoch at once.
    pub fn new(
        (node, settings, directory_id): (Arc<NodeConfig>, Arc<Settings>, Uuid),
        RecoveredMetadata { log, base, snapshots, ops }: RecoveredMetadata,
        election: Election,
        (now, wall): (Instant, WallTime),
    ) -> Self {
        let id = node.node_id.0;
        let addresses = node.voters();
        let mut voters: Vec<i32> = addresses.iter().map(|voter| voter.id.0).collect();
        if voters.is_empty() {
            voters.push(id);
        }
        let rank = voters.iter().position(|&voter| voter == id);
        let until = rank.map_or(Instant::MAX, |rank| now + STARTUP_STAGGER * rank as u32);
        // A leader that restarts must not lead the same epoch, because it may have lost records.
        let was_leader = election.leader == Some(id);
        let state = match election.leader {
            Some(_) if was_leader => State::Resigned { until },
            Some(_) => State::Follower { until, has_fetched: false },
            None => State::Unattached { until },
        };
        let mut quorum = Self {
            random: Random::stream(node.seed, &format!("elections after epoch {}", election.epoch)),
            snapshots: Snapshots::new(snapshots, ops, &settings, now),
            fetch_timeout: settings.millis("controller.quorum.fetch.timeout.ms").max(Duration::from_millis(2)),
            request_timeout: settings.interval("controller.quorum.request.timeout.ms"),
            retry_backoff: settings.interval("controller.quorum.retry.backoff.ms"),
            max_fetch_bytes: settings.int("controller.quorum.fetch.max.bytes"),
            cluster_id: text(&node.cluster_id.to_string()),
            node,
            settings,
            directory_id: to_wire(directory_id),
            now,
            wall,
            log,
            committed: base,
            voters,
            addresses,
            election,
            catch_up_offset: None,
            stored_election: None,
            state,
            epoch_limit: EpochLimit::default(),
            voter_requests: SmallMap::new(),
            next_request: 0,
            fetcher: Fetcher::new(now),
            truncation: None,
            fetches: Vec::new(),
            replicas: SmallMap::new(),
            outputs: VecDeque::new(),
        };
        quorum.configure_log();
        if quorum.voters == [id] {
            // All stored records are committed.
            quorum.log.set_high_watermark(quorum.log.end_offset());
            quorum.become_prospective();
        } else {
            quorum.log.set_high_watermark(quorum.committed.next_offset);
        }
        quorum
    }

    fn configure_log(&mut self) {
        self.log.set_config(LogConfig {
            segment_bytes: self.settings.int("metadata.log.segment.bytes") as u32,
            segment_ms: self.settings.long("metadata.log.segment.ms"),
            ..recovery::log_config()
        });
    }

    pub fn is_leader(&self) -> bool {
        matches!(self.state, State::Leader(_))
    }

    /// Describes why this node has no leader. Returns `None` if it is the leader or has fetched from the leader.
    pub fn describe_missing_leader(&self) -> Option<String> {
        if matches!(self.state, State::Leader(_) | State::Follower { has_fetched: true, .. }) {
            return None;
        }
        let voters: Vec<String> = self.voters.iter().map(i32::to_string).collect();
        Some(format!(
            "an active controller of epoch {} or later; a majority of the controllers ({}) must run. If they have lost \
             their metadata logs, restore these, or delete {} too and start without topics",
            self.epoch(),
            voters.join(", "),
            self.log.directory()
        ))
    }

    fn is_voter(&self) -> bool {
        self.voters.contains(&self.id())
    }

    pub fn leader(&self) -> Option<i32> {
        self.election.leader
    }

    pub fn epoch(&self) -> i32 {
        self.election.epoch
    }

    pub fn id(&self) -> i32 {
        self.node.node_id.0
    }

    fn other_voters(&self) -> impl Iterator<Item = i32> + use<'_> {
        self.voters.iter().copied().filter(|&voter| voter != self.id())
    }

    /// Writes the first record of an epoch, which names the leader and its voters.
    fn begin_epoch(&mut self, granted: &[i32]) {
        let mut value = Writer::new();
        value.i16(0);
        value.i32(self.id());
        for voters in [&*self.voters, granted] {
            value.compact_array(voters, |writer, &voter| {
                writer.i32(voter);
                writer.no_tagged_fields();
            });
        }
        value.no_tagged_fields();
        let mut batch = BatchBuilder::new(BatchOptions { control: true, ..BatchOptions::default() });
        batch.append(self.wall.as_millis(), Some(&ControlKind::LeaderChange.key()), Some(value.as_slice()), []);
        self.append(&batch.finish());
    }

    /// Appends a batch that the controller has proposed.
    pub fn append(&mut self, batch: &[u8]) {
        self.log
            .append(batch, Origin::Coordinator { leader_epoch: self.epoch(), guard: None }, self.wall)
            .unwrap_or_else(|error| panic!("the metadata log refused its own records: {}", error.message));
    }

    /// The end of the committed records.
    pub fn high_watermark(&self) -> i64 {
        self.log.high_watermark()
    }

    /// The epoch of the last record, which may be in a snapshot.
    fn last_epoch(&self) -> i32 {
        self.log.latest_epoch().unwrap_or(self.snapshots.latest().id.epoch)
    }

    /// Applies the newly committed records, and maintains the snapshots. Fails if this release cannot read a record.
    pub(crate) fn apply_committed(&mut self) -> Result<(), String> {
        self.committed.advance(&self.log, self.log.high_watermark())?;
        if self.is_leader() && self.known_high_watermark() >= 0 {
            self.catch_up_offset.get_or_insert(self.log.high_watermark());
        }
        self.maintain_snapshots();
        Ok(())
    }

    /// Whether the committed state has all records that were committed before this node started.
    pub fn has_caught_up(&self) -> bool {
        self.catch_up_offset.is_some_and(|offset| self.committed.next_offset >= offset)
    }

    /// The committed state.
    pub fn committed(&self) -> &MetadataReplay {
        &self.committed
    }

    /// Returns the state in a fetched snapshot, if the log lacks the records between `offset` and the snapshot.
    pub fn snapshot_after(&self, offset: i64) -> Option<&MetadataReplay> {
        Some(&self.committed).filter(|committed| committed.next_offset > offset.max(self.high_watermark()))
    }

    /// Returns committed records from an offset on, if there are any.
    pub fn committed_from(&self, offset: i64) -> Option<Bytes> {
        if offset >= self.high_watermark() {
            return None;
        }
        match self.log.read(offset, self.high_watermark(), READ_BYTES, true) {
            Ok(Read::Ready { slices, .. }) if slices.len() == 1 => slices.into_iter().next(),
            Ok(Read::Ready { slices, .. }) => Some(slices.concat().into()),
            Ok(Read::Load(_)) => panic!("the metadata log is in memory from its latest snapshot on"),
            Err(error) => panic!("the metadata log: {error:?}"),
        }
    }

    /// Marks the log as stored up to `end`.
    pub fn mark_stored(&mut self, end: i64) {
        self.log.mark_stored(end);
        self.mark_snapshots_stored();
        self.commit();
    }

    /// Removes all records that are not stored, because a store call failed. A leader then gives up its epoch if there
    /// are other voters.
    pub fn roll_back(&mut self) {
        self.log.store_failed();
        self.roll_back_snapshots();
        // The records of a fetch in flight would leave a gap.
        self.fetcher.restart(self.now);
        self.resign();
        if self.is_leader() && self.log.latest_epoch() != Some(self.epoch()) {
            self.begin_epoch(&[self.id()]);
        }
    }

    /// Returns the state at the end of the log.
    pub fn image(&self) -> MetadataImage {
        self.committed.image_at_end(&self.log).expect("the voters write only records that they can read")
    }

    /// Serves a request of another node.
    pub fn handle(&mut self, Received { api, body, reply_to: to, .. }: Received) -> Result<(), DecodeError> {
        let version = to.version;
        match api {
            ApiKey::Fetch => self.fetch(to, frame::decode_request(body, version)?),
            ApiKey::FetchSnapshot => {
                let mut response = self.handle_fetch_snapshot_request(&frame::decode_request(body, version)?);
                response.node_endpoints.retain(|_| version >= ENDPOINTS_VERSION);
                self.respond(to, &response);
            }
            ApiKey::Vote => {
                let mut response = self.handle_vote_request(&frame::decode_request(body, version)?);
                response.node_endpoints.retain(|_| version >= ENDPOINTS_VERSION);
                self.respond(to, &response);
            }
            ApiKey::BeginQuorumEpoch => {
                let mut response = self.handle_begin_quorum_epoch_request(&frame::decode_request(body, version)?);
                response.node_endpoints.retain(|_| version >= ENDPOINTS_VERSION);
                self.respond(to, &response);
            }
            ApiKey::EndQuorumEpoch => {
                let mut response = self.handle_end_quorum_epoch_request(&frame::decode_request(body, version)?);
                response.node_endpoints.retain(|_| version >= ENDPOINTS_VERSION);
                self.respond(to, &response);
            }
            _ => return Err(DecodeError::UnknownApiKey(api.key())),
        }
        Ok(())
    }

    fn respond<M: KafkaResponse>(&mut self, to: ReplyTo, response: &M) {
        self.outputs.push_back(QuorumOutput::Respond { request: to.request, frame: to.frame(response) });
    }

    /// Sends the Vote, BeginQuorumEpoch or EndQuorumEpoch requests that are due.
    fn send_voter_requests(&mut self) {
        if self.voter_requests.is_empty() {
            return;
        }
        let now = self.now;
        let is_due =
            |request_state: &RequestState| matches!(request_state, RequestState::Waiting { until } if *until <= now);
        let due: Vec<i32> = self.voter_requests.iter().filter(|(_, at)| is_due(at)).map(|(&voter, _)| voter).collect();
        for voter in due {
            let number = match &self.state {
                State::Prospective(_) | State::Candidate(_) => {
                    self.send_request(voter, VOTE_VERSION, &self.vote_request(voter))
                }
                State::Leader(_) => self.send_request(voter, EPOCH_VERSION, &self.begin_quorum_epoch_request(voter)),
                State::Resigned { .. } => self.send_request(voter, EPOCH_VERSION, &self.end_quorum_epoch_request()),
                State::Unattached { .. } | State::Follower { .. } => return,
            };
            self.voter_requests.insert(voter, RequestState::InFlight { number });
        }
    }

    /// Sends a request to another voter, and returns its number.
    fn send_request<M: KafkaRequest>(&mut self, voter: i32, version: i16, request: &M) -> u32 {
        self.next_request = self.next_request.wrapping_add(1);
        let tag = RequestTag { voter, number: self.next_request };
        let (lane, wait) = match ApiKey::from_key(M::API_KEY.value()) {
            Some(ApiKey::Fetch) => (Lane::Metadata, follow::MAX_WAIT),
            Some(ApiKey::FetchSnapshot) => (Lane::Metadata, Duration::ZERO),
            _ => (Lane::Elections, Duration::ZERO),
        };
        let deadline = self.now + wait + self.request_timeout;
        let to = (Destination::Voter(voter), lane);
        let purpose = Purpose::Quorum(tag);
        self.outputs.push_back(QuorumOutput::Send(Outgoing::new(self.id(), to, version, request, deadline, purpose)));
        tag.number
    }

    /// Handles a voter's response, or a lost request. Fails if this node cannot follow the leader.
    pub fn handle_completion(
        &mut self,
        RequestTag { voter, number }: RequestTag,
        completion: Completion<Purpose>,
    ) -> Result<(), String> {
        let version = completion.request.version;
        let response = completion.response;
        if self.fetcher.is_waiting_for(number) {
            return self.handle_fetcher_response(voter, version, response);
        }
        if self.voter_requests.get(&voter) != Some(&RequestState::InFlight { number }) {
            return Ok(());
        }
        self.voter_requests.remove(&voter);
        let until = self.now + self.retry_backoff;
        match (&self.state, response) {
            // A voter that does not respond finds the next leader without this message.
            (State::Resigned { .. }, _) => {}
            (_, None) => {
                self.voter_requests.insert(voter, RequestState::Waiting { until });
            }
            (State::Leader(_), Some(response)) => self.handle_begin_quorum_epoch_response(version, response),
            (_, Some(response)) => self.handle_vote_response(voter, version, response),
        }
        Ok(())
    }

    /// Returns the next output. A voter holds back its outputs until its vote and epoch are stored.
    pub fn poll(&mut self) -> Option<QuorumOutput> {
        if self.is_voter() && self.stored_election != Some(self.election) {
            return None;
        }
        self.outputs.pop_front()
    }

    pub fn drop_request(&mut self, request: RequestId) {
        self.fetches.retain(|fetch| fetch.reply_to.request != request);
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let response =
            self.fetches.iter().map(|fetch| (fetch.deadline, "response to a fetch of the metadata log")).min();
        let waiting = |request_state: &RequestState| {
            if let RequestState::Waiting { until } = request_state { Some(*until) } else { None }
        };
        let request = self.voter_requests.values().filter_map(waiting).min().map(|at| (at, "request to another voter"));
        let fetch = self.next_fetch().map(|at| (at, "fetch of the metadata log"));
        let election = self.next_election_step().map(|at| (at, "election of a controller"));
        let snapshot = self.next_snapshot().map(|at| (at, "snapshot of the metadata"));
        let trim = self.next_trim().map(|at| (at, "retention of the metadata log"));
        [response, request, fetch, election, snapshot, trim].into_iter().flatten().min()
    }

    pub fn wake(&mut self) {
        self.expire_fetches();
        self.handle_election_timeout();
        self.resend_begin_quorum_epoch();
    }

    /// Sends the requests that are due.
    pub fn send(&mut self) {
        self.send_voter_requests();
        self.fetch_from_leader();
    }

    fn check_cluster(&self, cluster_id: Option<&StrBytes>) -> Result<(), ErrorCode> {
        let is_own = cluster_id.is_none_or(|id| *id == self.cluster_id);
        if is_own { Ok(()) } else { Err(ErrorCode::InconsistentClusterId) }
    }

    fn cluster_id(&self) -> Option<StrBytes> {
        Some(self.cluster_id.clone())
    }

    /// A voter's controller listener.
    pub fn address(&self, voter: i32) -> Option<&NodeAddress> {
        self.addresses.iter().find(|address| address.id.0 == voter)
    }
}

const VOTE_VERSION: i16 = 2;
const EPOCH_VERSION: i16 = 1;
/// From this version on, responses about elections and snapshots have the leader's address.
const ENDPOINTS_VERSION: i16 = 1;

fn is_metadata(topic: &StrBytes) -> bool {
    topic.as_bytes() == METADATA_TOPIC.as_bytes()
}

/// Returns the only element of a list, or `None` if its length is not 1.
fn single<T>(list: &[T]) -> Option<&T> {
    if let [only] = list { Some(only) } else { None }
}

/// Returns the topics of a message about the metadata log. Each message has its own types for them.
macro_rules! in_metadata_topic {
    ($message:ident, $partition:expr) => {{
        let mut topic = $message::TopicData::default();
        topic.topic_name = crate::protocol::text(crate::topic_name::METADATA_TOPIC);
        topic.partitions = vec![$partition];
        vec![topic]
    }};
}
use in_metadata_topic;

/// Builds the response to a Vote, BeginQuorumEpoch or EndQuorumEpoch request. `$outcome` handles the request's
/// partition, `$requested`. These responses have different types but the same fields: an error, and the leader with its
/// address.
macro_rules! election_response {
    ($quorum:expr, $request:expr, $message:ident::$Response:ident, $requested:ident => $outcome:expr) => {{
        let mut response = $Response::default();
        let topic = single(&$request.topics).filter(|topic| is_metadata(&topic.topic_name));
        let partition = topic.and_then(|topic| single(&topic.partitions)).ok_or(ErrorCode::InvalidRequest);
        match $quorum.check_cluster($request.cluster_id.as_ref()).and(partition) {
            Err(error) => response.error_code = error.code(),
            Ok($requested) => {
                let outcome: Result<(), ErrorCode> = $outcome;
                let mut partition = $message::PartitionData::default();
                partition.error_code = outcome.err().map_or(0, ErrorCode::code);
                partition.leader_id = $quorum.leader().unwrap_or(-1);
                partition.leader_epoch = $quorum.epoch();
                response.topics = in_metadata_topic!($message, partition);
                if let Some(leader) = $quorum.leader().and_then(|id| $quorum.address(id)) {
                    let mut end_point = $message::NodeEndpoint::default();
                    end_point.node_id = leader.id.0;
                    end_point.host = text(&leader.host);
                    end_point.port = leader.port;
                    response.node_endpoints = vec![end_point];
                }
            }
        }
        response
    }};
}
use election_response;
