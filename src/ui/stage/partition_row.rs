//! A partition as a row of records with their keys and values.

use std::rc::Rc;

use shore_lesson::Control;
use shore_page_model::state::Selection;
use shore_page_model::state::summary::outcomes::describe_outcome;
use shore_view::message::{
    BatchState, Details, Group, Handling, Partition, Query, RecordTape, RecordText, TapeCell, TapeQuery, TapeRecord,
};
use shore_view::text;
use yew::prelude::*;

use super::overview::LogOverview;
use super::replica::{ConsumerPosition, move_focus};
use super::{member_color, share_group};
use crate::ui::context::{Ui, use_query, use_ui};
use crate::ui::elements::tabindex;
use crate::ui::learn::TermButton;
use crate::ui::live::source;
use crate::ui::record_text;

/// The width of a cell with the gap after it, and the padding of a row and its tape. `records.css` has the same.
const CELL_WIDTH: f64 = 88.0;
const PADDING: f64 = 36.0;
/// This much of a key fits into a cell.
const KEY_CHARS: usize = 9;

#[derive(PartialEq, Properties)]
pub struct PartitionRowProps {
    pub topic: Rc<str>,
    pub partition: Rc<Partition>,
    pub consumers: Vec<ConsumerPosition>,
    /// The committed offset of each group.
    pub commits: Vec<(String, i64)>,
    /// The share groups that read the partition.
    pub share_groups: Vec<Rc<Group>>,
    /// Empty for a healthy partition.
    pub status: String,
    pub width: f64,
    /// The title includes the topic, because no heading above the row names it.
    pub with_topic: bool,
    pub selection: Option<Selection>,
    /// The key of the selected record. In a topic with too many keys for colours, only this key has a colour.
    pub selected_key: Option<Rc<str>>,
    pub set_selected_key: UseStateSetter<Option<Rc<str>>>,
    pub jumps: u32,
}

#[component]
pub fn PartitionRow(props: &PartitionRowProps) -> Html {
    let ui = use_ui();
    let partition = &props.partition;
    let from = use_state_eq(|| None::<i64>);
    let cells = (((props.width - PADDING) / CELL_WIDTH) as usize).max(1);
    let name = text::partition(&props.topic, partition.index);
    let committed = props.commits.first().map(|(_, offset)| *offset).filter(|_| ui.guide.shows(Control::Lookup));
    let lookup = match props.selection {
        Some(Selection::Record { offset, .. }) if !ui.guide.is_limited || committed.is_some() => Some(offset),
        _ => committed,
    };
    let (pinned, sticky) = ui.guide.tape_window(&name, cells);
    let pinned = pinned.or(committed.map(|offset| (offset - (cells as i64 - 1) / 2).max(0)));
    // The visitor can move the tape anywhere.
    let sticky = sticky.filter(|_| from.is_none());
    // The states of records change near the start offset of a share group.
    let active_groups = props.share_groups.iter().filter(|group| !group.members.is_empty());
    let shared = active_groups.filter_map(|group| group.share_partition(&props.topic, partition.index));
    let pinned = pinned.or(shared.map(|shared| (shared.start_offset - (cells as i64 - 1) / 3).max(0)).min());
    let query = TapeQuery {
        topic: props.topic.clone(),
        partition: partition.index,
        from: from.or(pinned),
        cells,
        sticky,
        lookup,
    };
    let details = use_query(Query::Tape(query), (partition.clone(), props.jumps, props.share_groups.clone()));
    let tape = use_memo(details.clone(), |details| match details.as_deref() {
        Some(Details::Tape(tape)) => tape.clone(),
        _ => RecordTape::default(),
    });
    let set_selected_key = props.set_selected_key.clone();
    use_effect_with(key_of_selection(props, &tape), move |key| {
        if let Some(key) = key {
            set_selected_key.set(key.clone());
        }
    });
    let title = if props.with_topic { format!("Records of {name}") } else { format!("Partition {}", partition.index) };
    let is_whole_log = tape.offsets().is_none_or(|(first, _)| first == 0) && from.is_none();
    let selection = Selection::Partition { topic: props.topic.clone(), partition: partition.index };
    // A running broker's page leaves the room to further partitions.
    let is_compact = source().has_real_load() && from.is_none() && props.selection.as_ref() != Some(&selection);
    let has_overview = ui.guide.shows(Control::Overview)
        && !is_compact
        && (ui.guide.is_limited || !is_whole_log || partition.log_start > 0 || !tape.kept.is_empty());
    let on_move = {
        let from = from.setter();
        Callback::from(move |offset| from.set(offset))
    };
    html! {
        <div class="partition-row" data-anchor={format!("partition:{name}")}>
            <header title={ui.guide.explained_parts(&partition.offsets_text())}>
                if ui.guide.explains("partition") {
                    <button class="button plain slim" onclick={ui.on_select(selection)}>{ title }</button>
                }
                <span class="small failing">{ ui.guide.explained_parts(&props.status) }</span>
                if from.is_some() {
                    <button class="button slim" onclick={on_move.reform(|_| None)}>{ "Follow the end" }</button>
                }
                if ui.guide.shows(Control::Batching) {
                    <span class="small">{ bytes_per_record(partition) }</span>
                }
                if ui.guide.explains("high watermark") {
                    <span class="small muted">
                        <TermButton term="High watermark" label="high watermark" />
                        { " " }
                        { text::format_number(partition.high_watermark) }
                    </span>
                }
            </header>
            <div class="record-tape group well" role="toolbar" aria-label={format!("Records of {name}")}
                onkeydown={move_focus}>
                <>{ for (0..tape.cells.len()).map(|index| cell(&ui, props, &tape.cells, index)) }</>
                if details.is_some() && tape.cells.is_empty() {
                    <span class="small muted">{ empty_text(partition) }</span>
                }
            </div>
            <div class="positions">{ positions(&props.consumers, &tape) }</div>
            <>{ for tape.share_rows.iter().map(|row| share_group::state_row(&ui, &tape, row)) }</>
            if !tape.lookup.is_empty() {
                <ol class="lookup row" data-anchor={format!("lookup:{name}")}>
                    { for tape.lookup.iter().map(|(title, detail)| html! {
                        <li><b>{ title }</b>{ " " }{ detail }</li>
                    }) }
                </ol>
            }
            if has_overview {
                <LogOverview {name} partition={partition.clone()} {tape} commits={props.commits.clone()}
                    width={props.width - PADDING} from={*from} {on_move} />
            }
        </div>
    }
}

