//! Reads the records of one or all partitions, a page at a time.

mod source;

use std::collections::VecDeque;
use std::rc::Rc;

use shore_base::Collect;
use shore_registry::schema::split_schema_id;
use shore_sim::World;
use shore_wire::batch::{self, ControlKind};

pub use self::source::RecoveredLogs;
use self::source::Source;
use super::Nodes;
use crate::message::{
    BatchState, Content, Direction, Offsets, Record, RecordFilter, RecordPage, RecordPart, RecordQuery, SeekTarget,
};
use crate::text::count;

/// The page shows this much of a key, a value or a header in its list.
const MAX_PREVIEW_BYTES: usize = 300;
/// The page shows this much of an opened record.
const MAX_DETAIL_BYTES: usize = 200_000;
/// As a limit of bytes, it also lifts that of headers.
const WHOLE: usize = usize::MAX;
/// A small compressed batch can have millions of headers.
const MAX_HEADERS: usize = 100;
/// Batches that decompress to more bytes are not shown.
const MAX_DECOMPRESSED_BYTES: usize = 16 << 20;
/// The size of one read from a log.
const READ_BYTES: usize = 64 << 10;
/// A query stops after reading this many bytes, so that a search does not block the cluster. The page then sends
/// another.
const PAGE_BYTES: i64 = 4 << 20;

/// The next records of a topic. `None` if there is no such partition.
pub fn read(query: &RecordQuery, world: &World, nodes: &Nodes, recovered: &mut RecoveredLogs) -> Option<RecordPage> {
    let page = read_topic(query, world, nodes, recovered, MAX_PREVIEW_BYTES)?;
    Some(decode_page(page, &query.topic, nodes))
}

/// Like [`read`], with all bytes and all headers.
pub fn read_whole(
    query: &RecordQuery,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
) -> Option<RecordPage> {
    read_topic(query, world, nodes, recovered, WHOLE)
}

fn read_topic(
    query: &RecordQuery,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
    max_content_bytes: usize,
) -> Option<RecordPage> {
    let topic = nodes.metadata()?.topics.iter().find(|topic| *topic.name == *query.topic)?;
    let selected = topic.partitions.iter().filter(|view| query.partition.is_none_or(|index| index == view.partition));
    let mut sources = Vec::new();
    let mut offline = Vec::new();
    for partition in selected {
        match Source::find(world, nodes, recovered, topic, partition) {
            Some(source) => sources.push(source),
            None => offline.push(partition.partition.to_string()),
        }
    }
    if sources.is_empty() && offline.is_empty() {
        return None;
    }
    let mut page = read_page(query, sources, max_content_bytes);
    if !offline.is_empty() {
        page.error = Some(format!("No broker has the log of partition {}", offline.join(", ")).into());
    }
    Some(page)
}

/// Like [`read`] for one partition, and includes the records above the high watermark.
pub(super) fn read_with_uncommitted(
    query: &RecordQuery,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
) -> Option<RecordPage> {
    let topic = nodes.metadata()?.topics.iter().find(|topic| *topic.name == *query.topic)?;
    let partition = topic.partitions.iter().find(|view| Some(view.partition) == query.partition)?;
    let source = Source::find(world, nodes, recovered, topic, partition)?.with_uncommitted();
    Some(decode_page(read_page(query, vec![source], MAX_PREVIEW_BYTES), &topic.name, nodes))
}

/// A single record, with up to `MAX_DETAIL_BYTES` of each part. `None` if the log has no readable record at `offset`.
pub fn record_at(
    topic: &str,
    partition: i32,
    offset: i64,
    world: &World,
    nodes: &Nodes,
    recovered: &mut RecoveredLogs,
) -> Option<Record> {
    let topic = nodes.metadata()?.topics.iter().find(|view| &*view.name == topic)?;
    let partition = topic.partitions.iter().find(|view| view.partition == partition)?;
    let source = Source::find(world, nodes, recovered, topic, partition)?;
    if !(source.start..source.end).contains(&offset) {
        return None;
    }
    let mut cursor =
        Cursor { position: offset, source, buffer: VecDeque::new(), span: 1, max_content_bytes: MAX_DETAIL_BYTES };
    cursor.read_newer(&RecordFilter::default(), 1).ok()?;
    let mut record = cursor.buffer.pop_front().filter(|record| record.offset == offset)?;
    for content in record.key.iter_mut().chain(&mut record.value) {
        content.layout = nodes.schemas.layout(content).map(Box::new);
        nodes.schemas.decode_and_truncate(content, MAX_DETAIL_BYTES);
    }
    nodes.serdes.decode(&topic.name, record.key.as_mut(), record.value.as_mut());
    Some(record)
}

