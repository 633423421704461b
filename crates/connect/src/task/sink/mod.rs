//! A sink task. It commits an offset only after each earlier record has reached the sink or the dead letter topic.

mod config;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::task::Poll;

use shore_app::{ClientId, PendingWork};
use shore_base::{Duration, Instant};
use shore_client::{ClientConfig, Commit, ConsumedRecord, ConsumerConfig, ConsumerEvent, Records, TopicPartition};

pub(crate) use self::config::{ConsumerOverrides, SinkConfig};
use super::pipeline::Failure;
use super::{Common, TaskContext};
use crate::connectors::{Sink, System};
use crate::data::Record;
use crate::error::{Error, Result};

/// The pause between polls, so that a large topic does not block the host.
const POLL_DELAY: Duration = Duration::from_millis(20);

#[derive(Clone)]
pub(crate) struct SinkTask {
    pub sink: Box<dyn Sink>,
    pub consumer: Option<ClientId>,
    /// The external systems that the task has written to.
    pub systems: BTreeSet<System>,
    config: SinkConfig,
    subscription: Vec<String>,
    batch: Batch,
    /// For each partition, the offset before which everything is written.
    committable: BTreeMap<TopicPartition, i64>,
    /// For each partition, the offset after the last finished batch.
    delivered: BTreeMap<TopicPartition, i64>,
    has_new_offsets: bool,
    commit_at: Option<Instant>,
    poll_at: Instant,
}

/// The records of one poll.
#[derive(Clone, Default)]
struct Batch {
    polled: Vec<Records>,
    unconverted: VecDeque<(TopicPartition, ConsumedRecord)>,
    converted: Vec<Record>,
    /// The original of each converted record.
    originals: Vec<(TopicPartition, ConsumedRecord)>,
    failed_writes: u32,
    /// When to write again, and why.
    retry: Option<(Instant, String)>,
}

impl SinkTask {
    pub fn new(sink: Box<dyn Sink>, config: SinkConfig) -> Self {
        Self {
            sink,
            consumer: None,
            systems: BTreeSet::new(),
            config,
            subscription: Vec::new(),
            batch: Batch::default(),
            committable: BTreeMap::new(),
            delivered: BTreeMap::new(),
            has_new_offsets: false,
            commit_at: None,
            poll_at: Instant::ZERO,
        }
    }

    pub(super) fn run(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        let now = context.clock.now;
        let Some(consumer) = self.open(task, context)? else { return Ok(()) };
        self.subscribe(consumer, task, context);
        self.process(task, context)?;
        // The consumer gives up its partitions in the next poll, but first it sends the waiting commits.
        let is_rebalancing = context.clients.consumer(consumer).state() == "unjoined";
        let is_due = self.commit_at.is_some_and(|at| at <= now) && !context.clients.consumer(consumer).is_committing();
        if is_due || (is_rebalancing && self.has_new_offsets) {
            self.commit(consumer, context);
        }
        if self.batch.polled.is_empty()
            && self.poll_at <= now
            && let Some(polled) = context.clients.consumer(consumer).poll_records(now)
        {
            let records = polled
                .iter()
                .flat_map(|Records { tp, records }| records.iter().map(|record| (tp.clone(), record.clone())));
            self.batch = Batch { unconverted: records.collect(), ..Batch::default() };
            self.batch.polled = polled;
            self.poll_at = now + POLL_DELAY;
            self.process(task, context)?;
        }
        Ok(())
    }

    pub(super) fn handle_event(&mut self, event: ConsumerEvent, context: &mut TaskContext<'_>) -> Result<()> {
        match event {
            ConsumerEvent::Revoked { partitions } | ConsumerEvent::Lost { partitions } => {
                // Rebalances are eager, so these are all partitions.
                self.batch = Batch::default();
                self.delivered.clear();
                self.committable.clear();
                for partition in &partitions {
                    self.sink.discard(partition);
                }
            }
            // The topic was created again.
            ConsumerEvent::Positioned { tp, offset, .. } if self.delivered.get(&tp) > Some(&offset) => {
                self.delivered.remove(&tp);
                self.committable.remove(&tp);
                self.batch.polled.retain(|records| records.tp != tp);
                self.sink.discard(&tp);
            }
            ConsumerEvent::CommitFailed { .. } => self.schedule_commit(context),
            ConsumerEvent::Failed { what, error }
                if self.consumer.is_some_and(|id| context.clients.consumer(id).state() == "fatal") =>
            {
                return Err(Error::kafka(format!("{what}: {error}")));
            }
            _ => {}
        }
        Ok(())
    }

