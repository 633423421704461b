//! gzip (RFC 1952).

use miniz_oxide::deflate::compress_to_vec;
use miniz_oxide::inflate::TINFLStatus;
use miniz_oxide::inflate::core::{DecompressorOxide, decompress as inflate, inflate_flags};

use super::{Codec, CompressError, corrupt};
use crate::checksum::crc32;

const LEVELS: std::ops::RangeInclusive<i32> = 1..=9;
/// The value that Kafka and zlib use for "default level", which is level 6.
const DEFAULT_LEVEL: i32 = -1;
const ZLIB_DEFAULT: i32 = 6;

const MAGIC: [u8; 2] = [0x1f, 0x8b];
const DEFLATE: u8 = 8;
/// No file name, no modification time, unknown operating system.
const HEADER: [u8; 10] = [MAGIC[0], MAGIC[1], DEFLATE, 0, 0, 0, 0, 0, 0, 255];

/// The output is one buffer, not a ring buffer.
const LINEAR_OUTPUT: u32 = inflate_flags::TINFL_FLAG_USING_NON_WRAPPING_OUTPUT_BUF;

pub(super) fn compress(bytes: &[u8], level: Option<i32>) -> Result<Vec<u8>, CompressError> {
    let level = match level {
        None | Some(DEFAULT_LEVEL) => ZLIB_DEFAULT,
        Some(level) if LEVELS.contains(&level) => level,
        Some(level) => return Err(CompressError::BadLevel { codec: Codec::Gzip, level }),
    };
    Ok([&HEADER[..], &compress_to_vec(bytes, level as u8), &trailer(bytes)].concat())
}

pub(super) fn decompress(bytes: &[u8], max_size: usize) -> Result<Vec<u8>, CompressError> {
    // One byte more than allowed, to detect data that is too large.
    let capacity = max_size.saturating_add(1);
    let output = vec![0; bytes.len().saturating_mul(2).min(capacity)];
    let mut inflater = Inflater { state: Box::default(), output, filled: 0, capacity };
    let mut rest = inflater.decompress_member(bytes)?;
    while !rest.is_empty() {
        rest = inflater.decompress_member(rest)?;
    }
    if inflater.filled == capacity {
        return Err(CompressError::TooLarge { codec: Codec::Gzip, max_size });
    }
    inflater.output.truncate(inflater.filled);
    Ok(inflater.output)
}

struct Inflater {
    state: Box<DecompressorOxide>,
    /// Grows on demand up to `capacity`.
    output: Vec<u8>,
    /// The number of bytes written to `output`.
    filled: usize,
    capacity: usize,
}

impl Inflater {
    /// Decompresses the first member of `bytes` and returns the bytes after it, or nothing if the output is full.
    fn decompress_member<'a>(&mut self, bytes: &'a [u8]) -> Result<&'a [u8], CompressError> {
        let mut rest = skip_header(bytes)?;
        let start = self.filled;
        self.state.init();
        loop {
            let output = &mut self.output[start..];
            let filled = self.filled - start;
            let (status, read, written) = inflate(&mut self.state, rest, output, filled, LINEAR_OUTPUT);
            rest = &rest[read..];
            self.filled += written;
            match status {
                TINFLStatus::Done => break,
                TINFLStatus::HasMoreOutput if self.filled == self.capacity => return Ok(&[]),
                TINFLStatus::HasMoreOutput => {
                    let larger = self.output.len().saturating_mul(2).max(64);
                    self.output.resize(larger.min(self.capacity), 0);
                }
                TINFLStatus::FailedCannotMakeProgress => return Err(truncated()),
                _ => return Err(corrupt(Codec::Gzip, "the compressed data is malformed")),
            }
        }
        let (found, rest) = rest.split_first_chunk().ok_or_else(truncated)?;
        if *found != trailer(&self.output[start..self.filled]) {
            return Err(corrupt(Codec::Gzip, "the checksum or the size does not match"));
        }
        Ok(rest)
    }
}

