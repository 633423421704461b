//! Finds the segments of a log in its files, and loads what recovery needs before it scans records: checkpoints,
//! indexes and single headers.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::{Collect, SmallSort, Uuid};
use shore_wire::batch::BATCH_HEADER;

use super::{Recovery, SegmentFiles};
use crate::damage::DamageFile;
use crate::epochs::EpochCache;
use crate::header::BatchHeader;
use crate::index::{Entry, OffsetEntry, TimeEntry};
use crate::kept::KeptFiles;
use crate::log::{EPOCHS_FILE, METADATA_FILE};
use crate::segment::{FileKind, Indexes, Segment};
use crate::storage::{FileEntry, ReadRange, StoreOp};
use crate::txn_index::{self, AbortedTransaction, TxnIndex};

/// Identifies one of the small reads that precede the scan.
#[derive(Clone, Copy, Debug)]
pub(super) enum SmallRead {
    Epochs,
    Metadata,
    /// The last entry of a closed segment's time index.
    LastTimeEntry {
        segment: usize,
    },
    /// The last entry of a closed segment's offset index.
    LastOffsetEntry {
        segment: usize,
    },
    /// The first header of a closed segment, whose timestamp compaction needs.
    FirstHeader {
        segment: usize,
    },
    Aborted {
        segment: usize,
    },
    ActiveOffsetIndex,
    ActiveTimeIndex,
    ActiveFirstHeader,
}

/// The maximum number of bytes to load from a text file. Undamaged files are always smaller.
const MAX_TEXT_BYTES: u64 = 1 << 20;

impl Recovery {
    /// Finds the snapshots and the files of each segment. Deletes leftovers.
    pub(super) fn classify_files(&mut self, files: &[FileEntry]) {
        for entry in files {
            let name = entry.file.base_name();
            match FileKind::parse(name) {
                Some((offset, FileKind::Snapshot)) => {
                    self.snapshots.push(offset);
                }
                Some((offset, FileKind::Log)) => self.sizes.entry(offset).or_default().log = Some(entry.len),
                Some((offset, FileKind::Index)) => self.sizes.entry(offset).or_default().offsets = Some(entry.len),
                Some((offset, FileKind::TimeIndex)) => self.sizes.entry(offset).or_default().times = Some(entry.len),
                Some((offset, FileKind::TxnIndex)) => self.sizes.entry(offset).or_default().aborted = Some(entry.len),
                None if name.ends_with(".deleted") => self.log.ops.push(StoreOp::Delete { file: entry.file.clone() }),
                None => self.damage_files.extend(DamageFile::parse(&entry.file)),
            }
        }
        self.log.kept = KeptFiles::among(files);
        self.snapshots.small_sort();
        self.last_snapshot = self.snapshots.last().copied().unwrap_or(0);
        self.log.snapshots = self.snapshots.iter().copied().collect_set();
        // Indexes without a `.log` file are leftovers of an interrupted deletion or roll.
        let orphans: Vec<i64> =
            self.sizes.iter().filter(|(_, files)| files.log.is_none()).map(|(&base, _)| base).collect();
        for base in orphans {
            self.sizes.remove(&base);
            for kind in [FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex] {
                self.log.ops.push(StoreOp::Delete { file: kind.file(&self.log.dir, base) });
            }
        }
        // The newest segments go first, so that a crash leaves no gap.
        while self.sizes.len() > 1
            && !self.keeps_removed_batches
            && let Some(last) = self.sizes.last_entry().filter(|last| *last.key() > self.limit)
        {
            let (base, files) = last.remove_entry();
            self.delete_segment(base, files);
        }
    }

    pub(super) fn delete_segment(&mut self, base: i64, files: SegmentFiles) {
        self.report.truncated_segments += 1;
        self.report.truncated_bytes += files.log.unwrap_or(0);
        for kind in [FileKind::Log, FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex] {
            self.log.ops.push(StoreOp::Delete { file: kind.file(&self.log.dir, base) });
        }
    }

    pub(super) fn create_segments(&mut self) {
        let bases: Vec<i64> = self.sizes.keys().copied().collect();
        for (index, &base) in bases.iter().enumerate() {
            let mut segment = Segment::new(&self.log.dir, base, self.now);
            if let Some(&next) = bases.get(index + 1) {
                let files = self.sizes[&base];
                segment.size = files.log.unwrap_or(0);
                segment.end_offset = next;
                match files.index_lens() {
                    Some((offsets_len, times_len))
                        if offsets_len % 8 == 0 && times_len % TimeEntry::LEN as u64 == 0 =>
                    {
                        segment.indexes = Indexes::OnDisk { offsets_len, times_len };
                    }
                    // If these indexes are lost, the transaction index may be lost as well.
                    _ => self.replay_from = self.replay_from.min(base),
                }
            }
            self.log.segments.push(Arc::new(segment));
        }
        if self.log.segments.is_empty() {
            let first = Segment::new(&self.log.dir, 0, self.now);
            self.log.ops.push(StoreOp::Append { file: first.log.clone(), position: 0, bytes: Bytes::new() });
            self.sizes.insert(0, SegmentFiles { log: Some(0), ..SegmentFiles::default() });
            self.log.segments.push(Arc::new(first));
        }
        self.log.flushed_entries = None;
    }

