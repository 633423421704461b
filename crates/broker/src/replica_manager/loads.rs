//! Records that were loaded for requests. They stay in memory until newer loads need the space.

use std::collections::VecDeque;

use bytes::Bytes;
use shore_log::storage::ReadRange;

use super::replicas::Replicas;
use crate::replica::PartitionId;
use crate::request::RequestId;

/// How many loaded bytes stay in memory, for further reads of the same segments.
const MAX_LOADED_BYTES: u64 = 8 << 20;

/// Loads whose records are in memory, oldest first. The logs' own caches hold appended records.
#[derive(Clone, Debug, Default)]
pub(crate) struct Loads {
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
    /// Adds loaded records to their logs. `loaded` has the bytes of each range.
    pub fn add(
        &mut self,
        replicas: &mut Replicas,
        request: Option<RequestId>,
        ranges: Vec<(PartitionId, ReadRange)>,
        loaded: Vec<Bytes>,
    ) {
        for ((id, range), bytes) in ranges.iter().zip(loaded) {
            if let Some(partition) = replicas.get_mut_in_memory(*id) {
                partition.log.add_loaded(std::slice::from_ref(range), &[bytes]);
            }
        }
        let bytes = ranges.iter().map(|(_, range)| range.len).sum();
        self.bytes += bytes;
        self.entries.push_back(Load { request, ranges, bytes });
    }

    /// Evicts loaded records, oldest first, until they fit into the cache. Skips the records of requests that wait for
    /// further loads, which would otherwise have to reload them.
    pub fn evict(&mut self, replicas: &mut Replicas, cache_bytes: u64, is_waiting: impl Fn(RequestId) -> bool) {
        while let Some(ranges) = self.pop(cache_bytes.min(MAX_LOADED_BYTES), &is_waiting) {
            for (id, range) in ranges {
                if let Some(partition) = replicas.get_mut_in_memory(id) {
                    partition.log.unload(&range);
                }
            }
        }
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
