//! Elections: which voter leads the next epoch.
//!
//! A voter that loses contact with its leader first requests pre-votes (KIP-996). Only if a majority grants them does
//! it begin a new epoch and request real votes. A voter with a broken link therefore never disrupts a healthy leader.

use bytes::Bytes;
use shore_base::{Collect, Duration, Instant};
use shore_log::storage::StoreOp;
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::{VoteRequest, VoteResponse, vote_request, vote_response};

use super::leader::Leader;
use super::{Quorum, RequestState, election_response, in_metadata_topic, is_metadata, single};
use crate::protocol::text;

/// The contents of the file `quorum-state`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Election {
    pub epoch: i32,
    pub leader: Option<i32>,
    /// The candidate that got this voter's vote in this epoch.
    pub voted: Option<i32>,
}

/// A stored epoch above this one was forged, unless the log confirms it. Older releases accepted any epoch.
const ABSURD_EPOCH: i32 = 3 << 29;
/// Replaces a forged epoch. No election can have used it, so no voter votes twice in one epoch.
const RECOVERY_EPOCH: i32 = 1 << 30;

impl Election {
    /// The state to start with, given the stored one and the epoch of the log's last record.
    pub(crate) fn recover(self, log_epoch: i32) -> Result<Self, String> {
        let election = if self.epoch > ABSURD_EPOCH && log_epoch < RECOVERY_EPOCH {
            Self { epoch: RECOVERY_EPOCH, ..Self::default() }
        } else if log_epoch > self.epoch {
            Self { epoch: log_epoch, ..Self::default() }
        } else {
            self
        };
        if election.epoch == i32::MAX {
            return Err("the metadata log has used up all epochs, so no controller can be elected; copy the topics \
                        to a new cluster"
                .to_owned());
        }
        Ok(election)
    }
}

/// Anybody can send a request in the name of a voter, so requests may raise the epoch only this much per second. At
/// that rate the epochs last for years. A voter that is further behind learns the epoch from the responses to its own
/// requests.
const MAX_EPOCHS_PER_SECOND: i32 = 10;

/// The highest epoch that a request may have before `until`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct EpochLimit {
    epoch: i32,
    until: Instant,
}

/// A node's role in the current epoch. An observer (a non-voter) is unattached or a follower, and has no timeout.
#[derive(Clone, Debug)]
pub(super) enum State {
    /// Looks for the leader. A voter starts an election at `until`.
    Unattached {
        until: Instant,
    },
    /// Requests pre-votes from the other voters.
    Prospective(Votes),
    /// Has voted for itself in a new epoch, and asks the others to do so.
    Candidate(Votes),
    Leader(Leader),
    /// Fetches from the leader. A voter starts an election if it gets no response before `until`.
    Follower {
        until: Instant,
        has_fetched: bool,
    },
    /// Was the leader of this epoch. Does not start an election before `until`.
    Resigned {
        until: Instant,
    },
}

/// The votes that a voter has received, including its own.
#[derive(Clone, Debug)]
pub(super) struct Votes {
    until: Instant,
    granted: Vec<i32>,
    rejected: Vec<i32>,
}

