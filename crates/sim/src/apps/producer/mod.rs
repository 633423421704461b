//! A producer that generates records at some rate, or only sends the records of actions.

mod serializer;
mod spec;

use std::collections::VecDeque;

use bytes::Bytes;
use shore_app::{
    ActionId, ActorEvent, ActorState, Application, BufferSnapshot, ClientId, Clock, Context, HttpResponse, LocalFiles,
    Output, PendingWork, Rate, producer_event,
};
use shore_base::{Duration, Instant, Random, SmallMap, earlier};
use shore_client::{ClientConfig, Input, Producer, ProducerConfig, ProducerEvent, Record, SendError};
use shore_engine::action::ActionError;

use self::serializer::Serializer;
use super::generator::fill_to_size;
use super::transactions::{Readiness, TransactionDriver};
use crate::action::RecordLine;

pub use spec::{Burst, HotKey, ProducerSpec};

/// The minimum interval between two batches of generated records.
const MIN_SEND_INTERVAL: Duration = Duration::from_millis(1);
/// How often a blocked `send` looks for space in the buffer.
const BLOCKED_SEND_INTERVAL: Duration = Duration::from_millis(100);
/// A restarted producer continues the numbering in this file, so that its records stay unique.
const NEXT_RECORD_FILE: &str = "next-record";

#[derive(Clone)]
pub(crate) struct ProducerApp {
    pub producer: Producer,
    pub spec: ProducerSpec,
    random: Random,
    serializer: Option<Box<Serializer>>,
    /// The number of the first generated record.
    first_record: u64,
    /// The time of the next generated record.
    next_record_at: Option<Instant>,
    /// The number of records that were passed to the producer.
    pub sent: u64,
    /// When the current rate took effect, and the value of `sent` at that time.
    rate_start: (Instant, u64),
    pub acknowledged: u64,
    pub failed: u64,
    /// When the current `send` began to wait for space in the buffer.
    blocked_since: Option<Instant>,
    /// The records that found no space within `max.block.ms`.
    timed_out: u64,
    pub transactions: Option<TransactionDriver>,
    /// The producer will end its transaction and then close.
    stopping: bool,
    /// The `send` actions that wait for a result, by record number.
    pending_actions: SmallMap<u64, ActionId>,
    events: VecDeque<ActorEvent>,
    /// Why the producer has stopped generating records, until the host knows it.
    failure: Option<String>,
}

impl ProducerApp {
    pub fn new(client: ClientConfig, spec: ProducerSpec, files: &LocalFiles, now: Instant) -> Self {
        let seed = client.seed;
        let random = Random::stream(client.seed, "records");
        let idempotence = spec.is_idempotent();
        let transactions = spec.transactions.clone();
        let producer = Producer::new(ProducerConfig {
            client: ClientConfig { request_timeout: spec.request_timeout, ..client },
            delivery_timeout: spec.delivery_timeout,
            retries: spec.retries,
            max_in_flight: spec.max_in_flight,
            buffer_memory: spec.buffer_bytes,
            max_block: spec.max_block,
            acks: spec.acks,
            idempotence,
            linger: spec.linger,
            batch_size: spec.batch_bytes,
            compression: spec.compression,
            transactional_id: transactions.as_ref().map(|spec| spec.id.clone()),
            transaction_timeout: transactions.as_ref().map_or(Duration::from_secs(60), |spec| spec.timeout),
            ..ProducerConfig::default()
        });
        let mut app = Self {
            producer,
            serializer: Serializer::of(&spec).map(Box::new),
            spec,
            random,
            first_record: saved_next_record(files),
            next_record_at: None,
            sent: 0,
            rate_start: (now, 0),
            acknowledged: 0,
            failed: 0,
            blocked_since: None,
            timed_out: 0,
            transactions: transactions.map(|spec| TransactionDriver::new(spec, seed)),
            stopping: false,
            pending_actions: SmallMap::new(),
            events: VecDeque::new(),
            failure: None,
        };
        app.schedule_next_record(now);
        app
    }

    /// A producer that only sends the records of actions.
    pub fn console(client: ClientConfig, now: Instant) -> Self {
        let spec = ProducerSpec { rate: Rate::default(), ..ProducerSpec::new(client.client_id.clone(), "") };
        Self::new(client, spec, &LocalFiles::default(), now)
    }

