//! A consumer whose application processes records at some pace.

mod deserializer;
mod share;
mod spec;

use std::collections::VecDeque;
use std::task::Poll;

use shore_app::{
    ActorEvent, ActorState, Application, ClientId, Clock, Context, HttpResponse, Output, PendingWork,
    assigned_partitions, consumer_event, producer_event,
};
use shore_base::{Duration, Instant, Random, earlier};
use shore_client::{
    ClientConfig, ConsumedRecord, Consumer, ConsumerConfig, ConsumerEvent, GroupProtocol, Input, Producer,
    ProducerConfig, Record, Records, TopicPartition,
};

use self::deserializer::Deserializer;
use self::share::Job;

pub use spec::{CommitTime, ConsumerSpec, OnError};

/// The delay before the application retries a record that has failed, or whose schema it had to fetch.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// A user may take long to acknowledge a record.
const MANUAL_POLL_INTERVAL: Duration = Duration::from_secs(24 * 3_600);

const CONSUMER: ClientId = ClientId::MAIN;
const PRODUCER: ClientId = ClientId(1);

#[derive(Clone)]
pub(crate) struct ConsumerApp {
    pub consumer: Consumer,
    pub spec: ConsumerSpec,
    /// The application is busy with its records until then.
    busy_until: Instant,
    /// The application loads the state of its new partitions until then.
    pub taking_over_until: Instant,
    /// The time of the last [`Application::run`], which precedes each poll for outputs.
    now: Instant,
    pub consumed: u64,
    pub paused: bool,
    /// The application has polled records and has not committed them yet.
    has_uncommitted: bool,
    /// When the current interval of `commit_every` began.
    commit_interval_start: Instant,
    client: ClientConfig,
    deserializer: Option<Box<Deserializer>>,
    /// The producer for the dead-letter topic, created on first use.
    dead_letters: Option<Box<Producer>>,
    events: VecDeque<ActorEvent>,
    /// Only in a share group.
    jobs: VecDeque<Job>,
    /// When the locks of the jobs began, or were last renewed.
    locked_at: Instant,
    random: Random,
}

