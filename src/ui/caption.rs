//! The line above the stage: the caption, the task of an example, or the headline of a first visit.
//! `shore_page_model::state::caption` writes the sentences.

use std::rc::Rc;

use shore_page_model::protocol::Start;
use shore_page_model::state::caption::{Caption, Pacer, Tone};
use shore_page_model::state::{App, Msg, View};
use shore_view::examples::{EXAMPLES, Example};
use yew::prelude::*;

use super::context::{Ui, use_ui};
use super::icons::{self, icon};
use super::learn::saved;
use super::live::clock::time_in_seconds;
use super::router::{HistoryEntry, navigate};
use super::site::{PageView, Route};
use super::{browser, projects};

pub const HEADLINE: &str = "A working Kafka cluster in this tab";

const HEADLINE_SEEN_KEY: &str = "kafka-shore welcomed";
/// The store of the project that was last made from an example, and the title of that example.
const TASK_KEY: &str = "kafka-shore task";
const FIRST_LESSON: &str = "records-and-offsets";

#[derive(PartialEq, Properties)]
pub struct CaptionProps {
    pub app: Rc<App>,
    pub start: Start,
    pub view: PageView,
}

#[component]
pub fn CaptionBar(CaptionProps { app, start, view }: &CaptionProps) -> Html {
    let ui = use_ui();
    let pacer = use_mut_ref(Pacer::default);
    let mut pacer = pacer.borrow_mut();
    let caption = pacer.choose(app.caption(&ui.guide), app.screen.clock, app.jumps, browser::now_millis());
    let is_first_visit = use_state_eq(|| *start == Start::Stored && browser::load(HEADLINE_SEEN_KEY).is_none());
    let has_fault = caption.action.is_some() && caption.tone >= Tone::Warning;
    let close_headline = {
        let is_first_visit = is_first_visit.setter();
        Callback::from(move |()| {
            dismiss_headline();
            is_first_visit.set(false);
        })
    };
    use_effect_with(*is_first_visit && has_fault, {
        let close_headline = close_headline.clone();
        move |&has_ended| {
            if has_ended {
                close_headline.emit(());
            }
        }
    });
    use_effect_with(start.clone(), {
        let ui = ui.clone();
        move |start| ui.send(Msg::SetExample(find_example(start)))
    });
    // A task stays done when its event has left the list, but not in a run or a rewind that is earlier.
    let done_at = use_mut_ref(|| None);
    let completion = app.example.and_then(|example| app.events.iter().find(|event| example.is_done_by(event)));
    let now = app.screen.clock.now_micros;
    done_at.replace_with(|earlier| earlier.or(completion.map(|event| event.at_micros)).filter(|&at| at <= now));
    let is_done = done_at.borrow().is_some();

    let is_comparing = app.view() == View::Compare;
    let shows_brokers = *view == PageView::Cluster && app.view() == View::Brokers;
    let has_story = caption.action.is_some() && caption.tone != Tone::Quiet;
    let suggestion = app.example.filter(|_| is_comparing || !(is_done || has_story)).map(Example::suggestion);
    let task = app.example.map(|example| task_chip(&ui, example, is_done));
    let line = match suggestion {
        Some(suggestion) => html! { <div class="caption-bar tinted group">{ task }<p>{ suggestion }</p></div> },
        None if is_comparing => Html::default(),
        None if *is_first_visit && !has_fault && !app.is_presenting => headline(shows_brokers, close_headline),
        None => story(&ui, app, caption, task),
    };
    let announcement = if caption.tone == Tone::Quiet || is_comparing { String::new() } else { caption.text() };
    html! { <>{ line }<p class="sr-only" role="log" aria-label="Announcements">{ announcement }</p></> }
}

fn story(ui: &Ui, app: &App, caption: &Caption, task: Option<Html>) -> Html {
    let (class, sign) = match caption.tone {
        Tone::Quiet => ("quiet", None),
        Tone::Normal => ("tone-normal", None),
        Tone::Warning => ("tone-warning", Some(icons::WARNING)),
        Tone::Loss => ("tone-bad", Some(icons::LOSS)),
    };
    let countdown = caption.deadline.and_then(|deadline| deadline.text(app.screen.clock.now_micros));
    let mut rest = Caption { headline: String::new(), ..caption.clone() }.text();
    if countdown.is_some() {
        rest = format!("{}: ", rest.trim_end_matches('.'));
    }
    html! {
        <div class={classes!("caption-bar", "group", "tinted", class)} role="group" aria-label="Caption">
            { task }
            { sign.map(icon) }
            if let Some(event) = &caption.evidence { <time>{ time_in_seconds(event.at_micros) }</time> }
            <p>
                if caption.tone == Tone::Quiet { { &caption.headline } } else { <b>{ &caption.headline }</b> }
                { " " }{ rest }
                if let Some(countdown) = countdown { <b>{ countdown }</b>{ "." } }
            </p>
            if let Some(event) = caption.evidence.as_ref().filter(|_| !app.is_presenting) {
                <button class="button plain slim" onclick={ui.on_send(Msg::ShowEvent(event.id))}
                    title="Shows this event with its cause">{ "Why?" }</button>
            }
        </div>
    }
}

fn task_chip(ui: &Ui, example: &Example, is_done: bool) -> Html {
    let dismiss = ui.on_click(|ui| {
        browser::store(TASK_KEY, None);
        ui.send(Msg::SetExample(None));
    });
    html! {
        <span class="chip" title={example.suggestion()}>
            if is_done { { icon(icons::CHECK) }<span class="sr-only">{ "Done: " }</span> }
            { example.task() }
            <button class="button plain slim icon" aria-label="Dismiss the task" onclick={dismiss}>
                { icon(icons::CLOSE) }
            </button>
        </span>
    }
}

/// Gives a new project the task of its example.
pub fn set_task(store: &str, example: &Example) {
    browser::store(TASK_KEY, Some(&format!("{store} {}", example.title())));
}

fn find_example(start: &Start) -> Option<&'static Example> {
    match start {
        Start::Shared { script, .. } => Example::find(script),
        Start::Stored => {
            let task = browser::load(TASK_KEY)?;
            let (_, title) = task.split_once(' ').filter(|(store, _)| *store == projects::current())?;
            EXAMPLES.iter().find(|example| example.title() == title)
        }
        _ => None,
    }
}

/// Says what this is, and leads to the first lesson. It never takes the focus.
fn headline(shows_brokers: bool, close: Callback<()>) -> Html {
    let learn = |_| {
        saved::set_follows_path(true);
        navigate(&Route::Lesson { name: FIRST_LESSON.to_owned() }, HistoryEntry::Push);
    };
    let offer = if shows_brokers { " Or kill a broker below: you can rewind any change." } else { "" };
    html! {
        <section class="caption-bar tinted welcome group" aria-label="Welcome">
            <h2>{ HEADLINE }</h2>
            <button class="button primary slim" onclick={learn}>{ "Take the first lesson" }</button>
            <p>{ "3 minutes." }{ offer }</p>
            <button class="button plain slim icon" aria-label="Hide the headline" onclick={close.reform(drop)}>
                { icon(icons::CLOSE) }
            </button>
        </section>
    }
}

/// The headline does not come back.
pub fn dismiss_headline() {
    browser::store(HEADLINE_SEEN_KEY, Some("yes"));
}
