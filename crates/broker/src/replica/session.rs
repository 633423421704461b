//! Incremental fetch sessions (KIP-227). The first request of a session lists all partitions. Later requests have only
//! changes, and later responses leave out partitions without changes.
//!
//! A follower can fetch thousands of partitions, few of which change. So its session marks unchanged partitions as
//! idle, and a fetch skips them.

use std::sync::Arc;

use shore_base::{Duration, Instant, Random, SmallMap, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::messages::FetchRequest;
use shore_wire::security::Principal;
use std::collections::{BTreeMap, BTreeSet};

use super::PartitionId;
use super::next_kept_offset;

/// From this version on, requests identify topics by id.
const FIRST_VERSION_WITH_TOPIC_IDS: i16 = 13;
const NO_SESSION: i32 = 0;
/// A full fetch that opens a session.
const INITIAL_EPOCH: i32 = 0;
/// A full fetch without a session. It closes the session that the request names.
const FINAL_EPOCH: i32 = -1;
/// A session that is unused for longer can be evicted for any new session.
const STALE_AFTER: Duration = Duration::from_secs(120);

/// A topic that a fetch identifies by name or by id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestedTopic {
    /// Zero if the request has the name.
    pub id: Uuid,
    /// The name when the broker first resolved the topic. Later, another topic can have this name.
    pub name: Option<Arc<str>>,
}

/// The id of a topic, or its name if the id is zero, and a partition.
type Key = (Uuid, Option<Arc<str>>, i32);

/// The part of a fetch for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestedPartition {
    pub topic: RequestedTopic,
    pub partition: i32,
    pub fetch_offset: i64,
    /// -1 if the client does not know the leader epoch.
    pub current_leader_epoch: i32,
    pub last_fetched_epoch: i32,
    pub log_start_offset: i64,
    pub max_bytes: i32,
    /// See [`next_kept_offset`].
    pub next_kept_offset: Option<i64>,
}

impl RequestedPartition {
    fn key(&self) -> Key {
        let name = if self.topic.id == Uuid::ZERO { self.topic.name.clone() } else { None };
        (self.topic.id, name, self.partition)
    }
}

/// What a session needs from the response for a partition, to compare it with the next one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PartitionState {
    pub high_watermark: i64,
    pub log_start_offset: i64,
    pub has_records: bool,
    /// An error, a preferred replica or a diverging epoch, which a response always includes.
    pub is_required: bool,
    pub is_error: bool,
}

/// The kind of a fetch, decided when the request arrives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FetchContext {
    Sessionless {
        requested: Vec<RequestedPartition>,
    },
    /// The response opens a session if there is room.
    Full {
        requested: Vec<RequestedPartition>,
        uses_topic_ids: bool,
        follower: Option<i32>,
    },
    /// `epoch` is the expected epoch of the session when the response is sent.
    Incremental {
        session: i32,
        epoch: i32,
        /// The partitions that are not idle, and their positions in the session.
        requested: Vec<RequestedPartition>,
        positions: Vec<u64>,
        has_idle: bool,
    },
    Refused(ErrorCode),
}

impl FetchContext {
    pub fn requested(&self) -> &[RequestedPartition] {
        match self {
            Self::Sessionless { requested } | Self::Full { requested, .. } | Self::Incremental { requested, .. } => {
                requested
            }
            Self::Refused(_) => &[],
        }
    }

    /// Takes the rights of a follower from a fetch. Otherwise its idle partitions could keep a replica in the ISR.
    pub fn revoke_follower(&mut self) {
        match self {
            Self::Full { follower, .. } => *follower = None,
            Self::Incremental { has_idle: true, .. } => *self = Self::Refused(ErrorCode::FetchSessionIdNotFound),
            _ => {}
        }
    }

    /// Whether the fetch also covers idle partitions, which it does not read.
    pub fn has_idle(&self) -> bool {
        matches!(self, Self::Incremental { has_idle: true, .. })
    }
}

/// The state of a partition in a follower's fetch session.
pub(crate) struct Followed<'a> {
    pub follower: i32,
    pub requested: &'a RequestedPartition,
    /// The high watermark and the log start offset of the last response.
    pub sent: (i64, i64),
    /// If the partition is idle, the time of the session's last fetch, which has skipped the partition.
    pub idle_fetch: Option<Instant>,
}

