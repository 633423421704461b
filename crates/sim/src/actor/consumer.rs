//! A consumer whose application processes records at some pace.

use std::collections::VecDeque;

use bytes::Bytes;
use core::time::Duration;
use shore_base::Instant;
use shore_client::{
    ClientConfig, ConsumedRecord, Consumer, ConsumerConfig, ConsumerEvent, Input, Output, Producer, ProducerConfig,
    Record, Records, TopicPartition,
};

use super::Clock;
use super::multiplex::{from_consumer, from_producer, route_input};
use super::producer::producer_event;
use crate::action::{CommitTime, ConsumerSpec, OnError};
use crate::event::ActorEvent;

#[derive(Clone)]
pub(crate) struct ConsumerActor {
    pub consumer: Consumer,
    pub spec: ConsumerSpec,
    /// The application is busy with its records until then.
    busy_until: Instant,
    pub consumed: u64,
    pub paused: bool,
    /// The application has polled records and has not committed them yet.
    has_uncommitted: bool,
    client: ClientConfig,
    /// The producer for the dead-letter topic, created on first use.
    dead_letters: Option<Box<Producer>>,
    events: VecDeque<ActorEvent>,
}

/// The delay before the application retries a failed record.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

impl ConsumerActor {
    pub fn new(client: ClientConfig, spec: ConsumerSpec, now: Instant) -> Self {
        // A slow application takes few records at a time, so that it polls often enough.
        let max_poll_records = match spec.records_per_second {
            0 => 500,
            pace => (pace / 5).clamp(1, 500) as u32,
        };
        let mut consumer = Consumer::new(ConsumerConfig {
            client: client.clone(),
            group_id: Some(spec.group.clone()),
            group_instance_id: spec.instance_id.clone(),
            auto_offset_reset: spec.reset,
            isolation: spec.isolation,
            auto_commit: spec.auto_commit.filter(|_| spec.commit.is_none()),
            session_timeout: spec.session_timeout,
            assignors: spec.assignors.clone(),
            max_poll_records,
            ..ConsumerConfig::default()
        });
        consumer.subscribe(now, &spec.topics);
        Self {
            consumer,
            spec,
            busy_until: now,
            consumed: 0,
            paused: false,
            has_uncommitted: false,
            client,
            dead_letters: None,
            events: VecDeque::new(),
        }
    }

    pub fn set_paused(&mut self, now: Instant, paused: bool) {
        self.paused = paused;
        if paused {
            self.pause_assigned(now);
        } else {
            let partitions: Vec<TopicPartition> = self.consumer.assignment().cloned().collect();
            self.consumer.resume(now, &partitions);
        }
    }

    /// Pauses the partitions that are not paused yet. The client resumes partitions after a rebalance, even if the
    /// application is still paused.
    fn pause_assigned(&mut self, now: Instant) {
        let unpaused = self.consumer.assignment().filter(|at| !self.consumer.is_paused(at));
        let unpaused: Vec<TopicPartition> = unpaused.cloned().collect();
        if !unpaused.is_empty() {
            self.consumer.pause(now, &unpaused);
        }
    }

    pub(super) fn handle(&mut self, now: Instant, input: Input) {
        route_input(&mut self.consumer, self.dead_letters.as_deref_mut(), now, input);
    }

    pub(super) fn stop(&mut self, now: Instant) {
        self.commit_if_due(now, CommitTime::After);
        self.consumer.close(now);
        if let Some(producer) = &mut self.dead_letters {
            producer.close(now);
        }
    }

    pub(super) fn is_done(&self) -> bool {
        self.consumer.is_closed() && self.dead_letters.as_ref().is_none_or(|producer| producer.is_closed())
    }

    pub(super) fn run(&mut self, clock: Clock) {
        if self.paused {
            self.pause_assigned(clock.now);
        }
        while self.busy_until <= clock.now && !self.consumer.is_closed() {
            self.commit_if_due(clock.now, CommitTime::After);
            let Some(polled) = self.consumer.poll_records(clock.now) else { return };
            let mut count = 0;
            let mut pause = Duration::ZERO;
            for Records { tp: at, mut records } in polled {
                if self.handle_failures(clock, &at, &mut records) {
                    pause = RETRY_BACKOFF;
                }
                if records.is_empty() {
                    continue;
                }
                count += records.len() as u64;
                let records_read = records.into_iter().map(|record| (record.offset, record.value)).collect();
                let TopicPartition { topic, partition } = at;
                self.events.push_back(ActorEvent::Consumed { topic, partition, records: records_read });
            }
            self.has_uncommitted = true;
            self.commit_if_due(clock.now, CommitTime::Before);
            self.consumed += count;
            let micros = (count * 1_000_000).checked_div(self.spec.records_per_second);
            let work = Duration::from_micros(micros.unwrap_or_default());
            if work + pause > Duration::ZERO {
                self.busy_until = clock.now + work + pause;
            }
        }
    }

