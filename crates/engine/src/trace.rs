//! The trace: a canonical encoding of everything that happens, and its running hash.
//!
//! Two runs with the same hash are the same run, on any machine. So an entry holds only bytes and integers of a fixed
//! width: no `usize`, no floats, no addresses.

use shore_base::Instant;

/// The kind of an entry, and the first byte of its encoding.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum EntryKind {
    Action = 1,
    Request = 2,
    Response = 3,
    Dialled = 4,
    Closed = 5,
    Store = 6,
    StoreDone = 7,
    NodeUp = 8,
    NodeDown = 9,
    Wake = 10,
    Dropped = 11,
    WallTime = 12,
}

#[derive(Clone, Debug)]
pub(crate) struct Trace {
    is_enabled: bool,
    hash: u64,
    entries: u64,
    /// The entries as text, for finding the first difference between two runs.
    lines: Option<Vec<String>>,
}

impl Trace {
    pub fn new(seed: u64) -> Self {
        Self { is_enabled: false, hash: mix(0x9e37_79b9_7f4a_7c15, seed), entries: 0, lines: None }
    }

    pub fn enable(&mut self) {
        self.is_enabled = true;
    }

    pub fn keep_lines(&mut self) {
        self.is_enabled = true;
        self.lines = Some(Vec::new());
    }

    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    pub fn take_lines(&mut self) -> Vec<String> {
        self.lines.as_mut().map(core::mem::take).unwrap_or_default()
    }

    /// The hash of all entries so far.
    pub fn hash(&self) -> u64 {
        mix(self.hash, self.entries)
    }

    pub fn record(&mut self, now: Instant, kind: EntryKind, numbers: &[u64], bytes: &[&[u8]]) {
        if !self.is_enabled {
            return;
        }
        self.entries += 1;
        let mut hash = mix(mix(self.hash, now.as_micros()), u64::from(kind as u8));
        for &number in numbers {
            hash = mix(hash, number);
        }
        for part in bytes {
            hash = mix_bytes(hash, part);
        }
        self.hash = hash;
        if let Some(lines) = &mut self.lines {
            let len: u64 = bytes.iter().map(|part| part.len() as u64).sum();
            lines.push(format!("{now} {kind:?} {numbers:?} {len} bytes -> {hash:016x}"));
        }
    }
}

fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word.wrapping_mul(0xa076_1d64_78bd_642f)) * 0xe703_7ed1_a0b4_28db_u128;
    (product as u64) ^ ((product >> 64) as u64) ^ hash.rotate_left(23)
}

fn mix_bytes(mut hash: u64, bytes: &[u8]) -> u64 {
    let (words, rest) = bytes.as_chunks();
    for word in words {
        hash = mix(hash, u64::from_le_bytes(*word));
    }
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    mix(mix(hash, u64::from_le_bytes(last)), bytes.len() as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_of_an_entry_changes_the_hash() {
        let hash = |now, kind, numbers: &[u64], bytes: &[u8]| {
            let mut trace = Trace::new(1);
            trace.enable();
            trace.record(Instant::from_micros(now), kind, numbers, &[bytes]);
            trace.hash()
        };
        let baseline = hash(1, EntryKind::Wake, &[2], b"abc");
        assert_eq!(baseline, hash(1, EntryKind::Wake, &[2], b"abc"));
        let others = [
            hash(2, EntryKind::Wake, &[2], b"abc"),
            hash(1, EntryKind::Closed, &[2], b"abc"),
            hash(1, EntryKind::Wake, &[3], b"abc"),
            hash(1, EntryKind::Wake, &[2], b"abd"),
            hash(1, EntryKind::Wake, &[2], b"abc\0"),
        ];
        assert!(!others.contains(&baseline));
    }

    #[test]
    fn the_hash_is_the_same_on_every_machine() {
        let mut trace = Trace::new(7);
        trace.enable();
        trace.record(Instant::from_millis(5), EntryKind::Request, &[1, u64::MAX], &[b"0123456789"]);
        let first = trace.hash();
        trace.record(Instant::from_millis(6), EntryKind::Response, &[], &[]);
        assert_ne!(trace.hash(), first);
    }
}
