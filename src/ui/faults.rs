//! Menus that inject disk and link faults into a node. A fault lasts until the visitor clears it.

use core::time::Duration;

use shore_base::NodeId;
use shore_sim::{Action, LinkAction, LinkEnd, NodeAction};
use shore_view::message::{DiskState, Faults, Node, Screen};
use yew::prelude::*;

use super::context::{Ui, use_ui};
use super::icons::icon;

const SLOW_DISK: Duration = Duration::from_millis(200);
const SLOW_LINKS: Duration = Duration::from_millis(100);
const NORMAL_LINKS: Duration = Duration::from_millis(1);

const DISK_ICON: &str = "M4 7c0-4 16-4 16 0v10c0 4-16 4-16 0zM4 7c0 4 16 4 16 0";
const ISOLATION_ICON: &str = "M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16zM6.500 6.500l11 11";
const LINKS_ICON: &str = "M9 15l6-6M10.5 6.5l2-2a4.2 4.2 0 0 1 6 6l-2 2M13.5 17.5l-2 2a4.2 4.2 0 0 1-6-6l2-2";

#[derive(Clone, PartialEq, Properties)]
pub struct FaultProps {
    pub id: i32,
    pub name: AttrValue,
    pub faults: Faults,
    /// The other nodes, and their names.
    pub others: Vec<(i32, AttrValue)>,
    /// Shows buttons that open the menus.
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
            others: others.map(|other| (other.id, other.name().to_lowercase().into())).collect(),
            is_collapsed,
        }
    }
}

#[component]
pub fn FaultMenus(props: &FaultProps) -> Html {
    let ui = use_ui();
    let FaultProps { id, name, faults, is_collapsed, .. } = props;
    let links = faults.links_text();
    let disk_title = format!("Disk of {name}");
    let links_title = format!("Links of {name}");
    let menus = [
        ("disk", DISK_ICON, disk_title, faults.disk.text().to_owned(), disk(&ui, props)),
        (
            "links",
            LINKS_ICON,
            links_title,
            if links.is_empty() { "all up".to_owned() } else { links },
            self::links(&ui, props),
        ),
    ];
    html! {
        <>
            if !props.others.is_empty() {
                { isolation(&ui, props) }
            }
            { for menus.into_iter().map(|(kind, path, title, state, content)| {
                let target = format!("{kind}-{id}");
                let has_fault = !matches!(&*state, "normal" | "all up");
                if !is_collapsed {
                    return html! { <fieldset class="faults"><legend>{ title }</legend>{ content }</fieldset> };
                }
                html! {
                    <>
                        <button class={classes!("button", "plain", "slim", "icon", has_fault.then_some("set"))} popovertarget={target.clone()} data-anchor={format!("{kind}:{id}")}
                            style={format!("anchor-name:--{target}")} aria-label={format!("{title}: {state}")} title={format!("{title}: {state}")}>
                            { icon(path) }
                        </button>
                        <fieldset class="faults" popover="auto" id={target.clone()} style={format!("position-anchor:--{target}")}>
                            <legend>{ title }</legend>{ content }
                        </fieldset>
                    </>
                }
            }) }
        </>
    }
}

/// Cuts or heals the links to all other nodes.
fn isolation(ui: &Ui, props: &FaultProps) -> Html {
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
            <button class={classes!("button", "plain", "slim", "icon", is_isolated.then_some("set"))} aria-label={label} {title} {onclick}>
                { icon(ISOLATION_ICON) }
            </button>
        },
        false => html! { <div class="actions"><button class="button" {title} {onclick}>{ verb }</button></div> },
    }
}

fn disk(ui: &Ui, props: &FaultProps) -> Html {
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
        html! { <label><input type="radio" name={group.clone()} checked={props.faults.disk == state} {onchange} />{ label }</label> }
    };
    html! { { for choices.into_iter().map(choice) } }
}

fn links(ui: &Ui, props: &FaultProps) -> Html {
    let this_node = LinkEnd::Node(NodeId(props.id));
    let checkbox = |label: String, is_on: bool, action: LinkAction| {
        let ui = ui.clone();
        let action = Action::Link(action);
        let onchange = Callback::from(move |_: Event| ui.command(action.clone()));
        html! { <label><input type="checkbox" checked={is_on} {onchange} />{ label }</label> }
    };
    let link = |(other, name): &(i32, AttrValue)| {
        let is_cut = props.faults.cut_off.contains(other);
        let from = this_node.clone();
        let to = LinkEnd::Node(NodeId(*other));
        let action = if is_cut { LinkAction::Heal { from, to } } else { LinkAction::Cut { from, to, oneway: false } };
        checkbox(format!("to {name}"), !is_cut, action)
    };
    let is_slow = props.faults.has_slow_links;
    let latency = if is_slow { NORMAL_LINKS } else { SLOW_LINKS };
    let slow = LinkAction::SetLatency { of: Some(this_node.clone()), latency, jitter: Duration::ZERO };
    html! {
        <>
            { for props.others.iter().map(link) }
            { checkbox("slow: 100 ms for each message".to_owned(), is_slow, slow) }
        </>
    }
}
