//! One replica of a partition: its log, its leadership and the fetch sessions that read it.

pub(crate) mod damaged_read;
pub(crate) mod leader;
pub(crate) mod next_kept_offset;
pub(crate) mod partition;
pub(crate) mod position;
pub(crate) mod session;

pub(crate) use partition::{Awaits, Extent, Partition, PartitionId, Waiter, WriteId, directory_name};
