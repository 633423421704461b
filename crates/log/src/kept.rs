//! *Kept files* hold segments that were taken out of a damaged log. They may have the last intact copy of a batch.
//!
//! - `BASE.END.EPOCH.repair` is a segment of a log that is being fetched again. That log ended at offset `END`, with a
//!   record of leader epoch `EPOCH`. The file is deleted once the log has these records again.
//! - `BASE.repair` is such a segment after the log has skipped offsets. It becomes `BASE.damaged` when the repair ends.
//! - `BASE.damaged` has bytes for which no replacement is known. Only the deletion of its topic deletes it.
//! - `BASE.truncated` has committed records that a leader lacked.
//!
//! A repair reads only the first two kinds. The records of the others may have been replaced or deleted since.

use std::cmp::Ordering;
use std::ops::RangeInclusive;

use bytes::Bytes;
use shore_base::SmallSort;
use shore_wire::batch::BATCH_HEADER;

use crate::header::BatchHeader;
use crate::log::Log;
use crate::segment::FileKind;
use crate::storage::{FileEntry, FileName, ReadRange, StoreOp};
use crate::validate::read_stored_batch;

const DAMAGED: &str = "damaged";
const REPAIR: &str = "repair";
const TRUNCATED: &str = "truncated";
const SEARCH_BYTES: u64 = 1 << 20;

/// The kept files in the directory of a log.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeptFiles(Vec<KeptFile>);

#[derive(Clone, Debug)]
struct KeptFile {
    entry: FileEntry,
    base_offset: i64,
    kind: KeptKind,
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum KeptKind {
    /// The value is the end of the log before its repair.
    Repair(EpochEnd),
    /// The log has skipped offsets during its repair, so the file must not be deleted.
    IncompleteRepair,
    Damaged,
    Truncated,
}

/// The end offset of a log, and the leader epoch of its last record. The epoch is -1 if it is unknown.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EpochEnd {
    offset: i64,
    epoch: i32,
}

/// The first step of a repair: the segments from the first damaged one on become kept files. In a compacted log, all
/// segments do.
#[derive(Clone, Copy, Debug)]
pub struct SetAside {
    /// The log continues at this offset.
    pub from: i64,
    old_end: EpochEnd,
}

impl SetAside {
    /// Returns the ops that rename the segments among `files`, the listing of the closed log's directory. The ops must
    /// have succeeded before the log is opened again: a retry would rename its new segments.
    pub fn ops(&self, directory: &FileName, files: &[FileEntry]) -> Vec<StoreOp> {
        let mut kept = KeptFiles::among(files);
        let mut ops = Vec::new();
        // The newest segments go first, so that a crash leaves no gap.
        for entry in files.iter().rev().filter(|entry| entry.len > 0) {
            let Some((base_offset, FileKind::Log)) = FileKind::parse(entry.file.base_name()) else { continue };
            if base_offset >= self.from {
                let to = kept.add(directory, base_offset, entry.len, KeptKind::Repair(self.old_end));
                ops.push(StoreOp::Rename { from: entry.file.clone(), to });
            }
        }
        ops.push(StoreOp::Sync { directory: directory.clone() });
        ops
    }
}

impl Log {
    /// Plans the repair of a damaged log. `None` if no damage is known.
    pub fn plan_set_aside(&self) -> Option<SetAside> {
        let damaged_from = self.damaged_from()?;
        // The leader's cleaner may have removed the tombstones and abort markers that earlier segments depend on.
        let first = if self.config.cleanup_policy.compact { 0 } else { self.segment_at(damaged_from) };
        let from = damaged_from.min(self.segments[first].base_offset);
        let offset = self.end_of_batches();
        let epoch = self.epoch_at(offset - 1).unwrap_or(-1);
        Some(SetAside { from, old_end: EpochEnd { offset, epoch } })
    }

    /// The files that were set aside, from which batches can still be salvaged.
    pub fn kept_files(&self) -> impl Iterator<Item = &FileName> {
        self.kept.0.iter().map(|file| &file.entry.file)
    }

