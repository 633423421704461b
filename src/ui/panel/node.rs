//! A broker or controller.

use std::rc::Rc;

use shore_base::NodeId;
use shore_sim::{Action, NodeAction};
use shore_view::event::{EventEntry, Subject};
use shore_view::model::{Node, NodeState};
use shore_view::state::App;
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, events, facts};
use crate::ui::context::use_ui;
use crate::ui::faults::{FaultMenus, FaultProps};

pub fn node(app: &App, id: i32) -> Html {
    let Some(node) = app.screen.node(id) else { return Html::default() };
    let partitions = app.screen.topics.iter().flat_map(|topic| &topic.partitions);
    let replicas = partitions.clone().filter(|partition| partition.replicas.iter().any(|replica| replica.broker == id));
    let leads = partitions.filter(|partition| partition.leader == id).count();
    let now = app.screen.clock.now_micros;
    let state = match node.state {
        NodeState::Running if node.is_fenced => "running, fenced".to_owned(),
        NodeState::Running => "running".to_owned(),
        NodeState::Starting => "starting".to_owned(),
        NodeState::Stopping => "stopping".to_owned(),
        NodeState::Down => format!("down for {} s", node.down_seconds(now)),
    };
    let mut rows = vec![("State", state), ("Cluster id", app.screen.cluster_id.to_string())];
    if node.is_broker {
        rows.extend([
            ("Leads", text::count(leads, "partition")),
            ("Replicas", text::format_number(replicas.count() as i64)),
            ("Client connections", text::format_number(i64::from(node.connections))),
            ("Client requests", text::format_number(node.requests as i64)),
        ]);
    }
    if node.is_controller {
        let role = if node.is_active { "leads the quorum" } else { "follows the active controller" };
        rows.extend([("Controller", role.to_owned()), ("Epoch", node.epoch.to_string())]);
    }
    rows.push(("Date and time", text::timestamp(app.screen.clock.wall_millis)));
    let events = events::latest(app, &Subject::Node(id, node.name().into()));
    let faults = FaultProps::new(node, &app.screen, false);
    html! { <NodePanel node={node.clone()} {rows} {events} {faults} /> }
}

#[derive(PartialEq, Properties)]
struct NodeProps {
    node: Rc<Node>,
    rows: Vec<(&'static str, String)>,
    events: Vec<Rc<EventEntry>>,
    faults: FaultProps,
}

#[component]
fn NodePanel(props: &NodeProps) -> Html {
    let ui = use_ui();
    let node = &props.node;
    let act = |action: NodeAction| ui.on_command(Action::Node(NodeId(node.id), action));
    let subtitle = match (node.is_broker, node.is_controller) {
        (true, true) => "Broker and controller",
        (true, false) => "Broker",
        (false, _) => "Keeps the metadata and elects leaders",
    };
    html! {
        <Sheet title={node.name()} {subtitle}>
            <div class="actions">
                if node.state == NodeState::Down {
                    <button class="button" onclick={act(NodeAction::Start)}>{ "Start" }</button>
                } else {
                    <button class="button" disabled={node.state != NodeState::Running} onclick={act(NodeAction::Stop)}
                        title="Moves its partitions to other brokers first">{ "Stop cleanly" }</button>
                    <button class="button danger" onclick={act(NodeAction::Kill)}>{ "Kill" }</button>
                }
            </div>
            { facts(&props.rows) }
            <FaultMenus ..props.faults.clone() />
            { events::list(&props.events) }
        </Sheet>
    }
}
