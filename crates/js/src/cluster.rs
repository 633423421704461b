//! A cluster and its connections to clients outside of the core.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use js_sys::Uint8Array;
use shore_base::{ConnId, Duration, NodeId, Wall};
use shore_broker::Role;
use shore_sim::snapshot::NodeState;
use shore_sim::{Action, LinkAction, ParseActionError, World, WorldOutput};
use shore_web::host::Host;
use shore_wire::frame::Frame;
use wasm_bindgen::prelude::*;

use crate::clients::ClientEvent;
use crate::connection::Connection;
use crate::options::NodeOptions;
use crate::panics;
use crate::store::Store;
use crate::values::{from_js, to_js};

#[wasm_bindgen(typescript_custom_section)]
const OWNER: &str = "
/** Receives what a cluster has for the program around it. Must not throw. */
export interface Owner {
    /** The store has answered: call `turn` soon. */
    wake(): void;
    /** A whole response frame for a client. */
    respond(connection: number, frame: Uint8Array): void;
    /** The cluster has closed the connection. */
    close(connection: number, reason: string): void;
    /** Stop or resume reading from a client that sends faster than the cluster answers. */
    mute(connection: number, isMuted: boolean): void;
    /** A client that the program has opened has something for it. */
    clientEvent(client: number, event: ClientEvent): void;
    timerExpired(timer: number): void;
    log(line: string): void;
    /** All nodes are ready, or the reason why one refuses to start. */
    booted(refusal: string | undefined): void;
    stopped(): void;
    fastForwarded(): void;
}
";

#[wasm_bindgen]
extern "C" {
    #[wasm_bindgen(typescript_type = "Owner")]
    pub type Owner;

    #[wasm_bindgen(method)]
    fn wake(this: &Owner);
    #[wasm_bindgen(method)]
    fn respond(this: &Owner, connection: u32, frame: Uint8Array);
    #[wasm_bindgen(method)]
    fn close(this: &Owner, connection: u32, reason: &str);
    #[wasm_bindgen(method)]
    fn mute(this: &Owner, connection: u32, is_muted: bool);
    #[wasm_bindgen(method, js_name = clientEvent)]
    fn client_event(this: &Owner, client: u32, event: JsValue);
    #[wasm_bindgen(method, js_name = timerExpired)]
    fn timer_expired(this: &Owner, timer: u32);
    #[wasm_bindgen(method)]
    fn log(this: &Owner, line: &str);
    #[wasm_bindgen(method)]
    fn booted(this: &Owner, refusal: Option<String>);
    #[wasm_bindgen(method)]
    fn stopped(this: &Owner);
    #[wasm_bindgen(method, js_name = fastForwarded)]
    fn fast_forwarded(this: &Owner);
}

/// Clients may connect and send while no node runs. The next node that is ready serves them.
///
/// Methods only note what happened. [`Cluster::turn`] does the work and calls the owner, which may call every other
/// method meanwhile. After a panic the object must not be used again. Other clusters are not affected.
#[wasm_bindgen]
pub struct Cluster {
    owner: Rc<Owner>,
    pub(crate) state: RefCell<State>,
}

#[derive(Default)]
pub struct State {
    pub host: Option<Host>,
    is_ready: bool,
    /// What clients did since the last turn.
    inputs: Vec<Input>,
    outputs: VecDeque<Output>,
    /// By the owner's number.
    connections: BTreeMap<u32, Connection>,
    /// The owner's number of each connection of the world.
    numbers: BTreeMap<ConnId, u32>,
}

enum Input {
    Connect { connection: u32, broker: NodeId, address: Option<String> },
    Receive { connection: u32, bytes: Bytes },
    Disconnect { connection: u32 },
}

enum Output {
    Client { client: u32, event: ClientEvent },
    Respond { connection: u32, frame: Frame },
    Close { connection: u32, reason: String },
    Mute { connection: u32, is_muted: bool },
    Timer(u32),
    Log(String),
    Booted { refusal: Option<String> },
    Stopped,
    FastForwarded,
}

#[wasm_bindgen]
impl Cluster {
    #[wasm_bindgen(constructor)]
    pub fn new(owner: Owner) -> Self {
        panics::keep_message();
        Self { owner: Rc::new(owner), state: RefCell::default() }
    }

