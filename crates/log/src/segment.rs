//! A segment of a log: a `.log` file with its indexes, parts of which are cached in memory.

use bytes::Bytes;
use shore_base::WallTime;
use shore_wire::batch::BATCH_HEADER;

use crate::cache::Cache;
use crate::header::BatchHeader;
use crate::index::{Index, OffsetEntry, TimeEntry};
use crate::storage::{FileName, ReadRange};
use crate::txn_index::TxnIndex;

/// The kinds of files in the directory of a log. Their names consist of an offset and a suffix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    Log,
    Index,
    TimeIndex,
    TxnIndex,
    Snapshot,
}

/// No log gets this far. Calculations with higher offsets could overflow.
pub(crate) const MAX_OFFSET: i64 = i64::MAX / 2;

impl FileKind {
    pub const ALL: [Self; 5] = [Self::Log, Self::Index, Self::TimeIndex, Self::TxnIndex, Self::Snapshot];

    fn suffix(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Index => "index",
            Self::TimeIndex => "timeindex",
            Self::TxnIndex => "txnindex",
            Self::Snapshot => "snapshot",
        }
    }

    pub fn file(self, dir: &FileName, offset: i64) -> FileName {
        dir.join(&format!("{offset:020}.{}", self.suffix()))
    }

    /// Parses a file name. Returns `None` if the file does not belong to a segment.
    pub fn parse(name: &str) -> Option<(i64, Self)> {
        let (digits, suffix) = name.split_once('.')?;
        if digits.len() != 20 || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
            return None;
        }
        let kind = Self::ALL.into_iter().find(|kind| kind.suffix() == suffix)?;
        Some((digits.parse().ok().filter(|offset| *offset <= MAX_OFFSET)?, kind))
    }
}

/// Why a read cannot be served from memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Blocked {
    /// These ranges must be loaded first.
    Load(Vec<ReadRange>),
    /// The bytes at this position of a file are not a valid batch.
    Corrupt { file: FileName, position: u64 },
}

