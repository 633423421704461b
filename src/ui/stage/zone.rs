//! The heading of a zone, with its controllers and faults. On a wide stage, a zone is a band that also has its clients.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Selection;
use shore_page_model::state::summary::zones::{self, LocalMembers, Site};
use shore_sim::{Action, LinkEnd, ZoneAction};
use shore_view::message::{Node, NodeState, Producer, Screen, Zone};
use shore_view::text;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

use super::member_color;
use crate::ui::context::Ui;
use crate::ui::elements::name_option;

/// The room for the heading and the producers of a band, and for its consumers. www/styles/zones.css has the same.
pub const SIDE_WIDTHS: f64 = 330.0 + 250.0;

pub fn zone_head(ui: &Ui, site: &Site, zone: &Zone, now_micros: u64) -> Html {
    let state = site.downtime_text(now_micros).or_else(|| zone.is_isolated.then(|| "isolated".to_owned()));
    html! {
        <header>
            <h3 title={zone.name.clone()}>{ format!("Zone {}", zone.name) }</h3>
            if let Some(state) = state { <p class="small failing">{ state }</p> }
            <div class="group">{ zone_buttons(ui, site, zone, "button slim") }</div>
            if ui.guide.shows(Control::Controllers) {
                <div class="zone-controllers">{ for site.controllers.iter().map(|node| controller(ui, node)) }</div>
            }
        </header>
    }
}

/// The faults and the repairs that are possible now.
pub fn zone_buttons(ui: &Ui, site: &Site, zone: &Zone, class: &'static str) -> Html {
    let button = |verb: &'static str, is_shown: bool, action: fn(String) -> ZoneAction| {
        html! {
            <button {class} hidden={!is_shown} aria-label={format!("{verb} zone {}", zone.name)}
                onclick={ui.on_command(Action::Zone(action(zone.name.to_string())))}>
                { verb }
            </button>
        }
    };
    let has_power = ui.guide.shows(Control::Power);
    let has_faults = ui.guide.shows(Control::Faults);
    html! {
        <>
            { button("Kill", has_power && (site.has_nodes(false) || !zone.is_down), |zone| ZoneAction::Kill { zone }) }
            { button("Start", has_power && (site.has_nodes(true) || zone.is_down), |zone| ZoneAction::Start { zone }) }
            { button("Isolate", has_faults && !zone.is_isolated && !zone.is_down, |zone| ZoneAction::Isolate { zone }) }
            { button("Reconnect", has_faults && zone.is_isolated, |zone| ZoneAction::Reconnect { zone }) }
        </>
    }
}

fn controller(ui: &Ui, node: &Node) -> Html {
    let dot = match node.state {
        NodeState::Running => "on",
        NodeState::Starting | NodeState::Stopping => "busy",
        NodeState::Down => "off",
    };
    html! {
        <button key={node.id} class="button plain slim" onclick={ui.on_select(Selection::Node { id: node.id })}>
            <i class={classes!("dot", dot)}></i>{ node.name() }
            if node.is_active { <span class="muted">{ "active" }</span> }
        </button>
    }
}

/// The clients of a band.
pub fn band_clients(ui: &Ui, screen: &Screen, zone: &Zone, selection: Option<&Selection>) -> Html {
    let producers = zones::producers(screen, &zone.name).map(|it| producer_card(ui, it, selection));
    let members = zones::members(screen, &zone.name);
    html! {
        <>
            <div class="band-producers">
                <>{ for producers }</>
                if !zone.down_clients.is_empty() {
                    <p class="small failing" title={zone.down_clients.join(", ")}>
                        { format!("{} down", text::count(zone.down_clients.len(), "client")) }
                    </p>
                }
            </div>
            <div class="band-consumers">{ for members.iter().map(|it| members_card(ui, it, selection)) }</div>
        </>
    }
}