    pub(super) fn small_reads(&self, files: &[FileEntry]) -> Vec<(SmallRead, ReadRange)> {
        let dir = &self.log.dir;
        let mut reads = Vec::new();
        for (kind, name) in [(SmallRead::Epochs, EPOCHS_FILE), (SmallRead::Metadata, METADATA_FILE)] {
            let file = dir.join(name);
            if let Some(entry) = files.iter().find(|entry| entry.file == file) {
                reads.push((kind, ReadRange { file, position: 0, len: entry.len.min(MAX_TEXT_BYTES) }));
            }
        }
        for (index, segment) in self.log.segments.iter().enumerate() {
            let sizes = self.sizes.get(&segment.base_offset).copied().unwrap_or_default();
            if let Some(len) = sizes.aborted.map(|len| len.min(sizes.max_index_len())) {
                let file = FileKind::TxnIndex.file(dir, segment.base_offset);
                reads.push((SmallRead::Aborted { segment: index }, ReadRange { file, position: 0, len }));
            }
        }
        let last = self.log.segments.len() - 1;
        let is_compacted = self.log.config.cleanup_policy.compact;
        for (index, segment) in self.log.segments[..last].iter().enumerate() {
            if is_compacted && segment.size > 0 {
                let file = FileKind::Log.file(dir, segment.base_offset);
                reads.push((
                    SmallRead::FirstHeader { segment: index },
                    ReadRange { file, position: 0, len: BATCH_HEADER as u64 },
                ));
            }
            if let Indexes::OnDisk { offsets_len, times_len } = segment.indexes {
                let len = OffsetEntry::LEN as u64;
                if let Some(position) = offsets_len.checked_sub(len) {
                    let file = FileKind::Index.file(dir, segment.base_offset);
                    reads.push((SmallRead::LastOffsetEntry { segment: index }, ReadRange { file, position, len }));
                }
                let file = FileKind::TimeIndex.file(dir, segment.base_offset);
                let len = TimeEntry::LEN as u64;
                if let Some(position) = times_len.checked_sub(len) {
                    reads.push((SmallRead::LastTimeEntry { segment: index }, ReadRange { file, position, len }));
                }
            }
        }
        let base = self.log.segments[last].base_offset;
        let on_disk = self.sizes.get(&base).copied().unwrap_or_default();
        if let Some((offsets, times)) = on_disk.index_lens() {
            let file = FileKind::Index.file(dir, base);
            reads.push((SmallRead::ActiveOffsetIndex, ReadRange { file, position: 0, len: offsets }));
            let file = FileKind::TimeIndex.file(dir, base);
            reads.push((SmallRead::ActiveTimeIndex, ReadRange { file, position: 0, len: times }));
            let file = FileKind::Log.file(dir, base);
            reads.push((SmallRead::ActiveFirstHeader, ReadRange { file, position: 0, len: BATCH_HEADER as u64 }));
        }
        reads
    }

    pub(super) fn add_small_read(&mut self, kind: SmallRead, bytes: Bytes) {
        match kind {
            SmallRead::Epochs => {
                self.checkpointed_epochs = EpochCache::decode(&bytes);
                self.log.epochs = self.checkpointed_epochs.clone().unwrap_or_default();
            }
            SmallRead::Metadata => self.log.topic_id = parse_topic_id(&bytes),
            SmallRead::LastTimeEntry { segment } => {
                let segment = Arc::make_mut(&mut self.log.segments[segment]);
                match <[u8; TimeEntry::LEN]>::try_from(&bytes[..]) {
                    Ok(entry) => {
                        let entry = TimeEntry::decode(&entry);
                        segment.max_timestamp = entry.timestamp;
                        segment.max_timestamp_offset = segment.base_offset + i64::from(entry.relative_offset);
                    }
                    Err(_) => self.rescan_from = self.rescan_from.min(segment.base_offset),
                }
            }
            SmallRead::LastOffsetEntry { segment } => {
                if bytes.len() == OffsetEntry::LEN {
                    self.last_index_entries.insert(segment, OffsetEntry::decode(&bytes));
                }
            }
            SmallRead::FirstHeader { segment } => {
                let first = bytes.first_chunk().and_then(BatchHeader::parse);
                Arc::make_mut(&mut self.log.segments[segment]).first_timestamp = first.map(|first| first.max_timestamp);
            }
            SmallRead::Aborted { segment } => self.add_aborted(segment, bytes),
            SmallRead::ActiveOffsetIndex => self.active_offset_index = Some(bytes),
            SmallRead::ActiveTimeIndex => self.active_time_index = Some(bytes),
            SmallRead::ActiveFirstHeader => self.active_first_header = Some(bytes),
        }
    }

    fn add_aborted(&mut self, segment: usize, bytes: Bytes) {
        let base = self.log.segments[segment].base_offset;
        let next = self.log.segments.get(segment + 1).map(|next| next.base_offset);
        // The last entry of the active segment's index may be truncated.
        let truncated = if next.is_none() { bytes.len() % AbortedTransaction::LEN } else { 0 };
        let complete = &bytes[..bytes.len() - truncated];
        let index = txn_index::decode(complete, base, next.unwrap_or(i64::MAX)).unwrap_or_else(|| {
            self.replay_from = self.replay_from.min(base);
            TxnIndex::default()
        });
        self.aborted.insert(base, (bytes, index));
    }
}

/// Reads the contents of `partition.metadata`.
pub fn parse_topic_id(bytes: &[u8]) -> Option<Uuid> {
    let text = std::str::from_utf8(bytes).ok()?;
    Uuid::parse(text.lines().find_map(|line| line.strip_prefix("topic_id:"))?.trim())
}
