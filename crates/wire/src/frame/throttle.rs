//! Reads the throttle time of a response without decoding it.

use bytes::Bytes;

use super::decode_response_head;
use crate::api::ApiKey;
use crate::codec::{DecodeError, Reader};

/// The throttle time in a response (without length prefix) of an API that counts towards a byte rate or a mutation
/// rate. 0 for other APIs, and for unreadable responses.
pub fn throttle_time_ms(api: ApiKey, version: i16, frame: &Bytes) -> i32 {
    let first_version = match api {
        ApiKey::CreatePartitions | ApiKey::ShareFetch => 0,
        ApiKey::Produce | ApiKey::Fetch | ApiKey::DeleteTopics => 1,
        ApiKey::CreateTopics => 2,
        _ => return 0,
    };
    if version < first_version { 0 } else { read(api, version, frame).unwrap_or(0).max(0) }
}

/// The throttle time is the first field of a response, except for Produce, where it is the last.
fn read(api: ApiKey, version: i16, frame: &Bytes) -> Result<i32, DecodeError> {
    let (_, body) = decode_response_head(api, version, frame)?;
    let mut reader = Reader::new(&body);
    if api == ApiKey::Produce && api.is_flexible(version) {
        skip_produce_topics(&mut reader, version)?;
    } else if api == ApiKey::Produce {
        reader.take(body.len().saturating_sub(4))?;
    }
    reader.i32()
}

fn skip_produce_topics(reader: &mut Reader<'_>, version: i16) -> Result<(), DecodeError> {
    // The length of a compact array is its number of elements plus one.
    for _topic in 1..reader.unsigned_varint()? {
        if version >= 13 {
            reader.uuid()?;
        } else {
            reader.compact_string()?;
        }
        for _partition in 1..reader.unsigned_varint()? {
            // The index, the error code, the base offset, the append time and the log start offset.
            reader.take(4 + 2 + 8 + 8 + 8)?;
            for _record_error in 1..reader.unsigned_varint()? {
                reader.i32()?;
                reader.compact_nullable_string()?;
                reader.skip_tagged_fields()?;
            }
            reader.compact_nullable_string()?;
            reader.skip_tagged_fields()?;
        }
        reader.skip_tagged_fields()?;
    }
    Ok(())
}
