//! The heading of a rack, with the buttons that kill and start all its brokers.

use std::rc::Rc;

use shore_base::NodeId;
use shore_lesson::Control;
use shore_sim::{Action, NodeAction};
use yew::prelude::*;

use crate::ui::context::{Ui, use_ui};

#[derive(PartialEq, Properties)]
pub struct RackProps {
    pub name: Rc<str>,
    /// The ids of the brokers that are not down, and of those that are.
    pub up: Vec<i32>,
    pub down: Vec<i32>,
    /// Set if the whole rack is down.
    pub down_seconds: Option<u64>,
}

#[component]
pub fn RackHead(props: &RackProps) -> Html {
    let ui = use_ui();
    let button = |verb: &str, brokers: &[i32], action: NodeAction| {
        html! {
            <button class="button plain slim" hidden={brokers.is_empty() || !ui.guide.shows(Control::Power)}
                aria-label={format!("{verb} rack {}", props.name)} onclick={on_all(&ui, brokers, action)}>
                { format!("{verb} rack") }
            </button>
        }
    };
    html! {
        <header>
            <h3 title={props.name.clone()}>{ format!("Rack {}", props.name) }</h3>
            { button("Kill", &props.up, NodeAction::Kill) }
            { button("Start", &props.down, NodeAction::Start) }
            if let Some(seconds) = props.down_seconds {
                <p class="small failing">{ format!("down for {seconds} s") }</p>
            }
        </header>
    }
}

/// Takes the same action on several brokers.
pub fn on_all(ui: &Ui, brokers: &[i32], action: NodeAction) -> Callback<MouseEvent> {
    let actions: Vec<Action> = brokers.iter().map(|&id| Action::Node(NodeId(id), action.clone())).collect();
    let ui = ui.clone();
    Callback::from(move |_| {
        for action in &actions {
            ui.command(action.clone());
        }
    })
}
