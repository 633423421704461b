//! The settings of the whole cluster. The latency and the zones change in a running cluster, the others in a new run.

use std::rc::Rc;

use shore_base::{Duration, SmallSort};
use shore_experiment::scenario::ClusterSettings;
use shore_page_model::protocol::{Command, ProjectCommand, RunChoice};
use shore_page_model::state::Msg;
use shore_sim::settings::Unit;
use shore_sim::{Action, LinkAction, RestartAction, SLOW_LINK, divide_among_racks};
use shore_view::message::{Screen, Timing};
use shore_view::text;
use yew::prelude::*;

use super::frame::{Form, Frame, Input, OnSubmit};
use crate::ui::context::use_ui;
use crate::ui::elements::on_toggle;

#[derive(Clone, PartialEq, Properties)]
pub struct Current {
    brokers: Vec<i32>,
    /// The zones of the brokers that have one.
    zones: Vec<Rc<str>>,
    has_selector: bool,
    dedicated_controllers: usize,
    timing: Timing,
}

pub fn dialog(screen: &Screen) -> Html {
    let current = Current {
        brokers: screen.brokers().map(|broker| broker.id).collect(),
        zones: screen.brokers().filter_map(|broker| broker.zone.clone()).collect(),
        has_selector: screen.has_replica_selector,
        dedicated_controllers: screen.nodes.iter().filter(|node| !node.is_broker).count(),
        timing: screen.timing,
    };
    html! { <SettingsDialog ..current /> }
}

#[component]
fn SettingsDialog(current: &Current) -> Html {
    let ui = use_ui();
    // A rolling restart changes the zones behind the dialog, and that must not count as an edit.
    let initial = use_memo((), |()| current.clone());
    let changes = use_state_eq(ClusterSettings::default);
    // The selector changes nothing until a consumer names its zone, so new zones get it.
    let has_selector = use_state_eq(|| current.has_selector || current.zones.is_empty());
    let oninput = {
        let initial = initial.clone();
        let changes = changes.setter();
        move |event: InputEvent| changes.set(read_changes(&Form::around(&event), &initial))
    };
    let needs_new_run = changes.has_one_controller.is_some() || changes.has_kafka_timeouts.is_some();
    let set_latency = |micros| Action::Link(LinkAction::set_all_latencies(Duration::from_micros(micros)));
    let assign_zones = |(racks, selector)| RestartAction::AssignRacks { racks, selector: Some(selector) };
    let zone_action = changes.zones.clone().map(assign_zones).map(Action::RollingRestart);
    let actions = changes.latency_micros.map(set_latency).into_iter().chain(zone_action);
    let mut commands: Vec<Command> = actions.filter(|_| !needs_new_run).map(Into::into).collect();
    let command = commands.pop();
    let onsubmit = OnSubmit::from(move |_| command.clone());
    let onconfirm = {
        let choice = needs_new_run.then(|| RunChoice::SameSetUp((*changes).clone()));
        Callback::from(move |()| match choice.clone() {
            Some(choice) => ui.command(ProjectCommand::Begin(choice)),
            None => ui.send(Msg::SetDialog(None)),
        })
    };
    let zones = changes.zones.as_ref().map(|(names, _)| divide_among_racks(&initial.brokers, names));
    let is_ready = zones.as_ref().is_none_or(Result::is_ok);
    let action = if needs_new_run { "Start a new run" } else { "Change" };
    let latency = (initial.timing.latency_micros as f64 / 1_000.0).to_string();
    let max_latency = (SLOW_LINK.as_millis() - 1).to_string();
    html! {
        <Frame title="Cluster settings" {action} {is_ready} {onsubmit} {onconfirm} preparation={commands.pop()}>
            <div class="stack" {oninput}>
                <Input label="Latency of all links, one way (ms)" unit={Unit::Millis} name="latency" value={latency}
                    min="0.1" max={max_latency} step="any" hint="Slower links are a fault, which each broker offers." />
                <Input label="Zones" name="zones" value={initial.zones.join(", ")} placeholder="no zones"
                    hint="List each zone once, or one zone for each broker, as in a, b, c, a, b, c." />
                { match zones {
                    Some(Ok(zones)) => preview(zones, needs_new_run),
                    Some(Err(problem)) => html! { <p class="small failing" role="alert">{ problem.to_string() }</p> },
                    None => Html::default(),
                } }
                <label class="group small">
                    <input type="checkbox" name="selector" checked={*has_selector}
                        oninput={on_toggle(&has_selector)} />
                    { "Let consumers that set client.rack fetch from followers (replica.selector.class)" }
                </label>
                { new_run_fields(&initial) }
            </div>
        </Frame>
    }
}

