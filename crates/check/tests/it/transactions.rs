//! Simulated transactional producers and processors.

use bytes::Bytes;
use shore_client::TransactionState;
use shore_sim::snapshot::{ActorState, TransactionsSnapshot};
use shore_sim::{ActorEvent, Event, EventKind, TransactionStep};
use shore_wire::api::ApiKey;
use shore_wire::frame::decode_request_head;

use crate::cluster::Cluster;

impl Cluster {
    fn with_two_topics() -> Self {
        let mut cluster = Self::boot();
        cluster.act("create-topic name=t partitions=2");
        cluster.act("create-topic name=u partitions=2");
        cluster.advance(1);
        cluster
    }

    fn transactions(&self, name: &str) -> TransactionsSnapshot {
        let actor =
            self.world.snapshot().actors.into_iter().find(|actor| actor.name == name).expect("the client exists");
        match actor.state {
            ActorState::Producer { transactions: Some(transactions), .. }
            | ActorState::Processor { transactions, .. } => transactions,
            other => panic!("{name} has no transactions: {other:?}"),
        }
    }

    fn transaction_steps(&self) -> Vec<TransactionStep> {
        let step = |event: &Event| match &event.kind {
            EventKind::Actor { event: ActorEvent::Transaction(step), .. } => Some(step.clone()),
            _ => None,
        };
        self.events.iter().filter_map(step).collect()
    }

    fn count_requests(&self, api: ApiKey) -> usize {
        let is_request = |event: &&Event| match &event.kind {
            EventKind::Request { frame, .. } => {
                decode_request_head(frame).is_ok_and(|(head, _)| head.api_key == api.key())
            }
            _ => false,
        };
        self.events.iter().filter(is_request).count()
    }

    /// The events of a client.
    fn client_events(&self, name: &str) -> impl Iterator<Item = &ActorEvent> {
        let id = self.events.iter().find_map(|event| match &event.kind {
            EventKind::ActorAdded { actor, name: added } if added == name => Some(*actor),
            _ => None,
        });
        self.events.iter().filter_map(move |event| match &event.kind {
            EventKind::Actor { actor, event } if Some(*actor) == id => Some(event),
            _ => None,
        })
    }

    /// The sorted values of a producer's records. With `committed_only`, records of aborted transactions are left out.
    fn produced(&self, name: &str, committed_only: bool) -> Vec<Bytes> {
        let mut open = Vec::new();
        let mut all = Vec::new();
        for event in self.client_events(name) {
            match event {
                ActorEvent::Produced { values, .. } => open.extend(values.iter().cloned()),
                ActorEvent::Transaction(TransactionStep::Committed) => all.append(&mut open),
                ActorEvent::Transaction(TransactionStep::Aborted) if committed_only => open.clear(),
                _ => {}
            }
        }
        all.append(&mut open);
        all.sort();
        all
    }

    /// The sorted values of the records that a consumer got.
    fn consumed(&self, name: &str) -> Vec<Bytes> {
        let records = self.client_events(name).filter_map(|event| match event {
            ActorEvent::Consumed { records, .. } => Some(records),
            _ => None,
        });
        let mut values: Vec<Bytes> = records.flatten().filter_map(|(_, value)| value.clone()).collect();
        values.sort();
        values
    }
}

/// Sends 100 records a second, five in each transaction.
const BANK: &str = "add-producer name=bank topic=t generator=numbered rate=100 transactional-id=bank";

#[test]
fn each_transaction_of_a_producer_raises_its_epoch() {
    let mut cluster = Cluster::with_two_topics();
    cluster.act(&format!("{BANK} limit=98 transaction-aborts=30%"));
    cluster.advance(20);
    let transactions = cluster.transactions("bank");
    assert_eq!(transactions.committed + transactions.aborted, 20, "98 records, five in each transaction");
    assert!(transactions.committed > 0 && transactions.aborted > 0);
    assert_eq!(transactions.state, TransactionState::Ready);
    let snapshot = cluster.world.snapshot();
    let producing = |state: &ActorState| matches!(state, ActorState::Producer { acknowledged, failed, .. } if acknowledged + failed == 98);
    assert!(snapshot.actors.iter().any(|actor| producing(&actor.state)));
    let epochs = snapshot.actors.iter().filter_map(|actor| match actor.state {
        ActorState::Producer { producer_id, .. } => producer_id.map(|(_, epoch)| epoch),
        _ => None,
    });
    assert_eq!(epochs.collect::<Vec<_>>(), [20], "the epoch rises with each transaction");
    assert_eq!(
        cluster.count_requests(ApiKey::AddPartitionsToTxn),
        0,
        "with transaction.version 2 the brokers add the partitions"
    );
    assert_eq!(cluster.count_requests(ApiKey::EndTxn), 20);
}

