//! Actions: everything that a script, a button or a test can do to a cluster.
//!
//! Each file declares the actions on one kind of application, with their text form, and carries them out. The actions
//! on nodes, links, requests and the clock are in [`shore_engine::action`].

mod address;
mod admin;
mod client;
mod cluster;
mod connect;
mod failover;
mod group;
mod record;
mod record_lines;
pub mod reference;
mod registry;
mod security;
mod terminal;
mod tracking;
mod zone;

use core::fmt;
use core::str::FromStr;
use std::collections::BTreeMap;
use std::sync::Arc;

use shore_app::ActionId;
use shore_base::{Instant, NodeId};
use shore_engine::action::syntax::{Fields, Line, ParseActionError};
use shore_engine::action::verbs::Verbs;
use shore_engine::action::{ActionError, ClockAction, FaultAction, LinkAction, NodeAction, RestartAction, Rule};
use shore_engine::{AnyAction, Engine};

use crate::apps::ClientSpec;
use crate::world::{Side, World};

pub use address::AddressedAction;
pub use admin::{AdminAction, Replicas};
pub use client::ClientAction;
pub(crate) use client::Launch;
pub use cluster::ClusterAction;
pub(crate) use cluster::ONLY_ON_PAGE;
pub use connect::ConnectAction;
pub use failover::Failover;
pub use group::GroupAction;
pub use record::RecordSpec;
pub use record_lines::{RecordLine, RecordsAction};
pub use registry::{FormatName, RegistryAction};
pub use security::{SecurityAction, configure_node};
pub use terminal::TerminalAction;
pub use zone::ZoneAction;

/// Something to do to a cluster. Its text form is one line, as in [`crate::parse_script`].
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// A request of the cluster's admin client.
    Admin(AdminAction),
    /// Changes users, ACLs or quotas.
    Security(SecurityAction),
    /// A request to the schema registry.
    Registry(RegistryAction),
    /// Acts on one node.
    Node(NodeId, NodeAction),
    /// Controls a restart of the nodes, one after the other.
    RollingRestart(RestartAction),
    /// Changes the simulated network.
    Link(LinkAction),
    Zone(ZoneAction),
    Cluster(ClusterAction),
    /// Adds a rule that makes requests fail.
    Rule(Rule),
    Fault(FaultAction),
    /// Adds a client to the cluster.
    Add(ClientSpec),
    /// Stops the client with this name, and adds it again with these settings.
    Restart(ClientSpec),
    /// Acts on a client by its name.
    Client(String, ClientAction),
    /// Acts on all simulated consumers of a group.
    Group(GroupAction),
    /// Sends one record.
    Send(RecordSpec),
    /// Sends several records with any bytes.
    Records(RecordsAction),
    /// Pauses or resumes the clock, or changes its speed.
    Clock(ClockAction),
    /// Acts on a terminal.
    Terminal(TerminalAction),
    Connect(ConnectAction),
}

impl Action {
    /// Adds a client.
    pub fn add(spec: impl Into<ClientSpec>) -> Self {
        Self::Add(spec.into())
    }

    /// The text form for a log or an error.
    pub fn without_password(&self) -> String {
        self.to_line().finish_without_password()
    }

    /// The fields of the text form, by name.
    pub fn fields(&self) -> BTreeMap<String, String> {
        Fields::parse(&self.to_string()).map(Fields::into_values).unwrap_or_default()
    }

    /// The same action with another value in one field of its text form, or without that field.
    pub fn with_field(&self, name: &str, value: Option<&str>) -> Result<Self, ParseActionError> {
        let text = self.to_string();
        let mut fields = Fields::parse(&text)?;
        fields.replace(name, value);
        let action = Self::read(&mut fields)?;
        fields.finish()?;
        Ok(action)
    }

    /// False for the actions on the clock and on both clusters.
    pub fn applies_to_one_cluster(&self) -> bool {
        !matches!(self, Self::Clock(_) | Self::Cluster(_))
    }
}

/// Derives the text form of [`Action`] from the list of its kinds. A kind can have a target, which is one more field.
macro_rules! text_form {
    ($($variant:ident($kind:ident $(, $target:ident)?),)*) => {
        impl Action {
            fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
                $(if let Some(action) = $kind::read(fields)? {
                    return Ok(Self::$variant($(fields.require(stringify!($target))?,)? action));
                })*
                if let Some(client) = ClientSpec::read_after("restart-", fields)? {
                    return Ok(Self::Restart(client));
                }
                let verbs: Vec<&str> = Self::verbs().map(|(verb, _)| verb).collect();
                Err(fields.error(format!("no action \"{}\": it must be one of {}", fields.verb(), verbs.join(", "))))
            }

            fn to_line(&self) -> Line {
                match self {
                    $(Self::$variant($($target,)? action) => {
                        action.write(Line::new(action.verb())$(.field(stringify!($target), $target))?)
                    })*
                    Self::Restart(client) => client.write(Line::new(client.restart_verb())),
                }
            }

            /// Each verb with its description.
            fn verbs() -> impl Iterator<Item = (&'static str, &'static str)> {
                let kinds = [$(($kind::VERBS, $kind::DOCS)),*].into_iter();
                let verbs = kinds.flat_map(|(verbs, docs)| verbs.iter().copied().zip(docs.iter().copied()));
                let about = "Stops the client with this name, and adds it again with these settings.";
                verbs.chain(ClientSpec::RESTART_VERBS.iter().map(move |verb| (*verb, about)))
            }
        }
    };
}

