//! The batches of one partition, in order, and their sequence numbers.
//!
//! A batch gets its sequence number when it is first sent, and keeps it for retries, because a batch whose response was
//! lost may already be in the log. A batch stays in the queue until its result is known. With idempotence, a retry
//! waits until all earlier batches have a result.

use std::collections::VecDeque;

use super::batch::{Batch, BatchId, ProducerState};

#[derive(Clone, Debug, Default)]
pub(super) struct PartitionQueue {
    /// Oldest first: batches with a sequence number, then those without. Records are only added to the last one.
    pub batches: VecDeque<Batch>,
    /// The producer id and epoch of the current sequence numbers.
    identity: Option<(i64, i16)>,
    /// The [`Batch::number`] of the next new batch.
    next_number: u64,
    /// The [`ProducerState::base_sequence`] of the next new batch.
    next_sequence: u64,
    /// The sequence number after the last acknowledged record.
    acknowledged: u64,
    /// The largest acknowledged offset.
    last_offset: Option<i64>,
    /// The sequence number after the last batch that timed out without a response. New batches wait until it is known
    /// whether that batch is in the log, because it determines the next sequence number.
    unresolved: Option<u64>,
}

impl PartitionQueue {
    /// The first batch that is not in flight.
    pub fn next_unsent(&self) -> Option<usize> {
        self.batches.iter().position(|batch| !batch.in_flight)
    }

    /// Whether the batch is within a window of `limit` batches that starts at the oldest batch without a result.
    /// Brokers recognize only the last five batches of a producer as retries, and a new leader may acknowledge later
    /// batches while the old leader does not respond.
    pub fn is_within_window(&self, index: usize, limit: u32) -> bool {
        let oldest = self.batches.front().and_then(|batch| batch.number);
        let number = self.batches[index].number.unwrap_or(self.next_number);
        oldest.is_none_or(|oldest| number.saturating_sub(oldest) < u64::from(limit))
    }

    /// Whether an idempotent producer may send this batch now.
    pub fn may_send(&self, index: usize, identity: Option<(i64, i16)>) -> bool {
        match self.batches[index].producer_state {
            Some(_) => index == 0,
            // A new producer id or epoch starts only after all batches of the old one have a result.
            None => self.unresolved.is_none() && !(self.has_sequenced() && self.identity != identity),
        }
    }

    /// Whether a batch with a sequence number has no result yet.
    fn has_sequenced(&self) -> bool {
        self.batches.front().is_some_and(|batch| batch.producer_state.is_some())
    }

    /// Marks a batch as sent, and gives it a sequence number if it has none.
    pub fn mark_sent(&mut self, index: usize, identity: Option<(i64, i16)>) -> &mut Batch {
        if let (None, Some((producer_id, epoch))) = (self.batches[index].producer_state, identity) {
            if self.identity != identity {
                self.reset_sequences(identity);
            }
            let batch = &mut self.batches[index];
            batch.set_producer_state(Some(ProducerState { producer_id, epoch, base_sequence: self.next_sequence }));
            self.next_sequence += batch.records.len() as u64;
        }
        let batch = &mut self.batches[index];
        if batch.number.is_none() {
            batch.number = Some(self.next_number);
            self.next_number += 1;
        }
        batch.in_flight = true;
        batch.was_sequence_reset = false;
        batch.attempts += 1;
        batch
    }

    pub fn find(&self, id: BatchId) -> Option<usize> {
        self.batches.iter().position(|batch| batch.id == id)
    }

    /// Removes a batch that the broker has acknowledged.
    pub fn acknowledge(&mut self, index: usize, base_offset: i64) -> Option<Batch> {
        let batch = self.batches.remove(index)?;
        self.acknowledged = self.acknowledged.max(batch.end().unwrap_or(0));
        if base_offset >= 0 {
            self.last_offset = self.last_offset.max(Some(base_offset + batch.records.len() as i64 - 1));
        }
        Some(batch)
    }

    /// Replaces a batch by the batches that it was split into.
    pub fn replace(&mut self, index: usize, parts: Vec<Batch>) {
        for (offset, part) in parts.into_iter().enumerate() {
            self.batches.insert(index + offset, part);
        }
    }

    /// Whether a batch directly follows the acknowledged ones.
    pub fn is_next(&self, state: ProducerState) -> bool {
        state.base_sequence == self.acknowledged
    }

    /// Whether all acknowledged records have been deleted from the log, so that the broker has lost the producer's
    /// state.
    pub fn is_producer_state_deleted(&self, log_start: i64) -> bool {
        self.last_offset.is_none_or(|last| last < log_start)
    }

    pub fn is_unresolved(&self) -> bool {
        self.unresolved.is_some()
    }

    /// Whether a batch directly follows those that timed out without a response.
    pub fn follows_unresolved(&self, state: ProducerState) -> bool {
        self.unresolved == Some(state.base_sequence)
    }

    /// Records that a sent batch timed out without a response.
    pub fn mark_unresolved(&mut self, batch: &Batch) {
        self.unresolved = self.unresolved.max(batch.end());
    }

    /// Once all batches have a result, decides whether timed-out batches are in the log. Returns true if they may be
    /// missing, so that the next sequence number is unknown.
    pub fn resolve_gap(&mut self) -> bool {
        if self.unresolved.is_none() || self.has_sequenced() {
            return false;
        }
        self.unresolved = None;
        self.next_sequence != self.acknowledged
    }

