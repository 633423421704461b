//! Clients of programs outside of the world. They run on the world's clock.

use shore_base::Duration;
use shore_client::ClientConfig;

use super::{World, WorldOutput};
use crate::actor::{ActorId, Clock, ProgramActor, ProgramClient, Role};
use crate::links::Endpoint;
use crate::queue::WakeTarget;

impl World {
    /// Adds a client for a program. [`WorldOutput::Program`] delivers its events.
    pub fn open_client(&mut self, client_id: &str, open: impl FnOnce(ClientConfig) -> ProgramClient) -> ActorId {
        let client = open(self.client_config(client_id));
        self.link_owners.entry(client_id.to_owned()).or_insert(ActorId(self.next_actor));
        self.add_actor(client_id.to_owned(), Role::Program(Box::new(ProgramActor::new(client))))
    }

    /// Calls a client for its program. Returns `None` if the client is closed.
    pub fn use_client<T>(&mut self, id: ActorId, call: impl FnOnce(&mut ProgramClient, Clock) -> T) -> Option<T> {
        let clock = self.clock();
        let Some(Role::Program(program)) = self.role_mut(id) else { return None };
        let result = call(&mut program.client, clock);
        self.drive_actor(id);
        Some(result)
    }

    /// Closes a client cleanly. [`crate::ProgramEvent::Closed`] follows.
    pub fn close_client(&mut self, id: ActorId) {
        let clock = self.clock();
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.stop(clock);
        }
        self.drive_actor(id);
    }

    /// Closes a client at once. It sends nothing more.
    pub fn abort_client(&mut self, client: ActorId) {
        self.remove_actor(client);
    }

    /// Starts a timer, or cancels it with `None`. The program chooses the number.
    pub fn set_timer(&mut self, timer: u32, after: Option<Duration>) {
        self.queue.set_wake(WakeTarget::Timer(timer), after.map(|after| (self.now + after, "a timer of a program")));
    }

    /// The endpoint whose links a client uses.
    pub(super) fn link_owner(&self, endpoint: Endpoint) -> Endpoint {
        let Endpoint::Actor(id) = endpoint else { return endpoint };
        let owner = self.actors.get(&id).and_then(|actor| self.link_owners.get(&actor.name));
        owner.map_or(endpoint, |owner| Endpoint::Actor(*owner))
    }

    /// Forwards a client's events to its program.
    pub(super) fn forward_program_events(&mut self, client: ActorId) {
        let Some(actor) = self.actors.get_mut(&client) else { return };
        let Role::Program(program) = &mut actor.role else { return };
        let events = program.take_events();
        self.outputs.extend(events.map(|event| WorldOutput::Program { client, event }));
    }
}
