//! The leader of an epoch: it announces itself, commits records, and resigns if it loses the other voters.

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_base::{Duration, Instant, SmallSort, Uuid, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest, EndQuorumEpochResponse,
    begin_quorum_epoch_request, begin_quorum_epoch_response, end_quorum_epoch_request, end_quorum_epoch_response,
};

use super::election::State;
use super::{Quorum, RequestState, election_response, in_metadata_topic, is_metadata, single};
use crate::protocol::text;

#[derive(Clone, Debug)]
pub(super) struct Leader {
    /// The end of the log when the epoch began. Older records are only committed together with a record of this epoch.
    start: i64,
    /// The voters that have fetched since the check quorum timer was last reset.
    fetched: BTreeSet<i32>,
    /// The leader resigns unless a majority fetches before this time (check quorum).
    pub check_quorum_at: Instant,
    /// When the leader next announces itself to voters that do not fetch.
    pub begin_epoch_at: Instant,
}

/// The progress of another node that fetches the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Replica {
    pub directory_id: Uuid,
    pub end_offset: i64,
    pub fetched_at: WallTime,
    /// When the node was last caught up with the leader.
    pub caught_up_at: Option<WallTime>,
}

/// Observers that have not fetched for this long are no longer listed.
const OBSERVER_TIMEOUT_MS: i64 = 300_000;
/// Anybody can fetch with any id, so the leader tracks only this many nodes.
const MAX_REPLICAS: usize = 1_000;

impl Leader {
    pub fn new(start: i64, check_quorum_at: Instant) -> Self {
        Self { start, fetched: BTreeSet::new(), check_quorum_at, begin_epoch_at: Instant::ZERO }
    }
}

impl Quorum {
    /// How long a leader keeps its leadership without fetches from a majority of the voters.
    pub(super) fn check_quorum_interval(&self) -> Duration {
        self.fetch_timeout.saturating_mul(3) / 2
    }

    /// Records that another node still follows this leader.
    pub(super) fn record_contact(&mut self, replica: i32) {
        let check_quorum_at = self.now + self.check_quorum_interval();
        let State::Leader(leader) = &mut self.state else { return };
        if self.voters.contains(&replica) {
            leader.fetched.insert(replica);
            // The leader itself belongs to the majority.
            if leader.fetched.len() >= self.voters.len() / 2 {
                leader.fetched.clear();
                leader.check_quorum_at = check_quorum_at;
            }
        }
    }

    /// Records how far another node has stored the log.
    pub(super) fn record_fetch(&mut self, replica: i32, directory_id: Uuid, end_offset: i64) {
        self.record_contact(replica);
        if self.replicas.len() >= MAX_REPLICAS && !self.replicas.contains_key(&replica) {
            let observers = self.replicas.iter().filter(|(id, _)| !self.voters.contains(id));
            if let Some((&oldest, _)) = observers.min_by_key(|(_, observer)| observer.fetched_at) {
                self.replicas.remove(&oldest);
            }
        }
        let before = self.replicas.get(&replica).and_then(|progress| progress.caught_up_at);
        let caught_up_at = if end_offset >= self.log.end_offset() { Some(self.wall) } else { before };
        self.replicas.insert(replica, Replica { directory_id, end_offset, fetched_at: self.wall, caught_up_at });
        self.commit();
    }

    /// Commits the records that a majority of the voters has stored.
    pub(super) fn commit(&mut self) {
        let State::Leader(leader) = &self.state else { return };
        let stored = |voter: &i32| match self.replicas.get(voter) {
            _ if *voter == self.id() => self.log.durable_end(),
            replica => replica.map_or(0, |replica| replica.end_offset),
        };
        let mut ends: Vec<i64> = self.voters.iter().map(stored).collect();
        ends.sort_unstable_by(|one, other| other.cmp(one));
        // Followers get only stored records, so a later offset is forged.
        let end = ends[ends.len() / 2].min(self.log.durable_end());
        if end > leader.start && end > self.log.high_watermark() {
            self.log.set_high_watermark(end);
        }
        self.wake_fetches();
    }

    /// The high watermark. -1 until a new leader has committed a record of its own epoch.
    pub(super) fn known_high_watermark(&self) -> i64 {
        match &self.state {
            State::Leader(leader) if self.log.high_watermark() <= leader.start => -1,
            _ => self.log.high_watermark(),
        }
    }

    /// Announces the leader again to the voters that do not fetch.
    pub(super) fn resend_begin_quorum_epoch(&mut self) {
        let is_due = |leader: &Leader| leader.begin_epoch_at <= self.now && self.voters.len() > 1;
        if !matches!(&self.state, State::Leader(leader) if is_due(leader)) {
            return;
        }
        let interval = self.fetch_timeout / 2;
        if let State::Leader(leader) = &mut self.state {
            leader.begin_epoch_at = self.now + interval;
        }
        let cutoff = self.wall.as_millis() - interval.as_millis() as i64;
        for voter in self.other_voters().collect::<Vec<_>>() {
            if self.replicas.get(&voter).is_none_or(|replica| replica.fetched_at.as_millis() <= cutoff) {
                self.voter_requests.entry(voter).or_insert(RequestState::Waiting { until: self.now });
            }
        }
    }

    pub fn voters(&self) -> &[i32] {
        &self.voters
    }

    pub fn replica(&self, id: i32) -> Option<&Replica> {
        self.replicas.get(&id)
    }

