//! A broker or controller.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_base::{Collect, NodeId};
use shore_lesson::Control;
use shore_page_model::state::App;
use shore_page_model::state::summary::zones::{self, Site};
use shore_sim::{Action, LinkEnd, NodeAction};
use shore_view::message::{EventEntry, MachineMetrics, Node, NodeState, Subject};
use shore_view::text;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;

use super::summary::{KeyFigure, folded, key_figures, unfolded};
use super::{Sheet, events, facts, host};
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::anchored_button;
use crate::ui::faults::{FaultMenus, FaultProps};
use crate::ui::stage::zone::{zone_buttons, zone_choice};

pub fn node(app: &App, id: i32) -> Html {
    let Some(node) = app.screen.node(id) else { return Html::default() };
    let partitions = app.screen.topics.iter().flat_map(|topic| &topic.partitions);
    let replicas = partitions.clone().flat_map(|partition| &partition.replicas).filter(|replica| replica.broker == id);
    let leads = partitions.filter(|partition| partition.leader == id).count();
    let now = app.screen.clock.now_micros;
    let state = match node.state {
        NodeState::Running if node.is_fenced => "running, fenced".to_owned(),
        NodeState::Running => "running".to_owned(),
        NodeState::Starting => "starting".to_owned(),
        NodeState::Stopping => "stopping".to_owned(),
        NodeState::Down => node.downtime_text(now),
    };
    let mut figures = vec![KeyFigure::new("State", state).warn_if(node.state != NodeState::Running || node.is_fenced)];
    if node.state != NodeState::Down {
        figures.extend(machine_figures(&node.machine));
    }
    if node.is_broker {
        let in_sync = replicas.clone().filter(|replica| replica.is_in_sync).count();
        let total = replicas.count();
        figures.push(KeyFigure::new("Replicas in sync", format!("{in_sync} of {total}")).warn_if(in_sync < total));
        figures.push(KeyFigure::new("Leads", text::count(leads, "partition")));
    }
    let (figures, mut rows) = key_figures(figures);
    rows.push(("Cluster id", app.screen.cluster_id.to_string()));
    if node.is_broker {
        rows.extend([
            ("Client connections", text::format_number(i64::from(node.connections))),
            (
                if app.screen.counts_since_reload { "Client requests since the reload" } else { "Client requests" },
                text::format_number(node.requests as i64),
            ),
        ]);
    }
    if node.is_controller {
        let role = if node.is_active { "leads the quorum" } else { "not active" };
        rows.extend([("Controller", role.to_owned()), ("Epoch", node.epoch.to_string())]);
    }

    rows.push(("Date and time", text::timestamp(app.screen.clock.wall_millis)));
    let events = events::latest(app, &Subject::Node(id, node.name().into()));
    let is_own = |site: &Site| site.zone.as_ref().map(|zone| &zone.name) == node.zone.as_ref();
    let site = zones::sites(&app.screen).into_iter().find(is_own);
    let zones = app.screen.zone_names();
    let faults = FaultProps::new(node, &app.screen, false);
    html! { <NodePanel node={node.clone()} {figures} {rows} {events} {faults} {site} {zones} /> }
}

fn machine_figures(machine: &MachineMetrics) -> Vec<KeyFigure> {
    let disk_write = machine.write_micros.map_or("fails".to_owned(), text::duration);
    let mut figures = vec![KeyFigure::new("Disk write", disk_write).warn_if(machine.write_micros.is_none())];
    // The only node of a cluster has no links.
    if machine.ping_micros > 0 {
        figures.push(KeyFigure::new("Fastest ping", text::duration(machine.ping_micros)));
    }
    if !machine.unreachable.is_empty() {
        figures.push(KeyFigure::new("No response from node", text::list(&machine.unreachable)).warn_if(true));
    }
    figures
}

