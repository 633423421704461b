//! Goals: conditions on the state of a cluster, such as `records(orders) >= 1`.
//!
//! ```text
//! partitions(orders) == 3, members(billing) == 0
//! ever(members(email) == 0, lag(email) >= 20)
//! for(30s, lag(billing) < 300)
//! ```
//! A comma means "and, at the same time". [`FACTS`] lists what a goal can compare.

mod clusters;
mod connect;
mod delivery;
mod facts;
mod history;
mod parse;
mod schemas;
mod security;
mod state;
mod streams;

use std::cmp::Ordering;
use std::fmt;

use shore_base::{Duration, Instant};
use shore_history::timeline::CHECK_INTERVAL;
use shore_sim::{Event, Side, World};

pub use self::facts::{FACTS, Fact, fact_docs};
pub(crate) use self::history::History;
pub(crate) use self::parse::{SyntaxError, parse_goals, parse_query};
pub(crate) use self::state::ClusterState;

/// The option with which any fact names one of two clusters.
const IN_CLUSTER: &str = "cluster";

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Goal {
    /// The two values must be in one of these orders.
    Compare(Query, &'static [Option<Ordering>], Operand),
    /// The goals have held once, all at the same time.
    Ever { goals: Vec<Goal>, has_held: bool },
    /// The goals have held continuously for `time`.
    For { time: Duration, goals: Vec<Goal>, since: Option<Instant> },
}

/// A fact with its arguments: `records(orders, value=tea)`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Query {
    fact: &'static Fact,
    /// The main argument, for example a topic. Can be empty.
    argument: String,
    /// Further arguments. Flags such as `keyed` have an empty value.
    options: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Operand {
    Value(Value),
    Query(Query),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Number(f64),
    Text(String),
}

/// Waits for goals outside a lesson, as "Run until" does.
pub struct Condition {
    /// The text from which the goals were parsed.
    pub text: String,
    goals: Vec<Goal>,
    /// The cluster of the facts that name none.
    side: Side,
    history: History,
    next_check: Instant,
}

shore_base::message_error! {
    /// Why a condition is malformed, or names something that the cluster lacks.
    pub struct ConditionError;
}

impl Condition {
    /// The world must keep a ledger.
    pub fn new(text: &str, world: &World, side: Side) -> Result<Self, ConditionError> {
        let goals = parse_goals(text)
            .map_err(|(_, message)| format!("{message}. A condition looks like this: lag(billing) >= 100"))?;
        let history = History::default();
        let cluster = ClusterState::of_side(world, side, &history);
        for goal in &goals {
            goal.check_names(&cluster)?;
        }
        Ok(Self { text: text.to_owned(), goals, side, history, next_check: world.now() })
    }

    /// Whether all goals hold, given the events since the last call. Returns false between two periodic checks.
    pub fn holds(&mut self, world: &World, events: &[Event]) -> bool {
        for event in if self.side == Side::First { events } else { world.second_events() } {
            self.history.observe(event);
        }
        if world.now() < self.next_check {
            return false;
        }
        self.next_check = world.now() + CHECK_INTERVAL;
        all_hold(&mut self.goals, &ClusterState::of_side(world, self.side, &self.history))
    }
}

/// Whether all goals hold. Call this regularly, because some goals must hold for a while, or hold only briefly.
pub(crate) fn all_hold(goals: &mut [Goal], cluster: &ClusterState) -> bool {
    // Each goal must see each check, so this does not stop at the first one that fails.
    goals.iter_mut().map(|goal| goal.holds(cluster)).filter(|holds| !holds).count() == 0
}

impl Goal {
    /// The names, keys and values that the goal's facts mention.
    pub fn words(&self) -> Vec<&str> {
        match self {
            Self::Compare(query, ..) => {
                query.options.iter().map(|(_, value)| value).chain([&query.argument]).map(String::as_str).collect()
            }
            Self::Ever { goals, .. } | Self::For { goals, .. } => goals.iter().flat_map(Self::words).collect(),
        }
    }

    fn holds(&mut self, cluster: &ClusterState) -> bool {
        match self {
            Self::Compare(left, orders, Operand::Value(right)) => {
                orders.contains(&left.evaluate(cluster).compare(right))
            }
            Self::Compare(left, orders, Operand::Query(right)) => {
                orders.contains(&left.evaluate(cluster).compare(&right.evaluate(cluster)))
            }
            Self::Ever { goals, has_held } => {
                *has_held |= all_hold(goals, cluster);
                *has_held
            }
            Self::For { time, goals, since } => {
                let now = cluster.world.now();
                *since = all_hold(goals, cluster).then(|| since.unwrap_or(now));
                since.is_some_and(|since| now.since(since) >= *time)
            }
        }
    }

    /// Fails if the goal names a topic, group or client that the cluster does not have.
    fn check_names(&self, cluster: &ClusterState) -> Result<(), String> {
        match self {
            Self::Compare(left, _, Operand::Query(right)) => {
                cluster.check_argument(left).and(cluster.check_argument(right))
            }
            Self::Compare(left, ..) => cluster.check_argument(left),
            Self::Ever { goals, .. } | Self::For { goals, .. } => {
                for goal in goals {
                    goal.check_names(cluster)?;
                }
                Ok(())
            }
        }
    }
}

impl Query {
    pub fn evaluate(&self, cluster: &ClusterState) -> Value {
        match self.option(IN_CLUSTER).and_then(|name| cluster.both.find_cluster(name).ok()) {
            Some(side) => (self.fact.evaluate)(&ClusterState::of_side(cluster.both, side, cluster.history), self),
            None => (self.fact.evaluate)(cluster, self),
        }
    }

    fn option(&self, name: &str) -> Option<&str> {
        self.options.iter().find(|(option, _)| option == name).map(|(_, value)| &**value)
    }
}

impl Value {
    fn count(count: impl TryInto<i64>) -> Self {
        Self::Number(count.try_into().unwrap_or(i64::MAX) as f64)
    }

    /// Parses a number if possible, and otherwise keeps the text. `None` becomes the text `none`.
    fn parse(value: Option<impl ToString>) -> Self {
        let text = value.map_or("none".to_owned(), |value| value.to_string());
        text.parse().ok().filter(|number: &f64| number.is_finite()).map_or(Self::Text(text), Self::Number)
    }

    /// `None` for different texts, which have no order.
    fn compare(&self, other: &Self) -> Option<Ordering> {
        match (self, other) {
            (Self::Number(one), Self::Number(other)) => one.partial_cmp(other),
            _ => (self == other).then_some(Ordering::Equal),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) if *number >= 1_000.0 && number.fract() == 0.0 => {
                write!(f, "{},{:03}", Self::Number((number / 1_000.0).floor()), number % 1_000.0)
            }
            Self::Number(number) => write!(f, "{number}"),
            Self::Text(text) => f.write_str(text),
        }
    }
}
