//! The transaction index of a segment (`.txnindex`): the aborted transactions whose marker is in the segment, in the
//! order of the markers. `read_committed` consumers need it to skip the records of these transactions.

use bytes::{BufMut, BytesMut};

use crate::index::{Entry, Index};
use crate::log::Log;

/// An aborted transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AbortedTransaction {
    /// Consumers with `read_committed` skip this producer's batches between the two offsets.
    pub producer_id: i64,
    /// The offset of the transaction's first record in this partition.
    pub first_offset: i64,
    /// The offset of the abort marker.
    pub last_offset: i64,
    /// The last stable offset after the marker. All transactions that began before it have ended.
    pub last_stable_offset: i64,
}

const VERSION: i16 = 0;

impl Entry for AbortedTransaction {
    const LEN: usize = 34;

    fn encode(self, out: &mut BytesMut) {
        out.put_i16(VERSION);
        for field in [self.producer_id, self.first_offset, self.last_offset, self.last_stable_offset] {
            out.put_i64(field);
        }
    }

    fn decode(bytes: &[u8]) -> Self {
        let field = |at: usize| i64::from_be_bytes(bytes[at..at + 8].try_into().expect("eight bytes"));
        Self { producer_id: field(2), first_offset: field(10), last_offset: field(18), last_stable_offset: field(26) }
    }

    fn precedes(self, next: Self) -> bool {
        self.last_offset < next.last_offset
    }
}

pub(crate) type TxnIndex = Index<AbortedTransaction>;

/// Decodes the index of a segment with the offsets `from..to`. Returns `None` if the file is damaged.
pub(crate) fn decode(bytes: &[u8], from: i64, to: i64) -> Option<TxnIndex> {
    let has_known_version = |entry: &[u8]| entry.starts_with(&VERSION.to_be_bytes());
    if !bytes.chunks(AbortedTransaction::LEN).all(has_known_version) {
        return None;
    }
    let index = TxnIndex::decode(bytes)?;
    let is_valid = |entry: AbortedTransaction| {
        (from..to).contains(&entry.last_offset)
            && (0..entry.last_offset).contains(&entry.first_offset)
            && entry.producer_id >= 0
            && entry.last_stable_offset >= 0
    };
    (0..index.len()).filter_map(|entry_index| index.get(entry_index)).all(is_valid).then_some(index)
}

impl Log {
    /// Returns the aborted transactions that may have records in `from..next_offset`, in the order of their markers. As
    /// in Kafka, the result may include transactions that begin soon after `next_offset`, because the end of the range
    /// is looked up in the sparse offset index. The range must contain at least one batch.
    pub fn aborted_transactions(&self, from: i64, next_offset: i64) -> Vec<AbortedTransaction> {
        self.aborted_between(from, self.index_bound(self.segment_at((next_offset - 1).max(from)), next_offset))
    }

    /// Returns the aborted transactions that may have records in `from..upper`.
    pub(crate) fn aborted_between(&self, from: i64, upper: i64) -> Vec<AbortedTransaction> {
        let mut found = Vec::new();
        for segment in &self.segments[self.segment_at(from)..] {
            let index = &segment.aborted;
            let first = index.count_matching(|entry| entry.last_offset < from);
            for entry in (first..index.len()).filter_map(|entry_index| index.get(entry_index)) {
                if entry.first_offset < upper {
                    found.push(entry);
                }
                if entry.last_stable_offset >= upper {
                    return found;
                }
            }
        }
        found
    }

    /// The first indexed offset of a segment at or after `offset`, or the end of the segment.
    fn index_bound(&self, segment: usize, offset: i64) -> i64 {
        let base = self.segments[segment].base_offset;
        let indexed = self.segments[segment].indexes(&self.dir).ok().and_then(|(offsets, _)| {
            offsets.get(offsets.count_matching(|entry| base + i64::from(entry.relative_offset) < offset))
        });
        match indexed {
            Some(entry) => base + i64::from(entry.relative_offset),
            None => self.segments.get(segment + 1).map_or(self.end_offset, |next| next.base_offset),
        }
    }
}
