//! Reads and writes the primitive types of Kafka's protocol. The code for message headers, record batches and internal
//! records uses it; the bodies of requests and responses have generated code ([`crate::messages`]).
//!
//! Integers are big-endian. A string has an int16 length, bytes and arrays have an int32 length, and -1 means null. The
//! *compact* types of flexible versions have the length plus one as an unsigned varint, and 0 means null.

use std::fmt;

use bytes::Bytes;
use shore_base::Uuid;

/// Why bytes could not be decoded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DecodeError {
    UnknownApiKey(i16),
    UnsupportedVersion {
        api: &'static str,
        version: i16,
    },
    /// The input is truncated within `what`.
    UnexpectedEnd {
        what: &'static str,
        needed: usize,
        remaining: usize,
    },
    /// The protocol does not allow this value for `what`.
    Invalid {
        what: &'static str,
        value: i64,
    },
    InvalidUtf8 {
        what: &'static str,
    },
    TrailingBytes {
        remaining: usize,
    },
    /// The generated code could not decode the body.
    Message(kafka_wire_core::DecodeError),
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::UnknownApiKey(key) => write!(f, "unknown API key {key}"),
            Self::UnsupportedVersion { api, version } => write!(f, "{api} has no version {version}"),
            Self::UnexpectedEnd { what, needed, remaining } => {
                write!(f, "{what} needs {needed} bytes, but only {remaining} are left")
            }
            Self::Invalid { what, value } => write!(f, "invalid {what}: {value}"),
            Self::InvalidUtf8 { what } => write!(f, "{what} is not UTF-8"),
            Self::TrailingBytes { remaining } => write!(f, "{remaining} unexpected bytes at the end"),
            Self::Message(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for DecodeError {}

impl From<kafka_wire_core::DecodeError> for DecodeError {
    fn from(error: kafka_wire_core::DecodeError) -> Self {
        Self::Message(error)
    }
}

type Result<T> = std::result::Result<T, DecodeError>;

/// Reads primitives from the start of a slice. Strings and bytes borrow from the slice.
#[derive(Clone, Debug)]
pub struct Reader<'a> {
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    /// Begins at the first byte.
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { rest: bytes }
    }

    /// The bytes that are still unread.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// The number of unread bytes.
    pub fn remaining(&self) -> usize {
        self.rest.len()
    }

    /// Whether all bytes have been read.
    pub fn is_empty(&self) -> bool {
        self.rest.is_empty()
    }

    /// Fails if unread bytes are left.
    pub fn finish(self) -> Result<()> {
        if self.rest.is_empty() { Ok(()) } else { Err(DecodeError::TrailingBytes { remaining: self.rest.len() }) }
    }

    /// Reads `count` bytes that have no length prefix.
    #[inline]
    pub fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.take_named("a field", count)
    }

    #[inline]
    fn take_named(&mut self, what: &'static str, count: usize) -> Result<&'a [u8]> {
        match self.rest.split_at_checked(count) {
            Some((taken, rest)) => {
                self.rest = rest;
                Ok(taken)
            }
            None => Err(DecodeError::UnexpectedEnd { what, needed: count, remaining: self.rest.len() }),
        }
    }

    #[inline]
    fn read_fixed<const N: usize>(&mut self, what: &'static str) -> Result<[u8; N]> {
        match self.rest.split_first_chunk::<N>() {
            Some((taken, rest)) => {
                self.rest = rest;
                Ok(*taken)
            }
            None => Err(DecodeError::UnexpectedEnd { what, needed: N, remaining: self.rest.len() }),
        }
    }

    #[inline]
    pub fn u8(&mut self) -> Result<u8> {
        self.read_fixed("a byte").map(|[byte]| byte)
    }

    #[inline]
    pub fn i8(&mut self) -> Result<i8> {
        self.read_fixed("an int8").map(i8::from_be_bytes)
    }

    #[inline]
    pub fn i16(&mut self) -> Result<i16> {
        self.read_fixed("an int16").map(i16::from_be_bytes)
    }

    #[inline]
    pub fn u16(&mut self) -> Result<u16> {
        self.read_fixed("a uint16").map(u16::from_be_bytes)
    }

    #[inline]
    pub fn i32(&mut self) -> Result<i32> {
        self.read_fixed("an int32").map(i32::from_be_bytes)
    }

    #[inline]
    pub fn u32(&mut self) -> Result<u32> {
        self.read_fixed("a uint32").map(u32::from_be_bytes)
    }

    #[inline]
    pub fn i64(&mut self) -> Result<i64> {
        self.read_fixed("an int64").map(i64::from_be_bytes)
    }

    /// Reads a boolean. Like Kafka, treats every byte except 0 as true.
    #[inline]
    pub fn bool(&mut self) -> Result<bool> {
        Ok(self.u8()? != 0)
    }

    pub fn uuid(&mut self) -> Result<Uuid> {
        self.read_fixed("a uuid").map(Uuid)
    }

    #[inline]
    pub fn unsigned_varint(&mut self) -> Result<u32> {
        let mut value = 0_u32;
        for (index, &byte) in self.rest.iter().take(5).enumerate() {
            let digit = u32::from(byte & 0x7f);
            // Four bytes hold 28 bits, so the fifth may only hold four.
            if index == 4 && byte > 0x0f {
                return Err(DecodeError::Invalid { what: "varint", value: i64::from(byte) });
            }
            value |= digit << (7 * index);
            if byte & 0x80 == 0 {
                self.rest = &self.rest[index + 1..];
                return Ok(value);
            }
        }
        Err(DecodeError::UnexpectedEnd { what: "a varint", needed: self.rest.len() + 1, remaining: self.rest.len() })
    }

    pub fn string(&mut self) -> Result<&'a str> {
        let length = self.i16()?;
        self.nullable_str(i64::from(length))?.ok_or(DecodeError::Invalid { what: "string length", value: -1 })
    }

    pub fn nullable_string(&mut self) -> Result<Option<&'a str>> {
        let length = self.i16()?;
        self.nullable_str(i64::from(length))
    }

    pub fn compact_string(&mut self) -> Result<&'a str> {
        self.compact_nullable_string()?.ok_or(DecodeError::Invalid { what: "string length", value: -1 })
    }

    pub fn compact_nullable_string(&mut self) -> Result<Option<&'a str>> {
        let length = i64::from(self.unsigned_varint()?) - 1;
        self.nullable_str(length)
    }

    pub fn bytes(&mut self) -> Result<&'a [u8]> {
        self.nullable_bytes()?.ok_or(DecodeError::Invalid { what: "bytes length", value: -1 })
    }

    pub fn nullable_bytes(&mut self) -> Result<Option<&'a [u8]>> {
        let length = self.i32()?;
        self.nullable_slice("bytes", i64::from(length))
    }

    pub fn compact_bytes(&mut self) -> Result<&'a [u8]> {
        self.compact_nullable_bytes()?.ok_or(DecodeError::Invalid { what: "bytes length", value: -1 })
    }

    pub fn compact_nullable_bytes(&mut self) -> Result<Option<&'a [u8]>> {
        let length = i64::from(self.unsigned_varint()?) - 1;
        self.nullable_slice("bytes", length)
    }

    /// Reads the length of an array. Every element takes at least one byte, so a length above the number of unread
    /// bytes is rejected here, before the caller allocates memory for it.
    pub fn array_len(&mut self) -> Result<usize> {
        self.nullable_array_len()?.ok_or(DecodeError::Invalid { what: "array length", value: -1 })
    }

    pub(crate) fn nullable_array_len(&mut self) -> Result<Option<usize>> {
        let length = self.i32()?;
        self.checked_count(i64::from(length))
    }

    fn compact_array_len(&mut self) -> Result<usize> {
        self.compact_nullable_array_len()?.ok_or(DecodeError::Invalid { what: "array length", value: -1 })
    }

    pub(crate) fn compact_nullable_array_len(&mut self) -> Result<Option<usize>> {
        let length = i64::from(self.unsigned_varint()?) - 1;
        self.checked_count(length)
    }

    /// Reads an array: `reader.array(|reader| reader.i32())`.
    pub fn array<T>(&mut self, element: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let count = self.array_len()?;
        self.elements(count, element)
    }

    pub fn nullable_array<T>(&mut self, element: impl FnMut(&mut Self) -> Result<T>) -> Result<Option<Vec<T>>> {
        match self.nullable_array_len()? {
            Some(count) => self.elements(count, element).map(Some),
            None => Ok(None),
        }
    }

    pub fn compact_array<T>(&mut self, element: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let count = self.compact_array_len()?;
        self.elements(count, element)
    }

    pub fn compact_nullable_array<T>(&mut self, element: impl FnMut(&mut Self) -> Result<T>) -> Result<Option<Vec<T>>> {
        match self.compact_nullable_array_len()? {
            Some(count) => self.elements(count, element).map(Some),
            None => Ok(None),
        }
    }

    fn elements<T>(&mut self, count: usize, mut element: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        // No capacity is reserved, because an element may be much larger in memory than on the wire.
        let mut elements = Vec::new();
        for _ in 0..count {
            elements.push(element(self)?);
        }
        Ok(elements)
    }

    /// Reads the tagged fields of a structure. Calls `read_field` with each tag and a reader for its value.
    /// `read_field` returns false if the tag is unknown; the value is then skipped. It must read other values
    /// completely.
    pub fn tagged_fields(&mut self, mut read_field: impl FnMut(u32, &mut Reader<'a>) -> Result<bool>) -> Result<()> {
        let count = self.unsigned_varint()?;
        let mut previous = None;
        for _ in 0..count {
            let tag = self.unsigned_varint()?;
            if previous.is_some_and(|previous| tag <= previous) {
                return Err(DecodeError::Invalid { what: "order of tagged fields", value: i64::from(tag) });
            }
            previous = Some(tag);
            let length = self.unsigned_varint()?;
            let mut value = Reader::new(self.take_named("a tagged field", length as usize)?);
            if read_field(tag, &mut value)? {
                value.finish()?;
            }
        }
        Ok(())
    }

    /// Skips the tagged fields of a structure.
    pub fn skip_tagged_fields(&mut self) -> Result<()> {
        self.tagged_fields(|_, _| Ok(false))
    }

    #[inline]
    fn nullable_slice(&mut self, what: &'static str, length: i64) -> Result<Option<&'a [u8]>> {
        match usize::try_from(length) {
            Ok(length) => self.take_named(what, length).map(Some),
            Err(_) if length == -1 => Ok(None),
            Err(_) => Err(DecodeError::Invalid { what: "length", value: length }),
        }
    }

    fn nullable_str(&mut self, length: i64) -> Result<Option<&'a str>> {
        match self.nullable_slice("a string", length)? {
            Some(bytes) => {
                std::str::from_utf8(bytes).map(Some).map_err(|_| DecodeError::InvalidUtf8 { what: "a string" })
            }
            None => Ok(None),
        }
    }

    fn checked_count(&self, count: i64) -> Result<Option<usize>> {
        match usize::try_from(count) {
            Ok(count) if count <= self.rest.len() => Ok(Some(count)),
            Ok(count) => {
                Err(DecodeError::UnexpectedEnd { what: "an array", needed: count, remaining: self.rest.len() })
            }
            Err(_) if count == -1 => Ok(None),
            Err(_) => Err(DecodeError::Invalid { what: "array length", value: count }),
        }
    }
}

