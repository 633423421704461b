//! Records that were loaded for requests. They stay in memory until newer loads need the space.

use std::collections::VecDeque;

use shore_log::storage::ReadRange;

use super::{Broker, Parked};
use crate::api::RequestId;
use crate::replica::PartitionId;

/// How many loaded bytes stay in memory, for further reads of the same segments.
const MAX_LOADED_BYTES: u64 = 8 << 20;

/// Loads whose records are in memory, oldest first. The logs' own caches hold appended records.
#[derive(Clone, Debug, Default)]
pub(super) struct Loads {
    entries: VecDeque<Load>,
    bytes: u64,
}

#[derive(Clone, Debug)]
struct Load {
    request: Option<RequestId>,
    ranges: Vec<(PartitionId, ReadRange)>,
    bytes: u64,
}

impl Loads {
    pub fn keep(&mut self, request: Option<RequestId>, ranges: Vec<(PartitionId, ReadRange)>) {
        let bytes = ranges.iter().map(|(_, range)| range.len).sum();
        self.bytes += bytes;
        self.entries.push_back(Load { request, ranges, bytes });
    }

    /// Removes the oldest load that no request waits for, if the loads exceed `max_bytes` bytes.
    fn pop(&mut self, max_bytes: u64, is_waiting: impl Fn(RequestId) -> bool) -> Option<Vec<(PartitionId, ReadRange)>> {
        if self.bytes <= max_bytes {
            return None;
        }
        let index = self.entries.iter().position(|load| !load.request.is_some_and(&is_waiting))?;
        let load = self.entries.remove(index)?;
        self.bytes -= load.bytes;
        Some(load.ranges)
    }
}

impl Broker {
    /// Evicts loaded records, oldest first, until they fit into the cache. Skips the records of requests that wait for
    /// further loads, which would otherwise have to reload them.
    pub(super) fn evict_loaded(&mut self, cache: u64) {
        let Self { loads, parked, replicas, .. } = self;
        let is_waiting = |request: RequestId| match parked.get(&request) {
            Some(Parked::Fetch(parked)) => parked.is_loading(),
            Some(Parked::ListOffsets(_)) => true,
            _ => false,
        };
        while let Some(ranges) = loads.pop(cache.min(MAX_LOADED_BYTES), is_waiting) {
            for (id, range) in ranges {
                if let Some(partition) = replicas.get_mut_in_memory(id) {
                    partition.log.unload(&range);
                }
            }
        }
    }
}
