//! The brokers as rows, and the partitions as columns. All replicas of a partition share one axis of offsets, so a
//! replica that is behind is shorter.

use std::rc::Rc;

use shore_base::NodeId;
use shore_lesson::Control;
use shore_sim::{Action, AdminAction, NodeAction, RestartAction};
use shore_view::message::{AssignedPartition, Command, Group, Node, NodeState, Partition, Screen, TapeCell, Topic};
use shore_view::state::layout::columns::{self, Columns, Demand, Detail, Priority};
use shore_view::state::layout::overview;
use shore_view::state::layout::tape::{self, Tape};
use shore_view::state::summary::racks::{self, Rack};
use shore_view::state::summary::replica::{describe, health, health_summary, replication};
use shore_view::state::summary::topics::record_count;
use shore_view::state::{Dialog, Msg, Selection, Tapes};
use shore_view::text;
use yew::prelude::*;

use super::partition_row::PartitionRow;
use super::rack::RackHead;
use super::replica::{ConsumerPosition, ReplicaCell, TAPE_EDGE};
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::faults::{FaultMenus, FaultProps};
use crate::ui::learn::{ControlsSwitch, TermButton};
use crate::ui::measure::use_size;
use crate::ui::panel::partition_button;

/// The width of a broker's name and button, below or beside each other.
const NAME_WIDTH: f64 = 144.0;
const DENSE_NAME_WIDTH: f64 = 142.0;
const MAX_SPACIOUS_BROKERS: usize = 4;
/// The space before each topic, and after each partition.
const TOPIC_GAP: f64 = 10.0;
const PARTITION_GAP: f64 = 16.0;
const NARROW_PARTITION_GAP: f64 = 7.0;
/// Below this stage width, a broker's partitions are stacked vertically, each between its name and its status.
const STACK_BELOW_WIDTH: f64 = 440.0;
const STACKED_TEXT_WIDTH: f64 = 196.0;

#[derive(PartialEq, Properties)]
pub struct ClusterProps {
    pub screen: Screen,
    pub selection: Option<Selection>,
    pub show_internal: bool,
    pub running: bool,
    pub tapes: Tapes,
    /// Changes when the clock jumps.
    pub jumps: u32,
}

/// A topic on the stage.
struct TopicLayout<'a> {
    topic: &'a Rc<Topic>,
    columns: Columns,
    /// The CSS grid line at which the topic starts.
    line: usize,
    tapes: Vec<Rc<Tape>>,
    consumers: Vec<ConsumerPosition>,
}

