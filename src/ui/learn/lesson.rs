//! The panel of a lesson: its text, a prediction, the goals of the current step, and hints.

use std::rc::Rc;

use shore_lesson::LESSONS;
use shore_view::message::{Command, Lesson, Prediction, Progress, Start};
use yew::prelude::*;
use yew_router::components::Link;

use super::chapters::chapter_label;
use super::{done, inline_markup};
use crate::ui::context::use_ui;
use crate::ui::icons::icon;
use crate::ui::site::Route;

pub const CHECK: &str = "M5 12.5l4.5 4.5L19 7.5";

#[derive(PartialEq, Properties)]
pub struct LessonProps {
    pub name: AttrValue,
    pub lesson: Rc<Lesson>,
    pub progress: Progress,
}

#[component]
pub fn LessonPanel(props: &LessonProps) -> Html {
    let LessonProps { name, lesson, progress } = props;
    let ui = use_ui();
    // The index of the chosen answer, for each step that asks for a prediction.
    let predictions = use_state(|| vec![None; lesson.steps.len()]);
    let hints = use_state(|| 0);
    let step = lesson.steps.get(progress.step);
    use_effect_with((name.clone(), step.is_none()), |(name, is_done)| {
        if *is_done {
            done::add(name);
        }
    });
    let reset_step = ui.on_command(Command::ResetStep);
    let reset = {
        let (name, predictions, hints) = (name.clone(), predictions.clone(), hints.clone());
        Callback::from(move |_| {
            predictions.set(vec![None; predictions.len()]);
            hints.set(0);
            ui.link.restart(Start::Lesson(name.as_str().into()));
        })
    };
    let next_hint = {
        let hints = hints.clone();
        Callback::from(move |_| hints.set(*hints + 1))
    };
    // If the previous step asked for a prediction, the page now reveals the correct answer.
    let last = progress.step.checked_sub(1).and_then(|last| Some((last, lesson.steps.get(last)?.prediction.as_ref()?)));
    let text = step.map_or(&lesson.end, |step| &step.text);
    let paragraphs = text.iter().enumerate().map(|(index, text)| {
        let is_closing = step.is_none() && index + 1 == lesson.end.len();
        html! { <p key={index} class={classes!(is_closing.then_some("closing"))}>{ inline_markup(text) }</p> }
    });
    html! {
        <div class="panel lesson-text">
            <header>
                <div>
                    <p class="small muted">{ chapter_label(name) }</p>
                    <h2 tabindex="-1">{ inline_markup(&lesson.title) }</h2>
                </div>
            </header>
            <ol class="steps" aria-label={format!("{} of {} steps done", progress.step, lesson.steps.len())}>
                { for (0..lesson.steps.len()).map(|index| html! {
                    <li class={if index < progress.step { "done" } else if index == progress.step { "now" } else { "" }}></li>
                }) }
            </ol>
            if let Some((index, prediction)) = last {
                { prediction_result(prediction, predictions[index]) }
            }
            { for paragraphs }
            if let Some(prediction) = step.and_then(|step| step.prediction.as_ref()) {
                { prediction_form(prediction, progress.step, &predictions) }
            }
            if step.is_some() {
                <section class="goals" aria-live="polite">
                    <h3>{ "Goals" }</h3>
                    <ul>
                        { for progress.goals.iter().map(|(is_met, text)| html! {
                            <li class={classes!(is_met.then_some("met"))}>
                                if *is_met { { icon(CHECK) } } else { <i></i> }
                                <span>{ text.clone() }</span>
                            </li>
                        }) }
                    </ul>
                </section>
                { for lesson.hints.iter().take(*hints).enumerate().map(|(index, hint)| html! {
                    <div class="hint" key={index}>
                        <h3>{ format!("Hint {} of {}", index + 1, lesson.hints.len()) }</h3>
                        <p>{ inline_markup(hint) }</p>
                    </div>
                }) }
            }
            <footer>
                if step.is_some() {
                    <button class="button" onclick={reset_step} title="Go back to the start of this step">{ "Reset" }</button>
                } else {
                    <button class="button" onclick={reset}>{ "Start over" }</button>
                }
                if step.is_some() && *hints < lesson.hints.len() {
                    <button class="button" onclick={next_hint}>{ if *hints == 0 { "Show a hint" } else { "Next hint" } }</button>
                }
                if step.is_none() {
                    { next_lesson_link(name) }
                }
            </footer>
        </div>
    }
}

fn prediction_form(prediction: &Prediction, step: usize, predictions: &UseStateHandle<Vec<Option<usize>>>) -> Html {
    html! {
        <fieldset class="prediction">
            <legend>{ "Your guess" }</legend>
            <p>{ inline_markup(&prediction.question) }</p>
            { for prediction.answers.iter().enumerate().map(|(index, answer)| {
                let predictions = predictions.clone();
                let checked = predictions[step] == Some(index);
                let onchange = Callback::from(move |_| {
                    let mut next = (*predictions).clone();
                    next[step] = Some(index);
                    predictions.set(next);
                });
                html! { <label key={index}><input type="radio" name="prediction" {checked} {onchange} />{ inline_markup(answer) }</label> }
            }) }
        </fieldset>
    }
}

/// Shows the visitor's prediction beside the correct answer.
fn prediction_result(prediction: &Prediction, chosen: Option<usize>) -> Html {
    let correct = &prediction.answers[prediction.correct];
    html! {
        <p class="prediction-result small">
            { inline_markup(&prediction.question) }{ " " }<b>{ inline_markup(correct) }</b>
            { match chosen {
                Some(chosen) if chosen == prediction.correct => html! { ", as you guessed." },
                Some(chosen) => html! { <>{ ". You guessed: " }{ inline_markup(&prediction.answers[chosen]) }{ "." }</> },
                None => html! { "." },
            } }
        </p>
    }
}

fn next_lesson_link(name: &str) -> Html {
    let mut lessons = LESSONS.iter().skip_while(|(other, _)| *other != name);
    match lessons.nth(1) {
        Some((next, _)) => html! {
            <Link<Route> to={Route::Lesson { name: (*next).to_owned() }} classes="button primary">
                { "Next lesson" }
            </Link<Route>>
        },
        None => html! { <Link<Route> to={Route::Learn} classes="button primary">{ "All lessons" }</Link<Route>> },
    }
}
