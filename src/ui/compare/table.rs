//! The table of a comparison. Variants are its columns, and the values of a search are its rows.

use shore_experiment::compare::{Cell, Comparison, Entry, Measure, Row, Variant, Verdict};
use shore_page_model::state::CompareEntry;
use yew::prelude::*;

use super::{letter, open_run};
use crate::ui::context::Ui;
use crate::ui::icons::{self, icon};

pub fn table(ui: &Ui, entry: &CompareEntry, played: &Comparison) -> Html {
    let cell = |measure: Measure, it: &Option<Cell>| {
        html! { <td>{ it.as_ref().map(|it| cell(ui, measure, it, entry.can_replay())) }</td> }
    };
    let rows = entry.results.table(played);
    let verdicts = entry.results.verdicts(played);
    let content = if let Some(search) = &played.search {
        let smallest = verdicts.iter().position(Verdict::is_met).filter(|_| entry.results.is_complete(played));
        let row = |(index, (variant, its_verdict)): (usize, (Variant, &Verdict))| {
            html! {
                <tr class={classes!((smallest == Some(index)).then_some("smallest"))}>
                    <th scope="row">{ variant.name }</th>
                    <>{ for rows.iter().map(|column| cell(column.measure, &column.cells[index])) }</>
                    { verdict(its_verdict) }
                </tr>
            }
        };
        html! {
            <>
                <thead><tr>
                    <th scope="col"><code>{ with_breaks(&search.title()) }</code></th>
                    <>{ for rows.iter().map(|column| html! { <th scope="col">{ title(column) }</th> }) }</>
                    <th scope="col">{ "Goals" }</th>
                </tr></thead>
                <tbody>{ for played.played_variants().into_iter().zip(&verdicts).enumerate().map(row) }</tbody>
            </>
        }
    } else {
        let shows_overlaps = entry.results.shows_overlaps(played);
        let row = |row: &Row| {
            html! {
                <tr key={row.measure.id()}>
                    <th scope="row">{ title(row) }</th>
                    <>{ for row.cells.iter().map(|it| cell(row.measure, it)) }</>
                    if shows_overlaps { <td class="small muted">{ row.describe_overlaps() }</td> }
                </tr>
            }
        };
        html! {
            <>
                <thead><tr>
                    <td></td>
                    <>{ for (0..played.variants.len()).map(|index| head(entry, played, index)) }</>
                    if shows_overlaps { <th scope="col" class="overlaps">{ Row::OVERLAPS }</th> }
                </tr></thead>
                <tbody>
                    if !verdicts.is_empty() {
                        <tr>
                            <th scope="row">{ "Goals" }</th>
                            <>{ for verdicts.iter().map(verdict) }</>
                            if shows_overlaps { <td></td> }
                        </tr>
                    }
                    <>{ for rows.iter().map(row) }</>
                </tbody>
            </>
        }
    };
    html! {
        <div class="result-table" tabindex="0" role="group" aria-label="Table of the results">
            <table>{ content }</table>
        </div>
    }
}

fn title(row: &Row) -> Html {
    html! {
        <>
            { row.measure.label() }
            if !row.detail.is_empty() { { " " }<small class="muted">{ &row.detail }</small> }
        </>
    }
}

fn head(entry: &CompareEntry, played: &Comparison, index: usize) -> Html {
    let variant = &played.variants[index];
    let done = entry.results.runs.iter().filter(|run| run.variant == index).count();
    html! {
        <th scope="col">
            { letter(index) }{ " " }
            if !variant.name.is_empty() { <strong>{ &variant.name }</strong> }
            <code>{ with_breaks(variant.describe()) }</code>
            if done < played.runs as usize {
                { " " }<small class="muted">{ format!("{done} of {}", played.runs) }</small>
            }
        </th>
    }
}

/// Lets a long setting break after its punctuation, and not within a word.
fn with_breaks(title: &str) -> Html {
    html! { { for title.split_inclusive(['.', ':', '=', '_']).map(|part| html! { <>{ part }<wbr /></> }) } }
}

fn verdict(verdict: &Verdict) -> Html {
    html! {
        <td class={classes!("goal-verdict", verdict.is_met().then_some("met"))}>
            if verdict.is_met() { { icon(icons::CHECK) } }
            if verdict.finished > 0 { { verdict.describe() } }
        </td>
    }
}

fn cell(ui: &Ui, measure: Measure, cell: &Cell, can_replay: bool) -> Html {
    let button = |Entry { run, .. }: &Entry, text: &str, class: &'static str| {
        let title = can_replay.then(|| format!("Open run {} on the stage", run.number));
        let run = run.clone();
        let onclick = ui.on_click(move |ui| open_run(ui, &run, None));
        html! { <button {class} {title} disabled={!can_replay} {onclick}>{ text }</button> }
    };
    let class = match cell {
        // An ISR of 0 is an outage, not an absence.
        Cell { is_none: true, .. } if !measure.is_better_if_higher() => "median none",
        _ if measure.is_loss() => "median failing",
        _ => "median",
    };
    html! {
        <>
            if cell.misses_goal {
                <span class="missed" role="img" aria-label="Misses its goal" title="Some run misses its goal">
                    { icon(icons::WARNING) }
                </span>
            }
            { button(&cell.median, &cell.median.text, class) }
            if let Some((lowest, highest)) = &cell.range {
                { " " }<small>
                    { button(lowest, lowest.text_before(highest), "") }{ " to " }{ button(highest, &highest.text, "") }
                </small>
            }
        </>
    }
}