/// Appends primitives to a buffer.
#[derive(Clone, Debug, Default)]
pub struct Writer {
    buffer: Vec<u8>,
}

impl Writer {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn with_capacity(capacity: usize) -> Self {
        Self { buffer: Vec::with_capacity(capacity) }
    }

    pub fn len(&self) -> usize {
        self.buffer.len()
    }

    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    pub fn as_slice(&self) -> &[u8] {
        &self.buffer
    }

    pub fn into_vec(self) -> Vec<u8> {
        self.buffer
    }

    pub fn into_bytes(self) -> Bytes {
        self.buffer.into()
    }

    /// Writes the bytes without a length.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    pub fn u8(&mut self, value: u8) {
        self.buffer.push(value);
    }

    pub fn i8(&mut self, value: i8) {
        self.raw(&value.to_be_bytes());
    }

    pub fn i16(&mut self, value: i16) {
        self.raw(&value.to_be_bytes());
    }

    pub fn u16(&mut self, value: u16) {
        self.raw(&value.to_be_bytes());
    }

    pub fn i32(&mut self, value: i32) {
        self.raw(&value.to_be_bytes());
    }

    pub fn u32(&mut self, value: u32) {
        self.raw(&value.to_be_bytes());
    }

    pub fn i64(&mut self, value: i64) {
        self.raw(&value.to_be_bytes());
    }

    pub fn bool(&mut self, value: bool) {
        self.u8(u8::from(value));
    }

    pub fn uuid(&mut self, value: Uuid) {
        self.raw(&value.0);
    }

    pub fn unsigned_varint(&mut self, value: u32) {
        self.unsigned_varlong(u64::from(value));
    }

    fn unsigned_varlong(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.buffer.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.buffer.push(value as u8);
    }

    /// Writes a zigzag varint, as used in records.
    pub fn varint(&mut self, value: i32) {
        self.unsigned_varint(((value << 1) ^ (value >> 31)) as u32);
    }

    /// Writes a zigzag varlong, as used in records.
    pub fn varlong(&mut self, value: i64) {
        self.unsigned_varlong(((value << 1) ^ (value >> 63)) as u64);
    }

    /// # Panics
    /// If the string is longer than 32767 bytes, the limit of its length field.
    pub fn string(&mut self, value: &str) {
        self.nullable_string(Some(value));
    }

    /// # Panics
    /// If the string is longer than 32767 bytes, the limit of its length field.
    pub fn nullable_string(&mut self, value: Option<&str>) {
        match value {
            Some(value) => {
                self.i16(i16::try_from(value.len()).expect("a string has at most 32767 bytes"));
                self.raw(value.as_bytes());
            }
            None => self.i16(-1),
        }
    }

    pub fn compact_string(&mut self, value: &str) {
        self.compact_nullable_string(Some(value));
    }

    pub fn compact_nullable_string(&mut self, value: Option<&str>) {
        self.compact_nullable_bytes(value.map(str::as_bytes));
    }

    pub fn bytes(&mut self, value: &[u8]) {
        self.nullable_bytes(Some(value));
    }

    pub fn nullable_bytes(&mut self, value: Option<&[u8]>) {
        match value {
            Some(value) => {
                self.array_len(value.len());
                self.raw(value);
            }
            None => self.i32(-1),
        }
    }

    pub fn compact_bytes(&mut self, value: &[u8]) {
        self.compact_nullable_bytes(Some(value));
    }

    pub fn compact_nullable_bytes(&mut self, value: Option<&[u8]>) {
        self.compact_nullable_array_len(value.map(<[u8]>::len));
        self.raw(value.unwrap_or_default());
    }

    /// Writes bytes with a zigzag varint length prefix, as used for record keys and values. Null has length -1.
    pub fn varint_nullable_bytes(&mut self, value: Option<&[u8]>) {
        match value {
            Some(value) => {
                self.varint(i32::try_from(value.len()).expect("bytes are shorter than 2 GiB"));
                self.raw(value);
            }
            None => self.varint(-1),
        }
    }

    pub fn array_len(&mut self, count: usize) {
        self.i32(i32::try_from(count).expect("an array has fewer than 2^31 elements"));
    }

    pub fn nullable_array_len(&mut self, count: Option<usize>) {
        match count {
            Some(count) => self.array_len(count),
            None => self.i32(-1),
        }
    }

    pub fn compact_array_len(&mut self, count: usize) {
        self.compact_nullable_array_len(Some(count));
    }

    pub fn compact_nullable_array_len(&mut self, count: Option<usize>) {
        let encoded = match count {
            Some(count) => i32::try_from(count).expect("an array has fewer than 2^31 elements") as u32 + 1,
            None => 0,
        };
        self.unsigned_varint(encoded);
    }

    /// Writes an array: `writer.array(&ids, |writer, id| writer.i32(*id))`.
    pub fn array<T>(&mut self, elements: &[T], mut element: impl FnMut(&mut Self, &T)) {
        self.array_len(elements.len());
        for value in elements {
            element(self, value);
        }
    }

    pub fn compact_array<T>(&mut self, elements: &[T], mut element: impl FnMut(&mut Self, &T)) {
        self.compact_array_len(elements.len());
        for value in elements {
            element(self, value);
        }
    }

    pub fn compact_nullable_array<T>(&mut self, elements: Option<&[T]>, element: impl FnMut(&mut Self, &T)) {
        match elements {
            Some(elements) => self.compact_array(elements, element),
            None => self.compact_nullable_array_len(None),
        }
    }

    /// The fields must have been added in the order of their tags.
    pub fn tagged_fields(&mut self, TaggedFields(fields): TaggedFields) {
        debug_assert!(fields.is_sorted_by(|left, right| left.0 < right.0));
        self.unsigned_varint(u32::try_from(fields.len()).expect("there are fewer than 2^32 tagged fields"));
        for (tag, value) in fields {
            self.unsigned_varint(tag);
            self.unsigned_varint(u32::try_from(value.len()).expect("a tagged field is shorter than 4 GiB"));
            self.raw(value.as_slice());
        }
    }

    /// Ends a structure of a flexible version with an empty list of tagged fields.
    pub fn no_tagged_fields(&mut self) {
        self.u8(0);
    }
}

