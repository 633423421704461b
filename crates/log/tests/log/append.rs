use shore_log::{CleanupPolicy, Compression, LogConfig, Origin};
use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, TimestampType};
use shore_wire::checksum::crc32c;
use shore_wire::compress::Codec;
use shore_wire::error::ErrorCode;

use crate::support::{Disk, NOW, at, batch, batch_at, batch_ranges, idempotent_batch};

fn with_valid_crc(mut bytes: Vec<u8>) -> Vec<u8> {
    let crc = crc32c(&bytes[21..]);
    bytes[17..21].copy_from_slice(&crc.to_be_bytes());
    bytes
}

/// Returns a batch with changed bytes and a valid CRC.
fn patched_batch(at: usize, to: &[u8]) -> Vec<u8> {
    let mut bytes = batch(3).to_vec();
    bytes[at..at + to.len()].copy_from_slice(to);
    with_valid_crc(bytes)
}

fn batch_with_missing_keys() -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for key in [Some(&b"a"[..]), None, Some(b"b"), None] {
        builder.append(NOW.as_millis(), key, Some(b"value"), []);
    }
    builder.finish().to_vec()
}

#[test]
fn offsets_and_epochs_are_assigned() {
    let mut disk = Disk::new(LogConfig::default());
    let appended = disk.append_in_epoch(3, &batch(2));
    assert_eq!((appended.base_offset, appended.last_offset, appended.duplicate), (0, 1, false));
    assert_eq!(appended.log_append_time, -1);
    disk.append_in_epoch(3, &batch(1));
    disk.append_in_epoch(5, &batch(4));
    assert_eq!(disk.log.end_offset(), 7);
    let contents = disk.contents();
    assert_eq!(batch_ranges(&contents), [(0, 1, 3), (2, 2, 3), (3, 6, 5)]);
    assert_eq!(disk.log.end_offset_for_epoch(3), (3, 3));
    assert_eq!(disk.log.end_offset_for_epoch(5), (5, 7));
    // Only base offset and leader epoch of the batch were changed.
    assert_eq!(contents[16..batch(2).len()], batch(2)[16..]);
}

#[test]
fn invalid_client_batches_are_rejected_with_kafkas_error_codes() {
    let good = batch(3).to_vec();
    let mut wrong_crc = good.clone();
    wrong_crc[70] ^= 1;
    let control = batch_at(&[1], BatchOptions { control: true, ..BatchOptions::default() });
    let producer = |id: i64, sequence: i32| {
        with_valid_crc(
            [&good[..43], &id.to_be_bytes(), &0_i16.to_be_bytes(), &sequence.to_be_bytes(), &good[57..]].concat(),
        )
    };
    let unknown_codec = patched_batch(21, &5_i16.to_be_bytes());
    let invalid_gzip = patched_batch(21, &1_i16.to_be_bytes());
    let cases: Vec<(&str, Vec<u8>, ErrorCode)> = vec![
        ("no bytes", Vec::new(), ErrorCode::InvalidRecord),
        ("a truncated batch", good[..good.len() - 1].to_vec(), ErrorCode::InvalidRecord),
        ("two batches", [&good[..], &good].concat(), ErrorCode::InvalidRecord),
        ("a wrong checksum", wrong_crc, ErrorCode::CorruptMessage),
        ("a length too short for a batch", [&[0; 8][..], &[0, 0, 0, 5], &[0; 60]].concat(), ErrorCode::CorruptMessage),
        (
            "an older format, which has its checksum at another position",
            {
                let mut old = good.clone();
                old[16] = 1;
                old
            },
            ErrorCode::CorruptMessage,
        ),
        (
            "an unknown format",
            {
                let mut unknown_format = good.clone();
                unknown_format[16] = 3;
                unknown_format
            },
            ErrorCode::CorruptMessage,
        ),
        (
            "a base offset other than 0",
            {
                let mut moved = good.clone();
                moved[7] = 1;
                moved
            },
            ErrorCode::InvalidRecord,
        ),
        ("a negative last offset", patched_batch(23, &(-1_i32).to_be_bytes()), ErrorCode::InvalidRecord),
        ("an offset range larger than the count", patched_batch(23, &3_i32.to_be_bytes()), ErrorCode::InvalidRecord),
        ("no records", patched_batch(57, &0_i32.to_be_bytes()), ErrorCode::InvalidRecord),
        ("a negative count", patched_batch(57, &(-3_i32).to_be_bytes()), ErrorCode::InvalidRecord),
        ("a count larger than the offset range", patched_batch(57, &4_i32.to_be_bytes()), ErrorCode::InvalidRecord),
        (
            "a count and an offset range larger than the number of records",
            {
                let bytes = patched_batch(57, &4_i32.to_be_bytes());
                with_valid_crc([&bytes[..23], &3_i32.to_be_bytes(), &bytes[27..]].concat())
            },
            ErrorCode::InvalidRecord,
        ),
        ("a control batch", control.to_vec(), ErrorCode::InvalidRecord),
        ("a producer id without a sequence number", producer(7, -1), ErrorCode::InvalidRecord),
        ("an unknown codec", unknown_codec, ErrorCode::UnknownServerError),
        ("invalid gzip data", invalid_gzip, ErrorCode::UnknownServerError),
    ];
    let mut disk = Disk::new(LogConfig::default());
    for (case, bytes, code) in cases {
        let error = disk.append(&bytes).expect_err(case);
        assert_eq!(error.code, code, "{case}: {}", error.message);
        assert_eq!(disk.log.end_offset(), 0, "{case}");
        assert!(disk.log.take_ops().is_empty(), "{case}");
    }
    disk.append(&good).expect("the unchanged batch");
    disk.append(&producer(7, 0)).expect("a producer id with a sequence number");
}

