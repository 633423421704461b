//! Finds the records that a group handles after a newer one with the same producer, topic and key.

use std::rc::Rc;

use shore_client::key_hash;

use crate::{RecordEntry, RecordId};

/// With more keys, the older ones are forgotten, so some late records go unnoticed.
const MAX_KEYS: usize = 512;

/// The index of a [`crate::Stream`], and the hash of a key.
type StreamKey = (u32, i32);

/// The newest record of each key that a group has handled, sorted by key.
#[derive(Clone, Default)]
pub(crate) struct KeyOrder(Rc<Vec<(StreamKey, RecordId)>>);

impl KeyOrder {
    /// Adds a handled record, and returns whether it is out of order.
    pub fn add(&mut self, id: RecordId, entry: &RecordEntry) -> bool {
        let Some(key) = stream_key(entry) else { return false };
        let newest = Rc::make_mut(&mut self.0);
        match newest.binary_search_by_key(&key, |(key, _)| *key) {
            // A duplicate is late too, but it has its own counter.
            Ok(index) if newest[index].1 > id => return entry.copies <= 1,
            Ok(index) => newest[index].1 = id,
            Err(index) => newest.insert(index, (key, id)),
        }
        if newest.len() > MAX_KEYS {
            // Ids grow with time, so this forgets about the older half without sorting.
            let mean = newest.iter().map(|(_, id)| id.0).sum::<i64>() / newest.len() as i64;
            newest.retain(|(_, id)| id.0 > mean);
        }
        false
    }
}

/// `None` unless the ledger has the whole key.
fn stream_key(entry: &RecordEntry) -> Option<StreamKey> {
    let (key, _) = entry.details.as_ref()?.content.as_ref()?;
    let key = key.as_ref().filter(|key| key.bytes.len() == key.len)?;
    Some((entry.stream, key_hash(&key.bytes)))
}