    /// The number of the next generated record.
    pub fn next_record(&self) -> u64 {
        self.first_record + self.sent
    }

    /// The local files of a producer that continues with this number.
    pub fn files_with_next_record(number: u64) -> LocalFiles {
        let mut files = LocalFiles::default();
        save_next_record(&mut files, number);
        files
    }

    pub fn set_rate(&mut self, now: Instant, rate: Rate) {
        self.spec.rate = rate;
        self.rate_start = (now, self.sent);
        self.schedule_next_record(now);
    }

    /// How many records a successor must not send again to reach the limit.
    pub fn settled_records(&self) -> u64 {
        if self.keeps_buffer_in_reload() { self.sent } else { self.sent - self.producer.unfinished() }
    }

    /// Only a limit needs an exact count. The backlog of an outage is generated again, because it must wait for its broker.
    fn keeps_buffer_in_reload(&self) -> bool {
        let has_backlog = self.producer.unfinished() > self.spec.rate.in_1000_seconds().div_ceil(1_000);
        self.spec.limit.is_some() && self.spec.is_idempotent() && self.transactions.is_none() && !has_backlog
    }

    fn has_reached_limit(&self) -> bool {
        self.spec.limit.is_some_and(|limit| self.sent >= limit)
    }

    /// Schedules the next record at the current rate.
    fn schedule_next_record(&mut self, now: Instant) {
        self.blocked_since = None;
        let can_serialize = self.serializer.as_ref().is_none_or(|serializer| serializer.is_ready());
        let due = if can_serialize && !self.has_reached_limit() { self.next_due_time() } else { None };
        self.next_record_at = due.map(|due| if due > now { due.max(now + MIN_SEND_INTERVAL) } else { due });
    }

    /// When the rate asks for the next record. The start and the end of a burst each begin a new rate.
    fn next_due_time(&mut self) -> Option<Instant> {
        loop {
            let (began, sent_before) = self.rate_start;
            let rate = self.spec.rate_at(began).in_1000_seconds();
            let micros = (u128::from(self.sent - sent_before) * 1_000_000_000).checked_div(rate.into());
            let due = micros.map(|micros| began + Duration::from_micros(micros as u64));
            let mut changes = self.spec.burst.iter().flat_map(|burst| [burst.period().start, burst.period().end]);
            match changes.find(|change| *change > began) {
                Some(change) if due.is_none_or(|due| due >= change) => self.rate_start = (change, self.sent),
                _ => return due,
            }
        }
    }

    /// Sends the due records in transactions, until the application has to wait.
    fn run_transactions(&mut self, clock: Clock) {
        while !self.producer.is_closing() {
            let is_last = self.stopping || self.has_reached_limit();
            let Some(transactions) = &mut self.transactions else { return };
            let open = match transactions.prepare(&mut self.producer, clock.now, &mut self.events) {
                Readiness::Ready { open } => open,
                Readiness::Failed | Readiness::Waiting if self.stopping && transactions.can_close() => {
                    return self.producer.close(clock.now);
                }
                Readiness::Failed => {
                    self.next_record_at = None;
                    return;
                }
                Readiness::Waiting => return,
            };
            let limit = u64::from(transactions.spec.records.max(1));
            if open && (is_last || transactions.records >= limit) {
                return transactions.commit_or_abort(&mut self.producer, clock.now, &mut self.events);
            }
            if self.stopping {
                return self.producer.close(clock.now);
            }
            if self.next_record_at.is_none_or(|at| at > clock.now) {
                return;
            }
            if !open {
                transactions.begin(&mut self.producer, clock.now, &mut self.events);
            }
            let remaining = limit - transactions.records;
            let sent = self.send_due_records(clock, remaining);
            if let Some(transactions) = &mut self.transactions {
                transactions.records += sent;
            }
            if sent == 0 {
                return;
            }
        }
    }

