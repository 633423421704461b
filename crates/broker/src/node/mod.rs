//! A node: the state machine that a host drives.
//!
//! - `view`: snapshots of the node
//! - `controller_listener`: the requests to the controllers
//! - `logins`: the authentication of inbound connections
//! - `network`: inbound and outbound requests
//! - `store`: the calls to its store
//! - `throttle`: muted connections, and the rate of new ones

pub(crate) mod access_log;
mod controller_listener;
mod logins;
mod network;
mod store;
mod throttle;
mod view;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use shore_base::{ConnId, Duration, Instant, Uuid, WallTime, earlier};
use shore_log::storage::{StoreCall, StoreOp, StoreReply};
use shore_log::{Log, Read};
use shore_wire::frame::Frame;
use shore_wire::records::metadata::PartitionRecord;
use shore_wire::security::Entropy;
use shore_wire::security::sasl::{Authenticator, Credentials};

use crate::boot::{Boot, BootError, BootStep, Booted, clean_shutdown_file};
use crate::broker::Broker;
use crate::channels::Channels;
use crate::config::Settings;
use crate::connection::{Connections, End};
use crate::controller::{Controller, ControllerOutput};
use crate::env::BrokerOutput;
use crate::event::Event;
use crate::node_config::{ConfigError, Durability, NodeConfig, Role, check_host_configs};
use crate::outgoing::Purpose;
use crate::quorum::{Quorum, QuorumOutput};
use crate::replica::PartitionId;
use crate::security::Peer;
use crate::security::authorizer::{Authorizer, Check};
use crate::security::listeners::ListenerId;
use crate::share::SharePartitionView;
use crate::view::{ControllerView, NodeView, QuotaView, StoreView, TopicConfigView, UserView};
use access_log::AccessLog;
use logins::Logins;
use shore_wire::security::acl::Acl;
use store::Store;
use throttle::Throttles;

/// Inputs of a node.
#[derive(Clone, Debug)]
pub enum Input {
    /// A client or a node connected to a listener. If the listener has TLS, the host has completed the handshake.
    Connected { conn: ConnId, listener: ListenerId, peer: Peer },
    /// A whole request arrived, without its length prefix.
    Request { conn: ConnId, frame: Bytes },
    /// The client closed the connection. The node drops its pending requests.
    Disconnected { conn: ConnId },
    /// The connection of an [`Output::Dial`] is open.
    ChannelOpened { conn: ConnId },
    /// A whole response to an [`Output::Send`], without its length prefix.
    Response { conn: ConnId, frame: Bytes },
    /// The connection of an [`Output::Dial`] broke, or could not be opened.
    ChannelClosed { conn: ConnId },
    /// The reply to a store call.
    Store(StoreReply),
    /// The wall clock has shifted relative to the virtual clock, for example while the host was suspended. `offset` is
    /// the wall-clock time at [`Instant::ZERO`].
    WallClock { offset: WallTime },
    /// Start a rebalance of this group, if this node coordinates it.
    Rebalance { group: String },
    /// Accept no more requests, close the logs, then emit [`Output::Stopped`].
    Stop,
    /// The time of [`Node::next_wake`] has come.
    Wake,
}

/// Outputs of a node.
#[derive(Clone, Debug)]
pub enum Output {
    /// A whole response. A connection gets its responses in the order of its requests.
    Respond { conn: ConnId, frame: Frame },
    /// The host must close this connection, and log the reason.
    Close { conn: ConnId, reason: String },
    /// Open a connection to another node. The node chooses `conn`, and uses it in `Send` and `Disconnect`.
    Dial { conn: ConnId, host: String, port: u16 },
    /// Send a request, which has no length prefix.
    Send { conn: ConnId, frame: Bytes },
    /// Close a connection that `Dial` opened.
    Disconnect { conn: ConnId },
    /// The host must execute the call, and reply with [`Input::Store`].
    Store(StoreCall),
    /// Only emitted after [`Node::observe`].
    Event(Event),
    /// A request has needed this permission, whether it had it or not. Only emitted after [`Node::audit_access`], once
    /// for each ACL.
    AclNeeded(Acl),
    /// A log line for the operator.
    Log(String),
    /// The broker is registered and unfenced, and serves clients. A node without a broker is ready once it has booted.
    Ready,
    /// The node has stopped, because its files or its cluster's metadata belong to another node, cluster or release or
    /// are damaged, or because the controller refuses its registration.
    BootFailed { reason: String },
    /// The reply to [`Input::Stop`]: the logs are closed, and stored unless the store fails.
    Stopped,
}

