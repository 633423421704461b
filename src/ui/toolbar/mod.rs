//! The toolbar above the stage. It is the same in all views, and a lesson shows only what it allows.

mod menu;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::protocol::{Command, ProjectCommand, RunChoice};
use shore_page_model::state::summary::replica::health_summary;
use shore_page_model::state::{App, Dialog, FlowMsg, Msg, View};
use shore_sim::{Action, AdminAction};
use shore_view::message::{NodeState, Screen};
use yew::prelude::*;

pub use self::menu::{Menu, MenuItem};
use super::context::{Ui, use_ui};
use super::icons::{self, icon};
use super::projects::menu::ProjectMenu;
use super::router::{HistoryEntry, Link, navigate, return_to_stage};
use super::site::{PageView, Route};
use super::{browser, clusters, live, present};

pub fn toolbar(ui: &Ui, app: &App, page: &PageView) -> Html {
    let screen = &app.screen;
    let view = app.view();
    html! {
        <section class="toolbar row" aria-label="Toolbar">
            if app.is_stored() || (app.flow.is_stored && app.is_replay()) {
                <ProjectMenu />
            }
            { screen.clusters.as_ref().map(|both| clusters::switch(ui, app, both)) }
            { view_switch(ui, app, page) }
            if let Some(both) = screen.clusters.as_ref().filter(|_| view == View::BothClusters) {
                if !ui.guide.is_limited {
                    <p class="cluster-health small muted">
                        { format!("Add and the drawer are for {}", both.site(both.shown).name) }
                    </p>
                }
            } else if view != View::Compare {
                { status(ui, screen) }
            }
            // The other pages have their own buttons.
            if *page == PageView::Cluster {
                { actions(ui, app) }
            }
        </section>
    }
}

fn actions(ui: &Ui, app: &App) -> Html {
    let screen = &app.screen;
    html! {
        if app.source.has_outside_clients() {
            { screen.live.as_ref().map(|status| live::bars::actions(ui, app, status)) }
        } else if app.view() == View::Compare {
            <div class="group">{ examples_button(ui) }</div>
        } else if app.compare.open_run.is_some() {
            <div class="group">{ present_button(ui) }</div>
        } else {
            <Actions has_tasks={app.lesson.is_some()} is_editor_open={app.is_editor_open}
                has_code={app.has_code() || app.runs_client_program()}
                is_sandbox={app.flow.is_stored} has_several_brokers={screen.brokers().count() > 1}
                has_zones={screen.zones.len() > 1} has_second_cluster={screen.clusters.is_some()}
                new_application={app.flow.unused_application_id()} />
        }
    }
}

fn view_switch(ui: &Ui, app: &App, page: &PageView) -> Html {
    let view = app.view();
    let has_flow = !ui.guide.is_limited || app.teaches_streams() || app.view_choice.prefers_flow();
    let has_comparison = !ui.guide.is_lesson && app.can_show(View::Compare);
    let is_for_both = app.can_show(View::BothClusters) && matches!(view, View::BothClusters | View::Compare);
    let button = |label: &'static str, target: View| {
        let class = classes!("button", "slim", (target == View::Compare).then_some("to-comparison"));
        let is_pressed = view == target && *page == PageView::Cluster;
        let onclick = ui.on_click(move |ui| {
            ui.send(Msg::ShowView(target));
            return_to_stage();
        });
        html! {
            if app.can_show(target) {
                <button {class} aria-pressed={is_pressed.to_string()} {onclick}>{ label }</button>
            }
        }
    };
    let link = |label: &'static str, view: PageView, is_current: bool| {
        html! { <Link {view} {is_current} classes="button slim">{ label }</Link> }
    };
    html! {
        <div class="tabs view-switch" role="group" aria-label="View">
            { button("Figure", View::Figure) }
            { button("Overview", View::Overview) }
            if is_for_both {
                { button("Overview", View::BothClusters) }
            } else {
                { button("Brokers", View::Brokers) }
                { has_flow.then(|| button("Flow", View::Flow)) }
            }
            { has_comparison.then(|| button("Compare", View::Compare)) }
            { link("Topics", PageView::Topics, matches!(page, PageView::Topics | PageView::Topic { .. })) }
            // The first hour of the course needs neither.
            if ui.guide.explains("schema") {
                { link("Schemas", PageView::Schemas, *page == PageView::Schemas) }
                { link("Security", PageView::Security, *page == PageView::Security) }
            }
        </div>
    }
}