/// The complete records from an offset to the high watermark.
pub(super) fn read_first_partition(topic: &str, from: i64, world: &World, nodes: &Nodes) -> Option<VecDeque<Record>> {
    let topic = nodes.metadata()?.topics.iter().find(|view| &*view.name == topic)?;
    let source = Source::find(world, nodes, &mut RecoveredLogs::default(), topic, topic.partitions.first()?)?;
    let position = from.max(source.start);
    let mut cursor = Cursor { position, source, buffer: VecDeque::new(), span: 1, max_content_bytes: WHOLE };
    while !cursor.is_done(Direction::Newer) {
        cursor.read_newer(&RecordFilter::default(), usize::MAX).ok()?;
    }
    Some(cursor.buffer)
}

/// Decoding comes last, because a cursor reads many more records than the page gets.
fn decode_page(mut page: RecordPage, topic: &str, nodes: &Nodes) -> RecordPage {
    for record in page.records.iter_mut().map(Rc::make_mut) {
        for content in record.key.iter_mut().chain(&mut record.value) {
            nodes.schemas.decode_and_truncate(content, MAX_PREVIEW_BYTES);
        }
        nodes.serdes.decode(topic, record.key.as_mut(), record.value.as_mut());
    }
    page
}

fn read_page(query: &RecordQuery, mut sources: Vec<Source>, max_content_bytes: usize) -> RecordPage {
    let mut page = RecordPage {
        starts: sources.iter().map(|source| (source.partition, source.start)).collect_map(),
        ends: sources.iter().map(|source| (source.partition, source.end)).collect_map(),
        ..RecordPage::default()
    };
    let mut error = None;
    let offsets = start_offsets(&query.from, &mut sources).unwrap_or_else(|cause| {
        error = Some(cause);
        page.ends.values().copied().collect()
    });
    let cursors = sources.into_iter().zip(offsets).map(|(source, position)| {
        let span = (READ_BYTES as i64 / source.record_bytes()).max(1);
        Cursor {
            position: position.clamp(source.start, source.end),
            source,
            buffer: VecDeque::new(),
            span,
            max_content_bytes,
        }
    });
    let mut cursors: Vec<_> = cursors.collect();
    let begin: Offsets = cursors.iter().map(|cursor| (cursor.source.partition, cursor.position)).collect_map();
    let mut budget = PAGE_BYTES + 2 * READ_BYTES as i64 * cursors.len() as i64;
    let is_newer = query.direction == Direction::Newer;
    let mut records = VecDeque::new();
    'page: while records.len() < query.limit {
        // The merge needs the next record of every partition before it can pick one.
        for cursor in &mut cursors {
            while cursor.buffer.is_empty() && !cursor.is_done(query.direction) {
                // Large batches can use up the budget before each partition has had its first read.
                let has_advanced = !records.is_empty() || begin.get(&cursor.source.partition) != Some(&cursor.position);
                if budget <= 0 && has_advanced {
                    break 'page;
                }
                let remaining = query.limit - records.len();
                let read = if is_newer {
                    cursor.read_newer(&query.filter, remaining)
                } else {
                    cursor.read_older(&query.filter, remaining)
                };
                match read {
                    Ok(bytes) => budget -= bytes as i64,
                    Err(cause) => {
                        cursor.position = if is_newer { cursor.source.end } else { cursor.source.start };
                        error = Some(cause);
                    }
                }
            }
        }
        let candidates = cursors.iter_mut().filter(|cursor| !cursor.buffer.is_empty());
        if is_newer {
            let Some(first) = candidates.min_by_key(|cursor| cursor.buffer.front().map(|record| record.timestamp))
            else {
                break;
            };
            records.extend(first.buffer.pop_front().map(Rc::new));
        } else {
            let Some(last) = candidates.max_by_key(|cursor| cursor.buffer.back().map(|record| record.timestamp)) else {
                break;
            };
            if let Some(record) = last.buffer.pop_back() {
                records.push_front(Rc::new(record));
            }
        }
    }
    let reached = cursors.iter().map(|cursor| (cursor.source.partition, cursor.reached(query.direction))).collect_map();
    if is_newer {
        page.from = begin;
        page.to = reached;
    } else {
        page.from = reached;
        page.to = begin;
    }
    page.records = records.into();
    page.error = error.map(Into::into);
    page
}

