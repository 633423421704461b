//! Faults for real clients. Nothing can be rewound here, so each one needs a confirmation.

use std::rc::Rc;

use shore_base::Collect;
use shore_page_model::protocol::Command;
use shore_page_model::state::request_faults::{self, APIS, EFFECTS};
use shore_sim::{Action, FaultAction, LinkAction, NodeAction, ZoneAction};
use shore_view::message::{LiveStatus, Screen};
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::dialogs::{Form, Frame, Input, OnSubmit};
use crate::ui::elements::name_option;

pub const WARNING: &str =
    "It hits your real clients, and nothing can be rewound here. Some faults lose or duplicate records.";

/// The title and the button of the question before a fault. `None` for other commands.
pub fn question(command: &Command) -> Option<(&'static str, &'static str)> {
    Some(match command.action()? {
        Action::Node(_, NodeAction::Start | NodeAction::HealDisk) => return None,
        Action::Node(_, NodeAction::Kill) => ("Kill this node?", "Kill it"),
        Action::Node(..) => ("Inject this fault into the node?", "Inject it"),
        Action::Link(LinkAction::Isolate { .. }) => ("Isolate this node?", "Isolate it"),
        Action::Link(LinkAction::Cut { .. } | LinkAction::DropConnections { .. }) => ("Break this link?", "Break it"),
        Action::Zone(ZoneAction::Kill { .. }) => ("Kill all nodes of this zone?", "Kill them"),
        Action::Zone(ZoneAction::Isolate { .. }) => ("Isolate this zone?", "Isolate it"),
        Action::Rule(_) => ("Make the next request fail?", "Make it fail"),
        _ => return None,
    })
}

pub fn dialog(ui: &Ui, screen: &Screen, live: &LiveStatus) -> Html {
    let producers = screen.producers.iter().filter_map(|producer| producer.live.as_ref());
    let members = screen.groups.iter().flat_map(|group| &group.members).filter_map(|member| member.live.as_ref());
    let clients = producers.chain(members).map(|client| client.id.clone()).collect_set();
    let onsubmit = OnSubmit::from(|form: Form| {
        let times = form.trimmed("times").parse().ok()?;
        let rule = request_faults::rule(&form.text("api"), &form.text("effect"), form.optional("client"), times)?;
        Some(Action::Rule(rule).into())
    });
    let option = |label: &str, is_first: bool| name_option(&label.into(), is_first);
    let remove = |(name, action): &(Rc<str>, Rc<str>)| {
        let onclick = ui.on_command(Action::Fault(FaultAction::RemoveRule { name: Some(name.to_string()) }));
        html! {
            <li key={&**name} class="group">
                <code>{ action.clone() }</code>
                <button type="button" class="button slim push" {onclick}>{ "Remove" }</button>
            </li>
        }
    };
    html! {
        <Frame title="Add a fault" action="Add the fault" {onsubmit}>
            <ul class="active-faults stack wraps">{ for live.rules.iter().map(remove) }</ul>
            <p>{ "The fault hits the next requests of your real clients. The Events tab shows when." }</p>
            <label class="field"><span>{ "Client" }</span>
                <select name="client">
                    <option value="" selected=true>{ "Any client" }</option>
                    <>{ for clients.iter().map(|client| name_option(client, false)) }</>
                </select>
            </label>
            <label class="field"><span>{ "Request" }</span>
                <select name="api">{ for APIS.iter().map(|api| option(api.name(), *api == APIS[0])) }</select>
            </label>
            <label class="field"><span>{ "What happens" }</span>
                <select name="effect">
                    { for EFFECTS.iter().map(|effect| option(effect, *effect == EFFECTS[0])) }
                </select>
            </label>
            <Input label="Number of requests" name="times" value="1" min="1" />
        </Frame>
    }
}