    /// Restarts the sequence numbers with a new producer id and epoch, also for batches that are already numbered.
    /// Without an `identity`, these batches lose their numbers.
    pub fn reset_sequences(&mut self, identity: Option<(i64, i16)>) {
        self.identity = identity;
        self.next_sequence = 0;
        self.acknowledged = 0;
        self.unresolved = None;
        for batch in self.batches.iter_mut().filter(|batch| batch.producer_state.is_some()) {
            let state = identity.map(|(producer_id, epoch)| ProducerState {
                producer_id,
                epoch,
                base_sequence: self.next_sequence,
            });
            batch.set_producer_state(state);
            self.next_sequence += if state.is_some() { batch.records.len() as u64 } else { 0 };
        }
    }

    /// Restarts the sequence numbers with the next new batch.
    pub fn clear_sequences(&mut self) {
        self.identity = None;
        self.next_sequence = 0;
        self.acknowledged = 0;
        self.unresolved = None;
    }

    /// Lowers the sequence numbers of later batches after a batch has failed permanently, so that there is no gap.
    pub fn close_gap(&mut self, rejected: &Batch) {
        let Some(rejected_state) = rejected.producer_state else { return };
        let count = rejected.records.len() as u64;
        self.next_sequence = self.next_sequence.saturating_sub(count);
        for batch in &mut self.batches {
            if let Some(state) = batch.producer_state.filter(|state| state.base_sequence > rejected_state.base_sequence)
            {
                batch.set_producer_state(Some(ProducerState { base_sequence: state.base_sequence - count, ..state }));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use shore_base::Instant;

    use super::super::batch::QueuedRecord;
    use super::super::{Record, SendId};
    use super::*;

    const ID: Option<(i64, i16)> = Some((7, 0));
    const NEXT_ID: Option<(i64, i16)> = Some((7, 1));

    /// A queue of sent batches with these numbers of records.
    fn sent(counts: &[u64]) -> PartitionQueue {
        let mut queue = PartitionQueue::default();
        for (id, count) in (0..).zip(counts) {
            let record = || QueuedRecord::new(SendId(0), Record::default());
            let mut batch = Batch::new(BatchId(id), Instant::ZERO, record());
            for _ in 1..*count {
                batch.push(record());
            }
            queue.batches.push_back(batch);
            queue.mark_sent(id as usize, ID);
        }
        queue
    }

    fn sequences(queue: &PartitionQueue) -> Vec<(i16, i32)> {
        let states = queue.batches.iter().filter_map(|batch| batch.producer_state);
        states.map(|state| (state.epoch, state.wrapped_sequence())).collect()
    }

    #[test]
    fn later_batches_are_renumbered_after_a_rejected_one() {
        let mut queue = sent(&[2, 3, 4]);
        assert_eq!(sequences(&queue), [(0, 0), (0, 2), (0, 5)]);
        let rejected = queue.batches.remove(1).expect("three batches");
        queue.close_gap(&rejected);
        assert_eq!(sequences(&queue), [(0, 0), (0, 2)]);
        assert!(queue.batches[1].was_sequence_reset && !queue.batches[0].was_sequence_reset);
        queue.batches.push_back(Batch::new(BatchId(9), Instant::ZERO, QueuedRecord::new(SendId(0), Record::default())));
        queue.mark_sent(2, ID);
        assert_eq!(sequences(&queue), [(0, 0), (0, 2), (0, 6)]);
    }

    #[test]
    fn later_batches_show_whether_a_timed_out_batch_is_in_the_log() {
        for is_second_acknowledged in [true, false] {
            let mut queue = sent(&[2, 3]);
            let first = queue.batches.pop_front().expect("two batches");
            queue.mark_unresolved(&first);
            assert!(!queue.resolve_gap(), "a batch is in flight");
            assert!(!queue.may_send_new(), "the next sequence number is unknown");
            if is_second_acknowledged {
                queue.acknowledge(0, 10);
            } else {
                let second = queue.batches.pop_front().expect("another batch");
                queue.mark_unresolved(&second);
            }
            assert_eq!(queue.resolve_gap(), !is_second_acknowledged);
            assert!(queue.may_send_new());
        }
    }

    #[test]
    fn a_batch_without_a_response_blocks_those_after_the_next_four() {
        let mut queue = sent(&[1, 1, 1, 1, 1]);
        for _ in 1..5 {
            queue.acknowledge(1, 0);
        }
        queue.batches.push_back(Batch::new(BatchId(9), Instant::ZERO, QueuedRecord::new(SendId(0), Record::default())));
        assert!(queue.is_within_window(0, 5) && !queue.is_within_window(1, 5));
        queue.acknowledge(0, 0);
        assert!(queue.is_within_window(0, 5));
    }

    #[test]
    fn a_new_epoch_starts_when_all_batches_of_the_old_one_have_a_result() {
        let mut queue = sent(&[1, 1]);
        queue.batches.push_back(Batch::new(BatchId(9), Instant::ZERO, QueuedRecord::new(SendId(0), Record::default())));
        assert!(queue.may_send(2, ID));
        assert!(!queue.may_send(2, NEXT_ID));
        queue.reset_sequences(NEXT_ID);
        assert_eq!(sequences(&queue), [(1, 0), (1, 1)]);
        assert!(queue.may_send(2, NEXT_ID), "the queue has switched to the new epoch");
    }

    impl PartitionQueue {
        fn may_send_new(&mut self) -> bool {
            self.batches.push_back(Batch::new(
                BatchId(9),
                Instant::ZERO,
                QueuedRecord::new(SendId(0), Record::default()),
            ));
            let may = self.may_send(self.batches.len() - 1, ID);
            self.batches.pop_back();
            may
        }
    }
}
