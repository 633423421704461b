//! A processor: it reads a topic as a member of a group and writes every record exactly once to another topic.
//!
//! A transaction contains the written records and the consumed offsets. If it fails, the processor aborts it and reads
//! the same records again, from the committed offsets.

mod spec;

use std::collections::VecDeque;

use shore_app::{
    ActorEvent, ActorState, Application, ClientId, Clock, Context, Output, assigned_partitions, consumer_event,
    producer_event,
};
use shore_base::{Duration, Instant};
use shore_client::{
    ClientConfig, Consumer, ConsumerConfig, GroupMetadata, Input, Isolation, OffsetReset, Producer, ProducerConfig,
    ProducerEvent, Record, TopicPartition, TransactionCall,
};

use super::transactions::{Readiness, TransactionDriver};
use crate::Source;

pub use spec::ProcessorSpec;

const CONSUMER: ClientId = ClientId::MAIN;
const PRODUCER: ClientId = ClientId(1);

#[derive(Clone)]
pub(crate) struct ProcessorApp {
    pub consumer: Consumer,
    pub producer: Producer,
    pub spec: ProcessorSpec,
    pub transactions: TransactionDriver,
    /// The number of records in committed transactions.
    pub processed: u64,
    /// The number of records that were passed to the producer.
    sent: u64,
    phase: Phase,
    is_stopping: bool,
    events: VecDeque<ActorEvent>,
    tracks_records: bool,
    /// Reported after the producer has reported the records themselves.
    lineage: Vec<(u64, Source)>,
}

/// Reading -> Working -> SendingOffsets -> Ending -> Reading.
#[derive(Clone, Debug)]
enum Phase {
    Reading,
    /// The records are written, and the application is busy with them until `until`.
    Working {
        until: Instant,
        /// The consumed offsets, and the membership under which they were read.
        offsets: Vec<(TopicPartition, i64)>,
        group: GroupMetadata,
    },
    SendingOffsets,
    Ending,
}

impl ProcessorApp {
    pub fn new(client: ClientConfig, spec: ProcessorSpec, now: Instant) -> Self {
        let tracks_records = client.tracks_records;
        let transactions = TransactionDriver::new(spec.transactions.clone(), client.seed);
        let producer = Producer::new(ProducerConfig {
            client: client.clone(),
            transactional_id: Some(spec.transactions.id.clone()),
            transaction_timeout: spec.transactions.timeout,
            ..ProducerConfig::default()
        });
        let mut consumer = Consumer::new(ConsumerConfig {
            client,
            group_id: Some(spec.group.clone()),
            auto_offset_reset: OffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            auto_commit: None,
            session_timeout: spec.session_timeout,
            max_poll_records: spec.transactions.records.max(1),
            ..ConsumerConfig::default()
        });
        consumer.subscribe(now, core::slice::from_ref(&spec.from));
        Self {
            consumer,
            producer,
            spec,
            transactions,
            processed: 0,
            sent: 0,
            phase: Phase::Reading,
            is_stopping: false,
            events: VecDeque::new(),
            tracks_records,
            lineage: Vec::new(),
        }
    }

    fn close(&mut self, now: Instant) {
        self.producer.close(now);
        self.consumer.close(now);
    }

    /// Reads the available records and writes them in a new transaction.
    fn read(&mut self, clock: Clock) {
        let Some(polled) = self.consumer.poll_records(clock.now) else { return };
        let Some(group) = self.consumer.group_metadata() else { return };
        self.transactions.begin(&mut self.producer, clock.now, &mut self.events);
        let mut offsets = Vec::new();
        let mut values = Vec::new();
        let mut keys = Vec::new();
        let first = self.sent;
        let mut failure = None;
        for records in polled {
            let position = self.consumer.position(&records.tp);
            offsets.extend(position.map(|position| (records.tp.clone(), position)));
            let mut records_read = Vec::new();
            let source = self.tracks_records.then(|| Source {
                topic: records.tp.topic.as_str().into(),
                partition: records.tp.partition,
                offset: 0,
            });
            for record in records.records {
                records_read.push((record.offset, record.value.clone()));
                if failure.is_some() {
                    continue;
                }
                let value = record.value.clone().unwrap_or_default();
                let key = record.key.clone();
                let processed = Record {
                    partition: None,
                    timestamp: record.timestamp,
                    key: record.key,
                    value: record.value,
                    headers: record.headers,
                };
                match self.producer.send(clock.now, &self.spec.to, processed) {
                    Ok(id) => {
                        self.lineage
                            .extend(source.clone().map(|source| (id.0, Source { offset: record.offset, ..source })));
                        self.sent += 1;
                        values.push(value);
                        keys.push(key);
                    }
                    Err(error) => failure = Some(error),
                }
            }
            let TopicPartition { topic, partition } = records.tp;
            self.events.push_back(ActorEvent::Consumed { topic, partition, records: records_read });
        }
        self.transactions.records = self.sent - first;
        self.events.push_back(ActorEvent::Produced { topic: self.spec.to.clone(), first, values, keys });
        if let Some(failure) = failure {
            // The transaction must contain all records, so it is aborted and all are read again.
            self.events.push_back(ActorEvent::Problem(failure.to_string()));
            self.phase = Phase::Ending;
            return self.transactions.abort(&mut self.producer, clock.now, &mut self.events);
        }
        let micros = (self.transactions.records * 1_000_000).checked_div(self.spec.records_per_second);
        let until = clock.now + Duration::from_micros(micros.unwrap_or(0));
        self.phase = Phase::Working { until, offsets, group };
    }

