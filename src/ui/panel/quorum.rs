//! The controllers: which of them leads, and how far each has stored the metadata log.

use std::rc::Rc;

use shore_base::NodeId;
use shore_sim::{Action, NodeAction};
use shore_view::message::{Node, NodeState};
use shore_view::state::{App, Selection};
use shore_view::text;
use yew::prelude::*;

use super::{Sheet, facts};
use crate::ui::context::use_ui;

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
    let active = controllers.iter().find(|node| node.is_active);
    let majority = controllers.len() / 2 + 1;
    let rows = [
        ("Active controller", active.map_or("none: topics and leaders cannot change".to_owned(), |node| node.name())),
        ("Epoch", active.map_or("-".to_owned(), |node| node.epoch.to_string())),
        ("Needed for changes", format!("{majority} of {}", controllers.len())),
    ];
    let row = |node: &Rc<Node>| {
        let act = |action: NodeAction| ui.on_command(Action::Node(NodeId(node.id), action));
        let state = match node.state {
            NodeState::Running if node.is_active => "leads",
            NodeState::Running if active.is_none() => "waits",
            NodeState::Running => "follows",
            NodeState::Starting => "starting",
            NodeState::Stopping => "stopping",
            NodeState::Down => "down",
        };
        html! {
            <tr key={node.id}>
                <td><button class="button plain slim" onclick={ui.on_select(Selection::Node { id: node.id })}>{ node.name() }</button></td>
                <td>{ state }</td>
                <td>{ text::format_number(node.metadata_end) }</td>
                <td>
                    if node.state == NodeState::Down {
                        <button data-anchor={format!("power:{}", node.id)} class="button slim" onclick={act(NodeAction::Start)} aria-label={format!("Start controller {}", node.id)}>{ "Start" }</button>
                    } else {
                        <button data-anchor={format!("power:{}", node.id)} class="button slim" onclick={act(NodeAction::Kill)} aria-label={format!("Kill controller {}", node.id)}>{ "Kill" }</button>
                    }
                </td>
            </tr>
        }
    };
    html! {
        <Sheet title="Controllers" subtitle="Keep the metadata and elect leaders">
            { facts(&rows) }
            <table class="table members">
                <thead><tr><th>{ "Node" }</th><th>{ "State" }</th><th title="The end of its metadata log">{ "Records" }</th><th></th></tr></thead>
                <tbody>{ for controllers.iter().map(row) }</tbody>
            </table>
        </Sheet>
    }
}
