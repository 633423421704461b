//! A set of offsets, stored as ranges.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

/// A set of offsets, stored as ranges.
#[derive(Clone, Debug, Default)]
pub struct OffsetSet {
    /// The end of each range, by its start. Invariant: ranges neither overlap nor touch.
    ranges: Rc<BTreeMap<i64, i64>>,
    count: i64,
}

impl OffsetSet {
    /// The number of offsets, not of ranges.
    pub fn count(&self) -> i64 {
        self.count
    }

    /// Whether one of the ranges includes `offset`.
    pub fn contains(&self, offset: i64) -> bool {
        self.within(offset..offset + 1).next().is_some()
    }

    /// The parts of the set within these offsets, in order.
    pub fn within(&self, offsets: Range<i64>) -> impl DoubleEndedIterator<Item = Range<i64>> {
        let first = self.ranges.range(..=offsets.start).next_back().map_or(offsets.start, |(&start, _)| start);
        let ranges = self.ranges.range(first..offsets.end.max(first));
        let clamped = ranges.map(move |(&start, &end)| start.max(offsets.start)..end.min(offsets.end));
        clamped.filter(|range| !range.is_empty())
    }

    /// How many of these offsets are in the set.
    pub fn count_within(&self, offsets: Range<i64>) -> i64 {
        self.within(offsets).map(|range| range.end - range.start).sum()
    }

    /// All offsets, in order.
    pub fn ranges(&self) -> impl DoubleEndedIterator<Item = Range<i64>> {
        self.ranges.iter().map(|(start, end)| *start..*end)
    }

    /// The offsets that are in both sets.
    pub fn intersection(&self, other: &Self) -> Self {
        self.ranges().flat_map(|range| other.within(range)).collect()
    }

    /// The offsets that are not in the other set.
    pub fn without(mut self, other: &Self) -> Self {
        for range in other.ranges() {
            self.remove(range);
        }
        self
    }

    pub(crate) fn insert(&mut self, offsets: Range<i64>) {
        if offsets.is_empty() {
            return;
        }
        self.remove(offsets.clone());
        self.count += offsets.end - offsets.start;
        let ranges = Rc::make_mut(&mut self.ranges);
        let end = ranges.remove(&offsets.end).unwrap_or(offsets.end);
        let before = ranges.range(..offsets.start).next_back().filter(|(_, end)| **end == offsets.start);
        ranges.insert(before.map_or(offsets.start, |(&start, _)| start), end);
    }

    /// Forgets the lowest offsets if the set has more than this many ranges.
    pub(crate) fn limit_ranges(&mut self, max_ranges: usize) {
        while self.ranges.len() > max_ranges {
            let (start, end) = Rc::make_mut(&mut self.ranges).pop_first().expect("the set is not empty");
            self.count -= end - start;
        }
    }

    pub(crate) fn remove(&mut self, offsets: Range<i64>) {
        for removed in self.within(offsets).collect::<Vec<_>>() {
            self.count -= removed.end - removed.start;
            let ranges = Rc::make_mut(&mut self.ranges);
            let (&start, &end) = ranges.range(..=removed.start).next_back().expect("a range has the offsets");
            ranges.remove(&start);
            ranges.extend([(start, removed.start), (removed.end, end)].into_iter().filter(|(start, end)| start < end));
        }
    }
}

impl FromIterator<Range<i64>> for OffsetSet {
    fn from_iter<I: IntoIterator<Item = Range<i64>>>(ranges: I) -> Self {
        let mut set = Self::default();
        for range in ranges {
            set.insert(range);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_merged_and_split() {
        let mut set = OffsetSet::default();
        let steps = [
            ('+', 5..8, "5..8"),
            ('+', 10..12, "5..8 10..12"),
            ('+', 8..10, "5..12"),
            ('-', 6..7, "5..6 7..12"),
            ('+', 0..9, "0..12"),
            ('-', 9..i64::MAX, "0..9"),
            ('-', 4..4, "0..9"),
        ];
        for (op, offsets, expected) in steps {
            if op == '+' {
                set.insert(offsets)
            } else {
                set.remove(offsets)
            }
            let ranges: Vec<String> = set.within(0..99).map(|range| format!("{range:?}")).collect();
            assert_eq!(ranges.join(" "), expected);
            assert_eq!(set.count(), set.count_within(0..99));
        }
    }
}
