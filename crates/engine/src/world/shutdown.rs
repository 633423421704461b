//! The clean shutdown of a whole world: first the applications, then the brokers, and then the controllers.

use shore_app::{ActorState, Signal};
use shore_base::{Duration, NodeId};
use shore_broker::Role;

use super::{Engine, WorldOutput};
use crate::actor::ActorId;
use crate::queue::WakeTarget;

/// How long applications may take to commit and to leave their groups. `docker stop` kills a process after 10 seconds.
const APPLICATION_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone)]
pub(super) enum Shutdown {
    /// The world waits for these actors.
    Applications(Vec<ActorId>),
    Nodes,
}

impl Engine {
    /// Stops all applications and nodes cleanly. [`WorldOutput::ShutDown`] follows.
    pub fn shut_down(&mut self) {
        self.rolling_restart = None;
        let mut stopping: Vec<ActorId> = self.actors().map(|(id, _)| id).collect();
        stopping.retain(|id| self.stop_for_shutdown(*id));
        let timeout = if self.ready_brokers().next().is_some() { APPLICATION_TIMEOUT } else { Duration::ZERO };
        self.queue.set_wake(WakeTarget::Shutdown, Some((self.now + timeout, "applications must have stopped")));
        self.shutdown = Some(Shutdown::Applications(stopping));
        self.continue_shutdown();
    }

    /// Returns whether the actor will end.
    fn stop_for_shutdown(&mut self, id: ActorId) -> bool {
        let state = self.actor(id).map(|actor| actor.state());
        // Admin clients have nothing to commit, and the host closes the clients of programs.
        if matches!(state, None | Some(ActorState::Admin { .. } | ActorState::Program)) {
            return false;
        }
        let Some(running) = self.actors.running_mut(id) else { return self.signal_client(id, Signal::Stop) };
        running.successor = None;
        self.stop_actor(id);
        true
    }

    /// Call this when an actor or a node has ended.
    pub(super) fn continue_shutdown(&mut self) {
        match &self.shutdown {
            None => {}
            Some(Shutdown::Applications(stopping)) if stopping.iter().any(|id| self.actor(*id).is_some()) => {}
            Some(_) => {
                self.queue.set_wake(WakeTarget::Shutdown, None);
                self.shutdown = Some(Shutdown::Nodes);
                self.stop_next_nodes();
            }
        }
    }

    pub(super) fn kill_stopping_applications(&mut self) {
        let Some(Shutdown::Applications(stopping)) = self.shutdown.clone() else { return };
        for id in stopping {
            self.log_for_actor(id, "could not stop cleanly, so it may handle its last records again after a restart");
            self.remove_actor(id);
        }
    }

    /// The controllers stop last, because the brokers need them to shut down.
    fn stop_next_nodes(&mut self) {
        let running_nodes = self.nodes.iter().filter(|(_, slot)| !slot.is_down());
        let (controllers, brokers): (Vec<NodeId>, Vec<NodeId>) =
            running_nodes.map(|(&node, _)| node).partition(|node| self.nodes[node].config.has_role(Role::Controller));
        if brokers.is_empty() && controllers.is_empty() {
            self.shutdown = None;
            self.outputs.push_back(WorldOutput::ShutDown);
        }
        let next = if brokers.is_empty() { controllers } else { brokers };
        for node in next {
            self.stop_node(node);
        }
    }
}
