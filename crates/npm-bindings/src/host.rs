//! The loop that runs a cluster of the npm package. Its clients are external, and a store backs its disks.
//!
//! The caller of a [`Host`] owns the timers. One iteration of the loop is:
//! 1. [`Host::pass_time`]: advances the world by the real time since the last iteration.
//! 2. Requests of external clients and actions go into [`Host::world`].
//! 3. [`Host::poll`] returns the world's outputs, until it returns `None`.
//! 4. [`Host::prepare_sleep`] starts pending store calls and returns when the next iteration is due.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;

use shore_base::{Duration, Instant, NodeId, WallTime};
use shore_broker::{Durability, NodeConfig};
use shore_fault_search::SealedCluster;
use shore_history::recording::InitialState;
use shore_log::storage::{StoreCall, StoreReply, Token};
use shore_sim::layout::base_config;
use shore_sim::pace::{Budget, Pace};
use shore_sim::saved::SavedApplications;
use shore_sim::{Action, ActionError, Disk, StartError, Ticket, World, WorldOutput};
use shore_wasm_storage::browser::{entropy, now_micros, reserve_memory};
use shore_wasm_storage::store::{Store, application_changes};

/// The virtual time per iteration of a deterministic cluster, so that time also advances if the program is never idle.
const ITERATION_TIME: Duration = Duration::from_micros(50);
/// How much virtual time one [`Host::skip`] may cover. A tracked action's end is only noticed between skips.
const MAX_SKIP: Duration = Duration::from_millis(100);
/// How much virtual time a store call may take during a fast-forward.
const MAX_STORE_TIME: Duration = Duration::from_millis(500);
/// How long one iteration of a fast-forward may block the thread, in microseconds.
const MAX_ITERATION_MICROS: u64 = 10_000;
/// Reading the real clock is a call into JavaScript.
const STEPS_PER_CLOCK_READ: u64 = 16;

/// The memory limits for logs: for an in-memory store, and for the cache of any other store.
const MAX_MEMORY_BYTES: u64 = 1 << 30;
const MAX_CACHE_BYTES: u64 = 256 << 20;

/// A node with the defaults of `shore serve`, in a cluster with this many brokers.
pub fn node_config(store: &Store, brokers: usize) -> NodeConfig {
    let is_in_memory = store.is_in_memory();
    let memory_bytes = if is_in_memory { MAX_MEMORY_BYTES } else { MAX_CACHE_BYTES };
    NodeConfig {
        durability: if is_in_memory { Durability::Memory } else { Durability::Written },
        cache_bytes: memory_bytes,
        memory_ceiling_bytes: is_in_memory.then_some(memory_bytes),
        ..base_config(store.cluster_id(), brokers, entropy())
    }
}

/// A world with the nodes of a cluster, a clock that follows real time, and a store.
pub struct Host {
    /// Has only the clients if the cluster is sealed.
    world: World,
    sealed: Option<SealedCluster>,
    pace: Pace,
    /// What remains for this iteration, and the virtual time at its beginning.
    budget: Budget,
    iteration_start: Instant,
    store: Rc<Store>,
    calls: Vec<(NodeId, StoreCall)>,
    /// The nodes whose calls the store is executing.
    in_flight_nodes: Vec<NodeId>,
    stored_applications: SavedApplications,
    /// Set while the store writes these, before the calls of `in_flight_nodes`.
    in_flight_applications: Option<SavedApplications>,
    has_failed_to_save: bool,
    replies: Rc<RefCell<Vec<StoreReply>>>,
    /// The time since which calls have been pending.
    busy_since: Option<Instant>,
    on_reply: Rc<dyn Fn()>,
    /// World outputs that have not been polled yet.
    outputs: VecDeque<WorldOutput>,
    /// The end of the current fast-forward.
    fast_forward_to: Option<Instant>,
    /// The clock and message delivery are stopped. Only a fast-forward and single steps change the world.
    is_paused: bool,
    /// Set if the cluster is deterministic: the real time since the last jump of its clock.
    since_jump: Option<Duration>,
}

