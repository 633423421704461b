//! A node that does not lead the quorum fetches the metadata log. It fetches from the leader, or from any voter if it
//! knows no leader.

use shore_base::{Duration, Instant};
use shore_log::Origin;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use shore_wire::messages::{FetchRequest, FetchResponse};

use super::election::State;
use super::{METADATA_TOPIC_ID, Quorum, RequestState};
use crate::api::to_wire;

/// The state of a node's metadata fetches.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fetcher {
    request_state: RequestState,
    /// Whether the last fetch failed. The next one then goes to another voter, which may know another leader.
    has_failed: bool,
    /// A counter that selects the voters round-robin.
    round_robin: usize,
}

impl Fetcher {
    pub fn new(now: Instant) -> Self {
        Self { request_state: RequestState::Waiting { until: now }, has_failed: false, round_robin: 0 }
    }

    /// Begins to fetch from another leader.
    pub fn restart(&mut self, now: Instant) {
        self.request_state = RequestState::Waiting { until: now };
        self.has_failed = false;
    }

    pub fn is_waiting_for(&self, number: u32) -> bool {
        self.request_state == RequestState::InFlight { number }
    }
}

pub(super) const MAX_WAIT: Duration = Duration::from_millis(500);
const FETCH_VERSION: i16 = 18;

impl Quorum {
    /// When the next fetch is due. The offset of a fetch tells the leader what a voter has stored, so a voter first
    /// stores all its records. Observers keep fetching even if their store fails: a broker must know when it is
    /// replaced.
    pub(super) fn next_fetch(&self) -> Option<Instant> {
        let should_fetch = matches!(self.state, State::Unattached { .. } | State::Follower { .. });
        let is_stored = !self.is_voter() || self.log.durable_end() == self.log.end_offset();
        match self.fetcher.request_state {
            RequestState::Waiting { until } if should_fetch && is_stored && self.truncation.is_none() => Some(until),
            _ => None,
        }
    }

    pub(super) fn fetch_from_leader(&mut self) {
        if self.next_fetch().is_none_or(|at| at > self.now) {
            return;
        }
        let leader = self.election.leader.filter(|_| !self.fetcher.has_failed);
        let others: Vec<i32> = self.other_voters().collect();
        self.fetcher.round_robin += 1;
        let Some(voter) = leader.or_else(|| others.get(self.fetcher.round_robin % others.len().max(1)).copied()) else {
            return;
        };
        let number = self.send_request(voter, FETCH_VERSION, &self.fetch_request());
        self.fetcher.request_state = RequestState::InFlight { number };
    }

    fn fetch_request(&self) -> FetchRequest {
        let max_bytes = self.settings.int("controller.quorum.fetch.max.bytes");
        let mut partition = FetchPartition::default();
        partition.current_leader_epoch = self.epoch();
        partition.fetch_offset = self.log.end_offset();
        partition.last_fetched_epoch = self.log.latest_epoch().unwrap_or(0);
        partition.replica_directory_id = self.directory_id;
        partition.high_watermark = Some(self.high_watermark()).filter(|&end| end > 0).unwrap_or(-1);
        let mut topic = FetchTopic::default();
        topic.topic_id = to_wire(METADATA_TOPIC_ID);
        topic.partitions = vec![partition];
        let mut replica = ReplicaState::default();
        replica.replica_id = self.id();
        replica.replica_epoch = -1;
        let mut request = FetchRequest::default();
        request.cluster_id = self.cluster_id();
        request.replica_state = replica;
        request.topics = vec![topic];
        request.max_wait_ms = MAX_WAIT.as_millis() as i32;
        request.max_bytes = max_bytes;
        request
    }

    /// Appends the records of a response. `None` if the request was lost. Fails if the leader does not have records
    /// that this node knows to be committed.
    pub(super) fn handle_fetch_response(&mut self, voter: i32, response: Option<FetchResponse>) -> Result<(), String> {
        self.fetcher.request_state = RequestState::Waiting { until: self.now + self.retry_backoff() };
        let before = self.election;
        let fetched =
            response.and_then(|response| response.responses.into_iter().next()?.partitions.into_iter().next());
        let Some(partition) = fetched else {
            self.fetcher.has_failed = !self.fetcher.has_failed;
            return Ok(());
        };
        let leader = partition.current_leader;
        if !self.observe_epoch(partition.error_code, leader.leader_id, leader.leader_epoch)
            || Some(voter) != self.leader()
        {
            // If the epoch and the leader are unchanged, the next fetch goes to the known leader.
            if before == self.election {
                self.fetcher.has_failed = false;
            }
            return Ok(());
        }
        if partition.snapshot_id.end_offset >= 0 {
            return Err(format!(
                "controller {voter} has a snapshot of its metadata, which this node cannot load. Join a new cluster \
                 whose controllers have the config metadata.log.max.snapshot.interval.ms=0"
            ));
        }
        if partition.diverging_epoch.end_offset >= 0 {
            self.truncate_to(partition.diverging_epoch.epoch, partition.diverging_epoch.end_offset)?;
        } else {
            if let Some(records) = partition.records.filter(|records| !records.is_empty()) {
                let appended = self.log.append(&records, Origin::Replica, self.wall);
                appended.map_err(|error| format!("cannot read the metadata log of node {voter}: {}", error.message))?;
            }
            let high_watermark = partition.high_watermark.max(self.high_watermark());
            self.log.set_high_watermark(high_watermark);
        }
        self.fetcher.restart(self.now);
        let timeout = self.fetch_deadline();
        if let State::Follower { until, has_fetched } = &mut self.state {
            *until = timeout;
            *has_fetched = true;
        }
        Ok(())
    }

    /// The time at which a voter starts an election unless its leader responds first.
    pub(super) fn fetch_deadline(&self) -> Instant {
        if self.is_voter() { self.now + self.fetch_timeout() } else { Instant::MAX }
    }

    /// Schedules a truncation to the point where this log diverges from the leader's. In the leader's log, `epoch` ends
    /// at offset `end`.
    fn truncate_to(&mut self, epoch: i32, end: i64) -> Result<(), String> {
        let common_end = match self.log.end_offset_for_epoch(epoch) {
            (-1, _) => end,
            (local_epoch, local_end) if local_epoch == epoch => local_end.min(end),
            // The next fetch finds the common end, with an older epoch.
            (_, local_end) => local_end,
        };
        if common_end < self.high_watermark() {
            return Err(format!(
                "the controller has lost metadata that this node has: on node {}, epoch {epoch} ends at offset \
                 {end}, but this node has committed later records",
                self.leader().unwrap_or(-1)
            ));
        }
        self.truncation = Some(common_end).filter(|&end| end < self.log.end_offset());
        Ok(())
    }

    /// The offset to truncate the log to, if a truncation is pending. The log has no other pending writes then.
    pub fn truncation(&self) -> Option<i64> {
        self.truncation
    }

    /// Continues with the truncated log.
    pub fn finish_truncation(&mut self, mut log: shore_log::Log) {
        log.set_high_watermark(self.high_watermark());
        self.log = log;
        self.truncation = None;
    }
}
