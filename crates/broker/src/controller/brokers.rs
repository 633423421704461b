//! Brokers: registration, heartbeats, fencing and controlled shutdown.

use std::collections::BTreeSet;

use shore_base::{Collect, Instant, Uuid};
use shore_wire::error::ErrorCode;
use shore_wire::messages::broker_registration_request::Feature;
use shore_wire::messages::{
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest, BrokerRegistrationResponse,
    UnregisterBrokerRequest, UnregisterBrokerResponse,
};
use shore_wire::records::metadata::{
    BrokerRegistrationChangeRecord, EndPoint, MetadataRecord, PartitionRecord, RegisterBrokerRecord, SupportedFeature,
};

use super::batches::check_size;
use super::best_replica::{Candidate, LogEndReport, best_replica};
use super::partition_change::{Election, PartitionChange};
use super::{Controller, STORAGE_ERROR};
use crate::features::METADATA_VERSION;
use crate::image::{LOST_DIRECTORY, assigned_directory, is_reserved_directory};
use crate::log_ends::{self, LogEnds};
use crate::protocol::{from_wire, text};
use crate::replica::PartitionId;
use crate::reply::ReplyTo;

/// What the controller knows from the heartbeats of a broker. It is not replicated, so a new active controller starts
/// without it.
#[derive(Clone, Debug)]
pub(super) struct Session {
    last_contact: Instant,
    /// Whether this controller has received a heartbeat. If not, the session started when the controller became active.
    is_confirmed: bool,
    /// The last record of the metadata log that the broker has applied.
    metadata_offset: i64,
    /// During a controlled shutdown: the broker can stop once all others have applied the log up to this offset.
    shutdown_offset: Option<i64>,
    /// The log ends that the last heartbeat has reported. `None` if the broker sends no reports.
    log_ends: Option<LogEnds>,
}

impl Session {
    pub fn new(now: Instant) -> Self {
        Self {
            last_contact: now,
            is_confirmed: false,
            metadata_offset: -1,
            shutdown_offset: None,
            log_ends: Some(LogEnds::new()),
        }
    }
}

/// Fenced -> Unfenced -> ShuttingDown -> Stopped. Without leaderships, an unfenced broker can stop at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Fenced,
    Unfenced,
    /// Leadership moves to other brokers. The broker keeps serving its partitions until the others know the new
    /// leaders.
    ShuttingDown,
    /// The broker is fenced and can stop.
    Stopped,
}

/// An event that can change the leaders and in-sync replicas of a broker's partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    /// The broker can lead again. With `None`, no broker joins, and leaderless partitions elect among the active
    /// brokers.
    Joins(Option<i32>),
    /// A broker has reported the log ends of its leaderless partitions. Elections may have waited for this report.
    ReportsLogEnds,
    Leaves(i32),
    /// The broker was killed and may have lost records.
    LosesRecords(i32),
}

impl Controller {
    /// Registers a broker. The broker stays fenced until its image contains the registration.
    pub(super) fn register_broker(&mut self, to: ReplyTo, request: BrokerRegistrationRequest) {
        let mut response = BrokerRegistrationResponse::default();
        if let Some(error) = self.registration_error(&request) {
            response.error_code = error.code();
            response.broker_epoch = -1;
            return self.respond(to, &response);
        }
        let id = request.broker_id;
        let existing = self.image.brokers.get(&id);
        response.broker_epoch = match existing
            .filter(|existing| existing.incarnation_id == from_wire(request.incarnation_id))
        {
            Some(broker) => broker.epoch,
            None => {
                let is_clean = existing.is_some_and(|existing| existing.epoch == request.previous_broker_epoch);
                let change = if is_clean || !self.has_elr() { Change::Leaves(id) } else { Change::LosesRecords(id) };
                self.sessions.insert(id, Session::new(self.now));
                let mut records = self.leadership_records(change);
                // The broker's epoch is the offset of its registration record. That record comes last, so that the
                // broker has to register again if a failover loses some of the records.
                let epoch = self.end + records.len() as i64;
                records.push(MetadataRecord::RegisterBroker(registration(&request, epoch)));
                self.propose(&records);
                epoch
            }
        };
        let mut failed = response.clone();
        failed.error_code = STORAGE_ERROR.code();
        failed.broker_epoch = -1;
        self.respond_when_committed(to, &response, &failed);
    }