    /// Commits the polled records if `time` is the configured commit time.
    fn commit_if_due(&mut self, now: Instant, time: CommitTime) {
        if self.spec.commit == Some(time) && core::mem::take(&mut self.has_uncommitted) {
            self.consumer.commit(now);
        }
    }

    /// Applies `on_error` to the records that the application fails on. Returns true if it will retry one. Then only
    /// the records before that one remain.
    fn handle_failures(&mut self, clock: Clock, at: &TopicPartition, records: &mut Vec<ConsumedRecord>) -> bool {
        let Some(text) = self.spec.fails_on.as_deref().filter(|text| !text.is_empty()) else { return false };
        let contains = |value: &Bytes| value.windows(text.len()).any(|part| part == text.as_bytes());
        let fails = |record: &ConsumedRecord| record.value.as_ref().is_some_and(contains);
        let failed: Vec<usize> = (0..records.len()).filter(|&index| fails(&records[index])).collect();
        for index in failed {
            let record = &records[index];
            let problem = format!("the application fails on offset {} of {at}", record.offset);
            self.events.push_back(ActorEvent::Problem(problem));
            match self.spec.on_error {
                OnError::Retry => {
                    self.consumer.seek(clock.now, at, record.offset);
                    records.truncate(index);
                    return true;
                }
                OnError::Skip => {}
                OnError::DeadLetter => self.send_dead_letter(clock, at, record.clone()),
            }
        }
        false
    }

    fn send_dead_letter(&mut self, clock: Clock, from: &TopicPartition, record: ConsumedRecord) {
        let config = || ProducerConfig { client: self.client.clone(), ..ProducerConfig::default() };
        let producer = self.dead_letters.get_or_insert_with(|| Box::new(Producer::new(config())));
        let topic = format!("{}-dead", from.topic);
        let ConsumedRecord { key, value, headers, .. } = record;
        let values = vec![value.clone().unwrap_or_default()];
        let keys = vec![key.clone()];
        let record = Record { partition: None, timestamp: clock.wall.as_millis(), key, value, headers };
        match producer.send(clock.now, &topic, record) {
            Ok(id) => self.events.push_back(ActorEvent::Produced { topic, first: id.0, values, keys }),
            Err(error) => self.events.push_back(ActorEvent::Problem(error.to_string())),
        }
    }

    pub(super) fn poll(&mut self) -> Option<Output<ActorEvent>> {
        if let Some(event) = self.events.pop_front() {
            return Some(Output::Event(event));
        }
        if let Some(output) = self.consumer.poll() {
            return Some(from_consumer(output.map_event(consumer_event)));
        }
        let output = self.dead_letters.as_mut()?.poll()?;
        let no_transaction = |call, _| unreachable!("{call:?} without a transactional.id");
        Some(from_producer(output.map_event(|event| producer_event(event, no_transaction))))
    }

    pub(super) fn next_wake(&self) -> Option<(Instant, &'static str)> {
        // Even without records the application must poll, because a rebalance waits for that.
        let has_unfinished_poll = self.busy_until > Instant::ZERO && self.consumer.is_processing();
        let must_poll = !self.consumer.is_closed() && (self.consumer.has_records() || has_unfinished_poll);
        let next_poll = must_poll.then_some((self.busy_until, "the application is done"));
        let dead_letters = self.dead_letters.as_ref().and_then(|producer| producer.next_wake());
        next_poll.into_iter().chain(self.consumer.next_wake()).chain(dead_letters).min_by_key(|(at, _)| *at)
    }
}

/// Converts a consumer event to an actor event.
pub(super) fn consumer_event(event: ConsumerEvent) -> ActorEvent {
    let pairs = |partitions: Vec<TopicPartition>| partitions.into_iter().map(|at| (at.topic, at.partition)).collect();
    match event {
        ConsumerEvent::Assigned { generation, partitions, .. } => {
            ActorEvent::Assigned { generation, partitions: pairs(partitions) }
        }
        ConsumerEvent::Revoked { partitions } => ActorEvent::Revoked { partitions: pairs(partitions) },
        ConsumerEvent::Lost { partitions } => ActorEvent::Lost { partitions: pairs(partitions) },
        ConsumerEvent::Positioned { tp, offset, committed } => {
            ActorEvent::Positioned { topic: tp.topic, partition: tp.partition, offset, committed }
        }
        ConsumerEvent::Committed { offsets } => {
            let offsets = offsets.into_iter().map(|(at, offset)| (at.topic, at.partition, offset)).collect();
            ActorEvent::Committed { offsets }
        }
        ConsumerEvent::CommitFailed { error } => ActorEvent::CommitFailed { error: error.to_string() },
        ConsumerEvent::NeedsProtocols | ConsumerEvent::NeedsAssignment { .. } => {
            ActorEvent::Problem("the consumer has no assignor".to_owned())
        }
        ConsumerEvent::NoOffset { tp } => ActorEvent::Problem(format!("there is no offset to start from in {tp}")),
        ConsumerEvent::Failed { what, error } => ActorEvent::Problem(format!("{what}: {error}")),
    }
}
