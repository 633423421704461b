//! The first row of the matrix: the controllers, and the names of the topics and partitions.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Selection;
use shore_page_model::state::layout::columns::Detail;
use shore_page_model::state::summary::replica::{health, replication};
use shore_view::message::{NodeState, Partition, Screen, Topic};
use shore_view::text;
use yew::prelude::*;

use super::layout::TopicLayout;
use super::{ClusterProps, heading};
use crate::ui::context::{Ui, use_ui};

pub fn heads(ui: &Ui, props: &ClusterProps, layouts: &[TopicLayout<'_>]) -> Html {
    html! {
        <div class="heads">
            { controllers(ui, &props.screen) }
            { for layouts.iter().map(|layout| html! {
                <TopicHead key={&*layout.topic.name} topic={layout.topic.clone()} detail={layout.columns.detail}
                    line={layout.line} columns={layout.columns.count}
                    selected={selected_partition(&props.selection, &layout.topic.name)} />
            }) }
        </div>
    }
}

fn selected_partition(selection: &Option<Selection>, name: &str) -> Option<i32> {
    match selection {
        Some(Selection::Partition { topic, partition }) if **topic == *name => Some(*partition),
        _ => None,
    }
}

/// How many controllers are up. A controller that is also a broker has no row of its own.
fn controllers(ui: &Ui, screen: &Screen) -> Html {
    let all: Vec<_> = screen.nodes.iter().filter(|node| node.is_controller).collect();
    let up = all.iter().filter(|node| node.state == NodeState::Running).count();
    let class = if up < all.len() { "failing" } else { "" };
    let has_quorum = up * 2 > all.len();
    let status = if has_quorum { format!("{up} of {} up", all.len()) } else { "no quorum".to_owned() };
    html! {
        <div class="quorum">
            { heading() }
            <button class="button plain slim" hidden={!ui.guide.shows(Control::Controllers)}
                data-anchor="control:controllers" onclick={ui.on_select(Selection::Quorum)}
                title="Controllers keep the metadata and elect leaders">
                { "Controllers" }<span {class}>{ status }</span>
            </button>
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct TopicHeadProps {
    topic: Rc<Topic>,
    detail: Detail,
    line: usize,
    columns: usize,
    selected: Option<i32>,
}

#[component]
fn TopicHead(props: &TopicHeadProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let partitions = if props.detail == Detail::Counts { &[][..] } else { &topic.partitions };
    let replication = replication(topic).filter(|_| props.detail > Detail::Marks);
    let select = ui.on_select(Selection::Topic { name: topic.name.clone() });
    html! {
        <section class={classes!("topic", props.detail.slug())} data-anchor={format!("topic:{}", topic.name)}
            aria-label={format!("Topic {}", topic.name)}
            style={format!("grid-column:{}/span {}", props.line, props.columns)}>
            <header>
                <h3>
                    <button class="button plain slim" title={topic.name.clone()} onclick={select}>
                        { topic.name.clone() }
                    </button>
                </h3>
                if let Some(replication) = replication {
                    <span class="small muted">{ ui.guide.explained_parts(&replication) }</span>
                }
                if let Some(policy) = cleanup_policy(topic) {
                    <span class="tag">{ policy }</span>
                }
            </header>
            if props.detail == Detail::Counts {
                <p class="head group">{ text::count(topic.partitions.len(), "partition") }</p>
            }
            { for partitions.iter().map(|partition| partition_head(&ui, props, partition)) }
        </section>
    }
}

fn partition_head(ui: &Ui, props: &TopicHeadProps, partition: &Partition) -> Html {
    let topic = &props.topic;
    let (health, status_text) = health(topic, partition);
    let offsets = ui.guide.explained_parts(&partition.offsets_text());
    let selection = Selection::Partition { topic: topic.name.clone(), partition: partition.index };
    html! {
        <p key={partition.index} class={classes!("head", "group", health.slug())} title={offsets}
            data-anchor={format!("partition:{}", text::partition(&topic.name, partition.index))}>
            <button class={classes!("index", (props.selected == Some(partition.index)).then_some("selected"))}
                aria-label={format!("Partition {}", partition.index)} onclick={ui.on_select(selection)}>
                <span class="name">{ topic.name.clone() }{ "-" }</span>{ partition.index }
            </button>
            <span>{ status_text }</span>
        </p>
    }
}

/// The topic's own `cleanup.policy`, unless it is the usual `delete`.
pub fn cleanup_policy(topic: &Topic) -> Option<Rc<str>> {
    let policy = topic.configs.iter().find(|(name, _)| &**name == "cleanup.policy");
    policy.map(|(_, policy)| policy.clone()).filter(|policy| &**policy != "delete")
}
