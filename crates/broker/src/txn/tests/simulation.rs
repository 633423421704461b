//! Randomized tests with producers that fence each other, failed writes, late markers and restarts. In every run each
//! transaction has one outcome, and a fenced producer stays fenced.

use std::collections::{BTreeMap, BTreeSet};

use shore_base::{Duration, Instant, Random, WallTime};
use shore_wire::error::ErrorCode;
use shore_wire::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use shore_wire::messages::{EndTxnRequest, InitProducerIdRequest};

use super::{WALL, coordinator, load, restarted};
use crate::coordinator::{Output, Records};
use crate::replica::WriteId;
use crate::request::RequestId;
use crate::txn::output::{Command, Markers, TxnResponse};
use crate::txn::state_machine::TxnCoordinator;

const SEEDS: u64 = 300;
const STEPS: usize = 400;
const IDS: [&str; 2] = ["x", "y"];
const CLIENTS: usize = 4;

/// Producer id and epoch. Clients share transactional ids.
type Identity = (i64, i16);

/// A request of a client.
#[derive(Clone, Copy, Debug)]
enum Request {
    Init,
    /// The client's identity, and the newest identity of the transactional id when the request was sent.
    Add(Identity, Option<Identity>),
    End(Identity, Option<Identity>),
}

struct Simulation {
    seed: u64,
    random: Random,
    transactions: TxnCoordinator,
    epoch: i32,
    now: Instant,
    log: Records,
    writes: Vec<(WriteId, Records)>,
    markers: Vec<Markers>,
    clients: [Option<Identity>; CLIENTS],
    requests: BTreeMap<RequestId, (usize, Request)>,
    next_request: u64,
    /// The newest identity of each transactional id.
    newest: [Option<Identity>; IDS.len()],
    /// Whether each transaction was committed, by the identity in its markers.
    outcomes: BTreeMap<Identity, bool>,
}

impl Simulation {
    fn new(seed: u64) -> Self {
        let mut simulation = Self {
            seed,
            random: Random::stream(seed, "transactions"),
            transactions: coordinator(0..1_000),
            epoch: 1,
            now: Instant::ZERO,
            log: Vec::new(),
            writes: Vec::new(),
            markers: Vec::new(),
            clients: [None; CLIENTS],
            requests: BTreeMap::default(),
            next_request: 0,
            newest: [None; IDS.len()],
            outcomes: BTreeMap::default(),
        };
        simulation.load();
        simulation
    }

    fn wall(&self) -> WallTime {
        WALL.at(self.now)
    }

    fn load(&mut self) {
        load(&mut self.transactions, &self.log, self.epoch, self.now);
        self.handle_outputs();
    }

    fn step(&mut self) {
        let client = self.random.below(CLIENTS as u64) as usize;
        match self.random.below(20) {
            0..=2 => self.init(client),
            3..=6 => self.add(client),
            7..=9 => self.end(client),
            10..=13 => self.complete_write(),
            14 => self.fail_writes(),
            15..=17 => self.report_marker_results(),
            18 => self.advance(),
            _ => self.restart(),
        }
        self.handle_outputs();
    }

    fn new_request(&mut self, client: usize, request: Request) -> RequestId {
        let id = RequestId(self.next_request);
        self.next_request += 1;
        self.requests.insert(id, (client, request));
        id
    }

    fn init(&mut self, client: usize) {
        let id = self.new_request(client, Request::Init);
        let mut request = InitProducerIdRequest::default();
        request.transactional_id = Some(IDS[client % IDS.len()].into());
        request.transaction_timeout_ms = 30_000;
        request.producer_id = -1;
        request.producer_epoch = -1;
        self.transactions.set_time(self.now, self.wall()).init_producer_id((id, 5), &request);
    }

    fn add(&mut self, client: usize) {
        let Some(identity) = self.clients[client] else { return };
        let newest = self.newest[client % IDS.len()];
        let id = self.new_request(client, Request::Add(identity, newest));
        let mut topic = AddPartitionsToTxnTopic::default();
        topic.name = "t".into();
        topic.partitions = vec![self.random.below(3) as i32];
        let mut transaction = AddPartitionsToTxnTransaction::default();
        transaction.transactional_id = IDS[client % IDS.len()].into();
        (transaction.producer_id, transaction.producer_epoch) = identity;
        transaction.topics = vec![topic];
        self.transactions.set_time(self.now, self.wall()).add_partitions((id, 5), &[transaction], vec![None]);
    }

    fn end(&mut self, client: usize) {
        let Some(identity) = self.clients[client] else { return };
        let newest = self.newest[client % IDS.len()];
        let id = self.new_request(client, Request::End(identity, newest));
        let mut request = EndTxnRequest::default();
        request.transactional_id = IDS[client % IDS.len()].into();
        (request.producer_id, request.producer_epoch) = identity;
        request.committed = self.random.below(2) == 0;
        self.transactions.set_time(self.now, self.wall()).end_txn((id, 5), &request);
    }

    /// The oldest write succeeds.
    fn complete_write(&mut self) {
        if !self.writes.is_empty() {
            let (write, records) = self.writes.remove(0);
            self.log.extend(records);
            self.transactions.set_time(self.now, self.wall()).finish_write(write, Ok(()));
        }
    }

    /// All writes in flight fail.
    fn fail_writes(&mut self) {
        for (write, _) in std::mem::take(&mut self.writes) {
            self.transactions.set_time(self.now, self.wall()).finish_write(write, Err(ErrorCode::KafkaStorageError));
        }
    }

