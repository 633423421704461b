//! The controls beside the drawer's tabs.

use std::rc::Rc;

use shore_experiment::report::Report;
use shore_page_model::state::{Dialog, EventCategory, Filter, Msg, RANGES, RequestKind, Tab};
use shore_view::message::{OutcomeFilter, Query};
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::HeadProps;
use crate::ui::compare::report::{copy_markdown, metrics_report, save_picture};
use crate::ui::context::Ui;
use crate::ui::elements::{filter_field, name_option, slim_button};
use crate::ui::icons::{self, icon};
use crate::ui::live::source;

pub(super) fn of_tab(ui: &Ui, props: &HeadProps) -> Html {
    match props.tab {
        Tab::Requests if let Some((title, _)) = &props.filter.evidence => {
            let onclick = ui.on_send(Msg::SetFilter(Filter { evidence: None, ..props.filter.clone() }));
            html! {
                <>
                    <button class="chip evidence-chip" aria-pressed="true" title="Show all requests" {onclick}>
                        { title.clone() }{ icon(icons::CLOSE) }
                    </button>
                    { freeze_chip(ui, &props.filter) }
                </>
            }
        }
        Tab::Advice => {
            html! { <span class="small muted">{ "Covers up to 5 minutes, and begins again at a restart" }</span> }
        }
        Tab::Events if ui.guide.is_limited => Html::default(),
        Tab::Requests if ui.guide.is_limited || props.filter.diagram_client.is_some() => {
            html! { <>{ view_choice(ui, props) }{ freeze_chip(ui, &props.filter) }</> }
        }
        Tab::Records => record_filters(ui, props),
        Tab::Events => event_filters(ui, &props.filter),
        Tab::Metrics if props.has_zones && props.filter.shows_zone_traffic => metric_views(ui, &props.filter),
        Tab::Metrics if props.has_runs => html! { <>{ metric_filters(ui, props) }{ report_buttons(ui, props) }</> },
        Tab::Metrics => metric_filters(ui, props),
        Tab::Requests => html! { <>{ view_choice(ui, props) }{ request_filters(ui, &props.filter) }</> },
        Tab::Terminal | Tab::Runs => Html::default(),
    }
}

fn report_buttons(ui: &Ui, props: &HeadProps) -> Html {
    let on_report = |export: fn(&Ui, &Report)| {
        let query = props.filter.metrics_query();
        let compare = props.compare.clone();
        ui.on_click(move |ui| {
            let ui = ui.clone();
            let query = query.clone();
            let compare = compare.clone();
            wasm_bindgen_futures::spawn_local(async move {
                match metrics_report(&ui, query, &compare).await {
                    Some(report) => export(&ui, &report),
                    None => ui.notify("No cluster is running.", true),
                }
            });
        })
    };
    html! {
        <div class="group push">
            { slim_button("Copy as Markdown", on_report(|ui, report| copy_markdown(ui, report, None))) }
            { slim_button("Save a picture", on_report(|_, report| save_picture(report))) }
        </div>
    }
}

fn record_filters(ui: &Ui, props: &HeadProps) -> Html {
    let filter = &props.filter;
    // To keep the bar short, a filter appears only if a record matches it or the visitor has chosen it.
    let is_shown = |outcome: &OutcomeFilter| {
        *outcome == OutcomeFilter::All || *outcome == filter.outcome || outcome.count(&props.counts) > 0
    };
    let outcome_chip = |outcome: OutcomeFilter| {
        let mut label = format!("{} {}", outcome.label(), text::format_number(outcome.count(&props.counts)));
        if outcome == OutcomeFilter::All && ui.guide.counts_since_reload {
            label += " since the reload";
        }
        chip(ui, &label, None, outcome == filter.outcome, Filter { outcome, ..filter.clone() })
    };
    html! {
        <>
            { (!ui.guide.is_limited).then(|| topic_choice(ui, props)) }
            <div class="group choices">{ for OutcomeFilter::ALL.into_iter().filter(is_shown).map(outcome_chip) }</div>
            { search(ui, filter, "Filter records") }
            { freeze_chip(ui, filter) }
            if !ui.guide.is_limited && source().sends_records() {
                { slim_button("Send a record", ui.on_open(Dialog::Send { topic: filter.topic.clone() })) }
            }
        </>
    }
}

