//! The data of the figures that the screen does not have.

use std::rc::Rc;

use serde::{Deserialize, Serialize};

/// A sequence diagram.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sequence {
    /// The names of the clients, and then of the nodes.
    pub participants: Vec<Rc<str>>,
    /// Oldest first.
    pub arrows: Vec<Arrow>,
}

/// A request or a response in a [`Sequence`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Arrow {
    /// When a request was sent, or when a response arrived or was lost.
    pub at_micros: u64,
    pub from: Rc<str>,
    pub to: Rc<str>,
    pub api_key: i16,
    pub title: String,
    /// The most important fields. Can be empty.
    pub details: String,
    pub is_response: bool,
    /// The request has the same batch as an earlier one.
    pub is_retry: bool,
    pub is_lost: bool,
    pub is_error: bool,
    /// What a successful Produce request has done to its first partition.
    pub append: Option<Append>,
}

/// The effect of a Produce request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Append {
    /// False if the broker already had the batch.
    pub is_new: bool,
    /// The last batches that the diagram's requests have written to the partition so far.
    pub batches: Vec<AppendedBatch>,
}

/// A batch in an [`Append`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppendedBatch {
    pub offset: i64,
    /// The value of a single record, or the number of records.
    pub text: String,
    pub is_duplicate: bool,
}

/// The segment files of a partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentFiles {
    /// `retention.ms`, or `None` if records do not expire.
    pub retention_millis: Option<u64>,
    /// `segment.ms`.
    pub roll_millis: u64,
    /// The oldest files and the newest ones. The last is the active segment.
    pub files: Vec<SegmentFile>,
    /// The number of files that are left out after the first one.
    pub omitted: usize,
}

/// A segment with the offsets `base_offset..end_offset`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentFile {
    pub base_offset: i64,
    pub end_offset: i64,
    pub records: u64,
    /// The records that are older than the retention time.
    pub old_records: u64,
    /// `None` for an empty segment.
    pub newest_age_millis: Option<u64>,
}

/// Selects the requests of a sequence diagram.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SequenceFilter {
    /// The names of clients, or the ids of nodes. Empty for all clients.
    pub senders: Vec<String>,
    /// API keys. Empty for all.
    pub apis: Vec<i16>,
    /// How many of the newest requests are drawn.
    pub count: usize,
    /// Draws only the newest finished request of each sender, for senders that have many in flight.
    pub is_one_per_sender: bool,
}

impl SequenceFilter {
    /// The most requests in a diagram.
    pub const MAX_COUNT: usize = 30;
}
