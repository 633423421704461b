//! Decodes requests and responses. A decoded message must survive encoding.
//!
//! The first byte is 255 for a request, or the version of a response. The second byte of a response is its API key.

#[path = "../../../crates/wire/tests/it/apis.rs"]
mod apis;

use std::fmt::Debug;

use bytes::Bytes;
use shore_wire::api::{ApiKey, Versions};
use shore_wire::frame::{decode_request, decode_request_head, decode_response, encode_request, encode_response};
use shore_wire::messages::{KafkaRequest, KafkaResponse};

pub fn run(bytes: &[u8]) {
    let Some((&kind, rest)) = bytes.split_first() else { return };
    if kind == REQUEST {
        let Ok((head, body)) = decode_request_head(&Bytes::copy_from_slice(rest)) else { return };
        apis::visit(&mut Request { api_key: head.api_key, version: head.api_version, body });
    } else if let Some((&api_key, frame)) = rest.split_first() {
        let frame = Bytes::copy_from_slice(frame);
        apis::visit(&mut Response { api_key: i16::from(api_key), version: i16::from(kind), frame });
    }
}

const REQUEST: u8 = 0xff;

struct Request {
    api_key: i16,
    version: i16,
    body: Bytes,
}

impl apis::Visitor for Request {
    fn api<Q: KafkaRequest + PartialEq + Debug, S: KafkaResponse + PartialEq + Debug>(
        &mut self,
        api: ApiKey,
        _: Versions,
    ) {
        if api.key() != self.api_key {
            return;
        }
        let Ok(request) = decode_request::<Q>(self.body.clone(), self.version) else { return };
        // Versions that Apache Kafka 4 dropped can only be decoded.
        if self.version < Q::SUPPORTED_VERSIONS.min().value() {
            return;
        }
        let encoded = encode_request(1, None, self.version, &request).expect("a decoded message can be encoded");
        let (_, body) = decode_request_head(&encoded.body()).expect("the encoded head is valid");
        assert_eq!(decode_request::<Q>(body, self.version), Ok(request));
    }
}

struct Response {
    api_key: i16,
    version: i16,
    frame: Bytes,
}

impl apis::Visitor for Response {
    fn api<Q: KafkaRequest + PartialEq + Debug, S: KafkaResponse + PartialEq + Debug>(
        &mut self,
        api: ApiKey,
        _: Versions,
    ) {
        if api.key() != self.api_key {
            return;
        }
        let Ok((id, response)) = decode_response::<S>(self.frame.clone(), self.version) else { return };
        let encoded = encode_response(id, self.version, &response).expect("a decoded message can be encoded");
        assert_eq!(decode_response::<S>(encoded.body(), self.version), Ok((id, response)));
    }
}