    /// The non-voters that have fetched the log recently.
    pub fn observers(&self) -> impl Iterator<Item = (i32, &Replica)> {
        let is_current =
            |replica: &Replica| self.wall.as_millis() - replica.fetched_at.as_millis() < OBSERVER_TIMEOUT_MS;
        let observers = self.replicas.iter().filter(|(id, _)| !self.voters.contains(id));
        observers.filter(move |(_, replica)| is_current(replica)).map(|(&id, replica)| (id, replica))
    }

    pub(super) fn begin_quorum_epoch_request(&self, voter: i32) -> BeginQuorumEpochRequest {
        let mut partition = begin_quorum_epoch_request::PartitionData::default();
        partition.leader_id = self.id();
        partition.leader_epoch = self.election.epoch;
        let mut request = BeginQuorumEpochRequest::default();
        request.cluster_id = self.cluster_id();
        request.voter_id = voter;
        request.topics = in_metadata_topic!(begin_quorum_epoch_request, partition);
        if let Some(address) = self.address(self.id()) {
            let mut end_point = begin_quorum_epoch_request::LeaderEndpoint::default();
            end_point.name = text("CONTROLLER");
            end_point.host = text(&address.host);
            end_point.port = address.port;
            request.leader_endpoints = vec![end_point];
        }
        request
    }

    pub(super) fn handle_begin_quorum_epoch_response(&mut self, version: i16, response: Bytes) {
        let Ok((_, response)) = frame::decode_response::<BeginQuorumEpochResponse>(response, version) else { return };
        if let Some(partition) = single(&response.topics).and_then(|topic| single(&topic.partitions)) {
            self.observe_epoch(partition.error_code, partition.leader_id, partition.leader_epoch);
        }
    }

    pub(super) fn handle_begin_quorum_epoch_request(
        &mut self,
        request: &BeginQuorumEpochRequest,
    ) -> BeginQuorumEpochResponse {
        election_response!(self, request, begin_quorum_epoch_response::BeginQuorumEpochResponse, requested => {
            self.handle_begin_quorum_epoch(request.voter_id, requested)
        })
    }

    fn handle_begin_quorum_epoch(
        &mut self,
        voter_id: i32,
        requested: &begin_quorum_epoch_request::PartitionData,
    ) -> Result<(), ErrorCode> {
        self.check_sender(requested.leader_id, requested.leader_epoch)?;
        self.observe_epoch(0, requested.leader_id, requested.leader_epoch);
        let is_for_other_voter = voter_id >= 0 && voter_id != self.id();
        if is_for_other_voter { Err(ErrorCode::InvalidVoterKey) } else { Ok(()) }
    }

    pub(super) fn end_quorum_epoch_request(&self) -> EndQuorumEpochRequest {
        let mut successors: Vec<i32> = self.other_voters().collect();
        successors.small_sort_by_key(|voter| {
            std::cmp::Reverse(self.replicas.get(voter).map_or(0, |progress| progress.end_offset))
        });
        let mut partition = end_quorum_epoch_request::PartitionData::default();
        partition.leader_id = self.id();
        partition.leader_epoch = self.election.epoch;
        let candidate = |&voter: &i32| {
            let mut candidate = end_quorum_epoch_request::ReplicaInfo::default();
            candidate.candidate_id = voter;
            candidate
        };
        partition.preferred_candidates = successors.iter().map(candidate).collect();
        partition.preferred_successors = successors;
        let mut request = EndQuorumEpochRequest::default();
        request.cluster_id = self.cluster_id();
        request.topics = in_metadata_topic!(end_quorum_epoch_request, partition);
        request
    }

    pub(super) fn handle_end_quorum_epoch_request(
        &mut self,
        request: &EndQuorumEpochRequest,
    ) -> EndQuorumEpochResponse {
        election_response!(self, request, end_quorum_epoch_response::EndQuorumEpochResponse, requested => {
            self.handle_end_quorum_epoch(requested)
        })
    }

    /// Schedules an election, because the leader has resigned.
    fn handle_end_quorum_epoch(
        &mut self,
        requested: &end_quorum_epoch_request::PartitionData,
    ) -> Result<(), ErrorCode> {
        self.check_sender(requested.leader_id, requested.leader_epoch)?;
        self.observe_epoch(0, requested.leader_id, requested.leader_epoch);
        let candidates: Vec<i32> =
            requested.preferred_candidates.iter().map(|candidate| candidate.candidate_id).collect();
        let candidates = if candidates.is_empty() { &requested.preferred_successors } else { &candidates };
        let backoff = self.successor_backoff(candidates);
        if let State::Follower { until, .. } = &mut self.state
            && self.election.leader == Some(requested.leader_id)
        {
            *until = self.now + backoff;
        }
        Ok(())
    }

    /// How long this voter waits before it starts an election after its leader has resigned. The voter with the longest
    /// log is the first of the `candidates`, and does not wait.
    fn successor_backoff(&self, candidates: &[i32]) -> Duration {
        let max_backoff = self.settings.interval("controller.quorum.election.backoff.max.ms");
        match candidates.iter().position(|&candidate| candidate == self.id()) {
            Some(0) => Duration::ZERO,
            Some(position) => {
                let first = max_backoff.as_millis() as u64 >> (candidates.len() - 1).min(63);
                max_backoff.min(Duration::from_millis(first << (position - 1).min(31)))
            }
            None => max_backoff,
        }
    }
}
