//! The table and the charts of a comparison.

use std::rc::Rc;

use shore_experiment::compare::{Cell, Comparison, Figure, Measure, Row};
use shore_experiment::report::MODEL;
use shore_page_model::state::{CompareMsg, CompareState, Dialog, Msg};
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::chart::ResultChart;
use super::plan::sentence;
use super::{letter, open_run, report};
use crate::ui::context::Ui;
use crate::ui::drawer::pricing_fields;
use crate::ui::icons::{self, icon};
use crate::ui::projects;

pub fn results(ui: &Ui, state: &Rc<CompareState>, edited: &Rc<Comparison>) -> Html {
    let played = state.played.as_ref().filter(|_| !state.results.runs.is_empty() || state.attempt.is_some());
    let is_outdated = state.is_outdated();
    let caption = match played {
        Some(_) if is_outdated => "From before your last change".to_owned(),
        Some(played) => state.results.caption(played),
        None => String::new(),
    };
    let mut notes = played.unwrap_or(edited).notes();
    let cost_note = state.results.cost_note(edited.pricing);
    let has_costs = cost_note.is_some();
    notes.extend(cost_note);
    html! {
        <section class={classes!("compare-results", "card", is_outdated.then_some("outdated"))} aria-label="Results">
            <header>
                <h2>{ "Results" }</h2>
                <span class="muted" role="status">{ caption }</span>
                { export_buttons(ui, state, played.filter(|_| state.attempt.is_none())) }
            </header>
            if let Some(error) = &state.error {
                <p class="form-error tinted tone-bad" role="alert">{ sentence(error) }</p>
            }
            if state.is_from_other_version {
                <p class="banner row">
                    { "This link is from another version of kafka-shore, so the results can differ." }
                </p>
            }
            if let Some(played) = played {
                { table(ui, state, played) }
                <div class="compare-pricing">{ has_costs.then(|| pricing_fields(ui, edited.pricing)) }</div>
                <div class="result-charts">{ for (0..2).map(|slot| chart(ui, state, played, slot)) }</div>
            } else {
                <p class="empty-list">
                    { "Enter what differs in each variant, such as " }<code>{ "acks=1" }</code>{ " and " }
                    <code>{ "acks=all" }</code>{ ", and press Run. All variants get the same faults and seeds." }
                </p>
            }
            <footer>{ icon(icons::INFO) }<p>{ MODEL }{ " " }{ notes.join(" ") }</p></footer>
        </section>
    }
}

fn export_buttons(ui: &Ui, state: &Rc<CompareState>, played: Option<&Rc<Comparison>>) -> Html {
    let on_export = |export: fn(&Ui, &shore_experiment::report::Report, Option<&str>)| {
        let state = state.clone();
        let played = played.cloned();
        ui.on_click(move |ui| {
            let Some(played) = &played else { return };
            let report = state.results.report(played, &projects::title(), state.shown_charts());
            export(ui, &report, Some(&report::route_of(played).url()));
        })
    };
    let disabled = played.is_none();
    html! {
        <div class="group">
            <button class="button slim" {disabled} onclick={on_export(report::copy_markdown)}>
                { icon(icons::COPY) }{ "Copy as Markdown" }
            </button>
            <button class="button slim" {disabled} onclick={on_export(|_, report, _| report::save_picture(report))}>
                { icon(icons::PICTURE) }{ "Save a picture" }
            </button>
            <button class="button slim" {disabled} aria-label="Share the comparison"
                onclick={ui.on_open(Dialog::ShareComparison)}>
                { icon(icons::SHARE) }{ "Share" }
            </button>
        </div>
    }
}

fn table(ui: &Ui, state: &CompareState, played: &Comparison) -> Html {
    let variants = played.variants.len();
    let head = |variant: usize| {
        let done = state.results.runs.iter().filter(|run| run.variant == variant).count();
        html! {
            <th scope="col">
                <p class="group">
                    { letter(variant) }<code>{ with_breaks(played.title(variant)) }</code>
                    if done < played.runs as usize {
                        <small class="muted">{ format!("{done} of {}", played.runs) }</small>
                    }
                </p>
            </th>
        }
    };
    let row = |Row { measure, cells }: Row| {
        html! {
            <tr key={measure.label()}>
                <th scope="row">{ measure.label() }</th>
                <>{ for cells.into_iter().map(|it| html! { <td>{ it.map(|it| cell(ui, measure, it)) }</td> }) }</>
            </tr>
        }
    };
    html! {
        <div class="result-table" tabindex="0" role="group" aria-label="Table of the results">
            <table class={format!("of-{variants}")}>
                <thead><tr><td></td><>{ for (0..variants).map(head) }</></tr></thead>
                <tbody>{ for state.results.table(variants, played.pricing).into_iter().map(row) }</tbody>
            </table>
        </div>
    }
}

/// Lets a long setting break after its punctuation, and not within a number.
fn with_breaks(title: &str) -> Html {
    html! { { for title.split_inclusive(['.', ':', '=']).map(|part| html! { <>{ part }<wbr /></> }) } }
}

fn cell(ui: &Ui, measure: Measure, Cell { median, range }: Cell) -> Html {
    let button = |Figure { text, run, .. }: Figure, class: &'static str| {
        let title = format!("Open run {} on the stage", run.number);
        html! { <button {class} {title} onclick={ui.on_click(move |ui| open_run(ui, &run, None))}>{ text }</button> }
    };
    let class = match measure {
        _ if median.is_none => "median none",
        Measure::Lost | Measure::LostUnacknowledged | Measure::DeletedUnread => "median failing",
        _ => "median",
    };
    html! {
        <>
            { button(median, class) }
            if let Some((lowest, highest)) = range {
                { " " }<small>{ button(lowest, "") }{ " to " }{ button(highest, "") }</small>
            }
        </>
    }
}

fn chart(ui: &Ui, state: &CompareState, played: &Comparison, slot: usize) -> Html {
    let charts = state.shown_charts();
    let Some(plot) = state.results.plot(played, charts[slot]) else { return Html::default() };
    let onchange = {
        let ui = ui.clone();
        move |event: Event| {
            let mut charts = charts;
            charts[slot] = event.target_unchecked_into::<HtmlSelectElement>().value().parse().unwrap_or(0);
            ui.send(Msg::Compare(CompareMsg::ChooseCharts(charts)));
        }
    };
    let choice = |(index, title): (usize, &str)| {
        html! { <option value={index.to_string()} selected={index == charts[slot]}>{ title }</option> }
    };
    let runs: Vec<_> = state.results.runs_of_lines(played, charts[slot]).cloned().collect();
    html! {
        <figure key={format!("{slot} {}", charts[slot])}>
            <figcaption>
                <select aria-label={["Left chart", "Right chart"][slot]} {onchange}>
                    { for state.results.chart_titles().into_iter().enumerate().map(choice) }
                </select>
                <small class="muted">{ &plot.subtitle }</small>
            </figcaption>
            <ResultChart plot={Rc::new(plot.clone())} {runs} />
        </figure>
    }
}
