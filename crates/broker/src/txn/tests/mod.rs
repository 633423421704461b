//! Tests of the transaction coordinator, written as transcripts.
//!
//! `init i1 x` sends InitProducerId for the transactional id `x` as request `i1`. Lines that begin with `=` are the
//! expected output. Requests and responses are encoded in the newest version of their API, or in the version given with
//! `v=`. `marked` reports the results of all markers; `marked t:0=NOT_ENOUGH_REPLICAS` reports an error for partition 0
//! of topic `t`. `marked again` reports duplicate results for the markers that the previous `marked` line covered.

mod formatting;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use shore_base::{Duration, Instant, WallTime};
use shore_wire::api::ApiKey;
use shore_wire::error::ErrorCode;
use shore_wire::frame;
use shore_wire::messages::add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction};
use shore_wire::messages::{EndTxnRequest, InitProducerIdRequest, KafkaRequest, ListTransactionsRequest, StrBytes};
use shore_wire::records::transaction::TransactionRecord;

use super::config::TxnConfig;
use super::effects::Shared;
use super::output::{Command, Markers};
use super::state::TransactionState;
use super::state_machine::TxnCoordinator;
use crate::coordinator::{Output, Records};
use crate::replica::WriteId;
use crate::request::RequestId;
use formatting::{error, format_event, format_markers, format_record, format_response};

use crate::transcript::{Harness as _, Line};

/// One file per subject. `##` begins a scenario with a new coordinator.
const TRANSCRIPTS: &[(&str, &str)] = &[
    ("init", include_str!("init.txt")),
    ("add", include_str!("add.txt")),
    ("end_v1", include_str!("end_v1.txt")),
    ("end_v2", include_str!("end_v2.txt")),
    ("markers", include_str!("markers.txt")),
    ("storage", include_str!("storage.txt")),
    ("time", include_str!("time.txt")),
    ("describe", include_str!("describe.txt")),
];

#[test]
fn transcripts_match() {
    crate::transcript::check_all::<Harness>(TRANSCRIPTS);
}

#[test]
fn every_transition_is_one_that_kafka_allows() {
    use TransactionState::{
        CompleteAbort, CompleteCommit, Dead, Empty, Ongoing, PrepareAbort, PrepareCommit, PrepareEpochFence,
    };
    let all = [Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort, Dead, PrepareEpochFence];
    // Each state with the states that may precede it, copied from Apache Kafka.
    let allowed: &[(TransactionState, &[TransactionState])] = &[
        (Empty, &[Empty, CompleteCommit, CompleteAbort]),
        (Ongoing, &[Ongoing, Empty, CompleteCommit, CompleteAbort]),
        (PrepareCommit, &[Ongoing]),
        (PrepareAbort, &[Ongoing, PrepareEpochFence, Empty, CompleteCommit, CompleteAbort]),
        (CompleteCommit, &[PrepareCommit]),
        (CompleteAbort, &[PrepareAbort]),
        (Dead, &[Empty, CompleteAbort, CompleteCommit]),
        (PrepareEpochFence, &[Ongoing]),
    ];
    for (number, state) in all.into_iter().enumerate() {
        assert_eq!(usize::try_from(state.id()), Ok(number), "Kafka's numbers");
        assert_eq!(TransactionState::from_id(state.id()), Some(state));
        assert_eq!(TransactionState::from_name(state.name()), Some(state));
    }
    for (next, before) in allowed {
        for state in all {
            assert_eq!(state.can_transition_to(*next), before.contains(&state), "{state:?} to {next:?}");
        }
    }
}

fn number_at<T: std::str::FromStr>(line: &Line<'_>, index: usize) -> T {
    line.word(index).parse().unwrap_or_else(|_| panic!("{} is not a number", line.word(index)))
}

/// The transactional id. `-` is an empty one.
fn transactional_id(line: &Line<'_>) -> StrBytes {
    if line.word(2) == "-" { StrBytes::default() } else { line.word(2).into() }
}

/// A coordinator and its log. Time moves only with `advance`.
struct Harness {
    transactions: TxnCoordinator,
    epoch: i32,
    now: Instant,
    requests: BTreeMap<RequestId, (String, ApiKey, i16)>,
    next_request: u64,
    /// Records whose writes succeeded. A restart loads them.
    log: Records,
    /// After `hold`: writes in flight, until `written` or `fail`.
    writes: Vec<(WriteId, Records)>,
    hold: bool,
    markers: Vec<Markers>,
    /// The markers of the last `marked`.
    reported_markers: Vec<Markers>,
}