/// The offset in each partition at which to begin.
fn start_offsets(target: &SeekTarget, sources: &mut [Source]) -> Result<Vec<i64>, String> {
    Ok(match target {
        SeekTarget::Start => sources.iter().map(|source| source.start).collect(),
        SeekTarget::End => sources.iter().map(|source| source.end).collect(),
        SeekTarget::Offset(offset) => sources.iter().map(|_| *offset).collect(),
        SeekTarget::Time(millis) => {
            sources.iter_mut().map(|source| source.offset_at(*millis)).collect::<Result<_, _>>()?
        }
        SeekTarget::Offsets(offsets) => {
            sources.iter().map(|source| offsets.get(&source.partition).copied().unwrap_or(source.start)).collect()
        }
        SeekTarget::Position(position) => {
            let len = |source: &Source| source.end - source.start;
            let total: i64 = sources.iter().map(len).sum();
            let Some(longest) = (0..sources.len()).max_by_key(|&index| len(&sources[index])) else {
                return Ok(Vec::new());
            };
            let is_single_partition = sources.len() == 1;
            let source = &mut sources[longest];
            let offset =
                source.start + (i128::from(len(source)) * i128::from(*position) / i128::from(total.max(1))) as i64;
            if is_single_partition {
                return Ok(vec![offset]);
            }
            // The other partitions begin at the same time as the longest one.
            let (bytes, _) = source.read(offset, source.end, 1)?;
            let time = batch::batches(&bytes).flatten().next().map(|batch| batch.max_timestamp());
            match time {
                Some(time) => sources.iter_mut().map(|source| source.offset_at(time)).collect::<Result<_, _>>()?,
                None => sources.iter().map(|source| source.end).collect(),
            }
        }
    })
}

/// A position in a partition, and the records that have been read but not yet added to the page.
struct Cursor<'a> {
    source: Source<'a>,
    position: i64,
    buffer: VecDeque<Record>,
    /// How many offsets the next read of older records covers.
    span: i64,
    /// Keys, values and headers are truncated to this length.
    max_content_bytes: usize,
}

