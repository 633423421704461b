//! Frames: requests and responses as sent over a connection, each with a length prefix.

mod acks;
mod split;
mod throttle;

pub use acks::{is_fire_and_forget, produce_acks};
pub use kafka_wire_core::EncodeError;
pub use split::{FrameError, FrameSplitter};
pub use throttle::throttle_time_ms;

pub use crate::codec::DecodeError;

use bytes::{Buf, Bytes, BytesMut};
use kafka_wire_core::{ApiVersion, DecodeLimits, Decoder, Encoder, KafkaDecode, KafkaEncode, StrBytes};

use crate::api::{ApiKey, request_header_version, response_header_version};
use crate::codec::{Reader, Writer};
use crate::messages::{KafkaRequest, KafkaResponse};
use crate::removed_api_versions;

/// The size of the length prefix in bytes.
pub const LENGTH_PREFIX: usize = 4;
/// Apache Kafka's limit for a string. It also applies to flexible versions, which could encode longer ones.
pub const MAX_STRING_BYTES: usize = i16::MAX as usize;
/// A decoded element can take a hundred times as much memory as its bytes.
const MAX_REQUEST_ARRAY_ELEMENTS: usize = 1_000_000;
/// The size in bytes of a response header without tagged fields, which consists of the correlation id.
const CORRELATION_ID_SIZE: usize = 4;

/// An encoded request or response with its length prefix. It consists of several slices, so that records need not be
/// copied into one buffer.
#[derive(Clone, Debug, PartialEq)]
pub struct Frame(Parts);

/// Most frames have one part, and need no list.
#[derive(Clone, Debug, PartialEq)]
enum Parts {
    One(Bytes),
    Several(Vec<Bytes>),
}

impl Frame {
    /// The first part begins with the length prefix.
    pub(crate) fn new(parts: Vec<Bytes>) -> Self {
        debug_assert!(parts[0].len() >= LENGTH_PREFIX);
        Self(Parts::Several(parts))
    }

    pub(crate) fn whole(bytes: Bytes) -> Self {
        Self(Parts::One(bytes))
    }

    /// Adds the length prefix to an encoded message, which must include its header.
    pub fn from_body(body: Bytes) -> Self {
        Self::new(vec![Bytes::copy_from_slice(&(body.len() as i32).to_be_bytes()), body])
    }

    /// The consecutive slices of the frame. The first begins with the length prefix.
    pub fn parts(&self) -> &[Bytes] {
        match &self.0 {
            Parts::One(whole) => std::slice::from_ref(whole),
            Parts::Several(parts) => parts,
        }
    }

    /// The size in bytes, including the length prefix.
    pub fn len(&self) -> usize {
        self.parts().iter().map(Bytes::len).sum()
    }

    /// Always false, because every frame has a length prefix.
    pub fn is_empty(&self) -> bool {
        false
    }

    /// The frame as one slice.
    pub fn into_bytes(self) -> Bytes {
        match self.0 {
            Parts::One(whole) => whole,
            Parts::Several(parts) => parts.concat().into(),
        }
    }

    /// The header and the message body as one slice, without the length prefix. Copies a frame of several parts.
    pub fn body(&self) -> Bytes {
        let mut body = match &self.0 {
            Parts::One(whole) => whole.clone(),
            Parts::Several(parts) => parts.concat().into(),
        };
        body.advance(LENGTH_PREFIX);
        body
    }
}

/// The header of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestHead {
    pub api_key: i16,
    pub api_version: i16,
    pub correlation_id: i32,
    pub client_id: Option<StrBytes>,
}

