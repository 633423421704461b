//! Compares message sets with those of Apache Kafka 3.9.1 (tests/wire/message-sets.txt, written by MessageSets.java),
//! and reads damaged ones.

use std::path::Path;

use shore_wire::batch::{BatchBuilder, BatchOptions, BatchView, Record};
use shore_wire::compress::Codec;
use shore_wire::message_set::{DownConvertError, Message, MessageSet, down_convert, is_torn, messages};

use crate::recorded::parse_hex;

/// The offset that the client fetches from in the `down` lines, as in MessageSets.java.
const FETCH_OFFSET: i64 = 501;
const MAX_SIZE: usize = 1 << 20;

/// Loads the lines of a direction (`up` or `down`): codec, message format, input, and the output of Apache Kafka.
fn vectors(direction: &str) -> Vec<(Codec, i8, Vec<u8>, Vec<u8>)> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/wire/message-sets.txt");
    let text = std::fs::read_to_string(path).expect("run `node tests/wire/message-sets.mjs`");
    let parse = |line: &str| {
        let words: Vec<&str> = line.split(' ').collect();
        let bytes = |digits| parse_hex(digits).expect("hexadecimal digits").to_vec();
        let codec = Codec::from_name(words[1]).expect("a codec");
        (words[0] == direction).then(|| (codec, words[2].parse().expect("a format"), bytes(words[3]), bytes(words[4])))
    };
    let found: Vec<_> = text.lines().filter_map(parse).collect();
    assert!(found.len() >= 8, "only {} lines {direction}", found.len());
    found
}

#[test]
fn messages_are_converted_to_the_same_records_as_by_apache_kafka() {
    for (codec, magic, set, stored) in vectors("up") {
        let label = format!("{codec:?} format {magic}");
        let set = MessageSet::open(&set, MAX_SIZE).expect(&label);
        assert_eq!((set.magic, set.codec, set.is_compressed()), (magic, codec, codec != Codec::None), "{label}");
        let batch = BatchView::parse(&stored).expect(&label);
        let records = batch.records(MAX_SIZE).expect(&label);
        let fields =
            |record: Record<'_>| (record.timestamp, record.key.map(<[u8]>::to_vec), record.value.map(<[u8]>::to_vec));
        let ours: Vec<_> = set.records().map(|record| fields(record.expect(&label))).collect();
        let theirs: Vec<_> = records.iter().map(|record| fields(record.expect(&label))).collect();
        assert_eq!(ours, theirs, "{label}");
        assert_eq!(
            (ours.len(), batch.max_timestamp()),
            (5, if magic == 0 { -1 } else { 1_600_000_000_009 }),
            "{label}"
        );
    }
}

#[test]
fn batches_are_converted_to_the_same_messages_as_by_apache_kafka() {
    for (codec, magic, log, expected) in vectors("down") {
        let label = format!("{codec:?} format {magic}");
        let ours = down_convert(&log, magic, FETCH_OFFSET).expect(&label);
        if codec == Codec::None {
            assert_eq!(ours, expected, "{label}");
            continue;
        }
        // Compressed bytes, lengths and checksums differ between compressors, so compare the decompressed messages.
        let decompress = |bytes: &[u8]| {
            let mut wrappers = Vec::new();
            let mut at = 0;
            for message in messages(bytes) {
                let Message { offset, attributes, timestamp, key, .. } = message.clone().expect(&label);
                assert_eq!(key, None, "{label}");
                let end = at + message.expect(&label).size();
                let inner = MessageSet::open(&bytes[at..end], MAX_SIZE).expect(&label).payload().to_vec();
                wrappers.push((offset, attributes, timestamp, inner));
                at = end;
            }
            assert_eq!(at, bytes.len(), "{label}");
            wrappers
        };
        assert_eq!(decompress(&ours), decompress(&expected), "{label}");
        assert_eq!(decompress(&ours).len(), 3, "{label}");
    }
}