/// The height that the clients of a band need. They are outside its grid, so they do not stretch it.
pub fn band_style(screen: &Screen, zone: &Zone) -> String {
    let producers = zones::producers(screen, &zone.name).count();
    format!("--producers-count:{producers};--groups-count:{}", zones::members(screen, &zone.name).len())
}

fn producer_card(ui: &Ui, producer: &Producer, selection: Option<&Selection>) -> Html {
    let own = Selection::Producer { name: producer.name.clone() };
    let counts = &producer.counts;
    let problem = match &producer.last_error {
        _ if counts.lost() > 0 => Some(format!("{} lost", text::format_number(counts.lost()))),
        _ if producer.is_stalled() => Some(format!("{} waiting", text::format_number(counts.pending))),
        error => error.as_deref().map(str::to_owned),
    };
    html! {
        <article key={&*producer.name} class={card_class(selection == Some(&own))}
            data-anchor={format!("client:{}", producer.name)}>
            <button class="card-button" aria-label={format!("Producer {}", producer.name)}
                onclick={ui.on_select(own.clone())}></button>
            <p class="name">
                <i class={classes!("dot", if producer.running { "on" } else { "off" })}></i>
                <span>{ producer.name.clone() }</span>
            </p>
            if let Some(problem) = problem {
                <p class="small failing">{ problem }</p>
            } else {
                <p class="small muted">{ format!("{}/s to {}", text::rate(producer.rate_milli), producer.topic) }</p>
            }
        </article>
    }
}

fn members_card(ui: &Ui, local: &LocalMembers, selection: Option<&Selection>) -> Html {
    let (index, first) = &local.members[0];
    let group = local.group.id.clone();
    let (kind, own) = match local.members.len() {
        1 => ("Consumer", Selection::Member { group, name: first.name().clone() }),
        _ => ("Consumers", Selection::Group { id: group }),
    };
    let error = local.members.iter().find_map(|(_, member)| member.last_error.clone());
    let [replicas, distance] = local.sources().unwrap_or_else(|| ["No partitions".to_owned(), first.state.to_string()]);
    html! {
        <article key={&*local.group.id} class={card_class(selection == Some(&own))}
            data-anchor={format!("client:{}", first.client_id)}>
            <button class="card-button" aria-label={format!("{kind} {}", local.title())}
                onclick={ui.on_select(own.clone())}></button>
            <p class="name">
                <i class={classes!("mark", member_color(*index))}></i><span>{ local.title() }</span>
                if let Some(lag) = local.lag() {
                    <span class="small muted lag">{ format!("lag {}", text::format_number(lag)) }</span>
                }
            </p>
            <p class="small muted">{ replicas }</p>
            if let Some(error) = error {
                <p class="small failing">{ error }</p>
            } else {
                <p class="small muted">{ distance }</p>
            }
        </article>
    }
}

fn card_class(is_selected: bool) -> Classes {
    classes!("card", "client", "stack", is_selected.then_some("selected"))
}

/// The line of a client's card outside a band.
pub fn zone_line(zone: Option<&Rc<str>>) -> Html {
    html! { if let Some(zone) = zone { <p class="small muted">{ format!("in zone {zone}") }</p> } }
}

/// Moves a controller or a client. Nothing for one without a zone.
pub fn zone_choice(ui: &Ui, of: LinkEnd, current: Option<&Rc<str>>, zones: &[Rc<str>]) -> Html {
    let Some(current) = current.filter(|_| !ui.guide.is_limited) else { return Html::default() };
    let ui = ui.clone();
    let onchange = Callback::from(move |event: Event| {
        let zone = Some(event.target_unchecked_into::<HtmlSelectElement>().value());
        ui.command(Action::Zone(ZoneAction::Set { of: of.clone(), zone }));
    });
    html! {
        <label class="field"><span>{ "Zone" }</span>
            <select key={&**current} {onchange}>
                { for zones.iter().map(|zone| name_option(zone, zone == current)) }
            </select>
        </label>
    }
}
