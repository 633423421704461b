//! The colours of keys. They depend on the order of the records, so they must rewind with the world.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::Preview;

/// The number of different colours for keys.
pub const HUES: u8 = 6;
/// With more keys in a topic, colours would confuse more than they help.
const MAX_KEYS: usize = 12;

/// The colour of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyHue {
    /// Below [`HUES`].
    Known(u8),
    /// The topic has too many keys, or no record with this key was appended since the ledger began.
    Unknown,
}

/// The keys of each topic. A key has the same hue in all topics.
#[derive(Clone, Default)]
pub(crate) struct Keys(BTreeMap<Rc<str>, Vec<Key>>);

#[derive(Clone)]
struct Key {
    preview: Preview,
    /// The partition of its first record.
    partition: i32,
    hue: u8,
}

impl Keys {
    pub fn hue(&self, topic: &str, key: &[u8]) -> KeyHue {
        let keys = self.of(topic);
        let found = keys.iter().find(|known| known.preview.is_of(key)).filter(|_| keys.len() <= MAX_KEYS);
        found.map_or(KeyHue::Unknown, |known| KeyHue::Known(known.hue))
    }

    pub fn has_hues(&self, topic: &str) -> bool {
        (1..=MAX_KEYS).contains(&self.of(topic).len())
    }

    pub fn is_new(&self, topic: &str, key: &Preview) -> bool {
        let keys = self.of(topic);
        keys.len() <= MAX_KEYS && keys.iter().all(|known| known.preview != *key)
    }

    /// Gives a key the hue that it has in another topic, or else the hue that is least used in its partition.
    pub fn add(&mut self, topic: &str, preview: Preview, partition: i32) {
        let all = || self.0.values().flatten();
        let uses = |hue: &u8| {
            let in_topic = self.of(topic).iter().filter(|key| key.hue == *hue);
            let in_partition = in_topic.clone().filter(|key| key.partition == partition);
            (in_partition.count(), in_topic.count(), all().filter(|key| key.hue == *hue).count())
        };
        let hue = match all().find(|key| key.preview == preview) {
            Some(in_other_topic) => in_other_topic.hue,
            None => (0..HUES).min_by_key(uses).expect("there are hues"),
        };
        self.0.entry(topic.into()).or_default().push(Key { preview, partition, hue });
    }

    pub fn remove_topic(&mut self, topic: &str) {
        self.0.remove(topic);
    }

    fn of(&self, topic: &str) -> &[Key] {
        self.0.get(topic).map_or(&[], Vec::as_slice)
    }
}
