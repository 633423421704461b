//! The scenario and its variants, and the button that starts the runs.

use std::rc::Rc;

use shore_experiment::compare::{Comparison, Cost, LETTERS, RUN_COUNTS, completions};
use shore_experiment::scenario::{PRODUCERS_START, SetUp, clock};
use shore_page_model::state::{CompareMsg, CompareState, Dialog, Msg, StepChoice};
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::workers::worker_count;
use super::{edit, letter};
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct PlanProps {
    pub state: Rc<CompareState>,
    pub comparison: Rc<Comparison>,
}

#[component]
pub fn Plan(PlanProps { state, comparison }: &PlanProps) -> Html {
    let ui = use_ui();
    let checked = use_memo(comparison.clone(), |comparison| {
        let error_of = |variant| comparison.scenario_of(variant).err().map(String::from);
        (comparison.check(), (0..comparison.variants.len()).map(error_of).collect::<Vec<_>>())
    });
    let started_at = use_memo(state.attempt, |_| browser::now_millis());
    let (costs, errors) = &*checked;
    let add_variant = on_edit(&ui, comparison, |comparison| comparison.variants.push(String::new()));
    let stage_label = if state.has_own_set_up { "Follow the stage" } else { "Edit on the stage" };
    let problem = costs.as_ref().err().filter(|_| errors.iter().all(Option::is_none));
    html! {
        <section class="plan card" aria-label="Scenario">
            <div>
                <h2>{ "Scenario" }</h2>
                <header>
                    <h3>{ "Set-up" }</h3>
                    <button class="button plain slim" onclick={ui.on_send(Msg::Compare(CompareMsg::EditOnStage))}>
                        { stage_label }
                    </button>
                </header>
                if state.has_own_set_up {
                    <p class="small muted">{ "It is from a run or a link. Changes on the stage do not reach it." }</p>
                }
                { set_up(&comparison.scenario.set_up) }
                <header><h3>{ "Faults and load" }</h3></header>
                { steps(&ui, comparison) }
                { add_button("Add a step", ui.on_open(Dialog::Step(StepChoice::New))) }
                <header><h3>{ "Variants" }</h3><span class="small muted">{ "what differs" }</span></header>
                <ol class="variants stack">
                    { for errors.iter().enumerate().map(|(index, error)| variant(&ui, comparison, index, error)) }
                </ol>
                if comparison.variants.len() < LETTERS.len() { { add_button("Add a variant", add_variant) } }
            </div>
            <footer>
                if state.attempt.is_some() {
                    { progress(&ui, state, comparison, costs.as_deref().unwrap_or_default(), *started_at) }
                } else {
                    if let Some(problem) = problem {
                        <p class="small" role="status">{ sentence(&problem.to_string()) }</p>
                    }
                    { start_controls(&ui, state, comparison, costs.as_deref().ok()) }
                }
            </footer>
        </section>
    }
}

/// A large set-up is folded, so that the steps and the variants stay in sight.
fn set_up(set_up: &SetUp) -> Html {
    const MAX_OPEN_PARTS: usize = 6;
    let parts = set_up.describe();
    let item = |(name, about): &(String, String)| html! { <li><span>{ name }</span><p>{ about }</p></li> };
    let list = html! { <ul class="parts set-up">{ for parts.iter().map(item) }</ul> };
    if parts.len() <= MAX_OPEN_PARTS {
        return list;
    }
    let has_two_clusters = set_up.second_cluster().is_some();
    let counts = [
        if has_two_clusters { "2 clusters".to_owned() } else { text::count(set_up.brokers, "broker") },
        text::count(set_up.topics().count(), "topic"),
        text::count(set_up.groups().len(), "group"),
    ];
    html! { <details><summary>{ counts.join(", ") }</summary>{ list }</details> }
}

fn on_edit(ui: &Ui, comparison: &Rc<Comparison>, change: impl Fn(&mut Comparison) + 'static) -> Callback<MouseEvent> {
    let comparison = comparison.clone();
    ui.on_click(move |ui| edit(ui, &comparison, &change))
}

fn add_button(label: &'static str, onclick: Callback<MouseEvent>) -> Html {
    html! { <button class="button plain slim add" {onclick}>{ icon(icons::PLUS) }{ label }</button> }
}

fn tool(path: &'static str, label: String, onclick: Callback<MouseEvent>) -> Html {
    html! {
        <button class="button plain slim icon" aria-label={label.clone()} title={label} {onclick}>
            { icon(path) }
        </button>
    }
}

fn steps(ui: &Ui, comparison: &Rc<Comparison>) -> Html {
    let step = |(index, (at, about)): (usize, (String, String))| {
        let remove = on_edit(ui, comparison, move |comparison| {
            comparison.scenario.steps.remove(index);
        });
        html! {
            <li>
                <time>{ &at }</time><p>{ about }</p>
                { tool(icons::EDIT, format!("Edit the step at {at}"), ui.on_open(Dialog::Step(StepChoice::At(index)))) }
                { tool(icons::CLOSE, format!("Remove the step at {at}"), remove) }
            </li>
        }
    };
    html! {
        <ol class="parts">
            <li class="muted"><time>{ clock(PRODUCERS_START) }</time><p>{ "The producers start" }</p></li>
            <>{ for comparison.scenario.describe_steps().into_iter().enumerate().map(step) }</>
            <li>
                <time>{ clock(comparison.scenario.end) }</time><p>{ "End" }</p>
                { tool(icons::EDIT, "Edit the end".to_owned(), ui.on_open(Dialog::Step(StepChoice::End))) }
            </li>
        </ol>
    }
}

