//! Decompresses any bytes, and checks that compression round-trips.

use shore_wire::compress::Codec;

/// The size limit for decompression. Small, so that each input is fast.
const MAX_BYTES: usize = 1 << 20;

/// Decompresses the bytes, compresses them and decompresses the result, also with one damaged byte. The first three
/// bytes choose the damage.
pub fn run(codec: Codec, bytes: &[u8]) {
    decompress_untrusted(codec, bytes);
    let compressed = codec.compress(bytes, None).expect("every codec compresses any bytes");
    assert_eq!(codec.decompress(&compressed, bytes.len()).as_deref(), Ok(bytes));
    if let [high, low, flip, ..] = *bytes {
        let mut damaged = compressed;
        let at = usize::from(u16::from_be_bytes([high, low])) % damaged.len();
        damaged[at] ^= flip;
        decompress_untrusted(codec, &damaged);
    }
}

fn decompress_untrusted(codec: Codec, bytes: &[u8]) {
    if let Ok(decompressed) = codec.decompress(bytes, MAX_BYTES) {
        assert!(decompressed.len() <= MAX_BYTES);
    }
}
