//! A cluster and its connections to external clients.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use js_sys::Uint8Array;
use shore_app::{HttpRequest, HttpResponse};
use shore_base::{ConnId, Duration, NodeId, Random, SmallMap, WallTime};
use shore_broker::{ListenerId, Peer};
use shore_history::recording::InitialState;
use shore_live::Live;
use shore_sim::{
    Action, ApplicationFailure, LinkAction, ParseActionError, ScriptLine, SecurityAction, Ticket, World, WorldOutput,
};
use shore_wire::frame::Frame;
use shore_wire::security::acl::Acl;
use tsify::Ts;
use wasm_bindgen::prelude::*;

use crate::clients::ClientEvent;
use crate::connection::Connection;
use crate::host::Host;
use crate::options::NodeOptions;
use crate::panics;
use crate::security::max_login_frame_bytes;
use crate::store::{Applications, Store};
use crate::values::{from_js, to_js};

#[wasm_bindgen]
extern "C" {
    /// Declared and documented in `packages/npm/src/imports.ts`.
    #[wasm_bindgen(typescript_type = "import('../imports.js').ClusterCallbacks")]
    pub type ClusterCallbacks;

    #[wasm_bindgen(method)]
    fn wake(this: &ClusterCallbacks);
    #[wasm_bindgen(method)]
    fn respond(this: &ClusterCallbacks, connection: u32, frame: Uint8Array);
    #[wasm_bindgen(method)]
    fn close(this: &ClusterCallbacks, connection: u32, reason: &str);
    #[wasm_bindgen(method)]
    fn mute(this: &ClusterCallbacks, connection: u32, is_muted: bool);
    #[wasm_bindgen(method, js_name = clientEvent)]
    fn client_event(this: &ClusterCallbacks, client: u32, event: JsValue);
    #[wasm_bindgen(method, js_name = timerExpired)]
    fn timer_expired(this: &ClusterCallbacks, timer: u32);
    #[wasm_bindgen(method, js_name = httpResponse)]
    fn http_response(this: &ClusterCallbacks, number: u32, status: u16, body: &str);
    #[wasm_bindgen(method, js_name = actionDone)]
    fn action_done(this: &ClusterCallbacks, ticket: u32, error: Option<String>);
    #[wasm_bindgen(method)]
    fn log(this: &ClusterCallbacks, line: &str);

    #[wasm_bindgen(method, js_name = applicationFailed)]
    fn application_failed(this: &ClusterCallbacks, application: &str, reason: &str);
    #[wasm_bindgen(method)]
    fn booted(this: &ClusterCallbacks, failure: Option<String>);
    #[wasm_bindgen(method)]
    fn stopped(this: &ClusterCallbacks);
    #[wasm_bindgen(method, js_name = fastForwarded)]
    fn fast_forwarded(this: &ClusterCallbacks);
}

/// A cluster that JavaScript drives. Clients may connect and send before it has booted. Their input is queued.
///
/// Most methods only queue an input. [`Cluster::run_iteration`] does the work and invokes the callbacks, which may call
/// any other method. After a panic the object must not be used again. Other clusters are not affected.
#[wasm_bindgen]
pub struct Cluster {
    callbacks: Rc<ClusterCallbacks>,
    pub(crate) state: RefCell<State>,
    pub(crate) needed_acls: RefCell<BTreeSet<Acl>>,
}

#[derive(Default)]
pub struct State {
    pub host: Option<Host>,
    /// `None` in a sealed cluster, and in the editor.
    pub live: Option<Live>,
    is_ready: bool,
    random: Option<Random>,
    /// The actions that JavaScript waits for.
    tickets: Vec<Ticket>,
    /// The number of the last failure that JavaScript knows.
    last_failure: u64,
    /// The client inputs since the last iteration.
    inputs: Vec<Input>,
    outputs: VecDeque<Output>,
    /// Keyed by the connection id that JavaScript has assigned.
    connections: SmallMap<u32, Connection>,
    /// Maps the world's connection ids to those of JavaScript.
    connection_ids: SmallMap<ConnId, u32>,
    /// For each listener. `None` if it needs no login.
    max_login_frame_bytes: Vec<Option<usize>>,
}