#[test]
fn read_committed_hides_aborted_records_and_read_uncommitted_shows_them() {
    let mut cluster = Cluster::with_two_topics();
    cluster.act("add-consumer name=strict group=strict topics=t isolation=read_committed");
    cluster.act("add-consumer name=curious group=curious topics=t isolation=read_uncommitted");
    cluster.act(&format!("{BANK} limit=300 transaction-aborts=40%"));
    cluster.advance(2);
    cluster.act("add-consumer name=late group=late topics=t isolation=read_committed");
    cluster.advance(20);
    let committed = cluster.produced("bank", true);
    assert!((100..250).contains(&committed.len()), "{}", committed.len());
    assert_eq!(cluster.consumed("strict"), committed);
    assert_eq!(cluster.consumed("late"), committed);
    assert_eq!(cluster.consumed("curious"), cluster.produced("bank", false));
    for actor in cluster.world.snapshot().actors {
        if let ActorState::Consumer { partitions, .. } = actor.state {
            assert!(partitions.iter().all(|at| at.lag == Some(0)), "markers and aborted records do not count as lag");
        }
    }
}

#[test]
fn a_new_producer_fences_the_old_one_with_the_same_transactional_id() {
    let mut cluster = Cluster::with_two_topics();
    cluster.act("add-producer name=old topic=t generator=numbered rate=100 transactional-id=shared");
    cluster.advance(2);
    assert!(cluster.transactions("old").committed > 10);
    cluster.act("add-producer name=new topic=t generator=numbered rate=100 transactional-id=shared");
    cluster.advance(2);
    assert!(
        matches!(cluster.transactions("old").state, TransactionState::FatalError(_)),
        "{:?}",
        cluster.transactions("old")
    );
    let is_fenced = |step: &TransactionStep| match step {
        TransactionStep::Fatal { error } => ["PRODUCER_FENCED", "INVALID_PRODUCER_EPOCH"].contains(&error.as_str()),
        _ => false,
    };
    assert!(cluster.transaction_steps().iter().any(is_fenced), "{:?}", cluster.transaction_steps());
    assert!(cluster.transactions("new").committed > 10);
}

#[test]
fn the_coordinator_aborts_a_transaction_after_its_timeout() {
    let mut cluster = Cluster::with_two_topics();
    // A transaction would take 30 s.
    cluster.act(
        "add-producer name=slow topic=t generator=numbered rate=1 \
         transactional-id=slow transaction-records=30 transaction-timeout=10s",
    );
    cluster.advance(60);
    let transactions = cluster.transactions("slow");
    assert_eq!(transactions.committed, 0);
    let was_timed_out = |step: &&TransactionStep| match step {
        TransactionStep::Aborting { error: Some(error) } => error == "INVALID_PRODUCER_EPOCH",
        _ => false,
    };
    let steps = cluster.transaction_steps();
    assert!(steps.iter().filter(was_timed_out).count() >= 2, "{steps:?}");
    assert!(
        transactions.aborted >= 2,
        "with transaction.version 2 the producer continues with a new epoch: {transactions:?}"
    );
}

#[test]
fn a_stopped_producer_commits_its_open_transaction() {
    let mut cluster = Cluster::with_two_topics();
    cluster.act(&format!("{BANK} transaction-records=1000"));
    cluster.advance(5);
    cluster.act("stop actor=bank");
    cluster.advance(5);
    assert_eq!(cluster.transaction_steps().last(), Some(&TransactionStep::Committed));
    assert!(cluster.world.snapshot().actors.iter().all(|actor| actor.name != "bank"), "the client has left");
}

#[test]
fn a_processor_writes_each_record_once_and_commits_its_offsets_in_the_transaction() {
    let mut cluster = Cluster::with_two_topics();
    cluster.act("add-producer name=shop topic=t generator=numbered rate=100 limit=200");
    cluster.act("add-consumer name=strict group=strict topics=u isolation=read_committed");
    cluster.act("add-processor name=copy group=copies from=t to=u transaction-records=7 transaction-aborts=20%");
    cluster.advance(60);
    let processed = cluster.world.snapshot().actors.into_iter().find_map(|actor| match actor.state {
        ActorState::Processor { processed, partitions, .. } => {
            Some((processed, partitions.iter().map(|at| at.lag).sum()))
        }
        _ => None,
    });
    assert_eq!(processed, Some((200, Some(0))));
    assert!(cluster.transactions("copy").aborted > 0, "some transactions were aborted, and their records read again");
    assert_eq!(
        cluster.count_requests(ApiKey::AddOffsetsToTxn),
        0,
        "with transaction.version 2 the group coordinator adds the offsets"
    );
    assert!(cluster.count_requests(ApiKey::TxnOffsetCommit) > 20);
    assert_eq!(cluster.consumed("strict"), cluster.produced("shop", false), "the processor wrote each record once");
    cluster.act("stop actor=copy");
    cluster.advance(5);
    assert!(cluster.world.snapshot().actors.iter().all(|actor| actor.name != "copy"), "the client has left");
}
