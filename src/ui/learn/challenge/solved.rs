//! The end of a challenge: what the solution costs, the explanation, and the reference solution.

use shore_lesson::Course;
use shore_lesson::challenge::{Change, MeasureText, RUNS};
use shore_page_model::state::{ChallengeState, TestState};
use yew::prelude::*;

use super::{changes, with_unit};
use crate::ui::browser;
use crate::ui::elements::table_head;
use crate::ui::learn::column::success_note;
use crate::ui::learn::markdown::{Markdown, inline};
use crate::ui::learn::path;
use crate::ui::router::Link;
use crate::ui::site::Route;

pub fn explanation(state: &ChallengeState) -> Html {
    if let Some(program) = &state.text.program {
        let own_name = state.source.as_ref().map(|file| &file.0);
        let reference = program.references.iter().find(|(name, _)| Some(name) == own_name);
        return html! {
            <>
                { success_note(format!("All {RUNS} runs kept all guarantees")) }
                <div class="prose"><Markdown text={state.text.explanation.clone()} /></div>
                <details class="more-settings">
                    <summary>{ "The reference solution" }</summary>
                    <pre class="reference" tabindex="0">{ reference.map(|(_, source)| source.clone()) }</pre>
                </details>
            </>
        };
    }
    let (Some(own), Some(reference)) = (&state.test, &state.reference) else { return Html::default() };
    let costs = state.text.costs.iter().enumerate().map(|(index, cost)| cost_row(index, cost, own, reference));
    html! {
        <>
            { success_note(format!("All {RUNS} runs kept all guarantees")) }
            if !state.text.costs.is_empty() {
                <table class="table costs">
                    { table_head(&["What it costs, at worst", "Yours", "Reference"]) }
                    <tbody>{ for costs }</tbody>
                </table>
            }
            if let Some(reason) = &reference.error {
                <p class="form-error tinted tone-bad">{ format!("The reference could not be tested: {reason}.") }</p>
            }
            <div class="prose"><Markdown text={state.text.explanation.clone()} /></div>
            <details class="more-settings">
                <summary>{ "The reference solution" }</summary>
                <ul class="changes">
                    { for reference.changes.iter().map(reference_change) }
                </ul>
            </details>
        </>
    }
}

fn reference_change(change: &Change) -> Html {
    html! {
        <li>
            { changes::describe(change) }
            if let Some(listing) = change.listing() {
                <pre class="reference" tabindex="0">{ listing }</pre>
            }
        </li>
    }
}

fn cost_row(index: usize, cost: &MeasureText, own: &TestState, reference: &TestState) -> Html {
    let differs = reference.is_complete() && reference.cost(index) != own.cost(index);
    let value =
        |test: &TestState| test.cost(index).map_or("testing\u{2026}".to_owned(), |value| with_unit(value, cost));
    html! {
        <tr class={classes!(differs.then_some("differs"))}>
            <td>{ inline(&cost.label) }</td><td>{ value(own) }</td><td>{ value(reference) }</td>
        </tr>
    }
}

/// The chapter's next challenge, or else the first lesson of the next chapter.
pub fn next_link(course: &Course, name: &str) -> Html {
    let entries = course.chapters.iter().flat_map(|chapter| chapter.lessons.iter().chain(&chapter.challenges));
    let mut rest = entries.skip_while(|entry| entry.name != name);
    let (to, label) = match (rest.next(), rest.next()) {
        _ if browser::is_embedded() => return Html::default(),
        _ if let Some(link) = path::next_link(course, name) => link,
        (Some(this), Some(next)) => {
            let label = if next.header.chapter == this.header.chapter { "Next challenge" } else { "Next chapter" };
            (Route::Lesson { name: next.name.clone() }, label)
        }
        _ => (Route::Learn, "All lessons"),
    };
    html! { <Link {to} classes="button primary next">{ label }</Link> }
}