/// The head of a fetch response. With an error, the response has no partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ResponseHead {
    pub session_id: i32,
    pub error: ErrorCode,
}

/// The sessions of one broker.
#[derive(Clone, Debug)]
pub(crate) struct FetchSessions {
    /// `max.incremental.fetch.session.cache.slots`.
    slots: usize,
    random: Random,
    sessions: SmallMap<i32, Session>,
    /// The sessions of followers.
    of_followers: BTreeSet<i32>,
}

/// Whether the session belongs to a follower, its number of partitions, and its id. The lowest is evicted first.
type Priority = (bool, usize, i32);

#[derive(Clone, Debug)]
struct Session {
    /// Only this principal may use or close the session, because session ids can be guessed.
    owner: Option<Principal>,
    /// `None` for a consumer.
    follower: Option<i32>,
    uses_topic_ids: bool,
    created: Instant,
    last_used: Instant,
    epoch: i32,
    /// In reading order. A partition that returned records moves to the end, so that no partition starves.
    partitions: BTreeMap<u64, Cached>,
    /// Invariant: one entry per partition.
    positions: BTreeMap<Key, u64>,
    /// The positions of the partitions that are not idle.
    active: BTreeSet<u64>,
    next_position: u64,
}

#[derive(Clone, Debug)]
struct Cached {
    requested: RequestedPartition,
    /// As in the last response; -1 forces the next response to include the partition.
    high_watermark: i64,
    log_start_offset: i64,
}

impl FetchSessions {
    pub fn new(slots: usize, random: Random) -> Self {
        Self { slots, random, sessions: SmallMap::new(), of_followers: BTreeSet::new() }
    }

    #[cfg(test)]
    fn len(&self) -> usize {
        self.sessions.len()
    }

    pub fn set_owner(&mut self, id: i32, owner: &Principal) {
        if let Some(session) = self.sessions.get_mut(&id) {
            session.owner = Some(owner.clone());
        }
    }

    /// Whether a session belongs to another principal.
    pub fn is_foreign(&self, id: i32, principal: &Principal) -> bool {
        self.sessions.get(&id).is_some_and(|session| session.owner.as_ref() != Some(principal))
    }

    /// Updates the session of a request, and returns the partitions to read.
    pub fn begin(
        &mut self,
        now: Instant,
        request: &FetchRequest,
        version: i16,
        name_of: &dyn Fn(Uuid) -> Option<Arc<str>>,
    ) -> FetchContext {
        let uses_topic_ids = version >= FIRST_VERSION_WITH_TOPIC_IDS;
        let requested = requested_partitions(request, uses_topic_ids, name_of);
        if matches!(request.session_epoch, INITIAL_EPOCH | FINAL_EPOCH) {
            self.remove(request.session_id);
            return if request.session_epoch == FINAL_EPOCH {
                FetchContext::Sessionless { requested }
            } else {
                let replica = if version >= 15 { request.replica_state.replica_id } else { request.replica_id };
                FetchContext::Full { requested, uses_topic_ids, follower: (replica >= 0).then_some(replica) }
            };
        }
        let Some(session) = self.sessions.get_mut(&request.session_id) else {
            return FetchContext::Refused(ErrorCode::FetchSessionIdNotFound);
        };
        if session.epoch != request.session_epoch {
            return FetchContext::Refused(ErrorCode::InvalidFetchSessionEpoch);
        }
        if session.uses_topic_ids != uses_topic_ids {
            return FetchContext::Refused(ErrorCode::FetchSessionTopicIdError);
        }
        for partition in &requested {
            session.update_request(partition);
        }
        for topic in &request.forgotten_topics_data {
            let name = (!uses_topic_ids).then(|| Arc::from(topic.topic.as_str()));
            for &partition in &topic.partitions {
                session.remove_partition(&(Uuid(topic.topic_id.to_bytes()), name.clone(), partition));
            }
        }
        if session.partitions.is_empty() {
            self.remove(request.session_id);
            return FetchContext::Sessionless { requested };
        }
        session.epoch = next_epoch(session.epoch);
        session.last_used = now;
        session.context(request.session_id, name_of)
    }

    /// Updates the partitions of a waiting fetch, because some may no longer be idle.
    pub fn refresh(&mut self, context: &mut FetchContext, name_of: &dyn Fn(Uuid) -> Option<Arc<str>>) {
        if let FetchContext::Incremental { session: id, epoch, has_idle: true, .. } = *context
            && let Some(session) = self.sessions.get_mut(&id).filter(|session| session.epoch == epoch)
        {
            *context = session.context(id, name_of);
        }
    }

