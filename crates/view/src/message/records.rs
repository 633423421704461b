//! Browsing the records of a topic: the page's queries and their results.

use std::collections::BTreeMap;
use std::rc::Rc;

use serde::{Deserialize, Serialize};

use super::{BatchState, ByteLayout};

/// A position in a topic: one offset for each partition.
pub type Offsets = BTreeMap<i32, i64>;

/// A query for the records after or before a position.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordQuery {
    pub topic: Rc<str>,
    /// `None` reads all partitions, merged by timestamp.
    pub partition: Option<i32>,
    pub from: SeekTarget,
    pub direction: Direction,
    /// The maximum number of records in the response.
    pub limit: usize,
    pub filter: RecordFilter,
}

impl RecordQuery {
    /// Reads all partitions without a filter. Its limit is 0, which yields only the offsets of the position.
    pub fn after(topic: Rc<str>, from: SeekTarget) -> Self {
        Self { topic, partition: None, from, direction: Direction::Newer, limit: 0, filter: RecordFilter::default() }
    }
}

/// Which side of a position a query reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Direction {
    #[default]
    Newer,
    Older,
}

/// Where a query begins in each partition. Offsets outside a log are clamped to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeekTarget {
    /// The log start offsets.
    Start,
    /// The high watermarks.
    #[default]
    End,
    /// The same offset in every partition.
    Offset(i64),
    /// The first record with at least this timestamp, in milliseconds since 1970.
    Time(i64),
    /// The position with this many offsets before it, summed over all partitions.
    Position(i64),
    /// Where an earlier page begins or ends.
    Offsets(Offsets),
}

impl SeekTarget {
    /// The target as a URL parameter. `None` for the end, and for targets whose meaning changes as the log grows.
    pub fn name(&self) -> Option<String> {
        match self {
            Self::Start => Some("start".to_owned()),
            Self::Offset(offset) => Some(offset.to_string()),
            Self::Time(millis) => Some(format!("{millis}ms")),
            Self::End | Self::Position(_) | Self::Offsets(_) => None,
        }
    }

    /// Parses the output of [`SeekTarget::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        match name.strip_suffix("ms") {
            _ if name == "start" => Some(Self::Start),
            Some(millis) => millis.parse().ok().map(Self::Time),
            None => name.parse().ok().map(Self::Offset),
        }
    }
}

/// Which records to show. An empty string matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordFilter {
    pub part: RecordPart,
    /// A substring. The case of ASCII letters is ignored.
    pub text: Rc<str>,
}

/// The part of a record that a filter searches.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordPart {
    #[default]
    Any,
    Key,
    Value,
    Header,
}

/// Consecutive records, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordPage {
    pub records: Vec<Rc<Record>>,
    /// The position before the first record. Everything between `from` and `to` was searched.
    pub from: Offsets,
    /// The position after the last record.
    pub to: Offsets,
    /// The log start offsets.
    pub starts: Offsets,
    /// The high watermarks.
    pub ends: Offsets,
    /// Why some records could not be read.
    pub error: Option<Rc<str>>,
}

/// A record or a transaction marker that was read from a log. `None` is null.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub partition: i32,
    pub offset: i64,
    /// The base offset of the record's batch.
    pub batch_offset: i64,
    /// In milliseconds since 1970.
    pub timestamp: i64,
    pub key: Option<Content>,
    /// The colour of the key. Only the pages of a list have it.
    pub hue: Option<u8>,
    pub value: Option<Content>,
    pub headers: Vec<(Content, Option<Content>)>,
    pub state: BatchState,
}

/// The first bytes of a key, a value or a header.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Content {
    pub bytes: Vec<u8>,
    /// The full length, before truncation.
    pub len: usize,
    /// The JSON if the content matches a schema of the registry, or the result of a Kafka Streams serde.
    pub decoded: Option<Box<Content>>,
    /// Whether a schema of the registry has decoded the content.
    pub has_schema: bool,
    /// Only in a record that was read with its whole content.
    pub layout: Option<Box<ByteLayout>>,
}

impl Content {
    pub(crate) fn new(bytes: &[u8], max_len: usize) -> Self {
        Self { bytes: bytes[..bytes.len().min(max_len)].to_vec(), len: bytes.len(), ..Self::default() }
    }

    /// The decoded form if there is one, and otherwise the content itself.
    pub fn readable(&self) -> &Self {
        self.decoded.as_deref().unwrap_or(self)
    }

    /// Whether `bytes` is only a prefix of the content.
    pub fn is_truncated(&self) -> bool {
        self.bytes.len() < self.len
    }
}

impl Record {
    /// Whether a consumer with `read_committed` gets it.
    pub fn is_committed(&self) -> bool {
        matches!(self.state, BatchState::Plain | BatchState::Committed)
    }

    /// Whether this is the marker that ended a transaction.
    pub fn is_marker(&self) -> bool {
        matches!(self.state, BatchState::CommitMarker | BatchState::AbortMarker)
    }
}
