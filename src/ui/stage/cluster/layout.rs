//! The columns of the matrix: their widths, and the positions of the batches and consumers in them.

use std::rc::Rc;

use shore_page_model::state::Selection;
use shore_page_model::state::layout::columns::{self, Columns, Demand, Detail, Priority};
use shore_page_model::state::layout::tape::{self, Tape};
use shore_view::message::{Group, Partition, Topic};

use super::ClusterProps;
use crate::ui::browser;
use crate::ui::context::Ui;
use crate::ui::stage::replica::{ConsumerPosition, TAPE_EDGE};

/// The width of the first column, which has each broker's name and button.
const NAME_WIDTH: f64 = 144.0;
const DENSE_NAME_WIDTH: f64 = 142.0;
const NARROW_NAME_WIDTH: f64 = 122.0;
const NARROW_BELOW_WIDTH: f64 = 480.0;
const MAX_SPACIOUS_BROKERS: usize = 4;

/// The space before each topic, and after each partition.
const TOPIC_GAP: f64 = 10.0;
const PARTITION_GAP: f64 = 16.0;
const NARROW_PARTITION_GAP: f64 = 7.0;

/// Below this stage width, a broker's partitions are stacked vertically, each between its name and its status.
const STACK_BELOW_WIDTH: f64 = 320.0;
const STACKED_TEXT_WIDTH: f64 = 196.0;

pub struct MatrixLayout<'a> {
    pub topics: Vec<TopicLayout<'a>>,
    /// The partitions are below each other, because the stage is too narrow for columns.
    pub is_stacked: bool,
    pub is_narrow: bool,
    pub has_many_brokers: bool,
    /// The width of the first column, which has the names of the brokers.
    name_width: f64,
}

pub struct TopicLayout<'a> {
    pub topic: &'a Rc<Topic>,
    pub columns: Columns,
    /// The CSS grid line at which the topic starts.
    pub line: usize,
    /// One for each partition. Empty if the columns are too narrow for batches.
    pub tapes: Vec<Rc<Tape>>,
    pub consumers: Vec<ConsumerPosition>,
}

impl<'a> MatrixLayout<'a> {
    pub fn new(ui: &Ui, props: &ClusterProps, topics: &'a [Rc<Topic>], width: f64) -> Self {
        let is_narrow = width < NARROW_BELOW_WIDTH;
        let has_many_brokers = props.screen.brokers().count() > MAX_SPACIOUS_BROKERS;
        let name_width = if has_many_brokers {
            DENSE_NAME_WIDTH
        } else if is_narrow {
            NARROW_NAME_WIDTH
        } else {
            NAME_WIDTH
        };
        let demands = demands(ui, topics, props);
        let available = width - name_width - TOPIC_GAP * topics.len() as f64;
        let mut columns = columns::lay_out(&demands, available, has_many_brokers);
        // Columns keep all brokers in sight. A phone scrolls instead if they have no room for the offsets, or for the
        // records that a lesson points at.
        let needed = if ui.guide.is_limited { Detail::Full } else { Detail::Batches };
        let lacks_detail = columns.iter().any(|columns| columns.detail < needed);
        let is_stacked = lacks_detail && (width < STACK_BELOW_WIDTH || (is_narrow && browser::is_narrow()));
        if is_stacked {
            columns = columns::stack(&demands, (width - STACKED_TEXT_WIDTH).max(40.0));
        }
        Self {
            topics: lay_out_topics(props, topics, columns, is_stacked),
            is_narrow,
            is_stacked,
            has_many_brokers,
            name_width,
        }
    }

    pub fn width(&self) -> f64 {
        let widths = self.topics.iter().map(|topic| TOPIC_GAP + topic.columns.width * topic.columns.count as f64);
        self.name_width + widths.sum::<f64>()
    }

    pub fn grid_style(&self) -> String {
        let mut style = format!("grid-template-columns:{}px", self.name_width);
        for topic in &self.topics {
            style += &format!(" {TOPIC_GAP}px repeat({},{}px)", topic.columns.count, topic.columns.width);
        }
        style
    }
}

fn demands(ui: &Ui, topics: &[Rc<Topic>], props: &ClusterProps) -> Vec<Demand> {
    let selected = props.listed_topic.as_ref().or(props.selection.as_ref().and_then(Selection::topic));
    let demand = |topic: &Rc<Topic>| Demand {
        partitions: topic.partitions.len(),
        name_chars: topic.name.len(),
        priority: match selected {
            Some(name) if *name == topic.name => Priority::Selected,
            // The learner must see each topic of a lesson, even an empty one.
            _ if ui.guide.is_limited => Priority::Active,
            _ => Priority::of(topic, &props.screen),
        },
    };
    topics.iter().map(demand).collect()
}

/// Lays out the batches of each partition once for all of its replicas.
fn lay_out_topics<'a>(
    props: &ClusterProps,
    topics: &'a [Rc<Topic>],
    columns: Vec<Columns>,
    is_stacked: bool,
) -> Vec<TopicLayout<'a>> {
    let mut line = 2;
    let layouts = topics.iter().zip(columns).map(|(topic, columns)| {
        let first = line + 1;
        line = first + columns.count;
        let gap = match columns.detail {
            _ if is_stacked => 0.0,
            Detail::Batches => NARROW_PARTITION_GAP,
            _ => PARTITION_GAP,
        };
        let tape = |partition: &Rc<Partition>| {
            let scale = if columns.detail == Detail::Full { 1.0 } else { 0.4 };
            Rc::new(tape::lay_out(partition, (columns.width - gap - 2.0 * TAPE_EDGE).max(0.0), scale))
        };
        let tapes =
            if columns.detail >= Detail::Batches { topic.partitions.iter().map(tape).collect() } else { Vec::new() };
        TopicLayout { topic, columns, line: first, tapes, consumers: consumers(&topic.name, &props.screen.groups) }
    });
    layouts.collect()
}

/// The positions of all group members in a topic.
pub fn consumers(topic: &str, groups: &[Rc<Group>]) -> Vec<ConsumerPosition> {
    let mut consumers = Vec::new();
    for group in groups {
        for (index, member) in group.members.iter().enumerate() {
            let assigned = member.assignment.iter().filter(|assigned| &*assigned.topic == topic);
            consumers.extend(assigned.filter_map(|assigned| {
                let partition = assigned.partition;
                let offset = assigned.position?;
                let read_replica = assigned.read_replica;
                Some(ConsumerPosition { partition, offset, index, read_replica, name: member.client_id.clone() })
            }));
        }
    }
    consumers
}