    /// Whether [`Self::kept_files`] has any.
    pub fn has_kept_files(&self) -> bool {
        !self.kept.0.is_empty()
    }

    /// Whether segments that were set aside still wait for their replacement.
    pub fn has_repair_files(&self) -> bool {
        self.kept.0.iter().any(KeptFile::is_of_current_repair)
    }

    /// Returns the ops that delete each segment that was set aside and whose records the log has again.
    pub fn delete_replaced_files(&mut self) -> Vec<StoreOp> {
        let files = std::mem::take(&mut self.kept.0);
        let (replaced, kept): (Vec<_>, Vec<_>) = files
            .into_iter()
            .partition(|file| matches!(file.kind, KeptKind::Repair(end) if self.has_records_before(end)));
        self.kept.0 = kept;
        let mut ops = vec![StoreOp::Sync { directory: self.dir.clone() }];
        ops.extend(replaced.into_iter().map(|file| StoreOp::Delete { file: file.entry.file }));
        ops
    }

    /// Whether the log has the records before `end` again, or starts after them. Logs whose last record has the same
    /// leader epoch agree in all earlier records.
    fn has_records_before(&self, end: EpochEnd) -> bool {
        let is_same_epoch = self.epoch_at(end.offset - 1) == Some(end.epoch);
        end.offset <= self.start_offset || (end.offset <= self.durable_end && is_same_epoch)
    }

    /// Returns the ops that permanently keep all segments that were set aside.
    pub fn keep_repair_files(&mut self) -> Vec<StoreOp> {
        self.rename_kept_files(KeptFile::is_of_current_repair, KeptKind::Damaged)
    }

    /// Returns the ops that prevent the deletion of the segments that were set aside, or none if that is done already.
    pub fn mark_repair_incomplete(&mut self) -> Vec<StoreOp> {
        self.rename_kept_files(KeptFile::is_replaceable, KeptKind::IncompleteRepair)
    }

    fn rename_kept_files(&mut self, is_renamed: fn(&KeptFile) -> bool, kind: KeptKind) -> Vec<StoreOp> {
        let files: Vec<KeptFile> = self.kept.0.extract_if(.., |file| is_renamed(file)).collect();
        let rename = |file: KeptFile| {
            let to = self.kept.add(&self.dir, file.base_offset, file.entry.len, kind);
            StoreOp::Rename { from: file.entry.file, to }
        };
        files.into_iter().map(rename).collect()
    }
}

impl KeptFiles {
    pub fn among(files: &[FileEntry]) -> Self {
        Self(files.iter().filter_map(KeptFile::parse).collect())
    }

    /// Adds a file under a name that no other kept file has, and returns that name.
    pub fn add(&mut self, directory: &FileName, base_offset: i64, len: u64, kind: KeptKind) -> FileName {
        let suffix = match kind {
            KeptKind::Repair(EpochEnd { offset, epoch }) => format!("{offset}.{epoch}.{REPAIR}"),
            KeptKind::IncompleteRepair => REPAIR.to_owned(),
            KeptKind::Damaged => DAMAGED.to_owned(),
            KeptKind::Truncated => TRUNCATED.to_owned(),
        };
        let mut file = directory.join(&format!("{base_offset:020}.{suffix}"));
        let mut number = 1;
        while self.0.iter().any(|kept| kept.entry.file == file) {
            number += 1;
            file = directory.join(&format!("{base_offset:020}-{number}.{suffix}"));
        }
        self.0.push(KeptFile { entry: FileEntry { file: file.clone(), len }, base_offset, kind });
        file
    }
}

impl KeptFile {
    fn is_of_current_repair(&self) -> bool {
        matches!(self.kind, KeptKind::Repair(_) | KeptKind::IncompleteRepair)
    }

    fn is_replaceable(&self) -> bool {
        matches!(self.kind, KeptKind::Repair(_))
    }

