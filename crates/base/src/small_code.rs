//! Replacements for parts of the standard library that compile to much code.
//!
//! The standard library compiles a sort of about 5 kB for each comparison function, and another one for each `collect`
//! into a `BTreeMap` or a `BTreeSet`. These sorts were 8 % of the page's download.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// A map in a sorted vector. It iterates in the same order as a `BTreeMap`, which compiles to about 17 kB more in a
/// development build for each pair of types.
///
/// Inserting and removing take linear time. Use it for nodes, applications, configs and rare requests, and a `BTreeMap`
/// for whatever grows with partitions, group members, records or the entries of a request.
///
/// `collect` and `extend` compile a sort, so use [`Collect::collect_small_map`] or a loop.
pub type SmallMap<K, V> = litemap::LiteMap<K, V>;

/// The methods of `BTreeMap` that a [`SmallMap`] lacks.
pub trait MapValues<V> {
    fn values_mut<'a>(&'a mut self) -> impl Iterator<Item = &'a mut V>
    where
        V: 'a;

    fn into_values(self) -> impl Iterator<Item = V>;
}

impl<K, V> MapValues<V> for SmallMap<K, V> {
    fn values_mut<'a>(&'a mut self) -> impl Iterator<Item = &'a mut V>
    where
        V: 'a,
    {
        self.iter_mut().map(|(_, value)| value)
    }

    fn into_values(self) -> impl Iterator<Item = V> {
        self.into_iter().map(|(_, value)| value)
    }
}

/// Like `collect`, but inserts the items one by one instead of sorting them first.
pub trait Collect: Iterator + Sized {
    /// If a key is repeated, the last value wins.
    fn collect_map<K: Ord, V>(self) -> BTreeMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut map = BTreeMap::new();
        map.extend(self);
        map
    }

    fn collect_small_map<K: Ord, V>(self) -> SmallMap<K, V>
    where
        Self: Iterator<Item = (K, V)>,
    {
        let mut map = SmallMap::new();
        for (key, value) in self {
            map.insert(key, value);
        }
        map
    }

    fn collect_set(self) -> BTreeSet<Self::Item>
    where
        Self::Item: Ord,
    {
        let mut set = BTreeSet::new();
        set.extend(self);
        set
    }
}

impl<I: Iterator> Collect for I {}

/// Stable sorts that share their code. They are slower than those of the standard library, so they are not for code
/// that runs for each record.
pub trait SmallSort<T> {
    fn small_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    fn small_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.small_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    fn small_sort(&mut self)
    where
        T: Ord,
    {
        self.small_sort_by(T::cmp);
    }
}

impl<T> SmallSort<T> for [T] {
    fn small_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let swaps = sorting_swaps(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        for (one, other) in swaps {
            self.swap(one, other);
        }
    }
}

/// The swaps that sort a slice of this length. `compare` compares the items at two indexes.
fn sorting_swaps(length: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    let mut swaps = Vec::new();
    if (1..length).all(|index| compare(index - 1, index).is_le()) {
        return swaps;
    }
    // For each index, where its item comes from.
    let mut sources: Vec<usize> = (0..length).collect();
    sources.sort_by(|one, other| compare(*one, *other));
    // Follows each cycle of the permutation once.
    for start in 0..length {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut sources[index], index);
            let is_in_place = source == index;
            if is_in_place || source == start {
                break;
            }
            swaps.push((index, source));
            index = source;
        }
    }
    swaps
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Random;

    #[test]
    fn the_results_are_those_of_the_standard_library() {
        let mut random = Random::stream(1, "pairs");
        for length in 0..200 {
            // Few keys, so that the order of equal items shows.
            let pairs: Vec<(u64, usize)> = (0..length).map(|index| (random.below(20), index)).collect();
            let mut ours = pairs.clone();
            ours.small_sort_by_key(|(key, _)| *key);
            let mut expected = pairs.clone();
            expected.sort_by_key(|(key, _)| *key);
            assert_eq!(ours, expected);
            let expected = BTreeMap::from_iter(pairs.clone());
            assert_eq!(pairs.iter().copied().collect_map(), expected);
            assert!(pairs.into_iter().collect_small_map().into_iter().eq(expected));
        }
    }
}
