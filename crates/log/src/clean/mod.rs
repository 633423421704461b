//! Compaction: keeps only the latest record of each key.
//!
//! A round has two phases. It first maps the keys in the dirty part of the log to their latest offsets. Then it
//! rewrites the closed segments without outdated records, and merges small adjacent segments. Records keep their
//! offsets.
//!
//! A new segment is first written to `.cleaned` files, which are renamed to `.swap` and then replace the old segments.
//! After a crash at any point, either the old or the new segments exist.

mod filter;
mod offset_map;
mod range;
mod swap;
mod transactions;

use std::collections::VecDeque;

use bytes::{Bytes, BytesMut};
use shore_base::WallTime;
use shore_wire::batch::{self, BatchError, BatchView};

use crate::header::BatchHeader;
use crate::log::Log;
use crate::segment::{Indexes, Segment};
use crate::storage::{ReadRange, StoreOp};
use filter::{Filter, FilteredBatch};
use offset_map::OffsetMap;
use transactions::CleanedTransactions;

pub use offset_map::MapLimits;
pub use range::CleanableRange;
pub(crate) use swap::{CLEANED_SUFFIX, SWAP_SUFFIX};

/// The result of a round of compaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cleaned {
    /// The offset up to which the log is clean now.
    pub to: i64,
    pub segments_before: usize,
    pub segments_after: usize,
    pub bytes_before: u64,
    pub bytes_after: u64,
    pub records_before: u64,
    pub records_after: u64,
}

/// What [`Cleaning::step`] needs to continue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CleanStep {
    /// Load this range and pass the bytes to [`Cleaning::add_loaded`].
    Load(ReadRange),
    /// Execute these ops in the store, retry until that succeeds, and then call [`Cleaning::handle_stored`].
    Store(Vec<StoreOp>),
    /// The budget is used up. Call [`Cleaning::step`] again later.
    Pause,
    /// The round is complete.
    Done(Cleaned),
}

/// A segment is damaged, so the round cannot continue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CleanError {
    /// The base offset of the segment.
    pub segment: i64,
    /// In bytes from the start of the segment.
    pub position: u64,
    /// What is wrong at that position.
    pub problem: String,
    /// Whether the file has changed since it was written. Otherwise all replicas have the same problem.
    pub is_file_damaged: bool,
}

/// A round of compaction of a log. The caller runs it in steps. The log does not change until a group of segments is
/// swapped.
#[derive(Clone, Debug)]
pub struct Cleaning {
    range: CleanableRange,
    filter: Filter,
    phase: Phase,
    loaded: Option<Chunk>,
    /// The number of bytes to read at once. Increased temporarily for larger batches.
    read_size: u64,
    /// The end of the batch that was read last.
    next_offset: i64,
    result: Cleaned,
}

#[derive(Clone, Debug)]
enum Phase {
    /// Mapping the keys of the dirty segments.
    Mapping {
        segment: usize,
        position: u64,
        transactions: CleanedTransactions,
    },
    /// Writing the segment that will replace a group. `groups` are still to be rewritten.
    Rewriting {
        output: Box<Output>,
        groups: VecDeque<Vec<i64>>,
    },
    /// The store is replacing the old segments by the new one.
    Swapping {
        output: Box<Output>,
        groups: VecDeque<Vec<i64>>,
    },
    Done,
}

/// A new segment that will replace a group of segments.
#[derive(Clone, Debug)]
struct Output {
    segment: Segment,
    /// The base offsets of the segments that it replaces.
    group: Vec<i64>,
    /// The number of completely read segments of the group.
    read: usize,
    /// The position in the next segment of the group.
    position: u64,
}

/// Loaded bytes of a segment.
#[derive(Clone, Debug)]
struct Chunk {
    /// The base offset of the segment.
    segment: i64,
    position: u64,
    bytes: Bytes,
}

/// The default for [`Cleaning::read_size`].
const READ_SIZE: u64 = 1 << 20;

impl Log {
    /// Begins a round of compaction. No segment is deleted until it is done or abandoned.
    pub fn begin_cleaning(&mut self, range: CleanableRange, limits: MapLimits, now: WallTime) -> Cleaning {
        self.is_cleaning = true;
        let aborted = |from| CleanedTransactions::new(self.aborted_between(from, range.first_uncleanable));
        let first = self.segment_at(range.first_dirty);
        let transactions = aborted(range.first_dirty);
        let all = aborted(self.segments[0].base_offset);
        let retention = self.config.delete_retention_ms;
        Cleaning {
            range,
            filter: Filter::new(OffsetMap::new(limits), all, now, retention, range.first_uncleanable),
            phase: Phase::Mapping { segment: first, position: 0, transactions },
            loaded: None,
            read_size: READ_SIZE,
            next_offset: 0,
            result: Cleaned::default(),
        }
    }

