//! A follower's position in its leader's log.

use shore_wire::messages::fetch_request::FetchPartition;

use super::{Partition, PartitionId, next_kept_offset};

/// A follower's fetch position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Position {
    pub leader_epoch: i32,
    pub offset: i64,
    /// The epoch of the last record before `offset`, or -1.
    last_epoch: i32,
    log_start: i64,
    pub next_kept_offset: Option<i64>,
}

impl Position {
    pub fn of(partition: &Partition) -> Self {
        Self {
            leader_epoch: partition.leader_epoch,
            offset: partition.log.end_offset(),
            last_epoch: partition.log.latest_epoch().unwrap_or(-1),
            log_start: partition.log.start_offset(),
            next_kept_offset: None,
        }
    }

    pub fn to_request(self, id: PartitionId, max_bytes: i32) -> FetchPartition {
        let mut partition = FetchPartition::default();
        partition.partition = id.partition;
        partition.current_leader_epoch = self.leader_epoch;
        partition.fetch_offset = self.offset;
        partition.last_fetched_epoch = self.last_epoch;
        partition.log_start_offset = self.log_start;
        partition.partition_max_bytes = max_bytes;
        if let Some(offset) = self.next_kept_offset {
            partition.unknown_tagged_fields = next_kept_offset::encode(offset);
        }
        partition
    }
}