impl Cursor<'_> {
    fn is_done(&self, direction: Direction) -> bool {
        match direction {
            Direction::Newer => self.position >= self.source.end,
            Direction::Older => self.position <= self.source.start,
        }
    }

    /// The offset up to which the page covers this partition.
    fn reached(&self, direction: Direction) -> i64 {
        match direction {
            Direction::Newer => self.buffer.front().map_or(self.position, |record| record.offset),
            Direction::Older => self.buffer.back().map_or(self.position, |record| record.offset + 1),
        }
    }

    /// Reads up to `limit` records from `position` on. Returns the number of bytes that were read.
    fn read_newer(&mut self, filter: &RecordFilter, limit: usize) -> Result<usize, String> {
        let (bytes, next) = self.source.read(self.position, self.source.end, READ_BYTES)?;
        if next <= self.position {
            // Compaction has removed the last records.
            self.position = self.source.end;
            return Ok(0);
        }
        let mut decoded = self.decode(&bytes, self.position, next, filter)?;
        self.position = next.min(self.source.end);
        if decoded.len() > limit {
            self.position = decoded[limit].offset;
            decoded.truncate(limit);
        }
        self.buffer.extend(decoded);
        Ok(bytes.len())
    }

    /// Reads the last records before `position`, at most `limit`. Returns the number of bytes that were read.
    fn read_older(&mut self, filter: &RecordFilter, limit: usize) -> Result<usize, String> {
        let from = (self.position - self.span).max(self.source.start);
        let mut next = from;
        let mut total = 0;
        let mut decoded = Vec::new();
        while next < self.position {
            let (bytes, after) = self.source.read(next, self.position, READ_BYTES)?;
            if after <= next {
                break;
            }
            decoded.extend(self.decode(&bytes, next, after.min(self.position), filter)?);
            next = after;
            total += bytes.len();
        }
        if total == 0 {
            // Compaction can leave large gaps.
            self.span = self.span.saturating_mul(4);
        }
        self.position = from;
        if decoded.len() > limit {
            decoded.drain(..decoded.len() - limit);
            self.position = decoded[0].offset;
        }
        self.buffer = decoded.into();
        Ok(total)
    }

    /// The records of some batches with offsets in `from..to`.
    fn decode(&self, bytes: &[u8], from: i64, to: i64, filter: &RecordFilter) -> Result<Vec<Record>, String> {
        let partition = self.source.partition;
        let describe_error = |position: i64, error: &dyn std::fmt::Display| {
            format!("The batch at offset {position} of partition {partition} cannot be read: {error}")
        };
        let mut aborted = None;
        let mut decoded = Vec::new();
        for batch in batch::batches(bytes) {
            let batch = batch.map_err(|error| describe_error(from, &error))?;
            let records =
                batch.records(MAX_DECOMPRESSED_BYTES).map_err(|error| describe_error(batch.base_offset(), &error))?;
            let id = batch.producer_id();
            for record in &records {
                let record = record.map_err(|error| describe_error(batch.base_offset(), &error))?;
                let offset = record.offset;
                if !(from..to).contains(&offset) || !matches(filter, &record, batch.is_control()) {
                    continue;
                }
                let state = match (batch.is_control(), batch.is_transactional()) {
                    (true, _) if ControlKind::of(&record) == Some(ControlKind::Commit) => BatchState::CommitMarker,
                    (true, _) => BatchState::AbortMarker,
                    (_, false) => BatchState::Plain,
                    (_, true) if self.source.open_transactions.get(&id).is_some_and(|first| *first <= offset) => {
                        BatchState::Open
                    }
                    (_, true) => {
                        let aborted = aborted.get_or_insert_with(|| self.source.aborted(from, to));
                        let is_aborted = aborted.iter().any(|aborted| {
                            aborted.producer_id == id && (aborted.first_offset..aborted.last_offset).contains(&offset)
                        });
                        if is_aborted { BatchState::Aborted } else { BatchState::Committed }
                    }
                };
                let content = |bytes: &[u8]| Content::new(bytes, self.max_content_bytes);
                // Only a complete key or value can be decoded.
                let decodable = |bytes: &[u8]| match split_schema_id(bytes) {
                    Some(_) if bytes.len() <= MAX_DETAIL_BYTES => Content::new(bytes, bytes.len()),
                    _ => content(bytes),
                };
                let max_headers = if self.max_content_bytes == WHOLE { usize::MAX } else { MAX_HEADERS };
                let hidden_headers = record.headers.len().saturating_sub(max_headers);
                let headers = record.headers.take(max_headers);
                let headers = headers.map(|header| (content(header.key), header.value.map(content)));
                let rest = (hidden_headers > 0).then(|| {
                    let note = format!("{} not shown", count(hidden_headers, "header"));
                    (content("…".as_bytes()), Some(content(note.as_bytes())))
                });
                decoded.push(Record {
                    partition,
                    offset,
                    batch_offset: batch.base_offset(),
                    timestamp: record.timestamp,
                    key: record.key.filter(|_| !batch.is_control()).map(decodable),
                    hue: None,
                    value: record.value.filter(|_| !batch.is_control()).map(decodable),
                    headers: headers.chain(rest).collect(),
                    state,
                });
            }
        }
        Ok(decoded)
    }
}

