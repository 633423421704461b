//! A topic and its configs.

use std::rc::Rc;

use shore_view::message::{Config, EventEntry, Query, Subject, Topic};
use shore_view::state::{App, Dialog};
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, events, facts, partition_button};
use crate::ui::context::{use_query, use_ui};

pub fn topic(app: &App, name: &Rc<str>) -> Html {
    let Some(topic) = app.screen.topic(name) else { return Html::default() };
    let configs = app.configs.as_ref().filter(|(owner, _)| owner == name).map(|(_, configs)| configs.clone());
    let events = events::latest(app, &Subject::Topic(name.clone()));
    html! { <TopicPanel topic={topic.clone()} {configs} {events} /> }
}

#[derive(PartialEq, Properties)]
struct TopicProps {
    topic: Rc<Topic>,
    configs: Option<Rc<Vec<Config>>>,
    events: Vec<Rc<EventEntry>>,
}

#[component]
fn TopicPanel(props: &TopicProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    use_query(Query::Configs { topic: Some(topic.name.clone()) }, topic.configs.clone());
    let bytes = topic.partitions.iter().map(|partition| partition.bytes).sum();
    let rows = [
        ("Topic id", topic.id.to_string()),
        ("Partitions", topic.partitions.len().to_string()),
        ("Size", text::size(bytes)),
    ];
    let name = || topic.name.clone();
    html! {
        <Sheet title={topic.name.to_string()} subtitle={if topic.internal { "Internal topic" } else { "Topic" }}>
            { facts(&rows) }
            if !topic.internal {
                <div class="actions">
                    <button class="button" onclick={ui.on_open(Dialog::Send { topic: Some(name()) })}>{ "Send a record" }</button>
                    <button data-anchor="control:edit-configs" class="button" onclick={ui.on_open(Dialog::AlterConfigs { topic: name() })}>{ "Edit configs" }</button>
                    <button data-anchor="control:add-partitions" class="button" onclick={ui.on_open(Dialog::CreatePartitions { topic: name() })}>{ "Add partitions" }</button>
                    <button class="button danger" onclick={ui.on_open(Dialog::DeleteTopic { topic: name() })}>{ "Delete topic" }</button>
                </div>
            }
            <section>
                <h3>{ "Configs" }</h3>
                <Configs topic={topic.clone()} configs={props.configs.clone()} />
            </section>
            <section>
                <h3>{ "Partitions" }</h3>
                <table class="table">
                    <thead><tr><th>{ "Partition" }</th><th>{ "Leader" }</th><th>{ "ISR" }</th><th>{ "End" }</th><th>{ "Size" }</th></tr></thead>
                    <tbody>
                        { for topic.partitions.iter().filter(|partition| !topic.internal || partition.log_end > 0).map(|partition| html! {
                            <tr key={partition.index}>
                                <td>{ partition_button(&ui, &topic.name, partition.index) }</td>
                                <td>{ if partition.leader < 0 { "none".into() } else { partition.leader.to_string() } }</td>
                                <td>{ text::list(&partition.replicas.iter().filter(|it| it.is_in_sync).map(|it| it.broker).collect::<Vec<_>>()) }</td>
                                <td>{ text::format_number(partition.log_end) }</td>
                                <td>{ text::size(partition.bytes) }</td>
                            </tr>
                        }) }
                    </tbody>
                </table>
            </section>
            { events::list(&props.events) }
        </Sheet>
    }
}

#[derive(PartialEq, Properties)]
pub struct ConfigsProps {
    pub topic: Rc<Topic>,
    /// `None` while no broker runs. The overrides in `topic` are shown instead.
    pub configs: Option<Rc<Vec<Config>>>,
}

/// The configs of a topic: its overrides, and the defaults on demand.
#[component]
pub fn Configs(props: &ConfigsProps) -> Html {
    let show_defaults = use_state(|| false);
    let toggle = {
        let show_defaults = show_defaults.clone();
        Callback::from(move |_| show_defaults.set(!*show_defaults))
    };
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
            <button class="button plain slim" onclick={toggle} aria-expanded={show_defaults.to_string()} disabled={props.configs.is_none()}>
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
    html! {
        <dl class="facts config-values">
            { for shown.iter().map(|config| html! {
                <key={&*config.name}>
                    <dt class={classes!(config.is_override.then_some("override"))} title={config.documentation.to_string()}><code>{ config.name.clone() }</code></dt>
                    <dd class="mono">{ if config.value.is_empty() { "\u{2013}".into() } else { config.value.clone() } }</dd>
                </>
            }) }
        </dl>
    }
}