    fn registration_error(&self, request: &BrokerRegistrationRequest) -> Option<ErrorCode> {
        if Uuid::parse(&request.cluster_id) != Some(self.node.cluster_id) {
            return Some(ErrorCode::InconsistentClusterId);
        }
        let existing = self.image.brokers.get(&request.broker_id);
        if existing.is_some_and(|existing| existing.incarnation_id != from_wire(request.incarnation_id))
            && self.has_active_session(request.broker_id)
        {
            return Some(ErrorCode::DuplicateBrokerRegistration);
        }
        if request.is_migrating_zk_broker {
            return Some(ErrorCode::BrokerIdNotRegistered);
        }
        let has_metadata_version = request.features.iter().any(|feature| &*feature.name == METADATA_VERSION);
        if !self.has_valid_directories(request) || !has_metadata_version {
            return Some(ErrorCode::InvalidRegistration);
        }
        if let Err((error, _)) = check_size(&[MetadataRecord::RegisterBroker(registration(request, -1))]) {
            return Some(error);
        }
        (!self.supports_features(request)).then_some(ErrorCode::UnsupportedVersion)
    }

    /// A broker needs at least one directory, and each needs an id of its own.
    fn has_valid_directories(&self, request: &BrokerRegistrationRequest) -> bool {
        let others = self.image.brokers.iter().filter(|(id, _)| **id != request.broker_id);
        let mut used_ids: BTreeSet<Uuid> = others.flat_map(|(_, other)| other.log_dirs.iter().copied()).collect_set();
        let is_free = |id: Uuid| !is_reserved_directory(id) && used_ids.insert(id);
        !request.log_dirs.is_empty() && request.log_dirs.iter().copied().map(from_wire).all(is_free)
    }

    /// Whether a broker supports the cluster's level of each feature. A feature that the broker does not list counts as
    /// level 0.
    fn supports_features(&self, request: &BrokerRegistrationRequest) -> bool {
        let is_listed = |name: &str| request.features.iter().any(|feature| &*feature.name == name);
        let is_supported = |feature: &Feature| {
            (feature.min_supported_version..=feature.max_supported_version).contains(&self.image.feature(&feature.name))
        };
        request.features.iter().all(is_supported)
            && self.image.features.iter().all(|(name, &level)| level == 0 || is_listed(name))
    }

    /// Whether a broker with this id still sends heartbeats. In Apache Kafka, a session also counts if the broker has
    /// stopped cleanly or if this controller has received no heartbeat: the next process waits until it expires.
    fn has_active_session(&self, broker: i32) -> bool {
        let session = self.sessions.get(&broker).filter(|session| session.is_confirmed);
        session.is_some_and(|session| self.now < session.last_contact + self.session_timeout)
    }

