//! `kafka-console-producer`

use std::task::Poll;

use bytes::Bytes;
use shore_client::{AnyEvent, ProducerEvent, Record, SendError};

use super::avro::AvroWriter;
use super::{send_failure, split};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Job, Started};
use crate::properties::Properties;
use shore_app::ClientId;

pub const TOOL: Tool = Tool {
    name: "console-producer",
    about: "Sends each line of the standard input as a record.",
    options: "
--topic TOPIC  Required: the topic.
--reader-property KEY=VALUE  How to read a line: parse.key, key.separator, parse.headers, headers.delimiter, headers.separator, headers.key.separator, null.marker or ignore.error. Can be repeated.
--reader-config FILE  Read these properties from a file.
--command-property KEY=VALUE  Set a producer config. Can be repeated.
--sync  Wait for each record's acknowledgement before the next one.
--compression-codec [CODEC]  none, gzip, snappy, lz4 or zstd. Without a value, gzip.
--request-required-acks ACKS  acks. The default is all.
--timeout MILLIS  linger.ms. The default is 1000.
--batch-size BYTES  batch.size.
--max-partition-memory-bytes BYTES  Deprecated: batch.size.
--max-memory-bytes BYTES  buffer.memory.
--max-block-ms MILLIS  max.block.ms.
--message-send-max-retries COUNT  retries. The default is 3.
--retry-backoff-ms MILLIS  retry.backoff.ms.
--request-timeout-ms MILLIS  request.timeout.ms. The default is 1500.
--metadata-expiry-ms MILLIS  metadata.max.age.ms.",
    unsupported: &["line-reader", "socket-buffer-size"],
    renamed: (
        &[("producer.config", "command-config"), ("producer-property", "command-property"), ("property", "reader-property")],
        "Warning: --OLD is deprecated and will be removed in a future version. Use --NEW instead.",
    ),
    errors: ErrorStyle::Exception,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

/// The options that set a producer config, and the tool's own default for it.
const CONFIG_OPTIONS: [(&str, &str, Option<&str>); 11] = [
    ("compression-codec", "compression.type", None),
    ("request-required-acks", "acks", None),
    ("timeout", "linger.ms", Some("1000")),
    ("batch-size", "batch.size", None),
    ("max-partition-memory-bytes", "batch.size", None),
    ("max-memory-bytes", "buffer.memory", None),
    ("max-block-ms", "max.block.ms", None),
    ("message-send-max-retries", "retries", Some("3")),
    ("retry-backoff-ms", "retry.backoff.ms", None),
    ("request-timeout-ms", "request.timeout.ms", Some("1500")),
    ("metadata-expiry-ms", "metadata.max.age.ms", None),
];

#[derive(Clone)]
struct ConsoleProducer {
    producer: ClientId,
    topic: String,
    reader: LineReader,
    avro: Option<AvroWriter>,
    is_sync: bool,
    /// A record that waits for its schema, or for room in the producer's buffer.
    waiting: Option<Record>,
    lines: u64,
    needs_prompt: bool,
    has_failed: bool,
}

#[derive(Clone)]
struct LineReader {
    key_separator: Option<String>,
    /// The text after all headers, between two headers, and between a header's key and value.
    header_separators: Option<[String; 3]>,
    null_marker: Option<String>,
    ignores_errors: bool,
}

fn start(args: &Args, io: &mut Io) -> Started {
    let topic = args.required("topic")?.to_owned();
    let mut properties = Properties::of_command(args)?;
    for (option, config, default) in CONFIG_OPTIONS {
        match args.value(option)?.or(args.has(option).then_some("gzip")) {
            Some(value) => properties.set(config, value),
            None => {
                if let Some(default) = default {
                    properties.set_default(config, default);
                }
            }
        }
    }
    let config = properties.producer_config("console-producer", io)?;
    properties.warn_about_unused(io);
    let mut properties = Properties::of_format(args, "reader")?;
    let avro = AvroWriter::of(args, &mut properties, io)?;
    let reader = LineReader::new(properties, io)?;
    let producer = io.clients.open_producer(config);
    let is_sync = args.has("sync");
    Ok(Box::new(ConsoleProducer {
        producer,
        topic,
        reader,
        avro,
        is_sync,
        waiting: None,
        lines: 0,
        needs_prompt: true,
        has_failed: false,
    }))
}

impl Job for ConsoleProducer {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        let now = io.now;
        let timestamp = io.wall_millis();
        while !(self.is_sync && io.clients.producer(self.producer).unfinished() > 0) {
            if self.is_sync && self.has_failed {
                return Some(1);
            }
            let record = match self.waiting.take() {
                Some(record) => record,
                None => {
                    if core::mem::take(&mut self.needs_prompt) && io.environment.is_interactive {
                        io.write(">");
                    }
                    let Some(line) = io.read_line() else { return io.is_at_end_of_input().then_some(0) };
                    self.lines += 1;
                    self.needs_prompt = true;
                    match self.reader.read(&line, self.lines) {
                        Ok(record) => Record { timestamp, ..record },
                        Err(failure) => return Some(Stop::from(failure).report(&TOOL, &[], io)),
                    }
                }
            };
            let encoded = match self.avro.as_ref().map(|avro| avro.encode(io, &record)) {
                None => record.clone(),
                Some(Poll::Ready(Ok(encoded))) => encoded,
                Some(Poll::Ready(Err(failure))) => return Some(Stop::from(failure).report(&TOOL, &[], io)),
                Some(Poll::Pending) => {
                    self.waiting = Some(record);
                    return None;
                }
            };
            let producer = io.clients.producer(self.producer);
            match producer.send(now, &self.topic, encoded) {
                Ok(_) if self.is_sync => producer.flush(now),
                Ok(_) => {}
                Err(SendError::BufferFull) => {
                    self.waiting = Some(record);
                    return None;
                }
                Err(error) => self.report(io, 1, &send_failure(&error)),
            }
        }
        None
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        if let AnyEvent::Producer(ProducerEvent::Failed { error, records, .. }) = event {
            let failure = Failure::from(error).with_topics(core::slice::from_ref(&self.topic));
            self.report(io, records.len(), &failure);
        }
    }

    fn reads_input(&self) -> bool {
        true
    }
}

