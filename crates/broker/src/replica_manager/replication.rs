//! Followers: fetch the records of partitions from their leaders, and truncate logs that differ from the leader's.
//!
//! At most one fetch to each leader is in flight. The next fetch follows when the fetched records are stored, because
//! the leader treats everything before the fetch offsets as stored.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Collect, Duration, Instant, MapValues};
use shore_wire::error::ErrorCode;
use shore_wire::messages::fetch_request::{FetchTopic, ForgottenTopic, ReplicaState};
use shore_wire::messages::fetch_response::{EpochEndOffset, PartitionData};
use shore_wire::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use shore_wire::messages::{FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse};

use super::ReplicaManager;
use super::repair::has_unreported_damage;
use crate::channels::{Destination, Lane};
use crate::config::Settings;
use crate::env::{Env, Timer};
use crate::outgoing::Purpose;
use crate::protocol::{from_wire, text, to_wire};
use crate::replica::position::Position;
use crate::replica::{Partition, PartitionId};

pub(super) const FETCH_VERSION: i16 = 17;
const LIST_OFFSETS_VERSION: i16 = 10;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
/// The backoff when the leader does not know yet that it leads, or knows a newer epoch than this broker.
const METADATA_BACKOFF: Duration = Duration::from_millis(50);

/// The fetches from one leader.
#[derive(Clone, Debug, Default)]
pub(super) struct Fetcher {
    /// The partitions to fetch, each with the earliest time of its next fetch.
    partitions: BTreeMap<PartitionId, Instant>,
    /// The partitions that the next fetch has to look at: those that may differ from the session, and paused ones.
    changed: BTreeSet<PartitionId>,
    /// The throttled partitions that had reached the leader's high watermark in their last response.
    caught_up: BTreeSet<PartitionId>,
    session: Session,
    is_in_flight: bool,
}

impl Fetcher {
    /// Makes the next fetch a full one, which replaces the session.
    fn reset_session(&mut self) {
        self.session = Session { id: self.session.id, ..Session::default() };
        self.changed = self.partitions.keys().copied().collect_set();
    }
}

/// The fetch session at the leader. Requests contain only what has changed since the last one.
#[derive(Clone, Debug, Default)]
struct Session {
    /// 0 if there is no session.
    id: i32,
    /// 0 if the next fetch is a full one.
    epoch: i32,
    /// What the leader knows of each partition.
    partitions: BTreeMap<PartitionId, Position>,
}

/// The replication configs, which cannot change while the broker runs.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReplicationConfig {
    /// `replica.lag.time.max.ms`.
    pub max_lag: Duration,
    max_wait_ms: i32,
    min_bytes: i32,
    max_bytes: i32,
    pub partition_max_bytes: i32,
    backoff: Duration,
    timeout: Duration,
}

impl ReplicationConfig {
    pub fn new(settings: &Settings) -> Self {
        Self {
            max_lag: settings.interval("replica.lag.time.max.ms"),
            // If an empty fetch completed at once, the virtual clock might never advance.
            max_wait_ms: settings.int("replica.fetch.wait.max.ms").max(1),
            min_bytes: settings.int("replica.fetch.min.bytes").max(1),
            max_bytes: settings.int("replica.fetch.response.max.bytes"),
            partition_max_bytes: settings.int("replica.fetch.max.bytes"),
            backoff: settings.interval("replica.fetch.backoff.ms"),
            timeout: settings.interval("replica.socket.timeout.ms"),
        }
    }
}

impl ReplicaManager {
    /// Fetches a partition from its leader from now on.
    pub(super) fn start_following(&mut self, env: &mut Env, id: PartitionId) {
        self.stop_following(id);
        let Some(leader) = self.replicas.get(id).map(|partition| partition.leader_id).filter(|&leader| leader >= 0)
        else {
            return;
        };
        let fetcher = self.fetchers.entry(leader).or_default();
        fetcher.partitions.insert(id, env.now);
        fetcher.changed.insert(id);
        self.fetch_from(env, leader);
    }

    pub(super) fn stop_following(&mut self, id: PartitionId) {
        for fetcher in self.fetchers.values_mut() {
            fetcher.changed.extend(fetcher.partitions.remove(&id).map(|_| id));
            fetcher.caught_up.remove(&id);
        }
    }