/// The trailer of a gzip member that holds `bytes`: their checksum, and their length modulo 2^32.
fn trailer(bytes: &[u8]) -> [u8; 8] {
    let crc = crc32(bytes);
    (u64::from(crc) | (bytes.len() as u64) << 32).to_le_bytes()
}

/// Skips the header of a member.
fn skip_header(bytes: &[u8]) -> Result<&[u8], CompressError> {
    const HAS_CRC: u8 = 1 << 1;
    const HAS_EXTRA: u8 = 1 << 2;
    const HAS_NAME: u8 = 1 << 3;
    const HAS_COMMENT: u8 = 1 << 4;
    const RESERVED: u8 = 0b1110_0000;

    let (fixed, mut rest) = bytes.split_first_chunk::<10>().ok_or_else(truncated)?;
    let flags = fixed[3];
    if fixed[..2] != MAGIC || fixed[2] != DEFLATE || flags & RESERVED != 0 {
        return Err(corrupt(Codec::Gzip, "the header is malformed"));
    }
    if flags & HAS_EXTRA != 0 {
        let (length, extra) = rest.split_first_chunk().ok_or_else(truncated)?;
        rest = extra.get(usize::from(u16::from_le_bytes(*length))..).ok_or_else(truncated)?;
    }
    for zero_terminated in [HAS_NAME, HAS_COMMENT] {
        if flags & zero_terminated != 0 {
            let end = rest.iter().position(|&byte| byte == 0).ok_or_else(truncated)?;
            rest = &rest[end + 1..];
        }
    }
    if flags & HAS_CRC != 0 {
        let header = &bytes[..bytes.len() - rest.len()];
        let (found, data) = rest.split_first_chunk().ok_or_else(truncated)?;
        if u16::from_le_bytes(*found) != crc32(header) as u16 {
            return Err(corrupt(Codec::Gzip, "the checksum of the header does not match"));
        }
        rest = data;
    }
    Ok(rest)
}

fn truncated() -> CompressError {
    corrupt(Codec::Gzip, "the data is truncated")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A member with all optional header fields, which holds `text` without compression.
    fn member_with_a_full_header(text: &[u8]) -> Vec<u8> {
        let mut member = vec![0x1f, 0x8b, 8, 0b1_1111, 1, 2, 3, 4, 0, 3];
        member.extend(b"\x03\0ext");
        member.extend(b"name\0comment\0");
        let crc = crc32(&member) as u16;
        member.extend(crc.to_le_bytes());
        let length = text.len() as u16;
        member.push(1);
        member.extend([length.to_le_bytes(), (!length).to_le_bytes()].concat());
        member.extend(text);
        member.extend(trailer(text));
        member
    }

    #[test]
    fn the_checksum_matches_the_published_test_vector() {
        assert_eq!(trailer(b"123456789"), [0x26, 0x39, 0xf4, 0xcb, 9, 0, 0, 0]);
    }

    #[test]
    fn several_members_and_optional_header_fields_are_supported() {
        let members = [member_with_a_full_header(b"ab"), compress(b"", None).unwrap(), compress(b"cd", None).unwrap()];
        assert_eq!(decompress(&members.concat(), 4).as_deref(), Ok(&b"abcd"[..]));
        assert_eq!(decompress(&members.concat(), 3), Err(CompressError::TooLarge { codec: Codec::Gzip, max_size: 3 }));
    }

    #[test]
    fn truncated_or_altered_data_is_rejected() {
        let whole = member_with_a_full_header(b"some text");
        for length in 0..whole.len() {
            assert_eq!(decompress(&whole[..length], 100), Err(truncated()), "{length} bytes");
        }
        let unchecked_header_fields = 4..10;
        for index in 0..whole.len() {
            let mut altered = whole.clone();
            altered[index] ^= 4;
            assert!(decompress(&altered, 100).is_err(), "byte {index}");
        }
        let mut altered = compress(b"some text", None).unwrap();
        for index in unchecked_header_fields {
            altered[index] ^= 4;
        }
        assert_eq!(decompress(&altered, 100).as_deref(), Ok(&b"some text"[..]));
    }
}