impl ConsoleProducer {
    fn report(&mut self, io: &mut Io, count: usize, failure: &Failure) {
        let records = if count == 1 { "message".to_owned() } else { format!("{count} messages") };
        io.log(
            "ERROR",
            &format!("Error when sending {records} to topic {} with error: {}", self.topic, failure.exception()),
        );
        if let Some(hint) = failure.hint.as_ref().filter(|_| !self.has_failed) {
            io.print_hint(hint);
        }
        self.has_failed = true;
    }
}

impl LineReader {
    fn new(mut properties: Properties, io: &mut Io) -> Result<Self, Stop> {
        let mut text = |key, default: &str| properties.take(key).unwrap_or_else(|| default.to_owned());
        let key_separator = text("key.separator", "\t");
        let header_separators =
            [text("headers.delimiter", "\t"), text("headers.separator", ","), text("headers.key.separator", ":")];
        if header_separators.iter().chain([&key_separator]).any(String::is_empty) {
            return Err(Failure::terse("A separator must not be empty.").into());
        }
        let reader = Self {
            key_separator: properties.flag("parse.key")?.unwrap_or(false).then_some(key_separator),
            header_separators: properties.flag("parse.headers")?.unwrap_or(false).then_some(header_separators),
            null_marker: properties.take("null.marker"),
            ignores_errors: properties.flag("ignore.error")?.unwrap_or(false),
        };
        properties.warn_about_unused(io);
        Ok(reader)
    }

    fn read(&self, line: &Bytes, number: u64) -> Result<Record, Failure> {
        let mut rest = line.clone();
        let take = |rest: &mut Bytes, separator: &str, what: &str| match split(rest, separator) {
            None if !self.ignores_errors => {
                let message = format!("No {what} found on line number {number}: '{}'", String::from_utf8_lossy(line));
                Err(Failure::new("org.apache.kafka.common.KafkaException", message))
            }
            part => Ok(part),
        };
        let nullable =
            |bytes: Bytes| Some(bytes).filter(|bytes| self.null_marker.as_ref().is_none_or(|marker| marker != bytes));
        let mut record = Record::default();
        if let Some([end, between, inside]) = &self.header_separators
            && let Some(mut headers) = take(&mut rest, end, "headers delimiter")?.and_then(nullable)
        {
            while !headers.is_empty() {
                let mut pair = split(&mut headers, between).unwrap_or_else(|| core::mem::take(&mut headers));
                let (key, value) = take(&mut pair, inside, "header key separator")?
                    .map_or((pair.clone(), None), |key| (key, nullable(pair)));
                record.headers.push((String::from_utf8_lossy(&key).into_owned(), value));
            }
        }
        if let Some(separator) = &self.key_separator {
            record.key = take(&mut rest, separator, "key separator")?.and_then(nullable);
        }
        record.value = nullable(rest);
        Ok(record)
    }
}
