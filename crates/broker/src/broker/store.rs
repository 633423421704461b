//! Routes the replies of the store to the parts of the broker.

use bytes::Bytes;
use shore_log::storage::{FileEntry, StoreError};
use shore_wire::error::ErrorCode;

use super::Broker;
use crate::env::{CoordinatorNotice, LoadFor};
use crate::replica::{Extent, PartitionId};

impl Broker {
    /// Handles a successful write.
    pub fn mark_stored(&mut self, extents: &[Extent]) {
        self.manager.mark_stored(&mut self.env, extents);
        self.handle_notices();
    }

    /// Treats records as durable although they are only in memory.
    pub fn mark_durable(&mut self, extents: &[Extent]) {
        self.manager.mark_durable(&mut self.env, extents);
        self.handle_notices();
    }

    /// Handles a failed write to these partitions.
    pub fn roll_back(&mut self, partitions: &[PartitionId]) {
        self.manager.roll_back(&mut self.env, partitions);
        self.handle_notices();
    }

    /// Handles the list of files of a log that is being truncated.
    pub(crate) fn handle_listing(&mut self, id: PartitionId, files: Result<Vec<FileEntry>, String>) {
        self.manager.handle_listing(&mut self.env, id, files);
        self.handle_notices();
    }

    pub fn handle_cleaner_write(&mut self, call: u64) {
        if self.manager.cleaner.handle_write(&mut self.env, &mut self.manager.replicas, call) {
            // Deferred loads go first, because the cleaner may begin to replace the next segments.
            self.handle_notices();
            self.manager.cleaner.continue_round(&mut self.env, &mut self.manager.replicas, &mut self.manager.repairs);
        }
    }

    pub fn limit_memory(&mut self) {
        let is_loading = |request| self.parked.offset_lookups.is_loading(request) || self.shares.is_loading(request);
        self.manager.limit_memory(&mut self.env, is_loading);
    }

    pub fn handle_load(&mut self, mut purpose: LoadFor, result: Result<Vec<Bytes>, StoreError>) {
        let Self { env, manager, .. } = self;
        let result = result.or_else(|error| read_missing_file_as_empty(&mut purpose, &error).ok_or(error));
        match (purpose, result.map_err(|error| error.to_string())) {
            (LoadFor::Cleaner { call }, result) => {
                manager.cleaner.handle_load(env, &mut manager.replicas, &mut manager.repairs, call, result)
            }
            // The store lists files for this purpose, and loads nothing.
            (LoadFor::Reopening(_), _) => {}
            (LoadFor::StrayDirectories(names), result) => {
                manager.directories.handle_stray_load(env, &mut manager.replicas, &names, result)
            }
            (LoadFor::Salvage { id, range }, result) => manager.handle_salvage_load(env, id, &range, result),
            (LoadFor::Recovery(counts), Ok(bytes)) => manager.handle_recovery_load(env, counts, bytes),
            (LoadFor::Recovery(_), Err(error)) => manager.handle_recovery_failure(env, &error),
            (LoadFor::Coordinator { load, ranges }, Ok(bytes)) => {
                let ranges = ranges.into_iter().map(|range| (load.id, range)).collect();
                manager.loads.add(&mut manager.replicas, None, ranges, bytes);
                self.notify_coordinators(&CoordinatorNotice::RecordsLoaded(load));
            }
            (LoadFor::Coordinator { load, .. }, Err(error)) => {
                self.notify_coordinators(&CoordinatorNotice::LoadFailed { load, error })
            }
            // The request is a Fetch, a ShareFetch or a ListOffsets request.
            (LoadFor::Request { request, ranges }, Ok(bytes)) => {
                manager.loads.add(&mut manager.replicas, Some(request), ranges, bytes);
                manager.resume_fetch(env, request);
                self.shares.handle_load(env, manager, request, None);
                self.parked.offset_lookups.resume(env, manager, request);
            }
            (LoadFor::Request { request, ranges }, Err(error)) => {
                env.log_line(format!("cannot load records: {error}"));
                manager.fail_fetch(env, request, ErrorCode::KafkaStorageError);
                self.shares.handle_load(env, manager, request, ranges.first().map(|(id, _)| *id));
                self.parked.offset_lookups.fail(env, request, ErrorCode::KafkaStorageError);
            }
        }
        self.handle_notices();
    }
}

/// Returns empty bytes for a file that another program has deleted, so that the read detects the damage. Removes the
/// ranges of the other files from `purpose`, so that the read loads them again.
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
