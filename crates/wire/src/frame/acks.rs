//! Recognizes requests that get no response, so that a host does not count them as in flight for ever.

use super::DecodeError;
use crate::api::{ApiKey, request_header_version};
use crate::codec::Reader;

/// Whether this request (without its length prefix) is a Produce request with acks=0, the only request without a
/// response. Returns false for malformed requests. The broker closes their connection.
pub fn is_fire_and_forget(request: &[u8]) -> bool {
    matches!(produce_acks(request), Ok(Some(0)))
}

/// The `acks` of a Produce request (without its length prefix). `None` for another request.
pub fn produce_acks(request: &[u8]) -> Result<Option<i16>, DecodeError> {
    let mut reader = Reader::new(request);
    if reader.i16()? != ApiKey::Produce.key() {
        return Ok(None);
    }
    let version = reader.i16()?;
    let _correlation_id = reader.i32()?;
    skip_nullable_string(&mut reader)?;
    let is_flexible = request_header_version(ApiKey::Produce, version) >= 2;
    if is_flexible {
        reader.skip_tagged_fields()?;
        // Compact strings have their length plus one as prefix, and 0 for null.
        let length_plus_one = reader.unsigned_varint()?;
        reader.take(length_plus_one.saturating_sub(1) as usize)?;
    } else if version >= 3 {
        skip_nullable_string(&mut reader)?;
    }
    reader.i16().map(Some)
}

/// Skips a string without checking that it is UTF-8.
fn skip_nullable_string(reader: &mut Reader<'_>) -> Result<(), DecodeError> {
    let length = usize::try_from(reader.i16()?).unwrap_or(0);
    reader.take(length)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::encode_request;
    use crate::messages::{HeartbeatRequest, ProduceRequest};

    #[test]
    fn acks_are_read_in_every_version() {
        let long = "t".repeat(300);
        for version in 3..=13 {
            for acks in [0, 1, -1] {
                for (client, transactional_id) in [(None, None), (Some("me"), None), (Some(""), Some(long.as_str()))] {
                    let mut request = ProduceRequest::default();
                    request.acks = acks;
                    request.transactional_id = transactional_id.map(Into::into);
                    let frame =
                        encode_request(7, client, version, &request).expect("the request is valid in this version");
                    assert_eq!(produce_acks(&frame.body()), Ok(Some(acks)), "version {version}, client {client:?}");
                }
            }
        }
    }

    #[test]
    fn produce_requests_before_version_3_have_no_transactional_id() {
        assert!(is_fire_and_forget(&[0, 0, 0, 2, 0, 0, 0, 7, 0, 1, b'c', 0, 0]));
        assert!(!is_fire_and_forget(&[0, 0, 0, 2, 0, 0, 0, 7, 0xff, 0xff, 0, 1]));
    }

    #[test]
    fn other_requests_and_truncated_ones_are_not_fire_and_forget() {
        let heartbeat =
            encode_request(7, None, 4, &HeartbeatRequest::default()).expect("the request is valid in this version");
        assert!(!is_fire_and_forget(&heartbeat.body()));
        let mut request = ProduceRequest::default();
        request.acks = 0;
        let produce = encode_request(7, Some("me"), 9, &request).expect("the request is valid in this version").body();
        let acks_end = produce.len() - 4 - 1 - 1;
        for len in 0..acks_end {
            assert!(!is_fire_and_forget(&produce[..len]), "{len} bytes");
        }
        assert!(is_fire_and_forget(&produce[..acks_end]));
    }
}
