//! Reads messages with the schemas in `src/fields/schemas.txt`.

use std::path::Path;

use shore_wire::api::ApiKey;
use shore_wire::codec::{DecodeError, Reader};
use shore_wire::fields::Direction::{Request, Response};
use shore_wire::fields::{Direction, Field, Label, read_fields};
use shore_wire::frame::{decode_request_head, decode_response_head};

use crate::golden::response_version;
use crate::recorded::{frames, parse_hex};
use crate::vectors::vectors;

/// An API, a direction, a version, and a body in hex.
type Message = (ApiKey, Direction, i16, &'static str);

/// Two features, of which the second has an unknown tagged field, and a second tagged field at the top level.
const API_VERSIONS: Message = (
    ApiKey::ApiVersions,
    Response,
    3,
    "0000 01 00000000 02 00 12 03 0261 0001 0002 00 0262 0003 0004 010901ff 03 01 01",
);

fn describe((api, direction, version, hex): Message, max_fields: usize) -> Result<String, DecodeError> {
    let body = parse_hex(&hex.replace(' ', "")).expect(hex);
    let fields = read_fields(api, direction, version, &mut Reader::new(&body), max_fields)?;
    let describe_field = |Field { depth, label, value }: &Field<'_>| {
        let indent = ".".repeat(usize::from(*depth));
        match label {
            Label::Name(name) => format!("{indent}{name}={value:?}"),
            Label::Index(index) => format!("{indent}{index}={value:?}"),
        }
    };
    Ok(fields.iter().map(describe_field).collect::<Vec<_>>().join(" "))
}

#[test]
fn a_message_has_the_fields_that_are_on_the_wire() {
    let cases = [
        (
            (ApiKey::Heartbeat, Request, 0, "000167 ffffffff 0000"),
            r#"GroupId=String("g") GenerationId=Integer(-1) MemberId=String("")"#,
        ),
        (
            (ApiKey::Heartbeat, Request, 4, "0267 00000007 01 00 00"),
            r#"GroupId=String("g") GenerationId=Integer(7) MemberId=String("") GroupInstanceId=Null"#,
        ),
        ((ApiKey::Metadata, Request, 1, "ffffffff"), "Topics=Null"),
        ((ApiKey::Metadata, Request, 1, "00000001 000174"), r#"Topics=Array(1) .0=Struct ..Name=String("t")"#),
        ((ApiKey::SaslAuthenticate, Request, 0, "00000002 01ff"), "AuthBytes=Bytes([1, 255])"),
        (
            (ApiKey::DescribeTopicPartitions, Request, 0, "01 00000005 ff 00"),
            "Topics=Array(0) ResponsePartitionLimit=Integer(5) Cursor=Null",
        ),
        (
            (ApiKey::AlterClientQuotas, Request, 1, "02 01 02 026b 3ff8000000000000 00 00 00 01 00"),
            "Entries=Array(1) .0=Struct ..Entity=Array(0) ..Ops=Array(1) ...0=Struct ....Key=String(\"k\") \
             ....Value=Float(1.5) ....Remove=Bool(false) ValidateOnly=Bool(true)",
        ),
        (
            API_VERSIONS,
            "ErrorCode=Integer(0) ApiKeys=Array(0) ThrottleTimeMs=Integer(0) SupportedFeatures=Array(2) \
             .0=Struct ..Name=String(\"a\") ..MinVersion=Integer(1) ..MaxVersion=Integer(2) \
             .1=Struct ..Name=String(\"b\") ..MinVersion=Integer(3) ..MaxVersion=Integer(4) \
             ZkMigrationReady=Bool(true)",
        ),
    ];
    for (message, expected) in cases {
        assert_eq!(describe(message, usize::MAX).as_deref(), Ok(expected), "{message:?}");
    }
}

#[test]
fn reading_stops_at_the_limit() {
    let all = describe(API_VERSIONS, usize::MAX).unwrap();
    let all: Vec<_> = all.split(' ').collect();
    for limit in 0..=all.len() {
        assert_eq!(describe(API_VERSIONS, limit), Ok(all[..limit].join(" ")));
    }
}

#[test]
fn malformed_messages_are_errors() {
    let cases = [
        ((ApiKey::Heartbeat, Request, 99, ""), "Heartbeat has no version 99"),
        ((ApiKey::LeaderAndIsr, Request, 0, ""), "LeaderAndIsr has no version 0"),
        ((ApiKey::Heartbeat, Response, 0, "00"), "an int16 needs 2 bytes, but only 1 are left"),
        ((ApiKey::Heartbeat, Request, 0, "0001ff"), "a string is not UTF-8"),
        ((ApiKey::Metadata, Request, 1, "7fffffff"), "an array needs 2147483647 bytes, but only 0 are left"),
        ((ApiKey::Metadata, Request, 1, "fffffffe"), "invalid array length: -2"),
        ((ApiKey::ApiVersions, Response, 3, "0000 01 00000000 01 03 02 0101"), "1 unexpected bytes at the end"),
    ];
    for (message, expected) in cases {
        assert_eq!(describe(message, usize::MAX).unwrap_err().to_string(), expected, "{message:?}");
    }
}

#[test]
fn messages_encoded_by_apache_kafka_are_read_to_their_end() {
    let mut count = 0;
    // Only clusters with ZooKeeper have these APIs.
    let removed = ApiKey::LeaderAndIsr..=ApiKey::ControlledShutdown;
    for &api in ApiKey::ALL.iter().filter(|api| !removed.contains(api)) {
        let file = format!("messages/{:02}-{api}.hex", api.key());
        if !Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/wire").join(&file).exists() {
            continue;
        }
        for ((version, direction, _), body) in vectors(&file) {
            assert_read_to_end(api, if direction == "request" { Request } else { Response }, version, &body);
            count += 1;
        }
    }
    assert!(count >= 1_000, "only {count} messages");
}

#[test]
fn recorded_frames_are_read_to_their_end() {
    for recorded in frames() {
        if recorded.is_request {
            // A client tries this version first, but Apache Kafka 4.3.1 does not have it.
            if (recorded.api, recorded.version) == (ApiKey::ApiVersions, 5) {
                continue;
            }
            let (_, body) = decode_request_head(&recorded.frame).expect(&recorded.location);
            assert_read_to_end(recorded.api, Request, recorded.version, &body);
        } else {
            let version = response_version(&recorded);
            let (_, body) = decode_response_head(recorded.api, version, &recorded.frame).expect(&recorded.location);
            assert_read_to_end(recorded.api, Response, version, &body);
        }
    }
}

fn assert_read_to_end(api: ApiKey, direction: Direction, version: i16, body: &[u8]) {
    let mut reader = Reader::new(body);
    let result = read_fields(api, direction, version, &mut reader, usize::MAX).and_then(|_| reader.finish());
    assert_eq!(result, Ok(()), "{api} v{version} {direction:?}");
}
