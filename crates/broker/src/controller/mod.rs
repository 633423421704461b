//! The controller: the requests that change the cluster's metadata. It exists only while this node leads the quorum.
//!
//! A handler proposes records and a response. The controller applies the records at once, and the quorum appends them
//! (`batches`). The response waits until the records are committed. If they cannot be stored, the controller rolls
//! them back.

mod alter_configs;
mod alter_partition;
pub(crate) mod apis;
mod batches;
mod best_replica;
mod bootstrap;
mod brokers;
pub(crate) mod create_acls;
mod create_partitions;
mod create_topics;
pub(crate) mod delete_acls;
mod delete_topics;
mod directories;
pub(crate) mod elections;
mod mutation_quota;
mod partition_change;
mod placement;
mod producer_ids;
mod quorum;
mod quotas;
mod reassignments;
pub(crate) mod scram_credentials;
mod update_features;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, Duration, Instant, Random, SmallMap, WallTime};
use shore_wire::api::ApiKey;
use shore_wire::codec::DecodeError;
use shore_wire::error::ErrorCode;
use shore_wire::frame::{self, Frame};
use shore_wire::messages::KafkaResponse;
use shore_wire::records::metadata::{MetadataRecord, PartitionRecord};

use crate::config::{Settings, topic_config, topic_value};
use crate::connection::End;
use crate::event::Event;
use crate::features::ELIGIBLE_LEADER_REPLICAS;
use crate::image::{MetadataImage, Topic};
use crate::node_config::NodeConfig;
use crate::protocol::text;
use crate::quorum::Quorum;
use crate::rate::Sensors;
use crate::reply::{Received, ReplyTo};
use crate::request::RequestId;
use crate::security::authorizer::{Access, Authorizer, Check, Operation, Resource};
use mutation_quota::{MutationQuota, TokenBucket};

pub(crate) use alter_configs::{Altered, incremental_response, legacy_response};
use batches::{MAX_RECORDS_PER_BATCH, too_many_records};
pub(crate) use bootstrap::bootstrap_checkpoint;
use brokers::Session;
use partition_change::PartitionChange;

#[derive(Clone)]
pub(crate) struct Controller {
    node: Arc<NodeConfig>,
    settings: Arc<Settings>,
    /// `broker.session.timeout.ms`. Cached, because every iteration of the event loop needs it.
    session_timeout: Duration,
    /// `leader.imbalance.check.interval.seconds`.
    election_interval: Duration,
    pub now: Instant,
    pub wall: WallTime,
    pub observed: bool,
    pub authorizer: Authorizer,
    /// The state at the end of the log, including records that are not committed yet.
    image: MetadataImage,
    /// The offset after the last proposed record.
    end: i64,
    committed: i64,
    /// The offset after this controller's initial records. Once they are committed, it serves requests.
    active_from: i64,
    /// Requests that arrived before the controller became active.
    queued_requests: Vec<Received>,
    /// Batches that the quorum has not appended yet.
    proposals: VecDeque<Bytes>,
    /// The source of the ids of topics and ACLs.
    ids: Random,
    sessions: SmallMap<i32, Session>,
    /// The partition mutations of the clients that have a quota.
    mutations: Sensors<TokenBucket>,
    /// The time of the last periodic leader election.
    last_periodic_election: Instant,
    waiting: VecDeque<Waiting>,
    outputs: VecDeque<ControllerOutput>,
}

#[derive(Clone, Debug)]
pub(crate) enum ControllerOutput {
    Respond { request: RequestId, frame: Frame },
    End { request: RequestId, end: End },
    Event(Event),
    Access(Check),
}

/// A response that waits until the log is committed up to `end`. If the records cannot be stored, `failed` is sent.
#[derive(Clone)]
struct Waiting {
    end: i64,
    request: RequestId,
    committed: Frame,
    failed: Frame,
}

impl Controller {
    /// Starts a controller on the node that leads the quorum. `image` is the state at the end of the log.
    pub fn new(node: Arc<NodeConfig>, settings: Arc<Settings>, image: MetadataImage, quorum: &Quorum) -> Self {
        let mut controller = Self {
            ids: Random::stream(node.seed, &format!("topic ids of epoch {}", quorum.epoch())),
            session_timeout: settings.interval("broker.session.timeout.ms"),
            election_interval: Duration::from_secs(settings.long("leader.imbalance.check.interval.seconds") as u64),
            authorizer: Authorizer::new(&settings),
            node,
            settings,
            now: quorum.now,
            wall: quorum.wall,
            observed: false,
            image,
            end: quorum.log.end_offset(),
            committed: quorum.high_watermark(),
            active_from: 0,
            queued_requests: Vec::new(),
            proposals: VecDeque::new(),
            sessions: SmallMap::new(),
            mutations: Sensors::default(),
            last_periodic_election: quorum.now,
            waiting: VecDeque::new(),
            outputs: VecDeque::new(),
        };
        let live = controller.image.live_brokers();
        controller.sessions = live.map(|(id, _)| (id, Session::new(quorum.now))).collect_small_map();
        controller.bootstrap();
        controller
    }

