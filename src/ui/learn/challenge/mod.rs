//! The column of a challenge: its guarantees, the results of its test, and the explanation once it is solved.

mod changes;
mod exception;
mod phone;
mod runs;
mod solved;
mod system;
mod workers;

use std::rc::Rc;

use gloo::utils::document_element;
use shore_lesson::Course;
use shore_lesson::challenge::{MeasureText, RUNS};
use shore_page_model::state::{ChallengeMsg, ChallengeState, Msg, Notes, TestState};
use shore_view::text;
use yew::prelude::*;

pub use self::phone::{cluster_summary, pane_tabs};
pub use self::runs::{replay_banner, step};
pub use self::system::{replayed_output, system_card};
pub use self::workers::use_test_workers;
use super::column::{on_note, start_over_button};
use super::course::use_course;
use super::incident::split_seed;
use super::markdown::{Markdown, inline};
use super::{SHARED_LESSON_PREFIX, path, practice, saved};
use crate::ui::browser::{self, reveal_all};

use crate::ui::context::{Ui, use_ui};
use crate::ui::icons::{self, icon};

#[derive(PartialEq, Properties)]
pub struct Props {
    pub name: AttrValue,
    pub file: Rc<str>,
    pub state: Rc<ChallengeState>,
    pub notes: Rc<Notes>,
    /// Disables testing while the cluster restarts.
    pub is_restarting: bool,
    pub has_unapplied_code: bool,
    pub edited_topology: Option<Rc<str>>,
    /// False after a rewind.
    pub is_at_end: bool,
    pub cluster_summary: Html,
}

#[component]
pub fn ChallengeColumn(props: &Props) -> Html {
    let ui = use_ui();
    let course = use_course(true).and_then(Result::ok);
    let state = &props.state;
    let header = &state.text.header;
    let is_shared = props.name.starts_with(SHARED_LESSON_PREFIX);
    use_test_workers(props.file.clone(), state.text.clone(), state.solution_under_test(), {
        let ui = ui.clone();
        move |solution, update| ui.send(Msg::Challenge(ChallengeMsg::Tested(solution, update)))
    });
    // An edit ends a replay, because the replay shows another program.
    use_effect_with((state.source.clone(), props.edited_topology.clone()), {
        let close_run = state.open_run.map(|_| runs::on_open(&ui, None)).unwrap_or_default();
        move |_| close_run.emit(())
    });
    let is_replay = state.open_run.is_some();
    use_effect_with(state.pane, move |_| keep_focus_visible(is_replay));
    let was_solved = use_memo(props.name.clone(), |name| saved::finished().contains(&name.to_string()));
    let has_passed = state.test.as_ref().is_some_and(TestState::has_passed);
    let has_used_hints = shown_hints(props) > 0;
    use_effect_with((has_passed && !is_shared).then(|| props.name.clone()), move |solved| {
        if let Some(name) = solved {
            saved::add_finished(&[split_seed(name).0]);
            practice::record_solved_challenge(name, has_used_hints);
        }
    });
    let is_testing = state.test.as_ref().is_some_and(TestState::is_running);
    use_effect_with(is_testing, |_| {
        reveal_all(".challenge .run-report > .button");
        reveal_all(".challenge .runs");
        reveal_all(".challenge .exception");
    });
    use_saved_test(props, is_testing);
    exception::use_marked_line(state);
    let hints = &state.text.hints[..shown_hints(props)];
    use_effect_with(hints.len(), |_| reveal_all(".challenge:focus-within .hint:last-child"));
    let chapter = if is_shared { "A shared challenge" } else { &header.chapter };
    let path_caption = course.as_ref().and_then(|course| path::caption(course, &props.name));
    let status = match (state.is_solved(), *was_solved) {
        (true, _) => "Challenge solved",
        (false, true) => "Solved earlier",
        (false, false) => "Challenge",
    };
    let has_changes = state.open_run.is_none() && state.text.program.is_none();
    let onkeydown = runs::close_on_escape(&ui, state);
    html! {
        <section class="lesson challenge" aria-label="Challenge" inert={props.is_restarting} {onkeydown}>
            <header>
                <p class="chapter-name">{ path_caption.as_deref().unwrap_or(chapter) }</p>
                <p class="small muted" role="status">{ status }</p>
                if has_changes {
                    { start_over_button(changes::on_start_over(&ui, props)) }
                }
                <h2>{ &header.title }</h2>
                <p class="question muted">{ &header.question }</p>
            </header>
            <div key={state.shows_explanation.to_string()} class="lesson-body stack" tabindex="0" role="group"
                aria-label="Text">
                if state.shows_explanation {
                    { solved::explanation(state) }
                } else {
                    { props.cluster_summary.clone() }
                    { problem(&ui, state) }
                    <div aria-live="polite">
                        { for hints.iter().map(|hint| html! { <p class="hint">{ inline(hint) }</p> }) }
                    </div>
                }
            </div>
            if has_changes && !state.shows_explanation {
                { changes::list(&ui, props) }
            }
            <footer>{ buttons(&ui, props, course.as_deref()) }</footer>
        </section>
    }
}

