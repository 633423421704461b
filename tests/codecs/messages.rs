//! Compares requests and responses of all APIs and versions with an independent codec (kafka-protocol).

use bytes::{Bytes, BytesMut};
use kafka_protocol::messages::{ApiKey as TheirKey, RequestHeader, RequestKind, ResponseHeader, ResponseKind};
use kafka_protocol::protocol::{Decodable, Encodable};
use kafka_wire_core::{ApiVersion, DecodeLimits, Decoder, KafkaDecode};
use shore_base::Random;
use shore_wire::api::{ApiKey, Versions, request_header_version, response_header_version};
use shore_wire::frame::{
    LENGTH_PREFIX, decode_request, decode_request_head, decode_response, encode_request, encode_response,
};
use shore_wire::messages::{KafkaRequest, KafkaResponse};
use std::collections::BTreeMap;

use crate::apis::{Visitor, visit};

/// The number of messages to compare per API, version and direction.
const MESSAGES: usize = 10;

#[test]
fn requests_and_responses_match_an_independent_codec() {
    let mut comparison = Comparison::default();
    visit(&mut comparison);
    // The other codec lacks this version. vectors.rs covers it.
    let missing = [("InitProducerId", vec![6])];
    assert_eq!(comparison.missing, BTreeMap::from(missing));
    assert!(comparison.compared >= 2 * MESSAGES * 100, "only {} messages were compared", comparison.compared);
}

#[derive(Default)]
struct Comparison {
    /// The number of compared messages.
    compared: usize,
    /// The versions that the other codec does not support, by API.
    missing: BTreeMap<&'static str, Vec<i16>>,
}

impl Visitor for Comparison {
    fn api<Q: KafkaRequest + PartialEq + std::fmt::Debug, S: KafkaResponse + PartialEq + std::fmt::Debug>(
        &mut self,
        api: ApiKey,
        versions: Versions,
    ) {
        let key = TheirKey::try_from(api.key()).expect("the other codec supports the API");
        for version in versions.min..=versions.max {
            if !other_codec_supports(key, version) {
                self.missing.entry(api.name()).or_default().push(version);
                continue;
            }
            for request in generate::<Q>(api, version) {
                compare_request(key, api, version, &request);
                self.compared += 1;
            }
            for response in generate::<S>(api, version) {
                compare_response(key, api, version, &response);
                self.compared += 1;
            }
        }
    }
}

fn other_codec_supports(key: TheirKey, version: i16) -> bool {
    let result = RequestKind::decode(key, &mut Bytes::new(), version).map(drop);
    !result.is_err_and(|error| format!("{error:#}").contains("version not supported"))
}

fn compare_request<M: KafkaRequest + PartialEq + std::fmt::Debug>(
    key: TheirKey,
    api: ApiKey,
    version: i16,
    request: &M,
) {
    let label = format!("{api} v{version} {request:?}");
    let ours = encode_request(5, Some("client"), version, request).expect(&label).body();

    // The other codec reads our request and encodes it the same way.
    let header_version = key.request_header_version(version);
    assert_eq!(header_version, request_header_version(api, version), "{label}");
    let mut rest = ours.clone();
    let header = RequestHeader::decode(&mut rest, header_version).expect(&label);
    let body = RequestKind::decode(key, &mut rest, version).expect(&label);
    assert!(rest.is_empty(), "{label}");
    let mut theirs = BytesMut::new();
    header.encode(&mut theirs, header_version).expect(&label);
    body.encode(&mut theirs, version).expect(&label);
    assert_eq!(theirs, ours, "{label}");

    // We read the request of the other codec.
    let (head, body) = decode_request_head(&theirs.freeze()).expect(&label);
    assert_eq!((head.api_key, head.api_version, head.correlation_id), (api.key(), version, 5), "{label}");
    assert_eq!(head.client_id.as_deref(), Some("client"), "{label}");
    let longer = Bytes::from([&body[..], &[1]].concat());
    assert_eq!(decode_request::<M>(body, version).as_ref(), Ok(request), "{label}");
    assert_eq!(decode_request::<M>(longer, version).as_ref(), Ok(request), "{label}: bytes after the end are ignored");
}