#[component]
pub fn ClusterMatrix(props: &ClusterProps) -> Html {
    let ui = use_ui();
    let matrix = use_node_ref();
    let (width, _) = use_size(&matrix);
    let screen = &props.screen;
    let (internal, topics): (Vec<_>, Vec<_>) = screen.topics.iter().cloned().partition(|topic| topic.internal);
    let is_stacked = width < STACK_BELOW_WIDTH;
    let brokers = screen.brokers().count();
    let has_many_brokers = brokers > MAX_SPACIOUS_BROKERS;
    let name_width = if has_many_brokers { DENSE_NAME_WIDTH } else { NAME_WIDTH };
    let layouts = lay_out(&demands(&ui, &topics, props), &topics, props, width, name_width, is_stacked);
    let is_busy = use_is_busy(screen);
    let running = screen.brokers().filter(|node| node.state == NodeState::Running).count();
    let has_rows = has_partition_rows(screen);
    let selected = props.selection.as_ref().and_then(Selection::partition);
    let selected = selected.and_then(|(topic, index)| Some((screen.topic(topic)?, screen.partition(topic, index)?)));
    let (worst, problems) = health_summary(&topics);
    let style = layouts.iter().fold(format!("grid-template-columns:{name_width}px"), |style, layout| {
        format!("{style} {TOPIC_GAP}px repeat({},{}px)", layout.columns.count, layout.columns.width)
    });
    let columns_width = layouts.iter().map(|it| TOPIC_GAP + it.columns.width * it.columns.count as f64).sum::<f64>();
    let is_too_wide = !has_rows && !is_stacked && name_width + columns_width > width;
    // Narrow columns have no room for the status of their partitions.
    let needs_summary = has_many_brokers || layouts.iter().any(|layout| layout.columns.detail < Detail::Full);
    html! {
        <section class="cluster" aria-label="Brokers">
            <header>
                <h2><TermButton term="Broker" label="Brokers" /></h2>
                if props.running {
                    <span class="small muted">{ format!("{running} of {brokers} running") }</span>
                }
                if needs_summary && !has_rows && !problems.is_empty() {
                    <span class={classes!("small", "problems", worst.slug())} title="Without the partitions of internal topics">
                        { problems }
                    </span>
                }
                <div class="group push">
                    <button class="button slim" hidden={ui.guide.is_lesson} onclick={ui.on_command(Command::AddBroker)} aria-label="Add broker">{ "Add" }</button>
                    <button class="button slim" hidden={!ui.guide.shows(Control::NewTopic)} data-anchor="control:new-topic"
                        onclick={ui.on_open(Dialog::NewTopic)}>{ "New topic" }</button>
                    <button class="button slim" hidden={!ui.guide.shows(Control::SendDialog)} data-anchor="control:send-dialog"
                        onclick={ui.on_open(Dialog::Send { topic: None })}>{ "Send a record" }</button>
                    if ui.guide.is_lesson {
                        <ControlsSwitch />
                    }
                </div>
            </header>
            if let Some(status) = &screen.tasks.rolling_restart {
                <p class="rolling-restart small" role="status">
                    <span><b>{ "Rolling restart: " }</b>{ status.clone() }</span>
                    <button class="button plain slim" onclick={ui.on_command(Action::RollingRestart(RestartAction::Cancel))}>
                        { "Cancel" }
                    </button>
                </p>
            }
            <div ref={matrix} class={classes!(is_too_wide.then_some("scrolls"))}>
                if has_rows {
                    <>{ for screen.brokers().map(|node| single_broker(&ui, props, node, &topics, width)) }</>
                } else {
                    <div class={classes!("matrix", is_stacked.then_some("stacked"), is_busy.then_some("busy"), has_many_brokers.then_some("dense"))}
                        style={(!is_stacked).then_some(style)}>
                        <div class="heads">
                            { controllers(&ui, screen) }
                            { for layouts.iter().map(|layout| html! {
                                <TopicHead key={&*layout.topic.name} topic={layout.topic.clone()} detail={layout.columns.detail} line={layout.line}
                                    columns={layout.columns.count} selected={selected_partition(&props.selection, &layout.topic.name)} />
                            }) }
                        </div>
                        <>{ for racks::of(screen).iter().map(|it| rack(&ui, props, it, &layouts, is_busy)) }</>
                        if !is_stacked {
                            <div class="watermarks" aria-hidden="true">{ for layouts.iter().flat_map(high_watermarks) }</div>
                        }
                        if !is_stacked && has_many_brokers {
                            { lag_bars(props, &layouts) }
                        }
                    </div>
                    if let Some((topic, partition)) = selected.filter(|(topic, _)| !topic.internal) {
                        <div class="card selected-partition">{ partition_row(props, topic, partition, width, true) }</div>
                    }
                }
            </div>
            if !props.running {
                <p class="empty-state" role="status">{ not_running_message(screen) }</p>
            } else if topics.is_empty() {
                <p class="empty-state">{ "No topics yet. Create one to see its partitions here." }</p>
            }
            if !ui.guide.is_lesson && brokers > 1 {
                <div class="group all-brokers">
                    <button class="button slim" onclick={ui.on_open(Dialog::AssignRacks)}>{ "Assign racks" }</button>
                    <button class="button slim" title="Moves replicas until the racks and the brokers have even shares"
                        onclick={ui.on_command(Action::Admin(AdminAction::SpreadPartitions))}>
                        { "Spread replicas" }
                    </button>
                    <button class="button slim" onclick={ui.on_open(Dialog::RollingRestart)}>
                        { "Rolling restart" }
                    </button>
                </div>
            }
            if !internal.is_empty() && ui.guide.shows(Control::InternalTopics) {
                <InternalTopics topics={internal} shown={props.show_internal} />
            }
        </section>
    }
}

/// With more new records than this in a second, batches do not slide.
const MAX_SLIDING_RECORDS: f64 = 12.0;

