//! A broker or controller.

use std::rc::Rc;

use shore_base::NodeId;
use shore_sim::{Action, NodeAction};
use shore_view::event::{EventEntry, Subject};
use shore_view::model::{Node, NodeState};
use shore_view::state::App;
use shore_view::text;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::{Sheet, events, facts};
use crate::ui::context::{Ui, use_ui};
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
    let is_member =
        |other: &&Rc<Node>| other.rack.is_some() && other.rack == node.rack && other.state != NodeState::Down;
    let rack_members: Vec<i32> = app.screen.brokers().filter(is_member).map(|other| other.id).collect();
    let faults = FaultProps::new(node, &app.screen, false);
    html! { <NodePanel node={node.clone()} {rows} {events} {faults} {rack_members} /> }
}

#[derive(PartialEq, Properties)]
struct NodeProps {
    node: Rc<Node>,
    rows: Vec<(&'static str, String)>,
    events: Vec<Rc<EventEntry>>,
    faults: FaultProps,
    /// The running brokers in the rack of this one.
    rack_members: Vec<i32>,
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
                    <button data-anchor="control:start" class="button" onclick={act(NodeAction::Start)}>{ "Start" }</button>
                } else {
                    <button data-anchor="control:stop" class="button" disabled={node.state != NodeState::Running} onclick={act(NodeAction::Stop)}
                        title="Moves its partitions to other brokers first">{ "Stop cleanly" }</button>
                    <button class="button danger" onclick={act(NodeAction::Kill)}>{ "Kill" }</button>
                }
            </div>
            { facts(&props.rows) }
            if node.is_broker {
                { rack(&ui, props) }
            }
            <FaultMenus ..props.faults.clone() />
            { events::list(&props.events) }
        </Sheet>
    }
}

const RACKS: [&str; 3] = ["a", "b", "c"];

fn rack(ui: &Ui, props: &NodeProps) -> Html {
    let (id, current) = (NodeId(props.node.id), props.node.rack.as_deref());
    let onchange = {
        let ui = ui.clone();
        Callback::from(move |event: Event| {
            let rack = Some(event.target_unchecked_into::<HtmlSelectElement>().value()).filter(|rack| !rack.is_empty());
            ui.command(Action::Node(id, NodeAction::SetRack { rack }));
        })
    };
    let kill = {
        let (ui, members) = (ui.clone(), props.rack_members.clone());
        Callback::from(move |_| members.iter().for_each(|&id| ui.command(Action::Node(NodeId(id), NodeAction::Kill))))
    };
    let racks = RACKS.into_iter().chain(current.filter(|rack| !RACKS.contains(rack)));
    html! {
        <>
            <label class="field"><span>{ "Rack" }</span>
                <select {onchange}>
                    <option value="" selected={current.is_none()}>{ "none" }</option>
                    <>{ for racks.map(|rack| html! { <option selected={current == Some(rack)}>{ rack }</option> }) }</>
                </select>
                <small>{ "The broker restarts to read broker.rack. New topics spread their replicas over the racks." }</small>
            </label>
            if let Some(rack) = current.filter(|_| !props.rack_members.is_empty()) {
                <div class="actions"><button data-anchor="control:kill-rack" class="button danger" onclick={kill}>{ format!("Kill rack {rack}") }</button></div>
            }
        </>
    }
}