    pub(super) fn broker_heartbeat(&mut self, to: ReplyTo, request: BrokerHeartbeatRequest) {
        let mut response = BrokerHeartbeatResponse::default();
        let id = request.broker_id;
        let now = self.now;
        let Some(broker) = self.image.brokers.get(&id).filter(|broker| broker.epoch == request.broker_epoch) else {
            response.error_code = ErrorCode::StaleBrokerEpoch.code();
            return self.respond(to, &response);
        };
        let epoch = broker.epoch;
        let is_fenced = broker.fenced;
        let session = self.sessions.entry(id).or_insert_with(|| Session::new(now));
        session.last_contact = now;
        session.is_confirmed = true;
        session.metadata_offset = request.current_metadata_offset;
        session.log_ends = log_ends::decode(&request.unknown_tagged_fields);
        let has_leaderless_replicas = session.log_ends.as_ref().is_some_and(|ends| !ends.is_empty());
        let state = match session.shutdown_offset {
            _ if is_fenced => State::Fenced,
            Some(_) => State::ShuttingDown,
            None => State::Unfenced,
        };
        let next = self.next_state(state, &request);
        if next != state {
            match next {
                State::Fenced | State::Stopped => self.fence(id, epoch),
                State::Unfenced => self.unfence(id, epoch),
                State::ShuttingDown => self.begin_shutdown(id, epoch),
            }
        } else if has_leaderless_replicas {
            self.propose(&self.leadership_records(Change::ReportsLogEnds));
        }
        if next == State::Stopped {
            // A restarted broker need not wait until the session expires.
            self.sessions.remove(&id);
        }
        response.is_caught_up = request.current_metadata_offset >= epoch;
        response.is_fenced = matches!(next, State::Fenced | State::Stopped);
        response.should_shut_down = next == State::Stopped;
        let mut failed = BrokerHeartbeatResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        failed.is_fenced = true;
        self.respond_when_committed(to, &response, &failed);
    }

    fn next_state(&self, state: State, request: &BrokerHeartbeatRequest) -> State {
        let id = request.broker_id;
        match state {
            State::Fenced | State::Stopped if request.want_shut_down => State::Stopped,
            State::Fenced | State::Stopped => {
                let can_join = !request.want_fence && request.current_metadata_offset >= request.broker_epoch;
                if can_join { State::Unfenced } else { State::Fenced }
            }
            State::Unfenced if request.want_fence && !request.want_shut_down => State::Fenced,
            State::Unfenced if !request.want_shut_down => State::Unfenced,
            State::Unfenced if request.want_fence || !self.leads_partitions(id) => State::Stopped,
            State::Unfenced => State::ShuttingDown,
            State::ShuttingDown => {
                let is_propagated =
                    self.sessions.get(&id).and_then(|session| session.shutdown_offset) <= self.lowest_active_offset();
                if is_propagated && !self.leads_partitions(id) { State::Stopped } else { State::ShuttingDown }
            }
        }
    }

    fn leads_partitions(&self, broker: i32) -> bool {
        self.image.topics.values().flat_map(|topic| &topic.partitions).any(|partition| partition.leader == broker)
    }

    /// The offset up to which all active brokers have applied the metadata log.
    fn lowest_active_offset(&self) -> Option<i64> {
        let is_active = |(id, session): &(&i32, &Session)| {
            self.image.brokers.get(id).is_some_and(|broker| !broker.fenced) && session.shutdown_offset.is_none()
        };
        let offsets = self.sessions.iter().filter(is_active).map(|(_, session)| session.metadata_offset);
        Some(offsets.min().unwrap_or(i64::MAX))
    }

    fn fence(&mut self, id: i32, epoch: i64) {
        let mut records = self.leadership_records(Change::Leaves(id));
        let broker_id = id;
        let broker_epoch = epoch;
        let change = BrokerRegistrationChangeRecord { broker_id, broker_epoch, fenced: 1, in_controlled_shutdown: 0 };
        records.push(MetadataRecord::BrokerRegistrationChange(change));
        self.propose(&records);
        if let Some(session) = self.sessions.get_mut(&id) {
            session.shutdown_offset = None;
        }
    }

    fn unfence(&mut self, id: i32, epoch: i64) {
        let broker_id = id;
        let broker_epoch = epoch;
        let change = BrokerRegistrationChangeRecord { broker_id, broker_epoch, fenced: -1, in_controlled_shutdown: 0 };
        let mut records = vec![MetadataRecord::BrokerRegistrationChange(change)];
        records.extend(self.leadership_records(Change::Joins(Some(id))));
        self.propose(&records);
    }