/// On a phone, opening a run hides the pane with its button. The foot of the column is on every tab.
fn keep_focus_visible(is_replay: bool) {
    let Some((focused, _)) = browser::focused() else { return };
    // After a slow render, Yew lets the browser run first, which moves the focus from a hidden button to the body.
    let is_lost = focused.offset_width() == 0 || (is_replay && focused.tag_name() == "BODY");
    if is_lost && let Some(button) = browser::query_all(&document_element(), ".challenge footer .next").pop() {
        let _ = button.focus();
    }
}

/// Keeps the results of the last test over a reload.
#[hook]
fn use_saved_test(props: &Props, is_testing: bool) {
    let ui = use_ui();
    let state = props.state.clone();
    let name = props.name.clone();
    use_effect_with((props.file.clone(), is_testing), move |(file, _)| {
        if let Some(test) = state.test.as_ref().and_then(TestState::save) {
            saved::set_test(&name, file, test);
        } else if state.test.is_none()
            && let Some(test) = saved::test(&name, file)
        {
            ui.send(Msg::Challenge(ChallengeMsg::RestoreTest(test)));
        }
    });
}

fn problem(ui: &Ui, state: &ChallengeState) -> Html {
    let situation = html! { <div class="prose"><Markdown text={state.text.situation.clone()} /></div> };
    let beginning = match state.text.program {
        Some(_) => "a new cluster. Only your program counts, and not the cluster on this page.",
        None => {
            "the start state and your changes. Faults that you cause, records that you send or delete, and \
                 programs of the editor do not count as changes."
        }
    };
    let description = html! {
        <div class="prose">
            <Markdown text={state.text.test.clone()} />
            <p class="muted">{ format!("Each of the {RUNS} runs begins with {beginning}") }</p>
        </div>
    };
    let Some(test) = &state.test else {
        return html! { <>{ situation }{ guarantees(state) }<h3>{ "The test" }</h3>{ description }</> };
    };
    html! {
        <>
            <div class={classes!("results", "stack", state.is_test_outdated().then_some("outdated"))}>
                { exception::notice(ui, state, test) }
                { guarantees(state) }
                { runs::results(ui, state, test) }
            </div>
            <details class="more-settings">
                <summary>{ "The problem and the test" }</summary>
                <div>{ situation }{ description }</div>
            </details>
        </>
    }
}

fn guarantees(state: &ChallengeState) -> Html {
    let caption = match (&state.test, state.open_run) {
        (_, Some(number)) => format!("throughout run {number}"),
        (None, _) => String::new(),
        _ if state.is_test_outdated() => "before your last change".to_owned(),
        (Some(test), _) if test.is_complete() => "runs passed".to_owned(),
        _ => "kept so far".to_owned(),
    };
    let rows = state.text.guarantees.iter().enumerate().map(|(index, it)| guarantee(state, index, it));
    html! {
        <div class="guarantees">
            <h3>{ "Guarantees " }<small>{ caption }</small></h3>
            <ul aria-label="Guarantees">{ for rows }</ul>
        </div>
    }
}

