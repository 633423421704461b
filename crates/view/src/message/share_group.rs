//! The states of records in share groups.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::RecordText;

/// How far a share group is in a partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharePartition {
    pub topic: Rc<str>,
    pub partition: i32,
    /// The group has finished all earlier records.
    pub start_offset: i64,
    pub lag: i64,
    pub lock_millis: u64,
    pub delivery_limit: i16,
}

/// The acquisition lock of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lock {
    /// Rounded up.
    pub seconds_left: u64,
    /// The duration of a new lock.
    pub seconds: u64,
}

/// A record that a member has acquired.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldRecord {
    pub topic: Rc<str>,
    pub partition: i32,
    pub offset: i64,
    pub text: Option<RecordText>,
    pub lock: Lock,
}

/// The states that the records of a tape have in one share group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareRow {
    pub group: Rc<str>,
    pub start_offset: i64,
    /// One for each cell of the tape. `None` if that is no record that the group could get.
    pub cells: Vec<Option<ShareCell>>,
}

/// The state of one record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShareCell {
    pub offset: i64,
    pub state: ShareState,
    pub delivery_count: i16,
    /// The holder of an acquired record, or why the record is available or archived. Can be empty.
    pub detail: Rc<str>,
}

/// Kafka's four record states, and `Passed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ShareState {
    Available,
    Acquired(Lock),
    Acknowledged,
    Archived,
    /// The record is before the start offset, and the page has not seen it finish.
    Passed,
}

impl ShareState {
    /// The word on the page, which is also a CSS class.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Available => "available",
            Self::Acquired(_) => "acquired",
            Self::Acknowledged => "acknowledged",
            Self::Archived => "archived",
            Self::Passed => "passed",
        }
    }
}
