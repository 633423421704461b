//! Scans the records that the latest snapshot does not cover, and rebuilds the indexes and the state of the producers.

use std::sync::Arc;

use bytes::Bytes;
use shore_wire::batch::{BATCH_HEADER, has_checksum_despite_length};

use super::{Recovery, Stage};
use crate::header::BatchHeader;
use crate::index::{Entry, Index, OffsetEntry, TimeEntry};
use crate::kept::KeptKind;
use crate::log::replace_txn_index_op;
use crate::segment::{FileKind, Indexes, Segment};
use crate::storage::StoreOp;
use crate::validate;

const SCAN_BYTES: u64 = 1 << 20;

impl Recovery {
    pub(super) fn begin_scan(&mut self) {
        self.epoch_check.previous = None;
        let from = self.snapshot.min(self.rescan_from).min(self.replay_from);
        for index in 0..self.log.segments.len() {
            self.restore_aborted(index);
        }
        let index = self.log.segment_at(from);
        let position = if index + 1 == self.log.segments.len() { self.restore_active(from) } else { 0 };
        if position == 0 {
            self.reset_segment(index);
        }
        self.continue_scan(index, position);
    }

    /// Restores the active segment from its indexes up to the last indexed batch before `from`. Returns the position of
    /// that batch, at which the scan begins.
    fn restore_active(&mut self, from: i64) -> u64 {
        let Some(offsets) = &self.active_offset_index else { return 0 };
        let Some(times) = &self.active_time_index else { return 0 };
        // The last entry of an index may be truncated.
        let complete = |bytes: &Bytes, len: usize| bytes.slice(..bytes.len() - bytes.len() % len);
        let Some(mut offsets) = Index::decode(&complete(offsets, 8)) else {
            return 0;
        };
        let Some(mut times) = Index::<TimeEntry>::decode(&complete(times, TimeEntry::LEN)) else {
            return 0;
        };
        let first = self.active_first_header.as_deref().and_then(|bytes| BatchHeader::parse(bytes.try_into().ok()?));
        let log_len = self.sizes[&self.log.active().base_offset].log.unwrap_or(0);
        let interval = self.log.config.index_interval_bytes;
        let segment = self.log.active_mut();
        let base = segment.base_offset;
        let before = offsets.count_matching(|entry: &OffsetEntry| base + i64::from(entry.relative_offset) < from);
        let Some(first) = first else {
            return 0;
        };
        let Some(entry) = before.checked_sub(1).and_then(|index| offsets.get(index)) else {
            return 0;
        };
        if u64::from(entry.position) >= log_len {
            return 0;
        }
        // The scan adds the batch again, and with it its index entry.
        offsets.truncate(before - 1);
        times.truncate(times.count_matching(|time| time.relative_offset <= entry.relative_offset));
        if let Some(latest) = times.last() {
            segment.max_timestamp = latest.timestamp;
            segment.max_timestamp_offset = base + i64::from(latest.relative_offset);
        }
        segment.end_offset = offsets.last().map_or(base, |entry| base + i64::from(entry.relative_offset) + 1);
        segment.size = u64::from(entry.position);
        segment.first_timestamp = Some(first.max_timestamp);
        segment.unindexed_bytes = u64::from(interval) + 1;
        segment.indexes = Indexes::InMemory { offsets, times };
        self.scan_start = Some((segment.size, base + i64::from(entry.relative_offset)));
        segment.size
    }

    /// Resets the state of a segment, before it is scanned from its start.
    fn reset_segment(&mut self, index: usize) {
        let base = self.log.segments[index].base_offset;
        let now = self.now;
        self.log.segments[index] = Arc::new(Segment::new(&self.log.dir, base, now));
        self.restore_aborted(index);
    }

    /// Restores the aborted transactions that ended before the snapshot. The scan finds the others.
    fn restore_aborted(&mut self, index: usize) {
        let Some((_, aborted)) = self.aborted.get(&self.log.segments[index].base_offset) else { return };
        let mut aborted = aborted.clone();
        aborted.truncate(aborted.count_matching(|entry| entry.last_offset < self.snapshot));
        Arc::make_mut(&mut self.log.segments[index]).aborted = aborted;
    }