/// A node with a controller, a broker or both. To drive it, call [`Node::handle`], then [`Node::poll`] until it returns
/// `None`, then sleep until [`Node::next_wake`].
#[derive(Clone)]
pub struct Node {
    config: Arc<NodeConfig>,
    settings: Arc<Settings>,
    now: Instant,
    wall_offset: WallTime,
    observed: bool,
    phase: Phase,
    /// Until the node is ready: when it next logs what it waits for.
    start_report_at: Option<Instant>,
    /// Computed after each change.
    next_wake: Option<(Instant, &'static str)>,
    connections: Connections,
    logins: Logins,
    access_log: AccessLog,
    throttles: Throttles,
    channels: Channels<Purpose>,
    store: Store,
    outputs: VecDeque<Output>,
}

/// When a slow start is first logged: later than the broker session timeout, which a start after a crash may wait for.
const FIRST_START_REPORT: Duration = Duration::from_secs(12);
const START_REPORT_INTERVAL: Duration = Duration::from_secs(60);

/// Booting -> Running -> Stopping -> Stopped. If the boot fails, Booting -> Stopped.
#[derive(Clone)]
enum Phase {
    Booting(Box<Boot>),
    Running(Box<Machines>),
    /// The node serves requests until the broker is fenced, and then closes its logs.
    Stopping {
        machines: Box<Machines>,
        is_fenced: bool,
    },
    Stopped,
}

/// The state machines of a node that has booted.
#[derive(Clone)]
struct Machines {
    quorum: Quorum,
    /// For the requests of the quorum. The controller and the broker have copies.
    authorizer: Authorizer,
    /// The epoch and the leader that `apply_election_result` last applied.
    known_election: (i32, Option<i32>),
    /// Exists while this node leads the quorum.
    controller: Option<Controller>,
    /// `None` if the node is a controller only.
    broker: Option<Broker>,
    is_ready: bool,
}

impl Phase {
    /// The quorum, the controller and the broker. `None` while the node boots, and after it has stopped.
    fn machines(&self) -> Option<&Machines> {
        match self {
            Self::Running(machines) | Self::Stopping { machines, .. } => Some(machines),
            Self::Booting(_) | Self::Stopped => None,
        }
    }

    fn machines_mut(&mut self) -> Option<&mut Machines> {
        match self {
            Self::Running(machines) | Self::Stopping { machines, .. } => Some(machines),
            Self::Booting(_) | Self::Stopped => None,
        }
    }

    fn broker_mut(&mut self) -> Option<&mut Broker> {
        self.machines_mut()?.broker.as_mut()
    }
}

impl Node {
    /// Creates a node, which starts to boot. Returns an error if Kafka would not start with this config.
    pub fn new(config: NodeConfig, now: Instant, wall_offset: WallTime) -> Result<Self, ConfigError> {
        check_host_configs(&config.static_configs)?;
        let settings = Arc::new(Settings::new(config.server_properties())?);
        let id = config.node_id;
        let configured = settings.int("node.id");
        if configured != id.0 {
            return Err(format!("node.id cannot be {configured}: this node's id is {id}").into());
        }
        let logins = Logins::new(&config)?;
        let authenticator = |credentials: &Option<Credentials>, label: &str| {
            Some(Authenticator::new(credentials.clone()?, Entropy::new(config.secret.derive(label), config.seed)))
        };
        let channels = Channels::new(
            authenticator(&logins.policies.broker_login, "nonces for brokers"),
            authenticator(&logins.policies.controller_login, "nonces for controllers"),
        );
        let config = Arc::new(config);
        let mut node = Self {
            phase: Phase::Booting(Box::new(Boot::new(config.clone()))),
            config,
            settings,
            now,
            wall_offset,
            observed: false,
            start_report_at: Some(now + FIRST_START_REPORT),
            next_wake: None,
            connections: Connections::default(),
            access_log: AccessLog::default(),
            logins,
            throttles: Throttles::default(),
            channels,
            store: Store::default(),
            outputs: VecDeque::new(),
        };
        node.continue_boot();
        node.next_wake = node.find_next_wake();
        Ok(node)
    }

    /// Turns events on or off.
    pub fn observe(&mut self, observed: bool) {
        self.observed = observed;
    }

