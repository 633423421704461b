//! Reading the fields of a single record without copying them.

use std::borrow::Cow;

/// A record as encoded: offset and timestamp are relative to the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RawRecord<'a> {
    pub attributes: i8,
    pub timestamp_delta: i64,
    pub offset_delta: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Headers<'a>,
}

impl<'a> RawRecord<'a> {
    /// The size of the smallest record: length, attributes, two deltas, null key, null value, no headers.
    pub const MIN_SIZE: usize = 7;

    /// Removes the first record from `rest` and returns it. The error says what is wrong with the record.
    ///
    /// Always inlined, so that a caller pays only for the fields that it uses.
    #[inline(always)]
    pub(crate) fn take_from(rest: &mut &'a [u8]) -> Result<Self, &'static str> {
        let mut reader = FieldReader { rest };
        let length = reader.varint().ok_or("the length is truncated")?;
        let length = usize::try_from(length).map_err(|_| "the length is negative")?;
        let mut body = FieldReader { rest: reader.take(length).ok_or("the record is longer than the batch")? };
        let attributes = body.take(1).ok_or("the attributes are truncated")?[0] as i8;
        let timestamp_delta = body.varlong().ok_or("the timestamp is malformed")?;
        let offset_delta = body.varint().ok_or("the offset is malformed")?;
        let key = body.nullable_bytes().ok_or("the key is malformed")?;
        let value = body.nullable_bytes().ok_or("the value is malformed")?;
        let count = body.varint().ok_or("the header count is truncated")?;
        if count < 0 {
            return Err("the header count is negative");
        }
        let headers = Headers { bytes: body.rest, count };
        for _ in 0..count {
            body.header().ok_or("a header is malformed")?;
        }
        if !body.rest.is_empty() {
            return Err("the record is longer than its fields");
        }
        *rest = reader.rest;
        Ok(Self { attributes, timestamp_delta, offset_delta, key, value, headers })
    }
}

/// A header of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    /// UTF-8 by convention. Brokers do not check it.
    pub key: &'a [u8],
    /// Unlike the key, it can be null.
    pub value: Option<&'a [u8]>,
}

impl<'a> Header<'a> {
    /// The key as text. Bytes that are not UTF-8 become replacement characters.
    pub fn key_text(&self) -> Cow<'a, str> {
        String::from_utf8_lossy(self.key)
    }
}

/// Iterates over the headers of a record in their order. Several headers may have the same key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Headers<'a> {
    /// Invariant: exactly `count` well-formed headers. [`RawRecord::take_from`] has checked them.
    bytes: &'a [u8],
    count: i32,
}

impl<'a> Iterator for Headers<'a> {
    type Item = Header<'a>;

    fn next(&mut self) -> Option<Header<'a>> {
        if self.count == 0 {
            return None;
        }
        let mut reader = FieldReader { rest: self.bytes };
        let header = reader.header().expect("the headers were checked when the record was read");
        self.bytes = reader.rest;
        self.count -= 1;
        Some(header)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.count as usize, Some(self.count as usize))
    }
}

impl ExactSizeIterator for Headers<'_> {}

/// Reads the primitives that records consist of. All errors are reported as `None`, which makes this reader faster than
/// [`crate::codec::Reader`].
#[derive(Clone, Copy, Debug)]
struct FieldReader<'a> {
    rest: &'a [u8],
}

impl<'a> FieldReader<'a> {
    #[inline(always)]
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    /// Reads a zigzag varint.
    #[inline(always)]
    fn varint(&mut self) -> Option<i32> {
        let value = u32::try_from(self.unsigned(5)?).ok()?;
        Some((value >> 1) as i32 ^ -((value & 1) as i32))
    }

    /// Reads a zigzag varlong.
    #[inline(always)]
    fn varlong(&mut self) -> Option<i64> {
        let value = self.unsigned(10)?;
        Some((value >> 1) as i64 ^ -((value & 1) as i64))
    }

    /// Reads an unsigned number of at most `max_bytes` bytes. Most lengths and deltas take one or two.
    #[inline(always)]
    fn unsigned(&mut self, max_bytes: usize) -> Option<u64> {
        match *self.rest {
            [first @ 0..0x80, ref rest @ ..] => {
                self.rest = rest;
                Some(u64::from(first))
            }
            [first, second @ 0..0x80, ref rest @ ..] => {
                self.rest = rest;
                Some(u64::from(first & 0x7f) | u64::from(second) << 7)
            }
            _ => self.long_unsigned(max_bytes),
        }
    }

    #[cold]
    fn long_unsigned(&mut self, max_bytes: usize) -> Option<u64> {
        let mut value = 0_u64;
        for (index, &byte) in self.rest.iter().take(max_bytes).enumerate() {
            // Nine bytes hold 63 bits, so the tenth may only hold one.
            if index == 9 && byte > 0x01 {
                return None;
            }
            value |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                self.rest = &self.rest[index + 1..];
                return Some(value);
            }
        }
        None
    }

    /// Reads length-prefixed bytes. A length of -1 means null, which is `Some(None)`.
    #[inline(always)]
    fn nullable_bytes(&mut self) -> Option<Option<&'a [u8]>> {
        match self.varint()? {
            -1 => Some(None),
            length => self.take(usize::try_from(length).ok()?).map(Some),
        }
    }

    fn header(&mut self) -> Option<Header<'a>> {
        let key = self.nullable_bytes()??;
        let value = self.nullable_bytes()?;
        Some(Header { key, value })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::Writer;

    #[test]
    fn varints_of_every_length_round_trip() {
        for shift in 0..64 {
            for value in [i64::MAX >> shift, i64::MIN >> shift, 1 << shift] {
                let mut writer = Writer::new();
                writer.varlong(value);
                writer.varint(value as i32);
                let mut reader = FieldReader { rest: writer.as_slice() };
                assert_eq!((reader.varlong(), reader.varint()), (Some(value), Some(value as i32)));
                assert!(reader.rest.is_empty());
            }
        }
    }

    #[test]
    fn varints_that_are_too_long_or_truncated_are_rejected() {
        let varint = |bytes: &[u8]| FieldReader { rest: bytes }.varint();
        let varlong = |bytes: &[u8]| FieldReader { rest: bytes }.varlong();
        assert_eq!(varint(&[0xff, 0xff, 0xff, 0xff, 0x1f]), None);
        assert_eq!(varint(&[0x80; 5]), None);
        assert_eq!(varint(&[0x80; 4]), None);
        assert_eq!(varint(&[]), None);
        assert_eq!(varlong(&[0xff; 10]), None);
        assert_eq!(varlong(&[0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02]), None);
        assert_eq!(varlong(&[0x80; 9]), None);
    }
}
