//! The toolbar above the stage. It is the same in all views, and a lesson shows only what it allows.

mod menu;

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::protocol::{Command, ProjectCommand, RunChoice};
use shore_page_model::state::summary::replica::health_summary;
use shore_page_model::state::{App, Dialog, FlowMsg, Msg, View};
use shore_sim::{Action, AdminAction, GroupProtocol};
use shore_view::message::{NodeState, Screen};
use yew::prelude::*;

pub use self::menu::{Menu, MenuItem};
use super::context::{Ui, use_ui};
use super::elements::view_button;
use super::icons::{self, icon};
use super::live;
use super::projects::menu::ProjectMenu;
use super::router::{HistoryEntry, navigate};
use super::site::Route;
use super::{browser, clusters};

pub fn toolbar(ui: &Ui, app: &App) -> Html {
    let screen = &app.screen;
    let view = app.view();
    html! {
        <section class="toolbar" aria-label="Toolbar">
            if app.is_stored() || (app.flow.is_stored && app.is_replay()) {
                <ProjectMenu />
            }
            { screen.clusters.as_ref().map(|both| clusters::switch(ui, app, both)) }
            { view_switch(ui, app) }
            if let Some(both) = screen.clusters.as_ref().filter(|_| view == View::BothClusters) {
                if !ui.guide.is_limited {
                    <p class="cluster-health small muted">
                        { format!("Add and the drawer are for {}", both.site(both.shown).name) }
                    </p>
                }
            } else if view != View::Compare {
                { status(ui, screen) }
            }
            if app.source.has_outside_clients() {
                { screen.live.as_ref().map(|status| live::bars::actions(ui, app, status)) }
            } else if view == View::Compare {
                <div class="group push">{ examples_button(ui) }</div>
            } else if app.compare.open_run.is_none() {
                <Actions has_tasks={app.lesson.is_some()} is_editor_open={app.is_editor_open}
                    has_code={app.has_code() || app.runs_client_program()}
                    is_sandbox={app.flow.is_stored} has_several_brokers={screen.brokers().count() > 1}
                    has_zones={screen.zones.len() > 1} has_second_cluster={screen.clusters.is_some()}
                    new_application={app.flow.unused_application_id()} />
            }
        </section>
    }
}

fn view_switch(ui: &Ui, app: &App) -> Html {
    let view = app.view();
    let has_flow = !ui.guide.is_limited || app.teaches_streams() || app.view_choice.prefers_flow();
    let has_comparison = !ui.guide.is_lesson && app.can_show(View::Compare);
    let is_for_both = app.can_show(View::BothClusters) && matches!(view, View::BothClusters | View::Compare);
    let button = |label, target: View| {
        app.can_show(target).then(|| view_button(ui, label, view == target, Msg::ShowView(target)))
    };
    html! {
        if (app.can_show(View::Figure) || has_flow) && (!is_for_both || has_comparison) {
            <div class="tabs view-switch" role="group" aria-label="View" title="Switch with V">
                { button("Figure", View::Figure) }
                { button("Overview", View::Overview) }
                if is_for_both {
                    { button("Overview", View::BothClusters) }
                } else {
                    { button("Brokers", View::Brokers) }
                    { button("Flow", View::Flow).filter(|_| has_flow) }
                }
                if has_comparison {
                    <button class="button slim to-comparison" aria-pressed={(view == View::Compare).to_string()}
                        onclick={ui.on_send(Msg::ShowView(View::Compare))}>{ "Compare" }</button>
                }
            </div>
        }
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
            if props.has_code || props.is_editor_open || !guide.is_limited {
                <button class="button plain editor-toggle" data-anchor="tab:code" aria-keyshortcuts="C"
                    aria-pressed={props.is_editor_open.to_string()}
                    onclick={ui.on_send(Msg::ShowEditor(!props.is_editor_open))}>
                    { icon(icons::CODE) }{ "Code" }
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
        (Control::AddConsumer, "Add consumer", Dialog::NewConsumer(None)),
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
    let add_share_group = ui.on_open(Dialog::NewConsumer(Some(GroupProtocol::Share)));
    let add_application = ui.on_send(Msg::Flow(FlowMsg::ShowCode(props.new_application.clone(), None)));
    let add_cluster = sandbox_item("Second cluster", icons::COPY, ui.on_open(Dialog::AddCluster));
    let groups = [
        vec![
            dialog_item(Control::NewTopic, "Topic", icons::TOPIC, Dialog::NewTopic),
            dialog_item(Control::SendDialog, "Record", icons::RECORD, Dialog::Send { topic: None }),
        ],
        vec![
            dialog_item(Control::AddProducer, "Producer", icons::PRODUCER, Dialog::NewProducer),
            dialog_item(Control::AddConsumer, "Consumer", icons::CONSUMER, Dialog::NewConsumer(None)),
            sandbox_item("Share group", icons::SPREAD, add_share_group),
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
        MenuItem::new("New run with this set-up", icons::PLAY, begin(RunChoice::SameSetUp)),
        MenuItem::new("Reset to the start", icons::STEP_BACK, begin(RunChoice::FromStart)),
    ];
    if !props.is_sandbox && !browser::is_embedded() {
        let leave = Callback::from(|_| navigate(&Route::Sandbox, HistoryEntry::Push));
        runs.push(MenuItem::new("Discard, and go to my sandbox", icons::CLOSE, leave));
    }
    let mut groups = vec![runs];
    if props.has_several_brokers {
        let spread = ui.on_command(Action::Admin(AdminAction::SpreadPartitions));
        let latency = MenuItem::new("Latency between zones", icons::SPLIT, ui.on_open(Dialog::ZoneLatency));
        let mut items = vec![
            MenuItem::new("Assign zones", icons::SPLIT, ui.on_open(Dialog::AssignRacks)),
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
        groups.push(vec![MenuItem::new("Export for shore serve", icons::STORAGE, ui.on_command(Command::Export))]);
    }
    groups
}