    /// Cleans up after an earlier controller that did not finish a write, and proposes the bootstrap records if the
    /// cluster is new.
    fn bootstrap(&mut self) {
        if self.image.is_in_transaction() {
            self.propose(&[MetadataRecord::AbortTransaction { reason: Some("Controller failover".to_owned()) }]);
        }
        self.elect_missing_leaders();
        if self.image.features.is_empty() {
            self.propose(&bootstrap::bootstrap_records(self.settings.int("min.insync.replicas")));
        }
        self.active_from = self.end;
    }

    fn propose_batch(&mut self, batch: Bytes, records: usize) {
        self.proposals.push_back(batch);
        self.end += records as i64;
    }

    /// The state at the end of the log, including records that are not committed yet.
    pub fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// The next batch to append to the metadata log.
    pub fn next_proposal(&mut self) -> Option<Bytes> {
        self.proposals.pop_front()
    }

    fn emit_event(&mut self, record: &MetadataRecord) {
        if self.observed {
            self.outputs.push_back(ControllerOutput::Event(Event::MetadataRecord { record: record.clone() }));
        }
    }

    /// Whether the controller serves requests.
    fn is_active(&self) -> bool {
        self.committed >= self.active_from
    }

    /// Sends `committed` once all proposed records are committed, or `failed` if they cannot be stored.
    fn respond_when_committed<M: KafkaResponse>(&mut self, to: ReplyTo, committed: &M, failed: &M) {
        let request = to.request;
        let committed = to.frame(committed);
        let failed = to.frame(failed);
        if self.committed >= self.end {
            self.outputs.push_back(ControllerOutput::Respond { request, frame: committed });
        } else {
            self.waiting.push_back(Waiting { end: self.end, request, committed, failed });
        }
    }

    fn respond<M: KafkaResponse>(&mut self, to: ReplyTo, response: &M) {
        self.outputs.push_back(ControllerOutput::Respond { request: to.request, frame: to.frame(response) });
    }

    /// The last high watermark of the metadata log that the controller has seen.
    pub fn committed(&self) -> i64 {
        self.committed
    }

    /// Shuts the controller down, and returns the requests that have no response yet.
    pub fn into_requests(self) -> Vec<RequestId> {
        let queued = self.queued_requests.iter().map(|received| received.reply_to.request);
        queued.chain(self.waiting.iter().map(|waiting| waiting.request)).collect()
    }

    /// Advances the committed offset to the quorum's high watermark.
    pub fn commit(&mut self, quorum: &Quorum) {
        self.committed = quorum.high_watermark();
        while let Some(Waiting { request, committed, .. }) =
            self.waiting.pop_front_if(|next| next.end <= self.committed)
        {
            self.outputs.push_back(ControllerOutput::Respond { request, frame: committed });
        }
        if self.is_active() {
            for received in std::mem::take(&mut self.queued_requests) {
                let to = received.reply_to;
                if let Err(error) = self.handle(quorum, received) {
                    self.outputs
                        .push_back(ControllerOutput::End { request: to.request, end: to.refuse_unreadable(&error) });
                }
            }
        }
    }

    /// Rolls back the proposed records, because they could not be stored.
    pub fn roll_back(&mut self, quorum: &Quorum) {
        for Waiting { request, failed, .. } in std::mem::take(&mut self.waiting) {
            self.outputs.push_back(ControllerOutput::Respond { request, frame: failed });
        }
        self.image = quorum.image();
        self.end = quorum.log.end_offset();
        if !self.is_active() {
            self.bootstrap();
        }
    }

    /// Serves a request, or keeps it until the controller is active.
    pub fn handle(&mut self, quorum: &Quorum, received: Received) -> Result<(), DecodeError> {
        if !self.is_active() {
            self.queued_requests.push(received);
            return Ok(());
        }
        let (mut access, denial) = received.authorize(&self.authorizer, Some(&self.image.acls))?;
        let result = match denial {
            Some(end) => {
                self.outputs.push_back(ControllerOutput::End { request: received.reply_to.request, end });
                Ok(())
            }
            None => self.dispatch(quorum, &mut access, received),
        };
        self.outputs.extend(access.into_reports().into_iter().map(ControllerOutput::Access));
        result
    }

