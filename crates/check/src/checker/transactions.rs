//! Invariants about transactions, from what producers did and consumers read.

use bytes::Bytes;
use shore_base::SmallMap;
use shore_client::Isolation;
use shore_sim::{Action, ActorEvent, ActorId, ClientSpec, Event, EventKind, TransactionStep};
use std::collections::{BTreeMap, BTreeSet};

use super::BrokenInvariant;
use super::records::ReadRecords;
use super::topics::Topics;
use crate::counts::Counts;

const COMMITTED_ONLY: &str = "42: consumers with read_committed get committed records only";
const ATOMIC: &str = "41: all records of a transaction are committed, or none";
const EXACTLY_ONCE: &str = "39: processors write each record once";
const ORDER: &str = "28: processors keep the order of each key";

#[derive(Default)]
pub(crate) struct TransactionChecker {
    transactions: Vec<Transaction>,
    /// The current or latest transaction of each client, as an index into `transactions`.
    current: SmallMap<ActorId, usize>,
    /// The names of consumers and processors that read committed records only.
    committed_only: BTreeSet<String>,
    /// The topics that processors read and write.
    processed: BTreeSet<(String, String)>,
    names: SmallMap<ActorId, String>,
    /// The transactions that contain a record, by topic and value.
    transactions_of: BTreeMap<(String, Bytes), Vec<usize>>,
    keys: BTreeMap<Bytes, Bytes>,
}

#[derive(Clone, Debug)]
struct Transaction {
    client: String,
    outcome: Outcome,
    /// Topics and values.
    records: Vec<(String, Bytes)>,
}

/// Open -> Committing -> Committed or Aborted; Open -> Aborted. If the client disappears, the outcome stays Open or
/// Committing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Open,
    /// The client asked for the commit. The coordinator may have committed the transaction.
    Committing,
    Committed,
    Aborted,
}

