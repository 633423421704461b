//! The offset index and the time index of a segment, in Kafka's file formats.
//!
//! Both indexes are sparse: a lookup returns the position at which a search begins. They are also optional, because a
//! search can begin at the start of the segment.

use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};

/// An entry of an index.
pub(crate) trait Entry: Copy {
    /// The encoded size in bytes.
    const LEN: usize;
    fn encode(self, out: &mut BytesMut);
    fn decode(bytes: &[u8]) -> Self;
    /// Whether `next` may follow this entry.
    fn precedes(self, next: Self) -> bool;
}

/// The batch at `position` ends with offset `relative_offset`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetEntry {
    pub relative_offset: u32,
    pub position: u32,
}

impl Entry for OffsetEntry {
    const LEN: usize = 8;

    fn encode(self, out: &mut BytesMut) {
        out.put_u32(self.relative_offset);
        out.put_u32(self.position);
    }

    fn decode(bytes: &[u8]) -> Self {
        Self { relative_offset: be_u32(bytes), position: be_u32(&bytes[4..]) }
    }

    fn precedes(self, next: Self) -> bool {
        self.relative_offset < next.relative_offset && self.position < next.position
    }
}

/// No record up to offset `relative_offset` has a timestamp above `timestamp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimeEntry {
    pub timestamp: i64,
    pub relative_offset: u32,
}

impl Entry for TimeEntry {
    const LEN: usize = 12;

    fn encode(self, out: &mut BytesMut) {
        out.put_i64(self.timestamp);
        out.put_u32(self.relative_offset);
    }

    fn decode(bytes: &[u8]) -> Self {
        let timestamp = i64::from_be_bytes(bytes[..8].try_into().expect("eight bytes"));
        Self { timestamp, relative_offset: be_u32(&bytes[8..]) }
    }

    fn precedes(self, next: Self) -> bool {
        self.timestamp < next.timestamp && self.relative_offset <= next.relative_offset
    }
}

/// The entries of an index. Clones share all blocks but the last one.
#[derive(Clone, Debug)]
pub(crate) struct Index<T> {
    full_blocks: Vec<Arc<[T]>>,
    tail: Vec<T>,
}

/// The number of entries per block.
const BLOCK_ENTRIES: usize = 512;

impl<T> Default for Index<T> {
    fn default() -> Self {
        Self { full_blocks: Vec::new(), tail: Vec::new() }
    }
}

impl<T: Entry> Index<T> {
    pub fn len(&self) -> usize {
        self.full_blocks.len() * BLOCK_ENTRIES + self.tail.len()
    }

    /// The size of the index file in bytes.
    pub fn file_len(&self) -> u64 {
        (self.len() * T::LEN) as u64
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub fn push(&mut self, entry: T) {
        self.tail.push(entry);
        if self.tail.len() == BLOCK_ENTRIES {
            self.full_blocks.push(Arc::from(std::mem::take(&mut self.tail)));
        }
    }

    pub fn get(&self, index: usize) -> Option<T> {
        match self.full_blocks.get(index / BLOCK_ENTRIES) {
            Some(block) => block.get(index % BLOCK_ENTRIES).copied(),
            None => self.tail.get(index - self.full_blocks.len() * BLOCK_ENTRIES).copied(),
        }
    }

    pub fn last(&self) -> Option<T> {
        self.get(self.len().checked_sub(1)?)
    }

    pub fn truncate(&mut self, len: usize) {
        if len >= self.len() {
            return;
        }
        if len / BLOCK_ENTRIES < self.full_blocks.len() {
            self.tail = self.full_blocks[len / BLOCK_ENTRIES].to_vec();
            self.full_blocks.truncate(len / BLOCK_ENTRIES);
        }
        self.tail.truncate(len % BLOCK_ENTRIES);
    }

    /// Returns the last entry for which `predicate` is true. The entries for which it is true must be a prefix of the
    /// index.
    pub fn last_matching(&self, predicate: impl Fn(&T) -> bool) -> Option<T> {
        self.get(self.count_matching(predicate).checked_sub(1)?)
    }

    /// Counts the entries for which `predicate` is true. They must be a prefix of the index.
    pub fn count_matching(&self, predicate: impl Fn(&T) -> bool) -> usize {
        let blocks = self.full_blocks.partition_point(|block| block.last().is_some_and(&predicate));
        let rest = self.full_blocks.get(blocks).map_or(&self.tail[..], |block| &block[..]);
        blocks * BLOCK_ENTRIES + rest.partition_point(&predicate)
    }

    /// Encodes the entries starting at index `from`.
    pub fn encode_from(&self, from: usize) -> Bytes {
        let mut out = BytesMut::with_capacity(self.len().saturating_sub(from) * T::LEN);
        for entry in (from..self.len()).filter_map(|index| self.get(index)) {
            entry.encode(&mut out);
        }
        out.freeze()
    }

    /// Returns `None` if the file is damaged.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        if !bytes.len().is_multiple_of(T::LEN) {
            return None;
        }
        let mut index = Self::default();
        let mut last: Option<T> = None;
        for entry in bytes.chunks_exact(T::LEN).map(T::decode) {
            if last.is_some_and(|last| !last.precedes(entry)) {
                return None;
            }
            last = Some(entry);
            index.push(entry);
        }
        Some(index)
    }
}

fn be_u32(bytes: &[u8]) -> u32 {
    u32::from_be_bytes(bytes[..4].try_into().expect("four bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(len: u32) -> Index<OffsetEntry> {
        let mut index = Index::default();
        for n in 0..len {
            index.push(OffsetEntry { relative_offset: n * 10 + 9, position: n * 5000 });
        }
        index
    }

    #[test]
    fn lookups_find_the_last_entry_at_or_before_an_offset() {
        for len in [
            0,
            1,
            2,
            BLOCK_ENTRIES as u32 - 1,
            BLOCK_ENTRIES as u32,
            BLOCK_ENTRIES as u32 + 1,
            3 * BLOCK_ENTRIES as u32 + 7,
        ] {
            let index = filled(len);
            assert_eq!(index.len(), len as usize);
            for target in (0..len * 10 + 20).step_by(7) {
                let expected = (target + 1).checked_div(10).unwrap().min(len).checked_sub(1).map(|n| n * 5000);
                let found = index.last_matching(|entry| entry.relative_offset <= target).map(|entry| entry.position);
                assert_eq!(found, expected, "{target} of {len}");
            }
        }
    }

    #[test]
    fn truncation_keeps_the_first_entries() {
        let len = 2 * BLOCK_ENTRIES as u32 + 3;
        for kept in [
            0,
            1,
            BLOCK_ENTRIES - 1,
            BLOCK_ENTRIES,
            BLOCK_ENTRIES + 1,
            2 * BLOCK_ENTRIES,
            len as usize,
            len as usize + 5,
        ] {
            let mut index = filled(len);
            index.truncate(kept);
            assert_eq!(index.len(), kept.min(len as usize));
            assert_eq!(index.encode_from(0), filled(index.len() as u32).encode_from(0));
            let decoded = Index::<OffsetEntry>::decode(&index.encode_from(0)).expect("an index");
            assert_eq!(decoded.last(), index.last());
        }
    }

    #[test]
    fn damaged_files_are_rejected() {
        let good = filled(3).encode_from(0);
        assert!(Index::<OffsetEntry>::decode(&good[..good.len() - 1]).is_none());
        let mut unsorted = good.to_vec();
        unsorted[8..16].fill(0);
        assert!(Index::<OffsetEntry>::decode(&unsorted).is_none());
    }
}
