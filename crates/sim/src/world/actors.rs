//! Runs the actors of a world and connects them to its nodes.

use shore_base::Random;
use shore_client::{ClientConfig, Input, Output};

use super::{World, WorldOutput};
use crate::actor::{Actor, ActorId, Clock, ConsumerActor, ProducerActor, ProgramEvent, Role};
use crate::event::{ActorEvent, EventKind};
use crate::links::Endpoint;
use crate::node::NodeSlot;
use crate::queue::WakeTarget;

/// The name of the client that sends admin requests. It is created on first use.
pub(crate) const ADMIN: &str = "admin";
/// The name of the producer that sends the records of actions. It is created on first use.
pub(crate) const CONSOLE: &str = "console";
/// Names are shorter than member ids, so the two never collide. The page shows the id of a member that has no actor.
const MAX_NAME_BYTES: usize = 32;

impl World {
    pub(crate) fn clock(&self) -> Clock {
        Clock { now: self.now, wall: self.wall.at(self.now) }
    }

    pub(crate) fn client_config(&self, name: &str) -> ClientConfig {
        let address = |slot: &NodeSlot| (slot.config.advertised_host.clone(), slot.config.advertised_port);
        ClientConfig {
            bootstrap: match &self.uplink {
                Some(uplink) => uplink.brokers.clone(),
                None => self.nodes.values().filter(|slot| slot.is_broker()).map(address).collect(),
            },
            client_id: name.to_owned(),
            seed: Random::stream(self.seed, &format!("client {name}")).next_u64(),
            newest_versions: self.version_limits.get(name).cloned().unwrap_or_default(),
            tracks_records: self.ledger.is_some() || self.uplink.is_some(),
            ..ClientConfig::default()
        }
    }

    pub(crate) fn add_actor(&mut self, name: String, role: Role) -> ActorId {
        let id = ActorId(self.next_actor);
        self.next_actor += 1;
        self.recorder.add(self.now, || EventKind::ActorAdded { actor: id, name: name.clone() });
        let actor = Actor::new(name, role);
        if let Some(uplink) = &mut self.uplink {
            uplink.report_opened(id, &actor);
        }
        self.actors.insert(id, actor);
        self.drive_actor(id);
        id
    }

    /// Finds an actor by name. Skips the clients of programs, which can have any name, even that of the cluster's own
    /// admin client.
    pub(crate) fn find_actor(&self, name: &str) -> Result<ActorId, String> {
        let found = self.actors.iter().find(|(_, actor)| actor.name == name && !matches!(actor.role, Role::Program(_)));
        found.map(|(id, _)| *id).ok_or_else(|| format!("there is no client called {name}"))
    }

    /// A name for a client that has chosen its own `client.id`.
    pub(crate) fn unused_name(&self, client_id: &str, is_admin: bool) -> String {
        let mut base = client_id[..client_id.floor_char_boundary(MAX_NAME_BYTES)].to_owned();
        if is_admin {
            // An admin client has no card, so it leaves the plain name to a client that has one.
            base.push_str("-admin");
        }
        let mut name = base.clone();
        let mut number = 1;
        while self.find_actor(&name).is_ok() || [ADMIN, CONSOLE, ""].contains(&&*name) {
            number += 1;
            name = format!("{base}-{number}");
        }
        name
    }

    pub(crate) fn with_producer(&mut self, name: &str, change: impl FnOnce(&mut ProducerActor)) -> Result<(), String> {
        let id = self.find_actor(name)?;
        match self.actors.get_mut(&id).map(|actor| &mut actor.role) {
            Some(Role::Producer(producer)) => change(producer),
            _ => return Err(format!("{name} is not a producer")),
        }
        self.drive_actor(id);
        Ok(())
    }

    pub(crate) fn with_consumer<T>(
        &mut self,
        name: &str,
        change: impl FnOnce(&mut ConsumerActor) -> T,
    ) -> Result<T, String> {
        let id = self.find_actor(name)?;
        let result = match self.actors.get_mut(&id).map(|actor| &mut actor.role) {
            Some(Role::Consumer(consumer)) => change(consumer),
            _ => return Err(format!("{name} is not a consumer")),
        };
        self.drive_actor(id);
        Ok(result)
    }

    pub(crate) fn role_mut(&mut self, id: ActorId) -> Option<&mut Role> {
        self.actors.get_mut(&id).map(|actor| &mut actor.role)
    }

    pub(super) fn wake_actor(&mut self, id: ActorId) {
        let clock = self.clock();
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.handle(clock, Input::Wake);
        }
        self.drive_actor(id);
    }

    /// Runs the application of an actor and carries out the outputs of its client.
    pub(crate) fn drive_actor(&mut self, id: ActorId) {
        if let Some(Role::Tool(tool)) = self.role_mut(id) {
            let owner = tool.owner;
            let client = tool.client;
            let input = tool.input.take();
            if let Some(input) = input {
                self.deliver_to_tool(owner, client, input);
            }
            return;
        }
        let clock = self.clock();
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.run(clock);
        }
        let is_direct = self.is_direct_client(id);
        while let Some(output) = self.actors.get_mut(&id).and_then(Actor::poll) {
            if let Some(uplink) = &mut self.uplink {
                uplink.report_output(id, output);
                continue;
            }
            if is_direct {
                self.handle_direct_output(id, output);
                continue;
            }
            match output {
                Output::Dial { conn, host, port } => self.dial(Endpoint::Actor(id), conn, &host, port),
                Output::Send { conn, frame } => self.send_request(Endpoint::Actor(id), conn, frame.body()),
                Output::Disconnect { conn } => self.disconnect_client(Endpoint::Actor(id), conn),
                Output::Event(event) => {
                    self.track_actor_event(id, &event);
                    self.recorder.add(self.now, || EventKind::Actor { actor: id, event });
                }
            }
        }
        self.forward_program_events(id);
        match self.actors.get(&id) {
            Some(actor) if actor.is_done() => {
                let successor = actor.successor.clone();
                self.remove_actor(id);
                if let Some(Err(reason)) = successor.map(|client| self.add_client(client)) {
                    self.recorder.add(self.now, || EventKind::ActionFailed { reason });
                }
            }
            Some(actor) => {
                // An output may already have given the actor more to do.
                let wake = actor.next_wake().map(|(at, reason)| (at.max(self.now), reason));
                self.queue.set_wake(WakeTarget::Actor(id), wake);
            }
            None => {}
        }
    }

    pub(crate) fn remove_actor(&mut self, id: ActorId) {
        let Some(actor) = self.actors.remove(&id) else { return };
        self.queue.set_wake(WakeTarget::Actor(id), None);
        if let Role::Producer(producer) = &actor.role {
            self.generated_records.insert(actor.name.clone(), producer.next_record());
        }
        if let Role::Program(_) = actor.role {
            self.outputs.push_back(WorldOutput::Program { client: id, event: ProgramEvent::Closed });
        }
        for conn in actor.conns.into_values() {
            self.direct_conns.remove(&conn);
            self.disconnect(conn);
        }
        self.recorder.add(self.now, || EventKind::Actor { actor: id, event: ActorEvent::Gone });
    }
}
