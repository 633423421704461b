//! Actions on the links between clients and nodes.

use core::time::Duration;
use shore_base::NodeId;

use super::ActionError;
use crate::actions;
use crate::actor::{Actor, ActorId};
use crate::links::{Endpoint, Route};
use crate::program::ProgramApp;
use crate::world::Engine;

/// One end of a link. In text, a number is a node and a name is a client. `client:7` is the client with the name 7.
/// `outside` stands for all clients outside the world, `rest` for the HTTP port of the REST proxy, and `terminal` for
/// `curl`, unless a client has that name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LinkEnd {
    Node(NodeId),
    Client(String),
}

actions! {
    /// Actions on the links between clients and nodes.
    pub enum LinkAction {
        /// Holds back all messages between two ends until the link is healed. With `oneway`, only those from the first
        /// to the second.
        "cut-link" => Cut { from: LinkEnd, to: LinkEnd, oneway: bool = false },
        /// Ends a cut, and delivers the messages that were held back.
        "heal-link" => Heal { from: LinkEnd, to: LinkEnd },
        /// Cuts the links between one end and all other nodes. Clients can still reach an isolated node.
        "isolate" => Isolate { of: LinkEnd },
        /// Heals the links between one end and all other nodes.
        "reconnect" => Reconnect { of: LinkEnd },
        /// Breaks the connections between two ends. Messages in flight are lost, and both sides notice. With
        /// `responses`, breaks only the connection that carries a later response from `to`: 1 is the next one. The node
        /// has then executed the request, but `from` gets no response. Without `to`, this applies to all nodes.
        "drop-connections" => DropConnections { from: LinkEnd, to: Option<LinkEnd> = None, responses: u64 = 0 },
        /// Sets the latency of all links of a client or node, or else the default latency. Each message gets a random
        /// extra delay of up to `jitter`.
        "set-latency" => SetLatency { of: Option<LinkEnd> = None, latency: Duration, jitter: Duration = Duration::ZERO },
    }
}

/// From this latency on, the links of a node count as a fault.
pub const SLOW_LINK: Duration = Duration::from_millis(20);

impl LinkAction {
    /// Sets the latency of all links.
    pub fn set_all_latencies(latency: Duration) -> Self {
        Self::SetLatency { of: None, latency, jitter: Duration::ZERO }
    }
}

impl Engine {
    /// The latency of the links that have none of their own.
    pub fn link_latency(&self) -> Duration {
        self.links.default_latency()
    }

    /// The action that gives another cluster the same latency, unless that is the usual one or a fault.
    pub fn latency_action(&self) -> Option<LinkAction> {
        let latency = self.link_latency();
        (latency != crate::links::USUAL_LATENCY && latency < SLOW_LINK).then(|| LinkAction::set_all_latencies(latency))
    }

    pub fn act_on_link(&mut self, action: LinkAction) -> Result<(), ActionError> {
        self.links.has_had_faults |=
            !matches!(action, LinkAction::SetLatency { latency: Duration::ZERO, jitter: Duration::ZERO, .. });
        match action {
            LinkAction::Cut { from, to, oneway } => {
                let (from, to) = self.route(&from, &to)?;
                self.links.cut((from, to));
                if !oneway {
                    self.links.cut((to, from));
                }
            }
            LinkAction::Heal { from, to } => {
                let (from, to) = self.route(&from, &to)?;
                for route in [(from, to), (to, from)] {
                    self.links.heal(&mut self.queue, self.now, route);
                }
            }
            LinkAction::Isolate { of } => {
                let end = self.endpoint(&of)?;
                for other in self.isolated_from(end) {
                    self.links.cut((end, other));
                    self.links.cut((other, end));
                }
            }
            LinkAction::Reconnect { of } => {
                let end = self.endpoint(&of)?;
                for other in self.isolated_from(end) {
                    self.links.heal(&mut self.queue, self.now, (end, other));
                    self.links.heal(&mut self.queue, self.now, (other, end));
                }
            }
            LinkAction::DropConnections { from, to, responses: 0 } => {
                let (from, to) = self.optional_route(&from, to.as_ref())?;
                for conn in self.links.between(from, to) {
                    self.drop_connection(conn);
                }
                self.break_http_connections(from, to);
            }
            LinkAction::DropConnections { from, to, responses } => {
                let (from, to) = self.optional_route(&from, to.as_ref())?;
                self.links.drop_at_response(from, to, responses);
            }
            LinkAction::SetLatency { of: None, latency, jitter } => self.links.set_default_latency(latency, jitter),
            LinkAction::SetLatency { of: Some(end), latency, jitter } => {
                let end = self.endpoint(&end)?;
                for other in self.neighbours(end) {
                    self.links.set_latency(end, other, latency, jitter);
                }
            }
        }
        Ok(())
    }