#[test]
fn an_incomplete_second_batch_is_ignored() {
    let mut disk = Disk::new(LogConfig::default());
    let bytes = [&batch(3)[..], &batch(3)[..20]].concat();
    assert_eq!(disk.append(&bytes).expect("one complete batch").bytes, batch(3).len());
    assert_eq!(batch_ranges(&disk.contents()), [(0, 2, 0)]);
}

#[test]
fn truncated_and_damaged_batches_are_rejected() {
    let good = idempotent_batch(7, 0, 0, 2).to_vec();
    for len in 0..good.len() {
        Disk::new(LogConfig::default()).append(&good[..len]).expect_err("a truncated batch");
    }
    for bit in 0..good.len() * 8 {
        let mut bytes = good.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let mut disk = Disk::new(LogConfig::default());
        let outcome = disk.append(&bytes);
        // The log overwrites the leader epoch, which the checksum does not cover.
        let is_harmless = (12..16).contains(&(bit / 8));
        assert_eq!(outcome.is_ok(), is_harmless, "bit {bit}: {outcome:?}");
        // With a valid checksum the batch may be accepted. Then it must be readable.
        if bit / 8 >= 21 && disk.append(&with_valid_crc(bytes)).is_ok() {
            let contents = disk.contents();
            assert_eq!(batch_ranges(&contents).len(), 1);
        }
    }
}

#[test]
fn an_empty_segment_takes_an_append_that_exceeds_its_limits() {
    let configs = [
        LogConfig { segment_bytes: 10, ..LogConfig::default() },
        LogConfig { segment_index_bytes: 4, ..LogConfig::default() },
    ];
    for config in configs {
        let mut disk = Disk::new(config);
        for base_offset in 0..2 {
            let batch = batch_at(&[1], BatchOptions { base_offset, leader_epoch: 0, ..BatchOptions::default() });
            disk.log.append(&batch, Origin::Replica, NOW).unwrap();
        }
        let base_offsets: Vec<i64> = disk.log.segments().map(|segment| segment.base_offset).collect();
        assert_eq!(base_offsets, [0, 1]);
    }
}

#[test]
fn batches_are_limited_by_max_message_bytes_and_the_segment_size() {
    let size = batch(3).len() as u32;
    let cases = [
        (LogConfig { max_message_bytes: size - 1, ..LogConfig::default() }, Some(ErrorCode::MessageTooLarge)),
        (LogConfig { segment_bytes: size - 1, ..LogConfig::default() }, Some(ErrorCode::RecordListTooLarge)),
        (LogConfig { max_message_bytes: size, segment_bytes: size, ..LogConfig::default() }, None),
    ];
    for (config, code) in cases {
        assert_eq!(Disk::new(config).append(&batch(3)).err().map(|error| error.code), code);
    }
}

