//! The colours of a topic's keys. They depend on the order of the records, so they must rewind with the world.

use super::Preview;

pub const HUES: u8 = 6;
/// With more keys, colours would confuse more than they help.
const MAX_KEYS: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyHue {
    /// Below [`HUES`].
    Known(u8),
    /// The topic has too many keys, or no record with this key was appended since the ledger began.
    Unknown,
}

#[derive(Clone, Default)]
pub(super) struct Keys {
    /// Each key with its first partition and its hue, in the order of their first appearance.
    keys: Vec<(Preview, i32, u8)>,
}

impl Keys {
    pub fn hue(&self, key: &[u8]) -> KeyHue {
        let found = self.keys.iter().find(|(known, ..)| known.is_of(key)).filter(|_| self.keys.len() <= MAX_KEYS);
        found.map_or(KeyHue::Unknown, |(.., hue)| KeyHue::Known(*hue))
    }

    pub fn is_new(&self, key: &Preview) -> bool {
        self.keys.len() <= MAX_KEYS && self.keys.iter().all(|(known, ..)| known != key)
    }

    /// The first keys get the hues in order. Later ones reuse the hue that is least used in their partition.
    pub fn add(&mut self, key: Preview, partition: i32) {
        let uses = |hue: &u8| {
            let users = self.keys.iter().filter(|(.., other)| other == hue);
            (users.clone().filter(|(_, other, _)| *other == partition).count(), users.count())
        };
        let hue = (0..HUES).min_by_key(uses).expect("there are hues");
        self.keys.push((key, partition, hue));
    }
}