#[derive(PartialEq, Properties)]
struct NodeProps {
    node: Rc<Node>,
    figures: Html,
    rows: Vec<(&'static str, String)>,
    events: Vec<Rc<EventEntry>>,
    faults: FaultProps,
    site: Option<Site>,
    zones: Vec<Rc<str>>,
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
            { props.figures.clone() }
            <div class="actions row">
                if node.state == NodeState::Down {
                    { anchored_button("control:start", "Start", act(NodeAction::Start)) }
                } else {
                    <button data-anchor="control:stop" class="button" disabled={node.state != NodeState::Running}
                        onclick={act(NodeAction::Stop)} title="Lets other nodes take over as leader first">
                        { "Stop cleanly" }
                    </button>
                    <button class="button" onclick={act(NodeAction::Kill)}>{ "Kill" }</button>
                }
            </div>
            if node.is_broker && ui.guide.shows(Control::Address) {
                <AdvertisedAddress key={node.id} id={node.id} address={node.advertised_address.clone()} />
            }
            if !ui.guide.is_incident {
                { folded("Faults", &node.faults.text(), html! { <FaultMenus ..props.faults.clone() /> }) }
            } else if ui.guide.allows_repairs {
                { unfolded("Host", &node.faults.text(), host::repairs(&ui, node)) }
            }
            if node.is_broker {
                { folded("Zone", node.zone.as_deref().unwrap_or("none"), rack_controls(&ui, props)) }
            } else {
                { zone_choice(&ui, LinkEnd::Node(NodeId(node.id)), node.zone.as_ref(), &props.zones) }
            }
            { folded("Details", "", facts(&props.rows)) }
            { events::list(&props.events) }
        </Sheet>
    }
}

#[derive(PartialEq, Properties)]
struct AddressProps {
    id: i32,
    address: Rc<str>,
}

#[component]
fn AdvertisedAddress(props: &AddressProps) -> Html {
    let ui = use_ui();
    let input = use_node_ref();
    let id = NodeId(props.id);
    use_effect_with((input.clone(), props.address.clone()), |(input, address)| {
        if let Some(input) = input.cast::<HtmlInputElement>() {
            input.set_value(address);
        }
    });
    let onsubmit = {
        let input = input.clone();
        Callback::from(move |event: SubmitEvent| {
            event.prevent_default();
            let typed = input.cast::<HtmlInputElement>().map(|input| input.value().trim().to_owned());
            ui.command(Action::Node(id, NodeAction::Advertise { address: typed.filter(|text| !text.is_empty()) }));
        })
    };
    html! {
        <form class="advertised" {onsubmit}>
            <label class="field"><span>{ "Advertised address" }</span>
                <input ref={input} type="text" spellcheck="false" autocapitalize="off" />
            </label>
            <button class="button" title="The broker restarts to read advertised.listeners">{ "Change" }</button>
        </form>
    }
}

const SUGGESTED_RACKS: [&str; 3] = ["a", "b", "c"];

fn rack_controls(ui: &Ui, props: &NodeProps) -> Html {
    let id = NodeId(props.node.id);
    let current = props.node.zone.as_deref();
    let onchange = {
        let ui = ui.clone();
        Callback::from(move |event: Event| {
            let rack = Some(event.target_unchecked_into::<HtmlSelectElement>().value()).filter(|rack| !rack.is_empty());
            ui.command(Action::Node(id, NodeAction::SetRack { rack }));
        })
    };
    let racks: BTreeSet<&str> = props.zones.iter().map(|zone| &**zone).chain(SUGGESTED_RACKS).collect_set();
    html! {
        <>
            <label class="field"><span>{ "Zone" }</span>
                <select {onchange}>
                    <option value="" selected={current.is_none()}>{ "none" }</option>
                    <>{ for racks.into_iter().map(|rack| html! {
                        <option key={rack} selected={current == Some(rack)}>{ rack }</option>
                    }) }</>
                </select>
                <small>
                    { "The broker restarts to read broker.rack. New topics spread their replicas over the zones." }
                </small>
            </label>
            if let Some(site @ Site { zone: Some(zone), .. }) = &props.site {
                <div class="actions row" data-anchor="control:kill-rack">
                    <span class="small muted">{ format!("All of zone {}:", zone.name) }</span>
                    { zone_buttons(ui, site, zone, "button") }
                </div>
            }
        </>
    }
}
