//! The authorized operations that responses report, as bit sets. Without an authorizer, all of them are allowed.

pub(super) const TOPIC_OPERATIONS: i32 = 0b1101_1111_1000;
pub(super) const CLUSTER_OPERATIONS: i32 = 0b1_1111_1010_0000;

/// The value if the request does not include operations.
pub(super) const NO_OPERATIONS: i32 = i32::MIN;
