//! The whole page.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use gloo::timers::callback::Timeout;
use gloo::timers::future::TimeoutFuture;
use shore_view::message::{FromWorker, Start, ToWorker};
use shore_view::state::{Msg, Tab, WorkerState};
use yew::prelude::*;
use yew_router::prelude::*;

use super::browser;
use super::clicks::hold_during_clicks;
use super::context::{PageState, Ui};
use super::dialogs::dialogs;
use super::drawer::drawer;
use super::header::Header;
use super::keys::listen_to_keys;
use super::learn::LessonPanel;
use super::motion::Motion;
use super::not_running::NotRunning;
use super::notices::{Announcer, Banners, Toast};
use super::panel::Panel;
use super::site::Route;
use super::stage::Stage;
use super::time::TimeBar;
use super::topics::topics;
use super::url_query::use_selection_in_url;
use super::worker_link::WorkerLink;

/// The name of the cluster's database. All tabs of this site use the same one.
const STORE: &str = "kafka-shore";

/// The number of events in one announcement for screen readers.
const MAX_ANNOUNCED: usize = 3;

/// The part of the cluster that the page shows. Switching between them does not touch the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Shown {
    #[default]
    Cluster,
    Topics,
    Topic(AttrValue),
}

#[derive(PartialEq, Properties)]
pub struct PageProps {
    /// The cluster that is shown.
    pub start: Start,
    #[prop_or_default]
    pub shown: Shown,
}

/// The page of one cluster, with all its views and controls.
#[component]
pub fn Page(props: &PageProps) -> Html {
    let state = use_reducer(PageState::default);
    let link = use_memo((), |()| WorkerLink::new(STORE));
    let motion = use_memo((), |()| Motion::new());
    let navigator = use_navigator().expect("the site has a router");
    let ui = Ui { dispatch: state.dispatcher(), link: (*link).clone() };

    {
        let (ui, motion) = (ui.clone(), (*motion).clone());
        use_effect_with(props.start.clone(), move |start| {
            if matches!(start, Start::Lesson(name) if !shore_lesson::programs(name).is_empty()) {
                ui.message(Msg::Show(Tab::Code));
            }
            let link = ui.link.clone();
            start_worker(ui, motion, start.clone(), navigator);
            move || link.end()
        });
    }
    {
        let ui = ui.clone();
        let paused = state.0.screen.clock.paused;
        use_effect_with(paused, move |&paused| {
            let listener = listen_to_keys(ui, paused);
            move || drop(listener)
        });
    }

    {
        let ui = ui.clone();
        // The selection belongs to the previous view, so clear it.
        use_effect_with(props.shown.clone(), move |_| ui.message(Msg::Select(None)));
    }

    use_selection_in_url(&ui, &state.0);

    let app = &state.0;
    let lesson = match &props.start {
        Start::Lesson(name) => Some(name.clone()),
        _ => None,
    };
    use_effect_with((app.internal_shown, app.worker_state == WorkerState::Running), {
        let link = ui.link.clone();
        // A new worker starts with internal topics hidden, so send the setting again.
        move |&(internal_shown, _)| link.send(&ToWorker::ShowInternal(internal_shown))
    });
    let screen = &app.screen;
    let important = app.events.iter().rev().filter(|event| event.is_important).take(MAX_ANNOUNCED);
    let topic_shown = match &props.shown {
        Shown::Cluster => None,
        Shown::Topics => Some(None),
        Shown::Topic(name) => Some(Some(name)),
    };
    html! {
        <ContextProvider<Ui> context={ui}>
            <div class={classes!(screen.clock.paused.then_some("paused"))}>
                <Header clock={screen.clock} is_ready={screen.is_ready()} worker_state={app.worker_state.clone()} is_temporary={props.start != Start::Stored}
                    storage={lesson.is_none().then(|| screen.storage.clone())} />
                <Banners running={app.worker_state == WorkerState::Running} storage={screen.storage.clone()} crash={app.crash.clone()} />
                if matches!(app.worker_state, WorkerState::Starting | WorkerState::Running) {
                    <main class={classes!("work", lesson.is_some().then_some("in-lesson"), topic_shown.map(|_| "with-topics"))} tabindex="-1">
                        if let Some(name) = topic_shown {
                            <section key="topics" class="topics-region" aria-label="Topics">{ topics(app, name) }</section>
                        } else {
                            <section key="cluster" class="stage-region" aria-label="Cluster">
                                <Stage screen={screen.clone()} selection={app.selection.clone()} internal_shown={app.internal_shown}
                                    motion={(*motion).clone()} running={app.worker_state == WorkerState::Running && screen.is_ready()} />
                            </section>
                        }
                        if app.worker_state == WorkerState::Running {
                            <TimeBar clock={screen.clock} history={screen.history.clone()} />
                        } else {
                            <div class="time"></div>
                        }
                        if topic_shown.is_none() {
                            { drawer(app, lesson.clone()) }
                        }
                        <Panel app={Rc::new(app.clone())}>
                            if let (Some(name), Some(text)) = (&lesson, &app.lesson) {
                                <LessonPanel name={name.to_string()} lesson={text.clone()} progress={app.progress.clone()} />
                            }
                        </Panel>
                    </main>
                } else {
                    <NotRunning worker_state={app.worker_state.clone()} />
                }
            </div>
            { dialogs(app) }
            <Toast notice={app.notice.clone()} />
            <Announcer events={important.cloned().collect::<Vec<_>>()} />
        </ContextProvider<Ui>>
    }
}

