//! A topic and its configs.

use std::rc::Rc;

use shore_page_model::state::summary::replica::health_summary;
use shore_page_model::state::summary::topics::{listed_partitions, record_count};
use shore_page_model::state::{App, Dialog};
use shore_view::message::{Config, EventEntry, Partition, Subject, Topic};
use shore_view::text;
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures, unfolded};
use super::{Sheet, events, facts, partition_button};
use crate::ui::context::{Ui, use_configs, use_ui};
use crate::ui::elements::{anchored_button, on_toggle, table_head};

pub fn topic(app: &App, name: &Rc<str>) -> Html {
    let Some(topic) = app.screen.topic(name) else { return Html::default() };
    let events = events::latest(app, &Subject::Topic(name.clone()));
    html! { <TopicPanel topic={topic.clone()} {events} /> }
}

#[derive(PartialEq, Properties)]
struct TopicProps {
    topic: Rc<Topic>,
    events: Vec<Rc<EventEntry>>,
}

#[component]
fn TopicPanel(props: &TopicProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let configs = use_configs(Some(topic.name.clone()), topic.configs.clone());
    let bytes = topic.partitions.iter().map(|partition| partition.bytes).sum();
    let replicas = topic.partitions.first().map_or(0, |partition| partition.replicas.len());
    let (figures, _) = key_figures(vec![
        KeyFigure::new("Partitions", topic.partitions.len().to_string()),
        KeyFigure::new("Replicas", replicas.to_string()),
        KeyFigure::new("Records", text::format_number(record_count(&topic.partitions))),
        KeyFigure::new("Size", text::size(bytes)),
    ]);
    let partitions = html! {
        <table class="table">
            { table_head(&["Partition", "Leader", "ISR", "End", "Size"]) }
            <tbody>{ for listed_partitions(topic).map(|partition| partition_row(&ui, topic, partition)) }</tbody>
        </table>
    };
    html! {
        <Sheet title={topic.name.to_string()} subtitle={if topic.internal { "Internal topic" } else { "Topic" }}
            is_name=true>
            { figures }
            if !topic.internal {
                { actions(&ui, &topic.name) }
            }
            { unfolded("Configs", "", html! { <Configs topic={topic.clone()} configs={configs.clone()} /> }) }
            { folded("Partitions", &health_summary([topic]).1, partitions) }
            { folded("Details", "", facts(&[("Topic id", topic.id.to_string())])) }
            { events::list(&props.events) }
        </Sheet>
    }
}

fn actions(ui: &Ui, topic: &Rc<str>) -> Html {
    let send = ui.on_open(Dialog::Send { topic: Some(topic.clone()) });
    let edit_configs = ui.on_open(Dialog::AlterConfigs { topic: topic.clone() });
    let add_partitions = ui.on_open(Dialog::CreatePartitions { topic: topic.clone() });
    let delete = ui.on_open(Dialog::DeleteTopic { topic: topic.clone() });
    html! {
        <div class="actions row">
            <button class="button" onclick={send}>{ "Send a record" }</button>
            { anchored_button("control:edit-configs", "Edit configs", edit_configs) }
            { anchored_button("control:add-partitions", "Add partitions", add_partitions) }
            <button class="button danger" onclick={delete}>{ "Delete topic" }</button>
        </div>
    }
}

fn partition_row(ui: &Ui, topic: &Topic, partition: &Partition) -> Html {
    let leader = if partition.leader < 0 { "none".into() } else { partition.leader.to_string() };
    let in_sync = partition.replicas.iter().filter(|replica| replica.is_in_sync);
    let isr: Vec<i32> = in_sync.map(|replica| replica.broker).collect();
    html! {
        <tr key={partition.index}>
            <td>{ partition_button(ui, &topic.name, partition.index) }</td>
            <td>{ leader }</td>
            <td>{ text::list(&isr) }</td>
            <td>{ text::format_number(partition.log_end) }</td>
            <td>{ text::size(partition.bytes) }</td>
        </tr>
    }
}

#[derive(PartialEq, Properties)]
pub struct ConfigsProps {
    pub topic: Rc<Topic>,
    /// `None` until a running broker has provided the configs. The overrides in `topic` are shown instead.
    pub configs: Option<Rc<Vec<Config>>>,
}

/// The configs of a topic: its overrides, and the defaults on demand.
#[component]
pub fn Configs(props: &ConfigsProps) -> Html {
    let show_defaults = use_state(|| false);
    let toggle = on_toggle(&show_defaults);
    let overrides = || {
        props.topic.configs.iter().map(|(name, value)| Config {
            name: name.clone(),
            value: value.clone(),
            is_override: true,
            ..Config::default()
        })
    };
    let shown = props.configs.as_deref().cloned().unwrap_or_else(|| overrides().collect());
    html! {
        <>
            { configs(&shown, *show_defaults) }
            <button class="button plain slim" onclick={toggle} aria-expanded={show_defaults.to_string()}
                disabled={props.configs.is_none()}>
                { if *show_defaults { "Show overrides only" } else { "Show defaults too" } }
            </button>
        </>
    }
}

fn configs(configs: &[Config], show_defaults: bool) -> Html {
    let shown: Vec<_> = configs.iter().filter(|config| show_defaults || config.is_override).collect();
    if shown.is_empty() {
        return html! { <p class="muted">{ "No overrides. The broker\u{2019}s defaults apply." }</p> };
    }
    let rows = shown.iter().map(|config| {
        let class = classes!(config.is_override.then_some("override"));
        let value = if config.value.is_empty() { "\u{2013}".into() } else { config.value.clone() };
        html! {
            <key={&*config.name}>
                <dt {class} title={config.documentation.to_string()}><code>{ config.name.clone() }</code></dt>
                <dd class="mono">{ value }</dd>
            </>
        }
    });
    html! { <dl class="facts config-values">{ for rows }</dl> }
}
