//! The column of an incident: its alerts, the list of causes, the repair and the post-mortem.

use std::rc::Rc;

use shore_lesson::Course;
use shore_lesson::incident::{Alert, IncidentReport, QUIET_TIME};
use shore_page_model::protocol::{Start, ToWorker};
use shore_page_model::state::{IncidentState, Notes};
use shore_view::text;
use yew::prelude::*;

use super::challenge::{Verdict, step, verdict_row, with_unit};
use super::column::{on_note, sheet_toggle, success_note};
use super::course::use_course;
use super::markdown::{Markdown, inline};
use super::{SHARED_LESSON_PREFIX, saved};
use crate::ui::browser::reveal_all;
use crate::ui::context::{Ui, use_ui};
use crate::ui::router::{HistoryEntry, Link, navigate};
use crate::ui::site::Route;

#[derive(PartialEq, Properties)]
pub struct Props {
    /// The name in the URL, which ends with the seed: `troubleshooting.2291`.
    pub name: AttrValue,
    pub start: Start,
    pub state: Rc<IncidentState>,
    pub notes: Rc<Notes>,
    pub is_paused: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Diagnosis,
    Repair,
    PostMortem,
}

#[component]
pub fn IncidentColumn(props: &Props) -> Html {
    let ui = use_ui();
    let course = use_course(true).and_then(Result::ok);
    let is_folded = use_state_eq(|| false);
    let choice = use_state_eq(|| None);
    let IncidentState { text, post_mortem, .. } = &*props.state;
    let report = props.state.report.clone().unwrap_or_default();
    let phase = match post_mortem {
        _ if !props.notes.has_named(text.actual_cause) => Phase::Diagnosis,
        None => Phase::Repair,
        Some(_) => Phase::PostMortem,
    };
    use_effect_with((phase, props.name.clone(), text.seed), {
        let link = ui.link.clone();
        let is_folded = is_folded.setter();
        move |(phase, name, seed)| {
            is_folded.set(false);
            let is_in_course = !name.starts_with(SHARED_LESSON_PREFIX);
            if is_in_course {
                saved::set_incident_seed(*seed);
            }
            if *phase != Phase::Diagnosis {
                link.send(&ToWorker::RevealFaults);
            }
            if *phase == Phase::PostMortem && is_in_course {
                saved::add_finished(&[split_seed(name).0]);
            }
        }
    });
    let (shown_hints, _) = hints(props, phase);
    use_effect_with(shown_hints.len(), |_| reveal_all(".incident:focus-within .hint:last-child"));
    use_effect_with(props.notes.predictions.len(), |_| reveal_all(".incident:focus-within .just-named"));

    let body = match phase {
        Phase::Diagnosis => html! { <>{ alerts(&report) }{ causes(props, &choice) }</> },
        Phase::Repair => html! { <>{ alerts(&report) }{ repair(&ui, props, &report) }</> },
        Phase::PostMortem => self::post_mortem(&ui, &props.state, course.as_deref()),
    };
    let status = match phase {
        Phase::PostMortem => "Incident resolved".to_owned(),
        _ => format!("Incident, seed {}", text.seed),
    };
    let class = classes!("lesson", "challenge", "incident");
    html! {
        <section class={classes!(class, is_folded.then_some("folded"))} aria-label="Incident">
            <header>
                <p class="chapter-name">{ &text.header.chapter }</p>
                <p class="small muted" role="status">{ status }</p>
                { sheet_toggle(&is_folded) }
                <h2>{ &text.header.title }</h2>
                <p class="question muted">{ &text.header.question }</p>
            </header>
            <div key={phase as usize} class="lesson-body stack" tabindex="0" role="group" aria-label="Text">
                { body }
                <div aria-live="polite">
                    { for shown_hints.iter().map(|hint| html! { <p class="hint">{ inline(hint) }</p> }) }
                </div>
            </div>
            <footer>{ buttons(&ui, props, phase, *choice) }</footer>
        </section>
    }
}

