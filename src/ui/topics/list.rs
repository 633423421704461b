//! The list of topics.

use std::rc::Rc;

use shore_page_model::state::summary::replica::health_summary;
use shore_page_model::state::summary::topics;
use shore_page_model::state::{Dialog, Msg, Selection};
use shore_view::message::{Config, NodeState, Outage, Screen, Topic};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::{use_configs, use_ui};
use crate::ui::router::{Link, use_current_location};
use crate::ui::site::{PageView, Route};

#[derive(PartialEq, Properties)]
pub struct ListProps {
    pub screen: Screen,
    pub show_internal: bool,
}

#[component]
pub fn TopicList(props: &ListProps) -> Html {
    let ui = use_ui();
    let ListProps { screen, show_internal } = props;
    let defaults = use_configs(None, screen.is_ready());
    let toggle = ui.on_send(Msg::ShowInternal(!show_internal));
    let defaults = defaults.as_deref().map_or(&[][..], Vec::as_slice);
    let shown: Vec<_> = screen.topics.iter().filter(|topic| *show_internal || !topic.internal).collect();
    html! {
        <div class="topics">
            <Breadcrumbs />
            <header>
                <h2>{ "Topics" }</h2>
                <label class="group small">
                    <input type="checkbox" checked={*show_internal} onchange={toggle} />{ "Internal topics" }
                </label>
                <button class="button push" onclick={ui.on_open(Dialog::NewTopic)}>{ "New topic" }</button>
            </header>
            if shown.is_empty() {
                <p class="muted">{ screen.outage().map_or("No topics yet", Outage::text) }</p>
            } else {
                <table class="table of-text all-topics">
                    <thead>
                        <tr>
                            <th>{ "Topic" }</th>
                            <th class="number">{ "Partitions" }</th>
                            <th class="number">{ "Records" }</th>
                            <th class="number">{ "Size" }</th>
                            <th>{ "Health" }</th>
                            <th>{ "Retention" }</th>
                            <th>{ "Read by" }</th>
                        </tr>
                    </thead>
                    <tbody>
                        { for shown.into_iter().map(|topic| row(screen, topic, defaults)) }
                    </tbody>
                </table>
            }
        </div>
    }
}

/// Breadcrumbs: from the topics of a lesson or a shared link back to its cluster, and from a topic back to the list.
#[component]
pub fn Breadcrumbs() -> Html {
    let location = use_current_location();
    let is_temporary = location.route != Route::Sandbox;
    let is_topic = location.view != PageView::Topics;
    html! {
        if is_temporary || is_topic {
            <nav class="small group" aria-label="Path">
                if is_temporary {
                    <Link>{ "Cluster" }</Link>
                }
                if is_temporary && is_topic {
                    <span class="muted" aria-hidden="true">{ "/" }</span>
                }
                if is_topic {
                    <Link view={PageView::Topics}>{ "Topics" }</Link>
                }
            </nav>
        }
    }
}

fn row(screen: &Screen, topic: &Rc<Topic>, defaults: &[Config]) -> Html {
    let bytes = topic.partitions.iter().map(|partition| partition.bytes).sum();
    let (health, problems) = health_summary([topic]);
    let is_down = |broker| screen.node(broker).is_some_and(|node| node.state == NodeState::Down);
    let has_dead_replica = topic.partitions.iter().flat_map(|it| &it.replicas).any(|replica| is_down(replica.broker));
    let (health_class, health_text) = match problems.as_str() {
        _ if !screen.has_controller_majority() => ("muted", "unknown: no controller quorum"),
        "" if has_dead_replica => ("muted", "a broker is down, but not yet fenced"),
        "" => (health.slug(), "all in sync"),
        problems => (health.slug(), problems),
    };
    let records = topics::record_count(&topic.partitions);
    html! {
        <tr key={&*topic.name}>
            <td class="name">
                <Link view={PageView::Topic { topic: topic.name.to_string() }}>{ topic.name.clone() }</Link>
            </td>
            <td class="number" data-label="Partitions">{ topic.partitions.len() }</td>
            <td class="number" data-label="Records">{ text::format_number(records) }</td>
            <td class="number" data-label="Size">{ text::size(bytes) }</td>
            <td data-label="Health" class={health_class}>{ health_text }</td>
            <td data-label="Retention">{ topics::retention(topic, defaults).unwrap_or_default() }</td>
            <td data-label="Read by"><ConsumerGroups groups={topics::consumer_groups(screen, &topic.name)} /></td>
        </tr>
    }
}

#[derive(PartialEq, Properties)]
pub struct ConsumerGroupsProps {
    pub groups: Vec<Rc<str>>,
}

/// The groups that read a topic. Each opens in the panel.
#[component]
pub fn ConsumerGroups(props: &ConsumerGroupsProps) -> Html {
    let ui = use_ui();
    if props.groups.is_empty() {
        return html! { <span class="muted">{ "no group" }</span> };
    }
    html! {
        { for props.groups.iter().map(|id| html! {
            <button key={&**id} class="button plain slim" onclick={ui.on_select(Selection::Group { id: id.clone() })}>
                { id.clone() }
            </button>
        }) }
    }
}
