//! Partitions as rows of records: all those of each broker, or the selected one below the matrix.

use std::rc::Rc;

use shore_page_model::state::layout::overview;
use shore_page_model::state::summary::replica::health;
use shore_page_model::state::summary::topics::record_count;
use shore_page_model::state::{Guide, Selection};
use shore_view::message::{Node, Partition, Screen, Topic};
use shore_view::text;
use yew::prelude::*;

use super::ClusterProps;
use super::brokers::broker_card;
use super::heads::cleanup_policy;
use super::layout::consumers;
use crate::ui::context::Ui;
use crate::ui::elements::select_button;
use crate::ui::stage::partition_row::PartitionRow;

/// With more partitions, rows of records would not fit.
const MAX_PARTITION_ROWS: usize = 8;
/// Brokers stand side by side if each gets this width. `records.css` has the same gap.
const MIN_BROKER_WIDTH: f64 = 200.0;
const BROKER_GAP: f64 = 12.0;

/// Whether partitions are rows of records, instead of columns of batches. The columns compare replicas, so they need
/// several brokers and a learner who knows what a replica is.
pub fn has_partition_rows(screen: &Screen, guide: &Guide) -> bool {
    let partitions: usize =
        screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.partitions.len()).sum();
    let compares_replicas = screen.brokers().count() != 1 && guide.explains("replica");
    !compares_replicas && partitions <= MAX_PARTITION_ROWS
}

pub fn brokers_with_rows(ui: &Ui, props: &ClusterProps, topics: &[Rc<Topic>], width: f64) -> Html {
    let count = props.screen.brokers().count().max(1) as f64;
    let share = (width + BROKER_GAP) / count - BROKER_GAP;
    let is_side_by_side = share >= MIN_BROKER_WIDTH;
    let width = if is_side_by_side { share } else { width };
    html! {
        <div class={classes!(is_side_by_side.then_some("brokers-side-by-side"))}>
            { for props.screen.brokers().map(|node| broker_with_rows(ui, props, node, topics, width)) }
        </div>
    }
}

/// A broker with a row for each of its partitions.
fn broker_with_rows(ui: &Ui, props: &ClusterProps, node: &Node, topics: &[Rc<Topic>], width: f64) -> Html {
    let is_only_broker = props.screen.brokers().count() == 1;
    let location = if is_only_broker { String::new() } else { format!(" on broker {}", node.id) };
    let rows: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
    let size = match rows {
        ..=2 => "tall",
        3 | 4 if ui.guide.is_lesson => "large",
        3 => "large",
        4..=5 => "medium",
        _ => "compact",
    };
    let topic_rows = |topic: &Rc<Topic>| {
        let is_here = |partition: &&Rc<Partition>| is_only_broker || partition.leader == node.id;
        let partitions: Vec<_> = topic.partitions.iter().filter(is_here).cloned().collect();
        let total = text::count(topic.partitions.len(), "partition");
        let summary = if is_only_broker {
            format!("{total}, {}", text::count(record_count(&partitions), "record"))
        } else {
            format!("{} of {total}", partitions.len())
        };
        let rows = partitions.iter().map(|partition| partition_row(props, topic, partition, width, false));
        html! {
            <section key={&*topic.name} class="topic-rows" aria-label={format!("Topic {}{location}", topic.name)}>
                <header>
                    <h3 data-anchor={format!("topic:{}", topic.name)}>
                        { select_button(ui, topic.name.clone(), Selection::Topic { name: topic.name.clone() }) }
                    </h3>
                    <span class="small muted">{ ui.guide.explained_parts(&summary) }</span>
                    if let Some(policy) = cleanup_policy(topic) {
                        <span class="tag">{ policy }</span>
                    }
                </header>
                <>{ for rows }</>
            </section>
        }
    };
    broker_card(ui, props, node, classes!("broker-with-rows", size), html! { { for topics.iter().map(topic_rows) } })
}

pub fn partition_row(
    props: &ClusterProps,
    topic: &Rc<Topic>,
    partition: &Rc<Partition>,
    width: f64,
    with_topic: bool,
) -> Html {
    let screen = &props.screen;
    let name = &topic.name;
    let index = partition.index;
    let mut consumers = consumers(name, &screen.groups);
    consumers.retain(|consumer| consumer.partition == index);
    let selection =
        props.selection.clone().filter(|selection| selection.partition().is_none_or(|at| at == (name, index)));
    let commits = overview::commits(screen, name, index);
    let share_groups: Vec<_> =
        screen.groups.iter().filter(|group| group.share_partition(name, index).is_some()).cloned().collect();
    let (_, status) = health(topic, partition);
    let has_selection = props.selection.as_ref().and_then(Selection::topic) == Some(name);
    let selected_key = (*props.selected_key).clone().filter(|_| has_selection);
    html! {
        <PartitionRow key={format!("{}-{index}", topic.id)} topic={name.clone()} partition={partition.clone()} {width}
            {with_topic} {consumers} {commits} {status} {selection} {selected_key} {share_groups}
            set_selected_key={props.selected_key.setter()} jumps={props.jumps} />
    }
}