/// The encoded tagged fields of a structure. They must be added in ascending order of their tags.
#[derive(Clone, Debug, Default)]
pub struct TaggedFields(Vec<(u32, Writer)>);

impl TaggedFields {
    /// Adds a field unless `value` is `None`.
    pub fn add<T>(&mut self, tag: u32, value: Option<T>, write: impl FnOnce(&mut Writer, T)) {
        if let Some(value) = value {
            let mut writer = Writer::new();
            write(&mut writer, value);
            self.0.push((tag, writer));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn primitives_round_trip() {
        let mut writer = Writer::new();
        writer.i8(-1);
        writer.i16(-2);
        writer.i32(-3);
        writer.i64(-4);
        writer.u16(5);
        writer.bool(true);
        writer.uuid(Uuid([6; 16]));
        writer.string("text");
        writer.nullable_string(None);
        writer.compact_string("compact");
        writer.compact_nullable_string(None);
        writer.bytes(b"bytes");
        writer.nullable_bytes(None);
        writer.compact_bytes(b"");
        writer.compact_nullable_bytes(None);
        writer.array(&[1, 2], |writer, value| writer.i32(*value));
        writer.compact_array(&["a", "b"], |writer, value| writer.compact_string(value));
        writer.compact_nullable_array(None::<&[i8]>, |writer, value| writer.i8(*value));
        let mut fields = TaggedFields::default();
        fields.add(0, Some(b"zero"), |writer, value| writer.raw(value));
        fields.add(1, None::<()>, |_, ()| {});
        fields.add(300, Some(()), |_, ()| {});
        writer.tagged_fields(fields);
        writer.no_tagged_fields();

        let bytes = writer.into_bytes();
        let mut reader = Reader::new(&bytes);
        assert_eq!(reader.i8(), Ok(-1));
        assert_eq!(reader.i16(), Ok(-2));
        assert_eq!(reader.i32(), Ok(-3));
        assert_eq!(reader.i64(), Ok(-4));
        assert_eq!(reader.u16(), Ok(5));
        assert_eq!(reader.bool(), Ok(true));
        assert_eq!(reader.uuid(), Ok(Uuid([6; 16])));
        assert_eq!(reader.string(), Ok("text"));
        assert_eq!(reader.nullable_string(), Ok(None));
        assert_eq!(reader.compact_string(), Ok("compact"));
        assert_eq!(reader.compact_nullable_string(), Ok(None));
        assert_eq!(reader.bytes(), Ok(&b"bytes"[..]));
        assert_eq!(reader.nullable_bytes(), Ok(None));
        assert_eq!(reader.compact_bytes(), Ok(&b""[..]));
        assert_eq!(reader.compact_nullable_bytes(), Ok(None));
        assert_eq!(reader.array(Reader::i32), Ok(vec![1, 2]));
        assert_eq!(reader.compact_array(Reader::compact_string), Ok(vec!["a", "b"]));
        assert_eq!(reader.compact_nullable_array(Reader::i8), Ok(None));
        let mut tags = Vec::new();
        let result = reader.tagged_fields(|tag, value| {
            tags.push((tag, value.remaining()));
            Ok(tag == 0 && value.take(4).is_ok())
        });
        assert_eq!((result, tags), (Ok(()), vec![(0, 4), (300, 0)]));
        assert_eq!(reader.skip_tagged_fields(), Ok(()));
        assert_eq!(reader.finish(), Ok(()));
    }

    #[test]
    fn varints_that_are_too_long_or_truncated_are_rejected() {
        assert!(Reader::new(&[0xff, 0xff, 0xff, 0xff, 0x1f]).unsigned_varint().is_err());
        assert!(Reader::new(&[0x80; 5]).unsigned_varint().is_err());
        assert!(Reader::new(&[0x80; 4]).unsigned_varint().is_err());
        assert!(Reader::new(&[]).unsigned_varint().is_err());
    }

    #[test]
    fn lengths_beyond_the_end_of_the_input_are_rejected() {
        let inputs: [&[u8]; 4] =
            [&[0x7f, 0xff, 0xff, 0xff], &[0xff, 0xff, 0xff, 0xfe], &[0, 0, 0, 2, 1], &[0x80, 0, 0, 0]];
        for bytes in inputs {
            assert!(Reader::new(bytes).array(Reader::i8).is_err(), "{bytes:?}");
            assert!(Reader::new(bytes).nullable_bytes().is_err(), "{bytes:?}");
        }
        assert!(Reader::new(&[0xff, 0xff, 0xff, 0xff, 0x0f]).compact_array(Reader::i8).is_err());
        assert!(Reader::new(&[0x00, 0x01, 0xff]).string().is_err());
        // First, tags that are not in ascending order. Second, a known field that is not read completely.
        assert!(Reader::new(&[2, 1, 0, 1, 0]).skip_tagged_fields().is_err());
        assert!(Reader::new(&[1, 0, 1, 7]).tagged_fields(|_, _| Ok(true)).is_err());
    }
}