const WALL: WallTime = WallTime::from_millis(1_000_000);

fn coordinator(producer_ids: Range<i64>) -> TxnCoordinator {
    let mut shared = Shared::default();
    shared.producer_ids.unused = producer_ids;
    TxnCoordinator::new(TxnConfig::default(), shared)
}

/// A new coordinator, which must not use the producer ids of the old one again.
fn restarted(old: &TxnCoordinator) -> TxnCoordinator {
    coordinator(old.fx.shared.producer_ids.unused.clone())
}

impl crate::transcript::Harness for Harness {
    /// Options: `ids=` is the number of unused producer ids.
    fn new(options: &str) -> Self {
        let options = Line::parse(options);
        let mut harness = Self {
            transactions: coordinator(100..100 + options.number("ids", 100)),
            epoch: 1,
            now: Instant::ZERO,
            requests: BTreeMap::new(),
            next_request: 0,
            log: Vec::new(),
            writes: Vec::new(),
            hold: false,
            markers: Vec::new(),
            reported_markers: Vec::new(),
        };
        harness.load();
        harness
    }

    fn execute(&mut self, text: &str) -> Vec<String> {
        let line = Line::parse(text);
        let now = self.now;
        let wall = self.wall();
        match line.words[0] {
            "init" => self.init(&line),
            "add" | "verify" => self.add(&line),
            "offsets" => self.offsets(&line),
            "end" => self.end(&line),
            "describe" => {
                let ids = line.words[1..].iter().map(|id| if *id == "-" { "" } else { id });
                return ids.map(|id| self.describe(id)).collect();
            }
            "list" => return vec![self.list(&line)],
            "advance" => return self.advance(number_at(&line, 1)),
            "hold" => self.hold = true,
            "written" => {
                self.hold = false;
                for (write, records) in std::mem::take(&mut self.writes) {
                    self.log.extend(records);
                    self.transactions.set_time(now, wall).finish_write(write, Ok(()));
                }
            }
            "fail" => {
                self.hold = false;
                for (write, _) in std::mem::take(&mut self.writes) {
                    self.transactions.set_time(now, wall).finish_write(write, Err(error_named(line.word(1))));
                }
            }
            "marked" => self.report_marker_results(&line),
            "restart" => {
                self.epoch += 1;
                self.markers.clear();
                self.writes.clear();
                self.transactions = restarted(&self.transactions);
                self.load();
            }
            "begin" => self.transactions.begin_load(0, self.epoch, 1),
            "load" => self.load(),
            "unload" => self.transactions.set_time(now, wall).unload(0),
            "watch" => self.transactions.fx.observed = true,
            "forge" => self.forge_epoch(&line),
            "view" => return self.view(),
            other => panic!("unknown command {other}"),
        }
        self.drain()
    }
}

impl Harness {
    fn wall(&self) -> WallTime {
        WALL.at(self.now)
    }

    /// Loads partition 0 of `__transaction_state` from the log.
    fn load(&mut self) {
        self.transactions.begin_load(0, self.epoch, 1);
        for (key, value) in &self.log {
            self.transactions.replay(0, None, key, value.as_deref()).expect("our own record");
        }
        self.transactions.set_time(self.now, self.wall()).finish_load(0);
    }

    /// Assigns an id to a request, so that its response can be shown with the request's name. Checks that it encodes.
    fn register<M: KafkaRequest>(&mut self, line: &Line<'_>, newest: i16, request: &M) -> (RequestId, i16) {
        let version = line.number("v", newest.into()) as i16;
        let id = RequestId(self.next_request);
        self.next_request += 1;
        let api = ApiKey::from_key(M::API_KEY.value()).expect("a known key");
        self.requests.insert(id, (line.word(1).to_owned(), api, version));
        frame::encode_request(1, Some("client"), version, request).unwrap_or_else(|error| panic!("{error}"));
        (id, version)
    }

    /// `init REQUEST ID timeout= pid= epoch=`
    fn init(&mut self, line: &Line<'_>) {
        let mut request = InitProducerIdRequest::default();
        request.transactional_id = Some(transactional_id(line));
        request.transaction_timeout_ms = line.number("timeout", 60_000) as i32;
        if line.number("v", 5) >= 3 {
            request.producer_id = line.number("pid", -1);
            request.producer_epoch = line.number("epoch", -1) as i16;
        }
        let (id, version) = self.register(line, 5, &request);
        let now = self.now;
        let wall = self.wall();
        self.transactions.set_time(now, wall).init_producer_id((id, version), &request);
    }

