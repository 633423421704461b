//! The whole page.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use gloo::timers::callback::Timeout;
use gloo::timers::future::TimeoutFuture;
use shore_lesson::UnexplainedTerms;
use shore_page_model::protocol::{FromWorker, ProjectUpdate, Start, ToWorker};
use shore_page_model::state::record_tools::TopicFormats;
use shore_page_model::state::{App, Filter, FlowState, Msg, Source, Tab, View, ViewChoice, WorkerState};
use shore_view::message::Pricing;
use yew::prelude::*;

use super::browser;
use super::caption;
use super::clicks::defer_during_clicks;
use super::compare::{run_banner, use_comparison};
use super::context::{PageState, Ui};
use super::dialogs::dialogs;
use super::editor::discard_temporary_programs;
use super::editor::topology::TopologyPane;
use super::flow::{self, use_flow_updates};
use super::header::Header;
use super::keys::{Escape, listen_for_shortcuts};
use super::learn::challenge::replay_banner;
use super::learn::saved;
use super::live::source;
use super::motion::Motion;
use super::not_running::NotRunning;
use super::notices::{Banners, Toast, replay_progress};
use super::present;
use super::projects::{self, use_project_updates};
use super::site::PageView;
use super::url_query::{use_cluster_in_url, use_selection_in_url};
use super::worker_link::WorkerLink;
use super::workspace::workspace;

const PRICING_KEY: &str = "kafka-shore pricing";
const FORMATS_KEY: &str = "kafka-shore formats";

#[derive(PartialEq, Properties)]
pub struct PageProps {
    /// The cluster that is shown.
    pub start: Start,
    #[prop_or_default]
    pub view: PageView,
    /// The name of the lesson, if the cluster belongs to one.
    #[prop_or_default]
    pub lesson: Option<AttrValue>,
    #[prop_or_default]
    pub unexplained_terms: Rc<UnexplainedTerms>,
}

/// The page of one cluster, with all its views and controls.
#[component]
pub fn Page(props: &PageProps) -> Html {
    let state = use_reducer(|| {
        let notes = props.lesson.as_deref().map(saved::notes).unwrap_or_default();
        let is_stored = props.start == Start::Stored;
        let flow = FlowState { is_stored, ..FlowState::default() };
        let source = source();
        PageState(App {
            source,
            view_choice: ViewChoice::with_stage(is_stored && flow::is_preferred()),
            tab: if source.gives_advice() { Tab::Advice } else { Tab::default() },
            filter: Filter { range_seconds: source.has_real_load().then_some(300), ..Filter::default() },
            flow: Rc::new(flow),
            notes: Rc::new(notes),
            formats: Rc::new(TopicFormats::parse(&browser::load(FORMATS_KEY).unwrap_or_default())),
            pricing: browser::load(PRICING_KEY).and_then(|text| Pricing::parse(&text)).unwrap_or_default(),
            is_drawer_closed: props.lesson.is_some(),
            is_presenting: present::continues(),
            ..App::default()
        })
    });
    let link = use_memo((), |()| WorkerLink::for_cluster(&projects::current(), &props.start));
    let motion = use_memo((), |()| Motion::new());
    let ui = Ui {
        dispatch: state.dispatcher(),
        link: (*link).clone(),
        guide: Rc::new(state.0.guide(props.lesson.is_some(), props.unexplained_terms.clone())),
    };

    {
        let ui = ui.clone();
        let motion = (*motion).clone();
        let lesson = props.lesson.clone();
        use_effect_with(props.start.clone(), move |start| {
            let link = ui.link.clone();
            start_worker(ui, motion, start.clone(), lesson);
            move || {
                link.leave();
                discard_temporary_programs();
            }
        });
    }
    {
        let ui = ui.clone();
        let paused = state.0.screen.clock.paused;
        let escape = match &state.0 {
            App { is_presenting: true, selection: None, .. } => Escape::LeavesPresent,
            _ => Escape::ClosesPanel,
        };
        use_effect_with((paused, escape), move |&(paused, escape)| {
            let listener = listen_for_shortcuts(ui, paused, escape);
            move || drop(listener)
        });
    }

    {
        let ui = ui.clone();
        // Present and the dialog belong to the previous view, which the Back button can leave at any time.
        use_effect_with(props.view.clone(), move |_| {
            move || {
                ui.send(Msg::Present(false));
                ui.send(Msg::SetDialog(None));
            }
        });
    }

    use_cluster_in_url(&ui, &state.0);
    use_selection_in_url(&ui, &state.0);
    use_flow_updates(&ui, &state.0, &props.start);
    use_project_updates(&ui, &state.0, &props.start);
    use_comparison(&ui, &state.0, &props.start);
    use_worker_settings(&ui, &state.0);
    use_effect_with(state.0.pricing, |pricing| {
        browser::store(PRICING_KEY, (*pricing != Pricing::default()).then(|| pricing.to_text()).as_deref());
    });
    use_effect_with(state.0.formats.clone(), |formats| {
        browser::store(FORMATS_KEY, Some(&*formats.to_text()).filter(|text| !text.is_empty()));
    });

    let app = &state.0;
    let is_running = app.worker_state == WorkerState::Running;
    let screen = &app.screen;
    let has_cluster = matches!(app.worker_state, WorkerState::Starting | WorkerState::Running);
    let awaits_lesson =
        props.lesson.is_some() && app.page().is_none() && app.challenge.is_none() && app.incident.is_none();
    let is_loading = has_cluster && (screen.nodes.is_empty() || awaits_lesson);
    use_effect_with(is_loading, |is_loading| {
        if !is_loading {
            browser::finish_loading();
        }
    });
    use_effect_with(app.header().map(|header| header.title.clone()), |title| {
        let default = match source() {
            Source::Broker => "Your running broker",
            Source::Simulator => caption::HEADLINE,
        };
        browser::set_title(title.as_deref().unwrap_or(default))
    });
    let is_temporary = props.start != Start::Stored;
    let replay = match &app.challenge {
        Some(challenge) => Some(replay_banner(&ui, challenge, screen)),
        None if app.compare.open_run.is_some() => Some(run_banner(&ui, &app.compare, screen)),
        None => props.lesson.is_none().then(|| replay_progress(&ui, screen)),
    };
    let is_presenting = app.is_presenting && has_cluster;
    let class = classes!("page", screen.clock.paused.then_some("paused"), is_presenting.then_some("presenting"));
    html! {
        <ContextProvider<Ui> context={ui.clone()}>
            <div {class}>
                <Header clock={screen.clock} outage={screen.outage()} worker_state={app.worker_state.clone()}
                    cluster={screen.clusters.as_ref().map(|both| both.site(both.shown).name.clone())}
                    live={screen.live.clone()}
                    {is_temporary} shows_comparison={app.view() == View::Compare} />
                <Banners running={is_running} storage={screen.storage.clone()} crash={app.crash.clone()} />
                { replay }
                if has_cluster {
                    { workspace(&ui, props, app, &motion) }
                } else {
                    <NotRunning worker_state={app.worker_state.clone()} {is_temporary} />
                }
            </div>
            { dialogs(&ui, app) }
            <TopologyPane state={app.flow.clone()} is_paused={app.screen.clock.paused} />
            <Toast notice={app.notice.clone()} />
        </ContextProvider<Ui>>
    }
}