    /// Groups the segments below offset `end`. The segments of a group are adjacent and fit into one segment together.
    fn groups(&self, end: i64, first_uncleanable: i64) -> VecDeque<Vec<i64>> {
        let segments = &self.segments[..self.segments.partition_point(|segment| segment.base_offset < end)];
        let max_index = u64::from(self.config.segment_index_bytes);
        let mut groups: VecDeque<Vec<i64>> = VecDeque::new();
        let mut size = 0;
        let mut offsets = 0;
        let mut times = 0;
        for (index, segment) in segments.iter().enumerate() {
            let (offsets_len, times_len) = index_sizes(segment);
            let last = segments.get(index + 1).map_or(first_uncleanable, |next| next.base_offset) - 1;
            let fits = |group: &&mut Vec<i64>| {
                size + segment.size <= u64::from(self.config.segment_bytes)
                    && offsets + offsets_len <= max_index
                    && times + times_len <= max_index
                    && (segment.size == 0 || last - group[0] <= i64::from(i32::MAX))
            };
            match groups.back_mut().filter(fits) {
                Some(group) => group.push(segment.base_offset),
                None => {
                    groups.push_back(vec![segment.base_offset]);
                    size = 0;
                    offsets = 0;
                    times = 0;
                }
            }
            size += segment.size;
            offsets += offsets_len;
            times += times_len;
        }
        groups
    }
}

impl Cleaning {
    /// The part of the log that this round compacts.
    pub fn range(&self) -> &CleanableRange {
        &self.range
    }

    /// Continues until `budget` bytes were read or the caller has to do something. Subtracts the read bytes from
    /// `budget`.
    pub fn step(&mut self, log: &mut Log, budget: &mut u64) -> Result<CleanStep, CleanError> {
        loop {
            if *budget == 0 {
                return Ok(CleanStep::Pause);
            }
            let read = match &mut self.phase {
                Phase::Mapping { .. } => self.map(log)?,
                Phase::Rewriting { .. } => self.rewrite(log)?,
                Phase::Swapping { .. } => return Ok(CleanStep::Pause),
                Phase::Done => {
                    log.is_cleaning = false;
                    return Ok(CleanStep::Done(self.result));
                }
            };
            match read {
                Progress::Read(bytes) => *budget = budget.saturating_sub(bytes),
                Progress::Needs(step) => return Ok(step),
                Progress::ReadAndNeeds(bytes, step) => {
                    *budget = budget.saturating_sub(bytes);
                    return Ok(step);
                }
            }
        }
    }

    /// Accepts the bytes that [`CleanStep::Load`] requested.
    pub fn add_loaded(&mut self, range: &ReadRange, bytes: Bytes) {
        if let Some((segment, _)) = crate::segment::FileKind::parse(range.file.base_name()) {
            self.loaded = Some(Chunk { segment, position: range.position, bytes });
        }
    }

    /// Whether the store is replacing segments. Until it is done, the files may be a mixture of old and new ones and
    /// must not be read.
    pub fn is_swapping(&self) -> bool {
        matches!(self.phase, Phase::Swapping { .. })
    }

    /// Reports that the ops of [`CleanStep::Store`] are stored.
    pub fn handle_stored(&mut self, log: &mut Log, now: WallTime) {
        match std::mem::replace(&mut self.phase, Phase::Done) {
            Phase::Swapping { output, groups } => {
                self.result.segments_before += output.group.len();
                self.result.segments_after += 1;
                self.result.bytes_after += output.segment.size;
                log.replace_segments(output.segment, &output.group, now);
                self.next_group(log, groups);
            }
            other => self.phase = other,
        }
    }

    /// Aborts the round. The log stays as it is. Returns ops that delete the unfinished files.
    pub fn abandon(self, log: &mut Log) -> Vec<StoreOp> {
        log.is_cleaning = false;
        match self.phase {
            Phase::Rewriting { output, .. } => swap::delete_cleaned_ops(&log.dir, output.segment.base_offset),
            _ => Vec::new(),
        }
    }

