//! The records that producers have sent, from the ledger: the Records tab, the cards, and the history of a record.

mod history;

use std::collections::BTreeSet;
use std::rc::Rc;

use serde::{Deserialize, Serialize};
pub use shore_sim::ledger::{Counts, Fate, RecordId};
use shore_sim::ledger::{KeyHue, Ledger, Preview, RecordEntry, Step};

pub use self::history::{RecordHistory, history};
use crate::nodes::Nodes;
use crate::records::Content;
use crate::records::format::{self, Format};
use crate::text;

/// Which records the Records tab lists.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentQuery {
    pub filter: FateFilter,
    /// `None` for all topics.
    pub topic: Option<Rc<str>>,
    /// A part of the key, the value or the producer's name.
    pub text: Rc<str>,
    pub limit: usize,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum FateFilter {
    #[default]
    All,
    Lost,
    Duplicated,
    HandledTwice,
    Retried,
    Failed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentPage {
    /// The counts for the query's topic. The query's filters do not apply to them.
    pub counts: Counts,
    /// Newest first.
    pub rows: Vec<Rc<SentRecord>>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentRecord {
    pub id: RecordId,
    pub sent_micros: u64,
    pub producer: Rc<str>,
    pub topic: Rc<str>,
    pub partition: Option<i32>,
    /// Of the last append.
    pub offset: Option<i64>,
    /// `None` until a program has put the record into a request.
    pub content: Option<RecordText>,
    pub fate: Fate,
    /// The brokers whose logs have the record.
    pub stored_on: Vec<i32>,
    /// The groups that have handled the record more than once.
    pub repeated_by: Vec<Rc<str>>,
}

/// The beginnings of a record's key and value. `None` is null.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordText {
    pub key: Option<Rc<str>>,
    pub value: Option<Rc<str>>,
    /// The number of the key's colour.
    pub hue: Option<u8>,
}

pub fn page(query: &SentQuery, ledger: &Ledger, nodes: &Nodes) -> SentPage {
    let records = ledger.records();
    let is_topic = |topic: &Rc<str>| query.topic.as_ref().is_none_or(|selected| selected == topic);
    let needle = query.text.to_lowercase();
    let has_text = |entry: &RecordEntry| {
        let content = entry.details.iter().flat_map(|details| &details.content);
        let bytes = content.flat_map(|(key, value)| key.iter().chain(value)).map(|preview| &*preview.bytes);
        let mut all = bytes.chain([records.stream_of(entry).producer.as_bytes()]);
        all.any(|bytes| String::from_utf8_lossy(bytes).to_lowercase().contains(&needle))
    };
    let is_listed = |(_, entry): &(RecordId, &RecordEntry)| {
        entry.details.is_some()
            && query.filter.matches(entry)
            && is_topic(&records.stream_of(entry).topic)
            && (needle.is_empty() || has_text(entry))
    };
    let rows = records.newest_first().filter(is_listed).take(query.limit);
    SentPage {
        counts: records.counts(|stream| is_topic(&stream.topic)),
        rows: rows.map(|(id, entry)| Rc::new(SentRecord::new(id, entry, ledger, nodes))).collect(),
    }
}

impl FateFilter {
    pub const ALL: [Self; 6] =
        [Self::All, Self::Lost, Self::Duplicated, Self::HandledTwice, Self::Retried, Self::Failed];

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

    fn matches(self, entry: &RecordEntry) -> bool {
        match self {
            Self::All => true,
            Self::Lost => entry.fate().is_lost(),
            Self::Duplicated => entry.fate() == Fate::Duplicated,
            Self::HandledTwice => entry.is_handled_twice,
            Self::Retried => entry.is_retried(),
            Self::Failed => entry.has_failed(),
        }
    }
}

impl SentRecord {
    pub(crate) fn new(id: RecordId, entry: &RecordEntry, ledger: &Ledger, nodes: &Nodes) -> Self {
        let stream = ledger.records().stream_of(entry);
        let appends = entry.appends().filter(|_| !matches!(entry.fate(), Fate::Compacted | Fate::Deleted));
        let brokers = appends.flat_map(|at| nodes.brokers_with(&stream.topic, entry.partition.unwrap_or(-1), at));
        let mut stored_on: Vec<i32> = brokers.collect();
        stored_on.sort_unstable();
        stored_on.dedup();
        Self {
            id,
            sent_micros: entry.sent_at.as_micros(),
            producer: stream.producer.clone(),
            topic: stream.topic.clone(),
            partition: entry.partition,
            offset: entry.appends().next_back().map(|(offset, _)| offset),
            content: RecordText::of_entry(entry, ledger),
            fate: entry.fate(),
            stored_on,
            repeated_by: repeating_groups(entry),
        }
    }

    /// The record's fate. If that is the normal one, a repetition matters more.
    pub fn outcome(&self) -> (String, Tone) {
        match describe_fate(self.fate) {
            (_, Tone::Normal | Tone::Safe) if !self.repeated_by.is_empty() => {
                (format!("Handled twice by {}", self.repeated_by.join(", ")), Tone::Warning)
            }
            (text, tone) => (text.to_owned(), tone),
        }
    }

    /// `orders-0`, or only the topic before the producer has chosen a partition.
    pub fn partition_name(&self) -> String {
        self.partition.map_or(self.topic.to_string(), |partition| text::partition(&self.topic, partition))
    }

    pub fn stored_on_text(&self) -> String {
        match &self.stored_on[..] {
            [] => "No broker".to_owned(),
            [only] => format!("Broker {only} only"),
            brokers => format!("Brokers {}", text::list(brokers)),
        }
    }
}

fn repeating_groups(entry: &RecordEntry) -> Vec<Rc<str>> {
    let steps = entry.details.iter().flat_map(|details| &details.steps);
    let groups = steps.filter_map(|(_, step)| match step {
        Step::Handled { group, is_repeated: true, .. } => Some(group.clone()),
        _ => None,
    });
    groups.collect::<BTreeSet<_>>().into_iter().collect()
}

impl RecordText {
    pub(crate) fn new(topic: &str, key: Option<&Content>, value: Option<&Content>, ledger: &Ledger) -> Self {
        let line = |content: &Content| format::line(content, Format::Text).into();
        let hue = match key.map(|key| ledger.key_hue(topic, &key.bytes)) {
            Some(KeyHue::Known(hue)) => Some(hue),
            Some(KeyHue::Unknown) | None => None,
        };
        Self { key: key.map(line), value: value.map(line), hue }
    }

    pub(crate) fn of_entry(entry: &RecordEntry, ledger: &Ledger) -> Option<Self> {
        let (key, value) = entry.details.as_ref()?.content.as_ref()?;
        let content = |preview: &Preview| Content { bytes: preview.bytes.to_vec(), len: preview.len };
        let key = key.as_ref().map(content);
        let value = value.as_ref().map(content);
        Some(Self::new(&ledger.records().stream_of(entry).topic, key.as_ref(), value.as_ref(), ledger))
    }
}

/// How much attention something needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Normal,
    Safe,
    Warning,
    Bad,
}