    /// Generates and sends the records that are due, up to `max`. Returns their number.
    fn send_due_records(&mut self, clock: Clock, max: u64) -> u64 {
        let mut values = Vec::new();
        let mut keys = Vec::new();
        let first = self.sent;
        while self.sent - first < max && self.next_record_at.is_some_and(|at| at <= clock.now) {
            let number = self.next_record();
            let (key, value) = match self.generate(number) {
                Ok(generated) => generated,
                Err(problem) => {
                    self.stop_generating(problem);
                    break;
                }
            };
            let record = Record {
                timestamp: clock.wall.as_millis(),
                key: key.clone(),
                value: Some(value.clone()),
                headers: self.spec.generator.headers(number),
                ..Record::default()
            };
            match self.producer.send(clock.now, &self.spec.topic, record) {
                Ok(_) => {
                    values.push(value);
                    keys.push(key);
                    self.sent += 1;
                    self.schedule_next_record(clock.now);
                }
                Err(SendError::BufferFull) => self.wait_for_buffer(clock.now),
                Err(error) => self.stop_generating(error.to_string()),
            }
        }
        if !values.is_empty() {
            self.events.push_back(ActorEvent::Produced { topic: self.spec.topic.clone(), first, values, keys });
        }
        self.sent - first
    }

    /// Blocks the application in `send`. After `max.block.ms`, it drops the record and continues with the next one.
    fn wait_for_buffer(&mut self, now: Instant) {
        let since = *self.blocked_since.get_or_insert(now);
        let deadline = since + self.spec.max_block;
        let next_attempt = if now < deadline {
            deadline.min(now + BLOCKED_SEND_INTERVAL)
        } else {
            self.blocked_since = None;
            self.timed_out += 1;
            let micros_per_record = 1_000_000_000_u64.div_ceil(self.spec.rate_at(now).in_1000_seconds().max(1));
            now.max(since + Duration::from_micros(micros_per_record))
        };
        // The rate applies from then on. The producer does not send more to catch up.
        self.rate_start = (next_attempt, self.sent);
        self.next_record_at = Some(next_attempt);
    }

    fn buffer(&self) -> BufferSnapshot {
        let blocked_since = self.blocked_since.filter(|_| self.next_record_at.is_some());
        let used_percent = match blocked_since {
            Some(_) => 100,
            None => self.producer.buffered_bytes() * 100 / self.spec.buffer_bytes.max(1),
        };
        BufferSnapshot { used_percent, blocked_since, timed_out: self.timed_out }
    }

    fn generate(&mut self, number: u64) -> Result<(Option<Bytes>, Bytes), String> {
        let (mut key, mut value) =
            self.spec.generator.record(&mut self.random, &self.spec.name, number, self.spec.keys);
        if let Some(hot) = self.spec.hot_key.as_ref().filter(|hot| self.random.percent(hot.percent.into())) {
            key = Some(hot.key.clone().into());
        }
        if let Some(size) = self.spec.size {
            value = fill_to_size(&value, size as usize, &mut self.random);
        }
        match &self.serializer {
            Some(serializer) => Ok((key, serializer.serialize(&self.spec.generator.to_object(value))?)),
            None => Ok((key, value)),
        }
    }

    fn stop_generating(&mut self, problem: String) {
        self.next_record_at = None;
        self.failure = Some(problem.clone());
        self.events.push_back(ActorEvent::Problem(problem));
    }

    /// The records begin when their schema has an id.
    fn register_schema(&mut self, now: Instant) {
        match self.serializer.as_mut().and_then(|serializer| serializer.register(now, &self.spec.topic)) {
            Some(Ok(())) if !self.stopping => self.set_rate(now, self.spec.rate),
            Some(Err(problem)) => self.events.push_back(ActorEvent::Problem(problem)),
            Some(Ok(())) | None => {}
        }
    }

    /// Sends a record of an action.
    pub fn send(&mut self, clock: Clock, topic: &str, record: RecordLine, action: ActionId) -> Result<(), ActionError> {
        let RecordLine { partition, timestamp, key, value, headers, .. } = record;
        let timestamp = timestamp.unwrap_or(clock.wall.as_millis());
        let sent = Record { partition, timestamp, key: key.clone(), value: value.clone(), headers };
        let id = self.producer.send(clock.now, topic, sent).map_err(|error| error.to_string())?;
        self.sent += 1;
        self.pending_actions.insert(id.0, action);
        let values = vec![value.unwrap_or_default()];
        let keys = vec![key];
        self.events.push_back(ActorEvent::Produced { topic: topic.to_owned(), first: id.0, values, keys });
        Ok(())
    }