    /// For each follower that fetches a partition, lets `is_idle` decide whether its fetches can skip the partition.
    pub fn update_idle(&mut self, id: PartitionId, mut is_idle: impl FnMut(Followed<'_>) -> bool) {
        for session in &self.of_followers {
            let session = self.sessions.get_mut(session).expect("the session exists");
            let Some(position) = session.position(id) else { continue };
            let Some(follower) = session.follower else { continue };
            let Cached { requested, high_watermark, log_start_offset } = &session.partitions[&position];
            let idle_fetch = (!session.active.contains(&position)).then_some(session.last_used);
            let followed = Followed { follower, requested, sent: (*high_watermark, *log_start_offset), idle_fetch };
            match (is_idle(followed), idle_fetch) {
                (true, None) => session.active.remove(&position),
                (false, Some(_)) => session.active.insert(position),
                _ => continue,
            };
        }
    }

    /// The time of the last fetch of a follower that has skipped a partition as idle.
    pub fn idle_fetch(&self, id: PartitionId, follower: i32) -> Option<Instant> {
        let sessions = self.of_followers.iter().map(|session| &self.sessions[session]);
        let is_idle = |session: &&Session| session.position(id).is_some_and(|at| !session.active.contains(&at));
        let of_follower = sessions.filter(|session| session.follower == Some(follower));
        of_follower.filter(is_idle).map(|session| session.last_used).max()
    }

    /// Whether the session of a fetch has a partition that was requested by topic id, idle or not.
    pub fn contains(&self, context: &FetchContext, id: PartitionId) -> bool {
        let FetchContext::Incremental { session, .. } = context else { return false };
        self.sessions.get(session).is_some_and(|session| session.position(id).is_some())
    }

    /// Returns the head of the response. `results` has one item per partition of the context, in the same order;
    /// partitions without changes are removed from it.
    pub fn finish<A>(
        &mut self,
        now: Instant,
        context: &FetchContext,
        results: &mut Vec<A>,
        state_of: impl Fn(&A) -> PartitionState,
    ) -> ResponseHead {
        match context {
            FetchContext::Sessionless { .. } => ResponseHead { session_id: NO_SESSION, error: ErrorCode::None },
            FetchContext::Refused(error) => {
                results.clear();
                ResponseHead { session_id: NO_SESSION, error: *error }
            }
            FetchContext::Full { requested, uses_topic_ids, follower } => {
                let partitions = requested.iter().zip(results.iter().map(state_of));
                let session_id = self.open(now, partitions, requested.len(), *uses_topic_ids, *follower);
                ResponseHead { session_id, error: ErrorCode::None }
            }
            FetchContext::Incremental { session: id, epoch, positions, .. } => {
                let Some(session) = self.sessions.get_mut(id) else {
                    // The session was closed or evicted during the fetch. The response still includes records and
                    // errors.
                    results.retain(|result| state_of(result).has_records || state_of(result).is_required);
                    return ResponseHead { session_id: *id, error: ErrorCode::None };
                };
                if session.epoch != *epoch {
                    results.clear();
                    return ResponseHead { session_id: *id, error: ErrorCode::InvalidFetchSessionEpoch };
                }
                session.finish(positions, results, state_of);
                ResponseHead { session_id: *id, error: ErrorCode::None }
            }
        }
    }

    /// Returns the head of a response without partitions. The session keeps their changes for the next response.
    pub fn finish_throttled(&self, context: &FetchContext) -> ResponseHead {
        match *context {
            FetchContext::Incremental { session: session_id, epoch, .. } => {
                let is_stale = self.sessions.get(&session_id).is_some_and(|session| session.epoch != epoch);
                ResponseHead {
                    session_id,
                    error: if is_stale { ErrorCode::InvalidFetchSessionEpoch } else { ErrorCode::None },
                }
            }
            FetchContext::Refused(error) => ResponseHead { session_id: NO_SESSION, error },
            _ => ResponseHead { session_id: NO_SESSION, error: ErrorCode::None },
        }
    }

    fn open<'a>(
        &mut self,
        now: Instant,
        partitions: impl Iterator<Item = (&'a RequestedPartition, PartitionState)>,
        size: usize,
        uses_topic_ids: bool,
        follower: Option<i32>,
    ) -> i32 {
        let from_follower = follower.is_some();
        if self.sessions.len() >= self.slots && !self.evict(now, (from_follower, size, 0)) {
            return NO_SESSION;
        }
        let id = loop {
            let id = (self.random.next_u32() >> 1) as i32;
            if id != NO_SESSION && !self.sessions.contains_key(&id) {
                break id;
            }
        };
        let mut session = Session {
            owner: None,
            follower,
            uses_topic_ids,
            created: now,
            last_used: now,
            epoch: next_epoch(INITIAL_EPOCH),
            partitions: BTreeMap::new(),
            positions: BTreeMap::new(),
            active: BTreeSet::new(),
            next_position: 0,
        };
        for (requested, state) in partitions {
            session.add(Cached {
                requested: requested.clone(),
                high_watermark: state.high_watermark,
                log_start_offset: state.log_start_offset,
            });
        }
        self.of_followers.extend(follower.map(|_| id));
        self.sessions.insert(id, session);
        id
    }

    /// Makes room for a new session: evicts a stale session, or one with a lower priority. A session younger than
    /// [`STALE_AFTER`] is evicted only if it is a consumer's and the new one is a follower's. Returns whether there is
    /// room.
    fn evict(&mut self, now: Instant, new: Priority) -> bool {
        let last_uses = self.sessions.iter().map(|(&id, session)| (session.last_used, id));
        let Some((last_used, oldest)) = last_uses.min() else { return false };
        if now.since(last_used) > STALE_AFTER {
            self.remove(oldest);
            return true;
        }
        let is_evictable = |session: &Session| {
            let is_old = now.since(session.created) > STALE_AFTER;
            is_old || (new.0 && session.follower.is_none())
        };
        let evictable = self.sessions.iter().filter(|(_, session)| is_evictable(session));
        match evictable.map(|(&id, session)| (session.follower.is_some(), session.partitions.len(), id)).min() {
            Some(priority) if new >= priority => {
                self.remove(priority.2);
                true
            }
            _ => false,
        }
    }

    fn remove(&mut self, id: i32) {
        self.sessions.remove(&id);
        self.of_followers.remove(&id);
    }
}

impl Session {
    fn update_request(&mut self, requested: &RequestedPartition) {
        match self.positions.get(&requested.key()) {
            Some(position) => {
                self.active.insert(*position);
                let cached = self.partitions.get_mut(position).expect("each position has a partition");
                cached.requested = RequestedPartition { topic: cached.requested.topic.clone(), ..requested.clone() }
            }
            None => self.add(Cached { requested: requested.clone(), high_watermark: -1, log_start_offset: -1 }),
        }
    }