fn present_button(ui: &Ui) -> Html {
    html! {
        <button class="button plain with-label" aria-label="Present" aria-keyshortcuts="F"
            title="Shows only the stage, as large as possible (F)" onclick={ui.on_send(Msg::Present(true))}>
            { icon(icons::PRESENT) }<span>{ "Present" }</span>
        </button>
    }
}

fn examples_button(ui: &Ui) -> Html {
    html! { <button class="button plain" onclick={ui.on_open(Dialog::Examples)}>{ "Examples" }</button> }
}

fn status(ui: &Ui, screen: &Screen) -> Html {
    let brokers = screen.brokers().count();
    let running = screen.brokers().filter(|node| node.state == NodeState::Running).count();
    let (worst, problems) = health_summary(screen.topics.iter().filter(|topic| !topic.internal));
    html! {
        <p class="cluster-health small">
            if brokers > 1 {
                <span class="muted">{ format!("{running} of {brokers} brokers up") }</span>
            }
            if let Some(problems) = ui.guide.explained_parts(&problems) {
                <span class={classes!("problems", worst.slug())} title="Internal topics are not counted">
                    { "Partitions: " }{ problems }
                </span>
            }
        </p>
    }
}

#[derive(PartialEq, Properties)]
struct ActionsProps {
    has_tasks: bool,
    /// The lesson or the challenge comes with files.
    has_code: bool,
    is_editor_open: bool,
    is_sandbox: bool,
    has_several_brokers: bool,
    has_zones: bool,
    has_second_cluster: bool,
    new_application: Rc<str>,
}

#[component]
fn Actions(props: &ActionsProps) -> Html {
    let ui = use_ui();
    let guide = &ui.guide;
    let additions = add_menu(&ui, props);
    let controls_label = if guide.is_limited { "Show all controls" } else { "Show fewer controls" };
    html! {
        <div class="group">
            if props.has_tasks && guide.is_limited {
                { task_buttons(&ui) }
            } else if additions.iter().any(|items| !items.is_empty()) {
                <Menu label="Add" icon={icons::PLUS} shortcut="N" groups={additions} />
            }
            if guide.is_lesson {
                <button class="button plain with-label" aria-label={controls_label} title={controls_label}
                    onclick={ui.on_send(Msg::ToggleControls)}>
                    { icon(icons::SLIDERS) }<span>{ controls_label }</span>
                </button>
            } else {
                { examples_button(&ui) }
                <Menu label="Cluster" groups={cluster_menu(&ui, props)} />
            }
            { present_button(&ui) }
            if props.has_code || props.is_editor_open || !guide.is_limited {
                <button class="button plain with-label editor-toggle" data-anchor="tab:code" aria-keyshortcuts="C"
                    aria-label="Code" aria-pressed={props.is_editor_open.to_string()}
                    onclick={ui.on_send(Msg::ShowEditor(!props.is_editor_open))}>
                    { icon(icons::CODE) }<span>{ "Code" }</span>
                </button>
            }
        </div>
    }
}

/// The few entries of the Add menu that a lesson needs. They are buttons, so that a task can highlight them.
fn task_buttons(ui: &Ui) -> Html {
    let all = [
        (Control::NewTopic, "New topic", Dialog::NewTopic),
        (Control::AddProducer, "Add producer", Dialog::NewProducer),
        (Control::AddConsumer, "Add consumer", Dialog::NewConsumer),
        (Control::AddProcessor, "Add processor", Dialog::NewProcessor),
        (Control::AddConnector, "Add connector", Dialog::Connector(None)),
        (Control::SendDialog, "Send a record", Dialog::Send { topic: None }),
    ];
    let button = |(control, label, dialog): (Control, &'static str, Dialog)| {
        let anchor = format!("control:{}", control.name());
        html! { <button class="button" data-anchor={anchor} onclick={ui.on_open(dialog)}>{ label }</button> }
    };
    html! { { for all.into_iter().filter(|(control, ..)| ui.guide.shows(*control)).map(button) } }
}

