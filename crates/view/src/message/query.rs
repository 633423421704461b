//! The page's queries for data that is too large for the regular updates, and their results.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_tools::shell::Completion;

use super::application::Application;
use super::flow::{Flow, FlowQuery};
use super::{
    Charts, Cleaning, MetricsQuery, Record, RecordHistory, RecordId, RecordPage, RecordQuery, RecordTape, Samples,
    SchemaPage, SchemaQuery, SecurityPage, SegmentFiles, SentPage, SentQuery, Sequence, SequenceFilter, TapeQuery,
};

/// Asks for [`Details`] at the point in time that is shown.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Query {
    /// The batch that contains this offset.
    Batch {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    /// The decoded frames of a request and its response.
    Exchange {
        id: u64,
    },
    /// A page of a topic's records.
    Records(RecordQuery),
    /// Like `Records`, with all their bytes and nothing decoded.
    WholeRecords(RecordQuery),
    /// The recent traffic between zones.
    ZoneRates,
    /// All versions of all subjects.
    SchemaChoices,
    Convert {
        schema: super::SchemaType,
        conversion: super::Conversion,
    },
    /// A record with its whole content.
    Record {
        topic: Rc<str>,
        partition: i32,
        offset: i64,
    },
    /// The segments, files and producer states of a partition.
    Partition {
        topic: Rc<str>,
        partition: i32,
    },
    /// The configs of a topic, or the default configs for `None`.
    Configs {
        topic: Option<Rc<str>>,
    },
    Share,
    /// The ways to continue the input line of a terminal.
    Complete {
        terminal: u32,
        line: Rc<str>,
    },
    /// The records that producers have sent.
    Sent(SentQuery),
    /// What has happened to one record.
    History(RecordRef),
    Tape(TapeQuery),
    /// The applications of Kafka Streams, and optionally the graph of the Flow view.
    Flow(Option<FlowQuery>),
    Sequence(SequenceFilter),
    /// The segment files of a topic's first partition.
    Segments(String),
    Schemas(SchemaQuery),
    /// A topic's newest record in each format.
    Samples(String),
    Security,
    /// The last minutes of a group with real members.
    GroupTimeline(Rc<str>),
    Metrics(MetricsQuery),
    /// The metrics as CSV, at full resolution. The reply is [`FromCluster::Exported`](super::FromCluster::Exported).
    MetricsFile(MetricsQuery),
}

/// The two ways to identify a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RecordRef {
    /// A record of the ledger, which may be in no log.
    Sent(RecordId),
    /// A record in the leader's log.
    Stored { topic: Rc<str>, partition: i32, offset: i64 },
}

/// The result of a [`Query`], in the variant that corresponds to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Details {
    Batch(BatchDetails),
    Exchange(ExchangeDetails),
    Records(RecordPage),
    Record(Record),
    Partition(PartitionDetails),
    Sent(SentPage),
    /// `None` if the history is unknown.
    History(Option<RecordHistory>),
    Tape(RecordTape),
    Flow(Vec<Application>, Option<Flow>),
    Sequence(Sequence),
    Segments(SegmentFiles),
    Schemas(Rc<SchemaPage>),
    Samples(Rc<Samples>),
    ZoneRates(Rc<super::ZoneRates>),
    SchemaChoices(Vec<super::SchemaChoice>),
    /// The bytes, or the text as UTF-8. Decoded bytes have their own message type.
    Converted(super::SchemaType, Result<Vec<u8>, String>),
    Security(Rc<SecurityPage>),
    GroupTimeline(Rc<super::GroupTimeline>),
    Metrics(Rc<Charts>),
    Configs(Rc<Vec<Config>>),
    Share(Share),
    Completion(Completion),
    /// The requested details are no longer available.
    Unavailable {
        reason: Rc<str>,
    },
}

/// The two ways to share a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Share {
    /// The recording of the run, or why there is none.
    pub run: Result<Rc<[u8]>, Rc<str>>,
    /// The number of brokers of a new cluster like this one.
    pub brokers: i32,
    /// The script that sets up that cluster.
    pub script: Rc<str>,
    /// Whether the run or the script seems to contain a password.
    pub has_password: bool,
}

/// A decoded record batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchDetails {
    /// A prefix of the bytes. `total_bytes` is the full length.
    pub bytes: Vec<u8>,
    pub total_bytes: u64,
    /// The fields of the header.
    pub fields: Vec<Field>,
    /// The first records. `total_records` counts all.
    pub records: Vec<RecordDetails>,
    pub total_records: u32,
    /// Why the records cannot be shown.
    pub decode_error: Option<Rc<str>>,
}

/// A record of a decoded batch. Its texts are escaped and may be truncated, and `None` is null.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordDetails {
    pub offset: i64,
    /// In milliseconds since 1970.
    pub timestamp: i64,
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    pub headers: Vec<(Rc<str>, Option<Rc<str>>)>,
}

/// A decoded request, and its response if that has arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExchangeDetails {
    pub request: FrameDetails,
    pub response: Option<FrameDetails>,
}

/// A decoded request or response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FrameDetails {
    /// A prefix of the bytes. `total_bytes` is the full length.
    pub bytes: Vec<u8>,
    pub total_bytes: u64,
    /// Only the header if the page cannot decode the body, and empty if the header is malformed.
    pub fields: Vec<Field>,
}

/// The log of a partition's leader, or the longest log if there is no leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionDetails {
    pub directory: Rc<str>,
    /// Oldest first.
    pub segments: Vec<SegmentDetails>,
    /// `None` for a log that is not compacted.
    pub cleaning: Option<Cleaning>,
    pub producers: Vec<ProducerState>,
}

/// The state of an idempotent producer in a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProducerState {
    pub id: i64,
    pub epoch: i16,
    pub last_sequence: i32,
    pub last_offset: i64,
    /// The first offset of its open transaction.
    pub transaction_start: Option<i64>,
}

/// A config of a topic.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    pub name: Rc<str>,
    pub value: Rc<str>,
    /// The topic overrides the default.
    pub is_override: bool,
    /// All allowed values, if there are only a few.
    pub choices: Vec<Rc<str>>,
    pub documentation: Rc<str>,
}

/// A log segment with the offsets `base_offset..end_offset`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SegmentDetails {
    pub base_offset: i64,
    pub end_offset: i64,
    pub bytes: u64,
    /// The largest timestamp of a record.
    pub newest_millis: Option<i64>,
    /// New records are appended to this segment.
    pub active: bool,
    /// The name and the size of each file, as text.
    pub files: Vec<Rc<str>>,
}

/// One line of a decoded message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// The nesting level. Top-level fields have 0.
    pub depth: u8,
    pub name: Rc<str>,
    pub value: Rc<str>,
    /// An explanation of the value.
    pub meaning: Rc<str>,
    /// The field's position and length in the bytes.
    pub bytes: Option<(u32, u32)>,
}

/// The note on the parts of a cluster that a set-up omits. The Share dialog, Compare and a new run show it.
pub const LEFT_OUT: &str = "A set-up has no records, offsets, schemas, users, programs or terminal commands. \
    If it was taken while all brokers were down, it also lacks ACLs, quotas, and the configs of brokers and groups.";
