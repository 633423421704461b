//! The broker. It owns its parts, and routes requests, responses, timers and store replies to them.
//!
//! A part calls only the parts below it, and informs those above it with a [`Notice`]:
//!
//! 1. `api`: the handlers, and the requests that wait
//! 2. `group`, `txn` and `share`, on the runtime in `coordinator`
//! 3. `replica_manager`
//! 4. `env`: the configs, the time, the metadata cache and the outputs
//! 5. `replica`: the data of one partition

mod apis;
mod coordinators;
mod lifecycle;
mod metadata;
mod store;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Instant, Random, Uuid, WallTime, earlier};
use shore_wire::error::ErrorCode;

use crate::api::forwarding::Forwarder;
use crate::api::k00_produce::Produces;
use crate::api::k02_list_offsets::OffsetLookups;
use crate::api::k21_delete_records::Deletions;
use crate::api::k22_init_producer_id::ProducerIdRequests;
use crate::api::k27_write_txn_markers::MarkerWrites;
use crate::api::k28_txn_offset_commit::UnverifiedCommits;
use crate::api::k90_describe_share_group_offsets::ShareDescriptions;
use crate::api::produce_verification::UnverifiedProduces;
use crate::api::topic_creation::TopicCreator;
use crate::api::verification::Verifier;
use crate::boot::DiskState;
use crate::channels::Completion;
use crate::config::Settings;
use crate::coordinator::AnyCoordinator;
use crate::env::{BrokerOutput, CoordinatorNotice, Env, MetadataCache, Notice, Registration, Timer, Unverified};
use crate::node_config::NodeConfig;
use crate::outgoing::{Purpose, decode};
use crate::quorum::MetadataReplay;
use crate::replica::Waiter;
use crate::replica_manager::ReplicaManager;
use crate::request::{RequestContext, RequestId};
use crate::security::Session;
use crate::share::manager::ShareManager;
use crate::share::persister::Persister;
use crate::share_state::{Requester, StateResults};
use coordinators::Coordinators;

pub use apis::{apis_markdown, served_apis};

#[derive(Clone)]
pub(crate) struct Broker {
    pub env: Env,
    pub manager: ReplicaManager,
    pub coordinators: Coordinators,
    pub shares: ShareManager,
    persister: Persister,
    forwarder: Forwarder,
    topic_creator: TopicCreator,
    verifier: Verifier,
    parked: ParkedRequests,
    /// Whether the last write to the store has failed.
    is_store_failing: bool,
}

/// The requests that API handlers hold. Other waiting requests, such as fetches, are in the part that serves them.
#[derive(Clone, Default)]
struct ParkedRequests {
    produces: Produces,
    unverified_produces: UnverifiedProduces,
    unverified_commits: UnverifiedCommits,
    offset_lookups: OffsetLookups,
    deletions: Deletions,
    marker_writes: MarkerWrites,
    id_requests: ProducerIdRequests,
    share_descriptions: ShareDescriptions,
}

impl Broker {
    /// `epoch` is the quorum's epoch. It seeds the random ids, so that they differ between starts in different epochs.
    pub fn new(
        node: Arc<NodeConfig>,
        settings: Arc<Settings>,
        disk: DiskState,
        base: MetadataReplay,
        epoch: i32,
        now: Instant,
        wall: WallTime,
    ) -> Self {
        let seed = node.seed;
        let random = |name: &str| Random::stream(seed, &format!("{name} {epoch}"));
        let incarnation_id = Uuid::random(&mut random("incarnation"));
        let registration = Registration::new(disk.directory_id, incarnation_id, disk.clean_epoch);
        let env = Env::new(node, settings, MetadataCache::new(base), registration, now, wall);
        let mut broker = Self {
            manager: ReplicaManager::new(&env, disk, random("fetch sessions of epoch")),
            coordinators: Coordinators::new(&env, random("members of epoch")),
            shares: ShareManager::default(),
            persister: Persister::default(),
            forwarder: Forwarder::default(),
            topic_creator: TopicCreator::default(),
            verifier: Verifier::default(),
            parked: ParkedRequests::default(),
            is_store_failing: false,
            env,
        };
        broker.apply_image();
        broker
    }

