//! The repairs of a broker's host. In an incident, they replace the fault menus.

use core::time::Duration;

use shore_base::NodeId;
use shore_sim::{Action, LinkAction, LinkEnd, NodeAction};
use shore_view::message::{DiskState, Node, NodeState};
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::faults::NORMAL_LINKS;

pub fn repairs(ui: &Ui, node: &Node) -> Html {
    let id = NodeId(node.id);
    let is_down = node.state == NodeState::Down;
    // `action` is `None` if the repair would change nothing.
    let repair = |label: &'static str, action: Option<Action>, result: &'static str| {
        let ui = ui.clone();
        let onclick = move |_| match action.clone() {
            Some(action) => {
                ui.command(action);
                ui.notify(result, false);
            }
            None => ui.notify("That was not needed on this host.", false),
        };
        html! { <button class="button" disabled={!is_down} {onclick}>{ label }</button> }
    };
    let free_space = (node.faults.disk == DiskState::Full).then_some(Action::Node(id, NodeAction::HealDisk));
    let replace_disk = Some(Action::Node(id, NodeAction::ReplaceDisk));
    let normal_latency =
        LinkAction::SetLatency { of: Some(LinkEnd::Node(id)), latency: NORMAL_LINKS, jitter: Duration::ZERO };
    let replace_card = node.faults.has_slow_links.then_some(Action::Link(normal_latency));
    let firewall_rule = |&other: &i32| {
        let heal = Action::Link(LinkAction::Heal { from: LinkEnd::Node(id), to: LinkEnd::Node(NodeId(other)) });
        html! {
            <>
                <p>{ format!("A firewall rule drops all traffic to and from node {other}.") }</p>
                <button class="button" onclick={ui.on_command(heal)}>{ "Delete the rule" }</button>
            </>
        }
    };
    html! {
        <>
            <>{ for node.faults.cut_off.iter().map(firewall_rule) }</>
            <p class="muted">{ "Stop the broker for these repairs, and start it afterwards." }</p>
            { repair("Free disk space", free_space, "The files of the other program are deleted.") }
            { repair("Install an empty disk", replace_disk, "The broker will fetch all records from the leaders.") }
            { repair("Replace the network card", replace_card, "The host has a new network card.") }
        </>
    }
}
