//! Lets a teacher write a lesson or a challenge, check it, and share it as a link.

use std::cell::Cell;
use std::rc::Rc;

use gloo::utils::window;
use shore_lesson::challenge::{ChallengeText, RUNS, StepKind};
use shore_lesson::{Course, Kind};
use shore_page_model::protocol::{ChallengeUpdate, FromWorker, RunUpdate, Solution, Start, StartError};
use shore_page_model::state::{Msg, WorkerState};
use shore_view::message::ErrorText;
use web_sys::HtmlTextAreaElement;
use yew::prelude::*;

use super::SHARED_LESSON_PREFIX;
use super::challenge::use_test_workers;
use crate::ui::browser;
use crate::ui::dialogs::CopyField;
use crate::ui::router::Link;
use crate::ui::site::Route;
use crate::ui::worker_link::WorkerLink;
use shore_page_model::protocol::STORE;

const DRAFT_KEY: &str = "kafka-shore draft";

#[derive(PartialEq, Properties)]
pub struct EditorProps {
    pub course: Rc<Course>,
}

#[derive(Clone, PartialEq)]
enum Check {
    NotDone,
    Running,
    /// A challenge has started, and its reference solution is being tested.
    Testing(Rc<ChallengeText>),
    Passed,
    Failed(ErrorText),
}

#[component]
pub fn Editor(props: &EditorProps) -> Html {
    let text = use_state(|| Rc::<str>::from(browser::load(DRAFT_KEY).as_deref().unwrap_or(&props.course.example)));
    let check = use_state_eq(|| Check::NotDone);
    use_check((*text).clone(), &check);
    let edit = {
        let text = text.setter();
        let check = check.setter();
        move |new: &str| {
            browser::store(DRAFT_KEY, Some(new));
            text.set(new.into());
            check.set(Check::NotDone);
        }
    };
    let is_example = [&*props.course.example, &*props.course.example_challenge].contains(&&**text);
    let has_own_text = !text.trim().is_empty() && !is_example;
    let replace = {
        let edit = edit.clone();
        move |new: &str| {
            if !has_own_text || window().confirm_with_message("Replace your text?") == Ok(true) {
                edit(new);
            }
        }
    };
    let examples = example_buttons(&props.course, replace.clone());
    let open_file = browser::on_file_chosen(move |bytes| replace(&String::from_utf8_lossy(&bytes)));
    let oninput =
        Callback::from(move |event: InputEvent| edit(&event.target_unchecked_into::<HtmlTextAreaElement>().value()));
    let save = {
        let text = (*text).clone();
        Callback::from(move |_| browser::download("lesson.md", text.as_bytes()))
    };
    let run_check = {
        let check = check.setter();
        Callback::from(move |_| check.set(Check::Running))
    };
    let wrong_line = match &*check {
        Check::Failed(reason) => reason.line,
        _ => None,
    };
    let lines = text.split('\n').count();
    let line_number = |line: usize| {
        let is_wrong = wrong_line == Some(line as u32);
        html! { <li class={classes!(is_wrong.then_some("wrong"))}>{ line }</li> }
    };
    let facts = shore_lesson::goal::fact_docs().map(|doc| html! { <li>{ super::markdown::inline(doc) }</li> });
    let route = Route::Lesson { name: format!("{SHARED_LESSON_PREFIX}{}", browser::to_base64(text.as_bytes())) };
    html! {
        <div class="lesson-editor stack">
            <header>
                <div>
                    <h2>{ "Write your own lesson or challenge" }</h2>
                    <p class="muted">
                        { "Change the example, or paste a file. The link contains the whole lesson, so nothing is \
                           uploaded." }
                    </p>
                </div>
            </header>
            <div class="editor-tools stack">
                <div class="group">
                    <button class="button primary" onclick={run_check}>{ "Check" }</button>
                    <label class="button">
                        { "Open a file" }<input class="sr-only" type="file" accept=".md,.txt" onchange={open_file} />
                    </label>
                    <button class="button" onclick={save}>{ "Save as a file" }</button>
                    { examples }
                    if *check == Check::Passed {
                        <Link to={route.clone()} classes="button">{ "Open the lesson" }</Link>
                    }
                </div>
                { check_result(&check, &route) }
            </div>
            <div class="numbered">
                <ol aria-hidden="true">{ for (1..=lines).map(line_number) }</ol>
                <textarea aria-label="Lesson file" wrap="off" spellcheck="false" rows={(lines + 1).to_string()}
                    value={text.to_string()} {oninput} />
            </div>
            <details class="more-settings">
                <summary>{ "What conditions and figures can measure" }</summary>
                <ul class="prose">{ for facts }</ul>
            </details>
        </div>
    }
}