/// A frame that took longer than this is slow.
const SLOW_FRAME_MILLIS: f64 = 25.0;

/// The request list is refreshed once per this many updates, in a separate frame, because rendering everything at once
/// takes too long.
const UPDATES_PER_LIST: u32 = 4;

/// Starts the worker, and asks it for one update of the screen per frame.
fn start_worker(ui: Ui, motion: Motion, start: Start, navigator: Navigator) {
    let (link, dispatch) = (ui.link.clone(), ui.dispatch.clone());
    let unlisted = Rc::new(RefCell::new(Vec::new()));
    let updates = Cell::new(0_u32);
    ui.link.start(
        start,
        hold_during_clicks(move |mut message| {
            let mut lists_next = false;
            let wants_next = match &mut message {
                Msg::FromWorker(FromWorker::Delta(delta)) => {
                    motion.update(delta);
                    unlisted.borrow_mut().append(&mut delta.exchanges);
                    updates.set(updates.get() + 1);
                    let is_due = delta.clock.paused || updates.get().is_multiple_of(UPDATES_PER_LIST);
                    lists_next = is_due && !unlisted.borrow().is_empty();
                    true
                }
                Msg::FromWorker(FromWorker::Opened) => {
                    unlisted.borrow_mut().clear();
                    true
                }
                Msg::FromWorker(FromWorker::SavedToSandbox) => {
                    navigator.push(&Route::Sandbox);
                    false
                }
                Msg::List(_) => true,
                _ => false,
            };
            dispatch.dispatch(message);
            if wants_next {
                let (link, unlisted) = (link.clone(), unlisted.clone());
                browser::after_drawing(move |frame_millis| {
                    if lists_next {
                        return link.deliver(Msg::List(unlisted.take()));
                    }
                    // After a slow frame, wait as long as it took. Otherwise clicks and animations would get no time.
                    let pause = if frame_millis > SLOW_FRAME_MILLIS { frame_millis as u32 } else { 0 };
                    let request_frame = move || link.send(&ToWorker::Frame);
                    if pause == 0 {
                        request_frame();
                    } else {
                        Timeout::new(pause, request_frame).forget();
                    }
                });
            }
        }),
    );
    report_space(Rc::downgrade(&ui.link));
}

const SPACE_INTERVAL_MILLIS: u32 = 5_000;

/// Tells the worker how much space the site uses. Only the page can ask the browser whether the data is protected.
fn report_space(link: Weak<WorkerLink>) {
    wasm_bindgen_futures::spawn_local(async move {
        while let Some(link) = link.upgrade() {
            if let Some((used, quota, persisted)) = browser::storage_estimate().await {
                link.send(&ToWorker::Space { used, quota, persisted });
            }
            drop(link);
            TimeoutFuture::new(SPACE_INTERVAL_MILLIS).await;
        }
    });
}
