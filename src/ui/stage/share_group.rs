//! Share groups: the state of each record below its tape, and the records that a member holds.

use shore_page_model::state::Selection;
use shore_sim::{Acknowledgement, Action, ClientAction};
use shore_view::message::{Group, Lock, Member, RecordTape, ShareCell, ShareRow, ShareState};
use shore_view::text;
use yew::prelude::*;

use crate::ui::context::Ui;
use crate::ui::elements::{counter, since_reload};
use crate::ui::icons::{self, icon};
use crate::ui::record_text;

/// A lock is amber during its last seconds.
const EXPIRING_SECONDS: u64 = 5;

pub fn state_row(ui: &Ui, tape: &RecordTape, row: &ShareRow) -> Html {
    let cells = row.cells.iter().map(|cell| match cell {
        Some(cell) => state_cell(ui, tape, cell, row.start_offset),
        None => html! { <span class="share-cell before-start"></span> },
    });
    html! {
        <div class="share-row" role="group" aria-label={format!("States in the share group {}", row.group)}>
            <div>
                <>{ for cells }</>
                if let Some(index) = tape.index_of(row.start_offset) {
                    <i class="start-offset" style={format!("--at:{index}")}></i>
                }
            </div>
            <p class="small muted">
                { "States in " }<b>{ row.group.clone() }</b>
                { ", start offset " }<b>{ text::format_number(row.start_offset) }</b>
            </p>
        </div>
    }
}

fn state_cell(ui: &Ui, tape: &RecordTape, cell: &ShareCell, start_offset: i64) -> Html {
    let ShareCell { offset, state, delivery_count, .. } = *cell;
    let (symbol, lock) = match state {
        ShareState::Available => (icons::CIRCLE, None),
        ShareState::Acquired(lock) => (icons::LOCK, Some(lock)),
        ShareState::Acknowledged => (icons::CHECK, None),
        ShareState::Archived => (icons::ARCHIVE, None),
        ShareState::Passed => (icons::CHEVRON_RIGHT, None),
    };
    let deliveries =
        if lock.is_some() { format!("delivery {delivery_count}") } else { format!("{delivery_count} deliveries") };
    let class =
        classes!("share-cell", state.name(), lock.and_then(urgency), (offset < start_offset).then_some("before-start"));
    let select = ui.on_select(Selection::Record { topic: tape.topic.clone(), partition: tape.partition, offset });
    let anchor = format!("state:{}-{}/{offset}", tape.topic, tape.partition);
    // The keyboard reaches the same panel through the record above.
    html! {
        <button {class} tabindex="-1" onclick={select} data-anchor={anchor}>
            <i class="sr-only">{ format!("Offset {offset}: ") }</i>
            <b>{ icon(symbol) }{ lock.map(|lock| format!("{} s left", lock.seconds_left)) }</b>
            <span>{ state.name() }</span>
            <span class="detail">{ cell.detail.clone() }</span>
            if let Some(Lock { seconds_left, seconds }) = lock {
                <i class="lock-bar" style={format!("--left:{}%", 100 * seconds_left / seconds.max(1))}></i>
            }
            if delivery_count > 1 { <em>{ deliveries }</em> }
        </button>
    }
}

fn urgency(lock: Lock) -> Option<&'static str> {
    (lock.seconds_left <= EXPIRING_SECONDS).then_some("expiring")
}

/// The line below the name of a group.
pub fn summary(group: &Group) -> String {
    let lag = group.share_partitions.iter().map(|partition| partition.lag).sum();
    format!("Share group, lag {}", text::format_number(lag))
}

/// The lower part of a member's card.
pub fn held_records(ui: &Ui, member: &Member) -> Html {
    // The count of a crashed member has ended with its process.
    let shows_counts = member.silence.is_none() && (!member.is_manual || member.held.is_empty());
    html! {
        <>
            if shows_counts {
                <p class="figures">{ counter(member.held_count, " held") }{ counter(member.read as i64, " done") }</p>
                { since_reload(&ui.guide) }
            }
            { for member.held.iter().map(|record| html! {
                <p class={classes!("held-record", "group", urgency(record.lock))}>
                    <code class="muted">{ text::format_number(record.offset) }</code>
                    <span class="truncate">{ record.text.as_ref().map(record_text::value) }</span>
                    <b title="The time left on its lock">{ icon(icons::LOCK) }{ record.lock.seconds_left }{ " s" }</b>
                </p>
            }) }
            if member.is_manual {
                <div class="acknowledgements above row">{ acknowledge_buttons(ui, member) }</div>
            }
        </>
    }
}

pub fn acknowledge_buttons(ui: &Ui, member: &Member) -> Html {
    html! {
        <>
            { acknowledge_button(ui, member, "Accept", Acknowledgement::Accept) }
            { acknowledge_button(ui, member, "Release", Acknowledgement::Release) }
            { acknowledge_button(ui, member, "Reject", Acknowledgement::Reject) }
        </>
    }
}

pub fn acknowledge_button(ui: &Ui, member: &Member, label: &'static str, with: Acknowledgement) -> Html {
    let action = Action::Client(member.name().to_string(), ClientAction::Acknowledge { with });
    let shortcut = match with {
        Acknowledgement::Accept => Some("A"),
        Acknowledgement::Release => Some("R"),
        Acknowledgement::Reject => Some("X"),
        _ => None,
    };
    html! { <button class="button" aria-keyshortcuts={shortcut} onclick={ui.on_command(action)}>{ label }</button> }
}
