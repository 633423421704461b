//! Actions that make single requests of clients fail. `crate::rules` applies them.

use core::time::Duration;
use shore_base::NodeId;
use shore_broker::group::GroupView;
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::records::modern_group::GroupKind;

use super::ActionError;
use super::syntax::{Fields, Line, ParseActionError};
use super::values::{Percent, Value, ValueError};
use super::verbs::Verbs;
use crate::actions;
use crate::world::Engine;

/// Which requests of clients fail, how, and how often. A request must match all filters that are set.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    pub effect: RuleEffect,
    pub api: Option<ApiKey>,
    pub topic: Option<String>,
    pub partition: Option<i32>,
    pub group: Option<String>,
    /// A client id, or the name of a client of the world. `client:NAME` is only the client with that name.
    pub client: Option<String>,
    pub node: Option<NodeId>,
    /// Replaces the other filters if the effect is [`RuleEffect::Http`].
    pub http: Option<Box<HttpFilter>>,
    /// The rule lets this many matching requests pass first.
    pub skip: u64,
    /// How many requests the rule hits before it becomes inactive.
    pub times: Times,
    /// The probability that the rule hits a matching request.
    pub chance_percent: u32,
    /// The world numbers a rule without a name: `rule-1`, `rule-2` and so on.
    pub name: Option<String>,
}

/// What a rule does to a request. With `is_applied`, the broker executes the request before it fails.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum RuleEffect {
    Error { error: ErrorCode, is_applied: bool },
    Delay(Duration),
    DropRequest,
    DropResponse,
    Close { is_applied: bool },
    Http(HttpEffect),
}

/// What a rule does to an HTTP request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum HttpEffect {
    /// Responds with this status. The service does not get the request.
    Status(u16),
    /// The service gets the request later.
    Delay(Duration),
}

/// Selects HTTP requests.
#[derive(Clone, Debug, PartialEq)]
pub struct HttpFilter {
    /// The name of the application that serves them.
    pub service: String,
    /// Such as `GET`.
    pub method: Option<String>,
    /// The beginning of the path.
    pub path: Option<String>,
}

/// The number of hits after which a rule ends. `None` for never.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Times(pub Option<u64>);

actions! {
    /// Other actions for tests of clients.
    pub enum FaultAction {
        /// Ends the rule with this name, or else all rules.
        "remove-rule" => RemoveRule { name: Option<String> = None },
        /// Makes the coordinator start a rebalance. The members notice it with their next heartbeat. In the consumer
        /// protocol, the group gets a new epoch, and no partition moves.
        "rebalance" => Rebalance { group: String },
    }
}

impl Rule {
    /// A rule for the next request of any client.
    pub fn new(effect: RuleEffect) -> Self {
        Self {
            effect,
            api: None,
            topic: None,
            partition: None,
            group: None,
            client: None,
            node: None,
            http: None,
            skip: 0,
            times: Times(Some(1)),
            chance_percent: 100,
            name: None,
        }
    }
}

