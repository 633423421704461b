//! Reads a tape from a partition's log, and adds what the ledger knows about its lost and duplicated records.

use shore_ledger::{Ledger, PartitionLedger, RecordEvent, RecordId, WithLedger};
use shore_log::SeekPath;
use shore_sim::World;

use super::records::{self, RecoveredLogs};
use super::sent::{entry_text, record_text};
use super::{Nodes, share_groups};
use crate::message::{
    Direction, Record, RecordFilter, RecordQuery, RecordTape, SeekTarget, TapeCell, TapeQuery, TapeRecord,
};
use crate::text::{self, format_number};

/// More lost records in a row would push the log off the tape.
const MAX_LOST_CELLS: usize = 2;
/// Ranges that are closer than this share of the log are drawn as one.
const KEPT_RESOLUTION: i64 = 200;

/// Reads a tape of at most `query.cells` cells. The tape is empty if no broker has the partition's log.
pub fn read(query: &TapeQuery, world: &World, nodes: &Nodes, recovered: &mut RecoveredLogs) -> RecordTape {
    let mut tape = RecordTape { topic: query.topic.clone(), partition: query.partition, ..RecordTape::default() };
    let Some(ledger) = world.ledger() else {
        return tape;
    };
    let Some((topic_id, broker, log)) = nodes.find(&query.topic, query.partition) else {
        return tape;
    };
    let mut read = |from, direction| {
        let topic = query.topic.clone();
        let partition = Some(query.partition);
        let filter = RecordFilter::default();
        let query = RecordQuery { topic, partition, from, direction, limit: query.cells, filter };
        records::read_with_uncommitted(&query, world, nodes, recovered).unwrap_or_default().records
    };
    // A tape that begins near the end would stay partly empty.
    let moved = query.from.map(|from| read(SeekTarget::Offset(from), Direction::Newer));
    let moved = moved.filter(|records| records.len() == query.cells);
    let is_at_end = moved.is_none();
    let records = moved.unwrap_or_else(|| read(SeekTarget::End, Direction::Older));
    let first = match query.from.filter(|_| !is_at_end) {
        Some(from) => from.max(log.start_offset),
        None => records.first().filter(|_| records.len() == query.cells).map_or(log.start_offset, |first| first.offset),
    };
    let mut next = first;
    for record in &records {
        if record.offset > next {
            tape.cells.push(TapeCell::Gap { first: next, last: record.offset - 1 });
        }
        tape.cells.push(TapeCell::Record(tape_record(record, &query.topic, ledger)));
        next = record.offset + 1;
    }
    if let Some(partition) = ledger.partition(&query.topic, query.partition) {
        insert_lost(&mut tape.cells, first..if is_at_end { i64::MAX } else { next }, partition, ledger, nodes);
        if let Some(cleaning) = log.cleaning {
            add_kept(&mut tape, partition, log.start_offset..cleaning.range.first_dirty);
        }
    }
    let excess = tape.cells.len().saturating_sub(query.cells);
    tape.cells.drain(if is_at_end { 0..excess } else { tape.cells.len() - excess..tape.cells.len() });
    if let Some(offset) = query.sticky
        && let Some(record) = read(SeekTarget::Offset(offset), Direction::Newer).iter().find(|it| it.offset == offset)
    {
        keep_on_tape(&mut tape.cells, tape_record(record, &query.topic, ledger), query.cells);
    }
    tape.share_rows = share_groups::rows(&tape, world);
    tape.segments = log.segments.iter().map(|segment| segment.base_offset).collect();
    let path = |offset| Some((offset, world.node(broker)?.log(topic_id, query.partition)?.seek_path(offset)?));
    if let Some((offset, path)) = query.lookup.and_then(path) {
        tape.lookup = describe_lookup(offset, &path, tape.segments.len());
    }
    tape
}

/// Puts a record from before the tape at its beginning. The record and a break take the place of the oldest cells.
fn keep_on_tape(cells: &mut Vec<TapeCell>, record: TapeRecord, max_cells: usize) {
    let is_before_tape = cells.first().is_some_and(|cell| record.offset < cell.offsets().0);
    let excess = (cells.len() + 2).saturating_sub(max_cells);
    let Some(next) = cells.get(excess).filter(|_| is_before_tape) else { return };
    let skipped = TapeCell::Skipped { first: record.offset + 1, last: next.offsets().0 - 1 };
    let is_adjacent = skipped.offsets().0 == skipped.offsets().1;
    cells.splice(..excess, [TapeCell::Record(record)].into_iter().chain((!is_adjacent).then_some(skipped)));
}

