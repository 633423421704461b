//! The grid of a test's runs, the report of one run, and the banner of its replay.

use std::rc::Rc;

use gloo::utils::document_element;
use shore_lesson::challenge::{ProgramLineKind, RUNS, RunReport, RunStep, StepKind};
use shore_page_model::protocol::{Command, ToWorker};
use shore_page_model::state::{ChallengeMsg, ChallengeState, Msg, TestState};
use shore_view::message::Screen;
use shore_view::text;
use yew::prelude::*;

use super::Verdict;
use crate::ui::browser;
use crate::ui::context::Ui;
use crate::ui::elements::tabindex;
use crate::ui::icons::{self, icon};
use crate::ui::learn::markdown::inline;

/// As in `challenge.css`.
const COLUMNS: isize = 10;

pub fn results(ui: &Ui, state: &ChallengeState, test: &TestState) -> Html {
    let finished = test.runs.len();
    let failed = test.failed_runs().count();
    let status = if test.is_complete() {
        format!("{} passed, {failed} failed", finished - failed)
    } else if test.is_running() {
        format!("{finished} of {RUNS} finished")
    } else {
        format!("stopped after {finished} of {RUNS}")
    };
    html! {
        <>
            <div class="runs">
                <h3>{ "Runs " }<small role="status" aria-busy={test.is_running().to_string()}>{ status }</small></h3>
                <div role="toolbar" aria-label="Runs">{ for (1..=RUNS).map(|number| cell(ui, state, number)) }</div>
            </div>
            if let Some(reason) = &test.error {
                <p class="form-error tinted tone-bad" role="alert">
                    { format!("The test could not finish: {reason}.") }
                </p>
            }
            { state.run(state.selected_run).map(|run| report(ui, run, state.open_run == Some(run.number))) }
        </>
    }
}

fn cell(ui: &Ui, state: &ChallengeState, number: u32) -> Html {
    let run = state.run(Some(number));
    let verdict = run.map_or(Verdict::Pending, |run| Verdict::failed_if(run.broken_count() > 0));
    let open = run.map(|run| on_open(ui, Some(run))).unwrap_or_default();
    let onkeydown = Callback::from(move |event: KeyboardEvent| {
        let distance = match event.key().as_str() {
            "ArrowLeft" => -1,
            "ArrowRight" => 1,
            "ArrowUp" => -COLUMNS,
            "ArrowDown" => COLUMNS,
            "Enter" => {
                // On a phone, the focus moves to another button, which this key must not press.
                event.prevent_default();
                return open.emit(());
            }
            _ => return,
        };
        event.prevent_default();
        let cells = browser::query_all(&document_element(), ".runs button");
        if let Some(next) = (number as usize - 1).checked_add_signed(distance).and_then(|index| cells.get(index)) {
            let _ = next.focus();
            next.click();
        }
    });
    let is_selected = state.selected_run == Some(number);
    let is_tab_stop = state.selected_run.unwrap_or(1) == number;
    let onclick = ui.on_send(Msg::Challenge(ChallengeMsg::SelectRun(number)));
    html! {
        <button class={verdict.name()} aria-label={format!("Run {number}, {}", verdict.name())}
            aria-pressed={is_selected.to_string()} tabindex={tabindex(is_tab_stop)} {onclick} {onkeydown}>
            { number }{ verdict.icon() }
        </button>
    }
}

fn report(ui: &Ui, run: &Rc<RunReport>, is_open: bool) -> Html {
    let summary = match run.broken_count() {
        0 => "kept all guarantees".to_owned(),
        count => format!("broke {}", text::count(count, "guarantee")),
    };
    // The verdict comes first, because a long timeline would push it out of view.
    let (mut verdicts, timeline): (Vec<_>, Vec<_>) =
        run.steps.iter().partition(|it| it.kind == StepKind::BrokenGuarantee);
    // One mistake can break two guarantees in the same way.
    verdicts.dedup();
    let toggle = on_open(ui, (!is_open).then_some(run));
    html! {
        <div class="run-report stack well" role="group" aria-label="Report">
            <h3>{ format!("Run {} ", run.number) }<small>{ summary }</small></h3>
            if run.steps.is_empty() {
                <p class="muted">{ "This run had no faults." }</p>
            }
            <ol>{ for verdicts.iter().map(|it| step(ui, it, is_open)) }</ol>
            <button class="button" hidden={run.recording.is_empty()} onclick={toggle}>
                { if is_open { "Close this run" } else { "Open this run" } }
            </button>
            <ol>{ for timeline.iter().map(|it| step(ui, it, is_open)) }</ol>
        </div>
    }
}