    fn log_len(&self, index: usize) -> u64 {
        self.sizes.get(&self.log.segments[index].base_offset).and_then(|files| files.log).unwrap_or(0)
    }

    /// Loads the next bytes to scan: at `position` of a segment, or at the start of the next segment.
    fn continue_scan(&mut self, mut index: usize, mut position: u64) {
        while position >= self.log_len(index) {
            self.finish_segment(index);
            if index + 1 == self.log.segments.len() {
                self.finish_scan();
                return;
            }
            let end_offset = self.log.segments[index].end_offset;
            index += 1;
            if end_offset < self.log.segments[index].base_offset {
                self.check_for_lost_marker(end_offset);
            }
            position = 0;
            self.reset_segment(index);
        }
        let len = SCAN_BYTES.min(self.log_len(index) - position);
        self.stage = Stage::Scan { segment: index, position, len };
    }

    /// Processes the loaded batches at `position` of a segment.
    pub(super) fn scan(&mut self, index: usize, mut position: u64, len: u64, bytes: Bytes) {
        if let Some((_, last_offset)) = self.scan_start.filter(|(start, _)| *start == position)
            && header_of(&bytes).is_none_or(|header| header.last_offset != last_offset)
        {
            // The index does not match the segment, so scan the whole segment.
            self.scan_start = None;
            self.reset_segment(index);
            return self.continue_scan(index, 0);
        }
        let end = position + bytes.len() as u64;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            if self.log.segments[index].end_offset >= self.limit {
                return self.truncate_at_limit(index, position);
            }
            let size = match rest.first_chunk().map(BatchHeader::parse) {
                Some(Some(header)) => header.size as usize,
                Some(None) => return self.load_remainder(index, position),
                None => BATCH_HEADER,
            };
            // The next header shows whether the length and the offsets of this one are right.
            let left_in_file = self.log_len(index).saturating_sub(position);
            let needed = left_in_file.min((size + BATCH_HEADER) as u64);
            let is_batch_in_file = bytes.len() as u64 == len && size as u64 <= left_in_file;
            if is_batch_in_file && (rest.len() as u64) < needed {
                self.report.scanned_bytes += bytes.len() as u64 - (end - position);
                self.stage = Stage::Scan { segment: index, position, len: left_in_file.min(needed.max(SCAN_BYTES)) };
                return;
            }
            let Some((batch, after)) = rest.split_at_checked(size) else {
                return self.load_remainder(index, position);
            };
            let is_misnumbered = self.add_misnumbered_batch(index, batch, after);
            if !is_misnumbered && self.reaches_limit(batch) {
                return self.truncate_at_limit(index, position);
            }
            let is_added =
                is_misnumbered || (!self.jumps_too_far(index, batch, after) && self.add_batch(index, batch, after));
            if !is_added {
                if !is_continued_by(batch, after) {
                    return self.load_remainder(index, position);
                }
                self.add_damaged_bytes(index, size);
            }
            position += size as u64;
            rest = after;
        }
        self.report.scanned_bytes += bytes.len() as u64;
        if bytes.is_empty() {
            // The file is shorter than listed.
            return self.truncate_at(index, position);
        }
        self.continue_scan(index, position);
    }

    /// Whether a truncation removes this batch. The last offset of a damaged batch may be wrong, and must not remove
    /// the batches after it.
    fn reaches_limit(&self, batch: &[u8]) -> bool {
        let Some(header) = header_of(batch) else { return false };
        header.base_offset >= self.limit
            || (header.last_offset >= self.limit && validate::read_stored_batch(batch, 0).is_some())
    }

    /// Adds a batch to its segment. Returns false if the batch is damaged.
    fn add_batch(&mut self, index: usize, bytes: &[u8], after: &[u8]) -> bool {
        let segment = Arc::make_mut(&mut self.log.segments[index]);
        let stored = validate::read_stored_batch(bytes, segment.end_offset);
        let Some((header, marker)) = stored.filter(|(header, _)| segment.relative(header.last_offset).is_some()) else {
            return false;
        };
        self.is_after_damaged_batch = false;
        segment.add_batch(&header, self.log.config.index_interval_bytes, self.now);
        if header.producer_id >= 0 && header.base_offset >= self.snapshot {
            let (_, aborted) = self.log.producers.append(&header, marker);
            if let Some(aborted) = aborted {
                segment.aborted.push(aborted);
            }
        }
        self.add_epoch(&header, header_of(after).map(|next| next.leader_epoch));
        true
    }

    /// Adds a batch whose base offset is wrong, which the checksum does not show, with its real offsets. Returns false
    /// for any other batch. The offset is wrong if the batch fits exactly between its neighbours at another offset.
    fn add_misnumbered_batch(&mut self, index: usize, batch: &[u8], after: &[u8]) -> bool {
        let offset = self.log.segments[index].end_offset;
        let is_scan_start = self.is_at_index_entry(index);
        let Some(header) = header_of(batch).filter(|header| header.base_offset != offset && !is_scan_start) else {
            return false;
        };
        let end = offset.saturating_add(header.last_offset - header.base_offset + 1);
        let known_end = self.last_snapshot.max(self.expected.high_watermark);
        let fits = match (header_of(after), self.log.segments.get(index + 1)) {
            (Some(next), _) => next.base_offset == end,
            _ if after.len() >= BATCH_HEADER => false,
            (None, Some(next)) => next.base_offset == end,
            (None, None) if self.is_after_damaged_batch => known_end == end,
            // A follower writes a snapshot if its last batch skips offsets.
            (None, None) => known_end <= header.last_offset.max(end),
        };
        let is_added =
            fits && self.add_batch(index, &[&offset.to_be_bytes(), &batch[size_of::<i64>()..]].concat(), after);
        if is_added {
            // The file still has the wrong offset.
            self.damaged_batches.insert(offset);
        }
        is_added
    }

    /// Whether the offsets of a batch skip others, and may reach those that come later in the log.
    fn jumps_too_far(&self, index: usize, batch: &[u8], after: &[u8]) -> bool {
        let end_offset = self.log.segments[index].end_offset;
        let is_confirmed = self.is_at_index_entry(index) || is_continued_by(batch, after);
        let header = header_of(batch).filter(|header| header.base_offset > end_offset);
        let Some(header) = header.filter(|_| !is_confirmed) else { return false };
        // A wrong offset would hide all batches after the damaged header.
        if !self.is_after_damaged_batch && after.len() >= BATCH_HEADER && header_of(after).is_none() {
            return true;
        }
        // If there is no room before the next batch, the next batch has the wrong offset.
        let leaves_room = |next: &i64| next - end_offset > header.last_offset - header.base_offset;
        let next_batch = header_of(after).map(|next| next.base_offset).filter(leaves_room);
        let next_segment = self.log.segments.get(index + 1).map(|segment| segment.base_offset);
        let is_end_known = self.expected.was_closed && self.last_snapshot > 0;
        let log_end = is_end_known.then(|| self.last_snapshot.max(self.expected.high_watermark));
        [next_batch, next_segment, log_end].into_iter().flatten().any(|later| header.last_offset >= later)
    }

    /// Whether the scan began at the next batch. The index confirms its offsets, but the end of the previous batch is
    /// unknown.
    fn is_at_index_entry(&self, index: usize) -> bool {
        self.scan_start.is_some_and(|(position, _)| position == self.log.segments[index].size)
    }

    /// Keeps a damaged batch for the sake of the batches after it. None of its fields is trusted, so it counts as one
    /// record without a timestamp.
    fn add_damaged_bytes(&mut self, index: usize, len: usize) {
        let segment = Arc::make_mut(&mut self.log.segments[index]);
        let offset = segment.end_offset;
        segment.add_unreadable_bytes(len as u64);
        self.damaged_batches.insert(offset);
        self.is_after_damaged_batch = true;
        self.check_for_lost_marker(offset);
    }

    /// Records that a marker may be lost, if a transaction is open at `offset`, where the scan finds no intact batch.
    fn check_for_lost_marker(&mut self, offset: i64) {
        let is_in_transaction = self.log.producers.first_unstable_offset(i64::MAX).is_some();
        self.log.damage.may_lack_marker |= is_in_transaction && offset >= self.snapshot;
    }

    /// Loads the rest of a segment, from an unreadable batch on.
    fn load_remainder(&mut self, index: usize, position: u64) {
        self.stage = Stage::Remainder { segment: index, position, len: self.log_len(index) - position };
    }

    /// Continues after the unreadable batch with which `bytes` begin, or ends the log there.
    pub(super) fn scan_remainder(&mut self, index: usize, position: u64, bytes: Bytes) {
        let end_offset = self.log.segments[index].end_offset;
        let next_batch = (1..bytes.len()).find(|&start| starts_with_valid_batch(&bytes[start..], end_offset));
        let len = next_batch.unwrap_or(bytes.len());
        // A segment is synced before any record of the next one is committed.
        let next_segment = self.log.segments.get(index + 1);
        let was_synced = next_segment.is_some_and(|next| next.base_offset < self.expected.high_watermark);
        let is_damage = self.expected.was_closed || was_synced || !is_interrupted_write(&bytes, len);
        let has_later_records = (index + 1..self.log.segments.len()).any(|later| self.log_len(later) > 0);
        if is_damage && (next_batch.is_some() || has_later_records) {
            self.add_damaged_bytes(index, len);
            return self.continue_scan(index, position + len as u64);
        }
        self.has_invalid_tail |= is_damage;
        self.report.removed_later_batches |= next_batch.is_some();
        // If an earlier batch has a wrong offset, those of the valid batches seem too low.
        let base_offset = self.log.segments[index].base_offset;
        let has_valid_batch = (0..bytes.len()).any(|start| starts_with_valid_batch(&bytes[start..], base_offset));
        if self.keep_remainder(index, has_valid_batch.then_some(bytes), KeptKind::Damaged) {
            self.has_invalid_tail = true;
            self.report.kept_damaged_bytes = true;
        }
        self.truncate_at(index, position);
    }

    fn truncate_at_limit(&mut self, index: usize, position: u64) {
        if self.keeps_removed_batches {
            self.stage = Stage::RemovedBatches { segment: index, position, len: self.log_len(index) - position };
        } else {
            self.truncate_at(index, position);
        }
    }

    /// Moves the later segments and `bytes_to_keep` to kept files, because they may have the only copy of their
    /// records. Returns whether there was anything to keep.
    pub(super) fn keep_remainder(&mut self, index: usize, bytes_to_keep: Option<Bytes>, kind: KeptKind) -> bool {
        let end_offset = self.log.segments[index].end_offset;
        let mut ops = Vec::new();
        // The newest segments go first, so that a crash leaves no gap.
        for later in self.log.segments[index + 1..].iter().rev() {
            if let Some(len @ 1..) = self.sizes[&later.base_offset].log {
                let to = self.log.kept.add(&self.log.dir, later.base_offset, len, kind);
                ops.push(StoreOp::Rename { from: later.log.clone(), to });
            }
        }
        if let Some(bytes) = bytes_to_keep {
            let file = self.log.kept.add(&self.log.dir, end_offset, bytes.len() as u64, kind);
            ops.push(StoreOp::Replace { file, bytes });
        }
        let keeps_files = !ops.is_empty();
        self.log.ops.append(&mut ops);
        keeps_files
    }

    /// Truncates the log at `position` of a segment, because the batch there is invalid or must be removed.
    pub(super) fn truncate_at(&mut self, index: usize, position: u64) {
        let file = self.log.segments[index].log.clone();
        self.report.truncated_bytes += self.log_len(index) - position;
        self.log.ops.push(StoreOp::Truncate { file, len: position });
        for segment in self.log.segments.drain(index + 1..).collect::<Vec<_>>() {
            self.delete_segment(segment.base_offset, self.sizes[&segment.base_offset]);
        }
        // The index files belong to another segment or to a longer version of this one.
        self.active_offset_index = None;
        self.active_time_index = None;
        self.finish_segment(index);
        self.finish_scan();
    }

    /// Completes the indexes of a scanned segment and writes those that differ from the files.
    fn finish_segment(&mut self, index: usize) {
        let is_active = index + 1 == self.log.segments.len();
        let segment = Arc::make_mut(&mut self.log.segments[index]);
        segment.update_time_index();
        let found = segment.aborted.encode_from(0);
        if self.aborted.get(&segment.base_offset).map_or(&[][..], |(on_disk, _)| on_disk) != found {
            self.log.ops.push(replace_txn_index_op(&self.log.dir, segment));
            self.aborted.entry(segment.base_offset).or_default().0 = found;
        }
        let Indexes::InMemory { offsets, times } = &segment.indexes else { return };
        let offsets = offsets.encode_from(0);
        let times = times.encode_from(0);
        if is_active {
            let same =
                self.active_offset_index.as_ref() == Some(&offsets) && self.active_time_index.as_ref() == Some(&times);
            self.log.flushed_entries = same.then(|| segment.index_lens());
        } else {
            let base = segment.base_offset;
            for (kind, bytes) in [(FileKind::Index, offsets), (FileKind::TimeIndex, times)] {
                self.log.ops.push(StoreOp::Replace { file: kind.file(&self.log.dir, base), bytes });
            }
        }
    }

    /// Checks whether the scan used a valid snapshot and valid leader epochs. Otherwise scans again.
    fn finish_scan(&mut self) {
        let base = self.log.active().base_offset;
        let end = self.log.active().end_offset;
        let last_aborted = self.aborted.get(&base).and_then(|(_, index)| index.last());
        // The snapshot contains batches that are lost.
        if self.snapshot > end {
            self.drop_snapshot(self.snapshot);
        } else if last_aborted.is_some_and(|last| last.last_offset >= end) && self.snapshot > base {
            // The transaction index contains a marker that is lost.
            self.replay_from = self.replay_from.min(base);
        } else if self.begin_epoch_rebuild() {
            self.rescan_from = i64::MIN;
            self.scan_start = None;
            self.snapshots.extend(self.log.snapshots.get(&self.snapshot));
        } else {
            return self.complete(end);
        }
        self.rescan_from = self.rescan_from.min(base);
        self.sizes.entry(base).or_default().log = Some(self.log.active().size);
        self.next_snapshot();
    }

    fn complete(&mut self, end: i64) {
        for offset in self.log.snapshots.split_off(&(end + 1)) {
            self.log.ops.push(StoreOp::Delete { file: FileKind::Snapshot.file(&self.log.dir, offset) });
        }
        self.log.bytes_since_checkpoint = self.report.scanned_bytes;
        self.stage = Stage::Done;
    }
}

/// Whether `after` begins with the offset after a batch. The length and the offsets of that batch are then right.
fn is_continued_by(batch: &[u8], after: &[u8]) -> bool {
    header_of(batch).zip(header_of(after)).is_some_and(|(header, next)| next.base_offset - 1 == header.last_offset)
}

/// Whether the file ends within the batch with which `bytes` begin. If the checksum is right for the first `len` bytes,
/// the batch is complete, and only its length is wrong.
fn is_interrupted_write(bytes: &[u8], len: usize) -> bool {
    let Some(header) = bytes.first_chunk() else { return true };
    let is_too_long = BatchHeader::parse(header).is_some_and(|header| header.size as usize > bytes.len());
    is_too_long && !has_checksum_despite_length(&bytes[..len])
}

fn header_of(bytes: &[u8]) -> Option<BatchHeader> {
    bytes.first_chunk().and_then(BatchHeader::parse)
}

fn starts_with_valid_batch(bytes: &[u8], min_offset: i64) -> bool {
    let header = header_of(bytes).filter(|header| header.fits_segment(min_offset));
    let batch = header.and_then(|header| bytes.get(..header.size as usize));
    batch.is_some_and(|batch| validate::read_stored_batch(batch, min_offset).is_some())
}
