//! Completes or discards the segment swap of a compaction that a crash interrupted, by Apache Kafka's rules.
//!
//! If there are `.cleaned` files, the new segment is unfinished. These files are deleted, together with the `.swap`
//! files of the same or higher offsets. Remaining `.swap` files are complete. They replace all segments that begin in
//! their range of offsets.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use shore_wire::batch::BATCH_HEADER;

use crate::clean::{CLEANED_SUFFIX, SWAP_SUFFIX};
use crate::header::BatchHeader;
use crate::index::{Entry, OffsetEntry};
use crate::segment::FileKind;
use crate::storage::{FileEntry, FileName, ReadRange, StoreOp};

#[derive(Clone, Debug)]
pub(super) struct Swaps {
    /// The files that are not deleted, including `.swap` files.
    files: Vec<FileEntry>,
    /// The new segments whose end offset is not known yet.
    pending: VecDeque<SwapLog>,
    /// The offset range covered by the new segments whose end offset is known.
    from: i64,
    to: i64,
    ops: Vec<StoreOp>,
}

/// A `.log.swap` file whose end offset must be found.
#[derive(Clone, Debug)]
struct SwapLog {
    base: i64,
    file: FileName,
    len: u64,
    /// The last entry of the offset index, which is loaded first.
    last_entry: Option<ReadRange>,
    position: u64,
    end: i64,
}

/// The files after the swaps.
pub(super) struct Swapped {
    pub files: Vec<FileEntry>,
    /// Files that the ops will rename, as a map from final name to current name.
    pub current_names: BTreeMap<FileName, FileName>,
    pub ops: Vec<StoreOp>,
}

const SCAN_BYTES: u64 = 1 << 20;

/// Removes a suffix. Returns the file's final name, base offset and kind, or `None` if the file does not have the
/// suffix.
fn strip_suffix(entry: &FileEntry, suffix: &str) -> Option<(FileName, i64, FileKind)> {
    let name = entry.file.as_str().strip_suffix(suffix)?;
    let name = FileName::new(name);
    let (base, kind) = FileKind::parse(name.base_name())?;
    Some((name, base, kind))
}

impl Swaps {
    pub fn new(files: &[FileEntry]) -> Self {
        let lowest_cleaned =
            files.iter().filter_map(|entry| strip_suffix(entry, CLEANED_SUFFIX)).map(|(_, base, _)| base);
        let lowest_cleaned = lowest_cleaned.min().unwrap_or(i64::MAX);
        let is_unfinished = |entry: &FileEntry| {
            strip_suffix(entry, CLEANED_SUFFIX).is_some()
                || strip_suffix(entry, SWAP_SUFFIX).is_some_and(|(_, base, _)| base >= lowest_cleaned)
        };
        let (unfinished, files): (Vec<FileEntry>, Vec<FileEntry>) = files.iter().cloned().partition(is_unfinished);
        let ops = unfinished.into_iter().map(|entry| StoreOp::Delete { file: entry.file }).collect();
        let pending = files.iter().filter_map(|entry| match strip_suffix(entry, SWAP_SUFFIX)? {
            (name, base, FileKind::Log) => Some(SwapLog {
                base,
                file: entry.file.clone(),
                len: entry.len,
                last_entry: last_entry(&files, &name),
                position: 0,
                end: base,
            }),
            _ => None,
        });
        let pending = pending.collect();
        Self { files, pending, from: i64::MAX, to: i64::MIN, ops }
    }

    /// Returns the next range to load, or `None` if all end offsets are known.
    pub fn next_read(&self) -> Option<ReadRange> {
        let log = self.pending.front()?;
        let rest = ReadRange { file: log.file.clone(), position: log.position, len: SCAN_BYTES };
        Some(log.last_entry.clone().unwrap_or(rest))
    }

    pub fn add_loaded(&mut self, bytes: &Bytes) {
        let Some(log) = self.pending.front_mut() else { return };
        if log.last_entry.take().is_some() {
            if bytes.len() == OffsetEntry::LEN {
                log.position = OffsetEntry::decode(bytes).position.into();
            }
            return;
        }
        let end = log.end;
        let mut rest = &bytes[..];
        while let Some(header) = rest.first_chunk::<BATCH_HEADER>().and_then(BatchHeader::parse) {
            if header.base_offset < log.end {
                break;
            }
            log.end = header.last_offset + 1;
            log.position += u64::from(header.size);
            rest = rest.get(header.size as usize..).unwrap_or(&[]);
        }
        // If the index does not match the segment, scan it from the start.
        if log.end == end && log.position > 0 && end == log.base {
            log.position = 0;
        } else if log.end == end || log.position >= log.len {
            self.from = self.from.min(log.base);
            self.to = self.to.max(log.end);
            self.pending.pop_front();
        }
    }

    pub fn finish(self) -> Swapped {
        let Self { files, from, to, mut ops, .. } = self;
        let (swaps, others): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|entry| strip_suffix(entry, SWAP_SUFFIX).is_some());
        // The snapshot at the start of the new segments is still valid.
        let is_replaced = |(base, kind)| (from..to).contains(&base) && !(kind == FileKind::Snapshot && base == from);
        let mut remaining = BTreeMap::new();
        for entry in others {
            if FileKind::parse(entry.file.base_name()).is_some_and(is_replaced) {
                ops.push(StoreOp::Delete { file: entry.file });
            } else {
                remaining.insert(entry.file, entry.len);
            }
        }
        let mut current_names = BTreeMap::new();
        for entry in swaps {
            let Some((name, ..)) = strip_suffix(&entry, SWAP_SUFFIX) else { continue };
            ops.push(StoreOp::Rename { from: entry.file.clone(), to: name.clone() });
            remaining.insert(name.clone(), entry.len);
            current_names.insert(name, entry.file);
        }
        let files = remaining.into_iter().map(|(file, len)| FileEntry { file, len }).collect();
        Swapped { files, current_names, ops }
    }
}

/// The range of the last entry in the offset index of a new segment.
fn last_entry(files: &[FileEntry], log: &FileName) -> Option<ReadRange> {
    let index = log.as_str().strip_suffix(".log")?;
    let file = FileName::new(format!("{index}.index{SWAP_SUFFIX}"));
    let len = files.iter().find(|entry| entry.file == file)?.len;
    let position = len.checked_sub(OffsetEntry::LEN as u64)?;
    Some(ReadRange { file, position, len: OffsetEntry::LEN as u64 })
}
