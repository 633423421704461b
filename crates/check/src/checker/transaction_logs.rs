//! Invariants about transactions, from the events of coordinators and the batches in the logs: allowed state changes,
//! fenced producers, and the aborted transactions that fetch responses list.

use shore_base::{SmallMap, Uuid};
use shore_broker::txn::{TransactionState, TxnEvent};
use shore_wire::batch::{BatchView, ControlKind};
use shore_wire::messages::fetch_response::PartitionData;
use shore_wire::messages::{EndTxnRequest, InitProducerIdResponse};
use std::collections::{BTreeMap, BTreeSet};

use super::BrokenInvariant;

const STATE_CHANGES: &str = "40: a transaction changes its state only as Apache Kafka allows";
const ABORTED_LIST: &str = "44: fetch responses list the aborted transactions";
const FENCED: &str = "45: fenced producers are rejected";

/// The first version of EndTxn that bumps the epoch.
const EPOCH_BUMP_VERSION: i16 = 5;

/// A topic's id and a partition.
type PartitionKey = (Uuid, i32);

#[derive(Default)]
pub(crate) struct TransactionLogChecker {
    /// The newest epoch of each producer id.
    epochs: BTreeMap<i64, i16>,
    /// The producer id, the epoch and `committed` of each EndTxn request whose version does not bump the epoch.
    ends_without_bump: BTreeSet<(i64, i16, bool)>,
    /// All batches that were fetched, by base offset.
    logs: BTreeMap<PartitionKey, BTreeMap<i64, Batch>>,
    fetches: Vec<CommittedFetch>,
}

#[derive(Clone, Copy, Debug)]
struct Batch {
    last_offset: i64,
    producer_id: i64,
    epoch: i16,
    is_transactional: bool,
    /// Set if the batch is a marker that ends a transaction.
    marker: Option<ControlKind>,
}

/// A fetch response to a client that reads committed records only.
struct CommittedFetch {
    log: PartitionKey,
    first_offset: i64,
    last_offset: i64,
    log_start_offset: i64,
    /// The aborted transactions that the response lists: producer id and first offset.
    aborted: BTreeSet<(i64, i64)>,
}

struct AbortedTransaction {
    producer_id: i64,
    first_offset: i64,
    marker_offset: i64,
}

/// Watches the transaction coordinator of one broker.
#[derive(Default)]
pub(crate) struct TransactionStates {
    /// The last known state of each transactional id.
    states: SmallMap<String, TransactionState>,
}

impl TransactionStates {
    pub fn observe(&mut self, event: &TxnEvent) -> Option<BrokenInvariant> {
        match event {
            TxnEvent::StateChanged { transactional_id, from, to, .. } => {
                let previous = self.states.insert(transactional_id.to_string(), *to);
                let is_consistent = previous.is_none_or(|previous| Some(previous) == *from);
                let is_allowed = from.is_none_or(|from| allowed_predecessors(*to).contains(&from));
                (!is_consistent || !is_allowed).then(|| {
                    let details = format!("{transactional_id} was {previous:?} and changed from {from:?} to {to:?}");
                    (STATE_CHANGES, details)
                })
            }
            TxnEvent::Expired { transactional_id } => {
                self.states.remove(&**transactional_id);
                None
            }
            TxnEvent::TimedOut { .. } => None,
        }
    }
}

impl TransactionLogChecker {
    pub fn record_producer_epoch(&mut self, response: &InitProducerIdResponse) {
        if response.error_code == 0 {
            let epoch = self.epochs.entry(response.producer_id).or_insert(response.producer_epoch);
            *epoch = response.producer_epoch.max(*epoch);
        }
    }

    pub fn record_end_request(&mut self, request: &EndTxnRequest, version: i16) {
        if version < EPOCH_BUMP_VERSION {
            self.ends_without_bump.insert((request.producer_id, request.producer_epoch, request.committed));
        }
    }

    /// The request's producer epoch and the newest epoch, if the coordinator can tell that the producer is fenced.
    pub fn fenced_epoch(&self, request: &EndTxnRequest, version: i16) -> Option<(i16, i16)> {
        let newest = *self.epochs.get(&request.producer_id)?;
        // If the successor ends a transaction without a bump, the coordinator's state is the same as after this
        // request. So Apache Kafka takes the request for a retry too.
        let looks_like_retry = version >= EPOCH_BUMP_VERSION
            && request.producer_epoch == newest - 1
            && self.ends_without_bump.contains(&(request.producer_id, newest, request.committed));
        (request.producer_epoch < newest && !looks_like_retry).then_some((request.producer_epoch, newest))
    }

    /// Invariant 45: a fenced producer cannot end a transaction.
    pub fn check_transaction_end(&self, fenced: Option<(i16, i16)>, error_code: i16) -> Option<BrokenInvariant> {
        let (epoch, newest) = fenced.filter(|_| error_code == 0)?;
        Some((FENCED, format!("a producer with epoch {epoch} ended a transaction, while {newest} is the newest")))
    }

    pub fn record_fetched_batch(&mut self, log: PartitionKey, batch: &BatchView<'_>) {
        let marker = || {
            let records = batch.records(1 << 10).ok()?;
            ControlKind::of(&records.iter().next()?.ok()?)
        };
        let fetched = Batch {
            last_offset: batch.last_offset(),
            producer_id: batch.producer_id(),
            epoch: batch.producer_epoch(),
            is_transactional: batch.is_transactional(),
            marker: if batch.is_control() { marker() } else { None },
        };
        self.logs.entry(log).or_default().insert(batch.base_offset(), fetched);
    }