fn alerts(report: &IncidentReport) -> Html {
    let item = |alert: &Alert| {
        let since = text::clock_in_seconds(alert.firing_since_micros?);
        Some(html! {
            <li class="tinted tone-warning row">
                <b>{ inline(&alert.label) }</b><span>{ &alert.status }</span><span>{ "since " }{ since }</span>
            </li>
        })
    };
    let items: Vec<Html> = report.alerts.iter().filter_map(item).collect();
    let count = format!("{} of {} firing", items.len(), report.alerts.len());
    html! {
        <div class="alerts">
            <h3>{ "Alerts " }<small role="status">{ count }</small></h3>
            <ul>{ for items }</ul>
        </div>
    }
}

fn causes(props: &Props, choice: &UseStateHandle<Option<usize>>) -> Html {
    let IncidentState { text, refutations, .. } = &*props.state;
    let cause = |(index, name): (usize, &String)| {
        let is_chosen = **choice == Some(index);
        if props.notes.has_named(index) {
            let fact = refutations.get(index).and_then(Option::as_deref).unwrap_or("This is not the cause.");
            return html! {
                <p class={classes!("ruled-out", is_chosen.then_some("just-named"))} role={is_chosen.then_some("alert")}>
                    <s>{ inline(name) }</s>{ " " }{ inline(fact) }
                </p>
            };
        }
        let choice = choice.setter();
        html! {
            <label>
                <input type="radio" name="cause" checked={is_chosen} onchange={move |_| choice.set(Some(index))} />
                <span>{ inline(name) }</span>
            </label>
        }
    };
    html! {
        <>
            <div class="prose"><Markdown text={text.situation.clone()} /></div>
            <fieldset class="prediction stack well">
                <legend>{ "What is the cause?" }</legend>
                <>{ for text.causes.iter().enumerate().map(cause) }</>
            </fieldset>
        </>
    }
}

fn repair(ui: &Ui, props: &Props, report: &IncidentReport) -> Html {
    let text = &props.state.text;
    let needed = QUIET_TIME.as_secs();
    let verdict = if report.quiet_seconds >= needed { Verdict::Passed } else { Verdict::Pending };
    let label = format!("No alert for {needed} s, while the other goals hold");
    let quiet = verdict_row(verdict, &label, format!("{} s", report.quiet_seconds));
    let requirements =
        report.requirements.iter().map(|it| verdict_row(Verdict::failed_if(!it.is_met), &it.label, it.status.clone()));
    let clock_note = match props.is_paused {
        true => "The clock is paused. Alerts clear only while it runs.",
        false => "To see sooner whether a repair works, raise the speed at the right of the time bar.",
    };
    html! {
        <>
            <div role="status">{ success_note(text.causes[text.actual_cause].clone()) }</div>
            <p>{ inline(&text.diagnosis) }</p>
            <div class="guarantees">
                <h3>{ "The repair" }</h3>
                <ul>{ quiet }<>{ for requirements }</></ul>
            </div>
            <p class="small muted">{ clock_note }</p>
            <button class="button" onclick={on_undo(ui, props)}>{ "Undo all my changes" }</button>
        </>
    }
}

fn post_mortem(ui: &Ui, state: &IncidentState, course: Option<&Course>) -> Html {
    let text = &state.text;
    let report = state.post_mortem.clone().unwrap_or_default();
    let impacts = report.impacts.iter().map(|(impact, value)| {
        html! { <tr><td>{ inline(&impact.label) }</td><td>{ with_unit(*value, impact) }</td></tr> }
    });
    html! {
        <>
            { success_note(format!("Resolved: {}", text.causes[text.actual_cause])) }
            <h3>{ "Post-mortem" }</h3>
            <table class="table costs"><tbody>{ for impacts }</tbody></table>
            <p class="small muted">{ "These figures were sampled once per second." }</p>
            <div class="run-report stack well"><ol>{ for report.steps.iter().map(|it| step(ui, it, true)) }</ol></div>
            <section class="production stack">
                <h3>{ "In production" }</h3>
                <div class="prose"><Markdown text={text.advice.clone()} /></div>
                if let Some(lesson) = course.and_then(|course| course.lesson(&text.lesson)) {
                    <Link to={Route::Lesson { name: lesson.name.clone() }}>
                        { format!("Lesson: {}", lesson.header.title) }
                    </Link>
                }
            </section>
        </>
    }
}

