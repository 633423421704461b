//! The part of the LZ4 frame format that Kafka uses: independent blocks and no dictionary.

use twox_hash::XxHash32;

use super::{Codec, CompressError, corrupt};
use crate::codec::Reader;

/// The header that Kafka's producer writes: magic, flags (version 1, independent blocks), block size (64 KiB) and the
/// checksum of flags and block size.
const HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const MAGIC: u32 = 0x184d_2204;
/// Set in the length of a block that is not compressed.
const UNCOMPRESSED: u32 = 0x8000_0000;
/// The uncompressed size of a block. For 64 KiB and more, the compressor uses a hash that depends on the pointer width,
/// and the output would differ between platforms.
const BLOCK_SIZE: usize = u16::MAX as usize - 1;
/// The maximum compression ratio: a byte of input adds at most 255 bytes of output.
const MAX_RATIO: usize = 255;

const VERSION_MASK: u8 = 0xc0;
const VERSION: u8 = 0x40;
const INDEPENDENT_BLOCKS: u8 = 0x20;
const BLOCK_CHECKSUMS: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const RESERVED: u8 = 0x03;

/// The position of the header checksum in frames without content size, which are the ones that [`compress`] writes.
const CHECKSUM_AT: usize = 6;

/// Replaces the header checksum by the wrong one that Kafka used for messages of format 0, which also covers the magic.
pub(super) fn set_format_0_checksum(frame: &mut [u8]) {
    frame[CHECKSUM_AT] = (XxHash32::oneshot(0, &frame[..CHECKSUM_AT]) >> 8) as u8;
}

pub(super) fn compress(bytes: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(HEADER.len() + bytes.len() / 2);
    frame.extend_from_slice(&HEADER);
    for block in bytes.chunks(BLOCK_SIZE) {
        let compressed = lz4_flex::block::compress(block);
        if compressed.len() < block.len() {
            frame.extend_from_slice(&(compressed.len() as u32).to_le_bytes());
            frame.extend_from_slice(&compressed);
        } else {
            frame.extend_from_slice(&(block.len() as u32 | UNCOMPRESSED).to_le_bytes());
            frame.extend_from_slice(block);
        }
    }
    frame.extend_from_slice(&0_u32.to_le_bytes());
    frame
}

/// Decompresses one frame. Like Kafka, ignores everything after its end mark.
pub(super) fn decompress(bytes: &[u8], max_size: usize, check_header: bool) -> Result<Vec<u8>, CompressError> {
    let mut reader = Reader::new(bytes);
    let (flags, max_block_size) = read_header(&mut reader, check_header)?;
    let mut decompressed = Vec::new();
    loop {
        let length = read_u32(&mut reader)?;
        if length == 0 {
            return Ok(decompressed);
        }
        let is_compressed = length & UNCOMPRESSED == 0;
        let length = (length & !UNCOMPRESSED) as usize;
        if length > max_block_size {
            return Err(corrupt(Codec::Lz4, "a block is larger than its frame allows"));
        }
        let block = take(&mut reader, length)?;
        if flags & BLOCK_CHECKSUMS != 0 && read_u32(&mut reader)? != XxHash32::oneshot(0, block) {
            return Err(corrupt(Codec::Lz4, "the checksum of a block does not match"));
        }
        if is_compressed {
            append_block(&mut decompressed, block, max_block_size)?;
        } else {
            decompressed.extend_from_slice(block);
        }
        if decompressed.len() > max_size {
            return Err(CompressError::TooLarge { codec: Codec::Lz4, max_size });
        }
    }
}

/// Returns the flags and the maximum uncompressed size of a block.
fn read_header(reader: &mut Reader<'_>, check_checksum: bool) -> Result<(u8, usize), CompressError> {
    if read_u32(reader)? != MAGIC {
        return Err(corrupt(Codec::Lz4, "the magic number is missing"));
    }
    let descriptor = reader.rest();
    let flags = take(reader, 2)?;
    let block_size = flags[1];
    let flags = flags[0];
    if flags & VERSION_MASK != VERSION || flags & RESERVED != 0 || block_size & 0x8f != 0 {
        return Err(corrupt(Codec::Lz4, "the version is unsupported or a dictionary is required"));
    }
    if flags & INDEPENDENT_BLOCKS == 0 {
        return Err(corrupt(Codec::Lz4, "the blocks depend on one another"));
    }
    let max_block_size = match block_size >> 4 {
        4 => 64 * 1024,
        5 => 256 * 1024,
        6 => 1024 * 1024,
        7 => 4 * 1024 * 1024,
        _ => return Err(corrupt(Codec::Lz4, "the block size is invalid")),
    };
    if flags & CONTENT_SIZE != 0 {
        take(reader, 8)?;
    }
    let checksum = (XxHash32::oneshot(0, &descriptor[..descriptor.len() - reader.remaining()]) >> 8) as u8;
    if take(reader, 1)?[0] != checksum && check_checksum {
        return Err(corrupt(Codec::Lz4, "the checksum of the header does not match"));
    }
    Ok((flags, max_block_size))
}

fn append_block(decompressed: &mut Vec<u8>, block: &[u8], max_block_size: usize) -> Result<(), CompressError> {
    let start = decompressed.len();
    let max_length = max_block_size.min(block.len() * MAX_RATIO);
    decompressed.resize(start + max_length, 0);
    let length = lz4_flex::block::decompress_into(block, &mut decompressed[start..])
        .map_err(|error| corrupt(Codec::Lz4, error))?;
    decompressed.truncate(start + length);
    Ok(())
}

fn read_u32(reader: &mut Reader<'_>) -> Result<u32, CompressError> {
    // LZ4 is little-endian.
    reader.u32().map(u32::swap_bytes).map_err(|_| corrupt(Codec::Lz4, "the data is truncated"))
}

fn take<'a>(reader: &mut Reader<'a>, count: usize) -> Result<&'a [u8], CompressError> {
    reader.take(count).map_err(|_| corrupt(Codec::Lz4, "the data is truncated"))
}