fn variant(ui: &Ui, comparison: &Rc<Comparison>, index: usize, error: &Option<String>) -> Html {
    let text = &comparison.variants[index];
    let oninput = {
        let ui = ui.clone();
        let comparison = comparison.clone();
        move |event: InputEvent| {
            let text = event.target_unchecked_into::<HtmlInputElement>().value();
            edit(&ui, &comparison, |comparison| comparison.variants[index] = text);
        }
    };
    let remove = on_edit(ui, comparison, move |comparison| {
        comparison.variants.remove(index);
    });
    let list = format!("settings-{index}");
    let completions = completions(text);
    // While a name is being typed, the list says more than an error.
    let class = classes!("small", "failing", (!completions.is_empty()).then_some("after-typing"));
    html! {
        <li>
            { letter(index) }
            <input type="text" class="mono" aria-label={format!("Variant {}", LETTERS[index])} placeholder="as set up"
                autocomplete="off" spellcheck="false" maxlength="400" list={list.clone()}
                value={text.clone()} {oninput} />
            <datalist id={list}>{ for completions.into_iter().map(|value| html! { <option {value} /> }) }</datalist>
            if comparison.variants.len() > 2 {
                { tool(icons::CLOSE, format!("Remove variant {}", LETTERS[index]), remove) }
            }
            if let Some(error) = error { <p {class} role="status">{ error }</p> }
        </li>
    }
}

fn start_controls(ui: &Ui, state: &CompareState, comparison: &Rc<Comparison>, costs: Option<&[Cost]>) -> Html {
    let onchange = {
        let ui = ui.clone();
        let comparison = comparison.clone();
        move |event: Event| {
            let runs = event.target_unchecked_into::<HtmlSelectElement>().value().parse();
            edit(&ui, &comparison, |comparison| comparison.runs = runs.unwrap_or(comparison.runs));
        }
    };
    let choice = |runs: u32| {
        let label = format!("{} each", text::count(runs, "run"));
        html! { <option value={runs.to_string()} selected={runs == comparison.runs}>{ label }</option> }
    };
    let start = ui.on_send(Msg::Compare(CompareMsg::Start));
    let duration = costs.map(|costs| format!("about {}", time(estimate(comparison, costs))));
    html! {
        <div class="group">
            <select aria-label="Runs of each variant" {onchange}>{ for RUN_COUNTS.map(choice) }</select>
            <span class="small muted">{ duration }</span>
            <button class="button primary" disabled={costs.is_none()} onclick={start}>
                if state.results.runs.is_empty() { { icon(icons::PLAY) }{ "Run" } } else { { "Run again" } }
            </button>
        </div>
    }
}

/// The estimate follows the real speed once a little has been played.
fn progress(ui: &Ui, state: &CompareState, comparison: &Comparison, costs: &[Cost], started_at: f64) -> Html {
    const MIN_MEASURED: f64 = 0.1;
    let total = comparison.schedule().len();
    let done = (f64::from(state.played_seconds) / (total as f64 * comparison.scenario.end.as_secs_f64())).min(1.0);
    let whole =
        if done < MIN_MEASURED { estimate(comparison, costs) } else { (browser::now_millis() - started_at) / done };
    html! {
        <>
            <div class="group">
                <p>
                    <b>{ format!("{} of {total} runs", state.results.runs.len()) }</b>
                    <small class="muted">{ format!("About {} left", time(whole * (1.0 - done))) }</small>
                </p>
                <button class="button" onclick={ui.on_send(Msg::Compare(CompareMsg::Stop))}>{ "Stop" }</button>
            </div>
            <progress aria-label="Runs" value={done.to_string()}></progress>
        </>
    }
}

/// In milliseconds.
fn estimate(comparison: &Comparison, costs: &[Cost]) -> f64 {
    let mean = costs.iter().map(|cost| cost.millis as f64).sum::<f64>() / costs.len().max(1) as f64;
    mean * comparison.schedule().len().div_ceil(worker_count(comparison, costs)) as f64
}

fn time(millis: f64) -> String {
    match (millis / 1_000.0).ceil().max(1.0) as u64 {
        seconds @ ..10 => format!("{seconds} s"),
        seconds @ ..90 => format!("{} s", seconds.next_multiple_of(5)),
        seconds => format!("{} min", seconds.div_ceil(60)),
    }
}

/// Turns the text of an error into a sentence.
pub fn sentence(error: &str) -> String {
    let mut characters = error.chars();
    characters.next().into_iter().flat_map(char::to_uppercase).chain(characters).chain(['.']).collect()
}
