//! Finds out whether the transaction of each batch is open, committed or aborted.

use std::collections::BTreeMap;

use shore_broker::view::LogView;
use shore_log::BatchHeader;
use shore_wire::batch::{BatchView, ControlKind};

use crate::message::{Batch, BatchState, KeyHues};

/// A marker is a single small record.
const MAX_MARKER_BYTES: usize = 1_024;

/// Builds a batch from its header. A transactional batch is `Open` until [`resolve`] finds its marker.
pub fn batch(header: &BatchHeader, log: &LogView) -> Batch {
    let is_abort = || log.aborted.iter().any(|aborted| aborted.last_offset == header.base_offset);
    Batch {
        base_offset: header.base_offset,
        last_offset: header.last_offset,
        records: header.count.max(0) as u32,
        bytes: header.size,
        producer_id: header.producer_id,
        hues: KeyHues::default(),
        state: match (header.is_transactional(), header.is_control()) {
            (true, true) if is_abort() => BatchState::AbortMarker,
            (true, true) => BatchState::CommitMarker,
            (true, false) => BatchState::Open,
            (false, _) => BatchState::Plain,
        },
    }
}

/// Like [`batch`], for a batch that was read from the store.
pub fn stored_batch(view: &BatchView<'_>) -> Batch {
    let is_commit = || {
        let records = view.records(MAX_MARKER_BYTES).ok();
        let kind = records.and_then(|records| ControlKind::of(&records.iter().next()?.ok()?));
        kind == Some(ControlKind::Commit)
    };
    Batch {
        base_offset: view.base_offset(),
        last_offset: view.last_offset(),
        records: view.count().max(0) as u32,
        bytes: view.size() as u32,
        producer_id: view.producer_id(),
        hues: KeyHues::default(),
        state: match (view.is_transactional(), view.is_control()) {
            (true, true) if is_commit() => BatchState::CommitMarker,
            (true, true) => BatchState::AbortMarker,
            (true, false) => BatchState::Open,
            (false, _) => BatchState::Plain,
        },
    }
}

/// Sets the state of transactional batches from the markers after them. `open` contains the first offset of each open
/// transaction, by producer.
pub fn resolve(batches: &mut [Batch], open: &BTreeMap<i64, i64>) {
    let mut markers: BTreeMap<i64, BatchState> = BTreeMap::new();
    for batch in batches.iter_mut().rev() {
        match batch.state {
            BatchState::CommitMarker => {
                markers.insert(batch.producer_id, BatchState::Committed);
            }
            BatchState::AbortMarker => {
                markers.insert(batch.producer_id, BatchState::Aborted);
            }
            BatchState::Open | BatchState::Committed | BatchState::Aborted => {
                let is_open = open.get(&batch.producer_id).is_some_and(|first| batch.base_offset >= *first);
                // Compaction may have removed the marker. It removes aborted records earlier, so the rest is committed.
                let outcome = markers.get(&batch.producer_id).copied().unwrap_or(BatchState::Committed);
                batch.state = if is_open { BatchState::Open } else { outcome };
            }
            BatchState::Plain => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch_at(base_offset: i64, producer_id: i64, state: BatchState) -> Batch {
        Batch { base_offset, last_offset: base_offset, records: 1, bytes: 70, producer_id, state, ..Batch::default() }
    }

    #[test]
    fn a_marker_sets_the_state_of_earlier_batches_of_its_producer() {
        use BatchState::*;
        let mut batches = [
            batch_at(0, 7, Open),
            batch_at(1, -1, Plain),
            batch_at(2, 8, Open),
            batch_at(3, 7, AbortMarker),
            batch_at(4, 8, CommitMarker),
            batch_at(5, 7, Open),
            batch_at(6, 9, Open),
        ];
        resolve(&mut batches, &BTreeMap::from([(7, 5)]));
        let states = batches.map(|batch| batch.state);
        assert_eq!(states, [Aborted, Plain, Committed, AbortMarker, CommitMarker, Open, Committed]);
    }
}