enum Input {
    Connect { connection: u32, broker: NodeId, listener: u8, peer: Peer },
    Receive { connection: u32, bytes: Bytes },
    Disconnect { connection: u32 },
}

enum Output {
    Client { client: u32, event: ClientEvent },
    Respond { connection: u32, frame: Frame },
    Close { connection: u32, reason: String },
    Mute { connection: u32, is_muted: bool },
    Timer(u32),
    Http { number: u32, response: HttpResponse },
    ActionDone { ticket: Ticket, error: Option<String> },
    Log(String),
    ApplicationFailed(ApplicationFailure),
    Booted { failure: Option<String> },
    Stopped,
    FastForwarded,
}

#[wasm_bindgen]
impl Cluster {
    /// The cluster has no nodes until `boot`.
    #[wasm_bindgen(constructor)]
    pub fn new(callbacks: ClusterCallbacks) -> Self {
        panics::install_hook();
        Self { callbacks: Rc::new(callbacks), state: RefCell::default(), needed_acls: RefCell::default() }
    }

    /// Starts the nodes on an idle store. `wall` sets the wall clock, in milliseconds since 1970. Fails if an option is
    /// invalid. The `booted` callback reports all other failures.
    pub fn boot(
        &self,
        store: &Store,
        applications: Applications,
        options: Ts<NodeOptions>,
        wall: f64,
    ) -> Result<(), String> {
        let store = store.share();
        let options: NodeOptions = from_js(options)?;
        let has_seed = options.seed.is_some();
        let is_sealed = options.is_sealed;
        let is_audited = options.is_audited;
        // With this action, a cluster that the page derives from the run is secured too.
        let configure = Action::Security(SecurityAction::ConfigureNodes { config: options.configs.clone() });
        let script = Vec::from_iter(is_audited.then_some(ScriptLine::new(Duration::ZERO, configure)));
        let nodes = options.node_configs(&store)?;
        self.state.borrow_mut().max_login_frame_bytes = nodes.last().map(max_login_frame_bytes).unwrap_or_default();
        if is_sealed {
            let seed = nodes[0].seed;
            let wall = WallTime::from_millis(wall as i64);
            let mut state = self.state.borrow_mut();
            state.host = Some(Host::seal(InitialState { seed, wall, nodes, disk_capacity: None, script })?);
            state.outputs.push_back(Output::Booted { failure: None });
            return Ok(());
        }
        let mut world = World::new(nodes[0].seed);
        world.set_wall(WallTime::from_millis(wall as i64));
        let live = Live::start(&mut world);
        let files = store.clone();
        world.set_host_files(Rc::new(move |range| files.read_now(range)));
        world.load_applications(applications.0);
        if is_audited {
            world.audit_access();
        }
        // In-process links have no latency.
        let no_latency = LinkAction::SetLatency { of: None, latency: Duration::ZERO, jitter: Duration::ZERO };
        world.act(Action::Link(no_latency))?;
        let callbacks = self.callbacks.clone();
        let mut host = Host::boot(world, nodes, store, Rc::new(move || callbacks.wake()));
        if has_seed {
            host.make_deterministic();
        }
        let mut state = self.state.borrow_mut();
        state.host = Some(host);
        state.live = Some(live);
        Ok(())
    }

    /// Starts the stored applications, after `booted`. If that takes time, returns the number of an `actionDone`.
    #[wasm_bindgen(js_name = resumeApplications)]
    pub fn resume_applications(&self, abandoned_groups: Vec<String>) -> Result<Option<u32>, String> {
        let ticket = self.with_world(|world| world.resume_applications(abandoned_groups))?;
        self.state.borrow_mut().tickets.extend(ticket);
        Ok(ticket.map(|ticket| ticket.0))
    }