    /// Only responses to clients that read committed records have a list of aborted transactions.
    pub fn record_aborted_transactions(
        &mut self,
        log: PartitionKey,
        first_offset: i64,
        last_offset: i64,
        data: &PartitionData,
    ) {
        let Some(aborted) = &data.aborted_transactions else { return };
        let aborted = aborted.iter().map(|aborted| (aborted.producer_id, aborted.first_offset)).collect();
        let log_start_offset = data.log_start_offset;
        self.fetches.push(CommittedFetch { log, first_offset, last_offset, log_start_offset, aborted });
    }

    /// Called at the end of a run, when all logs have been read.
    pub fn finish(&self) -> Vec<BrokenInvariant> {
        let mut broken = Vec::new();
        for (log, batches) in &self.logs {
            broken.extend(check_producer_epochs(log, batches));
            let Some(aborted) = aborted_transactions(batches) else { continue };
            broken.extend(
                self.fetches
                    .iter()
                    .filter(|fetch| fetch.log == *log)
                    .filter_map(|fetch| fetch.check(&aborted, batches)),
            );
        }
        broken
    }
}

impl CommittedFetch {
    /// Invariant 44: the response lists the aborted transactions. It may list later transactions too: the broker
    /// chooses the list before it truncates the records to the size limit. It may omit a transaction that has no
    /// records in the response, or list a later first offset: a replica that began at the leader's log start offset has
    /// never seen the earlier records.
    fn check(&self, aborted: &[AbortedTransaction], batches: &BTreeMap<i64, Batch>) -> Option<BrokenInvariant> {
        let relevant = aborted.iter().filter(|aborted| aborted.marker_offset >= self.first_offset);
        let has_records = |aborted: &&AbortedTransaction| {
            let mut fetched = batches.range(aborted.first_offset..aborted.marker_offset);
            fetched.any(|(&base_offset, batch)| {
                batch.producer_id == aborted.producer_id
                    && base_offset <= self.last_offset
                    && batch.last_offset >= self.first_offset
            })
        };
        // The true first offset, and the first one that this replica has.
        let valid_entries = |aborted: &AbortedTransaction| {
            let mut stored = batches.range(aborted.first_offset..aborted.marker_offset);
            let first_stored = stored.find(|(_, batch)| {
                batch.producer_id == aborted.producer_id && batch.last_offset >= self.log_start_offset
            });
            let first_stored = first_stored.map_or(aborted.first_offset, |(&base_offset, _)| base_offset);
            [aborted.first_offset, first_stored].map(|offset| (aborted.producer_id, offset))
        };
        let is_missing = |entries: &[(i64, i64); 2]| !entries.iter().any(|entry| self.aborted.contains(entry));
        let missing = relevant.clone().filter(has_records).map(valid_entries).find(is_missing).map(|[entry, _]| entry);
        let relevant: Vec<(i64, i64)> = relevant.flat_map(valid_entries).collect();
        let unexpected = self.aborted.iter().find(|listed| !relevant.contains(listed));
        (missing.is_some() || unexpected.is_some()).then(|| {
            let first = self.first_offset;
            let last = self.last_offset;
            let partition = self.log.1;
            let details = format!(
                "in the response with offsets {first} to {last} of partition {partition}, {missing:?} is missing and \
                 {unexpected:?} is wrong"
            );
            (ABORTED_LIST, details)
        })
    }
}

/// The aborted transactions of a log. `None` if some of its batches were not read.
fn aborted_transactions(batches: &BTreeMap<i64, Batch>) -> Option<Vec<AbortedTransaction>> {
    let mut aborted = Vec::new();
    let mut open = BTreeMap::new();
    let mut next_offset = 0;
    for (&base_offset, batch) in batches {
        if base_offset != next_offset {
            return None;
        }
        next_offset = batch.last_offset + 1;
        let producer_id = batch.producer_id;
        match batch.marker {
            Some(kind) => {
                let first_offset = open.remove(&producer_id).filter(|_| kind == ControlKind::Abort);
                aborted.extend(first_offset.map(|first_offset| AbortedTransaction {
                    producer_id,
                    first_offset,
                    marker_offset: base_offset,
                }));
            }
            None if batch.is_transactional => {
                open.entry(producer_id).or_insert(base_offset);
            }
            None => {}
        }
    }
    Some(aborted)
}

/// Invariant 45: after a transactional batch or marker with a producer's new epoch, a log accepts no transactional
/// batch with an older epoch of that producer.
fn check_producer_epochs(log: &PartitionKey, batches: &BTreeMap<i64, Batch>) -> Option<BrokenInvariant> {
    let mut epochs: BTreeMap<i64, i16> = BTreeMap::new();
    for (offset, batch) in batches.iter().filter(|(_, batch)| batch.is_transactional) {
        let before = epochs.insert(batch.producer_id, batch.epoch).filter(|before| *before > batch.epoch);
        if let Some(before) = before {
            let Batch { producer_id, epoch, .. } = batch;
            let details =
                format!("producer {producer_id} wrote with epoch {epoch} after {before}, at {offset} of {log:?}");
            return Some((FENCED, details));
        }
    }
    None
}

/// The states from which Apache Kafka allows a change to this state.
fn allowed_predecessors(state: TransactionState) -> &'static [TransactionState] {
    use TransactionState::{
        CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit, PrepareEpochFence,
    };
    match state {
        Empty => &[Empty, CompleteCommit, CompleteAbort],
        Ongoing => &[Ongoing, Empty, CompleteCommit, CompleteAbort],
        PrepareCommit => &[Ongoing],
        PrepareAbort => &[Ongoing, PrepareEpochFence, Empty, CompleteCommit, CompleteAbort],
        CompleteCommit => &[PrepareCommit],
        CompleteAbort => &[PrepareAbort],
        Dead => &[Empty, CompleteAbort, CompleteCommit],
        PrepareEpochFence => &[Ongoing],
    }
}