/// Whether records arrive too fast to animate.
#[hook]
fn use_is_busy(screen: &Screen) -> bool {
    // The time and the record count at the last check, and the result of that check.
    let last = use_mut_ref(|| (0.0, i64::MAX, false));
    let mut last = last.borrow_mut();
    let elapsed = browser::now_millis() - last.0;
    if elapsed > 1_000.0 {
        let partitions = screen.topics.iter().flat_map(|topic| &topic.partitions);
        let records: i64 = partitions.map(|partition| partition.log_end).sum();
        let arrived = records.saturating_sub(last.1) as f64;
        *last = (browser::now_millis(), records, arrived > MAX_SLIDING_RECORDS * elapsed / 1_000.0);
    }
    last.2
}

fn not_running_message(screen: &Screen) -> &'static str {
    if screen.brokers().count() > 0 && screen.brokers().all(|node| node.state == NodeState::Down) {
        "No broker is running. Start one."
    } else {
        "Starting. The brokers are reading their logs."
    }
}

fn demands(ui: &Ui, topics: &[Rc<Topic>], props: &ClusterProps) -> Vec<Demand> {
    let selected = props.selection.as_ref().and_then(Selection::topic);
    let demand = |topic: &Rc<Topic>| Demand {
        partitions: topic.partitions.len(),
        name_chars: topic.name.len(),
        priority: match selected {
            Some(name) if *name == topic.name => Priority::Selected,
            // Each topic of a lesson is evidence, also an empty one.
            _ if ui.guide.is_limited => Priority::Active,
            _ => Priority::of(topic, &props.screen),
        },
    };
    topics.iter().map(demand).collect()
}

/// Divides the width among the topics, and lays out the batches of each partition once for all of its replicas.
fn lay_out<'a>(
    demands: &[Demand],
    topics: &'a [Rc<Topic>],
    props: &ClusterProps,
    width: f64,
    name_width: f64,
    is_stacked: bool,
) -> Vec<TopicLayout<'a>> {
    let columns = if is_stacked {
        columns::stack(demands, (width - STACKED_TEXT_WIDTH).max(40.0))
    } else {
        let available = width - name_width - TOPIC_GAP * topics.len() as f64;
        columns::lay_out(demands, available, props.screen.brokers().count() > MAX_SPACIOUS_BROKERS)
    };
    let mut line = 2;
    let layouts = topics.iter().zip(columns).map(|(topic, columns)| {
        let first = line + 1;
        line = first + columns.count;
        let gap = match columns.detail {
            _ if is_stacked => 0.0,
            Detail::Batches => NARROW_PARTITION_GAP,
            _ => PARTITION_GAP,
        };
        let tape = |partition: &Rc<Partition>| {
            let scale = if columns.detail == Detail::Full { 1.0 } else { 0.4 };
            Rc::new(tape::lay_out(partition, (columns.width - gap - 2.0 * TAPE_EDGE).max(0.0), scale))
        };
        let tapes =
            if columns.detail >= Detail::Batches { topic.partitions.iter().map(tape).collect() } else { Vec::new() };
        TopicLayout { topic, columns, line: first, tapes, consumers: consumers(&topic.name, &props.screen.groups) }
    });
    layouts.collect()
}

fn selected_partition(selection: &Option<Selection>, name: &str) -> Option<i32> {
    match selection {
        Some(Selection::Partition { topic, partition }) if **topic == *name => Some(*partition),
        _ => None,
    }
}

/// How many controllers are up. A controller that is also a broker has no row of its own.
fn controllers(ui: &Ui, screen: &Screen) -> Html {
    let all: Vec<_> = screen.nodes.iter().filter(|node| node.is_controller).collect();
    let up = all.iter().filter(|node| node.state == NodeState::Running).count();
    let class = if up < all.len() { "failing" } else { "" };
    html! {
        <p class="quorum">
            <button class="button plain slim" hidden={!ui.guide.shows(Control::Controllers)} data-anchor="control:controllers" onclick={ui.on_select(Selection::Quorum)}
                title="Controllers keep the metadata and elect leaders">
                { "Controllers" }<span {class}>{ if up * 2 > all.len() { format!("{up} of {} up", all.len()) } else { "no quorum".to_owned() } }</span>
            </button>
        </p>
    }
}

