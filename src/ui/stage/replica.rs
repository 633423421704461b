//! A replica on the stage. The leader is drawn tall and shows its batches with their offsets.

use std::rc::Rc;

use shore_page_model::state::layout::columns::Detail;
use shore_page_model::state::layout::tape::{Block, Tape};
use shore_page_model::state::summary::replica::ReplicaStatus;
use shore_page_model::state::{Msg, Selection};
use shore_view::message::{Batch, BatchState, Partition};
use shore_view::text;
use wasm_bindgen::JsCast;
use web_sys::{Element, EventTarget, HtmlElement};
use yew::prelude::*;

use super::member_color;
use crate::ui::browser;
use crate::ui::context::{Ui, use_ui};
use crate::ui::elements::tabindex;
use crate::ui::motion::replica_anchor;

/// The space between the batches and the edges of a tape, in pixels.
pub const TAPE_EDGE: f64 = 4.0;

/// The position of a group member in a partition.
#[derive(Clone, Debug, PartialEq)]
pub struct ConsumerPosition {
    pub partition: i32,
    /// The next offset that the member reads.
    pub offset: i64,
    /// The member's position in its group, which decides its colour.
    pub index: usize,
    pub name: Rc<str>,
    /// The follower from which the member fetches.
    pub read_replica: Option<i32>,
}

#[derive(PartialEq, Properties)]
pub struct ReplicaProps {
    /// The CSS grid line at the left of the cell.
    pub line: usize,
    pub detail: Detail,
    pub topic: Rc<str>,
    pub partition: Rc<Partition>,
    /// The layout of the leader's batches. All replicas use the same positions.
    pub tape: Option<Rc<Tape>>,
    pub broker: i32,
    /// The status of the replica and its text. `None` if the broker has no replica of this partition.
    pub state: Option<(ReplicaStatus, String)>,
    pub consumers: Vec<ConsumerPosition>,
    /// The base offset of the selected batch.
    pub selected: Option<i64>,
    /// Too many records arrive to slide the batches.
    pub is_busy: bool,
    /// It then matters which replica a consumer reads.
    pub has_zones: bool,
}

