//! Actions: everything that a script, a button or a test can do to a cluster.
//!
//! Each file declares the actions on one kind of thing, with their text form, and carries them out. A new fault of a
//! disk, for example, is a variant of [`NodeAction`] and its arm in `World::act_on_node`.

mod admin;
mod client;
mod clock;
mod connect;
mod link;
mod node;
mod record;
pub mod reference;
mod registry;
mod restart;
mod rule;
pub(crate) mod syntax;
mod terminal;
mod tracking;
pub(crate) mod values;
pub(crate) mod verbs;

use core::fmt;
use core::str::FromStr;
use shore_app::ActionId;
use shore_base::NodeId;
use std::collections::BTreeMap;

use crate::apps::ClientSpec;
use crate::event::EventKind;
use crate::trace::EntryKind;
use crate::world::World;
use syntax::{Fields, Line};
use verbs::Verbs;

pub use admin::AdminAction;
pub use client::ClientAction;
pub use clock::{ClockAction, Speed};
pub use connect::ConnectAction;
pub use link::{LinkAction, LinkEnd};
pub use node::NodeAction;
pub use record::RecordSpec;
pub use registry::RegistryAction;
pub(crate) use restart::RollingRestart;
pub use restart::{RestartAction, divide_among_racks};
pub use rule::{FaultAction, HttpEffect, HttpFilter, Rule, RuleEffect, Times};
pub use syntax::ParseActionError;
pub(crate) use syntax::column_of;
pub use terminal::TerminalAction;
pub use tracking::Ticket;
pub(crate) use tracking::TrackedActions;

/// Something to do to a cluster. Its text form is one line, as in [`crate::parse_script`].
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// A request of the cluster's admin client.
    Admin(AdminAction),
    /// A request to the schema registry.
    Registry(RegistryAction),
    /// Acts on one node.
    Node(NodeId, NodeAction),
    /// Controls a restart of the nodes, one after the other.
    RollingRestart(RestartAction),
    /// Changes the simulated network.
    Link(LinkAction),
    /// Adds a rule that makes requests fail.
    Rule(Rule),
    Fault(FaultAction),
    /// Adds a client to the cluster.
    Add(ClientSpec),
    /// Stops the client with this name, and adds it again with these settings.
    Restart(ClientSpec),
    /// Acts on a client by its name.
    Client(String, ClientAction),
    /// Sends one record.
    Send(RecordSpec),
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

    /// The fields of the text form, by name.
    pub fn fields(&self) -> BTreeMap<String, String> {
        Fields::parse(&self.to_string()).map(Fields::into_values).unwrap_or_default()
    }

    fn read(fields: &mut Fields) -> Result<Self, ParseActionError> {
        if let Some(action) = AdminAction::read(fields)? {
            return Ok(Self::Admin(action));
        }
        if let Some(action) = RegistryAction::read(fields)? {
            return Ok(Self::Registry(action));
        }
        if let Some(action) = NodeAction::read(fields)? {
            return Ok(Self::Node(fields.require("node")?, action));
        }
        if let Some(action) = RestartAction::read(fields)? {
            return Ok(Self::RollingRestart(action));
        }
        if let Some(action) = LinkAction::read(fields)? {
            return Ok(Self::Link(action));
        }
        if let Some(rule) = Rule::read(fields)? {
            return Ok(Self::Rule(rule));
        }
        if let Some(action) = FaultAction::read(fields)? {
            return Ok(Self::Fault(action));
        }
        if let Some(client) = ClientSpec::read(fields)? {
            return Ok(Self::Add(client));
        }
        if let Some(client) = ClientSpec::read_after("restart-", fields)? {
            return Ok(Self::Restart(client));
        }
        if let Some(action) = ClientAction::read(fields)? {
            return Ok(Self::Client(fields.require("actor")?, action));
        }
        if let Some(record) = RecordSpec::read(fields)? {
            return Ok(Self::Send(record));
        }
        if let Some(action) = ClockAction::read(fields)? {
            return Ok(Self::Clock(action));
        }
        if let Some(action) = TerminalAction::read(fields)? {
            return Ok(Self::Terminal(action));
        }
        if let Some(action) = ConnectAction::read(fields)? {
            return Ok(Self::Connect(action));
        }
        let verbs: Vec<&str> = Self::verbs().map(|(verb, _)| verb).collect();
        Err(fields.error(format!("no action \"{}\": it must be one of {}", fields.verb(), verbs.join(", "))))
    }

    /// Each verb with its description.
    fn verbs() -> impl Iterator<Item = (&'static str, &'static str)> {
        let kinds = [
            (AdminAction::VERBS, AdminAction::DOCS),
            (RegistryAction::VERBS, RegistryAction::DOCS),
            (NodeAction::VERBS, NodeAction::DOCS),
            (RestartAction::VERBS, RestartAction::DOCS),
            (LinkAction::VERBS, LinkAction::DOCS),
            (Rule::VERBS, Rule::DOCS),
            (FaultAction::VERBS, FaultAction::DOCS),
            (ClientSpec::VERBS, ClientSpec::DOCS),
            (
                ClientSpec::RESTART_VERBS,
                &["Stops the client with this name, and adds it again with these settings."; ClientSpec::VERBS.len()],
            ),
            (ClientAction::VERBS, ClientAction::DOCS),
            (RecordSpec::VERBS, RecordSpec::DOCS),
            (ClockAction::VERBS, ClockAction::DOCS),
            (TerminalAction::VERBS, TerminalAction::DOCS),
            (ConnectAction::VERBS, ConnectAction::DOCS),
        ];
        kinds.into_iter().flat_map(|(verbs, docs)| verbs.iter().copied().zip(docs.iter().copied()))
    }
}

