//! Runs the actors of a world and connects them to its nodes.

use std::sync::Arc;

use shore_app::{
    ActorEvent, Application, ClientId, ClientOutput, Clock, LocalFiles, Output, ProcessEvent, ProcessId, Signal,
};
use shore_base::MapValues;
use shore_client::{AnyClient, ClientConfig, Input};

use super::{Engine, Sender, WorldOutput};
use crate::actor::{Actor, ActorId, Body, Process};
use crate::catalogue::AnyAction;
use crate::client_card::ClientCard;
use crate::event::EventKind;
use crate::links::{Endpoint, LocalId, Transport};
use crate::program::{ProgramApp, ProgramEvent};
use crate::queue::WakeTarget;

/// Names are shorter than member ids, so the two never collide. The page shows the id of a member that has no actor.
const MAX_NAME_BYTES: usize = 32;

impl Engine {
    pub fn clock(&self) -> Clock {
        Clock { now: self.now, wall: self.wall.at(self.now) }
    }

    /// The defaults for a client with this name.
    pub fn client_config(&self, name: &str) -> ClientConfig {
        self.app_host().client_config(name)
    }

    /// Starts an application that has no files yet.
    pub fn add_app(&mut self, name: &str, app: impl Application) -> ActorId {
        self.add_actor(name.to_owned(), Body::of_app(Box::new(app), LocalFiles::default(), None))
    }

    /// Like [`Self::add_app`], for an application that acts for the host's user. It needs no login and no ACLs.
    pub fn add_host_app(&mut self, name: &str, app: impl Application) -> ActorId {
        let mut body = Body::of_app(Box::new(app), LocalFiles::default(), None);
        if let Body::App(running) = &mut body {
            running.acts_for_host = true;
        }
        self.add_actor(name.to_owned(), body)
    }

    /// Starts an application with the files that the last one with this name has left.
    pub fn start_app(
        &mut self,
        name: String,
        process: Option<Process>,
        start: impl FnOnce(&LocalFiles) -> Box<dyn Application>,
    ) {
        let files = self.actors.orphaned_files.remove(&name).unwrap_or_default();
        let app = start(&files);
        let mut body = Body::of_app(app, files, process);
        if let Body::App(running) = &mut body {
            running.has_zone = process.is_none();
        }
        self.add_actor(name, body);
    }

    /// Sets the local files that the next application with this name finds.
    pub fn leave_files_for(&mut self, name: String, files: LocalFiles) {
        self.actors.orphaned_files.insert(name, files);
    }

    /// The local files that the last application with this name has left.
    pub fn files_left_for(&self, name: &str) -> Option<&LocalFiles> {
        self.actors.orphaned_files.get(name)
    }

    /// Adds an application that has no card and never ends. It first runs when it is used. `id` is at least 2³¹.
    pub fn add_built_in(&mut self, id: ActorId, name: &str, app: impl Application) {
        let body = Body::of_app(Box::new(app), LocalFiles::default(), None);
        self.actors.add_built_in(id, Actor::new(name.to_owned(), body));
    }

    pub(crate) fn add_actor(&mut self, name: String, body: Body) -> ActorId {
        let id = self.actors.next_id();
        self.recorder.add(self.now, || EventKind::ActorAdded { actor: id, name: name.clone() });
        let actor = Actor::new(name, body);
        if let Some(uplink) = &mut self.uplink {
            uplink.report_opened(id, &actor);
        }
        self.actors.add(actor);
        self.place_actor(id);
        self.drive_actor(id);
        id
    }

    /// Finds an actor by name, except for the built-in ones and the clients of [`Self::open_client`].
    pub fn find_actor(&self, name: &str) -> Option<ActorId> {
        self.actors.find(name)
    }

    pub fn actor(&self, id: ActorId) -> Option<&Actor> {
        self.actors.get(id)
    }

    /// All actors except the built-in ones, oldest first.
    pub fn actors(&self) -> impl Iterator<Item = (ActorId, &Actor)> {
        self.actors.iter()
    }

    /// A name for a client that has chosen its own `client.id`.
    pub(crate) fn unused_name(&self, client_id: &str, is_admin: bool) -> String {
        let mut base = client_id[..client_id.floor_char_boundary(MAX_NAME_BYTES)].to_owned();
        if is_admin {
            // An admin client has no card, so it leaves the plain name to a producer or a consumer.
            base.push_str("-admin");
        }
        let mut name = base.clone();
        let mut number = 1;
        while self.actors.find(&name).is_some() || name.is_empty() || self.catalogue.is_reserved_name(&name) {
            number += 1;
            name = format!("{base}-{number}");
        }
        name
    }

    /// Calls an application and lets it run. Returns `None` unless the actor has an application of this type.
    pub fn with_app<A: Application, T>(&mut self, id: ActorId, call: impl FnOnce(&mut A) -> T) -> Option<T> {
        let result = call(self.actors.app_mut(id)?);
        self.drive_actor(id);
        Some(result)
    }