    /// Adds the keys of the next chunk to the offset map.
    fn map(&mut self, log: &Log) -> Result<Progress, CleanError> {
        let Phase::Mapping { segment: index, position, .. } = &self.phase else { return Ok(Progress::Read(0)) };
        let index = *index;
        let position = *position;
        let segment = &log.segments[index];
        if segment.base_offset >= self.range.first_uncleanable {
            self.begin_rewriting(log);
            return Ok(Progress::Read(0));
        }
        if position >= segment.size {
            self.filter.map.set_latest_offset(log.segments[index + 1].base_offset - 1);
            self.continue_mapping(index + 1, 0);
            return Ok(Progress::Read(0));
        }
        let bytes = match self.read_chunk(segment, position)? {
            Ok(bytes) => bytes,
            Err(range) => return Ok(Progress::Needs(CleanStep::Load(range))),
        };
        let from = self.range.first_dirty;
        let mut read = 0;
        for view in batch::batches(&bytes) {
            let Some(view) = self.check_batch(view, segment, position + read as u64)? else { break };
            let Phase::Mapping { transactions, .. } = &mut self.phase else { break };
            let is_complete = filter::map_keys(&mut self.filter.map, transactions, &view, from)
                .map_err(|error| corrupt(segment, position + read as u64, &error))?;
            if !is_complete {
                self.begin_rewriting(log);
                return Ok(Progress::Read(read as u64));
            }
            read += view.size();
        }
        self.continue_mapping(index, position + read as u64);
        Ok(Progress::Read(read as u64))
    }

    fn continue_mapping(&mut self, new_segment: usize, new_position: u64) {
        if let Phase::Mapping { segment, position, .. } = &mut self.phase {
            *segment = new_segment;
            *position = new_position;
        }
    }

    fn begin_rewriting(&mut self, log: &Log) {
        self.result.to = (self.filter.map.latest_offset() + 1).max(self.range.first_dirty);
        self.next_group(log, log.groups(self.result.to, self.range.first_uncleanable));
    }

    fn next_group(&mut self, log: &Log, mut groups: VecDeque<Vec<i64>>) {
        self.phase = match groups.pop_front() {
            Some(group) => {
                let segment = Segment::new(&log.dir, group[0], self.filter.now);
                Phase::Rewriting { output: Box::new(Output { segment, group, read: 0, position: 0 }), groups }
            }
            None => Phase::Done,
        };
    }

    /// Writes the retained records of the next chunk, or completes the new segment.
    fn rewrite(&mut self, log: &mut Log) -> Result<Progress, CleanError> {
        let Phase::Rewriting { output, .. } = &mut self.phase else { return Ok(Progress::Read(0)) };
        let Some(&base) = output.group.get(output.read) else { return Ok(self.begin_swap(log)) };
        let segment = log.segments[log.segment_at(base)].clone();
        let position = output.position;
        if position >= segment.size {
            output.segment.modified = segment.modified;
            output.segment.end_offset = segment.end_offset;
            output.read += 1;
            output.position = 0;
            return Ok(Progress::Read(0));
        }
        let bytes = match self.read_chunk(&segment, position)? {
            Ok(bytes) => bytes,
            Err(range) => return Ok(Progress::Needs(CleanStep::Load(range))),
        };
        let mut kept = BytesMut::new();
        let mut read = 0;
        for view in batch::batches(&bytes) {
            let Some(view) = self.check_batch(view, &segment, position + read as u64)? else { break };
            let batch_position = position + read as u64;
            let filtered =
                self.filter.filter(&view, &log.producers).map_err(|error| corrupt(&segment, batch_position, &error))?;
            self.result.records_before += u64::try_from(view.count()).unwrap_or(0);
            self.result.records_after += filtered.records_kept;
            read += view.size();
            let remaining = match &filtered.batch {
                FilteredBatch::Deleted => &[],
                FilteredBatch::Unchanged => view.bytes(),
                FilteredBatch::Rewritten(bytes) => &bytes[..],
            };
            let Phase::Rewriting { output, .. } = &mut self.phase else { break };
            if let Some(aborted) = filtered.aborted {
                output.segment.aborted.push(aborted);
            }
            if let Some(header) = remaining.first_chunk().and_then(BatchHeader::parse) {
                output.segment.add_batch(&header, log.config.index_interval_bytes, self.filter.now);
                kept.extend_from_slice(remaining);
            }
        }
        self.result.bytes_before += read as u64;
        let Phase::Rewriting { output, .. } = &mut self.phase else { return Ok(Progress::Read(0)) };
        output.position += read as u64;
        if kept.is_empty() {
            return Ok(Progress::Read(read as u64));
        }
        let written = output.segment.size - kept.len() as u64;
        let ops = swap::append_cleaned_ops(&log.dir, &output.segment, written, kept.freeze());
        Ok(Progress::ReadAndNeeds(read as u64, CleanStep::Store(ops)))
    }

