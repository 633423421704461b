//! The whole page.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use gloo::timers::callback::Timeout;
use gloo::timers::future::TimeoutFuture;
use shore_view::message::{FromWorker, Start, ToWorker};
use shore_view::state::{App, FlowState, Msg, Tab, WorkerState};
use yew::prelude::*;
use yew_router::prelude::*;

use super::browser;
use super::clicks::defer_during_clicks;
use super::context::{PageState, Ui};
use super::dialogs::dialogs;
use super::drawer::code::{discard_temporary_programs, keep_temporary_programs};
use super::drawer::drawer;
use super::drawer::topology::TopologyPane;
use super::figure::{figure, figure_bar};
use super::flow::{self, FlowView, use_flow_updates};
use super::header::Header;
use super::keys::listen_for_shortcuts;
use super::learn::challenge::{Changes, replay_banner, replayed_output, system_card};
use super::learn::{LessonColumn, saved};
use super::motion::Motion;
use super::not_running::NotRunning;
use super::notices::{Announcer, Banners, Toast, replay_progress};
use super::panel::Panel;
use super::schemas::schemas;
use super::site::Route;
use super::stage::Stage;
use super::time::TimeBar;
use super::topics::topics;
use super::url_query::use_selection_in_url;
use super::welcome::{self, Welcome};
use super::worker_link::WorkerLink;

/// The name of the cluster's database. All tabs of this site use the same one.
pub const STORE: &str = "kafka-shore";

/// The number of events in one announcement for screen readers.
const MAX_ANNOUNCED: usize = 3;

/// The part of the cluster that the page shows. Switching views does not affect the cluster.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum PageView {
    #[default]
    Cluster,
    Topics,
    Topic(AttrValue),
    Schemas,
}

#[derive(PartialEq, Properties)]
pub struct PageProps {
    /// The cluster that is shown.
    pub start: Start,
    #[prop_or_default]
    pub view: PageView,
    /// The name of the lesson, if the cluster belongs to one.
    #[prop_or_default]
    pub lesson: Option<AttrValue>,
}

/// The page of one cluster, with all its views and controls.
#[component]
pub fn Page(props: &PageProps) -> Html {
    let state = use_reducer(|| {
        let notes = props.lesson.as_deref().map(saved::notes).unwrap_or_default();
        let is_stored = props.start == Start::Stored;
        let flow = FlowState { is_stored, is_shown: is_stored && flow::is_preferred(), ..FlowState::default() };
        PageState(App {
            flow: Rc::new(flow),
            notes: Rc::new(notes),
            is_drawer_closed: props.lesson.is_some(),
            ..App::default()
        })
    });
    let link = use_memo((), |()| WorkerLink::for_cluster(STORE, &props.start));
    let motion = use_memo((), |()| Motion::new());
    let navigator = use_navigator().expect("the site has a router");
    let ui = Ui {
        dispatch: state.dispatcher(),
        link: (*link).clone(),
        guide: Rc::new(state.0.guide(props.lesson.is_some())),
    };

    {
        let ui = ui.clone();
        let motion = (*motion).clone();
        let lesson = props.lesson.clone();
        use_effect_with(props.start.clone(), move |start| {
            let link = ui.link.clone();
            start_worker(ui, motion, start.clone(), navigator, lesson);
            move || {
                link.leave();
                discard_temporary_programs();
            }
        });
    }
    {
        let ui = ui.clone();
        let paused = state.0.screen.clock.paused;
        use_effect_with(paused, move |&paused| {
            let listener = listen_for_shortcuts(ui, paused);
            move || drop(listener)
        });
    }

    {
        let ui = ui.clone();
        // The selection belongs to the previous view, so clear it.
        use_effect_with(props.view.clone(), move |_| ui.send(Msg::Select(None)));
    }

    use_selection_in_url(&ui, &state.0);
    use_flow_updates(&ui, &state.0, &props.start);

    let app = &state.0;
    let open_run = app.challenge.as_ref().and_then(|challenge| challenge.open_run);
    let is_running = app.worker_state == WorkerState::Running;
    use_effect_with((app.show_internal, is_running, open_run), {
        let link = ui.link.clone();
        // A new cluster starts with internal topics hidden, so send the setting again.
        move |&(show_internal, ..)| link.send(&ToWorker::ShowInternal(show_internal))
    });
    use_effect_with((app.filter.shows_node_requests, is_running, open_run), {
        let link = ui.link.clone();
        move |&(shown, ..)| link.send(&ToWorker::ShowNodeRequests(shown))
    });

    let screen = &app.screen;
    let has_cluster = matches!(app.worker_state, WorkerState::Starting | WorkerState::Running);
    let is_temporary = props.start != Start::Stored;
    let storage = props.lesson.is_none().then(|| screen.storage.clone());
    let replay = match &app.challenge {
        Some(challenge) => Some(replay_banner(&ui, challenge, screen)),
        None => props.lesson.is_none().then(|| replay_progress(&ui, screen)),
    };
    let important = app.events.iter().rev().filter(|event| event.is_important());
    let announced: Vec<_> = important.take(MAX_ANNOUNCED).cloned().collect();
    html! {
        <ContextProvider<Ui> context={ui.clone()}>
            <div class={classes!("page", screen.clock.paused.then_some("paused"))}>
                <Header clock={screen.clock} outage={screen.outage()} worker_state={app.worker_state.clone()}
                    {is_temporary} {storage} />
                <Banners running={is_running} storage={screen.storage.clone()} crash={app.crash.clone()} />
                { replay }
                if !is_temporary && has_cluster {
                    <Welcome leader={welcome::leader(screen)} />
                }
                if has_cluster {
                    { main_area(&ui, props, app, &motion) }
                } else {
                    <NotRunning worker_state={app.worker_state.clone()} {is_temporary} />
                }
            </div>
            { dialogs(app) }
            <TopologyPane state={app.flow.clone()} is_paused={app.screen.clock.paused} />
            <Toast notice={app.notice.clone()} />
            <Announcer events={announced} />
        </ContextProvider<Ui>>
    }
}