    fn add(&mut self, cached: Cached) {
        if let Some(old) = self.positions.insert(cached.requested.key(), self.next_position) {
            self.partitions.remove(&old);
            self.active.remove(&old);
        }
        self.active.insert(self.next_position);
        self.partitions.insert(self.next_position, cached);
        self.next_position += 1;
    }

    fn remove_partition(&mut self, key: &Key) {
        if let Some(position) = self.positions.remove(key) {
            self.partitions.remove(&position);
            self.active.remove(&position);
        }
    }

    /// Returns the context of a fetch that reads the partitions that are not idle.
    fn context(&mut self, id: i32, name_of: &dyn Fn(Uuid) -> Option<Arc<str>>) -> FetchContext {
        let positions: Vec<u64> = self.active.iter().copied().collect();
        let requested = positions.iter().map(|position| {
            let requested = &mut self.partitions.get_mut(position).expect("each position has a partition").requested;
            // The topic may be so new that this broker did not have it at the first request.
            requested.topic.name = requested.topic.name.take().or_else(|| name_of(requested.topic.id));
            requested.clone()
        });
        let requested = requested.collect();
        let has_idle = positions.len() < self.partitions.len();
        FetchContext::Incremental { session: id, epoch: self.epoch, requested, positions, has_idle }
    }

    /// The position of a partition that was requested by topic id.
    fn position(&self, id: PartitionId) -> Option<u64> {
        self.positions.get(&(id.topic, None, id.partition)).copied()
    }