    fn begin_swap(&mut self, log: &Log) -> Progress {
        let Phase::Rewriting { mut output, groups } = std::mem::replace(&mut self.phase, Phase::Done) else {
            return Progress::Read(0);
        };
        output.segment.update_time_index();
        let ops = swap::replace_ops(log, &output.segment, &output.group);
        self.phase = Phase::Swapping { output, groups };
        Progress::Needs(CleanStep::Store(ops))
    }

    /// Returns the bytes of a segment from `position` on, or the range to load.
    fn read_chunk(&mut self, segment: &Segment, position: u64) -> Result<Result<Bytes, ReadRange>, CleanError> {
        let end = segment.size.min(position + self.read_size);
        let is_next = |chunk: &Chunk| chunk.segment == segment.base_offset && chunk.position == position;
        if let Some(chunk) = self.loaded.take().filter(is_next) {
            if chunk.bytes.len() as u64 >= end - position {
                return Ok(Ok(chunk.bytes));
            }
            let problem = "the file is shorter than expected".to_owned();
            return Err(CleanError { segment: segment.base_offset, position, problem, is_file_damaged: true });
        }
        match segment.slices(position, end) {
            Ok(slices) if slices.len() == 1 => Ok(Ok(slices[0].clone())),
            Ok(slices) => Ok(Ok(slices.concat().into())),
            Err(_) => Ok(Err(ReadRange { file: segment.log.clone(), position, len: end - position })),
        }
    }

    /// Validates a batch of the current chunk. Returns `None` if the chunk ends within the batch.
    fn check_batch<'a>(
        &mut self,
        view: Result<BatchView<'a>, BatchError>,
        segment: &Segment,
        batch_position: u64,
    ) -> Result<Option<BatchView<'a>>, CleanError> {
        match view {
            Ok(view) if view.crc_matches() => {
                self.check_offsets(&view, segment, batch_position)?;
                self.read_size = READ_SIZE;
                Ok(Some(view))
            }
            Ok(view) => {
                let error = BatchError::Crc { stored: view.crc(), computed: view.computed_crc() };
                Err(corrupt(segment, batch_position, &error))
            }
            Err(BatchError::Torn { needed, .. }) if batch_position + needed as u64 <= segment.size => {
                self.read_size = READ_SIZE.max(needed as u64);
                Ok(None)
            }
            Err(error) => Err(corrupt(segment, batch_position, &error)),
        }
    }

    /// Checks that a batch's offsets are in order, because no checksum covers the base offset. With a wrong base
    /// offset, an older record could replace the latest record of its key.
    fn check_offsets(&mut self, view: &BatchView<'_>, segment: &Segment, position: u64) -> Result<(), CleanError> {
        let earliest = if position == 0 { segment.base_offset } else { self.next_offset };
        let base_offset = view.base_offset();
        let starts_in_order = (earliest..segment.end_offset).contains(&base_offset);
        if !starts_in_order || view.next_offset() > segment.end_offset {
            let problem = format!("the base offset {base_offset} is out of order");
            return Err(CleanError { segment: segment.base_offset, position, problem, is_file_damaged: true });
        }
        self.next_offset = view.next_offset();
        Ok(())
    }
}

enum Progress {
    /// This number of bytes was processed.
    Read(u64),
    Needs(CleanStep),
    ReadAndNeeds(u64, CleanStep),
}

fn corrupt(segment: &Segment, position: u64, error: &BatchError) -> CleanError {
    use BatchError::{BadLength, Crc, Magic, Torn};
    let is_file_damaged = matches!(error, Torn { .. } | BadLength { .. } | Magic { .. } | Crc { .. });
    CleanError { segment: segment.base_offset, position, problem: error.to_string(), is_file_damaged }
}

/// The sizes of the offset index and the time index in bytes.
fn index_sizes(segment: &Segment) -> (u64, u64) {
    match &segment.indexes {
        Indexes::InMemory { offsets, times } => (offsets.file_len(), times.file_len()),
        Indexes::OnDisk { offsets_len, times_len } => (*offsets_len, *times_len),
    }
}
