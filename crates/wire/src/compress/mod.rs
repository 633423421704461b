//! The compression codecs of record batches. Their output is the same on every platform.

mod gzip;
mod lz4;
mod snappy;
mod zstd;

use std::fmt;

/// The maximum uncompressed size of a batch in bytes.
pub const MAX_DECOMPRESSED: usize = 64 * 1024 * 1024;

/// The maximum size that `compressed_size` bytes may decompress to. Limits the memory that a small malicious batch can
/// use, and still allows the ratio of about 1000 that repeated bytes reach. It applies only to produced batches,
/// because the broker's own compression may be better.
pub fn max_decompressed_size(compressed_size: usize) -> usize {
    const ALWAYS_ALLOWED: usize = 16 * 1024 * 1024;
    const MAX_RATIO: usize = 1024;
    compressed_size.saturating_mul(MAX_RATIO).clamp(ALWAYS_ALLOWED, MAX_DECOMPRESSED)
}

/// A compression codec. The lowest three bits of a batch's attributes hold it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Codec {
    #[default]
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

/// Why bytes could not be compressed or decompressed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CompressError {
    Corrupt {
        codec: Codec,
        problem: String,
    },
    /// The decompressed data exceeds the limit of the caller.
    TooLarge {
        codec: Codec,
        max_size: usize,
    },
    /// The codec does not support this compression level.
    BadLevel {
        codec: Codec,
        level: i32,
    },
}

impl fmt::Display for CompressError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Corrupt { codec, problem } => write!(f, "corrupt {} data: {problem}", codec.name()),
            Self::TooLarge { codec, max_size } => {
                write!(f, "{} data decompresses to more than {max_size} bytes", codec.name())
            }
            Self::BadLevel { codec, level } => write!(f, "{} does not support compression level {level}", codec.name()),
        }
    }
}

impl std::error::Error for CompressError {}

impl Codec {
    /// In the order of their ids.
    pub const ALL: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    /// Reads the codec from the attributes of a batch. Returns `None` if it is unknown.
    pub const fn from_attributes(attributes: i16) -> Option<Self> {
        match attributes & 0x07 {
            0 => Some(Self::None),
            1 => Some(Self::Gzip),
            2 => Some(Self::Snappy),
            3 => Some(Self::Lz4),
            4 => Some(Self::Zstd),
            _ => None,
        }
    }

    /// Returns the codec with this name in `compression.type`. The values `producer` and `uncompressed` are not codecs.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|codec| codec.name() == name)
    }

    /// The codec's bits in the attributes of a batch.
    pub const fn id(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Gzip => 1,
            Self::Snappy => 2,
            Self::Lz4 => 3,
            Self::Zstd => 4,
        }
    }

    /// Kafka's name, for example `zstd`.
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }

    /// Compresses `bytes`. Level `None` is Kafka's default. Snappy and LZ4 ignore the level.
    pub fn compress(self, bytes: &[u8], level: Option<i32>) -> Result<Vec<u8>, CompressError> {
        match self {
            Self::None => Ok(bytes.to_vec()),
            Self::Gzip => gzip::compress(bytes, level),
            Self::Snappy => Ok(snappy::compress(bytes)),
            Self::Lz4 => Ok(lz4::compress(bytes)),
            Self::Zstd => zstd::compress(bytes, level),
        }
    }

    /// Compresses messages of format 0, which have a different LZ4 header checksum.
    pub(crate) fn compress_format_0(self, bytes: &[u8]) -> Result<Vec<u8>, CompressError> {
        let mut compressed = self.compress(bytes, None)?;
        if self == Self::Lz4 {
            lz4::set_format_0_checksum(&mut compressed);
        }
        Ok(compressed)
    }

    /// Decompresses messages of format 0. Clients disagreed on their LZ4 header checksum, so it is not checked.
    pub(crate) fn decompress_format_0(self, bytes: &[u8], max_size: usize) -> Result<Vec<u8>, CompressError> {
        match self {
            Self::Lz4 => lz4::decompress(bytes, max_size, false),
            _ => self.decompress(bytes, max_size),
        }
    }

    /// Decompresses `bytes`. Fails if the result is larger than `max_size`. Never allocates more than data of this
    /// length can decompress to.
    pub fn decompress(self, bytes: &[u8], max_size: usize) -> Result<Vec<u8>, CompressError> {
        match self {
            Self::None if bytes.len() > max_size => Err(CompressError::TooLarge { codec: self, max_size }),
            Self::None => Ok(bytes.to_vec()),
            Self::Gzip => gzip::decompress(bytes, max_size),
            Self::Snappy => snappy::decompress(bytes, max_size),
            Self::Lz4 => lz4::decompress(bytes, max_size, true),
            Self::Zstd => zstd::decompress(bytes, max_size),
        }
    }
}

