//! *Kept files* hold segments that were taken out of a damaged log. They may have the last intact copy of a batch.
//!
//! - `BASE.END.EPOCH.repair` is a segment of a log that is being fetched again. That log ended at offset `END`, with a
//!   record of leader epoch `EPOCH`. The file is deleted once the log has these records again.
//! - `BASE.damaged` has bytes for which no replacement is known. Only the deletion of its topic deletes it.

use std::ops::{Range, RangeInclusive};

use bytes::Bytes;
use shore_wire::batch::BATCH_HEADER;

use crate::header::BatchHeader;
use crate::log::Log;
use crate::segment::FileKind;
use crate::storage::{FileEntry, FileName, ReadRange, StoreOp};
use crate::validate::read_stored_batch;

const DAMAGED: &str = "damaged";
const REPAIR: &str = "repair";
const SEARCH_BYTES: u64 = 1 << 20;

/// The kept files in the directory of a log.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeptFiles(Vec<KeptFile>);

#[derive(Clone, Debug)]
struct KeptFile {
    entry: FileEntry,
    base_offset: i64,
    /// Where the damaged log ended. `None` if the file is kept permanently.
    old_end: Option<EpochEnd>,
}

/// The end offset of a log, and the leader epoch of its last record. The epoch is -1 if it is unknown.
#[derive(Clone, Copy, Debug)]
struct EpochEnd {
    offset: i64,
    epoch: i32,
}

/// The first step of a repair: the segments from the first damaged one on become kept files.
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
                let to = kept.add(directory, base_offset, entry.len, Some(self.old_end));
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
        let from = damaged_from.min(self.segments[self.segment_at(damaged_from)].base_offset);
        let offset = self.end_of_batches();
        let epoch = self.epoch_at(offset - 1).unwrap_or(-1);
        Some(SetAside { from, old_end: EpochEnd { offset, epoch } })
    }

    pub fn kept_files(&self) -> impl Iterator<Item = &FileName> {
        self.kept.0.iter().map(|file| &file.entry.file)
    }

    pub fn has_kept_files(&self) -> bool {
        !self.kept.0.is_empty()
    }

    /// Whether segments that were set aside still wait for their replacement.
    pub fn has_repair_files(&self) -> bool {
        self.kept.0.iter().any(|file| file.old_end.is_some())
    }

    /// Returns the ops that delete the segments that were set aside, as far as the log has their records again.
    pub fn delete_replaced_files(&mut self) -> Vec<StoreOp> {
        let files = std::mem::take(&mut self.kept.0);
        let (replaced, kept): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|file| file.old_end.is_some_and(|end| self.has_records_before(end)));
        self.kept.0 = kept;
        let mut ops = vec![StoreOp::Sync { directory: self.dir.clone() }];
        ops.extend(replaced.into_iter().map(|file| StoreOp::Delete { file: file.entry.file }));
        ops
    }

    /// Logs whose last record has the same leader epoch agree in all earlier records.
    fn has_records_before(&self, end: EpochEnd) -> bool {
        let is_same_epoch = self.epoch_at(end.offset - 1) == Some(end.epoch);
        end.offset <= self.start_offset || (end.offset <= self.durable_end && is_same_epoch)
    }

    /// Returns the ops that permanently keep all segments that were set aside.
    pub fn keep_repair_files(&mut self) -> Vec<StoreOp> {
        let files: Vec<KeptFile> = self.kept.0.extract_if(.., |file| file.old_end.is_some()).collect();
        let rename = |file: KeptFile| {
            let to = self.kept.add_damaged(&self.dir, file.base_offset, file.entry.len);
            StoreOp::Rename { from: file.entry.file, to }
        };
        files.into_iter().map(rename).collect()
    }
}

impl KeptFiles {
    pub fn among(files: &[FileEntry]) -> Self {
        Self(files.iter().filter_map(KeptFile::parse).collect())
    }

    /// Adds a file that is kept permanently, and returns its name.
    pub fn add_damaged(&mut self, directory: &FileName, base_offset: i64, len: u64) -> FileName {
        self.add(directory, base_offset, len, None)
    }

    /// Adds a file under a name that no other kept file has.
    fn add(&mut self, directory: &FileName, base_offset: i64, len: u64, old_end: Option<EpochEnd>) -> FileName {
        let suffix = match old_end {
            Some(EpochEnd { offset, epoch }) => format!("{offset}.{epoch}.{REPAIR}"),
            None => DAMAGED.to_owned(),
        };
        let mut file = directory.join(&format!("{base_offset:020}.{suffix}"));
        let mut number = 1;
        while self.0.iter().any(|kept| kept.entry.file == file) {
            number += 1;
            file = directory.join(&format!("{base_offset:020}-{number}.{suffix}"));
        }
        self.0.push(KeptFile { entry: FileEntry { file: file.clone(), len }, base_offset, old_end });
        file
    }
}

impl KeptFile {
    fn parse(entry: &FileEntry) -> Option<Self> {
        let parts: Vec<&str> = entry.file.base_name().split('.').collect();
        let old_end = match parts[1..] {
            [DAMAGED] => None,
            [offset, epoch, REPAIR] => Some(EpochEnd { offset: offset.parse().ok()?, epoch: epoch.parse().ok()? }),
            _ => return None,
        };
        let base_offset = parts[0].split('-').next()?.parse().ok()?;
        Some(Self { entry: entry.clone(), base_offset, old_end })
    }
}