    /// Reports results for random markers: some succeed, some fail, some are reported twice.
    fn report_marker_results(&mut self) {
        if self.markers.is_empty() {
            return;
        }
        let at = self.random.below(self.markers.len() as u64) as usize;
        let markers = self.markers[at].clone();
        if self.random.below(4) > 0 {
            self.markers.remove(at);
        }
        let results: Vec<_> = markers
            .partitions
            .iter()
            .map(|(topic, partition)| {
                let failed = self.random.below(4) == 0;
                let error = if failed { ErrorCode::NotLeaderOrFollower } else { ErrorCode::None };
                (topic.clone(), *partition, error)
            })
            .collect();
        self.transactions.set_time(self.now, self.wall()).handle_marker_results(&markers, results);
    }

    fn advance(&mut self) {
        self.now = self.now + Duration::from_millis(self.random.below(12_000));
        self.transactions.set_time(self.now, self.wall()).wake();
    }

    /// Loses the writes in flight. Open requests get no response.
    fn restart(&mut self) {
        self.writes.clear();
        self.markers.clear();
        self.requests.clear();
        self.epoch += 1;
        self.transactions = restarted(&self.transactions);
        self.load();
    }

    fn handle_outputs(&mut self) {
        while let Some(output) = self.transactions.poll() {
            match output {
                Output::Append { records, write, .. } => self.writes.push((write, records)),
                Output::Respond { request, response } => {
                    let (client, request) = self.requests.remove(&request).expect("one response per request");
                    self.handle_response(client, request, &response);
                }
                Output::AppendMarker { .. } => unreachable!("no transaction writes to this topic"),
                Output::Command(Command::RefillProducerIds) => {}
                Output::Command(Command::SendMarkers(markers)) => {
                    // All markers of a transaction have the same outcome, also after a restart.
                    let identity = (markers.producer_id, markers.producer_epoch);
                    let outcome = *self.outcomes.get(&identity).unwrap_or(&markers.commit);
                    assert_eq!(outcome, markers.commit, "seed {}: {identity:?} has two outcomes", self.seed);
                    self.outcomes.insert(identity, outcome);
                    self.markers.push(markers);
                }
                Output::Event(_) => {}
            }
        }
    }

    fn handle_response(&mut self, client: usize, request: Request, response: &TxnResponse) {
        let newest = &mut self.newest[client % IDS.len()];
        match (request, response) {
            (Request::Init, TxnResponse::InitProducerId(body)) if body.error_code == 0 => {
                let identity = (body.producer_id, body.producer_epoch);
                assert!(newest.is_none_or(|newest| identity > newest), "seed {}: {identity:?} twice", self.seed);
                *newest = Some(identity);
                self.clients[client] = Some(identity);
            }
            (Request::Add(identity, before), TxnResponse::AddPartitionsToTxn(body)) => {
                let code = body.results_by_transaction[0].topic_results[0].results_by_partition[0].partition_error_code;
                let is_fenced = before.is_some_and(|newest| identity < newest);
                assert!(code != 0 || !is_fenced, "seed {}: {identity:?} was fenced by {before:?}", self.seed);
            }
            (Request::End(identity, before), TxnResponse::EndTxn(body)) if body.error_code == 0 => {
                let is_fenced = before.is_some_and(|newest| identity < newest);
                assert!(!is_fenced, "seed {}: {identity:?} was fenced by {before:?}", self.seed);
                let next = (body.producer_id, body.producer_epoch);
                assert!(next > identity, "seed {}: {identity:?} gets {next:?} as its next identity", self.seed);
                if self.clients[client] == Some(identity) {
                    self.clients[client] = Some(next);
                    *newest = (*newest).max(Some(next));
                }
            }
            _ => {}
        }
    }

    /// Runs until no write, marker or transaction is left open.
    fn settle(&mut self) {
        for _ in 0..20 {
            while !self.writes.is_empty() || !self.markers.is_empty() {
                self.complete_write();
                for markers in std::mem::take(&mut self.markers) {
                    let results: Vec<_> = markers
                        .partitions
                        .iter()
                        .map(|(topic, partition)| (topic.clone(), *partition, ErrorCode::None))
                        .collect();
                    self.transactions.set_time(self.now, self.wall()).handle_marker_results(&markers, results);
                }
                self.handle_outputs();
            }
            self.now = self.now + Duration::from_secs(10);
            self.transactions.set_time(self.now, self.wall()).wake();
            self.handle_outputs();
        }
    }
}

#[test]
fn each_transaction_has_one_outcome_and_fenced_producers_stay_fenced() {
    let mut outcomes = BTreeSet::default();
    for seed in 0..SEEDS {
        let mut simulation = Simulation::new(seed);
        for _ in 0..STEPS {
            simulation.step();
        }
        simulation.settle();
        let settled = simulation.transactions.view();
        for view in &settled {
            // Transactions that no client ended have timed out.
            assert!(view.pending.is_none() && view.state.is_idle(), "seed {seed}: {view:?}");
        }
        simulation.restart();
        // Transactional ids whose first write failed are not in the log.
        let stored: Vec<_> = settled.into_iter().filter(|view| view.producer_epoch >= 0).collect();
        assert_eq!(simulation.transactions.view(), stored, "seed {seed}: a restart is a replay");
        outcomes.extend(simulation.outcomes.values().copied());
    }
    assert_eq!(outcomes.len(), 2, "some are committed and some aborted");
}
