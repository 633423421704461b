//! Shortens the lists of requests of real clients. Dropping the oldest would soon leave only fetches, and lose the
//! JoinGroup or the error of a minute ago.

use std::collections::{BTreeMap, VecDeque};

/// Keeps at most `length` items, in their order. The most frequent kinds lose their oldest items first.
pub fn thin_out<T>(items: &mut VecDeque<T>, length: usize, kind_of: impl Fn(&T) -> u64) {
    let mut counts: BTreeMap<u64, u64> = BTreeMap::new();
    for item in &*items {
        *counts.entry(kind_of(item)).or_default() += 1;
    }
    let fits = |limit: u64| counts.values().map(|count| limit.min(*count)).sum::<u64>() <= length as u64;
    let mut limit = length as u64;
    while limit > 1 && !fits(limit) {
        limit -= limit.div_ceil(8);
    }
    items.retain(|item| {
        let remaining = counts.entry(kind_of(item)).or_default();
        *remaining -= 1;
        *remaining < limit
    });
    // There can be more kinds than places.
    items.drain(..items.len().saturating_sub(length));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rare_kinds_outlive_frequent_ones() {
        // The kind of an item is its letter.
        let cases = [("j1 f1 f2 p1 f3 f4", 4, "j1 p1 f3 f4"), ("f1 f2", 2, "f1 f2"), ("a1 b1 c1 c2", 2, "b1 c2")];
        for (all, length, kept) in cases {
            let mut items: VecDeque<&str> = all.split(' ').collect();
            thin_out(&mut items, length, |item| item.as_bytes()[0].into());
            assert_eq!(Vec::from(items).join(" "), kept);
        }
    }
}
