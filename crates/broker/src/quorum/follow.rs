//! A node that does not lead the quorum fetches the metadata log. It fetches from the leader, or from any voter if it
//! knows no leader.

use bytes::Bytes;
use shore_base::{Duration, Instant};
use shore_log::Origin;
use shore_wire::frame;
use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use shore_wire::messages::{FetchRequest, FetchResponse, KafkaResponse};

use super::election::State;
use super::fetch_snapshot::{Download, FETCH_SNAPSHOT_VERSION};
use super::snapshot_file::SnapshotId;
use super::snapshots::Snapshots;
use super::{METADATA_TOPIC_ID, Quorum, RecoveredMetadata, RequestState};
use crate::protocol::to_wire;

/// The state of a node's metadata fetches.
#[derive(Clone, Debug)]
pub(super) struct Fetcher {
    request_state: RequestState,
    /// Whether the last fetch failed. The next fetch then goes to a voter chosen round-robin, which may know another
    /// leader.
    has_failed: bool,
    /// A counter that selects the voters round-robin.
    round_robin: usize,
    /// While this exists, the node sends FetchSnapshot instead of Fetch.
    download: Option<Download>,
}

impl Fetcher {
    pub fn new(now: Instant) -> Self {
        Self { request_state: RequestState::Waiting { until: now }, has_failed: false, round_robin: 0, download: None }
    }

    /// Makes the next fetch due at once, and abandons the request in flight and any snapshot download.
    pub fn restart(&mut self, now: Instant) {
        self.request_state = RequestState::Waiting { until: now };
        self.has_failed = false;
        // Two nodes can have different bytes for the same snapshot.
        self.download = None;
    }

    pub fn is_downloading(&self) -> bool {
        self.download.is_some()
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
        // A node stores one snapshot at a time.
        let must_wait = self.truncation.is_some()
            || self.snapshots.is_storing_fetched()
            || (self.fetcher.download.is_some() && self.snapshots.is_storing());
        match self.fetcher.request_state {
            RequestState::Waiting { until } if should_fetch && is_stored && !must_wait => Some(until),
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
        let number = match &self.fetcher.download {
            Some(download) => self.send_request(voter, FETCH_SNAPSHOT_VERSION, &self.fetch_snapshot_request(download)),
            None => self.send_request(voter, FETCH_VERSION, &self.fetch_request()),
        };
        self.fetcher.request_state = RequestState::InFlight { number };
    }

    fn fetch_request(&self) -> FetchRequest {
        let mut partition = FetchPartition::default();
        partition.current_leader_epoch = self.epoch();
        partition.fetch_offset = self.log.end_offset();
        partition.last_fetched_epoch = self.last_epoch();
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
        request.max_bytes = self.max_fetch_bytes;
        request
    }

    pub(super) fn handle_fetcher_response(
        &mut self,
        voter: i32,
        version: i16,
        bytes: Option<Bytes>,
    ) -> Result<(), String> {
        fn decode<M: KafkaResponse>(bytes: Option<Bytes>, version: i16) -> Option<M> {
            frame::decode_response(bytes?, version).ok().map(|(_, response)| response)
        }
        self.fetcher.request_state = RequestState::Waiting { until: self.now + self.retry_backoff };
        match self.fetcher.download.take() {
            Some(download) => self.handle_fetch_snapshot_response(download, decode(bytes, version)),
            None => self.handle_fetch_response(voter, decode(bytes, version)),
        }
    }

    /// Appends the records of a response. `response` is `None` if the request was lost. Fails if the leader does not
    /// have records that this node knows to be committed.
    fn handle_fetch_response(&mut self, voter: i32, response: Option<FetchResponse>) -> Result<(), String> {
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
        let snapshot = SnapshotId { end_offset: partition.snapshot_id.end_offset, epoch: partition.snapshot_id.epoch };
        if snapshot.end_offset >= 0 && snapshot.epoch >= 0 {
            if snapshot.end_offset <= self.high_watermark() {
                return Err(format!(
                    "the controller has lost metadata that this node has: the snapshot of node {voter} ends at offset \
                     {}, but this node has committed other records",
                    snapshot.end_offset
                ));
            }
            self.continue_fetching(Some(Download::new(snapshot)));
            return Ok(());
        }
        if partition.diverging_epoch.end_offset >= 0 {
            self.truncate_to(partition.diverging_epoch.epoch, partition.diverging_epoch.end_offset)?;
        } else {
            if let Some(records) = partition.records.filter(|records| !records.is_empty()) {
                let appended = self.log.append(&records, Origin::Replica, self.wall);
                appended.map_err(|error| format!("cannot read the metadata log of node {voter}: {}", error.message))?;
            }
            if partition.high_watermark >= 0 {
                self.catch_up_offset.get_or_insert(partition.high_watermark);
            }
            let high_watermark = partition.high_watermark.max(self.high_watermark());
            self.log.set_high_watermark(high_watermark);
        }
        self.continue_fetching(None);
        Ok(())
    }

    /// Sends the next request at once, because the leader has responded.
    pub(super) fn continue_fetching(&mut self, download: Option<Download>) {
        self.fetcher.restart(self.now);
        self.fetcher.download = download;
        let timeout = self.fetch_deadline();
        if let State::Follower { until, has_fetched } = &mut self.state {
            *until = timeout;
            *has_fetched = true;
        }
    }

    /// The time at which a voter starts an election unless its leader responds first.
    pub(super) fn fetch_deadline(&self) -> Instant {
        if self.is_voter() { self.now + self.fetch_timeout } else { Instant::MAX }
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

    /// Continues with the reopened log. Returns a log line.
    pub fn finish_truncation(
        &mut self,
        RecoveredMetadata { mut log, snapshots, ops, .. }: RecoveredMetadata,
    ) -> String {
        let directory = log.directory().clone();
        let from = self.log.end_offset();
        let to = log.end_offset();
        self.snapshots = Snapshots::new(snapshots, ops, &self.settings, self.now);
        log.set_high_watermark(self.high_watermark().max(self.snapshots.latest().id.end_offset));
        self.log = log;
        self.configure_log();
        match self.truncation.take() {
            Some(i64::MAX) => format!("{directory}: continuing at offset {to} with a snapshot of the leader"),
            _ => format!("{directory}: truncating {from} to {to}"),
        }
    }
}