/// Reads the header of a request (without length prefix) and returns it with the body. Fails if the API key is unknown,
/// because the format of the header depends on it.
pub fn decode_request_head(frame: &Bytes) -> Result<(RequestHead, Bytes), DecodeError> {
    let mut reader = Reader::new(frame);
    let api_key = reader.i16()?;
    let api_version = reader.i16()?;
    let correlation_id = reader.i32()?;
    let api = ApiKey::from_key(api_key).ok_or(DecodeError::UnknownApiKey(api_key))?;
    // ApiVersions gets a response in any version, with an error if the version is not supported.
    if api_version < 0 && api != ApiKey::ApiVersions {
        return Err(DecodeError::UnsupportedVersion { api: api.name(), version: api_version });
    }
    let header_version = request_header_version(api, api_version);
    // Unlike other strings, the client id is not compact in flexible versions.
    let client_id = if header_version >= 1 { reader.nullable_string()? } else { None };
    let client_id = client_id.map(StrBytes::from);
    if header_version >= 2 {
        reader.skip_tagged_fields()?;
    }
    let body = frame.slice(frame.len() - reader.remaining()..);
    Ok((RequestHead { api_key, api_version, correlation_id, client_id }, body))
}

/// Reads the body of a request. Also supports the versions that Apache Kafka 4 removed.
///
/// Like Apache Kafka, ignores bytes after the end. librdkafka sends some: when it requests the metadata of all topics,
/// it writes an array length of four bytes instead of one.
pub fn decode_request<M: KafkaRequest>(body: Bytes, version: i16) -> Result<M, DecodeError> {
    let api = M::API_KEY.value();
    let body = removed_api_versions::upgrade_request(api, version, body)?;
    let mut limits = limits_of(&body);
    limits.max_string_bytes = MAX_STRING_BYTES;
    limits.max_array_elements = limits.max_array_elements.min(MAX_REQUEST_ARRAY_ELEMENTS);
    let mut decoder = Decoder::new(body, limits)?;
    Ok(M::decode(&mut decoder, ApiVersion::new(removed_api_versions::codec_version(api, version)))?)
}

/// Encodes a request.
pub fn encode_request<M: KafkaRequest>(
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    request: &M,
) -> Result<Frame, EncodeError> {
    let api = ApiKey::from_key(M::API_KEY.value()).expect("every generated message has a known API key");
    encode_message(request_head(api, correlation_id, client_id, version)?, version, request)
}

/// Encodes a request with a body that is already encoded.
pub fn request_with_body(
    api: ApiKey,
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
    body: &[u8],
) -> Result<Frame, EncodeError> {
    append_body(request_head(api, correlation_id, client_id, version)?, body)
}

/// Starts a request: room for the length prefix, then the header.
fn request_head(
    api: ApiKey,
    correlation_id: i32,
    client_id: Option<&str>,
    version: i16,
) -> Result<Writer, EncodeError> {
    let header_version = request_header_version(api, version);
    let mut head = Writer::with_capacity(INITIAL_CAPACITY);
    head.i32(0);
    head.i16(api.key());
    head.i16(version);
    head.i32(correlation_id);
    if header_version >= 1 {
        if let Some(id) = client_id.filter(|id| i16::try_from(id.len()).is_err()) {
            return Err(EncodeError::LengthOverflow {
                kind: "client id",
                length: id.len(),
                maximum: i16::MAX as usize,
            });
        }
        head.nullable_string(client_id);
    }
    if header_version >= 2 {
        head.no_tagged_fields();
    }
    Ok(head)
}

/// Encodes a response. Also supports the versions that Apache Kafka 4 removed.
pub fn encode_response<M: KafkaResponse>(
    correlation_id: i32,
    version: i16,
    response: &M,
) -> Result<Frame, EncodeError> {
    let api = ApiKey::from_key(M::API_KEY.value()).expect("every generated message has a known API key");
    let codec_version = removed_api_versions::codec_version(api.key(), version);
    let frame = encode_message(response_head(api, correlation_id, codec_version), codec_version, response)?;
    if codec_version == version { Ok(frame) } else { downgrade_frame(api, correlation_id, version, &frame) }
}

/// Converts a response from the oldest version that Apache Kafka kept to one that it removed.
fn downgrade_frame(api: ApiKey, correlation_id: i32, version: i16, frame: &Frame) -> Result<Frame, EncodeError> {
    let body = &frame.body()[CORRELATION_ID_SIZE..];
    let rewritten =
        removed_api_versions::downgrade_response(api.key(), version, body).expect("the version was removed");
    response_with_body(api, correlation_id, version, &rewritten)
}

