//! A panel starts with a few key figures, and folds the rest.

use shore_base::SmallSort;
use web_sys::Element;
use yew::prelude::*;

use crate::ui::browser;

const MAX_FIGURES: usize = 4;

pub struct KeyFigure {
    label: &'static str,
    value: String,
    is_exception: bool,
}

impl KeyFigure {
    pub fn new(label: &'static str, value: String) -> Self {
        Self { label, value, is_exception: false }
    }

    pub fn warn_if(self, is_exception: bool) -> Self {
        Self { is_exception, ..self }
    }
}

/// Draws the exceptions and then the first other figures. Returns those that have no room as rows of facts.
pub fn key_figures(mut figures: Vec<KeyFigure>) -> (Html, Vec<(&'static str, String)>) {
    figures.small_sort_by_key(|figure| !figure.is_exception);
    let rest = figures.split_off(MAX_FIGURES.min(figures.len()));
    let tile = |figure: KeyFigure| {
        let class = classes!(figure.is_exception.then_some("exception"));
        html! { <div {class}><dt>{ figure.label }</dt><dd>{ figure.value }</dd></div> }
    };
    let tiles = html! { <dl class="key-figures">{ for figures.into_iter().map(tile) }</dl> };
    (tiles, rest.into_iter().map(|figure| (figure.label, figure.value)).collect())
}

/// A group that is closed until the visitor opens it.
pub fn folded(title: &'static str, summary: &str, content: Html) -> Html {
    html! { <Group {title} summary={summary.to_owned()} starts_open=false>{ content }</Group> }
}

/// The most important group of a panel, which is open until the visitor closes it.
pub fn unfolded(title: &'static str, summary: &str, content: Html) -> Html {
    html! { <Group {title} summary={summary.to_owned()} starts_open=true>{ content }</Group> }
}

#[derive(PartialEq, Properties)]
struct GroupProps {
    title: &'static str,
    summary: String,
    starts_open: bool,
    children: Html,
}

/// All groups with the same title stay as the visitor has left one of them.
#[component]
fn Group(props: &GroupProps) -> Html {
    let storage_key = format!("kafka-shore group {}", props.title);
    let starts_open =
        use_memo(storage_key.clone(), |key| browser::load(key).map_or(props.starts_open, |state| state == "open"));
    let ontoggle = move |event: Event| {
        let is_open = event.target_unchecked_into::<Element>().has_attribute("open");
        browser::store(&storage_key, Some(if is_open { "open" } else { "closed" }));
    };
    html! {
        <details key={props.title} class="panel-group" open={*starts_open} {ontoggle}>
            <summary class="group"><h3>{ props.title }</h3><span class="small muted">{ &props.summary }</span></summary>
            <div class="stack">{ props.children.clone() }</div>
        </details>
    }
}