impl FromStr for Action {
    type Err = ParseActionError;

    fn from_str(line: &str) -> Result<Self, ParseActionError> {
        let mut fields = Fields::parse(line)?;
        let action = Self::read(&mut fields)?;
        fields.finish()?;
        Ok(action)
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_line().finish())
    }
}

impl Action {
    fn to_line(&self) -> Line {
        match self {
            Self::Admin(action) => action.write(Line::new(action.verb())),
            Self::Registry(action) => action.write(Line::new(action.verb())),
            Self::Node(node, action) => action.write(Line::new(action.verb()).field("node", node)),
            Self::RollingRestart(action) => action.write(Line::new(action.verb())),
            Self::Link(action) => action.write(Line::new(action.verb())),
            Self::Rule(rule) => rule.write(Line::new(rule.verb())),
            Self::Fault(action) => action.write(Line::new(action.verb())),
            Self::Add(client) => client.write(Line::new(client.verb())),
            Self::Restart(client) => client.write(Line::new(client.restart_verb())),
            Self::Client(name, action) => action.write(Line::new(action.verb()).field("actor", name)),
            Self::Send(record) => record.write(Line::new(record.verb())),
            Self::Clock(action) => action.write(Line::new(action.verb())),
            Self::Connect(action) => action.write(Line::new(action.verb())),
            Self::Terminal(action) => action.write(Line::new(action.verb())),
        }
    }
}

impl World {
    /// Carries out an action. Returns an id if the outcome is reported later, in [`crate::ActorEvent::Done`].
    pub fn act(&mut self, mut action: Action) -> Result<Option<ActionId>, String> {
        action.to_line().check_lengths()?;
        if let Action::Add(client) = &mut action {
            self.name_client(client);
            // A generated name is longer than the topic or the group in it.
            action.to_line().check_lengths()?;
        }
        if self.trace.is_enabled() {
            self.trace.record(self.now, EntryKind::Action, &[], &[action.to_string().as_bytes()]);
        }
        let cause = self.recorder.add(self.now, || EventKind::Acted(action.clone()));
        let outer_cause = self.recorder.cause;
        self.recorder.cause = cause.or(outer_cause);
        let result = self.perform(action);
        self.recorder.cause = outer_cause;
        self.update_observer();
        result
    }

    fn perform(&mut self, action: Action) -> Result<Option<ActionId>, String> {
        match action {
            Action::Admin(action) => return Ok(Some(self.send_admin_request(action))),
            Action::Registry(action) => return self.act_on_registry(action).map(Some),
            Action::Send(record) => return self.send_record(record).map(Some),
            Action::Node(node, action) => self.act_on_node(node, action)?,
            Action::RollingRestart(action) => self.act_on_restarts(action)?,
            Action::Link(action) => self.act_on_link(action)?,
            Action::Rule(rule) => self.add_rule(rule)?,
            Action::Fault(action) => self.act_on_faults(action)?,
            Action::Add(client) => self.add_client(client)?,
            Action::Restart(client) => self.restart_client(client)?,
            Action::Client(name, action) => self.act_on_client(name, action)?,
            Action::Clock(action) => self.act_on_clock(action)?,
            Action::Connect(action) => return self.act_on_connect(action),
            Action::Terminal(action) => self.act_on_terminal(action)?,
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