#[derive(PartialEq, Properties)]
struct TopicHeadProps {
    topic: Rc<Topic>,
    detail: Detail,
    line: usize,
    columns: usize,
    selected: Option<i32>,
}

#[component]
fn TopicHead(props: &TopicHeadProps) -> Html {
    let ui = use_ui();
    let topic = &props.topic;
    let partitions = if props.detail == Detail::Counts { &[][..] } else { &topic.partitions };
    let replication = replication(topic).filter(|_| props.detail > Detail::Marks);
    let select = ui.on_select(Selection::Topic { name: topic.name.clone() });
    html! {
        <section class={classes!("topic", props.detail.slug())} data-anchor={format!("topic:{}", topic.name)} aria-label={format!("Topic {}", topic.name)}
            style={format!("grid-column:{}/span {}", props.line, props.columns)}>
            <header>
                <h3>
                    <button class="button plain slim" title={topic.name.clone()} onclick={select}>
                        { topic.name.clone() }
                    </button>
                </h3>
                if let Some(replication) = replication {
                    <span class="small muted">{ replication }</span>
                }
                if let Some(policy) = cleanup_policy(topic) {
                    <span class="tag">{ policy }</span>
                }
            </header>
            if props.detail == Detail::Counts {
                <p class="head">{ text::count(topic.partitions.len(), "partition") }</p>
            }
            { for partitions.iter().map(|partition| partition_head(&ui, props, partition)) }
        </section>
    }
}

fn partition_head(ui: &Ui, props: &TopicHeadProps, partition: &Partition) -> Html {
    let topic = &props.topic;
    let (health, status_text) = health(topic, partition);
    let selection = Selection::Partition { topic: topic.name.clone(), partition: partition.index };
    html! {
        <p key={partition.index} class={classes!("head", health.slug())} title={partition.offsets_text()}
            data-anchor={format!("partition:{}", text::partition(&topic.name, partition.index))}>
            <button class={classes!("index", (props.selected == Some(partition.index)).then_some("selected"))}
                aria-label={format!("Partition {}", partition.index)} onclick={ui.on_select(selection)}>
                <span class="name">{ topic.name.clone() }{ "-" }</span>{ partition.index }
            </button>
            <span>{ status_text }</span>
        </p>
    }
}

/// The topic's own `cleanup.policy`, unless it is the usual `delete`.
fn cleanup_policy(topic: &Topic) -> Option<Rc<str>> {
    let policy = topic.configs.iter().find(|(name, _)| &**name == "cleanup.policy");
    policy.map(|(_, policy)| policy.clone()).filter(|policy| &**policy != "delete")
}

/// With more partitions, rows of records would not fit.
const MAX_PARTITION_ROWS: usize = 8;

/// Whether partitions are rows of records, instead of columns of batches.
pub fn has_partition_rows(screen: &Screen) -> bool {
    let partitions: usize =
        screen.topics.iter().filter(|topic| !topic.internal).map(|topic| topic.partitions.len()).sum();
    screen.brokers().count() == 1 && partitions <= MAX_PARTITION_ROWS
}

/// The only broker, with a row for each partition.
fn single_broker(ui: &Ui, props: &ClusterProps, node: &Node, topics: &[Rc<Topic>], width: f64) -> Html {
    let rows: usize = topics.iter().map(|topic| topic.partitions.len()).sum();
    let size = match rows {
        ..=2 => "tall",
        3 | 4 if ui.guide.is_lesson => "large",
        3 => "large",
        4..=5 => "medium",
        _ => "compact",
    };
    let topic_rows = |topic: &Rc<Topic>| {
        let summary = format!(
            "{}, {}",
            text::count(topic.partitions.len(), "partition"),
            text::count(record_count(&topic.partitions), "record")
        );
        html! {
            <section key={&*topic.name} class="topic-rows" aria-label={format!("Topic {}", topic.name)}>
                <header>
                    <h3 data-anchor={format!("topic:{}", topic.name)}>
                        <button class="button plain slim" onclick={ui.on_select(Selection::Topic { name: topic.name.clone() })}>{ topic.name.clone() }</button>
                    </h3>
                    <span class="small muted">{ summary }</span>
                    if let Some(policy) = cleanup_policy(topic) {
                        <span class="tag">{ policy }</span>
                    }
                </header>
                <>{ for topic.partitions.iter().map(|partition| partition_row(props, topic, partition, width, false)) }</>
            </section>
        }
    };
    broker_card(ui, props, node, classes!("only-broker", size), html! { { for topics.iter().map(topic_rows) } })
}

