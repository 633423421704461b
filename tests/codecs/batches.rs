//! Compares record batches with an independent codec: kafka-protocol with the C libraries of lz4 and zstd.

use bytes::{Bytes, BytesMut};
use kafka_protocol::indexmap::IndexMap;
use kafka_protocol::protocol::StrBytes;
use kafka_protocol::records::{
    Compression, Record as TheirRecord, RecordBatchDecoder, RecordBatchEncoder, RecordEncodeOptions,
    TimestampType as TheirTimestampType,
};
use shore_base::Random;
use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, Header, TimestampType, batches, patch};
use shore_wire::compress::{Codec, MAX_DECOMPRESSED};

const CODECS: [(Codec, Compression); 5] = [
    (Codec::None, Compression::None),
    (Codec::Gzip, Compression::Gzip),
    (Codec::Snappy, Compression::Snappy),
    (Codec::Lz4, Compression::Lz4),
    (Codec::Zstd, Compression::Zstd),
];

/// Numbers of records per batch. The largest batch is longer than the blocks of every codec.
const RECORD_COUNTS: [u64; 5] = [1, 2, 17, 300, 4_000];

#[test]
fn the_other_codec_reads_our_batches() {
    for (codec, compression) in CODECS {
        for (seed, size) in RECORD_COUNTS.into_iter().enumerate() {
            let records = generate(seed as u64, size);
            let set = RecordBatchDecoder::decode(&mut encode_ours(&records, codec)).expect("a batch");
            assert_eq!(set.compression, compression);
            assert_eq!(set.records, records, "{} x {size}", codec.name());
        }
    }
}

#[test]
fn we_read_the_batches_of_the_other_codec() {
    for (codec, compression) in CODECS {
        for (seed, size) in RECORD_COUNTS.into_iter().enumerate() {
            let records = generate(seed as u64, size);
            let mut bytes = BytesMut::new();
            let options = RecordEncodeOptions { version: 2, compression };
            RecordBatchEncoder::encode(&mut bytes, &records, &options).expect("encodable records");
            let batch = BatchView::parse(&bytes).expect("a batch");
            assert!(batch.crc_matches());
            assert_eq!(batch.size(), bytes.len());
            assert_eq!(batch.codec(), Some(codec));
            assert_eq!(read(batch), records, "{} x {size}", codec.name());
        }
    }
}

#[test]
fn uncompressed_batches_are_the_same_as_those_of_the_other_codec() {
    for (seed, size) in RECORD_COUNTS.into_iter().enumerate() {
        let mut records = generate(seed as u64, size);
        // The base timestamp is the lowest one in the other codec. Here it is the first one, as in Kafka.
        records.sort_by_key(|record| record.timestamp);
        for (record, offset) in records.iter_mut().zip(BASE_OFFSET..) {
            record.offset = offset;
            record.sequence = BASE_SEQUENCE + (offset - BASE_OFFSET) as i32;
        }
        let mut theirs = BytesMut::new();
        let options = RecordEncodeOptions { version: 2, compression: Compression::None };
        RecordBatchEncoder::encode(&mut theirs, &records, &options).expect("encodable records");
        assert_eq!(encode_ours(&records, Codec::None), theirs, "{size} records");
    }
}

#[test]
fn patched_batches_keep_a_valid_crc() {
    let records = generate(9, 20);
    let mut set = [encode_ours(&records, Codec::Lz4), encode_ours(&records, Codec::None)].concat();
    let first = BatchView::parse(&set).expect("a batch").size();
    patch(&mut set, 1_000_000_000_000, 77);
    patch(&mut set[first..], -1, -1);
    let headers: Vec<_> = batches(&set)
        .map(|batch| batch.expect("a batch"))
        .map(|batch| (batch.base_offset(), batch.leader_epoch(), batch.crc_matches()))
        .collect();
    assert_eq!(headers, [(1_000_000_000_000, 77, true), (-1, -1, true)]);
}

const BASE_OFFSET: i64 = 100;
const BASE_SEQUENCE: i32 = 7;

fn encode_ours(records: &[TheirRecord], codec: Codec) -> Bytes {
    let first = &records[0];
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset: first.offset,
        leader_epoch: first.partition_leader_epoch,
        codec,
        producer_id: first.producer_id,
        producer_epoch: first.producer_epoch,
        base_sequence: first.sequence,
        transactional: first.transactional,
        ..BatchOptions::default()
    });
    for record in records {
        let headers: Vec<_> =
            record.headers.iter().map(|(key, value)| Header { key: key.as_bytes(), value: value.as_deref() }).collect();
        builder.append(record.timestamp, record.key.as_deref(), record.value.as_deref(), headers);
    }
    builder.finish()
}

fn read(batch: BatchView<'_>) -> Vec<TheirRecord> {
    let records = batch.records(MAX_DECOMPRESSED).expect("valid records");
    records
        .iter()
        .map(|record| {
            let record = record.expect("a valid record");
            let headers = record.headers.map(|header| {
                let key = header.key_text().into_owned();
                (StrBytes::from_string(key), header.value.map(Bytes::copy_from_slice))
            });
            TheirRecord {
                transactional: batch.is_transactional(),
                control: batch.is_control(),
                delete_horizon: batch.delete_horizon().is_some(),
                partition_leader_epoch: batch.leader_epoch(),
                producer_id: batch.producer_id(),
                producer_epoch: batch.producer_epoch(),
                timestamp_type: match batch.timestamp_type() {
                    TimestampType::CreateTime => TheirTimestampType::Creation,
                    TimestampType::LogAppendTime => TheirTimestampType::LogAppend,
                },
                offset: record.offset,
                sequence: batch.base_sequence() + record.offset_delta,
                timestamp: record.timestamp,
                key: record.key.map(Bytes::copy_from_slice),
                value: record.value.map(Bytes::copy_from_slice),
                headers: headers.collect(),
            }
        })
        .collect()
}

fn generate(seed: u64, count: u64) -> Vec<TheirRecord> {
    let mut random = Random::stream(seed, "batches");
    let transactional = random.percent(50);
    (0..count)
        .map(|index| {
            let mut headers = IndexMap::new();
            for header in 0..random.below(4) {
                headers.insert(StrBytes::from_string(format!("header-{header}")), payload(&mut random, 20));
            }
            TheirRecord {
                transactional,
                control: false,
                delete_horizon: false,
                partition_leader_epoch: 3,
                producer_id: 4_000,
                producer_epoch: 2,
                timestamp_type: TheirTimestampType::Creation,
                offset: BASE_OFFSET + index as i64,
                sequence: BASE_SEQUENCE + index as i32,
                // Timestamps need not ascend.
                timestamp: 1_700_000_000_000 + random.below(5_000) as i64,
                key: payload(&mut random, 30),
                value: payload(&mut random, 400),
                headers,
            }
        })
        .collect()
}

/// Returns null, random bytes or compressible text.
fn payload(random: &mut Random, max_length: u64) -> Option<Bytes> {
    let length = random.below(max_length + 1) as usize;
    match random.below(4) {
        0 => None,
        1 => {
            let mut noise = vec![0; length];
            random.fill(&mut noise);
            Some(noise.into())
        }
        _ => Some(b"compressible ".iter().copied().cycle().take(length).collect()),
    }
}