    /// Elects leaders for leaderless partitions that have an electable replica. Such partitions remain if a failover
    /// loses the last batches of `fence` or `unfence`.
    pub(super) fn elect_missing_leaders(&mut self) {
        self.propose(&self.leadership_records(Change::Joins(None)));
    }

    /// Begins a controlled shutdown, which moves the broker's leaderships to other brokers.
    fn begin_shutdown(&mut self, id: i32, epoch: i64) {
        let broker_id = id;
        let broker_epoch = epoch;
        let change = BrokerRegistrationChangeRecord { broker_id, broker_epoch, fenced: 0, in_controlled_shutdown: 1 };
        let mut records = vec![MetadataRecord::BrokerRegistrationChange(change)];
        records.extend(self.leadership_records(Change::Leaves(id)));
        self.propose(&records);
        let end = self.end;
        if let Some(session) = self.sessions.get_mut(&id) {
            session.shutdown_offset = Some(end - 1);
        }
    }

    /// Removes a broker from the cluster. If the broker is running, its next heartbeat fails and it registers again.
    pub(super) fn unregister_broker(&mut self, to: ReplyTo, request: &UnregisterBrokerRequest) {
        let id = request.broker_id;
        let mut response = UnregisterBrokerResponse::default();
        let Some(epoch) = self.image.brokers.get(&id).map(|broker| broker.epoch) else {
            response.error_code = ErrorCode::BrokerIdNotRegistered.code();
            response.error_message = Some(text(&format!("Broker ID {id} is not currently registered")));
            return self.respond(to, &response);
        };
        let mut records = self.leadership_records(Change::Leaves(id));
        records.push(MetadataRecord::UnregisterBroker { broker_id: id, broker_epoch: epoch });
        if let Err((error, message)) = self.propose_atomically(&records, false) {
            response.error_code = error.code();
            response.error_message = Some(text(&message));
            return self.respond(to, &response);
        }
        self.sessions.remove(&id);
        let mut failed = UnregisterBrokerResponse::default();
        failed.error_code = STORAGE_ERROR.code();
        failed.error_message = Some(text(STORAGE_ERROR.message()));
        self.respond_when_committed(to, &response, &failed);
    }

    /// Returns the records that change the leaders and in-sync replicas of partitions because a broker joins or leaves.
    fn leadership_records(&self, cause: Change) -> Vec<MetadataRecord> {
        let (leaving, unclean, joining) = match cause {
            Change::Joins(id) => (None, None, id),
            Change::ReportsLogEnds => (None, None, None),
            Change::Leaves(id) => (Some(id), None, None),
            Change::LosesRecords(id) => (Some(id), Some(id), None),
        };
        let is_live = |id: i32| leaving != Some(id) && (joining == Some(id) || self.image.is_active(id));
        let is_affected = |isr: &[i32], eligible: Option<&Vec<i32>>, leader: i32| match cause {
            Change::Joins(_) | Change::ReportsLogEnds => leader < 0,
            Change::Leaves(id) => isr.contains(&id),
            Change::LosesRecords(id) => isr.contains(&id) || eligible.is_some_and(|eligible| eligible.contains(&id)),
        };
        let mut records = Vec::new();
        for topic in self.image.topics.values() {
            let partitions = topic.partitions.iter();
            for old in partitions.filter(|old| is_affected(&old.isr, old.eligible_leader_replicas.as_ref(), old.leader))
            {
                let mut change = self.partition_change(topic, old);
                change.isr.retain(|&replica| leaving != Some(replica));
                change.unclean_replica = unclean;
                if cause != Change::ReportsLogEnds && self.allows_unclean_elections(&topic.name) {
                    change.election = Election::Unclean;
                }
                records.extend(self.change_record(change, &is_live));
            }
        }
        records
    }