    /// Turns [`Output::AclNeeded`] on or off. It covers super users too, but not the host and the nodes.
    pub fn audit_access(&mut self, is_audited: bool) {
        self.access_log.needed = is_audited.then(BTreeSet::new);
    }

    /// Applies to the next writes.
    pub fn set_durability(&mut self, durability: Durability) {
        if self.config.durability != durability {
            Arc::make_mut(&mut self.config).durability = durability;
            // Otherwise memory durability would acknowledge records throughout the backoff without storing them.
            self.store.retry_at = self.store.retry_at.map(|_| self.now);
            self.next_wake = self.find_next_wake();
        }
    }

    /// The node's config. Only its durability can change after the start.
    pub fn config(&self) -> &NodeConfig {
        &self.config
    }

    /// Handles an input. Call [`Self::poll`] afterwards until it returns `None`. The node's clock never goes back, even
    /// if `now` does.
    pub fn handle(&mut self, now: Instant, input: Input) {
        self.now = self.now.max(now);
        self.update_clocks();
        // These inputs are only queued here, so they set no timers.
        let is_message = matches!(input, Input::Request { .. } | Input::Response { .. });
        let may_have_due_timers = !is_message || self.next_wake.is_some_and(|(at, _)| at <= self.now);
        match input {
            Input::Connected { conn, listener, peer } => {
                self.open_connection(conn, listener, &peer, listener != ListenerId::Controller);
                self.throttle_connection(conn, listener, &peer);
            }
            Input::Request { conn, frame } => {
                self.store.request_bytes = self.store.request_bytes.saturating_add(frame.len());
                self.connections.push(conn, frame);
                self.limit_backlog(conn);
            }
            Input::Disconnected { conn } => self.drop_connection(conn),
            Input::ChannelOpened { conn } => self.channels.opened(self.now, conn),
            Input::Response { conn, frame } => self.channels.handle_response(self.now, conn, frame),
            Input::ChannelClosed { conn } => self.channels.closed(self.now, conn),
            Input::Store(reply) => self.handle_store_reply(reply),
            Input::WallClock { offset } => {
                self.wall_offset = offset;
                self.update_clocks();
            }
            Input::Rebalance { group } => {
                if let Some(broker) = self.phase.broker_mut() {
                    broker.rebalance_group(&group);
                }
            }
            Input::Stop => self.stop(),
            Input::Wake => {}
        }
        if may_have_due_timers {
            self.wake();
        }
        self.pump();
        self.next_wake = self.find_next_wake();
    }

    /// The batch that contains this offset, if the node has a replica and the batch is in memory.
    pub fn batch_at(&self, topic: Uuid, partition: i32, offset: i64) -> Option<Bytes> {
        let log = self.log(topic, partition)?;
        match log.read(offset, log.end_offset(), 1, true).ok()? {
            Read::Ready { slices, .. } => Some(slices.concat().into()),
            Read::Load(_) => None,
        }
    }

    /// The node's replica of a partition.
    pub fn log(&self, topic: Uuid, partition: i32) -> Option<&Log> {
        let broker = self.phase.machines()?.broker.as_ref()?;
        Some(&broker.manager.replicas.get(PartitionId { topic, partition })?.log)
    }

    /// A partition as the active controller has it, including changes that are not committed yet. `None` on all other
    /// nodes.
    pub fn controller_partition(&self, topic: Uuid, partition: i32) -> Option<&PartitionRecord> {
        self.phase.machines()?.controller.as_ref()?.image().partition(topic, partition)
    }

    /// When the active controller fences a broker that sends no further heartbeat, by this node's clock. `None` on all
    /// other nodes.
    pub fn broker_session_end(&self, broker: i32) -> Option<Instant> {
        self.phase.machines()?.controller.as_ref()?.session_end(broker)
    }

    /// Whether this broker knows of a partition, wherever its replicas are.
    pub fn knows_partition(&self, topic: &str, partition: i32) -> bool {
        self.partition(topic, partition).is_some()
    }

    /// This broker's metadata of a partition.
    pub fn partition(&self, topic: &str, partition: i32) -> Option<&PartitionRecord> {
        let image = &self.phase.machines()?.broker.as_ref()?.env.metadata;
        image.partition(image.topic_id(topic)?, partition)
    }