fn example_buttons(course: &Course, replace: impl Fn(&str) + Clone + 'static) -> Html {
    let examples = [("Example lesson", &course.example), ("Example challenge", &course.example_challenge)];
    let button = |(label, example): (&'static str, &String)| {
        let example = example.clone();
        let replace = replace.clone();
        let onclick = Callback::from(move |_| replace(&example));
        html! { <button class="button plain" {onclick}>{ label }</button> }
    };
    examples.into_iter().map(button).collect()
}

fn check_result(check: &Check, route: &Route) -> Html {
    match check {
        Check::NotDone => Html::default(),
        Check::Running => html! { <p class="muted" role="status">{ "Running its cluster" }</p> },
        Check::Testing(_) => html! { <p class="muted" role="status">{ "Testing its solution" }</p> },
        Check::Passed => html! { <CopyField label="Link to your lesson" action="Copy link" text={route.url()} /> },
        Check::Failed(reason) => html! {
            <p class="form-error tinted tone-bad" role="alert">{ "There is a mistake: " }{ reason.text.clone() }</p>
        },
    }
}

/// Starts the lesson in a worker of its own. That also finds the mistakes that only show when its start script runs.
/// For a challenge, tests the reference solution.
#[hook]
fn use_check(file: Rc<str>, check: &UseStateHandle<Check>) {
    let is_running = **check == Check::Running;
    let tested = if let Check::Testing(text) = &**check { Some(text.clone()) } else { None };
    let reference = tested.as_ref().map(|text| match &text.program {
        Some(program) => Solution::Program(program.references[0].clone().into()),
        None => Solution::Reference,
    });
    let check = check.setter();
    use_test_workers(file.clone(), tested.unwrap_or_default(), reference, {
        let check = check.clone();
        let passed_runs = Rc::new(Cell::new(0));
        move |_, update| {
            if let Some(result) = judge_reference(update, &passed_runs) {
                check.set(result);
            }
        }
    });
    use_effect_with(is_running.then_some(file), move |file| {
        let link = file.clone().map(|file| {
            let kind = Kind::of(&file);
            let start = match kind {
                Kind::Incident => Start::Incident { file, seed: 0, saved: None },
                Kind::Lesson | Kind::Challenge => Start::Lesson { file, saved: None },
            };
            let link = WorkerLink::for_cluster(STORE, &start);
            link.start(start, move |message| match message {
                Msg::FromWorker(FromWorker::Opened) if kind == Kind::Lesson => check.set(Check::Passed),
                Msg::FromWorker(FromWorker::IncidentReport(report)) => {
                    let is_firing = report.alerts.iter().any(|alert| alert.firing_since_micros.is_some());
                    check.set(if is_firing {
                        Check::Passed
                    } else {
                        Check::Failed("no alert fires with seed 0.".into())
                    });
                }
                Msg::FromWorker(FromWorker::Challenge(ChallengeUpdate::Began { text, .. })) => {
                    check.set(Check::Testing(text))
                }
                Msg::FromWorker(FromWorker::StartFailed(StartError::Failed { reason })) => {
                    check.set(Check::Failed(reason))
                }
                Msg::FromWorker(FromWorker::Crashed { .. }) | Msg::WorkerState(WorkerState::NotLoaded) => {
                    check.set(Check::Failed("its cluster could not run. Try a smaller start.".into()));
                }
                _ => {}
            });
            link
        });
        move || {
            if let Some(link) = &link {
                link.leave();
            }
        }
    });
}

/// Returns the result of the check, once the updates so far decide it.
fn judge_reference(update: RunUpdate, passed_runs: &Cell<u32>) -> Option<Check> {
    let run = match update {
        RunUpdate::Prepared(_) | RunUpdate::Progress(_) | RunUpdate::Compared(_) => return None,
        RunUpdate::Failed(reason) => return Some(Check::Failed(ErrorText { text: reason, line: None })),
        RunUpdate::Tested(run) => run,
    };
    if let Some(step) = run.steps.iter().find(|step| step.kind == StepKind::BrokenGuarantee) {
        return Some(Check::Failed(format!("the solution fails run {}. {}", run.number, step.text).into()));
    }
    passed_runs.set(passed_runs.get() + 1);
    (passed_runs.get() == RUNS).then_some(Check::Passed)
}