    /// Starts the nodes on a store that is idle. `wall` is what its wall clock reads, in milliseconds since 1970. Fails if
    /// an option is invalid. Everything else is reported by `booted`.
    pub fn boot(
        &self,
        store: &Store,
        #[wasm_bindgen(unchecked_param_type = "NodeOptions")] options: JsValue,
        wall: f64,
    ) -> Result<(), String> {
        let store = store.share();
        let options: NodeOptions = from_js(options)?;
        let has_seed = options.seed.is_some();
        let nodes = options.node_configs(&store)?;
        let mut world = World::new(nodes[0].seed);
        world.set_wall(Wall::from_millis(wall as i64));
        // Within the program, messages take no time.
        let no_latency = LinkAction::SetLatency { of: None, latency: Duration::ZERO, jitter: Duration::ZERO };
        world.act(Action::Link(no_latency))?;
        let owner = self.owner.clone();
        let mut host = Host::boot(world, nodes, store, Rc::new(move || owner.wake()));
        if has_seed {
            host.make_repeatable();
        }
        self.state.borrow_mut().host = Some(host);
        Ok(())
    }

    /// Asks all nodes to stop. They write what they would otherwise have to recover. Then `stopped` is called.
    pub fn stop(&self) {
        let mut state = self.state.borrow_mut();
        match &mut state.host {
            Some(host) => host.world().shut_down(),
            None => state.outputs.push_back(Output::Stopped),
        }
    }

    /// Carries out an action in text form, such as `kill-node node=2`.
    pub fn act(&self, action: &str) -> Result<(), String> {
        let action: Action = action.parse().map_err(|error: ParseActionError| error.to_string())?;
        self.with_world(|world| world.act(action))?.map(drop)
    }

    #[wasm_bindgen(js_name = readyBrokers)]
    pub fn ready_brokers(&self) -> Vec<i32> {
        let nodes = self.with_world(|world| world.snapshot().nodes).unwrap_or_default();
        nodes.iter().filter(|node| node.is_broker && node.state == NodeState::Ready).map(|node| node.id.0).collect()
    }

    /// Stops or resumes the clock, and all messages within the world.
    pub fn pause(&self, is_paused: bool) {
        if let Some(host) = &mut self.state.borrow_mut().host {
            host.pause(is_paused);
        }
    }

    /// Does the next thing that is due, and returns its description.
    pub fn step(&self) -> Result<Option<String>, String> {
        self.with_world(|world| {
            let (_, what) = world.next_due()?;
            world.step();
            Some(what.to_owned())
        })
    }

    /// Forgets the nodes, their connections and everything that clients sent. The store is left as it is.
    pub fn kill(&self) {
        self.state.take();
    }

    /// A client connects to a broker from `address`, or without one the package itself.
    /// The owner numbers connections and uses no number twice.
    pub fn connect(&self, connection: u32, broker: i32, address: Option<String>) {
        self.state.borrow_mut().inputs.push(Input::Connect { connection, broker: NodeId(broker), address });
    }

    /// Receives bytes of a client's stream, cut anywhere.
    pub fn receive(&self, connection: u32, bytes: Vec<u8>) {
        self.state.borrow_mut().inputs.push(Input::Receive { connection, bytes: bytes.into() });
    }

    pub fn disconnect(&self, connection: u32) {
        self.state.borrow_mut().inputs.push(Input::Disconnect { connection });
    }

    /// Lets virtual time pass as fast as possible, and then calls `fastForwarded`.
    #[wasm_bindgen(js_name = fastForward)]
    pub fn fast_forward(&self, millis: f64) {
        if let Some(host) = &mut self.state.borrow_mut().host {
            host.fast_forward(Duration::from_micros((millis * 1_000.0) as u64));
        }
    }

    /// The wall clock, in milliseconds since 1970. `undefined` if no node runs.
    pub fn wall(&self) -> Option<f64> {
        self.state.borrow().host.as_ref().map(|host| host.wall().as_millis() as f64)
    }

    /// Does what is due and calls the owner with the results. Returns after how many milliseconds the next turn is due,
    /// or `undefined` if only an input or `wake` makes it due. `has_slept`: the turn is due because that time has passed.
    pub fn turn(&self, has_slept: bool) -> Option<f64> {
        self.state.borrow_mut().pass_time(has_slept);
        self.state.borrow_mut().take_inputs();
        loop {
            let Some(output) = self.state.borrow_mut().poll() else { break };
            self.deliver(output);
        }
        let sleep = self.state.borrow_mut().rest()?;
        Some(sleep.as_micros().div_ceil(1_000) as f64)
    }

    fn deliver(&self, output: Output) {
        let owner = &self.owner;
        match output {
            Output::Client { client, event } => owner.client_event(client, to_js(&event)),
            Output::Respond { connection, frame } => owner.respond(connection, copy_to_js(&frame)),
            Output::Close { connection, reason } => owner.close(connection, &reason),
            Output::Mute { connection, is_muted } => owner.mute(connection, is_muted),
            Output::Timer(timer) => owner.timer_expired(timer),
            Output::Log(line) => owner.log(&line),
            Output::Booted { refusal } => owner.booted(refusal),
            Output::Stopped => owner.stopped(),
            Output::FastForwarded => owner.fast_forwarded(),
        }
    }
}