pub fn step(ui: &Ui, step: &RunStep, is_open: bool) -> Html {
    let time = text::clock_in_tenths(step.at_micros);
    let dot = match step.kind {
        StepKind::Fault => "dot busy",
        StepKind::Note => "dot",
        StepKind::BrokenGuarantee => "dot dot-error",
    };
    let seek = ui.on_command(Command::GoTo { micros: step.at_micros });
    html! {
        <li class={classes!((step.kind == StepKind::BrokenGuarantee).then_some("broken"))}>
            if is_open {
                <button class="inline-link" title="Go to this time" onclick={seek}>{ time }</button>
            } else {
                <time>{ time }</time>
            }
            <i class={dot}></i>
            <span>{ inline(&step.text) }</span>
        </li>
    }
}

/// Says that the stage shows a replay, and leads to the other failed runs.
pub fn replay_banner(ui: &Ui, state: &ChallengeState, screen: &Screen) -> Html {
    let (Some(number), Some(test)) = (state.open_run, &state.test) else { return Html::default() };
    let previous = test.failed_runs().filter(|run| run.number < number).last();
    let next = test.failed_runs().find(|run| run.number > number);
    let position = test.failed_runs().position(|run| run.number == number);
    let position = position.map(|index| format!("Failed run {} of {}", index + 1, test.failed_runs().count()));
    let arrow = |label: &'static str, path, run: Option<&Rc<RunReport>>| {
        html! {
            <button class="button slim icon" aria-label={label} disabled={run.is_none()} onclick={on_open(ui, run)}>
                { icon(path) }
            </button>
        }
    };
    html! {
        <section class="banner run-banner row" aria-label="Replay" onkeydown={close_on_escape(ui, state)}>
            <button class="button slim" onclick={on_open(ui, None)}>{ "Back to my set-up" }</button>
            <p role="status">
                <b>{ format!("Replay of run {number}") }</b>
                { screen.tasks.replay_end_micros.map(|_| " is loading") }
            </p>
            <div class="group small">
                { position }
                { arrow("Previous failed run", icons::CHEVRON_LEFT, previous) }
                { arrow("Next failed run", icons::CHEVRON_RIGHT, next) }
            </div>
        </section>
    }
}

/// Shows a run on the stage, or with `None` the learner's set-up.
pub fn on_open<E>(ui: &Ui, run: Option<&Rc<RunReport>>) -> Callback<E> {
    let ui = ui.clone();
    let run = run.cloned();
    Callback::from(move |_| {
        let open = run.as_ref().map(|run| ToWorker::OpenRun { recording: run.recording.clone(), shown_micros: None });
        ui.link.send(&open.unwrap_or(ToWorker::CloseRun));
        let mut lines = run.iter().flat_map(|run| &run.lines);
        if let Some(problem) = lines.find(|line| line.kind == ProgramLineKind::Problem) {
            ui.command(Command::GoTo { micros: problem.at_micros });
        }
        ui.send(Msg::Select(None));
        ui.send(Msg::Challenge(ChallengeMsg::SetOpenRun(run.as_ref().map(|run| run.number))));
    })
}

pub fn close_on_escape(ui: &Ui, state: &ChallengeState) -> Callback<KeyboardEvent> {
    let close = state.open_run.map(|_| on_open(ui, None)).unwrap_or_default();
    Callback::from(move |event: KeyboardEvent| {
        if event.key() == "Escape" {
            close.emit(());
        }
    })
}