/// The average record size in the newest batch, as text.
fn bytes_per_record(partition: &Partition) -> Option<String> {
    let batch = partition.batches.last()?;
    Some(format!("{} bytes per record", batch.bytes / batch.records.max(1)))
}

fn empty_text(partition: &Partition) -> String {
    if partition.log_end == 0 { "empty".into() } else { format!("empty, next offset {}", partition.log_end) }
}

fn cell(ui: &Ui, props: &PartitionRowProps, cells: &[TapeCell], index: usize) -> Html {
    // The Tab key reaches one cell of a tape, and the arrow keys reach the others.
    let is_button = |cell: &TapeCell| matches!(cell, TapeCell::Record(_) | TapeCell::Lost { .. });
    let tabindex = tabindex(cells.iter().rposition(is_button) == Some(index));
    let (key, offset, content, mut class, note, selection) = match &cells[index] {
        TapeCell::Gap { first, last } => return range_cell("gap", *first, *last, "compacted"),
        TapeCell::Skipped { first, last } => return range_cell("gap", *first, *last, "not shown"),
        TapeCell::Break { first, last, count } => {
            return range_cell("break", *first, *last, &format!("{count} more lost"));
        }
        TapeCell::Lost { id, offset, text, outcome } => {
            let note = describe_outcome(*outcome).0.to_lowercase();
            (format!("lost {}", id.0), *offset, text, classes!("lost"), note, Selection::Sent { id: *id })
        }
        TapeCell::Record(record) => {
            let (class, note) = state(record, props, cells, index);
            let selection = Selection::Record {
                topic: props.topic.clone(),
                partition: props.partition.index,
                offset: record.offset,
            };
            (record.offset.to_string(), record.offset, &record.text, class, note, selection)
        }
    };
    if props.selection.as_ref() == Some(&selection) {
        class.push("selected");
    }
    if content.hue.is_none() && content.key.is_some() && content.key == props.selected_key {
        class.push("hue-0");
    }
    let is_marker = class.contains("marker");
    let is_lost = class.contains("lost");
    let shown_note = if is_lost { "lost" } else { &note };
    let knows_keys = ui.guide.explains("key");
    let label = label(offset, content, is_marker, knows_keys, &note);
    let class = classes!("cell", record_text::hue(content), class);
    let anchor = (!is_lost).then(|| format!("record:{}-{}/{offset}", props.topic, props.partition.index));
    let null_class = |text: &Option<Rc<str>>| classes!(text.is_none().then_some("null"));
    let key_text = text::shorten(content.key.as_deref().unwrap_or("no key"), KEY_CHARS);
    let value_text = content.value.as_deref().unwrap_or("null");
    html! {
        <button {key} {class} {tabindex} onclick={ui.on_select(selection)} title={label.clone()} data-anchor={anchor}>
            <small aria-hidden="true">{ offset }</small>
            if is_marker {
                <b aria-hidden="true">{ shown_note }</b>
            } else {
                if knows_keys || content.key.is_some() {
                    <b aria-hidden="true" class={null_class(&content.key)}>{ key_text }</b>
                }
                <span aria-hidden="true" class={null_class(&content.value)}>{ value_text }</span>
                if !shown_note.is_empty() {
                    <em aria-hidden="true">{ shown_note }</em>
                }
            }
            <i class="sr-only">{ label }</i>
        </button>
    }
}

