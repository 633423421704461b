//! The Flow view: the stage as a graph of clients, topics and applications.

mod bar;
mod connect;
mod edges;
mod keys;
mod nodes;
pub mod tasks;
mod time;
mod topic;
mod viewport;

use std::rc::Rc;

use shore_page_model::protocol::Start;
use shore_page_model::state::{App, FlowMsg, FlowState, Msg, View, ViewChoice};
use shore_view::message::{Details, FlowFocus, Query, Screen};
use shore_view::text;
use yew::prelude::*;

use self::time::TimeChart;
use self::viewport::{on_pan, on_pan_start, use_arrangement};
use super::browser;
use super::context::{Ui, use_ui};

const VIEW_KEY: &str = "kafka-shore view";
const REFRESH_MILLIS: u64 = 250;
const BUSY_REFRESH_MILLIS: u64 = 1_000;

#[derive(PartialEq, Properties)]
pub struct FlowViewProps {
    pub state: Rc<FlowState>,
    pub is_running: bool,
}

#[component]
pub fn FlowView(props: &FlowViewProps) -> Html {
    let ui = use_ui();
    let state = &props.state;
    let flow = state.graph.clone().unwrap_or_default();
    let board = use_node_ref();
    let viewport = use_node_ref();
    let (arrangement, zoom_buttons) = use_arrangement(&viewport, &board, &flow);
    let edges = edges::use_edges(&board, state, arrangement);
    let application = flow.focus.application().and_then(|id| state.application(id));
    let has_figure = matches!(flow.focus, FlowFocus::Time(..) | FlowFocus::Tasks(_));
    let class = classes!(
        "flow",
        has_figure.then_some("with-figure"),
        matches!(flow.focus, FlowFocus::Operators(_)).then_some("opened"),
        flow.lineage.map(|_| "tracing"),
    );
    let empty_text =
        if props.is_running { "There are no topics yet. Create one with Add." } else { "No broker is ready." };
    html! {
        <>
            <div class="flow-viewport" ref={&viewport} onpointerdown={on_pan_start(&viewport)}
                onpointermove={on_pan(&viewport)}>
                <div {class} ref={board} onkeydown={keys::move_focus}>
                    if let Some(figure) = flow.time.clone() {
                        <TimeChart {figure} />
                    } else if let Some(application) = application.filter(|_| has_figure) {
                        { tasks::table(&ui, application) }
                    }
                    { application.filter(|_| has_figure).map(|application| nodes::failure(&ui, application)) }
                    { nodes::graph(&ui, state, &flow) }
                    { flow.workers.as_ref().map(|workers| connect::workers(&ui, workers)) }
                    if flow.omitted_topics > 0 {
                        <p class="muted">
                            { format!("The Topics screen has {}.", text::count(flow.omitted_topics, "more topic")) }
                        </p>
                    } else if flow.layers.is_empty() && state.graph.is_some() {
                        <p class="muted">{ empty_text }</p>
                    }
                    { edges }
                </div>
            </div>
            { bar::bar(&ui, state, &flow, zoom_buttons) }
        </>
    }
}

/// Whether the Sandbox begins with this view.
pub fn is_preferred() -> bool {
    browser::load(VIEW_KEY).is_some_and(|view| view == "flow")
}

/// Keeps [`App::flow`] up to date while the Flow view or the editor needs it.
#[hook]
pub fn use_flow_updates(ui: &Ui, app: &App, start: &Start) {
    let flow = &app.flow;
    // A link with an application opens this view, because the Brokers view does not show topologies.
    let is_link = matches!(start, Start::Shared { .. } | Start::Recorded(_));
    let has_switched = use_mut_ref(|| false);
    use_effect_with(is_link && !app.is_comparing() && has_application(&app.screen), {
        let ui = ui.clone();
        move |&shares_topology| {
            if shares_topology && !has_switched.replace(true) {
                ui.send(Msg::ResetView(ViewChoice::with_stage(true)));
            }
        }
    });
    let saves_view = flow.is_stored;
    use_effect_with(app.view_choice.prefers_flow(), move |&prefers_flow| {
        if saves_view && prefers_flow != is_preferred() {
            browser::store(VIEW_KEY, Some(if prefers_flow { "flow" } else { "brokers" }));
        }
    });
    let shows_code = app.is_editor_open && (flow.edited.is_some() || has_application(&app.screen));
    let shows_graph = app.view() == View::Flow;
    let is_needed = !app.screen.nodes.is_empty() && app.view() != View::Overview && (shows_graph || shows_code);
    let query = is_needed.then(|| Query::Flow(shows_graph.then(|| flow.query.clone())));
    let is_busy = flow.graph.as_ref().is_some_and(|graph| graph.is_busy);
    let refresh = app.refresh_key(if is_busy { BUSY_REFRESH_MILLIS } else { REFRESH_MILLIS });
    // Actions change the clients even while the clock is paused.
    let clients = app.screen.clock.paused.then(|| (app.screen.groups.clone(), app.screen.producers.len()));
    let ui = ui.clone();
    use_effect_with((query, refresh, clients, flow.finished_command), move |(query, ..)| {
        let Some(query) = query.clone() else { return };
        wasm_bindgen_futures::spawn_local(async move {
            if let Ok(Details::Flow(applications, graph)) = ui.link.ask(query).await {
                ui.send(Msg::Flow(FlowMsg::Loaded(applications, graph.map(Box::new))));
            }
        });
    });
}

fn has_application(screen: &Screen) -> bool {
    let groups = screen.groups.iter().filter(|group| !group.id.ends_with("-mm2"));
    let mut members = groups.flat_map(|group| &group.members);
    members.any(|member| member.is_streams || member.connect_tasks.is_some())
}
