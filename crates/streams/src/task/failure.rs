//! Records that cannot be read or processed: the exception handlers, and Kafka's messages with our hints.

use std::fmt;

use bytes::Bytes;
use shore_client::TopicPartition;
use shore_java_interpreter::{Exception, Value};

use super::execution::Execution;
use super::{Origins, Outgoing};
use crate::Serde;
use crate::topology::NodeId;

/// Why an instance has stopped, or has skipped a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    pub exception: Exception,
    /// The partition and the offset of the record that caused it.
    pub record: Option<(TopicPartition, i64)>,
    /// The way out, if the message of the exception has none.
    pub hint: &'static str,
    /// An input topic is missing, or an internal topic could not be created.
    pub lacks_topic: bool,
}

/// Why a record does not continue through the nodes.
pub(super) enum Interruption {
    /// No handler has seen the exception yet.
    Thrown(Box<Exception>),
    Fatal(Box<Failure>),
}

pub(super) type Outcome = Result<(), Interruption>;

const SERDE_HINT: &str = "Check which types arrive here. Without Consumed.with(…), a topic has the default serdes.";

impl Execution<'_> {
    pub fn handle_unreadable(&mut self, source: NodeId, exception: Box<Exception>) -> Outcome {
        let hint = "Check the serdes. To skip such records, set \
                    deserialization.exception.handler to LogAndContinueExceptionHandler.";
        self.handle(source, exception, self.input.timestamp, self.shared.config.skips_unreadable_records, hint)
    }

    pub fn handle_thrown(&mut self, node: NodeId, exception: Box<Exception>, timestamp: i64) -> Outcome {
        match exception.class {
            None => Err(self.fail(node, exception, "")),
            // Kafka wraps this exception, so only the handler of the parent sees it.
            Some(Exception::CLASS_CAST) => {
                let node = &self.shared.topology.nodes[node];
                let message = format!(
                    "ClassCastException invoking processor: {}. {}. {SERDE_HINT}",
                    node.name, exception.message
                );
                Err(streams_exception(message).at(exception.position.unwrap_or(node.position)).into())
            }
            Some(class) => {
                let skip = "To skip such records, set processing.exception.handler to \
                            LogAndContinueProcessingExceptionHandler.";
                let hint = if class == STREAMS_EXCEPTION { "" } else { skip };
                self.handle(node, exception, timestamp, self.shared.config.skips_failed_records, hint)
            }
        }
    }

    /// As in Kafka, a handler that fails also writes the dead letter.
    fn handle(
        &mut self,
        node: NodeId,
        exception: Box<Exception>,
        timestamp: i64,
        skips: bool,
        hint: &'static str,
    ) -> Outcome {
        self.send_dead_letter(&exception, timestamp).map_err(|exhausted| self.fail(node, exhausted, ""))?;
        if !skips {
            return Err(self.fail(node, exception, hint));
        }
        self.output.skipped.push(*self.failure(node, exception, ""));
        self.drop_record(node, "it caused an exception")
    }

    fn send_dead_letter(&mut self, exception: &Exception, timestamp: i64) -> shore_java_interpreter::Result<()> {
        self.machine.charge(2_000)?;
        let topology = self.shared.topology;
        let Some(topic) = topology.dead_letter_topic else { return Ok(()) };
        let context = [
            ("exception", exception.class.unwrap_or(STREAMS_EXCEPTION).to_owned()),
            ("message", exception.message.clone()),
            ("stacktrace", exception.to_string()),
            ("topic", topology.topics[self.origin.topic].name.to_string()),
            ("partition", self.origin.partition.to_string()),
            ("offset", self.origin.offset.to_string()),
        ];
        let mut headers = self.headers.clone();
        headers.extend(context.map(|(name, value)| (format!("__streams.errors.{name}"), Some(Bytes::from(value)))));
        let record = shore_client::Record {
            partition: None,
            timestamp,
            key: self.input.key.clone(),
            value: self.input.value.clone(),
            headers,
        };
        self.send(Outgoing { topic, record, key_hash: None, origins: Origins { cause: self.origin, joined: None } })
    }

    pub fn fail_without_timestamp(&self, source: NodeId, exception: Box<Exception>) -> Interruption {
        let hint = match exception.class {
            Some(Exception::CLASS_CAST) => SERDE_HINT,
            Some(STREAMS_EXCEPTION) | None => "",
            Some(_) => "No handler covers a timestamp extractor. Let it return -1 to skip a record.",
        };
        self.fail(source, exception, hint)
    }

    /// `part` is "key" or "value". `class` is the one whose `with` method states the serde.
    pub fn wrong_serde(
        &self,
        activity: &str,
        part: &str,
        serde: &Serde,
        actual: &Value,
        class: &str,
    ) -> Box<Exception> {
        let fitting = Serde::suggest(actual, self.shared.topology);
        let serdes = if part == "key" { format!("{fitting}, …") } else { format!("…, {fitting}") };
        streams_exception(format!(
            "ClassCastException while {activity}. The {part} serializer {} is not compatible to \
             the actual {part} type: {}. \
             State the serde with {class}.with({serdes}).",
            serde.serializer_class(),
            actual.class()
        ))
    }

    fn fail(&self, node: NodeId, exception: Box<Exception>, hint: &'static str) -> Interruption {
        Interruption::Fatal(self.failure(node, exception, hint))
    }

    pub fn failure(&self, node: NodeId, exception: Box<Exception>, hint: &'static str) -> Box<Failure> {
        let topology = self.shared.topology;
        let tp = TopicPartition::new(&*topology.topics[self.origin.topic].name, self.origin.partition);
        Box::new(Failure {
            exception: *exception.at(topology.nodes[node].position),
            record: Some((tp, self.origin.offset)),
            hint,
            lacks_topic: false,
        })
    }
}

const STREAMS_EXCEPTION: &str = "org.apache.kafka.streams.errors.StreamsException";

pub(crate) fn streams_exception(message: impl Into<String>) -> Box<Exception> {
    Exception::new(STREAMS_EXCEPTION, message)
}

impl From<Box<Exception>> for Interruption {
    fn from(exception: Box<Exception>) -> Self {
        Self::Thrown(exception)
    }
}

impl From<Box<Exception>> for Failure {
    fn from(exception: Box<Exception>) -> Self {
        Self { exception: *exception, record: None, hint: "", lacks_topic: false }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.", self.exception.to_string().trim_end_matches('.'))?;
        if let Some((tp, offset)) = &self.record {
            write!(f, " The record is at offset {offset} of {tp}.")?;
        }
        if self.hint.is_empty() { Ok(()) } else { write!(f, " {}", self.hint) }
    }
}
