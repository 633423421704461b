//! Keys and values in lists and on cards.

use shore_view::message::RecordText;
use yew::prelude::*;

/// The class that gives an element the colour of a key.
pub fn hue(text: &RecordText) -> Option<String> {
    text.hue.map(|hue| format!("hue-{hue}"))
}

pub fn key(text: &RecordText) -> Html {
    match &text.key {
        Some(key) => html! { <code class={classes!("record-key", hue(text))}>{ key.clone() }</code> },
        None => html! { <i class="muted">{ "no key" }</i> },
    }
}

pub fn value(text: &RecordText) -> Html {
    match &text.value {
        Some(value) => html! { <code>{ value.clone() }</code> },
        None => html! { <i class="muted">{ "null" }</i> },
    }
}

pub fn tooltip(text: &RecordText) -> String {
    format!("{}: {}", text.key.as_deref().unwrap_or("no key"), text.value.as_deref().unwrap_or("null"))
}
