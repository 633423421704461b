//! Handles store replies, and continues the parked requests that waited for them.

use bytes::Bytes;
use shore_log::storage::StoreError;
use shore_wire::error::ErrorCode;

use super::{Broker, LoadFor, Parked, Timer};
use crate::api::RequestId;
use crate::event::Event;
use crate::replica::{Extent, PartitionId, Waiter};

impl Broker {
    /// Handles a successful write.
    pub fn mark_stored(&mut self, extents: &[Extent]) {
        for &extent in extents {
            if let Some(partition) = self.replicas.get_mut_in_memory(extent.id) {
                partition.mark_stored(extent);
            }
        }
        self.mark_durable(extents);
    }

    /// Marks logs as durable, and completes the requests that waited for that.
    pub fn mark_durable(&mut self, extents: &[Extent]) {
        let mut has_follower_partition = false;
        for &extent in extents {
            let Some(partition) = self.replicas.get_mut_in_memory(extent.id) else { continue };
            let (waiters, new_bytes) = partition.mark_durable(extent);
            let is_leader = partition.leadership().is_some();
            self.unchecked_bytes += new_bytes;
            if !is_leader {
                has_follower_partition = true;
                continue;
            }
            for waiter in waiters {
                self.complete_append(waiter);
            }
            for request in self.follower_fetches_of(extent.id) {
                self.advance_fetch(request, new_bytes, false);
            }
            self.advance_high_watermark(extent.id, new_bytes);
        }
        if has_follower_partition {
            self.continue_fetches();
        }
    }

    /// Moves the high watermark of a partition that this broker leads, and completes the requests that waited for it.
    /// `new_bytes` is the number of bytes that became durable.
    pub(super) fn advance_high_watermark(&mut self, id: PartitionId, new_bytes: u64) {
        let Some(next_high_watermark) = self.replicas.get(id).and_then(|partition| self.next_high_watermark(partition))
        else {
            return;
        };
        let Some(partition) = self.replicas.get_mut_in_memory(id) else { return };
        let topic = partition.topic.clone();
        let from = partition.log.high_watermark();
        let previous_lso = partition.log.last_stable_offset();
        let waiters = partition.commit(next_high_watermark);
        let to = partition.log.high_watermark();
        let has_lso_advanced = partition.log.last_stable_offset() > previous_lso;
        // As in Kafka, a fetch no longer waits for `min_bytes` once the log has a new segment.
        let is_rolled = partition.log.rolls_between(from - 1, to);
        let readable_bytes = if is_rolled { u64::MAX } else { new_bytes };
        let has_min_isr = partition.has_min_isr();
        let is_replicated = partition.is_replicated;
        let fetches: Vec<RequestId> = if to > from { partition.fetches.iter().copied().collect() } else { Vec::new() };
        if to > from {
            self.emit(|| Event::HighWatermarkMoved { topic, partition: id.partition, from, to });
        }
        for waiter in waiters {
            match waiter {
                // As in Kafka, the group coordinator does not check this.
                Waiter::Group { .. } => self.complete_append(waiter),
                _ if !has_min_isr => self.fail_append(waiter, ErrorCode::NotEnoughReplicasAfterAppend),
                _ => self.complete_append(waiter),
            }
        }
        for request in fetches {
            // The new bytes of a replicated partition were stored earlier, so they are not counted here.
            if is_replicated {
                self.retry_fetch(request);
            } else {
                self.advance_fetch(request, readable_bytes, has_lso_advanced);
            }
        }
        self.resume_coordinator_load(id);
    }

    /// Removes everything that is not durable from the logs, because a write failed.
    pub fn roll_back(&mut self, extents: &[PartitionId]) {
        self.replicas.mark_start_offsets_unsaved();
        for &id in extents {
            // The write may have had salvaged batches, so the same offsets may be searched again.
            self.salvages.remove(&id);
            let Some(partition) = self.replicas.get_mut(id) else { continue };
            for waiter in partition.roll_back() {
                self.fail_append(waiter, ErrorCode::KafkaStorageError);
            }
        }
        self.continue_fetches();
    }

    fn complete_append(&mut self, waiter: Waiter) {
        // In the ISR that has committed the records, this broker's id may stand for its replacement.
        if self.is_replaced() {
            return self.fail_append(waiter, ErrorCode::NotLeaderOrFollower);
        }
        match waiter {
            Waiter::Produce { request, slot } => self.complete_produce_slot(request, slot, ErrorCode::None),
            Waiter::Group { write } => self.finish_group_write(write, Ok(())),
            Waiter::Transaction { write } => self.finish_transaction_write(write, Ok(())),
            Waiter::Marker { request, slot } => self.complete_marker(request, slot, None),
        }
    }

    pub(super) fn fail_append(&mut self, waiter: Waiter, error: ErrorCode) {
        match waiter {
            Waiter::Produce { request, slot } => self.complete_produce_slot(request, slot, error),
            Waiter::Group { write } => self.finish_group_write(write, Err(error)),
            Waiter::Transaction { write } => self.finish_transaction_write(write, Err(error)),
            Waiter::Marker { request, slot } => self.complete_marker(request, slot, Some(error)),
        }
    }