impl Host {
    /// Boots the nodes of a cluster in a new world. `on_reply` is called when the store has replied.
    pub fn boot(mut world: World, nodes: Vec<NodeConfig>, store: Rc<Store>, on_reply: Rc<dyn Fn()>) -> Self {
        for node in nodes {
            world.boot(node, Disk::External);
        }
        Self {
            budget: Budget::Unlimited,
            iteration_start: world.now(),
            stored_applications: world.save_applications(),
            in_flight_applications: None,
            has_failed_to_save: false,
            world,
            sealed: None,
            pace: Pace::new(now_micros()),
            store,
            calls: Vec::new(),
            in_flight_nodes: Vec::new(),
            replies: Rc::default(),
            busy_since: None,
            on_reply,
            outputs: VecDeque::new(),
            fast_forward_to: None,
            is_paused: false,
            since_jump: None,
        }
    }

    /// Starts a deterministic cluster whose run is recorded. It is ready at once.
    pub fn seal(initial_state: InitialState) -> Result<Self, StartError> {
        let (sealed, world) = SealedCluster::start(initial_state)?;
        let host = Self::boot(world, Vec::new(), Rc::new(Store::in_memory()), Rc::new(|| {}));
        Ok(Self { sealed: Some(sealed), since_jump: Some(Duration::ZERO), ..host })
    }

    /// The world of the clients.
    pub fn world(&mut self) -> &mut World {
        &mut self.world
    }

    /// The world of the nodes.
    pub fn cluster(&self) -> &World {
        self.sealed.as_ref().map_or(&self.world, SealedCluster::world)
    }

    /// `None` unless [`Host::seal`] has started the cluster.
    pub fn sealed(&self) -> Option<&SealedCluster> {
        self.sealed.as_ref()
    }

    /// The name by which actions find a client of a sealed cluster.
    pub fn name_of_client(&mut self, client: u32) -> Option<&str> {
        self.sealed.as_mut()?.name_of_client(&mut self.world, client)
    }

    /// Begins an action in the world of the nodes. Does not wait for its result.
    pub fn act(&mut self, action: Action) -> Result<(), ActionError> {
        match &mut self.sealed {
            Some(sealed) => sealed.act(action),
            None => self.world.act(action).map(drop),
        }
    }

    /// Begins an action whose result [`Host::take_action_result`] returns.
    pub fn act_and_track(&mut self, action: Action) -> Ticket {
        match &mut self.sealed {
            Some(sealed) => sealed.act_and_track(action),
            None => self.world.act_and_track(action),
        }
    }

    /// `None` until the action is done or has failed.
    pub fn take_action_result(&mut self, ticket: Ticket) -> Option<Result<(), ActionError>> {
        match &mut self.sealed {
            Some(sealed) => sealed.take_action_result(ticket),
            None => self.world.take_action_result(ticket),
        }
    }

    fn advance(&mut self, to: Instant) {
        match &mut self.sealed {
            Some(sealed) => sealed.advance(&mut self.world, to),
            None => self.world.advance_within(to, &mut self.budget),
        }
    }

    fn next_due(&self) -> Option<Instant> {
        match &self.sealed {
            Some(sealed) => sealed.next_due(&self.world),
            None => self.world.next_due().map(|(due, _)| due),
        }
    }

    /// Makes the run independent of the machine's speed. While the program is busy, the clock advances by a fixed
    /// step per iteration. While it is idle, the clock jumps from one scheduled event to the next, paced by real time.
    pub fn make_deterministic(&mut self) {
        self.since_jump = Some(Duration::ZERO);
    }

    /// Stops or resumes the clock and the delivery of messages.
    pub fn pause(&mut self, is_paused: bool) {
        self.catch_up();
        self.is_paused = is_paused;
    }

    /// The cluster's wall clock.
    pub fn wall(&self) -> WallTime {
        let step = self.pace.peek(now_micros());
        add_duration(
            self.world.wall(),
            if self.follows_real_time() { step.passed + step.skipped } else { Duration::ZERO },
        )
    }

    /// False while the cluster is paused or fast-forwards, and if it is deterministic.
    pub fn follows_real_time(&self) -> bool {
        !(self.is_paused || self.world.is_paused() || self.is_fast_forwarding() || self.since_jump.is_some())
    }