fn partition_row(
    props: &ClusterProps,
    topic: &Rc<Topic>,
    partition: &Rc<Partition>,
    width: f64,
    with_topic: bool,
) -> Html {
    let screen = &props.screen;
    let name = &topic.name;
    let index = partition.index;
    let mut consumers = consumers(name, &screen.groups);
    consumers.retain(|consumer| consumer.partition == index);
    let selection =
        props.selection.clone().filter(|selection| selection.partition().is_none_or(|at| at == (name, index)));
    html! {
        <PartitionRow key={format!("{}-{index}", topic.id)} topic={name.clone()} partition={partition.clone()} {width} {with_topic}
            tape={props.tapes.get(&(name.clone(), index)).cloned()} {consumers} commits={overview::commits(screen, name, index)}
            status={health(topic, partition).1} {selection} selected_key={selected_key(props, name)} jumps={props.jumps} />
    }
}

/// The key of the selected record, if it is on a tape of this topic.
fn selected_key(props: &ClusterProps, name: &Rc<str>) -> Option<Rc<str>> {
    let Some(Selection::Record { topic, partition, offset }) = &props.selection else { return None };
    let tape = props.tapes.get(&(topic.clone(), *partition)).filter(|_| topic == name)?;
    tape.cells.iter().find_map(|cell| match cell {
        TapeCell::Record(record) if record.offset == *offset => record.text.key.clone(),
        _ => None,
    })
}