    /// Handles a completed load.
    pub fn handle_load(&mut self, mut purpose: LoadFor, result: Result<Vec<Bytes>, StoreError>) {
        let result = result.or_else(|error| read_missing_file_as_empty(&mut purpose, &error).ok_or(error));
        match (purpose, result.map_err(|error| error.to_string())) {
            (LoadFor::Cleaner { call }, result) => self.handle_cleaner_load(call, result),
            // The store lists files for this purpose, and loads nothing.
            (LoadFor::Reopening(_), _) => {}
            (LoadFor::StrayDirectories(names), result) => self.handle_stray_load(&names, result),
            (LoadFor::Salvage { id, range }, result) => self.handle_salvage_load(id, &range, result),
            (LoadFor::Recovery(counts), Ok(bytes)) => self.handle_recovery_load(counts, bytes),
            (LoadFor::Recovery(_), Err(error)) => self.handle_recovery_failure(&error),
            (LoadFor::Coordinator { load, ranges }, Ok(bytes)) => self.handle_coordinator_load(load, ranges, &bytes),
            (LoadFor::Coordinator { load, .. }, Err(error)) => self.handle_coordinator_load_failure(load, &error),
            (LoadFor::Request { request, ranges }, Ok(bytes)) => {
                for ((id, range), bytes) in ranges.iter().zip(bytes) {
                    if let Some(partition) = self.replicas.get_mut_in_memory(*id) {
                        partition.log.add_loaded(std::slice::from_ref(range), &[bytes]);
                    }
                }
                self.loads.keep(Some(request), ranges);
                self.resume(request);
            }
            (LoadFor::Request { request, .. }, Err(error)) => {
                self.log_line(format!("cannot load records: {error}"));
                self.handle_load_failure(request);
            }
        }
    }

    fn resume(&mut self, request: RequestId) {
        match self.parked.get(&request) {
            Some(Parked::Fetch(_)) => self.resume_fetch(request),
            Some(Parked::ListOffsets(_)) => self.resume_list_offsets(request),
            _ => {}
        }
    }

    fn handle_load_failure(&mut self, request: RequestId) {
        match self.parked.get(&request) {
            Some(Parked::Fetch(_)) => self.fail_fetch(request, ErrorCode::KafkaStorageError),
            Some(Parked::ListOffsets(_)) => self.fail_list_offsets(request, ErrorCode::KafkaStorageError),
            _ => {}
        }
    }

    pub(super) fn handle_deadline(&mut self, request: RequestId) {
        match self.parked.get(&request) {
            Some(Parked::Fetch(_)) => self.finish_fetch(request),
            Some(Parked::Produce(_)) => self.time_out_produce(request),
            Some(Parked::UnverifiedProduce(_)) => self.retry_produce_verification(request),
            Some(Parked::Topics(_)) => self.retry_parked(request),
            Some(Parked::Deletion(_)) => self.send_deletion_response(request),
            _ => {}
        }
    }

    /// Drops a request whose connection is closed.
    pub fn drop_request(&mut self, request: RequestId) {
        match self.parked.remove(&request) {
            Some(Parked::Produce(parked)) => {
                self.cancel_timer(parked.deadline, Timer::Request(request));
                for id in parked.partitions() {
                    if let Some(partition) = self.replicas.get_mut_in_memory(id) {
                        partition.drop_request(request);
                    }
                }
            }
            Some(Parked::Fetch(parked)) => {
                self.cancel_timer(parked.deadline, Timer::Request(request));
                self.unregister_fetch(&parked);
            }
            Some(Parked::Topics(awaited)) => self.cancel_timer(awaited.deadline, Timer::Request(request)),
            Some(Parked::Deletion(parked)) => self.cancel_timer(parked.deadline, Timer::Request(request)),
            Some(Parked::Markers(parked)) => {
                for id in parked.partitions() {
                    if let Some(partition) = self.replicas.get_mut_in_memory(id) {
                        partition.drop_request(request);
                    }
                }
            }
            _ => {}
        }
    }
}

/// Lets a read find the damage if another program has deleted one of its files. Removes the ranges of the other files
/// from `purpose`, so that the read loads them again.
fn read_missing_file_as_empty(purpose: &mut LoadFor, error: &StoreError) -> Option<Vec<Bytes>> {
    let StoreError::NotFound(file) = error else { return None };
    let count = match purpose {
        LoadFor::Request { ranges, .. } => {
            ranges.retain(|(_, range)| range.file == *file);
            ranges.len()
        }
        LoadFor::Coordinator { ranges, .. } => {
            ranges.retain(|range| range.file == *file);
            ranges.len()
        }
        LoadFor::Cleaner { .. } => 1,
        _ => 0,
    };
    (count > 0).then(|| vec![Bytes::new(); count])
}
