//! The Records tab and the history of a record. The steps of the ledger say what has happened to a batch, and the log
//! has its records.

use std::collections::BTreeSet;
use std::rc::Rc;

use shore_ledger::live::{LiveLedger, Step, StepKind};
use shore_ledger::{Counts, Outcome, RecordId};
use shore_sim::World;

use super::clients::{acks_text, counts};
use super::shown;
use crate::capture::records::{self, RecoveredLogs};
use crate::capture::sent::record_text;
use crate::capture::{Nodes, ledger, share_groups};
use crate::message::{
    BatchState, Direction, OutcomeFilter, Record, RecordFilter, RecordHistory, RecordQuery, SeekTarget, SentPage,
    SentQuery, SentRecord,
};
use crate::text::{self, format_number};

/// A search reads at most this many records, because the page repeats it several times a second.
const MAX_SEARCHED_RECORDS: usize = 2_000;
const MAX_SEARCHED_BATCHES: usize = 500;

/// A consumer that reads a record again and again must not fill the panel.
const MAX_STEPS: usize = 40;

pub struct Reader<'a> {
    pub world: &'a World,
    pub live: &'a LiveLedger,
    pub nodes: &'a Nodes,
    pub recovered: &'a mut RecoveredLogs,
}

impl Reader<'_> {
    /// The newest records that match the query.
    pub fn page(&mut self, query: &SentQuery) -> SentPage {
        let is_topic = |topic: &str| query.topic.as_ref().is_none_or(|selected| **selected == *topic);
        let live = self.live;
        let retries = live.steps().filter(|step| matches!(step.kind, StepKind::Deduplicated { .. }));
        let retried: BTreeSet<_> = retries.map(|step| (&*step.topic, step.partition, step.offsets.start)).collect();
        let batches = live.steps().rev().filter_map(|step| {
            let outcome = outcome(step, retried.contains(&(&*step.topic, step.partition, step.offsets.start)))?;
            let is_listed = match query.filter {
                OutcomeFilter::All => true,
                OutcomeFilter::Duplicated => outcome == Outcome::Duplicated,
                OutcomeFilter::Retried => outcome == Outcome::Retried,
                OutcomeFilter::Lost | OutcomeFilter::HandledTwice | OutcomeFilter::Failed => false,
            };
            (is_listed && is_topic(&step.topic) && *step.topic != *shore_registry::TOPIC).then_some((step, outcome))
        });
        let needle = query.text.to_lowercase();
        let mut rows = Vec::new();
        let mut budget = MAX_SEARCHED_RECORDS;
        for (step, outcome) in batches.take(MAX_SEARCHED_BATCHES) {
            let wanted = if needle.is_empty() { budget.min(query.limit - rows.len()) } else { budget };
            let count = wanted.min((step.offsets.end - step.offsets.start) as usize);
            if count == 0 || rows.len() >= query.limit {
                break;
            }
            budget -= count;
            let found = self.read(step, step.offsets.end - count as i64, count);
            let found = found.iter().rev().map(|record| self.row(step, record.offset, Some(record), outcome));
            rows.extend(found.filter(|row| has_text(row, &needle)).map(Rc::new));
        }
        rows.truncate(query.limit);
        let mut total = Counts::default();
        for client in live.clients() {
            let written = client.producing.topics.iter().filter(|(topic, _)| is_topic(topic));
            let records: u64 = written.map(|(_, records)| records).sum();
            if records > 0 {
                total += counts(client, records as i64);
            }
        }
        SentPage { counts: total, rows }
    }

    /// `None` if the record is older than the steps of the ledger.
    pub fn history(&mut self, topic: &str, partition: i32, offset: i64) -> Option<RecordHistory> {
        let steps = self.live.history(topic, partition, offset);
        let append = *steps.first()?;
        let StepKind::Appended { acks, .. } = append.kind else { return None };
        let has = |is_kind: fn(&StepKind) -> bool| steps.iter().any(|step| is_kind(&step.kind));
        let record = self.read(append, offset, 1).pop();
        let outcome = match &record {
            _ if has(|kind| matches!(kind, StepKind::Lost { .. })) => Outcome::SentThenLost,
            _ if has(|kind| *kind == StepKind::Deleted) => Outcome::Deleted,
            None if self.is_gap(append, offset) => Outcome::Compacted,
            _ => outcome(append, has(|kind| matches!(kind, StepKind::Deduplicated { .. })))?,
        };
        let mut sentences: Vec<(u64, Rc<str>)> = Vec::new();
        for (index, step) in steps.iter().enumerate().take(MAX_STEPS) {
            sentences.push((step.at.as_micros(), sentence(step, &steps[..index]).into()));
        }
        let record = self.row(append, offset, record.as_deref(), outcome);
        Some(RecordHistory { record, acks: Some(acks_text(acks).into()), steps: sentences })
    }

    fn is_gap(&self, step: &Step, offset: i64) -> bool {
        ledger(self.world).partition(&step.topic, step.partition).is_some_and(|log| log.gaps.contains(offset))
    }

    /// The records that the log still has at `count` offsets of a step.
    fn read(&mut self, step: &Step, from: i64, count: usize) -> Vec<Rc<Record>> {
        let query = RecordQuery {
            topic: (*step.topic).into(),
            partition: Some(step.partition),
            from: SeekTarget::Offset(from),
            direction: Direction::Newer,
            limit: count,
            filter: RecordFilter::default(),
        };
        let page = records::read_with_uncommitted(&query, self.world, self.nodes, self.recovered);
        let mut found = page.unwrap_or_default().records;
        found.retain(|record| (from..from + count as i64).contains(&record.offset));
        found
    }

    fn row(&self, append: &Step, offset: i64, record: Option<&Record>, outcome: Outcome) -> SentRecord {
        let Step { topic, partition, .. } = append;
        let producer = if let StepKind::Appended { client, .. } = &append.kind { shown(client) } else { "".into() };
        let is_aborted = record.is_some_and(|record| record.state == BatchState::Aborted);
        let epochs = self.nodes.find(topic, *partition).map_or(&[][..], |(_, _, log)| &log.epochs);
        let epoch = epochs.iter().rfind(|(_, start)| *start <= offset).filter(|_| record.is_some());
        let text = |record: &Record| record_text(topic, record.key.as_ref(), record.value.as_ref(), ledger(self.world));
        SentRecord {
            retry_reason: None,
            // The page needs a key for each row, and finds the record by its offset.
            id: RecordId(((append.number as i64) << 24) + offset - append.offsets.start),
            sent_micros: append.at.as_micros(),
            producer,
            topic: (**topic).into(),
            partition: Some(*partition),
            offset: Some(offset),
            content: record.map(text),
            outcome: if is_aborted { Outcome::Aborted } else { outcome },
            stored_on: epoch.map(|it| self.nodes.brokers_with(topic, *partition, (offset, it.0))).unwrap_or_default(),
            repeated_by: Vec::new(),
            redelivered: None,
        }
    }
}