/// Searches the kept files of a log for intact batches that continue it. The caller loads what
/// [`KeptSearch::next_read`] returns and passes it to [`KeptSearch::add_loaded`], until one of them ends the search.
#[derive(Clone, Debug)]
pub struct KeptSearch {
    /// The first batch must overlap these offsets.
    pub offsets: Range<i64>,
    /// The leader epochs that the next batch of the log may have. No checksum covers them.
    epochs: RangeInclusive<i32>,
    is_compacted: bool,
    /// The files that are left. The last one is being searched.
    cursors: Vec<Cursor>,
    /// Whether the search has passed bytes that are not an intact batch.
    pub has_passed_damage: bool,
}

#[derive(Clone, Debug)]
struct Cursor {
    file: KeptFile,
    position: u64,
    read_len: u64,
    /// The end of the batch before `position`. `None` after damage.
    next_offset: Option<i64>,
}

/// The result of parsing a kept file at one position.
enum Content {
    Intact(BatchHeader),
    /// The start of a batch that may be intact, with its size.
    Incomplete(usize),
    Damaged,
}

impl KeptSearch {
    /// `max_epoch` is the current leader epoch. The search first continues where the `previous` one has ended, so
    /// that a long run of batches is read only once.
    pub fn new(log: &Log, offsets: Range<i64>, max_epoch: i32, previous: Option<Self>) -> Self {
        let files = log.kept.0.iter().filter(|file| file.base_offset < offsets.end);
        let mut cursors: Vec<Cursor> = files.map(Cursor::at_start).collect();
        cursors.sort_by_key(|cursor| cursor.file.base_offset);
        let is_kept = |cursor: &Cursor| log.kept.0.iter().any(|file| file.entry == cursor.file.entry);
        let previous = previous.and_then(|mut search| search.cursors.pop());
        cursors.extend(previous.filter(|cursor| cursor.next_offset == Some(offsets.start) && is_kept(cursor)));
        Self {
            offsets,
            epochs: log.latest_epoch().unwrap_or(-1)..=max_epoch,
            is_compacted: log.config.cleanup_policy.compact,
            cursors,
            has_passed_damage: false,
        }
    }

    /// `None` if all files have been searched.
    pub fn next_read(&self) -> Option<ReadRange> {
        let cursor = self.cursors.last()?;
        Some(ReadRange { file: cursor.file.entry.file.clone(), position: cursor.position, len: cursor.read_len })
    }

    /// Continues with the next file, because the current one cannot be loaded.
    pub fn skip_file(&mut self) {
        self.cursors.pop();
        self.has_passed_damage = true;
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
                    self.has_passed_damage = true;
                    cursor.next_offset = None;
                    1
                }
                Content::Intact(header) if !self.may_be_wanted(&cursor, &header) => {
                    cursor.next_offset = None;
                    header.size as usize
                }
                Content::Intact(header) if self.is_wanted(&header) => {
                    return Some(self.take_run(cursor, header, &rest));
                }
                Content::Intact(header) => {
                    // A batch with the wanted offsets gets here only if its leader epoch does not fit.
                    self.has_passed_damage |= header.last_offset >= self.offsets.start;
                    cursor.next_offset = Some(header.last_offset + 1);
                    header.size as usize
                }
            };
            cursor.position += size as u64;
            rest = rest.slice(size..);
        }
        None
    }

    /// No checksum covers the base offset, so it must agree with the batch before it. For the same reason, an offset
    /// beyond the wanted ones does not end the search.
    fn may_be_wanted(&self, cursor: &Cursor, header: &BatchHeader) -> bool {
        let offset = header.base_offset;
        let follows = |next: i64| offset == next || (self.is_compacted && offset > next);
        offset < self.offsets.end && cursor.next_offset.is_none_or(follows)
    }

    fn is_wanted(&self, header: &BatchHeader) -> bool {
        header.last_offset >= self.offsets.start && self.epochs.contains(&header.leader_epoch)
    }

    /// Takes the consecutive intact batches at the start of `bytes`. `first` is the header of the first one.
    fn take_run(&mut self, mut cursor: Cursor, first: BatchHeader, bytes: &Bytes) -> Bytes {
        let mut len = 0;
        let mut last = first;
        loop {
            len += last.size as usize;
            cursor.position += u64::from(last.size);
            cursor.next_offset = Some(last.last_offset + 1);
            let Content::Intact(next) = cursor.content(&bytes[len..]) else { break };
            let has_valid_epoch = (last.leader_epoch..=*self.epochs.end()).contains(&next.leader_epoch);
            if Some(next.base_offset) != cursor.next_offset || !has_valid_epoch {
                break;
            }
            last = next;
        }
        self.cursors.push(cursor);
        bytes.slice(..len)
    }
}

impl Cursor {
    fn at_start(file: &KeptFile) -> Self {
        Self { file: file.clone(), position: 0, read_len: SEARCH_BYTES, next_offset: Some(file.base_offset) }
    }

    /// `bytes` are the loaded bytes from the cursor's position on.
    fn content(&self, bytes: &[u8]) -> Content {
        let remaining = self.file.entry.len.saturating_sub(self.position);
        let Some(header) = bytes.first_chunk() else {
            return if remaining < BATCH_HEADER as u64 { Content::Damaged } else { Content::Incomplete(BATCH_HEADER) };
        };
        let is_plausible =
            |header: &BatchHeader| header.fits_segment(self.file.base_offset) && u64::from(header.size) <= remaining;
        let Some(header) = BatchHeader::parse(header).filter(is_plausible) else { return Content::Damaged };
        match bytes.get(..header.size as usize) {
            None => Content::Incomplete(header.size as usize),
            Some(batch) if read_stored_batch(batch, self.file.base_offset).is_some() => Content::Intact(header),
            Some(_) => Content::Damaged,
        }
    }
}