    /// Stores the new states of the partitions at `positions`, and removes the results that the response does not need.
    /// The positions are still valid, because a later request would have changed the epoch.
    fn finish<A>(&mut self, positions: &[u64], results: &mut Vec<A>, state_of: impl Fn(&A) -> PartitionState) {
        let mut positions = positions.iter();
        let mut with_records = Vec::new();
        results.retain(|result| {
            let position = positions.next().expect("each partition has one result");
            let cached = self.partitions.get_mut(position).expect("each position has a partition");
            let state = state_of(result);
            let stays_last = with_records.is_empty() && position + 1 == self.next_position;
            if state.has_records && !stays_last {
                with_records.push(*position);
            }
            cached.update(state)
        });
        for position in with_records {
            if let Some(cached) = self.partitions.remove(&position) {
                self.add(cached);
            }
        }
    }
}

impl Cached {
    /// Stores the new state of the partition. Returns whether the response must include the partition.
    fn update(&mut self, state: PartitionState) -> bool {
        let is_changed = self.high_watermark != state.high_watermark
            || self.log_start_offset != state.log_start_offset
            || state.has_records
            || state.is_required;
        self.log_start_offset = state.log_start_offset;
        // The first response after an error includes the partition even if nothing else changed.
        self.high_watermark = if state.is_error { -1 } else { state.high_watermark };
        is_changed
    }
}

fn requested_partitions(
    request: &FetchRequest,
    uses_topic_ids: bool,
    name_of: &dyn Fn(Uuid) -> Option<Arc<str>>,
) -> Vec<RequestedPartition> {
    let mut requested = Vec::new();
    for topic in &request.topics {
        let id = Uuid(topic.topic_id.to_bytes());
        let name = if uses_topic_ids { name_of(id) } else { Some(Arc::from(topic.topic.as_str())) };
        requested.extend(topic.partitions.iter().map(|partition| RequestedPartition {
            topic: RequestedTopic { id, name: name.clone() },
            partition: partition.partition,
            fetch_offset: partition.fetch_offset,
            current_leader_epoch: partition.current_leader_epoch,
            last_fetched_epoch: partition.last_fetched_epoch,
            log_start_offset: partition.log_start_offset,
            max_bytes: partition.partition_max_bytes,
            next_kept_offset: next_kept_offset::decode(&partition.unknown_tagged_fields),
        }));
    }
    requested
}

/// Epochs wrap around to 1, because 0 opens a session.
fn next_epoch(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::to_wire;
    use shore_wire::messages::StrBytes;
    use shore_wire::messages::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};

    const V12: i16 = 12;

    fn sessions(slots: usize) -> FetchSessions {
        FetchSessions::new(slots, Random::stream(1, "fetch sessions"))
    }

    /// Returns a request for partitions of the topic `t`, each with an offset, that removes others from the session.
    fn request(session: i32, epoch: i32, partitions: &[(i32, i64)], forgotten: &[i32]) -> FetchRequest {
        let mut request = FetchRequest::default();
        request.replica_id = -1;
        request.session_id = session;
        request.session_epoch = epoch;
        if !partitions.is_empty() {
            let mut topic = FetchTopic::default();
            topic.topic = "t".into();
            for &(index, offset) in partitions {
                let mut partition = FetchPartition::default();
                partition.partition = index;
                partition.fetch_offset = offset;
                topic.partitions.push(partition);
            }
            request.topics.push(topic);
        }
        if !forgotten.is_empty() {
            let mut topic = ForgottenTopic::default();
            topic.topic = "t".into();
            topic.partitions = forgotten.to_vec();
            request.forgotten_topics_data.push(topic);
        }
        request
    }

    /// Finishes a fetch. `state_of` gives the high watermark of each partition and whether it has records. Returns the
    /// head of the response and its partitions.
    fn finish_fetch(
        sessions: &mut FetchSessions,
        context: &FetchContext,
        state_of: impl Fn(i32) -> (i64, bool),
    ) -> (ResponseHead, Vec<i32>) {
        let mut returned: Vec<i32> = context.requested().iter().map(|requested| requested.partition).collect();
        let head = sessions.finish(Instant::ZERO, context, &mut returned, |&partition| {
            let (high_watermark, has_records) = state_of(partition);
            PartitionState { high_watermark, log_start_offset: 0, has_records, is_required: false, is_error: false }
        });
        (head, returned)
    }

    fn open(sessions: &mut FetchSessions, partitions: &[(i32, i64)]) -> i32 {
        let context = sessions.begin(Instant::ZERO, &request(0, 0, partitions, &[]), V12, &|_| None);
        finish_fetch(sessions, &context, |_| (0, false)).0.session_id
    }