    /// Fetches a paused partition again at once.
    pub(super) fn resume_following(&mut self, env: &mut Env, id: PartitionId) {
        let Some(leader) = self.replicas.get(id).map(|partition| partition.leader_id) else { return };
        self.delay_fetch(env, leader, id, Duration::ZERO);
        self.fetch_from(env, leader);
    }

    /// Whether a fetch is in flight whose offset is from before a truncation.
    pub(super) fn is_fetching_beyond_end(&self, id: PartitionId) -> bool {
        let end = self.replicas.get(id).map_or(0, |partition| partition.log.end_offset());
        let in_flight = self.fetchers.values().filter(|fetcher| fetcher.is_in_flight);
        in_flight.filter_map(|fetcher| fetcher.session.partitions.get(&id)).any(|position| position.offset > end)
    }

    /// Tells both sides of replication about the partitions that may have changed.
    pub(super) fn apply_partition_changes(&mut self) {
        for id in self.replicas.take_changed() {
            self.update_idle_followers(id);
            for fetcher in self.fetchers.values_mut().filter(|fetcher| fetcher.partitions.contains_key(&id)) {
                fetcher.changed.insert(id);
            }
        }
    }

    /// Sends the fetches that no longer have to wait for their backoff or for the store.
    pub fn continue_fetches(&mut self, env: &mut Env) {
        let idle = self.fetchers.iter().filter(|(_, fetcher)| !fetcher.is_in_flight);
        for leader in idle.map(|(leader, _)| *leader).collect::<Vec<_>>() {
            self.fetch_from(env, leader);
        }
    }

    /// Sends the next fetch to a leader, unless one is in flight or there are records to store.
    fn fetch_from(&mut self, env: &mut Env, leader: i32) {
        if self.fetchers.get(&leader).is_none_or(|fetcher| fetcher.is_in_flight) {
            return;
        }
        self.apply_partition_changes();
        let held_back = self.hold_back_throttled(env, leader);
        let Some(fetcher) = self.fetchers.get(&leader) else { return };
        // The leader treats everything before the fetch offset as stored, so wait until it is. This includes records
        // from an earlier leader.
        let is_storing = |partition: &Partition| partition.log.durable_end() != partition.log.end_offset();
        let mut followed = fetcher.changed.iter().filter(|id| fetcher.partitions.contains_key(id));
        if followed.any(|&id| self.replicas.get(id).is_some_and(is_storing)) {
            return;
        }
        let config = self.config;
        let is_salvaging = |id: PartitionId| self.salvages.get(&id).is_some_and(|salvage| salvage.is_running);
        // A fetch could bring a damaged replica into the ISR, until the controller knows of the damage.
        let is_paused = |id: PartitionId, from: Instant| {
            from > env.now
                || self.replicas.get(id).is_none()
                || is_salvaging(id)
                || held_back.contains(&id)
                || has_unreported_damage(env, &self.replicas, id)
        };
        let followed = fetcher.changed.iter().filter_map(|id| fetcher.partitions.get_key_value(id));
        let paused: BTreeSet<PartitionId> =
            followed.filter(|(id, from)| is_paused(**id, **from)).map(|(id, _)| *id).collect_set();
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        if paused.len() == fetcher.partitions.len() {
            if let Some(&next) = fetcher.partitions.values().filter(|from| **from > env.now).min() {
                env.set_timer(next, Timer::Replication);
            } else if fetcher.partitions.is_empty() {
                // The fetcher stays, so that its next fetch replaces the session. Otherwise the leader would collect
                // abandoned sessions.
                fetcher.reset_session();
            }
            return;
        }
        let mut request = FetchRequest::default();
        request.session_id = fetcher.session.id;
        request.session_epoch = fetcher.session.epoch;
        for id in std::mem::replace(&mut fetcher.changed, paused) {
            let is_fetched = fetcher.partitions.contains_key(&id) && !fetcher.changed.contains(&id);
            let Some(mut position) = self.replicas.get(id).filter(|_| is_fetched).map(Position::of) else {
                if fetcher.session.partitions.remove(&id).is_some() {
                    let topic = request.forgotten_topics_data.push_mut(ForgottenTopic::default());
                    topic.topic_id = to_wire(id.topic);
                    topic.partitions = vec![id.partition];
                }
                continue;
            };
            position.next_kept_offset = self.salvages.get(&id).and_then(|it| it.next_kept_offset(position.offset));
            if fetcher.session.partitions.insert(id, position) == Some(position) {
                continue;
            }
            let partition = position.to_request(id, config.partition_max_bytes);
            match request.topics.last_mut().filter(|topic| from_wire(topic.topic_id) == id.topic) {
                Some(topic) => topic.partitions.push(partition),
                None => {
                    let mut topic = FetchTopic::default();
                    topic.topic_id = to_wire(id.topic);
                    topic.partitions = vec![partition];
                    request.topics.push(topic);
                }
            }
        }
        fetcher.is_in_flight = true;
        let mut replica = ReplicaState::default();
        replica.replica_id = env.id();
        replica.replica_epoch = env.epoch().unwrap_or(-1);
        request.replica_state = replica;
        request.max_wait_ms = config.max_wait_ms;
        request.min_bytes = config.min_bytes;
        request.max_bytes = config.max_bytes;
        let to = (Destination::Node(leader), Lane::Replication);
        env.send_with_timeout(config.timeout, to, FETCH_VERSION, &request, Purpose::ReplicaFetch { leader });
    }