    fn dispatch(&mut self, quorum: &Quorum, access: &mut Access, received: Received) -> Result<(), DecodeError> {
        let is_forwarded = received.is_forwarded();
        let Received { api, body, reply_to: to, session, client_id, .. } = received;
        let version = to.version;
        let quota = |access: &Access| {
            // Brokers create internal and missing topics in their own name, which must not use up a client's quota.
            // Without an authorizer, a broker cannot be told from a client that connects to the controller.
            let may_be_broker = !is_forwarded && access.allows(Operation::ClusterAction, Resource::CLUSTER);
            if may_be_broker {
                return MutationQuota::default();
            }
            MutationQuota::new(&self.image, &self.settings, (api, version), &session.principal, &client_id)
        };
        match api {
            ApiKey::CreateTopics => {
                self.create_topics(to, access, quota(access), frame::decode_request(body, version)?)
            }
            ApiKey::DeleteTopics => {
                self.delete_topics(to, access, quota(access), frame::decode_request(body, version)?)
            }
            ApiKey::CreatePartitions => {
                self.create_partitions(to, access, quota(access), frame::decode_request(body, version)?)
            }
            ApiKey::AlterConfigs => self.alter_configs(to, access, frame::decode_request(body, version)?),
            ApiKey::IncrementalAlterConfigs => {
                self.incremental_alter_configs(to, access, frame::decode_request(body, version)?);
            }
            ApiKey::AlterPartition => self.alter_partition(to, frame::decode_request(body, version)?),
            ApiKey::ElectLeaders => self.elect_leaders(to, frame::decode_request(body, version)?),
            ApiKey::AlterPartitionReassignments => {
                self.alter_reassignments(to, frame::decode_request(body, version)?);
            }
            ApiKey::ListPartitionReassignments => {
                self.list_reassignments(to, frame::decode_request(body, version)?);
            }
            ApiKey::DescribeQuorum => self.describe_quorum(quorum, to, frame::decode_request(body, version)?),
            ApiKey::UpdateFeatures => self.update_features(to, frame::decode_request(body, version)?),
            ApiKey::UnregisterBroker => self.unregister_broker(to, &frame::decode_request(body, version)?),
            ApiKey::AlterClientQuotas => self.alter_client_quotas(to, frame::decode_request(body, version)?),
            ApiKey::CreateAcls => self.create_acls(to, frame::decode_request(body, version)?),
            ApiKey::DeleteAcls => self.delete_acls(to, frame::decode_request(body, version)?),
            ApiKey::AlterUserScramCredentials => {
                self.alter_scram_credentials(to, frame::decode_request(body, version)?);
            }
            ApiKey::BrokerRegistration => self.register_broker(to, frame::decode_request(body, version)?),
            ApiKey::BrokerHeartbeat => self.broker_heartbeat(to, frame::decode_request(body, version)?),
            ApiKey::AllocateProducerIds => self.allocate_producer_ids(to, frame::decode_request(body, version)?),
            ApiKey::AssignReplicasToDirs => self.assign_replicas_to_dirs(to, frame::decode_request(body, version)?),
            _ => return Err(DecodeError::UnknownApiKey(api.key())),
        }
        Ok(())
    }

    pub fn drop_request(&mut self, request: RequestId) {
        self.queued_requests.retain(|received| received.reply_to.request != request);
        self.waiting.retain(|waiting| waiting.request != request);
    }

    pub fn poll(&mut self) -> Option<ControllerOutput> {
        self.outputs.pop_front()
    }

    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let expiry = self.next_expiry().map(|at| (at, "a broker's session expires"));
        let election = (self.next_periodic_election(), "the controller checks the leaders of partitions");
        Some(expiry.map_or(election, |expiry| expiry.min(election)))
    }

    pub fn wake(&mut self) {
        self.expire_brokers();
        if self.now >= self.next_periodic_election() {
            self.run_periodic_elections();
        }
    }

    /// Whether eligible leader replicas are enabled (KIP-966).
    fn has_elr(&self) -> bool {
        self.image.feature(ELIGIBLE_LEADER_REPLICAS) > 0
    }

    /// Begins a change of a partition of `topic`.
    fn partition_change<'a>(&self, topic: &Topic, old: &'a PartitionRecord) -> PartitionChange<'a> {
        let factor = topic.partitions[0].replicas.len();
        let min_isr = self.topic_setting(&topic.name, "min.insync.replicas").parse().unwrap_or(1);
        PartitionChange::new(old, factor.min(min_isr), self.has_elr())
    }

    fn allows_unclean_elections(&self, topic: &str) -> bool {
        self.topic_setting(topic, "unclean.leader.election.enable") == "true"
    }

    fn topic_setting(&self, topic: &str, name: &str) -> String {
        let config = topic_config(name).unwrap_or_else(|| panic!("{name} is a topic config"));
        let dynamic = self.image.dynamic_configs(self.node.node_id.0);
        config.kind.normalize(&topic_value(config, self.image.topic_configs(topic), dynamic, &self.settings).0)
    }
}

/// The error code of requests whose records cannot be stored.
const STORAGE_ERROR: ErrorCode = ErrorCode::KafkaStorageError;

/// An error for a part of a request: the code and Kafka's message, which can be empty.
pub(crate) type ApiError = (ErrorCode, String);

/// Returns an error's message for a response, which has null instead of an empty string.
fn error_message(message: &str) -> Option<shore_wire::messages::StrBytes> {
    (!message.is_empty()).then(|| text(message))
}