#[component]
pub fn ReplicaCell(props: &ReplicaProps) -> Html {
    let ui = use_ui();
    let explains_watermark = ui.guide.explains("high watermark");
    let partition = &props.partition;
    let high_watermark = text::format_number(partition.high_watermark);
    let line = props.tape.as_ref().map_or(0.0, |tape| tape.width - tape.x_of(partition.high_watermark));
    let style = format!("grid-column:{};--line:{line:.1}px", props.line);
    let replica = partition.replicas.iter().find(|replica| replica.broker == props.broker);
    let Some((status, status_text)) = &props.state else {
        return html! { <div class={classes!("replica", "none", props.detail.slug())} {style}></div> };
    };
    let class = classes!("replica", status.slug(), props.detail.slug());
    let name = text::partition(&props.topic, partition.index);
    let anchor = replica_anchor(&props.topic, partition.index, props.broker);
    let label = format!("{name} on broker {}: {status_text}", props.broker);
    let open = {
        let selection = Selection::Partition { topic: props.topic.clone(), partition: partition.index };
        move || ui.send(Msg::Select(Some(selection.clone())))
    };
    let onkeydown = {
        let open = open.clone();
        // Enter on a batch opens the batch.
        Callback::from(move |event: KeyboardEvent| {
            if event.key() == "Enter" && event.target().is_some_and(|target| is_replica(&target)) {
                open();
            }
        })
    };
    let onclick = Callback::from(move |event: MouseEvent| {
        let clicked = event.target().and_then(|target| target.dyn_into::<Element>().ok());
        if clicked.is_some_and(|element| !matches!(element.closest(".batch"), Ok(Some(_)))) {
            open();
        }
    });
    let Some(tape) = &props.tape else {
        return html! {
            <div {class} {style} data-anchor={anchor} title={format!("{name}: {status_text}")} role="group"
                aria-label={label} tabindex="-1" {onkeydown} {onclick}>
                <i></i>
                { readers(props) }
            </div>
        };
    };
    let is_leader = matches!(status, ReplicaStatus::Leader | ReplicaStatus::Lossy | ReplicaStatus::Silent);
    let is_abnormal = !matches!(status, ReplicaStatus::Leader | ReplicaStatus::Follower);
    let is_detailed = props.detail == Detail::Full;
    let shown_status = if is_leader || is_abnormal || is_detailed { status_text.as_str() } else { "" };
    let end = replica.and_then(|replica| replica.log_end).unwrap_or_default();
    let diverges_at = replica.and_then(|replica| replica.diverges_at);
    let is_far_behind =
        !is_leader && tape.oldest_offset().is_some_and(|oldest| end <= oldest) && end < partition.log_end;
    html! {
        <div {class} {style} data-anchor={anchor} role="group" aria-label={label} tabindex="-1" {onkeydown} {onclick}>
            <p class="caption">
                <code class="name"><span>{ props.topic.clone() }</span>{ format!("-{}", partition.index) }</code>
                <span title={status_text.clone()}>{ shown_status }</span>
                <code class="end">{ text::format_number(end) }</code>
                if is_leader && explains_watermark {
                    <small class="watermark">{ format!("high watermark {high_watermark}") }</small>
                }
            </p>
            if is_leader {
                <div class="tape" role="toolbar" aria-label={format!("Batches of {name}")} onkeydown={move_focus}>
                    if partition.log_end == partition.log_start {
                        <span class="empty-log" title={format!("Next offset {}", partition.log_end)}>{ "empty" }</span>
                    } else if partition.batches.is_empty() {
                        // Every replica has restarted since the last batch.
                        <span class="empty-log">{ "on disk" }</span>
                    }
                    <Batches tape={tape.clone()} topic={props.topic.clone()} partition={partition.clone()}
                        consumers={props.consumers.clone()} selected={props.selected} with_offsets={is_detailed}
                        is_busy={props.is_busy} />
                </div>
            } else {
                <div class="tape" aria-hidden="true">
                    <FollowerBatches tape={tape.clone()} {end} {diverges_at} is_busy={props.is_busy} />
                    if is_far_behind {
                        <span class="far">{ "\u{2039}" }</span>
                    }
                </div>
                { readers(props) }
            }
        </div>
    }
}

/// The consumers of a replica that has no room for their positions.
fn readers(props: &ReplicaProps) -> Html {
    if !props.has_zones || props.consumers.is_empty() {
        return Html::default();
    }
    let names: Vec<&str> = props.consumers.iter().map(|consumer| &*consumer.name).collect();
    let label = format!("Read by {}", names.join(", "));
    html! {
        <span class="readers" role="img" aria-label={label.clone()} title={label}>
            { for props.consumers.iter().map(|it| html! { <b class={classes!("mark", member_color(it.index))}></b> }) }
        </span>
    }
}

#[derive(PartialEq, Properties)]
struct FollowerBatchesProps {
    tape: Rc<Tape>,
    /// The end of the follower's log.
    end: i64,
    /// The follower truncates its records from this offset on.
    diverges_at: Option<i64>,
    is_busy: bool,
}

fn is_replica(target: &EventTarget) -> bool {
    target.dyn_ref::<Element>().is_some_and(|element| element.class_list().contains("replica"))
}

/// The batches that a follower has.
#[component]
fn FollowerBatches(props: &FollowerBatchesProps) -> Html {
    let track = use_node_ref();
    let tape = &props.tape;
    use_slide(tape, &track, props.is_busy);
    let is_lost = |block: &Block| props.diverges_at.is_some_and(|at| block.batch.last_offset >= at);
    // Where the logs diverge, the follower's batch boundaries can differ from the leader's.
    let is_replicated = |block: &Block| {
        let offset = if is_lost(block) { block.batch.base_offset } else { block.batch.last_offset };
        offset < props.end
    };
    html! {
        <div class="track" ref={track} style={track_style(tape)}>
            { for tape.blocks.iter().filter(|block| is_replicated(block)).map(|block| html! {
                <i key={block.batch.base_offset} style={block_style(block)}
                    class={classes!("replicated", keyed(block), is_lost(block).then_some("lost"))}></i>
            }) }
        </div>
    }
}

fn track_style(tape: &Tape) -> String {
    format!("width:{:.0}px;right:{TAPE_EDGE}px", tape.width)
}