fn add_menu(ui: &Ui, props: &ActionsProps) -> Vec<Vec<MenuItem>> {
    let dialog_item =
        |control, label, icon, dialog| ui.guide.shows(control).then(|| MenuItem::new(label, icon, ui.on_open(dialog)));
    let sandbox_item = |label, icon, onclick| (!ui.guide.is_lesson).then(|| MenuItem::new(label, icon, onclick));
    let add_application = ui.on_send(Msg::Flow(FlowMsg::ShowCode(props.new_application.clone(), None)));
    let add_cluster = sandbox_item("Second cluster", icons::COPY, ui.on_open(Dialog::AddCluster));
    let groups = [
        vec![
            dialog_item(Control::NewTopic, "Topic", icons::TOPIC, Dialog::NewTopic),
            dialog_item(Control::SendDialog, "Record", icons::RECORD, Dialog::Send { topic: None }),
        ],
        vec![
            dialog_item(Control::AddProducer, "Producer", icons::PRODUCER, Dialog::NewProducer),
            dialog_item(Control::AddConsumer, "Consumer", icons::CONSUMER, Dialog::NewConsumer),
        ],
        vec![
            dialog_item(Control::AddProcessor, "Processor", icons::PROCESSOR, Dialog::NewProcessor),
            sandbox_item("Streams application", icons::CODE, add_application),
            dialog_item(Control::AddConnector, "Connector", icons::LINKS, Dialog::Connector(None)),
        ],
        vec![
            sandbox_item("Broker", icons::BROKER, ui.on_command(Command::AddBroker)),
            add_cluster.filter(|_| !props.has_second_cluster),
        ],
    ];
    groups.into_iter().map(|items| items.into_iter().flatten().collect()).collect()
}

fn cluster_menu(ui: &Ui, props: &ActionsProps) -> Vec<Vec<MenuItem>> {
    let begin = |choice| ui.on_command(ProjectCommand::Begin(choice));
    let mut runs = vec![
        MenuItem::new("New run with this set-up", icons::PLAY, begin(RunChoice::SameSetUp(Default::default()))),
        MenuItem::new("Reset to the start", icons::STEP_BACK, begin(RunChoice::FromStart)),
    ];
    if !props.is_sandbox && !browser::is_embedded() {
        let leave = Callback::from(|_| navigate(&Route::Sandbox, HistoryEntry::Push));
        runs.push(MenuItem::new("Discard, and go to my sandbox", icons::CLOSE, leave));
    }
    let settings = MenuItem::new("Cluster settings", icons::SLIDERS, ui.on_open(Dialog::ClusterSettings));
    let mut groups = vec![runs, vec![settings]];
    if props.has_several_brokers {
        let spread = ui.on_command(Action::Admin(AdminAction::SpreadPartitions));
        let latency = MenuItem::new("Latency between zones", icons::SPLIT, ui.on_open(Dialog::ZoneLatency));
        let mut items = vec![
            MenuItem::new("Spread replicas", icons::SPREAD, spread),
            MenuItem::new("Rolling restart", icons::BROKER, ui.on_open(Dialog::RollingRestart)),
        ];
        items.extend(props.has_zones.then_some(latency));
        groups.push(items);
    }
    if props.has_second_cluster {
        groups.push(vec![
            MenuItem::new("MirrorMaker 2", icons::COPY, ui.on_open(Dialog::MirrorMaker)),
            MenuItem::new("Link between the clusters", icons::LINKS, ui.on_open(Dialog::ClusterLink)),
        ]);
    }
    if !browser::is_embedded() {
        groups.push(vec![
            MenuItem::new("Save a picture", icons::PICTURE, present::on_save_picture(ui)),
            MenuItem::new("Export for shore serve", icons::STORAGE, ui.on_command(Command::Export)),
        ]);
    }
    groups
}
