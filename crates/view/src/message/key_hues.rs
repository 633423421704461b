//! The colours of the keys in batches and requests, so that a record has one colour from its producer to its consumer.

use serde::{Deserialize, Serialize};
use shore_ledger::KeyHue;

/// The hues of the first records whose keys have a colour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyHues([Option<u8>; MAX_HUES]);

impl KeyHues {
    /// The numbers of the colours, in the order of the records. The style sheet defines them as `--hue-N`.
    pub fn iter(self) -> impl Iterator<Item = u8> {
        self.0.into_iter().flatten()
    }

    /// Whether no record has a colour: the records have no keys, or their topic has too many different keys.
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

/// More stripes would be too thin to see.
pub const MAX_HUES: usize = 4;
