//! Actors: everything that connects to nodes from within a world. Each has a name and its own links.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;

use shore_app::{ActorState, Application, ClientId, LocalFiles, ProcessId};
use shore_base::{ConnId, SmallMap};

use crate::catalogue::AnyAction;
use crate::client_card::ClientCard;
use crate::links::LocalId;
use crate::program::ProgramApp;
use crate::remote::{ProgramId, Proxy};

/// Identifies an actor within its world. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ActorId(pub u32);

impl ActorId {
    /// The actors from this id on are built into a world. They have no card, and actions cannot remove them.
    pub(crate) const FIRST_BUILT_IN: Self = Self(1 << 31);
}

/// An application, a client that an application has opened, or the proxy of a client in another world.
#[derive(Clone)]
pub struct Actor {
    pub name: String,
    pub(crate) body: Body,
    /// The world's id of each connection.
    pub(crate) conns: BTreeMap<LocalId, ConnId>,
}

/// Where the logic of an actor runs.
#[derive(Clone)]
pub(crate) enum Body {
    App(Box<RunningApp>),
    /// In the application of another actor, which has opened this client.
    Client(Box<ClientCard>),
    /// In another world, which reports what its client does.
    Proxy(Box<Proxy>),
}

#[derive(Clone)]
pub(crate) struct RunningApp {
    pub app: Box<dyn Application>,
    pub files: LocalFiles,
    /// The clients that are actors of their own.
    pub client_actors: SmallMap<ClientId, ActorId>,
    pub is_stopping: bool,
    /// The application acts for the host's user, so it needs no login and no ACLs.
    pub acts_for_host: bool,
    /// It runs beside the cluster, and not on the user's machine.
    pub has_zone: bool,
    /// The last problem that was logged.
    pub last_problem: String,
    pub successor: Option<Arc<dyn AnyAction>>,
    pub process: Option<Process>,
}

/// An application as it is known to the one that has started it, such as a command of the shell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Process {
    pub parent: ActorId,
    pub id: ProcessId,
}

/// The actors of a world, and what it remembers about their names.
#[derive(Clone, Default)]
pub(crate) struct Actors {
    by_id: BTreeMap<ActorId, Actor>,
    last_id: u32,
    /// The local files of applications that have ended, by name.
    pub orphaned_files: SmallMap<String, LocalFiles>,
    /// The first program client with each client id. Later ones share its links, so that a link fault affects them all.
    pub link_owners: SmallMap<String, ActorId>,
    /// The connections of direct clients, each with its client and that client's id for it.
    pub direct_conns: SmallMap<ConnId, (ActorId, ConnId)>,
}

impl Actors {
    /// The id that the next added actor gets.
    pub fn next_id(&self) -> ActorId {
        ActorId(self.last_id + 1)
    }

    pub fn add(&mut self, actor: Actor) {
        self.by_id.insert(self.next_id(), actor);
        self.last_id += 1;
    }

    pub fn add_built_in(&mut self, id: ActorId, actor: Actor) {
        assert!(id >= ActorId::FIRST_BUILT_IN, "{id:?} is not the id of a built-in actor");
        self.by_id.insert(id, actor);
    }

    pub fn remove(&mut self, id: ActorId) -> Option<Actor> {
        self.by_id.remove(&id)
    }

    pub fn get(&self, id: ActorId) -> Option<&Actor> {
        self.by_id.get(&id)
    }

    pub fn get_mut(&mut self, id: ActorId) -> Option<&mut Actor> {
        self.by_id.get_mut(&id)
    }

    /// All actors except the built-in ones.
    pub fn iter(&self) -> impl Iterator<Item = (ActorId, &Actor)> {
        self.by_id.range(..ActorId::FIRST_BUILT_IN).map(|(id, actor)| (*id, actor))
    }

    pub fn built_in(&self) -> impl Iterator<Item = (ActorId, &Actor)> {
        self.by_id.range(ActorId::FIRST_BUILT_IN..).map(|(id, actor)| (*id, actor))
    }

    /// Finds an actor by name. Skips the built-in actors and each `ProgramApp`, which can have any name, even that of
    /// the cluster's own admin client.
    pub fn find(&self, name: &str) -> Option<ActorId> {
        let (id, _) = self.iter().find(|(_, actor)| actor.name == name && actor.app::<ProgramApp>().is_none())?;
        Some(id)
    }

    pub fn running_mut(&mut self, id: ActorId) -> Option<&mut RunningApp> {
        match &mut self.get_mut(id)?.body {
            Body::App(running) => Some(running),
            _ => None,
        }
    }

    /// The application of an actor, if it has this type.
    pub fn app_mut<A: Application>(&mut self, id: ActorId) -> Option<&mut A> {
        let app: &mut dyn Any = &mut *self.running_mut(id)?.app;
        app.downcast_mut()
    }

    pub fn body_mut(&mut self, id: ActorId) -> Option<&mut Body> {
        Some(&mut self.get_mut(id)?.body)
    }
}

impl Actor {
    pub(crate) fn new(name: String, body: Body) -> Self {
        Self { name, body, conns: BTreeMap::new() }
    }

    pub(crate) fn running(&self) -> Option<&RunningApp> {
        match &self.body {
            Body::App(running) => Some(running),
            _ => None,
        }
    }

    pub fn application(&self) -> Option<&dyn Application> {
        Some(&*self.running()?.app)
    }

    /// The actor's application, if it has this type.
    pub fn app<A: Application>(&self) -> Option<&A> {
        let app: &dyn Any = self.application()?;
        app.downcast_ref()
    }

    pub fn is_stopping(&self) -> bool {
        self.running().is_some_and(|running| running.is_stopping)
    }

    /// The action that replaces the application when it has stopped.
    pub fn successor(&self) -> Option<&dyn AnyAction> {
        self.running()?.successor.as_deref()
    }

    /// Set if another application has started this one.
    pub fn process(&self) -> Option<Process> {
        self.running()?.process
    }

    /// The program whose client this actor is a proxy for.
    pub fn program(&self) -> Option<ProgramId> {
        match &self.body {
            Body::Proxy(proxy) => Some(proxy.program),
            _ => None,
        }
    }

    /// The application that has opened this client.
    pub fn owner(&self) -> Option<ActorId> {
        match &self.body {
            Body::Client(card) => Some(card.owner),
            _ => None,
        }
    }

    pub fn http_port(&self) -> Option<u16> {
        self.running()?.app.http_port()
    }

    pub fn state(&self) -> ActorState {
        match &self.body {
            Body::App(running) => running.app.state(),
            Body::Client(card) => card.state.clone(),
            Body::Proxy(proxy) => proxy.state(),
        }
    }
}

impl Body {
    pub fn of_app(app: Box<dyn Application>, files: LocalFiles, process: Option<Process>) -> Self {
        Self::App(Box::new(RunningApp {
            app,
            files,
            client_actors: SmallMap::new(),
            is_stopping: false,
            acts_for_host: false,
            has_zone: false,
            last_problem: String::new(),
            successor: None,
            process,
        }))
    }
}
