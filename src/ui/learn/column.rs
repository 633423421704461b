//! The column of a lesson: the text of a step, its prediction, its tasks and its hints, and at the end the explanation.

use std::rc::Rc;

use gloo::utils::document_element;
use shore_lesson::{Choice, Course, LessonText, StepText, split_detail};
use shore_page_model::protocol::{Command, LessonProgress, Start};
use shore_page_model::state::{App, Msg, Notes, WorkerState};
use shore_sim::{Action, ClockAction};
use yew::prelude::*;

use super::callouts::use_callouts;
use super::challenge::{ChallengeColumn, cluster_summary};
use super::course::use_course;
use super::incident::IncidentColumn;
use super::markdown::{Markdown, inline};
use super::production::InProduction;
use super::{path, practice, saved};
use crate::ui::browser::{self, reveal_all};
use crate::ui::context::{Ui, use_ui};
use crate::ui::editor;
use crate::ui::elements::on_toggle;
use crate::ui::icons::{self, icon};
use crate::ui::router::Link;
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct ColumnProps {
    pub name: AttrValue,
    pub app: Rc<App>,
    pub start: Start,
}

/// Connects the column with the page. [`Column`] renders less often than the page.
#[component]
pub fn LessonColumn(props: &ColumnProps) -> Html {
    let ui = use_ui();
    let app = &props.app;
    let task = app.current_task();
    use_callouts(app.callouts().to_vec(), app.highlights(), app.shows_current_step());
    use_effect_with((props.name.clone(), app.notes.clone()), |(name, notes)| saved::set_notes(name, notes));
    // A task that only waits has no action that would resume the clock.
    let must_resume = app.progress.is_pausing
        && app.progress.report.failure.is_none()
        && task.is_some_and(|task| task.solution.is_empty());
    use_effect_with(must_resume, move |&must_resume| {
        if must_resume {
            ui.command(Action::Clock(ClockAction::Resume));
        }
    });
    if let (Some(state), Start::Lesson { file, .. }) = (app.challenge.clone(), &props.start) {
        return html! {
            <ChallengeColumn name={props.name.clone()} file={file.clone()} {state} notes={app.notes.clone()}
                has_unapplied_code={app.flow.has_unapplied_code()} is_at_end={app.screen.history.is_at_end}
                edited_topology={app.flow.edited.as_ref().map(|(_, source)| source.clone())}
                cluster_summary={cluster_summary(&app.screen)}
                is_restarting={app.worker_state != WorkerState::Running} />
        };
    }
    if let Some(state) = app.incident.clone().filter(|state| state.report.is_some()) {
        return html! {
            <IncidentColumn name={props.name.clone()} start={props.start.clone()} {state} notes={app.notes.clone()}
                is_paused={app.screen.clock.paused} />
        };
    }
    let (Some(lesson), Some(index)) = (app.lesson.clone(), app.page_index()) else {
        return html! {
            <section class="lesson" aria-label="Lesson">
                <p class="lesson-body muted stack">{ "Starting the cluster" }</p>
            </section>
        };
    };
    html! {
        <Column name={props.name.clone()} start={props.start.clone()} {lesson} {index} progress={app.progress.clone()}
            notes={app.notes.clone()} awaits_prediction={app.awaits_prediction()} />
    }
}

#[derive(PartialEq, Properties)]
struct Props {
    name: AttrValue,
    start: Start,
    lesson: Rc<LessonText>,
    /// The index of the page.
    index: usize,
    progress: Rc<LessonProgress>,
    notes: Rc<Notes>,
    awaits_prediction: bool,
}

