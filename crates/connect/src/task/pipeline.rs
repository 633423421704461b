//! The converters and transforms of a task, and what happens when one of them fails.

use std::task::{Poll, ready};

use shore_base::{Duration, Instant};
use shore_client::{ConsumedRecord, TopicPartition};

use super::TaskContext;
use crate::config::{MAX_INT, Reader};
use crate::converters::Converter;
use crate::data::Record;
use crate::error::{Error, Result};
use crate::transforms::{self, Transform};
use crate::worker::WorkerConfig;

const FIRST_RETRY_DELAY: Duration = Duration::from_millis(300);
const CONVERTER_STAGES: [&str; 2] = ["KEY_CONVERTER", "VALUE_CONVERTER"];
const KEY: usize = 0;
const VALUE: usize = 1;

#[derive(Clone)]
pub(crate) struct Pipeline {
    /// For keys and for values. In a task, the worker's converters replace the missing ones.
    pub converters: [Option<Converter>; 2],
    /// The number of the HTTP request for which each converter waits.
    pub requests: [Option<u32>; 2],
    /// The records that `errors.tolerance` has skipped.
    pub skipped: u64,
    transforms: Vec<Transform>,
    pub tolerates_errors: bool,
    logs_errors: bool,
    logs_records: bool,
    /// `None` is for ever.
    retry_timeout: Option<Duration>,
    max_retry_delay: Duration,
    retry: Option<Retry>,
}

#[derive(Clone, Copy)]
struct Retry {
    since: Instant,
    delay: Duration,
    at: Instant,
}

/// An error, and where it has happened.
pub(super) struct Failure {
    pub stage: &'static str,
    pub class: String,
    pub error: Error,
}

/// A record, or `None` if a transform has dropped it. While it is pending, the task must offer the same record again.
type Processed<T> = Poll<Result<Option<T>, Failure>>;

impl Pipeline {
    pub fn read(config: &mut Reader) -> Self {
        Self {
            converters: ["key", "value"].map(|side| Converter::read(config, side)),
            requests: [None; 2],
            skipped: 0,
            transforms: transforms::read_chain(config),
            tolerates_errors: config.choice("errors.tolerance", &["none", "all"]) == "all",
            logs_errors: config.flag("errors.log.enable", false),
            logs_records: config.flag("errors.log.include.messages", false),
            retry_timeout: config
                .number("errors.retry.timeout", 0, -1..=MAX_INT)
                .try_into()
                .ok()
                .map(Duration::from_millis),
            max_retry_delay: config.interval("errors.retry.delay.max.ms", 60_000),
            retry: None,
        }
    }

    pub(super) fn with_defaults(&self, worker: &WorkerConfig) -> Self {
        let converters =
            [KEY, VALUE].map(|side| self.converters[side].clone().or_else(|| worker.converters[side].clone()));
        Self { converters, ..self.clone() }
    }

    /// Transforms and converts the record of a source. The result has its topic.
    pub(super) fn encode(
        &mut self,
        record: &Record,
        context: &TaskContext<'_>,
    ) -> Processed<(String, shore_client::Record)> {
        self.with_retries(context.clock.now, |pipeline| {
            let Some(Record { topic, partition, timestamp, key, value, headers, .. }) =
                pipeline.transform(record.clone())?
            else {
                return Poll::Ready(Ok(None));
            };
            let key = ready!(pipeline.convert(KEY, |converter| converter.encode(&topic, &key)))?;
            let value = ready!(pipeline.convert(VALUE, |converter| converter.encode(&topic, &value)))?;
            let timestamp = timestamp.unwrap_or(context.clock.wall.as_millis());
            Poll::Ready(Ok(Some((topic, shore_client::Record { partition, timestamp, key, value, headers }))))
        })
    }

    /// Converts and transforms a record for a sink.
    pub(super) fn decode(&mut self, at: &TopicPartition, record: &ConsumedRecord, now: Instant) -> Processed<Record> {
        self.with_retries(now, |pipeline| {
            let key = ready!(pipeline.convert(KEY, |converter| converter.decode(&at.topic, record.key.as_ref())))?;
            let value =
                ready!(pipeline.convert(VALUE, |converter| converter.decode(&at.topic, record.value.as_ref())))?;
            Poll::Ready(pipeline.transform(Record {
                topic: at.topic.clone(),
                partition: Some(at.partition),
                origin: Some((at.clone(), record.offset)),
                timestamp: Some(record.timestamp),
                key,
                value,
                headers: record.headers.clone(),
            }))
        })
    }

    /// Skips a failed record, or returns the error that fails the task. `record` says which one it is.
    pub(super) fn tolerate(&mut self, failure: Failure, record: &str, context: &mut TaskContext<'_>) -> Result<()> {
        let Failure { stage, class, error } = failure;
        if self.logs_errors {
            let subject = if self.logs_records { record } else { "a record" };
            context
                .log("ERROR", &format!("The stage {stage} with the class {class} has failed for {subject}: {error}"));
        }
        if !self.tolerates_errors {
            let message = format!("Tolerance exceeded in error handler\n\tat {stage}, for {record}");
            return Err(Error::connect(message).caused_by(error));
        }
        self.skipped += 1;
        Ok(())
    }

    pub(super) fn retry_at(&self) -> Option<Instant> {
        Some(self.retry?.at)
    }

    fn with_retries<T>(&mut self, now: Instant, attempt: impl FnOnce(&mut Self) -> Processed<T>) -> Processed<T> {
        if self.retry.is_some_and(|retry| now < retry.at) {
            return Poll::Pending;
        }
        let result = ready!(attempt(self));
        let (since, delay) = self.retry.take().map_or((now, FIRST_RETRY_DELAY), |retry| (retry.since, retry.delay * 2));
        let deadline = self.retry_timeout.map(|timeout| since + timeout);
        let has_time = deadline.is_none_or(|deadline| now < deadline);
        if has_time && result.as_ref().is_err_and(|failure| failure.error.is_retriable) {
            let delay = delay.min(self.max_retry_delay);
            let at = deadline.map_or(now + delay, |deadline| deadline.min(now + delay));
            self.retry = Some(Retry { since, delay, at });
            return Poll::Pending;
        }
        Poll::Ready(result)
    }

    fn convert<T>(
        &mut self,
        side: usize,
        call: impl FnOnce(&mut Converter) -> Poll<Result<T>>,
    ) -> Poll<Result<T, Failure>> {
        let converter = self.converters[side].as_mut().expect("a worker has both converters");
        call(converter).map_err(|error| Failure {
            stage: CONVERTER_STAGES[side],
            class: converter.class.to_owned(),
            error,
        })
    }

    fn transform(&self, mut record: Record) -> Result<Option<Record>, Failure> {
        for Transform { class, apply } in &self.transforms {
            let failure = |error| Failure { stage: "TRANSFORMATION", class: class.clone(), error };
            let Some(transformed) = apply(record).map_err(failure)? else { return Ok(None) };
            record = transformed;
        }
        Ok(Some(record))
    }
}