    /// Advances virtual time by this much as fast as possible, over as many iterations as it takes.
    pub fn fast_forward(&mut self, by: Duration) {
        self.catch_up();
        self.fast_forward_to = Some(self.world.now() + by);
    }

    /// Whether a [`Host::fast_forward`] has not reached its end yet.
    pub fn is_fast_forwarding(&self) -> bool {
        self.fast_forward_to.is_some()
    }

    /// Delivers the store's replies and advances time. `has_slept` is true if nothing has happened since
    /// [`Host::prepare_sleep`].
    pub fn pass_time(&mut self, has_slept: bool) {
        reserve_memory();
        self.renew_budget();
        self.deliver_replies();
        self.catch_up();
        if let Some(end) = self.fast_forward_to {
            self.run_until(end);
            self.fast_forward_to = Some(end).filter(|end| self.world.now() < *end);
        } else if self.since_jump.is_some() && !self.is_paused {
            match self.next_due() {
                Some(due) if has_slept => {
                    self.since_jump = Some(Duration::ZERO);
                    self.advance(due);
                }
                // The links of a sealed cluster have a latency, so its program cannot stay busy.
                _ if self.sealed.is_some() => {}
                _ => self.advance(self.world.now() + ITERATION_TIME),
            }
        }
    }

    fn renew_budget(&mut self) {
        // Applications can be busy without any virtual time passing. Timeouts must expire nevertheless.
        if self.budget.is_spent() && !self.follows_real_time() && !self.is_paused {
            let end = self.iteration_start + Budget::TIME;
            self.world.wait(end.min(self.fast_forward_to.unwrap_or(end)));
        }
        self.budget = if self.since_jump.is_some() { Budget::DETERMINISTIC } else { Budget::start(now_micros) };
        self.iteration_start = self.world.now();
    }

    /// Skips idle time, until JavaScript has something to handle. Returns false if nothing can be skipped now.
    pub fn skip(&mut self) -> bool {
        let due = self.next_due().filter(|_| !self.is_paused && self.busy_since.is_none());
        let Some(due) = due else { return false };
        self.renew_budget();
        self.catch_up();
        self.run_until(due.max(self.world.now() + MAX_SKIP));
        self.since_jump = self.since_jump.map(|_| Duration::ZERO);
        true
    }

    /// Advances the world by the real time since the last call, if its clock follows real time.
    pub fn catch_up(&mut self) {
        let step = self.pace.step(now_micros());
        if let Some(since_jump) = &mut self.since_jump {
            *since_jump += step.passed;
        }
        if !self.follows_real_time() {
            return;
        }
        self.advance(self.world.now() + step.passed);
        if step.skipped > Duration::ZERO {
            // Record timestamps must follow the real wall clock, even if the cluster was suspended.
            let wall = add_duration(self.world.wall(), step.skipped);
            self.world.set_wall(wall);
        }
    }

    /// Runs scheduled events without waiting. Returns early if the store is busy, if the iteration takes too long, or
    /// if JavaScript has to handle a client event, an HTTP response or a timer.
    fn run_until(&mut self, until: Instant) {
        let start = now_micros();
        for step in 1_u64.. {
            self.collect_outputs();
            let is_for_program = |output: &WorldOutput| {
                matches!(output, WorldOutput::Program { .. } | WorldOutput::Http { .. } | WorldOutput::Timer(_))
            };
            if self.budget.is_spent() || self.outputs.iter().any(is_for_program) {
                return;
            }
            let until = self.busy_since.map_or(until, |since| until.min(since + MAX_STORE_TIME));
            match self.next_due() {
                Some(due) if due <= until => {
                    let reads_clock = self.is_fast_forwarding() && step.is_multiple_of(STEPS_PER_CLOCK_READ);
                    if reads_clock && now_micros() - start > MAX_ITERATION_MICROS {
                        return;
                    }
                    match &mut self.sealed {
                        Some(sealed) => sealed.advance(&mut self.world, until.min(due + MAX_SKIP)),
                        None => {
                            self.world.step_within(due, &mut self.budget);
                        }
                    }
                }
                // A store call takes real time, which must not be skipped.
                _ if self.busy_since.is_some() && !self.is_fast_forwarding() => return,
                _ => return self.advance(until),
            }
        }
    }

