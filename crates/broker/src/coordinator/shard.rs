//! One partition of a coordinator's topic: its state, and its writes in flight.

use std::collections::VecDeque;

use shore_wire::error::ErrorCode;

use super::effects::{Effects, Marker, Output, Producer, Records};
use super::state_machine::{Origin, StateMachine};
use crate::coordinator_topic::CoordinatorTopic;
use crate::replica::WriteId;

#[derive(Clone)]
pub struct Shard<M: StateMachine> {
    pub partition: i32,
    /// The leader epoch in which the partition was loaded.
    pub epoch: i32,
    pub is_loading: bool,
    pub state: M,
    /// Oldest first.
    writes: VecDeque<WriteInFlight<M>>,
}

#[derive(Clone)]
struct WriteInFlight<M: StateMachine> {
    id: WriteId,
    follow_ups: Vec<M::FollowUp>,
}

impl<M: StateMachine> Shard<M> {
    pub(super) fn new(partition: i32, epoch: i32) -> Self {
        Self { partition, epoch, is_loading: true, state: M::default(), writes: VecDeque::new() }
    }

    /// Applies records and appends them to the log. The follow-up runs when the write succeeds or fails. Without
    /// records, it runs after the writes in flight. With a `producer`, the records are part of its transaction.
    pub fn write(
        &mut self,
        fx: &mut Effects<M>,
        records: Vec<M::Record>,
        producer: Option<Producer>,
        follow_up: M::FollowUp,
    ) {
        debug_assert!(
            producer.is_none() || M::TOPIC.name == CoordinatorTopic::GROUPS.name,
            "k27_write_txn_markers.rs must pass the markers of transactions to this coordinator too"
        );
        if records.is_empty() {
            return self.after_writes(fx, follow_up);
        }
        let Some(encoded) = encode::<M>(&records) else {
            return M::follow_up(self, fx, follow_up, Err(ErrorCode::UnknownServerError));
        };
        let write = self.begin_write(fx, follow_up);
        let origin = Origin { write: Some(write), producer_id: producer.map(|producer| producer.id) };
        for record in records {
            M::apply(self, fx, record, origin);
        }
        fx.outputs.push_back(Output::Append { records: encoded, write, producer });
    }

    /// Ends a transaction and appends its marker to the log.
    pub fn write_marker(&mut self, fx: &mut Effects<M>, marker: Marker, follow_up: M::FollowUp) {
        let write = self.begin_write(fx, follow_up);
        self.state.apply_marker(marker.producer_id, marker.commit, Some(write));
        fx.outputs.push_back(Output::AppendMarker { marker, write });
    }

    /// Runs `follow_up` when all writes in flight are finished, or at once if there are none.
    pub fn after_writes(&mut self, fx: &mut Effects<M>, follow_up: M::FollowUp) {
        match self.writes.back_mut() {
            Some(write) => write.follow_ups.push(follow_up),
            None => M::follow_up(self, fx, follow_up, Ok(())),
        }
    }

    fn begin_write(&mut self, fx: &mut Effects<M>, follow_up: M::FollowUp) -> WriteId {
        let id = fx.new_write_id(self.partition);
        self.writes.push_back(WriteInFlight { id, follow_ups: vec![follow_up] });
        id
    }

    pub(super) fn commit_writes(&mut self, fx: &mut Effects<M>, last: WriteId) {
        while let Some(write) = self.writes.pop_front_if(|write| write.id <= last) {
            self.state.commit(write.id);
            for follow_up in write.follow_ups {
                M::follow_up(self, fx, follow_up, Ok(()));
            }
        }
    }

    pub(super) fn roll_back_writes(&mut self, fx: &mut Effects<M>, first: WriteId, error: ErrorCode) {
        let failed = self.writes.split_off(self.writes.partition_point(|write| write.id < first));
        for write in failed.iter().rev() {
            self.state.prepare_rollback(fx, write.id, error);
            self.state.roll_back(write.id);
        }
        // Records that are rolled back must not reach the log afterwards.
        fx.outputs.retain(|output| match output {
            Output::Append { write, .. } | Output::AppendMarker { write, .. } => {
                write.partition != self.partition || *write < first
            }
            _ => true,
        });
        self.fail_writes(fx, failed, error);
    }

    pub(super) fn unload(mut self, fx: &mut Effects<M>) {
        std::mem::take(&mut self.state).unload(fx, self.partition);
        let writes = std::mem::take(&mut self.writes);
        self.fail_writes(fx, writes, ErrorCode::NotLeaderOrFollower);
    }

    fn fail_writes(&mut self, fx: &mut Effects<M>, writes: VecDeque<WriteInFlight<M>>, error: ErrorCode) {
        for follow_up in writes.into_iter().flat_map(|write| write.follow_ups) {
            M::follow_up(self, fx, follow_up, Err(error));
        }
    }
}

/// Encodes the records of a batch, unless a string is too long or the keys exceed any sensible `max.message.bytes`.
/// Each key can repeat a group id, so the records can be a thousand times as large as their request.
fn encode<M: StateMachine>(records: &[M::Record]) -> Option<Records> {
    const MAX_KEY_BYTES: usize = 16 << 20;
    let mut key_bytes = 0;
    let encode = |record: &M::Record| {
        let (key, value) = M::encode_record(record).ok()?;
        key_bytes += key.len();
        (key_bytes <= MAX_KEY_BYTES).then_some((key, value))
    };
    records.iter().map(encode).collect()
}

/// Splits records into batches that stay well below `max.message.bytes`, even if the records are large.
pub fn record_batches<T>(records: &[T], bytes: impl Fn(&T) -> usize) -> std::slice::Chunks<'_, T> {
    record_batches_within(usize::MAX, records, bytes)
}

/// Like [`record_batches`], for a topic whose limit may be lower than the default.
pub fn record_batches_within<T>(
    max_bytes: usize,
    records: &[T],
    bytes: impl Fn(&T) -> usize,
) -> std::slice::Chunks<'_, T> {
    const MAX_RECORDS: usize = 1_000;
    const MAX_BYTES: usize = 512 << 10;
    let largest = records.iter().map(bytes).fold(1, usize::max);
    records.chunks((max_bytes.min(MAX_BYTES) / largest).clamp(1, MAX_RECORDS))
}
