//! `kafka-dump-log`

use std::collections::VecDeque;
use std::io::Write;

use bytes::Bytes;
use shore_wire::batch::{BatchError, BatchView, ControlKind, Record, TimestampType, increment_sequence};
use shore_wire::compress::MAX_DECOMPRESSED;

use super::CHUNK_BYTES;
use super::decoders::{self, Decoded, Deserializer};
use crate::failure::{ErrorStyle, Failure, Stop};
use crate::java::join;
use crate::options::{Args, Run, Tool};
use crate::process::{Io, Job, Started};

pub const TOOL: Tool = Tool {
    name: "dump-log",
    about: "Prints the contents of segment files, indexes and metadata snapshots.",
    options: "
--files FILES  Required: .log, .checkpoint, .index, .timeindex or .txnindex files, separated by commas.
--deep-iteration  Also print each record of a batch.
--print-data-log  Also print the keys and values.
--skip-record-metadata  Print only the keys and values of the records.
--offsets-decoder  Decode the records of __consumer_offsets.
--transaction-log-decoder  Decode the records of __transaction_state.
--share-group-state-decoder  Decode the records of __share_group_state.
--cluster-metadata-decoder  Decode the records of __cluster_metadata.
--key-decoder-class [CLASS]  Decode keys as numbers, such as with org.apache.kafka.tools.api.LongDecoder.
--value-decoder-class [CLASS]  The same for values.
--max-bytes BYTES  Read only this much of each segment.
--max-message-size BYTES  Accepted for old scripts. It limits no output of Kafka's tool either.
--index-sanity-check  Only check that an index consists of whole entries in ascending order.",
    unsupported: &["verify-index-only", "remote-log-metadata-decoder"],
    errors: ErrorStyle::Uncaught,
    run: Run::Job(start),
    ..Tool::DEFAULT
};

const DATA_OPTIONS: [&str; 7] = [
    "print-data-log",
    "offsets-decoder",
    "transaction-log-decoder",
    "share-group-state-decoder",
    "cluster-metadata-decoder",
    "key-decoder-class",
    "value-decoder-class",
];

#[derive(Clone)]
struct DumpLog {
    args: Args,
    paths: VecDeque<String>,
    /// The current segment, and the position of its next batch.
    segment: Option<(Bytes, usize)>,
    prints_data: bool,
    key: Deserializer,
    value: Deserializer,
}

fn start(args: &Args, _: &mut Io) -> Started {
    Ok(Box::new(DumpLog {
        paths: args.required("files")?.split(',').map(str::to_owned).collect(),
        segment: None,
        prints_data: DATA_OPTIONS.iter().any(|option| args.has(option)),
        key: Deserializer::find(args.value("key-decoder-class")?)?,
        value: Deserializer::find(args.value("value-decoder-class")?)?,
        args: args.clone(),
    }))
}

impl Job for DumpLog {
    fn run(&mut self, io: &mut Io) -> Option<u8> {
        let mut out = Vec::new();
        let mut result = Ok(true);
        while matches!(result, Ok(true)) && out.len() < CHUNK_BYTES {
            result = self.step(&mut out);
        }
        io.write(out);
        result.map_or_else(|stop| Some(stop.report(&TOOL, &[], io)), |has_more| (!has_more).then_some(0))
    }
}

/// Like `write!`, but ignores the result, because writing to a vector cannot fail.
macro_rules! put {
    ($out:ident, $($format:tt)*) => {{ let _ = write!($out, $($format)*); }};
}

impl DumpLog {
    /// Prints one batch, or begins the next file. Returns whether there was anything left.
    fn step(&mut self, out: &mut Vec<u8>) -> Result<bool, Stop> {
        let Some((bytes, position)) = self.segment.take().filter(|(bytes, position)| *position < bytes.len()) else {
            let Some(path) = self.paths.pop_front() else { return Ok(false) };
            return self.open(out, &path).map(|()| true);
        };
        match BatchView::parse(&bytes[position..]) {
            Ok(batch) => {
                self.print_batch(out, &batch, position)?;
                self.segment = Some((bytes.clone(), position + batch.size()));
            }
            Err(BatchError::Torn { .. }) if self.args.has("max-bytes") => {}
            Err(_) => put!(out, "Found {} invalid bytes at the end of the segment\n", bytes.len() - position),
        }
        Ok(true)
    }

