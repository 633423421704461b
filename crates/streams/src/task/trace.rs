//! What a node remembers besides its store. Most of it is only for observers.

use std::collections::VecDeque;
use std::rc::Rc;

use shore_base::Instant;
use shore_java_interpreter::Value;

use super::Origin;
use crate::topology::{Side, Window};

#[derive(Clone, Default)]
pub struct NodeState {
    /// The highest timestamp that the node has seen. As in Kafka, it starts again when the task does.
    pub stream_time: i64,
    /// For a left or outer join: no record before this time waits for a match. `None` if that is unknown.
    pub(super) oldest_unmatched: Option<i64>,
    pub received: u64,
    pub forwarded: u64,
    /// The records that Kafka's metric `dropped-records` counts, and the reason for the last one.
    pub dropped: u64,
    pub drop_reason: &'static str,
    pub last_input: Option<Sample>,
    pub last_output: Option<Sample>,
    /// The last records of a windowed aggregation, or of both sides of a stream-stream join.
    pub arrivals: VecDeque<Rc<Arrival>>,
}

#[derive(Clone)]
pub struct Sample {
    pub key: Value,
    pub value: Value,
    pub at: Instant,
}

pub struct Arrival {
    pub sample: Sample,
    pub timestamp: i64,
    /// Includes this record.
    pub stream_time: i64,
    pub origin: Origin,
    pub side: Side,
    pub effects: Vec<Effect>,
}

pub enum Effect {
    Aggregated {
        window: Window,
        aggregate: Value,
    },
    /// The window was closed.
    Rejected(Window),
    /// The record was joined with the other side's record that has this timestamp.
    Matched {
        timestamp: i64,
        origin: Origin,
    },
    /// This or an earlier record was emitted without a match.
    Unmatched {
        key: Value,
        timestamp: i64,
    },
}

impl NodeState {
    pub(super) fn add_arrival(&mut self, mut arrival: Arrival) {
        const MAX_ARRIVALS: usize = 40;
        const MAX_EFFECTS: usize = 10;
        if arrival.effects.len() > MAX_EFFECTS {
            arrival.effects = arrival.effects.split_off(arrival.effects.len() - MAX_EFFECTS);
        }
        if self.arrivals.len() == MAX_ARRIVALS {
            self.arrivals.pop_front();
        }
        self.arrivals.push_back(Rc::new(arrival));
    }
}

/// A trace must not keep large values alive.
pub(super) fn excerpt(value: &Value) -> Value {
    match value {
        _ if value.weight() <= 2_000 => value.clone(),
        Value::String(text) => format!("{}…", &text[..text.floor_char_boundary(200)]).into(),
        _ => format!("a large {}", value.class()).into(),
    }
}