fn batch(options: BatchOptions, values: &[&str]) -> Vec<u8> {
    let mut batch = BatchBuilder::new(options);
    for value in values {
        batch.append(1_600_000_000_000, None, Some(value.as_bytes()), []);
    }
    batch.finish().to_vec()
}

#[test]
fn converted_messages_take_no_more_bytes_than_their_batches() {
    // Many small records take fewer bytes in a batch than as messages.
    let first = batch(BatchOptions::default(), &["a"; 100]);
    let second = batch(BatchOptions { base_offset: 100, ..BatchOptions::default() }, &["b"; 100]);
    let alone = down_convert(&first, 1, 0).expect("messages");
    assert!(alone.len() > first.len());
    assert_eq!(messages(&alone).count(), 100);
    // The messages of the first batch are always complete. The rest is truncated at the size of the batches.
    let both = down_convert(&[first.clone(), second.clone()].concat(), 1, 0).expect("messages");
    assert_eq!(both.len(), alone.len().max(first.len() + second.len()));
    assert_eq!(&both[..alone.len()], &alone[..]);
    assert!(messages(&both).all(|message| message.is_ok()));
}

#[test]
fn conversion_stops_at_the_first_zstd_batch() {
    let plain = batch(BatchOptions::default(), &["a"]);
    let zstd = batch(BatchOptions { base_offset: 1, codec: Codec::Zstd, ..BatchOptions::default() }, &["b"]);
    assert_eq!(down_convert(&zstd, 1, 1), Err(DownConvertError::Zstd));
    assert_eq!(down_convert(&[plain.clone(), zstd].concat(), 1, 0), down_convert(&plain, 1, 0));
    assert_eq!(down_convert(&[], 0, 0), Ok(Vec::new()));
}

#[test]
fn batches_without_convertible_records_become_a_truncated_message() {
    let options = BatchOptions { control: true, ..BatchOptions::default() };
    let converted = down_convert(&batch(options, &["marker"]), 1, 0).expect("a message set");
    assert_eq!((converted.len(), is_torn(&converted), messages(&converted).count()), (12, true, 0));
}

#[test]
fn damaged_messages_are_rejected_and_truncated_ones_ignored() {
    for (codec, magic, set, _) in vectors("up") {
        for at in 0..set.len() {
            let label = format!("{codec:?} format {magic} byte {at}");
            let mut damaged = set.clone();
            damaged[at] ^= 0x10;
            let all = |set: &MessageSet<'_>| set.records().all(|record| record.is_ok());
            // The CRC covers everything but offsets and sizes. After a size that is too large, the set counts as
            // truncated.
            let is_accepted = MessageSet::open(&damaged, MAX_SIZE).is_ok_and(|set| all(&set));
            let is_offset_or_size = codec != Codec::None
                || messages(&damaged[..at]).map(|it| it.map_or(0, |it| it.size())).sum::<usize>() + 12 > at;
            assert!(!is_accepted || is_offset_or_size, "{label}");
            assert!(!is_accepted || codec == Codec::None || at < 12, "{label}");
            let torn = &set[..at];
            let count = MessageSet::open(torn, MAX_SIZE).map_or(0, |set| set.records().count());
            assert!(count < 5 && (count == 0) == is_torn(torn), "{label}");
        }
    }
}

#[test]
fn lz4_headers_have_a_different_checksum_in_format_0() {
    let found = vectors("down").into_iter().find(|(codec, magic, ..)| (*codec, *magic) == (Codec::Lz4, 0));
    let (_, magic, log, expected) = found.expect("an LZ4 line of format 0");
    // The LZ4 frame follows the wrapper's fields of 26 bytes (34 in format 1). Its seventh byte is the header checksum.
    let checksum = |set: &[u8]| set[26 + 6];
    let ours = down_convert(&log, magic, FETCH_OFFSET).expect("messages");
    assert_eq!((checksum(&ours), checksum(&expected)), (0x1a, 0x1a));
    let newer = down_convert(&log, 1, FETCH_OFFSET).expect("messages");
    assert_eq!(newer[26 + 8 + 6], 0x82);
}
