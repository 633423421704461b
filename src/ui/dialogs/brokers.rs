//! Dialogs that change all brokers or all zones.

use std::rc::Rc;

use shore_base::Duration;
use shore_sim::settings::Unit;
use shore_sim::{Action, RestartAction, ZoneAction};
use shore_view::message::Zone;
use shore_view::text;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};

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
        <Frame title="Latency between zones" action="Change" {onsubmit}>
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
            <p class="small muted">
                { "A round trip takes twice as long. Cluster settings has the latency within a zone." }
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
            <Input label="Downtime of each broker (s)" unit={Unit::Seconds} name="downtime" min="0" max="3600"
                placeholder="as short as possible" value=""
                hint="The time that a real machine needs to come back, such as 60 for a reboot." />
        </Frame>
    }
}