#[test]
fn compacted_topics_reject_records_without_a_key() {
    let cleanup_policy = CleanupPolicy { delete: false, compact: true };
    let mut disk = Disk::new(LogConfig { cleanup_policy, ..LogConfig::default() });
    let error = disk.append(&batch_with_missing_keys()).expect_err("missing keys");
    assert_eq!(error.code, ErrorCode::InvalidRecord);
    let indices: Vec<i32> = error.records.iter().map(|record| record.index).collect();
    assert_eq!(indices, [1, 3]);
    assert_eq!(
        error.records[0].message,
        "Compacted topic cannot accept message without key in topic partition orders-0"
    );
    assert!(error.message.starts_with("One or more records have been rejected due to 2 record errors in total"));
    Disk::new(LogConfig::default()).append(&batch_with_missing_keys()).expect("other topics accept them");
}

#[test]
fn create_times_must_be_within_the_configured_limits() {
    let config = LogConfig { timestamp_before_max_ms: 1000, timestamp_after_max_ms: 500, ..LogConfig::default() };
    let now = NOW.as_millis();
    let cases =
        [(now, true), (now - 1000, true), (now - 1001, false), (now + 500, true), (now + 501, false), (-1, true)];
    for (timestamp, is_valid) in cases {
        let outcome = Disk::new(config.clone()).append(&batch_at(&[now, timestamp], BatchOptions::default()));
        match outcome {
            Ok(_) => assert!(is_valid, "{timestamp}"),
            Err(error) => {
                assert!(!is_valid, "{timestamp}");
                assert_eq!(error.code, ErrorCode::InvalidTimestamp);
                assert_eq!(error.records[0].index, 1);
                assert_eq!(error.message, "One or more records have been rejected due to invalid timestamp");
            }
        }
    }
    let log_append_time = LogConfig { timestamp_type: TimestampType::LogAppendTime, ..config };
    Disk::new(log_append_time).append(&batch_at(&[1], BatchOptions::default())).expect("the timestamp is replaced");
}

#[test]
fn log_append_time_replaces_all_timestamps() {
    let config = LogConfig { timestamp_type: TimestampType::LogAppendTime, ..LogConfig::default() };
    for codec in Codec::ALL {
        let mut disk = Disk::new(config.clone());
        let sent = batch_at(&[5, 9, 7], BatchOptions { codec, ..BatchOptions::default() });
        let appended =
            disk.log.append(&sent, Origin::Client { leader_epoch: 0, guard: None }, at(70)).expect("a valid batch");
        assert_eq!(appended.log_append_time, at(70).as_millis());
        let contents = disk.contents();
        assert_eq!(batch_ranges(&contents), [(0, 2, 0)]);
        let view = BatchView::parse(&contents).expect("a batch");
        assert_eq!(view.timestamp_type(), TimestampType::LogAppendTime);
        for record in &view.records(1 << 20).expect("records") {
            assert_eq!(record.expect("a record").timestamp, at(70).as_millis());
        }
        let sent =
            batch_at(&[5], BatchOptions { timestamp_type: TimestampType::LogAppendTime, ..BatchOptions::default() });
        let error = disk.append(&sent).expect_err("only brokers may set this timestamp type");
        assert_eq!(error.code, ErrorCode::InvalidTimestamp);
    }
}

#[test]
fn a_wrong_max_timestamp_is_corrected() {
    for codec in Codec::ALL {
        let mut wrong = batch_at(&[5, 9, 7], BatchOptions { codec, ..BatchOptions::default() }).to_vec();
        wrong[35..43].copy_from_slice(&12345_i64.to_be_bytes());
        let mut disk = Disk::new(LogConfig::default());
        disk.append(&with_valid_crc(wrong)).expect("a batch");
        let contents = disk.contents();
        assert_eq!(batch_ranges(&contents).len(), 1);
        assert_eq!(BatchView::parse(&contents).expect("a batch").max_timestamp(), 9);
    }
}