impl Quorum {
    /// Returns the op that writes `quorum-state`, unless the stored file is up to date.
    pub fn unstored_election(&self) -> Option<(Election, StoreOp)> {
        if self.stored_election == Some(self.election) {
            return None;
        }
        let Election { epoch, leader, voted } = self.election;
        let id = |id: Option<i32>| id.unwrap_or(-1);
        let voters: Vec<String> = self.voters.iter().map(|voter| format!(r#"{{"voterId":{voter}}}"#)).collect();
        let text = format!(
            r#"{{"clusterId":"","leaderId":{},"leaderEpoch":{epoch},"votedId":{},"appliedOffset":0,"currentVoters":[{}],"data_version":0}}"#,
            id(leader),
            id(voted),
            voters.join(",")
        );
        let op = StoreOp::Replace { file: self.log.directory().join("quorum-state"), bytes: Bytes::from(text) };
        Some((self.election, op))
    }

    pub fn mark_election_stored(&mut self, election: Election) {
        self.stored_election = Some(election);
    }

    /// The election timeout. It is randomized, so that two voters rarely start an election at the same time.
    fn election_timeout(&mut self) -> Duration {
        let min_timeout = self.settings.interval("controller.quorum.election.timeout.ms");
        min_timeout + Duration::from_micros(self.random.below(min_timeout.as_micros() as u64))
    }

    /// The time at which a voter starts an election unless it finds a leader first.
    fn next_election(&mut self) -> Instant {
        if self.is_voter() { self.now + self.election_timeout() } else { Instant::MAX }
    }

    fn transition_to(&mut self, election: Election, state: State) {
        let was_leader = self.is_leader();
        self.election = election;
        self.state = state;
        self.fetcher.restart(self.now);
        let sends_requests = matches!(
            self.state,
            State::Prospective(_) | State::Candidate(_) | State::Leader(_) | State::Resigned { .. }
        );
        let now = RequestState::Waiting { until: self.now };
        self.voter_requests =
            self.other_voters().filter(|_| sends_requests).map(|voter| (voter, now)).collect_small_map();
        if was_leader && !self.is_leader() {
            self.refuse_parked_fetches();
        }
    }

    /// Looks for the leader of this epoch, or of a new one.
    fn become_unattached(&mut self, epoch: i32) {
        let until = match &self.state {
            State::Unattached { until } | State::Resigned { until } => *until,
            State::Candidate(votes) => votes.until,
            State::Prospective(votes) if !self.has_lost(votes) => votes.until,
            _ => self.next_election(),
        };
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        self.transition_to(Election { epoch, leader: None, voted }, State::Unattached { until });
    }

    fn become_follower(&mut self, epoch: i32, leader: i32) {
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        let until = self.fetch_deadline();
        self.transition_to(
            Election { epoch, leader: Some(leader), voted },
            State::Follower { until, has_fetched: false },
        );
    }

    /// Starts a pre-vote.
    pub(super) fn become_prospective(&mut self) {
        let votes = self.initial_votes();
        self.transition_to(self.election, State::Prospective(votes));
        self.count_votes();
    }

    fn become_candidate(&mut self) {
        let Some(epoch) = self.election.epoch.checked_add(1) else { return };
        let election = Election { epoch, leader: None, voted: Some(self.id()) };
        let votes = self.initial_votes();
        self.transition_to(election, State::Candidate(votes));
        self.count_votes();
    }

    fn become_leader(&mut self, granted: &[i32]) {
        let leader = Leader::new(self.log.end_offset(), self.now + self.check_quorum_interval());
        self.replicas.clear();
        self.transition_to(Election { leader: Some(self.id()), voted: None, ..self.election }, State::Leader(leader));
        self.begin_epoch(granted);
    }

    /// Steps down as the leader, so that another voter can lead the next epoch.
    pub fn resign(&mut self) {
        if self.is_leader() && self.other_voters().next().is_some() {
            let until = self.next_election();
            self.transition_to(self.election, State::Resigned { until });
        }
    }

    fn initial_votes(&mut self) -> Votes {
        Votes { until: self.next_election(), granted: vec![self.id()], rejected: Vec::new() }
    }

    /// Continues once a majority has voted.
    fn count_votes(&mut self) {
        match &self.state {
            State::Prospective(votes) if self.has_won(votes) => self.become_candidate(),
            State::Prospective(votes) if self.has_lost(votes) => self.abandon_election(),
            State::Candidate(votes) if self.has_won(votes) => {
                let granted = votes.granted.clone();
                self.become_leader(&granted);
            }
            // A candidate that has lost waits for its timeout, because the winner may announce itself.
            _ => {}
        }
    }

    fn has_won(&self, votes: &Votes) -> bool {
        votes.granted.len() > self.voters.len() / 2
    }

    /// Whether too many voters have rejected the vote for a majority.
    fn has_lost(&self, votes: &Votes) -> bool {
        votes.rejected.len() >= self.voters.len() - self.voters.len() / 2
    }

    /// Returns to the known leader, or waits for another one.
    fn abandon_election(&mut self) {
        match self.election.leader {
            Some(leader) => self.become_follower(self.election.epoch, leader),
            None => self.become_unattached(self.election.epoch),
        }
    }

    /// Takes the next step if a timeout has expired.
    pub(super) fn handle_election_timeout(&mut self) {
        if self.truncation.is_some() {
            return;
        }
        let now = self.now;
        match &self.state {
            State::Unattached { until } | State::Follower { until, .. } if *until <= now => self.become_prospective(),
            State::Candidate(votes) if votes.until <= now => self.become_prospective(),
            State::Prospective(votes) if votes.until <= now => self.abandon_election(),
            // In the same epoch, other nodes would still consider this node the leader.
            State::Resigned { until } if *until <= now => self.become_unattached(self.epoch().saturating_add(1)),
            State::Leader(leader) if leader.check_quorum_at <= now && self.voters.len() > 1 => self.resign(),
            _ => {}
        }
    }

    pub(super) fn next_election_step(&self) -> Option<Instant> {
        let until = match &self.state {
            State::Unattached { until } | State::Follower { until, .. } | State::Resigned { until } => *until,
            State::Prospective(votes) | State::Candidate(votes) => votes.until,
            State::Leader(leader) if self.voters.len() > 1 => leader.check_quorum_at.min(leader.begin_epoch_at),
            State::Leader(_) => return None,
        };
        // A node does not start an election while it truncates its log.
        Some(until).filter(|until| *until < Instant::MAX && self.truncation.is_none())
    }

    /// Compares the epoch and the leader in a message with what this node knows, and adopts them if they are newer.
    /// Returns whether the caller should process the rest of the message.
    pub(super) fn observe_epoch(&mut self, error: i16, leader: i32, epoch: i32) -> bool {
        let leader = Some(leader).filter(|leader| *leader >= 0 && *leader != self.id());
        let current = self.election;
        if epoch > current.epoch {
            match leader {
                Some(leader) => self.become_follower(epoch, leader),
                None => self.become_unattached(epoch),
            }
            return false;
        }
        // An epoch has only one leader, but the leader that this node knows may come from a forged request.
        if epoch == current.epoch
            && current.leader != Some(self.id())
            && let Some(leader) = leader.filter(|&leader| current.leader != Some(leader))
        {
            self.become_follower(epoch, leader);
        }
        epoch == current.epoch && error == ErrorCode::None.code()
    }

    pub(super) fn vote_request(&self, voter: i32) -> VoteRequest {
        let mut partition = vote_request::PartitionData::default();
        partition.replica_epoch = self.election.epoch;
        partition.replica_id = self.id();
        partition.replica_directory_id = self.directory_id;
        partition.last_offset_epoch = self.last_epoch();
        partition.last_offset = self.log.end_offset();
        partition.pre_vote = matches!(self.state, State::Prospective(_));
        let mut request = VoteRequest::default();
        request.cluster_id = self.cluster_id();
        request.voter_id = voter;
        request.topics = in_metadata_topic!(vote_request, partition);
        request
    }

    pub(super) fn handle_vote_response(&mut self, voter: i32, version: i16, response: Bytes) {
        let Ok((_, response)) = frame::decode_response::<VoteResponse>(response, version) else { return };
        let Some(partition) = single(&response.topics).and_then(|topic| single(&topic.partitions)) else { return };
        if !self.observe_epoch(partition.error_code, partition.leader_id, partition.leader_epoch) {
            return;
        }
        let (State::Prospective(votes) | State::Candidate(votes)) = &mut self.state else { return };
        let voters = if partition.vote_granted { &mut votes.granted } else { &mut votes.rejected };
        if !voters.contains(&voter) {
            voters.push(voter);
        }
        self.count_votes();
    }

    pub(super) fn handle_vote_request(&mut self, request: &VoteRequest) -> VoteResponse {
        let mut is_granted = false;
        let mut response = election_response!(self, request, vote_response::VoteResponse, requested => {
            self.vote(request.voter_id, requested).map(|granted| is_granted = granted)
        });
        for partition in response.topics.iter_mut().flat_map(|topic| &mut topic.partitions) {
            partition.vote_granted = is_granted;
        }
        response
    }

    /// Handles a vote request. Returns whether the vote is granted.
    fn vote(&mut self, voter_id: i32, requested: &vote_request::PartitionData) -> Result<bool, ErrorCode> {
        let candidate = requested.replica_id;
        let epoch = requested.replica_epoch;
        let is_epoch_valid =
            requested.last_offset_epoch < epoch || (requested.pre_vote && requested.last_offset_epoch == epoch);
        if requested.last_offset < 0 || requested.last_offset_epoch < 0 || !is_epoch_valid {
            return Err(ErrorCode::InvalidRequest);
        }
        self.check_sender(candidate, epoch)?;
        if epoch > self.election.epoch {
            self.become_unattached(epoch);
        }
        if voter_id >= 0 && voter_id != self.id() {
            return Err(ErrorCode::InvalidVoterKey);
        }
        let own = (self.last_epoch(), self.log.end_offset());
        let is_up_to_date = (requested.last_offset_epoch, requested.last_offset) >= own;
        let is_granted = match &self.state {
            State::Leader(_) | State::Follower { has_fetched: true, .. } => false,
            State::Follower { .. } | State::Candidate(_) | State::Resigned { .. } => {
                requested.pre_vote && is_up_to_date
            }
            State::Unattached { .. } | State::Prospective(_) if requested.pre_vote => is_up_to_date,
            State::Unattached { .. } | State::Prospective(_) => match self.election {
                Election { voted: Some(voted), .. } => voted == candidate,
                Election { leader, .. } => leader.is_none() && is_up_to_date,
            },
        };
        if is_granted && !requested.pre_vote && self.election.voted.is_none() {
            self.election.voted = Some(candidate);
            let next_election = self.next_election();
            match &mut self.state {
                State::Unattached { until } => *until = next_election,
                State::Prospective(votes) => votes.until = next_election,
                _ => {}
            }
        }
        Ok(is_granted)
    }

    /// Checks the sender and the epoch of a request that only voters send.
    pub(super) fn check_sender(&mut self, sender: i32, epoch: i32) -> Result<(), ErrorCode> {
        if self.epoch_limit.until <= self.now {
            let epoch = self.epoch().saturating_add(MAX_EPOCHS_PER_SECOND);
            self.epoch_limit = EpochLimit { epoch, until: self.now + Duration::from_secs(1) };
        }
        if epoch < self.epoch() {
            Err(ErrorCode::FencedLeaderEpoch)
        } else if sender < 0 {
            Err(ErrorCode::InvalidRequest)
        } else if !self.other_voters().any(|voter| voter == sender) {
            Err(ErrorCode::InconsistentVoterSet)
        } else if epoch > self.epoch_limit.epoch.max(self.epoch()) {
            Err(ErrorCode::UnknownLeaderEpoch)
        } else {
            Ok(())
        }
    }
}
