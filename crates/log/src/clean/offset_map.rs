//! A map from keys to their latest offsets, with limited memory. Like Apache Kafka, it stores a 128-bit hash instead of
//! the key. A collision would delete a record, but is extremely unlikely.

use std::sync::Arc;

#[derive(Clone, Debug)]
pub(crate) struct OffsetMap {
    /// A hash table with linear probing.
    slots: Arc<Vec<Slot>>,
    len: usize,
    max_slots: usize,
    /// Less than `max_slots`, because a search for a missing key ends at a free slot.
    max_keys: usize,
    latest_offset: i64,
}

/// Limits the size of the key map of a compaction.
#[derive(Clone, Copy, Debug)]
pub struct MapLimits {
    /// The maximum memory in bytes (`log.cleaner.dedupe.buffer.size`).
    pub bytes: u64,
    /// The maximum share of used slots in billionths (`log.cleaner.io.buffer.load.factor`). A round ends early if the
    /// map is full.
    pub load_factor: u64,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    hash: [u64; 2],
    /// -1 if the slot is free.
    offset: i64,
}

const FREE: Slot = Slot { hash: [0; 2], offset: -1 };
const INITIAL_SLOTS: usize = 64;

impl OffsetMap {
    pub fn new(limits: MapLimits) -> Self {
        let max_slots = (limits.bytes / size_of::<Slot>() as u64).clamp(INITIAL_SLOTS as u64, u64::from(u32::MAX));
        let max_keys = u128::from(max_slots) * u128::from(limits.load_factor) / 1_000_000_000;
        Self {
            slots: Arc::new(vec![FREE; INITIAL_SLOTS]),
            len: 0,
            max_slots: max_slots as usize,
            max_keys: max_keys.clamp(1, u128::from(max_slots) - 1) as usize,
            latest_offset: -1,
        }
    }

    /// The offset up to which the keys of the log are in the map.
    pub fn latest_offset(&self) -> i64 {
        self.latest_offset
    }

    pub fn set_latest_offset(&mut self, offset: i64) {
        self.latest_offset = offset;
    }

    pub fn is_full(&self) -> bool {
        self.len >= self.max_keys
    }

    pub fn get(&self, key: &[u8]) -> Option<i64> {
        let hash = siphash128(key);
        let slot = &self.slots[find_slot(&self.slots, hash)];
        (slot.offset >= 0).then_some(slot.offset)
    }

    /// Sets the offset of a key. The offset must be higher than all previous offsets.
    pub fn insert(&mut self, key: &[u8], offset: i64) {
        if self.len >= self.slots.len() / 4 * 3 && self.slots.len() < self.max_slots {
            self.grow();
        }
        let hash = siphash128(key);
        let slots = Arc::make_mut(&mut self.slots);
        let index = find_slot(slots, hash);
        self.len += usize::from(slots[index].offset < 0);
        slots[index] = Slot { hash, offset };
        self.latest_offset = offset;
    }

    fn grow(&mut self) {
        let mut slots = vec![FREE; (self.slots.len() * 2).min(self.max_slots)];
        for slot in self.slots.iter().filter(|slot| slot.offset >= 0) {
            let index = find_slot(&slots, slot.hash);
            slots[index] = *slot;
        }
        self.slots = Arc::new(slots);
    }
}

/// Returns the slot of a hash, or the free slot where it belongs.
fn find_slot(slots: &[Slot], hash: [u64; 2]) -> usize {
    let mut index = ((u128::from(hash[0]) * slots.len() as u128) >> 64) as usize;
    while slots[index].offset >= 0 && slots[index].hash != hash {
        index = if index + 1 == slots.len() { 0 } else { index + 1 };
    }
    index
}

/// SipHash-2-4 with 128 bits of output and a fixed key.
fn siphash128(bytes: &[u8]) -> [u64; 2] {
    const KEY: [u64; 2] = [0x0706_0504_0302_0100, 0x0f0e_0d0c_0b0a_0908];
    let mut state = [
        KEY[0] ^ 0x736f_6d65_7073_6575,
        KEY[1] ^ 0x646f_7261_6e64_6f6d ^ 0xee,
        KEY[0] ^ 0x6c79_6765_6e65_7261,
        KEY[1] ^ 0x7465_6462_7974_6573,
    ];
    let mut absorb = |word: u64| {
        state[3] ^= word;
        sip_rounds(&mut state, 2);
        state[0] ^= word;
    };
    let (words, rest) = bytes.as_chunks::<8>();
    for word in words {
        absorb(u64::from_le_bytes(*word));
    }
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    last[7] = bytes.len() as u8;
    absorb(u64::from_le_bytes(last));
    state[2] ^= 0xee;
    sip_rounds(&mut state, 4);
    let first = state[0] ^ state[1] ^ state[2] ^ state[3];
    state[1] ^= 0xdd;
    sip_rounds(&mut state, 4);
    [first, state[0] ^ state[1] ^ state[2] ^ state[3]]
}

fn sip_rounds(state: &mut [u64; 4], rounds: usize) {
    let [mut a, mut b, mut c, mut d] = *state;
    for _ in 0..rounds {
        a = a.wrapping_add(b);
        b = b.rotate_left(13) ^ a;
        a = a.rotate_left(32);
        c = c.wrapping_add(d);
        d = d.rotate_left(16) ^ c;
        a = a.wrapping_add(d);
        d = d.rotate_left(21) ^ a;
        c = c.wrapping_add(b);
        b = b.rotate_left(17) ^ c;
        c = c.rotate_left(32);
    }
    *state = [a, b, c, d];
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_match_the_reference_implementation_of_siphash() {
        // The test vectors for an empty message and for a single zero byte, with the key 00 01 .. 0f.
        let bytes = |message: &[u8]| siphash128(message).map(u64::to_le_bytes).concat();
        assert_eq!(
            bytes(b""),
            [0xa3, 0x81, 0x7f, 0x04, 0xba, 0x25, 0xa8, 0xe6, 0x6d, 0xf6, 0x72, 0x14, 0xc7, 0x55, 0x02, 0x93]
        );
        assert_eq!(
            bytes(&[0]),
            [0xda, 0x87, 0xc1, 0xd8, 0x6b, 0x99, 0xaf, 0x44, 0x34, 0x76, 0x59, 0x11, 0x9b, 0x22, 0xfc, 0x45]
        );
    }

    #[test]
    fn lookups_find_the_latest_offset_even_if_the_map_is_full() {
        for (load_factor, keys) in
            [(900_000_000, 900), (950_000_000, 950), (1_000_000_000, 999), (u64::MAX, 999), (1_000_000, 1), (0, 1)]
        {
            let mut map = OffsetMap::new(MapLimits { bytes: 24 * 1000, load_factor });
            let key = |n: i64| format!("key {n}");
            let mut inserted = 0;
            while !map.is_full() {
                map.insert(key(inserted).as_bytes(), inserted * 2);
                map.insert(key(inserted).as_bytes(), inserted * 2 + 1);
                inserted += 1;
            }
            assert_eq!((inserted, map.len as i64, map.latest_offset()), (keys, keys, keys * 2 - 1));
            assert!((0..inserted).all(|n| map.get(key(n).as_bytes()) == Some(n * 2 + 1)));
            assert_eq!(map.get(b"another"), None);
        }
    }
}