#[component]
fn Column(props: &Props) -> Html {
    let ui = use_ui();
    let course = use_course(true).and_then(Result::ok);
    let lesson = &props.lesson;
    let index = props.index;
    let report = &props.progress.report;
    let step = lesson.steps.get(index);
    let heading = use_node_ref();
    let furthest = use_mut_ref(|| index);
    furthest.replace_with(|furthest| index.max(*furthest).min(report.step));
    // On a phone, the column is a sheet that can be folded to its current task.
    let is_folded = use_state_eq(|| false);
    use_effect_with(index, {
        let is_folded = is_folded.setter();
        let heading = heading.clone();
        let name = props.name.clone();
        let is_end = step.is_none();
        let is_turned = props.notes.page > 0;
        move |_| {
            is_folded.set(false);
            if is_turned {
                browser::focus(&heading);
            }
            if is_end && !name.starts_with(super::SHARED_LESSON_PREFIX) {
                saved::add_finished(&[&name]);
            }
        }
    });
    // The tasks appear after the prediction, and must not cover it.
    use_effect_with(props.awaits_prediction, |_| reveal_all(".lesson .prediction:focus-within"));
    let earlier = index.checked_sub(1).and_then(|earlier| {
        Some((lesson.steps[earlier].prediction.as_ref()?, props.notes.predictions.get(&earlier).copied()))
    });
    // A skipped prediction has a number without an answer.
    let is_wrong = |prediction: &Choice, chosen| chosen != prediction.correct && chosen < prediction.answers.len();
    let wrong = earlier.filter(|(prediction, chosen)| chosen.is_some_and(|chosen| is_wrong(prediction, chosen)));
    use_effect_with(wrong.map(|(prediction, _)| prediction.clone()), {
        let name = props.name.clone();
        move |wrong| {
            if let Some(prediction) = wrong.as_ref().filter(|_| !name.starts_with(super::SHARED_LESSON_PREFIX)) {
                practice::record_wrong_prediction(&name, prediction);
            }
        }
    });
    let class = classes!("lesson", is_folded.then_some("folded"));
    html! {
        <section {class} aria-label="Lesson">
            { header(&ui, props, course.as_deref(), &is_folded, heading) }
            <div key={index} class="lesson-body stack" tabindex="0" role="group" aria-label="Text">
                { earlier.map(|(prediction, chosen)| prediction_result(prediction, chosen)) }
                if index < *furthest.borrow() {
                    <p class="hint muted">
                        { "The cluster has moved on since this step. Its figures are from back then." }
                    </p>
                }
                if let Some(step) = step {
                    <div class="prose"><Markdown text={report.pages[index].text.clone()} /></div>
                    { prediction_form(&ui, props, step) }
                } else {
                    { ending(lesson, &report.pages[index].text) }
                }
            </div>
            if let Some(step) = step.filter(|_| !props.awaits_prediction) {
                { tasks(&ui, props, step) }
            }
            <footer>{ buttons(&ui, props, course.as_deref()) }</footer>
        </section>
    }
}

fn ending(lesson: &Rc<LessonText>, outcome: &str) -> Html {
    let (findings, outcome_detail) = split_detail(outcome);
    let (_, advice_detail) = split_detail(&lesson.advice);
    let detail = format!("{outcome_detail}\n\n{advice_detail}");
    html! {
        <>
            <h3>{ "What happened" }</h3>
            <div class="prose findings"><Markdown text={findings.to_owned()} /></div>
            <InProduction lesson={lesson.clone()} />
            if !detail.trim().is_empty() {
                <details class="more-settings" ontoggle={|_| reveal_all(".lesson details[open]")}>
                    <summary>{ "More detail" }</summary>
                    <div><div class="prose"><Markdown text={detail} /></div></div>
                </details>
            }
        </>
    }
}

fn header(ui: &Ui, props: &Props, course: Option<&Course>, is_folded: &UseStateHandle<bool>, heading: NodeRef) -> Html {
    let lesson = &props.lesson;
    let is_shared = lesson.header.chapter.is_empty() || props.name.starts_with(super::SHARED_LESSON_PREFIX);
    let chapter = if is_shared { "A shared lesson" } else { &lesson.header.chapter };
    let path_caption = course.and_then(|course| path::caption(course, &props.name));
    let position = if props.index < lesson.steps.len() {
        format!("Step {} of {}", props.index + 1, lesson.steps.len())
    } else {
        "Lesson complete".to_owned()
    };
    let step_mark = |step: usize| {
        let is_done = step < props.progress.report.step;
        let is_shown = step == props.index;
        html! { <i class={classes!(is_done.then_some("done"), is_shown.then_some("now"))}></i> }
    };

    html! {
        <header>
            <p class="chapter-name">{ path_caption.as_deref().unwrap_or(chapter) }</p>
            <p class="small muted">{ position }</p>
            { start_over_button(start_over(ui, props)) }
            { sheet_toggle(is_folded) }
            <h2 tabindex="-1" ref={heading}>{ &lesson.header.title }</h2>
            <p class="question muted" hidden={props.index == lesson.steps.len()}>{ &lesson.header.question }</p>
            <div class="steps" aria-hidden="true">{ for (0..lesson.steps.len()).map(step_mark) }</div>
        </header>
    }
}

