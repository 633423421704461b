//! `kcat -P`

use std::collections::VecDeque;

use bytes::Bytes;
use shore_client::{AnyEvent, ClientError, ProducerConfig, ProducerEvent, Record, SendError, calls};
use shore_wire::error::ErrorCode;

use super::options::Options;
use super::{describe_error, error_of};
use crate::failure::Stop;
use crate::process::{Io, Job};
use crate::script::Script;
use crate::streaming::split;
use shore_app::ClientId;

#[derive(Clone)]
pub(super) struct KcatProducer {
    options: Options,
    producer: ClientId,
    partition_count: Result<u32, ErrorCode>,
    /// The unsent contents of the files.
    files: VecDeque<Bytes>,
    /// A record for which the producer's buffer had no room.
    waiting: Option<Record>,
    read_count: u64,
    unfinished: usize,
    has_failed: bool,
}

/// Creates the topic if the broker allows that.
pub(super) fn count_partitions(options: &Options, script: &mut Script) -> Result<Result<u32, ErrorCode>, Stop> {
    let mut call = calls::metadata(Some(&[options.topic().to_owned()]));
    call.request.allow_auto_topic_creation = true;
    let topic = script.try_call(call)?.message.topics.pop().unwrap_or_default();
    Ok(error_of(topic.error_code).map_or(Ok(topic.partitions.len().max(1) as u32), Err))
}

impl KcatProducer {
    pub fn new(options: Options, config: ProducerConfig, partition_count: Result<u32, ErrorCode>, io: &mut Io) -> Self {
        Self {
            files: options.files.iter().cloned().collect(),
            options,
            producer: io.clients.open_producer(config),
            partition_count,
            waiting: None,
            read_count: 0,
            unfinished: 0,
            has_failed: false,
        }
    }

    /// The next line or file, which can be empty.
    fn read_text(&mut self, io: &mut Io) -> Option<Bytes> {
        if self.options.files.is_empty() {
            return io.read_until(&self.options.delimiter);
        }
        if self.options.given.has("-l")
            && let Some(line) = split(self.files.front_mut()?, &self.options.delimiter)
        {
            return Some(line);
        }
        self.files.pop_front()
    }

    fn is_at_end(&self, io: &Io) -> bool {
        let is_read = if self.options.files.is_empty() { io.is_at_end_of_input() } else { self.files.is_empty() };
        is_read || self.read_count == self.options.limit
    }

    fn to_record(&self, mut value: Bytes, timestamp: i64) -> Result<Record, String> {
        let Options { given, key_delimiter, partition, uses_murmur2, .. } = &self.options;
        let partition_count = self.partition_count.map_err(describe_error)?;
        if partition.is_some_and(|partition| !u32::try_from(partition).is_ok_and(|index| index < partition_count)) {
            return Err("Local: Unknown partition".to_owned());
        }
        let bytes = |text: &str| Bytes::from(text.to_owned());
        let is_kept = |bytes: &Bytes| !(bytes.is_empty() && given.has("-Z"));
        let key = key_delimiter.as_ref().and_then(|delimiter| split(&mut value, delimiter));
        let key = key.filter(is_kept).or(given.last("-k").map(bytes));
        // librdkafka hashes keys differently from Java's clients.
        let hashed_key = key.as_ref().filter(|key| !key.is_empty() && !uses_murmur2);
        let header = |text: &str| match text.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(bytes(value))),
            None => (text.to_owned(), None),
        };
        Ok(Record {
            partition: partition.or(hashed_key.map(|key| (crc32(key) % partition_count) as i32)),
            timestamp,
            key,
            value: Some(value).filter(is_kept),
            headers: given.values("-H").map(header).collect(),
        })
    }

    fn next_record(&mut self, io: &mut Io) -> Option<Record> {
        while self.read_count < self.options.limit {
            let text = self.read_text(io)?;
            if text.is_empty() {
                continue;
            }
            self.read_count += 1;
            if self.options.given.has("-T") {
                io.write(text.clone());
            }
            match self.to_record(text, io.wall_millis()) {
                Ok(record) => return Some(record),
                Err(reason) => self.report_failure(io, &reason),
            }
        }
        None
    }

    fn report_failure(&mut self, io: &mut Io, reason: &str) {
        self.has_failed = true;
        io.print_error(&format!("% Delivery failed for message: {reason}"));
    }
}

impl Job for KcatProducer {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        while let Some(record) = self.waiting.take().or_else(|| self.next_record(io)) {
            match io.clients.producer(self.producer).send(io.now, self.options.topic(), record.clone()) {
                Ok(_) => self.unfinished += 1,
                Err(SendError::BufferFull) => {
                    self.waiting = Some(record);
                    return None;
                }
                Err(SendError::TooLarge { .. }) => self.report_failure(io, &describe_error(ErrorCode::MessageTooLarge)),
                Err(error) => self.report_failure(io, &format!("Local: {error}")),
            }
        }
        (self.is_at_end(io) && self.unfinished == 0).then_some(self.has_failed.into())
    }

    fn handle_event(&mut self, io: &mut Io, event: AnyEvent) {
        match event {
            AnyEvent::Producer(ProducerEvent::Delivered { records, .. }) => self.unfinished -= records.len(),
            AnyEvent::Producer(ProducerEvent::Failed { error, records, .. }) => {
                let reason = match error {
                    ClientError::Broker(code) => describe_error(code),
                    ClientError::Timeout(_) => "Local: Message timed out".to_owned(),
                    error => format!("Local: {error}"),
                };
                self.unfinished -= records.len();
                for _ in records {
                    self.report_failure(io, &reason);
                }
            }
            _ => {}
        }
    }
}

fn crc32(bytes: &[u8]) -> u32 {
    const POLYNOMIAL: u32 = 0xedb8_8320;
    let mut crc = u32::MAX;
    for byte in bytes {
        crc ^= u32::from(*byte);
        for _ in 0..8 {
            crc = (crc >> 1) ^ (POLYNOMIAL * (crc & 1));
        }
    }
    !crc
}
