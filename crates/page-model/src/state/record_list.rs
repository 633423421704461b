//! A sliding window of records around the viewport. The page loads more before the visitor scrolls to either end.

use std::collections::VecDeque;
use std::rc::Rc;

use shore_view::message::{Offsets, Record, RecordPage};

/// Above this number, records are evicted from the opposite end of the list.
const MAX_RECORDS: usize = 400;

/// Adjacent pages, joined. The offsets and the error mean the same as in a [`RecordPage`].
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RecordList {
    /// Oldest first.
    pub records: VecDeque<Rc<Record>>,
    pub from: Offsets,
    pub to: Offsets,
    pub starts: Offsets,
    pub ends: Offsets,
    pub error: Option<Rc<str>>,
    /// The number of records removed from the front of the list, minus those added there. The page scrolls by each
    /// change, so that the visible records stay in place.
    pub removed: i64,
}

impl RecordList {
    /// Replaces the list with a page.
    pub fn replace(&mut self, page: RecordPage) {
        let RecordPage { records, from, to, starts, ends, error } = page;
        *self = Self { records: records.into(), from, to, starts, ends, error, removed: self.removed };
    }

    /// Adds the page that begins at the end of the list.
    pub fn add_newer(&mut self, page: RecordPage) {
        self.records.extend(page.records);
        self.to = page.to;
        self.starts = page.starts;
        self.ends = page.ends;
        self.error = page.error;
        while self.records.len() > MAX_RECORDS {
            let Some(evicted) = self.records.pop_front() else { break };
            self.from.insert(evicted.partition, evicted.offset + 1);
            self.removed += 1;
        }
    }

    /// Adds the page that ends at the beginning of the list.
    pub fn add_older(&mut self, page: RecordPage) {
        self.removed -= page.records.len() as i64;
        for record in page.records.into_iter().rev() {
            self.records.push_front(record);
        }
        self.from = page.from;
        self.starts = page.starts;
        self.ends = page.ends;
        self.error = page.error;
        while self.records.len() > MAX_RECORDS {
            let Some(evicted) = self.records.pop_back() else { break };
            self.to.insert(evicted.partition, evicted.offset);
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
    pub fn position(&self, fraction: f64) -> i64 {
        let from = distance(&self.starts, &self.from);
        let to = distance(&self.starts, &self.to);
        from + ((to - from) as f64 * fraction.clamp(0.0, 1.0)).round() as i64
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
            error: None,
        }
    }

    #[test]
    fn the_list_evicts_records_far_from_the_viewport() {
        let mut list = RecordList::default();
        list.replace(page(500..800));
        list.add_newer(page(800..1_000));
        assert_eq!((list.records.len(), list.removed, list.from[&0]), (400, 100, 600));
        assert!(list.has_last() && !list.has_first());
        list.add_older(page(500..600));
        assert_eq!((list.records.len(), list.removed, list.to[&0]), (400, 0, 900));
        assert!(!list.has_last());
        assert_eq!([0.0, 0.5, 1.0].map(|fraction| list.position(fraction)), [500, 700, 900]);
    }
}