pub(super) fn start_over_button(onclick: Callback<MouseEvent>) -> Html {
    html! { <button class="button plain slim start-over" {onclick}>{ "Start over" }</button> }
}

/// On a phone, this button folds and unfolds the column.
pub(super) fn sheet_toggle(is_folded: &UseStateHandle<bool>) -> Html {
    let is_expanded = !**is_folded;
    let toggle = on_toggle(is_folded);
    html! {
        <button class="button plain slim sheet-toggle" aria-expanded={is_expanded.to_string()} onclick={toggle}>
            { if is_expanded { "Show the cluster" } else { "Show the text" } }
        </button>
    }
}

pub(super) fn success_note(text: String) -> Html {
    html! { <p class="success tinted tone-safe group text-good">{ icon(icons::CHECK) }{ text }</p> }
}

/// A callback that changes the learner's notes.
pub(super) fn on_note<E>(ui: &Ui, notes: &Rc<Notes>, change: impl Fn(&mut Notes) + 'static) -> Callback<E> {
    let ui = ui.clone();
    let notes = notes.clone();
    Callback::from(move |_| {
        let mut notes = Notes::clone(&notes);
        change(&mut notes);
        ui.send(Msg::SetNotes(notes));
    })
}

fn prediction_form(ui: &Ui, props: &Props, step: &StepText) -> Html {
    let Some(prediction) = &step.prediction else { return Html::default() };
    let index = props.index;
    let answer = |(number, text): (usize, &String)| {
        let checked = props.notes.predictions.get(&index) == Some(&number);
        let onchange = on_note(ui, &props.notes, move |notes| {
            notes.predictions.insert(index, number);
        });
        html! {
            <label><input type="radio" name="prediction" {checked} {onchange} /><span>{ inline(text) }</span></label>
        }
    };
    let is_revealed = !props.awaits_prediction && props.progress.report.step > index;
    html! {
        <fieldset class="prediction stack well" disabled={is_revealed}>
            <legend><small>{ "Predict" }</small>{ " " }{ inline(&prediction.question) }</legend>
            <>{ for prediction.answers.iter().enumerate().map(answer) }</>
        </fieldset>
    }
}

fn prediction_result(prediction: &Choice, chosen: Option<usize>) -> Html {
    let is_correct = chosen == Some(prediction.correct);
    let wrong_answer = chosen.filter(|_| !is_correct).and_then(|chosen| prediction.answers.get(chosen));
    let introduction = if is_correct { "As you predicted: " } else { "Result: " };
    html! {
        <div class="prediction result stack well">
            <p class="small muted">{ inline(&prediction.question) }</p>
            if let Some(answer) = wrong_answer {
                <p><small>{ "You predicted: " }</small>{ inline(answer) }</p>
            }
            <p><small>{ introduction }</small><b>{ inline(&prediction.answers[prediction.correct]) }</b></p>
        </div>
    }
}

fn tasks(ui: &Ui, props: &Props, step: &StepText) -> Html {
    let report = &props.progress.report;
    let done = if report.step > props.index { step.tasks.len() } else { report.task };
    let has_open_tasks = done < step.tasks.len();
    let hints = props.notes.hints.get(&props.index).copied().filter(|_| has_open_tasks).unwrap_or(0);
    let status = format!("{done} of {} done", step.tasks.len());
    let solving = if props.progress.is_solving { ", showing the solution" } else { "" };
    html! {
        <div class="tasks stack" tabindex="0" role="group" aria-label="Tasks">
            <h3>{ "Tasks " }<small role="status">{ status }{ solving }</small></h3>
            <ol>
                { for step.tasks.iter().enumerate().map(|(number, task)| html! {
                    <li class={classes!((number < done).then_some("met"), (number == done).then_some("current"))}>
                        if number < done { { icon(icons::CHECK) } } else { <i></i> }
                        <span>
                            { inline(&task.text) }
                            if number < done {
                                <span class="sr-only">{ " Done." }</span>
                            } else if number == done {
                                <small>
                                    { inline(&report.status) }
                                    { task.speed.map(|speed| format!(" (speed {speed}\u{d7})")) }
                                </small>
                            }
                        </span>
                    </li>
                }) }
            </ol>
            if let Some(reason) = report.failure.as_ref().filter(|_| has_open_tasks) {
                <div class="verdict tone-warning tinted" role="alert">
                    <p><b>{ "This task can no longer be done. " }</b>{ inline(reason) }</p>
                    <button class="button" onclick={ui.on_command(Command::ResetStep)}>
                        { "Rewind to the start of this step" }
                    </button>
                </div>
            }
            <div aria-live="polite">
                { for step.hints.iter().take(hints).map(|hint| html! { <p class="hint">{ inline(hint) }</p> }) }
            </div>
        </div>
    }
}