    /// Applies a producer event to the state, and converts it to an actor event.
    fn handle_producer_event(&mut self, event: ProducerEvent) -> ActorEvent {
        producer_event(event, |call, result| {
            if call == TransactionCall::Commit && result.is_ok() {
                self.processed += self.transactions.records;
                self.phase = Phase::Reading;
            }
            self.transactions.handle_result(&self.producer, call, result)
        })
    }
}

impl Application for ProcessorApp {
    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        if client == CONSUMER {
            self.consumer.handle(now, input);
        } else {
            self.producer.handle(now, input);
        }
    }

    fn wake(&mut self, now: Instant) {
        self.producer.handle(now, Input::Wake);
        self.consumer.handle(now, Input::Wake);
    }

    fn run(&mut self, context: &mut Context<'_>) {
        let clock = context.clock;
        let now = clock.now;
        if self.producer.is_closing() {
            return;
        }
        let open = match self.transactions.prepare(&mut self.producer, now, &mut self.events) {
            Readiness::Ready { open } => open,
            Readiness::Failed | Readiness::Waiting if self.is_stopping && self.transactions.can_close() => {
                return self.close(now);
            }
            Readiness::Failed | Readiness::Waiting => return,
        };
        match &self.phase {
            Phase::Reading if self.is_stopping => self.close(now),
            Phase::Reading => self.read(clock),
            // The transaction was aborted: read its records again.
            _ if !open => {
                self.phase = Phase::Reading;
                self.consumer.rewind(now);
            }
            Phase::Working { until, .. } if *until > now => {}
            Phase::Working { offsets, group, .. } => {
                let offsets = offsets.clone();
                let group = group.clone();
                self.phase = Phase::SendingOffsets;
                self.transactions.send_offsets(&mut self.producer, now, offsets, group, &mut self.events);
            }
            Phase::SendingOffsets => {
                self.phase = Phase::Ending;
                self.transactions.commit_or_abort(&mut self.producer, now, &mut self.events);
            }
            Phase::Ending => {}
        }
    }

    fn poll(&mut self) -> Option<Output> {
        if let Some(event) = self.events.pop_front() {
            return Some(Output::Event(event));
        }
        if let Some(output) = self.consumer.poll() {
            return Some(Output::of_client(CONSUMER, output.map_event(consumer_event)));
        }
        let Some(output) = self.producer.poll() else {
            return (!self.lineage.is_empty())
                .then(|| Output::Event(ActorEvent::Derived(core::mem::take(&mut self.lineage))));
        };
        Some(Output::of_client(PRODUCER, output.map_event(|event| self.handle_producer_event(event))))
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        let phase_wake = match &self.phase {
            Phase::Reading if self.is_stopping => Some((Instant::ZERO, "stop")),
            Phase::Reading if self.consumer.has_records() => Some((Instant::ZERO, "records to process")),
            Phase::Reading => None,
            Phase::Working { until, .. } => Some((*until, "the application is done")),
            Phase::SendingOffsets | Phase::Ending => Some((Instant::ZERO, "a transaction continues")),
        };
        let application = self.transactions.next_wake(&self.producer, false, phase_wake);
        application
            .into_iter()
            .chain(self.consumer.next_wake())
            .chain(self.producer.next_wake())
            .min_by_key(|(at, _)| *at)
    }

    fn stop(&mut self, _: Instant) {
        self.is_stopping = true;
    }

    fn is_done(&self) -> bool {
        self.consumer.is_closed() && self.producer.is_closed()
    }

    fn state(&self) -> ActorState {
        ActorState::Processor {
            group: self.spec.group.clone(),
            from: self.spec.from.clone(),
            to: self.spec.to.clone(),
            state: self.consumer.state(),
            member_id: self.consumer.member_id().to_owned(),
            processed: self.processed,
            transactions: self.transactions.snapshot(&self.producer),
            partitions: assigned_partitions(&self.consumer),
        }
    }
}
