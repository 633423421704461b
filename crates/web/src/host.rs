//! The loop that runs a cluster of the npm package. Its clients are outside, and its disks are the store.
//!
//! The program around a [`Host`] owns the timers. One turn is:
//! 1. [`Host::pass_time`]: the real time since the last turn passes in the world.
//! 2. Requests of outside clients and actions go into [`Host::world`].
//! 3. [`Host::poll`] returns what leaves the world, until it returns `None`.
//! 4. [`Host::rest`] starts pending store calls and returns when the next turn is due.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use shore_base::{Duration, Instant, NodeId, Wall};
use shore_broker::{CONTROLLERS, Durability, NodeConfig, default_configs, node_directory};
use shore_log::storage::{StoreCall, StoreReply};
use shore_sim::{Disk, World, WorldOutput};

use crate::browser::{entropy, now_micros};
use crate::pace::Pace;
use crate::store::Store;

/// The first broker.
const NODE: NodeId = NodeId(1);

/// The virtual time that each turn of a repeatable cluster takes. A program that is never idle lets time pass, too.
const TURN_TIME: Duration = Duration::from_micros(50);
/// The virtual time that a store call takes at most while time runs as fast as it can.
const MAX_STORE_TIME: Duration = Duration::from_millis(500);
/// The longest turn while time runs as fast as it can, in microseconds. Others need the thread, too.
const MAX_TURN_MICROS: u64 = 10_000;

/// The limits for logs in memory, in bytes: for a store in memory, and for the cache of any other store.
const MAX_MEMORY_BYTES: u64 = 1 << 30;
const MAX_CACHE_BYTES: u64 = 256 << 20;

/// The brokers and the controllers of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    /// Their ids are 1 to this number.
    pub brokers: i32,
    pub controllers: &'static [NodeId],
}

impl Layout {
    /// The nodes of a new cluster.
    pub const fn new(brokers: i32) -> Self {
        Self { brokers, controllers: if brokers == 1 { &[NODE] } else { &CONTROLLERS } }
    }

    /// Returns the nodes of the cluster in a store, with as many brokers as `wanted`. A cluster keeps its controllers. If it
    /// began with one broker, that is the controller.
    pub async fn of(store: &Store, wanted: Option<i32>) -> Result<Self, String> {
        let mut stored = 0;
        while store.has_node(NodeId(stored + 1)).await? {
            stored += 1;
        }
        let brokers = wanted.unwrap_or(stored.max(1));
        if brokers < stored {
            return Err(format!("the store has {stored} brokers, so at least as many must start, not {brokers}"));
        }
        if stored == 0 {
            return Ok(Self::new(brokers));
        }
        let mut controllers = 0;
        while controllers < CONTROLLERS.len() && store.has_node(CONTROLLERS[controllers]).await? {
            controllers += 1;
        }
        Ok(Self { brokers, controllers: if controllers == 0 { &[NODE] } else { &CONTROLLERS[..controllers] } })
    }

    pub fn nodes(self) -> impl Iterator<Item = NodeId> {
        (1..=self.brokers).map(NodeId).chain(CONTROLLERS)
    }
}

/// The port of the first broker.
const FIRST_PORT: u16 = 9092;

/// A node with the defaults of `shore serve`, in a cluster with this many brokers.
pub fn node_config(store: &Store, brokers: usize) -> NodeConfig {
    let is_in_memory = store.is_in_memory();
    let memory_bytes = if is_in_memory { MAX_MEMORY_BYTES } else { MAX_CACHE_BYTES };
    NodeConfig {
        node_id: NODE,
        cluster_id: store.cluster_id(),
        directory: node_directory(NODE),
        advertised_host: "localhost".into(),
        advertised_port: FIRST_PORT,
        static_configs: default_configs(brokers),
        durability: if is_in_memory { Durability::Memory } else { Durability::Written },
        cache_bytes: memory_bytes,
        memory_ceiling_bytes: is_in_memory.then_some(memory_bytes),
        seed: entropy(),
    }
}

/// A world with the nodes of a cluster, a clock that follows real time, and a store.
pub struct Host {
    world: World,
    pace: Pace,
    store: Rc<Store>,
    calls: Vec<(NodeId, StoreCall)>,
    /// The nodes whose calls the store is carrying out.
    running: Vec<NodeId>,
    replies: Rc<RefCell<Vec<StoreReply>>>,
    /// Since when calls are pending.
    busy_since: Option<Instant>,
    on_reply: Rc<dyn Fn()>,
    /// What left the world and was not polled yet.
    outputs: VecDeque<WorldOutput>,
    /// Until then, time runs as fast as it can.
    fast_forward_to: Option<Instant>,
    /// Neither time passes nor messages move. Only a fast-forward and single steps change the world.
    is_paused: bool,
    /// Set if the cluster is repeatable: the real time since its clock has last jumped.
    since_jump: Option<Duration>,
}

impl Host {
    /// Boots the nodes of a cluster in a new world. `on_reply` is called when the store has answered and a turn is due.
    pub fn boot(mut world: World, nodes: Vec<NodeConfig>, store: Rc<Store>, on_reply: Rc<dyn Fn()>) -> Self {
        nodes.into_iter().for_each(|node| world.boot(node, Disk::External));
        Self {
            world,
            pace: Pace::new(now_micros()),
            store,
            calls: Vec::new(),
            running: Vec::new(),
            replies: Rc::default(),
            busy_since: None,
            on_reply,
            outputs: VecDeque::new(),
            fast_forward_to: None,
            is_paused: false,
            since_jump: None,
        }
    }

