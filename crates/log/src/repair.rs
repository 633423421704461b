//! Makes the files of a log match its state in memory again after a store call failed.
//!
//! A failed call may have executed some of its ops. The appends that are not stored are undone, in memory and in
//! the files. If any of them is durable, all stay, and their ops are emitted again until they are stored. In both
//! cases the files are first truncated, starting with the newest, so that they always hold a prefix of the log.
//!
//! *Stored* means that the store has confirmed an append. *Durable* means that the append meets the configured
//! durability, which memory alone may do.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::log::{Log, Undo, replace_txn_index_op};
use crate::segment::FileKind;
use crate::storage::{FileName, StoreOp};

impl Log {
    /// Reports that a store call failed. The next ops repair the files.
    pub fn store_failed(&mut self) {
        self.is_repairing = true;
        let mut failed_ops = std::mem::take(&mut self.in_flight_ops);
        failed_ops.append(&mut self.ops);
        // After a change of the durability, only some of the unstored appends may be durable.
        let is_durable = |undo: &Undo| matches!(undo, Undo::Append { stored_at, .. } if *stored_at <= self.durable_end);
        if self.durable_end == self.end_offset || self.undo.iter().any(is_durable) {
            self.ops = self.retry_ops(failed_ops);
        } else {
            self.rewind_to_durable(failed_ops);
        }
    }

    /// The number of bytes that are only in memory because a store call failed.
    pub fn unstored_bytes(&self) -> u64 {
        if !self.is_repairing {
            return 0;
        }
        let (segment, stored) = self.stored_position();
        self.segments[segment..].iter().map(|segment| segment.size).sum::<u64>() - stored
    }

    /// Undoes all appends that are not stored and repairs the files. `failed_ops` are the ops that may not have been
    /// executed.
    fn rewind_to_durable(&mut self, failed_ops: Vec<StoreOp>) {
        while let Some(undo) = self.undo.pop_back() {
            match undo {
                Undo::Append { end_before, segment, producers, epochs, .. } => {
                    self.active_mut().rewind(&segment);
                    for undo in producers.into_iter().rev() {
                        self.producers.undo(undo);
                    }
                    self.epochs = epochs.unwrap_or_else(|| std::mem::take(&mut self.epochs));
                    self.end_offset = end_before;
                }
                Undo::Roll { segment, .. } => {
                    let base = self.segments.pop().expect("a roll adds a segment").base_offset;
                    self.maybe_created.extend(FileKind::ALL.map(|kind| kind.file(&self.dir, base)));
                    self.active_mut().rewind(&segment);
                }
            }
        }
        self.high_watermark = self.high_watermark.min(self.end_offset);
        self.epochs.truncate_from_start(self.start_offset);
        // Deletions by retention and by a truncation are not undone, so they are emitted again. Their order leaves no
        // gap.
        let is_deleted = |file: &FileName| match FileKind::parse(file.base_name()) {
            Some((offset, FileKind::Snapshot)) => !self.snapshots.contains(&offset),
            Some((base, _)) => self.segments.binary_search_by_key(&base, |segment| segment.base_offset).is_err(),
            None => true,
        };
        let must_sync = failed_ops.iter().any(|op| matches!(op, StoreOp::Sync { .. }));
        self.ops.extend(failed_ops.into_iter().filter(|op| match op {
            StoreOp::Rename { .. } => true,
            StoreOp::Delete { file } => is_deleted(file),
            _ => false,
        }));
        self.ops.extend(self.maybe_created.iter().map(|file| StoreOp::Delete { file: file.clone() }));
        for offset in self.snapshots.split_off(&(self.end_offset + 1)) {
            self.ops.push(StoreOp::Delete { file: FileKind::Snapshot.file(&self.dir, offset) });
        }
        let file = self.active().log.clone();
        let len = self.active().size;
        self.ops.push(StoreOp::Truncate { file: file.clone(), len });
        if len == 0 {
            // The file of an empty segment must exist, because its name holds the end offset of the log.
            self.ops.push(StoreOp::Append { file, position: 0, bytes: Bytes::new() });
        }
        let aborted = replace_txn_index_op(&self.dir, self.active());
        self.ops.push(aborted);
        self.write_epochs();
        if let Some(topic_id) = self.topic_id {
            self.set_topic_id(topic_id);
        }
        // Recovery trusts the indexes if there is a snapshot. The failed call may have damaged or lost either, so write
        // both again.
        self.flushed_entries = None;
        self.snapshots.remove(&self.end_offset);
        self.checkpoint();
        if must_sync {
            self.ops.push(StoreOp::Sync { directory: self.dir.clone() });
        }
    }

    /// Returns the ops to retry, preceded by ops that undo their effects if they were executed.
    fn retry_ops(&self, failed_ops: Vec<StoreOp>) -> Vec<StoreOp> {
        let mut deleted = BTreeSet::new();
        let mut ops: Vec<StoreOp> = Vec::with_capacity(failed_ops.len() * 2);
        for op in failed_ops.into_iter().rev() {
            match &op {
                StoreOp::Rename { from: file, .. } | StoreOp::Delete { file } => {
                    deleted.insert(file.clone());
                }
                // The file may already be gone, so the append could fail.
                StoreOp::Append { file, .. } if deleted.contains(file) => continue,
                _ => {}
            }
            ops.push(op);
        }
        let stored_segment_base = self.segments[self.stored_position().0].base_offset;
        let mut undo = Vec::new();
        let mut seen = BTreeSet::new();
        for op in ops.iter().rev() {
            let (StoreOp::Append { file, .. } | StoreOp::Replace { file, .. }) = op else { continue };
            if !seen.insert(file.clone()) {
                continue;
            }
            match (op, FileKind::parse(file.base_name())) {
                (_, Some((_, FileKind::Snapshot))) => undo.push(StoreOp::Delete { file: file.clone() }),
                (StoreOp::Append { .. }, Some((base, _))) if base > stored_segment_base => {
                    undo.push(StoreOp::Delete { file: file.clone() });
                }
                (StoreOp::Append { position, .. }, _) => {
                    undo.push(StoreOp::Truncate { file: file.clone(), len: *position });
                }
                _ => {}
            }
        }
        ops.extend(undo);
        ops.reverse();
        ops
    }
}