fn matches(filter: &RecordFilter, record: &batch::Record<'_>, is_control: bool) -> bool {
    let text = filter.text.as_bytes();
    if text.is_empty() {
        return true;
    }
    let contains_text = |bytes: Option<&[u8]>| {
        bytes.is_some_and(|bytes| bytes.windows(text.len()).any(|part| part.eq_ignore_ascii_case(text)))
    };
    let in_headers =
        || record.headers.clone().any(|header| contains_text(Some(header.key)) || contains_text(header.value));
    !is_control
        && match filter.part {
            RecordPart::Any => contains_text(record.key) || contains_text(record.value) || in_headers(),
            RecordPart::Key => contains_text(record.key),
            RecordPart::Value => contains_text(record.value),
            RecordPart::Header => in_headers(),
        }
}

#[cfg(test)]
mod tests {
    use shore_base::WallTime;
    use shore_log::memory::MemoryStore;
    use shore_log::{Log, LogConfig, Origin};
    use shore_wire::batch::{BatchBuilder, BatchOptions, Header};

    use super::*;

    /// A log whose records have these timestamps, two in each batch.
    fn log(times: &[i64]) -> Log {
        let mut log = Log::create("orders-0".into(), LogConfig::default(), WallTime::from_millis(0));
        for times in times.chunks(2) {
            let mut batch = BatchBuilder::new(BatchOptions::default());
            for time in times {
                let value = format!("{{\"at\": {time}}}");
                let header = Header { key: b"trace", value: Some(b"Blue") };
                batch.append(*time, Some(b"key"), Some(value.as_bytes()), (*time % 2 == 0).then_some(header));
            }
            append(&mut log, &batch.finish());
        }
        log
    }

    fn append(log: &mut Log, batch: &[u8]) {
        let origin = Origin::Client { leader_epoch: 0, guard: None };
        log.append(batch, origin, WallTime::from_millis(100)).expect("the batch is valid");
        log.set_high_watermark(log.end_offset());
    }

    fn query(from: SeekTarget, direction: Direction, limit: usize) -> RecordQuery {
        let topic = "orders".into();
        let filter = RecordFilter::default();
        RecordQuery { topic, partition: None, from, direction, limit, filter }
    }

    fn offsets(page: &RecordPage) -> Vec<(i32, i64)> {
        page.records.iter().map(|record| (record.partition, record.offset)).collect()
    }

    fn run_query(logs: &[&Log], query: &RecordQuery) -> RecordPage {
        read_page(
            query,
            logs.iter().zip(0..).map(|(log, index)| Source::of(index, log, None)).collect(),
            MAX_PREVIEW_BYTES,
        )
    }

    #[test]
    fn a_page_has_records_even_if_the_first_batches_exceed_its_budget() {
        let mut large = log(&[]);
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(1, None, Some(&vec![0; 1_000_000]), None);
        append(&mut large, &batch.finish());
        let page = run_query(&[&large; 8], &query(SeekTarget::Start, Direction::Newer, 3));
        assert_eq!(offsets(&page), [(0, 0), (1, 0), (2, 0)]);
    }

    #[test]
    fn pages_continue_where_the_last_one_ended() {
        let log = log(&[1, 2, 3, 4, 5, 6, 7]);
        let first = run_query(&[&log], &query(SeekTarget::Start, Direction::Newer, 3));
        assert_eq!(offsets(&first), [(0, 0), (0, 1), (0, 2)]);
        let second = run_query(&[&log], &query(SeekTarget::Offsets(first.to), Direction::Newer, 9));
        assert_eq!(offsets(&second), [(0, 3), (0, 4), (0, 5), (0, 6)]);
        assert_eq!(second.to, second.ends);
        let last = run_query(&[&log], &query(SeekTarget::End, Direction::Older, 2));
        assert_eq!(offsets(&last), [(0, 5), (0, 6)]);
        let before = run_query(&[&log], &query(SeekTarget::Offsets(last.from), Direction::Older, 9));
        assert_eq!(offsets(&before), [(0, 0), (0, 1), (0, 2), (0, 3), (0, 4)]);
        assert_eq!(before.from, before.starts);
    }

