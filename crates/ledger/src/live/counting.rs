//! Finds the offsets without a record, and the aborted records, so that counts and lags are exact. Markers are counted
//! when they are appended. Older logs and compacted ones are read in steps, because they can have gigabytes.

use std::ops::{ControlFlow, Range};

use shore_base::NodeId;
use shore_engine::Engine;
use shore_log::Log;
use shore_wire::batch::{BatchView, ControlKind};
use shore_wire::compress::MAX_DECOMPRESSED;

use crate::partitions::visit_record_offsets;
use crate::{Ledger, OffsetSet, PartitionLedger, PartitionName};

/// With more ranges in a partition, the oldest ones count as records.
const MAX_RANGES: usize = 250_000;

impl Ledger {
    /// Whether counts and lags are still too high, because [`Self::count_records`] has logs to read.
    pub fn is_counting(&self) -> bool {
        let mut partitions = self.topics.values().flat_map(|topic| topic.partitions.values());
        partitions.any(|partition| partition.uncounted.as_ref().is_some_and(|offsets| !offsets.is_empty()))
    }

    /// Reads about this many bytes of the logs that a live ledger has not counted yet.
    pub fn count_records(&mut self, engine: &Engine, mut max_bytes: usize) {
        for (&index, partition) in self.topics.values_mut().flat_map(|topic| &mut topic.partitions) {
            let has_work = max_bytes > 0 && partition.uncounted.as_ref().is_some_and(|offsets| !offsets.is_empty());
            if let Some((leader, log)) = partition.leader_log(engine, index).filter(|_| has_work) {
                partition.count_records(engine, leader, log, &mut max_bytes);
            }
        }
    }

    pub(super) fn add_to_transaction(&mut self, name: PartitionName, producer_id: i64, offsets: Range<i64>) {
        if let Some(partition) = self.partition_mut(name) {
            let open = partition.transactions.entry(producer_id).or_default();
            open.insert(offsets);
            open.limit_ranges(MAX_RANGES);
        }
    }

    /// Returns the records of the transaction that a marker ends, and whether it commits them.
    pub(super) fn count_marker(
        &mut self,
        engine: &Engine,
        node: NodeId,
        name: PartitionName,
        offset: i64,
    ) -> Option<(OffsetSet, bool)> {
        let partition = self.partition_mut(name)?;
        let (_, log) = partition.leader_log(engine, name.1).filter(|(leader, _)| *leader == node)?;
        let bytes = engine.node(node)?.batch_at(partition.topic_id, name.1, offset)?;
        let marker = BatchView::parse(&bytes).ok().filter(BatchView::is_control)?;
        let records = marker.records(MAX_DECOMPRESSED).ok()?;
        let is_committed = ControlKind::of(&records.iter().next()?.ok()?) == Some(ControlKind::Commit);
        partition.gaps.insert(offset..offset + 1);
        let offsets = partition.transactions.remove(&marker.producer_id()).unwrap_or_default();
        if !is_committed {
            for range in offsets.within(0..offset) {
                partition.aborted.insert(range);
            }
            // The transaction can be older than the ledger.
            let aborted = log.aborted_transactions(offset, offset + 1);
            let first = aborted.iter().find(|it| it.last_offset == offset).map_or(offset, |it| it.first_offset);
            if first < offset && !offsets.contains(first) {
                partition.uncounted = Some(log.start_offset()..log.end_offset());
            }
        }
        partition.limit_ranges();
        Some((offsets, is_committed))
    }
}

impl PartitionLedger {
    fn count_records(&mut self, engine: &Engine, leader: NodeId, log: &Log, max_bytes: &mut usize) {
        let Some(uncounted) = self.uncounted.clone() else { return };
        let offsets = uncounted.start.max(log.start_offset())..uncounted.end.min(log.end_offset());
        let mut next = offsets.start;
        let mut is_interrupted = false;
        let is_readable = engine.read_batches(leader, log, offsets.clone(), |batch| {
            self.count_batch(log, batch, next);
            next = batch.next_offset();
            *max_bytes = max_bytes.saturating_sub(batch.size());
            is_interrupted = *max_bytes == 0;
            if is_interrupted { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        if is_readable && !is_interrupted {
            // Compaction has removed the last records.
            self.gaps.insert(next..offsets.end);
            self.aborted.remove(next..offsets.end);
        }
        self.uncounted = Some(if is_interrupted { next..offsets.end } else { 0..0 });
        self.limit_ranges();
    }

    /// Counts the offsets from `from` to the end of a batch.
    fn count_batch(&mut self, log: &Log, batch: &BatchView<'_>, from: i64) {
        let is_aborted = batch.is_transactional() && {
            let aborted = log.aborted_transactions(batch.base_offset(), batch.next_offset());
            let mut own = aborted.iter().filter(|it| it.producer_id == batch.producer_id());
            own.any(|it| (it.first_offset..it.last_offset).contains(&batch.base_offset()))
        };
        self.gaps.remove(from..batch.next_offset());
        self.aborted.remove(from..batch.next_offset());
        let mut next = from;
        visit_record_offsets(batch, &mut |records| {
            self.gaps.insert(next..records.start);
            if is_aborted {
                self.aborted.insert(records.start.max(from)..records.end);
            }
            next = next.max(records.end);
        });
        self.gaps.insert(next..batch.next_offset());
    }

    fn limit_ranges(&mut self) {
        self.gaps.limit_ranges(MAX_RANGES);
        self.aborted.limit_ranges(MAX_RANGES);
    }
}
