//! Actions on the links between clients and nodes.

use core::time::Duration;
use shore_base::NodeId;

use super::verbs::actions;
use crate::links::Endpoint;
use crate::world::World;

/// One end of a link. In text, a number is a node and a name is a client. `client:7` is the client with the name 7.
/// `outside` stands for all clients outside the world, unless a client has that name.
#[derive(Clone, Debug, PartialEq, Eq)]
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

impl World {
    pub(super) fn act_on_link(&mut self, action: LinkAction) -> Result<(), String> {
        self.links.has_had_faults |=
            !matches!(action, LinkAction::SetLatency { latency: Duration::ZERO, jitter: Duration::ZERO, .. });
        match action {
            LinkAction::Cut { from, to, oneway } => {
                let from = self.endpoint(&from)?;
                let to = self.endpoint(&to)?;
                self.links.cut((from, to));
                if !oneway {
                    self.links.cut((to, from));
                }
            }
            LinkAction::Heal { from, to } => {
                let from = self.endpoint(&from)?;
                let to = self.endpoint(&to)?;
                for route in [(from, to), (to, from)] {
                    self.links.heal(&mut self.queue, self.now, route);
                }
            }
            LinkAction::Isolate { of } => {
                for to in self.other_nodes(&of)? {
                    self.act_on_link(LinkAction::Cut { from: of.clone(), to, oneway: false })?;
                }
            }
            LinkAction::Reconnect { of } => {
                for to in self.other_nodes(&of)? {
                    self.act_on_link(LinkAction::Heal { from: of.clone(), to })?;
                }
            }
            LinkAction::DropConnections { from, to, responses: 0 } => {
                let from = self.endpoint(&from)?;
                let to = to.map(|to| self.endpoint(&to)).transpose()?;
                for conn in self.links.between(from, to) {
                    self.drop_connection(conn);
                }
            }
            LinkAction::DropConnections { from, to, responses } => {
                let from = self.endpoint(&from)?;
                let to = to.map(|to| self.endpoint(&to)).transpose()?;
                self.links.drop_at_response(from, to, responses);
            }
            LinkAction::SetLatency { of: None, latency, jitter } => self.links.set_default_latency(latency, jitter),
            LinkAction::SetLatency { of: Some(end), latency, jitter } => {
                let end = self.endpoint(&end)?;
                let clients = self
                    .actors
                    .iter()
                    .map(|(id, _)| id)
                    .chain(self.actors.link_owners.values().copied())
                    .map(Endpoint::Actor)
                    .chain([Endpoint::External])
                    .filter(|_| matches!(end, Endpoint::Node(_)));
                let others: Vec<Endpoint> =
                    self.nodes.keys().map(|&node| Endpoint::Node(node)).chain(clients).collect();
                for other in others {
                    self.links.set_latency(end, other, latency, jitter);
                }
            }
        }
        Ok(())
    }

    fn other_nodes(&self, end: &LinkEnd) -> Result<Vec<LinkEnd>, String> {
        self.endpoint(end)?;
        Ok(self.nodes.keys().map(|&node| LinkEnd::Node(node)).filter(|other| other != end).collect())
    }

    fn endpoint(&self, end: &LinkEnd) -> Result<Endpoint, String> {
        match end {
            LinkEnd::Client(name) => match self.actors.link_owners.get(name) {
                Some(owner) => Ok(Endpoint::Actor(*owner)),
                None => match self.find_actor(name) {
                    Err(_) if name == "outside" => Ok(Endpoint::External),
                    found => found.map(Endpoint::Actor),
                },
            },
            LinkEnd::Node(node) if self.nodes.contains_key(node) => Ok(Endpoint::Node(*node)),
            LinkEnd::Node(node) => Err(format!("there is no node {node}")),
        }
    }
}
