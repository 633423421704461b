//! Writes records to the object store, like Confluent's S3 sink.
//!
//! An object is named after its first offset, and only offsets between objects are committed. So a task that reads
//! records again replaces objects by equal ones. That holds unless the wall clock decides where an object ends.

use std::collections::BTreeMap;

use shore_app::Clock;
use shore_app::external::External;
use shore_base::{Duration, Instant};
use shore_client::TopicPartition;

use super::{Sink, System};
use crate::config::{MAX_INT, Reader, simple_name};
use crate::converters::json::JsonConverter;
use crate::data::time::{DAY_MILLIS, Pattern};
use crate::data::{Record, Value};
use crate::error::{Error, Result};

const FORMATS: [&str; 2] =
    ["io.confluent.connect.s3.format.json.JsonFormat", "io.confluent.connect.s3.format.bytearray.ByteArrayFormat"];
const PARTITIONERS: [&str; 5] = ["Default", "Field", "TimeBased", "Daily", "Hourly"];
const MAX_BUFFER_BYTES: usize = 4 << 20;

#[derive(Clone)]
struct BucketSink {
    bucket: String,
    directory: String,
    is_json: bool,
    partitioner: Partitioner,
    flush_size: usize,
    /// Limits the time between the first and the last record of an object.
    max_span_millis: Option<i64>,
    /// Limits the time for which records are buffered.
    max_age: Option<Duration>,
    uses_wall_clock: bool,
    ignores_tombstones: bool,
    buffers: BTreeMap<TopicPartition, Buffer>,
}

#[derive(Clone)]
enum Partitioner {
    Partition,
    Fields(Vec<String>),
    Time { pattern: Pattern, period_millis: i64 },
}

/// The unfinished objects of a partition. They are written together.
#[derive(Clone)]
struct Buffer {
    first_offset: i64,
    first_millis: i64,
    due: Option<Instant>,
    count: usize,
    bytes: usize,
    /// The name and the content of an object, by its directory.
    objects: BTreeMap<String, (String, Vec<u8>)>,
}

pub(super) fn read(config: &mut Reader) -> Box<dyn Sink> {
    config.accept(&[
        "storage.class",
        "store.url",
        "s3.region",
        "s3.part.size",
        "aws.access.key.id",
        "aws.secret.access.key",
        "locale",
    ]);
    config.choice("timezone", &["UTC"]);
    config.choice("schema.compatibility", &["NONE"]);
    config.choice("s3.compression.type", &["none"]);
    let bucket = config.required("s3.bucket.name");
    if bucket.contains('/') {
        config.invalid("s3.bucket.name", "A bucket name has no slash; put directories into topics.dir");
    }
    let mut read_millis = |key| Some(config.number(key, -1, -1..=MAX_INT)).filter(|millis| *millis > 0);
    Box::new(BucketSink {
        max_span_millis: read_millis("rotate.interval.ms"),
        max_age: read_millis("rotate.schedule.interval.ms").map(|millis| Duration::from_millis(millis as u64)),
        bucket,
        directory: config.text("topics.dir", "topics"),
        is_json: config.require("format.class").class("format.class", &FORMATS) == Some(0),
        partitioner: Partitioner::read(config),
        flush_size: config.require("flush.size").number("flush.size", 1, 1..=MAX_INT) as usize,
        uses_wall_clock: config.choice("timestamp.extractor", &["Wallclock", "Record"]) == "Wallclock",
        ignores_tombstones: config.choice("behavior.on.null.values", &["fail", "ignore"]) == "ignore",
        buffers: BTreeMap::new(),
    })
}

impl Sink for BucketSink {
    fn put(&mut self, records: &[Record], external: &mut External, clock: Clock) -> Result<()> {
        for record in records {
            if let Some(line) = self.format(record)? {
                self.append(record, &line, external, clock)?;
            }
        }
        let due = self.buffers.iter().filter(|(_, buffer)| buffer.due.is_some_and(|due| due <= clock.now));
        for partition in due.map(|(partition, _)| partition.clone()).collect::<Vec<_>>() {
            self.flush(&partition, external, clock)?;
        }
        Ok(())
    }

    fn first_buffered(&self, partition: &TopicPartition) -> Option<i64> {
        Some(self.buffers.get(partition)?.first_offset)
    }

    fn discard(&mut self, partition: &TopicPartition) {
        self.buffers.remove(partition);
    }

    fn buffered(&self) -> usize {
        self.buffers.values().map(|buffer| buffer.count).sum()
    }

    fn next_wake(&self) -> Option<Instant> {
        self.buffers.values().filter_map(|buffer| buffer.due).min()
    }