    #[test]
    fn only_the_first_headers_are_kept() {
        let mut log = log(&[]);
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(1, None, None, vec![Header { key: b"", value: None }; 5_000]);
        append(&mut log, &batch.finish());
        let page = run_query(&[&log], &query(SeekTarget::Start, Direction::Newer, 9));
        let [(_, Some(note))] = &page.records[0].headers[MAX_HEADERS..] else { panic!("one more row is expected") };
        assert_eq!(&*note.bytes, b"4,900 headers not shown");
    }

    #[test]
    fn partitions_are_merged_by_time() {
        let one = log(&[10, 20, 30]);
        let two = log(&[15, 25, 26]);
        let merged = [(0, 0), (1, 0), (0, 1), (1, 1), (1, 2), (0, 2)];
        let all = run_query(&[&one, &two], &query(SeekTarget::Start, Direction::Newer, 9));
        assert_eq!(offsets(&all), merged);
        let mut older = Vec::new();
        let mut from = SeekTarget::End;
        for _ in 0..3 {
            let page = run_query(&[&one, &two], &query(from, Direction::Older, 2));
            older.splice(..0, offsets(&page));
            from = SeekTarget::Offsets(page.from);
        }
        assert_eq!(older, merged);
        let since = run_query(&[&one, &two], &query(SeekTarget::Time(21), Direction::Newer, 9));
        assert_eq!(offsets(&since), [(1, 1), (1, 2), (0, 2)]);
    }

    #[test]
    fn a_filter_searches_only_the_chosen_part() {
        let log = log(&[1, 2, 3, 4]);
        let search = |part, text: &str| {
            let filter = RecordFilter { part, text: text.into() };
            let page = run_query(&[&log], &RecordQuery { filter, ..query(SeekTarget::Start, Direction::Newer, 9) });
            assert_eq!(page.to, page.ends, "the whole log was searched");
            offsets(&page).into_iter().map(|(_, offset)| offset).collect::<Vec<_>>()
        };
        assert_eq!(search(RecordPart::Value, "at\": 3"), [2]);
        assert_eq!(search(RecordPart::Header, "blue"), [1, 3]);
        assert_eq!(search(RecordPart::Key, "blue"), [0; 0]);
        assert_eq!(search(RecordPart::Any, "KEY"), [0, 1, 2, 3]);
    }

    #[test]
    fn out_of_range_offsets_are_clamped() {
        let log = log(&[1, 2]);
        assert_eq!(offsets(&run_query(&[&log], &query(SeekTarget::Offset(-5), Direction::Newer, 1))), [(0, 0)]);
        assert_eq!(offsets(&run_query(&[&log], &query(SeekTarget::Offset(99), Direction::Older, 1))), [(0, 1)]);
        let empty = self::log(&[]);
        for target in
            [SeekTarget::Start, SeekTarget::End, SeekTarget::Offset(4), SeekTarget::Time(4), SeekTarget::Position(4)]
        {
            for direction in [Direction::Newer, Direction::Older] {
                let page = run_query(&[&empty], &query(target.clone(), direction, 5));
                assert_eq!((page.records.len(), page.error), (0, None));
            }
        }
    }

    #[test]
    fn records_are_loaded_from_the_disk() {
        let mut log = log(&[1, 2, 3, 4, 5, 6]);
        let mut disk = MemoryStore::default();
        for op in log.take_ops() {
            disk.apply(op).expect("the disk has space");
        }
        log.mark_stored(log.end_offset());
        log.evict(0);
        let sources = vec![Source::of(0, &log, Some(&disk))];
        let page = read_page(&query(SeekTarget::Start, Direction::Newer, 9), sources, MAX_PREVIEW_BYTES);
        assert_eq!((offsets(&page).len(), page.error), (6, None));
        let page = run_query(&[&log], &query(SeekTarget::Start, Direction::Newer, 9));
        assert!(page.error.is_some_and(|error| error.contains("Partition 0 cannot be read at offset 0")));
    }