    /// Returns the world's next output, except for store calls.
    pub fn poll(&mut self) -> Option<WorldOutput> {
        self.collect_outputs();
        self.outputs.pop_front()
    }

    fn collect_outputs(&mut self) {
        loop {
            if !self.is_paused {
                // Delivers messages without latency.
                self.advance(self.world.now());
            }
            let Some(output) = self.world.poll() else { return };
            match output {
                WorldOutput::Store { node, call } => match self.store.try_execute_now(call) {
                    Ok(reply) => self.world.store_reply(node, reply),
                    Err(call) => {
                        self.busy_since.get_or_insert(self.world.now());
                        self.calls.push((node, call));
                    }
                },
                WorldOutput::ShutDown => {
                    self.save_applications_in_memory();
                    self.outputs.push_back(output);
                }
                other => self.outputs.push_back(other),
            }
        }
    }

    fn deliver_replies(&mut self) {
        let mut replies = self.replies.take();
        if replies.is_empty() {
            return;
        }
        self.busy_since = (!self.calls.is_empty()).then(|| self.world.now());
        if let Some(applications) = self.in_flight_applications.take() {
            let reply = replies.remove(0);
            match reply.error() {
                None => self.stored_applications = applications,
                Some(_) if self.has_failed_to_save => {}
                Some(error) => {
                    self.world.log_for_application("store", &format!("cannot save the applications: {error}"))
                }
            }
            self.has_failed_to_save = reply.error().is_some();
        }
        for (node, reply) in self.in_flight_nodes.drain(..).zip(replies) {
            self.world.store_reply(node, reply);
        }
    }

    /// A store in memory gets the applications only when they are needed: for a restart or a snapshot.
    pub fn save_applications_in_memory(&mut self) {
        if self.store.is_in_memory() {
            let current = self.world.save_applications_with_pending_work();
            let ops = application_changes(&current, &self.stored_applications);
            let _ = self.store.try_execute_now(StoreCall::Store { token: Token(0), ops });
            self.stored_applications = current;
        }
    }

    fn is_store_idle(&self) -> bool {
        self.in_flight_nodes.is_empty() && self.in_flight_applications.is_none()
    }

    fn start_store_calls(&mut self) {
        // Retrying a failed save at once would be a busy loop.
        let is_backing_off = self.has_failed_to_save && self.calls.is_empty();
        if self.store.is_in_memory() || !self.is_store_idle() || is_backing_off {
            return;
        }
        let mut calls = Vec::new();
        let current = match self.store.is_in_browser() {
            true => self.world.save_applications_with_pending_work(),
            false => self.world.save_applications(),
        };
        let ops = application_changes(&current, &self.stored_applications);
        if !ops.is_empty() {
            calls.push(StoreCall::Store { token: Token(0), ops });
            self.in_flight_applications = Some(current);
        }
        for (node, call) in self.calls.drain(..) {
            self.in_flight_nodes.push(node);
            calls.push(call);
        }
        if !calls.is_empty() {
            let replies = self.replies.clone();
            let on_reply = self.on_reply.clone();
            self.store.start(calls, move |completed| {
                replies.replace(completed);
                on_reply();
            });
        }
    }

    /// Starts pending store calls. Returns how long to sleep before the next iteration, or `None` if only a store
    /// reply or an action can make progress.
    pub fn prepare_sleep(&mut self, has_clients: bool) -> Option<Duration> {
        self.collect_outputs();
        self.start_store_calls();
        if self.fast_forward_to.is_some() {
            return self.is_store_idle().then_some(Duration::ZERO);
        }
        if self.is_paused || self.cluster().is_paused() {
            return None;
        }
        if self.budget.is_spent() {
            return Some(Duration::ZERO);
        }
        let wait = self.next_due().map_or(Duration::MAX, |due| due.since(self.world.now()));
        Some(match self.since_jump {
            // The clock jumps only after a sleep, so the sleep must not be zero.
            Some(since_jump) => self.pace.sleep(wait.saturating_sub(since_jump).max(ITERATION_TIME), false),
            None => self.pace.sleep(wait, has_clients),
        })
    }
}

fn add_duration(wall: WallTime, by: Duration) -> WallTime {
    WallTime::from_millis(wall.as_millis() + by.as_millis() as i64)
}