impl Verbs for Rule {
    const VERBS: &'static [&'static str] = &[
        "fail-request",
        "delay-request",
        "drop-request",
        "drop-response",
        "close-connection",
        "fail-http",
        "delay-http",
    ];
    const DOCS: &'static [&'static str] = &[
        "Responds with an error. With `applied`, the broker has executed the request nevertheless.",
        "Holds a request back, and with it the later requests of its connection.",
        "Loses a request and the later ones of its connection, so that the client times out.",
        "Executes a request, but loses its response and the later requests of its connection.",
        "Breaks the connection of a request. With `applied`, the broker executes the request first.",
        "Responds to an HTTP request with a status from 400 to 599, without executing it.",
        "Holds an HTTP request back.",
    ];

    fn verb(&self) -> &'static str {
        match self.effect {
            RuleEffect::Error { .. } => "fail-request",
            RuleEffect::Delay(_) => "delay-request",
            RuleEffect::DropRequest => "drop-request",
            RuleEffect::DropResponse => "drop-response",
            RuleEffect::Close { .. } => "close-connection",
            RuleEffect::Http(HttpEffect::Status(_)) => "fail-http",
            RuleEffect::Http(HttpEffect::Delay(_)) => "delay-http",
        }
    }

    fn read(fields: &mut Fields) -> Result<Option<Self>, ParseActionError> {
        let is_applied = |fields: &mut Fields| fields.get("applied").map(Option::unwrap_or_default);
        let mut rule = Self::new(match fields.verb() {
            "fail-request" => RuleEffect::Error { error: fields.require("error")?, is_applied: is_applied(fields)? },
            "delay-request" => RuleEffect::Delay(fields.require("delay")?),
            "drop-request" => RuleEffect::DropRequest,
            "drop-response" => RuleEffect::DropResponse,
            "close-connection" => RuleEffect::Close { is_applied: is_applied(fields)? },
            "fail-http" => RuleEffect::Http(HttpEffect::Status(fields.require("status")?)),
            "delay-http" => RuleEffect::Http(HttpEffect::Delay(fields.require("delay")?)),
            _ => return Ok(None),
        });
        if let RuleEffect::Http(_) = rule.effect {
            let service = fields.require("service")?;
            rule.http =
                Some(Box::new(HttpFilter { service, method: fields.get("method")?, path: fields.get("path")? }));
        } else {
            fields.set("api", &mut rule.api)?;
            fields.set("topic", &mut rule.topic)?;
            fields.set("partition", &mut rule.partition)?;
            fields.set("group", &mut rule.group)?;
            fields.set("client", &mut rule.client)?;
            fields.set("node", &mut rule.node)?;
        }
        fields.set("skip", &mut rule.skip)?;
        if let Some(Percent(percent)) = fields.get("chance")? {
            rule.chance_percent = percent;
            rule.times = Times(None);
        }
        fields.set("times", &mut rule.times)?;
        fields.set("name", &mut rule.name)?;
        Ok(Some(rule))
    }

    fn write(&self, line: Line) -> Line {
        let line = match &self.effect {
            RuleEffect::Error { error, is_applied } => line.field("error", error).field("applied", is_applied),
            RuleEffect::Http(HttpEffect::Status(status)) => line.field("status", status),
            RuleEffect::Delay(delay) | RuleEffect::Http(HttpEffect::Delay(delay)) => line.field("delay", delay),
            RuleEffect::Close { is_applied } => line.field("applied", is_applied),
            RuleEffect::DropRequest | RuleEffect::DropResponse => line,
        };
        let line = match &self.http {
            Some(http) => line.field("service", &http.service).field("method", &http.method).field("path", &http.path),
            None => line,
        };
        line.field("api", &self.api)
            .field("topic", &self.topic)
            .field("partition", &self.partition)
            .field("group", &self.group)
            .field("client", &self.client)
            .field("node", &self.node)
            .field("skip", &Some(self.skip).filter(|skip| *skip > 0))
            .field("chance", &(self.chance_percent < 100).then_some(Percent(self.chance_percent)))
            .field("times", &self.times)
            .field("name", &self.name)
    }
}

impl Value for Times {
    const KIND: &'static str = "count";

    fn parse(text: &str) -> Result<Self, ValueError> {
        match text.parse() {
            Ok(count @ 1..) => Ok(Self(Some(count))),
            _ if text == "forever" => Ok(Self(None)),
            _ => Err(format!("\"{text}\" is neither a number of at least 1 nor \"forever\"").into()),
        }
    }

    fn text(&self) -> String {
        self.0.map_or("forever".to_owned(), |count| count.to_string())
    }
}

impl Value for ErrorCode {
    const KIND: &'static str = "error";

    fn parse(text: &str) -> Result<Self, ValueError> {
        let found = Self::ALL.iter().find(|error| error.is_error() && error.name() == text).copied();
        found.ok_or_else(|| format!("\"{text}\" is not an error such as NOT_LEADER_OR_FOLLOWER").into())
    }

    fn text(&self) -> String {
        self.name().to_owned()
    }
}

impl Engine {
    pub fn act_on_faults(&mut self, action: FaultAction) -> Result<(), ActionError> {
        match action {
            FaultAction::RemoveRule { name } => self.rules.remove(name.as_deref()),
            FaultAction::Rebalance { group } => {
                let is_shared = |view: GroupView| *view.group == group && view.kind == Some(GroupKind::Share);
                if self.running_nodes().flat_map(|node| node.groups()).any(is_shared) {
                    return Err(format!(
                        "{group} is a share group, which has no rebalances; crash or stop a member instead"
                    )
                    .into());
                }

                let has_members = |node: &NodeId| {
                    let groups = self.node(*node).map(|node| node.groups()).unwrap_or_default();
                    groups.iter().any(|view| *view.group == group && !view.members.is_empty())
                };
                let coordinators: Vec<NodeId> = self.nodes.keys().copied().filter(has_members).collect();
                for &node in &coordinators {
                    self.drive_node(node, shore_broker::Input::Rebalance { group: group.clone() });
                }
                if coordinators.is_empty() { Err(format!("the group {group} has no members").into()) } else { Ok(()) }
            }
        }
    }
}