impl Tone {
    /// The name that CSS classes use.
    pub const fn slug(self) -> &'static str {
        match self {
            Self::Normal => "tone-normal",
            Self::Safe => "tone-safe",
            Self::Warning => "tone-warning",
            Self::Bad => "tone-bad",
        }
    }
}

pub const fn describe_fate(fate: Fate) -> (&'static str, Tone) {
    match fate {
        Fate::Sending => ("Sending", Tone::Normal),
        Fate::Acknowledged => ("Acknowledged", Tone::Normal),
        Fate::Stored => ("Stored", Tone::Normal),
        Fate::Retried => ("Retried, stored once", Tone::Safe),
        Fate::Duplicated => ("Duplicated", Tone::Warning),
        Fate::AcknowledgedThenLost => ("Acknowledged, then lost", Tone::Bad),
        Fate::SentThenLost => ("Sent, then lost", Tone::Bad),
        Fate::NeverStored => ("Sent, never stored", Tone::Bad),
        Fate::Failed => ("Failed", Tone::Warning),
        Fate::FailedButStored => ("Failed, but stored", Tone::Warning),
        Fate::Aborted => ("Aborted", Tone::Normal),
        Fate::Compacted => ("Compacted", Tone::Normal),
        Fate::Deleted => ("Deleted", Tone::Normal),
    }
}

/// The exceptions among a producer's records, each with the filter that lists them.
pub fn outcomes(counts: &Counts) -> Vec<(String, Tone, FateFilter)> {
    let is_safe = counts.lost() == 0 && counts.duplicated == 0;
    let (retried, retried_tone) = if is_safe { ("retried, 0 lost", Tone::Safe) } else { ("retried", Tone::Normal) };
    let all = [
        (counts.acknowledged_then_lost, "acknowledged, then lost", Tone::Bad, FateFilter::Lost),
        (counts.sent_then_lost, "sent, then lost", Tone::Bad, FateFilter::Lost),
        (counts.never_stored, "sent, never stored", Tone::Bad, FateFilter::Lost),
        (counts.duplicated, "duplicated", Tone::Warning, FateFilter::Duplicated),
        (counts.failed, "failed", Tone::Warning, FateFilter::Failed),
        (counts.retried, retried, retried_tone, FateFilter::Retried),
    ];
    let present = all.into_iter().filter(|(count, ..)| *count > 0);
    present
        .map(|(count, label, tone, filter)| (format!("{} {label}", text::format_number(count)), tone, filter))
        .collect()
}