/// The buttons keep their elements in all phases, so that they keep the focus.
fn buttons(ui: &Ui, props: &Props, phase: Phase, choice: Option<usize>) -> Html {
    let button = |class: &'static str, label: &'static str, onclick: Option<Callback<MouseEvent>>| {
        html! { <button {class} aria-disabled={onclick.is_none().to_string()} {onclick}>{ label }</button> }
    };
    let (_, has_more_hints) = hints(props, phase);
    let show_hint = on_note(ui, &props.notes, move |notes| *notes.hints.entry(phase as usize).or_default() += 1);
    let primary = if phase == Phase::Diagnosis {
        let untried = choice.filter(|cause| !props.notes.has_named(*cause));
        let name_cause = untried.map(|cause| on_note(ui, &props.notes, move |notes| notes.name_cause(cause)));
        button("button primary next", "Name the cause", name_cause)
    } else {
        let class = if phase == Phase::PostMortem { "button primary next" } else { "button next" };
        let next = on_next(props);
        let question = ["Leave this incident?", "This discards your repairs so far.", "Leave"];
        let onclick = if phase == Phase::PostMortem { next.reform(drop) } else { ui.on_confirmed(question, next) };
        button(class, "Another incident", Some(onclick))
    };
    let hint = button("button plain", "Show a hint", has_more_hints.then_some(show_hint));
    html! { <>{ (phase != Phase::PostMortem).then_some(hint) }{ primary }</> }
}

/// The hints that are shown, and whether there are more.
fn hints(props: &Props, phase: Phase) -> (&[String], bool) {
    let all = match phase {
        Phase::Diagnosis => &props.state.text.diagnosis_hints[..],
        Phase::Repair => &props.state.text.repair_hints,
        Phase::PostMortem => &[],
    };
    let count = props.notes.hints.get(&(phase as usize)).copied().unwrap_or(0).min(all.len());
    (&all[..count], count < all.len())
}

fn on_undo(ui: &Ui, props: &Props) -> Callback<MouseEvent> {
    let link = ui.link.clone();
    let name = props.name.clone();
    let start = props.start.clone();
    let undo = Callback::from(move |()| {
        if let Start::Incident { file, seed, .. } = start.clone() {
            saved::set_run(&name, None);
            link.restart(Start::Incident { file, seed, saved: None });
        }
    });
    ui.on_confirmed(["Undo all your changes?", "The incident begins again at your arrival.", "Undo"], undo)
}

/// Opens the next seed, and deletes this seed's saved state.
fn on_next(props: &Props) -> Callback<()> {
    let name = props.name.clone();
    let seed = props.state.text.seed;
    Callback::from(move |_| {
        saved::set_run(&name, None);
        saved::set_notes(&name, &Notes::default());
        navigate(&route(&name, seed.wrapping_add(1)), HistoryEntry::Push);
    })
}

#[derive(PartialEq, Properties)]
pub struct ChooseSeedProps {
    pub name: AttrValue,
}

/// Adds a seed to the URL of an incident: that of the learner's last incident, or else a random one.
#[component]
pub fn ChooseSeed(props: &ChooseSeedProps) -> Html {
    use_effect_with(props.name.clone(), move |name| {
        let seed = saved::incident_seed().unwrap_or_else(|| (js_sys::Math::random() * 10_000.0) as u32);
        navigate(&route(name, seed), HistoryEntry::Replace);
    });
    Html::default()
}

/// Splits `troubleshooting.2291`. After the name of a challenge, the number identifies a repetition in practice.
pub fn split_seed(name: &str) -> (&str, Option<u32>) {
    name.split_once('.').map_or((name, None), |(name, seed)| (name, seed.parse().ok()))
}

fn route(name: &str, seed: u32) -> Route {
    let (name, _) = split_seed(name);
    Route::Lesson { name: format!("{name}.{seed}") }
}
