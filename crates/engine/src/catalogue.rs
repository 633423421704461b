//! The interface between the engine and the catalogue of applications and actions.

use std::any::Any;
use std::fmt::Debug;
use std::sync::Arc;

use dyn_clone::DynClone;
use shore_app::{ApplicationSpec, HttpRequest, HttpResponse};
use shore_base::{Duration, NodeId};

use crate::action::{ActionError, NodeAction};
use crate::actor::{Actor, ActorId, Process};
use crate::world::Engine;

/// The decisions that depend on which applications exist. A catalogue is cloned and rewound with its engine.
pub trait Catalogue: DynClone + Any {
    /// Wraps an action that the engine itself begins, such as a step of a rolling restart.
    fn node_action(&self, node: NodeId, action: NodeAction) -> Arc<dyn AnyAction>;

    /// The action that starts an application as a process.
    fn launch_action(&self, spec: ApplicationSpec, process: Process) -> Arc<dyn AnyAction>;

    /// The one of [`Engine::services`] that gets a request, or else the response.
    fn find_service(&self, engine: &Engine, request: &HttpRequest) -> Result<ActorId, HttpResponse>;

    /// Whether an actor that is added on first use needs this name.
    fn is_reserved_name(&self, name: &str) -> bool;

    /// Whether a rule must name a client or a topic to hit the clients of this application.
    fn is_exempt_from_general_rules(&self, owner: ActorId) -> bool;

    /// How long a simulated application still works on each record that it has reported as consumed. `None` for other
    /// actors, such as the clients of a program.
    fn time_per_record(&self, actor: &Actor) -> Option<Duration>;
}

dyn_clone::clone_trait_object!(Catalogue);

/// An action of the catalogue. The engine stores it, reports it and carries it out without knowing its type.
pub trait AnyAction: Any + Debug + Send + Sync {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError>;

    /// The name of the actor that the action crashes.
    fn killed_actor(&self) -> Option<&str> {
        None
    }
}

impl dyn AnyAction {
    /// The action, if it has this type.
    pub fn downcast_ref<A: AnyAction>(&self) -> Option<&A> {
        (self as &dyn Any).downcast_ref()
    }
}

impl Engine {
    /// See [`Catalogue::time_per_record`].
    pub fn time_per_record(&self, actor: ActorId) -> Option<Duration> {
        self.catalogue.time_per_record(self.actor(actor)?)
    }

    /// The catalogue, if it has this type.
    pub fn catalogue<C: Catalogue>(&self) -> Option<&C> {
        let catalogue: &dyn Any = &*self.catalogue;
        catalogue.downcast_ref()
    }

    /// The catalogue, if it has this type.
    pub fn catalogue_mut<C: Catalogue>(&mut self) -> Option<&mut C> {
        let catalogue: &mut dyn Any = &mut *self.catalogue;
        catalogue.downcast_mut()
    }
}