fn guarantee(state: &ChallengeState, index: usize, guarantee: &MeasureText) -> Html {
    let (verdict, figure) = match (state.run(state.open_run), &state.test) {
        (Some(run), _) => {
            (Verdict::failed_if(guarantee.is_broken_by(run.values[index])), with_unit(run.values[index], guarantee))
        }
        (None, Some(test)) if !test.runs.is_empty() => {
            let kept = test.runs.values().filter(|run| !guarantee.is_broken_by(run.values[index])).count();
            let is_broken = kept < test.runs.len();
            let verdict =
                if is_broken || test.is_complete() { Verdict::failed_if(is_broken) } else { Verdict::Pending };
            (verdict, format!("{kept} of {}", test.runs.len()))
        }
        _ => (Verdict::Pending, String::new()),
    };
    verdict_row(verdict, &guarantee.label, figure)
}

pub fn verdict_row(verdict: Verdict, label: &str, figure: String) -> Html {
    let spoken = if matches!(verdict, Verdict::Pending) { "open" } else { verdict.name() };
    html! {
        <li class={verdict.name()}>
            { verdict.icon() }
            <span>{ inline(label) }<span class="sr-only">{ format!(": {spoken}. ") }</span></span>
            <small>{ figure }</small>
        </li>
    }
}

/// Both buttons keep their elements in all states, so that they keep the focus.
fn buttons(ui: &Ui, props: &Props, course: Option<&Course>) -> Html {
    let state = &props.state;
    let send = |message| Some(ui.on_send(Msg::Challenge(message)));
    let is_testing = state.test.as_ref().is_some_and(TestState::is_running);
    let button = |class: &'static str, (label, onclick): (&'static str, Option<Callback<MouseEvent>>)| {
        html! { <button {class} aria-disabled={onclick.is_none().to_string()} {onclick}>{ label }</button> }
    };
    let secondary = if state.shows_explanation {
        ("Try another way", send(ChallengeMsg::ShowExplanation(false)))
    } else if is_testing {
        ("Stop", send(ChallengeMsg::StopTest))
    } else {
        let show_hint = on_note(ui, &props.notes, |notes| *notes.hints.entry(0).or_default() += 1);
        ("Show a hint", (shown_hints(props) < state.text.hints.len()).then_some(show_hint))
    };
    let primary = if state.open_run.is_some() {
        ("Back to my set-up", Some(runs::on_open(ui, None)))
    } else if is_testing {
        ("Testing\u{2026}", None)
    } else if state.is_solved() {
        ("Show the explanation", send(ChallengeMsg::ShowExplanation(true)))
    } else if props.has_unapplied_code {
        // A test takes the running code.
        ("Apply your code first", None)
    } else {
        let awaits_editor = state.text.program.is_some() && state.source.is_none();
        ("Test my solution", send(ChallengeMsg::StartTest).filter(|_| !awaits_editor))
    };
    html! {
        <>
            { button("button plain", secondary) }
            if state.shows_explanation {
                { course.map(|course| solved::next_link(course, &props.name)) }
            } else {
                { button("button primary next", primary) }
            }
        </>
    }
}

fn shown_hints(props: &Props) -> usize {
    props.notes.hints.get(&0).copied().unwrap_or(0).min(props.state.text.hints.len())
}

pub fn with_unit(value: i64, measure: &MeasureText) -> String {
    // Times are rounded down.
    if value == 0 && measure.unit == "s" {
        return "under 1 s".to_owned();
    }
    format!("{} {}", text::format_number(value), measure.unit)
}

/// The state of a guarantee or of a run.
#[derive(Clone, Copy)]
pub enum Verdict {
    Pending,
    Passed,
    Failed,
}

impl Verdict {
    pub fn failed_if(is_broken: bool) -> Self {
        if is_broken { Self::Failed } else { Self::Passed }
    }

    /// The CSS class, and the word for screen readers.
    fn name(self) -> &'static str {
        match self {
            Self::Pending => "untested",
            Self::Passed => "passed",
            Self::Failed => "failed",
        }
    }

    fn icon(self) -> Html {
        match self {
            Self::Pending => html! { <i></i> },
            Self::Passed => icon(icons::CHECK),
            Self::Failed => icon(icons::CLOSE),
        }
    }
}