/// The current view, with the time bar and the drawer below it, and the lesson and the panel beside it.
fn main_area(ui: &Ui, props: &PageProps, app: &App, motion: &Motion) -> Html {
    let screen = &app.screen;
    let lesson = &props.lesson;
    let is_running = app.worker_state == WorkerState::Running;
    let hides_stage = props.view != PageView::Cluster;
    let topic = match &props.view {
        PageView::Topic(name) => Some(name),
        PageView::Cluster | PageView::Topics | PageView::Schemas => None,
    };
    let layout_class = match app.tab {
        _ if hides_stage => Some("with-topics"),
        _ if app.is_drawer_closed => Some("without-drawer"),
        Tab::Code if lesson.is_some() && !app.teaches_streams() => Some("with-editor"),
        Tab::Metrics => Some("with-metrics"),
        Tab::Terminal => Some("with-terminal"),
        _ => None,
    };

    let class = classes!(
        "work",
        lesson.is_some().then_some("in-lesson"),
        layout_class,
        (app.flow.is_shown && !hides_stage).then_some("with-flow")
    );
    let shared_app = Rc::new(app.clone());
    html! {
        <main {class} tabindex="-1">
            if props.view == PageView::Schemas {
                <section key="schemas" class="topics-region" aria-label="Schemas">{ schemas(app, None) }</section>
            } else if hides_stage {
                <section key="topics" class="topics-region" aria-label="Topics">{ topics(app, topic) }</section>
            } else {
                <section key="cluster" class="stage-region" aria-label="Cluster">
                    { stage(ui, props, app, motion) }
                </section>
            }
            if is_running {
                <TimeBar clock={screen.clock} history={screen.history.clone()}
                    is_paused_by_lesson={app.progress.is_pausing} />
            } else {
                <div class="time"></div>
            }
            if !hides_stage {
                { drawer(app, lesson.clone()) }
                // Yew matches children from the last one. If their number changed, the editor would lose the focus.
                { replayed_output(app).unwrap_or_default() }
            }
            <div class="side">
                if let Some(name) = lesson {
                    <LessonColumn {name} app={shared_app.clone()} start={props.start.clone()} />
                }
                <Panel app={shared_app} has_legend={lesson.is_none()} />
            </div>
        </main>
    }
}

