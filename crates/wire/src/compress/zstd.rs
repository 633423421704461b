//! Zstandard.

use zrip::DecompressError;

use super::{Codec, CompressError, corrupt};

/// The levels that Kafka allows. They are clamped to the narrower range of our compressor.
const KAFKA_LEVELS: std::ops::RangeInclusive<i32> = -131_072..=22;
const DEFAULT_LEVEL: i32 = 3;
const MIN_ZRIP_LEVEL: i32 = -7;
const MAX_ZRIP_LEVEL: i32 = 4;

/// The maximum uncompressed size of a block.
const MAX_BLOCK_SIZE: usize = 128 * 1024;
/// The minimum compressed size of a block: a header of three bytes and one byte of content.
const MIN_COMPRESSED_BLOCK: usize = 4;

pub(super) fn compress(bytes: &[u8], level: Option<i32>) -> Result<Vec<u8>, CompressError> {
    let level = level.unwrap_or(DEFAULT_LEVEL);
    if !KAFKA_LEVELS.contains(&level) {
        return Err(CompressError::BadLevel { codec: Codec::Zstd, level });
    }
    zrip::compress(bytes, level.clamp(MIN_ZRIP_LEVEL, MAX_ZRIP_LEVEL)).map_err(|error| corrupt(Codec::Zstd, error))
}

pub(super) fn decompress(bytes: &[u8], max_size: usize) -> Result<Vec<u8>, CompressError> {
    // The decompressor allocates the size that the frame header claims. Do not trust it beyond what the blocks can
    // hold.
    let max_possible_size = (bytes.len() / MIN_COMPRESSED_BLOCK + 1).saturating_mul(MAX_BLOCK_SIZE);
    zrip::decompress_with_limit(bytes, max_size.min(max_possible_size)).map_err(|error| match error {
        DecompressError::OutputTooSmall if max_size <= max_possible_size => {
            CompressError::TooLarge { codec: Codec::Zstd, max_size }
        }
        error => corrupt(Codec::Zstd, error),
    })
}