    fn parse(entry: &FileEntry) -> Option<Self> {
        let parts: Vec<&str> = entry.file.base_name().split('.').collect();
        let kind = match parts[1..] {
            [REPAIR] => KeptKind::IncompleteRepair,
            [DAMAGED] => KeptKind::Damaged,
            [TRUNCATED] => KeptKind::Truncated,
            [offset, epoch, REPAIR] => {
                KeptKind::Repair(EpochEnd { offset: offset.parse().ok()?, epoch: epoch.parse().ok()? })
            }
            _ => return None,
        };
        let base_offset = parts[0].split('-').next()?.parse().ok()?;
        Some(Self { entry: entry.clone(), base_offset, kind })
    }
}

/// Searches the kept files of a log for intact batches that continue it. The caller loads what
/// [`KeptSearch::next_read`] returns and passes it to [`KeptSearch::add_loaded`], until one of them ends the search.
#[derive(Clone, Debug)]
pub struct KeptSearch {
    /// The first batch must contain this offset.
    pub offset: i64,
    /// If the search fails, the files have no usable batch before this offset. `None` if they have no later batch.
    pub next_kept_offset: Option<i64>,
    /// The leader epochs that the next batch of the log may have. No checksum covers them.
    epochs: RangeInclusive<i32>,
    /// The files that are left. The last one is being searched.
    cursors: Vec<Cursor>,
}

#[derive(Clone, Debug)]
struct Cursor {
    file: KeptFile,
    position: u64,
    read_len: u64,
    /// The end of the batch before `position`. `None` after damage.
    next_offset: Option<i64>,
    /// Whether compaction may have removed batches. The topic's current policy does not rule that out.
    is_compacted: bool,
}

/// The result of parsing a kept file at one position.
enum Content {
    Intact(BatchHeader),
    /// The start of a batch that may be intact, with its size and that of the next header.
    Incomplete(usize),
    Damaged,
}

impl KeptSearch {
    /// `max_epoch` is the current leader epoch. The search first continues where the `previous` one has ended, so
    /// that a long run of batches is read only once.
    pub fn new(log: &Log, max_epoch: i32, previous: Option<Self>) -> Self {
        let offset = log.end_offset();
        let is_compacted = log.config.cleanup_policy.compact;
        let usable = log.kept.0.iter().filter(|file| file.is_of_current_repair());
        let (mut earlier, later): (Vec<_>, Vec<_>) = usable.partition(|file| file.base_offset <= offset);
        earlier.small_sort_by_key(|file| file.base_offset);
        let mut cursors: Vec<Cursor> = earlier.into_iter().map(|file| Cursor::at_start(file, is_compacted)).collect();
        let is_kept = |cursor: &Cursor| log.kept.0.iter().any(|file| file.entry == cursor.file.entry);
        let previous = previous.and_then(|mut search| search.cursors.pop());
        cursors.extend(previous.filter(|cursor| cursor.next_offset == Some(offset) && is_kept(cursor)));
        Self {
            offset,
            next_kept_offset: later.iter().map(|file| file.base_offset).min(),
            epochs: log.latest_epoch().unwrap_or(-1)..=max_epoch,
            cursors,
        }
    }

    /// The range to load next, or `None` if all files have been searched.
    pub fn next_read(&self) -> Option<ReadRange> {
        let cursor = self.cursors.last()?;
        Some(ReadRange { file: cursor.file.entry.file.clone(), position: cursor.position, len: cursor.read_len })
    }

    /// Continues with the next file, because the current one cannot be loaded.
    pub fn skip_file(&mut self) {
        self.cursors.pop();
    }

    /// Searches the loaded bytes. Returns the first matching batch, with the intact batches that directly follow it.
    pub fn add_loaded(&mut self, bytes: &Bytes) -> Option<Bytes> {
        let mut cursor = self.cursors.pop()?;
        // The file may have changed since it was listed.
        if (bytes.len() as u64) < cursor.read_len {
            cursor.file.entry.len = cursor.position + bytes.len() as u64;
        }
        let mut rest = bytes.clone();
        while cursor.position < cursor.file.entry.len {
            let size = match cursor.content(&rest) {
                Content::Incomplete(size) => {
                    cursor.read_len = SEARCH_BYTES.max(size as u64);
                    self.cursors.push(cursor);
                    return None;
                }
                Content::Damaged => {
                    cursor.next_offset = None;
                    1
                }
                Content::Intact(header) if !cursor.has_plausible_offset(&header, &rest) => {
                    cursor.next_offset = None;
                    header.size as usize
                }
                Content::Intact(header) if self.is_wanted(&header) => {
                    return Some(self.take_run(cursor, header, &rest));
                }
                // A later offset may be wrong, so it does not end the search.
                Content::Intact(header) => {
                    self.record_passed_batch(&header);
                    cursor.record_batch(&header);
                    header.size as usize
                }
            };
            cursor.position += size as u64;
            rest = rest.slice(size..);
        }
        None
    }