    fn partitions(context: &FetchContext) -> Vec<(i32, i64)> {
        context.requested().iter().map(|requested| (requested.partition, requested.fetch_offset)).collect()
    }

    #[test]
    fn a_full_fetch_opens_a_session_and_returns_all_partitions() {
        let mut sessions = sessions(10);
        let context = sessions.begin(Instant::ZERO, &request(0, 0, &[(0, 5), (1, 6)], &[]), V12, &|_| None);
        let (head, returned) = finish_fetch(&mut sessions, &context, |_| (9, false));
        assert_ne!(head.session_id, 0);
        assert_eq!(returned, [0, 1]);
        assert_eq!(sessions.len(), 1);
    }

    #[test]
    fn the_final_epoch_closes_a_session_and_opens_none() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0)]);
        let context = sessions.begin(Instant::ZERO, &request(id, -1, &[(0, 5)], &[]), V12, &|_| None);
        assert_eq!(finish_fetch(&mut sessions, &context, |_| (9, false)).0.session_id, 0);
        assert_eq!(sessions.len(), 0);
    }

    #[test]
    fn an_incremental_fetch_reads_all_partitions_and_returns_only_changes() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0), (1, 0), (2, 0)]);
        let context = sessions.begin(Instant::ZERO, &request(id, 1, &[(1, 7)], &[]), V12, &|_| None);
        assert_eq!(partitions(&context), [(0, 0), (1, 7), (2, 0)]);
        let (head, returned) = finish_fetch(&mut sessions, &context, |partition| (i64::from(partition == 2), false));
        assert_eq!((head.session_id, returned), (id, vec![2]));
    }

    #[test]
    fn a_followers_fetch_reads_only_partitions_that_are_not_idle() {
        let mut sessions = sessions(10);
        let topic = Uuid([7; 16]);
        let fetch = |sessions: &mut FetchSessions, id, epoch, changed: &[(i32, i64)]| {
            let mut request = request(id, epoch, changed, &[]);
            request.replica_id = 2;
            for requested in &mut request.topics {
                requested.topic_id = to_wire(topic);
            }
            let context = sessions.begin(Instant::ZERO, &request, FIRST_VERSION_WITH_TOPIC_IDS, &|_| None);
            (finish_fetch(sessions, &context, |_| (0, false)).0.session_id, partitions(&context))
        };
        let (id, _) = fetch(&mut sessions, 0, 0, &[(0, 0), (1, 0), (2, 0)]);
        for partition in 0..3 {
            sessions.update_idle(PartitionId { topic, partition }, |_| true);
        }
        assert_eq!(fetch(&mut sessions, id, 1, &[]).1, []);
        sessions.update_idle(PartitionId { topic, partition: 2 }, |_| false);
        assert_eq!(fetch(&mut sessions, id, 2, &[(0, 5)]).1, [(0, 5), (2, 0)]);
    }

    #[test]
    fn a_partition_that_returned_records_moves_to_the_end() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0), (1, 0), (2, 0)]);
        let context = sessions.begin(Instant::ZERO, &request(id, 1, &[], &[]), V12, &|_| None);
        finish_fetch(&mut sessions, &context, |partition| (0, partition == 0));
        let context = sessions.begin(Instant::ZERO, &request(id, 2, &[], &[]), V12, &|_| None);
        assert_eq!(partitions(&context), [(1, 0), (2, 0), (0, 0)]);
    }

    #[test]
    fn a_topic_that_is_unknown_at_first_gets_its_name_later() {
        let mut sessions = sessions(10);
        let mut by_id = request(0, 0, &[(0, 0)], &[]);
        by_id.topics[0].topic = StrBytes::default();
        by_id.topics[0].topic_id = to_wire(Uuid([7; 16]));
        let context = sessions.begin(Instant::ZERO, &by_id, FIRST_VERSION_WITH_TOPIC_IDS, &|_| None);
        assert_eq!(context.requested()[0].topic.name, None);
        let id = finish_fetch(&mut sessions, &context, |_| (0, false)).0.session_id;
        for (epoch, name) in [(1, "t"), (2, "renamed")] {
            let later = request(id, epoch, &[], &[]);
            let context =
                sessions.begin(Instant::ZERO, &later, FIRST_VERSION_WITH_TOPIC_IDS, &|_| Some(Arc::from(name)));
            assert_eq!(context.requested()[0].topic.name.as_deref(), Some("t"));
        }
    }

    #[test]
    fn the_first_response_after_an_error_includes_the_partition() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0)]);
        for (epoch, is_error, returned) in [(1, true, 1), (2, false, 1), (3, false, 0)] {
            let context = sessions.begin(Instant::ZERO, &request(id, epoch, &[], &[]), V12, &|_| None);
            let mut results = vec![()];
            sessions.finish(Instant::ZERO, &context, &mut results, |()| PartitionState {
                high_watermark: 0,
                log_start_offset: 0,
                has_records: false,
                is_required: is_error,
                is_error,
            });
            assert_eq!(results.len(), returned, "epoch {epoch}");
        }
    }

    #[test]
    fn removing_the_last_partition_closes_the_session() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0), (1, 0)]);
        let context = sessions.begin(Instant::ZERO, &request(id, 1, &[], &[0]), V12, &|_| None);
        assert_eq!(partitions(&context), [(1, 0)]);
        let context = sessions.begin(Instant::ZERO, &request(id, 2, &[], &[1]), V12, &|_| None);
        assert_eq!(context, FetchContext::Sessionless { requested: vec![] });
        assert_eq!(sessions.len(), 0);
    }

    #[test]
    fn wrong_session_ids_and_epochs_are_rejected() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0)]);
        let cases = [
            (id.wrapping_add(1), 1, V12, ErrorCode::FetchSessionIdNotFound),
            (0, 1, V12, ErrorCode::FetchSessionIdNotFound),
            (id, 2, V12, ErrorCode::InvalidFetchSessionEpoch),
            (id, -2, V12, ErrorCode::InvalidFetchSessionEpoch),
            (id, 1, 13, ErrorCode::FetchSessionTopicIdError),
        ];
        for (session, epoch, version, error) in cases {
            let context = sessions.begin(Instant::ZERO, &request(session, epoch, &[], &[]), version, &|_| None);
            assert_eq!(context, FetchContext::Refused(error), "session {session} epoch {epoch} v{version}");
        }
    }

    #[test]
    fn a_response_fails_if_a_later_request_used_the_session() {
        let mut sessions = sessions(10);
        let id = open(&mut sessions, &[(0, 0)]);
        let first = sessions.begin(Instant::ZERO, &request(id, 1, &[], &[]), V12, &|_| None);
        sessions.begin(Instant::ZERO, &request(id, 2, &[], &[]), V12, &|_| None);
        let (head, returned) = finish_fetch(&mut sessions, &first, |_| (9, true));
        assert_eq!((head.error, returned), (ErrorCode::InvalidFetchSessionEpoch, vec![]));
    }

    #[test]
    fn epochs_wrap_around_to_one() {
        assert_eq!([next_epoch(0), next_epoch(i32::MAX)], [1, 1]);
    }

    #[test]
    fn a_full_cache_evicts_only_stale_or_lower_priority_sessions() {
        let young = Instant::from_millis(1_000);
        let old = Instant::from_millis(121_000);
        // Time of the new session, whether it is a follower's, its number of partitions, whether it is opened.
        let cases = [(young, false, 9, false), (young, true, 1, true), (old, false, 1, true)];
        for (now, from_follower, size, is_opened) in cases {
            let mut sessions = sessions(1);
            open(&mut sessions, &[(0, 0), (1, 0)]);
            let requested = [(0..size).map(|partition| (partition, 0)).collect::<Vec<_>>()];
            let mut request = request(0, 0, &requested[0], &[]);
            request.replica_id = if from_follower { 2 } else { -1 };
            let context = sessions.begin(now, &request, V12, &|_| None);
            let mut results = vec![(); size as usize];
            let head = sessions.finish(now, &context, &mut results, |()| PartitionState {
                high_watermark: 0,
                log_start_offset: 0,
                has_records: false,
                is_required: false,
                is_error: false,
            });
            assert_eq!(head.session_id != 0, is_opened, "at {now}, follower {from_follower}, {size} partitions");
            assert_eq!(sessions.len(), 1);
        }
    }

    #[test]
    fn without_slots_there_are_no_sessions() {
        let mut sessions = sessions(0);
        assert_eq!(open(&mut sessions, &[(0, 0)]), 0);
    }
}