    /// Writes the applications to a store in memory, for a snapshot.
    #[wasm_bindgen(js_name = saveApplications)]
    pub fn save_applications(&self) -> Result<(), String> {
        self.with_host(Host::save_applications_in_memory)
    }

    /// The rows as JSON.
    pub fn query(&self, select: &str) -> Result<String, String> {
        let rows = self.with_world(|world| world.query(select))?;
        rows.map(|rows| rows.to_string()).map_err(|error| error.to_string())
    }

    /// The contents by path, as JSON.
    #[wasm_bindgen(js_name = externalFiles)]
    pub fn external_files(&self) -> Result<String, String> {
        self.with_world(|world| world.external_files().to_string())
    }

    #[wasm_bindgen(js_name = ensureConnectWorker)]
    pub fn ensure_connect_worker(&self) -> Result<(), String> {
        self.with_world(World::ensure_connect_worker)
    }

    /// Stops all applications and nodes cleanly, so that they need no recovery. Then calls `stopped`.
    pub fn stop(&self) {
        let mut state = self.state.borrow_mut();
        match &mut state.host {
            Some(host) => host.world().shut_down(),
            None => state.outputs.push_back(Output::Stopped),
        }
    }

    /// Executes an action in text form, such as `kill-node node=2`.
    pub fn act(&self, action: &str) -> Result<(), String> {
        let action = parse_action(action)?;
        self.with_host(|host| host.act(action))?.map_err(String::from)
    }

    /// Like `act`, but `actionDone` follows with the number that this returns.
    #[wasm_bindgen(js_name = actAndTrack)]
    pub fn act_and_track(&self, action: &str) -> Result<u32, String> {
        let action = parse_action(action)?;
        let ticket = self.with_host(|host| host.act_and_track(action))?;
        self.state.borrow_mut().tickets.push(ticket);
        Ok(ticket.0)
    }

    /// `undefined` if there is no such rule.
    #[wasm_bindgen(js_name = ruleHits)]
    pub fn rule_hits(&self, name: &str) -> Option<f64> {
        let hits = |host: &mut Host| host.cluster().rules().iter().find(|rule| rule.name == name).map(|rule| rule.hits);
        Some(self.with_host(hits).ok()?? as f64)
    }

    /// The leader of each partition in the newest metadata, or -1. Empty if no running broker knows the topic.
    pub fn leaders(&self, topic: &str) -> Vec<i32> {
        self.with_host(|host| host.cluster().leaders(topic)).unwrap_or_default()
    }

    /// The next random number that the cluster's seed gives.
    #[wasm_bindgen(js_name = drawRandom)]
    pub fn draw_random(&self) -> Result<u32, String> {
        let stream = self.with_world(|world| world.program_random())?;
        Ok(self.state.borrow_mut().random.get_or_insert(stream).next_u32())
    }

    /// Skips idle time. Returns false if there is none to skip. `runIteration` must follow.
    pub fn skip(&self) -> bool {
        self.state.borrow_mut().host.as_mut().is_some_and(Host::skip)
    }

    /// Abandons a request of `requestHttp` whose sender no longer waits.
    #[wasm_bindgen(js_name = cancelHttp)]
    pub fn cancel_http(&self, number: u32) -> Result<(), String> {
        self.with_world(|world| world.cancel_http(number))
    }

    /// Sends a request to the service in `Host`. `headers` has names and values in turn. `httpResponse` follows.
    #[wasm_bindgen(js_name = requestHttp)]
    pub fn request_http(
        &self,
        number: u32,
        method: String,
        path: String,
        headers: Vec<String>,
        body: Vec<u8>,
    ) -> Result<(), String> {
        let headers = headers.as_chunks().0.iter().map(|[name, value]| (name.clone(), value.clone())).collect();
        let request = HttpRequest { method, path, headers, body: body.into() };
        if self.with_live(|live, world| live.hold(world, number, &request)) == Ok(true) {
            return Ok(());
        }
        match self.with_live(|live, world| live.serve(world, &request)) {
            Ok(Some(response)) => self.with_world(|world| world.respond_http(number, response)),
            _ => self.with_world(|world| world.request_http(number, request)),
        }
    }

