//! The records around the visible ones. The page asks for more before the visitor reaches an end of them.

use std::collections::VecDeque;
use std::rc::Rc;

use super::{Offsets, Record, RecordPage};

/// Above this number, records are evicted from the opposite end of the list.
const MAX_RECORDS: usize = 400;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecordList {
    /// Oldest first.
    pub records: VecDeque<Rc<Record>>,
    pub from: Offsets,
    pub to: Offsets,
    pub starts: Offsets,
    pub ends: Offsets,
    pub problem: Option<Rc<str>>,
    /// How many records were removed in front of the list, less those that were added there. The page scrolls by the
    /// difference, so that the visible records stay in place.
    pub removed: i64,
}

impl RecordList {
    /// Shows other records.
    pub fn replace(&mut self, page: RecordPage) {
        let RecordPage { records, from, to, starts, ends, problem } = page;
        *self = Self { records: records.into(), from, to, starts, ends, problem, removed: self.removed };
    }

    /// Adds the page that begins at the end of the list.
    pub fn add_newer(&mut self, page: RecordPage) {
        self.records.extend(page.records);
        self.to = page.to;
        self.starts = page.starts;
        self.ends = page.ends;
        self.problem = page.problem;
        while self.records.len() > MAX_RECORDS {
            let Some(gone) = self.records.pop_front() else { break };
            self.from.insert(gone.partition, gone.offset + 1);
            self.removed += 1;
        }
    }

    /// Adds the page that ends at the beginning of the list.
    pub fn add_older(&mut self, page: RecordPage) {
        self.removed -= page.records.len() as i64;
        page.records.into_iter().rev().for_each(|record| self.records.push_front(record));
        self.from = page.from;
        self.starts = page.starts;
        self.ends = page.ends;
        self.problem = page.problem;
        while self.records.len() > MAX_RECORDS {
            let Some(gone) = self.records.pop_back() else { break };
            self.to.insert(gone.partition, gone.offset);
        }
    }

    /// There are no older records.
    pub fn has_first(&self) -> bool {
        self.from.iter().all(|(partition, from)| self.starts.get(partition).is_none_or(|start| from <= start))
    }

    /// There were no newer records at the time of the last query.
    pub fn has_last(&self) -> bool {
        self.to.iter().all(|(partition, to)| self.ends.get(partition).is_none_or(|end| to >= end))
    }

    /// Converts a fraction of this list (0.0 is its start, 1.0 its end) to a position among the offsets of all
    /// partitions.
    pub fn position(&self, part: f64) -> i64 {
        let (from, to) = (distance(&self.starts, &self.from), distance(&self.starts, &self.to));
        from + ((to - from) as f64 * part.clamp(0.0, 1.0)).round() as i64
    }
}

fn distance(from: &Offsets, to: &Offsets) -> i64 {
    to.iter().map(|(partition, to)| (to - from.get(partition).copied().unwrap_or(*to)).max(0)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(offsets: std::ops::Range<i64>) -> RecordPage {
        let record = |offset| Rc::new(Record { offset, ..Record::default() });
        RecordPage {
            records: offsets.clone().map(record).collect(),
            from: [(0, offsets.start)].into(),
            to: [(0, offsets.end)].into(),
            starts: [(0, 0)].into(),
            ends: [(0, 1_000)].into(),
            problem: None,
        }
    }

    #[test]
    fn the_list_forgets_records_far_from_the_visible_ones() {
        let mut list = RecordList::default();
        list.replace(page(500..800));
        list.add_newer(page(800..1_000));
        assert_eq!((list.records.len(), list.removed, list.from[&0]), (400, 100, 600));
        assert!(list.has_last() && !list.has_first());
        list.add_older(page(500..600));
        assert_eq!((list.records.len(), list.removed, list.to[&0]), (400, 0, 900));
        assert!(!list.has_last());
        assert_eq!([0.0, 0.5, 1.0].map(|part| list.position(part)), [500, 700, 900]);
    }
}
