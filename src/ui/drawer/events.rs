//! The list of events inside the cluster.

use std::rc::Rc;

use shore_view::event::{EventEntry, Subject};
use shore_view::state::Selection;
use shore_view::text;
use yew::prelude::*;

use super::use_row_count;
use crate::ui::context::use_ui;
use crate::ui::panel::event_text;

#[derive(PartialEq, Properties)]
pub struct EventListProps {
    pub events: Vec<Rc<EventEntry>>,
}

#[component]
pub fn EventList(props: &EventListProps) -> Html {
    let scroll = use_node_ref();
    let (rows, onscroll) = use_row_count(&scroll);
    html! {
        <div class="drawer-list" id="drawer-list" ref={scroll} {onscroll} tabindex="0" role="tabpanel" aria-label="Events, newest first">
            <table class="log events">
                <thead>
                    <tr>
                        <th class="col-time">{ "Time" }</th>
                        <th class="col-about">{ "Of" }</th>
                        <th>{ "What happened" }</th>
                    </tr>
                </thead>
                <tbody>{ for props.events.iter().take(rows).map(|event| html! { <EventRow key={event.id} event={event.clone()} /> }) }</tbody>
            </table>
            if props.events.is_empty() {
                <p class="empty-list">{ "No events yet" }</p>
            }
        </div>
    }
}

#[derive(PartialEq, Properties)]
struct EventRowProps {
    event: Rc<EventEntry>,
}

#[component]
fn EventRow(props: &EventRowProps) -> Html {
    let ui = use_ui();
    let event = &props.event;
    let select = ui.on_select(match &event.subject {
        Subject::Node(id, _) => Selection::Node { id: *id },
        Subject::Topic(name) => Selection::Topic { name: name.clone() },
        Subject::Partition(topic, partition) => Selection::Partition { topic: topic.clone(), partition: *partition },
        Subject::Group(id) => Selection::Group { id: id.clone() },
        Subject::Transaction(id) => Selection::Transaction { id: id.clone() },
    });
    html! {
        <tr onclick={select}>
            <td class="mono muted">{ text::clock(event.at_micros) }</td>
            <td>
                <button>
                    <i class={format!("swatch kind-{}", event.subject.slug())}></i>
                    <span class="name">{ event.subject.label() }</span>
                </button>
            </td>
            <td class="event-text">{ event_text(event) }</td>
        </tr>
    }
}
