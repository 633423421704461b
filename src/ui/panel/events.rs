//! The events of the selected node, topic, partition, group or transaction.

use std::rc::Rc;

use shore_page_model::state::App;
use shore_view::message::{EventEntry, Subject};
use yew::prelude::*;

use super::summary::folded;
use crate::ui::live::clock::{time_in_seconds, time_text};

const MAX_EVENTS: usize = 40;

/// The latest events of one subject, newest first.
pub fn latest(app: &App, subject: &Subject) -> Vec<Rc<EventEntry>> {
    app.events_for(subject).take(MAX_EVENTS).cloned().collect()
}

pub fn list(events: &[Rc<EventEntry>]) -> Html {
    if events.is_empty() {
        return Html::default();
    }
    let content = html! {
        <ol class="event-list stack" tabindex="0" aria-label="Events">
            { for events.iter().map(|event| html! {
                <li key={event.id}>
                    <time class="mono small muted">{ time_text(event.at_micros) }</time>
                    <p class="wraps">{ event_text(event) }</p>
                </li>
            }) }
        </ol>
    };
    folded("Events", &format!("last at {}", time_in_seconds(events[0].at_micros)), content)
}

pub fn event_text(event: &EventEntry) -> Html {
    let text = event.text.clone();
    match &event.transition {
        Some((from, to)) if from == to => html! { <><b>{ to.clone() }</b>{ ": " }{ text }</> },
        Some((from, to)) => {
            let separator = if text.is_empty() { "" } else { ": " };
            html! { <><b>{ from.clone() }{ " \u{2192} " }{ to.clone() }</b>{ separator }{ text }</> }
        }
        None => html! { { text } },
    }
}
