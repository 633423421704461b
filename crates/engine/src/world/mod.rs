//! The engine: nodes, disks, links and actors on one virtual clock.

mod actors;
mod app_host;
mod app_log;
mod clients;
mod connections;
mod http;
mod logs;
mod nodes;
mod other_cluster;
mod processes;
mod programs;
mod security;
mod shutdown;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use shore_app::HttpResponse;
use shore_app::external::External;
use shore_base::{ConnId, Instant, MapValues, NodeId, Random, SmallMap, SmallSort, WallTime};
use shore_broker::{Input, Node, NodeConfig};
use shore_log::memory::MemoryStore;
use shore_log::storage::{StoreCall, StoreOp};
use shore_wire::frame::Frame;

use crate::action::{ActionError, RollingRestart, Speed, TrackedActions};
use crate::actor::{ActorId, Actors};
use crate::catalogue::Catalogue;
use crate::disk::Disk;
use crate::event::{Event, EventRecorder};
use crate::links::Links;
use crate::node::{NodeDisk, NodeSlot};
use crate::observer::Observer;
use crate::pace::Budget;
use crate::program::ProgramEvent;
use crate::queue::{Due, Pending, Queue, WakeTarget};
use crate::remote::Uplink;
use crate::rules::Rules;
use crate::trace::{EntryKind, Trace};
pub use app_log::ApplicationFailure;
use http::Http;
pub use logs::HostFiles;
use other_cluster::Gateway;
pub use other_cluster::{Packet, Payload, REMOTE_USER};
pub use security::ClientConnection;
use shore_wire::security::acl::{Acl, smallest_set};
use shutdown::Shutdown;

pub(crate) use http::Sender;

/// Committed offsets by group, topic and partition.
pub type GroupOffsets = BTreeMap<(Rc<str>, Rc<str>, i32), i64>;

/// The default wall clock: 2026-01-01T00:00:00Z.
const DEFAULT_WALL: WallTime = WallTime::from_millis(1_767_225_600_000);

/// Nodes, disks, links and actors on one virtual clock.
///
/// A host calls `advance`, `receive`, `store_reply` and actions, then [`Engine::poll`] until it returns `None`, and
/// then waits until [`Engine::next_due`]. Cloning a world is cheap; both continue independently.
#[derive(Clone)]
pub struct Engine {
    pub(crate) seed: u64,
    pub(crate) now: Instant,
    /// The wall clock at [`Instant::ZERO`].
    pub(crate) wall: WallTime,
    pub(crate) is_paused: bool,
    shutdown: Option<Shutdown>,
    /// `None` if actions cannot change the speed.
    pub(crate) speed: Option<Speed>,
    pub(crate) nodes: SmallMap<NodeId, NodeSlot>,
    /// Static configs of all nodes.
    shared_configs: BTreeMap<String, String>,
    pub(crate) links: Links,
    /// Set if this world has only clients, whose cluster runs in another world.
    pub(crate) uplink: Option<Uplink>,
    /// Outbound connections to remote nodes, each with its local node and that node's id for it. `None` if the host has
    /// no network.
    peers: Option<SmallMap<ConnId, (NodeId, ConnId)>>,
    /// Set if there is another cluster.
    gateway: Option<Box<Gateway>>,
    pub(crate) actors: Actors,
    pub(crate) external: External,
    pub(crate) catalogue: Box<dyn Catalogue>,
    http: Http,
    pub(crate) version_limits: app_host::VersionLimits,
    pub(crate) tracked: TrackedActions,
    pub(crate) rules: Rules,
    pub(crate) rolling_restart: Option<RollingRestart>,
    pub(crate) queue: Queue,
    /// The number of simulation steps so far.
    steps: u64,
    /// The last step in which an application has run.
    last_application_step: u64,
    failures: VecDeque<ApplicationFailure>,
    pub(crate) outputs: VecDeque<WorldOutput>,
    /// The ACLs that requests have needed. `None` without an audit.
    needed_acls: Option<BTreeSet<Acl>>,
    pub(crate) recorder: EventRecorder,
    pub(crate) observer: Option<Box<dyn Observer>>,
    host_files: Option<HostFiles>,
    pub(crate) trace: Trace,
    /// Decides which writes survive a crash.
    crashes: Random,
}