    /// The endpoints to which `end` has a link.
    fn neighbours(&self, end: Endpoint) -> Vec<Endpoint> {
        let all = self.node_endpoints().chain(self.client_endpoints());
        all.filter(|other| self.has_link(end, *other)).collect()
    }

    /// The endpoints from which `isolate` cuts `end` off. Clients can still reach an isolated node.
    fn isolated_from(&self, end: Endpoint) -> Vec<Endpoint> {
        let mut others = match end {
            Endpoint::Node(_) => self.node_endpoints().collect(),
            _ => self.neighbours(end),
        };
        others.retain(|other| *other != end);
        others
    }

    fn has_link(&self, one: Endpoint, other: Endpoint) -> bool {
        match (one, other) {
            // The Kafka clients of a built-in actor have their own links.
            (Endpoint::Node(_), end) | (end, Endpoint::Node(_)) => !is_built_in(end),
            _ => self.can_send_http(one, other) || self.can_send_http(other, one),
        }
    }

    fn can_send_http(&self, sender: Endpoint, service: Endpoint) -> bool {
        let actor_of = |end| if let Endpoint::Actor(id) = end { self.actors.get(id) } else { None };
        let is_service = actor_of(service).and_then(Actor::http_port).is_some();
        // The requests of programs come from outside, and not from one of their Kafka clients.
        let is_application = |actor: &Actor| actor.running().is_some() && actor.app::<ProgramApp>().is_none();
        is_service && (sender == Endpoint::External || actor_of(sender).is_some_and(is_application))
    }

    fn node_endpoints(&self) -> impl Iterator<Item = Endpoint> {
        self.nodes.keys().copied().map(Endpoint::Node)
    }

    fn client_endpoints(&self) -> impl Iterator<Item = Endpoint> {
        let actors = self.actors.iter().chain(self.actors.built_in()).map(|(id, _)| id);
        let link_owners = self.actors.link_owners.values().copied();
        actors.chain(link_owners).map(Endpoint::Actor).chain([Endpoint::External])
    }

    fn route(&self, from: &LinkEnd, to: &LinkEnd) -> Result<Route, String> {
        let from = self.endpoint(from)?;
        let to = self.endpoint(to)?;
        if !self.has_link(from, to) {
            return Err(
                "these ends have no link; Kafka clients have links to nodes, and terminal and outside to rest \
                and schema-registry"
                    .to_owned(),
            );
        }
        Ok((from, to))
    }

    fn optional_route(&self, from: &LinkEnd, to: Option<&LinkEnd>) -> Result<(Endpoint, Option<Endpoint>), String> {
        match to {
            Some(to) => self.route(from, to).map(|(from, to)| (from, Some(to))),
            None => Ok((self.endpoint(from)?, None)),
        }
    }

    fn endpoint(&self, end: &LinkEnd) -> Result<Endpoint, String> {
        match end {
            LinkEnd::Client(name) => {
                self.client_endpoint(name).ok_or_else(|| format!("there is no client called {name}"))
            }
            LinkEnd::Node(node) if self.nodes.contains_key(node) => Ok(Endpoint::Node(*node)),
            LinkEnd::Node(node) => Err(format!("there is no node {node}")),
        }
    }

    fn client_endpoint(&self, name: &str) -> Option<Endpoint> {
        let client = self.actors.link_owners.get(name).copied().or_else(|| self.actors.find(name));
        let built_in = self.actors.built_in().find(|(_, actor)| actor.name == name).map(|(id, _)| id);
        let outside = (name == "outside").then_some(Endpoint::External);
        client.or(built_in).map(Endpoint::Actor).or(outside)
    }
}

fn is_built_in(end: Endpoint) -> bool {
    matches!(end, Endpoint::Actor(id) if id >= ActorId::FIRST_BUILT_IN)
}
