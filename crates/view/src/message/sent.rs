//! The records that producers have sent: the Records tab, the cards, and the history of a record.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_ledger::{Counts, Outcome, RecordId};

use crate::text;

/// Which records the Records tab lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentQuery {
    pub filter: OutcomeFilter,
    /// `None` for all topics.
    pub topic: Option<Rc<str>>,
    /// A part of the key, the value or the producer's name.
    pub text: Rc<str>,
    /// The maximum number of rows.
    pub limit: usize,
}

/// Selects records by what has happened to them. A record can match several filters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OutcomeFilter {
    #[default]
    All,
    Lost,
    Duplicated,
    HandledTwice,
    Retried,
    Failed,
}

impl OutcomeFilter {
    /// In the order of their buttons.
    pub const ALL: [Self; 6] =
        [Self::All, Self::Lost, Self::Duplicated, Self::HandledTwice, Self::Retried, Self::Failed];

    /// The text of its button.
    pub const fn label(self) -> &'static str {
        match self {
            Self::All => "All",
            Self::Lost => "Lost",
            Self::Duplicated => "Duplicated",
            Self::HandledTwice => "Handled twice",
            Self::Retried => "Retried",
            Self::Failed => "Failed",
        }
    }

    /// How many records match, including those that are too old to be listed.
    pub fn count(self, counts: &Counts) -> i64 {
        match self {
            Self::All => counts.sent,
            Self::Lost => counts.lost(),
            Self::Duplicated => counts.duplicated,
            Self::HandledTwice => counts.handled_twice,
            Self::Retried => counts.retried,
            Self::Failed => counts.failed,
        }
    }
}

/// The result of a [`SentQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentPage {
    /// The counts for the query's topic. The query's filters do not apply to them.
    pub counts: Counts,
    /// Newest first.
    pub rows: Vec<Rc<SentRecord>>,
}

/// A record that a producer has sent, whether or not a log has it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentRecord {
    pub id: RecordId,
    pub sent_micros: u64,
    pub producer: Rc<str>,
    pub topic: Rc<str>,
    /// `None` until the producer has chosen a partition.
    pub partition: Option<i32>,
    /// The offset of the record's last append.
    pub offset: Option<i64>,
    /// `None` until a program has put the record into a request.
    pub content: Option<RecordText>,
    pub outcome: Outcome,
    /// The error that has caused the last retry.
    pub retry_reason: Option<Rc<str>>,
    /// The brokers whose logs have the record.
    pub stored_on: Vec<i32>,
    /// The groups that have handled the record more than once.
    pub repeated_by: Vec<Rc<str>>,
    /// The share group that has delivered the record most often, and that number, if it is above 1.
    pub redelivered: Option<(Rc<str>, i16)>,
}

impl SentRecord {
    /// `orders-0`, or only the topic before the producer has chosen a partition.
    pub fn partition_name(&self) -> String {
        self.partition.map_or(self.topic.to_string(), |partition| text::partition(&self.topic, partition))
    }

    /// `No broker`, `Broker 1 only` or `Brokers 1, 2`.
    pub fn stored_on_text(&self) -> String {
        match &self.stored_on[..] {
            [] => "No broker".to_owned(),
            [only] => format!("Broker {only} only"),
            brokers => format!("Brokers {}", text::list(brokers)),
        }
    }
}

/// The beginnings of a record's key and value. `None` is null.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordText {
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    /// The number of the key's colour.
    pub hue: Option<u8>,
}

/// What has happened to a record, in one sentence for each step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordHistory {
    pub record: SentRecord,
    /// `None` until the record was in a request.
    pub acks: Option<Rc<str>>,
    /// The time in microseconds and the sentence of each step, oldest first.
    pub steps: Vec<(u64, Rc<str>)>,
}