/// A cell that stands for offsets whose records are not shown.
fn range_cell(class: &'static str, first: i64, last: i64, note: &str) -> Html {
    let range = if first == last { first.to_string() } else { format!("{first}\u{2013}{last}") };
    html! {
        <p key={format!("{class} {first}")} class={classes!("cell", class)}>
            <span>{ range }</span><span>{ note }</span>
        </p>
    }
}

/// The classes of a record, and the word for its exceptional state.
fn state(record: &TapeRecord, props: &PartitionRowProps, cells: &[TapeCell], index: usize) -> (Classes, String) {
    let (class, note) = match (record.state, record.duplicate_of) {
        (BatchState::CommitMarker, _) => ("marker", "commit".to_owned()),
        (BatchState::AbortMarker, _) => ("marker abort", "abort".to_owned()),
        (_, Some(original)) => ("duplicate", format!("duplicate of {original}")),
        (BatchState::Aborted, _) => ("aborted", "aborted".to_owned()),
        (BatchState::Open, _) => ("in-transaction", "open".to_owned()),
        _ if record.text.key.is_some() && record.text.value.is_none() => ("tombstone", "tombstone".to_owned()),
        _ if record.handling == Some(Handling::Interrupted) => ("unhandled", "not handled".to_owned()),
        _ if record.handling == Some(Handling::Repeated) => ("repeated", "handled twice".to_owned()),
        _ if record.is_deduplicated => ("deduplicated", "retried".to_owned()),
        _ => ("", String::new()),
    };
    let is_same_batch = |cell: Option<&TapeCell>| match cell {
        Some(TapeCell::Record(other)) => other.batch_offset == record.batch_offset,
        _ => false,
    };
    let class = classes!(
        class,
        (record.offset >= props.partition.high_watermark).then_some("uncommitted"),
        is_same_batch(cells.get(index + 1)).then_some("joined"),
        (record.offset + 1 == props.partition.log_end).then_some("newest"),
    );
    (class, note)
}

fn label(offset: i64, content: &RecordText, is_marker: bool, knows_keys: bool, note: &str) -> String {
    if is_marker {
        return format!("Offset {offset}, {note} marker");
    }
    let key = content.key.as_ref().map_or("no key".to_owned(), |key| format!("key {key}"));
    let value = format!("value {}", content.value.as_deref().unwrap_or("null"));
    text::join_non_empty([&format!("Offset {offset}"), if knows_keys { &key } else { "" }, &value, note])
}

/// A triangle in front of the record that each consumer reads next. Only the first triangle has a label.
fn positions(consumers: &[ConsumerPosition], tape: &RecordTape) -> Html {
    let on_tape = consumers.iter().filter_map(|consumer| Some((consumer, tape.index_of(consumer.offset)?)));
    let position = |(number, (consumer, index)): (usize, (&ConsumerPosition, usize))| {
        let names: Vec<&str> = consumers.iter().filter(|it| it.offset == consumer.offset).map(|it| &*it.name).collect();
        let offset = text::format_number(consumer.offset);
        let label = match names[..] {
            [first, second] => format!("{first} and {second} read offset {offset} next"),
            _ => format!("{} reads offset {offset} next", consumer.name),
        };
        html! {
            <p class={classes!((index < 3).then_some("leading"))} style={format!("--at:{index}")} title={label.clone()}>
                <i class={classes!("mark", member_color(consumer.index))}></i>
                if number == 0 {
                    <span>{ label }</span>
                }
            </p>
        }
    };
    html! { { for on_tape.enumerate().map(position) } }
}

/// `None` unless the selected record is in this partition, and `Some(None)` if the tape has no key for it.
fn key_of_selection(props: &PartitionRowProps, tape: &RecordTape) -> Option<Option<Rc<str>>> {
    // A row gets only a selection in its own partition.
    let Some(Selection::Record { offset, .. }) = props.selection else { return None };
    Some(tape.cells.iter().find_map(|cell| match cell {
        TapeCell::Record(record) if record.offset == offset => record.text.key.clone(),
        _ => None,
    }))
}
