//! CRC-32C for WebAssembly, which has no instruction for it.
//!
//! Modulo the CRC-32C polynomial, `x^(8*290) = x^(8*136) + x^(8*113) + x^(8*107) + x^(8*32) + 1`. So the checksum does
//! not change if a byte is set to zero and XORed into the bytes 154, 177, 183, 258 and 290 positions after it. Folding
//! all but the last few hundred bytes forward in this way takes five XORs per 64-bit word. Only the remaining bytes go
//! through lookup tables.

use std::sync::LazyLock;

use super::CrcTables;

/// The distances from a byte to the later bytes that it is folded into.
const DISTANCES: [usize; 5] = [154, 177, 183, 258, HISTORY];
/// The largest distance. Folding a byte reads up to this many folded bytes before it.
const HISTORY: usize = 290;
/// Bytes folded at once. Less than the smallest distance, so a step never depends on its own result.
const STEP: usize = 64;
const WORDS_PER_STEP: usize = STEP / 8;
/// Bytes folded before the history is moved back to the front of the scratch buffer.
const BLOCK: usize = 4096;
/// Shorter messages are faster with tables alone.
const MIN_FOLDED_LEN: usize = 768;
/// The longest tail that is left for the tables: the history plus less than one step, rounded up to whole steps.
const TAIL: usize = (HISTORY + STEP).next_multiple_of(STEP);

/// Continues a CRC-32C: `crc` is the checksum of the bytes before `bytes`.
#[cfg_attr(target_arch = "wasm32", target_feature(enable = "simd128"))]
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    let state = !crc;
    if bytes.len() < MIN_FOLDED_LEN {
        return !TABLES.update(state, bytes);
    }
    let (folded, tail) = bytes.split_at((bytes.len() - HISTORY) / STEP * STEP);
    // The last `HISTORY` folded bytes of the previous block, then the folded bytes of this one.
    let mut scratch = [0; HISTORY + BLOCK];
    // Starting from a CRC state is equivalent to XORing the state into the first four bytes of the message. Folding
    // does that to a state that lies `HISTORY` bytes before them.
    scratch[..4].copy_from_slice(&state.to_le_bytes());
    for block in folded.chunks(BLOCK) {
        for (index, step) in block.as_chunks::<STEP>().0.iter().enumerate() {
            let at = index * STEP;
            let window = scratch[at..].first_chunk_mut().expect("a block fits behind the history");
            fold_step(window, step);
        }
        scratch.copy_within(block.len()..block.len() + HISTORY, 0);
    }
    !TABLES.update(0, &fold_into_tail(&scratch, tail)[..tail.len()])
}

/// Folds `step` and stores the result at the end of `window`. The bytes before that are already folded.
#[inline(always)]
fn fold_step(window: &mut [u8; HISTORY + STEP], step: &[u8; STEP]) {
    let folded = fold(window, step);
    for (target, word) in window[HISTORY..].as_chunks_mut::<8>().0.iter_mut().zip(folded) {
        *target = word.to_le_bytes();
    }
}

/// Returns `step` with the folded bytes before it XORed in.
#[inline(always)]
fn fold(window: &[u8; HISTORY + STEP], step: &[u8; STEP]) -> [u64; WORDS_PER_STEP] {
    let mut words = words_at(step, 0);
    for distance in DISTANCES {
        for (word, other) in words.iter_mut().zip(words_at(window, HISTORY - distance)) {
            *word ^= other;
        }
    }
    words
}

#[inline(always)]
fn words_at<const N: usize>(bytes: &[u8; N], at: usize) -> [u64; WORDS_PER_STEP] {
    let words = bytes[at..at + STEP].as_chunks::<8>().0;
    std::array::from_fn(|index| u64::from_le_bytes(words[index]))
}

/// Folds all earlier bytes into the last bytes of the message. The result has the same checksum as the whole message.
fn fold_into_tail(scratch: &[u8; HISTORY + BLOCK], tail: &[u8]) -> [u8; TAIL] {
    let mut message = [0; TAIL];
    message[..tail.len()].copy_from_slice(tail);
    let mut history = [0; HISTORY + TAIL];
    history[..HISTORY].copy_from_slice(&scratch[..HISTORY]);
    let mut result = [0; TAIL];
    let steps = message.as_chunks::<STEP>().0.iter().zip(result.as_chunks_mut::<STEP>().0);
    for (index, (step, target)) in steps.enumerate() {
        let window = history[index * STEP..].first_chunk().expect("the tail fits behind the history");
        for (target, word) in target.as_chunks_mut::<8>().0.iter_mut().zip(fold(window, step)) {
            *target = word.to_le_bytes();
        }
    }
    result
}

/// The CRC-32C polynomial in reflected bit order.
const POLYNOMIAL: u32 = 0x82f6_3b78;
static TABLES: LazyLock<CrcTables> = LazyLock::new(|| CrcTables::new(POLYNOMIAL));

#[cfg(test)]
mod tests {
    use shore_base::Random;

    use super::*;

    /// CRC-32C by its definition.
    fn crc32c_bit_by_bit(crc: u32, bytes: &[u8]) -> u32 {
        let mut state = !crc;
        for &byte in bytes {
            state ^= u32::from(byte);
            for _ in 0..8 {
                state = (state >> 1) ^ if state & 1 == 1 { POLYNOMIAL } else { 0 };
            }
        }
        !state
    }

    #[cfg_attr(target_arch = "wasm32", wasm_bindgen_test::wasm_bindgen_test)]
    #[cfg_attr(not(target_arch = "wasm32"), test)]
    fn folding_does_not_change_the_checksum() {
        let mut bytes = vec![0; 3 * BLOCK + 100];
        Random::stream(3, "crc").fill(&mut bytes);
        let around = |length: usize| length.saturating_sub(3)..length + 4;
        let lengths = [
            0,
            16,
            MIN_FOLDED_LEN,
            MIN_FOLDED_LEN + STEP,
            HISTORY + BLOCK,
            HISTORY + STEP + BLOCK,
            2 * BLOCK,
            3 * BLOCK,
        ]
        .into_iter()
        .flat_map(around);
        for length in lengths {
            for start in [0, 1, 7] {
                for crc in [0, 0x1234_5678] {
                    let bytes = &bytes[start..start + length];
                    assert_eq!(
                        crc32c_append(crc, bytes),
                        crc32c_bit_by_bit(crc, bytes),
                        "{length} bytes from {start} on {crc:#x}"
                    );
                }
            }
        }
    }
}