/// The offset index and the time index of a segment. Those of closed segments are loaded on demand.
#[derive(Clone, Debug)]
pub(crate) enum Indexes {
    InMemory {
        offsets: Index<OffsetEntry>,
        times: Index<TimeEntry>,
    },
    /// Not loaded. The fields are the sizes of the index files in bytes.
    OnDisk {
        offsets_len: u64,
        times_len: u64,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct Segment {
    pub base_offset: i64,
    pub log: FileName,
    /// The size of the `.log` file in bytes.
    pub size: u64,
    /// The offset after the last batch.
    pub end_offset: i64,
    /// The first offset and the position of the last batch, if it was added since the log was opened. Most reads begin
    /// there.
    pub last_batch: Option<(i64, u64)>,
    /// The largest timestamp, or -1 if no record has one.
    pub max_timestamp: i64,
    /// The last offset of the batch with the largest timestamp.
    pub max_timestamp_offset: i64,
    /// The largest timestamp of the first batch. The age of the segment is measured from here.
    pub first_timestamp: Option<i64>,
    pub created: WallTime,
    pub modified: WallTime,
    /// The number of bytes since the last entry of the offset index.
    pub unindexed_bytes: u64,
    pub indexes: Indexes,
    /// The transaction index. It always stays in memory, because it has few entries.
    pub aborted: TxnIndex,
    pub cache: Cache,
}

/// The state of a segment before an append, for [`Segment::rewind`].
#[derive(Clone, Debug)]
pub(crate) struct SegmentMark {
    size: u64,
    end_offset: i64,
    last_batch: Option<(i64, u64)>,
    max_timestamp: i64,
    max_timestamp_offset: i64,
    first_timestamp: Option<i64>,
    modified: WallTime,
    unindexed_bytes: u64,
    offsets: usize,
    times: usize,
    aborted: usize,
}

impl SegmentMark {
    pub fn size(&self) -> u64 {
        self.size
    }
}

/// The minimum number of bytes to load at once, because the position of the requested batch is not known exactly.
const READ_AHEAD: u64 = 64 * 1024;

impl Segment {
    pub fn new(dir: &FileName, base_offset: i64, now: WallTime) -> Self {
        Self {
            base_offset,
            log: FileKind::Log.file(dir, base_offset),
            size: 0,
            end_offset: base_offset,
            last_batch: None,
            max_timestamp: -1,
            max_timestamp_offset: -1,
            first_timestamp: None,
            created: now,
            modified: now,
            unindexed_bytes: 0,
            indexes: Indexes::InMemory { offsets: Index::default(), times: Index::default() },
            aborted: TxnIndex::default(),
            cache: Cache::default(),
        }
    }

    /// The timestamp that retention uses: the largest one, or the time of the last append if no record has a timestamp.
    pub fn retention_timestamp(&self) -> i64 {
        if self.max_timestamp >= 0 { self.max_timestamp } else { self.modified.as_millis() }
    }

    /// The offset relative to the base offset, or `None` if it does not fit into the indexes.
    pub fn relative(&self, offset: i64) -> Option<u32> {
        // Kafka reads relative offsets as signed numbers.
        u32::try_from(offset - self.base_offset).ok().filter(|&relative| relative <= i32::MAX as u32)
    }

    /// Updates the segment for a batch that was added at its end. Adds index entries every `index_interval_bytes`.
    pub fn add_batch(&mut self, batch: &BatchHeader, index_interval_bytes: u32, now: WallTime) {
        if self.size == 0 {
            self.first_timestamp = Some(batch.max_timestamp);
        }
        if batch.max_timestamp > self.max_timestamp {
            self.max_timestamp = batch.max_timestamp;
            self.max_timestamp_offset = batch.last_offset;
        }
        if self.unindexed_bytes > u64::from(index_interval_bytes) {
            let relative_offset =
                self.relative(batch.last_offset).expect("the segment is rolled before relative offsets overflow");
            if let Indexes::InMemory { offsets, .. } = &mut self.indexes {
                offsets.push(OffsetEntry { relative_offset, position: self.size as u32 });
            }
            self.update_time_index();
            self.unindexed_bytes = 0;
        }
        self.last_batch = Some((batch.base_offset, self.size));
        self.unindexed_bytes += u64::from(batch.size);
        self.size += u64::from(batch.size);
        self.end_offset = batch.last_offset + 1;
        self.modified = now;
    }

    /// Updates the segment for bytes at its end that should be at least one batch. They get no index entry.
    pub fn add_unreadable_bytes(&mut self, len: u64) {
        self.last_batch = None;
        self.unindexed_bytes += len;
        self.size += len;
        self.end_offset += 1;
    }

    /// Adds the largest timestamp to the time index if it is missing. Called with every new entry of the offset index
    /// and when the segment is closed.
    pub fn update_time_index(&mut self) {
        let relative = self.relative(self.max_timestamp_offset);
        let Indexes::InMemory { times, .. } = &mut self.indexes else { return };
        let last = times.last().map_or(-1, |entry| entry.timestamp);
        if let Some(relative_offset) = relative.filter(|_| self.max_timestamp > last) {
            times.push(TimeEntry { timestamp: self.max_timestamp, relative_offset });
        }
    }

    /// Returns the current state, to which [`Segment::rewind`] can return.
    pub fn mark(&self) -> SegmentMark {
        let (offsets, times) = self.index_lens();
        SegmentMark {
            size: self.size,
            end_offset: self.end_offset,
            last_batch: self.last_batch,
            max_timestamp: self.max_timestamp,
            max_timestamp_offset: self.max_timestamp_offset,
            first_timestamp: self.first_timestamp,
            modified: self.modified,
            unindexed_bytes: self.unindexed_bytes,
            offsets,
            times,
            aborted: self.aborted.len(),
        }
    }

    pub fn rewind(&mut self, mark: &SegmentMark) {
        self.size = mark.size;
        self.end_offset = mark.end_offset;
        self.last_batch = mark.last_batch;
        self.max_timestamp = mark.max_timestamp;
        self.max_timestamp_offset = mark.max_timestamp_offset;
        self.first_timestamp = mark.first_timestamp;
        self.modified = mark.modified;
        self.unindexed_bytes = mark.unindexed_bytes;
        if let Indexes::InMemory { offsets, times } = &mut self.indexes {
            offsets.truncate(mark.offsets);
            times.truncate(mark.times);
        }
        self.aborted.truncate(mark.aborted);
        self.cache.truncate(mark.size);
    }

    /// The number of entries of the offset index and the time index, or zero if they are not in memory.
    pub fn index_lens(&self) -> (usize, usize) {
        match &self.indexes {
            Indexes::InMemory { offsets, times } => (offsets.len(), times.len()),
            Indexes::OnDisk { .. } => (0, 0),
        }
    }

    pub fn indexes(&self, dir: &FileName) -> Result<(&Index<OffsetEntry>, &Index<TimeEntry>), Blocked> {
        match &self.indexes {
            Indexes::InMemory { offsets, times } => Ok((offsets, times)),
            Indexes::OnDisk { offsets_len, times_len } => Err(Blocked::Load(vec![
                ReadRange { file: FileKind::Index.file(dir, self.base_offset), position: 0, len: *offsets_len },
                ReadRange { file: FileKind::TimeIndex.file(dir, self.base_offset), position: 0, len: *times_len },
            ])),
        }
    }

    /// Sets a loaded index. A damaged index is replaced by an empty one, so reads search the whole segment.
    pub fn set_index(&mut self, kind: FileKind, bytes: &[u8]) {
        if let Indexes::OnDisk { .. } = self.indexes {
            self.indexes = Indexes::InMemory { offsets: Index::default(), times: Index::default() };
        }
        let Indexes::InMemory { offsets, times } = &mut self.indexes else { return };
        match kind {
            FileKind::Index => *offsets = Index::decode(bytes).unwrap_or_default(),
            FileKind::TimeIndex => *times = Index::decode(bytes).unwrap_or_default(),
            FileKind::Log | FileKind::TxnIndex | FileKind::Snapshot => {}
        }
    }

    /// The header of the batch at `position`, which must be below `size`.
    pub fn header(&self, position: u64) -> Result<BatchHeader, Blocked> {
        let bytes =
            self.cache.gather::<BATCH_HEADER>(position).map_err(|missing| self.load(missing, position + READ_AHEAD))?;
        BatchHeader::parse(&bytes)
            .filter(|header| self.contains(position, header))
            .ok_or_else(|| Blocked::Corrupt { file: self.log.clone(), position })
    }

    /// Whether the offsets and the size of a batch at `position` are within this segment.
    pub fn contains(&self, position: u64, header: &BatchHeader) -> bool {
        header.base_offset >= self.base_offset
            && header.last_offset < self.end_offset
            && position + u64::from(header.size) <= self.size
    }

    /// Returns the bytes `from..to` of the `.log` file.
    pub fn slices(&self, from: u64, to: u64) -> Result<Vec<Bytes>, Blocked> {
        self.cache.slices(from, to).map_err(|missing| self.load(missing, to))
    }

    /// Extends a load so that a single load is enough to read `len` bytes from `position` on, and to find the end of
    /// the last batch. `position` is `None` while the first batch has not been found yet.
    pub fn extend_load(&self, blocked: Blocked, position: Option<u64>, len: u64) -> Blocked {
        let Blocked::Load(ranges) = &blocked else { return blocked };
        let Some(range) = ranges.first().filter(|range| range.file == self.log) else { return blocked };
        let from = position.unwrap_or(range.position);
        let to = from.saturating_add(len).saturating_add(READ_AHEAD).min(self.size);
        self.cache.first_missing(from, to).map_or(blocked, |missing| self.load(missing, to))
    }

    /// Requests the bytes from `missing` to `to` or the next cached byte, but at least [`READ_AHEAD`] bytes if they
    /// exist.
    fn load(&self, missing: u64, to: u64) -> Blocked {
        let end = to.max(missing + READ_AHEAD).min(self.size);
        let end = self.cache.gap_end(missing).map_or(end, |gap_end| gap_end.min(end));
        Blocked::Load(vec![ReadRange { file: self.log.clone(), position: missing, len: end - missing }])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_match_kafkas() {
        let dir = FileName::from("n1/d0/orders-0");
        for kind in FileKind::ALL {
            let file = kind.file(&dir, 1234);
            assert_eq!(FileKind::parse(file.base_name()), Some((1234, kind)));
        }
        assert_eq!(FileKind::Log.file(&dir, 1234).as_str(), "n1/d0/orders-0/00000000000000001234.log");
        assert_eq!(FileKind::parse("09223372036854775807.log"), None);
        for other in ["123.log", "0000000000000000000x.log", "00000000000000000000.log.deleted", "partition.metadata"] {
            assert_eq!(FileKind::parse(other), None, "{other}");
        }
    }
}
