//! The large figure of a lesson, which takes the place of the brokers.

mod assignment;
mod client_schemas;
mod rebalances;
mod segments;
mod sequence;

use shore_lesson::{Control, Figure};
use shore_page_model::state::{App, Selection};
use shore_view::message::Group;
use yew::prelude::*;

pub use self::assignment::assignment_table;
use self::segments::Segments;
pub use self::sequence::sequence_diagram;
use super::context::Ui;
use super::schemas::bytes::Formats;
use super::schemas::schemas;
use super::security::security;
use super::stage::client_cards;

const REFRESH_MILLIS: u64 = 200;

pub fn figure(ui: &Ui, app: &App, figure: &Figure) -> Html {
    let drawing = match figure {
        Figure::Flow(_) => return Html::default(),
        Figure::Schemas => client_schemas::figure(ui, &app.screen),
        Figure::Rebalances => rebalances::timelines(&app.screen, &ui.guide),
        Figure::Assignment(group) => assignment::figure(&app.screen, group),
        Figure::Sequence(filter) => sequence_diagram(app, filter.clone(), false),
        Figure::Subject(name) => schemas(app, Some(name.clone())),
        // The cards have the errors of the clients, and open their panels.
        Figure::Security(part) => {
            return html! {
                <div class="security-figure stack">
                    { security(app, Some(*part)) }
                    { client_cards(&app.screen, &app.selection) }
                </div>
            };
        }
        Figure::Bytes(topic) => html! {
            <Formats key={&**topic} topic={topic.clone()} refresh={app.refresh_key(REFRESH_MILLIS)} />
        },
        Figure::Segments(topic) => html! {
            <Segments key={&**topic} topic={topic.clone()} refresh={app.refresh_key(REFRESH_MILLIS)} />
        },
    };
    let errors = app.screen.producers.iter().filter_map(|producer| {
        let text = format!("{}: {}", producer.name, producer.last_error.as_ref()?);
        Some(html! { <p class="error">{ text }</p> })
    });
    html! {
        <>
            <div class="figure-bar row">{ for item_buttons(ui, app) }</div>
            <div class="large-figure card">{ drawing }<>{ for errors }</></div>
        </>
    }
}

/// Each button opens a panel, and has the anchor that its item has on the stage.
fn item_buttons(ui: &Ui, app: &App) -> Vec<Html> {
    let screen = &app.screen;
    let mut items = Vec::new();
    let draws_producers = app.figure() == Some(&Figure::Schemas);
    for name in screen.producers.iter().filter(|it| !it.topic.is_empty() && !draws_producers).map(|it| it.name.clone())
    {
        items.push((format!("Producer {name}"), format!("client:{name}"), Selection::Producer { name }));
    }
    let has_button = |name: &str| match app.figure() {
        Some(Figure::Sequence(filter)) => filter.senders.iter().any(|sender| sender == name),
        _ => false,
    };
    for group in screen.groups.iter().filter(|_| ui.guide.shows(Control::Handling)) {
        for name in group.members.iter().map(|member| member.name().clone()).filter(|name| has_button(name)) {
            let selection = Selection::Member { group: group.id.clone(), name: name.clone() };
            items.push((format!("Consumer {name}"), format!("client:{name}"), selection));
        }
        items.push((group_label(group), format!("group:{}", group.id), Selection::Group { id: group.id.clone() }));
    }
    if matches!(app.figure(), Some(Figure::Segments(_))) {
        for name in screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.name.clone()) {
            items.push((format!("Topic {name}"), format!("topic:{name}"), Selection::Topic { name }));
        }
    }
    for id in screen.brokers().filter(|_| ui.guide.shows(Control::Power)).map(|broker| broker.id) {
        items.push((format!("Broker {id}"), format!("broker:{id}"), Selection::Node { id }));
    }
    if ui.guide.shows(Control::Controllers) {
        items.push(("Controllers".to_owned(), "control:controllers".to_owned(), Selection::Quorum));
    }
    let button = |(label, anchor, selection): (String, String, Selection)| {
        html! { <button class="button slim" data-anchor={anchor} onclick={ui.on_select(selection)}>{ label }</button> }
    };
    items.into_iter().map(button).collect()
}

/// The name of a group with its counts of duplicated and reordered records, because the figure hides its card.
fn group_label(group: &Group) -> String {
    let counts = [(group.handled_twice, "handled twice"), (group.out_of_order, "out of order")];
    let exceptions = counts.into_iter().filter(|(count, _)| *count > 0);
    let suffix: String = exceptions.map(|(count, label)| format!(", {count} {label}")).collect();
    format!("Group {}{suffix}", group.id)
}