/// A new cluster starts with the default settings, so it gets them again.
#[hook]
fn use_worker_settings(ui: &Ui, app: &App) {
    let open_run = (app.challenge.as_ref().and_then(|challenge| challenge.open_run), app.compare.open_run.is_some());
    let cluster = (app.worker_state == WorkerState::Running, open_run);
    use_effect_with((app.show_internal, cluster), {
        let link = ui.link.clone();
        move |&(show_internal, _)| link.send(&ToWorker::ShowInternal(show_internal))
    });
    use_effect_with((app.filter.shows_node_requests, cluster), {
        let link = ui.link.clone();
        move |&(shown, _)| link.send(&ToWorker::ShowNodeRequests(shown))
    });
    use_effect_with(app.is_frozen, {
        let link = ui.link.clone();
        move |is_frozen| link.freeze(*is_frozen)
    });
}

/// A frame that took longer than this is slow.
const SLOW_FRAME_MILLIS: f64 = 25.0;

/// The request list is refreshed once per this many updates, in a separate frame, because rendering everything at once
/// takes too long.
const UPDATES_PER_LIST_REFRESH: u32 = 4;

/// Starts the worker, and asks it for one update of the screen per frame.
fn start_worker(ui: Ui, motion: Motion, start: Start, lesson: Option<AttrValue>) {
    if lesson.is_some() {
        caption::dismiss_headline();
    }
    let link = ui.link.clone();
    let page = ui.clone();
    let pending_exchanges = Rc::new(RefCell::new(Vec::new()));
    let updates = Cell::new(0_u32);
    if !ui.link.has_open_cluster() && !browser::is_embedded() && source() == Source::Simulator {
        report_storage_estimate(Rc::downgrade(&ui.link));
    }
    ui.link.start(
        start,
        defer_during_clicks(move |message| {
            let Some(mut message) = link.pass_to_caller(message) else { return };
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
                    false
                }
                Msg::FromWorker(FromWorker::Project(ProjectUpdate::Created(project))) => {
                    wasm_bindgen_futures::spawn_local(projects::add(page.clone(), project.clone()));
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
            page.send(message);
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