impl ConsumerApp {
    pub fn new(client: ClientConfig, spec: ConsumerSpec, now: Instant) -> Self {
        let may_auto_commit = !spec.has_manual_commits() && spec.protocol != GroupProtocol::Share;
        let mut consumer = Consumer::new(ConsumerConfig {
            client: client.clone(),
            group_id: Some(spec.group.clone()),
            group_instance_id: spec.instance_id.clone(),
            protocol: spec.protocol,
            remote_assignor: spec.remote_assignor.clone(),
            has_record_limit: spec.is_manual || spec.pace.in_1000_seconds() > 0,
            auto_offset_reset: spec.reset,
            isolation: spec.isolation,
            auto_commit: spec.auto_commit.filter(|_| may_auto_commit),
            commits_on_revoke: spec.commits_on_revoke,
            session_timeout: spec.session_timeout,
            assignors: spec.assignors.clone(),
            fetch_min_bytes: spec.fetch_min_bytes.try_into().unwrap_or(i32::MAX),
            fetch_max_wait: spec.fetch_max_wait,
            max_poll_records: spec.records_per_poll(),
            max_poll_interval: if spec.is_manual { MANUAL_POLL_INTERVAL } else { spec.max_poll_interval },
            ..ConsumerConfig::default()
        });
        consumer.subscribe(now, &spec.topics);
        let deserializer = spec.schema.as_deref().map(|text| Deserializer::new(text).expect("the spec was checked"));
        Self {
            consumer,
            deserializer: deserializer.map(Box::new),
            spec,
            busy_until: now,
            taking_over_until: now,
            now,
            consumed: 0,
            paused: false,
            has_uncommitted: false,
            commit_interval_start: now,
            jobs: VecDeque::new(),
            locked_at: now,
            random: Random::stream(client.seed, "failures"),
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

    /// Blocks the application like a rebalance listener that loads the state of a partition.
    fn take_over_partition(&mut self) {
        if !self.spec.takeover.is_zero() {
            self.busy_until = self.busy_until.max(self.now) + self.spec.takeover;
            self.taking_over_until = self.busy_until;
            self.consumer.end_poll(self.now);
        }
    }

    /// Commits the polled records if `time` is the configured commit time.
    fn commit_if_due(&mut self, now: Instant, time: CommitTime) {
        if self.spec.commit == Some(time) && core::mem::take(&mut self.has_uncommitted) {
            self.consumer.commit(now);
        }
    }

    /// Needs no timer: like a real poll loop, the application looks at the clock between two polls.
    fn commit_after_interval(&mut self, now: Instant) {
        if self.spec.commit_every.is_some_and(|interval| self.commit_interval_start + interval <= now) {
            self.commit_interval_start = now;
            self.consumer.commit(now);
        }
    }

    /// Applies `on_error` to the records that the application fails on. Returns true if a record will be retried, and
    /// then removes that record and all later ones from `records`.
    fn handle_failures(&mut self, clock: Clock, at: &TopicPartition, records: &mut Vec<ConsumedRecord>) -> bool {
        let Some(index) = records.iter().position(|record| !self.try_record(clock, at, record)) else { return false };
        self.consumer.seek(clock.now, at, records[index].offset);
        records.truncate(index);
        true
    }

    /// Returns whether the application is done with the record.
    fn try_record(&mut self, clock: Clock, at: &TopicPartition, record: &ConsumedRecord) -> bool {
        let read = self.deserializer.as_mut().zip(record.value.as_ref()).map(|(reader, value)| reader.read(value));
        match read {
            Some(Poll::Pending) => return false,
            Some(Poll::Ready(Err(reason))) => {
                let problem = format!("cannot read offset {} of {at}: {reason}", record.offset);
                self.events.push_back(ActorEvent::Problem(problem));
                // The registry has failed, and the record may be valid.
                if reason.is_retriable {
                    return false;
                }
            }
            _ if self.fails_on(record) => self.report_failure(at, record),
            _ => return true,
        }
        if self.spec.on_error == OnError::DeadLetter {
            self.send_dead_letter(clock, at, record.clone());
        }
        self.spec.on_error != OnError::Retry
    }

    fn fails_on(&self, record: &ConsumedRecord) -> bool {
        let Some(text) = self.spec.fails_on.as_deref().filter(|text| !text.is_empty()) else { return false };
        record.value.as_ref().is_some_and(|value| value.windows(text.len()).any(|part| part == text.as_bytes()))
    }

    fn report_failure(&mut self, at: &TopicPartition, record: &ConsumedRecord) {
        let problem = format!("the application fails on offset {} of {at}", record.offset);
        self.events.push_back(ActorEvent::Problem(problem));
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
}

impl Application for ConsumerApp {
    fn handle(&mut self, now: Instant, client: ClientId, input: Input) {
        if client == CONSUMER {
            self.consumer.handle(now, input);
        } else if let Some(producer) = &mut self.dead_letters {
            producer.handle(now, input);
        }
    }

    fn wake(&mut self, now: Instant) {
        self.handle(now, PRODUCER, Input::Wake);
        self.handle(now, CONSUMER, Input::Wake);
    }

    fn handle_http_response(&mut self, _: u32, response: &HttpResponse) {
        if let Some(deserializer) = &mut self.deserializer {
            deserializer.registry.handle_response(response);
        }
    }

    fn run(&mut self, context: &mut Context<'_>) {
        let clock = context.clock;
        self.now = clock.now;
        if self.spec.is_rack_aware {
            self.consumer.set_rack(context.host.zone().unwrap_or_default());
        }
        if self.paused {
            self.pause_assigned(clock.now);
        }
        if self.spec.protocol == GroupProtocol::Share {
            return self.run_shared(clock);
        }
        while self.busy_until <= clock.now && !self.consumer.is_closed() {
            self.commit_if_due(clock.now, CommitTime::After);
            self.commit_after_interval(clock.now);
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
            let work = self.spec.processing_time(count);
            if work + pause > Duration::ZERO {
                self.busy_until = clock.now + work + pause;
            }
        }
    }

    fn poll(&mut self) -> Option<Output> {
        if let Some(event) = self.events.pop_front() {
            return Some(Output::Event(event));
        }
        if let Some(request) = self.deserializer.as_mut().and_then(|reader| reader.registry.next_request()) {
            return Some(Output::HttpRequest(0, request));
        }
        if let Some(output) = self.consumer.poll() {
            let is_loss = matches!(output, shore_client::Output::Event(ConsumerEvent::Lost { .. }));
            if is_loss && self.consumer.has_missed_poll() {
                let problem = "left the group: no poll within max.poll.interval.ms";
                self.events.push_back(ActorEvent::Problem(problem.to_owned()));
            }
            // A partition that the group has never read has no state yet.
            if let shore_client::Output::Event(ConsumerEvent::Positioned { offset: 1.., committed: true, .. }) = output
            {
                self.take_over_partition();
            }
            return Some(Output::of_client(CONSUMER, output.map_event(consumer_event)));
        }
        let output = self.dead_letters.as_mut()?.poll()?;
        let no_transaction = |call, _| unreachable!("{call:?} without a transactional.id");
        Some(Output::of_client(PRODUCER, output.map_event(|event| producer_event(event, no_transaction))))
    }

    fn next_wake(&self) -> Option<(Instant, &'static str)> {
        // Even without records the application must poll, because a rebalance waits for the next poll.
        let has_unfinished_poll = self.busy_until > Instant::ZERO && self.consumer.is_processing();
        let must_poll = !self.consumer.is_closed() && (self.consumer.has_records() || has_unfinished_poll);
        let awaits_user = self.busy_until == Instant::MAX;
        let next_poll = (must_poll && !awaits_user).then_some((self.busy_until, "the application is done"));
        let dead_letters = self.dead_letters.as_ref().and_then(|producer| producer.next_wake());
        let renewal = self.next_renewal().map(|at| (at, "renew the locks"));
        earlier(earlier(next_poll, self.consumer.next_wake()), earlier(dead_letters, renewal))
    }

    fn stop(&mut self, now: Instant) {
        self.commit_if_due(now, CommitTime::After);
        // Closing releases the unfinished records.
        self.jobs.clear();
        self.consumer.close(now);
        if let Some(producer) = &mut self.dead_letters {
            producer.close(now);
        }
    }

    fn collect_pending_work(&self, work: &mut PendingWork) {
        if let Some(producer) = &self.dead_letters {
            work.add_producer(producer);
        }
        let commits = self.spec.auto_commit.is_some() || self.spec.has_manual_commits() || self.spec.commits_on_revoke;
        if commits && self.spec.protocol != GroupProtocol::Share {
            for commit in self.consumer.uncommitted() {
                work.add_offset(&self.spec.group, commit.tp, commit.offset);
            }
        }
    }

    fn is_done(&self) -> bool {
        self.consumer.is_closed() && self.dead_letters.as_ref().is_none_or(|producer| producer.is_closed())
    }

    fn is_committing(&self) -> bool {
        self.consumer.is_committing()
    }

    fn state(&self) -> ActorState {
        ActorState::Consumer {
            group: self.spec.group.clone(),
            instance: self.spec.instance_id.clone(),
            topics: self.spec.topics.clone(),
            state: self.consumer.state(),
            member_id: self.consumer.member_id().to_owned(),
            consumed: self.consumed,
            paused: self.paused,
            partitions: assigned_partitions(&self.consumer),
        }
    }
}
