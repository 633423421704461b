//! Menus that inject disk and link faults into a node. A fault lasts until the visitor clears it.

use core::time::Duration;

use shore_base::NodeId;
use shore_sim::{Action, LinkAction, LinkEnd, NodeAction, SLOW_LINK};
use shore_view::message::{DiskState, Faults, Node, NodeState, Screen};
use yew::prelude::*;

use super::context::{Ui, use_ui};
use super::icons::{self, icon};

const SLOW_DISK: Duration = Duration::from_millis(200);
const SLOW_LINKS: Duration = Duration::from_millis(100);
pub const NORMAL_LINKS: Duration = Duration::from_millis(1);

#[derive(Clone, PartialEq, Properties)]
pub struct FaultProps {
    pub id: i32,
    pub name: AttrValue,
    pub faults: Faults,
    /// The other nodes, and their names.
    pub others: Vec<(i32, AttrValue)>,
    /// The other nodes that have slow links.
    pub slow_others: Vec<i32>,
    /// What a repair of slow links returns to.
    pub normal_latency: Duration,
    /// Whether each menu is a popover behind a button, instead of always visible.
    #[prop_or_default]
    pub is_collapsed: bool,
}

impl FaultProps {
    pub fn new(node: &Node, screen: &Screen, is_collapsed: bool) -> Self {
        let others = screen.nodes.iter().filter(|other| other.id != node.id);
        Self {
            id: node.id,
            name: node.name().to_lowercase().into(),
            faults: node.faults.clone(),
            slow_others: others.clone().filter(|other| other.faults.has_slow_links).map(|other| other.id).collect(),
            others: others.map(|other| (other.id, other.name().to_lowercase().into())).collect(),
            normal_latency: Some(Duration::from_micros(screen.timing.latency_micros))
                .filter(|it| *it < SLOW_LINK)
                .unwrap_or(NORMAL_LINKS),
            is_collapsed,
        }
    }
}

#[component]
pub fn FaultMenus(props: &FaultProps) -> Html {
    let ui = use_ui();
    let FaultProps { name, faults, .. } = props;
    let disk_menu = Menu {
        kind: "disk",
        icon: icons::DISK,
        title: format!("Disk of {name}"),
        state: faults.disk.text(),
        has_fault: faults.disk != DiskState::Normal,
        choices: disk_choices(&ui, props),
    };
    let link_faults = faults.links_text();
    let links_menu = Menu {
        kind: "links",
        icon: icons::LINKS,
        title: format!("Links of {name}"),
        state: if link_faults.is_empty() { "all up" } else { &link_faults },
        has_fault: !link_faults.is_empty(),
        choices: link_choices(&ui, props),
    };
    html! {
        <>
            if !props.others.is_empty() {
                { isolation_button(&ui, props) }
            }
            { menu(props, disk_menu) }
            if !props.others.is_empty() {
                { menu(props, links_menu) }
            }
        </>
    }
}

struct Menu<'a> {
    /// The prefix of its element id and of its anchor.
    kind: &'static str,
    icon: &'static str,
    title: String,
    state: &'a str,
    has_fault: bool,
    choices: Html,
}

fn menu(props: &FaultProps, menu: Menu<'_>) -> Html {
    let Menu { kind, title, state, choices, .. } = menu;
    if !props.is_collapsed {
        return html! { <fieldset class="faults stack card"><legend>{ title }</legend>{ choices }</fieldset> };
    }
    let id = format!("{kind}-{}", props.id);
    let anchor = format!("{kind}:{}", props.id);
    let label = format!("{title}: {state}");
    html! {
        <>
            <button class={button_class(menu.has_fault)} popovertarget={id.clone()} data-anchor={anchor}
                style={format!("anchor-name:--{id}")} aria-label={label.clone()} title={label}>
                { icon(menu.icon) }
            </button>
            <fieldset class="faults stack floating" popover="auto" id={id.clone()}
                style={format!("position-anchor:--{id}")}>
                <legend>{ title }</legend>{ choices }
            </fieldset>
        </>
    }
}

fn button_class(has_fault: bool) -> Classes {
    classes!("button", "plain", "slim", "icon", has_fault.then_some("set"))
}

