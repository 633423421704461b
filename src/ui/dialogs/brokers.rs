//! Dialogs that change all brokers or all zones.

use std::rc::Rc;

use shore_base::Duration;
use shore_sim::settings::Unit;
use shore_sim::{Action, RestartAction, ZoneAction, divide_among_racks};
use shore_view::message::Zone;
use shore_view::text;
use web_sys::HtmlInputElement;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};
use crate::ui::elements::on_toggle;

#[derive(PartialEq, Properties)]
pub struct RacksProps {
    pub brokers: Vec<i32>,
    /// The rack of each broker that has one.
    pub racks: Vec<Rc<str>>,
    pub has_selector: bool,
}

#[component]
pub fn AssignRacks(props: &RacksProps) -> Html {
    let typed = use_state(|| {
        let is_first = |(index, rack): &(usize, &Rc<str>)| !props.racks[..*index].contains(rack);
        let current: Vec<&str> = props.racks.iter().enumerate().filter(is_first).map(|(_, rack)| &**rack).collect();
        if current.is_empty() { ["a", "b", "c"][..props.brokers.len().min(3)].join(", ") } else { current.join(", ") }
    });
    // The selector changes nothing until a consumer names its rack, so new zones get it.
    let has_selector = use_state_eq(|| props.has_selector || props.racks.is_empty());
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
        let name = rack[0].1.as_ref().map_or("No zone".to_owned(), |name| format!("Zone {name}"));
        let noun = if brokers.len() == 1 { "broker" } else { "brokers" };
        html! { <li><b>{ name }</b>{ format!(": {noun} {}", text::list(&brokers)) }</li> }
    });
    let selector = Some(*has_selector && !names.is_empty());
    let action = Action::RollingRestart(RestartAction::AssignRacks { racks: names, selector });
    let onsubmit = OnSubmit::from(move |_| Some(action.clone().into()));
    html! {
        <Frame title="Assign zones" action="Assign" {onsubmit}>
            <label class="field"><span>{ "Zone names" }</span>
                <input type="text" autocomplete="off" maxlength="200" placeholder="no zones" value={(*typed).clone()}
                    {oninput} />
                <small>{ "Separate the names with commas." }</small>
            </label>
            <ul class="small">{ for preview }</ul>
            if let Some(problem) = problem {
                <p class="small muted">{ format!("No preview: {problem}.") }</p>
            }
            <label class="group small">
                <input type="checkbox" checked={*has_selector} onchange={on_toggle(&has_selector)} />
                { "Let consumers that set client.rack fetch from followers (replica.selector.class)" }
            </label>
            <p class="small muted">
                { "The brokers restart one after the other to read their zone as broker.rack. Controllers and \
                   numbered clients take turns among the zones, and other clients start in the first. Their panels \
                   move them. " }
                { "New topics spread their replicas over the zones. For existing topics, press Spread replicas \
                   afterwards." }
            </p>
        </Frame>
    }
}

#[derive(PartialEq, Properties)]
pub struct LatencyProps {
    pub zones: Vec<Zone>,
}

#[component]
pub fn ZoneLatency(props: &LatencyProps) -> Html {
    let routes =
        props.zones.iter().flat_map(|zone| zone.latencies.iter().map(|(to, micros)| (&zone.name, to, *micros)));
    let pairs: Vec<_> = routes.filter(|(from, to, _)| from < to).collect();
    let names: Vec<Vec<String>> = pairs.iter().map(|(from, to, _)| vec![from.to_string(), to.to_string()]).collect();
    let onsubmit = OnSubmit::from(move |form: Form| {
        let between = form.text("pair").parse::<usize>().ok().and_then(|index| names.get(index).cloned());
        let latency = Duration::from_micros((form.text("latency").parse::<f64>().ok()? * 1_000.0).round() as u64);
        Some(Action::Zone(ZoneAction::SetLatency { latency, between: between.unwrap_or_default() }).into())
    });
    let option = |(index, (from, to, _)): (usize, &(&Rc<str>, &Rc<str>, u64))| {
        html! { <option value={index.to_string()} selected=false>{ format!("{from} and {to}") }</option> }
    };
    html! {
        <Frame title="Latency between zones" action="Set" {onsubmit}>
            <ul class="small">
                { for pairs.iter().map(|(from, to, micros)| html! {
                    <li><b>{ format!("{from} and {to}") }</b>{ format!(": {}", text::duration(*micros)) }</li>
                }) }
            </ul>
            <div class="pair">
                <label class="field"><span>{ "Between" }</span>
                    <select name="pair">
                        <option value="" selected=true>{ "all zones" }</option>
                        <>{ for pairs.iter().enumerate().map(option) }</>
                    </select>
                </label>
                <Input label="One way (ms)" unit={Unit::Millis} name="latency" min="0" max="1000" step="any"
                    value="2" />
            </div>
            <p class="small muted">{ "Within a zone, a message needs 1 ms. A round trip takes twice as long." }</p>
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
            <Input label="Downtime of each broker (s)" unit={Unit::Seconds} name="downtime" min="0" max="3600"
                placeholder="as short as possible" value=""
                hint="The time that a real machine needs to come back, such as 60 for a reboot." />
        </Frame>
    }
}
