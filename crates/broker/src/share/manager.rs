//! Serves ShareFetch and ShareAcknowledge for the partitions that this broker leads.
//!
//! A *share session* belongs to one member and one connection. It has the partitions that the member fetches, and an
//! epoch that counts its requests. When it ends, the member's records are released.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant};
use shore_wire::error::ErrorCode;
use shore_wire::frame::Frame;

use super::acquire::Demand;
use super::config::ShareConfig;
use super::event::{Change, SharePartitionView};
use super::fetch::Blocked;
use super::partition::SharePartition;
use super::window::{Acknowledgement, Holder, Span};
use crate::env::{Env, LoadFor, Timer};
use crate::protocol::ResponseError;
use crate::quota::ClientQuota;
use crate::replica::{Partition, PartitionId};
use crate::replica_manager::{ReplicaManager, Replicas};
use crate::request::{RequestContext, RequestId};
use crate::security::authorizer::{Access, Operation, Resource};
use crate::share_state::{StateResults, share_key};

const OPENING_EPOCH: i32 = 0;
const CLOSING_EPOCH: i32 = -1;
/// A session keeps partitions that this broker does not know yet, unless it has more than this many.
const MAX_UNCHECKED_PARTITIONS: usize = 10_000;
/// How long a request waits for its acknowledgements to be stored. Less than the request timeout of clients.
const ACKNOWLEDGEMENT_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Default)]
pub struct ShareManager {
    /// By group and member id. Invariant: no group is empty.
    sessions: BTreeMap<Arc<str>, BTreeMap<Arc<str>, Session>>,
    partitions: BTreeMap<(PartitionId, Arc<str>), SharePartition>,
    parked: BTreeMap<RequestId, Box<Parked>>,
    /// The requests and groups whose partitions have changed, until [`Self::retry_woken`].
    woken_requests: BTreeSet<RequestId>,
    woken_groups: BTreeSet<Arc<str>>,
    last_ticket: u64,
}

#[derive(Clone)]
struct Session {
    conn: ConnId,
    next_epoch: i32,
    /// Only the newest request of a session may acquire records.
    last_request: RequestId,
    /// The partitions, each with whether the next response must list it even without records.
    partitions: BTreeMap<PartitionId, bool>,
}

/// A ShareFetch or ShareAcknowledge request.
#[derive(Clone)]
pub struct ShareRequest {
    pub ctx: RequestContext,
    pub group: Arc<str>,
    pub holder: Arc<Holder>,
    pub session_epoch: i32,
    /// The partitions that the request lists. An error means that the acknowledgements are malformed.
    pub acknowledgements: BTreeMap<PartitionId, Result<Vec<Acknowledgement>, ErrorCode>>,
    pub fetch: Option<FetchOptions>,
    pub encode_response: fn(&Env, &ShareRequest, ShareResults) -> Frame,
}

#[derive(Clone)]
pub struct FetchOptions {
    pub demand: Demand,
    pub min_bytes: usize,
    pub max_bytes: usize,
    pub deadline: Instant,
    pub forgotten: Vec<PartitionId>,
    pub(crate) quota: Option<ClientQuota>,
}

pub type ShareResults = BTreeMap<PartitionId, PartitionResult>;

#[derive(Clone, Default)]
pub struct PartitionResult {
    pub acknowledgement_error: Option<ResponseError>,
    pub fetch_error: Option<ResponseError>,
    pub acquired: Vec<Span>,
    pub records: Bytes,
}

#[derive(Clone)]
struct Parked {
    request: ShareRequest,
    results: ShareResults,
    /// The partitions whose acknowledgements are not stored yet, with their [`SharePartition::write_goal`].
    unstored: BTreeMap<PartitionId, u64>,
    /// The partitions to read. Empty once the fetch is done.
    unfetched: Vec<PartitionId>,
    is_loading: bool,
    timer: Instant,
}

