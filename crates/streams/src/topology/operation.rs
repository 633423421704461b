//! The operations of nodes, and their parameters. All times are in milliseconds.

use std::rc::Rc;

use shore_java_interpreter::Function;

use super::{NodeId, StoreId, TopicId};
use crate::Serdes;

pub(crate) type Lambda = Rc<Function>;

pub(crate) enum Operation {
    Source {
        topics: Vec<TopicId>,
        serdes: Serdes,
        timestamp_extractor: Option<Lambda>,
    },
    Sink {
        topic: TopicId,
        serdes: Serdes,
    },
    PassThrough,
    /// Precedes a repartition topic, unless a left or outer join follows.
    DropNullKeys,
    /// `keeps` is false for `filterNot`.
    Filter {
        predicate: Lambda,
        keeps: bool,
    },
    Map(Lambda),
    MapValues(Lambda),
    FlatMap(Lambda),
    FlatMapValues(Lambda),
    SelectKey(Lambda),
    Peek(Lambda),
    Print {
        label: Rc<str>,
    },
    /// Each child has a predicate, except for the default branch.
    Split(Vec<Lambda>),
    Aggregate(Aggregation, Option<Windows>),
    /// Joins a stream with a table. A global table has a `key_selector`.
    Lookup {
        table: NodeId,
        key_selector: Option<Lambda>,
        joiner: Lambda,
        kind: JoinKind,
    },
    JoinBuffer,
    StreamJoin(StreamJoin),
    TableSource,
    TableFilter {
        predicate: Lambda,
        keeps: bool,
    },
    TableMapValues(Lambda),
    TableGroupBy(Lambda),
    TableAggregate(Aggregation),
    TableJoin(TableJoin),
    /// Unites the two sides of a table-table join.
    TableMerge,
    Suppress(Suppression),
}

/// `combiner` is the subtractor of a table, or the merger of sessions.
pub(crate) enum Aggregation {
    Count,
    Reduce { adder: Lambda, subtractor: Option<Lambda> },
    Custom { initializer: Lambda, adder: Lambda, combiner: Option<Lambda> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Windows {
    Time { size: i64, advance: i64, grace: i64 },
    Session { gap: i64, grace: i64 },
}

/// A left record at time t matches the right records from `t - before` to `t + after`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct JoinWindows {
    pub before: i64,
    pub after: i64,
    pub grace: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinKind {
    Inner,
    Left,
    Outer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Left,
    Right,
}

/// One side of a stream-stream join.
pub(crate) struct StreamJoin {
    pub side: Side,
    pub kind: JoinKind,
    pub windows: JoinWindows,
    pub joiner: Lambda,
    /// By side.
    pub buffers: [StoreId; 2],
    pub unmatched: Option<StoreId>,
}

/// One side of a table-table join.
pub(crate) struct TableJoin {
    pub side: Side,
    pub kind: JoinKind,
    pub joiner: Lambda,
    /// By side.
    pub tables: [NodeId; 2],
}

pub(crate) struct Suppression {
    /// A row waits from the end of its window, and not from its first update.
    pub until_window_closes: bool,
    pub wait: i64,
    pub limit: BufferLimit,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct BufferLimit {
    pub max_records: Option<i64>,
    /// A full buffer emits its oldest row, instead of failing.
    pub emits_early: bool,
}

impl Windows {
    /// How long after its end a window still takes records.
    pub fn closing_delay(self) -> i64 {
        match self {
            Self::Time { grace, .. } => grace,
            Self::Session { gap, grace } => gap + grace,
        }
    }
}

impl JoinWindows {
    /// How far a record of this side looks ahead. It looks back as far as the other side looks ahead.
    pub fn reach(self, side: Side) -> i64 {
        if side == Side::Left { self.after } else { self.before }
    }

    pub fn retention(self) -> i64 {
        self.before + self.after + self.grace
    }
}

impl JoinKind {
    /// Whether a record of this side gives a result without a match.
    pub fn keeps(self, side: Side) -> bool {
        self == Self::Outer || (self == Self::Left && side == Side::Left)
    }
}

impl Side {
    pub fn other(self) -> Self {
        if self == Self::Left { Self::Right } else { Self::Left }
    }

    /// Returns the left and the right one of two things.
    pub fn order<T>(self, own: T, other: T) -> [T; 2] {
        if self == Self::Left { [own, other] } else { [other, own] }
    }
}
