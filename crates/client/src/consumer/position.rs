//! The position of a consumer in one partition, and the fetched records.

use std::collections::VecDeque;

use shore_base::Instant;
use shore_wire::messages::Uuid;

use super::ConsumedRecord;

/// NeedsCommitted -> Fetching, or NeedsCommitted -> NeedsReset -> Fetching. A seek leads from any state to Fetching. An
/// offset that no longer exists leads from Fetching to NeedsReset.
#[derive(Clone, Debug)]
pub(super) enum Position {
    /// The committed offset has to be fetched.
    NeedsCommitted,
    /// The first or last offset of the partition has to be fetched.
    NeedsReset { in_flight: bool, not_before: Instant },
    /// There is no offset, and the owner has to seek.
    Undefined,
    Fetching {
        /// The offset of the next record to fetch.
        fetch: i64,
        /// The offset of the next record for the owner.
        next: i64,
        not_before: Instant,
    },
}

/// A partition that the consumer reads.
#[derive(Clone, Debug)]
pub(super) struct PartitionState {
    pub state: Position,
    /// The topic that the offsets belong to. Zero until the metadata has it.
    pub topic_id: Uuid,
    pub paused: bool,
    /// Fetched records that the owner has not received yet.
    pub buffer: VecDeque<ConsumedRecord>,
    /// The end of the readable records at the last fetch: the high watermark, or the last stable offset with
    /// `read_committed`.
    pub end: Option<i64>,
    pub high_watermark: Option<i64>,
    pub committed: Option<i64>,
    /// How many responses in a row had records for which there was no memory.
    pub skipped_responses: u32,
    pub read_replica: Option<ReadReplica>,
}

/// The follower to which the leader has sent this consumer (KIP-392).
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadReplica {
    pub node: i32,
    /// A new leader chooses again.
    pub leader_epoch: i32,
    /// The follower does not know whether it is still in sync, so the consumer asks the leader from time to time.
    pub expires_at: Instant,
}

impl PartitionState {
    pub fn new(state: Position, topic_id: Uuid) -> Self {
        Self {
            state,
            topic_id,
            paused: false,
            buffer: VecDeque::new(),
            end: None,
            high_watermark: None,
            committed: None,
            skipped_responses: 0,
            read_replica: None,
        }
    }

    pub fn seek_to(&mut self, offset: i64) {
        self.buffer.clear();
        self.state = Position::Fetching { fetch: offset, next: offset, not_before: Instant::ZERO };
    }

    /// Drops the fetched records and goes back to the committed offset.
    pub fn rewind(&mut self) {
        self.buffer.clear();
        self.state = Position::NeedsCommitted;
    }

    pub fn position(&self) -> Option<i64> {
        match self.state {
            Position::Fetching { next, .. } => Some(next),
            _ => None,
        }
    }

    pub fn has_records(&self) -> bool {
        !self.paused && !self.buffer.is_empty()
    }

    /// Removes records from the buffer and moves the position past them.
    pub fn take(&mut self, count: usize) -> Vec<ConsumedRecord> {
        let count = count.min(self.buffer.len());
        let records: Vec<ConsumedRecord> = self.buffer.drain(..count).collect();
        if let Position::Fetching { fetch, next, .. } = &mut self.state {
            match records.last() {
                _ if self.buffer.is_empty() => *next = *fetch,
                Some(last) => *next = last.offset + 1,
                None => {}
            }
        }
        records
    }
}
