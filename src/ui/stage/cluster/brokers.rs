//! The rows of the matrix: zones, their brokers, and the replicas of each broker.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Selection;
use shore_page_model::state::layout::columns::Detail;
use shore_page_model::state::summary::replica::describe;
use shore_page_model::state::summary::zones::Site;
use shore_sim::{Action, AdminAction};
use shore_view::message::{Node, NodeState, Partition, Screen};
use shore_view::text;
use yew::prelude::*;

use super::ClusterProps;
use super::layout::TopicLayout;
use super::records::has_partition_rows;
use crate::ui::context::Ui;
use crate::ui::faults::{FaultMenus, FaultProps, power_action};
use crate::ui::stage::replica::{ConsumerPosition, ReplicaCell};
use crate::ui::stage::zone::{band_clients, band_style, zone_head};

/// A box around the brokers of a zone. Brokers without a rack have no box.
pub fn site_rows(ui: &Ui, props: &ClusterProps, site: &Site, layouts: &[TopicLayout<'_>], is_busy: bool) -> Html {
    let screen = &props.screen;
    let brokers = site.brokers.iter().map(|node| broker(ui, props, node, layouts, is_busy));
    let Some(zone) = &site.zone else { return html! { <key="">{ for brokers }</> } };
    let is_down = site.downtime_text(screen.clock.now_micros).is_some();
    let class = classes!("zone", is_down.then_some("down"), zone.is_isolated.then_some("isolated"));
    html! {
        <section key={format!("zone {}", zone.name)} {class} aria-label={format!("Zone {}", zone.name)}
            style={props.has_bands.then(|| band_style(screen, zone))}>
            { zone_head(ui, site, zone, screen.clock.now_micros) }
            <>{ for brokers }</>
            if props.has_bands { { band_clients(ui, screen, zone, props.selection.as_ref()) } }
        </section>
    }
}

/// A broker with its replicas.
fn broker(ui: &Ui, props: &ClusterProps, node: &Rc<Node>, layouts: &[TopicLayout<'_>], is_busy: bool) -> Html {
    let has_all_topics = props.listed_topic.is_none();
    let is_unused = node.state == NodeState::Running && has_all_topics && !has_replicas(&props.screen, node.id);
    let offers_spreading = is_unused && !layouts.is_empty() && !ui.guide.is_limited;
    let content = html! {
        if offers_spreading {
            <p class="spread-hint row">
                { "No partitions yet." }
                <button class="button slim" onclick={ui.on_command(Action::Admin(AdminAction::SpreadPartitions))}>
                    { "Spread partitions over all brokers" }
                </button>
            </p>
        } else {
            { for layouts.iter().map(|layout| replicas(props, node, layout, is_busy)) }
        }
    };
    broker_card(ui, props, node, Classes::new(), content)
}

pub fn broker_card(ui: &Ui, props: &ClusterProps, node: &Node, class: Classes, content: Html) -> Html {
    let now = props.screen.clock.now_micros;
    let (dot, state) = match node.state {
        NodeState::Running if node.is_fenced => ("busy", "fenced".to_owned()),
        NodeState::Running if node.is_active => ("on", "active controller".to_owned()),
        NodeState::Running if node.is_controller => ("on", "controller".to_owned()),
        NodeState::Running => ("on", String::new()),
        NodeState::Starting => ("busy", "starting".to_owned()),
        NodeState::Stopping => ("busy", "stopping".to_owned()),
        NodeState::Down => ("off", node.downtime_text(now)),
    };
    let state = ui.guide.explained_parts(&state).unwrap_or_default();
    // In the matrix, a box shows the zone.
    let zone = node.zone.as_ref().filter(|_| has_partition_rows(&props.screen, &ui.guide));
    let zone = zone.map(|zone| format!("zone {zone}")).unwrap_or_default();
    let status_text = text::join_non_empty([&text::join_non_empty([&state, &node.faults.text()]), &zone]);
    let is_down = node.state == NodeState::Down;
    let is_selected = props.selection == Some(Selection::Node { id: node.id });
    let name = node.name();
    let class = classes!("card", "broker", class, is_down.then_some("down"), is_selected.then_some("selected"));
    html! {
        <article key={node.id} {class} data-anchor={format!("broker:{}", node.id)} aria-label={name.clone()}>
            <div class="broker-head">
                <h3>
                    <button class="button plain slim" onclick={ui.on_select(Selection::Node { id: node.id })}>
                        <i class={classes!("dot", dot)}></i>{ name.clone() }
                    </button>
                </h3>
                if !status_text.is_empty() {
                    <p class="state">{ status_text }</p>
                }
                // Kill and Start are one element, which therefore keeps the focus.
                <div class="group">
                    { power_button(ui, node) }
                    if !is_down && ui.guide.shows(Control::Faults) {
                        <FaultMenus ..FaultProps::new(node, &props.screen, true) />
                    }
                </div>
            </div>
            { content }
        </article>
    }
}

fn power_button(ui: &Ui, node: &Node) -> Html {
    let (verb, action) = power_action(node);
    let label = format!("{verb} {}", node.name().to_lowercase());
    html! {
        <button class="button slim power" hidden={!ui.guide.shows(Control::Power)}
            data-anchor={format!("power:{}", node.id)} onclick={ui.on_command(action)} aria-label={label}>
            { verb }
        </button>
    }
}

fn has_replicas(screen: &Screen, broker: i32) -> bool {
    let mut partitions = screen.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.any(|partition| partition.replicas.iter().any(|replica| replica.broker == broker))
}

/// The replicas of a topic on a broker.
fn replicas(props: &ClusterProps, node: &Rc<Node>, layout: &TopicLayout<'_>, is_busy: bool) -> Html {
    let topic = layout.topic;
    let detail = layout.columns.detail;
    if detail == Detail::Counts {
        return counts(node, layout);
    }
    let cell = |(column, partition): (usize, &Rc<Partition>)| {
        let selected_batch = match &props.selection {
            Some(Selection::Batch { topic: batch_topic, partition: index, offset })
                if *batch_topic == topic.name && *index == partition.index =>
            {
                Some(*offset)
            }
            _ => None,
        };
        let reads_here = |consumer: &&ConsumerPosition| {
            consumer.partition == partition.index && consumer.read_replica.unwrap_or(partition.leader) == node.id
        };
        let consumers = layout.consumers.iter().filter(reads_here);
        let replica = partition.replicas.iter().find(|replica| replica.broker == node.id);
        let state = replica.map(|replica| describe(partition, replica, node));
        html! {
            <ReplicaCell key={format!("{}-{}", topic.name, partition.index)} line={layout.line + column} {detail}
                topic={topic.name.clone()} partition={partition.clone()} tape={layout.tapes.get(column).cloned()}
                broker={node.id} {state} consumers={consumers.cloned().collect::<Vec<_>>()} selected={selected_batch}
                {is_busy} has_zones={!props.screen.zones.is_empty()} />
        }
    };
    html! { { for topic.partitions.iter().enumerate().map(cell) } }
}

/// How many partitions of a collapsed topic a broker leads and follows.
fn counts(node: &Node, layout: &TopicLayout<'_>) -> Html {
    let partitions = layout.topic.partitions.iter();
    let leads = partitions.clone().filter(|partition| partition.leader == node.id).count();
    let hosted = partitions.flat_map(|partition| &partition.replicas).filter(|replica| replica.broker == node.id);
    let out_of_sync = hosted.clone().filter(|replica| !replica.is_in_sync).count();
    html! {
        <div key={&*layout.topic.name} class="replica counts" style={format!("grid-column:{}", layout.line)}>
            <code class="name">{ layout.topic.name.clone() }</code>
            <p>{ format!("leads {leads}") }</p>
            if out_of_sync > 0 {
                <p class="failing">{ format!("{out_of_sync} out of sync") }</p>
            } else {
                <p>{ format!("follows {}", hosted.count() - leads) }</p>
            }
        </div>
    }
}