/// A message from the world to its host.
#[derive(Clone, Debug)]
pub enum WorldOutput {
    /// A response for a connection from outside. Responses of a connection are in the order of its requests.
    Respond { conn: ConnId, frame: Frame },
    /// The world has closed the connection.
    Close { conn: ConnId, reason: String },
    /// A node connects to a node outside the world. The host replies with [`Engine::peer_opened`] or
    /// [`Engine::peer_closed`]. Only after [`Engine::allow_peers`].
    Dial { conn: ConnId, host: String, port: u16 },
    /// A request for a node outside the world, without its length prefix. The host replies with
    /// [`Engine::peer_responded`].
    SendRequest { conn: ConnId, frame: Bytes },
    /// A node closes its connection to a node outside the world.
    Disconnect { conn: ConnId },
    /// A store call of a node with an external disk. The host replies with [`Engine::store_reply`], in order.
    Store { node: NodeId, call: StoreCall },
    /// An event from a client for its program.
    Program { client: ActorId, event: ProgramEvent },
    /// The response to [`Engine::request_http`].
    Http { number: u32, response: HttpResponse },
    /// A timer of [`Engine::set_timer`] has expired.
    Timer(u32),
    /// A line of the node's log.
    Log { node: NodeId, line: String },
    /// A line of an application's log, which begins with the application's name.
    ApplicationLog(String),
    /// The node is registered and serves clients.
    Ready { node: NodeId },
    /// The node's config is invalid, or the node must not use its files. The node is down. If
    /// a tracked action has started the node, this is the action's result instead.
    BootFailed { node: NodeId, reason: String },
    /// The node has stopped. If its store was failing, it has lost its last writes.
    Stopped { node: NodeId, has_lost_writes: bool },
    /// All nodes have stopped after [`Engine::shut_down`].
    ShutDown,
}

impl Engine {
    /// Creates an engine without nodes and actors. The same seed and the same inputs give the same events.
    pub fn new(seed: u64, catalogue: impl Catalogue) -> Self {
        Self {
            seed,
            now: Instant::ZERO,
            wall: DEFAULT_WALL,
            is_paused: false,
            shutdown: None,
            speed: None,
            nodes: SmallMap::new(),
            shared_configs: BTreeMap::new(),
            links: Links::new(seed),
            uplink: None,
            peers: None,
            gateway: None,
            actors: Actors::default(),
            external: External::default(),
            catalogue: Box::new(catalogue),
            http: Http::default(),
            version_limits: SmallMap::new(),
            tracked: TrackedActions::default(),
            rules: Rules::new(seed),
            rolling_restart: None,
            queue: Queue::default(),
            steps: 0,
            last_application_step: 0,
            failures: VecDeque::new(),
            outputs: VecDeque::new(),
            recorder: EventRecorder::default(),
            needed_acls: None,
            observer: None,
            host_files: None,
            trace: Trace::new(seed),
            crashes: Random::stream(seed, "crashes"),
        }
    }

    /// Lets a new engine continue the clock and the count of steps of another one.
    pub fn begin_at(&mut self, now: Instant, steps: u64) {
        assert!(self.nodes.is_empty(), "the clock of a running cluster must not jump");
        self.now = now;
        self.steps = steps;
    }

    /// Adds a node and starts it.
    pub fn boot(&mut self, mut config: NodeConfig, disk: Disk) {
        config.static_configs.extend(self.shared_configs.clone());
        let node = config.node_id;
        assert!(!self.nodes.contains_key(&node), "node {node} exists already");
        self.nodes.insert(node, NodeSlot::new(config, disk));
        self.update_zones();
        self.start_node(node);
    }

    /// The seed of [`Self::new`].
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// The virtual time.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// The wall clock at [`Self::now`].
    pub fn wall(&self) -> WallTime {
        self.wall.at(self.now)
    }

    /// Sets the wall clock: at boot, and when a host continues after a sleep.
    pub fn set_wall(&mut self, reading: WallTime) {
        self.wall = reading.offset_from(self.now);
        self.trace.record(self.now, EntryKind::WallTime, &[self.wall.as_millis() as u64], &[]);
        let nodes: Vec<NodeId> = self.nodes.keys().copied().collect();
        for node in nodes {
            self.drive_node(node, Input::WallClock { offset: self.wall });
        }
    }

    /// Allows actions to pause the clock and to change its speed, which is real time at first. For hosts that let time
    /// pass at [`Engine::speed`].
    pub fn allow_speed_changes(&mut self) {
        self.speed.get_or_insert(Speed::REAL_TIME);
    }

    pub fn allows_speed_changes(&self) -> bool {
        self.speed.is_some()
    }

    /// How fast the host should let virtual time pass, unless the clock is paused.
    pub fn speed(&self) -> Speed {
        self.speed.unwrap_or(Speed::REAL_TIME)
    }