    /// The offset after the last metadata record that this broker has applied. `None` for a node that is no broker.
    pub fn metadata_end(&self) -> Option<i64> {
        Some(self.phase.machines()?.broker.as_ref()?.env.metadata.end_offset())
    }

    /// The configs of a topic. With `None`, those that a new topic would have.
    pub fn topic_configs(&self, topic: Option<&str>) -> Vec<TopicConfigView> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        broker.map(|broker| view::topic_configs(broker, topic)).unwrap_or_default()
    }

    /// The current state of the node. While the node boots, the view has connections only.
    pub fn view(&self) -> NodeView {
        self.view_with(true)
    }

    /// Like [`Self::view`], but omits the partitions of internal topics unless `internal_partitions` is set. By default
    /// there are up to a hundred of them, and the UI rarely shows them.
    pub fn view_with(&self, internal_partitions: bool) -> NodeView {
        let mut view = NodeView {
            node_id: self.config.node_id,
            cluster_id: self.config.cluster_id,
            is_ready: matches!(&self.phase, Phase::Running(machines) if machines.is_ready),
            controller: ControllerView::default(),
            metadata_end: 0,
            brokers: Vec::new(),
            features: BTreeMap::new(),
            group_configs: BTreeMap::new(),
            broker_configs: BTreeMap::new(),
            topics: Vec::new(),
            groups: Vec::new(),
            transactions: Vec::new(),
            connections: self.connections.view(),
            store: StoreView { is_writing: self.store.in_flight.is_some(), failing: self.store.failing.clone() },
        };
        let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines() else { return view };
        view.controller = view::quorum(quorum);
        if let Some(image) =
            broker.as_ref().map(|broker| &*broker.env.metadata).or(controller.as_ref().map(Controller::image))
        {
            view.brokers = view::brokers(image);
            view.features = image.features.clone();
            view.group_configs = image.group_configs();
            view.broker_configs = image.broker_configs();
        }
        if let Some(broker) = broker {
            view.metadata_end = broker.env.metadata.end_offset();
            view.topics = view::topics(broker, internal_partitions);
            view.groups = broker.coordinators.groups.runtime().view(&broker.env);
            view.transactions = broker.coordinators.transactions.runtime().view();
        }
        view
    }

    /// The partitions of share groups that this node leads, and those whose state it stores.
    pub fn share_partitions(&self) -> Vec<SharePartitionView> {
        let Some(Machines { broker: Some(broker), .. }) = self.phase.machines() else { return Vec::new() };
        broker.shares.view(&broker.env).chain(broker.coordinators.share.runtime().view_states(&broker.env)).collect()
    }

