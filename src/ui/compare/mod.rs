//! The Compare view: a scenario with its variants on the left, and their results on the right.

mod chart;
mod plan;
pub mod report;
mod results;
pub mod step;
mod workers;

use std::rc::Rc;

use shore_experiment::compare::{Comparison, LETTERS, RunResult};
use shore_page_model::protocol::{ProjectCommand, Start, ToWorker};
use shore_page_model::state::{App, CompareMsg, CompareState, Dialog, Msg, Question, WorkerState};
use shore_sim::{Action, ClockAction};
use shore_view::message::{Screen, encode};
use wasm_bindgen_futures::spawn_local;
use yew::prelude::*;

use self::plan::Plan;
use self::results::results;
use super::context::{Ui, use_ui};
use super::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct CompareProps {
    pub state: Rc<CompareState>,
}

#[component]
pub fn CompareView(CompareProps { state }: &CompareProps) -> Html {
    let ui = use_ui();
    html! {
        <section class="compare" aria-label="Compare">
            if let Some(comparison) = &state.comparison {
                <Plan state={state.clone()} comparison={comparison.clone()} />
                { results(&ui, state, comparison) }
            } else if let Some(error) = &state.error {
                <p class="form-error tinted tone-bad" role="alert">
                    { format!("This comparison is invalid: {error}.") }
                </p>
            }
        </section>
    }
}

/// Keeps the comparison in step with the stage and with the project's store, and runs its workers.
#[hook]
pub fn use_comparison(ui: &Ui, app: &App, start: &Start) {
    let state = &app.compare;
    workers::use_workers(ui, state);
    let link_script = match start {
        Start::Shared { script, .. } if Comparison::is_in(script) => Some(script.clone()),
        _ => None,
    };
    use_effect_with(link_script, {
        let ui = ui.clone();
        move |script| {
            if let Some(script) = script.clone() {
                ui.send(Msg::Compare(CompareMsg::Present { script, is_link: true }));
            }
        }
    });
    let is_ready = app.worker_state == WorkerState::Running && !app.screen.nodes.is_empty();
    // Leaving Compare resumes the stage. If the visitor returns at once, the screen still shows it as paused.
    let is_resuming = use_mut_ref(|| false);
    *is_resuming.borrow_mut() &= app.screen.clock.paused;
    let was_running = !app.screen.clock.paused || *is_resuming.borrow();
    let has_started = use_mut_ref(|| false);
    *has_started.borrow_mut() |= is_ready;
    // The workers need the cores, and a stage that nobody watches would only fill its disks.
    use_effect_with(app.is_comparing() && *has_started.borrow(), {
        let ui = ui.clone();
        move |&is_shown| {
            let pauses = is_shown && was_running;
            if is_shown {
                spawn_local(follow_stage(ui.clone()));
            }
            if pauses {
                ui.command(Action::Clock(ClockAction::Pause));
            }
            move || {
                if pauses {
                    ui.command(Action::Clock(ClockAction::Resume));
                    is_resuming.replace(true);
                }
            }
        }
    });
    let is_shown = app.is_comparing();
    let kept = (state.comparison.clone(), state.has_own_set_up, is_shown, state.results.runs.len(), is_ready);
    use_effect_with(kept, {
        let ui = ui.clone();
        let state = state.clone();
        move |(.., is_ready)| {
            if let Some(saved) = state.to_saved(is_shown).filter(|_| *is_ready) {
                ui.command(ProjectCommand::KeepComparison(encode(&saved)));
            }
        }
    });
}

async fn follow_stage(ui: Ui) {
    if let Some(scenario) = ui.link.ask_for_scenario(None).await {
        ui.send(Msg::Compare(CompareMsg::FollowStage(scenario)));
    }
}

/// Makes a stored run the scenario. A project has one comparison, so the visitor decides about the work in it.
pub async fn compare_run(ui: Ui, state: Rc<CompareState>, run: u32) {
    let Some(scenario) = ui.link.ask_for_scenario(Some(run)).await else { return };
    let would_lose_work = state.would_lose_work(&scenario);
    let message = Msg::Compare(CompareMsg::TakeRun(scenario));
    if !would_lose_work {
        return ui.send(message);
    }
    let dispatch = ui.dispatch.clone();
    ui.open(Dialog::Confirm(Question {
        title: "Delete the scenario of your comparison?",
        text: "Compare has steps or a set-up that this run lacks. To keep them, duplicate the project first.",
        action: "Delete and replace",
        on_confirm: Rc::new(move || dispatch.dispatch(message.clone())),
    }));
}

/// Shows a run of the results on the stage, at its end or at a point in time.
fn open_run(ui: &Ui, run: &RunResult, shown_micros: Option<u64>) {
    ui.link.send(&ToWorker::OpenRun { recording: run.recording.clone(), shown_micros });
    ui.send(Msg::Compare(CompareMsg::SetOpenRun(Some((run.variant, run.number)))));
}

/// Leads back from a run to the results.
pub fn run_banner(ui: &Ui, state: &CompareState, screen: &Screen) -> Html {
    let Some(((variant, number), played)) = state.open_run.zip(state.played.as_ref()) else { return Html::default() };
    let back = ui.on_click(|ui| {
        ui.link.send(&ToWorker::CloseRun);
        ui.send(Msg::Select(None));
        ui.send(Msg::Compare(CompareMsg::SetOpenRun(None)));
    });
    html! {
        <div class="banner run-banner row">
            <button class="button" onclick={back}>{ icon(icons::CHEVRON_LEFT) }{ "Back to the results" }</button>
            <p class="group">{ letter(variant) }<code>{ played.title(variant) }</code>{ format!("Run {number}") }</p>
            if let Some(end) = screen.tasks.replay_end_micros {
                <progress aria-label="Replay of the run" max={end.to_string()}
                    value={screen.clock.now_micros.to_string()}></progress>
            }
        </div>
    }
}

fn letter(variant: usize) -> Html {
    html! { <b class={format!("variant variant-{variant}")}><span>{ LETTERS[variant] }</span></b> }
}

/// Changes the comparison.
fn edit(ui: &Ui, comparison: &Comparison, change: impl FnOnce(&mut Comparison)) {
    let mut changed = comparison.clone();
    change(&mut changed);
    ui.send(Msg::Compare(CompareMsg::Edit(Rc::new(changed))));
}