    /// Whether an action has paused the clock, so that [`Self::advance`] does not move it.
    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Advances the clock to `to` and handles every item that is due on the way, each at its own time. Stops early if
    /// an action pauses the clock.
    pub fn advance(&mut self, to: Instant) {
        self.advance_within(to, &mut Budget::Unlimited);
    }

    /// Like [`Self::advance`], but once the budget is spent, only the clock advances. The next call then handles the
    /// remaining items late, as an overloaded machine would.
    pub fn advance_within(&mut self, to: Instant, budget: &mut Budget) {
        loop {
            let to = if self.is_paused { self.now } else { to };
            if !self.step_within(to, budget) {
                return self.wait(to);
            }
        }
    }

    /// Handles the next item that is due until then. Returns false if there is none, or if the budget is spent.
    pub fn step_within(&mut self, until: Instant, budget: &mut Budget) -> bool {
        if budget.is_spent() {
            return false;
        }
        let Some((at, due)) = self.queue.pop(until) else { return false };
        self.wait(at);
        self.handle_due(due);
        // Only applications can cause work without end. The work of nodes follows from requests.
        if self.last_application_step == self.steps {
            budget.charge_step();
        }
        true
    }

    /// Runs one simulation step: advances to the next scheduled item and handles it. Returns the time, or `None` if
    /// nothing is scheduled.
    pub fn step(&mut self) -> Option<Instant> {
        self.step_within(Instant::MAX, &mut Budget::Unlimited).then_some(self.now)
    }

    /// The number of simulation steps so far. Together with the time, it orders an input relative to the steps.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    /// Advances the clock without handling the items that are due.
    pub fn wait(&mut self, until: Instant) {
        self.now = self.now.max(until);
    }

    /// The time of the next scheduled item, and a description.
    pub fn next_due(&self) -> Option<(Instant, &'static str)> {
        self.queue.next_due()
    }

    /// Returns the next output for the host.
    pub fn poll(&mut self) -> Option<WorldOutput> {
        loop {
            let output = self.outputs.pop_front()?;
            if let Some(output) = self.divert_to_direct_client(output) {
                return Some(output);
            }
        }
    }

    /// Whether outputs are queued for [`Self::poll`].
    pub fn has_outputs(&self) -> bool {
        !self.outputs.is_empty()
    }

    /// Starts to collect events for [`Engine::events`].
    pub fn subscribe(&mut self) {
        self.recorder.subscribe();
        for node in self.nodes.values_mut().filter_map(NodeSlot::node_mut) {
            node.observe(true);
        }
    }

    /// Starts to collect the ACLs for [`Self::needed_acls`], or starts again. It works with and without an authorizer.
    pub fn audit_access(&mut self) {
        self.needed_acls = Some(BTreeSet::new());
        for node in self.nodes.values_mut().filter_map(NodeSlot::node_mut) {
            node.audit_access(true);
        }
    }

    /// The fewest ACLs that allow what requests have tried since [`Self::audit_access`], sorted by principal. Filters of
    /// listings, the host and the nodes need none.
    pub fn needed_acls(&self) -> Vec<Acl> {
        self.needed_acls.as_ref().map(smallest_set).unwrap_or_default()
    }

    /// Takes the events since the last call. Empty without a subscription.
    pub fn events(&mut self) -> Vec<Event> {
        self.update_observer();
        self.recorder.take()
    }

    /// Starts the trace. To compare two runs, call this before anything happens.
    pub fn start_trace(&mut self) {
        self.trace.enable();
    }

    /// Also keeps the trace as text, for finding the first difference between two runs.
    pub fn keep_trace_lines(&mut self) {
        self.trace.keep_lines();
    }

    /// Takes the lines since the last call. Empty without [`Self::keep_trace_lines`].
    pub fn take_trace_lines(&mut self) -> Vec<String> {
        self.trace.take_lines()
    }

    /// The hash of the trace. Equal runs have equal hashes.
    pub fn trace_hash(&self) -> u64 {
        self.trace.hash()
    }

    /// A running node.
    pub fn node(&self, node: NodeId) -> Option<&Node> {
        self.nodes.get(&node)?.node()
    }

    /// When `controller` fences a broker that sends no further heartbeat. `None` unless it is the active controller.
    pub fn broker_session_end(&self, controller: NodeId, broker: NodeId) -> Option<Instant> {
        let slot = self.nodes.get(&controller)?;
        Some(slot.clock.to_world_time(slot.node()?.broker_session_end(broker.0)?))
    }

    /// All nodes that are not down.
    pub fn running_nodes(&self) -> impl Iterator<Item = &Node> {
        self.nodes.values().filter_map(NodeSlot::node)
    }