// In the order of docs/reference/actions.md.
text_form! {
    Admin(AdminAction),
    Security(SecurityAction),
    Registry(RegistryAction),
    Node(NodeAction, node),
    RollingRestart(RestartAction),
    Link(LinkAction),
    Zone(ZoneAction),
    Cluster(ClusterAction),
    Rule(Rule),
    Fault(FaultAction),
    Client(ClientAction, actor),
    Group(GroupAction),
    Send(RecordSpec),
    Records(RecordsAction),
    Clock(ClockAction),
    Terminal(TerminalAction),
    Connect(ConnectAction),
    Add(ClientSpec),
}

impl FromStr for Action {
    type Err = ParseActionError;

    fn from_str(line: &str) -> Result<Self, ParseActionError> {
        line.parse::<AddressedAction>()?.into_local().map_err(|error| ParseActionError { column: 1, message: error.0 })
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_line().finish())
    }
}

impl World {
    /// Carries out an action in the first cluster. Returns an id if the outcome is reported later, in [`crate::ActorEvent::Done`].
    pub fn act(&mut self, action: Action) -> Result<Option<ActionId>, ActionError> {
        match action {
            Action::Cluster(action) => self.act_on_clusters(action).map(|()| None),
            action => self.with_side(Side::First, |world| action.act(world)),
        }
    }

    /// Schedules an action.
    pub fn act_at(&mut self, at: Instant, action: Action) {
        self.schedule(at, Arc::new(action));
    }

    /// The action that gives the nodes of another cluster the same static configs, if this one has any.
    pub fn node_config_action(&self) -> Option<Action> {
        let config = self.shared_node_configs().clone();
        (!config.is_empty()).then_some(Action::Security(SecurityAction::ConfigureNodes { config }))
    }

    /// The actions that give another cluster the same racks, zones, latency and advertised addresses.
    pub fn broker_config_actions(&self) -> Vec<Action> {
        let of_brokers = self.broker_configs().into_iter().map(|(node, action)| Action::Node(node, action));
        of_brokers.chain(self.zone_config_actions()).chain(self.latency_action().map(Action::Link)).collect()
    }
}

impl AnyAction for Action {
    fn carry_out(&self, engine: &mut Engine) -> Result<(), ActionError> {
        self.clone().act(engine).map(drop)
    }

    fn killed_actor(&self) -> Option<&str> {
        if let Self::Client(name, ClientAction::Vanish) = self { Some(name) } else { None }
    }
}

impl Action {
    fn act(mut self, engine: &mut Engine) -> Result<Option<ActionId>, ActionError> {
        self.to_line().check_lengths()?;
        if let Self::Add(client) = &mut self {
            client::name_client(engine, client);
            // A generated name is longer than the topic or the group in it.
            self.to_line().check_lengths()?;
        }
        engine.record_action(self, Self::perform)
    }

    fn perform(self, engine: &mut Engine) -> Result<Option<ActionId>, ActionError> {
        match self {
            // The plan would leave out the broker that is down, and the racks that are not yet assigned.
            Self::Admin(AdminAction::SpreadPartitions) if engine.rolling_restart_status().is_some() => {
                return Err("a rolling restart is in progress; spread the replicas when it has ended".into());
            }
            Self::Admin(action) => return action.perform(engine).map(Some),
            Self::Security(action) => return Ok(action.perform(engine)?),
            Self::Registry(action) => return action.perform(engine).map(Some),
            Self::Send(record) => return record.send(engine).map(Some),
            Self::Records(action) => return action.perform(engine).map(Some),
            Self::Node(node, action) => engine.act_on_node(node, action)?,
            Self::RollingRestart(action) => engine.act_on_restarts(action)?,
            Self::Link(action) => engine.act_on_link(action)?,
            Self::Zone(action) => action.perform(engine)?,
            // Only a world can carry these out, and other hosts track or schedule their actions in its engine.
            Self::Cluster(ClusterAction::AddBroker { .. }) => return Err(cluster::FIXED_BROKERS.into()),
            Self::Cluster(_) => return Err(ONLY_ON_PAGE.into()),
            Self::Rule(rule) => engine.add_rule(rule)?,
            Self::Fault(action) => engine.act_on_faults(action)?,
            Self::Add(client) => client::add_client(engine, client, None)?,
            Self::Restart(client) => client::restart_client(engine, client)?,
            Self::Client(name, action) => action.perform(engine, name)?,
            Self::Group(action) => action.perform(engine)?,
            Self::Clock(action) => engine.act_on_clock(action)?,
            Self::Connect(action) => return action.perform(engine).map_err(ActionError),
            Self::Terminal(action) => action.perform(engine)?,
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
