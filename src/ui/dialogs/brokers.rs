//! Dialogs that change all brokers, one after the other.

use shore_base::Duration;
use shore_sim::{Action, RestartAction, divide_among_racks};
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};

#[derive(PartialEq, Properties)]
pub struct RacksProps {
    pub brokers: Vec<i32>,
}

#[component]
pub fn AssignRacks(props: &RacksProps) -> Html {
    let typed = use_state(|| ["a", "b", "c"][..props.brokers.len().min(3)].join(", "));
    let names: Vec<String> = typed.split(',').map(str::trim).filter(|name| !name.is_empty()).map(Into::into).collect();
    let oninput = {
        let typed = typed.setter();
        Callback::from(move |event: InputEvent| typed.set(event.target_unchecked_into::<HtmlInputElement>().value()))
    };
    let divided = divide_among_racks(&props.brokers, &names);
    let problem = divided.clone().err();
    let divided = divided.unwrap_or_default();
    let preview = divided.chunk_by(|one, next| one.1 == next.1).map(|rack| {
        let brokers: Vec<i32> = rack.iter().map(|(id, _)| *id).collect();
        let name = rack[0].1.as_ref().map_or("No rack".to_owned(), |name| format!("Rack {name}"));
        let noun = if brokers.len() == 1 { "broker" } else { "brokers" };
        html! { <li><b>{ name }</b>{ format!(": {noun} {}", text::list(&brokers)) }</li> }
    });
    let action = Action::RollingRestart(RestartAction::AssignRacks { racks: names });
    let onsubmit = OnSubmit::from(move |_| Some(action.clone().into()));
    html! {
        <Frame title="Assign racks" action="Assign" {onsubmit}>
            <label class="field"><span>{ "Rack names" }</span>
                <input type="text" autocomplete="off" maxlength="200" placeholder="no racks" value={(*typed).clone()}
                    {oninput} />
                <small>{ "Separate the names with commas." }</small>
            </label>
            <ul class="small">{ for preview }</ul>
            if let Some(problem) = problem {
                <p class="small muted">{ format!("No preview: {problem}.") }</p>
            }
            <p class="small muted">
                { "The brokers restart one after the other to read broker.rack. Dedicated controllers are in no \
                   rack. " }
                { "New topics spread their replicas over the racks. For existing topics, press Spread replicas \
                   afterwards." }
            </p>
        </Frame>
    }
}

pub fn rolling_restart() -> Html {
    let onsubmit = OnSubmit::from(|form: Form| {
        let downtime = form.text("downtime").parse().ok().map(Duration::from_secs);
        Some(Action::RollingRestart(RestartAction::All { downtime }).into())
    });
    html! {
        <Frame title="Rolling restart" action="Restart" {onsubmit}>
            <p>
                { "Each broker hands over its partitions, stops and starts again. " }
                { "The next one follows when all replicas are in sync." }
            </p>
            <label class="field"><span>{ "Downtime of each broker (s)" }</span>
                <Input kind="number" name="downtime" min="0" max="3600" placeholder="as short as possible" value="" />
                <small>{ "The time that a real machine needs to come back, such as 60 for a reboot." }</small>
            </label>
        </Frame>
    }
}