    /// Counts a producer event in the statistics, and converts it to an actor event.
    fn handle_event(&mut self, event: ProducerEvent) -> ActorEvent {
        let event = producer_event(event, |call, result| {
            let transactions = self.transactions.as_mut().expect("only transactional producers make such calls");
            transactions.handle_result(&self.producer, call, result)
        });
        match &event {
            ActorEvent::Acknowledged { topic, partition, numbers, .. } => {
                self.acknowledged += numbers.len() as u64;
                self.report_done(numbers, || Ok(format!("Sent to {topic}-{partition}")));
            }
            ActorEvent::Failed { error, numbers, .. } => {
                self.failed += numbers.len() as u64;
                self.report_done(numbers, || Err(error.to_string()));
            }
            _ => {}
        }
        event
    }

    /// An action is done when all its records are acknowledged, or one has failed.
    fn report_done(&mut self, numbers: &[u64], result: impl Fn() -> Result<String, String>) {
        for number in numbers {
            let Some(action) = self.pending_actions.remove(number) else { continue };
            let result = result();
            if result.is_err() || self.pending_actions.values().all(|other| *other != action) {
                self.pending_actions.retain(|_, other| *other != action);
                self.events.push_back(ActorEvent::Done { action, result });
            }
        }
    }
}

impl Application for ProducerApp {
    fn handle(&mut self, now: Instant, _: ClientId, input: Input) {
        self.producer.handle(now, input);
    }

    fn wake(&mut self, now: Instant) {
        self.producer.handle(now, Input::Wake);
    }

    fn handle_http_response(&mut self, _: u32, response: &HttpResponse) {
        if let Some(serializer) = &mut self.serializer {
            serializer.registry.handle_response(response);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        self.register_schema(context.clock.now);
        if self.transactions.is_some() {
            self.run_transactions(context.clock);
        } else {
            self.send_due_records(context.clock, u64::MAX);
        }
        let next_record = self.next_record();
        if next_record != saved_next_record(context.files) {
            save_next_record(context.files, next_record);
        }
    }

    fn poll(&mut self) -> Option<Output> {
        if let Some(event) = self.events.pop_front() {
            return Some(Output::Event(event));
        }
        if let Some(reason) = self.failure.take() {
            return Some(Output::Failure(reason));
        }
        if let Some(request) = self.serializer.as_mut().and_then(|serializer| serializer.registry.next_request()) {
            return Some(Output::HttpRequest(0, request));
        }
        let output = self.producer.poll()?;
        Some(Output::of_client(ClientId::MAIN, output.map_event(|event| self.handle_event(event))))
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let next = self.next_record_at.map(|at| (at, "the next record"));
        let next = match &self.transactions {
            Some(transactions) => transactions.next_wake(&self.producer, self.stopping, next),
            None => next,
        };
        let retry_at = self.serializer.as_ref().and_then(|serializer| serializer.retry_at());
        earlier(earlier(next, self.producer.next_wake()), retry_at.map(|at| (at, "register the schema again")))
    }

    /// Stops generating records. An open transaction is completed first.
    fn stop(&mut self, now: Instant) {
        self.next_record_at = None;
        self.stopping = true;
        if self.transactions.is_none() {
            self.producer.close(now);
        }
    }

    fn collect_pending_work(&self, work: &mut PendingWork) {
        if self.keeps_buffer_in_reload() {
            work.add_producer(&self.producer);
        }
    }

    fn is_done(&self) -> bool {
        self.producer.is_closed()
    }

    fn state(&self) -> ActorState {
        ActorState::Producer {
            topic: self.spec.topic.clone(),
            rate: self.spec.rate,
            sent: self.sent,
            acknowledged: self.acknowledged,
            failed: self.failed,
            unfinished: self.producer.unfinished(),
            buffer: Some(self.buffer()),
            producer_id: self.producer.producer_id(),
            transactions: self.transactions.as_ref().map(|driver| driver.snapshot(&self.producer)),
        }
    }
}

fn save_next_record(files: &mut LocalFiles, number: u64) {
    files.write(NEXT_RECORD_FILE, Bytes::copy_from_slice(&number.to_be_bytes()));
    files.sync();
}

pub(crate) fn saved_next_record(files: &LocalFiles) -> u64 {
    let saved = files.read(NEXT_RECORD_FILE).and_then(|content| content.first_chunk());
    saved.map_or(0, |bytes| u64::from_be_bytes(*bytes))
}
