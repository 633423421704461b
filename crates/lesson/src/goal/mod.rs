//! Goals: conditions on the state of a cluster, such as `records(orders) >= 1`.
//!
//! ```text
//! partitions(orders) == 3, members(billing) == 0
//! ever(members(email) == 0, lag(email) >= 20)
//! for(30s, lag(billing) < 300)
//! ```
//! A comma means "and, at the same time". [`FACTS`] lists what a goal can ask for.

mod parse;
mod state;

use std::fmt;

use shore_base::{Duration, Instant};

pub(crate) use parse::parse_goals;
pub(crate) use state::ClusterState;
pub use state::{FACTS, Fact};

#[derive(Clone, Debug, PartialEq)]
pub enum Goal {
    Compare(Comparison),
    /// The goals have held once, all at the same time.
    Ever {
        goals: Vec<Goal>,
        has_held: bool,
    },
    /// The goals have held continuously for `time`.
    For {
        time: Duration,
        goals: Vec<Goal>,
        since: Option<Instant>,
    },
}

#[derive(Clone, Debug, PartialEq)]
pub struct Comparison {
    left: Query,
    operator: Operator,
    right: Operand,
}

/// A fact with its arguments: `records(orders, value=tea)`.
#[derive(Clone, Debug, PartialEq)]
pub struct Query {
    fact: &'static Fact,
    /// The main argument, for example a topic. Can be empty.
    argument: String,
    /// Further arguments. Flags such as `keyed` have an empty value.
    options: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq)]
enum Operand {
    Value(Value),
    Query(Query),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Operator {
    Equal,
    Unequal,
    AtLeast,
    AtMost,
    Above,
    Below,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    Number(f64),
    Text(String),
}

/// Whether a goal holds, and what is missing otherwise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    pub is_met: bool,
    pub text: String,
}

impl Goal {
    /// Evaluates the goal. The host must call this regularly, because some goals must hold for a while, or hold only
    /// briefly.
    pub(crate) fn check(&mut self, cluster: &ClusterState) -> Status {
        match self {
            Self::Compare(comparison) => comparison.check(cluster),
            Self::Ever { goals, has_held } => {
                let status = check_all(goals, cluster);
                *has_held |= status.is_met;
                Status { is_met: *has_held, ..status }
            }
            Self::For { time, goals, since } => {
                let status = check_all(goals, cluster);
                let now = cluster.now();
                let held = if status.is_met { now.since(*since.get_or_insert(now)) } else { Duration::ZERO };
                if !status.is_met {
                    *since = None;
                }
                let text = format!("{}, for {} of {} s", status.text, held.as_secs(), time.as_secs());
                Status { is_met: status.is_met && held >= *time, text }
            }
        }
    }

    /// Fails if the goal names a topic, group or client that the cluster does not have.
    pub(crate) fn check_names(&self, cluster: &ClusterState) -> Result<(), String> {
        match self {
            Self::Compare(Comparison { left, right: Operand::Query(right), .. }) => {
                cluster.check_argument(left).and(cluster.check_argument(right))
            }
            Self::Compare(comparison) => cluster.check_argument(&comparison.left),
            Self::Ever { goals, .. } | Self::For { goals, .. } => {
                goals.iter().try_for_each(|goal| goal.check_names(cluster))
            }
        }
    }
}

fn check_all(goals: &mut [Goal], cluster: &ClusterState) -> Status {
    let all: Vec<Status> = goals.iter_mut().map(|goal| goal.check(cluster)).collect();
    let is_met = all.iter().all(|status| status.is_met);
    Status { is_met, text: all.into_iter().map(|status| status.text).collect::<Vec<_>>().join("; ") }
}

impl Comparison {
    fn check(&self, cluster: &ClusterState) -> Status {
        let value = self.left.evaluate(cluster);
        let expected = match &self.right {
            Operand::Value(value) => value.clone(),
            Operand::Query(query) => query.evaluate(cluster),
        };
        let is_met = self.operator.holds(&value, &expected);
        let subject = self.left.subject();
        let text = match (is_met, &self.right) {
            (true, _) => format!("{subject}: {value}"),
            (false, Operand::Value(_)) => {
                format!("{subject}: {value}, must be {}{expected}", self.operator.description())
            }
            (false, Operand::Query(other)) => {
                let other = other.subject();
                format!(
                    "{subject}: {value}, must be {}{expected}, as {}",
                    self.operator.description(),
                    lower_first(&other)
                )
            }
        };
        Status { is_met, text }
    }
}

impl Query {
    fn evaluate(&self, cluster: &ClusterState) -> Value {
        (self.fact.evaluate)(cluster, self)
    }

    fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(option, _)| option == name).map(|(_, value)| &**value)
    }

    /// The label for the page, such as `Records in orders with the value tea`.
    fn subject(&self) -> String {
        let argument = match self.argument.strip_suffix("-*") {
            Some(topic) => format!("each partition of {topic}"),
            None if self.argument == "*" => "each broker".to_owned(),
            None => self.argument.trim_end_matches('*').trim_end_matches('-').to_owned(),
        };
        let mut text = self.fact.subject.replace("{}", &argument);
        for (name, value) in &self.options {
            text += &match (name.as_str(), value.as_str()) {
                ("by", client) => format!(" by {client}"),
                ("keyed", _) => " with a key".to_owned(),
                ("swapped", _) => " in the wrong order".to_owned(),
                ("aborted", _) => " from aborted transactions".to_owned(),
                (name, value) => format!(" with the {name} {value}"),
            };
        }
        text
    }
}

fn lower_first(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map(|first| first.to_lowercase().chain(chars).collect()).unwrap_or_default()
}

impl Operator {
    const ALL: [(&str, Self); 6] = [
        ("==", Self::Equal),
        ("!=", Self::Unequal),
        (">=", Self::AtLeast),
        ("<=", Self::AtMost),
        (">", Self::Above),
        ("<", Self::Below),
    ];

    fn holds(self, one: &Value, other: &Value) -> bool {
        if let (Value::Number(one), Value::Number(other)) = (one, other) {
            return match self {
                Self::Equal => one == other,
                Self::Unequal => one != other,
                Self::AtLeast => one >= other,
                Self::AtMost => one <= other,
                Self::Above => one > other,
                Self::Below => one < other,
            };
        }
        match self {
            Self::Equal => one == other,
            Self::Unequal => one != other,
            _ => false,
        }
    }

    fn description(self) -> &'static str {
        match self {
            Self::Equal => "",
            Self::Unequal => "other than ",
            Self::AtLeast => "at least ",
            Self::AtMost => "at most ",
            Self::Above => "more than ",
            Self::Below => "less than ",
        }
    }
}

impl Value {
    pub(crate) fn count(count: impl TryInto<i64>) -> Self {
        Self::Number(count.try_into().unwrap_or(i64::MAX) as f64)
    }

    pub(crate) fn text(text: impl Into<String>) -> Self {
        Self::Text(text.into())
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) if number.fract() == 0.0 => write!(f, "{number}"),
            Self::Number(number) => write!(f, "{number:.1}"),
            Self::Text(text) => f.write_str(text),
        }
    }
}