    /// Returns the record for a change, if anything changes.
    pub(super) fn change_record(
        &self,
        mut change: PartitionChange<'_>,
        is_live: &dyn Fn(i32) -> bool,
    ) -> Option<MetadataRecord> {
        let old = change.old;
        let new_directory = change.new_directory;
        let directory = |id: i32| match new_directory {
            Some((replica, directory)) if replica == id => Some(directory),
            _ => assigned_directory(old, id),
        };
        let is_lost = |id: i32| directory(id) == Some(LOST_DIRECTORY);
        let is_live = |id: i32| is_live(id) && !is_lost(id);
        if let Some(&[last_leader]) = old.last_known_elr.as_deref() {
            let candidate = |&broker: &i32| Candidate {
                broker,
                is_live: is_live(broker),
                is_replaced: !is_lost(broker)
                    && directory(broker).is_some_and(|old| !self.image.has_directory(broker, old)),
                report: self.report_of(broker, old),
            };
            let candidates: Vec<Candidate<'_>> = change.replicas.iter().map(candidate).collect();
            change.best_replica = best_replica(&candidates, last_leader, change.election != Election::Unclean);
        }
        change.record(&is_live, &|id| self.image.directory_of(id)).map(MetadataRecord::PartitionChange)
    }

    /// Returns a broker's report on its replica of a leaderless partition.
    fn report_of(&self, broker: i32, partition: &PartitionRecord) -> LogEndReport<'_> {
        let session =
            self.sessions.get(&broker).filter(|session| self.now < session.last_contact + self.session_timeout);
        let Some(ends) = session.and_then(|session| session.log_ends.as_ref()) else {
            return LogEndReport::Unavailable;
        };
        let end = ends.get(&PartitionId { topic: partition.topic_id, partition: partition.partition });
        end.filter(|end| end.leader_epoch == partition.leader_epoch).map_or(LogEndReport::Pending, LogEndReport::Known)
    }

    /// When a broker's session expires, unless another heartbeat arrives. `None` for a fenced broker.
    pub fn session_end(&self, broker: i32) -> Option<Instant> {
        let is_live = self.image.live_brokers().any(|(id, _)| id == broker);
        let session = self.sessions.get(&broker).filter(|_| is_live)?;
        Some(session.last_contact + self.session_timeout)
    }

    pub(super) fn next_expiry(&self) -> Option<Instant> {
        let live = self.image.live_brokers().filter_map(|(id, _)| self.sessions.get(&id));
        live.map(|session| session.last_contact).min().map(|contact| contact + self.session_timeout)
    }

    /// Fences brokers whose last heartbeat is older than the session timeout.
    pub(super) fn expire_brokers(&mut self) {
        let is_expired = |id: i32| {
            self.sessions.get(&id).is_some_and(|session| session.last_contact + self.session_timeout <= self.now)
        };
        let live = self.image.live_brokers().map(|(id, broker)| (id, broker.epoch));
        let expired: Vec<(i32, i64)> = live.filter(|&(id, _)| is_expired(id)).collect();
        for (id, epoch) in expired {
            self.fence(id, epoch);
        }
    }
}

fn registration(request: &BrokerRegistrationRequest, broker_epoch: i64) -> RegisterBrokerRecord {
    RegisterBrokerRecord {
        broker_id: request.broker_id,
        incarnation_id: from_wire(request.incarnation_id),
        broker_epoch,
        end_points: request
            .listeners
            .iter()
            .map(|listener| EndPoint {
                name: listener.name.to_string(),
                host: listener.host.to_string(),
                port: listener.port,
                security_protocol: listener.security_protocol,
            })
            .collect(),
        features: request
            .features
            .iter()
            .map(|feature| SupportedFeature {
                name: feature.name.to_string(),
                min: feature.min_supported_version,
                max: feature.max_supported_version,
            })
            .collect(),
        rack: request.rack.as_ref().map(|rack| rack.to_string()),
        fenced: true,
        in_controlled_shutdown: false,
        log_dirs: request.log_dirs.iter().map(|&id| from_wire(id)).collect(),
    }
}