    /// `add REQUEST ID PID EPOCH t:0 t:1 u:0`, or `verify` to check partitions without adding them. From version 4 on a
    /// request can hold several transactions, separated by `/`.
    fn add(&mut self, line: &Line<'_>) {
        let mut transactions = Vec::new();
        for words in line.words[2..].split(|word| *word == "/") {
            let mut transaction = AddPartitionsToTxnTransaction::default();
            transaction.transactional_id = if words[0] == "-" { StrBytes::default() } else { words[0].into() };
            transaction.producer_id = words[1].parse().expect("a producer id");
            transaction.producer_epoch = words[2].parse().expect("an epoch");
            transaction.verify_only = line.words[0] == "verify";
            for word in &words[3..] {
                let (name, index) = partition(word);
                match transaction.topics.iter_mut().find(|topic| topic.name.as_str() == name) {
                    Some(topic) => topic.partitions.push(index),
                    None => {
                        let mut topic = AddPartitionsToTxnTopic::default();
                        topic.name = name.into();
                        topic.partitions.push(index);
                        transaction.topics.push(topic);
                    }
                }
            }
            transactions.push(transaction);
        }
        let newest = if line.words[0] == "verify" { 5 } else { 3 };
        let (id, version) = {
            let version = line.number("v", newest) as i16;
            let mut request = shore_wire::messages::AddPartitionsToTxnRequest::default();
            if version >= 4 {
                request.transactions.clone_from(&transactions);
            }
            self.register(line, newest as i16, &request)
        };
        let now = self.now;
        let wall = self.wall();
        let rejections = transactions.iter().map(|_| None).collect();
        self.transactions.set_time(now, wall).add_partitions((id, version), &transactions, rejections);
    }

    /// `offsets REQUEST ID PID EPOCH PARTITION`
    fn offsets(&mut self, line: &Line<'_>) {
        let request = shore_wire::messages::AddOffsetsToTxnRequest::default();
        let (id, version) = self.register(line, 4, &request);
        let now = self.now;
        let wall = self.wall();
        let producer = (number_at(line, 3), number_at(line, 4));
        let offsets = ("__consumer_offsets", number_at(line, 5));
        self.transactions.set_time(now, wall).add_offsets((id, version), &transactional_id(line), producer, offsets);
    }

    /// `end REQUEST ID PID EPOCH commit|abort`
    fn end(&mut self, line: &Line<'_>) {
        let mut request = EndTxnRequest::default();
        request.transactional_id = transactional_id(line);
        request.producer_id = number_at(line, 3);
        request.producer_epoch = number_at(line, 4);
        request.committed = line.word(5) == "commit";
        let (id, version) = self.register(line, 5, &request);
        let now = self.now;
        let wall = self.wall();
        self.transactions.set_time(now, wall).end_txn((id, version), &request);
    }

    fn report_marker_results(&mut self, line: &Line<'_>) {
        let is_duplicate = line.words.get(1) == Some(&"again");
        if !is_duplicate {
            self.reported_markers = std::mem::take(&mut self.markers);
        }
        let errors: BTreeMap<&str, ErrorCode> = line.words[1 + usize::from(is_duplicate)..]
            .iter()
            .map(|word| word.split_once('=').unwrap_or_else(|| panic!("{word} is not PARTITION=ERROR")))
            .map(|(partition, error)| (partition, error_named(error)))
            .collect();
        let now = self.now;
        let wall = self.wall();
        for markers in &self.reported_markers {
            let result = |(topic, index): &(Arc<str>, i32)| {
                let error = errors.get(&*format!("{topic}:{index}")).copied().unwrap_or(ErrorCode::None);
                (topic.clone(), *index, error)
            };
            let results: Vec<_> = markers.partitions.iter().map(result).collect();
            self.transactions.set_time(now, wall).handle_marker_results(markers, results);
        }
    }

    /// `forge ID epoch=` writes the id's last record again with another epoch, and restarts the coordinator.
    fn forge_epoch(&mut self, line: &Line<'_>) {
        let id = line.word(1);
        let last = self.log.iter().rev().find_map(|(key, value)| {
            match TransactionRecord::decode(key, value.as_deref()).expect("our own record") {
                TransactionRecord::Transaction { transactional_id, value: Some(value) }
                    if transactional_id.as_str() == id =>
                {
                    Some(value)
                }
                _ => None,
            }
        });
        let mut value = last.expect("a record of this id");
        value.producer_epoch = line.number("epoch", 0) as i16;
        let record = TransactionRecord::Transaction { transactional_id: id.into(), value: Some(value) };
        self.log.push(record.encode().expect("it fits"));
        self.execute("restart");
    }

