//! Reads and writes the topic `_schemas`. After any error, the registry replaces the whole store.
//!
//! Each write is a transaction. A new store thereby fences its predecessor, whose delayed write could otherwise give an
//! id to a second schema. The store then writes a NOOP record. Once it has read that, it has read all earlier writes.

use std::sync::Arc;

use shore_app::{ClientId, Clients, Clock};
use shore_base::{Duration, Instant};
use shore_client::calls::{self, ConfigResource, NewTopic};
use shore_client::{
    AnyEvent, CallOptions, ClientConfig, ConsumerConfig, ConsumerEvent, Isolation, OffsetReset, ProducerConfig,
    ProducerEvent, Record, Response, TopicPartition,
};
use shore_wire::error::ErrorCode;
use shore_wire::messages::Uuid;

use crate::records::{Change, Key};
use crate::{Catalog, NAME, TOPIC};

/// How long a store may make no progress. That is enough for a leader election.
const TIMEOUT: Duration = Duration::from_secs(15);
const CALL_OPTIONS: CallOptions = CallOptions { retry_for: TIMEOUT, timeout: TIMEOUT };

#[derive(Clone)]
pub(crate) struct Store {
    admin: ClientId,
    producer: ClientId,
    consumer: ClientId,
    phase: Phase,
    last_progress: Instant,
    catalog: Arc<Catalog>,
    /// The offset after the last record in the catalog.
    next_offset: i64,
    /// The id of the topic from which the catalog was read.
    topic_id: Option<Uuid>,
    /// The topic was deleted, or truncated by an unclean election, so the catalog is wrong.
    pub has_lost_records: bool,
    /// The topic has refused a record, and would refuse it again.
    pub is_write_too_large: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    CreatingTopic,
    Fencing,
    Sending { unacknowledged: usize },
    Committing { end_offset: i64 },
    ReadingBack { end_offset: i64 },
    Idle,
}

impl Store {
    pub fn open(clients: &mut Clients, now: Instant, defaults: ClientConfig) -> Self {
        let client = |suffix: &str| ClientConfig {
            client_id: format!("{NAME}{suffix}"),
            // With its predecessor's seed, a new store could pick the same unreachable broker.
            seed: defaults.seed ^ now.since(Instant::ZERO).as_micros() as u64,
            retry_backoff: shore_client::Backoff::from_millis(10, 500),
            allow_auto_create_topics: false,
            ..defaults.clone()
        };
        let admin = clients.open_admin(client(""));
        let producer = clients.open_producer(ProducerConfig {
            // After a lost response, there is time for a retry before the HTTP request fails.
            client: ClientConfig { request_timeout: Duration::from_secs(2), ..client("-writer") },
            linger: Duration::ZERO,
            transactional_id: Some(NAME.to_owned()),
            transaction_timeout: TIMEOUT,
            ..ProducerConfig::default()
        });
        let consumer = clients.open_consumer(ConsumerConfig {
            client: client("-reader"),
            auto_commit: None,
            auto_offset_reset: OffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            // Each fetch of an idle registry slows a fast-forward down.
            fetch_max_wait: Duration::from_secs(10),
            ..ConsumerConfig::default()
        });
        let replication = defaults.bootstrap.len().clamp(1, 3) as i16;
        let topic = NewTopic { replication, configs: vec![compaction()], ..NewTopic::new(TOPIC, 1) };
        clients.admin(admin).call(now, calls::create_topics(vec![topic]).into(), CALL_OPTIONS);
        let phase = Phase::CreatingTopic;
        Self {
            admin,
            producer,
            consumer,
            phase,
            last_progress: now,
            catalog: Arc::default(),
            next_offset: 0,
            topic_id: None,
            has_lost_records: false,
            is_write_too_large: false,
        }
    }

    /// The catalog, if it contains all writes.
    pub fn catalog_if_idle(&self) -> Option<&Arc<Catalog>> {
        (self.phase == Phase::Idle).then_some(&self.catalog)
    }

    pub fn is_committing(&self) -> bool {
        matches!(self.phase, Phase::Committing { .. } | Phase::ReadingBack { .. })
    }

    pub fn deadline(&self) -> Option<Instant> {
        (self.phase != Phase::Idle).then_some(self.last_progress + TIMEOUT)
    }

    pub(crate) fn write(&mut self, clients: &mut Clients, clock: Clock, changes: Vec<Change>) -> Result<(), String> {
        self.phase = Phase::Sending { unacknowledged: changes.len() };
        self.last_progress = clock.now;
        let producer = clients.producer(self.producer);
        producer.begin_transaction(clock.now).map_err(describe)?;
        for Change { key, value } in changes {
            let timestamp = clock.wall.as_millis();
            let record = Record { partition: Some(0), timestamp, key: Some(key), value, headers: Vec::new() };
            producer.send(clock.now, TOPIC, record).map_err(describe)?;
        }
        Ok(())
    }

