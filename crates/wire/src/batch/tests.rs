//! Malformed batches and the functions that change batches. tests/codecs compares valid ones with another codec.

use super::*;
use crate::compress::MAX_DECOMPRESSED;

fn header<'a>(key: &'a str, value: Option<&'a [u8]>) -> Header<'a> {
    Header { key: key.as_bytes(), value }
}

fn two_records(codec: Codec) -> Vec<u8> {
    let mut batch = BatchBuilder::new(BatchOptions { base_offset: 40, codec, ..BatchOptions::default() });
    batch.append(1_000, Some(b"key"), Some(b"value"), [header("trace", Some(b"1")), header("trace", None)]);
    batch.append(900, None, None, []);
    batch.finish().to_vec()
}

fn update_crc(batch: &mut [u8]) {
    let crc = crc32c(&batch[ATTRIBUTES_AT..]);
    batch[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
}

/// Reads all records and returns the first error.
fn read_all(bytes: &[u8]) -> Result<(), BatchError> {
    for batch in batches(bytes) {
        for record in &batch?.records(MAX_DECOMPRESSED)? {
            record?;
        }
    }
    Ok(())
}

#[test]
fn records_round_trip_with_every_codec() {
    for codec in Codec::ALL {
        let bytes = two_records(codec);
        let batch = BatchView::parse(&bytes).unwrap();
        assert!(batch.crc_matches());
        assert_eq!((batch.base_offset(), batch.last_offset(), batch.count()), (40, 41, 2));
        assert_eq!((batch.base_timestamp(), batch.max_timestamp()), (1_000, 1_000));
        let records = batch.records(MAX_DECOMPRESSED).unwrap();
        let records: Vec<_> = records.iter().map(Result::unwrap).collect();
        assert_eq!((records[0].offset, records[0].timestamp), (40, 1_000));
        assert_eq!((records[0].key, records[0].value), (Some(&b"key"[..]), Some(&b"value"[..])));
        let headers: Vec<_> = records[0].headers.collect();
        assert_eq!(headers, [header("trace", Some(b"1")), header("trace", None)]);
        assert_eq!((records[1].offset, records[1].timestamp), (41, 900));
        assert_eq!((records[1].key, records[1].value, records[1].headers.len()), (None, None, 0));
    }
}

#[test]
fn offsets_may_have_gaps() {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for delta in [0, 3, 200] {
        batch.append_at(delta, 5, None, Some(b"kept"), []);
    }
    let estimated = batch.estimated_size();
    let bytes = batch.finish();
    assert_eq!(bytes.len(), estimated);
    let batch = BatchView::parse(&bytes).unwrap();
    assert_eq!((batch.count(), batch.last_offset_delta()), (3, 200));
    let records = batch.records(MAX_DECOMPRESSED).unwrap();
    assert_eq!(records.iter().map(|record| record.unwrap().offset).collect::<Vec<_>>(), [0, 3, 200]);
}

#[test]
fn log_append_time_applies_to_all_records() {
    let mut bytes = two_records(Codec::Zstd);
    set_log_append_time(&mut bytes, 5_555);
    let batch = BatchView::parse(&bytes).unwrap();
    assert!(batch.crc_matches());
    assert_eq!(batch.timestamp_type(), TimestampType::LogAppendTime);
    assert_eq!((batch.base_timestamp(), batch.max_timestamp()), (1_000, 5_555));
    let records = batch.records(MAX_DECOMPRESSED).unwrap();
    assert_eq!(records.iter().map(|record| record.unwrap().timestamp).collect::<Vec<_>>(), [5_555, 5_555]);

    set_max_timestamp(&mut bytes, 1_000);
    assert_eq!(bytes, two_records(Codec::Zstd));
}

#[test]
fn sequence_numbers_wrap_to_zero() {
    assert_eq!(increment_sequence(5, 3), 8);
    assert_eq!(increment_sequence(i32::MAX, 1), 0);
    assert_eq!(increment_sequence(i32::MAX - 1, 3), 1);
}

#[test]
fn end_transaction_markers_hold_type_and_coordinator_epoch() {
    for (kind, id) in [(ControlKind::Commit, 1), (ControlKind::Abort, 0)] {
        let bytes = end_transaction_marker(kind, 9, 3, 12, 1_000);
        let batch = BatchView::parse(&bytes).unwrap();
        assert!(batch.crc_matches() && batch.is_control() && batch.is_transactional());
        assert_eq!((batch.producer_id(), batch.producer_epoch(), batch.base_sequence()), (9, 3, -1));
        assert_eq!(batch.last_sequence(), -1);
        let records = batch.records(MAX_DECOMPRESSED).unwrap();
        let record = records.iter().next().unwrap().unwrap();
        assert_eq!(record.key, Some(&[0, 0, 0, id][..]));
        assert_eq!(record.value, Some(&[0, 0, 0, 0, 0, 12][..]));
        assert_eq!(ControlKind::of(&record), Some(kind));
    }
}

#[test]
fn truncated_batches_are_reported_as_torn() {
    let bytes = two_records(Codec::None);
    for end in 1..bytes.len() {
        let needed = if end < LOG_OVERHEAD { LOG_OVERHEAD } else { bytes.len() };
        assert_eq!(read_all(&bytes[..end]), Err(BatchError::Torn { needed, remaining: end }));
    }
    let twice = [bytes.clone(), bytes.clone(), bytes[..30].to_vec()].concat();
    let mut found = batches(&twice);
    assert!(found.next().unwrap().is_ok() && found.next().unwrap().is_ok());
    assert_eq!(found.position(), 2 * bytes.len());
    assert_eq!(found.next(), Some(Err(BatchError::Torn { needed: bytes.len(), remaining: 30 })));
    assert_eq!(found.next(), None);
}

/// A change to a valid batch and the error that it causes.
type Corruption = (fn(&mut Vec<u8>), BatchError);

#[test]
fn corrupt_batches_are_rejected() {
    let cases: [Corruption; 12] = [
        (|bytes| bytes[8..12].fill(0xff), BatchError::BadLength { length: -1 }),
        (|bytes| bytes[8..12].copy_from_slice(&13_i32.to_be_bytes()), BatchError::BadLength { length: 13 }),
        (|bytes| bytes[8..12].copy_from_slice(&48_i32.to_be_bytes()), BatchError::BadLength { length: 48 }),
        (|bytes| bytes[MAGIC_AT] = 1, BatchError::Magic { magic: 1 }),
        (|bytes| bytes[MAGIC_AT] = 3, BatchError::Magic { magic: 3 }),
        (|bytes| bytes[ATTRIBUTES_AT + 1] = 5, BatchError::UnknownCodec { id: 5 }),
        (|bytes| bytes[COUNT_AT + 3] = 1, BatchError::BadCount { count: 1 }),
        (|bytes| bytes[COUNT_AT + 3] = 3, BatchError::BadCount { count: 3 }),
        (|bytes| bytes[COUNT_AT] = 0x7f, BatchError::BadCount { count: 0x7f00_0002 }),
        (|bytes| bytes[COUNT_AT] = 0xff, BatchError::BadCount { count: 0xff00_0002_u32 as i32 }),
        (|bytes| bytes[BATCH_HEADER] = 1, BatchError::BadRecord { index: 0, problem: "the length is negative" }),
        (
            |bytes| bytes[BATCH_HEADER] += 2,
            BatchError::BadRecord { index: 0, problem: "the record is longer than its fields" },
        ),
    ];
    for (corrupt, error) in cases {
        let mut bytes = two_records(Codec::None);
        corrupt(&mut bytes);
        assert_eq!(read_all(&bytes), Err(error));
    }
    // The CRC covers the bytes from the attributes on and none before them.
    let valid = two_records(Codec::None);
    for at in 0..valid.len() {
        let mut bytes = valid.clone();
        bytes[at] ^= 0x10;
        let Ok(batch) = BatchView::parse(&bytes) else { continue };
        assert_eq!(batch.crc_matches(), at < 16 && !(8..12).contains(&at), "byte {at}");
    }
}

#[test]
fn uncompressed_records_marked_as_compressed_are_corrupt() {
    for codec in Codec::ALL {
        let mut bytes = two_records(Codec::None);
        bytes[ATTRIBUTES_AT + 1] = codec.id() as u8;
        update_crc(&mut bytes);
        match (codec, read_all(&bytes)) {
            (Codec::None, Ok(())) | (_, Err(BatchError::Compression(_))) => {}
            (codec, other) => panic!("{}: {other:?}", codec.name()),
        }
    }
}

/// Computes the summary from the iterated records.
fn summarize(records: &Records<'_>) -> Result<RecordSummary, BatchError> {
    let mut summary = RecordSummary {
        min_timestamp: i64::MAX,
        max_timestamp: -1,
        all_have_keys: true,
        has_consecutive_offsets: true,
    };
    for (index, record) in records.iter().enumerate() {
        let record = record?;
        let timestamp = Some(record.timestamp).filter(|&timestamp| timestamp != -1);
        summary.min_timestamp = summary.min_timestamp.min(timestamp.unwrap_or(i64::MAX));
        summary.max_timestamp = summary.max_timestamp.max(record.timestamp);
        summary.all_have_keys &= record.key.is_some();
        summary.has_consecutive_offsets &= record.offset_delta == index as i32;
    }
    Ok(summary)
}

#[test]
fn summaries_match_the_iterated_records_even_if_corrupt() {
    let mut gaps = BatchBuilder::new(BatchOptions::default());
    for (delta, timestamp) in [(0, 7), (2, -1), (3, -20), (500, i64::MAX)] {
        gaps.append_at(delta, timestamp, Some(b"key"), Some(&[0; 200]), [header("h", None)]);
    }
    let valid = [two_records(Codec::None), two_records(Codec::Gzip), gaps.finish().to_vec()];
    let mut malformed = 0;
    for valid in valid {
        for (at, bit) in (0..valid.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
            let mut bytes = valid.clone();
            bytes[at] ^= 1 << bit;
            for bytes in [&valid, &bytes] {
                let Ok(batch) = BatchView::parse(bytes) else { continue };
                let Ok(records) = batch.records(MAX_DECOMPRESSED) else { continue };
                if batch.timestamp_type() == TimestampType::CreateTime {
                    malformed += usize::from(records.summarize().is_none());
                    assert_eq!(records.summarize(), summarize(&records).ok(), "bit {bit} of byte {at}");
                }
            }
        }
    }
    assert!(malformed > 100, "{malformed}");
}