fn event_filters(ui: &Ui, filter: &Filter) -> Html {
    let category = |category: EventCategory| {
        let is_chosen = filter.category == Some(category);
        let changed = Filter { category: (!is_chosen).then_some(category), ..filter.clone() };
        chip(ui, category.label(), Some(category.slug()), is_chosen, changed)
    };
    html! {
        <>
            <div class="group choices">{ for EventCategory::ALL.map(category) }</div>
            { search(ui, filter, "Filter events") }
        </>
    }
}

fn metric_filters(ui: &Ui, props: &HeadProps) -> Html {
    let filter = &props.filter;
    let link = ui.link.clone();
    let query = filter.metrics_query();
    let save = Callback::from(move |_| {
        link.query(Query::MetricsFile(query.clone()));
    });
    html! {
        <>
            if props.has_zones { { metric_views(ui, filter) } }
            { topic_choice(ui, props) }
            { range_choice(ui, filter) }
            <button class="button slim save" onclick={save}>{ "Save as CSV" }</button>
        </>
    }
}

fn metric_views(ui: &Ui, filter: &Filter) -> Html {
    let view = |label, shows_zone_traffic| {
        let is_shown = filter.shows_zone_traffic == shows_zone_traffic;
        chip(ui, label, None, is_shown, Filter { shows_zone_traffic, ..filter.clone() })
    };
    html! { <div class="group choices">{ view("Over time", false) }{ view("Between zones", true) }</div> }
}

fn request_filters(ui: &Ui, filter: &Filter) -> Html {
    let kind_chip =
        |kind: RequestKind| chip(ui, kind.label(), Some(kind.slug()), filter.shows(kind), filter.toggled(kind));
    let routine_toggled = Filter { shows_routine: !filter.shows_routine, ..filter.clone() };
    let nodes_toggled = Filter { shows_node_requests: !filter.shows_node_requests, ..filter.clone() };
    html! {
        <>
            <>{ for RequestKind::ALL.map(kind_chip) }</>
            { chip(ui, "Empty fetches and heartbeats", None, filter.shows_routine, routine_toggled) }
            { chip(ui, "Between nodes", None, filter.shows_node_requests, nodes_toggled) }
            { search(ui, filter, "Filter requests") }
            { freeze_chip(ui, filter) }
        </>
    }
}

fn freeze_chip(ui: &Ui, filter: &Filter) -> Html {
    chip(ui, "Freeze", None, filter.is_frozen, Filter { is_frozen: !filter.is_frozen, ..filter.clone() })
}

/// A toggle button. A click replaces the filter with `changed`.
fn chip(ui: &Ui, label: &str, swatch: Option<&str>, is_pressed: bool, changed: Filter) -> Html {
    html! {
        <button class="chip" aria-pressed={is_pressed.to_string()} onclick={ui.on_send(Msg::SetFilter(changed))}>
            if let Some(swatch) = swatch {
                <i class={format!("swatch kind-{swatch}")}></i>
            }
            { label.to_owned() }
        </button>
    }
}

fn search(ui: &Ui, filter: &Filter, label: &'static str) -> Html {
    let ui = ui.clone();
    let old = filter.clone();
    let oninput = Callback::from(move |event: InputEvent| {
        let text = event.target_unchecked_into::<HtmlInputElement>().value().into();
        ui.send(Msg::SetFilter(Filter { text, ..old.clone() }));
    });
    filter_field(label, &filter.text, oninput)
}

fn view_choice(ui: &Ui, props: &HeadProps) -> Html {
    let ui = ui.clone();
    let old = props.filter.clone();
    let chosen = props.filter.diagram_client.as_ref();
    let onchange = Callback::from(move |event: Event| {
        let client: Rc<str> = event.target_unchecked_into::<HtmlSelectElement>().value().into();
        let diagram_client = Some(client).filter(|client| !client.is_empty());
        ui.send(Msg::SetFilter(Filter { diagram_client, is_frozen: false, ..old.clone() }));
    });
    html! {
        <select class="request-view" aria-label="List or sequence diagram" {onchange}>
            <option value="" selected={chosen.is_none()}>{ "List" }</option>
            <optgroup label="Sequence diagram of">
                { for props.clients.iter().map(|client| name_option(client, chosen == Some(client))) }
            </optgroup>
        </select>
    }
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
    let topics = props.topics.iter().chain(deleted);
    html! {
        <select aria-label="Shown topic" {onchange}>
            <option value="" selected={chosen.is_none()}>{ "All topics" }</option>
            <>{ for topics.map(|topic| name_option(topic, chosen.as_ref() == Some(topic))) }</>
        </select>
    }
}
