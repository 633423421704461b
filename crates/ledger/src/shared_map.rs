//! A map with integer keys whose clones share their memory.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

/// The timeline keeps many clones of a world, and most changes affect the newest keys. So neighbouring keys form a
/// chunk, and a change copies only its chunk.
#[derive(Clone, Debug)]
pub(crate) struct SharedMap<T> {
    /// Invariant: no chunk is empty, and each is sorted by key.
    chunks: BTreeMap<i64, Rc<Vec<(i64, T)>>>,
}

const CHUNK_BITS: u32 = 6;

impl<T> Default for SharedMap<T> {
    fn default() -> Self {
        Self { chunks: BTreeMap::new() }
    }
}

impl<T: Clone> SharedMap<T> {
    pub fn get(&self, key: i64) -> Option<&T> {
        let chunk = self.chunks.get(&(key >> CHUNK_BITS))?;
        Some(&chunk[search(chunk, key).ok()?].1)
    }

    pub fn get_mut(&mut self, key: i64) -> Option<&mut T> {
        let chunk = self.chunks.get_mut(&(key >> CHUNK_BITS))?;
        let index = search(chunk, key).ok()?;
        Some(&mut Rc::make_mut(chunk)[index].1)
    }

    pub fn insert(&mut self, key: i64, value: T) {
        let chunk = Rc::make_mut(self.chunks.entry(key >> CHUNK_BITS).or_default());
        match search(chunk, key) {
            Ok(index) => chunk[index].1 = value,
            Err(index) => chunk.insert(index, (key, value)),
        }
    }

    pub fn remove(&mut self, key: i64) -> Option<T> {
        let chunk = self.chunks.get_mut(&(key >> CHUNK_BITS))?;
        let index = search(chunk, key).ok()?;
        let (_, value) = Rc::make_mut(chunk).remove(index);
        if chunk.is_empty() {
            self.chunks.remove(&(key >> CHUNK_BITS));
        }
        Some(value)
    }

    /// Removes the entries with these keys, and returns them in order.
    pub fn remove_range(&mut self, keys: Range<i64>) -> Vec<(i64, T)> {
        let found: Vec<i64> = self.range(keys).map(|(key, _)| key).collect();
        found.into_iter().filter_map(|key| Some((key, self.remove(key)?))).collect()
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (i64, &T)> {
        self.range(i64::MIN..i64::MAX)
    }

    pub fn range(&self, keys: Range<i64>) -> impl DoubleEndedIterator<Item = (i64, &T)> {
        let chunks = self.chunks.range(keys.start >> CHUNK_BITS..=keys.end.max(keys.start) >> CHUNK_BITS);
        let entries = chunks.flat_map(|(_, chunk)| chunk.iter());
        entries.filter(move |(key, _)| keys.contains(key)).map(|(key, value)| (*key, value))
    }
}

fn search<T>(chunk: &[(i64, T)], key: i64) -> Result<usize, usize> {
    chunk.binary_search_by_key(&key, |(key, _)| *key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clone_keeps_its_entries_and_shares_unchanged_chunks() {
        let mut map = SharedMap::default();
        for key in 0..200 {
            map.insert(key, key);
        }
        let clone = map.clone();
        assert_eq!(map.remove_range(60..130).len(), 70);
        *map.get_mut(130).unwrap() = -1;
        assert_eq!(map.range(58..132).collect::<Vec<_>>(), [(58, &58), (59, &59), (130, &-1), (131, &131)]);
        assert!(clone.iter().map(|(_, value)| *value).eq(0..200));
        assert!(Rc::ptr_eq(&map.chunks[&3], &clone.chunks[&3]));
    }
}
