//! Snappy. Kafka's clients use the framing of the Java library by xerial. Some other clients send a single Snappy block
//! without framing, which is accepted as well.
//!
//! ```text
//! 82 "SNAPPY" 00, version i32 = 1, minimum compatible version i32 = 1,
//! then for each block: length i32, Snappy block
//! ```

use snap::raw::{Decoder, Encoder, decompress_len};

use super::{Codec, CompressError, corrupt};
use crate::codec::Reader;

const MAGIC: [u8; 8] = *b"\x82SNAPPY\0";
const VERSION: i32 = 1;
/// The uncompressed size of a block, the same as in xerial's library.
const BLOCK_SIZE: usize = 32 * 1024;
/// The maximum compression ratio: three bytes of input give at most 64 bytes of output.
const MAX_RATIO: usize = 22;

pub(super) fn compress(bytes: &[u8]) -> Vec<u8> {
    let mut framed = Vec::with_capacity(16 + bytes.len() / 2);
    framed.extend_from_slice(&MAGIC);
    framed.extend_from_slice(&VERSION.to_be_bytes());
    framed.extend_from_slice(&VERSION.to_be_bytes());
    let mut encoder = Encoder::new();
    for block in bytes.chunks(BLOCK_SIZE) {
        let compressed = encoder.compress_vec(block).expect("the block size is supported by Snappy");
        framed.extend_from_slice(&(compressed.len() as i32).to_be_bytes());
        framed.extend_from_slice(&compressed);
    }
    framed
}

pub(super) fn decompress(bytes: &[u8], max_size: usize) -> Result<Vec<u8>, CompressError> {
    let mut decompressed = Vec::new();
    let Some(blocks) = bytes.strip_prefix(&MAGIC) else {
        append_block(&mut decompressed, bytes, max_size)?;
        return Ok(decompressed);
    };
    let mut reader = Reader::new(blocks);
    let truncated = |_| corrupt(Codec::Snappy, "the data is truncated");
    let _version = reader.i32().map_err(truncated)?;
    let min_compatible = reader.i32().map_err(truncated)?;
    if min_compatible > VERSION {
        return Err(corrupt(Codec::Snappy, "the framing requires a newer version"));
    }
    while !reader.is_empty() {
        // Concatenated streams each begin with a header.
        if reader.rest().starts_with(&MAGIC) {
            reader.take(MAGIC.len() + 8).map_err(truncated)?;
            continue;
        }
        let length = reader.i32().map_err(truncated)?;
        let length =
            usize::try_from(length).map_err(|_| corrupt(Codec::Snappy, "the length of a block is negative"))?;
        append_block(&mut decompressed, reader.take(length).map_err(truncated)?, max_size)?;
    }
    Ok(decompressed)
}

fn append_block(decompressed: &mut Vec<u8>, block: &[u8], max_size: usize) -> Result<(), CompressError> {
    let length = decompress_len(block).map_err(|error| corrupt(Codec::Snappy, error))?;
    if length > block.len().saturating_mul(MAX_RATIO) {
        return Err(corrupt(Codec::Snappy, "the uncompressed size of a block is impossible"));
    }
    if length > max_size - decompressed.len() {
        return Err(CompressError::TooLarge { codec: Codec::Snappy, max_size });
    }
    let start = decompressed.len();
    decompressed.resize(start + length, 0);
    Decoder::new().decompress(block, &mut decompressed[start..]).map_err(|error| corrupt(Codec::Snappy, error))?;
    Ok(())
}