    /// The committed offsets of the groups whose coordinators are running.
    pub fn group_offsets(&self) -> GroupOffsets {
        let mut groups: Vec<_> = self.running_nodes().flat_map(|node| node.groups()).collect();
        // A coordinator that is cut off has an old state of the group.
        groups.small_sort_by_key(|group| {
            (group.generation, group.offsets.iter().map(|offset| offset.committed_at).max())
        });
        let mut offsets = GroupOffsets::new();
        for group in groups {
            let key = |topic: &str, partition| ((*group.group).into(), topic.into(), partition);
            offsets.extend(group.offsets.iter().map(|offset| (key(&offset.topic, offset.partition), offset.offset)));
        }
        offsets
    }

    /// The `broker.rack` of a node.
    pub fn rack_of(&self, node: NodeId) -> Option<String> {
        self.nodes.get(&node)?.rack()
    }

    /// The files of the terminals, the database and the object store.
    pub fn external(&self) -> &External {
        &self.external
    }

    pub fn external_mut(&mut self) -> &mut External {
        &mut self.external
    }

    /// The files of all modelled disks.
    pub fn files(&self) -> impl Iterator<Item = (NodeId, &MemoryStore)> {
        self.nodes.keys().filter_map(|&node| Some((node, self.files_of(node)?)))
    }

    /// The files of a node, if its disk is modelled.
    pub fn files_of(&self, node: NodeId) -> Option<&MemoryStore> {
        self.nodes.get(&node)?.files()
    }

    /// Changes the files on a modelled disk, as another program would.
    pub fn change_files(&mut self, node: NodeId, op: StoreOp) -> Result<(), ActionError> {
        let slot = self.nodes.get_mut(&node).ok_or_else(|| format!("there is no node {node}"))?;
        slot.model_disk()?.apply(op).map_err(|error| ActionError(error.to_string()))
    }

    /// Whether a node is down, or a fault of a disk, a link or a connection is in effect.
    pub fn has_lasting_fault(&self) -> bool {
        let has_faulty_node = self.nodes.values().any(|slot| slot.is_down() || slot.disk_fault().is_some());
        has_faulty_node || self.faulty_zone().is_some() || self.links.has_fault()
    }

    /// The size of all files on modelled disks.
    pub fn file_bytes(&self) -> u64 {
        self.files().map(|(_, files)| files.size_bytes()).sum()
    }

    /// The number of store calls to a modelled disk so far.
    pub fn disk_calls(&self, node: NodeId) -> u64 {
        match self.nodes.get(&node).map(|slot| &slot.disk) {
            Some(NodeDisk::Model(disk)) => disk.calls(),
            _ => 0,
        }
    }

    fn handle_due(&mut self, due: Due) {
        self.steps += 1;
        match due {
            Due::Pending(pending, cause) => {
                self.recorder.cause = cause;
                self.handle_pending(pending);
            }
            Due::Wake(target, reason) => {
                self.recorder.cause = None;
                self.queue.check_for_busy_loop(self.now, target, reason);
                match target {
                    WakeTarget::Node(node) => {
                        self.trace.record(self.now, EntryKind::Wake, &[0, node.0 as u64], &[]);
                        self.drive_node(node, Input::Wake);
                    }
                    WakeTarget::Actor(actor) => {
                        self.trace.record(self.now, EntryKind::Wake, &[1, u64::from(actor.0)], &[]);
                        self.wake_actor(actor);
                    }
                    WakeTarget::RollingRestart => self.continue_rolling_restart(),
                    WakeTarget::Shutdown => self.kill_stopping_applications(),
                    WakeTarget::Timer(timer) => self.outputs.push_back(WorldOutput::Timer(timer)),
                }
            }
        }
        self.recorder.cause = None;
        self.finish_observed_step();
    }

    fn handle_pending(&mut self, pending: Pending) {
        match pending {
            Pending::Dialled { conn } => self.handle_dial(conn),
            Pending::Accepted { conn } => self.deliver_accept(conn),
            Pending::Request { conn, frame } => self.deliver_sent_request(conn, frame),
            Pending::Released { conn } => self.end_delay(conn),
            Pending::Response { conn, frame } => self.deliver_response(conn, frame),
            Pending::ClosedForClient { conn } => self.notify_client_of_close(conn),
            Pending::ClosedForNode { conn } => self.notify_node_of_close(conn),
            Pending::Http(id) => self.deliver_http(id),
            Pending::Disk { node, incarnation } => self.complete_store_call(node, incarnation),
            Pending::Act(action) => self.carry_out_or_report(&*action),
        }
    }
}
