//! A tape: a part of a partition's log, record by record.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_ledger::{Handling, Outcome, RecordId};

use super::share_group::ShareRow;
use super::{BatchState, RecordText};

/// Which part of a partition's log a tape shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TapeQuery {
    pub topic: Rc<str>,
    pub partition: i32,
    /// The first offset. `None` follows the end of the log.
    pub from: Option<i64>,
    /// The number of cells that fit.
    pub cells: usize,
    /// The offset of a record that stays on the tape when newer ones would push it off.
    pub sticky: Option<i64>,
    /// The offset whose lookup is explained.
    pub lookup: Option<i64>,
}

/// The cells of a tape, and what the overview below it needs to know about the whole log.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordTape {
    pub topic: Rc<str>,
    pub partition: i32,
    /// Oldest first.
    pub cells: Vec<TapeCell>,
    /// The base offset of each segment.
    pub segments: Vec<i64>,
    /// The half-open offset ranges that compaction has retained. Nearby ranges are merged.
    pub kept: Vec<(i64, i64)>,
    /// The number of records that compaction has retained.
    pub kept_records: i64,
    /// The steps by which a fetch finds the offset of [`TapeQuery::lookup`], each with its title.
    pub lookup: Vec<(String, String)>,
    pub share_rows: Vec<ShareRow>,
}

impl RecordTape {
    /// The half-open range of offsets that the tape shows.
    pub fn offsets(&self) -> Option<(i64, i64)> {
        let mut ranges = self.cells.iter().map(TapeCell::offsets).filter(|(from, to)| from < to);
        let first = ranges.next()?;
        Some((first.0, ranges.next_back().unwrap_or(first).1))
    }

    /// The number of cells before the one that a consumer at this offset reads next. `None` if it is not on the tape.
    pub fn index_of(&self, offset: i64) -> Option<usize> {
        let (first, end) = self.offsets().unwrap_or((offset, offset));
        let is_ahead = |cell: &TapeCell| matches!(cell.offsets(), (from, to) if from < to && offset < to);
        (first..=end).contains(&offset).then(|| self.cells.iter().position(is_ahead).unwrap_or(self.cells.len()))
    }
}

/// One box on a tape.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TapeCell {
    Record(TapeRecord),
    /// Compaction has removed the offsets from `first` to `last`.
    Gap {
        first: i64,
        last: i64,
    },
    /// The offsets from `first` to `last` are left out, to make room for a sticky record.
    Skipped {
        first: i64,
        last: i64,
    },
    /// A record that a former leader had, and the current leader lacks.
    Lost {
        id: RecordId,
        offset: i64,
        text: RecordText,
        outcome: Outcome,
    },
    /// More lost records, which are left out.
    Break {
        first: i64,
        last: i64,
        count: usize,
    },
}

impl TapeCell {
    /// The half-open range of the leader's offsets that the cell shows. Empty for lost records.
    pub fn offsets(&self) -> (i64, i64) {
        match self {
            Self::Record(record) => (record.offset, record.offset + 1),
            Self::Gap { first, last } | Self::Skipped { first, last } => (*first, last + 1),
            Self::Lost { offset, .. } | Self::Break { first: offset, .. } => (*offset, *offset),
        }
    }
}

/// A record in the leader's log. It may be above the high watermark.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TapeRecord {
    pub offset: i64,
    /// The base offset of the record's batch.
    pub batch_offset: i64,
    pub text: RecordText,
    pub state: BatchState,
    /// The offset of the original, if a retry has appended this record again.
    pub duplicate_of: Option<i64>,
    /// The broker has recognized a retry of this record, and has not stored it again.
    pub is_deduplicated: bool,
    /// What consumers have done with the record, according to the ledger.
    pub handling: Option<Handling>,
}