fn compare_response<M: KafkaResponse + PartialEq + std::fmt::Debug>(
    key: TheirKey,
    api: ApiKey,
    version: i16,
    response: &M,
) {
    let label = format!("{api} v{version} {response:?}");
    let frame = encode_response(5, version, response).expect(&label).into_bytes();
    let length = i32::from_be_bytes(*frame.first_chunk().expect("a length prefix"));
    assert_eq!(length as usize, frame.len() - LENGTH_PREFIX, "{label}");
    let ours = frame.slice(LENGTH_PREFIX..);

    let header_version = key.response_header_version(version);
    assert_eq!(header_version, response_header_version(api, version), "{label}");
    let mut rest = ours.clone();
    let header = ResponseHeader::decode(&mut rest, header_version).expect(&label);
    let body = ResponseKind::decode(key, &mut rest, version).expect(&label);
    assert!(rest.is_empty(), "{label}");
    let mut theirs = BytesMut::new();
    header.encode(&mut theirs, header_version).expect(&label);
    body.encode(&mut theirs, version).expect(&label);
    assert_eq!(theirs, ours, "{label}");

    assert_eq!(decode_response::<M>(theirs.freeze(), version), Ok((5, copy(response, version))), "{label}");
}

/// Copies a message by encoding and decoding it, because the trait does not require `Clone`.
fn copy<M: KafkaResponse>(message: &M, version: i16) -> M {
    let bytes = message.encode_to_bytes(ApiVersion::new(version)).expect("the message can be encoded");
    M::decode_from_bytes(bytes, ApiVersion::new(version), DecodeLimits::default()).expect("the bytes are valid")
}

/// Generates messages by decoding random bytes, which are biased towards short lengths. This covers all kinds of fields
/// without a schema.
fn generate<M: KafkaDecode + std::fmt::Debug>(api: ApiKey, version: i16) -> Vec<M> {
    let mut limits = DecodeLimits::default();
    limits.max_string_bytes = 24;
    limits.max_bytes_bytes = 48;
    limits.max_array_elements = 5;
    limits.max_tagged_fields = 2;
    limits.max_tag_bytes = 24;
    let mut random = Random::stream(version as u64, api.name());
    let mut messages = Vec::new();
    for _ in 0..200_000 {
        let decoder =
            &mut Decoder::new(random_bytes(&mut random, api.is_flexible(version)), limits).expect("the input is short");
        if let Ok(message) = M::decode(decoder, ApiVersion::new(version)) {
            if has_reserved_tag(&format!("{message:?}")) {
                continue;
            }
            messages.push(message);
            if messages.len() == MESSAGES {
                return messages;
            }
        }
    }
    panic!("only {} of {MESSAGES} messages of {api} v{version} were found", messages.len());
}

/// Whether a message has an unknown tag below 10. The other codec rejects it if a later version uses that tag.
fn has_reserved_tag(message: &str) -> bool {
    let mut tags = message.split("TaggedField { tag: ").skip(1).filter_map(|rest| rest.split(',').next());
    tags.any(|tag| tag.parse().is_ok_and(|tag: u32| tag < 10))
}

fn random_bytes(random: &mut Random, flexible: bool) -> Bytes {
    let mut bytes = Vec::with_capacity(2_048);
    while bytes.len() < 1_500 {
        match random.below(17) {
            // One unknown tagged field.
            16 if flexible => bytes.extend([1, 100, 1, 7]),
            0 => bytes.extend([0xff, 0xff]),
            1 => bytes.extend([0xff; 4]),
            2 => bytes.extend([0, 0, 0, 1]),
            3 => bytes.extend([0, 1, b'a' + random.below(26) as u8]),
            4 => bytes.extend([0, 2, b'x', b'y']),
            5 => bytes.extend([3, b'i', b'd']),
            6 => bytes.extend([1, 0, 0]),
            7 => bytes.push(random.below(128) as u8),
            8..=9 => bytes.push(2),
            10..=12 => bytes.push(u8::from(flexible)),
            _ => bytes.push(0),
        }
    }
    // The end decodes as empty fields, so that long messages are complete.
    bytes.extend([u8::from(flexible); 548]);
    bytes.into()
}