impl TransactionChecker {
    pub fn observe(&mut self, event: &Event, counts: &mut Counts) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        match &event.kind {
            EventKind::Acted(action) if let Some(Action::Add(spec)) = action.downcast_ref() => self.add_spec(spec),
            EventKind::ActorAdded { actor, name } => {
                self.names.insert(*actor, name.clone());
            }
            EventKind::Actor { actor, event: ActorEvent::Produced { topic, values, keys, .. } } => {
                self.on_produced(*actor, topic, values, keys);
            }
            EventKind::Actor { actor, event: ActorEvent::Transaction(step) } => {
                self.on_transaction_step(*actor, step, counts);
            }
            EventKind::Actor { actor, event: ActorEvent::Consumed { topic, partition, records } }
                if self.names.get(actor).is_some_and(|name| self.committed_only.contains(name)) =>
            {
                counts.read_committed += records.len() as u64;
                for (offset, value) in records {
                    let value = value.clone().unwrap_or_default();
                    broken.extend(self.check_is_committed(topic, *partition, *offset, &value));
                }
            }
            _ => {}
        }
        broken
    }

    fn add_spec(&mut self, spec: &ClientSpec) {
        match spec {
            ClientSpec::Consumer(spec) if spec.isolation == Isolation::ReadCommitted => {
                self.committed_only.insert(spec.name.clone());
            }
            ClientSpec::Processor(spec) => {
                self.committed_only.insert(spec.name.clone());
                self.processed.insert((spec.from.clone(), spec.to.clone()));
            }
            ClientSpec::Producer(_) | ClientSpec::Consumer(_) | ClientSpec::Streams(_) | ClientSpec::Worker(_) => {}
        }
    }

    fn on_produced(&mut self, actor: ActorId, topic: &str, values: &[Bytes], keys: &[Option<Bytes>]) {
        for (value, key) in values.iter().zip(keys) {
            if let Some(key) = key {
                self.keys.insert(value.clone(), key.clone());
            }
            // Records without a transaction count as committed.
            let Some(&transaction) = self.current.get(&actor) else { continue };
            self.transactions[transaction].records.push((topic.to_owned(), value.clone()));
            self.transactions_of.entry((topic.to_owned(), value.clone())).or_default().push(transaction);
        }
    }

    fn on_transaction_step(&mut self, actor: ActorId, step: &TransactionStep, counts: &mut Counts) {
        let outcome = match step {
            TransactionStep::Began => {
                let client = self.names.get(&actor).cloned().unwrap_or_default();
                self.current.insert(actor, self.transactions.len());
                self.transactions.push(Transaction { client, outcome: Outcome::Open, records: Vec::new() });
                return;
            }
            TransactionStep::Fatal { .. } => {
                counts.producers_lost += 1;
                self.current.remove(&actor);
                return;
            }
            TransactionStep::Committing => Outcome::Committing,
            TransactionStep::Committed => {
                counts.transactions_committed += 1;
                Outcome::Committed
            }
            TransactionStep::Aborted => {
                counts.transactions_aborted += 1;
                Outcome::Aborted
            }
            TransactionStep::Aborting { .. }
            | TransactionStep::Ready { .. }
            | TransactionStep::OffsetsSent { .. }
            | TransactionStep::Failed { .. } => return,
        };
        if let Some(&transaction) = self.current.get(&actor) {
            self.transactions[transaction].outcome = outcome;
        }
    }

    /// Invariant 42 for one record that a consumer with `read_committed` got.
    fn check_is_committed(&self, topic: &str, partition: i32, offset: i64, value: &Bytes) -> Option<BrokenInvariant> {
        let transactions = self.transactions_of.get(&(topic.to_owned(), value.clone()))?;
        let transactions: Vec<&Transaction> = transactions.iter().map(|index| &self.transactions[*index]).collect();
        let may_be_committed =
            |transaction: &&Transaction| matches!(transaction.outcome, Outcome::Committing | Outcome::Committed);
        if transactions.iter().any(may_be_committed) {
            return None;
        }
        let outcomes: Vec<String> = transactions
            .iter()
            .map(|transaction| format!("{}: {:?}", transaction.client, transaction.outcome))
            .collect();
        let details = format!(
            "{value:?} at {offset} of {topic}-{partition} was read, but its transactions are {}",
            outcomes.join(", ")
        );
        Some((COMMITTED_ONLY, details))
    }

    /// Whether a record is known to be committed.
    pub fn is_committed(&self, topic: &str, value: &Bytes) -> bool {
        let transactions = self.transactions_of.get(&(topic.to_owned(), value.clone()));
        let is_committed = |&index: &usize| self.transactions[index].outcome == Outcome::Committed;
        transactions.is_none_or(|transactions| transactions.iter().any(is_committed))
    }

    /// Called at the end of a run, when all processors have read their topics to the end. `committed` has all records
    /// that a consumer with `read_committed` gets.
    pub fn finish(&self, committed: &ReadRecords, topics: &Topics) -> Vec<BrokenInvariant> {
        let mut broken: Vec<BrokenInvariant> = Vec::new();
        // How often each record was read, by topic and value.
        let mut counts: BTreeMap<(&str, &Bytes), u64> = BTreeMap::new();
        for ((topic, partition), log) in committed {
            for (offset, value) in log {
                *counts.entry((topic, value)).or_default() += 1;
                broken.extend(self.check_is_committed(topic, *partition, *offset, value));
            }
        }
        broken.extend(self.find_partial_transactions(&counts, topics));
        broken.extend(self.compare_processed_topics(&counts, topics));
        broken.extend(self.find_order_violations(committed, topics));
        broken
    }

    fn find_partial_transactions(
        &self,
        counts: &BTreeMap<(&str, &Bytes), u64>,
        topics: &Topics,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        let keeps_all_records = |transaction: &&Transaction| {
            let mut changes = transaction.records.iter().map(|(topic, _)| topics.changes(topic));
            !transaction.records.is_empty() && !changes.any(|changes| changes.compacted || changes.trimmed)
        };
        for transaction in self.transactions.iter().filter(keeps_all_records) {
            let is_read = |(topic, value): &&(String, Bytes)| counts.contains_key(&(topic.as_str(), value));
            let read = transaction.records.iter().filter(is_read).count();
            let is_complete = read == transaction.records.len();
            let is_valid = match transaction.outcome {
                Outcome::Committed => is_complete,
                Outcome::Committing => is_complete || read == 0 || self.was_retried(transaction),
                // Checked by invariant 42: these records may be read only if another transaction wrote them too.
                Outcome::Open | Outcome::Aborted => true,
            };
            if !is_valid {
                let Transaction { client, outcome, records } = transaction;
                let missing: Vec<_> = records.iter().filter(|record| !is_read(record)).collect();
                let details =
                    format!("a transaction of {client} ({outcome:?}) has {read} records, but lacks {missing:?}");
                broken.push((ATOMIC, details));
            }
        }
        broken
    }

    /// Whether another transaction wrote some of the same records, as a processor does after an abort.
    fn was_retried(&self, transaction: &Transaction) -> bool {
        transaction.records.iter().any(|record| self.transactions_of[record].len() > 1)
    }

    /// Invariant 39: the topic that a processor writes has the same records as the topic that it reads.
    fn compare_processed_topics(
        &self,
        counts: &BTreeMap<(&str, &Bytes), u64>,
        topics: &Topics,
    ) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for (from, to) in &self.processed {
            if topics.changes(from).trimmed || topics.changes(to).trimmed {
                continue;
            }
            for ((topic, value), count) in counts {
                let count_in = |topic: &str| counts.get(&(topic, *value)).copied().unwrap_or(0);
                if topic == from && count_in(to) != *count {
                    let details = format!("{value:?} is {count} times in {from} and {} times in {to}", count_in(to));
                    broken.push((EXACTLY_ONCE, details));
                }
                if topic == to && count_in(from) == 0 {
                    broken.push((EXACTLY_ONCE, format!("{value:?} is in {to}, but not in {from}")));
                }
            }
        }
        broken
    }

    /// Invariant 28: records with the same key keep the order that they have in the processor's source.
    fn find_order_violations(&self, committed: &ReadRecords, topics: &Topics) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for (from, to) in self.processed.iter().filter(|(from, _)| !topics.changes(from).trimmed) {
            // `None` for a record that the source has twice, which invariant 27 checks.
            let mut source_offsets: BTreeMap<&Bytes, Option<i64>> = BTreeMap::new();
            for (offset, value) in committed.iter().filter(|((topic, _), _)| topic == from).flat_map(|(_, log)| log) {
                source_offsets.entry(value).and_modify(|known| *known = None).or_insert(Some(*offset));
            }
            for ((topic, partition), log) in committed.iter().filter(|((topic, _), _)| topic == to) {
                let mut last_offsets: BTreeMap<&Bytes, i64> = BTreeMap::new();
                for (offset, value) in log {
                    let Some(&Some(source)) = source_offsets.get(value) else {
                        continue;
                    };
                    let Some(key) = self.keys.get(value) else {
                        continue;
                    };
                    if last_offsets.insert(key, source).is_some_and(|before| before >= source) {
                        let details =
                            format!("{value:?} at {offset} of {topic}-{partition} follows a later record of its key");
                        broken.push((ORDER, details));
                    }
                }
            }
        }
        broken
    }
}
