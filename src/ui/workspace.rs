//! The panes of the page: the stage above the drawer, and beside them the editor, the panel and the lesson.
//! `www/styles/workspace.css` arranges them.

use std::rc::Rc;

use shore_page_model::state::{App, Tab, View, WorkerState};
use yew::prelude::*;

use super::app::PageProps;
use super::caption::CaptionBar;
use super::compare::CompareView;
use super::context::Ui;
use super::drawer::Drawer;
use super::editor::editor;
use super::figure::figure;
use super::flow::FlowView;
use super::learn::LessonColumn;
use super::learn::challenge::{pane_tabs, system_card};
use super::live::{self, connect::ConnectCard, overview::Overview};
use super::motion::Motion;
use super::panel::Panel;
use super::schemas::schemas;
use super::security::security;
use super::site::PageView;
use super::stage::{Stage, rolling_restart};
use super::time::TimeBar;
use super::toolbar::toolbar;
use super::topics::topics;
use super::{clusters, code};

pub fn workspace(ui: &Ui, props: &PageProps, app: &App, motion: &Motion) -> Html {
    let screen = &app.screen;
    let lesson = &props.lesson;
    let view = app.view();
    let shows_stage = props.view == PageView::Cluster;
    if let (true, View::Connect, Some(status)) = (shows_stage, view, &screen.live) {
        return html! { <main class="connecting"><ConnectCard live={status.clone()} /></main> };
    }
    let shows_comparison = shows_stage && view == View::Compare;
    let shows_editor = shows_stage && app.is_editor_open && !shows_comparison;
    let drawer_class = match app.tab {
        _ if !shows_stage => Some("with-topics"),
        _ if app.is_drawer_closed => Some("without-drawer"),
        Tab::Metrics => Some("with-metrics"),
        Tab::Terminal => Some("with-terminal"),
        Tab::Requests if app.filter.evidence.is_some() => Some("with-metrics"),
        _ => None,
    };
    let needs_height = matches!(view, View::Flow | View::Overview | View::BothClusters);
    let class = classes!(
        "work",
        drawer_class,
        shows_comparison.then_some("with-comparison"),
        lesson.is_some().then_some("in-lesson"),
        shows_editor.then_some("with-editor"),
        app.selection.is_some().then_some("with-panel"),
        (needs_height && shows_stage).then_some("with-flow")
    );
    let shared_app = Rc::new(app.clone());
    // Yew matches children from the last one. If their number changed, the editor would lose the focus.
    html! {
        <main {class} tabindex="-1" data-challenge-pane={app.challenge.as_ref().map(|it| it.pane.name())}>
            { pane_tabs(ui, app) }
            { toolbar(ui, app, &props.view) }
            <CaptionBar app={shared_app.clone()} start={props.start.clone()} view={props.view.clone()} />
            { main_region(ui, props, app, motion) }
            if shows_comparison {
                <div class="time group" hidden=true></div>
            } else if !app.source.controls_time() {
                { live::bars::time_bar(ui, app) }
            } else if app.worker_state == WorkerState::Running {
                <TimeBar clock={screen.clock} history={screen.history.clone()}
                    is_paused_by_lesson={app.progress.is_pausing} is_presenting={app.is_presenting}
                    rebuilt_percent={screen.tasks.rebuilt_percent} />
            } else {
                <div class="time group"></div>
            }
            if shows_stage {
                { splitter("drawer", "horizontal", !app.is_drawer_closed) }
                <Drawer app={shared_app.clone()} />
                { splitter("editor", "vertical", shows_editor) }
                { editor(app, lesson.clone()) }
            }
            <div class="side">
                if let Some(name) = lesson {
                    { splitter("lesson", "vertical", true) }
                    <LessonColumn {name} app={shared_app.clone()} start={props.start.clone()} />
                }
                { splitter("panel", "vertical", app.selection.is_some()) }
                <Panel app={shared_app} />
            </div>
        </main>
    }
}

/// Resizes the element that follows it. `www/splitter.js` defines the element.
fn splitter(pane: &'static str, orientation: &'static str, is_shown: bool) -> Html {
    html! { <pane-splitter data-pane={pane} aria-orientation={orientation} hidden={!is_shown}></pane-splitter> }
}

fn main_region(ui: &Ui, props: &PageProps, app: &App, motion: &Motion) -> Html {
    let (label, class, content) = match &props.view {
        PageView::Cluster if app.view() == View::Compare => {
            return html! { <CompareView key="Compare" state={app.compare.clone()} /> };
        }
        PageView::Cluster => ("Cluster", "stage-region", stage(ui, props, app, motion)),
        PageView::Topics => ("Topics", "topics-region", topics(app, None)),
        PageView::Topic { topic } => ("Topics", "topics-region", topics(app, Some(topic))),
        PageView::Schemas => ("Schemas", "topics-region", schemas(app, None)),
        PageView::Security => ("Security", "topics-region", security(app, None)),
    };
    html! { <section key={label} {class} aria-label={label} tabindex="-1">{ content }</section> }
}

/// The brokers, the flow, or the figure of a lesson.
fn stage(ui: &Ui, props: &PageProps, app: &App, motion: &Motion) -> Html {
    let screen = &app.screen;
    let is_running = app.worker_state == WorkerState::Running && screen.is_ready();
    let is_rebuilding = screen.tasks.rebuilt_percent.is_some();
    let content = match app.view() {
        View::Figure => app.figure().map(|shown| figure(ui, app, shown)),
        View::BothClusters => screen.clusters.as_ref().map(|both| clusters::overview(ui, both, is_rebuilding)),
        View::Overview => Some(html! { <Overview screen={screen.clone()} /> }),
        View::Flow => Some(html! { <FlowView state={app.flow.clone()} {is_running} /> }),
        View::Brokers => Some(html! {
            <Stage screen={screen.clone()} selection={app.selection.clone()} show_internal={app.show_internal}
                jumps={app.jumps} motion={motion.clone()} running={is_running}
                topic_choice={app.topic_choice.clone()} />
        }),
        // These replace the whole region.
        View::Compare | View::Connect => None,
    };
    html! {
        <>
            if let Some(status) = &screen.tasks.rolling_restart {
                { rolling_restart(ui, status) }
            }
            { content }
            { code::lesson_panel(app) }
            { system_card(ui, app, &props.start).unwrap_or_default() }
        </>
    }
}
