//! Replaces a group of segments by a compacted one: first in the store and then in memory. If the store fails, the ops
//! can be executed again, even if some of them succeeded.

use std::sync::Arc;

use bytes::Bytes;
use shore_base::WallTime;

use crate::log::{DELETED_SUFFIX, Log};
use crate::segment::{FileKind, Indexes, Segment};
use crate::storage::{FileName, StoreOp};

/// The suffix of unfinished files. Recovery deletes them.
pub(crate) const CLEANED_SUFFIX: &str = ".cleaned";
/// The suffix of finished files. Recovery replaces the old segments by them.
pub(crate) const SWAP_SUFFIX: &str = ".swap";

const SEGMENT_FILE_KINDS: [FileKind; 4] = [FileKind::Log, FileKind::Index, FileKind::TimeIndex, FileKind::TxnIndex];

fn add_suffix(file: &FileName, suffix: &str) -> FileName {
    FileName::new(format!("{file}{suffix}"))
}

/// Appends to the file of the new segment, which already has `written` bytes.
pub(super) fn append_cleaned_ops(dir: &FileName, segment: &Segment, written: u64, bytes: Bytes) -> Vec<StoreOp> {
    let file = add_suffix(&FileKind::Log.file(dir, segment.base_offset), CLEANED_SUFFIX);
    // A failed call or an abandoned round may have written more.
    let truncate = match written {
        0 => StoreOp::Delete { file: file.clone() },
        len => StoreOp::Truncate { file: file.clone(), len },
    };
    vec![truncate, StoreOp::Append { file, position: written, bytes }]
}

pub(super) fn delete_cleaned_ops(dir: &FileName, base: i64) -> Vec<StoreOp> {
    vec![StoreOp::Delete { file: add_suffix(&FileKind::Log.file(dir, base), CLEANED_SUFFIX) }]
}

/// Writes the indexes of the new segment and replaces the files of the group by the new ones.
pub(super) fn replace_ops(log: &Log, new: &Segment, group: &[i64]) -> Vec<StoreOp> {
    let file = |kind: FileKind| kind.file(&log.dir, new.base_offset);
    let mut ops = Vec::new();
    if new.size == 0 {
        ops.extend(append_cleaned_ops(&log.dir, new, 0, Bytes::new()));
    }
    let Indexes::InMemory { offsets, times } = &new.indexes else { return ops };
    let mut indexes = vec![(FileKind::Index, offsets.encode_from(0)), (FileKind::TimeIndex, times.encode_from(0))];
    if !new.aborted.is_empty() {
        indexes.push((FileKind::TxnIndex, new.aborted.encode_from(0)));
    }
    for (kind, bytes) in indexes {
        ops.push(StoreOp::Replace { file: add_suffix(&file(kind), CLEANED_SUFFIX), bytes });
    }
    ops.push(StoreOp::Sync { directory: log.dir.clone() });
    for kind in SEGMENT_FILE_KINDS {
        let file = file(kind);
        ops.push(StoreOp::Rename { from: add_suffix(&file, CLEANED_SUFFIX), to: add_suffix(&file, SWAP_SUFFIX) });
    }
    // The new files overwrite those of the first segment. The other segments are deleted.
    for file in other_files(log, group) {
        let to = add_suffix(&file, DELETED_SUFFIX);
        ops.push(StoreOp::Rename { from: file, to });
    }
    if new.aborted.is_empty() {
        ops.push(StoreOp::Delete { file: file(FileKind::TxnIndex) });
    }
    for kind in SEGMENT_FILE_KINDS {
        let file = file(kind);
        ops.push(StoreOp::Rename { from: add_suffix(&file, SWAP_SUFFIX), to: file });
    }
    ops.push(StoreOp::Sync { directory: log.dir.clone() });
    ops
}

/// The files of all segments of a group except the first, in reverse order.
fn other_files<'a>(log: &'a Log, group: &'a [i64]) -> impl Iterator<Item = FileName> + 'a {
    group[1..].iter().rev().flat_map(|&base| FileKind::ALL.map(|kind| kind.file(&log.dir, base)))
}

impl Log {
    /// Replaces a group of segments in memory after the store has replaced their files.
    pub(super) fn replace_segments(&mut self, mut new: Segment, group: &[i64], now: WallTime) {
        let first = self.segment_at(group[0]);
        let deleted: Vec<FileName> = other_files(self, group).map(|file| add_suffix(&file, DELETED_SUFFIX)).collect();
        for base in &group[1..] {
            self.snapshots.remove(base);
        }
        if let Indexes::InMemory { offsets, times } = &new.indexes {
            let offsets_len = offsets.file_len();
            let times_len = times.file_len();
            new.indexes = Indexes::OnDisk { offsets_len, times_len };
        }
        self.segments.splice(first..first + group.len(), [Arc::new(new)]);
        if !deleted.is_empty() {
            self.delete_after_delay(deleted, now);
        }
    }
}
