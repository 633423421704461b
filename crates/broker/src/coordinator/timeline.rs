//! Collections that can roll back the changes of writes in flight, like Kafka's timeline data structures.
//!
//! Each change carries the id of the write that contains its record. A change without a write, as during a load, is
//! committed at once.

use std::borrow::Borrow;
use std::collections::{BTreeMap, VecDeque};

use crate::replica::WriteId;

/// State that knows which write has changed what.
pub trait Timeline: Default {
    /// Commits the changes of this write and of all earlier ones.
    fn commit(&mut self, write: WriteId);

    /// Discards the changes of this write and of all later ones.
    fn roll_back(&mut self, write: WriteId);
}

/// A value of a [`TimelineMap`]: a [`Versioned`] value, or another map.
pub trait Entry: Timeline {
    /// Whether the map can drop the entry.
    fn is_vacant(&self) -> bool;
}

/// An optional value, with a version for each write in flight that changes it.
#[derive(Clone, Debug)]
pub struct Versioned<V> {
    committed: Option<V>,
    /// Oldest first. `None` is a tombstone.
    in_flight: Vec<(WriteId, Option<V>)>,
}

impl<V> Versioned<V> {
    /// The newest value, even if its write is still in flight.
    pub fn latest(&self) -> Option<&V> {
        match self.in_flight.last() {
            Some((_, value)) => value.as_ref(),
            None => self.committed.as_ref(),
        }
    }

    /// The value after the last successful write.
    pub const fn committed(&self) -> Option<&V> {
        self.committed.as_ref()
    }

    fn latest_mut(&mut self) -> Option<&mut V> {
        match self.in_flight.last_mut() {
            Some((_, value)) => value.as_mut(),
            None => self.committed.as_mut(),
        }
    }
}

impl<V> Default for Versioned<V> {
    fn default() -> Self {
        Self { committed: None, in_flight: Vec::new() }
    }
}

impl<V> Timeline for Versioned<V> {
    fn commit(&mut self, write: WriteId) {
        let count = self.in_flight.partition_point(|(id, _)| *id <= write);
        if let Some((_, value)) = self.in_flight.drain(..count).next_back() {
            self.committed = value;
        }
        // Most values are rarely written, and there can be millions.
        self.in_flight.shrink_to_fit();
    }

    fn roll_back(&mut self, write: WriteId) {
        self.in_flight.retain(|(id, _)| *id < write);
    }
}

impl<V> Entry for Versioned<V> {
    fn is_vacant(&self) -> bool {
        self.committed.is_none() && self.in_flight.is_empty()
    }
}

/// A sorted map. A commit or a rollback visits only the entries that its writes have changed.
#[derive(Clone, Debug)]
pub struct TimelineMap<K, E> {
    /// Invariant: no entry is vacant.
    entries: BTreeMap<K, E>,
    /// The keys that the writes in flight have changed, oldest first.
    changes: VecDeque<(WriteId, K)>,
}

impl<K: Ord + Clone, E: Entry> TimelineMap<K, E> {
    pub const fn entries(&self) -> &BTreeMap<K, E> {
        &self.entries
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&E>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)
    }

    /// Changes an entry, which is created if it is missing. `change` must use the same `write`.
    pub fn update(&mut self, key: &K, write: Option<WriteId>, change: impl FnOnce(&mut E)) {
        if let Some(write) = write {
            let noted = (write, key.clone());
            if self.changes.back() != Some(&noted) {
                self.changes.push_back(noted);
            }
        }
        self.change_entry(key, change);
    }

    fn change_entry(&mut self, key: &K, change: impl FnOnce(&mut E)) {
        let entry = self.entries.entry(key.clone()).or_default();
        change(entry);
        if entry.is_vacant() {
            self.entries.remove(key);
        }
    }
}

impl<K: Ord + Clone, V> TimelineMap<K, Versioned<V>> {
    /// Sets a value. `None` deletes it.
    pub fn set(&mut self, key: &K, value: Option<V>, write: Option<WriteId>) {
        self.update(key, write, |versions| match write {
            Some(write) => versions.in_flight.push((write, value)),
            None => versions.committed = value,
        });
    }

    /// Changes a value in place. Only the first change of each write copies it.
    pub fn edit(&mut self, key: &K, write: Option<WriteId>, change: impl FnOnce(&mut Option<V>))
    where
        V: Clone,
    {
        self.update(key, write, |versions| match (write, versions.in_flight.last_mut()) {
            (None, _) => change(&mut versions.committed),
            (Some(write), Some((last, value))) if *last == write => change(value),
            (Some(write), _) => {
                let mut value = versions.latest().cloned();
                change(&mut value);
                versions.in_flight.push((write, value));
            }
        });
    }

