//! Tracks the transactions while compaction reads a log from start to end. Records of aborted transactions are deleted.
//! A marker can be deleted once no records of its transaction are left.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::SmallSort;

use crate::producers::EndMarker;
use crate::txn_index::AbortedTransaction;

#[derive(Clone, Debug)]
pub(crate) struct CleanedTransactions {
    /// Sorted by first offset.
    aborted: Vec<AbortedTransaction>,
    /// The number of aborted transactions that have begun.
    begun_count: usize,
    /// The aborted transactions whose marker was not read yet, by producer id, and whether they have records.
    ongoing_aborted: BTreeMap<i64, (AbortedTransaction, bool)>,
    /// The producer ids of committed transactions whose marker was not read yet.
    ongoing_committed: BTreeSet<i64>,
}

/// The kinds of control batches that compaction distinguishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ControlBatch {
    Marker(EndMarker),
    /// An earlier compaction has deleted the marker and kept the header.
    Empty,
    Other,
}

impl CleanedTransactions {
    pub fn new(mut aborted: Vec<AbortedTransaction>) -> Self {
        aborted.small_sort_by_key(|transaction| transaction.first_offset);
        Self { aborted, begun_count: 0, ongoing_aborted: BTreeMap::new(), ongoing_committed: BTreeSet::new() }
    }

    /// Begins the aborted transactions whose first offset is at most `offset`.
    fn begin_up_to(&mut self, offset: i64) {
        while let Some(next) = self.aborted.get(self.begun_count).filter(|next| next.first_offset <= offset) {
            self.ongoing_aborted.entry(next.producer_id).or_insert((*next, false));
            self.begun_count += 1;
        }
    }

    /// Processes a batch of records. Returns whether its transaction was aborted.
    pub fn add_data_batch(&mut self, last_offset: i64, producer_id: i64, is_transactional: bool) -> bool {
        self.begin_up_to(last_offset);
        if !is_transactional {
            return false;
        }
        match self.ongoing_aborted.get_mut(&producer_id) {
            Some((_, has_records)) => {
                *has_records = true;
                true
            }
            None => {
                self.ongoing_committed.insert(producer_id);
                false
            }
        }
    }

    /// Processes a control batch. Returns whether its transaction has no records left, and the aborted transaction that
    /// must stay in the transaction index.
    pub fn add_control_batch(
        &mut self,
        last_offset: i64,
        producer_id: i64,
        control: ControlBatch,
    ) -> (bool, Option<AbortedTransaction>) {
        self.begin_up_to(last_offset);
        match control {
            ControlBatch::Empty => (true, None),
            ControlBatch::Other => (false, None),
            ControlBatch::Marker(marker) if marker.commit => (!self.ongoing_committed.remove(&producer_id), None),
            ControlBatch::Marker(_) => match self.ongoing_aborted.remove(&producer_id) {
                Some((transaction, true)) => (false, Some(transaction)),
                _ => (true, None),
            },
        }
    }
}