impl Cluster {
    /// Uses the world at the current time.
    pub(crate) fn with_world<T>(&self, call: impl FnOnce(&mut World) -> T) -> Result<T, String> {
        let mut state = self.state.borrow_mut();
        let host = state.host.as_mut().ok_or("the cluster is not running")?;
        host.catch_up();
        Ok(call(host.world()))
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

    fn take_inputs(&mut self) {
        if self.is_ready {
            std::mem::take(&mut self.inputs).into_iter().for_each(|input| self.take_input(input));
        }
    }

    fn take_input(&mut self, input: Input) {
        match input {
            Input::Connect { connection, broker, address } => {
                let Some(host) = &mut self.host else { return };
                let conn = match address {
                    Some(address) => host.world().connect_client((broker, Role::Broker), &address),
                    None => host.world().connect(broker),
                };
                self.numbers.insert(conn, connection);
                self.connections.insert(connection, Connection::new(conn));
            }
            Input::Receive { connection, bytes } => {
                self.update(connection, |client, host| client.receive(bytes, host.world()));
            }
            Input::Disconnect { connection } => self.forget(connection),
        }
    }

    /// Changes a connection. Closes it if that fails.
    fn update(&mut self, connection: u32, change: impl FnOnce(&mut Connection, &mut Host) -> Result<(), String>) {
        let (Some(client), Some(host)) = (self.connections.get_mut(&connection), &mut self.host) else { return };
        match change(client, host) {
            Ok(()) => {
                if let Some(is_muted) = client.take_mute_change() {
                    self.outputs.push_back(Output::Mute { connection, is_muted });
                }
            }
            Err(reason) => {
                self.forget(connection);
                self.outputs.push_back(Output::Close { connection, reason });
            }
        }
    }

    fn forget(&mut self, connection: u32) {
        if let (Some(client), Some(host)) = (self.connections.remove(&connection), &mut self.host) {
            self.numbers.remove(&client.conn);
            host.world().disconnect(client.conn);
        }
    }

    fn poll(&mut self) -> Option<Output> {
        loop {
            if let Some(output) = self.outputs.pop_front() {
                return Some(output);
            }
            let output = self.host.as_mut()?.poll()?;
            self.handle(output);
        }
    }

    fn handle(&mut self, output: WorldOutput) {
        match output {
            WorldOutput::Respond { conn, frame } => {
                let Some(&connection) = self.numbers.get(&conn) else { return };
                self.outputs.push_back(Output::Respond { connection, frame });
                self.update(connection, |client, host| client.note_response(host.world()));
            }
            WorldOutput::Close { conn, reason } => {
                let Some(connection) = self.numbers.remove(&conn) else { return };
                self.connections.remove(&connection);
                self.outputs.push_back(Output::Close { connection, reason });
            }
            WorldOutput::Log { line, .. } => self.outputs.push_back(Output::Log(line)),
            WorldOutput::Ready { .. } => {
                if self.is_ready || !self.host.as_mut().is_some_and(|host| host.world().is_ready()) {
                    return;
                }
                self.is_ready = true;
                self.outputs.push_back(Output::Booted { refusal: None });
                // What clients sent while the node was booting.
                self.take_inputs();
            }
            WorldOutput::BootFailed { reason, .. } => self.outputs.push_back(Output::Booted { refusal: Some(reason) }),
            // The host has no network, so nodes connect to nobody outside.
            WorldOutput::Dial { .. } | WorldOutput::Ask { .. } | WorldOutput::HangUp { .. } => {}
            WorldOutput::Stopped { .. } => {}
            WorldOutput::Program { client, event } => {
                let Some(world) = self.host.as_mut().map(Host::world) else { return };
                world.report_event(client, &event);
                let event = ClientEvent::of(event, world.wall().offset_from(world.now()));
                self.outputs.extend(event.map(|event| Output::Client { client: client.0, event }));
            }
            WorldOutput::Timer(timer) => self.outputs.push_back(Output::Timer(timer)),
            WorldOutput::ShutDown => self.outputs.push_back(Output::Stopped),
            WorldOutput::Store { .. } => unreachable!("the host carries out store calls"),
        }
    }

    fn rest(&mut self) -> Option<Duration> {
        let has_clients = !self.connections.is_empty();
        self.host.as_mut()?.rest(has_clients)
    }
}

/// Copies a frame out of the core's memory.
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