    /// Serves one request. If the request has to wait, it is parked under `id`. Returns the request's context, unless
    /// its header is unreadable or names an API that is not served.
    pub fn serve(
        &mut self,
        id: RequestId,
        conn: ConnId,
        session: &Arc<Session>,
        request: &Bytes,
    ) -> Option<RequestContext> {
        let (ctx, served) = apis::serve(self, id, conn, session, request);
        self.env.finish_request(id, served);
        self.handle_notices();
        ctx
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        let Self { env, manager, parked, .. } = self;
        manager.drop_fetch(env, request);
        self.forwarder.drop_request(request);
        self.topic_creator.drop_request(env, request);
        parked.produces.drop_request(env, &mut manager.replicas, request);
        parked.unverified_produces.drop_request(request);
        parked.unverified_commits.drop_request(request);
        parked.offset_lookups.drop_request(request);
        parked.deletions.drop_request(env, request);
        parked.marker_writes.drop_request(&mut manager.replicas, request);
        parked.id_requests.drop_request(request);
        parked.share_descriptions.drop_request(request);
        self.shares.drop_request(env, request);
        for coordinator in self.coordinators.all_mut() {
            coordinator.drop_request(request);
        }
    }

    /// Ends the share sessions of a closed connection, after its requests were dropped.
    pub fn drop_connection(&mut self, conn: ConnId) {
        self.shares.drop_connection(&mut self.env, conn);
        self.handle_notices();
    }

    pub fn rebalance_group(&mut self, group: &str) {
        self.coordinators
            .groups
            .run(&mut self.env, &mut self.manager.replicas, |groups, _| groups.force_rebalance(group));
        self.handle_notices();
    }

    /// Handles the response to one of this broker's requests, or its loss.
    pub fn handle_completion(&mut self, Completion { request, response }: Completion<Purpose>) {
        let Self { env, manager, coordinators, parked, .. } = self;
        let version = request.version;
        match request.purpose {
            Purpose::Quorum(_) => {}
            Purpose::Registration => self.handle_registration(decode(version, response)),
            Purpose::Heartbeat => self.handle_heartbeat_response(decode(version, response)),
            Purpose::DirectoryAssignment => manager.repairs.handle_assignment_response(env),
            Purpose::ProducerIds => parked.id_requests.handle_allocation(
                env,
                &mut manager.replicas,
                &mut coordinators.transactions,
                decode(version, response),
            ),
            Purpose::AutoCreation { topics } => {
                self.topic_creator.handle_response(env, decode(version, response), &topics)
            }
            Purpose::Markers { leader } => coordinators.transactions.handle_marker_response(
                env,
                &mut manager.replicas,
                leader,
                decode(version, response),
            ),
            Purpose::ReplicaFetch { leader } => manager.handle_replica_fetch(env, leader, decode(version, response)),
            Purpose::PeerFetch { peer, id, position } => {
                manager.handle_peer_fetch(env, peer, id, position, decode(version, response))
            }
            Purpose::LeaderOffset { leader, id, epoch, timestamp } => {
                manager.handle_leader_offset(env, (leader, epoch), id, timestamp, decode(version, response))
            }
            Purpose::InSyncReplicas { changed } => {
                manager.handle_alter_partition_response(env, &changed, decode(version, response))
            }
            Purpose::Verification { coordinator } => {
                self.verifier.handle_response(env, coordinator, decode(version, response))
            }
            Purpose::ShareState { coordinator } => self.persister.handle_response(env, coordinator, response),
            Purpose::ShareLag(id) => parked.share_descriptions.handle_log_ends(env, id, decode(version, response)),
            Purpose::Forwarded(id) => self.forwarder.handle_envelope(env, id, request, decode(version, response)),
        }
        self.handle_notices();
    }

    pub fn poll(&mut self) -> Option<BrokerOutput> {
        self.env.poll()
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let own = self.env.timers.first().map(|(due, timer)| (*due, timer.reason()));
        self.coordinators.all().map(AnyCoordinator::next_wake).fold(own, earlier)
    }

    pub fn wake(&mut self) {
        while let Some(timer) = self.env.pop_due_timer() {
            self.handle_timer(timer);
            self.handle_notices();
        }
        for coordinator in self.coordinators.all_mut() {
            coordinator.wake(&mut self.env, &mut self.manager.replicas);
        }
        self.handle_notices();
    }

    fn handle_timer(&mut self, timer: Timer) {
        let Self { env, manager, .. } = self;
        match timer {
            Timer::Register => self.register(),
            Timer::Heartbeat => self.heartbeat(),
            Timer::Maintenance => manager.retention.maintain(env, &mut manager.replicas),
            Timer::Deletion(id) => manager.delete_due_files(env, id),
            Timer::Cleaner => manager.cleaner.clean(env, &mut manager.replicas, &mut manager.repairs),
            Timer::Recovery => {
                manager.retry_reopening(env);
                manager.recover(env);
            }
            Timer::Repair => manager.repair_replicas(env),
            Timer::CoordinatorLoad(id) => self.notify_coordinators(&CoordinatorNotice::ResumeLoad(id)),
            Timer::Salvage(id) => manager.continue_salvage(env, id),
            Timer::Replication => manager.continue_fetches(env),
            Timer::InSyncReplicas => manager.shrink_isrs(env),
            Timer::AlterPartition => manager.send_alter_partition(env),
            Timer::HighWatermarks => manager.save_high_watermarks(env),
            Timer::ShareLocks { id, ticket } => self.shares.expire_locks(env, id, ticket),
            Timer::ShareJobs => self.persister.retry(env),
            Timer::Request(id) => self.handle_deadline(id),
        }
    }