    /// The ids of the brokers that serve requests. Empty while the cluster is not running.
    #[wasm_bindgen(js_name = readyBrokers)]
    pub fn ready_brokers(&self) -> Vec<i32> {
        self.with_host(|host| host.cluster().ready_brokers().map(|id| id.0).collect()).unwrap_or_default()
    }

    /// Pauses or resumes the clock and the delivery of simulated messages.
    pub fn pause(&self, is_paused: bool) {
        if let Some(host) = &mut self.state.borrow_mut().host {
            host.pause(is_paused);
        }
    }

    /// Runs the next scheduled event, and returns its description.
    pub fn step(&self) -> Result<Option<String>, String> {
        self.with_world(|world| {
            let (_, description) = world.next_due()?;
            world.step();
            Some(description.to_owned())
        })
    }

    /// Drops the nodes, their connections and all queued input. The store is left as it is.
    pub fn kill(&self) {
        self.collect_needed_acls();
        self.state.take();
    }

    /// Opens a connection to the listener of a broker with this index. `address` is the client's address, and `subject`
    /// is that of its verified certificate. The caller assigns connection ids and never reuses one.
    pub fn connect(&self, connection: u32, broker: i32, listener: u8, address: &str, subject: Option<String>) {
        let peer = Peer { certificate: subject, ..Peer::outside(address) };
        self.state.borrow_mut().inputs.push(Input::Connect { connection, broker: NodeId(broker), listener, peer });
    }

    /// Receives a chunk of a client's byte stream. It need not end at a frame boundary.
    pub fn receive(&self, connection: u32, bytes: Vec<u8>) {
        self.state.borrow_mut().inputs.push(Input::Receive { connection, bytes: bytes.into() });
    }

    /// Reports that the client has closed its connection.
    pub fn disconnect(&self, connection: u32) {
        self.state.borrow_mut().inputs.push(Input::Disconnect { connection });
    }

    /// Advances virtual time as fast as possible, and then calls `fastForwarded`.
    #[wasm_bindgen(js_name = fastForward)]
    pub fn fast_forward(&self, millis: f64) {
        if let Some(host) = &mut self.state.borrow_mut().host {
            host.fast_forward(Duration::from_micros((millis * 1_000.0) as u64));
        }
    }

    /// The wall clock, in milliseconds since 1970. `undefined` before `boot` and after `kill`.
    pub fn wall(&self) -> Option<f64> {
        self.state.borrow().host.as_ref().map(|host| host.wall().as_millis() as f64)
    }

    /// Runs one iteration of the cluster's event loop and passes its outputs to the callbacks. Returns the milliseconds
    /// until the next iteration, or `undefined` if the cluster waits for an input or for `wake`. `has_slept` is true if
    /// that delay has elapsed.
    #[wasm_bindgen(js_name = runIteration)]
    pub fn run_iteration(&self, has_slept: bool) -> Option<f64> {
        self.state.borrow_mut().pass_time(has_slept);
        self.state.borrow_mut().process_inputs();
        loop {
            let Some(output) = self.state.borrow_mut().poll() else { break };
            self.deliver(output);
        }
        let released = self.state.borrow_mut().observe();
        for (number, response) in released {
            self.deliver(Output::Http { number, response });
        }
        let sleep = self.state.borrow_mut().prepare_sleep()?;
        Some(sleep.as_micros().div_ceil(1_000) as f64)
    }