fn block_style(block: &Block) -> String {
    let position = format!("left:{:.1}px;width:{:.1}px", block.x, block.width);
    let hues: Vec<u8> = block.batch.hues.iter().collect();
    if hues.is_empty() {
        return position;
    }
    let stripe = |(index, hue): (usize, &u8)| format!("var(--hue-{hue}) 0 {}%", (index + 1) * 100 / hues.len());
    let stripes: Vec<String> = hues.iter().enumerate().map(stripe).collect();
    format!("{position};--keys:linear-gradient(90deg,{})", stripes.join(","))
}

/// The class of a batch that has the colours of its keys.
fn keyed(block: &Block) -> Option<&'static str> {
    (!block.batch.hues.is_empty()).then_some("keyed")
}

#[derive(PartialEq, Properties)]
struct BatchesProps {
    tape: Rc<Tape>,
    topic: Rc<str>,
    partition: Rc<Partition>,
    consumers: Vec<ConsumerPosition>,
    selected: Option<i64>,
    with_offsets: bool,
    is_busy: bool,
}

#[component]
fn Batches(props: &BatchesProps) -> Html {
    let ui = use_ui();
    let track = use_node_ref();
    let partition = &props.partition;
    let tape = &props.tape;
    let last_seen_offset = use_slide(tape, &track, props.is_busy);
    let newest = newest_offset(tape);
    let is_lost = |block: &Block| partition.lost.is_some_and(|(_, end)| block.batch.base_offset < end);
    let is_shown = |offset: i64| tape.oldest_offset().is_some_and(|oldest| offset >= oldest);
    let batches = tape.blocks.iter().filter(|block| !block.diverged).map(|block| {
        let is_newest = newest == Some(block.batch.base_offset);
        let is_new = block.batch.base_offset > last_seen_offset;
        batch(&ui, props, block, is_newest, is_new)
    });
    let lost = tape.blocks.iter().filter(|block| block.diverged && is_lost(block));
    let consumers = props.consumers.iter().filter(|consumer| is_shown(consumer.offset));
    html! {
        <div class="track" ref={track} style={track_style(tape)}>
            <>{ for batches }</>
            <>{ for lost.map(lost_batch) }</>
            <>{ for consumers.map(|consumer| consumer_mark(tape, consumer)) }</>
            if partition.last_stable < partition.high_watermark && is_shown(partition.last_stable) {
                { last_stable_mark(tape, partition.last_stable) }
            }
        </div>
    }
}

fn lost_batch(block: &Block) -> Html {
    let title = format!("{}: committed, then lost in an unclean election", offsets(&block.batch));
    html! { <i key={format!("lost {}", block.batch.base_offset)} class="lost" style={block_style(block)} {title}></i> }
}

fn consumer_mark(tape: &Tape, consumer: &ConsumerPosition) -> Html {
    let class = classes!("mark", "position", member_color(consumer.index));
    let style = format!("left:{:.1}px", tape.x_of(consumer.offset));
    let title = format!("{} reads offset {} next", consumer.name, consumer.offset);
    html! { <i key={format!("consumer {}", consumer.name)} {class} {style} {title}></i> }
}

fn last_stable_mark(tape: &Tape, offset: i64) -> Html {
    let title = format!("Last stable offset {offset}: read_committed consumers stop here");
    html! { <i class="stable" style={format!("left:{:.1}px", tape.x_of(offset))} {title}></i> }
}