    /// The application of an actor, if it has this type. Call [`Self::drive_actor`] after a change.
    pub fn app_mut<A: Application>(&mut self, id: ActorId) -> Option<&mut A> {
        self.actors.app_mut(id)
    }

    /// Passes a network event to a client of an actor.
    pub(crate) fn deliver_to_actor(&mut self, id: ActorId, client: ClientId, input: Input) {
        match self.actors.body_mut(id) {
            Some(Body::App(running)) => {
                running.app.handle(self.now, client, input);
                self.drive_actor(id);
            }
            Some(Body::Client(card)) => {
                let owner = card.owner;
                self.deliver_to_actor(owner, client, input);
            }
            Some(Body::Proxy(proxy)) => {
                if let Some(event) = proxy.arrival(input) {
                    self.recorder.add(self.now, || event);
                }
            }
            None => {}
        }
    }

    pub(super) fn wake_actor(&mut self, id: ActorId) {
        if let Some(running) = self.actors.running_mut(id) {
            running.app.wake(self.now);
        }
        self.drive_actor(id);
    }

    /// Begins the clean shutdown of an application.
    pub fn stop_actor(&mut self, id: ActorId) {
        if let Some(running) = self.actors.running_mut(id) {
            running.is_stopping = true;
            running.app.stop(self.now);
        }
        self.drive_actor(id);
    }

    /// Stops an application, and then carries out `successor`. Returns false if the actor is not an application.
    pub fn replace_actor(&mut self, id: ActorId, successor: Arc<dyn AnyAction>) -> bool {
        let Some(running) = self.actors.running_mut(id) else { return false };
        running.successor = Some(successor);
        self.stop_actor(id);
        true
    }

    /// Undoes the second half of [`Self::replace_actor`].
    pub fn cancel_successor(&mut self, id: ActorId) {
        if let Some(running) = self.actors.running_mut(id) {
            running.successor = None;
        }
    }

    /// Ends the part of an application that has opened this client. Returns false if that is not possible.
    pub fn signal_client(&mut self, id: ActorId, signal: Signal) -> bool {
        let Some(Body::Client(card)) = self.actors.body_mut(id) else { return false };
        let ClientCard { owner, client, .. } = **card;
        let running = self.actors.running_mut(owner).expect("clients end with their application");
        let is_supported = running.app.signal_client(self.now, client, signal);
        if is_supported {
            self.drive_actor(owner);
        }
        is_supported
    }

    /// Runs the application of an actor, and carries out its outputs.
    pub fn drive_actor(&mut self, id: ActorId) {
        if let Some(uplink) = &mut self.uplink {
            uplink.mark_changed(id);
        }
        if self.actors.app_mut::<ProgramApp>(id).is_none() {
            self.last_application_step = self.steps;
        }
        self.with_context(id, |app, context| app.run(context));
        while let Some(output) = self.actors.running_mut(id).and_then(|running| running.app.poll()) {
            self.handle_app_output(id, output);
        }
        self.forward_program_events(id);
        let Some(running) = self.actors.running_mut(id) else { return };
        if running.app.is_done() {
            running.files.sync();
            let successor = running.successor.take();
            self.remove_actor(id);
            if let Some(successor) = successor {
                self.carry_out_or_report(&*successor);
            }
            return;
        }
        // An output may already have given the application more to do.
        let wake = running.app.next_wake().map(|(at, reason)| (at.max(self.now), reason));
        self.queue.set_wake(WakeTarget::Actor(id), wake);

        if running.client_actors.is_empty() {
            return;
        }
        for client_actor in running.client_actors.clone().into_values() {
            self.update_card(client_actor);
        }
    }

    fn handle_app_output(&mut self, id: ActorId, output: Output) {
        let child = |number| Process { parent: id, id: ProcessId(number) };
        match output {
            Output::Client(ClientOutput::Network { client, output }) => self.handle_client_output(id, client, output),
            Output::Client(ClientOutput::Opened { client, name }) => self.add_client_actor(id, client, &name),
            Output::Client(ClientOutput::Closed { client }) => self.remove_client(id, client),
            Output::Event(event) => self.handle_client_output(id, ClientId::MAIN, shore_client::Output::Event(event)),
            Output::HttpRequest(number, request) => self.send_http(Sender::App(id), number, request),
            Output::CancelHttp(number) => self.cancel_requests(Sender::App(id), Some(number)),
            Output::HttpResponse(request, response) => self.send_http_response(request, response),
            Output::StartProgram(process, _) if self.refuse_program(child(process)) => {}
            Output::StartProgram(process, file) => self.report_program(child(process), Some(file)),
            Output::StartApplication(process, spec) => self.start_process(child(process), *spec),
            Output::Log(line) => self.log_for_actor(id, &line),
            Output::Failure(reason) => self.report_failure(id, reason),
            Output::StopProgram(process) => self.stop_process(child(process)),
        }
    }