    /// Handles the timer of a parked request. Only the part that holds the request acts.
    fn handle_deadline(&mut self, request: RequestId) {
        let Self { env, manager, parked, .. } = self;
        manager.finish_fetch(env, request);
        self.shares.retry(env, manager, request);
        self.topic_creator.retry_parked(env, request);
        parked.deletions.respond(env, request);
        parked.produces.time_out(env, &mut manager.replicas, request);
        // This comes last, because it can pass the request on to `produces`.
        parked.unverified_produces.retry(env, &mut manager.replicas, &mut self.verifier, &mut parked.produces, request);
    }

    fn handle_notices(&mut self) {
        while self.env.has_notices() {
            self.drain_notices();
            self.shares.retry_woken(&mut self.env, &mut self.manager);
        }
    }

    /// Handles the queued notices depth first: the notices that a notice causes precede the next queued notice.
    fn drain_notices(&mut self) {
        if !self.env.has_notices() {
            return;
        }
        for queued in self.env.take_notices() {
            self.handle_notice(queued.notice);
            self.drain_notices();
            for output in queued.later_outputs {
                self.env.output(output);
            }
        }
    }

    fn handle_notice(&mut self, notice: Notice) {
        match notice {
            Notice::AppendFinished { waiter, result } => self.finish_append(waiter, result),
            Notice::FollowerLogStartMoved => {
                self.parked.deletions.finish_completed(&mut self.env, &self.manager.replicas)
            }
            Notice::RecoveryFinished => self.continue_catching_up(),
            Notice::LoadOutdated(purpose) => self.handle_load(purpose, Ok(Vec::new())),
            Notice::Verified { request, unverified } => self.continue_verified(request, unverified),
            Notice::RetryRequest { ctx, body } => {
                let id = ctx.id;
                let served = apis::retry_parked(self, RequestContext { has_waited: true, ..ctx }, body);
                self.env.finish_request(id, served);
            }
            Notice::RecordsCommitted(id) => self.shares.handle_new_records(id),
            Notice::TopicNeeded(name) => self.topic_creator.create_topics(&mut self.env, vec![name.to_owned()]),
            Notice::ShareJob(job) => self.persister.submit(&mut self.env, job),
            Notice::ShareJobDone { requester, group, results } => self.finish_share_job(requester, &group, results),
            Notice::Coordinators(notice) => self.notify_coordinators(&notice),
        }
    }

    fn finish_share_job(&mut self, requester: Requester, group: &str, results: StateResults) {
        let Self { env, manager, coordinators, parked, .. } = self;
        match requester {
            Requester::Partition { ticket } => self.shares.finish_job(env, manager, ticket, results),
            Requester::Group { ticket } => {
                let replicas = &mut manager.replicas;
                coordinators.groups.run(env, replicas, |groups, _| groups.finish_share_job(group, ticket, &results));
            }
            Requester::Description { request, index } => {
                parked.share_descriptions.handle_states(env, request, index, results)
            }
        }
    }

    fn finish_append(&mut self, waiter: Waiter, result: Result<(), ErrorCode>) {
        match waiter {
            Waiter::Produce { request, slot } => self.parked.produces.complete_slot(
                &mut self.env,
                request,
                slot,
                result.err().unwrap_or(ErrorCode::None),
            ),
            Waiter::Marker { request, slot } => {
                self.parked.marker_writes.complete_slot(&mut self.env, request, slot, result.err())
            }
            Waiter::Coordinator { topic, write, .. } => {
                self.notify_coordinators(&CoordinatorNotice::WriteFinished { topic, write, result })
            }
        }
    }

    /// Continues a TxnOffsetCommit or Produce request after the verification of its partitions.
    fn continue_verified(&mut self, request: RequestId, unverified: Unverified) {
        let Self { env, manager, coordinators, parked, .. } = self;
        parked.unverified_commits.resume(
            env,
            &mut manager.replicas,
            &mut coordinators.groups,
            request,
            unverified.values().next().copied(),
        );
        parked.unverified_produces.resume(env, &mut manager.replicas, &mut parked.produces, request, unverified);
    }

    fn notify_coordinators(&mut self, notice: &CoordinatorNotice) {
        for coordinator in self.coordinators.all_mut() {
            coordinator.handle_notice(&mut self.env, &mut self.manager, notice);
        }
    }
}