    fn open(&mut self, out: &mut Vec<u8>, path: &str) -> Result<(), Stop> {
        put!(out, "Dumping {path}\n");
        let (stem, extension) = path.rsplit('/').next().and_then(|name| name.rsplit_once('.')).unwrap_or_default();
        let (offset, epoch) = stem.split_once('-').unwrap_or((stem, "0"));
        let base: i64 = offset.parse().unwrap_or(0);
        match extension {
            "log" => put!(out, "Log starting offset: {base}\n"),
            "checkpoint" => put!(out, "Snapshot end offset: {base}, epoch: {}\n", epoch.parse().unwrap_or(0)),
            "index" | "timeindex" | "txnindex" => return Ok(self.print_index(out, path, extension, base)?),
            _ => {
                return Err(Failure::terse(format!(
                    "{path} is not a .log, .checkpoint, .index, .timeindex or .txnindex file"
                ))
                .into());
            }
        }
        let mut bytes = self.args.file(path)?;
        bytes.truncate(self.args.number("max-bytes")?.unwrap_or(usize::MAX));
        self.segment = Some((bytes, 0));
        Ok(())
    }

    fn print_index(&self, out: &mut Vec<u8>, path: &str, extension: &str, base: i64) -> Result<(), Failure> {
        let bytes = self.args.file(path)?;
        let number = |bytes: &[u8]| bytes.iter().fold(0_i64, |sum, byte| sum << 8 | i64::from(*byte));
        let size = match extension {
            "index" => 8,
            "timeindex" => 12,
            _ => 34,
        };
        // The index of an active segment is filled up with zeros.
        let entries = bytes.chunks_exact(size).take_while(|entry| entry.iter().any(|byte| *byte != 0));
        if self.args.has("index-sanity-check") {
            if !bytes.len().is_multiple_of(size) || (extension != "txnindex" && !entries.is_sorted()) {
                return Err(Failure::new(
                    "org.apache.kafka.storage.internals.log.CorruptIndexException",
                    format!("{path} is corrupt"),
                ));
            }
            put!(out, "{path} passed sanity check.\n");
            return Ok(());
        }
        for entry in entries {
            match extension {
                "index" => {
                    put!(out, "offset: {} position: {}\n", base.wrapping_add(number(&entry[..4])), number(&entry[4..]))
                }
                "timeindex" => {
                    put!(out, "timestamp: {} offset: {}\n", number(&entry[..8]), base.wrapping_add(number(&entry[8..])))
                }
                _ => {
                    let [producer, first, last, stable] = [2, 10, 18, 26].map(|at| number(&entry[at..at + 8]));
                    put!(
                        out,
                        "version: {} producerId: {producer} firstOffset: {first} lastOffset: {last} lastStableOffset: {stable}\n",
                        number(&entry[..2])
                    );
                }
            }
        }
        Ok(())
    }