fn buttons(ui: &Ui, props: &Props, course: Option<&Course>) -> Html {
    let index = props.index;
    let notes = &props.notes;
    let turn_to = |page: usize| on_note(ui, notes, move |notes| notes.page = page);
    let turn_back = turn_to(index.saturating_sub(1));
    let back = html! { <button class="button back" disabled={index == 0} onclick={turn_back}>{ "Back" }</button> };
    let Some(step) = props.lesson.steps.get(index) else {
        return html! {
            <>
                { back }
                { course.map(|course| next_link(course, &props.name)) }
            </>
        };
    };
    let is_done = props.progress.report.step > index;
    let has_hint = notes.hints.get(&index).copied().unwrap_or(0) < step.hints.len();
    let show_hint = on_note(ui, notes, move |notes| *notes.hints.entry(index).or_default() += 1);
    let solve = ui.on_command(Command::ShowSolution);
    let reset = ui.on_command(Command::ResetStep);
    // The solution rewinds the step, so a clicker must not choose it while the cluster only needs time.
    let only_waits = step.tasks.get(props.progress.report.task).is_some_and(|task| task.solution.is_empty());
    let needs_solution = !only_waits && !props.progress.is_solving;
    let solve_class = classes!("button", "plain", needs_solution.then_some("forward"));
    let no_answer = step.prediction.as_ref().map_or(0, |prediction| prediction.answers.len());
    let skip_prediction = on_note(ui, notes, move |notes| {
        notes.predictions.insert(index, no_answer);
    });
    let can_continue = is_done && !props.awaits_prediction;
    let next_class = classes!("button", "next", can_continue.then_some("primary"));
    html! {
        <>
            { back }
            if props.awaits_prediction {
                // The question may be below the visible part of the text.
                <button class="button plain" onclick={|_| focus_prediction()}>{ "Predict first" }</button>
                <button class="button forward only-in-present" onclick={skip_prediction}>{ "Skip" }</button>
            } else if !is_done {
                // A disabled button would lose the focus.
                <button class="button plain" aria-disabled={(!has_hint).to_string()}
                    onclick={has_hint.then_some(show_hint)}>{ "Hint" }</button>
                <button class={solve_class} title="Rewinds this step, and plays its solution" onclick={solve}>
                    { "Show me" }
                </button>
                <button class="button plain" title="Rewinds to the start of this step" onclick={reset}>
                    { "Reset" }
                </button>
            }
            <button key="next" class={next_class} disabled={!can_continue} onclick={turn_to(index + 1)}>
                { "Next" }
            </button>
        </>
    }
}

fn focus_prediction() {
    for answer in browser::query_all(&document_element(), ".lesson .prediction input").iter().rev() {
        let _ = answer.focus();
    }
}

fn start_over(ui: &Ui, props: &Props) -> Callback<MouseEvent> {
    let question = ["Start over?", "This discards your answers and your code in this lesson.", "Start over"];
    let name = props.name.clone();
    let start = props.start.clone();
    let restart = Callback::from({
        let ui = ui.clone();
        move |()| {
            let Start::Lesson { file, .. } = &start else { return };
            saved::set_run(&name, None);
            editor::reset_programs(&name);
            ui.send(Msg::SetNotes(Notes::default()));
            ui.link.restart(Start::Lesson { file: file.clone(), saved: None });
        }
    });
    ui.on_confirmed(question, restart)
}

/// The next lesson of the path or of the chapter, or else the chapter's review.
fn next_link(course: &Course, name: &str) -> Html {
    let found = course.chapters.iter().find_map(|chapter| {
        let index = chapter.lessons.iter().position(|entry| entry.name == name)?;
        Some((chapter.id, chapter.lessons.get(index + 1)))
    });
    let (to, label) = match found {
        _ if browser::is_embedded() => return Html::default(),
        _ if let Some(link) = path::next_link(course, name) => link,
        Some((_, Some(next))) => (Route::Lesson { name: next.name.clone() }, "Next lesson"),
        Some((chapter, None)) => (Route::Review { chapter }, "Chapter review"),
        None => (Route::Learn, "All lessons"),
    };
    html! { <Link {to} classes="button primary next">{ label }</Link> }
}
