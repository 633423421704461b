//! The list that chooses among many topics, and the clients of the topics that are not drawn.

use std::rc::Rc;

use shore_base::SmallSort;
use shore_page_model::state::summary::replica::health_summary;
use shore_page_model::state::{Msg, Selection, shared_prefix};
use shore_view::message::{Group, GroupLag, Producer, Screen};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};
use crate::ui::icons::{self, icon};
use crate::ui::live;

pub fn topic_list(screen: &Screen, selected: &Rc<str>, pinned: &[Rc<str>]) -> Html {
    let listed = screen.topics.iter().filter(|topic| !topic.internal);
    let topics = listed.map(|topic| ListedTopic {
        name: topic.name.clone(),
        problems: health_summary([topic]).1,
        is_selected: topic.name == *selected,
        is_pinned: pinned.contains(&topic.name),
    });
    html! { <TopicList topics={topics.collect::<Vec<_>>()} /> }
}

#[derive(PartialEq)]
struct ListedTopic {
    name: Rc<str>,
    problems: String,
    is_selected: bool,
    is_pinned: bool,
}

#[derive(PartialEq, Properties)]
struct ListProps {
    topics: Vec<ListedTopic>,
}

#[component]
fn TopicList(ListProps { topics }: &ListProps) -> Html {
    let ui = use_ui();
    let filter = use_state_eq(String::new);
    let names: Vec<&str> = topics.iter().map(|topic| &*topic.name).collect();
    let matching = topics.iter().filter(|topic| topic.name.to_lowercase().contains(&*filter));
    let mut rows: Vec<_> = matching.map(|topic| (shared_prefix(&topic.name, &names), topic)).collect();
    rows.small_sort_by_key(|(prefix, _)| *prefix);
    let oninput = move |event: InputEvent| {
        filter.set(event.target_unchecked_into::<HtmlInputElement>().value().trim().to_lowercase());
    };
    let group = |rows: &[(&str, &ListedTopic)]| {
        let (prefix, _) = rows[0];
        html! {
            <key={prefix}>
                if !prefix.is_empty() { <h3>{ prefix }</h3> }
                <ul>{ for rows.iter().map(|(_, topic)| row(&ui, topic, prefix)) }</ul>
            </>
        }
    };
    html! {
        <section class="topic-list card" aria-label="Topics on the stage">
            <h2 class="group apart small">{ "Topics " }<span class="muted">{ topics.len() }</span></h2>
            <input type="search" placeholder="Filter" aria-label="Filter topics" {oninput} />
            <div>{ for rows.chunk_by(|(one, _), (other, _)| one == other).map(group) }</div>
            if rows.is_empty() { <p class="small muted">{ "No topic has this name" }</p> }
        </section>
    }
}

fn row(ui: &Ui, topic: &ListedTopic, prefix: &str) -> Html {
    let name = &topic.name;
    html! {
        <li key={&**name}>
            <button class="name option" aria-label={format!("Show {name}")} aria-pressed={topic.is_selected.to_string()}
                onclick={ui.on_send(Msg::ShowTopic(name.clone()))}>
                { live::name(&name[prefix.len()..]) }
            </button>
            if !topic.problems.is_empty() {
                <i class="dot busy" role="img" title={format!("Partitions: {}", topic.problems)}></i>
            }
            <button class="button plain slim icon pin" aria-label={format!("Pin {name}")}
                title="Keeps up to three topics on the stage (P)" aria-pressed={topic.is_pinned.to_string()}
                onclick={ui.on_send(Msg::TogglePin(name.clone()))}>
                { icon(icons::PIN) }
            </button>
        </li>
    }
}

pub fn other_producers(ui: &Ui, producers: &[Rc<Producer>]) -> Html {
    let card = |producer: &Rc<Producer>| {
        let topics = describe_topics(&producer.topics);
        let summary = producer.last_error.as_deref().unwrap_or(&topics);
        other_client(ui, &producer.name, summary, Selection::Producer { name: producer.name.clone() })
    };
    other_clients(producers.iter().map(card).collect())
}

pub fn other_groups(ui: &Ui, screen: &Screen, groups: &[Rc<Group>]) -> Html {
    let card = |group: &Rc<Group>| {
        let topics = describe_topics(&group.topics());
        let summary = text::join_non_empty([&topics, &screen.lag(group).map(GroupLag::text).unwrap_or_default()]);
        other_client(ui, &group.id, &summary, Selection::Group { id: group.id.clone() })
    };
    other_clients(groups.iter().map(card).collect())
}

fn describe_topics(topics: &[Rc<str>]) -> String {
    match topics {
        [] => String::new(),
        [topic] => topic.to_string(),
        topics => text::count(topics.len(), "topic"),
    }
}

/// A real service has dozens of them, and its overview lists them.
fn other_clients(cards: Vec<Html>) -> Html {
    html! {
        if !cards.is_empty() && !live::source().has_real_load() {
            <div class="other-clients tiles"><h3>{ "On other topics" }</h3><>{ for cards }</></div>
        }
    }
}

/// It has no anchor, so no requests fly from it.
fn other_client(ui: &Ui, name: &str, summary: &str, selection: Selection) -> Html {
    let onclick = ui.on_select(selection);
    html! { <button key={name} class="card" {onclick}><b>{ name }</b><span>{ summary }</span></button> }
}
