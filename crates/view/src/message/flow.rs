//! The Flow view: clients, topics and applications as a graph.
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{BatchState, ConnectWorker, ConnectorNode, RecordText, SystemNode};

/// The graph, with its nodes in the order in which they are drawn.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Flow {
    /// Differs from the query if its application or figure does not exist.
    pub focus: FlowFocus,
    pub layers: Layers,
    pub edges: Vec<Edge>,
    pub time: Option<TimeFigure>,
    /// `None` unless the cluster uses Kafka Connect or the database.
    pub workers: Option<Vec<ConnectWorker>>,
    /// The topics that do not fit.
    pub omitted_topics: usize,
    /// How many ancestors and descendants the traced record has. `None` if it is too old.
    pub lineage: Option<(usize, usize)>,
    /// Records arrive too quickly to follow each one.
    pub is_busy: bool,
}

/// What the Flow view shows: the cluster, or the application with an id.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FlowFocus {
    /// All clients, topics and applications.
    #[default]
    Cluster,
    /// Its operators, stores and internal topics.
    Operators(String),
    /// One of its windowed aggregations and stream-stream joins, counted from 0.
    Time(String, usize),
    /// Its instances and their tasks.
    Tasks(String),
}

impl FlowFocus {
    /// The id of the open application.
    pub fn application(&self) -> Option<&str> {
        match self {
            Self::Cluster => None,
            Self::Operators(id) | Self::Time(id, _) | Self::Tasks(id) => Some(id),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FlowQuery {
    pub focus: FlowFocus,
    pub traced: Option<TracedRecord>,
    /// The beginning of the keys that stores show.
    pub search: Rc<str>,
    /// One of [`TimeFigure::choices`].
    pub choice: Option<Rc<str>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TracedRecord {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
    /// The last offset of its lane when it was selected. The lane stays there.
    pub lane_end: i64,
}

/// Edges lead from one layer to the next.
pub type Layers = Vec<Vec<FlowNode>>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FlowNode {
    /// Also the target of a lesson's callout, such as `topic:orders`.
    pub id: Rc<str>,
    pub content: NodeContent,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum NodeContent {
    Producer(ClientNode),
    Group(ClientNode),
    Topic(Rc<TopicNode>),
    Application {
        id: Rc<str>,
        layers: Layers,
        omitted_operators: usize,
    },
    Operator(OperatorNode),
    /// With the system that is drawn next to it.
    Connector(Rc<ConnectorNode>, Option<SystemNode>),
    System(SystemNode),
    /// Keeps room for an edge that passes through this layer.
    Waypoint,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Edge {
    /// The ids of the start, the waypoints and the end.
    pub path: Vec<Rc<str>>,
    pub kind: EdgeKind,
    /// Grows when records pass.
    pub count: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EdgeKind {
    Forward,
    /// It closes a cycle.
    Back,
    /// Within an application or a figure.
    Inner,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientNode {
    pub name: Rc<str>,
    pub kind: Rc<str>,
    pub is_running: bool,
    pub summary: String,
    pub error: Option<Rc<str>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TopicNode {
    pub name: Rc<str>,
    pub kind: Rc<str>,
    /// 0 if the topic does not exist.
    pub partitions: usize,
    pub records: i64,
    /// The newest records, oldest first: a lane for each partition, or one for all.
    pub lanes: Vec<Vec<LaneRecord>>,
    /// No application writes to it.
    pub is_input: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LaneRecord {
    pub partition: i32,
    pub offset: i64,
    pub text: RecordText,
    pub state: BatchState,
    pub is_traced: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OperatorNode {
    pub application: Rc<str>,
    /// The index in [`Application::operators`](super::Application::operators).
    pub index: usize,
    /// Empty in a closed application.
    pub stores: Vec<(StoreRows, Option<FlowNode>)>,
    /// Its stores must leave room for the edges from and to these topics.
    pub reads_input_topic: bool,
    pub writes_output_topic: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreRows {
    pub id: Rc<str>,
    pub name: String,
    pub size: usize,
    /// Some partitions, each with its title.
    pub partitions: Vec<(String, Vec<StoreRow>)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreRow {
    pub text: RecordText,
    /// `new` or `was 2`, for the last change of its partition.
    pub change: Option<String>,
    pub is_traced: bool,
}

/// Windows or a join on an axis of event time. Times are in milliseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeFigure {
    pub title: String,
    pub subtitle: String,
    /// The keys or partitions that the figure can show, and the one that it shows.
    pub choices: Vec<Rc<str>>,
    pub choice: Rc<str>,
    pub rows: Vec<TimeRow>,
    pub stream_time: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeRow {
    pub label: String,
    pub marks: Vec<TimeMark>,
    /// The bold beginning of the note.
    pub verdict: String,
    pub note: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimeMark {
    pub kind: MarkKind,
    pub from: i64,
    pub to: i64,
    pub text: String,
    pub hue: Option<u8>,
    /// Set if an edge begins or ends here.
    pub id: Option<Rc<str>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MarkKind {
    Timestamp,
    Dropped,
    /// From a late record to the stream time.
    Delay,
    /// From the stream time before a record to that after it.
    StreamTime,
    Window,
    ClosedWindow,
    Grace,
    Buffer,
    /// The times that the newest record of a join matches.
    Reach,
    Record,
    Expired,
    /// A result of a left or outer join that lacks one side.
    Unmatched,
}