fn new_run_fields(initial: &Current) -> Html {
    let choice = |name: &'static str, is_on: bool, [off, on]: [&'static str; 2]| {
        html! {
            <select {name}>
                <option value="" selected={!is_on}>{ off }</option><option value="on" selected={is_on}>{ on }</option>
            </select>
        }
    };
    html! {
        <>
            <h3>{ "These need a new run" }</h3>
            // A single broker is its own controller.
            if initial.brokers.len() > 1 {
                <label class="field"><span>{ "Controllers" }</span>
                    { choice("one-controller", initial.dedicated_controllers == 1, ["3", "1"]) }
                </label>
            }
            <label class="field"><span>{ "Timeouts" }</span>
                { choice("kafka-timeouts", initial.timing.has_kafka_timeouts, ["Short, to watch", "Kafka's defaults"]) }
                <small>
                    { "The page shortens the sessions of consumers to 6 s, and their commit interval to 3 s. A new \
                       group forms at once, and a preferred leader returns within 10 s." }
                </small>
            </label>
        </>
    }
}

fn read_changes(form: &Form, initial: &Current) -> ClusterSettings {
    let latency = form.text("latency").parse().ok().map(|millis: f64| (millis * 1_000.0).round() as u64);
    let text = form.text("zones");
    let names: Vec<String> = text.split(',').map(str::trim).filter(|name| !name.is_empty()).map(Into::into).collect();
    let has_selector = form.checked("selector") && !names.is_empty();
    let has_same_zones = names.iter().map(String::as_str).eq(initial.zones.iter().map(|zone| &**zone));
    let changed = |name, old: bool| Some(!form.text(name).is_empty()).filter(|new| form.has(name) && *new != old);
    ClusterSettings {
        latency_micros: latency.filter(|micros| *micros != initial.timing.latency_micros),
        zones: (!has_same_zones || has_selector != initial.has_selector).then_some((names, has_selector)),
        has_one_controller: changed("one-controller", initial.dedicated_controllers == 1),
        has_kafka_timeouts: changed("kafka-timeouts", initial.timing.has_kafka_timeouts),
    }
}

fn preview(mut zones: Vec<(i32, Option<String>)>, is_new_run: bool) -> Html {
    zones.small_sort_by(|one, other| one.1.cmp(&other.1).then(one.0.cmp(&other.0)));
    let rows = zones.chunk_by(|one, next| one.1 == next.1).map(|zone| {
        let brokers: Vec<i32> = zone.iter().map(|(id, _)| *id).collect();
        let name = zone[0].1.as_ref().map_or("No zone".to_owned(), |name| format!("Zone {name}"));
        let noun = if brokers.len() == 1 { "broker" } else { "brokers" };
        html! { <li><b>{ name }</b>{ format!(": {noun} {}", text::list(&brokers)) }</li> }
    });
    html! {
        <>
            <ul class="small">{ for rows }</ul>
            <p class="small muted">
                if !is_new_run { { "The brokers restart one after the other to read their zone as broker.rack. " } }
                { "Controllers and numbered clients take turns among the zones. For existing topics, choose Spread \
                   replicas afterwards." }
            </p>
        </>
    }
}
