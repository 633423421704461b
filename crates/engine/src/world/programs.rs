//! Clients of programs outside of the world. They run on the world's clock.

use shore_app::{ActorEvent, ClientId, Clock};
use shore_base::{ConnId, Duration, NodeId, Random};
use shore_client::{Admin, AnyClient, ClientConfig, Input, Output};

use super::{Engine, WorldOutput};
use crate::actor::{ActorId, Body};
use crate::links::Endpoint;
use crate::program::ProgramApp;
use crate::queue::WakeTarget;
use crate::rules::HOST_CLIENT_ID;

impl Engine {
    /// Adds a client for a program. [`WorldOutput::Program`] delivers its events. After [`Self::stop_actor`] or
    /// [`Self::remove_actor`], the last one is [`crate::ProgramEvent::Closed`].
    pub fn open_client(&mut self, client_id: &str, open: impl FnOnce(ClientConfig) -> AnyClient) -> ActorId {
        let client = open(self.app_host().anonymous_client_config(client_id));
        let id = self.actors.next_id();
        self.actors.link_owners.entry(client_id.to_owned()).or_insert(id);
        self.add_app(client_id, ProgramApp::new(client, false))
    }

    /// Adds an admin client for the host's own requests. Link faults, a paused clock and ACLs do not affect it.
    pub fn open_direct_admin(&mut self) -> ActorId {
        let defaults = self.host_client_config(HOST_CLIENT_ID);
        let config = ClientConfig { allow_auto_create_topics: false, ..defaults };
        let app = ProgramApp::new(AnyClient::Admin(Box::new(Admin::new(config))), true);
        self.add_app(HOST_CLIENT_ID, app)
    }

    pub(super) fn handle_direct_output(&mut self, id: ActorId, output: Output<ActorEvent>) {
        let world_conn = |world: &Self, local_id: ConnId| world.actors.get(id)?.conns.get(&local_id.into()).copied();
        match output {
            Output::Dial { conn: local_id, host, port, .. } => {
                let node = self.nodes.iter().find(|(_, slot)| slot.listener(&host, port).is_some());
                let conn = self.connect(node.map_or(NodeId(-1), |(node, _)| *node));
                self.actors.direct_conns.insert(conn, (id, local_id));
                let is_open = self.links.get(conn).is_some();
                let Some(actor) = self.actors.get_mut(id) else { return };
                actor.conns.insert(local_id.into(), conn);
                if is_open && let Body::App(running) = &mut actor.body {
                    running.app.handle(self.now, ClientId::MAIN, Input::Connected { conn: local_id });
                }
            }
            Output::Send { conn, frame } => {
                if let Some(conn) = world_conn(self, conn) {
                    self.receive(conn, frame.body());
                }
            }
            Output::Disconnect { conn } => {
                if let Some(conn) = world_conn(self, conn) {
                    self.disconnect(conn);
                }
            }
            Output::Event(_) => {}
        }
    }

    /// Delivers an output to the direct client that owns its connection. Without such a client, returns the output.
    pub(super) fn divert_to_direct_client(&mut self, output: WorldOutput) -> Option<WorldOutput> {
        let (WorldOutput::Respond { conn, .. } | WorldOutput::Close { conn, .. }) = &output else {
            return Some(output);
        };
        let Some(&(id, conn)) = self.actors.direct_conns.get(conn) else { return Some(output) };
        let input = match output {
            WorldOutput::Respond { frame, .. } => Input::Response { conn, frame: frame.body() },
            _ => Input::Closed { conn },
        };
        self.deliver_to_actor(id, ClientId::MAIN, input);
        None
    }

    /// Calls a client for its program. Returns `None` if the client is closed.
    pub fn use_client<T>(&mut self, id: ActorId, call: impl FnOnce(&mut AnyClient, Clock) -> T) -> Option<T> {
        let clock = self.clock();
        self.with_app(id, |program: &mut ProgramApp| call(&mut program.client, clock))
    }

    /// Starts a timer, or cancels it with `None`. The program chooses the number.
    pub fn set_timer(&mut self, timer: u32, after: Option<Duration>) {
        self.queue.set_wake(WakeTarget::Timer(timer), after.map(|after| (self.now + after, "a timer of a program")));
    }

    /// The stream for the random choices that a program's clients make outside of the world.
    pub fn program_random(&self) -> Random {
        Random::stream(self.seed, "program")
    }

    /// The endpoint whose links a client uses.
    pub(super) fn link_owner(&self, endpoint: Endpoint) -> Endpoint {
        let Endpoint::Actor(id) = endpoint else { return endpoint };
        let owner = self.actors.get(id).and_then(|actor| self.actors.link_owners.get(&actor.name));
        owner.map_or(endpoint, |owner| Endpoint::Actor(*owner))
    }

    /// Forwards a client's events to its program.
    pub(super) fn forward_program_events(&mut self, client: ActorId) {
        let Some(program) = self.actors.app_mut::<ProgramApp>(client) else { return };
        let events = program.take_events();
        self.outputs.extend(events.map(|event| WorldOutput::Program { client, event }));
    }
}