    /// The client quotas, as this broker knows them.
    pub fn quotas(&self) -> Vec<QuotaView> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        let quotas = broker.into_iter().flat_map(|broker| &broker.env.metadata.quotas);
        quotas.map(|((entity, name), &value)| QuotaView { entity: entity.clone(), name: name.clone(), value }).collect()
    }

    /// The groups that this node coordinates. Cheaper than a whole view.
    pub fn groups(&self) -> Vec<crate::group::GroupView> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        broker.map(|broker| broker.coordinators.groups.runtime().view(&broker.env)).unwrap_or_default()
    }

    /// The transactional ids that this node coordinates.
    pub fn transactions(&self) -> Vec<crate::txn::TransactionView> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        broker.map(|broker| broker.coordinators.transactions.runtime().view()).unwrap_or_default()
    }

    /// The ACLs that this broker has applied, sorted by resource name and principal.
    pub fn acls(&self) -> Vec<Acl> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        broker.map(|broker| broker.env.metadata.acls.iter().cloned().collect()).unwrap_or_default()
    }

    /// The users with SCRAM credentials that this broker knows, sorted by name.
    pub fn users(&self) -> Vec<UserView> {
        let broker = self.phase.machines().and_then(|machines| machines.broker.as_ref());
        broker.map(|broker| view::users(&broker.env.metadata)).unwrap_or_default()
    }

    /// Takes the oldest output.
    pub fn poll(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The time of the next [`Input::Wake`], and its reason.
    pub fn next_wake(&self) -> Option<(Instant, &'static str)> {
        self.next_wake
    }

    fn find_next_wake(&self) -> Option<(Instant, &'static str)> {
        let retry = self.store.retry_at.map(|at| (at, "retry of the store"));
        let machines = self.phase.machines();
        let quorum = machines.and_then(|machines| machines.quorum.next_wake());
        let controller = machines.and_then(|machines| machines.controller.as_ref()?.next_wake());
        let broker = machines.and_then(|machines| machines.broker.as_ref()?.next_wake());
        let channels = self.channels.next_wake().map(|at| (at, "deadline of a request to another node"));
        let start = self.start_report_at.map(|at| (at, "report of a slow start"));
        let connections = earlier(self.logins.next_wake(), self.throttles.next_wake());
        [retry, quorum, controller, broker, channels, start, connections].into_iter().fold(None, earlier)
    }

    fn wall(&self) -> WallTime {
        self.wall_offset.at(self.now)
    }

    fn update_clocks(&mut self) {
        let now = self.now;
        let wall = self.wall();
        let observed = self.observed;
        let is_audited = self.access_log.needed.is_some();
        let Some(Machines { quorum, authorizer, controller, broker, .. }) = self.phase.machines_mut() else { return };
        authorizer.is_audited = is_audited;
        quorum.now = now;
        quorum.wall = wall;
        if let Some(controller) = controller {
            controller.now = now;
            controller.wall = wall;
            controller.observed = observed;
            controller.authorizer.is_audited = is_audited;
        }
        if let Some(broker) = broker {
            broker.env.now = now;
            broker.env.wall = wall;
            broker.env.observed = observed;
            broker.env.authorizer.is_audited = is_audited;
        }
    }

    fn wake(&mut self) {
        if self.store.retry_at.is_some_and(|at| at <= self.now) {
            self.store.retry_at = None;
            if matches!(self.phase, Phase::Booting(_)) {
                self.continue_boot();
            }
        }
        if self.start_report_at.is_some_and(|at| at <= self.now) {
            self.report_slow_start();
        }
        self.handle_login_deadlines();
        self.end_throttles();
        self.channels.wake(self.now);
        let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines_mut() else { return };
        quorum.wake();
        if let Some(controller) = controller {
            controller.wake();
        }
        if let Some(broker) = broker {
            broker.wake();
        }
    }

    fn report_slow_start(&mut self) {
        self.start_report_at = Some(self.now + START_REPORT_INTERVAL);
        let awaited = match &self.phase {
            Phase::Booting(_) => Some("its store to load the metadata log".to_owned()),
            Phase::Running(machines) => {
                let Machines { quorum, broker, .. } = &**machines;
                quorum.describe_missing_leader().or_else(|| broker.as_ref().map(Broker::describe_start))
            }
            Phase::Stopping { .. } | Phase::Stopped => None,
        };
        match awaited {
            Some(awaited) => {
                self.outputs.push_back(Output::Log(format!("not ready yet: the node waits for {awaited}")))
            }
            None => self.start_report_at = None,
        }
    }

    /// Delivers messages, serves requests and starts writes until nothing is left to do.
    fn pump(&mut self) {
        loop {
            while self.deliver_messages() || self.serve_next() {}
            self.start_listings();
            if !self.flush() {
                break;
            }
        }
        self.truncate_metadata();
        // With a failing store, the node stops without the last write.
        let is_failing = self.store.failing.is_some();
        let is_stored = self.store.in_flight.is_none() && (self.store.retry_at.is_none() || is_failing);
        if matches!(self.phase, Phase::Stopping { is_fenced: true, .. }) && is_stored {
            if is_failing {
                self.outputs
                    .push_back(Output::Log("stopping without the writes that the store has refused".to_owned()));
            }
            self.phase = Phase::Stopped;
            self.outputs.push_back(Output::Stopped);
        }
    }

    /// Routes the outputs of the quorum, the controller, the broker and the channels. Returns whether there were any.
    fn deliver_messages(&mut self) -> bool {
        let mut made_progress = self.apply_election_result();
        while let Some(output) = self.phase.machines_mut().and_then(|machines| machines.controller.as_mut()?.poll()) {
            made_progress = true;
            match output {
                ControllerOutput::Respond { request, frame } => self.end_request(request, End::Response(frame)),
                ControllerOutput::End { request, end } => self.end_request(request, end),
                ControllerOutput::Access(check) => self.report_access(check),
                ControllerOutput::Event(event) => self.outputs.push_back(Output::Event(event)),
            }
        }
        if let Some(Machines { quorum, controller, broker, .. }) = self.phase.machines_mut() {
            while let Some(batch) = controller.as_mut().and_then(Controller::next_proposal) {
                quorum.append(&batch);
            }
            if let Err(reason) = quorum.apply_committed() {
                self.fail(reason);
                return false;
            }
            if let Some(broker) = broker {
                if let Some(snapshot) = quorum.snapshot_after(broker.env.metadata.end_offset()) {
                    made_progress = true;
                    broker.load_snapshot(snapshot);
                }
                while let Some(records) = quorum.committed_from(broker.env.metadata.end_offset()) {
                    made_progress = true;
                    broker.apply_metadata(&records).expect("the quorum has applied the same records");
                }
            }
            if let Some(controller) = controller
                && controller.committed() < quorum.high_watermark()
            {
                made_progress = true;
                controller.commit(quorum);
            }
            quorum.send();
        }
        while let Some(output) = self.phase.machines_mut().and_then(|machines| machines.quorum.poll()) {
            made_progress = true;
            match output {
                QuorumOutput::Respond { request, frame } => self.end_request(request, End::Response(frame)),
                QuorumOutput::Send(request) => self.channels.send(self.now, request),
            }
        }
        while let Some(output) = self.phase.machines_mut().and_then(|machines| machines.broker.as_mut()?.poll()) {
            made_progress = true;
            self.handle_broker_output(output);
        }
        while let Some(output) = self.channels.poll() {
            made_progress = true;
            self.handle_channel_output(output);
        }
        while let Some(completion) = self.channels.next_completion() {
            made_progress = true;
            self.handle_completion(completion);
        }
        made_progress
    }

    /// Applies the result of an election: the leader runs the active controller, and the other nodes send their
    /// requests to it. Returns whether anything changed.
    fn apply_election_result(&mut self) -> bool {
        let Some(Machines { quorum, known_election, controller, .. }) = self.phase.machines_mut() else { return false };
        let leader = quorum.leader().filter(|&leader| leader != quorum.id() || quorum.is_leader());
        if *known_election == (quorum.epoch(), leader) {
            return false;
        }
        *known_election = (quorum.epoch(), leader);
        let pending = controller.take().map(Controller::into_requests).unwrap_or_default();
        if quorum.is_leader() {
            let config = self.config.clone();
            let settings = self.settings.clone();
            *controller = Some(Controller::new(config, settings, quorum.image(), quorum));
            if self.observed {
                self.outputs.push_back(Output::Event(Event::ControllerElected { epoch: quorum.epoch() }));
            }
        }
        self.update_clocks();
        self.channels.change_controller(self.now);
        for request in pending {
            self.end_request(request, End::Close("this node no longer leads the quorum".to_owned()));
        }
        true
    }

    fn handle_broker_output(&mut self, output: BrokerOutput) {
        match output {
            BrokerOutput::Respond { request, frame } => self.end_request(request, End::Response(frame)),
            BrokerOutput::Close { request, reason } => self.end_request(request, End::Close(reason)),
            BrokerOutput::NoResponse { request } => self.end_request(request, End::NoResponse),
            BrokerOutput::Block { request, is_blocking } => self.connections.set_blocking(request, is_blocking),
            BrokerOutput::Mute { conn, until } => self.mute(conn, until),
            BrokerOutput::Load { purpose, reads } => {
                let token = self.store.new_token();
                self.store.loads.insert(token, purpose);
                self.outputs.push_back(Output::Store(StoreCall::Load { token, reads }));
            }
            BrokerOutput::List { id, directory } => {
                self.store.listings.insert(id, directory);
            }
            // A follower that went on fetching into its closed logs could keep a slow disk busy, and never stop.
            BrokerOutput::Send(_) | BrokerOutput::Retry(_)
                if matches!(self.phase, Phase::Stopping { is_fenced: true, .. }) => {}
            BrokerOutput::Send(request) => self.channels.send(self.now, request),
            BrokerOutput::Retry(request) => self.channels.retry(self.now, request),
            BrokerOutput::Store(op) => self.store.other_ops.push(op),
            BrokerOutput::Clean { ops, call } => {
                self.store.other_ops.extend(ops);
                self.store.cleaner_call = Some(call);
            }
            BrokerOutput::Event(event) => self.outputs.push_back(Output::Event(event)),
            BrokerOutput::Log(line) => self.outputs.push_back(Output::Log(line)),
            BrokerOutput::Access(check) => self.report_access(check),
            BrokerOutput::Fail(reason) => self.fail(reason),
            BrokerOutput::Ready => self.become_ready(),
            BrokerOutput::ShutDown { clean_epoch } => self.close_logs(clean_epoch),
        }
    }

    fn report_access(&mut self, check: Check) {
        self.access_log.report(check, self.now, self.observed, &mut self.outputs);
    }

    fn become_ready(&mut self) {
        if let Some(machines) = self.phase.machines_mut().filter(|machines| !machines.is_ready) {
            machines.is_ready = true;
            self.start_report_at = None;
            self.warn_of_unused_security();
            self.outputs.push_back(Output::Ready);
        }
    }

    fn stop(&mut self) {
        self.start_report_at = None;
        match std::mem::replace(&mut self.phase, Phase::Stopped) {
            Phase::Running(mut machines) => {
                let has_broker = machines.broker.is_some();
                if let Some(broker) = &mut machines.broker {
                    broker.shut_down();
                }
                self.phase = Phase::Stopping { machines, is_fenced: false };
                if !has_broker {
                    self.close_logs(None);
                }
            }
            Phase::Booting(_) => self.outputs.push_back(Output::Stopped),
            phase @ (Phase::Stopping { .. } | Phase::Stopped) => self.phase = phase,
        }
    }

    /// Closes the logs of a stopping node. After a clean shutdown, `clean_epoch` is the epoch of the broker.
    fn close_logs(&mut self, clean_epoch: Option<i64>) {
        if let Phase::Stopping { machines, is_fenced: is_fenced @ false } = &mut self.phase {
            *is_fenced = true;
            // The clean shutdown file promises that no record is lost, so it must not reach the disk before the
            // records.
            let sync = StoreOp::Sync { directory: self.config.directory.clone() };
            let clean_epoch = clean_epoch.filter(|_| !machines.broker.iter().any(Broker::has_unrecovered_logs));
            let file = clean_epoch.map(|epoch| clean_shutdown_file(&self.config.directory, epoch));
            self.store.final_ops = [sync.clone()].into_iter().chain(file).chain([sync]).collect();
            if let Some(broker) = &mut machines.broker {
                broker.manager.close_logs(&mut broker.env);
            }
            machines.quorum.resign();
            machines.quorum.log.close();
        }
    }

    fn continue_boot(&mut self) {
        let wall = self.wall();
        let Phase::Booting(boot) = &mut self.phase else { return };
        match boot.step(|| self.store.new_token(), wall) {
            Ok(BootStep::Call(call)) => self.outputs.push_back(Output::Store(call)),
            Ok(BootStep::Done(booted)) => self.run(*booted),
            Err(error) => self.handle_boot_error(error),
        }
    }

    fn handle_boot_error(&mut self, error: BootError) {
        match error {
            BootError::Disk(reason) => {
                self.report_store_failure(reason);
                self.store.retry_at = Some(self.now + store::BACKOFF);
            }
            BootError::Refused(reason) => self.fail(reason),
        }
    }

    /// Stops the node, because it cannot be part of its cluster.
    fn fail(&mut self, reason: String) {
        self.phase = Phase::Stopped;
        self.start_report_at = None;
        self.outputs.push_back(Output::BootFailed { reason });
    }

    /// Starts the quorum, the controller and the broker.
    fn run(&mut self, Booted { metadata, image, election, disk, ops }: Booted) {
        let now = self.now;
        let wall = self.wall();
        let config = self.config.clone();
        let settings = self.settings.clone();
        let base = metadata.base.clone();
        let node = (config.clone(), settings.clone(), disk.directory_id);
        let quorum = Quorum::new(node, metadata, election, (now, wall));
        self.store.other_ops = ops;
        // Without other voters, the node leads at once.
        let controller = quorum.is_leader().then(|| Controller::new(config.clone(), settings.clone(), image, &quorum));
        let epoch = quorum.epoch();
        let broker = config.has_role(Role::Broker).then(|| {
            let mut broker = Broker::new(config, settings, disk, base, epoch, now, wall);
            broker.register();
            broker
        });
        let has_broker = broker.is_some();
        let known_election = (epoch, quorum.leader().filter(|_| quorum.is_leader()));
        let authorizer = Authorizer::new(&self.settings);
        let machines = Machines { quorum, authorizer, known_election, controller, broker, is_ready: false };
        self.phase = Phase::Running(Box::new(machines));
        self.update_clocks();
        if !has_broker {
            self.become_ready();
        }
    }
}