    fn handle_client_output(&mut self, owner: ActorId, client: ClientId, output: shore_client::Output<ActorEvent>) {
        use shore_client::Output::{Dial, Disconnect, Event, Send};
        if let Some(uplink) = &mut self.uplink {
            return uplink.report_output(owner, output);
        }
        let Some(actor) = self.actors.get(owner) else { return };
        if actor.app::<ProgramApp>().is_some_and(|program| program.is_direct) {
            return self.handle_direct_output(owner, output);
        }
        let client_actor = actor.running().and_then(|running| running.client_actors.get(&client));
        let id = client_actor.copied().unwrap_or(owner);
        let acts_for_host = actor.running().is_some_and(|running| running.acts_for_host);
        let endpoint = Endpoint::Actor(id);
        match output {
            Dial { conn, host, port, tls } => {
                let transport = if acts_for_host { Transport::Host } else { Transport::of_client(tls.as_deref()) };
                self.dial(endpoint, LocalId { conn, client }, &host, port, transport);
            }
            Send { conn, frame } => self.send_request(endpoint, LocalId { conn, client }, frame.body()),
            Disconnect { conn } => self.disconnect_client(endpoint, LocalId { conn, client }),
            Event(event) => {
                if let Some(Body::Client(card)) = self.actors.body_mut(id) {
                    card.observe(&event);
                }
                self.log_client_event(owner, &event);
                self.track_actor_event(id, &event);
                self.recorder.add(self.now, || EventKind::Actor { actor: id, event });
            }
        }
    }

    /// Gives a client of an application its own name, links and card.
    fn add_client_actor(&mut self, owner: ActorId, client: ClientId, client_id: &str) {
        let id = self.actors.next_id();
        let Some(running) = self.actors.running_mut(owner) else { return };
        running.client_actors.insert(client, id);
        let (is_admin, group) = match running.app.client(client) {
            Some(AnyClient::Consumer(consumer)) => (false, consumer.group_metadata().map(|member| member.group_id)),
            Some(AnyClient::Producer(_)) => (false, None),
            Some(AnyClient::Admin(_)) | None => (true, None),
        };
        let name = self.unused_name(client_id, is_admin);
        self.add_actor(name.clone(), Body::Client(Box::new(ClientCard::new(owner, client))));
        if let Some(group) = group {
            self.recorder.add(self.now, || EventKind::ProgramConsumerAdded { name, group });
        }
    }

    /// A client without an actor of its own has its connections among those of its application.
    fn remove_client(&mut self, owner: ActorId, client: ClientId) {
        if let Some(actor) = self.actors.running_mut(owner).and_then(|running| running.client_actors.remove(&client)) {
            return self.remove_actor(actor);
        }
        let conns = self.actors.get(owner).into_iter().flat_map(|actor| actor.conns.keys().copied());
        for local_id in conns.filter(|local_id| local_id.client == client).collect::<Vec<_>>() {
            self.disconnect_client(Endpoint::Actor(owner), local_id);
        }
    }

    fn update_card(&mut self, id: ActorId) {
        let Some(Actor { body: Body::Client(card), .. }) = self.actors.get(id) else { return };
        let Some(owner) = self.actors.get(card.owner).and_then(Actor::running) else { return };
        let Some(state) = owner.app.client(card.client).map(|client| card.state_of(client)) else { return };
        if let Some(Body::Client(card)) = self.actors.body_mut(id) {
            card.state = state;
        }
    }

    /// Removes an actor at once. Its application loses the files that it has not synced.
    pub fn remove_actor(&mut self, id: ActorId) {
        let Some(actor) = self.actors.remove(id) else { return };
        self.queue.set_wake(WakeTarget::Actor(id), None);
        if actor.app::<ProgramApp>().is_some() {
            self.outputs.push_back(WorldOutput::Program { client: id, event: ProgramEvent::Closed });
        }
        for conn in actor.conns.into_values() {
            self.actors.direct_conns.remove(&conn);
            self.disconnect(conn);
        }
        if let Body::App(running) = actor.body {
            for client_actor in running.client_actors.into_values() {
                self.remove_actor(client_actor);
            }
            if let Some(files) = running.files.into_synced() {
                self.actors.orphaned_files.insert(actor.name, files);
            }
            self.break_http_connections(Endpoint::Actor(id), None);
            if let Some(process) = running.process {
                let exit = if running.is_stopping { ProcessEvent::Stopped } else { ProcessEvent::Killed };
                self.notify_parent(process, exit);
            }
        }
        self.recorder.add(self.now, || EventKind::Actor { actor: id, event: ActorEvent::Gone });
        self.continue_shutdown();
    }
}