    fn system(&self, _topic: &str) -> Option<System> {
        Some(System::Bucket(self.bucket.clone()))
    }
}

impl BucketSink {
    fn format(&self, record: &Record) -> Result<Option<bytes::Bytes>> {
        match &record.value.value {
            Value::Null if self.ignores_tombstones => Ok(None),
            Value::Null => Err(Error::connect("The record is a tombstone. Set behavior.on.null.values to ignore.")),
            _ if self.is_json => JsonConverter::PLAIN.encode(&record.value),
            Value::Bytes(bytes) => Ok(Some(bytes.clone())),
            _ => Err(Error::data("ByteArrayFormat needs ByteArrayConverter as the value.converter.")),
        }
    }

    fn append(&mut self, record: &Record, line: &[u8], external: &mut External, clock: Clock) -> Result<()> {
        let (partition, offset) = record.origin.as_ref().expect("a sink's records are from Kafka");
        let millis = record.timestamp.filter(|_| !self.uses_wall_clock).unwrap_or(clock.wall.as_millis());
        let span = self.buffers.get(partition).map_or(0, |buffer| millis.saturating_sub(buffer.first_millis));
        if self.max_span_millis.is_some_and(|max| span >= max) {
            self.flush(partition, external, clock)?;
        }
        // With the topic from a transform, the objects of two topics could get the same name.
        let TopicPartition { topic, partition: number } = partition;
        let directory = format!("{}/{}", record.topic, self.partitioner.directory(record, *number, millis)?);
        let name = || format!("{topic}+{number}+{offset:010}.{}", if self.is_json { "json" } else { "bin" });
        let buffer = self.buffers.entry(partition.clone()).or_insert_with(|| Buffer {
            first_offset: *offset,
            first_millis: millis,
            due: self.max_age.map(|age| clock.now + age),
            count: 0,
            bytes: 0,
            objects: BTreeMap::new(),
        });
        let (_, content) = buffer.objects.entry(directory).or_insert_with(|| (name(), Vec::new()));
        content.extend_from_slice(line);
        content.push(b'\n');
        buffer.count += 1;
        buffer.bytes += line.len() + 1;
        if buffer.bytes > MAX_BUFFER_BYTES {
            return Err(Error::connect("An object can have at most 4 MiB here. Use a smaller flush.size."));
        }
        if buffer.count >= self.flush_size {
            self.flush(partition, external, clock)?;
        }
        Ok(())
    }

    fn flush(&mut self, partition: &TopicPartition, external: &mut External, clock: Clock) -> Result<()> {
        for (directory, (name, content)) in &self.buffers[partition].objects {
            let path = format!("{}/{}/{directory}/{name}", self.bucket, self.directory).replace("//", "/");
            external.stores.objects.put(&path, content, clock.wall).map_err(Error::connect)?;
        }
        self.discard(partition);
        Ok(())
    }
}

impl Partitioner {
    fn read(config: &mut Reader) -> Self {
        const DAY_PATH: &str = "'year'=YYYY/'month'=MM/'day'=dd";
        let classes = PARTITIONERS.map(|name| format!("io.confluent.connect.storage.partitioner.{name}Partitioner"));
        let (path, period_millis) =
            match simple_name(&classes[config.class("partitioner.class", &classes).unwrap_or(0)]) {
                "DefaultPartitioner" => return Self::Partition,
                "FieldPartitioner" => return Self::Fields(config.required_list("partition.field.name")),
                "DailyPartitioner" => (DAY_PATH.to_owned(), DAY_MILLIS),
                "HourlyPartitioner" => (format!("{DAY_PATH}/'hour'=HH"), DAY_MILLIS / 24),
                _ => {
                    config.require("partition.duration.ms");
                    (config.required("path.format"), config.number("partition.duration.ms", 1, 1..=i64::MAX))
                }
            };
        Self::Time { pattern: Pattern::read(config, "path.format", &path), period_millis }
    }

    fn directory(&self, record: &Record, partition: i32, millis: i64) -> Result<String> {
        let field = |name: &String| match record.value.field(name).filter(|_| record.value.is_struct()) {
            Some(field) => Ok(format!("{name}={:.200}", field.to_text())),
            None => Err(Error::data(format!("FieldPartitioner needs a Struct with the field {name}."))),
        };
        Ok(match self {
            Self::Partition => format!("partition={partition}"),
            Self::Fields(names) => names.iter().map(field).collect::<Result<Vec<_>>>()?.join("/"),
            Self::Time { pattern, period_millis } => pattern.format(millis - millis % period_millis),
        })
    }
}