/// Encodes a response with a body that is already encoded.
pub fn response_with_body(api: ApiKey, correlation_id: i32, version: i16, body: &[u8]) -> Result<Frame, EncodeError> {
    append_body(response_head(api, correlation_id, version), body)
}

/// The initial capacity for a request or a response in bytes. Enough for most, so that few reallocate.
const INITIAL_CAPACITY: usize = 160;

/// Starts a response: room for the length prefix, then the header.
pub(crate) fn response_head(api: ApiKey, correlation_id: i32, version: i16) -> Writer {
    let mut head = Writer::with_capacity(INITIAL_CAPACITY);
    head.i32(0);
    head.i32(correlation_id);
    if response_header_version(api, version) >= 1 {
        head.no_tagged_fields();
    }
    head
}

/// Reads the correlation id of a response (without length prefix).
pub fn response_correlation_id(frame: &Bytes) -> Option<i32> {
    Reader::new(frame).i32().ok()
}

/// Reads a response (without length prefix) and returns it with its correlation id. Fails if there are bytes after its
/// end.
pub fn decode_response<M: KafkaResponse>(frame: Bytes, version: i16) -> Result<(i32, M), DecodeError> {
    let api = ApiKey::from_key(M::API_KEY.value()).expect("every generated message has a known API key");
    let (correlation_id, body) = decode_response_head(api, version, &frame)?;
    Ok((correlation_id, decode_message(body, version)?))
}

/// Reads the header of a response (without length prefix). Returns the correlation id and the body.
pub fn decode_response_head(api: ApiKey, version: i16, frame: &Bytes) -> Result<(i32, Bytes), DecodeError> {
    let mut reader = Reader::new(frame);
    let correlation_id = reader.i32()?;
    if response_header_version(api, version) >= 1 {
        reader.skip_tagged_fields()?;
    }
    Ok((correlation_id, frame.slice(frame.len() - reader.remaining()..)))
}

fn decode_message<M: KafkaDecode>(body: Bytes, version: i16) -> Result<M, DecodeError> {
    let limits = limits_of(&body);
    let mut decoder = Decoder::new(body, limits)?;
    let message = M::decode(&mut decoder, ApiVersion::new(version))?;
    decoder.finish()?;
    Ok(message)
}

fn limits_of(body: &[u8]) -> DecodeLimits {
    // No field is longer than the body, and array elements take at least one byte each.
    let mut limits = DecodeLimits::default();
    limits.max_frame_bytes = body.len();
    limits.max_string_bytes = body.len();
    limits.max_bytes_bytes = body.len();
    limits.max_array_elements = body.len();
    limits
}

/// Appends a message to a started frame and sets the length prefix.
fn encode_message<M: KafkaEncode>(head: Writer, version: i16, message: &M) -> Result<Frame, EncodeError> {
    let mut buffer = BytesMut::from(head.into_bytes());
    // `encode_into` would encode the message twice, the first time only to find its length.
    message.encode(&mut Encoder::new(&mut buffer), ApiVersion::new(version))?;
    finish_frame(buffer)
}

/// Appends an encoded body to a started frame and sets the length prefix.
fn append_body(head: Writer, body: &[u8]) -> Result<Frame, EncodeError> {
    let mut buffer = BytesMut::from(head.into_bytes());
    buffer.extend_from_slice(body);
    finish_frame(buffer)
}

/// Sets the length prefix.
fn finish_frame(mut buffer: BytesMut) -> Result<Frame, EncodeError> {
    let length = buffer.len() - LENGTH_PREFIX;
    let prefix = i32::try_from(length).map_err(|_| EncodeError::FrameTooLarge { bytes: length })?;
    buffer[..LENGTH_PREFIX].copy_from_slice(&prefix.to_be_bytes());
    Ok(Frame::whole(buffer.freeze()))
}