    pub fn world(&mut self) -> &mut World {
        &mut self.world
    }

    /// Makes the run independent of the machine's speed. While the program is busy, the clock moves by a fixed time in each turn.
    /// While it is idle, the clock jumps from one due thing to the next, at the pace of real time.
    pub fn make_repeatable(&mut self) {
        self.since_jump = Some(Duration::ZERO);
    }

    pub fn pause(&mut self, is_paused: bool) {
        self.catch_up();
        self.is_paused = is_paused;
    }

    /// The cluster's wall clock.
    pub fn wall(&self) -> Wall {
        let step = self.pace.peek(now_micros());
        later(self.world.wall(), if self.follows_real_time() { step.passed + step.lost } else { Duration::ZERO })
    }

    fn follows_real_time(&self) -> bool {
        !(self.is_paused || self.world.is_paused() || self.is_fast_forwarding() || self.since_jump.is_some())
    }

    /// Lets this much virtual time pass as fast as the core and the store can, over as many turns as it takes.
    pub fn fast_forward(&mut self, by: Duration) {
        self.catch_up();
        self.fast_forward_to = Some(self.world.now() + by);
    }

    pub fn is_fast_forwarding(&self) -> bool {
        self.fast_forward_to.is_some()
    }

    /// Delivers the store's replies and lets time pass. `has_slept`: nothing has happened since [`Host::rest`].
    pub fn pass_time(&mut self, has_slept: bool) {
        self.deliver_replies();
        self.catch_up();
        if let Some(end) = self.fast_forward_to {
            self.hurry(end);
            self.fast_forward_to = Some(end).filter(|end| self.world.now() < *end);
        } else if let Some(since_jump) = self.since_jump.as_mut().filter(|_| !self.is_paused) {
            match self.world.next_due() {
                Some((due, _)) if has_slept => {
                    *since_jump = Duration::ZERO;
                    self.world.advance(due);
                }
                _ => self.world.advance(self.world.now() + TURN_TIME),
            }
        }
    }

    /// Lets the real time since the last call pass, if the clock follows it.
    pub fn catch_up(&mut self) {
        let step = self.pace.step(now_micros());
        if let Some(since_jump) = &mut self.since_jump {
            *since_jump += step.passed;
        }
        if !self.follows_real_time() {
            return;
        }
        self.world.advance(self.world.now() + step.passed);
        if step.lost > Duration::ZERO {
            // Records carry the time of day, whatever the cluster missed.
            self.world.set_wall(later(self.world.wall(), step.lost));
        }
    }

    /// Lets time pass from one due event to the next. Returns early if the store is busy, if the turn takes too long, or if the
    /// program has to answer a client.
    fn hurry(&mut self, until: Instant) {
        let start = now_micros();
        loop {
            self.collect();
            if self.outputs.iter().any(|output| matches!(output, WorldOutput::Program { .. } | WorldOutput::Timer(_))) {
                return;
            }
            let until = self.busy_since.map_or(until, |since| until.min(since + MAX_STORE_TIME));
            match self.world.next_due() {
                Some((due, _)) if due <= until => {
                    if now_micros() - start > MAX_TURN_MICROS {
                        return;
                    }
                    self.world.step();
                }
                _ => return self.world.advance(until),
            }
        }
    }

    /// What leaves the world next, except for store calls.
    pub fn poll(&mut self) -> Option<WorldOutput> {
        self.collect();
        self.outputs.pop_front()
    }

    fn collect(&mut self) {
        loop {
            if !self.is_paused {
                // Delivers messages that take no time.
                self.world.advance(self.world.now());
            }
            let Some(output) = self.world.poll() else { return };
            match output {
                WorldOutput::Store { node, call } => match self.store.answer(call) {
                    Ok(reply) => self.world.store_reply(node, reply),
                    Err(call) => {
                        self.busy_since.get_or_insert(self.world.now());
                        self.calls.push((node, call));
                    }
                },
                other => self.outputs.push_back(other),
            }
        }
    }

    fn deliver_replies(&mut self) {
        let replies = self.replies.take();
        if replies.is_empty() {
            return;
        }
        self.busy_since = (!self.calls.is_empty()).then(|| self.world.now());
        for (node, reply) in self.running.drain(..).zip(replies) {
            self.world.store_reply(node, reply);
        }
    }

    /// Starts pending store calls. Returns how long to sleep before the next turn, or `None` if only a reply of the
    /// store or an action can make progress.
    pub fn rest(&mut self, has_clients: bool) -> Option<Duration> {
        self.collect();
        if self.running.is_empty() && !self.calls.is_empty() {
            let (nodes, calls) = std::mem::take(&mut self.calls).into_iter().unzip();
            self.running = nodes;
            let (replies, on_reply) = (self.replies.clone(), self.on_reply.clone());
            self.store.start(calls, move |answered| {
                replies.replace(answered);
                on_reply();
            });
        }
        if self.fast_forward_to.is_some() {
            return self.running.is_empty().then_some(Duration::ZERO);
        }
        if self.is_paused || self.world.is_paused() {
            return None;
        }
        let wait = self.world.next_due().map_or(Duration::MAX, |(due, _)| due.since(self.world.now()));
        Some(match self.since_jump {
            // Only a sleep lets the clock jump, so there must be one.
            Some(since_jump) => self.pace.sleep(wait.saturating_sub(since_jump).max(TURN_TIME), false),
            None => self.pace.sleep(wait, has_clients),
        })
    }
}

fn later(wall: Wall, by: Duration) -> Wall {
    Wall::from_millis(wall.as_millis() + by.as_millis() as i64)
}