    /// Handles everything that the clients have received.
    pub(crate) fn run(&mut self, clients: &mut Clients, clock: Clock) -> Result<(), String> {
        loop {
            clients.collect();
            self.check_topic(clients)?;
            if let Some((client, event)) = clients.next_event() {
                // The clients of a predecessor may have left events.
                let is_ours = [self.admin, self.producer, self.consumer].contains(&client);
                // Only observed worlds have this event, and each retry repeats it.
                let is_for_observers = matches!(event, AnyEvent::Producer(ProducerEvent::Progress(_)));
                if is_ours && !is_for_observers {
                    self.last_progress = clock.now;
                    self.handle_event(clients, clock, event)?;
                }
            } else if clients.consumer(self.consumer).has_records() {
                self.read_records(clients, clock.now);
            } else {
                break;
            }
        }
        if matches!(self.phase, Phase::ReadingBack { end_offset } if self.next_offset >= end_offset) {
            self.phase = Phase::Idle;
        }
        if self.deadline().is_some_and(|deadline| deadline <= clock.now) {
            let hint = match self.phase {
                Phase::ReadingBack { .. } => "; if this persists, run kafka-transactions.sh find-hanging",
                _ => "",
            };
            return Err(format!("no progress for {} seconds{hint}", TIMEOUT.as_secs()));
        }
        Ok(())
    }

    fn read_records(&mut self, clients: &mut Clients, now: Instant) {
        while let Some(fetched) = clients.consumer(self.consumer).poll_records(now) {
            for partition in fetched {
                for record in &partition.records {
                    Arc::make_mut(&mut self.catalog)
                        .apply(record.key.as_deref().unwrap_or_default(), record.value.as_deref());
                    self.next_offset = record.offset + 1;
                }
                self.last_progress = now;
                clients.report_consumed(self.consumer, partition);
            }
        }
    }

    fn handle_event(&mut self, clients: &mut Clients, clock: Clock, event: AnyEvent) -> Result<(), String> {
        match event {
            AnyEvent::Admin(event) => self.prepare_topic(clients, clock.now, &event.result.map_err(describe)?),
            AnyEvent::Producer(event) => self.continue_write(clients, clock, event),
            AnyEvent::Consumer(ConsumerEvent::Positioned { offset, .. }) => {
                self.fail_if_lost(offset < self.next_offset)
            }
            AnyEvent::Consumer(ConsumerEvent::Failed { error, .. }) => Err(describe(error)),
            AnyEvent::Consumer(_) => Ok(()),
        }
    }

    fn prepare_topic(&mut self, clients: &mut Clients, now: Instant, response: &Response) -> Result<(), String> {
        match response.first_error() {
            // If a client has created the topic automatically, retention would delete the schemas.
            Some(error) if error.code == ErrorCode::TopicAlreadyExists.code() => {
                let (name, value) = compaction();
                let call =
                    calls::alter_configs(&ConfigResource::new(ConfigResource::TOPIC, TOPIC), [(name, Some(value))]);
                clients.admin(self.admin).call(now, call.into(), CALL_OPTIONS);
                Ok(())
            }
            Some(error) => Err(error.text().to_owned()),
            None => {
                self.phase = Phase::Fencing;
                clients.close(now, self.admin);
                clients.producer(self.producer).init_transactions(now).map_err(describe)
            }
        }
    }

    fn continue_write(&mut self, clients: &mut Clients, clock: Clock, event: ProducerEvent) -> Result<(), String> {
        match (event, self.phase) {
            (ProducerEvent::Failed { error, .. } | ProducerEvent::Transaction { result: Err(error), .. }, _) => {
                self.is_write_too_large = error.code() == Some(ErrorCode::MessageTooLarge);
                return Err(describe(error));
            }
            (ProducerEvent::Transaction { .. }, Phase::Fencing) => {
                clients.consumer(self.consumer).assign(clock.now, &[TopicPartition::new(TOPIC, 0)]);
                self.write(clients, clock, vec![Key::Noop { subject: None }.tombstone()])?;
            }
            (ProducerEvent::Delivered { base_offset, records, .. }, Phase::Sending { unacknowledged }) => {
                self.fail_if_lost(base_offset < self.next_offset)?;
                if records.len() < unacknowledged {
                    self.phase = Phase::Sending { unacknowledged: unacknowledged - records.len() };
                } else {
                    self.phase = Phase::Committing { end_offset: base_offset + records.len() as i64 };
                    clients.producer(self.producer).commit_transaction(clock.now).map_err(describe)?;
                }
            }
            (ProducerEvent::Transaction { .. }, Phase::Committing { end_offset }) => {
                self.phase = Phase::ReadingBack { end_offset };
            }
            _ => {}
        }
        Ok(())
    }

    fn check_topic(&mut self, clients: &mut Clients) -> Result<(), String> {
        let topic = clients.consumer(self.consumer).cluster().topics.get(TOPIC);
        let Some(topic) = topic.filter(|_| self.next_offset > 0) else { return Ok(()) };
        let is_recreated = *self.topic_id.get_or_insert(topic.id) != topic.id;
        self.fail_if_lost(is_recreated || topic.error == ErrorCode::UnknownTopicOrPartition.code())
    }

    fn fail_if_lost(&mut self, is_lost: bool) -> Result<(), String> {
        self.has_lost_records = is_lost;
        if is_lost { Err(format!("{TOPIC} has lost records")) } else { Ok(()) }
    }
}

fn compaction() -> (String, String) {
    ("cleanup.policy".to_owned(), "compact".to_owned())
}

fn describe(error: impl ToString) -> String {
    error.to_string()
}