    /// Returns the partitions that the next fetch must leave out, because the follower's throttle is exceeded.
    fn hold_back_throttled(&mut self, env: &mut Env, leader: i32) -> BTreeSet<PartitionId> {
        let is_exceeded = self.follower_throttle.is_exceeded(env);
        let Some(fetcher) = self.fetchers.get_mut(&leader).filter(|_| is_exceeded) else { return BTreeSet::new() };
        let is_in_sync = |id: &PartitionId| {
            let record = env.metadata.partition(id.topic, id.partition);
            fetcher.caught_up.contains(id) || record.is_some_and(|record| record.isr.contains(&env.id()))
        };
        let followed = self.follower_throttle.partitions.iter().filter(|id| fetcher.partitions.contains_key(id));
        let held_back: BTreeSet<PartitionId> = followed.filter(|id| !is_in_sync(id)).copied().collect_set();
        for &id in &held_back {
            fetcher.changed.insert(id);
        }
        if !held_back.is_empty() {
            // The time is rounded, so that all calls within a backoff share one timer.
            let next = (env.now.as_millis() + 1).next_multiple_of(self.config.backoff.as_millis() as u64);
            env.set_timer(Instant::from_millis(next), Timer::Replication);
        }
        held_back
    }

    pub fn handle_replica_fetch(&mut self, env: &mut Env, leader: i32, response: Option<FetchResponse>) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else { return };
        fetcher.is_in_flight = false;
        let error = response.as_ref().map(|response| response.error_code);
        let Some(response) = response.filter(|response| response.error_code == 0) else {
            let has_lost_session = [ErrorCode::FetchSessionIdNotFound, ErrorCode::InvalidFetchSessionEpoch]
                .into_iter()
                .any(|lost| error == Some(lost.code()));
            fetcher.reset_session();
            if !has_lost_session {
                let from = env.now + self.config.backoff;
                for at in fetcher.partitions.values_mut() {
                    *at = from;
                }
            }
            return self.fetch_from(env, leader);
        };
        let session = &mut fetcher.session;
        session.id = response.session_id;
        session.epoch = if session.id == 0 { 0 } else { session.epoch.checked_add(1).unwrap_or(1) };
        // The results refer to the positions that were sent. Handling them sends no fetch.
        let sent = std::mem::take(&mut session.partitions);
        let mut keeps_session = session.id != 0;
        for topic in response.responses {
            for partition in topic.partitions {
                let id = PartitionId { topic: from_wire(topic.topic_id), partition: partition.partition_index };
                let is_current = |partition: &Partition| {
                    let position = sent.get(&id).map(|position| (position.leader_epoch, position.offset));
                    partition.leader_id == leader
                        && position == Some((partition.leader_epoch, partition.log.end_offset()))
                };
                let is_current = self.replicas.get(id).is_some_and(is_current);
                keeps_session &= is_current && partition.diverging_epoch.end_offset < 0;
                if is_current {
                    self.handle_fetched_partition(env, leader, id, partition);
                }
            }
        }
        // Within a session, the leader does not repeat a high watermark. So start a new session after a stale result or
        // a diverging epoch.
        match self.fetchers.get_mut(&leader) {
            Some(fetcher) if keeps_session => fetcher.session.partitions = sent,
            Some(fetcher) => fetcher.reset_session(),
            None => {}
        }
        self.fetch_from(env, leader);
    }

    /// Appends the fetched records, or handles a diverging epoch or an error.
    fn handle_fetched_partition(&mut self, env: &mut Env, leader: i32, id: PartitionId, fetched: PartitionData) {
        use ErrorCode::{
            FencedLeaderEpoch, KafkaStorageError, NotLeaderOrFollower, OffsetOutOfRange, UnknownLeaderEpoch,
            UnknownTopicId, UnknownTopicOrPartition,
        };
        let is_damaged = self.replicas.get(id).is_some_and(|partition| partition.log.damaged_from().is_some());
        let error = ErrorCode::from_code(fetched.error_code);
        if matches!(error, Some(ErrorCode::None | OffsetOutOfRange | KafkaStorageError)) {
            self.repairs.confirm_leader(env, &mut self.replicas, id);
        }
        match error {
            // The comparison of the logs may be wrong, and a truncation would delete what the repair keeps.
            _ if is_damaged => self.delay_fetch(env, leader, id, self.config.backoff),
            Some(ErrorCode::None) if fetched.diverging_epoch.end_offset >= 0 => {
                self.truncate_to_leader(env, leader, id, &fetched);
            }
            Some(ErrorCode::None) => self.append_fetched(env, leader, id, &fetched),
            Some(OffsetOutOfRange) => self.request_leader_offset(env, leader, id, LATEST),
            Some(
                FencedLeaderEpoch | NotLeaderOrFollower | UnknownLeaderEpoch | UnknownTopicId | UnknownTopicOrPartition,
            ) => self.delay_fetch(env, leader, id, METADATA_BACKOFF),
            Some(KafkaStorageError) => {
                self.delay_fetch(env, leader, id, self.config.backoff);
                self.salvage_next_batch(env, id);
            }
            _ => self.delay_fetch(env, leader, id, self.config.backoff),
        }
    }

    fn delay_fetch(&mut self, env: &Env, leader: i32, id: PartitionId, backoff: Duration) {
        let from = env.now + backoff;
        if let Some(fetcher) = self.fetchers.get_mut(&leader)
            && let Some(at) = fetcher.partitions.get_mut(&id)
        {
            *at = from;
            fetcher.changed.insert(id);
        }
    }

    fn append_fetched(&mut self, env: &mut Env, leader: i32, id: PartitionId, fetched: &PartitionData) {
        let records = fetched.records.as_deref().unwrap_or_default();
        self.check_for_skipped_batches(env, id, records);
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        let from = partition.log.high_watermark();
        let appended = if records.is_empty() {
            Ok(())
        } else {
            let partition = self.replicas.get_mut(id).expect("the partition exists");
            partition.append_fetched(records, env.wall).map(drop)
        };
        if let Err(error) = appended {
            let directory = self.replicas.get(id).expect("the partition exists").log.directory().clone();
            env.log_line(format!("{directory}: cannot append records of broker {leader}: {}", error.message));
            return self.delay_fetch(env, leader, id, self.config.backoff);
        }
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        self.follower_throttle.record(env, id, records.len());
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            if self.follower_throttle.partitions.contains(&id) && partition.log.end_offset() >= fetched.high_watermark {
                fetcher.caught_up.insert(id);
            } else {
                fetcher.caught_up.remove(&id);
            }
        }
        partition.log.set_high_watermark(fetched.high_watermark.max(from));
        let has_advanced = partition.log.high_watermark() > from;
        let waiting = if has_advanced { partition.fetches.iter().copied().collect() } else { Vec::new() };
        if fetched.log_start_offset > partition.log.start_offset()
            && let Some(partition) = self.replicas.get_mut(id)
        {
            // Fails if the follower does not have the records yet. Then a later fetch is out of range.
            let _ = partition.log.delete_records(fetched.log_start_offset);
        }
        for request in waiting {
            self.retry_fetch(env, request);
        }
    }

    /// Truncates the log to the point where it diverges from the leader's.
    fn truncate_to_leader(&mut self, env: &mut Env, leader: i32, id: PartitionId, fetched: &PartitionData) {
        let EpochEndOffset { epoch, end_offset: end, .. } = fetched.diverging_epoch;
        let Some(partition) = self.replicas.get_mut(id) else { return };
        let log = &mut partition.log;
        let common_end = match log.end_offset_for_epoch(epoch) {
            (-1, _) => end,
            (local_epoch, local_end) if local_epoch == epoch => local_end.min(end),
            // The next fetch finds the common end, with an older epoch.
            (_, local_end) => local_end,
        };
        if common_end >= log.end_offset() {
            let before = log.latest_epoch();
            log.remove_empty_epochs();
            if log.latest_epoch() == before {
                // The same fetch would get the same response at once.
                self.delay_fetch(env, leader, id, self.config.backoff);
            }
        } else if common_end <= fetched.log_start_offset && log.high_watermark() < common_end {
            // The leader has deleted the epochs with its records, so the logs may diverge even earlier. Such records
            // would stay in the producer state, and a retry of them would be acknowledged as a duplicate.
            self.reopen(env, id, common_end..common_end, None);
        } else {
            self.truncate(env, id, common_end);
        }
    }

    /// Removes the records from `end` on. If `end` is before the log start offset, the leader may have records that
    /// this replica has deleted, so the log starts again at offset 0.
    fn truncate(&mut self, env: &mut Env, id: PartitionId, end: i64) {
        let Some(start) = self.replicas.get(id).map(|partition| partition.log.start_offset()) else { return };
        let offsets = if start <= end { start..end } else { 0..0 };
        self.reopen(env, id, offsets, None);
    }

    /// Requests the leader's log start or end offset, because the fetch offset is out of range.
    fn request_leader_offset(&mut self, env: &mut Env, leader: i32, id: PartitionId, timestamp: i64) {
        // Back off until the response arrives. If the response is lost, the fetch is retried.
        self.delay_fetch(env, leader, id, self.config.backoff);
        let Some(partition) = self.replicas.get(id) else { return };
        let name = partition.topic.clone();
        let epoch = partition.leader_epoch;
        let mut requested = ListOffsetsPartition::default();
        requested.partition_index = id.partition;
        requested.current_leader_epoch = epoch;
        requested.timestamp = timestamp;
        let mut topic = ListOffsetsTopic::default();
        topic.name = text(&name);
        topic.partitions = vec![requested];
        let mut request = ListOffsetsRequest::default();
        request.replica_id = env.id();
        request.topics = vec![topic];
        let purpose = Purpose::LeaderOffset { leader, id, epoch, timestamp };
        env.send((Destination::Node(leader), Lane::Replication), LIST_OFFSETS_VERSION, &request, purpose);
    }

    pub fn handle_leader_offset(
        &mut self,
        env: &mut Env,
        (leader, epoch): (i32, i32),
        id: PartitionId,
        timestamp: i64,
        response: Option<ListOffsetsResponse>,
    ) {
        let found = response.and_then(|response| response.topics.into_iter().next()?.partitions.into_iter().next());
        let Some(found) = found.filter(|found| found.error_code == 0) else { return };
        let is_current = |partition: &&Partition| (partition.leader_id, partition.leader_epoch) == (leader, epoch);
        let Some(partition) = self.replicas.get(id).filter(is_current) else { return };
        let end = partition.log.end_offset();
        match timestamp {
            LATEST if found.offset < end => self.truncate(env, id, found.offset),
            LATEST => return self.request_leader_offset(env, leader, id, EARLIEST),
            _ if found.offset > end => self.reopen(env, id, found.offset..i64::MAX, None),
            // The offsets are in range, so the leader does not know the log's epoch. The fetch keeps its backoff.
            _ => return self.repairs.check_epochs(env, &mut self.replicas, id),
        }
        self.delay_fetch(env, leader, id, Duration::ZERO);
        self.fetch_from(env, leader);
    }
}