    pub fn latest<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)?.latest()
    }

    /// The newest value, for changing its parts that are only in memory. A change applies to this version alone: it is
    /// lost if a rollback discards the version or a write replaces the version, and it survives other rollbacks.
    pub fn latest_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.entries.get_mut(key)?.latest_mut()
    }

    pub fn committed<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.entries.get(key)?.committed()
    }

    /// See [`Self::latest_mut`].
    pub fn committed_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.entries.get_mut(key)?.committed.as_mut()
    }

    pub fn iter_latest(&self) -> impl Iterator<Item = (&K, &V)> {
        self.entries.iter().filter_map(|(key, versions)| Some((key, versions.latest()?)))
    }

    pub fn iter_committed(&self) -> impl Iterator<Item = (&K, &V)> {
        self.entries.iter().filter_map(|(key, versions)| Some((key, versions.committed()?)))
    }

    pub fn latest_values(&self) -> impl Iterator<Item = &V> {
        self.entries.values().filter_map(Versioned::latest)
    }

    /// See [`Self::latest_mut`].
    pub fn latest_values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.entries.values_mut().filter_map(Versioned::latest_mut)
    }

    /// The values that `write` has set. `write` must be the newest write in flight.
    pub fn values_set_by(&self, write: WriteId) -> impl Iterator<Item = &V> {
        let changes = self.changes.iter().rev().take_while(move |(id, _)| *id == write);
        changes.filter_map(|(_, key)| self.latest(key))
    }
}

impl<K, E> Default for TimelineMap<K, E> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), changes: VecDeque::new() }
    }
}

impl<K: Ord + Clone, E: Entry> Timeline for TimelineMap<K, E> {
    fn commit(&mut self, write: WriteId) {
        while let Some((_, key)) = self.changes.pop_front_if(|(id, _)| *id <= write) {
            self.change_entry(&key, |entry| entry.commit(write));
        }
    }

    fn roll_back(&mut self, write: WriteId) {
        while let Some((_, key)) = self.changes.pop_back_if(|(id, _)| *id >= write) {
            self.change_entry(&key, |entry| entry.roll_back(write));
        }
    }
}

impl<K: Ord + Clone, E: Entry> Entry for TimelineMap<K, E> {
    fn is_vacant(&self) -> bool {
        self.entries.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Nested = TimelineMap<u64, TimelineMap<u64, Versioned<u64>>>;
    type Snapshot = BTreeMap<(u64, u64), u64>;

    fn snapshot(map: &Nested, read: fn(&Versioned<u64>) -> Option<&u64>) -> Snapshot {
        let mut values = Snapshot::new();
        for (&outer, inner_map) in map.entries() {
            assert!(!inner_map.is_vacant());
            for (&inner, versions) in inner_map.entries() {
                assert!(!versions.is_vacant());
                values.extend(read(versions).map(|&value| ((outer, inner), value)));
            }
        }
        values
    }

    #[test]
    fn a_map_behaves_like_a_snapshot_for_each_write() {
        let mut random = shore_base::Random::stream(1, "timeline");
        let mut below = |end: usize| random.next_u64() % end as u64;
        let mut map = Nested::default();
        // The committed state, and then the state after each write in flight.
        let mut model = vec![(WriteId { partition: 0, number: 0 }, Snapshot::new())];
        for number in 1..5_000 {
            let index = below(model.len()) as usize;
            match below(5) {
                0 => {
                    map.commit(model[index].0);
                    model.drain(..index);
                }
                1 if index > 0 => {
                    map.roll_back(model[index].0);
                    model.truncate(index);
                }
                _ => {
                    let write = WriteId { partition: 0, number };
                    let mut next = model[model.len() - 1].1.clone();
                    for _ in 0..3 {
                        let key = (below(3), below(2));
                        let value = (below(2) == 0).then_some(number);
                        map.update(&key.0, Some(write), |inner| inner.set(&key.1, value, Some(write)));
                        next.remove(&key);
                        next.extend(value.map(|value| (key, value)));
                    }
                    model.push((write, next));
                }
            }
            assert_eq!(snapshot(&map, Versioned::committed), model[0].1);
            assert_eq!(snapshot(&map, Versioned::latest), model[model.len() - 1].1);
        }
    }
}
