//! The records of Kafka's internal topics.

pub mod group;
pub mod metadata;
pub mod modern_group;
pub mod share;
pub mod transaction;

use bytes::Bytes;

use crate::codec::{DecodeError, Reader, TaggedFields, Writer};

/// Decodes the value of a record type that has only version 0.
fn decode_value<T>(
    value: Option<&[u8]>,
    read: impl FnOnce(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Option<T>, DecodeError> {
    let Some(mut r) = value.map(Reader::new) else { return Ok(None) };
    let version = r.i16()?;
    if version != 0 {
        return Err(DecodeError::Invalid { what: "version of a record", value: version.into() });
    }
    let value = read(&mut r)?;
    r.finish()?;
    Ok(Some(value))
}

fn encode_value<T>(value: Option<&T>, write: impl FnOnce(&T, &mut Writer)) -> Option<Bytes> {
    let mut w = Writer::new();
    w.i16(0);
    write(value?, &mut w);
    Some(w.into_bytes())
}

/// Reads tagged fields of which only the one with tag 0 is known.
fn read_tag<'a, T>(
    r: &mut Reader<'a>,
    read: impl Fn(&mut Reader<'a>) -> Result<T, DecodeError>,
) -> Result<Option<T>, DecodeError> {
    let mut value = None;
    r.tagged_fields(|tag, field| {
        if tag == 0 {
            value = Some(read(field)?);
        }
        Ok(tag == 0)
    })?;
    Ok(value)
}

fn write_tag<T>(w: &mut Writer, value: Option<T>, write: impl FnOnce(&mut Writer, T)) {
    let mut fields = TaggedFields::default();
    fields.add(0, value, write);
    w.tagged_fields(fields);
}

#[cfg(test)]
fn parse_hex(digits: &str) -> Vec<u8> {
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).expect("hexadecimal digits");
    (0..digits.len()).step_by(2).map(byte).collect()
}