    fn deliver(&self, output: Output) {
        let callbacks = &self.callbacks;
        match output {
            Output::Client { client, event } => callbacks.client_event(client, to_js(&event).into()),
            Output::Respond { connection, frame } => callbacks.respond(connection, copy_to_js(&frame)),
            Output::Close { connection, reason } => callbacks.close(connection, &reason),
            Output::Mute { connection, is_muted } => callbacks.mute(connection, is_muted),
            Output::Timer(timer) => callbacks.timer_expired(timer),
            Output::Http { number, response } => callbacks.http_response(number, response.status, &response.body),
            Output::ActionDone { ticket, error } => callbacks.action_done(ticket.0, error),
            Output::Log(line) => callbacks.log(&line),
            Output::ApplicationFailed(failure) => callbacks.application_failed(&failure.application, &failure.reason),
            Output::Booted { failure } => callbacks.booted(failure),
            Output::Stopped => callbacks.stopped(),
            Output::FastForwarded => callbacks.fast_forwarded(),
        }
    }
}

impl Cluster {
    /// Advances the world to the current time and passes it to `call`.
    pub(crate) fn with_world<T>(&self, call: impl FnOnce(&mut World) -> T) -> Result<T, String> {
        self.with_host(|host| call(host.world()))
    }

    pub(crate) fn with_host<T>(&self, call: impl FnOnce(&mut Host) -> T) -> Result<T, String> {
        let mut state = self.state.borrow_mut();
        let host = state.host.as_mut().ok_or("the cluster is not running")?;
        host.catch_up();
        Ok(call(host))
    }
}

impl State {
    fn pass_time(&mut self, has_slept: bool) {
        let Some(host) = &mut self.host else { return };
        let was_fast_forwarding = host.is_fast_forwarding();
        host.pass_time(has_slept);
        if was_fast_forwarding && !host.is_fast_forwarding() {
            self.outputs.push_back(Output::FastForwarded);
        }
    }

    fn process_inputs(&mut self) {
        if self.is_ready {
            for input in std::mem::take(&mut self.inputs) {
                self.process_input(input);
            }
        }
    }

    fn process_input(&mut self, input: Input) {
        match input {
            Input::Connect { connection, broker, listener, peer } => {
                let Some(host) = &mut self.host else { return };
                let conn = host.world().connect_client((broker, ListenerId::Broker(listener)), peer);
                let max_login_frame_bytes = self.max_login_frame_bytes[usize::from(listener)];
                self.connection_ids.insert(conn, connection);
                self.connections.insert(connection, Connection::new(conn, max_login_frame_bytes));
            }
            Input::Receive { connection, bytes } => {
                self.update(connection, |client, host| client.receive(bytes, host.world()));
            }
            Input::Disconnect { connection } => self.remove_connection(connection),
        }
    }

    /// Applies `change` to a connection, and closes the connection if `change` fails.
    fn update(&mut self, connection: u32, change: impl FnOnce(&mut Connection, &mut Host) -> Result<(), String>) {
        let Some(client) = self.connections.get_mut(&connection) else { return };
        let Some(host) = &mut self.host else { return };
        match change(client, host) {
            Ok(()) => {
                if let Some(is_muted) = client.take_mute_change() {
                    self.outputs.push_back(Output::Mute { connection, is_muted });
                }
            }
            Err(reason) => {
                self.remove_connection(connection);
                self.outputs.push_back(Output::Close { connection, reason });
            }
        }
    }

    fn remove_connection(&mut self, connection: u32) {
        if let (Some(client), Some(host)) = (self.connections.remove(&connection), &mut self.host) {
            self.connection_ids.remove(&client.conn);
            host.world().disconnect(client.conn);
        }
    }

    fn poll(&mut self) -> Option<Output> {
        loop {
            if let Some(output) = self.outputs.pop_front() {
                return Some(output);
            }
            let Some(output) = self.host.as_mut()?.poll() else {
                return self.take_failure().or_else(|| self.take_action_result());
            };
            self.handle(output);
        }
    }