#[test]
fn the_codec_of_the_topic_overrides_that_of_the_producer() {
    let targets = [
        (Compression::Producer, None),
        (Compression::Uncompressed, Some(Codec::None)),
        (Compression::Gzip { level: -1 }, Some(Codec::Gzip)),
        (Compression::Snappy, Some(Codec::Snappy)),
        (Compression::Lz4 { level: 9 }, Some(Codec::Lz4)),
        (Compression::Zstd { level: 3 }, Some(Codec::Zstd)),
    ];
    for (compression, target) in targets {
        for codec in Codec::ALL {
            let options =
                BatchOptions { codec, producer_id: 4, producer_epoch: 1, base_sequence: 8, ..BatchOptions::default() };
            let sent = batch_at(&[5, 9, 7], options);
            let mut disk = Disk::new(LogConfig { compression, ..LogConfig::default() });
            disk.append(&sent).expect("a valid batch");
            let contents = disk.contents();
            assert_eq!(batch_ranges(&contents), [(0, 2, 0)]);
            let view = BatchView::parse(&contents).expect("a batch");
            assert_eq!(view.codec(), Some(target.unwrap_or(codec)));
            assert_eq!((view.producer_id(), view.producer_epoch(), view.base_sequence()), (4, 1, 8));
            assert_eq!(view.max_timestamp(), 9);
            let values = |bytes: &[u8]| -> Vec<(i64, Vec<u8>)> {
                let records = BatchView::parse(bytes).expect("a batch").records(1 << 20).expect("records");
                records
                    .iter()
                    .map(|record| record.expect("a record"))
                    .map(|record| (record.timestamp, record.value.expect("a value").to_vec()))
                    .collect()
            };
            assert_eq!(values(&contents), values(&sent));
        }
    }
}

#[test]
fn wrong_offsets_in_compressed_batches_are_corrected() {
    let mut builder = BatchBuilder::new(BatchOptions { codec: Codec::Gzip, ..BatchOptions::default() });
    builder.append_at(0, 5, None, Some(b"a"), []);
    builder.append_at(2, 5, None, Some(b"b"), []);
    builder.append_at(7, 5, None, Some(b"c"), []);
    let mut sent = builder.finish().to_vec();
    sent[23..27].copy_from_slice(&2_i32.to_be_bytes());
    let mut disk = Disk::new(LogConfig::default());
    disk.append(&with_valid_crc(sent)).expect("the offsets are corrected");
    let contents = disk.contents();
    let records = BatchView::parse(&contents).expect("a batch").records(1 << 20).expect("records");
    let offsets: Vec<i64> = records.iter().map(|record| record.expect("a record").offset).collect();
    assert_eq!(offsets, [0, 1, 2]);
}

#[test]
fn a_follower_keeps_offsets_and_epochs() {
    let mut leader = Disk::new(LogConfig::default());
    for (epoch, records) in [(0, 2), (0, 1), (4, 3)] {
        leader.append_in_epoch(epoch, &batch(records));
    }
    let copied = leader.contents();
    let mut follower = Disk::new(LogConfig::default());
    let truncated = [&copied[..], &copied[..50]].concat();
    let appended = follower.log.append(&truncated, Origin::Replica, NOW).expect("the leader's batches");
    assert_eq!((appended.base_offset, appended.last_offset, appended.bytes), (0, 5, copied.len()));
    assert_eq!(follower.contents(), copied);
    assert_eq!(follower.log.end_offset_for_epoch(0), (0, 3));
    let error = follower.log.append(&copied, Origin::Replica, NOW).expect_err("the batches are already in the log");
    assert_eq!(error.code, ErrorCode::CorruptMessage);
    assert_eq!(follower.contents(), copied);
}

#[test]
fn each_batch_is_stored_with_one_append() {
    let mut disk = Disk::new(LogConfig::default());
    disk.append(&batch(3)).expect("a valid batch");
    disk.append(&batch(1)).expect("a valid batch");
    let ops = disk.log.take_ops();
    let written = crate::support::describe(&ops);
    assert_eq!(
        written,
        [
            "delete leader-epoch-checkpoint".to_owned(),
            "append leader-epoch-checkpoint 0".to_owned(),
            "append 00000000000000000000.log 0".to_owned(),
            format!("append 00000000000000000000.log {}", batch(3).len())
        ]
    );
}
