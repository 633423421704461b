//! Adds the states of records in share groups to the screen and to tapes.

use std::rc::Rc;

use shore_base::Instant;
use shore_broker::share::{Change, RecordState, SharePartitionView, Span};
use shore_ledger::{ShareStep, share_partitions};
use shore_sim::World;

use super::Nodes;
use super::observer::ledger;
use super::sent::entry_text;
use crate::message::{
    BatchState, Group, HeldRecord, Lock, RecordTape, Screen, ShareCell, SharePartition, ShareRow, ShareState, TapeCell,
    TapeRecord,
};

/// A member's card lists this many of its records.
const MAX_HELD_RECORDS: usize = 3;

pub fn add_to_screen(screen: &mut Screen, world: &World, nodes: &Nodes) {
    for view in share_partitions(world) {
        let Some(group) = screen.groups.iter_mut().find(|group| *group.id == *view.group) else { continue };
        let group = Rc::make_mut(group);
        group.share_partitions.push(SharePartition {
            topic: (*view.topic).into(),
            partition: view.partition,
            start_offset: view.start_offset,
            lag: ledger(world).share_lag(&view),
            lock_millis: view.lock_duration.as_millis() as u64,
            delivery_limit: view.delivery_limit,
        });
        for span in &view.spans {
            add_held_records(group, span, &view, world, nodes);
        }
    }
}

fn add_held_records(
    group: &mut Group,
    span: &Span,
    view: &SharePartitionView,
    world: &World,
    nodes: &Nodes,
) -> Option<()> {
    let lock = lock(span.lock_end()?, view, world);
    let holder = span.holder.as_ref()?;
    let member = Rc::make_mut(group.members.iter_mut().find(|member| *member.member_id == *holder.member_id)?);
    member.held_count += span.count();
    for offset in span.offsets.clone().take(MAX_HELD_RECORDS - member.held.len()) {
        let entry = ledger(world).record_at(&view.topic, view.partition, offset);
        let text = entry.and_then(|(_, entry)| entry_text(entry, ledger(world), nodes));
        member.held.push(HeldRecord { topic: (*view.topic).into(), partition: view.partition, offset, text, lock });
    }
    Some(())
}

pub fn rows(tape: &RecordTape, world: &World) -> Vec<ShareRow> {
    let is_marker = |record: &TapeRecord| matches!(record.state, BatchState::CommitMarker | BatchState::AbortMarker);
    let row = |view: &SharePartitionView| {
        let cells = tape.cells.iter().map(|tape_cell| match tape_cell {
            TapeCell::Record(record) if !is_marker(record) => Some(cell(record.offset, view, world)),
            _ => None,
        });
        ShareRow { group: (*view.group).into(), start_offset: view.start_offset, cells: cells.collect() }
    };
    let is_of_tape = |view: &&SharePartitionView| *view.topic == *tape.topic && view.partition == tape.partition;
    share_partitions(world).iter().filter(is_of_tape).map(row).collect()
}

/// The broker keeps no state before the start offset, so the ledger supplies the last one.
fn cell(offset: i64, view: &SharePartitionView, world: &World) -> ShareCell {
    let entry = ledger(world).record_at(&view.topic, view.partition, offset);
    let step = entry.and_then(|(_, entry)| entry.last_share_step(&view.group));
    let is_final = |step: &ShareStep| matches!(step.state, RecordState::Acknowledged | RecordState::Archived);
    let span = view.spans.iter().find(|span| span.offsets.contains(&offset));
    let (state, delivery_count) = match (span, step) {
        (Some(span), _) => (span.state, span.delivery_count),
        _ if offset >= view.start_offset => (RecordState::Available, 0),
        (None, Some(step)) if is_final(step) => (step.state, step.delivery_count),
        _ => return ShareCell { offset, state: ShareState::Passed, delivery_count: 0, detail: "".into() },
    };
    let holder = span.and_then(|span| span.holder.as_ref()).map_or("", |holder| &holder.client_id);
    let reason = step.filter(|step| step.state == state && step.delivery_count == delivery_count).map_or("", reason);
    let (state, detail) = match state {
        RecordState::Available => (ShareState::Available, reason),
        RecordState::Acquired(end) => (ShareState::Acquired(lock(end, view, world)), holder),
        RecordState::Acknowledged => (ShareState::Acknowledged, ""),
        RecordState::Archived => (ShareState::Archived, reason),
    };
    ShareCell { offset, state, delivery_count, detail: detail.into() }
}

fn reason(step: &ShareStep) -> &'static str {
    match step.change {
        Change::Rejected => "rejected",
        _ if step.state == RecordState::Archived => "limit reached",
        Change::Expired => "lock expired",
        _ => "released",
    }
}

fn lock(end: Instant, view: &SharePartitionView, world: &World) -> Lock {
    let micros_left = end.as_micros().saturating_sub(world.now().as_micros());
    Lock { seconds_left: micros_left.div_ceil(1_000_000), seconds: view.lock_duration.as_secs() }
}

/// A sentence for the history of a record.
pub fn describe_step(step: &ShareStep) -> String {
    let ShareStep { group, consumer, delivery_count, .. } = step;
    let sentence = match step.change {
        Change::Acquired => format!("Delivery {delivery_count} in the share group {group}: {consumer} acquired it."),
        Change::Accepted => format!("{consumer} accepted it."),
        Change::Rejected => return format!("{consumer} rejected it, so it is archived."),
        Change::Renewed => format!("{consumer} renewed its lock."),
        Change::Expired => format!("The lock of {consumer} expired."),
        Change::Abandoned => format!("The share session of {consumer} ended, which released it."),
        _ => format!("{consumer} released it."),
    };
    if step.state == RecordState::Archived {
        sentence + " It has reached the delivery limit, so it is archived."
    } else {
        sentence
    }
}