    pub(super) fn close(&mut self, task: &Common, context: &mut TaskContext<'_>) {
        let Some(consumer) = self.consumer else { return };
        self.finish_batch(task, context);
        self.commit(consumer, context);
        context.clients.close(context.clock.now, consumer);
    }

    /// If `work` has the undelivered dead letters, a batch that waits only for them counts as finished.
    pub(super) fn collect_pending_work(&self, has_dead_letters: bool, work: &mut PendingWork) {
        let mut offsets = self.committable.clone();
        if has_dead_letters && self.batch.unconverted.is_empty() && self.batch.converted.is_empty() {
            for Records { tp, records } in &self.batch.polled {
                let next = self.sink.first_buffered(tp).or(records.last().map(|last| last.offset + 1));
                offsets.extend(next.map(|next| (tp.clone(), next)));
            }
        }
        for (tp, offset) in offsets {
            work.add_offset(&self.config.group, tp, offset);
        }
    }

    pub(super) fn timers(&self, task: &Common) -> Vec<Option<Instant>> {
        let write_at = self.batch.retry.as_ref().map(|(at, _)| *at);
        vec![Some(self.poll_at), self.commit_at, write_at, self.sink.next_wake(), task.pipeline.retry_at()]
    }

    /// Why the sink will write its records again.
    pub fn retry_reason(&self) -> Option<&str> {
        self.batch.retry.as_ref().map(|(_, reason)| reason.as_str())
    }

