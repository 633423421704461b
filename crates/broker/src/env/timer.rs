//! The broker's timers. Coordinators have their own.

use crate::replica::PartitionId;
use crate::request::RequestId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Timer {
    Register,
    Heartbeat,
    /// Apply retention to the logs.
    Maintenance,
    /// Delete the files of a partition's deleted segments.
    Deletion(PartitionId),
    /// Run the log cleaner's next tick.
    Cleaner,
    /// Open partitions again after a failed load.
    Recovery,
    /// Take the next steps for damaged replicas.
    Repair,
    /// Continue a search in kept files (see `replica_manager`) after a failed load.
    Salvage(PartitionId),
    /// Continue the load of a coordinator's partition after a failure.
    CoordinatorLoad(PartitionId),
    /// Continue fetches from leaders.
    Replication,
    /// Look for followers that have fallen behind.
    InSyncReplicas,
    /// Retry the AlterPartition request.
    AlterPartition,
    /// Write the high watermarks of partitions with several replicas.
    HighWatermarks,
    /// Release the records of a share partition whose locks have expired.
    ShareLocks {
        id: PartitionId,
        ticket: u64,
    },
    /// Retry requests to share coordinators.
    ShareJobs,
    /// A parked request has reached its deadline.
    Request(RequestId),
}

impl Timer {
    /// Why the node wakes up for this timer.
    pub const fn reason(self) -> &'static str {
        match self {
            Self::Register => "retry of the registration",
            Self::Heartbeat => "broker heartbeat",
            Self::Maintenance => "retention",
            Self::Deletion(_) => "deletion of old segments",
            Self::Cleaner => "log cleaner",
            Self::Recovery => "retry of opening partitions",
            Self::CoordinatorLoad(_) => "retry of a coordinator's load",
            Self::Repair | Self::Salvage(_) => "repair of damaged replicas",
            Self::Replication => "fetch from a leader",
            Self::InSyncReplicas => "check of followers",
            Self::AlterPartition => "retry of a change of in-sync replicas",
            Self::HighWatermarks => "checkpoint of high watermarks",
            Self::ShareLocks { .. } => "expiry of acquisition locks",
            Self::ShareJobs => "retry of requests to share coordinators",
            Self::Request(_) => "deadline of a request",
        }
    }
}
