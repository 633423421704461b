//! The controllers: which of them leads, and how far each has stored the metadata log.

use std::rc::Rc;

use shore_page_model::state::{App, Selection};
use shore_view::message::{Node, NodeState};
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, facts};
use crate::ui::context::use_ui;
use crate::ui::elements::select_button;
use crate::ui::faults::power_action;

pub fn quorum(app: &App) -> Html {
    let controllers = app.screen.nodes.iter().filter(|node| node.is_controller).cloned().collect::<Vec<_>>();
    html! { <QuorumPanel {controllers} /> }
}

#[derive(PartialEq, Properties)]
struct QuorumProps {
    controllers: Vec<Rc<Node>>,
}

#[component]
fn QuorumPanel(props: &QuorumProps) -> Html {
    let ui = use_ui();
    let controllers = &props.controllers;
    let active = controllers.iter().filter(|node| node.is_active).max_by_key(|node| node.epoch);
    let majority = controllers.len() / 2 + 1;
    let rows = [
        ("Active controller", active.map_or("none: topics and leaders cannot change".to_owned(), |node| node.name())),
        ("Epoch", active.map_or("-".to_owned(), |node| node.epoch.to_string())),
        ("Needed for changes", format!("{majority} of {}", controllers.len())),
    ];
    let row = |node: &Rc<Node>| {
        let (verb, action) = power_action(node);
        let is_cut_off = active.is_some_and(|leader| {
            leader.machine.unreachable.contains(&node.id) || node.machine.unreachable.contains(&leader.id)
        });
        let records =
            if node.state == NodeState::Down { "-".to_owned() } else { text::format_number(node.metadata_end) };
        let state = match node.state {
            NodeState::Running if is_cut_off => "cut off",
            NodeState::Running if node.is_active => "leads",
            NodeState::Running if active.is_none_or(|leader| leader.epoch != node.epoch) => "waits",
            NodeState::Running => "follows",
            NodeState::Starting => "starting",
            NodeState::Stopping => "stopping",
            NodeState::Down => "down",
        };
        html! {
            <tr key={node.id}>
                <td>{ select_button(&ui, node.name(), Selection::Node { id: node.id }) }</td>
                <td>{ state }</td>
                <td>{ records }</td>
                <td>
                    <button data-anchor={format!("power:{}", node.id)} class="button slim"
                        onclick={ui.on_command(action)} aria-label={format!("{verb} controller {}", node.id)}>
                        { verb }
                    </button>
                </td>
            </tr>
        }
    };
    html! {
        <Sheet title="Controllers" subtitle="They store the metadata and elect partition leaders">
            { facts(&rows) }
            <table class="table of-text members">
                <thead>
                    <tr>
                        <th>{ "Node" }</th>
                        <th>{ "State" }</th>
                        <th title="The end of its metadata log">{ "Records" }</th>
                        <th></th>
                    </tr>
                </thead>
                <tbody>{ for controllers.iter().map(row) }</tbody>
            </table>
        </Sheet>
    }
}
