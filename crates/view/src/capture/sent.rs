//! Searches the ledger for the records that producers have sent.

use std::rc::Rc;

use shore_base::Collect;
use shore_ledger::{KeyHue, Ledger, Outcome, Preview, RecordEntry, RecordEvent, RecordId};

use super::Nodes;
use crate::message::format::{self, Format};
use crate::message::{Content, OutcomeFilter, RecordText, SentPage, SentQuery, SentRecord};

/// The newest records that match the query, among those whose details the ledger still has.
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
            && matches(query.filter, entry)
            && is_topic(&records.stream_of(entry).topic)
            && (needle.is_empty() || has_text(entry))
    };
    let rows = records.newest_first().filter(is_listed).take(query.limit);
    SentPage {
        counts: records.counts(|stream| is_topic(&stream.topic)),
        rows: rows.map(|(id, entry)| Rc::new(sent_record(id, entry, ledger, nodes))).collect(),
    }
}

fn repeating_groups(entry: &RecordEntry) -> Vec<Rc<str>> {
    let events = entry.details.iter().flat_map(|details| &details.events);
    let groups = events.filter_map(|(_, event)| match event {
        RecordEvent::Handled { group, is_repeated: true, .. } => Some(group.clone()),
        _ => None,
    });
    groups.collect_set().into_iter().collect()
}

pub(super) fn sent_record(id: RecordId, entry: &RecordEntry, ledger: &Ledger, nodes: &Nodes) -> SentRecord {
    let stream = ledger.records().stream_of(entry);
    let appends = entry.appends().filter(|_| !matches!(entry.outcome(), Outcome::Compacted | Outcome::Deleted));
    let brokers = appends.flat_map(|at| nodes.brokers_with(&stream.topic, entry.partition.unwrap_or(-1), at));
    let mut stored_on: Vec<i32> = brokers.collect();
    stored_on.sort_unstable();
    stored_on.dedup();
    let redelivery = entry.most_delivered_step().filter(|step| step.delivery_count > 1);
    SentRecord {
        id,
        sent_micros: entry.sent_at.as_micros(),
        producer: stream.producer.clone(),
        topic: stream.topic.clone(),
        partition: entry.partition,
        offset: entry.appends().next_back().map(|(offset, _)| offset),
        content: entry_text(entry, ledger, nodes),
        outcome: entry.outcome(),
        retry_reason: entry.retry_reason().map(Into::into),
        stored_on,
        repeated_by: repeating_groups(entry),
        redelivered: redelivery.map(|step| (step.group.clone(), step.delivery_count)),
    }
}

fn matches(filter: OutcomeFilter, entry: &RecordEntry) -> bool {
    match filter {
        OutcomeFilter::All => true,
        OutcomeFilter::Lost => entry.outcome().is_lost(),
        OutcomeFilter::Duplicated => entry.outcome() == Outcome::Duplicated,
        OutcomeFilter::HandledTwice => entry.is_handled_twice,
        OutcomeFilter::Retried => entry.is_retried(),
        OutcomeFilter::Failed => entry.has_failed(),
    }
}

pub(super) fn record_text(topic: &str, key: Option<&Content>, value: Option<&Content>, ledger: &Ledger) -> RecordText {
    let line = |content: &Content| format::line(content.readable(), Format::Text).into();
    let hue = match key.map(|key| ledger.key_hue(topic, &key.bytes)) {
        Some(KeyHue::Known(hue)) => Some(hue),
        Some(KeyHue::Unknown) | None => None,
    };
    RecordText { key: key.map(line), value: value.map(line), hue }
}

pub(super) fn entry_text(entry: &RecordEntry, ledger: &Ledger, nodes: &Nodes) -> Option<RecordText> {
    let (key, value) = entry.details.as_ref()?.content.as_ref()?;
    let content = |preview: &Preview| {
        let mut content = Content { bytes: preview.bytes.to_vec(), len: preview.len, ..Content::default() };
        nodes.schemas.decode_and_truncate(&mut content, usize::MAX);
        content
    };
    let mut key = key.as_ref().map(content);
    let mut value = value.as_ref().map(content);
    let topic = &ledger.records().stream_of(entry).topic;
    nodes.serdes.decode(topic, key.as_mut(), value.as_mut());
    Some(record_text(topic, key.as_ref(), value.as_ref(), ledger))
}