impl ShareManager {
    /// Responds now or later, unless the whole request fails.
    pub fn serve(
        &mut self,
        env: &mut Env,
        manager: &mut ReplicaManager,
        access: &mut Access,
        request: ShareRequest,
    ) -> Result<(), ErrorCode> {
        let unfetched = self.update_session(env, &request)?;
        if request.session_epoch == OPENING_EPOCH {
            self.reload(env, &request.group);
        }
        let results = ShareResults::new();
        let mut parked =
            Parked { request, results, unstored: BTreeMap::new(), unfetched, is_loading: false, timer: env.now };
        parked.authorize_fetch(env, access);
        self.acknowledge(env, access, &mut parked);
        let group = parked.request.group.clone();
        let closing = (parked.request.session_epoch == CLOSING_EPOCH).then(|| parked.request.holder.member_id.clone());
        self.advance(env, manager, Box::new(parked));
        if let Some(member) = closing {
            self.close_session(env, &group, &member);
        }
        Ok(())
    }

    /// Returns the partitions to fetch. Each request begins with another one, so that none starves.
    fn update_session(&mut self, env: &Env, request: &ShareRequest) -> Result<Vec<PartitionId>, ErrorCode> {
        let epoch = request.session_epoch;
        if epoch == OPENING_EPOCH {
            self.open_session(env, request)?;
        }
        let session = self.session_mut(request).ok_or(ErrorCode::ShareSessionNotFound)?;
        if epoch == CLOSING_EPOCH {
            return Ok(Vec::new());
        }
        if epoch != session.next_epoch {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        session.next_epoch = epoch.checked_add(1).unwrap_or(1);
        session.last_request = request.ctx.id;
        let Some(fetch) = &request.fetch else { return Ok(Vec::new()) };
        for id in request.acknowledgements.keys() {
            session.partitions.entry(*id).or_insert(true);
        }
        for id in fetch.forgotten.iter().filter(|_| epoch != OPENING_EPOCH) {
            session.partitions.remove(id);
        }
        if session.partitions.len() > MAX_UNCHECKED_PARTITIONS {
            session.partitions.retain(|id, _| env.metadata.partition(id.topic, id.partition).is_some());
        }
        let wants_records = fetch.demand.max_records > 0 && fetch.max_bytes > 0;
        let mut ids: Vec<_> = session.partitions.keys().copied().filter(|_| wants_records).collect();
        let first = epoch as usize % ids.len().max(1);
        ids.rotate_left(first);
        Ok(ids)
    }

    fn open_session(&mut self, env: &Env, request: &ShareRequest) -> Result<(), ErrorCode> {
        if request.fetch.is_none() {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        if request.has_acknowledgements() {
            return Err(ErrorCode::InvalidRequest);
        }
        let count: usize = self.sessions.values().map(BTreeMap::len).sum();
        if self.session_mut(request).is_none() && count as i64 >= env.settings.long("group.share.max.share.sessions") {
            return Err(ErrorCode::ShareSessionLimitReached);
        }
        let RequestContext { conn, id, .. } = request.ctx;
        let session = Session { conn, next_epoch: OPENING_EPOCH, last_request: id, partitions: BTreeMap::new() };
        self.sessions.entry(request.group.clone()).or_default().insert(request.holder.member_id.clone(), session);
        Ok(())
    }

    fn session_mut(&mut self, request: &ShareRequest) -> Option<&mut Session> {
        self.sessions.get_mut(&request.group)?.get_mut(&request.holder.member_id)
    }

    fn close_session(&mut self, env: &mut Env, group: &Arc<str>, member: &str) {
        let Some(sessions) = self.sessions.get_mut(group) else { return };
        sessions.remove(member);
        if sessions.is_empty() {
            self.sessions.remove(group);
        }
        let config = ShareConfig::of(env, group);
        for partition in self.partitions.values_mut().filter(|partition| partition.group == *group) {
            if let Some(window) = &mut partition.window {
                window.unlock(Change::Abandoned, &config, env.now, |span| span.is_held_by(member));
                partition.publish(env);
            }
        }
        self.unload_if_unused(group);
    }

    /// An admin client can reset the state of a group without members, so the next session must load it again.
    fn unload_if_unused(&mut self, group: &Arc<str>) {
        if !self.sessions.contains_key(group) {
            self.partitions.retain(|_, partition| partition.group != *group || !partition.is_idle());
        }
    }

    /// The session of a former member can outlast a reset or the deletion of its group, and keeps the old state loaded.
    /// So each new session reloads the partitions that have no locks and no pending writes.
    fn reload(&mut self, env: &mut Env, group: &Arc<str>) {
        let loaded = self.partitions.values_mut().filter(|it| it.group == *group && it.window.is_some());
        for old in loaded.filter(|partition| partition.is_stored()) {
            self.last_ticket += 1;
            let mut new = SharePartition::load(env, group.clone(), old.id, old.leader_epoch, self.last_ticket);
            new.waiters = std::mem::take(&mut old.waiters);
            new.finished_writes = old.finished_writes;
            *old = new;
        }
    }

    fn acknowledge(&mut self, env: &mut Env, access: &mut Access, parked: &mut Parked) {
        let request = &parked.request;
        if !request.has_acknowledgements() {
            return;
        }
        let config = ShareConfig::of(env, &request.group);
        for (&id, acknowledgements) in &request.acknowledgements {
            let partition = self.partitions.get_mut(&(id, request.group.clone()));
            let result = match (acknowledgements, partition) {
                _ if !env.metadata.topics.contains_key(&id.topic) => Err(ErrorCode::UnknownTopicId.into()),
                (Err(error), _) => Err((*error).into()),
                _ if check_topic(env, access, id).is_err() => Err(ErrorCode::TopicAuthorizationFailed.into()),
                _ if env.metadata.partition(id.topic, id.partition).is_none() => {
                    Err(ErrorCode::UnknownTopicOrPartition.into())
                }
                (Ok(acknowledgements), _) if acknowledgements.is_empty() => Ok(()),
                (Ok(_), None) => Err(ResponseError::described(ErrorCode::UnknownTopicOrPartition)),
                (Ok(acknowledgements), Some(partition)) => {
                    let result = match &mut partition.window {
                        Some(window) => {
                            window.acknowledge(&request.holder.member_id, acknowledgements, &config, env.now)
                        }
                        None => Err(ErrorCode::InvalidRecordState.into()),
                    };
                    partition.publish(env);
                    if result.is_ok() {
                        parked.unstored.insert(id, partition.write_goal());
                    }
                    result
                }
            };
            parked.results.entry(id).or_default().acknowledgement_error = result.err();
        }
    }

    /// Responds to a request if its fetch is done and its acknowledgements are stored. Otherwise parks it.
    fn advance(&mut self, env: &mut Env, manager: &mut ReplicaManager, mut parked: Box<Parked>) {
        let request = parked.request.ctx.id;
        if self.session_mut(&parked.request).is_none_or(|session| session.last_request != request) {
            parked.unfetched.clear();
        }
        if !parked.unfetched.is_empty() && !parked.is_loading {
            self.try_fetch(env, manager, &mut parked);
        }
        let group = parked.request.group.clone();
        let write_deadline = parked.request.ctx.received_at + ACKNOWLEDGEMENT_TIMEOUT;
        parked.unstored.retain(|id, goal| self.partitions[&(*id, group.clone())].finished_writes < *goal);
        if env.now >= write_deadline {
            for id in std::mem::take(&mut parked.unstored).into_keys() {
                parked.results.entry(id).or_default().acknowledgement_error = Some(ErrorCode::RequestTimedOut.into());
            }
        }
        if parked.unfetched.is_empty() && parked.unstored.is_empty() {
            let frame = (parked.request.encode_response)(env, &parked.request, parked.results);
            if let Some(FetchOptions { quota: Some(quota), .. }) = &parked.request.fetch
                && parked.request.ctx.throttle_ms == 0
            {
                env.record_bytes(quota, frame.len());
            }
            return env.respond(request, frame);
        }
        for id in parked.unfetched.iter().chain(parked.unstored.keys()) {
            if let Some(partition) = self.partitions.get_mut(&(*id, group.clone())) {
                partition.waiters.insert(request);
            }
        }
        let deadlines = parked.request.fetch.iter().map(|fetch| fetch.deadline).chain([write_deadline]);
        // After both deadlines, the request only waits for its load.
        if let Some(deadline) = deadlines.filter(|deadline| *deadline > env.now).min() {
            parked.timer = deadline;
            env.set_timer(deadline, Timer::Request(request));
        }
        self.parked.insert(request, parked);
    }

    fn try_fetch(&mut self, env: &mut Env, manager: &mut ReplicaManager, parked: &mut Parked) {
        let Parked { request, results, unfetched, is_loading, .. } = parked;
        let Some(fetch) = &request.fetch else { return };
        let config = ShareConfig::of(env, &request.group);
        let is_due = env.now >= fetch.deadline;
        let mut demand = fetch.demand;
        let mut bytes = 0;
        let mut readables = Vec::new();
        let mut has_records = false;
        let has_error = |results: &ShareResults, id| results.get(&id).is_some_and(|it| it.fetch_error.is_some());
        for &id in unfetched.iter() {
            if demand.max_records <= 0 || has_error(results, id) {
                continue;
            }
            let read = self.open(env, &mut manager.replicas, &request.group, id).and_then(|(partition, replica)| {
                let max_bytes = fetch.max_bytes.saturating_sub(bytes);
                let read = partition.read(env, replica, &config, demand.max_records, max_bytes, bytes == 0);
                partition.publish(env);
                read
            });
            match read {
                Ok(None) => {}
                Ok(Some(readable)) => {
                    bytes += readable.bytes.len();
                    let is_enough = is_due || has_records || readable.has_more || bytes >= fetch.min_bytes;
                    readables.push((id, readable));
                    for (id, readable) in readables.extract_if(.., |_| is_enough) {
                        let partition = self.partitions.get_mut(&(id, request.group.clone())).expect("it was opened");
                        let acquired = partition.acquire(env, &request.holder, &readable, demand, &config);
                        let Some((acquired, records)) = acquired else { continue };
                        demand.max_records -= acquired.iter().map(Span::count).sum::<i64>();
                        let result = results.entry(id).or_default();
                        result.acquired = acquired;
                        result.records = records;
                        has_records = true;
                    }
                }
                Err(Blocked::Load(_)) if has_records => {}
                Err(Blocked::Load(reads)) => {
                    *is_loading = true;
                    let ranges = reads.iter().map(|range| (id, range.clone())).collect();
                    return manager.load(env, LoadFor::Request { request: request.ctx.id, ranges }, reads);
                }
                Err(Blocked::Error(error)) => results.entry(id).or_default().fetch_error = Some(error.into()),
                Err(Blocked::Damage { offset }) => {
                    let error = manager.handle_corrupt_read(env, id, offset);
                    results.entry(id).or_default().fetch_error = Some(error.into());
                }
            }
        }
        if has_records || is_due || unfetched.iter().all(|id| has_error(results, *id)) {
            unfetched.clear();
            let lists_idle_partitions = has_records || request.session_epoch == OPENING_EPOCH;
            let session = self.session_mut(request).expect("the request belongs to a session");
            for (&id, must_list) in &mut session.partitions {
                if std::mem::replace(must_list, has_error(results, id)) && lists_idle_partitions {
                    results.entry(id).or_default();
                }
            }
        }
    }

    /// A partition that this broker leads. Its first use starts to load its state.
    fn open<'a>(
        &mut self,
        env: &mut Env,
        replicas: &'a mut Replicas,
        group: &Arc<str>,
        id: PartitionId,
    ) -> Result<(&mut SharePartition, &'a Partition), Blocked> {
        if !env.metadata.topics.contains_key(&id.topic) {
            return Err(Blocked::Error(ErrorCode::UnknownTopicId));
        }
        if replicas.get(id).is_some_and(|replica| !replica.has_share_groups) {
            replicas.get_mut_in_memory(id).expect("it exists").has_share_groups = true;
        }
        let replica = replicas.leader_partition(env, id).map_err(Blocked::Error)?;
        replica.leadership().ok_or(Blocked::Error(ErrorCode::NotLeaderOrFollower))?;
        let partition = self.partitions.entry((id, group.clone())).or_insert_with(|| {
            self.last_ticket += 1;
            SharePartition::load(env, group.clone(), id, replica.leader_epoch, self.last_ticket)
        });
        Ok((partition, replica))
    }

    fn unpark(&mut self, env: &mut Env, request: RequestId) -> Option<Box<Parked>> {
        let parked = self.parked.remove(&request)?;
        env.cancel_timer(parked.timer, Timer::Request(request));
        for id in parked.unfetched.iter().chain(parked.unstored.keys()) {
            if let Some(partition) = self.partitions.get_mut(&(*id, parked.request.group.clone())) {
                partition.waiters.remove(&request);
            }
        }
        Some(parked)
    }

    /// Continues a parked ShareFetch or ShareAcknowledge request. Ignores other requests.
    pub fn retry(&mut self, env: &mut Env, manager: &mut ReplicaManager, request: RequestId) {
        if let Some(mut parked) = self.unpark(env, request) {
            parked.authorize_fetch(env, &mut env.access(&parked.request.ctx));
            let group = parked.request.group.clone();
            self.advance(env, manager, parked);
            self.unload_if_unused(&group);
        }
    }

    /// Continues a request after the store has loaded its records, or has failed to load those of a partition.
    pub fn handle_load(
        &mut self,
        env: &mut Env,
        manager: &mut ReplicaManager,
        request: RequestId,
        failed: Option<PartitionId>,
    ) {
        let Some(parked) = self.parked.get_mut(&request) else { return };
        parked.is_loading = false;
        if let Some(id) = failed {
            parked.results.entry(id).or_default().fetch_error = Some(ErrorCode::KafkaStorageError.into());
        }
        self.retry(env, manager, request);
    }

    pub fn is_loading(&self, request: RequestId) -> bool {
        self.parked.get(&request).is_some_and(|parked| parked.is_loading)
    }

    /// Wakes the fetches that wait for a partition.
    pub fn handle_new_records(&mut self, id: PartitionId) {
        let waiters: Vec<_> = self.groups_of(id).flat_map(|partition| partition.waiters.iter().copied()).collect();
        self.woken_requests.extend(waiters);
    }

    /// Continues the woken requests, oldest first. A retry visits all partitions of its request, so it runs once for all
    /// that have changed together.
    pub fn retry_woken(&mut self, env: &mut Env, manager: &mut ReplicaManager) {
        while let Some(request) = self.woken_requests.pop_first() {
            self.retry(env, manager, request);
        }
        while let Some(group) = self.woken_groups.pop_first() {
            self.unload_if_unused(&group);
        }
    }

    pub fn expire_locks(&mut self, env: &mut Env, id: PartitionId, ticket: u64) {
        let Some(partition) = self.groups_of(id).find(|partition| partition.ticket == ticket) else { return };
        let Some(window) = &mut partition.window else { return };
        let config = ShareConfig::of(env, &partition.group);
        window.unlock(Change::Expired, &config, env.now, |span| span.lock_end() <= Some(env.now));
        partition.publish(env);
    }

    /// Handles the result of a partition's request to its share coordinator.
    pub fn finish_job(&mut self, env: &mut Env, manager: &mut ReplicaManager, ticket: u64, mut results: StateResults) {
        let Some((id, result)) = results.pop_first() else { return };
        let Some(partition) = self.groups_of(id).find(|partition| partition.ticket == ticket) else { return };
        let group = partition.group.clone();
        let waiters = partition.waiters.clone();
        let was_loading = partition.state_epoch.is_none();
        match partition.handle_result(env, result) {
            Ok(()) if was_loading => partition.warn_if_past_log(env, &manager.replicas),
            Ok(()) => {}
            Err(error) => self.unload(env, id, &group, &error),
        }
        for request in waiters {
            // As in Kafka, a fetch responds with the first partition that becomes ready. The others share one retry.
            if self.woken_requests.insert(request) {
                self.retry(env, manager, request);
            }
        }
        self.woken_groups.insert(group);
    }

    /// Drops the partitions whose leader epoch has ended. Another leader may have changed their state.
    pub fn handle_metadata(&mut self, env: &mut Env, manager: &mut ReplicaManager) {
        let mut ended = Vec::new();
        let mut waiters = BTreeSet::new();
        for ((id, group), partition) in &self.partitions {
            let error = match manager.replicas.leader_partition(env, *id) {
                Ok(replica) if replica.leader_epoch == partition.leader_epoch => continue,
                Ok(_) => ErrorCode::NotLeaderOrFollower,
                Err(error) => error,
            };
            ended.push((*id, group.clone(), error));
            waiters.extend(&partition.waiters);
        }
        for (id, group, error) in ended {
            self.unload(env, id, &group, &error.into());
        }
        for request in waiters {
            self.retry(env, manager, request);
        }
    }

    /// Drops a partition, and gives its waiters the error. The caller must retry them.
    fn unload(&mut self, env: &mut Env, id: PartitionId, group: &Arc<str>, error: &ResponseError) {
        let Some(mut partition) = self.partitions.remove(&(id, group.clone())) else { return };
        partition.set_timer(env, None);
        for request in partition.waiters {
            let Some(parked) = self.parked.get_mut(&request) else { continue };
            let result = parked.results.entry(id).or_default();
            if parked.unstored.remove(&id).is_some() {
                result.acknowledgement_error = Some(error.clone());
            }
            if parked.unfetched.contains(&id) {
                result.fetch_error = Some(error.clone());
            }
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, env: &mut Env, request: RequestId) {
        self.unpark(env, request);
    }

    /// Ends the sessions of a closed connection.
    pub fn drop_connection(&mut self, env: &mut Env, conn: ConnId) {
        let mut closed = Vec::new();
        for (group, sessions) in &self.sessions {
            let own = sessions.iter().filter(|(_, session)| session.conn == conn);
            closed.extend(own.map(|(member, _)| (group.clone(), member.clone())));
        }
        for (group, member) in closed {
            self.close_session(env, &group, &member);
        }
    }

    pub fn view(&self, env: &Env) -> impl Iterator<Item = SharePartitionView> {
        self.partitions.iter().filter_map(|((id, group), partition)| {
            partition.window.clone()?.view(env, &share_key(group, *id), partition.leader_epoch, false)
        })
    }

    fn groups_of(&mut self, id: PartitionId) -> impl Iterator<Item = &mut SharePartition> {
        let partitions = self.partitions.range_mut((id, Arc::default())..).map(|(_, partition)| partition);
        partitions.take_while(move |partition| partition.id == id)
    }
}

impl Parked {
    /// Runs before each read, so a revoked permission also stops a fetch that waits, and the partitions of a session.
    fn authorize_fetch(&mut self, env: &Env, access: &mut Access) {
        if access.is_unchecked() {
            return;
        }
        // Only a whole response can have this error, so the member gets it with its next request.
        if !access.allows(Operation::Read, Resource::group(&self.request.group)) {
            self.unfetched.clear();
        }
        for &id in &self.unfetched {
            if let Err(error) = check_topic(env, access, id) {
                self.results.entry(id).or_default().fetch_error = Some(error.into());
            }
        }
    }
}

/// Checks that the client may read a partition. An unknown topic fails later.
fn check_topic(env: &Env, access: &mut Access, id: PartitionId) -> Result<(), ErrorCode> {
    let Some(topic) = env.metadata.topics.get(&id.topic) else { return Ok(()) };
    access.check(Operation::Read, Resource::topic(&topic.name))
}

impl ShareRequest {
    fn has_acknowledgements(&self) -> bool {
        self.acknowledgements.values().any(|listed| !listed.as_ref().is_ok_and(Vec::is_empty))
    }
}