/// `None` unless the step is an append.
fn outcome(step: &Step, is_retried: bool) -> Option<Outcome> {
    match step.kind {
        StepKind::Appended { duplicate_of: Some(_), .. } => Some(Outcome::Duplicated),
        StepKind::Appended { .. } if is_retried => Some(Outcome::Retried),
        StepKind::Appended { .. } => Some(Outcome::Stored),
        _ => None,
    }
}

fn has_text(row: &SentRecord, needle: &str) -> bool {
    let content = row.content.iter().flat_map(|content| content.key.iter().chain(&content.value));
    needle.is_empty() || content.chain([&row.producer]).any(|text| text.to_lowercase().contains(needle))
}

fn sentence(step: &Step, earlier: &[&Step]) -> String {
    match &step.kind {
        StepKind::Appended { broker, client, duplicate_of, .. } => {
            let batch = text::count(step.offsets.end - step.offsets.start, "record");
            let appended = format!("Appended by broker {broker}, in a batch of {batch} from {}.", shown(client));
            match duplicate_of {
                Some(first) => format!("{appended} This is a retry of the batch at offset {}.", format_number(*first)),
                None => appended,
            }
        }
        StepKind::Deduplicated { broker, client } => {
            format!("Retried by {}. Broker {broker} recognized it, and did not append it again.", shown(client))
        }
        StepKind::Replicated { followers } => match &followers[..] {
            [] => "The high watermark passed it. No other replica was in sync.".to_owned(),
            [follower] => format!("Replicated to broker {follower}. The high watermark passed it."),
            _ => format!("Replicated to brokers {}. The high watermark passed it.", text::list(followers)),
        },
        StepKind::TransactionEnded { is_committed: true } => "Its transaction was committed.".to_owned(),
        StepKind::TransactionEnded { is_committed: false } => "Its transaction was aborted.".to_owned(),
        StepKind::Fetched { client, group, from } => {
            let is_of_group =
                |step: &&Step| matches!(&step.kind, StepKind::Fetched { group: other, .. } if other == group);
            let verb = if group.is_some() && earlier.iter().any(is_of_group) { "Fetched again" } else { "Fetched" };
            let of_group = group.as_ref().map(|group| format!(" of the group {}", shown(group))).unwrap_or_default();
            format!("{verb} by {}{of_group}, from offset {}.", shown(client), format_number(*from))
        }
        StepKind::Committed { group } => {
            format!("Committed past by {}, with offset {}.", shown(group), format_number(step.offsets.end))
        }
        StepKind::Shared(step) => share_groups::describe_step(step),
        StepKind::Lost { leader } => format!("Lost: broker {leader} became the leader, and does not have it."),
        StepKind::Deleted => "Deleted from the log.".to_owned(),
    }
}
