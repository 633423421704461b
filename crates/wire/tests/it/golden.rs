//! Decodes and encodes the frames that real clients and Apache Kafka exchanged (tests/wire/*.hex).

use std::collections::BTreeSet;

use bytes::Bytes;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::batch::batches;
use shore_wire::compress::{Codec, MAX_DECOMPRESSED};
use shore_wire::error::ErrorCode;
use shore_wire::frame::{
    decode_request, decode_request_head, decode_response, encode_request, encode_response, response_correlation_id,
};
use shore_wire::messages::{FetchResponse, KafkaRequest, KafkaResponse, ProduceRequest};

use crate::apis::{Visitor, visit};
use crate::recorded::{RecordedFrame, frames};

/// Decodes and encodes the recorded frames of each API.
struct RoundTrip {
    frames: Vec<RecordedFrame>,
    checked: usize,
}

impl Visitor for RoundTrip {
    fn api<Q: KafkaRequest, S: KafkaResponse>(&mut self, api: ApiKey, _: Versions) {
        for recorded in self.frames.iter().filter(|recorded| recorded.api == api) {
            let RecordedFrame { location, version, frame, .. } = recorded;
            let encoded = if recorded.is_request {
                let (head, body) = decode_request_head(frame).expect(location);
                assert_eq!((head.api_key, head.api_version), (api.key(), *version), "{location}");
                let request: Q = decode_request(body, *version).expect(location);
                encode_request(head.correlation_id, head.client_id.as_deref(), *version, &request)
            } else {
                let version = response_version(recorded);
                let (correlation_id, response): (i32, S) = decode_response(frame.clone(), version).expect(location);
                assert_eq!(Some(correlation_id), response_correlation_id(frame), "{location}");
                encode_response(correlation_id, version, &response)
            };
            assert_eq!(encoded.expect(location).body(), frame, "{location}");
            self.checked += 1;
        }
    }
}

/// The version of a response is that of its request, with one exception: Kafka responds in version 0 to an ApiVersions
/// request with an unsupported version.
pub fn response_version(recorded: &RecordedFrame) -> i16 {
    let unsupported = ErrorCode::UnsupportedVersion.code().to_be_bytes();
    let is_unsupported = recorded.api == ApiKey::ApiVersions && recorded.frame.get(4..6) == Some(&unsupported);
    if is_unsupported { 0 } else { recorded.version }
}

#[test]
fn recorded_frames_round_trip() {
    let mut round_trip = RoundTrip { frames: frames(), checked: 0 };
    visit(&mut round_trip);
    assert_eq!(round_trip.checked, round_trip.frames.len(), "a recorded API is missing in apis.rs");
}

#[test]
fn recorded_batches_are_valid() {
    // The codecs in responses and in requests.
    let mut codecs = [BTreeSet::new(), BTreeSet::new()];
    let mut count = 0;
    for recorded in frames() {
        for (location, records) in record_sets(&recorded) {
            for batch in batches(&records) {
                let batch = batch.expect(&location);
                assert!(batch.crc_matches(), "{location}");
                codecs[usize::from(recorded.is_request)].insert(batch.codec().expect(&location));
                let records = batch.records(MAX_DECOMPRESSED).expect(&location);
                let offsets = records.iter().map(|record| record.expect(&location).offset);
                assert!(offsets.eq(batch.base_offset()..batch.next_offset()), "{location}");
                count += 1;
            }
        }
    }
    let all = BTreeSet::from([Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd]);
    assert_eq!(codecs, [all.clone(), all]);
    assert!(count >= 20, "only {count} batches in tests/wire");
}

/// Returns the records of each partition in a Produce request or a Fetch response.
fn record_sets(recorded: &RecordedFrame) -> Vec<(String, Bytes)> {
    let sets: Vec<Bytes> = match (recorded.api, recorded.is_request) {
        (ApiKey::Produce, true) => {
            let (head, body) = decode_request_head(&recorded.frame).expect(&recorded.location);
            let request: ProduceRequest = decode_request(body, head.api_version).expect(&recorded.location);
            let partitions = request.topic_data.into_iter().flat_map(|topic| topic.partition_data);
            partitions.filter_map(|partition| partition.records).collect()
        }
        (ApiKey::Fetch, false) => {
            let (_, response): (_, FetchResponse) =
                decode_response(recorded.frame.clone(), recorded.version).expect(&recorded.location);
            let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
            partitions.filter_map(|partition| partition.records).collect()
        }
        _ => Vec::new(),
    };
    sets.into_iter().map(|set| (recorded.location.clone(), set)).collect()
}
