//! The colours of the keys in batches and requests, so that a record has one colour from its producer to its consumer.

use std::rc::Rc;

use serde::{Deserialize, Serialize};
use shore_sim::ledger::{KeyHue, Ledger};

use crate::model::{Batch, Screen};

/// More stripes would be too thin to see.
pub const MAX_RECORDS: usize = 4;

/// The hues of the first records that have one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyHues([Option<u8>; MAX_RECORDS]);

impl KeyHues {
    pub fn iter(self) -> impl Iterator<Item = u8> {
        self.0.into_iter().flatten()
    }

    pub fn is_empty(self) -> bool {
        self == Self::default()
    }
}

impl FromIterator<KeyHue> for KeyHues {
    fn from_iter<I: IntoIterator<Item = KeyHue>>(hues: I) -> Self {
        let mut known = hues.into_iter().filter_map(|hue| match hue {
            KeyHue::Known(hue) => Some(hue),
            KeyHue::Unknown => None,
        });
        Self(std::array::from_fn(|_| known.next()))
    }
}

/// Colours the batches of a screen. Only screens that are drawn need this.
pub fn add_to_screen(screen: &mut Screen, ledger: &Ledger) {
    for topic in screen.topics.iter_mut().filter(|topic| ledger.has_key_hues(&topic.name)) {
        let topic = Rc::make_mut(topic);
        for partition in topic.partitions.iter_mut().map(Rc::make_mut) {
            for batch in &mut partition.batches {
                batch.hues = of_batch(batch, &topic.name, partition.index, ledger);
            }
        }
    }
}

fn of_batch(batch: &Batch, topic: &str, partition: i32, ledger: &Ledger) -> KeyHues {
    let hue = |offset| {
        let (_, entry) = ledger.record_at(topic, partition, offset)?;
        let (key, _) = entry.details.as_ref()?.content.as_ref()?;
        Some(ledger.key_hue(topic, &key.as_ref()?.bytes))
    };
    (batch.base_offset..=batch.last_offset).take(MAX_RECORDS).filter_map(hue).collect()
}