    /// Moves time forward and runs timers when they are due. Prefixes their output with the time.
    fn advance(&mut self, millis: u64) -> Vec<String> {
        let until = self.now + Duration::from_millis(millis);
        let mut lines = Vec::new();
        while let Some((due, _)) = self.transactions.next_wake().filter(|(due, _)| *due <= until) {
            self.now = due.max(self.now);
            self.transactions.set_time(self.now, self.wall()).wake();
            let at = self.now.as_millis();
            lines.extend(self.drain().into_iter().map(|line| format!("{at}: {line}")));
        }
        self.now = until;
        lines
    }

    fn drain(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        while let Some(output) = self.transactions.poll() {
            match output {
                Output::Append { records, write, .. } => {
                    lines.extend(records.iter().map(|(key, value)| format_record(key, value.as_deref())));
                    if self.hold {
                        self.writes.push((write, records));
                    } else {
                        self.log.extend(records);
                        self.transactions.set_time(self.now, self.wall()).finish_write(write, Ok(()));
                    }
                }
                Output::Respond { request, response } => {
                    let (name, api, version) = self.requests.remove(&request).expect("one response per request");
                    let frame =
                        response.encode(1, version).unwrap_or_else(|error| panic!("{api:?} v{version}: {error}"));
                    lines.push(format!("{name} {}", format_response(api, version, &frame)));
                }
                Output::AppendMarker { .. } => unreachable!("no transaction writes to this topic"),
                Output::Command(Command::RefillProducerIds) => {}
                Output::Command(Command::SendMarkers(markers)) => {
                    lines.push(format_markers(&markers));
                    self.markers.push(markers);
                }
                Output::Event(event) => lines.push(format_event(&event)),
            }
        }
        lines
    }

    fn describe(&self, id: &str) -> String {
        let described = self.transactions.describe(&id.into());
        if described.error_code != 0 {
            return format!("{id} {}", error(described.error_code));
        }
        let topics = described.topics.iter().flat_map(|topic| {
            let name = topic.topic.as_str();
            topic.partitions.iter().map(move |index| format!("{name}:{index}"))
        });
        format!(
            "{id} {} {}/{} timeout={} started={} [{}]",
            described.transaction_state.as_str(),
            described.producer_id,
            described.producer_epoch,
            described.transaction_timeout_ms,
            described.transaction_start_time_ms,
            topics.collect::<Vec<_>>().join(" ")
        )
    }

    /// `list states=A,B pids=1,2 older=1000`
    fn list(&self, line: &Line<'_>) -> String {
        let option_values = |key| line.option(key).into_iter().flat_map(|all| all.split(','));
        let mut request = ListTransactionsRequest::default();
        request.state_filters = option_values("states").map(StrBytes::from).collect();
        request.producer_id_filters = option_values("pids").map(|id| id.parse().expect("an id")).collect();
        request.duration_filter = line.number("older", -1);
        let response = self.transactions.list(self.wall(), &request);
        let listed = response.transaction_states.iter().map(|listed| {
            format!("{} {} {}", listed.transactional_id.as_str(), listed.producer_id, listed.transaction_state.as_str())
        });
        let listed = listed.collect::<Vec<_>>().join(", ");
        let unknown: Vec<&str> = response.unknown_state_filters.iter().map(StrBytes::as_str).collect();
        let unknown = if unknown.is_empty() { String::new() } else { format!(" unknown: {}", unknown.join(" ")) };
        format!("{} [{listed}]{unknown}", error(response.error_code))
    }

    fn view(&self) -> Vec<String> {
        let views = self.transactions.view().into_iter().map(|view| {
            let pending = view.pending.map_or_else(String::new, |state| format!(" pending {state:?}"));
            let partitions = view.partitions.iter().map(|(topic, index)| format!("{topic}:{index}"));
            format!(
                "{} {:?}{pending} {}/{} [{}]",
                view.transactional_id,
                view.state,
                view.producer_id,
                view.producer_epoch,
                partitions.collect::<Vec<_>>().join(" ")
            )
        });
        views.collect()
    }
}

fn partition(word: &str) -> (&str, i32) {
    let (name, index) = word.split_once(':').unwrap_or_else(|| panic!("{word} is not TOPIC:PARTITION"));
    (name, index.parse().expect("a partition's number"))
}

fn error_named(name: &str) -> ErrorCode {
    *ErrorCode::ALL.iter().find(|error| error.name() == name).unwrap_or_else(|| panic!("unknown error {name}"))
}