    #[test]
    fn records_and_markers_have_their_transaction_state() {
        let mut log = log(&[1]);
        let transactional = |sequence| BatchOptions {
            producer_id: 7,
            producer_epoch: 0,
            base_sequence: sequence,
            transactional: true,
            ..BatchOptions::default()
        };
        for (sequence, kind) in [(0, ControlKind::Abort), (1, ControlKind::Commit)] {
            let mut batch = BatchBuilder::new(transactional(sequence));
            batch.append(2, None, None, []);
            let guard = log.begin_verification(7, 0, sequence, false, WallTime::from_millis(100));
            let guard = guard.expect("the producer is not fenced");
            let origin = Origin::Client { leader_epoch: 0, guard };
            log.append(&batch.finish(), origin, WallTime::from_millis(100)).expect("the batch is valid");
            let marker = batch::end_transaction_marker(kind, 7, 0, 0, 3);
            let origin = Origin::Marker { leader_epoch: 0, transaction_version: 1 };
            log.append(&marker, origin, WallTime::from_millis(100)).expect("the marker is valid");
        }
        log.set_high_watermark(log.end_offset());
        let page = run_query(&[&log], &query(SeekTarget::Start, Direction::Newer, 9));
        let states: Vec<_> = page.records.iter().map(|record| record.state).collect();
        use BatchState::*;
        assert_eq!(states, [Plain, Aborted, AbortMarker, Committed, CommitMarker]);
        assert_eq!(page.records[1].value, None);
    }

    #[test]
    fn reads_skip_the_gaps_that_compaction_leaves() {
        let mut log = log(&[]);
        for offsets in [&[0, 3][..], &[5_000], &[9_000, 9_999]] {
            let mut batch = BatchBuilder::new(BatchOptions { base_offset: offsets[0], ..BatchOptions::default() });
            for offset in offsets {
                batch.append_at((offset - offsets[0]) as i32, *offset, Some(b"key"), None, []);
            }
            log.append(&batch.finish(), Origin::Replica, WallTime::from_millis(100)).expect("the batch is valid");
        }
        log.set_high_watermark(log.end_offset());
        let all = [0, 3, 5_000, 9_000, 9_999].map(|offset| (0, offset));
        for (target, direction) in [(SeekTarget::Start, Direction::Newer), (SeekTarget::End, Direction::Older)] {
            assert_eq!(offsets(&run_query(&[&log], &query(target, direction, 9))), all);
        }
        assert_eq!(offsets(&run_query(&[&log], &query(SeekTarget::Offset(4), Direction::Newer, 1))), [(0, 5_000)]);
        assert_eq!(offsets(&run_query(&[&log], &query(SeekTarget::Offset(8_999), Direction::Older, 1))), [(0, 5_000)]);
    }

    #[test]
    fn records_of_a_killed_broker_are_read_from_its_disk() {
        let mut world = crate::test_node::world();
        let mut nodes = Nodes::default();
        world.advance(world.now() + shore_base::Duration::from_secs(2));
        let mut act = |action: &str| {
            world.act(action.parse().expect("an action")).expect("a valid action");
            world.advance(world.now() + shore_base::Duration::from_secs(2));
            nodes.update(&world.snapshot(), &world, true);
            let mut recovered = RecoveredLogs::default();
            let page = read(&query(SeekTarget::Start, Direction::Newer, 100), &world, &nodes, &mut recovered);
            let record = record_at("orders", 0, 4, &world, &nodes, &mut recovered);
            (page, record)
        };
        act("create-topic name=orders partitions=1 replication=1");
        act("add-producer name=shop topic=orders rate=5 limit=8");
        let (page, record) = act("delete-records topic=orders partition=0 offset=3");
        assert_eq!(page.as_ref().expect("the topic exists").records[0].offset, 3);
        assert_eq!(record.as_ref().expect("the record exists").offset, 4);
        assert_eq!(act("kill-node node=1"), (page, record));
    }
}
