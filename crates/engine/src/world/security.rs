//! The security configs of a world's nodes, and who its clients are.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{ConnId, MapValues};
use shore_broker::{Listener, ListenerId, Node};
use shore_wire::security::{Principal, SecurityProtocol};

use super::Engine;
use crate::action::ActionError;
use crate::actor::ActorId;

/// A connection of an actor that has its principal.
pub struct ClientConnection<'a> {
    /// The name of the actor.
    pub client: &'a str,
    pub listener: ListenerId,
    pub principal: &'a Principal,
    /// The modelled IP address.
    pub host: String,
}

impl Engine {
    /// Notes static configs that all nodes have, so that later nodes get them too.
    pub fn share_node_configs(&mut self, configs: BTreeMap<String, String>) -> Result<(), ActionError> {
        for slot in self.nodes.values() {
            if configs.iter().any(|(name, value)| slot.config.static_configs.get(name) != Some(value)) {
                return Err(
                    "nodes read their static configs when they first start; put this action at the beginning of \
                    a script, or use the host's option for configs"
                        .into(),
                );
            }
        }
        self.check_listener_addresses()?;
        self.shared_configs.extend(configs);
        if self.has_authorizer() && self.needed_acls.is_none() {
            self.audit_access();
        }
        Ok(())
    }

    /// Sets or removes a static config of all nodes. Each reads it at its next start.
    pub(crate) fn share_node_config(&mut self, name: &str, value: Option<&str>) {
        let of_nodes = self.nodes.values_mut().map(|slot| &mut slot.config.static_configs);
        for configs in of_nodes.chain([&mut self.shared_configs]) {
            configs.remove(name);
            configs.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        }
    }

    fn check_listener_addresses(&self) -> Result<(), String> {
        let mut addresses = BTreeSet::new();
        for listener in self.nodes.values().filter(|slot| slot.is_broker()).flat_map(|slot| slot.config.listeners()) {
            let port = listener.advertised_port;
            if !addresses.insert((listener.advertised_host, port)) {
                return Err(format!(
                    "two listeners would have the port {port}; ports count up for each broker, so choose ports that \
                     are further apart"
                ));
            }
        }
        Ok(())
    }

    /// The configs of [`Self::share_node_configs`].
    pub fn shared_node_configs(&self) -> &BTreeMap<String, String> {
        &self.shared_configs
    }

    /// The listeners of the first broker.
    pub fn listeners(&self) -> Vec<Listener> {
        let broker = self.nodes.values().find(|slot| slot.is_broker());
        broker.map(|slot| slot.config.listeners()).unwrap_or_default()
    }

    /// The index of the listener that applications use, unless they name another one.
    pub fn application_listener(&self) -> usize {
        self.nodes.values().find(|slot| slot.is_broker()).map_or(0, |slot| slot.config.application_listener())
    }

    /// Whether the nodes check ACLs.
    pub fn has_authorizer(&self) -> bool {
        self.nodes.values().next().is_some_and(|slot| shore_broker::has_authorizer(&slot.config.static_configs))
    }

    /// Whether the nodes check ACLs, or a listener has TLS or SASL.
    pub fn is_secured(&self) -> bool {
        self.has_authorizer()
            || self.listeners().iter().any(|listener| listener.protocol != SecurityProtocol::Plaintext)
    }

    /// The running broker with the newest metadata.
    pub fn newest_broker(&self) -> Option<&Node> {
        self.running_nodes().filter(|node| node.metadata_end().is_some()).max_by_key(|node| node.metadata_end())
    }

    /// The principal of a connection. `None` until its client has logged in.
    pub fn principal_of(&self, conn: ConnId) -> Option<&Principal> {
        self.node(self.node_of_connection(conn)?)?.principal(conn)
    }

    /// Whether a connection needs no login, or has completed it. Until then, a host accepts only small frames.
    pub fn is_authenticated(&self, conn: ConnId) -> bool {
        self.principal_of(conn).is_some()
    }

    /// The name of the actor that has opened a connection.
    pub fn client_name_of(&self, conn: ConnId) -> Option<&str> {
        Some(&self.actor(self.actor_of_connection(conn)?)?.name)
    }

    /// The connections of all actors that have logged in, or need no login.
    pub fn client_connections(&self) -> impl Iterator<Item = ClientConnection<'_>> {
        self.links.iter().filter_map(|(conn, connection)| {
            let actor = self.actor_of_connection(conn)?;
            Some(ClientConnection {
                client: &self.actor(actor)?.name,
                listener: connection.listener,
                principal: self.principal_of(conn)?,
                host: address_of_actor(actor),
            })
        })
    }
}

pub(super) fn address_of_actor(actor: ActorId) -> String {
    format!("10.0.{}.{}", actor.0 / 250, actor.0 % 250 + 1)
}
