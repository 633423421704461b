//! The controls beside the drawer's tabs.

use std::rc::Rc;

use shore_view::message::{OutcomeFilter, Query};
use shore_view::state::{EventCategory, Filter, Msg, RANGES, RequestKind, Tab};
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::HeadProps;
use crate::ui::context::Ui;

pub(super) fn of_tab(ui: &Ui, props: &HeadProps) -> Html {
    let filter = &props.filter;
    let chip = |label: &str, swatch: Option<&str>, is_pressed: bool, changed: Filter| {
        let ui = ui.clone();
        html! {
            <button class="chip" aria-pressed={is_pressed.to_string()} onclick={Callback::from(move |_| ui.send(Msg::SetFilter(changed.clone())))}>
                if let Some(swatch) = swatch {
                    <i class={format!("swatch kind-{swatch}")}></i>
                }
                { label.to_owned() }
            </button>
        }
    };
    let freeze = || chip("Freeze", None, filter.is_frozen, Filter { is_frozen: !filter.is_frozen, ..filter.clone() });
    match props.tab {
        Tab::Events | Tab::Requests if ui.guide.is_limited => Html::default(),
        Tab::Records => {
            // The normal state is quiet: a filter appears with its first record.
            let is_shown = |outcome: &OutcomeFilter| {
                *outcome == OutcomeFilter::All || *outcome == filter.outcome || outcome.count(&props.counts) > 0
            };
            let outcome = |outcome: OutcomeFilter| {
                let label = format!("{} {}", outcome.label(), text::format_number(outcome.count(&props.counts)));
                chip(&label, None, outcome == filter.outcome, Filter { outcome, ..filter.clone() })
            };
            html! {
                <>
                    { (!ui.guide.is_limited).then(|| topic_choice(ui, props)) }
                    <div class="group choices">{ for OutcomeFilter::ALL.into_iter().filter(is_shown).map(outcome) }</div>
                    { search(ui, filter, "Key or value", "Find a key or value") }
                    { freeze() }
                </>
            }
        }
        Tab::Events => {
            let category = |category: EventCategory| {
                let is_chosen = filter.category == Some(category);
                let changed = Filter { category: (!is_chosen).then_some(category), ..filter.clone() };
                chip(category.label(), Some(category.slug()), is_chosen, changed)
            };
            html! {
                <>
                    <div class="group choices">{ for EventCategory::ALL.map(category) }</div>
                    { search(ui, filter, "Find", "Find in events") }
                </>
            }
        }
        Tab::Metrics => {
            let link = ui.link.clone();
            let query = filter.metrics_query();
            let save = Callback::from(move |_| {
                link.query(Query::MetricsFile(query.clone()));
            });
            html! {
                <>
                    { topic_choice(ui, props) }
                    { range_choice(ui, filter) }
                    <button class="button slim save" onclick={save}>{ "Save as CSV" }</button>
                </>
            }
        }
        Tab::Requests => html! {
            <>
                <>{ for RequestKind::ALL.map(|kind| chip(kind.label(), Some(kind.slug()), filter.shows(kind), filter.toggled(kind))) }</>
                { chip("Empty fetches and heartbeats", None, filter.shows_routine, Filter { shows_routine: !filter.shows_routine, ..filter.clone() }) }
                { chip("Between nodes", None, filter.shows_node_requests, Filter { shows_node_requests: !filter.shows_node_requests, ..filter.clone() }) }
                { search(ui, filter, "Find", "Find in requests") }
                { freeze() }
            </>
        },
        Tab::Terminal | Tab::Code => Html::default(),
    }
}

fn search(ui: &Ui, filter: &Filter, placeholder: &'static str, label: &'static str) -> Html {
    let ui = ui.clone();
    let old = filter.clone();
    let oninput = Callback::from(move |event: InputEvent| {
        let text = event.target_unchecked_into::<HtmlInputElement>().value().into();
        ui.send(Msg::SetFilter(Filter { text, ..old.clone() }));
    });
    html! { <input type="search" {placeholder} aria-label={label} value={filter.text.to_string()} {oninput} /> }
}

fn range_choice(ui: &Ui, filter: &Filter) -> Html {
    let ui = ui.clone();
    let old = filter.clone();
    let onchange = Callback::from(move |event: Event| {
        let index = event.target_unchecked_into::<HtmlSelectElement>().selected_index();
        let range_seconds = RANGES.get(index as usize).and_then(|(seconds, _)| *seconds);
        ui.send(Msg::SetFilter(Filter { range_seconds, ..old.clone() }));
    });
    html! {
        <select aria-label="Shown period" {onchange}>
            { for RANGES.map(|(seconds, label)| html! {
                <option selected={seconds == filter.range_seconds}>{ label }</option>
            }) }
        </select>
    }
}

fn topic_choice(ui: &Ui, props: &HeadProps) -> Html {
    let ui = ui.clone();
    let old = props.filter.clone();
    let chosen = &props.filter.topic;
    let onchange = Callback::from(move |event: Event| {
        let topic: Rc<str> = event.target_unchecked_into::<HtmlSelectElement>().value().into();
        ui.send(Msg::SetFilter(Filter { topic: Some(topic).filter(|topic| !topic.is_empty()), ..old.clone() }));
    });
    // The ledger remembers the records of a deleted topic.
    let deleted = chosen.iter().filter(|topic| !props.topics.contains(topic));
    html! {
        <select aria-label="Shown topic" {onchange}>
            <option value="" selected={chosen.is_none()}>{ "All topics" }</option>
            <>{ for props.topics.iter().chain(deleted).map(|topic| html! {
                <option key={&**topic} value={topic.to_string()} selected={chosen.as_ref() == Some(topic)}>{ topic.clone() }</option>
            }) }</>
        </select>
    }
}
