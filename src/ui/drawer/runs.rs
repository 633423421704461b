//! The Runs tab: all runs of the project, with their faults and their outcomes.

use std::rc::Rc;

use js_sys::Date;
use shore_base::Duration;
use shore_experiment::project::RunSummary;
use shore_experiment::scenario::clock;
use shore_page_model::protocol::{ProjectCommand, ProjectDetails, RunChoice};
use shore_page_model::state::summary::outcomes;
use shore_page_model::state::{Dialog, RefreshKey};
use wasm_bindgen_futures::spawn_local;
use yew::prelude::*;

use crate::ui::compare::compare_run;
use crate::ui::context::{Ui, use_ui};
use crate::ui::projects::day_of;

#[derive(PartialEq, Properties)]
pub struct RunsProps {
    /// The number of the run on the stage. `None` while that is a run of a comparison.
    pub current: Option<u32>,
    pub refresh: (RefreshKey, bool),
}

#[component]
pub fn RunList(props: &RunsProps) -> Html {
    let ui = use_ui();
    let runs = use_state_eq(Rc::<[RunSummary]>::default);
    use_effect_with(props.refresh, {
        let link = ui.link.clone();
        let runs = runs.setter();
        move |_| {
            spawn_local(async move {
                if let Some(ProjectDetails::Runs(all)) = link.ask_project(ProjectCommand::ListRuns).await {
                    runs.set(all);
                }
            });
        }
    });
    if props.current.is_none() {
        return html! { <p class="drawer-list muted" id="drawer-list">{ "Go back to the results first." }</p> };
    }
    html! {
        <div class="drawer-list" id="drawer-list" tabindex="0" role="tabpanel" aria-label="Runs, newest first">
            <table class="log run-list">
                <thead>
                    <tr>
                        <th class="col-run">{ "Run" }</th>
                        <th class="col-started wide">{ "Started" }</th>
                        <th class="col-run wide">{ "Length" }</th>
                        <th class="col-changed wide">{ "Changed" }</th>
                        <th class="wide">{ "Faults and load" }</th>
                        <th>{ "Outcome" }</th>
                        <th class="col-actions"><span class="sr-only">{ "Actions" }</span></th>
                    </tr>
                </thead>
                <tbody>{ for runs.iter().map(|run| row(&ui, run, props)) }</tbody>
            </table>
        </div>
    }
}

fn row(ui: &Ui, run: &RunSummary, props: &RunsProps) -> Html {
    let number = run.number;
    let is_current = props.current == Some(number);
    let started = if is_current { "On the stage".to_owned() } else { start_time(run.started_millis) };
    let button = |label: &'static str, onclick: Callback<MouseEvent>| {
        let name = format!("{label}: run {number}");
        html! { <button class="button plain slim" aria-label={name} {onclick}>{ label }</button> }
    };
    let share = ui.on_open(if is_current { Dialog::Share } else { Dialog::ShareRun(number) });
    let compare = ui.on_click(move |ui| spawn_local(compare_run(ui.clone(), number)));
    let step = |(index, (at, about)): (usize, &(String, String))| {
        html! { <>{ (index > 0).then_some(", ") }<code class="muted">{ at }</code>{ " " }{ about }</> }
    };
    let outcome = |(index, (text, tone)): (usize, (String, outcomes::Tone))| {
        html! { <>{ (index > 0).then_some(", ") }<span class={tone.slug()}>{ text }</span></> }
    };
    html! {
        <tr key={number} class={classes!(is_current.then_some("selected"))}>
            <td><b>{ format!("Run {number}") }</b></td>
            <td class="wide">{ started }</td>
            <td class="mono wide">{ clock(Duration::from_secs(run.length_micros / 1_000_000)) }</td>
            <td class="mono wide">{ run.changes.join(", ") }</td>
            <td class="wide">
                <>{ for run.steps.iter().enumerate().map(step) }</>
                if run.steps.is_empty() { <span class="muted">{ "None" }</span> }
            </td>
            <td>
                <>{ for outcomes::describe_run(&run.outcome).into_iter().enumerate().map(outcome) }</>
                if let Some(obstacle) = run.obstacle { <p class="small muted">{ obstacle.explain(number) }</p> }
            </td>
            <td class="number">
                if run.obstacle.is_some() {
                    { button("Run again", ui.on_command(ProjectCommand::Begin(RunChoice::Again(number)))) }
                } else if !is_current {
                    { button("Open", ui.on_command(ProjectCommand::Begin(RunChoice::Stored(number)))) }
                }
                { button("Share", share) }
                { button("Compare", compare) }
            </td>
        </tr>
    }
}

/// Such as "Today, 14:09", in the visitor's time zone.
fn start_time(millis: i64) -> String {
    let date = Date::new(&(millis as f64).into());
    let mut day = day_of(millis as f64);
    day[..1].make_ascii_uppercase();
    format!("{day}, {:02}:{:02}", date.get_hours(), date.get_minutes())
}