fn corrupt(codec: Codec, problem: impl fmt::Display) -> CompressError {
    CompressError::Corrupt { codec, problem: problem.to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checksum::crc32c;
    use shore_base::Random;

    /// Test data: empty, short, repetitive, text, random, and longer than the blocks of every codec.
    fn inputs() -> Vec<Vec<u8>> {
        let mut random = Random::stream(7, "compression");
        let mut noise = vec![0; 70_000];
        random.fill(&mut noise);
        let orders: Vec<u8> = (0..9_000)
            .flat_map(|id| {
                let price = random.below(100_000);
                format!(r#"{{"id":{id},"item":"item-{}","price":{price}}}"#, id % 37).into_bytes()
            })
            .collect();
        vec![
            Vec::new(),
            vec![42],
            b"a b".to_vec(),
            vec![b'x'; 300_000],
            noise.clone(),
            orders[..16_384].to_vec(),
            orders[..65_536].to_vec(),
            [orders, noise].concat(),
        ]
    }

    /// Compares checksums of the compressed [`inputs`]. If a compressor's output differed between platforms, a replay
    /// on another platform would diverge.
    #[cfg_attr(target_arch = "wasm32", wasm_bindgen_test::wasm_bindgen_test)]
    #[cfg_attr(not(target_arch = "wasm32"), test)]
    fn compressed_data_is_the_same_on_every_platform() {
        let compressed: Vec<(&str, Vec<u32>)> = Codec::ALL
            .into_iter()
            .map(|codec| {
                let sums = inputs().into_iter().map(|input| crc32c(&codec.compress(&input, None).unwrap()));
                (codec.name(), sums.collect())
            })
            .collect();
        assert_eq!(compressed, EXPECTED.map(|(name, sums)| (name, sums.to_vec())));
    }

    #[cfg_attr(target_arch = "wasm32", wasm_bindgen_test::wasm_bindgen_test)]
    #[cfg_attr(not(target_arch = "wasm32"), test)]
    fn decompression_restores_the_input_and_enforces_the_limit() {
        for codec in Codec::ALL {
            for input in inputs() {
                let compressed = codec.compress(&input, None).unwrap();
                assert_eq!(codec.decompress(&compressed, input.len()).as_ref(), Ok(&input), "{}", codec.name());
                if let Some(too_small) = input.len().checked_sub(1) {
                    assert_eq!(
                        codec.decompress(&compressed, too_small),
                        Err(CompressError::TooLarge { codec, max_size: too_small }),
                        "{} of {} bytes",
                        codec.name(),
                        input.len()
                    );
                }
            }
        }
    }

    #[rustfmt::skip]
    const EXPECTED: [(&str, [u32; 8]); 5] = [
        ("none", [0x0000_0000, 0x1922_f5b7, 0x1c72_4a5e, 0x82ed_96af, 0x632f_20af, 0xd073_4c8a, 0xb6dd_2c06, 0xf984_1db9]),
        ("gzip", [0x7ad1_f8f5, 0x77fa_32c2, 0x2c40_0cd8, 0x6ef0_91ff, 0x2beb_8e98, 0x3b80_6706, 0xa3ba_4faa, 0xb6ec_8ebb]),
        ("snappy", [0xca77_3491, 0x7ab1_7843, 0xc4a3_3ace, 0xb8a6_689d, 0xaf86_4ebc, 0xf647_9387, 0xdfa0_594d, 0xc958_e319]),
        ("lz4", [0xa36c_d84b, 0x6f8b_b38d, 0x1564_59a0, 0x302a_bc4c, 0x22ed_228f, 0xf737_da15, 0xe673_5cc8, 0xd69d_c8ec]),
        ("zstd", [0x5174_fddb, 0xd8b2_22ca, 0x463d_0b2a, 0xd960_aa0f, 0x49ff_1975, 0x56ae_2c43, 0xf46b_48cf, 0x3ab9_a727]),
    ];
}
