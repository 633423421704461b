//! The list of events inside the cluster, with their causes.

use std::rc::Rc;

use shore_page_model::state::{EventCategory, Msg, Selection};
use shore_view::message::{Cause, EventEntry, EventType, OutcomeFilter, Subject};
use yew::prelude::*;

use super::use_row_count;
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::live::clock::time_text;
use crate::ui::panel::event_text;

#[derive(PartialEq, Properties)]
pub struct EventListProps {
    pub events: Vec<Rc<EventEntry>>,
    /// There are events, even if the filter shows none of them.
    pub has_events: bool,
    /// The event that a cause has linked to.
    pub linked: Option<u64>,
}

#[component]
pub fn EventList(props: &EventListProps) -> Html {
    let scroll = use_node_ref();
    let (rows, onscroll) = use_row_count(&scroll);
    let linked = props.events.iter().position(|event| Some(event.id) == props.linked);
    let rows = rows.max(linked.map_or(0, |index| index + 1));
    let empty_text = if props.has_events { "No events match the filter" } else { "No events yet" };
    html! {
        <div class="drawer-list" id="drawer-list" ref={scroll} {onscroll} tabindex="0" role="tabpanel"
            aria-label="Events, newest first">
            <table class="log events">
                <thead>
                    <tr>
                        <th class="col-time">{ "Time" }</th>
                        <th class="col-about">{ "Subject" }</th>
                        <th>{ "What happened" }</th>
                        <th class="wide">{ "Because" }</th>
                    </tr>
                </thead>
                <tbody>
                    { for props.events.iter().take(rows).map(|event| html! {
                        <EventRow key={event.id} event={event.clone()} is_linked={props.linked == Some(event.id)} />
                    }) }
                </tbody>
            </table>
            if props.events.is_empty() {
                <p class="empty-list">{ empty_text }</p>
            }
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct EventRowProps {
    event: Rc<EventEntry>,
    is_linked: bool,
}

#[component]
fn EventRow(props: &EventRowProps) -> Html {
    let ui = use_ui();
    let event = &props.event;
    let button = use_node_ref();
    use_effect_with(props.is_linked, {
        let button = button.clone();
        // The focus also scrolls the row into view.
        move |&is_linked| {
            if is_linked {
                browser::focus(&button);
            }
        }
    });
    let selection = match &event.subject {
        Subject::Node(id, _) => Some(Selection::Node { id: *id }),
        // `Msg::Select` finds the member if the client is a consumer.
        Subject::Client(name) => Some(Selection::Producer { name: name.clone() }),
        Subject::Topic(name) => Some(Selection::Topic { name: name.clone() }),
        Subject::Partition(topic, partition) => {
            Some(Selection::Partition { topic: topic.clone(), partition: *partition })
        }
        Subject::Group(id) => Some(Selection::Group { id: id.clone() }),
        Subject::Transaction(id) => Some(Selection::Transaction { id: id.clone() }),
        Subject::Zone(..) | Subject::Cluster(_) | Subject::Page => None,
    };
    let is_loss = matches!(event.kind, EventType::RecordsLost { .. });
    let outcome = match event.kind {
        EventType::RecordsLost { .. } => Some(OutcomeFilter::Lost),
        EventType::HandledTwice { .. } => Some(OutcomeFilter::HandledTwice),
        _ => None,
    };
    let topic = selection.as_ref().and_then(Selection::topic).cloned();
    let show_records = outcome.map(|outcome| Msg::ShowRecords { outcome, topic });
    let class = classes!(is_loss.then_some("loss"), props.is_linked.then_some("selected"));
    html! {
        <tr {class} onclick={selection.map(|selection| ui.on_select(selection))}>
            <td class="mono muted">{ time_text(event.at_micros) }</td>
            <td>
                <button ref={button}>
                    <i class={format!("swatch kind-{}", EventCategory::of(event).slug())}></i>
                    <span class="name">{ event.subject.label() }</span>
                </button>
            </td>
            <td class="event-text">
                { event_text(event) }
                if let Some(show_records) = show_records {
                    { " " }{ link(&ui, "Show the records", show_records) }
                }
                <span class="cause narrow-only">{ event.cause.as_ref().map(|cause| because(&ui, cause)) }</span>
            </td>
            <td class="event-text cause wide">{ event.cause.as_ref().map(|cause| because(&ui, cause)) }</td>
        </tr>
    }
}

fn because(ui: &Ui, cause: &Cause) -> Html {
    html! {
        <>
            { cause.text.clone() }
            if let Some((label, event)) = &cause.link {
                { link(ui, label, Msg::ShowEvent(*event)) }{ "." }
            }
        </>
    }
}

fn link(ui: &Ui, label: &str, message: Msg) -> Html {
    let ui = ui.clone();
    let onclick = Callback::from(move |event: MouseEvent| {
        // A click on the row would select its subject.
        event.stop_propagation();
        ui.send(message.clone());
    });
    html! { <button class="inline-link" {onclick}>{ label.to_owned() }</button> }
}