    fn take_failure(&mut self) -> Option<Output> {
        let mut failures = self.host.as_ref()?.cluster().application_failures();
        let failure = failures.find(|failure| failure.number > self.last_failure)?;
        self.last_failure = failure.number;
        Some(Output::ApplicationFailed(failure.clone()))
    }

    fn take_action_result(&mut self) -> Option<Output> {
        let host = self.host.as_mut()?;
        let (ticket, result) =
            self.tickets.iter().find_map(|&ticket| Some((ticket, host.take_action_result(ticket)?)))?;
        self.tickets.retain(|other| *other != ticket);
        Some(Output::ActionDone { ticket, error: result.err().map(String::from) })
    }

    fn handle(&mut self, output: WorldOutput) {
        match output {
            WorldOutput::Respond { conn, frame } => {
                let Some(&connection) = self.connection_ids.get(&conn) else { return };
                self.outputs.push_back(Output::Respond { connection, frame });
                self.update(connection, |client, host| client.on_response(host.world()));
            }
            WorldOutput::Close { conn, reason } => {
                let Some(connection) = self.connection_ids.remove(&conn) else { return };
                self.connections.remove(&connection);
                self.outputs.push_back(Output::Close { connection, reason });
            }
            WorldOutput::Log { line, .. } | WorldOutput::ApplicationLog(line) => {
                self.outputs.push_back(Output::Log(line))
            }
            WorldOutput::Ready { .. } => {
                if self.is_ready || !self.host.as_mut().is_some_and(|host| host.world().is_ready()) {
                    return;
                }
                self.is_ready = true;
                self.outputs.push_back(Output::Booted { failure: None });
                // Process the input that was queued during the boot.
                self.process_inputs();
            }
            WorldOutput::BootFailed { reason, .. } => self.outputs.push_back(Output::Booted { failure: Some(reason) }),
            // The host has no network, so nodes open no outbound connections.
            WorldOutput::Dial { .. } | WorldOutput::SendRequest { .. } | WorldOutput::Disconnect { .. } => {}
            WorldOutput::Stopped { .. } => {}
            WorldOutput::Program { client, event } => {
                let Some(world) = self.host.as_mut().map(Host::world) else { return };
                world.report_event(client, &event);
                let event = ClientEvent::of(event, world.wall().offset_from(world.now()));
                self.outputs.extend(event.map(|event| Output::Client { client: client.0, event }));
            }
            WorldOutput::Timer(timer) => self.outputs.push_back(Output::Timer(timer)),
            WorldOutput::Http { number, response } => self.outputs.push_back(Output::Http { number, response }),
            WorldOutput::ShutDown => self.outputs.push_back(Output::Stopped),
            WorldOutput::Store { .. } => unreachable!("the host executes store calls"),
        }
    }

    /// Returns the responses to the requests that no longer wait.
    fn observe(&mut self) -> Vec<(u32, HttpResponse)> {
        let Some((live, host)) = self.live.as_mut().zip(self.host.as_mut()) else { return Vec::new() };
        live.observe(host.world());
        live.release(host.world())
    }

    fn prepare_sleep(&mut self) -> Option<Duration> {
        let has_clients = !self.connections.is_empty();
        self.host.as_mut()?.prepare_sleep(has_clients)
    }
}

fn parse_action(text: &str) -> Result<Action, String> {
    text.parse().map_err(|error: ParseActionError| error.to_string())
}

/// Copies a frame out of wasm memory.
fn copy_to_js(frame: &Frame) -> Uint8Array {
    if let [whole] = frame.parts() {
        return Uint8Array::from(&whole[..]);
    }
    let bytes = Uint8Array::new_with_length(frame.len() as u32);
    let mut at = 0;
    for part in frame.parts() {
        let end = at + part.len() as u32;
        bytes.subarray(at, end).copy_from(part);
        at = end;
    }
    bytes
}