/// The verb and the action of the button that kills a node, or starts it if it is down.
pub fn power_action(node: &Node) -> (&'static str, Action) {
    let id = NodeId(node.id);
    match node.state {
        NodeState::Down => ("Start", Action::Node(id, NodeAction::Start)),
        _ => ("Kill", Action::Node(id, NodeAction::Kill)),
    }
}

/// Cuts or heals the links to all other nodes.
fn isolation_button(ui: &Ui, props: &FaultProps) -> Html {
    let of = LinkEnd::Node(NodeId(props.id));
    let is_isolated = props.faults.is_isolated;
    let (verb, action) =
        if is_isolated { ("Reconnect", LinkAction::Reconnect { of }) } else { ("Isolate", LinkAction::Isolate { of }) };
    let label = format!("{verb} {}", props.name);
    let onclick = ui.on_command(Action::Link(action));
    let title =
        if is_isolated { label.clone() } else { format!("{label} from all other nodes. Clients can still reach it.") };
    match props.is_collapsed {
        true => html! {
            <button class={button_class(is_isolated)} aria-label={label} {title} {onclick}>
                { icon(icons::ISOLATE) }
            </button>
        },
        false => html! { <div class="actions row"><button class="button" {title} {onclick}>{ verb }</button></div> },
    }
}

fn disk_choices(ui: &Ui, props: &FaultProps) -> Html {
    let choices = [
        (DiskState::Normal, "Normal", NodeAction::HealDisk),
        (DiskState::Slow, "Slow: each read and write takes time", NodeAction::SlowDisk { latency: SLOW_DISK }),
        (DiskState::Full, "Full", NodeAction::FillDisk),
        (DiskState::Locked, "Read-only", NodeAction::LockDisk),
        (DiskState::Failing, "Failing: no reads, no writes", NodeAction::FailDisk),
    ];
    let group = format!("{}-disk-{}", if props.is_collapsed { "menu" } else { "panel" }, props.id);
    let choice = |(state, label, action): (DiskState, &'static str, NodeAction)| {
        let ui = ui.clone();
        let action = Action::Node(NodeId(props.id), action);
        let onchange = Callback::from(move |_: Event| ui.command(action.clone()));
        let checked = props.faults.disk == state;
        html! { <label><input type="radio" name={group.clone()} {checked} {onchange} />{ label }</label> }
    };
    html! { { for choices.into_iter().map(choice) } }
}

fn link_choices(ui: &Ui, props: &FaultProps) -> Html {
    let this_node = LinkEnd::Node(NodeId(props.id));
    let checkbox = |label: String, is_on: bool, actions: Vec<LinkAction>| {
        let ui = ui.clone();
        let onchange = Callback::from(move |_: Event| {
            for action in &actions {
                ui.command(Action::Link(action.clone()));
            }
        });
        html! { <label><input type="checkbox" checked={is_on} {onchange} />{ label }</label> }
    };
    let link = |(other, name): &(i32, AttrValue)| {
        let is_cut = props.faults.cut_off.contains(other);
        let from = this_node.clone();
        let to = LinkEnd::Node(NodeId(*other));
        let action = if is_cut { LinkAction::Heal { from, to } } else { LinkAction::Cut { from, to, oneway: false } };
        checkbox(format!("to {name}"), !is_cut, vec![action])
    };
    let is_slow = props.faults.has_slow_links;
    let set_latency =
        |id, latency| LinkAction::SetLatency { of: Some(LinkEnd::Node(NodeId(id))), latency, jitter: Duration::ZERO };
    let mut slow = vec![set_latency(props.id, if is_slow { props.normal_latency } else { SLOW_LINKS })];
    // Repairing this node also resets its links to other slow nodes, so slow those again. If all others are slow, that
    // would undo the whole repair.
    if is_slow && props.slow_others.len() < props.others.len() {
        slow.extend(props.slow_others.iter().map(|&other| set_latency(other, SLOW_LINKS)));
    }
    html! {
        <>
            { for props.others.iter().map(link) }
            { checkbox("slow: 100 ms for each message".to_owned(), is_slow, slow) }
        </>
    }
}