    /// Returns the consumer, once the dead letter topic exists.
    fn open(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<Option<ClientId>> {
        const FAILURE: &str = "Could not initialize dead letter queue with topic=";
        if self.consumer.is_none()
            && self
                .config
                .dead_letter_topic
                .clone()
                .is_none_or(|topic| task.writer.ensure_topic(topic, FAILURE, context))
        {
            self.sink.put(&[], context.external, context.clock)?;
            let client = context.client_config(&format!("connector-consumer-{}", task.id));
            self.consumer = Some(context.clients.open_consumer(ConsumerConfig {
                client: ClientConfig { metadata_max_age: crate::worker::TOPIC_DISCOVERY_INTERVAL, ..client },
                group_id: Some(self.config.group.clone()),
                ..self.config.consumer.apply_over(&context.worker.consumer)
            }));
        }
        Ok(self.consumer)
    }

    fn subscribe(&mut self, consumer: ClientId, task: &Common, context: &mut TaskContext<'_>) {
        let now = context.clock.now;
        let topics = match &self.config.regex {
            Some(regex) => &context.cluster_topics.iter().filter(|topic| regex.is_match(topic)).cloned().collect(),
            None => &self.config.topics,
        };
        let consumer = context.clients.consumer(consumer);
        if *topics != self.subscription {
            consumer.subscribe(now, topics);
            self.subscription.clone_from(topics);
        }
        let changed: Vec<_> =
            consumer.assignment().filter(|at| consumer.is_paused(at) != task.is_paused).cloned().collect();
        if task.is_paused { consumer.pause(now, &changed) } else { consumer.resume(now, &changed) }
    }

    /// Continues with the batch, as far as that is possible now.
    fn process(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        let now = context.clock.now;
        while let Some((at, original)) = self.batch.unconverted.front() {
            match task.pipeline.decode(at, original, now) {
                Poll::Pending => return Ok(()),
                Poll::Ready(Ok(None)) => {}
                Poll::Ready(Ok(Some(record))) => {
                    context.storage.track_topic(&task.id, &at.topic, context.clock);
                    self.systems.extend(self.sink.system(&record.topic));
                    self.batch.converted.push(record);
                    self.batch.originals.push((at.clone(), original.clone()));
                }
                Poll::Ready(Err(failure)) => self.reject(at, original, failure, task, context)?,
            }
            self.batch.unconverted.pop_front();
        }
        let is_waiting = self.batch.retry.as_ref().is_some_and(|(at, _)| now < *at);
        let has_work = !self.batch.converted.is_empty() || self.sink.next_wake().is_some_and(|at| at <= now);
        if has_work && !is_waiting {
            self.write(task, context)?;
        }
        self.finish_batch(task, context);
        Ok(())
    }

    fn write(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        let (max_retries, backoff) = self.sink.retries();
        self.batch.retry = None;
        match self.sink.put(&self.batch.converted, context.external, context.clock) {
            Ok(()) => task.copied += self.batch.converted.len() as u64,
            Err(error) if error.is_retriable && self.batch.failed_writes < max_retries => {
                context.log("WARN", &format!("Task {} will repeat a failed write: {error}", task.id));
                self.batch.failed_writes += 1;
                self.batch.retry = Some((context.clock.now + backoff, error.message));
                return Ok(());
            }
            // This needs `errors.tolerance=all`. Otherwise the task would fail at the bad record, and each restart would
            // write the earlier records again.
            Err(error) if error.is_retriable && task.pipeline.tolerates_errors => {
                self.write_one_by_one(task, context)?
            }
            Err(error) => {
                return Err(Error::connect("Exiting WorkerSinkTask due to unrecoverable exception.").caused_by(error));
            }
        }
        self.batch.converted.clear();
        Ok(())
    }

    /// Writes each record separately, to find those that the sink refuses.
    fn write_one_by_one(&mut self, task: &mut Common, context: &mut TaskContext<'_>) -> Result<()> {
        for (record, (at, original)) in self.batch.converted.iter().zip(&self.batch.originals) {
            match self.sink.put(std::slice::from_ref(record), context.external, context.clock) {
                Ok(()) => task.copied += 1,
                Err(error) => {
                    let failure = Failure {
                        stage: "TASK_PUT",
                        class: "org.apache.kafka.connect.sink.SinkTask".to_owned(),
                        error,
                    };
                    self.reject(at, original, failure, task, context)?;
                }
            }
        }
        Ok(())
    }

    /// Sends a failed record to the dead letter topic, if there is one. Fails unless the connector tolerates errors.
    fn reject(
        &self,
        at: &TopicPartition,
        record: &ConsumedRecord,
        failure: Failure,
        task: &mut Common,
        context: &mut TaskContext<'_>,
    ) -> Result<()> {
        if let Some(topic) = &self.config.dead_letter_topic {
            let ConsumedRecord { offset, timestamp, key, value, mut headers, .. } = record.clone();
            let details = [
                ("topic", at.topic.clone()),
                ("partition", at.partition.to_string()),
                ("offset", offset.to_string()),
                ("connector.name", task.id.connector.clone()),
                ("task.id", task.id.number.to_string()),
                ("stage", failure.stage.to_owned()),
                ("class.name", failure.class.clone()),
                ("exception.class.name", failure.error.class.to_owned()),
                ("exception.message", failure.error.message.clone()),
                ("exception.stacktrace", failure.error.to_string()),
            ];
            if self.config.has_error_headers {
                headers.extend(details.map(|(name, text)| (format!("__connect.errors.{name}"), Some(text.into()))));
            }
            let sent = task.writer.send(
                &topic.name,
                shore_client::Record { partition: None, timestamp, key, value, headers },
                context,
            )?;
            sent.ok_or_else(|| {
                Error::connect(
                    "The dead letters do not fit into the producer. Lower consumer.override.max.poll.records.",
                )
            })?;
        }
        let result = task.pipeline.tolerate(failure, &format!("offset {} of {at}", record.offset), context);
        result.map_err(|error| error.at_offset(record.offset))
    }

    /// Advances the offsets, if the whole batch has reached the sink or the dead letter topic.
    fn finish_batch(&mut self, task: &Common, context: &mut TaskContext<'_>) {
        let is_finished =
            self.batch.unconverted.is_empty() && self.batch.converted.is_empty() && task.writer.has_delivered_all();
        let Some(consumer) = self.consumer.filter(|_| is_finished) else { return };
        for records in core::mem::take(&mut self.batch).polled {
            self.delivered.extend(records.records.last().map(|last| (records.tp.clone(), last.offset + 1)));
            context.clients.report_consumed(consumer, records);
        }
        for (partition, delivered) in &self.delivered {
            let offset = self.sink.first_buffered(partition).unwrap_or(*delivered);
            self.has_new_offsets |= self.committable.insert(partition.clone(), offset) != Some(offset);
        }
        if self.has_new_offsets {
            self.schedule_commit(context);
        }
    }

    fn schedule_commit(&mut self, context: &TaskContext<'_>) {
        self.commit_at.get_or_insert(context.clock.now + context.worker.flush_interval);
    }

    fn commit(&mut self, consumer: ClientId, context: &mut TaskContext<'_>) {
        self.has_new_offsets = false;
        self.commit_at = None;
        let commits = self.committable.iter().map(|(tp, offset)| Commit {
            tp: tp.clone(),
            offset: *offset,
            metadata: String::new(),
        });
        if !self.committable.is_empty() {
            context.clients.consumer(consumer).commit_offsets(context.clock.now, commits.collect());
        }
    }
}