    fn is_wanted(&self, header: &BatchHeader) -> bool {
        (header.base_offset..=header.last_offset).contains(&self.offset) && self.epochs.contains(&header.leader_epoch)
    }

    fn record_passed_batch(&mut self, header: &BatchHeader) {
        let is_usable_later = header.base_offset > self.offset && self.epochs.contains(&header.leader_epoch);
        if is_usable_later && self.next_kept_offset.is_none_or(|known| header.base_offset < known) {
            self.next_kept_offset = Some(header.base_offset);
        }
    }

    /// Takes the consecutive intact batches at the start of `bytes`. `first` is the header of the first one.
    fn take_run(&mut self, mut cursor: Cursor, first: BatchHeader, bytes: &Bytes) -> Bytes {
        let mut len = 0;
        let mut last = first;
        loop {
            len += last.size as usize;
            cursor.position += u64::from(last.size);
            cursor.record_batch(&last);
            let Content::Intact(next) = cursor.content(&bytes[len..]) else { break };
            let has_valid_epoch = (last.leader_epoch..=*self.epochs.end()).contains(&next.leader_epoch);
            if !cursor.has_plausible_offset(&next, &bytes[len..]) || !has_valid_epoch {
                break;
            }
            last = next;
        }
        self.cursors.push(cursor);
        bytes.slice(..len)
    }
}

impl Cursor {
    fn at_start(file: &KeptFile, is_compacted: bool) -> Self {
        Self {
            file: file.clone(),
            position: 0,
            read_len: SEARCH_BYTES,
            next_offset: Some(file.base_offset),
            is_compacted,
        }
    }

    /// No checksum covers the base offset, so it must agree with the neighbours. `bytes` begin with the batch.
    fn has_plausible_offset(&self, header: &BatchHeader, bytes: &[u8]) -> bool {
        match self.next_offset.map(|next| header.base_offset.cmp(&next)) {
            None | Some(Ordering::Equal) => true,
            Some(Ordering::Less) => false,
            Some(Ordering::Greater) => {
                let next = bytes[header.size as usize..].first_chunk().and_then(BatchHeader::parse);
                next.map_or(self.is_compacted, |next| next.base_offset > header.last_offset)
            }
        }
    }

    fn record_batch(&mut self, header: &BatchHeader) {
        self.is_compacted |= self.next_offset.is_some_and(|next| next < header.base_offset);
        self.next_offset = Some(header.last_offset + 1);
    }

    /// Parses the file at the cursor's position. `bytes` are the loaded bytes from there on.
    fn content(&self, bytes: &[u8]) -> Content {
        let remaining = self.file.entry.len.saturating_sub(self.position);
        let Some(header) = bytes.first_chunk() else {
            return if remaining < BATCH_HEADER as u64 { Content::Damaged } else { Content::Incomplete(BATCH_HEADER) };
        };
        let is_plausible =
            |header: &BatchHeader| header.fits_segment(self.file.base_offset) && u64::from(header.size) <= remaining;
        let Some(header) = BatchHeader::parse(header).filter(is_plausible) else { return Content::Damaged };
        let size = header.size as usize;
        let needed = remaining.min((size + BATCH_HEADER) as u64) as usize;
        if bytes.len() < needed {
            return Content::Incomplete(needed);
        }
        let is_intact = read_stored_batch(&bytes[..size], self.file.base_offset).is_some();
        if is_intact { Content::Intact(header) } else { Content::Damaged }
    }
}