fn batch(ui: &Ui, props: &BatchesProps, block: &Block, is_newest: bool, is_new: bool) -> Html {
    let batch = &block.batch;
    let is_selected = props.selected == Some(batch.base_offset);
    let selection =
        Selection::Batch { topic: props.topic.clone(), partition: props.partition.index, offset: batch.base_offset };
    let (class, transaction) = match batch.state {
        BatchState::Plain => (None, ""),
        BatchState::Open => (Some("txn-open"), ", in an open transaction"),
        BatchState::Committed => (None, ", committed"),
        BatchState::Aborted => (Some("txn-aborted"), ", aborted"),
        BatchState::CommitMarker => (Some("commit-marker"), ", commit marker"),
        BatchState::AbortMarker => (Some("abort-marker"), ", abort marker"),
    };
    let records = text::count(batch.records, "record");
    let label = format!("{}, {records}, {}{transaction}", offsets(batch), text::size(u64::from(batch.bytes)));
    let class = classes!(
        "batch",
        keyed(block),
        class,
        is_new.then_some("fresh"),
        (!block.is_readable).then_some("uncommitted"),
        is_selected.then_some("selected")
    );
    html! {
        <button key={batch.base_offset} tabindex={tabindex(is_newest)} {class} style={block_style(block)}
            title={label.clone()} aria-label={label} onclick={ui.on_select(selection)}>
            { match batch.state {
                BatchState::CommitMarker => html! { "C" },
                BatchState::AbortMarker => html! { "A" },
                _ if props.with_offsets => html! { { block_label(block) } },
                _ => Html::default(),
            } }
        </button>
    }
}

fn offsets(batch: &Batch) -> String {
    match batch.records {
        1 => format!("Offset {}", batch.base_offset),
        _ => format!("Offsets {}", offset_range(batch)),
    }
}

fn offset_range(batch: &Batch) -> String {
    format!("{}\u{2013}{}", batch.base_offset, batch.last_offset)
}

/// The offsets of a batch, as far as there is room for them.
fn block_label(block: &Block) -> String {
    let batch = &block.batch;
    let range = offset_range(batch);
    let fits = range.chars().count() as f64 * 7.0 + 8.0 <= block.width;
    if batch.records > 1 && fits { range } else { batch.base_offset.to_string() }
}

/// The base offset of the leader's newest batch.
fn newest_offset(tape: &Tape) -> Option<i64> {
    tape.blocks.iter().rev().find(|block| !block.diverged).map(|block| block.batch.base_offset)
}

/// More new batches than this at once do not slide in, because the animations would pile up.
const MAX_SLIDING_BATCHES: usize = 3;

/// Slides the batches to the left when new ones arrive. Returns the last offset that is not highlighted as new.
#[hook]
fn use_slide(tape: &Tape, track: &NodeRef, is_busy: bool) -> i64 {
    let newest = newest_offset(tape);
    // The newest offset before the last change, and the current one.
    let offsets = use_mut_ref(|| (newest, newest));
    if offsets.borrow().1 != newest {
        let before = offsets.borrow().1;
        *offsets.borrow_mut() = (before, newest);
    }
    let previous = offsets.borrow().0;
    let arrived = tape.blocks.iter().rev().take_while(|block| Some(block.batch.base_offset) > previous).count();
    let should_slide = previous.is_some() && arrived <= MAX_SLIDING_BATCHES;
    let distance = tape.blocks.last().filter(|_| should_slide && !is_busy).map_or(0.0, |block| block.width);
    let track = track.clone();
    let before = use_mut_ref(|| newest);
    use_effect_with(newest, move |&newest| {
        if before.replace(newest) < newest
            && distance > 0.0
            && let Some(track) = track.cast::<Element>()
        {
            browser::slide(&track, &format!("translateX({distance:.0}px)"), 320.0);
        }
    });
    if should_slide { previous.unwrap_or(-1) } else { i64::MAX }
}

/// The arrow keys move between the buttons of a tape, Home and End to the first and the last.
pub fn move_focus(event: KeyboardEvent) {
    let Some(focused) = event.target().and_then(|target| target.dyn_into::<Element>().ok()) else { return };
    let Some(all) = focused.parent_element().and_then(|tape| tape.query_selector_all(":scope > button").ok()) else {
        return;
    };
    let Some(index) = (0..all.length()).find(|&index| focused.is_same_node(all.item(index).as_ref())) else { return };
    let next = match event.key().as_str() {
        "ArrowLeft" => index.checked_sub(1),
        "ArrowRight" => Some(index + 1),
        "Home" => Some(0),
        "End" => Some(all.length() - 1),
        _ => return,
    };
    // Past either end of the log, the arrow keys move to the next cell of the stage.
    if let Some(next) = next.and_then(|next| all.item(next)).and_then(|next| next.dyn_into::<HtmlElement>().ok()) {
        event.prevent_default();
        let _ = next.focus();
    }
}