/// The brokers, the flow, or the figure of a lesson.
fn stage(ui: &Ui, props: &PageProps, app: &App, motion: &Motion) -> Html {
    let screen = &app.screen;
    let is_running = app.worker_state == WorkerState::Running;
    let changes = match (&app.challenge, &props.start) {
        (Some(challenge), Start::Lesson { file, .. })
            if challenge.open_run.is_none() && challenge.text.program.is_none() =>
        {
            html! {
                <Changes file={file.clone()} changes={challenge.changes.clone()} crashed={challenge.crashed.clone()}
                    recreated_topics={challenge.recreated_topics.clone()}
                    can_undo={is_running && screen.history.is_live} />
            }
        }
        _ => Html::default(),
    };
    html! {
        <>
            { app.figure().map(|_| figure_bar(ui, app)) }
            if let Some(shown) = app.figure().filter(|_| !app.hides_figure) {
                { figure(ui, app, shown) }
            } else if app.flow.is_shown {
                <FlowView state={app.flow.clone()} is_running={is_running && screen.is_ready()} />
                { changes }
            } else {
                <Stage screen={screen.clone()} selection={app.selection.clone()} show_internal={app.show_internal}
                    tapes={app.tapes.clone()} jumps={app.jumps} motion={motion.clone()} below_producers={changes}
                    running={is_running && screen.is_ready()} is_incident={app.incident.is_some()}
                    has_view_switch={!ui.guide.is_limited || app.teaches_streams()} />
            }
            { system_card(ui, app, &props.start) }
        </>
    }
}

/// A frame that took longer than this is slow.
const SLOW_FRAME_MILLIS: f64 = 25.0;

/// The request list is refreshed once per this many updates, in a separate frame, because rendering everything at once
/// takes too long.
const UPDATES_PER_LIST_REFRESH: u32 = 4;

/// Starts the worker, and asks it for one update of the screen per frame.
fn start_worker(ui: Ui, motion: Motion, start: Start, navigator: Navigator, lesson: Option<AttrValue>) {
    let link = ui.link.clone();
    let dispatch = ui.dispatch.clone();
    let pending_exchanges = Rc::new(RefCell::new(Vec::new()));
    let updates = Cell::new(0_u32);
    if !ui.link.has_open_cluster() && !browser::is_embedded() {
        report_storage_estimate(Rc::downgrade(&ui.link));
    }
    ui.link.start(
        start,
        defer_during_clicks(move |mut message| {
            let mut should_update_list = false;
            let needs_next_frame = match &mut message {
                Msg::FromWorker(FromWorker::Delta(delta)) => {
                    motion.update(delta);
                    if delta.has_jumped {
                        pending_exchanges.borrow_mut().clear();
                    }
                    pending_exchanges.borrow_mut().append(&mut delta.exchanges);
                    updates.set(updates.get() + 1);
                    let is_due = delta.clock.paused || updates.get().is_multiple_of(UPDATES_PER_LIST_REFRESH);
                    should_update_list = is_due && !pending_exchanges.borrow().is_empty();
                    true
                }
                Msg::FromWorker(FromWorker::Opened) => {
                    pending_exchanges.borrow_mut().clear();
                    true
                }
                Msg::FromWorker(FromWorker::SavedToSandbox) => {
                    keep_temporary_programs();
                    navigator.push(&Route::Sandbox);
                    false
                }
                Msg::FromWorker(FromWorker::LessonRun(run)) => {
                    if let Some(name) = &lesson {
                        saved::set_run(name, Some(run));
                    }
                    false
                }
                Msg::AddExchanges(_) => true,
                _ => false,
            };
            dispatch.dispatch(message);
            if needs_next_frame {
                let link = link.clone();
                let pending_exchanges = pending_exchanges.clone();
                browser::after_next_frame(move |frame_millis| {
                    if should_update_list {
                        return link.deliver(Msg::AddExchanges(pending_exchanges.take()));
                    }
                    // After a slow frame, wait as long as it took. Otherwise clicks and animations would get no time.
                    let pause = if frame_millis > SLOW_FRAME_MILLIS { frame_millis as u32 } else { 0 };
                    let request_frame = move || link.send(&ToWorker::RequestFrame);
                    if pause == 0 {
                        request_frame();
                    } else {
                        Timeout::new(pause, request_frame).forget();
                    }
                });
            }
        }),
    );
}

const ESTIMATE_INTERVAL_MILLIS: u32 = 5_000;

/// Tells the worker how much space the site uses. Only the page can ask the browser whether storage is persistent.
fn report_storage_estimate(link: Weak<WorkerLink>) {
    wasm_bindgen_futures::spawn_local(async move {
        while let Some(link) = link.upgrade() {
            if let Some((used, quota, persisted)) = browser::storage_estimate().await {
                link.send(&ToWorker::StorageEstimate { used, quota, persisted });
            }
            drop(link);
            TimeoutFuture::new(ESTIMATE_INTERVAL_MILLIS).await;
        }
    });
}