fn describe_lookup(offset: i64, path: &SeekPath, segments: usize) -> Vec<(String, String)> {
    let (segment, base_offset) = path.segment;
    let (position, batch) = path.batch;
    let (entry, from) = match path.entry {
        Some((number, offset, position)) => {
            let text = format!("offset {} is at byte {}", format_number(offset), format_number(position.into()));
            ((format!("Index entry {number} of {}", path.index_entries), text), u64::from(position))
        }
        None => (("No index entry before it".to_owned(), "start at byte 0".to_owned()), 0),
    };
    let found = text::offsets(batch.base_offset, batch.last_offset);
    let skipped = text::size(position.saturating_sub(from));
    vec![
        (format!("Fetch from offset {}", format_number(offset)), String::new()),
        (format!("Segment {} of {segments}", segment + 1), format!("begins at offset {}", format_number(base_offset))),
        entry,
        (format!("Batch, {skipped} further on"), found),
    ]
}

fn tape_record(record: &Record, topic: &str, ledger: &Ledger) -> TapeRecord {
    let duplicate_of = ledger.record_at(topic, record.partition, record.offset).and_then(|(id, entry)| {
        let is_copy =
            |offset: &i64| ledger.record_at(topic, record.partition, *offset).is_some_and(|(other, _)| other == id);
        entry.appends().map(|(offset, _)| offset).filter(|offset| *offset < record.offset).find(is_copy)
    });
    let text = record_text(topic, record.key.as_ref(), record.value.as_ref(), ledger);
    let entry = ledger.record_at(topic, record.partition, record.offset).map(|(_, entry)| entry);
    let mut events = entry.iter().flat_map(|entry| &entry.details).flat_map(|details| &details.events);
    TapeRecord {
        offset: record.offset,
        batch_offset: record.batch_offset,
        text,
        state: record.state,
        duplicate_of,
        is_deduplicated: events.any(|(_, event)| matches!(event, RecordEvent::Deduplicated { .. })),
        handling: entry.and_then(|entry| entry.handling()),
    }
}

/// Inserts the lost records within `offsets` in front of the records that have their offsets now.
fn insert_lost(
    cells: &mut Vec<TapeCell>,
    offsets: std::ops::Range<i64>,
    partition: &PartitionLedger,
    ledger: &Ledger,
    nodes: &Nodes,
) {
    let is_lost = |id: RecordId| ledger.records().get(id).is_some_and(|entry| entry.outcome().is_lost());
    let mut lost: Vec<(i64, RecordId)> = partition.orphans().filter(|(_, id)| is_lost(*id)).collect();
    lost.sort_unstable();
    // After the last cell, all lost records are neighbours, even if transaction markers were between them.
    let end = cells.last().map_or(offsets.start, |cell| cell.offsets().1);
    let runs = lost.chunk_by(|one, next| next.0 <= one.0 + 1 || one.0 >= end);
    for run in runs.filter(|run| offsets.contains(&run[0].0)) {
        let (shown, hidden) = run.split_at(if run.len() > MAX_LOST_CELLS + 1 { MAX_LOST_CELLS } else { run.len() });
        let shown = shown.iter().filter_map(|&(offset, id)| {
            let entry = ledger.records().get(id)?;
            let text = entry_text(entry, ledger, nodes).unwrap_or_default();
            Some(TapeCell::Lost { id, offset, text, outcome: entry.outcome() })
        });
        let ends = hidden.first().zip(hidden.last());
        let hidden = ends.map(|(first, last)| TapeCell::Break { first: first.0, last: last.0, count: hidden.len() });
        let index = cells.iter().position(|cell| cell.offsets().1 > run[0].0).unwrap_or(cells.len());
        cells.splice(index..index, shown.chain(hidden));
    }
}

fn add_kept(tape: &mut RecordTape, partition: &PartitionLedger, cleaned: std::ops::Range<i64>) {
    let mut next = cleaned.start;
    let min_gap = (cleaned.end - cleaned.start) / KEPT_RESOLUTION;
    for gap in partition.gaps.within(cleaned.clone()).chain(std::iter::once(cleaned.end..cleaned.end)) {
        tape.kept_records += (gap.start - next).max(0);
        match tape.kept.last_mut() {
            _ if gap.start <= next => {}
            Some(last) if next - last.1 <= min_gap => last.1 = gap.start,
            _ => tape.kept.push((next, gap.start)),
        }
        next = gap.end;
    }
}