    fn print_batch(&self, out: &mut Vec<u8>, batch: &BatchView, position: usize) -> Result<(), Failure> {
        let time = if batch.timestamp_type() == TimestampType::LogAppendTime { "LogAppendTime" } else { "CreateTime" };
        let horizon =
            batch.delete_horizon().map_or("OptionalLong.empty".to_owned(), |millis| format!("OptionalLong[{millis}]"));
        put!(out, "baseOffset: {} lastOffset: {} count: {} ", batch.base_offset(), batch.last_offset(), batch.count());
        put!(out, "baseSequence: {} lastSequence: {} ", batch.base_sequence(), batch.last_sequence());
        put!(
            out,
            "producerId: {} producerEpoch: {} partitionLeaderEpoch: {} ",
            batch.producer_id(),
            batch.producer_epoch(),
            batch.leader_epoch()
        );
        put!(
            out,
            "isTransactional: {} isControl: {} deleteHorizonMs: {horizon} ",
            batch.is_transactional(),
            batch.is_control()
        );
        put!(
            out,
            "position: {position} {time}: {} size: {} magic: {} ",
            batch.max_timestamp(),
            batch.size(),
            batch.magic()
        );
        put!(
            out,
            "compresscodec: {} crc: {} isvalid: {}\n",
            batch.codec().map_or("unknown", |codec| codec.name()),
            batch.crc(),
            batch.crc_matches()
        );
        if !self.prints_data && !self.args.has("deep-iteration") {
            return Ok(());
        }
        let corrupt =
            |error: BatchError| Failure::new("org.apache.kafka.common.InvalidRecordException", error.to_string());
        let prints_metadata = !self.args.has("skip-record-metadata");
        for record in &batch.records(MAX_DECOMPRESSED).map_err(corrupt)? {
            let record = record.map_err(corrupt)?;
            if prints_metadata {
                let size = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i64);
                let sequence = if batch.base_sequence() < 0 {
                    -1
                } else {
                    increment_sequence(batch.base_sequence(), record.offset_delta)
                };
                let headers = join(record.headers.into_iter().map(|header| header.key_text()), ",");
                put!(
                    out,
                    "| offset: {} {time}: {} keySize: {} valueSize: {} ",
                    record.offset,
                    record.timestamp,
                    size(record.key),
                    size(record.value)
                );
                put!(out, "sequence: {sequence} headerKeys: [{headers}]");
            }
            if batch.is_control() && prints_metadata {
                print_control_record(out, &record);
            } else if !batch.is_control() && self.prints_data {
                put!(out, "{}", if prints_metadata { "" } else { "|" });
                self.print_data(out, &record)?;
            }
            put!(out, "\n");
        }
        Ok(())
    }

    fn print_data(&self, out: &mut Vec<u8>, record: &Record) -> Result<(), Failure> {
        let key = record.key.unwrap_or_default();
        let decoded = if self.args.has("offsets-decoder") {
            decoders::group_record(key, record.value)?
        } else if self.args.has("transaction-log-decoder") {
            decoders::transaction_record(key, record.value)?
        } else if self.args.has("share-group-state-decoder") {
            decoders::share_record(key, record.value)?
        } else if self.args.has("cluster-metadata-decoder") {
            let json = decoders::metadata_record(record.value.unwrap_or_default());
            put!(out, " payload: {}", json.unwrap_or_else(|failure| failure.message));
            return Ok(());
        } else {
            let mut text = Vec::new();
            for (label, deserializer, bytes) in
                [(" key: ", self.key, record.key), (" payload: ", self.value, record.value)]
            {
                let Some(bytes) = bytes else { continue };
                text.extend(label.bytes());
                deserializer.write(&mut text, bytes)?;
            }
            out.append(&mut text);
            return Ok(());
        };
        match decoded {
            None => put!(out, " key: Unknown record type, skipping."),
            Some(Decoded { kind, key, value }) => {
                let value = value.map_or("<DELETE>".to_owned(), |(version, data)| {
                    format!(r#"{{"version":"{version}","data":{data}}}"#)
                });
                put!(out, r#" key: {{"type":"{kind}","data":{key}}} payload: {value}"#);
            }
        }
        Ok(())
    }
}

fn print_control_record(out: &mut Vec<u8>, record: &Record) {
    let epoch = record.value.and_then(|value| value.get(2..6)?.try_into().ok()).map_or(-1, i32::from_be_bytes);
    match ControlKind::of(record) {
        Some(ControlKind::Commit) => put!(out, " endTxnMarker: COMMIT coordinatorEpoch: {epoch}"),
        Some(ControlKind::Abort) => put!(out, " endTxnMarker: ABORT coordinatorEpoch: {epoch}"),
        Some(kind) => put!(out, " controlType: {kind:?}({})", kind.id()),
        None => put!(out, " controlType: unknown"),
    }
}