/// A box around the brokers of a rack. Brokers without a rack have no box.
fn rack(ui: &Ui, props: &ClusterProps, rack: &Rack, layouts: &[TopicLayout<'_>], is_busy: bool) -> Html {
    let brokers = rack.brokers.iter().map(|node| broker(ui, props, node, layouts, is_busy));
    let Some(name) = &rack.name else { return html! { <key="">{ for brokers }</> } };
    let down_seconds = rack.down_seconds(props.screen.clock.now_micros);
    html! {
        <section key={format!("rack {name}")} class={classes!("rack", down_seconds.map(|_| "down"))}
            aria-label={format!("Rack {name}")}>
            <RackHead name={name.clone()} up={rack.broker_ids(false)} down={rack.broker_ids(true)} {down_seconds} />
            <>{ for brokers }</>
        </section>
    }
}

/// A broker with its replicas.
fn broker(ui: &Ui, props: &ClusterProps, node: &Rc<Node>, layouts: &[TopicLayout<'_>], is_busy: bool) -> Html {
    let content = html! {
        if !layouts.is_empty() && !ui.guide.is_limited && node.state == NodeState::Running && !has_replicas(&props.screen, node.id) {
            <p class="spread-hint">
                { "No partitions yet." }
                <button class="button slim" onclick={ui.on_command(Action::Admin(AdminAction::SpreadPartitions))}>{ "Spread partitions over all brokers" }</button>
            </p>
        } else {
            { for layouts.iter().map(|layout| replicas(props, node, layout, is_busy)) }
        }
    };
    broker_card(ui, props, node, Classes::new(), content)
}

fn broker_card(ui: &Ui, props: &ClusterProps, node: &Node, class: Classes, content: Html) -> Html {
    let now = props.screen.clock.now_micros;
    let act = |action: NodeAction| ui.on_command(Action::Node(NodeId(node.id), action));
    let (dot, state) = match node.state {
        NodeState::Running if node.is_fenced => ("busy", "fenced".to_owned()),
        NodeState::Running if node.is_active => ("on", "active controller".to_owned()),
        NodeState::Running if node.is_controller => ("on", "controller".to_owned()),
        NodeState::Running => ("on", String::new()),
        NodeState::Starting => ("busy", "starting".to_owned()),
        NodeState::Stopping => ("busy", "stopping".to_owned()),
        NodeState::Down => ("off", format!("down for {} s", node.down_seconds(now))),
    };
    // In the matrix, a box shows the rack.
    let rack = node.rack.as_ref().filter(|_| has_partition_rows(&props.screen));
    let rack = rack.map(|rack| format!("rack {rack}")).unwrap_or_default();
    let status_text = text::join_non_empty([&text::join_non_empty([&state, &node.faults.text()]), &rack]);
    let is_down = node.state == NodeState::Down;
    let is_selected = props.selection == Some(Selection::Node { id: node.id });
    let name = node.name();
    html! {
        <article key={node.id} class={classes!("card", "broker", class, is_down.then_some("down"), is_selected.then_some("selected"))}
            data-anchor={format!("broker:{}", node.id)} aria-label={name.clone()}>
            <div class="broker-head">
                <h3>
                    <button class="button plain slim" onclick={ui.on_select(Selection::Node { id: node.id })}>
                        <i class={classes!("dot", dot)}></i>{ name.clone() }
                    </button>
                </h3>
                if !status_text.is_empty() {
                    <p class="state">{ status_text }</p>
                }
                if is_down {
                    <button class="button slim power" hidden={!ui.guide.shows(Control::Power)} data-anchor={format!("power:{}", node.id)}
                        onclick={act(NodeAction::Start)} aria-label={format!("Start {}", name.to_lowercase())}>{ "Start" }</button>
                } else {
                    <div class="group">
                        <button class="button slim power" hidden={!ui.guide.shows(Control::Power)} data-anchor={format!("power:{}", node.id)}
                        onclick={act(NodeAction::Kill)} aria-label={format!("Kill {}", name.to_lowercase())}>{ "Kill" }</button>
                        if ui.guide.shows(Control::Faults) {
                            <FaultMenus ..FaultProps::new(node, &props.screen, true) />
                        }
                    </div>
                }
            </div>
            { content }
        </article>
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
        let is_leader = partition.leader == node.id;
        let consumers = layout.consumers.iter().filter(|consumer| is_leader && consumer.partition == partition.index);
        let replica = partition.replicas.iter().find(|replica| replica.broker == node.id);
        let state = replica.map(|replica| describe(partition, replica, node, props.screen.clock.now_micros));
        html! {
            <ReplicaCell key={format!("{}-{}", topic.name, partition.index)} line={layout.line + column} {detail} topic={topic.name.clone()}
                partition={partition.clone()} tape={layout.tapes.get(column).cloned()} broker={node.id} {state}
                consumers={consumers.cloned().collect::<Vec<_>>()} selected={selected_batch} {is_busy} />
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

const WATERMARK_LABEL_WIDTH: f64 = 150.0;
/// Narrower columns have no room for the label before the offset.
const SHORT_WIDTH: f64 = 170.0;

/// The high watermarks below the last broker.
fn high_watermarks<'a>(layout: &'a TopicLayout<'_>) -> impl Iterator<Item = Html> + 'a {
    let partitions = layout.topic.partitions.iter().zip(&layout.tapes).enumerate();
    partitions.filter(|_| layout.columns.detail == Detail::Full).map(|(column, (partition, tape))| {
        let right = tape.width - tape.x_of(partition.high_watermark);
        // At the left end there is no room for the label before the line.
        let is_left = layout.columns.width - right < WATERMARK_LABEL_WIDTH;
        html! {
            <p key={format!("{}-{}", layout.topic.name, partition.index)} class={classes!(is_left.then_some("left"))}
                style={format!("grid-column:{};--line:{right:.1}px", layout.line + column)}>
                <span>{ if layout.columns.width < SHORT_WIDTH { "" } else { "high watermark " } }<b>{ text::format_number(partition.high_watermark) }</b></span>
            </p>
        }
    })
}

/// A bar below each partition that has no tape, for the lag of the selected group, or else of the slowest one.
fn lag_bars(props: &ClusterProps, layouts: &[TopicLayout<'_>]) -> Html {
    let bars = |group: &Group| -> Vec<(usize, String, i64)> {
        let assigned = group.members.iter().flat_map(|member| &member.assignment);
        let bar = |assigned: &AssignedPartition| {
            let layout = layouts.iter().find(|layout| layout.topic.name == assigned.topic)?;
            let line = layout.line + assigned.partition as usize;
            let name = text::partition(&assigned.topic, assigned.partition);
            (layout.columns.detail == Detail::Marks).then_some((line, name, assigned.lag?))
        };
        assigned.filter_map(bar).collect()
    };
    let is_selected = |group: &Group| props.selection == Some(Selection::Group { id: group.id.clone() });
    let all = props.screen.groups.iter().rev().map(|group| (group, bars(group))).filter(|(_, bars)| !bars.is_empty());
    // A lag of a few records comes and goes, and must not switch the group.
    let rank =
        |bars: &[(usize, String, i64)]| (bars.iter().map(|(.., lag)| lag).sum::<i64>() / MIN_LAG_SCALE, bars.len());
    let Some((group, bars)) = all.max_by_key(|(group, bars)| (is_selected(group), rank(bars))) else {
        return Html::default();
    };
    let scale = bars.iter().map(|(.., lag)| *lag).fold(MIN_LAG_SCALE, i64::max);
    html! {
        <div class="lag-bars" role="group" aria-label={format!("Lag of {}", group.id)}>
            <p>{ format!("Lag of {}", group.id) }</p>
            <>{ for bars.iter().map(|(line, name, lag)| html! {
                <p key={*line} style={format!("grid-column:{line};--height:{}%", lag * 100 / scale)} title={format!("{name}: lag {lag}")}>
                    <i></i>{ if *lag < 1_000 { lag.to_string() } else { format!("{}k", lag / 1_000) } }
                </p>
            }) }</>
        </div>
    }
}

/// The lag of a full bar is at least this, so that a small lag looks small.
const MIN_LAG_SCALE: i64 = 20;

/// The positions of all group members in a topic.
fn consumers(topic: &str, groups: &[Rc<Group>]) -> Vec<ConsumerPosition> {
    let mut consumers = Vec::new();
    for group in groups {
        for (index, member) in group.members.iter().enumerate() {
            let assigned = member.assignment.iter().filter(|assigned| &*assigned.topic == topic);
            consumers.extend(assigned.filter_map(|assigned| {
                let partition = assigned.partition;
                let offset = assigned.position?;
                Some(ConsumerPosition { partition, offset, index, name: member.client_id.clone() })
            }));
        }
    }
    consumers
}

#[derive(PartialEq, Properties)]
struct InternalProps {
    topics: Vec<Rc<Topic>>,
    shown: bool,
}

#[component]
fn InternalTopics(props: &InternalProps) -> Html {
    let ui = use_ui();
    let toggle = {
        let ui = ui.clone();
        let shown = props.shown;
        Callback::from(move |_| ui.send(Msg::ShowInternal(!shown)))
    };
    html! {
        <section class="internal" aria-label="Internal topics">
            <button class="button plain slim" onclick={toggle} aria-expanded={props.shown.to_string()}>
                { if props.shown { "Hide internal topics" } else { "Show internal topics" } }
            </button>
            if props.shown {
                <>{ for props.topics.iter().map(|topic| internal_topic(&ui, topic)) }</>
            }
        </section>
    }
}

/// Lists only partitions with records: most of the 50 partitions of `__consumer_offsets` stay empty.
fn internal_topic(ui: &Ui, topic: &Rc<Topic>) -> Html {
    let used: Vec<_> = topic.partitions.iter().filter(|partition| partition.log_end > 0).collect();
    html! {
        <div key={&*topic.name}>
            <header>
                <h3>
                    <button class="button plain slim" onclick={ui.on_select(Selection::Topic { name: topic.name.clone() })}>{ topic.name.clone() }</button>
                </h3>
                <span class="small muted">{ format!("{}, {} with records", text::count(topic.partitions.len(), "partition"), used.len()) }</span>
            </header>
            <ul>
                { for used.iter().map(|partition| html! {
                    <li key={partition.index}>
                        { partition_button(ui, &topic.name, partition.index) }
                        <span>{ format!("end {}", text::format_number(partition.log_end)) }</span>
                        <span class="muted">{ text::size(partition.bytes) }</span>
                    </li>
                }) }
            </ul>
        </div>
    }
}
